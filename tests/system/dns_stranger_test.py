#!/usr/bin/python3
"""DNS for clients in untrusted networks. In this network namespace, the host has addresses of such networks."""

import contextlib
import pathlib
import re
import shutil
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import unittest

from kazoo.client import KazooClient

sys.path.insert(0, str(pathlib.Path(__file__).parent))

import cases  # noqa: E402
import private_host  # noqa: E402
from readings import metric  # noqa: E402
from roster import DIG_ON_LOOPBACK, Agent, wait_until, zookeeper  # noqa: E402

HERE, ALLOWED, FOREIGN = "198.51.100.1", "198.51.100.9", "203.0.113.9"
WEB = "web.service.roster.internal"
CONFIG = """
node = "host1"
data_dir = "{directory}/data"
[dns]
listen = ["{here}:0", "127.0.0.1:0"]
allow = ["198.51.100.0/24"]
rate_limit = 5
tcp_connections_max_per_client = 3
tls_listen = ["{here}:0"]
tls_certificate = "{directory}/dns.crt"
tls_key = "{directory}/dns.key"
[http]
listen = ["127.0.0.1:0"]
[coord]
listen = ["127.0.0.1:0"]
"""


def query(name, options=b"", id=1):
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"
    opt = b"\0" + struct.pack("!HHIH", 41, 4096, 0, len(options)) + options
    return struct.pack("!HHHHHH", id, 0, 1, 0, 0, 1) + labels + struct.pack("!HH", 1, 1) + opt


def rcode(reply):
    """Returns the rcode with its upper bits, which are in OPT."""
    fields = re.search(rb"\0\x00\x29..(.)\x00..", reply, re.S)
    return (fields[1][0] << 4 if fields else 0) | reply[3] & 15


def truncated(reply):
    return bool(reply[2] & 2)


def answers(reply):
    return struct.unpack("!H", reply[6:8])[0]


def cookie_of(reply):
    at = reply.index(b"\0\x0a\0\x18abcdefgh")
    return reply[at:at + 28]


