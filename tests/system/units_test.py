#!/usr/bin/python3
"""Units of a real systemd as services: they are detected, registered while they are active, and drained before they stop."""

import json
import os
import pathlib
import re
import subprocess
import time

import cases
import private_host
from roster import wait_until
from systemd_host import SYSTEMD, InstalledAgent

SERVER = "/usr/bin/python3 -m http.server --bind 127.0.0.1"
ROSTER = "/host/usr/local/bin/roster"


class Units(InstalledAgent):
    def unit(self, name, command=f"{SERVER} 8080", roster=None, **service):
        lines = "".join(f"{key}={value}\n" for key, value in service.items())
        section = "" if roster is None else f"[X-Roster]\n{roster}\n"
        self.host.write(f"/etc/systemd/system/{name}", f"[Service]\nExecStart={command}\n{lines}{section}")

    def systemctl(self, *words):
        self.host.run("systemctl", *words)

    def instances(self, name="web"):
        """Returns the id and port of each instance, and the output of its systemd check if that is critical."""
        found = {}
        answer = self.host.run("curl", "-sf", f"localhost:8500/v1/health/service/{name}", check=False).stdout
        if not answer:
            return None  # The agent has no catalog yet.
        for entry in json.loads(answer):
            check = next(check for check in entry["Checks"] if check["CheckID"].startswith("systemd:"))
            found[entry["Service"]["ID"]] = check["Output"] if check["Status"] == "critical" else entry["Service"]["Port"]
        return found

    def expect(self, instances, name="web"):
        wait_until(f"{name} is {instances}", lambda: self.instances(name) == instances, 20)

    def log(self):
        return self.host.run("journalctl", "-u", "roster", "-o", "cat").stdout

    def changes(self):
        entries = wait_until("the journal knows web", lambda: self.get("/v1/roster/journal?name=web"))
        return [entry["Change"] for entry in entries]

    def await_answer(self):
        """A unit is registered when it is active, but enters the answers only when its program listens."""
        ask = ["dig", "+short", "@127.0.0.1", "-p", "8600", "web.service.roster.internal"]
        wait_until("DNS answers with web", lambda: self.host.run(*ask).stdout == "127.0.0.1\n")

    def test_a_unit_is_registered_while_it_is_active(self):
        self.unit("web.service", roster="Port=8080")
        self.systemctl("start", "roster", "web")
        self.expect({"web": 8080})
        self.await_answer()

        with self.subTest("it stays while the bus and the agent restart"):
            for service in ("dbus", "roster"):
                self.systemctl("restart", service)
                self.expect({"web": 8080})
            self.assertNotIn("gone", self.changes())
        with self.subTest("it is back after its own restart"):
            for service in ("web", "dbus", "web"):
                self.systemctl("restart", service)
                self.expect({"web": 8080})
        with self.subTest("a failure"):
            self.systemctl("kill", "--signal=KILL", "web")
            self.expect({"web": "failed: signal 9"})
            self.systemctl("start", "web")
            self.expect({"web": 8080})
        with self.subTest("its file is changed"):
            self.unit("web.service", roster="Port=81")
            self.systemctl("daemon-reload")
            self.expect({"web": 81})
        with self.subTest("it ends while there is no agent"):
            self.systemctl("stop", "roster")
            self.systemctl("stop", "web")
            self.systemctl("start", "roster")
            self.expect({})

    def test_a_unit_is_missed_if_it_failed_or_is_expected(self):
        names = ("failed", "stopped", "wanted")
        for port, name in enumerate(names, 8080):
            self.unit(f"{name}.service", f"{SERVER} {port}", roster=f"Port={port}\nExpect={'1' * (name == 'wanted')}")
        self.systemctl("start", "roster", *names)
        for port, name in enumerate(names, 8080):
            self.expect({name: port}, name)
        self.systemctl("stop", "stopped", "wanted")
        self.systemctl("kill", "--signal", "KILL", "failed")
        self.expect({"failed": "failed: signal 9"}, "failed")
        self.systemctl("reset-failed", "failed")
        wait_until("two are missed", lambda: {one["Service"]: one["State"] for one in self.get("/v1/roster/expected") or []} ==
                   {"failed": "notice", "wanted": "missed"})

    def test_a_stopped_unit_of_a_command_has_not_failed(self):
        commands = {"share": "share work --parts 1", "lock": "lock door", "elect": "elect boss --port 81",
                    "run": "run --name app --port 82", "watch": "watch app"}
        self.systemctl("start", "roster")
        for name, command in commands.items():
            self.unit(f"{name}.service", f"{ROSTER} {command} -- sh -c 'touch /run/{name}.runs; exec sleep 600'")
            self.systemctl("start", name)
            wait_until(f"{name} runs", lambda name=name: self.host.run("test", "-e", f"/run/{name}.runs", check=False).returncode == 0)
            self.systemctl("stop", name)
            self.assertEqual(self.host.run("systemctl", "is-active", name, check=False).stdout, "inactive\n", name)

    def finding(self, service):
        status = json.loads(self.host.run(ROSTER, "status", "--json", check=False).stdout)
        return next(((line["Finding"], line["Why"]) for line in status["Wrong"] if line["Name"] == service), None)

    def test_the_status_says_how_a_process_has_ended(self):
        self.unit("web.service", roster="Port=8080")
        self.unit("exits.service", "/bin/sh -c 'until [ -e /run/go ]; do sleep 0.1; done; exit 3'", roster="Port=8081")
        self.systemctl("start", "roster", "web", "exits")
        self.expect({"web": 8080})
        self.expect({"exits": 8081}, "exits")
        self.systemctl("kill", "--signal=KILL", "web")
        self.host.run("touch", "/run/go")

        for service, end in {"web": "killed by signal 9", "exits": "exit code 3"}.items():
            wait_until(f"{service}: {end}", lambda service=service, end=end: self.finding(service) == (
                "process_ended", f"its process has ended: {end}"), 30)

    def test_a_unit_that_systemd_restarts_in_vain_stays_registered(self):
        self.unit("web.service", roster="Port=8080", ExecStartPre="/usr/bin/test ! -e /run/broken", Restart="always", RestartSec="50ms")
        self.host.write("/etc/systemd/system/web.service.d/limit.conf", "[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=20\n")
        self.systemctl("start", "roster", "web")
        self.expect({"web": 8080})

        self.host.run("touch", "/run/broken")
        self.systemctl("kill", "--signal=KILL", "web")

        wait_until("systemd gives up", lambda: "repeated too quickly" in self.host.run("journalctl", "-u", "web").stdout)
        wait_until("it has a finding", lambda: (self.finding("web") or [""])[0] == "process_ended", 30)
        self.assertNotIn("gone", self.changes())

    def test_a_unit_that_exits_cleanly_and_is_restarted_stays_registered(self):
        self.host.run("mkfifo", "/run/end")
        self.unit("web.service", "/bin/cat /run/end", roster="Port=8080", Restart="always", RestartSec="20ms", StartLimitInterval="0")
        self.systemctl("start", "roster", "web")
        self.expect({"web": 8080})

        for restarts in range(1, 11):
            self.host.run("sh", "-c", ": >/run/end")
            wait_until("it restarts", lambda restarts=restarts: self.host.run("systemctl", "show", "-P", "NRestarts", "web").stdout == f"{restarts}\n")
            self.expect({"web": 8080})

        self.assertNotIn("gone", self.changes())
        self.host.write("/etc/systemd/system/web.service.d/once.conf", "[Service]\nRestart=no\n")
        self.systemctl("daemon-reload")
        self.host.run("sh", "-c", ": >/run/end")
        self.expect({})

    def test_repair_tells_a_failed_start_from_a_stop(self):
        section = "Port=8080\nRepair=restart"
        failing = {"slow": {"Type": "notify", "TimeoutStartSec": "200ms"}, "post": {"ExecStartPost": "/bin/false"},
                   "cleanup": {"ExecStartPre": "/bin/false", "ExecStopPost": "/bin/true"}}
        for name, settings in failing.items():
            self.unit(f"{name}.service", "/bin/sleep inf", roster=section, **settings)
        self.unit("limited.service", "/bin/sleep inf", roster=section, StartLimitInterval="1h", StartLimitBurst="1")
        self.unit("web.service", "/bin/sleep inf", roster=section, ExecStop="/bin/false")
        self.configure("[repair]\nobserve = true\n")
        self.systemctl("start", "roster", "web", "limited")
        self.expect({"web": 8080})

        self.systemctl("stop", "web")
        self.host.run("systemctl", "restart", "limited", *failing, check=False)

        for name in ("limited", *failing):
            wait_until(f"{name} would be repaired", lambda name=name: f'would repair of="{name}"' in self.log(), 20)
        self.assertEqual(self.host.run("systemctl", "show", "-P", "ActiveState", "web").stdout, "failed\n")
        self.assertNotIn('would repair of="web"', self.log())

    def test_a_misspelled_repair_is_reported_while_the_unit_is_well(self):
        self.unit("web.service", "/bin/sleep inf", roster="Port=8080\nRepair=restrat clean")
        self.systemctl("start", "roster", "web")
        wait_until("the log says so", lambda: re.search(r'web\.service: Repair=.*restrat.*did you mean "restart"', self.log()))
        self.assertRegex(self.host.run(ROSTER, "reload", check=False).stderr, r'web\.service: Repair=.*"clean"')

        self.unit("web.service", "/bin/sleep inf", roster="Port=8081\nRepair=restart clean")
        self.systemctl("daemon-reload")
        self.expect({"web": 8081})
        self.configure('[[command]]\nname = "clean"\nrun = ["/bin/true"]\n')
        self.host.run(ROSTER, "reload")

    def add_disk(self, folder):
        """Mounts a new, small file system. Returns the name of its device."""
        image = self.share / f"{folder.strip('/')}.image"
        subprocess.run(["mkfs.ext4", "-q", image, "4M"], check=True, capture_output=True)
        device = subprocess.run(["losetup", "--find", "--show", image], check=True, capture_output=True, text=True).stdout.strip()
        self.addCleanup(subprocess.run, ["losetup", "--detach", device])
        number = os.stat(device).st_rdev
        self.host.run("mknod", device, "b", str(os.major(number)), str(os.minor(number)))
        self.host.run("mount", "--mkdir", "-o", "errors=remount-ro", device, folder)
        return device.removeprefix("/dev/")

    def test_the_sandbox_hides_no_disk_that_is_full_or_has_turned_read_only(self):
        def disks():
            node = self.get("/v1/agent/self")["Config"]["NodeName"]
            hosts = json.loads(self.host.run(ROSTER, "members", "--json", node, check=False).stdout or "{}").get("Hosts")
            return {disk["Path"]: "read-only" if disk.get("ReadOnly") else "free" if disk.get("FreeBytes") else "full"
                    for disk in (hosts[0]["Disks"] if hosts else []) if disk["Path"] in devices}

        devices = {folder: self.add_disk(folder) for folder in ("/home", "/a", "/b", "/archive")}
        self.host.run("mount", "-o", "remount,ro", "/archive")
        self.systemctl("start", "roster")
        wait_until("it has seen them", lambda: disks() == {"/home": "free", "/a": "free", "/b": "free"})

        self.host.run("cp", "/dev/zero", "/home/big", check=False)
        self.host.run("mount", "-o", "remount,ro", "/a")
        pathlib.Path("/sys/fs/ext4", devices["/b"], "trigger_fs_error").write_text("test")

        self.assertEqual(disks(), {"/home": "full", "/a": "read-only", "/b": "read-only"})
        wait_until("the status says so", lambda: "the disk of /a is read-only" in self.host.run(ROSTER, "status", check=False).stdout, 20)

    def test_restarting_systemd_and_queries_about_units_change_nothing(self):
        self.unit("web.service", roster="Port=8080")
        self.systemctl("start", "roster", "web")
        self.expect({"web": 8080})
        # logind subscribes to systemd's signals, so they are also sent while the agent connects again.
        wait_until("logind runs", lambda: "Roster" in self.host.run("systemd-inhibit", "--list").stdout)
        for _ in range(5):
            self.systemctl("daemon-reload")
            self.systemctl("daemon-reexec")
        self.host.run("systemctl", "status", "typo", check=False)

        asked = self.host.run("timeout", "1", "busctl", "monitor", "--match=type='signal',member='UnitNew'", check=False).stdout

        self.assertLess(asked.count("Member=UnitNew"), 5, "one query must not cause another")
        self.expect({"web": 8080})
        self.assertNotIn("gone", self.changes())

    def test_a_units_service_stays_if_its_file_is_invalid_when_the_agent_restarts(self):
        file, declaration = "/etc/roster/services.d/web.toml", '[[service]]\nname = "web"\nunit = "web.service"\nport = 8080\n'
        self.unit("web.service")
        self.host.write(file, declaration)
        self.systemctl("start", "roster", "web")
        self.expect({"web": 8080})

        self.host.write(file, declaration + "tags = [\n")
        self.systemctl("restart", "roster")
        self.systemctl("kill", "--signal=KILL", "web")

        self.expect({"web": "failed: signal 9"})
        self.systemctl("start", "web")
        self.expect({"web": 8080})
        self.assertNotIn("gone", self.changes())
        self.host.run("rm", file)
        self.expect({})

    def test_instances_of_a_template_are_found_with_their_ports(self):
        self.unit("web@.service", f"{SERVER} %i")
        self.configure('[[service]]\nname = "web"\nunit = "web@*.service"\ntags = ["on-%i"]\n')
        self.systemctl("start", "roster", "web@8081", "web@8082")
        self.expect({"web@8081": 8081, "web@8082": 8082})
        self.assertEqual(self.get("/v1/agent/service/web@8081")["Tags"], ["on-8081"])

        self.systemctl("stop", "web@8081")
        self.expect({"web@8082": 8082})
        self.systemctl("restart", "web@8082")
        self.systemctl("start", "web@8081")
        self.expect({"web@8081": 8081, "web@8082": 8082})

    def test_a_command_registers_a_unit(self):
        self.unit("web.service")
        self.systemctl("start", "roster", "web")
        roster = "/host/usr/local/bin/roster"
        drop_in = "/etc/systemd/system/web.service.d/roster.conf"

        self.host.run("sh", "-ec", f"umask 002; {roster} register --unit web --name shop --tag 100%")
        self.assertEqual(self.host.run("stat", "-c", "%a", "/etc/systemd/system/web.service.d").stdout, "755\n")
        self.assertEqual(self.instances("shop"), {"web": 8080})
        self.assertEqual(self.get("/v1/agent/service/web")["Tags"], ["100%"])
        self.host.run(roster, "register", "--unit", "web.service", "--port", "8081")
        self.assertEqual((self.instances(), self.instances("shop")), ({"web": 8081}, {}))
        self.assertIn("deregister --unit", self.host.run(roster, "deregister", "web").stderr)
        self.systemctl("restart", "web")
        self.expect({"web": 8081})
        self.systemctl("kill", "--signal=KILL", "web")
        self.expect({"web": "failed: signal 9"})
        self.host.run(roster, "deregister", "--unit", "web")
        self.assertEqual(self.instances(), {})
        self.assertIn("not active", self.host.run(roster, "register", "--unit", "web").stdout)
        self.host.run(roster, "deregister", "--unit", "web")

        self.assertEqual(self.host.run(roster, "register", "--unit", "nowhere", check=False).returncode, 4)
        self.assertEqual(self.host.run(roster, "deregister", "--unit", "web", check=False).returncode, 4)
        refused = self.host.run(roster, "undrain", "--unit", "nowhere", check=False)
        self.assertIn("nowhere.service", refused.stderr)
        denied = self.host.run("setpriv", "--reuid=nobody", roster, "register", "--unit", "web", check=False)
        self.assertIn("root", denied.stderr)
        self.assertNotEqual(self.host.run("ls", drop_in, check=False).returncode, 0)

    def test_the_next_lookup_shows_what_a_command_has_done(self):
        def ports_after(command):
            ask = "dig +short @127.0.0.1 -p 8600 web.service.roster.internal SRV"
            lines = self.host.run("sh", "-ec", f"{ROSTER} {command} >/dev/null; {ask}").stdout.splitlines()
            return sorted(int(line.split()[2]) for line in lines)

        self.unit("web@.service", f"{SERVER} %i")
        self.systemctl("start", "roster", "web@8080", "web@8081")

        self.assertEqual(ports_after("register --unit web@"), [8080, 8081])
        self.assertEqual(ports_after("deregister --unit web@"), [])
        self.assertEqual(ports_after("register --unit web@8080 --check-tcp 127.0.0.1:8080"), [8080])
        self.assertEqual(ports_after("register --name web --port 8081 --check-tcp 127.0.0.1:8081"), [8080, 8081])
        self.assertEqual(ports_after("deregister web"), [8080])
        self.configure('[[service]]\nname = "web"\nport = 8082\n')
        self.assertEqual(ports_after("reload"), [8080, 8082])
        self.assertIn("is critical", self.host.run(ROSTER, "register", "--name", "db", "--check-tcp", "127.0.0.1:1").stderr)
        self.assertIn("nothing listens", self.host.run(ROSTER, "register", "--unit", "web@8080", "--port", "81").stderr)
        self.systemctl("stop", "roster")
        self.assertIn("warning", self.host.run(ROSTER, "deregister", "--unit", "web@8080").stderr)

    def test_a_stopped_unit_is_undrained_though_another_host_has_its_id(self):
        self.unit("web.service", roster="Port=8080")
        self.systemctl("start", "roster", "web")
        self.expect({"web": 8080})
        other = {"Node": "other", "Address": "127.0.0.9", "Service": {"Service": "shop", "ID": "web", "Port": 8080}}
        self.host.run("curl", "-sf", "-XPUT", "-d", json.dumps(other), "localhost:8500/v1/catalog/register")
        self.host.run(ROSTER, "drain", "web", "--now")
        self.systemctl("stop", "web")
        self.expect({})

        self.host.run(ROSTER, "undrain", "web")

        self.systemctl("start", "web")
        wait_until("it serves", lambda: self.get("/v1/health/service/web?passing"))

    def test_a_key_can_be_read_as_soon_as_systemd_has_restarted_the_agent(self):
        self.systemctl("start", "roster")
        self.host.run(ROSTER, "ready", "--synced", "--wait", "60s")
        self.host.run(ROSTER, "kv", "put", "color", "blue")

        for _ in range(3):
            read = self.host.run("sh", "-ec", f"systemctl restart roster; {ROSTER} kv get color")
            self.assertEqual(read.stdout.strip(), "blue")

    def test_clients_leave_before_a_unit_stops(self):
        """The unit's ExecStop= writes down the answer that clients would still get."""
        ask = "dig +short @127.0.0.1 -p 8600 web.service.roster.internal"
        self.unit("web.service", ExecStop=f"/bin/sh -c 'echo asked: $$({ask}) >/run/asked'")
        self.systemctl("start", "roster", "web")
        for _ in range(2):  # The second drop-in replaces the first one.
            self.host.run("/host/usr/local/bin/roster", "register", "--unit", "web", "--port", "8080")
        self.expect({"web": 8080})

        begin = time.monotonic()
        self.systemctl("restart", "web")
        took = time.monotonic() - begin

        self.assertEqual(self.host.run("cat", "/run/asked").stdout, "asked:\n")
        self.assertGreater(took, 1, "answers have a TTL of one second")
        self.expect({"web": 8080})
        self.systemctl("stop", "roster")
        begin = time.monotonic()
        self.systemctl("stop", "web")
        self.assertLess(time.monotonic() - begin, 20, "without an agent, there is nothing to wait for")
        self.assertEqual(self.host.run("systemctl", "show", "-P", "Result", "web").stdout, "success\n")

    def test_clients_leave_before_the_host_shuts_down(self):
        """When the unit stops, it writes down for how long it has been out of service."""
        def start():
            self.host.run("mount", "--bind", "--mkdir", "/host/state", "/var/lib/roster")
            self.unit("web.service", roster="Port=8080", ExecStop="/bin/sh -c '/host/usr/local/bin/roster services web >/host/noted'")
            self.host.write("/etc/systemd/system/web.service.d/order.conf", "[Unit]\nAfter=roster.service\n")
            self.systemctl("start", "roster", "web")
            self.expect({"web": 8080})
            wait_until("the agent may delay a shutdown", lambda: "Roster" in self.host.run("systemd-inhibit", "--list").stdout)

        (self.share / "state").mkdir()
        start()
        self.systemctl("reboot")
        wait_until("the host is down", lambda: self.host.unshare.poll() is not None, 60)
        self.assertRegex((self.share / "noted").read_text(), r"draining .*\b[1-4]s\b")

        self.boot()
        start()
        self.await_answer()

    def test_a_shutdown_without_logind_is_no_deregistration(self):
        """A unit that does not stop keeps the agent running."""
        self.unit("slow.service", "/bin/sleep inf", ExecStop="/bin/sleep inf")
        self.host.write("/etc/systemd/system/slow.service.d/order.conf", "[Unit]\nAfter=roster.service dbus.service\n")
        self.unit("web.service", roster="Port=8080")
        self.unit("api.service", f"{SERVER} 8081", roster="Port=8081")
        self.systemctl("mask", "--runtime", "--now", "systemd-logind")
        self.systemctl("start", "roster", "slow", "web", "api")
        self.expect({"web": 8080})
        self.expect({"api": 8081}, "api")
        self.systemctl("stop", "api")
        self.expect({}, "api")

        self.systemctl("start", "--no-block", "reboot.target")

        def missed():
            status = json.loads(self.host.run(ROSTER, "status", "--json", check=False).stdout)
            return [line["Name"] for line in status["Notices"] if line["Kind"] == "service"]
        wait_until("only web is missed", lambda: missed() == ["web"])

    def test_clients_come_back_if_the_host_stays_up(self):
        """A reboot that fails: its target is masked while another program still delays it."""
        self.host.write("/etc/systemd/logind.conf.d/test.conf", "[Login]\nInhibitDelayMaxSec=60\n")
        self.systemctl("try-restart", "systemd-logind")
        self.unit("web.service", roster="Port=8080")
        self.systemctl("start", "roster", "web")
        self.expect({"web": 8080})
        ask = ["dig", "+short", "@127.0.0.1", "-p", "8600", "web.service.roster.internal"]
        wait_until("the agent may delay a shutdown", lambda: "Roster" in self.host.run("systemd-inhibit", "--list").stdout)
        others = self.host.popen("systemd-inhibit", "--what=shutdown", "--mode=delay", "--who=others", "cat", stdin=subprocess.PIPE)
        self.addCleanup(others.wait)
        self.addCleanup(others.stdin.close)
        wait_until("others may, too", lambda: "others" in self.host.run("systemd-inhibit", "--list").stdout)

        self.systemctl("reboot")
        wait_until("clients leave", lambda: self.host.run(*ask).stdout == "")
        self.systemctl("mask", "--runtime", "reboot.target")
        others.stdin.close()

        wait_until("clients are back", lambda: self.host.run(*ask).stdout == "127.0.0.1\n", 30)

    def test_errors_are_reported_and_do_not_affect_other_units(self):
        both = f"/bin/sh -c '{SERVER} 8083 & {SERVER} 8084 & wait'"
        self.unit("two.service", both, roster="")
        self.unit("typo.service", roster="Prot=80")
        self.unit("taken.service", "/bin/sleep inf", roster="ID=web\nPort=85")
        self.unit("crashing.service", "/bin/sh -c 'sleep 0.1; exit 3'", roster="Port=86", Restart="always", RestartSec="10ms",
                  StartLimitIntervalSec="0")
        self.unit("web.service", roster="Port=8080")
        self.configure('[[service]]\nname = "taken-too"\nid = "idle"\nport = 87\n')
        self.unit("idle.service", "/bin/sleep inf", roster="Port=88")
        self.systemctl("start", "roster", "web")
        self.expect({"web": 8080})
        self.systemctl("start", "--no-block", "two", "typo", "taken", "crashing", "idle")

        for complaint in (r"two\.service.*8083, 8084.*roster register --unit two\.service --port", r"typo\.service:4: .*Prot.*Port",
                          r"taken\.service.*web\.service", r"unit=idle\.service id=idle why=", r"crashing\.service.*exit-code 3"):
            wait_until(complaint, lambda complaint=complaint: re.search(complaint, self.log()))
        self.expect({"web": 8080})

        def reported():
            status = json.loads(self.host.run(ROSTER, "status", "--json", check=False).stdout)
            return {(line["Problem"], line["About"]) for line in status["Wrong"] + status["Notices"]}
        expected = {("unit_without_port", "two.service"), ("unit_refused", "typo.service"), ("unit_id_taken", "taken.service")}
        wait_until("the status has them", lambda: reported() >= expected)


if __name__ == "__main__":
    private_host.enter(*SYSTEMD, "e2fsprogs")
    cases.main()
