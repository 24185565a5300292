#!/usr/bin/python3
"""Expected services: numbers of `roster expect` and of definitions, and services that are missed without one."""

import json
import pathlib
import signal
import subprocess
import sys
import tempfile
import unittest

from kazoo.client import KazooClient

import cases
import machines
from bare_hosts import BareHosts
from roster import BINARY, PATIENCE, Agent, free_port, wait_until

# Moves the first registration of a service back by an hour.
AGE = """
import json, sys
from kazoo.client import KazooClient
client = KazooClient(sys.argv[1])
client.start()
path = "/roster/expected/" + sys.argv[2]
record = json.loads(client.get(path)[0])
client.set(path, json.dumps(record | {"since": record["since"] - 3600_000}).encode())
client.stop()
"""


def services_in(status, section):
    """Returns how many instances serve, and how many should, by the name of the service."""
    return {line["Name"]: (line["Serving"], line["Expected"]) for line in status[section] if line["Kind"] == "service" and line["Expected"]}


class OneHost(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.agent = Agent()
        self.addCleanup(self.agent.stop)
        self.agent.start()

    def command(self, verb, *words):
        return [BINARY, verb, "--http-addr", f"127.0.0.1:{self.agent.http_port}", *words]

    def roster(self, *words, code=0):
        ran = subprocess.run(self.command(*words), capture_output=True, text=True, timeout=30 * PATIENCE)
        self.assertEqual(ran.returncode, code, ran.stdout + ran.stderr)
        return ran

    def status(self):
        return self.agent.get("/v1/roster/overview").json()

    def await_status(self, wrong, notices=None):
        wait_until(f"{wrong} are wrong, and {notices} are notices",
                   lambda: [services_in(self.status(), section) for section in ("Wrong", "Notices")] == [wrong, notices or {}])

    def records(self):
        client = KazooClient(self.agent.coord)
        client.start()
        try:
            return sorted(client.get_children("/roster/expected"))
        finally:
            client.stop()
            client.close()

    def register(self, name, **more):
        self.agent.put("/v1/agent/service/register", {"Name": name, **more})

    def test_the_journal_says_who_has_set_a_number(self):
        self.roster("expect", "web", "3")
        self.roster("expect", "web", "--unset")

        wait_until("both are in the journal, with an author",
                   lambda: len([entry for entry in self.agent.get("/v1/roster/journal").json() if entry["Service"] == "web" and entry["By"]]) == 2)

    def test_the_command_wins_over_the_definition(self):
        definition = self.folder / "web.toml"
        definition.write_text('[[service]]\nname = "web"\nport = 80\nexpect = 3\n')
        self.roster("register", str(definition))
        self.await_status({"web": (1, 3)})
        self.assertRegex(self.roster("status", code=1).stdout, r"web +1 of 3")

        self.roster("expect", "web", "1")
        self.roster("status")
        self.assertEqual([(one["Service"], one["Expected"], one["From"], one["State"]) for one in json.loads(self.roster("expect", "--json").stdout)],
                         [("web", 1, "command", "well")])

        self.roster("expect", "web", "--unset")
        self.await_status({"web": (1, 3)})
        self.roster("register", "--name", "web", "--port", "80", "--expect", "2")
        self.await_status({"web": (1, 2)})
        self.roster("deregister", "web")
        self.await_status({"web": (0, 2)})
        self.roster("expect", "web", "0")
        self.roster("status")

    def test_all_spellings_of_a_name_have_one_number(self):
        self.register("web")
        self.roster("expect", "WEB", "2")
        self.await_status({"web": (1, 2)})
        self.roster("expect", "Web", "1")
        self.roster("status")
        self.assertEqual((self.agent.get("/v1/roster/expected/wEB").json()["Expected"], self.records()), (1, ["web"]))
        self.assertIn("warning", self.roster("expect", "wbe", "0").stderr)

    def test_a_name_that_never_existed_is_expected_with_a_warning(self):
        self.assertIn("warning", self.roster("expect", "a b/c", "2").stderr)
        self.assertEqual(services_in(self.status(), "Wrong"), {"a b/c": (0, 2)})
        advice = self.status()["Wrong"][0]["Next"].removeprefix("roster")
        subprocess.run(["sh", "-c", f'"$0" {advice} --http-addr 127.0.0.1:{self.agent.http_port}', BINARY], check=True, capture_output=True)
        self.roster("status")
        self.roster("expect", "other", code=4)
        for target in ("web", "web?count=-1", "web?count=65536", "?count=1", "consul?count=1", "%ff?count=1", "x" * 1025 + "?count=1"):
            self.assertEqual(self.agent.request("PUT", f"/v1/roster/expected/{target}").status, 400, target)

    def test_only_a_service_that_failed_is_missed_and_a_young_one_is_a_notice(self):
        def run(name):
            program = subprocess.Popen(self.command("run", "--name", name, "--", "sh", "-c", "read code; exit $code"), stdin=subprocess.PIPE)
            self.addCleanup(program.kill)
            self.addCleanup(program.stdin.close)
            return program

        programs = {name: run(name) for name in ("old", "young", "done", "stopped")}
        self.register("by-hand")
        wait_until("all are remembered", lambda: self.records() == sorted([*programs, "by-hand"]))
        subprocess.run([sys.executable, "-c", AGE, self.agent.coord, "old"], check=True)
        self.register("critical", Check={"TCP": f"127.0.0.1:{free_port()}", "Interval": "1s", "DeregisterCriticalServiceAfter": "1s"})
        self.roster("deregister", "by-hand")
        programs["stopped"].send_signal(signal.SIGTERM)
        for name, code in (("old", b"3\n"), ("young", b"1\n"), ("done", b"0\n")):
            programs[name].communicate(code, 20 * PATIENCE)
        programs["stopped"].wait(20 * PATIENCE)

        wait_until("the others are forgotten", lambda: self.records() == ["critical", "old", "young"])
        self.await_status({"old": (0, 1)}, {"young": (0, 1), "critical": (0, 1)})
        self.roster("expect", "old", "0")
        self.roster("status")
        self.register("old")
        self.register("young")
        self.await_status({}, {"critical": (0, 1)})
        wait_until("0 has ended", lambda: self.agent.get("/v1/roster/expected/old").status == 404)

    def test_a_service_with_a_sink_of_its_name_is_missed_after_a_deregistration(self):
        config = self.folder / "roster.toml"
        config.write_text('sink = [{ name = "edge", kind = "exec", services = ["web", "api*", "typo"], command = "true" }]')
        self.agent.terminate()
        self.agent.arguments += ["--config", str(config)]
        self.agent.start()
        for name in ("web", "api"):
            self.register(name)
            self.roster("deregister", name)
        wait_until("two are missed", lambda: services_in(self.status(), "Wrong") == {"web": (0, 1), "typo": (0, 1)})

    def test_a_deregistration_just_before_the_agent_stops_is_not_forgotten(self):
        self.register("web")
        wait_until("it is remembered", lambda: self.records() == ["web"])
        self.agent.put("/v1/agent/service/deregister/web")
        self.agent.terminate()
        self.agent.start()
        self.assertEqual(self.records(), [])


class FourHosts(BareHosts):
    def status(self, host):
        return json.loads(host.roster("status", "--json", fails=None).stdout or '{"Wrong": [], "Master": ""}')

    def await_wrong(self, hosts, wrong):
        for host in hosts:
            wait_until(f"{host.name} misses {wrong}", lambda host=host: services_in(self.status(host), "Wrong") == wrong, 30)

    def test_a_service_is_missed_with_the_master_and_with_a_stopped_member(self):
        for host in self.hosts:
            host.arguments += ["--session-timeout", "4s"]
        *servers, member = (host.start() for host in self.hosts)
        for host in servers[1:]:
            host.roster("join", servers[0].invite("--server"))
        member.roster("join", servers[0].invite())
        wait_until("all three vote", lambda: list(servers[0].servers().values()) == ["voter"] * 3)
        master = wait_until("there is a master", lambda: next((one for one in servers if one.name == self.status(member)["Master"]), None))
        others = [host for host in servers if host is not master]
        master.roster("register", "--name", "billing")
        member.roster("register", "--name", "mail")
        for name in ("billing", "mail"):
            wait_until(f"{name} is remembered", lambda name=name: master.run(sys.executable, "-c", AGE, "127.0.0.1:2181", name).returncode == 0)

        member.roster("expect", "mail", "2")
        self.await_wrong(self.hosts, {"mail": (1, 2)})
        member.roster("expect", "mail", "--unset")

        master.kill()
        self.await_wrong([*others, member], {"billing": (0, 1)})
        member.stop()
        self.await_wrong(others, {"billing": (0, 1), "mail": (0, 1)})
        master.start()
        self.await_wrong(servers, {"mail": (0, 1)})


if __name__ == "__main__":
    machines.enter()
    cases.main()
