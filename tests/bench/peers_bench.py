#!/usr/bin/python3
"""Measures Roster beside Consul, Knot and nginx in one run, and writes the first table of docs/figures.md and docs/figures.svg.

usage: tests/bench/peers_bench.py [--build build/release] [--docs docs]

It takes about five minutes. docs/figures.md describes the method. Needs root, `packaging/install-deps bench`, and http_load of the build.
"""

import argparse
import concurrent.futures
import contextlib
import math
import os
import pathlib
import random
import re
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

parser = argparse.ArgumentParser(description=__doc__, usage=argparse.SUPPRESS, formatter_class=argparse.RawTextHelpFormatter)
parser.add_argument("--build", type=pathlib.Path, default="build/release")
parser.add_argument("--docs", type=pathlib.Path, default="docs")
OPTIONS = parser.parse_args()
os.environ["ROSTER_BINARY"] = str(OPTIONS.build.resolve() / "roster")
os.environ.setdefault("TEST_PATIENCE", "1")
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

import dns_bench  # noqa: E402
import failures_bench  # noqa: E402
import lists_bench  # noqa: E402
import machines  # noqa: E402
import real_consul  # noqa: E402
from readings import anonymous_mb, cpu_seconds  # noqa: E402
from replay_fleets import ConsulHost, Fleet, RosterHost  # noqa: E402
from roster import wait_until  # noqa: E402

IDLE_SECONDS, CHANGES, KILLS, POWER_LOSSES, INSTANCES = 20, 50, 9, 4, 20_000
COLOURS = {"better": "#2f7fc1", "worse": "#d9730d"}


class Row(NamedTuple):
    what: str
    unit: str
    values: dict[str, float]  # by product; less is better

    def compare(self) -> dict[str, float]:
        return {name: self.values["Roster"] / value for name, value in self.values.items() if name != "Roster"}


def measure_servers() -> Iterator[Row]:
    """Loads single servers in turns."""
    vars(lists_bench.options).update(build=OPTIONS.build, rounds=3)
    path = lists_bench.list_of("svc-1")
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        servers = [stack.enter_context(start()) for start in (lists_bench.start_roster, lists_bench.start_consul)]
        for server in servers:
            server.fill({"svc-1": dns_bench.INSTANCES})
        nginx = stack.enter_context(lists_bench.start_nginx({"svc-1": servers[0].get(path)}))
        dns_bench.write_zone(folder / "zone")
        knot = dns_bench.start_knot(folder, OPTIONS.build)
        stack.callback(knot.stop)

        def ask_dns(server: lists_bench.Server) -> dict[str, float]:
            (folder / "queries").write_text(f"svc-1.service.{'consul' if server.name == 'Consul' else dns_bench.DOMAIN} A\n")
            before = server.cpu()
            done, _, _, output = dns_bench.dnsperf(argparse.Namespace(port=server.dns_port), folder / "queries", 1, "-c", 20, "-q", 100)
            assert f"NOERROR {done:.0f} (100.00%)" in output, output
            return {"cpu": (server.cpu() - before) / done}

        writes = [f"PUT /v1/kv/key-{number % 999} {number:0100}" for number in range(20_000)]  # Consul skips a write that changes nothing.
        loads = {"CPU time for a DNS answer": ([*servers, lists_bench.Server("Knot", knot.process, 0, knot.port)], ask_dns),
                 "CPU time for an HTTP list of instances": ([*servers, nginx], lambda server: server.send([f"GET {path}"], 8, 1)),
                 "CPU time for writing a key": (servers, lambda server: server.send(writes, 64, 1))}
        for what, (loaded, load) in loads.items():
            yield Row(what, "µs", {name: 1e6 * cost for name, cost in lists_bench.in_turns(loaded, load).items()})


