#!/usr/bin/python3
"""How a cluster of real agents handles changes of its members: one moves, loses its disk, is removed, or stops."""

import contextlib
import http.client
import json
import shutil
import signal
import subprocess
import threading
import time

import cases
from cluster import Server
from operators import Operators
from roster import free_port, wait_until


class ThreeServers(Operators):
    def three(self):
        for server in self.make(3):
            server.start()
        self.wait_for_links(self.servers, 2)
        leader = self.await_leader()
        return leader, [server for server in self.servers if server is not leader]

    def found(self, server, address):
        return self.listed(server).get(address, {})

    def await_all_that(self, server, leader):
        wait_until("it has all", lambda: server.metrics().get("roster_raft_applied_index", 0)
                   >= leader.metric("roster_raft_applied_index"))


class Members(ThreeServers):
    def test_a_server_can_come_back_with_another_address(self):
        leader, (moved, other) = self.three()
        old = moved.peer_address
        member = self.found(leader, old)["RaftID"]
        moved.kill()
        moved.peer_address = f"{moved.host}:2999"
        moved.config.write_text(moved.config.read_text().replace(old, moved.peer_address))
        moved.start()

        wait_until("it is known there", lambda: self.found(leader, moved.peer_address).get("Connected"))
        self.assertEqual(self.found(leader, moved.peer_address)["RaftID"], member)
        self.assertEqual(len(self.listed(leader)), 3)
        self.write("/moved")
        self.await_all_that(moved, leader)
        # No configuration file has the new address. It is in the replicated configuration.
        for server in self.servers:
            server.kill()
        for server in (other, leader, moved):
            server.start()
        self.wait_for_links(self.servers, 2)
        self.write("/again")
        self.assert_has(moved, "/moved", "/again")

    def test_a_server_that_lost_its_disk_is_replaced_by_a_new_member(self):
        leader, (lost, other) = self.three()
        self.write("/before")
        old = self.found(leader, lost.peer_address)["RaftID"]
        lost.kill()
        shutil.rmtree(lost.directory / "data")
        self.write("/meanwhile")
        lost.start()

        def is_replaced():
            found = self.found(leader, lost.peer_address)
            return found.get("Role") == "voter" and found["RaftID"] != old
        wait_until("it votes again", is_replaced, 30)
        self.assertEqual(len(self.listed(leader)), 3)
        self.assertIn(old, lost.log())
        other.kill()  # Now the new member is needed for a majority.
        self.write("/after")
        self.assert_has(lost, "/before", "/meanwhile", "/after")

    def test_the_next_leader_finishes_a_replacement(self):
        leader, (lost, other) = self.three()
        old = self.found(leader, lost.peer_address)["RaftID"]
        lost.kill()
        shutil.rmtree(lost.directory / "data")
        lost.start()
        wait_until("it waits", lambda: "server is waiting to be added" in leader.log(), 30)
        lost.process.send_signal(signal.SIGSTOP)  # It cannot catch up, so this leader cannot finish.
        wait_until("the old member is removed", lambda: "replacing a server" in leader.log(), 30)
        for server in (leader, other):
            server.kill()
        for server in (leader, other):
            server.start()
        lost.process.send_signal(signal.SIGCONT)

        def is_replaced():
            found = self.found(other, lost.peer_address)
            return found.get("Role") == "voter" and found["RaftID"] != old
        wait_until("it votes again", is_replaced, 30)

    def test_a_removed_server_can_be_added_again_with_its_data(self):
        leader, (gone, _) = self.three()
        self.write("/before")
        member = self.found(leader, gone.peer_address)["RaftID"]
        self.on(leader, "servers", "remove", gone.peer_address)
        wait_until("it is told", lambda: "roster servers add" in gone.log())
        self.assertNotIn(gone.peer_address, self.listed(leader))
        said = wait_until("it says so", lambda: "not a member" in (text := self.on(gone, "servers")) and text)
        self.assertNotIn("recover", said)
        self.write("/meanwhile")

        self.on(leader, "servers", "add", gone.peer_address, "--voter")

        self.assertNotIn("not a member", self.on(gone, "servers"))
        self.assertEqual(self.found(leader, gone.peer_address)["RaftID"], member)
        self.assertEqual(self.found(leader, gone.peer_address)["Role"], "voter")
        self.write("/after")
        self.assert_has(gone, "/before", "/meanwhile", "/after")

    def test_a_new_server_is_added_by_the_name_of_its_host(self):
        first = self.first()
        new = self.server([first])
        address = f"127.0.0.1:{free_port()}"  # Only this address has a name on every machine.
        new.config.write_text(new.config.read_text().replace(new.peer_address, address))
        self.on(first, "servers", "add", "localhost", "--wait", "0s", code=4)
        new.start()
        wait_until("it waits", lambda: json.loads(self.on(first, "servers", "--json")).get("Waiting"))
        self.on(first, "servers", "add", new.host, "--wait", "0s", code=4)
        self.assertEqual(list(self.listed(first)), [first.peer_address])

        self.on(first, "servers", "add", "localhost", "--voter")

        self.assertEqual(self.found(first, address)["Role"], "voter")

    def test_the_last_server_does_not_take_the_removal_of_others_for_its_own(self):
        last, others = self.three()
        wait_until("all answer", lambda: all(map(self.listed, self.servers)))
        for server in others:
            self.on(last, "servers", "remove", server.peer_address)
        last.process.terminate()
        last.process.wait(15)

        last.start()  # Its configuration still has their addresses.

        wait_until("it has dialled one, and refused it", lambda: any(
            "cannot connect" in line and "roster servers add" in line for line in last.log().splitlines()))
        wait_until("it answers", lambda: self.listed(last))
        self.assertNotIn("State", json.loads(self.on(last, "servers", "--json")))

    def test_a_server_with_a_new_disk_ignores_old_removals(self):
        lost, followers = self.three()
        for server in followers:  # One of them will lead.
            self.on(lost, "servers", "remove", server.peer_address)
            self.on(lost, "servers", "add", server.peer_address, "--voter")
        client = self.client(lost)
        for i in range(500):  # With so many entries, the new disk reads the removal long before the addition.
            client.create(f"/{i}", b"there")
        client.stop()
        old = self.found(lost, lost.peer_address)["RaftID"]
        lost.process.terminate()
        lost.process.wait(15)
        returned = self.await_leader()
        shutil.rmtree(lost.directory / "data")
        lost.start()

        def is_replaced():
            found = self.found(returned, lost.peer_address)
            return found.get("Role") == "voter" and found["RaftID"] != old
        wait_until("it votes again", is_replaced, 30)
        self.assert_has(lost, "/499")

    def test_a_new_cluster_names_the_servers_that_it_waits_for(self):
        first, second, third = self.make(3)
        first.start()
        second.start()
        wait_until("it can be asked", first.metrics)
        wait_until("it names the missing one", lambda: third.peer_address in self.on(first, "servers"))
        third.start()
        self.await_leader()

    def test_a_terminated_leader_hands_over_at_once(self):
        leader, (other, _) = self.three()
        client = self.client(other)
        client.create("/written")
        pauses, losses, stop = [], [], threading.Event()

        def write():
            last = time.monotonic()
            while not stop.is_set():
                try:
                    client.create("/written/item-", sequence=True)
                except Exception as failure:
                    losses.append(failure)
                    return
                now = time.monotonic()
                pauses.append(now - last)
                last = now

        writer = threading.Thread(target=write)
        writer.start()
        wait_until("it writes", lambda: len(pauses) > 50)
        leader.process.send_signal(signal.SIGTERM)
        self.assertEqual(leader.process.wait(100), 0)
        written = len(pauses)
        wait_until("it goes on writing", lambda: len(pauses) > written + 50 or losses)
        stop.set()
        writer.join(10)

        self.assertEqual(losses, [])
        successor = self.await_leader()
        # The handover was not caused by a lost connection or a timeout.
        self.assertEqual(successor.metric("roster_raft_suspicions_total"), 0)
        self.assertEqual(len(client.get_children("/written")), len(pauses))
        print(f"longest pause {max(pauses) * 1000:.0f} ms", end=" ", flush=True)


