#!/usr/bin/python3
"""Hosts whose clock is wrong by a day: what ends by itself ends in time on all of them."""

import os
import pathlib
import subprocess
import tempfile
import unittest

import cases
from dns_update_test import CONFIG, DOMAIN, SECRET, at, nsupdate
from roster import BINARY, Agent, wait_until

DAY = 86400


class WrongClocks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.library = f"{folder}/clock.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", cls.library, pathlib.Path(__file__).with_name("wrong_clock.c")], check=True)

    def ahead(self, seconds):
        return {"LD_PRELOAD": self.library, "CLOCK_AHEAD": str(seconds)}

    def start(self, name, ahead, **options):
        agent = self.enterContext(Agent("--node", name, env=self.ahead(ahead), **options))
        agent.put("/v1/agent/service/register", {"Name": "web", "ID": name, "Port": len(name)})
        return agent

    def roster(self, agent, ahead, *arguments):
        env = {**os.environ, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{agent.http_port}", **self.ahead(ahead)}
        return subprocess.run([BINARY, *arguments], capture_output=True, text=True, timeout=60, env=env, check=True)

    def test_a_jump_of_the_clock_does_not_change_what_is_followed(self):
        server = self.start("server", 0)
        config = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "roster.toml"
        config.write_text(f'[catalog]\nfollow = "asked"\nservers = ["http://127.0.0.1:{server.http_port}"]')
        sparing = self.enterContext(Agent("--node", "sparing", "--config", str(config), connect=server.coord))
        wait_until("it is followed", lambda: sparing.healthy_ports("web") and b"\nroster_catalog_instances 2" in sparing.get("/metrics").body)

        for ahead in 3 * DAY, -3 * DAY:
            sparing.terminate()
            sparing.env.update(self.ahead(ahead))
            sparing.start()
            self.assertEqual(sparing.addresses("web.service.roster.internal"), ["127.0.0.1"])
            self.assertIn(b"\nroster_following_asked_total 0", sparing.get("/metrics").body)

    def test_a_drain_ends_when_it_should(self):
        for core, far in ((0, DAY), (0, -DAY), (DAY, 0), (-DAY, 0)):
            with self.subTest(core=core, far=far):
                one = self.start("one", core)
                other = self.start("other", far, connect=one.coord)
                wait_until("both are answered", lambda: one.healthy_ports("web") == other.healthy_ports("web") == [3, 5])

                for agent, ahead in ((one, core), (other, far)):
                    said = self.roster(agent, ahead, "drain", "--node", "other", "--until", "1h")
                    self.assertEqual("24h" in said.stderr or "23h59m" in said.stderr, agent is other, said.stderr)
                    other.put("/v1/agent/service/register", {"Name": "later", "ID": str(ahead)})
                    self.assertEqual(other.healthy_ports("web"), [3])

                    self.roster(agent, ahead, "drain", "--node", "other", "--until", "1s", "--wait", "0s")
                    wait_until("it is back", lambda: other.healthy_ports("web") == [3, 5])
                self.assertRegex(other.log(), r"clock differs from the cluster's: correct whichever is wrong ahead_s=-?86[34]\d\d")

    def test_a_server_that_starts_an_hour_ahead_deletes_no_lease(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        config = folder / "one.toml"
        config.write_text(CONFIG.format(node="one", directory=folder, secret=SECRET, coord='listen = ["127.0.0.1:0"]').replace('"2s"', '"30m"'))
        server = self.enterContext(Agent(config=config, env=self.ahead(0)))
        self.assertEqual(nsupdate(server, f"update add {at('short.service')} 1 A 10.9.0.1", f"update add {at('host.leased')} 1 A 10.9.0.2",
                                  key=("hmac-sha512", "backup")), "NOERROR")

        server.terminate()
        server.env.update(self.ahead(3600))
        server.start()
        server.put("/v1/roster/drain?node=one&until=1s")

        wait_until("the master has ended a drain", lambda: not server.get("/v1/health/node/one").body.count(b"draining"))
        self.assertEqual(server.addresses(f"short.service.{DOMAIN}"), ["10.9.0.1"])
        self.assertEqual(server.addresses(f"host.leased.{DOMAIN}"), ["10.9.0.2"])

    def test_every_host_names_the_one_whose_clock_is_wrong(self):
        one = self.start("one", 0)
        self.start("other", DAY, connect=one.coord)

        wrong = wait_until("something is wrong", lambda: one.get("/v1/roster/overview").json()["Wrong"], 30)

        self.assertEqual([(line["Kind"], line["Name"], "clock" in line["Why"]) for line in wrong], [("host", "other", True)])


if __name__ == "__main__":
    cases.main()
