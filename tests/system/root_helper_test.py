#!/usr/bin/python3
"""Debian's nginx follows services although the agent runs without privileges: with the root helper, and without it."""

import json

import cases
import private_host
from roster import wait_until
from systemd_host import SYSTEMD, InstalledAgent

CONFIG = """
[[sink]]
name = "edge"
kind = "template"
services = ["web"]
template = "/etc/roster/upstreams.mustache"
into = "/etc/nginx/conf.d/roster.conf"
reload = "systemctl reload nginx"
wait_max = "500ms"
timeout = "10s"
as_root = true
"""
NGINX = """
user www-data;
pid /run/nginx.pid;
events {}
http {
    include /etc/nginx/conf.d/*.conf;
    server { listen 127.0.0.1:80; location / { proxy_pass http://web; } }
    server { listen 127.0.0.1:81; return 200 one; }
    server { listen 127.0.0.1:82; return 200 two; }
    server { listen 127.0.0.1:83; limit_rate 1; root /host; }
}
"""
# Sends a line to the helper and prints the response. This runs as another user.
ASK = """
import socket, sys
client = socket.socket(socket.AF_UNIX)
client.connect("/run/roster-host.sock")
client.sendall(sys.argv[1].encode() + b"\\n")
print(client.makefile().read())
"""


class FollowingNginx(InstalledAgent):
    def start(self, sink):
        self.template = (self.share / "usr/local/share/roster/templates/nginx.mustache").read_text()
        self.host.write("/etc/roster/upstreams.mustache", self.template)
        self.host.write("/etc/nginx/nginx.conf", NGINX)
        self.host.write("/etc/nginx/conf.d/roster.conf", "upstream web { server 127.0.0.1:1 down; }\n")
        self.host.run("chown", "--reference=/etc/nginx/conf.d", "/etc/nginx/conf.d/roster.conf")
        self.host.run("mkdir", "-p", "/var/log/nginx", "/var/lib/nginx")
        self.configure(sink)
        self.host.run("systemctl", "start", "roster-host.socket", "nginx", "roster")
        wait_until("a leader", lambda: self.host.run("curl", "-sf", "localhost:8500/v1/status/leader", check=False).stdout)

    def register(self, port):
        self.host.run("curl", "-sf", "-X", "PUT", "localhost:8500/v1/agent/service/register", "-d",
                      json.dumps({"Name": "web", "ID": "web", "Address": "127.0.0.1", "Port": port}))

    def expect_answer(self, text):
        wait_until(f"nginx answers {text}", lambda: self.host.run("curl", "-s", "localhost:80").stdout == text, 30)

    def sink(self):
        return self.get("/v1/roster/sinks")[0]


class RootHelper(FollowingNginx):
    def setUp(self):
        super().setUp()
        self.start(CONFIG)

    def error(self):
        return self.sink()["Error"]

    def ask(self, user, request):
        group = {"nobody": "nogroup"}.get(user, user)
        done = self.host.run("setpriv", f"--reuid={user}", f"--regid={group}", "--clear-groups", "python3", "-c", ASK,
                             json.dumps(request), check=False)
        return done.stdout + done.stderr

    def test_nginx_follows_services_and_keeps_its_last_valid_file(self):
        self.register(81)
        self.expect_answer("one")
        self.register(82)
        self.expect_answer("two")
        self.assertEqual(self.host.run("stat", "-c", "%U %a", "/etc/nginx/conf.d/roster.conf").stdout, "root 644\n")

        self.host.write("/etc/roster/upstreams.mustache", "upstream {")
        wait_until("the sink has an error", self.error, 30)
        self.expect_answer("two")

        self.host.write("/etc/roster/upstreams.mustache", self.template)
        self.register(81)
        self.expect_answer("one")
        self.assertEqual(self.error(), "")

    def test_systemctl_reload_needs_no_pid_file_to_report_a_rejected_file(self):
        """Only the running nginx finds out that a port is in use."""
        self.register(81)
        self.expect_answer("one")
        wait_until("the new processes are seen", lambda: self.sink()["Confirmed"], 30)

        self.host.write("/etc/roster/upstreams.mustache", self.template + "server { listen 127.0.0.1:8500; }\n")

        wait_until("the sink has an error", lambda: "no new workers" in self.error(), 60)
        self.expect_answer("one")
        self.host.write("/etc/roster/upstreams.mustache", self.template)
        self.register(82)
        wait_until("the error is gone", lambda: not self.error(), 60)
        self.expect_answer("two")

    def test_the_helper_rejects_other_users_and_other_requests(self):
        self.assertIn("Permission denied", self.ask("nobody", {"sink": "edge"}))
        self.host.run("chmod", "666", "/run/roster-host.sock")
        self.assertIn("root", self.ask("nobody", {"sink": "edge"}))

        self.assertIn("../edge", self.ask("roster", {"sink": "../edge"}))
        self.assertIn("error", self.ask("roster", {"sink": "edge", "services": "x" * 1000}))
        self.assertIn("error", self.ask("roster", {"sink": "edge", "services": [{"name": "x", "instances": []}]}))
        self.host.run("chown", "roster", "/etc/roster/upstreams.mustache")
        self.assertIn("/etc/roster/upstreams.mustache", self.ask("roster", {"sink": "edge"}))


class WithoutRootHelper(FollowingNginx):
    """The agent can write the file, and systemd reloads nginx when it changes. The agent cannot see nginx in /proc."""

    def setUp(self):
        super().setUp()
        self.host.write("/etc/systemd/system/roster.service.d/nginx.conf", "[Service]\nReadWritePaths=/etc/nginx/conf.d\n")
        self.host.write("/etc/systemd/system/reload-nginx.service", "[Service]\nType=oneshot\nExecStart=systemctl reload nginx\n")
        self.host.write("/etc/systemd/system/reload-nginx.path", "[Path]\nPathChanged=/etc/nginx/conf.d/roster.conf\n")
        self.host.run("mkdir", "-p", "/etc/nginx/conf.d")
        self.host.run("chown", "roster:", "/etc/nginx/conf.d")
        self.host.run("systemctl", "daemon-reload")
        self.host.run("systemctl", "start", "reload-nginx.path")
        self.start("\n".join(line for line in CONFIG.splitlines() if not line.startswith(("as_root", "reload"))) + '\npid_file = "/run/nginx.pid"\n')

    def test_a_drain_waits_for_the_processes_from_before_the_reload(self):
        self.register(81)
        self.expect_answer("one")
        wait_until("the new processes are seen", lambda: self.sink()["Confirmed"], 30)
        self.host.run("systemd-run", "--unit=client", "curl", "-s", "-o", "/dev/null", "localhost:83/etc/roster/roster.toml")
        wait_until("nginx sends slowly", lambda: "127.0.0.1:83" in self.host.run("ss", "-Htn", "state", "established").stdout)

        drain = ["/host/usr/local/bin/roster", "drain", "web", "--wait"]
        self.assertEqual(self.host.run(*drain, "5s", check=False).returncode, 75)
        self.host.run("systemctl", "stop", "client")
        self.assertEqual(self.host.run(*drain, "30s", check=False).returncode, 0)


if __name__ == "__main__":
    private_host.enter(*SYSTEMD, "nginx-light")
    cases.main()
