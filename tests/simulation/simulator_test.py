#!/usr/bin/env python3
"""The simulator repeats itself, notices an agent that breaks its promise, and tells that in few steps. Faults that it has found stay mended."""

import argparse
import asyncio
import itertools
import json
import os
import pathlib
import runpy
import signal
import subprocess
import tempfile
import time
import unittest
from unittest import mock

import cases
import commands
import durations
import faults
import fleet
import goals
import outage_judge
import sites
from comparisons import list_voters, read_addresses
from guarantees import Settings
from history import CRASH, Outcome, play
from known import KNOWN
from plan import FEATURES, Plan, Step
from search import list_children, list_new, list_seeds, plan_seed, shrink, tell_failure
from steps import KINDS, Turn
from world import Instance

PROGRAM = os.environ["FLEET_SIMULATOR"]
SIMULATE = pathlib.Path(__file__).resolve().parents[1] / "simulate"
DAY = 86400
FULL = 1  # the seed of a step disk_full that leaves no byte


def make(*steps, sites=((2, 1),), features=(), seed=1):
    """Each step is its kind, when it begins, how long it lasts, and its seed."""
    return Plan(seed, sites, frozenset(features), Settings(check=2, wait=1.2, alerts_after=10),
                tuple(Step(number, at, kind, lasts, own) for number, (kind, at, lasts, own) in enumerate(steps, 1)))


def only(module, is_wanted):
    """Steps of this module choose only such instances."""
    return mock.patch(f"{module}.programs", lambda turn: list(filter(is_wanted, turn.world.instances)))


def always(manner):
    return mock.patch("commands.MANNERS", {manner: 1})


def find_instances(turn, service):
    """Those on the first hosts come first. The first host is a server, and the last one has clients."""
    return sorted((instance for instance in turn.world.instances if instance.service == service), key=lambda instance: instance.host.name)


class Plans(unittest.TestCase):
    def test_seeds_choose_all_sizes_features_and_steps(self):
        plans = [plan_seed(seed) for seed in range(3000)]
        sizes = {sum(hosts for hosts, _ in plan.sites) for plan in plans}

        self.assertEqual((min(sizes), max(sizes)), (1, 50))
        self.assertEqual({len(plan.sites) for plan in plans}, {1, 2, 3})
        self.assertEqual({feature for plan in plans for feature in plan.features}, set(FEATURES))
        self.assertEqual({step.kind for plan in plans for step in plan.steps}, set(KINDS))
        self.assertIn(None, {step.lasts for plan in plans for step in plan.steps})

    def test_seeds_can_be_chosen_by_what_they_have(self):
        chosen = next(list_seeds(1, frozenset({"restore", "virtual"})))
        has_both = [seed for seed in range(1, chosen + 1)
                    if "virtual" in plan_seed(seed).features and "restore" in {step.kind for step in plan_seed(seed).steps}]

        self.assertEqual(has_both, [chosen])

    @mock.patch("search.SKIPPED_MAX", 100)
    def test_the_seeds_end_if_none_has_what_is_asked_for(self):
        self.assertEqual(list(list_seeds(1, frozenset(KINDS))), [])

    def test_shrinking_keeps_only_the_steps_that_are_needed(self):
        plan = make(*[("keys", at, 1, 0) for at in range(9)])

        short = shrink(plan, lambda shorter: {3, 7} <= {step.number for step in shorter.steps})

        self.assertEqual([step.number for step in short.steps], [3, 7])

    def test_only_problems_of_the_manual_are_excused_from_the_goals(self):
        self.assertLess(set(" ".join(goals.OUT_OF_REACH.values()).split()), set(goals.list_problems()))
        self.assertLessEqual({"problem hung", "problem site_lost", "problem disk_full"}, goals.list_goals())


class Histories(unittest.TestCase):
    def test_a_seed_repeats_every_turn_of_every_thread(self):
        plan = make(("power_loss", 1, 15, 1), ("drain", 5, 5, 2), ("packet_loss", 8, 20, 3), sites=((4, 3),), features=["virtual", "locks"])

        one, again, other = play(plan, PROGRAM, until=70), play(plan, PROGRAM, until=70), play(plan._replace(seed=2), PROGRAM, until=70)

        self.assertEqual((one.checksum, one.story), (again.checksum, again.story))
        self.assertNotEqual(one.checksum, other.checksum)
        self.assertLessEqual({"step power_loss", "step drain", "step packet_loss", "a lock was taken"}, one.reached)

    @only("faults", lambda instance: instance.service == "web")
    def test_agents_that_check_too_seldom_are_caught_and_the_story_has_only_the_cause(self):
        plan = make(("keys", 1, 1, 0), ("program_fails", 3, 40, 0), ("set_number", 4, 1, 0))
        declare = fleet.declare
        with mock.patch("fleet.declare", lambda instance: declare(instance).replace('interval = "1s"', 'interval = "5m"')):
            outcome = play(plan, PROGRAM)
            story = tell_failure(plan, outcome, PROGRAM)

        self.assertLessEqual({outage_judge.LONG_OUTAGE, outage_judge.GREEN_OUTAGE}, {violation.kind for violation in list_new(outcome)})
        self.assertIn("--seed 1 --steps 2 ", story)
        self.assertEqual(play(plan, PROGRAM).violations, [])

    def test_a_simulator_that_ends_is_a_violation(self):
        self.assertEqual([violation.kind for violation in play(make(), "/bin/false").violations], [CRASH])


