#!/usr/bin/python3
"""A host that falls silent leaves the answers long before its session ends, and a host that can be reached in any way stays.

Sessions last 40 seconds here, so only a mark can take a host out.
"""

import json
import pathlib
import signal
import subprocess
import tempfile
import time
import unittest

import cases
import machines
from readings import ask, metric
from replay_fleets import HERE, Fleet, RosterHost
from roster import BINARY, DIG, pause, wait_until

LONG_SESSIONS = 'coord.session_timeout = "40s"'
LONGER_THAN_A_MARK_TAKES = 4  # seconds
TEMPLATE = "{{#services}}{{#instances}}{{port}} {{/instances}}{{/services}}"
SINK = 'sink = [{{ name = "list", kind = "template", services = ["web"], template = "{0}/template", into = "{0}/rendered" }}]'


def port_of(host):
    return 9000 + host.machine.number


class Case(unittest.TestCase):
    def start(self, servers, agents, prepare=lambda fleet: None):
        """Each host gets an instance of web. Its port is closed, so only the kernel answers."""
        self.fleet = self.enterContext(Fleet(RosterHost, servers, agents, LONG_SESSIONS, is_hurried=False))
        prepare(self.fleet)
        self.hosts = self.fleet.start().hosts
        self.register("web", self.hosts)
        return self.hosts

    def register(self, name, hosts, **fields):
        for host in hosts:
            host.register(port_of(host), name, Address=host.address, **fields)
        self.fleet.await_answers(lambda found: {port_of(host) for host in hosts} <= set(found), name)

    def await_witnesses(self):
        """A host may be marked once the witnesses have reached it."""
        for host in self.hosts:
            if "asked" not in host.more:
                wait_until(f"{host.name} has reached all", lambda host=host: metric(host, "roster_witness_hosts_reached") == len(self.hosts) - 1)

    def await_without(self, *silent, name="web", among=None):
        living = [host for host in self.hosts if host not in silent]
        expected = [port_of(host) for host in among or self.hosts if host not in silent]
        self.fleet.await_answers(lambda found: found == expected, name, hosts=living)

    def count_suspicions(self):
        return sum(metric(server, "roster_hosts_suspected_total") for server in self.fleet.servers)

    def list_marks(self):
        journal = ask(self.fleet.servers[0], "/v1/roster/journal?service=web")
        return [(entry["Node"], entry["To"]) for entry in journal if entry["Change"] == "state"]


