#!/usr/bin/python3
"""The master is killed or cut off in each phase of a push to ten hosts with nginx: all end with one version, and no request is lost.

Run it by hand, as root: each case waits for a session to expire.

    ROSTER_BINARY=$PWD/build/release/roster tests/system/by_hand/files_faults.py -v
"""

import contextlib
import json
import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

import machines
from nginx_hosts import NginxHosts, fetch_words
from roster import wait_until


class FailingMaster(NginxHosts):
    timeout = "5m"

    def find_master(self):
        said = self.hosts[-1].run("curl", "-s", "localhost:8500/v1/roster/master").stdout
        return next((host for host in self.hosts if said.startswith("{") and host.name == json.loads(said).get("Node")), None)

    @contextlib.contextmanager
    def killed(self, host):
        host.run("sh", "-ec", "systemctl kill -s KILL roster; systemctl stop roster")
        yield
        host.run("systemctl", "start", "roster")

    @contextlib.contextmanager
    def cut_off(self, host):
        host.run("nft", f"add table inet cut; add chain inet cut in {{ type filter hook input priority 0; }}; "
                        f"add rule inet cut in iifname eth0 ip saddr != {machines.NETWORK}.254 drop")
        yield
        host.run("nft", "delete table inet cut")

    @contextlib.contextmanager
    def paused(self, host):
        host.run("systemctl", "kill", "-s", "STOP", "roster")
        yield
        host.run("systemctl", "kill", "-s", "CONT", "roster", check=False)

    def push_through(self, fault, command, *flags):
        word, before = self.id().rsplit(".", 1)[1], fetch_words(self.hosts[0])[0]
        master = wait_until("a master", self.find_master, 60)
        type(self).console = next(host for host in self.hosts[:3] if host is not master)
        with contextlib.ExitStack() as broken:
            with self.holding(self.hosts[5], command) as await_held:
                push = self.start_push(word, *flags)
                await_held()
                broken.enter_context(fault(master))
            self.finish(push, 0, 1, 5, 6)
            if fault != self.paused:  # systemd's watchdog restarts that one within its session.
                self.assertIsNot(wait_until("a master", self.find_master, 60), master)
        print(f"[{self.status()['Last']['Outcome']}, exit code {push.returncode}] ", end="")
        self.expect_served(word if push.returncode in (0, 6) else before)
        if push.returncode == 1:
            self.assertNotIn(word, self.load.seen)
        wait_until("all are active", lambda: list(self.states().values()) == ["active"] * self.count, 60)
        wait_until("all serve", lambda: len(self.console.addresses("web")) == self.count, 60)

    def test_killed_while_hosts_stage(self):
        self.push_through(self.killed, "check")

    def test_killed_between_batches(self):
        self.push_through(self.killed, "reload", "--batch", "1")

    def test_cut_off_while_hosts_stage(self):
        self.push_through(self.cut_off, "check")

    def test_cut_off_between_batches(self):
        self.push_through(self.cut_off, "reload", "--batch", "1")

    def test_paused_while_hosts_activate(self):
        self.push_through(self.paused, "reload")


if __name__ == "__main__":
    machines.enter()
    unittest.main()
