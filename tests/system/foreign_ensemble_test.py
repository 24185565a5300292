#!/usr/bin/python3
"""An agent on three Apache ZooKeeper servers: everything works as with a single server, also while servers restart."""

import json
import pathlib
import subprocess
import tempfile
import threading
import unittest

import cases
from apache_ensemble import ApacheEnsemble
from end_to_end_test import EndToEnd
from kazoo.client import KazooClient
from kazoo.security import make_acl
from roster import BINARY, Agent, wait_until


class Lookups:
    """Looks up `name` in DNS and HTTP by turns while it is entered, and remembers every wrong answer."""

    def __init__(self, agent, name, ports):
        self.agent, self.name, self.ports = agent, name, ports
        self.wrong, self.count = [], 0
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self._run)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.thread.join(30)

    def _run(self):
        while not self.stopping.is_set():
            found = (self.agent.addresses(f"{self.name}.service.roster.internal"), self.agent.healthy_ports(self.name))
            self.count += 1
            if found != (["127.0.0.1"], self.ports):
                self.wrong.append(found)


class OnThreeServers(EndToEnd, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.ensemble = cls.enterClassContext(ApacheEnsemble())
        cls.count = 0

    def setUp(self):
        OnThreeServers.count += 1
        self.chroot = f"/test-{self.count}"
        self.connect = self.ensemble.connect + self.chroot  # The agent creates the chroot.
        super().setUp()

    def read(self, path):
        """Reads a znode with a separate client. Returns (data, stat)."""
        client = KazooClient(self.connect)
        client.start(20)
        try:
            client.sync(path)
            return client.get(path)
        finally:
            client.stop()
            client.close()

    def session(self):
        return self.read(f"/roster/nodes/{self.agent.node}")[1].ephemeralOwner & (2 ** 64 - 1)

    def knows_the_leader(self):
        leader = self.ensemble.leader
        return leader and self.agent.get("/v1/status/leader").json() == leader.address

    def survive(self, pick):
        """Kills and restarts the server that pick() returns. Registrations in between must succeed."""
        self.register("steady", Port=1)
        session = self.session()
        server = wait_until("there is such a server", lambda: pick(session), 20)
        with Lookups(self.agent, "steady", [1]) as lookups:
            server.kill()
            self.register("meanwhile", Port=2)
            self.assertEqual(self.agent.healthy_ports("meanwhile"), [2])
            wait_until("there is a leader", lambda: self.ensemble.leader, 30)
            self.assertEqual(self.session(), session)
            server.start()
            self.ensemble.wait_serving()
            self.register("afterwards", Port=3)
            seen = lookups.count
            wait_until("lookups go on", lambda: lookups.count > seen + 2, 20)
        self.assertEqual(lookups.wrong, [])
        for service, port in (("steady", 1), ("meanwhile", 2), ("afterwards", 3)):
            self.assertEqual(self.read(f"/services/{service}/{service}@{self.agent.node}")[1].ephemeralOwner
                             & (2 ** 64 - 1), session)
            self.assertEqual(self.agent.healthy_ports(service), [port])

    def test_the_connected_server_can_be_restarted(self):
        self.survive(self.ensemble.server_of)

    def test_a_follower_can_be_restarted(self):
        self.survive(lambda session: next(server for server in self.ensemble.servers if server.mode == "follower"
                                          and server != self.ensemble.server_of(session)))

    def test_the_leader_can_be_restarted(self):
        self.survive(lambda session: self.ensemble.leader)
        # The status must show the new leader.
        wait_until("the agent knows", self.knows_the_leader)

    def client(self):
        client = KazooClient(self.connect)
        client.start(20)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        return client

    def configured(self, text):
        """Returns the arguments for an agent with this configuration, whose data outlives it."""
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (directory / "roster.toml").write_text(text)
        return ("--node", "second", "--config", str(directory / "roster.toml")), directory

    def test_three_agents_tell_a_lost_majority_and_its_end(self):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        told, config = directory / "told", directory / "roster.toml"
        told.touch()
        config.write_text(f'[alerts]\ncommand = ["/usr/bin/tee", "-a", "{told}"]\nafter = "1s"\n')
        agents = [self.enterContext(Agent("--node", name, "--config", str(config), connect=self.connect)) for name in "abcd"]
        for agent in agents:
            agent.wait_for_node("d")

        def tellers(state):
            alerts = map(json.loads, told.read_text().splitlines())
            return sorted(alert["host"] for alert in alerts if (alert["kind"], alert["state"]) == ("majority_lost", state))

        for server in self.ensemble.servers[:2]:
            server.kill()
        try:
            wait_until("the loss is told", lambda: len(tellers("found")) >= 3, every=0.2)
        finally:
            for server in self.ensemble.servers[:2]:
                server.start()
            self.ensemble.wait_serving()
        wait_until("its end is told", lambda: len(tellers("ended")) >= 3, every=0.2)
        self.assertEqual((tellers("found"), tellers("ended")), (list("abc"), list("abc")))
        wait_until("every journal has it",
                   lambda: "majority back" in [entry["Change"] for entry in agents[3].get("/v1/roster/journal").json()], every=0.2)

    def test_the_ensemble_survives_an_agent_that_dies_with_a_full_session(self):
        def fill(agent, path, body):
            for count in range(800):  # 2.4 MB of paths, if nothing stopped it
                reply = agent.request("PUT", path(count), body(count))
                if reply.status != 200:
                    self.assertEqual((reply.status, b"jute.maxbuffer" in reply.body), (429, True), reply.body)
                    return count
            return self.fail("nothing was refused")

        def service(number):
            return {"Name": "long", "ID": f"{number:03}" + "%" * 1000, "Port": 80}

        client = self.client()
        with Agent("--node", "second", connect=self.connect, session_timeout="4s") as agent:
            count = fill(agent, lambda _: "/v1/agent/service/register", service)
            self.assertGreater(count, 280)
            fill(agent, lambda number: f"/v1/roster/progress/{number}" + "%25" * 290, lambda _: {"Percent": 1})
            agent.put("/v1/agent/service/register", {**service(0), "Port": 81})
            agent.put("/v1/agent/service/deregister/" + service(1)["ID"].replace("%", "%25"))
            agent.put("/v1/agent/service/register", service(count))
            agent.kill()

        wait_until("its session has ended", lambda: not client.exists("/roster/nodes/second"), 30)
        self.survive(lambda _: self.ensemble.leader)  # It loads its log.

    def test_services_of_files_wait_for_room_in_the_session(self):
        arguments, directory = self.configured("[coord]\njute_maxbuffer = 65536\n" + "".join(
            f'[[service]]\nname = "long"\nid = "{number:02}{"x" * 1000}"\nport = {number + 1}\n' for number in range(60)))
        with Agent(*arguments, connect=self.connect) as agent:
            def reload():
                return subprocess.run([BINARY, "reload", "--http-addr", f"127.0.0.1:{agent.http_port}"],
                                      capture_output=True, text=True, timeout=60)

            wait_until("those that fit are found", lambda: agent.healthy_ports("long") == list(range(1, 54)))
            self.assertIn("jute.maxbuffer", agent.log())
            self.assertIn("not all services are written", reload().stderr)
            file = directory / "roster.toml"
            head, *services = file.read_text().split("[[service]]")
            file.write_text("[[service]]".join([head, *services[10:]]))
            self.assertEqual(reload().stderr, "")
            wait_until("the others follow", lambda: agent.healthy_ports("long") == list(range(11, 61)))

    def test_an_agent_answers_without_dynamic_names_that_it_must_not_read(self):
        client = self.client()
        client.ensure_path("/roster/dns")
        client.set_acls("/roster/dns", [make_acl("world", "anyone", admin=True)])
        with Agent("--node", "second", connect=self.connect) as agent:
            wait_until("it is a problem", lambda: "tree_forbidden" in [line["Problem"] for line in agent.get("/v1/roster/overview").json()["Wrong"]])
            self.assertEqual(agent.dig("nothing.service.roster.internal")[0], "NXDOMAIN")

    def test_the_status_lists_the_servers_and_the_leader(self):
        wait_until("it knows", self.knows_the_leader)
        self.assertEqual(self.agent.get("/v1/status/peers").json(), self.ensemble.connect.split(","))

    def test_the_members_are_the_agents(self):
        with Agent("--node", "second", connect=self.connect):
            def members():
                return subprocess.run([BINARY, "members", "--http-addr", f"127.0.0.1:{self.agent.http_port}"],
                                      capture_output=True, text=True, timeout=20).stdout

            wait_until("both are members", lambda: "second" in members() and self.agent.node in members())
            self.assertEqual(members().count("alive"), 2)


if __name__ == "__main__":
    cases.main()
