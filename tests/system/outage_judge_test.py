#!/usr/bin/python3
"""The judge of real and simulated hosts finds each kind of violation in made-up records, and accepts truthful ones."""

import math
import unittest

import cases
import outage_judge as rules
from guarantees import TABLE, Settings
from outage_judge import ANY, Alert, Comparison, Fault, History, Ownership, Reading, Request, Status, Write

SECONDS = range(120)
SETTINGS = Settings(check=3, alerts_after=10)


def overview(name=None, section="Wrong", kind="service"):
    lists = {"Wrong": [], "OnPurpose": [], "Notices": []} | ({section: [{"Kind": kind, "Name": name, "Why": ""}]} if name else {})
    return {"Well": not lists["Wrong"], "Text": "", "Core": {"Reachable": kind != "core"}, **lists}


def says(host, shown=None, during=(), **more):
    """One status a second: `shown` in these seconds, and otherwise green."""
    return [Status(second, host, shown if second in during else overview(), **more) for second in SECONDS]


def fails(service, during, way="dns", event="ended", **truth):
    return [Request(second, second, "host1", way, service, "refused" if second in during else "", event, **truth) for second in SECONDS]


def verdict(**records):
    return [(violation.kind, violation.count) for violation in rules.judge(History(SETTINGS, **records))]


class Table(unittest.TestCase):
    def test_every_cell_of_the_manual_is_a_time(self):
        self.assertGreater(len(TABLE), 10)
        for event, row in TABLE.items():
            for column in row:
                self.assertGreaterEqual(SETTINGS.time(event, column), 0)

    def test_times_follow_from_the_settings(self):
        self.assertEqual(Settings(check=3, ttl=5).time("ill", "dns") - Settings(check=2, ttl=1).time("ill", "dns"), 5)
        self.assertEqual(SETTINGS.time("ended", "kept"), math.inf)


class LongOutages(unittest.TestCase):
    def verdict(self, during, **truth):
        return verdict(requests=fails("web", during, **{"since": 10, "has_instance": True} | truth))

    def test_a_client_may_fail_for_the_stated_time(self):
        self.assertEqual(self.verdict(range(10, 14)), [])
        self.assertEqual(self.verdict(range(10, 16)), [(rules.LONG_OUTAGE, 2)])

    def test_the_time_depends_on_the_event_and_on_the_client(self):
        self.assertEqual(self.verdict(range(10, 16), event="ill"), [])
        self.assertEqual(self.verdict(range(10, 14), way="virtual"), [(rules.LONG_OUTAGE, 1)])
        self.assertEqual(self.verdict(SECONDS, way="kept"), [])

    def test_nothing_is_owed_without_a_living_instance(self):
        self.assertEqual(self.verdict(range(10, 60), has_instance=False), [])

    def test_planned_work_costs_no_request(self):
        self.assertEqual(self.verdict([11, 40], event="planned"), [(rules.LOST_REQUEST, 2)])


class GreenOutages(unittest.TestCase):
    def verdict(self, requests, *statuses):
        return verdict(faults=[Fault("ended", 10, 30)], requests=requests, statuses=sum(statuses, []))

    def test_an_outage_that_all_hosts_name_in_time_is_accepted(self):
        self.assertEqual(self.verdict(fails("web", range(10, 30)), says("host1", overview("web"), range(11, 31)),
                                      says("host2", overview("web"), range(15, 34))), [])

    def test_one_host_that_does_not_name_the_service_is_a_violation(self):
        for what, statuses in {"green": says("host2"), "late": says("host2", overview("web"), range(17, 30)),
                               "green again": says("host2", overview("web"), range(11, 20)),
                               "another service": says("host2", overview("api"), range(10, 30)),
                               "only a host": says("host2", overview("host1", kind="host"), range(10, 30)),
                               "on purpose": says("host2", overview("web", "OnPurpose"), range(10, 30)),
                               "a notice": says("host2", overview("web", "Notices"), range(10, 30)),
                               "no answer": says("host2", None, range(10, 30))}.items():
            with self.subTest(what):
                self.assertEqual(self.verdict(fails("web", range(10, 30)), says("host1", overview("web"), range(10, 30)), statuses),
                                 [(rules.GREEN_OUTAGE, 1)])

    def test_every_third_request_is_an_outage_but_short_ones_are_not(self):
        self.assertEqual(self.verdict(fails("web", range(10, 30, 3)), says("host1")), [(rules.GREEN_OUTAGE, 1)])
        self.assertEqual(self.verdict(fails("web", [*range(10, 15), *range(25, 30)]), says("host1")), [])

    def test_each_service_counts_once(self):
        requests = fails("web", range(10, 30)) + fails("web", range(10, 30), way="balancer") + fails("shop", range(10, 30))
        self.assertEqual(self.verdict(requests, says("host1"), says("host2")), [(rules.GREEN_OUTAGE, 1)] * 2)

    def test_the_time_begins_when_the_record_says(self):
        self.assertEqual(self.verdict(fails("web", range(10, 30), since=24), says("host1")), [])

    def test_what_roster_cannot_see_is_not_held_against_it(self):
        self.assertEqual(self.verdict(fails("web", range(10, 30), event="unchecked"), says("host1")), [])

    def test_the_record_says_where_else_the_outage_may_be_told(self):
        notice = says("host1", overview("billing", "Notices"), range(10, 30))
        self.assertEqual(self.verdict(fails("billing", range(10, 30), sections=("Wrong", "Notices")), notice), [])
        requests = fails("web", range(10, 30), also_told_by=frozenset({"host1"}))
        self.assertEqual(self.verdict(requests, says("host2", overview("host1", kind="host"), range(10, 30))), [])
        self.assertEqual(self.verdict(requests, says("host2", overview("host3", kind="host"), range(10, 30))), [(rules.GREEN_OUTAGE, 1)])

    def test_a_host_without_the_core_need_only_say_that(self):
        self.assertEqual(self.verdict(fails("web", range(10, 30)), says("host1", overview("core", kind="core"), range(10, 30))), [])

    def test_a_host_that_is_cut_off_may_be_silent_but_not_green(self):
        self.assertEqual(self.verdict(fails("web", range(10, 30)), says("host2", None, range(10, 30), is_cut_off=True)), [])
        self.assertEqual(self.verdict(fails("web", range(10, 30)), says("host2", is_cut_off=True)), [(rules.GREEN_OUTAGE, 1)])


