#!/usr/bin/python3
"""What a fleet costs its servers: it joins, follows 50 services on each host, idles, restarts, loses the leader, and loses a third.

usage: tests/bench/fleet_bench.py [--build build/release] [--smoke] [--idle SECONDS] [--session-timeout SECONDS] [HOSTS ...]

Three voters, their stand-bys and one agent, the judge, are real, each in a network namespace. The other hosts are simulated by
fleet_hosts; README.md says what they leave out. It needs root.
"""

import argparse
import concurrent.futures
import contextlib
import json
import math
import os
import pathlib
import re
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("sizes", nargs="*", type=int, default=[1000, 2000, 3000], metavar="HOSTS")
parser.add_argument("--build", type=pathlib.Path, default="build/release")
parser.add_argument("--smoke", action="store_true", help="only check that the benchmark works")
parser.add_argument("--idle", type=float, default=10, help="seconds")
parser.add_argument("--session-timeout", type=int, default=10, help="seconds")
arguments = parser.parse_args()
if arguments.smoke:
    arguments.sizes, arguments.idle, arguments.session_timeout = [30], 0.1, 4
else:
    os.environ.setdefault("TEST_PATIENCE", "1")
os.environ.setdefault("ROSTER_BINARY", str(arguments.build / "roster"))
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

import machines  # noqa: E402
from bare_hosts import Host  # noqa: E402
from readings import ask, cpu_seconds  # noqa: E402
from roster import DIG, wait_until  # noqa: E402

VOTERS, AGENTS_PER_STANDBY, HOSTS_PER_PROCESS, INSTANCES, JUDGED = 3, 5000, 15000, 10, 10
SETTINGS = 'catalog.follow = "asked"\nleave_on_terminate = false\n'  # An agent keeps its session, as in a restart under systemd.
THIRDS = ["10.128.0.0/13", "10.136.0.0/13", "10.144.0.0/13"]
ROUTES = {"journal": ["journal"], "page": ["page/hosts", "page/services", "page/instances", "page/causes", "page/changes?since=60m", "page/pulse"]}


def address_of(host: int) -> str:
    """As in fleet_hosts.cpp."""
    return f"10.{128 + host % 3 * 8 + host // 3 // 62500}.{host // 3 // 250 % 250}.{1 + host // 3 % 250}"


def eventually(what: str, condition: Callable[[], object], seconds: float = 30) -> None:
    wait_until(what, condition, seconds, every=0.05 if arguments.smoke else 0.25)


def seconds_of(work: Callable[[], object]) -> float:
    begun = time.monotonic()
    work()
    return time.monotonic() - begun


