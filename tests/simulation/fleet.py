"""Sets up the sites of a plan as an operator would, and plays the programs that their agents start."""

import asyncio
import base64
import json
import shutil
from collections.abc import Awaitable, Callable

import outside
import truth
from clients import Client, contend_for_lock
from comparisons import watch_active_site, watch_exclusive_name, watch_primary, watch_printer, watch_status
from guarantees import DEFAULTS
from outage_judge import Alert, Fault
from simulator import Result
from world import DEPLOYED, Host, Instance, Site, World

SITES = ("east", "west", "north")
PORTS = {"web": 8081, "api": 8082, "db": 8083, "solo": 8084, "new": 8085, "far": 8086, "ledger": 8087, "print": 631}
# Agents look whether a program exists. This one is never run: its first argument says what World.programs plays.
PROGRAM = "/bin/true"
UPSTREAMS = ("upstreams\n{{#services}}{{#instances}}{{^draining}}{{name}} {{address}} {{port}} {{#backup}}backup{{/backup}}\n"
             "{{/draining}}{{/instances}}{{/services}}")
RECOVERY = 30  # seconds for which a job waits for the services of a host
WARM_UP = 12  # seconds
CHECK_TIMEOUT = 10  # the default of an HTTP check
STEP_FOLLOWED_WITHIN = 10  # seconds in which a server learns that all other clocks have stepped too
NOT_FOUND = 4
UPDATE_SECRET = b"signs the updates of the leases."
DONE = Result(0, "", "")
Run = Callable[..., Awaitable[Result]]  # runs a command on a host


def write_settings(host: Host) -> None:
    """A time that has its default is left out, so that the judge notices if the agents have another default."""
    world, site, folder, settings = host.world, host.site, host.folder, host.world.plan.settings
    text = f"""
        node = "{host.node}"
        data_dir = "{folder}/data"
        services_dir = "{folder}/services.d"
        datacenter = "{site.name}"
        leave_on_terminate = false
        http.listen = ["unix:{folder}/http.sock"]
        dns.name_links = false
        checks.keep_flapping_out = "{settings.kept_out}s"
        command = [{{ name = "restart", run = ["{PROGRAM}", "restart", "{{service}}"], params = {{ service = "[a-z]+" }}, recovery = "{RECOVERY}s" }}]
        """
    text += f'dns.ttl = "{settings.ttl}s"\n' * (settings.ttl != DEFAULTS.ttl)
    text += f'coord.session_timeout = "{settings.session}s"\n' * (settings.session != DEFAULTS.session)
    if not world.has("invited"):
        role = f'secret_file = "{folder}/secret"' if host in site.servers else f'token_file = "{folder}/token"'
        text += f"cluster = {{ servers = {json.dumps([server.address for server in site.servers])}, {role} }}\n"
    if host in site.servers:
        text += (f'dns.key = [{{ name = "lease", secret = "{base64.b64encode(UPDATE_SECRET).decode()}" }}]\n'
                 'dns.update = [{ key = "lease", names = ["*.leased"] }]\n')
    if world.has("alerts"):
        text += f'alerts = {{ command = ["{PROGRAM}", "alert"], after = "{settings.alerts_after}s" }}\n'
    if world.has("asked") and host not in site.servers and not any(host in source.followers for source in site.sources):
        text += 'catalog.follow = "asked"\n'
    if world.has("external") and host in [*site.servers, site.hosts[-1]]:
        text += "checks.external = true\n"
    if world.has("key-bound"):
        text += "catalog.key_bytes_max = 1000\n"  # Two keys fit.
    if world.has("virtual") or world.has("connections"):
        close_hung = settings.hung * world.has("close-hung")
        text += f'connections = {{ virtual = true, close_dead = {json.dumps(world.has("connections"))}, close_hung = "{close_hung}s" }}\n'
    if world.has("balancer") and host in site.client_hosts:
        (folder / "upstreams.mustache").write_text(UPSTREAMS)
        sixth = round(1000 * settings.wait / 6)
        wait = f', wait_min = "{sixth}ms", wait_max = "{5 * sixth}ms"' * (settings.wait != DEFAULTS.wait)
        text += (f'sink = [{{ name = "edge", kind = "template", services = ["*"], template = "{folder}/upstreams.mustache", into = "{folder}/upstreams", '
                 f'reload = ["{PROGRAM}", "reload"]{wait} }}]\n')
    if any(instance.service == "web" for instance in host.instances):
        text += f'files = [{{ set = "web", services = ["web"], into = {{ "web.conf" = "{folder}/web.conf" }}, reload = ["{PROGRAM}", "restart", "web"] }}]\n'
    text += "".join(source.configure(host) for source in site.sources if host in source.followers)
    text += "".join(declare(instance) for instance in host.instances if instance.service in ("web", "db", "solo", "far"))
    text += "".join(f'[[service]]\nname = "{name}"\nport = {port}\n' for name, port, _ in host.quiet_services)
    (folder / "roster.toml").write_text(text)


