#!/usr/bin/python3
"""roster.toml and services.d: strict parsing, watching and reloading, and the notifications to systemd."""

import contextlib
import http.server
import json
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import unittest

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
from kazoo.security import make_digest_acl

import cases
from roster import BINARY, Agent, wait_until

ROSTER_TOML = """
node = "host1"
data_dir = "{directory}/data"
domain = "example.internal"
datacenter = "dc7"
[dns]
listen = ["127.0.0.1:0"]
[http]
listen = ["127.0.0.1:0", "unix:{directory}/http.sock"]
[coord]
connect = ""
listen = ["127.0.0.1:0"]
session_timeout = "3s"
[[service]]
name = "web"
id = "web-1"
port = 8080
tags = ["primary"]
meta = {{ version = "1.2" }}
  [[service.check]]
  ttl = "60s"
  initial_status = "passing"
"""


class Configured(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="roster-test-"))
        self.addCleanup(shutil.rmtree, self.directory, True)
        self.services_d = self.directory / "services.d"
        self.services_d.mkdir()
        self.config = self.directory / "roster.toml"
        self.config.write_text(ROSTER_TOML.format(directory=self.directory))

    def start(self, **options):
        agent = Agent(config=self.config, data_dir=self.directory / "data", **options)
        self.addCleanup(agent.stop)
        return agent.start()

    def services(self, agent):
        return {id: (service["Port"], service["Tags"]) for id, service in agent.get("/v1/agent/services").json().items()}

    def roster(self, agent, *arguments):
        done = subprocess.run([BINARY, *arguments, "--http-addr", f"http://127.0.0.1:{agent.http_port}"],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=30)
        self.assertEqual(done.returncode, 0, done.stdout)
        return done.stdout

    def write(self, name, text):
        beside = self.services_d / f".{name}.tmp"
        beside.write_text(text)
        beside.rename(self.services_d / name)

    def test_the_example_in_the_readme_works(self):
        agent = self.start()
        self.assertEqual(agent.node, "host1")
        wait_until("web is answered", lambda: agent.addresses("primary.web.service.example.internal") == ["127.0.0.1"])
        self.assertEqual(agent.addresses("web.service.dc7.example.internal"), ["127.0.0.1"])
        self.assertEqual(agent.dig("web.service.roster.internal")[0], "REFUSED")
        over_socket = subprocess.run(["curl", "-s", "--unix-socket", str(self.directory / "http.sock"),
                                      "http://roster/v1/catalog/datacenters"], capture_output=True, timeout=10)
        self.assertEqual(over_socket.stdout.strip(), b'["dc7"]')

    def test_files_in_services_d_register_change_and_deregister_services(self):
        agent = self.start()
        wait_until("the main file's service is there", lambda: self.services(agent) == {"web-1": (8080, ["primary"])})

        self.write("db.toml", '[[service]]\nname = "db"\nport = 5432\n')
        wait_until("a new file registers", lambda: self.services(agent).get("db") == (5432, []))
        wait_until("it is answered", lambda: agent.addresses("db.service.example.internal"))
        untouched = agent.get("/v1/health/service/web").index
        self.write("db.toml", '[[service]]\nname = "db"\nport = 5433\ntags = ["new"]\n')
        wait_until("an edit applies", lambda: self.services(agent).get("db") == (5433, ["new"]))
        self.assertEqual(agent.get("/v1/health/service/web").index, untouched)
        self.write("db.toml", '[[service]]\nname = "db"\nprot = 5433\n')
        wait_until("the log says why", lambda: "db.toml:3" in agent.log() and '"port"' in agent.log())
        self.assertEqual(self.services(agent).get("db"), (5433, ["new"]))
        reloaded = agent.request("PUT", "/v1/agent/reload")
        self.assertEqual((reloaded.status, b"db.toml:3" in reloaded.body), (500, True), reloaded.body)
        self.write("consul.json", '{"service": {"name": "old", "port": 81}}')
        wait_until("Consul's files are read, too", lambda: self.services(agent).get("old") == (81, []))
        self.assertIn(f"{self.services_d}/db.toml", self.roster(agent, "deregister", "db"))
        self.write("db.toml", '[[service]]\nname = "db"\nport = 5433\n')
        wait_until("it is back", lambda: "db" in self.services(agent))
        (self.services_d / "db.toml").unlink()
        wait_until("a removal deregisters", lambda: "db" not in self.services(agent))

    def test_a_file_of_consul_adds_checks_to_the_service_of_another(self):
        class OnlyEncoded(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.send_response(200 if self.path == "/my%20caf%C3%A9" else 404)
                self.end_headers()

            def log_message(self, *_):
                pass

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), OnlyEncoded)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        port = server.server_port
        self.write("a.hcl", f'check "port" {{ service_id = "db", tcp = ":{port}", interval = "1s" }}\n'
                            f'check "page" {{ service_id = "db", http = "http://:{port}/my caf\\u00e9", interval = "1s" }}\n')
        self.write("db.hcl", 'service "db" { port = 5432 }\n')
        agent = self.start()
        self.roster(agent, "register", "--name", "cli", "--check-tcp", f":{port}", "--check-http", f":{port}/my café")

        def checks(service):
            return {id: check["Status"] for id, check in agent.get("/v1/agent/checks").json().items()
                    if check["ServiceID"] == service}

        wait_until("the file's checks pass", lambda: checks("db") == {"port": "passing", "page": "passing"})
        wait_until("the command's checks pass", lambda: list(checks("cli").values()) == ["passing"] * 2)
        self.write("a.hcl", "# no checks today\n")
        wait_until("the checks go with their text", lambda: checks("db") == {})
        self.assertIn("db", self.services(agent))
        self.write("db.hcl", '/* service "db" { port = 5432 } */\n')
        wait_until("a file of comments declares nothing", lambda: "db" not in self.services(agent))

    def test_the_configured_superuser_passes_every_acl(self):
        self.config.write_text(self.config.read_text().replace(
            "[coord]", '[coord]\nsuper_digest = "super:xQJmxLMiHGwaqBvst5y6rkB6HQs="', 1))
        client = KazooClient(self.start().coord)
        client.start()
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        client.create("/theirs", b"x", acl=[make_digest_acl("pat", "secret", read=True)])
        client.add_auth("digest", "super:wrong")
        self.assertRaises(NoAuthError, client.get, "/theirs")
        client.add_auth("digest", "super:admin")
        self.assertEqual(client.get("/theirs")[0], b"x")

    def test_sighup_reloads_the_main_file(self):
        agent = self.start()
        wait_until("web is there", lambda: "web-1" in self.services(agent))
        text = self.config.read_text().replace('id = "web-1"\nport = 8080', 'id = "web-1"\nport = 8081')
        self.config.write_text(text)
        agent.process.send_signal(signal.SIGHUP)
        wait_until("the new port is there", lambda: self.services(agent).get("web-1") == (8081, ["primary"]))

        self.config.write_text(text.replace('datacenter = "dc7"', 'zone = "a"').replace("8081", "8082"))
        self.assertIn("datacenter, zone", self.roster(agent, "reload"))
        self.assertEqual(self.services(agent)["web-1"], (8082, ["primary"]))
        self.config.write_text(text)
        self.assertNotIn("warning", self.roster(agent, "reload"))

        self.config.write_text("nonsense = 1\n" + text)
        agent.process.send_signal(signal.SIGHUP)
        wait_until("the log has the reason", lambda: "roster.toml:1" in agent.log())
        self.assertEqual(self.services(agent)["web-1"], (8081, ["primary"]))

    def test_api_registrations_survive_a_restart_and_files_take_precedence(self):
        agent = self.start()
        agent.put("/v1/agent/service/register", {"Name": "api", "Port": 1, "Check": {"TTL": "60s"}})
        agent.put("/v1/agent/check/pass/service:api?note=warm")
        wait_until("api passes", lambda: agent.healthy_ports("api") == [1])

        agent.terminate()
        self.config.write_text(self.config.read_text().replace('name = "web"', 'name = "site"'))
        agent.start()

        wait_until("api passes again", lambda: agent.healthy_ports("api") == [1])
        wait_until("the file's service wins", lambda: agent.healthy_ports("site") == [8080])
        self.assertEqual(agent.healthy_ports("web"), [])

    def test_validate_reports_every_error(self):
        fine = subprocess.run([BINARY, "validate", str(self.config)], capture_output=True, text=True, timeout=10)
        self.assertEqual((fine.returncode, fine.stdout), (0, f"{self.config}: ok\n"))
        self.config.write_text('nod = "a"\n[dns]\nworkers = "two"\n[[service]]\nport = 70000\n')
        wrong = subprocess.run([BINARY, "validate", str(self.config)], capture_output=True, text=True, timeout=10)
        self.assertEqual(wrong.returncode, 1)
        for part in (r"roster.toml:1:", "node", "roster.toml:3:", "roster.toml:5:", "70000"):
            self.assertIn(part, wrong.stdout + wrong.stderr)

    def validate(self, text, name="other.toml"):
        (self.directory / name).write_text(text)
        return subprocess.run([BINARY, "validate", name], cwd=self.directory, capture_output=True, text=True, timeout=10)

    def test_validate_fails_if_a_host_cannot_join(self):
        (self.directory / "good").write_text("c2VjcmV0LXNlY3JldC1zZWNyZXQtc2VjcmV0LTEyMw==")
        (self.directory / "weak").write_text("secret")
        server = 'data_dir = "data"\ncluster = {{ servers = ["a", "b"], secret_file = "{}" }}'
        other = 'data_dir = "data"\ncluster.token_file = "{}"'
        texts = [server.format("good"), server.format("missing"), server.format("weak"), other.format("missing"), other.format("weak")]

        self.assertEqual([self.validate(text).returncode for text in texts], [0, 1, 1, 1, 1])
        (self.directory / "data/authority").mkdir(parents=True)  # as after it has joined
        self.assertEqual([(done.returncode, "warning" in done.stderr) for done in map(self.validate, texts)],
                         [(0, False), (0, True), (0, True), (0, False), (0, False)])

    def test_a_host_that_has_joined_needs_no_token_file_whatever_its_path(self):
        (self.directory / "data/authority").mkdir(parents=True)
        for path in ("/Data/roster/join-token", "/roster-cluster-token-file", "/Volumes/Secrets/token"):
            self.assertEqual(self.validate(f'data_dir = "data"\ncluster.token_file = "{path}"').returncode, 0, path)

    def test_an_undeclared_parameter_gets_a_warning(self):
        command = '[[command]]\nname = "a"\nrun = {}\n'
        for run in ('["/bin/sh", "-c", "echo ${HOME} {} {a,b} x{2} | awk \'{print}\'"]', '["/usr/bin/env", "awk", "{print}"]',
                    '["/bin/echo", "%{http_code}", "{{end}}"]', '["/usr/bin/git", "diff", "HEAD^{commit}", "@{upstream}"]',
                    '["/bin/sed", "/a/{p}"]', '["/bin/sh", "-c", "perl -e \'print $ENV{HOME}\'"]', r"['/bin/grep', '-P', '\p{L}']"):
            done = self.validate(command.format(run))
            self.assertEqual((done.returncode, "params" in done.stderr), (0, False), run)
        wrong = command.format('["/bin/echo", "web@{instance}.service"]')

        self.assertRegex(self.validate(wrong).stderr, "warning.*{instance}")
        self.config.write_text(self.config.read_text() + wrong)
        self.assertIn("{instance}", self.start().put("/v1/agent/reload").headers["X-Roster-Warning"])

    def test_validate_warns_of_programs_that_are_missing(self):
        check = '[[service]]\nname = "a"\ncheck = [{ args = ["/none"], interval = "1s" }]'
        for done in (self.validate('command = [{ name = "a", run = ["/none"] }]'), self.validate(check, "services.d/a.toml")):
            self.assertRegex(done.stderr, "warning.*/none")

    def test_a_wait_that_a_sink_does_not_keep_gets_a_warning(self):
        sink = '[[sink]]\nname = "edge"\nkind = "exec"\nservices = ["web"]\ncommand = ["/bin/true"]\n{} = "{}"\n'
        for key in ("wait_min", "wait_max"):
            kept, too_long = (self.validate(sink.format(key, wait)) for wait in ("5s", "5001ms"))
            self.assertEqual((kept.returncode, kept.stderr, too_long.returncode), (0, "", 0))
            self.assertRegex(too_long.stderr, f"warning.*edge.*{key}")

        self.config.write_text(self.config.read_text() + sink.format("wait_max", "1m"))
        agent = self.start()
        wait_until("the log has the warning", lambda: "wait_max" in agent.log())

    def test_errors_do_not_quote_what_may_be_a_secret(self):
        check = 'service = [{{ name = "a", check = [{{ interval = "1s", {} }}] }}]'
        files = {"other.toml": ['catalog.servers = ["http://u:HUSH@host"]', 'consul = { url = "http://a", token = 31415926 }',
                                'dns.key = [{ name = "a", secret_file = "c2VjcmV0LHUSHY3JldC1zZWNyZXQ=" }]', 'dns.cookie_secrets = ["HUSH"]',
                                'coord.super_digest = "super:HUSH"',
                                'cluster = { servers = ["a", "b"], secret_file = "k3/HUSHq1vZk0p3a9mWcT7yLr2uNe5aXXbYYcZZddEEf=" }',
                                'alerts.command = "notify -pHUSH"', 'command = [{ name = "a", run = "mysql -pHUSH" }]',
                                'service = [{ name = "a", address = "u:HUSH@db" }]', check.format('args = "mysqladmin -pHUSH"'),
                                check.format('http = "htp://u:HUSH@host/"'), check.format('http = "ftp://host/?key=HUSH"'),
                                check.format('http = "http://host/", header = "Token: HUSH"')],
                 "services.d/a.hcl": ['service { name = "a"\n token = 5f1c2b7e-HUSH-4000-8000-000000000001 }']}
        for name, texts in files.items():
            for text in texts:
                with self.subTest(text):
                    done = self.validate(text, name)

                    self.assertEqual(done.returncode, 1)
                    self.assertNotRegex(done.stdout + done.stderr, "HUSH|31415926")

    def test_validate_warns_of_other_things_that_cannot_work(self):
        (self.directory / "t").write_text("a")
        sink = 'sink = [{{ name = "a", kind = "template", services = ["a"], template = "%s/t", {} }}]' % self.directory
        for text, word in (('command = [{ name = "a", run = ["/bin/true"], user = "nosuch" }]', "nosuch"),
                           ('http.listen = ["127.0.0.1:53"]\ndns.listen = ["127.0.0.1:53"]', "127.0.0.1:53"),
                           ('data_dir = "t"', "data_dir"), (sink.format('into = "/nope/a"'), "/nope"),
                           (sink.format('into = "/a", validate = ["/bin/true", "{canditate}"]'), "{candidate}"),
                           ('files = [{ set = "a", into = { a = "/srv/a" }, check = ["/bin/true", "{directory}"] }]', "{dir}")):
            self.assertIn(word, self.validate(text).stderr)

    def test_validate_fails_for_what_would_stop_the_start(self):
        for text in ('http.listen = ["0.0.0.0:8600"]', 'data_dir = "/etc/passwd/x"',
                     'service = [{ name = "a", ports = [{ name = "a", port = 1 }, { name = "b", port = 2 }] }]'):
            self.assertEqual(self.validate(text).returncode, 1, text)

    def test_a_command_that_fails_is_named_without_its_arguments(self):
        (self.directory / "t").write_text("a")
        self.config.write_text('checks.enable_local_script_checks = true\nalerts.command = ["/none -d HUSH"]\n' + self.config.read_text() + f"""
            [[service]]
            name = "db"
            check = [{{ args = ["mysqladmin ping -pHUSH"], interval = "1s" }}, {{ args = ["PGPASSWORD=HUSH", "psql"], interval = "1s" }}]
            [[sink]]
            name = "a"
            kind = "template"
            services = ["*"]
            template = "{self.directory}/t"
            into = "{self.directory}/out"
            reload = "false -u admin:HUSH"
        """)
        agent = self.start()

        def said():
            return b"".join(agent.get(f"/v1/{path}").body for path in ("roster/overview", "roster/sinks", "health/state/any")).decode() + agent.log()

        wait_until("all have failed", lambda: all(name in said() for name in ("run mysqladmin", "run PGPASSWORD", "`false", "/none")))
        self.assertNotIn("HUSH", said())

    def test_a_link_whose_target_is_gone_is_refused_and_its_service_stays(self):
        (self.directory / "db.toml").write_text('[[service]]\nname = "db"')
        (self.services_d / "db.toml").symlink_to(self.directory / "db.toml")
        agent = self.start()
        wait_until("it is registered", lambda: "db" in self.services(agent))

        (self.directory / "db.toml").unlink()

        self.assertNotEqual(agent.request("PUT", "/v1/agent/reload").status, 200)
        self.assertIn("db", self.services(agent))
        (self.services_d / "db.toml").unlink()
        wait_until("it goes with the link", lambda: "db" not in self.services(agent))

    def test_a_duration_in_seconds_says_so(self):
        self.assertIn("whole seconds", self.validate('dns.ttl = "500ms"').stderr)

    def test_files_that_are_passed_over_are_named(self):
        def named():
            return sorted(pathlib.Path(line["Why"].split(":")[0]).name for line in agent.get("/v1/roster/overview").json()["Notices"]
                          if line.get("Problem") == "file_not_read")

        parts = self.directory / "roster.d"
        parts.mkdir()
        for folder in (parts, self.services_d):
            for name in ("a.toml.bak", "a.toml~", "a.toml.dpkg-old", ".a.toml", "README", "ca.pem"):
                (folder / name).write_text("a")
            (folder / "check").write_text("#!/bin/sh")
        (parts / "x.conf").write_text("")
        agent = self.start()
        self.write("y.toml.txt", "")
        wait_until("both are named", lambda: named() == ["x.conf", "y.toml.txt"])

        (parts / "x.conf").rename(parts / "x.toml")
        (self.services_d / "y.toml.txt").rename(self.services_d / "y.toml")
        self.roster(agent, "reload")

        wait_until("none is named", lambda: named() == [])

        for number in range(12):
            self.write(f"{number:02}.conf", "")
        wait_until("eight are named, and the others are counted", lambda: named()[7:] == ["07.conf and 4 more"])

    def test_the_default_of_several_ports_is_the_port(self):
        ports = [{"Name": "admin", "Port": 9090}, {"Name": "http", "Port": 8080, "Default": True}]
        definition = 'service { name = "%s"\n ports = [{ name = "admin", port = 9090 }, { name = "http", port = 8080, default = true }] }'
        self.write("a.hcl", definition % "hcl")
        (self.directory / "consul.hcl").write_text('server = true\nbind_addr = "127.0.0.1"\n' + definition % "imported")
        subprocess.run([BINARY, "import", "consul", "consul.hcl", "--into", "new"], cwd=self.directory, check=True, capture_output=True)
        shutil.copytree(self.directory / "new/services.d", self.services_d, dirs_exist_ok=True)
        agent = self.start()
        agent.put("/v1/agent/service/register", {"Name": "http", "Address": "10.0.0.7", "Ports": ports})
        agent.put("/v1/agent/service/register", {"Name": "only", "Address": "10.0.0.7", "Ports": ports[:1]})
        agent.put("/v1/catalog/register", {"Node": "ext", "Address": "10.0.0.8", "Service": {"Service": "external", "Ports": ports}})
        client = KazooClient(agent.coord)
        client.start()
        self.addCleanup(client.stop)
        of_earlier_release = json.loads(client.get("/services/external/external@ext")[0]) | {"name": "earlier", "port": 0}
        client.create("/services/earlier/external@ext", json.dumps(of_earlier_release).encode(), makepath=True)

        for name, port in (("hcl", 8080), ("imported", 8080), ("http", 8080), ("external", 8080), ("earlier", 8080), ("only", 9090)):
            [entry] = wait_until(name, lambda name=name: agent.get(f"/v1/health/service/{name}").json())
            self.assertEqual(entry["Service"]["Port"], port, name)
        self.assertEqual(agent.dig("http.service.example.internal", "SRV")[1][0].split()[-2], "8080")

    def test_systemd_gets_state_changes_and_watchdog_pings(self):
        path = self.directory / "notify.sock"
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify:
            notify.bind(str(path))
            notify.settimeout(10)
            agent = self.start(env={"NOTIFY_SOCKET": str(path), "WATCHDOG_USEC": "300000"})
            heard = []

            def hear(text):
                while not any(text in message for message in heard):
                    heard.append(notify.recv(4096).decode())
                del heard[:]

            hear("READY=1")
            wait_until("its own service is answered", lambda: agent.dig("web.service.example.internal")[0] == "NOERROR")
            hear("WATCHDOG=1")
            agent.process.send_signal(signal.SIGHUP)
            hear("RELOADING=1")
            hear("READY=1")
            agent.process.terminate()
            hear("STOPPING=1")
            # As systemd does: an agent waits for a socket that is full.
            notify.settimeout(0.1)
            while agent.process.poll() is None:
                with contextlib.suppress(TimeoutError):
                    notify.recv(4096)
            self.assertEqual(agent.process.returncode, 0)


