"""A cluster in which programs on one host use the services `web` and `cache` on the others.

    host1                 clients
    host2, host3, host4   instances
    host5                 the core, and instances that move

Only host1 has `[connections]`. It has a control group of its own, and sees no other: its agent cannot affect the machine's programs.
Needs root, and private_host.enter() must have been called.
"""

import contextlib
import itertools
import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator

import machines
import private_host
from bare_hosts import Host
from roster import PATIENCE, wait_until
from ten_hosts import on_each

CONNECTIONS = "[connections]\nvirtual = true\nclose_dead = true\n"
CHECK_TIMEOUT = 2  # seconds
PORTS = {"web": 8080, "cache": 6379}
OWN_FILE_SYSTEMS = """
umount --lazy /sys
mount -t sysfs sysfs /sys
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount -t bpf bpf /sys/fs/bpf
mount -t tmpfs -o mode=755 tmpfs /run
echo ready
exec sleep infinity
"""
# After SIGTERM it closes its port, and ends each connection with the next response. So it never cuts a request.
WEB = r"""
import signal, socket, sys, threading
name, address, port = sys.argv[1:]
stopping = False

def serve(client):
    last = False
    with client, client.makefile("rb") as lines:
        for line in lines:
            last |= line == b"Connection: close\r\n"
            if line == b"\r\n":
                last |= stopping
                client.sendall(f"HTTP/1.1 200 OK\r\nContent-Length: {len(name)}\r\nConnection: {'close' if last else 'keep-alive'}\r\n\r\n{name}".encode())
                if last:
                    return

def stop(*_):
    global stopping
    stopping = True
    server.close()

server = socket.create_server((address, int(port)))
signal.signal(signal.SIGTERM, stop)
while not stopping:
    try:
        threading.Thread(target=serve, args=[server.accept()[0]]).start()
    except OSError:
        pass
"""


def control_groups() -> pathlib.Path:
    """Returns the machine's control groups of version 2."""
    groups = pathlib.Path("/sys/fs/cgroup")
    return groups if (groups / "cgroup.procs").exists() else groups / "unified"


def why_not() -> str:
    """Returns the reason to skip if root cannot have a ClientHost here, or else nothing."""
    return "" if os.access(control_groups() / "cgroup.procs", os.W_OK) else "needs control groups of version 2"


class ClientHost(Host):
    """A host with its own control group, /sys and /run. Removing the group also detaches its BPF programs."""

    def __init__(self, machine: machines.Machine, directory: pathlib.Path) -> None:
        super().__init__(machine, directory)
        self.network = ["nsenter", f"--net=/run/netns/{machine.namespace}"]
        self.group = pathlib.Path(tempfile.mkdtemp(prefix="roster-test-", dir=control_groups()))
        in_group = ["sh", "-ec", 'echo $$ >"$0/cgroup.procs"; exec "$@"', str(self.group)]
        self.holder = subprocess.Popen([*in_group, *self.network, "unshare", "--mount", "--cgroup", "sh", "-ec", OWN_FILE_SYSTEMS], stdout=subprocess.PIPE)
        self.inside = [*in_group, "nsenter", f"--target={self.holder.pid}", "--net", "--mount", "--cgroup"]
        assert self.holder.stdout
        with self.holder.stdout as said:
            if not said.readline():
                self.close()
                raise AssertionError("cannot make the namespaces of the clients' host")

    def resolve(self, name: str) -> list[str]:
        """Returns the addresses that programs get for a name."""
        return sorted({line.split()[0] for line in self.run("getent", "ahosts", name).stdout.splitlines()})

    def close(self) -> None:
        (self.group / "cgroup.kill").write_text("1")
        self.holder.wait()
        self.kill()
        wait_until("the clients' host has no processes", lambda: "populated 0" in (self.group / "cgroup.events").read_text())
        for group, _, _ in os.walk(self.group, topdown=False):
            os.rmdir(group)


