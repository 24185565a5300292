"""A cluster of hosts with a real systemd, for tests and figures of shares and repair."""

import concurrent.futures
import contextlib
import unittest

import machines
import needs
from installed_hosts import form_cluster, installed_hosts
from readings import ask
from roster import wait_until

# The kernel's lock on a file in the folder that all hosts share finds out if a part runs twice.
PART = """#!/bin/sh
exec 9>/host/parts/lock.$ROSTER_PART
flock -n 9 || echo $ROSTER_PART >>/host/parts/twice
echo $ROSTER_PART >>/host/parts/started
exec sleep 3600
"""


def on_each(hosts, work):
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        return list(pool.map(work, hosts))


def add_unit(host, name, port, more=""):
    """Starts a web server. It cannot start while /run/NAME.broken exists."""
    host.write(f"/etc/systemd/system/{name}.service",
               f"[Service]\nExecStartPre=test ! -e /run/{name}.broken\nExecStart=python3 -m http.server {port}\n{more}")
    host.run("sh", "-ec", f"systemctl daemon-reload; systemctl start {name}")


def main_pid(host, unit):
    return int(host.run("systemctl", "show", "-P", "MainPID", unit).stdout)


def kill(host, unit, signal="KILL"):
    host.run("systemctl", "kill", "--kill-whom=main", f"--signal={signal}", unit)


@contextlib.contextmanager
def unplugged(host):
    machines.run("ip", "link", "set", f"port{host.number}", "nomaster")
    try:
        yield
    finally:
        machines.run("ip", "link", "set", f"port{host.number}", "master", "switch")


@needs.root
class TenHosts(unittest.TestCase):
    settings = ""  # for roster.toml

    @classmethod
    def setUpClass(cls):
        def prepare(host):
            host.write("/etc/roster/roster.d/test.toml", cls.settings)
            host.run("systemctl", "start", "roster-host.socket")
            host.roster("reload")

        cls.hosts = cls.enterClassContext(installed_hosts(10))
        cls.first = cls.hosts[0]
        with contextlib.redirect_stdout(None):
            form_cluster(cls.hosts)
        on_each(cls.hosts, prepare)

    def setUp(self):
        wait_until("all hosts are here", lambda: len(self.first.members()) == len(self.hosts), 60, every=0.2)

    def serving(self, service):
        return {entry["Node"]["Node"] for entry in ask(self.first, f"/v1/health/service/{service}?passing")}

    def await_serving(self, service, *hosts):
        wait_until(f"{service} serves", lambda: self.serving(service) == {host.name for host in hosts}, 30, every=0.2)

    def start_workers(self, parts):
        self.first.run("rm", "-rf", "/host/parts")
        self.first.write("/host/parts/run", PART)
        self.addCleanup(on_each, self.hosts, lambda host: host.run("systemctl", "stop", "index", check=False))
        on_each(self.hosts, lambda host: host.run(
            "systemd-run", "--collect", "--unit=index", host.binary, "share", "index", f"--parts={parts}", "--", "sh", "/host/parts/run"))

    def starts(self):
        """The parts in the order in which they have started."""
        return [int(part) for part in self.first.run("cat", "/host/parts/started", check=False).stdout.split()]

    def await_plan(self, hosts, parts):
        """Waits until these hosts share all parts evenly, and run them. Returns the parts by host."""
        def settled():
            shares = ask(self.first, "/v1/roster/shares")
            plan = {worker["Host"]: set(worker["Parts"]) for share in shares for worker in share["Workers"]}
            sizes = [len(held) for held in plan.values()]
            if set(plan) != {host.name for host in hosts} or sum(sizes) != parts or max(sizes) - min(sizes) > 1:
                return None
            running = on_each(hosts, lambda host: int(host.run("pgrep", "-cx", "sleep", check=False).stdout))
            return running == [len(plan[host.name]) for host in hosts] and plan
        return wait_until(f"{len(hosts)} hosts run {parts} parts", settled, 60, every=0.2)
