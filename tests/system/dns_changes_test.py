#!/usr/bin/python3
"""DNS has each change as soon as its write is answered, and reads only the instances that changed."""

import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).parent))

import cases  # noqa: E402
from readings import metric  # noqa: E402
from roster import Agent  # noqa: E402

INSTANCES = 250


class Changes(unittest.TestCase):
    def setUp(self):
        self.agent = self.enterContext(Agent())

    def register(self, number):
        self.agent.put(
            "/v1/agent/service/register",
            {
                "Name": "web",
                "ID": f"i{number}",
                "Address": f"10.0.0.{number}",
                "Port": 80,
                "Tags": ["all", f"t{number}"],
                "Check": {"CheckID": f"c{number}", "TTL": "1h", "Status": "passing"},
            },
        )

    def count(self, name, type="A"):
        rcode, answers = self.agent.dig(f"{name}.roster.internal", type, "+tcp")
        return len(answers) if rcode == "NOERROR" else rcode

    def instances_read(self):
        return metric(self.agent, "roster_dns_instances_read_total")

    def test_an_instance_is_in_all_its_names_once_it_is_registered(self):
        for number in range(1, 4):
            own = (f"t{number}.web.service", "A"), (f"i{number}@test-host._web._tcp", "SRV"), (f"_t{number}._sub._web._tcp", "PTR")
            self.assertEqual([self.count(*name) for name in own], ["NXDOMAIN"] * 3)

            self.register(number)

            self.assertEqual([self.count(*name) for name in own], [1] * 3)
            self.assertEqual([self.count("web.service"), self.count("all.web.service", "SRV")], [number] * 2)

    def test_a_check_that_changes_does_not_make_dns_read_the_whole_service(self):
        for number in range(1, INSTANCES + 1):
            self.register(number)
        self.assertEqual(self.count("web.service"), INSTANCES)
        self.agent.put("/v1/agent/check/fail/c8")  # Each thread reads the service once.
        before = self.instances_read()

        self.agent.put("/v1/agent/check/fail/c7")

        self.assertEqual(self.count("web.service"), INSTANCES - 2)
        self.assertEqual(self.count("web.service", "SRV"), INSTANCES - 2)
        self.assertLess(self.instances_read() - before, INSTANCES, "only the blocks that changed")


if __name__ == "__main__":
    cases.main()
