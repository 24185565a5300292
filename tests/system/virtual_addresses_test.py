#!/usr/bin/python3
"""Services get virtual addresses from the master, and only this host's programs and containers get their names.

The file runs as virtual_test.py does: in a control group and a network of its own.
"""

import json
import os
import pathlib
import re
import subprocess
import sys

from kazoo.client import KazooClient

import cases
import needs
import virtual_test
from roster import BINARY, DIG, PATIENCE, Agent, free_port, wait_until
from virtual_test import HERE, leads_to, register

DOMAIN = "roster.internal"
SECRET = "c2VjcmV0LXNlY3JldC1zZWNyZXQtc2VjcmV0LTEyMw=="


def run(*command, **options):
    return subprocess.run(command, capture_output=True, text=True, check=True, timeout=20 * PATIENCE, **options).stdout


def address(agent, service):
    return wait_until(f"{service} has an address", lambda: agent.addresses(f"{service}.virtual.{DOMAIN}"))[0]


def rcode(agent, service, type="A"):
    return agent.dig(f"{service}.virtual.{DOMAIN}", type)[0]


class Cluster(virtual_test.Case):
    """`server` is the master, and has virtual addresses off."""

    def setUp(self):
        super().setUp()
        run("ip", "address", "replace", f"{HERE}/32", "dev", "lo")
        self.core = f"127.0.0.1:{free_port()}"
        self.server = self.agent("server", f'[coord]\nlisten = ["{self.core}"]')

    def agent(self, name, more, dns='listen = ["127.0.0.1:0"]'):
        file = self.folder / name / "roster.toml"
        file.parent.mkdir(exist_ok=True)
        file.write_text(
            f'node = "{name}"\naddress = "{HERE}"\ndata_dir = "{file.parent}/data"\n[http]\nlisten = ["127.0.0.1:{free_port()}"]\n[dns]\n{dns}\n{more}\n'
        )
        agent = Agent(config=file, data_dir=file.parent / "data")
        agent.network = []
        self.addCleanup(agent.stop)
        return agent.start(follow="all")

    def client(self, more="", name="client", **options):
        return self.agent(name, f'[coord]\nconnect = "{self.core}"\n[connections]\nvirtual = true\n{more}', **options)

    def tree(self):
        client = KazooClient(self.core)
        client.start()
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        return client

    def cli(self, agent, verb, *words):
        return run(BINARY, verb, "--http-addr", f"127.0.0.1:{agent.http_port}", *words)

    def deregister(self, name):
        self.server.put(f"/v1/agent/service/deregister/{name}-80")


class Addresses(Cluster):
    def test_an_address_stays_with_its_service_and_is_there_after_a_restart_without_a_core(self):
        register(self.server, 80)
        self.assertEqual(rcode(self.server, "web"), "NXDOMAIN")
        tree = self.tree()
        self.assertIsNone(tree.exists("/roster/virtual"))
        client = self.client()
        web = address(client, "web")
        self.assertEqual(rcode(self.server, "web"), "NXDOMAIN")
        self.assertEqual(client.dig(f"web.virtual.{DOMAIN}", "AAAA"), ("NOERROR", []))
        self.assertIn(web, self.cli(client, "services", "web"))
        for name in ("web", "web.virtual"):
            self.assertIn(web, self.cli(client, "resolve", name, "--dns-addr", f"127.0.0.1:{client.dns_port}"))

        self.deregister("web")
        wait_until("it is unused", lambda: json.loads(tree.get("/roster/virtual/web")[0]).get("unusedSince"))
        for name in ("DB", "db", "a.b"):
            register(client, 80, name)
        db = client.addresses(f"db.virtual.{DOMAIN}")  # without waiting
        self.assertEqual((len(db), address(client, "web")), (1, web))
        self.assertNotEqual(db, [web])
        self.assertEqual(set(tree.get_children("/roster/virtual")) - {"consul"}, {"db", "web"})

        record = tree.get("/roster/virtual/db")[0]
        tree.set("/roster/virtual/db", b"damaged")
        wait_until("the record is mended", lambda: tree.get("/roster/virtual/db")[0] == record)

        tree.stop()
        client.terminate()
        self.server.kill()
        port = free_port()
        client.config.write_text(client.config.read_text().replace("127.0.0.1:0", f"127.0.0.1:{port}"))
        client.start(wait=False).dns_port = port
        first = wait_until("DNS answers", lambda: (said := client.dig(f"db.virtual.{DOMAIN}"))[0] and said)
        self.assertEqual(first, ("NOERROR", [f"db.virtual.{DOMAIN}. 60 IN A {db[0]}"]))

    def test_a_full_range_and_ranges_that_differ_are_reported(self):
        small = self.client('range = "198.18.0.0/30"')
        for name in "abc":
            register(self.server, 80, name)
        self.reports(self.server, "198.18.0.0/30 is full")
        large = self.client('range = "198.19.0.0/24"', name="large")
        self.assertEqual(address(large, "a").split(".")[3], address(small, "a").split(".")[3])
        address(large, "c")
        self.reports(self.server, "is smaller than")
        self.reports(self.server, "differ between hosts")
        self.assertEqual(rcode(small, "c"), "NXDOMAIN")

    def test_after_a_restore_a_younger_service_keeps_its_address_and_no_other_gets_it(self):
        client = self.client()
        register(client, 80)
        web = address(client, "web")
        backup = str(self.folder / "backup")
        run(BINARY, "snapshot", "save", backup, "--http-addr", f"127.0.0.1:{self.server.http_port}")
        register(self.server, 80, "lost")
        lost = address(client, "lost")
        self.deregister("lost")
        self.server.terminate()
        run(BINARY, "snapshot", "restore", backup, "--force", "--config", str(self.server.config))
        self.server.start()
        register(self.server, 80, "new")

        self.assertNotIn(address(client, "new"), (lost, web))
        self.assertEqual(address(client, "web"), web)
        register(self.server, 81, "lost")
        leads_to({81}, lost)
        self.assertEqual(address(client, "lost"), lost)

    def test_a_host_that_follows_what_it_asks_for_keeps_a_service_that_a_program_has_resolved(self):
        for name in ("web", "other", "gone"):
            register(self.server, 80, name)
        client = self.client(f'[catalog]\nfollow = "asked"\nkeep = "1s"\nservers = ["http://127.0.0.1:{self.server.http_port}"]')
        tree = self.tree()
        wait_until("all have an address", lambda: tree.exists("/roster/virtual/gone"))
        self.deregister("gone")

        [web] = client.addresses(f"web.virtual.{DOMAIN}")
        self.assertEqual(virtual_test.draws(web), {80})
        register(self.server, 80, Tags=["v2"])
        self.assertEqual(virtual_test.draws(address(client, "v2.web")), {80})
        self.assertEqual([rcode(client, name) for name in ("gone", "never")], ["NOERROR", "NXDOMAIN"])
        self.assertEqual(client.get("/v1/health/service/other?index=1&wait=1ms").status, 200)

        def wanted():
            return re.search(r"^roster_following_wanted (\d+)", client.get("/metrics").body.decode(), re.M)[1]

        wait_until("only the two stay", lambda: wanted() == "2")
        register(self.server, 81)
        leads_to({80, 81}, web)


