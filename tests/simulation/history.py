"""Plays one plan, and has it judged."""

import asyncio
import itertools
import os
import shutil
import tempfile
from typing import NamedTuple

import commands
import durations  # noqa: F401  (It adds its kinds of steps, and so do `faults` and `sites`.)
import faults  # noqa: F401
import fleet
import sites  # noqa: F401
import truth
from comparisons import compare_answers, compare_voters, read_status
from outage_judge import Fault, Violation, describe_overview, describe_requests, failures, judge, outages
from plan import Plan, Step
from simulator import Crash, Simulator
from steps import KINDS, Impossible, Turn
from world import World

CRASH = "crash"
HISTORY_BYTES = 512 << 20  # of files, at most
SETUP_MAX = 120  # seconds
WORK_MAX = 240  # for which an operator goes on trying after the last fault has healed
SETTLING = 45  # after the last step

last_folder: list[str] = []  # A worker removes it when a signal ends its history.


class Outcome(NamedTuple):
    violations: list[Violation]
    reached: set[str]
    story: list[str]
    log: str  # of the agents. They always log, because that moves their memory, and with it the order of sets of pointers.
    seconds: float  # simulated
    hosts: int
    checksum: str  # differs if any thread has run at another time


async def play_step(turn: Turn) -> None:
    world = turn.world
    await asyncio.sleep(turn.step.at)
    turn.begun, time = world.now, Fault("", world.now)
    world.steps.append((turn.step.kind, time))
    try:
        await KINDS[turn.step.kind](turn)
    except Impossible:
        world.steps.remove((turn.step.kind, time))
    time.ended = world.now


async def play_steps(world: World, steps: tuple[Step, ...]) -> bool:
    """Returns whether all steps are over or permanent. Work may fail for ever only because of a fault that never heals."""
    turns = [Turn(world, step) for step in steps]
    tasks = {turn: world.simulator.spawn(play_step(turn)) for turn in turns}
    await asyncio.sleep(max((step.at + (step.lasts or 0) for step in steps), default=0) + 1)
    begun = world.now
    while busy := [turn for turn in turns if not tasks[turn].done() and not turn.is_permanent]:
        if any(turn.is_permanent for turn in turns) and world.now > begun + 2 * SETTLING:
            world.tell(f"the history is cut short, because step {busy[0].step.number} cannot end beside a fault that never heals")
            break
        if world.now > begun + WORK_MAX:
            world.compare(f"step {busy[0].step.number}", "its command still fails", "all faults are over", f"stuck:{busy[0].step.kind}")
            break
        await asyncio.sleep(2)
    return not busy


async def live(world: World) -> None:
    try:
        async with asyncio.timeout(SETUP_MAX):
            with world.fault("ended", set(fleet.PORTS)):  # A program may start seconds after its agent.
                await fleet.set_up(world)
    except TimeoutError:
        return world.compare("the setup", f"it is not done after {SETUP_MAX} s", "nothing has failed")
    world.story.clear()
    await asyncio.sleep(truth.find_recovery(*world.hosts) - world.now + 1)
    for host in world.hosts:
        host.has_had_core = True
    for site in world.sites:
        instances = " ".join(instance.id for instance in world.instances if instance.host.site is site)
        world.tell(f"the fleet is ready: {site.name} has the servers {' '.join(host.name for host in site.servers)}, and the instances {instances}")
    if not await play_steps(world, world.plan.steps):
        return None
    await asyncio.sleep(SETTLING)
    world.tell("the end")
    for site in world.sites:
        keys = dict.fromkeys(write.key for write in world.history.writes if write.key[0] == site.name)
        await compare_voters(site)
        for host in filter(truth.is_settled, site.hosts):
            await asyncio.gather(read_status(host), compare_answers(host), *(commands.read_key(host, key) for key in keys))


def tell_story(world: World, violations: list[Violation]) -> list[str]:
    """Returns the steps, the commands, the clients' failures and the changes of `status`, in the order of time."""
    history, lines = world.history, list(world.story)
    lines += [(outage[0].begun, f"client: {describe_requests(outage, history)}") for outage in outages(failures(history), 3)]
    last: dict[str, object] = {}  # what each host has last said, and what was last told of each site
    for status in history.statuses:
        names = list_names(status.overview)
        if names not in (last.get(status.host, "nothing"), last.get(status.site, "nothing")):
            lines.append((status.at, f"status on {status.host}: {describe_overview(status.overview)}"))
            last[status.site] = names
        last[status.host] = names
    lines += [(violation.at, f"VIOLATION: {violation.kind}: {violation.evidence}") for violation in violations]
    return [f"{at:7.2f}  {text}" for at, text in sorted(lines, key=lambda line: line[0])]


def list_names(overview: dict | None) -> object:
    return overview and [(line["Name"], line["Level"], line["Finding"]) for line in overview["Wrong"] + overview["OnPurpose"]]


def find_folder() -> str:
    """Files in memory are faster. Both names have one length, so that messages with a path have one length too."""
    has_room = os.access("/dev/shm", os.W_OK) and shutil.disk_usage("/dev/shm").free > os.cpu_count() * HISTORY_BYTES
    return "/dev/shm" if has_room else "/var/tmp"


async def live_until(world: World, seconds: float | None) -> None:
    await asyncio.wait([world.simulator.spawn(live(world))], timeout=seconds)


def play(plan: Plan, program: str, until: float | None = None) -> Outcome:
    with tempfile.TemporaryDirectory(prefix="roster-", dir=find_folder()) as folder:
        last_folder[:] = [folder]
        simulator = Simulator(program, plan.seed, folder)
        world, crashes = World(plan, simulator), []
        try:
            simulator.run(live_until(world, until))
        except Crash as crash:
            crashes = [Violation(CRASH, 1, str(crash), world.now, world.facts())]
        with simulator.log:
            log = simulator.read_log()
    violations = judge(world.history) + crashes
    pairs = {f"features {one} and {other}" for one, other in itertools.combinations(sorted(plan.features), 2)}
    return Outcome(violations, world.reached | pairs, tell_story(world, violations), log, world.now, sum(len(site.hosts) for site in world.sites),
                   simulator.checksum.hexdigest()[:16])
