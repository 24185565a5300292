#!/usr/bin/python3
"""An agent that follows only what its host asks for, beside one that follows all. Their answers must not differ."""

import concurrent.futures
import contextlib
import http.client
import json
import pathlib
import re
import select
import shutil
import signal
import socket
import socketserver
import struct
import subprocess
import tempfile
import threading
import time
import unittest

from kazoo.client import KazooClient
import cases
from readings import metric
from roster import BINARY, ROOT, Agent, free_port, pause, wait_until, zookeeper

DOMAIN = "roster.internal"
CONFIG = """
node = "{node}"
address = "127.0.5.{number}"
zone = "{zone}"
data_dir = "{folder}/data"
{more}
[http]
listen = ["127.0.0.1:{port}"]
[dns]
listen = ["127.0.0.1:0"]
{dns}
[[dns.record]]
name = "shop"
cname = "aliased.service"
[coord]
session_timeout = "40s"
{coord}
"""


def followed(agent):
    return metric(agent, "roster_catalog_services")


class SlowLink(socketserver.ThreadingTCPServer):
    """Passes connections on to a server, whose replies arrive `delay` seconds late."""

    daemon_threads, delay = True, 0

    def __init__(self, server):
        super().__init__(("127.0.0.1", 0), None)
        self.target, self.address = server.rsplit(":", 1), f"127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()

    def finish_request(self, request, _):
        with contextlib.suppress(OSError), socket.create_connection(self.target) as server:
            while True:
                source = select.select([request, server], [], [])[0][0]
                if not (data := source.recv(1 << 16)):
                    return
                time.sleep(self.delay if source is server else 0)
                (request if source is server else server).sendall(data)

    def server_close(self):
        self.shutdown()
        super().server_close()


class Cluster(unittest.TestCase):
    """`server` follows all, and has most services. `sparing` follows what it is asked for."""

    def agent(self, node, coord, more="", dns="", zone="a"):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="roster-following-"))
        self.addCleanup(shutil.rmtree, folder, ignore_errors=True)
        self.count = getattr(self, "count", 0) + 1
        config = folder / "roster.toml"
        config.write_text(CONFIG.format(node=node, number=self.count, zone=zone, folder=folder, more=more, port=free_port(), dns=dns, coord=coord))
        agent = Agent(config=config, data_dir=folder / "data")
        self.addCleanup(agent.stop)
        return agent.start(follow="all")

    def start_server(self, connect=None):
        coord = f'connect = "{connect}"' if connect else f'listen = ["127.0.0.1:{free_port()}"]'
        self.server = self.agent("server", coord, zone="b")
        return self.server

    def member(self, node, more="", **options):
        return self.agent(node, f'connect = "{self.server.coord}"', more, **options)

    def sparing(self, settings="", node="sparing", servers=None, more="", **options):
        urls = [f"http://127.0.0.1:{port}" for port in servers or [self.server.http_port]]
        return self.member(node, f'{more}\n[catalog]\nfollow = "asked"\nservers = {json.dumps(urls)}\n{settings}', **options)

    @staticmethod
    def register(agent, service, number=1, **more):
        agent.put("/v1/agent/service/register", {"Name": service, "ID": f"{service}-{number}", "Address": f"127.0.6.{number}", "Port": 80, **more})

    @staticmethod
    def addresses(agent, service):
        return agent.addresses(f"{service}.service.{DOMAIN}")

    def ask_until_followed(self, agent, service):
        before = followed(agent)
        wait_until(f"{service} is followed", lambda: self.addresses(agent, service) and followed(agent) > before)


