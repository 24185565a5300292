#!/usr/bin/python3
"""A host notices that an instance is silent, and closes its programs' connections to dead instances, but no others."""

import json
import os
import pathlib
import select
import signal
import subprocess
import sys

import cases
import machines
import needs
from bare_hosts import BareHosts
from roster import PATIENCE, wait_until

ECHO = """import signal, socket, threading
def echo(connection):
    while data := connection.recv(100):
        connection.send(data)
server = socket.create_server(("", 8080))
signal.signal(signal.SIGINT, lambda *_: server.close())
print(flush=True)
try:
    while True:
        threading.Thread(target=echo, args=[server.accept()[0]]).start()
except OSError:
    print(flush=True)
"""
# Says when it has begun, and the name of the error that ends it. A "busy" one asks ten times a second on each connection.
CLIENT = """import errno, select, socket, sys, time
address, mode, count = sys.argv[1:]
try:
    if mode == "connecting":
        print(flush=True)
    connections = [socket.create_connection((address, 8080)) for _ in range(int(count))]
    print(flush=True)
    while mode == "busy":
        for connection in connections:
            connection.send(b"?")
        for _ in range(10):
            for connection in select.select(connections, [], [], 0)[0]:
                connection.recv(100)
            time.sleep(0.01)
    connections[0].recv(100)
except OSError as error:
    print(errno.errorcode[error.errno], flush=True)
"""
FILL_QUEUE = """import socket
try:
    while True:
        socket.create_connection(("127.0.0.1", 8080), timeout=0.2)
except TimeoutError:
    print(flush=True)
"""
RESET = ("ECONNRESET", "EPIPE")
# `ip netns exec` hides the control groups.
WITH_GROUPS = 'mount --bind /run/groups /sys/fs/cgroup && exec "$@"'


def said(process, seconds):
    """Returns the next line of the process, or None."""
    return process.stdout.readline().decode().strip() if select.select([process.stdout], [], [], seconds)[0] else None


class ThreeHosts(BareHosts):
    """The first host has the core and the clients. The second has an instance of web, and an agent. The third has only an instance."""

    count = 3

    def setUp(self):
        super().setUp()
        self.here, self.there, self.spare = self.hosts[:3]
        self.group = self.make_group()
        self.here.inside += ["sh", "-c", WITH_GROUPS, "sh"]
        self.enter_group = ["sh", "-c", f'echo 0 >{self.group}/below/cgroup.procs && exec "$@"', "sh"]
        self.addCleanup(lambda: [host.kill() for host in self.hosts])  # before the group is removed
        self.server = self.start(self.there.inside, ECHO)
        self.spare_server = self.start(self.spare.inside, ECHO)

    def start_here(self, coord='listen = ["0.0.0.0:2181"]\nsession_timeout = "1s"'):
        self.here.configure(f'[coord]\n{coord}\n[connections]\nclose_dead = true\ncgroup = "/{self.group.name}"\n')
        self.here.start()

    def make_group(self):
        root = pathlib.Path("/run/groups")
        root.mkdir(exist_ok=True)
        if not root.is_mount() and subprocess.run(["mount", "-t", "cgroup2", "none", root], capture_output=True).returncode != 0:
            self.skipTest(needs.NAMESPACES)
        group = root / self.directory.name
        (group / "below").mkdir(parents=True)
        self.addCleanup(group.rmdir)
        self.addCleanup((group / "below").rmdir)
        return group

    def start(self, inside, program, *arguments):
        process = self.enterContext(subprocess.Popen([*inside, sys.executable, "-c", program, *arguments], stdout=subprocess.PIPE, bufsize=0))
        self.addCleanup(process.kill)
        self.assertEqual(said(process, 30), "")
        return process

    def client(self, mode, count=1, is_in_group=True, inside=None):
        enter = self.enter_group if is_in_group else []
        return self.start([*enter, *(inside or self.here.inside)], CLIENT, self.there.address, mode, str(count))

    def register(self, *hosts, service="web"):
        """Registers the instances at the first host, so that they stay in the answers whatever happens."""
        for host in hosts:
            entry = {"Node": f"of-{host.name}", "Address": host.address, "Service": {"Service": service, "Port": 8080}}
            self.here.run("curl", "-sf", "-XPUT", "-d", json.dumps(entry), "localhost:8500/v1/catalog/register", check=True)
        wait_until("they are answered", lambda: {host.address for host in hosts} <= set(self.here.addresses(service)))

    def deregister(self):
        self.here.run("curl", "-sf", "-XPUT", "-d", '{"Node": "of-host2"}', "localhost:8500/v1/catalog/deregister", check=True)

    def unplug(self):
        machines.run("ip", "link", "set", self.there.machine.port, "nomaster")

    def unreachable(self, host):
        lines = json.loads(host.roster("status", "--json", fails=None).stdout or "{}").get("Wrong") or []
        return [line["Why"] for line in lines if "cannot reach" in line["Why"]]


