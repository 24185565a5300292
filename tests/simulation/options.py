"""The options that tests/simulate and its benchmark share."""

import argparse
import contextlib
import math
import os
import subprocess

import history  # noqa: F401  (It adds all kinds of steps.)
from plan import FEATURES
from steps import NEEDS


def parse_number(text: str) -> int:
    if not text.isascii() or not text.isdigit() or int(text) >= 10**18:
        raise argparse.ArgumentTypeError(f"{text!r} is not a whole number from 0 to 10^18")
    return int(text)


def parse_minutes(text: str) -> float:
    with contextlib.suppress(ValueError):
        if 0 < float(text) < math.inf:
            return float(text)
    raise argparse.ArgumentTypeError(f"{text!r} is not a number above 0")


def parse_having(text: str) -> frozenset[str]:
    names = frozenset(text.split(","))
    if unknown := sorted(names - {*NEEDS, *FEATURES}):
        raise argparse.ArgumentTypeError(f"{unknown[0]!r} is neither a kind of step nor a feature: --help lists them")
    return names


def parse_simulator(text: str) -> str:
    path = os.path.abspath(text)
    try:
        usage = subprocess.run([path], stdin=subprocess.DEVNULL, capture_output=True, timeout=10, check=False).stderr
    except (OSError, subprocess.TimeoutExpired) as error:
        raise argparse.ArgumentTypeError(str(error)) from error
    if b"usage: fleet_simulator" not in usage:
        raise argparse.ArgumentTypeError(f"{text} is not a fleet_simulator")
    return path


def add_search_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--start", type=parse_number, metavar="SEED", help="the first seed")
    parser.add_argument("--minutes", type=parse_minutes, help="begin new seeds for so long (default: 5)")
    parser.add_argument("--having", type=parse_having, default=frozenset(), metavar="NAME,NAME,…",
                        help=f"play only seeds that have all these kinds of steps ({', '.join(sorted(NEEDS))}) and features ({', '.join(sorted(FEATURES))})")
