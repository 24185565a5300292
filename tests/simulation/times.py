"""One short history for each row of the table of times in docs/guarantees.md: default settings, a single fault, and no grace.

A history gets a fleet that runs, with clients. It starts the stopwatch at its event, and does not undo that event.
The site has three servers. The instance of the event is on a fourth host, and the clients are on a fifth.
"""

import asyncio
import math
import re
import signal
import tempfile
from collections.abc import Awaitable, Callable
from typing import Any, NamedTuple

import fleet
from faults import both_ways
from guarantees import DEFAULTS, TABLE
from history import SETUP_MAX, find_folder
from outside import Kubernetes
from plan import Plan
from simulator import Result, Simulator
from stopwatch import Stopwatch
from world import Host, Instance, Rule, World

CALM = 20  # seconds between the setup and the first client
AFTERWARDS = 5  # for which the clients go on after the longest stated time
# Virtual addresses also help a host's other clients. So a history is played once without them, and once with them.
FLEETS = {("balancer",): ("dns", "balancer"), ("virtual", "connections"): ("virtual", "connection")}


class History(NamedTuple):
    row: str
    script: Callable[[Stopwatch], Awaitable[None]]
    lay_out: Callable[[World], Instance]
    interval: int = 2  # of the checks, which have no default for it
    timeout: int = fleet.CHECK_TIMEOUT
    features: tuple[str, ...] = ()
    hung: float = DEFAULTS.hung  # as the manual defines it
    also_without_clients: bool = False

    def list_limits(self) -> dict[str, float]:
        """Returns the stated times, by their columns."""
        settings = DEFAULTS._replace(check=self.interval + self.timeout, hung=self.hung)
        return {column: limit for column in TABLE[self.row] if (limit := settings.time(self.row, column, is_marked=True)) < math.inf}

    def list_settings(self) -> list[str]:
        return [name for name in DEFAULTS._fields if any(name in cell.split() for cell in TABLE[self.row].values())]

    def list_late(self, times: dict[str, float]) -> list[str]:
        return [column for column, limit in self.list_limits().items() if times[column] > limit]


HISTORIES: dict[str, History] = {}


def row(lay_out: Callable[[World], Instance], **details: Any) -> Callable[..., None]:
    """Makes a function the history of the row that has its name."""
    return lambda script: HISTORIES.update({script.__name__: History(script.__name__, script, lay_out, **details)})


# --- Where the instances are. Each function returns the instance of the event -----------------------------------------------------


def one_instance(world: World, service: str = "web", check: str = "http") -> Instance:
    return Instance(fleet.add_site(world, "east", 5, 3).hosts[3], service, fleet.PORTS[service], check)


def three_instances(world: World, service: str = "web", check: str = "http") -> Instance:
    first = one_instance(world, service, check)
    first.is_primary = check == "role"
    for server in first.host.site.servers[1:]:
        Instance(server, service, first.port, check)
    return first


def in_two_other_sites(world: World) -> Instance:
    _, *others = (fleet.add_site(world, name, hosts, 1) for name, hosts in zip(fleet.SITES, (2, 1, 1), strict=True))
    return [Instance(other.hosts[0], "web", fleet.PORTS["web"], "http") for other in others][0]


def pods(world: World) -> Instance:
    east = fleet.add_site(world, "east", 5, 3)
    east.sources = [Kubernetes(world, east)]
    return east.sources[0].instances[0]


# --- The histories ----------------------------------------------------------------------------------------------------------------


async def wait_for_check(instance: Instance) -> None:
    """The worst moment for a fault is just after a check."""
    async def count_runs() -> list[bytes]:
        return re.findall(rb"\nroster_checks_runs_total.*", (await instance.host.ask("GET", "/metrics"))[1])

    before = await count_runs()
    while await count_runs() == before:
        await asyncio.sleep(0.1)
    await asyncio.sleep(0.01)


@row(three_instances)
async def planned(watch: Stopwatch) -> None:
    watch.lifetime = 10
    watch.start(section="OnPurpose")
    result = await watch.instance.host.roster("drain", watch.instance.id, "--connections")
    assert result.code == 0 and "warning" not in result.err, result
    watch.instance.change(state="ended")


@row(lambda world: three_instances(world, check=""))
async def ended(watch: Stopwatch) -> None:
    watch.start()
    watch.instance.change(state="ended")


async def hang(watch: Stopwatch) -> None:
    await wait_for_check(watch.instance)
    watch.start()
    watch.instance.change(state="hung")


@row(three_instances)
async def ill(watch: Stopwatch) -> None:
    await hang(watch)


@row(three_instances, features=("close-hung",), hung=2 * fleet.CHECK_TIMEOUT)
async def frozen(watch: Stopwatch) -> None:
    await hang(watch)


