#!/usr/bin/env python3
"""Files that were written before any machine existed keep a fleet whole while every machine is replaced. Times have their defaults.

A seed varies the order and times of starts, whether a machine or its image ran alone before, reused names and addresses, how late each
machine's DNS is, orderly ends and power losses, a host that is off meanwhile, and old machines that come back with their disks.

In every history there are never two clusters, no acknowledged write is lost, and three voters never become fewer; they are counted once
a second. In the end the fleet is whole: see Fleet.find_flaw(). TEST_SEEDS=100-199 plays other seeds, and TEST_SEEDS=7 only one.
"""

import asyncio
import itertools
import json
import math
import os
import shutil
import tempfile
import unittest

import cases
from fleet import PORTS, add_site
from guarantees import DEFAULTS
from history import find_folder
from plan import Plan
from simulator import Simulator
from world import START_AGAIN, Host, Instance, World

PROGRAM = os.environ["FLEET_SIMULATOR"]
BOUNDS = [int(word) for word in os.environ.get("TEST_SEEDS", "1-2").split("-")]
NAME = "all.example"
REPLACE_AFTER = 300  # seconds, as all times here
FORGET_AFTER = 600 + 60  # The master looks once a minute.
LAG_MAX = 60  # of a machine's DNS
SOON = LAG_MAX + 60  # for anything that need not wait for these two
DIP_MAX = 10  # with two voters, when a server is replaced at its address


class Machine(Host):
    """It is off at first. Each has an instance of web."""

    def __init__(self, fleet, is_server, node=None, address=None):
        super().__init__(fleet, fleet.sites[0], f"{'server' if is_server else 'host'}{len(fleet.hosts)}")
        self.is_server, self.node, self.address, self.is_on = is_server, node or self.name, address or self.address, False
        self.is_provisioned = False  # Its agent was started with [cluster].
        self.lag, self.view = 0, None  # Its DNS answers as all did so many seconds ago, or with this view.
        Instance(self, "web", PORTS["web"])
        self.apply()

    def configure(self, more):
        (self.folder / "roster.toml").write_text(f"""
            node = "{self.node}"
            data_dir = "{self.folder}/data"
            services_dir = "{self.folder}/services.d"
            http.listen = ["unix:{self.folder}/http.sock"]
            dns.name_links = false
            service = [{{ name = "web", port = {PORTS["web"]} }}]
            {more}""")

    def resolve(self):
        addresses = self.view or next(addresses for since, addresses in reversed(self.world.records) if since <= self.world.now - self.lag)
        if self.names.get(NAME) != addresses:
            self.names = {NAME: addresses}
            self.apply()

    async def run_alone(self):
        """As after the installation of the package."""
        self.configure("leave_on_terminate = false")
        self.power_on()
        await asyncio.sleep(self.world.chance.uniform(1, 20))
        await self.stop_agent(leaves=False)

    async def provision(self, after=0, past="nothing"):
        fleet = self.world
        await asyncio.sleep(after)
        if past == "alone":
            await self.run_alone()
        elif past == "image":
            shutil.copytree(fleet.image.folder / "data", self.folder / "data")
        role = f'secret_file = "{fleet.secret}"\ntokens = ["hosts"]\n{fleet.voters}' if self.is_server else f'token_file = "{fleet.token}"'
        self.configure(f'[cluster]\nservers = ["{NAME}"]\n{role}')
        fleet.tell(f"{self.name} is provisioned as {self.node} at {self.address}; its past: {past}; its DNS is {self.lag:.0f} s late")
        self.is_provisioned = True
        self.power_on()

    def start_agent(self):
        self.world.tell(f"the agent of {self.name} starts")
        self.resolve()
        super().start_agent()
        if self.is_provisioned:
            self.world.simulator.spawn(self.write_at_once())

    async def write_at_once(self):
        for _ in range(40):
            await self.world.write(self)
            await asyncio.sleep(0.1)

    def supervise(self, agent, result):
        if self.agent is agent:
            assert result.code == START_AGAIN, f"the agent of {self.name} exits with {result.code} {result.err}"
            self.start_agent()

    async def end(self, is_orderly=False):
        self.world.tell(f"{self.name} {'shuts down' if is_orderly else 'loses power'}")
        if is_orderly:
            await self.stop_agent(leaves=False)  # Without systemd, the agent takes SIGTERM for a shutdown.
        self.power_off()

    async def succeeds(self, path):
        return (await self.ask("GET", path) or [0])[0] == 200

    async def list_servers(self):
        """Returns whether each server votes, by its IP address; nothing if this machine knows no leader."""
        servers = (await self.read("/v1/operator/raft/configuration") or {}).get("Servers", [])
        return {server["Address"].partition(":")[0]: server["Voter"] for server in servers} if any(server["Leader"] for server in servers) else {}


