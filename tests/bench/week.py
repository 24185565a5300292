#!/usr/bin/python3
"""Plays an ordinary week in an hour, and prints what clients have seen and how the agents have grown.

usage: tests/bench/week.py [--days 7] [--day 510] [--events EVENT,…] [--logs FOLDER] PACKAGE.deb

Each day has every event once, and is then quiet until --day seconds have passed. week_hosts.py describes the hosts. The judge applies
the times of docs/guarantees.md, and the exit code is 1 if it finds a violation. --logs saves the hosts' journals after each such event.
packaging/build-deb makes the package. Needs root, Ansible and debootstrap. The first run downloads Debian 12 into build/week.
"""

import argparse
import collections
import contextlib
import dataclasses
import itertools
import math
import os
import pathlib
import shutil
import subprocess
import sys
import time
from collections.abc import Iterable, Iterator, Sequence

os.environ["TEST_PATIENCE"] = "1"
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

import machines  # noqa: E402
import outage_script  # noqa: E402
from by_hand.package import debian  # noqa: E402
from guarantees import Settings  # noqa: E402
from outage_judge import FALSE_ALARM, Fault, History, Request, Violation, judge  # noqa: E402
from readings import ask, metric  # noqa: E402
from roster import ROOT  # noqa: E402
from week_hosts import PACKAGES, REGISTER, USES, Fleet, Host  # noqa: E402

EVENTS = ("rolling_deployment", "canary", "scaling_out", "scaling_in", "reboot", "power_loss", "database_failover", "replaced_server")
QUIET = "quiet"
SERVICES = {"server": {"core"}, "app": {"web", "hello"}, "db": {"db"}}
# These are seconds.
STAY = 5  # in each stage of planned work
OUTAGE = 55  # of a host: long enough for its alert
PROMOTION = 5  # from the loss of a primary to the promotion of its replica
# A program that stops may drop the request that is just arriving on an open connection. The table counts it, but Roster promises nothing.
ENDED_BY_PROGRAM = ("CANCELLED", "empty response", "Connection reset by peer")
OF_PROCESS = {"memory, MB": "awk '/^RssAnon/ { print $2 * 1024 / 1e6 }' /proc/$pid/status", "descriptors": "ls /proc/$pid/fd | wc -l",
              "threads": "ls /proc/$pid/task | wc -l"}
OF_DISK = {"files": "find /var/lib/roster /run/roster ! -type d | wc -l", "files, MB": "du -sB1 /var/lib/roster | awk '{ print $1 / 1e6 }'"}


class Defaults(Settings):  # type: ignore[misc]
    def time(self, event: str, column: str, is_marked: bool = True) -> float:
        """With default settings, a host that loses power must be marked as silent."""
        return float(super().time(event, column, is_marked))


SETTINGS = Defaults(check=2 + 2)  # of db


def kind_of(request: Request) -> str:
    return str(min(request.facts).removeprefix("client:"))


@dataclasses.dataclass
class Step(outage_script.Step):  # type: ignore[misc]
    promoted: float = math.inf  # when the replica became the primary

    def explain(self, request: Request) -> Request:
        """Every service keeps a living instance, and only a failover leaves the database without a primary."""
        use = USES[kind_of(request)]
        request = request._replace(way=use.way, can_alert=True, has_instance=True, event="planned", since=self.history.begun)
        fault = next((fault for fault in self.faults if request.service in fault.names and fault.begun <= request.ended), None)
        if not fault and use.way == "connection" and request.error.endswith(ENDED_BY_PROGRAM):
            return request._replace(event="unchecked")
        if not fault or (use.name.startswith("primary.") and self.promoted == math.inf):
            return request
        if use.name.startswith("primary.") and self.promoted + SETTINGS.time("role", use.way) > fault.begun + SETTINGS.time("lost", use.way):
            return request._replace(event="role", since=self.promoted)
        return request._replace(event="lost", since=fault.begun)