class Alerts(unittest.TestCase):
    def verdict(self, during, *alerts, can_alert=True):
        return verdict(faults=[Fault("ended", 0)], requests=fails("web", during, can_alert=can_alert),
                       alerts=[Alert(at, {"id": "web", "state": state}) for at, state in alerts])

    def test_a_long_outage_needs_an_alert_that_is_open_meanwhile(self):
        self.assertEqual(self.verdict(range(20, 80), (35, "found"), (81, "ended")), [])
        self.assertEqual(self.verdict(range(20, 80), (5, "found")), [])
        self.assertEqual(self.verdict(range(20, 80), (5, "found"), (9, "ended")), [(rules.NO_ALERT, 1)])
        self.assertEqual(self.verdict(range(20, 80), (90, "found")), [(rules.NO_ALERT, 1)])

    def test_short_outages_that_come_again_and_again_need_one_too(self):
        self.assertEqual(self.verdict(range(20, 80, 10)), [(rules.NO_ALERT, 1)])
        self.assertEqual(self.verdict(range(20, 40)), [])

    def test_an_alert_about_something_else_does_not_count(self):
        faults = [Fault("lost", 0, names={"web", "host2"}), Fault("host", 0, names={"host3"})]
        for host, expected in (("host2", []), ("host3", [(rules.NO_ALERT, 1)])):
            self.assertEqual(verdict(faults=faults, requests=fails("web", range(20, 80), can_alert=True),
                                     alerts=[Alert(30, {"id": host, "state": "found", "host": host})]), expected)

    def test_an_alert_comes_again_only_if_another_fault_has_begun_or_ended(self):
        alerts = [Alert(at, {"id": "a", "state": state, "host": "host2"}) for at, state in ((30, "found"), (50, "ended"), (70, "found"))]
        lasting = Fault("host", 10, 100, {"host2"})

        self.assertEqual(verdict(faults=[lasting], alerts=alerts), [(rules.REPEATED_ALERT, 1)])
        self.assertEqual(verdict(faults=[lasting, Fault("lost", 40, 60, {"host3"})], alerts=alerts), [(rules.REPEATED_ALERT, 1)])
        self.assertEqual(verdict(faults=[lasting, Fault("lost", 40, 60, {"host2"})], alerts=alerts), [])
        self.assertEqual(verdict(faults=[Fault("host", 10, 45, {"host2"}), Fault("host", 55, 100, {"host2"})], alerts=alerts), [])

    def test_an_unreachable_host_has_one_alert_at_a_time(self):
        def judge(**second):
            first = {"id": "a", "state": "found", "kind": "instance_unreachable", "host": "host2"}
            alerts = [Alert(20, first), Alert(25, first | {"state": second.pop("first", "found")}), Alert(30, first | {"id": "b"} | second)]
            return verdict(faults=[Fault("unreachable", 0)], alerts=alerts)

        self.assertEqual(judge(), [(rules.DOUBLE_ALERT, 1)])
        self.assertEqual(judge(host="host3") + judge(down=True) + judge(first="ended"), [])

    def test_without_a_master_none_is_due(self):
        self.assertEqual(self.verdict(range(20, 80), can_alert=False), [])


