#!/usr/bin/python3
"""The links for libnss-roster have the same addresses as DNS, whatever happens to instances, the agent and its disk."""

import collections
import contextlib
import os
import pathlib
import socket
import subprocess
import tempfile
import unittest

import cases
import private_host
from private_host import write_file
from readings import metric
from roster import Agent, wait_until

NAMES = pathlib.Path("/run/roster/names")
SUFFIX = ".service.roster.internal"
CONFIG = """
node = "{node}"
zone = "{zone}"
data_dir = "{directory}"
[dns]
listen = ["127.0.0.1:0"]
{dns}
[http]
listen = ["127.0.0.1:0"]
[coord]
session_timeout = "4s"
{coord}
"""


def links():
    """Returns the addresses in each link and how often they are repeated, except for the service "consul"."""
    found = {}
    for path in NAMES.iterdir() if NAMES.is_dir() else ():
        if path.name == ".new":  # A link before it is renamed.
            continue
        with contextlib.suppress(FileNotFoundError):  # It has just been removed.
            deadline, *addresses = os.readlink(path).split(" ")
            assert path.name.endswith(SUFFIX) and int(deadline) > 0, path
            found[path.name.removesuffix(SUFFIX)] = dict(collections.Counter(addresses))
    found.pop("consul", None)
    return found


