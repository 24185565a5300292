#!/usr/bin/python3
"""Every host of a cluster can ask the others for their load, memory, disks and clock."""

import json
import signal

import cases
import machines
from bare_hosts import BareHosts
from roster import pause, wait_until


class HostFacts(BareHosts):
    count = 3

    def facts(self, at, *names):
        """Returns what the hosts say, by name, as `at` shows it."""
        ran = at.roster("members", "--json", *(names or ["--load"]), fails=None)
        return {facts["Node"]: facts for facts in json.loads(ran.stdout)["Hosts"]} if ran.stdout else {}

    def test_servers_and_plain_members_ask_everybody(self):
        first, server, member = (host.start() for host in self.hosts)
        wait_until("a host alone speaks for itself", lambda: list(self.facts(first, "host1")) == ["host1"])
        server.roster("join", first.invite("--server"))
        member.roster("join", first.invite())
        names = ["host1", "host2", "host3"]
        for host in self.hosts:
            wait_until(f"{host.name} knows all", lambda host=host: host.members() == names)

        for host in self.hosts:
            wait_until(f"all answer {host.name}", lambda host=host: sorted(self.facts(host)) == names)
            for name in names:
                facts = wait_until(f"{name} answers {host.name}", lambda host=host, name=name: self.facts(host, name).get(name))
                self.assertGreater(facts["MemoryBytes"], facts["FreeMemoryBytes"])
                self.assertGreater(facts["UptimeSeconds"], 0)
        self.assertIn("host2", first.roster("members", "host2").stdout)

        pause(member.process)  # It is still a member, but says nothing.
        self.assertIn("no answer", first.refusal("members", "host3"))
        member.process.send_signal(signal.SIGCONT)
        self.assertIn("No agent runs", first.refusal("members", "host7"))


if __name__ == "__main__":
    machines.enter()
    cases.main()
