#!/usr/bin/python3
"""The commands of the README, and CI, on a fresh clone with an empty compiler cache: seconds, packages, memory.

usage: tests/bench/commands_bench.py [--user NAME] [--keep] [quickstart] [tests] [all] [ci]      (default: quickstart tests)

The parts run in the given order, in one clone; ci has a clone of its own. With --user, each run of the tests is repeated
as that user. Only missing packages are installed, so run it on a new system to see all that a command needs.
"""

import argparse
import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
COMMANDS = {"quickstart": ["packaging/quickstart"], "tests": ["tests/run"], "all": ["tests/run", "all"], "ci": [".ci/run"]}
SHOWN = re.compile(r"\d+ passed, \d+ failed, \d+ skipped|\d+ skipped: .*|FAILED .*|built in .*|.* \d+ s")


def packages() -> int:
    return subprocess.run(["dpkg-query", "-W", "-f", "${db:Status-Status}\n"], capture_output=True, text=True).stdout.split().count("installed")


def used_mebibytes() -> int:
    memory = dict(re.findall(r"(\w+): +(\d+)", pathlib.Path("/proc/meminfo").read_text()))
    return (int(memory["AnonPages"]) + int(memory["Shmem"])) // 1024


def measure(command: list[str], clone: pathlib.Path, user: str | None = None) -> None:
    name = " ".join(command) + (f" as {user}" if user else "")
    installed, used, ended = packages(), [used_mebibytes()], threading.Event()

    def sample() -> None:
        while not ended.wait(0.2):
            used.append(used_mebibytes())
    threading.Thread(target=sample, daemon=True).start()
    begin = time.monotonic()
    with open(clone.parent / f"{name.replace('/', '-')}.log", "w", buffering=1) as log, subprocess.Popen(
            ["runuser", "-u", user, "--", *command] if user else command, cwd=clone, env={**os.environ, "CCACHE_DIR": f"{clone}/build/ccache"},
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace") as process:
        for line in process.stdout or []:
            log.write(line)
            if SHOWN.fullmatch(line.rstrip()):
                print(f"    {line}", end="", flush=True)
            if line.startswith("Ctrl-C stops"):
                process.terminate()
    ended.set()
    failure = "" if process.returncode in (0, 128 + signal.SIGTERM) else f"; FAILED with exit code {process.returncode}"
    print(f"{name}: {time.monotonic() - begin:.0f} s, {packages() - installed} packages, {max(used) - used[0]} MiB at most{failure}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--user")
    parser.add_argument("--keep", action="store_true", help="keep the clones, and the output of the commands")
    parser.add_argument("parts", nargs="*", metavar="PART", default=["quickstart", "tests"])
    options = parser.parse_args()
    if unknown := set(options.parts) - set(COMMANDS):
        parser.error(f"no such part: {' '.join(unknown)}")

    folder = pathlib.Path(tempfile.mkdtemp(prefix="roster-commands-"))
    folder.chmod(0o755)
    with contextlib.ExitStack() as at_end:
        at_end.callback(print if options.keep else shutil.rmtree, folder)
        for part in options.parts:
            clone = folder / ("ci" if part == "ci" else "roster")
            if not clone.exists():
                subprocess.run(["git", "clone", "--quiet", "--no-hardlinks", ROOT, clone], check=True)
            measure(COMMANDS[part], clone)
            if options.user and part in ("tests", "all"):
                subprocess.run(["chown", "-R", options.user, clone], check=True)
                measure(COMMANDS[part], clone, options.user)
                subprocess.run(["chown", "-R", str(os.getuid()), clone], check=True)


if __name__ == "__main__":
    main()