class NameLinks(unittest.TestCase):
    def make_agent(self, node="near", zone="a", dns="name_links = true", coord='listen = ["127.0.0.1:0"]'):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        config = f"/etc/roster/{node}.toml"
        write_file(config, CONFIG.format(directory=directory, node=node, zone=zone, dns=dns, coord=coord))
        return self.enterContext(Agent(config=config, data_dir=directory))

    @staticmethod
    def register(agent, name, address, **more):
        agent.put("/v1/agent/service/register", {"Name": name, "ID": f"{name}-{address}", "Address": address, "Port": 80, **more})

    def expect_as_dns(self, agent, services):
        """Expects each service to have the same addresses in its link as in DNS."""
        def answers():
            records = {name: agent.dig(name + SUFFIX, "A")[1] + agent.dig(name + SUFFIX, "AAAA")[1] for name in services}
            return {name: sorted(line.split()[-1] for line in lines) for name, lines in records.items() if lines}

        wait_until("links and DNS agree", lambda: {name: sorted(places) for name, places in links().items()} == answers())

    def test_the_link_of_a_service_that_is_no_longer_followed_goes_until_dns_is_asked(self):
        server = self.make_agent("server", dns="")
        self.register(server, "web", "127.0.6.1")
        asked = f'[catalog]\nfollow = "asked"\nkeep = "2s"\nservers = ["http://127.0.0.1:{server.http_port}"]'
        near = self.make_agent(coord=f'connect = "{server.coord}"\n{asked}')

        for _ in range(2):
            wait_until("there is no link", lambda: links() == {})
            wait_until("questions bring it", lambda: near.addresses("web" + SUFFIX) and links() == {"web": {"127.0.6.1": 1}})

    def test_the_links_have_the_same_instances_as_dns(self):
        near = self.make_agent()
        far = self.make_agent("far", "b", "", f'connect = "{near.coord}"')
        for agent, network in ((near, "10.0.1"), (far, "10.0.2")):
            self.register(agent, "zones", f"{network}.1")
            self.register(agent, "preferred", f"{network}.1", Meta={"dns-priority": "2" if agent is near else "1"})
            self.register(agent, "drained", f"{network}.1")
            self.register(agent, "drained", f"{network}.2")
        self.register(near, "weights", "10.0.1.1", Weights={"Passing": 20, "Warning": 1})
        self.register(near, "weights", "10.0.1.2", Weights={"Passing": 60, "Warning": 1})
        self.register(near, "weights", "fd00::1", Weights={"Passing": 20, "Warning": 1})
        self.register(near, "sick", "10.0.1.1", Check={"TTL": "1h", "Status": "critical"})
        self.register(near, "elsewhere", "db.example")
        services = ["zones", "preferred", "drained", "weights", "sick", "held"]
        with socket.create_server(("127.0.0.1", 0)) as alive:
            port = alive.getsockname()[1]
            far.put("/v1/agent/service/register", {"Name": "held", "Address": "127.0.0.1", "Port": port})
            wait_until("all are there", lambda: near.healthy_ports("held") and len(links()) == 5)
            self.expect_as_dns(near, services)
            self.assertEqual(links(), {"zones": {"10.0.1.1": 1}, "preferred": {"10.0.2.1": 1}, "held": {"127.0.0.1": 1},
                                       "drained": {"10.0.1.1": 1, "10.0.1.2": 1},
                                       "weights": {"10.0.1.1": 1, "10.0.1.2": 3, "fd00::1": 1}})

            near.put("/v1/agent/service/maintenance/drained-10.0.1.1?enable=true")
            wait_until("it is out", lambda: links()["drained"] == {"10.0.1.2": 1})
            self.expect_as_dns(near, services)

            far.kill()
            wait_until("its host is lost", lambda: "preferred" in links() and links()["preferred"] != {"10.0.2.1": 1}, 30)
            self.expect_as_dns(near, services)
            self.assertEqual(links()["held"], {"127.0.0.1": 1})

        for service in ("zones", "drained"):
            near.put(f"/v1/agent/service/deregister/{service}-10.0.1.1")
        wait_until("it is gone", lambda: "zones" not in links())
        self.expect_as_dns(near, services)

    def test_links_survive_a_killed_agent_but_not_one_that_leaves(self):
        agent = self.make_agent()
        self.register(agent, "web", "10.0.0.1")
        wait_until("it has a link", lambda: links() == {"web": {"10.0.0.1": 1}})
        self.assertEqual([NAMES.stat().st_mode & 0o777, NAMES.parent.stat().st_mode & 0o777], [0o755, 0o755])

        agent.kill()
        self.assertEqual(links(), {"web": {"10.0.0.1": 1}})
        os.symlink("9999999999 10.0.0.9", NAMES / f"gone{SUFFIX}")
        agent.start()
        wait_until("the leftover is gone", lambda: links() == {"web": {"10.0.0.1": 1}})

        agent.terminate()
        self.assertEqual(list(NAMES.iterdir()), [])

    def test_a_full_disk_affects_only_the_links(self):
        NAMES.mkdir(parents=True, exist_ok=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "nr_inodes=10", "tmpfs", NAMES], check=True)
        self.addCleanup(subprocess.run, ["umount", "-l", NAMES], check=True)
        agent = self.make_agent()
        services = [f"web{i}" for i in range(20)]
        for i, service in enumerate(services):
            self.register(agent, service, f"10.0.0.{i}")
        wait_until("some links cannot be written", lambda: metric(agent, "roster_name_links_failures_total") > 0)

        for i, service in enumerate(services):
            agent.put(f"/v1/agent/service/deregister/{service}-10.0.0.{i}")
            self.register(agent, service, f"10.0.1.{i}")

        def stale():
            return [name for name, places in links().items() if sorted(places) != agent.addresses(name + SUFFIX)]
        wait_until("no link is stale", lambda: not stale())
        self.assertTrue(0 < len(links()) < 10)
        self.assertEqual(agent.addresses(f"web19{SUFFIX}"), ["10.0.1.19"])
        self.assertEqual(agent.log().count("cannot write links"), 1)

        subprocess.run(["mount", "--options-mode", "ignore", "-o", "remount,nr_inodes=100", NAMES], check=True)  # not its uid=
        self.register(agent, "new", "10.0.0.1")
        wait_until("there is room again", lambda: "new" in links())

    def test_there_are_no_links_until_the_module_is_installed(self):
        libraries = "/usr/lib/apt"
        subprocess.run(["mount", "-t", "tmpfs", "tmpfs", libraries], check=True)
        self.addCleanup(subprocess.run, ["umount", "-l", libraries], check=True)
        agent = self.make_agent(dns="")
        wait_until("the links of earlier agents are gone", lambda: links() == {})
        self.register(agent, "web", "10.0.0.1")
        wait_until("DNS has it", lambda: agent.addresses(f"web{SUFFIX}") == ["10.0.0.1"])
        self.assertEqual(links(), {})

        module = pathlib.Path(libraries, "libnss_roster.so.2")
        module.touch()
        wait_until("it is noticed", lambda: links() == {"web": {"10.0.0.1": 1}}, 30)

        module.unlink()
        wait_until("it is noticed, too", lambda: links() == {}, 30)


if __name__ == "__main__":
    private_host.enter()
    cases.main()
