"""Stand-bys take the agents. These move on when a stand-by fails in any way, and return later; none loses its session."""

import json
import signal
import subprocess

import cases
import machines
from bare_hosts import BareHosts
from readings import metric
from roster import pause, wait_until


def eventually(what, condition):
    return wait_until(what, condition, 90, every=0.3)


class StandBys(BareHosts):
    count = 12

    def places(self):
        """Returns the server of each agent, as its kernel knows it; None while it has none."""
        servers = {f"{host.address}:2281": host for host in self.hosts}
        places = {}
        for agent in self.agents:
            peers = {line.split()[-1] for line in agent.run("ss", "-Htn", "state", "established", "dport", "2281").stdout.splitlines()}
            places[agent] = servers[peers.pop()] if len(peers) == 1 else None
        return places

    def counts(self):
        """Returns the number of agents of each server, as `roster servers` shows it."""
        ran = self.hosts[0].roster("servers", "--json", fails=None)
        return {server["Node"]: server["Agents"] for server in json.loads(ran.stdout)["Servers"]} if ran.returncode == 0 else {}

    def await_places(self, what, are_right, guests=0):
        """Waits until the agents are in the right places, and the servers count them there, beside their own and so many of other servers."""
        def look():
            places = self.places()
            if None in places.values() or not are_right(places):
                return None
            counts = self.counts()
            taken = list(places.values())
            surplus = [counts.get(server.name, 0) - 1 - taken.count(server) for server in set(taken)]
            return places if min(surplus) >= 0 and sum(surplus) <= guests else None
        return eventually(what, look)

    def sessions(self):
        return [{word for line in agent.log().splitlines() if "session connected" in line for word in line.split() if word.startswith("session=")}
                for agent in self.agents]

    def find_home(self, agent):
        """Restarts the agent. Returns its server if that was its first choice."""
        agent.kill()
        agent.start()
        eventually("it has its session", lambda: metric(agent, "roster_client_connects_total") > 0)
        place = self.places()[agent]
        return place if metric(agent, "roster_client_connect_attempts_total") == 1 else None

    def falls_behind(self, host):
        """Writes a key. Returns whether the server lacks more than the last few entries."""
        self.hosts[0].roster("kv", "put", "key", "value")
        servers = json.loads(self.hosts[0].roster("servers", "--json").stdout)["Servers"]
        return any(server["Node"] == host.name and server.get("Behind", 0) > 3 for server in servers)

    def add_server(self, host):
        host.start().roster("join", self.hosts[0].invite("--server"))

    def test_agents_leave_a_stand_by_that_fails_and_return_to_it(self):
        first, standbys, self.agents = self.hosts[0].start(), self.hosts[5:8], self.hosts[8:]
        for host in standbys:
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=128m", "none", host.directory], check=True)
            self.addCleanup(subprocess.run, ["umount", "--lazy", host.directory])
        for host in self.hosts[1:5]:
            self.add_server(host)
        eventually("five vote", lambda: list(first.servers().values()) == ["voter"] * 5)
        token = first.invite("--hosts", "4")
        for agent in self.agents:
            agent.configure('coord.session_timeout = "20s"')  # for a busy machine
            agent.start().roster("join", token)
            agent.roster("register", "--name", "web", "--port", "80")
        sessions = self.sessions()

        for host in standbys:
            self.add_server(host)
        self.await_places("the stand-bys have all agents", lambda places: set(places.values()) <= set(standbys))
        self.assertEqual([first.servers()[f"{host.address}:2888"] for host in standbys], ["stand-by"] * 3)
        homes = {agent: eventually("it starts on its best stand-by", lambda agent=agent: self.find_home(agent)) for agent in self.agents}
        self.assertLessEqual(set(homes.values()), set(standbys))
        failing = max(standbys, key=list(homes.values()).count)
        filler = failing.directory / "filler"

        def fill_disk():
            subprocess.run(["dd", "if=/dev/zero", f"of={filler}", "bs=1M"], capture_output=True, check=False)
            eventually("it takes no more entries", lambda: self.falls_behind(failing))

        def have_left(places):
            return all(places[agent] in set(standbys) - {failing} if home is failing else places[agent] is home
                       for agent, home in homes.items())

        faults = {"killed": (failing.kill, failing.start),
                  "paused": (lambda: pause(failing.process), lambda: failing.process.send_signal(signal.SIGCONT)),
                  "cut off from the voters": (lambda: failing.machine.deafen(*(host.machine for host in self.hosts[:5])), failing.machine.heal),
                  "lagging": (fill_disk, filler.unlink)}
        for name, (begin, end) in faults.items():
            begin()
            self.await_places(f"only the agents of a stand-by that is {name} have moved", have_left, guests=name.startswith("cut off"))
            end()
            self.await_places(f"they are back after it was {name}", lambda places: places == homes)

        for host in self.hosts[:8]:
            host.stop()
            host.start()
            eventually(f"{host.name} is back", lambda host=host: host.roster("kv", "put", "key", host.name, fails=None).returncode == 0)
        self.await_places("all are back after all servers were restarted", lambda places: places == homes)
        self.assertEqual(self.sessions(), sessions)
        for host in (first, *self.agents):
            eventually("all are registered", lambda host=host: host.addresses("web") == sorted(agent.address for agent in self.agents))


if __name__ == "__main__":
    machines.enter()
    cases.main()
