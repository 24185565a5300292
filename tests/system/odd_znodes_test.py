#!/usr/bin/python3
"""Fuzzes the way from a znode to all its readers, in real agents. It changes what they have written, and what only other features would write.

SEED chooses other changes, and TEST_ROUNDS more of them.
"""

import contextlib
import json
import os
import random
import subprocess
import unittest

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException

import cases
import private_host
from fake_sites import FakeSites
from roster import BINARY, Agent, wait_until

TEXTS = ["", " ", ".", "..", "*", "_acme-challenge", "a.b", "A" * 64, "x" * 3000, "%", "%zz", "@", "a@b@c", "\0", "\n", "é\U0001f600", "::",
         "0.0.0.0", "[::1]:0", "web.service.roster.internal", "primary", "consul", "-1", "99999999999999999999", "critical", "1h"]
VALUES = [*TEXTS, None, True, 0, -1, 1, 65535, 65536, 2**31, 2**63 - 1, -2**63, 2**64, 1e300, 0.5, [], {}, [None], [[]], [""], [{}], {"": ""}]
NAMES = ["_acme-challenge", "*", "a.b", "WEB", "@", "x@", "@x", "a@b@c", "%", "%2F", "%00", "-", "0", "99999999999999999999", "x" * 300, "other-0000000001"]
AREAS = ("nodes namesakes hosts expected virtual failures drained tags sinks witnesses repairs asks dns locks elections shares files placed consul/sessions "
         "checkers splits "
         "consul/lockdelay consul/queries consul/events renewals imports sites imported failover findings journal orders turns progress acl").split()
ROUTES = ("roster/overview roster/services roster/journal roster/expected roster/splits roster/sites roster/prometheus roster/locks roster/jobs roster/shares "
          "roster/progress roster/files agent/members catalog/nodes catalog/services health/state/any health/service/web?explain session/list query "
          "event/list kv/?recurse acl/tokens acl/policies").split()


def change(value, draw):
    """Returns a copy of this JSON value with one part replaced, removed or repeated."""
    if not value or not isinstance(value, (dict, list)) or draw.random() < 0.05:
        return draw.choice(TEXTS if isinstance(value, str) and draw.random() < 0.7 else VALUES)
    copy, key, kind = value.copy(), draw.choice(list(value) if isinstance(value, dict) else range(len(value))), draw.random()
    if kind < 0.1:
        del copy[key]
    elif kind < 0.2 and isinstance(copy, list):
        copy += [copy[key]] * draw.choice((1, 70))
    else:
        copy[key] = change(copy[key], draw)
    return copy


def spoil(data, draw):
    lines = data.split(b"\n")
    at = draw.randrange(len(lines))
    try:
        lines[at] = json.dumps(change(json.loads(lines[at]), draw)).encode()
    except ValueError:
        lines[at] = lines[at][:draw.randrange(len(lines[at]) + 1)] + draw.choice(TEXTS).encode()
    return b"\n".join(lines)


class OddZnodes(unittest.TestCase):
    def fill(self, agent):
        agent.put("/v1/agent/service/register", {"Name": "web", "Port": 80, "Tags": ["primary"], "Meta": {"dns-priority": "1", "dns-floor": "50"},
                                                 "Check": {"TTL": "1h", "Status": "passing"}})
        agent.put("/v1/agent/service/register", {"Name": "ill", "Port": 81, "Check": {"TTL": "1h"}})
        agent.put("/v1/catalog/register", {"Node": "printer", "Address": "127.0.0.9", "Service": {"Service": "print", "Port": 631}})
        agent.put("/v1/roster/drain/ill?reason=why&until=1h")
        agent.put("/v1/roster/expected/web?count=2")
        agent.put("/v1/roster/splits/web?share=canary=5&dns")
        session = agent.put("/v1/session/create", {"TTL": "1h"}).json()["ID"]
        agent.put(f"/v1/kv/lock?acquire={session}", "value")
        agent.put("/v1/query", {"Name": "nearest", "Service": {"Service": "web"}})
        agent.put("/v1/event/fire/deploy", "payload")
        agent.put("/v1/acl/bootstrap")
        agent.put("/v1/acl/policy", {"Name": "reader", "Rules": 'key_prefix "" { policy = "read" }'})

    def read_tree(self, client, path):
        with contextlib.suppress(KazooException):
            yield path, client.get(path)[0] or b""
            for child in sorted(client.get_children(path)):
                yield from self.read_tree(client, f"{path}/{child}")

    def test_no_znode_ends_an_agent(self):
        draw = random.Random(int(os.environ.get("SEED", "1")))
        server = self.enterContext(Agent("--node", "server"))
        other = self.enterContext(Agent("--node", "other", connect=server.coord))
        self.fill(other)
        sites = self.enterContext(FakeSites(server, west=10))
        sites.put("west", "web", "127.0.0.7")
        sites.add_rule("web")
        client: KazooClient = sites.client
        wait_until("the master has written", lambda: client.exists("/roster/hosts/other"))
        znodes = [(path, data) for root in ("/services", "/roster") for path, data in self.read_tree(client, root) if data]

        written = 0
        for _ in range(int(os.environ.get("TEST_ROUNDS", "30"))):
            for _ in range(50):
                (path, data), kind = draw.choice(znodes), draw.random()
                if kind < 0.3:
                    path = f"{path.rsplit('/', 1)[0]}/{draw.choice(NAMES)}"
                elif kind < 0.5:
                    root = draw.choice(["/services", *(f"/roster/{area}" for area in AREAS)])
                    path = "/".join([root, *draw.sample([*NAMES, "web", "other"], draw.randint(1, 2))])
                with contextlib.suppress(KazooException):
                    client.ensure_path(path)
                    client.set(path, spoil(data, draw))
                    written += 1
            for agent in (server, other):
                self.assertIsNone(agent.process.poll())
                for route in ROUTES:
                    self.assertNotIn(b"Internal Server Error", agent.get(f"/v1/{route}").body, route)
                self.assertIsNotNone(agent.dig("web.service.roster.internal", "SRV")[0])
        self.assertGreater(written, 1000)

        status = subprocess.run([BINARY, "status", "--http-addr", f"127.0.0.1:{server.http_port}"], capture_output=True, timeout=60)
        self.assertIn(status.returncode, (0, 1), status.stderr)
        other.terminate()
        other.start()  # It reads all at once, and its saved catalog.
        other.put("/v1/agent/service/register", {"Name": "fresh", "Address": "127.0.0.8", "Port": 82})
        wait_until("lookups go on", lambda: server.addresses("fresh.service.roster.internal") == ["127.0.0.8"])


if __name__ == "__main__":
    private_host.enter("python3-kazoo", "bind9-dnsutils")  # The agents test the addresses that they find.
    cases.main()
