#!/usr/bin/env python3
"""DNS on 0.0.0.0 on a host with two interfaces: a client behind a router gets a response, whichever interface received the query."""

import subprocess
import unittest

import cases
import machines
from roster import Agent

HOST = "twolegged"


class Routes(unittest.TestCase):
    """This namespace is both the router and the client behind it, which has the address 10.78.3.9."""

    @classmethod
    def setUpClass(cls):
        machines.run("ip", "netns", "add", HOST)
        machines.run("ip", "addr", "add", "10.78.3.9/32", "dev", "lo")
        for leg in (1, 2):
            machines.run("ip", "link", "add", f"leg{leg}", "type", "veth", "peer", "name", f"eth{leg}", "netns", HOST)
            machines.run("ip", "addr", "add", f"10.78.{leg}.254/24", "dev", f"leg{leg}")
            machines.run("ip", "link", "set", f"leg{leg}", "up")
            machines.run("ip", "-n", HOST, "addr", "add", f"10.78.{leg}.1/24", "dev", f"eth{leg}")
            machines.run("ip", "-n", HOST, "link", "set", f"eth{leg}", "up")
        machines.run("ip", "-n", HOST, "link", "set", "lo", "up")
        machines.run("ip", "-n", HOST, "route", "add", "default", "via", "10.78.1.254")
        for name in ("all", "eth1", "eth2"):  # The response may take another route than the query.
            machines.run("ip", "netns", "exec", HOST, "sh", "-c", f"echo 0 > /proc/sys/net/ipv4/conf/{name}/rp_filter")

    def test_replies_follow_the_routing_table(self):
        command = ["ip", "netns", "exec", HOST]
        with Agent(dns_listen="0.0.0.0:0", prefix=command) as agent:
            for leg in (1, 2):
                asked = ["dig", "-b", "10.78.3.9", f"@10.78.{leg}.1", "-p", str(agent.dns_port), "+tries=3", "+time=2",
                         "+short", "roster.internal", "SOA"]
                answer = subprocess.run(asked, capture_output=True, text=True, timeout=30)
                self.assertIn("roster.internal.", answer.stdout, f"by eth{leg}: {answer.stdout}")


if __name__ == "__main__":
    machines.enter()
    cases.main()
