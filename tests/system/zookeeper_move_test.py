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
from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
from kazoo.security import make_acl, make_digest_acl
from roster import PATIENCE, ROOT, Agent, zookeeper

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

    def test_it_stops_at_an_acl_that_it_cannot_copy(self):
        with connected(self.old) as old:
            old.create("/hidden", acl=[make_digest_acl(*OWNER.split(":"), all=True), make_acl("world", "anyone", read=True)])

        done = copy(self.old, self.new, "/hidden", "other:user")

        self.assertEqual((done.stdout, done.returncode), ("", 1))
        self.assertIn("needs ADMIN", done.stderr)


if __name__ == "__main__":
    cases.main()
