#!/usr/bin/python3
"""A real Ansible runs examples/ansible, with its inventory, on hosts with systemd."""

import pathlib
import re
import tempfile

import cases
import machines
from debian_hosts import DEBIAN, HEALTH, DebianHosts, pack
from playbook import Playbook
from readings import ask
from roster import PATIENCE, wait_until


class Role(DebianHosts):
    def setUp(self) -> None:
        super().setUp()
        self.playbook = Playbook(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="roster-test-"))))
        self.secret, self.said = self.playbook.secret, ""
        for host in self.hosts:
            self.playbook.connect(host.name, host)

    def play(self, fails: bool = False, **variables: object) -> list[str]:
        """Returns the hosts that Ansible has changed."""
        variables.setdefault("roster_wait", round(30 * PATIENCE))
        ran = self.playbook.run("-vvv", "--diff", **variables)
        self.said += ran.stdout
        self.assertEqual(ran.returncode, 2 if fails else 0, ran.stdout[-6000:])
        return re.findall(r"^(\w+) +: ok=\d+ +changed=[1-9]", ran.stdout, re.M)

    def agents(self) -> list[str]:
        return [host.run("systemctl", "show", "-P", "InvocationID", "roster").stdout for host in self.hosts]

    def versions(self) -> list[str]:
        return [host.run("dpkg-query", "-W", "-f", "${Version}", "roster").stdout for host in self.hosts]

    def test_it_forms_a_cluster_leaves_it_alone_and_upgrades_one_server_at_a_time(self) -> None:
        old, new = pack(self.share, 1), pack(self.share, 2)
        first, second, third = self.servers
        self.assertEqual(self.play(roster_package=old), [host.name for host in self.hosts])
        token = first.invite("--secret-file", "/etc/roster/secret")
        self.assert_one_cluster(self.secret, token)
        self.web.roster("kv", "put", "key", "kept")

        agents = self.agents()
        self.assertEqual((self.play(roster_package=old), self.agents()), ([], agents))

        # While a server is cut off, no server is touched.
        machines.run("bridge", "link", "set", "dev", third.port, "state", "0")
        wait_until("the servers are not healthy", lambda: not any(ask(host, HEALTH) for host in self.servers))
        self.assertEqual((self.play(fails=True, roster_package=new, roster_wait=1), self.agents()), ([], agents))
        machines.run("bridge", "link", "set", "dev", third.port, "state", "3")

        # If a server does not come back, the upgrade ends there.
        for host in self.servers:
            host.write("/etc/systemd/system/roster.service.d/test.conf", "[Service]\nRestart=no\nExecStartPre=false\n")
            host.run("systemctl", "daemon-reload")
        changed = self.play(fails=True, roster_package=new)
        self.assertEqual((len(changed), sorted(self.versions())), (1, ["1", "1", "1", "2"]))

        # The next run starts that server first. Each other server is stopped twice: for the package, and for a new setting.
        for host in self.servers:
            host.write("/etc/systemd/system/roster.service.d/test.conf", "[Service]\nExecStop=+sh -c 'echo %H >>/host/stops'\n")
            host.run("systemctl", "daemon-reload")
        self.play(roster_package=new, roster_names=[host.address for host in self.servers])
        stops = (self.share / "stops").read_text().split()
        self.assertEqual((sorted(changed + stops[::2]), stops[1::2]), (["server1", "server2", "server3"], stops[::2]))
        self.assertEqual(self.versions(), ["2"] * 4)
        self.assert_one_cluster(self.secret, token)
        self.assertEqual(second.roster("kv", "get", "key").stdout.strip(), "kept")
        self.assertEqual([text for text in (self.secret, token) if text in self.said], [])


if __name__ == "__main__":
    machines.enter(*DEBIAN, "ansible-core", "python3-apt")
    cases.main()
