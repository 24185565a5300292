#!/usr/bin/python3
"""The xDS server, with Debian's grpcio, Envoy, and streams that misbehave. xds_clients_test.py has the other clients."""

import contextlib
import pathlib
import queue
import resource
import signal
import socket
import stat
import subprocess
import tempfile
import unittest

import grpc

import cases
import needs
import xds_clients
from fake_sites import FakeSites
from roster import BINARY, PATIENCE, Agent, free_port, pause, wait_until
from systemd_host import InstalledAgent
from xds_clients import CLUSTERS, ENDPOINTS, METHOD, Client, Server, Stream, ask_once, now, request, running_envoy

CONFIG = """
node = "{node}"
address = "127.0.0.1"
data_dir = "{folder}/data"
dns.listen = ["127.0.0.1:0"]
http.listen = ["127.0.0.1:0"]
{more}
"""
AS_NOBODY = ("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups")


class Case(unittest.TestCase):
    def setUp(self):
        self.agent = self.start()

    def start(self, node="one", more="", connect=None):
        """The agent gets its socket as the service does, without a setting."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        folder.chmod(0o755)
        coord = f'coord.connect = "{connect}"' if connect else f'coord.listen = ["127.0.0.1:{free_port()}"]'
        (folder / "roster.toml").write_text(CONFIG.format(node=node, folder=folder, more=f"{coord}\n{more}"))
        agent = self.enterContext(Agent(config=folder / "roster.toml", data_dir=folder / "data", env={"RUNTIME_DIRECTORY": str(folder)}))
        agent.xds = folder / "xds.sock"
        agent.wait_for_node(node)
        return agent

    def roster(self, *words, code=0):
        ran = subprocess.run([BINARY, *words, "--http-addr", f"127.0.0.1:{self.agent.http_port}"], capture_output=True, text=True,
                             timeout=60 * PATIENCE, check=False)
        self.assertEqual(ran.returncode, code, ran.stdout + ran.stderr)
        return ran

    def register(self, name, port, *tags, service="web", agent=None, **more):
        (agent or self.agent).put("/v1/agent/service/register", {"Name": service, "ID": name, "Port": port, "Tags": tags, **more})

    def subscribers(self, service="web"):
        reply = self.agent.get(f"/v1/roster/clients/{service}")
        return reply.json()["Subscribers"] if reply.status == 200 else []

    def problems(self, agent=None):
        """Returns the section of `roster status` for each problem."""
        overview = (agent or self.agent).get("/v1/roster/overview").json()
        return {line["Problem"]: section for section, lines in overview.items() if isinstance(lines, list)
                for line in lines if isinstance(line, dict) and line.get("Problem", "").startswith("xds")}


class Follows:
    """What every client does. `kind` is one of xds_clients.KINDS."""

    def serve(self, name, *tags, service="web", **more):
        server = self.enterContext(Server(name))
        self.register(name, server.port, "grpc", *tags, service=service, **more)
        return server

    def client(self, name, agent=None):
        return self.enterContext(Client(self.kind, f"xds:///{name}", (agent or self.agent).xds))

    def count_connections(self, server):
        return len(subprocess.check_output(["ss", "-Htn", "state", "established", f"sport = {server.port}"]).splitlines())

    def test_it_follows_new_instances_splits_drains_and_a_restart_of_the_agent(self):
        near = self.start("near", connect=self.agent.coord)
        old = self.serve("old", "blue")
        client = self.client("web", near)
        client.await_answers("old")
        begin = now()

        self.serve("new", "green")
        client.await_answers("old", "new")
        self.assertEqual([row["Node"] for row in wait_until("it is listed", self.subscribers)], ["near"])

        self.roster("split", "web", "green=20")
        self.assertIn(client.next_calls(400)["new"], range(30, 141))  # 80, and six standard deviations
        self.assertNotIn("xDS", self.roster("split", "web", "blue=0", "green=100").stderr)
        self.assertEqual(client.next_calls(40), {"new": 40})
        if self.kind != "envoy":  # Envoy may keep an idle connection for a while.
            wait_until("it has closed its connection", lambda: self.count_connections(old) == 0)
        self.roster("split", "web", "--end")
        client.await_answers("old", "new")

        self.assertEqual(near.terminate(), 0)
        self.assertEqual(client.next_calls(40).keys(), {"old", "new"})
        near.start()
        wait_until("it has come back", self.subscribers, 30)
        self.assertNotIn("xDS", self.roster("drain", "new", "--force").stderr)
        self.assertEqual(client.next_calls(40), {"old": 40})
        self.assertEqual(client.failures(begin), [])
        self.assertEqual(near.get("/metrics").body.count(b"\nroster_xds_rejections_total 0\n"), 1)


class GrpcFollows(Follows):
    def test_calls_fail_at_once_without_a_primary_and_never_reach_the_former_one(self):
        client = self.client("Primary.db:5432")
        client.await_answers("!")
        first = self.serve("first", "primary", service="db")
        second = self.serve("second", service="db")
        client.await_answers("first")

        self.register("first", first.port, service="db")
        client.await_answers("!")
        self.register("second", second.port, "primary", service="db")

        client.await_answers("second")
        self.assertEqual([failure for failure in client.failures() if "DEADLINE" in failure.upper()], [])

    def test_it_uses_a_stand_by_only_while_the_others_refuse(self):
        first = self.enterContext(Server("first"))
        self.register("first", first.port, Check={"TTL": "1h", "Status": "passing"})
        self.serve("spare", Meta={"dns-priority": "2"})
        client = self.client("web.service.roster.internal")
        client.await_answers("first")

        pause(self.agent.process)
        self.addCleanup(self.agent.process.send_signal, signal.SIGCONT)
        first.stop()

        client.await_answers("spare")

        self.agent.process.send_signal(signal.SIGCONT)
        self.serve("second")
        client.await_answers("second")


class DebiansPython(GrpcFollows, Case):
    kind = "debian"

    @needs.root
    def test_a_user_without_the_right_is_told_so_until_it_is_granted(self):
        self.agent = self.start("strict", '[[grant]]\nuser = "*"\nmay = []')
        self.serve("secret")
        client = self.enterContext(Client(self.kind, "xds:///web", self.agent.xds, prefix=AS_NOBODY))
        client.await_answers("!")
        self.assertIn('user = "nobody"', client.failures()[-1])
        self.assertEqual(self.subscribers(), [])

        strict = self.agent.config.read_text()
        for text, answer in (strict + '[[grant]]\nuser = "nobody"\nmay = ["read"]', "secret"), (strict, "!"):
            self.agent.config.write_text(text)
            self.roster("reload")
            client.await_answers(answer)


class Envoy(Follows, Case):
    kind = "envoy"

    def client(self, name, agent=None):
        port = free_port()
        self.enterContext(running_envoy(port, (agent or self.agent).xds, cluster=name))
        return self.enterContext(Client(self.kind, f"127.0.0.1:{port}"))

    def test_it_gets_the_cluster_of_a_new_service_and_the_protocol_of_its_tag(self):
        client = self.client("web")
        client.await_answers("!")
        server = self.enterContext(Server("new"))
        self.register("new", server.port)
        wait_until("Envoy has the cluster", self.subscribers)
        self.assertNotIn("new", client.next_calls(5))

        self.register("new", server.port, "grpc")
        client.await_answers("new")
        self.roster("drain", "new", "--force")
        client.await_answers("!")


class Lists(Case):
    def ports(self, name, agent=None):
        """Returns the ports with the first priority, or else the reason."""
        found = ask_once((agent or self.agent).xds, name)
        return found if isinstance(found, str) else sorted(one.port for one in found if one.priority == 0)

    def test_a_name_may_have_tags_a_port_and_a_site(self):
        self.register("a", 1001, "v1.2", "blue", Address="192.0.2.1", Ports=[{"Name": "grpc", "Port": 50051}])
        self.register("b", 1002, "v1", Address="2001:db8::2")
        self.register("named", 1003, Address="web.example")
        with FakeSites(self.agent, west=5) as sites:
            sites.put("west", "web", "192.0.2.9", 1009)
            wait_until("the other site is known", lambda: self.ports("web.service.west") == [1009])
            expected = {"WEB": [1001, 1002], "web:80": [1001, 1002], "web:50051": [50051], "v1.2.web": [1001], "v1.web.service": [1002],
                        "blue.web.service.dc1.roster.internal.:80": [1001], "web.service.all.roster.internal": [1001, 1002, 1009]}
            self.assertEqual({name: self.ports(name) for name in expected}, expected)
            for name in ("", "wbe", "red.web", "web.service.north", "web:0", "\0", "*"):
                self.assertIsInstance(self.ports(name), str, name)

    def test_a_service_fails_over_to_another_site(self):
        self.register("a", 1001, Address="192.0.2.1")
        with FakeSites(self.agent, west=5) as sites, Stream(self.agent.xds, ["web"]) as stream:
            self.assertEqual([one.port for one in stream.receive()["web"]], [1001])
            sites.put("west", "web", "192.0.2.9", 1009)
            sites.add_rule("web")
            self.assertEqual([(one.port, one.priority) for one in stream.receive()["web"]], [(1001, 0), (1009, 1)])
            self.agent.put("/v1/roster/drain/a")
            self.assertEqual([(one.port, one.priority) for one in stream.receive()["web"]], [(1009, 0)])

    def test_a_drained_id_does_not_hide_a_serving_one_on_the_same_port(self):
        for name in ("a", "b", "c"):
            self.register(name, 1001, Address="192.0.2.1")
        self.roster("drain", "a", "--force")

        self.assertEqual(ask_once(self.agent.xds, "web"), [("192.0.2.1", 1001, 0, 2)])
        assignment, = self.agent.request("POST", "/v3/discovery:endpoints", {"resource_names": ["web"]}).json()["resources"]
        self.assertEqual([one["health_status"] for locality in assignment["endpoints"] for one in locality["lb_endpoints"]], ["HEALTHY"])

    def test_an_agent_that_follows_a_part_follows_what_is_subscribed(self):
        self.register("a", 1001, Address="192.0.2.1")
        asking = self.start("asking", f'catalog = {{ follow = "asked", servers = ["http://127.0.0.1:{self.agent.http_port}"] }}', self.agent.coord)
        with Stream(asking.xds, [], CLUSTERS) as clusters, Stream(asking.xds, ["web"]) as web, Stream(asking.xds, ["later"]) as later:
            self.assertEqual(list(clusters.receive()), ["web"])
            self.assertEqual(len(web.receive()["web"]), 1)
            self.assertIsInstance(later.receive()["later"], str)

            self.register("b", 1002, Address="192.0.2.2")
            self.register("c", 1003, Address="192.0.2.3", service="later")

            self.assertEqual(len(web.receive()["web"]), 2)
            self.assertEqual(len(later.receive()["later"]), 1)
            self.assertEqual(list(clusters.receive()), ["later", "web"])

            with FakeSites(self.agent, west=5) as sites:
                sites.put("west", "far", "192.0.2.9")
                sites.add_rule("far")
                self.assertEqual(list(clusters.receive()), ["far", "later", "web"])

    def test_without_the_core_a_host_corrects_its_own_instances(self):
        near = self.start("near", connect=self.agent.coord)
        self.register("own", 1001, Address="192.0.2.1", agent=near)
        self.register("other", 1002, Address="192.0.2.2")
        wait_until("both are known", lambda: self.ports("web", near) == [1001, 1002])
        with Stream(near.xds, ["web"]) as stream:
            stream.receive()
            self.agent.kill()
            near.request("PUT", "/v1/roster/drain/own")
            self.assertEqual([one.port for one in stream.receive()["web"]], [1002])

    def test_an_agent_that_leaves_does_not_take_its_instances_from_its_own_clients(self):
        near = self.start("near", "leave_on_terminate = true", self.agent.coord)
        self.register("own", 1001, Address="192.0.2.1", agent=near)
        wait_until("it is known", lambda: self.ports("web") == self.ports("web", near) == [1001])
        with Stream(near.xds, ["web"]) as stream:
            stream.receive()
            self.assertEqual(near.terminate(), 0)
            self.assertRaisesRegex(AssertionError, "closed", stream.receive)
        wait_until("other hosts have dropped it", lambda: self.ports("web") != [1001])

    def test_nothing_is_sent_before_the_catalog_is_known(self):
        self.register("a", 1001, Address="192.0.2.1")
        path = self.agent.xds.with_name("late.sock")
        pause(self.agent.process)
        self.addCleanup(self.agent.process.send_signal, signal.SIGCONT)
        late = Agent("--node", "late", connect=self.agent.coord, env={"ROSTER_XDS_LISTEN": f"unix:{path}"}).start(wait=False)
        self.addCleanup(late.stop)
        wait_until("it listens", lambda: "protocol=xds" in late.log())

        with Stream(path, ["web"]) as stream:
            self.agent.process.send_signal(signal.SIGCONT)
            self.assertEqual([one.port for one in stream.receive()["web"]], [1001])


class Drains(Case):
    def setUp(self):
        super().setUp()
        for number in range(1, 5):
            self.register(str(number), 1000 + number, "odd" if number % 2 else "even", Address=f"192.0.2.{number}")
        self.stream = self.enterContext(Stream(self.agent.xds, ["web"]))
        self.stream.receive()
        self.stream.acknowledge()
        wait_until("it is listed", self.subscribers)

    def progress(self, instance):
        reply = self.agent.get(f"/v1/roster/drain/{instance}").json()
        return "lapsed" if reply.get("LapsedClients") else "awaited" if reply.get("OnlyClients") else "unknown" if reply["Waits"] else "done"

    def await_progress(self, instance, expected):
        wait_until(f"the drain is {expected}", lambda: self.progress(instance) == expected, 30, every=0.1)

    def test_a_silent_client_is_awaited_once_and_again_after_it_has_acknowledged(self):
        drained = self.roster("drain", "1", "--wait", "3s")
        self.assertIn("xDS client of user", drained.stderr)
        self.assertNotIn("no more new clients", drained.stdout)
        self.assertIn("xDS client of user", self.roster("split", "web", "odd=10", "--wait", "3s").stderr)
        self.assertIn("xDS client of user", self.roster("drain", "1", "--wait", "10m").stderr)
        self.await_progress("1", "lapsed")
        wait_until("status has a notice", lambda: self.problems() == {"xds_client_behind": "Notices"})
        self.roster("status")

        self.agent.put("/v1/roster/drain/2")
        self.await_progress("2", "lapsed")
        while len(self.stream.receive()["web"]) > 2:
            pass
        self.stream.acknowledge()
        self.await_progress("2", "done")
        wait_until("the notice is gone", lambda: not self.problems())

        self.agent.put("/v1/roster/drain/3")
        self.await_progress("3", "awaited")
        self.stream.__exit__()
        self.await_progress("3", "done")

    def test_a_silent_client_does_not_fail_a_drain_that_also_waits_for_connections(self):
        self.register("local", self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1])
        self.assertIn("xDS client of user", self.roster("drain", "local", "--connections", "--wait", "5s").stderr)

    def test_a_client_that_rejects_a_list_is_named_and_not_awaited(self):
        self.agent.put("/v1/roster/drain/1")
        self.stream.receive()
        self.stream.reject("no \x1b[2J thanks")

        self.await_progress("1", "lapsed")
        status = wait_until("status has the reason", lambda: "thanks" in (said := self.roster("status").stdout) and said)
        self.assertNotIn("\x1b", status)
        self.assertRegex(self.roster("services", "web", "--clients").stdout, "xDS, user .* rejects")

    def test_a_name_with_a_star_is_no_pattern(self):
        with Stream(self.agent.xds, ["wbe", "w*"]):
            wait_until("it is listed", lambda: self.subscribers("wbe"))
            self.stream.__exit__()
            wait_until("the pattern does not count as one", lambda: not self.subscribers("web"))


class Misuse(Case):
    def status_of(self, *messages, method=METHOD, **options):
        """Sends the messages on a stream of grpcio, and returns the code with which the agent ends it."""
        waiting = queue.SimpleQueue()
        self.addCleanup(waiting.put, None)
        for message in messages:
            waiting.put(message)
        with grpc.insecure_channel(f"unix:{self.agent.xds}") as channel:
            call = channel.stream_stream(method)(iter(waiting.get, None), timeout=30 * PATIENCE, **options)
            with contextlib.suppress(grpc.RpcError):
                list(call)
            return call.code().name

    def test_a_stream_that_breaks_a_rule_ends_with_a_status(self):
        self.assertEqual(self.status_of(request(ENDPOINTS, ["web"]), None), "OK")
        self.assertEqual(self.status_of(method=METHOD.replace("Stream", "Delta")), "UNIMPLEMENTED")
        self.assertEqual(self.status_of(request(ENDPOINTS, ["w" * 1000]), compression=grpc.Compression.Gzip), "UNIMPLEMENTED")
        self.assertEqual(self.status_of(b"\x1a\x7fshort"), "INVALID_ARGUMENT")
        self.assertEqual(self.status_of(request(ENDPOINTS, ["w" * 1025])), "INVALID_ARGUMENT")
        self.assertEqual(self.status_of(bytes(3 << 20)), "RESOURCE_EXHAUSTED")
        self.assertEqual(self.status_of(request(CLUSTERS, map(str, range(100_001)))), "RESOURCE_EXHAUSTED")
        wait_until("status has a notice", lambda: self.problems() == {"xds_client_refused": "Notices"})

    def test_other_protocols_are_closed(self):
        with socket.socket(socket.AF_UNIX) as client:
            client.connect(str(self.agent.xds))
            client.settimeout(15 * PATIENCE)
            client.sendall(b"GET / HTTP/1.1\r\nHost: roster\r\n\r\n")
            self.assertLess(len(client.makefile("rb").read()), 100)

    def test_a_client_that_does_not_read_holds_up_nobody_and_gets_the_newest_list_later(self):
        names = [f"web:{'0' * zeros}1" for zeros in range(300)]  # Each response has about 80 kB.
        self.register("a", 1, Address="192.0.2.1")
        with Stream(self.agent.xds, names) as deaf, Stream(self.agent.xds, ["web"], window=0), Stream(self.agent.xds, ["web"]) as prompt:
            prompt.receive()
            for port in range(2, 42):
                self.register("a", port, Address="192.0.2.1")
                self.assertEqual(prompt.receive()["web"][0].port, port)

            ports = []
            while 41 not in ports:
                ports.append(deaf.receive()["web:1"][0].port)
            self.assertLess(len(ports), 20)

    def test_a_user_has_a_limit_of_connections(self):
        resource.setrlimit(resource.RLIMIT_NOFILE, [resource.getrlimit(resource.RLIMIT_NOFILE)[1]] * 2)

        def is_served(client):
            client.connect(str(self.agent.xds))
            client.settimeout(15 * PATIENCE)
            return client.recv(100) != b""

        clients = [self.enterContext(socket.socket(socket.AF_UNIX)) for _ in range(4097)]
        self.assertEqual([is_served(client) for client in clients], [True] * 4096 + [False])
        clients[0].close()
        wait_until("there is room again", lambda: is_served(self.enterContext(socket.socket(socket.AF_UNIX))))


class Sockets(Case):
    def test_every_user_may_connect_and_tcp_is_added_on_loopback(self):
        port = free_port()
        agent = self.start("tcp", f'xds.listen = ["127.0.0.1:{port}"]')
        self.register("a", 1001, Address="192.0.2.1", agent=agent)

        self.assertEqual(stat.S_IMODE(agent.xds.stat().st_mode), 0o666)
        self.assertEqual([ask_once(where, "web") for where in (agent.xds, ("127.0.0.1", port))], [[("192.0.2.1", 1001, 0, 1)]] * 2)
        self.assertFalse(self.start("off", "xds.listen = []").xds.exists())

    def test_a_socket_that_cannot_be_opened_does_not_stop_the_agent(self):
        agent = self.start("blocked", f'xds.listen = ["unix:{self.agent.xds}", "unix:/nonexistent/xds.sock", "127.0.0.1:{self.agent.http_port}"]')

        wait_until("status reports it", lambda: self.problems(agent) == {"xds_not_listening": "Wrong"})
        self.assertIsInstance(ask_once(agent.xds, "web"), str)
        agent.terminate()
        self.assertTrue(self.agent.xds.exists())

    def test_an_address_that_other_hosts_could_reach_is_refused(self):
        for address, code in ("0.0.0.0:8502", 1), ("10.0.0.1:8502", 1), ("8502", 1), ("[::1]:8502", 0):
            self.agent.config.write_text(f'[xds]\nlisten = ["{address}"]\n')
            ran = subprocess.run([BINARY, "validate", self.agent.config], capture_output=True, text=True, check=False)
            self.assertEqual((ran.returncode, "roster.toml:2:" in ran.stdout + ran.stderr), (code, code != 0), address)


class Service(InstalledAgent):
    def test_new_channels_of_any_user_wait_while_the_agent_restarts(self):
        self.host.run("systemctl", "start", "roster")
        server = self.enterContext(Server("web-1", prefix=self.host.entered()))
        self.host.run("/host/usr/local/bin/roster", "register", "--name", "web", "--port", str(server.port))
        call = ["env", "GRPC_XDS_BOOTSTRAP=/host/usr/local/share/roster/xds.json", *AS_NOBODY, "/usr/bin/python3", "-c", xds_clients.HELLO.read_text(),
                "call", "xds:///web"]
        wait_until("it answers", lambda: self.host.run(*call, check=False).stdout == "web-1\n", every=0.5)

        self.host.write("/etc/systemd/system/roster.service.d/slow.conf", "[Service]\nExecStartPre=+sh -c 'until [ -e /run/go ]; do sleep 0.1; done'\n")
        self.host.run("sh", "-c", "systemctl daemon-reload && systemctl restart --no-block roster")
        wait_until("no agent runs", lambda: self.show("SubState") == "start-pre")
        with self.host.popen(*call, stdout=subprocess.PIPE) as caller:
            wait_until("its connection waits", lambda: self.host.run("ss", "-Hlx", f"src {xds_clients.SOCKET}").stdout.split()[2:3] == ["1"])
            self.host.run("touch", "/run/go")
            self.assertEqual(caller.communicate()[0], "web-1\n")


if __name__ == "__main__":
    cases.main()
