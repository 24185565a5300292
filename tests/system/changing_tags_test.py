#!/usr/bin/python3
"""Tags that change with the role: a check decides about one, or catalog/register replaces them."""

import concurrent.futures
import json
import pathlib
import signal
import subprocess
import tempfile
import unittest

import cases
import needs
from bare_hosts import BareHosts
from readings import ask
from roster import BINARY, Agent, free_port, pause, wait_until


def tags_of(agent, service):
    return {entry["Service"]["ID"]: entry["Service"]["Tags"] for entry in agent.get(f"/v1/health/service/{service}").json()}


def roster(agent, *arguments):
    return subprocess.run([BINARY, *arguments, "--http-addr", f"127.0.0.1:{agent.http_port}"], capture_output=True, text=True, check=False)


def role_problems(agent, sections=("Wrong",)):
    status = json.loads(roster(agent, "status", "--json").stdout)
    return [line["Why"] for section in sections for line in status[section] if line.get("Problem") == "role_unclear"]


def override(name, node, tags):
    return {"Node": node, "Address": "127.0.0.1", "Service": {"Service": name, "Tags": tags, "Port": 1, "EnableTagOverride": True}}


class TwoAgents(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.first = self.start("first")
        self.second = self.start("second", connect=self.first.coord)

    def start(self, node, **options):
        (self.folder / node).mkdir()
        config = self.folder / f"{node}.toml"
        config.write_text(f'services_dir = "{self.folder / node}"\n[checks]\nenable_script_checks = true\n')
        return self.enterContext(Agent("--node", node, "--config", str(config), **options))

    def await_tags(self, service, expected):
        wait_until(f"{service} has {expected}", lambda: tags_of(self.first, service) == expected)

    def start_redis(self, *options):
        port = free_port()
        server = subprocess.Popen(["redis-server", "--port", str(port), "--bind", "127.0.0.1", "--save", "", "--dir", self.folder,
                                   "--dbfilename", f"{port}.rdb", "--repl-diskless-sync-delay", "0", *options], stdout=subprocess.DEVNULL)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)
        wait_until("Redis answers", lambda: self.redis(port, "ping") == "PONG")
        return port, server

    def redis(self, port, *command):
        return subprocess.run(["redis-cli", "-h", "127.0.0.1", "-p", str(port), *command], capture_output=True, text=True, check=False).stdout.strip()

    def primary_ports(self):
        return sorted(int(line.split()[-2]) for line in self.second.dig("primary.cache.service.roster.internal", "SRV")[1])

    def test_the_name_of_the_primary_follows_a_failover_of_redis(self):
        needs.packages("redis-server")
        old, _ = self.start_redis()
        new, server = self.start_redis("--replicaof", "127.0.0.1", str(old))
        (self.folder / "first/cache.toml").write_text(
            f'[[service]]\nname = "cache"\nid = "a"\nport = {old}\naddress = "127.0.0.1"\n'
            f'[[service.check]]\nscript = "redis-cli -p {old} role | head -1 | grep -qx master"\ninterval = "1s"\ntag = "primary"\n')
        done = roster(self.second, "register", "--name", "cache", "--id", "b", "--port", str(new), "--address", "127.0.0.1", "--tag", "v7",
                      "--check-tcp", f":{new}", "--check-command", f"redis-cli -p {new} role | head -1 | grep -qx master",
                      "--check-tag", "primary", "--interval", "1s")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.await_tags("cache", {"a": ["primary"], "b": ["v7"]})
        wait_until("both are healthy", lambda: self.first.healthy_ports("cache") == sorted([old, new]))
        wait_until("the name has the first", lambda: self.primary_ports() == [old])
        self.assertEqual(self.redis(old, "set", "answer", "42"), "OK")
        wait_until("the replica has it", lambda: self.redis(new, "get", "answer") == "42")

        self.assertEqual(self.redis(old, "failover"), "OK")
        wait_until("the name has the second", lambda: self.primary_ports() == [new])
        self.assertEqual(self.redis(new, "incr", "answer"), "43")
        self.assertEqual(self.second.get("/v1/agent/service/b").json()["Tags"], ["v7", "primary"])
        wait_until("the journal tells", lambda: "tags (+primary)" in roster(self.second, "journal").stdout)
        wait_until("all is well", lambda: roster(self.second, "status").returncode == 0)

        self.redis(old, "replicaof", "no", "one")
        wait_until("status names both", lambda: role_problems(self.second) == ["2 instances have the tag primary: a on first, b on second"])
        self.assertNotEqual(roster(self.second, "status").returncode, 0)
        self.redis(old, "replicaof", "127.0.0.1", str(new))
        server.kill()
        wait_until("status misses a primary", lambda: role_problems(self.second) == ["no instance in service has the tag primary"])

    def test_a_frozen_redis_is_hung_with_the_recipe_and_a_problem_with_a_tcp_check(self):
        needs.packages("redis-server")
        port, server = self.start_redis()
        times = 'interval = "1s"\ntimeout = "2s"\n'
        for name, check in ("cache", f'script = "redis-cli -p {port} ping | grep -qx PONG || exit 2"'), ("blind", f'tcp = ":{port}"'):
            (self.folder / f"first/{name}.toml").write_text(
                f'[[service]]\nname = "{name}"\nport = {port}\naddress = "127.0.0.1"\n[[service.check]]\n{check}\n{times}'
                f'[[service.check]]\nscript = "redis-cli -p {port} role | head -1 | grep -qx master"\n{times}tag = "primary"\n')
        for name in "cache", "blind":
            self.await_tags(name, {name: ["primary"]})
            wait_until("it passes", lambda name=name: self.first.healthy_ports(name))

        def causes():
            wrong = self.second.get("/v1/roster/overview").json()["Wrong"]
            return {(line["Name"], line.get("Problem") or line.get("Finding")) for line in wrong if line.get("Problem") != "role_unclear"}

        pause(server)
        wait_until("status names both", lambda: causes() == {("cache", "hung"), ("blind", "tag_check_timeout")})
        self.await_tags("cache", {"cache": []})
        self.assertEqual(self.first.healthy_ports("cache"), [])
        self.first.put("/v1/agent/service/maintenance/blind?enable=true")
        wait_until("a drained instance is no problem", lambda: causes() == {("cache", "hung")})
        server.send_signal(signal.SIGCONT)
        wait_until("both have ended", lambda: not causes())

    def test_a_reported_check_gives_its_tag_over_a_restart_and_until_it_is_removed(self):
        def register(**check):
            self.second.put("/v1/agent/service/register", {"Name": "db", "Port": 1, "Tags": ["replica", "x"], "Check": {"TTL": "1h", **check}})

        register(Tag="replica")
        self.await_tags("db", {"db": ["x"]})
        self.assertEqual(self.first.healthy_ports("db"), [1])
        self.second.put("/v1/agent/check/pass/service:db")
        self.assertEqual(tags_of(self.second, "db"), {"db": ["x", "replica"]})
        self.second.terminate()
        self.second.start()
        self.assertEqual(self.second.get("/v1/agent/services").json()["db"]["Tags"], ["x", "replica"])
        self.second.put("/v1/agent/check/fail/service:db")
        self.assertEqual(tags_of(self.second, "db"), {"db": ["x"]})
        self.assertEqual(self.second.get("/v1/agent/health/service/id/db").status, 200)

        register()
        self.assertEqual((tags_of(self.second, "db"), self.second.healthy_ports("db")), ({"db": ["replica", "x"]}, []))
        register(Tag="replica", TTL="1s", Status="passing")
        self.await_tags("db", {"db": ["x"]})
        self.second.put("/v1/agent/check/deregister/service:db")
        self.await_tags("db", {"db": ["replica", "x"]})

    def test_a_saved_role_is_checked_at_the_start_and_a_missing_primary_is_reported(self):
        role = self.folder / "is-primary"
        role.touch()
        self.first.put("/v1/agent/service/register", {"Name": "db", "Check": {"TTL": "1h", "Tag": "primary"}})
        self.first.put("/v1/agent/check/fail/service:db")
        check = {"Args": ["test", "-e", str(role)], "Interval": "24h", "Tag": "primary"}
        self.second.put("/v1/agent/service/register", {"ID": "old", "Name": "db", "Check": check})
        self.await_tags("db", {"db": [], "old": ["primary"]})
        self.second.kill()
        role.unlink()
        self.second.start()
        wait_until("status misses a primary", lambda: role_problems(self.second, ("Wrong", "OnPurpose")) == ["no instance in service has the tag primary"])

    def test_an_event_for_a_tag_reaches_the_host_that_has_it_now(self):
        def names(agent):
            return [event["Name"] for event in agent.get("/v1/event/list").json()]

        self.first.put("/v1/agent/service/register", {"Name": "db", "Tags": ["primary"], "Check": {"TTL": "1h", "Tag": "primary"}})
        self.second.put("/v1/agent/service/register", {"Name": "db", "Check": {"TTL": "1h", "Tag": "primary", "Status": "passing"}})
        self.first.put("/v1/event/fire/backup?service=db&tag=primary")
        self.first.put("/v1/event/fire/last")
        wait_until("both have the last", lambda: "last" in names(self.first) and "last" in names(self.second))
        self.assertEqual((names(self.first), names(self.second)), (["last"], ["backup", "last"]))

    def test_a_tag_that_could_have_no_effect_is_refused(self):
        for route, body in (("agent/check/register", {"Name": "disk", "TTL": "1s", "Tag": "a"}),
                            ("agent/service/register", {"Name": "db", "Check": {"TTL": "1s", "Tag": "a", "DeregisterCriticalServiceAfter": "1m"}}),
                            ("agent/service/register", {"Name": "db", "Check": {"TTL": "1s", "Tag": "a\nb"}}),
                            ("catalog/register", {"Node": "far", "Address": "127.0.0.9", "Check": {"Name": "c", "Tag": "a"}})):
            reply = self.first.request("PUT", f"/v1/{route}", body)
            self.assertEqual((reply.status, b"Tag" in reply.body), (400, True), body)
        for flags in ["--check-tag", "a"], ["--check-tag", "", "--check-tcp", ":1"]:
            self.assertEqual(roster(self.first, "register", "--name", "db", *flags).returncode, 2)

    def test_overridden_tags_last_until_the_service_declares_others(self):
        def declare(tags):
            (self.folder / "second/db.json").write_text(json.dumps({"service": {"name": "db", "port": 5432, "tags": tags, "enable_tag_override": True}}))
            self.second.put("/v1/agent/reload")

        declare(["replica"])
        self.await_tags("db", {"db": ["replica"]})
        for agent, node, tags in (self.second, "second", []), (self.first, "SECOND", ["primary", "v1"]):
            self.assertTrue(agent.put("/v1/catalog/register", override("db", node, tags)).json())
            self.assertEqual(tags_of(agent, "db"), {"db": tags})
        self.assertEqual(self.first.healthy_ports("db"), [5432])

        declare(["replica"])
        self.second.kill()
        self.second.start()
        self.assertEqual(self.second.get("/v1/agent/service/db").json()["Tags"], ["primary", "v1"])
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda tag: self.first.put("/v1/catalog/register", override("db", "second", [tag])), "abcdefgh"))
        self.await_tags("db", {"db": self.second.get("/v1/agent/service/db").json()["Tags"]})
        declare(["new"])
        self.await_tags("db", {"db": ["new"]})

    def test_an_override_fails_without_permission_and_without_the_agent(self):
        third = self.start("third", connect=self.first.coord, session_timeout="40s")
        third.put("/v1/agent/service/register", {"Name": "fixed", "Tags": ["a"]})
        third.put("/v1/agent/service/register", {"Name": "open", "Tags": ["a"], "EnableTagOverride": True})
        self.assertEqual(self.first.request("PUT", "/v1/catalog/register", override("fixed", "third", ["b"])).status, 400)
        pause(third.process)
        self.assertEqual(self.first.request("PUT", "/v1/catalog/register", override("open", "third", ["b"])).status, 500)
        self.assertEqual((tags_of(self.first, "fixed"), tags_of(self.first, "open")), ({"fixed": ["a"]}, {"open": ["a"]}))

        third.process.send_signal(signal.SIGCONT)
        third.put("/v1/agent/leave")
        wait_until("it is absent", lambda: [one for one in self.first.get("/v1/agent/members").json() if one["Name"] == "third" and one["Status"] != 1])
        self.assertEqual(self.first.request("PUT", "/v1/catalog/register", override("open", "third", ["b"])).status, 500)
        self.assertEqual(tags_of(self.first, "open"), {})


class JoinedHosts(BareHosts):
    count = 3

    def test_hosts_that_follow_little_override_and_alias_each_other(self):
        """Here the core lets no host write the znodes of another."""
        for host in self.hosts[1:]:
            host.configure('[catalog]\nfollow = "asked"\n')
        server, one, other = (host.start() for host in self.hosts)
        for member in one, other:
            member.roster("join", server.invite())
        one.roster("register", "--name", "db", "--id", "db-1", "--enable-tag-override", "--check-ttl", "1h")
        other.roster("register", "--name", "app", "--check-alias", f"db-1@{one.name}")
        ask(one, "/v1/agent/check/update/service:db-1", {"Status": "passing"})
        wait_until("the alias passes", lambda: server.addresses("app") == [other.address])

        body = {"Node": one.name, "Address": one.address, "Service": {"ID": "db-1", "Service": "db", "Tags": ["primary"]}}
        self.assertEqual(ask(other, "/v1/catalog/register", body), True)
        wait_until("it has the tag", lambda: server.addresses("primary.db") == [one.address])
        ask(one, "/v1/agent/check/update/service:db-1", {"Status": "critical"})
        wait_until("the alias fails", lambda: server.addresses("app") == [])


if __name__ == "__main__":
    cases.main()
