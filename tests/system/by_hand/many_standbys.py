#!/usr/bin/python3
"""The largest cluster: 25 invited servers become five voters and twenty stand-bys, which take the agents.

Run it by hand: it starts 35 agents.

    ROSTER_BINARY=$PWD/build/release/roster tests/system/by_hand/many_standbys.py -v
"""

import collections
import json
import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

import machines
from bare_hosts import BareHosts
from roster import wait_until


class ManyStandBys(BareHosts):
    count = 35

    def state(self):
        """Counts the connected servers of each role, and the agents that they have beside their own."""
        ran = self.hosts[0].roster("servers", "--json", fails=None)
        counts = collections.Counter()
        for server in json.loads(ran.stdout)["Servers"] if ran.returncode == 0 else []:
            counts[server["Role"]] += server["Connected"]
            counts["agents of " + server["Role"]] += server["Agents"] - 1
        return counts

    def test_twenty_stand_bys_take_all_agents(self):
        first = self.hosts[0].start()
        for host in self.hosts[1:25]:
            host.start().roster("join", first.invite("--server"))
        token = first.invite("--hosts", "10")
        for host in self.hosts[25:]:
            host.start().roster("join", token)
        wanted = {"voter": 5, "stand-by": 20, "agents of voter": 0, "agents of stand-by": 10}
        wait_until("the stand-bys have the agents", lambda: self.state() == wanted, 60, every=1)

        for host in self.hosts[:25]:
            host.stop()
            host.start()
            wait_until(f"{host.name} is back", lambda host=host: host.roster("kv", "put", "a", "b", fails=None).returncode == 0, 60)

        wait_until("all is as before", lambda: self.state() == wanted, 90, every=1)
        self.assertEqual([host.name for host in self.hosts[25:] if "session expired" in host.log()], [])
        print(first.roster("servers").stdout)


if __name__ == "__main__":
    machines.enter()
    unittest.main()
