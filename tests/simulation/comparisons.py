"""Reads `status`, answers and copies all the time, and records them beside the truth."""

import asyncio
import itertools

import truth
from clients import look_up, sleep_until_multiple
from outage_judge import Fault, Status
from outside import Consul
from world import Host, Site, World

BRIDGE_TIME = 40  # A writer that Consul refuses makes way after 30 s.
STATUS_EVERY = 4  # seconds
STEADY_AFTER = 30  # Until then, a site that was stale comes after the other sites that precede the client's.


async def read_addresses(host: Host, name: str) -> list[str]:
    try:
        async with asyncio.timeout(5):
            return (await look_up(host, name))[0]
    except (ConnectionError, TimeoutError):
        return ["no answer"]


async def read_status(host: Host, two_primaries: frozenset[str] = frozenset()) -> None:
    """Only the status of a host that has had its time to recover is judged."""
    world, settings = host.world, host.world.plan.settings
    primaries = [instance for instance in world.instances if instance.is_primary and instance.host.site is host.site
                 and truth.is_expected(instance, host) and truth.is_settled(instance.host) and world.now > instance.changed + settings.time("role", "status")]
    overview = await host.read("/v1/roster/overview")
    for section in ("Wrong", "Soon", "Notices", "OnPurpose"):
        for line in overview[section] if overview else []:
            world.reached.update(f"problem {line[key]}" for key in ("Problem", "Finding") if line.get(key))
    if truth.is_settled(host):
        two = {instance.service for instance in primaries if len(primaries) > 1 and all(each.changed < world.now - 1 for each in primaries)}
        facts = world.facts().union(["two sites"] if two_primaries else [])
        world.history.statuses.append(Status(world.now, host.name, overview, False, two_primaries | two, host.site.name, facts))
        for line in overview["Wrong"] if overview else []:
            compare_level(host, line["Name"], [each["Level"] for each in overview["Wrong"] if each["Name"] == line["Name"]])


async def compare_problem(host: Host, problem: str) -> None:
    """The host's status has this problem, unless something happens to that host meanwhile."""
    asked, overview = host.world.now, await host.read("/v1/roster/overview")
    if overview and host.changed < asked:
        problems = [line.get("Problem") for line in overview["Wrong"]]
        host.world.reached.update(f"problem {each}" for each in problems if each)
        host.world.compare(f"the problems on {host.name}", problems, problems if problem in problems else [problem])


def compare_level(host: Host, service: str, levels: list[str]) -> None:
    """A service is down if its checks show that no instance is of use to its clients."""
    instances = [instance for instance in host.world.instances if instance.service == service and instance.host.site is host.site]
    is_own = instances and host.site.rules.get(service, False) is False and not any(instance.source for instance in instances)
    if is_own and all(truth.find_defect(instance, host) in ("ended", "ill", "role") for instance in instances) and truth.is_at_rest(instances, host):
        host.world.compare(f"the level of {service} on {host.name}", "down" if "down" in levels else levels[0], "down")


async def watch_primary(host: Host) -> None:
    """If the name of the primary leads to two sites, each of them is written to."""
    world, since = host.world, 0.0
    while True:
        await sleep_until_multiple(world, 4)
        addresses = await read_addresses(host, "primary.db.service") if host.has_agent else []
        if len({address.rpartition(".")[0] for address in addresses}) < 2:
            since = world.now + 4
        elif world.now > since + world.plan.settings.time("role", "status"):
            await read_status(host, frozenset(["db"]))


async def watch_active_site(host: Host) -> None:
    """The rule for solo prefers the first site. Once an answer has its instance, that stays as long as nothing happens to it."""
    world, answered = host.world, 0.0
    active = next(instance for instance in world.instances if instance.service == "solo")
    while True:
        await sleep_until_multiple(world, 2)
        addresses = await read_addresses(host, "solo.service") if host.has_agent else []
        between = [each.address for each in world.hosts if active.host.site.number < each.site.number < host.site.number]
        if active.host.address in addresses:
            answered = world.now
        elif answered > truth.find_undisturbed(active, host) + 5 + STEADY_AFTER * any(address in between for address in addresses):
            world.compare(f"the answer for solo on {host.name}", addresses, [active.host.address], "active site")
            answered = 0


async def find_ledger_sites(world: World) -> set[str]:
    """Returns the sites to which the name with the exclusive rule leads, on the clients' hosts that have their core."""
    hosts = [host for site in world.sites for host in site.client_hosts if truth.is_settled(host)]
    answers = await asyncio.gather(*(read_addresses(host, "ledger.service") for host in hosts))
    addresses = {address for host, answer in zip(hosts, answers, strict=True) if truth.is_settled(host) for address in answer}
    return {host.site.name for host in world.hosts if host.address in addresses}