class SameAnswers(Cluster):
    def fill(self, names):
        """Gives every name a service of its own, so that each question is a first one."""
        other = self.member("Other.rack1")
        for name in names:
            self.register(self.server, name, 1, Tags=["v1", "eu"], Meta={"path": "/"}, TaggedAddresses={"admin": {"Address": "127.0.7.1", "Port": 81}})
            self.register(other, name, 2, Tags=["v1"])
            self.register(other, name, 3, Check={"TTL": "1h", "Status": "critical"})
        return other

    def test_every_kind_of_name_is_answered_at_the_first_question(self):
        self.start_server()
        forms = [("{}.service", "A"), ("{}.service", "AAAA"), ("{}.service", "SRV"), ("{}.service.dc1", "A"), ("v1.{}.service", "A"),
                 ("eu.v1.{}.service", "SRV"), ("no.{}.service", "A"), ("_{}._tcp", "SRV"), ("_{}._eu.service", "SRV"), ("_{}._tcp", "PTR"),
                 ("_v1._sub._{}._tcp", "PTR"), ("{0}-1\\@server._{0}._tcp", "TXT"), ("_admin._tcp.{}.service", "SRV"), ("{}.one", "A"), ("{}.query", "A")]
        names = [f"s{number}" for number in range(len(forms))]
        other = self.fill([*names, "aliased", "MixedCase", "over-tcp"])
        self.register(other, "pointed", 9)
        other.put("/v1/agent/service/register", {"Name": "named", "Address": "db.example.com", "Port": 1})
        self.server.put("/v1/query", {"Name": names[-1], "Service": {"Service": names[-1], "Tags": ["v1"]}})
        questions = [(f"{form.format(name)}.{DOMAIN}", type) for (form, type), name in zip(forms, names, strict=True)]
        questions += [(f"{name}.{DOMAIN}", type) for name, type in [
            ("shop", "A"), ("mixedcase.SERVICE", "A"), ("named.service", "A"), ("other.rack1.node", "A"), ("server.node", "A"), ("nobody.node", "A"),
            ("nothing.service", "A"), ("v1.nothing.service", "A"), ("nothing.query", "A"), ("_v1.service", "A"), ("_services._dns-sd._udp", "PTR"),
            ("consul.service", "A")]]
        questions += [("9.6.0.127.in-addr.arpa", "PTR"), ("2.5.0.127.in-addr.arpa", "PTR"), ("99.6.0.127.in-addr.arpa", "PTR"),
                      ("6.0.127.in-addr.arpa", "PTR"), (f"over-tcp.service.{DOMAIN}", "A", "+tcp")]
        full, sparing = self.member("full"), self.sparing()
        wait_until("it knows the server", lambda: followed(sparing) == 1)

        for question in questions:
            with self.subTest(question):
                got, expected = sparing.dig(*question, "+additional"), full.dig(*question, "+additional")
                self.assertEqual((got[0], sorted(got[1])), (expected[0], sorted(expected[1])))
        self.assertEqual(full.addresses(f"s0.service.{DOMAIN}"), ["127.0.6.2"], "its own zone, not the server's")
        self.assertEqual(metric(sparing, "roster_following_failures_total"), 0)

    def test_every_read_over_http_has_the_same_reply(self):
        self.start_server()
        self.fill(["web"])
        self.server.put("/v1/query", {"Name": "front", "Service": {"Service": "web"}})
        full, sparing = self.member("full"), self.sparing()
        wait_until("all know all hosts", lambda: all(len(agent.get("/v1/catalog/nodes").json()) == 4 for agent in (full, sparing)))
        wait_until("there is a master", lambda: all(agent.get("/v1/roster/overview").json()["Core"]["Servers"] for agent in (full, sparing)))
        # These tell about the agent that is asked, or about the time.
        own = re.compile(r"/metrics|/v1/agent/(?!members)|/v1/roster/(clients|cluster|core|events|excerpt|hosts|journal|page/(changes|pulse))"
                         r"|/v1/snapshot|/v1/status")
        sources = [ROOT / "http/routes.cpp", *sorted(ROOT.glob("modules/**/*.cpp"))]
        patterns = re.findall(r'\{\.pattern = "([^"]+)",\s*\.get', "".join(path.read_text() for path in sources))
        paths = [pattern + end for pattern in patterns if not own.match(pattern) for end in (("web", "server") if pattern.endswith("/") else ("",))]
        paths += ["/v1/health/state/critical", "/v1/query/front/execute", "/v1/health/service/web?explain&passing", "/v1/roster/drain/web-2",
                  "/v1/roster/drain?node=server", "/v1/roster/page/instances?service=web", "/v1/catalog/service/nothing"]
        self.assertGreater(len(paths), 80)

        def read(agent, path):
            reply = agent.get(path)
            return reply.status, re.sub(rb'"(Now|Since|Until|Cached)Ms":\d+|\b(full|sparing)\b', b"", reply.body)
        for path in paths:
            with self.subTest(path):
                try:  # Findings about the critical instance may arrive between two reads.
                    wait_until(path, lambda path=path: read(sparing, path) == read(full, path), 1)
                except AssertionError:
                    self.assertEqual(read(sparing, path), read(full, path))

    def test_the_journal_and_the_event_stream_are_the_servers(self):
        self.start_server()
        sparing = self.sparing()
        connection = http.client.HTTPConnection("127.0.0.1", sparing.http_port, timeout=30)
        self.addCleanup(connection.close)
        connection.request("GET", "/v1/roster/events")
        stream = connection.getresponse()

        self.register(self.server, "news")

        events = (json.loads(line[5:]) for line in stream if line.startswith(b"data:"))
        self.assertTrue(next(event for event in events if event.get("Name") == "news"))
        self.assertIn(b'"news"', sparing.get("/v1/roster/journal").body)
        self.assertEqual(metric(sparing, "roster_following_wanted"), 0)

    def test_a_cname_of_another_server_may_lead_to_a_service_that_is_not_followed(self):
        self.start_server()
        self.register(self.server, "web")
        upstream = self.member("upstream", 'domain = "example"', dns=f'[[dns.record]]\nname = "www"\ncname = "web.service.{DOMAIN}."')
        sparing = self.sparing(dns=f'[dns.forward]\nservers = ["127.0.0.1:{upstream.dns_port}"]')

        self.assertEqual(sparing.addresses("www.example"), ["127.0.6.1", f"web.service.{DOMAIN}."])

    def test_what_is_written_through_it_is_read_at_once(self):
        self.start_server()
        sparing = self.sparing()
        for number in range(1, 11):
            self.register(sparing, f"own{number}")
            self.assertEqual(sparing.healthy_ports(f"own{number}"), [80])
            self.assertIn(f"own{number}", sparing.get("/v1/catalog/services").json())
            sparing.put("/v1/catalog/register", {"Node": "box", "Address": "127.0.8.1", "Service": {"Service": "printer", "Port": number}})
            self.assertEqual(sparing.healthy_ports("printer"), [number])

    def test_a_service_is_not_older_than_the_list_of_all_checks_that_was_read_before(self):
        self.start_server()
        self.register(self.server, "web", Check={"TTL": "1h", "Status": "passing"})
        core = self.enterContext(SlowLink(self.server.coord))
        sparing = self.agent("sparing", f'connect = "{core.address}"',
                             f'[catalog]\nfollow = "asked"\nalways = ["web"]\nservers = ["http://127.0.0.1:{self.server.http_port}"]')
        wait_until("it follows web", lambda: followed(sparing) == 2)
        core.delay = 0.02

        for verb, status, ports in [("fail", "critical", []), ("pass", "passing", [80])] * 2:
            self.server.put(f"/v1/agent/check/{verb}/service:web-1")
            wait_until("the list has it", lambda status=status: b"web-1" in sparing.get(f"/v1/health/state/{status}").body)
            self.assertEqual(sparing.healthy_ports("web"), ports)

    def test_it_drains_and_binds_sessions_to_other_hosts(self):
        self.start_server()
        self.register(self.server, "web", Check={"TTL": "1h", "Status": "passing"})
        sparing = self.sparing()

        sparing.put("/v1/session/create", {"Node": "server", "Checks": ["serfHealth", "service:web-1"]})
        self.assertEqual(sparing.put("/v1/roster/drain/web-1").json()["Node"], "server")

        wait_until("it is out", lambda: self.addresses(self.server, "web") == [])