class Names(Cluster):
    def neighbour(self, link, network):
        """Returns the command that enters a network namespace behind a link of this name."""
        inside = self.network()
        run("ip", "link", "add", link, "type", "veth", "peer", "name", "eth0", "netns", inside[1].removeprefix("--target="))
        run("sh", "-ec", f"ip address add {network}.1/24 dev {link}; ip link set {link} up")
        run(*inside, "sh", "-ec", f"ip address add {network}.2/24 dev eth0; ip link set eth0 up")
        return inside

    def test_containers_get_the_name_but_no_other_host_and_no_transfer(self):
        client = self.client('[[dns.transfer]]\nto = ["127.0.0.1/32"]', dns='listen = ["0.0.0.0:0"]')
        register(client, 80)
        web = address(client, "web")

        def ask(inside, server, *options):
            return run(*inside, *DIG, f"@{server}", "-p", str(client.dns_port), *options, f"web.virtual.{DOMAIN}")

        other = ask(self.neighbour("br0", "10.7.0"), "10.7.0.1")
        self.assertRegex(other, r"(?s)NXDOMAIN.*\s0\s+IN\s+SOA")
        container = self.neighbour("podman0", "10.88.0")
        wait_until("the container has it", lambda: ask(container, "10.88.0.1", "+short").strip() == web)
        self.assertEqual(ask(container, "10.88.0.1", "+short", "+tcp").strip(), web)
        self.assertEqual(ask([], "10.7.0.1", "+short").strip(), web)
        zone = wait_until("the zone has web", lambda: "web.service" in (text := str(client.dig(DOMAIN, "AXFR"))) and text)
        self.assertNotIn("virtual", zone)

    def test_configured_and_updated_names_win_also_in_the_links_of_libnss_roster(self):
        if why := needs.missing("bind9-dnsutils"):
            self.skipTest(why)
        client = self.client(
            f'[[dns.record]]\nname = "db.virtual"\naddress = ["10.1.1.1"]\n[[dns.record]]\nname = "www"\ncname = "web.virtual"\n'
            f'[[dns.key]]\nname = "k"\nsecret = "{SECRET}"\n[[dns.update]]\nkey = "k"\nnames = ["*"]',
            dns='listen = ["127.0.0.1:0"]\nname_links = true',
        )
        links = pathlib.Path("/run/roster/names")
        for name in ("db", "web"):
            register(client, 80, name)
        web = address(client, "web")
        link = links / f"web.virtual.{DOMAIN}"
        wait_until("web has a link", link.is_symlink)
        self.assertEqual(os.readlink(link).split()[1:], [web])
        self.assertIn(web, client.addresses(f"www.{DOMAIN}"))
        self.assertEqual(address(client, "db"), "10.1.1.1")
        self.assertFalse((links / f"db.virtual.{DOMAIN}").is_symlink())

        def update(line):
            run("nsupdate", "-y", f"hmac-sha256:k:{SECRET}", input=f"server 127.0.0.1 {client.dns_port}\nzone {DOMAIN}\nupdate {line}\nsend\n")

        update(f"add web.virtual.{DOMAIN} 60 A 10.1.1.2")
        wait_until("the update wins", lambda: address(client, "web") == "10.1.1.2" and not link.is_symlink())
        update(f"delete web.virtual.{DOMAIN}")
        wait_until("the address is back", lambda: address(client, "web") == web and link.is_symlink())


if __name__ == "__main__":
    if not os.environ.get(virtual_test.INSIDE):
        sys.exit(virtual_test.run_in_own_group())
    cases.main()
