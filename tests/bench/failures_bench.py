#!/usr/bin/python3
"""Measures how soon a dead host leaves the answers, whether living hosts stay in them, and what that costs while nothing happens.

usage: tests/bench/failures_bench.py [PART ...] [--build build/release] [--smoke] [--without-consul]
                                     [--runs 20] [--minutes 10] [--only loss|delay|busy] [--seconds 60] [--before BINARY]

  power    A host falls silent, --runs times: the time until it is out of all other hosts' DNS answers, beside Consul. Its programs
           go on. It then gets its network back: the time until it is in all answers.
  weather  How often a living host leaves an answer, in --minutes each of packet loss, delay with jitter, and busy processors.
  idle     The CPU time in --seconds, beside the binary --before and Consul, which run at the same time.

The default is all parts. A fleet is three servers and two agents with default timing, each in a network namespace with one instance.
Needs root, and Consul from `packaging/install-deps bench`. --smoke only checks that the benchmark works; its figures mean nothing.
"""

import argparse
import collections
import contextlib
import ctypes
import os
import pathlib
import random
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Iterator

parser = argparse.ArgumentParser(description=__doc__, usage=argparse.SUPPRESS, formatter_class=argparse.RawTextHelpFormatter)
parser.add_argument("parts", nargs="*", metavar="PART")
parser.add_argument("--build", type=pathlib.Path, default="build/release")
parser.add_argument("--smoke", action="store_true")
parser.add_argument("--without-consul", action="store_true")
parser.add_argument("--runs", type=int, default=20)
parser.add_argument("--minutes", type=float, default=10)
parser.add_argument("--only", choices=["loss", "delay", "busy"])
parser.add_argument("--seconds", type=float, default=60)
parser.add_argument("--before", type=pathlib.Path)
OPTIONS = parser.parse_args(None if __name__ == "__main__" else [])  # peers_bench.py imports this file.
if OPTIONS.smoke:
    OPTIONS.runs, OPTIONS.minutes, OPTIONS.seconds, OPTIONS.without_consul = 1, 0.005, 0.2, True
else:
    os.environ.setdefault("TEST_PATIENCE", "1")
os.environ.setdefault("ROSTER_BINARY", str(OPTIONS.build / "roster"))
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

import machines  # noqa: E402
import real_consul  # noqa: E402
from isolation import CLONE_NEWNET  # noqa: E402
from readings import ask, cpu_seconds, metric  # noqa: E402
from replay_fleets import ConsulHost, Fleet, Host, RosterHost  # noqa: E402
from roster import PATIENCE, wait_until  # noqa: E402

HOSTS, SERVERS = 5, 3
ROLES = ["an agent", "a follower", "the leader", "the master"]
WEATHERS = {"loss": "10 % loss each way", "delay": "50 ± 20 ms delay each way", "busy": "all processors busy"}
COUNTERS = ["roster_client_expirations_total", "roster_client_connection_losses_total"]
PING_SECONDS = 10 / 3  # the longest period by which either product finds a silent host
SETTLE_SECONDS = 20  # The catalog is saved ten seconds after its last change.
LISTENER = "import socket, sys\nserver = socket.create_server((sys.argv[1], int(sys.argv[2])))\nwhile True: server.accept()[0].close()"


class Watcher(threading.Thread):
    """Asks a host's DNS every 20 ms. It asks from inside the host, so faults of the network do not touch its queries."""

    def __init__(self, host: Host, timeout: float) -> None:
        super().__init__()
        self.host, self.timeout, self.ends = host, timeout, threading.Event()
        self.ports: set[int] = set()  # of the last answer
        self.answers = self.departures = 0

    def run(self) -> None:
        with open(f"/run/netns/{self.host.machine.namespace}") as namespace:
            assert ctypes.CDLL(None).setns(namespace.fileno(), CLONE_NEWNET) == 0
        while not self.ends.wait(0.02):
            if (ports := self.host.ports(seconds=self.timeout)) is not None:
                self.answers += 1
                self.departures += len(self.ports - set(ports))
                self.ports = set(ports)


@contextlib.contextmanager
def watch(fleet: Fleet, timeout: float) -> Iterator[list[Watcher]]:
    watchers = [Watcher(host, timeout) for host in fleet.hosts]
    with contextlib.ExitStack() as stack:
        for watcher in watchers:
            watcher.start()
            stack.callback(watcher.join)
            stack.callback(watcher.ends.set)
        wait_until("all answers are whole", lambda: all(len(watcher.ports) == HOSTS for watcher in watchers), 60)
        yield watchers


