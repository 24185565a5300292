#!/usr/bin/python3
"""Which hosts are here, lost, stopped or revoked, as `roster members` and `roster status` tell it on every other host."""

import json
import sys

import cases
import machines
from bare_hosts import BareHosts
from roster import wait_until

LIST_MEMBERS = """
from kazoo.client import KazooClient
client = KazooClient()
client.start()
print(*sorted(client.get_children("/clusterServers")))
client.stop()
"""


class AbsentHosts(BareHosts):
    count = 5

    def start_cluster(self):
        """Three servers and two agents without one."""
        self.hosts[4].configure('member_path = "/clusterServers"')
        first, *others = (host.start() for host in self.hosts)
        for host in others[:2]:
            host.roster("join", first.invite("--server"))
        for host in others[2:]:
            host.roster("join", first.invite())
        wait_until("all three vote", lambda: list(first.servers().values()) == ["voter"] * 3)
        self.await_states(self.hosts, dict.fromkeys((host.name for host in self.hosts), "here"))
        return self.hosts

    def members_of(self, host):
        ran = host.roster("members", "--json", fails=None)
        return {member["Name"]: member for member in json.loads(ran.stdout)} if ran.returncode == 0 else {}

    def await_states(self, hosts, states):
        for host in hosts:
            wait_until(f"{host.name} knows {states}",
                       lambda host=host: {name: member["State"] for name, member in self.members_of(host).items()} == states, 60)

    def find_line(self, host, section, name):
        """Returns what `roster status` says about a host."""
        said = json.loads(host.roster("status", "--json", fails=None).stdout)
        return next((line for line in said[section] if line["Kind"] == "host" and line["Name"] == name), None)

    def find_master(self, host):
        """Returns the host whose bulletins this one has."""
        name = json.loads(host.roster("status", "--json", fails=None).stdout)["Master"]
        return next((each for each in self.hosts if each.name == name), None)

    def test_every_host_knows_which_are_lost_stopped_or_revoked(self):
        first, second, third, fourth, fifth = self.start_cluster()
        states = dict.fromkeys((host.name for host in self.hosts), "here")
        fourth.roster("register", "--name", "web", "--port", "80")
        wait_until("web is known", lambda: first.addresses("web") == [fourth.address])
        self.assertEqual(first.run(sys.executable, "-c", LIST_MEMBERS).stdout.strip(), fifth.name)
        self.assertRegex(first.refusal("members", "forget", fourth.name), "still has a session")

        fourth.kill()
        self.await_states((first, second, third, fifth), {**states, fourth.name: "lost"})
        lost = self.members_of(fifth)[fourth.name]
        self.assertEqual((lost["Status"], lost["Services"], lost["Addr"]), (4, ["web"], fourth.address))
        self.assertEqual(self.find_line(fifth, "Wrong", fourth.name)["SinceMs"], lost["SinceMs"])
        self.assertRegex(fifth.roster("members").stdout, rf"{fourth.name} .* lost .*had web")
        self.assertRegex(fifth.refusal("members", "forget", fourth.name), f"{first.name}, {second.name}, {third.name}")

        fifth.stop()
        self.await_states((first, second, third), {**states, fourth.name: "lost", fifth.name: "stopped"})
        self.assertEqual(self.members_of(third)[fifth.name]["Status"], 3)
        self.assertTrue(self.find_line(third, "OnPurpose", fifth.name))
        second.roster("members", "forget", fifth.name)
        self.assertNotIn(fifth.name, self.members_of(second))
        del states[fifth.name]
        self.await_states((first, second, third), {**states, fourth.name: "lost"})
        self.assertRegex(second.refusal("members", "forget", fifth.name), "no absent host")

        fourth.start()
        self.await_states((first, second, third, fourth), states)
        first.roster("members", "revoke", fourth.name)
        self.await_states((first, second, third), {**states, fourth.name: "revoked"})

    def test_a_host_that_stays_up_without_its_agent_is_a_problem_unless_it_was_drained(self):
        server, client, drained = (host.start() for host in self.hosts[:3])
        for host in (client, drained):
            host.roster("join", server.invite())
        self.await_states(self.hosts[:3], dict.fromkeys((host.name for host in self.hosts[:3]), "here"))
        drained.roster("drain", "--all")

        for host in (drained, client):
            host.run("curl", "-fsS", "-X", "PUT", "127.0.0.1:8500/v1/agent/leave", check=True)

        wait_until("it is a problem", lambda: (self.find_line(server, "Wrong", client.name) or {}).get("Problem") == "agent_stopped", 30, every=0.5)
        self.assertEqual(self.find_line(server, "OnPurpose", drained.name)["UntilMs"], 0)

    def test_the_next_master_says_that_the_last_one_is_lost(self):
        first, second, third, fourth, fifth = self.start_cluster()
        states = dict.fromkeys((host.name for host in self.hosts), "here")
        master = wait_until("there is a master", lambda: self.find_master(fifth))
        self.assertIn(master, (first, second, third), "only agents of servers stand for it")
        others = [host for host in self.hosts if host is not master]
        self.assertRegex(others[0].roster("servers").stdout, "3 of 3 voters work.*can lose one more")

        master.kill()
        self.await_states(others, {**states, master.name: "lost"})
        server = next(host for host in (first, second, third) if host is not master)
        advice = server.roster("servers").stdout
        self.assertRegex(advice, f"Must keep running.*{server.name}")
        self.assertRegex(advice, f"Unreachable: {master.name}")
        self.assertRegex(fifth.refusal("servers"), server.name)
        self.assertEqual(server.answer("n", "drain", "--all", "--now"), (1, True))
        self.assertIsNone(self.find_line(server, "OnPurpose", server.name))
        self.assertEqual(fifth.answer("y", "drain", "--node", server.name, "--now"), (0, True))
        self.assertEqual(server.answer("n", "drain", "--node", server.name, "--now", "--yes"), (0, False))
        self.assertEqual(server.answer("n", "drain", "--node", fifth.name, "--now"), (0, False))
        drain = server.roster("drain", "--node", server.name, "--now")
        self.assertRegex(drain.stderr, f"do not stop host {server.name} now")

        master.start()
        self.await_states(self.hosts, states)

    def test_commands_ask_before_they_risk_the_majority(self):
        first, second, third, _, fifth = self.start_cluster()
        wait_until("all know that one may fail", lambda: json.loads(fifth.roster("status", "--json", fails=None).stdout)["Core"]["MayFail"] == 1)
        self.assertIn("2 of 3 voters", fifth.roster("drain", "--node", third.name, "--now").stderr)
        for change in ("remove", "demote"):
            self.assertEqual(first.answer("", "servers", change, third.name), (1, True))
        self.assertEqual(list(first.servers().values()), ["voter"] * 3)
        self.assertEqual(first.answer("y", "servers", "demote", third.name), (0, True))
        self.assertEqual(first.answer("n", "servers", "remove", third.name), (0, False), "a stand-by does not count")
        wait_until("the others know why it is lost",
                   lambda: "its server was removed" in str(self.find_line(fifth, "Wrong", third.name)), 60)

        token = first.invite()
        second.kill()
        wait_until("there is no leader", lambda: "no leader" in first.roster("servers").stdout)
        self.assertEqual(first.answer("n", "join", "--discard", token), (1, True))

        def age_of_picture():
            said = fifth.roster("status", "--json", fails=None)
            return [line["SinceMs"] for line in json.loads(said.stdout)["Wrong"] if line["Kind"] == "core" and line["SinceMs"] and said.stderr]
        wait_until("a plain member says how old its picture is", age_of_picture)

    def test_a_master_that_was_cut_off_does_not_call_the_others_lost(self):
        hosts = self.start_cluster()
        states = dict.fromkeys((host.name for host in hosts), "here")
        master = wait_until("there is a master", lambda: self.find_master(hosts[4]))
        others = [host for host in hosts if host is not master]

        master.machine.part(*(host.machine for host in others))
        self.await_states(others, {**states, master.name: "lost"})
        successor = self.find_master(others[0])
        self.assertIsNot(successor, master)
        master.machine.heal()
        for host in others:
            host.machine.heal()

        self.await_states(hosts, states)
        wait_until("the old master knows its successor", lambda: self.find_master(master) is successor)


if __name__ == "__main__":
    machines.enter()
    cases.main()
