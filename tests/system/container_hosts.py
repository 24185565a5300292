"""A private host with Docker or Podman, whose packaged agent follows the engine through the root helper.

    host = self.enterContext(ContainerHost(engines.Docker()))
    host.start("web1", "--publish=80", "--label=roster.name=web")
    host.await_states("web", {"web1": "passing"})
"""

import contextlib
import json
import re
import subprocess
import tarfile

import needs
from roster import wait_until
from systemd_host import install, settle

ADDRESS = "10.77.0.1"
SOCKETS = {"docker": "/var/run/docker.sock", "podman": "/run/podman/podman.sock"}
ROSTER = "/host/usr/local/bin/roster"
# Answers with its host name. As the first process it ignores SIGTERM.
SERVE = "hostname >/index.html; exec httpd -f -p 80"


def pack_busybox(file):
    """Writes the files of an image that has only BusyBox."""
    busybox = next(needs.unpacked("busybox").glob("**/bin/busybox"))
    libraries = re.findall(r"/\S+", subprocess.run(["ldd", busybox], capture_output=True, text=True, check=True).stdout)
    with tarfile.open(file, "w", dereference=True) as archive:
        archive.add(busybox, "bin/busybox")
        for library in libraries:
            archive.add(library)
        for command in ("cat", "hostname", "httpd", "nc", "rm", "sh", "sleep", "tail", "touch", "wget"):
            link = tarfile.TarInfo(f"bin/{command}")
            link.type, link.linkname = tarfile.SYMTYPE, "busybox"
            archive.addfile(link)


class ContainerHost(contextlib.ExitStack):
    """The engine has the image `app`, with BusyBox. The agent runs after configure()."""

    def __init__(self, engine):
        super().__init__()
        self.engine, self.socket, self.settings = engine, SOCKETS[engine.name], None

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            engine = stack.enter_context(self.engine)
            self.run = engine.host.run
            self.run("sh", "-ec", f"ip link add lan type bridge; ip address add {ADDRESS}/24 dev lan; ip link set lan up")
            pack_busybox(engine.share / "app.tar")
            engine.run("import", "--change", "ENV PATH=/bin", "/host/app.tar", "app")
            install(engine.share)
            settle(engine.host, engine.share)
            self.run("systemctl", "start", "roster-host.socket", *["podman.socket"] * (engine.name == "podman"))
            self.push(stack.pop_all())
        return self

    def configure(self, settings="", host=f'address = "{ADDRESS}"'):
        """Makes sure that the agent runs with these further lines in [containers], and before it."""
        if (settings, host) != self.settings:
            self.engine.host.write("/etc/roster/roster.toml",
                                   f'node = "host1"\n{host}\n[containers]\nsocket = "{self.socket}"\n{settings}\n')
            self.settings = settings, host
            self.run("systemctl", "restart", "roster")
        self.run("systemctl", "start", "roster")
        self.run(ROSTER, "ready", "--wait", "1m")

    # --- containers

    def start(self, name, *options, script=SERVE):
        """Starts a container, and returns its id."""
        return self.engine.run("run", "--detach", f"--name={name}", f"--hostname={name}", *options, "app", "sh", "-c", script).stdout.strip()

    def inspect(self, name):
        return json.loads(self.engine.run("inspect", name).stdout)[0]

    def published(self, name, port="80/tcp"):
        return int(self.inspect(name)["NetworkSettings"]["Ports"][port][0]["HostPort"])

    def remove(self, *names):
        if self.engine.name != "podman":
            self.engine.run("rm", "--force", *names)
            return
        # Podman fails if a container ends by itself just before it is killed.
        for is_last in (False, False, True):
            if self.engine.run("rm", "--force", "--ignore", "--time=0", *names, check=is_last).returncode == 0:
                return

    def remove_all(self):
        if containers := self.engine.run("ps", "--all", "--quiet").stdout.split():
            self.remove(*containers)

    # --- what clients see

    def fetch(self, *arguments):
        """Returns the body of a successful reply, or nothing."""
        return self.run("curl", "--silent", "--fail", "--max-time", "5", *arguments, check=False).stdout.strip()

    def get(self, path):
        return json.loads(self.fetch(f"127.0.0.1:8500/v1/{path}") or "null")

    def instances(self, service):
        return {entry["Service"]["ID"]: entry for entry in self.get(f"health/service/{service}") or []}

    def states(self, service):
        """Returns "passing" or "critical" for each instance."""
        return {name: "passing" if all(check["Status"] == "passing" for check in entry["Checks"]) else "critical"
                for name, entry in self.instances(service).items()}

    def await_states(self, service, expected):
        await_equal(f"the instances of {service}", lambda: self.states(service), expected)

    def check(self, service, instance):
        """Returns the check that has the container's state, or nothing."""
        checks = self.instances(service).get(instance, {}).get("Checks", [])
        return next((check for check in checks if check["CheckID"] == f"container:{instance}"), {})

    def endpoints(self, service):
        """Returns the addresses and ports of the passing instances."""
        return {(entry["Service"]["Address"] or entry["Node"]["Address"], entry["Service"]["Port"])
                for entry in self.get(f"health/service/{service}?passing") or []}

    def await_endpoints(self, service, *expected):
        await_equal(f"the endpoints of {service}", lambda: self.endpoints(service), set(expected))

    def dns_ports(self, service):
        answer = self.run("dig", "+short", "@127.0.0.1", "-p", "8600", f"{service}.service.roster.internal", "SRV").stdout
        return {int(line.split()[2]) for line in answer.splitlines()}

    def services(self):
        return set(self.get("catalog/services") or []) - {"consul", "roster"}

    def index(self, service):
        """Returns when the only instance was last written. The index of the reply would also count the changes of its host."""
        entry, = self.instances(service).values()
        return entry["Service"]["ModifyIndex"]

    def status(self):
        return status_lines(json.loads(self.run(ROSTER, "status", "--json", check=False).stdout))

    def problems(self, name):
        return [line for line in self.status() if line.get("Problem") == name]


def status_lines(status):
    return [line for section in ("Wrong", "OnPurpose", "Soon", "Notices") for line in status[section]]


def await_equal(what, read, expected, seconds=10):
    """Like wait_until(), but a failure shows the last value."""
    seen = [None]

    def is_equal():
        seen[0] = read()
        return seen[0] == expected

    try:
        wait_until(what, is_equal, seconds, every=0.05)
    except AssertionError as error:
        raise AssertionError(f"{error}: {seen[0]!r} instead of {expected!r}") from None
