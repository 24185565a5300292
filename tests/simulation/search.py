"""Plays seeds on all processors, and shortens the history of one that fails."""

import collections
import concurrent.futures
import ctypes
import dataclasses
import json
import multiprocessing
import os
import pathlib
import shutil
import signal
import sys
import time
import traceback
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

from goals import list_goals
from history import CRASH, Outcome, last_folder, play
from known import find_known
from outage_judge import Violation
from plan import Plan, make_plan
from steps import NEEDS

PR_SET_PDEATHSIG = 1
SKIPPED_MAX = 50_000  # seeds in a row that lack what is asked for
STOPPING = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
MISSED_SHOWN = 40


def plan_seed(seed: int) -> Plan:
    return make_plan(seed, NEEDS)


def list_seeds(start: int, having: frozenset[str] = frozenset()) -> Iterator[int]:
    """Yields the seeds whose plans have all of these kinds of steps and features. It ends if they are too rare."""
    seed, last = start, start + SKIPPED_MAX
    while seed < last:
        plan = plan_seed(seed)
        if having <= plan.features.union(step.kind for step in plan.steps):
            yield seed
            last = seed + SKIPPED_MAX
        seed += 1
    print(f"the search ends early: none of {SKIPPED_MAX} seeds in a row has {', '.join(sorted(having))}", file=sys.stderr)


def list_new(outcome: Outcome) -> list[Violation]:
    return [violation for violation in outcome.violations if not find_known(violation)]


def keep_steps(plan: Plan, numbers: Iterable[int]) -> Plan:
    kept = set(numbers)
    return plan._replace(steps=tuple(step for step in plan.steps if step.number in kept))


def shrink(plan: Plan, fails: Callable[[Plan], bool]) -> Plan:
    """Drops steps, the last ones first, until the plan needs all that are left to fail."""
    while True:
        before = plan
        for dropped in reversed(before.steps):
            shorter = keep_steps(plan, (step.number for step in plan.steps if step is not dropped))
            plan = shorter if fails(shorter) else plan
        if plan is before:
            return plan


def tell_failure(plan: Plan, outcome: Outcome, program: str, command: str = "tests/simulate") -> str:
    """Returns the shortest story with a new violation of the same kind, and the command that repeats it."""
    first, outcomes = list_new(outcome)[0], {plan: outcome}

    def fails(shorter: Plan) -> bool:
        if shorter not in outcomes:
            outcomes[shorter] = try_play(shorter, program, until=first.at + 20 if first.at else None)
        return any(violation.kind == first.kind for violation in list_new(outcomes[shorter]))

    begun = keep_steps(plan, (step.number for step in plan.steps if step.at < first.at))
    short = shrink(begun if fails(begun) else plan, fails)
    steps = ",".join(str(step.number) for step in short.steps) or "none"
    return "\n".join([plan.describe(), *outcomes[short].story, f"To repeat it: {command} --seed {plan.seed} --steps {steps} --trace"])


def try_play(plan: Plan, program: str, until: float | None = None) -> Outcome:
    try:
        return play(plan, program, until)
    except Exception:  # It is a fault of the simulation itself, which must not end a long run.
        violation = Violation(CRASH, 1, traceback.format_exc())
        return Outcome([violation], set(), [violation.evidence], "", 0, 0, "")


def list_children(pid: int) -> list[int]:
    return [int(word) for word in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def stop_worker(*_: object) -> None:
    """It raises no exception, because asyncio or the pool might catch that and go on."""
    handle_stopping(lambda *_: None)  # A second signal must not interrupt the removal of its folder.
    try:
        for simulator in list_children(os.getpid()):
            os.kill(simulator, signal.SIGKILL)
            os.waitpid(simulator, 0)
        for folder in last_folder:
            shutil.rmtree(folder)
    finally:
        os._exit(1)


def handle_stopping(handler: Callable[..., object]) -> None:
    for number in STOPPING:
        if signal.getsignal(number) != signal.SIG_IGN:  # as under nohup
            signal.signal(number, handler)


def start_worker(free: "multiprocessing.SimpleQueue[int]", parent: int) -> None:
    """A simulator and its driver take turns, so they share one processor. A worker ends with its parent."""
    os.sched_setaffinity(0, {free.get()})
    handle_stopping(stop_worker)
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGTERM)
    if os.getppid() != parent:  # It has ended already, so no signal will come.
        os._exit(1)


