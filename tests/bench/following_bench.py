#!/usr/bin/python3
"""What an agent costs that follows 50 services among a million instances, and how long its first questions take.

usage: ROSTER_BINARY=build/release/roster tests/bench/following_bench.py [SERVICES]      (default 100,000, of 10 instances each)

A server and a host that has joined it, in network namespaces, so all traffic has TLS. The 1,050 services that the host asks for have
registered instances with tags, metadata and a check, on 2,000 nodes. The others are lists of addresses, which are quicker to create.
"""

import contextlib
import ctypes
import json
import os
import pathlib
import re
import socket
import struct
import sys
import tempfile
import time
from collections.abc import Iterator

os.environ.setdefault("ROSTER_BINARY", "build/release/roster")
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

import machines  # noqa: E402
from bare_hosts import Host  # noqa: E402
from kazoo.client import KazooClient  # noqa: E402
from readings import cpu_seconds, metric  # noqa: E402
from roster import wait_until  # noqa: E402

FOLLOWED, FIRST_QUESTIONS, INSTANCES, NODES = 50, 1000, 10, 2000
CLONE_NEWNET = 0x40000000


@contextlib.contextmanager
def inside(host: Host) -> Iterator[None]:
    """Sockets and threads that are created here belong to the host's network."""
    setns = ctypes.CDLL(None).setns
    with open("/proc/thread-self/ns/net") as outside, open(f"/run/netns/{host.machine.namespace}") as network:
        assert setns(network.fileno(), CLONE_NEWNET) == 0
        try:
            yield
        finally:
            setns(outside.fileno(), CLONE_NEWNET)


def name_of(service: int) -> str:
    return f"service-{service:06}"


def address_of(number: int) -> str:
    return f"127.{1 + number // 62500}.{number // 250 % 250}.{1 + number % 250}"


def znodes(services: int, node: dict, instance: dict) -> Iterator[tuple[str, bytes]]:
    for number in range(NODES):
        yield f"/roster/nodes/node{number}", json.dumps({**node, "name": f"node{number}", "address": address_of(number)}).encode()
    for service in range(services):
        path, numbers = f"/services/{name_of(service)}", range(service * INSTANCES, (service + 1) * INSTANCES)
        if service >= FOLLOWED + FIRST_QUESTIONS:
            yield path, " ".join(f"{address_of(number)}:80" for number in numbers).encode()
            continue
        yield path, b""
        for number in numbers:
            on = f"node{number % NODES}"
            yield f"{path}/sample@{on}", json.dumps({**instance, "node": on, "serviceAddress": address_of(number)}).encode()


def fill(server: Host, services: int) -> None:
    sample = {"Name": "sample", "Port": 80, "Tags": ["v1", "eu"], "Meta": {"version": "1.2.3"}, "Check": {"TTL": "1h", "Status": "passing"}}
    server.run("curl", "-sf", "-X", "PUT", "-d", json.dumps(sample), "http://127.0.0.1:8500/v1/agent/service/register", check=True)
    with inside(server):
        client = KazooClient("127.0.0.1:2181", timeout=60)
        client.start(20)
    node = {**json.loads(client.get(f"/roster/nodes/{server.name}")[0]), "raftId": "", "raftAddress": "", "external": True}
    instance = json.loads(client.get(f"/services/sample/sample@{server.name}")[0])
    transaction = client.transaction()
    for path, data in znodes(services, node, instance):
        transaction.create(path, data)
        if len(transaction.operations) == 500:
            assert all(isinstance(result, str) for result in transaction.commit())
            transaction = client.transaction()
    transaction.commit()
    client.stop()
    wait_until("the server has all", lambda: metric(server, "roster_catalog_instances") >= services * INSTANCES, 300, every=1)


def memory_mb(host: Host, kind: str = "VmRSS") -> float:
    return int(re.search(rf"{kind}:\s+(\d+)", pathlib.Path(f"/proc/{host.process.pid}/status").read_text())[1]) / 1000


def octets_read(host: Host) -> int:
    """With the headers of TLS, TCP, IP and Ethernet."""
    return json.loads(host.run("ip", "-s", "-j", "link", "show", "eth0").stdout)[0]["stats64"]["rx"]["bytes"]


