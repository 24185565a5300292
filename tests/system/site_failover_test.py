#!/usr/bin/python3
"""A service leaves a site only on evidence, an exclusive name has one site at a time, and neither a copy nor a bad server costs the link."""

import concurrent.futures
import json
import pathlib
import re
import shlex
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).parent))

import cases  # noqa: E402
import machines  # noqa: E402
import redis_writer  # noqa: E402
from linked_sites import Listening, Site, link, wait_linked  # noqa: E402
from redis_writer import Writer, measure_overlap  # noqa: E402
from roster import wait_until  # noqa: E402

PORT = Listening.port


def problems(host, section="Wrong"):
    """Returns the lines of `roster status` by their problem, or by their name if they have none."""
    overview = host.api("/v1/roster/overview") or {section: []}
    return {line.get("Problem") or line["Name"]: line for line in overview[section]}


def wait_for_problem(host, name, section="Wrong"):
    wait_until(f"{host.name} reports {name}", lambda: name in problems(host, section), 40)
    return problems(host, section)[name]


def firewall(host, site, *open_ports):
    """Drops the site's new connections to the host, except those to these ports."""
    sources = ", ".join(each.address for each in site.hosts)
    host.machine.rule(f"add rule inet faults in ip saddr {{ {sources} }} tcp dport != {{ {', '.join(map(str, open_ports))} }} drop")


class Evidence(Listening):
    """The east is the active site. The third cluster's host stands for a managed service, which outlives it."""

    servers = {"east": 1, "west": 3, "cloud": 1}

    @classmethod
    def prepare(cls):
        super().prepare()
        cls.east, cls.west, cloud = cls.sites.values()
        cls.active, cls.passive, cls.managed = cls.east.first, cls.west.first, cloud.first
        for host in cls.active, cls.passive:
            host.register("db", PORT)
            host.register("udp", 53)
            host.register("queue", PORT)
        cls.active.roster("deregister", "queue")
        body = {"Node": "managed", "Address": cls.managed.address, "Service": {"Service": "queue", "Port": PORT}}
        cls.active.run("curl", "-sf", "-X", "PUT", "-d", json.dumps(body), "http://127.0.0.1:8500/v1/catalog/register", check=True)
        for port in range(9000, 9040):
            cls.active.register(f"closed{port}", port)
        link(cls.east, cls.west)
        cls.passive.roster("sites", "failover", "db", "udp", "queue", "--to", "east,west")
        wait_until("the ports are remembered", lambda: {"db", "queue"} <= set((cls.passive.znode("/roster/links/east.ports") or {}).get("accepted", ())), 30)

    def heal(self):
        super().heal()
        wait_linked(self.east, self.west)

    def test_1_a_dead_site_is_lost_though_an_external_service_answers_and_each_service_goes_by_its_own_ports(self):
        self.assertIn("udp", wait_for_problem(self.passive, "site_untested", "Soon")["Why"])
        self.west.part(self.east)

        self.expect_state(self.west, self.east, "lost")
        self.expect(self.passive, "db.service", self.passive)
        self.assertEqual(self.passive.lookup("queue.service"), [self.managed.address])
        self.assertEqual(self.passive.lookup("udp.service"), [self.active.address], "its port has never accepted")
        passing = {name: len(self.passive.api(f"/v1/health/service/{name}?dc=east&passing")) for name in ("db", "queue")}
        self.assertEqual(passing, {"db": 0, "queue": 1})

        self.passive.roster(*shlex.split(wait_for_problem(self.passive, "site_untested")["Next"])[1:], "--wait", "0s")
        self.expect(self.passive, "udp.service", self.passive)
        self.passive.roster("undrain", "--site", "east")

    def test_2_one_open_port_keeps_the_service_in_its_site_and_another_server_knows_what_had_accepted(self):
        firewall(self.active, self.west, PORT)
        self.expect_state(self.west, self.east, "stale")
        keeper = next(host for host in self.west.servers if host.name == self.west.record(self.east)["keeper"])
        keeper.stop()
        self.addCleanup(keeper.start)
        asked = self.west.running()[0]
        wait_until("another server keeps the site", lambda: self.west.record(self.east)["keeper"] != keeper.name, 30)

        self.managed.machine.deafen(*(host.machine for host in self.west.hosts))
        wait_until("three rounds have found the queue lost", lambda: self.west.record(self.east).get("exceptions") == ["queue"], 30)

        self.assertEqual(self.west.state(self.east), "stale")
        for name in "db.service", "udp.service":  # The west may still be in the answers too, for the time of a fail-back.
            self.assertIn(self.active.address, asked.lookup(name))

    def test_3_another_server_carries_the_link_of_one_that_loses_the_wan(self):
        states = set()
        for number in range(2):
            carrier = next(host for host in self.west.servers if host.name == self.west.record(self.east)["keeper"])
            carrier.machine.part(self.active.machine, self.managed.machine)
            self.active.register(f"new{number}", PORT)

            def has_arrived(name=f"new{number}.service.east"):
                states.add(self.west.state(self.east))
                return self.passive.lookup(name) == [self.active.address]
            wait_until("the change arrives", has_arrived, 30)
        self.assertNotIn("lost", states)
        self.assertNotIn("site_second_caller", problems(self.active))


