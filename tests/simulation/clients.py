"""Programs that use Roster all the time: clients of services, owners of locks, and an operator who reads `status`."""

import asyncio
import contextlib
import itertools
import json
import math
import socket

import truth
from outage_judge import NO_ADDRESS, Ownership, Request, Status
from outside import Consul
from simulator import Connection
from world import Host, Site, World

TIMEOUT = 1.9  # of a request. A client makes one each second, unless it still waits.
LOCK_TTL = 10
BRIDGE_TIME = 40  # A writer that Consul refuses makes way after 30 s.
Peer = tuple[str, int]


async def sleep_until_multiple(world: World, seconds: float) -> None:
    """Tasks that wake together need fewer exchanges with the simulator."""
    await asyncio.sleep((world.now // seconds + 1) * seconds - world.now)


async def look_up(host: Host, name: str) -> tuple[list[str], int]:
    """Returns the addresses in the answer of the host's agent, and their TTL."""
    labels = f"{name}.roster.internal.".split(".")
    query = b"\0\1\0\0\0\1\0\0\0\0\0\0" + b"".join(bytes([len(label)]) + label.encode() for label in labels) + b"\0\1\0\1"
    with contextlib.closing(Connection.dial(host.world.simulator, host.name, address="127.0.0.1", port=8600, is_udp=True)) as resolver:
        resolver.send(query)
        await resolver.wait_for(lambda: resolver.buffer)
    answer = resolver.buffer
    records = [answer[len(query) + 16 * place:] for place in range(answer[7])]  # Their names are pointers of two octets.
    return sorted(socket.inet_ntoa(record[12:16]) for record in records), int.from_bytes(records[0][6:10]) if records else 0


class Client:
    """Uses one service in one of the ways of docs/guarantees.md. It never tries a request again."""

    def __init__(self, host: Host, way: str, service: str, port: int, wants_primary: bool = False) -> None:
        self.host, self.way, self.service, self.port, self.wants_primary = host, way, service, port, wants_primary
        self.addresses: list[str] = []
        self.expires, self.turns = 0.0, itertools.count()
        self.connection: Connection | None = None
        self.source = ""  # the host's address when the connection was made
        self.is_waiting = False  # for a response on the open connection

    async def run(self) -> None:
        world, host = self.host.world, self.host
        while True:
            await sleep_until_multiple(world, 1)
            if not host.is_on or not host.is_member:  # The program starts again afterwards.
                self.expires = 0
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
            if error and host.is_up:
                failed = request._replace(ended=world.now, error=f"{peer[0]}: {error}" if peer else error)
                failed = truth.explain(failed, host, peer)
                world.history.requests.append(failed._replace(event="moved") if self.connection and self.source != host.address else failed)
            elif not error and peer in world.by_address:
                world.by_address[peer].served[host] = world.now
            if self.way != "connection" or (self.connection and self.connection.error):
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
            self.source = self.host.address
        if not self.is_waiting:
            self.connection.send_request("GET", "/")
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
            self.addresses, ttl = await look_up(self.host, f"{'primary.' * self.wants_primary}{self.service}.{kind}")
            self.expires = world.now + (ttl - 0.1 if self.way == "dns" or not self.addresses else math.inf)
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


async def read_status(host: Host) -> None:
    world, settings = host.world, host.world.plan.settings
    primaries = [instance for instance in world.instances if instance.is_primary and instance.host.site is host.site
                 and truth.is_expected(instance, host) and truth.is_settled(instance.host) and world.now > instance.changed + settings.time("role", "status")]
    overview = await host.read("/v1/roster/overview")
    if not truth.is_settled(host):
        return
    two = frozenset(instance.service for instance in primaries if len(primaries) > 1 and all(each.changed < world.now - 1 for each in primaries))
    world.history.statuses.append(Status(world.now, host.name, overview, False, two, host.site.name, world.facts()))
    for section in ("Wrong", "Soon", "Notices", "OnPurpose"):
        for line in overview[section] if overview else []:
            world.reached.update(f"problem {line[key]}" for key in ("Problem", "Finding") if line.get(key))


async def compare_answer(host: Host, service: str) -> None:
    """Once all is at rest, an answer has the instances of its site that Roster can know to live, and none that it can know to be gone."""
    world = host.world
    instances = [instance for instance in world.instances if instance.service == service]
    try:
        async with asyncio.timeout(5):
            addresses, _ = await look_up(host, f"{'primary.' * (instances[0].check == 'role')}{service}.service")
    except (ConnectionError, TimeoutError):
        addresses = ["no answer"]
    if not truth.is_at_rest(instances, host):
        return
    expected = {instance.host.address for instance in instances
                if instance.host.site is host.site and truth.is_expected(instance, host) and host.site.is_drained is False}
    if service == "solo" and host.site.rules.get(service, False) is not False:  # Its rule may prefer another site.
        expected = set()
    allowed = {address for address in addresses if truth.may_be_answered(world.by_address.get((address, instances[0].port)), address, host)}
    surplus = [world.by_address.get((address, instances[0].port)) for address in addresses if address not in allowed]
    has_trouble = any(fault.names != set() for fault in world.history.faults)
    facts = ["has target" if surplus else "no target", *["has source"] * bool(instances[0].source),
             *["deregistered"] * any(instance and instance.is_registered is False and has_trouble for instance in surplus),
             *["no core"] * any(instance and instance.host.has_agent and not truth.is_published(instance) for instance in surplus)]
    world.compare(f"the answer for {service} on {host.name}", addresses, sorted(expected | allowed), *facts)


async def compare_answers(host: Host) -> None:
    services = dict.fromkeys(instance.service for instance in host.world.instances if instance.host.site is host.site)
    await asyncio.gather(*(compare_answer(host, service) for service in services))


async def compare_voters(site: Site) -> None:
    """Three or five servers that work and reach each other all vote."""
    world, overview = site.servers[0].world, await site.servers[0].read("/v1/roster/overview")
    if overview and all(map(truth.is_settled, site.servers)) and "servers apart" not in world.facts():
        voters = sorted(server["Node"] for server in overview["Core"]["Servers"] if server["Role"] == "voter")
        world.compare(f"the voters of {site.name}", voters, [server.name for server in site.servers])


def compare_exports(consul: Consul) -> None:
    """The bridge keeps Consul's copies of our instances true, as long as one of its agents may write."""
    world, site = consul.world, consul.host.site
    instances = [instance for instance in world.instances if instance.service == "web" and instance.host.site is site]
    may_write = consul.state == "" or (consul.state == "refusing" and len(consul.followers) > 1)
    is_whole = all(map(truth.is_settled, consul.followers + [each.host for each in instances])) and not world.rules and site.is_drained is False
    if may_write and is_whole and world.now > consul.changed + BRIDGE_TIME and truth.is_at_rest(instances, consul.followers[0]):
        expected = sorted(instance.id for instance in instances if truth.is_expected(instance, consul.followers[0]))
        unsure = {instance.id for instance in instances if instance.is_drained is None}
        world.compare("the passing copies of web in Consul", sorted(set(consul.list_passing("web")) - unsure), expected)


async def watch_status(world: World, site: Site) -> None:
    """Asks one host for its status and its answers every four seconds. While clients fail, it asks up to five for their status."""
    for turn in itertools.count():
        await sleep_until_multiple(world, 4)
        hosts = [host for host in site.hosts if truth.is_settled(host)]
        do_clients_fail = any(request.site == site.name and request.ended > world.now - world.history.gap for request in world.history.requests[-30:])
        for source in site.sources:
            if isinstance(source, Consul):
                compare_exports(source)
        if hosts:
            world.simulator.spawn(compare_answers(hosts[turn % len(hosts)]))
            await asyncio.gather(*map(read_status, hosts[:2] + hosts[2:][-3:] if do_clients_fail else [hosts[turn % len(hosts)]]))
