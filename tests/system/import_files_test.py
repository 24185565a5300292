#!/usr/bin/python3
"""`roster import consul FOLDER`: what it prints and lists, and that an agent with these files answers as a real Consul did."""

import json
import re
import shlex
import subprocess
import sys
import tomllib

import cases
import machines
import needs
from bare_hosts import BareHosts
from roster import BINARY, DIG, ROOT, wait_until

SECRET = "c2VjcmV0LXNlY3JldC0xMg=="
AGENT = """
node_name = "old-1"
Datacenter = "East"
server = true
bootstrap = true
disable_update_check = true
bind_addr = "{{ GetInterfaceIP \\"eth0\\" }}"
client_addr = "127.0.0.1 {{ GetPrivateIP }}"
enable_local_script_checks = true
node_meta { Rack = "r1" }
ports { http = 1 }
dns_config {
  node_ttl = "7s"
  only_passing = true
  service_ttl { "db*" = "20s" }
}
service {
  name = "web"
  port = 1
}
"""
LATER = {"ports": {"http": 8550, "dns": 8653}, "node_meta": {"row": "2"}, "http_config": {"response_headers": {"X-Team": "blue"}},
         "services": [{"name": "web", "port": 80, "tags": ["v1.2"], "meta": {"token": 'a "b"'}},
                      {"name": "db", "port": 5432, "check": {"args": ["/bin/true"], "interval": "1s"}},
                      {"name": "db", "id": "slow", "port": 5433, "check": {"ttl": "1h", "status": "warning"}}]}
TEMPLATES = ["GetPrivateIP", "GetPublicIP", 'GetInterfaceIP "^eth"', 'GetDefaultInterfaces | include "type" "IPv4" | attr "address"',
             'GetPrivateInterfaces | include "network" "192.168.0.0/16" | sort "size" | attr "address"',
             'GetPrivateInterfaces | exclude "name" "eth0|docker" | sort "-address" | limit 1 | join "address" " "',
             'GetAllInterfaces | include "flags" "forwardable" | exclude "rfc" "1918" | sort "type" | attr "address"',
             'GetAllInterfaces | include "flags" "loopback" | sort "address" | attr "address"']