class FalseAlarms(unittest.TestCase):
    def test_red_is_right_only_during_a_fault_and_shortly_after(self):
        for during, expected in ((range(10, 36), []), (range(10, 37), [(rules.FALSE_ALARM, 1)]), ([9], [(rules.FALSE_ALARM, 1)])):
            with self.subTest(during):
                self.assertEqual(verdict(faults=[Fault("ended", 10, 30)], statuses=says("host1") + says("host2", overview("web"), during)), expected)

    def test_flapping_may_be_reported_for_two_minutes_more(self):
        for at, expected in ((150, []), (160, [(rules.FALSE_ALARM, 1)] * 2)):
            shown = overview("web")
            shown["Wrong"][0]["Problem"] = "flapping"
            self.assertEqual(verdict(faults=[Fault("ended", 10, 30)], statuses=[Status(at, "host1", shown)],
                                     alerts=[Alert(at, {"id": "a", "state": "found", "kind": "flapping"})]), expected)

    def test_red_is_right_while_clients_fail(self):
        self.assertEqual(verdict(requests=fails("web", range(10, 40)), statuses=says("host1", overview("web"), range(10, 42))), [])

    def test_an_alert_needs_a_fault_but_its_end_does_not(self):
        faults = [Fault("ended", 10, 30)]
        self.assertEqual(verdict(faults=faults, alerts=[Alert(20, {"id": "a", "state": "found"}), Alert(50, {"id": "a", "state": "ended"})]), [])
        self.assertEqual(verdict(faults=faults, alerts=[Alert(50, {"id": "a", "state": "found"})]), [(rules.FALSE_ALARM, 1)])

    def test_the_fault_must_be_one_of_what_is_named(self):
        faults = [Fault("ended", 10, 30, {"api", "host2"})]
        self.assertEqual(verdict(faults=faults, alerts=[Alert(20, {"id": "a", "state": "found", "service": "web", "host": "host2"})]), [])
        self.assertEqual(verdict(faults=faults, alerts=[Alert(20, {"id": "a", "state": "found", "service": "web", "host": "host3"})],
                                 statuses=says("host1", overview("web"), [20])), [(rules.FALSE_ALARM, 1)] * 2)

    def test_planned_work_raises_no_alert_even_for_an_only_instance(self):
        self.assertEqual(verdict(requests=fails("billing", range(10, 30), sections=("Wrong", "OnPurpose")), alerts=[Alert(20, {"state": "found"})] * 2,
                                 statuses=says("host1", overview("billing", "OnPurpose"), range(10, 30))), [(rules.FALSE_ALARM, 1)] * 2)


class Writes(unittest.TestCase):
    KEY = "east", "kv", "a"

    def verdict(self, value, *more, at=30):
        writes = [Write(self.KEY, "old", 1, 2, True), Write(self.KEY, "new", 10, 11, True), *more]
        return verdict(writes=writes, readings=[Reading(at, "host1", self.KEY, value)])

    def test_the_last_acknowledged_write_is_read(self):
        self.assertEqual(self.verdict("new"), [])
        self.assertEqual(self.verdict("old"), [(rules.LOST_WRITE, 1)])
        self.assertEqual(self.verdict(None), [(rules.LOST_WRITE, 1)])

    def test_a_copy_may_be_late_for_a_moment(self):
        self.assertEqual(self.verdict("old", at=12), [])

    def test_a_write_that_failed_or_ran_at_the_same_time_may_win(self):
        self.assertEqual(self.verdict("failed", Write(self.KEY, "failed", 5)), [])
        self.assertEqual(self.verdict("rival", Write(self.KEY, "rival", 9, 10.5, True)), [])

    def test_a_restore_takes_back_only_earlier_writes(self):
        self.assertEqual(self.verdict("old", Write(self.KEY, ANY, 20, 21)), [])
        self.assertEqual(self.verdict("old", Write(self.KEY, ANY, 5, 6)), [(rules.LOST_WRITE, 1)])

    def test_a_result_must_be_the_truth(self):
        self.assertEqual(verdict(comparisons=[Comparison(1, "web", ["a"], ["a"]), Comparison(2, "web", [], ["a"])]), [(rules.UNTRUE, 1)])


class OnlyOne(unittest.TestCase):
    def test_a_lock_has_one_owner_at_a_time(self):
        first = Ownership(1, 5, "a", "host1")
        self.assertEqual(verdict(ownerships=[first, Ownership(5, 9, "a", "host2"), Ownership(2, 3, "b", "host2")]), [])
        self.assertEqual(verdict(ownerships=[Ownership(4, 9, "a", "host2"), first]), [(rules.TWO_OWNERS, 1)])

    def test_two_primaries_are_reported(self):
        for shown, expected in ((overview("db"), []), (overview(), [(rules.TWO_PRIMARIES, 1)])):
            self.assertEqual(verdict(faults=[Fault("role", 0)], statuses=says("host1", shown, SECONDS, two_primaries=frozenset({"db"}))), expected)


if __name__ == "__main__":
    cases.main()
