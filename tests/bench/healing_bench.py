#!/usr/bin/python3
"""Measures how soon work goes on after a worker has died, and how soon a killed unit is answered again.

usage: tests/bench/healing_bench.py [BINARY [RUNS]]      (default build/release/roster 9)

Ten hosts with a real systemd, and the default settings but for the number of attempts. Needs root.
"""

import os
import pathlib
import statistics
import sys
import time
import unittest

os.environ.setdefault("ROSTER_BINARY", sys.argv[1] if len(sys.argv) > 1 else "build/release/roster")
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

import machines  # noqa: E402
import ten_hosts  # noqa: E402
from installed_hosts import InstalledHost  # noqa: E402
from roster import wait_until  # noqa: E402

RUNS = int(sys.argv[2]) if len(sys.argv) > 2 else 9
PARTS = 100
# Runs on another host, and asks its agent every millisecond. Prints when the service is answered again.
WATCH = """
import socket, sys, time
query = b"\\0\\1\\0\\0\\0\\1\\0\\0\\0\\0\\0\\0" + b"".join(bytes([len(l)]) + l.encode() for l in sys.argv[1].split(".")) + b"\\0\\0\\1\\0\\1"
client = socket.socket(type=socket.SOCK_DGRAM)
client.connect(("127.0.0.1", 8600))
for wanted in (True, False, True):
    while (client.send(query) and client.recv(4096)[7] > 0) != wanted:
        time.sleep(0.001)
    print(time.monotonic(), flush=True)
"""


class Figures(ten_hosts.TenHosts):
    settings = '[repair]\nattempts_max = 1\nwindow = "10s"\n'

    def lose_worker(self, hosts: list[InstalledHost], signal: str) -> None:
        plan = self.await_plan(hosts, PARTS)
        before, lost = len(self.starts()), hosts.pop()
        begun = time.monotonic()
        ten_hosts.kill(lost, "index", signal)
        wait_until("its parts run again", lambda: plan[lost.name] <= set(self.starts()[before:]), 60)
        took = time.monotonic() - begun
        sizes = sorted(map(len, self.await_plan(hosts, PARTS).values()))
        print(f"SIG{signal} to one of {len(hosts) + 1} workers: it had {len(plan[lost.name])} parts, {len(self.starts()) - before} moved, "
              f"the last ran after {took:.2f} s; then {sizes[0]} to {sizes[-1]} parts each")

    def test_workers(self) -> None:
        self.start_workers(PARTS)
        hosts = list(self.hosts)
        self.lose_worker(hosts, "KILL")
        self.lose_worker(hosts, "TERM")

    def time_return(self, host: InstalledHost, name: str) -> float:
        with self.hosts[3].popen("python3", "-c", WATCH, f"{name}.service.roster.internal", stdout=-1) as watch:
            watch.stdout.readline()
            killed = float(host.run("python3", "-c", f"import os, time; print(time.monotonic()); "
                                                     f"os.kill({ten_hosts.main_pid(host, name)}, 9)").stdout)
            return float(watch.stdout.readlines()[-1]) - killed

    def test_units(self) -> None:
        host = self.hosts[4]
        ways = {"systemd": "Restart=always\n[X-Roster]\n", "repair": "[X-Roster]\nRepair=restart\n"}
        for port, (name, section) in enumerate(ways.items(), 8080):
            ten_hosts.add_unit(host, name, port, f"{section}Port={port}\n")
        took: dict[str, list[float]] = {name: [] for name in ways}
        for _ in range(RUNS):
            for name, times in took.items():
                times.append(self.time_return(host, name) * 1000)
            time.sleep(12)  # The budget allows the next attempt.
        for name, times in took.items():
            print(f"killed unit -> answered by another host, restarted by {name}: "
                  f"median {statistics.median(times):.0f} ms, max {max(times):.0f} ms over {RUNS}")


if __name__ == "__main__":
    machines.enter()
    unittest.main(argv=sys.argv[:1])
