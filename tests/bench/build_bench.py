#!/usr/bin/python3
"""The processor time of each unit of the program, when the build is configured for a number of processors.

usage: tests/bench/build_bench.py [--processors 8]

It compiles the program once, without a compiler cache, on the processors that this machine really has.
"""

import argparse
import os
import pathlib
import subprocess
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
# Runs a compiler, and notes its seconds and its source.
LAUNCHER = """#!/bin/bash
TIMEFORMAT="%U %S ${*: -1}"
{ time "$@" 2>&3; } 3>&2 2>>"$0.times"
"""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--processors", type=int, default=8)
    processors = parser.parse_args().processors
    with tempfile.TemporaryDirectory(prefix="roster-build-") as build:
        launcher = pathlib.Path(build, "launcher")
        launcher.write_text(LAUNCHER)
        launcher.chmod(0o755)
        subprocess.run(["cmake", "--preset", "release", "-B", build, "-DBUILD_TESTING=OFF", f"-DCMAKE_CXX_COMPILER_LAUNCHER={launcher}",
                        f"-DROSTER_BUILD_PROCESSORS={processors}", f"-DROSTER_BUILD_MEBIBYTES={processors * 4000}"],
                       cwd=ROOT, check=True, stdout=subprocess.DEVNULL)
        subprocess.run(["ninja", "--quiet", "-C", build, "-j", str(min(processors, len(os.sched_getaffinity(0)))), "roster"], check=True)
        lines = (line.split(maxsplit=2) for line in launcher.with_suffix(".times").read_text().splitlines())
        steps = sorted(((float(user) + float(system), source.removeprefix(f"{build}/")) for user, system, source in lines), reverse=True)
    whole = sum(seconds for seconds, _ in steps)
    for seconds, source in steps:
        print(f"{seconds:6.0f} s  {source}")
    print(f"{len(steps)} steps, {whole:.0f} s in all; the longest takes {steps[0][0]:.0f} s, or {steps[0][0] / whole:.1%}")


if __name__ == "__main__":
    main()
