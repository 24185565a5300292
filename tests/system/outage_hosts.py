"""Five hosts with a real systemd and five services. Clients on two hosts use them all the time, by DNS and through nginx.

    host1   server, clients
    host2   server            web  shop  db
    host3   server            web  api
    host4           clients   web
    host5                          api  shop  billing

Clients and observers are threads of this process that have entered a host's network. They record all that they see.
"""

import contextlib
import ctypes
import itertools
import json
import os
import pathlib
import select
import socket
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import machines
from installed_hosts import InstalledHost, form_cluster, installed_hosts
from isolation import CLONE_NEWNET
from outage_judge import NO_ADDRESS, Alert, Request, Status
from roster import PATIENCE, wait_until
from ten_hosts import on_each

ROSTER = InstalledHost.binary
TIMEOUT = 2 * PATIENCE  # of a request, and of a check
PAUSE = 0.25  # between two requests of a client
CLIENTS = (1, 4)


class Service(NamedTuple):
    port: int
    hosts: tuple[int, ...]
    unit: str
    file: str = ""  # in services.d


START = "ExecStart=python3 -IS /host/serve {name} {port}\n"
DRAIN = f"ExecStop=-+{ROSTER} drain --unit %n --stopping --wait {round(10 * PATIENCE)}s\n"
AGAIN = "Restart=on-failure\nRestartSec=1s\n"
FILE = f"""[[service]]
name = "{{name}}"
unit = "{{name}}.service"
port = {{port}}
check = [{{{{ http = "http://127.0.0.1:{{port}}/", interval = "1s", timeout = "{TIMEOUT:g}s" }}}}]
"""
SERVICES = {
    "web": Service(8081, (2, 3, 4), START + DRAIN, FILE),
    "api": Service(8082, (3, 5), START + DRAIN + AGAIN + "[X-Roster]\nPort={port}\nCheck=http://127.0.0.1:{port}/\n"),
    "shop": Service(8083, (2, 5), START.replace("=", f"={ROSTER} run --name shop --port {{port}} --check-tcp :{{port}} --interval 1s "
                                                     "--env COLOR=shop/color -- ") + "KillMode=mixed\n"),
    "db": Service(8084, (2,), START + DRAIN + AGAIN, FILE),
    "billing": Service(8085, (5,), START + DRAIN + "[X-Roster]\nPort={port}\n"),
}
BALANCED = ("web", "api", "shop", "db")
SEVERAL = ("web", "api", "shop")  # They have several instances, so planned work must cost them no request.
YOUNG = ("billing",)  # Nothing expects it, so a notice is enough.

# Like most programs, it does not listen at once, and SIGTERM ends it at once. Files in /run make it misbehave.
SERVE = """
import os, socket, sys, time
name, port = sys.argv[1:]
with open(f"/run/{name}.pid", "w") as file:
    print(os.getpid(), file=file)
time.sleep(0.5)
if os.path.exists(f"/run/{name}.broken"):
    sys.exit(3)
server = socket.create_server(("127.0.0.1" if os.path.exists(f"/run/{name}.loopback") else "", int(port)))
while True:
    with server.accept()[0] as client:
        try:
            if client.recv(4096):
                client.sendall(f"HTTP/1.0 200 OK\\r\\nContent-Length: {len(name)}\\r\\n\\r\\n{name}".encode())
        except OSError:
            pass
"""
CONFIG = """
[alerts]
command = ["/bin/sh", "-c", 'printf "%s\\n" "$(cat)" >/host/alerts']

[[command]]
name = "restart"
run = ["/usr/bin/systemctl", "restart", "{unit}"]
params = { unit = "web|api" }
user = "root"
recovery = "1m"
"""
FILES = """
[[files]]
set = "pages"
services = ["web"]
into = { "index.html" = "/etc/web/index.html" }
reload = ["/usr/bin/true"]
as_root = true

[[files]]
set = "settings"
services = ["web"]
into = { "web.conf" = "/etc/web/web.conf" }
reload = ["/usr/bin/systemctl", "restart", "web"]
timeout = "1m"
as_root = true
"""
SINK = f"""
[[sink]]
name = "nginx"
kind = "template"
services = {json.dumps(BALANCED)}
template = "/etc/roster/nginx.mustache"
into = "/etc/nginx/upstreams.conf"
reload = "systemctl reload nginx"
pid_file = "/run/nginx.pid"
wait_max = "1s"
as_root = true
"""
# It never tries another instance, so that no lost request is hidden.
NGINX = """
user www-data;
pid /run/nginx.pid;
error_log stderr crit;
events {}
http {
    access_log off;
    include upstreams.conf;
    server { listen 80; location / { proxy_pass http://$host; proxy_next_upstream off; proxy_connect_timeout %ds; proxy_read_timeout %ds; } }
}
""" % (TIMEOUT, TIMEOUT)


