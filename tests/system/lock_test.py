#!/usr/bin/python3
"""`roster lock`: mutual exclusion, exit codes, and that the program ends before the next owner gets the lock."""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import unittest

import cases
import needs
from roster import BINARY, Agent, absent_if_asked, free_port, pause, wait_until


NOBODY = 65534


def is_alive(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[0] != "Z"
    except OSError:
        return False


class WithAgent(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.agent = cls.enterClassContext(Agent())

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="roster-lock-")))
        self.name = self.id().rsplit(".", 1)[1]

    def start(self, *arguments, agent=None, prefix=(), **options):
        environment = {**os.environ, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{(agent or self.agent).http_port}"}
        process = subprocess.Popen([*prefix, BINARY, "lock", *arguments], env=environment, text=True, stdin=subprocess.PIPE,
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE, **options)
        self.addCleanup(self.stop, process)
        return process

    @staticmethod
    def stop(process):
        process.kill()
        process.wait()
        for pipe in (process.stdin, process.stdout, process.stderr):
            with contextlib.suppress(OSError):
                pipe.close()

    def run_lock(self, *arguments, said="", **options):
        process = self.start(*arguments, **options)
        out, err = process.communicate(said, timeout=60)
        return process.returncode, out, err

    def hold(self, *flags, then="cat", **options):
        """Takes the lock until standard input is closed. Returns when it is held."""
        marker = self.directory / "held"
        holder = self.start(*flags, self.name, "--", "sh", "-c", f"echo $$ > {marker}.new; mv {marker}.new {marker}; {then}",
                            **options)
        wait_until("the lock is held", marker.exists)
        return holder, int(marker.read_text())

    def agent_of_short_sessions(self):
        """Returns an agent whose core expires sessions after 4 seconds."""
        config = self.directory / "roster.toml"
        config.write_text(f'data_dir = "{self.directory}/data"\n[dns]\nlisten = ["127.0.0.1:0"]\n[http]\nlisten = ["127.0.0.1:0"]\n'
                          '[coord]\nlisten = ["127.0.0.1:0"]\nsession_timeout = "4s"\n[coord.limits]\nsession_timeout_max = "4s"\n')
        return Agent(config=config)


class Lock(WithAgent):
    def test_the_program_gets_the_input_and_its_exit_code_is_returned(self):
        code, out, err = self.run_lock(self.name, "--", "sh", "-c", "cat; echo $ROSTER_LOCK; exit 7", said="hello ")
        self.assertEqual((code, out, err), (7, f"hello {self.name}\n", ""))

    def test_fencing_tokens_increase(self):
        fences = [int(self.run_lock(name, "--", "sh", "-c", "echo $ROSTER_FENCE")[1]) for name in ("a", "b", "a")]
        self.assertEqual(fences, sorted(set(fences)))

    def test_the_next_one_waits_or_reports_the_owner(self):
        holder, _ = self.hold()
        code, _, err = self.run_lock(self.name, "--wait", "0s", "--", "true")
        self.assertEqual(code, 75)
        self.assertRegex(err, rf"{self.name}.*\b{holder.pid}\b.*sh -c")
        self.assertRegex(self.run_lock(self.name, "--wait", "100ms", "--", "true")[2], f"{self.name}.*100ms")
        waiting = self.start(self.name, "--", "echo", "mine")
        holder.stdin.close()
        self.assertEqual(waiting.communicate(timeout=20)[0], "mine\n")

    def test_readers_share_a_lock(self):
        self.hold("--shared")
        self.assertEqual(self.run_lock("--shared", "--wait", "10s", self.name, "--", "true")[0], 0)
        self.assertEqual(self.run_lock("--wait", "0s", self.name, "--", "true")[0], 75)

    def test_a_signal_stops_the_program_and_releases_the_lock(self):
        holder, _ = self.hold()
        holder.send_signal(signal.SIGTERM)
        self.assertEqual(holder.wait(100), -signal.SIGTERM)
        self.assertEqual(self.run_lock(self.name, "--wait", "5s", "--", "true")[0], 0)

    def test_the_next_owner_starts_when_all_child_processes_have_ended(self):
        step = self.directory / "step"
        holder, _ = self.hold(then=f"sh -c 'echo $$ > {step}.new; mv {step}.new {step}; exec sleep 60'; true")
        wait_until("its first step runs", step.exists)
        waiting = self.start(self.name, "--", "sh", "-c", f"! kill -0 {step.read_text()}")
        holder.send_signal(signal.SIGTERM)
        self.assertEqual(holder.wait(100), -signal.SIGTERM)
        self.assertEqual(waiting.wait(100), 0)

    def test_nohup_protects_the_command_and_the_program(self):
        holder, program = self.hold(preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_IGN))
        for process in (holder.pid, program):
            os.kill(process, signal.SIGHUP)
        holder.stdin.close()
        self.assertEqual(holder.wait(100), 0)

    def test_all_must_use_the_same_number(self):
        self.hold("-n", "2")
        for flags in ("-n", "5"), ():
            code, _, err = self.run_lock(*flags, self.name, "--wait", "10s", "--", "true")
            self.assertEqual(code, 1)
            self.assertIn("-n 2", err)

    def test_an_interrupted_waiter_leaves_the_queue(self):
        holder, _ = self.hold()
        waiting = self.start(self.name, "--", "true")
        other = self.start(self.name, "--", "echo", "mine")
        wait_until("both wait", lambda: len(self.contenders()) == 3)
        waiting.send_signal(signal.SIGINT)
        self.assertEqual(waiting.wait(100), -signal.SIGINT)
        holder.stdin.close()
        self.assertEqual(other.communicate(timeout=5)[0], "mine\n")

    @absent_if_asked
    def test_a_waiter_ends_with_its_signal_while_the_core_is_silent(self):
        self.hold()
        waiting = self.start(self.name, "--", "echo", "mine")
        wait_until("it waits", lambda: len(self.contenders()) == 2)
        pause(self.agent.process)
        self.addCleanup(self.agent.process.send_signal, signal.SIGCONT)

        waiting.terminate()

        self.assertEqual((waiting.wait(100), waiting.stdout.read()), (-signal.SIGTERM, ""))

    def contenders(self):
        from kazoo.client import KazooClient

        client = KazooClient(self.agent.coord)
        client.start()
        try:
            return {name.split("__lock__")[0] for name in client.get_children(f"/roster/locks/{self.name}") if "__lock__" in name}
        finally:
            client.stop()

    def test_all_child_processes_die_with_the_command(self):
        sleeper = self.directory / "sleeper"
        holder, program = self.hold(then=f"setsid sleep 60 & echo $! > {sleeper}.new; mv {sleeper}.new {sleeper}; wait")
        wait_until("it has started another", sleeper.exists)
        holder.kill()
        for process in (program, int(sleeper.read_text())):
            wait_until("it is gone", lambda: not is_alive(process))

    def locks(self, *arguments, agent=None):
        address = f"http://127.0.0.1:{(agent or self.agent).http_port}"
        return subprocess.run([BINARY, "locks", *arguments, "--http-addr", address], capture_output=True, text=True,
                              timeout=60).stdout

    def test_locks_with_a_path_are_listed(self):
        self.name = "/my/path"
        self.hold()
        self.assertRegex(self.locks(), r"/my/path +\S+ +\d+ ")

    def test_an_election_is_not_a_lock(self):
        address = f"http://127.0.0.1:{self.agent.http_port}"
        leader = subprocess.Popen([BINARY, "elect", self.name, "--http-addr", address, "--", "sleep", "60"])
        self.addCleanup(leader.wait)
        self.addCleanup(leader.terminate)
        wait_until("it is elected", lambda: f"/roster/elections/{self.name}" in self.locks())
        self.assertEqual(self.run_lock(self.name, "--wait", "0s", "--", "true")[0], 0)

    @absent_if_asked
    def test_a_lost_core_stops_the_program_and_its_child_processes(self):
        with self.agent_of_short_sessions() as agent:
            sleeper = self.directory / "sleeper"
            holder, program = self.hold(agent=agent, then=f"(trap '' TERM; sleep 60) & echo $! > {sleeper}; wait")
            agent.kill()
            _, err = holder.communicate(timeout=30)
        self.assertEqual(holder.returncode, 76)
        self.assertIn(self.name, err)
        self.assertFalse(is_alive(program))
        wait_until("what it started is gone", lambda: not is_alive(int(sleeper.read_text())))

    def test_the_end_of_a_program_signals_no_other_process_of_a_service(self):
        script = 'sleep 600 >&- 2>&- & kill -STOP $!; until grep -q stopped /proc/$!/status; do :; done; "$@"; grep State /proc/$!/status; kill -9 $!'

        _, state, _ = self.run_lock(self.name, "--", "true", prefix=["sh", "-c", script, "sh"], start_new_session=True)

        self.assertIn("stopped", state)

    def test_a_paused_owner_loses_the_lock_and_the_next_one_has_a_higher_fencing_token(self):
        with self.agent_of_short_sessions() as agent:
            holder, program = self.hold(agent=agent, then="echo $ROSTER_FENCE; exec sleep 60")
            holder.send_signal(signal.SIGSTOP)
            code, fence, _ = self.run_lock(self.name, "--", "sh", "-c", "echo $ROSTER_FENCE", agent=agent)
            holder.send_signal(signal.SIGCONT)
            out, _ = holder.communicate(timeout=30)
        self.assertEqual((code, holder.returncode), (0, 76))
        self.assertLess(int(out), int(fence))
        self.assertFalse(is_alive(program))

    def test_every_agent_can_list_and_break_locks_of_sessions(self):
        session = self.agent.put("/v1/session/create", {"Name": "deployer", "LockDelay": 0, "Checks": []}).json()["ID"]
        self.agent.put(f"/v1/kv/jobs/leader?acquire={session}", "host1")
        with Agent(connect=self.agent.coord) as other:
            self.agent.put(f"/v1/kv/jobs/other?acquire={session}", "host1")
            self.assertRegex(self.locks(agent=other), rf"/roster/kv/jobs/leader +{self.agent.node} .* deployer\n")
            broken = self.locks("break", "--yes", "/roster/kv/jobs/leader", agent=other)
            self.assertRegex(broken, "/roster/kv/jobs/leader.*/roster/kv/jobs/other")
            self.assertNotIn("jobs/leader", self.locks(agent=other))

    def test_a_full_queue_is_reported(self):
        from kazoo.client import KazooClient

        client = KazooClient(self.agent.coord)
        client.start()
        self.addCleanup(client.stop)
        client.ensure_path("/roster/queues/full")
        made = [client.create_async("/roster/queues/full/qn-", b"", sequence=True) for _ in range(10_000)]
        made[-1].get(timeout=60)

        with self.assertRaisesRegex(AssertionError, "429 .*10000"):
            self.agent.put("/v1/roster/queue/full", "one more")
        self.agent.request("DELETE", "/v1/roster/queue/full")
        self.agent.put("/v1/roster/queue/full", "one more")

    def test_errors_have_an_exit_code_and_a_message(self):
        self.assertEqual(self.run_lock(self.name, "--", "/no/such/program")[0], 127)
        code, _, err = self.run_lock("a/b", "--", "true")
        self.assertEqual(code, 2)
        self.assertIn('"a/b"', err)
        self.assertEqual(self.run_lock("--http-addr", "127.0.0.1:1", self.name, "--", "true")[0], 69)