class Week(outage_script.Script):  # type: ignore[misc]
    def __init__(self, fleet: Fleet) -> None:
        super().__init__(fleet, seed=0)
        self.fleet, self.day, self.day_ends = fleet, 0, 0.0
        self.edge = fleet.of_kind("edge")[0]
        self.primary, self.replica = fleet.of_kind("db")
        # No event touches this server, so that it shows what grows.
        self.spared = next(server for server in fleet.of_kind("server") if not self.leads(server))

    def play(self, kind: str) -> tuple[Step, list[Violation]]:
        self.step = step = Step(kind.replace("_", " "), History(SETTINGS, time.monotonic()))
        self.troubles: list[str] = []
        try:
            getattr(self, kind)()
        except (AssertionError, subprocess.SubprocessError) as error:
            self.troubles.append(str(error))
        ended = time.monotonic()
        if not self.wait(lambda: self.fleet.is_calm(ended), 60):
            self.troubles.append(f"not all is well afterwards: {self.edge.roster('status', fails=None).stdout}")
        self.troubles += [f"the agent of {host.name} has crashed" for host in self.fleet.hosts.values()
                          if "Failed with result" in host.shell("journalctl UNIT=roster.service UNIT=roster-host.service")]
        self.collect()
        dropped = collections.Counter(kind_of(request) for request in step.history.requests if request.error and request.event == "unchecked")
        self.troubles += [f"{kind} has lost {count} requests, which is more than one for each stop" for kind, count in dropped.items()
                          if count > (len(self.fleet.of_kind("app")) if step.name == "rolling deployment" else 1)]
        violations = judge(step.history) + [Violation(outage_script.STUCK, 1, trouble) for trouble in self.troubles]
        if step.history.alerts and not step.faults:
            violations.append(Violation(FALSE_ALARM, 1, f"planned work has sent an alert: {step.history.alerts[0].finding}"))
        return step, violations

    def leads(self, server: Host) -> bool:
        return bool(ask(self.edge, "/v1/status/leader").startswith(f"{server.address}:"))

    def choose(self, *kinds: str) -> Host:
        """The kind changes from day to day. A server is the leader, unless that one is spared."""
        kind = kinds[self.day % len(kinds)]
        hosts = [host for host in self.fleet.of_kind(kind) if host not in (self.spared, self.primary)]
        host = max(hosts, key=self.leads)
        self.step.name += f", {host.name}" + " (the leader)" * self.leads(host)
        return host

    @contextlib.contextmanager
    def lost(self, host: Host) -> Iterator[None]:
        """The host has no power, and the block brings it back."""
        fault = Fault("lost", time.monotonic(), names={host.name, *SERVICES[host.kind]})
        self.step.faults.append(fault)
        self.step.cut_off |= {host.name}
        host.lose_power()
        try:
            yield
        finally:
            fault.ended = time.monotonic()
        if not any(alert.at > fault.begun and alert.finding["state"] == "found" for alert in self.fleet.alerts):
            self.troubles.append("no alert was sent")

    def serving(self, service: str) -> int:
        return len(ask(self.edge, f"/v1/health/service/{service}?passing"))

    def await_apps(self) -> None:
        count = len(self.fleet.of_kind("app"))
        self.expect(f"{count} instances serve", lambda: self.serving("web") == self.serving("hello") == count, 30)

    def expect_apps(self, count: int) -> None:
        self.edge.shell(f"roster expect web {count}; roster expect hello {count}")

    # --- The events ---------------------------------------------------------------------------------------------------

    def rolling_deployment(self) -> None:
        for name in REGISTER:
            self.spared.shell(f"roster jobs run restart unit={name} --on service={name} --batch 1 --stop-on-failure")

    def canary(self) -> None:
        """One host gets the new version. Its share is raised, and then the split ends."""
        name, host = list(REGISTER)[self.day % len(REGISTER)], self.choose("app")
        self.edge.roster("split", name, "green=5", "--dns")
        host.shell(f"{REGISTER[name]} --tag green; systemctl restart {name}")
        for share in (5, 50):
            self.edge.roster("split", name, f"green={share}", "--dns")
            self.expect(f"the canary has {share} %", lambda: f" {share}%\n" in self.edge.roster("services", name).stdout, 30)
            time.sleep(STAY)
        self.edge.roster("split", name, "--end")
        host.shell(REGISTER[name])

    def scaling_out(self) -> None:
        self.fleet.set_up(*self.fleet.add("app"))
        self.await_apps()
        self.expect_apps(len(self.fleet.of_kind("app")))
        time.sleep(STAY)

    def scaling_in(self) -> None:
        """Nobody drains the host. It is only shut down, as an autoscaler does it."""
        host = self.choose("app")
        self.expect_apps(len(self.fleet.of_kind("app")) - 1)
        del self.fleet.hosts[host.number]
        host.shut_down()
        self.spared.roster("members", "revoke", host.name)
        self.expect("the host is forgotten", lambda: self.spared.roster("members", "forget", host.name, fails=None).returncode == 0, 30)

    def reboot(self) -> None:
        host = self.choose("app", "server", "db")
        self.spared.roster("drain", "--node", host.name, "--reason", "new kernel")
        host.shut_down()
        time.sleep(20)
        host.boot()
        host.roster("ready", "--synced", "--wait", "1m")
        self.spared.roster("undrain", "--node", host.name)
        self.await_apps()

    def power_loss(self) -> None:
        host = self.choose("server", "app", "app")
        with self.lost(host):
            time.sleep(OUTAGE)
            host.boot()
        self.await_apps()

    def database_failover(self) -> None:
        """The primary loses power. It comes back as a primary, and only then an operator makes it a replica."""
        old, new = self.primary, self.replica
        with self.lost(old):
            time.sleep(PROMOTION)
            new.shell("pg_ctlcluster 15 main promote")
            self.step.promoted, self.primary, self.replica = time.monotonic(), new, old
            time.sleep(OUTAGE - PROMOTION)
            old.boot()
            self.expect("both instances serve", lambda: self.serving("db") == 2, 30)
            time.sleep(STAY)
            self.expect("only the new primary has the tag", lambda: [new.name] == [
                entry["Node"]["Node"] for entry in ask(self.edge, "/v1/health/service/db?tag=primary")], 0)
            old.follow(new)

    def replaced_server(self) -> None:
        old, (new,) = self.choose("server"), self.fleet.add("server")
        self.fleet.set_up(new)
        del self.fleet.hosts[old.number]
        self.spared.shell(f"roster servers replace {old.name} {new.name}")
        old.shell("apt-get purge -y roster")
        old.shut_down()
        self.fleet.publish_servers()

    def quiet(self) -> None:
        time.sleep(max(STAY, self.day_ends - time.monotonic()))

    def measure(self) -> dict[str, float]:
        found: dict[str, float] = {}
        for title, host, unit, measures in (("server", self.spared, "roster", OF_PROCESS | OF_DISK), ("edge1", self.edge, "roster", OF_PROCESS | OF_DISK),
                                            ("edge1's root helper", self.edge, "roster-host", OF_PROCESS)):
            said = host.shell("\n".join([f"pid=$(systemctl show -P MainPID {unit})", *measures.values()]))
            found |= {f"{title}: {name}": float(value) for name, value in zip(measures, said.split(), strict=True)}
        return found | {"znodes": metric(self.spared, "roster_coord_znodes")}


