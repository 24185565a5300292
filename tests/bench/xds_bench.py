#!/usr/bin/python3
"""Shows how gRPC clients follow a service by xDS and by DNS, and what 1,000 streams cost.

usage: tests/bench/xds_bench.py [clients] [streams] [--kinds KIND,…] [--events EVENT,…] [--build build/release]

clients  Five hosts in one subnet (tests/system/client_hosts.py), with default settings. All clients run on the first at the same time,
         each with a channel for `xds:///web` and one for `dns:///`. They call every 5 ms, with a deadline of half a second. Envoy's
         client calls through Envoy. Each event gets new clients; the operator types on the last host.
streams  One agent, and 1,000 streams of this program, each on its own connection. An instance changes its port 100 times.

Needs root, and `packaging/install-deps all` and `tools`. ROSTER_BINARY names another roster than that of --build.
"""

import argparse
import contextlib
import os
import pathlib
import random
import re
import resource
import selectors
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

HERE = pathlib.Path(__file__).resolve().parent
parser = argparse.ArgumentParser(description=__doc__, usage=argparse.SUPPRESS, formatter_class=argparse.RawTextHelpFormatter)
parser.add_argument("parts", nargs="*", metavar="PART", default=["clients", "streams"])
parser.add_argument("--kinds", type=lambda text: text.split(","), help="debian,python,go,java,node,envoy")
parser.add_argument("--events", type=lambda text: text.split(","), help="new_instance,drain,rolling,power_loss,canary")
parser.add_argument("--build", type=pathlib.Path, default=HERE.parents[1] / "build/release")
parser.add_argument("--watch", type=int, default=40, help="seconds for which the clients get to follow an event")
OPTIONS = parser.parse_args()
os.environ.setdefault("ROSTER_BINARY", str(OPTIONS.build.resolve() / "roster"))
sys.path.insert(0, str(HERE.parent / "system"))

import client_hosts  # noqa: E402
import needs  # noqa: E402
import private_host  # noqa: E402
from bare_hosts import Host  # noqa: E402
from roster import Agent, wait_until  # noqa: E402
from xds_clients import KINDS, Call, Client, Server, Stream, now, running_envoy  # noqa: E402

PORT, ENVOY_PORT = 50051, 8080
TARGETS = {"xds": "xds:///web", "dns": f"dns:///web.service.roster.internal:{PORT}"}
DEADLINE_MS = 500
CANARY_CALLS = 4_000
STREAMS, CHANGES = 1_000, 100
Way = tuple[str, str]  # the kind of client, and the key of its target


class Scene:
    """Instances of `web` on the first two other hosts, and clients that call them."""

    def __init__(self, site: client_hosts.Site, stack: contextlib.ExitStack, socket_path: pathlib.Path, ways: list[Way]) -> None:
        self.site, self.stack, self.servers = site, stack, {}
        for host in site.others[:2]:
            self.serve(host)
        inside = site.client.inside
        if ("envoy", "xds") in ways:
            stack.enter_context(running_envoy(ENVOY_PORT, socket_path, inside))
        self.clients = {}
        for kind, scheme in ways:
            target = f"127.0.0.1:{ENVOY_PORT}" if kind == "envoy" else TARGETS[scheme]
            client = self.clients[kind, scheme] = stack.enter_context(Client(kind, target, socket_path, DEADLINE_MS, inside))
            wait_until(f"{kind} is answered", lambda: sum(not call.has_failed for call in client.calls()) > 50, 30, every=0.2)
        time.sleep(3)

    def serve(self, host: Host, *flags: str) -> int:
        """Returns when the registration began."""
        self.servers[host] = self.stack.enter_context(Server(host.name, f"{host.address}:{PORT}", host.inside))
        begin = now()
        host.roster("register", "--name", "web", "--port", str(PORT), "--tag", "grpc", *flags)
        return begin

    def drain(self, host: Host) -> None:
        self.site.core.roster("drain", "web", "--node", host.name, "--force")

    def report(self, since: int, judge: Callable[[list[Call]], str]) -> dict[Way, str]:
        return {way: judge(client.calls(since)) for way, client in self.clients.items()}


def new_instance(scene: Scene) -> dict[Way, str]:
    host = scene.site.others[2]
    begin = scene.serve(host)
    time.sleep(OPTIONS.watch)
    return scene.report(begin, lambda calls: next((f"{(call.begin - begin) / 1000:.2f} s" for call in calls if call.answer == host.name),
                                                  f"not in {OPTIONS.watch} s"))


def drain(scene: Scene) -> dict[Way, str]:
    """Drains both instances, because a client of DNS uses only one of them."""
    *old, new = scene.site.others[:3]
    scene.serve(new)
    returned = {}
    for host in old:
        scene.drain(host)
        returned[host.name] = now()
    time.sleep(10)
    return scene.report(returned[old[0].name], lambda calls: f"{sum(call.begin > returned.get(call.answer, call.begin) for call in calls):,} of {len(calls):,}")


def rolling(scene: Scene) -> dict[Way, str]:
    """Each instance stops before its successor starts on another host."""
    begin = now()
    for old, new in zip(scene.site.others[:2], scene.site.others[2:]):
        scene.drain(old)
        scene.servers[old].stop()
        old.roster("deregister", "web")
        scene.serve(new)
    time.sleep(OPTIONS.watch)
    return scene.report(begin, lambda calls: f"{sum(call.has_failed for call in calls):,} of {len(calls):,}")


