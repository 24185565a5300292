#!/usr/bin/python3
"""Ten hosts with systemd, and Debian's units of nginx and PostgreSQL: each kind of fault is provoked, and another host names it.

usage: tests/system/by_hand/ten_hosts.py [-v] [TEST]      (as root; ROSTER_BINARY: another binary than build/release/roster)

Needs the packages nginx-light, postgresql and e2fsprogs, and a free loop device. Takes some four minutes.
"""

import contextlib
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

import machines  # noqa: E402
from installed_hosts import form_cluster, installed_hosts  # noqa: E402
from roster import wait_until  # noqa: E402

GROUPS = pathlib.Path("/sys/fs/cgroup")
VERSION = max((folder.name for folder in pathlib.Path("/usr/lib/postgresql").glob("*")), default="")
POSTGRESQL = f"postgresql@{VERSION}-main.service"
NGINX = """pid /run/nginx.pid;
events {}
http { access_log off; server { listen 80; return 200 "well"; } }
"""
SERVICE = """[[service]]
name = "{name}"
unit = "{unit}"
port = {port}
  [[service.check]]
  {check}
  interval = "1s"
  timeout = "2s"
"""


def start_nginx(host):
    host.run("mkdir", "-p", "/var/log/nginx", "/var/lib/nginx")
    host.write("/etc/nginx/nginx.conf", NGINX)
    host.run("systemctl", "start", "nginx")
    host.write("/etc/roster/services.d/web.toml", SERVICE.format(name="web", unit="nginx.service", port=80, check=f'http = "http://{host.address}/"'))


def start_postgresql(host, device):
    """The database gets a disk of its own."""
    number = os.stat(device).st_rdev
    host.run("sh", "-ec", f"""mknod /dev/database b {os.major(number)} {os.minor(number)}
        mkdir -p /var/lib/postgresql /var/log/postgresql /etc/postgresql /etc/postgresql-common
        mount /dev/database /var/lib/postgresql
        systemctl restart roster  # Unlike a real host, this one does not pass new mounts on to running units.
        chown postgres /var/lib/postgresql
        install -d -o postgres /run/postgresql
        echo '127.0.0.1 localhost' >/etc/hosts
        pg_createcluster {VERSION} main -o 'listen_addresses=*' -- --no-sync --wal-segsize=1
        systemctl start {POSTGRESQL}""", timeout=300)
    host.write("/etc/roster/services.d/db.toml", SERVICE.format(name="db", unit=POSTGRESQL, port=5432, check=f'tcp = "{host.address}:5432"'))


@contextlib.contextmanager
def small_disk():
    with tempfile.NamedTemporaryFile(prefix="roster-disk-") as image:
        image.truncate(96 << 20)
        machines.run("mkfs.ext4", "-q", "-m", "0", image.name)
        device = subprocess.run(["losetup", "--find", "--show", image.name], check=True, capture_output=True, text=True).stdout.strip()
        try:
            yield device
        finally:
            machines.run("losetup", "--detach", device)