class Importing(BareHosts):
    count = 2

    def setUp(self):
        super().setUp()
        self.host, self.other = self.hosts
        self.theirs, self.ours = self.directory / "consul.d", self.directory / "ours"
        self.theirs.mkdir()

    def convert(self, files, *more, code=0):
        """Returns the printed files by name, and the list without the folder's path."""
        for name, content in files.items():
            (self.theirs / name).write_text(content if isinstance(content, str) else json.dumps(content, indent=1))
        ran = self.host.roster("import", "consul", str(self.theirs), *more, fails=None)
        self.assertEqual(ran.returncode, code, ran.stderr)
        parts = re.split(r"^# ==> (.*) <==\n", ran.stdout, flags=re.M)[1:]
        return dict(zip(parts[::2], parts[1::2], strict=True)), ran.stderr.replace(f"{self.theirs}/", "")

    def settings(self, config, code=0):
        files, listed = self.convert({"a.json": config}, code=code)
        return tomllib.loads(files["roster.toml"]), listed

    def start_consul(self):
        consul = subprocess.Popen([*self.host.inside, needs.unpacked("consul") / "bin/consul", "agent", "-config-dir", self.theirs,
                                   "-data-dir", self.directory / "consul"], stdout=subprocess.DEVNULL)
        self.addCleanup(consul.wait)
        self.addCleanup(consul.kill)
        return consul

    def start_roster(self):
        self.convert({}, "--into", str(self.ours))
        self.host.roster("validate", str(self.ours / "roster.toml"))
        self.host.arguments = ["--config", str(self.ours / "roster.toml"), "--data-dir", self.host.data]
        self.host.launch()

    def curl(self, path, *options, port=8500):
        return self.other.run("curl", "-s", *options, f"http://{self.host.address}:{port}/v1/{path}").stdout

    def observe(self):
        """Returns what another host sees."""
        def dig(name, kind):
            return self.other.run(*DIG, f"@{self.host.address}", "-p", "8653", "+noall", "+answer", name, kind).stdout.split()

        def read_web():
            (web,) = json.loads(self.curl("catalog/service/web", "-H", "Host: any.example", port=8550))
            return web if web["NodeMeta"] else None

        wait_until("the script has passed", lambda: all("IN" in dig(f"{name}.service.consul", "A") for name in ("db", "web")), 30)
        web = wait_until("its node has its metadata", read_web, 30)  # Consul's server may list a node before its agent has described it.
        web["NodeMeta"].pop("consul-network-segment", None)
        return [dig("db.service.consul", "SRV"), dig("v1.2.web.service.east.consul", "SRV"), dig("old-1.node.consul", "A"),
                [web[key] for key in ("Node", "Address", "Datacenter", "NodeMeta", "ServicePort", "ServiceTags", "ServiceMeta")],
                "X-Team: blue" in self.curl("agent/self", "-i", port=8550), self.curl("kv/a", "-XPUT", "-d1", port=8550).strip(),
                self.curl("catalog/register", "-XPUT", "-d", '{"Node": "printer", "Address": "10.9.9.9"}', port=8550).strip()]

    def test_the_agent_answers_as_consul_did(self):
        self.convert({"a.hcl": AGENT, "b.json": LATER})
        consul = self.start_consul()
        before = self.observe()
        consul.kill()
        consul.wait()

        self.start_roster()

        self.assertEqual(self.observe(), before)
        self.assertEqual(before[0], ["db.service.consul.", "20", "IN", "SRV", "1", "1", "5432", "old-1.node.east.consul."])

    def test_templates_give_the_addresses_that_consul_finds(self):
        for name, addresses in {"docker0": ["172.17.0.1/16"], "lan": ["192.168.0.9/16", "192.168.7.1/24"], "wan": ["11.0.0.1/24"]}.items():
            for command in f"link add {name} up type bridge", *(f"addr add {address} dev {name}" for address in addresses):
                self.host.run("ip", *command.split(), check=True)
        ours, _ = self.settings({"bind_addr": self.host.address, "disable_update_check": True,
                                 "recursors": [f"{{{{ {text} }}}}:{port}" for port, text in enumerate(TEMPLATES, 1)]})

        self.start_consul()

        own = wait_until("Consul answers", lambda: self.host.run("curl", "-sf", "http://127.0.0.1:8500/v1/agent/self").stdout, 30)
        self.assertEqual(ours["dns"]["forward"]["servers"], json.loads(own)["DebugConfig"]["DNSRecursors"])

    def test_each_key_without_a_counterpart_is_listed_without_its_value(self):
        files, listed = self.convert({"consul.env": "A=1", "a.hcl": f"""server = true
            retry_join = ["{SECRET}"]
            encrypt = "{SECRET}"
            acl {{ tokens {{ agent = "{SECRET}" }} }}
            telemetry {{ circonus_api_token = "{SECRET}" }}
            never_heard_of = "{SECRET}"
            log_level = "ERR"
            service "web" {{
              token = "{SECRET}"
              connect {{ sidecar_service {{}} }}
              colour = "{SECRET}"
            }}""", "b.hcl": 'log_level = "WARNING"'})

        for line in ("1: server: .*roster invite --server", "2: retry_join: .*roster join", "3: encrypt: .*roster invite", "4: acl.tokens.agent: ",
                     "5: telemetry.circonus_api_token: .*/metrics", "6: never_heard_of: .*not known", "7: log_level: replaced by b.hcl:1",
                     "9: service.token: ", "10: service.connect: .*no service mesh", "11: service.colour: "):
            self.assertRegex(listed, f"(?m)^a.hcl:{line}")
        self.assertIn("consul.env: not read", listed)
        self.assertNotIn(SECRET, listed + files["roster.toml"])
        self.assertEqual(tomllib.loads(files["services.d/a.toml"]), {"service": [{"name": "web"}]})
        self.assertEqual(tomllib.loads(files["roster.toml"])["log"], {"level": "warn"})

    def test_every_kind_of_check_and_repeated_blocks_pass_through(self):
        checks = [{"grpc": "127.0.0.1:1/web", "grpc_use_tls": True, "interval": "1s"}, {"h2ping": "127.0.0.1:1", "interval": "1s"},
                  {"udp": "127.0.0.1:1", "interval": "1s"}, {"alias_service": "db"},
                  {"docker_container_id": "abc", "args": ["true"], "interval": "1s"},
                  {"http": "http://127.0.0.1:1/", "header": {"A.b": ["c"]}, "notes": "\u202e\x7f\n", "interval": "1s"}]

        files, _ = self.convert({"a.json": {"service": {"name": "web", "enable_tag_override": True, "checks": checks}},
                                 "a.hcl": 'service "db" { meta { a = "1" } meta { b = "2" } }'})

        self.assertEqual(tomllib.loads(files["services.d/a.toml"])["service"],
                         [{"name": "db", "meta": {"a": "1", "b": "2"}}, {"name": "web", "enable_tag_override": True, "check": checks}])

    def test_what_cannot_be_converted_fails_and_the_rest_is_valid(self):
        _, listed = self.convert({"a.hcl": f"""node_id = "{SECRET}"
            bind_addr = "{{{{ GetAllInterfaces | math \\"address\\" \\"+2\\" | attr \\"address\\" }}}}"
            ports {{ https = 8501 }}
            recursors = ["dns.example", "10.0.0.2"]
            service {{ name = "proxy" kind = "connect-proxy" }}
            service {{ name = "odd" check {{ os_service = "x" interval = "1s" }} }}
            service {{ name = "url" check {{ http = "ftp://me:{SECRET}@x" interval = "1s" }} }}
            watches = [{{ type = "nodes" args = ["/bin/true"] }}]
            service {{ name = "good" }}"""}, "--into", str(self.ours), code=1)

        self.assertEqual(sorted(set(re.findall(r"(?m)^a.hcl:(\d): \S+ NOT CONVERTED", listed))), list("12345678"))
        self.assertNotIn(SECRET, listed)
        self.host.roster("validate", str(self.ours / "roster.toml"))
        self.assertEqual(tomllib.loads((self.ours / "services.d/a.toml").read_text()), {"service": [{"name": "good"}]})
        self.assertIn("NOT VALID", self.convert({"a.hcl": 'domain = "consul.local"'}, code=1)[1])

    def test_nobody_gets_a_right_that_consul_refused(self):
        tls = {"ports": {"http": -1, "https": 8501}, "cert_file": "/none", "key_file": "/none"}
        client, owner = {"server": False}, [{"user": "*", "may": ["operate"]}]
        some, nothing = ["read", "register *", "kv"], [{"user": "*", "may": []}]
        for config, code, grants in [
                ({"acl": {"enabled": True, "default_policy": "deny"}}, 0, nothing),
                ({"acl_datacenter": "dc1", "acl_default_policy": "deny"}, 0, nothing),
                ({**tls, "tls": {"defaults": {"verify_incoming": True}}}, 1, nothing),
                ({"http_config": {"block_endpoints": ["/v1/kv"]}}, 1, nothing),
                ({**tls, "verify_incoming": True, "verify_incoming_https": False}, 1, nothing),
                ({**tls, "verify_incoming": False, "verify_incoming_https": True}, 1, nothing),
                ({"ports": {"http": -1}}, 0, nothing),
                ({"addresses": {"http": "unix:///run/consul.sock"}}, 0, nothing),
                (client, 0, nothing),
                ({**client, "acl": {"enabled": True}}, 0, nothing),
                ({**client, "acl": {"default_policy": "deny"}}, 0, nothing),
                ({**client, "acl": {"default_policy": "allow"}}, 0,
                 [{"user": "*", "may": some}, {"address": "0.0.0.0/0", "may": some}, {"address": "::/0", "may": some}]),
                ({"client_addr": "127.0.0.1"}, 0, owner),
                ({"acl": {"enabled": True}, "http_config": {"allow_write_http_from": ["10.1.0.0/16"]}}, 0,
                 [{"user": "*", "may": ["read"]}, {"address": "10.1.0.0/16", "may": some}])]:
            with self.subTest(config):
                ours, _ = self.settings({"server": True, "client_addr": "0.0.0.0", **config}, code)
                self.assertEqual((ours["grant"], "allow" in ours.get("http", {})), (grants, len(grants) > 1))
        self.assertRegex(self.settings({})[1], "servers decide.*default_policy")

        ours, listed = self.settings({**tls, "server": True, "verify_incoming": True, "ports": {"https": 8501},
                                      "addresses": {"http": "127.0.0.1 172.17.0.1", "https": "0.0.0.0"}}, 1)

        self.assertEqual((ours["grant"], "allow" in ours["http"]), (owner, False))
        self.assertIn("verify_incoming: NOT CONVERTED", listed)

    def test_a_full_disk_leaves_nothing(self):
        self.convert({"a.json": {"service": {"name": "web"}}})
        self.ours.mkdir()
        script = 'mount -t tmpfs -o size=$(getconf PAGESIZE) none "$1" && { "$0" import consul "$2" --into "$1/a/b/"; echo $?; ls -A "$1"; }'

        ran = self.host.run("unshare", "-m", "sh", "-c", script, BINARY, self.ours, self.theirs)

        self.assertEqual(ran.stdout, "1\n")
        self.assertRegex(ran.stderr, "a.toml.*No space left")

    def test_the_name_of_an_earlier_start_can_be_forgotten(self):
        self.host.start()
        listing = "from kazoo.client import *; c = KazooClient('127.0.0.1:2181'); c.start(); print(c.get_children('/roster/hosts'))"
        wait_until("the first name is stored", lambda: self.host.name in self.host.run(sys.executable, "-c", listing).stdout)
        self.host.stop()
        self.convert({"a.json": {"node_name": "old-1", "node_id": "11111111-2222-3333-4444-555555555555"}})
        self.start_roster()
        wait_until("the new name is there", lambda: self.host.members() == ["old-1"])
        wait_until("the old one is absent", lambda: self.host.name in self.host.roster("members").stdout, 30)

        wait_until("it is forgotten", lambda: self.host.roster("members", "forget", self.host.name, fails=None).returncode == 0, 30)

        wait_until("all is well", lambda: self.host.roster("status", fails=None).returncode == 0, 30)
        self.assertNotIn(self.host.name, self.host.roster("members").stdout)

    def test_the_pages_commands_let_the_group_read_whatever_the_umask(self):
        self.convert({"a.json": {"service": {"name": "web"}}})
        commands = re.search(r"(?ms)^roster import consul \S+ --into.*?(?=^roster validate)", (ROOT / "docs/import.md").read_text())[0]
        for theirs, ours in {"roster import": f"{BINARY} import", "/etc/consul.d": self.theirs, "/root/new": self.directory / "new",
                             "/etc/roster": self.ours, "root:roster": "root:root"}.items():
            commands = commands.replace(theirs, str(ours))
        self.ours.mkdir()

        self.host.run("sh", "-ec", f"umask 077; {commands}", check=True)

        self.assertEqual({path.name: path.stat().st_mode & 0o777 for path in self.ours.rglob("*")},
                         {"roster.toml": 0o640, "services.d": 0o750, "a.toml": 0o640})

    def test_with_deny_https_answers_only_to_a_token(self):
        key, certificate = self.directory / "key", self.directory / "certificate"
        self.host.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=a",
                      "-keyout", key, "-out", certificate, check=True)
        self.convert({"a.json": {"acl": [{"enabled": True, "default_policy": "deny"}], "addresses": {"https": "0.0.0.0"},
                                 "ports": {"https": 8501, "dns": -1},
                                 "tls": {"defaults": {"cert_file": "/none", "key_file": str(key)}, "https": {"cert_file": str(certificate)}}}})
        self.start_roster()
        made = wait_until("root gets a token", lambda: self.host.run("curl", "-sf", "-XPUT", "http://127.0.0.1:8500/v1/acl/bootstrap").stdout)

        said = [self.other.run("curl", "-sk", "-XPUT", "-H", f"X-Consul-Token: {token}", f"https://{self.host.address}:8501/v1/kv/a").stdout
                for token in ("", json.loads(made)["SecretID"])]

        self.assertRegex(said[0], "Permission denied")
        self.assertEqual(said[1].strip(), "true")

    def test_a_watch_becomes_a_unit_whose_program_gets_consuls_json(self):
        seen = self.directory / "seen"
        files, listed = self.convert({"a.json": {"service": {"name": "web", "port": 80}, "watches": [
            {"type": "service", "service": "web", "token": SECRET, "handler": f"cat >{seen}"},
            {"type": "keyprefix", "prefix": "app/", "args": ["/bin/echo", "100% $HOME"]}]}})
        self.start_roster()

        first, second = (re.search("ExecStart=roster (.*)", files[f"systemd/roster-watch-{number}.service"])[1] for number in (1, 2))
        wait_until("the agent answers", lambda: self.host.roster("services", "web", fails=None).returncode == 0)
        watch = subprocess.Popen([*self.host.inside, BINARY, *shlex.split(first)], stdout=subprocess.DEVNULL)
        self.addCleanup(watch.wait)
        self.addCleanup(watch.kill)

        wait_until("the program has run", lambda: seen.exists() and seen.read_text().strip().endswith("]"))
        self.assertEqual(json.loads(seen.read_text())[0]["Service"]["Port"], 80)
        self.assertEqual(second, 'watch "--key=app/" "--" "/bin/echo" "100%% $$HOME"')
        self.assertRegex(listed, r"a.json:\d+: watches.token: ")
        self.assertNotIn(SECRET, listed + "".join(files.values()))

    def test_a_wrong_file_or_a_file_in_the_way_stops_it(self):
        self.assertIn("has no *.json or *.hcl file", self.convert({}, code=1)[1])
        for text, cause in {'{\n"a": 1,,}': "a.json:2: column", "[]": "a.json:1: a configuration must be an object",
                            json.dumps(dict.fromkeys(range(10_001), 1)): "more than 10,000"}.items():
            files, listed = self.convert({"a.json": text}, code=1)
            self.assertEqual(files, {})
            self.assertIn(cause, listed)
        mine = self.ours / "services.d/a.toml"
        mine.parent.mkdir(parents=True)
        mine.write_text("mine")

        _, listed = self.convert({"a.json": {"service": {"name": "web"}}}, "--into", str(self.ours), code=1)

        self.assertIn("a.toml exists", listed)
        self.assertEqual((list(self.ours.rglob("*.toml")), mine.read_text()), ([mine], "mine"))
        self.convert({}, "--into", str(self.ours), "--overwrite", code=2)
        self.assertIn('name = "web"', self.host.roster("import", "consul", str(self.theirs / "a.json")).stdout)


if __name__ == "__main__":
    machines.enter()
    cases.main()
