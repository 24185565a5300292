#!/usr/bin/python3
"""The bridge to a real Consul: what each side shows of the other, a host with both agents, failures, names, the trial, and `roster bridge remove`."""

import concurrent.futures
import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import tomllib
import unittest

from kazoo.client import KazooClient

import cases
import consul_bridge
import needs
from consul_bridge import Relay, healthy
from fake_sites import FakeSites
from real_consul import Consul
from roster import BINARY, PATIENCE, Agent, free_network, free_port, wait_until
from tls_test import Authority

QUICK_GOSSIP = {"gossip_lan": {"probe_interval": "500ms", "suspicion_mult": 3}}


def token_with(consul, rules):
    policy = consul.put("/v1/acl/policy", {"Name": f"policy-{os.urandom(4).hex()}", "Rules": rules}).json()
    return consul.put("/v1/acl/token", {"Policies": [{"ID": policy["ID"]}]}).json()["SecretID"]


def entries(side, service="web"):
    return {entry["Node"]["Node"]: entry for entry in side.get(f"/v1/health/service/{service}").json()}


def nodes(side):
    return sorted(node["Node"] for node in side.get("/v1/catalog/nodes").json())


def written(relay):
    """Returns the nodes to which the bridge has written instances."""
    return {write["Node"] for write in relay.writes if "Service" in write}


def look_up(side, name, kind="A"):
    address = getattr(side, "address", "127.0.0.1")
    done = subprocess.run(["dig", "+short", f"@{address}", "-p", str(side.dns_port), name, kind], capture_output=True, text=True, check=True)
    return sorted(done.stdout.splitlines())


def registration(port, status="passing", **more):
    return {"Name": "web", "Port": port, "Check": {"TTL": "1h", "Status": status}, **more}


class Case(unittest.TestCase):
    """A Consul with ACLs has the instance of `old`, a node without an agent. Our agent `new` has one, too, and the core. It does not bridge."""

    @classmethod
    def setUpClass(cls):
        if not hasattr(Case, "consul"):
            Case.consul = unittest.enterModuleContext(Consul(acls=True, config=QUICK_GOSSIP))
            Case.token = token_with(Case.consul, consul_bridge.manual_rules())

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.agents = []
        network = free_network()
        self.a, self.b = f"{network}.1", f"{network}.2"
        for name in set(nodes(self.consul)) - {self.consul.node}:
            self.consul.request("PUT", f"/v1/agent/force-leave/{name}?prune")  # Otherwise Consul brings a failed agent back.
            self.consul.put("/v1/catalog/deregister", {"Node": name})
        self.external("old", 8001)
        self.new = self.start(consul_bridge.agent(self.folder, "new", address=self.b))
        self.enterContext(socket.create_server((self.b, 8002)))
        self.new.put("/v1/agent/service/register", registration(8002))

    def external(self, node, port, side=None, name="web", **more):
        (side or self.consul).put("/v1/catalog/register", {"Node": node, "Address": self.a, "Service": {"ID": name, "Service": name, "Port": port, **more}})

    def start(self, agent):
        self.agents.append(agent)
        self.addCleanup(agent.stop)
        return agent.start()

    def bridge(self, name="bridge", **keys):
        token = {} if "token_file" in keys else {"token": self.token}
        return self.start(consul_bridge.agent(self.folder, name, self.new, consul={"url": self.consul.url, **token, **keys}))

    def roster(self, *words, **env):
        return subprocess.run([BINARY, *words, "--http-addr", f"127.0.0.1:{self.new.http_port}"], env=os.environ | env,
                              capture_output=True, text=True, timeout=30 * PATIENCE, check=False)

    def run_import(self, *words):
        done = self.roster("import", "consul", self.consul.url, *words, CONSUL_HTTP_TOKEN=self.consul.token)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def status(self):
        status = json.loads(self.roster("status", "--json").stdout)
        return [line for line in status["Wrong"] + status["Soon"] + status["Notices"] if line["Problem"]]

    def await_equal(self, read, expected, seconds=15):
        try:
            wait_until(expected, lambda: read() == expected, seconds, every=0.05)
        except AssertionError:
            print(*(f"--- log of {agent.node} ---\n{agent.log()}" for agent in self.agents), self.status(), sep="\n", file=sys.stderr)
            self.assertEqual(read(), expected)

    def await_problem(self, name, words, seconds=15):
        self.await_equal(lambda: any(words in json.dumps(line) for line in self.status() if line["Problem"] == name), True, seconds)

    def await_whole(self):
        self.await_equal(lambda: healthy(self.new), [("new", 8002), ("old-consul", 8001)])
        self.await_equal(lambda: healthy(self.consul), [("new-roster", 8002), ("old", 8001)])

    def cross(self):
        """Sends a change each way, so that the bridge has also seen all earlier ones."""
        port = free_port()
        self.external("there", port, name="mark")
        self.external("here", port + 1, self.new, name="mark")
        for side in (self.new, self.consul):
            self.await_equal(lambda side=side: sorted(port for _, port in healthy(side, "mark")), [port, port + 1])


