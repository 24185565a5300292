#!/usr/bin/python3
"""`roster split`, warm-up, and who still uses a service. answers_test.py has their rows in the table of outputs."""

import collections
import contextlib
import http.client
import json
import pathlib
import signal
import socket
import subprocess
import tempfile
import unittest

from kazoo.client import KazooClient

import cases
from fake_sites import FakeSites
from roster import BINARY, DIG_ON_LOOPBACK, PATIENCE, Agent, free_port, pause, wait_until

DOMAIN = "roster.internal"
CONFIG = """
node = "{node}"
address = "127.0.0.1"
data_dir = "{folder}/data"
dns.listen = ["127.0.0.1:{dns_port}"]
http.listen = ["127.0.0.1:0"]
{more}
"""
SINK = """
[[sink]]
name = "{name}"
kind = "exec"
services = ["web", "retired"]
command = ["sh", "-c", "test ! -e {folder}/broken && cat >{folder}/{name}.new && mv {folder}/{name}.new {folder}/{name}"]
wait_max = "200ms"
passing = true
"""


class Case(unittest.TestCase):
    def start(self, node="one", more="", connect=None):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        coord = f'coord.connect = "{connect}"' if connect else 'coord.listen = ["127.0.0.1:0"]'
        (folder / "roster.toml").write_text(CONFIG.format(node=node, folder=folder, dns_port=free_port(), more=f"{coord}\n{more}"))
        agent = self.enterContext(Agent(config=folder / "roster.toml", data_dir=folder / "data"))
        agent.wait_for_node(node)
        return agent

    def command(self, *words):
        return [BINARY, *words, "--http-addr", f"127.0.0.1:{self.agent.http_port}"]

    def roster(self, *words, code=0):
        ran = subprocess.run(self.command(*words), capture_output=True, text=True, timeout=60 * PATIENCE, check=False)
        self.assertEqual(ran.returncode, code, ran.stdout + ran.stderr)
        return ran

    def split(self, *words, service="web"):
        return self.roster("split", service, *words, "--wait", "0s")

    def register(self, number, *tags, agent=None, **more):
        """The instance has the id `number`, and the address 192.0.2.`number`. No program connects to it."""
        (agent or self.agent).put("/v1/agent/service/register", {
            "Name": "web", "ID": str(number), "Address": f"192.0.2.{number}", "Port": 8000 + number, "Tags": tags,
            "Check": {"TTL": "1h", "Status": "passing"}, **more})

    def srv(self, name="web.service", agent=None):
        """Returns the weights of the instances with the first priority, by their numbers."""
        records = [[int(word) for word in line.split()[-4:-1]] for line in (agent or self.agent).dig(f"{name}.{DOMAIN}", "SRV")[1]]
        return {port - 8000: weight for priority, weight, port in records if priority == min(records)[0]}

    def listed(self, query="?passing"):
        return {int(entry["Service"]["ID"]): entry["Service"]["Weights"]["Passing"] for entry in self.agent.get(f"/v1/health/service/web{query}").json()}

    def await_srv(self, weights, **options):
        wait_until(f"SRV has {weights}", lambda: self.srv(**options) == weights)

    def problems(self, section):
        return [line.get("Problem") or line["Name"] for line in self.agent.get("/v1/roster/overview").json()[section]]

    def core(self):
        client = KazooClient(self.agent.coord)
        client.start(15 * PATIENCE)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        return client


