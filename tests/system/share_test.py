#!/usr/bin/python3
"""`roster share` and workers that speak HTTP: every part runs, none twice at a time, and only those move that must."""

import contextlib
import json
import os
import pathlib
import signal
import subprocess
import tempfile
import unittest

import cases
from lock_test import is_alive
from roster import BINARY, PATIENCE, Agent, wait_until

# The kernel's lock on a file finds out if a part runs twice.
BEGIN = """exec 9>"$0/lock.$ROSTER_PART"; flock -n 9 || echo $ROSTER_PART >>"$0/twice"
echo $ROSTER_PART $$ $ROSTER_FENCE >>"$0/started"; """
FOR_EVER = BEGIN + "exec sleep 600"


class WithWorkers(unittest.TestCase):
    limits = ""

    @classmethod
    def setUpClass(cls):
        home = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="roster-share-")))
        (home / "roster.toml").write_text(
            f'data_dir = "{home}/data"\n[dns]\nlisten = ["127.0.0.1:0"]\n[http]\nlisten = ["127.0.0.1:0"]\n'
            f'[coord]\nlisten = ["127.0.0.1:0"]\n{cls.limits}')
        cls.agent = cls.enterClassContext(Agent(config=home / "roster.toml"))

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="roster-share-")))
        self.name = self.id().rsplit(".", 1)[1]
        self.path = f"/v1/roster/shares/{self.name}"
        self.addCleanup(lambda: self.assertFalse((self.directory / "twice").exists()))

    def start(self, parts, *flags, script=FOR_EVER):
        worker = subprocess.Popen([BINARY, "share", self.name, "--parts", str(parts), *flags, "--http-addr",
                                   f"127.0.0.1:{self.agent.http_port}", "--", "sh", "-c", script, self.directory],
                                  start_new_session=True)
        self.addCleanup(worker.wait)
        self.addCleanup(worker.kill)
        return worker

    def starts(self):
        """Returns the part, process and fence of every start so far."""
        with contextlib.suppress(FileNotFoundError):
            return [tuple(map(int, line.split())) for line in (self.directory / "started").read_text().splitlines()]
        return []

    def running(self):
        return {part: pid for part, pid, _ in self.starts() if is_alive(pid)}

    def plan(self):
        reply = self.agent.get(self.path)
        return {worker["PID"]: set(worker["Parts"]) for worker in reply.json()["Workers"]} if reply.status == 200 else {}

    def await_plan(self, *sizes):
        """Waits until the workers have so many parts, and these run."""
        def settled():
            plan = self.plan()
            return sorted(map(len, plan.values())) == sorted(sizes) and set(self.running()) == set().union(*plan.values()) and plan
        return wait_until(f"the workers run {sizes} parts", settled, 30)

    def ask(self, **body):
        return self.agent.put(self.path, body).json()


