"""The kernel redirects connections to virtual addresses.

The file runs in a control group of its own, which it sees as the root, with its own /sys/fs/bpf, and in a network without a route out.
"""

import collections
import contextlib
import errno
import os
import pathlib
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import unittest
import urllib.parse

import cases
import needs
from roster import BINARY, PATIENCE, Agent, pause, wait_until

INSIDE = "TEST_OWN_CONTROL_GROUP"
PREPARE = """
ip link set lo up
mount -t tmpfs tmpfs /sys/fs
mkdir /sys/fs/cgroup /sys/fs/bpf
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount -t bpf -o mode=700 bpf /sys/fs/bpf
mount -t tmpfs -o mode=755 tmpfs /run
exec "$@"
"""
GROUPS, PINS = pathlib.Path("/sys/fs/cgroup"), pathlib.Path("/sys/fs/bpf/roster")
HERE, FAR = "10.9.0.1", "10.7.0.2"
WEB = "198.18.0.2"  # The service `consul` comes first.
REFUSED, UNTOUCHED = errno.ECONNREFUSED, errno.ENETUNREACH
HELPER_SOCKET = "/run/roster-host.sock"
PROHIBIT_TCP = """table inet faults {
    set sources { type inet_service; flags dynamic; timeout 1h; }
    chain input { type filter hook input priority 0; meta l4proto tcp add @sources { tcp sport } reject with icmpx admin-prohibited; }
}
"""
# Prints the ports or errors that a hundred connections get.
PROBE = """
import socket, sys
def draw():
    with socket.socket(type=socket.SOCK_DGRAM) as udp:
        return udp.connect_ex((sys.argv[1], 80)) or udp.getpeername()[1]
print(*{draw() for _ in range(100)})
"""


def draw(address=WEB):
    """Returns the port that a connection gets, or its error. It sends nothing."""
    with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM) as udp:
        return udp.connect_ex((address, 80)) or udp.getpeername()[1]


def draws(address=WEB, prefix=()):
    if not prefix:
        return {draw(address) for _ in range(100)}
    return set(map(int, subprocess.run([*prefix, sys.executable, "-c", PROBE, address], capture_output=True, check=True).stdout.split()))


def leads_to(expected, address=WEB, prefix=()):
    wait_until(f"{address} leads to {expected}", lambda: draws(address, prefix) == expected)


def register(agent, port, name="web", address=HERE, **more):
    agent.put("/v1/agent/service/register", {"Name": name, "ID": f"{name}-{port}", "Address": address, "Port": port, **more})


def status(agent):
    command = [*agent.network, BINARY, "status", "--http-addr", f"127.0.0.1:{agent.http_port}"]
    return " ".join(subprocess.run(command, capture_output=True, text=True).stdout.split())


def ip(commands, inside=()):
    subprocess.run([*inside, "ip", "-batch", "-"], input=commands, text=True, check=True)


def rejected_tests(inside):
    """Counts the connections that PROHIBIT_TCP has rejected."""
    return subprocess.check_output([*inside, "nft", "list set inet faults sources"], text=True).count("expires")


def in_group(name):
    return ["sh", "-ec", f'echo $$ >{GROUPS / name}/cgroup.procs; exec "$@"', "sh"]


@contextlib.contextmanager
def counted_draws(address=WEB):
    """Connects all the time, and counts the results."""
    counts, done = collections.Counter(), threading.Event()

    def run():
        while not done.wait(0.0002):
            counts.update(draw(address) for _ in range(5))

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield counts
    finally:
        done.set()
        thread.join()