def time_answer(fleet: Fleet, service: str, are_right: Callable[[list[int]], bool], began: float) -> float:
    """Returns the milliseconds until the DNS of all hosts is right. One host's time would depend on the server that it uses."""
    for host in fleet.hosts:
        wait_until("the answer is right", lambda: (ports := host.ports(service)) is not None and are_right(ports), 60, every=0.0005)
    return 1e3 * (time.monotonic() - began)


def time_registration(fleet: Fleet, service: str) -> float:
    time.sleep(0.05)
    began = time.monotonic()
    port = fleet.agents[0].register(fleet.listen(), service)
    return time_answer(fleet, service, lambda ports: port in ports, began)


def time_kill(fleet: Fleet, port: int) -> float:
    host = fleet.agents[0]
    with contextlib.ExitStack() as program:
        failures_bench.spawn(program, "ip", "netns", "exec", host.machine.namespace, sys.executable, "-c", failures_bench.LISTENER, host.address, str(port))
        host.register(port, f"killed-{port}", Address=host.address, Check={"TCP": f"{host.address}:{port}", "Interval": "1s"})
        time_answer(fleet, f"killed-{port}", lambda ports: port in ports, 0)
        time.sleep(random.uniform(0.5, 1.5))
        began = time.monotonic()
    return time_answer(fleet, f"killed-{port}", lambda ports: not ports, began)


def time_power_losses(fleet: Fleet) -> float:
    return statistics.median(failures_bench.lose_power(fleet, fleet.agents[run % 2])[0] for run in range(POWER_LOSSES))


