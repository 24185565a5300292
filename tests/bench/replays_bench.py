#!/usr/bin/python3
"""Plays the mechanisms of twenty public outages with Roster, and with Consul where it can be put through the same.

usage: tests/bench/replays_bench.py [--only 2,13] [--without-consul] [BINARY]

They replay mechanisms, not those companies' systems: docs/outages.md has a row for each. Needs root, nftables, HAProxy, kazoo,
dig and cc from `packaging/install-deps all`, and Consul from `packaging/install-deps bench`. The exit code is 0 whatever the results are.
"""

import argparse
import os
import pathlib
import resource
import sys
import time

parser = argparse.ArgumentParser(description=__doc__, usage=argparse.SUPPRESS, formatter_class=argparse.RawTextHelpFormatter)
parser.add_argument("--only", type=lambda text: [int(number) for number in text.split(",")])
parser.add_argument("--without-consul", action="store_true")
parser.add_argument("binary", nargs="?", default=os.environ.get("ROSTER_BINARY", "build/release/roster"))
OPTIONS = parser.parse_args()
os.environ["ROSTER_BINARY"] = OPTIONS.binary
os.environ.setdefault("TEST_PATIENCE", "1")
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

import machines  # noqa: E402
import real_consul  # noqa: E402
from replay_fleets import ConsulHost, RosterHost  # noqa: E402
from replays import REPLAYS, Replay  # noqa: E402


def play(replay: Replay, kind: type) -> str:
    try:
        has_held, seen = replay.play(kind)
    except AssertionError as error:
        return f"did not finish: {str(error).splitlines()[0]}"
    return f"{'held' if has_held else 'FAILED'}: {seen}"


def main() -> None:
    if unknown := set(OPTIONS.only or []) - set(REPLAYS):
        parser.error(f"there is no replay {min(unknown)}")
    if why := machines.why_not():
        sys.exit(why)
    machines.enter()
    if not OPTIONS.without_consul:
        print(real_consul.use_newer(), flush=True)
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    began = time.monotonic()
    for number in OPTIONS.only or REPLAYS:
        replay = REPLAYS[number]
        print(f"{number:2} {replay.title}\n     Roster  {play(replay, RosterHost)}", flush=True)
        if replay.has_consul and not OPTIONS.without_consul:
            print(f"     Consul  {play(replay, ConsulHost)}", flush=True)
    print(f"{(time.monotonic() - began) / 60:.1f} minutes")


main()
