#!/usr/bin/python3
"""`roster lock`, kazoo and Curator on one path: nobody is inside together with `roster lock`."""

import os
import pathlib
import subprocess
import tempfile
import unittest

import curator_program
from both_servers import PATIENCE, InThread, OnRoster, apache_zookeeper
from kazoo.client import KazooClient
from roster import BINARY, Agent
import cases

ROUNDS = 8
# What only one may have at a time. kazoo and Curator do not exclude each other, so each has a mark of its own.
MARKS = ("kazoo", "mutex", "write")


class Cases:
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="roster-lock-")))

    def lock_with_roster(self):
        inside = f"cd {self.directory} && mkdir {' '.join(MARKS)} && rmdir {' '.join(MARKS)}"
        environment = {**os.environ, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{self.agent.http_port}"}
        for _ in range(ROUNDS):
            subprocess.run([BINARY, "lock", "shared", "--", "sh", "-c", inside], check=True, timeout=60, env=environment)

    def lock_with_kazoo(self):
        client = KazooClient(self.agent.coord)
        client.start()
        lock = client.Lock("/roster/locks/shared", "a test")
        for _ in range(ROUNDS):
            with lock:
                (self.directory / "kazoo").mkdir()
                (self.directory / "kazoo").rmdir()
        client.stop()

    def lock_with_curator(self):
        subprocess.run(curator_program.command("Locks", self.agent.coord, "/roster/locks/shared", self.directory, str(ROUNDS)),
                       check=True, timeout=60)

    def test_nobody_is_inside_together_with_roster_lock(self):
        curator_program.classes()
        everybody = [InThread(use) for use in (self.lock_with_curator, self.lock_with_kazoo, self.lock_with_roster,
                                               self.lock_with_roster)]
        for one in everybody:
            one.result(4 * PATIENCE)


class SharedLockOnRoster(Cases, OnRoster, unittest.TestCase):
    pass


class SharedLockOnZooKeeper(Cases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.agent = cls.enterClassContext(Agent(connect=cls.enterClassContext(apache_zookeeper())))


if __name__ == "__main__":
    cases.main()
