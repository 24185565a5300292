#!/usr/bin/python3
"""`roster resolver setup --virtual` under the packaged units, on a host with its own control groups and BPF file system."""

import json
import re
import signal
import subprocess

import cases
import private_host
from roster import PATIENCE, wait_until
from systemd_host import SYSTEMD, InstalledAgent, SystemdHost, settle

ROSTER = "/host/usr/local/bin/roster"
CONFIG = 'node = "host1"\naddress = "10.1.2.3"\n[dns]\nlisten = ["127.0.0.2:53"]\n'
WEB = "web.virtual.roster.internal"
TRACES = ("/etc/roster/roster.d/resolver-virtual.toml", "/etc/systemd/system/roster-host.service.d", "/sys/fs/bpf/roster")
CAP_NET_ADMIN, CAP_SYS_PTRACE, CAP_BPF = 12, 19, 39
FAR_HOST = """ip netns add far
ip link add near type veth peer name far netns far
ip address add 10.1.2.3/24 dev near
ip link set near up
ip -n far address add 10.1.2.4/24 dev far
ip -n far link set far up
"""
SINK = """[[sink]]
name = "root"
kind = "template"
services = ["web"]
template = "/host/usr/local/share/roster/templates/hosts.mustache"
into = "/etc/web.hosts"
reload = "grep ^Cap /proc/self/status >/etc/capabilities"
as_root = true
"""
ECHO = """import socket
server, kept = socket.create_server(("", 8080)), []
while True:
    kept.append(server.accept()[0])
    kept[-1].send(b"hello\\n")
"""
NGINX = f"""pid /run/nginx.pid;
events {{}}
http {{ server {{ listen 127.0.0.1:80; location / {{ proxy_pass http://{WEB}; proxy_set_header Host localhost; }} }} }}
"""
# The agent's own HTTP API plays the service.
LOCAL_WEB = '[[service]]\nname = "web"\naddress = "127.0.0.1"\nport = 8500\n'


def privileges_in(mask):
    return [each for each in (CAP_NET_ADMIN, CAP_SYS_PTRACE, CAP_BPF) if int(mask, 16) >> each & 1]


