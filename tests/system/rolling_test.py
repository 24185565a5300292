"""Ten hosts with a real systemd: one command restarts or reboots all that serve behind HAProxy, and no request is lost."""

import collections
import contextlib
import http.client
import json
import os
import threading
import unittest

import cases
import machines
import needs
from installed_hosts import form_cluster, installed_hosts
from roster import wait_until
from systemd_host import SYSTEMD

WEB_UNIT = """
[Service]
ExecStartPre=/usr/bin/test ! -e /etc/broken
ExecStart=/usr/sbin/nginx -e stderr -c /etc/web.conf
[X-Roster]
Name=web
Port=8080
Check=127.0.0.1:8080
[Install]
WantedBy=test.target
"""
WEB = """daemon off; master_process off; pid /run/web.pid; events {}
http { access_log off; client_body_temp_path /run/a; proxy_temp_path /run/b; fastcgi_temp_path /run/c; uwsgi_temp_path /run/d;
       scgi_temp_path /run/e; server { listen 8080; return 200 NAME; } }"""
COMMANDS = """
[[command]]
name = "restart-web"
run = ["/usr/bin/systemctl", "restart", "web@{instance}.service"]
params = { instance = "[a-z0-9][a-z0-9-]{0,31}" }
user = "root"
timeout = "2m"

[[command]]
name = "reboot"
run = ["/usr/bin/systemctl", "reboot"]
user = "root"

[[command]]
name = "introduce"
run = ["/bin/sh", "-c", 'id -un; echo "$1" >&2; /host/usr/local/bin/roster jobs progress 40; exit 3', "sh", "{text}"]
params = { text = ".*" }
user = "nobody"

[[command]]
name = "deaf"
run = ["/bin/sh", "-c", "trap '' TERM; while :; do echo still here; done"]
timeout = "1s"

[[command]]
name = "upgrade"
run = ["/bin/sh", "-c", 'systemctl daemon-reload; echo "$1"; systemctl daemon-reexec; exit 3', "sh", "{text}"]
params = { text = ".*" }
user = "root"

[[command]]
name = "restart-agent"
run = ["/bin/sh", "-c", "echo before; systemctl restart roster; echo after"]
user = "root"
"""
HAPROXY = """
global
  stats socket /run/haproxy.sock group roster mode 660 level admin
  nbthread 1
defaults
  mode http
  timeout connect 2s
  timeout client 30s
  timeout server 30s
frontend edge
  bind :8000
  default_backend web
"""
SINK = """
[[sink]]
name = "edge"
kind = "haproxy"
services = ["web"]
socket = "/run/haproxy.sock"
into = "/etc/haproxy/roster.cfg"
reload = "systemctl restart haproxy"
as_root = true
backend = ["retry-on conn-failure empty-response response-timeout"]
"""


