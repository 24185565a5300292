#!/usr/bin/python3
"""A unit of a real systemd is a service in one way, whether a command, its own section or a file declares it."""

import json
import shlex

import cases
import private_host
from roster import wait_until
from systemd_host import SYSTEMD, InstalledAgent

ROSTER = "/host/usr/local/bin/roster"
UNITS = "/etc/systemd/system"
# Opens each port as soon as the file /run/open-PORT exists.
LISTEN = """import os, socket, sys, time
kept = {}
while True:
    for port in sys.argv[1:]:
        if port not in kept and os.path.exists("/run/open-" + port):
            kept[port] = socket.create_server(("127.0.0.1", int(port)))
    time.sleep(0.05)
"""
ASK = "dig +short @127.0.0.1 -p 8600 {}.service.roster.internal SRV"


class UnitHost(InstalledAgent):
    def setUp(self) -> None:
        super().setUp()
        self.host.write("/opt/listen", LISTEN)
        self.do("touch /run/open-8080; systemctl start roster; roster ready --wait 60s")

    def do(self, script: str) -> str:
        return self.host.run("sh", "-ec", f"PATH=/host/usr/local/bin:$PATH; exec 2>&1; {script}").stdout

    def write(self, name: str, lines: str = "", ports: str = "8080") -> None:
        self.host.write(f"{UNITS}/{name}.service", f"[Service]\nExecStart=/usr/bin/python3 -IS /opt/listen {ports}\n{lines}\n")
        self.do("systemctl daemon-reload")

    def start(self, name: str, lines: str = "", ports: str = "8080") -> None:
        self.write(name, lines, ports)
        self.do(f"systemctl start {name}")

    def declare(self, text: str) -> None:
        self.host.write("/etc/roster/services.d/one.toml", f"[[service]]\n{text}\n")
        self.do("roster reload")

    def ports(self, name: str = "web") -> list[int]:
        return sorted(int(line.split()[2]) for line in self.do(ASK.format(name)).splitlines())

    def serves(self, port: int, name: str = "web") -> None:
        wait_until(f"{name} is answered with {port}", lambda: self.ports(name) == [port], 20)

    def problems(self) -> dict[str, str]:
        status = json.loads(self.host.run(ROSTER, "status", "--json", check=False).stdout)
        return {line["Problem"]: line["Why"] for line in status["Wrong"] + status["Notices"] if line.get("Problem", "").startswith("unit_")}

    def checks(self, name: str = "web") -> dict[str, dict]:
        return {check["CheckID"]: check for check in self.get(f"/v1/health/checks/{name}") or []}


