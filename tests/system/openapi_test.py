#!/usr/bin/python3
"""docs/openapi.json against real agents: each request and reply must be as the document says, with no other status or field.

Each case covers the operations of one tag. tests/http/routes_test.cpp compares the document with the table of routes.
"""

import http.client
import io
import json
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
import urllib.parse

import cases
import machines
import needs
from bare_hosts import BareHosts
from fake_sites import FakeSites
from roster import BINARY, PATIENCE, ROOT, Agent, Reply, wait_until

try:
    from jsonschema import Draft202012Validator as Validator
except ImportError:  # machines.enter() skips all cases.
    Validator = None

DOCUMENT = json.loads((ROOT / "docs/openapi.json").read_text())
OWN = "/v1/roster/"
JSON = "application/json"


def expand(node):
    """Replaces references by their targets, merges allOf, and forbids fields that a schema does not list."""
    if isinstance(node, list):
        return [expand(each) for each in node]
    if not isinstance(node, dict):
        return node
    out = {key: value if key == "examples" else expand(value) for key, value in node.items() if key not in ("$ref", "allOf")}
    if "$ref" in node:
        kind, name = node["$ref"].removeprefix("#/components/").split("/")
        return expand(DOCUMENT["components"][kind][name]) | out
    if "allOf" in node:
        parts = expand(node["allOf"])
        out |= {"type": "object", "required": [name for part in parts for name in part.get("required", [])],
                "properties": {name: field for part in parts for name, field in part["properties"].items()}}
    return {"additionalProperties": False} | out if "properties" in out else out


OPERATIONS = {(method.upper(), path): operation
              for path, item in expand(DOCUMENT["paths"]).items() for method, operation in item.items() if method != "parameters"}


def find_path(target):
    """Returns the document's path for a request. As in the agent, the longest beginning wins."""
    path = urllib.parse.urlsplit(target).path
    return max((each for each in DOCUMENT["paths"] if each == path or ("{" in each and path.startswith(each.split("{")[0]))),
               key=lambda each: len(each.split("{")[0]))


def body_schema(operation):
    return operation.get("requestBody", {}).get("content", {}).get(JSON, {}).get("schema", {})


def check_request(operation, target, body):
    named = {parameter["name"] for parameter in operation.get("parameters", [])}
    assert set(urllib.parse.parse_qs(urllib.parse.urlsplit(target).query, keep_blank_values=True)) <= named, target
    assert body is None or "requestBody" in operation, target
    Validator(body_schema(operation)).validate(body)


def check_reply(operation, reply):
    assert str(reply.status) in operation["responses"], f"undocumented status {reply.status}"
    response = operation["responses"][str(reply.status)]
    headers = response.get("headers", {})
    assert all(name in reply.headers for name, header in headers.items() if header.get("required")), reply.headers
    assert {name for name in reply.headers if name.startswith("X-Roster-")} <= {*headers, "X-Roster-Explanation"}, reply.headers
    if "content" not in response:
        assert not reply.body, reply.body
        return
    kind = reply.headers.get_content_type()
    media = response["content"][kind]
    if kind == JSON:
        Validator(media["schema"]).validate(reply.json())
    for event, data in events_of(reply) if "x-events" in media else []:
        Validator(media["x-events"][event]).validate(data)


def events_of(reply):
    return [(event, json.loads(data)) for event, data in re.findall(r"^event: (.*)\ndata: (.*)\n", reply.body.decode(), re.M)]


