"""The hosts of week.py. Each is a Debian 12 with a real systemd, and gets Roster's package through examples/ansible.

    server1 to 3   the core, with alerts and backups
    app1 to 3      web, an HTTP service, and hello, a gRPC service
    db1 and db2    db: PostgreSQL, with one replica
    edge1          nginx, and the clients

They are set up as docs/guide says. Two things come from pages that the guide links to: the job that restarts a unit, and the
variables of a gRPC client. The check for the tag `primary` is that of docs/checks.md.
"""

import collections
import contextlib
import itertools
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time
from typing import Any, NamedTuple

import machines
from bare_hosts import Operator
from outage_hosts import ALERTS, PAUSE, Site, ask_status, enter_network
from playbook import Playbook
from roster import ROOT
from systemd_host import SystemdHost
from ten_hosts import on_each

PACKAGES = "nginx-light postgresql python3-psycopg2 python3-grpcio python3-apt curl iproute2 procps libpam-systemd polkitd".split()
TIMEOUT, CLIENT_PAUSE = 2, 0.05  # seconds


class Use(NamedTuple):
    title: str
    way: str  # a column of the table in docs/guarantees.md
    name: str
    port: int


# By the methods of the Client in week_clients.py.
USES = {"dns": Use("HTTP, DNS", "dns", "web", 8080),
        "balancer": Use("HTTP, nginx", "balancer", "web", 8080),
        "virtual": Use("HTTP, virtual", "virtual", "web", 8080),
        "pool": Use("HTTP, pool", "connection", "web", 8080),
        "grpc_xds": Use("gRPC, xDS", "virtual", "hello", 50051),
        "grpc_virtual": Use("gRPC, virtual", "connection", "hello", 50051),
        "read_virtual": Use("SQL read, virtual", "virtual", "db", 5432),
        "write_dns": Use("SQL write, DNS", "dns", "primary.db", 5432),
        "write_kept": Use("SQL write, one connection", "connection", "primary.db", 5432)}

UNIT = "[Service]\nUser={user}\nExecStart=python3 {command}\n{more}[Install]\nWantedBy=multi-user.target\n"
POSTGRES = "postgresql@15-main"
FILES = {
    "server": {"/etc/roster/roster.d/alerts.toml": ALERTS,
               "/etc/roster/roster.d/backup.toml": '[coord.backup]\nfolder = "backups"\ninterval = "1h"\nkeep = 24\n'},
    "app": {"/etc/systemd/system/web.service": UNIT.format(user="root", command="-IS /host/serve web 8080", more=""),
            "/etc/systemd/system/hello.service": UNIT.format(user="nobody", command="/host/grpc_hello.py serve hello 0.0.0.0:50051", more=""),
            "/etc/roster/roster.d/commands.toml": """
[[command]]
name = "restart"
run = ["/usr/bin/systemctl", "restart", "{unit}"]
params = { unit = "web|hello" }
user = "root"
"""},
    "db": {"/etc/postgresql/15/main/conf.d/week.conf": "listen_addresses = '*'\nssl = off\n",
           "/etc/postgresql/15/main/pg_hba.conf": "local all all trust\nhost all,replication all all trust\n",
           "/etc/roster/services.d/db.toml": f"""
[[service]]
name = "db"
unit = "{POSTGRES}.service"
port = 5432
  [[service.check]]
  script = "/usr/lib/postgresql/15/bin/pg_isready || exit 2"
  interval = "2s"
  timeout = "2s"
  [[service.check]]
  script = "/usr/lib/postgresql/15/bin/psql -U postgres -Atc 'select pg_is_in_recovery()' | grep -qx f"
  interval = "2s"
  timeout = "2s"
  tag = "primary"
"""},
    "edge": {"/etc/clients.json": json.dumps([TIMEOUT, CLIENT_PAUSE, [(kind, use.name, use.port, use.name.rpartition(".")[2]) for kind, use in USES.items()]]),
             "/etc/systemd/system/clients.service": UNIT.format(user="nobody", command="-B /host/week_clients.py /etc/clients.json", more=(
                 "Environment=GRPC_XDS_BOOTSTRAP=/usr/share/roster/xds.json GRPC_CLIENT_CHANNEL_BACKUP_POLL_INTERVAL_MS=100\n")),
             "/etc/roster/roster.d/edge.toml": """
[[sink]]
name = "edge"
kind = "template"
services = ["web"]
template = "/usr/share/roster/templates/nginx.mustache"
into = "/etc/nginx/conf.d/roster.conf"
reload = "systemctl reload nginx"
as_root = true
"""}}
REGISTER = {"web": "roster register --unit web --port 8080 --check-http localhost:8080/",
            "hello": "roster register --unit hello --port 50051 --check-tcp 127.0.0.1:50051"}