class Fleet(World):
    def __init__(self, seed, folder):
        super().__init__(Plan(seed, (), frozenset(), DEFAULTS, (), 2), Simulator(PROGRAM, seed, folder))
        add_site(self, "east", 0, 0)
        self.records = [(-math.inf, [])]  # the addresses under the name, each list with the time of its beginning
        self.voters = "voters = 3"
        self.clusters, self.acknowledged, self.keys = set(), set(), itertools.count()
        self.had_three = None  # when there were three voters last
        self.may_dip = False
        self.image = Machine(self, False, "image")
        self.secret, self.token = self.image.folder / "secret", self.image.folder / "token"

    @property
    def living(self):
        return [machine for machine in self.hosts if machine.is_provisioned and machine.is_on]

    def list_in_dns(self, machine, is_listed=True):
        if machine.is_server:
            addresses = [address for address in self.records[-1][1] if address != machine.address] + [machine.address] * is_listed
            self.records.append((self.now, self.chance.sample(addresses, len(addresses))))
            self.tell(f"{NAME} has {self.records[-1][1]}")

    async def live(self, script):
        await self.image.run_alone()
        for file in (self.secret, self.token):
            file.touch(0o600)
        self.secret.write_text(f"{self.chance.getrandbits(256):064x}")
        invited = await self.image.roster("invite", "--secret-file", str(self.secret), "--disposable")
        assert invited.code == 0, invited.err
        self.token.write_text(invited.out)
        self.image.power_off()
        self.simulator.spawn(self.watch())
        await script(self)
        assert not self.history.comparisons, self.history.comparisons

    async def write(self, machine):
        key = f"{machine.name}-{next(self.keys)}"
        if machine.is_on and await machine.ask("PUT", f"/v1/kv/{key}", "1") == (200, b"true"):
            self.acknowledged.add(key)

    async def watch(self):
        while True:
            await asyncio.sleep(1)
            for machine in self.living:
                machine.resolve()
            if servers := [machine for machine in self.living if machine.is_server]:
                self.simulator.spawn(self.write(self.chance.choice(self.living)))
                self.simulator.spawn(self.look_at(self.chance.choice(servers)))

    async def look_at(self, server):
        if not (cluster := (await server.read("/v1/roster/cluster") or {}).get("Cluster")):
            return
        self.clusters.add(cluster)
        assert len(self.clusters) == 1, f"{server.name} is in a second cluster"
        roles = await server.list_servers()
        if sum(roles.values()) >= 3:
            self.had_three = self.now
        elif roles and self.had_three:
            assert self.may_dip and self.now < self.had_three + DIP_MAX, f"{server.name} has too few voters: {roles}"

    async def wait_for(self, what, condition, seconds=SOON):
        deadline = self.now + seconds
        while not await condition():
            assert self.now < deadline, f"not within {seconds} s: {what}"
            await asyncio.sleep(2)
        self.tell(what)

    async def await_ready(self, machine, seconds=SOON):
        """As a tool that replaces machines does. It gives the leader time to notice a loss."""
        await asyncio.sleep(5)
        path = "/v1/operator/autopilot/health" if machine.is_server else "/v1/roster/ready?synced"
        await self.wait_for(f"{path} succeeds on {machine.name}", lambda: machine.succeeds(path), seconds)

    async def find_flaw(self):
        """Three living servers vote. Just the living machines are members, no dead server is listed anywhere, and `status` succeeds."""
        servers = {machine.address for machine in self.living if machine.is_server}
        nodes = sorted(machine.node for machine in self.living)
        gone = {machine.node for machine in self.hosts if machine.is_server} - set(nodes)
        for machine in self.living:
            if machine.is_server and (set(roles := await machine.list_servers()) != servers or sum(roles.values()) != 3):
                return f"{machine.name} has the servers {roles}"
            members = json.loads((await machine.roster("members", "--json")).out or "[]")
            if sorted(member["Name"] for member in members if member["Status"] == 1 or member["Name"] in gone) != nodes:
                return f"{machine.name} has the members {[(member['Name'], member['Status']) for member in members]}"
            if (status := await machine.roster("status")).code:
                return f"the status of {machine.name} fails: {status.out}{status.err}"
        return None

    async def await_whole(self, seconds=SOON):
        deadline = self.now + seconds
        while True:
            await asyncio.sleep(10)
            told, flaw = len(self.story), await self.find_flaw()
            self.story[told:] = [line for line in self.story[told:] if "$ roster" not in line[1]]
            if not flaw:
                break
            assert self.now < deadline, f"not whole within {seconds} s: {flaw}"
        for machine in self.living:
            before = set(self.acknowledged)
            assert await machine.ask("PUT", "/v1/kv/last", "1") == (200, b"true"), f"{machine.name} takes no write"
            lost = before - set(await machine.read("/v1/kv/?keys&consistent"))
            assert not lost, f"{machine.name} lacks acknowledged keys: {sorted(lost)}"
        self.tell(f"the fleet is whole, and has all {len(before)} keys")

    async def add(self, servers, hosts=0):
        """Lists and starts machines at once."""
        machines = [Machine(self, place < servers) for place in range(servers + hosts)]
        for machine in machines:
            self.list_in_dns(machine)
            await machine.provision()
        return machines

    async def form(self, servers, hosts=0):
        machines = await self.add(servers, hosts)
        await self.await_whole()
        return machines

    async def assert_nothing_is_founded(self):
        await asyncio.sleep(60)
        assert not self.clusters and not self.acknowledged, f"founded: {self.clusters}, acknowledged: {self.acknowledged}"


