#!/usr/bin/python3
"""What real clients send and expect: Kratos's URLs, APISIX's index, hostnames as addresses, named ports, and names with underscores."""

import concurrent.futures
import json
import pathlib
import subprocess
import tempfile
import time
import unittest

import cases
import machines
from fake_sites import FakeSites
from linked_sites import LinkedSites, link
from roster import BINARY, DIG_ON_LOOPBACK, Agent, free_port, wait_until

CONFIG = """node = "app1.corp.example"
address = "127.0.0.9"
data_dir = "{folder}/data"
services_dir = "{folder}/services"
http.listen = ["127.0.0.1:0"]
coord.listen = ["127.0.0.1:0"]
dns.listen = ["127.0.0.1:0"]
{more}
"""


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "services").mkdir()

    def start(self, more=""):
        (self.folder / "roster.toml").write_text(CONFIG.format(folder=self.folder, more=more))
        self.agent = self.enterContext(Agent(config=self.folder / "roster.toml"))
        self.agent.wait_for_node()

    def register(self, name, **fields):
        self.agent.put("/v1/agent/service/register", {"Name": name, "Port": 9000, "Meta": {"check-listener": "false"}, **fields})

    def expect(self, name, kind, *records):
        def found():
            return sorted(line.split(maxsplit=4)[4].removesuffix(".dc1.roster.internal.") for line in self.agent.dig(f"{name}.roster.internal", kind)[1])
        wait_until(f"{name} {kind} is {records}", lambda: found() == sorted(records))

    def rcode(self, name):
        return self.agent.dig(f"{name}.roster.internal", "SRV")[0]


class TaggedAddresses(Case):
    def stored(self, service):
        return [(entry["Service"].get("TaggedAddresses") or {}) for entry in self.agent.get(f"/v1/health/service/{service}").json()]

    def test_any_text_is_read_back_also_after_a_restart(self):
        texts = ["grpc://127.0.0.1:9000", "https://u:p@[fd00::1]:8443/a?isSecure=true", "unix:///run/a.sock", "grpc://0.0.0.0:9000", "://", "two words"]
        tagged = {f"t{number}": {"Address": text, "Port": 9000} for number, text in enumerate(texts)}
        self.start()
        self.register("hello", TaggedAddresses=tagged)
        self.agent.put("/v1/catalog/register", {"Node": "far", "Address": "10.0.0.7", "TaggedAddresses": {"ipmi": "https://10.0.1.7/"},
                                                "Service": {"Service": "hello", "Port": 9000, "TaggedAddresses": tagged}})
        self.assertEqual(self.stored("hello"), [tagged, tagged])
        self.assertEqual(self.agent.get("/v1/catalog/node/far").json()["Node"]["TaggedAddresses"], {"ipmi": "https://10.0.1.7/"})

        self.agent.terminate()
        self.agent.start()

        self.assertEqual(self.agent.get("/v1/agent/service/hello").json()["TaggedAddresses"], tagged)
        wait_until("both are back", lambda: self.stored("hello") == [tagged, tagged])

    def test_a_file_may_have_a_url(self):
        (self.folder / "services/hello.toml").write_text(
            '[[service]]\nname = "hello"\ntagged_addresses.grpc = { address = "grpc://10.0.0.1:9000", port = 9000 }\n')
        self.start()
        wait_until("it is registered", lambda: self.stored("hello") == [{"grpc": {"Address": "grpc://10.0.0.1:9000", "Port": 9000}}])

    def test_the_tags_of_networks_still_need_an_address(self):
        self.start()
        for tag in "lan", "wan", "lan_ipv4", "wan_ipv6":
            body = {"Name": "hello", "TaggedAddresses": {tag: {"Address": "grpc://10.0.0.1:9000", "Port": 9000}}}
            self.assertEqual(self.agent.request("PUT", "/v1/agent/service/register", body).status, 400, tag)
        (self.folder / "services/hello.toml").write_text('[[service]]\nname = "hello"\ntagged_addresses.wan = { address = "grpc://10.0.0.1", port = 1 }\n')
        ran = subprocess.run([BINARY, "validate", self.folder / "roster.toml"], capture_output=True, text=True)
        self.assertRegex(ran.stdout + ran.stderr, r"hello\.toml.*a URL, not an address")
        self.assertNotEqual(ran.returncode, 0)


