#!/usr/bin/python3
"""The main job on three servers: an instance is registered and checked, and DNS, HTTP, a watch and a balancer's file follow it."""

import json
import re
import subprocess

import cases
from cluster import Cluster
from roster import BINARY, ROOT, Sample, wait_until

SINK = """
[[sink]]
name = "edge"
kind = "template"
services = ["web"]
template = "{root}/packaging/templates/nginx.mustache"
into = "{into}"
"""


class MainJob(Cluster):
    def setUp(self):
        super().setUp()
        for server in self.make(more=lambda host: SINK.format(root=ROOT, into=self.directory / f"{host}.conf")):
            server.start()
        self.leader = self.wait_for_leader(self.servers)
        self.followers = [server for server in self.servers if server is not self.leader]
        for server in self.servers:
            wait_until(f"{server.name} is ready", lambda: " ready node=" in server.log())
            self.watch(server)

    def watch(self, server):
        with open(server.directory / "watched", "w") as output:
            watch = subprocess.Popen([BINARY, "watch", "web", "--http-addr", f"http://{server.host}:{server.http_port}"], stdout=output)
        self.addCleanup(watch.wait)
        self.addCleanup(watch.kill)

    def start_instance(self, server):
        instance = self.enterContext(Sample())
        service = {"Name": "web", "ID": f"web-{instance.port}", "Address": "127.0.0.1", "Port": instance.port,
                   "Check": {"HTTP": f"http://127.0.0.1:{instance.port}/", "Interval": "200ms", "Timeout": "10s"}}
        wait_until("it is registered", lambda: server.request("PUT", "/v1/agent/service/register", json.dumps(service), 60).status == 200)
        return instance

    def ports(self, server):
        """Returns the ports of the service, as each kind of client of this server sees them."""
        watched = {port: sign for sign, port in re.findall(r"([+-]) .*127\.0\.0\.1:(\d+)", (server.directory / "watched").read_text())}
        balancer = self.directory / f"{server.host}.conf"
        found = {
            "dns": re.findall(r"^\d+ \d+ (\d+) ", server.dig("web.service.roster.internal", "SRV", "+short")[1], re.M),
            "http": [entry["Service"]["Port"] for entry in server.request("GET", "/v1/health/service/web?passing").json()],
            "watch": [port for port, sign in watched.items() if sign == "+"],
            "balancer": re.findall(r"^\s*server 127\.0\.0\.1:(\d+)(?!.* down)", balancer.read_text() if balancer.exists() else "", re.M),
        }
        return {client: sorted(map(int, ports)) for client, ports in found.items()}

    def expect(self, servers, *instances):
        wanted = sorted(instance.port for instance in instances)
        for server in servers:
            for client in ("dns", "http", "watch", "balancer"):
                wait_until(f"{client} of {server.name} has {wanted}", lambda: self.ports(server)[client] == wanted)

    def test_all_clients_follow_an_instance_that_starts_and_dies(self):
        first, second = (self.start_instance(server) for server in self.followers)
        self.expect(self.servers, first, second)

        first.kill()

        self.expect(self.servers, second)

    def test_all_clients_go_on_following_when_the_leader_dies(self):
        lost, kept = self.start_instance(self.leader), self.start_instance(self.followers[0])
        self.expect(self.servers, lost, kept)

        self.leader.kill()
        self.wait_for_leader(self.followers)
        new = self.start_instance(self.followers[1])
        lost.kill()

        self.expect(self.followers, kept, new)


if __name__ == "__main__":
    cases.main()
