"""Leases, drains and permits: each must last as long as was asked, whatever happens to clocks and masters meanwhile."""

import asyncio
import contextlib
import hashlib
import hmac
import json
import math
import struct
from collections.abc import Awaitable, Callable

import faults
import fleet
import truth
from clients import look_up
from outside import EPOCH
from simulator import Connection
from steps import Impossible, Turn, step
from world import Host, Instance

GROWTH_MAX = 30  # seconds, besides the time without a master
PERMIT = 10  # how long that of a restart lasts
IsInForce = Callable[[Host], Awaitable[bool | None]]  # None: the host does not say


def encode_name(name: str) -> bytes:
    return b"".join(bytes([len(label)]) + label.encode() for label in f"{name}.".split("."))


def encode_update(name: str, lasts: int, now: float) -> bytes:
    """Returns a signed DNS UPDATE that adds an address with a lease."""
    body = (encode_name("roster.internal") + struct.pack("!HH", 6, 1)
            + encode_name(f"{name}.roster.internal") + struct.pack("!HHIH4B", 1, 1, 0, 4, 192, 0, 2, 1)
            + struct.pack("!BHHIHHHI", 0, 41, 1232, 0, 8, 2, 4, lasts))
    key, signed = encode_name("lease"), encode_name("hmac-sha256") + int(now).to_bytes(6) + struct.pack("!H", 300)
    covered = struct.pack("!6H", 1, 5 << 11, 1, 0, 1, 1) + body + key + struct.pack("!HI", 255, 0) + signed + bytes(4)
    signature = signed + struct.pack("!H", 32) + hmac.digest(fleet.UPDATE_SECRET, covered, hashlib.sha256) + struct.pack("!3H", 1, 0, 0)
    return struct.pack("!6H", 1, 5 << 11, 1, 0, 1, 2) + body + key + struct.pack("!HHIH", 250, 255, 0, len(signature)) + signature


async def begin_lease(server: Host, name: str, lasts: int) -> IsInForce:
    async def is_in_force(host: Host) -> bool | None:
        with contextlib.suppress(ConnectionError, TimeoutError):
            async with asyncio.timeout(1):
                return bool((await look_up(host, name))[0])
        return None

    world = server.world
    with contextlib.closing(Connection.dial(world.simulator, server.name, address="127.0.0.1", port=8600, is_udp=True)) as resolver:
        resolver.send(encode_update(name, lasts, EPOCH + world.now + server.clock_error + server.site.clock_error))
        with contextlib.suppress(ConnectionError, TimeoutError):
            async with asyncio.timeout(5):
                await resolver.wait_for(lambda: resolver.buffer)
    if not resolver.buffer or resolver.buffer[3] & 15:
        raise Impossible
    return is_in_force


async def begin_drain(server: Host, instance: Instance, lasts: int) -> IsInForce | None:
    """Returns nothing if the command has failed. The drain may be in force all the same."""
    async def is_in_force(host: Host) -> bool | None:
        entries = await host.read(f"/v1/health/service/{instance.service}?stale") or []
        checks = [check["CheckID"] for entry in entries if entry["Service"]["ID"] == instance.id for check in entry["Checks"]]
        return any(check.startswith("_service_draining") for check in checks) if checks else None

    instance.change(is_drained=None)
    reply = await server.ask("PUT", f"/v1/roster/drain/{instance.id}?node={instance.host.node}&until={lasts}s")
    return is_in_force if reply and reply[0] == 200 else None


async def begin_site_drain(server: Host, lasts: int) -> IsInForce:
    async def is_in_force(host: Host) -> bool | None:
        known = await host.read("/v1/roster/sites")
        return known and any(site["Drain"] for site in known["Sites"])

    server.site.is_drained = None
    await server.roster("drain", "--site", "--force", "--until", f"{lasts}s", "--wait", "0s")
    return is_in_force


async def begin_permit(holder: Instance, other: Instance) -> IsInForce:
    """While one instance may restart, the other one must not."""
    async def is_granted(instance: Instance) -> bool | None:
        reply = await instance.host.ask("PUT", f"/v1/roster/restarts/{instance.id}")
        return json.loads(reply[1])["Granted"] if reply and reply[0] == 200 else None

    async def is_in_force(_: Host) -> bool | None:
        if granted := await is_granted(other):
            await other.host.ask("DELETE", f"/v1/roster/restarts/{other.id}")
        return None if granted is None else not granted

    if not await is_granted(holder):
        raise Impossible
    return is_in_force