class Mended(unittest.TestCase):
    def assert_holds(self, plan, *reached):
        outcome = play(plan, PROGRAM)
        self.assertEqual(outcome.violations, [], "\n".join(outcome.story))
        self.assertLessEqual(set(reached), outcome.reached)
        return outcome.story

    def assert_script_holds(self, script, lasts, *reached, hosts=3, features=(), **settings):
        """Plays one step in a site with one server."""
        plan = make(("script", 1, lasts, 0), sites=((hosts, 1),), features=features)
        with mock.patch.dict(KINDS, script=script), always("once"):
            return self.assert_holds(plan._replace(settings=plan.settings._replace(**settings)), *reached)

    def assert_told(self, story, words, times=1):
        self.assertEqual(sum(words in line for line in story), times, "\n".join(story))

    def test_a_job_restarts_a_group_with_no_share_without_an_alarm(self):
        async def script(turn):
            await commands.set_split(turn, turn.site.hosts[0], "web", "blue=0 green=100")
            with mock.patch.object(turn, "choose", lambda things: things[0]):
                await commands.job(turn)

        self.assert_script_holds(script, 1, features=["colours"])

    def test_without_the_core_a_group_with_no_share_replaces_a_silent_one(self):
        async def script(turn):
            server = turn.site.hosts[0]  # It has the only green instance of web, and one of api.
            for service in ("web", "api"):
                await commands.set_split(turn, server, service, "blue=0 green=100")
            await asyncio.sleep(6)
            await faults.cut_power(turn, [server])

        self.assert_script_holds(script, 60, features=["colours", "virtual", "balancer"])

    def test_a_former_primary_whose_agent_is_paused_loses_its_clients_with_its_session(self):
        async def script(turn):
            former, promoted = sorted(find_instances(turn, "db"), key=lambda instance: not instance.is_primary)
            with turn.world.fault("returned", {"db"}), mock.patch.object(faults, "members", lambda _: [former.host]):
                paused = turn.world.simulator.spawn(faults.agent_paused(turn))
                await asyncio.sleep(1)
                promoted.change(is_primary=True)
                former.change(is_primary=False)
                await paused

        self.assert_script_holds(script, 30, hosts=5, features=["primary", "connections", "virtual"])

    def test_a_source_that_lists_nothing_takes_no_living_instance_away(self):
        for source in ("containers", "kubernetes", "consul"):
            with self.subTest(source):
                self.assert_holds(make(("source_empty", 1, 25, 0), features=[source]), "problem source_shrunk")

    def test_instances_are_held_although_the_clock_steps_back_before_and_forward_during_the_hold(self):
        with mock.patch.dict(KINDS, script=lambda turn: faults.step_clock(turn, turn.site, -3600)):
            for source in ("containers", "kubernetes", "consul"):
                with self.subTest(source):
                    plan = make(("script", 1, 30, 0), ("source_empty", 10, 50, 0), sites=((1, 1),), features=[source])
                    self.assert_holds(plan, "problem source_shrunk")

    def test_an_engine_that_loses_its_data_just_after_the_agent_has_connected_takes_no_container_away(self):
        plan = make(("agent_killed", 1, 1, 0), ("source_empty", 3, 45, 0), sites=((1, 1),), features=["containers"])
        self.assert_holds(plan, "problem source_shrunk")

    def test_a_server_that_cannot_reach_the_leader_keeps_its_instances(self):
        with mock.patch("faults.choose_pair", lambda turn: turn.site.servers[:2]):
            self.assert_holds(make(("link_cut", 1, 35, 0), sites=((3, 3),), features=["invited"]), "problem server_cut_off")

    @always("once")
    def test_a_restore_ends_no_later_drain(self):
        self.assert_holds(make(("restore", 1, 30, 0), ("drain", 3, 60, 0), sites=((3, 1),)), "command snapshot restore once", "command drain once")

    def test_a_host_that_imports_instances_can_join(self):
        self.assert_holds(make(features=["invited", "kubernetes", "consul"]))

    @always("once")
    def test_agents_follow_a_second_restore(self):
        plan = make(("restore", 1, 60, 0), ("restore", 17, 63, 0), ("join", 20, 1, 0), features=["primary"], seed=3)
        self.assert_holds(plan, "command snapshot restore once")

    @always("once")
    @only("commands", lambda instance: instance.is_primary)
    def test_the_only_primary_is_not_drained_without_a_warning(self):
        self.assert_holds(make(("drain", 1, 10, 0), features=["primary"]), "command drain once")

    @always("once")
    def test_servers_that_replace_the_authority_together_lock_no_host_out(self):
        self.assert_holds(make(*(("new_authority", 1 + own / 10, 1, own) for own in range(4)), sites=((4, 3),)), "command authority replace once")

    @always("once")
    def test_a_host_that_is_away_outlasts_two_replacements_of_the_authority(self):
        with mock.patch("faults.members", lambda turn: turn.site.hosts[1:]):
            self.assert_holds(make(("power_loss", 1, 30, 0), ("new_authority", 2, 1, 0), ("new_authority", 15, 1, 0)), "step power_loss")

    @always("once")
    def test_a_host_with_a_full_disk_outlasts_two_replacements_of_the_authority(self):
        with mock.patch("faults.members", lambda turn: turn.site.hosts[1:]):
            plan = make(("disk_full", 1, 55, FULL), ("new_authority", 10, 1, 0), ("new_authority", 40, 1, 0), features=["invited"], seed=2)
            self.assert_holds(plan, "problem catalog_not_saved")

    @only("faults", lambda instance: instance.host not in instance.host.site.servers)
    def test_agents_leave_a_server_whose_disk_is_full(self):
        with mock.patch("faults.members", lambda turn: turn.site.servers[1:2]):
            plan = make(("disk_full", 1, 50, FULL), *(("program_ends", 5, 30, own) for own in range(3)), sites=((6, 3),), features=["invited"])
            self.assert_holds(plan, "problem disk_full")

    def test_a_server_with_a_full_disk_still_takes_its_ended_instance_out(self):
        async def script(turn):
            full = turn.site.servers[1]
            instance, = (each for each in find_instances(turn, "web") if each.host is full)
            filling = turn.world.simulator.spawn(faults.fill_disks(turn, [full]))
            await asyncio.sleep(20)
            with turn.world.fault("returned", {"web"}):
                instance.change(state="ended")
                await asyncio.sleep(10)
                answers.append(full.address in await read_addresses(turn.site.servers[0], "web.service"))
                instance.change(state="serving")
            await filling

        answers = []
        with mock.patch.dict(KINDS, script=script):
            self.assert_holds(make(("script", 1, 45, FULL), sites=((3, 3),), features=["invited"]), "problem disk_full")
        self.assertEqual(answers, [False])

    def test_without_the_core_an_own_instance_that_recovers_ends_the_connections_to_a_dead_host(self):
        async def script(turn):
            server, agent = turn.site.hosts
            own, = (each for each in find_instances(turn, "api") if each.host is agent)
            with turn.world.fault("returned", {"api"}):
                own.change(state="ended")
                await asyncio.sleep(10)
                outage = turn.world.simulator.spawn(faults.cut_power(turn, [server]))
                await asyncio.sleep(3)
                own.change(state="serving")
                await outage

        self.assert_script_holds(script, 70, hosts=2, features=["connections"])

    def play_beside_a_full_core(self, script):
        """The disk of the only server is full from 5 s to 60 s after the script's start."""
        with mock.patch.dict(KINDS, script=script), mock.patch("faults.members", lambda turn: turn.site.servers):
            self.assert_holds(make(("script", 1, 1, 0), ("disk_full", 6, 55, FULL)), "problem disk_full")

    def test_a_host_drains_its_instance_while_the_disks_of_the_core_are_full(self):
        async def script(turn):
            instance, (server, host) = find_instances(turn, "web")[-1], turn.site.hosts
            await asyncio.sleep(15)
            instance.change(is_drained=None)
            seen["exit code"] = (await host.roster("drain", instance.id)).code
            seen["answered on its host"] = host.address in await read_addresses(host, "web.service")
            seen["unpublished"] = (await host.read(f"/v1/roster/drain/{instance.id}")).get("Unpublished")
            await asyncio.sleep(60)
            seen["answered elsewhere later"] = host.address in await read_addresses(server, "web.service")

        seen = {}
        self.play_beside_a_full_core(script)
        self.assertEqual(seen, {"exit code": commands.LATE, "answered on its host": False, "unpublished": True, "answered elsewhere later": False})

    def test_drains_that_end_while_the_disks_of_the_core_are_full_do_not_come_back(self):
        async def script(turn):
            web, api, (server, host) = find_instances(turn, "web")[-1], find_instances(turn, "api")[-1], turn.site.hosts
            for instance in (web, api):
                instance.change(is_drained=None)
                codes.append((await host.roster("drain", instance.id, "--wait", "0s")).code)
            await asyncio.sleep(15)
            codes.append((await host.roster("undrain", web.id)).code)
            await host.roster("deregister", api.id)
            await fleet.persist(lambda: fleet.register(api))
            await asyncio.sleep(20)
            answered.extend([host.address in await read_addresses(server, f"{service}.service") for service in ("web", "api")])

        codes, answered = [], []
        self.play_beside_a_full_core(script)
        self.assertEqual((codes, answered), ([0, 0, commands.LATE], [True, True]))

    def test_a_floor_keeps_failing_instances_but_no_ended_ones(self):
        async def script(turn):
            with turn.world.fault("returned", {"web"}):
                for state in ("failing", "ended", "serving"):
                    for instance in find_instances(turn, "web"):
                        instance.change(state=state)
                    await asyncio.sleep(20)
                    sizes.append(len(await read_addresses(turn.site.hosts[-1], "web.service")))

        sizes = []
        self.assert_script_holds(script, 1, features=["floor"])
        self.assertEqual(sizes, [2, 0, 3])

    def test_a_revocation_that_its_server_has_not_finished_can_be_repeated(self):
        async def revoke(turn):
            server, host = turn.site.hosts
            with faults.host_fault(turn.world, [server, host]):
                host.is_member = False
                turn.world.simulator.loop.call_later(0.5, server.kill_agent)
                await server.roster("members", "revoke", host.name)
                server.start_agent()
                turn.world.compare("the second command succeeds", await fleet.remove(lambda: server.roster("members", "revoke", host.name)), True)
                await fleet.join_again(host)

        with mock.patch.dict(KINDS, revoke=revoke):
            self.assert_holds(make(("revoke", 1, 1, 0), features=["invited"]))

    def test_of_two_revocations_at_once_none_succeeds_before_the_instances_are_out(self):
        async def revoke(turn):
            first, second, _, host = turn.site.hosts
            with faults.host_fault(turn.world, turn.site.hosts):
                host.is_member = False
                both = [turn.world.simulator.spawn(first.roster("members", "revoke", host.name)) for _ in range(2)]
                await asyncio.sleep(0.2)
                await commands.start_core_anew(turn, second, turn.world.now, [], "recover", "--data-may-be-lost")
                if all([(await each).code for each in both]):
                    await fleet.remove(lambda: first.roster("members", "revoke", host.name))
                await asyncio.sleep(40)
                turn.world.compare("the host is in the answer", host.address in await read_addresses(first, "web.service"), False)
                await fleet.join_again(host)

        with mock.patch.dict(KINDS, revoke=revoke):
            self.assert_holds(make(("revoke", 1, 1, 0), sites=((4, 3),), features=["invited"]))

    def test_a_revoked_host_cannot_join_while_the_server_of_its_token_is_away(self):
        async def revoke(turn):
            first, second, _, host = turn.site.hosts
            with faults.host_fault(turn.world, [first, host]):
                host.is_member = False
                await second.roster("members", "revoke", host.name)
                first.power_off()
                await asyncio.sleep(5)
                turn.world.compare("the exit code of join", (await host.roster("join", host.token)).code, 1)
                first.power_on()
                await fleet.join_again(host)

        with mock.patch.dict(KINDS, revoke=revoke):
            self.assert_holds(make(("revoke", 1, 1, 0), sites=((4, 3),), features=["invited"]))

    def test_a_leader_that_demotes_itself_while_the_others_reboot_stays_a_stand_by(self):
        async def demote(turn):
            leader, *others = turn.site.servers
            turn.site.has_stand_by = True
            with faults.host_fault(turn.world, turn.site.servers):
                for server in others:
                    server.power_off()
                demotion = turn.world.simulator.spawn(leader.roster("servers", "demote", leader.name, "--yes"))
                await asyncio.sleep(0.1)
                for server in others:
                    server.power_on()
                turn.world.compare("the exit code", (await demotion).code, 0)
                await asyncio.sleep(10)
            turn.world.compare("the voters", list_voters(await leader.read("/v1/roster/overview")), [server.name for server in others])

        with mock.patch.dict(KINDS, demote=demote):
            self.assert_holds(make(("demote", 1, 1, 0), sites=((3, 3),), features=["invited"]))

    def test_a_service_that_has_gone_with_the_last_link_is_reported(self):
        async def unlink(turn):
            east, west = turn.world.sites
            east.links[west] = west.links[east] = None
            with turn.world.fault("site", faults.list_site_names(turn.world)):
                await sites.unlink(turn, east, west)
                await asyncio.sleep(10)
                wrong = (await east.hosts[0].read("/v1/roster/overview"))["Wrong"]
                turn.world.compare("the services that are reported", [line["Name"] for line in wrong if line["Kind"] == "service"], ["far"])
                await sites.link_again(turn, east, west)

        with mock.patch.dict(KINDS, relink=unlink):
            self.assert_holds(make(("relink", 1, 1, 0), sites=((1, 1), (1, 1)), features=["failover"]))

    def test_a_site_without_power_is_lost_though_its_external_instances_answer(self):
        async def script(turn):
            await faults.cut_power(turn, turn.world.sites[0].hosts)

        with mock.patch.dict(KINDS, script=script):
            self.assert_holds(make(("script", 20, 60, 0), sites=((2, 1), (2, 1)), features=["failover", "consul"]), "problem site_lost")

    @always("once")
    def test_sites_can_be_linked_again_after_a_restore_has_taken_their_new_link_back(self):
        async def script(turn):
            restoring = turn.world.simulator.spawn(commands.restore(turn))
            await asyncio.sleep(3)
            east, west = turn.world.sites
            with turn.world.fault("site", None):
                await sites.unlink(turn, east, west)
                await sites.unlink(turn, west, east)
                await commands.link_again(turn, west, east)  # At first, east had invited west.
            await restoring

        with mock.patch.dict(KINDS, script=script):
            story = self.assert_holds(make(("script", 1, 20, 0), sites=((1, 1), (1, 1))), "command snapshot restore once")
        self.assert_told(story, "roster sites join", times=2)

    def test_a_copy_of_a_site_does_not_take_its_link(self):
        with always("once"):
            self.assert_holds(make(("restore_drill", 1, 60, 0), sites=((1, 1), (1, 1)), features=["failover", "invited"]), "problem site_second_caller")

    def test_a_machine_without_an_agent_needs_both_checkers_to_leave_also_when_one_dies(self):
        async def script(turn):
            await faults.cut_power(turn, turn.site.hosts[-1:])

        steps = [("printer_blocks_checker", 1, 50, 0), ("printer_loses_power", 80, 60, 0), ("printer_loses_power", 180, 60, 0), ("script", 180, 60, 0)]
        with mock.patch.dict(KINDS, script=script):
            self.assert_holds(make(*steps, features=["external"]), "problem external_disputed")

    def test_any_server_carries_the_link(self):
        async def script(turn):
            for number in range(3):
                for site, other in itertools.permutations(turn.world.sites):
                    await sites.hold_wan_rules(turn, faults.both_ways([site.servers[number]], other.hosts))

        with mock.patch.dict(KINDS, script=script):
            self.assert_holds(make(("script", 1, 45, 0), sites=((3, 3), (3, 3)), features=["failover"]))

    def test_an_exclusive_name_and_the_end_of_a_drain_during_a_cut(self):
        steps = [("move_exclusive_name", 1, 1, 2), ("drain_site_for_a_time", 10, 20, 0), ("wan_cut", 15, 60, 0),
                 *(("move_exclusive_name", 25 + 5 * own, 60, own) for own in range(6))]
        self.assert_holds(make(*steps, sites=((1, 1), (1, 1)), features=["exclusive"]), "problem active_site_down", "problem sites_differed")

    def test_a_connection_to_a_lost_site_is_closed(self):
        self.assert_holds(make(("wan_cut", 30, 70, 0), sites=((1, 1), (1, 1)), features=["failover", "connections"]), "site by connection")

    def test_an_instance_that_refuses_is_left_out_has_one_alert_and_does_not_count_for_the_gate(self):
        async def script(turn):
            blocked, other = find_instances(turn, "api")
            blocking = turn.world.simulator.spawn(faults.block_port(turn, blocked, turn.world.hosts, does_reset=True))
            await asyncio.sleep(40)
            await commands.work_drained(turn, [other], other.host, other.id)
            await blocking

        story = self.assert_script_holds(script, 55, "unreachable by virtual", hosts=4, features=["virtual", "alerts"])

        self.assert_told(story, "found host")
        self.assert_told(story, "would have no instance left")

    def test_hosts_without_the_core_leave_out_an_instance_that_has_ended(self):
        async def script(turn):
            await asyncio.gather(faults.cut_power(turn, turn.site.servers), faults.change_program(turn, "ended", "ends", find_instances(turn, "web")[1:2]))

        self.assert_script_holds(script, 45, "coreless by dns", features=["balancer"])

    def test_a_drain_without_the_core_works_on_its_host_and_is_published_later(self):
        async def script(turn):
            turn.world.simulator.spawn(faults.cut_power(turn, turn.site.servers))
            await asyncio.sleep(25)
            instance = find_instances(turn, "web")[-1]
            await commands.work_drained(turn, [instance], instance.host, instance.id)

        self.assert_script_holds(script, 35, "a drain waited for the core", hosts=2)

    @mock.patch("clients.POOL_LIFETIMES", [1e6])
    def test_connections_to_a_frozen_program_are_closed_but_not_in_a_pause(self):
        async def script(turn):
            with turn.world.fault("returned", {"web"}):
                for seconds, instance in itertools.product((9, 22), find_instances(turn, "web")):
                    instance.change(state="hung")
                    await asyncio.sleep(seconds)
                    instance.change(state="serving")
                    await asyncio.sleep(21)

        self.assert_script_holds(script, 1, "frozen by connection", hosts=2, features=["connections", "close-hung"])

    def test_connections_follow_the_primary_and_its_absence_is_reported(self):
        async def script(turn):
            await faults.role_changes(turn)
            await asyncio.sleep(10)
            await faults.change_program(turn, "ended", "ends", [instance for instance in find_instances(turn, "db") if instance.is_primary])

        self.assert_script_holds(script, 35, "role by connection", "problem role_unclear", hosts=2, features=["primary", "virtual", "connections"])

    def test_a_primary_that_boots_lacks_its_role_beside_its_successor_and_waits_for_it_without_the_core(self):
        async def reboot(turn, host, seconds):
            with faults.host_fault(turn.world, [host]):
                host.power_off()
                await asyncio.sleep(seconds)
                host.power_on()

        async def expect(turn, hosts, primaries, seconds):
            for _ in range(2 * seconds):
                await asyncio.sleep(0.5)
                for host in hosts:
                    found = await read_addresses(host, "primary.db.service")
                    turn.world.compare(f"the primary on {host.name}", found, [each.host.address for each in primaries])

        async def script(turn):
            old, new = sorted(find_instances(turn, "db"), key=lambda instance: not instance.is_primary)
            outage = turn.world.simulator.spawn(faults.cut_power(turn, turn.site.servers))
            await reboot(turn, old.host, 3)
            await asyncio.sleep(1)
            await expect(turn, [old.host], [], 7)
            await asyncio.sleep(4)
            await expect(turn, [old.host], [old], 3)
            await outage
            await asyncio.sleep(30)

            old.change(is_primary=False, is_stale=True)
            rebooting = turn.world.simulator.spawn(reboot(turn, old.host, 20))
            await asyncio.sleep(1)
            new.change(is_primary=True)
            await rebooting
            await asyncio.sleep(1)
            await expect(turn, turn.site.hosts, [new], 15)
            await reboot(turn, old.host, 1)
            await asyncio.sleep(1)
            await expect(turn, turn.site.hosts, [new], 15)
            old.change(is_stale=False)

        self.assert_script_holds(script, 40, "problem role_withheld", hosts=4, features=["primary"])

    def test_a_zone_that_was_made_smaller_is_preferred_again_after_ten_minutes(self):
        def write_with_zone(host, write=fleet.write_settings):
            write(host)
            file = host.folder / "roster.toml"
            far = '[[service]]\nname = "cache"\nport = 7000\nzone = "b"\n' * (host is host.site.hosts[-1])
            file.write_text(f'zone = "a"\n{file.read_text()}{far}')

        async def script(turn):
            near = turn.site.hosts[0]
            for number in range(1, 6):
                await near.roster("register", "cache", "--id", f"cache{number}", "--port", str(7000 + number))
            for number in range(2, 6):
                await near.roster("deregister", f"cache{number}")
            found = []
            for seconds in (1, 590, 20):
                await asyncio.sleep(seconds)
                found.append(len(set(await read_addresses(near, "cache.service"))))
            turn.world.compare("the number of addresses", found, [2, 2, 1])
            await near.roster("deregister", "cache1")

        with mock.patch("fleet.write_settings", write_with_zone):
            self.assert_script_holds(script, 620, hosts=2)

    def test_a_drain_names_pooled_connections_or_waits_for_them(self):
        async def script(turn):
            for instance in find_instances(turn, "web"):
                await commands.work_drained(turn, [instance], instance.host, instance.id)
                await asyncio.sleep(25)

        for lifetime, flags, is_warned in ((1e6, [], True), (20, ["--connections"], False)):
            with self.subTest(flags), mock.patch("clients.POOL_LIFETIMES", [lifetime]), mock.patch("commands.DRAIN_FLAGS", [flags]):
                story = self.assert_script_holds(script, 3, hosts=2, features=["connections"])
                self.assertEqual(any("may lose requests" in line for line in story), is_warned)

    def test_a_group_with_no_share_serves_only_while_the_other_one_is_down_and_does_not_count_for_the_gate(self):
        async def script(turn):
            server, host = turn.site.hosts
            green, = (each for each in find_instances(turn, "web") if each.colour == "green")
            canary = turn.world.simulator.spawn(commands.set_split(turn, host, "web", "green=5", with_dns=True))
            await asyncio.sleep(0.5)
            switch = await commands.set_split(turn, server, "web", "blue=0 green=100")
            codes.extend([(await canary).code, switch.code])
            await commands.work_drained(turn, [green], green.host, green.id)
            await asyncio.gather(faults.change_program(turn, "ended", "ends", [green]), switch_in_vain(turn))

        async def switch_in_vain(turn):
            codes.append((await turn.site.hosts[0].roster("split", "web", "blue=0", "green=100", "--wait", "5s")).code)

        codes = []
        story = self.assert_script_holds(script, 15, "problem zero_share_serves", hosts=2, features=["virtual", "balancer", "colours", "warm-up"])

        self.assertEqual(codes, [1, 0, commands.LATE])
        self.assert_told(story, "would have no serving instance left")

    def test_a_drain_names_a_host_whose_virtual_addresses_have_no_agent(self):
        async def script(turn):
            stopped = turn.world.simulator.spawn(faults.agent_stopped(turn))
            await asyncio.sleep(5)
            web = find_instances(turn, "web")[0]
            await commands.work_drained(turn, [web], web.host, web.id)
            await stopped

        with mock.patch("faults.members", lambda turn: turn.site.hosts[-1:]):
            self.assert_told(self.assert_script_holds(script, 20, features=["virtual"]), "cannot update their virtual addresses: east3")

    def test_an_instance_that_flaps_has_one_alert_and_is_kept_out_while_another_one_serves(self):
        async def script(turn):
            flapping, other = find_instances(turn, "web")
            with turn.world.fault("returned", {"web"}):
                for state in ["failing", "serving"] * 5:
                    flapping.change(state=state)
                    await asyncio.sleep(3)
                turn.world.compare("the answer", await read_addresses(other.host, "web.service"), [other.host.address])
                other.change(state="ended")
                await asyncio.sleep(4)
                turn.world.compare("the answer", await read_addresses(other.host, "web.service"), [flapping.host.address])
                other.change(state="serving")

        self.assert_told(self.assert_script_holds(script, 1, hosts=2, features=["alerts"], kept_out=60), "found service web: flapping")

    def test_a_primary_that_loses_its_role_again_and_again_has_an_alert_and_is_not_kept_out(self):
        async def script(turn):
            [primary] = [instance for instance in find_instances(turn, "db") if instance.is_primary]
            with turn.world.fault("returned", {"db"}):
                for state in ["failing", "serving"] * 6:
                    primary.change(state=state)
                    await asyncio.sleep(2 if state == "failing" else 4)
            turn.world.compare("the answer", await read_addresses(primary.host, "primary.db.service"), [primary.host.address])

        self.assert_told(self.assert_script_holds(script, 1, hosts=2, features=["primary", "alerts"], kept_out=60), "found service db: flapping")

    def test_an_instance_that_is_kept_out_returns_if_clients_cannot_reach_the_other_one(self):
        async def script(turn):
            other, flapping = find_instances(turn, "web")
            with turn.world.fault("returned", {"web"}):
                for state in ["failing", "serving"] * 4:
                    flapping.change(state=state)
                    await asyncio.sleep(3)
            await asyncio.gather(fault(turn, other), compare(flapping))

        async def compare(flapping):
            await asyncio.sleep(25)
            flapping.host.world.compare("it is answered", flapping.host.address in await read_addresses(flapping.host, "web.service"), True)

        for fault in (lambda turn, other: faults.block_port(turn, other, turn.world.hosts, does_reset=True),
                      lambda turn, other: faults.cut_power(turn, [other.host])):  # That is the only server.
            self.assert_script_holds(script, 30, hosts=2, features=["virtual"], kept_out=120)

    def test_a_clone_stays_outside_while_its_original_reboots(self):
        async def script(turn):
            cloning = turn.world.simulator.spawn(faults.clone(turn))
            await asyncio.sleep(8)
            await faults.cut_power(turn, turn.site.hosts[1:2])
            await cloning

        with mock.patch("faults.members", lambda turn: turn.site.hosts[1:2]):
            self.assert_script_holds(script, 35, "problem host_cloned")

    def test_a_clone_that_follows_what_it_asks_for_shows_its_own_problem(self):
        with mock.patch("faults.members", lambda turn: turn.site.hosts[1:2]):
            self.assert_script_holds(faults.clone, 5, "problem host_cloned", features=["asked"])

    def test_a_host_says_that_it_was_revoked_and_others_that_its_agent_was_stopped(self):
        async def script(turn):
            await commands.revoke(turn)
            await asyncio.sleep(25)
            await faults.agent_stopped(turn)

        with mock.patch("faults.members", lambda turn: turn.site.hosts[1:]):
            self.assert_script_holds(script, 45, "problem host_revoked", "problem agent_stopped", hosts=2, features=["invited", "alerts"])

    def test_no_host_stays_wrong_when_the_clock_of_a_server_is_corrected_after_its_start(self):
        async def script(turn):
            stepping = turn.world.simulator.spawn(faults.step_clock(turn, turn.site.servers[0], -90))
            await asyncio.sleep(1)
            await commands.restart_agents(turn)
            await stepping

        self.assert_script_holds(script, 150, "problem clock_wrong", hosts=2)

    def test_no_host_is_wrong_when_all_clocks_step(self):
        self.assert_told(self.assert_script_holds(lambda turn: faults.step_clock(turn, turn.site, 3600), 40), "clock", times=1)

    def assert_durations_hold(self, event, seconds, delay, growth_max, sites=((3, 3),)):
        async def script(turn):
            turn.site = turn.world.sites[0]
            lengths.update(await durations.measure_all(turn, event, seconds, delay))

        lengths = {}
        with self.subTest(event, seconds=seconds, delay=delay), mock.patch.dict(KINDS, script=script):
            self.assert_holds(make(("script", 1, 80, 0), sites=sites))
            self.assertLessEqual({"lease", "drain"}, set(lengths))
            for what, length in lengths.items():
                self.assertLess(length, (durations.PERMIT if what == "permit" else durations.LASTS) + growth_max, what)

    def test_leases_drains_and_permits_keep_their_length_when_all_clocks_step(self):
        for seconds in (faults.DAY, -faults.DAY):
            self.assert_durations_hold("all clocks step", seconds, 3, growth_max=1, sites=((3, 1), (1, 1)))

    def test_leases_and_drains_keep_their_length_when_the_master_boots_with_a_wrong_clock(self):
        self.assert_durations_hold("the master boots with a wrong clock", faults.DAY, 25, growth_max=15)
        self.assert_durations_hold("the master boots while all clocks step", -faults.DAY, 25, growth_max=15)

    def test_a_server_that_has_booted_a_day_off_grants_leases_and_drains_of_the_right_length(self):
        for seconds in (faults.DAY, -faults.DAY):
            self.assert_durations_hold("the master boots with a wrong clock", seconds, -18, growth_max=1)

    def test_a_drain_waits_for_dns_caches_on_a_server_that_has_booted_an_hour_ahead(self):
        async def script(turn):
            server, web = turn.site.servers[0], find_instances(turn, "web")[1]
            booting = turn.world.simulator.spawn(faults.boot_with_step(turn, server, server, 3600))
            await asyncio.sleep(20)
            begun = turn.world.now
            web.change(is_drained=None)
            result = await server.roster("drain", web.id, "--force")
            turn.world.compare("the exit code, and whether it has waited", (result.code, 3 < turn.world.now - begun < 6), (0, True))
            await booting

        with mock.patch.dict(KINDS, script=script):
            plan = make(("script", 1, 40, 0), sites=((3, 3),))
            self.assert_holds(plan._replace(settings=plan.settings._replace(ttl=3)))

    def test_the_remaining_time_of_a_drain_is_right_after_all_clocks_have_stepped(self):
        async def script(turn):
            web = find_instances(turn, "web")[0]
            web.change(is_drained=None)
            await web.host.roster("drain", web.id, "--force", "--until", "30m")
            stepping = turn.world.simulator.spawn(faults.step_clock(turn, turn.site, seconds))
            await asyncio.sleep(20)
            for command in (["status"], ["services", "web"]):
                turn.world.compare(f"whether {command[0]} says 29m", "ends in 29m" in (await web.host.roster(*command)).out, True)
            await stepping

        for seconds in (faults.DAY, -faults.DAY):
            with self.subTest(seconds=seconds):
                self.assert_script_holds(script, 30)

    def test_the_drain_of_a_site_hides_neither_its_two_primaries_nor_a_failure_in_another_site(self):
        async def drain_and_compare(turn, site, host, problem):
            await asyncio.sleep(15)
            site.is_drained = None
            await site.hosts[0].roster("drain", "--site", "--force", "--wait", "0s")
            await asyncio.sleep(10)
            wrong = (await host.read("/v1/roster/overview"))["Wrong"]
            turn.world.compare(f"whether status has {problem}", any(line.get("Problem") == problem for line in wrong), True)
            await site.hosts[0].roster("undrain", "--site")

        async def promote(turn):
            replica = next(each for each in turn.world.instances if each.service == "db" and not each.is_primary)
            with turn.world.fault("site", None):
                replica.change(is_primary=True)
                await drain_and_compare(turn, replica.host.site, replica.host, "role_unclear")
                replica.change(is_primary=False)

        async def hang(turn):
            far = next(each for each in turn.world.instances if each.service == "far")
            drained, asking = far.host.site.links
            with turn.world.fault("site", None):
                far.change(state="hung")
                await drain_and_compare(turn, drained, asking.hosts[0], "no_site_left")
                far.change(state="serving")

        for script, count in (promote, 2), (hang, 3):
            with self.subTest(script.__name__), mock.patch.dict(KINDS, script=script):
                self.assert_holds(make(("script", 1, 40, 0), sites=((2, 1),) * count, features=["failover", "primary"]))

    def test_the_drain_of_a_site_ends_on_time_if_it_is_ordered_twice_at_once(self):
        with always("twice at once"):
            for seed in range(4):
                self.assert_holds(make(("drain_site_for_a_time", 1, 80, seed), sites=((3, 3), (3, 3)), features=["failover"], seed=seed))

    def test_the_drain_of_a_site_keeps_its_length_when_the_clocks_step(self):
        async def script(turn):
            async def compare(is_drained):
                known = (await other.hosts[0].read("/v1/roster/sites"))["Sites"]
                turn.world.compare("the drain", any(each["DrainsItself"] for each in known), is_drained)

            other, = turn.site.links
            spawn = turn.world.simulator.spawn
            running = [spawn(sites.drain_site_for_a_time(turn))]  # for 65 s
            await asyncio.sleep(13)
            if is_cut:
                running.append(spawn(sites.hold_wan_rules(turn, faults.both_ways(turn.site.hosts, other.hosts))))
                turn.site = other  # It ends the drain by its own clock.
            await asyncio.sleep(37)
            running.append(spawn(faults.step_clock(turn, turn.site, seconds)))
            await asyncio.sleep(10)
            await compare(True)
            await asyncio.sleep(10)
            await compare(False)
            await asyncio.gather(*running)

        for seconds, is_cut in itertools.product((3600, -3600), (False, True)):
            with self.subTest(seconds=seconds, is_cut=is_cut), mock.patch.dict(KINDS, script=script):
                self.assert_holds(make(("script", 1, 60, 0), sites=((1, 1), (1, 1)), features=["failover"]))

    def test_the_drain_of_a_site_outlasts_a_step_while_the_master_is_paused(self):
        async def script(turn):
            master = turn.site.servers[0]
            with turn.world.fault("site", None):
                turn.site.is_drained = None
                await master.roster("drain", "--site", "--force", "--until", "30m")
                await asyncio.gather(faults.agent_paused(turn), faults.step_clock(Turn(turn.world, turn.step._replace(lasts=40)), turn.site, 3600))
                other, = turn.site.links
                known = (await other.hosts[0].read("/v1/roster/sites"))["Sites"]
                turn.world.compare("the drain", any(each["DrainsItself"] for each in known), True)

        with mock.patch.dict(KINDS, script=script):
            self.assert_holds(make(("script", 1, 12, 0), sites=((1, 1), (1, 1))))

    def test_a_host_that_stops_just_before_the_master_is_not_lost(self):
        async def script(turn):
            master, other = turn.site.hosts
            with faults.host_fault(turn.world, [master, other]):
                await other.stop_agent(leaves=True)
                await asyncio.sleep(0.2)
                await master.stop_agent(leaves=True)
                master.start_agent()
                turn.world.touch([master])
                await turn.hold()
                overview = await master.read("/v1/roster/overview")
                turn.world.compare("it was stopped", "agent_stopped" in [line.get("Problem") for line in overview["Wrong"]], True)
                other.start_agent()

        self.assert_script_holds(script, 15, hosts=2)

    def test_a_missing_primary_is_a_problem_although_all_clocks_step_back(self):
        async def script(turn):
            async def step_back():
                await asyncio.sleep(steps_after)
                await faults.step_clock(turn, turn.site, -3600)

            stepping = turn.world.simulator.spawn(step_back())
            await asyncio.sleep(10)
            await faults.change_program(turn, "hung", "hangs", [each for each in turn.world.instances if each.is_primary])
            await stepping

        for steps_after in (0, 14):
            with self.subTest(steps_after):
                self.assert_script_holds(script, 70, "problem role_unclear", hosts=1, features=["primary"])

    def test_status_keeps_its_ages_and_grace_periods_when_clocks_step_by_a_day(self):
        async def script(turn):
            async def compare_line(name, section, age):
                overview = await host.read("/v1/roster/overview")
                found = [key for key in ("Wrong", "OnPurpose") for line in overview[key] if line["Name"] == name]
                turn.world.compare(f"the line of {name}", found, [section])
                *_, shown = (line.split() for line in (await host.roster("status")).out.splitlines() if line.startswith(name))
                turn.world.compare(f"the age of {name} in {shown}", any(f"{age + late}s" in shown for late in (-1, 0, 1)), True)

            host = turn.site.hosts[-1]
            with turn.world.fault("host", None):
                await host.ask("PUT", "/v1/agent/service/register", json.dumps({"Name": "slow", "Check": {"TTL": "40s"}}))
                await asyncio.sleep(2)
                stepping = turn.world.simulator.spawn(faults.step_clock(turn, turn.site if are_all else host, seconds))
                await asyncio.sleep(33)
                await compare_line("slow", "OnPurpose", 35)
                await asyncio.sleep(15)
                await compare_line("slow", "Wrong", 50)
                await host.ask("PUT", "/v1/agent/service/deregister/slow")
                await stepping

        for seconds, are_all in itertools.product((DAY, -DAY), (True, False)):
            with self.subTest(seconds=seconds, are_all=are_all):
                self.assert_script_holds(script, 60, hosts=2)

    def test_a_ttl_keeps_its_length_when_the_clock_steps_by_a_day_and_ends_with_a_boot(self):
        async def script(turn):
            async def compare(status):
                turn.world.compare("the check", (await host.read("/v1/agent/checks"))["service:beat"]["Status"], status)

            host = turn.site.hosts[-1]
            with turn.world.fault("host", None), faults.host_fault(turn.world, [host]):
                await host.ask("PUT", "/v1/agent/service/register", json.dumps({"Name": "beat", "Check": {"TTL": "30s", "Status": "passing"}}))
                await asyncio.sleep(5)
                if agent == "is stopped":
                    await host.stop_agent(leaves=False)
                elif agent == "boots":
                    host.power_off()
                stepping = turn.world.simulator.spawn(faults.step_clock(turn, host, seconds))
                await asyncio.sleep(2)
                if agent != "runs":
                    host.power_on()
                await asyncio.sleep(20)
                await compare("critical" if agent == "boots" else "passing")
                await asyncio.sleep(5)
                await compare("critical")
                await host.ask("PUT", "/v1/agent/service/deregister/beat")
                await stepping

        for seconds, agent in itertools.product((DAY, -DAY), ("runs", "is stopped", "boots")):
            with self.subTest(seconds=seconds, agent=agent):
                self.assert_script_holds(script, 40, hosts=2)

    def test_after_a_boot_an_instance_gets_clients_only_when_it_is_ready(self):
        async def script(turn):
            def listen(status):
                response = f"HTTP/1.1 {status} X\r\nContent-Length: 0\r\n\r\n"
                turn.world.simulator.call("listen", id=listener, host=host.name, port=9999, responses={"/": response})

            async def compare(seconds, count):
                await asyncio.sleep(seconds)
                turn.world.compare("the healthy instances", len(await turn.site.hosts[0].read("/v1/health/service/slow?passing")), count)

            host, listener = turn.site.hosts[-1], turn.world.simulator.add_receiver(lambda *_: None)
            with turn.world.fault("host", {"slow"}), faults.host_fault(turn.world, [host]):
                listen(200)
                check = {"HTTP": f"http://{host.address}:9999/", "Interval": "1000h"}
                await host.ask("PUT", "/v1/agent/service/register", json.dumps({"Name": "slow", "Port": 9999, "Check": check}))
                await compare(5, 1)
                turn.world.simulator.call("close", id=listener, host=host.name, port=9999)
                if boots:
                    host.power_off()
                else:
                    await host.stop_agent(leaves=False)
                await asyncio.sleep(2)
                if listens_first:
                    listen(503)
                host.power_on()
                await asyncio.sleep(5)
                listen(503)
                await compare(5, 0 if boots else 1)
                await compare(55, 0 if boots else 1)
                listen(200)
                await compare(3, 1)
                await host.ask("PUT", "/v1/agent/service/deregister/slow")

        for boots, listens_first in ((True, True), (True, False), (False, True)):
            with self.subTest(boots=boots, listens_first=listens_first):
                self.assert_script_holds(script, 90, hosts=2)

    def test_a_saved_catalog_still_holds_a_lost_instance_after_the_clock_has_stepped_by_a_day(self):
        async def script(turn):
            _, lost, host = turn.site.hosts
            lost.quiet_services.append(("only", 9999, turn.world.simulator.add_receiver(lambda *_: None)))
            lost.apply()
            await lost.ask("PUT", "/v1/agent/service/register", json.dumps({"Name": "only", "Port": 9999}))
            await asyncio.sleep(15)
            with turn.world.fault("host", None), faults.host_fault(turn.world, [lost, host]):
                if boots:
                    host.power_off()
                else:
                    await host.stop_agent(leaves=False)
                lost.kill_agent()
                stepping = turn.world.simulator.spawn(faults.step_clock(turn, host, seconds))
                await asyncio.sleep(20)
                host.power_on()
                await asyncio.sleep(10)
                turn.world.compare("the held instances", len(await host.read("/v1/health/service/only")), 1)
                lost.start_agent()
                await asyncio.sleep(5)
                await stepping

        for seconds, boots in itertools.product((DAY, -DAY), (False, True)):
            with self.subTest(seconds=seconds, boots=boots):
                self.assert_script_holds(script, 40)

    def test_a_host_that_follows_what_it_asks_for_has_its_virtual_names_after_a_reboot_without_the_core(self):
        async def script(turn):
            outage = turn.world.simulator.spawn(faults.cut_power(turn, turn.site.servers))
            await asyncio.sleep(3)
            client = turn.site.hosts[-1]
            with faults.host_fault(turn.world, [client]):
                client.power_off()
                await asyncio.sleep(3)
                client.power_on()
                await asyncio.sleep(8)
            found = [await read_addresses(client, f"{name}.virtual") for name in ("web", "missing")]
            turn.world.compare("the addresses", [sum(one.startswith("198.") for one in addresses) for addresses in found], [1, 0])
            await outage

        self.assert_script_holds(script, 50, features=["virtual", "asked"])

    def test_a_drain_that_is_not_published_holds_from_the_start_of_the_agent(self):
        async def script(turn):
            outage = turn.world.simulator.spawn(faults.cut_power(turn, turn.site.servers))
            await asyncio.sleep(3)
            web = find_instances(turn, "web")[-1]
            web.change(is_drained=None)
            turn.world.compare("the exit code", (await web.host.roster("drain", web.id, "--force")).code, 75)
            with faults.host_fault(turn.world, [web.host]):
                web.host.power_off()
                web.host.power_on()
                for _ in range(20):
                    await asyncio.sleep(0.1)
                    turn.world.compare("it is answered", web.host.address in (await read_addresses(web.host, "web.service") or []), False)
            await outage

        self.assert_script_holds(script, 40)

    def test_a_service_keeps_its_virtual_address_after_the_restore_of_an_older_backup(self):
        async def script(turn):
            restoring = turn.world.simulator.spawn(commands.restore(turn))
            await asyncio.sleep(2)
            for service in ("new", "far"):  # The master would number them in the other order.
                instance = Instance(turn.site.hosts[-1], service, fleet.PORTS[service], "tcp")
                instance.change(is_registered=True)
                await fleet.register(instance)
                fleet.start_clients(turn.site, service)
                await asyncio.sleep(3)
            await restoring

        self.assert_script_holds(script, 15, "command snapshot restore once", hosts=2, features=["virtual"])


