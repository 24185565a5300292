#!/usr/bin/python3
"""Load balancers follow the catalog: nginx and Envoy through a template, HAProxy through its socket and a file."""

import concurrent.futures
import contextlib
import csv
import http.client
import http.server
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import socketserver
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).parent))

import cases  # noqa: E402
import needs  # noqa: E402
from roster import BINARY, ROOT, Agent, free_port, wait_until  # noqa: E402

ENVOY = pathlib.Path("/usr/local/lib/roster-tests/envoy/envoy/_bin/envoy")
# docs/balancers.md recommends these lines for HAProxy's backends.
REPEAT_GET = ["retry-on conn-failure empty-response response-timeout", "http-request disable-l7-retry unless METH_GET"]
HELD_SECONDS = 60  # A held request must outlast a reload and a drain, also on a busy machine.
UNWATCHED = {"check-listener": "false"}  # Only the balancer notices that such an instance has ended.
AGENT = """
data_dir = "{folder}/data"
http.listen = ["127.0.0.1:0"]
dns.listen = ["127.0.0.1:0"]
"""


class Instance:
    """An HTTP server that responds with its port. A request for /held sets `holds`, and gets its response when `let_go` is set."""

    def __init__(self, port=0, tls=None):
        self.holds, self.let_go = holds, let_go = threading.Event(), threading.Event()

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            wbufsize = -1  # Send each response in one piece: after half a response, no load balancer can retry the request.

            def do_GET(self):
                if self.path == "/held":
                    holds.set()
                    let_go.wait(HELD_SECONDS)
                body = str(self.server.server_port).encode()
                self.send_response(200)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", port), Handler)
        self.server.daemon_threads = True
        if tls:
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        self.server.handle_error = lambda *_: None  # A load balancer may close the connection.
        self.port = self.server.server_port
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def stop(self):
        self.server.shutdown()
        self.server.server_close()


class Load:
    """Clients that constantly send requests to a load balancer, each on a new connection. They remember failures and the highest latency."""

    def __init__(self, port, clients=4):
        self.port, self.failures, self.count, self.worst, self.is_over = port, [], 0, 0, False
        self.threads = [threading.Thread(target=self.run) for _ in range(clients)]

    def run(self):
        while not self.is_over:
            begin = time.monotonic()
            try:
                answer = fetch(self.port)
                if not answer.isdigit():
                    self.failures.append(answer)
            except (OSError, http.client.HTTPException) as error:
                self.failures.append(repr(error))
            self.count += 1
            self.worst = max(self.worst, time.monotonic() - begin)

    def wait_for_more(self):
        count = self.count
        wait_until("many more requests are answered", lambda: self.count > count + 100)

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.is_over = True
        for thread in self.threads:
            thread.join()