class Exclusive(Listening):
    """Both sites have a Redis that takes writes, so only the name keeps the clients together."""

    @classmethod
    def configuration(cls, site, host):
        return f'datacenter = "dc-{site.name}"\ndns.ttl = "1s"\n'

    @classmethod
    def prepare(cls):
        super().prepare()
        cls.east, cls.west = cls.sites.values()
        cls.one, cls.two = cls.hosts
        cls.two.machine.delay(0.02)
        for host in cls.hosts:
            redis = subprocess.Popen([*host.inside, *redis_writer.REDIS], cwd=host.directory)
            cls.addClassCleanup(redis.wait)
            cls.addClassCleanup(redis.kill)
            host.register("db", redis_writer.PORT)
        link(cls.east, cls.west)

    def heal(self):
        for host in self.hosts:
            host.machine.rule("flush chain inet faults in")
        wait_linked(self.east, self.west)

    def choose(self, host, site, *more, fails=False):
        return host.roster("sites", "failover", "db", "--exclusive", "--to", site, *more, fails=fails)

    def set_in_both(self):
        for host in self.hosts:
            self.choose(host, "east")
            self.expect(host, "db.service", self.one)

    def await_accepted_ports(self):
        """Only ports that have accepted can make the east lost. A new service shows that the stored list is current."""
        self.one.register("new", PORT)
        wait_until("the ports are remembered", lambda: {"db", "new"} <= set((self.two.znode("/roster/links/east.ports") or {}).get("accepted", ())), 30)

    def cut(self):
        self.east.part(self.west)
        wait_until("both notice", lambda: "linked" not in (self.east.state(self.west), self.west.state(self.east)), 30)

    def test_1_a_site_takes_a_choice_only_if_it_has_the_rule(self):
        self.assertIn("west", self.choose(self.one, "east").stderr)

        self.assertIn("west", wait_for_problem(self.one, "rule_not_shared", "Notices")["Why"])
        self.assertEqual(self.two.lookup("db.service"), [self.two.address])
        self.two.roster(*shlex.split(wait_for_problem(self.two, "rule_not_shared")["Next"])[1:])
        self.expect(self.two, "db.service", self.one)
        wait_until("all is well", lambda: not problems(self.one) and not problems(self.two))
        self.assertEqual([entry["Node"]["Address"] for entry in self.two.api("/v1/health/service/db?dc=any")], [self.one.address])

    def test_2_wrong_rules_change_nothing(self):
        self.set_in_both()
        before = self.one.znode("/roster/failover/db")
        for wrong in ("db --exclusive", "db --exclusive --to east,west", "db --exclusive --to south", "db --exclusive --to west --min 2",
                      "d* --exclusive --to west", "db --to west", "db", "db --force", "missing --exclusive --to west"):
            with self.subTest(wrong):
                self.one.roster("sites", "failover", *wrong.split(), fails=True)
        self.assertEqual(self.one.znode("/roster/failover/db"), before)
        self.assertEqual([rule["Service"] for rule in self.one.api("/v1/roster/sites")["Rules"]], ["db"])

    def test_3_no_client_writes_to_the_old_site_after_one_has_written_to_the_new(self):
        self.set_in_both()
        with Writer(self.one.inside, self.directory / "one") as first, Writer(self.two.inside, self.directory / "two") as second:
            for console, site, old, new in (self.one, "west", self.one, self.two), (self.one, "dc-east", self.two, self.one):
                wait_until("both write", lambda old=old: first.last() == second.last() == old.address)
                since = time.monotonic()
                self.choose(console, site)

                self.assertEqual([host.lookup("db.service") for host in self.hosts], [[new.address]] * 2)
                wait_until("both write there", lambda new=new: first.last() == second.last() == new.address)
                self.assertEqual(measure_overlap([first, second], old.address, new.address, since), 0)
        self.assertNotIn("sites_differed", problems(self.one))

    def test_4_the_name_stays_empty_when_its_site_has_no_instance_and_status_has_the_command(self):
        self.set_in_both()
        self.one.roster("deregister", "db")
        self.addCleanup(self.one.register, "db", redis_writer.PORT)
        self.expect(self.two, "db.service")
        self.two.stop()
        self.two.start()
        self.assertEqual(self.two.lookup("db.service"), [])
        wait_linked(self.east, self.west)

        self.two.roster(*shlex.split(wait_for_problem(self.two, "active_site_down")["Next"])[1:])

        self.assertEqual([host.lookup("db.service") for host in self.hosts], [[self.two.address]] * 2)

    def test_5_across_a_cut_it_moves_only_past_the_warning_and_both_sites_report_that_they_differed(self):
        self.expect(self.two, "db.service.east", self.one)
        self.await_accepted_ports()
        self.set_in_both()
        self.cut()
        self.expect_state(self.west, self.east, "lost")
        self.assertEqual(self.two.lookup("db.service"), [self.one.address])

        self.assertIn("east", self.choose(self.two, "west", fails=True).stderr)
        self.assertEqual(self.two.answer("n", "sites", "failover", "db", "--exclusive", "--to", "west"), (1, True))
        self.assertEqual(self.two.lookup("db.service"), [self.one.address])
        self.choose(self.one, "east", "--force")
        self.assertIn("east", self.choose(self.two, "west", "--force").stderr)
        self.assertEqual([host.lookup("db.service") for host in self.hosts], [[host.address] for host in self.hosts])

        self.heal()
        self.expect(self.one, "db.service", self.two)
        advice = [wait_for_problem(host, "sites_differed")["Next"] for host in self.hosts]
        self.one.roster(*shlex.split(advice[0])[1:])
        wait_until("all is well", lambda: not problems(self.one) and not problems(self.two))
        self.assertEqual(self.one.lookup("db.service"), [self.two.address])

    def test_6_of_two_choices_at_once_both_sites_take_the_same(self):
        self.set_in_both()
        self.choose(self.one, "west")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            ran = list(pool.map(lambda host, site: self.choose(host, site, fails=None), self.hosts, ("east", "west")))

        wait_until("they agree", lambda: self.one.lookup("db.service") == self.two.lookup("db.service") != [])
        winner = [host.address for host in self.hosts].index(self.one.lookup("db.service")[0])
        self.assertEqual(ran[winner].returncode, 0, ran[winner].stderr)

    def test_7_a_site_is_asked_for_by_its_datacenter_too(self):
        query = {"Name": "shop", "Service": {"Service": "shop", "Failover": {"Datacenters": ["dc-east"]}}}
        self.two.run("curl", "-sf", "-d", json.dumps(query), "http://127.0.0.1:8500/v1/query", check=True)
        self.one.register("shop", PORT)

        for name in "shop.service.dc-east", "shop.service.DC-east.dc", "shop.query":
            self.expect(self.two, name, self.one)
        self.assertEqual(len(self.two.api("/v1/health/service/shop?dc=dc-east")), 1)
        self.assertEqual(self.two.api("/v1/query/shop/execute")["Failovers"], 1)


