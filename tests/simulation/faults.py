"""The faults of programs, hosts, networks and outside servers."""

import asyncio
import contextlib
import re
import shutil
import signal
from collections.abc import Iterator, Sequence
from typing import Any

import fleet
import truth
from comparisons import compare_problem, list_voters
from outage_judge import ANY, Fault, Write
from outside import Consul, Source
from simulator import Result
from steps import Impossible, Turn, step
from world import CORE_PORT, DISK, PEER_PORT, Host, Instance, Rule, Site, World

DAY = 86400
CLONE_TIME = 6  # seconds until all hosts report a clone
RELOAD_TIME = 2.5  # An agent may take a shorter failure for a reload, or miss it between two checks.


def list_site_names(world: World) -> set[str]:
    """A problem with a link names a site, or the server that reports it."""
    return {name for site in world.sites if site.links for name in [site.name, *(server.node for server in site.servers)]}


def list_affected(hosts: Sequence[Host]) -> set[str]:
    """Returns what a true report may name while these hosts are in trouble."""
    names = {host.node for host in hosts} | {instance.service for host in hosts for instance in host.instances}
    for host in hosts:
        names |= {name for name, _, _ in host.quiet_services}
        names |= {"print", host.site.printer.node} if host.site.printer else set()  # The host may be its only checker.
        if host in host.site.servers:
            names |= {"core", *list_site_names(host.world)}
        # When a link is back, a server of the other site may report that it holds the instances which it suddenly misses.
        names |= {server.node for other in host.site.links if not truth.are_connected(host.site, other) for server in other.servers}
        for source in host.site.sources:
            if host in source.followers or any(instance.source is source for instance in host.instances):
                names |= source.names
    return names


@contextlib.contextmanager
def host_fault(world: World, hosts: Sequence[Host], event: str = "returned") -> Iterator[None]:
    """The block changes these hosts at once, and heals them at its end."""
    world.simulator.loop.call_soon(world.touch, hosts, False)
    with world.fault(event, list_affected(hosts)):
        yield
    world.touch(hosts)


def has_no_drain(host: Host) -> bool:
    """Revoking a host ends its drains."""
    return all(instance.is_drained is False for instance in host.instances)


def members(turn: Turn) -> list[Host]:
    return [host for host in turn.site.hosts if host.is_member]


# --- Programs ---------------------------------------------------------------------------------------------------------------------


def programs(turn: Turn) -> list[Instance]:
    return [instance for instance in turn.world.instances if instance.host.site is turn.site and instance.is_registered and not instance.is_copy]


def list_reported(instance: Instance) -> set[str]:
    return {instance.service} | (instance.source.names if instance.source else set())


async def change_program(turn: Turn, state: str, how: str, instances: list[Instance]) -> None:
    with turn.take(instances) as instance, turn.world.fault("returned", list_reported(instance)):
        turn.tell(f"{instance.id} {how}")
        instance.change(state=state)
        await turn.hold()
        instance.change(state="serving")


@step()
async def program_ends(turn: Turn) -> None:
    await change_program(turn, "ended", "ends", programs(turn))


@step()
async def program_hangs(turn: Turn) -> None:
    await change_program(turn, "hung", "hangs", programs(turn))


@step("close-hung")
async def program_pauses(turn: Turn) -> None:
    """As for a garbage collection: its check may fail, but `close_hung` must close nothing."""
    with turn.take(programs(turn)) as instance, turn.world.fault("returned", list_reported(instance)):
        turn.tell(f"{instance.id} pauses")
        instance.change(state="hung")
        await asyncio.sleep(turn.chance.uniform(0.5, 1) * turn.world.plan.settings.hung)
        instance.change(state="serving")


@step()
async def program_fails(turn: Turn) -> None:
    await change_program(turn, "failing", "answers with errors", programs(turn))


@step()
async def program_on_loopback(turn: Turn) -> None:
    await change_program(turn, "local", "listens only on loopback", [instance for instance in programs(turn) if not instance.source])