class Case(unittest.TestCase):
    def setUp(self):
        assert os.environ.get(INSIDE), "this is the real machine: run the file as a program"
        self.folder = pathlib.Path(tempfile.mkdtemp(dir="/run"))
        self.folder.chmod(0o755)
        self.addCleanup(leads_to, {UNTOUCHED})
        self.addCleanup(shutil.rmtree, PINS, ignore_errors=True)

    def configure(self, connections="virtual = true", name="one", more=""):
        file = self.folder / name / "roster.toml"
        file.parent.mkdir(exist_ok=True)
        file.write_text(f"""node = "{name}"\naddress = "{HERE}"\ndata_dir = "{file.parent}/data"
[dns]\nlisten = ["127.0.0.1:0"]\n[http]\nlisten = ["127.0.0.1:0"]\n[coord]\nlisten = ["127.0.0.1:0"]
[connections]\n{connections}\n{more}""")
        return file

    def start(self, connections="virtual = true", name="one", more="", prefix=(), network=()):
        file = self.configure(connections, name, more)
        agent = Agent(config=file, data_dir=file.parent / "data", prefix=[*network, *prefix])
        agent.network = list(network)
        self.addCleanup(agent.stop)
        return agent.start(follow="all")

    def network(self):
        """Returns the command that enters a new network namespace."""
        script = f"ip link set lo up; ip address add {HERE}/32 dev lo; echo; exec sleep infinity"
        holder = self.enterContext(subprocess.Popen(["unshare", "--net", "sh", "-ec", script], stdout=subprocess.PIPE))
        self.addCleanup(holder.kill)
        holder.stdout.readline()
        return ["nsenter", f"--target={holder.pid}", "--net"]

    def neighbour(self):
        """Returns the command that enters a new host with the address FAR."""
        there = self.network()
        ip(f"link add near type veth peer name far netns {there[1].partition('=')[2]}\naddress add 10.7.0.1/24 dev near\nlink set near up")
        self.addCleanup(ip, "link delete near")
        ip(f"address add {FAR}/24 dev far\nlink set far up", there)
        return there

    def reports(self, agent, words):
        wait_until(f"status has {words!r}", lambda: words in status(agent), every=0.2)

    def has_name(self, agent):
        return agent.addresses("web.virtual.roster.internal") != []


def service(port, name="web", address=HERE):
    return f'[[service]]\nname = "{name}"\nid = "{name}-{port}"\naddress = "{address}"\nport = {port}\n'


class Redirecting(Case):
    def test_any_port_leads_to_an_instance_by_weight_and_the_rest_is_refused(self):
        agent = self.start()
        server = self.enterContext(socket.create_server((HERE, 0)))
        port = server.getsockname()[1]
        register(agent, port)
        leads_to({port})
        for address in (WEB, f"::ffff:{WEB}"):
            with socket.create_connection((address, 443), PATIENCE) as client:
                self.assertEqual(client.getpeername()[1], port)
        wait_until("the name has its address", lambda: agent.addresses("web.virtual.roster.internal") == [WEB])

        register(agent, 2000, Weights={"Passing": 9, "Warning": 1})
        register(agent, 3000, address="2001:db8::1")
        leads_to({port, 2000})
        self.assertAlmostEqual(sum(draw() == 2000 for _ in range(5000)), 4500, delta=200)

        self.assertEqual([draw("198.19.255.254"), draw("::ffff:198.18.7.7")], [REFUSED, REFUSED])
        self.assertEqual([draw("198.20.0.1"), draw(HERE), draw("::1")], [UNTOUCHED, 80, 80])
        with socket.socket(type=socket.SOCK_DGRAM) as udp, self.assertRaises(ConnectionRefusedError):
            udp.sendto(b"?", (WEB, 53))
        for each in (port, 2000):
            agent.put(f"/v1/agent/service/deregister/web-{each}")
        leads_to({REFUSED})
        register(agent, 0)
        leads_to({80})

    def test_no_connection_fails_while_instances_change_and_the_agent_restarts(self):
        agent = self.start()
        register(agent, 1000)
        leads_to({1000})
        with counted_draws() as counts:
            for port in range(1001, 1030):
                register(agent, port, address=HERE if port % 2 else "127.0.0.1")
                agent.put(f"/v1/agent/service/deregister/web-{port - 1}")
            leads_to({1029})
            agent.kill()
            self.assertEqual(draws(), {1029})
            (agent.data_dir / "catalog").unlink(missing_ok=True)
            agent = self.start()
            register(agent, 1030)
            leads_to({1029, 1030})
        self.assertLessEqual(set(counts), set(range(1000, 1031)))

    def test_a_container_never_gets_its_own_loopback(self):
        agent, container = self.start(), self.network()
        register(agent, 1000, address="127.0.0.1")
        leads_to({1000})
        self.assertEqual(draws(prefix=container), {REFUSED})
        register(agent, 2000)
        leads_to({1000, 2000})
        self.assertEqual(draws(prefix=container), {2000})

    def test_new_settings_replace_the_hook_and_virtual_false_removes_it(self):
        (GROUPS / "some").mkdir()
        agent = self.start(more=service(1000))
        leads_to({1000})
        (pin,) = PINS.glob("*/connect4")
        link = pin.stat().st_ino
        with counted_draws() as counts:
            agent.kill()
            agent = self.start('virtual = true\nrange = "198.18.0.0/16"', more=service(1000))
            leads_to({UNTOUCHED}, "198.19.0.1")
        self.assertEqual(pin.stat().st_ino, link, "two programs have been attached at once")
        self.assertEqual(set(counts), {1000})
        agent.kill()
        agent = self.start('virtual = true\nrange = "100.99.0.0/16"\ncgroup = "/some"', more=service(1000))
        leads_to({1000}, "100.99.0.2", in_group("some"))
        leads_to({UNTOUCHED})
        self.assertEqual([draws("100.99.0.2"), draws(WEB, in_group("some"))], [{UNTOUCHED}, {UNTOUCHED}])
        agent.kill()
        self.start("virtual = false")
        wait_until("the pins are gone", lambda: not PINS.exists())
        self.assertEqual(draws("100.99.0.2", in_group("some")), {UNTOUCHED})


