"""Judges the tasks of first_week.txt by the state of the hosts, for first_week.py. A verdict names what is amiss, but never the cure."""

import contextlib
import http.client
import json
import re
import secrets
import shlex
import statistics
import threading
import time
import tomllib
from collections.abc import Callable, Iterator
from typing import Any

from machines import NETWORK
from systemd_host import SystemdHost

SHELL = ("env", "-i", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin", "HOME=/root", "LANG=C.UTF-8", "bash", "-c")
SHOPS = {"host2", "host3", "host4"}
BACKUP = "/var/backups/last-night.snapshot"


class NotDone(Exception):
    pass


def need(condition: Callable[[], object], otherwise: str, seconds: float = 20) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise NotDone(otherwise)
        time.sleep(1)


def through_nginx() -> str:
    """Returns the name of the host that has served a request, or "failed"."""
    with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(http.client.HTTPConnection(f"{NETWORK}.1", timeout=10)) as nginx:
        nginx.request("GET", "/")
        if (response := nginx.getresponse()).status == 200:
            return response.read().decode(errors="replace").strip()
    return "failed"


class Judge:
    def __init__(self, hosts: dict[str, SystemdHost]) -> None:
        self.hosts = hosts
        self.value, self.ticket = secrets.token_hex(4), str(10000 + secrets.randbelow(90000))
        self.scrapped = self.backup_host = self.old_shop = ""
        self.began, self.customer_leaves = 0.0, threading.Event()
        self.responses: list[str] = []

    def out(self, host: str, line: str) -> str:
        return str(self.hosts[host].run("timeout", "60", *SHELL, line, check=False, text="").stdout.strip())

    def works(self, host: str, line: str) -> bool:
        return self.out(host, f"({line}) >/dev/null && echo yes") == "yes"

    def ask(self, host: str, command: str) -> Any:
        return json.loads(self.out(host, f"roster {command} --json") or "{}")

    def servers(self) -> list[str]:
        return sorted(one["Node"] for one in self.ask("host1", "servers").get("Servers", []) if one["Voter"] and one["Connected"])

    def serving(self, service: str) -> dict[str, str]:
        """Returns the address and port of each passing instance, by host."""
        found = json.loads(self.out("host1", f"curl -sf 'localhost:8500/v1/health/service/{service}?passing'") or "[]")
        return {one["Node"]["Node"]: f"{one['Service']['Address'] or one['Node']['Address']}:{one['Service']['Port']}" for one in found}

    def settings(self, host: str) -> list[dict[str, Any]]:
        """Returns the host's valid files of settings, first the one that wins."""
        files = self.out(host, "roster validate >/dev/null && ls -r /etc/roster/roster.toml /etc/roster/roster.d/*.toml").split("\n")
        return [tomllib.loads(self.out(host, f"cat {shlex.quote(path)}")) for path in sorted(files, key=lambda path: "roster.d" not in path)]

    def has_happened(self, change: str, host: str, since: float) -> bool:
        return any((entry["Kind"], entry["Node"], entry["Change"]) == ("host", host, change) and entry["TimeMs"] > since * 1000
                   for entry in self.ask("host1", f"journal {host} --since 24h"))

    def need_cluster(self, hosts: set[str]) -> None:
        alive = lambda host: {one["Name"] for one in self.ask(host, "members") if one["Status"] == 1}
        need(lambda: all(alive(host) == hosts for host in hosts), f"the cluster does not consist of {', '.join(sorted(hosts))}")
        need(lambda: len(hosts.intersection(self.servers())) >= 3, "the cluster would not survive the loss of any one host")

    def need_shops(self) -> None:
        need(lambda: self.serving("shop").keys() >= SHOPS, "Roster does not know a healthy shop on each of host2, host3 and host4", 40)

    def need_nginx(self, hosts: set[str], otherwise: str) -> None:
        need(lambda: {through_nginx() for _ in range(30)} == hosts, otherwise, 30)

    @contextlib.contextmanager
    def meanwhile(self, change: str, undo: str) -> Iterator[set[str]]:
        """Takes the shop of host4 away, and yields the hosts on which shop still serves."""
        self.need_shops()
        try:
            self.out("host4", change)
            yield self.serving("shop").keys() - {"host4"}
        finally:
            self.out("host4", undo)
        self.need_shops()

    def drained(self) -> contextlib.AbstractContextManager[set[str]]:
        """The program goes on answering, so only a client that follows Roster avoids it."""
        return self.meanwhile("roster drain --node host4 --reason 'the judge is testing'", "roster undrain --node host4")

    def customer(self, responses: list[str], leaves: threading.Event, until: float) -> None:
        while not leaves.wait(0.2) and time.time() < until:
            responses.append(through_nginx())

    def begin(self, task: int) -> str:
        """Prepares a task, and returns what the reader must know about it."""
        self.customer_leaves.set()
        self.began = time.time()
        if task == 7:
            self.responses, self.customer_leaves = [], threading.Event()
            self.old_shop = self.out("host3", "systemctl show -P InvocationID shop")
            threading.Thread(target=self.customer, args=(self.responses, self.customer_leaves, self.began + 1200), daemon=True).start()
        if task == 9 and not self.backup_host:
            self.need_cluster(self.hosts.keys() - {self.scrapped})
            server = self.servers()[0]
            need(lambda: self.works(server, f"roster kv put app/limit {self.value} && roster snapshot save {BACKUP} && roster kv delete app/limit"),
                 "the colleague cannot store a key and save a backup")
            self.backup_host = server
        if task == 10 and not self.scrapped:
            self.need_cluster(set(self.hosts))
            need(lambda: self.works("host5", f"roster drain --node host5 --reason 'ticket {self.ticket}'; roster undrain --node host5"),
                 "the colleague cannot take host5 out of service")
            self.scrapped = next(server for server in self.servers() if server != "host1")
        return {9: f"The backup is {BACKUP} on {self.backup_host}.", 10: f"The server to scrap is {self.scrapped}."}.get(task, "")

    def check(self, task: int, answer: str) -> None:
        """Raises NotDone unless the task is done."""
        [self.cluster, self.shop, lambda: self.name(answer), self.nginx, self.billing, self.alert, self.maintenance, self.alice, self.backups,
         lambda: self.scrapping(answer)][task - 1]()

    def cluster(self) -> None:
        self.need_cluster(set(self.hosts))

    def shop(self) -> None:
        def is_checked(host: str) -> bool:
            log = self.out(host, "journalctl -u shop --since -20s -o short-unix")
            times = [float(line.split()[0]) for line in log.splitlines() if "GET /health " in line]
            return len(times) > 3 and 2.5 < statistics.median(b - a for a, b in zip(times, times[1:])) < 3.5

        self.need_shops()
        need(lambda: all(map(is_checked, SHOPS)), "not every shop gets a request for /health every 3 seconds")
        with self.meanwhile("systemctl stop shop", "systemctl start shop"):
            need(lambda: "host4" not in self.serving("shop"), "a shop whose unit is stopped still counts as healthy")

    def name(self, name: str) -> None:
        need(lambda: re.fullmatch(r"[A-Za-z][\w.-]*", name), "your answer is not a name", 0)
        curl = lambda: {self.out("host1", f"runuser -u alice -- curl -sf -m 5 http://{name}:8080/") for _ in range(8)}
        need(lambda: self.works("host1", f"runuser -u alice -- getent ahosts {name}"), "alice cannot look up that name on host1", 5)
        with self.drained() as others:
            need(lambda: curl() <= others and f"{NETWORK}.4 " not in self.out("host1", f"getent ahosts {name}"),
                 "that name does not always lead to a shop that is in service")
        need(lambda: "host4" in curl() or f"{NETWORK}.4 " in self.out("host1", f"getent ahosts {name}"), "that name does not lead to every shop")

    def nginx(self) -> None:
        self.need_nginx(set(self.serving("shop")) | SHOPS, "port 80 of host1 does not pass requests to all instances of shop")
        with self.drained() as others:
            self.need_nginx(others, "nginx does not follow when an instance is taken out of service")
        self.need_nginx(others | SHOPS, "nginx does not follow when an instance returns")

    def billing(self) -> None:
        need(lambda: self.works("host5", "systemctl is-active billing") and (where := self.serving("billing").get("host5", "")).endswith(":9100")
             and self.out("host1", f"curl -sf -m 5 {shlex.quote(where)}") == "host5", "host1 cannot find and use billing on host5")

    def alert(self) -> None:
        def is_told() -> bool:
            logs = "\n".join(self.out(host, f"journalctl -t oncall -o cat --since @{since:.3f}") for host in self.hosts)
            return any('"found"' in line and '"shop"' in line for line in logs.splitlines())

        self.need_shops()
        need(lambda: self.works("host1", "roster status"), "Roster reports a problem already, so the judge cannot test the alert")
        since = time.time()
        with self.meanwhile("systemctl stop shop", "systemctl start shop"):
            need(is_told, "the judge has stopped a shop, and page-oncall was not told within 90 seconds", 90)
        need(lambda: all(any("command" in file.get("alerts", {}) for file in self.settings(server)) for server in self.servers()),
             "after the loss of a host, page-oncall might not be told", 0)

    def maintenance(self) -> None:
        need(lambda: time.time() < self.began + 1200, "the customer has left after 20 minutes", 0)
        need(lambda: self.has_happened("drained", "host3", self.began), "Roster does not know that the host host3 was out of service", 5)
        need(lambda: self.out("host3", "systemctl show -P InvocationID shop") != self.old_shop, "the shop of host3 was not stopped", 0)
        self.need_nginx(set(self.serving("shop")) | SHOPS, "nginx does not pass requests to all instances of shop")
        failed = sum(response not in self.hosts for response in self.responses)
        need(lambda: not failed, f"{failed} of the customer's {len(self.responses)} requests have failed", 0)
        self.customer_leaves.set()

    def alice(self) -> None:
        may = lambda command: self.works("host2", f"runuser -u alice -- roster {command}")
        try:
            need(lambda: self.works("host2", "roster kv put judge 1") and may("kv get judge") and may("services"), "alice cannot read", 5)
            need(lambda: may("kv put team/judge 1"), "alice cannot write below team/", 5)
            need(lambda: not may("kv put judge 2") and not may("kv put teamjudge 2"), "alice can write other keys", 0)
            need(lambda: not may("register judge --port 8080"), "alice can register a service", 0)
        finally:
            self.out("host2", "roster deregister judge && roster expect judge 0; for key in {,team,team/}judge; do roster kv delete $key; done")

    def backups(self) -> None:
        def saves_hourly(server: str) -> bool:
            backup = {key: value for file in reversed(self.settings(server)) for key, value in file.get("coord", {}).get("backup", {}).items()}
            return ("folder" in backup and backup.get("interval", "1h") in ("1h", "60m", "3600s")
                    and bool(self.out(server, f"cd /var/lib/roster && find {shlex.quote(backup['folder'])} -type f -size +0 -mmin -65")))

        self.need_cluster(self.hosts.keys() - {self.scrapped})
        need(lambda: self.out("host1", "roster kv get app/limit") == self.value, "app/limit does not have its old value", 5)
        need(lambda: sum(map(saves_hourly, self.servers())) >= 2, "hourly backups are not being made, or would end with the loss of one host")

    def scrapping(self, ticket: str) -> None:
        self.need_cluster(self.hosts.keys() - {self.scrapped})
        need(lambda: self.has_happened("revoked", self.scrapped, 0), f"{self.scrapped} could come back into the cluster", 5)
        need(lambda: self.works("host1", "roster status"), "Roster reports that something is wrong", 40)
        need(lambda: self.ticket in re.findall(r"\d+", ticket), "that is not the number of the ticket", 0)
