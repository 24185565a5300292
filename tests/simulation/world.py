"""The hosts, programs and network of a history, as they really are. truth.py draws conclusions from them."""

import asyncio
import contextlib
import dataclasses
import itertools
import json
import math
import pathlib
import random
import signal
from collections.abc import Awaitable, Callable, Iterable, Iterator
from typing import Any

from outage_judge import Comparison, Fault, History
from plan import Plan
from simulator import Connection, Process, Result, Simulator

DISK = 50 << 30  # free bytes of a healthy host
CORE_PORT, PEER_PORT = 2281, 2888
START_AGAIN = 75
DEPLOYED = ("web", "api")  # These services may have colours and a warm-up.
COLOURS = ("blue", "green")  # the tags by which services are split


class Site:
    def __init__(self, name: str, number: int) -> None:
        self.name, self.number = name, number
        self.hosts: list[Host] = []  # those that have an agent
        self.servers: list[Host] = []
        self.client_hosts: list[Host] = []
        self.sources: list[Any] = []  # of outside.py
        self.printer: Host | None = None  # a machine without an agent
        self.addresses = (f"10.0.{number}.{last}" for last in range(1, 255))
        self.clock_error = 0  # that all its hosts share
        self.clock_advanced = -math.inf  # when that clock has last stepped forward
        self.has_stand_by = False  # One of its servers may have no vote.
        self.core_changed = 0.0  # when something last happened to a server
        self.without_core: Fault | None = None
        self.halted_since = math.inf  # since when its core has certainly taken no write
        # Commands change these. None: the operator cannot know whether the last one has worked.
        self.links: dict[Site, bool | None] = {}
        self.rules: dict[str, bool | None] = {}  # of failover, by service
        self.has_changed_order = False  # of the rule for solo
        self.is_drained: bool | None = False
        self.drained_safely: list[Instance] = []  # These served when a drain began without a warning.
        self.drain_began = 0.0
        self.links_changed = 0.0
        self.split_followed: dict[str, float] = {}  # by service: when `roster split` has last succeeded
        self.restored: list[tuple[float, float]] = []  # the times in which a backup was restored
        self.taken_back: set[tuple[str, ...]] = set()  # the keys that were written after such a backup


