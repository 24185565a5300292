"""The mechanisms of twenty public outages, played with real processes. docs/outages.md has a row for each.

A replay returns whether the product has held, and what the client saw. Times are only told, so a test may assert the first value.
"""

import contextlib
import json
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import typing

import kubernetes_api
from replay_fleets import HERE, SESSION, Client, Fleet, ask
from roster import IS_SANITIZED, Agent, pause, wait_until

TTL_CHECK = {"Check": {"TTL": "1h", "Status": "passing"}}
LOST_AFTER = 3 * SESSION  # seconds, by which both products have given a silent host up


class Replay(typing.NamedTuple):
    title: str
    play: typing.Callable[[type], tuple[bool, str]]  # takes the kind of hosts
    has_consul: bool


REPLAYS: dict[int, Replay] = {}


def replay(number, title, has_consul=True):
    def add(play):
        REPLAYS[number] = Replay(title, play, has_consul)
        return play
    return add


def comes_true(condition, seconds):
    with contextlib.suppress(AssertionError):
        return bool(wait_until("", condition, seconds, every=0.1))
    return False


def time_to_leave(fleet, owner, port, path):
    """Takes an instance out, and returns how long the last host has still answered with it."""
    began = time.monotonic()
    reply = owner.request("PUT", path)
    # A sanitizer can slow the core down so much that the agent stops waiting for it. The instance must leave all the same.
    is_late = b"Not published yet" in reply.body or b"has not committed it yet" in reply.body
    assert reply.status == 200 or (IS_SANITIZED and is_late), f"PUT {path}: {reply.status} {reply.body!r}"
    fleet.await_answers(lambda ports: ports and port not in ports, seconds=60)
    return time.monotonic() - began


def add_sink(host, **keys):
    keys = {"name": "balancer", "services": ["web"], **keys}
    host.more += "sink = [{" + ", ".join(f"{key} = {json.dumps(value, default=str)}" for key, value in keys.items()) + "}]\n"


@replay(1, "watchers and writers starve the health checks")
def watchers_and_writers(kind):
    with Fleet(kind, servers=3, agents=1) as fleet:
        owner = fleet.start().agents[0]
        ports = fleet.serve([owner] * 6, **TTL_CHECK)
        index = owner.request("GET", "/v1/health/service/web").index
        for _ in range(1000):
            watcher = fleet.enter_context(socket.create_connection((owner.address, 8500)))
            watcher.sendall(f"GET /v1/health/service/web?index={index} HTTP/1.1\r\nHost: {owner.address}\r\n\r\n".encode())
        fleet.flood(owner, "PUT", "/v1/kv/flood/{}", bytes(100_000), connections=200)
        wait_until("the flood has begun", lambda: owner.request("GET", "/v1/kv/flood/199").status == 200, 60)
        times = [time_to_leave(fleet, owner, port, f"/v1/agent/check/fail/service:web-{port}") for port in ports[1:]]
        return True, f"five failed checks reached all hosts, the slowest in {max(times):.2f} s"


@replay(2, "an older backup is restored")
def restored_backup(kind):
    with Fleet(kind) as fleet:
        server = fleet.start().servers[0]
        ports = fleet.serve([server])
        (fleet.folder / "backup").write_bytes(server.request("GET", "/v1/snapshot").body)
        *younger, drained = fleet.serve([server, *fleet.agents, fleet.agents[0]])
        fleet.agents[0].put(f"/v1/agent/service/maintenance/web-{drained}?enable=true")
        fleet.await_answers(lambda found: drained not in found)
        with fleet.client() as client:
            server.restore(fleet.folder / "backup")
            for host in fleet.hosts:
                wait_until("it writes again", host.works, 60, every=0.2)
            time.sleep(3)
        is_whole, text = client.saw(4)
        is_right = all(host.ports() == sorted(ports + younger) for host in fleet.hosts) and max(client.sizes) == 4
        return is_whole and is_right, text + ("; the later drain stayed" if max(client.sizes) <= 4 else "; the later drain ended")


@replay(3, "all agents are restarted")
def restarted_agents(kind):
    with Fleet(kind, agents=3) as fleet:
        fleet.start().serve(fleet.agents)
        with fleet.client(fleet.servers) as client:
            for host in fleet.agents:
                host.stop()
            time.sleep(1)
            for host in fleet.agents:
                host.start()
            fleet.await_answers(lambda found: len(found) == 3)
            time.sleep(1)
        return client.saw(3)


