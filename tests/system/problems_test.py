#!/usr/bin/python3
"""An agent's problems are in `roster status` on every host, and go when they are mended."""

import json
import resource
import shlex
import shutil
import subprocess

from kazoo.client import KazooClient

import cases
import machines
from bare_hosts import BareHosts
from roster import BINARY, ROOT, fill_disk, pause, wait_until
from tls_test import Authority

CONFIGURATION = """
access_control = "on"
[[files]]
set = "site"
into = {{ "site.conf" = "{folder}/site.conf" }}
[[sink]]
name = "nginx"
kind = "template"
services = ["web"]
template = "{root}/packaging/templates/nginx.mustache"
into = "{folder}/upstreams.conf"
reload = ["/usr/sbin/nginx", "-c", "{folder}/nginx.conf", "-s", "reload"]
[[sink]]
name = "haproxy"
kind = "haproxy"
services = ["web", "api"]
socket = "{folder}/haproxy.sock"
into = "{folder}/backends.cfg"
[[sink]]
name = "blue"
kind = "exec"
services = ["db"]
tags = ["blue"]
command = ["true"]
"""
NGINX = "daemon off; user root; pid {folder}/nginx.pid; error_log {folder}/nginx.log; events {{}}"
NGINX_WITH_UPSTREAM = NGINX + """
http {{ access_log off; include {folder}/upstreams.conf; server {{ listen 127.0.0.1:8080; location / {{ proxy_pass http://web; }} }} }}
"""
OWN_FILES = """
access_control = "{access}"
[http]
tls_listen = ["0.0.0.0:8501"]
tls_certificate = "{folder}/server.pem"
tls_key = "{folder}/server.key"
[coord.backup]
folder = "{folder}/backups"
interval = "2s"
[alerts]
command = ["{folder}/tell"]
[[sink]]
name = "nginx"
kind = "template"
services = ["web"]
template = "{root}/packaging/templates/nginx.mustache"
into = "{folder}/upstreams.conf"
reload = "kill -HUP $(cat {folder}/nginx.pid)"
pid_file = "{folder}/nginx.pid"
"""
HAPROXY = "global\n stats socket {folder}/haproxy.sock level admin\ndefaults\n timeout connect 1s\n timeout client 1s\n timeout server 1s\n"


def status(host):
    return json.loads(host.roster("status", "--json", fails=None).stdout)


def problems(host, section="Wrong"):
    return {(line["Name"], line["Problem"], line["About"]): line for line in status(host)[section] if line["Problem"]}


