#!/usr/bin/python3
"""How unmodified programs distribute the load: they use the first address of getaddrinfo(), on a host with IPv6 and four instances in its subnet."""

import collections
import json
import os
import subprocess
import sys
import tempfile
import unittest

import cases
import private_host
from private_host import agent, write_file

LOOKUPS = int(os.environ.get("LOOKUPS", "2000"))
INSTANCES = ["10.0.0.4", "10.0.0.40", "10.0.0.70", "10.0.0.200"]
LOOK_UP = """
import collections, json, socket, sys
first = collections.Counter(socket.getaddrinfo(sys.argv[1], 80, type=socket.SOCK_STREAM)[0][4][0] for _ in range(int(sys.argv[2])))
print(json.dumps(first))
"""


def share_of_each(name):
    """Returns the share of each instance. Every lookup sends a query, because glibc does not cache."""
    out = subprocess.run([sys.executable, "-c", LOOK_UP, name, str(LOOKUPS)], capture_output=True, text=True, check=True, timeout=300)
    first = collections.Counter(json.loads(out.stdout))
    shares = [first[address] / LOOKUPS for address in INSTANCES]
    print(f"{name}: {shares}", file=sys.stderr)
    return shares


class OneAddress(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        subprocess.run("ip link add host type veth peer name net && ip link set host up && ip link set net up && "
                       "ip address add 10.0.0.5/24 dev host && ip -6 address add fd00::5/64 dev host nodad", shell=True, check=True)
        cls.directory = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.agent = cls.enterClassContext(agent(cls.directory, ["127.0.0.1:53"], 'one_listen = ["127.0.0.2:53"]'))
        write_file("/etc/resolv.conf", "nameserver 127.0.0.1\n")
        cls.register("even", [1, 1, 1, 1])
        cls.register("weighted", [1, 1, 2, 4])
        cls.register("single", [1, 1, 2, 4], {"dns-addresses": "1"})

    @classmethod
    def register(cls, name, weights, meta=None):
        for address, weight in zip(INSTANCES, weights):
            cls.agent.put("/v1/agent/service/register", {"Name": name, "ID": f"{name}-{address}", "Address": address, "Port": 80,
                                                         "Weights": {"Passing": weight, "Warning": 1}, "Meta": meta or {}})

    def expect(self, name, weights):
        """Allows 0.07, which is more than six standard deviations for 2,000 lookups."""
        for share, weight in zip(share_of_each(name), weights, strict=True):
            self.assertAlmostEqual(share, weight / sum(weights), delta=0.07)

    def test_glibc_always_prefers_the_same_address(self):
        self.assertEqual(max(share_of_each("even.service.roster.internal")), 1)
        self.assertEqual(max(share_of_each("weighted.service.roster.internal")), 1)

    def test_a_name_below_one_distributes_the_load(self):
        self.expect("even.one.roster.internal", [1, 1, 1, 1])
        self.expect("weighted.one.roster.internal", [1, 1, 2, 4])

    def test_a_service_with_one_address_distributes_the_load(self):
        self.expect("single.service.roster.internal", [1, 1, 2, 4])

    def test_a_listening_address_with_one_address_distributes_the_load(self):
        write_file("/etc/resolv.conf", "nameserver 127.0.0.2\n")
        self.addCleanup(write_file, "/etc/resolv.conf", "nameserver 127.0.0.1\n")
        self.expect("weighted.service.roster.internal", [1, 1, 2, 4])


if __name__ == "__main__":
    private_host.enter()
    cases.main()
