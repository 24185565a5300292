"""Provokes faults and does planned work on the hosts of outage_hosts.py, in an order that a seed decides."""

import contextlib
import dataclasses
import functools
import pathlib
import random
import struct
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

import machines
from browser import Browser
from guarantees import Settings
from installed_hosts import InstalledHost
from outage_clients import MOVED
from outage_hosts import CLIENTS, LASTING, NAMED_PORTS, PAUSE, SERVICES, SEVERAL, TIMEOUT, YOUNG, Site, enter_network
from outage_judge import Fault, History, Request, Violation, describe_requests, describe_status, explains, failures, judge
from readings import ask, ask_for_text, samples
from roster import PATIENCE
from ten_hosts import kill, on_each, unplugged

STUCK = "step that did not end well"
SERVERS = (1, 2, 3)
SETTINGS = Settings(check=3, wait=1.2, patience=PATIENCE)
DRAIN_TIME = 3  # seconds, before a unit stops
UNIT_INTERVAL = 10  # of the checks in a unit's section


@dataclasses.dataclass
class Step:
    """A fault, planned work, or both, and all that was seen until the next step."""

    name: str
    history: History
    faults: list[Fault] = dataclasses.field(default_factory=list)  # A request belongs to the last one that has begun.
    delay: float = 0  # until a fault has its effect
    work: Fault | None = None  # only its times count
    cut_off: frozenset[str] = frozenset()  # hosts without a network or an agent, which cannot know of services
    in_reach: Sequence[str] | None = None  # the services that keep a living instance, if not the usual ones
    afterwards: list[Fault] = dataclasses.field(default_factory=list)  # They explain problems, but no failed request.

    @property
    def needs(self) -> float:
        """How long `status` may take to tell of a fault, or of its end."""
        return self.delay + max(self.history.settings.time(event, "status") for event in [fault.event for fault in self.faults] or ["planned"])

    def explain(self, request: Request) -> Request:
        """Adds what the script knows of the cause. All services with several instances drain before they stop."""
        request = request._replace(also_told_by=frozenset([request.host] * (request.way == "balancer")), can_alert=len(self.cut_off) < 2,
                                   sections=("Wrong", *["OnPurpose"] * (not self.faults), *["Notices"] * (request.service in YOUNG)))
        if not self.faults and request.error.startswith(MOVED):
            return request._replace(event="unchecked")  # docs/guarantees.md names this exception.
        if self.work and self.work.begun <= request.begun <= self.work.ended and request.service in SEVERAL:
            return request._replace(event="planned", since=self.work.begun, has_instance=True)
        if not self.faults:
            return request._replace(event="planned")
        fault = next((fault for fault in reversed(self.faults) if fault.begun <= request.ended), self.faults[0])
        has_instance = request.service in (self.in_reach if self.in_reach is not None else SEVERAL if len(self.cut_off) < 2 else ())
        if request.begun > fault.ended:
            return request._replace(event="returned", since=fault.ended, has_instance=has_instance)
        return request._replace(event=fault.event, since=fault.begun + self.delay, has_instance=has_instance)