def may_differ(world: World) -> bool:
    """Whether an operator has forced a move of the exclusive name, has taken one back with a backup, or has unlinked two sites."""
    return any(fact.endswith(("has forced a move", "step:relink")) for fact in world.facts()) or any(site.restored for site in world.sites)


async def watch_exclusive_name(world: World) -> None:
    while True:
        await sleep_until_multiple(world, 1)
        if len(sites := await find_ledger_sites(world)) > 1 and not may_differ(world):
            world.compare("the sites of the exclusive name", sorted(sites), "only one")


async def watch_printer(printer: Host) -> None:
    """A machine without an agent is in the answers if one of its two checkers reaches it, and out if none does."""
    world, site, port = printer.world, printer.site, printer.quiet_services[0][1]
    while True:
        await sleep_until_multiple(world, 2)
        host = site.client_hosts[0]
        addresses = await read_addresses(host, "print.service") if host.has_agent else []
        checkers = [each for each in dict.fromkeys([*site.servers, site.hosts[-1]]) if truth.is_settled(each)]
        # A checker that has gone counts until its session ends.
        are_known = world.now > truth.find_recovery(*site.servers, site.hosts[-1]) and all(
            each in checkers or not each.is_on for each in [*site.servers, site.hosts[-1]])
        is_calm = world.now > max(printer.changed, world.rules_changed) + world.plan.settings.time("ill", "dns")
        if not (are_known and is_calm and truth.is_settled(host) and site.is_drained is False) or any(map(truth.loses_packets, world.hosts)):
            continue
        cut_off = [each for each in checkers if not truth.reaches(each, printer, port)]
        if not printer.is_on and not world.rules and (len(checkers) > 1 or not printer.has_had_firewall):
            world.compare(f"the answer for print on {host.name}", addresses, [])
        elif len(cut_off) < min(2, len(checkers)):
            world.compare(f"the answer for print on {host.name}", addresses, [printer.address])


async def compare_answer(host: Host, service: str) -> None:
    """Once all is at rest, an answer has the instances of its site that Roster can know to live, and none that it can know to be gone."""
    world = host.world
    instances = [instance for instance in world.instances if instance.service == service]
    addresses = await read_addresses(host, f"{'primary.' * (instances[0].check == 'role')}{service}.service")
    if not truth.is_at_rest(instances, host):
        return
    expected = {instance.host.address for instance in instances
                if instance.host.site is host.site and truth.is_expected(instance, host) and host.site.is_drained is False}
    if addresses:
        expected -= {instance.host.address for instance in instances if truth.may_be_kept_out(instance) or truth.may_be_withheld(instance)
                     or truth.may_be_split_off(instance)}
    if service == "solo" and host.site.rules.get(service, False) is not False:  # Its rule may prefer another site.
        expected = set()
    allowed = {address for address in addresses if truth.may_be_answered(world.by_address.get((address, instances[0].port)), address, host)}
    surplus = [world.by_address.get((address, instances[0].port)) for address in addresses if address not in allowed]
    has_trouble = any(fault.names != set() for fault in world.history.faults)
    facts = ["has target" if surplus else "no target", *truth.list_source_facts(instances),
             *["deregistered"] * any(instance and instance.is_registered is False and has_trouble for instance in surplus)]
    world.compare(f"the answer for {service} on {host.name}", addresses, sorted(expected | allowed), *facts)


async def compare_link(host: Host, other: Site) -> None:
    """Sites whose servers reach each other are linked, and each has the other's instances."""
    world, site = host.world, host.site
    instances = [instance for instance in world.instances if instance.service == "web" and instance.host.site is other]
    sites, addresses = await asyncio.gather(host.read("/v1/roster/sites"), read_addresses(host, f"web.service.{other.name}"))
    servers = [server for server in truth.find_majority(other) if truth.is_settled(server)]
    if not (sites and servers and truth.are_linked(site, other) and truth.are_connected(site, other) and truth.is_at_rest(instances, host)):
        return
    state = next((each["State"] for each in sites["Sites"] if each["Name"] == other.name), "unknown")
    world.compare(f"the state of {other.name} on {host.name}", state, "linked", "other site")
    expected = {instance.host.address for instance in instances if truth.is_expected(instance, servers[0]) and other.is_drained is False
                and not truth.may_be_kept_out(instance) and not (addresses and truth.may_be_split_off(instance))}
    # This site may hold an instance that it still reaches, although the instance's own site has lost it.
    allowed = {address for address in addresses for viewer in (servers[0], host)
               if truth.may_be_answered(world.by_address.get((address, instances[0].port)), address, viewer)}
    world.compare(f"the answer for web of {other.name} on {host.name}", addresses, sorted(expected | allowed), "other site")


