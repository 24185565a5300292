"""Machines that are replaced: by themselves with cluster.voters and host tokens, and by hand with `roster servers replace`.

tests/simulation/replacement_test.py varies the order of such events.
"""

import json
import pathlib
import re
import secrets
import shutil
import signal
import subprocess

import cases
import machines
import private_host
from bare_hosts import BareHosts
from readings import ask
from roster import wait_until


def roles(host):
    return {server["Node"]: server["Role"] for server in (ask(host, "/v1/operator/raft/configuration") or {}).get("Servers", [])}


def await_voters(host, *voters):
    wait_until("they vote", lambda: roles(host) == {voter.name: "voter" for voter in voters} and ask(host, "/v1/operator/autopilot/health"), 40)


def listed(host):
    return sorted(member["Name"] for member in ask(host, "/v1/agent/members") or [])


def problems(host):
    overview = ask(host, "/v1/roster/overview") or {}
    return {line.get("Problem") for section in ("Wrong", "Soon", "Notices") for line in overview.get(section, [])}


def authority(host):
    return pathlib.Path(host.data, "authority", "authority.pem").read_text()


class Fleet(BareHosts):
    count = 5

    def setUp(self):
        super().setUp()
        self.secret, self.token = self.directory / "secret", self.directory / "token"
        self.secret.write_text(secrets.token_urlsafe(32))
        private_host.write_file("/etc/nsswitch.conf", "hosts: files\n")
        private_host.write_file("/etc/host.conf", "multi on\n")

    def name(self, *hosts):
        private_host.write_file("/etc/hosts", "".join(f"{host.address} all.example\n" for host in hosts))

    def as_server(self, host, more='voters = 3\nreplace_after = "5s"\ntokens = ["hosts"]\n'):
        host.configure(f'[cluster]\nservers = ["all.example"]\nsecret_file = "{self.secret}"\n{more}')
        host.launch()

    def as_host(self, host, *terms):
        self.token.write_text(host.invite("--secret-file", str(self.secret), *terms))
        host.configure(f'[cluster]\nservers = ["all.example"]\ntoken_file = "{self.token}"\n')
        host.launch()

    def form(self):
        self.name(*self.hosts[:3])
        for host in self.hosts[:3]:
            self.as_server(host)
        await_voters(self.hosts[0], *self.hosts[:3])

    def test_a_core_that_is_set_aside_acknowledges_nothing(self):
        host = self.hosts[0].start()
        host.stop()
        self.name(self.hosts[1])
        self.as_host(host)

        def waits():
            self.assertNotEqual(host.roster("ready", "--synced", fails=None).returncode, 0)
            self.assertNotEqual(host.roster("kv", "put", "k", "v", fails=None).returncode, 0)
            return "cluster_not_joined" in problems(host)
        wait_until("it waits for its cluster", waits, every=0)
        self.assertTrue(pathlib.Path(host.data, "coord.replaced").exists())

    def test_one_name_for_several_machines_needs_the_number_of_voters(self):
        self.name(*self.hosts[:3])
        for host in self.hosts[:3]:
            self.as_server(host, "")
        for host in self.hosts[:3]:
            wait_until("it names the setting", lambda host=host: "cluster.voters" in host.roster("status", fails=None).stdout)
            host.stop()
        self.form()

    def test_a_cluster_of_one_under_that_name_grows(self):
        first, _, third, *_ = self.hosts
        self.name(first)
        self.as_server(first, "")
        wait_until("it has founded", lambda: first.roster("kv", "put", "k", "v", fails=None).returncode == 0)
        first.stop()
        self.form()
        self.assertEqual(third.roster("kv", "get", "k").stdout.strip(), "v")

    def test_a_dead_server_is_replaced_and_comes_back_as_a_stand_by(self):
        first, second, third, new, host = self.hosts
        self.as_host(host, "--disposable")
        self.form()
        wait_until("the host has joined", lambda: host.roster("kv", "put", "k", "v", fails=None).returncode == 0, 30)
        before = authority(first)

        third.machine.set_silent(True)
        third.kill()
        self.assertIsNone(ask(first, "/v1/operator/autopilot/health"))
        self.name(first, second, new)
        self.as_server(new)
        await_voters(first, first, second, new)
        wait_until("it is forgotten", lambda: third.name not in listed(first) and first.roster("status", fails=None).returncode == 0, 45)

        self.name(first, second, third, new)
        third.machine.set_silent(False)
        third.launch()
        wait_until("it is back", lambda: roles(first).get(third.name) == "stand-by", 45)
        self.assertEqual((authority(first), new.roster("kv", "get", "k").stdout.strip()), (before, "v"))

    def test_a_host_that_gets_the_secret_becomes_a_server_with_its_services(self):
        first, second, third, host, _ = self.hosts
        self.form()
        self.as_host(host)
        host.roster("ready", "--synced", "--wait", "30s")
        for member in (host, first):
            member.roster("join", self.token.read_text())
        host.roster("register", "--name", "web", "--port", "80")
        instance = wait_until("it is registered", lambda: ask(first, "/v1/catalog/service/web"))[0]

        host.kill()
        self.as_server(host)
        wait_until("it says why it is no server", lambda: "server_not_admitted" in problems(first))
        self.name(first, second, third, host)
        wait_until("it is a stand-by", lambda: roles(first).get(host.name) == "stand-by", 30)

        host.roster("ready", "--synced", "--wait", "30s")
        self.assertEqual(ask(first, "/v1/catalog/service/web")[0]["CreateIndex"], instance["CreateIndex"])

    def test_the_servers_tell_of_refused_hosts_but_not_of_strangers(self):
        first, _, _, host, stranger = self.hosts
        self.form()
        other = self.directory / "other"
        other.write_text(secrets.token_urlsafe(32))
        other.write_text(stranger.invite("--secret-file", str(other)))
        stranger.configure(f'[cluster]\nservers = ["all.example"]\ntoken_file = "{other}"\n')
        stranger.launch()
        self.as_host(host, "--name", "unlisted")

        wait_until("they tell", lambda: "host_refused" in problems(first), 45)

        status = first.roster("status", fails=True).stdout
        self.assertEqual((host.name in status, stranger.name in status), (True, False))

    def test_revoking_a_replaced_server_names_the_tokens_that_it_ends(self):
        first, second, third, new, _ = self.hosts
        self.form()
        first.invite("--hosts", "5")
        ids = [one["ID"] for one in json.loads(first.roster("invite", "list", "--json").stdout)["Invitations"]]
        self.name(first, second, third, new)
        self.as_server(new)
        wait_until("it is a stand-by", lambda: new.name in roles(first), 30)
        first.roster("servers", "replace", third.name, new.name)

        said = first.roster("members", "revoke", third.name).stdout

        self.assertEqual([one for one in ids if one in said], [ids[0], "hosts"])
        wait_until("status tells", lambda: "secret_distrusted" in problems(first), 45)

    def test_bad_options_make_no_token(self):
        host, file = self.hosts[0], str(self.secret)
        self.token.write_text(host.invite("--secret-file", file))
        for options in (["--secret-file", file, "--server"], ["--secret-file", file, "--hosts", "2"], ["--secret-file", file, "--name", "A b"],
                        ["--secret-file", file, "--address", "a,b"], ["--secret-file", file + "x"], ["--secret-file", ""], ["--name", "web"],
                        ["--server", "--disposable"], ["--secret-file", str(self.token)]):
            self.assertEqual(host.roster("invite", *options, fails=True).stdout, "", options)


