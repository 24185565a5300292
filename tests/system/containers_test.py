#!/usr/bin/python3
"""Containers of the real Docker and Podman are services. The agent runs under its packaged units, and the root helper holds the socket."""

import itertools
import json
import subprocess
import unittest
import urllib.parse

import cases
import engines
import needs
import private_host
from container_hosts import ADDRESS, ROSTER, ContainerHost, await_equal
from roster import PATIENCE, wait_until

WEB = ("--publish=80", "--label=roster.name=web")
IDLE = "exec sleep 1d"
# Sends a line to a socket, and prints the reply.
ASK = """
import socket, sys
client = socket.socket(socket.AF_UNIX)
client.connect(sys.argv[1])
client.sendall(sys.argv[2].encode() + b"\\n")
print(client.makefile().read())
"""
COMPOSE = """
name: shop
x-app: &app {image: app, command: [sh, -c, "httpd -p 9000; exec httpd -f -p 80"], network_mode: bridge}
services:
  cart: {<<: *app, ports: ["9000", "80"], deploy: {replicas: 2}}
  worker: {<<: *app}
  hidden: {<<: *app, ports: ["80"], labels: {roster.ignore: "true"}}
"""


def labels(*pairs):
    return [f"--label={pair}" for pair in pairs]


class OnBothEngines:
    """The cases of a class share one host."""

    @classmethod
    def setUpClass(cls):
        cls.host = cls.enterClassContext(ContainerHost(cls.kind()))
        cls.engine = cls.host.engine

    def setUp(self):
        self.host.configure()
        await_equal("the services of the last case", self.host.services, set())
        self.addCleanup(self.host.remove_all)

    def start_web(self, name="web1", *options):
        container = self.host.start(name, *WEB, *options)
        wait_until(f"{name} passes", lambda: self.host.states("web").get(name) == "passing", 10)
        return container

    def await_cause(self, words):
        def has_cause():
            """Returns the lines if they lack it, so that a failure shows them."""
            lines = self.host.status()
            return any(line["Name"] == "web" and words in line["Why"] for line in lines) or lines
        await_equal("status has the cause", has_cause, True, 25)  # A line about flapping changes every 10 s.

    def await_critical(self, cause):
        def is_critical():
            check = self.host.check("web", "web1")
            return check.get("Status") == "critical" and cause in check["Output"]
        wait_until(f"web1 is critical, with {cause!r}", is_critical, 10)
        self.assertEqual(self.host.dns_ports("web"), set())

    def await_reading(self):
        """Returns when the agent has read the containers anew."""
        self.host.start("later", "--publish=80", "--label=roster.name=later")
        self.host.await_states("later", {"later": "passing"})

    def test_labels_make_a_service_with_the_published_port_until_the_container_is_removed(self):
        self.host.start("plain", "--publish=80")
        self.host.start("web1", *WEB, "--publish=81", *labels("roster.port=80", "roster.id=first", "roster.tags=blue,edge",
                                                              "roster.meta.version=1.2", "roster.check=/index.html", "roster.expect=2"))
        port = self.host.published("web1")
        self.host.await_endpoints("web", (ADDRESS, port))
        self.assertEqual((self.host.services(), self.host.dns_ports("web")), ({"web"}, {port}))
        self.assertEqual(self.host.fetch(f"{ADDRESS}:{port}"), "web1")
        entry = self.host.instances("web")["first"]
        self.assertEqual((entry["Service"]["Tags"], entry["Service"]["Meta"]["version"]), (["blue", "edge"], "1.2"))
        self.assertIn("http", [check["Type"] for check in entry["Checks"]])
        self.assertEqual(self.host.check("web", "first")["Status"], "passing")
        wait_until("two are expected", lambda: [line for line in self.host.status() if (line["Name"], line.get("Expected")) == ("web", 2)], 10)

        self.host.remove("web1")
        self.host.await_states("web", {})

    def test_on_request_clients_get_the_containers_own_address(self):
        self.host.configure('address = "container"')
        self.host.start("web1", *labels("roster.name=web", "roster.port=80"))
        network, = self.host.inspect("web1")["NetworkSettings"]["Networks"].values()
        self.host.await_endpoints("web", (network["IPAddress"], 80))

    def test_a_container_on_the_hosts_network_has_the_hosts_address_and_its_own_port(self):
        self.host.start("web1", "--network=host", *labels("roster.name=web", "roster.port=80"))
        self.host.await_endpoints("web", (ADDRESS, 80))

    def test_registrators_labels_and_variables_work(self):
        self.host.start("old", "--publish=80", "--publish=81", "--publish=82", "--publish=53/udp",
                        "--env=SERVICE_NAME=loses", "--label=SERVICE_NAME=shop", "--env=SERVICE_81_NAME=admin", "--env=SERVICE_82_IGNORE=1",
                        r"--env=SERVICE_TAGS=a\,b,c", "--env=SERVICE_REGION=north", "--env=SERVICE_DB_PASSWORD=hidden",
                        script="httpd -p 81; exec httpd -f -p 80")
        for service, port in (("shop-80", "80/tcp"), ("admin", "81/tcp"), ("shop-53", "53/udp")):
            self.host.await_endpoints(service, (ADDRESS, self.host.published("old", port)))
        self.assertEqual(self.host.services(), {"shop-80", "admin", "shop-53"})
        service = self.host.instances("shop-80")["host1:old:80"]["Service"]
        self.assertEqual((sorted(service["Tags"]), service["Meta"]["region"]), (["a,b", "c"], "north"))
        self.assertNotIn("hidden", json.dumps(service))
        self.assertIn("udp", self.host.get("catalog/services")["shop-53"])

    def test_no_secret_of_a_variable_is_published(self):
        self.host.start("db1", "--publish=80", "--env=SERVICE_NAME=db", "--env=SERVICE_REGION=north", "--env=SERVICE_CHECK_SCRIPT=mysqladmin ping -pHUSH",
                        "--env=SERVICE_DSN=shop:HUSH@tcp(db)/shop", "--env=SERVICE_CHECK_TIMEOUT=HUSH")
        self.host.start("refused", "--publish=80", "--label=roster.name=shop:HUSH@db")
        wait_until("status names both", lambda: self.host.problems("container_left_out") and self.host.problems("container_refused"), 10)
        self.assertIn("SERVICE_DSN", self.host.problems("container_left_out")[0]["Why"])
        self.assertEqual(self.host.instances("db")["host1:db1:80"]["Service"]["Meta"], {"region": "north"})
        shown = [self.host.get("health/service/db"), self.host.get("agent/checks"), self.host.status(), self.host.run("journalctl", "--unit=roster").stdout]
        self.assertNotIn("HUSH", json.dumps(shown))

    def test_an_env_file_from_windows_and_odd_labels_keep_no_container_out(self):
        self.engine.host.write("/app.env", f'SERVICE_80_NAME="web"\r\nSERVICE_ID=\'one\'\r\nSERVICE_NOTES={"x" * 513}\r\n')
        self.host.start("web1", "--publish=80", "--publish=80/udp", "--env-file=/app.env",
                        *labels('roster.tags="blue,edge"\r', "roster.tgas=red", "traefik.enable=true", "traefik.http.services.a.loadbalancer.server.port=81"))
        self.host.await_states("web", {"one": "passing", "one:80:udp": "passing"})
        self.assertEqual(self.host.instances("web")["one"]["Service"]["Tags"], ["blue", "edge", "traefik.enable=false"])
        wait_until("status says so", lambda: self.host.problems("container_left_out"), 10)
        for word in "roster.tgas", "Traefik", "SERVICE_NOTES", "SERVICE_ID":
            self.assertIn(word, self.host.problems("container_left_out")[0]["Why"])

    def test_on_a_single_host_a_container_gets_an_address_that_other_containers_reach(self):
        self.host.configure(host="")
        self.start_web()
        (address, port), = self.host.endpoints("web")
        self.host.start("client", script=IDLE)
        self.assertEqual(self.engine.run("exec", "client", "wget", "-qO-", f"http://{address}:{port}").stdout.strip(), "web1")
        self.assertEqual(self.host.fetch(f"{address}:{port}"), "web1")

    def test_a_container_leaves_the_answers_when_it_is_told_to_stop(self):
        self.start_web()
        port, pid = self.host.published("web1"), self.host.inspect("web1")["State"]["Pid"]
        stop = self.engine.host.popen("env", f"PATH={self.engine.path}", self.engine.name, "stop", "--time=600", "web1", stdout=subprocess.DEVNULL)
        self.addCleanup(stop.wait, 30 * PATIENCE)
        try:
            self.await_critical("stopping")
            self.assertEqual(self.host.fetch(f"{ADDRESS}:{port}"), "web1")
        finally:
            self.host.run("kill", "-KILL", str(pid))
        self.host.await_states("web", {})

    def test_another_signal_is_no_stop(self):
        self.start_web()
        index = self.host.index("web")
        self.engine.run("kill", "--signal=HUP", "web1")
        self.await_reading()
        self.assertEqual((self.host.states("web"), self.host.index("web")), ({"web1": "passing"}, index))

    def test_the_engines_health_check_is_a_check(self):
        self.host.start("web1", *WEB, "--health-cmd=cat /sign-of-health", "--health-interval=1s", "--health-retries=1")
        self.host.await_states("web", {"web1": "critical"})
        self.engine.run("exec", "web1", "touch", "/sign-of-health")
        self.host.await_states("web", {"web1": "passing"})
        self.engine.run("exec", "web1", "rm", "/sign-of-health")
        self.await_critical("sign-of-health")

    def test_a_container_is_critical_while_it_does_not_listen(self):
        self.host.start("web1", *WEB, script=IDLE)
        self.await_critical("starting")
        self.engine.run("exec", "--detach", "web1", "sh", "-c", "echo $$ >/pid; exec httpd -f -p 80")
        self.host.await_states("web", {"web1": "passing"})
        self.engine.run("exec", "web1", "sh", "-c", "kill $(cat /pid)")
        self.await_critical("stopped listening")

    def test_the_program_sees_no_test_of_its_port(self):
        once = "exec nc -l -p 80 -e sh -c 'echo first; sleep 1'"  # It takes one connection.
        self.host.start("web1", *WEB, script=f"until [ -e /begin ]; do sleep 0.1; done; {once}")
        self.await_critical("starting")
        self.engine.run("exec", "web1", "touch", "/begin")
        self.host.await_states("web", {"web1": "passing"})
        self.await_reading()
        self.assertEqual(self.host.fetch("--http0.9", f"{ADDRESS}:{self.host.published('web1')}"), "first")

    def test_a_container_that_restarts_in_a_loop_is_critical_with_its_exit_code(self):
        self.host.start("web1", *WEB, "--restart=always", script="httpd -p 80; sleep 0.5; exit 47")
        wait_until("it is a loop", lambda: self.host.inspect("web1")["RestartCount"] >= 2)
        self.await_critical("47")
        restarts = self.host.inspect("web1")["RestartCount"]

        def has_run_again():
            self.assertEqual(self.host.states("web"), {"web1": "critical"})
            return self.host.inspect("web1")["RestartCount"] > restarts + 1
        wait_until("it has run once more", has_run_again)  # This comes first, because Docker doubles its pause each time.
        self.await_cause("code 47")

    def test_status_names_the_containers_that_are_refused(self):
        refused = {"typo": ("roster.nmae", ["--publish=80", "--label=roster.nmae=web"]),
                   "invalid": ("roster.port", [*WEB, "--label=roster.port=eighty"]),
                   "ten-ports": ("roster.port", ["--label=roster.name=web", "--publish=8000-8009:8000-8009"]),
                   "portless": ("port", ["--label=roster.name=web"])}
        for name, (_, options) in refused.items():
            self.host.start(name, *options)
        self.start_web()

        def named():
            said = [f"{line['About']} {line['Why']}" for line in self.host.problems("container_refused")]
            return {name for name, (cause, _) in refused.items() if any(name in text and cause in text.replace(name, "") for text in said)}
        await_equal("the refused containers", named, set(refused))
        self.assertEqual(self.host.states("web"), {"web1": "passing"})

        self.host.remove(*refused)
        await_equal("the problems", lambda: self.host.problems("container_refused"), [])

    def test_restarts_of_the_agent_and_of_the_root_helper_change_nothing(self):
        self.start_web()
        index = self.host.index("web")
        for unit in ("roster", "roster-host"):
            self.host.run("systemctl", "restart", unit)
            self.await_reading()
            self.assertEqual((self.host.states("web"), self.host.index("web")), ({"web1": "passing"}, index), unit)
            self.host.remove("later")
            self.host.await_states("later", {})

    def test_the_agent_catches_up_with_what_happened_while_it_was_down(self):
        self.start_web("removed")
        self.host.run("systemctl", "kill", "--signal=STOP", "roster")
        self.host.remove("removed")
        self.host.start("new", *WEB)
        self.host.run("systemctl", "kill", "--signal=KILL", "roster")  # It cannot deregister anything, and systemd starts it again.
        self.host.await_states("web", {"new": "passing"})

    def test_the_agents_user_gets_neither_the_socket_nor_other_variables(self):
        def ask(path, line):
            done = self.host.run("setpriv", "--reuid=roster", "--regid=roster", "--init-groups", "python3", "-c", ASK, path, line, check=False)
            return done.stdout + done.stderr

        def ask_helper(path):
            return ask("/run/roster-host.sock", f"containers {urllib.parse.quote(path, safe='')} 0 0")

        self.start_web("web1", "--env=DB_PASSWORD=hush-1", "--env=SERVICE_API_TOKEN=hush-2", "--label=other=hush-3")
        self.assertIn("Permission denied", ask(self.host.socket, "GET /_ping HTTP/1.0\r\n\r"))
        reply = ask_helper(self.host.socket)
        self.assertIn("web1", reply)
        self.assertNotIn("hush", reply)

        self.host.run("ln", "-s", self.host.socket, "/run/not-configured.sock")
        self.assertNotIn("web1", ask_helper("/run/not-configured.sock"))

    def test_a_check_runs_a_command_in_a_container_if_a_file_of_roots_says_so(self):
        def declare(*commands):
            self.engine.host.write("/etc/roster/services.d/inside.json", json.dumps({"services": [
                {"name": name, "check": {"docker_container_id": container, "shell": "sh", "args": ["sh", "-c", line], "interval": "1s", "timeout": timeout}}
                for name, container, line, timeout in commands]}))

        def await_check(service, status, words):
            def is_so():
                check = self.host.get("agent/checks").get(f"service:{service}", {})
                return check.get("Status") == status and words in check["Output"]
            wait_until(f"{service} is {status}, with {words!r}", is_so, 10)

        self.host.start("box", script=IDLE)
        self.addCleanup(self.host.run, "rm", "/etc/roster/services.d/inside.json")
        declare(("coded", "box", "hostname; echo and >&2; exit $(cat /code || echo 0)", "1m"), ("absent", "gone", "true", "1m"),
                ("hung", "box", "echo >>/runs; sleep 1h", "2s"))
        await_check("coded", "passing", "box")
        for code, status in (1, "warning"), (2, "critical"):
            self.engine.run("exec", "box", "sh", "-c", f"echo {code} >/code")
            await_check("coded", status, "and")
        await_check("absent", "critical", "404")
        await_check("hung", "critical", "is still running")
        self.assertEqual(self.engine.run("exec", "box", "cat", "/runs").stdout, "\n")

        request = json.dumps({"type": "docker", "interval": "1s", "dockerContainerId": "box", "args": ["sh", "-c", ">/undeclared"]})
        done = self.host.run("setpriv", "--reuid=roster", "--regid=roster", "--init-groups", "python3", "-c", ASK,
                             "/run/roster-host.sock", f"container-command {request}")
        self.assertIn("no file owned by root", done.stdout)
        self.assertNotIn("undeclared", self.engine.run("exec", "box", "sh", "-c", "echo /*").stdout)

    def test_a_check_of_a_unit_runs_a_command_in_a_container(self):
        self.host.start("box", script=IDLE)
        self.engine.host.write("/etc/systemd/system/boxed.service", "[Service]\nExecStart=sleep 1h\n")
        self.host.run("systemctl", "start", "boxed")
        self.addCleanup(self.host.run, "systemctl", "stop", "boxed")

        self.host.run(ROSTER, "register", "--unit=boxed", "--port=9", "--check-container=box", "--check-command=hostname", "--interval=1s")

        wait_until("the command passes", lambda: ("docker", "passing") in [(one["Type"], one["Status"]) for one in self.host.get("agent/checks").values()])

    def test_with_script_checks_labels_and_flags_name_a_command_in_a_container(self):
        self.host.configure("[checks]\nenable_script_checks = true")
        self.host.start("web1", "--publish=80", "--env=SERVICE_NAME=web", "--env=SERVICE_CHECK_CMD=test -e /well || exit 2", "--env=SERVICE_CHECK_INTERVAL=1s")
        self.addCleanup(self.host.run, ROSTER, "deregister", "flagged")
        self.host.run(ROSTER, "register", "--name=flagged", "--check-container=web1", "--check-command=test -e /well || exit 2", "--interval=1s", check=False)
        self.host.await_states("web", {"host1:web1:80": "critical"})
        self.engine.run("exec", "web1", "touch", "/well")
        self.host.await_states("web", {"host1:web1:80": "passing"})
        self.host.await_states("flagged", {"flagged": "passing"})


