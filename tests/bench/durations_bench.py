#!/usr/bin/python3
"""Prints how long a lease, two kinds of drains and a permit last in the simulator, while clocks step by a day and the master reboots.

It needs `packaging/build release fleet_simulator`. The site has three servers, and is linked to a second site.
"""

import argparse
import pathlib
import sys

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.dont_write_bytecode = True
sys.path[:0] = [str(TESTS / "simulation"), str(TESTS / "system")]

from durations import EVENTS, LASTS, PERMIT, measure_all  # noqa: E402
from faults import DAY  # noqa: E402
from guarantees import DEFAULTS  # noqa: E402
from history import play  # noqa: E402
from options import parse_simulator  # noqa: E402
from plan import Plan, Step  # noqa: E402
from steps import KINDS, Turn  # noqa: E402

ASKED = {"lease": LASTS, "drain": LASTS, "drain of a site": LASTS, "permit": PERMIT}


def play_event(program: str, event: str, seconds: int) -> dict[str, float]:
    async def script(turn: Turn) -> None:
        turn.site = turn.world.sites[0]
        lengths.update(await measure_all(turn, event, seconds))

    lengths: dict[str, float] = {}
    KINDS["script"] = script
    play(Plan(1, ((3, 3), (1, 1)), frozenset(), DEFAULTS._replace(check=2), (Step(1, 1, "script", 80, 0),)), program)
    return lengths


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--simulator", type=parse_simulator, default="build/release/tests/simulation/fleet_simulator", metavar="PROGRAM")
    options = parser.parse_args()
    print(f"measured seconds\n| event | step | {' | '.join(f'{what} of {lasts} s' for what, lasts in ASKED.items())} |")
    for event, (clocks, _) in EVENTS.items():
        for days in (1, -1) if clocks else (0,):
            lengths = play_event(options.simulator, event, days * DAY)
            print(f"| {event} | {days:+} d | {' | '.join(f'{lengths[what]:.1f}' if what in lengths else '–' for what in ASKED)} |", flush=True)


if __name__ == "__main__":
    main()
