#!/usr/bin/python3
"""Replaces three servers and five hosts twice, with new names and addresses, while clients ask and write. Counts what is lost.

usage: ROSTER_BINARY=build/release/roster tests/bench/replacement_bench.py [--replace-after SECONDS]

Each machine is a network namespace with an agent, an instance of web and two clients. One client looks web up for each request, and
the other writes keys. Every second machine loses power. The others end in order: the clients, the agent by SIGTERM, the program.
The next machine ends when the new one is ready; for a server, /v1/operator/autopilot/health says so. Needs root, nft and curl.
"""

import argparse
import collections
import contextlib
import ctypes
import http.client
import itertools
import json
import os
import pathlib
import random
import secrets
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))
import bare_hosts
import machines
import private_host
from isolation import CLONE_NEWNET
from readings import ask
from roster import BINARY, wait_until

SERVERS, HOSTS, ROUNDS = 3, 5, 2
NAME, PORT = "roster.example", 8080
START, ORDERLY, POWER = "the start", "an orderly end", "a power loss"
NOTICE_SECONDS = 5  # The leader must have noticed a loss before its health means anything.
PROGRAM = f"""import socket
server = socket.create_server(("", {PORT}))
while True:
    with server.accept()[0] as connection:
        connection.sendall(b"ok")"""
QUERY = b"\0\1\0\0\0\1\0\0\0\0\0\0\3web\7service\6roster\x08internal\0\0\1\0\1"


class Tally:
    event = START  # the last one
    ends: dict[str, str] = {}  # how the machine at each address has ended
    commands = 0
    requests: list[tuple[str, str]] = []  # the event of each, and its error
    writes: list[tuple[str, bool]] = []  # the key of each, and whether it was acknowledged


def request() -> None:
    event, error, address = Tally.event, "", "DNS"
    try:
        with socket.socket(type=socket.SOCK_DGRAM) as resolver:
            resolver.settimeout(1)
            resolver.sendto(QUERY, ("127.0.0.1", 8600))
            answer = resolver.recv(4096)
        record = answer[len(QUERY) + 16 * random.choice(range(answer[7])):]  # Its name is a pointer of two octets.
        address = socket.inet_ntoa(record[12:16])
        with socket.create_connection((address, PORT), 1) as connection:
            error = "" if connection.recv(2) == b"ok" else f"{address}: no reply"
    except (OSError, IndexError) as failure:
        error = f"{address}: {failure}"
    Tally.requests.append((Tally.ends.get(address, event), error))  # A request to a machine that has ended counts for that end.


def write() -> None:
    key, is_acknowledged = secrets.token_hex(8), False
    with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(http.client.HTTPConnection("127.0.0.1", 8500, timeout=10)) as api:
        api.request("PUT", f"/v1/kv/{key}", "1")
        is_acknowledged = api.getresponse().read().strip() == b"true"
    Tally.writes.append((key, is_acknowledged))


class Host(bare_hosts.Host):
    def roster(self, *arguments: str, fails: bool | None = False) -> subprocess.CompletedProcess:
        Tally.commands += 1
        return super().roster(*arguments, fails=fails)

    def boot(self, cluster: str) -> None:
        self.ends, self.clients = threading.Event(), []
        self.program = subprocess.Popen([*self.inside, sys.executable, "-c", PROGRAM])
        wait_until("the program listens", lambda: self.run("ss", "-Htl", f"sport = {PORT}").stdout)
        self.configure(f'dns.name_links = false\nservice = [{{ name = "web", port = {PORT} }}]\n[cluster]\nservers = ["{NAME}"]\n{cluster}')
        self.launch()
        self.repeat(write, 0.2)

    def repeat(self, action: Callable[[], None], pause: float) -> None:
        def run() -> None:
            with open(f"/run/netns/{self.machine.namespace}") as namespace:
                assert ctypes.CDLL(None).setns(namespace.fileno(), CLONE_NEWNET) == 0
            while not self.ends.wait(pause):
                action()

        self.clients.append(threading.Thread(target=run, daemon=True))
        self.clients[-1].start()

    def await_route(self, path: str, seconds: float = 60) -> None:
        wait_until(f"{path} succeeds on {self.name}", lambda: not self.run("curl", "-sf", f"http://127.0.0.1:8500{path}").returncode, seconds, every=0.5)

    def start_requests(self) -> None:
        self.await_route("/v1/roster/ready?synced")
        self.repeat(request, 0.02)

    def end_clients(self) -> None:
        self.ends.set()
        for client in self.clients:
            client.join()

    def end(self, event: str) -> None:
        self.end_clients()
        Tally.event = Tally.ends[self.address] = event
        if event == ORDERLY:
            self.stop()
            self.program.terminate()
            self.program.wait()
        self.machine.set_silent(True)
        self.kill()
        self.program.kill()


