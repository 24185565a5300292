"""Provokes faults and does planned work on the hosts of outage_hosts.py, in an order that a seed decides."""

import contextlib
import dataclasses
import random
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence

import machines
from guarantees import Settings
from installed_hosts import InstalledHost
from outage_hosts import CLIENTS, PAUSE, SERVICES, SEVERAL, TIMEOUT, YOUNG, Site
from outage_judge import Fault, History, Request, Violation, explains, failures, judge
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
    fault: Fault | None = None
    delay: float = 0  # until the fault has its effect
    work: Fault | None = None  # only its times count
    cut_off: frozenset[str] = frozenset()  # hosts without a network or an agent, which cannot know of services

    @property
    def needs(self) -> float:
        """How long `status` may take to tell of the fault, or of its end."""
        return self.delay + self.history.settings.time(self.fault.event if self.fault else "planned", "status")

    def explain(self, request: Request) -> Request:
        """Adds what the script knows of the cause. All services with several instances drain before they stop."""
        request = request._replace(also_told_by=frozenset([request.host] * (request.way == "balancer")), can_alert=len(self.cut_off) < 2,
                                   sections=("Wrong", *["OnPurpose"] * (self.fault is None), *["Notices"] * (request.service in YOUNG)))
        if self.work and self.work.begun <= request.begun <= self.work.ended and request.service in SEVERAL:
            return request._replace(event="planned", since=self.work.begun, has_instance=True)
        if self.fault is None:
            return request._replace(event="planned")
        has_instance = request.service in SEVERAL and len(self.cut_off) < 2
        if request.begun > self.fault.ended:
            return request._replace(event="returned", since=self.fault.ended, has_instance=has_instance)
        return request._replace(event=self.fault.event, since=self.fault.begun + self.delay, has_instance=has_instance)


class Script:
    """Each step begins and ends with all well. A `hasty` script heals a fault as soon as all hosts tell of it."""

    def __init__(self, site: Site, seed: int, hasty: bool = False) -> None:
        self.site, self.random, self.hasty = site, random.Random(seed), hasty
        self.step = Step("", History(SETTINGS))
        self.troubles: list[str] = []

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
        if not self.wait(lambda: self.site.is_calm(ended) and self.site.is_whole(), step.needs + 30 * PATIENCE):
            self.troubles.append(f"not all is well afterwards: {self.site.hosts[1].roster('status', fails=None).stdout}")
        self.collect()
        return step, judge(step.history) + [Violation(STUCK, 1, trouble) for trouble in self.troubles]

    def collect(self) -> None:
        step, history, site = self.step, self.step.history, self.site
        history.faults = [dataclasses.replace(step.fault, ended=step.fault.ended + step.delay)] if step.fault else []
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
        step = self.step
        step.fault, step.delay, step.cut_off = Fault(event, time.monotonic()), delay * PATIENCE, frozenset(host.name for host in cut_off)
        step.history.settings = SETTINGS._replace(check=check)
        try:
            yield
        finally:
            step.fault.ended = time.monotonic()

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

    def disk_full(self) -> None:
        host = self.host()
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


FAULTS = ("unit_killed", "unit_failing", "bad_release", "stopped_by_mistake", "process_hung", "unit_on_loopback", "nginx_dead", "host_unplugged",
          "agent_killed", "only_host_lost", "majority_lost", "address_changed", "disk_full", "job_amid_failures")
WORK = ("rolling_job", "two_jobs", "push_to_all", "rolling_push", "job_and_push", "instance_drained", "host_drained", "unit_restarted", "key_changed",
        "agent_restarted")
