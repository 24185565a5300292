#!/usr/bin/python3
"""Without the core, a host answers from what it sees. With `close_hung`, it closes the connections to a frozen program."""

import pathlib
import signal
import time

import cases
import close_dead_test
import machines
from close_dead_test import ECHO, RESET, said
from readings import ask
from roster import PATIENCE, SHORT_SESSION, wait_until

# Connects to the address until it is stopped, with a socket that blocks or one that does not.
KNOCK = """import socket, sys, time
print(flush=True)
while True:
    with socket.socket() as client:
        client.settimeout(None if sys.argv[2] == "blocking" else 1.5)
        client.connect_ex((sys.argv[1], 8080))
    time.sleep(0.05)
"""


class WithoutTheCore(close_dead_test.ThreeHosts):
    """Each host has an instance of web. The third has the core, which the tests kill. No host has [connections]."""

    def setUp(self):
        super().setUp()
        self.own = self.start(self.here.inside, ECHO)
        self.spare.configure('[coord]\nlisten = ["0.0.0.0:2181"]\n')
        self.here.configure(f'[coord]\nconnect = "{self.spare.address}:2181"\nsession_timeout = "{SHORT_SESSION}"\n')
        self.there.configure(f'[coord]\nconnect = "{self.spare.address}:2181"\n')
        for host in reversed(self.hosts):
            host.start()
            host.roster("register", "--name", "web", "--port", "8080")
        for host in self.here, self.there:
            registrations = pathlib.Path(host.data, "registrations.json")
            wait_until(f"{host.name} has seen its listener", lambda file=registrations: '"portWasOpen":true' in file.read_text())
            self.answers(host, *self.hosts)

    def answers(self, host, *instances):
        def by_http():
            return sorted(entry["Node"]["Address"] for entry in ask(host, "/v1/health/service/web?passing&stale") or [])

        wanted = sorted(one.address for one in instances)
        wait_until(f"{host.name} answers with {wanted}", lambda: host.addresses("web") == wanted == by_http(), every=0.1)

    def test_a_killed_program_leaves_the_answers_of_its_host_and_of_hosts_whose_clients_fail(self):
        self.spare.kill()
        self.server.kill()

        self.answers(self.there, self.here, self.spare)
        self.answers(self.here, *self.hosts)  # Its clients are well.
        self.start(self.here.inside, KNOCK, self.there.address, "blocking")
        self.answers(self.here, self.here, self.spare)

        self.start(self.there.inside, ECHO)
        for host in self.here, self.there:
            self.answers(host, *self.hosts)

    def test_a_host_that_is_cut_off_keeps_its_last_answer_and_all_agree_afterwards(self):
        machines.run("ip", "link", "set", self.here.machine.port, "nomaster")
        clients = [self.start(self.here.inside, KNOCK, host.address, "waiting") for host in (self.there, self.spare)]
        self.answers(self.here, self.here)
        self.own.kill()
        self.answers(self.here, self.there, self.spare)

        for client in clients:
            client.kill()
        machines.run("ip", "link", "set", self.here.machine.port, "master", "switch")
        self.start(self.here.inside, ECHO)

        for host in self.hosts:
            self.answers(host, *self.hosts)

    def test_a_drain_works_on_its_host_at_once_and_on_the_others_later(self):
        self.spare.kill()

        self.assertEqual(self.here.roster("drain", "web", "--yes", fails=True).returncode, 75)

        self.answers(self.here, self.there, self.spare)
        self.spare.start()
        self.answers(self.there, self.there, self.spare)


class Frozen(close_dead_test.ThreeHosts):
    def test_connections_to_a_hung_instance_are_closed_after_a_while(self):
        self.here.configure(f'[coord]\nlisten = ["0.0.0.0:2181"]\n[connections]\nclose_hung = "2s"\ncgroup = "/{self.group.name}"\n')
        probe = "exec 3<>/dev/tcp/127.0.0.1/8080; echo >&3; read <&3"
        self.there.configure(f"""[coord]\nconnect = "{self.here.address}:2181"\n[checks]\nenable_local_script_checks = true
[[service]]\nname = "web"\nport = 8080\n[[service.check]]\nargs = ["bash", "-c", "{probe}"]\ninterval = "500ms"\ntimeout = "2s"\n""")
        self.here.start(), self.there.start()
        self.register(self.spare)
        wait_until("it is answered", lambda: self.there.address in self.here.addresses("web"))
        waiting = self.client("idle")

        frozen = time.monotonic()
        self.server.send_signal(signal.SIGSTOP)

        self.assertIn(said(waiting, 15 * PATIENCE), RESET)
        self.assertGreater(time.monotonic() - frozen, 4, "it waits for two further checks")


if __name__ == "__main__":
    machines.enter("curl", "bind9-dnsutils")
    cases.main()