def get(address: str, port: int, path: str = "/", name: str = "localhost", timeout: float = TIMEOUT) -> tuple[str, bytes]:
    """Returns the status code and the body."""
    with socket.socket() as connection:
        connection.settimeout(timeout)
        connection.connect((address, port))
        connection.sendall(f"GET {path} HTTP/1.0\r\nHost: {name}\r\n\r\n".encode())
        head, _, body = b"".join(iter(lambda: connection.recv(65536), b"")).partition(b"\r\n\r\n")
    return head[9:12].decode(), body


def look_up(service: str) -> tuple[list[str], int]:
    """Returns the addresses in the local agent's answer, and their TTL."""
    labels = f"{service}.service.roster.internal.".split(".")
    query = b"\0\1\0\0\0\1\0\0\0\0\0\0" + b"".join(bytes([len(label)]) + label.encode() for label in labels) + b"\0\1\0\1"
    with socket.socket(type=socket.SOCK_DGRAM) as resolver:
        resolver.settimeout(TIMEOUT)
        resolver.connect(("127.0.0.1", 8600))
        resolver.send(query)
        answer = resolver.recv(4096)
    records = [answer[len(query) + 16 * place:] for place in range(answer[7])]  # Their names are pointers of two octets.
    return sorted(socket.inet_ntoa(record[12:16]) for record in records), int.from_bytes(records[0][6:10]) if records else 0


class Client:
    """Uses one service in one way. It keeps an answer for its TTL, takes the addresses in turn, and never tries a request again."""

    def __init__(self, host: str, way: str, service: str) -> None:
        self.host, self.way, self.service = host, way, service
        self.addresses: list[str] = []
        self.expires, self.turns = 0.0, itertools.count()

    def request(self) -> Request:
        begun = time.monotonic()
        error = self.use()
        return Request(begun, time.monotonic(), self.host, self.way, self.service, error)

    def use(self) -> str:
        asked = "nginx" if self.way == "balancer" else "lookup"
        try:
            if self.way == "balancer":
                code, body = get("127.0.0.1", 80, name=self.service)
            else:
                if (now := time.monotonic()) >= self.expires:
                    self.addresses, ttl = look_up(self.service)
                    self.expires = now + ttl
                if not self.addresses:
                    return NO_ADDRESS
                asked = self.addresses[next(self.turns) % len(self.addresses)]
                code, body = get(asked, SERVICES[self.service].port)
        except OSError as error:
            return f"{asked}: {error.strerror or error}"
        return "" if (code, body.decode()) == ("200", self.service) else f"{asked}: {code or 'empty response'}"


def ask_status(host: str) -> Status:
    """Without an index, as `roster status` asks, the agent first examines its host. That costs time, so it only confirms a lost core."""
    overview = None
    with contextlib.suppress(OSError):
        for query in ("?index=1&wait=1ms", ""):
            code, body = get("127.0.0.1", 8500, f"/v1/roster/overview{query}", timeout=TIMEOUT + 5)
            answer = json.loads(body) if code == "200" else None
            if answer is None or answer["Core"]["Reachable"]:
                break
        overview = answer
    return Status(time.monotonic(), host, overview)


