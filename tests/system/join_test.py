"""Joining a host with one command: freshly installed hosts form a cluster, and hosts without an invitation cannot join."""

import base64
import errno
import json
import os
import pathlib
import shutil
import subprocess
import sys
import time

import cases
import machines
from bare_hosts import BareHosts, knock
from roster import BINARY, fill_disk, wait_until

# Waits as `roster join` does, but without pauses.
JOIN_AND_ASK_AT_ONCE = """
import contextlib, json, sys, urllib.request
def ask(path, body=None):
    return json.load(urllib.request.urlopen(urllib.request.Request("http://127.0.0.1:8500/v1/" + path, body, method="PUT" if body else "GET")))
ask("roster/cluster/join", sys.argv[1].encode())
cluster = {"Cluster": ""}
while not (cluster["Cluster"] and cluster["Ready"]):
    with contextlib.suppress(OSError):
        cluster = ask("roster/cluster")
print(*sorted(member["Name"] for member in ask("agent/members")))
"""


class Joining(BareHosts):
    def make_dns_name(self, host):
        host.run(sys.executable, "-c", "from kazoo.client import KazooClient; client = KazooClient(); client.start(); "
                 "client.create('/roster/dns/printer', b'{}', makepath=True); client.stop()", check=True)

    def has_plans(self, host):
        return "#plan" in host.run(sys.executable, "-c", "from kazoo.client import KazooClient; client = KazooClient(); client.start(); "
                                   "print(client.get('/zookeeper/config')[0]); client.stop()", check=True).stdout

    def assert_no_snapshot_has_the_authority(self, server):
        file = server.directory / "snapshot"
        server.roster("snapshot", "save", str(file))
        snapshot = file.read_bytes()
        key = pathlib.Path(server.data, "authority", "authority.key").read_text().splitlines()[1:-1]
        self.assertIn(b"web@host1", snapshot)
        self.assertTrue(key)
        self.assertFalse([line for line in key if line.encode() in snapshot or base64.b64decode(line) in snapshot])

    def test_one_token_admits_many_hosts_until_it_is_revoked(self):
        first, second, third, fourth = (host.start() for host in self.hosts)
        self.assertEqual(json.loads(first.roster("invite", "list", "--json").stdout)["Invitations"], [])
        token = first.invite("--hosts", "500", "--for", "7d")

        for host in (second, third):
            host.roster("join", token)
        invitation, = json.loads(first.roster("invite", "list", "--json").stdout)["Invitations"]
        self.assertEqual((invitation["Used"], invitation["Hosts"], round(invitation["UntilMs"] / 1000 - time.time()) // 86_000), (2, 500, 7))

        first.roster("invite", "revoke", token)
        fourth.refusal("join", token)
        self.assertEqual(first.roster("invite", "revoke", invitation["ID"], fails=True).returncode, 4)
        self.assertEqual(first.members(), ["host1", "host2", "host3"])
        self.assertEqual(first.roster("invite", "--for", "0s", fails=True).returncode, 2)

        first.stop()
        self.assertRegex(second.roster("servers", fails=True).stderr, f"{first.name}|{first.address}")

    def test_the_first_invitation_on_a_full_disk_says_so_and_works_once_there_is_room(self):
        first, second = self.hosts[:2]
        pathlib.Path(first.data).mkdir()
        machines.run("mount", "-t", "tmpfs", "-o", "size=96m,mode=700", "none", first.data)
        self.addCleanup(machines.run, "umount", "-l", first.data)
        first.start()
        filler, rest = pathlib.Path(first.data, "filler"), pathlib.Path(first.data, "rest")
        fill_disk(filler, 256 << 10)
        wait_until("the core has noticed", lambda: first.roster("kv", "put", "key", "value", fails=None).returncode != 0)
        subprocess.run(["dd", "if=/dev/zero", f"of={rest}", "bs=4k"], capture_output=True, check=False)

        self.assertIn(os.strerror(errno.ENOSPC), first.refusal("invite"))

        filler.unlink()
        wait_until("the core writes again", lambda: first.roster("kv", "put", "key", "value", fails=None).returncode == 0)
        second.start().roster("join", first.invite())
        self.assertEqual(second.members(), ["host1", "host2"])

    def test_a_host_knows_all_members_as_soon_as_it_is_ready(self):
        first, *others = (host.start() for host in self.hosts[:3])
        for count, (host, role) in enumerate(zip(others, ([], ["--server"])), 2):
            members = host.run(sys.executable, "-c", JOIN_AND_ASK_AT_ONCE, first.invite(*role), check=True).stdout.split()
            self.assertEqual(members, [each.name for each in self.hosts[:count]])

    def test_three_bare_hosts_become_a_cluster_and_a_fourth_joins_it(self):
        first, second, third, fourth = (host.start() for host in self.hosts)
        first.roster("register", "--name", "web", "--port", "80")
        fourth.roster("register", "--name", "api", "--port", "81")
        for host in (second, third):
            self.assertIn("as server", host.roster("join", first.invite("--server")).stdout)
        self.assertIn("as agent", fourth.roster("join", first.invite()).stdout)
        self.assert_no_snapshot_has_the_authority(first)

        wait_until("all three vote", lambda: list(first.servers().values()) == ["voter"] * 3)
        names = [host.name for host in self.hosts]
        for host in self.hosts:
            wait_until(f"{host.name} knows all", lambda host=host: host.members() == names)
            wait_until("services came along", lambda host=host: (host.addresses("web"), host.addresses("api")) ==
                       ([first.address], [fourth.address]))

        first.kill()
        wait_until("the others go on", lambda: fourth.members() == names[1:], 30)
        self.assertTrue(third.invite())
        second.stop()
        second.start()
        wait_until("a restart changes nothing", lambda: second.members() == names[1:], 30)
        fourth.stop()
        fourth.start()
        wait_until("nor does one of an agent", lambda: second.addresses("api") == [fourth.address], 30)

    def test_hosts_without_a_valid_token_cannot_join(self):
        first, second, third, fourth = (host.start() for host in self.hosts)
        token = first.invite()
        second.refusal("join", token[:-4])
        second.roster("join", token)
        third.refusal("join", token)
        for again in (token, first.invite()):
            second.roster("join", again)
        second.refusal("invite")

        third.run("curl", "-sf", "-X", "PUT", "-d", '{"Node": "printer", "Address": "192.0.2.9"}', "localhost:8500/v1/catalog/register", check=True)
        self.assertIn("roster join --discard", third.refusal("join", first.invite("--server")))
        third.run("curl", "-sf", "-X", "PUT", "-d", '{"Node": "printer"}', "localhost:8500/v1/catalog/deregister", check=True)
        self.make_dns_name(third)
        self.assertIn("roster join --discard", third.refusal("join", first.invite("--server")))
        third.roster("join", "--discard", first.invite("--server"))
        self.assertTrue(pathlib.Path(third.data, "coord.replaced").is_dir())
        first.refusal("join", fourth.invite())
        unknown = first.roster("members", "revoke", "nobody", fails=True)
        self.assertEqual((unknown.returncode, "nobody" in unknown.stderr), (4, True))
        stolen = pathlib.Path(second.data, "authority")
        self.assertEqual(sorted(file.name for file in stolen.iterdir()), ["authority.pem", "host.key", "host.pem", "place.json"])
        for credentials in (None, stolen, pathlib.Path(fourth.data, "authority")):
            for port in (2281, 2888):
                with self.subTest(credentials=credentials, port=port):
                    self.assertEqual(knock(first, port, credentials), credentials == stolen and port == 2281)

        program = subprocess.Popen([*second.inside, sys.executable, "-m", "http.server", "81"], stdout=subprocess.DEVNULL,
                                   stderr=subprocess.DEVNULL)
        self.addCleanup(program.wait, 10)
        self.addCleanup(program.kill)
        second.roster("register", "--name", "api", "--port", "81")
        wait_until("its service is known", lambda: first.addresses("api") == [second.address])
        first.roster("members", "revoke", second.name)
        self.assertEqual(first.addresses("api"), [])
        wait_until("it is disconnected", lambda: second.name not in first.members(), 30)
        self.assertEqual(first.addresses("api"), [], "the host is not lost, so its services are not held")
        self.assertFalse(knock(first, 2281, stolen))
        wait_until("it knows why", lambda: "host_revoked" in second.roster("status", "--json", fails=None).stdout, 30)
        self.assertIn("this host was revoked", second.log())
        self.assertIn("this host was revoked", second.refusal("lock", "backup", "--", "true"))
        self.assertIn("this host was revoked", second.roster("services").stderr)
        second.roster("join", first.invite())
        wait_until("it is let in again", lambda: second.name in first.members(), 30)

    def test_a_server_that_others_need_cannot_leave(self):
        first, second, third, fourth = (host.start() for host in self.hosts)
        for host in (second, third):
            host.roster("join", first.invite("--server"))
        wait_until("all three vote", lambda: list(first.servers().values()) == ["voter"] * 3)
        token = fourth.invite()

        for discard in ([], ["--discard"]):
            self.assertRegex(third.refusal("join", *discard, token), "'roster invite'.*'roster join'")
        self.assertEqual(list(first.servers().values()), ["voter"] * 3)

        first.roster("servers", "remove", third.name)
        wait_until("the journal names it", lambda: f"{third.name} server removed" in " ".join(first.roster("journal", third.name).stdout.split()))
        first.roster("members", "revoke", third.name)  # This restarts the agent, but only after its response.
        third.roster("join", "--discard", token)
        wait_until("it has moved", lambda: fourth.members() == [third.name, fourth.name], 30)

    def test_one_of_two_servers_can_be_removed_and_come_back(self):
        first, second = (host.start() for host in self.hosts[:2])
        second.roster("join", first.invite("--server"))
        wait_until("both are servers", lambda: len(first.servers()) == 2)

        first.roster("servers", "remove", second.name)
        wait_until("it is alone", lambda: len(first.servers()) == 1)
        first.roster("members", "revoke", second.name)

        self.assertNotIn("peer reachable again", second.log(), "a refusal is no success")
        wait_until("it invites again", lambda: first.roster("invite", "--server", fails=None).returncode == 0, 30)
        second.roster("join", "--discard", first.invite("--server"))
        wait_until("both are servers again", lambda: len(first.servers()) == 2, 30)

    def test_a_removed_server_comes_back_after_the_others_have_restarted(self):
        first, second = (host.start() for host in self.hosts[:2])
        second.roster("join", first.invite("--server"))
        wait_until("both are there", lambda: first.members() == [first.name, second.name])
        first.roster("servers", "remove", second.name)
        first.stop()
        first.start()

        first.roster("servers", "add", second.address)

        wait_until("it writes again", lambda: second.roster("kv", "put", "a", "b", fails=None).returncode == 0, 30)

    def test_a_removed_voter_that_is_added_again_gets_its_vote_back(self):
        first, second, third = (host.start() for host in self.hosts[:3])
        for host in (second, third):
            host.roster("join", first.invite("--server"))
        wait_until("all three vote", lambda: list(first.servers().values()) == ["voter"] * 3)
        wait_until("the leader has nothing more to do", lambda: not self.has_plans(first))
        first.roster("servers", "remove", third.name)
        wait_until("two are left", lambda: len(first.servers()) == 2)

        first.roster("servers", "add", third.address)

        wait_until("all three vote again", lambda: list(first.servers().values()) == ["voter"] * 3, 30)

    def test_a_server_that_failed_to_join_is_revoked_while_another_has_its_address(self):
        first, second, third = (host.start() for host in self.hosts[:3])
        taken = subprocess.Popen([*third.inside, sys.executable, "-m", "http.server", "2888"], stdout=subprocess.DEVNULL,
                                 stderr=subprocess.DEVNULL)
        self.addCleanup(taken.wait, 10)
        self.addCleanup(taken.kill)
        wait_until("the port is taken", lambda: third.run("curl", "-s", "http://127.0.0.1:2888").returncode == 0)
        third.refusal("join", first.invite("--server"))
        self.assertIn(f"'roster members revoke {third.name}'", third.refusal("join", first.invite("--server")))
        third.move(33)
        second.stop()
        second.move(3)
        second.start().roster("join", first.invite("--server"))
        wait_until("both are servers", lambda: len(first.servers()) == 2)

        first.roster("members", "revoke", third.name)

        wait_until("it invites again", lambda: first.roster("invite", fails=None).returncode == 0, 30)
        wait_until("the other server stays", lambda: f"{second.address}:2888" in first.servers(), 30)
        third.roster("join", first.invite())

    def test_a_renamed_host_is_listed_once(self):
        first, second = self.hosts[:2]
        token = first.start().invite()
        second.start().kill()
        second.arguments[1] = "renamed"

        second.start().roster("join", token)

        wait_until("both are there", lambda: first.members() == [first.name, "renamed"], 30)

    def test_a_host_that_has_joined_is_renamed_as_the_manual_says(self):
        first, second = (host.start() for host in self.hosts[:2])
        second.roster("join", first.invite())
        second.roster("register", "--name", "api", "--port", "81")

        first.roster("members", "revoke", second.name)
        second.stop()
        for folder in ("authority", "coord"):
            shutil.rmtree(f"{second.data}/{folder}", ignore_errors=True)
        second.arguments[1] = "renamed"
        second.start().roster("join", first.invite())

        wait_until("it has its new name", lambda: first.members() == [first.name, "renamed"], 30)
        wait_until("it has kept its service", lambda: first.addresses("api") == [second.address])

    def test_hosts_can_change_their_address(self):
        first, second, third, agent = (host.start() for host in self.hosts)
        first.invite("--address", "127.0.0.1")  # This is a mistake, but no host has joined yet.
        second.roster("join", first.invite("--server", "--address", first.address))
        self.assertIn(first.address, first.refusal("invite", "--address", "127.0.0.1"))
        third.roster("join", first.invite("--server"))
        agent.roster("join", first.invite())
        agent.roster("register", "--name", "api", "--port", "81")
        wait_until("all three vote", lambda: list(first.servers().values()) == ["voter"] * 3)

        agent.stop()
        agent.move(44)
        agent.start()
        wait_until("its service has moved", lambda: first.addresses("api") == [agent.address], 30)

        third.stop()
        third.move(33)
        refused = third.run(BINARY, "agent", *third.arguments)
        self.assertEqual(refused.returncode, 1)
        self.assertRegex(refused.stderr.splitlines()[-1], r"3\b.*address = ")
        third.configure(f'address = "{third.address}"\n')
        third.start()
        wait_until("the servers follow", lambda: f"{third.address}:2888" in first.servers(), 30)
        second.kill()
        wait_until("it votes there", lambda: first.roster("kv", "put", "a", "b", fails=None).returncode == 0, 30)

    def test_an_open_port_without_tls_is_logged_at_every_start(self):
        host = self.hosts[0]
        host.configure('coord.listen = ["0.0.0.0:2181"]\n')
        for start in (1, 2):
            host.start().stop()
            self.assertEqual(host.log().count("without TLS"), start)

    def test_a_hosts_certificate_works_for_the_http_api_of_a_server(self):
        server, agent, stranger = (host.start() for host in self.hosts[:3])
        agent.roster("join", server.invite())

        def curl(path, *arguments):
            own = f"{agent.data}/authority"
            return ["curl", "-sS", "--cacert", f"{own}/authority.pem", "--cert", f"{own}/host.pem", "--key", f"{own}/host.key",
                    *arguments, f"https://{server.address}:2281{path}"]

        self.assertEqual(agent.run(*curl("/v1/kv/color", "-X", "PUT", "-d", "blue")).stdout, "true")
        self.assertEqual(agent.run(*curl("/v1/kv/color?raw")).stdout, "blue")
        self.assertRegex(agent.run(*curl("/v1/agent/leave", "-X", "PUT")).stdout, f'host {agent.name} .*host = "{agent.name}"')
        without = stranger.run("curl", "-sSk", f"https://{server.address}:2281/v1/kv/color?raw")
        self.assertEqual((without.stdout, without.returncode != 0), ("", True))
        stranger.invite()
        foreign = f"{stranger.data}/authority"
        stolen = stranger.run("curl", "-sSk", "--cert", f"{foreign}/host.pem", "--key", f"{foreign}/host.key",
                              f"https://{server.address}:2281/v1/kv/color?raw")
        self.assertEqual((stolen.stdout, stolen.returncode != 0), ("", True), "another cluster's certificate")

        index = agent.run(*curl("/v1/kv/color", "-o", "/dev/null", "-w", "%header{x-consul-index}")).stdout
        waiting = subprocess.Popen([*agent.inside, *curl(f"/v1/kv/color?wait=60s&index={index}")], stdout=subprocess.DEVNULL,
                                   stderr=subprocess.DEVNULL)
        server.roster("members", "revoke", agent.name)
        self.assertNotEqual(waiting.wait(100), 0, "its open connections are closed, too")
        self.assertNotEqual(agent.run(*curl("/v1/kv/color?raw")).returncode, 0)


if __name__ == "__main__":
    machines.enter()
    cases.main()
