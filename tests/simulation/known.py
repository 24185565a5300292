"""Faults that seeds have found, and that are not mended yet. A violation that matches one is counted, and fails no run."""

from typing import NamedTuple

from outage_judge import FALSE_ALARM, GREEN_OUTAGE, LONG_OUTAGE, LOST_REQUEST, NO_ALERT, TWO_PRIMARIES, UNTRUE, Violation


class Known(NamedTuple):
    text: str
    kinds: set[str]  # of violations
    facts: set[str]  # A violation must have all of them.


OUTAGES = {LONG_OUTAGE, LOST_REQUEST, GREEN_OUTAGE, NO_ALERT}
KNOWN = [
    Known("A site without power is only stale while one of its external instances answers (issue 72).", {LONG_OUTAGE}, {"event:site", "external instances"}),
    Known("A living site is lost behind a firewall that opens few ports, and each site uses its own instance (issue 72).", {UNTRUE},
          {"active site", "step:site_firewall"}),
    Known("During fail-back, the name of a primary leads to two sites (issue 72).", {TWO_PRIMARIES}, {"two sites"}),
    Known("A copy of a site takes its link (issue 72).", OUTAGES | {UNTRUE}, {"a copy of a site runs", "other site"}),
    Known("A link stays down if one server lacks the WAN, though others have it (issue 72).", OUTAGES | {UNTRUE}, {"a server lacks the WAN", "other site"}),
    Known("`roster drain --site` does not name the other sites that it leaves without an instance (issue 72).", {LOST_REQUEST},
          {"hurt by a drain", "no target"}),
    Known("`roster drain --site` succeeds while the bridge still exports its instances to Consul (issue 72).", {UNTRUE}, {"drained site"}),
    Known("Stopping services in a drained site raises alerts (issue 72).", {FALSE_ALARM}, {"stopped in a drained site", "name:web"}),
]

# The same issues name these faults too. They need neither systemd nor a real kernel, but no step causes them, or no rule notices them.
UNDETECTED = [
    "A site whose link is down ignores the --until of another site's drain (issue 72).",
    "`roster bridge remove` deletes the only instance of a host that has not moved (issue 72).",
    "`roster import consul --overwrite` brings deleted keys and tokens back (issue 72).",
    "An imported policy applies to the wrong datacenter (issue 72).",
    "Names of nodes and of other datacenters do not cross the bridge (issue 72).",
]


def find_known(violation: Violation) -> str:
    """Returns the text of the fault that explains the violation; empty if it is new."""
    return next((known.text for known in KNOWN if violation.kind in known.kinds and known.facts <= violation.facts), "")
