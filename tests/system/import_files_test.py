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
             'GetAllInterfaces | include "flags" "loopback" | sort "address" | attr "address"',
             "GetPrivateIPs", "GetPublicIPs", 'GetInterfaceIP "off"', 'GetPublicInterfaces | join "address" ":1 "',
             'GetPrivateInterfaces | sort "address" | join "address" ":1 "',
             'GetAllInterfaces | exclude "flags" "up" | sort "address" | attr "address"', 'GetInterfaceIP "^lan$"']


class Importing(BareHosts):
    count = 2

    def setUp(self):
        super().setUp()
        self.host, self.other = self.hosts
        self.theirs, self.ours = self.directory / "consul.d", self.directory / "ours"
        self.theirs.mkdir()

    def convert(self, files, *more, code=0):
        """Returns the printed files by name, and the list without the folder's path."""
        server = {"0.json": {"server": True}} if files else {}  # The files of a client do not say who has rights.
        for name, content in (server | files).items():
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

    def start_roster(self, code=0):
        self.convert({}, "--into", str(self.ours), code=code)
        self.host.roster("validate", str(self.ours / "roster.toml"))
        self.host.arguments = ["--config", str(self.ours / "roster.toml"), "--data-dir", self.host.data]
        self.host.launch()

    def add_interface(self, name, *addresses, state="up"):
        for command in f"link add {name} {state} type bridge", *(f"addr add {one} dev {name} {'nodad' * (':' in one)}" for one in addresses):
            self.host.run("ip", *command.split(), check=True)

    def ask_consul(self, path):
        return json.loads(wait_until("Consul answers", lambda: self.host.run("curl", "-sf", f"http://127.0.0.1:8500/v1/{path}").stdout, 30))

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
        for name, addresses in {"off": ["10.0.0.1/8", "12.0.0.1/8"], "docker0": ["172.17.0.1/16"], "wan": ["11.0.0.1/24"],
                                "lan": ["192.168.0.9/17", "192.168.200.1/25", "203.0.113.1/26"]}.items():
            self.add_interface(name, *addresses, state="down" if name == "off" else "up")
        ours, _ = self.settings({"bind_addr": self.host.address, "disable_update_check": True,
                                 "recursors": [f"{{{{ {text} }}}}:{port}" for port, text in enumerate(TEMPLATES, 1)]})

        self.start_consul()

        self.assertEqual(list(dict.fromkeys(ours["dns"]["forward"]["servers"])), self.ask_consul("agent/self")["DebugConfig"]["DNSRecursors"])

    def test_a_wildcard_means_the_address_that_consul_chooses_and_both_families(self):
        config = {"bind_addr": "[::]", "client_addr": "0.0.0.0", "disable_update_check": True}
        self.add_interface("off", "10.0.0.1/8", state="down")
        self.assertEqual(self.settings({})[0]["address"], self.host.address)
        self.assertIn("NOT CONVERTED: this host has no public IPv6 address", self.settings(config, 1)[1])
        self.add_interface("six", "fd00::1/64", "2a00::7/64")

        def observe():
            api = [self.host.run("curl", "-sf", f"http://{own}:8500/v1/agent/members").stdout for own in ("[2a00::7]", self.host.address)]
            dns = [self.host.run(*DIG, f"@{own}", "-p", "8600", "+short", "old.node.consul", "AAAA").stdout for own in ("2a00::7", self.host.address)]
            return all(api) and [json.loads(one)[0]["Addr"] for one in api if one != "[]"] + [one.strip() for one in dns] == ["2a00::7"] * 4

        self.convert({"a.json": {**config, "node_name": "old", "bootstrap": True, "performance": {"raft_multiplier": 1}}})
        consul = self.start_consul()
        wait_until("Consul answers so", observe, 30, every=0.2)
        consul.kill()
        consul.wait()
        self.start_roster()
        wait_until("Roster answers so", observe, 30, every=0.2)

        self.add_interface("more", "2a00:1::7/64")
        self.assertIn("NOT CONVERTED: this host has more than one public IPv6", self.convert({}, code=1)[1])

    def test_a_key_that_stands_twice_is_read_as_consul_reads_it(self):
        files = {"a.json": """{"service": {"name": "a", "port": 1, "port": 2, "tags": ["x"], "tags": ["y"], "meta": {"k": "1", "k": "2"},
                                           "address": "10.0.0.1", "address": "", "check": {"ttl": "1h", "notes": "1", "notes": "2"}}}""",
                 "b.hcl": """service { name = "x" name = "b" port = 1 port = 2 tags = ["x"] tags = ["y"] meta { k = "1" k = "2" }
                                       checks = [{ ttl = "1h" notes = "1" }] checks = [{ ttl = "1h" notes = "2" }] }""",
                 "c.json": """{"service": {"name": "lost"}, "service": {"name": "c", "meta": {"k": "1"}, "meta": {"l": "2"},
                                           "check": {"ttl": "1h", "notes": "1"}, "check": {"ttl": "1h", "notes": "2"}}}"""}

        def observe():
            checks = self.ask_consul("agent/checks").values()
            return {name: [one["Port"], one["Address"], one["Tags"], one["Meta"], sorted(c["Notes"] for c in checks if c["ServiceID"] == name)]
                    for name, one in self.ask_consul("agent/services").items()}

        _, listed = self.convert({**files, "d.json": {"disable_update_check": True}})
        consul = self.start_consul()
        before = observe()
        consul.kill()
        consul.wait()
        self.start_roster()
        wait_until("the import gives the same", lambda: observe() == before)
        self.assertEqual(sorted(before), ["a", "b", "c"])
        self.assertIn('c.json:1: "service" is given twice: as in Consul, only the last one counts', listed)

        for name, text in files.items():
            (self.ours / "services.d" / name).with_suffix(".toml").unlink()
            (self.ours / "services.d" / name).write_text(text)

        # As release 0.4.0 did, the agent also keeps the blocks that Consul drops.
        kept = {"lost": [0, "", [], {}, []], "c": [0, "", [], {"k": "1", "l": "2"}, ["1", "2"]]}
        wait_until("services.d gives the same", lambda: observe() == before | kept)
        warned = self.host.roster("validate", str(self.ours / "roster.toml")).stderr
        self.assertRegex(warned, '(?s)a.json:1: warning: "port" is given twice.*c.json:1: warning: "service" is given twice: both apply')

    def test_it_fails_exactly_if_something_will_stop_working(self):
        watch = {"type": "service", "service": "web", "args": ["/bin/true"]}
        for stops, works in [
                ({"alt_domain": "example"}, {"alt_domain": ""}),
                ({"watches": [{**watch, "datacenter": "dc2"}]}, {"datacenter": "dc2", "watches": [{**watch, "datacenter": "DC2", "stale": True}]}),
                ({"watches": [{**watch, "type": "keyprefix", "prefix": "a"}]}, {"watches": [watch]}),
                ({"watches": [watch], "acl": {"enabled": True, "default_policy": "deny"}}, {"watches": [watch], "acl": {"enabled": True}}),
                ({"enable_agent_tls_for_checks": True, "server_name": "a"}, {"server_name": "a"}),
                ({"connect": {"enabled": True}}, {"connect": {"enabled": False}}),
                ({"ports": {"grpc": 8502}}, {"ports": {"grpc": -1}}),
                ({"acl": {"tokens": {"default": "a"}}}, {"acl": {"tokens": {"agent": "a"}}}),
                ({"retry_join_wan": ["a"]}, {"retry_join": ["a"], "primary_datacenter": "dc1"}),
                ({"telemetry": {"statsd_address": "a:1"}}, {"telemetry": {"prometheus_retention_time": "1m"}}),
                ({"disable_remote_exec": False}, {"disable_remote_exec": True}),
                ({"limits": {"kv_max_value_size": 1 << 20}}, {"limits": {"kv_max_value_size": 1 << 19}}),
                ({"session_ttl_min": "5s"}, {"session_ttl_min": "10s"}),
                ({"partition": "shop"}, {"partition": "default"}),
                ({"service": {"name": "a", "namespace": "shop"}}, {"service": {"name": "a", "namespace": "default"}}),
                ({"service": {"name": "a", "connect": {"sidecar_service": {}}}}, {"service": {"name": "a", "connect": {}}}),
                ({"enable_agent_tls_for_checks": True, "ca_path": "/a"}, {"enable_agent_tls_for_checks": False, "ca_path": "/a"}),
                ({"enable_agent_tls_for_checks": True, "auto_encrypt": {"tls": True}}, {"auto_encrypt": {"tls": True}})]:
            with self.subTest(stops):
                self.assertIn("NOT CONVERTED", self.settings(stops, 1)[1])
                self.settings(works)

    def test_dns_answers_whom_and_what_it_answered_before(self):
        config = {"client_addr": "0.0.0.0", "recursors": ["10.0.0.2"]}
        dns = self.settings(config)[0]["dns"]
        self.assertEqual((dns["forward"]["rebind_allow"], "allow" in dns), (["all"], False))

        self.add_interface("wan", "11.0.0.1/24")

        self.assertEqual(self.settings({"client_addr": "0.0.0.0"})[0]["dns"]["allow"], ["0.0.0.0/0", "::/0"])
        self.assertIn("recursors: NOT CONVERTED", self.settings(config, 1)[1])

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
            }}""", "b.hcl": 'log_level = "WARNING"'}, code=1)

        for line in ("1: server: .*roster invite --server", "2: retry_join: .*roster join", "3: encrypt: .*roster invite", "4: acl.tokens.agent: ",
                     "5: telemetry.circonus_api_token: NOT CONVERTED.*/metrics", "6: never_heard_of: .*does not know", "7: log_level: replaced by b.hcl:1",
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
                                 "a.hcl": 'service "db" { meta { a = "1" } meta { b = "2" } }'}, code=1)  # for [containers]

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
                ({"addresses": {"http": "unix:///run/consul.sock"}}, 1, nothing),
                (client, 1, nothing),
                ({**client, "acl": {"enabled": True}}, 1, nothing),
                ({**client, "acl": {"default_policy": "deny"}}, 0, nothing),
                ({**client, "acl": {"default_policy": "allow"}}, 0,
                 [{"user": "*", "may": some}, {"address": "0.0.0.0/0", "may": some}, {"address": "::/0", "may": some}]),
                ({"client_addr": "127.0.0.1"}, 0, owner),
                ({"acl": {"enabled": True}, "http_config": {"allow_write_http_from": ["10.1.0.0/16"]}}, 0,
                 [{"user": "*", "may": ["read"]}, {"address": "10.1.0.0/16", "may": some}])]:
            with self.subTest(config):
                ours, _ = self.settings({"server": True, "client_addr": "0.0.0.0", **config}, code)
                self.assertEqual((ours["grant"], "allow" in ours.get("http", {})), (grants, len(grants) > 1))
        self.assertRegex(self.settings(client, 1)[1], "servers decide.*default_policy")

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

    def test_the_group_cannot_write_what_is_imported_with_umask_002(self):
        self.convert({"a.json": {"service": {"name": "web"}}})

        self.host.run("sh", "-ec", f"umask 002; {BINARY} import consul {self.theirs} --into {self.ours}", check=True)

        self.assertEqual([path.stat().st_mode & 0o777 for path in (self.ours, self.ours / "services.d")], [0o755] * 2)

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
            {"type": "keyprefix", "prefix": "app/", "args": ["/bin/echo", "100% $HOME"]}]}}, code=1)
        self.start_roster(code=1)

        first, second = (re.search("ExecStart=roster (.*)", files[f"systemd/roster-watch-{number}.service"])[1] for number in (1, 2))
        wait_until("the agent answers", lambda: self.host.roster("services", "web", fails=None).returncode == 0)
        watch = subprocess.Popen([*self.host.inside, BINARY, *shlex.split(first)], stdout=subprocess.DEVNULL)
        self.addCleanup(watch.wait)
        self.addCleanup(watch.kill)

        wait_until("the program has run", lambda: seen.exists() and seen.read_text().strip().endswith("]"))
        self.assertEqual(json.loads(seen.read_text())[0]["Service"]["Port"], 80)
        self.assertEqual(second, 'watch "--key=app/" "--as-consul" "--" "/bin/echo" "100%% $$HOME"')
        self.assertRegex(listed, r"a.json:\d+: watches.token: NOT CONVERTED")
        self.assertNotIn(SECRET, listed + "".join(files.values()))

    def test_handlers_of_keys_get_what_consul_gave_them_at_any_address(self):
        kinds = [{"type": "keyprefix", "prefix": "/"}, {"type": "keyprefix", "prefix": "app/"}, {"type": "key", "key": "app/a"}]
        seen = [self.directory / f"seen{number}" for number in range(len(kinds))]
        files, _ = self.convert({"a.json": {
            "client_addr": self.host.address, "ports": {"http": 8501}, "bootstrap": True, "disable_update_check": True, "performance": {"raft_multiplier": 1},
            "watches": [{**kind, "handler": f"(echo $CONSUL_INDEX; cat) >{file}.new; mv {file}.new {file}"} for kind, file in zip(kinds, seen, strict=True)]}})

        def read(file):
            index, text = file.read_text().split("\n", 1)
            return index.isdigit(), json.loads(text, object_hook=lambda key: {key["Key"]: key["Value"]})

        def observe():
            wait_until("all have run", lambda: all(file.exists() for file in seen), 30)
            self.assertEqual([read(file) for file in seen], [(True, None)] * 3)
            wait_until("the key is written", lambda: self.curl("kv/app/a", "-XPUT", "-d1", port=8501).strip() == "true")
            key = {"app/a": "MQ=="}
            wait_until("all have the key", lambda: [read(file) for file in seen] == [(True, [key]), (True, [key]), (True, key)])

        consul = self.start_consul()
        observe()
        consul.kill()
        consul.wait()
        self.start_roster()
        wait_until("the agent answers", lambda: self.curl("kv/none", "-i", port=8501).startswith("HTTP/1.1 404"))
        for number, file in enumerate(seen, 1):
            file.unlink()
            words = re.search("ExecStart=roster (.*)", files[f"systemd/roster-watch-{number}.service"])[1].replace("$$", "$")
            watch = subprocess.Popen([*self.host.inside, BINARY, *shlex.split(words)])
            self.addCleanup(watch.wait)
            self.addCleanup(watch.kill)

        observe()

    def test_what_may_be_right_gets_a_remark(self):
        foreign = "bind_addr: this host does not have that address"
        self.assertIn(foreign, self.settings({"bind_addr": "10.9.0.77"})[1])
        for config in {"bind_addr": self.host.address}, {"bind_addr": "127.0.0.2"}, {"advertise_addr": "10.9.0.77"}:
            self.assertNotIn("does not have", self.settings(config)[1])
        self.assertRegex(self.settings({"enable_agent_tls_for_checks": True})[1], "the node's name.*tls_server_name")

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
        self.assertIn('name = "web"', self.host.roster("import", "consul", str(self.theirs / "a.json"), fails=True).stdout)


if __name__ == "__main__":
    machines.enter()
    cases.main()
