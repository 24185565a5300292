#!/usr/bin/python3
"""Shows what `roster split` does to real connections: a canary's share, a switch from blue to green, and the cost for DNS.

usage: tests/bench/split_bench.py [shares] [switch] [cpu] [--ways WAY,…] [--build build/release] [--rounds 7] [--seconds 2]

shares  what each of four instances gets of 4,000 new connections after `roster split web canary=5`
switch  `roster split web blue=0 green=100` under load, twice. First blue lives on, to count the requests that still reach it. Then
        blue is killed as soon as the command has returned, to count the lost requests.
cpu     a whole agent's CPU time per DNS query, beside a UDP echo server. The server runs on one CPU and dnsperf on another.

Each way to the service gets a new cluster of five hosts in one subnet (tests/system/client_hosts.py). The clients and the balancer are
on the first, which also has an IPv6 address, so glibc sorts its answers. Each other host has an instance, which answers with its name.
The operator types on the last. No command has to wait for the balancer of another way.

Needs root, and gcc, dnsperf, nginx, HAProxy and Envoy, which packaging/install-deps all installs. Build the programs with
`packaging/build release roster nss_roster`. ROSTER_BINARY names another roster than that of --build.
"""

import argparse
import collections
import contextlib
import os
import pathlib
import random
import re
import statistics
import subprocess
import sys
import tempfile
import time
import types
import typing
from collections.abc import Iterator

HERE = pathlib.Path(__file__).resolve().parent
PARTS = ["shares", "switch", "cpu"]
parser = argparse.ArgumentParser(description=__doc__, usage=argparse.SUPPRESS, formatter_class=argparse.RawTextHelpFormatter)
parser.add_argument("parts", nargs="*", metavar="PART", default=PARTS)
parser.add_argument("--ways", type=lambda text: text.split(","), help="glibc-dns,glibc,nss,virtual,nginx,haproxy,haproxy-srv,envoy")
parser.add_argument("--build", type=pathlib.Path, default=HERE.parents[1] / "build/release")
parser.add_argument("--connections", type=int, default=4_000, help="in `shares`")
parser.add_argument("--rounds", type=int, default=7, help="in `cpu`")
parser.add_argument("--seconds", type=int, default=2, help="of one turn in `cpu`")
parser.add_argument("--rate", type=int, default=100_000, help="queries per second in `cpu`")
OPTIONS = parser.parse_args()
os.environ.setdefault("ROSTER_BINARY", str(OPTIONS.build.resolve() / "roster"))
sys.path.insert(0, str(HERE.parent / "system"))

import client_hosts  # noqa: E402
import dns_bench  # noqa: E402
import needs  # noqa: E402
import private_host  # noqa: E402
from client_hosts import Site, running_site  # noqa: E402
from roster import ROOT, Agent, free_port, wait_until  # noqa: E402
from sinks_test import ENVOY  # noqa: E402

