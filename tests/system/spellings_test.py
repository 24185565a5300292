#!/usr/bin/python3
"""What a lookup treats as one name is one name everywhere: services, tags, hosts and the datacenter, in any case."""

import http.client
import json
import subprocess
import unittest

import cases
from roster import BINARY, Agent, wait_until


class Spellings(unittest.TestCase):
    def setUp(self):
        self.first = self.enterContext(Agent("--node", "host1"))
        self.second = self.enterContext(Agent("--node", "Host2", connect=self.first.coord))
        for agent in (self.first, self.second):
            for node in ("host1", "Host2"):
                agent.wait_for_node(node)

    def roster(self, *arguments):
        return subprocess.run([BINARY, *arguments, "--http-addr", f"127.0.0.1:{self.first.http_port}"], capture_output=True, text=True,
                              stdin=subprocess.DEVNULL, timeout=120)

    def register(self, agent, name, address, status="passing", **more):
        check = {"CheckID": address, "TTL": "1h", "Status": status, **more.pop("check", {})}
        reply = agent.put("/v1/agent/service/register", {"Name": name, "ID": address, "Address": address, "Port": 80, "Check": check, **more})
        self.assertEqual(reply.status, 200, reply.body)

    def wrong(self):
        return [(line["Name"].lower(), line.get("Problem") or line["Level"]) for line in self.first.get("/v1/roster/overview").json()["Wrong"]]

    def await_addresses(self, name, expected):
        wait_until(f"{name} is {expected}", lambda: sorted(self.first.addresses(f"{name}.service.roster.internal")) == expected)

    def with_token(self, token, method, path, body):
        connection = http.client.HTTPConnection("127.0.0.1", self.first.http_port, timeout=30)
        self.addCleanup(connection.close)
        connection.request(method, path, json.dumps(body), {"X-Consul-Token": token})
        return connection.getresponse().status

    def test_a_check_takes_its_tag_away_in_any_case(self):
        self.register(self.first, "db", "10.0.0.1", Tags=["Primary", "v1"], check={"Tag": "primary"})
        self.await_addresses("primary.db", ["10.0.0.1"])

        self.first.put("/v1/agent/check/fail/10.0.0.1")

        self.await_addresses("primary.db", [])
        self.await_addresses("v1.db", ["10.0.0.1"])

    def test_two_primaries_are_found_whatever_their_spellings(self):
        self.register(self.first, "DB", "10.0.0.1", check={"Tag": "primary"})
        self.register(self.second, "db", "10.0.0.2", Tags=["PRIMARY"])

        wait_until("the role is unclear", lambda: self.wrong() == [("db", "role_unclear")])

    def test_an_alias_finds_its_host(self):
        self.register(self.first, "db", "10.0.0.1")
        self.register(self.second, "db", "10.0.0.2")
        for address, node in (("10.0.0.1", "HOST1"), ("10.0.0.2", "host2")):
            self.first.put("/v1/agent/service/register", {"Name": "proxy", "ID": node, "Address": address, "Port": 81,
                                                          "Check": {"AliasNode": node, "AliasService": address}})

        self.await_addresses("proxy", ["10.0.0.1", "10.0.0.2"])

    def test_status_and_numbers_count_all_spellings(self):
        self.assertEqual(self.roster("expect", "WEB", "2").returncode, 0)
        wait_until("it is missed", lambda: self.wrong() == [("web", "down")])

        self.register(self.first, "web", "10.0.0.1")
        self.register(self.second, "Web", "10.0.0.2")
        wait_until("two instances are enough", lambda: self.wrong() == [])
        self.second.put("/v1/agent/check/fail/10.0.0.2")
        wait_until("one failure is no outage", lambda: self.wrong() == [("web", "trouble")])

        self.assertEqual(self.roster("expect", "web", "3").returncode, 0)
        self.assertEqual([(one["Expected"], one["Serving"]) for one in self.first.get("/v1/roster/expected").json()], [(3, 1)])
        self.assertEqual(self.roster("expect", "wEb", "--unset").returncode, 0)
        self.assertEqual(self.first.get("/v1/roster/expected").json(), [])

    def test_the_gate_keeps_the_last_instance_among_all_spellings(self):
        self.register(self.first, "web", "10.0.0.1")
        self.register(self.second, "Web", "10.0.0.2", "critical")
        wait_until("both are known", lambda: len(self.first.get("/v1/health/service/web").json()) == 2)

        self.assertEqual(self.first.request("PUT", "/v1/roster/drain/10.0.0.1?if_safe").status, 412)

    def test_the_gate_minds_a_number_under_a_spelling_that_no_instance_has(self):
        self.assertEqual(self.roster("expect", "WEB", "3").returncode, 0)
        self.register(self.first, "web", "10.0.0.1")
        self.await_addresses("web", ["10.0.0.1"])

        self.assertEqual(self.first.request("PUT", "/v1/roster/drain/10.0.0.1?if_safe").status, 412)

    def test_a_restart_sees_that_another_spelling_is_back(self):
        self.register(self.first, "web", "10.0.0.1")
        self.register(self.second, "Web", "10.0.0.2")

        def ask():
            answer = self.first.put("/v1/roster/restarts/10.0.0.1?reason=new&after=10.0.0.2@Host2").json()
            return answer["Granted"], answer["Drain"]

        wait_until("it may drain and restart", lambda: ask() == (True, True), 30, every=0.2)

    def test_a_rule_of_a_policy_covers_all_spellings(self):
        self.first.put("/v1/acl/bootstrap")
        rules = 'service_prefix "" { policy = "write" }  service "Db" { policy = "deny" }  service "db" { policy = "write" }'
        self.first.put("/v1/acl/policy", {"Name": "apps", "Rules": rules})
        token = self.first.put("/v1/acl/token", {"Policies": [{"Name": "apps"}]}).json()["SecretID"]

        answers = [self.with_token(token, "PUT", "/v1/agent/service/register", {"Name": name}) for name in ("web", "db", "DB")]

        self.assertEqual(answers, [200, 403, 403])

    def test_sessions_and_the_datacenter(self):
        created = self.first.put("/v1/session/create", {"Node": "HOST2"})

        self.assertEqual(created.status, 200, created.body)
        self.assertEqual([one["Node"] for one in wait_until("it is listed", lambda: self.first.get("/v1/session/node/host2").json())], ["Host2"])
        self.assertEqual(self.first.put("/v1/kv/a?dc=DC1", "b").status, 200)

    def test_an_external_node_is_one_node(self):
        for node, address in (("printer", "10.0.0.1"), ("PRINTER", "10.0.0.2")):
            self.first.put("/v1/catalog/register", {"Node": node, "Address": address, "Service": {"Service": "print", "Port": 631}})
            self.await_addresses("print", [address])

    def test_two_spellings_have_no_two_leaders(self):
        leader = self.enterContext(subprocess.Popen([BINARY, "elect", "Pg", "--http-addr", f"127.0.0.1:{self.first.http_port}", "--", "cat"],
                                                    stdin=subprocess.PIPE))
        self.addCleanup(leader.terminate)
        wait_until("it leads", lambda: self.first.get("/v1/health/service/pg").json())

        second = subprocess.run([BINARY, "elect", "pg", "--http-addr", f"127.0.0.1:{self.first.http_port}", "--", "echo", "ran"],
                                capture_output=True, text=True, timeout=120)

        self.assertEqual((second.returncode, second.stdout), (1, ""))

    def test_of_two_spellings_that_start_together_one_leads(self):
        for round in range(5):
            commands = [[BINARY, "elect", f"{name}{round}", "--http-addr", f"127.0.0.1:{self.first.http_port}", "--", "cat"] for name in "Qq"]
            with subprocess.Popen(commands[0], stdin=subprocess.PIPE) as one, subprocess.Popen(commands[1], stdin=subprocess.PIPE) as other:
                wait_until("one gives up", lambda: 1 in (one.poll(), other.poll()))

            self.assertEqual(sorted([one.returncode, other.returncode]), [0, 1])

    def test_numbers_and_rules_refuse_what_is_no_name(self):
        self.assertEqual([self.roster("expect", name, "2").returncode != 0 for name in ("web\r", "web-*")], [True, True])
        self.assertEqual(self.first.get("/v1/roster/expected").json(), [])
        self.assertNotEqual(self.roster("sites", "failover", "web,api").returncode, 0)

    def test_an_absent_host_is_forgotten(self):
        wait_until("the host is remembered", lambda: self.first.get("/v1/roster/overview").json()["Hosts"]["All"] == 2)
        self.second.terminate()
        wait_until("it is absent", lambda: self.first.get("/v1/roster/overview").json()["Hosts"]["Absent"])

        self.assertEqual(self.roster("members", "forget", "HOST2").returncode, 0)
        self.assertEqual(len(self.first.get("/v1/agent/members").json()), 1)


if __name__ == "__main__":
    cases.main()