class Script:
    """Each step begins and ends with all well. A `hasty` script heals a fault as soon as all hosts tell of it."""

    def __init__(self, site: Site, seed: int, hasty: bool = False) -> None:
        self.site, self.random, self.hasty = site, random.Random(seed), hasty
        self.step = Step("", History(SETTINGS))
        self.troubles: list[str] = []
        self.can_step_clocks = False

    def shuffled(self, kinds: Sequence[str]) -> list[str]:
        return self.random.sample(kinds, len(kinds))

    def play(self, kind: str) -> tuple[Step, list[Violation]]:
        self.step = step = Step(kind.replace("_", " "), History(SETTINGS, time.monotonic()))
        self.troubles = []
        if kind in WORK:
            step.work = Fault("planned", step.history.begun)
        try:
            getattr(self, kind)()
        except (AssertionError, subprocess.SubprocessError) as error:
            self.troubles.append(str(error))
        ended = time.monotonic()
        if not self.wait(lambda: self.end_flapping() and self.site.is_calm(ended) and self.site.is_whole(), step.needs + 30 * PATIENCE):
            self.troubles.append(f"not all is well afterwards: {self.site.hosts[1].roster('status', fails=None).stdout}")
        self.collect()
        return step, judge(step.history) + [Violation(STUCK, 1, trouble) for trouble in self.troubles]

    def end_flapping(self) -> bool:
        """After three faults of an instance, `status` rightly tells of them for two minutes. A restart of its agent saves that time."""
        lines = self.lines("flapping").get("host1", []) if self.step.faults else []
        for line in lines:
            self.step.name += f" ({line['Name']} flaps on {line['Host']})"
            next(host for host in self.site.hosts.values() if host.name == line["Host"]).run("systemctl", "restart", "roster")
        if lines:
            self.wait(lambda: not any(self.lines("flapping").values()), 5 * PATIENCE)
            self.step.afterwards.append(Fault("ill", self.step.faults[0].begun, time.monotonic(), {line["Name"] for line in lines}))
        return not lines

    def collect(self) -> None:
        step, history, site = self.step, self.step.history, self.site
        history.faults = [dataclasses.replace(fault, ended=fault.ended + step.delay) for fault in step.faults] + step.afterwards
        history.requests = [step.explain(request) if request.error else request for request in site.requests
                            if request.begun >= history.begun and request.host not in step.cut_off]
        history.statuses = [status._replace(is_cut_off=status.host in step.cut_off) for status in site.statuses if status.at >= history.begun]
        history.alerts = [alert for alert in site.alerts if alert.at >= history.begun]

    @staticmethod
    def wait(condition: Callable[[], bool], seconds: float) -> bool:
        deadline = time.monotonic() + seconds
        while not (is_met := condition()) and time.monotonic() < deadline:
            time.sleep(PAUSE)
        return is_met

    def expect(self, what: str, condition: Callable[[], bool], seconds: float) -> None:
        """Notes what the judge cannot know. The step goes on, so that it heals its fault."""
        if not self.wait(condition, seconds * PATIENCE):
            self.troubles.append(f"not within {seconds:g} s: {what}. {describe_status(self.site.statuses[-1], self.step.history)}")

    def lines(self, problem: str = "") -> dict[str, list[dict[str, Any]]]:
        """Returns the lines under WRONG of each host, or those with this problem."""
        return {host: [line for line in (overview["Wrong"] if overview else []) if problem in ("", line.get("Problem"))]
                for host, overview in self.site.latest(time.monotonic() - 2 * PATIENCE).items()}

    def expect_line(self, problem: str, name: str, seconds: float, text: str = "") -> None:
        """All hosts that are not cut off must have one such line."""
        self.expect(f"every host has one line for {name}: {problem} {text}",
                    lambda: all([text in line["Why"] for line in lines if line["Name"] == name] == [True]
                                for host, lines in self.lines(problem).items() if host not in self.step.cut_off), seconds)

    def expect_served(self, service: str, seconds: float, ways: Sequence[str] = ("virtual", "connection"), hosts: Iterable[int] = CLIENTS) -> None:
        """After these seconds, no such request may fail. The table of guarantees has no time for it, or the judge does not see these hosts."""
        since = time.monotonic() + seconds * PATIENCE
        self.wait(lambda: False, seconds * PATIENCE + TIMEOUT + 1)
        names = [self.site.hosts[number].name for number in hosts]
        requests = [request for request in self.site.requests if request.begun >= since and request.service == service and request.way in ways
                    and request.host in names]
        if failed := [request for request in requests if request.error]:
            self.troubles.append(f"later than {since - self.step.history.begun:.1f} s: {describe_requests(failed, self.step.history)}")
        elif {request.host for request in requests} != set(names):
            self.troubles.append(f"not all of {names} have asked for {service}")

    def host(self, among: Sequence[int] = (1, 2, 3, 4, 5)) -> InstalledHost:
        host = self.site.hosts[self.random.choice(among)]
        self.step.name += f" {host.name}"
        return host

    def service(self, *among: str) -> str:
        name = self.random.choice(among)
        self.step.name += f" {name}"
        return name

    def instance(self, *among: str) -> tuple[str, InstalledHost]:
        name = self.service(*among)
        return name, self.host(SERVICES[name].hosts)

    # --- Faults -------------------------------------------------------------------------------------------------------

    @contextlib.contextmanager
    def fault(self, event: str, *cut_off: InstalledHost, delay: float = 0, check: float = SETTINGS.check) -> Iterator[None]:
        """The block provokes a fault, holds it, and heals it. `event` is a row of the table in docs/guarantees.md."""
        step, fault = self.step, Fault(event, time.monotonic())
        step.faults.append(fault)
        step.delay, step.cut_off = delay * PATIENCE, step.cut_off | {host.name for host in cut_off}
        step.history.settings = SETTINGS._replace(check=check)
        try:
            yield
        finally:
            fault.ended = time.monotonic()

    def hold(self) -> None:
        """Waits so long that the judge finds an outage which stays green."""
        seconds = self.step.needs + TIMEOUT + self.random.uniform(3, 6)
        self.wait(lambda: self.hasty and self.is_told(), seconds)

    def is_told(self) -> bool:
        """Whether all hosts tell of a problem, and of each service that has just failed."""
        self.collect()
        history, recently = self.step.history, time.monotonic() - 1
        statuses = [status for status in history.statuses if status.at >= recently]
        return (len({status.host for status in statuses}) == len(self.site.hosts) and recently > history.begun
                and not any(status.overview and status.overview["Well"] and not status.overview.get("Notices") for status in statuses)
                and all(explains(status, failed) for failed in failures(history) if failed.ended >= recently for status in statuses))

    def unit_killed(self) -> None:
        name, host = self.instance("web", "shop", "billing")  # systemd does not restart these.
        with self.fault("ended" if name != "shop" else "ill", check=UNIT_INTERVAL):
            host.run("sh", "-c", f"kill -KILL $(cat /run/{name}.pid)")
            self.hold()
            host.run("systemctl", "restart", name)

    def unit_failing(self) -> None:
        name, host = self.instance("api", "db")  # systemd restarts these again and again.
        with self.fault("ill", check=UNIT_INTERVAL):
            host.run("touch", f"/run/{name}.broken")
            kill(host, name)
            self.hold()
            host.run("rm", f"/run/{name}.broken")

    def bad_release(self) -> None:
        """It looks like a planned restart, but the program ends at once."""
        name, host = self.instance("web", "api", "db", "billing")
        with self.fault("ended", delay=DRAIN_TIME):
            host.run("sh", "-ec", f"touch /run/{name}.broken; systemctl restart {name}")
            self.hold()
            host.run("sh", "-ec", f"rm /run/{name}.broken; systemctl restart {name}")

    def stopped_by_mistake(self) -> None:
        host, unit = self.host(SERVICES["db"].hosts), self.service("db", "roster")
        with self.fault("ended", *([host] if unit == "roster" else []), delay=DRAIN_TIME):
            host.run("systemctl", "stop", unit)
            self.hold()
            host.run("systemctl", "start", unit)

    def process_hung(self) -> None:
        name, host = self.instance("web", "api", "db")
        with self.fault("ill", check=2 * UNIT_INTERVAL if name == "api" else SETTINGS.check):
            kill(host, name, "STOP")
            self.hold()
            kill(host, name, "CONT")

    def unit_on_loopback(self) -> None:
        name, host = self.instance("web", "api", "db", "billing")
        with self.fault("setup"):
            host.run("sh", "-ec", f"touch /run/{name}.loopback; systemctl restart {name}")
            self.hold()
            host.run("sh", "-ec", f"rm /run/{name}.loopback; systemctl restart {name}")

    def nginx_dead(self) -> None:
        host = self.host(CLIENTS)
        with self.fault("setup"):
            host.run("systemctl", "kill", "--signal=KILL", "nginx")
            self.hold()
            host.run("systemctl", "restart", "nginx")

    def lose(self, hosts: list[InstalledHost], by_network: bool, delay: float = 0) -> None:
        with self.fault("lost", *hosts, delay=delay), contextlib.ExitStack() as healing:
            for host in hosts:
                if by_network:
                    healing.enter_context(unplugged(host))
                else:
                    kill(host, "roster")
                    healing.callback(host.run, "systemctl", "restart", "roster")
            self.hold()

    def host_unplugged(self) -> None:
        self.lose([self.host()], by_network=True)

    def agent_killed(self) -> None:
        self.lose([self.host()], by_network=False)

    def only_host_lost(self) -> None:
        self.lose([self.instance("db", "billing")[1]], by_network=True)

    def majority_lost(self) -> None:
        hosts, by_network = [self.host([number]) for number in self.random.sample(SERVERS, 2)], self.random.random() < 0.5
        self.step.name += " unplugged" if by_network else " killed"
        self.lose(hosts, by_network, delay=5)

    def address_changed(self) -> None:
        def move(address: str) -> None:
            host.run("sh", "-ec", f"ip addr flush dev eth0; ip addr add {address}/24 dev eth0; ip route add default via {machines.NETWORK}.254")
            host.address = address

        host = self.host([4, 5])  # A server needs a person for this.
        with self.fault("lost", host, delay=5):
            move(f"{machines.NETWORK}.{int(host.address.rpartition('.')[2]) + 10}")
            self.hold()
            if host.number in CLIENTS:
                host.run("systemctl", "restart", "clients")  # Their sockets have the old address: see the row "moved".

    def disk_full(self) -> None:
        host = self.host([number for number in self.site.hosts if number != LASTING])
        with self.fault("host"):
            host.run("sh", "-c", "mount -o remount,size=$(($(df --output=used / | tail -1) + 8192))k /; cat /dev/zero >/filler; test -s /filler")
            self.hold()
            host.run("sh", "-ec", "rm /filler; mount -o remount,size=50% /")

    def job_amid_failures(self) -> None:
        """Two of three instances cannot start. A rolling restart must spare the third, so it fails."""
        broken = [self.host([number]) for number in self.random.sample(SERVICES["web"].hosts, 2)]
        with self.fault("ill", check=UNIT_INTERVAL):
            on_each(broken, lambda host: host.run("sh", "-ec", "touch /run/web.broken; systemctl kill --signal=KILL web"))
            self.wait(lambda: False, 5)  # Clients and balancers forget them.
            begun = time.monotonic()
            said = self.site.hosts[1].roster("jobs", "run", "restart", "unit=web", "--on", "service=web", "--batch", "1", "--wait", "0s").stdout
            self.wait(lambda: False, 12)
            self.site.hosts[1].roster("jobs", "cancel", next(word for word in said.split() if word.isdigit()), fails=None)
            self.step.work = Fault("planned", begun, time.monotonic())
            on_each(broken, lambda host: host.run("sh", "-ec", "rm /run/web.broken; systemctl restart web"))

    # --- Faults that leave things half dead ---------------------------------------------------------------------------

    @contextlib.contextmanager
    def resetting(self, name: str, host: InstalledHost) -> Iterator[None]:
        """A firewall resets new connections from other hosts to the instance. Its check passes."""
        with self.fault("unreachable", delay=1):
            machines.run("nsenter", f"--net=/proc/{host.pid}/ns/net", "nft", f"""add table inet firewall
                add chain inet firewall in {{ type filter hook input priority 0; }}
                add rule inet firewall in iifname eth0 tcp dport {SERVICES[name].port} tcp flags syn reject with tcp reset""")
            try:
                self.expect_line("instance_unreachable", name, SETTINGS.time("unreachable", "status"), host.name)
                yield
            finally:
                machines.run("nsenter", f"--net=/proc/{host.pid}/ns/net", "nft", "delete table inet firewall")

    def instance_resets(self) -> None:
        """The advice leads to a client's host, which shows the cause, also in its metrics. The judge counts the alerts."""
        def read_metrics() -> tuple[float | None, list[bool]]:
            found = samples(ask_for_text(self.site.hosts[1], "/metrics"))
            return (found.get(f'roster_virtual_targets{{name="{name}"}}'),
                    [f'address="{host.address}:{SERVICES[name].port}",why="refused"' in key for key in found if key.startswith("roster_instance_unreachable{")])

        def is_advised() -> bool:
            return any(line.get("Elsewhere", "").endswith(f"roster services {name}") for line in self.lines("instance_unreachable")[host.name])

        def has_alert() -> bool:
            return any(alert.at > self.step.history.begun and alert.finding.get("kind") == "instance_unreachable" for alert in self.site.alerts)

        name = self.service("web", "api")
        host = self.host([number for number in SERVICES[name].hosts if number not in CLIENTS])
        with self.resetting(name, host):
            said = self.site.hosts[1].roster("services", name, fails=None).stdout
            assert "refuses" in said, said
            self.expect("the metrics name it", lambda: read_metrics() == (len(SERVICES[name].hosts) - 1, [True]), 2)
            self.expect("the advice names a client's host", is_advised, 2)
            self.expect("an alert comes", lambda: self.hasty or has_alert(), SETTINGS.alerts_after + 5)
        self.expect("the metrics have it back", lambda: read_metrics() == (len(SERVICES[name].hosts), []), 10)

    def gate_with_unreachable(self) -> None:
        """The only instance that clients can reach must not be drained. The other one may."""
        unreachable, reachable = (self.host([number]) for number in self.random.sample(SERVICES["api"].hosts, 2))
        with self.resetting("api", unreachable):
            said = reachable.run("curl", "-s", "-w", " %{http_code}", "-X", "PUT", "localhost:8500/v1/roster/drain/api?if_safe").stdout
            warning = unreachable.roster("drain", "api").stderr
        for host in reachable, unreachable:  # A client's host tests only the instances in the answers, so the firewall goes first.
            host.roster("undrain", "api")
        assert said.endswith(" 412") and "cannot reach" in said and not warning, f"{said}; {warning}"

    @contextlib.contextmanager
    def no_majority(self) -> Iterator[None]:
        servers = [self.site.hosts[2], self.site.hosts[3]]
        with self.fault("lost", *servers), contextlib.ExitStack() as healing:
            for host in servers:
                kill(host, "roster")
                healing.callback(host.run, "systemctl", "restart", "roster")
            self.expect("no host has the core", lambda: not any(overview and overview["Core"]["Reachable"] for overview in self.site.latest(0).values()), 18)
            self.wait(lambda: False, 1)  # Then hosts begin to correct their answers.
            yield

    def killed_without_majority(self) -> None:
        def is_left_out(client: InstalledHost) -> bool:
            answer = ask(client, f"/v1/health/service/{name}?passing&stale")
            return bool(answer) and all(entry["Node"]["Node"] != host.name for entry in answer)

        name, host = self.instance("web", "mq")
        with self.no_majority(), self.fault("ended"):
            self.step.in_reach = SEVERAL
            kill(host, name)
            self.expect("the clients' hosts leave it out", lambda: all(is_left_out(self.site.hosts[number]) for number in CLIENTS), 10)
            self.hold()
            host.run("systemctl", "restart", name)

    def drained_without_majority(self) -> None:
        host, other = self.site.hosts[4], self.site.hosts[1]
        with self.no_majority():
            done = host.roster("drain", "web", fails=None)
            self.expect(f"the drain is in force on its host: {done}", lambda: done.returncode == 75 and host.address not in host.addresses("web"), 0)
        self.expect("the drain is published", lambda: host.address not in other.addresses("web"), SETTINGS.time("returned", "dns"))
        host.roster("undrain", "web")

    def primary_and_replica(self) -> list[InstalledHost]:
        primary = (self.site.share / "primary").read_text()
        return sorted((self.site.hosts[number] for number in SERVICES["store"].hosts), key=lambda host: host.name != primary)

    def primary_frozen(self) -> None:
        primary, replica = self.primary_and_replica()
        self.step.in_reach = (*SEVERAL, "store")
        with self.fault("ill"):
            kill(primary, "store", "STOP")
            self.site.promote(replica.name)
            self.expect_served("store", SETTINGS.check + 2)
            self.expect_line("", "store", 1)
            kill(primary, "store", "CONT")

    def program_paused(self) -> None:
        """A pause that fails a check, like a long garbage collection, closes no connection."""
        def lasting() -> set[str]:
            def listed() -> set[str]:
                lines = host.run("ss", "-Htn", "state", "established", f"sport = {SERVICES['mq'].port} and not dst 127.0.0.1").stdout
                return {line.split()[-1] for line in lines.splitlines()}
            first = listed()
            time.sleep(1)
            return first & listed()

        host = self.connected_mq("tcp")
        before = lasting()
        with self.fault("ill"):
            kill(host, "mq", "STOP")
            end = time.monotonic() + 2 * TIMEOUT
            self.expect("its check fails", lambda: '"critical"' in host.run("curl", "-s", "localhost:8500/v1/health/checks/mq").stdout, 4)
            self.wait(lambda: False, end - time.monotonic())
            kill(host, "mq", "CONT")
        self.wait(lambda: False, 2 * TIMEOUT)
        closed = before - lasting()
        assert before and not closed, f"of the connections {before}, these were closed: {closed}"

    def tag_check_times_out(self) -> None:
        """The replica stays healthy, but its check no longer shows whether it is the primary."""
        replica = self.primary_and_replica()[1]
        self.step.in_reach = (*SEVERAL, "store")
        with self.fault("role"):
            replica.run("touch", "/run/store.slow")
            self.expect_line("tag_check_timeout", "store", SETTINGS.time("role", "status"))
            self.expect_served("store", 0)
            replica.run("rm", "/run/store.slow")

    def primary_changes(self) -> None:
        """The old primary goes on running, and keeps its connections."""
        self.step.in_reach = (*SEVERAL, "store")
        with self.fault("role"):
            self.site.promote(self.primary_and_replica()[1].name)
            self.expect_served("store", 1 + 2)  # The checks run each second.

    def no_primary(self) -> None:
        with self.fault("role"):
            self.site.promote("")
            self.hold()
            self.expect_line("role_unclear", "store", 0)
            self.site.promote(self.host(SERVICES["store"].hosts).name)

    def none_healthy(self) -> None:
        """`dns-none-healthy` keeps the instances in the answers, but all requests fail."""
        hosts = [self.site.hosts[number] for number in SERVICES["mq"].hosts]
        self.step.in_reach = [name for name in SEVERAL if name != "mq"]
        with self.fault("ill"):
            on_each(hosts, lambda host: host.run("touch", "/run/mq.ill"))
            self.hold()
            self.expect("mq is down, and in the answers", lambda: len(self.site.hosts[1].addresses("mq")) == len(hosts)
                        and [line["Level"] for line in self.lines()["host1"] if line["Name"] == "mq"] == ["down"], 0)
            on_each(hosts, lambda host: host.run("rm", "/run/mq.ill"))

    def crash(self, name: str, host: InstalledHost) -> None:
        with self.fault("ended"):
            kill(host, name)
            self.wait(lambda: False, 3)
            host.run("systemctl", "restart", name)

    def fail_check(self, name: str, host: InstalledHost) -> None:
        with self.fault("ill"):
            host.run("touch", f"/run/{name}.ill")
            self.wait(lambda: False, 3)
            host.run("rm", f"/run/{name}.ill")

    def flap(self, fail: Callable[[str, InstalledHost], None]) -> None:
        """Failures go on until an alert is due. There must be only one."""
        name, host = self.instance("web", "mq")
        faults = self.step.faults
        while len(faults) < 3 or (not self.hasty and time.monotonic() < faults[2].begun + SETTINGS.alerts_after + 5):
            fail(name, host)
            self.wait(lambda: False, self.random.uniform(3, 6))
        self.expect_line("flapping", name, 12, f"{len(faults)} failures" * (not self.hasty))
        self.collect()
        found = [alert.finding["kind"] for alert in self.step.history.alerts if alert.finding["state"] == "found"]
        assert self.hasty or found == ["flapping"], f"the alerts are {found}"

    def flapping(self) -> None:
        self.flap(self.crash)

    def check_flapping(self) -> None:
        self.flap(self.fail_check)

    def flapping_kept_out(self) -> None:
        """With `keep_flapping_out`, the fourth failure of a check costs no request."""
        host, file = self.host(SERVICES["web"].hosts), "/etc/roster/roster.d/flapping.toml"
        host.write(file, '[checks]\nkeep_flapping_out = "10m"\n')
        host.run("systemctl", "restart", "roster")
        self.wait(functools.partial(self.site.is_calm, time.monotonic()), 10)
        for _ in range(3):
            self.fail_check("web", host)
            self.wait(lambda: False, 3)
        with self.fault("ill"):
            host.run("touch", "/run/web.ill")
            self.expect_served("web", 0, ["dns", "virtual", "balancer"])
            host.run("rm", "/run/web.ill", file)  # The agent's restart after the step ends the setting.
        self.expect_line("flapping", "web", 2)

    def connected_mq(self, protocol: str) -> InstalledHost:
        """Returns the host whose instance of mq has most such sockets. One with few may have only those of single requests."""
        sockets = "".join(self.site.hosts[number].run("ss", "-Hn", f"--{protocol}", "state", "established").stdout for number in CLIENTS)
        return self.host([max(SERVICES["mq"].hosts, key=lambda number: sockets.count(f"{self.site.hosts[number].address}:{SERVICES['mq'].port}"))])

    def udp_instance_lost(self) -> None:
        host = self.connected_mq("udp")
        if self.random.random() < 0.5:
            return self.lose([host], by_network=True)
        with self.fault("ended"):
            kill(host, "mq")
            self.hold()
            host.run("systemctl", "restart", "mq")

    def last_udp_instance_lost(self) -> None:
        """No kernel refuses the datagrams to a host that is down. The clients must get an error all the same."""
        def is_refused() -> bool:
            last = {request.host: request.error for request in self.site.requests[-500:] if "client:udp" in request.facts}
            return [error.endswith("Connection refused") for error in last.values()] == [True] * len(CLIENTS)

        stopped, last = (self.host([number]) for number in self.random.sample(SERVICES["mq"].hosts, 2))
        self.step.in_reach = [name for name in SEVERAL if name != "mq"]
        stopped.roster("expect", "mq", "1")  # A young service that nothing expects would get only a notice.
        stopped.run("systemctl", "stop", "mq")
        with self.fault("lost", last), unplugged(last):
            self.expect("the datagrams are refused", is_refused, SETTINGS.time("lost", "connection") + 5 + TIMEOUT)
            self.hold()
            stopped.run("systemctl", "start", "mq")
            self.expect_served("mq", SETTINGS.time("ended", "connection") + 2, ["virtual"])

    def page_shows_loss(self) -> None:
        """An instance has the name of its service. The page must not take its end for that of the service."""
        def look(console: InstalledHost) -> None:
            enter_network(console)
            with Browser() as browser:
                browser.open("http://127.0.0.1:8500/ui/")
                browser.wait_for("web has a row", lambda: any(row.startswith("web") and "2 of 3" in row for row in browser.texts("main tbody tr")))
                self.wait(lambda: False, 2)  # The latest changes come after the rows.
                assert "web is gone" not in browser.text(), browser.text()
                browser.open("http://127.0.0.1:8500/ui/#/services/web")
                browser.wait_for("the host is named", lambda: f"web on {host.name} has been gone" in browser.text())

        host = self.host(SERVICES["web"].hosts)
        with self.fault("ended", delay=DRAIN_TIME):
            host.run("systemctl", "stop", "web")
            try:
                on_each([self.host()], look)
            finally:
                host.run("systemctl", "start", "web")

    def client_agent_stopped(self) -> None:
        """The hook goes on. The host stays up, so that is not on purpose for long."""
        host = self.site.hosts[4]
        with self.fault("agent", host):
            host.run("systemctl", "stop", "roster")
            self.expect_served("api", 0, ["virtual"], [host.number])
            self.expect_line("agent_stopped", host.name, SETTINGS.time("agent", "status") - TIMEOUT - 1)
            host.run("systemctl", "start", "roster")

    def bad_key(self) -> None:
        """The first program dies of the new value. The second must keep the old one."""
        with self.fault("ended", delay=DRAIN_TIME):
            self.host().roster("kv", "put", "shop/color", "bad")
            self.expect_line("", "shop", 30, "shop/color")
            self.hold()
            self.site.hosts[1].roster("kv", "put", "shop/color", "blue")
            for number in SERVICES["shop"].hosts:
                self.site.hosts[number].run("systemctl", "start", "shop")

    def backup_restored(self) -> None:
        """A service that is younger than the backup keeps its virtual address. Another one comes while it is away."""
        def addresses(name: str) -> list[str]:
            return [self.site.hosts[number].run("getent", "hosts", f"{name}.virtual.roster.internal", check=False).stdout.partition(" ")[0]
                    for number in CLIENTS]

        def register(name: str) -> list[str]:
            owner.roster("register", "--name", name, "--port", str(SERVICES["web"].port))
            self.expect(f"{name} has an address", lambda: all(addresses(name)), 10)
            return addresses(name)

        first, *others = servers = [self.site.hosts[number] for number in SERVERS]
        owner, (young, younger) = self.site.hosts[4], (f"young{self.random.getrandbits(24)}" for _ in range(2))
        first.roster("snapshot", "save", f"/root/{young}")
        before = register(young)
        owner.roster("deregister", young)
        with self.fault("lost", *servers, delay=5):
            on_each(servers, lambda host: host.run("systemctl", "stop", "roster"))
            first.roster("snapshot", "restore", f"/root/{young}", "--force")
            first.run("systemctl", "start", "roster")
            on_each(others, lambda host: host.run("sh", "-ec", "rm -r /var/lib/roster/coord; systemctl start roster"))
            self.expect("three servers vote", lambda: list(first.servers().values()) == ["voter"] * 3, 60)
        other, after = register(younger), register(young)
        self.expect(f"{young} answers at its old address", lambda: "web" in owner.run("curl", "-s", before[-1], check=False).stdout, 5)
        for name in young, younger:
            owner.roster("deregister", name)
        assert after == before and not set(other) & set(before), f"{before} has become {after}, and another service has {other}"

    def host_cloned(self) -> None:
        """A copy of a host's disk boots with another address. Then the original reboots, and must get its name back."""
        original, console = self.site.hosts[LASTING], self.site.hosts[1]
        with self.fault("lost", original), contextlib.closing(InstalledHost(len(self.site.hosts) + 1, self.site.share)) as clone:
            original.run("tar", "-cf", "/host/clone.tar", "--warning=none", "/var/lib/roster", check=False)  # Files may change meanwhile.
            clone.run("tar", "-xf", "/host/clone.tar")
            self.site.install(clone, ["web"])
            clone.plug_in(original.name)
            try:
                clone.run("systemctl", "start", "web")
                self.expect_line("host_cloned", original.name, 15)
                with self.site.switched_off():
                    assert not self.wait(lambda: clone.address in console.addresses("web"), 8), "the clone is in the answers"
                self.expect("the original is back", lambda: original.address in console.addresses("web"), SETTINGS.time("returned", "dns"))
            finally:
                machines.run("ip", "link", "del", f"port{clone.number}")

    def host_revoked(self) -> None:
        host, console = self.site.hosts[5], self.host(SERVERS)
        with self.fault("lost", host):
            console.roster("members", "revoke", host.name)
            self.expect("the host knows why", lambda: bool(self.lines("host_revoked")[host.name]), SETTINGS.session + 8)
            host.roster("join", console.invite())

    def set_clocks(self, hosts: Iterable[InstalledHost], ahead: int) -> None:
        """Only the agents see this, through wrong_clock.c: the hosts share the machine's clock."""
        for host in hosts:
            with open(self.site.share / f"{host.name}.clock", "r+b") as file:
                file.write(struct.pack("q", ahead))

    def prepare_clocks(self) -> None:
        if self.can_step_clocks:
            return
        self.can_step_clocks = True
        subprocess.run(["cc", "-shared", "-fPIC", "-o", self.site.share / "clock.so", pathlib.Path(__file__).with_name("wrong_clock.c")], check=True)
        for host in self.site.hosts.values():
            (self.site.share / f"{host.name}.clock").write_bytes(struct.pack("q", 0))
            host.write("/etc/systemd/system/roster.service.d/clock.conf",
                       f"[Service]\nEnvironment=LD_PRELOAD=/host/clock.so CLOCK_FILE=/host/{host.name}.clock\n")
            host.run("sh", "-ec", "systemctl daemon-reload; systemctl restart roster")
            self.wait(functools.partial(self.site.is_calm, time.monotonic(), 1), 10)

    def one_clock_steps(self) -> None:
        host = self.host()
        self.prepare_clocks()
        with self.fault("host"):
            self.step.faults[-1].names = {host.name}
            self.set_clocks([host], self.random.choice([-600, 600]))
            self.expect_line("clock_wrong", host.name, SETTINGS.time("host", "status"))
            self.set_clocks([host], 0)

    # --- Planned work -------------------------------------------------------------------------------------------------

    def order(self, console: InstalledHost, service: str, batch: str = "1") -> None:
        console.roster("jobs", "run", "restart", f"unit={service}", "--on", f"service={service}", "--batch", batch)

    def rolling_job(self) -> None:
        self.order(self.host(SERVERS), self.service("web", "api"), self.random.choice(["1", "2", "50%"]))

    def two_jobs(self) -> None:
        service = self.service("web", "api")
        delay = self.random.uniform(0, 4)
        on_each([0, delay], lambda seconds: (time.sleep(seconds), self.order(self.site.hosts[1], service)))

    def push(self, files: str, name: str, *flags: str) -> None:
        console = self.host(SERVERS)
        console.write(f"/root/{name}", str(self.random.random()))
        console.roster("files", "push", files, f"/root/{name}", *flags)

    def push_to_all(self) -> None:
        self.push("pages", "index.html")

    def rolling_push(self) -> None:
        self.push("settings", "web.conf", "--batch", "1")

    def job_and_push(self) -> None:
        on_each([self.rolling_push, lambda: self.order(self.site.hosts[1], "web")], lambda work: work())

    def drain(self, host: InstalledHost, names: list[str], *what: str) -> None:
        """Stops these units for a moment while they are drained."""
        host.roster("drain", *what)
        host.run("systemctl", "restart", *names)
        self.wait(lambda: False, self.random.uniform(2, 4))
        host.roster("undrain", *what)

    def instance_drained(self) -> None:
        name, host = self.instance("web", "api")
        self.drain(host, [name], name)

    def host_drained(self) -> None:
        host = self.host([2, 3, 4, 5])
        self.drain(host, [name for name in ("api", "web") if host.number in SERVICES[name].hosts], "--all")

    def unit_restarted(self) -> None:
        name, host = self.instance("web", "api", "db", "billing")
        host.run("systemctl", "restart", name)

    def key_changed(self) -> None:
        def programs() -> set[str]:
            return {self.site.hosts[number].run("sh", "-c", "grep -z ^COLOR= /proc/$(cat /run/shop.pid)/environ", check=False).stdout
                    for number in SERVICES["shop"].hosts}

        color = f"{self.random.getrandbits(24):06x}"
        self.host().roster("kv", "put", "shop/color", color)
        assert self.wait(lambda: programs() == {f"COLOR={color}\0"}, 30 * PATIENCE), f"not all programs have the value {color}: {programs()}"

    def agent_restarted(self) -> None:
        self.host().run("systemctl", "restart", "roster")

    def pool_drained(self) -> None:
        """The drain names the pools. Then the program lets them go, or the command closes them."""
        host, flag = self.connected_mq("tcp"), self.service("--connections", "--close")
        self.expect("the drain names the clients' unit", lambda: "clients.service" in host.roster("drain", "mq").stderr, 5)
        if flag == "--connections":
            host.run("touch", "/run/mq.closing")
        said = host.roster("drain", "mq", flag)
        if flag == "--close":
            self.step.work = Fault("planned", time.monotonic())  # It warns that requests under way fail.
        left = host.run("ss", "-Htn", "state", "established", f"sport = {SERVICES['mq'].port} and not dst 127.0.0.1").stdout
        host.run("sh", "-ec", "rm -f /run/mq.closing; systemctl restart mq")
        host.roster("undrain", "mq")
        assert not left, f"{said}, but these are open: {left}"

    def named_port_removed(self) -> None:
        """One instance runs without the named port for a while. Its clients must get the other one."""
        host, (port, _, _, file) = self.host(SERVICES["mq"].hosts), SERVICES["mq"]
        for text, change in (file.replace(NAMED_PORTS, "port = {port}\n"), "touch"), (file, "rm"):
            host.run("touch", "/run/mq.closing")
            host.roster("drain", "mq", "--connections")
            host.write("/etc/roster/services.d/mq.toml", text.format(name="mq", port=port))
            host.roster("reload")
            host.run("sh", "-ec", f"rm /run/mq.closing; {change} /run/mq.plain; systemctl restart mq")
            host.roster("undrain", "mq")
            self.wait(self.site.is_whole, 10)
            self.wait(lambda: False, 3)

    def client_rebooted(self) -> None:
        host = self.site.hosts[LASTING]
        self.step.cut_off = frozenset([host.name])
        host.roster("drain", "--all")  # The hosts have no logind, which would let the agent do this.
        with self.site.switched_off():
            self.wait(lambda: False, self.random.uniform(0, 4))
        host.roster("undrain", "--all")
        self.expect_served("mq", 0, hosts=[host.number])

    def all_clocks_step(self) -> None:
        self.prepare_clocks()
        for ahead in self.random.choice([-600, 600]), 0:
            self.set_clocks(self.site.hosts.values(), ahead)
            self.wait(lambda: False, 20)


FAULTS = ("unit_killed", "unit_failing", "bad_release", "stopped_by_mistake", "process_hung", "unit_on_loopback", "nginx_dead", "host_unplugged",
          "agent_killed", "only_host_lost", "majority_lost", "address_changed", "disk_full", "job_amid_failures", "instance_resets",
          "gate_with_unreachable", "killed_without_majority", "drained_without_majority", "primary_frozen", "primary_changes", "no_primary",
          "none_healthy", "flapping", "udp_instance_lost", "client_agent_stopped", "bad_key", "backup_restored", "host_cloned", "host_revoked",
          "one_clock_steps", "program_paused", "tag_check_times_out", "check_flapping", "flapping_kept_out", "last_udp_instance_lost",
          "page_shows_loss")
WORK = ("rolling_job", "two_jobs", "push_to_all", "rolling_push", "job_and_push", "instance_drained", "host_drained", "unit_restarted", "key_changed",
        "agent_restarted", "pool_drained", "named_port_removed", "client_rebooted", "all_clocks_step")
