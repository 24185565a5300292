#!/usr/bin/python3
"""A registration lives as long as its program listens."""

import json
import pathlib
import socket
import subprocess
import tempfile
import time
import unittest

import cases
from roster import BINARY, Agent, wait_until

CONFIG = """
node = "one"
address = "127.0.0.1"
data_dir = "{home}/data"
[http]
listen = ["127.0.0.1:0"]
[dns]
listen = ["127.0.0.1:0"]
[coord]
listen = ["127.0.0.1:0"]
[alerts]
command = ["/usr/bin/tee", "-a", "{home}/told"]
after = "0s"
"""


class Listeners(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.home / "told").touch()

    def start(self, more=""):
        (self.home / "roster.toml").write_text(CONFIG.format(home=self.home) + more)
        self.agent = self.enterContext(Agent(config=self.home / "roster.toml", data_dir=self.home / "data"))

    def roster(self, *words):
        return subprocess.run([BINARY, *words, "--http-addr", f"127.0.0.1:{self.agent.http_port}"], capture_output=True, text=True)

    def listen(self, port=0):
        listener = self.enterContext(socket.create_server(("127.0.0.1", port), reuse_port=True))
        return listener, listener.getsockname()[1]

    def register(self, name, port, query="", **more):
        self.agent.put(f"/v1/agent/service/register{query}", {"Name": name, "Port": port, **more})

    def await_seen(self, count):
        def seen():
            lines = map(json.loads, (self.home / "data/registrations.json").read_text().splitlines()[1:])
            return {line["key"] for line in lines if line["value"] not in (None, True) and line["value"].get("portWasOpen")}
        wait_until("the agent has seen the listeners", lambda: len(seen()) == count)

    def states(self, *names):
        def state(name):
            if self.agent.healthy_ports(name):
                return "in"
            return "out" if self.agent.get(f"/v1/catalog/service/{name}").json() else "gone"
        return {name: state(name) for name in names}

    def expect(self, **states):
        wait_until(str(states), lambda: self.states(*states) == states)

    def test_an_instance_is_out_while_nothing_listens_and_its_lock_stays(self):
        self.start()
        first, port = self.listen()
        second, _ = self.listen(port)
        other, other_port = self.listen()
        self.register("web", port, Check={"TTL": "1h", "Status": "passing"})
        self.register("other", other_port)
        self.register("elsewhere", port, Address="192.0.2.1")
        self.register("never", 9)
        self.expect(web="in")
        session = self.agent.put("/v1/session/create", {"ServiceChecks": [{"ID": "service:web"}]}).json()["ID"]
        self.assertTrue(self.agent.put(f"/v1/kv/leader?acquire={session}").json())
        self.await_seen(2)

        first.close(), other.close()
        self.expect(other="out", web="in")
        second.close()

        self.expect(web="out", elsewhere="in", never="in")
        self.assertEqual(self.agent.addresses("web.service.roster.internal"), [])
        wait_until("an alert says why", lambda: f"nothing listens on port {port} since" in (self.home / "told").read_text())
        self.assertIn(f"nothing listens on port {port} since", self.roster("status").stdout)
        self.assertEqual(self.agent.get("/v1/kv/leader").json()[0]["Session"], session)
        self.listen(port)
        self.expect(web="in")

    def await_failure(self, name):
        def has_failed():
            check = self.agent.get("/v1/agent/checks").json()[f"service:{name}"]
            return check["Status"] == "critical" and check["Output"]
        wait_until("the check has failed", has_failed)

    def test_a_check_that_failed_before_the_program_listened_does_not_wait_for_its_interval(self):
        self.start()
        program = self.enterContext(socket.socket())
        program.bind(("127.0.0.1", 0))
        port = program.getsockname()[1]
        self.register("web", port, Check={"TCP": f"127.0.0.1:{port}", "Interval": "1h"})
        self.await_failure("web")

        program.listen()

        self.expect(web="in")

    def test_a_program_that_listens_before_it_is_ready_gets_extra_runs_whose_failures_do_not_count(self):
        self.start()
        listener, port = self.listen()
        listener.settimeout(60)
        self.register("web", port, Check={"HTTP": f"http://127.0.0.1:{port}/", "Interval": "1h", "DeregisterCriticalServiceAfter": "5s"})

        statuses = ["503 Starting"] * 6 + ["200 OK"]

        def answer_one():
            with listener.accept()[0] as connection:
                if connection.recv(4096):  # The diagnosis connects too, but sends nothing.
                    connection.sendall(f"HTTP/1.0 {statuses.pop(0)}\r\n\r\n".encode())
            return not statuses

        wait_until("the check has run seven times", answer_one)
        self.expect(web="in")

    def test_a_program_that_crashes_again_and_again_is_told_once_and_is_out_while_another_serves(self):
        self.start('[checks]\nkeep_flapping_out = "10m"\n')
        self.register("web", 80)
        run = [BINARY, "run", "--http-addr", f"127.0.0.1:{self.agent.http_port}", "--name", "web", "--port", "81", "--"]
        for _ in range(4):
            subprocess.run([*run, "false"], check=False)
        program = self.enterContext(subprocess.Popen([*run, "sleep", "600"]))
        self.addCleanup(program.terminate)

        wait_until("it runs", lambda: self.agent.get("/v1/agent/checks").json().get("process:web-81", {}).get("Status") == "passing")
        told = wait_until("a person is told", lambda: (self.home / "told").read_text().splitlines())
        self.assertEqual([json.loads(alert)["kind"] for alert in told], ["flapping"])
        (line,) = self.agent.get("/v1/roster/overview").json()["Wrong"]
        self.assertRegex(line["Why"], r"web-81 .* [34] failures")
        self.assertEqual((line["Serving"], self.agent.healthy_ports("web")), (1, [80]))
        self.agent.put("/v1/agent/service/deregister/web")
        wait_until("the last one is back", lambda: self.agent.healthy_ports("web") == [81])

    def test_a_restart_of_the_agent_forgets_nothing_unless_the_watch_is_off(self):
        self.start()
        listeners = {name: self.listen() for name in ("before", "meanwhile", "lives")}
        for name, (_, port) in listeners.items():
            self.register(name, port)
        self.await_seen(3)
        listeners["before"][0].close()
        self.expect(before="out")

        self.agent.kill()
        listeners["meanwhile"][0].close()
        self.start()
        self.expect(before="out", meanwhile="out", lives="in")

        self.agent.terminate()
        self.start("[checks]\nwatch_listeners = false\n")
        self.expect(before="in", meanwhile="in", lives="in")

    def test_ephemeral_instances_are_deregistered_but_not_by_reloads(self):
        listeners = {name: self.listen() for name in ("query", "flag", "file", "plain")}
        ports = {name: port for name, (_, port) in listeners.items()}
        self.start(f'[[service]]\nname = "file"\nport = {ports["file"]}\nephemeral = true\n')
        reloading, port = self.listen()
        self.register("reloads", port, "?ephemeral")
        self.register("query", ports["query"], "?ephemeral")
        self.register("plain", ports["plain"])
        self.register("starts", 9, "?ephemeral")
        self.assertEqual(self.roster("register", "--name", "flag", "--port", str(ports["flag"]), "--ephemeral").returncode, 0)
        self.assertEqual(self.agent.request("PUT", "/v1/agent/service/register?ephemeral", {"Name": "no-port"}).status, 400)
        self.await_seen(5)

        began = time.monotonic()
        for listener, _ in listeners.values():
            listener.close()
        while time.monotonic() - began < 9:
            reloading.close()
            self.expect(reloads="out")
            reloading, _ = self.listen(port)
            self.expect(reloads="in")
            # Alerts look once a second, and take reloads that they meet at every look for one failure.
            next_reload = time.monotonic() + 1.1
            wait_until("the next reload is due", lambda due=next_reload: time.monotonic() > due)

        self.expect(query="gone", flag="gone", file="gone", plain="out", reloads="in", starts="in")
        self.assertGreater(time.monotonic() - began, 10)
        self.assertNotIn("reloads", (self.home / "told").read_text())
        journal = self.roster("journal").stdout
        self.assertEqual(journal.count("reloads@"), 1, journal)
        self.listen(ports["file"]), self.listen(ports["query"]), self.listen(ports["plain"])
        self.expect(file="in", plain="in", query="gone")
        wait_until("their loss is only a notice", lambda: (status := self.roster("status")).returncode == 0 and "nothing listened" in status.stdout)


if __name__ == "__main__":
    cases.main()
