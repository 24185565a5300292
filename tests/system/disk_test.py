#!/usr/bin/python3
"""Real agents whose disks fill up. Each disk is a small tmpfs on a private host."""

import http.client
import json
import os
import subprocess

from kazoo.exceptions import SystemZookeeperError
import cases
import private_host
from cluster import Cluster
from readings import metric
from roster import BINARY, Agent, fill_disk, wait_until

MIB = 1 << 20


class FullDisk(Cluster):
    def start(self, count):
        for server in self.make(count):
            data = server.directory / "data"
            data.mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=96m,mode=700", "none", data], check=True)
            self.addCleanup(subprocess.run, ["umount", "-l", data], capture_output=True)
            server.start()
        return self.servers

    def leader(self):
        return wait_until("one of them leads",
                          lambda: next((server for server in self.servers if server.leads()), None))

    def fill(self, server, left):
        """Fills the disk except for this number of bytes."""
        fill_disk(server.directory / "data/filler", left)

    def free(self, server):
        (server.directory / "data/filler").unlink()

    def client(self, server):
        from kazoo.client import KazooClient
        client = KazooClient(f"{server.host}:{server.client_port}", timeout=10)
        client.start(20)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        return client

    def put(self, server, value, path="/v1/kv/key"):
        connection = http.client.HTTPConnection(server.host, server.http_port, timeout=10)
        try:
            connection.request("PUT", path, value)
            reply = connection.getresponse()
            return reply.status, reply.read().decode()
        finally:
            connection.close()

    def written(self, client, path):
        try:
            client.create(path, b"x" * 1000)
            return True
        except SystemZookeeperError:
            return False

    def test_writes_are_refused_before_the_disk_is_full_and_resume_later(self):
        server, = self.start(1)
        client = self.client(self.leader())
        client.create("/before", b"there")
        wait_until("the agent's own session is there", lambda: self.put(server, "1")[0] == 200)
        session = client.client_id

        self.fill(server, 20 * MIB)
        wait_until("it is noticed", lambda: server.metrics().get("roster_raft_disk_full") == 1)

        with self.assertRaises(SystemZookeeperError):
            client.create("/refused")
        self.assertEqual(client.get("/before")[0], b"there")
        status, why = self.put(server, "2")
        self.assertEqual(status, 500)
        self.assertIn("disk", why)
        self.assertGreaterEqual(server.metric("roster_coord_writes_refused_total"), 2)
        fresh = self.client(server)  # Sessions can still be opened and closed.
        self.assertEqual(fresh.get("/before")[0], b"there")
        fresh.stop()

        self.free(server)
        wait_until("writes go on", lambda: self.written(client, "/after"))
        self.assertEqual(self.put(server, "3")[0], 200)
        self.assertEqual(client.client_id, session)
        self.assertEqual(server.metric("roster_raft_disk_full"), 0)

    def test_health_changes_are_written_until_half_of_the_reserve_is_used(self):
        server, = self.start(1)
        service = '{"Name": "web", "Port": 80, "Check": {"TTL": "1h", "Status": "passing"}}'
        wait_until("the agent answers", server.metrics)
        wait_until("it is registered", lambda: self.put(server, service, "/v1/agent/service/register")[0] == 200)

        self.fill(server, 24 * MIB)
        wait_until("keys are refused", lambda: self.put(server, "1")[0] == 500)
        self.assertEqual(self.put(server, "", "/v1/agent/check/fail/service:web"), (200, ""))
        self.assertEqual(self.put(server, service.replace("web", "db"), "/v1/agent/service/register")[0], 200)

        self.free(server)
        self.fill(server, 8 * MIB)
        wait_until("it is noticed", lambda: server.metrics()["roster_raft_disk_free_bytes"] < 16 * MIB)
        for attempt in ("the first", "repeated"):
            with self.subTest(attempt):
                self.assertEqual(self.put(server, "", "/v1/agent/check/pass/service:web")[0], 500)
        self.free(server)
        wait_until("it is written", lambda: self.put(server, "", "/v1/agent/check/pass/service:web")[0] == 200)

    def test_status_says_on_every_host_that_the_only_server_has_no_room(self):
        server, = self.start(1)
        self.leader()
        member = self.enterContext(Agent("--node", "member", connect=f"{server.host}:{server.client_port}"))
        addresses = (f"{server.host}:{server.http_port}", f"127.0.0.1:{member.http_port}")

        def says(address, code):
            done = subprocess.run([BINARY, "status", "--json", "--http-addr", address], capture_output=True, text=True, timeout=20)
            return done.returncode == code and json.loads(done.stdout)["Core"]["RefusesWrites"] == bool(code)

        wait_until("all is well", lambda: all(says(address, 0) for address in addresses))
        self.fill(server, 0)
        wait_until("both know", lambda: all(says(address, 1) for address in addresses))
        self.assertEqual(server.metric("roster_coord_refuses_writes"), 1)
        wait_until("it is a finding", lambda: b'roster_finding{kind="disk_full"' in server.request("GET", "/metrics").body)
        self.free(server)
        wait_until("all is well again", lambda: all(says(address, 0) for address in addresses), 30)

    def test_writes_never_fill_the_disk(self):
        server, = self.start(1)
        client = self.client(self.leader())
        self.fill(server, 36 * MIB)
        client.create("/data")
        refused = 0
        for i in range(4000):  # 40 MB would not fit on the disk.
            try:
                client.create("/data/item-", b"x" * 10000, sequence=True)
            except SystemZookeeperError:
                refused += 1
                if refused == 100:
                    break

        self.assertEqual(refused, 100)
        self.assertIsNone(server.process.poll())
        self.assertEqual(client.get("/data")[0], b"")

    def test_a_server_with_a_full_disk_falls_behind_and_catches_up(self):
        servers = self.start(3)
        leader = self.leader()
        wait_until("all are linked", lambda: all(server.links() == 2 for server in servers))
        full = next(server for server in servers if server is not leader)
        self.fill(full, 8 * MIB)
        wait_until("it is noticed", lambda: full.metrics().get("roster_raft_disk_full") == 1)
        client = self.client(leader)
        # It may have looked while the disk was being filled. With little space left, it still stores entries.
        wait_until("it puts entries off", lambda: client.create("/probe", sequence=True) and full.metric("roster_raft_put_off_total") > 0)

        for i in range(20):
            client.create(f"/item{i}", b"x" * 1000)

        self.assertLess(full.metric("roster_raft_applied_index"), leader.metric("roster_raft_applied_index"))
        self.free(full)
        wait_until("it has caught up", lambda: full.metrics().get("roster_raft_applied_index", 0)
                   >= leader.metric("roster_raft_applied_index"))

    def test_a_leader_refuses_writes_if_a_majority_has_full_disks(self):
        servers = self.start(3)
        leader = self.leader()
        wait_until("all are linked", lambda: all(server.links() == 2 for server in servers))
        client = self.client(leader)
        client.create("/before")
        others = [server for server in servers if server is not leader]
        for server in others:
            self.fill(server, 20 * MIB)

        wait_until("writes are refused", lambda: not self.written(client, f"/{os.urandom(8).hex()}"))

        self.assertTrue(client.exists("/before"))
        self.free(others[0])
        wait_until("writes go on", lambda: self.written(client, "/after"))

    def test_the_journal_goes_on_after_a_write_that_fitted_only_in_part(self):
        folder = self.directory / "journal"
        folder.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1m,mode=700", "none", folder], check=True)
        self.addCleanup(subprocess.run, ["umount", "-l", folder], capture_output=True)
        agent = self.enterContext(Agent(data_dir=self.directory))
        keys = [f"key/{number:02}" + str(number % 10) * 200 for number in range(40)]  # more than the rest of the file's last page
        agent.put(f"/v1/kv/{keys[0]}", "x")
        wait_until("the journal has a file", lambda: metric(agent, "roster_journal_bytes") > 0)

        fill_disk(folder / "filler", 0)
        for key in keys[1:-1]:
            agent.put(f"/v1/kv/{key}", "x")
        wait_until("the journal has stopped", lambda: metric(agent, "roster_journal_stopped") == 1)
        agent.put(f"/v1/kv/{keys[-1]}", "x")
        (folder / "filler").unlink()
        wait_until("it goes on", lambda: metric(agent, "roster_journal_stopped") == 0)

        agent.terminate()
        again = self.enterContext(Agent(data_dir=self.directory))
        entries = wait_until("it has read its journal", lambda: again.get("/v1/roster/journal?name=key/").json())
        self.assertEqual([entry["Key"] for entry in entries], keys)
        self.assertEqual(metric(again, "roster_journal_damaged_total"), 0)


if __name__ == "__main__":
    private_host.enter()
    cases.main()
