"""Provokes faults and does planned work on the hosts of outage_hosts.py, in an order that a seed decides."""

import contextlib
import math
import random
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence

import machines
from installed_hosts import InstalledHost
from outage_hosts import CLIENTS, KINDS, PAUSE, SERVICES, TIMEOUT, Site
from outage_judge import Span, Step, Violation, explains, failures, judge
from roster import PATIENCE
from ten_hosts import kill, on_each, unplugged

STUCK = "step that did not end well"
SERVERS = (1, 2, 3)
# How many seconds the checks need, with a margin.
AT_ONCE = 5  # systemd tells the agent, or a check that runs every second
SLOWLY = 14  # the agent looks at its host every ten seconds, and runs the checks of a unit as often
SESSION = 18  # the session timeout, which a new leader starts again
FULL_DISK = 33


class Script:
    """Each step begins and ends with all well. A `hasty` script heals a fault as soon as all hosts tell of it."""

    def __init__(self, site: Site, seed: int, hasty: bool = False) -> None:
        self.site, self.random, self.hasty = site, random.Random(seed), hasty
        self.step = Step("", 0, 0)
        self.troubles: list[str] = []

    def shuffled(self, kinds: Sequence[str]) -> list[str]:
        return self.random.sample(kinds, len(kinds))

    def play(self, kind: str) -> tuple[Step, list[Violation]]:
        self.step = step = Step(kind.replace("_", " "), time.monotonic(), AT_ONCE * PATIENCE)
        self.troubles = []
        if kind in WORK:
            step.work = Span(step.begun, math.inf)
        try:
            getattr(self, kind)()
        except (AssertionError, subprocess.SubprocessError) as error:
            self.troubles.append(str(error))
        ended = time.monotonic()
        if not self.wait(lambda: self.site.is_calm(ended) and self.site.is_whole(), step.needs + 30 * PATIENCE):
            self.troubles.append(f"not all is well afterwards: {self.site.hosts[1].roster('status', fails=None).stdout}")
        self.collect()
        return step, judge(step, KINDS) + [Violation(STUCK, 1, trouble) for trouble in self.troubles]

    def collect(self) -> None:
        step, site = self.step, self.site
        step.requests = [request for request in site.requests if request.begun >= step.begun]
        step.statuses = [status for status in site.statuses if status.at >= step.begun]
        step.alerts = [alert for alert in site.alerts if alert.at >= step.begun]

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
    def fault(self, needs: float, *cut_off: InstalledHost) -> Iterator[None]:
        """The block provokes a fault, holds it, and heals it."""
        self.step.needs, self.step.cut_off = needs * PATIENCE, frozenset(host.name for host in cut_off)
        self.step.fault = Span(time.monotonic(), math.inf)
        try:
            yield
        finally:
            self.step.fault = self.step.fault._replace(ended=time.monotonic())

    def hold(self) -> None:
        """Waits so long that the judge finds an outage which stays green."""
        seconds = self.step.needs + TIMEOUT + self.random.uniform(3, 6)
        self.wait(lambda: self.hasty and self.is_told(), seconds)

    def is_told(self) -> bool:
        """Whether all hosts tell of a problem, and of each service that has just failed."""
        self.collect()
        step, recently = self.step, time.monotonic() - 1
        statuses = [status for status in step.statuses if status.at >= recently]
        return (len({status.host for status in statuses}) == len(self.site.hosts) and recently > step.begun
                and not any(status.overview and status.overview["Well"] and not status.overview.get("Notices") for status in statuses)
                and all(explains(status, failed, step, KINDS) for failed in failures(step) if failed.ended >= recently for status in statuses))

    def unit_killed(self) -> None:
        name, host = self.instance("web", "shop", "billing")  # systemd does not restart these.
        with self.fault(AT_ONCE if name != "shop" else SLOWLY):
            host.run("sh", "-c", f"kill -KILL $(cat /run/{name}.pid)")
            self.hold()
            host.run("systemctl", "restart", name)

    def unit_failing(self) -> None:
        name, host = self.instance("api", "db")  # systemd restarts these again and again.
        with self.fault(SLOWLY):
            host.run("touch", f"/run/{name}.broken")
            kill(host, name)
            self.hold()
            host.run("rm", f"/run/{name}.broken")

    def bad_release(self) -> None:
        """It looks like a planned restart, but the program ends at once."""
        name, host = self.instance("web", "api", "db", "billing")
        with self.fault(AT_ONCE + 3):  # with the drain
            host.run("sh", "-ec", f"touch /run/{name}.broken; systemctl restart {name}")
            self.hold()
            host.run("sh", "-ec", f"rm /run/{name}.broken; systemctl restart {name}")

    def stopped_by_mistake(self) -> None:
        host, unit = self.host(SERVICES["db"].hosts), self.service("db", "roster")
        with self.fault(AT_ONCE + 3, *([host] if unit == "roster" else [])):
            host.run("systemctl", "stop", unit)
            self.hold()
            host.run("systemctl", "start", unit)

    def process_hung(self) -> None:
        name, host = self.instance("web", "api", "db")
        with self.fault(SLOWLY + 10 if name == "api" else AT_ONCE + 2):  # with the check's timeout
            kill(host, name, "STOP")
            self.hold()
            kill(host, name, "CONT")

    def unit_on_loopback(self) -> None:
        name, host = self.instance("web", "api", "db", "billing")
        with self.fault(SLOWLY):
            host.run("sh", "-ec", f"touch /run/{name}.loopback; systemctl restart {name}")
            self.hold()
            host.run("sh", "-ec", f"rm /run/{name}.loopback; systemctl restart {name}")

    def nginx_dead(self) -> None:
        host = self.host(CLIENTS)
        with self.fault(SLOWLY):
            host.run("systemctl", "kill", "--signal=KILL", "nginx")
            self.hold()
            host.run("systemctl", "restart", "nginx")

    def lose(self, hosts: list[InstalledHost], by_network: bool, needs: float = SESSION) -> None:
        with self.fault(needs, *hosts), contextlib.ExitStack() as healing:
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
        self.lose(hosts, by_network, SESSION + 5)

    def address_changed(self) -> None:
        def move(address: str) -> None:
            host.run("sh", "-ec", f"ip addr flush dev eth0; ip addr add {address}/24 dev eth0; ip route add default via {machines.NETWORK}.254")
            host.address = address

        host = self.host([4, 5])  # A server needs a person for this.
        with self.fault(SESSION + 5, host):
            move(f"{machines.NETWORK}.{int(host.address.rpartition('.')[2]) + 10}")
            self.hold()

    def disk_full(self) -> None:
        host = self.host()
        with self.fault(FULL_DISK):
            host.run("sh", "-c", "mount -o remount,size=$(($(df --output=used / | tail -1) + 8192))k /; cat /dev/zero >/filler; test -s /filler")
            self.hold()
            host.run("sh", "-ec", "rm /filler; mount -o remount,size=50% /")

    def job_amid_failures(self) -> None:
        """Two of three instances cannot start. A rolling restart must spare the third, so it fails."""
        broken = [self.host([number]) for number in self.random.sample(SERVICES["web"].hosts, 2)]
        with self.fault(SLOWLY):
            on_each(broken, lambda host: host.run("sh", "-ec", "touch /run/web.broken; systemctl kill --signal=KILL web"))
            self.wait(lambda: False, AT_ONCE)  # Clients and balancers forget them.
            begun = time.monotonic()
            said = self.site.hosts[1].roster("jobs", "run", "restart", "unit=web", "--on", "service=web", "--batch", "1", "--wait", "0s").stdout
            self.wait(lambda: False, 12)
            self.site.hosts[1].roster("jobs", "cancel", next(word for word in said.split() if word.isdigit()), fails=None)
            self.step.work = Span(begun, time.monotonic())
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
