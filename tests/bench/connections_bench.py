#!/usr/bin/python3
"""Shows how seven unmodified clients fare when instances fail or move, and the CPU time of a connection to a virtual address.

usage: tests/bench/connections_bench.py [--parts virtual,cost,tests,service] [--events EVENT,…] [--cap 15] [--rounds 200] [--errors] [BINARY]

  virtual   the clients ask for `web.virtual`. A cell is "failed requests / longest time without an answer in seconds".
            They ask ten times a second, so 0.1 s is the least. ">" marks a client that has not recovered within --cap seconds.
            For a frozen instance, both count from when a check could first time out. `close_hung` is 1 s.
  service   the same for `web.service`, without `[connections]`. Not run by default.
  cost      CPU time of client, server and proxy for a new connection with one exchange. All run on one core, and the ways take turns.
  tests     the test connections that an instance gets from one host without the core, whose client is well or fails.

--errors also prints the clients' errors. Needs root, gcc, HAProxy and the packages in tests/system/real_clients.py.
"""

import argparse
import collections
import contextlib
import json
import os
import pathlib
import random
import statistics
import subprocess
import sys
import time

EVENTS = {"unplugged": "host unplugged", "other_ports": "other ports", "moved": "service moves", "program_killed": "program killed",
          "agent_killed": "only an agent killed", "resetting": "an instance resets", "frozen": "an instance is frozen",
          "killed_without_majority": "killed without a majority", "primary_changed": "the primary changes"}
parser = argparse.ArgumentParser(description=__doc__, usage=argparse.SUPPRESS, formatter_class=argparse.RawTextHelpFormatter)
parser.add_argument("--parts", type=lambda text: text.split(","), default=["virtual", "cost", "tests"])
parser.add_argument("--events", type=lambda text: text.split(","), default=list(EVENTS))
parser.add_argument("--cap", type=float, default=15)
parser.add_argument("--rounds", type=int, default=200)
parser.add_argument("--errors", action="store_true")
parser.add_argument("binary", nargs="?", default=os.environ.get("ROSTER_BINARY", "build/release/roster"))
OPTIONS = parser.parse_args()
os.environ["ROSTER_BINARY"] = os.path.abspath(OPTIONS.binary)
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

import client_hosts  # noqa: E402
import needs  # noqa: E402
import private_host  # noqa: E402
from client_hosts import CONNECTIONS, PORTS, Site, running_site  # noqa: E402
from readings import cpu_seconds  # noqa: E402
from real_clients import CURL, PACKAGES, Client, Scene, Verdict  # noqa: E402
from roster import wait_until  # noqa: E402
from ten_hosts import on_each  # noqa: E402

CLIENTS = ("curl", "Python requests", "Go", "Node.js", "Java", "nginx", "redis-cli")
CONNECTIONS_PER_TURN = 300
HAPROXY = """
global
    nbthread 1
    maxconn 100
listen echo
    mode tcp
    timeout connect 10s
    timeout client 10s
    timeout server 10s
    bind 127.0.0.1:7001
    server one %s:7000
"""


def play(scene: Scene, event: str) -> dict[str, Verdict]:
    """Watches new clients until a dead instance has left the answers, and all have been served for two seconds after that."""
    scene.gather()
    first, scene.known = scene.site.instances[scene.first], time.monotonic()
    with getattr(scene, event)() as living:
        deadline = time.monotonic() + OPTIONS.cap
        while event not in ("other_ports", "moved", "resetting", "primary_changed") and any(scene.site.lists(first)) and time.monotonic() < deadline:
            time.sleep(0.5)
        since = time.monotonic()
        while scene.unserved(living, since, times=20) and time.monotonic() < deadline:
            time.sleep(0.1)
        verdicts = scene.verdicts(scene.known, first.name if event == "primary_changed" else "")
        scene.stop_clients()
    return verdicts


def print_table(kind: str) -> None:
    with running_site(f'{CONNECTIONS}close_hung = "1s"\n' if kind == "virtual" else "") as site:
        scene = Scene(site, kind)
        print(f"\n| `web.{kind}` | {' | '.join(CLIENTS)} |\n{'|---' * (1 + len(CLIENTS))}|", flush=True)
        for event in OPTIONS.events:
            verdicts = play(scene, event)
            print(f"| {EVENTS[event]} | {' | '.join(str(verdicts[client]) for client in CLIENTS)} |", flush=True)
            for client in CLIENTS if OPTIONS.errors else ():
                for error, count in collections.Counter(verdicts[client].errors).most_common(3):
                    print(f"    {client}: {count} × {error}", file=sys.stderr)


