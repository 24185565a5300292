#!/usr/bin/python3
"""The quick replays of public outages, and what else must hold when data is wrong or one caller takes everything."""

import concurrent.futures
import json
import re
import resource
import signal
import socket
import subprocess
import unittest

import cases
import machines
from replay_fleets import HERE, Fleet, RosterHost
from replays import REPLAYS, TTL_CHECK, Pods, register_marked, supervise
from roster import IS_SANITIZED, fill_disk, pause, wait_until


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

    def test_the_drain_of_a_backup_does_not_return_while_the_hosts_agent_is_down(self):
        fleet = self.fleet(agents=1).start()
        server, agent = fleet.hosts
        port, = fleet.serve([agent])
        agent.put(f"/v1/roster/drain/web-{port}")
        fleet.await_answers(lambda found: not found)
        (fleet.folder / "backup").write_bytes(server.request("GET", "/v1/snapshot?consistent").body)
        self.assertEqual(agent.request("DELETE", f"/v1/roster/drain/web-{port}").status, 200)
        fleet.await_answers(lambda found: found == [port])

        agent.kill()
        server.restore(fleet.folder / "backup")
        wait_until("it writes again", server.works, 30)
        fleet.serve([server], "new")
        self.assertEqual(server.ports(), [port])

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

        def cut_from_leader():
            """An election on a busy machine may make the third server the leader, which both still reach."""
            for host in fleet.hosts:
                host.machine.heal()
            leader = wait_until("there is a leader", lambda: next((host for host in fleet.hosts if host.address == fleet.hosts[0].leader()), None))
            cut, third = (host for host in fleet.hosts if host is not leader)
            cut.machine.part(leader.machine)
            wait_until("status tells of it", lambda: leader.reports("server_cut_off") or third.leader() != leader.address, 30, every=0.2)
            return third.leader() == leader.address and leader.reports("server_cut_off") and (leader, cut)

        leader, cut = wait_until("a server is cut off", cut_from_leader, 90)
        self.assertTrue(cut.works())
        self.assertEqual(cut.request("GET", "/v1/snapshot").status, 503)

        for host in (cut, leader):
            host.machine.heal()
        wait_until("its agent has returned", lambda: cut.request("GET", "/v1/snapshot").status == 200, 60, every=0.2)


class FullDisks(Case):
    def start(self, servers):
        fleet = self.fleet(servers=servers, agents=0)
        for host in fleet.hosts:
            (host.folder / "data").mkdir()
            machines.run("mount", "-t", "tmpfs", "-o", "size=96m,mode=700", "none", host.folder / "data")
            fleet.callback(machines.run, "umount", "--lazy", host.folder / "data")
        return fleet.start()

    def test_a_full_server_takes_its_failed_instance_out_and_says_what_is_wrong(self):
        fleet = self.start(3)
        full = fleet.hosts[0]
        failing, *others = fleet.serve(fleet.hosts, **TTL_CHECK)
        fill_disk(full.folder / "data/filler", 0)
        wait_until("status tells of it", lambda: full.works() and fleet.hosts[1].reports("disk_full"), 60, every=0.5)

        full.put(f"/v1/agent/check/fail/service:web-{failing}")
        fleet.await_answers(lambda found: found == sorted(others))
        wait_until("it claims no refusal", lambda: not full.request("GET", "/v1/roster/overview").json()["Core"]["RefusesWrites"], 30, every=0.5)
        self.assertNotEqual(full.roster("ready", "--synced").returncode, 0)

        (full.folder / "data/filler").unlink()
        wait_until("its agent has returned", lambda: full.request("GET", "/v1/snapshot").status == 200, 60, every=0.2)

    def test_locks_are_released_while_keys_are_refused(self):
        host, = self.start(1).hosts
        fill_disk(host.folder / "data/filler", 28 << 20)
        wait_until("keys are refused", lambda: not host.works(), 30, every=0.2)
        one, other = (host.request("PUT", "/v1/session/create", {"Checks": [], "LockDelay": "0s"}).json()["ID"] for _ in range(2))

        for path in (f"kv/lock?acquire={one}", f"kv/lock?release={one}", f"kv/lock?acquire={other}", f"session/destroy/{other}", f"kv/lock?acquire={one}"):
            self.assertEqual(host.request("PUT", f"/v1/{path}").body.strip(), b"true", path)


