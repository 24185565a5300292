"""Five hosts with a real systemd and seven services. Clients on two hosts use them all the time: by DNS, through nginx and by virtual addresses.

    host1   server, clients
    host2   server            web       shop  db  store
    host3   server            web  api            store  mq
    host4           clients   web
    host5                          api  shop             mq  billing

`store` has a primary. `mq` has a named port and UDP. Both have clients with pools. Only host4 can reboot.
The clients are in outage_clients.py. Observers are threads of this process that have entered a host's network. All that they see is recorded.
"""

import contextlib
import ctypes
import datetime
import json
import os
import pathlib
import select
import shutil
import socket
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

import machines
import outage_clients
from installed_hosts import InstalledHost, form_cluster, installed_hosts
from isolation import CLONE_NEWNET
from outage_judge import Alert, Request, Status, describe_overview
from roster import PATIENCE, wait_until
from ten_hosts import on_each

ROSTER = InstalledHost.binary
TIMEOUT = 2 * PATIENCE  # of a request, and of a check
PAUSE = 0.25  # between two requests of a client
CLIENTS = (1, 4)
LASTING = 4  # Its root is on the machine's disk, so nothing may fill it.
ADMIN_PORT = 9087  # the named port of mq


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
STORE = FILE.replace("}}]", f'''}}}},
         {{{{ http = "http://127.0.0.1:{{port}}/primary", interval = "1s", timeout = "{TIMEOUT:g}s", tag = "primary" }}}}]''')
NAMED_PORTS = f'ports = [{{{{ name = "main", port = {{port}}, default = true }}}}, {{{{ name = "admin", port = {ADMIN_PORT} }}}}]\n'
MQ = FILE.replace("port = {port}\n", NAMED_PORTS) + 'meta = {{ dns-none-healthy = "all" }}\n'
SERVICES = {
    "web": Service(8081, (2, 3, 4), START + DRAIN, FILE),
    "api": Service(8082, (3, 5), START + DRAIN + AGAIN + "[X-Roster]\nPort={port}\nCheck=http://127.0.0.1:{port}/\n"),
    "shop": Service(8083, (2, 5), START.replace("=", f"={ROSTER} run --name shop --port {{port}} --check-tcp :{{port}} --interval 1s "
                                                     "--env COLOR=shop/color -- ") + "KillMode=mixed\n"),
    "db": Service(8084, (2,), START + DRAIN + AGAIN, FILE),
    "billing": Service(8085, (5,), START + DRAIN + "[X-Roster]\nPort={port}\n"),
    "store": Service(8086, (2, 3), START + DRAIN, STORE),
    "mq": Service(8087, (3, 5), START + DRAIN, MQ),
}
BALANCED = ("web", "api", "shop", "db")
SEVERAL = ("web", "api", "shop", "mq")  # They have several instances, so planned work must cost them no request.
YOUNG = ("billing",)  # Nothing expects it, so a notice is enough.
# The arguments of each Client in outage_clients.py.
USES = [(kind, "primary.store" if name == "store" else name, SERVICES[name].port, name)
        for kind, names in {"dns": SERVICES, "balancer": BALANCED, "virtual": ("web", "api", "db", "store"), "pool": ("store", "mq"), "udp": ("mq",)}.items()
        for name in names] + [("virtual", "mq", ADMIN_PORT, "admin")]

# Like most programs, it does not listen at once, and SIGTERM ends it at once. Files in /run make it misbehave. /host/primary names a host.
SERVE = f"""
import contextlib, os, socket, sys, threading, time
name, port = sys.argv[1], int(sys.argv[2])

def has(mode):
    return os.path.exists(f"/run/{{name}}.{{mode}}")

def answer(client, body):
    with client, contextlib.suppress(OSError):
        while request := client.recv(4096):
            if has("slow") and b" /primary " in request:
                continue
            with open("/host/primary") as file:
                fails = has("ill") or (b" /primary " in request and file.read() != socket.gethostname())
            keeps = b"Pool:" in request and not has("closing")
            client.sendall(f"HTTP/1.0 {{503 if fails else 200}} -\\r\\nConnection: {{'keep-alive' if keeps else 'close'}}\\r\\n"
                           f"Content-Length: {{len(body)}}\\r\\n\\r\\n{{body}}".encode())
            if not keeps:
                return

def serve(server, body):
    while True:
        threading.Thread(target=answer, args=[server.accept()[0], body]).start()

def serve_udp(server):
    while True:
        server.sendto(name.encode(), server.recvfrom(100)[1])

with open(f"/run/{{name}}.pid", "w") as file:
    print(os.getpid(), file=file)
time.sleep(0.5)
if has("broken") or os.environ.get("COLOR") == "bad":
    sys.exit(3)
if name == "mq":
    udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.bind(("", port))
    threading.Thread(target=serve_udp, args=[udp]).start()
    if not has("plain"):
        threading.Thread(target=serve, args=[socket.create_server(("", {ADMIN_PORT})), "admin"]).start()
serve(socket.create_server(("127.0.0.1" if has("loopback") else "", port)), name)
"""
ALERTS = """
[alerts]
command = ["/bin/sh", "-c", 'printf "%s\\n" "$(cat)" >/host/alerts']
"""
CONFIG = ALERTS + """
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
FOR_CLIENTS = f"""
[connections]
close_hung = "3s"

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


