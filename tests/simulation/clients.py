"""Programs that use Roster all the time: clients of services, and owners of locks."""

import asyncio
import contextlib
import itertools
import json
import math
import socket

import truth
from outage_judge import NO_ADDRESS, Ownership, Request
from simulator import RESET, Connection
from world import Host, World

TIMEOUT = 1.9  # of a request. A client makes one each second, unless it still waits.
POOL_LIFETIMES = (20, math.inf, math.inf)  # A pool replaces a connection that is older, when it is idle.
LOCK_TTL = 10
RETRANSMISSION_PAUSE_MAX = 120
Peer = tuple[str, int]


async def sleep_until_multiple(world: World, seconds: float) -> None:
    """Tasks that wake together need fewer exchanges with the simulator."""
    await asyncio.sleep((world.now // seconds + 1) * seconds - world.now)


async def look_up(host: Host, name: str) -> tuple[list[str], int]:
    """Returns the addresses in the answer of the host's agent, and its TTL. That of an empty answer is the last field of the SOA record."""
    labels = f"{name}.roster.internal.".split(".")
    query = b"\0\1\0\0\0\1\0\0\0\0\0\0" + b"".join(bytes([len(label)]) + label.encode() for label in labels) + b"\0\1\0\1"
    with contextlib.closing(Connection.dial(host.world.simulator, host.name, address="127.0.0.1", port=8600, is_udp=True)) as resolver:
        resolver.send(query)
        await resolver.wait_for(lambda: resolver.buffer)
    answer = resolver.buffer
    records = [answer[len(query) + 16 * place:] for place in range(answer[7])]  # Their names are pointers of two octets.
    ttl = records[0][6:10] if records else answer[-4:] if answer[9] else b""
    return sorted(socket.inet_ntoa(record[12:16]) for record in records), int.from_bytes(ttl)


class Client:
    """Uses one service in one of the ways of docs/guarantees.md. It never tries a request again."""

    def __init__(self, host: Host, way: str, service: str, port: int, wants_primary: bool = False) -> None:
        self.host, self.way, self.service, self.port, self.wants_primary = host, way, service, port, wants_primary
        self.addresses: list[str] = []
        self.expires, self.turns = 0.0, itertools.count()
        self.connection: Connection | None = None
        self.lifetime = host.world.chance.choice(POOL_LIFETIMES)
        self.opened, self.source = 0.0, ""  # when the connection was made, and the host's address then
        self.is_waiting = False  # for a response on the open connection
        self.sent, self.agent_at_request = 0.0, host.agent  # when the last request was sent, and the agent that ran then
        self.blocked = 0.0  # when a request has last failed because the network was cut

    async def run(self) -> None:
        world, host = self.host.world, self.host
        power_cuts = host.power_cuts
        while True:
            await sleep_until_multiple(world, 1)
            if power_cuts != host.power_cuts or not host.is_member:  # The program starts again afterwards.
                self.expires, power_cuts = 0, host.power_cuts
                self.hang_up()
            if not host.is_up or not host.is_member:
                continue
            request = Request(world.now, world.now, host.name, self.way, self.service)
            try:
                async with asyncio.timeout(TIMEOUT):
                    error = await self.use()
            except TimeoutError:
                error = "timed out"
            except ConnectionError as failure:
                error = str(failure)
            peer = self.connection.peer if self.connection else None
            instance = world.by_address.get(peer)
            if instance and self.opened >= request.begun and truth.must_be_spared(instance, host, self.way, self.opened):
                world.compare(f"a new connection of {host.name} by {self.way}", f"it went to {instance.id}", "that has 0 %", f"way:{self.way}")
            if error and host.is_up:
                failed = request._replace(ended=world.now, error=f"{peer[0]}: {error}" if peer else error)
                failed = truth.explain(failed, host, peer)
                if self.is_waiting and self.agent_at_request is not host.agent:
                    failed = failed._replace(facts=failed.facts | {"waits since before its agent started"})
                if instance and instance.host.is_up and not truth.reaches(host, instance.host, instance.port):
                    self.blocked = world.now
                elif self.is_waiting and self.blocked > max(self.sent, world.now - RETRANSMISSION_PAUSE_MAX):
                    failed = failed._replace(facts=failed.facts | {"waits since before the network returned"})
                world.history.requests.append(failed._replace(event="moved") if self.connection and self.source != host.address else failed)
                world.reached.add(f"{failed.event} by {self.way}")
                has_moved = instance and peer and instance.host.address != peer[0]
                if error == RESET and not has_moved and not truth.may_be_reset(instance, host, self.opened):
                    world.compare(f"the connection of {host.name} to {self.service} at {peer[0]}", "it was closed", "it works")
            elif not error and instance and self.way != "kept" and self.opened >= max(instance.changed, instance.host.changed):
                for known in [instance, *truth.list_reserves(instance, host)]:
                    known.served[host] = world.now
            if self.way != "connection" or (self.connection and self.connection.error) or (not error and world.now > self.opened + self.lifetime):
                self.hang_up()

    def hang_up(self) -> None:
        if self.connection:
            self.connection.close()
        self.connection, self.is_waiting = None, False

    async def use(self) -> str:
        if not self.connection:
            if not (peers := await self.find_peers()):
                return NO_ADDRESS
            address, port = peers[next(self.turns) % len(peers)]
            self.connection = Connection.dial(self.host.world.simulator, self.host.name, address=address, port=port)
            self.opened, self.source = self.host.world.now, self.host.address
        if not self.is_waiting:
            self.connection.send_request("GET", "/")
            self.sent, self.agent_at_request = self.host.world.now, self.host.agent
        self.is_waiting = True
        words, body = await self.connection.read_message()
        self.is_waiting = False
        service, role = body.decode().split()
        if words[1] != "200":
            return f"status {words[1]}"
        return f"it is {service}" if service != self.service else "it is no primary" if self.wants_primary and role != "primary" else ""

    async def find_peers(self) -> list[Peer]:
        if self.way == "balancer":
            return self.host.upstreams.get(self.service, [])
        world = self.host.world
        if world.now >= self.expires:
            kind = "virtual" if self.way in ("virtual", "connection") else "service"
            before = self.addresses
            self.addresses, ttl = await look_up(self.host, f"{'primary.' * self.wants_primary}{self.service}.{kind}")
            for instance in world.instances if self.wants_primary and kind == "service" else []:
                # A host that has not recovered yet may only have found the instance silent, or may not have seen the role begin.
                was_taken_out = truth.has_core(self.host) and instance.host.address in before and truth.reaches(self.host, instance.host, instance.port)
                knows_role = instance.host is self.host or truth.is_settled(self.host) or was_taken_out
                if instance.service == self.service and instance.host.address not in self.addresses and knows_role:
                    instance.left_out.setdefault(self.host, []).append(world.now)
            self.expires = world.now + (0 if not self.addresses else ttl - 0.1 if self.way == "dns" else math.inf)
        return [(address, self.port) for address in self.addresses]


async def contend_for_lock(host: Host) -> None:
    """Takes a lock of Consul's API again and again. Its session depends only on renewals, so the owner knows how long it is safe."""
    world = host.world
    while True:
        await asyncio.sleep(world.chance.uniform(0.5, 3))
        renewed = world.now
        created = host.is_up and host.is_member and await host.ask("PUT", "/v1/session/create", json.dumps(
            {"TTL": f"{LOCK_TTL}s", "LockDelay": "0s", "Checks": []}))
        if not created or created[0] != 200:
            continue
        session = json.loads(created[1])["ID"]
        acquired = await host.ask("PUT", f"/v1/kv/lock?acquire={session}")
        if acquired and acquired[1].strip() == b"true":
            world.reached.add("a lock was taken")
            begun = world.now
            for _ in range(world.chance.randint(1, 8)):
                await asyncio.sleep(3)
                asked = world.now
                if (await host.ask("PUT", f"/v1/session/renew/{session}") or [0])[0] == 200 and asked < renewed + LOCK_TTL:
                    renewed = asked
            ended = min(world.now, renewed + LOCK_TTL)
            if not any(start < ended and begun < end for start, end in host.site.restored):  # That frees all locks.
                world.history.ownerships.append(Ownership(begun, ended, f"the lock of {host.site.name}", host.name))
        await host.ask("PUT", f"/v1/session/destroy/{session}")