class VirtualSetup(InstalledAgent):
    def boot(self):
        self.host = SystemdHost(self.share, lasting=True)
        self.addCleanup(self.host.close)
        settle(self.host, self.share)
        if not self.succeeds("mountpoint", "/sys/fs/bpf"):
            self.skipTest("needs a kernel with BPF")
        self.host.write("/etc/resolv.conf", "")
        self.configure(CONFIG)

    def start(self):
        self.host.run("systemctl", "start", "roster-host.socket", "roster")
        self.await_agent()

    def await_agent(self):
        wait_until("the agent answers", lambda: '"host1"' in self.host.run("curl", "-s", "localhost:8500/v1/catalog/nodes", check=False).stdout)

    def succeeds(self, *command):
        return self.host.run(*command, check=False).returncode == 0

    def set_up(self, check=True):
        return self.host.run(ROSTER, "resolver", "setup", "--virtual", check=check)

    def traces(self):
        return [path for path in TRACES if self.succeeds("test", "-e", path)]

    def status(self):
        findings = json.loads(self.host.run(ROSTER, "resolver", "status", "--json").stdout)["Findings"]
        return next(finding["Found"] for finding in findings if finding["Name"] == "virtual")

    def privileges(self, unit="roster-host"):
        self.host.run("systemctl", "start", unit)

        def read():
            text = self.host.run("sh", "-c", f"cat /proc/$(systemctl show -P MainPID {unit})/status").stdout
            return dict(line.split(":\t", 1) for line in text.splitlines()) if text.startswith("Name:\troster") else None
        return privileges_in(wait_until(f"{unit} runs", read)["CapEff"])

    def start_web(self):
        self.host.run("sh", "-ec", FAR_HOST)
        self.host.run("systemd-run", "-p", "NetworkNamespacePath=/run/netns/far", "python3", "-c", ECHO)
        self.register_web()

    def register_web(self):
        self.host.run("curl", "-sf", "-X", "PUT", "localhost:8500/v1/agent/service/register", "-d",
                      json.dumps({"Name": "web", "Address": "10.1.2.4", "Port": 8080}))
        wait_until("web answers", lambda: self.reaches(WEB))

    def reaches(self, name):
        return self.host.run("bash", "-c", f"head -1 </dev/tcp/{name}/1", check=False).stdout == "hello\n"

    def test_services_without_an_ipv4_address_are_reported(self):
        def reported():
            status = json.loads(self.host.run(ROSTER, "status", "--json", check=False).stdout)
            return [part for part in ("Wrong", "Notices") for line in status[part] if line["Problem"] == "virtual_needs_ipv4"]

        def register(name, address, port=8500):
            self.host.run("curl", "-sf", "-X", "PUT", "localhost:8500/v1/agent/service/register", "-d",
                          json.dumps({"Name": name, "ID": name + address, "Address": address, "Port": port}))
        self.start()
        register("six", "::1", 0)
        self.set_up()

        wait_until("it is wrong", lambda: reported() == ["Wrong"])
        self.assertIn("six", self.host.run(ROSTER, "resolver", "status").stdout)
        self.assertIn("six", self.set_up().stdout)
        register("four", "127.0.0.1")
        wait_until("it is a notice", lambda: reported() == ["Notices"])
        register("six", "127.0.0.1")
        wait_until("it is gone", lambda: not reported())

    def test_only_the_helper_gets_privileges_and_remove_leaves_nothing(self):
        self.start()
        self.host.run(ROSTER, "resolver", "setup")
        self.assertEqual((self.privileges(), self.status()), ([], "off"))

        self.host.run("sh", "-ec", f"{ROSTER} resolver setup --virtual & {ROSTER} resolver setup --virtual; wait $!")  # two at once
        agent = self.show("MainPID")
        self.set_up()
        self.host.run(ROSTER, "resolver", "setup")

        self.assertEqual(self.show("MainPID"), agent)
        self.assertEqual(self.privileges(), [CAP_NET_ADMIN, CAP_SYS_PTRACE, CAP_BPF])
        self.assertEqual(self.privileges("roster"), [])
        mounts = self.host.run("sh", "-c", "findmnt -N $(systemctl show -P MainPID roster-host) -rno TARGET,VFS-OPTIONS").stdout
        self.assertEqual(re.findall(r"^(/sys\S*|/proc/irq) rw", mounts, re.M), ["/sys/fs/bpf"])
        self.assertIn("198.18.0.0/15", self.status())
        self.assertEqual(self.get("/v1/agent/services"), {})
        self.start_web()
        address = self.host.run("getent", "hosts", WEB).stdout.split()[0]
        self.host.write("/etc/roster/roster.d/sink.toml", SINK)
        self.host.run(ROSTER, "reload")
        of_command = wait_until("the helper runs a command", lambda: self.host.run("cat", "/etc/capabilities", check=False).stdout)
        self.assertEqual([each for mask in of_command.split()[1::2] for each in privileges_in(mask)], [])

        self.host.run(ROSTER, "resolver", "remove")

        self.assertEqual((self.traces(), self.privileges()), ([], []))
        self.assertFalse(self.reaches(address))
        self.assertEqual(self.host.run("cat", "/etc/roster/roster.toml").stdout, CONFIG)
        self.assertEqual(self.host.run("dig", "+short", "@127.0.0.2", WEB).stdout, "")

    def test_the_helper_closes_a_dead_connection_and_the_hook_outlives_helper_and_agent(self):
        self.start()
        self.set_up()
        self.start_web()
        address = self.host.run("getent", "hosts", WEB).stdout.split()[0]
        client = self.host.popen("setpriv", "--reuid=65534", "bash", "-c", f"exec cat </dev/tcp/{WEB}/1",
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.addCleanup(client.stdout.close)
        self.assertEqual(client.stdout.readline(), "hello\n")

        self.host.run("ip", "-n", "far", "address", "flush", "dev", "far")
        self.host.run(ROSTER, "deregister", "web")

        self.assertRegex(client.communicate(timeout=20 * PATIENCE)[0], "reset by peer|Broken pipe")

        self.host.run("ip", "-n", "far", "address", "add", "10.1.2.4/24", "dev", "far")
        self.register_web()
        self.host.write("/run/systemd/system/roster.service.d/dead.conf", "[Service]\nRestart=no\n")
        self.host.run("sh", "-ec", "systemctl daemon-reload; systemctl kill -s KILL roster; systemctl stop roster-host")

        self.assertEqual(self.show("MainPID"), "0")
        self.assertTrue(self.reaches(address))

        self.host.run(ROSTER, "resolver", "remove")

        self.assertEqual(self.traces(), [])
        self.assertFalse(self.reaches(address))

    def test_another_connection_to_its_listener_does_not_fail_the_proof(self):
        self.start()
        self.host.write("/root/first", ": </dev/tcp/roster-setup.virtual.roster.internal/80\n")

        self.host.run("env", "BASH_ENV=/root/first", ROSTER, "resolver", "setup", "--virtual")

    def test_a_failure_says_what_to_do_and_leaves_plain_dns(self):
        self.start()
        for before, after, advice in (
                ("ip route add 198.18.0.0/16 dev lo", "ip route del 198.18.0.0/16", "connections.range"),
                ("echo connections.virtual=false >/etc/roster/roster.d/z.toml", "rm /etc/roster/roster.d/z.toml", "delete that line"),
                ("systemctl stop roster-host.socket", "systemctl start roster-host.socket", "enable --now"),
                ("mount --bind /usr/bin/false /usr/bin/bash", "umount /usr/bin/bash", "cannot reach"),
                ("umount /sys/fs/bpf", "true", "mount -t bpf")):
            self.host.run("sh", "-ec", before)

            done = self.set_up(check=False)

            self.assertEqual(done.returncode, 1, done.stdout)
            self.assertIn(advice, done.stderr)
            self.assertEqual(self.traces(), [])
            self.assertTrue(self.succeeds("getent", "hosts", "host1.node.roster.internal"))
            self.host.run("sh", "-ec", after)
            self.assertEqual(self.privileges(), [])

    def test_it_ends_its_work_after_ctrl_c_and_works_after_a_reboot(self):
        self.host.run("systemctl", "add-wants", "test.target", "roster-host.socket", "roster.service")
        self.start()
        interrupt = f"(until [ -e {TRACES[0]} ]; do sleep 0.02; done; kill -INT -$$) & exec {ROSTER} resolver setup --virtual"

        done = self.host.run("setsid", "env", "--default-signal", "sh", "-c", interrupt, check=False)

        self.assertIn(done.returncode, (-signal.SIGINT, 128 + signal.SIGINT), done.stderr)
        self.assertEqual(self.traces(), list(TRACES), done.stderr)

        self.reboot()
        self.await_agent()

        self.start_web()

    def reboot(self):
        self.host.run("systemctl", "reboot", check=False)
        self.host.unshare.wait(60)
        self.host.boot()

    def test_nginx_starts_at_boot_with_a_virtual_name_also_without_a_saved_catalog(self):
        self.configure(CONFIG + LOCAL_WEB)
        self.start()
        self.set_up()
        wait_until("web has its address", lambda: self.succeeds("getent", "hosts", WEB))
        self.host.write("/etc/nginx/nginx.conf", NGINX)
        self.host.run("mkdir", "-p", "/var/log/nginx", "/var/lib/nginx")
        self.host.run("systemctl", "add-wants", "test.target", "roster-host.socket", "roster.service", "nginx.service")

        for before in ("true", "systemctl stop roster; rm /var/lib/roster/catalog /var/lib/roster/virtual-addresses"):
            self.host.run("sh", "-ec", before)
            self.reboot()

            self.assertEqual(self.host.run("systemctl", "is-active", "nginx", check=False).stdout, "active\n")
            wait_until("nginx reaches web", lambda: self.succeeds("curl", "-sf", "localhost/v1/status/leader"))
            self.assertNotIn("ordering cycle", self.host.run("journalctl", "--boot").stdout)

    def test_a_host_boots_while_its_core_is_away(self):
        self.configure(CONFIG + '[coord]\nconnect = "127.0.0.1:1"\n')
        self.host.run("systemctl", "add-wants", "test.target", "roster.service")

        self.reboot()

        self.assertEqual(self.host.run("systemctl", "is-active", "roster", "nss-lookup.target").stdout.split(), ["active"] * 2)

    def test_beside_cilium_the_root_control_group_gets_no_hook(self):
        self.start()
        self.host.run("ip", "link", "add", "cilium_host", "type", "veth", "peer", "name", "cilium_net")

        self.assertIn("Cilium", self.set_up(check=False).stderr)
        self.assertEqual(self.traces(), [])

        self.configure(CONFIG + '[connections]\ncgroup = "/system.slice"\n')
        self.assertNotIn("Cilium", self.set_up().stdout)

    def test_remove_needs_no_valid_configuration(self):
        self.configure('data_dir = "/var/lib/roster/mine"\n' + CONFIG)
        self.start()
        self.set_up()
        self.configure("[broken\n")

        self.host.run(ROSTER, "resolver", "remove", check=False)

        self.assertEqual(self.traces(), [])
        self.assertEqual(self.host.run("cat", "/etc/resolv.conf").stdout, "")

    def test_a_root_agent_needs_neither_helper_nor_unit_and_may_serve_one_control_group(self):
        self.configure('data_dir = "/var/lib/by-hand"\n' + CONFIG + '[connections]\ncgroup = "/system.slice"\n')
        self.host.run("setsid", "-f", "sh", "-c", f"exec {ROSTER} agent >/var/log/agent 2>&1")
        self.await_agent()

        self.set_up()

        self.assertEqual(self.traces(), [TRACES[0], TRACES[2]])
        self.assertIn("/system.slice", self.status())
        self.assertFalse(self.succeeds("test", "-e", "/sys/fs/cgroup/system.slice/roster-setup"))

        self.host.run(ROSTER, "resolver", "remove")

        self.assertEqual(self.traces(), [])


if __name__ == "__main__":
    private_host.enter(*SYSTEMD, "nginx-light")
    cases.main()
