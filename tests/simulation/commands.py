"""The work of operators. Now and then two of them give the same command at once, or one presses Ctrl-C."""

import asyncio
import base64
import contextlib
import json
import shutil
import signal
from collections.abc import Sequence

import fleet
import truth
from comparisons import compare_problem, read_addresses
from faults import has_no_drain, hold_failing_reloads, host_fault, list_site_names, members, programs
from outage_judge import ANY, COPY_TIME, Fault, Reading, Write
from simulator import Result
from steps import Impossible, Turn, step
from world import DEPLOYED, Host, Instance, Site

COMMANDS = ("drain", "undrain", "expect", "kv", "register", "deregister", "jobs run", "files push", "invite", "join", "members revoke", "snapshot save",
            "snapshot restore", "sites invite", "sites join", "sites remove", "sites failover", "authority replace", "authority save",
            "authority restore", "recover", "servers demote", "servers promote", "split")
MANNERS = {"once": 3, "twice at once": 1, "interrupted": 1}  # with their weights
DRAIN_FLAGS = ([], ["--connections"])
# The arguments of `roster split`, and how `status` says them.
SPLITS = {"green=5": "green 5 %, others 95 %", "blue=0 green=100": "blue 0 %, green 100 %", "blue=100 green=0": "blue 100 %, green 0 %"}
LATE = 75  # an exit code


async def order(turn: Turn, host: Host, *args: str) -> Result:
    """Of two commands at once, it returns the result of one that has succeeded."""
    manner = turn.chance.choices(list(MANNERS), list(MANNERS.values()))[0]
    command, = (command for command in COMMANDS if " ".join(args).startswith(command))
    turn.world.reached.add(f"command {command} {manner}")
    if manner == "twice at once":
        return min(await asyncio.gather(host.roster(*args), host.roster(*args)))
    result = await host.roster(*args, interrupt_after=10 ** turn.chance.uniform(-4, 0.3) if manner == "interrupted" else None)
    if result.code == 128 + signal.SIGINT:
        await asyncio.sleep(1)  # A person needs time to type, so the next command does not overtake this one.
    return result


async def write(turn: Turn, host: Host, keys: Sequence[tuple[str, str]], value: object, *args: str) -> Result:
    """Runs a command that sets these keys of read_key(). If it succeeds, some host soon shows whether that is true."""
    world = turn.world
    writes = [Write((host.site.name, *key), value, world.now) for key in keys]
    world.history.writes += writes
    result = await order(turn, host, *args)
    is_stored = result.code == 0 or " is split: " in result.out  # `roster split` says that before it waits.
    for each in writes if is_stored else []:
        each.ended, each.is_acknowledged = world.now, True
        reader = turn.choose(host.site.hosts)
        world.simulator.loop.call_later(COPY_TIME + 0.1, lambda key=each.key, reader=reader: world.simulator.spawn(read_key(reader, key)))
    return result


async def read_key(host: Host, key: tuple[str, ...]) -> None:
    (_, kind, name), world = key, host.world
    path = {"kv": f"/v1/kv/{name}?stale{'&recurse' * (name == 'c')}", "expect": "/v1/roster/expected",
            "drain": f"/v1/health/service/{name.partition('-')[0]}?stale", "link": "/v1/roster/sites", "rule": "/v1/roster/sites",
            "vote": "/v1/roster/overview", "split": "/v1/roster/overview"}[kind]
    if not truth.is_settled(host):
        return
    asked = world.now
    status, body = await host.ask("GET", path) or (0, b"")
    if status not in (200, 404) or not truth.is_settled(host):
        return
    if kind == "kv":
        values = [base64.b64decode(json.loads(body)[0]["Value"]).decode() if status == 200 else None]
    elif kind == "expect":
        values = [next((row["Expected"] for row in json.loads(body) if row["Service"] == name), None)]
    elif kind == "drain":  # It shows only while the instance is registered, and its own agent must publish it.
        away = {each.id for each in world.instances if not truth.is_settled(each.host)}
        values = [any("drain" in check["CheckID"] or "maintenance" in check["CheckID"] for check in entry["Checks"])
                  for entry in json.loads(body) if entry["Service"]["ID"] == name and name not in away]
    elif kind == "vote":
        values = [server["Role"] == "voter" for server in json.loads(body)["Core"]["Servers"] if server["Node"] == name]
    elif kind == "split":
        lines = [line["Why"] for line in json.loads(body)["OnPurpose"] if line["Name"] == name and line["Why"].startswith("split by ")]
        values = [line.rpartition(": ")[2] for line in lines] or [""]
    elif kind == "link":
        values = [any(site["Name"] == name for site in json.loads(body)["Sites"])]
    else:
        values = [any(rule["Service"] == name for rule in json.loads(body)["Rules"])]
    facts = world.facts().union(["changed since a backup"] * (key in host.site.taken_back))
    world.history.readings += [Reading(asked, host.name, key, value, facts) for value in values]


