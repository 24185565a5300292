#!/usr/bin/python3
"""Expiring certificates and wrong clocks. Each host has its own clock (wrong_clock.c)."""

import pathlib
import shutil
import ssl
import subprocess
import time

import cases
import machines
from bare_hosts import BareHosts, knock
from roster import wait_until

DAY = 86400


class Ageing(BareHosts):
    count = 3

    def setUp(self):
        super().setUp()
        self.begin = time.time()
        self.clock = self.directory / "clock.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", self.clock, pathlib.Path(__file__).with_name("wrong_clock.c")], check=True)
        self.inside = {host: host.inside for host in self.hosts}

    def start(self, host, day):
        """Starts a host whose clock is this number of days ahead."""
        host.stop()
        host.inside = ["env", f"LD_PRELOAD={self.clock}", f"CLOCK_AHEAD={day * DAY}", *self.inside[host]]
        return host.start()

    def issued(self, host, certificate="host.pem"):
        """Returns the day on which the certificate was issued. It is valid from two days before."""
        dates = subprocess.run(["openssl", "x509", "-noout", "-startdate", "-in", f"{host.data}/authority/{certificate}"],
                               capture_output=True, text=True, check=True).stdout
        return round((ssl.cert_time_to_seconds(dates.strip().removeprefix("notBefore=")) - self.begin) / DAY) + 2

    def test_a_cluster_can_restart_after_weeks_and_months(self):
        first, second, agent = (self.start(host, 0) for host in self.hosts)
        second.roster("join", first.invite("--server"))
        agent.roster("join", first.invite())
        names = [host.name for host in self.hosts]

        old = self.directory / "old"
        for day, why in ((16, "it renews early"), (116, "all were off, and the certificates have expired")):
            with self.subTest(day=day):
                for host in self.hosts:
                    host.stop()
                for host in self.hosts if day == 16 else reversed(self.hosts):  # In this order, the agent finds no server at first.
                    self.start(host, day)
                wait_until(why, lambda: [self.issued(host) for host in self.hosts] == [day] * 3, 60)
                wait_until("all are there", lambda: agent.members() == names, 30)
                if old.exists():
                    self.assertFalse(knock(first, 2281, old), "an expired certificate can only be renewed")
                shutil.copytree(f"{agent.data}/authority", old, dirs_exist_ok=True)
                self.assertTrue(knock(first, 2281, old))

        agent.stop()
        for host in (first, second):
            self.start(host, 237)
        self.start(agent, 237)
        wait_until("the log has the reason", lambda: "certificate expired" in agent.log(), 30)
        wait_until("it stays outside", lambda: first.members() == names[:2], 30)
        first.roster("members", "revoke", agent.name)
        agent.roster("join", first.invite())
        wait_until("it is back", lambda: agent.members() == names, 30)

    def test_an_authority_can_be_replaced_before_it_expires(self):
        server, agent, _ = self.hosts
        self.start(server, 0).invite()
        day = 30 * 365 - 100
        self.start(server, day)
        self.start(agent, day).roster("join", server.invite())
        self.assertIn(" days=99 ", server.log())

        server.roster("authority", "replace")

        wait_until("all follow to it", lambda: [self.issued(host, "authority.pem") for host in (server, agent)] == [day] * 2, 60)
        wait_until("the agent is there", lambda: server.members() == [server.name, agent.name], 30)

    def test_clocks_can_differ_by_a_day(self):
        first, ahead, behind = self.hosts
        self.start(first, 0)
        token = first.invite()
        self.start(ahead, -4)
        self.assertRegex(ahead.refusal("join", token), "9[56] hours")

        self.start(ahead, 1).roster("join", token)
        self.start(behind, -1).roster("join", first.invite())

        for host in self.hosts:
            wait_until(f"{host.name} knows all", lambda host=host: host.members() == [one.name for one in self.hosts], 30)


if __name__ == "__main__":
    machines.enter("gcc")
    cases.main()