class DeadHosts(Case):
    def test_it_leaves_every_kind_of_answer_but_keeps_all_else_and_returns(self):
        def prepare(fleet):
            reader, sparing, _ = fleet.agents
            (reader.folder / "template").write_text(TEMPLATE)
            reader.more = f'{SINK.format(reader.folder)}\ndns.transfer = [{{ to = ["{HERE}/32"] }}]'
            sparing.more = 'catalog.follow = "asked"'

        server, reader, sparing, dead = self.start(1, 3, prepare)
        for host in (server, dead):
            host.register(port_of(host), "unasked", Address=host.address)
        self.register("alone", [dead])
        self.register("tagged", [dead], Tags=["primary"])
        self.register("tagged", [server])
        self.register("backed", [dead])
        self.register("backed", [server], Meta={"dns-priority": "2"})
        server.request("POST", "/v1/query", {"Name": "web", "Service": {"Service": "web"}})
        session = dead.request("PUT", "/v1/session/create", {}).json()["ID"]
        dead.put(f"/v1/kv/lock?acquire={session}")

        def read_ports(path):
            reply = reader.request("GET", path).json()
            return sorted(entry["Service"]["Port"] for entry in (reply["Nodes"] if "execute" in path else reply))

        def read_unchanged():
            zone = subprocess.run([*DIG, f"@{reader.address}", "-p", "8600", "roster.internal", "AXFR", "+noall", "+answer"], capture_output=True, text=True)
            self.assertIn(dead.address, zone.stdout)
            paths = ["catalog/service/web", "catalog/nodes", "agent/members", "health/service/web", f"health/node/{dead.name}", "kv/lock"]
            return zone.stdout, [reader.request("GET", f"/v1/{path}?consistent").body for path in paths]

        self.await_witnesses()
        wait_until("the zone has the last instance", lambda: f"backed-{port_of(server)}" in read_unchanged()[0])
        unchanged, index = read_unchanged(), reader.request("GET", "/v1/health/service/web?passing").index
        living = [port_of(host) for host in (server, reader, sparing)]

        dead.machine.set_silent(True)

        self.await_without(dead)
        self.assertEqual(sparing.ports("unasked"), [port_of(server)])
        self.assertEqual(read_ports(f"/v1/health/service/web?passing&index={index}"), living)
        self.assertGreater(reader.request("GET", "/v1/health/service/web?passing").index, index)
        self.assertEqual(read_ports("/v1/query/web/execute"), living)
        wait_until("the sink follows", lambda: sorted(map(int, (reader.folder / "rendered").read_text().split())) == living)
        self.assertEqual([reader.ports(name) for name in ("alone", "primary.tagged", "tagged", "backed")],
                         [[port_of(dead)], [port_of(dead)], [port_of(server)], [port_of(server), port_of(dead)]])
        self.assertEqual([read_ports(f"/v1/health/service/{query}") for query in ("alone?passing", "tagged?passing&tag=primary", "backed?passing")],
                         [[port_of(dead)], [port_of(dead)], [port_of(server), port_of(dead)]])
        self.assertEqual(read_unchanged(), unchanged)
        self.assertEqual(server.request("PUT", f"/v1/roster/drain/tagged-{port_of(server)}?if_safe").status, 412)
        self.assertRegex(reader.roster("services", "web").stdout, rf"{dead.name} .* silent")
        self.assertEqual([row["Host"] for row in ask(reader, "/v1/roster/page/instances?service=web")["Rows"] if row["State"] == "failing"], [dead.name])
        self.assertEqual(json.loads(reader.roster("status", "--json").stdout)["Wrong"], [])

        dead.machine.set_silent(False)

        self.await_without()
        self.assertEqual(read_ports("/v1/health/service/web?passing"), [*living, port_of(dead)])
        wait_until("the journal has both", lambda: self.list_marks() == [(dead.name, "silent"), (dead.name, "passing")])
        self.assertEqual(metric(dead, "roster_client_expirations_total"), 0)

    def test_each_server_leaves_the_answers_also_those_of_its_own_agents(self):
        self.start(3, 2)
        for server in self.fleet.servers:
            self.await_witnesses()
            server.machine.set_silent(True)
            self.await_without(server)
            server.machine.set_silent(False)
            self.await_without()
            self.fleet.await_servers()
        self.assertEqual([metric(host, "roster_client_expirations_total") for host in self.hosts], [0] * 5)

    def test_the_guard_keeps_a_second_host_where_that_makes_many(self):
        *_, first, second = self.start(3, 2)
        self.register("pair", [self.hosts[0], second])
        self.await_witnesses()
        first.machine.set_silent(True)
        self.await_without(first)

        second.machine.set_silent(True)

        wait_until("the second is marked", lambda: self.hosts[0].ports("pair") == [port_of(self.hosts[0])])
        self.assertEqual(self.hosts[0].ports(), [port_of(host) for host in self.hosts if host is not first])

    def test_an_agent_may_take_marks_later_or_never(self):
        def prepare(fleet):
            fleet.agents[0].more, fleet.agents[1].more = 'guard.silent_after = "0s"', 'guard.silent_after = "12s"'

        server, never, later, dead = self.start(1, 3, prepare)
        wait_until("a witness has reached all", lambda: metric(later, "roster_witness_hosts_reached") == 3)
        dead.machine.set_silent(True)
        for host, left in ((server, [never, later]), (later, [never])):
            wait_until(f"{host.name} leaves it out", lambda host=host: port_of(dead) not in host.ports(), 30)
            self.assertEqual([each for each in (server, never, later) if port_of(dead) in each.ports()], left)


class LivingHosts(Case):
    def expect_all_to_stay(self):
        wait_until("a host is suspected", self.count_suspicions)
        time.sleep(LONGER_THAN_A_MARK_TAKES)
        self.assertEqual(self.list_marks(), [])

    def test_a_paused_or_restarting_agent_is_not_even_suspected(self):
        _, paused, restarted = self.start(1, 2)
        self.await_witnesses()
        pause(paused.process)
        restarted.stop()
        time.sleep(LONGER_THAN_A_MARK_TAKES)
        paused.process.send_signal(signal.SIGCONT)
        restarted.start()
        self.await_without()
        self.assertEqual((self.count_suspicions(), self.list_marks()), (0, []))

    def test_a_host_stays_if_one_witness_reaches_it(self):
        server, host, blind, _ = self.start(1, 3)
        self.await_witnesses()
        host.machine.part(server.machine, blind.machine)
        self.expect_all_to_stay()

    def test_a_witness_that_has_never_reached_the_host_does_not_count(self):
        server, host, _ = self.start(1, 2, lambda fleet: fleet.agents[0].machine.deafen(fleet.agents[1].machine))
        host.machine.part(server.machine)
        self.expect_all_to_stay()


class Setting(unittest.TestCase):
    def test_it_takes_only_times_that_can_be_kept(self):
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "roster.toml"
        for value in ('"0s"', '"2s"', '"1m"', '"1s"', '"2m"', '"-2s"', '"off"', "true"):
            file.write_text(f"[guard]\nsilent_after = {value}\n")
            ran = subprocess.run([BINARY, "validate", file], capture_output=True, text=True, check=False)
            is_bad = value not in ('"0s"', '"2s"', '"1m"')
            self.assertEqual((ran.returncode != 0, "roster.toml:2" in ran.stderr), (is_bad, is_bad), f"{value}: {ran.stderr}")


if __name__ == "__main__":
    machines.enter("bind9-dnsutils")
    cases.main()