async def compare_answers(host: Host) -> None:
    services = dict.fromkeys(instance.service for instance in host.world.instances if instance.host.site is host.site)
    await asyncio.gather(*(compare_answer(host, service) for service in services), *(compare_link(host, other) for other in host.site.links))


def list_voters(overview: dict) -> list[str]:
    return sorted(server["Node"] for server in overview["Core"]["Servers"] if server["Role"] == "voter")


async def compare_voters(site: Site) -> None:
    """Three or five servers that work and reach each other all vote."""
    world, overview = site.servers[0].world, await site.servers[0].read("/v1/roster/overview")
    if overview and all(map(truth.is_settled, site.servers)) and "servers apart" not in world.facts() and not site.has_stand_by:
        world.compare(f"the voters of {site.name}", list_voters(overview), [server.name for server in site.servers])


def compare_exports(consul: Consul) -> None:
    """The bridge keeps Consul's copies of our instances true, as long as one of its agents may write. The drain of the site changes none."""
    world, site = consul.world, consul.host.site
    instances = [instance for instance in world.instances if instance.service == "web" and instance.host.site is site]
    may_write = consul.state == "" or (consul.state == "refusing" and len(consul.followers) > 1)
    is_whole = all(map(truth.is_settled, consul.followers + [each.host for each in instances])) and not world.rules
    if may_write and is_whole and world.now > consul.changed + BRIDGE_TIME and truth.is_at_rest(instances, consul.followers[0]):
        unsure = {instance.id for instance in instances if instance.is_drained is None or instance.host.do_programs_fail or truth.may_be_kept_out(instance)}
        expected = sorted({instance.id for instance in instances if truth.is_expected(instance, consul.followers[0])} - unsure)
        world.compare("the passing copies of web in Consul", sorted(set(consul.list_passing("web")) - unsure), expected)
        hosts = {host.node: host.address for host in consul.followers}
        world.compare("the names of our hosts in Consul", {name: consul.nodes.get(name, {}).get("Address") for name in hosts}, hosts)


async def compare_imported_name(consul: Consul, host: Host) -> None:
    """A host that has not moved answers to its own name."""
    world, old = consul.world, consul.instances[0]
    addresses = await read_addresses(host, f"{old.host.name}.node")
    is_bridged = consul.state == "" and world.now > consul.changed + BRIDGE_TIME and all(map(truth.is_settled, consul.followers))
    if is_bridged and not world.rules and truth.is_at_rest(consul.instances, host):
        world.compare(f"the answer for {old.host.name} on {host.name}", addresses, [old.host.address])


def note_zero_shares(world: World, site: Site) -> None:
    """`status` reports a service whose group with 0 % has to serve, even if nothing has failed."""
    if services := {each.service for each in world.instances if each.host.site is site and truth.may_serve_with_zero_share(each)}:
        world.history.faults.append(Fault("returned", world.now - STATUS_EVERY, world.now, services))


async def watch_status(world: World, site: Site) -> None:
    """Asks one host for its status and its answers every four seconds. While clients fail, it asks up to five for their status.

    It also asks one of the hosts that are in trouble.
    """
    for turn in itertools.count():
        await sleep_until_multiple(world, STATUS_EVERY)
        note_zero_shares(world, site)
        hosts = [host for host in site.hosts if truth.is_settled(host)]
        for host in hosts:
            host.has_had_core = True
        if troubled := [host for host in site.hosts if host not in hosts and host.is_up and host.agent and turn % 2]:
            world.simulator.spawn(read_status(troubled[turn // 2 % len(troubled)]))
        do_clients_fail = any(request.site == site.name and request.ended > world.now - world.history.gap for request in world.history.requests[-30:])
        for source in site.sources:
            if isinstance(source, Consul):
                compare_exports(source)
                if hosts:
                    world.simulator.spawn(compare_imported_name(source, hosts[turn % len(hosts)]))
        if hosts:
            world.simulator.spawn(compare_answers(hosts[turn % len(hosts)]))
            await asyncio.gather(*map(read_status, hosts[:2] + hosts[2:][-3:] if do_clients_fail else [hosts[turn % len(hosts)]]))