def megabytes(pid: int) -> float:
    return int(re.search(r"VmRSS:\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[1]) / 1000


class Fleet:
    def __init__(self, size: int, cleanup: contextlib.ExitStack) -> None:
        self.size, self.cleanup, self.has_third = size, cleanup, True
        self.figures: dict[str, float] = {}
        self.loads: list[subprocess.Popen] = []
        self.spent = 0.0  # CPU time of servers that have ended
        directory = pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="roster-fleet-")))
        switch = machines.Switch(VOTERS + max(3, math.ceil(size / AGENTS_PER_STANDBY)) + 1)
        cleanup.callback(switch.remove)
        # The simulated hosts come first: real ones have processors of their own, and do not keep a server waiting.
        # A smoke test runs beside other tests, which would starve agents with a low priority.
        prefix = () if arguments.smoke else ("nice", "-n", "10")
        *self.servers, self.judge = hosts = [Host(machine, directory, prefix) for machine in switch.machines]
        self.voters, self.standbys = self.servers[:VOTERS], self.servers[VOTERS:]
        for host in hosts:
            cleanup.callback(host.kill)
            host.configure(SETTINGS + ('guard.hold_max = "0s"\ncoord.limits.tick = "500ms"\n' if arguments.smoke else ""))
        for network in THIRDS:
            machines.run("ip", "route", "replace", "local", network, "dev", "lo")

    # ---- looking

    def tell(self, command: str) -> dict[str, int]:
        """Gives all simulated hosts a command, and returns the sums of their figures."""
        for load in self.loads:
            print(command, file=load.stdin, flush=True)
        parts = [json.loads(load.stdout.readline()) for load in self.loads]
        return {key: sum(part[key] for part in parts) for key in parts[0]}

    def present(self) -> list[int]:
        return [host for host in range(self.size) if self.has_third or host % 3 != 0]

    def await_hosts(self, state: str = "ready") -> None:
        count = len(self.present())
        try:
            eventually(f"all hosts are {state}", lambda: (now := self.tell("figures"))["busy"] == 0 and now[state] == count, 30 + self.size / 50)
        except AssertionError as late:
            raise AssertionError(f"{late}: {self.tell('figures')}") from None

    def is_judge_right(self) -> bool:
        services = math.ceil(self.size / INSTANCES)
        judged = set(range(0, services, math.ceil(services / JUDGED)))
        names = [f"service-{service:05}.service.roster.internal" for service in judged]
        told = self.judge.run(*DIG, "@127.0.0.1", "-p", "8600", "+short", *names).stdout.split()
        return sorted(told) == sorted(address_of(host) for host in self.present() if host // INSTANCES in judged)

    def leader(self) -> Host:
        def find() -> list[Host]:
            listed = (ask(self.standbys[0], "/v1/operator/raft/configuration") or {}).get("Servers", [])
            return [host for host in self.voters for server in listed if server["Leader"] and server["Address"] == f"{host.address}:2888"]
        return wait_until("there is a leader", find)[0]

    def master(self) -> Host:
        name = wait_until("there is a master", lambda: (ask(self.standbys[0], "/v1/roster/master") or {}).get("Node"))
        return next(host for host in self.servers if host.name == name)

    def servers_cpu(self) -> float:
        return self.spent + cpu_seconds(*(host.process.pid for host in self.servers))

    def time_views(self, when: str) -> None:
        """Notes the longest time of each view. The judge passes its question on to a server."""
        def status(host: Host) -> None:
            ran = host.roster("status", fails=None)
            assert ran.stdout and not ran.stderr, ran

        def get(route: str) -> None:
            self.voters[0].run("curl", "-sf", "-o", "/dev/null", f"http://127.0.0.1:8500/v1/roster/{route}", check=True)
        self.figures[f"{when}: roster status, s"] = max(seconds_of(lambda: status(host)) for host in (self.voters[0], self.judge))
        for view, routes in ROUTES.items():
            self.figures[f"{when}: slowest route of the {view}, s"] = max(seconds_of(lambda: get(route)) for route in routes)

    @contextlib.contextmanager
    def phase(self, name: str) -> Iterator[None]:
        """It ends when all simulated hosts are ready, and the judge's DNS is right."""
        def read() -> tuple[float, float, int, int]:
            hosts = self.tell("figures")
            return time.monotonic(), self.servers_cpu(), hosts["expired"], hosts["connects"]
        print(f"{self.size} hosts: {name}", file=sys.stderr, flush=True)
        before = read()
        yield
        self.await_hosts()
        eventually(f"the judge answers rightly after: {name}", self.is_judge_right, 180)
        seconds, cpu, expired, connects = (now - then for now, then in zip(read(), before))
        self.figures |= {f"{name}, s": seconds, f"{name}: servers' CPU for each host, ms": cpu / self.size * 1000}
        if self.has_third:
            self.figures[f"{name}: sessions that expired"] = expired
            self.figures[f"{name}: connections for each host"] = connects / self.size
        print(f"    {seconds:.1f} s; servers' CPU {cpu:.1f} s; {self.tell('figures')}", file=sys.stderr, flush=True)

    # ---- acting

    def form(self) -> None:
        """Invited servers vote until there are five, so some are demoted."""
        first = self.servers[0]
        for host in (*self.servers, self.judge):
            host.launch()
        for host in (*self.servers, self.judge):
            eventually(f"{host.name} answers", lambda: host.roster("services", fails=None).returncode == 0)
        tokens = {host: first.invite("--server") for host in self.servers[1:]} | {self.judge: first.invite()}
        with concurrent.futures.ThreadPoolExecutor(len(tokens)) as pool:
            list(pool.map(lambda host: host.roster("join", tokens[host]), tokens))
        eventually("five servers vote", lambda: list(first.servers().values()).count("voter") == 5)
        listed = first.servers()
        self.servers.sort(key=lambda host: listed.get(f"{host.address}:2888") != "voter")
        self.voters, self.standbys = self.servers[:VOTERS], self.servers[VOTERS:]
        roles = {f"{host.address}:2888": "voter" if host in self.voters else "stand-by" for host in self.servers}

        def demote_others() -> bool:
            """A stand-by that was never demoted may get the vote of one that is."""
            now = first.servers()
            for host in self.standbys:
                if now.get(f"{host.address}:2888") == "voter":
                    first.roster("servers", "demote", host.name, "--yes", fails=None)
            return now == roles
        eventually("three servers vote", demote_others)
        parts = 3 * math.ceil(self.size / 3 / HOSTS_PER_PROCESS)
        for part in range(parts):
            token = self.voters[part % VOTERS].invite("--hosts", str(self.size))
            command = [arguments.build / "tests/bench/fleet_hosts", token, *map(str, (self.size, part + 1, parts, arguments.session_timeout * 1000))]
            self.loads.append(self.cleanup.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)))

    def start_again(self, host: Host, end: Callable[[], None]) -> None:
        self.spent += cpu_seconds(host.process.pid)
        end()
        host.launch()
        eventually(f"{host.name} is back", lambda: host.roster("ready", "--synced", fails=None).returncode == 0, 60)

    def idle(self) -> None:
        self.await_hosts("ready" if arguments.smoke else "at_home")
        master = self.master()
        before = {host: cpu_seconds(host.process.pid) for host in self.servers}
        seconds = seconds_of(lambda: time.sleep(arguments.idle))
        cores = {host: (cpu_seconds(host.process.pid) - then) / seconds for host, then in before.items()}
        memory = {host: megabytes(host.process.pid) for host in self.servers}
        for role, hosts in {"the master": [master], "a voter": self.voters, "a stand-by": self.standbys}.items():
            self.figures[f"idle: cores of {role}, at most"] = max(cores[host] for host in hosts)
            self.figures[f"idle: memory of {role}, at most, MB"] = max(memory[host] for host in hosts)
        self.figures |= {"idle: cores of all servers": sum(cores.values()),
                         "idle: memory of all servers, MB": sum(memory.values()),
                         "idle: servers' CPU for each host, µs a second": sum(cores.values()) / self.size * 1e6,
                         "idle: servers' memory for each host, kB": sum(memory.values()) / self.size * 1000}
        self.time_views("idle")

    def lose_third(self) -> None:
        """Nothing leaves their network any more, not even the ends of their connections."""
        machines.run("ip", "route", "del", "local", THIRDS[0], "dev", "lo")
        for load in self.loads[::3]:
            load.kill()
        del self.loads[::3]
        self.has_third = False

    def lists_present(self, server: Host) -> bool:
        """Whether the server has exactly the instances of the hosts that are left."""
        return (ask(server, "/v1/roster/page/instances?q=service-") or {}).get("Total") == len(self.present())

    def counts_lost(self) -> bool:
        return ask(self.voters[0], "/v1/roster/overview")["Hosts"]["Absent"] == self.size - len(self.present())

    def run(self) -> dict[str, float]:
        self.form()
        with self.phase("all join"):
            self.tell("join")
        with self.phase("all follow 50 services"):
            self.tell("follow")
        self.idle()
        with self.phase("all servers take a snapshot"):  # The log of a few thousand hosts is too short to cause one.
            for host in self.servers:
                host.roster("snapshot", "save", str(host.directory / "snapshot"))
        with self.phase("all agents restart"):
            self.tell("restart")
            self.judge.stop()
            self.judge.start()
        with self.phase("all servers restart"):
            for host in self.standbys[:1] if arguments.smoke else self.servers:
                self.start_again(host, host.stop)
                self.await_hosts()
        leader = self.leader()
        with self.phase("the leader is killed"):
            self.start_again(leader, leader.kill)
        eventually("the master has all instances", lambda: self.lists_present(self.master()))
        with self.phase("a third vanishes"):
            self.lose_third()
            eventually("the master has the lost third out", lambda: self.lists_present(self.master()), 180)
        self.time_views("after the loss")
        eventually("the status counts the lost hosts", self.counts_lost)
        assert all(any(pathlib.Path(host.data).glob("coord/raft/snapshots/*.snapshot")) for host in self.servers)
        return self.figures


def main() -> None:
    if why := machines.why_not():
        return print(f"case skipped: fleet: {why}")  # as tests/summary reads it
    machines.enter()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    results = {}
    try:
        for size in arguments.sizes:
            with contextlib.ExitStack() as cleanup:
                fleet = Fleet(size, cleanup)
                results[size] = fleet.figures
                fleet.run()
    finally:
        print(f"{'hosts':62}" + "".join(f"{size:>10,}" for size in results))
        for name in dict.fromkeys(name for figures in results.values() for name in figures):
            print(f"{name:62}" + "".join(f"{figures.get(name, math.nan):>10.{2 if figures.get(name, 0) % 1 else 0}f}" for figures in results.values()))
    print("Goals: the idle servers take less than 1 core and 2 GB; all are back 60 s after a restart; roster status takes less than 1 s.")


if __name__ == "__main__":
    main()