class Host:
    def __init__(self, world: "World", site: Site, name: str) -> None:
        self.world, self.site, self.name = world, site, name
        self.node = name  # A clone has that of its original.
        self.folder = pathlib.Path(world.simulator.folder, name)
        self.folder.mkdir(mode=0o700)
        self.address = next(site.addresses)
        self.is_on, self.is_frozen, self.clock_error, self.free_bytes = True, False, 0, DISK
        self.names: dict[str, list[str]] = {}  # the addresses that its resolver answers with
        self.agent: Process | None = None
        self.is_paused = False  # its agent
        self.has_ended_itself = False  # its agent, without a reason
        self.has_left = False  # Its agent was stopped on purpose.
        self.has_had_core = False  # for certain, since its agent has started
        self.cut_off_since = math.inf  # from the core, perhaps
        self.is_member, self.token = False, ""
        self.joined_again = -math.inf  # when it last did so, with a new certificate
        self.is_revoked = False  # for certain
        self.is_taken = False  # by a step, so that no other one changes its power or its agent
        self.changed = self.recovered = world.now
        self.upstreams: dict[str, list[tuple[str, int]]] = {}  # of its balancer
        self.quiet_services: list[tuple[str, int, int]] = []  # They have no client and no fault: the name, the port and the listener of each.
        self.has_had_firewall = False  # a machine without an agent, against one of its checkers
        self.power_cuts = 0
        self.has_balancer = False  # that runs
        self.job_until = 0.0  # Until then, a job may keep all its services out on purpose.
        self.do_programs_fail = False  # those that its agent starts to reload or restart something
        world.hosts.append(self)
        self.apply()

    @property
    def is_up(self) -> bool:
        return self.is_on and not self.is_frozen

    @property
    def has_agent(self) -> bool:
        return self.is_up and self.agent is not None and not self.is_paused and self.is_member

    @property
    def instances(self) -> list["Instance"]:
        return [instance for instance in self.world.instances if instance.host is self]

    def apply(self) -> None:
        """Tells the simulator what has changed."""
        self.world.simulator.call("host", host=self.name, address=self.address, is_on=self.is_on, is_frozen=self.is_frozen,
                                  clock_error=self.clock_error + self.site.clock_error, free_bytes=self.free_bytes, names=self.names)
        for instance in self.instances:
            instance.apply()
        for _, port, listener in self.quiet_services:
            self.world.simulator.call("listen" if self.is_on else "close", id=listener, host=self.name, port=port, responses={"/": ""})

    def start_agent(self) -> None:
        self.has_left = self.has_had_core = False
        self.agent = Process(self.world.simulator, self.name, ["agent", "--config", str(self.folder / "roster.toml")], {},
                             lambda args, given: self.world.programs[args[1]](self, args[2:], given))
        self.agent.ended.add_done_callback(lambda ended, agent=self.agent: self.supervise(agent, ended.result()))

    def supervise(self, agent: Process, result: Result) -> None:
        """Starts the agent again, as its unit would."""
        if self.agent is not agent:
            return
        self.world.touch([self])
        if result.code == START_AGAIN:
            return self.start_agent()
        self.world.tell(f"the agent of {self.name} exits with {result.code} {result.err.strip()}")
        if self.node != self.name:  # The clone of a server refuses to start.
            return None
        if self.free_bytes and not self.has_ended_itself:
            self.has_ended_itself = True
            self.world.compare(f"the agent of {self.name}", f"it has ended: {result.err.strip()}", "nothing was wrong with its host")
        self.world.simulator.loop.call_later(2, lambda: self.agent is agent and self.start_agent())

    async def stop_agent(self, leaves: bool) -> None:
        """`systemctl stop` makes an agent leave, and `systemctl restart` does not."""
        agent, self.agent, self.has_left = self.agent, None, leaves
        self.world.touch([self])
        if agent is None:
            return
        if not leaves or not await self.ask("PUT", "/v1/agent/leave"):
            agent.send(signal.SIGTERM)
        if not (await asyncio.wait([agent.ended], timeout=30))[0]:
            self.world.compare(f"the agent of {self.name}", "it still runs after 30 s", "it was told to stop")
            agent.send(signal.SIGKILL)

    def kill_agent(self) -> None:
        if self.agent:
            self.agent.send(signal.SIGKILL)
        self.agent = None

    def power_off(self) -> None:
        self.is_on = False
        self.power_cuts += 1
        self.apply()
        self.kill_agent()
        for host, process in self.world.commands:
            if host is self:
                process.send(signal.SIGKILL)

    def power_on(self) -> None:
        self.is_on = True
        self.apply()
        self.start_agent()

    async def ask(self, method: str, path: str, body: str = "", timeout: float = 8) -> tuple[int, bytes] | None:
        """Sends a request to this host's agent. Returns the status and the body, or nothing."""
        with contextlib.closing(Connection.dial(self.world.simulator, self.name, path=str(self.folder / "http.sock"))) as connection:
            connection.send_request(method, path, body)
            try:
                async with asyncio.timeout(timeout):
                    words, reply = await connection.read_message()
            except (ConnectionError, TimeoutError):
                return None
        return int(words[1]), reply

    async def read(self, path: str) -> Any:
        """Returns the JSON of a route, or nothing."""
        reply = await self.ask("GET", path)
        return json.loads(reply[1]) if reply and reply[0] == 200 else None

    async def roster(self, *args: str, interrupt_after: float | None = None) -> Result:
        if not self.is_up:
            return Result(255, "", "the host does not answer")
        world, begun = self.world, self.world.now
        process = Process(world.simulator, self.name, list(args), {"ROSTER_HTTP_ADDR": f"unix:{self.folder}/http.sock"})
        world.commands.append((self, process))
        if interrupt_after is not None:
            world.simulator.loop.call_later(interrupt_after, process.send, signal.SIGINT)
        try:
            result = await process.wait()
        finally:
            process.send(signal.SIGKILL)
            world.commands.remove((self, process))
        said = " ".join((result.out + result.err).split())
        words = " ".join(word if len(word) < 50 else word[:8] + "…" for word in (word.replace(world.simulator.folder, "") for word in args))
        world.tell(f"{self.name}$ roster {words} → {result.code} after {world.now - begun:.1f} s: {said[:400]}", begun)
        return result


