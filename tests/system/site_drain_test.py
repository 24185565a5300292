#!/usr/bin/python3
"""Drains over a real link: they return when the other site has them. A host without a server passes its requests on."""

import subprocess
import sys

import cases
import machines
from linked_sites import LinkedSites, link, wait_linked
from roster import wait_until

LISTENER = "import socket\nserver = socket.create_server(('', 80))\nwhile True: server.accept()[0].close()"


class Drains(LinkedSites):
    agents = {"east": 2}

    @classmethod
    def configuration(cls, site, host):
        return 'access_control = "on"\n[[grant]]\nhost = "host2"\nmay = ["operate"]\n'

    @classmethod
    def prepare(cls):
        cls.east, cls.west = cls.sites["east"], cls.sites["west"]
        cls.trusted, cls.plain = cls.east.agents
        link(cls.east, cls.west)
        for host in (cls.plain, cls.west.first):
            listener = subprocess.Popen([*host.inside, sys.executable, "-c", LISTENER])
            cls.addClassCleanup(listener.wait)
            cls.addClassCleanup(listener.kill)
            host.register("web")

    def setUp(self):
        super().setUp()
        wait_linked(self.east, self.west)
        for host in (self.trusted, self.west.first):
            wait_until("both sites have both instances", lambda host=host: len(host.lookup("web.service.all")) == 2)

    def test_the_drain_of_an_instance_needs_no_more_rights_and_returns_when_the_other_site_has_it(self):
        self.addCleanup(self.plain.roster, "undrain", "web")
        self.assertNotIn("west", self.plain.roster("drain", "web").stderr)
        self.assertGreater(self.east.record(self.west)["confirmed"], 0)
        self.assertEqual(self.west.first.lookup("web.service.east"), [])

    def test_a_split_returns_when_the_other_site_follows_it(self):
        for host, tag in ((self.trusted, "blue"), (self.plain, "green")):
            host.register("shop", Tags=[tag])
        wait_until("the other site has both", lambda: len(self.west.first.lookup("shop.service.east")) == 2)

        self.assertEqual(self.plain.roster("split", "shop", "blue=0", "green=100").stderr, "")

        self.assertEqual(self.west.first.lookup("shop.service.east"), [self.plain.address])

    def test_only_a_host_that_the_servers_let_operate_sets_rules_and_drains_the_site(self):
        for words in (("sites", "failover", "web"), ("drain", "--site")):
            self.assertIn("operate", self.plain.roster(*words, fails=True).stderr)
        self.trusted.roster("sites", "failover", "web")
        self.addCleanup(self.trusted.roster, "undrain", "--site")
        self.trusted.roster("drain", "--site")
        for host in (self.trusted, self.west.first):
            self.assertEqual(host.lookup("web.service.any"), [self.west.first.address])
        self.assertEqual(self.trusted.lookup("web.service"), [self.west.first.address])
        self.assertEqual([site["DrainsItself"] for site in self.west.first.api("/v1/roster/sites")["Sites"]], [True, False])
        self.assertTrue(self.plain.api("/v1/roster/sites")["Sites"][0]["Drain"]["By"].endswith(" on host2"))

    def test_without_the_link_the_drain_of_the_site_does_not_succeed(self):
        self.east.part(self.west)
        self.addCleanup(self.east.first.roster, "undrain", "--site")
        ran = self.east.first.roster("drain", "--site", fails=True)
        self.assertEqual((ran.returncode, "west" in ran.stderr), (75, True))
        self.east.first.roster("status", fails=True)


if __name__ == "__main__":
    machines.enter()
    cases.main()
