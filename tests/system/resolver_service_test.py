#!/usr/bin/python3
"""`roster resolver setup` on a host with a real systemd: it restarts the host's resolver or restores everything, and containers keep their names."""

import re
import unittest

import cases
import engines
import needs
import private_host
from container_hosts import ADDRESS, ContainerHost
from roster import wait_until
from systemd_host import InstalledAgent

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


@needs.root
class ContainersOfTheHost(unittest.TestCase):
    """The site's name server is a dnsmasq in the host's own network. No container asks any other than that one and the agent."""

    def start_host(self, engine):
        self.host = self.enterContext(ContainerHost(engine))
        self.host.run("systemd-run", "--service-type=forking", "dnsmasq", "--conf-file=/dev/null", "--pid-file=", "--no-resolv", "--no-hosts",
                      "--local=/#/", "--bind-interfaces", f"--listen-address={ADDRESS}", "--host-record=db.corp.example,10.9.9.5")
        engine.host.write("/etc/resolv.conf", f"nameserver {ADDRESS}\nsearch corp.example\n")
        self.host.configure()

    def connect(self, engine):
        self.start_host(engine)
        return self.host.run(ROSTER, "resolver", "setup").stdout

    def in_container(self, *command):
        return self.host.engine.run("run", "--rm", "app", "busybox", *command).stdout

    def expect_containers_to_ask(self, server):
        conf = self.in_container("cat", "/etc/resolv.conf")
        self.assertEqual(re.findall(r"(?m)^search (.*)$", conf), ["corp.example"])
        self.assertEqual(re.findall(r"(?m)^nameserver (.*)$", conf), [server])
        self.assertIn("10.9.9.5", self.in_container("nslookup", "-type=a", "db.corp.example", server))

    def test_docker_keeps_the_server_of_the_site_and_gets_the_agent_without_being_restarted(self):
        self.assertIn("user-defined networks", self.connect(engines.Docker()))
        docker = self.host.run("systemctl", "show", "-P", "MainPID", "docker").stdout
        self.expect_containers_to_ask(ADDRESS)
        # In a network of the user's, Docker's own server passes queries on to those of the host.
        self.host.engine.run("network", "create", "own")
        self.assertIn("10.9.9.5", self.host.engine.run("run", "--rm", "--network=own", "app", "busybox", "nslookup", "-type=a", "db.corp.example").stdout)
        # No container of a macvlan network reaches the host.
        resolver = ("env", f"PATH={self.host.engine.path}", ROSTER, "resolver")  # It runs `docker`.
        macvlan = ("network", "create", "--driver=macvlan", "--subnet=10.78.0.0/24", "--opt=parent=lan", "direct")
        self.host.engine.run(*macvlan)
        self.assertIn("(direct)", self.host.run(*resolver, "setup", "--for", "docker", check=False).stderr)
        # An engine that cannot be asked may have such a network, too.
        mute = ("env", "PATH=/nowhere", ROSTER, "resolver")
        self.assertIn("cannot list the networks of docker", self.host.run(*mute, "setup", "--for", "docker", check=False).stderr)
        self.host.engine.run("network", "rm", "direct")

        self.host.run(*resolver, "setup", "--for", "docker")

        self.assertEqual(self.host.run("systemctl", "show", "-P", "MainPID", "docker").stdout, docker)
        self.assertIn('"dns": ["172.17.0.1"]', self.host.run("cat", "/etc/docker/daemon.json").stdout)
        for name, address in (("db.corp.example", "10.9.9.5"), ("host1.node.roster.internal", ADDRESS)):
            self.assertIn(address, self.in_container("nslookup", "-type=a", name, "172.17.0.1"))
        self.host.engine.run(*macvlan)
        for options, code in (([f"--dns={ADDRESS}"], 0), ([], 1)):
            self.host.engine.run("run", "--detach", "--network=direct", *options, "app", "sleep", "999")
            self.assertEqual(self.host.run(*resolver, "status", check=False).returncode, code)
        self.assertIn("were not checked", self.host.run(*mute, "status", check=False).stderr)
        self.host.remove_all()

        self.host.run(ROSTER, "resolver", "remove")

        self.expect_containers_to_ask(ADDRESS)
        self.assertEqual(self.host.run("find", "/etc/roster/roster.d", "/etc/docker", "-name", "*.toml", "-o", "-name", "daemon*").stdout, "")

    def test_the_agent_forwards_for_containers_in_the_network_of_a_host_whose_own_link_is_the_oldest(self):
        self.start_host(engines.Docker())
        self.host.run("sh", "-ec", "systemctl stop docker; systemctl reset-failed; ip link delete docker0; rm -r /root/.docker/cli-plugins")
        self.host.engine.start()

        self.host.run("env", f"PATH={self.host.engine.path}", ROSTER, "resolver", "setup", "--for", "docker")

        for network in ("host", "bridge"):
            self.assertIn("10.9.9.5", self.host.engine.run("run", "--rm", f"--network={network}", "app", "busybox", "nslookup", "-type=a",
                                                           "db.corp.example", "172.17.0.1").stdout)
        self.host.run("ip", "address", "add", "10.77.0.2/24", "dev", "lan")
        self.assertIn("REFUSED", self.host.run("dig", "-b", "10.77.0.2", "@172.17.0.1", "db.corp.example").stdout)
        # The agent also starts before a client of DHCP has written the file.
        self.host.engine.host.write("/etc/resolv.conf", "")
        self.host.run("systemctl", "restart", "roster")
        self.assertEqual(self.host.run("dig", "+short", "@172.17.0.1", "db.corp.example").stdout, "10.9.9.5\n")

    def test_setup_and_status_notice_a_firewall_between_containers_and_the_agent(self):
        self.start_host(engines.Docker())
        path = ("env", f"PATH={self.host.engine.path}")
        setup, status = (*path, ROSTER, "resolver", "setup", "--for", "docker"), (*path, ROSTER, "resolver", "status")
        self.host.engine.run("run", "--detach", "app", "sleep", "999")
        self.host.run(*path, "iptables", "-A", "INPUT", "-i", "docker0", "-j", "DROP")

        self.assertIn("ufw allow in on docker0", self.host.run(*setup, check=False).stderr)
        self.assertNotEqual(self.host.run("test", "-e", "/etc/docker/daemon.json.before-roster", check=False).returncode, 0)

        self.host.run(*path, "iptables", "-F", "INPUT")
        self.assertNotIn("firewall", self.host.run(*setup).stdout)
        self.host.run(*path, "iptables", "-A", "INPUT", "-i", "docker0", "-p", "tcp", "-j", "DROP")
        self.assertIn("172.17.0.1:53 over TCP", self.host.run(*status, check=False).stdout)
        self.host.remove_all()
        self.assertIn("If this host has a firewall", self.host.run(*setup).stdout)

    def test_podman_keeps_the_server_of_the_site_and_status_reports_its_loss_and_a_disabled_agent(self):
        self.connect(engines.Podman())
        self.expect_containers_to_ask(ADDRESS)
        self.host.run(ROSTER, "resolver", "status")

        self.host.run("systemctl", "disable", "roster")
        self.assertEqual(self.host.run(ROSTER, "resolver", "status", check=False).returncode, 1)
        self.host.run(ROSTER, "resolver", "setup")
        self.assertEqual(self.host.run("systemctl", "is-enabled", "roster").stdout, "enabled\n")
        self.host.run(ROSTER, "resolver", "status")

        self.host.run("sed", "-i", f"/{ADDRESS}/d", "/etc/resolv.conf")

        self.assertEqual(self.host.run(ROSTER, "resolver", "status", check=False).returncode, 1)


if __name__ == "__main__":
    private_host.enter(*engines.PACKAGES, "unbound", "dnsmasq-base")
    cases.main()
