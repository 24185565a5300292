#!/usr/bin/python3
"""The quick replays of public outages, and what else must hold when data is wrong or one caller takes everything."""

import json
import re
import resource
import signal
import socket
import unittest

import cases
import machines
from replay_fleets import HERE, Fleet, RosterHost
from replays import REPLAYS, TTL_CHECK, Pods, register_marked, supervise
from roster import pause, wait_until


class Replays(unittest.TestCase):
    def holds(self, number):
        has_held, seen = REPLAYS[number].play(RosterHost)
        self.assertTrue(has_held, seen)

    def test_a_restore_keeps_younger_instances_and_later_drains(self):
        self.holds(2)

    def test_a_restart_of_all_agents_changes_no_answer(self):
        self.holds(3)

    def test_a_record_that_crashes_an_agent_is_left_out(self):
        self.holds(7)

    def test_large_values_stay_out_of_an_agent_that_has_not_asked_for_them(self):
        self.holds(8)

    def test_a_floor_keeps_instances_whose_checks_fail_together(self):
        self.holds(12)

    def test_one_cut_link_between_servers_removes_no_host(self):
        self.holds(13)

    def test_a_drain_passes_a_flood_whose_caller_is_named(self):
        self.holds(15)

    def test_the_pods_of_a_source_that_lists_nothing_are_held(self):
        self.holds(16)

    def test_agents_answer_if_they_start_without_the_core(self):
        self.holds(18)


class Case(unittest.TestCase):
    def fleet(self, **options):
        return self.enterContext(Fleet(RosterHost, **options))


class Restores(Case):
    def test_a_missing_instance_has_no_role_and_goes_when_it_is_drained_or_dead(self):
        fleet = self.fleet(agents=1).start()
        server, agent = fleet.hosts
        (fleet.folder / "backup").write_bytes(server.request("GET", "/v1/snapshot").body)
        dying = self.enterContext(socket.create_server((HERE, 0)))
        primary, drained, dead = fleet.listen(), fleet.listen(), dying.getsockname()[1]
        for port in (primary, drained, dead):
            server.put("/v1/catalog/register", {"Node": "outside", "Address": HERE, "Service": {
                "Service": "web", "ID": str(port), "Port": port, "Tags": ["primary", "blue"] if port == primary else []}})
        fleet.await_answers(lambda found: len(found) == 3)

        server.restore(fleet.folder / "backup")
        fleet.await_answers(lambda found: not found, "primary.web")
        for host in fleet.hosts:
            self.assertEqual(host.ports(), sorted([primary, drained, dead]))
            self.assertEqual(host.ports("blue.web"), [primary])
        self.assertIn("restored", json.dumps(agent.lines()))

        dying.close()
        server.put("/v1/catalog/register", {"Node": "other", "Address": HERE, "Service": {"Service": "web", "Port": drained}})
        fleet.await_answers(lambda found: found == sorted([primary, drained]))
        server.put("/v1/catalog/deregister", {"Node": "other"})
        fleet.await_answers(lambda found: found == [primary])

    def test_the_server_keeps_its_own_later_drains_and_their_ends(self):
        fleet = self.fleet(agents=1).start()
        server = fleet.servers[0]
        earlier, later = fleet.serve([server] * 2)
        server.put(f"/v1/roster/drain/web-{earlier}")
        (fleet.folder / "backup").write_bytes(server.request("GET", "/v1/snapshot").body)
        server.put(f"/v1/roster/drain/web-{later}")
        self.assertEqual(server.request("DELETE", f"/v1/roster/drain/web-{earlier}").status, 200)
        fleet.await_answers(lambda found: found == [earlier])

        server.restore(fleet.folder / "backup")
        for host in fleet.hosts:
            wait_until("it writes again", host.works, 30)
        fleet.serve([server], "new")
        fleet.await_answers(lambda found: found == [earlier])

    def test_a_drain_stays_that_the_hosts_agent_has_not_seen(self):
        fleet = self.fleet(agents=1).start()
        server, agent = fleet.hosts
        staying, drained = fleet.serve(fleet.hosts)
        agent.stop()
        server.put(f"/v1/roster/drain?node={agent.name}")
        (fleet.folder / "backup").write_bytes(server.request("GET", "/v1/snapshot").body)
        server.restore(fleet.folder / "backup")
        agent.start()
        wait_until("it writes again", agent.works, 30)
        agent.put(f"/v1/roster/drain/web-{drained}")  # This follows whatever the agent has made of the restore.
        self.assertEqual(agent.request("DELETE", f"/v1/roster/drain/web-{drained}").status, 200)
        self.assertEqual(agent.ports(), [staying])