@needs.root
class Rolling(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.hosts = cls.enterClassContext(installed_hosts(10, lasting=range(1, 11)))
        cls.edge, *cls.webs = cls.hosts
        form_cluster(cls.hosts)
        for host in cls.hosts:
            host.write("/etc/roster/roster.d/commands.toml", COMMANDS)
            host.run("systemctl", "add-wants", "test.target", "roster-host.socket")
            host.run("systemctl", "start", "roster-host.socket")
        for host in cls.webs:
            host.write("/etc/web.conf", WEB.replace("NAME", host.name))
            host.write("/etc/systemd/system/web@.service", WEB_UNIT)
            host.run("systemctl", "enable", "--now", "web@a")
        cls.edge.write("/etc/haproxy/haproxy.cfg", HAPROXY)
        cls.edge.write("/etc/haproxy/roster.cfg", "backend web\n")
        cls.edge.write("/etc/systemd/system/haproxy.service",
                       "[Service]\nExecStart=/usr/sbin/haproxy -db -f /etc/haproxy/haproxy.cfg -f /etc/haproxy/roster.cfg")
        cls.edge.run("systemctl", "start", "haproxy")
        cls.edge.write("/etc/roster/roster.d/edge.toml", SINK)
        for host in cls.hosts:
            host.roster("reload")
        wait_until("all allow the commands", lambda: [len(one["Nodes"]) for one in json.loads(
            cls.edge.roster("jobs", "commands", "--json").stdout)] == [10] * 6)

    def setUp(self):
        self.all_answer()

    def request(self):
        """Returns the name of the host that has answered, or what went wrong."""
        connection = http.client.HTTPConnection(self.edge.address, 8000, timeout=60)
        try:
            connection.request("GET", "/")
            reply = connection.getresponse()
            return reply.read().decode() if reply.status == 200 else reply.status
        except (OSError, http.client.HTTPException) as error:
            return repr(error)
        finally:
            connection.close()

    def all_answer(self):
        wait_until("all hosts answer", lambda: {self.request() for _ in range(2 * len(self.webs))} == {host.name for host in self.webs}, 30, every=0.2)

    @contextlib.contextmanager
    def no_request_is_lost(self):
        answers, over = collections.Counter(), threading.Event()

        def load():
            while not over.wait(0.02):
                answers[self.request()] += 1

        thread = threading.Thread(target=load)
        thread.start()
        try:
            yield
        finally:
            over.set()
            thread.join()
        print(f"{answers.total()} requests", flush=True)
        self.assertEqual(set(answers), {host.name for host in self.webs}, answers)

    def order(self, *words):
        ran = self.edge.run(self.edge.binary, "jobs", "run", *words, "--json", check=False, timeout=500)
        self.assertTrue(ran.stdout, ran.stderr)
        return json.loads(ran.stdout)

    def assert_states(self, job, states):
        self.assertEqual([turn["State"] for turn in job["Turns"]], states, job)

    def starts(self):
        return [host.run("systemctl", "show", "-P", "InvocationID", "web@a").stdout for host in self.webs]

    def test_a_rolling_restart(self):
        before = self.starts()

        with self.no_request_is_lost():
            job = self.order("restart-web", "instance=a", "--on", "service=web", "--batch", "10%", "--stop-on-failure")

        self.assert_states(job, ["done"] * 9)
        self.assertFalse(set(before) & set(self.starts()))

    def test_a_rolling_reboot(self):
        def boots():
            return {host.run("systemctl", "show", "-P", "UserspaceTimestampMonotonic").stdout for host in self.webs}

        before, over, down_together = boots(), threading.Event(), []

        def firmware():
            while not over.wait(0.1):
                down = [host for host in self.webs if host.unshare.poll() is not None]
                down_together.append(len(down))
                for host in down:
                    wait_until("its cable is gone", lambda host=host: not os.path.exists(f"/proc/sys/net/ipv4/conf/port{host.number}"))
                    host.boot()
                    host.plug_in()

        thread = threading.Thread(target=firmware)
        thread.start()
        try:
            with self.no_request_is_lost():
                job = self.order("reboot", "--on", "service=web", "--batch", "1", "--stop-on-failure")
        finally:
            over.set()
            thread.join()

        self.assert_states(job, ["done"] * 9)
        self.assertEqual(max(down_together), 1)
        self.assertFalse(before & boots())

    def test_a_third_host_that_fails_stops_the_rest(self):
        third = self.webs[2]
        third.run("touch", "/etc/broken")
        self.addCleanup(third.run, "sh", "-c", "rm /etc/broken && systemctl start web@a")
        before = self.starts()

        job = self.order("restart-web", "instance=a", "--on", "service=web", "--batch", "1", "--stop-on-failure")

        self.assert_states(job, ["done", "done", "failed"] + ["skipped"] * 6)
        self.assertEqual(self.starts()[3:], before[3:])

    def test_systemd_runs_a_command_as_its_user_and_ends_it(self):
        host, text = self.hosts[-1], "<3>$HOME ${HOME} %h; rm -rf /"

        turn, = self.order("introduce", f"text={text}", "--on", host.name)["Turns"]
        self.assertEqual((turn["State"], turn["ExitCode"], turn["Output"]), ("failed", 3, f"nobody\n{text}\n"))
        self.assertIn(text, host.run("journalctl", "-o", "cat", "-u", "roster-job-*").stdout)

        turn, = self.order("deaf", "--on", host.name)["Turns"]
        self.assertEqual((turn["State"], turn["ExitCode"]), ("failed", None))
        self.assertTrue(turn["Output"].endswith("still here\n"), turn)
        wait_until("no unit is left", lambda: not host.run("systemctl", "list-units", "--all", "--no-legend", "roster-job-*").stdout)

    def test_a_command_outlasts_its_agent(self):
        turn, = self.order("restart-agent", "--on", "host9")["Turns"]

        self.assertEqual((turn["State"], turn["Output"]), ("done", "before\nafter\n"))

    def test_a_command_outlasts_a_reload_of_systemd(self):
        host, text = self.hosts[-1], "$HOME; \"it's\" 100% \\"

        turn, = self.order("upgrade", f"text={text}", "--on", host.name)["Turns"]

        self.assertEqual((turn["State"], turn["ExitCode"], turn["Output"]), ("failed", 3, f"{text}\n"))
        wait_until("no unit is left", lambda: not host.run("systemctl", "list-units", "--all", "--no-legend", "roster-job-*").stdout)

    def test_a_file_that_the_agent_can_write_allows_nothing(self):
        host = self.hosts[-2]
        host.run("chown", "roster", "/etc/roster/roster.d/commands.toml")
        self.addCleanup(host.run, "chown", "root", "/etc/roster/roster.d/commands.toml")

        self.assert_states(self.order("restart-web", "instance=a", "--on", host.name), ["refused"])


if __name__ == "__main__":
    machines.enter(*SYSTEMD, "nginx-light", "haproxy")
    cases.main()
