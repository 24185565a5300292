"""Decides whether Roster has kept the guarantees of docs/guarantees.md. It only reads records, of real or of simulated hosts.

All times are seconds on one clock.
"""

import collections
import dataclasses
import itertools
import json
import math
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from guarantees import Settings, is_seen

LONG_OUTAGE, LOST_REQUEST, GREEN_OUTAGE, NO_ALERT = "outage that was too long", "request lost in planned work", "outage that was green", "missing alert"
REPEATED_ALERT, DOUBLE_ALERT = "alert that ended too early", "two alerts for one fault"
FALSE_ALARM, LOST_WRITE, TWO_OWNERS, TWO_PRIMARIES, UNTRUE = "false alarm", "lost write", "two owners", "two primaries in silence", "untrue result"
NO_ADDRESS = "no address"  # the error of a request whose lookup was empty
ANY = "any value"  # A restored backup writes it.
COPY_TIME = 2.0  # until a host that has the core shows a write
ALERT_GAP = 15.0  # Failures that come again within this time are one matter for an operator.
FLAPPING_LASTS = 120.0  # after the last failure, or after the instance was kept out

Facts = frozenset[str]  # The circumstances of a record. Records that differ in them are never merged into one violation.


class Request(NamedTuple):
    begun: float
    ended: float
    host: str  # of the client
    way: str  # a column of the table of times
    service: str
    error: str = ""
    # The script or the simulator adds the rest to a request that has failed.
    event: str = "down"  # a row of the table
    since: float = 0  # when its time begins
    has_instance: bool = False  # A living one was within the client's reach.
    also_told_by: frozenset[str] = frozenset()  # A line of `status` may name these hosts instead of the service.
    sections: tuple[str, ...] = ("Wrong",)  # where that line may stand
    can_alert: bool = False  # A master runs, and has a command for alerts.
    site: str = ""
    facts: Facts = frozenset()


class Status(NamedTuple):
    at: float
    host: str
    overview: dict[str, Any] | None  # /v1/roster/overview; None if the agent did not answer
    is_cut_off: bool = False  # It has no network or no agent, so it cannot know of services.
    two_primaries: frozenset[str] = frozenset()  # These services have had them for longer than the stated time.
    site: str = ""
    facts: Facts = frozenset()


class Alert(NamedTuple):
    at: float
    finding: dict[str, Any]
    site: str = ""
    facts: Facts = frozenset()


@dataclasses.dataclass
class Fault:
    event: str  # a row of the table
    begun: float
    ended: float = math.inf
    names: set[str] | None = None  # the services, hosts and sites that it affects, and "core"; None: anything


@dataclasses.dataclass
class Write:
    """A command that sets something, such as a key, a drain or a rule."""

    key: tuple[str, ...]
    value: object
    begun: float
    ended: float = math.inf  # One that has failed may still take effect.
    is_acknowledged: bool = False


class Reading(NamedTuple):
    at: float
    host: str
    key: tuple[str, ...]
    value: object
    facts: Facts = frozenset()


class Ownership(NamedTuple):
    """A time in which a program was entitled to believe that it had the lock."""

    begun: float
    ended: float
    lock: str
    host: str


class Comparison(NamedTuple):
    at: float
    what: str
    said: object  # by Roster
    truth: object
    facts: Facts = frozenset()


@dataclasses.dataclass
class History:
    settings: Settings
    begun: float = 0
    gap: float = 3  # If one of several instances fails, most requests succeed. Failures within this time of each other are one outage.
    faults: list[Fault] = dataclasses.field(default_factory=list)
    requests: list[Request] = dataclasses.field(default_factory=list)
    statuses: list[Status] = dataclasses.field(default_factory=list)
    alerts: list[Alert] = dataclasses.field(default_factory=list)
    writes: list[Write] = dataclasses.field(default_factory=list)
    readings: list[Reading] = dataclasses.field(default_factory=list)
    ownerships: list[Ownership] = dataclasses.field(default_factory=list)
    comparisons: list[Comparison] = dataclasses.field(default_factory=list)


class Violation(NamedTuple):
    kind: str
    count: int
    evidence: str
    at: float = 0
    facts: Facts = frozenset()


