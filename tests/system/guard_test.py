#!/usr/bin/python3
"""The answers on other hosts when several hosts are lost at once."""

import os
import socket
import subprocess
import unittest

import cases
from roster import BINARY, SHORT_SESSION, Agent, free_port, wait_until


class LostHosts(unittest.TestCase):
    """Three hosts, the first of which has the core."""

    def setUp(self):
        self.near = self.enterContext(Agent("--node", "near"))
        self.far = [self.enterContext(Agent("--node", name, connect=self.near.coord, session_timeout=SHORT_SESSION)) for name in ("far1", "far2")]

    def listen(self):
        return self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]

    @staticmethod
    def register(agent, service, *ports):
        for port in ports:
            agent.put("/v1/agent/service/register", {"Name": service, "ID": f"{service}-{port}", "Port": port})

    def roster(self, *arguments):
        env = {**os.environ, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{self.near.http_port}"}
        return subprocess.run([BINARY, *arguments], capture_output=True, text=True, timeout=30, env=env).stdout

    def expect(self, service, *ports):
        wait_until(f"{service} has {ports}", lambda: self.near.healthy_ports(service) == sorted(ports), 30)

    def expect_nodes(self, *names):
        wait_until(f"only {names} are left", lambda: {
            node["Node"] for node in self.near.get("/v1/catalog/nodes").json()} == set(names), 30)

    def test_reachable_instances_stay_after_a_power_loss_of_two_hosts(self):
        alive, dead = [self.listen(), self.listen()], [free_port(), free_port()]
        for agent, *ports in zip(self.far, alive, dead):
            self.register(agent, "web", *ports)
        self.register(self.near, "web", 80)
        self.expect("web", 80, *alive, *dead)

        for agent in self.far:
            agent.kill()
        self.expect_nodes("near")

        self.expect("web", 80, *alive)
        self.assertEqual(self.near.get("/v1/health/service/web").json()[0]["Node"]["Node"], "near")
        _, records = self.near.dig("web.service.roster.internal", "SRV")
        self.assertEqual(sorted(int(record.split()[6]) for record in records), sorted([80, *alive]))
        held = self.roster("services", "--held")
        for port in alive:
            self.assertIn(f"web-{port}", held)
        self.assertIn("held", self.roster("services", "web"))

        self.far[0].start()
        wait_until("one is back", lambda: f"web-{alive[0]}" not in self.roster("services", "--held"))
        self.expect("web", 80, *sorted([*alive, dead[0]]))

    def test_only_the_last_instances_of_a_service_stay_if_a_single_host_is_lost(self):
        port, last = self.listen(), self.listen()
        self.register(self.near, "web", 80)
        self.register(self.far[0], "web", port)
        self.register(self.far[0], "db", last)
        self.expect("web", 80, port)
        self.expect("db", last)

        self.far[0].kill()
        self.expect_nodes("far2", "near")

        self.expect("web", 80)
        self.expect("db", last)

    def test_an_agent_that_leaves_removes_its_services(self):
        port = self.listen()
        self.register(self.far[0], "web", port)
        self.expect("web", port)

        self.far[0].terminate()

        self.expect_nodes("far2", "near")
        self.assertEqual(self.near.healthy_ports("web"), [])


if __name__ == "__main__":
    cases.main()