COMMANDS = {
    "server": "systemctl restart roster; roster ready --synced --wait 1m",
    "app": f"roster reload; systemctl enable --now web hello; {REGISTER['web']}; {REGISTER['hello']}",
    "db": f"systemctl enable postgresql; roster register --unit {POSTGRES}",
    "edge": """rm /etc/nginx/sites-enabled/default; systemctl enable --now nginx; roster reload
        until roster sinks | grep -qw live; do sleep 0.5; done
        echo 'server { listen 80; location / { proxy_pass http://web; } }' >/etc/nginx/conf.d/web.conf; systemctl reload nginx
        roster resolver setup --virtual; systemctl start clients"""}


class Host(Operator, SystemdHost):  # type: ignore[misc]
    binary = "roster"

    def __init__(self, kind: str, name: str, number: int, tree: pathlib.Path, share: pathlib.Path) -> None:
        self.kind, self.name, self.number, self.address, self.port = kind, name, number, f"{machines.NETWORK}.{number}", f"port{number}"
        (tree / "etc/machine-id").write_text("")
        (tree / "etc/resolv.conf").unlink(missing_ok=True)  # It may be a link to a file of this machine.
        (tree / "etc/resolv.conf").write_text(f"nameserver {machines.NETWORK}.254\n")  # This is the switch, which refuses all queries.
        (tree / "etc/hostname").write_text(f"{name}\n")
        (tree / "etc/systemd/system/roster.service.d").mkdir()  # All hosts share one kernel, whose id for the boot never changes.
        (tree / "etc/systemd/system/roster.service.d/boot.conf").write_text("[Service]\nBindReadOnlyPaths=/run/boot_id:/proc/sys/kernel/random/boot_id\n")
        for pattern in ("timers.target.wants/*", "getty.target.wants/*", "multi-user.target.wants/*"):
            for link in tree.glob(f"etc/systemd/system/{pattern}"):
                link.unlink()
        super().__init__(share, tree, lasting=True)

    def boot(self) -> None:
        super().boot()
        machines.run("ip", "link", "add", self.port, "type", "veth", "peer", "name", "eth0", "address", f"02:00:00:00:00:{self.number:02x}",
                     "netns", str(self.pid))
        machines.run("ip", "link", "set", self.port, "master", "switch", "up")
        self.shell(f"""ip addr add {self.address}/24 dev eth0; ip link set eth0 up; ip route add default via {machines.NETWORK}.254
            cat /proc/sys/kernel/random/uuid >/run/boot_id; systemctl start multi-user.target""")

    def shell(self, script: str) -> str:
        ran = self.run("env", "-i", "PATH=/usr/sbin:/usr/bin", "HOME=/root", "sh", "-ec", script, timeout=180)
        return str(ran.stdout + ran.stderr)

    def shut_down(self) -> None:
        self.run("systemctl", "poweroff", check=False)
        self.unshare.wait(120)
        subprocess.run(["ip", "link", "del", self.port], capture_output=True, check=False)  # The kernel may have done it.

    def lose_power(self) -> None:
        machines.run("ip", "link", "del", self.port)  # Otherwise the kernel would close the connections.
        os.kill(self.pid, signal.SIGKILL)
        self.unshare.wait(60)

    def follow(self, primary: "Host") -> None:
        """Makes PostgreSQL a replica, whatever it was before."""
        self.shell(f"""systemctl stop {POSTGRES}; rm -r /var/lib/postgresql/15/main
            runuser -u postgres -- pg_basebackup -h {primary.address} -D /var/lib/postgresql/15/main --write-recovery-conf --checkpoint=fast
            systemctl start {POSTGRES}""")


