#!/usr/bin/python3
"""Commands that root runs below systemd: in the scope of a terminal, and while a unit stops."""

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


if __name__ == "__main__":
    private_host.enter(*SYSTEMD)
    cases.main()