def fetch(port, path="/", timeout=10):
    """Returns the body of a response with status 200, or else the status line."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=timeout)
    with contextlib.closing(connection):
        connection.request("GET", path, headers={"Connection": "close"})
        reply = connection.getresponse()
        body = reply.read().decode()
        return body if reply.status == 200 else f"{reply.status} {reply.reason}"


class SinkTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="roster-sinks-"))
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        self.port = free_port()

    def run_daemon(self, *command):
        with open(self.folder / "daemon.log", "wb") as log:
            daemon = subprocess.Popen(command, stdout=log, stderr=log)

        def end():
            daemon.terminate()
            daemon.wait(20)
        self.addCleanup(end)
        return daemon

    def start_agent(self, sinks, core='coord.listen = ["127.0.0.1:0"]'):
        config = self.folder / "roster.toml"
        config.write_text(f"{AGENT.format(folder=self.folder)}{core}\n{sinks}")
        self.agent = Agent(config=config)
        self.addCleanup(self.agent.stop)
        self.agent.start()
        return self.agent

    def register(self, *instances, service="web", **more):
        for instance in instances:
            self.agent.put("/v1/agent/service/register",
                           {"Name": service, "ID": f"{service}-{instance.port}", "Address": "127.0.0.1", "Port": instance.port, **more})

    def deregister(self, *instances):
        for instance in instances:
            self.agent.put(f"/v1/agent/service/deregister/web-{instance.port}")

    def instances(self, count):
        started = [Instance() for _ in range(count)]
        for instance in started:
            self.addCleanup(instance.stop)
        return started

    def run_instance(self):
        """Starts an instance in its own process. Returns the process and its port."""
        program = "import sinks_test, threading; print(sinks_test.Instance().port, flush=True); threading.Event().wait()"
        process = subprocess.Popen([sys.executable, "-c", program], stdout=subprocess.PIPE, text=True, cwd=pathlib.Path(__file__).parent)
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.wait, 10)
        self.addCleanup(process.kill)
        return process, int(process.stdout.readline())

    def hold_request(self, *instances):
        """Sends a request through the balancer, which one of the instances holds until it is let go. Returns its future."""
        client = self.enterContext(concurrent.futures.ThreadPoolExecutor(1))
        for instance in instances:
            self.addCleanup(instance.let_go.set)
        request = client.submit(fetch, self.port, "/held", HELD_SECONDS)
        wait_until("an instance has the request", lambda: any(instance.holds.is_set() for instance in instances))
        return request

    def drain(self, host, port, wait):
        """Runs `roster drain --wait` on the host. Returns its exit code and output."""
        done = subprocess.run([BINARY, "drain", f"web-{port}", "--wait", wait, "--http-addr", f"http://127.0.0.1:{host.http_port}"],
                              capture_output=True, text=True, timeout=60)
        return done.returncode, done.stdout + done.stderr

    def sink(self, name="edge"):
        return next(sink for sink in self.agent.get("/v1/roster/sinks").json() if sink["Name"] == name)

    def expect_failure_until_mended(self, undo, mend):
        """The sink fails for a change. It goes on failing when that is undone, until its reload is mended."""
        def failures():
            return int(re.search(r'roster_sink_failures_total{sink="edge"} (\d+)', self.agent.get("/metrics").body.decode())[1])

        def has_failed_again():
            self.agent.put("/v1/agent/reload")  # The sink tries at once.
            self.assertNotEqual(self.sink()["Error"], "")
            return failures() >= before + 2

        wait_until("the sink has an error", lambda: self.sink()["Error"], 30)
        undo()
        before = failures()
        wait_until("the sink has failed with the old list", has_failed_again, 60, every=0.3)
        mend()
        wait_until("the sink works", lambda: self.agent.put("/v1/agent/reload") and not self.sink()["Error"], 30, every=0.3)

    def answering(self, tries=12):
        """Returns the instances that respond through the load balancer."""
        return {fetch(self.port) for _ in range(tries)}

    def expect_answers(self, *instances):
        wanted = {str(instance.port) for instance in instances}

        def all_answer():
            with contextlib.suppress(OSError):  # The load balancer may still be starting.
                return self.answering() == wanted
        wait_until(f"{wanted} answer", all_answer, 30, every=0.1)


class Nginx(SinkTest):
    def setUp(self):
        super().setUp()
        self.template = self.folder / "upstreams.mustache"
        shutil.copy(ROOT / "packaging/templates/nginx.mustache", self.template)
        (self.folder / "upstreams.conf").write_text("upstream web { server 127.0.0.1:1 down; }\n")
        (self.folder / "nginx.conf").write_text(f"""
            daemon off; pid {self.folder}/pid; error_log stderr;
            events {{}}
            http {{
                access_log off;
                include {self.folder}/upstreams.conf;
                server {{ listen 127.0.0.1:{self.port}; location / {{ proxy_pass http://web; }} }}
            }}""")
        self.nginx = self.run_daemon("nginx", "-c", str(self.folder / "nginx.conf"))
        wait_until("nginx runs", lambda: (self.folder / "pid").exists() and (self.folder / "pid").read_text())
        self.start_agent(self.sink_table())

    def sink_table(self, pid_file=True, validate=True, reload=None):
        test = f"echo 'events {{}} http {{ include {{candidate}}; }}' > {self.folder}/t; nginx -t -q -c {self.folder}/t -g 'pid {self.folder}/t.pid;'"
        return f"""
            [[sink]]
            name = "edge"
            kind = "template"
            services = ["web"]
            template = "{self.template}"
            into = "{self.folder}/upstreams.conf"
            {f'validate = "{test}"' if validate else ""}
            reload = "{reload or f'kill -HUP $(cat {self.folder}/pid)'}"
            {f'pid_file = "{self.folder}/pid"' if pid_file else ""}
            wait_max = "500ms"
            timeout = "5s"
            """

    def register_copies(self, instance, count):
        """Registers this number of instances, all with the same address."""
        for number in range(count):
            self.agent.put("/v1/agent/service/register",
                           {"Name": "web", "ID": f"copy-{number}", "Address": "127.0.0.1", "Port": instance.port})

    def expect_state(self, state):
        def listed():
            done = subprocess.run([BINARY, "sinks", "--http-addr", f"http://127.0.0.1:{self.agent.http_port}"], capture_output=True, text=True)
            return done.stdout.splitlines()[1].split()[3] == state
        wait_until(f"the sink is {state}", listed, 30)

    def test_hundreds_of_instances_fit_into_nginx_shared_memory(self):
        first, second = self.instances(2)
        self.register(first)
        self.expect_answers(first)

        self.register_copies(second, 300)
        self.deregister(first)

        self.expect_answers(second)
        self.expect_state("live")

    def test_a_file_that_nginx_rejects_after_a_reload_is_reported(self):
        """The reload itself succeeds, because it only sends a signal."""
        self.agent.stop()
        self.template.write_text(self.template.read_text().replace("{{nginx_zone}}", "64k"))
        self.start_agent(self.sink_table(validate=False))
        first, second = self.instances(2)
        self.register(first)
        self.expect_answers(first)
        self.expect_state("live")

        self.register_copies(second, 100)

        wait_until("the sink has an error", lambda: self.sink()["Error"], 30)
        self.assertLessEqual(self.answering(), {str(first.port), str(second.port)})
        shutil.copy(ROOT / "packaging/templates/nginx.mustache", self.template)
        self.expect_state("live")

    def test_it_fails_until_nginx_accepts_a_reload_although_the_old_list_is_back(self):
        self.agent.stop()
        self.start_agent(self.sink_table(validate=False))
        first, second = self.instances(2)
        self.register(first)
        self.expect_answers(first)
        self.expect_state("live")
        config = self.folder / "nginx.conf"
        good = config.read_text()
        config.write_text(good + "no_such_directive;")
        self.register(second)

        self.expect_failure_until_mended(lambda: self.deregister(second), lambda: config.write_text(good))

    def test_nginx_s_reload_needs_no_pid_file_to_report_a_rejected_file(self):
        """Only the running nginx finds out that a port is in use."""
        self.agent.stop()
        self.start_agent(self.sink_table(pid_file=False, validate=False, reload=f"nginx -c {self.folder}/nginx.conf -s reload"))
        first, second = self.instances(2)
        self.register(first)
        self.expect_answers(first)
        self.expect_state("live")
        good = self.template.read_text()

        self.template.write_text(good + f"server {{ listen 127.0.0.1:{second.port}; }}\n")

        wait_until("the sink has an error", lambda: "no new workers" in self.sink()["Error"], 30)
        wait_until("the last good file is back", lambda: "listen" not in (self.folder / "upstreams.conf").read_text(), 30)
        self.assertEqual(self.answering(), {str(first.port)})
        self.template.write_text(good)
        self.register(second)
        self.expect_answers(first, second)
        self.expect_state("live")

    def test_an_agent_whose_clock_has_stepped_by_a_day_knows_that_nginx_has_read_the_file(self):
        library = self.folder / "clock.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, ROOT / "tests/system/wrong_clock.c"], check=True)
        reloads = self.folder / "reloads"
        self.agent.stop()
        self.start_agent(self.sink_table(reload=f"echo >> {reloads}; kill -HUP $(cat {self.folder}/pid)"))
        first, = self.instances(1)
        self.register(first)
        self.expect_answers(first)
        self.expect_state("live")
        before = reloads.read_text()

        for ahead in -86400, 86400:
            self.agent.terminate()
            self.agent.env.update({"LD_PRELOAD": str(library), "CLOCK_AHEAD": str(ahead)})
            self.agent.start()
            self.expect_state("live")
            self.assertEqual(reloads.read_text(), before)

    def test_without_a_pid_file_the_state_is_only_written(self):
        self.agent.stop()
        self.start_agent(self.sink_table(pid_file=False))
        first, = self.instances(1)
        self.register(first)
        self.expect_answers(first)

        self.expect_state("written")
        self.assertIn("pid_file", self.sink()["Note"])

    def test_nginx_starts_with_a_file_that_was_first_written_while_it_was_down(self):
        self.nginx.terminate()
        self.nginx.wait(20)
        first, = self.instances(1)
        for pid_file in (True, False):
            self.agent.stop()
            (self.folder / "upstreams.conf").unlink()
            self.start_agent(self.sink_table(pid_file=pid_file))
            self.register(first)
            wait_until("the reload has failed, and the file has the instance",
                       lambda: self.sink()["Error"] and f":{first.port}" in (self.folder / "upstreams.conf").read_text(), 30)

            nginx = self.run_daemon("nginx", "-c", str(self.folder / "nginx.conf"))

            self.expect_answers(first)
            wait_until("the sink has no error", lambda: not self.sink()["Error"], 30)
            nginx.terminate()
            nginx.wait(20)

    def test_a_starting_agent_notices_that_nginx_has_an_old_file(self):
        first, second = self.instances(2)
        self.register(first, second)
        self.expect_answers(first, second)
        self.expect_state("live")
        self.agent.stop()
        good = (self.folder / "upstreams.conf").read_text()
        (self.folder / "upstreams.conf").write_text("upstream web { server 127.0.0.1:1 down; }")
        os.kill(int((self.folder / "pid").read_text()), signal.SIGHUP)
        wait_until("nginx has no instance", lambda: fetch(self.port).startswith("502"))
        (self.folder / "upstreams.conf").write_text(good)

        self.agent.start()

        self.expect_answers(first, second)
        self.expect_state("live")

    def test_scaling_a_service_loses_no_request(self):
        first, second, third = self.instances(3)
        self.register(first)
        self.expect_answers(first)

        with Load(self.port) as load:
            load.wait_for_more()
            self.register(second, third)
            self.expect_answers(first, second, third)
            self.deregister(first)
            self.expect_answers(second, third)
            load.wait_for_more()

        self.assertEqual(load.failures, [])

    def test_an_instance_can_be_killed_after_its_drain(self):
        process, port = self.run_instance()
        second, = self.instances(1)
        self.agent.put("/v1/agent/service/register", {"Name": "web", "ID": f"web-{port}", "Address": "127.0.0.1", "Port": port})
        self.register(second)
        wait_until("both answer", lambda: self.answering() == {str(port), str(second.port)})

        with Load(self.port) as load:
            self.assertEqual(self.drain(self.agent, port, "30s")[0], 0)
            process.kill()
            load.wait_for_more()

        self.assertEqual(load.failures, [])

    def test_a_drain_waits_for_the_processes_from_before_the_reload(self):
        first, second = self.instances(2)
        self.register(first)
        self.expect_answers(first)
        request = self.hold_request(first)
        self.register(second)

        code, said = self.drain(self.agent, first.port, "5s")
        self.assertFalse(request.done())
        self.assertEqual(code, 75, said)
        self.assertIn('sink "edge"', said)
        first.let_go.set()
        self.assertEqual(self.drain(self.agent, first.port, "30s")[0], 0)
        self.assertEqual(request.result(), str(first.port))

    def test_a_reload_fails_for_a_malformed_or_missing_template(self):
        def reload():
            done = subprocess.run([BINARY, "reload", "--http-addr", f"http://127.0.0.1:{self.agent.http_port}"], capture_output=True, text=True)
            return done.returncode, f"{self.template}:" in done.stderr

        self.assertEqual(reload(), (0, False))
        self.template.write_text("{{#services}}")
        self.assertEqual(reload(), (1, True))
        self.template.unlink()
        self.assertEqual(reload(), (1, True))

    def test_a_broken_template_does_not_replace_the_last_valid_file(self):
        first, second = self.instances(2)
        self.register(first)
        self.expect_answers(first)

        for broken, word in ("{{#services}}{{nmae}}{{/services}}", '"nmae"'), ("upstream {", "valid"):
            self.template.write_text(broken)
            wait_until(f"the error has {word}", lambda word=word: word in self.sink()["Error"])
            self.assertEqual(self.answering(), {str(first.port)})

        shutil.copy(ROOT / "packaging/templates/nginx.mustache", self.template)
        self.register(second)
        self.expect_answers(first, second)
        wait_until("the error is gone", lambda: self.sink()["Error"] == "")

    def test_a_manually_edited_file_is_written_again(self):
        first, = self.instances(1)
        self.register(first)
        self.expect_answers(first)
        good = (self.folder / "upstreams.conf").read_text()

        (self.folder / "upstreams.conf").write_text("upstream web { server 127.0.0.1:1; }")

        wait_until("the file is back", lambda: (self.folder / "upstreams.conf").read_text() == good)
        wait_until("it is counted", lambda: b'roster_sink_overwrites_total{sink="edge"} 1' in self.agent.get("/metrics").body)


class Envoy(SinkTest):
    @classmethod
    def setUpClass(cls):
        needs.unpacked("envoy")

    def test_changing_a_service_loses_no_request(self):
        second = self.expect_no_lost_request(self.follow_by_asking())
        self.agent.kill()
        self.expect_answers(second)

    def follow_by_asking(self):
        """Returns Envoy's configuration for this test."""
        self.start_agent("")
        example = (ROOT / "examples/envoy.yaml").read_text()
        for port, free in (8080, self.port), (8500, self.agent.http_port):
            self.assertEqual(example.count(f"port_value: {port}}}"), 1)
            example = example.replace(f"port_value: {port}}}", f"port_value: {free}}}")
        (self.folder / "envoy.yaml").write_text(example)
        return self.folder / "envoy.yaml"

    def test_changing_a_service_through_a_file_loses_no_request(self):
        self.expect_no_lost_request(self.follow_by_file())

    def follow_by_file(self, services="web"):
        endpoints = self.folder / "eds"
        endpoints.mkdir()
        (endpoints / "web.json").write_text('{"resources": []}')
        (self.folder / "envoy.json").write_text(json.dumps(self.bootstrap(endpoints)))
        self.start_agent(f"""
            [[sink]]
            name = "edge"
            kind = "template"
            services = ["{services}"]
            template = "{ROOT}/packaging/templates/envoy.mustache"
            into = "{endpoints}/web.json"
            wait_min = "0s"
            wait_max = "0s"
            """)
        return self.folder / "envoy.json"

    def run_envoy(self, bootstrap):
        return self.run_daemon(str(ENVOY), "-c", str(bootstrap), "--concurrency", "1", "--use-dynamic-base-id")

    def test_another_spelling_joins_the_cluster_through_a_file(self):
        self.expect_one_cluster(self.follow_by_file("w*"))

    def test_another_spelling_joins_the_cluster_through_the_http_api(self):
        self.expect_one_cluster(self.follow_by_asking())

    def expect_one_cluster(self, bootstrap):
        first, second = self.instances(2)
        self.register(first)
        self.run_envoy(bootstrap)
        self.expect_answers(first)

        self.register(second, service="Web")

        self.expect_answers(first, second)

    def test_standby_and_draining_instances_work_through_a_file(self):
        self.expect_order(self.follow_by_file())

    def test_standby_and_draining_instances_work_through_the_http_api(self):
        self.expect_order(self.follow_by_asking())

    def expect_order(self, bootstrap):
        """Expects requests to go to the first instance, then to the standby instances, then nowhere. Pending requests are completed."""
        self.run_envoy(bootstrap)
        first, second, third = self.instances(3)
        self.register(first)
        for instance in second, third:
            self.agent.put("/v1/agent/service/register", {"Name": "web", "ID": f"web-{instance.port}", "Address": "127.0.0.1",
                                                          "Port": instance.port, "Meta": {"dns-priority": "2"}})
        self.expect_answers(first)
        self.agent.put(f"/v1/roster/drain/web-{first.port}")
        self.expect_answers(second, third)

        request = self.hold_request(second, third)
        for instance in second, third:
            self.agent.put(f"/v1/roster/drain/web-{instance.port}")
        wait_until("nobody is left", lambda: self.answering() == {"503 Service Unavailable"})
        for instance in second, third:
            instance.let_go.set()
        self.assertIn(request.result(), [str(second.port), str(third.port)])

    def expect_no_lost_request(self, bootstrap):
        """Replaces an instance with another one under load. Returns the new one."""
        self.run_envoy(bootstrap)
        first, second = self.instances(2)
        self.register(first)
        self.expect_answers(first)

        with Load(self.port) as load:
            self.register(second)
            self.expect_answers(first, second)
            self.assertEqual(self.drain(self.agent, first.port, "30s")[0], 0)
            self.assertEqual(self.answering(), {str(second.port)})
            self.deregister(first)
            self.expect_answers(second)

        self.assertEqual(load.failures, [])
        return second

    def bootstrap(self, endpoints):
        def typed(kind, **fields):
            return {"@type": f"type.googleapis.com/envoy.extensions.filters.{kind}", **fields}

        routes = [{"match": {"prefix": "/"}, "route": {"cluster": "web"}}]
        router = {"name": "router", "typed_config": typed("http.router.v3.Router")}
        manager = typed("network.http_connection_manager.v3.HttpConnectionManager", stat_prefix="web", http_filters=[router],
                        route_config={"virtual_hosts": [{"name": "all", "domains": ["*"], "routes": routes}]})
        files = {"path": f"{endpoints}/web.json", "watched_directory": {"path": str(endpoints)}}
        return {"node": {"id": "test", "cluster": "test"}, "static_resources": {
            "listeners": [{"address": {"socket_address": {"address": "127.0.0.1", "port_value": self.port}},
                           "filter_chains": [{"filters": [{"name": "http", "typed_config": manager}]}]}],
            "clusters": [{"name": "web", "type": "EDS", "connect_timeout": "1s",
                          "eds_cluster_config": {"eds_config": {"resource_api_version": "V3", "path_config_source": files}}}]}}


class Rendering(SinkTest):
    def test_a_diff_shows_what_would_change_and_changes_nothing(self):
        template, into = self.folder / "ports.mustache", self.folder / "ports"
        template.write_text("{{#services}}{{#instances}}{{endpoint}}\n{{/instances}}{{/services}}")
        self.start_agent(f"""
            [[sink]]
            name = "edge"
            kind = "template"
            services = ["web"]
            template = "{template}"
            into = "{into}"
            """)
        instance, = self.instances(1)
        self.register(instance)
        written = f"127.0.0.1:{instance.port}\n"
        wait_until("the file has the instance", lambda: into.exists() and into.read_text() == written)

        def render(*flags):
            return subprocess.run([BINARY, "sinks", "render", "edge", *flags, "--http-addr", f"http://127.0.0.1:{self.agent.http_port}"],
                                  capture_output=True, text=True, timeout=60, check=True).stdout

        self.assertEqual((render(), render("--diff")), (written, ""))
        old, _, _, *changes = render("--diff", "--with", "web=0").splitlines(keepends=True)
        self.assertEqual((old, changes), (f"--- {into}\n", [f"-{written}"]))
        self.assertEqual(into.read_text(), written)


class BrokenReload(SinkTest):
    def break_reload(self, keys):
        """Starts a sink whose program fails for its second instance, and returns that."""
        self.broken, told = self.folder / "broken", self.folder / "told"
        self.table = '[[sink]]\nname = "edge"\nservices = ["web"]\nwait_min = "0s"\nwait_max = "0s"\n' + keys.format(f"test ! -e {self.broken} && touch {told}")
        self.start_agent(self.table)
        first, second = self.instances(2)
        self.register(first)
        wait_until("the sink has the instance", lambda: told.exists() and not self.sink()["Unknown"] and self.sink()["Live"] == self.sink()["Wanted"])
        self.broken.touch()
        self.register(second)
        return second

    def break_template(self):
        (self.folder / "template").write_text("{{#services}}{{#instances}}{{endpoint}}\n{{/instances}}{{/services}}")
        return self.break_reload(f'kind = "template"\ntemplate = "{self.folder}/template"\ninto = "{self.folder}/ports"\nreload = "{{}}"\n')

    def test_a_template_fails_until_a_reload_succeeds(self):
        second = self.break_template()
        self.expect_failure_until_mended(lambda: self.deregister(second), self.broken.unlink)

    def test_a_template_still_fails_after_a_restart_of_the_agent(self):
        second = self.break_template()
        wait_until("the sink has an error", lambda: self.sink()["Error"])
        self.deregister(second)
        self.agent.terminate()
        self.start_agent(self.table)
        self.expect_failure_until_mended(lambda: None, self.broken.unlink)

    def test_a_program_fails_until_it_succeeds(self):
        second = self.break_reload('kind = "exec"\ncommand = "{}"\n')
        self.expect_failure_until_mended(lambda: self.deregister(second), self.broken.unlink)


class HaproxyMap(SinkTest):
    def test_another_spelling_leaves_the_name_with_its_backend(self):
        first, second = self.instances(2)
        names = self.folder / "roster.map"
        self.start_agent(f"""
            [[sink]]
            name = "edge"
            kind = "template"
            services = ["w*"]
            template = "{ROOT}/packaging/templates/haproxy-map.mustache"
            into = "{names}"
            wait_min = "0s"
            wait_max = "0s"
            """)
        (self.folder / "haproxy.cfg").write_text(f"""
            defaults
                mode http
                timeout connect 2s
                timeout client 10s
                timeout server 10s
            frontend edge
                bind 127.0.0.1:{self.port}
                http-request set-header Host web.example
                use_backend %[req.hdr(host),field(1,.),lower,map({names},none)]
            backend web
                server first 127.0.0.1:{first.port}
            """.rstrip(" "))
        self.register(first)
        wait_until("the map has the service", lambda: names.exists() and "\nweb " in names.read_text())

        self.register(second, service="Web")
        self.register(second, service="www")
        wait_until("the map has what was registered after it", lambda: "\nwww " in names.read_text())

        self.run_daemon("haproxy", "-db", "-f", str(self.folder / "haproxy.cfg"))
        self.expect_answers(first)


class Haproxy(SinkTest):
    def setUp(self):
        super().setUp()
        self.into = self.folder / "roster.cfg"
        self.into.write_text("backend web\n")
        self.socket = self.folder / "admin.sock"
        (self.folder / "haproxy.cfg").write_text(f"""
global
    stats socket {self.socket} level admin
    hard-stop-after {HELD_SECONDS}s
defaults
    mode http
    timeout connect 2s
    timeout client {HELD_SECONDS}s
    timeout server {HELD_SECONDS}s
frontend web
    bind 127.0.0.1:{self.port}
    default_backend web
""")
        self.files = ["-f", str(self.folder / "haproxy.cfg"), "-f", str(self.into)]
        self.haproxy = self.run_haproxy()
        self.start_agent(self.sink_table())

    def start_agent(self, sinks, **options):
        """Waits until HAProxy was reloaded for the new lines in its file."""
        agent = super().start_agent(sinks, **options)
        wait_until("HAProxy has read its file", lambda: self.sink()["Confirmed"] or self.sink()["Error"], 30)
        return agent

    def run_haproxy(self):
        haproxy = self.run_daemon("haproxy", "-W", "-db", *self.files)
        wait_until("HAProxy answers", lambda: self.socket.exists() and self.ask("show info"))
        return haproxy

    def sink_table(self, services='"web"', server="check inter 200ms", backend=()):
        return f"""
            [[sink]]
            name = "edge"
            kind = "haproxy"
            services = [{services}]
            socket = "{self.socket}"
            into = "{self.into}"
            validate = ["haproxy", "-c", "-f", "{self.folder}/haproxy.cfg", "-f", "{{candidate}}"]
            reload = ["kill", "-USR2", "{self.haproxy.pid}"]
            {"" if server is None else f'server = "{server}"'}
            backend = {json.dumps(backend)}
            """

    def ask(self, command):
        with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as client:
            client.connect(str(self.socket))
            client.sendall(f"{command}\n".encode())
            return client.makefile().read()
        return ""

    def rows(self, backend="web"):
        """Returns HAProxy's servers and their fields, including those in maintenance."""
        rows = [line.split() for line in self.ask(f"show servers state {backend}").splitlines() if " " in line]
        return {row[3]: row for row in rows if row[1] == backend}

    def servers(self, backend="web"):
        """Returns the servers in use, with their weights."""
        return {name: int(row[7]) for name, row in self.rows(backend).items() if not int(row[6]) & 1}

    def statistic(self, server, name):
        lines = self.ask("show stat").lstrip("# ").splitlines()
        return next((row[name] for row in csv.DictReader(lines) if row["svname"] == server), None)

    def worker(self):
        found = re.search(r"^Pid: (\d+)", self.ask("show info"), re.M)
        return found and found[1]

    def reload_haproxy(self):
        """Reloads HAProxy. Sends several signals, because it can miss one while it starts."""
        worker, sent = self.worker(), 0.0

        def is_replaced():
            nonlocal sent
            if self.worker() not in (None, worker):
                return True
            if time.monotonic() > sent + 5:
                self.haproxy.send_signal(signal.SIGUSR2)
                sent = time.monotonic()
            return False

        wait_until("a new worker serves", is_replaced, 60)

    def name(self, instance):
        return f"web-{instance.port}.{self.agent.node}"

    def expect_servers(self, *instances, patience=15):
        wanted = {self.name(instance) for instance in instances}
        wait_until(f"HAProxy has {wanted}", lambda: set(self.servers()) == wanted, patience)

    def test_scaling_a_service_loses_no_request(self):
        first, second, third = self.instances(3)
        self.register(first)
        self.expect_answers(first)

        with Load(self.port) as load:
            load.wait_for_more()
            self.register(second, third)
            self.expect_answers(first, second, third)
            self.deregister(first)
            self.expect_servers(second, third)
            load.wait_for_more()

        self.assertEqual(load.failures, [])

    def test_haproxy_survives_the_removal_of_a_server_with_pending_retries(self):
        self.agent.stop()
        self.start_agent(self.sink_table(server="", backend=["no option redispatch"]))
        process, port = self.run_instance()
        second, = self.instances(1)
        self.agent.put("/v1/agent/service/register", {"Name": "web", "ID": f"web-{port}", "Address": "127.0.0.1", "Port": port})
        self.register(second)
        wait_until("both answer", lambda: self.answering() == {str(port), str(second.port)})
        name, worker = f"web-{port}.{self.agent.node}", self.worker()

        with Load(self.port):
            process.kill()
            wait_until("requests wait for a retry", lambda: int(self.statistic(name, "wretr")) > 0)
            self.agent.put(f"/v1/agent/service/deregister/web-{port}")
            self.expect_servers(second)
            retries = int(self.statistic(name, "wretr"))
            wait_until("they are retried", lambda: int(self.statistic(name, "wretr")) > retries)

        self.assertEqual(self.worker(), worker)
        self.assertIn(name, self.rows())

    def test_a_server_that_comes_back_is_used_again(self):
        first, second = self.instances(2)
        self.register(first, second)
        self.expect_answers(first, second)

        self.deregister(first)
        self.expect_servers(second)
        self.expect_answers(second)
        self.assertEqual(self.statistic(self.name(first), "status"), "MAINT")
        served = int(self.statistic(self.name(first), "stot"))
        self.register(first)

        self.expect_answers(first, second)
        self.assertGreater(int(self.statistic(self.name(first), "stot")), served)

    def test_a_large_backend_follows_single_changes(self):
        def put(number, port):
            self.agent.put("/v1/agent/service/register", {"Name": "web", "ID": f"web-{number}", "Address": "127.0.0.1", "Port": port})

        def expect(ports):
            wanted = {f"web-{number}.{self.agent.node}": str(port) for number, port in ports.items()}
            wait_until("HAProxy has them", lambda: {name: row[18] for name, row in self.rows().items() if not int(row[6]) & 1} == wanted)

        first, second = (instance.port for instance in self.instances(2))
        ports = dict.fromkeys(range(60), first)
        for number in ports:
            put(number, first)
        expect(ports)
        worker = self.worker()

        for number, port in (7, None), (60, first), (7, second), (8, second), (60, None), (60, first), (9, None):
            if port is None:
                self.agent.put(f"/v1/agent/service/deregister/web-{number}")
                del ports[number]
            else:
                put(number, port)
                ports[number] = port
            expect(ports)

        self.assertEqual((self.worker(), self.sink()["Error"]), (worker, ""))

    def test_the_sessions_of_a_server_that_leaves_a_large_backend_show_with_the_change(self):
        first, second = self.instances(2)
        self.register(first)
        self.expect_answers(first)
        request = self.hold_request(first)
        for number in range(60):
            self.agent.put("/v1/agent/service/register", {"Name": "web", "ID": f"web-{number}", "Address": "127.0.0.1", "Port": second.port})
        wait_until("HAProxy has them", lambda: len(self.rows()) == 61)
        wait_until("the sink is live", lambda: (sink := self.sink())["Live"] == sink["Wanted"])
        before = self.sink()["Live"]

        self.deregister(first)

        sink = wait_until("the change is live", lambda: (sink := self.sink())["Live"] > before and sink)
        self.assertEqual(sink["Leaving"], {f"web/{self.name(first)}": 1})
        first.let_go.set()
        self.assertEqual(request.result(), str(first.port))

    def test_an_instance_that_registers_too_early_loses_no_request(self):
        self.agent.stop()
        self.start_agent(self.sink_table(server=""))  # With a check, HAProxy would not use the instance yet.
        first, = self.instances(1)
        self.register(first)
        self.expect_answers(first)
        wait_until("the file has it", lambda: self.name(first) in self.into.read_text())
        self.reload_haproxy()
        port = free_port()

        with Load(self.port) as load:
            self.agent.put("/v1/agent/service/register", {"Name": "web", "ID": f"web-{port}", "Address": "127.0.0.1", "Port": port})
            wait_until("it is tried", lambda: int(self.statistic(f"web-{port}.{self.agent.node}", "wredis") or 0) > 0)
            late = Instance(port)
            self.addCleanup(late.stop)
            self.expect_answers(first, late)

        self.assertEqual(load.failures, [])

    def test_haproxy_checks_servers_by_default(self):
        self.agent.stop()
        self.start_agent(self.sink_table(server=None))
        process, port = self.run_instance()
        self.agent.put("/v1/agent/service/register", {"Name": "web", "ID": f"web-{port}", "Address": "127.0.0.1", "Port": port,
                                                      "Meta": UNWATCHED})
        wait_until("it answers", lambda: self.answering() == {str(port)})

        process.kill()

        wait_until("HAProxy has noticed", lambda: self.statistic(f"web-{port}.{self.agent.node}", "status") == "DOWN")

    def test_a_draining_instance_stays_but_gets_no_new_requests(self):
        first, second = self.instances(2)
        self.register(first, second)
        self.expect_answers(first, second)

        self.agent.put(f"/v1/roster/drain/web-{first.port}")
        self.expect_answers(second)
        self.assertEqual(self.servers()[self.name(first)], 0)

        self.assertEqual(self.agent.request("DELETE", f"/v1/roster/drain/web-{first.port}").status, 200)
        self.expect_answers(first, second)

    def test_an_instance_of_another_host_can_be_killed_after_its_drain(self):
        with Agent("--node", "other", connect=self.agent.coord) as other:
            ports = {}
            for process, port in (self.run_instance() for _ in range(3)):
                ports[port] = process
                other.put("/v1/agent/service/register", {"Name": "web", "ID": f"web-{port}", "Address": "127.0.0.1", "Port": port})
            wait_until("all answer", lambda: set(self.servers()) == {f"web-{port}.other" for port in ports} and self.answering() == set(map(str, ports)))

            with Load(self.port) as load:
                for port in list(ports)[:2]:
                    self.assertEqual(self.drain(other, port, "30s")[0], 0)
                    ports[port].kill()
                    load.wait_for_more()

            self.assertEqual(load.failures, [])

    def start_with_retries(self, **options):
        """As docs/balancers.md recommends HAProxy."""
        self.agent.stop()
        self.start_agent(self.sink_table(server=None, backend=REPEAT_GET), **options)

    def test_a_killed_instance_loses_no_request(self):
        self.start_with_retries()
        (process, port), (_, other) = self.run_instance(), self.run_instance()
        for one in (port, other):
            self.agent.put("/v1/agent/service/register", {
                "Name": "web", "ID": f"web-{one}", "Address": "127.0.0.1", "Port": one, "Check": {"TCP": f"127.0.0.1:{one}", "Interval": "1s"}})
        wait_until("both answer", lambda: self.answering() == {str(port), str(other)})

        with Load(self.port) as load:
            process.kill()
            wait_until("it is out", lambda: set(self.servers()) == {f"web-{other}.{self.agent.node}"})

        self.assertEqual(load.failures, [])

    def lose_power(self, count, lost):
        """Starts hosts with one instance each, and kills some of them at once under load. Returns the clients' results."""
        hosts = []
        for number in range(count):
            host = Agent("--node", f"host{number}", connect=self.agent.coord)
            self.addCleanup(host.stop)
            process, port = self.run_instance()
            host.start().put("/v1/agent/service/register", {"Name": "web", "ID": "web", "Address": "127.0.0.1", "Port": port})
            hosts.append((host, process))
        wait_until("all answer", lambda: len(self.answering(4 * count)) == count, 30)

        with Load(self.port) as load:
            for host, process in hosts[:lost]:
                host.process.kill()
                process.kill()
            wait_until("they are out", lambda: set(self.servers()) == {f"web.host{number}" for number in range(lost, count)}, 30)
        return load

    def test_a_power_loss_of_three_of_eight_hosts_loses_few_requests(self):
        """HAProxy retries a request three times. On a busy machine, all retries may go to dead servers that it has not checked yet."""
        self.start_with_retries()
        load = self.lose_power(8, 3)
        self.assertLess(len(load.failures), max(3, load.count / 100), load.failures)

    def test_all_servers_stay_without_the_core(self):
        port = free_port()
        core = Agent("--node", "core", "--coord-listen", f"127.0.0.1:{port}", connect=None)
        self.addCleanup(core.stop)
        core.start()
        self.agent.stop()
        self.start_agent(self.sink_table(), core=f'coord.connect = "127.0.0.1:{port}"')
        first, second, third = self.instances(3)
        self.register(first, second)
        self.expect_answers(first, second)

        with Load(self.port) as load:
            core.kill()
            wait_until("it is missed", lambda: self.agent.get("/v1/status/leader").body == b'""')
            self.assertEqual(self.answering(), {str(first.port), str(second.port)})
            core.start()
            wait_until("the agent has found it", lambda: self.agent.get("/v1/status/leader").body != b'""')
            self.register(third)
            self.expect_answers(first, second, third)

        self.assertEqual(load.failures, [])

    def test_a_drain_waits_for_the_last_session_on_every_balancer(self):
        first, second = self.instances(2)
        with Agent("--node", "other", connect=self.agent.coord) as other:
            other.put("/v1/agent/service/register", {"Name": "web", "ID": f"web-{first.port}", "Address": "127.0.0.1", "Port": first.port})
            self.expect_answers(first)
            request = self.hold_request(first)
            self.register(second)

            code, said = self.drain(other, first.port, "5s")
            self.assertEqual(code, 75, said)
            self.assertIn(f'sink "edge" on host "{self.agent.node}"', said)
            first.let_go.set()
            self.assertEqual(self.drain(other, first.port, "30s")[0], 0)
            self.assertEqual(request.result(), str(first.port))

    def test_haproxy_has_the_same_servers_after_a_reload_and_a_restart(self):
        first, second = self.instances(2)
        self.register(first, second)
        self.expect_servers(first, second)
        wait_until("the file has both", lambda: self.into.read_text().count("    server ") == 2)

        self.reload_haproxy()
        self.expect_answers(first, second)
        self.haproxy.terminate()
        self.haproxy.wait(20)
        wait_until("the sink has an error", lambda: self.sink()["Error"])
        self.deregister(first)
        self.haproxy = self.run_haproxy()

        self.expect_servers(second)
        wait_until("the sink works again", lambda: self.sink()["Error"] == "")

    def test_a_killed_agent_does_not_remove_servers(self):
        first, second = self.instances(2)
        self.register(first, second)
        self.expect_answers(first, second)

        with Load(self.port) as load:
            self.agent.kill()
            self.agent.start()
            wait_until("the sink is live again", lambda: self.sink()["Live"])

        self.assertEqual(load.failures, [])
        self.expect_servers(first, second)

    def test_servers_lost_in_a_reload_are_added_again(self):
        first, second = self.instances(2)
        self.register(first, second)
        self.expect_servers(first, second)

        self.ask(f"set server web/{self.name(first)} state maint; del server web/{self.name(first)}")

        self.expect_servers(first, second)

    def test_a_changed_sink_takes_effect_when_the_agent_reloads(self):
        first, second = self.instances(2)
        self.register(first, second)
        self.expect_servers(first, second)

        config = self.folder / "roster.toml"
        config.write_text(config.read_text().replace('name = "edge"', 'name = "edge"\ntags = ["new"]'))
        self.agent.put("/v1/agent/reload")

        self.expect_servers()

    def test_a_new_backend_needs_one_reload(self):
        self.agent.stop()
        self.start_agent(self.sink_table('"web", "api"'))
        first, = self.instances(1)
        self.register(first, service="api")

        wait_until("HAProxy has the backend and its server", lambda: set(self.servers("api")) == {f"api-{first.port}.{self.agent.node}"})
        wait_until("the sink has no error", lambda: self.sink()["Error"] == "")

    def test_it_fails_until_a_reload_succeeds_although_it_lacks_nothing(self):
        broken = self.folder / "broken"
        table = self.sink_table(backend=["balance static-rr"])  # A new server needs a reload.
        self.agent.stop()
        self.start_agent(re.sub("reload = .*", f'reload = "test ! -e {broken} && kill -USR2 {self.haproxy.pid}"', table))
        first, = self.instances(1)
        self.assertEqual(self.sink()["Error"], "")
        broken.touch()
        self.register(first)

        self.expect_failure_until_mended(lambda: self.deregister(first), broken.unlink)

    def test_the_error_for_a_rejected_server_quotes_haproxy(self):
        self.agent.stop()
        self.start_agent(self.sink_table(server="no-such-keyword").replace("validate =", "#"))
        first, = self.instances(1)
        self.register(first)

        wait_until("the sink has HAProxy's error", lambda: "no-such-keyword" in self.sink()["Error"], 30)

    def test_changes_that_haproxy_rejects_at_run_time_cause_a_reload(self):
        for lines in ["balance source"], ["balance static-rr"], ["balance uri", "hash-type map-based"], ["default-server tcp-ut 5s"]:
            with self.subTest(lines):
                self.agent.stop()
                self.start_agent(self.sink_table(backend=lines))
                instances = self.instances(2)
                for count in 1, 2:
                    self.register(*instances[:count])
                    self.expect_servers(*instances[:count], patience=30)
                wait_until("the sink has no error", lambda: self.sink()["Confirmed"] and not self.sink()["Error"], 30)
                self.deregister(*instances)
                self.expect_servers()

    def test_a_server_added_at_run_time_inherits_default_server(self):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=web",
                        "-keyout", self.folder / "key", "-out", self.folder / "certificate"], check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.folder / "certificate", self.folder / "key")
        config = self.folder / "haproxy.cfg"
        config.write_text(config.read_text().replace("frontend web", "    default-server ssl verify none init-addr none\nfrontend web"))
        self.reload_haproxy()
        self.agent.stop()
        self.start_agent(self.sink_table(server="", backend=["default-server check inter 200ms"]))
        worker = self.worker()
        first, second = (Instance(tls=tls) for _ in range(2))
        self.addCleanup(second.stop)
        self.register(first, second, Meta=UNWATCHED)
        self.expect_answers(first, second)

        first.stop()

        wait_until("HAProxy has noticed", lambda: self.statistic(self.name(first), "status") == "DOWN")
        self.assertEqual(self.worker(), worker)

    def test_an_agent_check_decides_on_the_weight_until_the_instance_drains(self):
        said = ["50%"]

        class Says(socketserver.BaseRequestHandler):
            def handle(self):
                with contextlib.suppress(OSError):  # HAProxy may close the connection.
                    self.request.sendall(f"{said[0]}\n".encode())

        says = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Says)
        self.addCleanup(says.server_close)  # after shutdown(): it joins threads, so no new one may be on its way
        threading.Thread(target=says.serve_forever, daemon=True).start()
        self.addCleanup(says.shutdown)
        self.agent.stop()
        self.start_agent(self.sink_table(server=f"agent-check agent-inter 100ms agent-port {says.server_address[1]}"))
        first, second = self.instances(2)
        self.register(first, second)
        wait_until("the agent is heard", lambda: self.servers().get(self.name(first)) == 128)

        self.agent.put(f"/v1/roster/drain/web-{first.port}")
        wait_until("it drains", lambda: self.servers()[self.name(first)] == 0)
        self.expect_answers(second)
        said[0] = "20%"
        self.agent.request("DELETE", f"/v1/roster/drain/web-{first.port}")
        wait_until("the agent is heard again", lambda: self.servers()[self.name(first)] == 51)

    def test_all_standby_instances_are_used_if_the_others_fail(self):
        process, port = self.run_instance()
        self.agent.put("/v1/agent/service/register", {"Name": "web", "ID": "first", "Address": "127.0.0.1", "Port": port, "Meta": UNWATCHED})
        second, third = self.instances(2)
        for instance in second, third:
            self.agent.put("/v1/agent/service/register", {"Name": "web", "ID": f"web-{instance.port}", "Address": "127.0.0.1",
                                                          "Port": instance.port, "Meta": {"dns-priority": "2"}})
        wait_until("all are there", lambda: len(self.servers()) == 3)
        self.assertEqual(self.answering(), {str(port)})

        process.kill()

        self.expect_answers(second, third)

    def test_a_drain_waits_for_sessions_of_the_process_before_a_reload(self):
        first, second = self.instances(2)
        self.register(first)
        self.expect_answers(first)
        request = self.hold_request(first)
        self.register(second)
        self.reload_haproxy()

        code, said = self.drain(self.agent, first.port, "3s")
        self.assertFalse(request.done())
        self.assertEqual(code, 75, said)
        self.assertIn('sink "edge"', said)
        first.let_go.set()
        self.assertEqual(self.drain(self.agent, first.port, "30s")[0], 0)
        self.assertEqual(request.result(), str(first.port))


if __name__ == "__main__":
    cases.main()
