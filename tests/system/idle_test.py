#!/usr/bin/python3
"""An agent that has joined a cluster and has nothing to do sleeps, and holds little memory. It still answers afterwards."""

import pathlib
import unittest

import cases
import machines
import needs
from installed_hosts import installed_hosts
from readings import anonymous_mb, count_wakes, read_process_status
from roster import wait_until
from systemd_host import SYSTEMD


@needs.root
class IdleAgent(unittest.TestCase):
    def test_only_its_own_thread_wakes_and_it_answers_after_its_sleep(self):
        with installed_hosts(2) as (server, host):
            host.roster("join", server.invite())
            host.roster("register", "--name", "web", "--port", "80")
            wait_until("it is answered", lambda: host.addresses("web"))
            pid = host.find_agent()
            # A sanitizer has memory and threads of its own, and the counts of gcov take 10 MB.
            program = pathlib.Path(f"/proc/{pid}/exe").read_bytes()
            is_instrumented = any(name in program for name in (b"libasan.so", b"libtsan.so", b".gcda"))
            own_thread = pathlib.Path(f"/proc/{pid}/task/{pid}")

            def count_own_wakes():
                return read_process_status(own_thread, "voluntary_ctxt_switches")

            # The agent's thread is the clock: it lists the listeners up to ten times a second.
            def others_sleep():
                own = count_own_wakes()
                others = count_wakes(pid) - own
                wait_until("it has listed the listeners", lambda: count_own_wakes() >= own + 20)
                return count_wakes(pid) - count_own_wakes() == others

            if not is_instrumented:
                wait_until("no other thread wakes", others_sleep)
                self.assertLess(anonymous_mb(pid), 7)
            self.assertEqual(host.addresses("web"), [host.address])
            self.assertEqual(host.members(), [server.name, host.name])

            # The DNS workers must wake for a stop, although their socket stays open for the next agent.
            host.run("systemctl", "stop", "roster")
            self.assertEqual(host.run("systemctl", "show", "-P", "Result", "roster").stdout, "success\n")


if __name__ == "__main__":
    machines.enter(*SYSTEMD)
    cases.main()
