"""Clusters that form without a person: servers with names and a shared secret, and hosts with a token in a file."""

import json
import pathlib
import re
import secrets
import shutil

import cases
import machines
import private_host
from bare_hosts import BareHosts
from readings import ask
from roster import ROOT, wait_until

NAMES = ["host1.example", "host2.example", "host3.example"]
VOTERS = {f"{name}:2888": "voter" for name in NAMES}
PROBE = re.search(r'path: "(.*)"', (ROOT / "examples/kubernetes/servers.yaml").read_text())[1]


class NamedServers(BareHosts):
    def setUp(self):
        super().setUp()
        self.servers, self.other = self.hosts[:3], self.hosts[3]
        self.secret, self.token = self.directory / "secret", self.directory / "token"
        self.secret.write_text(secrets.token_urlsafe(32) + "\n")
        private_host.write_file("/etc/nsswitch.conf", "hosts: files\n")
        self.name(*self.servers)

    def name(self, *hosts):
        private_host.write_file("/etc/hosts", "".join(f"{host.address} {host.name}.example\n" for host in hosts))

    def configure_servers(self):
        for host in self.servers:
            host.configure(f'[cluster]\nservers = {json.dumps(NAMES)}\nsecret_file = "{self.secret}"\n')

    def form(self):
        self.configure_servers()
        for host in self.servers:
            host.launch()
        self.await_voters()

    def await_voters(self):
        for host in self.servers:
            wait_until(f"{host.name} sees three voters", lambda host=host: host.servers() == VOTERS, 30)
            wait_until(f"{host.name} can invite", lambda host=host: host.roster("invite", fails=None).returncode == 0)

    def cluster_of(self, host):
        return (ask(host, "/v1/roster/cluster") or {}).get("Cluster")

    def await_reason(self, host, word):
        """The host stays outside, accepts no write, and `roster status` fails with the reason."""
        def says():
            status = host.roster("status", fails=None)
            return status.returncode != 0 and word in status.stdout + status.stderr
        wait_until(f"{host.name} says: {word}", says)
        self.assertEqual(self.cluster_of(host), "")
        self.assertFalse(pathlib.Path(host.data, "coord").exists())

    def lose_volume(self, host):
        host.kill()
        shutil.rmtree(host.data)

    def is_synced(self, host):
        """Asks from another host, as a kubelet does."""
        return self.other.run("curl", "--silent", "--fail", f"http://{host.address}:8500{PROBE}").returncode == 0

    def test_each_server_in_turn_returns_at_an_address_that_its_name_does_not_have_yet(self):
        for host in self.servers:
            host.arguments += ["--http-listen", "0.0.0.0:8500"]
        self.form()
        for host, following in zip(self.servers, [*self.servers[1:], self.servers[0]]):
            host.stop()
            host.move(host.machine.number + 20)
            host.launch()
            wait_until(f"{host.name} is synced", lambda host=host: self.is_synced(host), 30)
            following.stop()
            wait_until("it is part of the majority", lambda host=host: host.roster("kv", "put", "a", "b", fails=None).returncode == 0)
            self.name(*self.servers)
            following.launch()
            following.roster("ready", "--synced", "--wait", "1m")

    def test_without_a_majority_hosts_are_ready_but_not_synced(self):
        first, second, third = self.servers
        self.form()
        self.other.start().roster("join", first.invite())
        third.kill()
        for host in (first, second, self.other):
            host.roster("ready", "--synced", "--wait", "1m")

        second.kill()
        for host in (first, self.other):
            wait_until(f"{host.name} is not synced", lambda host=host: host.roster("ready", "--synced", fails=None).returncode == 1)
            host.roster("ready")
        first.stop()
        first.launch()
        first.roster("ready", "--wait", "1m")
        first.refusal("ready", "--synced")

        third.launch()
        for host in (first, third, self.other):
            host.roster("ready", "--synced", "--wait", "1m")

    def test_all_servers_move_at_once_and_hosts_join_through_any_of_them(self):
        first, second, third = self.servers
        self.other.configure(f'[cluster]\ntoken_file = "{self.token}"\n')
        self.other.launch()
        self.await_reason(self.other, str(self.token))
        self.form()
        first.roster("kv", "put", "color", "blue")
        token = first.invite()
        first.stop()

        self.token.write_text(token + "\r\n")
        wait_until("it has joined without the server that invited it", lambda: "host4" in second.members(), 30)
        wait_until("it is connected", lambda: "host4" in self.other.members())
        self.other.roster("join", token)
        ids = {server["RaftID"] for server in json.loads(second.roster("servers", "--json").stdout)["Servers"]}

        self.secret.unlink()
        for host in self.hosts:
            host.kill()
        for host, number in zip(self.hosts, (2, 3, 1, 14)):  # The servers swap their addresses.
            host.move(number)
        self.name(*self.servers)
        for host in self.hosts:
            host.launch()
        self.await_voters()
        self.assertEqual({server["RaftID"] for server in json.loads(third.roster("servers", "--json").stdout)["Servers"]}, ids)
        wait_until("all have their new addresses", lambda: {node["Node"]: node["Address"] for node in ask(self.other, "/v1/catalog/nodes") or []} ==
                   {host.name: host.address for host in self.hosts}, 30)
        self.assertEqual(self.other.roster("kv", "get", "color").stdout.strip(), "blue")

    def test_servers_wait_for_the_third_for_its_name_and_for_the_right_secret(self):
        first, second, third = self.servers
        self.configure_servers()
        self.name(first, second)
        first.launch()
        second.launch()
        for host in (first, second):
            self.await_reason(host, "host3.example has not asked")
        first.refusal("invite")

        wrong = third.directory / "secret"
        wrong.write_text("password")
        third.configure(f'[cluster]\nservers = {json.dumps(NAMES)}\nsecret_file = "{wrong}"\n')
        third.launch()
        self.await_reason(third, "32 random")
        wrong.write_text(secrets.token_urlsafe(32))
        for host in self.servers:
            self.await_reason(host, "secrets differ")
        shutil.copy(self.secret, wrong)
        self.await_reason(third, "cannot resolve host3.example")

        self.name(*self.servers)
        self.await_voters()
        self.assertEqual(len({self.cluster_of(host) for host in self.servers}), 1)

    def test_a_server_without_its_volume_joins_again_and_founds_nothing(self):
        first, second, third = self.servers
        self.form()
        cluster = self.cluster_of(first)
        first.roster("kv", "put", "color", "blue")
        self.lose_volume(first)
        second.kill()
        third.kill()
        first.launch()
        self.await_reason(first, "has not asked")

        second.launch()
        third.launch()
        wait_until("it is back", lambda: self.cluster_of(first) == cluster, 30)
        first.roster("ready", "--synced", "--wait", "1m")
        self.assertEqual(first.servers(), VOTERS)
        second.kill()
        wait_until("it votes", lambda: first.roster("kv", "put", "size", "9", fails=None).returncode == 0, 30)
        self.assertEqual(first.roster("kv", "get", "color").stdout.strip(), "blue")

    def test_a_revoked_server_stays_out_although_it_knows_the_secret(self):
        first, second, third = self.servers
        self.form()
        third.stop()
        wait_until("it is removed", lambda: first.roster("servers", "remove", "host3.example:2888", "--yes", fails=None).returncode == 0)
        first.roster("members", "revoke", "host3")
        self.lose_volume(third)
        third.launch()
        self.await_reason(third, "was revoked")

        wait_until("both have the new authority", lambda: (ask(second, "/v1/roster/cluster") or {}).get("Ready") and
                   "NewAuthority" not in (ask(second, "/v1/roster/cluster") or {}), 60)
        wait_until("an invitation lets it in", lambda: third.roster(
            "join", first.roster("invite", "--server", fails=None).stdout.strip() or "none", fails=None).returncode == 0, 30)
        self.await_voters()

    def test_hosts_that_ran_alone_form_a_cluster_only_if_they_lose_nothing(self):
        first, _, third = (host.start() for host in self.servers)
        third.roster("kv", "put", "color", "blue")
        first.roster("register", "--name", "web", "--port", "80")
        self.configure_servers()
        for host in self.servers:
            host.stop()
            host.launch()
        self.await_reason(first, "host3.example has not asked")
        wait_until("it says why it stays alone", lambda: "1 keys" in third.roster("status", fails=None).stdout)

        third.roster("kv", "delete", "color")
        self.await_voters()
        wait_until("services came along", lambda: ask(third, "/v1/catalog/service/web"))

    def test_without_a_secret_nobody_runs_alone_and_an_invitation_founds_the_cluster_with_its_data(self):
        first, second, third = self.servers
        third.start().roster("kv", "put", "color", "blue")
        third.stop()
        for host in self.servers:
            host.configure(f"[cluster]\nservers = {json.dumps(NAMES)}\n")
            host.launch()
        self.await_reason(first, "ROSTER_CLUSTER_SECRET_FILE")
        for command in (("kv", "put", "a", "b"), ("lock", "a", "--", "true"), ("servers",), ("invite", "list"), ("jobs",)):
            self.assertIn("has not joined", first.refusal(*command))
        wait_until("it says that it is alone", lambda: "has not joined" in third.roster("status", fails=None).stdout)

        self.configure_servers()
        for host in self.servers:
            host.stop()
            host.launch()
        wait_until("it founds the cluster", lambda: third.roster("invite", fails=None).returncode == 0)
        self.await_voters()
        self.assertEqual(second.roster("kv", "get", "color").stdout.strip(), "blue")

    def test_named_servers_without_a_secret_are_invited(self):
        first, *others = self.servers
        for host in self.servers:
            host.configure(f"[cluster]\nservers = {json.dumps(NAMES)}\n")
            host.launch()
        for host in self.servers:
            self.await_reason(host, "roster join")
        for host in others:
            host.roster("join", first.invite("--server"))
        self.await_voters()

    def test_invited_servers_take_their_names_and_can_move_then(self):
        first, *others = (host.start() for host in self.servers)
        for host in others:
            host.roster("join", first.invite("--server"))
        wait_until("all three vote", lambda: list(first.servers().values()) == ["voter"] * 3)
        for host in self.servers:
            wait_until("it has the authority's key", pathlib.Path(host.data, "authority", "authority.key").exists)
            host.configure(f"[cluster]\nservers = {json.dumps(NAMES)}\n")
            host.stop()
            host.start()
        self.await_voters()
        self.move_all()

    def test_servers_of_the_core_that_are_listed_by_name_can_invite(self):
        for host in self.servers:
            host.configure(f'[coord]\npeer_listen = "0.0.0.0:2888"\npeer_plain = true\nservers = {json.dumps(list(VOTERS))}\n')
            host.launch()
        wait_until("they have a leader", lambda: len(self.servers[0].members()) == 3, 30)
        self.servers[0].roster("authority", "create")
        for host in self.servers:
            wait_until(f"{host.name} has it", lambda host=host: self.cluster_of(host), 60)
        self.await_voters()
        self.other.start().roster("join", self.servers[1].invite())
        self.move_all()
        wait_until("the host follows", lambda: self.other.roster("kv", "put", "color", "blue", fails=None).returncode == 0, 30)

    def test_slow_lookups_delay_the_servers_but_do_not_part_them(self):
        self.form()
        silent = self.other.address.rsplit(".", 1)[0] + ".200"
        private_host.write_file("/etc/resolv.conf", f"nameserver {silent}\noptions timeout:2 attempts:1\n")
        private_host.write_file("/etc/nsswitch.conf", "hosts: dns files\n")
        for host in self.servers:
            host.kill()
            host.launch()
        wait_until("they accept a write", lambda: self.servers[0].roster("kv", "put", "color", "blue", fails=None).returncode == 0, 30)

    def test_a_single_server_founds_a_cluster_but_invites_no_unlisted_server(self):
        first = self.servers[0]
        first.configure(f'[cluster]\nservers = ["{NAMES[0]}"]\nsecret_file = "{self.secret}"\n')
        first.launch()
        wait_until("it can invite", lambda: first.roster("invite", fails=None).returncode == 0)
        self.assertIn("cluster.servers", first.refusal("invite", "--server"))

    def move_all(self):
        for host in self.servers:
            host.kill()
            host.move(host.machine.number + 20)
        self.name(*self.servers)
        for host in self.servers:
            host.launch()
        self.await_voters()

    def test_a_sidecar_is_forgotten_and_waits_for_a_token_that_has_not_expired(self):
        first, sidecar = self.servers[0].start(), self.other
        self.token.write_text(first.invite("--for", "1s"))
        wait_until("it has expired", lambda: not json.loads(first.roster("invite", "list", "--json").stdout)["Invitations"])
        sidecar.configure(f'[cluster]\ntoken_file = "{self.token}"\nsidecar = true\n')
        sidecar.launch()
        self.await_reason(sidecar, "expired")
        self.token.write_text(first.invite("--hosts", "10"))

        def listed():
            return [member["Name"] for member in json.loads(first.roster("members", "--json").stdout)]
        for _ in range(2):  # The next one has the same name, and no data.
            wait_until("it has joined", lambda: "host4" in first.members(), 30)
            sidecar.stop()
            wait_until("it is forgotten", lambda: listed() == ["host1"])
            shutil.rmtree(sidecar.data)
            sidecar.launch()
        wait_until("it has joined", lambda: "host4" in first.members(), 30)

        first.roster("members", "revoke", "host4")
        self.lose_volume(sidecar)
        sidecar.launch()
        self.await_reason(sidecar, "revoked")


if __name__ == "__main__":
    machines.enter("bind9-dnsutils", "curl")
    cases.main()