class Copies(Case):
    def test_a_service_is_whole_on_both_sides(self):
        details = {"Tags": ["blue", "v1.2"], "Meta": {"version": "1.2"}, "Weights": {"Passing": 5, "Warning": 2},
                   "TaggedAddresses": {"wan": {"Address": "203.0.113.1", "Port": 80}}}
        self.external("old", 8001, **details)
        self.external("old", 21000, name="web-proxy", Kind="connect-proxy", Proxy={"DestinationServiceName": "web"})
        self.new.put("/v1/agent/service/register", registration(8002, **details))
        self.bridge()
        self.await_whole()
        for side, node, address, source in ((self.new, "old-consul", self.a, "consul"), (self.consul, "new-roster", self.b, "roster")):
            entry = entries(side)[node]
            self.assertEqual({key: entry["Service"][key] for key in details}, details | {"Meta": {"version": "1.2", "external-source": source}})
            self.assertEqual(entry["Node"]["Address"], address)
        self.assertEqual(entries(self.consul)["new-roster"]["Node"]["Meta"], {"rack": "r1", "roster-bridge": "dc1"})
        self.assertEqual(self.new.addresses("blue.web.service.roster.internal"), [self.a, self.b])
        self.assertEqual(self.new.addresses("old-consul.node.roster.internal"), [self.a])
        self.cross()
        self.await_equal(lambda: nodes(self.consul), ["bridge", "consul-server", "here", "here-roster", "new", "new-roster", "old", "there"])
        self.await_equal(lambda: nodes(self.new), ["bridge", "consul-bridge", "consul-server-consul", "here", "new", "old-consul", "there-consul"])
        self.assertEqual(entries(self.new, "web-proxy"), {})
        self.assertEqual(self.status(), [])

        self.consul.put("/v1/catalog/register", {"Node": "old", "Address": "127.0.0.9"})
        self.await_equal(lambda: self.new.addresses("old-consul.node.roster.internal"), ["127.0.0.9"])
        self.consul.put("/v1/catalog/deregister", {"Node": "old"})
        self.new.put("/v1/agent/service/deregister/web")
        self.await_equal(lambda: [entries(self.new), entries(self.consul)], [{}, {}])
        self.await_equal(lambda: {"old-consul", "new-roster"} & {*nodes(self.new), *nodes(self.consul)}, set())

    def test_our_health_and_drains_reach_consul(self):
        def check():
            return [(check["Status"], check["Output"]) for check in entries(self.consul)["new-roster"]["Checks"]]

        self.bridge()
        self.await_whole()
        for verb, status in (("warn", "warning"), ("fail", "critical")):
            self.new.put(f"/v1/agent/check/{verb}/service:web?note=slow")
            self.await_equal(check, [(status, "check service:web: slow")])
        self.new.put("/v1/agent/check/pass/service:web")
        self.await_equal(check, [("passing", "")])
        self.assertEqual(self.roster("drain", "web", "--wait", "0s", "--force", "--reason", "update").returncode, 0)
        self.await_equal(check, [("critical", "update")])
        self.new.put("/v1/agent/service/maintenance/web?enable=false")
        self.await_whole()
        self.new.put("/v1/agent/check/register", {"Name": "disk", "TTL": "1h"})
        self.await_equal(check, [("critical", "check of the node disk")])

    def test_consuls_health_and_maintenance_reach_us(self):
        def why():
            return [entry["Selection"] for entry in self.new.get("/v1/health/service/web?explain").json() if entry["Node"]["Node"] == "host1-consul"]

        host = self.enterContext(Consul("host1", self.a, join=self.consul))
        host.put("/v1/agent/service/register", registration(8003))
        self.bridge()
        ways = (("check/fail/service:web?note=slow", "check/pass/service:web", "slow"),
                ("service/maintenance/web?enable=true&reason=update", "service/maintenance/web?enable=false", "update"),
                ("maintenance?enable=true&reason=reboot", "maintenance?enable=false", "reboot"))
        self.await_equal(lambda: self.new.healthy_ports("web"), [8001, 8002, 8003])
        for out, back, reason in ways:
            host.put(f"/v1/agent/{out}")
            self.await_equal(lambda: self.new.healthy_ports("web"), [8001, 8002])
            self.assertIn(reason, str(why()))
            host.put(f"/v1/agent/{back}")
            self.await_equal(lambda: self.new.healthy_ports("web"), [8001, 8002, 8003])
        host.kill()
        self.await_equal(lambda: self.new.healthy_ports("web"), [8001, 8002])
        self.assertIn("serfHealth", str(why()))

    def test_a_host_with_both_agents_counts_once(self):
        def await_nodes(ours, consuls):
            self.cross()
            for side, names in ((self.new, ours), (self.consul, consuls)):
                self.await_equal(lambda side=side: [node for node, port in healthy(side) if port == 8002], names)

        self.bridge()
        await_nodes(["new"], ["new-roster"])
        host = self.enterContext(Consul("new", self.b, join=self.consul))
        host.put("/v1/agent/service/register", registration(8002, "critical"))
        self.await_equal(lambda: "new" in entries(self.consul), True)
        await_nodes(["new"], ["new-roster"])  # Consul has not checked it yet.
        host.put("/v1/agent/check/pass/service:web")
        await_nodes(["new"], ["new"])
        self.assertEqual([sorted(entries(side)) for side in (self.new, self.consul)], [["new", "old-consul"], ["new", "old"]])
        for note in ("refused", ""):
            host.put(f"/v1/agent/check/fail/service:web?note={note}")
            self.await_equal(lambda: entries(self.consul)["new"]["Checks"][-1]["Status"], "critical")
            await_nodes(["new"], [])
            host.put("/v1/agent/check/pass/service:web")
            await_nodes(["new"], ["new"])

        self.new.put("/v1/agent/service/deregister/web")
        await_nodes(["new-consul"], ["new"])
        self.new.put("/v1/agent/service/register", registration(8002, "critical"))
        await_nodes(["new-consul"], ["new"])
        self.new.put("/v1/agent/check/pass/service:web")
        await_nodes(["new"], ["new"])
        self.new.put("/v1/agent/service/register", registration(8002, Meta={"roster-bridge": "always"}))
        await_nodes(["new"], ["new", "new-roster"])
        self.new.put("/v1/agent/service/register", registration(8002))
        host.kill()
        await_nodes(["new"], ["new-roster"])

    def test_an_external_node_on_both_sides_counts_once(self):
        self.external("old", 8001, self.new)
        self.bridge()
        self.cross()
        self.assertEqual([sorted(entries(side)) for side in (self.new, self.consul)], [["new", "old"], ["new-roster", "old"]])

    def test_a_node_that_the_import_copied_never_goes_back(self):
        self.run_import("--only-nodes")
        self.bridge()
        self.cross()
        self.assertEqual((sorted(entries(self.new)), self.status()), (["new", "old"], []))
        for status in ("critical", "passing"):
            self.consul.put("/v1/catalog/register", {"Node": "old", "Address": self.a, "Check": {"Name": "ping", "Status": status, "Output": "."}})
            self.await_equal(lambda: ["web on old: the import" in json.dumps(line) for line in self.status()], [True] if status == "critical" else [])
        self.consul.put("/v1/catalog/deregister", {"Node": "old"})
        self.await_problem("consul_left_out", "web on old: the import")
        self.cross()
        self.assertEqual(healthy(self.consul), [("new-roster", 8002)])
        self.new.put("/v1/catalog/deregister", {"Node": "old"})
        self.await_equal(self.status, [])

    def test_of_several_ports_the_default_one_is_copied(self):
        relay = self.enterContext(Relay(self.consul))
        listed = self.consul.get("/v1/internal/ui/nodes").json()
        (old,) = (node for node in listed if node["Node"] == "old")
        old["Services"][0] |= {"Port": 0, "Ports": [{"Name": "admin", "Port": 1, "Default": False}, {"Name": "http", "Port": 8001, "Default": True}]}
        relay.garbage = json.dumps(listed).encode()
        self.bridge(url=relay.url)
        self.await_whole()

    def test_consul_gets_the_default_one_of_our_ports(self):
        self.external("office", 0, self.new, name="print", Ports=[{"Name": "admin", "Port": 1}, {"Name": "ipp", "Port": 631, "Default": True}])
        self.bridge()

        self.await_equal(lambda: [entry["Service"]["Port"] for entry in entries(self.consul, "print").values()], [631])

    def test_a_node_may_change_the_case_of_its_name(self):
        relay = self.enterContext(Relay(self.consul))
        self.bridge(url=relay.url)
        self.await_whole()
        self.cross()
        before = nodes(self.new)

        relay.garbage = self.consul.get("/v1/internal/ui/nodes").body.replace(b'"old"', b'"OLD"')
        self.consul.put("/v1/catalog/register", {"Node": "other", "Address": self.a})  # This ends the bridge's wait.

        self.await_equal(lambda: nodes(self.new), sorted(name.replace("old", "OLD") for name in before))

    def test_nodes_whose_names_differ_only_in_case_clash(self):
        relay = self.enterContext(Relay(self.consul))
        self.external("Office", 9000, self.new, name="print")
        client = KazooClient(self.new.coord)  # Only earlier releases write a second spelling.
        client.start()
        self.addCleanup(client.stop)
        for path in ("/roster/nodes/Office", "/services/print/print@Office"):
            content = client.get(path)[0].replace(b"Office", b"office").replace(b"print", b"scan")
            client.create(path.replace("Office", "office").replace("print", "scan"), content, makepath=True)
        self.bridge(url=relay.url)
        self.await_problem("consul_left_out", "ignores case")
        self.cross()
        self.assertEqual(len(written(relay) & {"Office-roster", "office-roster"}), 1)

    def test_nodes_of_others_are_not_written(self):
        relay = self.enterContext(Relay(self.consul))
        self.external("new-roster", 9000, name="print")
        self.external("old-consul", 9001, self.new, name="scan")
        self.external("agent", 9002, self.new, name="fax")
        self.consul.put("/v1/catalog/register", {"Node": "far-roster", "Address": self.a, "NodeMeta": {"roster-bridge": "dc2"}})
        host = self.enterContext(Consul("agent-roster", self.a, join=self.consul, config={"node_meta": {"roster-bridge": "dc1"}}))
        self.addCleanup(host.leave)
        wait_until("the agent's node has the mark", lambda: self.consul.get("/v1/catalog/nodes?node-meta=roster-bridge:dc1").json(), 30)
        self.bridge(url=relay.url)
        self.await_problem("consul_left_out", "the bridge did not create")
        self.await_problem("import_refused", "old-consul")
        self.cross()
        self.assertEqual(written(relay), {"old-consul-roster", "here-roster"})
        self.assertEqual(sorted(entries(self.new)), ["new"])

    def test_a_host_that_has_not_joined_leaves_the_copies_of_the_cluster_alone(self):
        bridge = self.bridge()
        self.await_whole()
        relay = self.enterContext(Relay(self.consul))

        def restart_alone(direction):
            settings = {"url": relay.url, "token": self.token, "direction": direction}
            if self.new.node == "alone":
                self.new.terminate()
            self.new = self.start(consul_bridge.agent(self.folder, "alone", consul=settings, data_dir=self.folder / "data"))

        restart_alone("both")
        self.await_problem("consul_left_out", "is alone")
        restart_alone("from-consul")  # A trial does not make the copies its own.
        self.await_equal(lambda: healthy(self.new), [("old-consul", 8001)])
        restart_alone("both")
        self.await_problem("consul_left_out", "is alone")
        self.assertEqual(relay.writes, [])
        self.assertEqual(healthy(self.consul), [("new-roster", 8002), ("old", 8001)])

        bridge.stop()
        for node in ("new-roster", "new", "bridge"):
            self.consul.put("/v1/catalog/deregister", {"Node": node})
        self.cross()
        self.await_equal(lambda: [line for line in self.status() if line["Problem"] == "consul_left_out"], [])

    def test_a_single_host_that_has_run_the_bridge_removes_old_copies_after_a_restart(self):
        self.new = self.start(consul_bridge.agent(self.folder, "alone", consul={"url": self.consul.url, "token": self.token}))
        self.cross()
        self.new.kill()
        self.consul.put("/v1/catalog/register", {"Node": "gone-roster", "Address": self.a, "NodeMeta": {"roster-bridge": "dc1"}})
        self.new.start()
        self.await_equal(lambda: "gone-roster" in nodes(self.consul), False, 30)

    def test_an_instance_that_cannot_be_copied_is_named(self):
        for number in range(12):
            self.external("old", 70000, name=f"odd{number:02}")
        self.bridge()
        self.await_whole()
        for words in ("odd00 on old", "odd07 on old", "4 more instances"):
            self.await_problem("consul_left_out", words)

    def test_copies_that_somebody_changes_are_restored(self):
        self.bridge()
        self.await_whole()
        for what in ({"ServiceID": "web"}, {}):
            self.new.put("/v1/catalog/deregister", {"Node": "old-consul", **what})
            self.consul.put("/v1/catalog/deregister", {"Node": "new-roster", **what})
            self.await_whole()

    def test_more_services_than_consul_allows_connections(self):
        def register(number):
            self.external("old", 1000 + number, name=f"old-{number}")
            self.external("other", 1000 + number, self.new, name=f"new-{number}")

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(register, range(250)))
        self.bridge()
        for side in (self.new, self.consul):
            self.await_equal(lambda side=side: sum("-" in name for name in side.get("/v1/catalog/services").json()), 500)
        self.assertEqual(self.status(), [])

    def test_a_change_of_health_reads_only_its_node(self):
        def set_status(status):
            self.consul.put("/v1/catalog/register", {"Node": "old", "Address": self.a, "Check": {"Name": "ping", "Status": status, "Output": "."}})
            self.await_equal(lambda: self.new.healthy_ports("web"), [8002] if status == "critical" else [8001, 8002], 5)

        relay = self.enterContext(Relay(self.consul))
        self.bridge(url=relay.url)
        self.await_whole()
        self.cross()
        relay.reads.clear()
        for status in ("critical", "passing") * 10:
            set_status(status)
        self.assertLess(relay.reads.count("/v1/internal/ui/nodes"), 4)
        self.assertGreater(relay.reads.count("/v1/internal/ui/node/old"), 16)

    def test_the_drain_of_a_site_says_that_consuls_clients_stay(self):
        def mentions_consul():
            done = self.roster("drain", "--site")
            self.assertEqual(done.returncode, 0, done.stderr)
            return ["Consul" in done.stdout, "Consul" in done.stderr]

        sites = self.enterContext(FakeSites(self.new))
        sites.write("/roster/sites/west", json.dumps({"state": "linked", "steady": True, "keeper": "keeper", "confirmed": 1 << 50}))
        self.assertEqual(mentions_consul(), [False, False])
        reader = self.bridge("reader", direction="from-consul")
        self.await_equal(lambda: self.new.healthy_ports("web"), [8001, 8002])
        self.assertEqual(mentions_consul(), [False, False])
        reader.terminate()
        self.bridge()
        self.await_whole()
        self.assertEqual(mentions_consul(), [True, True])
        self.cross()
        self.await_whole()


