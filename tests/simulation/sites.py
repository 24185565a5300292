"""The faults and the work that need several sites."""

import asyncio
import contextlib
import shutil

import fleet
import truth
from commands import console, link_again, order, write
from comparisons import find_ledger_sites, may_differ
from faults import both_ways, cut_power, hold_rules, list_site_names, names_of, open_few_ports, programs
from steps import Impossible, Turn, step
from world import CORE_PORT, Host, Rule, Site


@step("sites")
async def site_loses_power(turn: Turn) -> None:
    """Pods and the instances of Consul have no agent, and go on running."""
    await cut_power(turn, [host for host in turn.site.hosts if host.is_member and not host.is_taken] or turn.choose([]))


@step("sites")
async def site_firewall(turn: Turn) -> None:
    """A new firewall opens only one or two ports: that of the link, or those of services."""
    ports = turn.chance.sample([CORE_PORT, *(fleet.PORTS[service] for service in ("web", "db", "solo"))], turn.choose((1, 1, 2)))
    await open_few_ports(turn, [host for host in turn.world.hosts if host.site is turn.site], ports)


async def hold_wan_rules(turn: Turn, rules: list[Rule]) -> None:
    world = turn.world
    with world.fault("site", None):
        turn.site.links_changed = world.now
        world.simulator.loop.call_soon(world.on_touch)
        await hold_rules(turn, rules)
        turn.site.links_changed = world.now
        world.on_touch()


@step("sites")
async def wan_cut(turn: Turn) -> None:
    """Of one server, or of the whole site."""
    hosts = turn.choose([[turn.choose(turn.site.servers)], turn.site.hosts])
    turn.tell(f"{' '.join(names_of(hosts))} lose the WAN")
    await hold_wan_rules(turn, both_ways(hosts, [host for host in turn.world.hosts if host.site is not turn.site]))


@step("sites")
async def restore_drill(turn: Turn) -> None:
    """Somebody tries the backup on a spare host, while its site goes on running."""
    world, server, name = turn.world, console(turn), f"spare{turn.step.number}"
    spare = Host(world, turn.site, name)
    spare.node = f"{name}-drill"  # Its agent may refuse to start.
    snapshot, authority, passphrase = (str(spare.folder / file) for file in ("snapshot", "authority", "passphrase"))
    (spare.folder / "passphrase").write_text("correct horse battery staple")
    (spare.folder / "roster.toml").write_text(f"""
        node = "{name}"
        data_dir = "{spare.folder}/data"
        datacenter = "{turn.site.name}"
        http.listen = ["unix:{spare.folder}/http.sock"]
        dns.name_links = false
        """)
    turn.tell(f"somebody tries a backup of {turn.site.name} on {name}")
    for host, *command in ((server, "snapshot", "save", snapshot),
                           (server, "authority", "save", authority, "--passphrase-file", passphrase, "--config", str(server.folder / "roster.toml")),
                           (spare, "snapshot", "restore", snapshot, "--force", "--config", str(spare.folder / "roster.toml")),
                           (spare, "authority", "restore", authority, "--passphrase-file", passphrase, "--address", spare.address,
                            "--config", str(spare.folder / "roster.toml"))):
        if (await order(turn, host, *command)).code:
            return
    with world.fault("site", None):
        spare.start_agent()
        turn.site.links_changed = world.now
        await asyncio.sleep(15)
        overview = await spare.read("/v1/roster/overview") or {"Wrong": []}
        refusals = sum(line.get("Problem") == "site_second_caller" for line in overview["Wrong"])
        if refusals == sum(other.number < turn.site.number for other in turn.site.links) and not turn.overlaps_its_kind():
            await turn.hold()  # Otherwise it has called while a link was down, so it has got that link. The operator sees that, and stops it.
        spare.power_off()
        shutil.rmtree(spare.folder)
    turn.site.links_changed = world.now


@step("sites")
async def change_rule(turn: Turn) -> None:
    site, service = turn.site, turn.choose(("web", "api", "solo"))
    if site.rules.get(service, False) is None:
        raise Impossible
    is_set = not site.rules.get(service)
    turn.tell(f"somebody {'sets' if is_set else 'removes'} the rule for {service} in {site.name}")
    site.rules[service] = None
    site.has_changed_order |= service == "solo"
    result = await write(turn, console(turn), [("rule", service)], is_set, "sites", "failover", service, *["--unset"] * (not is_set))
    site.rules[service], site.links_changed = is_set if result.code == 0 else None, turn.world.now


async def unlink(turn: Turn, site: Site, other: Site) -> None:
    await fleet.remove(lambda: write(turn, fleet.find_console(site), [("link", other.name)], False, "sites", "remove", other.name))


