#!/usr/bin/python3
"""Mistakes of operators and clients: each gets one clear message, nothing is overwritten, and the agent keeps running."""

import contextlib
import json
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest

import cases
import needs
from readings import metric
from roster import BINARY, NO_CONFIG, Agent, absent_if_asked, free_port, wait_until


def run_agent(*arguments, env=None):
    """Runs an agent that must not start. Returns its exit code and the lines on stderr."""
    config = () if "--config" in arguments else NO_CONFIG
    done = subprocess.run([BINARY, "agent", *config, *arguments], capture_output=True, text=True, timeout=20,
                          env={**os.environ, **(env or {})})
    return done.returncode, [line for line in done.stderr.splitlines() if line]


def http_check(**fields):
    return {"HTTP": "http://127.0.0.1:1/", "Interval": "1s", **fields}


POISON = {"path": http_check(HTTP="unix:/" + "a" * 150), "header": http_check(Header={"X": ["a" * 70_000]}),
          "long": http_check(BodyMatch="a" * 90_000), "endless": http_check(BodyMatch="(?:a*){24000}b"),
          "lines": http_check(Method="GET / HTTP/1.1\r\n\r\nPOST"), "docker": http_check(HTTP="unix:/nonexistent/docker.sock:/v1/info")}


class CannotStart(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="roster-test-"))
        self.addCleanup(shutil.rmtree, self.directory, True)
        self.free = ["--dns-listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0", "--coord-listen", "127.0.0.1:0"]

    def refused(self, *arguments, saying):
        code, lines = run_agent("--data-dir", str(self.directory / "data"), *arguments)
        self.assertEqual(code, 1, lines)
        errors = [line for line in lines if line.startswith("roster:")]
        self.assertEqual(len(errors), 1, lines)
        self.assertRegex(errors[0], saying)

    def test_the_error_names_a_port_in_use(self):
        for option in ("--http-listen", "--dns-listen", "--coord-listen"):
            with socket.socket() as taken:
                taken.bind(("127.0.0.1", 0))
                taken.listen()
                address = f"127.0.0.1:{taken.getsockname()[1]}"
                others = [word for pair in zip(self.free[::2], self.free[1::2]) if pair[0] != option for word in pair]
                self.refused(*others, option, address, saying=re.escape(address) + ".*in use")

    def test_the_error_names_the_process_that_uses_the_data_directory(self):
        with Agent(data_dir=self.directory / "data") as agent:
            self.refused(*self.free, saying=rf"\b{agent.process.pid}\b")

    def test_a_data_directory_that_others_can_write_to_is_rejected(self):
        (self.directory / "data").mkdir()
        (self.directory / "data").chmod(0o777)
        self.refused(*self.free, saying="chmod go-w ")

    def test_the_error_names_a_data_directory_that_cannot_be_created(self):
        (self.directory / "data").write_text("a file")
        self.refused(*self.free, saying=str(self.directory / "data"))

    def test_the_error_names_a_missing_configuration(self):
        for path, why in ((self.directory / "absent.toml", "No such file"), (self.directory, "is a directory")):
            code, lines = run_agent("--config", str(path))
            self.assertEqual((code, len(lines)), (1, 1), lines)
            self.assertIn(f"{path}: ", lines[0])
            self.assertIn(why, lines[0])

    def test_the_error_names_an_unreadable_configuration(self):
        config = self.directory / "roster.toml"
        config.write_text('node = "a"\n')
        config.chmod(0)
        binary, options = BINARY, {}
        if os.geteuid() == 0:  # Root can read everything, so run a copy of the binary as another user.
            self.directory.chmod(0o755)
            binary, options = shutil.copy(BINARY, self.directory / "roster"), {"user": "nobody"}
        done = subprocess.run([binary, "agent", "--config", str(config)], capture_output=True, text=True, timeout=20,
                              **options)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, f"^{config}: .*Permission denied\n$")

    def test_broken_registrations_are_reported_and_not_overwritten(self):
        (self.directory / "data").mkdir()
        file = self.directory / "data" / "registrations.json"
        file.write_text("{broken")
        self.refused(*self.free, saying=r"registrations\.json:1: ")
        self.assertEqual(file.read_text(), "{broken")

    def test_the_error_for_a_misspelled_key_has_its_line_and_a_suggestion(self):
        config = self.directory / "roster.toml"
        config.write_text('node = "a"\n[dns]\nlisen = ["127.0.0.1:0"]\n')
        code, lines = run_agent("--config", str(config))
        self.assertEqual(code, 1)
        self.assertRegex(lines[0], r"roster\.toml:3: .*lisen.*listen")

    @absent_if_asked
    def test_a_damaged_log_is_reported_and_not_changed(self):
        data = self.directory / "data"
        with Agent(data_dir=data) as agent:
            for i in range(200):
                agent.put(f"/v1/kv/key-{i}", os.urandom(500))
        segment = next(path for path in (data / "coord").rglob("*") if path.is_file() and b"key-10" in path.read_bytes())
        content = bytearray(segment.read_bytes())
        position = content.index(b"key-10")
        content[position] ^= 0xFF
        segment.write_bytes(content)

        self.refused(*self.free, saying=segment.name)

        self.assertEqual(segment.read_bytes(), bytes(content))

    def test_an_unknown_option_is_a_usage_error(self):
        done = subprocess.run([BINARY, "agent", "--nonsense"], capture_output=True, text=True, timeout=10)
        self.assertEqual(done.returncode, 2)
        self.assertIn("--nonsense", done.stderr)

    @needs.root
    def test_a_full_disk_at_startup_is_reported_in_one_line(self):
        small = self.directory / "small"
        small.mkdir()
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64k", "tmpfs", small]).returncode != 0:
            self.skipTest("needs the right to mount")
        self.addCleanup(subprocess.run, ["umount", "-l", small])
        code, lines = run_agent("--data-dir", str(small / "data"), *self.free)
        self.assertEqual(code, 1, lines)
        self.assertIn("No space left", "\n".join(lines))


