#!/usr/bin/python3
"""The main features on the embedded core and on Apache ZooKeeper: register, check, look up, disappear."""

import pathlib
import signal
import tempfile
import threading
import time
import unittest

import cases
import needs
from roster import PATIENCE, SHORT_SESSION, Agent, Sample, wait_until, zookeeper


class EndToEnd:
    """The tests for both cores. `connect` is the ensemble, or None for the embedded core."""

    connect = None

    def setUp(self):
        self.agent = self.enterContext(Agent(connect=self.connect))

    def register(self, service, **more):
        self.agent.put("/v1/agent/service/register", {"Name": service, "Port": 8080, **more})

    def test_a_registered_service_is_found_by_dns_and_http(self):
        self.register("web", ID="web-1", Tags=["primary"], Meta={"version": "1.2"})

        wait_until("web is in DNS", lambda: self.agent.addresses("web.service.roster.internal") == ["127.0.0.1"])
        rcode, srv = self.agent.dig("_web._tcp.service.roster.internal", "SRV")
        self.assertEqual(rcode, "NOERROR")
        self.assertEqual(srv[0].split()[4:7], ["1", "1", "8080"])
        self.assertEqual(self.agent.addresses("primary.web.service.roster.internal"), ["127.0.0.1"])
        self.assertEqual(self.agent.addresses(f"{self.agent.node}.node.roster.internal"), ["127.0.0.1"])
        entry, = self.agent.get("/v1/health/service/web?passing").json()
        self.assertEqual(entry["Service"]["Tags"], ["primary"])
        self.assertEqual(entry["Service"]["Meta"], {"version": "1.2"})
        self.assertEqual(entry["Node"]["Node"], self.agent.node)
        self.assertIn("web", self.agent.get("/v1/catalog/services").json())

    def test_an_acknowledged_registration_is_found_at_once(self):
        for port in range(1, 51):
            self.register("web", Port=port)
            self.assertEqual(self.agent.healthy_ports("web"), [port])

    def test_a_killed_process_disappears_and_its_check_fails(self):
        with Sample() as sample:
            self.agent.put("/v1/agent/service/register", {
                "Name": "hello", "Port": sample.port, "Check": {"TCP": f"127.0.0.1:{sample.port}", "Interval": "1s"}})
            name = "hello.service.roster.internal"
            wait_until("hello passes", lambda: self.agent.addresses(name) == ["127.0.0.1"])

            sample.kill()

            wait_until("hello is out of DNS", lambda: self.agent.dig(name) == ("NOERROR", []))
            self.assertEqual(self.agent.healthy_ports("hello"), [])
            check, = wait_until("its own check fails too", lambda: [
                check for check in self.agent.get("/v1/health/checks/hello").json()
                if (check["CheckID"], check["Status"]) == ("service:hello", "critical")])
            self.assertIn("refused", check["Output"])

    def test_a_service_follows_its_http_check(self):
        with Sample() as sample:
            self.agent.put("/v1/agent/service/register", {
                "Name": "hello", "Port": sample.port,
                "Checks": [{"HTTP": f"http://127.0.0.1:{sample.port}/", "Interval": "1s"}]})
            wait_until("hello passes", lambda: self.agent.healthy_ports("hello") == [sample.port])

    def test_a_deregistered_service_is_gone(self):
        self.register("gone")
        wait_until("it is there", lambda: self.agent.addresses("gone.service.roster.internal"))

        self.agent.put("/v1/agent/service/deregister/gone")

        wait_until("it is gone", lambda: not self.agent.addresses("gone.service.roster.internal"))
        self.assertEqual(self.agent.get("/v1/health/service/gone").json(), [])
        self.assertEqual(self.agent.dig("never-registered.service.roster.internal")[0], "NXDOMAIN")

    def test_a_blocking_query_returns_only_for_changes_of_its_service(self):
        self.register("mine")
        self.register("other")
        index = wait_until("mine is there", lambda: self.agent.healthy_ports("mine") and
                           self.agent.get("/v1/health/service/mine").index)
        woken = []

        def wait_for_change():
            woken.append((self.agent.get(f"/v1/health/service/mine?index={index}&wait=30s"), time.monotonic()))

        waiter = threading.Thread(target=wait_for_change)
        waiter.start()
        wait_until("a blocking query is waiting", lambda: b"\nroster_http_waiting_queries 1\n" in self.agent.get("/metrics").body)
        self.register("other", Tags=["changed"])
        wait_until("other has changed", lambda: self.agent.get("/v1/catalog/service/other").json()[0]["ServiceTags"])
        self.assertEqual(woken, [])
        changed = time.monotonic()
        self.register("mine", Tags=["changed"])
        waiter.join(10 * PATIENCE)

        reply, when = woken[0]
        self.assertGreaterEqual(when, changed)
        self.assertGreater(reply.index, index)
        self.assertEqual(reply.json()[0]["Service"]["Tags"], ["changed"])

    def test_a_key_is_written_read_compared_and_removed(self):
        self.assertEqual(self.agent.put("/v1/kv/app/name", b"roster").body.strip(), b"true")
        entry, = self.agent.get("/v1/kv/app/name").json()
        self.assertEqual(self.agent.get("/v1/kv/app/name?raw").body, b"roster")
        self.assertEqual(self.agent.get("/v1/kv/?keys").json(), ["app/name"])
        self.assertEqual(self.agent.put(f"/v1/kv/app/name?cas={entry['ModifyIndex']}", b"2").body.strip(), b"true")
        self.assertEqual(self.agent.put(f"/v1/kv/app/name?cas={entry['ModifyIndex']}", b"3").body.strip(), b"false")
        self.assertEqual(self.agent.request("DELETE", "/v1/kv/app/name").status, 200)
        self.assertEqual(self.agent.get("/v1/kv/app/name").status, 404)

    def test_a_lock_survives_its_agent_until_its_session_expires(self):
        def lock(agent):
            session = agent.put("/v1/session/create", {"TTL": "10s", "Checks": [], "LockDelay": "0s"}).json()["ID"]
            return session, agent.put(f"/v1/kv/leader?acquire={session}", agent.node).json()

        begin = time.monotonic()
        with Agent("--node", "second", connect=self.connect or self.agent.coord) as second:
            self.assertTrue(lock(second)[1])
            second.kill()
        session, is_locked = lock(self.agent)
        self.assertFalse(is_locked)

        def renewed_and_locked():
            self.agent.put(f"/v1/session/renew/{session}")
            return self.agent.put(f"/v1/kv/leader?acquire={session}", "mine").json()

        wait_until("the lock is free", renewed_and_locked, 40, every=1)
        self.assertGreater(time.monotonic() - begin, 20)

    def test_an_agent_with_an_existing_ensemble_can_neither_invite_nor_join(self):
        with Agent("--node", "second", connect=self.connect or self.agent.coord) as second:
            for order in ("invite", "join"):
                refused = second.request("PUT", f"/v1/roster/cluster/{order}")
                self.assertGreaterEqual(refused.status, 400)
                self.assertIn(b"ensemble", refused.body)

    def test_a_ttl_check_passes_while_it_gets_updates(self):
        self.register("fed", Check={"TTL": "2s", "Status": "passing"})

        def passes_after_an_update():
            self.agent.put("/v1/agent/check/pass/service:fed")
            return self.agent.addresses("fed.service.roster.internal")

        wait_until("it is there", passes_after_an_update)

        wait_until("its time to live ran out", lambda: not self.agent.addresses("fed.service.roster.internal"))

        wait_until("it passes again", passes_after_an_update)

    def test_maintenance_takes_an_instance_out_of_service(self):
        self.register("web")
        wait_until("it is there", lambda: self.agent.addresses("web.service.roster.internal"))

        self.agent.put("/v1/agent/service/maintenance/web?enable=true&reason=upgrade")
        wait_until("it is out", lambda: not self.agent.addresses("web.service.roster.internal"))
        self.agent.put("/v1/agent/service/maintenance/web?enable=false")
        wait_until("it is back", lambda: self.agent.addresses("web.service.roster.internal"))

    def test_a_second_agents_service_disappears_with_its_agent(self):
        connect = self.connect or self.agent.coord
        with Agent("--node", "second", connect=connect, session_timeout=SHORT_SESSION) as second:
            second.put("/v1/agent/service/register", {"Name": "far", "Port": 9})
            wait_until("the first agent sees it", lambda: self.agent.healthy_ports("far") == [9])
            nodes = {node["Node"] for node in self.agent.get("/v1/catalog/nodes").json()}
            self.assertEqual(nodes, {self.agent.node, "second"})

            second.kill()

            killed = time.monotonic()
            wait_until("it goes with the session", lambda: self.agent.healthy_ports("far") == [])
            self.assertGreater(time.monotonic() - killed, 0.5)
            wait_until("its node goes too", lambda: len(self.agent.get("/v1/catalog/nodes").json()) == 1)

    def test_a_terminated_agent_leaves_at_once(self):
        connect = self.connect or self.agent.coord
        with Agent("--node", "second", connect=connect, session_timeout="30s") as second:
            second.put("/v1/agent/service/register", {"Name": "far", "Port": 9})
            wait_until("the first agent sees it", lambda: self.agent.healthy_ports("far") == [9])

            self.assertEqual(second.terminate(), 0)

            wait_until("it is gone long before its session could expire", lambda: self.agent.healthy_ports("far") == [])

    def test_an_agent_leaves_on_request_even_if_a_signal_would_not_make_it(self):
        connect = self.connect or self.agent.coord
        with tempfile.TemporaryDirectory() as folder:
            config = pathlib.Path(folder) / "roster.toml"
            config.write_text(f'''
node = "second"
leave_on_terminate = false
data_dir = "{folder}/data"
http.listen = ["127.0.0.1:0"]
dns.listen = ["127.0.0.1:0"]
coord = {{ connect = "{connect}", session_timeout = "30s" }}
''')
            with Agent(config=config) as second:
                second.put("/v1/agent/service/register", {"Name": "far", "Port": 9})
                wait_until("the first agent sees it", lambda: self.agent.healthy_ports("far") == [9])

                second.put("/v1/agent/leave")

                self.assertEqual(second.process.wait(15 * PATIENCE), 0, second.log())
                wait_until("it is gone long before its session could expire", lambda: self.agent.healthy_ports("far") == [])

    def test_two_signals_at_once_do_not_interrupt_leaving(self):
        with Agent() as agent:
            agent.process.send_signal(signal.SIGTERM)
            agent.process.send_signal(signal.SIGINT)

            self.assertEqual(agent.process.wait(15 * PATIENCE), 0, agent.log())

    def test_a_restart_within_the_session_timeout_is_invisible(self):
        connect = self.connect or self.agent.coord
        with Agent("--node", "second", connect=connect, session_timeout="15s") as second:
            second.put("/v1/agent/service/register", {"Name": "far", "Port": 9, "Check": {"TTL": "60s"}})
            second.put("/v1/agent/check/pass/service:far?note=fine")
            wait_until("the first agent sees it pass", lambda: self.agent.healthy_ports("far") == [9])
            before = self.agent.get("/v1/health/service/far")

            second.kill()
            second.start()
            wait_until("it knows its service", lambda: "far" in second.get("/v1/agent/services").json())
            wait_until("it is settled again", lambda: second.healthy_ports("far") == [9])

            after = self.agent.get("/v1/health/service/far")
            self.assertEqual(after.json(), before.json())
            self.assertEqual(after.index, before.index)

    def test_a_renamed_host_gives_up_its_old_name(self):
        with Agent("--node", "second", connect=self.connect or self.agent.coord, session_timeout=SHORT_SESSION) as second:
            second.put("/v1/agent/service/register", {"Name": "far", "Port": 9})
            second.kill()
            second.arguments[second.arguments.index("second")] = "third"
            second.start()

            wait_until("only the new name is left", lambda: [
                entry["Node"]["Node"] for entry in self.agent.get("/v1/health/service/far").json()] == ["third"])
            self.assertNotIn("second", [node["Node"] for node in self.agent.get("/v1/catalog/nodes").json()])

    def enterContext(self, context):  # unittest has this since Python 3.11, the version of Debian 12.
        value = context.__enter__()
        self.addCleanup(context.__exit__, None, None, None)
        return value


