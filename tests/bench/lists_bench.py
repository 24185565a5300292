#!/usr/bin/python3
"""Measures what lists, changes and registrations cost a server, beside nginx and Consul. Prints each figure with its goal.

usage: tests/bench/lists_bench.py [PART...] [--short] [--build build/release] [--roster BINARY] [--without-consul]

lists          CPU time of GET health/service with 3 and 1,000 instances; nginx sends the same bytes
changes        CPU time of one change of a check, among 3 and 1,000 instances; also while DNS is asked for them
registrations  CPU time of one registration, and registrations a second over 64 connections
growth         CPU time of 3,000 registrations of one service, compared with 300
restart        a rolling restart of 3,000 instances, while 1,000 blocking queries wait
fairness       the time for a small list, while other clients fetch the largest
validate       CPU time of `roster validate` with 10,000 checks, compared with 1,000
memory         resident memory when idle, and with 10,000 instances
million        resident memory with a million instances, with nodes and checks
pause          the core's longest pause with a million znodes

Roster and Consul are single servers that sync their data directories. Consul comes from `packaging/install-deps bench`.
Needs nginx, dnsperf, and http_load and coord_load of the build. --short measures for less time, with a tenth of the
million, and without Consul's restart. The exit code is 1 if a request failed. beside.py compares DNS and the core with another build.
"""

import argparse
import contextlib
import json
import os
import pathlib
import re
import resource
import shutil
import statistics
import struct
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterable, Iterator
from typing import Any

sys.path += [str(pathlib.Path(__file__).resolve().parents[1] / folder) for folder in ("system", "system/core")]

import real_consul  # noqa: E402
import roster  # noqa: E402
import wire  # noqa: E402
from ensembles import OPEN, Writer  # noqa: E402
from readings import cpu_seconds, metric  # noqa: E402
from roster import Agent, free_port, wait_until  # noqa: E402

LARGEST, WATCHERS, NODES, OF_A_SERVICE = 3_000, 1_000, 10_000, 20
Json = dict[str, Any]
Start = Callable[[], contextlib.AbstractContextManager["Server"]]
options = argparse.Namespace()
failures: list[str] = []


class LoadFailed(Exception):
    pass


def say(what: str, measured: str, goal: str = "", met: bool = True) -> None:
    print(f"{what:52}{measured:58} goal {goal}: {'met' if met else 'MISSED'}" if goal else f"{what:52}{measured}", flush=True)


def duration(seconds: float) -> str:
    return f"{seconds * 1e6:.0f} us" if seconds < 1e-3 else f"{seconds * 1e3:.1f} ms" if seconds < 1 else f"{seconds:.1f} s"


@contextlib.contextmanager
def reporting(what: str) -> Iterator[None]:
    """A load that fails is a line of the result, and the others go on."""
    try:
        yield
    except LoadFailed as failure:
        failures.append(what)
        say(what, f"FAILED: {failure}")


def number_after(name: str, text: str) -> float:
    found = re.search(rf"^{name}:?\s+(\S+)", text, re.M)
    assert found, f"{name} is missing"
    return float(found[1])


def resident_mb(process: subprocess.Popen[Any], kind: str = "VmRSS") -> float:
    return number_after(kind, pathlib.Path(f"/proc/{process.pid}/status").read_text()) / 1024


