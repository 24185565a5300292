#!/usr/bin/python3
"""`roster run --env` gives a program the values of keys, and restarts it or sends a signal when they change."""

import subprocess
import tempfile
import signal
import unittest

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


if __name__ == "__main__":
    cases.main()
