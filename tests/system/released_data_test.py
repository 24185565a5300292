#!/usr/bin/python3
"""Data of earlier releases is complete after an upgrade. tests/released describes it."""

import base64
import contextlib
import http.client
import http.server
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import tarfile
import tempfile
import time
import unittest

import cases
import private_host
import roster
from import_consul_test import mock
from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
from roster import ROOT, Agent, wait_until

roster.BINARY = os.path.abspath(roster.BINARY)  # The agent runs in another folder.
TOKEN = "10000000-0000-4000-8000-000000000001"


@contextlib.contextmanager
def connected(agent, **options):
    client = KazooClient(agent.coord, **options)
    client.start(20)
    try:
        yield client
    finally:
        client.stop()
        client.close()


class Released:
    """The tests for all releases. Each release has a subclass."""

    prefix = ()

    def setUp(self):
        self.released = ROOT / "tests/released" / self.release
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="roster-released-"))
        self.addCleanup(shutil.rmtree, self.folder, True)
        with tarfile.open(self.released / "data.tar.xz") as data:
            data.extractall(self.folder)
            self.copied = max(file.mtime for file in data)
        # Checks, sessions, jobs and the journal expire. So for the agent, it is always a minute after the data was copied.
        subprocess.run(["cc", "-shared", "-fPIC", "-o", self.folder / "clock.so", ROOT / "tests/system/wrong_clock.c"], check=True)
        self.clock = (f"LD_PRELOAD={self.folder / 'clock.so'}", f"CLOCK_AHEAD={int(self.copied + 60 - time.time())}")
        shutil.copytree(self.released / "services.d", self.folder / "services.d")
        config = (self.released / "roster.toml").read_text()
        (self.folder / "roster.toml").write_text(re.sub(r"(127\.0\.0\.1):\d+", r"\1:0", config))

    def start(self):
        # The configuration has relative paths.
        agent = self.enterContext(
            Agent(config="roster.toml", data_dir=self.folder / "data", prefix=("env", "-C", self.folder, *self.clock, *self.prefix)))
        known = agent.get("/v1/agent/services").json().keys()
        wait_until("the core has all services of the host",
                   lambda: known <= (agent.get("/v1/catalog/node/host1").json() or {}).get("Services", {}).keys())
        return agent

    def test_the_data_directory_is_complete(self):
        agent = self.start()
        self.expect_everything(agent)
        self.expect_znodes(agent, "/app/seq-0000000005")

        # Drained services stay drained after this release has written them.
        agent.kill()
        self.expect_drains(self.start())

    def restore(self, snapshot):
        done = subprocess.run(["env", *self.clock, roster.BINARY, "snapshot", "restore", self.released / snapshot,
                               "--config", "roster.toml", "--force"],
                              cwd=self.folder, capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_the_snapshot_is_complete(self):
        self.restore("snapshot")
        agent = self.start()
        self.expect_everything(agent)
        self.expect_znodes(agent, "/app/seq-0000000004")

    def test_the_open_session_continues(self):
        id, password = (self.released / "session").read_text().split()
        with connected(self.start(), client_id=(int(id), bytes.fromhex(password)), timeout=40) as client:
            self.assertEqual(client.client_id[0], int(id), "the session is open")
            data, stat = client.get("/app/mine")
            self.assertEqual((data, stat.ephemeralOwner), (b"held", int(id)))

    def expect_everything(self, agent):
        self.expect_services(agent)
        self.expect_drains(agent)
        self.expect_external(agent)
        self.expect_keys(agent)
        self.expect_names(agent)

    def services(self, agent, name):
        """Returns each service and its checks by id, without serfHealth."""
        return {entry["Service"]["ID"]: (entry["Service"], {check["CheckID"]: check for check in entry["Checks"]
                                                            if check["CheckID"] != "serfHealth"})
                for entry in agent.get(f"/v1/health/service/{name}").json()}

    def expect_services(self, agent):
        service, checks = self.services(agent, "web")["web-1"]
        expected = {"Address": "10.0.0.7", "Port": 8080, "Tags": ["primary", "v1"], "Meta": {"version": "1.2"},
                    "Weights": {"Passing": 5, "Warning": 2}}
        self.assertEqual({key: service[key] for key in expected}, expected)
        self.assertEqual((checks["web-ttl"]["Status"], checks["web-ttl"]["Output"]), ("warning", "getting slow"))
        self.assertEqual(self.services(agent, "Odd_Name")["odd id/1"][0]["Port"], 9)
        self.assertEqual(self.services(agent, "db")["db"][0]["Tags"], ["pg"])
        service, checks = self.services(agent, "static")["static"]
        self.assertEqual((service["Port"], checks["service:static"]["Status"]), (8080, "passing"))
        known = agent.get("/v1/agent/services").json()
        self.assertEqual(known.keys(), {"web-1", "web-2", "odd id/1", "static", "db", *self.more_services})
        host = agent.get("/v1/agent/self").json()["Config"]
        self.assertEqual((host["NodeName"], host["NodeID"]), ("host1", "6d1c2b7e-0000-4000-8000-000000000001"))

    def expect_drains(self, agent):
        service, checks = self.services(agent, "web")["web-2"]
        self.assertEqual((service["Address"], service["Port"]), ("10.0.0.8", 8081))
        self.assertEqual({id: check["Notes"] for id, check in checks.items()}, {"_service_maintenance:web-2": "broken disk"})
        self.assertEqual(agent.addresses("web.service.roster.internal"), ["10.0.0.7"])
        self.assertEqual(agent.dig("web.service.roster.internal", "SRV")[1][0].split()[4:7], ["1", "2", "8080"])

    def expect_external(self, agent):
        service, checks = self.services(agent, "ldap")["ldap"]
        self.assertEqual((service["Port"], service["Tags"], checks["ldap:1"]["Status"]), (389, ["x"], "passing"))
        self.assertEqual(agent.addresses("ldap.service.roster.internal"), ["10.9.9.9"])
        self.assertEqual(agent.addresses("ext1.node.roster.internal"), ["10.9.9.9"])

    def expect_keys(self, agent):
        entries = {entry["Key"]: entry for entry in agent.get("/v1/kv/?recurse").json()}
        values = {key: base64.b64decode(entry["Value"] or "") for key, entry in entries.items()}
        expected = {"bin": bytes(range(256)), "flags": b"f", "empty": b"", "dir/with space/ü": b"u", "changed": b"v2"}
        self.assertEqual(values, {**expected, **self.more_keys})
        self.assertEqual({key: entry["Flags"] for key, entry in entries.items() if entry["Flags"]}, {"flags": 2**64 - 1})

    def expect_names(self, agent):
        self.assertEqual(agent.addresses("host7.roster.internal"), ["10.7.7.7"])
        self.assertEqual(agent.dig("host7.roster.internal", "TXT")[1][0].split()[-1], '"hello"')

    def expect_znodes(self, agent, next_in_sequence):
        with connected(agent) as client:
            data, stat = client.get("/app")
            self.assertEqual((data, stat.version), (b"v2", 3))
            self.assertEqual(client.get("/roster/kv/changed")[1].version, 2)
            self.assertEqual([name for name in sorted(client.get_children("/app")) if name.startswith("seq-")],
                             [f"seq-{number:010}" for number in range(3)])
            self.assertEqual(client.create("/app/seq-", sequence=True), next_in_sequence)
            self.assertEqual(client.get("/app/acl")[0], b"secret")
            with self.assertRaises(NoAuthError):
                client.set("/app/acl", b"")
            client.add_auth("digest", "u:p")
            client.set("/app/acl", b"known")


class First(Released, unittest.TestCase):
    release = "234c154"
    more_services = ()
    more_keys = {}


class Second(Released, unittest.TestCase):
    release = "ca9e83e"
    more_services = ("api-1",)
    more_keys = {"lock": b"owner"}

    def expect_drains(self, agent):
        super().expect_drains(agent)
        checks = self.services(agent, "api")["api-1"][1]
        self.assertEqual({id: check["Notes"] for id, check in checks.items()}, {"_service_draining:api-1": "new version"})
        self.assertEqual(agent.addresses("api.service.roster.internal"), [])

    def expect_everything(self, agent):
        super().expect_everything(agent)
        self.expect_consul(agent)
        self.assertGreater(agent.put("/v1/roster/ids/job").json()["First"], 5)

    def expect_consul(self, agent):
        wait_until("the session is known", lambda: agent.get("/v1/session/list").json())
        [session] = agent.get("/v1/session/list").json()
        self.assertEqual((session["Name"], session["TTL"], session["Node"]), ("job", "86400s", "host1"))
        self.assertEqual(agent.get("/v1/kv/lock").json()[0]["Session"], session["ID"])
        other = agent.put("/v1/session/create", {"Name": "other"}).json()["ID"]
        self.assertEqual(agent.put(f"/v1/kv/lock?acquire={other}", "mine").json(), False)

        found = agent.get("/v1/query/q1/execute").json()
        self.assertEqual([node["Service"]["ID"] for node in found["Nodes"]], ["web-1"])
        with connected(agent) as client:
            self.assertEqual(json.loads(client.get("/roster/consul/events/e-0000000000")[0])["name"], "deploy")
        connection = http.client.HTTPConnection("127.0.0.1", agent.http_port, timeout=10)
        self.addCleanup(connection.close)
        connection.request("GET", "/v1/acl/token/self", headers={"X-Consul-Token": TOKEN})
        self.assertEqual([policy["Name"] for policy in json.loads(connection.getresponse().read())["Policies"]], ["app"])


class Third(Second):
    release = "738178d"
    version, journal_entries = "0.3.0", 33
    # The agent gets its own /srv. The program is opened first, because the checkout may be there.
    prefix = ("unshare", "--mount", *(("--map-root-user",) if os.geteuid() else ()),
              "sh", "-ec", 'exec 9<"$0"; mount --bind srv /srv; exec /proc/self/fd/9 "$@"')

    def setUp(self):
        super().setUp()
        with tarfile.open(self.released / "srv.tar.xz") as files:
            files.extractall(self.folder / "srv")
        if subprocess.run([*self.prefix, "/bin/true"], cwd=self.folder, capture_output=True).returncode:
            self.skipTest("needs mount namespaces")

    def command(self, agent, *words):
        done = subprocess.run([roster.BINARY, *words], env={**os.environ, "ROSTER_HTTP_ADDR": f"127.0.0.1:{agent.http_port}"},
                              capture_output=True, text=True, timeout=60 * roster.PATIENCE)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def expect_everything(self, agent):
        super().expect_everything(agent)
        self.expect_jobs(agent)
        self.expect_files(agent)
        self.assertEqual([entry["Value"] for entry in agent.get("/v1/roster/queue/mail").json()], ["letter"])
        self.assertEqual(self.command(agent, "queue", "take", "mail"), "letter\n")
        parts = self.command(agent, "share", "index", "--parts", "4", "--", "sh", "-c", "echo part $ROSTER_PART")
        self.assertEqual(sorted(re.findall(r"^part (\d)$", parts, re.M)), ["2", "3"])

    def expect_jobs(self, agent):
        jobs = wait_until("the jobs are known", lambda: agent.get("/v1/roster/jobs").json()["Jobs"])
        self.assertEqual([(job["ID"], job["Kind"], job["Name"], job["Reason"], job["State"]) for job in jobs],
                         [(3, "command", "say", "greeting", "done"), (2, "files", "site", "second", "done"), (1, "files", "site", "first", "done")])
        job = agent.get("/v1/roster/jobs/3").json()
        self.assertEqual((job["Params"], job["By"]), ({"word": "hello"}, "user root on host1"))
        self.assertEqual([(turn["Node"], turn["ExitCode"], turn["Output"]) for turn in job["Turns"]], [("host1", 0, "hello\n")])

    def expect_files(self, agent):
        def site():
            return agent.get("/v1/roster/files/site").json()

        wait_until("the host has version 2", lambda: [(host["State"], host["Version"]) for host in site()["Hosts"]] == [("active", 2)])
        self.assertEqual([(push["Version"], push["Reason"], push["Outcome"]) for push in site()["History"]],
                         [(2, "second", "activated"), (1, "first", "activated")])
        self.assertEqual((self.folder / "srv/site.conf").read_text(), "two\n")
        self.assertIn("-one\n+two\n", self.command(agent, "files", "diff", "site"))
        self.command(agent, "files", "rollback", "site")
        self.assertEqual((self.folder / "srv/site.conf").read_text(), "one\n")

    def test_the_journal_is_complete(self):
        entries = [entry for entry in self.start().get("/v1/roster/journal").json() if entry["TimeMs"] < (self.copied + 30) * 1000]
        self.assertEqual(len(entries), self.journal_entries)
        said = {(entry["Instance"] or entry["Key"] or entry["Node"], entry["What"], entry["Why"]) for entry in entries}
        self.assertEqual({("host1", "registered", f"its agent {self.version} has started"),
                          ("web-1@host1", "passing -> warning", "check web-ttl: getting slow"),
                          ("api-1@host1", "draining on", "new version"),
                          ("bin", "PUT /v1/kv/bin", "by user root on host1"),
                          ("site", "pushed version 1", "first"),
                          ("site", "version 2 activated", "by Roster on host1"),
                          ("say", "ordered word=hello on all", "greeting")} - said, set())


class Fourth(Third):
    release = "96215cd"
    version, journal_entries = "0.4.0", 41
    more_services = (*Third.more_services, "cache", "rpc")

    def expect_everything(self, agent):
        super().expect_everything(agent)
        [expected] = wait_until("the number is known", lambda: agent.get("/v1/roster/expected").json())
        self.assertEqual((expected["Service"], expected["Expected"], expected["From"]), ("web", 7, "command"))
        rules = wait_until("the rule is known", lambda: agent.get("/v1/roster/sites").json()["Rules"])
        self.assertEqual([(rule["Service"], rule["Min"]) for rule in rules], [("web*", 2)])
        self.assertEqual(self.services(agent, "cache")["cache"][0]["Tags"], ["v1.2"])
        self.assertEqual(agent.addresses("v1.2.cache.service.roster.internal"), ["10.0.0.11"])
        checks = self.services(agent, "rpc")["rpc"][1].values()
        self.assertEqual(sorted(check["Type"] for check in checks), ["grpc", "tcp"])
        wait_until("a check decides about the tag",
                   lambda: any("the tag primary" in check["Output"] for check in self.services(agent, "rpc")["rpc"][1].values()))


class Printer(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response_only(200 if self.headers["X-Tray"] == "2" else 400)
        self.end_headers()


class Fifth(Fourth):
    release = "5544a0a3"
    version, journal_entries = "0.5.0", 59
    more_services = (*Fourth.more_services, "pool-1", "pool-2", "mq", "batch-1")
    more_keys = {**Fourth.more_keys, "moved/kept": b"kept"}
    port, pool = 29631, ["127.0.0.21", "127.0.0.22"]

    def setUp(self):
        super().setUp()
        for address in self.pool:
            self.enterContext(socket.create_server((address, self.port)))

    def expect_drains(self, agent):
        super().expect_drains(agent)
        service, checks = self.services(agent, "batch")["batch-1"]
        self.assertEqual((service["Address"], service["Port"], checks["_service_draining:batch-1"]["Notes"]), ("10.0.0.13", 7000, "far end"))
        ends = wait_until("the drain is listed", lambda: [
            line["UntilMs"] for line in agent.get("/v1/roster/overview").json()["OnPurpose"] if line["Instance"] == "batch-1"])
        self.assertEqual(time.gmtime(ends[0] / 1000)[:4], (2036, 1, 1, 0), "each restart adds its time without a master")
        self.assertEqual(agent.addresses("batch.service.roster.internal"), [])

    def expect_everything(self, agent):
        super().expect_everything(agent)
        self.expect_login(agent)
        self.expect_rights(agent)
        self.expect_printer(agent)
        self.expect_floor(agent)
        self.expect_ledger(agent)
        self.assertEqual(agent.addresses("mq.service.roster.internal"), ["10.0.0.12"])
        self.assertEqual(agent.dig("mq.service.roster.internal", "SRV")[1][0].split()[6], "5672")
        self.assertEqual([(port["Name"], port["Port"], port["Default"]) for port in self.services(agent, "mq")["mq"][0]["Ports"]],
                         [("admin", 9001, False), ("amqp", 5672, True)])

    def login(self):
        return (self.released / "login").read_text().strip()

    def expect_login(self, agent):
        method = agent.get("/v1/acl/auth-method/ci").json()
        self.assertEqual((method["MaxTokenTTL"], len(method["Config"]["JWTValidationPubKeys"])), ("87600h0m0s", 1))
        [rule] = agent.get("/v1/acl/binding-rules?authmethod=ci").json()
        self.assertEqual((rule["Selector"], rule["BindType"], rule["BindName"]), ("builders in list.groups", "role", "ci-${value.project}"))
        token = agent.get(f"/v1/acl/token/self?token={self.login()}").json()
        self.assertEqual((token["AuthMethod"], token["Roles"][0]["Name"], token["ExpirationTime"]), ("ci", "ci-shop", "2036-12-31T15:04:33Z"))

    def expect_rights(self, agent):
        """Each token may make one of these requests."""
        requests = {self.login(): ("PUT", "/v1/kv/app/a", "a"),
                    TOKEN[:-1] + "2": ("PUT", "/v1/agent/service/register", {"Name": "shop"}),
                    TOKEN[:-1] + "3": ("GET", "/v1/acl/policies", None)}
        for token in requests:
            for owner, (method, path, body) in requests.items():
                self.assertEqual(agent.request(method, f"{path}?token={token}", body).status, 200 if token == owner else 403, (token, path))

    def expect_printer(self, agent):
        self.assertEqual(self.services(agent, "print")["print"][1]["paper"]["Status"], "critical")
        with http.server.HTTPServer(("127.0.0.9", self.port), Printer) as printer:
            printer.timeout = 0.1
            wait_until("the check passes", lambda: printer.handle_request() or agent.healthy_ports("print") == [self.port])

    def expect_floor(self, agent):
        wait_until("both serve", lambda: agent.addresses("pool.service.roster.internal") == self.pool)
        agent.put("/v1/agent/check/fail/service:pool-1")
        wait_until("the check fails", lambda: self.services(agent, "pool")["pool-1"][1]["service:pool-1"]["Status"] == "critical")
        self.assertEqual(agent.addresses("pool.service.roster.internal"), self.pool)

    def expect_ledger(self, agent):
        keys = [{"Key": f"moved/{name}", "Flags": 0, "Value": base64.b64encode(name.encode()).decode()} for name in ("deleted", "kept", "new")]
        with mock({"/v1/kv/": keys}) as (url, _):
            self.command(agent, "import", "consul", url, "--only", "keys")
        self.assertEqual(agent.get("/v1/kv/moved/?keys").json(), ["moved/kept", "moved/new"])

    def test_the_snapshot_of_a_linked_site_is_complete(self):
        shutil.rmtree(self.folder / "data")
        self.restore("sites.snapshot")
        agent = self.start()
        wait_until("db leads to west, although this host has an instance", lambda: agent.addresses("db.service.roster.internal") == ["10.71.2.1"])
        known = agent.get("/v1/roster/sites").json()
        east, west = known["Sites"]
        self.assertEqual((east["Name"], east["State"], west["Name"], west["Datacenter"]), ("east", "own", "west", "west"))
        [rule] = known["Rules"]
        self.assertEqual((rule["Service"], rule["Exclusive"]["Site"], rule["Exclusive"]["ChosenIn"]), ("db", "west", "east"))


if __name__ == "__main__":
    private_host.enter("gcc")  # The data has fixed ports, and addresses of other hosts.
    cases.main()