def cpu_of_commands() -> float:
    """Of those that have ended."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def load_generator(name: str) -> pathlib.Path:
    found = pathlib.Path(options.build, "tests/bench", name)
    if not found.exists():
        sys.exit(f"{found} is not built yet: run packaging/build release roster benchmarks")
    return found


def result_of(load: subprocess.Popen[str], lines: Iterable[str] = ()) -> Json:
    out, errors = load.communicate("".join(f"{line}\n" for line in lines))
    if load.returncode != 0:
        raise LoadFailed(errors.strip())
    return dict(json.loads(out.splitlines()[-1]))


def start_load(name: str, *arguments: object) -> subprocess.Popen[str]:
    return subprocess.Popen([load_generator(name), *map(str, arguments)], text=True,
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)


class Server:
    def __init__(self, name: str, process: subprocess.Popen[Any], port: int, dns_port: int = 0) -> None:
        self.name, self.process, self.port, self.dns_port = name, process, port, dns_port

    def cpu(self) -> float:
        return cpu_seconds(self.process.pid)

    def cpu_when_quiet(self) -> float:
        """Work that a server does after its reply counts too."""
        used = self.cpu()
        for _ in range(200):
            time.sleep(0.3)
            before, used = used, self.cpu()
            if used - before < 0.01:
                break
        return used

    def reply(self, path: str) -> roster.Reply:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{self.port}{path}", timeout=120) as reply:
            return roster.Reply(reply.status, reply.headers, reply.read())

    def get(self, path: str) -> bytes:
        return bytes(self.reply(path).body)

    def wait_for(self, path: str, text: bytes = b"") -> None:
        def answers() -> bool:
            assert self.process.poll() is None, f"{self.name} has ended"
            with contextlib.suppress(OSError):
                return text in self.get(path)
            return False
        wait_until(f"{self.name} answers", answers)

    def send(self, requests: Iterable[str], connections: int = 1, seconds: float = 0) -> Json:
        """Returns the result of http_load, and as "cpu" the server's time for each request."""
        before = self.cpu_when_quiet()
        result = result_of(start_load("http_load", "send", self.port, connections, seconds, "identity"), requests)
        return {**result, "cpu": (self.cpu_when_quiet() - before) / result["operations"]}

    def fill(self, sizes: dict[str, int]) -> None:
        self.send((registration(name, number) for name, size in sizes.items() for number in range(size)), 8)
        for name, size in sizes.items():
            wait_until(f"{self.name} lists {name}", lambda: len(json.loads(self.get(list_of(name)))) == size)


@contextlib.contextmanager
def running(name: str, command: list[str], port: int) -> Iterator[Server]:
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            yield Server(name, process, port)
        finally:
            process.kill()


@contextlib.contextmanager
def start_roster() -> Iterator[Server]:
    with Agent(session_timeout="30s") as agent:
        agent.wait_for_node()
        yield Server("Roster", agent.process, agent.http_port, agent.dns_port)


@contextlib.contextmanager
def start_consul() -> Iterator[Server]:
    with tempfile.TemporaryDirectory() as folder:
        ports = {"http": free_port(), "server": free_port(), "serf_lan": free_port(), "serf_wan": -1, "dns": free_port()}
        pathlib.Path(folder, "consul.json").write_text(json.dumps({
            "server": True, "bootstrap_expect": 1, "node_name": "test-host", "data_dir": f"{folder}/data", "log_level": "err",
            "bind_addr": "127.0.0.1", "client_addr": "127.0.0.1", "ports": ports, "disable_host_node_id": True, "disable_update_check": True,
            "performance": {"raft_multiplier": 1}, "limits": {"http_max_conns_per_client": 10 * WATCHERS}}))
        with running("Consul", [str(real_consul.find_program()), "agent", "-config-file", f"{folder}/consul.json"], ports["http"]) as consul:
            consul.dns_port = ports["dns"]
            consul.wait_for("/v1/health/service/consul", b"serfHealth")
            yield consul


@contextlib.contextmanager
def start_nginx(files: dict[str, bytes]) -> Iterator[Server]:
    program = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin") or sys.exit("nginx is not installed: apt-get install nginx-light")
    with tempfile.TemporaryDirectory() as folder:
        port, lists = free_port(), pathlib.Path(folder, "v1/health/service")
        lists.mkdir(parents=True)
        for name, body in files.items():
            (lists / name).write_bytes(body)
        paths = "".join(f"{kind}_temp_path {folder}; " for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        pathlib.Path(folder, "nginx.conf").write_text(
            f"daemon off; master_process off; pid {folder}/pid; events {{}} http {{ {paths} access_log off; sendfile on; tcp_nopush on;"
            f"keepalive_requests 1000000000; default_type application/json; server {{ listen 127.0.0.1:{port}; root {folder}; }} }}")
        with running("nginx", [program, "-e", "stderr", "-c", f"{folder}/nginx.conf"], port) as nginx:
            nginx.wait_for(list_of(next(iter(files))))
            yield nginx


def starts() -> list[Start]:
    return [start_roster, start_consul] if options.consul else [start_roster]


def list_of(service: str) -> str:
    return f"/v1/health/service/{service}?passing"


def registration(service: str, number: int, has_check: bool = True) -> str:
    check = {"Check": {"TTL": "1h", "Status": "passing"}} if has_check else {}
    return "PUT /v1/agent/service/register " + json.dumps({
        "Name": service, "ID": f"{service}-{number}", "Address": f"127.1.{number // 250 % 250}.{1 + number % 250}", "Port": 8080,
        "Tags": ["production", "v1"], "Meta": {"version": "1.2.3"}, **check})


def in_turns(servers: list[Server], measure: Callable[[Server], Json]) -> dict[str, float]:
    """Returns the median CPU time by name. The servers take turns, so that other work on the machine affects all alike."""
    rounds = [[measure(server)["cpu"] for server in servers] for _ in range(options.rounds)]
    return {server.name: statistics.median(costs) for server, costs in zip(servers, zip(*rounds))}


def beside(costs: dict[str, float]) -> str:
    return "; ".join(duration(cost) if name == "Roster" else f"{name} {duration(cost)}" for name, cost in costs.items())


def lists() -> None:
    sizes = {"small": 3, "large": 1_000}
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(start()) for start in starts()]
        for server in servers:
            server.fill(sizes)
        bodies = {name: servers[0].get(list_of(name)) for name in sizes}
        servers.insert(1, stack.enter_context(start_nginx(bodies)))
        for name, goal in ("small", 1.2), ("large", 1.5):
            costs = in_turns(servers, lambda server: server.send([f"GET {list_of(name)}"], 8, options.seconds))
            ratio = costs["Roster"] / costs["nginx"]
            say(f"GET health/service, {sizes[name]:,} instances, {len(bodies[name]) / 1000:,.0f} kB",
                f"{beside(costs)}; {ratio:.2f} x nginx", f"{goal} x nginx", ratio <= goal)


