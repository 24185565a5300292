#!/usr/bin/python3
"""Real agents of the last release share a cluster with this release while things are half dead.

Run it by hand, as root. It first builds the commit RELEASE from git's history, in build/, which takes some minutes.

    ROSTER_BINARY=$PWD/build/release/roster tests/system/by_hand/earlier_release.py -v

EARLIER_BINARY names a program of the last release that you have already.
"""

import json
import os
import pathlib
import shutil
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

import cases
import close_dead_test
import machines
from close_dead_test import ECHO
from readings import ask
from roster import DIG, ROOT, SHORT_SESSION, wait_until

RELEASE = "5544a0a3"  # 0.5.0
WITH_BPF = 'mount -t bpf -o mode=700 bpf /sys/fs/bpf && exec "$@"'
# Prints the instances that twenty connections to a virtual address reach.
DRAW = """import contextlib, socket, sys
for _ in range(20):
    with contextlib.suppress(OSError), socket.create_connection((sys.argv[1], 80), 2) as connection:
        print(connection.getpeername()[0])
"""


def build_release():
    tree = ROOT / "build" / RELEASE
    if not (tree / "build/release/roster").exists():
        tree.mkdir(parents=True, exist_ok=True)
        subprocess.run(["tar", "-xC", tree], input=subprocess.check_output(["git", "archive", RELEASE], cwd=ROOT), check=True)
        subprocess.run([tree / "packaging/build", "release", "roster"], check=True)
    return str(tree / "build/release/roster")