def play(script, seed=1):
    with tempfile.TemporaryDirectory(prefix="roster-", dir=find_folder()) as folder:
        fleet = Fleet(seed, folder)
        with fleet.simulator.log:
            try:
                fleet.simulator.run(fleet.live(script))
            except Exception:
                story = (f"{at:8.2f}  {text}" for at, text in sorted(fleet.story, key=lambda line: line[0]))
                print(f"--- log of seed {seed} ---", fleet.simulator.read_log(), f"--- story of seed {seed}, to {fleet.now:.2f} ---", *story, sep="\n")
                raise


async def launch(fleet, machine, within):
    chance = fleet.chance
    machine.lag = chance.choice([0, chance.uniform(0, LAG_MAX)])
    fleet.simulator.loop.call_later(chance.uniform(0, within), fleet.list_in_dns, machine)
    await asyncio.gather(machine.provision(chance.uniform(0, within), chance.choice(["nothing", "alone", "image"])), asyncio.sleep(within))


async def come_back(fleet, old, new):
    """The old machine stays only if it can be a member: its name is free, and a server is in DNS."""
    stays = old.node != new.node and fleet.chance.random() < 0.6
    fleet.tell(f"{old.name} comes back with its disk, {'for good' if stays else 'for a while'}")
    fleet.list_in_dns(old, stays)
    old.power_on()
    await asyncio.sleep(30)
    if stays:
        await fleet.wait_for(f"{old.name} is a member", lambda: old.succeeds("/v1/roster/ready?synced"))
    else:
        if old.is_server and old.address not in (roles := await new.list_servers()) and roles:
            assert (await old.roster("status")).code, f"{old.name} is outside, and does not say so"
        await old.end(fleet.chance.random() < 0.5)
    await fleet.await_ready(new, REPLACE_AFTER + SOON)


