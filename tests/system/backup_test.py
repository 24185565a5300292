#!/usr/bin/python3
"""Scheduled backups, and a new cluster from the newest valid one."""

import fcntl
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import cases
from cluster import Cluster
from roster import BINARY, Agent, wait_until


class Backup(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="roster-test-"))
        self.addCleanup(shutil.rmtree, self.directory, True)
        self.config = self.directory / "roster.toml"
        self.configure('interval = "1s"\nkeep = 2\n')
        self.folder = self.directory / "data/backups"

    def configure(self, backup):
        self.config.write_text(f'data_dir = "{self.directory}/data"\n[dns]\nlisten = ["127.0.0.1:0"]\n'
                               '[http]\nlisten = ["127.0.0.1:0"]\n[coord]\nlisten = ["127.0.0.1:0"]\n'
                               f"[coord.backup]\n{backup}")

    def agent(self):
        return Agent(config=self.config, data_dir=self.directory / "data")

    def files(self):
        return sorted(self.folder.glob("roster-*.snapshot"))

    def restore(self, *arguments, code=0):
        done = subprocess.run([BINARY, "snapshot", "restore", *map(str, arguments), "--config", str(self.config)],
                              capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def test_the_agent_accepts_a_directory_that_was_restored_from_a_pipe_with_umask_002(self):
        with self.agent() as agent:
            agent.put("/v1/kv/color", "blue")
            snapshot = subprocess.check_output([BINARY, "snapshot", "save", "-", "--http-addr", f"http://127.0.0.1:{agent.http_port}"])

        subprocess.check_output([BINARY, "snapshot", "restore", "-", "--data-dir", self.directory / "restored"], input=snapshot, umask=0o002)

        with Agent(data_dir=self.directory / "restored") as agent:
            wait_until("the key is back", lambda: agent.get("/v1/kv/color?raw").body == b"blue")

    def test_the_newest_valid_backup_can_start_a_new_cluster(self):
        with self.agent() as agent:
            agent.put("/v1/kv/color", "blue")
            seen = self.files()
            wait_until("a new backup, which may have begun before the key was there", lambda: set(self.files()) - set(seen))
            seen = self.files()
            wait_until("two new backups", lambda: len(set(self.files()) - set(seen)) == 2)
            wait_until("the older ones are removed", lambda: len(self.files()) == 2)
            metrics = agent.get("/metrics").body.decode()
            self.assertRegex(metrics, r"\nroster_backup_last_success_timestamp_seconds 1\d{9}\n")
            self.assertIn("\nroster_backup_failures_total 0\n", metrics)
            agent.terminate()
        older, newest = self.files()[-2:]
        newest.write_bytes(newest.read_bytes()[:-5])
        shutil.rmtree(self.directory / "data/coord")
        self.configure('interval = "1h"\n')

        said = self.restore()
        self.assertIn(str(newest), said)
        self.assertIn(str(older), said)
        with self.agent() as agent:
            wait_until("the key is back", lambda: agent.get("/v1/kv/color?raw").body == b"blue")

    def test_a_save_leaves_the_file_of_a_running_one_alone_and_replaces_that_of_a_killed_one(self):
        saved, unfinished = self.directory / "saved", self.directory / "saved.unfinished"
        with self.agent() as agent:
            def save():
                command = [BINARY, "snapshot", "save", saved, "--http-addr", f"http://127.0.0.1:{agent.http_port}"]
                return subprocess.run(command, capture_output=True, timeout=60).returncode

            with unfinished.open("w") as running:
                fcntl.flock(running, fcntl.LOCK_EX)
                self.assertEqual((save(), saved.exists(), unfinished.exists()), (1, False, True))
            self.assertEqual((save(), saved.exists(), unfinished.exists()), (0, True, False))

            other = self.directory / "other"
            other.write_text("kept")
            unfinished.symlink_to(other)
            self.assertEqual((save(), other.read_text(), unfinished.is_symlink()), (0, "kept", False))

    def test_an_unwritable_folder_is_reported_and_does_no_harm(self):
        (self.directory / "file").write_text("no folder")
        self.configure(f'folder = "{self.directory}/file"\n')
        with self.agent() as agent:
            wait_until("the failure is counted", lambda: b"\nroster_backup_failures_total 1\n" in agent.get("/metrics").body)
            agent.terminate()
        self.assertIn(str(self.directory), self.restore(self.directory, "--force", code=1))


class InACluster(Cluster):
    def test_a_backup_that_is_due_at_the_start_has_all_data(self):
        servers = [server.start() for server in self.make()]
        leader = self.wait_for_leader(servers)
        late = next(server for server in servers if server is not leader)
        wait_until("a key is written", lambda: leader.request("PUT", "/v1/kv/before", "written before the stop").status == 200)
        late.kill()
        wait_until("another key is written", lambda: leader.request("PUT", "/v1/kv/meanwhile", "written meanwhile").status == 200)
        with late.config.open("a") as config:
            config.write("[coord.backup]\n")

        late.start()

        [backup] = wait_until("the first backup", lambda: list(late.directory.glob("data/backups/*.snapshot")))
        subprocess.run([BINARY, "snapshot", "restore", backup, "--data-dir", self.directory / "restored"], check=True, capture_output=True)
        with Agent(data_dir=self.directory / "restored") as agent:
            self.assertEqual([agent.get(f"/v1/kv/{key}?raw&consistent").body for key in ("before", "meanwhile")],
                             [b"written before the stop", b"written meanwhile"])


if __name__ == "__main__":
    cases.main()
