#!/usr/bin/python3
"""Plays every state of an instance against every output, and compares the result with the table in docs/answers.md.

Each state has a service of its own. Its instance "it" is on the host "far", and all outputs are read on the host "near".
"""

import contextlib
import json
import os
import secrets
import signal
import socket
import subprocess
import sys

from kazoo.client import KazooClient

import cases
import needs
import virtual_test
import xds_clients
from roster import BINARY, DIG_ON_LOOPBACK, PATIENCE, ROOT, SHORT_SESSION, Agent, pause, wait_until

DOMAIN = "roster.internal"
IT, PEER = "10.9.0.2", "10.9.0.3"
DRAWS = 500  # An output that gives an instance 5 % misses it less than once in 2 ** 36 runs.
COLUMNS = {"A": "addresses", ".one": "addresses", ".query": "addresses", "libnss": "addresses", "virtual": "addresses", "SRV": "SRV",
           "?passing": "`?passing`", "execute": "`execute`", "template": "balancers", "exec": "balancers", "haproxy": "balancers",
           "envoy": "balancers", "xds": "xDS", "drain": "drain", "status": "status"}
SERVICES = {"passes": "passing", "warns": "warning", "fails": "failing", "has closed its port": "closed", "is drained": "draining",
            "is drained with `--now`": "maintenance", "is on a silent host": "silent", "is on a silent host, alone": "only",
            "is held, alone": "held", "fails, and the floor keeps it": "floor",
            "is kept out for flapping": "flapping", "is kept out for flapping, alone": "last", "fails with `dns-none-healthy`, alone": "open",
            "has a greater `dns-priority`": "backup", "is in another zone": "distant", "has 5 % of a split": "canary", "has 0 % of a split": "blue",
            "has 0 % of a split, alone": "reserve", "warms up": "cold"}
SPLITS = {"canary": "it=5", "blue": "it=0", "reserve": "it=0"}
MORE = {"canary": {"Tags": ["it"]}, "blue": {"Tags": ["it"]}, "reserve": {"Tags": ["it"]}, "cold": {"WarmUp": "1h"}}
META = {"closed": {"dns-floor": "100"}, "floor": {"dns-floor": "100"}, "open": {"dns-none-healthy": "all"}, "backup": {"dns-priority": "2"}}
NEAR = """
node = "near"
zone = "a"
address = "10.9.0.1"
data_dir = "{folder}/data"
dns.listen = ["127.0.0.1:0"]
dns.name_links = true
http.listen = ["127.0.0.1:0"]
coord.listen = ["127.0.0.1:0"]
connections.virtual = true
xds.listen = ["unix:{folder}/xds.sock"]
cluster = {{ servers = ["10.9.0.1"], secret_file = "{folder}/secret" }}  # Only a cluster has silent hosts.
[[sink]]
name = "template"
kind = "template"
services = ["*"]
zone = "a"
template = "{folder}/template"
into = "{folder}/rendered"
wait_max = "200ms"
[[sink]]
name = "exec"
kind = "exec"
services = ["*"]
zone = "a"
command = ["sh", "-c", "cat >{folder}/new && mv {folder}/new {folder}/given"]
wait_max = "200ms"
[[sink]]
name = "haproxy"
kind = "haproxy"
services = {services}
zone = "a"
socket = "{folder}/admin.sock"
into = "{folder}/backends.cfg"
reload = ["kill", "-USR2", "{haproxy}"]
server = ""
"""
TEMPLATE = "{{#services}}{{#instances}}{{id}} {{#draining}}draining{{/draining}} {{#backup}}backup{{/backup}} in\n{{/instances}}{{/services}}"
HAPROXY = "global\n stats socket {folder}/admin.sock level admin\ndefaults\n timeout connect 2s\n timeout client 9s\n timeout server 9s\n" \
          "frontend any\n bind 127.0.0.1:8000\n"


def read_table():
    """Returns the manual's cells, by state and column."""
    text = (ROOT / "docs/answers.md").read_text()
    lines = text[text.index("| the instance |"):].split("\n\n")[0].splitlines()
    (_, *heads), _, *rows = ([cell.strip() for cell in line.strip("|").split("|")] for line in lines)
    return {state: dict(zip(heads, cells, strict=True)) for state, *cells in rows}


