"""Turns a seed into the plan of a history: its hosts, its features, and its steps."""

import random
from collections.abc import Sequence
from typing import NamedTuple

from guarantees import Settings

# fleet.py sets each feature up.
FEATURES = ("virtual", "connections", "balancer", "kept", "primary", "expect", "alerts", "asked", "invited", "locks", "containers", "kubernetes",
            "consul", "failover", "files", "none-healthy", "many-services", "close-hung", "keep-out", "floor", "key-bound", "exclusive",
            "external", "colours", "warm-up")
# Operators go on with this work while something is broken.
ROUTINE = ("register", "drain", "job", "push", "restart_agents")


class Step(NamedTuple):
    number: int
    at: float  # after the fleet is ready
    kind: str
    lasts: float | None  # None: it never heals
    seed: int  # chooses its hosts, so that it does the same if other steps are dropped


class Plan(NamedTuple):
    seed: int
    sites: tuple[tuple[int, int], ...]  # the number of hosts, and how many of them are servers
    features: frozenset[str]
    settings: Settings
    steps: tuple[Step, ...]
    interval: int = 0  # of checks; 0: half of `settings.check`. The rest of that is their timeout.

    def describe(self) -> str:
        sites = ", ".join(f"{hosts} hosts with {servers} servers" for hosts, servers in self.sites)
        return f"seed {self.seed}: {sites}; features: {' '.join(sorted(self.features)) or 'none'}; session timeout {self.settings.session:g} s"


def choose_part(chance: random.Random, things: Sequence[str], share: float) -> list[str]:
    return [thing for thing in things if chance.random() < share]


def choose_duration(chance: random.Random) -> float | None:
    lasts = chance.choices((chance.uniform(0.1, 3), chance.uniform(3, 20), chance.uniform(20, 90), None), (2, 2, 5, 1))[0]
    return lasts and round(lasts, 2)


def choose_steps(chance: random.Random, kinds: Sequence[str]) -> tuple[Step, ...]:
    chosen, at = [], 0.0
    for _ in range(chance.randint(4, 12)):
        at += chance.choice((chance.uniform(0, 1), chance.uniform(1, 10), chance.uniform(10, 35)))
        lasts = choose_duration(chance)
        chosen.append((at, chance.choice(kinds), lasts))
        if (lasts is None or lasts > 20) and chance.random() < 0.4:
            chosen.append((at + chance.uniform(0, lasts or 60) * 0.7, chance.choice(ROUTINE), chance.uniform(1, 70)))
    return tuple(Step(number, round(at, 2), kind, lasts and round(lasts, 2), chance.getrandbits(32))
                 for number, (at, kind, lasts) in enumerate(sorted(chosen, key=lambda each: each[0]), 1))


def make_plan(seed: int, needs: dict[str, set[str]]) -> Plan:
    """`needs` has the kinds of steps. Each needs one of its features, or "sites", unless its set is empty."""
    chance = random.Random(seed)
    count = chance.choices((1, 2, 3), (12, 6, 1))[0]
    # Many small fleets find more than a few large ones.
    largest = chance.choices((5, 10, 50 // count), (80, 18, 2))[0]
    sizes = [chance.randint(1 if largest == 5 else largest // 2, largest) for _ in range(count)]
    sites = tuple((size, chance.choice([servers for servers in (1, 3, 3, 3, 3, 5) if servers <= size])) for size in sizes)
    features = frozenset(choose_part(chance, FEATURES, chance.uniform(0.2, 0.8))) - {"failover", "exclusive"}
    features |= {"failover"} if count > 1 and chance.random() < 0.8 else set()
    features |= {"exclusive"} if count > 1 and chance.random() < 0.4 else set()
    present = features | ({"sites"} if count > 1 else set())
    # A kind that needs something is possible in fewer plans, so it has more weight in those.
    weights = {kind: 3 if "sites" in needed else 2 if needed else 1 for kind, needed in needs.items() if not needed or needed & present}
    kinds = chance.choices(list(weights), list(weights.values()), k=chance.randint(2, 8))
    steps = choose_steps(chance, kinds)
    settings = Settings(check=chance.choice((2, 4)), session=chance.choice((10, 10, 6)), ttl=chance.choice((1, 1, 3)), wait=1.2, alerts_after=10,
                        kept_out=60 * ("keep-out" in features))
    return Plan(seed, sites, features, settings, steps)