class WithOtherFeatures(Case):
    def listen(self):
        server = self.enterContext(socket.create_server((HERE, 0), backlog=4096))  # Nothing accepts, and a full queue is silent.
        return server.getsockname()[1]

    def address(self, agent, name):
        return wait_until(f"{name} has an address", lambda: agent.addresses(f"{name}.virtual.roster.internal"))[0]

    def connect(self, address):
        return self.enterContext(socket.create_connection((address, 1), PATIENCE))

    def test_connections_to_a_tag_end_when_another_instance_has_it(self):
        agent = self.start("virtual = true\nclose_dead = true")
        old, new = self.listen(), self.listen()
        register(agent, old, "db", Tags=["primary"])
        plain, primary = self.address(agent, "db"), self.address(agent, "Primary.db")
        self.assertEqual([agent.dig(f"{name}.virtual.roster.internal")[0] for name in ("other.db", "primary.none", "a.primary.db")], ["NXDOMAIN"] * 3)
        resolve = [BINARY, "resolve", "primary.db.virtual", "--domain=roster.internal", f"--dns-addr=127.0.0.1:{agent.dns_port}"]
        self.assertIn(primary, subprocess.run(resolve, capture_output=True, text=True).stdout.split())
        by_tag, by_name = self.connect(primary), self.connect(plain)

        register(agent, old, "db")
        leads_to({REFUSED}, primary)
        self.assertEqual(select.select([by_tag], [], [], 0.3)[0], [])
        register(agent, new, "db", Tags=["primary"])

        by_tag.settimeout(10 * PATIENCE)
        self.assertRaises((ConnectionResetError, ConnectionAbortedError), by_tag.recv, 1)
        self.assertEqual([draws(primary), select.select([by_name], [], [], 0)[0]], [{new}, []])
        agent.kill()
        self.assertEqual(self.address(self.start("virtual = true\nclose_dead = true"), "primary.db"), primary)

    def test_sockets_that_stay_for_lack_of_a_privilege_are_reported(self):
        agent = self.start("virtual = true\nclose_dead = true", prefix=["setpriv", "--bounding-set=-sys_ptrace", "--inh-caps=-sys_ptrace"])
        old, new = self.listen(), self.listen()
        register(agent, old, "db", Tags=["primary"])
        primary = self.address(agent, "primary.db")
        self.connect(primary)
        self.enterContext(socket.socket(type=socket.SOCK_DGRAM)).connect((primary, 53))

        register(agent, old, "db"), register(agent, new, "db", Tags=["primary"])

        for problem in "closing_failed", "hook_impaired":
            wait_until(problem, lambda problem=problem: problem.encode() in agent.get("/v1/roster/overview").body)

    def test_a_named_port_is_reached_or_refused_and_goes_with_its_instance(self):
        def ports(asked):
            with socket.socket(type=socket.SOCK_DGRAM) as udp:
                return {udp.connect_ex((WEB, asked)) or udp.getpeername()[1] for _ in range(100)}

        agent = self.start()
        register(agent, 9000, Ports=[{"Name": "main", "Port": 9000, "Default": True}, {"Name": "admin", "Port": 9001}, {"Name": "top", "Port": 65535}])
        register(agent, 9100)
        leads_to({9000, 9100})
        self.assertEqual([ports(9001), ports(65535), ports(9000)], [{9001}, {65535}, {9000, 9100}])

        agent.put("/v1/agent/service/maintenance/web-9000?enable=true")
        leads_to({9100})
        self.assertEqual(ports(9001), {REFUSED})
        agent.put("/v1/agent/service/deregister/web-9000")
        wait_until("the port is like any other", lambda: ports(9001) == ports(65535) == {9100})

    def test_a_tagged_address_with_a_port_is_a_named_port(self):
        def peers(asked):
            with socket.socket(type=socket.SOCK_DGRAM) as udp:
                return {udp.connect_ex((WEB, asked)) or udp.getpeername() for _ in range(100)}

        other = "10.9.0.5"
        subprocess.run(["ip", "address", "add", f"{other}/32", "dev", "lo"], check=True)
        self.addCleanup(subprocess.run, ["ip", "address", "delete", f"{other}/32", "dev", "lo"], check=True)
        agent = self.start()
        register(agent, 9000)
        leads_to({9000})
        register(agent, 9000, TaggedAddresses={
            "admin": {"Port": 9001}, "other": {"Address": other, "Port": 9002}, "named": {"Address": "db.example", "Port": 9003},
            "wan": {"Address": "127.0.0.6", "Port": 9004}, "virtual": {"Address": "240.0.0.1", "Port": 9005},
            "local": {"Address": "127.0.0.5", "Port": 9007}})
        wait_until("the port is named", lambda: peers(9001) == {(HERE, 9001)})
        self.assertEqual([peers(port) for port in range(9002, 9006)], [{(other, 9002)}, {REFUSED}, {(HERE, 9000)}, {(HERE, 9000)}])
        self.assertEqual(peers(9007), {(HERE, 9007)})

        register(agent, 9000, TaggedAddresses={"grpc": {"Address": f"grpc://{HERE}:9006", "Port": 9006}})
        wait_until("only the new port is named", lambda: [peers(9001), peers(9006)] == [{(HERE, 9000)}, {(HERE, 9006)}])

    def test_a_connected_udp_socket_hears_its_virtual_address_and_follows_the_instances(self):
        def ask(client, server, to):
            client.sendto(b"?", to)
            server.sendto(b"!", server.recvfrom(1)[1])
            return client.recvfrom(1)[1][:2]

        def make_socket(family=socket.AF_INET):
            made = self.enterContext(socket.socket(family, socket.SOCK_DGRAM))
            made.settimeout(10 * PATIENCE)
            return made

        agent, first, second = self.start(), make_socket(), make_socket()
        first.bind((HERE, 1000)), second.bind((HERE, 2000))
        register(agent, 1000)
        leads_to({1000})
        clients = {(WEB, 53): make_socket(), (f"::ffff:{WEB}", 53): make_socket(socket.AF_INET6), (HERE, 1000): make_socket()}
        for to, client in clients.items():
            client.connect((WEB, 53) if client.family == socket.AF_INET else to)
            client.connect(to)
            self.assertEqual(ask(client, first, to), to)

        register(agent, 2000)
        agent.put("/v1/agent/service/deregister/web-1000")

        direct = clients.pop((HERE, 1000))
        for to, client in clients.items():
            wait_until("the socket has moved", lambda: client.getpeername()[1] == 2000)
            self.assertEqual(ask(client, second, to), to)
        self.assertEqual(direct.getpeername(), (HERE, 1000))

    def test_a_udp_socket_stays_with_its_last_instance_until_that_host_is_down(self):
        def ports():
            return {client.getpeername()[1] for client in clients.values()}

        def have_left():
            for client in clients.values():
                with contextlib.suppress(OSError):
                    client.send(b"?")  # That keeps ARP busy.
            return 1000 not in ports()

        there = self.neighbour()
        agent = self.start()
        register(agent, 1000, address=FAR)
        leads_to({1000})
        clients = {to: self.enterContext(socket.socket(family, socket.SOCK_DGRAM))
                   for to, family in (((WEB, 53), socket.AF_INET), ((f"::ffff:{WEB}", 53), socket.AF_INET6))}
        for to, client in clients.items():
            client.connect(to), client.settimeout(10 * PATIENCE)

        register(agent, 1000, "other", FAR)  # It stays in the answers, and the agent's tests fail at its port.
        agent.put("/v1/agent/service/deregister/web-1000")
        counters = [*there, "nstat", "--ignore", "--noupdate", "TcpOutRsts"]
        wait_until("its host has refused a test", lambda: b"TcpOutRsts" in subprocess.check_output(counters), every=0.1)
        first = subprocess.check_output(counters)
        wait_until("the tests go on", lambda: subprocess.check_output(counters) != first, every=0.1)
        self.assertEqual(ports(), {1000})

        ip("address flush dev far", there)
        ip("neighbour flush dev near")
        wait_until("they have left", have_left, 30, every=0.05)
        self.assertRegex(agent.log(), f"warning .* name=web address={FAR}")
        self.assertIn("\nroster_unreachable_instances 0\n", agent.get("/metrics").body.decode())
        for to, client in clients.items():
            client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)  # Clears the error of an earlier datagram.
            for send in lambda: client.send(b"?"), lambda: client.sendto(b"?", to):
                with self.assertRaises(ConnectionRefusedError):
                    send(), client.recv(1)

        register(agent, 2000, address="10.6.0.1")  # This host has no route to it yet.
        leads_to({errno.ENETUNREACH})
        ip("address add 10.6.0.1/32 dev near")
        server = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        server.bind(("10.6.0.1", 2000)), server.settimeout(10 * PATIENCE)
        register(agent, 2000, address="10.6.0.1", Weights={"Passing": 2, "Warning": 1})  # It saves the wait for the next attempt.
        wait_until("they have moved", lambda: ports() == {2000})
        for to, client in clients.items():
            client.send(b"?")
            server.sendto(b"!", server.recvfrom(1)[1])
            self.assertEqual(client.recvfrom(1)[1][:2], to)

    def test_a_firewall_is_not_taken_for_a_dead_host_however_many_udp_sockets_wait(self):
        needs.packages("nftables")
        there = self.neighbour()
        subprocess.run([*there, "nft", "-f", "-"], input=PROHIBIT_TCP, text=True, check=True)
        agent = self.start()
        register(agent, 0, address=FAR)  # Each socket keeps the port that it asks for.
        leads_to({80})
        clients = [self.enterContext(socket.socket(type=socket.SOCK_DGRAM)) for _ in range(300)]
        for port, client in enumerate(clients, 1000):
            client.connect((WEB, port))

        agent.put("/v1/agent/service/deregister/web-0")

        self.reports(agent, "UDP sockets use 256 or more instances")
        wait_until("a second round of tests has begun", lambda: rejected_tests(there) > 2, 30, every=0.1)
        self.assertLessEqual(rejected_tests(there), 6)
        self.assertEqual([client.getpeername()[1] for client in clients], list(range(1000, 1300)))

    def test_a_udp_socket_gets_a_new_source_address_only_for_an_instance_in_another_network(self):
        other = "10.8.0.1"
        subprocess.run(f"ip address add {other}/32 dev lo".split(), check=True)
        self.addCleanup(subprocess.run, f"ip address delete {other}/32 dev lo".split(), check=True)
        agent = self.start()
        register(agent, 1000)
        leads_to({1000})
        clients = [self.enterContext(socket.socket(family, socket.SOCK_DGRAM)) for family in (socket.AF_INET, socket.AF_INET6)]
        clients[0].connect((WEB, 53)), clients[1].connect((f"::ffff:{WEB}", 53))
        sources = [client.getsockname() for client in clients]

        register(agent, 2000), agent.put("/v1/agent/service/deregister/web-1000")
        wait_until("they have moved", lambda: all(client.getpeername()[1] == 2000 for client in clients))
        self.assertEqual([client.getsockname() for client in clients], sources)

        register(agent, 3000, address=other), agent.put("/v1/agent/service/deregister/web-2000")
        wait_until("they have the other address", lambda: all(client.getsockname()[0].endswith(other) for client in clients))

    def test_an_instance_that_refuses_is_left_out_and_named_until_it_accepts(self):
        def fails():
            with socket.socket() as client:  # The kernel forgets the port of a blocking socket.
                return client.connect_ex((WEB, 80)) != 0

        def shown():
            return {row["Address"]: (row["Percent"], row["Unreachable"]) for row in agent.get("/v1/roster/destinations/web").json()}

        agent, good = self.start(), self.listen()
        register(agent, good), register(agent, 1000)
        leads_to({good, 1000})
        register(agent, 1001, "unused")  # Together with web, it would get the first number.

        wait_until("it is left out", lambda: not fails() and draws() == {good}, every=0.02)

        wait_until("it is named", lambda: shown() == {f"{HERE}:{good}": (100, False), f"{HERE}:1000": (0, True)})
        table = subprocess.run([BINARY, "services", "web", "--http-addr", f"127.0.0.1:{agent.http_port}"], capture_output=True, text=True).stdout
        self.assertRegex(table, rf"web.virtual +one +web-1000 +{HERE}:1000 +none +\w")
        for sample in 'roster_virtual_targets{name="web"} 1', "roster_unreachable_instances 1", f'address="{HERE}:1000",why="refused"}} 1':
            wait_until(sample, lambda sample=sample: sample in agent.get("/metrics").body.decode())
        self.enterContext(socket.create_server((HERE, 1000)))
        leads_to({good, 1000})