class Instance:
    """The programs of some services on one host, registered without a check. Each answers with the instance's name."""

    numbers = itertools.count(1)

    def __init__(self, host: Host, ports: dict[str, int], address: str = "") -> None:
        self.host, self.ports, self.address = host, ports, address or host.address
        self.name = f"instance-{next(self.numbers)}"
        commands = {"web": [sys.executable, "-IS", "-c", WEB, self.name, self.address, str(ports.get("web"))],
                    "cache": ["redis-server", "--port", str(ports.get("cache")), "--save", "", "--protected-mode", "no", "--dir", str(host.directory)]}
        self.programs = [subprocess.Popen([*host.inside, *commands[service]], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for service in ports]
        for service, port in ports.items():
            wait_until(f"{service} listens on {host.name}", lambda: host.run("ss", "-Hltn", f"sport = {port}").stdout, every=0.05)
            if service == "cache":
                with socket.create_connection((self.address, port), 10 * PATIENCE) as redis:
                    redis.sendall(f"SET name {self.name}\r\n".encode())
                    assert redis.recv(100) == b"+OK\r\n"
            host.roster("register", "--name", service, "--port", str(port), "--address", self.address)

    def add_checks(self, checks: dict[str, dict[str, object]]) -> None:
        """Registers each service again, with a check that has the times of the manual's recipe."""
        for service, port in self.ports.items():
            file = self.host.directory / "service.json"
            file.write_text(json.dumps({"Name": service, "Address": self.address, "Port": port,
                                        "Check": {"Interval": "1s", "Timeout": f"{CHECK_TIMEOUT}s", "Status": "passing", **checks[service]}}))
            self.host.roster("register", str(file))

    def kill(self) -> None:
        for program in self.programs:
            program.kill()
        for program in self.programs:
            program.wait()


class Site:
    def __init__(self, client: ClientHost, others: list[Host]) -> None:
        self.client, self.others, self.core = client, others, others[-1]
        self.instances: dict[Host, Instance] = {}  # the registered ones

    def form_cluster(self, config: str) -> None:
        self.client.configure(config)
        for host in self.others:
            host.configure("[checks]\nenable_script_checks = true\n")
        hosts = [self.client, *self.others]
        on_each(hosts, lambda host: host.start())
        tokens = {host.name: self.core.invite() for host in hosts[:-1]}  # One at a time, because the first restarts the agent.
        on_each(hosts[:-1], lambda host: host.roster("join", tokens[host.name]))
        wait_until("all hosts are members", lambda: len(self.client.members()) == len(hosts), every=0.1)

    def lists(self, instance: Instance) -> list[bool]:
        """Returns for each service of the instance whether the clients' host has it in its answers."""
        return [instance.address in self.client.addresses(service) for service in instance.ports]

    def serve(self, host: Host, ports: dict[str, int] = PORTS, address: str = "") -> Instance:
        instance = self.instances[host] = Instance(host, ports, address)
        wait_until(f"{host.name} is in the answers", lambda: all(self.lists(instance)), every=0.1)
        return instance

    def retire(self, host: Host) -> None:
        """Drains the host's instance, stops it gracefully, and deregisters it."""
        instance = self.instances.pop(host)
        on_each(instance.ports, lambda service: host.roster("drain", service, "--yes"))
        wait_until(f"{host.name} is out of the answers", lambda: not any(self.lists(instance)), every=0.1)
        for program in instance.programs:
            program.terminate()
        for service, port in instance.ports.items():
            wait_until(f"{service} has closed its port", lambda: not host.run("ss", "-Hltn", f"sport = {port}").stdout, every=0.05)
            host.roster("deregister", service)

    @contextlib.contextmanager
    def unplugged(self, host: Host) -> Iterator[None]:
        """Drops all IP packets from and to a host. As behind a router, no failed ARP request tells others that it is gone."""
        host.machine.rule("""add table inet unplugged
            add chain inet unplugged in { type filter hook prerouting priority 0; }; add rule inet unplugged in iifname eth0 drop
            add chain inet unplugged out { type filter hook postrouting priority 0; }; add rule inet unplugged out oifname eth0 drop""")
        try:
            yield
        finally:
            host.machine.rule("delete table inet unplugged")
        self.wait_for_core(host)

    @staticmethod
    def wait_for_core(host: Host) -> None:
        wait_until(f"{host.name} reaches the core", lambda: host.roster("kv", "put", "plugged", "in", fails=None).returncode == 0, 30, every=0.25)

    def logs(self) -> str:
        return "".join(f"--- log of {host.name} ---\n{host.log()}" for host in [self.client, *self.others] if host.process)


@contextlib.contextmanager
def running_site(config: str = CONNECTIONS, hosts: int = 5) -> Iterator[Site]:
    """`config` is added to the configuration of the clients' host. The last host has the core."""
    private_host.write_file("/etc/resolv.conf", "nameserver 127.0.0.1\n")
    with contextlib.ExitStack() as stack:
        directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="roster-clients-")))
        switch = machines.Switch(hosts)
        stack.callback(switch.remove)
        client = stack.enter_context(contextlib.closing(ClientHost(switch.machines[0], directory)))
        site = Site(client, [Host(machine, directory) for machine in switch.machines[1:]])
        for host in site.others:
            stack.callback(host.kill)
        stack.callback(lambda: [instance.kill() for instance in site.instances.values()])
        site.form_cluster(f'{config}\n[dns]\nlisten = ["127.0.0.1:8600", "0.0.0.0:53"]\n')
        yield site
