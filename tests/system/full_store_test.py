#!/usr/bin/python3
"""A store that is full of keys: new keys are refused, but everything that answers and locks depend on still works."""

import os
import pathlib
import subprocess
import tempfile
import unittest

import cases
from roster import BINARY, Agent, Reply, wait_until

VALUE = "v" * 400_000


class FullStore(unittest.TestCase):
    def setUp(self) -> None:
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="roster-test-")))
        config = directory / "roster.toml"
        config.write_text(f"""data_dir = "{directory}/data"
[http]
listen = ["127.0.0.1:0"]
[dns]
listen = ["127.0.0.1:0"]
[coord]
listen = ["127.0.0.1:0"]
[coord.limits]
data_bytes_max = 1048576
""")
        self.agent = self.enterContext(Agent(config=config))
        self.agent.put("/v1/agent/service/register", {"Name": "web", "Port": 80, "Check": {"TTL": "1h", "Status": "passing"}})
        wait_until("it is answered", lambda: self.agent.addresses("web.service.roster.internal"))
        self.session = self.agent.put("/v1/session/create", {"Name": "early", "TTL": "1h"}).json()["ID"]
        self.agent.put("/v1/kv/lock", "free")
        refused = next(reply for reply in map(self.put_key, range(100)) if reply.status != 200)
        self.assertEqual(refused.status, 500)

    def put_key(self, number: int) -> Reply:
        return self.agent.request("PUT", f"/v1/kv/key-{number}", VALUE)

    def roster(self, *arguments: str) -> subprocess.CompletedProcess:
        env = {**os.environ, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{self.agent.http_port}"}
        return subprocess.run([BINARY, *arguments], capture_output=True, text=True, timeout=60, env=env)

    def expect_answered(self, is_answered: bool, name: str = "web") -> None:
        wait_until(f"{name} is answered: {is_answered}",
                   lambda: bool(self.agent.addresses(f"{name}.service.roster.internal")) == is_answered)

    def test_health_changes_still_work(self) -> None:
        note = "every attempt to reach the database ended after thirty seconds"
        self.agent.put(f"/v1/agent/check/fail/service:web?note={note.replace(' ', '+')}")
        self.expect_answered(False)
        self.agent.put("/v1/agent/check/pass/service:web")
        self.expect_answered(True)

    def test_services_can_still_be_registered_and_deregistered(self) -> None:
        self.agent.put("/v1/agent/service/register", {"Name": "db", "Port": 5432})
        self.expect_answered(True, "db")
        self.agent.put("/v1/catalog/register", {"Node": "printer", "Address": "10.0.0.9", "Service": {"Service": "print", "Port": 631}})
        self.expect_answered(True, "print")
        self.agent.put("/v1/agent/service/deregister/db")
        self.expect_answered(False, "db")

    def test_drains_still_work(self) -> None:
        self.assertEqual(self.roster("drain", "web").returncode, 0)
        self.expect_answered(False)
        self.assertEqual(self.roster("undrain", "web").returncode, 0)
        self.expect_answered(True)

    def test_locks_and_sessions_still_work(self) -> None:
        self.assertEqual(self.roster("lock", "backup", "--", "true").returncode, 0)
        session = self.agent.put("/v1/session/create", {"Name": "late", "TTL": "1h"}).json()["ID"]
        for key, owner in (("lock", self.session), ("new-lock", session)):
            self.assertTrue(self.agent.put(f"/v1/kv/{key}?acquire={owner}", "mine").json(), key)
            self.assertTrue(self.agent.put(f"/v1/kv/{key}?release={owner}", "mine").json(), key)
        self.agent.put(f"/v1/session/destroy/{session}")

    def test_keys_can_still_be_changed_and_deleted(self) -> None:
        self.agent.put("/v1/kv/key-0", VALUE.replace("v", "w"))
        self.assertEqual(self.agent.request("PUT", "/v1/kv/small", "x").status, 500)
        self.assertEqual(self.agent.request("DELETE", "/v1/kv/key-?recurse").status, 200)
        self.agent.put("/v1/kv/small", "x")


if __name__ == "__main__":
    cases.main()