def word(is_in):
    return "in" if is_in else "out"


class Hosts(virtual_test.Case):
    maxDiff = None

    def setUp(self):
        needs.packages("haproxy")
        super().setUp()
        self.listeners = {}
        (self.folder / "template").write_text(TEMPLATE)
        (self.folder / "haproxy.cfg").write_text(HAPROXY.format(folder=self.folder))
        (self.folder / "backends.cfg").write_text("".join(f"backend {service}\n" for service in SERVICES.values()))
        haproxy = self.enterContext(subprocess.Popen(["haproxy", "-W", "-db", "-q", "-f", self.folder / "haproxy.cfg", "-f", self.folder / "backends.cfg"]))
        self.addCleanup(haproxy.terminate)
        wait_until("HAProxy answers", lambda: self.ask_haproxy("show info"))
        (self.folder / "secret").touch(0o600)
        (self.folder / "secret").write_text(secrets.token_urlsafe(32))
        config = self.folder / "roster.toml"
        config.write_text(NEAR.format(folder=self.folder, services=json.dumps(list(SERVICES.values())), haproxy=haproxy.pid))
        self.near = self.enterContext(Agent(config=config, data_dir=self.folder / "data"))
        self.far = self.start("far", "30s")

    def start(self, node, session_timeout):
        return self.enterContext(Agent("--node", node, connect=self.near.coord, session_timeout=session_timeout))

    def register(self, agent, service, role, address, zone="a", **more):
        """Registers a healthy instance that accepts connections, and returns its id."""
        name = f"{service}-{role}"
        self.listeners[name] = self.enterContext(socket.create_server((address, 0), backlog=1000))
        agent.put("/v1/agent/service/register", {"Name": service, "ID": name, "Address": address, "Port": self.port(name), "Locality": {"Zone": zone},
                                                 "Check": {"TTL": "1h", "Status": "passing"}, **more})
        wait_until(f"{name} serves", lambda: self.port(name) in self.near.healthy_ports(service))
        return name

    def port(self, name):
        return self.listeners[name].getsockname()[1]

    def ask_haproxy(self, command):
        with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as client:
            client.connect(str(self.folder / "admin.sock"))
            client.sendall(f"{command}\n".encode())
            return client.makefile().read()
        return ""

    def addresses(self, name, times=1):
        dig = [*DIG_ON_LOOPBACK, "-p", str(self.near.dns_port), "+short", *[f"{name}.{DOMAIN}"] * times]
        return subprocess.run(dig, capture_output=True, text=True, check=False).stdout.split()

    def in_srv(self, service):
        records = [line.split() for line in self.near.dig(f"{service}.service.{DOMAIN}", "SRV")[1]]
        priorities = {int(record[-2]): int(record[-4]) for record in records}
        own = priorities.get(self.ports[service])
        return "out" if own is None else "in" if own == min(priorities.values()) else "backup"

    def in_link(self, service):
        with contextlib.suppress(FileNotFoundError):
            return word(IT in os.readlink(f"/run/roster/names/{service}.service.{DOMAIN}").split())
        return "out"

    def at_virtual_address(self, service):
        return word(any(self.ports[service] in virtual_test.draws(address) for address in self.addresses(f"{service}.virtual")))

    def in_template(self, service):
        rendered = self.folder / "rendered"
        lines = [line.split() for line in rendered.read_text().splitlines()] if rendered.exists() else []
        return next((line[1] for line in lines if line[:1] == [f"{service}-it"]), "out")

    def given_to_program(self, service):
        given = self.folder / "given"
        services = json.loads(given.read_text())["services"] if given.exists() else []
        for instance in (instance for each in services for instance in each["instances"] if instance["id"] == f"{service}-it"):
            return "draining" if instance["draining"] else "backup" if instance["backup"] else "in"
        return "out"

    def in_haproxy(self, service):
        for row in (line.split(",") for line in self.ask_haproxy("show stat").splitlines()):
            if row[0] == service and row[1].startswith(f"{service}-it") and not row[17].startswith("MAINT"):
                return "draining" if row[18] == "0" or row[17].startswith("DRAIN") else "backup" if row[20] == "1" else "in"
        return "out"

    def in_envoy(self, service):
        assignment, = self.near.request("POST", "/v3/discovery:endpoints", {"resource_names": [service]}).json()["resources"]
        for locality in assignment["endpoints"]:
            for endpoint in locality["lb_endpoints"]:
                if endpoint["endpoint"]["address"]["socket_address"]["address"] == IT:
                    is_backup = locality["priority"] > 0 or locality["locality"]["zone"] != "a"
                    return "draining" if endpoint["health_status"] == "DRAINING" else "backup" if is_backup else "in"
        return "out"

    def in_xds(self, service):
        endpoints = xds_clients.ask_once(self.folder / "xds.sock", service)
        priorities = [] if isinstance(endpoints, str) else [one.priority for one in endpoints if one.address == IT]
        return "out" if not priorities else "backup" if priorities[0] else "in"

    def in_status(self, service):
        overview = self.near.get("/v1/roster/overview").json()
        sections = {"Wrong": "wrong", "OnPurpose": "on purpose"}
        return next((name for key, name in sections.items() if any(line["Name"] == service for line in overview[key])), "well")

    def read_outputs(self, service):
        executed = self.near.get(f"/v1/query/{service}/execute").json()["Nodes"]
        return {"A": word(IT in self.addresses(f"{service}.service")), ".one": word(IT in self.addresses(f"{service}.one", DRAWS)),
                ".query": word(IT in self.addresses(f"{service}.query")), "libnss": self.in_link(service),
                "virtual": self.at_virtual_address(service), "SRV": self.in_srv(service),
                "?passing": word(self.ports[service] in self.near.healthy_ports(service)),
                "execute": word(any(entry["Service"]["Address"] == IT for entry in executed)),
                "template": self.in_template(service), "exec": self.given_to_program(service), "haproxy": self.in_haproxy(service),
                "envoy": self.in_envoy(service), "xds": self.in_xds(service), "status": self.in_status(service),
                "drain": "waits" if self.near.get(f"/v1/roster/drain/{service}-it").json().get("Unpublished") else "done"}

    def await_outputs(self, service, expected):
        seen = {}

        def are_as_expected():
            seen.update(self.read_outputs(service))
            return expected.items() <= seen.items()

        with contextlib.suppress(AssertionError):
            wait_until("the outputs follow", are_as_expected, 30, every=0.2)
        self.assertEqual({output: seen.get(output) for output in expected}, expected)