class CutLinks(Case):
    def test_a_server_that_is_cut_off_saves_no_old_backup_and_its_agent_returns(self):
        fleet = self.fleet(servers=3, agents=0).start()
        leader = next(host for host in fleet.hosts if host.address == fleet.hosts[0].leader())
        cut = next(host for host in fleet.hosts if host is not leader)
        cut.machine.part(leader.machine)
        wait_until("status tells of it", lambda: leader.reports("server_cut_off"), 30, every=0.2)
        self.assertTrue(cut.works())
        self.assertEqual(cut.request("GET", "/v1/snapshot").status, 503)

        for host in (cut, leader):
            host.machine.heal()
        wait_until("its agent has returned", lambda: cut.request("GET", "/v1/snapshot").status == 200, 60, every=0.2)


class Sources(Case):
    def test_a_scale_down_on_purpose_ends_with_the_ports_and_one_missing_pod_goes_at_once(self):
        with Pods(250) as pods:
            first, *others = pods.listeners
            pods.relist(*others)
            wait_until("the one pod has gone", lambda: len(pods.agent.healthy_ports("web")) == 249)
            self.assertNotIn("source_shrunk", pods.problems())

            for address in others[4:]:
                pods.listeners[address].close()
            pods.relist(*others[:3])
            wait_until("only living pods are left", lambda: len(pods.ports()) == 4, 30)
            wait_until("status tells of the held one", lambda: "source_shrunk" in pods.problems())
            pods.relist(*others[:4])
            wait_until("the hold is over", lambda: "source_shrunk" not in pods.problems())
            self.assertEqual(len(pods.ports()), 4)
            self.assertNotIn(first, pods.agent.addresses("web.service.roster.internal"))

    def test_a_writer_that_is_elected_again_goes_on_holding(self):
        with Pods(3) as pods:
            follower = pods.followers[0]
            pods.relist()
            wait_until("they are held", lambda: "source_shrunk" in pods.problems())
            pause(follower.process)
            wait_until("its session has ended", lambda: not pods.agent.get(f"/v1/catalog/node/{follower.node}").json(), 30)
            follower.process.send_signal(signal.SIGCONT)
            wait_until("they are held again", lambda: "source_shrunk" in pods.problems(), 30)
            self.assertEqual(len(pods.ports()), 3)


class BadRecords(Case):
    def setUp(self):
        self.cluster = self.fleet(agents=1)
        self.server, self.agent = self.cluster.hosts
        self.agent.env = {"LD_PRELOAD": self.cluster.preload("bad_record.c")}
        self.ports = self.cluster.start().serve(self.cluster.hosts)

    def left_out(self):
        reply = self.agent.request("GET", "/v1/roster/quarantine")
        return sorted(each["Entry"] for each in reply.json()) if reply.status == 200 else None

    def test_two_at_once_are_both_left_out_until_they_are_restored(self):
        self.agent.stop()
        paths = [register_marked(self.server, port, "aborts") for port in (1, 2)]
        self.agent.start()
        self.assertEqual(supervise(self.agent, lambda: self.left_out() == paths), 6)
        self.cluster.await_answers(lambda found: found == sorted(self.ports))
        self.assertIn(paths[1], self.agent.roster("quarantine").stdout)

        self.agent.stop()
        self.agent.env = {}  # A new release mends the bug.
        self.agent.start()
        wait_until("they are still left out", lambda: self.left_out() == paths)
        self.assertEqual(self.agent.roster("quarantine", "restore", paths[0]).returncode, 0)
        wait_until("it is read", lambda: self.agent.ports("bad") == [1])
        self.assertNotEqual(self.agent.roster("quarantine", "restore", paths[0]).returncode, 0)

    def test_a_hang_counts_when_the_watchdog_ends_it(self):
        path = register_marked(self.server, 1, "hangs")
        for _ in range(3):
            wait_until("it hangs", self.hangs, 30, every=0.1)
            self.agent.process.send_signal(signal.SIGABRT)
            self.agent.process.wait()
            self.agent.start()
        wait_until("it is left out", lambda: self.left_out() == [path])

    def hangs(self):
        with open(f"/proc/{self.agent.process.pid}/wchan") as waits_in:
            return "pause" in waits_in.read()

    def test_crashes_that_no_record_has_caused_leave_none_out(self):
        for _ in range(4):
            self.ports += self.cluster.serve([self.server])
            self.agent.process.send_signal(signal.SIGABRT)
            self.agent.process.wait()
            self.agent.start()
        self.cluster.await_answers(lambda found: found == sorted(self.ports))
        wait_until("no suspect is left", lambda: not (self.agent.folder / "data/entry-crashes").read_text(), 30)
        self.assertEqual(self.left_out(), [])