class Chain(Listening):
    """The east is linked to the west and to the north. These two have no link."""

    servers = {"east": 1, "west": 1, "north": 1}

    @classmethod
    def configuration(cls, site, host):
        return (f'[[sink]]\nname = "file"\nkind = "exec"\nservices = ["db"]\nwait_max = "10m"\n'
                f'command = ["sh", "-c", "cat >{host.directory}/sink"]\n')

    def test_a_move_needs_every_site_with_the_rule_and_a_sink_follows_at_once(self):
        east, west, north = self.sites.values()
        for host in self.hosts:
            host.register("DB", PORT)
        for site in west, north:
            link(east, site)
        for host in self.hosts:
            self.expect(host, "db.service.east", east.first)
            host.roster("sites", "failover", "db", "--exclusive", "--to", "east", "--force")
        wait_until("the west knows of the north", lambda: west.first.api("/v1/roster/sites")["Rules"][0]["Exclusive"]["Unreached"] == ["north"])

        self.assertIn("north", west.first.roster("sites", "failover", "db", "--exclusive", "--to", "west", fails=True).stderr)
        self.assertEqual([host.lookup("db.service") for host in self.hosts], [[east.first.address]] * 3)

        self.assertIn("north", east.first.roster("sites", "failover", "db", "--exclusive", "--to", "west", fails=True).stderr)
        east.first.roster("sites", "failover", "db", "--exclusive", "--to", "west", "--force")
        wait_until("the sink has the west", lambda: west.first.address in (east.first.directory / "sink").read_text())
        self.assertEqual(north.first.lookup("db.service"), [])
        wait_for_problem(north.first, "active_site_down")

        east.first.roster("sites", "failover", "db", "--exclusive", "--to", "east")
        self.assertRegex(east.first.roster("drain", "--site", fails=True).stderr, "north.*west")
        self.assertEqual([host.lookup("db.service") for host in self.hosts], [[east.first.address]] * 3)