def play_in_worker(seed: int, program: str) -> Outcome:
    return try_play(plan_seed(seed), program)


def search(seeds: Iterable[int], program: str, seconds: float = float("inf")) -> Iterator[tuple[int, Outcome]]:
    """Yields the outcomes as they come. It begins no further seed after the time."""
    deadline, workers, left = time.monotonic() + max(seconds, 1), len(os.sched_getaffinity(0)), iter(seeds)
    context = multiprocessing.get_context("fork")  # The workers of a fork server would outlive this process.
    free = context.SimpleQueue()
    for processor in os.sched_getaffinity(0):
        free.put(processor)
    running: dict[concurrent.futures.Future[Outcome], int] = {}
    with concurrent.futures.ProcessPoolExecutor(workers, context, initializer=start_worker, initargs=(free, os.getpid())) as pool:
        try:
            while True:
                while len(running) < workers and time.monotonic() < deadline and (seed := next(left, None)) is not None:
                    running[pool.submit(play_in_worker, seed, program)] = seed
                if not running:
                    return
                for future in concurrent.futures.wait(running, return_when=concurrent.futures.FIRST_COMPLETED).done:
                    yield running.pop(future), future.result()
        finally:
            for worker in multiprocessing.active_children() if running else []:
                worker.terminate()


class Summary(NamedTuple):
    """One seed's share of the totals."""

    seed: int
    host_days: float
    reached: list[str]
    has_failed: bool
    known: list[str]

    def save(self, folder: pathlib.Path) -> None:
        (folder / f"{self.seed}.json").write_text(json.dumps(self._asdict()))


def summarise(seed: int, outcome: Outcome) -> Summary:
    known = sorted(set(map(find_known, outcome.violations)) - {""})
    return Summary(seed, outcome.hosts * outcome.seconds / 86400, sorted(outcome.reached), bool(list_new(outcome)), known)


def load_summaries(folder: pathlib.Path) -> list[Summary]:
    return [Summary(**json.loads(file.read_text())) for file in folder.glob("[0-9]*.json")]


@dataclasses.dataclass
class Totals:
    seeds: int = 0
    host_days: float = 0
    reached: set[str] = dataclasses.field(default_factory=set)
    failed: list[int] = dataclasses.field(default_factory=list)
    known: dict[str, list[int]] = dataclasses.field(default_factory=lambda: collections.defaultdict(list))  # the seeds that have met each fault

    def add(self, seed: int, outcome: Outcome) -> None:
        self.count(summarise(seed, outcome))

    def count(self, summary: Summary) -> None:
        self.seeds += 1
        self.host_days += summary.host_days
        self.reached.update(summary.reached)
        self.failed += [summary.seed] * summary.has_failed
        for text in summary.known:
            self.known[text].append(summary.seed)

    def list_missed(self) -> list[str]:
        return sorted(list_goals() - self.reached)

    def describe(self) -> str:
        lines = [f"known, in {len(seeds)} seeds from {min(seeds)} on: {text}" for text, seeds in sorted(self.known.items())]
        missed = self.list_missed()
        named = ", ".join(missed) if len(missed) <= MISSED_SHOWN else f"{len(missed)} of {len(list_goals())} goals"
        lines.append(f"never reached: {named}" if missed else "all goals were reached")
        failed = f"{len(self.failed)} failed: {' '.join(map(str, sorted(self.failed)))}" if self.failed else "none failed"
        return "\n".join([*lines, f"{self.seeds} seeds with {self.host_days:.1f} simulated host-days; {failed}"])
