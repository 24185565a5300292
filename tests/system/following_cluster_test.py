#!/usr/bin/python3
"""Hosts that have joined a cluster and follow only what they ask for: they ask its servers, with their certificates."""

import json

import cases
import machines
from bare_hosts import BareHosts
from roster import wait_until

ASKED = '[catalog]\nfollow = "asked"\n'


class JoinedHosts(BareHosts):
    count = 5

    def curl(self, host, path, *options):
        return host.run("curl", "-sS", *options, f"http://127.0.0.1:8500{path}").stdout

    def put(self, host, path, body):
        return json.loads(self.curl(host, path, "-X", "PUT", "-d", json.dumps(body)) or "null")

    def test_they_answer_like_all_others_also_without_a_majority(self):
        """All hosts have the same file. Servers follow all in spite of it."""
        for host in self.hosts[:4]:
            host.configure(ASKED)
        first, second, third, sparing, full = (host.start() for host in self.hosts)
        for server in second, third:
            server.roster("join", first.invite("--server"))
        for member in sparing, full:
            member.roster("join", first.invite())
        wait_until("three vote", lambda: list(first.servers().values()) == ["voter"] * 3)
        for service in "web", "db", "cache", "queue":
            self.put(full, "/v1/agent/service/register", {"Name": service, "Port": 80})
        self.put(sparing, "/v1/agent/service/register", {"Name": "own", "Port": 80})

        wait_until("it knows all hosts", lambda: len(sparing.members()) == 5)
        wait_until("it answers", lambda: sparing.addresses("web") == [full.address])
        wait_until("the other answers", lambda: full.addresses("own") == [sparing.address])
        wait_until("all is well", lambda: sparing.roster("status", fails=None).returncode == 0)
        self.assertEqual(json.loads(sparing.roster("status", "--json").stdout)["Services"]["All"], 5)
        self.assertIn("cache", sparing.roster("journal").stdout)
        self.assertIn(full.name, sparing.roster("members", full.name).stdout)
        self.assertNotIn("roster_following", self.curl(second, "/metrics"))
        self.assertIn("roster_following_failures_total 0", self.curl(sparing, "/metrics"))

        self.put(first, "/v1/acl/policy", {"Name": "web", "Rules": 'service "web" { policy = "read" }\nnode_prefix "" { policy = "read" }'})
        secret = self.put(first, "/v1/acl/token", {"Policies": [{"Name": "web"}]})["SecretID"]
        wait_until("a token sees only its own", lambda: self.curl(sparing, "/v1/catalog/services", "-H", f"X-Consul-Token: {secret}").strip() == '{"web":[]}')

        def may_drain(what, *options):
            return {row["MayDrain"] for row in json.loads(self.curl(sparing, f"/v1/roster/page/{what}", *options))["Rows"]}
        with self.subTest("a server builds the page's rows, which offer only the drains that the caller's own agent allows"):
            for what in "hosts", "instances":
                rows = sparing.run("setpriv", "--reuid=65534", "curl", "-sS", f"http://127.0.0.1:8500/v1/roster/page/{what}").stdout
                self.assertEqual({row["MayDrain"] for row in json.loads(rows)["Rows"]}, {False})
            self.assertEqual(may_drain("hosts"), {True})
            self.assertEqual(may_drain("instances?service=web"), {True})
            self.assertEqual(may_drain("instances?service=web", "-H", f"X-Consul-Token: {secret}"), {False})
            self.put(first, "/v1/acl/policy", {"Name": "own", "Rules": 'service "own" { policy = "write" }\nnode_prefix "" { policy = "read" }'})
            owner = self.put(first, "/v1/acl/token", {"Policies": [{"Name": "own"}]})["SecretID"]
            header = "-H", f"X-Consul-Token: {owner}"
            wait_until("the token is known", lambda: '"own"' in self.curl(sparing, "/v1/catalog/services", *header))
            self.assertEqual(may_drain("instances?service=own", *header), {True})
            self.assertEqual(may_drain("hosts", *header), {False})

        for server in first, second, third:  # The connections that it keeps are dead now.
            server.stop()
            server.start()
            wait_until("all are well", lambda: first.roster("status", fails=None).returncode == 0, 30)
        self.assertEqual(sparing.addresses("queue"), [full.address])
        third.roster("ready", "--synced", "--wait", "30s")  # Its saved catalog is not enough.

        first.kill()
        second.kill()
        wait_until("it answers without a majority", lambda: sparing.addresses("db") == [full.address])
        wait_until("status says it", lambda: sparing.roster("status", fails=None).returncode == 1)
        self.assertEqual(json.loads(sparing.roster("status", "--json", fails=True).stdout)["Services"]["All"], 5)

    def test_they_leave_a_server_that_has_lost_the_core(self):
        first, second, third, sparing = self.hosts[:4]
        sparing.configure(ASKED)
        for host in first, second, third, sparing:
            host.start()
        sparing.roster("join", first.invite())
        wait_until("it has asked the only server", lambda: len(sparing.members()) == 2)
        for server in second, third:
            server.roster("join", first.invite("--server"))
        wait_until("three vote", lambda: list(second.servers().values()) == ["voter"] * 3)
        wait_until("it knows all servers", lambda: self.curl(sparing, "/v1/catalog/service/consul").count('"ServiceID"') == 3)

        first.machine.part(second.machine, third.machine)

        wait_until("the others take writes", lambda: second.roster("register", "--name", "web", "--port", "80", fails=None).returncode == 0, 30)
        wait_until("it lists the new service", lambda: '"web"' in self.curl(sparing, "/v1/catalog/services"), 30)
        self.assertNotIn('"web"', self.curl(first, "/v1/catalog/services"))


if __name__ == "__main__":
    machines.enter()
    cases.main()