class Checks(unittest.TestCase):
    def test_script_checks_run_from_files_but_not_over_http(self):
        directory = pathlib.Path(tempfile.mkdtemp(prefix="roster-test-"))
        self.addCleanup(shutil.rmtree, directory, True)
        (directory / "services.d").mkdir()
        (directory / "roster.toml").write_text(
            f'data_dir = "{directory}/data"\n[dns]\nlisten = ["127.0.0.1:0"]\n[http]\nlisten = ["127.0.0.1:0"]\n'
            '[coord]\nlisten = ["127.0.0.1:0"]\n'
            f'[[service]]\nname = "job"\nport = 1\n[[service.check]]\nargs = ["/bin/sh", "-c", "test -e {directory}/up"]\n'
            'interval = "1s"\n')
        (directory / "up").touch()
        agent = Agent(config=directory / "roster.toml", data_dir=directory / "data")
        self.addCleanup(agent.stop)
        agent.start()
        wait_until("the script passes", lambda: agent.healthy_ports("job") == [1])
        (directory / "up").unlink()
        wait_until("the script fails", lambda: agent.healthy_ports("job") == [])

        refused = agent.request("PUT", "/v1/agent/service/register", {
            "Name": "bad", "Check": {"Args": ["/bin/true"], "Interval": "1s"}})
        self.assertEqual(refused.status, 400)
        self.assertRegex(refused.body.decode().lower(), "script")


if __name__ == "__main__":
    cases.main()