class Site:
    def __init__(self, hosts: list[InstalledHost]) -> None:
        self.hosts = {host.number: host for host in hosts}
        self.share = pathlib.Path(hosts[0].settings["SHARE"])
        self.requests: list[Request] = []
        self.statuses: list[Status] = []
        self.alerts: list[Alert] = []
        self.threads: list[threading.Thread] = []
        self.closing = threading.Event()

    def prepare(self) -> None:
        (self.share / "serve").write_text(SERVE)
        os.mkfifo(self.share / "alerts")
        (self.share / "alerts").chmod(0o666)
        self.spawn(self.read_alerts, os.open(self.share / "alerts", os.O_RDWR))
        self.hosts[1].roster("kv", "put", "shop/color", "blue")
        on_each(self.hosts.values(), self.prepare_host)
        for number in self.hosts:
            self.repeat(number, lambda name=self.hosts[number].name: ask_status(name), self.statuses)
        for number in CLIENTS:
            for way, services in {"dns": SERVICES, "balancer": BALANCED}.items():
                for service in services:
                    self.repeat(number, Client(self.hosts[number].name, way, service).request, self.requests)

    def prepare_host(self, host: InstalledHost) -> None:
        units = [name for name, service in SERVICES.items() if host.number in service.hosts]
        files = {"/etc/systemd/system/roster.service.d/killed.conf": "[Service]\nRestartPreventExitStatus=SIGKILL\n",
                 "/etc/roster/roster.d/site.toml": CONFIG + (FILES if "web" in units else "") + (SINK if host.number in CLIENTS else "")}
        for name in units:
            port, _, unit, file = SERVICES[name]
            files[f"/etc/systemd/system/{name}.service"] = "[Unit]\nStartLimitIntervalSec=0\n[Service]\n" + unit.format(name=name, port=port)
            if file:
                files[f"/etc/roster/services.d/{name}.toml"] = file.format(name=name, port=port)
        if host.number in CLIENTS:
            units.append("nginx")
            files |= {"/etc/nginx/nginx.conf": NGINX, "/etc/nginx/upstreams.conf": "",
                      "/etc/roster/nginx.mustache": (self.share / "usr/local/share/roster/templates/nginx.mustache").read_text()}
        for path, text in files.items():
            host.write(path, text)
        host.run("sh", "-ec", f"""mkdir -p /etc/web /var/log/nginx /var/lib/nginx
            systemctl daemon-reload
            systemctl start roster-host.socket {" ".join(units)}
            {ROSTER} reload""")

    def spawn(self, work: Callable[..., None], *arguments: object) -> None:
        self.threads.append(threading.Thread(target=work, args=arguments, daemon=True))
        self.threads[-1].start()

    def repeat(self, number: int, observe: Callable[[], Any], record: list[Any]) -> None:
        def work() -> None:
            with open(f"/proc/{self.hosts[number].pid}/ns/net") as network:
                assert ctypes.CDLL(None).setns(network.fileno(), CLONE_NEWNET) == 0
            while not self.closing.wait(PAUSE):
                record.append(observe())
        self.spawn(work)

    def read_alerts(self, descriptor: int) -> None:
        with open(descriptor, "rb", buffering=0) as pipe:
            while not self.closing.is_set():
                if select.select([pipe], [], [], PAUSE)[0] and (line := pipe.readline().strip()):
                    self.alerts.append(Alert(time.monotonic(), json.loads(line)))

    def close(self) -> None:
        self.closing.set()
        for thread in self.threads:
            thread.join()
        for number in self.hosts:
            machines.run("ip", "link", "del", f"port{number}")  # The kernel would delete it too late for the next site.

    def latest(self, since: float) -> dict[str, dict[str, Any] | None]:
        """Returns the newest overview of each host; None if it has given none since then."""
        assert all(thread.is_alive() for thread in self.threads), "a client or an observer has died"
        return {host.name: None for host in self.hosts.values()} | {status.host: status.overview for status in self.statuses[-100:] if status.at >= since}

    def is_whole(self) -> bool:
        """Whether all instances serve."""
        def serving(name: str) -> int:
            return len(json.loads(self.hosts[1].run("curl", "-s", f"localhost:8500/v1/health/service/{name}?passing").stdout))
        return all(serving(name) == len(service.hosts) for name, service in SERVICES.items())

    def is_calm(self, since: float, seconds: float = 1.5) -> bool:
        """Whether all clients were served in the last seconds, and all hosts were green, with nothing out of service."""
        begun = time.monotonic() - seconds
        requests = [request for request in self.requests[-500:] if request.ended >= begun]
        overviews = [status.overview for status in self.statuses[-200:] if status.at >= begun] + list(self.latest(begun).values())
        return (begun >= since and len({request[2:5] for request in requests}) == len(CLIENTS) * (len(SERVICES) + len(BALANCED))
                and not any(request.error for request in requests)
                and all(overview and overview["Well"] and not overview["OnPurpose"] for overview in overviews))


@contextlib.contextmanager
def running_site() -> Iterator[Site]:
    """Needs root, and machines.enter() must have been called."""
    with installed_hosts(5) as hosts, contextlib.closing(Site(hosts)) as site:
        with contextlib.redirect_stdout(None):
            form_cluster(hosts)
        site.prepare()
        try:
            wait_until("all is well", lambda: site.is_calm(0) and site.is_whole(), 90, every=PAUSE)
        except AssertionError as error:
            raise AssertionError(f"{error}: {[request for request in site.requests[-20:] if request.error]} {site.latest(0)}") from None
        # Releases up to 0.3.0 lack this command. The judge then finds what follows from that.
        hosts[0].roster("expect", "web", "3", fails=None if hosts[0].roster("expect", "--help", fails=None).returncode else False)
        yield site