class Resolver:
    def __init__(self, host: Host) -> None:
        with inside(host):
            self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.connect(("127.0.0.1", 8600))

    def send(self, service: int) -> None:
        name = name_of(service).encode()
        self.socket.send(struct.pack("!6HB", service % 65536, 0, 1, 0, 0, 0, len(name)) + name + b"\7service\6roster\10internal\0\0\1\0\1")

    def is_answered(self, seconds: float = 5) -> bool:
        self.socket.settimeout(seconds)
        with contextlib.suppress(OSError):
            return struct.unpack("!H", self.socket.recv(4096)[6:8])[0] == INSTANCES
        return False

    def ask(self, service: int, seconds: float = 5) -> bool:
        with contextlib.suppress(OSError):
            self.send(service)
            return self.is_answered(seconds)
        return False


def start(host: Host, what: str) -> None:
    host.stop()
    before, begun, resolver = octets_read(host), time.monotonic(), Resolver(host)
    host.launch()
    wait_until("it answers", lambda: resolver.ask(0, 0.05), 60, every=0.001)
    took = time.monotonic() - begun
    wait_until("it has read everything", lambda: metric(host, "roster_catalog_connected") == 1 and metric(host, "roster_catalog_services") > FOLLOWED, 60)
    time.sleep(2)
    print(f"{what}: first answer after {took * 1000:.0f} ms, {(octets_read(host) - before) / 1000:,.0f} kB read, "
          f"{memory_mb(host):.1f} MB resident (goal < 25; {memory_mb(host, 'RssFile'):.1f} are files; the peak was {memory_mb(host, 'VmHWM'):.1f})", flush=True)


def lose_connection(host: Host) -> None:
    before = octets_read(host)
    host.machine.rule("add rule inet faults in iifname eth0 meta l4proto tcp reject with tcp reset")
    wait_until("it has noticed", lambda: metric(host, "roster_catalog_connected") == 0, 30)
    host.machine.heal()
    wait_until("it is back", lambda: metric(host, "roster_catalog_connected") == 1, 30)
    time.sleep(2)
    print(f"after a lost connection: {(octets_read(host) - before) / 1000:,.0f} kB read", flush=True)


def first_questions(host: Host, server: Host) -> None:
    resolver, times, lost = Resolver(host), [], 0
    burst = range(FOLLOWED + FIRST_QUESTIONS - 100, FOLLOWED + FIRST_QUESTIONS)
    before = {one: cpu_seconds(one.process.pid) for one in (host, server)}
    for service in range(FOLLOWED, burst[0]):
        begun = time.monotonic()
        lost += not resolver.ask(service)
        times.append((time.monotonic() - begun) * 1000)
    first = times[0]
    times.sort()
    print(f"{len(times)} first questions: p50 {times[len(times) // 2]:.1f} ms (goal < 5), p99 {times[len(times) * 99 // 100]:.1f} ms (goal < 50), {lost} lost")
    each_ms = {one: 1000 * (cpu_seconds(one.process.pid) - used) / len(times) for one, used in before.items()}
    print(f"CPU time for each: agent {each_ms[host]:.2f} ms, server {each_ms[server]:.2f} ms")
    print(f"the very first, which had to connect to the server: {first:.1f} ms")
    begun = time.monotonic()
    for service in burst:
        resolver.send(service)
    lost = sum(not resolver.is_answered() for _ in burst)
    print(f"{len(burst)} first questions at once: the last is answered after {(time.monotonic() - begun) * 1000:.0f} ms, {lost} lost")


def main() -> None:
    services = int(sys.argv[1]) if len(sys.argv) > 1 else 100_000
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        server, host = (Host(machine, pathlib.Path(folder)) for machine in machines.Switch(2).machines)
        host.configure(f'[catalog]\nfollow = "asked"\nalways = {json.dumps([name_of(service) for service in range(FOLLOWED)])}\n')
        for one in server, host:
            stack.callback(one.kill)
            one.start()
        host.roster("join", server.invite())
        host.stop()
        fill(server, services)
        print(f"{services * INSTANCES:,} instances; the server's agent, which follows all, has {memory_mb(server):,.0f} MB with its core", flush=True)
        for saved in pathlib.Path(host.data).glob("catalog*"):
            saved.unlink()
        start(host, "first start")
        start(host, "start with a saved catalog")
        lose_connection(host)
        first_questions(host, server)


if __name__ == "__main__":
    machines.enter()
    main()
