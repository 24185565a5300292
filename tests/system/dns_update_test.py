#!/usr/bin/python3
"""DNS UPDATE (RFC 2136), signed with TSIG (RFC 8945), with stock programs: nsupdate, dig, dnspython and Kea."""

import concurrent.futures
import json
import os
import pathlib
import re
import shutil
import socket
import struct
import subprocess
import sys
import tempfile
import time
import unittest
from unittest import mock

sys.path.insert(0, str(pathlib.Path(__file__).parent))

import dns.edns  # noqa: E402
import dns.message  # noqa: E402
import dns.query  # noqa: E402
import dns.rcode  # noqa: E402
import dns.tsig  # noqa: E402
import dns.update  # noqa: E402

import cases  # noqa: E402
from private_host import is_listening  # noqa: E402
from readings import metric  # noqa: E402
from roster import SERVERS, Agent, wait_until, zookeeper  # noqa: E402

DOMAIN = "roster.internal"
SECRET = "c2VjcmV0LXNlY3JldC1zZWNyZXQtc2VjcmV0LTEyMw=="
CONFIG = """
node = "{node}"
data_dir = "{directory}/{node}"
[dns]
listen = ["127.0.0.1:0"]
reverse = ["10.0.0.0/8"]
[[dns.record]]
name = "www.dyn"
address = "192.0.2.1"
[[dns.record]]
name = "*.apps"
address = "192.0.2.2"
[[dns.record]]
name = "alias.apps"
cname = "www.dyn"
[[dns.key]]
name = "dhcp"
secret = "{secret}"
[[dns.key]]
name = "backup"
algorithm = "hmac-sha512"
secret = "{secret}"
[[dns.key]]
name = "idle"
secret = "{secret}"
[[dns.update]]
key = "dhcp"
names = ["*.dyn", "*.apps", "*.service", "*.node", "_acme-challenge"]
reverse = "10.20.0.0/16"
[[dns.update]]
key = "backup"
names = ["*.leased", "short.service"]
lease = "2s"
[[dns.update]]
key = "backup"
names = "owned.service"
may_remove_registered = true
[[dns.transfer]]
to = ["127.0.0.1/32"]
[http]
listen = ["127.0.0.1:0"]
[coord]
{coord}
"""


def at(name):
    return f"{name}.{DOMAIN}."


def nsupdate(agent, *lines, key=("hmac-sha256", "dhcp"), secret=SECRET, tcp=False, zone=DOMAIN):
    """Returns NOERROR or the error that nsupdate reports."""
    script = "\n".join([f"server 127.0.0.1 {agent.dns_port}", f"zone {zone}", *lines, "send", ""])
    command = ["nsupdate", "-t", "10"] + (["-v"] if tcp else []) + (["-y", f"{key[0]}:{key[1]}:{secret}"] if key else [])
    done = subprocess.run(command, input=script, capture_output=True, text=True, timeout=30)
    text = done.stdout + done.stderr
    if done.returncode == 0 and not text:
        return "NOERROR"
    found = re.search(r"update failed: ([\w()]+)", text)
    return found[1] if found else text


def signed(name="dhcp", algorithm="hmac-sha256", secret=SECRET):
    import base64
    return dns.tsig.Key(name, base64.b64decode(secret), algorithm)


class Kea:
    """Kea's DHCP-DDNS server. It sends updates on request of DHCP servers, whose part the test plays."""

    def __init__(self, directory, agent):
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
            probe.bind(("127.0.0.1", 0))
            self.port = probe.getsockname()[1]
        servers = [{"ip-address": "127.0.0.1", "port": agent.dns_port}]
        domains = {kind: {"ddns-domains": [{"name": zone, "key-name": "dhcp", "dns-servers": servers}]}
                   for kind, zone in (("forward-ddns", f"{DOMAIN}."), ("reverse-ddns", "10.in-addr.arpa."))}
        keys = [{"name": "dhcp", "algorithm": "HMAC-SHA256", "secret": SECRET}]
        self.config = directory / "kea.json"
        self.config.write_text(json.dumps({"DhcpDdns": {"ip-address": "127.0.0.1", "port": self.port, "tsig-keys": keys, **domains,
                                                       "dns-server-timeout": 10_000}}))  # The default of half a second is too short on a busy machine.
        self.environment = {**os.environ, "KEA_PIDFILE_DIR": str(directory), "KEA_LOCKFILE_DIR": str(directory)}

    def __enter__(self):
        self.process = subprocess.Popen(["kea-dhcp-ddns", "-c", self.config], env=self.environment, stderr=subprocess.PIPE, text=True)
        while "DHCP_DDNS_STARTED" not in self.process.stderr.readline():
            pass
        wait_until("it listens, which is later than its log says", lambda: is_listening("127.0.0.1", self.port))
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    def change(self, name, address, client, remove=False):
        request = json.dumps({"change-type": int(remove), "forward-change": True, "reverse-change": True, "fqdn": name + ".", "ip-address": address,
                              "dhcid": f"000101{client:064x}", "lease-expires-on": "20400101000000", "lease-length": 600,
                              "use-conflict-resolution": True}).encode()
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as server:
            server.sendto(struct.pack("!H", len(request)) + request, ("127.0.0.1", self.port))


