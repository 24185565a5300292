#!/usr/bin/python3
"""Measures `roster status` with many instances, and the CPU time of the agent while pages follow its event stream.

usage: tests/bench/overview_bench.py [BINARY]      (default build/release/roster)

One agent with 10,000 instances of 1,000 services. A hundred checks a second change their state; the same with nobody who looks is
subtracted.
"""

import http.client
import json
import os
import pathlib
import statistics
import subprocess
import sys
import threading
import time

os.environ.setdefault("ROSTER_BINARY", sys.argv[1] if len(sys.argv) > 1 else "build/release/roster")
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

from readings import cpu_seconds  # noqa: E402
from roster import BINARY, Agent  # noqa: E402

SERVICES, INSTANCES_EACH, CHANGES, SECONDS, RUNS = 1_000, 10, 100, 20, 50


def register(agent: Agent) -> None:
    connection = http.client.HTTPConnection("127.0.0.1", agent.http_port)
    for service in range(SERVICES):
        for instance in range(INSTANCES_EACH):
            connection.request("PUT", "/v1/agent/service/register", json.dumps(
                {"Name": f"s{service}", "ID": f"s{service}-{instance}", "Port": 1000 + instance,
                 "Check": {"CheckID": f"c-{service}-{instance}", "TTL": "1h", "Status": "passing"}}))
            reply = connection.getresponse()
            assert reply.status == 200, reply.read()
            reply.read()


class Page(threading.Thread):
    """Follows the event stream as a web page does. Counts the events, and how long the newest change took to arrive."""

    def __init__(self, port: int) -> None:
        super().__init__(daemon=True)
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
        self.connection.request("GET", "/v1/roster/events")
        self.reply = self.connection.getresponse()
        self.octets = 0

    def run(self) -> None:
        while line := self.reply.readline():
            self.octets += len(line)


def change(agent: Agent) -> tuple[float, float]:
    """Changes checks for a while. Returns the agent's CPU time in percent of a core, and the changes a second."""
    connection = http.client.HTTPConnection("127.0.0.1", agent.http_port)
    before, begun, changes = cpu_seconds(agent.process.pid), time.monotonic(), 0
    while time.monotonic() < begun + SECONDS:
        service, word = changes // 2 % SERVICES, ("fail", "pass")[changes % 2]
        connection.request("PUT", f"/v1/agent/check/{word}/c-{service}-0")
        reply = connection.getresponse()
        assert reply.status == 200, reply.read()
        reply.read()
        changes += 1
        time.sleep(max(0.0, begun + changes / CHANGES - time.monotonic()))
    seconds = time.monotonic() - begun
    return 100 * (cpu_seconds(agent.process.pid) - before) / seconds, changes / seconds


def show(what: str, figure: str) -> None:
    print(f"{what:<64} {figure:>16}", flush=True)


def main() -> None:
    with Agent(session_timeout="30s") as agent:
        register(agent)
        environment = {**os.environ, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{agent.http_port}"}
        times = []
        for _ in range(RUNS):
            begun = time.monotonic()
            subprocess.run([BINARY, "status"], env=environment, check=True, stdout=subprocess.DEVNULL)
            times.append((time.monotonic() - begun) * 1000)
        show("roster status, 10,000 instances: median, maximum",
             f"{statistics.median(times):.0f}, {max(times):.0f} ms")
        alone, rate = change(agent)
        show(f"agent with {rate:.0f} changes a second", f"{alone:.1f} % of a core")
        pages: list[Page] = []
        for count in (1, 10):
            while len(pages) < count:
                pages.append(Page(agent.http_port))
                pages[-1].start()
            used, rate = change(agent)
            show(f"more with {count} open pages, {rate:.0f} changes a second", f"{used - alone:.1f} % of a core")
        show("octets that a page got, a second", f"{pages[0].octets / (2 * SECONDS):,.0f}")


if __name__ == "__main__":
    main()