class Sources(Case):
    def test_a_scale_down_on_purpose_ends_with_the_ports_and_one_missing_pod_goes_at_once(self):
        with Pods(1000) as pods:
            first, *others = pods.listeners
            pods.relist(*others)
            wait_until("the one pod has gone", lambda: len(pods.agent.healthy_ports("web")) == 999)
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

    def test_pods_that_are_listed_as_not_ready_are_not_held(self):
        with Pods(4) as pods:
            def relist_with_one_ready():
                pods.api.unready = set(list(pods.listeners)[1:])
                pods.relist(*pods.listeners)
                wait_until("only the ready pod is left", lambda: len(pods.ports()) == 1 and "source_shrunk" not in pods.problems(), 30)

            relist_with_one_ready()
            pods.api.unready = set()
            pods.relist(*pods.listeners)
            wait_until("all are back", lambda: len(pods.ports()) == 4, 30)
            pods.relist()
            wait_until("they are held", lambda: "source_shrunk" in pods.problems(), 30)
            self.assertEqual(len(pods.ports()), 4)
            relist_with_one_ready()

    def test_missing_pods_are_held_although_most_others_are_not_ready(self):
        with Pods(10) as pods:
            pods.api.unready = set(list(pods.listeners)[3:])
            pods.relist(*pods.api.unready)
            wait_until("only the missing ones are held", lambda: len(pods.ports()) == 3 and "source_shrunk" in pods.problems(), 30)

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


class LeftOut(Case):
    """Nothing fails open. The file of crashes is written here, so that any entry can be left out."""

    def leave_out(self, host, path):
        host.stop()
        (host.folder / "data/entry-crashes").write_text(f"0 {path}\n" * 3)
        host.start()
        wait_until("it is left out", lambda: path.encode() in host.request("GET", "/v1/roster/quarantine").body, 30)
        wait_until("it writes again", host.works, 30)

    def test_the_drains_of_a_list_and_of_a_host_hold(self):
        fleet = self.fleet().start()
        server, one, other = fleet.hosts
        serving, drained, _ = fleet.serve(fleet.hosts)
        one.put(f"/v1/roster/drain/web-{drained}")
        other.put(f"/v1/roster/drain?node={other.name}")
        fleet.await_answers(lambda found: found == [serving])

        self.leave_out(one, f"/roster/drained/{one.name}")
        self.leave_out(server, f"/roster/nodes/{other.name}")
        later = fleet.serve([one])
        self.assertEqual([host.ports() for host in fleet.hosts], [sorted([serving, *later])] * 3)

    def test_the_locks_of_a_session_stay(self):
        server, = self.fleet(agents=0).start().hosts
        owner, rival = (server.request("PUT", "/v1/session/create", {"Checks": []}).json()["ID"] for _ in range(2))
        server.put(f"/v1/kv/lock?acquire={owner}")

        self.leave_out(server, f"/roster/consul/sessions/{owner}")
        timed = server.request("PUT", "/v1/session/create", {"Checks": [], "TTL": "10s"}).json()["ID"]
        wait_until("the master has done its work", lambda: not server.request("GET", f"/v1/session/info/{timed}").json(), 40, every=0.5)
        self.assertNotEqual(server.request("PUT", f"/v1/kv/lock?acquire={rival}").body.strip(), b"true")
        self.assertEqual(server.request("GET", "/v1/kv/lock").json()[0]["Session"], owner)

    def test_a_policy_that_denies_lets_its_tokens_do_nothing(self):
        fleet = self.fleet(agents=0)
        server, = fleet.hosts
        server.access_control, server.more = "on", f'grant = [{{ address = "{HERE}/32", may = ["operate"] }}]'
        fleet.start()
        policies = [server.request("PUT", "/v1/acl/policy", {"Name": name, "Rules": f'key_prefix "{prefix}" {{ policy = "{name}" }}'}).json()["ID"]
                    for name, prefix in (("read", ""), ("deny", "secret"))]
        token = server.request("PUT", "/v1/acl/token", {"Policies": [{"ID": policy} for policy in policies]}).json()["SecretID"]
        server.put("/v1/kv/secret")

        def read():
            return [server.request("GET", f"/v1/kv/{key}?token={token}").status for key in ("works", "secret")]

        self.assertEqual(read(), [200, 403])
        self.leave_out(server, f"/roster/acl/policy-{policies[1]}")
        self.assertEqual(read(), [403, 403])


