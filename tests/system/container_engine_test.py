#!/usr/bin/python3
"""An agent that uses the socket itself follows a mock engine: one that is large, new, forgetful or broken."""

import contextlib
import hashlib
import http.server
import json
import queue
import re
import socket
import socketserver
import subprocess
import tempfile
import threading
import time
import unittest

import cases
from container_hosts import await_equal, status_lines
from roster import BINARY, PATIENCE, Agent, free_port, wait_until


def reply(status, body, version="1.41"):
    body = body if isinstance(body, bytes) else json.dumps(body).encode()
    return b"HTTP/1.1 %d Mock\r\nApi-Version: %s\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s" % (status, version.encode(), len(body), body)


GARBAGE = {
    "no HTTP": b"\0\xff\xfe SSH-2.0\r\n\r\n",
    "no reply": b"",
    "an error": reply(500, {"message": "out of order"}),
    "no JSON": reply(200, b"<html>\xff"),
    "half a reply": reply(200, b"[]" + b" " * 100)[:-50],
    "another type": reply(200, {"Id": 7, "State": [], "Config": "x"}),
    "deep nesting": reply(200, b"[" * 100_000),
}


class Handler(http.server.BaseHTTPRequestHandler):
    def parse_request(self):
        self.server.methods.add(self.raw_requestline.split(b" ")[0].decode())
        return super().parse_request()

    def do_GET(self):
        engine = self.server
        version, path = re.match(r"(?:/v1\.(\d+))?([^?]*)", self.path).groups()
        with contextlib.suppress(OSError):  # The agent may hang up.
            if path == "/events" and engine.accepts(version) and path not in engine.garbage:
                self.stream_events()
            else:
                self.wfile.write(engine.answer(version, path))

    def stream_events(self):
        lines = queue.SimpleQueue()
        self.server.streams.append(lines)
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n")
        for line in iter(lines.get, None):
            self.wfile.write(b"%x\r\n%s\n\r\n" % (len(line) + 1, line))

    def log_message(self, *_):
        pass


class Engine(socketserver.ThreadingUnixStreamServer):
    """Docker's API, as far as it is needed to follow containers. All of them listen on `port`, and publish it."""

    daemon_threads, request_queue_size = True, 1024

    def __init__(self, path, port):
        super().__init__(path, Handler)
        self.port = port
        self.oldest, self.newest = 12, 41  # versions of the API, after "1."
        self.containers, self.streams, self.methods = {}, [], set()
        self.garbage, self.garbage_sent = {}, 0  # replies by path

    def accepts(self, version):
        return self.oldest <= int(version or self.newest) <= self.newest

    def answer(self, version, path):
        if (garbage := self.garbage.get(path)) is not None:
            self.garbage_sent += 1
            return garbage
        if not self.accepts(version):
            status, body = 400, {"message": f"client version 1.{version} is not supported"}
        elif path == "/_ping":
            status, body = 200, b"OK"
        elif path == "/containers/json":
            status, body = 200, [self.summary(container) for container in list(self.containers.values())]
        elif container := self.containers.get(path.removeprefix("/containers/").removesuffix("/json")):
            status, body = 200, container
        else:
            status, body = 404, {"message": "no such container"}
        return reply(status, body, f"1.{self.newest}")

    def summary(self, container):
        is_running = container["State"]["Running"]
        return {"Id": container["Id"], "Names": [container["Name"]], "Image": "app", "Labels": container["Config"]["Labels"],
                "State": container["State"]["Status"], "Status": "Up 1 hour" if is_running else "Exited (137) 1 second ago",
                "Ports": [{"IP": "0.0.0.0", "PrivatePort": self.port, "PublicPort": self.port, "Type": "tcp"}] if is_running else []}

    def add(self, name, **changes):
        """`changes` has other fields for the parts of the description, such as Config={"Env": […]}."""
        identity, port = hashlib.sha256(name.encode()).hexdigest(), f"{self.port}/tcp"
        container = {
            "Id": identity, "Name": f"/{name}", "RestartCount": 0,
            "State": {"Status": "running", "Running": True, "Paused": False, "Restarting": False, "OOMKilled": False, "ExitCode": 0,
                      "StartedAt": "2020-01-01T00:00:00Z", "FinishedAt": "0001-01-01T00:00:00Z"},
            "Config": {"Image": "app", "Env": [], "Labels": {"roster.name": "web"}, "ExposedPorts": {port: {}}},
            "HostConfig": {"NetworkMode": "default", "PortBindings": {port: [{"HostIp": "", "HostPort": ""}]}},
            "NetworkSettings": {"Ports": {port: [{"HostIp": "0.0.0.0", "HostPort": str(self.port)}]},
                                "Networks": {"bridge": {"IPAddress": "127.0.0.1"}}}}
        self.containers[identity] = container | {part: container[part] | fields for part, fields in changes.items()}
        return identity

    def send(self, line):
        """Sends a line to all streams of events. None ends them."""
        for lines in self.streams:
            lines.put(line)

    def announce(self, action, identity, ahead=0, **attributes):
        self.send(json.dumps({"Type": "container", "Action": action, "Actor": {"ID": identity, "Attributes": attributes},
                              "timeNano": time.time_ns() + ahead * 10**9}).encode())

    def start(self, name, **changes):
        identity = self.add(name, **changes)
        self.announce("start", identity)
        return identity

    def remove(self, identity):
        del self.containers[identity]
        self.announce("die", identity)
        self.announce("destroy", identity)