@step()
async def program_flaps(turn: Turn) -> None:
    async def flap() -> None:
        state = turn.choose(("ended", "failing"))
        counted: list[float] = []  # the times of the failures that the running agent must have counted
        while True:
            instance.change(state=state)
            lasts = turn.chance.uniform(1, 4)
            counted = [at for at in counted if at > instance.host.changed] + [turn.world.now] * (lasts > RELOAD_TIME)
            # Until the third failure, nothing shows that they are one fault.
            if len(counted) < 3:
                turn.world.history.faults.append(Fault("returned", turn.world.now, turn.world.now + lasts, list_reported(instance)))
            await asyncio.sleep(lasts)
            instance.change(state="serving")
            await asyncio.sleep(turn.chance.uniform(2, 6))

    with turn.take(programs(turn)) as instance, turn.world.fault("returned", list_reported(instance)):
        turn.tell(f"{instance.id} flaps")
        flapping = turn.world.simulator.spawn(flap())
        await turn.hold()
        flapping.cancel()
        instance.change(state="serving")


@step()
async def bad_release(turn: Turn) -> None:
    """All instances of a service fail together."""
    service, state = turn.choose(sorted({instance.service for instance in programs(turn)})), turn.choose(("ended", "failing"))
    instances = [instance for instance in programs(turn) if instance.service == service and not instance.is_taken]
    with contextlib.ExitStack() as stack, turn.world.fault("returned", list_reported(turn.choose(instances))):
        turn.tell(f"a release of {service} is broken")
        for instance in instances:
            stack.enter_context(turn.take([instance])).change(state=state)
        await turn.hold()
        for instance in instances:
            instance.change(state="serving")


@step("primary")
async def role_changes(turn: Turn) -> None:
    """A replica is promoted. The former primary learns of that at once, or only at the end."""
    databases = [instance for instance in programs(turn) if instance.check == "role"]
    promoted = turn.choose([instance for instance in databases if not instance.is_primary])
    with turn.world.fault("returned", {promoted.service}):
        turn.tell(f"{promoted.id} is promoted")
        promoted.change(is_primary=True)
        if turn.chance.random() < 0.5:
            await turn.hold()
        for instance in databases:
            instance.change(is_primary=instance is promoted)


@step("primary")
async def primary_lost(turn: Turn) -> None:
    """The primary's host loses power. A replica takes over, and the former primary comes back, at once or later as a replica."""
    databases = [instance for instance in programs(turn) if instance.check == "role"]
    promoted = turn.choose([instance for instance in databases if not instance.is_primary])
    with turn.take([instance.host for instance in databases if instance.is_primary and instance.host.is_member]) as host, host_fault(turn.world, [host]):
        turn.tell(f"{host.name} loses power, and {promoted.id} is promoted")
        host.power_off()
        for instance in databases:
            instance.change(is_primary=instance is promoted)
        await turn.hold()
        host.power_on()
    if turn.chance.random() < 0.5:
        await keep_stale(turn, next(instance for instance in databases if instance.host is host), promoted)


async def keep_stale(turn: Turn, former: Instance, successor: Instance) -> None:
    """For a while, the former primary tells its check that it has the role. That ends with any other fault, because it may then get the tag."""
    def is_only_fault() -> bool:
        others = sum(fault.ended > turn.begun - 30 for fault in turn.world.history.faults) - 2
        return others == 0 and truth.is_expected(successor, former.host) and turn.world.now > turn.begun + 10

    ends = turn.world.now + 30
    with turn.world.fault("returned", {former.service, former.host.node}):
        while is_only_fault() and turn.world.now < ends:
            former.is_stale = True
            await asyncio.sleep(0.1)
        former.is_stale = False


async def hold_failing_reloads(turn: Turn, host: Host) -> None:
    with turn.world.fault("source", {host.node, "job", *(instance.service for instance in host.instances)}):
        turn.tell(f"reloads fail on {host.name}")
        host.do_programs_fail = True
        await turn.hold()
        host.do_programs_fail = False
        turn.world.touch([host])
        await fleet.persist(lambda: host.roster("reload"))
        turn.world.touch([host])


