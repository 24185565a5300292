#!/usr/bin/env python3
"""With default settings, a dead host leaves all answers within its times, whatever its role is, and a living host never does."""

import asyncio
import json
import os
import statistics
import tempfile
import unittest

import cases
import fleet
from clients import look_up
from faults import both_ways
from guarantees import DEFAULTS
from history import find_folder
from plan import Plan
from simulator import Simulator
from world import Instance, Rule, World

PROGRAM = os.environ["FLEET_SIMULATOR"]
STEP = 0.02  # seconds between two lookups


def play(script, seed=1):
    """The script gets three servers and three other hosts, each with an instance of web."""
    async def run():
        await fleet.start_sites(world)
        await asyncio.sleep(20 + world.chance.random())
        results.append(await script(world))

    results = []
    with tempfile.TemporaryDirectory(prefix="roster-", dir=find_folder()) as folder:
        world = World(Plan(seed, (), frozenset(), DEFAULTS, (), 2), Simulator(PROGRAM, seed, folder))
        for host in fleet.add_site(world, "east", 6, 3).hosts:
            Instance(host, "web", fleet.PORTS["web"], "")
        with world.simulator.log:
            world.simulator.run(run())
    return results[0]


async def time_until(world, host, is_in):
    """Returns the seconds until all other running hosts have it in their answers, or none has."""
    begun = world.now
    for other in world.hosts:
        while other is not host and other.is_up and (host.address in (await look_up(other, "web.service"))[0]) != is_in:
            assert world.now < begun + 60
            await asyncio.sleep(STEP)
    return world.now - begun


def cut_off(world, host):
    world.set_rules(both_ways([host], [other for other in world.hosts if other is not host]))


async def list_marks(world):
    journal = await world.hosts[0].read("/v1/roster/journal?service=web")
    return [entry["Node"] for entry in journal if entry["To"] == "silent"]


async def find_roles(world):
    overview = await world.hosts[0].read("/v1/roster/overview")
    leader = next(server["Node"] for server in overview["Core"]["Servers"] if server["Leader"])
    by_node = {host.node: host for host in world.hosts}
    follower = next(server for server in world.sites[0].servers if server.node not in (leader, overview["Master"]))
    return {"agent": world.hosts[-1], "follower": follower, "leader": by_node[leader], "master": by_node[overview["Master"]]}


class DeadHosts(unittest.TestCase):
    def test_it_is_out_in_two_seconds_and_back_in_two(self):
        async def script(world):
            times = []
            for role in ("agent", "follower", "leader", "master"):
                host = (await find_roles(world))[role]
                cut_off(world, host)
                out = await time_until(world, host, False)
                await asyncio.sleep(3)
                world.set_rules([])
                times.append((out, await time_until(world, host, True)))
                await asyncio.sleep(20 + world.chance.random())
            return times

        outs, backs = zip(*(times for seed in range(1, 4) for times in play(script, seed)), strict=True)
        self.assertLessEqual(statistics.median(outs), 2 + STEP, outs)
        self.assertLessEqual(max(outs), 3, outs)
        self.assertLessEqual(max(backs), 2, backs)

    def test_a_host_that_flaps_stays_out_longer(self):
        async def script(world):
            backs, host = [], world.hosts[-1]
            for _ in range(4):
                cut_off(world, host)
                await time_until(world, host, False)
                world.set_rules([])
                backs.append(await time_until(world, host, True))
                await asyncio.sleep(5)
            return backs

        self.assertEqual([int(seconds) for seconds in play(script)], [0, 0, 4, 8])

    def test_a_host_that_boots_stays_out_until_its_program_listens(self):
        async def script(world):
            host = world.hosts[-1]
            for port in (53, 9999):  # Their TCP ports are closed anyway.
                await host.ask("PUT", "/v1/agent/service/register", json.dumps({"Name": f"udp{port}", "Port": port}))
            await asyncio.sleep(65)
            host.power_off()
            await time_until(world, host, False)
            host.instances[0].change(state="ended")
            host.is_on = True
            host.apply()
            await asyncio.sleep(4)
            assert await time_until(world, host, False) < STEP
            host.instances[0].change(state="serving")
            return await time_until(world, host, True)

        self.assertLessEqual(play(script), 2)

    def test_marks_end_on_a_host_that_has_lost_the_core(self):
        async def script(world):
            *_, reader, host = world.hosts
            cut_off(world, host)
            await time_until(world, host, False)
            world.set_rules(both_ways([reader], world.sites[0].servers))
            await asyncio.sleep(15)
            return host.address in (await look_up(reader, "web.service"))[0]

        self.assertTrue(play(script))

    def test_the_marks_of_a_server_end_when_it_dies_itself(self):
        async def script(world):
            host, server = world.hosts[-1], world.hosts[number]
            cut_off(world, host)
            await time_until(world, host, False)
            server.power_off()
            world.set_rules([])
            return await time_until(world, host, True)

        for number in range(3):
            self.assertLessEqual(play(script), 3.5)


class LivingHosts(unittest.TestCase):
    def test_a_blackout_of_a_second_takes_nobody_out(self):
        async def script(world):
            for host in world.hosts * 15:
                cut_off(world, host)
                await asyncio.sleep(1)
                world.set_rules([])
                await asyncio.sleep(3 + world.chance.random())
            return await list_marks(world)

        self.assertEqual(play(script), [])

    def test_a_loss_of_ten_percent_takes_nobody_out(self):
        async def script(world):
            names = [host.name for host in world.hosts]
            world.set_rules([Rule(names, names, share=0.1)])
            await asyncio.sleep(300)
            world.set_rules([])
            return await list_marks(world)

        self.assertEqual(play(script), [])

    def test_no_single_cut_link_takes_anybody_out(self):
        async def script(world):
            for place, one in enumerate(world.hosts):
                for other in world.hosts[:place]:
                    world.set_rules(both_ways([one], [other]))
                    await asyncio.sleep(6)
                    world.set_rules([])
                    await asyncio.sleep(10)
            return await list_marks(world)

        self.assertEqual(play(script), [])


if __name__ == "__main__":
    cases.main()