def judge(history: History) -> list[Violation]:
    rules = long_outages, green_outages, missing_alerts, repeated_alerts, double_alerts, false_alarms, lost_writes, two_owners, two_primaries, untrue_results
    return sorted((violation for rule in rules for violation in rule(history)), key=lambda violation: violation.at)


def failures(history: History) -> list[Request]:
    return sorted((request for request in history.requests if request.error), key=lambda request: request.begun)


def outages(failed: Iterable[Request], gap: float) -> Iterator[list[Request]]:
    """Yields the failed requests of each outage that one client has seen."""
    open_: dict[tuple[str, str, str], list[Request]] = {}
    for request in failed:
        client = request.host, request.way, request.service
        if client in open_ and request.begun - open_[client][-1].ended > gap:
            yield open_.pop(client)
        open_.setdefault(client, []).append(request)
    yield from open_.values()


def facts_of(request: Request) -> Facts:
    return request.facts | {f"event:{request.event}", f"way:{request.way}"}


# --- A client with a living instance in reach fails no longer than stated, and not at all in planned work -------------------------


def long_outages(history: History) -> Iterator[Violation]:
    """Yields one violation for each service, event and kind of client."""
    late = collections.defaultdict(list)
    for request in failures(history):
        if request.has_instance and request.begun > request.since + history.settings.time(request.event, request.way):
            late[request.service, request.event, request.way, request.facts].append(request)
    for (_, event, way, _), requests in late.items():
        first = requests[0]
        yield Violation(LOST_REQUEST if event == "planned" else LONG_OUTAGE, len(requests),
                        f"{describe_requests(requests, history)}. The row '{event}' allows {history.settings.time(event, way):g} s "
                        f"from {first.since - history.begun:.1f} s on", first.begun, facts_of(first))


# --- If clients fail for longer, every host says so, and an alert comes -----------------------------------------------------------


def explains(status: Status, failed: Request) -> bool:
    """Whether this status tells an operator of the failed request."""
    overview = status.overview
    if overview is None:
        return status.is_cut_off
    if not overview["Well"] and (status.is_cut_off or not overview["Core"]["Reachable"]):
        return True  # It says that it cannot know.
    lines = [line for section in failed.sections for line in overview.get(section, [])]
    return any(line["Name"] == failed.service or line["Name"] in failed.also_told_by for line in lines)


def find_silence(outage: list[Request], statuses: list[Status], history: History) -> tuple[Request, list[Status]] | None:
    """Returns a run of one host's statuses that do not tell of the outage for longer than stated, with the last request before its end."""
    run: list[Status] = []
    for status in statuses:
        if not outage[0].ended <= status.at <= outage[-1].begun:
            continue
        failed = next(request for request in reversed(outage) if request.ended <= status.at)
        following = next(request for request in outage if request.begun >= status.at)
        run = [] if explains(status, failed) else [each for each in [*run, status] if each.at >= following.since]
        if run and status.at - run[0].at > history.settings.time(failed.event, "status"):
            return failed, run
    return None


def seen_failures(history: History) -> list[Request]:
    return [request for request in failures(history) if is_seen(request.event, request.way)]


def green_outages(history: History) -> Iterator[Violation]:
    """Yields one violation for each service and event."""
    found: dict[object, Violation] = {}
    by_host = collections.defaultdict(list)
    for status in history.statuses:
        by_host[status.site, status.host].append(status)
    for outage in outages(seen_failures(history), history.gap):
        for (site, host), statuses in by_host.items():
            if site == outage[0].site and (silence := find_silence(outage, statuses, history)):
                failed, run = silence
                evidence = (f"{describe_requests(outage, history)}. For {run[-1].at - run[0].at:.1f} s, {host} did not name it; "
                            f"{describe_status(run[-1], history)}")
                facts = facts_of(failed) | run[-1].facts
                found.setdefault((failed.service, failed.event, failed.facts), Violation(GREEN_OUTAGE, 1, evidence, run[-1].at, facts))
    return iter(found.values())


def names_in(alert: Alert) -> set[str]:
    """An alert that stands for several problems, or is about the core, has no name."""
    return {alert.finding.get(key) for key in ("service", "host")} - {"", None}