@replay(4, "a service outgrows its balancer", has_consul=False)
def growing_service(kind):
    with Fleet(kind, agents=0) as fleet:
        host, folder = fleet.servers[0], fleet.folder
        (folder / "main.cfg").write_text(f"global\n stats socket {folder}/admin level admin\ndefaults\n mode tcp\n timeout connect 1s\n"
                                         f" timeout client 1s\n timeout server 1s\nfrontend unused\n bind {folder}/front\n")
        (folder / "roster.cfg").touch()
        haproxy = subprocess.Popen(["haproxy", "-W", "-f", folder / "main.cfg", "-f", folder / "roster.cfg"], stderr=subprocess.DEVNULL)
        fleet.callback(haproxy.wait)
        fleet.callback(haproxy.terminate)
        add_sink(host, kind="haproxy", socket=folder / "admin", into=folder / "roster.cfg", reload=f"kill -USR2 {haproxy.pid}")

        def servers():
            with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as admin:
                admin.connect(str(folder / "admin"))
                admin.sendall(b"show servers state\n")
                rows = [line.split() for line in admin.makefile() if HERE in line]
                return sorted(int(row[18]) for row in rows if row[6] == "0")  # port, administrative state
            return []

        old = fleet.start().serve([host] * 40)
        wait_until("HAProxy has the old instances", lambda: servers() == sorted(old), 30)
        new = fleet.serve([host] * 30)
        for port in old:
            host.put(f"/v1/agent/service/deregister/web-{port}")
        return comes_true(lambda: servers() == sorted(new), 15), f"HAProxy has {len(servers())} servers for the 30 new instances"


@replay(5, "queries for missing names reach the servers")
def missing_names(kind):
    with Fleet(kind, agents=1) as fleet:
        agent, server = fleet.start().agents[0], fleet.servers[0]
        fleet.serve([agent])
        before = server.received()[1]
        for number in range(500):
            agent.ports(f"missing{number}")
            ask(agent.address, 8600, f"{number % 250}.0.77.10.in-addr.arpa", kind=12)
        packets = server.received()[1] - before
        return packets < 250, f"1,000 queries sent {packets} packets to the server"


@replay(6, "most hosts lose their routes at once")
def lost_routes(kind):
    with Fleet(kind, agents=4) as fleet:
        fleet.start().serve(fleet.hosts)
        cut, others = fleet.hosts[2:], fleet.hosts[:2]
        with fleet.client(others) as client:
            for host in others:
                host.machine.part(*(each.machine for each in cut))
            time.sleep(LOST_AFTER)
        return client.saw(5)


def supervise(host, condition):
    """Restarts the agent as systemd does until the condition holds, and returns how often it has ended."""
    ends = []

    def holds():
        if host.process.poll() is not None:
            ends.append(host.process.returncode)
            host.start()
        return condition()
    wait_until(f"{host.name} has recovered", holds, 60, every=0.1)
    return len(ends)


def register_marked(host, port, word, name="bad"):
    """See bad_record.c. Only the agents that decode this record ever see the word itself."""
    content = json.dumps({"name": name, "id": f"bad-{port}", "address": HERE, "port": port, "payload": None})
    content = content.replace(f'"bad-{port}"', f'"\\u0074his-record-{word}"')
    script = ("import sys; from kazoo.client import KazooClient as K; c = K('127.0.0.1:2181'); c.start(); "
              "c.create(sys.argv[1], sys.argv[2].encode(), makepath=True); c.stop()")
    subprocess.run(["ip", "netns", "exec", host.machine.namespace, "/usr/bin/python3", "-c", script, f"/services/{name}/bad-{port}", content], check=True)
    return f"/services/{name}/bad-{port}"


