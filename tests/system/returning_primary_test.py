#!/usr/bin/python3
"""A primary that was replaced while it was away does not get its tag back, although its check passes."""

import contextlib
import json
import os
import pathlib
import signal
import socket
import tempfile
import unittest

import cases
from roster import SHORT_SESSION, Agent, free_port, pause, wait_until

ADDRESSES = {"old": "127.0.0.2", "new": "127.0.0.3"}


class ReturningPrimary(unittest.TestCase):
    """The instances "old" and "new" are on hosts of these names. A third host has the core."""

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.core = self.enterContext(Agent("--node", "core"))
        self.hosts = {}
        for name in ("old", "new"):
            self.start(name)

    def make(self, name, session_timeout=SHORT_SESSION, **options):
        return Agent("--node", name, data_dir=self.folder / name, connect=self.core.coord, session_timeout=session_timeout, **options)

    def start(self, name):
        self.hosts[name] = self.enterContext(self.make(name))

    def register(self, **primaries):
        for name, is_primary in primaries.items():
            check = {"CheckID": "role", "TTL": "1h", "Tag": "primary", "Status": "passing" if is_primary else "critical"}
            checks = [check, {"CheckID": "up", "TTL": "1h", "Status": "passing"}]
            self.hosts[name].put("/v1/agent/service/register", {"Name": "db", "ID": name, "Address": ADDRESSES[name], "Checks": checks})
        self.expect(**primaries)

    def report(self, name, result, check="role"):
        self.hosts[name].put(f"/v1/agent/check/{result}/{check}")

    def holders(self):
        return {entry["Service"]["ID"]: "primary" in entry["Service"]["Tags"] for entry in self.core.get("/v1/health/service/db").json()}

    def expect(self, **holders):
        wait_until(f"the roles are {holders}", lambda: self.holders() == holders, 30)

    def soon(self):
        return [(line["Problem"], line["Host"]) for line in self.core.get("/v1/roster/overview").json()["Soon"] if line["Problem"].startswith("role")]

    def problems(self):
        return [(line["Problem"], line["Host"]) for line in self.core.get("/v1/roster/overview").json()["Wrong"] if line["Problem"].startswith("role_")]

    def await_saved(self, name, **fields):
        wait_until("the role is on disk", lambda: any(fields.items() <= {"stale": [], **role}.items() for role in self.saved_roles(name)))

    def saved_roles(self, name):
        file = self.folder / name / "roles.json"
        return json.loads(file.read_text()).get("roles", []) if file.exists() else []

    def fail_over(self, end=Agent.kill):
        self.register(old=True, new=False)
        self.await_saved("old", replicas=["new@new"])
        end(self.hosts["old"])
        self.expect(new=False)
        self.report("new", "pass")
        self.expect(new=True)

    def expect_withheld(self, name="old"):
        wait_until("status reports it", lambda: self.problems() == [("role_withheld", name)], 30)
        self.assertEqual(self.holders(), {"old": name != "old", "new": name != "new"})

    def test_it_never_has_the_tag_beside_its_successor(self):
        self.fail_over()
        self.start("old")
        self.expect_withheld()
        self.await_saved("old", successor="new@new")
        self.hosts["old"].terminate()
        self.start("old")
        self.expect_withheld()

        # The journal has every change of the catalog.
        entries = self.core.get("/v1/roster/journal?name=db").json()
        self.assertEqual([entry for entry in entries if "primary" in json.dumps(entry) and entry["Instance"] == "old"], [])

    def test_after_a_boot_not_even_its_own_first_answers_name_it(self):
        catalog, roles = self.folder / "old/catalog", self.folder / "old/roles.json"

        def power_off(agent):
            wait_until("the catalog is saved", lambda: catalog.exists() and ADDRESSES["old"].encode() in catalog.read_bytes(), 60)
            wait_until("its boot is noted", lambda: os.listxattr(catalog))
            agent.kill()
            boot = pathlib.Path("/proc/sys/kernel/random/boot_id").read_bytes().strip()
            os.setxattr(catalog, "user.roster.written", os.getxattr(catalog, "user.roster.written").replace(boot, b"earlier"))
            roles.write_bytes(roles.read_bytes().replace(boot, b"earlier"))

        self.fail_over(power_off)
        port = free_port()
        client = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        client.settimeout(0.002)
        query = bytes([0, 1, 0, 0, 0, 1]) + bytes(6) + b"\7primary\2db\7service\6roster\10internal\0\0\1\0\1"
        named = set()

        def ask():
            client.sendto(query, ("127.0.0.1", port))
            with contextlib.suppress(TimeoutError):
                reply = client.recv(512)
                named.update(name for name, address in ADDRESSES.items() if socket.inet_aton(address) in reply)
            return "new" in named

        self.addCleanup(self.make("old", dns_listen=f"127.0.0.1:{port}").start(wait=False).stop)
        wait_until("it names its successor", ask, 30, every=0.001)

        self.assertEqual(named, {"new"})

    def test_it_waits_for_a_successor_whose_agent_returns_later_than_its_own(self):
        self.fail_over()
        self.await_saved("new")
        pause(self.hosts["new"].process)
        self.expect()

        self.hosts["old"] = self.enterContext(self.make("old", session_timeout="40s"))
        self.expect(old=False)
        self.hosts["new"].process.send_signal(signal.SIGCONT)

        self.expect_withheld()

    def test_the_same_holds_after_a_pause_of_its_host(self):
        self.fail_over(lambda agent: pause(agent.process))
        self.hosts["old"].process.send_signal(signal.SIGCONT)
        self.expect_withheld()

    def test_the_problem_ends_when_it_becomes_a_replica_and_it_can_be_promoted_again(self):
        self.fail_over()
        self.start("old")
        self.expect_withheld()

        self.report("old", "fail")
        wait_until("the problem has ended", lambda: not self.problems())
        self.report("new", "fail")
        self.report("old", "pass")
        self.expect(old=True, new=False)

    def test_it_stands_in_only_while_its_successor_fails(self):
        self.fail_over()
        self.start("old")
        self.expect_withheld()

        self.report("new", "fail", "up")
        self.expect(old=True, new=True)
        self.report("new", "pass", "up")
        self.expect_withheld()

    def test_it_stands_in_only_while_its_successor_is_away(self):
        self.fail_over()
        self.start("old")
        self.await_saved("new", stale=["old@old"])

        self.hosts["new"].terminate()
        self.expect(old=True)
        self.start("new")
        self.expect(old=False, new=True)

    def test_a_second_failover_replaces_the_successor(self):
        self.fail_over()
        self.start("old")
        self.await_saved("new", stale=["old@old"])
        self.report("old", "fail")
        self.await_saved("new", stale=[])

        self.hosts["new"].kill()
        self.report("old", "pass")
        self.expect(old=True)
        self.start("new")
        self.expect_withheld("new")

    def test_a_successor_whose_program_crashes_does_not_take_the_role_from_the_promoted_replica(self):
        self.fail_over()
        self.start("old")
        self.await_saved("new", stale=["old@old"])
        self.report("old", "fail")
        wait_until("the problem has ended", lambda: not self.problems())
        self.await_saved("new", stale=[])

        self.report("new", "fail", "up")
        self.report("old", "pass")
        wait_until("it no longer counts as replaced", lambda: not any(role.get("successor") for role in self.saved_roles("old")), 30)
        self.await_saved("new", successor="old@old")
        self.report("new", "pass", "up")
        self.expect_withheld("new")

    def test_it_keeps_the_role_if_nobody_has_taken_it(self):
        self.register(old=True, new=False)
        self.await_saved("old")
        self.hosts["old"].terminate()
        self.expect(new=False)
        self.start("old")
        self.expect(old=True, new=False)

    def test_one_of_several_holders_gets_the_tag_back(self):
        self.register(old=True, new=True)
        wait_until("it knows of the other holder", lambda: not self.saved_roles("old"))
        self.hosts["old"].terminate()
        self.expect(new=True)
        self.start("old")
        self.expect(old=True, new=True)

    def test_registered_tags_are_left_alone(self):
        self.hosts["old"].put("/v1/agent/service/register", {"Name": "db", "ID": "old", "Tags": ["primary"]})
        self.expect(old=True)
        self.hosts["old"].terminate()
        self.hosts["new"].put("/v1/agent/service/register", {"Name": "db", "ID": "new", "Tags": ["primary"]})
        self.expect(new=True)
        self.start("old")
        self.expect(old=True, new=True)

    def test_a_damaged_file_does_not_keep_the_agent_from_starting(self):
        self.register(old=True, new=False)
        self.hosts["old"].terminate()
        (self.folder / "old/roles.json").write_text('{"roles": [{"id": 7')
        self.start("old")
        self.expect(old=True, new=False)
        wait_until("the file is written anew", lambda: "heldIn" in (self.folder / "old/roles.json").read_text())
        wait_until("status reports it", lambda: self.soon() == [("roles_not_saved", "old")], 30)

    def test_a_failed_write_is_reported_and_repeated(self):
        obstacle = self.folder / "old/roles.json"
        obstacle.mkdir()
        self.register(old=True, new=False)
        wait_until("status reports it", lambda: self.soon() == [("roles_not_saved", "old")], 30)

        obstacle.rmdir()

        self.await_saved("old")
        wait_until("the report has ended", lambda: not self.soon(), 30)


if __name__ == "__main__":
    cases.main()
