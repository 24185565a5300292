#!/usr/bin/python3
"""Programs made for Consul: its Go client reads every reply, locks and counts, and consul-template renders with -dedup. Both read other sites.

Run it by hand: it needs Go, and takes their sources from the module proxy.

    ROSTER_BINARY=$PWD/build/release/roster tests/system/by_hand/consul_programs.py -v
"""

import os
import pathlib
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from fake_sites import FakeSites
from roster import ROOT, Agent, wait_until

HERE = pathlib.Path(__file__).resolve().parent
BUILD = ROOT / "build/by_hand/go"
API = "github.com/hashicorp/consul/api@v1.28.2"
TEMPLATE = "github.com/hashicorp/consul-template@v0.39.1"


def go(*arguments, **options):
    return subprocess.run(["go", *arguments], check=True, env={**os.environ, "GOBIN": str(BUILD)}, **options)


class ConsulPrograms(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        BUILD.mkdir(parents=True, exist_ok=True)
        cls.agent = cls.enterClassContext(Agent())
        cls.env = {**os.environ, "CONSUL_HTTP_ADDR": f"127.0.0.1:{cls.agent.http_port}"}

    def link_sites(self):
        """Replaces the agent by one that has other sites."""
        self.agent = self.enterContext(Agent())
        self.env = {**os.environ, "CONSUL_HTTP_ADDR": f"127.0.0.1:{self.agent.http_port}"}
        sites = self.enterContext(FakeSites(self.agent, west=20, north=80))
        self.agent.put("/v1/agent/service/register", {"Name": "web", "Address": "192.0.2.1", "Check": {"TTL": "1h", "Status": "passing"}})
        for site, service, address in ("west", "web", "192.0.2.2"), ("north", "web", "192.0.2.3"), ("north", "far", "192.0.2.3"):
            sites.put(site, service, address)
        wait_until("it has all imports", lambda: self.agent.get("/v1/health/service/far?dc=all").json())
        return sites

    def run_with_go_client(self, name):
        source = BUILD / name
        source.mkdir(exist_ok=True)
        (source / "main.go").write_text((HERE / f"consul_go/{name}.go").read_text())
        if not (source / "go.mod").exists():
            go("mod", "init", name, cwd=source)
            go("get", API, cwd=source)
        go("build", "-o", "program", "main.go", cwd=source)
        done = subprocess.run([source / "program"], env=self.env, capture_output=True, text=True, timeout=300)
        print("\n" + done.stdout)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_the_go_clients_lock_and_semaphore_exclude(self):
        self.run_with_go_client("locks")

    def test_the_go_client_reads_every_reply(self):
        self.run_with_go_client("replies")

    def test_the_go_client_reads_other_sites(self):
        self.link_sites()
        self.run_with_go_client("sites")

    def test_consul_template_goes_on_when_a_site_is_lost(self):
        if not (BUILD / "consul-template").exists():
            go("install", TEMPLATE)
        sites, output = self.link_sites(), BUILD / "sites.out"
        output.unlink(missing_ok=True)
        lists = (f'{{{{ range service "web@{site}" }}}}{{{{ .Node }}}} {{{{ end }}}}' for site in ("west", "any", "all"))
        (BUILD / "sites.ctmpl").write_text("| ".join([*lists, "{{ datacenters }}"]))
        process = self.enterContext(subprocess.Popen([BUILD / "consul-template", "-template", f"{BUILD}/sites.ctmpl:{output}"], env=self.env))
        self.addCleanup(process.kill)

        def expect(text):
            wait_until(f"it renders {text}", lambda: output.exists() and output.read_text() == f"{text} | [dc1 north west]", 30)

        expect("h1 | test-host | h1.north h1.west test-host")
        self.agent.put("/v1/agent/check/fail/service:web")
        expect("h1 | h1.west | h1.north h1.west")
        sites.set_state("west", "lost")
        expect("| h1.north | h1.north")

    def test_consul_template_renders_once_for_many(self):
        if not (BUILD / "consul-template").exists():
            go("install", TEMPLATE)
        self.agent.put("/v1/kv/colour", "blue")
        (BUILD / "in.ctmpl").write_text('{{ key "colour" }}')
        outputs = [BUILD / f"out{i}" for i in range(3)]
        processes = []
        for output in outputs:
            output.unlink(missing_ok=True)
            processes.append(subprocess.Popen([BUILD / "consul-template", "-dedup", "-template", f"{BUILD}/in.ctmpl:{output}"],
                                              env=self.env, stderr=subprocess.DEVNULL))
            self.addCleanup(processes[-1].wait, 10)
            self.addCleanup(processes[-1].kill)
        for colour in ("blue", "red"):
            self.agent.put("/v1/kv/colour", colour)
            wait_until(f"all have {colour}", lambda: all(o.exists() and o.read_text() == colour for o in outputs), 30)
        shared, = self.agent.get("/v1/kv/consul-template/dedup/?recurse").json()
        self.assertIn("Session", shared, "one of them renders for all")


if __name__ == "__main__":
    unittest.main()
