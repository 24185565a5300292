#!/usr/bin/python3
"""Every host of a cluster can ask the others for their load, memory, disks and clock, and for the clients of a service."""

import json
import signal
import subprocess
import sys

import cases
import machines
from bare_hosts import BareHosts
from roster import pause, wait_until

# Listens on the first address, connects to each of the others, and holds all until its input ends.
CONNECT = """import socket, sys
listener = socket.create_server((sys.argv[1], 8080))
held = [socket.create_connection((address, 8080)) for address in sys.argv[2:]]
print(flush=True)
sys.stdin.read()"""


class HostFacts(BareHosts):
    count = 3

    def facts(self, at, *names):
        """Returns what the hosts say, by name, as `at` shows it."""
        ran = at.roster("members", "--json", *(names or ["--load"]), fails=None)
        return {facts["Node"]: facts for facts in json.loads(ran.stdout)["Hosts"]} if ran.stdout else {}

    def connect(self, host, listen, *to):
        program = self.enterContext(subprocess.Popen([*host.inside, sys.executable, "-c", CONNECT, listen, *to],
                                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.assertEqual(program.stdout.readline(), b"\n")

    def clients(self, at):
        rows = json.loads(at.roster("services", "web", "--clients", "--json", fails=None).stdout or "{}").get("Clients", [])
        return [(row["Node"], row["User"], row["Connections"]) for row in rows]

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

        self.connect(first, first.address)
        self.connect(server, "127.0.0.1", first.address, "127.0.0.1")
        self.connect(member, "127.0.0.1", first.address, first.address, first.address, "127.0.0.1")  # Its loopback has no instance.
        first.roster("register", "--name", "web", "--port", "8080")
        server.roster("register", "--name", "web", "--port", "8080", "--address", "127.0.0.1")
        for host in self.hosts:
            wait_until(f"{host.name} lists the clients", lambda host=host: self.clients(host) == [("host2", "root", 2), ("host3", "root", 3)])
        self.assertRegex(member.roster("services", "web", "--clients").stdout, r"host3 .* root +3")
        self.assertEqual(first.roster("services", "db", "--clients", fails=True).returncode, 4)

        pause(member.process)  # It is still a member, but says nothing.
        self.assertIn("host3", first.refusal("services", "web", "--clients"))
        self.assertIn("no answer", first.refusal("members", "host3"))
        member.process.send_signal(signal.SIGCONT)
        self.assertIn("No agent runs", first.refusal("members", "host7"))


if __name__ == "__main__":
    machines.enter()
    cases.main()
