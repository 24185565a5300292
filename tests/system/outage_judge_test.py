#!/usr/bin/python3
"""The judge of outages_test.py finds each kind of violation in made-up records, and accepts truthful ones."""

import math
import unittest

import cases
from outage_judge import FALSE_ALARM, GREEN_OUTAGE, LOST_REQUEST, NO_ADDRESS, Alert, Request, Services, Span, Status, Step, judge

SERVICES = Services(several=frozenset({"web", "shop"}), draining=frozenset({"web"}), young=frozenset({"billing"}))
SECONDS = range(60)


def overview(name=None, section="Wrong", kind="service"):
    lists = {"Wrong": [], "OnPurpose": [], "Notices": []} | ({section: [{"Kind": kind, "Name": name, "Why": ""}]} if name else {})
    return {"Well": not lists["Wrong"], "Text": "", "Core": {"Reachable": kind != "core"}, **lists}


def says(host, shown=None, during=()):
    """One status a second: `shown` in these seconds, and otherwise green."""
    return [Status(second, host, shown if second in during else overview()) for second in SECONDS]


def fails(service, during, way="dns", error="refused", host="host1"):
    return [Request(second, second, host, way, service, error if second in during else "") for second in SECONDS]


def verdict(**record):
    return [(violation.kind, violation.count) for violation in judge(Step("made up", begun=0, needs=5, **record), SERVICES)]


class Outages(unittest.TestCase):
    def verdict(self, requests, *statuses, **more):
        return verdict(fault=Span(10, 30), requests=requests, statuses=sum(statuses, []), **more)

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
                                 [(GREEN_OUTAGE, 1)])

    def test_every_third_request_is_an_outage_but_short_ones_are_not(self):
        self.assertEqual(self.verdict(fails("web", range(10, 30, 3)), says("host1")), [(GREEN_OUTAGE, 1)])
        self.assertEqual(self.verdict(fails("web", [*range(10, 15), *range(25, 30)]), says("host1")), [])

    def test_each_service_counts_once(self):
        requests = fails("web", range(10, 30)) + fails("web", range(10, 30), way="nginx") + fails("shop", range(10, 30))
        self.assertEqual(self.verdict(requests, says("host1"), says("host2")), [(GREEN_OUTAGE, 1)] * 2)

    def test_a_notice_is_enough_for_a_young_service(self):
        self.assertEqual(self.verdict(fails("billing", range(10, 30)), says("host1", overview("billing", "Notices"), range(10, 30))), [])

    def test_only_the_balancers_own_host_explains_its_failures(self):
        requests = fails("web", range(10, 30), way="nginx")
        self.assertEqual(self.verdict(requests, says("host2", overview("host1", kind="host"), range(10, 30))), [])
        self.assertEqual(self.verdict(requests, says("host2", overview("host3", kind="host"), range(10, 30))), [(GREEN_OUTAGE, 1)])

    def test_a_host_without_the_core_need_only_say_that(self):
        self.assertEqual(self.verdict(fails("web", range(10, 30)), says("host1", overview("core", kind="core"), range(10, 30))), [])

    def test_a_host_that_is_cut_off_may_be_silent_but_not_green(self):
        requests, cut_off = fails("web", range(10, 30)), frozenset({"host2"})
        self.assertEqual(self.verdict(requests, says("host2", None, range(10, 30)), cut_off=cut_off), [])
        self.assertEqual(self.verdict(requests, says("host2"), cut_off=cut_off), [(GREEN_OUTAGE, 1)])

    def test_the_clients_of_such_a_host_do_not_count(self):
        self.assertEqual(self.verdict(fails("web", range(10, 30), host="host2"), says("host1"), cut_off=frozenset({"host2"})), [])


class Alarms(unittest.TestCase):
    def test_red_is_right_only_during_a_fault_and_shortly_after(self):
        for during, expected in ((range(10, 36), []), (range(10, 37), [(FALSE_ALARM, 1)]), ([9], [(FALSE_ALARM, 1)])):
            with self.subTest(during):
                self.assertEqual(verdict(fault=Span(10, 30), statuses=says("host1") + says("host2", overview("web"), during)), expected)

    def test_red_is_right_while_clients_fail(self):
        self.assertEqual(verdict(fault=Span(10, 11), requests=fails("web", range(10, 40)), statuses=says("host1", overview("web"), range(10, 42))), [])

    def test_an_alert_needs_a_fault_but_its_end_does_not(self):
        self.assertEqual(verdict(fault=Span(10, 30), alerts=[Alert(20, {"state": "found"}), Alert(50, {"state": "ended"})]), [])
        self.assertEqual(verdict(fault=Span(10, 30), alerts=[Alert(50, {"state": "found"})]), [(FALSE_ALARM, 1)])


class PlannedWork(unittest.TestCase):
    def verdict(self, **record):
        return verdict(work=Span(0, math.inf), **record)

    def test_it_must_not_be_red(self):
        self.assertEqual(self.verdict(statuses=says("host1", overview("web", "OnPurpose"), [20])), [])
        self.assertEqual(self.verdict(statuses=says("host1", overview("web"), [20])), [(FALSE_ALARM, 1)])

    def test_it_raises_no_alert_even_for_an_only_instance(self):
        self.assertEqual(self.verdict(requests=fails("billing", range(10, 30)), alerts=[Alert(20, {"state": "found"})] * 2,
                                      statuses=says("host1", overview("billing", "OnPurpose"), range(10, 30))), [(FALSE_ALARM, 1)] * 2)

    def test_a_service_that_drains_loses_no_request(self):
        self.assertEqual(self.verdict(requests=fails("web", [7]) + fails("web", [8, 40], way="nginx")), [(LOST_REQUEST, 3)])

    def test_one_that_does_not_drain_may_lose_requests_but_not_all_instances(self):
        self.assertEqual(self.verdict(requests=fails("shop", [7])), [])
        self.assertEqual(self.verdict(requests=fails("shop", [7], error=NO_ADDRESS)), [(LOST_REQUEST, 1)])

    def test_amid_a_fault_only_the_time_of_the_work_counts(self):
        self.assertEqual(verdict(fault=Span(10, 50), work=Span(20, 30), requests=fails("web", [10, 25, 45])), [(LOST_REQUEST, 1)])


if __name__ == "__main__":
    cases.main()
