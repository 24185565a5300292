#!/usr/bin/python3
"""The textbook's dynamic DNS: a program writes its addresses into a znode of its own, and the name leads there."""

import json
import os
import subprocess
import unittest

import curator_program
from both_servers import PATIENCE, Agent, wait_until, zookeeper
from kazoo.client import KazooClient
from roster import BINARY
import cases

LIST = "192.168.0.1:8080, 192.168.0.2:8080"


class Cases:
    """`cls.agent` is an agent, `cls.address` where its ensemble is."""

    def setUp(self):
        self.program = KazooClient(self.address)
        self.program.start(PATIENCE)
        self.addCleanup(self.program.close)
        self.addCleanup(self.program.stop)

    def write(self, service, text):
        path = f"/services/{service}"
        self.program.ensure_path(path)
        self.program.set(path, text if isinstance(text, bytes) else text.encode())

    def expect(self, service, *addresses):
        name = f"{service}.service.roster.internal"
        wait_until(f"{service} leads to {addresses}", lambda: self.agent.addresses(name) == list(addresses), PATIENCE)

    def roster(self, *arguments):
        env = {**os.environ, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{self.agent.http_port}"}
        done = subprocess.run([BINARY, *arguments], capture_output=True, text=True, timeout=60, env=env)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_the_name_leads_where_the_znode_says(self):
        self.program.create("/services/api", LIST.encode(), makepath=True)
        self.expect("api", "192.168.0.1", "192.168.0.2")
        ports = sorted(line.split()[6] for line in self.agent.dig("api.service.roster.internal", "SRV")[1])
        self.assertEqual(ports, ["8080", "8080"])
        self.assertEqual(self.agent.healthy_ports("api"), [8080, 8080])
        entries = self.agent.get("/v1/catalog/service/api").json()
        self.assertEqual([entry["ServiceAddress"] for entry in entries], ["192.168.0.1", "192.168.0.2"])
        self.assertIn("api:192.168.0.2:8080", self.roster("services", "api"))

        self.program.set("/services/api", "192.168.0.2:8080，192.168.0.3:8080\r\n".encode())
        self.expect("api", "192.168.0.2", "192.168.0.3")
        self.program.delete("/services/api")
        self.expect("api")

    def test_a_typing_error_costs_one_instance(self):
        self.write("typo", json.dumps(["10.0.0.1:80", "10.0.0.2:8O", "10.0.0.3:80"]))
        self.expect("typo", "10.0.0.1", "10.0.0.3")
        self.assertIn("path=/services/typo left_out=1", self.agent.log())
        self.assertIn(b"roster_catalog_list_faults_total 1\n", self.agent.get("/metrics").body)

    def test_other_data_makes_no_instances(self):
        self.write("other", "created by deploy")
        program = subprocess.run(curator_program.command("DefaultData", self.address, "/services/curators"),
                                 capture_output=True, text=True, timeout=60)
        self.assertEqual(program.returncode, 0, program.stderr)
        self.assertRegex(self.program.get("/services/curators")[0], rb"^[0-9a-f.:]+")  # Its host's address.
        self.write("last", LIST)
        self.expect("last", "192.168.0.1", "192.168.0.2")
        for service in ("other", "curators"):
            self.assertEqual(self.agent.get(f"/v1/health/service/{service}").json(), [])

    def test_a_registered_instance_counts_more_than_its_entry(self):
        self.write("mixed", LIST)
        self.agent.put("/v1/agent/service/register",
                       {"Name": "mixed", "ID": "mixed-1", "Address": "192.168.0.1", "Port": 8080,
                        "Check": {"TTL": "1h", "Status": "critical"}})
        self.expect("mixed", "192.168.0.2")
        self.agent.put("/v1/agent/check/pass/service:mixed-1")
        self.expect("mixed", "192.168.0.1", "192.168.0.2")
        self.assertEqual(self.agent.healthy_ports("mixed"), [8080, 8080])

    def test_the_list_stays_when_the_last_registration_goes(self):
        self.agent.put("/v1/agent/service/register", {"Name": "lasting", "Address": "10.0.0.9", "Port": 1})
        self.expect("lasting", "10.0.0.9")
        self.write("lasting", LIST)
        made = self.program.exists("/services/lasting").czxid  # As a container, which goes with its last child.
        self.agent.put("/v1/agent/service/deregister/lasting")
        wait_until("it is another znode", lambda: self.program.exists("/services/lasting").czxid != made, PATIENCE)
        self.expect("lasting", "192.168.0.1", "192.168.0.2")

    def test_it_is_drained_like_any_other(self):
        self.write("drained", LIST)
        self.expect("drained", "192.168.0.1", "192.168.0.2")
        self.roster("drain", "drained:192.168.0.1:8080", "--reason", "repair", "--wait", "0s")
        self.expect("drained", "192.168.0.2")
        self.assertIn("repair", self.roster("services", "drained"))
        self.roster("undrain", "drained:192.168.0.1:8080")
        self.expect("drained", "192.168.0.1", "192.168.0.2")


class DomainNodeOnRoster(Cases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.agent = cls.enterClassContext(Agent())
        cls.address = cls.agent.coord


class DomainNodeOnZooKeeper(Cases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.address = cls.enterClassContext(zookeeper())
        cls.agent = cls.enterClassContext(Agent(connect=cls.address))


if __name__ == "__main__":
    cases.main()