PORT = 8080  # of the instances, and of the balancers in examples/
NSS = OPTIONS.build.resolve() / "packaging/nss"
TAGS = (["canary", "blue"], ["blue"], ["green"], ["green"])
CLIENTS, PAUSE = 4, 0.005  # in `switch`: at most 800 requests a second
WATCHED_SECONDS = 3  # of load before and after a switch
SERVICES = 100  # of each kind in `cpu`
# Each request has its own lookup and its own connection. Prints when it ended, and who answered or what went wrong.
CLIENT = """
import http.client, select, sys, time
host, port, count, pause = sys.argv[1:]
for _ in range(int(count)):
    connection = http.client.HTTPConnection(host, int(port), timeout=10)
    try:
        connection.request("GET", "/", headers={"Connection": "close"})
        reply = connection.getresponse()
        answer = reply.read().decode() if reply.status == 200 else f"status {reply.status}"
    except (OSError, http.client.HTTPException) as error:
        answer = repr(error)
    connection.close()
    print(time.monotonic(), answer)
    if float(pause) and select.select([sys.stdin], [], [], float(pause))[0]:
        break
"""
# In these files and in the ways, @ stands for the folder of the clients' host.
FILES = {
    "upstreams.conf": "upstream web { server 127.0.0.1:1 down; }\n",
    "nginx.conf": f"""daemon off; pid @/pid; error_log stderr;
events {{}}
http {{
    access_log off;
    include @/upstreams.conf;
    server {{ listen 127.0.0.1:{PORT}; location / {{ proxy_pass http://web; }} }}
}}
""",
    "backends.cfg": "backend web\n",
    "haproxy.cfg": f"""global
    stats socket @/admin.sock level admin
defaults
    mode http
    timeout connect 2s
    timeout client 10s
    timeout server 10s
frontend clients
    bind 127.0.0.1:{PORT}
    default_backend web
""",
}
SINK = '[[sink]]\nname = "edge"\nservices = ["web"]\n'
NGINX_SINK = f"""{SINK}kind = "template"
template = "{ROOT}/packaging/templates/nginx.mustache"
into = "@/upstreams.conf"
reload = "kill -HUP $(cat @/pid)"
pid_file = "@/pid"
"""
HAPROXY_SINK = f"""{SINK}kind = "haproxy"
socket = "@/admin.sock"
into = "@/backends.cfg"
reload = "kill -USR2 $(cat @/pid)"
"""


class Way(typing.NamedTuple):
    title: str
    host: str = "127.0.0.1"  # to which the clients connect
    flags: tuple[str, ...] = ()  # of `roster split`
    config: str = ""  # of the agent on the clients' host
    resolver: str = "dns"  # the only one in nsswitch.conf, besides /etc/hosts
    balancer: tuple[str, ...] = ()


WEB = "web.service.roster.internal"
WAYS = {
    "glibc-dns": Way("glibc by DNS, with `--dns`", WEB, flags=("--dns",)),
    "glibc": Way("glibc by DNS, without `--dns`", WEB),
    "nss": Way("libnss-roster", WEB, config="dns.name_links = true\n", resolver="roster"),
    "virtual": Way("virtual address", "web.virtual.roster.internal", config="connections.virtual = true\n"),
    "nginx": Way("nginx", config=NGINX_SINK, balancer=("nginx", "-c", "@/nginx.conf")),
    "haproxy": Way("HAProxy, sink", config=HAPROXY_SINK,
                   balancer=("sh", "-c", "echo $$ >@/pid; exec haproxy -W -db -f @/haproxy.cfg -f @/backends.cfg")),
    "haproxy-srv": Way("HAProxy, SRV", balancer=("haproxy", "-db", "-f", f"{ROOT}/examples/haproxy.cfg")),
    "envoy": Way("Envoy", balancer=(str(ENVOY), "-c", f"{ROOT}/examples/envoy.yaml", "--concurrency", "1", "--disable-hot-restart")),
}


class Answer(typing.NamedTuple):
    when: float
    text: str


class Scene:
    """The service `web`, and one way to it."""

    def __init__(self, site: Site, way: Way) -> None:
        self.site, self.way = site, way
        self.instances = [site.serve(host, {"web": PORT}) for host in site.others]
        self.names = [instance.name for instance in self.instances]
        for host, tags in zip(site.others, TAGS):
            host.roster("register", "--name", "web", "--port", str(PORT), "--address", host.address, *(f"--tag={tag}" for tag in tags))

    def is_ready(self) -> bool:
        """A balancer must use all instances. glibc may never do so."""
        answered = {answer.text for answer in self.ask(40)}
        return answered == {*self.names} if self.way.balancer else answered <= {*self.names}

    def split(self, *shares: str) -> None:
        self.site.core.roster("split", "web", *shares, *self.way.flags)

    def client(self, count: int, pause: float) -> list[str]:
        return [*self.site.client.inside, "env", f"LD_LIBRARY_PATH={NSS}", sys.executable, "-IS", "-c", CLIENT,
                self.way.host, str(PORT), str(count), str(pause)]

    def ask(self, count: int) -> list[Answer]:
        return read_answers(subprocess.check_output(self.client(count, 0), text=True, timeout=600))

    @contextlib.contextmanager
    def load(self) -> Iterator[list[Answer]]:
        """Clients ask before, during and after the block. The list is filled at the end."""
        answers: list[Answer] = []
        with contextlib.ExitStack() as stack:
            outputs = [stack.enter_context(tempfile.TemporaryFile("w+")) for _ in range(CLIENTS)]
            clients = [stack.enter_context(subprocess.Popen(self.client(100_000, PAUSE), stdin=subprocess.PIPE, stdout=out)) for out in outputs]
            time.sleep(WATCHED_SECONDS)
            yield answers
            time.sleep(WATCHED_SECONDS)
            for client, output in zip(clients, outputs):
                client.communicate()  # It ends when its input does.
                assert client.returncode == 0
                output.seek(0)
                answers += read_answers(output.read())

    def count_lost(self, answers: list[Answer]) -> int:
        errors = collections.Counter(answer.text for answer in answers if answer.text not in self.names)
        for error, count in errors.most_common(3):
            print(f"    {self.way.title}: {count} × {error}", file=sys.stderr)
        return errors.total()


