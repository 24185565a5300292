#!/usr/bin/python3
"""Access control of the HTTP API: another user, a web page, another host, and a host of the cluster try every route.

The allowed requests are compared with tests/golden/rights.txt. `--write` updates that file.
"""

import concurrent.futures
import contextlib
import http.server
import json
import pathlib
import re
import socket
import subprocess
import sys
import threading
import unittest

from kazoo.client import KazooClient

import cases
import needs
import private_host
from readings import metric
from roster import BINARY, ROOT, Agent, absent_if_asked, wait_until

GOLDEN = ROOT / "tests/golden/rights.txt"
NOBODY = 65534
HOST, STRANGER = "10.78.0.1", "10.78.0.2"
AFAR = ["ip", "netns", "exec", "stranger"]

# Sends each [method, path, header, body] of its input, and prints the status and the body of each response.
CLIENT = """
import http.client, json, ssl, sys
host, port = sys.argv[1], int(sys.argv[2])
connect, options = http.client.HTTPConnection, {"timeout": 20}
if credentials := sys.argv[3]:
    tls = ssl.create_default_context(cafile=credentials + "/authority.pem")
    tls.load_cert_chain(credentials + "/host.pem", credentials + "/host.key")
    tls.set_alpn_protocols(["http/1.1"])
    connect, options["context"] = http.client.HTTPSConnection, tls
replies = []
for method, path, header, body in json.load(sys.stdin):
    connection = connect(host, port, **options)
    connection.request(method, path, body, header)
    reply = connection.getresponse()
    has_end = reply.getheader("Content-Type") != "text/event-stream"
    replies.append([reply.status, reply.read().decode(errors="replace") if has_end else ""])
    connection.close()
json.dump(replies, sys.stdout)
"""

# Opens four connections to each port, and continues when two of them were closed.
HOG = """
import select, socket, sys, time
for port in sys.argv[1:]:
    mine = [socket.create_connection(("127.0.0.1", int(port)), 10) for _ in range(4)]
    end = time.monotonic() + 20
    while len(select.select(mine, [], [], 0)[0]) < 2 and time.monotonic() < end:
        time.sleep(0.02)
    print(len(select.select(mine, [], [], 0)[0]), flush=True)
    globals()[port] = mine
sys.stdin.read()
"""


@contextlib.contextmanager
def redirector(to):
    """A foreign server that redirects every request to `to`."""
    class Redirector(http.server.BaseHTTPRequestHandler):
        def do_PUT(self):
            self.send_response(307)
            self.send_header("Location", to)
            self.send_header("Content-Length", "0")
            self.end_headers()

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Redirector) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/"
        finally:
            server.shutdown()


def routes():
    """Returns every method of every route from the source. Those that stop the agent come last."""
    found = []
    source = "".join(path.read_text() for path in [ROOT / "http/routes.cpp", *sorted(ROOT.glob("modules/**/*.cpp"))])
    for pattern, rest in re.findall(r'\{\.pattern = "([^"]+)",(.*?)\}\}', source, re.S):
        for kind, method in (("get", "GET"), ("put", "PUT"), ("remove", "DELETE")):
            if f".{kind} =" in rest:
                found.append((method, pattern + ("probe" if pattern.endswith("/") and pattern != "/" else "")))
    return sorted(set(found), key=lambda route: (route[1].endswith("/leave"), route))


