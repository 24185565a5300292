#!/usr/bin/python3
"""HAProxy follows a service of 40 instances by SRV over UDP, with the configuration in examples/."""

import contextlib
import csv
import io
import pathlib
import selectors
import socket
import subprocess
import sys
import tempfile
import threading
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).parent))

import cases  # noqa: E402
import private_host  # noqa: E402
from private_host import Daemon  # noqa: E402
from readings import metric  # noqa: E402
from roster import ROOT, wait_until  # noqa: E402

EXAMPLE = ROOT / "examples/haproxy.cfg"
SOCKET = "/run/haproxy-roster.sock"
SLOTS = 60


class Instances:
    """Listens for the instances 0 to 59. Each sends its number to every client."""

    def __init__(self):
        self.selector = selectors.DefaultSelector()
        for number in range(SLOTS):
            listener = socket.create_server(self.address(number))
            self.selector.register(listener, selectors.EVENT_READ, str(number).encode())
        threading.Thread(target=self.serve, daemon=True).start()

    @staticmethod
    def address(number):
        return f"127.0.10.{number + 1}", 9000 + number

    def serve(self):
        while True:
            for key, _ in self.selector.select():
                connection, _ = key.fileobj.accept()
                with connection, contextlib.suppress(ConnectionError):  # HAProxy resets the connections of its checks.
                    connection.sendall(key.data)


class Haproxy(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.instances = Instances()
        cls.agent = private_host.agent(tempfile.mkdtemp(dir="/run"), ["127.0.0.1:8600"])
        cls.addClassCleanup(cls.agent.stop)
        cls.agent.start()
        cls.haproxy = Daemon("haproxy", "-db", "-f", str(EXAMPLE))
        cls.haproxy.__enter__()
        cls.addClassCleanup(cls.haproxy.__exit__, None)
        cls.haproxy.wait_for(pathlib.Path(SOCKET).exists)

    def setUp(self):
        self.addCleanup(self.settle, set())

    def settle(self, numbers):
        """Registers exactly these instances."""
        known = self.agent.get("/v1/agent/services").json()
        for name in known:
            if int(name.split("-")[1]) not in numbers:
                self.agent.put(f"/v1/agent/service/deregister/{name}")
        for number in numbers:
            if f"web-{number}" not in known:
                self.register(number)

    def register(self, number, **more):
        address, port = self.instances.address(number)
        self.agent.put("/v1/agent/service/register",
                       {"Name": "web", "ID": f"web-{number}", "Address": address, "Port": port, **more})

    def command(self, text):
        with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as client:
            client.connect(SOCKET)
            client.sendall(f"{text}\n".encode())
            return client.makefile().read()

    def slots(self):
        """Returns HAProxy's view as {address:port: (slot, status, weight)}, without empty slots."""
        rows = csv.DictReader(io.StringIO(self.command("show stat web 4 -1").lstrip("# ")))
        return {row["addr"]: (row["svname"], row["status"], row["weight"]) for row in rows
                if row["addr"] and not row["addr"].startswith(":") and not row["status"].startswith("MAINT")}

    def expect_up(self, numbers):
        wanted = {"{}:{}".format(*self.instances.address(number)) for number in numbers}
        wait_until(f"{len(wanted)} servers are up",
                   lambda: {address for address, (_, status, _) in self.slots().items() if status == "UP"} == wanted, 20, every=0.1)

    def expect_answers(self, numbers):
        """Expects exactly these instances to answer through HAProxy. While weights change, it may skip some in a round."""
        found = set()

        def all_answer():
            for _ in range(2 * len(numbers)):
                with socket.create_connection(("127.0.0.1", 8080), 5) as client:
                    client.settimeout(5)
                    found.add(int(client.recv(16)))
            return found >= numbers
        wait_until("each of them answers", all_answer)
        self.assertEqual(found, numbers)

    def test_the_example_is_a_valid_configuration(self):
        checked = subprocess.run(["haproxy", "-c", "-f", str(EXAMPLE)], capture_output=True, text=True)
        self.assertEqual((checked.returncode, checked.stderr), (0, ""), checked.stdout)

    def test_forty_instances_are_followed(self):
        self.settle(set(range(40)))
        self.expect_up(range(40))
        self.expect_answers(set(range(40)))
        first = self.slots()

        self.settle(set(range(55)))
        self.expect_up(range(55))
        now = self.slots()
        self.assertEqual({address: now[address][0] for address in first}, {address: slot for address, (slot, _, _) in first.items()},
                         "earlier instances keep their slots")

        self.settle(set(range(20, 55)))
        self.expect_up(range(20, 55))
        self.expect_answers(set(range(20, 55)))
        self.assertEqual(metric(self.agent, "roster_dns_truncated_total"), 0)
        self.assertEqual(metric(self.agent, "roster_dns_queries_total", transport="tcp"), 0)

    def test_an_instance_in_maintenance_is_removed_and_comes_back(self):
        self.settle(set(range(40)))
        self.expect_up(range(40))

        for number in range(5):
            self.agent.put(f"/v1/agent/service/maintenance/web-{number}?enable=true&reason=drain")
        self.expect_up(range(5, 40))
        for number in range(5):
            self.agent.put(f"/v1/agent/service/maintenance/web-{number}?enable=false")

        self.expect_up(range(40))

    def test_weights_are_used_and_weight_0_drains_an_instance(self):
        self.settle(set(range(40)))
        self.expect_up(range(40))

        self.register(7, Weights={"Passing": 1, "Warning": 0}, Check={"CheckID": "drain", "TTL": "10m", "Status": "passing"})
        self.register(8, Weights={"Passing": 1000, "Warning": 1})
        self.agent.put("/v1/agent/check/warn/drain")
        drained, heavy = ("{}:{}".format(*self.instances.address(number)) for number in (7, 8))

        wait_until("the one is drained", lambda: self.slots().get(drained, ())[1:] == ("UP", "0"), 20)
        wait_until("the other has four times the weight", lambda: self.slots().get(heavy, ())[2:] == ("4",), 20)
        self.expect_answers(set(range(40)) - {7})
        self.agent.put("/v1/agent/check/pass/drain")
        self.expect_up(range(40))

    def test_all_servers_stay_without_the_agent(self):
        self.settle(set(range(40)))
        self.expect_up(range(40))
        self.agent.kill()
        self.addCleanup(self.agent.start)

        asked = self.asked()
        wait_until("HAProxy has queried without a response", lambda: self.asked() > asked + 5, 20)

        self.expect_up(range(40))

    def asked(self):
        """Returns the number of queries that HAProxy has sent or tried to send."""
        counts = dict(line.strip().split(":") for line in self.command("show resolvers roster").splitlines() if line.startswith("  "))
        return int(counts["sent"]) + int(counts["snd_error"])


if __name__ == "__main__":
    private_host.enter("haproxy")
    cases.main()