def count_keys(host):
    return int(re.search(rb"^roster_kv_entries (\d+)", host.request("GET", "/metrics").body, re.M)[1])


class Keys(Case):
    def test_an_agent_follows_only_the_keys_that_its_host_has_asked_for(self):
        fleet = self.fleet(agents=1, settings='catalog.follow = "asked"').start()
        server, agent = fleet.hosts
        for key in ("read", "unread", "app/a", "in-transaction"):
            server.put(f"/v1/kv/{key}", b"old")
        self.assertEqual(agent.request("GET", "/v1/kv/read?raw&consistent").body, b"old")
        self.assertEqual(agent.request("GET", "/v1/kv/missing").status, 404)
        self.assertEqual([entry["Value"] for entry in agent.request("GET", "/v1/kv/app/?recurse").json()], ["b2xk"])
        done = agent.request("PUT", "/v1/txn", [{"KV": {"Verb": "get", "Key": "in-transaction"}}])
        self.assertEqual(done.json()["Results"][0]["KV"]["Value"], "b2xk")
        self.assertIn("unread", agent.request("GET", "/v1/kv/?keys").json())
        wait_until("it has forgotten what it has only listed or written", lambda: count_keys(agent) == 3, 30, every=0.5)

        before = agent.received()[0]
        for number in range(100):
            server.put(f"/v1/kv/other/{number}", bytes(100_000))
        for key in ("read", "app/b"):
            server.put(f"/v1/kv/{key}", b"new")
        wait_until("it has the changes", lambda: count_keys(agent) == 4)
        self.assertLess(agent.received()[0] - before, 1e6)

        server.kill()
        self.assertEqual([agent.request("GET", f"/v1/kv/{key}?raw").body for key in ("read", "app/a", "app/b")], [b"new", b"old", b"new"])
        self.assertEqual([agent.request("GET", f"/v1/kv/{key}").status for key in ("unread", "missing", "app/c")], [500, 404, 404])

    def test_such_an_agent_knows_the_locks_and_keys_of_others_when_it_needs_them(self):
        server, agent = self.fleet(agents=1, settings='catalog.follow = "asked"').start().hosts
        releasing, deleting = (server.request("PUT", "/v1/session/create", {"Behavior": way}).json()["ID"] for way in ("release", "delete"))
        for key, session in (("stays", releasing), ("goes", deleting), ("locked", deleting)):
            server.put(f"/v1/kv/{key}?acquire={session}", b"owner")
        server.put("/v1/kv/tree/a")

        agent.put("/v1/kv/locked", b"new")
        self.assertEqual(server.request("GET", "/v1/kv/locked?consistent").json()[0]["Session"], deleting)
        self.assertEqual(agent.request("DELETE", "/v1/kv/tree/?recurse").status, 200)
        agent.put(f"/v1/session/destroy/{deleting}")
        self.assertEqual(server.request("GET", "/v1/kv/?keys&consistent").json(), ["stays", "works"])
        self.assertLessEqual(count_keys(agent), 1, "the master has ended the session")
        self.assertIn("stays", agent.roster("locks").stdout)

    def test_a_watched_prefix_cannot_fill_the_memory_and_status_names_it(self):
        fleet = self.fleet(agents=1, settings="catalog.key_bytes_max = 1_000_000").start()
        server, agent = fleet.hosts
        server.put("/v1/kv/unread")
        wait_until("it has all keys", lambda: count_keys(agent) == 2)
        self.assertEqual(agent.request("GET", "/v1/kv/works").status, 200)
        index = agent.request("GET", "/v1/kv/many/?keys&separator=/").index
        server.put("/v1/kv/many/a/0")
        index = agent.request("GET", f"/v1/kv/many/?keys&separator=/&index={index}").index

        with concurrent.futures.ThreadPoolExecutor() as pool:
            watch = pool.submit(agent.request, "GET", f"/v1/kv/many/?keys&separator=/&index={index}")
            for number in range(560):
                server.put(f"/v1/kv/many/a/{number}", bytes(500_000))
            self.assertIn(watch.result().status, (200, 413))
        if IS_SANITIZED:  # The agent can be too slow to answer in time.
            wait_until("it refuses them", lambda: agent.request("GET", "/v1/kv/many/?recurse").status == 413)
        else:
            self.assertEqual(agent.request("GET", "/v1/kv/many/?recurse").status, 413)
        wait_until("it has only the key that its host has read", lambda: count_keys(agent) == 1, 30)
        self.assertEqual(len(agent.request("GET", "/v1/kv/many/a/7?raw").body), 500_000)
        line = wait_until("status names them", lambda: next((line for line in agent.lines() if line["Problem"] == "keys_large"), None), 30, every=0.5)
        self.assertIn("many/", json.dumps(line))
        self.assertIn(HERE, json.dumps(line))


