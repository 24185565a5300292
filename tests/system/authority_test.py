"""A revoked server knows the key that signs certificates. So the cluster creates a new authority, and rejects certificates of the old one."""

import concurrent.futures
import json
import pathlib
import shutil
import subprocess

import cases
import machines
from bare_hosts import BareHosts, knock
from roster import wait_until


def forge(stolen, address):
    """Creates a server's certificate for a thief's own key, signed with a stolen copy of the authority's key."""
    folder = stolen.parent / "forged"
    folder.mkdir(exist_ok=True)

    def openssl(*arguments):
        subprocess.run(["openssl", *map(str, arguments)], check=True, capture_output=True, timeout=30)

    (folder / "names").write_text(f"subjectAltName=URI:roster:role:server,URI:roster:member:0000000000000001,IP:{address}\n")
    openssl("req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/O=roster/CN=thief",
            "-keyout", folder / "host.key", "-out", folder / "request")
    openssl("x509", "-req", "-in", folder / "request", "-CA", stolen / "authority.pem", "-CAkey", stolen / "authority.key",
            "-days", "30", "-extfile", folder / "names", "-out", folder / "host.pem")
    return folder


class ReplacingTheAuthority(BareHosts):
    count = 6

    def test_certificates_signed_by_a_revoked_server_are_rejected(self):
        first, second, revoked, agent, sleeper, absent = (host.start() for host in self.hosts)
        for host in (second, revoked):
            host.roster("join", first.invite("--server"))
        for host in (agent, sleeper, absent):
            host.roster("join", first.invite())
        wait_until("all three vote", lambda: list(first.servers().values()) == ["voter"] * 3)
        stolen = pathlib.Path(revoked.data, "authority")
        wait_until("it has the key", (stolen / "authority.key").exists)
        forged = forge(shutil.copytree(stolen, self.directory / "stolen"), second.address)
        self.assertTrue(self.trusts(agent, forged), "it is still valid")
        old_token = first.invite()
        for host in (revoked, sleeper, absent):
            host.stop()

        removal = first.refusal("members", "revoke", revoked.name).split("'")[1].removeprefix("roster ")
        first.roster(*removal.split())
        self.assertNotIn(f"{revoked.address}:2888", first.servers())
        first.roster("members", "revoke", revoked.name)

        wait_until("only the stopped hosts still need a new certificate", lambda: f": {sleeper.name}, {absent.name}." in
                   first.roster("members", fails=None).stdout, 60)
        for host in (first, second):
            for port in (2281, 2888):
                self.assertFalse(knock(host, port, forged), f"{host.name} {port}")
        self.assertFalse(self.trusts(agent, forged))
        revoked.start()

        sleeper.start()
        wait_until("the host that comes back in time gets one", lambda: sleeper.name in first.members(), 60)
        wait_until("only one is left", lambda: f": {absent.name}." in first.roster("members").stdout, 60)
        second.roster("members", "revoke", absent.name)  # This also happens after some time.
        for host in (first, second, agent, sleeper):
            wait_until(f"{host.name} trusts the new one alone", lambda host=host: not self.trusts(host, forged), 60)
        self.assertNotIn(revoked.name, first.members())

        absent.start()
        absent.refusal("join", old_token)
        absent.roster("join", second.invite())
        wait_until("the host that came too late has joined again",
                   lambda: first.members() == sorted(host.name for host in self.hosts if host is not revoked), 30)

    def trusts(self, host, forged):
        authorities = pathlib.Path(host.data, "authority", "authority.pem")
        ran = subprocess.run(["openssl", "verify", "-CAfile", authorities, forged / "host.pem"], capture_output=True, timeout=30)
        return ran.returncode == 0


class ServersByConfiguration(BareHosts):
    count = 5

    def configure(self, host, text):
        (host.directory / "roster.toml").write_text(text)
        host.arguments += ["--config", host.directory / "roster.toml"]

    def test_hosts_can_join_after_an_authority_was_created(self):
        *servers, agent, stranger = self.hosts
        peers = [f"{host.address}:2888" for host in servers]
        for host, peer in zip(servers, peers):
            self.configure(host, f'[coord]\nlisten = ["0.0.0.0:2181"]\npeer_listen = "{peer}"\nservers = {json.dumps(peers)}\npeer_plain = true\n')
        self.configure(stranger, f'[coord]\nconnect = "{servers[0].address}:2181"\n')
        with concurrent.futures.ThreadPoolExecutor() as pool:  # Each server waits for the others.
            list(pool.map(lambda host: host.start(), self.hosts))
        first, second, third = servers
        wait_until("all three vote", lambda: list(first.servers().values()) == ["voter"] * 3)
        self.assertIn("roster authority create", first.refusal("invite"))
        self.assertIn("ensemble", stranger.refusal("authority", "create"))
        stranger.stop()

        with concurrent.futures.ThreadPoolExecutor() as pool:
            made = list(pool.map(lambda host: host.roster("authority", "create", fails=None), servers))
        self.assertEqual(sorted(ran.returncode == 0 for ran in made), [False, False, True], made)

        for host in servers:
            wait_until(f"{host.name} has it", lambda host=host: host.roster("invite", fails=None).returncode == 0, 60)
        first.refusal("authority", "create")
        self.assertIn("roster servers add", first.refusal("invite", "--server"))
        agent.roster("join", second.invite())
        wait_until("it is a member", lambda: first.members() == [host.name for host in (*servers, agent)], 30)
        first.stop()
        wait_until("the others go on", lambda: agent.members() == [host.name for host in (second, third, agent)], 30)


if __name__ == "__main__":
    machines.enter()
    cases.main()
