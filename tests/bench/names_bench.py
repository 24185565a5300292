#!/usr/bin/python3
"""Measures getaddrinfo() of an unmodified program through libnss-roster, the agent's DNS, and other resolvers.

    tests/bench/names_bench.py [speed] [shares] [agent] [--build build/release]

speed   the time per call, for many names and for 10 names, which resolvers have in their caches
shares  how often each of four instances comes first, on a host with IPv6 and in the subnet of the instances
agent   the CPU time that the agent needs to keep the links for libnss-roster while services change

Runs as root on a private host (tests/system/private_host.py). Needs gcc, dnsmasq, Unbound and systemd-resolved, which
packaging/install-deps all installs.
"""

import argparse
import collections
import contextlib
import http.client
import json
import os
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
import time

here = pathlib.Path(__file__).resolve()
root = here.parents[2]
parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("parts", nargs="*", metavar="PART", default=["speed", "shares", "agent"])
parser.add_argument("--build", type=pathlib.Path, default=root / "build/release")
parser.add_argument("--names", type=int, default=10_000)
parser.add_argument("--rounds", type=int, default=6)
parser.add_argument("--calls", type=int, default=5_000, help="per resolver and round")
parser.add_argument("--changes", type=int, default=100, help="per second")
parser.add_argument("--seconds", type=int, default=30, help="duration of the changes")
options = parser.parse_args()
os.environ.setdefault("ROSTER_BINARY", str(options.build.resolve() / "roster"))
sys.path.insert(0, str(root / "tests/system"))

import private_host  # noqa: E402
from host_resolvers_test import SystemdResolved, UNPACKED  # noqa: E402
from private_host import Daemon, is_listening, program, write_file  # noqa: E402
from readings import cpu_seconds  # noqa: E402
from roster import BINARY, wait_until  # noqa: E402

AGENT, DNSMASQ, UNBOUND, RESOLVED = "127.0.0.2", "127.0.0.3", "127.0.0.4", "127.0.0.53"
LINKS = pathlib.Path("/run/roster/names")
INSTANCES = [f"10.1.2.{i}" for i in (5, 64, 130, 200)]  # The host is 10.1.2.3.
UNBOUND_CONF = f"""server:
    interface: {UNBOUND}
    access-control: 127.0.0.0/8 allow
    do-not-query-localhost: no
    domain-insecure: roster.internal
    username: ""
    chroot: ""
    pidfile: ""
    use-syslog: no
stub-zone:
    name: roster.internal
    stub-addr: {AGENT}
"""


class Registrations:
    """Registers services over one connection."""

    def __init__(self, agent):
        self.connection = http.client.HTTPConnection("127.0.0.1", agent.http_port, timeout=60)

    def put(self, name, address, id=None):
        body = json.dumps({"Name": name, "ID": id or name, "Address": address, "Port": 80})
        self.connection.request("PUT", "/v1/agent/service/register", body)
        reply = self.connection.getresponse()
        assert reply.status == 200, reply.read()
        reply.read()


def address(number):
    return f"10.{2 + (number >> 16)}.{number >> 8 & 255}.{number & 255}"


def start_agent(directory, name_links):
    agent = private_host.agent(directory, [f"{AGENT}:53"], f"name_links = {str(name_links).lower()}")
    agent.start()
    registrations = Registrations(agent)
    for number in range(options.names):
        registrations.put(f"svc-{number}", address(number))
    if name_links:
        wait_until("each service has its link", lambda: len(os.listdir(LINKS)) >= options.names, 60, every=0.5)
    return agent


def resolve_by(hosts, server=AGENT):
    path = pathlib.Path("/etc/nsswitch.conf")
    path.write_text(re.sub("(?m)^hosts:.*", f"hosts: {hosts}", path.read_text()))
    write_file("/etc/resolv.conf", f"nameserver {server}\n")


def make_link():
    """Puts the host in the subnet of the instances, and gives it an IPv6 address."""
    kind = SystemdResolved.link_kind()
    subprocess.run(f"""ip link add uplink0 type {kind}
        ip address add 10.1.2.3/24 dev uplink0 && ip link set uplink0 up
        ip address add fe80::3/64 dev uplink0 nodad""", shell=True, check=True)


def lookups(directory, *arguments):
    return subprocess.run([f"{directory}/lookups", *map(str, arguments)], check=True, stdout=subprocess.PIPE, text=True,
                          env={**os.environ, "LD_LIBRARY_PATH": str(pathlib.Path(BINARY).parent / "packaging/nss")}).stdout


