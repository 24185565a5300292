#!/usr/bin/python3
"""On ten hosts with a real systemd, work moves on when its host fails, and faults are repaired within the budgets."""

import json

import cases
import machines
from readings import ask
from roster import wait_until
from systemd_host import SYSTEMD
from ten_hosts import TenHosts, add_unit, kill, main_pid, on_each, unplugged

SETTINGS = """
[repair]
pause = "500ms"

[[command]]
name = "clean"
run = ["/usr/bin/rm", "-f", "/var/log/big"]
user = "root"
"""


def declare(host, name, port, of_service="", of_check="", path="/"):
    host.write(f"/etc/roster/services.d/{name}.toml",
               f'[[service]]\nname = "{name}"\nunit = "{name}.service"\nport = {port}\n{of_service}\n'
               f'[[service.check]]\nhttp = "http://127.0.0.1:{port}{path}"\ninterval = "1s"\ntimeout = "1s"\n{of_check}\n')


class Repair(TenHosts):
    settings = SETTINGS

    def steps(self, name, at=None):
        """The steps of repair in the journal of another host."""
        entries = ask(at or self.first, f"/v1/roster/journal?name={name}")
        return [(entry["Change"], entry["Node"]) for entry in entries if entry.get("By", "").startswith("repair")]

    def await_step(self, name, step, host, at=None):
        wait_until(f"{name} on {host.name}: {step}", lambda: (step, host.name) in self.steps(name, at), 30, every=0.2)

    def await_finding(self, name, kind):
        def found():
            wrong = json.loads(self.first.roster("status", "--json", fails=None).stdout)["Wrong"]
            return next((line for line in wrong if (line["Name"], line["Finding"]) == (name, kind)), None)
        return wait_until(f"{name} has {kind}", found, 30, every=0.3)

    def unit(self, host, name, port, more=""):
        add_unit(host, name, port, more)
        self.addCleanup(host.run, "sh", "-c", f"systemctl stop {name}; systemctl reset-failed {name}", check=False)

    def test_when_half_of_the_hosts_lose_a_unit_one_is_repaired_after_the_other(self):
        ill = self.hosts[5:]
        on_each(ill, lambda host: self.unit(host, "web", 8080, "[X-Roster]\nPort=8080\nRepair=restart\n"))
        self.await_serving("web", *ill)

        on_each(ill, lambda host: kill(host, "web"))

        for host in ill:
            self.await_step("web", "repaired", host)
        self.await_serving("web", *ill)
        steps = [step for step, _ in self.steps("web") if step != "repair waits"]
        self.assertEqual(steps, ["repair started", "repaired"] * len(ill))

    def test_a_unit_that_hangs_is_restarted(self):
        host = self.hosts[3]
        declare(host, "api", 8081, 'repair = "restart"')
        self.unit(host, "api", 8081)
        self.await_serving("api", host)
        before = main_pid(host, "api")

        kill(host, "api", "STOP")

        self.await_step("api", "repaired", host)
        self.assertNotIn(main_pid(host, "api"), (0, before))

    def test_a_full_disk_is_cleaned_before_its_unit_is_restarted(self):
        host = self.hosts[4]
        self.unit(host, "db", 8082, "[X-Roster]\nPort=8082\nRepair=restart clean\n")
        self.await_serving("db", host)
        host.run("mount", "-o", "remount,size=32m", "/")
        host.run("cp", "/dev/zero", "/var/log/big", check=False)

        kill(host, "db", "ABRT")

        self.await_step("db", "repaired", host)
        started = [entry["Reason"] for entry in ask(self.first, "/v1/roster/journal?name=db") if entry["Change"] == "repair started"]
        self.assertEqual([reason.split(":")[0] for reason in started], ["clean", "restart"])

    def test_a_full_disk_is_cleaned_although_no_service_fails(self):
        host = self.hosts[3]
        host.write("/etc/roster/roster.d/disk.toml", '[repair]\nfull_disk = "clean"\n')
        host.roster("reload")
        host.run("mount", "-o", "remount,size=32m", "/")

        host.run("cp", "/dev/zero", "/var/log/big", check=False)

        wait_until("the file is gone", lambda: host.run("test", "-e", "/var/log/big", check=False).returncode, 30, every=0.3)

    def test_a_check_of_the_host_is_observed_and_then_given_up(self):
        host = self.hosts[2]
        host.write("/etc/roster/roster.d/watch.toml", "[repair]\nobserve = true\n")
        host.roster("reload")
        host.write("/etc/roster/services.d/spool.toml", '[[check]]\nname = "spool"\nargs = ["ls", "/missing"]\ninterval = "1s"\nrepair = "clean"\n')
        self.addCleanup(host.run, "rm", "/etc/roster/services.d/spool.toml")
        self.await_step(host.name, "would repair", host)
        self.assertEqual(self.steps(host.name), [("would repair", host.name)])

        host.write("/etc/roster/roster.d/watch.toml", "[repair]\nattempts_max = 1\n")
        host.roster("reload")

        self.assertIn("clean once", self.await_finding(host.name, "repair_failed")["Why"])

    def test_a_wrong_check_and_a_unit_that_was_stopped_are_left_alone(self):
        host = self.hosts[5]
        self.unit(host, "java", 8084, "ExecStop=kill -KILL $MAINPID\nExecStopPost=false\n[X-Roster]\nPort=8084\nRepair=restart\n")
        self.await_serving("java", host)
        host.run("systemctl", "stop", "java")
        declare(host, "shop", 8083, 'repair = "restart"', path="/misspelled")
        self.unit(host, "shop", 8083)
        before = main_pid(host, "shop")

        self.await_step("shop", "not repaired", host)

        self.assertEqual(main_pid(host, "shop"), before)
        self.assertEqual(host.run("systemctl", "is-active", "java", check=False).stdout, "failed\n")
        self.assertEqual(self.steps("java"), [])

    def test_a_restart_that_makes_it_worse_becomes_a_finding_and_spares_the_next_instance(self):
        worse, spared = self.hosts[6:8]
        for host in (worse, spared):
            declare(host, "mail", 8085, of_check='repair = "restart"', path="/run/mail.well")
            host.run("touch", "/run/mail.well")
            self.unit(host, "mail", 8085)
        self.await_serving("mail", worse, spared)
        before = main_pid(spared, "mail")

        worse.run("mv", "/run/mail.well", "/run/mail.broken")
        self.await_step("mail", "repair failed", worse)
        self.assertIn("restart 3 times", self.await_finding("mail", "repair_failed")["Why"])
        spared.run("rm", "/run/mail.well")
        self.await_step("mail", "repair waits", spared)

        self.assertEqual(main_pid(spared, "mail"), before)
        self.assertEqual(self.steps("mail").count(("repair started", worse.name)), 3)

    def test_a_failed_check_is_not_repaired_while_half_of_the_hosts_are_ill(self):
        ill, host = self.hosts[:5], self.hosts[8]
        check = json.dumps({"Name": "uplink", "TTL": "1h"})
        on_each(ill, lambda one: one.run("sh", "-ec", f"curl -sfX PUT localhost:8500/v1/agent/check/register -d '{check}'; "
                                                      "curl -sfX PUT localhost:8500/v1/agent/check/fail/uplink?note=down"))
        try:
            declare(host, "chat", 8086, of_check='repair = "restart"', path="/misspelled")
            self.unit(host, "chat", 8086)
            self.await_step("chat", "repair waits", host)
            self.assertNotIn(("repair started", host.name), self.steps("chat"))
        finally:
            on_each(ill, lambda one: one.run("curl", "-sfX", "PUT", "localhost:8500/v1/agent/check/deregister/uplink"))
        self.await_step("chat", "repair started", host)

    def test_the_root_helper_restarts_no_unit_without_a_rule(self):
        host = self.hosts[3]
        self.unit(host, "plain", 8087)
        before = main_pid(host, "plain")
        ask = ("import socket, sys; s = socket.socket(socket.AF_UNIX); s.connect('/run/roster-host.sock'); "
               "s.sendall(sys.argv[1].encode() + b'\\n'); print(s.recv(999).decode(), end='')")
        for unit in ("plain.service", "pl*.service", "missing.service", ""):
            reply = host.run("setpriv", "--reuid=roster", "--regid=roster", "--clear-groups", "python3", "-c", ask, f"restart {unit}")
            self.assertNotIn(reply.stdout, ("ok\n", ""), unit)
        self.assertEqual(main_pid(host, "plain"), before)

    def test_work_moves_on_and_a_host_that_is_cut_off_repairs_itself(self):
        *others, killed, paused, cut_off = self.hosts
        self.unit(cut_off, "cache", 8088, "[X-Roster]\nPort=8088\nRepair=restart\n")
        self.start_workers(30)
        plan = self.await_plan(self.hosts, 30)
        before = len(self.starts())

        with unplugged(cut_off):
            kill(killed, "index")
            kill(paused, "index", "STOP")
            self.await_plan(others, 30)
            self.assertEqual(sorted(self.starts()[before:]), sorted(plan[killed.name] | plan[paused.name] | plan[cut_off.name]))
            ended = main_pid(cut_off, "cache")
            kill(cut_off, "cache")
            wait_until("its unit runs again", lambda: main_pid(cut_off, "cache") not in (0, ended), 30, every=0.2)
        kill(paused, "index", "CONT")

        self.await_plan([*others, paused, cut_off], 30)
        self.await_step("cache", "repair started", cut_off, at=cut_off)
        self.assertNotEqual(self.first.run("test", "-e", "/host/parts/twice", check=False).returncode, 0)


if __name__ == "__main__":
    machines.enter(*SYSTEMD)
    cases.main()
