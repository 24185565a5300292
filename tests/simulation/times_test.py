#!/usr/bin/env python3
"""With default settings and a single fault, Roster keeps every stated time, without any grace."""

import math
import os
import unittest

import cases
from guarantees import DEFAULTS, TABLE
from times import HISTORIES, measure

PROGRAM = os.environ["FLEET_SIMULATOR"]


class Times(unittest.TestCase):
    def test_each_row_with_a_time_has_a_history(self):
        timed = [row for row, cells in TABLE.items() if any(DEFAULTS.time(row, column) < math.inf for column in cells)]

        self.assertEqual(list(HISTORIES), timed)

    def test_each_history_keeps_its_times(self):
        for row, history in HISTORIES.items():
            with self.subTest(row):
                times = measure(history, PROGRAM)
                self.assertEqual(history.list_late(times), [], f"measured {times}, stated {history.list_limits()}")
                self.assertEqual(times.get("dns") == 0, row == "planned", "a fault that no client notices shows nothing")

    def test_slower_agents_are_noticed(self):
        for row, slower, late in (("ended", {"ttl": 15}, ["dns"]), ("ill", {"check": 5}, ["dns", "virtual", "balancer", "status"]),
                                  ("down", {"session": 4}, ["status"])):
            with self.subTest(row):
                self.assertEqual(HISTORIES[row].list_late(measure(HISTORIES[row], PROGRAM, **slower)), late)


if __name__ == "__main__":
    cases.main()