@replay(7, "one record crashes every reader", has_consul=False)
def bad_record(kind):
    with Fleet(kind, agents=1) as fleet:
        agent = fleet.agents[0]
        agent.env = {"LD_PRELOAD": fleet.preload("bad_record.c")}
        fleet.start().serve(fleet.hosts)
        agent.stop()  # It saves its catalog.
        agent.start()
        wait_until("it is back", agent.works)
        with fleet.client([agent]) as client:
            register_marked(fleet.servers[0], 1, "aborts")
            crashes = supervise(agent, lambda: fleet.servers[0].reports("entry_quarantined"))
            fleet.serve(fleet.servers)
        is_whole, text = client.saw(2)
        return is_whole and crashes == 3, f"after {crashes} crashes the record was left out and named; {text}"


@replay(8, "oversized data spreads to every host")
def oversized_data(kind):
    with Fleet(kind, settings='catalog.follow = "asked"') as fleet:
        writer, other = fleet.start().agents
        fleet.serve([writer])
        before = other.megabytes()
        with fleet.client() as client:
            refusals = [writer.request("PUT", "/v1/kv/large", bytes(512 * 1024 + 1)).status,
                        writer.request("PUT", "/v1/agent/service/register", {"Name": ""}).status,
                        writer.request("PUT", "/v1/agent/service/register", {"Name": "large", "Meta": {"key": "x" * 513}}).status]
            for number in range(120):
                writer.put(f"/v1/kv/many/{number}", bytes(500_000))
            for first in range(0, 64_000, 64):
                writer.put("/v1/txn", [{"KV": {"Verb": "set", "Key": f"small/{number}"}} for number in range(first, first + 64)])
            wait_until("it has caught up", other.works)
        growth, refused = other.megabytes() - before, sum(status >= 400 for status in refusals)
        is_whole, text = client.saw(1)
        seen = f"{refused} of 3 bad writes refused; 60 MB and 64,000 keys grew another agent by {growth:.0f} MB; {text}"
        return is_whole and refused == 3 and (growth < 10 or IS_SANITIZED), seen  # A sanitizer takes memory of its own.


def expire_certificates(fleet, set_ahead):
    fleet.start().serve(fleet.hosts)
    host = fleet.hosts[-1]
    with fleet.client() as client:
        set_ahead(20 * 366 * 86400)
        for server in fleet.servers:
            server.stop()
            server.start()
        is_told = comes_true(lambda: any("certificate" in json.dumps(line) for line in host.lines()), 20)
    is_whole, text = client.saw(len(fleet.hosts))
    return is_whole and is_told, f"{text}; status {'names' if is_told else 'does not name'} a certificate"


@replay(9, "the authority's certificate expires", has_consul=False)
def expired_authority(kind):
    with Fleet(kind, agents=1) as fleet:
        return expire_certificates(fleet, fleet.share_clock(fleet.hosts))


@replay(10, "the operator's own certificates expire", has_consul=False)
def expired_own_certificates(kind):
    with Fleet(kind, servers=3, agents=0, joins=False) as fleet:
        certificate, key = fleet.folder / "server.pem", fleet.folder / "server.key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "365", "-subj", "/CN=servers",
                        "-addext", "subjectAltName=" + ",".join(f"IP:{host.address}" for host in fleet.hosts), "-keyout", key, "-out", certificate],
                       check=True, capture_output=True)
        for host in fleet.hosts:
            host.more = (f'coord.peer_listen = "{host.address}:2888"\ncoord.servers = {json.dumps([f"{each.address}:2888" for each in fleet.hosts])}\n'
                         f'coord.peer_tls = {{ cert = "{certificate}", key = "{key}", ca = "{certificate}" }}')
        return expire_certificates(fleet, fleet.share_clock(fleet.hosts))