def console(turn: Turn) -> Host:
    return turn.choose([host for host in turn.site.servers if host.is_member])


# --- Keys and numbers -------------------------------------------------------------------------------------------------------------


@step()
async def keys(turn: Turn) -> None:
    turn.tell("somebody writes keys")
    for number in range(turn.chance.randint(1, 8)):
        host, key = turn.choose(members(turn)), turn.choose(("a", "b", "c"))
        value = turn.choose([None, *[f"{turn.step.number}.{number}"] * 3])
        await write(turn, host, [("kv", key)], value, "kv", *(("put", key, value) if value else ("delete", key)))
        await asyncio.sleep(turn.chance.uniform(0, 4))


@step()
async def set_number(turn: Turn) -> None:
    service = turn.choose([instance for instance in programs(turn) if not instance.is_taken]).service
    number = turn.chance.randint(1, sum(instance.service == service for instance in programs(turn)))
    turn.tell(f"somebody expects {number} of {service}")
    await write(turn, console(turn), [("expect", service)], number, "expect", service, str(number))


# --- Planned work -----------------------------------------------------------------------------------------------------------------


async def follow_unpublished(turn: Turn, instances: list[Instance], begun: float) -> None:
    """The drain is in force on its own host. If the core is back before the step ends, all hosts get it."""
    world, host = turn.world, instances[0].host
    world.reached.add("a drain waited for the core")
    for instance in instances:
        addresses = await read_addresses(host, f"{instance.service}.service")
        if truth.is_coreless(host) and max(host.changed, host.site.core_changed) < begun - world.plan.settings.session:
            world.compare(f"the answer for the drained {instance.id} on {host.name}", addresses, [each for each in addresses if each != host.address])
    await turn.hold()
    if truth.is_settled(host) and not host.site.restored:
        for instance in instances:
            key = host.site.name, "drain", instance.id
            world.history.writes.append(Write(key, True, begun, world.now - COPY_TIME - 1, True))
            await read_key(turn.choose(members(turn)), key)


async def work_drained(turn: Turn, instances: list[Instance], host: Host, *what: str) -> None:
    """Stops the instances if the drain succeeds without a warning. Otherwise the operator takes it back."""
    world, drains = turn.world, [("drain", instance.id) for instance in instances]
    for instance in instances:
        instance.change(is_drained=None)
    begun, is_own = world.now, host is instances[0].host and host.has_agent and not truth.may_have_majority(host.site)
    result = await write(turn, host, drains, True, "drain", *what, *turn.choose(DRAIN_FLAGS))
    if is_own and max(host.changed + 5, host.site.halted_since + 5) < begun and host.free_bytes and result.code != 128 + signal.SIGINT:
        world.compare(f"the exit code of a drain on {host.name} without the core", result.code, LATE)
    if result.code == LATE and "Not published yet" in result.err:
        await follow_unpublished(turn, instances, begun)
    elif result.code == 0 and "warning" not in result.err:
        for instance in instances:
            instance.change(is_drained=True, state="ended", stopped_on_purpose=world.now if len(instances) == 1 or instance.check == "http" else None)
        await turn.hold()
        for instance in instances:
            instance.change(state="serving")
    await asyncio.sleep(world.plan.settings.check + 2)
    for instance in instances:
        instance.change(is_drained=None, stopped_on_purpose=None)
    await fleet.persist(lambda: write(turn, host, drains, False, "undrain", *what))
    for instance in instances:
        instance.change(is_drained=False)