class Stranger(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = tempfile.mkdtemp(prefix="roster-test-")
        cls.addClassCleanup(shutil.rmtree, cls.directory, True)
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "1",
                        "-subj", "/CN=host1", "-addext", f"subjectAltName=IP:{HERE}", "-out", f"{cls.directory}/dns.crt",
                        "-keyout", f"{cls.directory}/dns.key"], check=True, capture_output=True)
        config = pathlib.Path(cls.directory, "roster.toml")
        config.write_text(CONFIG.format(directory=cls.directory, here=HERE))
        cls.agent = Agent(config=config, data_dir=f"{cls.directory}/data")
        cls.addClassCleanup(cls.agent.stop)
        cls.agent.start()
        for i in range(60):
            cls.agent.put("/v1/agent/service/register", {"Name": "web", "ID": f"web-{i}", "Address": f"10.0.0.{i}", "Port": 80})
        wait_until("all are answered", lambda: len(cls.agent.dig(WEB, "A", f"@{HERE}", "+tcp")[1]) == 60)

    def asking(self, source):
        client = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.addCleanup(client.close)
        client.bind((source, 0))
        client.connect((HERE, self.agent.dns_port))
        client.settimeout(2)
        return client

    def ask(self, client, message):
        client.send(message)
        return client.recv(65535)

    def flood(self, client, message, count, patience=1.0):
        """Sends `count` queries at once. Returns the responses that arrive before a pause of this many seconds."""
        for _ in range(count):
            client.send(message)
        client.settimeout(patience)
        replies = []
        try:
            while len(replies) < count:
                replies.append(client.recv(65535))
        except TimeoutError:
            pass
        client.settimeout(2)
        return replies

    def test_is_refused_if_its_network_is_not_allowed(self):
        before = metric(self.agent, "roster_dns_prohibited_total")

        reply = self.ask(self.asking(FOREIGN), query(WEB))

        self.assertEqual(rcode(reply), 5)
        self.assertIn(b"\0\x0f\0\2\0\x12", reply)  # Extended error 18.
        self.assertEqual(metric(self.agent, "roster_dns_prohibited_total"), before + 1)

    def test_without_a_cookie_gets_512_octets_and_a_limited_rate(self):
        replies = self.flood(self.asking(ALLOWED), query(WEB), 60)

        self.assertTrue(all(len(reply) <= 512 and truncated(reply) for reply in replies))
        whole = [reply for reply in replies if answers(reply) > 0]
        self.assertTrue(5 <= len(whole) <= 10, len(whole))
        self.assertTrue(20 <= len(replies) - len(whole) <= 28, len(replies))
        self.assertGreater(metric(self.agent, "roster_dns_dropped_total", reason="rate"), 20)
        self.assertGreater(metric(self.agent, "roster_dns_cut_short_total"), 20)

    def test_gets_a_limited_rate_of_replies_to_updates(self):
        labels = b"".join(bytes([len(label)]) + label.encode() for label in "roster.internal".split(".")) + b"\0"
        update = struct.pack("!HHHHHH", 1, 5 << 11, 1, 0, 0, 0) + labels + struct.pack("!HH", 6, 1)

        replies = self.flood(self.asking(FOREIGN), update, 60)

        self.assertTrue(1 <= len(replies) <= 10, len(replies))
        self.assertTrue(all(rcode(reply) == 5 for reply in replies))

    def test_with_a_cookie_has_no_limits(self):
        client = self.asking("198.51.100.77")
        fresh = self.ask(client, query("host1.node.roster.internal", b"\0\x0a\0\x08abcdefgh"))
        cookie = cookie_of(fresh)

        replies = self.flood(client, query(WEB, cookie), 40, patience=10)

        self.assertEqual(len(replies), 40)
        self.assertTrue(all(answers(reply) == 60 for reply in replies))

    def test_with_cookie_support_gets_badcookie_instead_of_tc(self):
        replies = self.flood(self.asking(ALLOWED), query("no." + WEB, b"\0\x0a\0\x08abcdefgh"), 40)

        short = [reply for reply in replies if rcode(reply) == 23]
        self.assertTrue(short)
        self.assertTrue(all(not truncated(reply) and cookie_of(reply) for reply in short))

    def test_has_a_limited_number_of_tcp_connections(self):
        taken = [socket.create_connection((HERE, self.agent.dns_port), 5, (ALLOWED, 0)) for _ in range(3)]
        with socket.create_connection((HERE, self.agent.dns_port), 5, (ALLOWED, 0)) as fourth:
            self.assertEqual(fourth.recv(1), b"")
        self.assertGreaterEqual(metric(self.agent, "roster_dns_tcp_crowded_total"), 1)
        for connection in taken:
            message = query(WEB)
            connection.sendall(struct.pack("!H", len(message)) + message)
            size = struct.unpack("!H", connection.recv(2, socket.MSG_WAITALL))[0]
            self.assertEqual(answers(connection.recv(size, socket.MSG_WAITALL)), 60)
            connection.close()

    def test_can_use_tls(self):
        port = next(port for port in self.listening() if port != self.agent.dns_port)
        context = ssl.create_default_context(cafile=f"{self.directory}/dns.crt")
        context.set_alpn_protocols(["dot"])

        with socket.create_connection((HERE, port), 5, (ALLOWED, 0)) as plain, \
                context.wrap_socket(plain, server_hostname=HERE) as tls:
            message = query(WEB, b"\0\x0c\0\0")
            tls.sendall(struct.pack("!H", len(message)) + message)
            reply = b""
            while len(reply) < 2 or len(reply) < 2 + struct.unpack("!H", reply[:2])[0]:
                reply += tls.recv(65535)
            self.assertEqual(tls.selected_alpn_protocol(), "dot")

        self.assertEqual(answers(reply[2:]), 60)
        self.assertEqual((len(reply) - 2) % 468, 0)

    def listening(self):
        """Returns the TCP ports on which the agent listens on this address."""
        found = []
        for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]:
            local, _, state = line.split()[1:4]
            if state == "0A" and local.startswith("016433C6"):
                found.append(int(local.split(":")[1], 16))
        return found