class BadInput(Case):
    def test_a_range_that_overlaps_a_route_is_refused(self):
        subprocess.run("ip route add 198.19.3.0/24 dev lo".split(), check=True)
        try:
            agent = self.start(more=service(1000))
            self.reports(agent, "198.19.3.0/24")
            self.assertEqual([draw(), self.has_name(agent), PINS.exists()], [UNTOUCHED, False, False])
        finally:
            subprocess.run("ip route del 198.19.3.0/24".split(), check=True)
        leads_to({1000})
        subprocess.run("ip route add unreachable 198.18.0.0/15".split(), check=True)
        self.addCleanup(subprocess.run, "ip route del 198.18.0.0/15".split(), check=True)
        agent.kill()
        shutil.rmtree(PINS, ignore_errors=True)
        leads_to({errno.EHOSTUNREACH})
        self.start(more=service(1000))
        leads_to({1000})

    def test_a_control_group_may_come_later_or_be_made_anew(self):
        agent = self.start('virtual = true\ncgroup = "/late"', more=service(1000))
        self.reports(agent, "/sys/fs/cgroup/late")
        self.assertFalse(self.has_name(agent))
        for _ in range(2):
            (GROUPS / "late").mkdir()
            leads_to({1000}, prefix=in_group("late"))
            wait_until("the name is back", lambda: self.has_name(agent))
            (GROUPS / "late").rmdir()
        wait_until("the name is gone", lambda: not self.has_name(agent))

    def test_a_hook_that_is_taken_away_comes_back_and_a_later_cilium_is_reported(self):
        agent = self.start(more=service(1000))
        leads_to({1000})

        (pin,) = PINS.glob("*/connect4")
        pin.unlink()
        subprocess.run("ip link add cilium_host type veth peer name cilium_net".split(), check=True)
        self.addCleanup(subprocess.run, "ip link delete cilium_host".split(), check=True)

        wait_until("the hook is attached again", pin.exists)
        leads_to({1000})
        self.reports(agent, "Cilium")

    def test_a_host_that_cannot_do_it_says_so_and_keeps_plain_dns(self):
        def hide(folder):
            return ["unshare", "--mount", "sh", "-ec", f'mount -t tmpfs tmpfs {folder}; exec "$@"', "sh"]

        lacks = {"mount -t bpf": hide("/sys/fs/bpf"), "cgroup2": hide(GROUPS), "CAP_BPF": ["setpriv", "--bounding-set=-bpf,-net_admin,-sys_admin"]}
        agents = {words: self.start(name=f"host{n}", more=service(1000), prefix=prefix) for n, (words, prefix) in enumerate(lacks.items())}
        for words, agent in agents.items():
            self.reports(agent, words)
            self.assertEqual([agent.addresses("web.service.roster.internal"), self.has_name(agent)], [[HERE], False])

    def test_two_agents_leave_each_other_alone(self):
        self.start(more=service(1000))
        leads_to({1000})
        rival = self.start(name="rival", more=service(2000))
        self.reports(rival, "already redirects")
        rival.kill()
        stranger = self.start(name="stranger", prefix=["unshare", "--mount", "sh", "-ec", 'mount -t bpf bpf /sys/fs/bpf; exec "$@"', "sh"])
        self.reports(stranger, "another /sys/fs/bpf")
        stranger.kill()

        elsewhere = self.network()
        other = self.start(name="other", more=service(3000), network=elsewhere)
        leads_to({3000}, prefix=elsewhere)
        self.reports(other, "same control group")
        self.assertEqual(draws(), {1000})
        other.kill()
        self.start("virtual = false", name="other", network=elsewhere)
        leads_to({1000}, prefix=elsewhere)  # It is a container now.
        self.assertEqual(draws(), {1000})


