#!/usr/bin/python3
"""Two kinds of names that Consul's users rely on: tags with dots, and consul.service."""

import json
import pathlib
import subprocess
import tempfile
import unittest

import cases
import machines
from bare_hosts import BareHosts
from real_consul import Consul
from roster import BINARY, DIG, DIG_ON_LOOPBACK, Agent, wait_until

CONFIG = """domain = "consul"
data_dir = "{folder}/data"
[http]
listen = ["127.0.0.1:0"]
[coord]
listen = ["127.0.0.1:0"]
[dns]
listen = ["127.0.0.1:0"]
[[dns.transfer]]
to = ["127.0.0.1/32"]
"""
TAGS = {1: ["v1.0.1", "blue"], 2: ["V1.1.0", "a.b.c.d.e.f", "0.1"], 3: ["v1.0.1", "1.1"]}


def dig(server, *words):
    command = (*DIG, "@127.0.0.1") if "AXFR" in words else DIG_ON_LOOPBACK
    return subprocess.run([*command, "-p", str(server.dns_port), *words], capture_output=True, text=True, check=True).stdout


def register(server, number, tags, **more):
    server.put("/v1/agent/service/register", {"Name": "web", "ID": f"web-{number}", "Address": f"10.0.0.{number}", "Port": number, "Tags": tags, **more})


class TagsWithDots(unittest.TestCase):
    def setUp(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "roster.toml").write_text(CONFIG.format(folder=folder))
        self.agent = self.enterContext(Agent(config=folder / "roster.toml"))
        self.fill(self.agent)

    def fill(self, server):
        for number, tags in TAGS.items():
            register(server, number, tags)
        wait_until("all are answered", lambda: len(dig(server, "+short", "web.service.consul").split()) == len(TAGS))

    def expect(self, labels, *numbers):
        wanted = [f"10.0.0.{number}" for number in numbers]
        wait_until(f"{labels} is {wanted}", lambda: self.agent.addresses(f"{labels}.web.service.consul") == wanted)

    def rcode(self, labels):
        return self.agent.dig(f"{labels}.web.service.consul")[0]

    def test_the_records_are_those_of_consul(self):
        consul = self.enterContext(Consul())
        self.fill(consul)
        names = [f"{tag}.web.service" for tag in ("v1.0.1", "V1.0.1", "v1.1.0", "a.b.c.d.e.f", "0.1", "1.0", "1.1", "1", "1.0.v1", "v1.0",
                                                  "blue.v1.0.1", r"v1\.0\.1", "c.d.e.f")]
        answered = 0
        for name in [*names, "v1.0.1.web.service.dc1", "_web._v1.0.1", "_web._v1.0.1.service", r"_web._v1\.0\.1.service"]:
            for kind in "A", "SRV":
                theirs, ours = (sorted(dig(server, "+short", f"{name}.consul", kind).splitlines()) for server in (consul, self.agent))
                self.assertEqual(ours, theirs, f"{name} {kind}")
                answered += bool(ours)
        self.assertEqual(answered, 14)

    def test_the_parents_exist_as_long_as_the_tag(self):
        self.assertEqual([self.rcode(labels) for labels in ("f", "b.c.d.e.f", "e", "f.e", "x.a.b.c.d.e.f")], ["NOERROR"] * 2 + ["NXDOMAIN"] * 3)
        self.expect("e.f")

        self.agent.put("/v1/agent/service/deregister/web-2")

        wait_until("the parent is gone", lambda: self.rcode("f") == "NXDOMAIN")

    def test_plain_tags_keep_their_answers(self):
        register(self.agent, 4, ["y.x", "x.y"])
        register(self.agent, 5, ["x"])
        register(self.agent, 6, ["y"])
        self.expect("y", 6)
        self.expect("y.x", 4)

        register(self.agent, 7, ["x", "y", "1"])

        for labels in "y.x", "x.y", "y.x.y", "1.1":
            self.expect(labels, 7)
        self.expect("v1.0.1", 1, 3)

    def test_they_take_no_room_from_plain_tags(self):
        for number in range(10, 16):
            register(self.agent, number, [f"a.{number}.{more}" for more in range(50)])
        register(self.agent, 20, ["z"])

        self.expect("z", 20)
        self.expect("blue", 1)

    def test_secondaries_and_the_command_have_them_and_nothing_warns(self):
        wait_until("the zone has the name", lambda: dig(self.agent, "consul", "AXFR").count("v1.0.1.web.service.dc1.consul.") == 4)
        resolved = subprocess.run([BINARY, "resolve", "v1.1.0.web.service.consul", "--dns-addr", f"127.0.0.1:{self.agent.dns_port}",
                                   "--http-addr", f"127.0.0.1:{self.agent.http_port}"], capture_output=True, text=True, check=True)

        self.assertIn("10.0.0.2", resolved.stdout)
        self.assertNotIn("only partly in DNS", self.agent.log())

    def test_an_address_that_leads_back_to_its_tag_is_no_loop(self):
        register(self.agent, 8, ["v9.1"], Address="v9.1.web.service.consul")

        wait_until("it has its node's address", lambda: self.agent.addresses("v9.1.web.service.consul") == ["127.0.0.1"])