class ByHand(BareHosts):
    def setUp(self):
        super().setUp()
        first, *others = (host.start() for host in self.hosts)
        for host in others[:2]:
            host.roster("join", first.invite("--server"))
        self.token = first.invite("--hosts", "5")
        others[2].roster("join", self.token)
        await_voters(first, *self.hosts[:3])

    def begin(self, on, old, new):
        """Returns the running command, and the token that it has printed."""
        command = subprocess.Popen([*on.inside, on.binary, "servers", "replace", old.name, new.name], stdout=subprocess.PIPE, text=True)
        self.addCleanup(command.communicate)
        self.addCleanup(command.kill)
        return command, next(line for line in command.stdout if " " not in line).strip()

    def test_an_ordinary_host_replaces_the_leader_although_the_command_is_interrupted(self):
        first, second, third, host = self.hosts
        host.roster("register", "--name", "web", "--port", "80")
        instance = wait_until("it is registered", lambda: ask(second, "/v1/catalog/service/web"))[0]
        before = authority(second)
        for on, *names in ((first, first.name, host.name), (second, "nobody", host.name), (second, first.name, third.name),
                           (second, first.name, first.name), (host, first.name, host.name)):
            on.refusal("servers", "replace", *names)

        command, token = self.begin(second, first, host)
        command.send_signal(signal.SIGINT)
        host.roster("join", token)
        for _ in range(2):
            second.roster("servers", "replace", first.name, host.name)

        await_voters(second, second, third, host)
        self.assertEqual(ask(second, "/v1/catalog/service/web")[0]["CreateIndex"], instance["CreateIndex"])
        self.assertEqual(authority(second), before)
        second.roster("invite", "revoke", self.token)
        wait_until("the old server knows", lambda: "wipe" in first.roster("status", fails=None).stdout, 45)
        wait_until("it is forgotten", lambda: first.name not in listed(second) and second.roster("status", fails=None).returncode == 0)
        self.assertEqual(ask(second, "/v1/operator/raft/configuration")["Waiting"], [])
        self.assertIn("server replaced", second.roster("journal").stdout)

    def test_a_rebuilt_machine_replaces_the_server_with_its_name(self):
        first, second, third, _ = self.hosts
        third.kill()
        shutil.rmtree(third.data)
        third.move(13)
        third.start()

        command, token = self.begin(first, third, third)
        third.roster("join", token)

        self.assertEqual(command.wait(60), 0)
        await_voters(first, first, second, third)
        before, old = authority(first), re.search("revoke (\\w+)", command.stdout.read())[1]
        self.assertIn(old, first.refusal("members", "revoke", third.name))
        first.roster("members", "revoke", old)
        wait_until("the new one follows", lambda: authority(third) != before and third.roster("ready", "--synced", fails=None).returncode == 0, 60)

    def test_removing_the_leader_advises_no_recovery(self):
        first, second, *_ = self.hosts
        self.assertNotIn("recover", second.roster("servers", "remove", first.name).stdout)


class OnlyIPv6(BareHosts):
    count = 2

    def test_an_invitation_finds_the_address(self):
        for host in self.hosts:
            inside = ["ip", "-n", host.machine.namespace]
            machines.run(*inside, "-4", "addr", "flush", "dev", "eth0")
            machines.run(*inside, "addr", "add", f"fd77::{host.machine.number}/64", "dev", "eth0", "nodad")
            machines.run(*inside, "-6", "route", "add", "default", "via", "fd77::fe")
        first, second = (host.start() for host in self.hosts)

        second.roster("join", first.invite())

        self.assertEqual({node["Address"] for node in ask(second, "/v1/catalog/nodes")}, {"fd77::1", "fd77::2"})


if __name__ == "__main__":
    machines.enter("curl")
    cases.main()
