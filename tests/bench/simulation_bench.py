#!/usr/bin/python3
"""Measures how fast simulated fleets run, and what a search finds.

usage: tests/bench/simulation_bench.py [--minutes 5] [--start 1] [--simulator PROGRAM] [--with-bug PROGRAM…]

It needs `packaging/build release fleet_simulator`. Each program of --with-bug is a simulator from a copy of the sources with one
bug put back. It gets the same time, and has found its bug if a seed fails with it and passes without it.
"""

import argparse
import itertools
import os
import pathlib
import sys
import time

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.dont_write_bytecode = True
sys.path[:0] = [str(TESTS / "simulation"), str(TESTS / "system")]

from history import play  # noqa: E402
from known import KNOWN  # noqa: E402
from search import Totals, list_new, plan_seed, search  # noqa: E402


def measure_speed(program: str) -> None:
    """The simulator and its driver share one processor."""
    processors = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {min(processors)})

    def timed(plan, until=None):
        begun = time.monotonic()
        return play(plan, program, until=until).seconds, time.monotonic() - begun

    plans = [plan_seed(seed)._replace(sites=((10, 3),)) for seed in itertools.islice((n for n in itertools.count(1) if len(plan_seed(n).sites) == 1), 6)]
    quiet = plans[0]._replace(features=frozenset(), steps=(plans[0].steps[0]._replace(at=1000),))
    (short, setup), (long, whole) = timed(quiet, 30), timed(quiet, 630)
    seconds, took = map(sum, zip(*map(timed, plans)))
    print(f"ten hosts with clients and no fault: {(long - short) / (whole - setup):.0f} times real time, after a setup of {setup:.1f} s")
    print(f"whole histories of {len(plans)} seeds with ten hosts: {seconds / took:.0f} times real time")
    os.sched_setaffinity(0, processors)


def find_bug(with_bug: str, options: argparse.Namespace) -> str:
    count = 0
    for count, (seed, outcome) in enumerate(search(itertools.count(options.start), with_bug, 60 * options.minutes), 1):
        if (new := list_new(outcome)) and not list_new(play(plan_seed(seed), options.simulator)):
            return f"found by seed {seed}: {new[0].kind}: {new[0].evidence[:200]}"
    return f"not found in {count} seeds"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, usage=argparse.SUPPRESS, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--minutes", type=float, default=5)
    parser.add_argument("--start", type=int, default=1)
    parser.add_argument("--simulator", type=os.path.abspath, default="build/release/tests/simulation/fleet_simulator")
    parser.add_argument("--with-bug", type=os.path.abspath, nargs="+", default=[])
    options = parser.parse_args()
    for program in options.with_bug:
        print(f"{os.path.basename(program)}: {find_bug(program, options)}", flush=True)
    if options.with_bug:
        return
    measure_speed(options.simulator)
    totals = Totals()
    for seed, outcome in search(itertools.count(options.start), options.simulator, 60 * options.minutes):
        totals.add(seed, outcome)
    print(f"{totals.describe()}\n{len(totals.known)} of {len({known.text for known in KNOWN})} known faults were found")


if __name__ == "__main__":
    main()