class Names(Case):
    @classmethod
    def setUpClass(cls):
        cls.consul, cls.token = cls.enterClassContext(Consul(config=QUICK_GOSSIP)), ""  # With ACLs, its DNS would need a token.

    def test_hosts_keep_their_names_on_both_sides(self):
        more = f'catalog = {{ follow = "asked", servers = ["http://127.0.0.1:{self.new.http_port}"] }}\n'
        asked = self.start(consul_bridge.agent(self.folder, "asked", self.new, more=more))
        self.consul.put("/v1/catalog/register", {"Node": "bare", "Address": "127.0.0.7"})
        self.external("prod-consul", 9000, self.new, name="print")
        self.bridge()
        for side in (self.new, asked):
            for node, address in (("old", self.a), ("BARE", "127.0.0.7"), ("consul-server", "127.0.0.1")):
                self.await_equal(lambda side=side, node=node: look_up(side, f"{node}.node.dc1.roster.internal"), [address])
            self.assertEqual(look_up(side, "prod.node.roster.internal"), [])
        self.await_equal(lambda: look_up(self.consul, "new.node.consul"), [self.b])

        moved = self.start(consul_bridge.agent(self.folder, "old", self.new, address="127.0.0.8"))
        self.await_equal(lambda: look_up(self.new, "old.node.roster.internal"), ["127.0.0.8"])
        self.consul.put("/v1/catalog/deregister", {"Node": "old"})
        self.await_equal(lambda: look_up(self.consul, "old.node.consul"), ["127.0.0.8"])
        self.consul.put("/v1/catalog/deregister", {"Node": "bare"})
        self.await_equal(lambda: look_up(self.new, "bare.node.roster.internal"), [])
        self.assertEqual((look_up(moved, "old.node.roster.internal"), self.status()), (["127.0.0.8"], []))
        self.new.put("/v1/catalog/deregister", {"Node": "prod-consul"})
        self.await_equal(lambda: look_up(self.consul, "prod-consul.node.consul"), [])

    def test_an_agent_of_consul_takes_the_name_back_and_leaves_it_again(self):
        self.bridge()
        self.await_equal(lambda: look_up(self.consul, "new.node.consul"), [self.b])
        host = self.enterContext(Consul("new", self.a, join=self.consul))
        host.put("/v1/agent/service/register", registration(8003))
        self.await_equal(lambda: healthy(self.new), [("new", 8002), ("new-consul", 8003), ("old-consul", 8001)])
        self.assertEqual([look_up(self.consul, "new.node.consul"), look_up(self.new, "new.node.roster.internal")], [[self.a], [self.b]])
        host.leave()
        self.await_equal(lambda: look_up(self.consul, "new.node.consul"), [self.b], 90)

    def test_consul_answers_for_its_other_datacenter_until_a_site_has_that_name(self):
        first = self.enterContext(Consul(config={"ports": {"serf_wan": free_port()}}))
        second = self.enterContext(Consul("far", config={"datacenter": "dc2", "ports": {"serf_wan": free_port()},
                                                         "retry_join_wan": [f"127.0.0.1:{first.ports['serf_wan']}"]}))
        self.external("db1", 5432, second, name="db", Tags=["primary"])
        self.external("db2", 5433, second, name="db", Address="10.2.0.7")
        self.await_equal(lambda: len(look_up(first, "db.service.dc2.consul")), 2)
        (domain,) = tomllib.loads(consul_bridge.manual_block("Names", "toml"))["dns"]["forward"]["domain"]
        more = f'domain = "consul"\n[[dns.forward.domain]]\nname = "{domain["name"]}"\nservers = ["127.0.0.1:{first.dns_port}"]\n'
        moved = self.start(consul_bridge.agent(self.folder, "moved", more=more))

        for name, kind in (("db.service", "A"), ("primary.db.service", "A"), ("_db._tcp.service", "SRV"), ("db1.node", "A")):
            answer = look_up(first, f"{name}.dc2.consul", kind)
            self.assertTrue(answer, name)
            self.assertEqual(look_up(moved, f"{name}.dc2.consul", kind), answer, name)
        self.assertIn("10.2.0.7", [record.split()[-1] for record in moved.dig("db.service.dc2.consul", "SRV", "+additional")[1]])
        self.assertEqual([look_up(moved, name) for name in ("none.service.dc2.consul", "db.service.dc3.consul", "db.service.consul")], [[], [], []])
        second.put("/v1/catalog/deregister", {"Node": "db1"})
        self.await_equal(lambda: look_up(moved, "db.service.dc2.consul"), ["10.2.0.7"])

        sites = self.enterContext(FakeSites(moved, dc2=10))
        sites.put("dc2", "db", "10.2.0.9")
        self.await_equal(lambda: look_up(moved, "db.service.dc2.consul"), ["10.2.0.9"])