class Drains(Listening):
    @classmethod
    def prepare(cls):
        super().prepare()
        cls.east, cls.west = cls.sites.values()
        cls.one, cls.two = cls.hosts
        link(cls.east, cls.west, invite=("--export", "web"))
        for host in cls.hosts:
            host.register("web", PORT, Check={"TTL": "1h", "Status": "passing"})
            host.roster("sites", "failover", "web")

    def setUp(self):
        super().setUp()
        wait_linked(self.east, self.west)
        for host in self.hosts:
            host.roster("undrain", "--site")
            host.run("curl", "-sf", "-X", "PUT", "http://127.0.0.1:8500/v1/agent/check/pass/service:web", check=True)
        for host in self.hosts:
            self.expect(host, "web.service.all", *self.hosts)
            wait_until("no site needs the other", lambda host=host: not any(site["Needs"] for site in host.api("/v1/roster/sites")["Sites"]))

    def test_1_sites_shows_what_this_site_exports(self):
        self.assertRegex(self.one.roster("sites").stdout, re.compile(r"^west .* only web", re.M))

    def test_2_a_site_on_which_a_drained_one_lives_is_drained_only_by_force(self):
        self.one.roster("drain", "--site")
        self.one.run("curl", "-sf", "-X", "PUT", "http://127.0.0.1:8500/v1/agent/check/fail/service:web", check=True)
        wait_until("the stopped service is listed", lambda: "web" in problems(self.one, "OnPurpose"))
        self.assertEqual(problems(self.one), {})

        self.assertRegex(self.two.roster("drain", "--site", fails=True).stderr, "east.*web")
        self.assertRegex(self.one.roster("drain", "--site", "west", fails=True).stderr, "west.*web")
        self.assertEqual(self.one.lookup("web.service"), [self.two.address])

        self.assertRegex(self.two.roster("drain", "--site", "--force").stderr, "east.*web")
        self.assertEqual(self.one.lookup("web.service"), [])
        wait_for_problem(self.one, "web")

    def test_3_the_drain_of_another_site_ends_on_time_without_the_link(self):
        self.one.roster("drain", "--site", "--until", "12s", "--wait", "0s")
        self.expect(self.two, "web.service.east")
        firewall(self.one, self.west, PORT)

        self.expect(self.two, "web.service.east", self.one)
        self.assertEqual(self.west.state(self.east), "stale")


class Copies(Listening):
    """The west dials. The spare host tries its backup."""

    servers = {"east": 3, "west": 1, "spare": 1}

    def test_a_restored_copy_does_not_take_the_link_and_all_three_clusters_say_so(self):
        east, west, spare = self.sites["east"], self.sites["west"], self.sites["spare"].first
        link(east, west)
        snapshot, authority, passphrase = (str(self.directory / name) for name in ("snapshot", "authority", "passphrase"))
        pathlib.Path(passphrase).write_text("correct horse battery staple")
        west.first.roster("snapshot", "save", snapshot)
        west.first.roster("authority", "save", authority, "--passphrase-file", passphrase, "--data-dir", west.first.data)
        west.first.register("web", PORT)
        self.expect(east.first, "web.service.west", west.first)
        before = east.first.api("/v1/catalog/service/web?dc=west")[0]["CreateIndex"]

        spare.stop()
        spare.roster("snapshot", "restore", snapshot, "--force", "--data-dir", spare.data)
        spare.roster("authority", "restore", authority, "--passphrase-file", passphrase, "--address", spare.address, "--data-dir", spare.data)
        spare.start()
        for host in east.first, west.first:
            self.assertIn(spare.address, wait_for_problem(host, "site_second_caller")["Why"])
        wait_for_problem(spare, "site_second_caller")

        west.first.kill()  # The copy does not slip in while the real site restarts.
        self.expect_state(east, west, "stale")
        west.first.start()
        wait_linked(east, west)
        self.assertEqual([entry["CreateIndex"] for entry in east.first.api("/v1/catalog/service/web?dc=west")], [before])

        spare.stop()
        wait_until("the reports end", lambda: not any("site_second_caller" in problems(host) for host in (east.first, west.first)), 60)

        west.first.kill()  # Now the copy is to replace it.
        spare.start()
        wait_for_problem(spare, "site_second_caller")
        link(east, Site("west", [spare], []))


if __name__ == "__main__":
    machines.enter("redis-server", "redis-tools", "python3-dnspython")
    cases.main()