def spawn(stack: contextlib.ExitStack, *command: str) -> None:
    stack.callback(stack.enter_context(subprocess.Popen(command)).kill)


def port_of(host: Host) -> int:
    return 9000 + int(host.machine.number)


def find_roles(fleet: Fleet) -> dict[str, list[Host]]:
    """Consul has no master. Roster's master counts as no agent or follower, but it may be the leader."""
    leader = wait_until("there is a leader", fleet.agents[0].leader)
    master = wait_until("there is a master", lambda: ask(fleet.agents[0], "/v1/roster/master"))["Node"] if fleet.is_roster else None
    plain = [host for host in fleet.hosts if host.address != leader and host.name != master]
    groups = [[host for host in plain if not host.is_server], [host for host in plain if host.is_server],
              [host for host in fleet.hosts if host.address == leader], [host for host in fleet.hosts if host.name == master]]
    return {role: hosts for role, hosts in zip(ROLES, groups, strict=True) if hosts}


def await_whole(fleet: Fleet) -> None:
    wait_until("the fleet is whole", lambda: all(host.works() and len(host.ports() or []) == HOSTS for host in fleet.hosts), 60, every=0.1)
    fleet.await_servers()


@contextlib.contextmanager
def start_fleet(kind: type, program: pathlib.Path | None = None, on: list[machines.Machine] | None = None) -> Iterator[Fleet]:
    with Fleet(kind, SERVERS, HOSTS - SERVERS, is_hurried=OPTIONS.smoke, program=program, on=on) as fleet:
        for host in fleet.hosts:
            spawn(fleet, "ip", "netns", "exec", host.machine.namespace, sys.executable, "-c", LISTENER, host.address, str(port_of(host)))
        for host in fleet.start().hosts:
            host.register(port_of(host), Address=host.address)
        await_whole(fleet)
        yield fleet


def lose_power(fleet: Fleet, victim: Host) -> tuple[float, float]:
    """Returns the seconds until it is out, and from then until it is back."""
    port = port_of(victim)
    with watch(fleet, 0.1 * PATIENCE) as watchers:  # Consul holds queries that it has sent to a dead server, so do not wait for those.
        others = [watcher for watcher in watchers if watcher.host is not victim]
        time.sleep(0 if OPTIONS.smoke else PING_SECONDS * random.uniform(1, 2))
        victim.machine.set_silent(True)
        lost = time.monotonic()
        # An empty answer is a failure to answer.
        wait_until(f"{victim.name} is out", lambda: all(other.ports and port not in other.ports for other in others), 60, every=0.005)
        out = time.monotonic()
        victim.machine.set_silent(False)
        # Consul may have deregistered it, and then waits for its next full synchronisation.
        wait_until(f"{victim.name} is back", lambda: all(port in watcher.ports for watcher in watchers), 180, every=0.005)
        return out - lost, time.monotonic() - out


def time_losses(name: str, kind: type) -> dict[str, list[float]]:
    times: dict[str, list[float]] = collections.defaultdict(list)
    losses: collections.Counter[Host] = collections.Counter()
    with start_fleet(kind) as fleet:
        for run in range(OPTIONS.runs):
            await_whole(fleet)
            roles = find_roles(fleet)
            role = list(roles)[run % len(roles)]
            victim = min(roles[role], key=losses.__getitem__)
            losses[victim] += 1
            out, back = lose_power(fleet, victim)
            times[f"out: {role}"].append(out)
            times["out: all"].append(out)
            line = f"{name} {run + 1:2}: {victim.name}, {' and '.join(each for each in roles if victim in roles[each])}: out after {out:.2f} s"
            if losses[victim] <= 2:  # Roster keeps a host out for longer if it flaps.
                times["back: first two losses"].append(back)
                line += f", back after {back:.2f} s"
            print(line, flush=True)
    return times


def power() -> None:
    products = {"Roster": time_losses("Roster", RosterHost)}
    if not OPTIONS.without_consul:
        products["Consul"] = time_losses("Consul", ConsulHost)
    print(f"\n{'power loss, seconds':24}" + "".join(f"{name + ': runs':>14}  median     max" for name in products) + "  ratio of medians" * (len(products) - 1))
    for row in [*(f"out: {role}" for role in ROLES), "out: all", "back: first two losses"]:
        if columns := [times[row] for times in products.values() if times[row] and products["Roster"][row]]:
            medians = [statistics.median(times) for times in columns]
            print(f"{row:24}" + "".join(f"{len(times):14}{statistics.median(times):8.2f}{max(times):8.2f}" for times in columns)
                  + "".join(f"{medians[0] / theirs:18.2f}" for theirs in medians[1:]))
    print("goals: out after 2 s in the median and 3 s at most, and in under half of Consul's time; back within 2 s\n", flush=True)