@dataclasses.dataclass
class Row:
    """What the clients have seen in all events of one kind."""

    events: int = 0
    alerts: int = 0
    requests: int = 0
    failed: collections.Counter[str] = dataclasses.field(default_factory=collections.Counter)
    gaps: dict[str, float] = dataclasses.field(default_factory=dict)  # the longest time between two successful requests

    def add(self, history: History) -> None:
        self.events += 1
        self.alerts += sum(alert.finding["state"] == "found" for alert in history.alerts)
        self.requests += len(history.requests)
        self.failed.update(kind_of(request) for request in history.requests if request.error)
        for kind in USES:
            served = [history.begun, *(request.ended for request in history.requests if kind_of(request) == kind and not request.error)]
            longest = max((later - earlier for earlier, later in itertools.pairwise(served)), default=math.inf)
            self.gaps[kind] = max(self.gaps.get(kind, 0), longest)

    def cells(self) -> list[object]:
        return [self.events, self.requests, self.alerts, *(f"{self.failed[kind]} / {self.gaps[kind]:.1f}" for kind in USES)]


def print_table(heading: Sequence[object], rows: Iterable[Sequence[object]]) -> None:
    print("", *("| " + " | ".join(map(str, row)) + " |" for row in (heading, ["---"] * len(heading), *rows)), sep="\n")