class Trial(Case):
    def setUp(self):
        super().setUp()
        self.token = token_with(self.consul, consul_bridge.manual_block("A trial in ten minutes", "hcl"))

    def compare(self, *words, url=None, token=None):
        return self.roster("import", "consul", url or self.consul.url, "--compare", *words, CONSUL_HTTP_TOKEN=self.token if token is None else token)

    def differences(self):
        done = self.compare("--json")
        found = json.loads(done.stdout)["Differences"]
        self.assertEqual(done.returncode, int(bool(found)), done.stderr)
        self.reasons = {(one["Service"], one["Kind"]): one["Reason"] for one in found}
        return [(one["Service"], one["Port"], one["Kind"]) for one in found]

    def test_the_manuals_trial_shows_the_fleet_and_writes_nothing_to_consul(self):
        relay = self.enterContext(Relay(self.consul))
        (self.folder / "token").write_text(self.token)
        settings = consul_bridge.manual_block("A trial in ten minutes", "toml")
        for old, new in (("http://10.0.0.1:8500", relay.url), ("/tmp/roster-trial", str(self.folder)), (":18500", ":0"), (":18600", ":0"), (":12181", ":0")):
            self.assertIn(old, settings)
            settings = settings.replace(old, new)
        (self.folder / "roster.toml").write_text(settings)
        before = self.consul.get("/v1/internal/ui/nodes").index
        self.new = self.start(Agent(config=self.folder / "roster.toml"))
        self.await_equal(lambda: look_up(self.new, "web.service.consul"), [self.a])
        self.assertEqual((self.compare(url=relay.url).returncode, self.roster("status").returncode, self.new.get("/ui/").status), (0, 0, 200))

        self.new.put("/v1/agent/service/register", registration(8002))
        self.await_equal(self.differences, [("web", 8002, "only-in-roster")])
        self.assertIn("from-consul", self.reasons["web", "only-in-roster"])
        self.assertEqual((relay.writes, self.consul.get("/v1/internal/ui/nodes").index, self.status()), ([], before, []))

    def test_each_difference_has_its_reason(self):
        self.assertEqual(self.differences(), [("web", 8001, "only-in-consul"), ("web", 8002, "only-in-roster")])
        self.assertIn("no bridge", self.reasons["web", "only-in-consul"])
        self.bridge(token=Case.token)
        self.await_equal(self.differences, [])

        self.external("old", 21000, name="proxy", Kind="connect-proxy", Proxy={"DestinationServiceName": "web"})
        self.external("old", 70000, name="odd")
        self.external("old", 9000, name="twin", Tags=["blue"])
        self.external("both", 9000, self.new, name="twin")
        self.consul.put("/v1/catalog/register", {"Node": "old", "Address": self.a, "Check": {"Name": "ping", "ServiceID": "twin", "Status": "warning"}})
        self.await_equal(self.differences, [("odd", 0, "only-in-consul"), ("proxy", 21000, "only-in-consul"), ("twin", 9000, "health"), ("twin", 9000, "tags")])
        for key, words in ((("odd", "only-in-consul"), "Port"), (("proxy", "only-in-consul"), "mesh"), (("twin", "tags"), "both sides")):
            self.assertIn(words, self.reasons[key])
        table = self.compare().stdout
        self.assertEqual([reason for reason in self.reasons.values() if reason not in table], [])

    def test_a_side_that_cannot_be_read_is_no_difference(self):
        relay = self.enterContext(Relay(self.consul))
        relay.garbage = b"[]"
        for done in (self.compare(token=""), self.compare(url=relay.url), self.compare(url=f"http://127.0.0.1:{free_port()}")):
            self.assertEqual((done.returncode, done.stdout), (3, ""), done.stderr)
        for done in (self.compare("--overwrite"), self.compare(url=str(self.folder)), self.roster("import", "consul", self.consul.url, "--json")):
            self.assertEqual(done.returncode, 2, done.stderr)


