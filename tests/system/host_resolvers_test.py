#!/usr/bin/python3
"""`roster resolver` with the daemons that it configures: they accept its files, and then all programs find services."""

import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import tomllib
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).parent))

import cases  # noqa: E402
import needs  # noqa: E402
import private_host  # noqa: E402
from private_host import Daemon, Upstream, getent, is_listening, program, roster, write_file  # noqa: E402
from roster import wait_until  # noqa: E402

WEB, LARGE = "web.service.roster.internal", "large.service.roster.internal"
WEB_ADDRESSES = [f"10.0.0.{i}" for i in (1, 2, 3)]
LARGE_ADDRESSES = sorted(f"10.7.0.{i}" for i in range(1, 101))
# packaging/install-deps unpacks it there. If it were installed, it would take over this machine's resolv.conf.
UNPACKED = pathlib.Path("/usr/local/lib/roster-tests/systemd-resolved")

UNBOUND = f"""server:
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  interface: 127.0.0.1
  use-caps-for-id: yes
  private-address: 10.0.0.0/8
  # Claims that everything below "internal." is signed, so domain-insecure must exempt our domain.
  trust-anchor: "internal. DS 1 8 2 {'00' * 32}"
remote-control:
  control-enable: no
include: "/etc/unbound/unbound.conf.d/*.conf"
forward-zone:
  name: "."
  forward-addr: {Upstream.address}
"""
DNSMASQ = ("dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--pid-file=", "--no-resolv", "--no-hosts", "--local=/#/", "--bind-interfaces",
           "--log-facility=-")
BUS = """<!DOCTYPE busconfig PUBLIC "-//freedesktop//DTD D-Bus Bus Configuration 1.0//EN"
 "http://www.freedesktop.org/standards/dbus/1.0/busconfig.dtd">
<busconfig><type>system</type><listen>unix:path=/run/dbus/system_bus_socket</listen><auth>EXTERNAL</auth>
<policy context="default"><allow user="*"/><allow own="*"/><allow send_type="*"/><allow send_destination="*"/>
<allow receive_type="*"/></policy></busconfig>
"""