@contextlib.contextmanager
def asking_dns(server: Server, service: str) -> Iterator[None]:
    """Asks for the service's addresses 500 times a second."""
    command = ["dnsperf", "-s", "127.0.0.1", "-p", str(server.dns_port), "-Q", "500", "-l", "120", "-e"]
    with tempfile.NamedTemporaryFile("w") as queries:
        print(f"{service}.service.roster.internal A", file=queries, flush=True)
        with running("dnsperf", [*command, "-d", queries.name], 0) as asking:
            yield
            assert asking.process.poll() is None, "dnsperf has ended"


def changes() -> None:
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(start()) for start in starts()]
        for server in servers:
            server.fill({"small": 3, "large": 1_000})

        def change(server: Server, name: str) -> Json:
            requests = [f"PUT /v1/agent/check/{verb}/service:{name}-1" for verb in ("fail", "pass")] * (100 if options.short else 500)
            before = server.reply(list_of(name)).index
            result = server.send(requests)
            if server.reply(list_of(name)).index < before + len(requests):
                raise LoadFailed(f"{server.name} did not write every change")
            return result

        small, large = (in_turns(servers, lambda server: change(server, name)) for name in ("small", "large"))
        say("one check changes, among 3 instances", beside(small), "0.4 ms", small["Roster"] <= 0.0004)
        ratio = large["Roster"] / small["Roster"]
        say("  among 1,000", f"{beside(large)}; {ratio:.1f} x that among 3", "2 x", ratio <= 2)

        def change_while_asked(server: Server, name: str) -> Json:
            with asking_dns(server, name):
                return change(server, name)

        small, large = (in_turns(servers[:1], lambda server: change_while_asked(server, name))["Roster"] for name in ("small", "large"))
        say("  the same, while DNS is asked for the service", f"{duration(small)} and {duration(large)}; {large / small:.1f} x", "2 x", large <= 2 * small)


def registrations() -> None:
    def of_new_server(start: Start, count: int, connections: int, has_check: bool) -> tuple[str, Json]:
        with start() as server:
            result = server.send((registration(f"service-{number // 3}", number, has_check) for number in range(count)), connections)
            wait_until("all are registered", lambda: len(json.loads(server.get("/v1/agent/services"))) == count)
            return server.name, result

    few, many = (300, 3_000) if options.short else (1_000, 10_000)
    for what, has_check in ("one registration", False), ("  with a check", True):
        costs = {name: result["cpu"] for name, result in (of_new_server(start, few, 1, has_check) for start in starts())}
        ratio = costs.get("Consul", 0) / costs["Roster"]
        say(what, beside(costs) + (f"; {ratio:.1f} x less" if ratio else ""), "10 x less than Consul" if ratio else "", ratio >= 10)
    for start in starts():
        name, result = of_new_server(start, many if start is start_roster else few, 64, False)
        rate = result["operations"] / result["seconds"]
        say(f"{result['operations']:,} registrations over 64 connections, {name}", f"{rate:,.0f} a second; {duration(result['cpu'])} each",
            "20,000" if start is start_roster else "", rate >= 20_000)


def growth() -> None:
    totals = []
    for count in LARGEST // 10, LARGEST:
        with start_roster() as server:
            totals.append(count * server.send(registration("one", number, False) for number in range(count))["cpu"])
    ratio = totals[1] / totals[0]
    say("3,000 instances of one service, one by one", f"{duration(totals[1])}; {ratio:.1f} x as much as 300", "12 x", ratio <= 12)