def declare(instance: Instance) -> str:
    plan = instance.host.world.plan
    interval = plan.interval or plan.settings.check // 2
    timeout = plan.settings.check - interval
    times = f'interval = "{interval}s"' + f', timeout = "{timeout}s"' * (timeout != CHECK_TIMEOUT)
    checks = {"http": f'{{ http = "http://127.0.0.1:{instance.port}/", {times} }}', "": "",
              "role": f'{{ tcp = ":{instance.port}", {times} }}, {{ args = ["{PROGRAM}", "role"], tag = "primary", {times} }}'}
    meta = 'meta.dns-none-healthy = "all"\n' * truth.answers_with_unhealthy(instance) + 'meta.dns-floor = "60"\n' * truth.has_floor(instance)
    steering = f'tags = ["{instance.colour}"]\n' * bool(instance.colour) + f'warm_up = "{WARM_UP}s"\n' * warms_up(instance)
    return f'[[service]]\nname = "{instance.service}"\nid = "{instance.id}"\nport = {instance.port}\n{meta}{steering}check = [{checks[instance.check]}]\n'


def warms_up(instance: Instance) -> bool:
    return instance.service in DEPLOYED and instance.host.world.has("warm-up")


async def persist(attempt: Callable[[], Awaitable[Result]], pause: float = 3) -> Result:
    """Repeats a command until it succeeds."""
    while (result := await attempt()).code:
        await asyncio.sleep(pause)
    return result


async def remove(attempt: Callable[[], Awaitable[Result]]) -> bool:
    """Repeats a command until it succeeds, or finds nothing left to remove. Returns whether it has succeeded."""
    while (code := (await attempt()).code) not in (0, NOT_FOUND):
        await asyncio.sleep(3)
    return code == 0


def registration(instance: Instance) -> list[str]:
    return ["register", instance.service, "--id", instance.id, "--port", str(instance.port), "--check-tcp", f":{instance.port}", "--interval", "1s",
            *["--tag", instance.colour] * bool(instance.colour), *["--warm-up", f"{WARM_UP}s"] * warms_up(instance)]


async def register(instance: Instance) -> Result:
    return await instance.host.roster(*registration(instance))


def find_console(site: Site) -> Host:
    """Returns a server on which an operator would work."""
    return (truth.find_majority(site) or [server for server in site.servers if server.is_member] or site.servers)[0]


async def is_in_cluster(host: Host) -> bool:
    cluster = host.is_up and await host.read("/v1/roster/cluster")
    return bool(cluster and cluster["Ready"] and cluster["Connected"] and {server.address for server in host.site.servers} & {
        server.partition(":")[0] for server in cluster["Servers"]})


async def use_token(host: Host, run: Run) -> bool:
    deadline = host.world.now + 45
    while host.world.has("invited") and (await run(host, "join", host.token)).code and host.world.now < deadline:
        await asyncio.sleep(3)
    while not (is_in := await is_in_cluster(host)) and host.world.now < deadline:
        await asyncio.sleep(0.5)
    return is_in


async def forget_cluster(host: Host) -> None:
    await host.stop_agent(leaves=False)
    for name in ("authority", "coord"):
        shutil.rmtree(host.folder / "data" / name, ignore_errors=True)
    (host.folder / "token").unlink(missing_ok=True)
    host.start_agent()


async def join_again(host: Host) -> None:
    await forget_cluster(host)
    await join(host)
    host.joined_again = host.world.now


async def join(host: Host, run: Run = Host.roster) -> None:
    """The host's agent runs. If a token has not worked for a while, the operator frees the host's name, and makes a new one."""
    site, world = host.site, host.world
    while True:
        if world.has("invited") or host not in site.servers:
            host.token = (await persist(lambda: run(find_console(site), "invite", *["--server"] * (host in site.servers)))).out.strip()
            (host.folder / "token").write_text(host.token)
        invited = world.now
        if await use_token(host, run):
            break
        if site.clock_advanced > invited - STEP_FOLLOWED_WITHIN:  # The token has expired, and the servers rightly report that they refuse it.
            world.history.faults.append(Fault("host", invited, world.now, {server.node for server in site.servers}))
        if host not in site.servers:
            await remove(lambda: find_console(site).roster("members", "revoke", host.name))
            await forget_cluster(host)
    host.is_member = True
    world.touch([host])


