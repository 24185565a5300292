"""Three servers with an instance of web each, and a plain member: jobs and pushes leave one instance that serves."""

import json
import signal
import subprocess

import cases
import machines
import needs
from bare_hosts import BareHosts
from roster import BINARY, wait_until


@needs.root  # Commands count only in folders that belong to root.
class Gate(BareHosts):
    def setUp(self):
        super().setUp()
        self.events = self.directory / "events"
        self.events.touch()
        self.webs, self.console = self.hosts[:3], self.hosts[0]
        for host in self.hosts:
            (host.directory / "up").touch()
            host.configure(self.config_of(host))
            host.start()
        for host in self.hosts[1:]:
            host.roster("join", self.console.invite(*(["--server"] if host in self.webs else [])))
        wait_until("three vote", lambda: list(self.console.servers().values()) == ["voter"] * 3, 60)
        wait_until("all offer their commands", lambda: len(self.ask("jobs", "commands")) == 4 and all(
            len(command["Nodes"]) == 4 for command in self.ask("jobs", "commands")))
        self.await_serving(3)

    def config_of(self, host):
        def command(name, script, more=""):
            return f"[[command]]\nname = '{name}'\nrun = ['/bin/sh', '-c', '''cd {host.directory}; {script}''']\n{more}\n"

        # An instance is down for as long as the file "hold" exists, and stays down if it was.
        restart = (f"test -e up || exit 0; echo down {host.name} >>../events; rm up; sleep 0.4; while test -e hold; do sleep 0.1; done; "
                   f"echo up {host.name} >>../events; touch up")
        service = (f"[[service]]\nname = 'web'\nport = 80\ncheck = [{{ args = ['/bin/ls', '{host.directory}/up'], interval = '200ms' }}]\n"
                   f"[[files]]\nset = 'site'\nservices = ['web']\ninto = {{ 'a.conf' = '{host.directory}/a.conf' }}\n"
                   f"reload = ['/bin/true']\n")
        return "\n".join(["[coord]\nsession_timeout = '4s'\n[checks]\nenable_local_script_checks = true",
                          command("restart", restart), command("hasty", restart, "recovery = '2s'"),
                          command("stop", "rm -f up", "recovery = '0s'"), command("start", "touch up"),
                          service if host in self.webs else ""])

    def ask(self, *words):
        ran = self.console.roster(*words, "--json", fails=None)
        return json.loads(ran.stdout) if ran.stdout else {}

    def order(self, command, *words, on="service=web"):
        return self.ask("jobs", "run", command, "--on", on, *words)

    def states(self, number):
        return {turn["Node"]: turn["State"] for turn in self.ask("jobs", "show", str(number)).get("Turns", [])}

    def await_gate(self, number):
        wait_until(f"job {number} waits at the gate", lambda: "waits: web" in self.ask("jobs", "show", str(number)).get("Why", ""))

    def ended(self, number):
        return wait_until(f"job {number} has ended",
                          lambda: (state := self.ask("jobs", "show", str(number)).get("State", "running")) != "running" and state, 60)

    def await_serving(self, count):
        wait_until(f"{count} instances serve", lambda: len(self.console.addresses("web")) == count, 30)

    def break_two(self):
        for host in self.webs[1:]:
            (host.directory / "up").unlink()
        self.await_serving(1)

    def test_the_gate(self):  # One cluster serves all cases, because forming it takes longest.
        self.two_jobs_take_one_instance_at_a_time()
        self.the_last_instance_stays_unless_it_is_forced()
        self.half_of_the_expected_number_stays()
        self.a_holder_dies_and_the_majority_is_lost()

    def the_last_instance_stays_unless_it_is_forced(self):
        self.events.write_text("")
        self.break_two()
        ran = self.console.roster("jobs", "run", "hasty", "--on", "service=web", "--batch", "1", "--stop-on-failure", fails=True)
        self.assertEqual(list(self.states(3).items()), [("host2", "done"), ("host3", "done"), ("host1", "failed")])
        self.assertIn("host1: waiting: web", ran.stdout)
        self.assertNotIn("host1: running", ran.stdout)
        self.assertIn("host2: warning: no instance of web", ran.stdout)

        (self.directory / "a.conf").write_text("new")
        push = ["files", "push", "site", "a.conf", "-C", str(self.directory), "--batch", "1"]
        number = self.ask(*push, "--wait", "0s")["ID"]
        self.await_gate(number)
        self.assertIn(f"job {number}: host1 waits: web", self.console.roster("jobs").stdout)
        self.assertEqual([(host.directory / "a.conf").exists() for host in self.webs], [False, True, True])
        self.console.roster("jobs", "cancel", str(number))
        self.assertEqual(self.ended(number), "cancelled")
        self.assertEqual(self.events.read_text(), "")
        wait_until("a forced push goes on", lambda: self.console.roster(*push, "--force", fails=None).returncode == 0)

        (self.console.directory / "up").unlink()
        self.await_serving(0)
        turns = self.order("hasty", "--batch", "1", "--stop-on-failure")["Turns"]
        self.assertEqual([turn["State"] for turn in turns], ["done", "done", "failed"], "it has mended nothing")
        (self.console.directory / "up").touch()
        self.await_serving(1)

        for words in (["restart"], ["restart", "--batch", "1", "--force"], ["stop", "--batch", "1"]):
            self.assertIn("host1: warning: web", self.console.roster("jobs", "run", *words, "--on", "host1").stdout)
        self.await_serving(0)
        self.assertEqual(self.order("start", "--batch", "1")["State"], "done")

    def half_of_the_expected_number_stays(self):
        self.await_serving(3)
        self.console.roster("expect", "web", "5")
        number = self.order("restart", "--batch", "1", "--wait", "0s", on="host1")["ID"]
        self.await_gate(number)
        self.console.stop()
        self.console.start()
        self.await_gate(number)
        self.assertEqual(self.states(number), {"host1": "waiting"})
        self.console.roster("expect", "web", "2")
        self.assertEqual(self.ended(number), "done")

    def two_jobs_take_one_instance_at_a_time(self):
        (self.webs[0].directory / "hold").touch()
        with subprocess.Popen([*self.console.inside, BINARY, "jobs", "run", "restart", "--on", "service=web", "--batch", "1"],
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as caller:
            self.await_serving(2)
            caller.send_signal(signal.SIGINT)
        again = self.order("restart", "--batch", "1", "--wait", "0s")["ID"]
        self.await_gate(again)
        (self.webs[0].directory / "hold").unlink()

        self.assertEqual([self.ended(1), self.ended(again)], ["done", "done"])
        self.assertEqual(self.events.read_text().split()[::2], ["down", "up"] * 5)

    def a_holder_dies_and_the_majority_is_lost(self):
        host1, host2, host3 = self.webs
        self.events.write_text("")
        (host3.directory / "hold").touch()
        self.order("restart", "--batch", "1", "--wait", "0s", on="host3")
        self.await_serving(2)
        number = self.order("restart", "--batch", "1", "--wait", "0s", on="host2")["ID"]
        self.await_gate(number)
        host3.kill()
        self.assertEqual(self.ended(number), "done")

        (host2.directory / "up").unlink()
        self.await_serving(1)
        number = self.order("restart", "--batch", "1", "--wait", "0s", on="host1")["ID"]
        self.await_gate(number)
        host2.kill()
        wait_until("the majority is lost", lambda: self.console.roster("kv", "put", "a", "b", fails=None).returncode != 0, 30)
        self.assertNotIn("host1", self.events.read_text())
        (host2.directory / "up").touch()
        host2.launch()
        self.assertEqual(self.ended(number), "done")


if __name__ == "__main__":
    machines.enter()
    cases.main()