class OnTheEmbeddedCore(EndToEnd, unittest.TestCase):
    def test_the_servers_are_registered_as_the_service_consul(self):
        wait_until("the agent has registered its host", lambda: self.agent.addresses("consul.service.roster.internal") == ["127.0.0.1"])
        self.assertEqual(len(self.agent.get("/v1/health/service/consul?passing").json()), 1)

    def test_an_agent_restores_everything_when_it_restarts_with_its_core(self):
        self.register("web", Check={"TTL": "60s", "Status": "passing"})
        self.agent.put("/v1/kv/kept", b"yes")
        wait_until("it is there", lambda: self.agent.healthy_ports("web") == [8080])

        self.agent.kill()
        self.agent.start()

        wait_until("it is there again", lambda: self.agent.healthy_ports("web") == [8080])
        self.assertEqual(self.agent.get("/v1/kv/kept?raw").body, b"yes")

    def test_keys_can_be_read_as_soon_as_the_agent_is_ready(self):
        """They take longer to load than the catalog."""
        for number in range(10):
            self.agent.put("/v1/txn", [{"KV": {"Verb": "set", "Key": f"{number}/{key}/a/b/c/d/e/f/g/h", "Value": "eWVz"}} for key in range(64)])
        self.agent.terminate()

        self.agent.start()

        self.assertEqual(self.agent.get("/v1/kv/9/63/a/b/c/d/e/f/g/h?raw").body, b"yes")


class OnApacheZooKeeper(EndToEnd, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        needs.packages("zookeeper", "python3-kazoo")
        cls.ensemble = zookeeper()
        cls.server = cls.ensemble.__enter__()
        cls.count = 0

    @classmethod
    def tearDownClass(cls):
        cls.ensemble.__exit__(None, None, None)

    def setUp(self):
        # All tests share one ensemble, as in practice, but each has its own chroot.
        OnApacheZooKeeper.count += 1
        from kazoo.client import KazooClient
        client = KazooClient(self.server)
        client.start(15 * PATIENCE)
        client.ensure_path(f"/test-{self.count}")
        client.stop()
        client.close()
        self.connect = f"{self.server}/test-{self.count}"
        super().setUp()


if __name__ == "__main__":
    cases.main()