class NamedPorts(Case):
    def test_a_wildcard_and_a_url_on_loopback_stand_for_the_address_of_the_instance(self):
        self.start()
        texts = ("grpc://0.0.0.0:9001", "grpc://[::]:9001", "grpc://:9001", "0.0.0.0:9001", "grpc://127.0.0.1:9001")
        self.register("hello", Address="10.0.0.7", TaggedAddresses={f"p{i}": {"Address": text} for i, text in enumerate(texts)}
                      | {"own": {"Address": "app1", "Port": 9002}})
        for i in range(len(texts)):
            self.expect(f"_p{i}._tcp.hello.service", "SRV", "1 1 9001 0a000007.addr")
        self.expect("_own._tcp.hello.service", "A", "127.0.0.9")

    def test_a_url_names_a_port_at_its_host(self):
        self.start()
        self.register("hello", TaggedAddresses={
            "grpc": {"Address": "grpc://10.0.0.1:9001?isSecure=false", "Port": 9001}, "http": {"Address": "http://u:p@[fd00::1]:8000/a@b"},
            "named": {"Address": "grpc://db.corp.example", "Port": 9002}, "socket": {"Address": "unix:///run/a.sock", "Port": 1}})
        self.expect("_grpc._tcp.hello.service", "SRV", "1 1 9001 0a000001.addr")
        self.expect("_grpc._tcp.hello.service", "A", "10.0.0.1")
        self.expect("_http._tcp.hello.service", "SRV", "1 1 8000 fd000000000000000000000000000001.addr")
        self.expect("_named._tcp.hello.service", "SRV", "1 1 9002 db.corp.example.")
        self.assertEqual(self.rcode("_socket._tcp.hello.service"), "NXDOMAIN")

    def test_ports_and_tagged_addresses_are_both_in_srv(self):
        self.start()
        ports = [{"Name": "main", "Port": 9000, "Default": True}, {"Name": "Admin", "Port": 9001}, {"Name": "admin_tls", "Port": 9002},
                 {"Name": "", "Port": 1}, {"Name": "a.b", "Port": 2}, {"Name": "x" * 70, "Port": 3}, {"Name": "zero"}]
        self.register("mq", ID="1", Address="10.0.0.1", Ports=ports)
        self.register("mq", ID="2", Address="10.0.0.2", Ports=[{"Name": "admin", "Port": 1}],
                      TaggedAddresses={"admin": {"Port": 9101}, "admin_tls": {"Port": 9102}, "lan_ipv4": {"Address": "10.0.0.2", "Port": 4}})
        self.expect("_admin._tcp.mq.service", "SRV", "1 1 9001 0a000001.addr", "1 1 9101 0a000002.addr")
        self.expect("_admin_tls._tcp.mq.service", "SRV", "1 1 9002 0a000001.addr", "1 1 9102 0a000002.addr")
        self.expect("_main._tcp.mq.service", "SRV", "1 1 9000 0a000001.addr")
        self.assertEqual({self.rcode(f"_{name}._tcp.mq.service") for name in ("", "zero", "lan_ipv4", "a.b")}, {"NXDOMAIN"})

        self.register("mq", ID="1", Address="10.0.0.1")
        self.expect("_admin._tcp.mq.service", "SRV", "1 1 9101 0a000002.addr")


class Queries(Case):
    def test_a_query_has_the_names_of_rfc_2782(self):
        self.start()
        sites = self.enterContext(FakeSites(self.agent, west=20))
        sites.put("west", "db", "10.0.0.2")
        self.register("db", Address="10.0.0.1")
        self.register("other", Address="10.0.0.3")
        for name, service in ("geo", "db"), ("a.b", "db"), ("old", "db"), ("_old._tcp", "other"):
            self.agent.put("/v1/query", {"Name": name, "Service": {"Service": service}})

        for name in "_geo._tcp.query", "_GEO._udp.query", "_geo._tcp.query.dc1", "_geo._tcp.query.east", "_a.b._tcp.query":
            self.expect(name, "SRV", "1 1 9000 0a000001.addr")
        self.expect("_geo._tcp.query.west", "SRV", "1 1 80 0a000002.addr")
        self.expect("_old._tcp.query", "SRV", "1 1 9000 0a000003.addr")
        for parent in "_tcp.query", "b._tcp.query", "_tcp.query.west":
            self.assertEqual(self.agent.dig(f"{parent}.roster.internal", "SRV"), ("NOERROR", []))
        self.assertEqual({self.rcode(name) for name in ("_none._tcp.query", "_geo.tcp.query", "_geo._tcp.query.south")}, {"NXDOMAIN"})

    def test_a_template_gets_the_name_without_its_underscores(self):
        self.start()
        self.register("db", Address="10.0.0.1")
        self.agent.put("/v1/query", {"Name": "", "Template": {"Type": "name_prefix_match"}, "Service": {"Service": "${name.full}"}})
        self.expect("db.query", "A", "10.0.0.1")
        self.register("web", Address="10.0.0.2")
        self.assertEqual(self.rcode("_tcp.query"), "NOERROR")
        self.expect("_web._tcp.query", "SRV", "1 1 9000 0a000002.addr")