def play(week: Week, options: argparse.Namespace) -> int:
    """Returns the number of violations."""
    rows, sizes, count = collections.defaultdict[str, Row](Row), [week.measure()], 0
    for week.day, kind in itertools.product(range(options.days), [*options.events, QUIET]):
        if kind == options.events[0]:
            week.day_ends = time.monotonic() + options.day - 5
        step, violations = week.play(kind)
        seen = Row()
        for row in (seen, rows[kind]):
            row.add(step.history)
        print(f"{time.strftime('%T')} day {week.day + 1}, {step.name}: {time.monotonic() - step.history.begun:.0f} s,", *seen.cells()[1:], sep="  ", flush=True)
        for violation in violations:
            print(f"  VIOLATION: {violation.kind}: {violation.evidence}", flush=True)
        count += len(violations)
        if violations and options.logs:
            options.logs.mkdir(parents=True, exist_ok=True)
            (options.logs / f"{week.day + 1}-{kind}-seen.log").write_text("".join(week.fleet.timeline()))
            for host in week.fleet.hosts.values():
                (options.logs / f"{week.day + 1}-{kind}-{host.name}.log").write_text(host.shell("journalctl -o short-precise"))
        if kind == QUIET:
            sizes.append(week.measure())
        if not week.wait(lambda: week.fleet.is_calm(0), 10):
            print("  VIOLATION: the fleet has not recovered, so the week ends here")
            count += 1
            break
        del week.fleet.requests[:-2000], week.fleet.statuses[:-200]
    print("\nA cell has the failed requests of all such events, and the longest time between two successful requests, in seconds.")
    print_table(["event", "times", "requests", "alerts", *(use.title for use in USES.values())],
                ([kind.replace("_", " "), *row.cells()] for kind, row in rows.items()))
    print_table(["after day", *range(len(sizes))], ([name, *(f"{size[name]:.1f}".removesuffix(".0") for size in sizes)] for name in sizes[0]))
    print(f"\nviolations: {count}")
    return count


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, usage=argparse.SUPPRESS, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--days", type=int, default=7)
    parser.add_argument("--day", type=float, default=510)
    parser.add_argument("--events", type=lambda text: text.split(","), default=EVENTS)
    parser.add_argument("--logs", type=pathlib.Path)
    parser.add_argument("package", type=pathlib.Path)
    options = parser.parse_args()
    if unknown := set(options.events) - set(EVENTS):
        parser.error(f"there is no event {min(unknown)}: use {', '.join(EVENTS)}")
    if not options.package.is_file():
        parser.error(f"{options.package} is not a file")
    if os.geteuid() != 0 or not all(map(shutil.which, ("ansible-playbook", "debootstrap"))) or machines.why_not():
        parser.error(machines.why_not() or "needs root, ansible-playbook and debootstrap")
    os.umask(0o022)
    system = debian("bookworm", ROOT / "build/week", *PACKAGES)
    machines.enter()
    with contextlib.ExitStack() as cleanup:
        fleet = Fleet(options.package.resolve(), system, cleanup)
        fleet.prepare()
        if not Week.wait(lambda: fleet.is_calm(0), 90):
            sys.exit("".join(["week.py: not all is well at the start\n", *fleet.timeline()[-30:]]))
        sys.exit(1 if play(Week(fleet), options) else 0)


if __name__ == "__main__":
    main()
