#!/usr/bin/python3
"""Real clients judge `roster status` and the alerts during faults and planned work. tests/bench/outages_bench.py is the long run."""

import os
import time
import unittest

import cases
import machines
import needs
from outage_hosts import running_site
from outage_script import Script
from systemd_host import SYSTEMD

SEED = int(os.environ.get("SEED", "1"))
STEPS = ("unit_on_loopback", "nginx_dead", "only_host_lost", "rolling_job", "push_to_all", "unit_restarted", "primary_changes", "pool_drained",
         "killed_without_majority")


@needs.root
class Outages(unittest.TestCase):
    def test_outages_are_named_and_planned_work_is_silent(self):
        with running_site() as site:
            script = Script(site, SEED, hasty=True)
            for kind in script.shuffled(STEPS):
                step, violations = script.play(kind)
                print(f"{time.monotonic() - step.history.begun:6.1f} s  {step.name}", flush=True)
                self.assertEqual(violations, [], step.name)


if __name__ == "__main__":
    machines.enter(*SYSTEMD, "nginx-light")
    cases.main()