class Command(unittest.TestCase):
    def simulate(self, *arguments):
        return subprocess.run([SIMULATE, "--program", PROGRAM, *arguments], capture_output=True, text=True, check=False)

    def test_it_prints_one_history(self):
        done = self.simulate("--seed", "1", "--steps", "none", "--trace")

        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertIn(play(plan_seed(1)._replace(steps=()), PROGRAM).checksum, done.stdout)

    def test_a_signal_ends_a_search_with_its_workers(self):
        command = [SIMULATE, "--program", PROGRAM, "--start", "1", "--minutes", "60"]
        for number, code in ((signal.SIGTERM, 130), (signal.SIGKILL, -signal.SIGKILL)):
            with self.subTest(number), subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as run:
                run.stdout.readline()
                while not any(map(list_children, list_children(run.pid))):  # until a worker has started a simulator
                    time.sleep(0.01)
                run.send_signal(number)
                run.communicate(timeout=120)  # Workers would keep the pipes open.

                self.assertEqual(run.returncode, code)

    def test_only_a_long_run_fails_for_a_goal_that_it_has_missed(self):
        def exit_code(seeds, reached):
            outcomes = [(seed, Outcome([], reached, [], "", 1, 1, "")) for seed in range(seeds)]
            with mock.patch("search.search", lambda *_: outcomes):
                return runpy.run_path(str(SIMULATE))["play_many"](argparse.Namespace(start=0, minutes=1, having=frozenset()), PROGRAM)

        almost = goals.list_goals() - {"step restore"}
        self.assertEqual([exit_code(goals.LONG_RUN, goals.list_goals()), exit_code(goals.LONG_RUN, almost), exit_code(goals.LONG_RUN - 1, almost)], [0, 1, 0])

    def test_saved_seeds_are_reported_together_and_a_known_fault_passes(self):
        def simulate(*arguments, violations=(), reached=()):
            with (mock.patch("search.try_play", lambda *_: Outcome(list(violations), set(reached), [], "", 1, 1, "")), mock.patch("search.handle_stopping"),
                  mock.patch("sys.argv", ["simulate", "--program", PROGRAM, "--trace", "--save", folder, *arguments])):
                return runpy.run_path(str(SIMULATE))["main"]()

        folder, (missed, rare, *others) = self.enterContext(tempfile.TemporaryDirectory()), sorted(goals.list_goals())
        known = outage_judge.Violation(min(KNOWN[0].kinds), 1, "", facts=frozenset(KNOWN[0].facts))
        codes = [simulate("--seed", "71", violations=[known], reached=others),
                 simulate("--seed", "72", violations=[known._replace(facts=frozenset())], reached=[rare])]
        totals = subprocess.check_output([SIMULATE, "--totals", folder], text=True)

        self.assertEqual(codes, [0, 1])
        self.assertRegex(totals, rf"\A.* 71 .*\n.*: {missed}\n2 seeds .*: 72\n\Z")

    def test_it_refuses_wrong_arguments(self):
        for arguments in (["--seed", "-1"], ["--seed", "x"], ["--seed", "1", "--steps", "99"], ["--trace"], ["--minutes", "0"], ["--minutes", "nan"],
                          ["--seed", "1", "--minutes", "1"], ["asan"], ["--program", "/nowhere"],
                          ["--program", "/bin/true"], ["--having", "restor"], ["--seed", "1", "--having", "restore"],
                          ["--save", "."], ["--seed", "1", "--save", "/nowhere"], ["--totals", ".", "--seed", "1"]):
            with self.subTest(arguments):
                self.assertEqual(self.simulate(*arguments).returncode, 2)


if __name__ == "__main__":
    cases.main()