def start_resolvers(stack):
    SystemdResolved.make_users("systemd-resolve")
    write_file("/run/unbound.conf", UNBOUND_CONF)
    write_file("/etc/systemd/resolved.conf", f"[Resolve]\nDNS={AGENT}\nDomains=~roster.internal\nFallbackDNS=\nDNSSEC=no\n")
    resolved = program("systemd-resolved", ["/lib/systemd/systemd-resolved", UNPACKED / "lib/systemd/systemd-resolved"])
    started = {
        DNSMASQ: Daemon("dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--pid-file=", "--no-resolv", "--no-hosts", "--bind-interfaces",
                        f"--server=/roster.internal/{AGENT}", f"--listen-address={DNSMASQ}", f"--cache-size={options.names}"),
        UNBOUND: Daemon("unbound", "-d", "-p", "-c", "/run/unbound.conf"),
        RESOLVED: Daemon(resolved),
    }
    for server, daemon in started.items():
        stack.enter_context(daemon)
        daemon.wait_for(lambda at=server: is_listening(at))


def speed(directory, stack):
    start_resolvers(stack)
    ways = {"libnss-roster": ("roster files dns", AGENT), "the agent's DNS": ("files dns", AGENT), "dnsmasq": ("files dns", DNSMASQ),
            "Unbound": ("files dns", UNBOUND), "systemd-resolved": ("files dns", RESOLVED)}
    times = collections.defaultdict(list)
    for _ in range(options.rounds):  # In turn, so that other work on the machine affects all alike.
        for way, configuration in ways.items():
            resolve_by(*configuration)
            for names in (options.names, 10):
                times[way, names].append(float(lookups(directory, "times", names, options.calls)))
    print(f"getaddrinfo(): microseconds per call (median of {options.rounds} rounds), and the ratio to libnss-roster\n"
          f"{'':20}{options.names:>9,} names{'':10}{'10 names':>9}")
    median = {key: statistics.median(rounds) for key, rounds in times.items()}
    for way in ways:
        print(f"{way:20}" + "".join(f"{median[way, names]:10.1f}{median[way, names] / median['libnss-roster', names]:8.1f} x"
                                    for names in (options.names, 10)), flush=True)


def shares(directory, agent):
    registrations = Registrations(agent)
    for i, instance in enumerate(INSTANCES):
        registrations.put("web", instance, f"web-{i}")
    wait_until("all instances are there", lambda: len(agent.healthy_ports("web")) == len(INSTANCES))
    link = LINKS / "web.service.roster.internal"
    wait_until("their link is there", lambda: link.is_symlink() and len(os.readlink(link).split()) > len(INSTANCES))
    print(f"\nshare of each of four instances over 10,000 lookups\n{'':32}" + "".join(f"{instance:>12}" for instance in INSTANCES))
    for way, hosts, name in (("the agent's DNS", "files dns", "web"), ("the agent's DNS, web.one", "files dns", "web.one"),
                             ("libnss-roster", "roster files dns", "web")):
        resolve_by(hosts)
        counts = collections.Counter(lookups(directory, "shares", f"{name}.service.roster.internal" if name == "web" else
                                             f"{name}.roster.internal", 10_000).split())
        print(f"{way:32}" + "".join(f"{counts[instance] / 100:10.1f} %" for instance in INSTANCES), flush=True)


def change(agent):
    """Returns the agent's CPU usage in percent of a core while services change."""
    registrations = Registrations(agent)
    before, begin = cpu_seconds(agent.process.pid), time.monotonic()
    for i in range(options.changes * options.seconds):
        registrations.put(f"svc-{i * 7919 % options.names}", address(i % options.names))
        time.sleep(max(0.0, begin + (i + 1) / options.changes - time.monotonic()))
    return (cpu_seconds(agent.process.pid) - before) / (time.monotonic() - begin) * 100


def main():
    private_host.enter()
    make_link()
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(dir="/run"))
        subprocess.run(["gcc", "-O2", "-o", f"{directory}/lookups", here.with_name("lookups.c")], check=True)
        agent = start_agent(f"{directory}/with", True)
        stack.callback(lambda: agent.stop())
        if "speed" in options.parts:
            speed(directory, stack)
        if "shares" in options.parts:
            shares(directory, agent)
        if "agent" in options.parts:
            found = {True: change(agent)}
            agent.stop()
            agent = start_agent(f"{directory}/without", False)
            found[False] = change(agent)
            print(f"\nCPU of the agent with {options.names:,} names and {options.changes} changes per second: {found[True]:.2f} % of a core, "
                  f"without links {found[False]:.2f} %, so the links cost {found[True] - found[False]:.2f} %")


if __name__ == "__main__":
    main()
