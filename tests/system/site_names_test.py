#!/usr/bin/python3
"""The instances of other sites in DNS and in Consul's API, for dig, Consul's command line, Prometheus and Traefik."""

import concurrent.futures
import contextlib
import json
import pathlib
import subprocess
import tempfile
import unittest
import urllib.request

import cases
import needs
from fake_sites import FakeSites
from roster import PATIENCE, Agent, free_port, wait_until

# The programs connect to these addresses.
EAST, WEST, NORTH = "127.0.0.1", "127.0.0.2", "127.0.0.3"


def fetch(port, path):
    with contextlib.suppress(OSError), urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}{path}", timeout=5) as reply:
        return json.load(reply)
    return None


class SiteNames(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.agent = cls.enterClassContext(Agent())
        cls.sites = cls.enterClassContext(FakeSites(cls.agent, west=20, north=80))
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.port = free_port()

    def add(self, service, tags=()):
        """Gives each site one instance."""
        self.agent.put("/v1/agent/service/register", {"Name": service, "Address": EAST, "Port": self.port, "Tags": list(tags),
                                                      "Check": {"TTL": "1h", "Status": "passing"}})
        self.sites.put("west", service, WEST, self.port, tags)
        self.sites.put("north", service, NORTH, self.port, tags)
        self.expect(f"{service}.service.all", EAST, WEST, NORTH)

    def fail_at_home(self, service):
        self.agent.put(f"/v1/agent/check/fail/service:{service}")

    def expect(self, name, *addresses):
        wait_until(f"{name} is {addresses}", lambda: self.agent.addresses(f"{name}.roster.internal") == list(addresses))

    def start(self, *command):
        process = self.enterContext(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env={}))
        self.addCleanup(process.kill)

    def test_names_have_a_site_and_fail_over_only_with_a_rule(self):
        self.add("web", ["v1"])
        self.sites.put("west", "far", WEST)
        for name in "far.service.west", "far.service.any", "v1.web.service.west.dc", "_web._tcp.west.peer":
            self.expect(name, WEST)
        self.assertEqual(self.agent.dig("web.service.west.roster.internal", "SRV")[1][0].split()[-1], "7f000002.addr.dc1.roster.internal.")
        for name, rcode in ("far.service", "NXDOMAIN"), ("web.service.south", "NXDOMAIN"), ("service.west", "NOERROR"):
            self.assertEqual(self.agent.dig(f"{name}.roster.internal"), (rcode, []))

        self.fail_at_home("web")
        self.expect("web.service.any", WEST)
        self.expect("web.service")
        for service in "web", "far":
            self.sites.add_rule(service)
            self.expect(f"{service}.service", WEST)
        self.expect("web.service.east")
        self.assertEqual(self.agent.healthy_ports("web"), [])

    def test_a_prepared_query_fails_over(self):
        self.add("db")
        failover = {"Targets": [{"Peer": "north"}, {"Datacenter": "west"}]}
        self.agent.put("/v1/query", {"Name": "geo", "Service": {"Service": "db", "Failover": failover}})
        self.expect("geo.query", EAST)
        self.fail_at_home("db")
        self.expect("geo.query", NORTH)
        self.expect("geo.query.west", WEST)
        reply = self.agent.get("/v1/query/geo/execute").json()
        self.assertEqual(([node["Node"]["Address"] for node in reply["Nodes"]], reply["Datacenter"], reply["Failovers"]), ([NORTH], "north", 1))

    def test_blocking_queries_learn_that_a_site_is_lost(self):
        self.add("mail")
        self.fail_at_home("mail")
        paths = [f"/v1/health/service/mail?passing&dc={site}" for site in ("west", "any")]
        for path in paths:
            wait_until("it has west", lambda: [entry["Node"]["Address"] for entry in self.agent.get(f"{path}&consistent").json()] == [WEST])
        self.addCleanup(self.sites.set_state, "west", "linked")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = [pool.submit(self.agent.get, f"{path}&index={self.agent.get(path).index}") for path in paths]
            self.sites.set_state("west", "lost")
            west, nearest = (one.result() for one in waiting)

        self.assertEqual((west.json(), west.headers["X-Consul-KnownLeader"]), ([], "false"))
        self.assertGreater(int(west.headers["X-Consul-LastContact"]), 0)
        self.assertEqual(([entry["Node"]["Node"] for entry in nearest.json()], nearest.headers["X-Consul-KnownLeader"]), (["h1.north"], "true"))
        self.assertEqual([self.agent.get(f"{path}&consistent").status for path in paths], [500, 200])
        self.expect("mail.service.west", WEST)

    def test_consuls_command_line_lists_other_sites(self):
        program = needs.unpacked("consul") / "bin/consul"

        def consul(*arguments):
            return subprocess.run([program, *arguments], env={"CONSUL_HTTP_ADDR": f"127.0.0.1:{self.agent.http_port}"}, check=True,
                                  capture_output=True, text=True, timeout=30 * PATIENCE).stdout

        self.add("cache")
        self.sites.put("north", "cold", NORTH)
        wait_until("north has it", lambda: "cold" in consul("catalog", "services", "-datacenter=north").split())
        self.assertNotIn("cold", consul("catalog", "services").split())
        self.assertEqual(consul("catalog", "datacenters").split(), ["dc1", "west", "north"])
        for site, nodes in ("west", ["h1"]), ("any", ["test-host"]), ("all", ["test-host", "h1.west", "h1.north"]):
            entries = json.loads(consul("watch", "-type=service", "-service=cache", f"-datacenter={site}"))
            self.assertEqual([entry["Node"]["Node"] for entry in entries], nodes)

    def test_prometheus_finds_the_targets_of_each_site(self):
        needs.packages("prometheus")
        self.add("exporter")
        self.fail_at_home("exporter")
        self.expect("exporter.service")
        url = f"http://127.0.0.1:{self.agent.http_port}/v1/roster/prometheus?service=exporter"  # Debian's build lacks consul_sd_configs.
        jobs = [{"job_name": site or "home", "http_sd_configs": [{"url": f"{url}&dc={site}", "refresh_interval": "1s"}]} for site in ("", "west", "any", "all")]
        (self.folder / "prometheus.yml").write_text(json.dumps({"scrape_configs": jobs}))
        port = free_port()
        self.start("/usr/bin/prometheus", f"--config.file={self.folder}/prometheus.yml", f"--storage.tsdb.path={self.folder}/tsdb",
                   f"--web.listen-address=127.0.0.1:{port}")

        def targets():
            active = (fetch(port, "/api/v1/targets") or {}).get("data", {}).get("activeTargets", [])
            return {(target["labels"]["job"], target["labels"]["instance"].split(":")[0]) for target in active}

        wanted = {("home", EAST), ("west", WEST), ("any", WEST), ("all", EAST), ("all", WEST), ("all", NORTH)}
        wait_until("it has all targets", lambda: targets() == wanted, 20, every=0.2)

    def test_traefik_follows_a_failover(self):
        program = needs.unpacked("traefik") / "bin/traefik"
        self.add("shop", ["traefik.enable=true"])
        ports = {site: free_port() for site in ("west", "any", "all")}
        for site, port in ports.items():
            options = [f"endpoint.address=127.0.0.1:{self.agent.http_port}", f"endpoint.datacenter={site}", "exposedByDefault=false", "watch=true"]
            self.start(program, "--global.checkNewVersion=false", "--api.insecure", f"--entrypoints.traefik.address=127.0.0.1:{port}",
                       f"--entrypoints.web.address=127.0.0.1:{free_port()}", *(f"--providers.consulcatalog.{option}" for option in options))

        def expect_servers(site, *addresses):
            def servers():
                service = fetch(ports[site], "/api/http/services/shop@consulcatalog") or {}
                return sorted(server["url"] for server in service.get("loadBalancer", {}).get("servers", []))
            wait_until(f"{site} has {addresses}", lambda: servers() == [f"http://{address}:{self.port}" for address in addresses], 20, every=0.2)

        expect_servers("west", WEST)
        expect_servers("any", EAST)
        expect_servers("all", EAST, WEST, NORTH)
        self.fail_at_home("shop")
        expect_servers("any", WEST)
        expect_servers("all", WEST, NORTH)


if __name__ == "__main__":
    cases.main()
