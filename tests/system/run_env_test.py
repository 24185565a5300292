#!/usr/bin/python3
"""`roster run --env` gives a program the values of keys, and restarts it or sends a signal when they change."""

import json
import os
import pathlib
import subprocess
import tempfile
import signal
import socket
import unittest

from kazoo.client import KazooClient

import cases
from roster import BINARY, PATIENCE, Agent, wait_until

PROGRAM = """
import os, signal
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGHUP})
print(os.environ["COLOR"], os.environ["SIZE"], flush=True)
while True:
    signal.sigwait({signal.SIGHUP})
    print("signal", flush=True)
"""


class RunWithKeys(unittest.TestCase):
    def start(self, *flags):
        self.agent = self.enterContext(Agent())
        self.agent.put("/v1/kv/app/color", "blue")
        self.agent.put("/v1/kv/app/size", "1")
        self.output = self.enterContext(tempfile.NamedTemporaryFile("r"))
        with open(self.output.name, "a") as output:
            self.runner = subprocess.Popen([BINARY, "run", "--http-addr", f"127.0.0.1:{self.agent.http_port}", "--env", "COLOR=app/color",
                                            "--env", "SIZE=app/size", *flags, "--", "python3", "-c", PROGRAM], stdout=output, stderr=output)
        self.addCleanup(self.runner.wait)
        self.addCleanup(self.runner.terminate)
        self.expect("blue 1")

    def said(self):
        self.output.seek(0)
        return self.output.read()

    def expect(self, *lines):
        wait_until(f"it prints {lines}", lambda: tuple(line for line in self.said().splitlines() if "roster" not in line) == lines)

    def test_a_change_restarts_the_program_with_its_service(self):
        self.start("--name", "app", "--port", "81")
        self.agent.put("/v1/kv/app/color", "blue")
        self.agent.put("/v1/kv/app/size", "2")
        self.expect("blue 1", "blue 2")
        wait_until("it serves again", lambda: self.agent.healthy_ports("app") == [81])

        self.runner.terminate()
        self.assertEqual(self.runner.wait(15 * PATIENCE), -signal.SIGTERM)
        self.assertEqual(self.agent.healthy_ports("app"), [])

    def test_a_program_that_listened_is_out_until_it_listens_again(self):
        with socket.create_server(("127.0.0.1", 0)) as listener:
            port = listener.getsockname()[1]
            self.start("--name", "app", "--port", str(port))
            wait_until("it serves", lambda: self.agent.healthy_ports("app") == [port])
        wait_until("its port was seen to close", lambda: not self.agent.healthy_ports("app"))

        self.agent.put("/v1/kv/app/size", "2")
        self.expect("blue 1", "blue 2")

        wait_until("it is registered", lambda: self.agent.get("/v1/catalog/service/app").json())
        self.assertEqual(self.agent.healthy_ports("app"), [])
        with socket.create_server(("127.0.0.1", port)):
            wait_until("it serves again", lambda: self.agent.healthy_ports("app") == [port])

    def test_a_key_that_is_deleted_keeps_its_value(self):
        self.start()
        self.agent.request("DELETE", "/v1/kv/app/color")
        wait_until("it warns", lambda: "app/color" in self.said())
        self.agent.put("/v1/kv/app/size", "2")
        self.expect("blue 1", "blue 2")
        self.agent.put("/v1/kv/app/color", "red")
        self.expect("blue 1", "blue 2", "red 2")

    def test_a_signal_is_sent_instead(self):
        self.start("--signal", "HUP")
        self.agent.put("/v1/kv/app/color", "red")
        self.expect("blue 1", "signal")