class Updates(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = pathlib.Path(tempfile.mkdtemp(prefix="roster-update-"))
        cls.addClassCleanup(shutil.rmtree, cls.directory, ignore_errors=True)
        cls.one = cls.agent("one", 'listen = ["127.0.0.1:0"]')
        cls.two = cls.agent("two", f'connect = "{cls.one.coord}"')

    @classmethod
    def agent(cls, node, coord):
        config = cls.directory / f"{node}.toml"
        config.write_text(CONFIG.format(node=node, directory=cls.directory, secret=SECRET, coord=coord))
        agent = Agent(config=config)
        cls.addClassCleanup(agent.stop)
        return agent.start()

    def test_an_added_address_is_an_instance_on_all_agents(self):
        self.assertEqual(nsupdate(self.one, f"update add {at('web.service')} 60 A 10.0.0.5"), "NOERROR")

        self.assertEqual(self.one.addresses("web.service." + DOMAIN), ["10.0.0.5"])
        [entry] = self.one.get("/v1/catalog/service/web").json()
        self.assertEqual((entry["ServiceAddress"], entry["ServicePort"], entry["Datacenter"]), ("10.0.0.5", 0, "dc1"))
        self.assertEqual(self.one.dig("5.0.0.10.in-addr.arpa", "PTR")[1][0].split()[-1], "web.service.dc1.roster.internal.")
        wait_until("the other agent has it", lambda: self.two.addresses("web.service." + DOMAIN) == ["10.0.0.5"])
        ttl = self.one.dig("web.service." + DOMAIN)[1][0].split()[1]
        self.assertEqual(ttl, "60")

    def test_srv_records_set_and_remove_the_ports_of_instances(self):
        target = "0a000006.addr." + DOMAIN + "."
        self.assertEqual(nsupdate(self.one, f"update add _api._tcp.{DOMAIN}. 30 SRV 0 5 8080 {target}",
                                  f"update add {at('_api._tcp.service')} 30 SRV 0 5 8081 {target}", tcp=True), "NOERROR")

        self.assertEqual(self.one.healthy_ports("api"), [8080, 8081])
        srv = sorted(" ".join(line.split()[4:7]) for line in self.one.dig("api.service." + DOMAIN, "SRV")[1])
        self.assertEqual(srv, ["0 5 8080", "0 5 8081"])
        self.assertEqual(self.one.addresses("api.service." + DOMAIN), ["10.0.0.6"])

        self.assertEqual(nsupdate(self.one, f"update delete {at('api.service')} SRV 0 5 8080 {target}"), "NOERROR")
        self.assertEqual(self.one.healthy_ports("api"), [8081])
        self.assertEqual(nsupdate(self.one, f"update delete {at('api.service')}"), "NOERROR")
        self.assertEqual(self.one.healthy_ports("api"), [])
        self.assertEqual(self.one.dig("api.service." + DOMAIN), ("NXDOMAIN", []))

    def transferred(self, label):
        """Returns the names in the zone that contain the label."""
        zone = dns.query.xfr("127.0.0.1", DOMAIN, port=self.one.dns_port)
        return sorted({str(records.name) for message in zone for records in message.answer if label in str(records.name)})

    def test_srv_records_keep_their_priorities_and_weights(self):
        records = ["0 0 80 a.example.", "1 0 80 a.example.", "1 5 80 b.example."]
        self.assertEqual(nsupdate(self.one, *(f"update add {at('ranked.service')} 30 SRV {one}" for one in records)), "NOERROR")
        self.assertEqual(nsupdate(self.one, f"update add {at('ranked.service')} 30 SRV 40000 0 80 c.example."), "REFUSED")

        def answered():
            return sorted(" ".join(line.split()[4:]) for line in self.one.dig("ranked.service." + DOMAIN, "SRV")[1])
        self.assertEqual(answered(), records)
        self.assertEqual(nsupdate(self.one, f"update delete {at('ranked.service')} SRV {records[0]}"), "NOERROR")
        self.assertEqual(answered(), records[1:])

    def test_acme_challenges_can_be_set_for_the_domain_a_service_and_a_host(self):
        names = sorted(f"_acme-challenge{name}" for name in ("", ".service", ".shop.service", ".one.node", ".one.node.dc1"))
        self.assertEqual(nsupdate(self.one, *(f"update add {at(name)} 30 TXT {name}" for name in names)), "NOERROR")

        for name in names:
            self.assertEqual(self.one.dig(at(name), "TXT")[1], [f'{at(name)} 30 IN TXT "{name}"'])
        wait_until("the zone has each once", lambda: self.transferred("_acme-challenge") == names)
        self.assertEqual(nsupdate(self.one, *(f"update delete {at(name)} TXT" for name in names)), "NOERROR")
        self.assertEqual(self.one.dig(at("_acme-challenge.one.node"), "TXT"), ("NXDOMAIN", []))

    def test_a_name_has_no_copy_below_the_datacenter(self):
        self.assertEqual(nsupdate(self.one, f"update add {at('single.dyn')} 30 A 10.1.0.9"), "NOERROR")
        wait_until("the zone has it once", lambda: self.transferred("single") == ["single.dyn"])

        self.assertEqual(nsupdate(self.one, f"update delete {at('single.dyn.dc1')}"), "NOERROR")
        self.assertEqual(self.one.addresses("single.dyn." + DOMAIN), ["10.1.0.9"])

    def test_a_service_whose_address_leads_back_to_it_has_the_address_of_its_node(self):
        self.one.put("/v1/agent/service/register", {"Name": "Vault", "Address": "vault.dyn." + DOMAIN, "Port": 8200, "Tags": ["Active"]})
        self.one.put("/v1/query", {"Name": "safe", "Service": {"Service": "vault", "Tags": ["active"]}})
        self.assertEqual(nsupdate(self.one, f"update add {at('vault.dyn')} 30 CNAME {at('safe.query')}"), "NOERROR")

        node = self.one.addresses("one.node." + DOMAIN)
        for name in ("vault.service", "safe.query"):
            wait_until(f"{name} has the node's address", lambda name=name: self.one.addresses(f"{name}.{DOMAIN}") == node)
        self.assertEqual(len(self.one.get("/v1/health/service/vault?tag=ACTIVE").json()), 1)

    def test_other_names_can_have_all_types_of_records(self):
        self.assertEqual(nsupdate(self.one, f"update add {at('host1.dyn')} 300 A 10.1.0.1",
                                  f"update add {at('host1.dyn')} 300 AAAA fd00::1", f"update add {at('host1.dyn')} 300 TXT \"rack=7\" two",
                                  f"update add {at('alias.dyn')} 300 CNAME {at('host1.dyn')}",
                                  f"update add {at('back.dyn')} 300 PTR {at('host1.dyn')}",
                                  f"update add {at('_ldap._tcp.dyn')} 300 SRV 1 2 389 {at('host1.dyn')}"), "NOERROR")

        self.assertEqual(self.one.addresses("host1.dyn." + DOMAIN), ["10.1.0.1"])
        self.assertEqual(self.one.dig("host1.dyn." + DOMAIN, "AAAA")[1], [f"{at('host1.dyn')} 300 IN AAAA fd00::1"])
        self.assertEqual(self.one.dig("host1.dyn." + DOMAIN, "TXT")[1], [f'{at("host1.dyn")} 300 IN TXT "rack=7" "two"'])
        self.assertEqual(self.one.addresses("ALIAS.dyn." + DOMAIN), ["10.1.0.1", at("host1.dyn")])
        self.assertEqual(self.one.dig("_ldap._tcp.dyn." + DOMAIN, "SRV")[1], [f"{at('_ldap._tcp.dyn')} 300 IN SRV 1 2 389 {at('host1.dyn')}"])
        self.assertEqual(self.one.dig("_tcp.dyn." + DOMAIN), ("NOERROR", []))
        wait_until("the other agent has them", lambda: self.two.addresses("host1.dyn." + DOMAIN) == ["10.1.0.1"])

        self.assertEqual(nsupdate(self.two, f"update delete {at('host1.dyn')} A", f"update delete {at('alias.dyn')}"), "NOERROR")
        self.assertEqual(self.two.dig("host1.dyn." + DOMAIN), ("NOERROR", []))
        self.assertEqual(self.two.dig("alias.dyn." + DOMAIN), ("NXDOMAIN", []))

    def test_a_name_hides_the_wildcard_as_long_as_it_exists(self):
        def answers(name, type="A"):
            status, lines = self.one.dig(f"{name}.{DOMAIN}", type)
            return status, [line.split()[-1] for line in lines]

        self.assertEqual(nsupdate(self.one, f"update add {at('db.apps')} 60 A 10.10.0.1", f"update add {at('deep.host.apps')} 60 TXT x"), "NOERROR")

        for agent in (self.one, self.two):
            wait_until("both have it", lambda: agent.addresses(f"db.apps.{DOMAIN}") == ["10.10.0.1"])
        self.assertEqual(answers("other.apps"), ("NOERROR", ["192.0.2.2"]))
        self.assertEqual(answers("db.apps", "TXT"), ("NOERROR", []))
        self.assertEqual(answers("below.db.apps"), ("NXDOMAIN", []))
        self.assertEqual(answers("host.apps"), ("NOERROR", []))  # It exists as the parent of another name.

        self.assertEqual(nsupdate(self.one, f"update delete {at('db.apps')}", f"update delete {at('deep.host.apps')}"), "NOERROR")
        for name in ("db.apps", "below.db.apps", "host.apps", "deep.host.apps"):
            self.assertEqual(answers(name), ("NOERROR", ["192.0.2.2"]), name)

    def test_an_update_can_add_a_wildcard(self):
        self.assertEqual(nsupdate(self.one, f"update add {at('*.wild.dyn')} 60 A 10.10.0.2", f"update add {at('own.wild.dyn')} 60 TXT x"), "NOERROR")
        self.assertEqual(self.one.addresses(f"any.wild.dyn.{DOMAIN}"), ["10.10.0.2"])
        self.assertEqual(self.one.dig(f"own.wild.dyn.{DOMAIN}"), ("NOERROR", []))

        self.assertEqual(nsupdate(self.one, f"update delete {at('*.wild.dyn')}"), "NOERROR")
        self.assertEqual(self.one.dig(f"any.wild.dyn.{DOMAIN}"), ("NXDOMAIN", []))

    def test_names_of_the_configuration_cannot_be_changed(self):
        for line in (f"update add {at('www.dyn')} 60 A 10.10.0.3", f"update add {at('www.dyn')} 60 TXT x", f"update delete {at('www.dyn')}",
                     f"update delete {at('www.dyn')} A 192.0.2.1", f"update add {at('*.apps')} 60 A 10.10.0.3",
                     f"update delete {at('*.apps')} A", f"update add {at('alias.apps')} 60 A 10.10.0.3"):
            self.assertEqual(nsupdate(self.one, f"update add {at('beside.dyn')} 60 TXT x", line), "REFUSED", line)
        self.assertEqual(self.one.addresses(f"www.dyn.{DOMAIN}"), ["192.0.2.1"])
        self.assertEqual(self.one.addresses(f"any.apps.{DOMAIN}"), ["192.0.2.2"])
        self.assertEqual(self.one.dig(f"beside.dyn.{DOMAIN}", "TXT"), ("NXDOMAIN", []))
        # Names below them can be changed.
        self.assertEqual(nsupdate(self.one, f"update add {at('below.www.dyn')} 60 A 10.10.0.4"), "NOERROR")
        self.assertEqual(self.one.addresses(f"below.www.dyn.{DOMAIN}"), ["10.10.0.4"])

    def test_reverse_names_can_be_changed_if_a_rule_allows_it(self):
        add = "update add 1.0.0.10.in-addr.arpa. 60 PTR host.example."
        self.assertEqual(nsupdate(self.one, add, zone="10.in-addr.arpa"), "REFUSED")
        self.assertEqual(nsupdate(self.one, "update add 1.0.0.127.in-addr.arpa. 60 PTR host.example.", zone="127.in-addr.arpa"), "REFUSED")
        self.assertEqual(nsupdate(self.one, "update add 1.0.20.10.in-addr.arpa. 60 PTR host.example.", zone="10.in-addr.arpa"), "NOERROR")
        for agent in (self.one, self.two):
            wait_until("the pointer is there", lambda: agent.dig("1.0.20.10.in-addr.arpa", "PTR")[1] == ["1.0.20.10.in-addr.arpa. 60 IN PTR host.example."])
        for zone in ("0.10.in-addr.arpa", "in-addr.arpa", "168.192.in-addr.arpa", "service.roster.internal", "internal"):
            self.assertEqual(nsupdate(self.one, add, zone=zone), "NOTAUTH", zone)
        self.assertEqual(nsupdate(self.one, add, zone=DOMAIN), "NOTZONE")
        self.assertEqual(self.one.dig("1.0.0.10.in-addr.arpa", "PTR"), ("NXDOMAIN", []))

    def test_an_update_with_a_failed_prerequisite_changes_nothing(self):
        name, service = at("pre.dyn"), at("pre.service")
        self.assertEqual(nsupdate(self.one, f"update add {name} 60 A 10.2.0.1", f"update add {name} 60 A 10.2.0.2",
                                  f"update add {service} 60 A 10.2.0.3"), "NOERROR")
        mark = f"update add {at('mark.dyn')} 60 TXT done"
        for prerequisite, wanted in [
                (f"prereq nxdomain {name}", "YXDOMAIN"), (f"prereq yxdomain {at('none.dyn')}", "NXDOMAIN"),
                (f"prereq nxrrset {name} A", "YXRRSET"), (f"prereq yxrrset {name} TXT", "NXRRSET"),
                (f"prereq yxrrset {name} A 10.2.0.1", "NXRRSET"),  # The whole RRset must match.
                (f"prereq nxdomain {service}", "YXDOMAIN"), (f"prereq yxrrset {service} A 10.2.0.4", "NXRRSET"),
                (f"prereq nxdomain {DOMAIN}.", "YXDOMAIN"), (f"prereq nxrrset {DOMAIN}. SOA", "YXRRSET"),
                (f"prereq nxdomain {at('one.node')}", "YXDOMAIN"), (f"prereq nxdomain {at('www.dyn')}", "YXDOMAIN"),
                ("prereq nxdomain www.example.", "NOTZONE")]:
            with self.subTest(prerequisite):
                self.assertEqual(nsupdate(self.one, prerequisite, mark), wanted)
        self.assertEqual(self.one.dig("mark.dyn." + DOMAIN, "TXT"), ("NXDOMAIN", []))

        self.assertEqual(nsupdate(self.one, f"prereq yxrrset {name} A 10.2.0.2", f"prereq yxrrset {name} A 10.2.0.1",
                                  f"prereq yxdomain {service}", f"prereq nxrrset {service} SRV", f"prereq yxdomain {at('one.node')}",
                                  f"prereq yxrrset {service} A 10.2.0.3", mark), "NOERROR")
        self.assertEqual(self.one.dig("mark.dyn." + DOMAIN, "TXT")[0], "NOERROR")

    def test_a_key_can_change_only_what_its_rules_allow(self):
        add = f"update add {at('x.dyn')} 60 A 10.3.0.1"
        wrong = "d3Jvbmctd3Jvbmctd3Jvbmctd3Jvbmctd3Jvbmctd3I="
        self.assertEqual(nsupdate(self.one, add, key=None), "REFUSED")
        self.assertEqual(nsupdate(self.one, add, key=("hmac-sha256", "idle")), "REFUSED")
        self.assertEqual(nsupdate(self.one, add, secret=wrong), "NOTAUTH(BADSIG)")
        self.assertEqual(nsupdate(self.one, add, key=("hmac-sha256", "nobody")), "NOTAUTH(BADKEY)")
        self.assertEqual(nsupdate(self.one, add, key=("hmac-sha512", "dhcp")), "NOTAUTH(BADKEY)")
        self.assertEqual(nsupdate(self.one, add, key=("hmac-sha512", "backup")), "REFUSED")
        self.assertEqual(nsupdate(self.one, f"update add {at('printer')} 60 A 10.3.0.1"), "REFUSED")
        for other in ("www.dyn", "one.node", "v1.web.service", "0a000001.addr", "ns"):
            self.assertEqual(nsupdate(self.one, f"update add {at(other)} 60 A 10.3.0.1"), "REFUSED", other)
        self.assertEqual(nsupdate(self.one, f"update add {at('web.service')} 60 TXT no"), "REFUSED")
        self.assertEqual(nsupdate(self.one, "update add www.example. 60 A 10.3.0.1", zone="example"), "NOTAUTH")
        self.assertEqual(self.one.dig("x.dyn." + DOMAIN), ("NXDOMAIN", []))
        self.assertGreater(metric(self.one, "roster_dns_updates_total", rcode="REFUSED"), 0)
        self.assertGreater(metric(self.one, "roster_dns_updates_total", rcode="NOTAUTH"), 0)

    def test_a_client_with_a_wrong_clock_gets_the_servers_time(self):
        update = dns.update.UpdateMessage(DOMAIN)
        update.add("late.dyn", 60, "A", "10.4.0.1")
        update.use_tsig(signed())
        now = time.time()
        with mock.patch("time.time", return_value=now - 4000):
            wire = update.to_wire()
        with socket.create_connection(("127.0.0.1", self.one.dns_port), 10) as connection:
            connection.sendall(struct.pack("!H", len(wire)) + wire)
            reply = connection.recv(4096)[2:]
        self.assertEqual(reply[3] & 15, 9)
        error, length, server = struct.unpack("!HHQ", reply[-10:-6] + b"\0\0" + reply[-6:])
        self.assertEqual((error, length), (18, 6))
        self.assertLess(abs(server - now), 60)
        self.assertEqual(self.one.dig("late.dyn." + DOMAIN)[0], "NXDOMAIN")

    def test_a_retransmitted_message_is_not_applied_twice(self):
        update = dns.update.UpdateMessage(DOMAIN)
        update.absent("once.dyn")
        update.add("once.dyn", 60, "A", "10.5.0.1")
        update.use_tsig(signed())
        wire = update.to_wire()

        def send():
            with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
                client.settimeout(10)
                client.sendto(wire, ("127.0.0.1", self.one.dns_port))
                return client.recv(4096)

        first = send()
        reply = dns.message.from_wire(first, keyring={dns.name.from_text("dhcp"): signed()}, request_mac=update.mac)
        self.assertEqual(reply.rcode(), dns.rcode.NOERROR)
        self.assertTrue(reply.had_tsig)
        self.assertEqual(nsupdate(self.one, f"update delete {at('once.dyn')}"), "NOERROR")
        own_id = wire[0] ^ 255
        wire = bytes([own_id]) + wire[1:]  # as if a forwarder had changed the ID
        again = send()
        self.assertEqual(again[0], own_id)
        reply = dns.message.from_wire(again, keyring={dns.name.from_text("dhcp"): signed()}, request_mac=update.mac)
        self.assertEqual(reply.rcode(), dns.rcode.NOERROR)
        self.assertEqual(self.one.dig("once.dyn." + DOMAIN)[0], "NXDOMAIN")

    def test_the_log_has_the_refused_record_and_the_reason(self):
        self.assertEqual(nsupdate(self.one, f"update add {at('fine.dyn')} 60 TXT x", r"update add odd\010name.free.roster.internal. 60 TXT x"),
                         "REFUSED")
        def told():
            nsupdate(self.one, r"update add odd\010name.free.roster.internal. 60 TXT x")  # The log has one refusal a second.
            return re.search(r"name=odd\\010name\.free\.\S+ type=TXT why=\"([^\"]+)\"", self.one.log())
        self.assertIn("dns.update", wait_until("it is in the log", told)[1])

    def test_dhcp_servers_can_maintain_names_and_reverse_names(self):
        """Kea's messages (RFC 4703): an address and a DHCID with prerequisites, then the PTR record."""
        name, reverse = f"laptop.dyn.{DOMAIN}", "5.0.20.10.in-addr.arpa"

        def targets(agent, reverse):
            return [line.split()[-1] for line in agent.dig(reverse, "PTR")[1]]

        with Kea(self.directory, self.one) as kea:
            kea.change(name, "10.20.0.5", client=1)
            for agent in (self.one, self.two):
                wait_until("the address is there", lambda: agent.addresses(name) == ["10.20.0.5"])
                wait_until("the pointer is there", lambda: targets(agent, reverse) == [name + "."])
            self.assertEqual(len(self.one.dig(name, "DHCID")[1]), 1)

            # Another client cannot take the name, but the same client can change its address.
            kea.change(name, "10.20.0.6", client=2)
            kea.change(name, "10.20.0.7", client=1)
            wait_until("the client has moved", lambda: self.one.addresses(name) == ["10.20.0.7"])

            kea.change(name, "10.20.0.7", client=1, remove=True)
            wait_until("the name is gone", lambda: self.one.dig(name) == ("NXDOMAIN", []))
            wait_until("its pointer is gone", lambda: self.one.dig("7.0.20.10.in-addr.arpa", "PTR") == ("NXDOMAIN", []))

    def test_instances_registered_through_the_api_stay(self):
        self.one.put("/v1/agent/service/register", {"Name": "mixed", "ID": "m1", "Address": "10.6.0.1", "Port": 80})
        self.one.put("/v1/catalog/register", {"Node": "ext", "Address": "10.6.0.2", "Service": {"Service": "owned", "ID": "o1", "Port": 81}})
        self.assertEqual(nsupdate(self.one, f"update add {at('mixed.service')} 60 A 10.6.0.9"), "NOERROR")

        self.assertEqual(nsupdate(self.one, f"update delete {at('mixed.service')} A 10.6.0.1"), "REFUSED")
        self.assertEqual(nsupdate(self.one, f"update delete {at('mixed.service')}", f"update delete {at('owned.service')}"), "NOERROR")
        self.assertEqual(self.one.addresses("mixed.service." + DOMAIN), ["10.6.0.1"])
        self.assertEqual(self.one.addresses("owned.service." + DOMAIN), ["10.6.0.2"])

        # The rule of this key allows it for instances that belong to no agent.
        self.assertEqual(nsupdate(self.one, f"update delete {at('owned.service')}", key=("hmac-sha512", "backup")), "NOERROR")
        self.assertEqual(self.one.dig("owned.service." + DOMAIN), ("NXDOMAIN", []))

    def test_concurrent_updates_through_two_agents_are_serialised(self):
        def race(i):
            agent = (self.one, self.two)[i % 2]
            return nsupdate(agent, f"prereq nxdomain {at('lock.dyn')}", f"update add {at('lock.dyn')} 60 TXT {i}",
                            f"update add {at('crowd.service')} 60 A 10.7.0.{i}", tcp=i % 3 == 0)

        def add(i):
            return nsupdate((self.one, self.two)[i % 2], f"update add {at('many.dyn')} 60 A 10.8.0.{i}")

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            raced = list(pool.map(race, range(1, 13)))
            added = list(pool.map(add, range(1, 21)))

        self.assertEqual(sorted(raced), ["NOERROR"] + ["YXDOMAIN"] * 11)
        self.assertEqual(set(added), {"NOERROR"})
        winner = raced.index("NOERROR") + 1
        for agent in (self.one, self.two):
            wait_until("one has won", lambda: agent.addresses("crowd.service." + DOMAIN) == [f"10.7.0.{winner}"])
            wait_until("all are there", lambda: len(agent.addresses("many.dyn." + DOMAIN)) == 20)

    def test_a_lease_expires_unless_it_is_renewed(self):
        key = ("hmac-sha512", "backup")
        lines = [f"update add {at('short.service')} 1 A 10.9.0.1", f"update add {at('host.leased')} 1 A 10.9.0.2"]
        begun = time.monotonic()
        self.assertEqual(nsupdate(self.one, *lines, f"update add {at('host.leased')} 1 TXT once", key=key), "NOERROR")
        renewals = 0

        def text_is_gone():
            nonlocal renewals
            if time.monotonic() > begun + 0.3 * renewals:
                renewals += 1
                self.assertEqual(nsupdate(self.two, *lines, key=key), "NOERROR")
            return not self.two.dig("host.leased." + DOMAIN, "TXT")[1]

        wait_until("the record that was not renewed is gone", text_is_gone)
        self.assertGreater(time.monotonic() - begun, 1.8)
        self.assertEqual(self.two.addresses("short.service." + DOMAIN), ["10.9.0.1"])
        self.assertEqual(self.two.addresses("host.leased." + DOMAIN), ["10.9.0.2"])
        for agent in (self.one, self.two):
            wait_until("the others are gone as well", lambda: agent.dig("host.leased." + DOMAIN) == ("NXDOMAIN", [])
                       and agent.dig("short.service." + DOMAIN) == ("NXDOMAIN", []))
        # The text, the address and the instance were each removed once, by one of the agents.
        wait_until("three leases are over", lambda: sum(
            metric(agent, "roster_dns_leases_over_total") for agent in (self.one, self.two, *SERVERS.values())) == 3)


    def test_a_requested_lease_is_granted(self):
        def granted(zone, key, *seconds):
            """Returns the granted lease, for an option of four or eight octets."""
            update = dns.update.UpdateMessage(DOMAIN)
            update.add(f"asked.{zone}", 60, "A", "10.11.0.1")
            asked = struct.pack(f"!{len(seconds)}I", *seconds)
            update.use_edns(0, options=[dns.edns.GenericOption(2, asked)] if seconds else [])
            update.use_tsig(key)
            reply = dns.query.udp(update, "127.0.0.1", port=self.one.dns_port, timeout=10)
            self.assertEqual(reply.rcode(), dns.rcode.NOERROR)
            return [struct.unpack(f"!{len(option.data) // 4}I", option.data) for option in reply.options]

        self.assertEqual(granted("dyn", signed(), 3600), [(3600,)])
        self.assertEqual(granted("dyn", signed(), 1, 2 ** 32 - 1), [(30, 604800)])
        self.assertEqual(granted("dyn", signed()), [])

        backup = signed("backup", "hmac-sha512")
        self.assertEqual(granted("leased", backup, 3600), [(2,)])
        wait_until("its lease is over", lambda: self.one.dig("asked.leased." + DOMAIN) == ("NXDOMAIN", []))
        self.assertEqual(self.one.addresses("asked.dyn." + DOMAIN), ["10.11.0.1"])


class Alone(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="roster-update-"))
        self.addCleanup(shutil.rmtree, self.directory, ignore_errors=True)

    def agent(self, coord):
        config = self.directory / "one.toml"
        config.write_text(CONFIG.format(node="one", directory=self.directory, secret=SECRET, coord=coord))
        return Agent(config=config)

    def test_updates_survive_a_killed_agent(self):
        with self.agent('listen = ["127.0.0.1:0"]') as agent:
            self.assertEqual(nsupdate(agent, f"update add {at('web.service')} 60 A 10.0.0.5",
                                      f"update add {at('host.dyn')} 60 A 10.0.0.6"), "NOERROR")
            agent.kill()
            agent.start()
            self.assertEqual(agent.addresses("host.dyn." + DOMAIN), ["10.0.0.6"])
            self.assertEqual(agent.addresses("web.service." + DOMAIN), ["10.0.0.5"])

    def test_without_a_rule_every_update_is_refused(self):
        with Agent() as agent:
            self.assertEqual(nsupdate(agent, f"update add {at('x.dyn')} 60 A 10.0.0.1", key=None), "REFUSED")
            self.assertEqual(nsupdate(agent, f"update add {at('x.dyn')} 60 A 10.0.0.1", key=None, tcp=True), "REFUSED")
            # Without any configured key, every key is unknown (RFC 8945 §5.2.1).
            self.assertEqual(agent.dig(DOMAIN, "SOA", "-y", f"hmac-sha256:dhcp:{SECRET}")[0], "NOTAUTH")

    def test_updates_and_leases_work_with_apache_zookeeper(self):
        with zookeeper() as ensemble, self.agent(f'connect = "{ensemble}"') as agent:
            self.assertEqual(nsupdate(agent, f"prereq nxdomain {at('web.service')}", f"update add {at('web.service')} 60 A 10.0.0.5"), "NOERROR")
            self.assertEqual(nsupdate(agent, f"update add {at('host.leased')} 60 A 10.0.0.6", key=("hmac-sha512", "backup")), "NOERROR")
            self.assertEqual(agent.addresses("web.service." + DOMAIN), ["10.0.0.5"])
            self.assertEqual(agent.addresses("host.leased." + DOMAIN), ["10.0.0.6"])
            wait_until("the lease is over", lambda: agent.dig("host.leased." + DOMAIN) == ("NXDOMAIN", []))


if __name__ == "__main__":
    cases.main()
