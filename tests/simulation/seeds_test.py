#!/usr/bin/env python3
"""A minute of fixed seeds. tests/simulate plays others."""

import os
import unittest

import cases
from search import list_new, plan_seed, search

PROGRAM = os.environ["FLEET_SIMULATOR"]
SEEDS = [seed for seed in range(1, 15) if sum(hosts for hosts, _ in plan_seed(seed).sites) <= 5]  # A large fleet takes a minute by itself.


class Seeds(unittest.TestCase):
    def test_no_history_has_a_new_violation(self):
        outcomes = dict(search(SEEDS, PROGRAM))

        self.assertEqual(sorted(outcomes), SEEDS)
        self.assertEqual({f"tests/simulate --seed {seed}": list_new(outcome)[0].evidence for seed, outcome in outcomes.items() if list_new(outcome)}, {})


if __name__ == "__main__":
    cases.main()
