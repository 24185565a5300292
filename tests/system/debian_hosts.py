"""Hosts on one switch with systemd and apt, but without Roster, and a Debian package of the program under test to install there."""

import concurrent.futures
import os
import pathlib
import subprocess
import tempfile
import unittest

import machines
import needs
from bare_hosts import Operator
from package_test import GENERATED
from readings import ask
from roster import BINARY, ROOT, wait_until
from systemd_host import SYSTEMD, SystemdHost

DEBIAN = (*SYSTEMD, "apt")  # Give these to machines.enter().
HEALTH = "/v1/operator/autopilot/health"


def pack(share: pathlib.Path, version: int) -> pathlib.Path:
    """packaging/build-deb would compile. This package has the same scripts, units and configuration, but no manual and no dependencies."""
    package = share / f"roster_{version}.deb"
    with tempfile.TemporaryDirectory(prefix="roster-test-") as tree:
        subprocess.run(["sh", "-ec", """
            install -d . DEBIAN etc/roster/roster.d etc/roster/services.d
            install -D "$1" usr/bin/roster
            install -D -m 644 -t usr/lib/systemd/system "$0"/*.service "$0"/*.socket
            install -D -m 644 "$0/roster.sysusers" usr/lib/sysusers.d/roster.conf
            install -m 644 "$0/roster.toml" etc/roster
            echo /etc/roster/roster.toml >DEBIAN/conffiles
            printf 'Package: roster\nVersion: %s\nArchitecture: all\nMaintainer: test\nDescription: test\n' $2 >DEBIAN/control
            """, ROOT / "packaging", os.path.abspath(BINARY), str(version)], cwd=tree, check=True)
        for name in ("preinst", "postinst", "prerm", "postrm"):
            script = pathlib.Path(tree, "DEBIAN", name)
            script.write_text((ROOT / f"packaging/debian/roster.{name}").read_text().replace("#DEBHELPER#", GENERATED.get(name, "")))
            script.chmod(0o755)
        subprocess.run(["dpkg-deb", "-Znone", "--build", tree, package], check=True, stdout=subprocess.DEVNULL)
    return package


class DebianHost(Operator, SystemdHost):
    binary = "roster"

    def __init__(self, number: int, name: str, share: pathlib.Path) -> None:
        super().__init__(share, writable_usr=True)
        self.name, self.port, self.address = name, f"port{number}", f"{machines.NETWORK}.{number}"

    def plug_in(self) -> None:
        machines.run("ip", "link", "add", self.port, "type", "veth", "peer", "name", "eth0", "netns", str(self.pid))
        machines.run("ip", "link", "set", self.port, "master", "switch", "up")
        self.run("sh", "-ec", f"""hostname {self.name}
            ip addr add {self.address}/24 dev eth0
            ip link set eth0 up
            ip route add default via {machines.NETWORK}.254
            echo 'multi on' >/etc/host.conf
            for number in 1 2 3; do echo {machines.NETWORK}.$number roster.example; done >/etc/hosts
            mkdir -p /etc/apt/apt.conf.d /etc/apt/sources.list.d /var/lib/dpkg /var/lib/apt/lists/partial /var/cache/apt /var/log/apt /var/tmp
            touch /var/lib/dpkg/status""")

    def holds(self, text: str) -> list[str]:
        """Returns mode, owner and path of each file that contains this text."""
        return self.run("find", "/etc", "/root", "/run/log", "/tmp", "/var", "-type", "f", "-exec", "grep", "-qFe", text, "{}", ";",
                        "-printf", "%m %u:%g %p\n").stdout.splitlines()


@needs.root
class DebianHosts(unittest.TestCase):
    """The name roster.example has the addresses of the three servers. The apt of these hosts has no sources. Only one case in a file can use this."""

    def setUp(self) -> None:
        self.share = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="roster-test-")))
        self.share.chmod(0o755)
        self.addCleanup(machines.Switch(0).remove)
        self.hosts = []
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for host in pool.map(DebianHost, range(1, 5), ["server1", "server2", "server3", "web1"], [self.share] * 4):
                self.addCleanup(host.close)
                self.hosts.append(host)
                host.plug_in()
        *self.servers, self.web = self.hosts

    def assert_one_cluster(self, secret: str, token: str) -> None:
        for host in self.hosts:
            wait_until(f"{host.name} sees all hosts", lambda: host.members() == [each.name for each in self.hosts])
        health = wait_until("the servers are healthy", lambda: ask(self.servers[0], HEALTH))
        self.assertEqual([server["Voter"] for server in health["Servers"]], [True] * 3)
        self.assertEqual([host.holds(secret) for host in self.hosts], [["640 root:roster /etc/roster/secret"]] * 3 + [[]])
        self.assertEqual(self.web.holds(token), ["640 root:roster /etc/roster/token"])
