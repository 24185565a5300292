#!/usr/bin/python3
"""Measures how soon a killed program without a check leaves another host's answers, and what an idle agent pays for that.

usage: tests/bench/listeners_bench.py [BINARY]      (default build/release/roster)

Needs root. It runs in a control group of its own, and in namespaces that hide the machine's groups, BPF objects and network.
"""

import os
import pathlib
import random
import resource
import socket
import statistics
import subprocess
import sys
import tempfile
import time

os.environ["ROSTER_BINARY"] = os.path.abspath(sys.argv[1] if len(sys.argv) > 1 else "build/release/roster")
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

from readings import cpu_seconds  # noqa: E402
from roster import Agent, wait_until  # noqa: E402

KILLS, SERVICES, SOCKETS = 20, 1_000, 10_000
SETTLE_SECONDS, IDLE_SECONDS = 13, 15  # The catalog is saved ten seconds after its last change.
CONNECTIONS = '[connections]\nvirtual = true\nclose_dead = true\ncgroup = "/clients"\n'
LISTENER = "import signal, socket; s = socket.create_server(('127.0.0.1', 8080)); print(); signal.pause()"
PREPARE = """
ip link set lo up
umount --lazy /sys/fs/cgroup
mount -t cgroup2 none /sys/fs/cgroup
mkdir /sys/fs/cgroup/clients
mount -t bpf none /sys/fs/bpf
mount -t tmpfs -o mode=755 none /run
exec "$@"
"""


def run_in_own_namespaces() -> int:
    mounts = [line.split() for line in pathlib.Path("/proc/mounts").read_text().splitlines()]
    group = pathlib.Path(next(mount[1] for mount in mounts if mount[2] == "cgroup2")) / f"roster-bench-{os.getpid()}"
    group.mkdir()
    try:
        return subprocess.run(["sh", "-ec", f'echo $$ >{group}/cgroup.procs; exec "$@"', "sh", "unshare", "--cgroup", "--mount", "--net",
                               "sh", "-ec", PREPARE, "sh", sys.executable, "-B", __file__, os.environ["ROSTER_BINARY"], "inside"]).returncode
    finally:
        for folder, _, _ in os.walk(group, topdown=False):
            os.rmdir(folder)


def is_answered(agent: Agent) -> bool:
    question = b"\0\1\0\0\0\1\0\0\0\0\0\0\3web\7service\6roster\10internal\0\0\1\0\1"
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(5)
        client.sendto(question, ("127.0.0.1", agent.dns_port))
        return client.recv(512)[6:8] != b"\0\0"


def measure_kills() -> None:
    times = []
    with Agent("--node", "client") as client, Agent("--node", "server", connect=client.coord) as server:
        server.put("/v1/agent/service/register", {"Name": "web", "Address": "127.0.0.1", "Port": 8080})
        for _ in range(KILLS):
            with subprocess.Popen([sys.executable, "-u", "-c", LISTENER], stdout=subprocess.PIPE) as program:
                try:
                    program.stdout.readline()
                    wait_until("it is answered", lambda: is_answered(client))
                    time.sleep(0.3 + random.random() / 4)
                    killed = time.monotonic()
                finally:
                    program.kill()
            wait_until("it is out", lambda: not is_answered(client), every=0.002)
            times.append(1000 * (time.monotonic() - killed))
    print(f"kill to out of another host's DNS, without a check: median {statistics.median(times):.0f} ms, "
          f"worst of {KILLS} {max(times):.0f} ms (goal: below 300 ms)", flush=True)


def measure_idle(ports: list[int], title: str, settings: str, goal: int) -> None:
    with tempfile.TemporaryDirectory() as home:
        config = pathlib.Path(home, "roster.toml")
        config.write_text(settings + "".join(f'[[service]]\nname = "s{port}"\naddress = "127.0.0.1"\nport = {port}\n' for port in ports))
        with Agent("--config", str(config)) as agent:
            wait_until("all are registered", lambda: len(agent.get("/v1/catalog/services").json()) >= SERVICES)
            time.sleep(SETTLE_SECONDS)
            is_proven = not settings or agent.addresses(f"s{ports[-1]}.virtual.roster.internal")
            before = cpu_seconds(agent.process.pid)
            time.sleep(IDLE_SECONDS)
            share = 100 * (cpu_seconds(agent.process.pid) - before) / IDLE_SECONDS
    print(f"idle agent, {SERVICES:,} services and {SOCKETS:,} sockets, {title}: {share:.2f} % of a core (goal: below {goal} %)"
          f"{'' if is_proven else '; NOT VALID: the virtual names are not answered'}", flush=True)


def main() -> None:
    measure_kills()
    resource.setrlimit(resource.RLIMIT_NOFILE, (2 * SOCKETS, 2 * SOCKETS))
    ports = list(range(20_000, 20_000 + SERVICES))
    sockets = [socket.create_server(("127.0.0.1", port)) for port in ports]
    for number in range((SOCKETS - SERVICES) // 2):
        sockets.append(socket.create_connection(("127.0.0.1", ports[number % SERVICES])))
        sockets.append(sockets[number % SERVICES].accept()[0])
    measure_idle(ports, "by default", "", 1)
    measure_idle(ports, "with virtual and close_dead", CONNECTIONS, 3)


if __name__ == "__main__":
    sys.exit(main() if sys.argv[2:] == ["inside"] else run_in_own_namespaces())
