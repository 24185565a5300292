#!/usr/bin/python3
"""A cluster of three agents on a slow or lossy network, while clients write.

At the end of each test, all three must have every acknowledged write, and their DNS answers must agree.
"""

import cases
import machines
from three_machines import ThreeMachines


class BadNetwork(ThreeMachines):
    def test_with_10_percent_packet_loss(self):
        with self.load() as load:
            for machine in self.switch.machines:
                machine.lose(10)
            self.wait_for_writes(load, 300, 60)
            self.heal()

    def test_with_200_ms_delay(self):
        with self.load() as load:
            for machine in self.switch.machines:
                machine.delay(0.1)
            self.wait_for_writes(load, 30, 60)
            self.heal()


if __name__ == "__main__":
    machines.enter()
    cases.main()
