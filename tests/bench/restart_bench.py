#!/usr/bin/python3
"""Measures restarts of the agent: lost queries, changes that other agents see, and the time to the first response.

usage: tests/bench/restart_bench.py [BINARY [RESTARTS [INSTANCES]]]      (default build/release/roster 30 100000)

First runs `systemctl restart` under a load of 3,000 DNS queries per second, with a real systemd in its own namespaces (needs root).
Then starts an agent ten times that has saved INSTANCES instances and cannot reach its core.
"""

import json
import os
import pathlib
import shutil
import statistics
import sys
import tempfile
import time

os.environ.setdefault("ROSTER_BINARY", sys.argv[1] if len(sys.argv) > 1 else "build/release/roster")
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

from agent_bench import A, Resolver  # noqa: E402
from roster import Agent, free_port, wait_until  # noqa: E402
from service_test import Service  # noqa: E402

PER_SERVICE = 50


def restarts(count):
    service = Service("start_beside_another")
    service.setUp()
    try:
        other = service.start_beside_another()
        before = service.host.run("curl", "-sf", f"{other}/v1/roster/journal").stdout
        asking = service.ask(3000)
        took = []
        for _ in range(count):
            begin = time.monotonic()
            service.host.run("systemctl", "restart", "roster")
            took.append(time.monotonic() - begin)
        answers = json.loads(asking.communicate("")[0])
        after = service.host.run("curl", "-sf", f"{other}/v1/roster/journal").stdout
        changes = len(json.loads(after)) - len(json.loads(before))
    finally:
        service.doCleanups()
    print(f"{count} restarts at 3,000 queries per second, each {statistics.median(took) * 1000:.0f} ms (median)")
    print(f"queries lost, of {answers['sent']:<30}{answers['lost']:>10}   goal 0")
    print(f"answers without an address {answers['wrong']:>30}   goal 0")
    print(f"slowest answer {answers['slowest_ms']:>42} ms")
    print(f"changes seen by another agent {changes:>27}   goal 0")


def fill(agent, instances):
    from kazoo.client import KazooClient

    client = KazooClient(agent.coord, timeout=60)
    client.start()
    for service in range(instances // PER_SERVICE):
        writes = [client.create_async(f"/services/s{service}", b"")]
        for i in range(PER_SERVICE):
            record = {"name": f"s{service}", "id": f"i{i}", "address": f"10.0.{i}.1", "port": 8000 + i, "enabled": True,
                      "payload": {"node": f"n{i}", "tags": ["primary", "v1"]}}
            writes.append(client.create_async(f"/services/s{service}/i{i}@n{i}", json.dumps(record).encode()))
        for write in writes:
            write.get(30)
    client.stop()


def first_answers(instances):
    folder = pathlib.Path(tempfile.mkdtemp(prefix="roster-bench-"))
    port = free_port()
    # The agent loads its saved services in the order of their names.
    names = sorted(f"s{service}" for service in range(instances // PER_SERVICE))
    took = {names[0]: [], names[-1]: []}
    try:
        with Agent(data_dir=folder / "core") as core:
            fill(core, instances)
            with Agent(data_dir=folder / "agent", connect=core.coord) as agent:
                wait_until("it has all", lambda: agent.addresses(f"s{instances // PER_SERVICE - 1}.service.roster.internal"), 60)
                agent.terminate(60)
            for name in [*took] * 5:
                # Nothing listens at that address, so the agent has only its saved instances.
                agent = Agent(data_dir=folder / "agent", connect=core.coord, dns_listen=f"127.0.0.1:{port}")
                core.kill()
                agent.start(wait=False)
                try:
                    answered = Resolver(port).until(f"{name}.service.roster.internal", A, lambda rcode, answers: answers > 0, 30)
                    took[name].append((answered - agent.started) * 1000)
                    # An agent that ends before it has read the whole file does not trust it at the next start.
                    wait_until("it has read the file", (folder / "agent" / "catalog").exists, 30)
                finally:
                    agent.kill()
                agent.log_path.unlink()
    finally:
        shutil.rmtree(folder)
    first, last = (statistics.median(times) for times in took.values())
    print(f"{instances} instances saved: from start to the first answer {first:.0f} ms   goal < 200 ms, to the last name {last:.0f} ms (medians)")


if __name__ == "__main__":
    restarts(int(sys.argv[2]) if len(sys.argv) > 2 else 30)
    first_answers(int(sys.argv[3]) if len(sys.argv) > 3 else 100_000)
