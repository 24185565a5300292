#!/usr/bin/python3
"""Draining services and hosts from another host, also during restarts."""

import concurrent.futures
import os
import re
import signal
import socket
import subprocess
import unittest

from kazoo.client import KazooClient
import cases
import needs
from roster import BINARY, Agent, absent_if_asked, wait_until

# As written by an agent of the first release.
NODE_OF_FIRST_RELEASE = (b'{"name":"old","id":"6d1c2b7e-0000-4000-8000-000000000001","address":"127.0.0.1","datacenter":"dc1",'
                         b'"version":"0.1.0"}')
INSTANCE_OF_FIRST_RELEASE = (
    b'{"name":"web","id":"web-2@old","address":"10.0.0.8","port":8081,"sslPort":null,"payload":null,'
    b'"registrationTimeUTC":1798108235575,"serviceType":"DYNAMIC","uriSpec":null,"enabled":true,"serviceId":"web-2",'
    b'"serviceAddress":"10.0.0.8","node":"old","nodeAddress":"127.0.0.1","datacenter":"dc1"}')


class Drain(unittest.TestCase):
    def setUp(self):
        self.near = self.enterContext(Agent("--node", "near"))
        self.far = self.enterContext(Agent("--node", "far", connect=self.near.coord, session_timeout="30s"))
        for agent, port in ((self.near, 81), (self.far, 82)):
            agent.put("/v1/agent/service/register", {"Name": "web", "ID": f"web-{port}", "Port": port})
        self.expect_answered([81, 82])

    def roster(self, code, *arguments):
        env = {**os.environ, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{self.near.http_port}"}
        done = subprocess.run([BINARY, *arguments], capture_output=True, text=True, timeout=60, env=env)
        self.assertEqual(done.returncode, code, f"{arguments}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def expect_answered(self, ports):
        for agent in (self.near, self.far):
            wait_until(f"{ports} are answered", lambda agent=agent: agent.healthy_ports("web") == ports)

    def test_a_service_of_another_host_can_be_drained_and_undrained(self):
        self.roster(0, "drain", "web-82", "--reason", "new kernel")
        self.assertEqual(self.far.healthy_ports("web"), [81])
        self.assertRegex(self.roster(0, "services", "web"), r"far .*draining .*\d+s.*new kernel")

        self.roster(0, "undrain", "web-82")
        self.expect_answered([81, 82])

    def answer(self, typed, *arguments):
        """Drains on a terminal, where a person types this line. Returns the exit code, and whether it asked."""
        keyboard, terminal = os.openpty()
        with open(keyboard, "r+b", buffering=0) as person:
            person.write(f"{typed}\n".encode())
            ran = subprocess.run([BINARY, "drain", *arguments, "--wait", "0s", "--http-addr", str(self.near.http_port)],
                                 stdin=terminal, stderr=terminal, stdout=subprocess.DEVNULL, timeout=60)
            os.write(terminal, b"\0")
            shown = b"".join(iter(lambda: person.read(1), b"\0"))
        os.close(terminal)
        return ran.returncode, b"[y/N]" in shown

    def test_only_a_person_is_asked_before_the_last_instance_goes(self):
        self.assertEqual(self.answer("n", "web-81"), (0, False))
        self.assertEqual(self.answer("n", "web-82"), (1, True))
        self.assertEqual(self.answer("n", "--node", "far"), (1, True))
        self.expect_answered([82])

        for drain in (lambda: self.assertEqual(self.answer("y", "web-82"), (0, True)),
                      lambda: self.assertEqual(self.answer("n", "web-82", "--force"), (0, False)),
                      lambda: self.assertIn("warning", self.roster(0, "drain", "web-82", "--wait", "0s")),
                      lambda: self.assertIn("Warning", self.far.put("/v1/roster/drain/web-82").json())):
            drain()
            self.expect_answered([])
            self.roster(0, "undrain", "web-82")
            self.expect_answered([82])

    def test_of_two_hosts_that_drain_each_other_at_once_one_passes(self):
        asked = ((self.near, "web-82"), (self.far, "web-81"))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            replies = [pool.submit(agent.request, "PUT", f"/v1/roster/drain/{name}?if_safe") for agent, name in asked]
        self.assertEqual(sorted(reply.result().status for reply in replies), [200, 412])

    def test_an_interrupted_command_says_how_to_end_the_drain(self):
        self.near.put("/v1/agent/service/register", {"Name": "slow", "Meta": {"dns-ttl": "10m"}})
        with subprocess.Popen([BINARY, "drain", "slow", "--http-addr", str(self.near.http_port)],
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as drain:
            drain.stdout.readline()
            drain.terminate()
            said = drain.stderr.read()
        self.assertEqual(drain.returncode, -signal.SIGTERM)
        self.roster(0, *said.rpartition(": roster ")[2].split())
        self.assertEqual(len(self.near.healthy_ports("slow")), 1)

    def test_a_host_stays_drained_without_its_data_directory(self):
        self.roster(0, "drain", "--node", "far", "--reason", "repair")
        self.assertRegex(self.roster(0, "members"), r"far .*repair")
        self.far.terminate()

        with Agent("--node", "far", connect=self.near.coord) as again:
            again.put("/v1/agent/service/register", {"Name": "web", "ID": "web-83", "Port": 83})
            wait_until("it is drained again", lambda: again.healthy_ports("web") == [81])
            self.roster(0, "undrain", "--node", "far")
            wait_until("it is back", lambda: again.healthy_ports("web") == [81, 83])

    def test_the_command_waits_until_dns_caches_have_expired(self):
        self.near.put("/v1/agent/service/register", {"Name": "slow", "Meta": {"dns-ttl": "31s"}})
        self.roster(0, "drain", "slow")

    def test_a_host_with_the_first_release_must_be_drained_locally(self):
        old = KazooClient(self.near.coord)
        old.start(20)
        self.addCleanup(old.stop)
        old.create("/roster/nodes/old", NODE_OF_FIRST_RELEASE, ephemeral=True)
        old.create("/services/web/web-2@old", INSTANCE_OF_FIRST_RELEASE, ephemeral=True)
        self.expect_answered([81, 82, 8081])

        said = self.roster(1, "drain", "web-2", "--node", "old")
        self.assertIn("curl -X PUT 'http://127.0.0.1:8500/v1/agent/service/maintenance/web-2?enable=true'", said)
        self.assertIn("v1/agent/maintenance?enable=true'", self.roster(1, "drain", "--node", "old"))
        self.roster(0, "undrain", "--node", "old")

        # The user has run that command on the host.
        out = INSTANCE_OF_FIRST_RELEASE.replace(b'"enabled":true', b'"enabled":false')
        old.set("/services/web/web-2@old", out[:-1] + b',"maintenance":{"reason":"broken disk"}}')
        self.expect_answered([81, 82])
        self.assertRegex(self.roster(0, "services", "web"), r"old .*maintenance .*\d+s.*broken disk")
        self.assertIn("?enable=false'", self.roster(1, "undrain", "web-2", "--node", "old"))

    def test_a_drain_can_expire(self):
        self.roster(0, "drain", "--node", "far", "--until", "3s", "--wait", "0s")
        self.expect_answered([81])
        self.expect_answered([81, 82])

    def test_the_command_names_an_agent_that_does_not_answer(self):
        self.far.kill()
        said = self.roster(75, "drain", "--node", "far", "--wait", "1s")
        self.assertIn("agent of far", said)
        self.assertIn("nowhere", self.roster(4, "drain", "--node", "nowhere"))

    def drain_with_a_connection(self):
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        client = self.enterContext(socket.create_connection(listener.getsockname()))
        self.near.put("/v1/agent/service/register", {"Name": "db", "Address": "127.0.0.1", "Port": listener.getsockname()[1]})
        self.enterContext(listener.accept()[0])
        wait_until("the command names the client", lambda: re.search(r"(?s)warning: .*\n +near .* 1\n", self.roster(0, "drain", "db")))
        return client

    def test_the_command_can_wait_for_connections(self):
        client = self.drain_with_a_connection()
        self.roster(75, "drain", "db", "--connections", "--wait", "100ms")
        client.close()
        self.assertNotIn("warning", self.roster(0, "drain", "db", "--connections"))

    def test_connections_to_the_core_do_not_hold_up_the_drain_of_a_server(self):
        self.roster(0, "drain", "--node", "near", "--connections")

    @needs.root
    def test_the_command_can_close_connections(self):
        client = self.drain_with_a_connection()
        self.roster(0, "drain", "db", "--close")
        with self.assertRaises(ConnectionError):
            client.recv(1)

    @absent_if_asked
    def test_without_the_core_a_host_drains_its_own_service_and_publishes_that_later(self):
        core = self.near.coord
        self.near.kill()
        wait_until("far has lost the core", lambda: self.far.get("/v1/health/service/web?stale").headers["X-Consul-KnownLeader"] == "false")
        self.roster(1, "drain", "web-81", "--http-addr", str(self.far.http_port))
        self.roster(75, "drain", "web-82", "--http-addr", str(self.far.http_port))

        self.near.arguments[self.near.arguments.index("--coord-listen") + 1] = core
        self.near.start()
        self.expect_answered([81])
        wait_until("the journal has it", lambda: "drained" in [entry["Change"] for entry in self.far.get("/v1/roster/journal?name=web").json()])

    def test_remaining_connections_are_counted(self):
        self.drain_with_a_connection()
        self.assertRegex(self.roster(0, "services", "db", "--connections", "--close"), r"draining +1 ")
        self.assertIn(b'roster_connections_left{service="db"} 1\n', self.near.get("/metrics").body)

    @needs.root
    def test_remaining_connections_are_closed_on_request(self):
        client = self.drain_with_a_connection()
        self.roster(0, "drain", "db", "--now")
        self.assertRegex(self.roster(0, "services", "db", "--connections", "--close"), r"maintenance +1 closed ")
        with self.assertRaises(ConnectionError):
            client.recv(1)

    def test_an_invalid_znode_is_ignored(self):
        self.roster(0, "drain", "web-82", "--wait", "0s")
        self.expect_answered([81])
        client = KazooClient(self.near.coord)
        client.start()
        self.addCleanup(client.stop)
        client.set("/roster/drained/far", b'{"host":7')
        wait_until("it is in the log", lambda: "path=/roster/drained/far" in self.far.log())
        self.assertEqual(self.far.healthy_ports("web"), [81])

        self.roster(0, "undrain", "web-82")
        self.expect_answered([81, 82])

    def test_an_external_instance_on_a_host_with_an_agent_is_drained_only_with_that_host(self):
        self.near.put("/v1/catalog/register", {"Node": "far", "Address": "127.0.0.1", "Service": {"Service": "web", "ID": "web-83", "Port": 83}})
        self.expect_answered([81, 82, 83])

        self.assertEqual(self.near.request("PUT", "/v1/roster/drain/web-83").status, 409)
        self.assertEqual(self.far.request("PUT", "/v1/roster/drain/web-83").status, 404)

        self.roster(0, "drain", "--node", "far", "--wait", "0s")
        self.expect_answered([81])

    @absent_if_asked
    def test_after_a_crash_no_drain_ends_and_no_lost_role_returns_on_a_machine_without_an_agent(self):
        def register(port, *tags):
            service = {"Service": "db", "ID": f"db-{port}", "Port": port, "Tags": tags}
            self.near.put("/v1/catalog/register", {"Node": "outside", "Address": "127.0.0.1", "Service": service})

        def start_and_await(news):
            self.near.put("/v1/agent/service/register", {"Name": news, "Port": 83})
            self.far.log_path.unlink()
            self.far.start()
            wait_until("it has read the tree", lambda: self.far.healthy_ports(news))

        demoted, earlier, later = (self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(3))
        register(demoted, "primary")
        register(earlier)
        register(later)
        self.roster(0, "drain", f"db-{earlier}", "--wait", "0s")
        wait_until("one is drained", lambda: self.far.healthy_ports("db") == sorted([demoted, later]))
        self.far.terminate()  # It saves its catalog.
        register(demoted)
        self.roster(0, "drain", f"db-{later}", "--wait", "0s")
        start_and_await("first")

        self.far.process.send_signal(signal.SIGABRT)  # The next start puts off the entries that it has just read.
        self.far.process.wait()
        start_and_await("second")

        self.assertEqual(self.far.addresses("primary.db.service.roster.internal"), [])
        self.assertIn(self.far.healthy_ports("db"), ([demoted], sorted([demoted, later])))
        wait_until("the later drain holds too", lambda: self.far.healthy_ports("db") == [demoted])


if __name__ == "__main__":
    cases.main()