@step()
async def drain(turn: Turn) -> None:
    with turn.take([instance for instance in programs(turn) if instance.host.is_member and not instance.source]) as instance:
        turn.tell(f"somebody works on {instance.id}")
        await work_drained(turn, [instance], turn.choose([instance.host, console(turn)]), instance.id)


@step()
async def drain_host(turn: Turn) -> None:
    hosts = [host for host in members(turn) if host.instances and not any(each.is_taken or each.source or not each.is_registered for each in host.instances)]
    with turn.take(hosts) as host:
        turn.tell(f"somebody works on {host.name}")
        instances = host.instances
        for instance in instances:
            instance.is_taken = True
        # An exclusive name does not move by itself, so it is wrong even if its last instance is out on purpose.
        may_be_active = host.site is turn.world.sites[0] or any(each.kind == "move_exclusive_name" for each in turn.world.plan.steps)
        has_ledger = may_be_active and any(name == "ledger" for name, _, _ in host.quiet_services)
        with turn.world.fault("site", {"ledger"}) if has_ledger else contextlib.nullcontext():
            await work_drained(turn, instances, host, "--all")
        for instance in instances:
            instance.is_taken = False


@step()
async def restart_agents(turn: Turn) -> None:
    """One, or up to five one after the other. Only the core has a problem meanwhile."""
    for host in turn.choose([[turn.choose(members(turn))], members(turn)[:5]]):
        if host.is_taken or not host.is_member:
            continue
        with turn.take([host]), turn.world.fault("returned", {"core", *list_site_names(turn.world)}):
            turn.tell(f"somebody restarts the agent of {host.name}")
            await host.stop_agent(leaves=False)
            host.start_agent()
            turn.world.touch([host])
            if (await host.roster("ready", "--synced", "--wait", "20s")).code:
                return


@step()
async def job(turn: Turn) -> None:
    service, world = turn.choose(("web", "api")), turn.world
    turn.tell(f"somebody restarts {service} on one host after the other")
    before = {instance: instance.restarts for instance in programs(turn) if instance.service == service and truth.is_settled(instance.host)}
    begun, batch = world.now, turn.choose(("1", "2", "50%"))
    with world.fault("returned", set()) as fault:
        result = await order(turn, console(turn), "jobs", "run", "restart", f"service={service}", "--on", f"service={service}", "--batch", batch,
                             "--wait", "2m")
        if result.code:  # A job that stops halfway is reported for an hour.
            fault.names.add("job")
    instances = [instance for instance in programs(turn) if instance.service == service]
    if result.code == 0 and all(instance.state == "ended" and instance.changed < begun - 2 and instance in before for instance in instances):
        world.compare(f"the job for {service}", "it has succeeded", "no instance serves")
    for instance, restarts in before.items():
        if result.code == 0 and instance.host.changed < begun and instance.host.site.core_changed < begun and instance.is_registered:
            world.compare(f"the job's command on {instance.host.name}", "it has run", "it has run" if instance.restarts > restarts else "it has not run")


@step()
async def push(turn: Turn) -> None:
    host, world, text = console(turn), turn.world, f"version {turn.step.number}"
    turn.tell("somebody pushes a file to web")
    begun = world.now
    result = await order(turn, host, "files", "push", "web", fleet.write_version(host, turn.step.number), "--batch", "1", "--wait", "2m")
    is_alone = not turn.overlaps_its_kind()
    if any(instance.service == "web" and instance.host.changed > begun - COPY_TIME for instance in programs(turn)):
        world.history.faults.append(Fault("returned", world.now, world.now, {"web"}))  # A host that has missed the push is critical while it catches up.
    for instance in programs(turn):
        if result.code == 0 and is_alone and instance.service == "web" and truth.find_recovery(instance.host) < begun and truth.has_core(instance.host):
            file = instance.host.folder / "web.conf"
            world.compare(f"the file on {instance.host.name}", text, file.read_text() if file.exists() else "missing")


