#!/usr/bin/python3
"""The agent as a service: the files of `cmake --install` with a real systemd."""

import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import cases
import private_host
from roster import ROOT, wait_until
from systemd_host import SYSTEMD, InstalledAgent, install

WEB = "web.service.roster.internal"


class Service(InstalledAgent):
    def await_journal(self, text, *options):
        """journald stores a line some time after it was written."""
        wait_until(f"the journal has {text}", lambda: text in self.host.run("journalctl", "-u", "roster", "-o", "cat", *options).stdout)

    def await_status(self, text):
        wait_until(f"the status has {text}", lambda: text in self.show("StatusText"))

    def test_it_starts_answers_and_stops(self):
        self.host.run("systemctl", "start", "roster")

        wait_until("a leader", lambda: self.host.run("curl", "-sf", "localhost:8500/v1/status/leader", check=False).stdout)
        node = self.get("/v1/agent/self")["Config"]["NodeName"]
        ask = ["dig", "+short", "@127.0.0.1", "-p", "8600", f"{node}.node.roster.internal"]
        wait_until("its node is answered", lambda: self.host.run(*ask).stdout == "127.0.0.1\n")

        self.await_status("serving")

        self.host.run("systemctl", "stop", "roster")
        self.assertEqual(self.show("Result"), "success")

    def test_starting_does_not_wait_for_other_servers(self):
        self.configure("""[coord]
            peer_listen = "127.0.0.1:2888"
            servers = ["127.0.0.1:2888", "127.0.0.1:2889", "127.0.0.1:2890"]""")

        self.host.run("systemctl", "start", "roster", timeout=20)

        self.assertEqual(self.show("ActiveState"), "active")
        self.await_status("127.0.0.1:2889, 127.0.0.1:2890")
        self.assertIn("status: SERVFAIL", self.host.run("dig", "@127.0.0.1", "-p", "8600", "web.service.roster.internal").stdout)
        self.assertEqual(self.host.run("curl", "-sf", "localhost:8500/v1/status/leader").stdout, '""')

    def output(self, check):
        return self.get("/v1/agent/checks").get(check, {}).get("Output", "")

    def test_the_output_of_a_script_that_the_sandbox_breaks_says_what_to_do(self):
        self.host.write("/usr-local-check/silent", "#!/bin/sh\npidof systemd >/dev/null\n")
        self.host.run("chmod", "-R", "755", "/usr-local-check")
        self.configure("[checks]\nenable_script_checks = true\n" + "".join(
            f'[[check]]\nname = "{name}"\nargs = {json.dumps(args)}\ninterval = "1s"\n' for name, args in {
                "hidden": ["pidof", "systemd"], "jit": ["node", "-e", "0"], "file": ["/usr-local-check/silent"],
                "trapped": ["timeout", "9", "node", "-e", "0"]}.items()))
        self.host.run("systemctl", "start", "roster")

        for check, directive in {"hidden": "ProtectProc=default", "jit": "MemoryDenyWriteExecute=no",
                                 "file": "ProtectProc=default", "trapped": "MemoryDenyWriteExecute=no"}.items():
            said = wait_until(f"{check} is explained", lambda: self.output(check), 30)
            self.assertRegex(said, f"systemctl edit roster.*{directive}")
        refused = self.host.run("curl", "-s", "-X", "PUT", "localhost:8500/v1/agent/check/register", "-d",
                                '{"Name": "x", "Args": ["pidof", "systemd"], "Interval": "1s"}').stdout
        self.assertRegex(refused, "pidof.*ProtectProc=")

        self.host.write("/etc/systemd/system/roster.service.d/override.conf",
                        "[Service]\nProtectProc=default\nMemoryDenyWriteExecute=no\n")
        self.host.run("systemctl", "daemon-reload")
        self.host.run("systemctl", "restart", "roster")
        for check in ("hidden", "jit", "file", "trapped"):
            wait_until(f"{check} passes", lambda: self.get("/v1/agent/checks").get(check, {}).get("Status") == "passing", 30)

    def test_root_can_restore_the_newest_backup(self):
        self.configure('[coord.backup]\ninterval = "1s"\n')
        self.host.run("systemctl", "start", "roster")
        put = ["curl", "-sf", "-X", "PUT", "localhost:8500/v1/kv/color", "-d", "blue"]
        wait_until("an entry is written", lambda: self.host.run(*put, check=False).stdout == "true")
        backups = ["sh", "-c", "ls /var/lib/roster/backups"]
        before = set(self.host.run(*backups).stdout.split())
        wait_until("two more backups", lambda: len(set(self.host.run(*backups).stdout.split()) - before) > 1)
        self.host.run("systemctl", "stop", "roster")

        self.host.run("/host/usr/local/bin/roster", "snapshot", "restore", "--force")
        self.host.run("systemctl", "start", "roster")
        self.await_color("blue")

    def test_root_restores_a_snapshot_that_the_services_user_cannot_read(self):
        self.configure("")
        self.host.run("systemctl", "start", "roster")
        put = ["curl", "-sf", "-X", "PUT", "localhost:8500/v1/kv/color", "-d", "blue"]
        wait_until("an entry is written", lambda: self.host.run(*put, check=False).stdout == "true")
        self.host.run("chmod", "700", "/root")
        self.host.run("/host/usr/local/bin/roster", "snapshot", "save", "/root/saved")
        self.host.run("systemctl", "stop", "roster")

        self.host.run("/host/usr/local/bin/roster", "snapshot", "restore", "/root/saved", "--force")
        self.host.run("systemctl", "start", "roster")
        self.await_color("blue")

    def await_color(self, color: str) -> None:
        got = ["curl", "-sf", "localhost:8500/v1/kv/color?raw"]
        wait_until("the entry is back", lambda: self.host.run(*got, check=False).stdout == color)

    def test_an_invalid_configuration_is_reported_and_not_used(self):
        good = '[http]\nnames = ["first.example"]\n'
        broken = "/etc/roster/roster.toml:2: "
        self.configure(good)
        self.host.run("systemctl", "start", "roster")
        self.configure(good.replace("names", "nams"))

        reloaded = self.host.run("systemctl", "reload", "roster", check=False)
        self.assertNotEqual(reloaded.returncode, 0)
        self.host.run("systemctl", "restart", "roster")

        self.await_status(broken)
        self.await_journal(broken, "-p", "err")
        self.assertEqual(self.host.run("curl", "-sf", "-H", "Host: first.example", "localhost:8500").returncode, 0)

        self.configure(good)
        self.host.run("systemctl", "reload", "roster")
        wait_until("the status is mended", lambda: broken not in self.show("StatusText"))

        self.host.run("chmod", "0600", "/etc/roster/roster.toml")
        self.host.run("chown", "root:root", "/etc/roster/roster.toml")
        self.host.run("systemctl", "restart", "roster")
        self.await_status("Permission denied")

    def start_beside_another(self):
        """Starts the service with `web`, connected to another agent's core. Returns the other agent's HTTP address."""
        other = "127.0.0.1:9500"
        # The bus starts on demand here. On a real host, it runs and knows systemd long before a restart.
        wait_until("systemd is on the bus", lambda: self.host.run("busctl", "status", "org.freedesktop.systemd1", check=False).returncode == 0)
        self.host.run("systemd-run", "--unit=other", "--uid=roster", "/host/usr/local/bin/roster", "agent", "--dev", "--node=other",
                      f"--http-listen={other}", "--dns-listen=127.0.0.1:9600", "--coord-listen=127.0.0.1:9181")
        self.configure("""node = "host1"
            [coord]
            connect = "127.0.0.1:9181"
            session_timeout = "60s"
            [[service]]
            name = "web"
            port = 80
              [[service.check]]
              ttl = "1h" """)
        self.host.run("systemctl", "start", "roster")
        passing = ("curl", "-sf", "-X", "PUT", "localhost:8500/v1/agent/check/pass/service:web")
        wait_until("its check is there", lambda: self.host.run(*passing, check=False).returncode == 0)
        wait_until("it passes", lambda: self.passing(other).startswith("[{"))
        wait_until("it is answered", lambda: self.host.run("dig", "+short", "@127.0.0.1", "-p", "8600", WEB).stdout)
        return other

    def passing(self, other):
        return self.host.run("curl", "-s", f"{other}/v1/health/service/web?passing").stdout

    def crash(self):
        self.host.run("systemctl", "kill", "--signal=KILL", "roster")
        wait_until("it is back", lambda: self.show("NRestarts") == "1" and self.show("SubState") == "running")

    def ask(self, rate):
        """Sends a stream of queries for `web`, see query_stream.py."""
        shutil.copy(ROOT / "tests/system/query_stream.py", self.share)
        return self.host.popen("/host/query_stream.py", "8600", WEB, str(rate), stdin=subprocess.PIPE,
                               stdout=subprocess.PIPE)

    def test_a_restart_is_invisible_and_a_stop_is_noticed_at_once(self):
        other = self.start_beside_another()
        registered = self.passing(other)

        asking = self.ask(1000)
        for _ in range(3):
            self.host.run("systemctl", "restart", "roster")
        answers = json.loads(asking.communicate("")[0])

        self.assertGreater(answers["sent"], 0)
        self.assertEqual((answers["lost"], answers["wrong"]), (0, 0), answers)
        self.crash()
        self.assertEqual(self.passing(other), registered)

        self.host.run("systemctl", "stop", "roster")
        wait_until("its service is gone", lambda: self.passing(other) == "[]")

        self.host.run("systemctl", "stop", "other")
        self.host.run("systemctl", "start", "roster")
        self.assertIn("Stale Answer", self.host.run("dig", "@127.0.0.1", "-p", "8600", WEB).stdout)
        read = self.host.run("curl", "-si", "localhost:8500/v1/health/service/web").stdout
        self.assertIn("X-Consul-KnownLeader: false", read)
        self.assertNotIn("X-Consul-LastContact: 0", read)

    def test_the_agent_leaves_unless_systemd_reports_a_restart(self):
        other = self.start_beside_another()
        # New clients find a bus that never answers. The real one goes on, because systemd itself would hang without it.
        self.host.run("rm", "/run/dbus/system_bus_socket")
        self.host.run("systemd-run", "--socket-property=ListenStream=/run/dbus/system_bus_socket", "sleep", "infinity")

        self.host.run("systemctl", "restart", "roster")

        self.await_journal("leave=true")
        wait_until("it is registered again", lambda: self.passing(other).startswith("[{"))

    def test_the_agent_starts_with_a_full_disk(self):
        self.host.run("sh", "-c", "mkdir -p /var/lib/roster && mount -t tmpfs -o size=300m,mode=700 tmpfs /var/lib/roster"
                      " && chown roster:roster /var/lib/roster")
        self.host.run("systemctl", "start", "roster")
        self.await_status("serving")
        self.host.run("sh", "-c", "cat /dev/zero >/var/lib/roster/filler", check=False)

        self.host.run("systemctl", "restart", "roster")

        self.await_status("serving")
        self.await_journal("No space left on device", "-p", "err")

    def test_damaged_files_of_an_earlier_run_are_set_aside(self):
        self.host.run("systemctl", "start", "roster")
        self.host.run("sh", "-c", "echo damaged > /var/lib/roster/catalog")
        self.configure('[http]\nlisten = ["127.0.0.1:8501"]\n')

        self.crash()

        self.await_journal("file=/var/lib/roster/catalog.refused")
        self.await_journal('name="tcp 127.0.0.1 8500"')
        self.assertNotEqual(self.host.run("curl", "-s", "localhost:8500", check=False).returncode, 0)

        for address in ("0.0.0.0", "127.0.0.1"):
            self.configure(f'[http]\nlisten = ["{address}:8501"]\n')
            self.host.run("systemctl", "restart", "roster")
            self.host.run("curl", "-sf", "localhost:8501")


