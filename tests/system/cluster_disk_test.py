#!/usr/bin/python3
"""A cluster of three agents whose disks, each a small tmpfs, fill up while clients write.

At the end of each test, all three must have every acknowledged write, and their DNS answers must agree.
"""

import subprocess

from kazoo.exceptions import SystemZookeeperError

import cases
import machines
from roster import fill_disk, wait_until
from three_machines import ThreeMachines

MIB = 1 << 20


class FullDisks(ThreeMachines):
    @classmethod
    def prepare(cls):
        for server in cls.servers:
            cls.data(server).mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=96m,mode=700", "none", cls.data(server)], check=True, timeout=20)
            cls.addClassCleanup(subprocess.run, ["umount", "-l", cls.data(server)], check=True, timeout=20)

    @staticmethod
    def data(server):
        return server.directory / "data"

    def fill(self, server, left):
        """Fills the disk except for this number of bytes."""
        fill_disk(self.data(server) / "filler", left)
        self.addCleanup(self.make_room, server)
        wait_until("it is noticed", lambda: server.metrics().get("roster_raft_disk_full") == 1)

    def make_room(self, server):
        (self.data(server) / "filler").unlink(missing_ok=True)

    def expect_not_counted(self, full):
        for server in self.others(full):
            def get(path, server=server):
                return server.request("GET", path).json()

            wait_until("only the full one may be stopped", lambda: f"at a time: {full.name}\n" in get("/v1/operator/raft/configuration")["Advice"])
            wait_until("no other may fail", lambda: get("/v1/roster/overview")["Core"]["MayFail"] == 0)

    def test_a_followers_disk_is_full(self):
        leader = self.leader()
        full, other = self.others(leader)
        with self.load() as load:
            self.fill(full, 8 * MIB)
            self.wait_for_writes(load, 300, writers=[load.writers[self.servers.index(server)] for server in (leader, other)])
            self.expect_not_counted(full)
            self.make_room(full)

    def test_a_leader_with_a_full_disk_hands_over(self):
        full = self.leader()
        with self.load(sessions_survive=False) as load:
            self.fill(full, 8 * MIB)
            self.leader(but=full)
            self.wait_for_writes(load, 300, writers=[load.writers[self.servers.index(server)] for server in self.others(full)])
            self.expect_not_counted(full)
            self.make_room(full)

    def test_all_disks_are_full(self):
        """All servers refuse writes with the right error, while reads and sessions still work."""
        with self.load() as load:
            for server in (*self.others(self.leader()), self.leader()):
                self.fill(server, 20 * MIB)
            wait_until("all are refused", lambda: all(isinstance(writer.unknown, SystemZookeeperError) for writer in load.writers))
            acknowledged = load.acknowledged()
            self.assertTrue(self.client(self.servers[0]).get_children("/"))
            self.assertEqual(load.acknowledged(), acknowledged)
            for server in self.servers:
                self.make_room(server)


if __name__ == "__main__":
    machines.enter()
    cases.main()