@step()
async def register(turn: Turn) -> None:
    """A further instance, which may be the first of its service. At the end it is deregistered, and runs on."""
    service, world = turn.choose(("api", "new", "new")), turn.world
    with turn.take([host for host in members(turn) if all(instance.service != service for instance in host.instances)]) as host:
        is_first = not any(instance.service == service and instance.host.site is turn.site for instance in world.instances)
        instance = Instance(host, service, fleet.PORTS[service], "tcp")
        turn.tell(f"somebody adds {instance.id}")
        instance.change(is_registered=None, is_taken=True)
        await fleet.persist(lambda: order(turn, host, *fleet.registration(instance)))
    instance.change(is_registered=True, is_taken=False)
    if is_first:
        fleet.start_clients(turn.site, service)
    await turn.hold()
    if instance.is_taken or host.is_taken or any(write.key[1:] == ("expect", service) for write in world.history.writes):
        return
    instance.is_taken = True
    with turn.take([host]):
        await deregister(turn, instance)


async def deregister(turn: Turn, instance: Instance) -> None:
    instance.change(is_registered=None)
    turn.world.note("an instance was deregistered", turn.site, True)
    await fleet.remove(lambda: order(turn, instance.host, "deregister", instance.id))
    instance.change(is_registered=False)


@step()
async def retire(turn: Turn) -> None:
    """A service is removed on purpose, and at the end comes back. That must end its number 0, so that its next loss is noticed."""
    world, key = turn.world, ("expect", "api")
    instances = [instance for instance in programs(turn) if instance.service == "api"]
    if not instances or any(each.is_taken or each.is_drained is not False or each.host.is_taken or not truth.is_settled(each.host) for each in instances):
        raise Impossible
    turn.tell("somebody retires api")
    with contextlib.ExitStack() as stack, world.fault("returned", {"api"}):
        for instance in instances:
            stack.enter_context(turn.take([instance]))
            stack.enter_context(turn.take([instance.host]))
        world.history.writes.append(Write((turn.site.name, *key), ANY, world.now))
        await fleet.persist(lambda: order(turn, console(turn), "expect", "api", "0"))
        for instance in instances:
            await deregister(turn, instance)
        await turn.hold()
        for instance in instances:
            instance.change(is_registered=None)
            await fleet.persist(lambda: order(turn, instance.host, *fleet.registration(instance)))
            instance.change(is_registered=True)
    await asyncio.sleep(10)
    rows = await instances[0].host.read("/v1/roster/expected")
    if rows is not None and all(truth.find_recovery(each.host) < turn.begun for each in instances) and not turn.overlaps_its_kind():
        world.compare("the services with the number 0", [row["Service"] for row in rows if row["Expected"] == 0], [])


async def set_split(turn: Turn, host: Host, service: str, shares: str, with_dns: bool = False) -> Result:
    """The command may speak of another split only if somebody has set or ended one."""
    world, site, begun, wanted = turn.world, host.site, turn.world.now, SPLITS[shares] + ", with --dns" * with_dns
    result = await write(turn, host, [("split", service)], wanted, "split", service, *shares.split(), *["--dns"] * with_dns)
    if result.code == 0:
        site.split_followed[service] = world.now
    elif "meanwhile, " in result.err:
        others = [each for each in world.history.writes if each.key == (site.name, "split", service) and each.ended >= begun and each.value != wanted]
        world.compare(f"roster split on {host.name}", "its split was replaced", "its split was replaced" if others else "nobody has replaced it")
    return result


@step("colours")
async def split(turn: Turn) -> None:
    """A canary, or a switch between blue and green. Sometimes a second operator orders another split at the same time."""
    service = turn.choose(DEPLOYED)
    wishes = turn.chance.sample(list(SPLITS), turn.choose((1, 1, 1, 2)))
    turn.tell(f"somebody splits {service}: {', and somebody else: '.join(wishes)}")
    await asyncio.gather(*(set_split(turn, turn.choose([console(turn), turn.choose(members(turn))]), service, shares, turn.chance.random() < 0.3)
                           for shares in wishes))
    await turn.hold()
    await fleet.persist(lambda: write(turn, fleet.find_console(turn.site), [("split", service)], "", "split", service, "--end"))


