"""Orders in a cluster of three servers and a plain member, without systemd: results, rights, progress, and masters that die."""

import contextlib
import http.client
import json
import pathlib
import re
import signal
import subprocess
import sys
import textwrap
import time
import unittest

import cases
import machines
import needs
from bare_hosts import BareHosts
from readings import ask
from roster import BINARY, Agent, wait_until

NAMES = ["host1", "host2", "host3", "host4"]
KAZOO = """
import sys
from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
"""


@needs.root  # Commands count only in folders that belong to root, and in a user namespace / does not.
class Jobs(BareHosts):
    def setUp(self):
        super().setUp()
        for host in self.hosts:
            host.configure(self.commands_of(host))
            host.start()
        self.first, *_, self.member = self.hosts
        for host in self.hosts[1:]:
            host.roster("join", self.first.invite(*([] if host is self.member else ["--server"])))
        wait_until("three vote", lambda: list(self.first.servers().values()) == ["voter"] * 3, 60)
        wait_until("all offer their commands", lambda: self.offers().get("say") == NAMES)

    def commands_of(self, host):
        def command(name, script, more=""):
            return f"[[command]]\nname = '{name}'\nrun = ['/bin/sh', '-c', '''cd {host.directory}; {script}''']\n{more}\n"

        return "\n".join([
            "[coord]\nsession_timeout = '4s'",
            "[[command]]\nname = 'say'\nrun = ['/usr/bin/printf', '<%s>', '{text}']\nparams = { text = '.*' }",
            "[[command]]\nname = 'word'\nrun = ['/bin/echo', '{word}']\nparams = { word = '[a-z]+' }",
            command("count", "echo $ROSTER_JOB >>runs; test ! -e broken"),
            command("gate", f"echo $ROSTER_JOB >>runs; {BINARY} jobs progress 40 waiting; echo at the gate; "
                            "until [ -e open ]; do sleep 0.1; done"),
            command("restart", f"echo $ROSTER_JOB >>runs; {BINARY} deregister slow; {BINARY} register --name slow --warm-up 3s"),
            command("start-late", f"{BINARY} deregister late; kill $(cat pid); sleep 0.5; {BINARY} register --name late --port 8099"),
            command("deaf", "trap '' TERM; echo $$ >pid; echo deaf; while :; do sleep 0.1; done"),
            command("boot", "echo $ROSTER_JOB >>runs", "reboots = true"),
            command("in-vain", "true", "recovery = '1s'"),
            command("flood", "yes", "timeout = '1s'"),
            command("only-here", "true") if host.name == "host2" else ""])

    def ask(self, *words, host=None):
        ran = (host or self.member).roster(*words, "--json", fails=None)
        return json.loads(ran.stdout) if ran.stdout else {}

    def offers(self):
        return {command["Name"]: command["Nodes"] for command in self.ask("jobs", "commands")}

    def order(self, *words, host=None):
        return self.ask("jobs", "run", *words, host=host or self.first)

    def job(self, number):
        return self.ask("jobs", "show", str(number))

    def shown(self, number):
        return self.first.roster("jobs", "show", str(number), fails=None).stdout

    def states(self, job):
        return [turn["State"] for turn in job.get("Turns", [])]

    def ended(self, number):
        return wait_until(f"job {number} has ended", lambda: (job := self.job(number)).get("State", "running") != "running" and job, 60)

    def runs(self, number):
        files = [host.directory / "runs" for host in self.hosts]
        return [file.read_text().split().count(str(number)) if file.exists() else 0 for file in files]

    def progress(self, name):
        return [(one["State"], one["Percent"], one["Text"]) for one in self.ask("jobs").get("Progress", []) if one["Name"] == name]

    def python(self, host, program, **options):
        return subprocess.Popen([*host.inside, sys.executable, "-c", KAZOO + textwrap.dedent(program)], text=True, **options)

    def test_ctrl_c_says_how_to_follow_and_cancel_the_job(self):
        with subprocess.Popen([*self.first.inside, BINARY, "jobs", "run", "gate", "--on", "host1"], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              text=True, preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)) as follower:
            number = follower.stdout.readline().split()[1].rstrip(":")
            wait_until("it runs", lambda: self.runs(number)[0])
            follower.send_signal(signal.SIGINT)
            said = follower.stderr.read()
        self.assertEqual(follower.returncode, -signal.SIGINT)
        self.assertIn(f"roster jobs show {number} --follow", said)
        self.assertEqual(self.job(number)["State"], "running")
        self.first.roster(*said.rpartition(": roster ")[2].split())
        self.assertEqual(self.ended(number)["State"], "cancelled")

    def test_results(self):
        text = "; rm -rf / $(id) `id` {text}"
        job = self.order("say", f"text={text}", "--on", "all", "--reason", "a greeting")
        self.assertEqual([(turn["Node"], turn["State"], turn["ExitCode"], turn["Output"]) for turn in job["Turns"]],
                         [(name, "done", 0, f"<{text}>") for name in NAMES])
        noted = wait_until("the journal has it", lambda: self.ask("journal", "say"))
        self.assertEqual([(entry["Kind"], entry["Reason"], entry["By"]) for entry in noted], [("job", "a greeting", job["By"])])
        self.assertIn("root", job["By"])
        shown = self.shown(job["ID"])
        for part in (job["By"], "a greeting", *(f"\n{name} | <{text}>\n" for name in NAMES)):
            self.assertIn(part, shown)
        self.assertIn("host2 | hello\n", self.first.roster("jobs", "run", "word", "word=hello", "--on", "host2").stdout)

        self.assertEqual(self.states(self.order("word", "word=a; rm -rf /", "--on", "host1")), ["refused"])
        self.assertEqual(self.states(self.order("only-here", "--on", "host1,host2")), ["refused", "done"])
        before = len(self.ask("jobs", host=self.first)["Jobs"])
        for words, code in ((["sey", "--on", "all"], 4), (["count", "--on", "service=none"], 1), (["count", "--on", "host9"], 1),
                            (["count", "--on", "host1,zone=none"], 1), (["count", "--on", "host1", "--on", "host2"], 1),
                            (["count", "--on", "host1,none*"], 1), (["count", "--on", "zone!=a"], 2),
                            (["count", "--on", "all", "--batch", "0"], 2), (["count", "--on", "all", "--dry-run"], 0)):
            self.assertEqual(self.first.roster("jobs", "run", *words, fails=None).returncode, code, words)
        self.assertEqual(len(self.ask("jobs", host=self.first)["Jobs"]), before)

        number = self.order("boot", "--on", "all", "--wait", "0s")["ID"]
        wait_until("one server and the member wait for their reboot",
                   lambda: self.states(self.job(number)) == ["recovering", "waiting", "waiting", "recovering"])
        self.first.roster("jobs", "cancel", str(number))
        self.ended(number)
        self.assertEqual(self.runs(number), [1, 0, 0, 1])

        (self.hosts[2].directory / "broken").touch()
        job = self.order("count", "--on", "all", "--batch", "1", "--stop-on-failure")
        self.assertEqual((job["State"], self.states(job), self.runs(job["ID"])), ("failed", ["done", "done", "failed", "skipped"], [1, 1, 1, 0]))
        self.assertEqual(re.findall(r"(?m)^(host\d) +(\w+)", self.shown(job["ID"])), list(zip(NAMES, self.states(job), strict=True)))

        turn, = self.order("flood", "--on", "host4")["Turns"]
        self.assertEqual((turn["State"], turn["ExitCode"], len(turn["Output"])), ("failed", None, 4096))

        (self.member.directory / "roster.toml").chmod(0o666)
        self.assertEqual(self.states(self.order("count", "--on", "host4")), ["refused"])

        self.first.roster("members", "revoke", "host4")
        wait_until("a revoked host allows nothing", lambda: [one["Nodes"] for one in self.ask("jobs", "commands", host=self.first)
                                                             if one["Name"] == "say"] == [NAMES[:3]], 30)

    def test_a_rolling_job_fails_if_all_instances_stay_broken(self):
        def code(on, *flags):
            return self.first.roster("jobs", "run", "in-vain", "--on", on, "--batch", "1", *flags, fails=None).returncode

        for host in self.hosts[:2]:
            host.roster("register", "--name", "web", "--check-ttl", "1h")
        self.assertEqual([code("service=web"), code("host1,host2"), code("service=web", "--force")], [1, 1, 0])

        self.hosts[2].roster("register", "--name", "api")
        wait_until("api is known", lambda: self.ask("services", "api", host=self.first))
        self.assertEqual([code("service=web,api"), code("service=api")], [1, 0])

    def test_the_next_host_waits_for_the_warm_up_and_the_pause(self):
        first, second = self.hosts[:2]
        for host in first, second:
            host.roster("register", "--name", "slow", "--warm-up", "3s")
        wait_until("both are warm", lambda: [one["Service"]["Weights"]["Passing"] for one in ask(first, "/v1/health/service/slow")] == [1, 1])
        self.assertEqual(first.roster("jobs", "run", "count", "--on", "all", "--pause", "1s", fails=True).returncode, 2)

        number = self.order("restart", "--on", "service=slow", "--batch", "1", "--pause", "1h", "--wait", "0s")["ID"]

        waits = []
        wait_until("the first host pauses", lambda: waits.append(self.job(number)["Turns"][0]["Why"]) or "pause" in waits[-1], 30)
        self.assertTrue(any("warm-up" in why for why in waits), waits)
        self.assertEqual((self.runs(number)[:2], [one["Service"]["Weights"]["Passing"] for one in ask(first, "/v1/health/service/slow")]), ([1, 0], [1, 1]))
        first.roster("jobs", "cancel", str(number))
        self.assertEqual(self.states(self.ended(number)), ["done", "skipped"])

    def test_a_host_is_not_done_until_an_instance_without_a_check_listens_again(self):
        def listen(seconds):
            program = f"import socket, time; held = socket.create_server(('', 8099)); time.sleep({seconds})"
            listener = self.enterContext(self.python(self.member, program))
            self.addCleanup(listener.kill)
            (self.member.directory / "pid").write_text(str(listener.pid))
            return listener

        def is_healthy():
            return bool(ask(self.member, "/v1/health/service/late?passing"))

        def is_missed():
            listen(1.5).wait()
            time.sleep(0.5)
            return not is_healthy()

        self.member.roster("register", "--name", "late", "--port", "8099")
        wait_until("it is registered", is_healthy)
        wait_until("the agent has seen it stop listening", is_missed)
        listen(600)
        wait_until("it listens", is_healthy)

        number = self.order("start-late", "--on", "service=late", "--batch", "1", "--wait", "0s")["ID"]

        wait_until("the job waits for it", lambda: "late" in self.job(number)["Turns"][0]["Why"] and is_healthy())
        time.sleep(3)  # An instance must serve for two seconds.
        self.assertEqual(self.states(self.job(number)), ["recovering"])
        listen(600)
        self.assertEqual(self.states(self.ended(number)), ["done"])

    def test_a_job_outlives_its_caller_and_can_be_cancelled(self):
        with subprocess.Popen([*self.first.inside, BINARY, "jobs", "run", "deaf", "--on", "all", "--batch", "1"], stdout=subprocess.PIPE,
                              text=True) as caller:
            self.assertIn("host1 | deaf\n", iter(caller.stdout.readline, ""))
            caller.kill()
        wait_until("the first host runs", lambda: self.states(self.job(1)) == ["running", "waiting", "waiting", "waiting"])

        self.member.roster("jobs", "cancel", "1", fails=True)
        self.hosts[1].roster("jobs", "cancel", "1")

        job = self.ended(1)
        self.assertEqual((job["State"], self.states(job)), ("cancelled", ["cancelled", "skipped", "skipped", "skipped"]))
        wait_until("the journal names both authors", lambda: [entry["By"] for entry in self.ask("journal", "deaf")] == [
            job["By"], job["CancelledBy"]])
        self.assertNotEqual(self.first.run("kill", "-0", (self.first.directory / "pid").read_text().strip()).returncode, 0)

    def test_a_host_that_has_joined_orders_only_with_a_right(self):
        self.member.roster("jobs", "run", "count", "--on", "all", fails=True)
        credentials = self.member.directory / "data/authority"
        with self.python(self.member, f"""
                client = KazooClient("{self.first.address}:2281", use_ssl=True, verify_certs=False, certfile="{credentials}/host.pem",
                                     keyfile="{credentials}/host.key")
                client.start()
                for write, path in ((client.create, "/roster/orders/1"), (client.create, "/roster/turns/host1/1"),
                                    (client.create, "/roster/turns/host4/1"), (client.set, "/roster/turns/host1"), (client.set, "/roster/orders")):
                    try:
                        write(path, b"{{}}")
                    except NoAuthError:
                        print("refused")""", stdout=subprocess.PIPE) as writer:
            self.assertEqual(writer.stdout.read().split(), ["refused"] * 5)
        as_nobody = ["setpriv", "--reuid=65534", "curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "-XPUT", "-d", '{"On":["all"]}',
                     "localhost:8500/v1/roster/commands/count"]
        self.assertEqual(self.first.run(*as_nobody).stdout, "403")

        def api(path, body):
            return ask(self.first, f"/v1/acl/{path}", body)

        api("policy", {"Name": "counter", "Rules": 'command "count" { policy = "write" }\nnode_prefix "" { policy = "read" }'})
        token = ["env", "ROSTER_HTTP_TOKEN=" + api("token", {"Policies": [{"Name": "counter"}]})["SecretID"], BINARY, "jobs", "run"]
        wait_until("the token orders", lambda: self.member.run(*token, "count", "--on", "all").returncode == 0)
        self.assertEqual(self.member.run(*token, "word", "word=a", "--on", "all").returncode, 1)

        for server in self.hosts[:3]:
            config = server.directory / "roster.toml"
            config.write_text(config.read_text() + "\n[[grant]]\nhost = 'host4'\nmay = ['run count']\n")
            server.roster("reload")
        job = self.order("count", "--on", "all", host=self.member)
        self.assertEqual(job["State"], "done")
        self.assertTrue(job["By"].endswith(" on host4"), job["By"])
        self.member.roster("jobs", "run", "word", "word=a", "--on", "all", fails=True)
        self.assertEqual(self.member.run(*as_nobody).stdout, "403")

    def test_progress(self):
        number = self.order("gate", "--on", "host4", "--wait", "0s")["ID"]
        wait_until("the job's progress",
                   lambda: [(turn.get("Percent"), turn["Output"]) for turn in self.job(number).get("Turns", [])] == [(40, "at the gate\n")])
        wait_until("it is shown", lambda: re.search(r"\nhost4 +running .*40% waiting\n+host4 \| at the gate\n", self.shown(number)))

        def script(*before, text):
            return subprocess.Popen([*self.member.inside, *before, "sh", "-c", f"{BINARY} jobs progress {text}; read code; exit $code"],
                                    stdin=subprocess.PIPE, text=True)

        with script(BINARY, "lock", "backup", "--", text="30 copying") as locked:
            wait_until("a bar at the lock", lambda: "30% copying" in self.first.roster("locks").stdout)
            locked.stdin.write("0\n")
        wait_until("its result", lambda: self.progress("lock/backup") == [("done", 100, "copying")])

        with script(text="50 reading --name import") as named:
            wait_until("a name of its own", lambda: self.progress("import") == [("running", 50, "reading")])
            named.kill()
        wait_until("it is lost", lambda: self.progress("import") == [("lost", 50, "reading")])

        with self.python(self.first, """
                client = KazooClient("127.0.0.1:2181")
                client.start()
                client.create("/roster/progress/textbook", b"60 sorting", ephemeral=True)
                sys.stdin.read()
                client.stop()""", stdin=subprocess.PIPE):
            wait_until("an ephemeral znode", lambda: self.progress("textbook") == [("running", 60, "sorting")])
        wait_until("it is lost", lambda: self.progress("textbook") == [("lost", 60, "sorting")])

        self.member.kill()
        wait_until("nobody knows the result", lambda: self.states(self.ask("jobs", "show", str(number), host=self.first)) == ["unknown"], 30)
        (self.member.directory / "open").touch()
        self.assertEqual(self.states(wait_until("it is known as lost", lambda: self.order("count", "--on", "host4"))), ["lost"])
        self.assertEqual(self.order("count", "--on", "all")["Away"], ["host4"])
        self.member.start()
        wait_until("it is back", lambda: self.first.members() == NAMES)
        self.assertEqual(self.states(self.order("count", "--on", "host4")), ["done"])
        self.assertEqual(self.runs(number), [0, 0, 0, 1])

    def test_each_host_acts_once_although_the_clocks_of_a_server_and_a_member_are_wrong_by_a_day(self):
        library = self.directory / "clock.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, pathlib.Path(__file__).with_name("wrong_clock.c")], check=True)
        for host in self.hosts[1], self.member:
            host.stop()
            host.inside += ["env", f"LD_PRELOAD={library}", "CLOCK_AHEAD=86400"]
            host.start()
            wait_until("it is back", lambda: self.first.members() == NAMES)

        job = self.order("count", "--on", "all", "--batch", "1")

        self.assertEqual((self.states(job), self.runs(job["ID"])), (["done"] * 4, [1] * 4))

    def test_the_master_dies_or_is_cut_off_in_each_phase(self):
        def find_master():
            named = self.member.run("curl", "-sf", "localhost:8500/v1/roster/master").stdout
            return next((host for host in self.hosts if f'"{host.name}"' in named), None)

        for phase in ("before the first turn", "while a host runs", "between two hosts"):
            with self.subTest(phase):
                wait_until("all are back", lambda: self.member.members() == NAMES and self.member.roster("status", fails=None).returncode == 0, 60)
                master = wait_until("there is a master", find_master)
                other = next(host for host in self.hosts if host is not master)
                gates = [host.directory / "open" for host in (other, self.member)]
                for gate in gates:
                    gate.unlink(missing_ok=True)
                if phase == "before the first turn":
                    master.kill()
                number = wait_until("the order is placed", lambda other=other: self.order(
                    "gate", "--on", f"{other.name},host4", "--batch", "1", "--wait", "0s", host=other).get("ID"))
                wait_until("the first host runs", lambda number=number: self.states(self.job(number)) == ["running", "waiting"], 30)
                if phase == "while a host runs":
                    master.kill()
                    wait_until("another master", lambda master=master: find_master() not in (None, master), 30)
                if phase == "between two hosts":
                    master.machine.part(*(host.machine for host in self.hosts if host is not master))
                for gate in gates:
                    gate.touch()

                self.assertEqual(self.states(self.ended(number)), ["done", "done"])
                for host in self.hosts:
                    host.machine.heal()
                if master.process.poll() is not None:
                    master.start()
                wait_until("it has caught up", lambda master=master, number=number: self.ask(
                    "jobs", "show", str(number), host=master).get("State") == "done", 60)
                self.assertEqual(self.runs(number), [int(host in (other, self.member)) for host in self.hosts])