def power_loss(scene: Scene) -> dict[Way, str]:
    """The time until the last failed call has ended. The host is the one that most clients of DNS use."""
    used = [client.calls()[-1].answer for (_, scheme), client in scene.clients.items() if scheme == "dns"]
    host = max(scene.site.others[:2], key=lambda one: used.count(one.name))

    def judge(calls: list[Call]) -> str:
        failed = [call.begin + DEADLINE_MS for call in calls if call.has_failed]
        return "not its host" if not failed else f"not in {OPTIONS.watch} s" if calls[-1].has_failed else f"{(failed[-1] - begin) / 1000:.1f} s"

    time.sleep(random.uniform(0, 2))  # The result depends on when the host has last spoken.
    begin = now()
    with scene.site.unplugged(host):
        time.sleep(OPTIONS.watch)
        return scene.report(begin, judge)


def canary(scene: Scene) -> dict[Way, str]:
    host = scene.site.others[2]
    scene.site.core.roster("split", "web", "canary=5")
    scene.serve(host, "--tag", "canary")
    time.sleep(2)
    begin = now()
    wait_until("enough calls", lambda: all(len(client.calls(begin)) >= CANARY_CALLS for client in scene.clients.values()), 100, every=2)
    return scene.report(begin, lambda calls: f"{100 * sum(call.answer == host.name for call in calls[:CANARY_CALLS]) / CANARY_CALLS:.1f} %")


EVENTS = {"a new instance gets calls after": new_instance, "calls to a drained instance": drain, "failed calls in a rolling deployment": rolling,
          "calls fail after a power loss for": power_loss, "share of a 5 % canary": canary}


@contextlib.contextmanager
def running_scene(ways: list[Way]) -> Iterator[Scene]:
    with tempfile.TemporaryDirectory() as folder, client_hosts.running_site(f'xds.listen = ["unix:{folder}/xds.sock"]') as site, \
            contextlib.ExitStack() as stack:
        yield Scene(site, stack, pathlib.Path(folder, "xds.sock"), ways)


def print_clients(kinds: list[str]) -> None:
    ways = [(kind, scheme) for scheme in TARGETS for kind in kinds if (kind, scheme) != ("envoy", "dns")]
    columns = []
    events = {title: event for title, event in EVENTS.items() if not OPTIONS.events or event.__name__ in OPTIONS.events}
    for event in events.values():
        with running_scene(ways) as scene:
            columns.append(event(scene))
    print(f"\n| client | target | {' | '.join(events)} |\n{'|---' * (len(events) + 2)}|")
    for way in ways:
        print(f"| {KINDS[way[0]]} | `{way[1]}` | {' | '.join(column[way] for column in columns)} |")


def print_streams() -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, [resource.getrlimit(resource.RLIMIT_NOFILE)[1]] * 2)
    with contextlib.ExitStack() as stack:
        path = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()), "xds.sock")
        agent = stack.enter_context(Agent(env={"ROSTER_XDS_LISTEN": f"unix:{path}"}))
        process = pathlib.Path(f"/proc/{agent.process.pid}")
        selector = stack.enter_context(selectors.DefaultSelector())

        def register(number: int, port: int) -> None:
            agent.put("/v1/agent/service/register", {"Name": "web", "ID": f"web-{number}", "Address": f"192.0.2.{number}", "Port": port})

        def kilobytes() -> float:
            return 1.024 * int(re.findall(r"RssAnon:\s*(\d+)", (process / "status").read_text())[0])

        def cpu_seconds() -> float:
            return sum(int((task / "schedstat").read_text().split()[0]) for task in (process / "task").iterdir()) / 1e9

        def await_all() -> None:
            left = STREAMS
            while left:
                left -= sum(key.data.take() is not None for key, _ in selector.select(10))

        def acknowledge() -> None:
            for stream in streams:
                stream.acknowledge()
            time.sleep(0.1)

        for number in range(1, 11):
            register(number, PORT)
        before = kilobytes()
        streams = [stack.enter_context(Stream(path, ["web"])) for _ in range(STREAMS)]
        for stream in streams:
            selector.register(stream.socket, selectors.EVENT_READ, stream)
        await_all()
        acknowledge()
        delays, cpu = [], cpu_seconds()
        for change in range(CHANGES):
            begin = time.monotonic()
            register(1, 1000 + change)
            await_all()
            delays.append(1000 * (time.monotonic() - begin))
            acknowledge()
        print(f"\n| {STREAMS:,} streams, a service of 10 instances | |\n|---|---|\n"
              f"| from the request that changes an instance to the last stream, median | {statistics.median(delays):.0f} ms |\n"
              f"| the same, 99th percentile | {statistics.quantiles(delays, n=100)[-1]:.0f} ms |\n"
              f"| the agent's CPU time for a response and its acknowledgement | {1e6 * (cpu_seconds() - cpu) / CHANGES / STREAMS:.0f} µs |\n"
              f"| the agent's memory for each stream, with its connection | {(kilobytes() - before) / STREAMS:.0f} kB |")


def main() -> None:
    kinds = OPTIONS.kinds or list(KINDS)
    if unknown := {*OPTIONS.parts} - {"clients", "streams"} or {*kinds} - {*KINDS}:
        parser.error(f"no such part or kind: {', '.join(unknown)}")
    if why := ("" if needs.IS_ROOT else needs.ROOT) or client_hosts.why_not():
        sys.exit(why)
    private_host.enter()
    if "clients" in OPTIONS.parts:
        print_clients(kinds)
    if "streams" in OPTIONS.parts:
        print_streams()


if __name__ == "__main__":
    main()