class CloseDead(ThreeHosts):
    def test_an_instance_behind_a_firewall_that_resets_is_reported_and_keeps_its_connections(self):
        self.start_here()
        self.register(self.there, self.spare)
        idle = self.client("idle")

        self.there.machine.rule("add rule inet faults in tcp dport 8080 tcp flags syn reject with tcp reset")

        wait_until("it tells", lambda: self.here.run("curl", f"{self.there.address}:8080") and self.unreachable(self.here))
        self.assertIsNone(said(idle, 0))
        self.there.machine.heal()
        wait_until("it is back", lambda: not self.unreachable(self.here))

    def test_a_silent_instance_costs_little_and_every_host_tells(self):
        self.spare.configure(f'[coord]\nconnect = "{self.here.address}:2181"\n')
        self.start_here(), self.spare.start()
        self.register(self.there, self.spare)
        busy, idle, of_another_group = self.client("busy"), self.client("idle"), self.client("idle", is_in_group=False)

        self.unplug()

        self.assertIn(said(busy, 2 * PATIENCE), RESET)
        self.assertIn(said(idle, PATIENCE), RESET)
        self.assertIn(said(self.client("connecting"), 10), RESET)
        self.assertIsNone(said(of_another_group, 0))
        wait_until("the other host tells", lambda: self.unreachable(self.spare) == ["host1 cannot reach web on of-host2"])
        machines.run("ip", "link", "set", self.there.machine.port, "master", "switch")
        wait_until("it is back", lambda: not self.unreachable(self.spare))

    def test_only_the_death_of_the_host_closes_connections_to_an_instance_that_went(self):
        self.there.configure(f'[coord]\nconnect = "{self.here.address}:2181"\nsession_timeout = "1s"\n')
        self.start_here(), self.there.start()
        self.there.roster("register", "--name", "web", "--port", "8080")
        for port in ("81", "82", "83"):  # The guard would hold half of a service.
            self.here.roster("register", "--name", "web", "--id", port, "--port", port)
        wait_until("it is answered", lambda: self.there.address in self.here.addresses("web"))
        idle = self.client("idle")

        self.there.kill()
        wait_until("it has gone", lambda: self.there.address not in self.here.addresses("web"))
        self.assertIsNone(said(idle, 1))
        self.server.send_signal(signal.SIGINT)  # It closes its port, and keeps its connections.
        self.assertEqual(said(self.server, 10), "")
        self.assertIsNone(said(idle, 3))
        self.unplug()

        self.assertIn(said(idle, 10), RESET)

    def test_a_reload_of_the_program_or_of_an_agent_closes_nothing(self):
        self.there.configure(f'[coord]\nconnect = "{self.here.address}:2181"\n')
        self.start_here(coord='listen = ["0.0.0.0:2181"]'), self.there.start()
        self.there.roster("register", "--name", "web", "--port", "8080")
        self.register(self.spare)
        wait_until("its listener was seen", lambda: '"portWasOpen":true' in pathlib.Path(self.there.data, "registrations.json").read_text())
        clients = self.client("busy"), self.client("idle")
        wait_until("it has a thread for each client", lambda: len(os.listdir(f"/proc/{self.server.pid}/task")) > len(clients))

        self.server.send_signal(signal.SIGINT)  # The old process keeps its connections, and the new one is late.
        self.assertEqual(said(self.server, 10), "")
        for _ in range(3):
            self.assertNotEqual(self.here.run("curl", f"{self.there.address}:8080").returncode, 0)
        wait_until("it has left the answers", lambda: self.here.addresses("web") == [self.spare.address])
        self.start(self.there.inside, ECHO)
        wait_until("it is back", lambda: self.there.address in self.here.addresses("web"))
        self.here.roster("reload"), self.there.roster("reload")

        self.assertEqual([said(client, 1) for client in clients], [None, None])

    def test_the_last_instance_keeps_its_connections_until_it_goes_also_those_of_containers(self):
        self.start_here()
        self.register(self.there)
        machines.run("ip", "-n", self.here.machine.namespace, "link", "add", "veth8", "type", "veth", "peer", "name", "veth9")
        busy, contained = self.client("busy"), self.client("idle", inside=self.spare.inside)

        self.unplug()
        wait_until("it is silent", lambda: self.unreachable(self.here))
        self.assertIsNone(said(busy, 0))
        busy.kill()
        self.deregister()

        self.assertIn(said(contained, 10), RESET)

    def test_the_agent_keeps_its_connection_to_the_core_and_aborts_what_it_may_not_borrow(self):
        self.server.kill(), self.server.wait()
        # With its API on loopback, the instance of `consul` would have that address.
        self.there.configure('[coord]\nlisten = ["0.0.0.0:8080"]\n[http]\nlisten = ["0.0.0.0:8500"]\n')
        self.there.start()
        idle = self.client("idle")
        self.here.inside = [*self.enter_group, *self.here.inside, "setpriv", "--bounding-set=-sys_ptrace"]
        self.start_here(f'connect = "{self.there.address}:8080"\nsession_timeout = "30s"')
        self.register(self.spare, service="consul")  # The core is an instance of it, and must not be the last.

        self.unplug()
        self.here.run("curl", "-m1", "-XPUT", "localhost:8500/v1/kv/key")  # The agent retransmits.

        self.assertEqual(said(idle, 5), "ECONNABORTED")
        wait_until("it has closed only that", lambda: "reset=0 aborted=1" in self.here.log())

    def test_a_paused_server_with_a_full_accept_queue_keeps_its_connections(self):
        self.start_here()
        self.register(self.there, self.spare)
        waiting = self.client("idle")
        self.server.send_signal(signal.SIGSTOP)

        self.start(self.there.inside, FILL_QUEUE)

        self.assertIn(said(self.client("connecting"), 10), RESET)
        self.assertIsNone(said(waiting, 2))
        wait_until("its options are as before", lambda: "keepalive" not in self.here.run("ss", "-Htno", "dport", "8080").stdout)

    def test_a_second_outage_is_noticed_as_soon_as_the_first(self):
        self.start_here()
        self.register(self.there, self.spare)
        self.there.machine.deafen(self.here.machine)
        self.assertIn(said(self.client("connecting"), 10), RESET)
        # The first connection that succeeds is one that has retransmitted, which takes a second.
        self.there.machine.rule("""add set inet faults tried { type inet_service; flags dynamic; }
            add set inet faults back { type ipv4_addr; flags dynamic; }
            flush chain inet faults in
            add rule inet faults in tcp dport 8080 tcp sport @tried add @back { ip saddr }
            add rule inet faults in tcp dport 8080 ip saddr != @back add @tried { tcp sport } drop""")
        wait_until("it is back", lambda: "unreachable=0" in self.here.log())

        self.there.machine.heal()
        self.there.machine.deafen(self.here.machine)

        self.assertIn(said(self.client("connecting"), 5), RESET)

    def test_loss_and_delay_close_nothing(self):
        self.start_here()
        self.register(self.there, self.spare)
        busy = self.client("busy", 20)

        self.there.machine.delay(0.2)
        self.there.machine.lose(5), self.here.machine.lose(5)

        self.assertIsNone(said(busy, float(os.environ.get("TEST_LOSS_SECONDS", "3"))))
        self.assertNotIn("unreachable instances changed", self.here.log())


if __name__ == "__main__":
    machines.enter("curl", "bind9-dnsutils")
    cases.main()