def restart_all(server: Server, sizes: dict[str, int], encoding: str) -> Json:
    """Deregisters and registers one instance after the other, until the time is over. Each change waits for its watchers."""
    load = start_load("http_load", "watch", server.port, WATCHERS, 3 * options.seconds, encoding)
    for number in range(max(sizes.values())):
        for name, size in sizes.items():
            print(list_of(name), size - 1, f"PUT /v1/agent/service/deregister/{name}-{number}", file=load.stdin)
            print(list_of(name), size, registration(name, number), file=load.stdin)
    print(file=load.stdin, flush=True)
    assert load.stdout
    load.stdout.readline()
    before = server.cpu_when_quiet()
    own = cpu_of_commands() + cpu_seconds(load.pid)
    result = result_of(load)
    return {**result, "cpu": (server.cpu() - before) / result["operations"], "load": (cpu_of_commands() - own) / result["operations"]}


def restart() -> None:
    # Consul makes a reply for each watcher. A thousand of the largest would take minutes for each change.
    spread = {f"service-{number}": LARGEST // 100 for number in range(100)}
    shapes = [(start, spread) for start in starts()[:1 if options.short else 2]]
    shapes.append((start_roster, {"one": LARGEST}))
    for start, sizes in shapes:
        with start() as server:
            server.fill(sizes)
            print(f"rolling restart of {len(sizes)} x {LARGEST // len(sizes):,} instances, {WATCHERS:,} blocking queries, {server.name}: "
                  "CPU time of a change, and its time to the last watcher")
            for encoding in "gzip", "identity":
                with reporting(f"  asked for {encoding}"):
                    result = restart_all(server, sizes, encoding)
                    say(f"  asked for {encoding}: {result['operations']:,} changes, {result['bytes'] / 1000:,.1f} kB",
                        f"CPU {duration(result['cpu'])} (clients {duration(result['load'])}); p50 {duration(result['p50'])}, p99 {duration(result['p99'])}",
                        "p99 50 ms" if start is start_roster else "", result["p99"] < 0.05)


def fairness() -> None:
    with start_roster() as server:
        server.fill({"small": 3, "one": LARGEST})
        for encoding in "gzip", "identity":
            with start_load("http_load", "send", server.port, 8, options.seconds + 1, encoding) as large:
                assert large.stdin
                print(f"GET {list_of('one')}", file=large.stdin)
                large.stdin.close()
                large.stdin = None
                time.sleep(0.5)
                small = result_of(start_load("http_load", "send", server.port, 1, options.seconds, encoding, 2), [f"GET {list_of('small')}"])
                fetched = result_of(large)
            say(f"a small list, while 8 fetch the largest, {encoding}", f"p50 {duration(small['p50'])}, p99 {duration(small['p99'])}; "
                f"{fetched['operations'] / fetched['seconds']:,.0f} large a second", "p99 5 ms", small["p99"] <= 0.005)


def validate() -> None:
    def cost(text: str) -> float:
        with tempfile.NamedTemporaryFile("w", suffix=".toml") as file:
            print(text, file=file, flush=True)
            before = cpu_of_commands()
            subprocess.run([roster.BINARY, "validate", file.name], check=True, stdout=subprocess.DEVNULL)
            return cpu_of_commands() - before

    service = '[[service]]\nname = "service-{0}"\nport = 80\n[[service.check]]\ntcp = "127.0.0.1:80"\ninterval = "10s"\n'
    few, many = (cost("".join(map(service.format, range(count)))) for count in (1_000, 10_000))
    say("validate, 10,000 checks", f"{duration(many)}; {many / few:.1f} x as much as 1,000", "12 x", many / few <= 12)


def memory() -> None:
    with start_roster() as server:
        server.cpu_when_quiet()
        say("resident memory, idle", f"{resident_mb(server.process):.1f} MB")
        server.send("PUT /v1/agent/service/register " + json.dumps({"Name": f"service-{number % 1_000}", "ID": f"instance-{number}", "Port": 1 + number})
                    for number in range(10_000))
        say("  with 10,000 instances of its own, and the core", f"{resident_mb(server.process):.1f} MB", "45 MB", resident_mb(server.process) < 45)


def znodes(instances: int, node: Json, instance: Json) -> Iterator[tuple[str, str]]:
    def address(number: int) -> str:
        return f"127.{1 + number // 62500}.{number // 250 % 250}.{1 + number % 250}"

    for number in range(NODES):
        yield f"/roster/nodes/node{number}", json.dumps({**node, "name": f"node{number}", "address": address(number)})
    record = json.dumps({**instance, "node": "NODE", "serviceAddress": "ADDRESS"}, separators=(",", ":"))
    for number in range(instances):
        name, on = f"service-{number // OF_A_SERVICE}", f"node{number % NODES}"
        if number % OF_A_SERVICE == 0:
            yield f"/services/{name}", ""
        yield f"/services/{name}/{name}-0@{on}", record.replace("sample", name).replace("NODE", on).replace("ADDRESS", address(number))


def write_catalog(agent: Agent, instances: int) -> None:
    """Writes copies of the agent's node, and of an instance that it has registered, into its core."""
    agent.put("/v1/agent/service/register", registration("sample", 0).split(" ", 2)[2])
    client: Any = Writer([argparse.Namespace(address=agent.coord)]).connection

    def ask(name: str, arguments: object) -> bytes:
        client.send(wire.request(1, name, arguments))
        reply = client.frame()
        assert reply and reply[12:16] == bytes(4), f"{name} failed"
        return bytes(reply[16:])

    def read(path: str) -> Json:
        return dict(json.loads(wire.Reader(ask("getData", (path.encode(), False))).text()))

    node = {**read(f"/roster/nodes/{agent.node}"), "raftId": "", "raftAddress": "", "external": True}
    all_znodes = znodes(instances, node, read(f"/services/sample/sample-0@{agent.node}"))
    while creates := [("create", path.encode(), data.encode(), OPEN, 0) for _, (path, data) in zip(range(500), all_znodes)]:
        assert struct.unpack_from(">i", ask("multi", (creates,)))[0] == wire.OPS["create"], "a create failed"
    client.close()


def million() -> None:
    def resident(agent: Agent) -> str:
        wait_until("it has all instances", lambda: metric(agent, "roster_catalog_instances") > options.million, 300, every=1)
        used = Server("Roster", agent.process, agent.http_port).cpu_when_quiet()
        return f"{resident_mb(agent.process):,.0f} MB; peak {resident_mb(agent.process, 'VmHWM'):,.0f} MB; CPU {duration(used)}"

    with Agent(session_timeout="30s") as server:
        server.wait_for_node()
        write_catalog(server, options.million)
        say(f"{options.million:,} instances: the server, with its core", resident(server))
        follower = Agent("--node", "follower", connect=server.coord, session_timeout="30s")
        try:
            follower.start(wait=False).wait_ready(300)
            say("  an agent that follows all", resident(follower), "" if options.short else "800 MB", resident_mb(follower.process) < 800)
        finally:
            follower.stop()


def pause() -> None:
    with Agent(session_timeout="30s") as agent:
        def load(*arguments: object) -> float:
            return float(result_of(start_load("coord_load", agent.coord, agent.process.pid, *arguments))["pause"])

        longest = load("fill", options.million)
        say(f"the core's longest pause, growing to {options.million:,}", duration(longest), "50 ms", longest < 0.05)
        longest, taken = 0.0, metric(agent, "roster_raft_snapshots_total")
        while metric(agent, "roster_raft_snapshots_total") < taken + 2:  # The first may have begun already.
            longest = max(longest, load("set", 8, 32, 1))
        say("  with writes, until a snapshot is written", duration(longest), "50 ms", longest < 0.05)


def main() -> None:
    parts = {part.__name__: part for part in (lists, changes, registrations, growth, restart, fairness, validate, memory, million, pause)}
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("parts", nargs="*")
    parser.add_argument("--short", action="store_true")
    parser.add_argument("--build", type=pathlib.Path, default="build/release")
    parser.add_argument("--roster", type=pathlib.Path)
    parser.add_argument("--without-consul", dest="consul", action="store_false")
    parser.parse_args(namespace=options)
    if unknown := set(options.parts) - set(parts):
        parser.error(f"no such part: {', '.join(sorted(unknown))}")
    options.seconds, options.rounds, options.million = (1, 1, 100_000) if options.short else (3, 3, 1_000_000)
    roster.BINARY = str((options.roster or options.build / "roster").resolve())
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    print(subprocess.check_output([roster.BINARY, "version"], text=True).splitlines()[0],
          real_consul.use_newer() if options.consul else "without Consul", f"{len(os.sched_getaffinity(0))} processors", sep="; ")
    for name in options.parts or parts:
        with reporting(name):
            parts[name]()
    sys.exit(1 if failures else 0)


if __name__ == "__main__":
    main()