class PoisonedZnodes(unittest.TestCase):
    """Invalid znodes: clients of the core can write anything below /services and /roster."""

    CONFIG = """
node = "host1"
data_dir = "{directory}/data"
[dns]
listen = ["127.0.0.1:0"]
[[dns.transfer]]
to = ["127.0.0.0/8"]
[http]
listen = ["127.0.0.1:0"]
[coord]
listen = ["127.0.0.1:0"]
"""

    def test_do_not_crash_an_agent_with_secondaries(self):
        with tempfile.TemporaryDirectory(prefix="roster-test-") as directory:
            config = pathlib.Path(directory, "roster.toml")
            config.write_text(self.CONFIG.format(directory=directory))
            agent = Agent(config=config, data_dir=f"{directory}/data")
            self.addCleanup(agent.stop)
            agent.start()
            agent.put("/v1/agent/service/register", {"Name": "web", "Address": "10.0.0.1", "Port": 80})

            self.poison(agent.coord)

            self.check(agent)
            self.assertEqual(agent.terminate(), 0)
            agent.start()
            self.check(agent)
            agent.kill()  # It must not write while its directory is removed.

    @staticmethod
    def poison(core):
        client = KazooClient(core)
        client.start(10)
        record = '{{"type":{},"ttl":60,"data":"{}"}}'
        good = record.format(1, "0a000009")
        znodes = {
            "/roster/dns/printer": '{"records":[%s,%s,%s]}' % (record.format(1, "78" * 2000), record.format(33, ""), good),
            "/roster/dns/host1.node": '{"records":[%s]}' % record.format(1, "78" * 2000),
            "/roster/dns/web.service": '{"records":[%s]}' % good,
            "/roster/dns/many": '{"records":[%s]}' % ",".join([good] * 10_000),
            "/roster/dns/" + "x" * 100_000: '{"records":[%s]}' % good,
            "/services/web/garbage": b"\0\xff" * 1000,
            "/services/web/" + "x" * 100_000: '{"name":"web","id":"%s","address":"%s","port":1}' % ("y" * 100_000, "z" * 100_000),
            "/services/%77eb": b"",
            "/services/a/b/c/d/e": b"deep",
            "/roster/nodes/garbage": b"[" * 100_000,
            "/roster/nodes/" + ".".join(["n" * 60] * 4): '{"name":"n","address":"10.0.0.7"}',
            "/roster/kv/garbage": b"\1" * 10,
        }
        for path, data in znodes.items():
            client.create(path, data if isinstance(data, bytes) else data.encode(), makepath=True)
        client.delete("/services/%77eb")
        client.stop()
        client.close()

    def check(self, agent):
        wait_until("the good record is answered", lambda: agent.addresses("printer.roster.internal") == ["10.0.0.9"])
        wait_until("web is answered", lambda: agent.addresses(WEB) == ["10.0.0.1"])
        wait_until("it is transferred",
                   lambda: "printer.roster.internal. 60 IN A 10.0.0.9" in agent.dig("roster.internal", "AXFR")[1])
        for path in ("catalog/services", "catalog/nodes", "health/service/web", "kv/?keys"):
            self.assertEqual(agent.get(f"/v1/{path}").status, 200, path)
            agent.get(f"/v1/{path}").json()


class FailStatic(unittest.TestCase):
    def test_answers_are_marked_as_stale_when_the_core_dies(self):
        with contextlib.ExitStack() as everything:
            core = everything.enter_context(contextlib.ExitStack())
            agent = everything.enter_context(Agent(connect=core.enter_context(zookeeper())))
            agent.put("/v1/agent/service/register", {"Name": "web", "Address": "10.0.0.1", "Port": 80})
            wait_until("web is answered", lambda: agent.addresses(WEB) == ["10.0.0.1"])
            self.assertNotIn("EDE", self.dig(agent, WEB))

            core.close()
            wait_until("it says so", lambda: "EDE: 3 (Stale Answer)" in self.dig(agent, WEB))

            self.assertEqual(agent.addresses(WEB), ["10.0.0.1"])
            self.assertIn("EDE: 19 (Stale NXDOMAIN", self.dig(agent, "no." + WEB))

    @staticmethod
    def dig(agent, name):
        return subprocess.run([*DIG_ON_LOOPBACK, "-p", str(agent.dns_port), "+tries=1", "+time=2", name],
                              capture_output=True, text=True, timeout=20).stdout


if __name__ == "__main__":
    private_host.enter("zookeeper")
    for address in (HERE, ALLOWED, "198.51.100.77", FOREIGN):
        subprocess.run(["ip", "addr", "add", f"{address}/32", "dev", "lo"], check=True)
    cases.main()