@needs.root
class Restore(BareHosts):
    count = 2

    def test_a_job_that_a_member_has_finished_since_the_snapshot_ends_and_runs_on_no_host_twice(self):
        member, server = self.hosts
        runs, opened, snapshot = (self.directory / name for name in ("runs", "open", "snapshot"))
        for host in self.hosts:
            host.configure(f"[[command]]\nname = 'gate'\nrun = ['/bin/sh', '-c', 'echo {host.name} >>{runs}; until [ -e {opened} ]; do sleep 0.1; done']")
            host.start()
        member.roster("join", server.invite())

        def ask_server(*words):
            return json.loads(server.roster("jobs", *words, "--json", fails=None).stdout or "{}")

        def state():
            return ask_server("show", "1").get("State", "running")

        wait_until("both offer it", lambda: [command["Nodes"] for command in ask_server("commands")] == [["host1", "host2"]])
        ask_server("run", "gate", "--on", "all", "--batch", "1", "--wait", "0s")
        wait_until("the first host runs it", runs.exists)
        server.roster("snapshot", "save", str(snapshot))
        opened.touch()
        wait_until("the job is done", lambda: state() == "done")

        server.stop()
        server.roster("snapshot", "restore", str(snapshot), "--force", "--data-dir", server.data)
        server.start()

        wait_until("the job has ended again", lambda: state() != "running", 90)
        self.assertEqual(state(), "failed")
        self.assertEqual(sorted(runs.read_text().split()), ["host1", "host2"])


