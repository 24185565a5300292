#!/usr/bin/python3
"""A checker reaches its own loopback only for an operator, or if its settings allow that. All addresses are those of a private host."""

import collections
import contextlib
import http.server
import json
import socket
import subprocess
import threading
import unittest

from kazoo.client import KazooClient

import cases
import private_host
from roster import Agent, wait_until

MACHINE = "192.0.2.9"
NOT_RUN = "checks.external_loopback"


class Site(http.server.ThreadingHTTPServer):
    """Counts its connections, and the requests for each path. /to/URL redirects."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def setup(self):
            self.server.visits["connections"] += 1
            super().setup()

        def do_POST(self):
            self.server.visits[self.path] += 1
            self.send_response(307 if self.path.startswith("/to/") else 200)
            self.send_header("Location", self.path.removeprefix("/to/"))
            self.end_headers()
            self.wfile.write(b"the reply")

        def log_message(self, *_):
            pass

    def __init__(self, address):
        super().__init__((address, 0), self.Handler)
        self.visits, self.at = collections.Counter(), f"{address}:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


def post(url, **more):
    return {"HTTP": url, "Method": "POST", **more}


class Loopback(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        subprocess.run(["ip", "address", "add", f"{MACHINE}/32", "dev", "lo"], check=True)
        private_host.write_file("/etc/hosts", "127.0.0.1 localhost inside.example\n")

    def setUp(self):
        self.inside, self.machine = self.enterContext(Site("127.0.0.1")), self.enterContext(Site(MACHINE))
        self.server = self.enterContext(Agent("--node", "server"))
        self.operator = self.server.put("/v1/acl/bootstrap").json()["SecretID"]
        self.server.put("/v1/acl/policy", {"Name": "printer", "Rules": 'node "printer" { policy = "write" } service "print" { policy = "write" }'})
        self.writer = self.server.put("/v1/acl/token", {"Policies": [{"Name": "printer"}]}).json()["SecretID"]
        self.checker = self.enterContext(Agent("--node", "checker", connect=self.server.coord, session_timeout="4s", env={"ROSTER_CHECKS_EXTERNAL": "true"}))

    def register(self, token, definitions, check=None, **node):
        """Returns the warning."""
        checks = [{"Name": name, "Definition": {"Interval": "1s", **definition}, **(check or {})} for name, definition in definitions.items()]
        body = {"Node": "printer", "Address": MACHINE, "NodeMeta": {"external-node": "true"}, "Service": {"Service": "print"}, "Checks": checks, **node}
        return self.server.put(f"/v1/catalog/register?token={token}", body).headers.get("X-Roster-Warning", "")

    def results(self):
        """Waits for the output of each check. Returns its status, or "not run" if a critical one says so."""
        def read():
            checks = self.server.get("/v1/health/node/printer?consistent").json()
            return all(check["Output"] for check in checks) and checks
        return {check["CheckID"]: "not run" if check["Status"] == "critical" and NOT_RUN in check["Output"] else check["Status"]
                for check in wait_until("all checks have an output", read)}

    def await_runs(self, site, path, count=2):
        wanted = site.visits[path] + count
        wait_until(f"{path} is asked for again", lambda: site.visits[path] >= wanted)

    def test_no_kind_of_check_and_no_spelling_reaches_it_for_the_writer_of_a_node(self):
        port = self.inside.server_port
        datagrams = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        datagrams.bind(("127.0.0.1", port))
        hosts = ("127.0.0.1", "127.9.9.9", "0.0.0.0", "localhost", "LOCALHOST", "[::1]", "[::]", "[::ffff:127.0.0.1]", "")
        written = {f"{kind} {host}": {kind: f"{host}:{port}"} for kind in ("TCP", "UDP", "GRPC", "H2PING") for host in hosts}
        written |= {f"HTTP {host}": post(f"http://{host}:{port}/") for host in hosts}
        hidden = {f"{kind} by name": {kind: f"inside.example:{port}"} for kind in ("TCP", "UDP", "GRPC", "H2PING")}
        hidden |= {"HTTP by name": post(f"https://inside.example:{port}/"), "redirect": post(f"http://{self.machine.at}/to/http://{self.inside.at}/")}

        warnings = {name: self.register(self.writer, {name: definition}) for name, definition in written.items()}
        self.register(self.writer, hidden | {"honest": post(f"http://{self.machine.at}/")}, {"ServiceID": "print"})

        self.assertEqual(self.results(), dict.fromkeys(written | hidden, "not run") | {"honest": "passing"})
        self.assertEqual([name for name, warning in warnings.items() if NOT_RUN not in warning], [])
        self.assertEqual(self.inside.visits, {})
        self.assertRaises(BlockingIOError, datagrams.recv, 1, socket.MSG_DONTWAIT)

    def test_an_address_that_the_kernel_leads_to_the_loopback_does_not_reach_it(self):
        """The hook does that with a virtual address."""
        subprocess.run(["ip", "route", "add", "local", "192.0.2.10", "dev", "lo", "src", "127.0.0.1"], check=True)
        led = self.enterContext(Site("192.0.2.10"))

        self.register(self.writer, {"http": post(f"http://{led.at}/"), "udp": {"UDP": led.at}})

        self.assertEqual((self.results(), led.visits["/"]), ({"http": "not run", "udp": "not run"}, 0))

    def test_neither_the_address_of_the_node_nor_a_later_request_for_checks_opens_it(self):
        self.assertIn(NOT_RUN, self.register(self.writer, {"own": post(f"http://{self.inside.at}/")}, Address="127.0.0.1"))
        self.register(self.writer, {"early": post(f"http://{self.inside.at}/")}, NodeMeta={"external-node": "false"})
        self.register(self.writer, {})

        self.assertEqual((self.results(), self.inside.visits), ({"own": "not run", "early": "not run"}, {}))

    def test_a_check_that_is_not_run_neither_passes_nor_removes_its_service(self):
        self.register(self.writer, {"c": post(f"http://{self.inside.at}/", DeregisterCriticalServiceAfter="1s", Timeout="1s",
                                              FailuresBeforeCritical=1000, StartPeriod="1h"),
                                    "named": post(f"http://inside.example:{self.inside.server_port}/", DeregisterCriticalServiceAfter="1s",
                                                  Timeout="1s"),
                                    "clock": post(f"http://{self.machine.at}/")}, {"ServiceID": "print", "Status": "passing"})
        self.await_runs(self.machine, "/", 6)

        self.assertEqual(self.results(), {"c": "not run", "named": "not run", "clock": "passing"})

    def test_the_check_of_an_operator_runs_until_another_caller_changes_it(self):
        for of, check in (("node", {}), ("service", {"ServiceID": "print"})):
            definition = {of: post(f"http://{self.inside.at}/{of}")}
            for _ in range(2):
                self.register(self.writer, definition, check)
                self.assertEqual(self.results()[of], "not run")

            self.assertNotIn(NOT_RUN, self.register(self.operator, definition, check))
            self.assertEqual(self.results()[of], "passing")
            for again in ({}, {"Status": "passing"}):
                self.register(self.writer, definition, check | again)
                self.await_runs(self.inside, f"/{of}")
                self.assertEqual(self.results()[of], "passing")

            self.register(self.writer, {of: definition[of] | {"Body": "other"}}, check)
            self.assertEqual(self.results()[of], "not run")

    def test_a_restart_keeps_it_closed_and_the_setting_opens_it(self):
        def restart(**env):
            self.checker.terminate()
            self.checker.env |= env
            self.checker.start()

        self.register(self.writer, {"c": post(f"http://{self.inside.at}/"), "clock": post(f"http://{self.machine.at}/")}, {"ServiceID": "print"})
        self.results()
        restart()
        self.await_runs(self.machine, "/", 3)
        self.assertEqual((self.results()["c"], self.inside.visits), ("not run", {}))

        restart(ROSTER_CHECKS_EXTERNAL_LOOPBACK="true")
        wait_until("it passes", lambda: self.results()["c"] == "passing")
        restart(ROSTER_CHECKS_EXTERNAL_LOOPBACK="false")
        wait_until("it is not run", lambda: self.results()["c"] == "not run")

    def test_a_check_of_an_earlier_release_goes_on_but_not_one_in_a_znode_that_all_may_write(self):
        def instance(name):
            check = {"id": name, "name": name, "http": f"http://{self.inside.at}/{name}", "method": "POST", "interval": "1s", "type": "http"}
            return json.dumps({"name": "print", "serviceId": name, "node": "printer", "external": True, "checks": [check]}).encode()

        self.register(self.writer, {})
        with contextlib.closing(KazooClient(self.server.coord)) as tree:
            tree.start(60)
            tree.create("/services/print/old@printer", instance("old"))
            tree.create("/services/print/open", instance("open"))
            tree.stop()
        self.assertEqual(self.results(), {"old": "passing", "open": "not run"})

        self.register(self.writer, {"old": post(f"http://{self.inside.at}/old")}, {"ServiceID": "old"}, Service={"Service": "print", "ID": "old"})
        self.await_runs(self.inside, "/old")

        self.assertEqual((self.results()["old"], self.inside.visits["/open"]), ("passing", 0))


if __name__ == "__main__":
    private_host.enter()
    cases.main()
