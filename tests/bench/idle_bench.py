#!/usr/bin/python3
"""Measures what agents and servers cost while nothing happens, beside Consul on the same hosts at the same time.

usage: tests/bench/idle_bench.py [BINARY [SECONDS]]      (default build/release/roster, and 60)

Five hosts have systemd, the installed agent, and one service that listens. Three of them are servers, and all have joined with TLS.
Consul has no TLS. The second run has `watch_listeners = false`, so the difference is what the listing of sockets costs.
Needs root, and Consul from `packaging/install-deps bench`.
"""

import contextlib
import dataclasses
import os
import pathlib
import statistics
import sys
import time

os.environ["ROSTER_BINARY"] = os.path.abspath(sys.argv[1] if len(sys.argv) > 1 else "build/release/roster")
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

import machines  # noqa: E402
from installed_hosts import InstalledHost, form_cluster, installed_hosts  # noqa: E402
from readings import anonymous_mb, ask, count_wakes, cpu_seconds  # noqa: E402
from real_consul import Consul, use_newer  # noqa: E402
from roster import wait_until  # noqa: E402

HOSTS, SERVERS = 5, 3
SETTLE_SECONDS = 20  # The catalog is saved ten seconds after its last change.
SERVICE = {"Name": "web", "Port": 8080}
LISTENER = f"import signal, socket; s = socket.create_server(('', {SERVICE['Port']})); signal.pause()"


@dataclasses.dataclass
class Cost:
    cpu_ms: float  # a second
    wakes: float  # a second
    anonymous_mb: float


def measure(pids: list[int], seconds: float) -> list[Cost]:
    before = [(cpu_seconds(pid), count_wakes(pid)) for pid in pids]
    time.sleep(seconds)
    return [Cost(1e3 * (cpu_seconds(pid) - cpu) / seconds, (count_wakes(pid) - wakes) / seconds, anonymous_mb(pid))
            for pid, (cpu, wakes) in zip(pids, before, strict=True)]


def start_consul(hosts: list[InstalledHost], stack: contextlib.ExitStack) -> list[int]:
    agents: list[Consul] = []
    for place, host in enumerate(hosts):
        config = {"server": place < SERVERS, "performance": {}}  # Consul's default timing, which is the cheapest.
        agent = Consul(host.name, host.address, join=agents[0] if agents else None, config=config, prefix=["nsenter", "-t", str(host.pid), "-n"])
        agents.append(stack.enter_context(agent))
        agent.put("/v1/agent/service/register", SERVICE)
    wait_until("three servers of Consul vote",
               lambda: [server["Voter"] for server in agents[0].get("/v1/operator/raft/configuration").json()["Servers"]] == [True] * SERVERS, 30)
    return [agent.process.pid for agent in agents if agent.process]


def compare(title: str, hosts: list[InstalledHost], consuls: list[int], seconds: float) -> None:
    wait_until("all instances are answered", lambda: all(len(host.addresses("web")) == HOSTS for host in hosts))
    time.sleep(SETTLE_SECONDS)
    costs = measure([host.find_agent() for host in hosts] + consuls, seconds)
    print(f"\n{title:32}{'CPU, ms a second':>24}{'wakes a second':>24}{'anonymous memory, MB':>24}\n{'':32}{'Roster  Consul   ratio  ' * 3}".rstrip())
    for role, places in {"an agent": range(SERVERS, HOSTS), f"a server, mean of {SERVERS}": range(SERVERS)}.items():
        pairs = [[statistics.mean(getattr(costs[first + place], field.name) for place in places) for first in (0, HOSTS)]
                 for field in dataclasses.fields(Cost)]
        print(f"{role:30}" + "".join(f"{ours:8.2f}{theirs:8.2f}{ours / theirs:8.2f}" for ours, theirs in pairs), flush=True)


def main() -> None:
    seconds = float(sys.argv[2]) if len(sys.argv) > 2 else 60
    with installed_hosts(HOSTS) as hosts, contextlib.ExitStack() as stack:
        with contextlib.redirect_stdout(None):
            form_cluster(hosts)
        for host in hosts:
            host.run("systemd-run", "/usr/bin/python3", "-c", LISTENER)
            ask(host, "/v1/agent/service/register", SERVICE)
        consuls = start_consul(hosts, stack)
        compare("by default", hosts, consuls, seconds)
        for host in hosts:
            host.write("/etc/roster/roster.d/idle.toml", "[checks]\nwatch_listeners = false\n")
            host.run("systemctl", "restart", "roster")
        compare("without the listing", hosts, consuls, seconds)
    print("\ngoals: a tenth of Consul's CPU without the listing; 5 MB for an agent")


if __name__ == "__main__":
    machines.enter()
    print(use_newer(), flush=True)
    main()