class Failures(Case):
    def test_a_consul_that_lists_nothing_removes_no_living_instance(self):
        names = [f"old-{number}" for number in range(12)]
        for name in names:
            self.external("old", self.enterContext(socket.create_server((self.a, 0))).getsockname()[1], name=name)
        relay = self.enterContext(Relay(self.consul))
        self.bridge(url=relay.url)
        self.await_whole()
        self.cross()
        relay.garbage = b"[]"
        self.external("old", 9000, name="other")
        self.await_problem("consul_away", "lists nothing")
        self.await_whole()
        self.consul.put("/v1/catalog/deregister", {"Node": "old"})  # Now it lists hardly more than its server.
        relay.garbage = None
        self.await_problem("source_shrunk", "consul-bridge")
        self.assertEqual([name for name in names if not self.new.healthy_ports(name)], [])

    def test_a_writer_that_restarts_with_its_saved_catalog_removes_nothing(self):
        relay = self.enterContext(Relay(self.consul))
        bridge = self.bridge(url=relay.url)
        self.await_whole()
        bridge.terminate()
        relay.writes.clear()
        bridge.start()
        self.cross()
        self.assertEqual({write["Node"] for write in relay.writes} & {"new", "new-roster"}, set())
        self.await_whole()

    def test_another_agent_takes_over_and_writes_nothing_again(self):
        def indexes():
            return [{node: entry["Service"]["ModifyIndex"] for node, entry in entries(side).items()} for side in (self.new, self.consul)]

        first = self.bridge("first")
        self.await_whole()
        before = indexes()
        relay = self.enterContext(Relay(self.consul))
        self.bridge("second", url=relay.url)
        self.cross()
        self.assertEqual(relay.writes, [])
        first.terminate()
        self.cross()
        self.assertEqual(written(relay), {"here-roster"})
        self.assertEqual(indexes(), before)

    def test_a_consul_that_is_slow_or_confused(self):
        relay = self.enterContext(Relay(self.consul))
        self.bridge(url=relay.url)
        self.await_whole()
        faults = (({"X-Consul-Knownleader": "false"}, None, "no leader"), ({"X-Consul-Results-Filtered-By-ACLs": "true"}, None, "not allowed to read"),
                  ({}, b"<html>", "not a list"))
        for port, (relay.headers, relay.garbage, words) in enumerate(faults, 9000):
            self.external("old", port, name="other")
            self.await_problem("consul_away", words)
        relay.answers.clear()
        self.await_problem("consul_away", "silent for 14s, or has no leader", 20)
        self.await_whole()
        relay.garbage = None
        relay.answers.set()
        self.await_equal(self.status, [])
        self.assertEqual(self.new.healthy_ports("other"), [9002])

    def test_a_consul_that_is_away_and_comes_back_with_a_lower_index(self):
        self.consul = self.enterContext(Consul())
        for port in range(7990, 8002):
            self.external("old", port)
        self.bridge()
        self.await_whole()
        self.consul.stop()
        self.await_problem("consul_away", "are no longer updated")
        self.assertEqual(self.new.healthy_ports("web"), [8001, 8002])
        self.consul = self.enterContext(Consul(config={"ports": self.consul.ports}))
        self.external("old", 8001)
        self.cross()
        self.await_whole()
        self.await_equal(self.status, [])

    def test_tokens_without_rights_remove_nothing_and_are_never_shown(self):
        first = self.bridge("first")
        self.await_whole()
        first.terminate()
        reads_nodes = 'node_prefix "" { policy = "read" }\n'
        tokens = {"5b1c7d3e-0000-4000-8000-000000000001": "ACL not found", "": "is empty", token_with(self.consul, reads_nodes): "not allowed to read"}
        file = self.folder / "token"
        bridge = self.bridge(token_file=file)
        self.await_problem("consul_away", str(file))
        shown = ""
        for token, words in tokens.items():
            file.write_text(token + "\n")
            self.await_problem("consul_away", words)
            self.await_whole()
            shown += json.dumps(self.status())
        file.write_text(token_with(self.consul, reads_nodes + 'service_prefix "" { policy = "read" }'))
        self.new.put("/v1/agent/check/fail/service:web")
        self.await_problem("consul_refused", "Permission denied")
        file.write_text(self.token)
        self.await_equal(lambda: healthy(self.consul), [("old", 8001)])
        self.await_equal(self.status, [])
        shown += first.log() + bridge.log() + self.bridge("third").get("/v1/agent/self").body.decode()
        self.assertEqual([token for token in (*tokens, self.token) if token and token in shown], [])

    def test_a_writer_that_may_only_read_says_so_soon_and_makes_way(self):
        for number in range(500):
            self.external("other", 1000 + number, self.new, name=f"new-{number}")
        self.bridge("reader", token=token_with(self.consul, consul_bridge.manual_rules().replace("write", "read")))
        self.await_problem("consul_refused", "Permission denied")
        self.external("old", 9000, name="print")
        self.await_equal(lambda: self.new.healthy_ports("print"), [9000])
        self.bridge("writer")
        self.await_equal(lambda: healthy(self.consul), [("new-roster", 8002), ("old", 8001)], 60)
        self.await_equal(self.status, [])

    def test_a_writer_whose_disk_stalls_says_so_and_makes_way(self):
        file = self.folder / "token"
        file.write_text(self.token)
        self.addCleanup(self.bridge("first", token_file=file).kill)
        self.await_whole()
        self.bridge("second")
        os.mkfifo(self.folder / "pipe")
        (self.folder / "pipe").replace(file)
        self.await_problem("consul_away", "no read has finished", 60)
        self.cross()

    def test_wrong_settings_are_named(self):
        file = self.folder / "token"
        file.write_text("\n")
        self.bridge(url=f"http://127.0.0.1:{self.new.http_port}", token="")
        self.await_problem("consul_away", "it is a Roster agent")
        consul_bridge.agent(self.folder, "empty", consul={"url": self.consul.url, "token_file": file}).stop()
        done = subprocess.run([BINARY, "validate", self.folder / "empty/roster.toml"], capture_output=True, text=True, check=False)
        self.assertIn(f"{file} is empty", done.stderr)
        self.assertEqual(done.returncode, 1)

    def test_tls_with_a_client_certificate(self):
        authority, port = Authority(self.folder), free_port()
        (certificate, key), client = authority.issue("server"), authority.issue("client")
        self.consul = self.enterContext(Consul(config={"ports": {"https": port}, "ca_file": str(authority.pem), "cert_file": str(certificate),
                                                       "key_file": str(key), "verify_incoming_https": True}))
        self.external("old", 8001)
        keys = {"url": f"https://127.0.0.1:{port}/", "ca_file": authority.pem, "tls_server_name": "localhost"}
        self.bridge("without", **keys)
        self.await_problem("consul_away", "cannot bridge")
        self.bridge("with", **keys, cert_file=client[0], key_file=client[1])
        self.await_whole()


