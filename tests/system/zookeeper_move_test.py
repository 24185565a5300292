#!/usr/bin/python3
"""The move from Debian's ZooKeeper and back, with the settings and the script of docs/zookeeper.md."""

import contextlib
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

import cases
import machines
from bare_hosts import BareHosts
from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
from kazoo.security import make_acl, make_digest_acl
from roster import PATIENCE, QUICK_JAVA, ROOT, Agent, wait_until, zookeeper

PAGE = (ROOT / "docs/zookeeper.md").read_text()
OWNER = "app:secret"


def block(language):
    return re.search(rf"^```{language}\n(.*?)^```$", PAGE, re.M | re.S)[1]


@contextlib.contextmanager
def connected(address, digest=OWNER):
    client = KazooClient(address, auth_data=[("digest", digest)])
    client.start()
    try:
        yield client
    finally:
        client.stop()
        client.close()


def tree(client, path="/app"):
    """Returns the data and the ACL of each znode."""
    found = {path: (client.get(path)[0], client.get_acls(path)[0])}
    for child in client.get_children(path):
        found |= tree(client, f"{path}/{child}")
    return found


def copy(source, target, path="/app", digest=OWNER):
    return subprocess.run([sys.executable, "-c", block("python"), source, target, path], env={**os.environ, "DIGEST": digest},
                          capture_output=True, text=True, timeout=120 * PATIENCE, check=False)


class Move(unittest.TestCase):
    def setUp(self):
        self.old = self.enterContext(zookeeper())
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "roster.toml").write_text(
            f'data_dir = "{folder}/data"\n[dns]\nlisten = ["127.0.0.1:0"]\n[http]\nlisten = ["127.0.0.1:0"]\n' +
            block("toml").replace("0.0.0.0:2182", "127.0.0.1:0"))
        self.new = self.enterContext(Agent(config=folder / "roster.toml")).coord

    def test_data_acls_and_sequence_numbers_go_there_and_back(self):
        with connected(self.old) as old:
            old.create("/app/queue", makepath=True)
            old.create("/app/bytes", bytes(range(256)) * 1000)
            old.create("/app/nothing", None)
            old.create("/app/private", b"mine", acl=[make_digest_acl(*OWNER.split(":"), all=True)])
            old.create("/app/private/größe", b"1", acl=[make_acl("world", "anyone", read=True)])
            items = [old.create("/app/queue/item-", b"work", sequence=True) for _ in range(150)]
            for item in items[:140] + items[-2:]:
                old.delete(item)
            before = tree(old)
            old.create("/app/leader", ephemeral=True)
            there = copy(self.old, self.new)

        self.assertEqual((there.stdout, there.returncode), ("ephemeral, not copied: /app/leader\ncopied /app\n", 0), there.stderr)
        with connected(self.new, "other:user") as stranger:
            self.assertRaises(NoAuthError, stranger.get, "/app/private")
        with connected(self.new) as new:
            self.assertEqual(tree(new), before)
            self.assertEqual(new.create("/app/queue/item-", sequence=True), "/app/queue/item-0000000150")
            after = tree(new)
        self.assertIn("NodeExistsError", copy(self.new, self.old).stderr)

        with zookeeper() as empty, connected(empty) as back:
            self.assertEqual(copy(self.new, empty).stdout, "copied /app\n")
            self.assertEqual(tree(back), after)
            self.assertEqual(back.create("/app/queue/item-", sequence=True), "/app/queue/item-0000000151")

    def test_a_child_goes_back_without_its_parent(self):
        with connected(self.new) as new:
            new.create("/services/pay", b"1", makepath=True)

        self.assertEqual(copy(self.new, self.old, "/services/pay").stdout, "copied /services/pay\n")

    def test_it_stops_at_an_acl_that_it_cannot_copy(self):
        with connected(self.old) as old:
            old.create("/hidden", acl=[make_digest_acl(*OWNER.split(":"), all=True), make_acl("world", "anyone", read=True)])

        done = copy(self.old, self.new, "/hidden", "other:user")

        self.assertEqual((done.stdout, done.returncode), ("", 1))
        self.assertIn("needs ADMIN", done.stderr)


class SharedHosts(BareHosts):
    count = 2

    def start_ensemble(self, port):
        """Starts ZooKeeper on each host, without data, and with this quorum port."""
        members = "".join(f"server.{number}={host.address}:{port}:3888\n" for number, host in enumerate(self.hosts, 1))
        servers = []
        for number, host in enumerate(self.hosts, 1):
            folder = host.directory / str(port)
            folder.mkdir()
            (folder / "myid").write_text(str(number))
            (folder / "zoo.cfg").write_text(f"dataDir={folder}\nclientPort=2181\ninitLimit=10\nsyncLimit=5\nadmin.enableServer=false\n{members}")
            servers.append(subprocess.Popen([*host.inside, "java", "-Xmx256m", *QUICK_JAVA, "-cp", "/usr/share/java/*",
                                             "org.apache.zookeeper.server.quorum.QuorumPeerMain", folder / "zoo.cfg"],
                                            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
            self.addCleanup(servers[-1].wait)
            self.addCleanup(servers[-1].kill)
        wait_until("ZooKeeper serves", lambda: all(self.kazoo(host, 2181, "exists('/')") for host in self.hosts), 40)
        return servers

    def kazoo(self, host, port, call):
        return host.run(sys.executable, "-c", f"from kazoo.client import *; c = KazooClient('127.0.0.1:{port}'); c.start(); print(c.{call})").stdout

    def test_the_servers_join_once_zookeeper_has_stopped(self):
        first, second = self.hosts
        ensemble = self.start_ensemble(2888)
        self.kazoo(first, 2181, "create('/app', b'1')")
        for host in self.hosts:
            host.configure(block("toml"))
            host.start()
        first.run(sys.executable, "-c", block("python"), "127.0.0.1:2181", "127.0.0.1:2182", "/app", check=True)
        for server in ensemble:
            server.kill()
            server.wait()

        second.roster("join", first.invite("--server"))

        wait_until("the second has the copy", lambda: self.kazoo(second, 2182, "get('/app')[0]") == "b'1'\n", 30)
        self.start_ensemble(2889)
        second.run(sys.executable, "-c", block("python"), "127.0.0.1:2182", "127.0.0.1:2181", "/app", check=True)
        self.assertEqual(self.kazoo(second, 2181, "get('/app')[0]"), "b'1'\n")


if __name__ == "__main__":
    machines.enter("zookeeper")
    cases.main()
