#!/usr/bin/python3
"""Counts outages that were green, false alarms, and requests lost in planned work. Real clients are the judge.

usage: tests/bench/outages_bench.py [--seeds 20] [--minutes 60] [--first-seed 1] [--steps STEP,…] [--logs FOLDER] [BINARY]

Each seed gets five new hosts with a real systemd, and its share of the time. The seed decides the order of faults and planned work, and
where they happen. Each seed begins with other steps, so that a few short ones play all. --logs saves the hosts' journals, and what clients
and observers saw, of each seed with a violation. Needs root, nginx, dig, Chromium and cc. Several runs can share a machine.
"""

import argparse
import collections
import os
import pathlib
import sys
import time

parser = argparse.ArgumentParser(description=__doc__, usage=argparse.SUPPRESS, formatter_class=argparse.RawTextHelpFormatter)
parser.add_argument("--seeds", type=int, default=20)
parser.add_argument("--minutes", type=float, default=60)
parser.add_argument("--first-seed", type=int, default=1)
parser.add_argument("--steps", type=lambda text: text.split(","))
parser.add_argument("--logs", type=pathlib.Path)
parser.add_argument("binary", nargs="?", default=os.environ.get("ROSTER_BINARY", "build/release/roster"))
OPTIONS = parser.parse_args()
os.environ["ROSTER_BINARY"] = OPTIONS.binary
os.environ.setdefault("TEST_PATIENCE", "1")
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

import machines  # noqa: E402
from outage_hosts import running_site  # noqa: E402
from outage_judge import FALSE_ALARM, GREEN_OUTAGE, LONG_OUTAGE, LOST_REQUEST, NO_ALERT  # noqa: E402
from outage_script import FAULTS, STUCK, WORK, Script  # noqa: E402

STRIDE = 10  # So many seeds in a row begin with all steps between them.
PLAYED = collections.Counter[str]()


def run(seed: int, deadline: float, counts: collections.Counter[str]) -> None:
    with running_site() as site:
        script, has_violation, steps = Script(site, seed), False, OPTIONS.steps or FAULTS + WORK
        first = [kind for place, kind in enumerate(steps) if place % STRIDE == seed % STRIDE]
        kinds = script.shuffled([kind for kind in steps if kind not in first]) + script.shuffled(first)
        while True:
            kinds = kinds or script.shuffled(steps)
            PLAYED[kinds[-1]] += 1
            step, violations = script.play(kinds.pop())
            alerts = sum(alert.finding["state"] == "found" for alert in step.history.alerts)
            counts.update(faults=bool(step.faults), work=step.work is not None, requests=len(step.history.requests), alerts=alerts)
            took = time.monotonic() - step.history.begun
            print(f"{time.strftime('%T', time.localtime(time.time() - took))} seed {seed}: {step.name}: {took:.0f} s, "
                  f"{sum(bool(request.error) for request in step.history.requests)} requests failed, {alerts} alerts", flush=True)
            for violation in violations:
                counts[violation.kind] += violation.count
                print(f"  VIOLATION seed {seed}, {step.name}: {violation.kind}: {violation.evidence}", flush=True)
            has_violation |= bool(violations)
            if time.monotonic() > deadline or not site.is_calm(0):
                break
        if has_violation and OPTIONS.logs:
            OPTIONS.logs.mkdir(parents=True, exist_ok=True)
            for host in site.hosts.values():
                (OPTIONS.logs / f"{seed}-{host.name}.log").write_text(host.run("journalctl", "-o", "short-precise").stdout)
            (OPTIONS.logs / f"{seed}-seen.log").write_text("".join(site.timeline()))


def main() -> None:
    if unknown := set(OPTIONS.steps or ()) - {*FAULTS, *WORK}:
        parser.error(f"no such step: {', '.join(unknown)}; there are {', '.join(FAULTS + WORK)}")
    machines.enter()
    counts, begun = collections.Counter[str](), time.monotonic()
    for place in range(OPTIONS.seeds):
        run(OPTIONS.first_seed + place, begun + (place + 1) * OPTIONS.minutes * 60 / OPTIONS.seeds, counts)
    print(f"\n{OPTIONS.seeds} seeds in {(time.monotonic() - begun) / 60:.0f} minutes")
    for label, key in {"faults": "faults", "steps with planned work": "work", "requests": "requests", "alerts": "alerts",
                       "outages that were green": GREEN_OUTAGE, "false alarms": FALSE_ALARM, "requests lost in planned work": LOST_REQUEST,
                       "requests beyond the stated time": LONG_OUTAGE, "missing alerts": NO_ALERT, "steps that did not end well": STUCK}.items():
        print(f"{label:<32}{counts[key]:>8}")
    print("steps that were not played:", ", ".join(kind for kind in OPTIONS.steps or FAULTS + WORK if not PLAYED[kind]) or "none")


if __name__ == "__main__":
    main()