class Pods(contextlib.ExitStack):
    """An API server of Kubernetes with living pods, agents that follow it, and one that only answers."""

    def __init__(self, count, followers=1):
        super().__init__()
        folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory()))
        addresses = [f"127.0.{1 + number // 250}.{1 + number % 250}" for number in range(count)]
        self.listeners = {address: self.enter_context(socket.create_server((address, 8080), backlog=1000)) for address in addresses}
        self.api = self.enter_context(kubernetes_api.Mock(*self.listeners))
        self.api.name_pod = lambda address: "web-" + address.replace(".", "-")
        self.agent = self.enter_context(Agent("--node", "client"))
        settings = {"kubeconfig": self.api.kubeconfig(folder / "kubeconfig")}
        self.followers = []
        for number in range(followers):
            self.followers.append(self.enter_context(kubernetes_api.agent(folder, f"follower{number}", self.agent, kubernetes=settings, session_timeout="4s")))
            wait_until("the pods are answered", lambda: len(self.agent.healthy_ports("web")) == count)

    def ports(self):
        return ask("127.0.0.1", self.agent.dns_port, "web.service.roster.internal") or []

    def relist(self, *addresses):
        """Changes the pods without events, so that the followers list them again."""
        self.api.await_watch()
        self.api.change(*addresses)
        empty = {"kind": "EndpointSliceList", "metadata": {"resourceVersion": str(self.api.version)}, "items": []}
        self.api.garbage = None if addresses else json.dumps(empty).encode()
        while self.api.watches.qsize():
            self.api.end_watch()

    def problems(self):
        status = self.agent.get("/v1/roster/overview").json()
        return {line["Problem"] for line in status["Wrong"]}


@replay(11, "a delayed writer applies an old plan", has_consul=False)
def delayed_writer(_):
    with Pods(4, followers=2) as pods, Client(pods.ports) as client:
        first, addresses = pods.followers[0], list(pods.listeners)
        pause(first.process)
        pods.relist(*addresses[1:], "127.0.1.9")
        wanted = sorted([*addresses[1:], "127.0.1.9"])
        wait_until("the other agent writes", lambda: pods.agent.addresses("web.service.roster.internal") == wanted, 30)
        first.process.send_signal(signal.SIGCONT)
        pods.agent.wait_for_node(first.node)
        time.sleep(2)
        is_new = comes_true(lambda: pods.agent.addresses("web.service.roster.internal") == wanted, 5)
    return is_new and min(client.sizes) > 0, f"{client.sizes.count(0)} of {len(client.sizes)} answers were empty; the {'new' if is_new else 'old'} plan stayed"


@replay(12, "checks fail together, and remove healthy capacity")
def wrong_checks(kind):
    with Fleet(kind, agents=1, settings="guard.floor = 60") as fleet:
        owner = fleet.start().agents[0]
        ports = fleet.serve([owner] * 5, **TTL_CHECK)
        with fleet.client() as client:
            for port in ports[1:]:
                owner.put(f"/v1/agent/check/fail/service:web-{port}")
            fleet.await_answers(lambda found: len(found) <= 3)
            time.sleep(1)
        return min(client.sizes) == 3, f"with four of five checks failing, answers kept {min(client.sizes)}" + " (floor = 60)" * fleet.is_roster


@replay(13, "one link between two servers is cut")
def cut_link(kind):
    with Fleet(kind, servers=3, agents=0) as fleet:
        fleet.start().serve(fleet.hosts)
        leader = next(host for host in fleet.hosts if host.address == fleet.hosts[0].leader())
        cut, third = (host for host in fleet.hosts if host is not leader)
        with fleet.client() as client:
            cut.machine.part(leader.machine)
            time.sleep(2 * SESSION + 2)
            fresh = third.register(fleet.listen(), "later")
            is_current = comes_true(lambda: cut.ports("later") == [fresh], 3)
            for machine in (cut.machine, leader.machine):
                machine.heal()
            time.sleep(1)
            cut.machine.deafen(leader.machine)  # again, and only one way
            time.sleep(SESSION + 2)
        is_whole, text = client.saw(3)
        return is_whole and is_current, f"{text}; the server's own answers were {'current' if is_current else 'stale'}"


@replay(14, "watches go stale when the servers change")
def changed_servers(kind):
    with Fleet(kind, servers=3, agents=3) as fleet:
        watcher, *added = fleet.agents
        fleet.start([watcher]).serve(fleet.servers)
        with fleet.client([watcher]) as client:
            for host in added:
                host.is_server = True
                fleet.servers.append(host)
            for host in fleet.servers:
                if host.process:
                    host.stop()
                host.start()
                wait_until("it works", host.works, 40, every=0.2)
            fleet.await_servers()
            watcher.machine.part(*(host.machine for host in fleet.servers[:3]))
            fresh, began = added[0].register(fleet.listen(), "later"), time.monotonic()
            is_current = comes_true(lambda: watcher.ports("later") == [fresh], 30)
        seen = f"a change came after {time.monotonic() - began:.1f} s" if is_current else "no change came within 30 s"
        return is_current and min(client.sizes) > 0, f"with the old servers silent, {seen}; {client.sizes.count(0)} answers were empty"