class Callers(Case):
    def test_a_reload_slows_one_caller_down_but_not_its_health(self):
        fleet = self.fleet(agents=0).start()
        host = fleet.servers[0]
        port, = fleet.serve([host], **TTL_CHECK)
        host.more = f'rate_limits = {{ "{HERE}" = 1 }}'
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

    def test_a_client_of_zookeeper_is_named_and_slowed_down_and_keeps_its_session(self):
        host, = self.fleet(agents=0).start().hosts
        script = ("from kazoo.client import KazooClient as K; c = K('127.0.0.1:2181', timeout=5); c.start(); c.create('/flood', ephemeral=True)\n"
                  "while True: [each.get() for each in [c.set_async('/flood', b'') for _ in range(1000)]]")
        flood = self.enterContext(subprocess.Popen(["ip", "netns", "exec", host.machine.namespace, "/usr/bin/python3", "-c", script]))
        self.addCleanup(flood.kill)
        wait_until("status names it", lambda: "ZooKeeper client of user 0" in json.dumps(host.lines()), 30, every=0.5)

        host.more = "rate_limits = { root = 10, no-such-user = 1 }"
        host.configure()
        self.assertEqual(host.roster("reload").returncode, 0)
        wait_until("it is busy no more", lambda: not host.reports("caller_busy"), 60, every=1)
        self.assertIsNone(flood.poll())
        self.assertIn("no-such-user", json.dumps(host.lines()))

        host.more = 'rate_limits = { "10.0.0.0/8" = 10 }'
        host.configure()
        self.assertNotEqual(host.roster("reload").returncode, 0)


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
        self.assertIn("the floor in [guard] keeps", json.dumps(host.lines()))

        closing.close()
        host.put(f"/v1/roster/drain/web-{drained}")
        fleet.await_answers(lambda found: found == [kept], seconds=60)


if __name__ == "__main__":
    machines.enter("python3-kazoo", "bind9-dnsutils", "gcc", "libc6-dev")
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    cases.main()
