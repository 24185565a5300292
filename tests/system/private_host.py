"""A private host for a test file: namespaces with their own network, processes, /etc and /run, and only the programs that the test names.

There, a test can change resolv.conf and the configuration of daemons, port 53 is free, and all processes end with the test.
`enter()` restarts the whole test file inside.
"""

import os
import pathlib
import select
import shutil
import socket
import struct
import subprocess
import sys
import threading
import time

import cases
import host_files
import needs
from isolation import IS_TEST
from readings import metric
from roster import BINARY, PATIENCE, Agent, wait_until

INSIDE = "ROSTER_TEST_PRIVATE_HOST"
PREPARE = """
ip link set lo up
hostname test-host
mount -t tmpfs -o mode=755 tmpfs /run
mkdir /run/systemd /run/dbus /run/netns
exec "$@"
"""

ROSTER_TOML = "/etc/roster/roster.toml"
DOMAIN = "roster.internal"


def unshared(*command):
    user = [] if os.geteuid() == 0 else ["--map-root-user"]
    return ["unshare", *user, "--net", "--mount", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc",
            "sh", "-ec", PREPARE, "sh", *command]


def enter(*packages):
    """Restarts the test file on a host with these Debian packages. If that is not possible, skips all cases: call it below them."""
    if not os.environ.get(INSIDE):
        if why := needs.missing("iproute2", *packages):
            cases.skip_all(why)
        if subprocess.run(unshared("true"), capture_output=True).returncode != 0:
            cases.skip_all(needs.NAMESPACES)
        os.execvpe("unshare", unshared(sys.executable, *sys.argv),
                   {**os.environ, INSIDE: "yes", "ROSTER_BINARY": str(pathlib.Path(BINARY).resolve())})
    files = host_files.files_of(packages) if IS_TEST else None
    if files and not host_files.hide_others(files):
        cases.skip_all("needs overlayfs")
    host_files.replace_etc(files)
    os.makedirs("/etc/roster", exist_ok=True)


def write_file(path, text):
    assert os.environ.get(INSIDE), "this is the real machine: run the file as a program, so that it calls enter()"
    path = pathlib.Path(path)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def agent(directory, listen, more="", http=""):
    """Returns the agent of this host, and writes its configuration to the default path."""
    addresses = ", ".join(f'"{address}"' for address in listen)
    more_http = f', "{http}"' if http else ""
    write_file(ROSTER_TOML, f"""node = "host1"
address = "10.1.2.3"
data_dir = "{directory}"
[dns]
listen = [{addresses}]
reverse = ["10.0.0.0/8"]
{more}
[http]
listen = ["127.0.0.1:0"{more_http}]
[coord]
listen = ["127.0.0.1:0"]
""")
    return Agent(config=ROSTER_TOML, data_dir=directory)


def register(agent, name, count, address="10.0.{}.{}", port=8000):
    """Registers `count` instances with different addresses and ports, and waits until they are in the catalog."""
    for i in range(count):
        agent.put("/v1/agent/service/register", {"Name": name, "ID": f"{name}-{i}", "Port": port + i,
                                                 "Address": address.format(i // 250, 1 + i % 250)})
    wait_until(f"{name} has {count} instances", lambda: len(agent.healthy_ports(name)) == count)


def roster(*arguments):
    return subprocess.run([BINARY, *arguments], capture_output=True, text=True, timeout=30 * PATIENCE)


def getent(name):
    """Returns the addresses that programs get from glibc, without duplicates."""
    out = subprocess.run(["getent", "ahosts", name], capture_output=True, text=True, timeout=30 * PATIENCE).stdout
    return sorted({line.split()[0] for line in out.splitlines()})


class Daemon:
    """Runs a program until the end of the `with` block. If the test fails, prints its output."""

    def __init__(self, *command, env=None):
        self.command, self.env = command, {**os.environ, **(env or {})}
        self.log_path = pathlib.Path(f"/run/{os.path.basename(command[0])}-{time.monotonic_ns()}.log")

    def log(self):
        return self.log_path.read_text(errors="replace")

    def __enter__(self):
        with open(self.log_path, "w") as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log, stdin=subprocess.DEVNULL, env=self.env)
        return self

    def wait_for(self, condition, seconds=15):
        def done():
            assert self.process.poll() is None, f"{self.command} ended with {self.process.returncode}:\n{self.log()}"
            return condition()
        return wait_until(f"{self.command[0]} is ready", done, seconds, every=0.05)

    def __exit__(self, kind, *_):
        self.process.terminate()
        try:
            self.process.wait(10)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait(10)
        if kind is not None:
            print(f"--- log of {self.command} ---\n{self.log()}", file=sys.stderr)


def is_listening(address, port=53):
    """Whether a UDP socket is bound to this address. Reads /proc: trying to bind would get in the daemon's way."""
    number, = struct.unpack("=I", socket.inet_aton(address))
    return f" {number:08X}:{port:04X} " in pathlib.Path("/proc/net/udp").read_text()


class Upstream:
    """A DNS server for other names. All names below "example" have one address. It remembers the queried names."""

    address = "127.0.0.9"
    answer = "93.184.216.34"  # a public address, because resolvers may filter private ones

    def __enter__(self):
        self.asked = []
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((self.address, 53))
        self.wake, self.stop = socket.socketpair()
        self.thread = threading.Thread(target=self.serve)
        self.thread.start()
        return self

    def serve(self):
        while self.wake not in select.select([self.socket, self.wake], [], [])[0]:
            message, client = self.socket.recvfrom(4096)
            name, at = [], 12
            while message[at]:
                name.append(message[at + 1:at + 1 + message[at]].decode())
                at += 1 + message[at]
            self.asked.append(".".join(name).lower())
            qtype = struct.unpack("!H", message[at + 1:at + 3])[0]
            exists = self.asked[-1].endswith(".example")
            answer = b"\xc0\x0c\0\1\0\1\0\0\0\1\0\4" + socket.inet_aton(self.answer) if exists and qtype == 1 else b""
            header = message[:2] + (b"\x81\x80\0\1" if exists else b"\x81\x83\0\1") + struct.pack("!HHH", 1 if answer else 0, 0, 0)
            self.socket.sendto(header + message[12:at + 5] + answer, client)

    def __exit__(self, *_):
        self.stop.close()
        self.thread.join()
        self.wake.close()
        self.socket.close()


def program(name, where=()):
    """Returns the program's path, or nothing if it is not installed."""
    return next((str(path) for path in where if os.access(path, os.X_OK)), None) or shutil.which(
        name, path="/usr/sbin:/usr/bin:/sbin:/bin:" + os.environ.get("PATH", ""))


def queries(agent):
    """Returns the number of queries that the agent has received."""
    return metric(agent, "roster_dns_queries_total")
