#!/usr/bin/python3
"""A cluster of three agents whose processes are killed, paused and restarted while clients write.

At the end of each test, all three must have every acknowledged write, and their DNS answers must agree.
"""

import json
import time

import cases
import machines
from roster import wait_until
from three_machines import SESSION_TIMEOUT, ThreeMachines


class Death(ThreeMachines):
    def test_a_follower_is_killed(self):
        leader = self.leader()
        victim = self.others(leader)[0]
        with self.load() as load:
            victim.kill()
            self.wait_for_writes(load, 300)
            victim.start()

    def test_the_leader_is_killed(self):
        victim = self.leader()
        with self.load() as load:
            victim.kill()
            self.leader(self.others(victim))
            self.wait_for_writes(load, 300)
            victim.start()

    def test_all_servers_are_restarted_one_after_another(self):
        with self.load() as load:
            for server in self.servers:
                server.process.terminate()
                self.assertEqual(server.process.wait(15), 0)
                self.wait_for_writes(load, 150)
                server.start()
                wait_until("all are whole", self.whole, 30)
                self.wait_for_writes(load, 150)

    def test_all_servers_are_killed_at_once(self):
        with self.load() as load:
            for server in self.servers:
                server.kill()
            for server in self.servers:
                server.start()
            wait_until("all are whole", self.whole, 30)
            self.wait_for_writes(load, 150)


class Standstill(ThreeMachines):
    def test_the_leader_is_paused(self):
        old = self.leader()
        with self.load() as load:
            self.stop(old)
            self.leader(self.others(old))
            # Clients that are connected to it notice after two thirds of their session timeout.
            self.wait_for_writes(load, 150, writers=[load.writers[self.servers.index(other)] for other in self.others(old)])
            self.go_on(old)
            wait_until("it follows", lambda: not old.leads())

    def test_a_follower_is_paused(self):
        leader = self.leader()
        victim = self.others(leader)[0]
        with self.load() as load:
            self.stop(victim)
            self.wait_for_writes(load, 300, writers=[load.writers[self.servers.index(other)] for other in self.others(victim)])
            self.go_on(victim)


class Registrations(ThreeMachines):
    def register(self, server, name, port):
        reply = server.request("PUT", "/v1/agent/service/register", json.dumps({"Name": name, "Port": port, "Address": "10.9.9.9"}))
        self.assertEqual(reply.status, 200, reply.body)

    def test_all_agents_answer_for_a_service_until_its_agent_dies(self):
        home = self.others(self.leader())[0]
        rest = self.others(home)
        client = self.client(*rest)
        session = client.client_id[0]
        self.register(home, "here", 8080)
        wanted = ["here.service.roster.internal. 8080"]
        for server in self.servers:
            wait_until(f"{server.name} answers it", lambda server=server: self.answers(server, ["here"]) == wanted)

        killed = time.monotonic()
        home.kill()

        for server in rest:
            wait_until(f"{server.name} answers it no more", lambda server=server: self.answers(server, ["here"]) == [])
        self.assertGreater(time.monotonic() - killed, SESSION_TIMEOUT / 2)
        self.assertEqual(client.client_id[0], session)
        client.create("/goes-on")

        home.start()
        for server in self.servers:
            wait_until(f"{server.name} answers it again", lambda server=server: self.answers(server, ["here"]) == wanted, 30)

    def test_a_service_stays_in_all_answers_when_the_leader_dies(self):
        old = self.leader()
        rest = self.others(old)
        self.register(rest[0], "stays", 9090)
        wanted = ["stays.service.roster.internal. 9090"]
        wait_until("the other answers it", lambda: self.answers(rest[1], ["stays"]) == wanted)

        old.kill()
        self.leader(rest)
        client = self.client(*rest)
        gone = wait_until("the dead agent's session has expired", lambda: not client.exists(f"/roster/nodes/{old.name}"), 20)

        self.assertTrue(gone)
        for server in rest:
            self.assertEqual(self.answers(server, ["stays"]), wanted)
        old.start()
        wait_until("all are whole", self.whole, 30)


if __name__ == "__main__":
    machines.enter()
    cases.main()
