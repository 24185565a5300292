#!/usr/bin/python3
"""Compares `roster lock` with `etcdctl lock` and kazoo, and measures IDs per second and the CPU time of 10,000 sessions.

usage: tests/bench/locks_bench.py [BINARY]      (default build/release/roster)

Each store is a single server on this host, with its data in /tmp. For each acquisition, a new process (with kazoo, a new session)
takes the lock, runs `true` and releases the lock. The sessions belong to Consul's API; each has a TTL of 30 seconds and is renewed
twice in that time. Needs the packages etcd-client, etcd-server, python3-kazoo and wrk.
"""

import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import threading
import time

os.environ.setdefault("ROSTER_BINARY", sys.argv[1] if len(sys.argv) > 1 else "build/release/roster")
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

from kazoo.client import KazooClient  # noqa: E402
from readings import cpu_seconds  # noqa: E402
from roster import BINARY, Agent, free_port, wait_until  # noqa: E402

ROUNDS, CONTENDERS, SECONDS = 200, 20, 5
SESSIONS, CONNECTIONS, TTL = 10_000, 64, 30


@contextlib.contextmanager
def etcd():
    client, peer = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
    with tempfile.TemporaryDirectory(prefix="roster-etcd-") as directory:
        server = subprocess.Popen(["etcd", "--data-dir", directory, "--listen-client-urls", client, "--advertise-client-urls", client,
                                   "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                                   "--initial-cluster", f"default={peer}"], stderr=subprocess.DEVNULL)
        environment = {**os.environ, "ETCDCTL_API": "3", "ETCDCTL_ENDPOINTS": client}
        try:
            wait_until("etcd serves", lambda: subprocess.run(["etcdctl", "endpoint", "health"], env=environment,
                                                             capture_output=True).returncode == 0)
            yield lambda: subprocess.run(["etcdctl", "lock", "x", "true"], env=environment, check=True, capture_output=True)
        finally:
            server.kill()
            server.wait()


def lock_with_kazoo(address):
    client = KazooClient(address)
    client.start()
    with client.Lock("/x"):
        subprocess.run(["true"], check=True)
    client.stop()
    client.close()


def milliseconds(acquire, contenders):
    """Returns the time per acquisition while `contenders` threads compete for the lock."""
    share = ROUNDS // contenders
    threads = [threading.Thread(target=lambda: [acquire() for _ in range(share)]) for _ in range(contenders)]
    begun = time.monotonic()
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return (time.monotonic() - begun) * 1000 / (share * contenders)


def keep_sessions(agent, count, ready, end):
    """Creates sessions and renews each twice per TTL, over one connection."""
    connection = http.client.HTTPConnection("127.0.0.1", agent.http_port)

    def put(path, body=""):
        connection.request("PUT", path, body)
        reply = connection.getresponse()
        assert reply.status == 200, reply.read()
        return json.loads(reply.read())

    ids = [put("/v1/session/create", json.dumps({"TTL": f"{TTL}s", "Checks": []}))["ID"] for _ in range(count)]
    ready.wait()
    begun, renewed = time.monotonic(), 0
    while not end.is_set():
        put(f"/v1/session/renew/{ids[renewed % count]}")
        renewed += 1
        time.sleep(max(0.0, begun + renewed * TTL / 2 / count - time.monotonic()))
    connection.close()
    return renewed


def cpu_of_sessions(agent):
    """Returns the renewals per second, and the agent's CPU usage in percent of a core."""
    ready, end = threading.Barrier(CONNECTIONS + 1), threading.Event()
    with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
        kept = [pool.submit(keep_sessions, agent, SESSIONS // CONNECTIONS, ready, end) for _ in range(CONNECTIONS)]
        ready.wait()
        before, begun = cpu_seconds(agent.process.pid), time.monotonic()
        time.sleep(2 * TTL)
        used, seconds = cpu_seconds(agent.process.pid) - before, time.monotonic() - begun
        end.set()
        return sum(each.result() for each in kept) / seconds, 100 * used / seconds


def show(what, figure):
    print(f"{what:<56} {figure:>16}", flush=True)


def main():
    with Agent(session_timeout="30s") as agent, etcd() as lock_with_etcd:
        environment = {**os.environ, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{agent.http_port}"}
        stores = {
            "roster lock x -- true": lambda: subprocess.run([BINARY, "lock", "x", "--", "true"], env=environment, check=True),
            "etcdctl lock x true": lock_with_etcd,
            "kazoo's Lock, new session each": lambda: lock_with_kazoo(agent.coord),
        }
        for name, acquire in stores.items():
            acquire()
            for contenders in (1, CONTENDERS):
                show(f"{name}, {contenders} at a time", f"{milliseconds(acquire, contenders):.1f} ms")
        with tempfile.NamedTemporaryFile("w", suffix=".lua") as script:
            script.write('wrk.method = "PUT"\n')
            script.flush()
            for connections in (1, 64):
                out = subprocess.run(["wrk", "-t1", f"-c{connections}", f"-d{SECONDS}", "-s", script.name,
                                      f"http://127.0.0.1:{agent.http_port}/v1/roster/ids/x"], capture_output=True, text=True).stdout
                rate = float(out.split("Requests/sec:")[1].split()[0])
                show(f"IDs one by one, {connections} connections", f"{rate:,.0f}/s")
        begun = time.monotonic()
        count = 5_000_000
        subprocess.run([BINARY, "id", "x", "--count", str(count)], env=environment, check=True, stdout=subprocess.DEVNULL)
        show("IDs in a range, printed by roster id", f"{count / (time.monotonic() - begun):,.0f}/s")
        rate, cpu = cpu_of_sessions(agent)
        show(f"{SESSIONS:,} sessions, {rate:,.0f} renewals per second", f"{cpu:.0f} % of a core")


if __name__ == "__main__":
    main()
