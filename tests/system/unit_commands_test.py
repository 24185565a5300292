#!/usr/bin/python3
"""Commands that root runs below systemd: in the scope of a terminal, and while a unit stops."""

import json
import time

import cases
import private_host
from roster import wait_until
from systemd_host import SYSTEMD, InstalledAgent

ROSTER = "/host/usr/local/bin/roster"


class UnitCommands(InstalledAgent):
    def start(self, **service: str) -> None:
        lines = "".join(f"{key}={value}\n" for key, value in service.items())
        self.host.write("/etc/systemd/system/web.service",
                        f"[Service]\nExecStart=/bin/sleep inf\n{lines}[X-Roster]\nPort=8080\nMeta=dns-ttl=30s check-listener=false\n")
        self.host.run("systemctl", "start", "roster", "web")
        wait_until("it is answered", lambda: self.answer() == "127.0.0.1\n", 20)

    def answer(self) -> str:
        return self.host.run("dig", "+short", "@127.0.0.1", "-p", "8600", "web.service.roster.internal").stdout

    def test_root_can_do_everything_in_a_scope_with_any_name(self) -> None:
        self.start()
        for scope in ("tmux-spawn-a07017d9", "vte-spawn-8a3864e7", "app-gnome-xterm-42", "backup"):
            with self.subTest(scope):
                drained = self.host.run("systemd-run", "--scope", f"--unit={scope}", ROSTER, "drain", "--all", "--wait", "0s")
                self.assertIn("draining host", drained.stdout)
                self.host.run(ROSTER, "undrain", "--all")

    def test_root_can_do_everything_in_the_control_group_of_a_unit(self) -> None:
        """systemd runs the command in the group `.control`, because the unit creates its own groups."""
        self.start()
        self.host.write("/etc/systemd/system/keeper.service",
                        f"[Service]\nDelegate=yes\nExecStart=/bin/sleep inf\nExecReload={ROSTER} drain --all --wait 0s\n")
        self.host.run("systemctl", "start", "keeper")

        self.host.run("systemctl", "reload", "keeper")

        wait_until("it is drained", lambda: self.answer() == "")

    def test_a_drain_ends_before_systemds_timeout(self) -> None:
        """Clients may cache the service for 30 s, but Debian's nginx has 5 s to stop."""
        for command in (f"{ROSTER} drain --unit %n --stopping", f"{ROSTER} drain web --wait 20s", f"-+{ROSTER} drain --unit %n --wait 1m"):
            with self.subTest(command):
                self.start(TimeoutStopSec="15", ExecStop=command)
                self.host.run("systemctl", "daemon-reload")

                begin = time.monotonic()
                self.host.run("systemctl", "stop", "web")

                self.assertGreater(time.monotonic() - begin, 1)
                self.assertEqual(self.host.run("systemctl", "show", "-P", "Result", "web").stdout, "success\n")
                self.host.run(ROSTER, "undrain", "web", check=False)


class StoppingUnit(InstalledAgent):
    """The sink hangs while /run/hold exists, and the unit's drain would wait for an hour."""

    def setUp(self) -> None:
        super().setUp()
        self.host.write("/etc/roster/roster.d/sink.toml", """[[sink]]
            name = "slow"
            kind = "exec"
            services = ["web"]
            command = ["/bin/sh", "-c", "while [ -e /run/hold ]; do sleep 0.1; done; cat >/var/lib/roster/told"]
            wait_max = "200ms"
            timeout = "5m"
            """)
        self.host.write("/etc/systemd/system/web.service",
                        "[Service]\nExecStart=python3 -m http.server --bind 127.0.0.1 8080\nTimeoutStopSec=1h\n"
                        f"ExecStop={ROSTER} drain --unit %n --stopping --wait 1h\n[X-Roster]\nPort=8080\nCheck=http://127.0.0.1:8080/\n")
        self.host.run("systemctl", "start", "roster")
        self.addCleanup(self.host.run, "rm", "-f", "/run/hold")

    def add_other_instance(self) -> None:
        self.host.run(ROSTER, "register", "--name", "web", "--id", "other", "--port", "8081")

    def start_and_hold_sink(self) -> None:
        self.host.run("systemctl", "start", "web")
        wait_until("the sink has it", self.is_in_sink, 20)
        self.host.run("touch", "/run/hold")

    def is_in_sink(self) -> bool:
        return "8080" in self.host.run("cat", "/var/lib/roster/told", check=False).stdout

    def state(self) -> str:
        return self.host.run("systemctl", "show", "-P", "ActiveState", "web").stdout.strip()

    def waits(self) -> list[str]:
        drain = json.loads(self.host.run("curl", "-sA", "roster", "localhost:8500/v1/roster/drain/web").stdout)
        return [wait.split()[0] for wait in drain["Waits"]]

    def test_a_unit_stops_only_after_the_sinks_have_released_it(self) -> None:
        self.add_other_instance()
        for _ in range(2):  # The first release must not count for the second stop.
            self.start_and_hold_sink()

            self.host.run("systemctl", "stop", "--no-block", "web")

            wait_until("only the sink is left, or nothing", lambda: self.waits() in (["sink"], []), 20)
            self.assertEqual((self.waits(), self.state()), (["sink"], "deactivating"))
            self.host.run("rm", "/run/hold")
            wait_until("it has stopped", lambda: self.state() == "inactive", 20)
            self.assertFalse(self.is_in_sink())

    def test_the_only_instance_does_not_wait_for_sinks(self) -> None:
        self.start_and_hold_sink()

        self.host.run("systemctl", "stop", "--no-block", "web")

        wait_until("it has stopped", lambda: self.state() == "inactive", 20)
        self.assertTrue(self.is_in_sink())

    def test_the_wait_ends_with_the_program(self) -> None:
        self.add_other_instance()
        self.start_and_hold_sink()
        self.host.run("systemctl", "stop", "--no-block", "web")
        wait_until("only the sink is left", lambda: self.waits() == ["sink"], 20)

        self.host.run("systemctl", "kill", "--kill-who=main", "web")

        wait_until("it has stopped", lambda: self.state() == "inactive", 20)
        self.assertTrue(self.is_in_sink())


if __name__ == "__main__":
    private_host.enter(*SYSTEMD)
    cases.main()