class AgentThatIsNoServer(Server):
    def __init__(self, host, servers, directory):
        super().__init__("plain", host, [], directory, (8500, 2181, 2888))
        connect = ",".join(f"{server.host}:{server.client_port}" for server in servers)
        self.config.write_text(f"""
node = "plain"
data_dir = "{self.directory}/data"
[dns]
listen = ["{host}:8600"]
[http]
listen = ["{host}:{self.http_port}"]
[coord]
connect = "{connect}"
""")


class Clients(ThreeServers):
    def test_an_agent_keeps_its_registrations_when_any_server_dies(self):
        self.three()
        host = self.servers[0].host.rsplit(".", 1)[0] + ".9"
        agent = AgentThatIsNoServer(host, self.servers, self.directory)
        self.addCleanup(agent.kill)
        agent.start()
        body = json.dumps({"Name": "web", "Port": 80, "Address": host})

        def register():
            connection = http.client.HTTPConnection(host, agent.http_port, timeout=5)
            try:
                connection.request("PUT", "/v1/agent/service/register", body)
                with contextlib.closing(connection.getresponse()) as reply:
                    return reply.status == 200
            except OSError:
                return False
        wait_until("it is registered", register, 15)

        def owner():
            client = self.client(self.await_leader())
            client.sync("/")
            (name,) = client.get_children("/services/web")
            stat = client.get("/services/web/" + name)[1]
            client.stop()
            return stat.ephemeralOwner, stat.czxid
        registered = owner()
        self.assertNotEqual(registered[0], 0)

        def losses():
            return agent.metric("roster_client_connection_losses_total")
        for server in self.servers:  # The agent is connected to one of them.
            server.kill()
            wait_until("it is connected", lambda: agent.metric("roster_client_connects_total") > losses())
            self.assertEqual(owner(), registered)
            server.start()
            self.wait_for_links(self.servers, 2)
        self.assertGreater(losses(), 0)
        answer = subprocess.run(["dig", f"@{host}", "-p", "8600", "web.service.roster.internal", "+short", "+tries=1"],
                                capture_output=True, text=True, timeout=10).stdout
        self.assertEqual(answer.strip(), host)


if __name__ == "__main__":
    cases.main()