@contextlib.contextmanager
def make_weather(fleet: Fleet, name: str) -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        for host in fleet.hosts:
            stack.callback(host.machine.heal)
            if name == "loss":
                host.machine.lose(10)
            elif name == "delay":
                host.machine.delay(0.025, jitter=0.01)  # A packet passes the wires of two hosts.
        for _ in range(2 * len(os.sched_getaffinity(0)) if name == "busy" else 0):
            spawn(stack, "sh", "-c", "while :; do :; done")
        yield


def read_counters(fleet: Fleet) -> list[float]:
    return [sum(metric(host, counter) for host in fleet.hosts) for counter in COUNTERS]


def weather() -> None:
    print(f"{f'{OPTIONS.minutes:g} minutes of':28}     answers  a living host left one  sessions expired  connections lost")
    with start_fleet(RosterHost) as fleet:
        for name in [OPTIONS.only] if OPTIONS.only else WEATHERS:
            await_whole(fleet)
            before = read_counters(fleet)
            with watch(fleet, 2 * PATIENCE) as watchers, make_weather(fleet, name):
                time.sleep(60 * OPTIONS.minutes)
            await_whole(fleet)  # An agent learns of an expiry only when it has connected again.
            print(f"{WEATHERS[name]:28}{sum(watcher.answers for watcher in watchers):12}{sum(watcher.departures for watcher in watchers):24}"
                  + "".join(f"{new - old:18.0f}" for old, new in zip(before, read_counters(fleet), strict=True)), flush=True)
    print("goal: no living host leaves an answer\n", flush=True)


def idle() -> None:
    products: dict[str, tuple[type, pathlib.Path | None]] = {"Roster": (RosterHost, None)}
    if OPTIONS.before:
        products["before"] = RosterHost, OPTIONS.before
    if not OPTIONS.without_consul:
        products["Consul"] = ConsulHost, None
    with contextlib.ExitStack() as stack:
        switch = machines.Switch(HOSTS * len(products))
        stack.callback(switch.remove)
        fleets = [stack.enter_context(start_fleet(kind, program, switch.machines[HOSTS * place:][:HOSTS]))
                  for place, (kind, program) in enumerate(products.values())]
        roles = [find_roles(fleet) | {"mean of all hosts": fleet.hosts} for fleet in fleets]
        time.sleep(0 if OPTIONS.smoke else SETTLE_SECONDS)
        before = {host: cpu_seconds(host.process.pid) for fleet in fleets for host in fleet.hosts}
        time.sleep(OPTIONS.seconds)
        costs = {host: 1e3 * (cpu_seconds(host.process.pid) - cpu) / OPTIONS.seconds for host, cpu in before.items()}
    print(f"{'idle CPU, ms a second':24}" + "".join(f"{name:>10}" for name in products) + "".join(f"{'Roster / ' + name:>18}" for name in list(products)[1:]))
    for role in roles[0]:
        means = [statistics.mean(costs[host] for host in each[role]) for each in roles if role in each]
        print(f"{role:24}" + "".join(f"{mean:10.3f}" for mean in means).ljust(10 * len(products))
              + "".join(f"{means[0] / theirs:18.2f}" for theirs in means[1:]))
    for name, each in zip(products, roles, strict=True):
        if each.get("the master") == each["the leader"]:
            print(f"{name}: the leader is also the master, so its row has the work of both")
    print("goal: within 10 % of before\n", flush=True)


def main() -> None:
    parts = {"power": power, "weather": weather, "idle": idle}
    if unknown := set(OPTIONS.parts) - set(parts):
        parser.error(f"there is no part {min(unknown)}")
    if why := machines.why_not():
        return print(f"case skipped: failures: {why}")  # as tests/summary reads it
    machines.enter()
    if not OPTIONS.without_consul and OPTIONS.parts != ["weather"]:
        print(real_consul.use_newer(), flush=True)
    for name in OPTIONS.parts or parts:
        parts[name]()


if __name__ == "__main__":
    main()