@step("balancer")
async def reloads_fail(turn: Turn) -> None:
    """The commands with which a host's agent reloads and restarts programs fail."""
    await hold_failing_reloads(turn, turn.choose([host for host in turn.site.client_hosts if not host.do_programs_fail]))


# --- Hosts ------------------------------------------------------------------------------------------------------------------------


@step()
async def power_loss(turn: Turn) -> None:
    with turn.take(members(turn)) as host, host_fault(turn.world, [host]):
        turn.tell(f"{host.name} loses power")
        host.power_off()
        await turn.hold()
        host.power_on()


@step()
async def quick_reboot(turn: Turn) -> None:
    with turn.take(members(turn)) as host, host_fault(turn.world, [host]):
        turn.tell(f"{host.name} reboots")
        host.power_off()
        await asyncio.sleep(turn.chance.uniform(1, 6))
        host.power_on()


async def cut_power(turn: Turn, hosts: list[Host]) -> None:
    with contextlib.ExitStack() as stack, host_fault(turn.world, hosts):
        turn.tell(f"{' '.join(names_of(hosts))} lose power")
        for host in hosts:
            stack.enter_context(turn.take([host])).power_off()
        await turn.hold()
        for host in hosts:
            host.power_on()


@step()
async def many_lose_power(turn: Turn) -> None:
    """A rack, or the whole site."""
    free = [host for host in members(turn) if not host.is_taken]
    await cut_power(turn, turn.chance.sample(free, turn.choose([len(free), len(free) // 2 + 1])) if len(free) > 1 else turn.choose([]))


@step()
async def majority_lost(turn: Turn) -> None:
    """Most servers lose power, and then a program on another host ends."""
    async def end_program() -> None:
        await asyncio.sleep(turn.chance.uniform(0, 10))
        with contextlib.suppress(Impossible):
            await change_program(turn, "ended", "ends", [instance for instance in programs(turn) if instance.host.is_up])

    free = [host for host in turn.site.servers if host.is_member and not host.is_taken]
    servers = turn.chance.sample(free, min(len(free), len(turn.site.servers) // 2 + 1)) or turn.choose([])
    await asyncio.gather(cut_power(turn, servers), end_program())


@step()
async def freeze(turn: Turn) -> None:
    with turn.take(members(turn)) as host, host_fault(turn.world, [host]):
        turn.tell(f"{host.name} is frozen")
        host.is_frozen = True
        host.apply()
        await turn.hold()
        host.is_frozen = False
        host.apply()


@step()
async def agent_killed(turn: Turn) -> None:
    with turn.take(members(turn)) as host, host_fault(turn.world, [host]):
        turn.tell(f"the agent of {host.name} is killed")
        host.kill_agent()
        await turn.hold()
        host.start_agent()


@step()
async def agent_paused(turn: Turn) -> None:
    with turn.take(members(turn)) as host, host_fault(turn.world, [host]):
        turn.tell(f"the agent of {host.name} gets SIGSTOP")
        host.is_paused = True
        host.agent.send(signal.SIGSTOP)
        await turn.hold()
        host.is_paused = False
        host.agent.send(signal.SIGCONT)


@step()
async def agent_stopped(turn: Turn) -> None:
    with turn.take(members(turn)) as host, host_fault(turn.world, [host]):
        turn.tell(f"somebody stops the agent of {host.name}")
        await host.stop_agent(leaves=True)
        await turn.hold()
        host.start_agent()


async def fill_disks(turn: Turn, hosts: list[Host]) -> None:
    free_bytes = turn.choose((0, 24 << 20))
    with contextlib.ExitStack() as stack, host_fault(turn.world, hosts, "host"):
        turn.tell(f"{free_bytes >> 20} MiB of disk are left on {' '.join(names_of(hosts))}")
        for host in hosts:
            stack.enter_context(turn.take([host])).free_bytes = free_bytes
            host.apply()
        await turn.hold()
        for host in hosts:
            host.free_bytes = DISK
            host.apply()


@step()
async def disk_full(turn: Turn) -> None:
    await fill_disks(turn, [turn.choose([host for host in members(turn) if not host.is_taken])])


@step()
async def servers_full(turn: Turn) -> None:
    """Servers have the same data and the same disks, so they fill together."""
    await fill_disks(turn, [host for host in turn.site.servers if host.is_member and not host.is_taken] or turn.choose([]))


async def remove_server(host: Host) -> Result:
    """If the core no longer knows the server's name, the refusal to revoke it has its id."""
    console = fleet.find_console(host.site)
    await console.roster("servers", "remove", host.name, "--yes")
    result = await console.roster("members", "revoke", host.name)
    if advice := re.search(r"'roster servers remove (\w+)'", result.err):
        await console.roster("servers", "remove", advice[1], "--yes")
    return result


async def wait_for_vote(host: Host) -> None:
    """A new server has none until it has caught up, so the core cannot count on it yet."""
    host.site.has_stand_by = True
    while not (overview := await host.read("/v1/roster/overview")) or host.name not in list_voters(overview):
        await asyncio.sleep(0.5)
    host.site.has_stand_by = False


@step()
async def disk_lost(turn: Turn) -> None:
    """The host comes back empty, and is treated as the manual says."""
    site, world = turn.site, turn.world
    may_lose_server = len(site.servers) > 1 and not site.has_stand_by and all(server.is_member for server in site.servers)
    hosts = [host for host in members(turn) if may_lose_server or host not in site.servers]
    with turn.take([host for host in hosts if has_no_drain(host)]) as host, host_fault(world, [host]):
        turn.tell(f"{host.name} loses its disk")
        host.power_off()
        host.is_member = False
        world.history.writes.append(Write((site.name, "vote", host.name), ANY, world.now))
        await turn.hold()
        shutil.rmtree(host.folder / "data")
        (host.folder / "token").unlink(missing_ok=True)
        host.power_on()
        if world.has("invited") and host in site.servers:
            await fleet.remove(lambda: remove_server(host))
        elif host not in site.servers:
            await fleet.remove(lambda: fleet.find_console(site).roster("members", "revoke", host.name))
        await fleet.join(host)
        if host in site.servers:
            await wait_for_vote(host)
        for instance in host.instances:
            if instance.check == "tcp" and not instance.source and instance.is_registered:
                await fleet.persist(lambda: fleet.register(instance))


@step()
async def clone(turn: Turn) -> None:
    """A copy of a running host starts at another address. It would rightly replace an original that it never finds alive, so it is switched off then."""
    original, world = turn.choose(list(filter(truth.is_settled, members(turn)))), turn.world
    copy = Host(world, turn.site, f"copy{turn.step.number}")
    turn.tell(f"{copy.name} is a clone of {original.name}")
    copy.node = original.node
    shutil.copytree(original.folder, copy.folder, dirs_exist_ok=True, symlinks=True, ignore=shutil.ignore_patterns("*.sock"))
    (copy.folder / "roster.toml").write_text((original.folder / "roster.toml").read_text().replace(f"{original.folder}/", f"{copy.folder}/"))
    for instance in original.instances:
        if instance.is_registered and not instance.source:
            Instance(copy, instance.service, instance.port, instance.check).is_copy = True
    with world.fault("returned", {original.node}):
        copy.power_on()
        for _ in range(CLONE_TIME * 5):
            await asyncio.sleep(0.2)
            if not truth.is_settled(original):
                break
        else:
            if original not in turn.site.servers:  # The clone of a server refuses to start.
                await asyncio.gather(compare_problem(original, "host_cloned"), compare_problem(copy, "node_name_taken"))
        if truth.is_settled(original) or (copy.folder / "data/clone").exists():
            await turn.hold()
        copy.power_off()


async def step_clock(turn: Turn, stepping: Host | Site, seconds: int) -> None:
    """Only a host whose clock steps alone is wrong. A server needs the other hosts to find that out, so any may be named if they are in trouble."""
    site, world = turn.site, turn.world
    wrong = set() if stepping is site else {stepping.node}
    with world.fault("host", {host.node for host in site.hosts} if stepping is site or stepping in site.servers else wrong) as fault:
        turn.tell(f"the clock of {stepping.name} steps by {seconds} s")
        for change in (seconds, -seconds):
            stepping.clock_error += change
            if stepping is site and change > 0:
                site.clock_advanced = world.now
            for host in world.hosts:
                host.apply()
            if change == seconds:
                await turn.hold()
    await asyncio.sleep(world.plan.settings.time("host", "status"))
    is_calm = truth.find_recovery(*site.hosts) < turn.begun and all(map(truth.has_core, site.hosts)) and not turn.overlaps_its_kind()
    fault.names = wrong if is_calm else fault.names


@step()
async def clock_steps(turn: Turn) -> None:
    stepping = turn.choose(members(turn)) if len(turn.site.hosts) > 1 and turn.chance.random() < 0.7 else turn.site
    await step_clock(turn, stepping, turn.choose((-DAY, -3600, -90, -5, 5, 90, 3600, DAY)))


async def boot_with_step(turn: Turn, stepping: Host | Site, host: Host, seconds: int) -> None:
    """The clock steps while the host is off."""
    with host_fault(turn.world, [host]):
        turn.tell(f"{host.name} reboots")
        host.power_off()
        is_stepping = turn.world.simulator.spawn(step_clock(turn, stepping, seconds))
        await asyncio.sleep(2)
        host.power_on()
    await is_stepping


@step()
async def boot_with_wrong_clock(turn: Turn) -> None:
    with turn.take(members(turn)) as host:
        stepping = host if len(turn.site.hosts) > 1 and turn.chance.random() < 0.7 else turn.site
        await boot_with_step(turn, stepping, host, turn.choose((-DAY, DAY)))


@step()
async def new_address(turn: Turn) -> None:
    """By the manual, a server can follow only if it is not alone, and if another one has not moved."""
    site, world = turn.site, turn.world
    may_move_server = len(site.servers) > 1 and world.has("invited") and not any(kind == "new_address" for kind, _ in world.steps[:-1])
    with turn.take([host for host in members(turn) if may_move_server or host not in site.servers]) as host, host_fault(world, [host]):
        host.address = next(site.addresses)
        turn.tell(f"{host.name} gets the address {host.address}")
        world.by_address.update({(host.address, instance.port): instance for instance in host.instances})
        host.apply()
        await asyncio.sleep(10)


# --- Networks ---------------------------------------------------------------------------------------------------------------------


def names_of(hosts: Sequence[Host]) -> list[str]:
    return [host.name for host in hosts]


def both_ways(one: Sequence[Host], other: Sequence[Host], **how: Any) -> list[Rule]:
    return [Rule(names_of(one), names_of(other), **how), Rule(names_of(other), names_of(one), **how)]


async def hold_rules(turn: Turn, rules: list[Rule]) -> None:
    world = turn.world
    world.set_rules(world.rules + rules)
    await turn.hold()
    world.set_rules([rule for rule in world.rules if rule not in rules])


async def disturb(turn: Turn, rules: list[Rule], hosts: Sequence[Host]) -> None:
    """Any host may be reported, because each reports those that it cannot reach."""
    with host_fault(turn.world, hosts), turn.world.fault("site", None):
        await hold_rules(turn, rules)


def choose_pair(turn: Turn) -> tuple[Host, Host]:
    one = turn.choose(turn.site.hosts)
    return one, turn.choose([host for host in turn.site.hosts if host is not one])


@step()
async def partition(turn: Turn) -> None:
    choose_pair(turn)
    hosts = turn.chance.sample(turn.site.hosts, turn.chance.randint(1, len(turn.site.hosts) // 2))
    turn.tell(f"{' '.join(names_of(hosts))} are cut off from all others")
    await disturb(turn, both_ways(hosts, [host for host in turn.world.hosts if host not in hosts]), hosts)


@step()
async def link_cut(turn: Turn) -> None:
    one, other = choose_pair(turn)
    turn.tell(f"the link between {one.name} and {other.name} is cut")
    await disturb(turn, both_ways([one], [other]), [one, other])


@step()
async def one_direction(turn: Turn) -> None:
    one, other = choose_pair(turn)
    others = turn.choose([[other], [host for host in turn.world.hosts if host is not one]])
    senders, receivers = turn.choose([([one], others), (others, [one])])
    turn.tell(f"packets from {' '.join(names_of(senders))} to {' '.join(names_of(receivers))} are dropped")
    await disturb(turn, [Rule(names_of(senders), names_of(receivers))], [one, *others[:len(others) == 1]])


@step()
async def packet_loss(turn: Turn) -> None:
    host, share = turn.choose(turn.site.hosts), turn.choose((0.05, 0.3))
    turn.tell(f"{host.name} loses {share:.0%} of its packets")
    await disturb(turn, both_ways([host], turn.world.hosts, share=share), [host])


@step()
async def resets(turn: Turn) -> None:
    """A firewall or a NAT resets some of a host's connections."""
    host = turn.choose(turn.site.hosts)
    turn.tell(f"connections of {host.name} are reset now and then")
    await disturb(turn, both_ways([host], turn.world.hosts, share=0.1, resets=True), [host])


async def block_port(turn: Turn, instance: Instance, clients: list[Host], does_reset: bool) -> None:
    world = turn.world
    turn.tell(f"a firewall {'resets' if does_reset else 'drops'} connections from {' '.join(names_of(clients))} to {instance.id}")
    with world.fault("unreachable", {instance.service, instance.host.node, *(host.node for host in clients)}):
        instance.changed = world.now
        await hold_rules(turn, [Rule(names_of(clients), [instance.host.name], resets=does_reset, is_firewall=True, ports=[instance.port])])
        instance.changed = world.now


@step()
async def port_blocked(turn: Turn) -> None:
    await block_port(turn, turn.choose(programs(turn)), turn.choose([turn.world.hosts, [turn.choose(turn.site.client_hosts)]]), turn.choose((False, True)))


@step("external")
async def printer_loses_power(turn: Turn) -> None:
    with turn.take([turn.site.printer]) as printer, host_fault(turn.world, [printer]):
        turn.tell(f"{printer.name} loses power")
        printer.power_off()
        await turn.hold()
        printer.is_on = True
        printer.apply()


@step("external")
async def printer_blocks_checker(turn: Turn) -> None:
    checker = turn.choose(turn.site.servers)
    with turn.take([turn.site.printer]) as printer, turn.world.fault("returned", {"print", printer.node, checker.node}):
        turn.tell(f"a firewall drops connections from {checker.name} to {printer.name}")
        printer.has_had_firewall = True
        await hold_rules(turn, [Rule([checker.name], [printer.name], is_firewall=True)])


async def open_few_ports(turn: Turn, hosts: list[Host], ports: list[int]) -> None:
    turn.tell(f"a firewall in front of {' '.join(names_of(hosts))} opens only the ports {ports}")
    others = [host for host in turn.world.hosts if host not in hosts]
    await disturb(turn, [Rule(names_of(others), names_of(hosts), is_firewall=True, open_ports=ports)], hosts)


@step()
async def few_ports_open(turn: Turn) -> None:
    await open_few_ports(turn, [turn.choose(turn.site.hosts)], turn.chance.sample([CORE_PORT, PEER_PORT, *fleet.PORTS.values()], turn.chance.randint(1, 4)))


# --- Container engines, Kubernetes and Consul -------------------------------------------------------------------------------------


async def change_source(turn: Turn, state: str, kind: type = Source) -> None:
    world = turn.world
    source = turn.choose([source for site in world.sites for source in site.sources if not source.state and isinstance(source, kind)])
    with world.fault("source", source.names | {host.node for host in source.followers}):
        turn.tell(f"{source.name} is {state}")
        source.set_state(state)
        await turn.hold()
        source.set_state("")
        for instance in source.instances:
            instance.changed = world.now


@step("containers", "kubernetes", "consul")
async def source_away(turn: Turn) -> None:
    await change_source(turn, turn.choose(("stopped", "silent")))


@step("containers", "kubernetes", "consul")
async def source_late(turn: Turn) -> None:
    await change_source(turn, "late")


@step("containers", "kubernetes", "consul")
async def source_empty(turn: Turn) -> None:
    await change_source(turn, "empty")


@step("consul")
async def consul_refuses(turn: Turn) -> None:
    await change_source(turn, "refusing", Consul)