# --- The cluster ------------------------------------------------------------------------------------------------------------------


@step()
async def join(turn: Turn) -> None:
    site, world = turn.site, turn.world
    host = Host(world, site, f"{site.name}{len(site.hosts) + 1}")
    site.hosts.append(host)
    for fault in world.history.faults:  # A fault of all hosts, such as a server's wrong clock, also affects the new one.
        if fault.event == "host" and fault.ended > world.now and fault.names == {each.node for each in site.hosts[:-1]}:
            fault.names.add(host.node)
    turn.tell(f"{host.name} joins")
    Instance(host, "web", fleet.PORTS["web"], "http").apply()
    with host_fault(world, [host]):
        host.do_programs_fail = world.has("files") and turn.choose((False, True))  # The agent is installed before the program's unit.
        fleet.write_settings(host)
        host.start_agent()
        await fleet.join(host, lambda *args: order(turn, *args))
    if host.do_programs_fail:
        await hold_failing_reloads(turn, host)


async def compare_revoked(host: Host) -> None:
    world, begun = host.world, host.world.now
    await asyncio.sleep(world.plan.settings.time("returned", "status"))
    can_ask = truth.find_recovery(*host.site.servers) < begun and truth.find_majority(host.site) and world.rules_changed < begun and not world.rules
    if host.is_revoked and can_ask:
        await compare_problem(host, "host_revoked")


@step()
async def revoke(turn: Turn) -> None:
    """The host runs on. At the end it joins again."""
    world = turn.world
    with turn.take([host for host in members(turn) if host not in turn.site.servers and has_no_drain(host)]) as host, host_fault(world, [host]):
        turn.tell(f"somebody removes {host.name}")
        host.is_member = False
        host.is_revoked = await fleet.remove(lambda: order(turn, fleet.find_console(turn.site), "members", "revoke", host.name))
        asking = world.simulator.spawn(compare_revoked(host))
        await turn.hold()
        asking.cancel()
        host.is_revoked = False
        can_ask = truth.find_majority(turn.site) and not world.rules
        asked, result = world.now, await host.roster("join", host.token) if world.has("invited") else None  # Somebody tries its old token first.
        if result and result.code == 0 and ("warning" not in result.err or can_ask and turn.site.core_changed < asked - 5):
            world.compare(f"roster join on {host.name}", "it is a member", "it is a member" if await fleet.is_in_cluster(host) else "it is revoked")
        await fleet.join_again(host)


@step()
async def new_authority(turn: Turn) -> None:
    """The servers restart one after the other."""
    with turn.world.fault("returned", {"core", *list_site_names(turn.world)}):
        turn.tell("somebody replaces the certificate authority")
        await order(turn, console(turn), "authority", "replace")
        await asyncio.sleep(30)


@step()
async def demote(turn: Turn) -> None:
    """A server loses its vote, and at the end gets it back."""
    site, world = turn.site, turn.world
    if len(site.servers) == 1 or site.has_stand_by or not all(server.is_member for server in site.servers):
        raise Impossible
    server, site.has_stand_by = turn.choose(site.servers), True
    key = [("vote", server.name)]
    with world.fault("returned", {"core", *list_site_names(world)}):
        turn.tell(f"somebody takes the vote of {server.name}")
        world.touch(site.servers)
        if (await write(turn, console(turn), key, False, "servers", "demote", server.name, "--yes")).code == 0:
            await turn.hold()
            await read_key(fleet.find_console(site), (site.name, *key[0]))
        await fleet.persist(lambda: write(turn, fleet.find_console(site), key, True, "servers", "promote", server.name))
    site.has_stand_by = False
    world.touch(site.servers)