def is_about(alert: Alert, failed: Request, history: History) -> bool:
    """Whether the alert names the service, or a host whose fault affects it."""
    names = names_in(alert)
    return (not names or bool(names & {failed.service, *failed.also_told_by})
            or any(fault.names is None or (failed.service in fault.names and names & fault.names) for fault in history.faults
                   if fault.begun <= alert.at <= fault.ended + history.settings.alerts_after))


def missing_alerts(history: History) -> Iterator[Violation]:
    """Yields one violation for each service. An alert that is still open counts."""
    found: dict[object, Violation] = {}
    ends = {(alert.site, alert.finding["id"]): alert.at for alert in history.alerts if alert.finding["state"] == "ended"}
    due = [request for request in seen_failures(history) if request.can_alert and request.sections == ("Wrong",)]
    for outage in outages(due, ALERT_GAP):
        first, last = outage[0], outage[-1]
        allowed = history.settings.alerts_after + ALERT_GAP + max(history.settings.time(request.event, "status") for request in outage)
        is_told = any(alert.site == first.site and alert.at <= last.ended and not alert.at <= ends.get((alert.site, alert.finding["id"]), -1) < first.begun
                      and alert.finding["state"] == "found" and is_about(alert, last, history) for alert in history.alerts)
        if last.begun - first.begun > allowed and not is_told:
            found.setdefault((first.service, last.facts), Violation(NO_ALERT, 1, describe_requests(outage, history), first.begun + allowed, facts_of(last)))
    return iter(found.values())


def repeated_alerts(history: History) -> Iterator[Violation]:
    """An alert that ends and comes again needs a fault of its subject that has begun or ended meanwhile."""
    last_told: dict[tuple[str, str, str], Alert] = {}
    has_ended = set()
    for alert in history.alerts:
        key, names = (alert.site, alert.finding.get("id"), alert.finding.get("kind")), names_in(alert)
        if alert.finding["state"] == "ended":
            has_ended.add(key)
            continue
        before, last_told[key] = last_told.get(key), alert
        faults = [fault for fault in history.faults if before and fault.ended > before.at - history.settings.alerts_after - ALERT_GAP
                  and fault.begun < alert.at and (fault.names is None or names & fault.names)]
        if key in has_ended and len(faults) == 1 and faults[0].names and faults[0].begun < before.at and faults[0].ended > alert.at:
            yield Violation(REPEATED_ALERT, 1, f"{key[1]} ({key[2]}) was told at {before.at - history.begun:.1f} s, has ended, and was told again at "
                                               f"{alert.at - history.begun:.1f} s", alert.at, alert.facts | {f"problem:{key[2]}"})
        has_ended.discard(key)


def double_alerts(history: History) -> Iterator[Violation]:
    """However many hosts cannot reach the instances of one host, that has one alert, and a second one only if a service goes down."""
    open_: dict[tuple[str, str], object] = {}
    for alert in history.alerts:
        finding = alert.finding
        open_.pop((alert.site, finding.get("id")), None)
        if finding["state"] == "found" and finding.get("kind") == "instance_unreachable":
            matter = alert.site, finding.get("host"), finding.get("down")
            if matter in open_.values():
                yield Violation(DOUBLE_ALERT, 1, f"{finding['id']}: {finding.get('cause')}", alert.at, alert.facts)
            open_[alert.site, finding["id"]] = matter


# --- Every problem and every alert names a real fault -----------------------------------------------------------------------------