@row(lambda world: three_instances(world, "db", "role"), interval=1, timeout=2, also_without_clients=True)
async def role(watch: Stopwatch) -> None:
    """The clients follow a new primary. In the run without clients there is none, and `status` must say so."""
    async def tell_role(host: Host, *given: Any) -> Result:
        if host is watch.instance.host:
            has_checked.set()
        return await fleet.tell_role(host, *given)

    has_checked, watch.world.programs["role"] = asyncio.Event(), tell_role
    await has_checked.wait()
    watch.start(only_while_clients_fail=bool(watch.ways))
    watch.instance.change(is_primary=False)
    watch.world.instances[-1].change(is_primary=bool(watch.ways))


@row(three_instances)
async def lost(watch: Stopwatch) -> None:
    watch.start(watch.instance.host.node)
    watch.instance.host.power_off()


@row(three_instances)
async def unreachable(watch: Stopwatch) -> None:
    watch.start(watch.host.node)
    watch.world.set_rules([Rule([watch.host.name], [watch.instance.host.name], is_firewall=True, ports=[watch.instance.port])])


@row(three_instances)
async def coreless(watch: Stopwatch) -> None:
    """The time of `status` begins when the core is lost. That of the clients begins when an instance is then lost too."""
    watch.start()
    for server in watch.host.site.servers[:2]:
        server.is_paused = True
        server.agent.send(signal.SIGSTOP)
    await asyncio.sleep(DEFAULTS.time("returned", "virtual"))
    watch.begun |= dict.fromkeys(watch.ways, watch.world.now)
    watch.instance.host.power_off()


@row(in_two_other_sites)
async def site(watch: Stopwatch) -> None:
    watch.start(watch.instance.host.site.name)
    watch.instance.host.power_off()


@row(one_instance)
async def returned(watch: Stopwatch) -> None:
    """The clients' host gets its network back. Meanwhile, the service has moved to another host."""
    watch.world.set_rules(both_ways([watch.host], watch.world.hosts))
    successor = Instance(watch.host.site.servers[0], "web", watch.instance.port, "tcp")
    successor.apply()
    await fleet.persist(lambda: fleet.register(successor))
    watch.instance.change(state="ended")
    await asyncio.sleep(60)
    watch.start(watch.host.node, only_while_clients_fail=True)
    watch.world.set_rules([])


@row(one_instance)
async def down(watch: Stopwatch) -> None:
    watch.start(watch.instance.host.node)
    watch.instance.host.power_off()


@row(three_instances)
async def agent(watch: Stopwatch) -> None:
    watch.start(watch.host.node)
    watch.host.kill_agent()


@row(three_instances)
async def setup(watch: Stopwatch) -> None:
    watch.start()
    watch.instance.change(state="local")


@row(three_instances)
async def host(watch: Stopwatch) -> None:
    watch.start(watch.host.node)
    watch.host.free_bytes = 0
    watch.host.apply()


@row(pods)
async def source(watch: Stopwatch) -> None:
    watch.start(*(each.node for each in watch.instance.source.followers))
    watch.instance.source.set_state("silent")
    watch.instance.change(state="ended")


# --- Playing one ------------------------------------------------------------------------------------------------------------------


async def play(history: History, watch: Stopwatch) -> None:
    world = watch.world
    async with asyncio.timeout(SETUP_MAX):
        await fleet.start_sites(world)
        if len(world.sites) > 1:
            await fleet.persist(lambda: world.hosts[0].roster("sites", "failover", "web", "--to", ",".join(fleet.SITES)))
    await asyncio.sleep(CALM)
    watch.start_clients()
    await asyncio.sleep(2)
    assert max(watch.failed.values()) < 0, f"clients fail before the event: {watch.failed}"
    assert watch.ways_at_instance == set(watch.ways), f"only these clients use the instance: {watch.ways_at_instance}"
    async with asyncio.timeout(SETUP_MAX):
        await history.script(watch)
    await asyncio.sleep(max(history.list_limits()[column] for column in watch.columns) + AFTERWARDS)


def measure(history: History, program: str, seed: int = 1, **slower: int) -> dict[str, float]:
    """Returns the measured time of each column that states one. `slower` has factors for the agents' settings; that of `check` is for the interval."""
    interval = history.interval * slower.pop("check", 1)
    settings = DEFAULTS._replace(check=interval + history.timeout, **{name: getattr(DEFAULTS, name) * factor for name, factor in slower.items()})
    limits, times = history.list_limits(), {}
    fleets = {features: timed for features, ways in FLEETS.items() if (timed := [way for way in ways if way in limits])}
    if history.also_without_clients or not fleets:
        fleets[()] = []
    for features, ways in fleets.items():
        with tempfile.TemporaryDirectory(prefix="roster-", dir=find_folder()) as folder:
            world = World(Plan(seed, (), frozenset(features + history.features), settings, (), interval), Simulator(program, seed, folder))
            instance = history.lay_out(world)
            client_host, = world.sites[0].client_hosts = world.sites[0].hosts[-1:]
            watch = Stopwatch(client_host, instance, ways)
            with world.simulator.log:
                world.simulator.run(play(history, watch))
        times |= {column: max(watch.read(column), times.get(column, 0)) for column in watch.columns}
    return times