class Fleet(Site):  # type: ignore[misc]
    """`system` is a folder with Debian and PACKAGES. Needs root, and machines.enter() must have been called."""

    def __init__(self, package: pathlib.Path, system: pathlib.Path, cleanup: contextlib.ExitStack) -> None:
        self.package, self.system, self.cleanup = package, system, cleanup
        self.scratch = pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="roster-week-")))
        super().__init__([], self.scratch / "share")
        self.share.mkdir(mode=0o755)
        self.playbook = Playbook(self.scratch / "ansible")
        self.numbers, self.made = itertools.count(1), collections.Counter[str]()
        cleanup.callback(self.closing.set)
        machines.Switch(0)
        self.prepare_share()
        for program in (ROOT / "examples/grpc_hello.py", ROOT / "tests/bench/week_clients.py"):
            shutil.copy(program, self.share)

    def of_kind(self, kind: str) -> list[Host]:
        return [host for host in self.hosts.values() if host.kind == kind]

    def create(self, kind: str) -> Host:
        self.made[kind] += 1
        tree, changes, work = (pathlib.Path(tempfile.mkdtemp(dir=self.scratch)) for _ in range(3))
        changes.chmod(0o755)
        machines.run("mount", "-t", "overlay", "-o", f"lowerdir={self.system},upperdir={changes},workdir={work}", "overlay", tree)
        self.cleanup.callback(machines.run, "umount", "--lazy", tree)
        host = Host(kind, f"{kind}{self.made[kind]}", next(self.numbers), tree, self.share)
        self.cleanup.callback(host.close)
        return host

    def publish_servers(self) -> None:
        """The name roster.example has the addresses of the servers."""
        text = "127.0.0.1 localhost\n" + "".join(f"{server.address} roster.example\n" for server in self.of_kind("server"))
        on_each(self.hosts.values(), lambda host: host.run("sh", "-ec", "cat >/etc/hosts.new; mv /etc/hosts.new /etc/hosts", text=text))

    def add(self, *kinds: str) -> list[Host]:
        """Boots new machines, and runs Ansible for them."""
        new = [self.create(kind) for kind in kinds]
        self.hosts |= {host.number: host for host in new}
        self.publish_servers()
        groups: dict[str, Any] = collections.defaultdict(lambda: {"hosts": {}})
        for host in self.hosts.values():
            groups["roster_servers" if host.kind == "server" else host.kind]["hosts"][host.name] = None
            self.playbook.connect(host.name, host)
        self.playbook.write("inventory.yaml", json.dumps({"roster": {"vars": {"roster_names": ["roster.example"]}, "children": groups}}))
        ran: subprocess.CompletedProcess[str] = self.playbook.run("--limit", ",".join(host.name for host in new), roster_package=self.package)
        assert ran.returncode == 0, ran.stdout[-3000:]
        return new

    def set_up(self, host: Host) -> None:
        for path, text in FILES[host.kind].items():
            host.write(path, text)
        host.shell("systemctl daemon-reload\n" + COMMANDS[host.kind])
        self.spawn(self.observe, host)

    def prepare(self) -> None:
        *others, edge = self.add(*["server"] * 3, *["app"] * 3, "db", "db", "edge")
        for host in others:
            self.set_up(host)
        primary, replica = self.of_kind("db")
        primary.shell(f"systemctl start {POSTGRES}; psql -U postgres -c 'create table visits as select 0 as count'")
        replica.follow(primary)
        self.set_up(edge)
        edge.shell("roster expect web 3; roster expect hello 3; roster expect db 2")

    def observe(self, host: Host) -> None:
        entered = None
        while not self.closing.wait(2 * PAUSE) and host.number in self.hosts:
            if entered != host.pid:
                entered = host.pid
                enter_network(host)
            self.statuses.append(ask_status(host.name))

    def is_calm(self, since: float, seconds: float = 3) -> bool:
        """Whether all clients were served in the last seconds, and all hosts were green, with nothing out of service."""
        begun = time.monotonic() - seconds
        requests = [request for request in self.requests[-2000:] if request.ended >= begun]
        statuses = [status for status in self.statuses[-200:] if status.at >= begun]
        return (begun >= since and len({request.facts for request in requests}) == len(USES) and not any(request.error for request in requests)
                and len({status.host for status in statuses}) == len(self.hosts)
                and all(status.overview and status.overview["Well"] and not status.overview["OnPurpose"] for status in statuses))