class Listener(socketserver.ThreadingTCPServer):
    """Waits for a request, as an application does. Only an engine's proxy closes a connection at once."""

    daemon_threads, request_queue_size = True, socket.SOMAXCONN

    def finish_request(self, request, _):
        with contextlib.suppress(OSError):
            request.recv(1)


class LateProxy(Listener):
    """An engine's proxy on a busy machine, in front of a container that does not listen."""

    def finish_request(self, request, _):
        request.settimeout(0.1)
        super().finish_request(request, _)


class Counting(Listener):
    greeting, accepted = b"", 0

    def finish_request(self, request, address):
        self.accepted += 1
        request.sendall(self.greeting)
        super().finish_request(request, address)


class MockEngine(unittest.TestCase):
    def serve(self, server):
        self.enterContext(server)
        threading.Thread(target=server.serve_forever, args=[0.02]).start()
        self.addCleanup(server.shutdown)
        return server

    def setUp(self):
        listener = self.serve(Listener(("127.0.0.1", 0), None))
        self.engine = self.serve(Engine(f"{self.enterContext(tempfile.TemporaryDirectory())}/engine.sock", listener.server_address[1]))
        self.addCleanup(self.engine.send, None)

    def tearDown(self):
        self.assertEqual(self.engine.methods, {"GET"})

    def follow(self):
        """Starts the agent, which finds one container. Returns its id."""
        first = self.engine.add("first")
        self.agent = self.enterContext(Agent(env={"ROSTER_CONTAINERS_SOCKET": self.engine.server_address}))
        self.await_passing("first")
        wait_until("the agent gets events", lambda: self.engine.streams)
        return first

    def passing(self):
        return {entry["Service"]["ID"] for entry in self.agent.get("/v1/health/service/web?passing").json()}

    def await_passing(self, *names):
        await_equal("the passing instances", self.passing, set(names), 15)

    def index(self):
        """That of the instance. The service's index also changes with the problems of its host."""
        return self.agent.get("/v1/health/service/web").json()[0]["Service"]["ModifyIndex"]

    def status(self):
        done = subprocess.run([BINARY, "status", "--json", "--http-addr", f"127.0.0.1:{self.agent.http_port}"],
                              capture_output=True, text=True, timeout=30 * PATIENCE)
        return status_lines(json.loads(done.stdout))

    def is_away(self):
        return any(line.get("Problem") == "container_engine_away" for line in self.status())

    def test_a_thousand_containers_start_and_end_at_once(self):
        self.follow()
        started = [self.engine.start(f"web{number}") for number in range(1000)]
        await_equal("the number of passing instances", lambda: len(self.passing()), 1001, 30)
        for identity in started:
            self.engine.remove(identity)
        await_equal("the number of instances", lambda: len(self.agent.get("/v1/health/service/web").json()), 1, 30)

    def await_critical(self, *names):
        def critical():
            return {check["ServiceID"] for check in self.agent.get("/v1/health/checks/web").json() if check["Status"] == "critical"}
        await_equal("the critical instances", critical, set(names), 15)

    def start_behind(self, name, host_port, port, address):
        self.engine.start(name, Config={"ExposedPorts": {}}, HostConfig={"PortBindings": {}}, NetworkSettings={
            "Ports": {f"{port}/tcp": [{"HostIp": "0.0.0.0", "HostPort": str(host_port)}]}, "Networks": {"bridge": {"IPAddress": address}}})

    def test_the_word_of_a_proxy_alone_does_not_count(self):
        self.follow()
        self.start_behind("behind-a-stalled-proxy", self.engine.port, free_port(), "127.0.0.1")
        self.start_behind("out-of-reach", self.serve(LateProxy(("127.0.0.1", 0), None)).server_address[1], 80, "")
        self.start_behind("out-of-reach-and-well", self.engine.port, 80, "")
        self.await_critical("behind-a-stalled-proxy", "out-of-reach")
        self.await_passing("first", "out-of-reach-and-well")

    def test_a_program_that_speaks_first_gets_only_one_test_connection(self):
        self.follow()
        database, web = (self.serve(Counting(("127.0.0.1", 0), None)) for _ in range(2))
        database.greeting = b"8.0"
        self.start_behind("database", database.server_address[1], 3306, "")
        self.await_passing("first", "database")
        self.start_behind("web", web.server_address[1], 80, "")

        wait_until("the other is tried again", lambda: web.accepted == 2)

        self.assertEqual(database.accepted, 1)

    def test_a_port_of_a_routed_network_is_on_the_containers_address(self):
        self.follow()
        self.start_behind("routed", "", self.engine.port, "127.0.0.1")
        self.await_passing("first", "routed")
        service = self.agent.get("/v1/agent/service/routed").json()
        self.assertEqual((service["Address"], service["Port"]), ("127.0.0.1", self.engine.port))

    def test_an_unknown_health_does_not_pass(self):
        self.follow()
        for name, health, test in ("unpaused", "reset", "CMD"), ("new", "of-a-later-release", "CMD"), ("unchecked", "reset", "NONE"):
            self.engine.start(name, State={"Health": {"Status": health}}, Config={"Healthcheck": {"Test": [test]}})
        self.await_critical("unpaused", "new")
        self.await_passing("first", "unchecked")

    def test_a_new_engine_that_refuses_older_versions_is_followed(self):
        self.engine.oldest = self.engine.newest = 99
        self.follow()
        self.engine.start("second")
        self.await_passing("first", "second")

    def test_an_engine_is_followed_across_its_upgrade(self):
        self.follow()
        self.engine.oldest = self.engine.newest = 99
        self.engine.send(None)
        self.engine.start("second")
        self.await_passing("first", "second")

    def test_another_registration_with_the_id_takes_precedence_while_it_lasts(self):
        self.follow()
        self.agent.put("/v1/agent/service/register", {"ID": "second", "Name": "other"})
        self.engine.start("second")
        wait_until("status says so", lambda: any(line.get("Problem") == "container_refused" for line in self.status()), every=0.2)
        self.assertEqual((self.passing(), len(self.agent.get("/v1/health/service/other").json())), ({"first"}, 1))
        self.agent.put("/v1/agent/service/deregister/second")
        self.await_passing("first", "second")

    def test_the_crash_of_a_container_that_is_removed_at_once_is_told(self):
        first = self.follow()
        del self.engine.containers[first]
        self.engine.announce("die", first, exitCode="47")
        wait_until("status has the cause", lambda: [line for line in self.status() if line["Name"] == "web" and "47" in line["Why"]], every=0.2)

    def test_a_stop_and_a_crash_are_noticed_after_the_clock_has_stepped_back(self):
        self.engine.remove(self.follow())
        stopping, crashing = (self.engine.start(name, State={"StartedAt": "2100-01-01T00:00:00Z"}) for name in ("stopping", "crashing"))
        self.await_passing("stopping", "crashing")
        self.engine.announce("kill", stopping, signal="15")
        self.await_passing("crashing")
        self.engine.remove(stopping)
        self.await_critical()

        del self.engine.containers[crashing]
        self.engine.announce("die", crashing, exitCode="47")
        wait_until("status has the cause", lambda: [line for line in self.status() if line["Name"] == "web" and "47" in line["Why"]], every=0.2)

    def test_a_stop_from_before_a_step_back_does_not_count_for_the_next_run(self):
        first = self.follow()
        self.engine.announce("kill", first, ahead=60, signal="15")
        self.await_critical("first")
        self.engine.start("first", State={"StartedAt": "2021-01-01T00:00:00Z"})
        self.await_passing("first")

        self.engine.announce("kill", first, signal="15")  # Docker repeats the events of the last minutes, and all later ones.
        self.await_critical("first")
        self.engine.announce("start", self.engine.add("first", State={"StartedAt": "2100-01-01T00:00:00Z"}), ahead=1800)
        self.await_passing("first")

    def test_an_engine_without_events_is_asked_instead(self):
        self.follow()
        self.engine.garbage = {"/events": GARBAGE["an error"]}
        self.engine.send(None)
        wait_until("status says so", self.is_away, every=0.2)
        self.engine.add("second")
        self.await_passing("first", "second")

    def test_changes_without_events_are_found(self):
        first = self.follow()
        self.engine.add("second")
        del self.engine.containers[first]
        self.await_passing("second")

    def test_a_container_that_was_killed_for_memory_is_critical_until_it_is_removed(self):
        first = self.follow()
        container = self.engine.containers[first]
        self.engine.containers[first] = {**container, "NetworkSettings": {"Ports": {}, "Networks": {"bridge": {"IPAddress": ""}}},
                                         "State": {**container["State"], "Status": "exited", "Running": False, "OOMKilled": True, "ExitCode": 137}}
        self.engine.announce("oom", first)
        self.engine.announce("die", first)
        wait_until("status has the cause", lambda: [line for line in self.status() if line["Name"] == "web" and "memory" in line["Why"]])
        self.assertEqual([check["Status"] for check in self.agent.get("/v1/health/checks/web").json() if check["CheckID"] == "container:first"],
                         ["critical"])
        self.engine.remove(first)
        wait_until("it is deregistered", lambda: not self.agent.get("/v1/health/service/web").json())

    def test_garbage_instead_of_replies_changes_no_answer(self):
        first = self.follow()
        index = self.index()
        reasons_to_read = {f"/containers/{first}/json": lambda: self.engine.announce("start", first),
                           "/containers/json": lambda: self.engine.send(None)}
        for path, give_reason in reasons_to_read.items():
            for name, garbage in GARBAGE.items():
                self.engine.garbage = {path: garbage}
                sent = self.engine.garbage_sent
                give_reason()
                wait_until(f"the agent has got {name} for {path}", lambda: self.engine.garbage_sent > sent)
        wait_until("status says so", self.is_away, every=0.2)
        self.engine.garbage = {}
        wait_until("the problem is gone", lambda: not self.is_away(), every=0.2)
        self.assertEqual((self.passing(), self.index()), ({"first"}, index))

    def test_garbage_instead_of_events_does_no_harm(self):
        self.follow()
        for line in (b"\xff{", b"[]", b"null", b'{"Action": 7, "Actor": []}', b'{"Action": "die", "Actor": {"ID": "../ x"}}', b"[" * 100_000):
            self.engine.send(line)
        self.engine.start("second")
        self.await_passing("first", "second")

    def test_an_error_for_a_container_that_is_being_removed_is_no_fault_of_the_engine(self):
        """Podman answers like this if the container goes during the request."""
        first = self.follow()
        self.engine.garbage = {f"/containers/{first}/json": reply(500, {"message": f"container {first} does not exist in database: no such container"})}
        del self.engine.containers[first]
        self.engine.announce("remove", first)
        wait_until("the agent has got the error", lambda: self.engine.garbage_sent)
        self.engine.garbage = {}
        self.await_passing()
        self.engine.add("second")
        self.await_passing("second")  # by the next list
        self.assertNotIn("container_engine_away", self.agent.log())

    def test_a_container_that_cannot_be_read_does_not_hold_up_the_others(self):
        self.follow()
        self.engine.garbage = {f"/containers/{hashlib.sha256(b'broken').hexdigest()}/json": GARBAGE["an error"]}
        self.engine.start("broken")
        self.engine.start("second")
        self.await_passing("first", "second")
        await_equal("the problems", lambda: {line["Problem"] for line in self.status() if line.get("Problem", "").startswith("container")},
                    {"container_unreadable"}, 15)


if __name__ == "__main__":
    cases.main()
