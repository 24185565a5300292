#!/usr/bin/python3
"""A person is woken by what `roster status` calls wrong, once, and by nothing else."""

import json
import subprocess

from kazoo.client import KazooClient

import cases
from cluster import Cluster
from roster import BINARY, PATIENCE, wait_until

# The reload of a push takes the instances down for longer than `after` and a diagnosis.
CONFIG = """
session_timeout = "4s"
[alerts]
command = ["/usr/bin/tee", "-a", "{told}"]
after = "1s"
[checks]
enable_local_script_checks = true
[[service]]
name = "web"
check = [{{ args = ["/bin/sh", "-c", "test ! -e {home}/down || exit 2"], interval = "1s" }}]
[[files]]
set = "site"
services = ["web"]
into = {{ "a.conf" = "{home}/a.conf" }}
reload = ["/bin/sh", "-c", "touch {home}/down; sleep 5; rm {home}/down"]
"""


class Alerts(Cluster):
    def setUp(self):
        super().setUp()
        self.told = self.directory / "told"
        self.told.touch()
        for server in self.make(more=lambda address: CONFIG.format(told=self.told, home=self.directory / address)):
            (self.directory / server.host).mkdir()
            server.start()
        self.wait_for_leader(self.servers)
        wait_until("there is a master", lambda: self.status()["Master"])
        wait_until("all serve", lambda: self.servers[0].request("GET", "/v1/health/service/web?passing").body.count(b'"Checks":') == 3)

    def command(self, server, *words):
        return [BINARY, *words, "--http-addr", f"{server.host}:{server.http_port}"]

    def roster(self, server, *words):
        subprocess.run(self.command(server, *words), check=True, capture_output=True, timeout=30 * PATIENCE)

    def status(self, server=None):
        return (server or self.servers[0]).request("GET", "/v1/roster/overview").json()

    def alerts(self, *kinds):
        told = map(json.loads, self.told.read_text().splitlines())
        return [(alert["state"], alert["kind"], alert["service"]) for alert in told if not kinds or alert["kind"] in kinds]

    def read_open_alerts(self, server):
        client = KazooClient(f"{server.host}:{server.client_port}")
        client.start(15 * PATIENCE)
        try:
            path = "/roster/findings/alerts"
            return json.loads(client.get(path)[0]) if client.exists(path) else {}
        finally:
            client.stop()
            client.close()

    def test_a_push_is_silent_and_a_failure_after_it_is_not(self):
        file = self.directory / "a.conf"
        file.write_text("new\n")
        with subprocess.Popen(self.command(self.servers[0], "files", "push", "site", str(file)),
                              stdout=subprocess.DEVNULL) as push:
            self.addCleanup(push.kill)
            status = wait_until("web is down", lambda: (now := self.status())["Services"]["Down"] and now, every=0.2)
            self.assertEqual((status["Well"], status["Wrong"]), (False, []))
            self.assertEqual([line["Name"] for line in status["OnPurpose"] if line["Level"] == "down" and line["UntilMs"]], ["web"])
            self.assertEqual(push.wait(60 * PATIENCE), 0)
        self.assertEqual(self.alerts(), [])

        down = self.directory / self.servers[1].host / "down"
        down.touch()
        wait_until("a person is told", self.alerts)
        down.unlink()
        wait_until("the end is told", lambda: self.alerts() == [("found", "check_failed", "web"), ("ended", "check_failed", "web")])

    def test_a_problem_outlasts_the_master_and_a_lost_majority_is_told_by_who_is_left(self):
        master = next(server for server in self.servers if server.name == self.status()["Master"])
        left, other = (server for server in self.servers if server is not master)
        self.roster(left, "expect", "billing", "1")
        wait_until("a person is told", lambda: self.alerts("missing"))
        self.assertIn('roster_problems{kind="service"} 1\n', left.request("GET", "/metrics").body.decode())
        wait_until("the next master can know", lambda: self.read_open_alerts(left).get("alerts", [{}])[0].get("told"), every=0.3)

        master.kill()
        other.kill()
        wait_until("the loss is told", lambda: self.alerts("majority_lost"), 30)
        other.start()
        wait_until("its end is told", lambda: len(self.alerts("majority_lost")) == 2, 30)
        wait_until("every journal has it",
                   lambda: "majority back" in [entry["Change"] for entry in other.request("GET", "/v1/roster/journal").json()])

        wait_until("there is another master", lambda: self.status(left)["Master"] != master.name, 30)
        self.roster(left, "expect", "billing", "0")
        wait_until("the end is told", lambda: ("ended", "missing", "billing") in self.alerts())
        self.assertEqual([state for state, *_ in self.alerts("missing", "majority_lost")], ["found", "found", "ended", "ended"])


if __name__ == "__main__":
    cases.main()
