#!/usr/bin/python3
"""Commands below a real systemd: their daemons stay, nobody restarts them, and their results are true."""

import json
import shutil

import cases
import needs
import private_host
from roster import wait_until
from systemd_host import SYSTEMD, InstalledAgent

ROSTER = "/host/usr/local/bin/roster"
# It forks and writes all the time, and needs its standard output.
DAEMON = "setsid sh -ec 'echo $$ >/run/daemon; while :; do echo alive; echo >>/run/beats; sleep 0.1; done' &"
NEEDRESTART = ("PERL5LIB=$(echo /host/needrestart/usr/share/perl5 /host/needrestart/usr/lib/*/perl5/* | tr ' ' :) "
               "/host/needrestart/usr/sbin/needrestart -l -r a -v")


class JobUnits(InstalledAgent):
    def allow(self, script, more=""):
        self.host.write("/etc/roster/script", f"echo >>/run/runs\n{script}\n")
        self.host.write("/etc/roster/roster.d/x.toml", f'[[command]]\nname = "x"\nrun = ["/bin/sh", "/etc/roster/script"]\nuser = "root"\n{more}')
        self.host.run("systemctl", "start", "roster", "roster-host.socket")
        self.host.run(ROSTER, "reload")
        wait_until("the host allows it", lambda: self.host.run(ROSTER, "jobs", "run", "x", "--on", "all", "--dry-run", check=False).returncode == 0, 30)

    def jobs(self, *words):
        return json.loads(self.host.run(ROSTER, "jobs", *words, "--json", check=False).stdout)

    def begin(self):
        number = str(self.jobs("run", "x", "--on", "all", "--wait", "0s")["ID"])
        wait_until("it has begun", lambda: any("begun" in turn["Output"] for turn in self.jobs("show", number)["Turns"]), 30)
        return number

    def result(self, *words):
        turn, = self.jobs(*words or ("run", "x", "--on", "all"))["Turns"]
        return turn["State"], turn["Why"]

    def units(self, pattern):
        return [line.split()[0] for line in self.host.run("systemctl", "list-units", "--all", "--plain", "--no-legend", pattern).stdout.splitlines()]

    def lines(self, path):
        return self.host.run("cat", path, check=False).stdout.count("\n")

    def expect_daemon_and_end_it(self):
        before = self.lines("/run/beats")
        wait_until("the daemon goes on", lambda: self.lines("/run/beats") > before + 2)
        self.host.run("sh", "-c", "kill $(cat /run/daemon)")

    def test_a_daemon_outlives_its_command(self):
        for end, result in (("exit 0", ("done", "")), ("systemctl daemon-reload; exit 3", ("failed", "exit code 3"))):
            with self.subTest(end):
                self.allow(f"{DAEMON}\n{end}")

                self.assertEqual(self.result(), result)

                wait_until("the command's unit is gone", lambda: not self.units("roster-job-*.service"))
                self.expect_daemon_and_end_it()
                wait_until("nothing is left", lambda: not self.units("roster-job-*"))

    def test_a_daemon_outlives_a_repair(self):
        self.allow(DAEMON, '[repair]\npause = "500ms"\n[[service]]\nname = "web"\nport = 8080\nrepair = "x"\n'
                           '[[service.check]]\nargs = ["/bin/sh", "-c", "test -e /run/beats || exit 2"]\ninterval = "1s"\nrepair = "x"\n')

        wait_until("only the scope is left", lambda: [unit[-6:] for unit in self.units("roster-repair-*")] == [".scope"], 30)

        self.expect_daemon_and_end_it()

    def test_a_daemon_outlives_the_root_helper_that_reloaded_it(self):
        self.host.write("/etc/roster/s.mustache", "text")
        self.allow("", f'[[sink]]\nname = "s"\nkind = "template"\nservices = ["*"]\ntemplate = "/etc/roster/s.mustache"\ninto = "/etc/s"\n'
                       f'as_root = true\nreload = """{DAEMON}"""\n')
        wait_until("it runs", lambda: self.lines("/run/beats"), 30)

        self.host.run("systemctl", "stop", "roster", "roster-host.service")

        self.expect_daemon_and_end_it()

    def test_nobody_restarts_a_command(self):
        shutil.copytree(needs.unpacked("needrestart"), self.share / "needrestart", symlinks=True)
        self.host.run("ln", "-s", "/host/needrestart/etc/needrestart", "/etc")
        # To needrestart, a program whose file is gone has been upgraded. It ignores its own parent, hence the subshell.
        self.allow(f"""cp /bin/sleep /etc/old; /etc/old inf & old=$!
                       until [ /proc/$old/exe -ef /etc/old ]; do :; done; rm /etc/old
                       ({NEEDRESTART}; :) >/run/said 2>&1; kill $old
                       echo begun; until [ -e /run/go ]; do sleep 0.1; done""")
        number = self.begin()
        unit, = self.units("roster-job-*")
        self.assertIn(f"refuses restarts of {unit}", self.host.run("cat", "/run/said").stdout)

        for verb in ("restart", "try-restart", "reload-or-restart", "stop"):
            self.assertNotEqual(self.host.run("systemctl", verb, "--no-block", unit, check=False).returncode, 0, verb)
        self.host.run("touch", "/run/go")

        self.assertEqual((self.result("show", number, "--follow"), self.lines("/run/runs")), (("done", ""), 1))

    def test_a_cancellation_ends_all_processes_and_is_no_timeout(self):
        self.allow("trap '' TERM; setsid sleep inf & echo begun; wait")
        number = self.begin()

        self.host.run(ROSTER, "jobs", "cancel", number)

        self.assertEqual(self.result("show", number, "--follow"), ("cancelled", "ended by SIGKILL"))
        self.assertNotEqual(self.host.run("pgrep", "-x", "sleep", check=False).returncode, 0)
        wait_until("nothing is left", lambda: not self.units("roster-job-*"))

    def test_without_dbus_nothing_runs(self):
        self.allow("")
        self.host.run("systemctl", "stop", "dbus.socket", "dbus.service")
        self.host.run("rm", "-f", "/run/dbus/system_bus_socket")

        self.assertEqual((self.result()[0], self.lines("/run/runs")), ("refused", 0))


if __name__ == "__main__":
    private_host.enter(*SYSTEMD, "perl", "procps")
    cases.main()