class RootHelper(Case):
    """The agent is `nobody`, and the helper has the capabilities of its unit."""

    def setUp(self):
        super().setUp()
        self.listener = self.enterContext(socket.socket(socket.AF_UNIX))
        self.listener.bind(HELPER_SOCKET)
        self.addCleanup(os.unlink, HELPER_SOCKET)
        os.chmod(HELPER_SOCKET, 0o666)
        self.listener.listen(100)
        self.file = self.configure()
        (self.file.parent / "data").mkdir(mode=0o700)
        shutil.chown(self.file.parent / "data", "nobody")

    def start_helper(self, more=",+bpf,+net_admin,+sys_ptrace,+setpcap"):
        command = [
            "setpriv",
            f"--bounding-set=-all,+dac_override,+kill{more}",
            "--no-new-privs",
            "sh",
            "-c",
            'LISTEN_FDS=1 LISTEN_PID=$$ exec "$@" 3<&0 </dev/null',
            "sh",
            BINARY,
            "root-helper",
            "--config",
            self.file,
            "--user",
            "nobody",
        ]
        helper = self.enterContext(subprocess.Popen(command, stdin=self.listener, stderr=subprocess.DEVNULL))
        self.addCleanup(helper.kill)
        return helper

    def start_agent(self, *arguments, **options):
        # The user cannot open the binary where it is.
        as_nobody = 'exec 9<"$1"; shift; exec setpriv --reuid=nobody --clear-groups --regid=nogroup /proc/self/fd/9 "$@"'
        return self.start(*arguments, prefix=["sh", "-c", as_nobody, "sh"], **options)

    def ask(self, request, settings="virtual 198.18.0.0/15 /"):
        word = urllib.parse.quote(f"{settings} {self.file.parent}/data", safe="")
        with socket.socket(socket.AF_UNIX) as client:
            client.settimeout(10 * PATIENCE)
            client.connect(HELPER_SOCKET)
            client.sendall(f"connections {word} {request}\n".encode())
            return client.recv(1000).decode()

    def test_it_needs_the_drop_in_and_the_hook_outlasts_it(self):
        helper = self.start_helper(more="")
        agent = self.start_agent(more=service(1000))
        self.reports(agent, "roster resolver setup --virtual")
        helper.kill()
        helper = self.start_helper()
        leads_to({1000})
        with counted_draws() as counts:
            helper.kill()
            helper.wait()
            register(agent, 2000)
            self.assertEqual(draws(), {1000})
            self.start_helper()
            leads_to({1000, 2000})
        self.assertLessEqual(set(counts), {1000, 2000})
        agent.kill()
        self.start_agent("virtual = false")
        wait_until("the pins are gone", lambda: not PINS.exists())

    def test_it_moves_the_udp_socket_of_a_program_and_refuses_a_malformed_question(self):
        self.start_helper()
        agent = self.start_agent(more=service(1000))
        leads_to({1000})
        agent.kill()  # It would write its own instance again.
        udp = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        udp.connect((WEB, 53))
        with socket.socket() as tcp:
            tcp.connect_ex((WEB, 80))
        here = int.from_bytes(socket.inet_aton(HERE))
        self.assertEqual([self.ask(f"used {here} 999 1000").strip(), self.ask(f"used {here} x")[0]], ["+1000", "-"])

        self.ask(f"redirect c{int.from_bytes(socket.inet_aton(WEB))} 1 {here} 2000 1 0 ")

        self.assertEqual(udp.getpeername(), (HERE, 2000))

    def test_status_services_and_drain_tell_of_a_helper_that_is_frozen(self):
        helper = self.start_helper()
        agent = self.start_agent(more=service(1000) + service(2000))
        leads_to({1000, 2000})

        pause(helper)

        wait_until("the node has the problem", lambda: b"hook_failing" in agent.get("/v1/roster/overview").body)
        wait_until("a drain would warn", lambda: agent.get("/v1/roster/drain/web-1000").json().get("StaleHosts") == ["one"])
        drain = subprocess.run([BINARY, "drain", "web-1000", "--http-addr", f"127.0.0.1:{agent.http_port}"], capture_output=True, text=True)
        self.assertRegex(drain.stderr, "warning: .*: one\n")
        self.assertEqual([draws(), all(row["Why"] for row in agent.get("/v1/roster/destinations/web").json())], [{1000, 2000}, True])
        helper.send_signal(signal.SIGCONT)
        leads_to({2000})
        agent.kill()

    def test_the_agent_advises_a_restart_of_an_older_helper_that_cannot_read_its_request(self):
        def answer():
            with contextlib.suppress(OSError):
                while True:
                    with self.listener.accept()[0] as client, client.makefile("rb") as request:
                        request.readline()
                        client.sendall(b"-the request is malformed")

        threading.Thread(target=answer, daemon=True).start()
        self.addCleanup(self.listener.shutdown, socket.SHUT_RDWR)

        self.reports(self.start_agent(), "systemctl restart roster-host")

    def test_slow_sinks_delay_no_change_and_their_commands_lack_the_capabilities(self):
        sinks = "".join(
            f"""[[sink]]\nname = "s{n}"\nkind = "exec"\nservices = ["web"]\nas_root = true\ntimeout = "60s"
command = ["sh", "-c", "cd {self.folder}; grep ^Cap /proc/self/status >{n}; mv {n} {n}.caps; exec flock -s lock true"]\n"""
            for n in range(17)
        )
        holder = self.enterContext(
            subprocess.Popen(["flock", "--no-fork", self.folder / "lock", "sh", "-c", "echo; exec sleep infinity"], stdout=subprocess.PIPE)
        )
        self.addCleanup(holder.kill)
        holder.stdout.readline()
        self.start_helper()
        agent = self.start_agent(more=service(1000) + sinks)
        wait_until("sinks have all places of the helper", lambda: len(list(self.folder.glob("*.caps"))) == 16)
        register(agent, 2000)
        leads_to({1000, 2000})
        hidden = 1 << 39 | 1 << 19 | 1 << 12 | 1 << 8  # BPF, SYS_PTRACE, NET_ADMIN, SETPCAP
        sets = next(self.folder.glob("*.caps")).read_text().split()[1::2]
        self.assertEqual([int(each, 16) & hidden for each in sets], [0] * 5)

    def test_only_the_file_sets_the_range_and_10000_services_fit(self):
        self.start_helper()
        first, here, outside = (int.from_bytes(socket.inet_aton(each)) for each in (WEB, HERE, "198.20.0.1"))
        self.assertEqual(self.ask(f"redirect c{outside} 1 {here} 1000 1 0 ")[0], "-")
        self.assertEqual(self.ask(f"redirect c{outside} 1 {here} 1000 1 0 ", "virtual 198.20.0.0/15 /")[0], "-")
        self.assertEqual(self.ask("unhook ")[0], "-")
        self.assertEqual(self.ask("redirect e" + "".join(f"{first + n} 2 {here} {1000 + n} 1 {here} 999 1 0 " for n in range(10_000)))[0], "+")
        self.assertEqual([draws("198.18.39.17"), draws("198.20.0.1")], [{999, 10_999}, {UNTOUCHED}])

        self.ask(f"redirect m{first} 1 {here} 500 1 0 ")
        self.assertEqual(draws(), {999, 1000})
        self.ask(f"redirect e{first} 1 {here} 500 1 0 ")
        self.assertEqual([draws(), draws("198.18.39.17")], [{500}, {REFUSED}])


