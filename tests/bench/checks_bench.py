#!/usr/bin/python3
"""Prints the planned hours of the long checks, and the times of the simulator's scripted histories beside the stated ones.

It needs `packaging/build release fleet_simulator`. Each history is also played with each setting that its row names made slower.
"""

import argparse
import pathlib
import subprocess
import sys

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.dont_write_bytecode = True
sys.path[:0] = [str(TESTS / "simulation"), str(TESTS / "system")]

from guarantees import COLUMNS  # noqa: E402
from options import parse_number, parse_simulator  # noqa: E402
from times import HISTORIES, History, measure  # noqa: E402

SLOWER = {"check": [5], "session": [4], "ttl": [15, 60], "wait": [30], "hung": [5]}  # factors, which are tried until a history fails


def try_slower(history: History, program: str) -> list[str]:
    """Returns the slower settings with which the history fails, and those with which it passes."""
    failing, passing = [], []
    for name in history.list_settings():
        factor = next((each for each in SLOWER[name] if history.list_late(measure(history, program, **{name: each}))), None)
        (failing if factor else passing).append(f"{name} × {factor or SLOWER[name][-1]}")
    return [", ".join(failing), ", ".join(passing)]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("rows", nargs="*", metavar="ROW", default=list(HISTORIES), help=f"{', '.join(HISTORIES)} (default: all)")
    parser.add_argument("--seeds", type=parse_number, default=1, metavar="N", help="print the longest times of so many seeds (default: 1)")
    parser.add_argument("--simulator", type=parse_simulator, default="build/release/tests/simulation/fleet_simulator", metavar="PROGRAM")
    options = parser.parse_args()
    if unknown := set(options.rows) - set(HISTORIES):
        parser.error(f"no history for the row {min(unknown)}")
    if not options.seeds:
        parser.error("--seeds must be above 0")
    subprocess.run([TESTS / "release-checks", "--plan"], check=True)

    columns = {title: column for title, column in COLUMNS.items() if column != "kept"}
    print(f"\nmeasured seconds, with the stated ones in brackets\n| event | {' | '.join(columns)} | fails with | passes with |")
    is_late = False
    for history in map(HISTORIES.get, options.rows):
        runs, limits = [measure(history, options.simulator, seed + 1) for seed in range(options.seeds)], history.list_limits()
        is_late |= any(map(history.list_late, runs))
        cells = [f"{max(run[column] for run in runs):.1f} ({limits[column]:g})" if column in limits else "" for column in columns.values()]
        cells += try_slower(history, options.simulator)
        print(f"| {history.row} | {' | '.join(cells)} |", flush=True)
    return int(is_late)


if __name__ == "__main__":
    sys.exit(main())