@step()
async def recover(turn: Turn) -> None:
    """All servers but one lose their data. The last one has all that was acknowledged."""
    site, world, first = turn.site, turn.world, console(turn)
    if len(site.servers) == 1 or site.has_stand_by or not all(truth.is_settled(host) and not host.is_taken for host in site.servers):
        raise Impossible
    turn.tell(f"only {first.name} still has the data of the core")
    await start_core_anew(turn, first, world.now - COPY_TIME, [], "recover", "--data-may-be-lost")


@step()
async def restore(turn: Turn) -> None:
    """Saves a backup, and at the end goes back to it as the manual says."""
    site, world, first = turn.site, turn.world, console(turn)
    backup = str(first.folder / f"backup{turn.step.number}")
    turn.tell("somebody saves a backup")
    saved, known = world.now, members(turn)
    if (await order(turn, first, "snapshot", "save", backup)).code:
        return
    await asyncio.sleep(turn.step.lasts or 60)
    # A backup would take a revocation or a new authority back.
    younger = [host for host in site.hosts if host not in site.servers and (host not in known or host.joined_again > saved)]
    if site.has_stand_by or any(host.is_taken or not host.is_member for host in site.servers + younger) or any(
            kind in ("revoke", "disk_lost", "new_authority") and time.ended > saved for kind, time in world.steps):
        return
    if any(kind == "relink" and time.begun <= saved <= time.ended for kind, time in world.steps):  # The backup may lack a link.
        return
    turn.tell(f"somebody restores the backup on {first.name}")
    world.note("a backup was restored", site, True)
    await start_core_anew(turn, first, saved, younger, "snapshot", "restore", backup, "--force")


async def link_again(turn: Turn, site: Site, other: Site) -> None:
    turn.world.history.writes.append(Write((site.name, "link", other.name), True, turn.world.now))
    while True:
        invited = await order(turn, fleet.find_console(site), "sites", "invite")
        if not invited.code and not (await write(turn, fleet.find_console(other), [("link", site.name)], True, "sites", "join", invited.out.strip())).code:
            break
        await asyncio.sleep(3)
    site.links[other] = other.links[site] = True
    site.links_changed = turn.world.now


async def start_core_anew(turn: Turn, first: Host, saved: float, younger: list[Host], *command: str) -> None:
    """The command gives the first server the data of the time `saved`. The younger hosts have joined since."""
    site, world = turn.site, turn.world
    site.restored.append((world.now, world.now + 60))
    later = dict.fromkeys(write.key for write in world.history.writes if write.key[0] == site.name and (write.ended > saved or write.key[1] == "vote"))
    site.taken_back.update(later)
    world.history.writes += [Write(key, ANY, world.now, world.now + 60) for key in later if key[1] != "drain"]
    with host_fault(world, site.servers + younger):
        for host in site.servers + younger:
            host.is_taken, host.is_member = True, host is first
        await asyncio.gather(*(host.stop_agent(leaves=True) for host in site.servers))
        await fleet.persist(lambda: order(turn, first, *command, "--config", str(first.folder / "roster.toml")))
        for host in site.servers:
            if host is not first:
                shutil.rmtree(host.folder / "data/coord")
            host.start_agent()
        await asyncio.gather(*(fleet.persist(lambda host=host: host.roster("ready", "--synced", "--wait", "30s")) for host in site.servers))
        for host in site.servers:
            host.is_member = True
        world.touch(site.servers)
        await asyncio.gather(*map(fleet.join_again, younger))
        for host in site.servers + younger:
            host.is_taken = False
        for other in [other for other, is_linked in site.links.items() if is_linked and (site.name, "link", other.name) in later]:
            await link_again(turn, site, other)
    changed_since = {write.key[1:] for write in world.history.writes if write.key[0] == site.name}
    for instance in programs(turn):
        if instance.is_drained is False and any(write.key[1:] == ("drain", instance.id) and write.ended > saved for write in world.history.writes):
            instance.change(is_drained=None)
    site.rules.update({name: None for kind, name in changed_since if kind == "rule"})
    site.links.update({other: None for other in site.links if ("link", other.name) in changed_since})
    site.is_drained = None if any(kind == "drain_site" for kind, _ in world.steps) else False