class FullHost(unittest.TestCase):
    def test_new_progress_takes_the_place_of_a_result_but_not_of_a_running_program(self):
        agent = self.enterContext(Agent())
        connection = self.enterContext(contextlib.closing(http.client.HTTPConnection("127.0.0.1", agent.http_port)))

        def report(name, percent=1):
            connection.request("PUT", f"/v1/roster/progress/{name}", json.dumps({"Percent": percent}).encode())
            with connection.getresponse() as reply:
                reply.read()
                return reply.status

        def state(name):
            return {one["Name"]: one["State"] for one in agent.get("/v1/roster/jobs").json()["Progress"]}.get(name)

        self.assertEqual({report(f"p{number}") for number in range(11_000)}, {200})
        self.assertEqual([report("new"), report("p1", 100), report("new"), report("newer")], [429, 200, 200, 429])
        wait_until("the new program is listed", lambda: state("new") == "running", every=0.5)
        self.assertEqual(state("p0"), "running")


class ForeignEnsemble(unittest.TestCase):
    def test_orders_are_off(self):
        with Agent() as ensemble, Agent("--node", "guest", connect=ensemble.coord) as guest:
            self.assertEqual(guest.get("/v1/roster/jobs").status, 501)
            self.assertEqual(guest.request("PUT", "/v1/roster/commands/x", {"On": ["all"]}).status, 501)


if __name__ == "__main__":
    machines.enter("gcc")
    cases.main()
