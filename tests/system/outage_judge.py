"""Decides whether `roster status` and the alerts told the truth about what clients saw. It only reads records.

Three things must hold:

1. If clients of a service fail for longer than the checks need, the status on every host names that service.
2. If nothing has failed for that long, the status is green, and no alert comes.
3. Planned work alone costs no alert, and no request to a service with several instances that drain.

All times are seconds on one clock.
"""

import collections
import dataclasses
import json
from collections.abc import Iterator
from typing import Any, NamedTuple

GREEN_OUTAGE, FALSE_ALARM, LOST_REQUEST = "outage that was green", "false alarm", "request lost in planned work"
NO_ADDRESS = "no address"  # the error of a request whose lookup was empty
# If one of several instances fails, most requests succeed. Failures within this time of each other are one outage.
GAP = 3.0


class Request(NamedTuple):
    begun: float
    ended: float
    host: str  # of the client
    way: str  # "dns", or "nginx" on the client's host
    service: str
    error: str = ""


class Status(NamedTuple):
    at: float
    host: str
    overview: dict[str, Any] | None  # /v1/roster/overview; None if the agent did not answer


class Alert(NamedTuple):
    at: float
    finding: dict[str, Any]


class Span(NamedTuple):
    begun: float
    ended: float

    def has(self, time: float) -> bool:
        return self.begun <= time <= self.ended


class Services(NamedTuple):
    several: frozenset[str]  # They have several instances, so planned work must not empty them.
    draining: frozenset[str]  # Their instances also drain before they stop.
    young: frozenset[str]  # Nothing expects them, so a notice is enough.


@dataclasses.dataclass
class Step:
    """A fault, planned work, or both, and all that was seen until the next step."""

    name: str
    begun: float
    needs: float  # how long the checks may take to notice the fault, or its end
    fault: Span | None = None
    work: Span | None = None
    cut_off: frozenset[str] = frozenset()  # hosts without a network or an agent, which cannot know of services
    requests: list[Request] = dataclasses.field(default_factory=list)
    statuses: list[Status] = dataclasses.field(default_factory=list)
    alerts: list[Alert] = dataclasses.field(default_factory=list)


class Violation(NamedTuple):
    kind: str
    count: int
    evidence: str


def judge(step: Step, services: Services) -> list[Violation]:
    return [*green_outages(step, services), *false_alarms(step), *lost_requests(step, services)]


def failures(step: Step) -> list[Request]:
    return sorted(request for request in step.requests if request.error and request.host not in step.cut_off)


def outages(step: Step) -> Iterator[list[Request]]:
    """Yields the failed requests of each outage that one client has seen."""
    open_: dict[tuple[str, str, str], list[Request]] = {}
    for request in failures(step):
        client = request.host, request.way, request.service
        if client in open_ and request.begun - open_[client][-1].ended > GAP:
            yield open_.pop(client)
        open_.setdefault(client, []).append(request)
    yield from open_.values()


def explains(status: Status, failed: Request, step: Step, services: Services) -> bool:
    """Whether this status tells an operator of the failed request."""
    overview = status.overview
    if status.host in step.cut_off and (overview is None or not overview["Well"]):
        return True
    if overview is None:
        return False
    if not overview["Well"] and not overview["Core"]["Reachable"]:
        return True  # It says that it cannot know.
    lines = list(overview["Wrong"])
    lines += overview["OnPurpose"] if step.fault is None else []
    lines += overview.get("Notices", []) if failed.service in services.young else []
    subjects = {("service", failed.service), *([("host", failed.host)] if failed.way == "nginx" else [])}
    return any((line["Kind"], line["Name"]) in subjects for line in lines)


def longest_silence(outage: list[Request], host: str, step: Step, services: Services) -> list[Status]:
    """Returns the longest run of this host's statuses during the outage that do not tell of it."""
    span = Span(outage[0].ended, outage[-1].begun)
    runs: list[list[Status]] = [[]]
    for status in step.statuses:
        if status.host == host and span.has(status.at):
            if explains(status, outage[0], step, services):
                runs.append([])
            else:
                runs[-1].append(status)
    return max(runs, key=length)


def length(statuses: list[Status]) -> float:
    return statuses[-1].at - statuses[0].at if statuses else 0.0


def green_outages(step: Step, services: Services) -> Iterator[Violation]:
    """Yields one violation for each service."""
    found: dict[str, str] = {}
    hosts = sorted({status.host for status in step.statuses})
    for outage in outages(step):
        silences = {host: longest_silence(outage, host, step, services) for host in hosts}
        silent = [host for host in hosts if length(silences[host]) > step.needs]
        if silent:
            first, silence = outage[0], silences[silent[0]]
            found.setdefault(first.service, f"{len(outage)} requests for {describe_requests(outage, step)}. For {length(silence):.1f} s, "
                                            f"{' '.join(silent)} did not name it; {describe_status(silence[-1], step)}")
    return (Violation(GREEN_OUTAGE, 1, evidence) for evidence in found.values())


def false_alarms(step: Step) -> Iterator[Violation]:
    """Yields one violation for all red statuses together, and one for each alert."""
    faulty = [Span(step.fault.begun, step.fault.ended + step.needs)] if step.fault else []
    # A host may know of a failure just before the next request meets it.
    failing = faulty + [Span(outage[0].begun - GAP, outage[-1].ended + step.needs) for outage in outages(step)]
    red = [status for status in step.statuses
           if status.overview and not status.overview["Well"] and not any(span.has(status.at) for span in failing)]
    if red:
        hosts = " ".join(sorted({status.host for status in red}))
        yield Violation(FALSE_ALARM, 1, f"{hosts} red until {red[-1].at - step.begun:.1f} s; {describe_status(red[0], step)}")
    for alert in step.alerts:
        if alert.finding["state"] == "found" and not any(span.has(alert.at) for span in (failing if step.fault else [])):
            finding = {key: value for key, value in alert.finding.items() if key != "evidence"}
            yield Violation(FALSE_ALARM, 1, f"alert at {alert.at - step.begun:.1f} s: {json.dumps(finding)}")


def lost_requests(step: Step, services: Services) -> Iterator[Violation]:
    """Yields one violation for each service."""
    lost = collections.defaultdict(list)
    for request in failures(step):
        is_owed = request.service in services.draining or (request.service in services.several and request.error == NO_ADDRESS)
        if is_owed and step.work and step.work.has(request.begun):
            lost[request.service].append(request)
    return (Violation(LOST_REQUEST, len(requests), describe_requests(requests, step)) for requests in lost.values())


def describe_requests(requests: list[Request], step: Step) -> str:
    errors = collections.Counter(f"{request.host} by {request.way}: {request.error}" for request in requests)
    return (f"{requests[0].service} failed from {requests[0].begun - step.begun:.1f} to {requests[-1].ended - step.begun:.1f} s "
            f"({', '.join(f'{count} × {error}' for error, count in errors.most_common(4))})")


def describe_status(status: Status, step: Step) -> str:
    said = f"{status.host} at {status.at - step.begun:.1f} s: "
    if status.overview is None:
        return said + "no answer"
    return said + status.overview["Text"] + "".join(f" [{section}: {line['Name']}: {line['Why']}]" for section in ("Wrong", "OnPurpose", "Notices")
                                                    for line in status.overview.get(section, []))
