#!/usr/bin/python3
"""Measures how soon Docker's containers are in and out of another agent's DNS, and the requests that scaling loses behind HAProxy.

usage: tests/bench/containers_bench.py [--binary build/release/roster] [--registrator PROGRAM] [--retry] [dns] [scale]      (default: both)

Needs root. Docker runs in a private host, whose packaged agent follows it through the root helper. A second agent answers the
DNS queries, and has the sink of HAProxy. Times count from Docker's events `start` and `kill`. registrator gets containers of its
own, in turns with Roster's, and registers them with the first agent. It is built from github.com/gliderlabs/registrator.
With --retry, HAProxy repeats a GET whose instance dies before it answers, as docs/balancers.md describes.
"""

import argparse
import collections
import contextlib
import ctypes
import http.client
import json
import os
import pathlib
import random
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time

parser = argparse.ArgumentParser(usage=__doc__)
parser.add_argument("parts", nargs="*", metavar="PART", default=("dns", "scale"))
parser.add_argument("--binary", type=pathlib.Path, default=os.environ.get("ROSTER_BINARY", "build/release/roster"))
parser.add_argument("--registrator", type=pathlib.Path)
parser.add_argument("--retry", action="store_true")
parser.add_argument("--containers", type=int, default=20, help="for each line of `dns`")
parser.add_argument("--rounds", type=int, default=5, help="for each line of `scale`")
arguments = parser.parse_args()
os.environ["ROSTER_BINARY"] = str(arguments.binary.resolve())
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

import engines  # noqa: E402
import private_host  # noqa: E402
from container_hosts import ADDRESS, ContainerHost  # noqa: E402
from isolation import CLONE_NEWNET  # noqa: E402
from roster import Agent, wait_until  # noqa: E402

APPS = {"serves for 1 s after SIGTERM": "trap 'sleep 1; exit' TERM; hostname >/index.html; httpd -f -p 80 & wait",
        "exits at once": "trap exit TERM; hostname >/index.html; httpd -f -p 80 & wait"}
CLIENTS, PAUSE_SECONDS, BALANCER_PORT = 4, 0.01, 8080
SINK = """
[[sink]]
name = "edge"
kind = "haproxy"
services = ["web"]
socket = "{folder}/haproxy.sock"
into = "{folder}/backends.cfg"
"""
RETRY = 'backend = ["retry-on conn-failure empty-response response-timeout", "http-request disable-l7-retry unless METH_GET"]'
HAPROXY = """
global
    stats socket {folder}/haproxy.sock level admin
defaults
    mode http
    timeout connect 1s
    timeout client 10s
    timeout server 10s
frontend clients
    bind 127.0.0.1:{port}
    default_backend web
"""


def enter_network(host):
    """Moves this program, and all that it starts from now on, into the host's network."""
    with open(f"/proc/{host.engine.host.pid}/ns/net") as network:
        if ctypes.CDLL(None).setns(network.fileno(), CLONE_NEWNET) != 0:
            sys.exit("cannot enter the network of the private host")


def is_answered(agent, service):
    question = b"\0\1\0\0\0\1\0\0\0\0\0\0%c%s\7service\6roster\10internal\0\0\1\0\1" % (len(service), service.encode())
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(5)
        client.sendto(question, ("127.0.0.1", agent.dns_port))
        return client.recv(512)[6:8] != b"\0\0"


def delay(host, other, service, event, *command):
    """Runs a command of Docker. Returns the milliseconds from its event until the answer for the service changes."""
    began, before = time.time(), is_answered(other, service)
    with host.engine.host.popen("env", f"PATH={host.engine.path}", "docker", *command, stdout=subprocess.DEVNULL):
        wait_until(f"the answer for {service} changes", lambda: is_answered(other, service) != before, every=0.001)
        changed = time.time_ns()
    events = host.engine.run("events", f"--since={began}", f"--until={time.time()}", f"--filter=event={event}", "--format={{.TimeNano}}")
    return (changed - int(events.stdout.split()[0])) / 1e6