@needs.root
class Docker(OnBothEngines, unittest.TestCase):
    kind = engines.Docker

    def test_a_single_host_says_that_containers_cannot_reach_its_own_services(self):
        self.host.configure(host='dns.listen = ["127.0.0.1:8600", "172.17.0.1:53"]')
        self.addCleanup(self.host.run, ROSTER, "deregister", "db")
        self.host.run(ROSTER, "register", "--name=db", "--port=5432")
        wait_until("status says so", lambda: self.host.problems("address_loopback"), 10)

    def test_a_paused_container_is_critical(self):
        """Podman runs without control groups here, so it cannot pause."""
        self.start_web()
        self.engine.run("pause", "web1")
        try:
            self.await_critical("paused")
        finally:
            self.engine.run("unpause", "web1")
        self.host.await_states("web", {"web1": "passing"})

    def test_on_request_each_compose_service_with_a_port_is_registered(self):
        self.engine.host.write("/shop/compose.yaml", COMPOSE)
        self.engine.run("compose", "--project-directory", "/shop", "up", "--detach")
        self.await_reading()
        self.assertEqual(self.host.services(), {"later"})

        self.host.configure("compose = true")
        self.host.await_endpoints("cart", *((ADDRESS, self.host.published(f"shop-cart-{number}")) for number in (1, 2)))
        await_equal("the services", self.host.services, {"later", "cart"})
        self.assertEqual(self.host.problems("container_refused"), [])

    def test_a_container_that_was_killed_for_memory_is_critical_until_it_is_removed(self):
        if "memory" not in self.host.run("cat", "/sys/fs/cgroup/cgroup.controllers").stdout.split():
            self.skipTest("needs the memory controller of control groups version 2")
        self.host.start("web1", *WEB, "--memory=16m", "--memory-swap=16m", script="httpd -p 80; until [ -e /grow ]; do sleep 0.1; done; exec tail /dev/zero")
        self.host.await_states("web", {"web1": "passing"})
        self.engine.run("exec", "web1", "touch", "/grow", check=False)
        self.await_critical("memory")
        self.host.remove("web1")
        self.host.await_states("web", {})

    def test_status_has_the_exit_code_of_a_flapping_container_whose_port_has_closed_first(self):
        self.addCleanup(self.host.run, "systemctl", "restart", "roster")  # The agent forgets the failures.
        self.host.start("web1", *WEB, "--restart=always", script="until [ -e /end ]; do sleep 0.1; done; sleep 2; exit 48")
        for _ in range(3):
            self.engine.run("exec", "--detach", "web1", "sh", "-c", "echo $$ >/pid; exec httpd -f -p 80")
            self.host.await_states("web", {"web1": "passing"})
            self.engine.run("exec", "web1", "sh", "-c", "kill $(cat /pid)")
            self.await_critical("stopped listening")
        self.await_cause("flapping")
        self.engine.run("exec", "web1", "touch", "/end")
        self.await_cause("code 48")

    def test_nothing_is_stale_after_a_restart_of_the_engine(self):
        self.start_web("returns", "--stop-timeout=0", "--restart=always")
        self.start_web("ends", "--stop-timeout=0")
        self.host.run("systemctl", "restart", "docker")
        self.host.await_states("web", {"returns": "passing"})
        self.host.await_endpoints("web", (ADDRESS, self.host.published("returns")))
        await_equal("the problems", lambda: self.host.problems("container_engine_away"), [])

    def test_while_the_engine_hangs_instances_stay_as_long_as_they_accept_connections(self):
        self.start_web("stays")
        self.start_web("dies")
        port, pid = self.host.published("stays"), self.host.inspect("dies")["State"]["Pid"]
        dockerd = self.host.run("systemctl", "show", "-P", "MainPID", "docker").stdout.strip()
        self.host.run("kill", "-STOP", dockerd)
        try:
            wait_until("status says so", lambda: self.host.problems("container_engine_away"), 20, every=0.2)
            self.assertEqual(self.host.states("web"), {"stays": "passing", "dies": "passing"})
            self.host.run("kill", "-KILL", str(pid))
            self.host.await_endpoints("web", (ADDRESS, port))
        finally:
            self.host.run("kill", "-CONT", dockerd)
        self.host.await_states("web", {"stays": "passing"})
        await_equal("the problems", lambda: self.host.problems("container_engine_away"), [])

    def test_an_agent_in_a_container_uses_the_socket_itself(self):
        self.host.run("systemctl", "stop", "roster")
        socket = self.host.socket
        self.engine.run("run", "--detach", "--network=host", f"--volume={socket}:{socket}",
                        "--group-add", self.host.run("stat", "-c", "%g", socket).stdout.strip(),
                        f"--env=ROSTER_CONTAINERS_SOCKET={socket}", f"--env=ROSTER_ADDRESS={ADDRESS}", "roster")
        self.host.start("web1", *WEB)
        self.host.await_endpoints("web", (ADDRESS, self.host.published("web1")))
        self.host.remove("web1")
        self.host.await_states("web", {})

    def test_traefik_routes_by_the_labels(self):
        self.host.run("systemd-run", "--unit=traefik", f"{needs.unpacked('traefik')}/bin/traefik", "--global.checkNewVersion=false",
                      "--entrypoints.web.address=127.0.0.1:8080", "--providers.consulcatalog.endpoint.address=127.0.0.1:8500",
                      "--providers.consulcatalog.exposedByDefault=false", "--providers.consulcatalog.watch=true",
                      "--providers.providersThrottleDuration=100ms")
        self.addCleanup(self.host.run, "systemctl", "kill", "--signal=KILL", "traefik")

        def routed(name):
            return labels("traefik.enable=true", f"traefik.http.routers.{name}.rule=Host(`{name}.example.com`)")

        def answers(name):
            return {self.host.fetch("--header", f"Host: {name}.example.com", "127.0.0.1:8080") for _ in range(4)}

        for name in ("web1", "web2"):
            self.host.start(name, *WEB, *routed("web"))
        self.host.start("api1", "--publish=79", "--publish=80", *routed("api"),
                        *labels("roster.name=api", "traefik.http.services.api.loadbalancer.server.port=80"))
        await_equal("the answers for web", lambda: answers("web"), {"web1", "web2"})
        await_equal("the answers for api", lambda: answers("api"), {"api1"})
        self.host.remove("web1")
        await_equal("the answers for web", lambda: answers("web"), {"web2"})