def publish(servers: list[Host]) -> None:
    private_host.write_file("/etc/hosts.new", "".join(f"{server.address} {NAME}\n" for server in servers))
    os.replace("/etc/hosts.new", "/etc/hosts")


def replace_all(folder: pathlib.Path, unused: list[Host], replace_after: int) -> list[Host]:
    """Returns the machines that are left."""
    secret, token = folder / "secret", folder / "token"
    secret.write_text(secrets.token_urlsafe(32))
    token.write_bytes(subprocess.check_output([BINARY, "invite", "--secret-file", secret, "--disposable"]))
    settings = [f'secret_file = "{secret}"\nvoters = {SERVERS}\nreplace_after = "{replace_after}s"\ntokens = ["hosts"]'] * SERVERS
    settings += [f'token_file = "{token}"'] * HOSTS
    fleet = [unused.pop(0) for _ in settings]
    publish(fleet[:SERVERS])
    for host, cluster in zip(fleet, settings):
        host.boot(cluster)
    for host in fleet:
        host.start_requests()
    fleet[0].await_route("/v1/operator/autopilot/health")
    for turn, place in itertools.product(range(ROUNDS), range(len(fleet))):
        old, new, event = fleet[place], unused.pop(0), (ORDERLY, POWER)[(turn + place) % 2]
        role = "host" if place >= SERVERS else "leader" if ask(old, "/v1/status/leader").startswith(f"{old.address}:") else "follower"
        begun = time.monotonic()
        old.end(event)
        fleet[place] = new
        publish(fleet[:SERVERS])
        new.boot(settings[place])
        new.start_requests()
        time.sleep(NOTICE_SECONDS)
        if place < SERVERS:
            new.await_route("/v1/operator/autopilot/health", replace_after + 60)
        print(f"{old.name}, a {role}, has {event}; {new.name} has replaced it after {time.monotonic() - begun:.1f} s", flush=True)
    for host in fleet:
        host.end_clients()
    return fleet


def report(fleet: list[Host]) -> None:
    print(f"commands typed after the token was made: {Tally.commands}")
    acknowledged = {key for key, is_acknowledged in Tally.writes if is_acknowledged}
    kept = set.intersection(*(set(ask(host, "/v1/kv/?keys&consistent") or []) for host in fleet))
    print(f"acknowledged writes lost: {len(acknowledged - kept)} of {len(acknowledged)}; {len(Tally.writes) - len(acknowledged)} more were not acknowledged")
    for event in (START, ORDERLY, POWER):
        errors = collections.Counter(error for after, error in Tally.requests if after == event)
        print(f"requests lost after {event}: {errors.total() - errors['']} of {errors.total()}")
        print("".join(f"  {count} × {error}\n" for error, count in errors.items() if error), end="")
    statuses = [json.loads(host.roster("status", "--json", fails=None).stdout) for host in fleet]
    problems = {f"  {line['Name']}: {line['Why']}" for status in statuses for section in ("Wrong", "Soon", "Notices") for line in status[section]}
    print(f"problems left at the end, with notices: {len(problems)}", *sorted(problems), sep="\n")
    print(f"servers at the end: {fleet[0].servers()}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, usage=argparse.SUPPRESS, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--replace-after", type=lambda text: int(text.removesuffix("s")), default=10, metavar="SECONDS", help="default: 10s")
    replace_after = parser.parse_args().replace_after
    private_host.enter("nftables", "curl")
    os.umask(0o077)
    print(f"replace_after: {replace_after} s", flush=True)
    with tempfile.TemporaryDirectory(prefix="roster-replacement-") as name, contextlib.ExitStack() as stack:
        folder = pathlib.Path(name)
        hosts = [Host(machine, folder) for machine in machines.Switch((SERVERS + HOSTS) * (ROUNDS + 1)).machines]
        for host in hosts:
            stack.callback(host.kill)
        begun = time.monotonic()
        try:
            fleet = replace_all(folder, list(hosts), replace_after)
        except AssertionError:
            print(*(f"--- log of {host.name} ---\n{host.log()}" for host in hosts if host.process), sep="\n")
            raise
        print(f"time: {time.monotonic() - begun:.0f} s")
        report(fleet)


if __name__ == "__main__":
    main()