class Declarations(UnitHost):
    def test_the_command_takes_every_check_and_a_weight(self) -> None:
        self.start("web")
        script = shlex.quote("""test "$(printf '%s' 'a b')" = 'a b' && test -e /run/primary || exit 2""")

        self.do("roster register --unit web --port 8080 --weight 7 --check-tcp 127.0.0.1:8080 --check-udp 127.0.0.1:8600 --check-ttl 1h "
                f"--check-command {script} --check-tag primary --interval 1s --timeout 500ms --start-period 30s --enable-tag-override")

        self.assertEqual([(check["Type"], check["Interval"]) for id, check in sorted(self.checks().items()) if id.startswith("service:")],
                         [("tcp", "1s"), ("udp", "1s"), ("script", "1s"), ("ttl", "")])
        self.assertEqual(self.do(f"cat {UNITS}/web.service.d/roster.conf").count("start_period=30s"), 3)
        self.do("curl -sfX PUT localhost:8500/v1/agent/check/pass/service:web:4")
        self.serves(8080)
        self.assertEqual(self.do(ASK.format("web")).split()[1], "7")
        self.assertEqual(self.ports("primary.web"), [])
        self.do("touch /run/primary")
        self.serves(8080, "primary.web")
        self.do(f"roster register --unit web --port 8080 --check-command {script} --check-tag primary")

    def test_the_flags_work_without_a_unit(self) -> None:
        self.start("web")

        self.do("roster register api --port 8080 --weight 7 --check-tcp 127.0.0.1:8080 --start-period 30s")

        self.assertEqual(self.do(ASK.format("api")).split()[1:3], ["7", "8080"])
        for wrong in ("--weight 0", "--weight 65536", "--start-period 1s", "--check-tcp :1 --start-period soon", "--check-grpc nowhere"):
            self.assertEqual(self.host.run(ROSTER, "register", "--unit", "web", *wrong.split(), check=False).returncode, 2, wrong)
        self.do(f"test ! -e {UNITS}/web.service.d")

    def test_the_section_takes_what_a_file_takes(self) -> None:
        self.start("web", '[X-Roster]\nPorts=http port=8080 default=yes\nPorts=admin port=9000\nWeight=5\nZone=a\nInterval=1s\n'
                          'Check=script="test ! -e /run/%N-ill || exit 2"\nCheck=127.0.0.1:8080')

        self.serves(8080)
        self.assertEqual(self.get("/v1/agent/service/web")["Weights"], {"Passing": 5, "Warning": 1})
        self.host.write(f"{UNITS}/web.service.d/more.conf", "[X-Roster]\nCheck=127.0.0.1:1 start_period=1h initial_status=passing interval=100ms\n")
        self.do("systemctl daemon-reload")
        wait_until("it has the third check", lambda: "service:web:3" in self.checks())
        self.do("touch /run/web-ill")
        wait_until("the script fails", lambda: self.checks()["service:web:1"]["Status"] == "critical")
        self.assertEqual(self.checks()["service:web:3"]["Status"], "passing", "it is in its start period")
        self.write("web", "[X-Roster]\nCheck=127.0.0.1:8080 intervall=1s")
        wait_until("the status has the typo", lambda: 'did you mean "interval"' in self.problems().get("unit_refused", ""))

    def test_a_script_of_a_unit_obeys_the_setting_for_scripts(self) -> None:
        self.configure("[checks]\nenable_local_script_checks = false\n")
        self.do("systemctl restart roster")

        self.start("web", "[X-Roster]\nPort=8080\nCheck=script=true")

        wait_until("it is not run", lambda: "switched off" in self.checks().get("service:web", {}).get("Output", ""), 20)

    def test_one_command_adds_the_drain_to_a_unit_that_a_file_declares(self) -> None:
        self.write("web", f"ExecStop=/bin/sh -c 'echo asked: $$({ASK.format('shop')}) >/run/asked'")
        self.declare('name = "shop"\nid = "shop-1"\nunit = "web.service"\nport = 8080')

        self.assertIn("one.toml", self.do("roster register --unit web"))

        self.do("systemctl start web")
        self.serves(8080, "shop")
        self.assertNotIn("X-Roster", self.do("systemctl cat web"))
        self.do("systemctl restart web")
        self.assertEqual(self.do("cat /run/asked"), "asked:\n")
        self.assertIn("as well", self.do("roster register --unit web --port 8080"))
        self.assertIn("stays a service", self.do("roster deregister --unit web"))
        self.serves(8080, "shop")

    def test_a_file_may_come_after_the_command(self) -> None:
        self.start("web")
        self.do("roster register --unit web")

        self.declare('name = "shop"\nunit = "web.service"\nport = 8080')

        self.serves(8080, "shop")
        self.assertEqual((self.ports(), self.problems()), ([], {}))

    def test_the_repeated_command_keeps_its_service_and_its_port_beside_that_of_a_file(self) -> None:
        self.start("web", ports="8080 9100")
        self.do("roster register --unit web")
        self.serves(8080)
        self.declare('name = "web-metrics"\nid = "web-metrics"\nunit = "web.service"\nport = 9100')
        self.do("touch /run/open-9100")
        self.serves(9100, "web-metrics")

        self.do("roster register --unit web; systemctl restart roster; roster ready --wait 60s")

        wait_until("it has seen both ports", lambda: "unit_port_doubtful" in self.problems(), 20)
        self.serves(8080)

    def test_a_registered_unit_moves_to_a_file_and_a_pattern_is_refused(self) -> None:
        self.start("web")
        self.do("roster register --unit web --port 8080 --tag old")
        self.declare('name = "shop"\nid = "shop"\nunit = "web.service"\nport = 8080')

        self.do("roster register --unit web")

        self.serves(8080, "shop")
        wait_until("the first service is gone", lambda: not self.ports())
        self.assertEqual(self.host.run(ROSTER, "register", "--unit", "w*", check=False).returncode, 2)

    def test_a_file_that_repeats_a_registered_unit_is_reported_until_it_takes_over(self) -> None:
        self.start("web")
        self.do("roster register --unit web --port 8081")
        self.declare('name = "web"\nunit = "web.service"\nport = 8080')
        wait_until("status names the section", lambda: "[X-Roster]" in self.problems().get("unit_id_taken", ""))

        self.do("roster register --unit web")

        self.serves(8080)
        wait_until("the problem is gone", lambda: not self.problems())

    def test_the_drain_runs_no_program_from_the_path_of_the_unit(self) -> None:
        self.host.write("/opt/own/systemctl", "#!/bin/sh\n>/run/has-run\n")
        self.do("chmod +x /opt/own/systemctl")
        self.start("web", "Environment=PATH=/opt/own")
        self.do("roster register --unit web")
        self.write("web", "Environment=PATH=/opt/own\nExecStop=/usr/bin/touch /run/has-stopped")

        self.do("systemctl stop web")

        self.assertEqual(self.do("echo /run/has-*"), "/run/has-stopped\n")

    def test_a_running_unit_waits_for_its_listener(self) -> None:
        for name, port in (("web", 8081), ("api", 8082)):
            self.start(name, ports=f"{port} 8083")
        self.start("seen", "[X-Roster]")
        self.serves(8080, "seen")  # So the agent has seen the earlier starts, too.

        def waits(name: str, port: int) -> None:
            wait_until("it is registered", lambda: any(one["ServicePort"] == port for one in self.get(f"/v1/catalog/service/{name}")))
            self.assertEqual(self.ports(name), [])
            self.do(f"touch /run/open-{port}")
            self.serves(port, name)

        self.do("roster register --unit web --port 8081")
        waits("web", 8081)
        self.declare('name = "api"\nunit = "api.service"\nport = 8082')
        waits("api", 8082)
        self.do("systemctl stop api; roster register --unit web --port 8083")
        waits("web", 8083)

    def test_a_unit_keeps_its_port_when_it_opens_another(self) -> None:
        self.start("web", "[X-Roster]", "8080 8005")
        self.serves(8080)

        self.do("touch /run/open-8005")

        for command in ("true", "systemctl restart roster", "systemctl restart web", "systemctl stop web; systemctl start web"):
            self.do(f"{command}; roster ready --wait 60s")
            wait_until(f"the doubt is told after {command}", lambda: "8005" in self.problems().get("unit_port_doubtful", ""), 20)
            self.serves(8080)
        self.do("roster register --unit web --port 8080")
        wait_until("the doubt is gone", lambda: not self.problems())