class Instance:
    """A program that serves HTTP. Its state is "serving", "ended", "hung", "failing" with status 503, or "local" if it listens only on loopback."""

    def __init__(self, host: Host, service: str, port: int, check: str = "", source: Any = None) -> None:
        self.host, self.service, self.port, self.source = host, service, port, source
        self.check = check  # "http", "tcp", "role", or none
        self.id = f"{service}-{host.node}"
        earlier = sum(each.service == service and each.host.site is host.site for each in host.world.instances)
        self.colour = COLOURS[earlier % 2] if service in DEPLOYED and host.world.has("colours") else ""
        self.state, self.is_primary = "serving", False
        self.is_stale = False  # It has been replaced as the primary, but tells its check that it still is.
        self.is_registered: bool | None = True  # None here and below: the operator cannot know
        self.is_drained: bool | None = False
        self.stopped_on_purpose: float | None = None  # since when
        self.is_taken = False  # by a step
        self.is_copy = False  # on a clone
        self.restarts = 0
        self.changed = host.world.now
        self.served: dict[Host, float] = {}  # when it has last served a client of each host, which Roster had sent since its last change
        self.left_out: dict[Host, list[float]] = {}  # when the name of its role lacked it on each host
        self.first_missed: dict[Host, float] = {}  # since when each host can know that its clients fail at it
        self.refused: dict[Host, float] = {}  # when it has last refused a client of each host
        self.states = [(-math.inf, self.state)]  # with the time at which each has begun
        self.changed_but_for_role = self.changed
        self.listener = host.world.simulator.add_receiver(lambda *_: None)
        host.world.instances.append(self)
        host.world.by_address[host.address, port] = self

    def apply(self) -> None:
        """Tells the simulator, and the source that lists it, what has changed."""
        if self.state == "ended" or not self.host.is_on:
            self.host.world.simulator.call("close", id=self.listener)
        else:
            status = "503 Failing" if self.state == "failing" else "200 OK"
            body = f"{self.service} {'primary' if self.is_primary else 'any'}"
            response = f"HTTP/1.1 {status}\r\nContent-Length: {len(body)}\r\n\r\n{body}"
            self.host.world.simulator.call("listen", id=self.listener, host=self.host.name, port=self.port, responses={"/": response},
                                           hangs=self.state == "hung", address="127.0.0.1" if self.state == "local" else "")
        if self.source:
            self.source.update()

    def has_been(self, states: set[str], begun: float, ended: float = math.inf) -> bool:
        """Whether it has had one of these states at some moment of this time."""
        return any(state in states and start <= ended and end >= begun for (start, state), (end, _) in itertools.pairwise([*self.states, (math.inf, "")]))

    def change(self, **values: Any) -> None:
        if "state" in values and "local" in (self.state, values["state"]):
            self.host.world.simulator.call("close", id=self.listener)
        vars(self).update(values, changed=self.host.world.now)
        self.states += [(self.changed, self.state)] * ("state" in values)
        if "is_primary" not in values:
            self.changed_but_for_role = self.changed
        self.host.world.tell(f"{self.id} on {self.host.name}: " + ", ".join(f"{name} = {value}" for name, value in values.items()))
        self.apply()


@dataclasses.dataclass(eq=False)
class Rule:
    """See simulator/network.hpp."""

    sources: list[str]
    targets: list[str]
    resets: bool = False
    share: float = 1.0
    is_firewall: bool = False
    ports: list[int] = dataclasses.field(default_factory=list)
    open_ports: list[int] = dataclasses.field(default_factory=list)


class World:
    def __init__(self, plan: Plan, simulator: Simulator) -> None:
        self.plan, self.simulator = plan, simulator
        self.chance = random.Random(plan.seed)
        self.history = History(plan.settings, gap=10)
        self.sites: list[Site] = []
        self.hosts: list[Host] = []
        self.instances: list[Instance] = []
        self.by_address: dict[tuple[str, int], Instance] = {}  # also by former addresses
        self.rules: list[Rule] = []
        self.rules_changed = -math.inf
        self.commands: list[tuple[Host, Process]] = []  # that run now
        self.programs: dict[str, Callable[[Host, list[str], str], Awaitable[Result]]] = {}  # that agents start, by their first argument
        self.steps: list[tuple[str, Fault]] = []  # the kind and the time of each step so far
        self.states: dict[tuple[str, Site | Host], float] = {}  # until when each has lasted
        self.story: list[tuple[float, str]] = []
        self.reached: set[str] = set()
        self.focus = random.Random(f"focus {plan.seed}").choice(("web", "api", "db" if self.has("primary") else "solo"))
        self.on_touch: Callable[[], None] = lambda: None

    @property
    def now(self) -> float:
        return self.simulator.now

    def has(self, feature: str) -> bool:
        return feature in self.plan.features

    def is_in_focus(self, thing: Host | Instance) -> bool:
        """Steps prefer one service and its hosts, so that their effects meet."""
        return any(instance.service == self.focus for instance in (thing.instances if isinstance(thing, Host) else [thing]))

    def tell(self, text: str, at: float | None = None) -> None:
        self.story.append((self.now if at is None else at, text))

    def facts(self) -> frozenset[str]:
        """The kinds of steps, and the noted states, that may still have an effect."""
        return frozenset([f"step:{kind}" for kind, time in self.steps if self.now < time.ended + 120]
                         + [state for (state, _), ended in self.states.items() if self.now < ended + 30])

    def note(self, state: str, where: Site | Host, is_so: bool) -> None:
        if is_so or (state, where) in self.states:
            self.states[state, where] = math.inf if is_so else min(self.states[state, where], self.now)

    def compare(self, what: str, said: object, truth: object, *facts: str) -> None:
        self.history.comparisons.append(Comparison(self.now, what, said, truth, self.facts().union(facts)))

    def touch(self, hosts: Iterable[Host], has_recovered: bool = True) -> None:
        """Notes that something has happened to these hosts, their agents or their network."""
        for host in hosts:
            host.changed = self.now
            if has_recovered:
                host.recovered = self.now
            if host in host.site.servers:
                host.site.core_changed = self.now
        self.on_touch()

    def set_rules(self, rules: list[Rule]) -> None:
        self.rules, self.rules_changed = rules, self.now
        self.simulator.call("rules", rules=[vars(rule) for rule in rules])

    @contextlib.contextmanager
    def fault(self, event: str, names: set[str] | None) -> Iterator[Fault]:
        """The fault does not end if the block is cancelled."""
        fault = Fault(event, self.now, names=names)
        self.history.faults.append(fault)
        yield fault
        fault.ended = self.now
