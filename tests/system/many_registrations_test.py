#!/usr/bin/python3
"""Many clients register at once. Every registration that was acknowledged survives the agent's death."""

import concurrent.futures
import http.client
import socket
import subprocess
import tempfile
import unittest

import cases
import private_host
from roster import Agent, fill_disk, wait_until

CLIENTS = 32


def register(agent, number, **more):
    """Returns whether the agent has acknowledged it."""
    service = {"ID": f"web-{number}", "Name": "web", "Port": 1 + number, "Check": {"TTL": "1h", "Status": "passing"}, **more}
    try:
        return agent.request("PUT", "/v1/agent/service/register", service).status == 200
    except (OSError, http.client.HTTPException):
        return False


class ManyRegistrations(unittest.TestCase):
    def expect_after_restart(self, agent, numbers):
        agent.log_path.unlink()
        agent.start()
        self.assertLessEqual({f"web-{number}" for number in numbers}, set(agent.get("/v1/agent/services").json()))
        self.assertLessEqual({f"service:web-{number}" for number in numbers}, set(agent.get("/v1/agent/checks").json()))
        wait_until("all are answered", lambda: {1 + number for number in numbers} <= set(agent.healthy_ports("web")))

    def test_acknowledged_registrations_survive_a_kill_among_them(self):
        def register_or_kill(number):
            if number == 600:
                agent.process.kill()
            return register(agent, number, Meta={str(key): "x" * 500 for key in range(4)})  # The file is rewritten meanwhile.

        with Agent() as agent, concurrent.futures.ThreadPoolExecutor(CLIENTS) as clients:
            done = [number for number, is_done in enumerate(clients.map(register_or_kill, range(700))) if is_done]
            self.assertGreater(len(done), 600 - CLIENTS)
            agent.kill()
            self.expect_after_restart(agent, done)

    def test_a_full_disk_acknowledges_only_what_it_has_stored(self):
        data = self.enterContext(tempfile.TemporaryDirectory())
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=4m,mode=700", "none", data], check=True)
        self.addCleanup(subprocess.run, ["umount", "-l", data], check=True)
        with (Agent("--node", "server") as server, Agent(data_dir=data, connect=server.coord) as agent,
              concurrent.futures.ThreadPoolExecutor(CLIENTS) as clients):
            agent.wait_for_node()
            fill_disk(agent.data_dir / "filler", 64 << 10)
            done = [number for number, is_done in enumerate(clients.map(lambda number: register(agent, number), range(300))) if is_done]
            self.assertTrue(0 < len(done) < 300, len(done))
            agent.kill()
            (agent.data_dir / "filler").unlink()
            self.expect_after_restart(agent, done)

    def test_one_instance_among_many_is_checked_and_its_port_is_watched(self):
        with Agent() as agent, concurrent.futures.ThreadPoolExecutor(CLIENTS) as clients, socket.create_server(("127.0.0.1", 0)) as program:
            self.assertTrue(all(clients.map(lambda number: register(agent, number), range(300))))
            port = program.getsockname()[1]
            self.assertTrue(register(agent, 300, Name="db", Address="127.0.0.1", Port=port))
            self.assertTrue(register(agent, 7, Check={"TTL": "1s", "Status": "passing"}))

            wait_until("its new time to live has ended", lambda: agent.healthy_ports("web") == [1 + n for n in range(300) if n != 7])
            self.assertEqual(agent.healthy_ports("db"), [port])
            wait_until("it was seen listening", lambda: "portWasOpen" in (agent.data_dir / "registrations.json").read_text())
            program.close()
            wait_until("its port has closed", lambda: agent.healthy_ports("db") == [])


if __name__ == "__main__":
    private_host.enter()
    cases.main()
