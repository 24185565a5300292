"""Real agents that form a cluster."""

import contextlib
import http.client
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import needs
from readings import metric, samples
from roster import BINARY, DIG, PATIENCE, Reply, free_network, save_counts, wait_until


class Server:
    """An agent that is a server of the cluster by its configuration. Runs in `namespace` if that is given."""

    def __init__(self, name, host, servers, directory, ports, namespace=None, more=""):
        self.name, self.host, self.namespace = name, host, namespace
        self.directory = directory / name
        self.directory.mkdir(exist_ok=True)
        self.log_path = self.directory / "log"
        self.http_port, self.client_port, peer_port = ports
        self.dns_port = self.http_port + 1
        self.peer_address = f"{host}:{peer_port}"
        self.config = self.directory / "roster.toml"
        self.config.write_text(f"""
node = "{name}"
data_dir = "{self.directory}/data"
[dns]
listen = ["{host}:{self.dns_port}"]
[http]
listen = ["{host}:{self.http_port}"]
[coord]
listen = ["{host}:{self.client_port}"]
peer_listen = "{self.peer_address}"
servers = {servers}
peer_plain = true
{more}
""")
        self.process = None

    def start(self):
        command = [BINARY, "agent", "--config", str(self.config)]
        if self.namespace:
            command = ["ip", "netns", "exec", self.namespace, *command]
        with open(self.log_path, "a") as log:
            self.process = subprocess.Popen(command, stderr=log, stdin=subprocess.DEVNULL)
        return self

    def kill(self):
        if self.process and self.process.poll() is None:
            save_counts(self.process.pid)
            self.process.kill()
            self.process.wait(10)

    def log(self):
        return self.log_path.read_text(errors="replace") if self.log_path.exists() else ""

    @property
    def address(self):
        return f"{self.host}:{self.client_port}"

    def request(self, method, path, body=None, timeout=10 * PATIENCE):
        connection = http.client.HTTPConnection(self.host, self.http_port, timeout=timeout)
        with contextlib.closing(connection):
            connection.request(method, path, body)
            reply = connection.getresponse()
            return Reply(reply.status, reply.headers, reply.read())

    def metrics(self):
        """Returns all metrics, or nothing if the agent does not respond."""
        try:
            text = self.request("GET", "/metrics", timeout=2).body.decode()
        except (OSError, http.client.HTTPException):
            return {}
        return samples(text)

    def metric(self, name):
        """Returns a metric of a running agent. Waits until the agent responds."""
        return wait_until(f"{self.name} responds", self.metrics)[name]

    def refused(self, reason):
        return metric(self, "roster_raft_peer_refused_total", reason=reason)

    def dig(self, name, type="A", *options):
        """Returns the rcode and the output of dig."""
        text = subprocess.run([*DIG, f"@{self.host}", "-p", str(self.dns_port), *options, name, type],
                              capture_output=True, text=True, timeout=20 * PATIENCE).stdout
        rcode = re.search(r"status: (\w+)", text)
        return (rcode[1] if rcode else None), text

    def leads(self):
        return self.metrics().get("roster_raft_leader") == 1

    def links(self):
        return self.metrics().get("roster_raft_peer_links")

    def cluster(self):
        found = re.search(r" member=\w+ cluster=(\w+)", self.log())
        return found and found[1]


class Cluster(unittest.TestCase):
    """A test with a cluster of servers, which are stopped at its end. If it fails, it prints their logs."""

    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="roster-cluster-"))
        self.addCleanup(shutil.rmtree, self.directory, ignore_errors=True)
        self.network = free_network()
        self.servers = []
        self.addCleanup(self.kill_all)

    def kill_all(self):
        for server in self.servers:
            server.kill()
        self.logs = "".join(f"--- log of {server.name} ---\n{server.log()}" for server in self.servers)

    def run(self, result=None):
        before = len(result.failures) + len(result.errors)
        super().run(result)
        if len(result.failures) + len(result.errors) > before:
            print(getattr(self, "logs", ""), file=sys.stderr)

    def leader_of(self, servers, but=None):
        leaders = [server for server in servers if server is not but and server.leads()]
        return leaders[0] if len(leaders) == 1 else None

    def wait_for_leader(self, servers, seconds=15.0, but=None):
        return wait_until("one of them leads", lambda: self.leader_of(servers, but), seconds)

    def wait_for_links(self, servers, count):
        wait_until(f"each has {count} links", lambda: all(server.links() == count for server in servers))

    def create(self, server, path, data=b""):
        """Writes a znode with a stock client."""
        needs.packages("python3-kazoo")
        from kazoo.client import KazooClient
        client = KazooClient(f"{server.host}:{server.client_port}", timeout=20)
        client.start(15 * PATIENCE)
        try:
            client.create(path, data)
        finally:
            client.stop()
            client.close()

    def make(self, count=3, more=lambda address: ""):
        """Creates this number of servers on loopback addresses, without starting them."""
        hosts = [f"{self.network}.{i}" for i in range(1, count + 1)]
        addresses = [f"{host}:2888" for host in hosts]
        for i, host in enumerate(hosts, 1):
            self.servers.append(Server(f"n{i}", host, addresses, self.directory, (8500, 2181, 2888), more=more(host)))
        return self.servers
