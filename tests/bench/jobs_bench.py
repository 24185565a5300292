#!/usr/bin/python3
"""Measures the time from an order to the result of each host, and the CPU time of the servers.

usage: tests/bench/jobs_bench.py [BUILD]      (default build/release; as root)

First ten hosts with a real systemd run /bin/true, three of them servers. Then 1,000 simulated hosts do nothing for one server. A host's
time is from the commit of the order to the commit of its result, both by the core's clock.
"""

import json
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

BUILD = pathlib.Path(sys.argv[1] if len(sys.argv) > 1 else "build/release").resolve()
os.environ["ROSTER_BINARY"] = str(BUILD / "roster")
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

import machines  # noqa: E402
from installed_hosts import form_cluster, installed_hosts  # noqa: E402
from readings import cpu_seconds  # noqa: E402
from roster import BINARY, Agent, wait_until  # noqa: E402

ORDERS = 10


def measure(title: str, hosts: int, roster: Callable[..., str], on: str, cpu_used: Callable[[], float]) -> None:
    wait_until("all allow the command",
               lambda: [len(one["Nodes"]) for one in json.loads(roster("jobs", "commands", "--json"))] == [hosts], 60, every=0.5)
    results: list[int] = []
    commands: list[float] = []
    before = cpu_used()
    for _ in range(ORDERS):
        begin = time.monotonic()
        job = json.loads(roster("jobs", "run", "nothing", "--on", on, "--json"))
        commands.append((time.monotonic() - begin) * 1000)
        assert job["Counts"] == {"done": hosts}, job["Counts"]
        results += [turn["UpdatedMs"] - job["CreatedMs"] for turn in job["Turns"]]
    cpu_ms = (cpu_used() - before) * 1000 / ORDERS
    print(f"{title}: order -> result p50 {statistics.median(results):.0f} ms, max {max(results)} ms; the whole command p50 "
          f"{statistics.median(commands):.0f} ms; CPU of the servers {cpu_ms:.0f} ms an order, {cpu_ms / hosts:.2f} ms a host", flush=True)


def real_hosts() -> None:
    with installed_hosts(10) as hosts:
        form_cluster(hosts)
        for host in hosts:
            host.write("/etc/roster/roster.d/nothing.toml", '[[command]]\nname = "nothing"\nrun = ["/bin/true"]\n')
            host.run("systemctl", "start", "roster-host.socket")
            host.roster("reload")
        pids = {host: host.run("systemctl", "show", "-P", "MainPID", "roster").stdout.strip() for host in hosts[:3]}
        measure("10 hosts with systemd", 10, lambda *words: hosts[0].roster(*words).stdout, "all",
                lambda: sum(cpu_seconds(pid, host=host) for host, pid in pids.items()))


def simulated_hosts(count: int) -> None:
    with tempfile.TemporaryDirectory() as folder:
        config = pathlib.Path(folder, "roster.toml")
        config.write_text(f'data_dir = "{folder}/data"\n[coord.limits]\nconnections_per_address_max = 0\n')
        with Agent(config=config) as server, subprocess.Popen([BUILD / "tests/bench/simulated_hosts", server.coord, str(count)],
                                                              stdin=subprocess.PIPE):
            measure(f"{count:,} simulated hosts", count, lambda *words: subprocess.check_output([BINARY, *words], text=True), "sim*",
                    lambda: cpu_seconds(server.process.pid))


if __name__ == "__main__":
    machines.enter()
    real_hosts()
    simulated_hosts(100)
    simulated_hosts(1000)