class Aliases(UnitHost):
    def setUp(self) -> None:
        super().setUp()
        self.start("mariadb", "[Install]\nAlias=mysql.service")
        self.do("systemctl enable mariadb")

    def test_a_file_registers_drains_and_repairs_the_unit(self) -> None:
        self.do("systemctl start roster-host.socket")

        self.declare('name = "db"\nunit = "mysql.service"\nrepair = "restart"')

        self.serves(8080, "db")
        self.assertIn("one.toml", self.do("roster register --unit mariadb"))
        self.do("roster drain --unit mysql")
        self.assertEqual(self.ports("db"), [])
        self.do("roster undrain --unit mysql")
        self.is_repaired()

    def test_a_check_follows_and_repairs_the_unit(self) -> None:
        self.do("systemctl start roster-host.socket")

        self.declare('name = "db"\nport = 8080\nrepair = "restart"\n[[service.check]]\nsystemd = "mysql.service"')

        self.serves(8080, "db")
        self.is_repaired()
        self.do("systemctl stop mariadb")
        wait_until("the check fails", lambda: self.checks("db")["service:db"]["Status"] == "critical")

    def is_repaired(self) -> None:
        killed = self.do("systemctl show -P MainPID mariadb; systemctl kill --signal=KILL mariadb")
        wait_until("it runs again", lambda: self.do("systemctl show -P MainPID mariadb") not in (killed, "0\n"), 60)
        self.serves(8080, "db")

    def test_both_names_mean_one_drop_in(self) -> None:
        self.do("roster register --unit mysql --name db")
        self.assertEqual(self.ports("db"), [8080])

        self.do("roster deregister --unit mariadb")

        self.assertEqual(self.ports("db"), [])
        self.host.write(f"{UNITS}/mysql.service.d/roster.conf", "[X-Roster]\nName=db\n")  # as release 0.5.0 named it
        self.do("roster register --unit mariadb; roster deregister --unit mysql")
        self.assertNotIn("X-Roster", self.do("systemctl cat mariadb"))


