#!/usr/bin/python3
"""The master names the cause when an instance or a host fails, and every other agent shows it."""

import contextlib
import json
import os
import shutil
import signal
import socket
import subprocess
import sys

import cases
import machines
from roster import BINARY, fill_disk, wait_until
from three_machines import ThreeMachines

PORT = 8080
TOLD = """
with open("{log}", "a") as log:
    log.write(sys.stdin.read())
"""


class Findings(ThreeMachines):
    @classmethod
    def prepare(cls):
        cls.told = cls.directory / "told"
        cls.told.touch()
        program = cls.directory / "tell"
        program.write_text(f"#!{sys.executable}\nimport sys{TOLD.format(log=cls.told)}")
        program.chmod(0o755)
        for server in cls.servers:
            server.config.write_text(server.config.read_text() + f'[alerts]\ncommand = ["{program}"]\n')

    def setUp(self):
        super().setUp()
        self.where = self.servers[2]
        self.web = None
        self.start_web()
        self.where.request("PUT", "/v1/agent/service/register", json.dumps({
            "Name": "web", "ID": self._testMethodName, "Port": PORT, "Address": self.where.host,
            "Check": {"HTTP": f"http://{self.where.host}:{PORT}/", "Interval": "1s", "Timeout": "3s"}}))
        self.addCleanup(wait_until, "web is deregistered", self.deregister, 30)
        wait_until("web works", lambda: self.servers[0].request("GET", "/v1/health/service/web?passing").json() and self.status()["Well"], 30)

    def deregister(self):
        self.heal()
        with contextlib.suppress(OSError):
            return self.where.request("PUT", f"/v1/agent/service/deregister/{self._testMethodName}").status in (200, 404)

    def start_web(self):
        self.stop_web()
        command = ["ip", "netns", "exec", self.machine[self.where].namespace, sys.executable, "-m", "http.server", str(PORT)]
        self.web = subprocess.Popen(command, cwd=self.directory, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(self.stop_web)
        wait_until("the web server listens", self.answers)

    def answers(self):
        with contextlib.suppress(OSError), socket.create_connection((self.where.host, PORT), 1):
            return True

    def stop_web(self):
        if self.web:
            self.web.kill()
            self.web.wait(10)

    def status(self, at=0):
        """What `roster status` says on another host."""
        server = self.servers[at]
        done = subprocess.run(["ip", "netns", "exec", self.machine[server].namespace, BINARY, "status", "--json",
                               "--http-addr", f"{server.host}:{server.http_port}"], capture_output=True, text=True, timeout=20)
        self.assertTrue(done.stdout, done.stderr)
        return json.loads(done.stdout)

    def await_finding(self, name, kind, at=0):
        def found():
            return next((line for line in self.status(at)["Wrong"] if (line["Name"], line["Finding"]) == (name, kind)), None)
        return wait_until(f"{name} has {kind}", found, 30, every=0.2)

    def states(self):
        return [state for state, *_ in self.alerts()]

    def alerts(self):
        """Those about this test's instance: alerts of earlier tests may still come."""
        return [(alert["state"], alert["service"], alert["kind"])
                for alert in map(json.loads, self.told.read_text().splitlines()) if alert["instance"] == self._testMethodName]

    def test_a_killed_process_without_a_unit_fails_its_check_and_a_person_is_told_once(self):
        self.web.kill()
        line = self.await_finding("web", "check_failed")
        self.assertIn(f"TCP port {PORT} refuses connections", [evidence["Says"] for evidence in line["Evidence"]])
        self.await_finding("web", "check_failed", at=1)
        wait_until("a person is told", lambda: self.alerts() == [("found", "web", "check_failed")])

        self.start_web()
        wait_until("web works", lambda: self.status()["Well"], 30)
        wait_until("a person is told", lambda: self.states() == ["found", "ended"])

    def test_a_stopped_process_hangs(self):
        self.web.send_signal(signal.SIGSTOP)
        self.await_finding("web", "hung")

    def test_a_firewall_blocks_a_port(self):
        self.machine[self.where].rule(f"add rule inet faults in tcp dport {PORT} drop")
        self.await_finding("web", "port_blocked")

    def test_an_agent_that_is_gone_is_no_lost_host(self):
        self.where.kill()
        self.addCleanup(self.where.start)
        self.await_finding(self.where.name, "agent_gone")

    def test_a_host_without_a_network_is_unreachable(self):
        lost = self.machine[self.where]
        lost.part(*(machine for machine in self.switch.machines if machine is not lost))
        self.await_finding(self.where.name, "host_unreachable")


class IllMaster(ThreeMachines):
    """Each agent has a small disk of its own."""

    status = Findings.status
    await_finding = Findings.await_finding

    @classmethod
    def prepare(cls):
        for server in cls.servers:
            disk = server.directory / "data"
            disk.mkdir()
            machines.run("mount", "-t", "tmpfs", "-o", "size=96m,nr_inodes=10000,mode=700", "none", str(disk))
            cls.addClassCleanup(machines.run, "umount", "-l", str(disk))

    def find_master(self):
        """Returns the master, and the number of another server."""
        wait_until("all is well", lambda: self.status()["Well"] and self.status()["Core"]["MayFail"] == 1, 30)
        master = next(server for server in self.servers if server.name == self.status()["Master"])
        return master, self.servers.index(self.others(master)[0])

    def test_a_master_whose_disk_runs_out_of_files_hands_over(self):
        master, other = self.find_master()
        filler = master.directory / "data/filler"
        filler.mkdir()
        self.addCleanup(shutil.rmtree, filler)
        for number in range(os.statvfs(filler).f_favail - 50):
            (filler / str(number)).touch()

        self.await_finding(master.name, "disk_full", at=other)

        wait_until("another agent is the master", lambda: self.status(other)["Master"] != master.name)
        self.assertIn("another agent becomes the master", master.log())

    def fill_at_once(self, server):
        filler = server.directory / "data/filler"
        self.addCleanup(filler.unlink, missing_ok=True)
        fill_disk(filler, 256 << 10)
        return filler

    def test_the_cluster_goes_on_without_a_leader_and_a_master_whose_disks_fill_at_once(self):
        for role in ("leader", "master"):
            full = self.leader() if role == "leader" else self.find_master()[0]
            other = self.others(full)[0]
            at = self.servers.index(other)
            filler = self.fill_at_once(full)

            wait_until("its own host knows", lambda full=full: not self.status(self.servers.index(full))["Well"])
            self.leader(but=full)
            wait_until("writes go on", lambda other=other: other.request("PUT", "/v1/kv/after", "1").status == 200, 30)
            wait_until("another agent is the master", lambda at=at, full=full: self.status(at)["Master"] != full.name, 60, every=0.5)
            self.await_finding(full.name, "disk_full", at=at)
            self.assertEqual(len(other.request("GET", "/v1/catalog/nodes").json()), 3, "it has kept its session")

            filler.unlink()
            wait_until("all is well everywhere", lambda: all(self.status(at)["Well"] for at in range(3)), 60, every=0.5)

    def test_a_server_that_can_store_nothing_is_named_and_loses_no_entry_of_its_journal(self):
        master, _ = self.find_master()
        leader = self.leader()
        server, other = self.others(leader, master)[0], self.servers.index(leader)
        filler = server.directory / "data/filler"
        self.addCleanup(filler.unlink, missing_ok=True)
        with contextlib.suppress(OSError):
            filler.write_bytes(bytes(96 << 20))

        wait_until("it is noticed", lambda: server.metrics().get("roster_raft_disk_full") == 1)
        leader.request("PUT", "/v1/kv/written", "while the disk is full")
        self.await_finding(server.name, "disk_full", at=other)
        wait_until("it does not count for the majority", lambda: self.status(other)["Core"]["MayFail"] == 0)

        filler.unlink()
        wait_until("all is well", lambda: self.status(other)["Well"], 30)
        wait_until("its journal has the entry", lambda: server.request("GET", "/v1/roster/journal?name=written").json())
        wait_until("its journal is written", lambda: server.metric("roster_journal_stopped") == 0)


if __name__ == "__main__":
    machines.enter()
    cases.main()
