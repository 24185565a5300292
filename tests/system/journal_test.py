#!/usr/bin/python3
"""The journal: what changed, who did it and why, on several agents, over restarts."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import threading
import time
import unittest

import cases
from roster import BINARY, Agent, absent_if_asked, wait_until

# The same on every agent. The time of a removal is not: the tree does not keep it.
SHARED = ("ID", "Kind", "Service", "ServiceID", "Node", "Key", "Change", "From", "To", "Reason", "By")


class Journal(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="roster-journal-"))
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        self.near = self.enterContext(Agent("--node", "near", data_dir=self.folder / "near"))
        self.far = self.enterContext(
            Agent("--node", "far", data_dir=self.folder / "far", connect=self.near.coord, session_timeout="30s"))
        for agent in self.near, self.far:
            agent.wait_for_node("far")

    def roster(self, *arguments, code=0, agent=None):
        env = {**os.environ, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{(agent or self.near).http_port}"}
        done = subprocess.run([BINARY, *arguments], capture_output=True, text=True, timeout=60, env=env)
        self.assertEqual(done.returncode, code, f"{arguments}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def entries(self, agent, name="", query=""):
        return agent.get(f"/v1/roster/journal?limit=5000&name={name}{query}").json()

    def shared(self, agent, name):
        return sorted([entry[key] for key in SHARED] for entry in self.entries(agent, name))

    def next_second(self):
        now = time.strftime("%H:%M:%S")
        return wait_until("a second has passed", lambda: (lambda later: later if later != now else None)(time.strftime("%H:%M:%S")))

    def wait_for_entry(self, name, to):
        """An agent that reads two changes of a znode at once has one entry for them."""
        wait_until(f"both know that {name} is {to}", lambda: all(
            any(entry["To"] == to for entry in self.entries(agent, name)) for agent in (self.near, self.far)))

    def change_things(self):
        self.roster("register", "--name", "web", "--port", "80")
        self.wait_for_entry("web", "passing")
        self.roster("kv", "put", "app/flag", "on")
        self.roster("kv", "put", "app/flag", "off!")
        self.roster("drain", "--node", "far", "--reason", "new disk")
        self.wait_for_entry("far", "draining")
        self.roster("undrain", "--node", "far")
        self.wait_for_entry("far", "in service")
        self.roster("deregister", "web")

    def test_all_agents_have_the_same_entries_with_authors_also_after_a_restart(self):
        self.change_things()
        wait_until("both know the end", lambda: all(
            any(entry["Change"] == "gone" for entry in self.entries(agent, "web")) for agent in (self.near, self.far)))

        for name, least in (("web", 2), ("app/flag", 2), ("far", 2)):
            wait_until(f"the same about {name}", lambda name=name: self.shared(self.near, name) == self.shared(self.far, name))
            self.assertGreaterEqual(len(self.shared(self.near, name)), least, name)
        first, second = self.entries(self.far, "app/flag")
        self.assertEqual((first["From"], first["To"], second["From"], second["To"]), ("", "2 bytes", "2 bytes", "4 bytes"))
        self.assertRegex(first["By"], r"^user \w+.* on near$")
        self.assertNotIn("off!", str(self.entries(self.far)), "values may be secret")

        before = self.shared(self.far, "app/flag"), self.shared(self.far, "web")
        self.far.terminate()
        self.roster("kv", "rm", "app/flag")
        again = self.enterContext(Agent("--node", "far", data_dir=self.folder / "far", connect=self.near.coord))
        wait_until("it has read the rest", lambda: len(self.entries(again, "app/flag")) == 3)
        after = self.shared(again, "app/flag"), self.shared(again, "web")
        self.assertEqual(after[1], before[1])
        self.assertEqual([entry for entry in after[0] if entry in before[0]], before[0])
        self.assertEqual(self.entries(again, "app/flag")[-1]["Change"], "removed")

    def test_a_drain_of_ones_own_service_has_its_author(self):
        self.roster("register", "--name", "web", "--port", "80")
        self.roster("drain", "web", "--now", "--reason", "new version")
        self.roster("undrain", "web")

        wait_until("the other agent knows who did it", lambda: [("drained", "new version"), ("undrained", "")] == [
            (entry["Change"], entry["Reason"]) for entry in self.entries(self.far, "web") if entry["By"].startswith("user ")])

    @absent_if_asked
    def test_an_agent_that_was_away_says_what_it_has_missed(self):
        self.roster("register", "--name", "web", "--port", "80")
        wait_until("far answers", lambda: self.far.healthy_ports("web") == [80])
        wait_until("it is saved", lambda: (self.folder / "far/catalog").exists(), 30)
        self.far.terminate()
        self.roster("deregister", "web")

        again = self.enterContext(Agent("--node", "far", data_dir=self.folder / "far", connect=self.near.coord))

        wait_until("it has noticed", lambda: any(
            entry["Change"] == "gone" and entry["Reason"] == "while this agent was away" for entry in self.entries(again, "web")))

    def test_the_command_prints_what_changed_and_refuses_other_times(self):
        self.change_things()
        text = wait_until("all is there", lambda: (lambda said: said if "gone" in said else None)(self.roster("journal", "--since", "10m")))
        self.assertRegex(text, r"app/flag +set 2 bytes -> 4 bytes +by user ")
        self.assertRegex(text, r"web@near +gone +deregistered")
        self.assertNotIn("app/flag", self.roster("journal", "web"))
        said = self.roster("journal", "--since", "lately", code=2)
        self.assertIn('"lately" is not a time: write 10m', said)
        self.assertIn("knows only what has happened since", self.roster("journal", "--since", "2d"))
        self.assertIn("app/flag", self.roster("journal", "--since", "2020-01-30T10:15:02.113+01:00"))
        self.assertEqual(self.roster("journal", "nothing-of-this-name"), "")

    def test_each_changed_key_has_an_entry(self):
        def txn(*operations):
            return self.near.request("PUT", "/v1/txn", [{"KV": {"Verb": verb, "Key": key}} for verb, key in operations]).status

        session = self.near.put("/v1/session/create", {"Behavior": "delete"}).json()["ID"]
        self.roster("kv", "put", "--ttl", "1h", "k/ttl", "on")
        self.assertEqual(txn(("set", "k/a"), ("set", "k/tree/b"), ("get", "k/ttl")), 200)
        self.assertEqual(txn(("set", "k/never"), ("get", "k/missing")), 409)
        self.assertEqual(txn(("delete", "k/a")), 200)
        self.roster("kv", "rm", "--recurse", "k/tree/")
        for verb in ("acquire", "acquire", "release", "acquire"):
            self.near.put(f"/v1/kv/k/lock?{verb}={session}", "me")
        self.near.put(f"/v1/session/destroy/{session}")

        entries = wait_until("the other agent knows the end", lambda: (
            lambda found: found if "its session ended" in str(found) else None)(self.entries(self.far, "k/")))
        self.assertEqual([(entry["Key"], entry["Change"], entry["Reason"]) for entry in entries], [
            ("k/ttl", "set", "held by a session"), ("k/a", "set", ""), ("k/tree/b", "set", ""), ("k/a", "removed", ""),
            ("k/tree/b", "removed", "with the prefix k/tree/"), ("k/lock", "set", "held by a session"),
            ("k/lock", "set", "released from its session"), ("k/lock", "set", "held by a session"),
            ("k/lock", "removed", "its session ended")])
        self.assertRegex(entries[0]["By"], r"^user \w+.* on near$")

    def test_every_printed_name_finds_its_entries(self):
        lines = self.follow("journal", "--follow", "db", "main\\r@near")
        self.roster("register", "--name", "web", "--port", "80", agent=self.far)
        self.roster("register", "--name", "db", "--id", "main\r", "--port", "81")
        self.near.put("/v1/catalog/register", {"Node": "nas", "Address": "127.0.0.9", "Service": {"Service": "nfs"}})
        self.roster("kv", "put", "a b", "1")

        def names(*words):
            return {re.split("  +", line)[1] for line in self.roster("journal", *words).splitlines()[1:]}

        wait_until("all is there", lambda: {"web@far", "db main\\r@near", "nfs@nas", "a b"} <= names())
        for name in names():
            self.assertIn(name, names(name))
        self.assertEqual(names("web@near"), set())
        self.roster("journal", "web", "db", code=2)
        wait_until("it is followed", lambda: lines)

    def follow(self, *arguments, agent=None):
        """Runs a command until the test ends. Returns the list of its lines, which grows."""
        env = {**os.environ, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{(agent or self.far).http_port}"}
        process = self.enterContext(subprocess.Popen([BINARY, *arguments], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, env=env))
        lines = []
        reader = threading.Thread(target=lambda: lines.extend(iter(process.stdout.readline, "")))
        reader.start()
        self.addCleanup(reader.join)
        self.addCleanup(process.terminate)
        return lines

    def test_following_prints_each_change_once_also_across_a_restart(self):
        lines = self.follow("journal", "--follow", "app/flag")
        for value in ("1", "22", "333", "4444"):
            if value == "333":
                self.far.terminate()
            self.roster("kv", "put", "other", value)
            self.roster("kv", "put", "app/flag", value)
            if value == "333":
                self.far.arguments[self.far.arguments.index("--http-listen") + 1] = f"127.0.0.1:{self.far.http_port}"
                self.far.start()
            wait_until(f"{value} is there", lambda value=value: any(f"{len(value)} byte" in line for line in lines))
        self.assertEqual(len(lines), 4, lines)

    def test_a_watched_status_shows_each_change_without_control_characters(self):
        lines = self.follow("status", "--watch")
        changes = self.follow("journal", "--follow")
        pictures = self.follow("status", "--watch", "--json")
        wait_until("the first picture", lambda: lines and pictures)

        self.near.put("/v1/agent/service/register", {"Name": "web", "Check": {"TTL": "1h", "Status": "passing"}})
        self.wait_for_entry("web", "passing")
        self.near.put("/v1/agent/check/update/service:web", {"Status": "critical", "Output": "bad\x1b]0;title\x07\r\n\ndata: \x9b2Jend"})

        for shown in (lines, changes):
            wait_until("the check's output is shown", lambda shown=shown: any("bad" in line for line in shown))
            self.assertNotRegex("".join(shown), "[\x00-\x09\x0b-\x1f\x7f-\x9f]")
        wait_until("web is wrong", lambda: not json.loads(pictures[-1])["Well"])
        self.near.put("/v1/agent/check/pass/service:web")
        wait_until("all is well", lambda: json.loads(pictures[-1])["Well"])

    def test_a_service_shows_what_went_and_what_it_answered_earlier(self):
        self.roster("register", "--name", "web", "--port", "80")
        self.roster("register", "--name", "web", "--port", "81", agent=self.far)
        wait_until("both are answered", lambda: self.near.healthy_ports("web") == [80, 81])
        moment = self.next_second()  # --at has seconds
        self.next_second()
        self.roster("deregister", "web", agent=self.far)
        wait_until("one is answered", lambda: self.near.healthy_ports("web") == [80])

        now = wait_until("it is in the journal", lambda: (lambda said: said if "GONE" in said else None)(self.roster("services", "web")))
        self.assertRegex(now.split("GONE")[1], r"far +web +127.0.0.1:81 +passing +deregistered")
        then = self.roster("services", "web", "--at", moment)
        self.assertRegex(then, r"(?s)far +web +127.0.0.1 +81 +passing.*near +web +127.0.0.1 +80 +passing")
        self.assertNotIn("far", self.roster("services", "web", "--at", "0s"))
        self.assertIn("its journal begins at", self.roster("services", "web", "--at", "3d", code=1))
        self.assertIn('"noon" is not a time', self.roster("services", "web", "--at", "noon", code=2))
        self.assertIn("future", self.roster("services", "web", "--at", "2200-01-01", code=2))

    def test_a_thousand_changes_at_once_and_a_damaged_file(self):
        for number in range(1000):
            self.near.put(f"/v1/kv/many/{number}", "x")
        wait_until("all are known", lambda: sum(
            entry["Key"].startswith("many/") for entry in self.entries(self.far)) == 1000, 60)
        self.far.terminate()
        file = next((self.folder / "far/journal").glob("*.entries"))
        file.write_bytes(file.read_bytes()[:-7])

        again = self.enterContext(Agent("--node", "far", data_dir=self.folder / "far", connect=self.near.coord))

        wait_until("it has said so", lambda: "part of the journal is left out" in again.log())
        self.roster("kv", "put", "after", "x")
        wait_until("it goes on", lambda: self.entries(again, "after"))


if __name__ == "__main__":
    cases.main()