def read_answers(output: str) -> list[Answer]:
    return [Answer(float(when), text) for when, _, text in (line.partition(" ") for line in output.splitlines())]


@contextlib.contextmanager
def running_scene(way: Way) -> Iterator[Scene]:
    nsswitch = pathlib.Path("/etc/nsswitch.conf")
    nsswitch.write_text(re.sub("(?m)^hosts:.*", f"hosts: files {way.resolver}", nsswitch.read_text()))
    with running_site("") as site, contextlib.ExitStack() as stack:
        client = site.client
        client.run("ip", "address", "add", "fe80::1/64", "dev", "eth0", "nodad", check=True)
        for name, text in {**FILES, "roster.d/way.toml": way.config}.items():
            private_host.write_file(client.directory / name, text.replace("@/", f"{client.directory}/"))
        if way.balancer:
            stack.enter_context(private_host.Daemon(*client.inside, *(word.replace("@/", f"{client.directory}/") for word in way.balancer)))
        client.stop()
        client.start()
        scene = Scene(site, way)
        wait_until(f"the instances answer through {way.title}", scene.is_ready, every=0.25)
        yield scene


def measure_shares(scene: Scene) -> str:
    scene.split("canary=5")
    answers = scene.ask(OPTIONS.connections)
    counts = collections.Counter(answer.text for answer in answers)
    canary, *others = (counts[name] for name in scene.names)
    return f"{100 * canary / len(answers):.1f} % | {canary} | {', '.join(map(str, others))} | {scene.count_lost(answers)}"


def measure_switch(scene: Scene) -> str:
    blue = [instance for instance, tags in zip(scene.instances, TAGS) if "blue" in tags]

    def switch(kills: bool) -> tuple[list[Answer], int, float]:
        """Returns the answers, how many of them blue gave after the command, and how long that took."""
        scene.split("blue=100", "green=0")
        with scene.load() as answers:
            begin = time.monotonic()
            scene.split("blue=0", "green=100")
            returned = time.monotonic()
            for instance in blue if kills else ():
                instance.kill()
        from_blue = [answer.when for answer in answers if answer.text in (instance.name for instance in blue)]
        assert any(when < begin for when in from_blue), "blue had no requests before the switch"
        return answers, sum(when > returned for when in from_blue), returned - begin

    first, late, took = switch(kills=False)
    second, _, took_again = switch(kills=True)
    return f"{late} | {scene.count_lost(first)} of {len(first)} | {scene.count_lost(second)} of {len(second)} | {took:.1f} s, {took_again:.1f} s"


def print_ways(ways: list[Way]) -> None:
    tables = {"shares": (measure_shares, [f"canary=5, {OPTIONS.connections:,} connections", "canary's share", "canary", "other instances", "lost"]),
              "switch": (measure_switch, ["from blue to green", "reached blue after the command", "lost if blue lives on",
                                          "lost if blue is killed", "the commands took"])}
    for part, (measure, heads) in tables.items():
        if part in OPTIONS.parts:
            print(f"\n| {' | '.join(heads)} |\n{'|---' * len(heads)}|", flush=True)
            for way in ways:
                with running_scene(way) as scene:
                    print(f"| {way.title} | {measure(scene)} |", flush=True)