class StopCommands(UnitHost):
    @staticmethod
    def note(word: str) -> str:
        """The command also writes down the answer that clients would still get."""
        return f"ExecStop=/bin/sh -c 'echo {word} $$({ASK.format('web')}) >>/run/ran'\n"

    def stop(self, unit: str = "web") -> list[str]:
        self.do(f"systemctl daemon-reload; systemctl start {unit}")
        self.serves(8080)
        return self.do(f": >/run/ran; systemctl stop {unit}; cat /run/ran").splitlines()

    def test_the_present_commands_run_after_the_drain(self) -> None:
        self.write("web", self.note("first"))
        self.do("roster register --unit web --port 8080")
        self.assertEqual(self.stop(), ["first"])

        self.write("web", self.note("second"))
        self.assertEqual(self.stop(), ["second"])
        self.host.write(f"{UNITS}/web.service.d/override.conf", "[Service]\n" + self.note("edited"))
        self.assertEqual(self.stop(), ["second", "edited"])
        self.assertEqual(self.stop(), ["second", "edited"])
        self.host.write(f"{UNITS}/web.service.d/override.conf", "[Service]\nExecStop=\n")
        self.assertEqual(self.stop(), [])

        self.assertEqual(self.do("journalctl -u web -o cat").count("renewed the copy"), 3)
        self.do("roster deregister --unit web")
        self.assertNotIn("roster.conf", self.do("systemctl cat web"))

    def test_a_drop_in_of_release_0_5_0_is_renewed_also_without_an_agent(self) -> None:
        self.start("web", "ProtectSystem=strict\nReadWritePaths=/run\nExecStop=/bin/touch /run/new")
        self.host.write(f"{UNITS}/web.service.d/roster.conf",
                        "# Written by 'roster register --unit'; 'roster deregister --unit' removes it.\n[X-Roster]\nPort=8080\n"
                        f"[Unit]\nAfter=roster.service\n[Service]\nExecStop=\nExecStop=-+{ROSTER} drain --unit %n --stopping --wait 10s\n"
                        "ExecStop=/bin/touch /run/old\n")
        self.do("systemctl daemon-reload")
        self.serves(8080)

        self.do("systemctl stop roster; systemctl stop web")

        self.assertEqual({"old", "new"} & set(self.do("ls /run").split()), {"new"})
        self.assertEqual(self.do("systemctl show -P Result web"), "success\n")

    def test_the_copy_is_renewed_during_a_restart_and_a_shutdown(self) -> None:
        self.start("web", "ExecStop=/bin/touch /host/first")
        self.do("roster register --unit web --port 8080")

        self.write("web", "ExecStop=/bin/touch /host/second")
        self.do("systemctl restart web")
        self.serves(8080)
        self.write("web", "ExecStop=/bin/touch /host/third")
        self.do("systemctl reboot")

        wait_until("the host is down", lambda: self.host.unshare.poll() is not None, 60)
        self.assertEqual([name for name in ("first", "second", "third") if (self.share / name).exists()], ["second", "third"])

    def test_each_instance_of_a_template_runs_its_own_commands(self) -> None:
        self.write("web@", self.note("all"))
        self.host.write(f"{UNITS}/web@1.service.d/override.conf", "[Service]\n" + self.note("only-%i"))
        self.do("roster register --unit web@ --port 8080")

        self.assertEqual(self.stop("web@1"), ["all", "only-1"])
        self.assertEqual(self.stop("web@2"), ["all"])

        self.do("roster deregister --unit web@")
        self.assertNotIn("roster.conf", self.do("systemctl cat web@1"))

    def test_a_later_drop_in_runs_once_and_is_named_if_it_removes_the_drain(self) -> None:
        self.write("web")
        self.host.write(f"{UNITS}/web.service.d/zz.conf", "[Service]\n" + self.note("last"))
        self.do("roster register --unit web --port 8080")
        self.assertEqual(self.stop(), ["last"])

        self.host.write(f"{UNITS}/web.service.d/zz.conf", "[Service]\nExecStop=\n")
        self.do("systemctl daemon-reload; systemctl start web")

        wait_until("the status names it", lambda: "zz.conf" in self.problems().get("unit_without_drain", ""), 20)

    def test_a_change_that_systemd_has_not_been_told_of_is_not_loaded(self) -> None:
        self.start("web", self.note("first"))
        self.do("roster register --unit web --port 8080")

        self.do(f"sed -i s/first/second/ {UNITS}/web.service; systemctl stop web")

        self.assertEqual(self.do("cat /run/ran"), "first\n")
        wait_until("its log says so", lambda: "an old copy" in self.do("journalctl -u web -o cat"))


if __name__ == "__main__":
    private_host.enter(*SYSTEMD)
    cases.main()