class NewServer(close_dead_test.ThreeHosts):
    """The clients are on the host `here`. web has an instance on `same`, which runs their release, and one on `other`, which does not.

    The host `core` is the only server, and thus the master. It runs the same release as `other`.
    """

    count = 5
    is_server_old = False

    def setUp(self):
        super().setUp()
        self.same, self.other, self.core, self.copy = self.there, self.spare, *self.hosts[3:]
        self.running = [self.core, self.here, self.same, self.other]
        for host in (self.core, self.other) if self.is_server_old else (self.here, self.same, self.copy):
            host.binary = os.environ["EARLIER_BINARY"]
        self.here.inside += ["sh", "-c", WITH_BPF, "sh"]
        session = f'[coord]\nsession_timeout = "{SHORT_SESSION}"\n'
        self.here.configure(f'{session}[connections]\nvirtual = true\nclose_dead = true\nclose_hung = "2s"\ncgroup = "/{self.group.name}"\n')
        self.same.configure(f'{session}[checks]\nenable_local_script_checks = true\nkeep_flapping_out = "10m"\n')
        self.other.configure(session)
        for host in self.running:
            host.start()
            if host is not self.core:
                host.roster("join", self.core.invite())
        for host in self.same, self.other:
            host.roster("register", "--name", "web", "--port", "8080")
        self.all_answer(self.same, self.other)
        self.reaches(self.same, self.other)

    def tearDown(self):
        super().tearDown()
        for host in self.running:
            self.assertIsNone(host.process.poll(), f"{host.name} has ended")
            self.assertNotRegex(host.log(), "malformed|unreadable|cannot be read")

    def all_answer(self, *instances, name="web", hosts=None):
        wanted = sorted(host.address for host in instances)
        for host in hosts or self.running:
            wait_until(f"{host.name} answers {name} with {wanted}", lambda host=host: host.addresses(name) == wanted, every=0.1)

    def draw(self, name="web"):
        address = self.here.run(*DIG, "@127.0.0.1", "-p", "8600", "+short", f"{name}.virtual.roster.internal").stdout.strip()
        command = [*self.enter_group, *self.here.inside, sys.executable, "-c", DRAW, address]
        return set(subprocess.run(command, capture_output=True, text=True, check=True).stdout.split()) if address else set()

    def reaches(self, *instances, name="web"):
        wait_until(f"{name}.virtual leads to {len(instances)}", lambda: self.draw(name) == {host.address for host in instances}, every=0.1)

    def wrong(self, host):
        return {line.get("Problem") for line in json.loads(host.roster("status", "--json", fails=None).stdout or "{}").get("Wrong") or []}

    def all_tell(self, problem):
        for host in self.running:
            wait_until(f"{host.name} tells of {problem}", lambda host=host: problem in self.wrong(host), every=0.2)

    def add_check(self, service, script, more=""):
        file = self.same.directory / "roster.toml"
        file.write_text(f"""{file.read_text()}[[service]]\nname = "{service}"\nport = 8080
[[service.check]]\nargs = ["sh", "-c", "{script}"]\ninterval = "200ms"\ntimeout = "1s"\n{more}\n""")
        self.same.roster("reload")

    def test_an_instance_that_refuses_is_left_out_and_all_tell(self):
        self.other.machine.rule("add rule inet faults in tcp dport 8080 tcp flags syn reject with tcp reset")

        wait_until("it is reported", lambda: self.draw() and self.unreachable(self.here))

        self.all_tell("instance_unreachable")
        self.reaches(self.same)
        self.other.machine.heal()
        self.reaches(self.same, self.other)

    def test_a_flapping_instance_is_kept_out_of_all_answers(self):
        ill = self.directory / "ill"
        self.add_check("api", f"test ! -e {ill} || exit 2")
        self.other.roster("register", "--name", "api", "--port", "8080")
        for _ in range(3):
            self.all_answer(self.same, self.other, name="api")
            ill.touch()
            self.all_answer(self.other, name="api")
            ill.unlink()

        self.all_tell("flapping")

        wait_until("its own check passes", lambda: ask(self.same, "/v1/agent/checks")["service:api"]["Status"] == "passing")
        self.all_answer(self.other, name="api")
        self.other.roster("deregister", "api")
        self.all_answer(self.same, name="api")

    def test_a_tag_has_a_virtual_name_and_the_timeout_of_its_check_is_told(self):
        slow = self.directory / "slow"
        self.add_check("db", f"test ! -e {slow} || sleep 5", 'tag = "primary"')
        self.other.roster("register", "--name", "db", "--port", "8080")
        self.reaches(self.same, name="primary.db")

        slow.touch()

        self.all_tell("tag_check_timeout")
        self.all_answer(name="primary.db")
        self.all_answer(self.same, self.other, name="db")

    def test_each_release_drains_the_other(self):
        for console, drained, other in (self.same, self.other, self.same), (self.other, self.same, self.other):
            for flags in [], ["--now"]:
                console.roster("drain", "web", "--node", drained.name, *flags)
                self.all_answer(other)
                self.reaches(other)
                console.roster("undrain", "web", "--node", drained.name)
                self.all_answer(self.same, self.other)

    def test_a_drain_without_the_core_reaches_the_other_agents_later(self):
        self.core.kill()

        self.assertEqual(self.same.roster("drain", "web", "--yes", fails=True).returncode, 75)

        self.all_answer(self.other, hosts=[self.same])
        self.all_answer(self.same, self.other, hosts=[self.other])
        self.core.start()
        self.all_answer(self.other)

    def test_without_the_core_an_agent_leaves_out_an_instance_that_was_killed(self):
        self.core.kill()

        self.spare_server.kill()

        wait_until("its clients fail, and it corrects DNS", lambda: self.draw() and self.here.addresses("web") == [self.same.address])
        self.core.start()
        self.start(self.other.inside, ECHO)
        self.all_answer(self.same, self.other)

    def test_a_clone_gets_no_clients_and_a_stopped_agent_comes_back(self):
        shutil.copytree(self.same.data, self.copy.data, ignore=shutil.ignore_patterns("*.sock"))
        self.copy.start()
        self.all_tell("host_cloned")
        self.all_answer(self.same, self.other)
        self.copy.kill()

        self.here.run("curl", "-fsS", "-X", "PUT", "127.0.0.1:8500/v1/agent/leave", check=True)
        self.here.process.wait(30)
        wait_until("it has left", lambda: self.here.name not in self.other.members())
        self.running.remove(self.here)
        self.all_tell("agent_stopped")
        self.running.append(self.here.start())

        self.reaches(self.same, self.other)

    def test_a_restore_takes_no_instance_from_an_agent_and_ends_no_drain(self):
        backup = self.core.directory / "backup"
        self.core.roster("snapshot", "save", str(backup))
        for host in self.same, self.other:
            host.roster("register", "--name", "later", "--port", "8080")
        self.all_answer(self.same, self.other, name="later")
        self.same.roster("drain", "web")
        self.all_answer(self.other)

        self.core.stop()
        self.core.roster("snapshot", "restore", str(backup), "--force", "--data-dir", self.core.data)
        self.core.start()
        # A restore ends all sessions, so the first write may fail.
        wait_until("a write succeeds", lambda: self.here.roster("kv", "put", "restored", "yes", fails=None).returncode == 0)
        for host in self.here, self.same, self.other:
            self.assertEqual(host.addresses("later"), sorted([self.same.address, self.other.address]), host.name)
        self.all_answer(self.same, self.other, name="later")
        self.all_answer(self.other)

    def test_an_agent_follows_chosen_keys(self):
        self.same.stop()
        self.same.configure('[catalog]\nfollow = "asked"\n')
        self.same.start()
        for key in ("app/a", "other"):
            self.other.roster("kv", "put", key, "old")
        self.assertIn("app/a", self.same.roster("kv", "export", "app/").stdout)
        self.other.roster("kv", "put", "app/b", "new")
        wait_until("it has the new key", lambda: "app/b" in self.same.roster("kv", "export", "app/").stdout)
        self.assertEqual(self.same.roster("kv", "get", "other").stdout.strip(), "old")


class OldServer(NewServer):
    is_server_old = True


if __name__ == "__main__":
    os.environ["EARLIER_BINARY"] = os.environ.get("EARLIER_BINARY") or build_release()
    machines.enter()
    cases.main()
