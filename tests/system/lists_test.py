#!/usr/bin/python3
"""Long lists over HTTP: compressed for clients that ask, and shared by all who wait."""

import concurrent.futures
import gzip
import http.client
import json
import random
import subprocess
import unittest
import urllib.parse

import following_test
from readings import metric
from roster import free_port, wait_until

WEB = "/v1/health/service/web"


def get_compressed(agent, path):
    connection = http.client.HTTPConnection("127.0.0.1", agent.http_port, timeout=60)
    try:
        connection.request("GET", path, headers={"Accept-Encoding": "gzip"})
        reply = connection.getresponse()
        return reply.status, reply.headers["Content-Encoding"], reply.read()
    finally:
        connection.close()


class Lists(following_test.Cluster):
    def setUp(self):
        self.start_server()
        self.server.wait_for_node()
        for number in range(1, 121):
            self.register(self.server, "web", number, Check={"TTL": "1h", "Status": "passing"})

    def test_curl_reads_every_compressed_list(self):
        for path in (WEB, f"{WEB}?pretty", "/v1/catalog/service/web", "/v1/health/checks/web", "/v1/health/state/any", "/v1/agent/services",
                     "/v1/roster/prometheus"):
            with self.subTest(path):
                curl = ["curl", "-sf", "--noproxy", "*", "--compressed", "-w", "%{stderr}%{size_download}"]
                result = subprocess.run([*curl, f"http://127.0.0.1:{self.server.http_port}{path}"], capture_output=True, check=True)
                self.assertEqual(result.stdout, self.server.get(path).body)
                self.assertLess(5 * int(result.stderr), len(result.stdout))

    def test_replies_with_secrets_are_not_compressed(self):
        self.server.put("/v1/kv/app/password", b"secret" * 1000)
        for path in "/v1/kv/app/password", "/v1/kv/app?recurse", "/v1/roster/page/keys?key=app/password":
            with self.subTest(path):
                status, encoding, body = get_compressed(self.server, path)
                self.assertEqual((status, encoding), (200, None))
                self.assertGreater(len(body), 6000)

    def test_long_local_lists_have_every_item_once(self):
        self.server.put("/v1/agent/service/maintenance/web-7?enable=true")
        ids = sorted(f"web-{number}" for number in range(1, 121))
        self.assertEqual(list(json.loads(self.server.get("/v1/agent/services").body)), ids)
        self.assertEqual(list(json.loads(self.server.get("/v1/agent/checks").body)),
                         ["_service_maintenance:web-7", *(f"service:{one}" for one in ids)])

    def test_a_filter_that_takes_too_long_gets_an_error_and_no_part_of_the_list(self):
        notes = "".join(random.Random(1).choices("ab", k=3500))
        for number in range(1, 201):
            self.register(self.server, "long", number, Check={"TTL": "1h", "Notes": notes})
        slow = " and ".join(f'Notes not matches "a[ab]{{{400 + more}}}c"' for more in range(16))  # It is true for all.

        reply = self.server.get(f"/v1/health/checks/long?consistent&filter={urllib.parse.quote(slow)}")

        self.assertEqual(reply.status, 400)
        self.assertIn(b"too long", reply.body)  # A filter that is not valid has the same status.
        self.assertEqual(len(self.server.get("/v1/health/checks/long?filter=ServiceName==long").json()), 200)

    def test_a_change_writes_one_instance_for_all_who_wait(self):
        path = f"{WEB}?passing&index={self.server.get(f'{WEB}?passing').index}"
        with concurrent.futures.ThreadPoolExecutor(40) as pool:
            replies = [pool.submit(get_compressed, self.server, path) for _ in range(40)]
            wait_until("all wait", lambda: metric(self.server, "roster_http_waiting_queries") == 40)
            written = metric(self.server, "roster_http_list_items_written_total")
            self.server.put("/v1/agent/check/fail/service:web-7")
        bodies = {gzip.decompress(reply.result()[2]) for reply in replies}

        self.assertEqual([len(json.loads(body)) for body in bodies], [119])
        self.assertEqual(metric(self.server, "roster_http_list_items_written_total"), written + 1)

    def test_what_a_server_answers_for_another_agent_is_compressed_once(self):
        sparing = self.sparing()
        for path in "/v1/health/checks/web", "/v1/health/state/any", "/v1/roster/page/instances?service=web":
            with self.subTest(path):
                status, encoding, body = get_compressed(sparing, path)
                self.assertEqual((status, encoding), (200, "gzip"))
                self.assertIn("web-1", json.dumps(json.loads(gzip.decompress(body))))


class Rights(following_test.Cluster):
    def test_a_waiting_query_gets_the_rights_that_its_token_has_at_the_end(self):
        agent = self.agent("server", f'listen = ["127.0.0.1:{free_port()}"]', 'access_control = "on"')
        agent.wait_for_node()
        self.register(agent, "web", 1)
        rules = 'service_prefix "" { policy = "read" }\nnode_prefix "" { policy = "read" }\n'
        policy = agent.put("/v1/acl/policy", {"Name": "reader", "Rules": rules}).json()
        tokens = [agent.put("/v1/acl/token", {"Policies": [{"Name": "reader"}]}).json() for _ in range(2)]
        index = agent.get(WEB).index
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            replies = [pool.submit(agent.get, f"{WEB}?index={index}&token={token['SecretID']}") for token in tokens]
            wait_until("both wait", lambda: metric(agent, "roster_http_waiting_queries") == 2)
            agent.request("DELETE", f"/v1/acl/token/{tokens[0]['AccessorID']}")
            agent.put(f"/v1/acl/policy/{policy['ID']}", {"Name": "reader", "Rules": rules + 'service "web" { policy = "deny" }'})
            self.register(agent, "web", 2)

        self.assertEqual([reply.result().status for reply in replies], [403, 403])


if __name__ == "__main__":
    unittest.main()