class Client:
    """Sends requests with curl, checks them and their replies, and notes which operations have succeeded with which fields."""

    def __init__(self, succeeded, base, inside=(), options=()):
        self.succeeded, self.base = succeeded, base
        self.curl = [*inside, "curl", "-si", "--max-time", str(30 * PATIENCE), *options]

    def send(self, method, target, body=None, *options):
        """Returns the reply, or nothing if the agent does not answer. A target without a slash at its start is below /v1/roster/."""
        target = target if target.startswith("/") else OWN + target
        data = [] if body is None else ["--data-binary", body if isinstance(body, str) else json.dumps(body)]
        output = io.BytesIO(subprocess.run([*self.curl, *options, "-X", method, *data, self.base + target], capture_output=True).stdout)
        if not (line := output.readline()):
            return None
        reply = Reply(int(line.split()[1]), http.client.parse_headers(output), output.read())
        key = (method, find_path(target))
        try:
            check_reply(OPERATIONS[key], reply)
            if reply.status < 300:
                check_request(OPERATIONS[key], target, body)
                self.succeeded.setdefault(key, set()).update(body if isinstance(body, dict) else [])
        except Exception as error:
            raise AssertionError(f"{method} {target}: {reply.status} {reply.body[:500]!r}: {error}") from None
        return reply

    def expect(self, status, method, target, body=None, *options):
        reply = self.send(method, target, body, *options)
        assert reply and reply.status == status, f"{method} {target}: {reply and (reply.status, reply.body)}, not {status}"
        return reply.json() if reply.headers.get_content_type() == JSON else reply

    def get(self, target):
        return self.expect(200, "GET", target)

    def until(self, target, condition=bool):
        def holds():
            reply = self.send("GET", target)
            return reply and reply.status == 200 and condition(reply.json()) and [reply.json()]
        return wait_until(f"{target} has it", holds)[0]


class Document(unittest.TestCase):
    def test_each_json_body_has_an_example(self):
        for key, operation in OPERATIONS.items():
            for message in [operation.get("requestBody", {}), *operation["responses"].values()]:
                schema = message.get("content", {}).get(JSON, {}).get("schema", {})
                for each in schema.get("oneOf", [schema.get("items", schema)]):
                    self.assertTrue("examples" in each or "properties" not in each, key)

    def test_the_examples_match_their_schemas(self):
        for name, schema in expand(DOCUMENT["components"]["schemas"]).items():
            with self.subTest(name):
                Validator.check_schema(schema)
                for example in schema.get("examples", []):
                    Validator(schema).validate(example)

    def test_it_has_every_field_that_a_handler_takes(self):
        for source, path in (("shares", "shares/{name}"), ("files", "files/{set}")):
            taken = set(re.findall(r'members\.(?:take|find)\("(\w+)"', (ROOT / f"modules/fleet/routes/{source}.cpp").read_text()))
            self.assertTrue(taken)
            self.assertLessEqual(taken, set(re.findall(r'"(\w+)": {', json.dumps(body_schema(OPERATIONS["PUT", OWN + path])))))

    def test_each_tag_has_a_case(self):
        tested = {name.removeprefix("test_") for name in [*vars(OneAgent), *vars(TwoHosts)]}
        self.assertEqual({tag for operation in OPERATIONS.values() for tag in operation["tags"]} - tested, set())


class Covering:
    def expect_covered(self, tag, succeeded):
        """Every operation with this tag has succeeded, and every field of its body was accepted."""
        for key, operation in OPERATIONS.items():
            if tag in operation["tags"]:
                self.assertIn(key, succeeded)
                self.assertLessEqual(set(body_schema(operation).get("properties", [])), succeeded[key], key)