class Table(Hosts):
    def mark_silent(self, node):
        """Writes the mark as a server does. silent_hosts_test.py tests when a server does it."""
        client = KazooClient(self.near.coord)
        client.start(15 * PATIENCE)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        client.create("/roster/findings/silent-witness", json.dumps({"hosts": [node], "after": "2s"}).encode(), ephemeral=True, makepath=True)

    def bring_about_all_states(self):
        lost, silent = self.start("lost", SHORT_SESSION), self.start("silent", "30s")
        hosts = {"held": lost, "silent": silent, "only": silent}
        self.ports = {}
        for state, service in SERVICES.items():
            name = self.register(hosts.get(service, self.far), service, "it", IT, "b" if service == "distant" else "a", Meta=META.get(service),
                                 **MORE.get(service, {}))
            self.ports[service] = self.port(name)
            if not state.endswith("alone"):
                self.register(self.near, service, "peer", PEER)
            assert self.near.request("POST", "/v1/query", {"Name": service, "Service": {"Service": service}}).status == 200
        for service, share in SPLITS.items():
            self.near.put(f"/v1/roster/splits/{service}?share={share}")
        lost.kill()
        self.mark_silent("silent")
        self.far.put("/v1/agent/check/warn/service:warning-it")
        for service in ("failing", "floor", "open"):
            self.far.put(f"/v1/agent/check/fail/service:{service}-it")
        # An agent takes its own check of this name away when the instance is alone, unless it lacks the core.
        for service in ("flapping", "last"):
            self.far.put("/v1/agent/check/register", {"ID": f"_service_flapping:{service}-it", "Name": "Flapping", "ServiceID": f"{service}-it", "TTL": "1h"})
            self.far.put(f"/v1/agent/check/fail/_service_flapping:{service}-it?note=flapping")
        self.listeners["closed-it"].close()
        self.far.put("/v1/roster/drain/draining-it")
        self.far.put("/v1/roster/drain/maintenance-it?now")

    def test_every_output_treats_every_state_as_the_manual_says(self):
        table = read_table()
        self.assertEqual(list(table), list(SERVICES))
        self.bring_about_all_states()

        for state, service in SERVICES.items():
            with self.subTest(state):
                self.await_outputs(service, {output: table[state][column] for output, column in COLUMNS.items()})
                if state.endswith("alone"):
                    self.register(self.near, service, "peer", PEER)
                may_peer_stop = self.near.request("PUT", f"/v1/roster/drain/{service}-peer?if_safe").status
                self.assertEqual({200: "yes", 412: "no"}[may_peer_stop], table[state]["capacity"])

    def test_lists_follow_when_the_floor_keeps_another_instance(self):
        ports = [self.port(self.register(self.far, "floor", number, IT, Meta={"dns-floor": "50"})) for number in range(2)]
        for number in range(2):
            self.far.put(f"/v1/agent/check/fail/service:floor-{number}")
        wait_until("the floor keeps the first", lambda: self.near.healthy_ports("floor") == ports[:1])

        self.far.put("/v1/roster/drain/floor-0")

        wait_until("the floor keeps the second", lambda: self.near.healthy_ports("floor") == ports[1:])

    def test_a_drain_waits_for_an_instance_that_the_floor_keeps(self):
        self.ports = {"floor": self.port(self.register(self.far, "floor", "it", IT, Meta=META["floor"]))}
        self.far.put("/v1/agent/check/fail/service:floor-it")
        wait_until("it is critical", lambda: self.near.get("/v1/health/state/critical").json())
        drain = [BINARY, "drain", "floor-it", "--force", "--http-addr", f"127.0.0.1:{self.near.http_port}"]
        pause(self.far.process)

        self.assertEqual(subprocess.run([*drain, "--wait", "4s"], capture_output=True, check=False).returncode, 75)
        self.assertEqual(self.addresses("floor.service"), [IT])

        self.far.process.send_signal(signal.SIGCONT)
        self.assertEqual(subprocess.run(drain, capture_output=True, check=False).returncode, 0)
        self.assertEqual(self.addresses("floor.service"), [])