class Keys(Case):
    def test_an_agent_keeps_the_values_that_its_host_has_asked_for(self):
        fleet = self.fleet(agents=1, settings='catalog.follow = "asked"').start()
        server, agent = fleet.hosts
        for key in ("read", "unread", "app/a", "in-transaction"):
            server.put(f"/v1/kv/{key}", b"old")
        session = server.request("PUT", "/v1/session/create").json()["ID"]
        server.put(f"/v1/kv/lock?acquire={session}", b"owner")
        self.assertEqual(agent.request("GET", "/v1/kv/read?raw&consistent").body, b"old")
        self.assertEqual([entry["Value"] for entry in agent.request("GET", "/v1/kv/app/?recurse").json()], ["b2xk"])
        done = agent.request("PUT", "/v1/txn", [{"KV": {"Verb": "get", "Key": "in-transaction"}}])
        self.assertEqual(done.json()["Results"][0]["KV"]["Value"], "b2xk")
        agent.put(f"/v1/session/destroy/{session}")
        self.assertEqual(server.request("GET", "/v1/kv/lock?raw&consistent").body, b"owner")
        for key in ("read", "app/b"):
            agent.put(f"/v1/kv/{key}", b"new")

        server.kill()
        self.assertEqual([agent.request("GET", f"/v1/kv/{key}?raw").body for key in ("read", "app/a", "app/b")], [b"new", b"old", b"new"])
        self.assertEqual(agent.request("GET", "/v1/kv/unread").status, 500)
        self.assertEqual(agent.request("GET", "/v1/kv/missing").status, 404)

    def test_a_watched_prefix_cannot_fill_the_memory_and_status_names_it(self):
        fleet = self.fleet(agents=1, settings="catalog.key_bytes_max = 1_000_000").start()
        server, agent = fleet.hosts

        def in_memory():
            return float(re.search(rb"^roster_kv_value_bytes (\S+)", agent.request("GET", "/metrics").body, re.M)[1])

        agent.request("GET", "/v1/kv/many/?recurse")
        for number in range(160):
            server.put(f"/v1/kv/many/{number}", bytes(500_000))
        self.assertEqual(len(agent.request("GET", "/v1/kv/many/?keys&consistent").json()), 160)
        self.assertLess(in_memory(), 70e6)
        self.assertEqual({len(entry["Value"]) for entry in agent.request("GET", "/v1/kv/many/?recurse").json()}, {666_668})
        wait_until("it has dropped values again", lambda: in_memory() < 70e6)
        line = wait_until("status names them", lambda: next((line for line in agent.lines() if line["Problem"] == "keys_large"), None), 30, every=0.5)
        self.assertIn("many/", json.dumps(line))
        self.assertIn(HERE, json.dumps(line))


class Callers(Case):
    def test_a_reload_slows_one_caller_down_but_not_its_health(self):
        fleet = self.fleet(agents=0).start()
        host = fleet.servers[0]
        port, = fleet.serve([host], **TTL_CHECK)
        host.more = f'http.rate_limits = {{ "{HERE}" = 1 }}'
        host.configure()
        reloaded = host.roster("reload")
        self.assertEqual((reloaded.returncode, reloaded.stderr), (0, ""))

        fleet.flood(host, "PUT", "/v1/kv/{}", connections=20)
        wait_until("it is refused", lambda: host.request("GET", "/v1/kv/1").status == 429)
        host.put(f"/v1/agent/check/fail/service:web-{port}")
        fleet.await_answers(lambda found: not found)
        self.assertEqual(host.roster("kv", "put", "color", "blue").returncode, 0)

        host.more = ""
        host.configure()
        self.assertEqual(host.roster("reload").returncode, 0)
        self.assertEqual(host.request("GET", "/v1/kv/color?raw").body, b"blue")


class Floors(Case):
    def fail_checks(self, host, ports):
        for port in ports:
            host.put(f"/v1/agent/check/fail/service:web-{port}")

    def test_it_is_off_by_default_and_status_suggests_it(self):
        fleet = self.fleet(agents=0).start()
        host = fleet.servers[0]
        ports = fleet.serve([host] * 5, **TTL_CHECK)
        self.fail_checks(host, ports[1:])
        fleet.await_answers(lambda found: found == ports[:1])
        wait_until("status suggests it", lambda: "[guard]" in json.dumps(host.lines()))

    def test_that_of_a_service_keeps_no_instance_that_is_drained_closed_or_has_a_role(self):
        fleet = self.fleet(agents=1).start()
        host = fleet.agents[0]
        fields = {"Meta": {"dns-floor": "100"}, **TTL_CHECK}
        closing = self.enterContext(socket.create_server((HERE, 0)))
        closed = host.register(closing.getsockname()[1], **fields)
        primary, = fleet.serve([host], Tags=["primary"], **fields)
        kept, drained = fleet.serve([host] * 2, **fields)
        host.register(fleet.listen(), Meta=fields["Meta"], Check={"TTL": "1h"})  # It has never served.
        self.fail_checks(host, [closed, kept, drained, primary])
        fleet.await_answers(lambda found: found == sorted([closed, kept, drained]))
        self.assertEqual(len(host.request("GET", "/v1/health/service/web?passing").json()), 3)
        self.assertEqual(host.roster("status").returncode, 1)
        self.assertIn("floor holds", json.dumps(host.lines()))

        closing.close()
        host.put(f"/v1/roster/drain/web-{drained}")
        fleet.await_answers(lambda found: found == [kept], seconds=60)


if __name__ == "__main__":
    machines.enter("python3-kazoo", "bind9-dnsutils", "gcc", "libc6-dev")
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    cases.main()