@needs.root
class Strangers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        for command in ("ip link add inside type veth peer name outside",
                        f"ip addr add {HOST}/24 dev inside", "ip link set inside up",
                        "mkdir -p /run/netns", "ip netns add stranger", "ip link set outside netns stranger",
                        f"ip -n stranger addr add {STRANGER}/24 dev outside", "ip -n stranger link set outside up",
                        "ip -n stranger link set lo up"):
            subprocess.run(command.split(), check=True, capture_output=True, timeout=20)

    def agent(self, *lines, http=8500, coord='listen = ["127.0.0.1:0"]', prefix=()):
        config = pathlib.Path(f"/etc/roster/{self._testMethodName}-{http}.toml")
        data = pathlib.Path(f"/run/{self._testMethodName}-{http}")
        config.write_text("\n".join(
            [*lines, f'data_dir = "{data}"', '[dns]', 'listen = ["127.0.0.1:0"]', '[http]', f'listen = ["0.0.0.0:{http}"]',
             '[coord]', coord]))
        agent = Agent(config=config, prefix=prefix)
        agent.config, agent.data_dir = config, data
        self.addCleanup(agent.stop)
        return agent.start()

    def send(self, agent, requests, user=0, host="127.0.0.1", port=None, credentials="", prefix=()):
        requests = [[*request, {}, None][:4] if len(request) < 3 else [*request, None][:4] for request in requests]
        out = subprocess.run([*prefix, sys.executable, "-c", CLIENT, host, str(port or agent.http_port), str(credentials)],
                             input=json.dumps(requests), capture_output=True, text=True, timeout=120, user=user, extra_groups=[], cwd="/")
        self.assertEqual(out.returncode, 0, out.stderr)
        return json.loads(out.stdout)

    def from_afar(self, agent, requests, **options):
        return self.send(agent, requests, host=HOST, prefix=AFAR, **options)

    def join(self, server):
        """Returns an agent on the other host that has joined the cluster of `server`."""
        member = self.agent('node = "member"', http=8502, prefix=AFAR)

        def roster(agent, *arguments):
            return subprocess.run([*agent.prefix, BINARY, *arguments, "--http-addr", f"127.0.0.1:{agent.http_port}"],
                                  capture_output=True, text=True, timeout=60, check=True).stdout.strip()
        roster(member, "join", roster(server, "invite", "--address", HOST))
        return member

    @absent_if_asked
    def test_strangers_have_only_the_rights_in_the_golden_file(self):
        agent = self.agent()
        member = self.join(agent)
        agent.put("/v1/agent/service/register", {"Name": "probe", "Port": 1})
        agent.put("/v1/agent/check/register", {"ID": "probe", "Name": "probe", "ServiceID": "probe", "TTL": "1h"})
        table = routes()
        page = {"Origin": "http://evil.example", "Sec-Fetch-Site": "cross-site"}
        columns = [self.send(agent, table, user=NOBODY),
                   self.send(agent, [(*route, page) for route in table if not route[1].endswith("/leave")]) + [[403, ""]],
                   self.from_afar(agent, table),
                   self.from_afar(agent, table, port=2281, credentials=member.data_dir / "authority")]

        lines = ["# What a request without further rights reaches: another user of this host, a web page, another host without",
                 "# a certificate, and one with a certificate of the cluster."]
        for route, *replies in zip(table, *columns):
            words = ["refused" if status == 403 else "passed" for status, _ in replies]
            lines.append(f"{route[0]:6} {route[1]:45} " + " ".join(f"{word:7}" for word in words).rstrip())
        text = "\n".join(lines) + "\n"
        if "--write" in sys.argv:
            GOLDEN.write_text(text)
        self.assertEqual(text, GOLDEN.read_text())
        self.assertEqual(agent.get("/v1/agent/services").json().keys(), {"probe"})

    def test_users_can_change_only_their_own_services_and_root_all(self):
        agent = self.agent('access_control = "on"')
        root = {"ID": "roots", "Name": "web", "Port": 1}
        mine = {"ID": "mine", "Name": "web", "Port": 2}
        register, deregister = "/v1/agent/service/register", "/v1/agent/service/deregister/"
        agent.put(register, root)

        replies = self.send(agent, [("PUT", register, {}, json.dumps(mine)),
                                    ("PUT", register, {}, json.dumps({**root, "Port": 3})),
                                    ("PUT", deregister + "roots"),
                                    ("PUT", "/v1/agent/maintenance?enable=true"),
                                    ("PUT", "/v1/agent/check/register", {}, json.dumps({"Name": "host", "TTL": "1h"})),
                                    ("PUT", register, {}, json.dumps({"Name": "Consul", "Port": 1})),
                                    ("PUT", deregister + "mine")], user=NOBODY)

        self.assertEqual([status for status, _ in replies], [200, 403, 403, 403, 403, 403, 200])
        self.assertIn('grant = [{ user = "nobody", may = ["register web"] }]', replies[1][1])
        self.assertEqual(agent.get("/v1/agent/services").json()["roots"]["Port"], 1)

    @absent_if_asked
    def test_a_user_cannot_lower_the_number_of_another(self):
        server = self.agent('access_control = "on"')
        for agent in (server, self.join(server)):
            def expect(user, *changes, agent=agent):
                paths = [(f"/v1/roster/expected/{name}-{agent.http_port}", count) for name, count in changes]
                requests = [("DELETE", path) if count is None else ("PUT", f"{path}?count={count}") for path, count in paths]
                return [status for status, _ in self.send(agent, requests, prefix=[*agent.prefix, "setpriv", f"--reuid={user}"])]

            def number(name, agent=agent):
                return server.get(f"/v1/roster/expected/{name}-{agent.http_port}")

            server.put("/v1/agent/service/register", {"Name": f"declared-{agent.http_port}", "Expect": 2})
            wait_until("the definition counts", lambda: number("declared").status == 200)
            self.assertEqual(expect(0, ("roots", 3)), [200])

            self.assertEqual(expect(NOBODY, ("roots", 0), ("roots", None), ("roots", 4), ("roots", 3)), [403, 403, 200, 403])
            self.assertEqual(expect(NOBODY, ("declared", 1), ("declared", None), ("DECLARED", 0)), [403] * 3)
            self.assertEqual(expect(NOBODY, ("mine", 3), ("mine", 2)), [200, 200])
            self.assertEqual(expect(NOBODY - 1, ("mine", 1)), [403])
            self.assertEqual([number(name).json()["Expected"] for name in ("roots", "declared", "mine")], [4, 2, 2])
            self.assertEqual(expect(NOBODY, ("mine", 0), ("mine", None)), [200, 200])
            self.assertEqual(expect(0, ("roots", 0), ("declared", 0)), [200, 200])

    @absent_if_asked
    def test_a_split_needs_a_right_that_names_the_service(self):
        server = self.agent('access_control = "on"', 'grant = [{ user = "nobody", may = ["register web"] }]')
        member = self.join(server)
        member.config.write_text('grant = [{ user = "nobody", may = ["register api"] }]\n' + member.config.read_text())
        self.assertEqual(self.send(member, [("PUT", "/v1/agent/reload")], prefix=AFAR)[0][0], 200)

        for agent, granted, other in ((server, "web", "api"), (member, "api", "web")):
            requests = [("PUT", f"/v1/roster/splits/{granted}?share=a=5"), ("PUT", f"/v1/roster/splits/{other}?share=a=0"),
                        ("DELETE", f"/v1/roster/splits/{other}")]
            replies = self.send(agent, requests, prefix=[*agent.prefix, "setpriv", f"--reuid={NOBODY}"])
            self.assertEqual([status for status, _ in replies], [200, 403, 403])

        self.assertEqual([(one["Service"], one["Shares"], one["By"]) for one in server.get("/v1/roster/splits").json()],
                         [(name, [{"Tag": "a", "Percent": 5}], f"user nobody on {node}") for name, node in (("api", "member"), ("web", server.node))])

    def test_a_user_cannot_lower_the_number_of_another_with_a_definition(self):
        agent = self.agent('access_control = "on"')

        def register(name, number):
            body = json.dumps({"Name": name, "Expect": number})
            self.assertEqual(self.send(agent, [("PUT", "/v1/agent/service/register", {}, body)], user=NOBODY)[0][0], 200)

        def has(name, number):
            reply = agent.get(f"/v1/roster/expected/{name}")
            return reply.status == 200 and reply.json()["Expected"] == number

        agent.put("/v1/agent/service/register", {"Name": "roots", "Expect": 2})
        wait_until("root's number counts", lambda: has("roots", 2))
        agent.put("/v1/agent/service/deregister/roots")

        register("roots", 0)
        for number in (3, 2):
            register("mine", number)
            wait_until("the user's own number counts", lambda number=number: has("mine", number))

        self.assertTrue(has("roots", 2))

    def as_user(self, agent, user, *words):
        return subprocess.run([*agent.prefix, "setpriv", f"--reuid={user}", BINARY, words[0], f"--http-addr={agent.http_port}", *words[1:]],
                              capture_output=True, text=True, timeout=60)

    def await_count(self, agent, name, count):
        wait_until(f"{name} is expected with {count}",
                   lambda: [one["Expected"] for one in agent.get("/v1/roster/expected").json() if one["Service"] == name] == [count])

    def test_a_user_is_told_which_right_a_lower_count_in_a_definition_needs(self):
        agent = self.agent('access_control = "on"')

        def register(user, name, count):
            done = self.as_user(agent, user, "register", "--name", name, "--id", f"{name}-{user}", "--expect", str(count))
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stderr

        for name, author in (("roots", 0), ("others", NOBODY - 1)):
            self.assertEqual(register(author, name, 3), "")
            self.await_count(agent, name, 3)
            self.assertRegex(register(NOBODY, name, 2), f"warning: .*stays 3.*'register {name}'")
            agent.put(f"/v1/agent/service/deregister/{name}-{NOBODY}")
            agent.put(f"/v1/agent/service/deregister/{name}-{author}")

            self.assertRegex(register(NOBODY, name, 1), f"warning: .*stays 3.*'register {name}'")
            ran = self.as_user(agent, NOBODY, "run", "--name", name, "--expect", "1", "--", "true")
            self.assertIn(f"'register {name}'", ran.stderr)
            self.assertEqual(register(NOBODY, name, 3), "")
            self.await_count(agent, name, 3)
        for count in (3, 2):
            self.assertEqual(register(NOBODY, "mine", count), "")
            self.await_count(agent, "mine", count)
        agent.put("/v1/roster/expected/mine?count=5")
        self.assertRegex(register(NOBODY, "mine", 1), "warning: .*stays 5.*'roster expect'.*'register mine'")

    @absent_if_asked
    def test_a_user_can_lower_a_count_of_the_fourth_release(self):
        """That release recorded no authors, neither of counts nor of instances."""
        agent = self.agent('access_control = "warn"')
        self.as_user(agent, NOBODY, "register", "--name", "web", "--expect", "3")
        self.await_count(agent, "web", 3)
        core = KazooClient(agent.coord)
        core.start(20)
        core.set("/roster/expected/web", json.dumps({"declared": 3, "declaredOn": agent.node}).encode())
        core.create("/roster/expected/db", b'{"commanded": 7}')
        wait_until("the master has reviewed the record", lambda: b"since" in core.get("/roster/expected/web")[0])
        core.stop()
        core.close()
        agent.config.write_text(agent.config.read_text().replace('"warn"', '"on"'))
        agent.put("/v1/agent/reload")

        done = self.as_user(agent, NOBODY, "register", "--name", "web", "--expect", "2")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.await_count(agent, "web", 2)
        self.assertIn("'register web'", self.as_user(agent, NOBODY - 1, "register", "--name", "web", "--id", "b", "--expect", "1").stderr)

        self.assertEqual(self.as_user(agent, NOBODY, "expect", "db", "5").returncode, 0)
        self.await_count(agent, "db", 5)
        agent.put("/v1/roster/expected/db?count=5")
        self.assertEqual(self.as_user(agent, NOBODY, "expect", "db", "4").returncode, 1)

    def test_root_with_a_token_file_has_only_the_rights_of_the_token(self):
        agent = self.agent('access_control = "on"')
        agent.put("/v1/acl/policy", {"Name": "app", "Rules": 'key_prefix "app/" { policy = "write" }'})
        secret = agent.put("/v1/acl/token", {"Policies": [{"Name": "app"}]}).json()["SecretID"]
        file = agent.data_dir.with_suffix(".token")

        def put(key, **env):
            return subprocess.run([BINARY, "kv", "put", key, "1", "--http-addr", str(agent.http_port)], env=env, capture_output=True, timeout=60).returncode

        file.write_text(f'\ufeff"{secret}"\r\n')
        wait_until("the token counts", lambda: put("first", ROSTER_HTTP_TOKEN=secret) == 1)
        for env in ({"CONSUL_HTTP_TOKEN_FILE": f'"{file}"\r', "CONSUL_HTTP_TOKEN": "wrong"}, {"CONSUL_HTTP_TOKEN": f"'{secret}'"},
                    {"ROSTER_HTTP_TOKEN": f'"{secret}"\r', "CONSUL_HTTP_TOKEN_FILE": "/nowhere"},
                    {"ROSTER_HTTP_TOKEN_FILE": str(file), "CONSUL_HTTP_TOKEN_FILE": "/nowhere"}):
            self.assertEqual([put("app/a", **env), put("other", **env)], [0, 1], env)
        file.write_text("\n")
        self.assertEqual([put("other", ROSTER_HTTP_TOKEN_FILE=str(path)) for path in (file, "/nowhere", "/", "/dev/zero")], [1] * 4)
        self.assertEqual([put(key, CONSUL_HTTP_TOKEN_FILE="/nowhere", CONSUL_HTTP_TOKEN=secret) for key in ("app/a", "other")], [0, 1])
        self.assertEqual(agent.get("/v1/kv/other").status, 404)

    def test_users_can_end_only_their_own_sessions_and_root_all(self):
        agent = self.agent()
        create, destroy = "/v1/session/create", "/v1/session/destroy/"
        roots = agent.put(create).json()["ID"]
        mine, other = (json.loads(body)["ID"] for _, body in self.send(agent, [("PUT", create)] * 2, user=NOBODY))

        replies = self.send(agent, [("PUT", destroy + roots), ("PUT", "/v1/session/renew/" + roots), ("PUT", destroy + mine)],
                            user=NOBODY)

        self.assertEqual([status for status, _ in replies], [403, 200, 200])
        self.assertIn('"operate"', replies[0][1])
        agent.put(destroy + other)
        self.assertEqual([session["ID"] for session in agent.get("/v1/session/list").json()], [roots])

    @absent_if_asked
    def test_a_user_cannot_use_up_all_connections(self):
        folder = pathlib.Path("/etc/roster/roster.d")
        folder.mkdir(exist_ok=True)
        self.addCleanup(subprocess.run, ["rm", "-r", folder])
        (folder / "limits.toml").write_text("[http]\nconnections_max = 4\n[coord.limits]\nconnections_per_address_max = 2\n")
        agent = self.agent()
        core = agent.coord.rsplit(":", 1)
        hog = subprocess.Popen([sys.executable, "-c", HOG, str(agent.http_port), core[1]], user=NOBODY, extra_groups=[], cwd="/",
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.addCleanup(hog.communicate)
        self.assertEqual([hog.stdout.readline() for _ in range(2)], ["2\n", "2\n"])

        self.assertEqual(agent.get("/v1/agent/self").status, 200)
        with socket.create_connection((core[0], int(core[1])), 10) as client:
            client.sendall(b"ruok")
            self.assertEqual(client.recv(10), b"imok")

    def test_a_session_that_is_too_large_is_refused_and_not_created(self):
        agent = self.agent()

        replies = self.send(agent, [("PUT", "/v1/session/create", {}, json.dumps({"Name": name})) for name in ("x" * 100_000, "small")], user=NOBODY)

        self.assertEqual([status for status, _ in replies], [400, 200])
        self.assertEqual([session["Name"] for session in agent.get("/v1/session/list?consistent").json()], ["small"])

    @absent_if_asked
    def test_a_rate_limit_slows_down_only_the_user_or_token_that_it_names(self):
        agent = self.agent('access_control = "on"')
        limited = agent.put("/v1/acl/bootstrap").json()
        other = agent.put("/v1/acl/token", {"Policies": [{"Name": "global-management"}]}).json()
        agent.config.write_text(f'rate_limits = {{ nobody = 2, no-such-user = 1, "{limited["AccessorID"]}" = 2 }}\n{agent.config.read_text()}')
        agent.put("/v1/agent/reload")

        def is_delayed(user=0, token=None):
            before = metric(agent, "roster_http_rate_delayed_total")
            replies = self.send(agent, [("GET", "/v1/agent/services", {"X-Consul-Token": token["SecretID"]} if token else {})] * 4, user=user)
            self.assertEqual([status for status, _ in replies], [200] * 4)
            return metric(agent, "roster_http_rate_delayed_total") > before

        wait_until("the user is slowed down", lambda: is_delayed(user=NOBODY))
        wait_until("the token is slowed down", lambda: is_delayed(token=limited))
        self.assertEqual([is_delayed(), is_delayed(user=NOBODY - 1), is_delayed(token=other)], [False] * 3)

    def test_a_check_has_only_the_rights_of_its_author(self):
        agent = self.agent('access_control = "on"', "checks.enable_script_checks = true")
        own = f"http://127.0.0.1:{agent.http_port}"
        with redirector(f"{own}/v1/roster/cluster/invite?server") as elsewhere:
            attacks = {f"{own}/v1/roster/cluster/invite?server": "PUT", f"{own}/v1/acl/bootstrap": "PUT",
                       f"{own}/v1/agent/leave": "PUT", f"{own}/v1/snapshot": "GET", elsewhere: "PUT"}
            checks = [{"HTTP": url, "Method": method, "Interval": "1s"} for url, method in attacks.items()]
            script = {"Name": "script", "Args": ["/bin/true"], "Interval": "1s"}
            replies = self.send(agent, [
                ("PUT", "/v1/agent/service/register", {}, json.dumps({"Name": "x", "Port": 1, "Checks": checks})),
                ("PUT", "/v1/agent/service/register", {}, json.dumps({"Name": "y", "Port": 1, "Check": script})),
                ("PUT", "/v1/agent/check/register", {}, json.dumps({**script, "ServiceID": "x"}))], user=NOBODY)
            self.assertEqual([status for status, _ in replies], [200, 403, 403])

            def outputs():
                found = [check["Output"] for check in agent.get("/v1/agent/checks").json().values()]
                return len(found) == len(attacks) and all(found) and found

            for output in wait_until("every check has run", outputs):
                self.assertIn("403 Forbidden", output)

    def test_the_grant_in_a_refusal_works_after_a_reload(self):
        agent = self.agent('access_control = "on"')
        status, sentence = self.send(agent, [("PUT", "/v1/agent/maintenance?enable=false")], user=NOBODY)[0]
        self.assertEqual(status, 403)

        folder = agent.config.parent / "roster.d"
        folder.mkdir(exist_ok=True)
        self.addCleanup(subprocess.run, ["rm", "-r", folder])
        (folder / "nobody.toml").write_text(sentence[sentence.index("grant = "):])
        agent.put("/v1/agent/reload")

        self.assertEqual(self.send(agent, [("PUT", "/v1/agent/maintenance?enable=false")], user=NOBODY)[0][0], 200)

    @absent_if_asked
    def test_tokens_survive_a_restart_without_the_core(self):
        core = self.agent('access_control = "on"', http=8501)
        agent = self.agent('access_control = "on"', coord=f'connect = "{core.coord}"')
        secret = agent.put("/v1/acl/bootstrap").json()["SecretID"]

        core.kill()
        agent.terminate()
        agent.start(wait=False)
        listens = re.compile(f":{agent.http_port:04X} 00000000:0000 0A ")  # Connections of the previous process may still exist.
        wait_until("it listens", lambda: listens.search(pathlib.Path("/proc/net/tcp").read_text()))

        def status(token):
            return self.from_afar(agent, [("GET", "/v1/catalog/services", {"X-Consul-Token": token} if token else {})])[0][0]
        self.assertEqual([status(secret), status("unknown"), status(None)], [200, 500, 403])

    def register_secrets(self, agent, status="passing"):
        """Registers the external node "far" and its service "db". Each has a check with the password "hush"."""
        check = {"Status": status, "Definition": {"HTTP": "http://127.0.0.1/", "Header": {"Authorization": ["hush"]}, "Interval": "1h"}}
        agent.put("/v1/catalog/register", {"Node": "far", "Address": "127.0.0.1", "Service": {"Service": "db"}, "Checks": [
            check | {"Name": "of-node"}, check | {"Name": "of-db", "ServiceID": "db"}]})

    def is_told(self, agent, path, token="", **options):
        (status, body), = self.send(agent, [("GET", path, {"X-Consul-Token": token} if token else {})], **options)
        self.assertEqual((status, "of-db" in body), (200, True), (path, body))
        return "hush" in body

    @absent_if_asked
    def test_root_and_a_user_who_wait_for_the_same_checks_get_their_own_replies(self):
        agent = self.agent('access_control = "on"')
        for number, path in enumerate(["/v1/health/state/any?filter=Node==far", "/v1/health/checks/db?", "/v1/health/node/far?"]):
            self.register_secrets(agent)
            self.assertEqual([self.is_told(agent, f"{path}&consistent", user=user) for user in (0, NOBODY)], [True, False], path)
            index = agent.get(f"/v1/catalog/nodes?node-meta=new:{number}").index  # A new query gets the newest index.
            with concurrent.futures.ThreadPoolExecutor() as pool:
                told = [pool.submit(self.is_told, agent, f"{path}&index={index}&wait=1m", user=user) for user in (0, NOBODY)]
                wait_until("both wait", lambda: metric(agent, "roster_http_waiting_queries") == 2)
                self.register_secrets(agent, "critical")
            self.assertEqual([one.result() for one in told], [True, False], path)

    @absent_if_asked
    def test_the_rights_of_a_host_give_its_users_no_secrets_of_checks(self):
        server = self.agent('access_control = "on"')  # It takes the other agent for root.
        self.register_secrets(server)
        token = server.put("/v1/acl/bootstrap").json()["SecretID"]
        asker = self.agent('access_control = "on"', 'node = "asker"', 'catalog.follow = "asked"',
                           f'catalog.servers = ["http://127.0.0.1:{server.http_port}"]', http=8502, coord=f'connect = "{server.coord}"')
        wait_until("it knows the token", lambda: asker.get(f"/v1/acl/token/self?token={token}").status == 200)

        for path in "/v1/health/state/any", "/v1/health/node/far":
            self.assertEqual([self.is_told(asker, path, one, user=NOBODY) for one in ("", token)], [False, True], path)
        self.assertEqual([self.is_told(asker, "/v1/health/checks/db", user=user) for user in (0, NOBODY)], [True, False])

    @absent_if_asked
    def test_a_server_answers_for_a_stranger_with_the_rights_of_the_anonymous_token(self):
        server = self.agent('access_control = "on"')  # It takes the other agent for root.
        for name in "web", "db":
            server.put("/v1/agent/service/register", {"Name": name, "Check": {"TTL": "1h"}})
        server.put("/v1/acl/bootstrap")
        server.put("/v1/acl/policy", {"Name": "web", "Rules": 'service "web" { policy = "read" }\nnode_prefix "" { policy = "read" }'})
        server.put("/v1/acl/token/00000000-0000-0000-0000-000000000002", {"Policies": [{"Name": "web"}]})
        asker = self.agent('access_control = "on"', 'node = "asker"', 'catalog.follow = "asked"',
                           f'catalog.servers = ["http://127.0.0.1:{server.http_port}"]', http=8502, coord=f'connect = "{server.coord}"')
        wait_until("it knows the anonymous token", lambda: self.from_afar(asker, [("GET", "/v1/health/service/web")])[0][0] == 200)

        def services(send):
            (status, body), = send(asker, [("GET", "/v1/health/state/any?consistent")])
            self.assertEqual(status, 200, body)
            return {check["ServiceName"] for check in json.loads(body)} - {""}

        self.assertEqual(services(self.send), {"web", "db"})
        self.assertEqual(services(self.from_afar), {"web"})

    @absent_if_asked
    def test_an_excerpt_has_the_secrets_of_checks_only_for_writers_and_agents(self):
        agent = self.agent('access_control = "on"')
        member = {"host": HOST, "prefix": AFAR, "port": 2281, "credentials": self.join(agent).data_dir / "authority"}
        self.register_secrets(agent)
        agent.put("/v1/acl/bootstrap")
        agent.put("/v1/acl/policy", {"Name": "read", "Rules": 'service_prefix "" { policy = "read" }\nnode_prefix "" { policy = "read" }'})
        reader = {"token": agent.put("/v1/acl/token", {"Policies": [{"Name": "read"}]}).json()["SecretID"]}

        told = [self.is_told(agent, "/v1/roster/excerpt?of=service/db", **who) for who in ({}, member, {"user": NOBODY}, reader, member | reader)]

        self.assertEqual(told, [True, True, False, False, False])

    def test_warn_mode_logs_refusals_but_allows_everything(self):
        agent = self.agent('access_control = "warn"')

        self.assertEqual(self.from_afar(agent, [("GET", "/v1/catalog/services")])[0][0], 200)

        self.assertIn(f'caller="host {STRANGER}" right="read"', agent.log())


if __name__ == "__main__":
    private_host.enter()
    cases.main(argv=[argument for argument in sys.argv if argument != "--write"])