class IndexOfServices(Case):
    PATHS = ("/v1/catalog/services?stale", "/v1/catalog/services?filter=ServicePort!=1", "/v1/catalog/services?dc=all")

    def moved(self, change, paths=PATHS):
        before = [self.agent.get(path).index for path in paths]
        change()
        return {self.agent.get(path).index > index for path, index in zip(paths, before, strict=True)}

    def test_it_moves_when_an_instance_comes_changes_or_goes(self):
        def external(address):
            return lambda: self.agent.put("/v1/catalog/register", {"Node": "far", "Address": address, "Service": {"Service": "web"}})

        self.start()
        self.register("web", ID="1")
        changes = [lambda more=more: self.register("web", ID="2", **more)
                   for more in ({}, {"Port": 9001}, {"Address": "10.0.0.1"}, {"Meta": {"a": "b"}}, {"Weights": {"Passing": 5, "Warning": 1}})]
        changes += [lambda: self.agent.put("/v1/agent/service/deregister/2"), external("10.0.0.7"), external("10.0.0.8")]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for number, change in enumerate(changes):
                waiting = {pool.submit(self.agent.get, f"{path}&index={(index := self.agent.get(path).index)}&wait=20s"): index for path in self.PATHS}
                self.assertEqual(self.moved(change), {True}, number)
                self.assertEqual({one.result().index > index for one, index in waiting.items()}, {True}, number)

    def test_checks_drains_and_identical_registrations_do_not_move_it(self):
        def change():
            self.register("web", Check={"TTL": "1h"})
            for path, ports in ("check/pass/service:web", [9000]), ("check/fail/service:web", []), ("check/pass/service:web?note=a", [9000]), \
                               ("service/maintenance/web?enable=true", []), ("service/maintenance/web?enable=false", [9000]), ("maintenance?enable=true", []):
                self.agent.put(f"/v1/agent/{path}")
                wait_until(path, lambda ports=ports: self.agent.healthy_ports("web") == ports)
            self.agent.put("/v1/catalog/register", external)

        self.start()
        external = {"Node": "far", "Address": "10.0.0.7", "Service": {"Service": "db"}}
        self.agent.put("/v1/catalog/register", external)
        self.register("web", Check={"TTL": "1h"})
        self.assertEqual(self.moved(change), {False})

    def test_each_site_has_its_own(self):
        def put(site, port):
            sites.put(site, "web", "10.0.0.2", port)
            wait_until("it is there", lambda: [one["ServicePort"] for one in self.agent.get(f"/v1/catalog/service/web?dc={site}").json()] == [port])

        self.start()
        sites = self.enterContext(FakeSites(self.agent, west=20, north=80))
        wait_until("the sites are known", lambda: len(self.agent.get("/v1/catalog/datacenters").json()) == 3)
        put("west", 80), put("north", 80)
        self.assertEqual(self.moved(lambda: put("west", 81), [f"/v1/catalog/services?dc={site}" for site in ("west", "any", "all")]), {True})
        self.assertEqual(self.moved(lambda: put("west", 82), [f"/v1/catalog/services?dc={site}" for site in ("north", "dc1")]), {False})

    def test_a_client_is_woken_at_most_once_a_second(self):
        self.start()
        began = time.monotonic()
        reply = self.agent.get("/v1/catalog/services")
        for number in range(3):
            self.register(f"web{number}")
            reply = self.agent.get(f"/v1/catalog/services?index={reply.index}")
            self.assertIn(f"web{number}", reply.json())
        self.assertGreaterEqual(time.monotonic() - began, 3)