class WhatIsFollowed(Cluster):
    def setUp(self):
        self.start_server()

    def test_a_service_is_followed_from_the_second_question_until_nobody_asks(self):
        for service in "web", "db":
            self.register(self.server, service)
        sparing = self.sparing('keep = "5s"')
        wait_until("it knows the server", lambda: followed(sparing) == 1)

        self.assertEqual(self.addresses(sparing, "db"), ["127.0.6.1"])
        self.assertEqual(metric(sparing, "roster_following_wanted"), 0)
        self.ask_until_followed(sparing, "web")
        asked = metric(sparing, "roster_following_asked_total")
        self.register(self.server, "web", 2)
        wait_until("the change has come", lambda: len(self.addresses(sparing, "web")) == 2)
        self.assertEqual(metric(sparing, "roster_following_asked_total"), asked)

        wait_until("it is given up", lambda: followed(sparing) == 1)
        self.assertEqual(len(self.addresses(sparing, "web")), 2)

    def test_only_the_nodes_of_followed_instances_are_followed(self):
        hosts = [self.member(f"host{number}") for number in (1, 2)]
        self.register(hosts[0], "web")
        sparing = self.sparing('always = ["w*"]')
        wait_until("its own, the server's and one more", lambda: metric(sparing, "roster_catalog_nodes") == 3)

        hosts[0].put("/v1/agent/maintenance?enable=true")
        wait_until("the instance is out", lambda: self.addresses(sparing, "web") == [])
        hosts[0].put("/v1/agent/service/deregister/web-1")
        wait_until("the node is given up", lambda: metric(sparing, "roster_catalog_nodes") == 2)

    def test_a_blocking_query_waits_for_a_service_that_does_not_exist_yet(self):
        sparing = self.sparing()
        index = sparing.get("/v1/health/service/late").index
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = pool.submit(sparing.get, f"/v1/health/service/late?index={index}&wait=25s")
            wait_until("it waits", lambda: metric(sparing, "roster_http_waiting_queries") == 1 or waiting.done())
            self.register(self.server, "late")
        wait_until("it is followed", lambda: followed(sparing) == 2)
        self.assertEqual(sparing.healthy_ports("late"), [80])

    def test_a_sink_gets_all_instances_at_once_also_after_a_reload(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for service, number in ("web-a", 1), ("web-a", 2), ("db", 3), ("db", 4):
            self.register(self.server, service, number)

        def sink(services):
            return f'[[sink]]\nname = "log"\nkind = "exec"\nservices = ["{services}"]\ncommand = ["/bin/sh", "-c", "(cat; echo) >>{folder}/log"]\n'

        def seen():
            text = (folder / "log").read_text() if (folder / "log").exists() else ""
            return [sorted(set(re.findall(r"127\.0\.6\.(\d)", line))) for line in text.splitlines() if line]
        sparing = self.sparing(sink("web-*"))
        wait_until("it has run", seen)
        self.register(self.server, "web-b", 5)
        wait_until("a new service matches", lambda: seen()[-1] == ["1", "2", "5"])
        sparing.config.write_text(sparing.config.read_text().replace(sink("web-*"), sink("db")))
        sparing.put("/v1/agent/reload")
        wait_until("it has the other one", lambda: seen()[-1] == ["3", "4"])

        self.assertEqual({tuple(one) for one in seen()}, {("1", "2"), ("1", "2", "5"), ("3", "4")})

    def test_after_a_restart_it_answers_what_it_followed_without_anybody(self):
        for service in "web", "db":
            self.register(self.server, service)
        sparing = self.sparing()
        wait_until("it knows the server", lambda: followed(sparing) == 1)
        self.ask_until_followed(sparing, "web")
        sparing.terminate()
        pause(self.server.process)
        port = free_port()
        sparing.arguments += ["--dns-listen", f"127.0.0.1:{port}"]

        sparing.start(wait=False).dns_port = port

        wait_until("web is answered", lambda: self.addresses(sparing, "web") == ["127.0.6.1"])
        self.assertEqual(sparing.dig(f"nothing.service.{DOMAIN}")[0], "NXDOMAIN")
        self.assertEqual(sparing.dig(f"db.service.{DOMAIN}", "A", "+time=10")[0], "SERVFAIL")
        status = sparing.get("/v1/roster/overview").json()
        self.assertFalse(status["Well"])
        self.assertEqual(sparing.get("/v1/catalog/nodes").status, 503)
        self.server.process.send_signal(signal.SIGCONT)
        sparing.wait_ready()
        self.assertGreaterEqual(metric(sparing, "roster_following_wanted"), 1)
        self.assertEqual(self.addresses(sparing, "db"), ["127.0.6.1"])

    def test_the_saved_part_is_not_taken_for_the_whole(self):
        self.register(self.server, "db")
        sparing = self.sparing()
        sparing.terminate()
        sparing.config.write_text(sparing.config.read_text().replace('"asked"', '"all"'))
        self.assertEqual([path.name for path in sparing.data_dir.glob("catalog*")], ["catalog-part"])

        sparing.start()

        self.assertNotIn("saved catalog", sparing.log())
        self.assertEqual(self.addresses(sparing, "db"), ["127.0.6.1"])


class Faults(Cluster):
    def setUp(self):
        self.start_server()
        self.register(self.server, "web")

    def test_a_first_question_is_answered_without_the_core(self):
        other = self.member("other")
        sparing = self.sparing(servers=[self.server.http_port, other.http_port])
        self.server.kill()

        self.assertEqual(self.addresses(sparing, "web"), ["127.0.6.1"])
        self.assertIn("web", sparing.get("/v1/catalog/services").json())

    def test_without_a_server_the_status_leaves_out_what_was_only_borrowed(self):
        sparing = self.sparing()
        self.server.put("/v1/roster/drain/web-1")
        wait_until("it is out", lambda: self.server.healthy_ports("web") == [])
        self.assertEqual(sparing.healthy_ports("web"), [])

        self.server.kill()

        self.assertEqual(sparing.get("/v1/roster/overview").json()["Services"]["All"], 0)

    def test_without_a_server_the_core_answers(self):
        """So it is with servers of an earlier release, too."""
        another = self.sparing(node="another")
        sparing = self.sparing(servers=[free_port(), another.http_port])

        self.assertEqual(self.addresses(sparing, "web"), ["127.0.6.1"])
        self.assertEqual(sparing.get("/v1/catalog/services").status, 503)
        self.assertEqual(subprocess.run([BINARY, "status", "--http-addr", f"http://127.0.0.1:{sparing.http_port}"], capture_output=True).returncode, 1)

    def test_random_names_reach_no_server_and_are_not_remembered(self):
        sparing = self.sparing()
        with socket.socket(type=socket.SOCK_DGRAM) as client:
            client.connect(("127.0.0.1", sparing.dns_port))
            client.settimeout(30)
            for hundred in range(1000):
                for number in range(100):
                    client.send(struct.pack("!6H", number, 0, 1, 0, 0, 0) + b"\6r%05x\7service\6roster\10internal\0\0\1\0\1" % (100 * hundred + number))
                self.assertEqual({client.recv(512)[3] & 15 for _ in range(100)}, {3})

        for name in "asked_total", "wanted", "borrowed":
            self.assertEqual(metric(sparing, f"roster_following_{name}"), 0)

    def test_beyond_the_limit_a_server_answers(self):
        self.register(self.server, "db")
        sparing = self.sparing("follow_max = 1")
        wait_until("it knows the server", lambda: followed(sparing) == 1)
        self.ask_until_followed(sparing, "web")

        wait_until("db is asked for again", lambda: self.addresses(sparing, "db") and metric(sparing, "roster_following_over_limit_total") > 0)

        self.assertEqual((followed(sparing), sparing.healthy_ports("db")), (2, [80]))
        self.assertEqual(sparing.get("/v1/health/service/db?index=1").status, 429)


class LargeCatalog(Cluster):
    def test_an_agent_that_follows_all_compiles_it_in_slices_and_is_ready_after_the_last(self):
        client = KazooClient(self.start_server().coord)
        client.start(20)
        self.addCleanup(client.stop)
        for service in range(450):
            client.create(f"/services/s{service:03}", " ".join(f"127.0.6.1:{port}" for port in range(1, 101)).encode(), makepath=True)

        late = self.member("late")

        self.assertEqual(late.addresses(f"s449.service.{DOMAIN}"), ["127.0.6.1"])
        publications = metric(late, "roster_catalog_publications_total")  # First: each further one is compiled too.
        self.assertGreaterEqual(metric(late, "roster_dns_compiles_total") - publications, 3)


class OnApacheZooKeeper(Cluster):
    def test_it_follows_there_too_and_leaves_the_master_to_others(self):
        self.start_server(self.enterContext(zookeeper()))
        sparing = self.sparing()
        self.register(self.server, "web")
        self.ask_until_followed(sparing, "web")

        self.register(self.server, "web", 2)
        wait_until("the change has come", lambda: len(self.addresses(sparing, "web")) == 2)
        self.assertEqual(followed(sparing), 1)
        self.assertEqual(sparing.get("/v1/roster/overview").json()["Services"]["All"], 1)


if __name__ == "__main__":
    cases.main()