class Shares(WithWorkers):
    def test_only_the_parts_move_that_must(self):
        workers = [self.start(12) for _ in range(3)]
        self.await_plan(4, 4, 4)
        before = self.running()

        newcomer = self.start(12)
        plan = self.await_plan(3, 3, 3, 3)
        wait_until("its own parts have moved", lambda: {part for part, _ in self.running().items() - before.items()} == plan[newcomer.pid])

        before = self.running()
        workers[0].terminate()
        self.assertEqual(workers[0].wait(60), -signal.SIGTERM)
        self.await_plan(4, 4, 4)
        self.assertEqual({part for part, _ in self.running().items() - before.items()}, plan[workers[0].pid])

    def test_each_part_of_a_job_is_done_once(self):
        script = BEGIN + 'until [ -e "$0/go" ]; do sleep 0.1; done'
        workers = [self.start(60, "--at-once", "2", script=script) for _ in range(3)]
        self.await_plan(2, 2, 2)
        (self.directory / "go").touch()
        self.assertEqual([worker.wait(60 * PATIENCE) for worker in workers], [0, 0, 0])
        self.assertEqual(sorted(part for part, *_ in self.starts()), list(range(60)))
        self.assertEqual(self.agent.get(self.path).status, 404)

    def test_jobs_shows_the_parts_and_their_progress(self):
        def jobs(*flags):
            return subprocess.run([BINARY, "jobs", *flags, "--http-addr", f"127.0.0.1:{self.agent.http_port}"],
                                  capture_output=True, text=True, check=True).stdout

        def progress():
            return {one["Name"]: (one["Percent"], one["State"]) for one in json.loads(jobs("--json"))["Progress"]}

        worker = self.start(2, script=BEGIN + f'{BINARY} jobs progress 40; until [ -e "$0/go" ]; do sleep 0.1; done')
        names = [f"share/{self.name}/{part}" for part in (0, 1)]
        wait_until("both report", lambda: progress() == dict.fromkeys(names, (40, "running")), every=0.1)
        self.assertRegex(jobs(), rf"pid {worker.pid} .* 40% +0-1\n")
        self.assertIn(self.name, [share["Name"] for share in json.loads(jobs("--json"))["Shares"]])
        (self.directory / "go").touch()
        wait_until("both are done", lambda: [state for _, state in progress().values()] == ["done"] * 2, every=0.1)

    def test_a_job_goes_on_where_it_was_stopped(self):
        self.assertEqual(self.start(5, "--at-once=1", "--attempts=1", script=BEGIN + "[ $ROSTER_PART != 3 ] || exit 9").wait(60), 9)
        self.assertEqual(self.agent.get(self.path).json()["Done"], 3)
        self.assertEqual(self.start(5, "--at-once=1", script=BEGIN).wait(60), 0)
        self.assertEqual([part for part, *_ in self.starts()], [0, 1, 2, 3, 3, 4])

    def test_one_worker_does_not_start_ten_thousand_programs(self):
        self.start(10_000, "--at-once", "20")
        self.await_plan(20)
        self.assertEqual(self.agent.get(self.path).json()["Waiting"], 9_980)
        self.assertEqual(self.start(9_999).wait(60), 1)
        self.assertEqual(self.agent.request("DELETE", self.path).status, 409)

    def test_a_program_that_ignores_its_signal_is_killed_before_its_part_moves(self):
        self.start(2, "--stop-timeout", "300ms", script="trap '' TERM; " + FOR_EVER)
        self.await_plan(2)
        self.start(2)
        self.await_plan(1, 1)

    def test_a_killed_guard_takes_only_its_own_part_along(self):
        worker = self.start(3)
        self.await_plan(3)
        before = self.running()
        os.kill(int(pathlib.Path(f"/proc/{worker.pid}/task/{worker.pid}/children").read_text().split()[0]), signal.SIGKILL)
        wait_until("its part runs again", lambda: len(self.starts()) > 3 and len(self.running()) == 3)
        self.assertEqual(len(self.running().items() & before.items()), 2)

    def test_an_application_shares_the_work_over_http(self):
        reply = self.ask(Parts=4, Name="indexer")
        self.assertEqual([one["Part"] for one in reply["Run"]], [0, 1, 2, 3])
        worker = self.start(4, script=BEGIN)

        def asked(**body):
            nonlocal reply
            reply = self.ask(Ticket=reply["Ticket"], **body)
            return [one["Part"] for one in reply["Run"]]

        wait_until("two parts are to stop", lambda: asked(Running=[0, 1, 2, 3]) == [0, 1])
        self.assertEqual(self.starts(), [])
        wait_until("the other worker has done them", lambda: asked(Running=[0, 1]) and self.agent.get(self.path).json()["Done"] == 2)
        self.assertEqual(asked(Running=[], Done=[0, 1]), [])
        self.assertTrue(reply["Finished"])
        self.assertEqual(worker.wait(60), 0)
        self.assertEqual(self.agent.request("PUT", self.path, {"Ticket": reply["Ticket"], "Running": []}).status, 410)

    def test_an_application_keeps_its_parts_while_the_agent_restarts(self):
        first = self.ask(Parts=2)
        self.agent.kill()
        self.agent.log_path.unlink()
        self.agent.start()
        self.assertEqual(self.ask(Ticket=first["Ticket"], Running=[0, 1])["Run"], first["Run"])


class Failures(WithWorkers):
    limits = 'session_timeout = "4s"\n[coord.limits]\nsession_timeout_max = "4s"\ntick = "500ms"\n'

    def test_the_parts_of_a_killed_worker_and_of_a_silent_application_go_on(self):
        self.ask(Parts=6, AtOnce=2)
        first = self.start(6)
        wait_until("the first has parts", self.running)
        second = self.start(6)
        first.kill()
        self.assertEqual(list(self.await_plan(6)), [second.pid])

    def test_a_paused_worker_loses_its_parts_and_comes_back(self):
        paused, _ = self.start(4), self.start(4)
        self.await_plan(2, 2)
        paused.send_signal(signal.SIGSTOP)  # Its programs go on until their guards kill them.
        self.assertNotIn(paused.pid, self.await_plan(4))
        paused.send_signal(signal.SIGCONT)
        self.await_plan(2, 2)
        for part in range(4):
            fences = [fence for started, _, fence in self.starts() if started == part]
            self.assertEqual(fences, sorted(fences))

    def test_programs_stop_without_the_core_and_start_again_with_it(self):
        self.start(2, script="trap '' TERM; " + FOR_EVER)
        self.await_plan(2)
        self.agent.process.send_signal(signal.SIGSTOP)
        try:
            wait_until("nothing runs", lambda: not self.running())
        finally:
            self.agent.process.send_signal(signal.SIGCONT)
        self.await_plan(2)


if __name__ == "__main__":
    cases.main()