def fill_catalog(fleet: Fleet) -> float:
    """Registers instances of other machines at a server. Returns an agent's CPU time for each, in microseconds."""
    def register(number: int) -> None:
        node = number // 20
        fleet.servers[0].put("/v1/catalog/register", {"Node": f"other-{node}", "Address": f"127.1.{node // 250}.{1 + node % 250}",
                                                      "Service": {"Service": f"other-{number % 2_000}", "Port": 8000 + number % 20}})

    pid = fleet.agents[1].process.pid
    before = cpu_seconds(pid)
    with concurrent.futures.ThreadPoolExecutor(32) as pool:
        list(pool.map(register, range(INSTANCES)))
    time_answer(fleet, "other-1999", lambda ports: len(ports) == INSTANCES // 2_000, 0)
    return 1e6 * (cpu_seconds(pid) - before) / INSTANCES


def measure_fleets() -> Iterator[Row]:
    """Runs both fleets at the same time. They take turns at everything that needs the processors."""
    with contextlib.ExitStack() as stack:
        switch = machines.Switch(2 * failures_bench.HOSTS)
        stack.callback(switch.remove)
        fleets = {name: stack.enter_context(failures_bench.start_fleet(kind, on=switch.machines[place::2]))
                  for place, (name, kind) in enumerate({"Roster": RosterHost, "Consul": ConsulHost}.items())}

        def of_each(measure: Callable[[Fleet], float], mapping: Callable[..., Any] = map) -> dict[str, float]:
            return dict(zip(fleets, mapping(measure, fleets.values()), strict=True))

        def of_agents(read: Callable[[int], float]) -> dict[str, float]:
            return of_each(lambda fleet: statistics.mean(read(host.process.pid) for host in fleet.agents))

        time.sleep(failures_bench.SETTLE_SECONDS)
        before = of_agents(cpu_seconds)
        time.sleep(IDLE_SECONDS)
        yield Row("CPU time of an idle agent, each second", "ms",
                  {name: 1e3 * (used - before[name]) / IDLE_SECONDS for name, used in of_agents(cpu_seconds).items()})
        yield Row("memory of an idle agent", "MB", of_agents(anonymous_mb))
        # This comes before the registrations, whose ports would stay reachable without their host.
        with concurrent.futures.ThreadPoolExecutor() as pool:
            yield Row("host dead → out of all hosts' DNS", "s", of_each(time_power_losses, pool.map))
        yield Row("registration → in all hosts' DNS", "ms",
                  of_each(lambda fleet: statistics.median(time_registration(fleet, f"new-{run}") for run in range(CHANGES))))
        yield Row("program killed → out of all hosts' DNS", "ms",
                  of_each(lambda fleet: statistics.median(time_kill(fleet, 7000 + run) for run in range(KILLS))))
        yield Row("an agent's CPU time for a registration elsewhere", "µs", of_each(fill_catalog))
        time.sleep(failures_bench.SETTLE_SECONDS)
        yield Row(f"an agent's memory with {INSTANCES:,} instances elsewhere", "MB", of_agents(anonymous_mb))


def show(value: float) -> str:
    """Two significant digits, because a second run changes the third."""
    rounded = float(f"{value:.2g}")
    return f"{rounded:,.{max(0, 1 - math.floor(math.log10(rounded)))}f}"


def format_table(rows: list[Row], consul: str) -> str:
    lines = [f"| measurement (less is better) | Roster | {consul} | Roster ÷ Consul | other program |", "|---|---|---|---|---|"]
    for row in rows:
        cells = {name: f"{show(value)} {row.unit}" for name, value in row.values.items()}
        ours, theirs = cells.pop("Roster"), cells.pop("Consul")
        lines.append(f"| {row.what} | {ours} | {theirs} | {show(row.compare()['Consul'])} | {', '.join(map(' '.join, cells.items()))} |")
    return "\n".join(lines) + "\n"


def draw_chart(rows: list[Row]) -> str:
    """Draws each ratio as a bar on a logarithmic scale. The chart has its own background, so that a dark page can show it too."""
    bars = [(row.what, name, ratio) for row in rows for name, ratio in row.compare().items()]
    low, high = (pick(0, *(math.log(ratio) for _, _, ratio in bars)) for pick in (min, max))
    scale, height = 260 / (high - low), 70 + 26 * len(bars)
    middle = 496 - low * scale
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 820 {height}" width="820" height="{height}" font-family="sans-serif" '
             'font-size="13" fill="#1f2933">', "<title>Roster beside other programs</title>",
             f'<rect width="820" height="{height}" rx="8" fill="#fff"/>',
             '<text x="15" y="28"><tspan font-weight="bold">Roster beside other programs</tspan> (logarithmic scale)</text>',
             f'<text x="{middle - 8:.0f}" y="28" text-anchor="end" font-weight="bold" fill="{COLOURS["better"]}">Roster needs less</text>',
             f'<text x="{middle + 8:.0f}" y="28" font-weight="bold" fill="{COLOURS["worse"]}">Roster needs more</text>']
    for place, (what, name, ratio) in enumerate(bars):
        y, end = 64 + 26 * place, middle + math.log(ratio) * scale
        colour, x, anchor = (COLOURS["better"], end - 6, "end") if ratio < 1 else (COLOURS["worse"], end + 6, "start")
        parts += [f'<text x="15" y="{y}">{what if name == "Consul" else ""}</text><text x="375" y="{y}" fill="#52606d">{name}</text>',
                  f'<rect x="{min(middle, end):.1f}" y="{y - 13}" width="{abs(end - middle):.1f}" height="17" fill="{colour}"/>',
                  f'<text x="{x:.0f}" y="{y}" text-anchor="{anchor}">× {show(ratio)}</text>']
    return "\n".join([*parts, f'<path d="M{middle:.1f} 14V{height - 14}" stroke="#52606d"/>', "</svg>\n"])


def main() -> None:
    if why := machines.why_not():
        sys.exit(why)
    machines.enter()
    consul, rows = real_consul.use_newer().replace(" v", " "), []
    for measure in measure_servers, measure_fleets:
        for row in measure():
            print(row, flush=True)
            rows.append(row)
    page = OPTIONS.docs / "figures.md"
    page.write_text(re.sub(r"(^\|.*\n)+", format_table(rows, consul), page.read_text(), count=1, flags=re.M))
    (OPTIONS.docs / "figures.svg").write_text(draw_chart(rows))


if __name__ == "__main__":
    main()