async def replace(fleet, old):
    """Returns the new machine."""
    chance = fleet.chance
    has_name, has_address = chance.random() < 0.3, chance.random() < 0.3
    new = Machine(fleet, old.is_server, old.node if has_name else None, old.address if has_address else None)
    is_early = not has_name and not has_address and chance.random() < 0.3
    fleet.may_dip = old.is_server and has_address
    if is_early:
        await launch(fleet, new, 10)
    await old.end(chance.random() < 0.5)
    if not has_address:
        fleet.list_in_dns(old, False)
    if not is_early:
        await launch(fleet, new, chance.choice([0, 5, 60]))
    returns = None if has_address else chance.choice([None, None, None, "early", "late"])
    if returns == "early" and not has_name:  # before its vote is gone
        await come_back(fleet, old, new)
    await fleet.await_ready(new, SOON + REPLACE_AFTER * (old.is_server and not has_address))
    if returns == "late":
        await come_back(fleet, old, new)
    await asyncio.sleep(chance.choice([0, 0, 30]))
    return new


async def replace_all(fleet):
    chance = fleet.chance
    machines = [Machine(fleet, place < 3) for place in range(5)]
    within = chance.choice([0, 2, 60])
    await asyncio.gather(*(launch(fleet, machine, within) for machine in chance.sample(machines, len(machines))))
    await fleet.await_whole()
    sleepers = [machines.pop()] if chance.random() < 0.5 else []
    for sleeper in sleepers:
        await sleeper.end(chance.random() < 0.5)
    successors = [await replace(fleet, old) for old in chance.sample(machines, len(machines))]
    await replace(fleet, chance.choice(successors))
    for sleeper in sleepers:
        sleeper.power_on()
    await fleet.await_whole(REPLACE_AFTER + SOON)


class Seeds(unittest.TestCase):
    def test_every_machine_is_replaced_without_a_command(self):
        for seed in range(BOUNDS[0], BOUNDS[-1] + 1):
            with self.subTest(seed=seed):
                play(replace_all, seed)


class Founding(unittest.TestCase):
    def test_it_waits_for_a_listed_machine_that_is_silent(self):
        async def script(fleet):
            silent = Machine(fleet, True)
            fleet.list_in_dns(silent)
            await fleet.add(3)
            await fleet.assert_nothing_is_founded()
            await silent.provision()
            await fleet.await_whole()

        play(script)

    def test_it_waits_for_enough_servers(self):
        async def script(fleet):
            await fleet.add(2, 1)
            await fleet.assert_nothing_is_founded()
            await fleet.form(1)

        play(script)

    def test_without_voters_one_name_with_three_addresses_founds_nothing(self):
        async def script(fleet):
            fleet.voters = ""
            servers = [Machine(fleet, True) for _ in range(3)]
            for server in servers:
                fleet.list_in_dns(server)
            await asyncio.gather(*(server.provision() for server in servers))
            await fleet.assert_nothing_is_founded()
            for server in servers:
                self.assertIn("cluster.voters", "".join((await server.roster("status"))[1:]))

        play(script)

    def test_two_views_that_overlap_found_one_cluster_at_most(self):
        async def script(fleet):
            servers = fleet.chance.sample([Machine(fleet, True) for _ in range(5)], 5)
            views = [[server.address for server in part] for part in (servers[:3], servers[2:])]
            for place, server in enumerate(servers):
                fleet.list_in_dns(server)
                server.view = views[place > 2]
            await asyncio.gather(*(server.provision(fleet.chance.uniform(0, 3)) for server in servers))
            for _ in range(30):  # The one in both views sees now this one, now that one, and also forgets what it has not saved.
                servers[2].view = fleet.chance.choice(views)
                if fleet.chance.random() < 0.3:
                    await servers[2].end()
                    servers[2].power_on()
                await asyncio.sleep(fleet.chance.uniform(0, 3))
            for server in servers:
                server.view = None
            await fleet.await_whole()

        for seed in range(1, 3):
            play(script, seed)