class Problems(BareHosts):
    count = 2

    def await_names(self, host, *expected):
        def names():
            now = status(host)
            return sorted(line["Problem"] or line["Name"] for section in ("Wrong", "Soon", "Notices") for line in now[section])
        wait_until(f"{host.name} has {expected}", lambda: names() == sorted(expected), 10, 0.2)

    def launch(self, host, *command):
        process = subprocess.Popen([*host.inside, *command], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        return process

    def await_problems(self, expected, section="Wrong"):
        for host in self.hosts:
            wait_until(f"{host.name} has {expected}", lambda host=host: set(problems(host, section)) == expected, 20, 0.2)

    def assert_hides_services(self, host):
        def call(path, *options):
            return host.run("curl", "-fsS", f"http://127.0.0.1:8500/v1/{path}", *options).stdout

        rules = 'service "web" { policy = "read" }\nnode_prefix "" { policy = "read" }\nagent_prefix "" { policy = "read" }'
        call("acl/policy", "-X", "PUT", "-d", json.dumps({"Name": "web", "Rules": rules}))
        token = json.loads(call("acl/token", "-X", "PUT", "-d", json.dumps({"Policies": [{"Name": "web"}]})))
        for path in ("roster/overview", "roster/page/hosts", "roster/hosts"):
            seen = call(path, "-H", f"X-Consul-Token: {token['SecretID']}")
            self.assertIn("file_refused", seen)
            self.assertNotRegex(seen, r"mail\.toml|\bapi\b|instance of db")

    def test_a_member_reports_them_to_all_hosts(self):
        server, member = self.hosts
        folder = member.directory
        files = folder / "services.d"
        files.mkdir()
        (folder / "nginx.conf").write_text(NGINX.format(folder=folder))
        (folder / "haproxy.cfg").write_text(HAPROXY.format(folder=folder))
        (folder / "backends.cfg").write_text("")
        server.configure('access_control = "on"')
        member.configure(CONFIGURATION.format(folder=folder, root=ROOT))
        member.start().roster("join", server.start().invite())
        for name in ("web", "api", "db", "api.v2"):
            server.roster("register", "--name", name, "--port", "80")
        (server.directory / "site.conf").write_text("pushed")
        wait_until("it is pushed", lambda: server.roster("files", "push", "site", server.directory / "site.conf", fails=None).returncode == 0)
        (folder / "site.conf").write_text("edited")
        member.roster("reload")
        (files / "mail.toml").write_text("[[service]]\nnam = 'mail'")
        share = self.launch(member, BINARY, "share", "index", "--parts", "1", "--", "false")
        balancers = {("web", "sink_failing", "nginx"), (member.name, "sink_failing", "haproxy")}

        self.await_problems(balancers | {("db", "sink_empty", "blue db"), (member.name, "file_refused", str(files / "mail.toml")),
                                         (member.name, "share_failing", "index")})
        self.await_problems({("api.v2", "no_dns_name", ""), (member.name, "files_edited", "site")}, "Notices")
        for host in self.hosts:
            for line in [*problems(host).values(), *problems(host, "Notices").values()]:
                self.assertIn(host.roster(*shlex.split(line["Next"])[1:], fails=None).returncode, (0, 1), line)
        self.assert_hides_services(server)

        share.terminate()
        (files / "mail.toml").unlink()
        server.roster("register", "--name", "db", "--port", "80", "--tag", "blue")
        programs = [self.launch(member, "nginx", "-c", folder / "nginx.conf"),
                    self.launch(member, "haproxy", "-f", folder / "haproxy.cfg", "-f", folder / "backends.cfg")]
        self.await_problems(set())
        server.roster("status")

        for program in programs:
            program.terminate()
        self.await_problems(balancers)

    def test_faults_of_its_own_files_come_and_go(self):
        host = self.hosts[0]
        folder, config = host.directory, host.directory / "roster.toml"
        authority = Authority(folder)
        authority.issue("server", days=2)
        (folder / "backups").touch()
        (folder / "data").mkdir()
        (folder / "data/journal").touch()
        (folder / "nginx.conf").write_text(NGINX_WITH_UPSTREAM.format(folder=folder))
        host.configure(OWN_FILES.format(folder=folder, root=ROOT, access="warn"))
        host.start().roster("register", "--name", "web", "--port", "80")
        self.assertIn(f"{folder}/tell", host.roster("validate", config).stderr)
        self.assertIn(f"{folder}/tell", host.refusal("reload"))
        (folder / "server.pem").write_text("broken")
        config.write_text("nonsense")
        host.roster("reload", fails=True)

        self.await_names(host, "access_open", "alerts_command_missing", "backup_failing", "certificate_ending", "certificate_refused",
                         "configuration_refused", "journal_failing", "sink_failing")

        (folder / "backups").unlink()
        (folder / "data/journal").unlink()
        authority.issue("server", days=100)
        shutil.copy("/bin/true", folder / "tell")
        nginx = self.launch(host, "nginx", "-c", folder / "nginx.conf")
        config.write_text(OWN_FILES.format(folder=folder, root=ROOT, access="on"))
        host.roster("reload")
        self.await_names(host)

        nginx.terminate()
        self.await_names(host, "sink_failing")

    def test_an_agent_without_file_descriptors_says_so_afterwards(self):
        if "libubsan" in subprocess.run(["ldd", BINARY], capture_output=True, text=True, check=False).stdout:
            self.skipTest("UBSan needs a pipe to check an object")
        host = self.hosts[0].start()
        limits = resource.prlimit(host.process.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(host.process.pid, resource.RLIMIT_NOFILE, (0, limits[1]))
        self.assertNotEqual(host.run("curl", "-m", "0.5", "http://127.0.0.1:8500/v1/agent/self", check=False).returncode, 0)
        wait_until("it has tried", lambda: "cannot accept" in (host.directory / "log").read_text())

        resource.prlimit(host.process.pid, resource.RLIMIT_NOFILE, limits)

        wait_until("it is a problem", lambda: ("host1", "accept_failing", "") in problems(host))

    def test_faults_of_the_tree_are_listed_once(self):
        server, member = self.hosts
        server.configure('access_control = "off"\n[coord]\nlisten = ["0.0.0.0:2181"]\n')
        server.start()
        member.start().roster("join", server.invite())
        client = KazooClient(f"{server.address}:2181")
        client.start(60)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        server.roster("register", "--name", "web", "--port", "80", "--tag", "too long for DNS" * 5)
        znodes = {"/services/web/one": b"{", "/services/web/two": b"{", "/services/listed": b"10.0.0.1:80,10.0.0.2:8O",
                  "/services/many": ",".join(f"10.1.{i // 250}.{i % 250}:80" for i in range(2000)).encode(),
                  "/roster/acl/policy-1": json.dumps({"ID": "1", "Name": "old", "Rules": "service {"}).encode()}
        for path, data in znodes.items():
            client.create(path, data, makepath=True)
        for host in self.hosts:
            self.await_names(host, "access_open", "znode_skipped", "list_faulty", "dns_incomplete", "policy_invalid")

        for path in znodes:
            client.delete(path)
        self.await_names(member, "access_open")


class EndedWrites(BareHosts):
    def test_a_member_notices_full_disks_and_a_lost_majority(self):
        for host in self.hosts[:3]:
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=96m", "none", host.directory], check=True)
            self.addCleanup(subprocess.run, ["umount", "-l", host.directory], check=True)
        *servers, member = (host.start() for host in self.hosts)
        leader = servers[0]
        for host in servers[1:]:
            host.roster("join", leader.invite("--server"))
        member.roster("join", leader.invite())
        wait_until("all three vote", lambda: list(leader.servers().values()) == ["voter"] * 3)

        def await_refusal(expected):
            wait_until(f"writes are refused: {expected}", lambda: status(member)["Core"]["RefusesWrites"] == expected, 30, 0.2)

        for host in servers:
            fill_disk(host.directory / "filler", 20 << 20)
        await_refusal(True)
        for host in servers:
            (host.directory / "filler").unlink()
        await_refusal(False)

        connections = member.run("ss", "-tnH", "state", "established", "dport = :2281").stdout
        others = [host for host in servers if f"{host.address}:" not in connections]
        for host in others:
            pause(host.process)
        wait_until("the member knows", lambda: any(line["Kind"] == "core" for line in status(member)["Wrong"]), 3)


if __name__ == "__main__":
    machines.enter("nginx", "haproxy")
    cases.main()