class Hostnames(Case):
    def notices(self):
        shown = subprocess.run([BINARY, "status", "--json", "--http-addr", f"127.0.0.1:{self.agent.http_port}"], capture_output=True, text=True).stdout
        lines = [line for lines in json.loads(shown).values() if isinstance(lines, list) for line in lines if isinstance(line, dict)]
        return {line["Problem"].removeprefix("dns_hostname_"): line["Why"] for line in lines if line.get("Problem", "").startswith("dns_hostname_")}

    def expect_notices(self, **begins):
        wait_until(f"status has {begins}", lambda: {name: why.partition(":")[0] for name, why in self.notices().items()} == begins, every=0.2)

    def dnsmasq(self, *arguments):
        port = free_port()
        process = self.enterContext(subprocess.Popen(
            ["/usr/sbin/dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--pid-file=", "--no-resolv", "--no-hosts", "--bind-interfaces",
             "--listen-address=127.0.0.1", f"--port={port}", *arguments], stderr=subprocess.DEVNULL))
        self.addCleanup(process.kill)
        wait_until("dnsmasq answers", lambda: "dnsmasq-" in "".join(self.ask(port, "version.bind", "CH", "TXT")))
        return port

    @staticmethod
    def ask(port, *question):
        return subprocess.run([*DIG_ON_LOOPBACK, "-p", str(port), "+short", *question], capture_output=True, text=True).stdout.split()

    def test_the_short_name_of_the_node_has_the_address_of_the_node(self):
        self.start()
        self.register("spring", Address="APP1")
        self.expect("spring.service", "A", "127.0.0.9")
        target = self.ask(self.agent.dns_port, "spring.service.roster.internal", "SRV")[-1]
        self.assertEqual(self.ask(self.agent.dns_port, target), ["127.0.0.9"])
        self.assertEqual(self.agent.get("/v1/catalog/service/spring").json()[0]["ServiceAddress"], "APP1")

    def test_status_names_each_service_that_may_not_be_found_until_it_is_mended(self):
        self.start()
        for name, address in (("orders", "db.corp.example"), ("rds", "a.rds.example."), ("short", "app2"), ("mixed", "db.corp.example"),
                              ("spring", "app1"), ("alias", "spring.service.roster.internal")):
            self.register(name, Address=address)
        self.register("mixed", ID="2", Address="10.0.0.1")
        self.expect_notices(not_followed="services orders, rds", short="service short", hidden="service mixed")

        self.register("orders", Address="10.0.0.1")
        self.register("short", Address="app2", TaggedAddresses={"lan_ipv4": {"Address": "10.0.0.2"}})
        self.agent.put("/v1/agent/service/deregister/mixed")
        self.expect_notices(not_followed="service rds")

    def test_the_advice_makes_the_name_resolve_behind_dnsmasq_and_an_unknown_hostname_is_named(self):
        company = self.dnsmasq("--local=/#/", "--host-record=db.corp.example,10.1.0.1")
        self.start(f'dns.forward = {{ enabled = true, servers = ["127.0.0.1:{company}"], rebind_allow = ["corp.example"] }}')
        own = self.dnsmasq(f"--server=/roster.internal/127.0.0.1#{self.agent.dns_port}")
        self.register("orders", Address="db.corp.example")
        self.register("typo", Address="bd.corp.example")

        wait_until("it resolves", lambda: self.ask(own, "orders.service.roster.internal") == ["db.corp.example.", "10.1.0.1"])
        self.ask(own, "typo.service.roster.internal")

        self.assertEqual(list(notices := wait_until("it is named", self.notices, every=0.2)), ["unknown"])
        self.assertRegex(notices["unknown"], r"typo\.service.* bd\.corp\.example")


class Sinks(Case):
    def test_the_site_may_have_an_underscore(self):
        self.start(f'[[sink]]\nname = "s"\nkind = "exec"\nservices = ["web"]\nsite = "dc_two"\ncommand = ["/bin/sh", "-c", "cat >{self.folder}/out"]')
        self.enterContext(FakeSites(self.agent, **{"dc-two": 20})).put("dc-two", "web", "10.0.0.2")
        wait_until("it gets the instance", lambda: any("10.0.0.2" in file.read_text() for file in self.folder.glob("out")))


class SitesWithUnderscores(LinkedSites):
    servers = {"east": 1, "west": 1, "north": 1}

    @classmethod
    def configuration(cls, site, host):
        return f'datacenter = "dc_{site.name}"\n'

    def is_found(self, host, exporter, name):
        exporter.first.register("web", Meta={"check-listener": "false"})
        wait_until(f"DNS has {name}", lambda: host.lookup(f"web.service.{name}") == [exporter.first.address])
        self.assertEqual([entry["Address"] for entry in host.api(f"/v1/catalog/service/web?dc={name}")], [exporter.first.address])
        self.assertIn(exporter.first.address, host.roster("services", "--site", name, "web").stdout)

    def test_a_site_is_found_by_its_datacenter(self):
        east, west, _ = self.sites.values()
        link(east, west)
        self.is_found(east.first, west, "dc_west")
        self.is_found(west.first, east, "dc_east")

    def test_a_name_with_an_underscore_is_stored_with_a_hyphen(self):
        east, _, north = self.sites.values()
        for arguments, name in ((), "dc_north"), (("--name", "dc_two"), "dc_two"):
            ran = north.first.join_site(east.invite(), *arguments)
            self.assertEqual(ran.returncode, 0, ran.stderr)
            self.is_found(east.first, north, name)
            self.assertIn(name.replace("_", "-"), east.first.api("/v1/catalog/datacenters"))
            east.first.roster("sites", "remove", name)
            north.first.roster("sites", "remove", "east")


if __name__ == "__main__":
    machines.enter("dnsmasq-base")
    cases.main()
