#!/usr/bin/python3
"""Freshly installed hosts with a real systemd form a cluster with one command each."""

import unittest

import cases
import machines
import needs
from installed_hosts import form_cluster, installed_hosts
from roster import wait_until
from systemd_host import SYSTEMD


@needs.root
class JoiningServices(unittest.TestCase):
    def test_three_hosts_become_a_cluster_and_a_fourth_joins_it(self):
        with installed_hosts(4) as hosts:
            for host in hosts:
                host.roster("register", "--name", host.name, "--port", "80")
            try:
                form_cluster(hosts)
                for host in hosts:
                    wait_until(f"{host.name} answers for all", lambda host=host: [host.addresses(other.name) for other in hosts] ==
                               [[other.address] for other in hosts], 30)
                    self.assertEqual(host.run("systemctl", "is-active", "roster").stdout, "active\n")
                    self.assertEqual(host.run("systemctl", "show", "-P", "StatusText", "roster").stdout,
                                     f"node {host.name}: serving\n")
            except AssertionError:
                print("".join(f"--- log of {host.name} ---\n{host.log()}" for host in hosts))
                raise

    def test_a_unit_without_our_restart_lines_keeps_its_agent(self):
        with installed_hosts(1) as (host,):
            host.write("/etc/systemd/system/roster.service.d/plain.conf",
                       "[Service]\nRestart=no\nSuccessExitStatus=\nRestartForceExitStatus=\n")
            host.run("systemctl", "daemon-reload")
            host.run("systemctl", "restart", "roster")

            def show(name):
                return host.run("systemctl", "show", "-P", name, "roster").stdout.strip()

            process = show("MainPID")
            host.roster("invite")  # The agent starts again to open its port for other hosts.

            self.assertIn("starting again", host.log())
            wait_until("it is active again", lambda: (show("ActiveState"), show("SubState")) == ("active", "running"))
            self.assertEqual((show("MainPID"), show("NRestarts")), (process, "0"))
            host.roster("register", "--name", "web", "--port", "80")
            wait_until("it answers", lambda: host.addresses("web") == [host.address])


if __name__ == "__main__":
    machines.enter(*SYSTEMD)
    cases.main()