def run_in_own_group():
    groups = GROUPS if (GROUPS / "cgroup.procs").exists() else GROUPS / "unified"
    if not needs.IS_ROOT or not os.access(groups / "cgroup.procs", os.W_OK) or "bpf" not in pathlib.Path("/proc/filesystems").read_text():
        cases.skip_all("needs root, BPF and control groups of version 2")
    if why := needs.missing("iproute2"):
        cases.skip_all(why)
    group = pathlib.Path(tempfile.mkdtemp(prefix="roster-test-", dir=groups))
    group.chmod(0o755)
    try:
        return subprocess.run(
            [
                "sh",
                "-ec",
                'echo $$ >"$0/cgroup.procs"; exec "$@"',
                group,
                "unshare",
                "--cgroup",
                "--mount",
                "--net",
                "sh",
                "-ec",
                PREPARE,
                "sh",
                sys.executable,
                *sys.argv,
            ],
            env={**os.environ, INSIDE: "yes"},
        ).returncode
    finally:
        (group / "cgroup.kill").write_text("1")
        wait_until("the group is empty", lambda: "populated 0" in (group / "cgroup.events").read_text())
        for each, _, _ in os.walk(group, topdown=False):
            os.rmdir(each)


if __name__ == "__main__":
    if not os.environ.get(INSIDE):
        sys.exit(run_in_own_group())
    subprocess.run(["ip", "address", "add", f"{HERE}/32", "dev", "lo"], check=True)
    cases.main()