class NameOfTheApi(BareHosts):
    count = 3

    def fetch(self, host, name="consul.service.roster.internal"):
        """Returns the status of a request to each address of the name."""
        return {address: host.run("curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "--resolve", f"{name}:8500:{address}",
                                  f"http://{name}:8500/v1/catalog/services").stdout for address in host.addresses("consul")}

    def test_each_address_reaches_an_api_and_the_catalog_keeps_the_servers(self):
        closed, opened, client = self.hosts
        opened.configure(f'[http]\nlisten = ["0.0.0.0:8500"]\nallow = ["{machines.NETWORK}.0/24"]\n')
        for host in self.hosts:
            host.start()
        client.roster("join", closed.invite())
        for host in closed, client:
            wait_until("the name leads to the host's own agent", lambda host=host: self.fetch(host) == {"127.0.0.1": "200"})
        self.assertEqual(self.fetch(client, "consul.service.dc1.roster.internal"), {"127.0.0.1": "200"})
        self.assertEqual(self.fetch(client, "web.service.roster.internal"), {"127.0.0.1": "403"})
        self.assertEqual(client.run(*DIG, "@127.0.0.1", "-p", "8600", "+short", "-x", "127.0.0.1").stdout, "")

        opened.roster("join", closed.invite("--server"))

        wait_until("it has the open server too", lambda: self.fetch(client) == {"127.0.0.1": "200", opened.address: "200"})
        servers = json.loads(client.run("curl", "-s", "http://127.0.0.1:8500/v1/catalog/service/consul").stdout)
        self.assertEqual([(one["Address"], one["ServiceAddress"], one["ServicePort"]) for one in servers],
                         [(closed.address, "", 2888), (opened.address, "", 2888)])
        self.assertEqual(sorted(client.run(*DIG, "@127.0.0.1", "-p", "8600", "+short", "consul.service.roster.internal", "SRV").stdout.splitlines()),
                         [f"1 1 2888 {host.name}.node.dc1.roster.internal." for host in (closed, opened)])

    def test_nobody_gets_an_address_that_is_out_of_reach(self):
        host = self.hosts[0]
        for command in "link add docker0 up type bridge", "addr add 172.17.0.1/16 dev docker0":
            host.run("ip", *command.split(), check=True)
        own, bridge, local = host.address, "172.17.0.1", "127.0.0.1"
        for api, dns, more, answer in [
                ([local], [local], "", local),
                ([local], ["0.0.0.0"], "", own),
                ([local], [local], f'one_listen = ["{own}:8601"]', own),
                ([local], [local], '[[dns.transfer]]\nto = ["10.0.0.2/32"]', own),
                ([local], [local, bridge], "", own),
                ([local, bridge], [local, bridge], "", bridge),
                ([local, bridge], ["0.0.0.0"], "", own)]:
            with self.subTest(api=api, dns=dns, more=more):
                host.configure(f'address = "{own}"\n[http]\nlisten = {[f"{one}:8500" for one in api]}\n'
                               f'[dns]\nlisten = {[f"{one}:8600" for one in dns]}\n{more}\n')
                host.stop()
                host.start()

                self.assertEqual(wait_until("it is answered", lambda: host.addresses("consul")), [answer])
                if answer != own:
                    self.assertEqual(self.fetch(host), {answer: "200"})

    def test_a_saved_catalog_follows_new_settings(self):
        server, client = (host.start() for host in self.hosts[:2])
        client.roster("join", server.invite())
        wait_until("it answers with loopback", lambda: client.members() == [server.name, client.name] and client.addresses("consul") == ["127.0.0.1"])
        client.stop()
        server.kill()

        client.configure('[dns]\nlisten = ["0.0.0.0:8600"]\n')
        client.launch()

        wait_until("it answers with the server", lambda: client.addresses("consul") == [server.address])


if __name__ == "__main__":
    machines.enter()
    cases.main()