def add_services(agent: Agent, prefix: str, split: str, addresses: int) -> list[str]:
    """Returns the names of new services, once an A answer has this number of addresses."""
    services = [f"{prefix}-{number}" for number in range(SERVICES)]
    for number, service in enumerate(services):
        for i, tags in enumerate(TAGS):
            agent.put("/v1/agent/service/register",
                      {"Name": service, "ID": f"{service}-{i}", "Address": f"10.0.{number}.{i + 1}", "Port": PORT, "Tags": tags})
        if split:
            agent.put(f"/v1/roster/splits/{service}?{split}")
    names = [f"{service}.service.roster.internal" for service in services]
    wait_until(f"{names[-1]} has {addresses} addresses", lambda: len(agent.addresses(names[-1])) == addresses)
    return names


def print_cpu() -> None:
    """One agent has the services of all three kinds. They and the echo server take turns, so that other work affects all alike."""
    kinds = {"without a split": ("whole", "", len(TAGS)), "with a split": ("split", "share=canary%3D5", len(TAGS)),
             "with a split and `--dns`": ("drawn", "share=canary%3D5&dns", 1)}
    pinned, port = ["taskset", "-c", str(dns_bench.SERVING_CPU)], free_port()
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        subprocess.run(["gcc", "-O2", "-o", folder / "udp_echo", HERE / "udp_echo.c"], check=True)
        echo = dns_bench.Server("echo", folder, [*pinned, folder / "udp_echo", str(port)], port)
        stack.callback(echo.stop)
        agent = stack.enter_context(Agent(prefix=pinned, session_timeout="30s"))
        roster = types.SimpleNamespace(port=agent.dns_port, tree=lambda: [agent.process.pid])
        names = {kind: add_services(agent, *how) for kind, how in kinds.items()}
        names = {"echo": names["without a split"], **names}
        costs: dict[tuple[str, str], list[float]] = collections.defaultdict(list)
        lost: dict[str, float] = collections.defaultdict(float)
        for _ in range(OPTIONS.rounds):
            for record in ("A", "SRV"):
                for kind in random.sample(list(names), len(names)):
                    (folder / "queries").write_text("".join(f"{name} {record}\n" for name in names[kind]))
                    cost, _, missing = dns_bench.cpu_per_query(echo if kind == "echo" else roster, folder / "queries", OPTIONS.seconds,
                                                               "-c", 20, "-q", 200, "-Q", OPTIONS.rate)
                    costs[kind, record].append(cost)
                    lost[kind] += missing

    def cells(kind: str, record: str) -> str:
        ratios = [own / bare for own, bare in zip(costs[kind, record], costs["echo", record])]
        return f"{statistics.median(costs[kind, record]):.2f} µs | {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"

    print(f"\n| CPU time per query, median of {OPTIONS.rounds} rounds | A | beside the echo | SRV | beside the echo | lost |\n{'|---' * 6}|")
    for kind in names:
        print(f"| {kind} | {cells(kind, 'A')} | {cells(kind, 'SRV')} | {lost[kind]:.0f} |")


def main() -> None:
    ways = OPTIONS.ways or list(WAYS)
    if unknown := {*OPTIONS.parts} - {*PARTS} or {*ways} - {*WAYS}:
        parser.error(f"no such part or way: {', '.join(unknown)}")
    if why := needs.missing("gcc", "dnsperf", "nginx", "haproxy") or ("" if needs.IS_ROOT else needs.ROOT) or client_hosts.why_not():
        sys.exit(why)
    for way, file in ("nss", NSS / "libnss_roster.so.2"), ("envoy", ENVOY):
        if OPTIONS.parts != ["cpu"] and way in ways and not file.exists():
            sys.exit(f"the way {way} needs {file}")
    private_host.enter()
    print_ways([WAYS[way] for way in ways])
    if "cpu" in OPTIONS.parts:
        print_cpu()


if __name__ == "__main__":
    main()