def false_alarms(history: History) -> Iterator[Violation]:
    """Yields one violation for each problem, however many hosts show it, and one for each alert."""
    settings = history.settings
    failing = [Fault(outage[-1].event, outage[0].begun - history.gap, outage[-1].ended, {outage[0].service})
               for outage in outages(seen_failures(history), history.gap)]

    def is_true(at: float, problem: str, names: set[str], faults: list[Fault]) -> bool:
        lingers = FLAPPING_LASTS + settings.kept_out if problem == "flapping" else 0
        return any(fault.begun <= at <= fault.ended + settings.time(fault.event, "status") + lingers
                   and (fault.names is None or not names or names & fault.names) for fault in faults)

    found: dict[object, Violation] = {}
    for status in history.statuses:
        for line in status.overview["Wrong"] if status.overview else []:
            names = {line["Name"], line.get("Host", ""), "core" if line["Kind"] == "core" else ""} - {""}
            problem = line.get("Problem") or line.get("Finding") or line["Kind"]
            if not is_true(status.at, problem, names, history.faults + failing):
                evidence, facts = f"{line['Name']}: {describe_status(status, history)}", status.facts | {f"problem:{problem}", f"name:{line['Name']}"}
                found.setdefault((line["Name"], facts), Violation(FALSE_ALARM, 1, evidence, status.at, facts))
    yield from found.values()
    for alert in history.alerts:
        faults = history.faults + (failing if history.faults else [])
        if alert.finding["state"] == "found" and not is_true(alert.at, alert.finding.get("kind"), names_in(alert), faults):
            finding = {key: value for key, value in alert.finding.items() if key != "evidence"}
            yield Violation(FALSE_ALARM, 1, f"alert at {alert.at - history.begun:.1f} s: {json.dumps(finding)}", alert.at,
                            alert.facts | {f"problem:{finding.get('kind')}", f"name:{finding.get('service')}"})


# --- A command that has succeeded has done its work, and that stays ---------------------------------------------------------------


def lost_writes(history: History) -> Iterator[Violation]:
    """A reading shows the last acknowledged write, or one that may have come after it. Yields one violation for each key."""
    found: dict[tuple[str, ...], Violation] = {}
    for reading in history.readings:
        writes = [write for write in history.writes if write.key == reading.key and write.begun <= reading.at]
        done = [write for write in writes if write.is_acknowledged and write.ended + COPY_TIME <= reading.at]
        if not done:
            continue
        last = max(done, key=lambda write: write.begun)
        if not any(write.ended >= last.begun and write.value in (ANY, reading.value) for write in writes):
            evidence = (f"{' '.join(reading.key)} was set to {last.value!r} at {last.ended - history.begun:.1f} s, "
                        f"but {reading.host} showed {reading.value!r} at {reading.at - history.begun:.1f} s")
            found.setdefault(reading.key, Violation(LOST_WRITE, 1, evidence, reading.at, reading.facts | {f"key:{reading.key[1]}"}))
    return iter(found.values())


def untrue_results(history: History) -> Iterator[Violation]:
    """Compares what commands have said, and the answers after the last fault, with the truth."""
    for at, what, said, truth, facts in history.comparisons:
        if said != truth:
            yield Violation(UNTRUE, 1, f"{what}: {said}, but the truth is {truth}", at, facts)


# --- One owner, one primary -------------------------------------------------------------------------------------------------------


def two_owners(history: History) -> Iterator[Violation]:
    for one, other in itertools.combinations(sorted(history.ownerships), 2):
        if one.lock == other.lock and other.begun < min(one.ended, other.ended):
            yield Violation(TWO_OWNERS, 1, f"{other.host} got {one.lock} at {other.begun - history.begun:.1f} s, "
                                           f"but {one.host} had it until {one.ended - history.begun:.1f} s", other.begun)


def two_primaries(history: History) -> Iterator[Violation]:
    """Yields one violation for each service."""
    found: dict[str, Violation] = {}
    for status in history.statuses:
        for service in sorted(status.two_primaries):
            if not explains(status, Request(status.at, status.at, status.host, "dns", service)):
                found.setdefault(service, Violation(TWO_PRIMARIES, 1, f"{service}: {describe_status(status, history)}", status.at, status.facts))
    return iter(found.values())


def describe_requests(requests: list[Request], history: History) -> str:
    errors = collections.Counter(f"{request.host} by {request.way}: {request.error}" for request in requests)
    return (f"{requests[0].service} failed from {requests[0].begun - history.begun:.1f} to {requests[-1].ended - history.begun:.1f} s "
            f"({', '.join(f'{count} × {error}' for error, count in errors.most_common(4))})")


def describe_overview(overview: dict[str, Any] | None) -> str:
    if overview is None:
        return "no answer"
    return overview["Text"] + "".join(f" [{section}: {line['Name']}: {line['Why']}]" for section in ("Wrong", "OnPurpose", "Notices")
                                      for line in overview.get(section, []))


def describe_status(status: Status, history: History) -> str:
    return f"{status.host} at {status.at - history.begun:.1f} s: {describe_overview(status.overview)}"
