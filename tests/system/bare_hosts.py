"""Freshly installed hosts. Each is a network namespace with an agent in its default configuration, and an operator runs commands there."""

import json
import os
import pathlib
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import unittest

import machines
from roster import BINARY, DIG, PATIENCE, save_counts, wait_until


class Operator:
    """Runs commands on a host. Subclasses define run()."""

    binary = BINARY

    def roster(self, *arguments, fails=False):
        """Runs a command that must succeed. If `fails` is True, it must fail; if None, it may."""
        ran = self.run(self.binary, *arguments, check=False)
        if fails is not None and (ran.returncode != 0) != fails:
            raise AssertionError(f"{self.name}: roster {' '.join(arguments)} -> {ran.returncode}\n{ran.stdout}{ran.stderr}")
        return ran

    def refusal(self, *arguments):
        """Runs a command that must fail, and returns its error message, which must be a single line."""
        said = self.roster(*arguments, fails=True).stderr.strip()
        assert "\n" not in said, said
        return said

    def invite(self, *arguments):
        return self.roster("invite", *arguments).stdout.strip()

    def members(self):
        """Returns the names of the hosts that are here."""
        ran = self.roster("members", "--json", fails=None)
        return sorted(member["Name"] for member in json.loads(ran.stdout) if member["Status"] == 1) if ran.returncode == 0 else []

    def servers(self):
        """Returns the role of each server by its address."""
        ran = self.roster("servers", "--json", fails=None)
        return {server["Address"]: server["Role"] for server in json.loads(ran.stdout)["Servers"]} if ran.returncode == 0 else {}

    def addresses(self, service):
        return sorted(self.run(*DIG, "@127.0.0.1", "-p", "8600", "+short",
                               f"{service}.service.roster.internal", check=False).stdout.split())


class Host(Operator):
    def __init__(self, machine, directory, prefix=()):
        self.machine, self.name, self.address = machine, f"host{machine.number}", machine.address
        self.directory = directory / self.name
        self.directory.mkdir()
        self.inside = [*prefix, "ip", "netns", "exec", machine.namespace]
        self.process = None
        self.arguments = ["--node", self.name, "--data-dir", self.data]
        machines.run("ip", "-n", machine.namespace, "route", "add", "default", "via", f"{machines.NETWORK}.254")

    def move(self, number):
        """Gives the host another address."""
        self.address = f"{machines.NETWORK}.{number}"
        inside = ["ip", "-n", self.machine.namespace]
        machines.run(*inside, "addr", "flush", "dev", "eth0")
        machines.run(*inside, "addr", "add", f"{self.address}/24", "dev", "eth0")
        machines.run(*inside, "route", "add", "default", "via", f"{machines.NETWORK}.254")

    def configure(self, text):
        config = self.directory / "roster.toml"
        config.write_text(text)
        if "--config" not in self.arguments:
            self.arguments += ["--config", str(config)]

    def launch(self):
        with open(self.directory / "log", "a") as log:
            self.process = subprocess.Popen([*self.inside, self.binary, "agent", *self.arguments],
                                            stderr=log, stdin=subprocess.DEVNULL)

    def start(self):
        self.launch()
        wait_until(f"{self.name} answers", lambda: self.roster("services", fails=None).returncode == 0)
        return self

    @property
    def data(self):
        return str(self.directory / "data")

    def stop(self):
        if self.process and self.process.poll() is None:
            self.process.terminate()
            self.process.wait(20 * PATIENCE)

    def kill(self):
        if self.process and self.process.poll() is None:
            save_counts(self.process.pid)
            self.process.kill()
            self.process.wait(10)

    def run(self, *command, check=False):
        return subprocess.run([*self.inside, *command], capture_output=True, text=True, timeout=60 * PATIENCE, check=check)

    def answer(self, typed, *arguments):
        """Runs a command on a terminal, where a person types this line. Returns its exit code, and whether it asked."""
        keyboard, terminal = os.openpty()
        with open(keyboard, "r+b", buffering=0) as person:
            person.write(f"{typed}\n".encode())
            ran = subprocess.run([*self.inside, self.binary, *arguments], stdin=terminal, stderr=terminal, stdout=subprocess.DEVNULL, timeout=120)
            os.write(terminal, b"\0")
            shown = b"".join(iter(lambda: person.read(1), b"\0"))
        os.close(terminal)
        return ran.returncode, b"[y/N]" in shown

    def log(self):
        return (self.directory / "log").read_text(errors="replace")


def knock(host, port, credentials):
    """Whether a server lets a client with these credentials in."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if credentials:
        context.load_cert_chain(credentials / "host.pem", credentials / "host.key")
    hello = b"ruok" if port == 2281 else b"\0\0\0\0\1"
    try:
        with socket.create_connection((host.address, port), 5) as plain, context.wrap_socket(plain) as stream:
            stream.sendall(hello)
            return bool(stream.recv(100))
    except (ssl.SSLError, ConnectionError, TimeoutError):
        return False


class BareHosts(unittest.TestCase):
    count = 4

    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="roster-hosts-"))
        self.addCleanup(shutil.rmtree, self.directory, ignore_errors=True)
        self.switch = machines.Switch(self.count)
        self.addCleanup(self.switch.remove)
        self.hosts = [Host(machine, self.directory) for machine in self.switch.machines]
        self.addCleanup(lambda: [host.kill() for host in self.hosts])

    def run(self, result=None):
        before = len(result.failures) + len(result.errors)
        super().run(result)
        if len(result.failures) + len(result.errors) > before:
            print(getattr(self, "logs", ""), file=sys.stderr)

    def tearDown(self):
        self.logs = "".join(f"--- log of {host.name} ---\n{host.log()}" for host in self.hosts if host.process)