class Installed(unittest.TestCase):
    def test_the_manual_and_the_completions_are_installed(self):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="roster-test-"))
        self.addCleanup(shutil.rmtree, folder, True)
        install(folder)

        pages = sorted((folder / "usr/local/share/man").glob("man*/*"))

        self.assertIn("roster-watch.1", [page.name for page in pages])
        for page in pages:
            done = subprocess.run(["man", "--warnings", "-E", "UTF-8", "-l", str(page)], capture_output=True, text=True,
                                  env={**os.environ, "MANROFFSEQ": "", "MANWIDTH": "80"})
            self.assertEqual((done.returncode, done.stderr), (0, ""), page.name)
        for shell in ("bash-completion/completions/roster", "zsh/vendor-completions/_roster",
                      "fish/vendor_completions.d/roster.fish"):
            self.assertIn("roster completion candidates", (folder / "usr/local/share" / shell).read_text())
        configuration = folder / "etc/roster/roster.toml"
        configuration.write_text("# edited\n")
        install(folder)
        self.assertEqual(configuration.read_text(), "# edited\n")
        for file in ("usr/local/lib/systemd/system/roster.service", "usr/local/share/doc/roster/README.md",
                     "usr/local/share/doc/roster/docs/operating.md"):
            self.assertTrue((folder / file).is_file(), file)


if __name__ == "__main__":
    private_host.enter(*SYSTEMD, "nodejs", "man-db")
    cases.main()