class Crippled(unittest.TestCase):
    def test_a_session_that_cannot_be_saved_does_not_affect_running_services(self):
        directory = pathlib.Path(tempfile.mkdtemp(prefix="roster-test-"))
        self.addCleanup(shutil.rmtree, directory, True)
        (directory / "session/x").mkdir(parents=True)  # This makes saving the session fail, as a full disk does.
        with Agent(data_dir=directory) as agent:
            agent.put("/v1/agent/service/register", {"Name": "web", "Port": 80})
            self.assertEqual(agent.healthy_ports("web"), [80])
            wait_until("it is logged", lambda: re.search(r"error \[agent\] session .*why=", agent.log()))

    def test_an_unreachable_ensemble_is_logged(self):
        agent = Agent(connect="127.0.0.1:1").start(wait=False, follow="all")
        try:
            wait_until("it says what it waits for", lambda: re.search(
                r"warning \[agent\] not ready: no session with the coordination core yet coord=127.0.0.1:1", agent.log()))
        finally:
            agent.stop()


class Checks(unittest.TestCase):
    """Registrations are stored on disk. So one that crashes an agent would crash it again at every start."""

    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="roster-test-"))
        self.addCleanup(shutil.rmtree, self.directory, True)

    def checks(self, agent):
        return agent.get("/v1/agent/checks").json()

    def test_a_dangerous_check_is_rejected_and_a_stored_one_becomes_critical(self):
        with Agent(data_dir=self.directory) as agent:
            for name, check in POISON.items():
                for path, body in (("service", {"Name": name, "Check": check}), ("check", {"Name": name, **check})):
                    reply = agent.request("POST", f"/v1/agent/{path}/register", body)
                    self.assertEqual(reply.status, 400, name)
                    self.assertIn(b"Invalid check: ", reply.body)
            agent.put("/v1/agent/check/register", {"Name": "good", "TTL": "1h"})
            self.assertEqual(agent.terminate(), 0)
        with open(self.directory / "registrations.json", "a") as file:
            for name, check in POISON.items():
                kept = {"id": name, "name": name, "type": "http", "http": check["HTTP"], "interval": "1s", "source": "api",
                        "method": check.get("Method", "GET"), "bodyMatch": check.get("BodyMatch", ""),
                        "header": [["X", value] for value in check.get("Header", {}).get("X", [])]}
                file.write(json.dumps({"key": f"check/{name}", "value": kept}) + "\n")
        with Agent(data_dir=self.directory) as agent:
            wait_until("each says why it does not run", lambda: all(
                self.checks(agent)[name]["Output"].startswith("Not run: ") for name in POISON))
            self.assertEqual({self.checks(agent)[name]["Status"] for name in POISON}, {"critical"})
            self.assertEqual(agent.dig("roster.internal", "SOA")[0], "NOERROR")

    def test_a_check_that_was_running_at_three_crashes_goes_to_quarantine(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            silent.settimeout(20)
            agent = Agent(data_dir=self.directory)
            self.addCleanup(agent.stop)
            for crash in range(3):
                agent.start()
                if crash == 0:
                    agent.put("/v1/agent/service/register", {"Name": "web", "Port": 80, "Check": http_check(
                        HTTP=f"http://127.0.0.1:{silent.getsockname()[1]}/", Timeout="1m")})
                connection = silent.accept()[0]
                agent.process.send_signal(signal.SIGABRT)
                self.assertEqual(agent.process.wait(100), -signal.SIGABRT)
                connection.close()
                agent.log_path.unlink()

            agent.start()
            wait_until("it says why", lambda: "crashed 3 times" in self.checks(agent)["service:web"]["Output"])
            self.assertEqual(agent.healthy_ports("web"), [])
            def quarantine(*arguments):
                address = f"http://127.0.0.1:{agent.http_port}"
                return subprocess.run([BINARY, "quarantine", *arguments, "--http-addr", address], capture_output=True,
                                      text=True, timeout=20)

            self.assertRegex(quarantine().stdout, r"service:web +web +3")
            self.assertEqual(quarantine("restore", "service:other").returncode, 4)
            self.assertEqual(quarantine("restore", "service:web").returncode, 0)
            silent.accept()[0].close()  # It runs again.
            self.assertNotIn("service:web", quarantine().stdout)


class Hostile(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.agent = Agent().start()

    @classmethod
    def tearDownClass(cls):
        cls.agent.stop()

    def assert_alive(self):
        self.assertEqual(self.agent.get("/v1/agent/self").status, 200)
        self.assertEqual(self.agent.dig("roster.internal", "SOA")[0], "NOERROR")
        self.assertIsNone(self.agent.process.poll())

    def test_invalid_registrations_get_an_error_with_the_reason(self):
        for body, sentence in [(b"{", "decode"), (b"[]", "object"), (b'{"Name": 7}', "Name"), (b"{}", "Missing service name"),
                               (b'{"Name": "a", "Port": "x"}', "Port"), (b'{"Name": "a", "Address": "0.0.0.0"}', "Invalid"),
                               (b'{"Name":"a","Check":{"TTL":"1s","Interval":"1s"}}', "Check|check")]:
            reply = self.agent.request("PUT", "/v1/agent/service/register", body)
            self.assertEqual(reply.status, 400, body)
            self.assertRegex(reply.body.decode(), sentence)
            self.assertTrue(reply.headers["Content-Type"].startswith("text/plain"))

    def test_a_request_body_above_the_limit_gets_413(self):
        self.assertEqual(self.agent.request("PUT", "/v1/kv/big", b"x" * (513 * 1024)).status, 413)
        self.assert_alive()

    def test_a_name_that_dns_cannot_represent_is_accepted_with_a_warning(self):
        reply = self.agent.put("/v1/agent/service/register", {"Name": "under_score.dot", "Port": 1})
        self.assertIn("DNS", reply.headers["X-Roster-Warning"])
        self.assertIn("under_score.dot", self.agent.log())
        wait_until("it is in the catalog", lambda: "under_score.dot" in self.agent.get("/v1/catalog/services").json())

    def test_a_time_to_deregister_below_a_minute_is_followed(self):
        check = {"TCP": f"127.0.0.1:{free_port()}", "Interval": "1s", "DeregisterCriticalServiceAfter": "1s"}
        self.agent.put("/v1/agent/service/register", {"Name": "hopeless", "Check": check})

        wait_until("it is gone", lambda: "hopeless" not in self.agent.get("/v1/agent/services").json(), 5)

    def test_garbage_on_any_port_does_no_harm(self):
        seed = int(os.environ.get("SEED", "1"))
        print("seed", seed)
        noise = random.Random(seed)
        ports = [self.agent.http_port, self.agent.dns_port, int(self.agent.coord.rsplit(":", 1)[1])]
        with self.subTest(seed=seed):
            for _ in range(60):
                garbage = noise.randbytes(noise.choice([1, 4, 45, 300, 5000]))
                for port in ports:
                    with socket.create_connection(("127.0.0.1", port), 5) as connection:
                        connection.sendall(garbage)
                with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as datagrams:
                    datagrams.sendto(garbage[:1400], ("127.0.0.1", self.agent.dns_port))
            self.assert_alive()

    @absent_if_asked
    def test_garbage_is_counted(self):
        def counted():
            return [metric(self.agent, name) for name in ("roster_dns_dropped_total", "roster_coord_connections_dropped_total",
                                                   "roster_http_bad_requests_total")]

        before = counted()
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as datagrams:
            datagrams.sendto(b"short", ("127.0.0.1", self.agent.dns_port))
        for port in (int(self.agent.coord.rsplit(":", 1)[1]), self.agent.http_port):
            with socket.create_connection(("127.0.0.1", port), 5) as connection:
                connection.sendall(b"\xff\xfe\x00garbage\r\n\r\n")
                with contextlib.suppress(ConnectionResetError):
                    connection.recv(4096)  # Wait for a response or the end of the connection.
        wait_until("each room counts it", lambda: all(now > then for now, then in zip(counted(), before)))

    @absent_if_asked
    def test_metrics_satisfy_promtool(self):
        text = self.agent.get("/metrics").body
        checked = subprocess.run(["promtool", "check", "metrics"], input=text, capture_output=True, timeout=30)
        self.assertEqual((checked.returncode, checked.stdout, checked.stderr), (0, b"", b""))
        for name in (b"process_resident_memory_bytes", b"roster_coord_", b"roster_raft_", b"roster_client_", b"roster_http_",
                     b"roster_dns_", b"roster_catalog_", b"roster_registrar_", b"roster_checks_"):
            self.assertIn(name, text)


if __name__ == "__main__":
    cases.main()
