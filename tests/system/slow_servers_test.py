#!/usr/bin/python3
"""Servers that are paused or stopped, or whose disks are slow or hang: no session ends, and no lock is lost."""

import select
import signal
import socket
import struct
import subprocess
import time
import unittest

import cases
import machines
from readings import metric
from replay_fleets import HERE, Fleet, RosterHost
from roster import BINARY, PATIENCE, Agent, pause, wait_until
from three_machines import ThreeMachines

HANGS = 10**9  # milliseconds


class SlowServers(unittest.TestCase):
    def setUp(self):
        self.fleet = self.enterContext(Fleet(RosterHost, servers=3, agents=2, is_hurried=False))
        library = self.fleet.preload("slow_sync.c")
        for server in self.fleet.servers:
            (server.folder / "sync").write_bytes(bytes(8))
            server.env = {"LD_PRELOAD": library, "SYNC_FILE": server.folder / "sync"}
        self.ports = sorted(self.fleet.start().serve(self.fleet.hosts))

    def delay_syncs(self, server, milliseconds):
        with open(server.folder / "sync", "r+b") as file:
            file.write(struct.pack("q", milliseconds))

    def find_leader(self):
        address = wait_until("there is a leader", self.fleet.agents[0].leader)
        return next(server for server in self.fleet.servers if server.address == address)

    def expect_all_sessions(self):
        for host in self.fleet.hosts:
            wait_until(f"{host.name} writes", host.works, 60, every=0.2)
            self.assertEqual((metric(host, "roster_client_expirations_total"), host.ports()), (0, self.ports), host.name)

    def test_a_pause_of_all_servers_ends_no_session_but_a_dead_agent_still_loses_its_own(self):
        for server in self.fleet.servers:
            pause(server.process)
        time.sleep(14)
        for server in self.fleet.servers:
            server.process.send_signal(signal.SIGCONT)
        self.expect_all_sessions()

        self.fleet.agents[0].kill()
        self.fleet.await_answers(lambda found: len(found) == len(self.ports) - 1)

    def test_a_leader_whose_disk_hangs_hands_over_is_named_and_keeps_its_instances(self):
        stuck = self.find_leader()
        other = next(server for server in self.fleet.servers if server is not stuck)
        with self.fleet.client() as client:
            self.delay_syncs(stuck, HANGS)
            wait_until("another server leads", lambda: other.works() and other.leader() not in ("", stuck.address), 30, every=0.2)
            wait_until("only that server may be stopped", lambda: f"at a time: {stuck.name}\n" in other.roster("servers").stdout, every=0.2)
            wait_until("status names it", lambda: [line["Name"] for line in other.lines() if line["Problem"] == "disk_stuck"] == [stuck.name], 30, every=0.2)
            self.assertEqual(other.request("GET", "/v1/roster/overview").json()["Core"]["MayFail"], 0)
            self.expect_all_sessions()

            self.delay_syncs(stuck, 0)
            wait_until("all are counted again", lambda: "3 of 3 voters work" in other.roster("servers").stdout, 30, every=0.2)
            wait_until("status is content", lambda: not other.reports("disk_stuck"), 30, every=0.2)
        self.assertTrue(*client.saw(len(self.ports)))

    def test_a_lock_outlasts_slow_disks_on_all_servers(self):
        owners = []
        for host in (self.fleet.agents[0], self.find_leader(), *self.fleet.servers):
            command = ["ip", "netns", "exec", host.machine.namespace, BINARY, "lock", f"lock{len(owners)}", "--http-addr", f"{host.address}:8500",
                       "--", "sh", "-c", "echo running; exec cat"]
            owners.append(self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)))
            self.assertEqual(owners[-1].stdout.readline(), "running\n")

        for server in self.fleet.servers:
            self.delay_syncs(server, 600)
        time.sleep(30)
        for server in self.fleet.servers:
            self.delay_syncs(server, 0)

        self.assertEqual([owner.poll() for owner in owners], [None] * len(owners))
        self.expect_all_sessions()


class Delay(unittest.TestCase):
    def test_the_leader_counts_the_time_of_its_pause(self):
        started = time.monotonic()
        server = self.enterContext(Agent())
        name, seconds = "roster_coord_sessions_delayed_seconds_total", 4
        before = metric(server, name)

        pause(server.process)
        time.sleep(seconds)
        server.process.send_signal(signal.SIGCONT)

        wait_until("the pause is counted", lambda: metric(server, name) - before >= seconds - 1)
        self.assertLessEqual(metric(server, name), time.monotonic() - started)


class Stop(ThreeMachines):
    more = f'[[grant]]\naddress = "{HERE}/32"\nmay = ["operate"]'

    def connect_as_agent(self, server):
        """Opens a session that asks for feeds."""
        client = self.enterContext(socket.create_connection((server.host, server.client_port)))
        request = struct.pack("!iqiqi16s?i8s", 0, 0, 40_000, 0, 16, bytes(16), False, 8, b"RSTRFEED")
        client.sendall(struct.pack("!i", len(request)) + request)
        self.assertIn(b"RSTRFEED", client.recv(100))
        return client

    def test_a_server_refuses_new_agents_and_still_serves_the_last_when_the_first_has_left(self):
        server = self.servers[0]
        clients = [self.connect_as_agent(server) for _ in range(900)]

        server.process.terminate()

        wait_until("the first has left", lambda: select.select(clients, [], [], 0)[0])
        self.assertRaises(ConnectionRefusedError, self.connect_as_agent, server)
        self.assertEqual(server.request("PUT", "/v1/kv/works", "yes").status, 200)
        self.assertLess(len(select.select(clients, [], [], 0)[0]), len(clients))
        self.assertEqual(server.process.wait(30 * PATIENCE), 0)


if __name__ == "__main__":
    machines.enter("python3-kazoo", "bind9-dnsutils", "gcc", "libc6-dev")
    cases.main()
