#!/usr/bin/python3
"""Hosts with `checks.external` run the checks of machines without an agent, two for each machine."""

import collections
import contextlib
import http.server
import json
import os
import pathlib
import socket
import subprocess
import tempfile
import threading
import unittest

import cases
from readings import metric
from roster import BINARY, SHORT_SESSION, Agent, free_network, wait_until

ASKS = {"external-node": "true"}
NAME = "print.service.roster.internal"


def roster(agent, *arguments, **options):
    return subprocess.run([BINARY, *map(str, arguments)], capture_output=True, text=True,
                          env={**os.environ, "ROSTER_HTTP_ADDR": f"127.0.0.1:{agent.http_port}"}, **options)


def checks(agent, node):
    return {check["CheckID"]: check for check in agent.get(f"/v1/health/node/{node}").json()}


def problems(agent, section):
    return [line.get("Problem") for line in agent.get("/v1/roster/overview").json()[section]]


def has_socket(agent, port):
    """Whether the agent owns the TCP socket with this local port."""
    rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
    sockets = {f"socket:[{row[9]}]" for row in rows if row[1].endswith(f":{port:04X}")}
    with contextlib.suppress(FileNotFoundError):
        for descriptor in pathlib.Path(f"/proc/{agent.process.pid}/fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                if os.readlink(descriptor) in sockets:
                    return True
    return False


class Printer(http.server.ThreadingHTTPServer):
    """Counts the requests of each agent, and fails those of some."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            node = next((agent.node for agent in self.server.agents if has_socket(agent, self.client_address[1])), None)
            self.server.secrets.add(self.headers["X-Secret"])
            self.send_response(503 if node is None or node in self.server.failing else 200)
            self.end_headers()
            self.wfile.write(b"ready\nsecond line")
            self.server.requests[node] += 1

        def log_message(self, *_):
            pass

    def __init__(self, agents):
        super().__init__((free_network() + ".9", 0), self.Handler)
        self.address, self.port = self.server_address
        self.agents, self.failing, self.secrets, self.requests = agents, set(), set(), collections.Counter()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def await_rounds(self, nodes):
        self.requests.clear()
        wait_until(f"{nodes} have run the check twice", lambda: all(self.requests[node] >= 2 for node in nodes))


class Case(unittest.TestCase):
    def setUp(self):
        self.server = self.enterContext(Agent("--node", "server"))
        self.checkers = {}
        self.printer = self.enterContext(Printer(self.checkers.values()))

    def add_checker(self, name):
        self.checkers[name] = self.enterContext(Agent("--node", name, connect=self.server.coord, session_timeout=SHORT_SESSION,
                                                      env={"ROSTER_CHECKS_EXTERNAL": "true"}))
        return self.checkers[name]

    def register(self, definition=None, meta=ASKS, **check):
        definition = definition or {"HTTP": f"http://{self.printer.address}:{self.printer.port}/", "Header": {"X-Secret": ["open"]}}
        self.server.put("/v1/catalog/register", {
            "Node": "printer", "Address": self.printer.address, "NodeMeta": meta, "Service": {"Service": "print", "Port": self.printer.port},
            "Check": {"CheckID": "web", "Name": "web", "ServiceID": "print", "Definition": {"Interval": "1s", **definition}, **check}})

    def await_answer(self, is_there):
        wait_until(f"the printer is in the answer: {is_there}", lambda: self.server.addresses(NAME) == [self.printer.address] * is_there, every=0.1)


class Checking(Case):
    def test_two_hosts_check_both_must_fail_and_the_work_moves_on(self):
        for name in "abc":
            self.add_checker(name)
        self.register()
        self.await_answer(True)
        self.assertEqual(self.printer.secrets, {"open"})
        self.assertNotIn("second line", checks(self.server, "printer")["web"]["Output"])

        def running():
            return sorted(name for name, agent in self.checkers.items() if metric(agent, "roster_checks_external"))
        pair = wait_until("two hosts run it", lambda: len(names := running()) == 2 and names)
        index = checks(self.server, "printer")["web"]["ModifyIndex"]
        for name in pair:
            self.printer.failing = {name}
            self.printer.await_rounds(pair)
            self.printer.failing = set()
            self.printer.await_rounds(pair)
        self.assertEqual(checks(self.server, "printer")["web"]["ModifyIndex"], index)
        self.printer.failing = set(pair)
        self.await_answer(False)

        self.checkers.pop(pair[0]).kill()  # The third host reaches the printer.
        self.await_answer(True)
        self.checkers.pop(pair[1]).kill()
        self.printer.failing = set("abc")
        self.await_answer(False)

    def test_status_says_that_nobody_checks_and_a_restart_follows_the_setting(self):
        self.register(Status="passing")
        wait_until("status says it", lambda: "external_unchecked" in problems(self.server, "Wrong"))
        checker = self.add_checker("a")
        wait_until("status tells of one checker", lambda: "external_unchecked" in problems(self.server, "Notices"))
        self.assertNotIn("external_unchecked", problems(self.server, "Wrong"))

        checker.kill()
        self.printer.failing = {"a"}
        checker.start()
        self.await_answer(False)

        checker.kill()
        checker.env["ROSTER_CHECKS_EXTERNAL"] = "false"
        checker.start()
        wait_until("status says it again", lambda: "external_unchecked" in problems(self.server, "Wrong"))

    def test_the_metadata_of_the_node_decides_and_a_repeated_registration_keeps_the_result(self):
        checker = self.add_checker("a")
        self.register(meta={})
        node = {"Node": "printer", "Address": self.printer.address}
        self.server.put("/v1/catalog/register", {**node, "NodeMeta": ASKS})
        self.await_answer(True)

        self.server.put("/v1/catalog/register", {**node, "NodeMeta": {"floor": "2"}})
        self.assertEqual(self.server.get("/v1/catalog/node/printer").json()["Node"]["Meta"], {"floor": "2", **ASKS})
        self.server.put("/v1/catalog/register", {**node, "NodeMeta": {"external-node": "false"}})
        wait_until("it runs no check", lambda: metric(checker, "roster_checks_external") == 0)
        self.register(meta={})
        self.assertEqual(checks(self.server, "printer")["web"]["Status"], "passing")

    def test_a_check_that_stays_critical_deregisters_its_service(self):
        self.add_checker("a")
        self.add_checker("b")
        self.register({"HTTP": f"http://{self.printer.address}:{self.printer.port}/", "Timeout": "3s", "DeregisterCriticalServiceAfter": "1s"},
                      Status="passing")
        self.printer.failing = {"a"}
        self.printer.await_rounds("ab")
        self.printer.await_rounds("ab")
        self.await_answer(True)

        self.printer.failing = {"a", "b"}

        wait_until("the service is gone", lambda: self.server.get("/v1/catalog/node/printer").json()["Services"] == {})

    def test_no_script_runs_whoever_registers_it(self):
        checker = self.add_checker("a")
        mark = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "mark")
        self.server.request("PUT", "/v1/catalog/register", {
            "Node": "other", "Address": self.printer.address, "NodeMeta": ASKS,
            "Check": {"Name": "script", "Definition": {"ScriptArgs": ["/usr/bin/touch", str(mark)], "Interval": "1s"}}})
        self.register()
        self.printer.await_rounds("a")

        self.assertEqual((metric(checker, "roster_checks_external"), mark.exists()), (1, False))

    def test_5000_checks_follow_a_port(self):
        self.add_checker("a")
        self.add_checker("b")
        with socket.create_server((self.printer.address, 0), backlog=4096) as listener:
            target = f"{self.printer.address}:{listener.getsockname()[1]}"
        for number in range(1000):
            self.server.put("/v1/catalog/register", {
                "Node": f"m{number}", "Address": self.printer.address, "NodeMeta": ASKS,
                "Checks": [{"Name": f"c{each}", "Status": "passing", "Definition": {"TCP": target, "Interval": "1m"}} for each in range(5)]})

        wait_until("all are critical", lambda: len(self.server.get("/v1/health/state/critical").json()) == 5000, 60, every=1)


class Commands(Case):
    def register_print(self, *more):
        return roster(self.server, "register", "print", "--node", "printer", "--port", self.printer.port, *more)

    def test_register_and_deregister_keep_what_else_the_machine_has(self):
        self.add_checker("a")
        target = f"{self.printer.address}:{self.printer.port}"
        self.server.put("/v1/catalog/register", {"Node": "printer", "Address": "127.0.0.99", "NodeMeta": {"floor": "2"}})
        done = self.register_print("--address", self.printer.address, "--check-tcp", target, "--check-http", target, "--interval", "1s")
        self.assertEqual((done.returncode, len(checks(self.server, "printer"))), (0, 2), done.stderr)
        self.await_answer(True)

        self.assertEqual(self.register_print("--check-tcp", target, "--replace-checks").returncode, 0)
        self.assertEqual(list(checks(self.server, "printer")), ["service:print"])
        file = {"service": {"name": "scan", "address": "127.0.0.98", "port": 1}, "check": {"name": "up", "tcp": target, "interval": "1s"}}
        done = roster(self.server, "register", "-", "--node", "PRINTER", input=json.dumps(file))
        self.assertEqual(done.returncode, 0, done.stderr)
        wait_until("the node's check passes", lambda: self.server.addresses("scan.service.roster.internal") == ["127.0.0.98"])
        node = self.server.get("/v1/catalog/node/printer").json()["Node"]
        self.assertEqual((node["Address"], node["Meta"]), (self.printer.address, {"floor": "2", **ASKS}))

        steps = [(["none"], 4), ([""], 2), (["scan"], 0), (["scan"], 4), (["up"], 0), (["up"], 4)]
        self.assertEqual([(ids, roster(self.server, "deregister", "--node", "printer", *ids).returncode) for ids, _ in steps], steps)
        self.await_answer(True)
        self.assertEqual([roster(self.server, "deregister", "--node", "printer").returncode for _ in range(2)], [0, 4])
        self.await_answer(False)

    def test_a_service_keeps_its_address_and_moves_only_with_its_checks(self):
        def register(name, *more):
            return roster(self.server, "register", name, "--node", "printer", "--port", 1, *more).returncode

        def addresses():
            node = self.server.get("/v1/catalog/node/printer").json()
            return node["Node"]["Address"], *(service["Address"] for _, service in sorted(node["Services"].items()))

        old, new = "127.0.0.98", "127.0.0.99"
        self.assertEqual([register("a", "--address", old), register("b", "--address", old), register("a", "--address", new), register("a")], [0] * 4)
        self.assertEqual(addresses(), (old, new, old))
        self.server.put("/v1/catalog/register", {"Node": "printer", "SkipNodeUpdate": True, "Check": {"Name": "c", "ServiceID": "b"}})
        self.assertEqual(roster(self.server, "register", "b", "--node", "printer", "--port", 2).returncode, 1)
        self.assertEqual([register("b", "--address", new), register("b", "--address", new, "--replace-checks")], [1, 0])
        self.assertEqual(addresses(), (new, new, new))

    def test_a_deregistration_ends_the_drain(self):
        for drained, removed in ((["print"], ["print"]), (["--node", "printer"], [])):
            self.register_print("--address", self.printer.address)
            self.assertEqual(roster(self.server, "drain", "--force", *drained).returncode, 0)
            self.await_answer(False)
            self.assertEqual(roster(self.server, "deregister", "--node", "printer", *removed).returncode, 0)

            self.register_print("--address", self.printer.address)

            self.await_answer(True)

    def test_a_drain_of_an_id_that_several_machines_have_drains_none(self):
        def passing():
            return {entry["Node"]["Node"] for entry in self.server.get("/v1/health/service/print?passing&consistent").json()}

        nodes = {f"printer{number}" for number in range(7)}
        for node in nodes:
            self.server.put("/v1/catalog/register", {"Node": node, "Address": self.printer.address, "Service": {"Service": "print"}})

        reply = self.server.request("PUT", "/v1/roster/drain/print?now")
        self.assertEqual((reply.status, b"printer0" in reply.body), (400, True), reply.body)
        self.assertNotEqual(roster(self.server, "drain", "--force", "print").returncode, 0)
        self.assertEqual(self.server.request("PUT", "/v1/roster/drain/scan?now&node=printer3").status, 404)

        self.server.put("/v1/roster/drain/print?now&node=printer3")
        wait_until("the chosen one is out", lambda: "printer3" not in passing())
        self.assertEqual(passing(), nodes - {"printer3"})

    def test_what_cannot_work_is_refused_and_registers_nothing(self):
        far = ("--address", "192.0.2.9")  # This cluster has no checker.
        for flags in ((), (*far, "--check-command", "true"), (*far, "--check-ttl", "5s"), (*far, "--check-tcp", ":631"), (*far, "--ephemeral"),
                      (*far, "--check-http", "localhost:631"), (*far, "--check-tcp", "no port"), (*far, "--unit", "a.service")):
            with self.subTest(flags):
                self.assertEqual(self.register_print(*flags).returncode, 2)
        self.server.wait_for_node()
        for command in (("register", "print", "--port", "1", "--node", "server"), ("deregister", "--node", "server"), ("deregister", "--node", "")):
            self.assertNotEqual(roster(self.server, *command).returncode, 0)
        self.assertEqual(list(self.server.get("/v1/catalog/services").json()), ["consul"])

    def test_register_warns_of_a_service_that_nobody_checks(self):
        for flags in ((), ("--check-tcp", f"{self.printer.address}:1")):
            done = self.register_print("--address", self.printer.address, *flags)
            self.assertEqual(done.returncode, 0)
            self.assertIn("warning", done.stderr)
        reply = self.server.put("/v1/catalog/register", {"Node": "far", "Address": "192.0.2.9", "NodeMeta": ASKS,
                                                         "Check": {"Name": "c", "Definition": {"TCP": "localhost:1"}}})
        self.assertIn("X-Roster-Warning", reply.headers)


if __name__ == "__main__":
    cases.main()
