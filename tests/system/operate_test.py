#!/usr/bin/python3
"""An operator's tasks with a cluster of real agents: growing, shrinking, saving, restoring and recovering it."""

import json
import shutil

import cases
from operators import Operators
from roster import wait_until


class Operated(Operators):
    def test_a_cluster_grows_to_five_servers_and_shrinks_back(self):
        first = self.first()
        self.write("/one")
        for _ in range(4):
            fresh = self.server([first]).start()
            through = self.servers[-2]  # Any member works: it forwards the request to the leader.
            wait_until("it knows the leader", lambda: any(s["Leader"] for s in self.listed(through).values()))
            self.on(through, "servers", "add", fresh.peer_address, "--voter")
        self.write("/five")
        wait_until("it knows the leader", lambda: any(s["Leader"] for s in self.listed(self.servers[-1]).values()))
        servers = self.listed(self.servers[-1])
        self.assertEqual({s["Role"] for s in servers.values()}, {"voter"})
        self.assertEqual(len(servers), 5)
        self.assertEqual([s["Leader"] for s in servers.values()].count(True), 1)
        self.assertRegex(self.on(self.await_leader(), "servers"), r"NODE +ADDRESS +ROLE")

        self.servers[4].kill()
        self.on(first, "servers", "remove", self.servers[4].peer_address)
        self.on(first, "servers", "demote", self.servers[3].peer_address)
        self.assertEqual(self.listed(first)[self.servers[3].peer_address]["Role"], "stand-by")
        self.on(first, "servers", "remove", servers[self.servers[3].peer_address]["ID"])
        self.servers[3].kill()
        self.write("/three")

        leader = self.await_leader()
        rest = [server for server in self.servers[:3] if server is not leader]
        self.on(leader, "servers", "remove", rest[0].peer_address)
        rest[0].kill()
        self.on(leader, "servers", "remove", leader.peer_address)
        wait_until("the one that is left leads", rest[1].leads)
        leader.kill()
        self.write("/last")
        self.assert_has(rest[1], "/one", "/five", "/three", "/last")
        self.assertEqual(list(self.listed(rest[1])), [rest[1].peer_address])

    def test_harmful_commands_are_refused(self):
        first = self.first()
        self.on(first, "servers", "remove", first.peer_address, code=1)  # the last voter
        self.on(first, "servers", "promote", "127.0.0.9:9", code=4)
        self.on(first, "servers", "add", "--wait", "0s", "127.0.0.9:9", code=4)
        for _ in range(2):
            self.on(first, "servers", "add", self.server([first]).start().peer_address, "--voter")
        self.servers[1].kill()

        leader = self.await_leader()
        wait_until("it is missed",
                   lambda: not self.listed(leader).get(self.servers[1].peer_address, {}).get("Connected", True))
        self.on(leader, "servers", "remove", self.servers[2].peer_address, code=1)  # It would cost the majority.
        self.on(leader, "servers", "remove", self.servers[1].peer_address)
        self.on(leader, "servers", "remove", self.servers[2].peer_address)

    def test_a_snapshot_of_a_running_cluster_can_start_a_new_one(self):
        first = self.first()
        self.write("/kept", "/kept/below")
        holder = self.client(first)
        holder.create("/lock", b"", ephemeral=True)
        self.assertEqual(self.on(first, "id", "job"), "1\n")
        file = self.directory / "saved"
        said = self.on(first, "snapshot", "save", file)
        self.assertIn("znodes", said)
        self.assertEqual(self.on(first, "id", "job", "--count", "2"), "2\n3\n")
        self.assertEqual(self.on(first, "id", "new"), "1\n")
        holder.delete("/lock")  # The snapshot still has it, but it must not reappear for long.
        self.write("/later")
        session, zxid = holder.client_id[0], holder.get("/later")[1].czxid
        found = json.loads(self.roster("snapshot", "inspect", file, "--json"))
        self.assertEqual(found["Below"]["/kept"]["Znodes"], 2)
        self.assertNotIn("/later", found["Below"])
        self.assertEqual([s["Address"] for s in found["Servers"]], [first.peer_address])
        cluster = first.cluster()
        data = first.directory / "data"

        pid = str(first.process.pid)
        self.assertIn(pid, self.roster("snapshot", "restore", file, "--data-dir", data, "--force", code=1))
        self.assertIn(pid, self.roster("snapshot", "inspect", data, code=1))
        first.kill()
        self.assertIn("--force", self.roster("snapshot", "restore", file, "--config", first.config, code=1))
        said = self.roster("snapshot", "restore", file, "--config", first.config, "--force")
        self.assertIn("raft.replaced", said)
        stored = json.loads(self.roster("snapshot", "inspect", data, "--json"))
        self.assertNotEqual(stored["Cluster"], cluster)
        first.start()

        self.await_leader()
        self.assert_has(first, "/kept", "/kept/below")
        self.assertFalse(self.client(first).exists("/later"))
        for type in ("job", "new"):  # The snapshot does not have the second one.
            self.assertGreater(int(self.on(first, "id", type)), 1_000_000_000)
        # Clients from before the restore have seen data that no longer exists, so they must get a new session at once.
        wait_until("it has another session", lambda: holder.connected and holder.client_id[0] != session, 15)
        self.assertFalse(holder.exists("/lock"))
        self.assertGreater(holder.set("/kept", b"there").mzxid, zxid)
        self.on(first, "servers", "add", self.server([first]).start().peer_address, "--voter")
        self.write("/grown")

        damaged = bytearray(file.read_bytes())
        damaged[-20] ^= 1
        file.write_bytes(damaged)
        self.roster("snapshot", "inspect", file, code=1)

    def test_the_last_of_three_servers_can_be_recovered(self):
        first = self.first()
        for _ in range(2):
            self.on(first, "servers", "add", self.server([first]).start().peer_address, "--voter")
        paths = [f"/acknowledged{i}" for i in range(20)]
        self.write(*paths)
        left = self.servers[1]
        leader = self.await_leader()
        wait_until("it has all", lambda: left.metrics().get("roster_raft_applied_index", 0)
                   >= leader.metric("roster_raft_applied_index"))
        data = left.directory / "data"
        self.assertIn(str(left.process.pid), self.roster("recover", "--data-dir", data, "--data-may-be-lost", code=1))
        for server in self.servers:
            server.kill()
        before = json.loads(self.roster("snapshot", "inspect", data, "--json"))

        self.assertIn("--data-may-be-lost", self.roster("recover", "--config", left.config, code=1))
        self.assertEqual(json.loads(self.roster("snapshot", "inspect", data, "--json")), before)
        said = self.roster("recover", "--config", left.config, "--data-may-be-lost")
        self.assertIn("before-recovery", said)
        self.assertEqual(sorted(path.name for path in (data / "coord/raft/before-recovery").iterdir())[-2:],
                         ["cluster", "meta"])
        left.start()

        wait_until("it leads", left.leads)
        self.assert_has(left, *paths)
        gone = self.servers[2].start()  # An old member that comes back is ignored.
        wait_until("it is refused", lambda: left.refused("other_cluster") > 0)
        gone.kill()
        shutil.rmtree(gone.directory / "data")
        gone.config.write_text(gone.config.read_text().replace(first.peer_address, left.peer_address))
        gone.start()
        self.on(left, "servers", "add", gone.peer_address, "--voter")
        self.write("/again")
        self.assertEqual({s["Role"] for s in self.listed(left).values()}, {"voter"})


if __name__ == "__main__":
    cases.main()