class Zones(Hosts):
    """The zone "a" has five instances. "it" is in the zone "b"."""

    SERVICE = "distant"
    OUTPUTS = ("A", ".one", ".query", "libnss", "virtual", "SRV", "template", "exec", "haproxy", "xds")

    def setUp(self):
        super().setUp()
        self.ports = {self.SERVICE: self.port(self.register(self.far, self.SERVICE, "it", IT, "b"))}
        self.register(self.near, self.SERVICE, "peer", PEER)
        self.near.request("POST", "/v1/query", {"Name": self.SERVICE, "Service": {"Service": self.SERVICE}})
        self.host = self.start("four", SHORT_SESSION)
        self.four = [self.register(self.host, self.SERVICE, f"near{number}", PEER) for number in range(4)]
        self.expect("is in another zone")

    def expect(self, state):
        row = read_table()[state]
        self.await_outputs(self.SERVICE, {output: row[COLUMNS[output]] for output in self.OUTPUTS})

    def test_the_other_zone_helps_out_when_hosts_die_until_others_replace_them(self):
        self.host.kill()
        self.expect("passes")

        for number in range(2):
            self.register(self.near, self.SERVICE, f"new{number}", PEER)
        self.expect("is in another zone")

    def test_the_other_zone_helps_out_while_instances_are_drained(self):
        self.host.put("/v1/roster/drain?node=four")
        self.expect("passes")

        self.assertEqual(self.host.request("DELETE", "/v1/roster/drain?node=four").status, 200)
        self.expect("is in another zone")


if __name__ == "__main__":
    if not os.environ.get(virtual_test.INSIDE):
        sys.exit(virtual_test.run_in_own_group())
    subprocess.run(["ip", "address", "add", "10.9.0.1/24", "dev", "lo"], check=True)
    cases.main()