async def measure(turn: Turn, what: str, lasts: int, begin: Awaitable[IsInForce | None], *hosts: Host) -> float:
    """Returns how long it has lasted, or infinity if that is unknown. `hosts` must work, as the servers must, for its end to show."""
    world, site, begun = turn.world, turn.site, turn.world.now
    is_in_force = await begin
    latest, was_seen = world.now + lasts + GROWTH_MAX, False
    while is_in_force and not site.restored and world.now < begun + lasts + 200:
        asked = world.now
        await asyncio.sleep(0.25 if world.now > begun + lasts - 2 else 1)
        observer = next((server for server in site.servers if truth.is_settled(server)), None)
        said = await is_in_force(observer) if observer else None
        if said is None or not all(map(truth.is_settled, [*site.servers, *hosts])):
            latest += world.now - asked
        was_seen |= bool(said)
        if said is False and not site.restored and (was_seen or latest < begun + lasts + GROWTH_MAX + 1):
            world.compare(f"whether the {what} of {lasts} s has ended early, after {world.now - begun:.1f} s", world.now < begun + lasts, False)
            return world.now - begun
        if said and world.now > latest:
            world.compare(f"the {what} of {lasts} s", f"it is in force after {world.now - begun:.1f} s", "it is over")
            break
    return math.inf


def choose_server(turn: Turn) -> Host:
    return turn.choose([server for server in turn.site.servers if truth.is_settled(server)])


@step()
async def lease(turn: Turn) -> None:
    server, lasts = choose_server(turn), round(turn.step.lasts or 30) + 30
    turn.tell(f"{server.name} grants a lease of {lasts} s")
    await measure(turn, "lease", lasts, begin_lease(server, f"host{turn.step.number}.leased", lasts))


@step()
async def drain_for_a_time(turn: Turn) -> None:
    server, lasts = choose_server(turn), round(turn.step.lasts or 30) + 5
    with turn.take([each for each in faults.programs(turn) if each.service == "web" and each.is_drained is False and not each.source]) as instance:
        turn.tell(f"somebody drains {instance.id} for {lasts} s")
        await measure(turn, "drain", lasts, begin_drain(server, instance, lasts), instance.host)
        await fleet.persist(lambda: instance.host.roster("undrain", instance.id))
        instance.change(is_drained=False)


# --- Scripted histories -----------------------------------------------------------------------------------------------------------

LASTS = 60
# The step of the clocks, and whether the master reboots. The permit is too short to show anything in a reboot.
EVENTS = {"nothing": (None, False), "the master's clock steps": ("master", False), "all clocks step": ("all", False),
          "the master boots with a wrong clock": ("master", True), "the master boots while all clocks step": ("all", True)}


async def measure_all(turn: Turn, event: str, seconds: int, delay: float = 3) -> dict[str, float]:
    """Begins one duration of each kind, and the event `delay` seconds later. With a negative delay, the event comes first."""
    async def disturb() -> None:
        await asyncio.sleep(max(delay, 0))
        stepping = site if clocks == "all" else master
        if clocks:
            await (faults.boot_with_step(turn, stepping, master, seconds) if reboots else faults.step_clock(turn, stepping, seconds))

    (clocks, reboots), site, world = EVENTS[event], turn.site, turn.world
    name = (await site.servers[0].read("/v1/roster/overview"))["Master"]
    master, = (server for server in site.servers if server.node == name)
    (web, *_), apis = ([each for each in world.instances if each.service == service and each.host.site is site] for service in ("web", "api"))
    disturbing = world.simulator.spawn(disturb())
    await asyncio.sleep(max(-delay, 0))
    begins = {"lease": (LASTS, begin_lease(master, "host.leased", LASTS)), "drain": (LASTS, begin_drain(master, web, LASTS))}
    if site.links:
        begins["drain of a site"] = LASTS, begin_site_drain(master, LASTS)
    if not reboots:
        begins["permit"] = PERMIT, begin_permit(*apis)
    with world.fault("site", None):
        lengths = await asyncio.gather(*(measure(turn, what, *begin) for what, begin in begins.items()))
    web.change(is_drained=False)
    site.is_drained = False
    await disturbing
    return dict(zip(begins, lengths))
