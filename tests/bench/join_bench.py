#!/usr/bin/python3
"""Forms a cluster from four freshly installed hosts, and prints each command with its duration. Then compares the core's
CPU time per operation with and without TLS.

usage: ROSTER_BINARY=build/release/roster tests/bench/join_bench.py
"""

import json
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))
import machines
from installed_hosts import form_cluster, installed_hosts
from readings import cpu_seconds

OPERATIONS = 10_000

# Sends one request at a time: over TLS, kazoo misses a response that arrives together with another.
CLIENT = """
import json, sys
from kazoo.client import KazooClient
options = json.loads(sys.argv[1])
client = KazooClient(timeout=30, **options)
client.start(20)
client.ensure_path("/bench")
write = sys.argv[2] == "write"
for _ in range(int(sys.argv[3])):
    client.set("/bench", b"x" * 100) if write else client.get("/bench")
client.stop()
"""


def load(host):
    files = pathlib.Path("/var/lib/roster/authority")
    ways = {"plain": {"hosts": "127.0.0.1:2181"},
            "TLS": {"hosts": f"{host.address}:2281", "use_ssl": True, "certfile": str(files / "host.pem"),
                    "keyfile": str(files / "host.key"), "ca": str(files / "authority.pem")}}
    for kind in ("read", "write"):
        for way, options in ways.items():
            pid = host.run("systemctl", "show", "-P", "MainPID", "roster").stdout.strip()
            before = cpu_seconds(pid, host=host)
            host.run("/usr/bin/python3", "-c", CLIENT, json.dumps(options), kind, str(OPERATIONS), timeout=600)
            print(f"{(cpu_seconds(pid, host=host) - before) / OPERATIONS * 1e6:6.1f} us of CPU time per {kind}, {way}")


def main():
    with installed_hosts(4) as hosts:
        form_cluster(hosts)
        load(hosts[0])


if __name__ == "__main__":
    machines.enter()
    main()