def measure_dns(host, other):
    # Each of them leaves the other's containers alone.
    labels = {"Roster": ["--label=roster.name=roster-app"]}
    if arguments.registrator:
        labels["registrator"] = ["--label=SERVICE_NAME=registrator-app", "--label=roster.ignore=true"]
        shutil.copy(arguments.registrator, host.engine.share / "registrator")
        host.run("systemd-run", "--unit=registrator", f"--setenv=DOCKER_HOST=unix://{host.socket}", "--setenv=GL_DISABLE_VERSION_CHECK=1",
                 "/host/registrator", "-explicit", "-ip", ADDRESS, "consul://127.0.0.1:8500")
        wait_until("registrator follows Docker", lambda: "Listening" in host.run("journalctl", "--unit=registrator").stdout)
    for app, script in APPS.items():
        times = collections.defaultdict(list)
        for _ in range(arguments.containers):
            for who, options in labels.items():
                service = f"{who.lower()}-app"
                host.engine.run("create", "--name=one", "--publish=80", *options, "app", "sh", "-c", script)
                times["started", who].append(delay(host, other, service, "start", "start", "one"))
                time.sleep(0.3 + random.random() / 4)
                times["told to stop", who].append(delay(host, other, service, "kill", "stop", "one"))
                host.remove("one")
        print(f"an app that {app}, {arguments.containers} times:")
        for (what, who), taken in sorted(times.items()):
            print(f"  {what + ' -> DNS of another agent':<40}{who:<12} median {statistics.median(taken):6.1f} ms, worst {max(taken):6.1f} ms"
                  f"{'   (goal: below 100 ms)' if who == 'Roster' else ''}", flush=True)
    if arguments.registrator:
        host.run("systemctl", "stop", "registrator")


def request():
    """Returns the name of the instance that answers through the balancer, or nothing."""
    with contextlib.suppress(OSError, http.client.HTTPException), \
            contextlib.closing(http.client.HTTPConnection("127.0.0.1", BALANCER_PORT, timeout=10)) as connection:
        connection.request("GET", "/")
        reply = connection.getresponse()
        return reply.read().decode().strip() if reply.status == 200 else ""
    return ""


@contextlib.contextmanager
def load():
    """Sends requests, each on a new connection. Yields a list that gets the answer and the seconds of each."""
    results, done = [], threading.Event()

    def client():
        while not done.wait(PAUSE_SECONDS):
            began = time.monotonic()
            results.append((request(), time.monotonic() - began))

    clients = [threading.Thread(target=client) for _ in range(CLIENTS)]
    for thread in clients:
        thread.start()
    try:
        yield results
    finally:
        done.set()
        for thread in clients:
            thread.join()


def measure_scaling(host, folder):
    def compose(*command):
        return host.engine.run("compose", "--project-directory", "/shop", *command).stdout

    def scale(count):
        compose("up", "--detach", "--no-recreate", f"--scale=web={count}")
        names = {container[:12] for container in compose("ps", "--quiet").split()}
        wait_until(f"{count} instances answer", lambda: {request() for _ in range(8 * count)} == names)
        time.sleep(1)

    (folder / "haproxy.cfg").write_text(HAPROXY.format(folder=folder, port=BALANCER_PORT))
    wait_until("the sink has written its file", (folder / "backends.cfg").exists)
    with private_host.Daemon("/usr/sbin/haproxy", "-db", "-f", str(folder / "haproxy.cfg"), "-f", str(folder / "backends.cfg")):
        for app, script in APPS.items():
            web = {"image": "app", "command": ["sh", "-c", script], "ports": ["80"], "labels": {"roster.name": "web"}}
            host.engine.host.write("/shop/compose.yaml", json.dumps({"services": {"web": web}}))
            scale(3)
            with load() as results:
                for _ in range(arguments.rounds):
                    scale(1)
                    scale(3)
            compose("down")
            print(f"3 to 1 and back, {arguments.rounds} times, an app that {app}: {sum(not answer for answer, _ in results)} of {len(results)} "
                  f"requests lost, slowest {1000 * max(seconds for _, seconds in results):.0f} ms   (goal: 0 lost)", flush=True)


def main():
    with ContainerHost(engines.Docker()) as host, tempfile.TemporaryDirectory() as name:
        host.configure()
        enter_network(host)
        folder = pathlib.Path(name)
        (folder / "roster.toml").write_text(SINK.format(folder=folder) + RETRY * arguments.retry if "scale" in arguments.parts else "")
        with Agent("--node", "other", "--config", str(folder / "roster.toml"), connect="127.0.0.1:2181") as other:
            if "dns" in arguments.parts:
                measure_dns(host, other)
            if "scale" in arguments.parts:
                measure_scaling(host, folder)


if __name__ == "__main__":
    if not set(arguments.parts) <= {"dns", "scale"}:
        parser.error("the parts are dns and scale")
    private_host.enter(*engines.PACKAGES, "haproxy")
    main()
