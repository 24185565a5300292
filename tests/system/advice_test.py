#!/usr/bin/python3
"""`roster status` says only what was seen, and its advice runs as printed on the host that prints it."""

import json
import shlex
import subprocess
import sys

import cases
import machines
from bare_hosts import BareHosts
from roster import wait_until

UDP_SERVICE = "import socket, time; s = socket.socket(type=socket.SOCK_DGRAM); s.bind(('', 5353)); time.sleep(600)"
SINK = '[[sink]]\nname = "edge"\nkind = "exec"\nservices = ["db"]\ncommand = ["/bin/false"]\n'


class Advice(BareHosts):
    count = 3

    def lines(self, host):
        status = json.loads(host.roster("status", "--json", fails=None).stdout)
        return [line for part in ("Wrong", "Notices", "Soon", "OnPurpose") for line in status[part]]

    def await_line(self, host, name, **fields):
        return wait_until(
            f"{host.name} shows {name} {fields}",
            lambda: next((line for line in self.lines(host) if line["Name"] == name and fields.items() <= line.items()), None),
            30,
            every=0.2,
        )

    def follow_all_advice(self, host):
        """Runs each command. One that ends a drain comes last, because it changes the list."""
        commands = {line["Next"] for line in self.lines(host)}
        self.assertTrue(commands)
        for command in sorted(commands, key=lambda command: "undrain" in command):
            program, *arguments = shlex.split(command)
            ran = host.run(host.binary if program == "roster" else program, *arguments)
            # A command that lists a problem may exit with 1. One that cannot run prints only its error.
            self.assertTrue(ran.returncode <= 1 and ran.stdout, f"{host.name}: {command}: {ran.stderr}")

    def put(self, host, path, body):
        host.run("curl", "-fsS", "-X", "PUT", f"127.0.0.1:8500/v1/agent/{path}", "-d", json.dumps(body), check=True)

    def test_servers_and_plain_members_can_follow_every_advice(self):
        server, member, sparing = self.hosts
        member.configure(SINK)
        sparing.configure('[catalog]\nfollow = "asked"\n')
        server.configure(SINK)
        for host in self.hosts:
            host.start()
        for host in (member, sparing):
            host.roster("join", server.invite())
        wait_until("all have joined", lambda: len(server.members()) == 3)
        member.roster("register", "--name", "db", "--port", "5432", "--check-tcp", "127.0.0.1:5432")
        member.roster("register", "--name", "api.v2", "--port", "80")

        for host in self.hosts:
            server.roster("expect", "--", "-it's missed", "2")
            server.roster("drain", "--node", "host3" if host is not sparing else "host1", "--wait", "0s")
            wait_until("it shows the drain", lambda host=host: any("undrain" in line["Next"] for line in self.lines(host)))
            for name in ("api.v2", "db", "-it's missed"):
                self.await_line(host, name)
            for owner in ("host1", "host2"):
                wait_until("it shows the sink", lambda host=host, owner=owner: any(
                    (line["Problem"], line["Host"]) == ("sink_failing", owner) for line in self.lines(host)), 30, every=0.2)
            self.follow_all_advice(host)
            wait_until("the drain has ended", lambda: not any("undrain" in line["Next"] for line in self.lines(server)))

        server.roster("expect", "billing", "1")
        self.await_line(member, "billing")
        server.kill()
        for host in (member, sparing):
            self.await_line(host, "core")
            self.follow_all_advice(host)

    def test_an_agent_that_has_never_had_a_core_gives_advice_that_runs(self):
        host = self.hosts[0]
        host.arguments += ["--coord-connect", "127.0.0.1:2181"]  # Nothing listens in its namespace.
        host.launch()
        wait_until("it answers", lambda: host.roster("status", fails=None).stdout)

        self.follow_all_advice(host)

    def test_a_cause_has_only_what_was_seen(self):
        host = self.hosts[0].start()
        host.run("ip", "route", "add", "unreachable", "192.0.2.0/24", check=True)
        service = self.enterContext(subprocess.Popen([*host.inside, sys.executable, "-c", UDP_SERVICE]))
        self.addCleanup(service.kill)

        self.put(host, "service/register", {"Name": "db", "Address": "192.0.2.1", "Port": 5432, "Check": {"TCP": "192.0.2.1:5432", "Interval": "1s"}})
        self.put(host, "service/register", {"Name": "dns", "Port": 5353, "Check": {"TTL": "1h"}})
        self.put(host, "check/update/service:dns", {"Status": "critical", "Output": "zone expired"})

        self.assertIn("no route to host", self.await_line(host, "db", Finding="port_blocked")["Why"])
        line = self.await_line(host, "dns", Finding="check_failed")
        self.assertEqual((line["Why"], line["Evidence"]), ("check service:dns: zone expired", []))


if __name__ == "__main__":
    machines.enter()
    cases.main()
