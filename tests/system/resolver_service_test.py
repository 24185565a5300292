#!/usr/bin/python3
"""`roster resolver setup` on a host with a real systemd: it restarts the host's resolver, or restores everything."""

import cases
import private_host
from roster import wait_until
from systemd_host import SYSTEMD, InstalledAgent

ROSTER = "/host/usr/local/bin/roster"
WRITTEN = "/etc/unbound/unbound.conf.d/roster.conf"
UNBOUND = """server:
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  interface: 127.0.0.1
  module-config: "iterator"
remote-control:
  control-enable: no
"""
INCLUDE = 'include: "/etc/unbound/unbound.conf.d/*.conf"\n'


class UnboundOfTheHost(InstalledAgent):
    def start(self, configuration):
        self.host.write("/etc/unbound/unbound.conf", configuration)
        self.host.run("mkdir", "-p", "/etc/unbound/unbound.conf.d")
        self.host.write("/etc/resolv.conf", "nameserver 127.0.0.1\n")
        self.configure('node = "host1"\naddress = "10.1.2.3"\n')
        self.host.run("systemctl", "start", "roster", "unbound")
        ask = ["dig", "+short", "@127.0.0.1", "-p", "8600", "host1.node.roster.internal"]
        wait_until("the agent answers", lambda: self.host.run(*ask, check=False).stdout == "10.1.2.3\n")

    def find_node(self):
        return self.host.run("getent", "hosts", "host1.node.roster.internal", check=False).stdout.split()[:1]

    def test_setup_restarts_the_resolver_which_then_queries_the_agent(self):
        self.start(UNBOUND + INCLUDE)
        self.assertEqual(self.find_node(), [])

        done = self.host.run(ROSTER, "resolver", "setup").stdout

        self.assertIn("systemctl restart unbound", done)
        self.assertEqual(self.find_node(), ["10.1.2.3"])

    def test_the_resolvers_configuration_is_restored_if_it_does_not_help(self):
        self.start(UNBOUND)  # Its configuration does not include the folder.

        done = self.host.run(ROSTER, "resolver", "setup", check=False)

        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertNotEqual(self.host.run("test", "-e", WRITTEN, check=False).returncode, 0)
        self.assertEqual(self.host.run("systemctl", "is-active", "unbound").stdout, "active\n")


if __name__ == "__main__":
    private_host.enter(*SYSTEMD, "unbound")
    cases.main()