class WithoutTheCore(unittest.TestCase):
    def test_an_agent_that_has_not_read_the_keys_calls_no_lock_free(self):
        agent = Agent(connect=f"127.0.0.1:{free_port()}").start(wait=False)
        self.addCleanup(agent.stop)
        agent.http_port = int(wait_until("it listens", lambda: re.search(r"\[http.server\] listening .* port=(\d+)", agent.log()))[1])

        for method in "GET", "DELETE":
            self.assertEqual(agent.request(method, "/v1/roster/locks/%2Froster%2Fkv%2Fbackup").status, 500, method)


@needs.root
class RightsBelowALock(WithAgent):
    """Programs that the user cannot kill: they must not run beside the next owner."""

    def setUp(self):
        super().setUp()
        self.directory.chmod(0o777)
        self.user = {"user": NOBODY, "group": NOBODY, "extra_groups": []}
        self.as_root = [self.copy("setpriv", 0o4755), "--reuid=0", "--clear-groups"]
        self.sleeper = self.copy("sleep", 0o755)
        if subprocess.run([*self.as_root, "true"], capture_output=True, **self.user).returncode != 0:
            self.skipTest("needs set-user-ID programs in /tmp")

    def copy(self, program, mode):
        path = self.directory / f"{program}-{self.name}"
        shutil.copy(shutil.which(program), path)
        path.chmod(mode)
        return str(path)

    def sleepers(self):
        return [link for link in pathlib.Path("/proc").glob("[0-9]*/exe") if self.is_sleeper(link)]

    def is_sleeper(self, link):
        with contextlib.suppress(OSError):
            return os.readlink(link) == self.sleeper

    def find_beside_the_next_owner(self, find_victim, script, **options):
        """Sends SIGKILL to a process of the owner. Returns how many processes of `script` are alive when the next owner starts."""
        with self.agent_of_short_sessions() as agent:
            holder, _ = self.hold(agent=agent, then=script, **options)
            wait_until("the sleeper runs", self.sleepers)
            os.kill(find_victim(holder.pid), signal.SIGKILL)
            code, out, err = self.run_lock(self.name, "--", "sh", "-c", f"ls -l /proc/[0-9]*/exe 2>&1 | grep -c {self.sleeper}; true",
                                           agent=agent)
        self.assertEqual(code, 0, err)
        return int(out)

    @staticmethod
    def guard_of(lock):
        guard, = pathlib.Path(f"/proc/{lock}/task/{lock}/children").read_text().split()
        return int(guard)

    def test_no_process_of_a_user_survives_a_killed_lock(self):
        script = f"{' '.join(self.as_root)} {self.sleeper} 60 || {self.sleeper} 60; true"
        self.assertEqual(self.find_beside_the_next_owner(lambda lock: lock, script, **self.user), 0)

    def test_a_user_with_cap_kill_can_start_programs_as_root(self):
        prefix = ["setpriv", f"--reuid={NOBODY}", "--clear-groups", "--inh-caps=+kill", "--ambient-caps=+kill"]
        program = [*self.as_root, "id", "-u"]
        self.assertEqual(self.run_lock(self.name, "--", *program, prefix=prefix)[:2], (0, "0\n"))
        script = " ".join([*self.as_root, self.sleeper, "60"])
        self.assertEqual(self.find_beside_the_next_owner(lambda lock: lock, script, prefix=prefix), 0)

    def test_no_process_of_a_user_survives_a_killed_guard(self):
        needs.packages("libcap2-bin")
        if subprocess.run(["setcap", "cap_net_raw+ep", self.sleeper], capture_output=True).returncode != 0:
            self.skipTest("needs file capabilities in /tmp")
        self.assertEqual(self.find_beside_the_next_owner(self.guard_of, f"exec {self.sleeper} 60", **self.user), 0)

    def test_no_process_that_root_started_as_another_user_survives_a_killed_guard(self):
        script = f"exec setpriv --reuid={NOBODY} --clear-groups {self.sleeper} 60"
        self.assertEqual(self.find_beside_the_next_owner(self.guard_of, script), 0)

    def test_a_set_user_id_program_of_a_user_is_rejected_before_it_starts(self):
        started = self.directory / "started"
        code, _, err = self.run_lock(self.name, "--", *self.as_root, "touch", str(started), **self.user)
        self.assertEqual((code, started.exists()), (127, False))
        self.assertIn("'sudo roster lock'", err)

    def test_root_can_start_programs_as_any_user_if_it_can_kill_them(self):
        program = [self.name, "--", "setpriv", f"--reuid={NOBODY}", "--clear-groups", "id", "-u"]
        self.assertEqual(self.run_lock(*program)[:2], (0, f"{NOBODY}\n"))
        without_kill = ["setpriv", "--bounding-set=-kill", "--inh-caps=-kill"]
        code, out, _ = self.run_lock(*program, prefix=without_kill)
        self.assertNotEqual(code, 0)
        self.assertEqual(out, "")


if __name__ == "__main__":
    cases.main()
