#!/usr/bin/python3
"""An agent on three Apache ZooKeeper servers: everything works as with a single server, also while servers restart."""

import subprocess
import threading
import unittest

import cases
from apache_ensemble import ApacheEnsemble
from end_to_end_test import EndToEnd
from kazoo.client import KazooClient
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