class Removal(Case):
    def remove(self, *words, token=None):
        return self.roster("bridge", "remove", *words, CONSUL_HTTP_TOKEN=self.consul.token if token is None else token)

    def test_force_passes_a_service_that_consul_cannot_be_asked_for(self):
        self.external("old", 9000, name="a//b")

        self.assertEqual([self.remove(self.consul.url, *words).returncode != 0 for words in ([], ["--force"])], [True, False])

    def test_a_consul_that_knows_nothing_of_the_bridge_may_be_another_one(self):
        bridge = self.bridge()
        self.await_whole()
        bridge.terminate()
        copies = nodes(self.new)
        for node in set(nodes(self.consul)) - {"consul-server"}:
            self.consul.put("/v1/catalog/deregister", {"Node": node})

        refused = self.remove(self.consul.url)

        self.assertEqual((refused.returncode, "another cluster" in refused.stderr), (1, True), refused.stderr)
        self.assertLessEqual(set(copies) - {"bridge"}, set(nodes(self.new)))

    def test_a_host_outside_the_cluster_removes_its_copies_only_by_force(self):
        bridge = self.bridge()
        self.await_whole()
        bridge.terminate()
        self.new = self.start(consul_bridge.agent(self.folder, "alone"))

        for words, code, has_copy in (([], 1, True), (["--force"], 0, False)):
            done = self.remove(self.consul.url, *words)
            self.assertEqual((done.returncode, "new-roster" in nodes(self.consul)), (code, has_copy), done.stderr)

    def test_it_removes_all_copies_once_no_agent_bridges(self):
        bridge = self.bridge()
        self.await_whole()
        refused = self.remove(self.consul.url)
        self.assertEqual((refused.returncode, "bridge still bridges" in refused.stderr), (1, True), refused.stderr)
        bridge.kill()  # Its session outlives the restart.
        (self.folder / "bridge/roster.toml").write_text("")
        bridge.start()
        self.await_problem("consul_abandoned", "are no longer updated")
        self.assertEqual(self.remove().returncode, 2)
        for token in ("", token_with(self.consul, consul_bridge.manual_rules() + 'node "new-roster" { policy = "deny" }')):
            refused = self.remove(self.consul.url, token=token)
            self.assertEqual((refused.returncode, "may have hidden" in refused.stderr), (1, True), refused.stderr)
        self.await_whole()
        for words, counts in ((["--force"], (3, 2)), ([], (0, 0))):
            done = self.remove(self.consul.url, *words)
            self.assertEqual((done.returncode, done.stdout), (0, "nodes removed from Consul: {}\nnodes removed from Roster: {}\n".format(*counts)), done.stderr)
        self.assertEqual([nodes(self.new), nodes(self.consul)], [["bridge", "new"], ["consul-server", "old"]])
        self.assertEqual([healthy(self.new), healthy(self.consul)], [[("new", 8002)], [("old", 8001)]])
        self.await_equal(self.status, [])

    def test_it_names_whom_it_would_hurt_and_removes_nothing(self):
        def refusal(*words):
            done = self.remove(*words)
            self.assertEqual((done.returncode, done.stdout, [nodes(self.new), nodes(self.consul)]), (1, "", before), done.stderr)
            return [name for name in ("web on old-consul", "db on host1-consul", "web on new-roster") if name in done.stderr]

        host = self.enterContext(Consul("host1", self.a, join=self.consul))
        host.put("/v1/agent/service/register", {"Name": "db", "Port": 5432})
        bridge = self.bridge()
        self.await_whole()
        self.await_equal(lambda: self.new.healthy_ports("db"), [5432])
        bridge.terminate()
        self.await_equal(lambda: "bridge" in nodes(self.new), False)
        before = [nodes(self.new), nodes(self.consul)]
        self.assertEqual(refusal(self.consul.url), ["web on old-consul", "db on host1-consul", "web on new-roster"])
        self.assertEqual(refusal("--consul-is-gone"), ["web on old-consul", "db on host1-consul"])

        self.external("host1", 5432, self.new, name="db")
        self.consul.put("/v1/catalog/deregister", {"Node": "old"})
        before = [nodes(self.new), nodes(self.consul)]
        self.assertEqual(refusal(self.consul.url), ["web on new-roster"])
        host.leave()
        self.await_equal(lambda: "host1" in nodes(self.consul), False, 90)
        self.assertEqual(self.remove(self.consul.url).returncode, 0)
        self.assertEqual([self.new.healthy_ports(name) for name in ("web", "db")], [[8002], [5432]])

    def test_external_nodes_are_imported_last(self):
        self.consul = self.enterContext(Consul())
        self.external("old", 8001)
        bridge = self.bridge()
        self.await_whole()
        self.assertIn("left to the bridge", self.run_import())
        self.assertNotIn("old", nodes(self.new))
        bridge.terminate()
        self.consul.put("/v1/kv/late", "1")
        self.run_import("--only-nodes")
        self.assertEqual(self.remove(self.consul.url).returncode, 0)
        self.assertEqual((healthy(self.new), self.new.get("/v1/kv/late").status), ([("new", 8002), ("old", 8001)], 404))

    def test_it_removes_instances_that_have_lost_their_node(self):
        needs.packages("python3-kazoo")
        bridge = self.bridge()
        self.await_whole()
        bridge.terminate()
        client = KazooClient(self.new.coord)
        client.start()
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        client.delete("/roster/nodes/old-consul")
        self.assertEqual(self.remove(self.consul.url, "--force").returncode, 0)
        self.assertEqual(list(entries(self.new)), ["new"])

    def test_it_fails_if_roster_hides_a_copy(self):
        bridge = self.bridge()
        self.await_whole()
        bridge.terminate()
        rules = 'operator = "write"\nagent_prefix "" { policy = "read" }\nnode "old-consul" { policy = "deny" }'
        token = token_with(self.new, consul_bridge.manual_rules() + rules)
        refused = self.roster("bridge", "remove", "--consul-is-gone", ROSTER_HTTP_TOKEN=token)
        self.assertEqual((refused.returncode, "lack the right to read all" in refused.stderr), (1, True), refused.stderr)
        self.assertIn("consul-bridge", nodes(self.new))

    def test_it_cleans_up_here_if_consul_is_gone(self):
        bridge = self.bridge()
        self.await_whole()
        bridge.terminate()
        self.assertEqual(self.remove(f"http://127.0.0.1:{free_port()}").returncode, 3)
        self.assertEqual(self.remove("--consul-is-gone", "--force", token="").stdout, "nodes removed from Roster: 2\n")
        self.assertEqual(nodes(self.new), ["new"])


if __name__ == "__main__":
    cases.main()
