"""Faults that seeds have found, and that are not mended yet. A violation that matches one is counted, and fails no run."""

from typing import NamedTuple

from outage_judge import FALSE_ALARM, GREEN_OUTAGE, LONG_OUTAGE, LOST_REQUEST, LOST_WRITE, NO_ALERT, UNTRUE, Violation


class Known(NamedTuple):
    text: str
    kinds: set[str]  # of violations
    facts: set[str]  # A violation must have all of them.


OUTAGES = {LONG_OUTAGE, LOST_REQUEST, GREEN_OUTAGE, NO_ALERT}
STAYS_HELD = "An instance that was deregistered without the core, or after a backup that is restored, is held (issue 71)."
KNOWN = [
    Known("Without the core, a host keeps a dead instance in its answers (issue 70).", {LONG_OUTAGE, LOST_REQUEST, UNTRUE}, {"no core", "has target"}),
    Known("`roster drain` returns while pooled connections are in use (issue 70).", {LOST_REQUEST}, {"way:connection"}),
    Known("A client's host whose agent was stopped stands under ON PURPOSE without an end (issue 70).", {GREEN_OUTAGE, NO_ALERT},
          {"event:agent", "step:agent_stopped"}),
    Known("When all clocks step together, every host is said to differ from the core (issue 70).", {FALSE_ALARM}, {"step:clock_steps", "problem:clock_wrong"}),
    Known("An instance behind a firewall that resets stays in virtual addresses, in silence (issue 70).", OUTAGES, {"event:unreachable", "reset"}),
    Known("A clone takes the name, the traffic and the jobs of its original (issue 70).", OUTAGES | {UNTRUE, FALSE_ALARM}, {"a clone runs"}),
    Known("A host that has given up a held instance does not name its service while the master still holds it (issue 70).", {GREEN_OUTAGE, NO_ALERT},
          {"event:down", "may be held"}),
    Known("An instance that flaps raises no alert (issue 70).", {NO_ALERT}, {"step:program_flaps"}),
    Known("A source that suddenly lists nothing empties the answers, in silence (issue 71).", OUTAGES | {UNTRUE}, {"step:source_empty", "has source"}),
    Known("A server that cannot reach the leader loses its instances and its answers go stale, though it reaches a third one (issue 71).",
          OUTAGES | {UNTRUE}, {"servers apart"}),
    Known("An agent stays with a server whose disk is full, and publishes no change, though the others have room (issue 71).",
          OUTAGES | {UNTRUE, FALSE_ALARM}, {"a server is full"}),
    Known(STAYS_HELD, {UNTRUE}, {"deregistered"}),
    Known(STAYS_HELD, {FALSE_ALARM}, {"an instance was deregistered", "problem:service"}),
    Known("A host whose disk is full is locked out by two replacements of the authority (issue 69).", OUTAGES | {UNTRUE, FALSE_ALARM},
          {"two new authorities", "a disk was full"}),
    Known("A restore takes back later drains and their ends (issue 71).", {LOST_WRITE}, {"step:restore", "key:drain"}),
]


def find_known(violation: Violation) -> str:
    """Returns the text of the fault that explains the violation; empty if it is new."""
    return next((known.text for known in KNOWN if violation.kind in known.kinds and known.facts <= violation.facts), "")