class OneHost(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.agent = private_host.agent(tempfile.mkdtemp(dir="/run"), ["127.0.0.1:8600"], http=HTTP)
        cls.addClassCleanup(cls.agent.stop)
        cls.agent.start()
        cls.agent.http_port = int(HTTP.split(":")[1])  # The other port changes when `setup` restarts the agent.
        private_host.register(cls.agent, "web", 3)
        private_host.register(cls.agent, "large", 100, address="10.7.{}.{}")
        cls.upstream = Upstream()
        cls.upstream.__enter__()
        cls.addClassCleanup(cls.upstream.__exit__)

    def command(self, *arguments, code=0):
        done = roster("resolver", *arguments)
        self.assertEqual(done.returncode, code, f"{arguments}: {done.stdout}{done.stderr}")
        return done.stdout

    def expect_services(self, server):
        """Expects all programs to find services through `server`, and other names as before."""
        self.upstream.asked.clear()
        self.assertEqual(getent(WEB), WEB_ADDRESSES)
        self.assertEqual(getent(LARGE), LARGE_ADDRESSES)
        self.assertEqual(getent("no-such.service.roster.internal"), [])
        self.assertEqual(len(self.dig(server, "_web._tcp.service.roster.internal", "SRV")), 3)
        self.assertEqual(self.dig(server, "-x", "10.1.2.3"), ["host1.node.dc1.roster.internal."])
        before = private_host.queries(self.agent)
        self.assertEqual(getent("world.example"), [Upstream.answer])
        self.assertEqual(private_host.queries(self.agent), before)
        self.assertNotIn(WEB, self.upstream.asked)
        self.command("status")

    @staticmethod
    def dig(server, *question):
        out = subprocess.run(["dig", f"@{server}", "+short", "+tries=1", "+time=3", *question], capture_output=True, text=True,
                             timeout=20).stdout
        return [line for line in out.splitlines() if not line.startswith(";")]


class HostResolvers(OneHost):
    def test_without_a_resolver_the_status_says_what_to_do(self):
        write_file("/etc/resolv.conf", f"nameserver {Upstream.address}\n")

        said = self.command("status", code=1)

        self.assertRegex(said, r"(?m)^resolver +resolv.conf$")
        self.assertRegex(said, r"(?m)^the agent +127\.0\.0\.1:8600: 10\.1\.2\.3$")
        self.assertIn("'roster resolver setup'", said)

    def test_unbound(self):
        write_file("/etc/resolv.conf", "nameserver 127.0.0.1\n")
        write_file("/etc/unbound/unbound.conf", UNBOUND)
        for file in pathlib.Path("/etc/unbound/unbound.conf.d").glob("*"):
            file.unlink()
        written = pathlib.Path("/etc/unbound/unbound.conf.d/roster.conf")

        self.command("setup", "--for", "unbound", "--write")
        subprocess.run(["unbound-checkconf"], check=True, capture_output=True)
        with Daemon("unbound", "-d", "-p") as unbound:
            unbound.wait_for(lambda: is_listening("127.0.0.1"))
            self.assertRegex(self.command("status"), r"(?m)^resolver +unbound$")
            self.expect_services("127.0.0.1")
        self.command("remove")

        self.assertFalse(written.exists())
        with Daemon("unbound", "-d", "-p") as unbound:
            unbound.wait_for(lambda: is_listening("127.0.0.1"))
            self.assertEqual(getent(WEB), [])

    def test_a_dnsmasq_on_another_address_is_not_the_resolver(self):
        write_file("/etc/resolv.conf", "nameserver 127.0.0.1\n")
        write_file("/etc/unbound/unbound.conf", re.sub("include:.*", "", UNBOUND))
        with Daemon("unbound", "-d", "-p") as unbound, Daemon(*DNSMASQ, "--listen-address=127.0.0.77") as dnsmasq:
            unbound.wait_for(lambda: is_listening("127.0.0.1"))
            dnsmasq.wait_for(lambda: is_listening("127.0.0.77"))

            self.assertIn("--- /etc/unbound/", self.command("setup", "--print"))

    def test_dnsmasq(self):
        write_file("/etc/resolv.conf", "nameserver 127.0.0.1\n")
        pathlib.Path("/etc/dnsmasq.d").mkdir(exist_ok=True)
        dnsmasq = ("dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--conf-dir=/etc/dnsmasq.d,*.conf",
                   "--pid-file=", "--no-resolv", f"--server={Upstream.address}", "--listen-address=127.0.0.1", "--bind-interfaces",
                   "--stop-dns-rebind", "--log-facility=-")

        self.command("setup", "--for", "dnsmasq", "--write")
        with Daemon(*dnsmasq) as daemon:
            daemon.wait_for(lambda: is_listening("127.0.0.1"))
            self.assertRegex(self.command("status"), r"(?m)^resolver +dnsmasq$")
            self.expect_services("127.0.0.1")
        self.command("remove")

        self.assertEqual(list(pathlib.Path("/etc/dnsmasq.d").glob("roster*")), [])
        with Daemon(*dnsmasq) as daemon:
            daemon.wait_for(lambda: is_listening("127.0.0.1"))
            self.assertEqual(getent(WEB), [])

    def test_networkmanagers_dnsmasq_reads_the_configuration(self):
        pathlib.Path("/etc/NetworkManager").mkdir(exist_ok=True)
        self.command("setup", "--for", "networkmanager", "--write")

        checked = subprocess.run(["dnsmasq", "--test", "--conf-file=/dev/null", "--conf-dir=/etc/NetworkManager/dnsmasq.d"],
                                 capture_output=True, text=True)

        self.assertEqual(checked.returncode, 0, checked.stderr)
        self.command("remove")
        self.assertFalse(pathlib.Path("/etc/NetworkManager/dnsmasq.d/roster.conf").exists())


RESOLV_CONF, COPY = pathlib.Path("/etc/resolv.conf"), pathlib.Path("/etc/resolv.conf.before-roster")
NSSWITCH = pathlib.Path("/etc/nsswitch.conf")
FORWARD = f'[dns.forward]\nservers = ["{Upstream.address}"]'
BEFORE = f"nameserver {Upstream.address}\nsearch corp.example\noptions ndots:2\n"
SETTINGS = pathlib.Path("/etc/roster/roster.d/resolver_dns.toml")
HTTP = "127.0.0.1:8500"  # `setup` restarts the agent through it.


class ResolvConfAlone(unittest.TestCase):
    """Hosts without a resolver: the agent becomes the resolver, or nothing changes."""

    def setUp(self):
        self.directory = tempfile.mkdtemp(dir="/run")
        self.upstream = Upstream()
        self.upstream.__enter__()
        self.addCleanup(self.upstream.__exit__)
        write_file(RESOLV_CONF, BEFORE)

    def start_agent(self, listen=("127.0.0.1:8600", "127.0.0.2:53"), more=FORWARD):
        agent = private_host.agent(self.directory, listen, more, HTTP)
        agent.start()
        self.addCleanup(agent.stop)
        agent.wait_for_node()
        return agent

    def setup_fails(self, *arguments):
        done = roster("resolver", "setup", *arguments)
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        self.assertEqual(RESOLV_CONF.read_text(), BEFORE)
        self.assertFalse(COPY.exists() or SETTINGS.exists())
        return done.stderr

    def works(self, *arguments):
        done = roster("resolver", *arguments)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def expect_agent_is_asked(self):
        self.assertEqual(getent("host1.node.roster.internal"), ["10.1.2.3"])
        self.assertEqual(getent("world.example"), [Upstream.answer])
        self.assertIn("search corp.example\noptions ndots:2 edns0", RESOLV_CONF.read_text())

    def test_setup_and_remove_work(self):
        self.start_agent()

        self.works("setup")
        self.expect_agent_is_asked()
        self.assertIn("/etc/resolv.conf", self.works("setup"))
        found = json.loads(self.works("status", "--json"))
        self.assertTrue(found["Works"])
        self.assertEqual([one for one in found["Findings"] if one["Advice"]], [])
        self.works("remove")

        self.assertEqual(RESOLV_CONF.read_text(), BEFORE)
        self.assertFalse(COPY.exists())

    def test_an_agent_whose_port_is_taken_is_not_restarted(self):
        agent = self.start_agent(["127.0.0.1:8600"], "")
        self.enterContext(socket.socket(type=socket.SOCK_DGRAM)).bind(("127.0.0.2", 53))

        self.assertIn("127.0.0.2:53", self.setup_fails())
        self.assertEqual(agent.log().count("ready node="), 1)

    def test_a_later_file_that_overrides_the_settings_is_reported(self):
        self.start_agent(["127.0.0.1:8600"], "")
        write_file(SETTINGS.with_name("z.toml"), 'dns.listen = ["127.0.0.1:8600"]')
        self.addCleanup(SETTINGS.with_name("z.toml").unlink)

        self.assertIn("dns.listen", self.setup_fails())

    def test_an_agent_that_cannot_resolve_other_names_does_not_become_the_resolver(self):
        self.start_agent(more='[dns.forward]\nservers = ["127.0.0.8"]\ntimeout = "100ms"')

        self.assertIn("dns.forward.servers", self.setup_fails())

    def test_setup_works_on_a_network_without_the_internet(self):
        self.start_agent(more='[dns.forward]\nservers = ["127.0.0.8"]\ntimeout = "100ms"')
        RESOLV_CONF.write_text("nameserver 127.0.0.8\n")

        self.works("setup")
        self.assertEqual(getent("host1.node.roster.internal"), ["10.1.2.3"])
        self.works("remove")

    def test_everything_is_restored_if_programs_do_not_find_services(self):
        self.start_agent()
        before = NSSWITCH.read_text()
        self.addCleanup(NSSWITCH.write_text, before)
        NSSWITCH.write_text("hosts: files\n")

        self.setup_fails()
        self.assertIn("nsswitch.conf", roster("resolver", "status").stdout)

    def test_a_mounted_file_is_written_in_place(self):
        self.start_agent()
        write_file("/run/mounted", BEFORE)
        subprocess.run(["mount", "--bind", "/run/mounted", RESOLV_CONF], check=True)
        self.addCleanup(subprocess.run, ["umount", RESOLV_CONF], check=True)

        self.works("setup")
        self.expect_agent_is_asked()
        self.works("remove")

        self.assertEqual(pathlib.Path("/run/mounted").read_text(), BEFORE)

    def test_a_read_only_file_is_not_changed_and_the_error_says_what_to_do(self):
        self.start_agent()
        subprocess.run("mount --bind /etc /etc && mount -o remount,ro,bind /etc", shell=True, check=True)
        self.addCleanup(subprocess.run, ["umount", "/etc"], check=True)

        self.assertIn("--print", self.setup_fails())

    @needs.root
    def test_an_immutable_file_is_not_changed_and_the_error_says_what_to_do(self):
        self.start_agent()
        if subprocess.run(["chattr", "+i", RESOLV_CONF], capture_output=True).returncode != 0:
            self.skipTest("needs immutable files on tmpfs")
        self.addCleanup(subprocess.run, ["chattr", "-i", RESOLV_CONF], check=True)

        self.assertIn("chattr -i /etc/resolv.conf", self.setup_fails())


class NamesOfTheSite(unittest.TestCase):
    """The site's name server is a dnsmasq with a public address, which only this host's own network has."""

    SERVER, NEW_SERVER = "192.0.2.53", "192.0.2.54"
    NAMES = {"db.corp.example": "10.9.9.5", "db": "10.9.9.5", "git.other.example": "192.168.7.7", "dc.ad.local": "10.9.9.6",
             "vm.cloud.internal": "10.9.9.7", "2.0.0.127.blocklist.example": "127.0.0.2", "test-host.corp.example": "10.9.9.8"}
    BEFORE = f"nameserver {SERVER}\nsearch corp.example\n"

    @classmethod
    def setUpClass(cls):
        for address in (cls.SERVER, cls.NEW_SERVER, "10.9.9.1", "10.9.9.2"):
            subprocess.run(["ip", "address", "add", f"{address}/32", "dev", "lo"], check=True)
            cls.addClassCleanup(subprocess.run, ["ip", "address", "del", f"{address}/32", "dev", "lo"], check=True)
        records = [f"--host-record={name},{address}" for name, address in cls.NAMES.items() if "." in name]
        site = cls.enterClassContext(Daemon(
            *DNSMASQ, f"--listen-address={cls.SERVER},10.9.9.2", "--host-record=ns.corp.example,10.9.9.2", *records))
        site.wait_for(lambda: is_listening(cls.SERVER))

    def setUp(self):
        write_file(RESOLV_CONF, self.BEFORE)
        self.addCleanup(roster, "resolver", "remove")

    def start_agent(self, listen=("127.0.0.1:8600",), more=""):
        agent = private_host.agent(tempfile.mkdtemp(dir="/run"), listen, more, HTTP)
        self.addCleanup(agent.stop)
        agent.start().wait_for_node()
        return agent

    def command(self, *arguments, code=0):
        done = roster(*arguments)
        self.assertEqual(done.returncode, code, f"{arguments}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def expect_all_names(self):
        self.assertEqual({name: getent(name) for name in self.NAMES}, {name: [address] for name, address in self.NAMES.items()})

    def test_setup_configures_the_agent_and_every_name_stays(self):
        self.start_agent(["127.0.0.1:8600", "10.9.9.1:8600"])
        self.expect_all_names()
        self.assertIn(str(SETTINGS), self.command("resolver", "setup", "--print"))
        self.assertFalse(SETTINGS.exists())

        self.assertIn("10.0.0.0/8", self.command("resolver", "setup"), "it does not say which reverse names it hides")

        self.expect_all_names()
        self.assertEqual(getent("host1.node.roster.internal"), ["10.1.2.3"])
        self.command("resolver", "status")
        self.assertEqual(OneHost.dig("10.9.9.1", "-p", "8600", "-b", "10.9.9.2", "host1.node.roster.internal"), ["10.1.2.3"])
        self.assertEqual(OneHost.dig("10.9.9.1", "-p", "8600", "-b", "10.9.9.2", "db.corp.example"), [], "it forwards for another host")
        self.assertNotIn("written", self.command("resolver", "setup"))

        self.command("resolver", "remove")

        self.assertEqual(RESOLV_CONF.read_text(), self.BEFORE)
        self.assertFalse(SETTINGS.exists() or is_listening("127.0.0.2"))

    def test_setup_follows_the_servers_of_the_host_unless_the_user_has_chosen_others(self):
        new = self.enterContext(Daemon(*DNSMASQ, f"--listen-address={self.NEW_SERVER}", "--host-record=new.corp.example,10.9.9.9"))
        new.wait_for(lambda: is_listening(self.NEW_SERVER))
        self.start_agent()
        self.command("resolver", "setup")

        write_file(RESOLV_CONF, self.BEFORE.replace(self.SERVER, self.NEW_SERVER))  # as a client of DHCP does
        self.command("resolver", "setup")
        self.assertEqual(getent("new"), ["10.9.9.9"])

        write_file(RESOLV_CONF, RESOLV_CONF.read_text().replace(self.NEW_SERVER, self.SERVER))
        self.command("resolver", "status", code=1)
        self.command("resolver", "setup")
        self.expect_all_names()
        self.assertNotIn(self.NEW_SERVER, RESOLV_CONF.read_text() + COPY.read_text() + SETTINGS.read_text())

        write_file(SETTINGS, SETTINGS.read_text().replace(f'"{self.SERVER}"', '"10.9.9.2"'))
        self.command("resolver", "setup")
        self.assertEqual(tomllib.loads(SETTINGS.read_text())["dns"]["forward"]["servers"], ["10.9.9.2"])

    def test_remove_keeps_later_edits_of_resolv_conf(self):
        self.start_agent()
        for before, edited in ((self.BEFORE, self.BEFORE), ("# ours\noptions rotate\n" + self.BEFORE, "# ours\n" + self.BEFORE)):
            write_file(RESOLV_CONF, before)
            self.command("resolver", "setup")
            write_file(RESOLV_CONF, RESOLV_CONF.read_text().replace("corp.example", "corp.example other.example") + "options timeout:1\n")

            self.command("resolver", "remove")

            self.assertEqual(RESOLV_CONF.read_text(), edited.replace("corp.example", "corp.example other.example")
                             + "options timeout:1" + " rotate" * ("rotate" in before) + "\n")

    def test_setup_and_remove_find_the_agent_in_a_file_without_their_comments(self):
        self.start_agent()
        self.command("resolver", "setup")
        for verb in "setup", "remove":
            write_file(RESOLV_CONF, re.sub(r"(?m)^#.*\n", "", RESOLV_CONF.read_text()))
            self.command("resolver", verb)
            self.expect_all_names()
        self.assertEqual(RESOLV_CONF.read_text(), self.BEFORE)

    def test_a_server_that_programs_ask_over_tcp_must_answer_over_udp_too(self):
        self.start_agent()
        write_file(RESOLV_CONF, f"nameserver {self.NEW_SERVER}\noptions use-vc\n")
        with socket.create_server((self.NEW_SERVER, 53)):
            self.assertIn("use-vc", self.command("resolver", "setup", code=1))
        self.assertFalse(COPY.exists() or SETTINGS.exists())

        write_file(RESOLV_CONF, self.BEFORE + "options use-vc\n")
        self.command("resolver", "setup")
        self.expect_all_names()

    def test_the_advice_for_resolvconf_keeps_all_names(self):
        write_file("/run/resolvconf/resolv.conf", self.BEFORE)
        RESOLV_CONF.unlink()
        RESOLV_CONF.symlink_to("/run/resolvconf/resolv.conf")
        self.addCleanup(RESOLV_CONF.unlink)
        agent = self.start_agent()

        write_file(SETTINGS.with_name("own.toml"), self.command("resolver", "setup", code=1).split("\n", 1)[1])
        self.addCleanup(SETTINGS.with_name("own.toml").unlink)
        agent.stop()
        self.start_agent()
        server = re.search(r"echo (nameserver \S+)", self.command("resolver", "setup", code=1))[1]
        RESOLV_CONF.write_text(f"{server}\nsearch corp.example\n")

        self.expect_all_names()
        self.assertEqual(getent("host1.node.roster.internal"), ["10.1.2.3"])

    def test_the_file_of_openresolv_stays_and_the_advice_keeps_all_names(self):
        generated = "# Generated by resolvconf\n"
        write_file(RESOLV_CONF, generated + self.BEFORE)
        write_file("/etc/resolvconf.conf", "resolv_conf=/etc/resolv.conf\n")
        self.addCleanup(os.unlink, "/etc/resolvconf.conf")
        agent = self.start_agent()

        write_file(SETTINGS.with_name("own.toml"), self.command("resolver", "setup", code=1).split("\n", 1)[1])
        self.addCleanup(SETTINGS.with_name("own.toml").unlink)
        agent.stop()
        self.start_agent()
        server = re.search(r"name_servers=([\d.]+)", self.command("resolver", "setup", code=1))[1]
        self.assertEqual(RESOLV_CONF.read_text(), generated + self.BEFORE)
        RESOLV_CONF.write_text(after := f"{generated}search corp.example\nnameserver {server}\n")

        for verb in "setup", "status", "remove":
            self.command("resolver", verb)
            self.assertEqual(RESOLV_CONF.read_text(), after)
        self.expect_all_names()

    def test_the_file_that_networkmanager_has_left_is_the_users_with_dns_none(self):
        write_file(RESOLV_CONF, "# Generated by NetworkManager\n" + self.BEFORE)
        write_file("/etc/NetworkManager/conf.d/own.conf", "[main]\r\ndns = none\r\n")
        self.addCleanup(shutil.rmtree, "/etc/NetworkManager")
        self.start_agent()
        with subprocess.Popen([shutil.copy("/bin/sh", "/run/NetworkManager"), "-c", "read line"], stdin=subprocess.PIPE):
            self.assertIn("--virtual", self.command("resolver", "setup"), "it does not say what it leaves open")

        self.expect_all_names()
        self.assertEqual(getent("host1.node.roster.internal"), ["10.1.2.3"])

    def test_both_commands_report_the_setup_of_an_earlier_release_until_it_is_repeated(self):
        write_file(COPY, self.BEFORE)
        write_file(RESOLV_CONF, "# Written by 'roster resolver setup'; 'roster resolver remove' takes it away.\n"
                   "nameserver 127.0.0.2\nsearch corp.example\n")
        self.start_agent(["127.0.0.1:8600", "127.0.0.2:53"], f'forward.servers = ["{self.SERVER}"]')

        def is_reported():
            return "dns_answer_filtered" in [line.get("Problem") for line in json.loads(roster("status", "--json").stdout)["Wrong"]]

        self.assertEqual(getent("db.corp.example"), [])
        self.command("resolver", "status", code=1)
        wait_until("status has the problem", is_reported, every=0.2)

        self.assertIn("rebind_allow", self.command("resolver", "setup"))

        self.expect_all_names()
        self.command("resolver", "status")
        wait_until("the problem is gone", lambda: not is_reported(), every=0.2)

    def test_an_agent_that_asks_other_servers_does_not_replace_those_of_the_site(self):
        self.enterContext(Upstream())
        write_file(RESOLV_CONF, f"nameserver {self.SERVER}\nsearch other.example dc.ad.local\n")
        self.start_agent(more=f'forward.servers = ["{Upstream.address}"]')

        self.assertIn("dc.ad.local", self.command("resolver", "setup", code=1))

        self.assertFalse(COPY.exists() or SETTINGS.exists() or is_listening("127.0.0.2"))

    def test_a_reverse_zone_that_hides_names_of_the_site_is_reported(self):
        write_file(RESOLV_CONF, "nameserver 10.9.9.2\n")
        self.start_agent()

        self.assertIn("dns.reverse", self.command("resolver", "setup", code=1))

    def test_a_kubelet_must_not_get_the_agent_as_the_name_server_of_its_pods(self):
        self.start_agent()
        kubelet = shutil.copy("/bin/sh", "/run/kubelet")
        write_file("/run/kubelet.yaml", "kind: KubeletConfiguration\n")
        with subprocess.Popen([kubelet, "-c", "read line", "--config=/run/kubelet.yaml"], stdin=subprocess.PIPE):
            self.assertIn("resolvConf", self.command("resolver", "setup", code=1))
            write_file("/run/kubelet.yaml", "# resolvConf: /etc/kubernetes/resolv.conf\n")
            self.command("resolver", "setup", code=1)
            for path in ("/etc/kubernetes/resolv.conf", '""'):
                write_file("/run/kubelet.yaml", f"resolvConf: {path}\n")
                self.command("resolver", "setup")
                self.command("resolver", "status")

    def test_k3s_must_not_fall_back_to_a_public_name_server(self):
        self.start_agent()
        with subprocess.Popen([shutil.copy("/bin/sh", "/run/k3s-server"), "-c", "read line"], stdin=subprocess.PIPE):
            self.assertIn("k3s", self.command("resolver", "setup", code=1))
            write_file("/etc/rancher/k3s/config.yaml", "resolv-conf: /etc/rancher/resolv.conf\n")
            self.command("resolver", "setup")

    def test_a_kubelet_in_a_container_does_not_read_the_file_of_the_host(self):
        self.start_agent()
        with subprocess.Popen(["unshare", "--pid", "--fork", shutil.copy("/bin/sh", "/run/kubelet"), "-c", "echo; read line"],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as kubelet:
            kubelet.stdout.readline()
            self.command("resolver", "setup")

    def test_a_host_that_asked_only_the_agent_before_has_lost_nothing(self):
        write_file(RESOLV_CONF, "nameserver 127.0.0.2\n")
        self.start_agent(["127.0.0.2:53"], f'forward.servers = ["{self.SERVER}"]')

        self.command("resolver", "setup", "--for", "resolv.conf", "--write")

        self.command("resolver", "status")

    def test_an_image_keeps_the_addresses_of_its_own_agent(self):
        image = pathlib.Path(tempfile.mkdtemp(dir="/run"))
        write_file(image / "etc/resolv.conf", self.BEFORE)
        write_file(image / "etc/roster/roster.toml", 'dns.listen = ["10.9.9.1:8600"]\n')

        self.command("resolver", "setup", "--root", str(image))

        written = tomllib.loads((image / SETTINGS.relative_to("/")).read_text())
        self.assertEqual(written["dns"]["listen"], ["10.9.9.1:8600", "127.0.0.2:53"])


class Containers(unittest.TestCase):
    """A network namespace behind a bridge docker0 plays a container of Docker."""

    def setUp(self):
        self.directory = tempfile.mkdtemp(dir="/run")
        self.upstream = Upstream()
        self.upstream.__enter__()
        self.addCleanup(self.upstream.__exit__)
        write_file(RESOLV_CONF, BEFORE)

    @staticmethod
    def make_bridge():
        subprocess.run("""
            ip link add docker0 type bridge && ip address add 172.17.0.1/16 dev docker0 && ip link set docker0 up
            mkdir -p /run/netns && ip netns add container
            ip link add veth0 type veth peer name eth0 netns container && ip link set veth0 master docker0 up
            ip -n container address add 172.17.0.2/16 dev eth0 && ip -n container link set eth0 up
            ip -n container route add default via 172.17.0.1""", shell=True, check=True)

    @staticmethod
    def in_container(server, name):
        write_file("/etc/netns/container/resolv.conf", f"nameserver {server}\noptions timeout:2 attempts:2\n")
        out = subprocess.run(["ip", "netns", "exec", "container", "getent", "ahosts", name], capture_output=True, text=True).stdout
        return sorted({line.split()[0] for line in out.splitlines()})

    def test_docker_containers_find_services_and_other_names(self):
        daemon = pathlib.Path("/etc/docker/daemon.json")
        before = '{\n\t"live-restore": true\n}\n'
        write_file(daemon, before)
        self.addCleanup(shutil.rmtree, daemon.parent)
        self.addCleanup(output_of, "ip netns delete container; ip link delete veth0; ip link delete docker0")
        # The agent starts before Docker creates its bridge, as it does at boot.
        agent = private_host.agent(self.directory, ["127.0.0.1:8600", "172.17.0.1:53"], FORWARD, HTTP)
        self.addCleanup(agent.stop)
        agent.start().wait_for_node()
        self.make_bridge()

        done = roster("resolver", "setup", "--for", "docker")

        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn("docker is not running, so its networks were not checked", done.stdout)
        configured = json.loads(daemon.read_text())
        self.assertEqual(configured, {"dns": ["172.17.0.1"], "live-restore": True})
        self.assertEqual(self.in_container(configured["dns"][0], "host1.node.roster.internal"), ["10.1.2.3"])
        self.assertEqual(self.in_container(configured["dns"][0], "world.example"), [Upstream.answer])
        findings = {one["Name"]: one for one in json.loads(roster("resolver", "status", "--json").stdout)["Findings"]}
        self.assertEqual(findings["docker"], {"Name": "docker", "Found": "DNS at 172.17.0.1", "Advice": ""})
        removed = roster("resolver", "remove")
        self.assertEqual(removed.returncode, 0)
        self.assertIn("restart Docker first", removed.stdout)
        self.assertEqual(daemon.read_text(), before)


NETWORKS = pathlib.Path("/etc/systemd/network")
NETDEV = NETWORKS / "50-roster.netdev"
UPLINK = "[Match]\nName=uplink0\n[Network]\nAddress=10.1.2.3/24\nLinkLocalAddressing=no\nIPv6AcceptRA=no\n"
NETWORK_OF_0_5_0 = """[Match]
Name=roster0
[Address]
Address=169.254.53.53/32
Scope=global
DuplicateAddressDetection=none
[Network]
DNS=127.0.0.1:8600
Domains=~roster.internal ~10.in-addr.arpa
DNSDefaultRoute=no
LinkLocalAddressing=no
IPv6AcceptRA=no
"""
RESOLVED_CONF = f"[Resolve]\nDNS={Upstream.address}\nFallbackDNS=\nLLMNR=no\nMulticastDNS=no\n"
IP_UNICAST_IF = 50


def output_of(line):
    return subprocess.run(line, shell=True, capture_output=True, text=True).stdout


@needs.root
class SystemdResolved(OneHost):
    """systemd-resolved, which runs here with its own D-Bus but without systemd."""

    @classmethod
    def setUpClass(cls):
        cls.resolved = program("systemd-resolved", ["/lib/systemd/systemd-resolved"]) or str(
            needs.unpacked("systemd-resolved") / "lib/systemd/systemd-resolved")
        super().setUpClass()
        cls.make_users("systemd-resolve", "systemd-network")
        # With a read-only /sys, networkd does not wait for udev to name the links.
        subprocess.run(["mount", "-o", "remount,ro,bind", "/sys"], check=True)
        cls.ip = program("ip")
        pathlib.Path("/run/programs").mkdir()
        if not program("resolvectl"):
            os.symlink(UNPACKED / "usr/bin/resolvectl", "/run/programs/resolvectl")
        os.environ["PATH"] = "/run/programs:" + os.environ["PATH"]
        write_file("/run/bus.conf", BUS)
        cls.kind = cls.link_kind()
        cls.bus = Daemon("dbus-daemon", "--config-file=/run/bus.conf", "--nofork", "--nopidfile")
        cls.bus.__enter__()
        cls.addClassCleanup(cls.bus.__exit__, None)
        cls.bus.wait_for(lambda: pathlib.Path("/run/dbus/system_bus_socket").exists())

    @staticmethod
    def make_users(*names):
        for number, name in enumerate(names, 61000):
            if not re.search(f"(?m)^{name}:", pathlib.Path("/etc/passwd").read_text()):
                with open("/etc/passwd", "a") as users, open("/etc/group", "a") as groups:
                    users.write(f"{name}:x:{number}:{number}::/:/usr/sbin/nologin\n")
                    groups.write(f"{name}:x:{number}:\n")

    @staticmethod
    def link_kind():
        """Returns "dummy", or "ifb" on a kernel without it, which works as well here."""
        for kind in ("dummy", "ifb"):
            if subprocess.run(["ip", "link", "add", "probe0", "type", kind], capture_output=True).returncode == 0:
                subprocess.run(["ip", "link", "delete", "probe0"], check=True)
                break
        if kind != "dummy":
            print(f"this kernel has no dummy links: roster0 is of kind {kind} in this test", file=sys.stderr)
        return kind

    def setUp(self):
        RESOLV_CONF.unlink(missing_ok=True)
        write_file(RESOLV_CONF, "nameserver 127.0.0.53\n")
        write_file("/etc/hosts", "127.0.0.1 localhost\n")
        write_file("/etc/systemd/resolved.conf", RESOLVED_CONF)
        write_file(NETWORKS / "10-uplink.network", UPLINK)
        self.make_dummies_as(self.kind)
        # Without a network interface, systemd-resolved sends no queries.
        subprocess.run(f"ip link add uplink0 type {self.kind} && ip address add 10.1.2.3/24 brd + dev uplink0 && ip link set uplink0 up",
                       shell=True, check=True)
        self.addCleanup(subprocess.run, f"ip link delete uplink0; ip link delete roster0; rm -rf {NETWORKS}/* /run/systemd/resolve/*",
                        shell=True, capture_output=True)

    def make_dummies_as(self, kind):
        write_file("/run/programs/ip", f'#!/bin/bash\nexec {self.ip} "${{@/#dummy/{kind}}}"\n')
        os.chmod("/run/programs/ip", 0o755)

    def running(self, path, bus_name):
        daemon = Daemon(path)
        daemon.__enter__()
        self.addCleanup(daemon.__exit__, None)
        daemon.wait_for(lambda: subprocess.run(["busctl", "status", bus_name], capture_output=True).returncode == 0)
        return daemon

    def start_daemons(self):
        self.networkd = self.running("/lib/systemd/systemd-networkd", "org.freedesktop.network1")
        self.running(self.resolved, "org.freedesktop.resolve1")
        self.await_networkd("uplink0")

    @staticmethod
    def await_networkd(link):
        wait_until(f"networkd has configured {link}", lambda: "configured" in output_of(f"networkctl list --no-legend {link}"), every=0.1)

    def restart_networkd(self, meanwhile=""):
        self.networkd.__exit__(None)
        output_of(meanwhile)
        NETDEV.write_text(NETDEV.read_text().replace("dummy", self.kind))
        self.networkd = self.running("/lib/systemd/systemd-networkd", "org.freedesktop.network1")
        self.await_services()

    def boot_networkd(self):
        """systemd-networkd creates the link from its files, as at a boot."""
        self.restart_networkd("ip link delete roster0")

    def await_services(self):
        self.await_networkd("roster0")
        wait_until("services are found", lambda: getent(WEB) == WEB_ADDRESSES, every=0.2)

    def write_setup_of_0_5_0(self):
        mark = "# Written by 'roster resolver setup'; 'roster resolver remove' takes it away.\n"
        write_file(NETDEV, f"{mark}[NetDev]\nName=roster0\nKind=dummy\n")
        write_file(NETDEV.with_suffix(".network"), mark + NETWORK_OF_0_5_0)
        self.boot_networkd()

    @staticmethod
    def own_name():
        return [line.split()[0] for line in output_of("getent ahostsv4 test-host").splitlines() if "STREAM" in line]

    @staticmethod
    def network():
        return [line for line in output_of("ip -4 -brief address; ip -4 route show table all; ip rule").splitlines() if "roster0" not in line]

    def expect_working_link(self):
        self.expect_services("127.0.0.53")
        self.assertEqual(self.own_name(), ["10.1.2.3", "192.0.0.53"])
        self.assertEqual(output_of("ip -brief address show roster0").split()[2:], ["169.254.53.53/32", "192.0.0.53/32"])
        self.assertNotIn("roster0", [one["Name"] for one in json.loads(self.command("status", "--json"))["Findings"]])

    def test_programs_find_services_through_networkd_until_remove(self):
        self.start_daemons()
        self.assertEqual(getent(WEB), [])

        for _ in range(2):
            self.command("setup")
            self.assertRegex(self.command("status"), r"(?m)^resolver +systemd-resolved$")
            self.expect_working_link()
        self.boot_networkd()
        self.expect_working_link()
        self.command("remove")

        self.assertEqual(list(NETWORKS.glob("*roster*")), [])
        self.assertEqual(output_of("ip link show roster0"), "")
        wait_until("services are not found", lambda: not getent(WEB), every=0.2)
        self.assertEqual(self.own_name(), ["10.1.2.3"])

    def test_the_link_outlasts_a_restart_of_networkd(self):
        self.start_daemons()
        self.command("setup")

        self.restart_networkd()

        self.expect_working_link()

    def test_the_link_outlasts_a_reload_by_somebody_else(self):
        self.start_daemons()
        self.command("setup")

        subprocess.run(["networkctl", "reload"], check=True)

        self.await_services()
        self.expect_working_link()

    def test_addresses_routes_and_rules_of_other_programs_stay(self):
        self.start_daemons()
        subprocess.run("ip address add 10.1.2.100/24 dev uplink0 && ip route add 10.50.0.0/16 dev uplink0 && "
                       "ip rule add from 10.1.2.100 table 7", shell=True, check=True)
        self.addCleanup(output_of, "ip rule delete from 10.1.2.100 table 7")
        before = self.network()

        for verb in "setup", "remove":
            # netplan writes its files again at each `systemctl daemon-reload`.
            write_file(NETWORKS / "10-uplink.network", f"{UPLINK}# before {verb}\n")
            self.command(verb)
            self.await_networkd("uplink0")
            self.assertEqual(self.network(), before)

    def test_a_setup_that_loses_an_address_fails_and_names_it(self):
        self.start_daemons()
        subprocess.run("ip address add 10.1.2.100/24 dev uplink0", shell=True, check=True)
        write_file("/run/programs/ip", f'#!/bin/bash\n[ "$2" = add ] && {self.ip} address delete 10.1.2.100/24 dev uplink0\n'
                                       f'exec {self.ip} "${{@/#dummy/{self.kind}}}"\n')

        done = roster("resolver", "setup")

        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertIn("10.1.2.100", done.stderr)
        self.assertEqual((list(NETWORKS.glob("*roster*")), output_of("ip link show roster0")), ([], ""))

    def test_the_agent_answers_a_query_that_is_sent_through_the_link(self):
        """systemd 249 sends its queries like this."""
        self.start_daemons()
        self.command("setup")

        for is_booted in False, True:
            if is_booted:
                self.boot_networkd()
            host, port = output_of("resolvectl dns roster0").split()[-1].split(":")
            with socket.socket(type=socket.SOCK_DGRAM) as client:
                client.settimeout(10)
                client.setsockopt(socket.IPPROTO_IP, IP_UNICAST_IF, socket.htonl(socket.if_nametoindex("roster0")))
                client.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"roster0")
                client.connect((host, int(port)))
                client.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"")
                client.send(b"id\1\0\0\1\0\0\0\0\0\0\3web\7service\6roster\x08internal\0\0\1\0\1")
                self.assertIn(socket.inet_aton(WEB_ADDRESSES[0]), client.recv(512))

    def test_status_names_the_setup_of_0_5_0_and_another_setup_mends_it(self):
        self.start_daemons()
        self.write_setup_of_0_5_0()
        self.assertEqual(self.own_name()[0], "169.254.53.53")

        self.assertIn("'roster resolver setup' again", self.command("status", code=1))
        self.command("setup")

        self.expect_working_link()
        subprocess.run(["networkctl", "reload"], check=True)
        self.await_services()
        self.expect_working_link()

    def test_a_setup_works_while_networkd_remembers_the_removed_one_of_0_5_0(self):
        self.start_daemons()
        self.write_setup_of_0_5_0()

        self.command("remove")
        self.command("setup")

        self.expect_working_link()

    def test_a_setup_works_if_networkd_manages_every_link(self):
        write_file(NETWORKS / "99-all.network", "[Match]\nName=* !lo\n[Network]\nLinkLocalAddressing=no\nIPv6AcceptRA=no\n")
        self.start_daemons()

        self.command("setup")

        self.expect_working_link()

    def test_containers_reach_the_address_of_the_link(self):
        self.start_daemons()
        self.command("setup")
        Containers.make_bridge()
        self.addCleanup(output_of, "ip netns delete container; ip link delete veth0; ip link delete docker0")

        with Daemon(*DNSMASQ, "--listen-address=169.254.53.53", "--host-record=db.example,10.9.9.5") as dnsmasq:
            dnsmasq.wait_for(lambda: is_listening("169.254.53.53"))
            self.assertEqual(Containers.in_container("169.254.53.53", "db.example"), ["10.9.9.5"])

    def test_setup_fails_if_its_link_cannot_be_made(self):
        self.start_daemons()
        self.make_dummies_as("unknown")

        self.command("setup", code=1)

        self.assertEqual(list(NETWORKS.glob("*roster*")), [])

    def test_the_advice_for_a_host_without_the_stub_leads_to_a_working_setup(self):
        write_file("/etc/systemd/resolved.conf", RESOLVED_CONF + "DNSStubListener=no\n")
        self.start_daemons()
        for target in "resolv.conf", "stub-resolv.conf":
            RESOLV_CONF.unlink()
            RESOLV_CONF.symlink_to(f"../run/systemd/resolve/{target}")
            advice = re.search(r"'(cp .*?)'", roster("resolver", "setup").stderr)[1]

        subprocess.run(advice, shell=True, check=True)
        self.addCleanup(roster, "resolver", "remove")
        self.command("setup")

        self.assertEqual((getent(WEB), getent("world.example")), (WEB_ADDRESSES, [Upstream.answer]))

    def test_programs_find_services_through_the_unit_until_it_is_stopped(self):
        pathlib.Path("/run/image/etc/systemd").mkdir(parents=True)
        self.command("setup", "--for", "systemd-resolved", "--root", "/run/image")
        unit = pathlib.Path("/run/image/etc/systemd/system/roster-resolver.service")
        self.running(self.resolved, "org.freedesktop.resolve1")

        verified = subprocess.run(["systemd-analyze", "verify", str(unit)], capture_output=True, text=True)
        self.assertNotIn("roster-resolver", verified.stderr)
        lines = re.findall(r"(?m)^(ExecStart|ExecStop)=-?(.*)$", unit.read_text())
        for line in [line for key, line in lines if key == "ExecStart"]:
            subprocess.run(line.split(), check=True)

        wait_until("services are found", lambda: getent(WEB) == WEB_ADDRESSES, every=0.2)
        self.expect_working_link()
        for line in [line for key, line in lines if key == "ExecStop"]:
            subprocess.run(line.split(), check=True)
        wait_until("services are not found", lambda: not getent(WEB), every=0.2)


if __name__ == "__main__":
    private_host.enter("unbound", "dnsmasq-base", "e2fsprogs", "systemd", "dbus", *needs.installed().keys() & {"systemd-resolved"})
    cases.main()
