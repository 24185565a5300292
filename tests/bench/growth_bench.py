#!/usr/bin/python3
"""Compares the CPU time of N and of 10 N operations. A ratio of about ten means that the cost per operation is constant.

usage: tests/bench/growth_bench.py [BINARY [PART...]]      (default build/release/roster queue services drains files)

queue      takes the entries of a queue one by one through the HTTP API, until it is empty
services   runs `roster services` once, with N services of one instance each
drains     drains N services of one host, one by one
files      edits one file of N in services.d

Counts the CPU time of an agent with an embedded core, and for `services` also that of the command.
"""

import http.client
import os
import pathlib
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

os.environ.setdefault("ROSTER_BINARY", sys.argv[1] if len(sys.argv) > 1 else "build/release/roster")
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

from readings import cpu_seconds  # noqa: E402
from roster import BINARY, Agent, wait_until  # noqa: E402

TICKS = os.sysconf("SC_CLK_TCK")


def cpu_during(agent: Agent, seconds: float) -> float:
    before = cpu_seconds(agent.process.pid)
    time.sleep(seconds)
    return cpu_seconds(agent.process.pid) - before


def cpu_of_commands() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


class Requests:
    """Sends requests over one connection."""

    def __init__(self, agent: Agent) -> None:
        self.connection = http.client.HTTPConnection("127.0.0.1", agent.http_port, timeout=60)

    def send(self, method: str, path: str, body: str = "") -> None:
        self.connection.request(method, path, body)
        reply = self.connection.getresponse()
        text = reply.read()
        assert reply.status == 200, f"{method} {path}: {reply.status} {text!r}"


def register(requests: Requests, count: int) -> None:
    for i in range(count):
        requests.send("PUT", "/v1/agent/service/register", f'{{"Name": "service-{i}", "Port": {1 + i % 65535}}}')


def empty_queue(agent: Agent, count: int) -> Callable[[], None]:
    requests = Requests(agent)
    for i in range(count):
        requests.send("PUT", "/v1/roster/queue/jobs", str(i))
    return lambda: [requests.send("DELETE", "/v1/roster/queue/jobs") for _ in range(count)] and None


def list_services(agent: Agent, count: int) -> Callable[[], None]:
    register(Requests(agent), count)
    command = [BINARY, "services", "--http-addr", f"127.0.0.1:{agent.http_port}"]
    return lambda: subprocess.run(command, check=True, stdout=subprocess.DEVNULL) and None


def edit_file(agent: Agent, count: int) -> Callable[[], None]:
    folder = agent.data_dir / "services.d"
    folder.mkdir()
    for i in range(count):
        (folder / f"{i}.toml").write_text(f'[[service]]\nname = "service-{i}"\nport = {1 + i % 65535}\n')
    wait_until("all are registered", lambda: len(agent.get("/v1/agent/services").json()) == count, 60)

    def edit() -> None:
        (folder / "7.toml").write_text('[[service]]\nname = "service-7"\nport = 99\n')
        wait_until("it is answered", lambda: agent.healthy_ports("service-7") == [99])

    wait_until("it is quiet", lambda: cpu_during(agent, 1) <= 1 / TICKS, 60)
    return edit


def drain_services(agent: Agent, count: int) -> Callable[[], None]:
    requests = Requests(agent)
    register(requests, count)
    return lambda: [requests.send("PUT", f"/v1/roster/drain/service-{i}") for i in range(count)] and None


PARTS = {"queue": (empty_queue, 1_000), "services": (list_services, 1_000),
         "drains": (drain_services, 300),
         "files": (edit_file, 1_000)}


def measure(name: str) -> None:
    prepare, small = PARTS[name]
    figures = []
    for count in (small, 10 * small):
        with tempfile.TemporaryDirectory() as folder, Agent("--services-dir", f"{folder}/services.d", data_dir=folder) as agent:
            act = prepare(agent, count)
            before = cpu_seconds(agent.process.pid) + cpu_of_commands()
            act()
            figures.append(cpu_seconds(agent.process.pid) + cpu_of_commands() - before)
    print(f"{name:<10}{small:>6,}: {figures[0]:7.2f} s of CPU   {10 * small:>7,}: {figures[1]:7.2f} s   "
          f"{figures[1] / max(figures[0], 1 / TICKS):5.1f} times as much", flush=True)


if __name__ == "__main__":
    for part in sys.argv[2:] or PARTS:
        measure(part)