@replay(15, "every host floods the core, and locks the repair out")
def flooded_core(kind):
    with Fleet(kind, agents=3) as fleet:
        owner = fleet.start().agents[0]
        ports = fleet.serve([owner] * 4)
        for host in fleet.hosts:
            fleet.flood(host, "PUT", f"/v1/kv/{host.name}/{{}}", bytes(10_000))
        wait_until("the flood has begun", lambda: owner.request("GET", f"/v1/kv/{owner.name}/63").status == 200, 60)
        times = [time_to_leave(fleet, owner, port, f"/v1/agent/service/maintenance/web-{port}?enable=true") for port in ports[1:]]
        is_named = fleet.is_roster and comes_true(lambda: owner.reports("caller_busy"), 15)
        return is_named or not fleet.is_roster, f"three drains reached all hosts, the slowest in {max(times):.2f} s" + "; status names the caller" * is_named


@replay(16, "a source suddenly lists nothing", has_consul=False)
def empty_source(_):
    with Pods(5) as pods, Client(pods.ports) as client:
        pods.relist()
        is_told = comes_true(lambda: "source_shrunk" in pods.problems(), 15)
    is_whole, text = client.saw(5)
    return is_whole and is_told, text + "; status names the source" * is_told


@replay(17, "servers are replaced too quickly")
def replaced_servers(kind):
    with Fleet(kind, servers=3, agents=1) as fleet:
        fleet.start().serve(fleet.agents)
        survivor = fleet.servers[0]
        survivor.put("/v1/kv/old", b"data")
        with fleet.client(fleet.agents) as client:
            for host in fleet.servers[1:]:
                host.kill()
                shutil.rmtree(host.folder / "data")
                host.start()
            time.sleep(10)
        without_data = sum(host.request("GET", "/v1/kv/old").status == 404 for host in fleet.servers)
        is_whole, text = client.saw(1)
        return is_whole and not without_data, f"{without_data} servers began a cluster without the data; {text}"


@replay(18, "agents start while the core is away")
def start_without_core(kind):
    with Fleet(kind) as fleet:
        fleet.start().serve(fleet.agents)
        for host in (*fleet.agents, *fleet.servers):
            host.stop()
        for host in fleet.agents:
            host.start()
        with fleet.client(fleet.agents) as client:
            time.sleep(3)
            comes_true(lambda: client.sizes, 15)
        return client.saw(2)


@replay(19, "the clock steps back", has_consul=False)
def clock_steps_back(kind):
    with Fleet(kind, agents=1) as fleet:
        set_ahead = fleet.share_clock(fleet.hosts)
        fleet.start().serve(fleet.hosts * 2, Weights={"Passing": 3, "Warning": 1}, **TTL_CHECK)
        with fleet.client() as client:
            for ahead in (-1, -3600, 0, -86400):
                set_ahead(ahead)
                fleet.serve(fleet.agents, f"after{-ahead}")
                time.sleep(0.5)
        return client.saw(4)


@replay(20, "one flapping instance reloads every balancer", has_consul=False)
def flapping_instance(kind):
    with Fleet(kind, agents=0) as fleet:
        host, folder = fleet.servers[0], fleet.folder
        (folder / "template").write_text("{{#services}}{{#instances}}{{endpoint}}\n{{/instances}}{{/services}}")
        add_sink(host, kind="template", template=folder / "template", into=folder / "list", reload=f"echo >>{folder}/reloads")
        fleet.start()
        for port in range(10_001, 12_000):
            host.register(port)
        host.register(12_000, **TTL_CHECK)
        wait_until("the list is whole", lambda: (folder / "list").exists() and len(re.findall(HERE, (folder / "list").read_text())) == 2000, 30)
        before = len((folder / "reloads").read_text())
        for _ in range(50):
            for verb in ("fail", "pass"):
                host.put(f"/v1/agent/check/{verb}/service:web-12000")
                time.sleep(0.1)
        reloads = len((folder / "reloads").read_text()) - before
        return reloads < 50, f"100 changes of one of 2,000 instances caused {reloads} reloads"
