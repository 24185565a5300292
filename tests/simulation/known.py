"""Faults that seeds have found, and that are not mended yet. A violation that matches one is counted, and fails no run."""

from typing import NamedTuple

from outage_judge import GREEN_OUTAGE, LONG_OUTAGE, NO_ALERT, UNTRUE, Violation


class Known(NamedTuple):
    text: str
    kinds: set[str]  # of violations
    facts: set[str]  # A violation must have all of them.


KNOWN = [
    Known("If a source suddenly lists nothing, its only instance is not held: see the known exceptions in docs/guarantees.md",
          {LONG_OUTAGE, GREEN_OUTAGE, NO_ALERT, UNTRUE}, {"only instance of its source", "no target"}),
    Known("A restarted agent closes no connection to an instance that had left the answers: see the known exceptions in docs/guarantees.md",
          {LONG_OUTAGE, GREEN_OUTAGE}, {"waits since before its agent started", "way:connection"}),
    Known("A host that writes nothing does not correct its answers while the core is full: see the known exceptions in docs/guarantees.md",
          {LONG_OUTAGE}, {"unaware of a full core", "event:coreless"}),
    Known("Without the core, a silent instance stays in the answers if no other has its tag: see docs/failures.md#answers-without-the-core",
          {LONG_OUTAGE}, {"kept for its tag"}),
    Known("A connection that has waited through a network cut fails only at its next retransmission: see the known exceptions in docs/guarantees.md",
          {LONG_OUTAGE}, {"waits since before the network returned", "state:ended", "way:connection"}),
    Known("A pod that flaps is not reported: see the known exceptions in docs/guarantees.md", {NO_ALERT}, {"flapping pod", "event:ill"}),
    Known("Only an instance's own site alerts when it flaps: see docs/guarantees.md#what-roster-does-not-promise", {NO_ALERT}, {"flapping in another site"}),
    Known("A host that follows what it asks for can lack instances just after resets: see the rare exceptions in tests/guarantees.md",
          {LONG_OUTAGE}, {"asked, just after resets", "event:returned", "no target"}),
]


def find_known(violation: Violation) -> str:
    """Returns the text of the fault that explains the violation; empty if it is new."""
    return next((known.text for known in KNOWN if violation.kind in known.kinds and known.facts <= violation.facts), "")