@step("sites")
async def relink(turn: Turn) -> None:
    """Ends a link in both sites, and at the end links them again."""
    site, world = turn.site, turn.world
    other = turn.choose([other for other, is_linked in site.links.items() if is_linked and other.links[site]])
    turn.tell(f"somebody unlinks {site.name} and {other.name}")
    site.links[other] = other.links[site] = None
    with world.fault("site", list_site_names(world) | {"far", "ledger"}):
        await unlink(turn, site, other)
        await unlink(turn, other, site)
        await turn.hold()
        if turn.choose((False, True)):
            turn.tell(f"the firewalls between {site.name} and {other.name} open only the port of the link")
            rules = both_ways(*([host for host in world.hosts if host.site is each] for each in (site, other)), open_ports=[CORE_PORT])
            await asyncio.gather(hold_wan_rules(turn, rules), link_again(turn, site, other))
        else:
            await link_again(turn, site, other)


@step("sites")
async def drain_site(turn: Turn) -> None:
    """By force it may take the exclusive name from the other sites, which has no clients that would show that."""
    with turn.world.fault("site", {"ledger"}):
        await hold_site_drain(turn)


async def hold_site_drain(turn: Turn) -> None:
    site = turn.site
    if site.is_drained is not False:
        raise Impossible
    turn.tell(f"somebody drains {site.name}")
    site.is_drained, site.drain_began = None, turn.world.now
    if (result := await order(turn, console(turn), "drain", "--site", *turn.choose(([], ["--force"])))).code == 0:
        serving = [each for each in turn.world.instances if each.host.site is site and truth.is_expected(each, each.host)]
        others = [server for other in site.links for server in other.servers]  # A site does not depend on what it cannot reach.
        serving = [each for each in serving if any(truth.reaches(server, each.host, each.port) for server in others)]
        site.is_drained, site.drained_safely = True, [] if "warning" in result.err else serving
        has_moved = site.rules.get("web") and "web" not in result.out and turn.choose((False, True))
        instances = [instance for instance in programs(turn) if has_moved and instance.service == "web" and not instance.is_taken]
        with contextlib.ExitStack() as stack:  # The operator stops what has moved to another site.
            for instance in instances:
                stack.enter_context(turn.take([instance])).change(state="ended")
            turn.world.note("stopped in a drained site", site, bool(instances))
            await turn.hold()
            with turn.world.fault("returned", {instance.service for instance in instances}):  # The drain may end before their checks pass.
                for instance in instances:
                    instance.change(state="serving")
            turn.world.note("stopped in a drained site", site, False)
    site.is_drained, site.drained_safely = None, []
    await fleet.persist(lambda: order(turn, fleet.find_console(site), "undrain", "--site"))
    site.is_drained, site.links_changed = False, turn.world.now


@step("sites")
async def drain_site_for_a_time(turn: Turn) -> None:
    """The other sites end it on time, whatever has become of the links."""
    site, world, lasts = turn.site, turn.world, round(turn.step.lasts or 30) + 5
    if site.is_drained is not False:
        raise Impossible
    turn.tell(f"somebody drains {site.name} for {lasts} s")
    site.is_drained = None
    with world.fault("site", {"ledger"}):
        await order(turn, console(turn), "drain", "--site", "--force", "--until", f"{lasts}s", "--wait", "0s")
        await asyncio.sleep(lasts + 10)
    has_had_master = truth.find_recovery(*site.servers) < turn.begun
    for host in (other.hosts[0] for other in site.links if has_had_master):
        known = truth.is_settled(host) and not any(each.restored for each in world.sites) and await host.read("/v1/roster/sites")
        for each in known["Sites"] if known else []:
            world.compare(f"the drain of {site.name} on {host.name}", each["Name"] == site.name and each["DrainsItself"], False)
    await fleet.persist(lambda: order(turn, fleet.find_console(site), "undrain", "--site"))
    site.is_drained, site.links_changed = False, world.now


@step("exclusive")
async def move_exclusive_name(turn: Turn) -> None:
    """At the end the operator confirms the choice, which needs all links."""
    world, target, is_forced = turn.world, turn.choose(turn.world.sites).name, turn.choose((False, True))
    command = ("sites", "failover", "ledger", "--exclusive", "--to", target)
    turn.tell(f"somebody in {turn.site.name} moves ledger to {target}{' by force' * is_forced}")
    with world.fault("site", {"ledger"}):
        world.note(f"step {turn.step.number} has forced a move", turn.site, is_forced)
        result = await order(turn, console(turn), *command, *["--force"] * is_forced)
        if result.code == 0 and "warning" not in result.err and not turn.overlaps_its_kind() and not may_differ(world):
            world.compare("the other sites of the exclusive name", await find_ledger_sites(world) - {target}, set())
        await turn.hold()
        await fleet.persist(lambda: order(turn, fleet.find_console(turn.site), *command))
        world.note(f"step {turn.step.number} has forced a move", turn.site, False)