class TenHosts(unittest.TestCase):
    """Three servers, a host from which the operator looks, five with nginx, and one with PostgreSQL."""

    @classmethod
    def setUpClass(cls):
        device = cls.enterClassContext(small_disk())
        cls.hosts = cls.enterClassContext(installed_hosts(10))
        form_cluster(cls.hosts)
        cls.desk, *cls.webs, cls.database = cls.hosts[3:]
        for host in cls.webs:
            start_nginx(host)
        start_postgresql(cls.database, device)
        machines.run("ip", "link", "add", "other", "up", "type", "bridge")

    def setUp(self):
        wait_until("all is well", self.is_well, 60, every=0.5)
        self.began = time.monotonic()

    def is_well(self):
        status = self.status()
        return status["Well"] and (status["Services"]["All"], status["Hosts"]["All"]) == (2, 10) and len(self.desk.addresses("web")) == 5

    def status(self, at=None):
        return json.loads((at or self.desk).roster("status", "--json", fails=None).stdout)

    def await_finding(self, name, kind):
        def found():
            return next((line for line in self.status()["Wrong"] if (line["Name"], line["Finding"]) == (name, kind)), None)
        try:
            line = wait_until(f"{name} has {kind}", found, 15, every=0.2)
        finally:
            print(f"\n{time.monotonic() - self.began:.1f} s after the fault:\n{self.desk.roster('status', fails=None).stdout}", flush=True)
        return line

    def await_findings(self, hosts, kind):
        wait_until(f"just these have {kind}", lambda: {host.name for host in hosts} == {
            line["Name"] for line in self.status()["Wrong"] if (line["Kind"], line["Finding"]) == ("host", kind)})

    def restart_later(self, host, unit):
        self.addCleanup(host.run, "systemctl", "restart", unit)
        self.addCleanup(host.run, "systemctl", "kill", "--signal=KILL", unit, check=False)

    def move(self, hosts):
        """Plugs these hosts into another switch."""
        for host in hosts:
            machines.run("ip", "link", "set", f"port{host.number}", "master", "other")
            self.addCleanup(machines.run, "ip", "link", "set", f"port{host.number}", "master", "switch")

    def test_a_killed_process(self):
        host = self.webs[0]
        self.restart_later(host, "nginx")
        host.run("systemctl", "kill", "--signal=KILL", "nginx")
        line = self.await_finding("web", "process_ended")
        self.assertEqual((line["Host"], line["Serving"]), (host.name, 4))
        self.assertIn("signal 9", line["Why"])

    def test_a_process_without_memory(self):
        host = self.webs[1]
        self.restart_later(host, "nginx")
        if "memory" in host.run("cat", "/sys/fs/cgroup/cgroup.controllers").stdout:
            host.run("systemctl", "set-property", "--runtime", "nginx", "MemoryMax=4K", "MemorySwapMax=0")
            self.addCleanup(host.run, "systemctl", "set-property", "--runtime", "nginx", "MemoryMax=infinity")
            host.run("systemctl", "kill", "--signal=HUP", "nginx", check=False)
            self.assertIn("memory", self.await_finding("web", "process_ended")["Why"])
            return
        # With control groups of version 1 the kernel kills it too, but systemd sees only the signal.
        group = self.limit_memory((GROUPS / "unified" / host.root.name / "system.slice/nginx.service/cgroup.procs").read_text().split())
        host.run("systemctl", "kill", "--signal=HUP", "nginx", check=False)
        self.assertIn("signal 9", self.await_finding("web", "process_ended")["Why"])
        self.assertRegex((group / "memory.oom_control").read_text(), r"oom_kill [1-9]")

    def limit_memory(self, processes):
        """Moves processes into a group of version 1, below that of this test, in which they get no more memory."""
        own = [line.split(":/", 1)[1] for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines() if ":memory:" in line]
        if not own:
            self.skipTest("no control group can limit memory")
        group = pathlib.Path(tempfile.mkdtemp(prefix="roster-test-", dir=GROUPS / "memory" / own[0]))
        self.addCleanup(group.rmdir)
        self.addCleanup(wait_until, "the group is empty", lambda: not (group / "cgroup.procs").read_text())
        (group / "memory.limit_in_bytes").write_text("4096")
        (group / "memory.swappiness").write_text("0")
        for process in processes:
            (group / "cgroup.procs").write_text(process)
        return group

    def test_a_stopped_process(self):
        host = self.webs[2]
        self.addCleanup(host.run, "systemctl", "kill", "--signal=CONT", "nginx")
        host.run("systemctl", "kill", "--signal=STOP", "nginx")
        self.assertEqual(self.await_finding("web", "hung")["Host"], host.name)

    def test_a_database_with_a_full_disk(self):
        host = self.database
        self.restart_later(host, POSTGRESQL)
        self.addCleanup(host.run, "rm", "/var/lib/postgresql/filler")
        host.run("sh", "-c", "cat /dev/zero >/var/lib/postgresql/filler", check=False)
        self.await_finding(host.name, "disk_full")

        self.began = time.monotonic()
        # After a crash, it has no room for its lock file.
        host.run("sh", "-c", f"""systemctl kill --signal=KILL {POSTGRESQL}; rm /var/lib/postgresql/*/main/postmaster.pid
            sync; cat /dev/zero >>/var/lib/postgresql/filler; sync; head -c 65536 /dev/zero | dd bs=512 >>/var/lib/postgresql/filler
            systemctl restart {POSTGRESQL}""", check=False)
        self.assertIn("/var/lib/postgresql", self.await_finding("db", "disk_full")["Why"])

    def test_a_firewall_rule(self):
        host = self.webs[3]
        host.run("nft", "add table inet wall; add chain inet wall in { type filter hook input priority 0; }; add rule inet wall in tcp dport 80 drop")
        self.addCleanup(host.run, "nft", "delete table inet wall")
        self.assertEqual(self.await_finding("web", "port_blocked")["Host"], host.name)

    def test_a_killed_agent(self):
        host = self.webs[4]
        host.write("/run/systemd/system/roster.service.d/once.conf", "[Service]\nRestart=no\n")
        self.addCleanup(host.run, "sh", "-ec", "rm /run/systemd/system/roster.service.d/once.conf; systemctl daemon-reload; systemctl start roster")
        host.run("sh", "-ec", "systemctl daemon-reload; systemctl kill --signal=KILL roster")
        line = self.await_finding(host.name, "agent_gone")
        self.assertIn(line["Why"], self.desk.roster("members").stdout)

    def test_an_unplugged_host(self):
        self.move([self.database])
        self.await_finding(self.database.name, "host_unreachable")

    def test_a_part_of_the_network(self):
        self.move(self.webs[:3])
        self.await_finding(self.webs[0].name, "network_part")
        self.await_findings(self.webs[:3], "network_part")

    def test_the_network_in_halves(self):
        away = [self.hosts[2], *self.webs[:4]]
        self.move(away)
        self.await_finding(away[0].name, "own_network")
        self.await_findings(away, "own_network")
        for host in away[:2]:
            wait_until(f"{host.name} knows that it is cut off", lambda host=host: not self.status(host)["Core"]["Reachable"])
            self.assertEqual([line["Kind"] for line in self.status(host)["Wrong"]], ["core"], "it blames nobody")
        print(away[1].roster("status", fails=True).stdout, away[0].roster("servers").stdout, sep="\n")


if __name__ == "__main__":
    machines.enter()
    unittest.main()