class OneAgent(unittest.TestCase, Covering):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="roster-openapi-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.succeeded = {}

    def start(self, config=""):
        (self.folder / "roster.toml").write_text(config)
        self.agent = Agent("--config", str(self.folder / "roster.toml"), data_dir=self.folder / "data")
        self.addCleanup(self.agent.stop)
        self.agent.start().wait_for_node()
        return Client(self.succeeded, f"http://127.0.0.1:{self.agent.http_port}")

    def register(self, name, **more):
        self.agent.put("/v1/agent/service/register", {"Name": name, "Port": 8080, "Tags": ["v2"], "Meta": {"rack": "7"}, **more})

    def test_bad_input(self):
        api = self.start()
        secret = self.agent.put("/v1/acl/bootstrap").json()["SecretID"]
        for (method, path), operation in OPERATIONS.items():
            target = re.sub(r"{\w+}", "1", path)
            if path.startswith("/v1/"):
                api.expect(400, method, f"{target}?typo=1")
                api.expect(500, method, f"{target}?dc=other")
            api.expect(200 if path == OWN + "ready" else 403, method, target, None, "-H", f"X-Consul-Token: not-{secret}")
            if body_schema(operation).get("additionalProperties") is False:
                api.expect(400, method, target, "[")
                for field in [*body_schema(operation)["properties"], "Typo"]:
                    api.expect(400, method, target, body_schema(operation)["examples"][0] | {field: [[1]]})

    def test_routes_that_name_their_fields_name_those_of_the_document(self):
        api = self.start()
        for target in ("commands/a", "progress/a"):
            schema = body_schema(OPERATIONS["PUT", find_path(OWN + target)])
            said = api.expect(400, "PUT", target, schema["examples"][0] | {"zzzzzzzz": 1}).body.decode()
            self.assertEqual(set(re.findall(r"\b[A-Z]\w+", said.split("zzzzzzzz")[1])), set(schema["properties"]))

    def test_status(self):
        api = self.start()
        api.get("ready")
        wait_until("it is synced", lambda: api.send("GET", "ready?synced").status == 200)
        self.register("gone")
        self.register("web", Check={"TTL": "1h"})
        self.agent.put("/v1/agent/check/fail/service:web?note=down")
        self.register("api")
        self.register("api", ID="api-2")
        api.expect(200, "PUT", "drain/api")
        api.until("overview", lambda overview: overview["Wrong"] and overview["OnPurpose"] and overview["Core"]["Servers"])
        index = api.send("GET", "overview?consistent").index
        api.get(f"overview?index={index}&wait=10ms&cached&max_stale=1s")
        self.agent.put("/v1/agent/service/deregister/gone")
        self.agent.put("/v1/agent/check/pass/service:web")
        api.until("journal?name=gone&service=gone&since=1h", lambda entries: len(entries) > 1)
        self.assertIn("X-Roster-Truncated", api.send("GET", f"journal?limit=1&from=0&to={2**42}").headers)
        api.expect(400, "GET", "journal?since=1h&from=0")
        stream = ["events", None, "--max-time", "0.5", "-H", f"Last-Event-ID: {index}"]
        wait_until("the stream has all kinds", lambda: (reply := api.send("GET", *stream)) and
                   {event for event, _ in events_of(reply)} >= {"overview", "service", "journal"})
        self.assertEqual(api.get("hosts")["Hosts"][0]["Node"], api.get("hosts/test-host")["Hosts"][0]["Node"])
        api.expect(404, "GET", "hosts/nobody")
        api.get("clients/web")
        api.expect(404, "GET", "clients/nothing")
        api.get("destinations/web")
        api.get("/metrics")
        self.assertEqual(api.get("openapi"), DOCUMENT)
        self.expect_covered("status", self.succeeded)

    def test_services(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            silent.settimeout(20 * PATIENCE)
            for crash in range(3):
                self.start()
                if crash == 0:
                    self.register("web", Check={"HTTP": f"http://127.0.0.1:{silent.getsockname()[1]}/", "Interval": "1s", "Timeout": "1m"})
                with silent.accept()[0]:
                    self.agent.process.send_signal(signal.SIGABRT)
                    self.agent.process.wait(20 * PATIENCE)
            api = self.start()
            api.until("quarantine")
            api.expect(200, "PUT", "quarantine/restore/service:web")
        api.expect(404, "PUT", "quarantine/restore/service:web")
        api.until("services")
        api.expect(200, "PUT", "expected/nothing?count=2")
        api.expect(400, "PUT", "expected/nothing")
        self.assertEqual([one["Service"] for one in api.get("expected")], [api.get("expected/nothing")["Service"]])
        api.expect(200, "DELETE", "expected/nothing")
        api.expect(404, "GET", "expected/nothing")
        api.expect(200, "PUT", "splits/web?share=canary=5&share=old=0&dns")
        api.expect(400, "PUT", "splits/web?share=canary=101")
        self.assertEqual([one["Shares"] for one in api.get("splits")], [api.get("splits/web?waits")["Shares"]])
        api.expect(200, "DELETE", "splits/web")
        api.expect(404, "GET", "splits/web")
        api.expect(200, "PUT", "restarts/web?reason=test&after=a@b&force")
        api.expect(200, "PUT", "restarts/web?renew")
        api.expect(200, "PUT", "restarts/web?failed=test")
        api.expect(200, "DELETE", "restarts/web")
        api.expect(404, "PUT", "restarts/nothing")
        for target in ("drain/web?node=_agent", "drain?node=test-host"):
            api.expect(200, "PUT", f"{target}&reason=test&until=1h&now&if_safe")
            api.expect(400, "PUT", f"{target}&until=never")
            api.get(f"{target}&connections")
            api.expect(200, "DELETE", target)
        for method in ("GET", "PUT", "DELETE"):
            api.expect(404, method, "drain/nothing")
            api.expect(404, method, "drain?node=nobody")
            api.expect(400, method, "drain")
        self.expect_covered("services", self.succeeded)

    def test_failover(self):
        api = self.start()
        api.expect(409, "PUT", "site-drain")
        self.enterContext(FakeSites(self.agent, west=20)).put("west", "web", "192.0.2.1")
        api.until("sites", lambda known: len(known["Sites"]) == 2)
        self.register("db")
        api.expect(200, "PUT", "failover?service=web&min=2&to=west")
        api.expect(400, "PUT", "failover?service=web&min=0")
        api.until("failover/web")
        api.expect(200, "PUT", "site-drain?site=east&reason=test&until=1h")
        api.expect(404, "PUT", "site-drain?site=nowhere")
        api.until("sites", lambda known: known["Elsewhere"])
        api.get("overview")
        api.expect(200, "PUT", "site-confirmation?within=1ms")
        api.expect(200, "PUT", "drain/db")
        api.until("drain/db", lambda drain: "AskSites" in drain)
        api.expect(200, "DELETE", "site-drain")
        api.expect(200, "DELETE", "failover?service=web")
        api.expect(404, "DELETE", "failover?service=web")
        self.expect_covered("failover", self.succeeded)

    def test_balancers(self):
        api = self.start(f"[[sink]]\nname = 'edge'\nkind = 'template'\nservices = ['web']\ninto = '{self.folder}/out'\n"
                         f"template = '{ROOT}/packaging/templates/nginx.mustache'\n")
        self.register("web")
        api.until("sinks")
        api.until("prometheus?service=web&service=api")
        api.get("sinks/render/edge?with=web=3")
        api.expect(400, "GET", "sinks/render/edge?with=web")
        api.expect(404, "GET", "sinks/render/nothing")
        api.expect(200, "POST", "/v3/discovery:endpoints", {"resource_names": ["web"], "version_info": "", "node": {"id": "edge"}})
        self.expect_covered("balancers", self.succeeded)

    def test_coordination(self):
        api = self.start()
        owner = subprocess.Popen([BINARY, "lock", "--http-addr", api.base, "backup", "--", "cat"], stdin=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.addCleanup(owner.communicate)
        session = self.agent.put("/v1/session/create", {"Checks": []}).json()["ID"]
        self.agent.put(f"/v1/kv/leader?acquire={session}")
        api.until("locks", lambda locks: len(locks) == 2)
        for name in ("backup", "%2Froster%2Fkv%2Fleader"):
            api.until(f"locks/{name}", lambda lock: lock["Owners"])
            api.expect(200, "DELETE", f"locks/{name}")
        api.get("locks/free")
        api.expect(404, "DELETE", "locks/free")

        api.expect(200, "PUT", "ids/invoice?count=3")
        api.expect(400, "PUT", "ids/invoice?count=0")
        api.expect(200, "PUT", "queue/mail", "to: anna")
        api.until("queue/mail")
        api.expect(200, "DELETE", "queue/mail")
        api.expect(404, "DELETE", "queue/mail")

        ticket = api.expect(200, "PUT", "shares/mail", {"Parts": 2, "AtOnce": 2, "Name": "sender"})["Ticket"]
        ticket = api.expect(200, "PUT", "shares/mail", {"Ticket": ticket, "Running": [1], "Done": [0]})["Ticket"]
        self.assertEqual(api.get("shares"), [api.get("shares/mail")])
        api.expect(409, "PUT", "shares/mail", {"Parts": 3})
        api.expect(409, "DELETE", "shares/mail")
        api.expect(200, "PUT", "shares/mail", {"Ticket": ticket, "Leave": True})
        api.expect(410, "PUT", "shares/mail", {"Ticket": ticket, "Running": []})
        api.expect(200, "DELETE", "shares/mail")
        for method in ("GET", "DELETE"):
            api.expect(404, method, "shares/mail")
        self.expect_covered("coordination", self.succeeded)

    @needs.root  # Commands count only in folders that belong to root.
    def test_jobs(self):
        api = self.start("[[command]]\nname = 'nap'\nrun = ['/bin/sleep', '{seconds}']\nparams = { seconds = '[0-9]+' }\n")
        api.until("commands")
        request = {"On": ["all"], "Params": {"seconds": "600"}, "Batch": "10%", "StopOnFailure": True, "Pause": "1ms", "Force": True,
                   "DryRun": False, "Reason": "a test"}
        job = api.expect(200, "PUT", "commands/nap", request)["ID"]
        for target in ("commands", "jobs", f"jobs/{job}"):
            reply = api.send("GET", f"{target}?consistent")
            self.assertEqual((reply.status, reply.headers["X-Consul-Effective-Consistency"]), (200, "consistent"))
        api.expect(404, "PUT", "commands/nothing", request)
        api.until(f"jobs/{job}", lambda shown: shown["Counts"] == {"running": 1})
        progress = {"Percent": 40, "Text": "copying", "State": "running", "TTL": "1m", "PID": self.agent.process.pid}
        for name in ("import", f"job/{job}"):
            api.expect(200, "PUT", f"progress/{name}", progress)
        api.until(f"jobs/{job}", lambda shown: "Percent" in shown["Turns"][0])
        api.until("jobs", lambda jobs: jobs["Progress"])
        api.expect(200, "PUT", "progress/import", {"State": "failed"})
        for name in ("nothing", "job/999"):
            api.expect(404, "PUT", f"progress/{name}", {"State": "failed"})
        api.expect(200, "DELETE", f"jobs/{job}")
        api.until(f"jobs/{job}?changes&index=1&wait=1s", lambda shown: shown["State"] == "cancelled")
        api.expect(409, "DELETE", f"jobs/{job}")
        for method in ("GET", "DELETE"):
            api.expect(404, method, "jobs/999")
        self.expect_covered("jobs", self.succeeded)

    @needs.root
    def test_files(self):
        api = self.start(f"[[files]]\nset = 'web'\ninto = {{ 'a.conf' = '{self.folder}/a.conf' }}\n")
        api.until("files")
        self.agent.put("/v1/kv/web/a", "from a key")
        for push in ({"Files": {"a.conf": {"Content": "aGVsbG8K", "Executable": True}}, "Reason": "a test", "DryRun": False, "Overwrite": True},
                     {"Files": {"a.conf": {"FromKey": "web/a"}}, "Keep": True, "On": ["all"], "Batch": "1", "StopOnFailure": True, "Force": True},
                     {"Rollback": 1}):
            job = api.expect(200, "PUT", "files/web", push)["ID"]
            api.until("files/web", lambda shown, job=job: shown["Last"] and (shown["Last"]["Job"], shown["Last"]["Outcome"]) == (job, "activated"))
            api.get(f"jobs/{job}")
        api.get("files")
        api.get("files/web?version=0")
        api.expect(404, "GET", "files/web?version=9")
        api.expect(404, "GET", "files/nothing")
        api.expect(404, "PUT", "files/web", {"Files": {"a.conf": {"FromKey": "nothing"}}})
        self.expect_covered("files", self.succeeded)

    def test_an_agent_without_a_server(self):
        self.start()
        with Agent("--node", "guest", connect=self.agent.coord) as guest:
            api = Client({}, f"http://127.0.0.1:{guest.http_port}")
            for target in ("commands", "jobs", "jobs/1", "files", "files/web"):
                api.expect(501, "GET", target)
            for target in ("servers/finish-upgrade", "/v1/operator/raft/promote?address=127.0.0.1:1"):
                api.expect(501, "PUT", target)


class TwoHosts(BareHosts, Covering):
    count = 2

    def setUp(self):
        super().setUp()
        self.succeeded = {}
        self.first, self.second = (Client(self.succeeded, "http://127.0.0.1:8500", host.start().inside) for host in self.hosts)

    def restart(self, api, target, body=None):
        before = api.until("cluster")["Process"]
        api.expect(202, "PUT", target, body)
        return api.until("cluster", lambda cluster: cluster["Process"] != before and cluster["Ready"])

    def join(self, query=""):
        self.restart(self.first, f"cluster/invite?address={self.hosts[0].address}")
        token = self.first.expect(200, "PUT", f"cluster/invite?{query}")["Token"]
        return self.restart(self.second, "cluster/join?discard", token)

    def test_cluster(self):
        api = self.first
        api.get("core")
        self.second.expect(409, "PUT", "cluster/join", "no token")
        self.join("server")
        api.until("master")

        api.expect(200, "PUT", "cluster/invite?hosts=5&for=1h")
        api.expect(400, "PUT", "cluster/invite?hosts=0")
        invitation, = (each["ID"] for each in api.get("cluster/invitations")["Invitations"] if each["Hosts"] == 5)
        api.expect(200, "DELETE", f"cluster/invitations/{invitation}")
        api.expect(404, "DELETE", f"cluster/invitations/{invitation}")

        def repeat_until(status, target):  # A change of the voters may change the leader.
            wait_until(f"{target} gives {status}", lambda: api.send("PUT", target).status == status)

        for verb in ("promote", "demote"):
            repeat_until(200, f"/v1/operator/raft/{verb}?id=host2")
            repeat_until(404, f"/v1/operator/raft/{verb}?id=nobody")
        repeat_until(200, "servers/finish-upgrade")

        api.expect(409, "PUT", "cluster/authority")
        self.restart(api, "cluster/authority?replace")
        api.expect(404, "DELETE", "cluster/host/nobody")
        self.hosts[0].roster("servers", "remove", "host2")
        repeat_until(200, "servers/replace?old=host2&new=host3")
        repeat_until(404, "servers/replace?old=nobody&new=host3")
        api.expect(202, "DELETE", "cluster/host/host2")
        self.expect_covered("cluster", self.succeeded)

    def test_a_generated_client_has_every_operation_and_joins_a_host(self):
        python = ["env", f"PYTHONPATH={needs.unpacked('openapi-python-client')}:{self.directory}", sys.executable, "-B"]
        (self.directory / "settings").write_text("post_hooks: []\n")
        made = subprocess.run([*python, "-m", "openapi_python_client", "generate", "--fail-on-warning", "--meta=none", "--config=settings",
                               f"--path={ROOT}/docs/openapi.json", "--output-path=client"], cwd=self.directory, capture_output=True, text=True)
        self.assertEqual(made.returncode, 0, made.stdout + made.stderr)
        modules = {key: each["tags"][0] + "." + re.sub("[A-Z]", r"_\g<0>", each["operationId"]).lower() for key, each in OPERATIONS.items()}
        self.assertEqual({f"{file.parent.name}.{file.stem}" for file in self.directory.glob("client/api/*/[a-z]*.py")}, set(modules.values()))

        def call(host, *calls):
            ran = host.run(*python, ROOT / "tests/system/generated_client.py", *map(json.dumps, calls))
            self.assertEqual(ran.returncode, 0, ran.stderr)
            return json.loads(ran.stdout)

        first, second = self.hosts
        first.roster("register", "--name", "web", "--port", "80")
        reads = [modules[method, path] for (method, path), each in OPERATIONS.items()
                 if method == "GET" and "{" not in path and path != OWN + "events" and not each.get("x-internal") and
                 not any(parameter.get("required") for parameter in each.get("parameters", []))]
        replies = call(first, *([module, {}] for module in reads))
        self.assertEqual([module for module, (status, parsed) in zip(reads, replies) if parsed is None or status not in (200, 409)], [])
        _, taken, (_, explained) = call(first, ["coordination.add_to_queue", {"name": "mail", "body": "to: anna"}],
                                        ["coordination.take_from_queue", {"name": "mail"}], ["failover.explain_failover", {"service": "web"}])
        self.assertEqual((taken, [each["Service"]["Port"] for each in explained]), ([200, "to: anna"], [80]))

        self.restart(self.first, f"cluster/invite?address={first.address}")
        (status, invited), = call(first, ["cluster.invite", {"server": True}])
        self.assertEqual(status, 200, invited)
        self.assertEqual(call(second, ["cluster.join", {"body": invited["Token"]}])[0][0], 202)
        wait_until("it has joined", lambda: first.members() == ["host1", "host2"], 30)

    def test_links(self):
        self.restart(self.first, "sites/invite")
        token = self.first.expect(200, "PUT", f"sites/invite?name=east&export=web&address={self.hosts[0].address}")["Token"]
        self.second.expect(409, "PUT", "sites/join", "no token")
        self.restart(self.second, "sites/join?name=west", token)
        self.second.expect(200, "PUT", "sites/join?name=west&wan", token)
        self.first.expect(200, "DELETE", "sites/link/west")
        self.first.expect(404, "DELETE", "sites/link/west")
        self.expect_covered("links", self.succeeded)

    def test_internal(self):
        api = self.first
        self.join()
        server = self.second.until("core", lambda access: "TLS" in access)["Connect"]
        self.second.get(f"core/relay?server={server}")
        self.second.expect(400, "GET", "core/relay?server=nobody")
        api.get("excerpt?of=service/web")
        for status, page in ((200, 1), (200, 2), (409, 0)):
            api.expect(status, "PUT", f"copied/{page}", "marks")
        api.expect(413, "PUT", "copied/3", "m" * 65537)
        api.expect(200, "DELETE", "copied/2")
        self.assertEqual(self.second.get("copied/0"), [{"Page": 2, "Marks": "marks"}])
        self.second.expect(403, "PUT", "copied/3", "marks")
        for name in ("services", "instances", "hosts", "balancers", "causes", "keys", "changes?since=1h", "pulse"):
            api.get(f"page/{name}")

        keys = pathlib.Path(self.hosts[1].data, "authority")
        member = Client(self.succeeded, f"https://{server}", self.hosts[1].inside,
                        ["--cacert", keys / "authority.pem", "--cert", keys / "host.pem", "--key", keys / "host.key"])
        wait_until("host2 answers", lambda: member.expect(200, "PUT", "questions", {"hosts": ["host2"]}).get("facts"))
        member.expect(404, "PUT", "answers/1", {"node": "host2"})
        for target in ("questions", "answers/1"):
            api.expect(403, "PUT", target, {})
        # Only host2's agent knows the id of a question, so only it can send an answer that is taken.
        self.expect_covered("internal", self.succeeded | {("PUT", OWN + "answers/{id}"): set()})


if __name__ == "__main__":
    machines.enter("python3-jsonschema")
    cases.main()