class OneAtATime(unittest.TestCase):
    """Three programs of one service on two hosts. The color "bad" ends a program."""

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.near = self.enterContext(Agent("--node", "near"))
        self.far = far = self.enterContext(Agent("--node", "far", connect=self.near.coord))
        self.set("blue")
        wait_until("both have the key", lambda: far.get("/v1/kv/color").status == 200)
        self.runners = [self.start(agent, port) for agent, port in ((self.near, 81), (far, 82), (far, 83))]
        wait_until("all serve", lambda: self.near.healthy_ports("app") == [81, 82, 83] and len(self.starts("blue")) == 3)

    def start(self, agent, port, *flags):
        program = f'echo "$COLOR $(date +%s.%N)" >>{self.folder}/starts; test "$COLOR" != bad || exit 3; exec sleep 600'
        with open(self.folder / "said", "a") as said:
            runner = subprocess.Popen([BINARY, "run", "--http-addr", f"127.0.0.1:{agent.http_port}", "--name", "app", "--port", str(port),
                                       "--env", "COLOR=color", *flags, "--", "sh", "-c", program], stderr=said)
        self.addCleanup(runner.wait)
        self.addCleanup(runner.terminate)
        return runner

    def set(self, color):
        self.near.put("/v1/kv/color", color)

    def overview(self):
        return self.near.get("/v1/roster/overview").body.decode()

    def starts(self, color):
        """Returns when programs started with this color."""
        lines = (self.folder / "starts").read_text().splitlines() if (self.folder / "starts").exists() else []
        return [float(line.split()[1]) for line in lines if line.startswith(color)]

    def test_a_bad_value_stops_at_the_first_program_and_a_corrected_one_goes_on(self):
        self.set("bad")
        wait_until("one has died", lambda: 3 in [runner.poll() for runner in self.runners])
        (dead,) = [port for port, runner in zip((81, 82, 83), self.runners, strict=True) if runner.poll()]
        wait_until("status says who waits", lambda: self.overview().count(f"app-{dead}@") == 2, 30)
        wait_until("its permit has ended", lambda: f"restart of app-{dead}" not in self.overview(), 30)
        cause = "exit code 3 after a change of the key color"
        wait_until("status names the key",
                   lambda: [line["Instance"] for line in json.loads(self.overview())["Wrong"] if cause in line["Why"]] == [f"app-{dead}"])
        self.assertEqual(len(self.starts("bad")), 1)
        self.assertIn(f"waits: app-{dead}@", (self.folder / "said").read_text())

        self.set("green")
        first, second = wait_until("the others have restarted", lambda: len(starts := self.starts("green")) == 2 and starts, 30)
        self.assertGreater(second - first, 2.5)
        self.start(self.near if dead == 81 else self.far, dead)
        wait_until("the failed one is replaced", lambda: dead in self.near.healthy_ports("app"))

    def test_the_survivor_of_a_failure_stays_and_its_restart_fails_until_the_next_change(self):
        def failures():
            return [line["Name"] for line in self.near.get("/v1/roster/overview").json()["Wrong"] if line.get("Problem") == "restart_failed"]

        survivor = self.start(self.near, 84, "--restart-wait", "1s")
        wait_until("four serve", lambda: len(self.near.healthy_ports("app")) == 4 and len(self.starts("blue")) == 4)
        for runner in self.runners[:2]:
            runner.terminate()
        wait_until("two serve", lambda: self.near.healthy_ports("app") == [83, 84])
        pid = self.runners[2].pid
        os.kill(int(pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text()), signal.SIGKILL)
        tree = KazooClient(self.near.coord)
        tree.start()
        self.addCleanup(tree.stop)
        wait_until("the master has seen the loss", lambda: tree.exists("/roster/expected/app") and json.loads(
            tree.get("/roster/expected/app")[0]).get("lostOn") == "far")

        self.set("green")
        wait_until("the restart has failed", lambda: failures() == ["app"])
        self.start(self.near, 85, "--force")
        wait_until("another serves", lambda: self.near.healthy_ports("app") == [84, 85] and self.starts("green"))
        self.assertEqual((survivor.poll(), failures(), len(self.starts("green"))), (None, ["app"], 1))

        self.set("red")
        wait_until("the failure is over", lambda: not failures())

    def test_a_program_is_drained_before_it_stops_and_serves_again(self):
        self.set("green")
        wait_until("one is drained", lambda: len(self.near.healthy_ports("app")) == 2)
        self.assertEqual(len(self.near.get("/v1/catalog/service/app").json()), 3)
        self.assertEqual(self.starts("green"), [])
        wait_until("it serves again", lambda: self.starts("green") and len(self.near.healthy_ports("app")) == 3)


if __name__ == "__main__":
    cases.main()