def start_clients(site: Site, service: str) -> None:
    world = site.hosts[0].world
    example = next(instance for instance in world.instances if instance.service == service)
    ways = ["dns", *(way for way in ("virtual", "balancer", "kept") if world.has(way)), *["connection"] * world.has("connections")]
    for host in site.client_hosts:
        for way in ([way for way in ways if way != "balancer"] if example.check == "role"
                    else world.chance.sample(ways, min(len(ways), 3 if service == "web" else 2))):
            if way != "kept" or service == "web":
                world.simulator.spawn(Client(host, way, service, example.port, example.check == "role").run())


def add_site(world: World, name: str, hosts: int, servers: int) -> Site:
    site = Site(name, len(world.sites) + 1)
    world.sites.append(site)
    site.hosts = [Host(world, site, f"{name}{number}") for number in range(1, hosts + 1)]
    site.servers = site.hosts[:servers]
    return site


def lay_out_site(world: World, name: str, hosts: int, servers: int) -> Site:
    site, chance = add_site(world, name, hosts, servers), world.chance
    site.client_hosts = list(dict.fromkeys([site.hosts[-1], chance.choice(site.hosts)]))
    services = [("web", max(3, hosts // 2), "http"), ("api", 2, "tcp"), ("solo", 1, ""), *[("db", 2, "role")] * world.has("primary")]
    services += [("far", 1, "http")] if world.has("failover") and len(world.sites) == len(world.plan.sites) else []  # Only the last site has it.
    for service, count, check in services:
        for number, host in enumerate(chance.sample(site.hosts, min(count, hosts))):
            Instance(host, service, PORTS[service], check).is_primary = check == "role" and number == 0
    for port in range(9000, 9020) if world.has("many-services") else []:
        chance.choice(site.hosts).quiet_services.append((f"quiet{port}", port, world.simulator.add_receiver(lambda *_: None)))
    if world.has("exclusive"):
        chance.choice(site.hosts).quiet_services.append(("ledger", PORTS["ledger"], world.simulator.add_receiver(lambda *_: None)))
    if world.has("external"):
        site.printer = Host(world, site, f"{name}-printer")
        site.printer.quiet_services.append(("print", PORTS["print"], world.simulator.add_receiver(lambda *_: None)))
    site.sources = [kind(world, site) for feature, kind in outside.SOURCES.items() if world.has(feature) and site is world.sites[0]]
    return site


async def start_site(world: World, site: Site) -> None:
    secret = f"{world.chance.getrandbits(256):064x}"
    for host in site.hosts:
        (host.folder / "secret").touch(0o600)
        (host.folder / "secret").write_text(secret)
        write_settings(host)
        host.start_agent()
    if world.has("invited"):
        await persist(lambda: site.hosts[0].roster("invite"), 0.2)  # From then on it publishes an address that others reach.
        site.hosts[0].is_member = True
        for host in site.servers[1:]:
            await join(host)
    else:
        await asyncio.gather(*map(join, site.servers))
    await asyncio.gather(*map(join, site.hosts[len(site.servers):]))
    instances = [instance for instance in world.instances if instance.host.site is site]
    for instance in instances:
        if instance.check == "tcp" and not instance.source:
            await persist(lambda: register(instance))
    for service in dict.fromkeys(instance.service for instance in instances) if world.has("expect") else []:
        count = sum(instance.service == service for instance in instances)
        await persist(lambda: site.servers[0].roster("expect", service, str(count)))
    if printer := site.printer:
        port, half = PORTS["print"], f"{world.plan.settings.check // 2}s"
        await persist(lambda: site.hosts[-1].roster("register", "print", "--node", printer.name, "--address", printer.address, "--port", str(port),
                                                    "--check-tcp", f"{printer.address}:{port}", "--interval", half, "--timeout", half))
    if world.has("files"):
        await persist(lambda: site.servers[0].roster("files", "push", "web", write_version(site.servers[0], 0)))


def write_version(host: Host, number: int) -> str:
    """Returns the path of a new web.conf."""
    (host.folder / str(number)).mkdir(exist_ok=True)
    (host.folder / f"{number}/web.conf").write_text(f"version {number}")
    return str(host.folder / f"{number}/web.conf")


async def start_balancer(host: Host) -> None:
    """Like nginx, it cannot start until the sink has written its file."""
    file = host.folder / "upstreams"
    with host.world.fault("returned", {host.node}):
        await asyncio.sleep(host.world.chance.uniform(0, 8))
        while not (file.exists() and file.read_text()):
            await asyncio.sleep(1)
        host.has_balancer = True
        await reload_balancer(host, [], "")
        await persist(lambda: host.roster("reload"))


async def link(one: Site, other: Site) -> Result:
    invited = await find_console(one).roster("sites", "invite")
    return invited if invited.code else await find_console(other).roster("sites", "join", invited.out.strip())


async def start_sites(world: World) -> None:
    world.programs = {"alert": record_alert, "role": tell_role, "reload": reload_balancer, "restart": restart_service}
    for host in world.hosts:
        host.apply()
    await asyncio.gather(*(start_site(world, site) for site in world.sites),
                         *(start_balancer(host) for site in world.sites for host in site.client_hosts if world.has("balancer")))
    for number, site in enumerate(world.sites):
        for other in world.sites[:number]:
            await persist(lambda: link(other, site))
            site.links[other] = other.links[site] = True


async def set_up(world: World) -> None:
    for name, size in zip(SITES, world.plan.sites):
        lay_out_site(world, name, *size)
    await start_sites(world)
    for site in world.sites if world.has("failover") else []:
        site.rules = dict.fromkeys(["web", "solo", "far", *["db"] * world.has("primary")], True)
        await persist(lambda: site.servers[0].roster("sites", "failover", *site.rules))
        await persist(lambda: site.servers[0].roster("sites", "failover", "solo", "--to", ",".join(each.name for each in world.sites)))  # active/passive
    if world.has("exclusive"):
        for site in world.sites:
            await persist(lambda: site.servers[0].roster("sites", "failover", "ledger", "--exclusive", "--to", SITES[0]))
        world.simulator.spawn(watch_exclusive_name(world))
    world.on_touch = lambda: truth.note_cores(world)
    world.touch(world.hosts)
    for site in world.sites:
        site.links_changed = world.now
        for service in dict.fromkeys(instance.service for instance in world.instances if instance.host.site is site or instance.service in site.rules):
            start_clients(site, service)
        for host in site.hosts[-3:] if world.has("locks") else []:
            world.simulator.spawn(contend_for_lock(host))
        if world.has("primary") and site.rules:
            world.simulator.spawn(watch_primary(site.client_hosts[0]))
        if site.rules and site is not world.sites[0]:
            world.simulator.spawn(watch_active_site(site.client_hosts[0]))
        if site.printer:
            world.simulator.spawn(watch_printer(site.printer))
        world.simulator.spawn(watch_status(world, site))


# --- The programs that agents start -----------------------------------------------------------------------------------------------


async def record_alert(host: Host, _args: list[str], given: str) -> Result:
    world, finding = host.world, json.loads(given)
    world.history.alerts.append(Alert(world.now, finding, host.site.name, world.facts()))
    world.reached.add(f"problem {finding['kind']}")
    world.tell(f"alert on {host.name}: {finding['state']} {finding['id']} {finding['kind']}: {finding['cause']}")
    return DONE


async def tell_role(host: Host, _args: list[str], _given: str) -> Result:
    database = next(instance for instance in host.instances if instance.check == "role")
    for _ in range(10):  # longer than the check's timeout
        if database.state == "hung":
            await asyncio.sleep(0.5)
    return Result(0 if database.state == "serving" and (database.is_primary or database.is_stale) else 2, "", "")


async def reload_balancer(host: Host, _args: list[str], _given: str) -> Result:
    if not host.has_balancer or host.do_programs_fail:
        return Result(1, "the balancer does not run", "")
    lines = [line.split() for line in (host.folder / "upstreams").read_text().splitlines()[1:]]
    host.upstreams = {}
    for service, address, port, *is_backup in lines:
        if not is_backup or all(len(line) > 3 for line in lines if line[0] == service):
            host.upstreams.setdefault(service, []).append((address, int(port)))
    return DONE


async def restart_service(host: Host, args: list[str], _given: str) -> Result:
    """Like `systemctl restart`, it returns before the program listens. A program that has a fault keeps it."""
    world, host.job_until = host.world, host.world.now + RECOVERY + 5 + WARM_UP * any(map(warms_up, host.instances))
    if host.do_programs_fail:
        return Result(1, "the unit is not installed", "")

    def finish(instance: Instance) -> None:
        instance.is_taken = False
        instance.change(state="serving", stopped_on_purpose=None)

    for instance in host.instances:
        if instance.service == args[0]:
            instance.restarts += 1
            if not instance.is_taken and instance.state == "serving":
                instance.is_taken = True
                instance.change(state="ended", stopped_on_purpose=world.now)
                world.simulator.loop.call_later(world.chance.uniform(0.5, 5), finish, instance)
    await asyncio.sleep(0.3)
    return DONE