@needs.root
class Podman(OnBothEngines, unittest.TestCase):
    kind = engines.Podman

    def test_a_container_is_critical_while_it_has_no_network(self):
        self.start_web()
        self.engine.run("network", "disconnect", "podman", "web1")
        self.await_critical("no network")
        self.engine.run("network", "connect", "podman", "web1")
        self.host.await_states("web", {"web1": "passing"})

    def test_an_idle_engine_is_asked_only_now_and_then(self):
        """Podman logs each request."""
        def has_rested():
            log = self.host.run("journalctl", "--unit=podman.service", "--output=short-unix", f"--since=@{started}").stdout
            times = [float(line.split()[0]) for line in log.splitlines() if "/containers/json" in line]
            return any(later - earlier > 4 for earlier, later in itertools.pairwise(times))

        self.start_web()
        started = self.host.run("date", "+%s").stdout.strip()
        wait_until("two lists are seconds apart", has_rested, 15, every=0.5)

    def test_a_restart_of_the_engine_changes_nothing(self):
        self.start_web()
        check = self.host.check("web", "web1")
        self.host.run("systemctl", "restart", "podman.service")
        self.await_reading()
        self.assertEqual(self.host.check("web", "web1"), check)  # It has the index of its last change.


if __name__ == "__main__":
    private_host.enter(*engines.PACKAGES)
    cases.main()
