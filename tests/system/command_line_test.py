#!/usr/bin/python3
"""The command line: every command with its help, errors and exit codes."""

import json
import os
import pathlib
import pty
import re
import select
import signal
import subprocess
import tempfile
import unittest

import cases
from roster import BINARY, Agent, free_port, wait_until

COMMANDS = ["agent", "services", "register", "deregister", "drain", "undrain", "run", "lock", "locks", "elect", "barrier", "queue",
            "id", "kv", "watch", "resolve", "resolver", "members", "servers", "validate", "version"]


class CommandLine(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.agent = Agent("--node", "host1").start()

    @classmethod
    def tearDownClass(cls):
        cls.agent.stop()

    def roster(self, *arguments, env=None, **options):
        env = {**os.environ, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{self.agent.http_port}", **(env or {})}
        return subprocess.run([BINARY, *arguments], capture_output=True, text=True, timeout=30, env=env, **options)

    def expect(self, code, *arguments, **options):
        done = self.roster(*arguments, **options)
        self.assertEqual(done.returncode, code, f"{arguments}: {done.stdout}{done.stderr}")
        return done

    def test_every_command_has_help(self):
        overview = self.expect(0, "--help").stdout
        for command in COMMANDS:
            self.assertIn(command, overview)
            self.assertIn("--help", self.expect(0, command, "--help").stdout)
        self.assertIn("xit code", overview)

    def test_version_prints_a_version(self):
        self.assertRegex(self.expect(0, "version").stdout, r"\d+\.\d+\.\d+")

    def test_unknown_commands_and_flags_are_usage_errors(self):
        self.assertIn("services", self.expect(2, "servces").stderr)
        self.expect(2, "deregister")
        self.expect(2, "services", "--nonsense")

    def test_a_service_is_registered_listed_resolved_and_deregistered(self):
        self.expect(0, "register", "--name", "web", "--port", "8080", "--tag", "primary", "--check-ttl", "60s")
        self.agent.put("/v1/agent/check/pass/service:web")
        wait_until("it passes", lambda: self.agent.healthy_ports("web") == [8080])

        self.assertRegex(self.expect(0, "services").stdout, r"(?m)^web\s")
        self.assertRegex(self.expect(0, "services", "web").stdout, r"(?m)^host1\s+web\s+127\.0\.0\.1\s+8080\s+passing")
        listed = json.loads(self.expect(0, "services", "web", "--json").stdout)
        self.assertEqual(listed[0]["Service"]["Port"], 8080)
        resolved = self.expect(0, "resolve", "web", "--dns-addr", f"127.0.0.1:{self.agent.dns_port}").stdout
        self.assertIn("127.0.0.1", resolved)
        self.assertIn("8080", self.expect(0, "resolve", "web", "SRV", "--dns-addr",
                                          f"127.0.0.1:{self.agent.dns_port}").stdout)
        self.expect(0, "deregister", "web")
        wait_until("it is gone", lambda: self.agent.healthy_ports("web") == [])

    def test_a_drained_service_is_in_no_answer_and_the_list_has_the_reason(self):
        def answered():
            return (self.agent.addresses("drained.service.roster.internal"), self.agent.healthy_ports("drained"))

        self.expect(0, "register", "--name", "drained", "--port", "8081")
        wait_until("it is answered", lambda: answered() == (["127.0.0.1"], [8081]))
        self.assertNotIn("REMARK", self.expect(0, "services", "drained").stdout)
        self.assertIn("drained", self.expect(0, "completion", "candidates", "--", "drain", "").stdout)

        self.expect(0, "drain", "drained", "--reason", "new kernel")
        self.assertEqual(answered(), ([], []))
        self.assertRegex(self.expect(0, "services", "drained").stdout, r"draining .*\d+s.*new kernel")
        self.expect(0, "undrain", "drained")
        self.assertEqual(answered(), (["127.0.0.1"], [8081]))
        self.expect(4, "drain", "nowhere")

    def test_a_program_is_registered_while_it_runs(self):
        env = {**os.environ, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{self.agent.http_port}"}
        seen = """trap 'curl -s "$ROSTER_HTTP_ADDR/v1/health/service/ran-with"; exit 7' TERM; read line; echo $line; while :; do sleep 0.05; done"""
        run = subprocess.Popen([BINARY, "run", "--name", "ran-with", "--port", "8090", "--", "sh", "-c", seen], env=env,
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.addCleanup(run.kill)
        wait_until("it is answered", lambda: self.agent.healthy_ports("ran-with") == [8090])
        self.assertEqual(self.agent.addresses("ran-with.service.roster.internal"), ["127.0.0.1"])
        run.stdin.write("input\n")
        run.stdin.flush()
        self.assertEqual(run.stdout.readline(), "input\n")

        run.send_signal(signal.SIGTERM)

        self.assertEqual(run.communicate(timeout=20)[0], "[]", "it was deregistered before SIGTERM reached it")
        self.assertEqual(run.returncode, 7)

    def test_ctrl_c_sends_a_program_one_signal(self):
        env = {**os.environ, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{self.agent.http_port}"}
        counting = "trap 'n=$((n+1)); echo signal $n' INT; trap 'echo ends; exit 3' USR1; echo ready; while :; do sleep 0.05; done"
        process, terminal = pty.fork()
        if process == 0:
            os.execvpe(BINARY, [BINARY, "run", "--name", "typed", "--", "sh", "-c", counting], env)
        heard = bytearray()

        def hear(text):
            def arrived():
                while text not in heard and select.select([terminal], [], [], 0)[0]:
                    heard.extend(os.read(terminal, 4096))
                return text in heard
            wait_until(f"the program says {text}", arrived)

        hear(b"ready")
        os.write(terminal, b"\x03")
        hear(b"signal 1")
        os.kill(process, signal.SIGUSR1)
        hear(b"ends")
        self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(process, 0)[1]), 3)
        self.assertNotIn(b"signal 2", heard)

    def test_a_service_can_be_registered_from_a_file(self):
        with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
            json.dump({"Name": "from-file", "Port": 7}, file)
            file.flush()
            self.expect(0, "register", file.name)
        wait_until("it is there", lambda: self.agent.healthy_ports("from-file") == [7])

    def test_a_check_of_the_host_can_be_registered_from_a_file(self):
        self.addCleanup(self.agent.request, "PUT", "/v1/agent/check/deregister/disk")
        self.addCleanup(self.roster, "deregister", "on-disk")
        self.expect(0, "register", "-", input='[[service]]\nname = "on-disk"\nport = 9\n[[check]]\nname = "disk"\nttl = "1h"\n')
        self.assertEqual(self.agent.get("/v1/agent/checks").json()["disk"]["ServiceID"], "")

        for report, ports in (("pass", [9]), ("fail", []), ("pass", [9])):
            self.agent.put(f"/v1/agent/check/{report}/disk")
            wait_until("the service follows the check", lambda ports=ports: self.agent.healthy_ports("on-disk") == ports)

    def test_with_flags_the_word_after_register_is_a_name(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "named").write_text("the program of the service")
        self.expect(0, "register", "named", "--port", "8080", cwd=folder)
        wait_until("it is there", lambda: self.agent.healthy_ports("named") == [8080])

        for words in (["named.toml"], ["./named"], ["-"], ["named", "--name", "other"]):
            self.expect(2, "register", *words, "--port", "1", cwd=folder)
        self.assertEqual(self.agent.healthy_ports("named"), [8080])

    def test_a_list_of_tags_takes_no_word_of_the_program(self):
        for flags in (["--tag", "a"], ["--tag", "a", "b"], ["--meta=a=b"]):
            self.assertEqual(self.expect(0, "run", "--name", "tagged", *flags, "--", "echo", "--port", "1", "--", "x").stdout, "--port 1 -- x\n")
        for flags in (["--tag", "nice"], ["--tag", "a", "b"], ["--meta", "a=1", "b=2"]):
            self.expect(0, "run", "--name", "tagged", *flags, "true")
        for flags in (["--tag", "a"], ["--tag=a"], ["--tag", "a", "b"]):
            self.expect(2, "run", "--name", "tagged", *flags, "nice", "true")

    def test_the_name_of_a_file_is_not_stored_in_place_of_the_file(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("app.json", "plain"):
            (folder / name).write_text("content")

        for value, code, warns, stored in (("@daily", 0, False, "@daily"), ("@app.json", 2, True, "@daily"), (f"@{folder}/plain", 2, True, "@daily"),
                                           ("@./gone", 0, True, "@./gone"), ("@plain", 0, True, "@plain"),
                                           ("@example.org", 0, False, "@example.org"), ("@", 0, False, "@")):
            said = self.expect(code, "kv", "put", "at", value, cwd=folder).stderr
            self.assertEqual((bool(said), self.expect(0, "kv", "get", "at").stdout), (warns, stored), value)

    def test_a_key_that_was_probably_meant_is_named(self):
        self.expect(0, "kv", "put", "meant/a", "1")
        for words in (["delete", "/meant/a"], ["delete", "meant/a\r"], ["get", "/meant/a"], ["delete", "/meant/a", "--recurse"]):
            self.assertIn(" meant/a", self.expect(4, "kv", *words).stderr)
        self.assertIn("--recurse", self.expect(4, "kv", "delete", "meant/").stderr)
        self.assertIn(" meant", self.expect(0, "kv", "list", "/meant").stderr)
        self.assertIn(" meant/a", self.expect(0, "kv", "put", "/meant/a", "2").stderr)
        self.assertEqual(self.expect(0, "kv", "delete", "/meant/a").stderr, "")
        self.assertEqual(self.expect(0, "kv", "get", "meant/a").stdout, "1")

        self.assertEqual(self.expect(0, "kv", "delete", "meant/a").stderr, "")
        self.assertIn("warning", self.expect(0, "kv", "delete", "meant/a").stderr)

    def test_an_empty_variable_does_not_widen_a_command(self):
        self.expect(0, "kv", "put", "guarded", "1")
        for words in (["kv", "put", "guarded", "2", "--cas", ""], ["kv", "delete", "guarded", "--cas", ""],
                      ["drain", "", "--node", "host1"], ["drain", "web", "--node", ""], ["undrain", "", "--node", "host1"]):
            self.expect(2, *words)
        self.assertEqual(self.expect(0, "kv", "get", "guarded").stdout, "1")

    def test_a_failure_is_not_blamed_on_the_agent(self):
        self.assertIn("control character", self.expect(1, "expect", "web\r").stderr)
        for words in (["kv", "put", "big", "-"], ["kv", "put", "big", "-", "--ttl", "1m"], ["queue", "put", "big", "-"]):
            self.assertIn("too large", self.expect(1, *words, input="x" * 20_000_000).stderr)
        for words in (["status"], ["expect"], ["sites"], ["kv", "list"], ["kv", "get", "a"], ["queue", "take", "a", "--wait", "0s"]):
            self.assertIn("leave out the path", self.expect(1, *words, "--http-addr", f"127.0.0.1:{self.agent.http_port}/v1").stderr)

    def test_input_that_has_no_end_or_cannot_be_read_is_refused(self):
        for words in (["kv", "put", "piped", "-"], ["queue", "put", "piped", "-"], ["register", "-"], ["join"], ["sites", "join"]):
            for path, why in (("/dev/zero", "too large"), ("/", "Is a directory")):
                stdin = os.open(path, os.O_RDONLY)
                self.addCleanup(os.close, stdin)
                self.assertIn(why, self.expect(1, *words, stdin=stdin).stderr)
        self.expect(4, "kv", "get", "piped")

    def test_the_largest_value_and_every_line_of_the_input_arrive(self):
        largest = "x" * (512 << 10)
        self.expect(0, "kv", "put", "largest", "-", input=largest)
        self.assertEqual(self.expect(0, "kv", "get", "largest").stdout, largest)
        self.expect(0, "queue", "put", "lines", "-", input="one\r\n\nthree")
        self.assertEqual([entry["Value"] for entry in self.agent.get("/v1/roster/queue/lines").json()], ["one", "", "three"])
        self.expect(0, "queue", "put", "longest", "-", input=f"{largest}\r\n")
        self.assertIn("line 2;", self.expect(1, "queue", "put", "cut", "-", input=f"first\n{largest}x\nlast\n").stderr)
        self.assertEqual([entry["Value"] for entry in self.agent.get("/v1/roster/queue/cut").json()], ["first"])

    def test_the_address_may_have_quotes_and_a_cr(self):
        address = f"127.0.0.1:{self.agent.http_port}"
        for env in ({"ROSTER_HTTP_ADDR": f'"{address}"\r'}, {"ROSTER_HTTP_ADDR": '""', "ROSTER_HTTP_LISTEN": f"'{address}'\r"}):
            self.assertIn("host1", self.expect(0, "members", env=env).stdout)

    def test_consuls_address_is_not_passed_over_in_silence(self):
        env = {"ROSTER_HTTP_ADDR": "", "ROSTER_HTTP_LISTEN": f"127.0.0.1:{self.agent.http_port}"}
        self.assertIn("CONSUL_HTTP_ADDR", self.expect(0, "members", env=env | {"CONSUL_HTTP_ADDR": "consul.invalid:8500"}).stderr)
        self.assertEqual(self.expect(0, "members", env=env | {"CONSUL_HTTP_ADDR": f"localhost:{self.agent.http_port}"}).stderr, "")

    def test_no_message_repeats_a_secret(self):
        for words, env in ((["status", "HUSH"], {}), (["members", "--token=HUSH"], {}), (["status", "--token", "HUSH"], {}), (["members", "-token=HUSH"], {}),
                           (["drain", "--all", "--token", "HUSH"], {}), (["HUSH"], {}), (["kv", "HUSH"], {}), (["kv", "put", "a", "b", "HUSH"], {}),
                           (["register", "web", "--meta", "HUSH"], {}), (["jobs", "run", "a", "HUSH", "--on", "all"], {}),
                           (["validate", "--coord-connect", "a:HUSH@"], {}),
                           (["members"], {"ROSTER_HTTP_ADDR": f"http://a:HUSH@127.0.0.1:{free_port()}"}),
                           (["members"], {"ROSTER_HTTP_ADDR": "http://a:HUSH@127.0.0.1:port"}),
                           (["members"], {"ROSTER_HTTP_TOKEN_FILE": "HUSH"}), (["members"], {"ROSTER_HTTP_TOKEN": "HUSH\nHUSH"})):
            done = self.roster(*words, env=env)
            self.assertNotEqual(done.returncode, 0, words)
            self.assertNotIn("HUSH", done.stdout + done.stderr)

    def test_members_lists_this_node(self):
        self.assertRegex(self.expect(0, "members").stdout, r"(?m)^host1\s+127\.0\.0\.1")
        self.assertEqual(json.loads(self.expect(0, "members", "--json").stdout)[0]["Name"], "host1")

    def test_a_missing_object_is_exit_code_4(self):
        self.assertIn("nowhere", self.expect(4, "deregister", "nowhere").stderr)
        self.expect(4, "resolve", "nowhere", "--dns-addr", f"127.0.0.1:{self.agent.dns_port}")

    def test_an_unreachable_agent_is_exit_code_3(self):
        done = self.expect(3, "services", "--http-addr", f"http://127.0.0.1:{free_port()}")
        self.assertIn("roster agent", done.stderr)

    def test_an_invalid_definition_is_exit_code_1(self):
        done = self.expect(1, "register", "--name", "x", "--address", "0.0.0.0")
        self.assertIn("address", done.stderr)

    def test_watch_prints_each_change(self):
        env = {**os.environ, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{self.agent.http_port}"}
        watch = subprocess.Popen([BINARY, "watch", "seen"], stdout=subprocess.PIPE, env=env)
        self.addCleanup(watch.stdout.close)
        self.addCleanup(watch.kill)
        heard = bytearray()

        def hear(pattern):
            def arrived():
                while select.select([watch.stdout], [], [], 0)[0]:
                    piece = os.read(watch.stdout.fileno(), 4096)
                    self.assertTrue(piece, "watch has ended")
                    heard.extend(piece)
                return re.search(pattern, heard.decode())
            wait_until(f"watch prints {pattern}", arrived)

        self.agent.put("/v1/agent/service/register", {"Name": "seen", "Port": 5})
        hear(r"\+.*127\.0\.0\.1:5")
        self.agent.put("/v1/agent/service/deregister/seen")
        hear(r"-.*127\.0\.0\.1:5")
        watch.send_signal(signal.SIGINT)
        self.assertIn(watch.wait(100), (0, -signal.SIGINT))

    def test_watch_ends_with_its_reader(self):
        self.agent.put("/v1/agent/service/register", {"Name": "headed", "Port": 8})
        wait_until("it is there", lambda: self.agent.healthy_ports("headed") == [8])
        done = subprocess.run(["sh", "-c", f"'{BINARY}' watch headed | head -1"], capture_output=True, text=True, timeout=30,
                              env={**os.environ, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{self.agent.http_port}"})
        self.assertIn("127.0.0.1:8", done.stdout)

    def test_a_full_disk_is_an_error(self):
        env = {**os.environ, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{self.agent.http_port}"}
        with open("/dev/full", "w", encoding="utf-8") as full:
            for command in ["services"], ["services", "--json"], ["version"], ["--help"]:
                done = subprocess.run([BINARY, *command], stdout=full, stderr=subprocess.PIPE, text=True, timeout=30, env=env)
                self.assertEqual(done.returncode, 1, command)
                self.assertNotEqual(done.stderr, "", command)

    def test_watch_runs_a_command_with_the_list_as_json(self):
        with tempfile.TemporaryDirectory() as directory:
            out = pathlib.Path(directory) / "out"
            env = {**os.environ, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{self.agent.http_port}"}
            watch = subprocess.Popen([BINARY, "watch", "ran", "--", "/bin/sh", "-c", f"cat > {out}.new; mv {out}.new {out}"],
                                     env=env)
            self.addCleanup(watch.kill)
            self.agent.put("/v1/agent/service/register", {"Name": "ran", "Port": 6})

            def told():
                return out.exists() and [entry["Service"]["Port"] for entry in json.loads(out.read_text())] == [6]
            wait_until("the command was told", told)
            watch.send_signal(signal.SIGINT)
            watch.wait(100)

    def test_colours_are_only_for_terminals(self):
        self.agent.put("/v1/agent/service/register", {"Name": "coloured", "Port": 4})
        wait_until("it is there", lambda: self.agent.healthy_ports("coloured") == [4])

        def on_a_terminal(**more):
            primary, secondary = pty.openpty()
            env = {name: value for name, value in os.environ.items() if name != "NO_COLOR"}
            env |= {"ROSTER_HTTP_ADDR": f"http://127.0.0.1:{self.agent.http_port}", "TERM": "xterm", **more}
            subprocess.run([BINARY, "services", "coloured"], stdout=secondary, env=env, timeout=10)
            os.close(secondary)
            shown = os.read(primary, 65536)
            os.close(primary)
            return shown

        self.assertIn(b"\x1b[32mpassing", on_a_terminal())
        self.assertNotIn(b"\x1b", on_a_terminal(NO_COLOR="1"))
        self.assertNotIn("\x1b", self.expect(0, "services", "coloured").stdout)


if __name__ == "__main__":
    cases.main()
