#!/usr/bin/python3
"""Users' text stays text: in every command and in the log. Scripts get it exactly, and odd names can be removed."""

import json
import os
import subprocess
import unittest
from urllib.parse import quote

import cases
from roster import BINARY, Agent, wait_until

ODD = "x\x1b[8m\x9b\x7f\u202e\u2028\r\nforged"
SHOWN = r"x\u001b[8m\u009b\u007f\u202e\u2028\r\nforged"
STEERS = "[\x00-\x08\x0b-\x1f\x7f-\x9f\u202e\u2028]|\nforged"


class Text(unittest.TestCase):
    def setUp(self):
        self.agent = self.enterContext(Agent("--node", "near"))
        self.agent.wait_for_node()

    def roster(self, *arguments):
        env = {**os.environ, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{self.agent.http_port}"}
        done = subprocess.run([BINARY, *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60, env=env)
        return done.stdout.decode(errors="surrogateescape")

    def test_no_command_and_no_log_line_can_be_steered(self):
        self.agent.put("/v1/agent/service/register", {"Name": ODD, "Tags": [ODD], "Check": {"TTL": "1h", "CheckID": ODD}})
        self.agent.put(f"/v1/agent/check/update/{quote(ODD)}", {"Status": "critical", "Output": ODD})
        self.agent.put("/v1/txn", [{"KV": {"Verb": "set", "Key": ODD}}])
        self.roster("queue", "put", "q", ODD)
        self.roster("drain", "--node", "near", "--now", "--reason", ODD)

        for words in (["services"], ["services", ODD], ["status"], ["journal"], ["kv", "list"], ["queue", "list", "q"],
                      ["undrain", ODD], ["deregister", ODD]):
            said = wait_until(f"{words} shows it", lambda words=words: (lambda text: SHOWN in text and text)(self.roster(*words)))
            self.assertNotRegex(said, STEERS, words)
        for words in ([ODD], ["members"], ["members", "near"], ["kv", "get", ODD + "2"], ["lock", ODD, "--", "true"], ["lock", "a", "--", ODD],
                      ["validate", ODD], ["journal", "--since", ODD], ["resolve", ODD], ["members", "revoke", ODD], ["snapshot", "inspect", ODD],
                      ["agent", "--config", ODD], ["register", ODD], ["drain", ODD], ["files", "status", ODD]):
            self.assertNotRegex(self.roster(*words), STEERS, words)
        self.assertIn(SHOWN, self.agent.log())
        self.assertNotRegex(self.agent.log(), STEERS)

    def test_scripts_get_the_exact_bytes(self):
        value = ODD + "\udcff0"
        self.roster("kv", "put", "key", value)
        self.roster("queue", "put", "q", ODD)
        self.roster("register", "--name", "web", "--tag", ODD)

        self.assertEqual(self.roster("kv", "get", "key"), value)
        self.assertEqual(self.roster("queue", "take", "q"), ODD + "\n")
        self.assertEqual(json.loads(self.roster("services", "web", "--json"))[0]["Service"]["Tags"], [ODD])

    def test_whatever_has_a_name_can_be_removed(self):
        for name in ("web\r", "web\n", "\t", "a\x7f", "a\0b", "a/../b", "a%0d", "a?b#c", " ", ".."):
            path = quote(name, safe="")
            self.agent.put("/v1/agent/service/register", {"Name": "web", "ID": name})
            self.agent.put("/v1/agent/check/register", {"Name": name, "TTL": "1h"})
            self.agent.put("/v1/txn", [{"KV": {"Verb": "set", "Key": name}}])
            self.agent.put(f"/v1/agent/service/maintenance/{path}?enable=true")
            self.agent.put(f"/v1/agent/service/maintenance/{path}?enable=false")
            self.agent.put(f"/v1/agent/check/deregister/{path}")
            if "\0" in name:
                self.agent.put(f"/v1/agent/service/deregister/{path}")
                self.agent.request("DELETE", f"/v1/kv/{path}")
            else:
                self.roster("deregister", name)
                self.roster("kv", "rm", name)
            left = self.agent.get("/v1/agent/services").json(), self.agent.get("/v1/agent/checks").json(), self.roster("kv", "list")
            self.assertEqual(left, ({}, {}, ""), repr(name))
        self.assertIn("unprintable", self.roster("kv", "put", "new\r", "1"))
        self.assertIn("unprintable", self.roster("deregister", "unknown\r"))


if __name__ == "__main__":
    cases.main()