class Answers(Case):
    def setUp(self):
        self.agent = self.start()

    def draw(self, name, times):
        """Counts the answers, each of which is a tuple of records."""
        dig = [*DIG_ON_LOOPBACK, "-p", str(self.agent.dns_port), "+noall", "+question", "+answer", *[f"{name}.{DOMAIN}"] * times]
        replies = subprocess.run(dig, capture_output=True, text=True, check=True).stdout.split(";")[1:]
        return collections.Counter(tuple(sorted((line.split()[1], line.split()[-1]) for line in reply.splitlines()[1:])) for reply in replies)

    def test_a_split_that_is_set_before_the_canary_starts_reaches_all_lists_and_leaves_the_registrations_alone(self):
        self.assertIn("warning", self.split("Canary=5%", service="WEB").stderr)
        self.register(1)
        self.register(2, Weights={"Passing": 3}, Meta={"Weights": '{"Passing":7}'}, TaggedAddresses={"Weights": {"Address": "192.0.2.9", "Port": 1}})
        self.await_srv({1: 21845, 2: 65535})
        self.register(3, "CANARY")
        self.agent.request("POST", "/v1/query", {"Name": "all", "Service": {"Service": "web"}})
        self.agent.request("POST", "/v1/query", {"Name": "new", "Service": {"Service": "web", "Tags": ["canary"]}})

        self.await_srv({1: 21845, 2: 65535, 3: 4599})
        for query in ("?passing", "", "?pretty"):
            self.assertEqual(self.listed(query), {1: 333, 2: 1000, 3: 70})
        self.assertEqual(self.srv("all.query"), self.srv())
        executed = self.agent.get("/v1/query/all/execute").json()["Nodes"]
        self.assertEqual(sorted(entry["Service"]["Weights"]["Passing"] for entry in executed), [70, 333, 1000])
        [locality] = self.agent.request("POST", "/v3/discovery:endpoints", {"resource_names": ["web"]}).json()["resources"][0]["endpoints"]
        self.assertEqual([one["load_balancing_weight"] for one in (locality, *locality["lb_endpoints"])], [1403, 333, 1000, 70])
        self.assertEqual([line.split()[-1] for line in self.roster("services", "web").stdout.splitlines()], ["SHARE", "23.8%", "71.2%", "5%"])
        shown = self.agent.get("/v1/roster/page/instances?service=web").json()
        self.assertEqual(sorted(round(row["Share"]) for row in shown["Rows"]), [5, 24, 71])
        self.assertEqual([self.srv("canary.web.service"), self.srv("new.query"), self.listed("?tag=canary")], [{3: 1}] * 3)
        self.assertEqual([one["ServiceWeights"]["Passing"] for one in self.agent.get("/v1/catalog/service/web").json()], [1, 3, 1])
        self.assertEqual([one["Weights"]["Passing"] for one in self.agent.get("/v1/agent/services").json().values()], [1, 3, 1])
        self.assertEqual((self.problems("OnPurpose"), self.problems("Wrong")), (["web"], []))

        self.split("--end")

        self.await_srv({1: 1, 2: 3, 3: 1})
        self.assertEqual((self.listed(), self.problems("OnPurpose"), self.agent.get("/v1/roster/splits").json()), ({1: 1, 2: 3, 3: 1}, [], []))
        told = [(entry["Change"], entry["By"]) for entry in self.agent.get("/v1/roster/journal?service=web").json() if "split" in entry["Change"]]
        self.assertEqual([what for what, by in told if by.endswith(" on one")], ["split: canary 5 %, others 95 %", "split ended"])

    def test_a_plain_answer_has_all_groups_with_a_share_unless_it_is_to_draw(self):
        for number, tag in enumerate(("blue", "green", "old"), 1):
            self.register(number, tag)
        blue, green = ("1", "192.0.2.1"), ("1", "192.0.2.2")

        self.assertIn("--dns", self.split("blue=80", "green=20").stderr)
        wait_until("the group without a share is out", lambda: self.draw("web.service", 3) == {(blue, green): 3})

        self.assertEqual(self.split("blue=80", "green=20", "--dns").stderr, "")
        wait_until("it draws", lambda: len(self.agent.addresses(f"web.service.{DOMAIN}")) == 1)
        for name in ("web.service", "web.one"):
            drawn = self.draw(name, 500)
            self.assertEqual(set(drawn), {(("0", "192.0.2.1"),), (("0", "192.0.2.2"),)})
            self.assertAlmostEqual(drawn[(("0", "192.0.2.2"),)], 100, delta=55)  # six standard deviations
        self.assertEqual((len(self.srv()), self.draw("old.web.service", 1)), (2, {(("1", "192.0.2.3"),): 1}))

    def test_a_group_with_no_share_serves_only_while_nothing_else_does(self):
        self.register(1, "blue")
        self.register(2, "green")
        index = self.agent.get("/v1/health/service/web?passing").index
        self.split("blue=0", "green=100")
        self.assertEqual((self.listed(f"?passing&index={index}&wait=10s"), self.listed("")), ({2: 1000}, {1: 0, 2: 1000}))
        self.assertEqual(self.agent.request("PUT", "/v1/roster/drain/2?if_safe").status, 412)

        self.agent.put("/v1/agent/service/deregister/2")

        self.await_srv({1: 65535})
        self.assertEqual(self.problems("Wrong"), ["zero_share_serves"])
        self.roster("split", "web", "blue=0", "green=100", "--wait", "300ms", code=75)
        self.register(3, "blue")
        self.agent.put("/v1/agent/check/fail/service:3")
        self.assertEqual(self.agent.request("PUT", "/v1/roster/drain/1?if_safe").status, 412)

    def test_the_gate_expects_only_the_instances_that_have_a_share(self):
        for number in range(1, 7):
            self.register(number, "blue" if number <= 3 else "green")
        self.agent.put("/v1/roster/expected/web?count=6")
        self.split("blue=0", "green=100")

        self.assertEqual([self.agent.request("PUT", f"/v1/roster/drain/{number}?if_safe").status for number in (4, 5, 1, 2, 3)], [200, 412, 200, 200, 200])

    def test_the_floor_does_not_count_a_group_with_no_share(self):
        for number in range(1, 9):
            port = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
            self.register(number, "blue" if number <= 4 else "green", Address="127.0.0.1", Port=port, Meta={"dns-floor": "50"})
        self.split("blue=0", "green=100")

        for number in (5, 6, 7):
            self.agent.put(f"/v1/agent/check/fail/service:{number}")

        wait_until("the floor keeps one", lambda: list(self.listed()) == [5, 8])

    def test_envoy_has_followed_a_split_that_changes_nothing_for_it(self):
        self.register(1)
        question = {"resource_names": ["web"], "node": {"id": "edge"}}
        self.split("canary=5")
        question["version_info"] = self.agent.request("POST", "/v3/discovery:endpoints", question).json()["version_info"]
        envoy = self.enterContext(contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.agent.http_port)))
        envoy.request("POST", "/v3/discovery:endpoints", json.dumps(question))
        wait_until("it is known", lambda: self.agent.get("/v1/roster/clients/web").json()["Sinks"])

        self.split("canary=10")
        wait_until("it has followed", lambda: not self.agent.get("/v1/roster/splits/web?waits").json()["Waits"])

        self.register(2, "canary")
        self.split("canary=20")
        self.assertEqual(len(self.agent.get("/v1/roster/splits/web?waits").json()["Waits"]), 1)

    def test_an_instance_with_two_tags_has_the_least_share_and_a_change_of_tags_moves_it(self):
        self.register(1, "blue", "green")
        self.register(2, "green")
        self.assertIn("several of these tags", self.split("blue=0", "green=100").stderr)
        self.await_srv({2: 65535})

        self.register(1, "green")

        self.await_srv({1: 65535, 2: 65535})

    def test_a_mistyped_tag_moves_no_clients(self):
        self.register(1, "blue")
        self.roster("split", "web", "green=5", "bleu=95", code=1)
        self.register(2, "green")
        for words in (["green=5", "bleu=90"], ["green=0", "bleu=100"]):
            self.roster("split", "web", *words, code=1)
        self.split("green=5", "others=95")
        self.roster("split", "web", "gren=0", code=1)
        self.assertEqual(self.agent.get("/v1/roster/splits/web").json()["Shares"], [{"Tag": "green", "Percent": 5}])

        self.split("green=0", "next=5")
        self.roster("split", "web", "next=10", code=1)

        self.await_srv({1: 65535})
        self.assertIn("split", self.roster("services", "web", "--at", "0s").stderr)

    def test_bad_input_changes_nothing(self):
        self.split("canary=5")
        for words in (["canary=101"], ["a=60", "b=41"], ["a=5", "A=6"], ["canary"], ["=5"], ["a=-1"], ["a=2.5"], ["a="], ["a\n=5"],
                      ["a=5,b=95"], ["a=5", "others=90"], ["others=100"], [f"t{number}=1" for number in range(21)],
                      ["a=5", "--end"], ["--dns"], ["a=5", "--wait", "soon"]):
            with self.subTest(words):
                self.roster("split", "web", *words, code=2)
        self.roster("split", "canary=5", code=2)
        self.roster("split", "--end", code=2)
        for target in ("web", "web?share=a=101", "web?share=%ff=1", "web-*?share=a=1", "Consul?share=a=1", "?share=a=1", "web?share=a=1&dnss"):
            self.assertEqual(self.agent.request("PUT", f"/v1/roster/splits/{target}").status, 400, target)
        core = self.core()
        core.create("/roster/splits/api", b'{"shares": [{"tag": "a", "percent": 200}]}')
        core.create("/roster/splits/WEB", b'{"shares": [{"tag": "a", "percent": 1}]}')
        self.split("a=1", service="db")

        self.assertEqual([(one["Service"], one["Shares"]) for one in json.loads(self.roster("split", "--json").stdout)],
                         [("db", [{"Tag": "a", "Percent": 1}]), ("web", [{"Tag": "canary", "Percent": 5}])])

    def test_an_instance_cannot_choose_its_own_group(self):
        self.register(1)
        claim = {"name": "web", "serviceId": "2", "node": "far", "nodeAddress": "192.0.2.2", "port": 8002, "splitGroup": {"tag": "mine", "percent": 100}}
        self.core().create("/services/web/2@far", json.dumps(claim).encode())

        self.await_srv({1: 1, 2: 1})

    def test_another_site_is_split_as_that_site_says(self):
        self.split("blue=100", "green=0")
        with FakeSites(self.agent, west=5) as sites:
            for number, (tag, percent) in enumerate((("blue", 0), ("green", 100)), 1):
                instance = {"name": "web", "serviceId": str(number), "node": "h1", "address": f"192.0.2.{number}", "port": 8000 + number,
                            "nodeAddress": f"192.0.2.{number}", "tags": [tag], "splitGroup": {"tag": tag, "percent": percent}}
                sites.write(f"/roster/imported/web/{number}@h1@west", json.dumps(instance) + "\n" + json.dumps({"name": "h1"}))
            sites.add_rule("web")

            self.await_srv({2: 65535})