class Votes(unittest.TestCase):
    def test_a_permanent_stand_by_takes_the_vote_after_five_minutes(self):
        async def script(fleet):
            dead, *_ = await fleet.form(3)
            stand_by, = await fleet.form(1)
            await dead.end()
            await asyncio.sleep(REPLACE_AFTER - 5)
            self.assertIs((await stand_by.list_servers())[stand_by.address], False)
            self.assertEqual((await stand_by.ask("GET", "/v1/operator/autopilot/health"))[0], 429)
            await fleet.await_whole(30)

        play(script)

    def test_a_stand_by_that_was_demoted_by_hand_does_not(self):
        async def script(fleet):
            dead, demoted, other = await fleet.form(3)
            await fleet.form(1)
            fleet.may_dip = True
            self.assertEqual((await other.roster("servers", "demote", demoted.node, "--yes")).code, 0)
            await fleet.await_whole()
            fleet.may_dip = False
            await dead.end()
            await asyncio.sleep(REPLACE_AFTER + 30)
            roles = await other.list_servers()
            self.assertEqual((roles[dead.address], roles[demoted.address]), (True, False))

        play(script)

    def test_nothing_is_swapped_without_a_majority(self):
        async def script(fleet):
            fleet.voters += '\nreplace_after = "15s"'  # Agents that look for a leader cost much processor time.
            *dead, survivor = await fleet.form(3)
            await fleet.form(2)
            roles = await survivor.list_servers()
            for server in dead:
                await server.end()
            await asyncio.sleep(10)
            written = len(fleet.acknowledged)
            await asyncio.sleep(30)
            self.assertEqual(len(fleet.acknowledged), written)
            for server in dead:
                server.power_on()
            await fleet.await_whole()
            self.assertEqual(await survivor.list_servers(), roles)

        play(script)


class DisposableHosts(unittest.TestCase):
    def test_a_reboot_keeps_the_node_id_and_the_drain(self):
        async def script(fleet):
            async def describe():
                entry, = (entry for entry in await server.read("/v1/health/service/web") if entry["Node"]["Node"] == host.node)
                return entry["Node"]["ID"], sorted((check["CheckID"], check["Status"]) for check in entry["Checks"])

            server, *_, host = await fleet.form(3, 1)
            serving = await describe()
            self.assertEqual((await host.roster("drain", "web")).code, 0)
            drained = await describe()
            self.assertNotEqual(drained, serving)
            for is_orderly in (True, False):
                await host.end(is_orderly)
                await asyncio.sleep(90)
                host.power_on()
                await fleet.await_whole()
                self.assertEqual(await describe(), drained)

        play(script)

    def test_a_lost_one_is_forgotten_without_a_problem_but_many_are_one(self):
        async def script(fleet):
            server, _, _, one, *many = await fleet.form(3, 4)
            await one.end()
            for pause in [2] * 15 + [FORGET_AFTER / 20] * 20:
                await asyncio.sleep(pause)
                self.assertEqual((await server.roster("status")).code, 0)
            self.assertNotIn(one.node, (await server.roster("members")).out)
            for host in many:
                await host.end()
            await asyncio.sleep(30)
            self.assertEqual((await server.roster("status")).code, 1)

        play(script)


if __name__ == "__main__":
    cases.main()
