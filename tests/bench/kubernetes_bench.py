#!/usr/bin/python3
"""Prints the time from a pod's readiness to another agent's DNS, and how much of it Kubernetes needs to change the EndpointSlice.

usage: ROSTER_BINARY=build/release/roster tests/bench/kubernetes_bench.py

Needs the Kubernetes that `packaging/install-deps all` unpacks. The clock starts before the pod's status is sent, as by a kubelet.
Kubernetes' share ends when a watch of this program gets the slice, and the rest is Roster's.
"""

import json
import pathlib
import queue
import socket
import statistics
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))
import kubernetes_api
import private_host
from query_stream import question
from roster import Agent, wait_until

ROUNDS = 50
PAUSE_SECONDS = 0.3  # A controller that has not yet seen its own last write tries again a second later.
ADDRESS = "10.1.0.2"


def watch(events, changes):
    """Puts the time into `changes` whenever the pod's readiness changes in its slice."""
    was_ready = False
    for line in events:
        now = time.monotonic()
        endpoints = json.loads(line)["object"].get("endpoints") or []
        if any(ADDRESS in endpoint["addresses"] and endpoint["conditions"]["ready"] for endpoint in endpoints) != was_ready:
            was_ready = not was_ready
            changes.put(now)


def answers(agent):
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(5)
        client.sendto(b"\0\1" + question("web.service.roster.internal"), ("127.0.0.1", agent.dns_port))
        return int.from_bytes(client.recv(512)[6:8])


def measure(shop, client, changes, ready):
    """Returns the milliseconds in all, those of Kubernetes, and those of Roster."""
    time.sleep(PAUSE_SECONDS)
    kubelet = threading.Thread(target=shop.set_ready, args=("web-b", ready))  # DNS may be faster than the reply.
    begin = time.monotonic()
    kubelet.start()
    wait_until("DNS has the change", lambda: answers(client) == 1 + ready, every=0.0005)
    end, sliced = time.monotonic(), changes.get(timeout=30)
    kubelet.join()
    return [1000 * seconds for seconds in (end - begin, sliced - begin, end - sliced)]


def main():
    with kubernetes_api.Kubernetes() as kubernetes, Agent("--node", "client") as client:
        shop = kubernetes_api.Namespace(kubernetes, "shop")
        shop.service("web", {"roster.name": "web"})
        shop.pod("web-a", "10.1.0.1")
        shop.pod("web-b", ADDRESS, ready=False)
        kubeconfig = kubernetes.kubeconfig(kubernetes.folder / "roster", f"--token={kubernetes.token}")
        changes = queue.Queue()
        events = kubernetes.send("GET", f"{kubernetes_api.SLICES}?watch=1&labelSelector=roster.name")
        threading.Thread(target=watch, args=(events, changes), daemon=True).start()
        with kubernetes_api.agent(kubernetes.folder, "follower", client, kubernetes={"kubeconfig": kubeconfig}):
            wait_until("the first pod is answered", lambda: answers(client) == 1)
            rounds = [[measure(shop, client, changes, ready) for ready in (True, False)] for _ in range(ROUNDS)]
    for title, times in zip(("pod ready to another agent's DNS", "pod not ready to out of it"), zip(*rounds)):
        print(f"{title}, {ROUNDS} times:")
        for part, values in zip(("in all", "Kubernetes", "Roster"), zip(*times)):
            print(f"  {part:<10}  median {statistics.median(values):6.1f} ms, worst {max(values):6.1f} ms")


if __name__ == "__main__":
    private_host.enter(*kubernetes_api.PACKAGES)
    main()
