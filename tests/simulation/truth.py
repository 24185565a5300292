"""Draws conclusions from the state of the world: who reaches whom, which instances a client may expect, and why a request has failed."""

import itertools
import math
from collections.abc import Callable, Iterable

from guarantees import is_seen
from outage_judge import ALERT_GAP, ANY, COPY_TIME, FLAPPING_LASTS, Fault, Request
from simulator import REFUSED, RESET
from world import CORE_PORT, DISK, PEER_PORT, Host, Instance, Rule, Site, World


def blocks(rule: Rule, client: Host, server: Host, port: int) -> bool:
    if (rule.ports and port not in rule.ports) or port in rule.open_ports or client is server:
        return False
    return ((client.name in rule.sources and server.name in rule.targets)
            or (not rule.is_firewall and server.name in rule.sources and client.name in rule.targets))


def reaches(client: Host, server: Host, port: int) -> bool:
    return client.is_up and server.is_up and not any(rule.share == 1 and blocks(rule, client, server, port) for rule in client.world.rules)


def loses_packets(host: Host) -> bool:
    return any(rule.share < 1 and host.name in rule.sources + rule.targets for rule in host.world.rules)


def find_majority(site: Site) -> list[Host]:
    """Returns the servers that are in a working majority."""
    working = [host for host in site.servers if host.has_agent and host.free_bytes == DISK]
    groups = itertools.combinations(working, len(site.servers) // 2 + 1 + site.has_stand_by)
    linked = [group for group in groups if all(reaches(one, other, PEER_PORT) for one, other in itertools.permutations(group, 2))]
    return [host for host in working if any(host in group for group in linked)]


def may_have_majority(site: Site) -> bool:
    """One direction may be enough for a connection, and a little room for a write."""
    working = [host for host in site.servers if host.is_up and host.agent and not host.is_paused and host.free_bytes]
    return any(sum(reaches(leader, other, PEER_PORT) or reaches(other, leader, PEER_PORT) for other in working) > len(site.servers) // 2 for leader in working)


def has_core(host: Host) -> bool:
    majority = find_majority(host.site)
    if host in host.site.servers:
        return host in majority
    return host.has_agent and any(reaches(host, server, CORE_PORT) for server in majority)


def is_cut_off(host: Host) -> bool:
    """Whether its agent has certainly lost its session. A host that has only some links may still have the core."""
    majority = find_majority(host.site)
    port = PEER_PORT if host in host.site.servers else CORE_PORT
    return not host.has_agent or bool(majority) and not any(reaches(host, server, port) or reaches(server, host, port) for server in majority)


def is_coreless(host: Host) -> bool:
    """Whether it is certainly without the core."""
    return is_cut_off(host) or not may_have_majority(host.site)


def note_cores(world: World) -> None:
    """While a site has no majority, anything may be reported."""
    for site in world.sites:
        world.note("a server lacks the WAN", site, not all(reaches(one, other, CORE_PORT) and reaches(other, one, CORE_PORT) for each in site.links
                                                           if are_connected(site, each) for one in find_majority(site) for other in find_majority(each)))
        world.note("servers apart", site, not all(reaches(one, other, PEER_PORT) for one, other in itertools.permutations(find_majority(site), 2)))
        site.halted_since = math.inf if may_have_majority(site) else min(site.halted_since, world.now)
        for host in site.hosts:
            host.cut_off_since = min(host.cut_off_since, world.now) if not has_core(host) or loses_packets(host) else math.inf
        if not find_majority(site) and site.without_core is None:
            site.without_core = Fault("returned", world.now)
            world.history.faults.append(site.without_core)
        elif find_majority(site) and site.without_core:
            site.without_core.ended, site.without_core = world.now, None


def find_recovery(*hosts: Host) -> float:
    """Returns when these hosts, and their cores, have had their time to recover from what has last happened to them."""
    world = hosts[0].world
    is_shaky = any(loses_packets(each) for host in hosts for each in [host, *host.site.servers])
    changed = world.now if is_shaky else max(max(host.changed, host.site.core_changed) for host in hosts)
    return changed + world.plan.settings.time("returned", "virtual")


def is_settled(host: Host) -> bool:
    return host.world.now > find_recovery(host) and has_core(host)


def are_connected(one: Site, other: Site, directions: Callable[[Iterable[bool]], bool] = all) -> bool:
    """Only one site dials. So they are connected for certain if `all` directions work, and perhaps if `any` does."""
    return any(directions((reaches(a, b, CORE_PORT), reaches(b, a, CORE_PORT))) for a in find_majority(one) for b in find_majority(other))


def are_linked(one: Site, other: Site) -> bool:
    return bool(one.links.get(other) and other.links.get(one))


def answers_with_unhealthy(instance: Instance) -> bool:
    return instance.service == "web" and instance.host.world.has("none-healthy")


def has_floor(instance: Instance) -> bool:
    return instance.service == "web" and instance.host.world.has("floor")


def may_be_under_floor(instance: Instance) -> bool:
    """Whether the floor may keep it while its check fails. It never needs to if all others serve."""
    others = [other for other in instance.host.world.instances if other.service == instance.service and other is not instance]
    nearby = [other for other in others if other.host.site is instance.host.site and not other.is_copy]
    are_enough = len(nearby) > 1 and all(is_expected(other, other.host) and is_at_rest([other], instance.host) for other in nearby)
    return has_floor(instance) and not are_enough


def publishers(instance: Instance) -> list[Host]:
    """Returns the hosts whose agents write this instance into the tree."""
    return instance.source.followers if instance.source else [instance.host]


def is_published(instance: Instance) -> bool:
    """Whether a change of the instance reaches the tree."""
    source = instance.source
    return any(has_core(host) and (not source or reaches(host, source.host, source.place.get("port", 0))) for host in publishers(instance))


def may_be_withheld(instance: Instance) -> bool:
    """Whether its site has another primary, which may have replaced it."""
    return instance.is_primary and any(other.is_primary and other is not instance and other.host.site is instance.host.site
                                       for other in instance.host.world.instances)


def is_expected(instance: Instance, client: Host) -> bool:
    """Whether Roster can know that the instance lives, and should give it to clients on this host."""
    site, world = instance.host.site, client.world
    if not (instance.state == "serving" and instance.is_registered and instance.is_drained is False and instance.host.is_up and not instance.is_copy):
        return False
    may_lack_files = instance.service == "web" and instance.host.do_programs_fail
    if may_lack_files or instance.check == "role" and not instance.is_primary:
        return False
    if site is not client.site and not (client.site.rules.get(instance.service) and are_linked(site, client.site) and site.is_drained is False
                                        and are_connected(site, client.site)):
        return False
    served = instance.served.get(client, -math.inf)
    is_known = served > max(instance.changed, instance.host.changed if instance.host.has_left else 0)
    if instance.source and instance.source.state:
        return is_known and is_published(instance)
    if has_core(client) and is_published(instance):
        return True
    # Without a core, answers stay. And the only instance of a service is held.
    is_alone = sum(other.service == instance.service and other.host.site is site for other in world.instances) == 1
    is_held = is_alone and not instance.source and served > instance.host.changed - 3 > client.changed and has_core(client)
    stays = served > max(site.halted_since - 3, instance.host.changed) and instance.host.cut_off_since > site.halted_since - 3
    return (is_known and (is_held or stays) and site is client.site and reaches(client, instance.host, instance.port)
            and all(host.is_member and not host.has_left for host in publishers(instance)))


def is_flapping(instance: Instance) -> bool:
    """Whether it has just failed, for the third time lately."""
    now = instance.host.world.now
    failures = [at for (_, before), (at, state) in itertools.pairwise(instance.states) if before == "serving" != state]
    return len(failures) > 2 and now < min(failures[-3] + FLAPPING_LASTS, failures[-1] + ALERT_GAP)


def may_be_kept_out(instance: Instance) -> bool:
    """Whether it may have flapped lately, on a host with `keep_flapping_out`."""
    world, kept_out = instance.host.world, instance.host.world.plan.settings.kept_out
    failures = [at for at, state in instance.states if state != "serving"]
    return bool(kept_out) and len(failures) > 2 and world.now < failures[-1] + kept_out + FLAPPING_LASTS


def may_be_reset(instance: Instance | None, client: Host, opened: float) -> bool:
    """Whether the program, the network or Roster has had a reason to end a connection that was opened then."""
    world, settings = client.world, client.world.plan.settings
    if not instance or not instance.host.is_up or world.rules or max(world.rules_changed, client.changed, instance.host.changed) > opened - settings.session:
        return True
    if instance.check == "role":  # It may have lost its tag, or its place in the answers.
        is_steady = has_core(instance.host) and opened > max(find_recovery(client, instance.host), find_age(instance))
        return not (is_steady and is_expected(instance, client) and instance.host.site is client.site)
    has_hung = (instance.has_been({"hung"}, opened - settings.session, world.now - settings.hung)
                and (instance.has_been({"hung"}, world.now - settings.time("ill", "status")) or not is_published(instance)))
    return instance.has_been({"ended", "local"}, opened) or has_hung and world.has("close-hung")


def find_defect(instance: Instance, client: Host) -> str:
    """Returns why a request to this instance fails, as a row of the table of times; empty if it should work."""
    host = instance.host
    is_followed = is_published(instance) if instance.source else host is client or not is_cut_off(host)
    if host.site is not client.site and not are_connected(host.site, client.site):
        if are_connected(host.site, client.site, any):
            return "unchecked"
        return "site" if not any(each.is_up and reaches(client, each, 0) for each in host.site.hosts) else "source"
    if not reaches(client, host, instance.port):
        is_held_by_its_site = (host.site is not client.site and instance.state == "serving"
                               and all(reaches(each, host, instance.port) for each in host.site.servers))
        is_gone = (is_cut_off(host) and not is_held_by_its_site) if host in host.site.hosts else not host.is_up
        return "lost" if is_gone else "unreachable" if is_published(instance) else "unchecked"
    if instance.state == "serving":
        if instance.check != "role" or instance.is_primary:
            return ""
        return "role" if is_followed else "lost"
    if instance.state == "local":
        return "setup" if is_followed and client is not host else "unchecked"
    if instance.state != "ended" and (instance.check not in ("http", "role") or not is_followed or may_be_under_floor(instance)):
        return "unchecked"
    if instance.source and (instance.source.state or not is_followed):
        return "source"
    if not is_followed:
        return "lost"
    if instance.stopped_on_purpose is not None and instance.is_drained:
        return "planned"
    return "ended" if instance.state == "ended" else "ill"


def is_at_rest(instances: list[Instance], client: Host) -> bool:
    """Whether all stated times for these instances are over."""
    world, settings = client.world, client.world.plan.settings
    hosts = [client, *(host for instance in instances for host in [instance.host, *publishers(instance)])]
    ends = [find_recovery(*hosts) + settings.time("lost", "dns") - settings.session, *map(find_age, instances)]
    return has_core(client) and world.now > max(*ends, *(site.links_changed + settings.time("site", "dns") for site in world.sites if site.links))


def may_be_answered(instance: Instance | None, address: str, client: Host) -> bool:
    if instance is None or instance.is_copy:
        return False
    if instance.host.site is not client.site and not (are_connected(instance.host.site, client.site) and instance.host.site.links.get(client.site)):
        return True
    is_withdrawn = instance.host.address != address or instance.is_drained or instance.is_registered is False or instance.host.is_revoked
    if answers_with_unhealthy(instance) and not is_withdrawn and not any(
            is_expected(other, client) for other in client.world.instances if other.service == instance.service and other.host.site is instance.host.site):
        return True
    return not is_withdrawn and find_defect(instance, client) not in ("ended", "ill", "role", "lost")


def list_splits(site: Site, service: str, since: float) -> set[str]:
    """Returns the splits that the service may have had since then, in the words of `status`. The empty text stands for none."""
    writes = [write for write in site.hosts[0].world.history.writes if write.key == (site.name, "split", service)]
    last = max((write.begun for write in writes if write.is_acknowledged and write.ended <= since), default=-math.inf)
    return {str(write.value) for write in writes if write.ended >= last} | ({""} if last == -math.inf else set())


def list_recent_splits(instance: Instance) -> set[str]:
    return list_splits(instance.host.site, instance.service, instance.host.world.now - COPY_TIME)


def gives_nothing(split: str, instance: Instance) -> bool:
    return f"{instance.colour} 0 %" in split


def may_have_zero_share(instance: Instance) -> bool:
    return any(split == ANY or gives_nothing(split, instance) for split in list_recent_splits(instance))


def may_be_split_off(instance: Instance) -> bool:
    """Whether a split may leave it out of a DNS answer that has another instance."""
    return may_have_zero_share(instance) or any(split.endswith("--dns") for split in list_recent_splits(instance))


def list_peers(instance: Instance) -> list[Instance]:
    """Returns the instances of its service in its site, with itself."""
    return [each for each in instance.host.world.instances if each.service == instance.service and each.host.site is instance.host.site]


def can_take_clients(instance: Instance, client: Host) -> bool:
    """Whether it has a share, and nothing may keep it from the clients on this host."""
    return (not may_have_zero_share(instance) and is_expected(instance, client) and reaches(client, instance.host, instance.port)
            and is_at_rest([instance], client) and not may_be_kept_out(instance))


def may_serve_with_zero_share(instance: Instance) -> bool:
    return may_have_zero_share(instance) and not any(can_take_clients(each, each.host) for each in list_peers(instance))


def list_reserves(instance: Instance, client: Host) -> list[Instance]:
    """Returns its peers with 0 % that the client's host must know to live, although they have no clients."""
    if instance.service not in client.site.split_followed or instance.host.site is not client.site:
        return []
    return [each for each in list_peers(instance) if may_have_zero_share(each) and is_expected(each, client) and is_at_rest([each], client)]


def is_kept_for_its_tag(instance: Instance, client: Host, living: list[Instance]) -> bool:
    """Whether it is silent, and the last one with a tag that the client's host may know from no split."""
    splits = list_splits(instance.host.site, instance.service, client.cut_off_since - COPY_TIME)
    return (bool(instance.colour and splits & {"", ANY}) and not reaches(client, instance.host, instance.port)
            and all(each.colour != instance.colour or each.host.site is not client.site for each in living))


def must_be_spared(instance: Instance, client: Host, way: str, opened: float) -> bool:
    """Whether `roster split` has promised that it gets no connection which this host has opened then."""
    site = instance.host.site
    followed = site.split_followed.get(instance.service, math.inf)
    is_stuck = way == "kept" or way == "balancer" and (client.do_programs_fail or not client.free_bytes)
    if opened <= followed or is_stuck or instance.is_copy or site is not client.site and client.world.rules:
        return False
    return (all(gives_nothing(split, instance) for split in list_splits(site, instance.service, followed))
            and any(can_take_clients(each, client) for each in list_peers(instance)))


def find_undisturbed(instance: Instance, client: Host) -> float:
    """Returns since when the client's site has reached this instance of another site, which has served all the time. Infinity if it does not now."""
    world, site, other = client.world, client.site, instance.host.site
    is_linked = site.rules.get(instance.service) and not site.has_changed_order and other.is_drained is False and are_linked(site, other)
    is_reached = all(reaches(host, instance.host, instance.port) for host in [client, *site.servers]) and not any(map(loses_packets, world.hosts))
    if not (is_linked and is_reached and has_core(client) and has_core(instance.host) and is_expected(instance, instance.host)):
        return math.inf
    return max(instance.changed, instance.host.changed, client.changed, *(max(each.links_changed, each.core_changed) for each in (site, other)))


def is_out_on_purpose(instance: Instance) -> bool:
    is_drained = instance.is_drained is not False or instance.host.site.is_drained is not False
    return is_drained or instance.stopped_on_purpose is not None or not instance.is_registered or instance.host.has_left


def list_source_facts(instances: list[Instance]) -> set[str]:
    return {fact for each in instances if each.source for fact in ["has source", *["only instance of its source"] * each.source.has_lost_only_instance]}


def may_overlook_full_core(host: Host) -> bool:
    """Whether it has a session with a full server, and no setting that makes it write when its programs fail to connect."""
    is_watching = host.world.has("virtual") or host.world.has("connections")
    reached = [server for server in host.site.servers if server.has_agent and reaches(host, server, CORE_PORT)]
    has_written = any(each.state == "ended" and each.changed > host.site.halted_since and not each.source for each in host.instances)
    return (not is_watching and not has_written and len(reached) > len(host.site.servers) // 2
            and any(server is not host and not server.free_bytes for server in reached))


def explain(request: Request, client: Host, peer: tuple[str, int] | None) -> Request:
    """Adds the truth to a request that has failed. `peer` is where it went."""
    world, site = client.world, client.site
    target = world.by_address.get(peer)
    concerned = [instance for instance in world.instances if instance.service == request.service and not instance.is_copy
                 and (instance.host.site is site or site.rules.get(request.service, False) is not False)]
    living = [instance for instance in concerned if is_expected(instance, client) and reaches(client, instance.host, instance.port)]
    # A recent change of an instance is an excuse. So is the core's trouble, but not for forgetting an instance.
    since = max([instance.changed for instance in concerned] + [host.changed for instance in concerned for host in [instance.host, *publishers(instance)]],
                default=0)
    hosts = [client, *([] if not target else publishers(target) if target.source else target.host.site.servers)]
    recovery = find_recovery(*hosts)
    if not target and any(instance.served.get(client, 0) > max(instance.changed, instance.host.changed) and instance.host.site is site
                          for instance in living):
        recovery = client.changed + world.plan.settings.time("returned", "virtual")
    elif not target and living:
        recovery = find_recovery(client, *(instance.host for instance in living))
    if any(instance.host.site is not site for instance in living + ([target] if target else [])):
        recovery = max(recovery, *(each.links_changed + world.plan.settings.time("site", "virtual") for each in world.sites))
    event = find_event(request, client, peer, concerned, bool(living))
    if target and not has_core(client) and target.host is not client and event != "agent":
        is_noticed = not reaches(client, target.host, target.port) or target.state in ("ended", "local") or target.host.address != peer[0]
        if is_noticed and is_coreless(client) and target.host.site is site and not any(map(loses_packets, (client, target.host))):
            event = "coreless"
        else:
            living = []
    if request.way == "balancer" and not has_core(client) and not client.has_had_core:
        living = []
    if request.way == "balancer" and (client.do_programs_fail or not client.free_bytes) and is_seen(event, request.way):
        event = "setup" if client.do_programs_fail else "host"
    if event in ("unreachable", "source") and target:
        living = [instance for instance in living if instance.host.site is target.host.site]
    if target and event != "returned":
        since = max(target.changed, target.host.changed, target.host.recovered + world.plan.settings.time("returned", "virtual"),
                    min((find_age(instance, event) for instance in living), default=since))
    if event in ("unreachable", "coreless"):
        since = max(since, note_miss(request, client, target))
        if living and all(map(may_be_kept_out, living)):
            since += world.plan.settings.time(event, "status") if event == "unreachable" else math.inf if request.way == "connection" else 0
    since = max(since, recovery)
    if (event == "role" and request.way != "connection" and (target.host.site is site or find_age(target) > recovery)
            and any(max(target.changed, client.changed, site.core_changed * bool(site.restored)) < at <= request.begun
                    for at in target.left_out.get(client, []))):
        since = target.changed if client is not target.host else since  # Nothing excuses that a host gives back a role which it has seen end.
    is_hurt = not living and is_hurt_by_drain(request, client, target, concerned)
    on_purpose = site.is_drained is not False or any(map(is_out_on_purpose, concerned)) or any(world.now < each.host.job_until for each in concerned)
    is_young = (not world.has("expect") or request.service == "new") and event in ("down", "lost")
    on_purpose = on_purpose or is_young and any(not instance.host.is_member for instance in concerned)  # It was revoked.
    facts = {"has target" if target else "no target", *["no core"] * (not has_core(client))}
    facts |= {"other site"} if any(instance.host.site is not site for instance in ([target] if target else living)) else set()
    facts |= {"external instances"} if target and any(each.host not in each.host.site.hosts for each in world.instances
                                                     if each.host.site is target.host.site and each.source) else set()
    facts |= list_source_facts(concerned)
    facts |= {"kept for its tag"} if target and event == "coreless" and is_kept_for_its_tag(target, client, living) else set()
    facts |= {"unaware of a full core"} if may_overlook_full_core(client) else set()
    if world.has("asked") and any(kind == "resets" and request.begun - 10 < time.ended <= request.begun for kind, time in world.steps):
        facts.add("asked, just after resets")
    facts |= {"flapping pod"} if target and target.service == "pod" and is_flapping(target) else set()
    facts |= {"flapping in another site" for instance in concerned if instance.host.site is not site and is_flapping(instance)}
    facts |= {"hurt by a drain"} if is_hurt else set()
    facts |= {f"check:{target.check}", f"state:{target.state}"} if target else set()
    told_by = {client.node} if event == "unreachable" or request.way != "dns" or not has_core(client) else set()
    told_by |= {target.host.node} if target and event == "unreachable" else set()
    told_by |= {instance.host.node for instance in concerned if is_young and is_cut_off(instance.host)}  # The list of notices is short.
    told_by |= {host.node for instance in concerned if instance.source for host in publishers(instance)}
    told_by |= {each.name for each in world.sites if any(instance.host.site is each is not site for instance in concerned)}
    if event == "ill" and request.way == "connection":  # The instance has left the answers, so only its own site has a problem.
        site = target.host.site
    return request._replace(
        event="planned" if is_hurt else event, since=since, has_instance=bool(living) or is_hurt or event == "planned" and not target,
        also_told_by=frozenset(told_by),
        sections=("Wrong", *(["OnPurpose"] if on_purpose and event != "agent" else []), *(["Notices"] if is_young else [])),
        can_alert=world.has("alerts") and world.now > find_recovery(*site.servers) and len(find_majority(site)) == len(site.servers),
        site=site.name, facts=world.facts() | facts)


def note_miss(request: Request, client: Host, target: Instance) -> float:
    """Returns since when the client's host can know that its programs fail to connect: since one has waited, or the second was refused."""
    changed = max(target.changed, target.host.changed, client.changed, *(each.links_changed for each in client.world.sites))
    if target.first_missed.get(client, -1) > changed:
        return target.first_missed[client]
    is_refused = request.error.endswith(REFUSED)
    if target.refused.get(client, -1) > max(changed, request.ended - 55) if is_refused else not request.error.endswith(RESET):
        target.first_missed[client] = request.ended
    if is_refused:
        target.refused[client] = request.ended
    return request.ended


def was_served_since_drain(client: Host, instances: list[Instance], drained: Site) -> bool:
    """If another site has served the client meanwhile, the drain has not taken its last instance."""
    return any(each.served.get(client, 0) > drained.drain_began for each in instances if each.host.site is not drained)


def is_hurt_by_drain(request: Request, client: Host, target: Instance | None, concerned: list[Instance]) -> bool:
    """Whether a drain without a warning has taken the last instance that this client reaches, although Roster knew that."""
    world = client.world
    within_reach = [instance for instance in concerned if reaches(client, instance.host, instance.port)]
    if not target:
        return any(instance.host.site is not client.site and instance in instance.host.site.drained_safely and instance.state == "serving"
                   and find_age(instance) < world.now and are_linked(client.site, instance.host.site)
                   and not was_served_since_drain(client, concerned, instance.host.site) for instance in within_reach)
    noticed = target.first_missed.get(client, math.inf) + world.plan.settings.time("unreachable", "status")
    return (request.way == "virtual" and find_defect(target, client) == "unreachable"
            and any(instance.is_drained and (instance.stopped_on_purpose or 0) > noticed for instance in within_reach))


def find_age(instance: Instance, event: str = "") -> float:
    """Returns since when Roster must know that the instance lives. The time of the row "role" includes the check that finds a new primary."""
    changed = max(instance.changed_but_for_role if event == "role" else instance.changed, instance.host.changed,
                  *(host.changed for host in publishers(instance)))
    return max(instance.changed, changed + instance.host.world.plan.settings.time("returned", "virtual"))


def find_event(request: Request, client: Host, peer: tuple[str, int] | None, concerned: list[Instance], has_instance: bool) -> str:
    world, target = client.world, client.world.by_address.get(peer)
    if not client.has_agent:
        return "agent"
    if loses_packets(client) or (target and loses_packets(target.host)):
        return "unchecked"
    if target and target.source and request.way == "connection" and find_defect(target, client) == "ill":
        return "unchecked"  # To Kubernetes, a pod that is not ready is not a problem.
    if target and world.has("close-hung") and (target.state, target.check, find_defect(target, client)) == ("hung", "http", "ill"):
        return "frozen" if target.host.site is client.site and has_core(client) else "ill"
    if target:
        return "lost" if target.host.address != peer[0] else find_defect(target, client) or "returned"
    if has_instance:
        return "returned"
    # Work that has passed the gate has taken the last instance, although the gate has had time to learn of the others.
    began = max((instance.stopped_on_purpose or -math.inf for instance in concerned if instance.host.site is client.site), default=-math.inf)
    others = [instance for instance in concerned if instance.stopped_on_purpose is None and instance.host.site is client.site]
    is_known = all(find_age(instance) < began for instance in others) and world.plan.settings.time("returned", "virtual") + client.site.core_changed < began
    is_several = sum(instance.host.site is client.site and bool(instance.is_registered) and instance.host.is_member and not instance.host.has_left
                     for instance in concerned) > 1
    numbers = [write.value for write in world.history.writes if write.key == (client.site.name, "expect", request.service)]
    is_unprotected = numbers[-1:] == [1] and all(is_cut_off(instance.host) for instance in others) and bool(others)
    if is_known and is_several and not is_unprotected:
        return "planned"
    return "unchecked" if not any(instance.is_registered for instance in concerned) else "down"