class OtherHosts(Case):
    def test_a_split_holds_on_a_host_that_asks_and_on_one_that_restarts_without_the_core(self):
        self.agent = self.start()
        self.register(1, "blue")
        self.register(2, "green")
        self.split("blue=0", "green=100")
        asking = self.start("asking", f'catalog = {{ follow = "asked", servers = ["http://127.0.0.1:{self.agent.http_port}"] }}', self.agent.coord)
        other = self.start("other", connect=self.agent.coord)

        self.assertEqual(self.srv(agent=asking), {2: 65535})
        self.await_srv({2: 65535}, agent=other)
        other.terminate()
        pause(self.agent.process)
        self.addCleanup(self.agent.process.send_signal, signal.SIGCONT)
        other.start(wait=False)
        self.await_srv({2: 65535}, agent=other)
        self.agent.process.send_signal(signal.SIGCONT)
        self.split("--end")

        for agent in (asking, other):
            self.await_srv({1: 1, 2: 1}, agent=agent)

    def test_the_command_waits_for_sinks_and_names_who_cannot_follow(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.agent = self.start()
        self.start("edge", SINK.format(name="all", folder=folder) + SINK.format(name="tagged", folder=folder) + 'tags = ["blue"]', self.agent.coord)
        self.core().create("/roster/nodes/old", b'{"name": "old", "version": "0.5.0"}', ephemeral=True)
        self.register(1, "blue")
        self.register(2, "green")
        self.register(3, "blue", Check={"TTL": "1h", "Status": "warning"})

        def given(sink):
            return [(one["weight"], one["draining"]) for one in json.loads((folder / sink).read_text())["services"][-1]["instances"]]

        warnings = self.roster("split", "web", "blue=0", "green=100").stderr.splitlines()
        self.assertEqual((given("all"), given("tagged")), ([(1, True), (1000, False)], [(1, False)]))
        self.assertEqual([("old" in line, '"tagged"' in line) for line in warnings], [(True, False), (False, True)])

        (folder / "broken").touch()
        self.assertIn('sink "all" on host "edge"', self.roster("split", "web", "--end", "--wait", "2s", code=75).stderr)
        with subprocess.Popen(self.command("split", "web", "green=10"), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as first:
            first.stdout.readline()
            self.split("green=20")
            self.assertEqual(first.wait(20 * PATIENCE), 1)
            self.assertIn("green 20 %", first.stderr.read())

    def test_clients_are_known_by_their_sinks_and_last_lookups_also_when_the_service_is_gone(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.agent = self.start(more=SINK.format(name="edge", folder=folder))
        self.register(1, "blue")
        self.register(2, Name="api")
        self.agent.request("POST", "/v1/query", {"Name": "nearest", "Service": {"Service": "api"}})

        def users(service):
            reply = self.agent.get(f"/v1/roster/clients/{service}").json()
            return [one["Sink"] for one in reply["Sinks"]] + [one["By"] for one in reply["Lookups"]]

        self.roster("services", "web")
        wait_until("the sink is known, and the command has not counted as a lookup", lambda: (users("web"), users("api")) == (["edge"], []))
        core = self.core()
        written = core.get("/services/web")[1], core.get("/roster/nodes/one")[1]
        self.agent.dig(f"blue.WEB.service.{DOMAIN}")
        self.assertEqual((users("web"), users("api")), (["edge", "DNS"], []))
        self.agent.get("/v1/health/service/web?passing")
        self.agent.dig(f"nearest.query.{DOMAIN}")
        self.assertEqual((users("web"), users("api")), (["edge", "DNS", "HTTP"], ["DNS"]))
        self.assertEqual((core.get("/services/web")[1], core.get("/roster/nodes/one")[1]), written)

        self.assertEqual(self.agent.get("/v1/roster/clients/gone").status, 404)
        self.assertEqual(users("retired"), ["edge"])
        self.agent.dig(f"gone.one.{DOMAIN}")
        self.assertEqual(users("gone"), ["DNS"])
        self.assertIn("libnss-roster", self.roster("services", "gone", "--clients").stdout)


class WarmUp(Case):
    def percent(self, number=2):
        weights = self.listed()
        return number in weights and 100 * weights[number] // weights[1]

    def test_the_weight_rises_in_four_steps(self):
        self.agent = self.start()
        self.register(1)
        self.register(2, WarmUp="2s")
        steps = []

        wait_until("it is warm", lambda: steps.append(self.percent()) or steps[-1] == 100)

        self.assertEqual(steps, sorted(steps))
        self.assertLessEqual(set(steps), {False, 10, 25, 50, 75, 100})
        self.assertEqual((self.listed(), self.agent.get("/v1/agent/service/2").json()["WarmUp"]), ({1: 1, 2: 1}, "2s"))

    def test_only_a_restart_of_the_instance_begins_it_again(self):
        self.agent = self.start()
        self.register(1)
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        place = {"Address": "127.0.0.1", "Port": listener.getsockname()[1]}
        self.register(2, WarmUp="2s", **place)
        wait_until("it is warm", lambda: self.percent() == 100)
        self.register(2, WarmUp="1h", **place)
        self.register(3, WarmUp="1h")

        self.agent.put("/v1/roster/drain/2")
        self.agent.request("DELETE", "/v1/roster/drain/2")
        self.agent.put("/v1/agent/check/fail/service:2")
        self.agent.put("/v1/agent/check/pass/service:2")
        self.agent.kill()
        self.agent.start()
        self.register(4)
        wait_until("the agent has registered all again", lambda: self.listed() == {1: 1000, 2: 1000, 3: 100, 4: 1000})

        listener.close()
        wait_until("its port is closed", lambda: 2 not in self.listed())
        self.enterContext(socket.create_server(("127.0.0.1", place["Port"])))
        wait_until("it warms up again", lambda: self.percent() == 10)

        self.register(4, WarmUp="1h", Port=9)
        wait_until("another port is another program", lambda: self.percent(4) == 10)

    def test_it_begins_again_when_a_slow_program_first_listens(self):
        self.agent = self.start()
        self.register(1)
        with socket.socket() as program:
            program.bind(("127.0.0.1", 0))
            self.register(2, WarmUp="3s", Address="127.0.0.1", Port=program.getsockname()[1])
            wait_until("the time is over", lambda: self.percent() == 100)

            program.listen()

            wait_until("it warms up", lambda: 0 < self.percent() < 100)

    def test_what_cannot_warm_up_is_told_so(self):
        self.agent = self.start()
        for time_given in ("25h", "-1s", "soon"):
            self.assertEqual(self.agent.request("PUT", "/v1/agent/service/register", {"Name": "web", "WarmUp": time_given}).status, 400)
        self.roster("register", "--name", "web", "--warm-up", "60", code=2)
        self.roster("register", "--name", "web", "--node", "far", "--address", "192.0.2.1", "--warm-up", "60s", code=2)
        reply = self.agent.request("PUT", "/v1/catalog/register", {"Node": "far", "Address": "192.0.2.1", "Service": {"Service": "web", "WarmUp": "9s"}})
        self.assertIn("WarmUp", reply.headers["X-Roster-Warning"])


if __name__ == "__main__":
    cases.main()