def measure_cost(site: Site) -> dict[str, list[float]]:
    """Returns the microseconds per connection of each way, in each round."""
    client, server = site.client, site.core
    program, config = str(client.directory / "exchanges"), client.directory / "haproxy.cfg"
    subprocess.run(["gcc", "-O2", "-o", program, pathlib.Path(__file__).with_name("exchanges.c")], check=True)
    config.write_text(HAPROXY % server.address)
    pinned = ["taskset", "-c", str(max(os.sched_getaffinity(0)))]
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(subprocess.Popen([*pinned, *command])) for command in (
            [*server.inside, program, "serve", server.address, "7000"], [*client.network, "haproxy", "-db", "-f", str(config)])]
        for process in servers:
            stack.callback(process.kill)
        server.roster("register", "--name", "echo", "--port", "7000")
        virtual = wait_until("echo has a virtual address", lambda: client.resolve("echo.virtual.roster.internal"))[0]
        # `network` enters only the host's network, so the hook does not run.
        ways = {"direct": (client.network, server.address, "7000"),
                "direct, on a host with the hook": (client.inside, server.address, "7000"),
                "virtual address": (client.inside, virtual, "7000"),
                "HAProxy, TCP mode": (client.network, "127.0.0.1", "7001")}
        for host, address, port in ways.values():
            wait_until(f"{address}:{port} answers", lambda: subprocess.run([*host, program, "ask", address, port, "1"], capture_output=True).returncode == 0)
        costs: dict[str, list[float]] = {way: [] for way in ways}
        for _ in range(OPTIONS.rounds):
            for way in random.sample(list(ways), len(ways)):
                host, address, port = ways[way]
                before = 1e9 * cpu_seconds(*(one.pid for one in servers))
                own = int(subprocess.check_output([*pinned, *host, program, "ask", address, port, str(CONNECTIONS_PER_TURN)]))
                costs[way].append((own + 1e9 * cpu_seconds(*(one.pid for one in servers)) - before) / CONNECTIONS_PER_TURN / 1000)
        return costs


def print_cost() -> None:
    with running_site(hosts=2) as site:
        costs = measure_cost(site)
    print("\n| new connection | CPU, median | beside direct, median of the rounds | its 95 % interval | middle half of the rounds |\n|---|---|---|---|---|")
    for way, times in costs.items():
        shares = [100 * (own / direct - 1) for own, direct in zip(times, costs["direct"])]
        low, median, high = statistics.quantiles(shares)
        error = 1.57 * (high - low) / len(shares) ** 0.5  # the notch of a box plot
        beside = "| |" if way == "direct" else f"{median:+.1f} % | ± {error:.1f} % | {low:+.1f} to {high:+.1f} %"
        print(f"| {way} | {statistics.median(times):.1f} µs | {beside} |")


def print_tests() -> None:
    """The client runs as nobody and asks one address all the time. So all SYN packets of root are the agent's tests."""
    def rate(seconds: float) -> float:
        def count() -> int:
            listed = json.loads(site.client.run("nft", "--json", "list", "counter", "inet", "faults", "tests", check=True).stdout)
            return int(listed["nftables"][-1]["counter"]["packets"])
        before = count()
        time.sleep(seconds)
        return (count() - before) / seconds

    print("\n| SYN packets a second from one host | first 5 s | next 5 s | next 20 s |\n|---|---|---|---|")
    with running_site(hosts=4) as site:
        host, port = site.others[0], PORTS["web"]
        on_each(site.others[:2], lambda host: site.serve(host, {"web": port}))
        site.client.machine.rule(f"""add counter inet faults tests; add chain inet faults out {{ type filter hook output priority 0; }}
            add rule inet faults out ip daddr {host.address} tcp dport {port} tcp flags syn meta skuid 0 counter name tests""")
        site.core.kill()
        time.sleep(2)
        for row, verdict in {"its client is well": "accept", "the instance refuses": "reject with tcp reset", "the instance is silent": "drop"}.items():
            host.machine.rule(f"add rule inet faults in iifname eth0 tcp dport {port} {verdict}")
            client = Client([*site.client.inside, "setpriv", "--reuid=65534", "sh", "-c", CURL, f"http://{host.address}:{port}/"])
            print(f"| {row} | {' | '.join(f'{rate(seconds):.2f}' for seconds in (5, 5, 20))} |", flush=True)
            client.stop()
            host.machine.heal()
            wait_until("the instance is in the answers again", lambda: all(site.lists(site.instances[host])), every=0.25)


def main() -> None:
    if unknown := {*OPTIONS.parts} - {"virtual", "service", "cost", "tests"} or {*OPTIONS.events} - {*EVENTS}:
        parser.error(f"no such part or event: {', '.join(unknown)}; the events are {', '.join(EVENTS)}")
    if OPTIONS.rounds < 2:
        parser.error("--rounds must be 2 or more")
    if why := needs.missing("gcc", "haproxy", *PACKAGES) or ("" if needs.IS_ROOT else needs.ROOT) or client_hosts.why_not():
        sys.exit(why)
    private_host.enter()
    for part in OPTIONS.parts:
        if part == "cost":
            print_cost()
        elif part == "tests":
            print_tests()
        else:
            print_table(part)


if __name__ == "__main__":
    main()
