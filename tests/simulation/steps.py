"""The common ground of all steps: of faults, and of the work of operators."""

import asyncio
import contextlib
import math
import random
from collections.abc import Awaitable, Callable, Iterator, Sequence
from typing import TypeVar

from plan import FEATURES, Step
from world import Host, Instance, World

Thing = TypeVar("Thing")
Takeable = TypeVar("Takeable", Host, Instance)


class Impossible(Exception):
    """The fleet has nothing to which the step could happen now."""


class Turn:
    """One step while it is played."""

    def __init__(self, world: World, step: Step) -> None:
        self.world, self.step, self.chance = world, step, random.Random(step.seed)
        self.site = self.chance.choice(world.sites)
        self.begun = math.inf
        self.is_permanent = False  # It has done all that it will ever do.

    def choose(self, things: Sequence[Thing]) -> Thing:
        if not things:
            raise Impossible
        if isinstance(things[0], Host | Instance) and self.chance.random() < 0.5:
            things = [thing for thing in things if self.world.is_in_focus(thing)] or things
        return things[int(self.chance.random() * len(things))]

    @contextlib.contextmanager
    def take(self, things: Sequence[Takeable]) -> Iterator[Takeable]:
        """Chooses a host or an instance that no other step is changing."""
        thing = self.choose([thing for thing in things if not thing.is_taken])
        thing.is_taken = True
        yield thing
        thing.is_taken = False

    def overlaps_its_kind(self) -> bool:
        """Whether another step of its kind has run meanwhile."""
        return sum(kind == self.step.kind and time.ended > self.begun for kind, time in self.world.steps) > 1

    def tell(self, text: str) -> None:
        self.world.reached.add(f"step {self.step.kind}")
        self.world.tell(f"STEP {self.step.number}: {text}")

    async def hold(self) -> None:
        """Waits for as long as the step lasts, which may be for ever."""
        self.is_permanent = self.step.lasts is None
        await asyncio.sleep(self.step.lasts or 1e6)
        self.world.tell(f"STEP {self.step.number} ends")


Play = Callable[[Turn], Awaitable[None]]
KINDS: dict[str, Play] = {}
NEEDS: dict[str, set[str]] = {}


def step(*needs: str) -> Callable[[Play], Play]:
    """Makes a function a kind of step. A plan has it only with one of these features, or with several "sites"."""
    assert set(needs) <= {*FEATURES, "sites"}, f"{needs} must be 'sites' or among {FEATURES}"

    def add(play: Play) -> Play:
        KINDS[play.__name__], NEEDS[play.__name__] = play, set(needs)
        return play
    return add
