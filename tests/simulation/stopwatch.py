"""Measures for how long clients fail after one event, and for how long `status` is silent. The clock starts at the event.

These clients have the worst luck that their column of docs/guarantees.md allows. They try every address that they are given,
and they go on using each DNS answer until its TTL is over.
"""

import asyncio
import contextlib
import math
from collections.abc import Awaitable, Callable

from clients import TIMEOUT, Peer, look_up, sleep_until_multiple
from outage_judge import Request, Status, explains
from simulator import Connection
from world import Host, Instance

TICK = 0.25  # seconds between two requests
DRAWS = 4  # new connections to the virtual address in each tick, because the kernel draws their instances
POOL = 24  # open connections


class Stopwatch:
    def __init__(self, host: Host, instance: Instance, ways: list[str]) -> None:
        """The clients run on the host, and use the service of the instance."""
        self.host, self.world, self.instance, self.ways = host, host.world, instance, ways
        self.columns = columns = [*ways, "status"]
        self.wants_primary = instance.check == "role"
        self.failed = dict.fromkeys(columns, -math.inf)  # the time of the last request that has failed, or of the last silent status
        self.served = dict.fromkeys(columns, -math.inf)
        self.begun: dict[str, float] = {}
        self.cached: dict[tuple[Peer, ...], float] = {}  # the DNS answers, and until when some client has each
        self.ways_at_instance: set[str] = set()  # It has served clients of these columns.
        self.lifetime = math.inf  # of an open connection

    def start_clients(self) -> None:
        for way, use in {"dns": self.use_dns, "virtual": self.use_virtual_address, "balancer": self.use_balancer}.items():
            if way in self.columns:
                self.repeat(use)
        for _ in range(POOL * ("connection" in self.columns)):
            self.world.simulator.spawn(self.use_open_connection())

    def start(self, *causes: str, section: str = "Wrong", only_while_clients_fail: bool = False) -> None:
        """The event is now. From now on, the status of each host must name the service, or a host or site among the causes."""
        async def read_status(host: Host) -> None:
            asked, overview = self.world.now, await host.read("/v1/roster/overview")
            is_over = only_while_clients_fail and all(self.failed[way] < asked - 2 * TICK for way in self.ways)
            self.note("status", asked, is_over or explains(Status(asked, host.name, overview), outage))

        self.begun = dict.fromkeys(self.columns, self.world.now)
        outage = Request(0, 0, self.host.name, "", self.instance.service, also_told_by=frozenset(causes), sections=(section,))
        self.repeat(lambda: asyncio.gather(*(read_status(host) for host in self.host.site.hosts if host.has_agent)))

    def read(self, column: str) -> float:
        """Returns the seconds until the tick after the last failure. That is 0 if nothing has failed, and infinity if it still fails."""
        begun, failed = self.begun[column], self.failed[column]
        if self.served[column] < max(failed, begun) + 1:
            return math.inf
        return failed + TICK - begun if failed >= begun else 0

    def note(self, column: str, at: float, is_good: bool) -> None:
        times = self.served if is_good else self.failed
        times[column] = max(times[column], at)

    def repeat(self, work: Callable[[], Awaitable[object]]) -> None:
        async def tick() -> None:
            self.world.simulator.loop.call_later(TICK - self.world.now % TICK, self.repeat, work)
            await work()
        self.world.simulator.spawn(tick())

    async def find_peers(self, kind: str) -> tuple[list[Peer], int]:
        with contextlib.suppress(ConnectionError, TimeoutError):
            async with asyncio.timeout(TICK):
                addresses, ttl = await look_up(self.host, f"{'primary.' * self.wants_primary}{self.instance.service}.{kind}")
                return [(address, self.instance.port) for address in addresses], ttl
        return [], 0

    def dial(self, peer: Peer) -> contextlib.closing[Connection]:
        return contextlib.closing(Connection.dial(self.world.simulator, self.host.name, address=peer[0], port=peer[1]))

    async def request(self, way: str, connection: Connection) -> None:
        """A request has failed if it has no good response within a tick. On an open connection, it fails for as long as it waits."""
        begun, is_good = self.world.now, False
        connection.send_request("GET", "/")
        with contextlib.suppress(ConnectionError):
            while way == "connection" or self.world.now < begun + TIMEOUT:
                try:
                    async with asyncio.timeout(TICK):
                        words, body = await connection.read_message()
                except TimeoutError:
                    self.note(way, self.world.now if way == "connection" else begun, False)
                else:
                    is_good = words[1] == "200" and (body.endswith(b"primary") or not self.wants_primary)
                    break
        self.note(way, begun, is_good)
        if is_good and connection.peer == (self.instance.host.address, self.instance.port):
            self.ways_at_instance.add(way)

    async def try_all(self, way: str, peers: list[Peer]) -> None:
        if not peers:
            self.note(way, self.world.now, False)
        with contextlib.ExitStack() as stack:
            await asyncio.gather(*(self.request(way, stack.enter_context(self.dial(peer))) for peer in peers))

    async def use_dns(self) -> None:
        peers, ttl = await self.find_peers("service")
        self.cached[tuple(peers)] = self.world.now + ttl + TICK / 2
        await asyncio.gather(*(self.try_all("dns", list(answer)) for answer, expires in self.cached.items() if self.world.now < expires))

    async def use_virtual_address(self) -> None:
        await self.try_all("virtual", (await self.find_peers("virtual"))[0] * DRAWS)

    async def use_balancer(self) -> None:
        await self.try_all("balancer", self.host.upstreams.get(self.instance.service, []))

    async def use_open_connection(self) -> None:
        (peer,), _ = await self.find_peers("virtual")
        while True:
            opened = self.world.now
            with self.dial(peer) as connection:
                while self.world.now < opened + self.lifetime:
                    await sleep_until_multiple(self.world, TICK)
                    await self.request("connection", connection)
                    if connection.error:
                        break
