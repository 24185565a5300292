#!/usr/bin/python3
"""Consul's sessions, locks, transactions, events and queries, with an unmodified client library."""

import threading
import time
import unittest

import consul
import cases
from roster import Agent, wait_until


class ConsulClients(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.agent = cls.enterClassContext(Agent())
        cls.client = consul.Consul(port=cls.agent.http_port)

    def test_a_lock_passes_on_when_its_session_ends(self):
        kv, session = self.client.kv, self.client.session
        mine = session.create("mine", behavior="release", ttl=10, lock_delay=0)
        other = session.create("other", behavior="delete", ttl=10, lock_delay=0)
        self.assertTrue(kv.put("service/leader", "me", acquire=mine))
        self.assertFalse(kv.put("service/leader", "you", acquire=other))
        index, entry = kv.get("service/leader")
        self.assertEqual((entry["Session"], entry["Value"]), (mine, b"me"))

        waited = []
        waiter = threading.Thread(target=lambda: waited.append(kv.get("service/leader", index=index, wait="20s")))
        waiter.start()
        self.assertTrue(session.destroy(mine))
        waiter.join(25)
        self.assertNotIn("Session", waited[0][1])

        self.assertTrue(kv.put("service/leader", "you", acquire=other))
        session.renew(other)
        session.destroy(other)
        self.assertIsNone(kv.get("service/leader")[1], "this session deletes its keys")
        with self.assertRaises(consul.NotFound):
            session.renew(other)

    def test_a_session_expires_if_it_is_not_renewed(self):
        kv, session = self.client.kv, self.client.session
        silent = session.create("silent", behavior="delete", ttl=10, lock_delay=0)
        renewed = session.create("renewed", behavior="delete", ttl=10, lock_delay=0)
        begin = time.monotonic()
        for key, owner in (("silent", silent), ("renewed", renewed)):
            self.assertTrue(kv.put(key, "x", acquire=owner))

        def gone():
            session.renew(renewed)
            return kv.get("silent")[1] is None

        wait_until("its key is gone", gone, 40, every=2)
        self.assertGreater(time.monotonic() - begin, 19)
        self.assertIsNotNone(kv.get("renewed")[1])
        self.assertEqual([entry["ID"] for entry in session.list()[1] if entry["ID"] in (silent, renewed)], [renewed])

    def test_a_transaction_is_atomic(self):
        done = self.agent.put("/v1/txn", [{"KV": {"Verb": "set", "Key": "a", "Value": "MQ=="}},
                                          {"KV": {"Verb": "get", "Key": "a"}}]).json()
        self.assertEqual(done["Results"][1]["KV"]["Value"], "MQ==")
        failed = self.agent.request("PUT", "/v1/txn", [{"KV": {"Verb": "set", "Key": "b", "Value": "MQ=="}},
                                                       {"KV": {"Verb": "get", "Key": "c"}}])
        self.assertEqual(failed.status, 409)
        self.assertIsNone(self.client.kv.get("b")[1])

    def test_an_event_reaches_a_waiting_client(self):
        fired = self.client.event.fire("deploy", "v2")
        event = wait_until("the event is there", lambda: self.client.event.list(name="deploy")[1])[0]
        self.assertEqual((event["ID"], event["Payload"]), (fired["ID"], b"v2"))

    def test_a_query_is_executed(self):
        self.client.agent.service.register("web", port=80)
        query = self.client.query.create("web", "all-web")["ID"]
        nodes = self.client.query.execute("all-web")["Nodes"]
        self.assertEqual([node["Service"]["Port"] for node in nodes], [80])
        self.assertTrue(self.client.query.delete(query))

    def test_a_template_of_queries_answers_in_dns(self):
        self.client.agent.service.register("mail", port=25)
        self.agent.request("POST", "/v1/query", {"Name": "near-", "Template": {"Type": "name_prefix_match"},
                                                 "Service": {"Service": "${name.suffix}"}})
        wait_until("it has the service's address", lambda: self.agent.addresses("near-mail.query.roster.internal")
                   == self.agent.addresses("mail.service.roster.internal") != [])
        self.assertEqual(self.agent.dig("far-mail.query.roster.internal")[0], "NXDOMAIN")


if __name__ == "__main__":
    cases.main()