def enter_network(host: InstalledHost) -> None:
    """Moves this thread, and the programs that it will start, into the host's network."""
    with open(f"/proc/{host.pid}/ns/net") as network:
        assert ctypes.CDLL(None).setns(network.fileno(), CLONE_NEWNET) == 0


def ask_status(host: str) -> Status:
    """Without an index, as `roster status` asks, the agent first examines its host. That costs time, so it only confirms a lost core."""
    overview = None
    with contextlib.suppress(OSError):
        for query in ("?index=1&wait=1ms", ""):
            code, body = outage_clients.get("127.0.0.1", 8500, f"/v1/roster/overview{query}", TIMEOUT + 5)
            answer = json.loads(body) if code == "200" else None
            if answer is None or answer["Core"]["Reachable"]:
                break
        overview = answer
    return Status(time.monotonic(), host, overview)


class Site:
    def __init__(self, hosts: list[InstalledHost], share: pathlib.Path) -> None:
        self.hosts, self.share = {host.number: host for host in hosts}, share
        self.requests: list[Request] = []
        self.statuses: list[Status] = []
        self.alerts: list[Alert] = []
        self.threads: list[threading.Thread] = []
        self.closing = threading.Event()

    def prepare_share(self) -> None:
        """Gives the hosts their programs, and begins to record the requests and the alerts."""
        (self.share / "serve").write_text(SERVE)
        shutil.copy(outage_clients.__file__, self.share)
        self.promote(f"host{SERVICES['store'].hosts[0]}")
        os.mkfifo(self.share / "alerts")
        reports = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        reports.bind(str(self.share / "requests"))
        for name in "alerts", "requests":
            (self.share / name).chmod(0o666)
        self.spawn(self.read_alerts, os.open(self.share / "alerts", os.O_RDWR))
        self.spawn(self.read_requests, reports)

    def prepare(self) -> None:
        self.prepare_share()
        self.hosts[1].roster("kv", "put", "shop/color", "blue")
        on_each(self.hosts.values(), self.prepare_host)
        on_each([self.hosts[number] for number in CLIENTS], self.prepare_clients)
        for host in self.hosts.values():
            self.spawn(self.observe, host)

    def promote(self, primary: str) -> None:
        """Makes the instance of `store` on the host of that name the primary, and no other."""
        (self.share / "primary.new").write_text(primary)
        (self.share / "primary.new").replace(self.share / "primary")

    @staticmethod
    def units_of(host: InstalledHost) -> list[str]:
        return [name for name, service in SERVICES.items() if host.number in service.hosts]

    @staticmethod
    def install(host: InstalledHost, names: Iterable[str]) -> None:
        for name in names:
            port, _, unit, file = SERVICES[name]
            host.write(f"/etc/systemd/system/{name}.service",
                       "[Unit]\nStartLimitIntervalSec=0\nAfter=roster.service\n[Service]\n" + unit.format(name=name, port=port))
            if file:
                host.write(f"/etc/roster/services.d/{name}.toml", file.format(name=name, port=port))

    def prepare_host(self, host: InstalledHost) -> None:
        units = self.units_of(host)
        self.install(host, units)
        files = {"/etc/systemd/system/roster.service.d/killed.conf": "[Service]\nRestartPreventExitStatus=SIGKILL\n",
                 "/etc/roster/roster.d/site.toml": CONFIG + (FILES if "web" in units else "") + (FOR_CLIENTS if host.number in CLIENTS else "")}
        if host.number in CLIENTS:
            units.append("nginx")
            files |= {"/etc/nginx/nginx.conf": NGINX, "/etc/nginx/upstreams.conf": "", "/etc/resolv.conf": "",
                      "/etc/roster/nginx.mustache": (self.share / "usr/local/share/roster/templates/nginx.mustache").read_text(),
                      "/etc/clients.json": json.dumps([host.name, TIMEOUT, PAUSE, USES]),
                      "/etc/systemd/system/clients.service": "[Service]\nUser=nobody\nExecStart=python3 -IS /host/outage_clients.py /etc/clients.json\n"}
        for path, text in files.items():
            host.write(path, text)
        host.run("sh", "-ec", f"""mkdir -p /etc/web /var/log/nginx /var/lib/nginx
            systemctl add-wants test.target roster-host.socket
            systemctl daemon-reload
            systemctl start roster-host.socket {" ".join(units)}
            {ROSTER} reload""")

    @staticmethod
    def prepare_clients(host: InstalledHost) -> None:
        """The host's root control group, to which the hook is attached, is a group that systemd-host has made for it."""
        host.roster("resolver", "setup", "--virtual")
        host.run("systemctl", "start", "clients")

    @contextlib.contextmanager
    def switched_off(self) -> Iterator[None]:
        """Shuts the host that can reboot down, and boots it after the block."""
        host = self.hosts[LASTING]
        host.run("systemctl", "reboot", check=False)
        host.unshare.wait(60 * PATIENCE)
        machines.run("ip", "link", "del", f"port{host.number}")  # Its observer keeps the old network.
        try:
            yield
        finally:
            host.boot()
            host.plug_in()
            host.run("systemctl", "start", *self.units_of(host), "nginx", "clients")

    def spawn(self, work: Callable[..., None], *arguments: object) -> None:
        self.threads.append(threading.Thread(target=work, args=arguments, daemon=True))
        self.threads[-1].start()

    def observe(self, host: InstalledHost) -> None:
        entered = None
        while not self.closing.wait(PAUSE):
            if entered != host.pid:
                entered = host.pid
                enter_network(host)
            self.statuses.append(ask_status(host.name))

    def read_requests(self, reports: socket.socket) -> None:
        with reports:
            while not self.closing.is_set():
                if select.select([reports], [], [], PAUSE)[0]:
                    begun, ended, host, kind, name, error = json.loads(reports.recv(4096))
                    way = "connection" if kind in ("pool", "udp") else kind
                    self.requests.append(Request(begun, ended, host, way, name.rpartition(".")[2], error, facts=frozenset([f"client:{kind}"])))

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
        assert all(thread.is_alive() for thread in self.threads), "an observer has died"
        return {host.name: None for host in self.hosts.values()} | {status.host: status.overview for status in self.statuses[-100:] if status.at >= since}

    def timeline(self) -> list[str]:
        """Returns each failed request, alert and change of a host's status, with its time of day."""
        seen = [(request.begun, f"{request.host} {request.way} {request.service}: {request.error}") for request in self.requests if request.error]
        seen += [(alert.at, f"alert {alert.finding}") for alert in self.alerts]
        last: dict[str, str] = {}
        for status in self.statuses:
            if (text := describe_overview(status.overview)) != last.get(status.host):
                last[status.host] = text
                seen.append((status.at, f"{status.host} status: {text}"))
        return [f"{datetime.datetime.fromtimestamp(time.time() - time.monotonic() + at):%T.%f} {text}\n" for at, text in sorted(seen)]

    def is_whole(self) -> bool:
        """Whether all instances serve."""
        def serving(name: str) -> int:
            return len(json.loads(self.hosts[1].run("curl", "-s", f"localhost:8500/v1/health/service/{name}?passing").stdout))
        return all(serving(name) == len(service.hosts) for name, service in SERVICES.items())

    def is_calm(self, since: float, seconds: float = 1.5) -> bool:
        """Whether all clients were served in the last seconds, and all hosts were green, with nothing out of service."""
        begun = time.monotonic() - seconds
        requests = [request for request in self.requests[-1000:] if request.ended >= begun]
        overviews = [status.overview for status in self.statuses[-200:] if status.at >= begun] + list(self.latest(begun).values())
        return (begun >= since and len({(request[2:5], request.facts) for request in requests}) == len(CLIENTS) * len(USES)
                and not any(request.error for request in requests)
                and all(overview and overview["Well"] and not overview["OnPurpose"] for overview in overviews))


@contextlib.contextmanager
def running_site() -> Iterator[Site]:
    """Needs root, and machines.enter() must have been called."""
    with installed_hosts(5, [LASTING]) as hosts, contextlib.closing(Site(hosts, pathlib.Path(hosts[0].settings["SHARE"]))) as site:
        with contextlib.redirect_stdout(None):
            form_cluster(hosts)
        site.prepare()
        try:
            wait_until("all is well", lambda: site.is_calm(0) and site.is_whole(), 90, every=PAUSE)
        except AssertionError as error:
            raise AssertionError(f"{error}: {[request for request in site.requests[-50:] if request.error]} {site.latest(0)}") from None
        # Releases up to 0.3.0 lack this command. The judge then finds what follows from that.
        hosts[0].roster("expect", "web", "3", fails=None if hosts[0].roster("expect", "--help", fails=None).returncode else False)
        yield site
