"""A Docker engine, a Kubernetes API server and a Consul, each with as much of its protocol as Roster's modules use."""

import asyncio
import contextlib
import datetime
import json
import urllib.parse
import zlib
from typing import Any, NamedTuple

from simulator import Connection
from world import Host, Instance, Site, World

EPOCH = 1_893_456_000  # what clocks show when a history begins; see simulator/hosts.cpp


class Request(NamedTuple):
    connection: Connection
    path: str
    query: dict[str, str]
    body: bytes


class Source:
    """An HTTP server that lists instances. Like the agents' client, it uses each connection for one request.

    Its state is empty if it is well. Otherwise it is "stopped", "silent", "late", or "empty" if it has lost its data.
    """

    name: str

    def __init__(self, world: World, host: Host, followers: list[Host], instances: list[Instance], nodes: list[str], **place: Any) -> None:
        """`nodes` are those that Roster makes up for this source. Its problems are reported by a follower, or by the master.

        `place` is the port or the path on which it listens.
        """
        self.world, self.host, self.followers, self.instances, self.place = world, host, followers, instances, place
        self.names = {*nodes, *(instance.service for instance in instances), *(each.node for each in followers + host.site.servers)}
        self.state, self.delay, self.changed = "", 0.0, 0.0
        self.has_lost_only_instance = False  # It is empty, and had just one before.
        self.listed: dict[str, Any] = {}  # It is replaced, and never changed.
        self.version = 1  # grows with each change of `listed`
        self.first_version = 1  # since it has last lost or regained its data
        self.connections: dict[Connection, None] = {}
        self.outbox: asyncio.Queue[tuple[float, Connection, bytes]] = asyncio.Queue()  # with the time at which each piece is due
        self.is_awake = asyncio.Event()
        self.is_awake.set()
        self.listener = world.simulator.add_receiver(self.accept)
        world.simulator.spawn(self.deliver())

    def configure(self, host: Host) -> str:
        """Returns the lines for a follower's roster.toml."""
        raise NotImplementedError

    def describe(self, instances: list[Instance]) -> dict[str, Any]:
        """Returns what the server knows if it has these instances."""
        raise NotImplementedError

    async def answer(self, request: Request) -> None:
        raise NotImplementedError

    def set_state(self, state: str) -> None:
        self.changed = self.world.now
        self.has_lost_only_instance = state == "empty" and sum(each.state != "ended" for each in self.instances) == 1
        if "empty" in (self.state, state):
            self.restart()
        self.state, self.delay = state, self.world.chance.uniform(2, 8) if state == "late" else 0
        if state == "silent":
            self.is_awake.clear()
        else:
            self.is_awake.set()
        self.update()

    def restart(self) -> None:
        """The server comes back at once with other data, and has no events that lead there."""
        self.hang_up(*self.connections)
        self.version = self.first_version = self.version + 1

    def update(self) -> None:
        if self.host.is_on and self.state != "stopped":
            self.world.simulator.call("listen", id=self.listener, host=self.host.name, **self.place)
        else:
            self.world.simulator.call("close", id=self.listener)
            self.hang_up(*self.connections)
        if (listed := self.describe([] if self.state == "empty" else self.instances)) != self.listed:
            self.listed, self.version = listed, self.version + 1
            for connection in self.connections:
                connection.changed.set()

    def accept(self, _what: str, details: dict[str, Any]) -> None:
        connection = Connection(self.world.simulator, accepted=details["id"])
        self.connections[connection] = None
        self.world.simulator.spawn(self.serve(connection))

    def hang_up(self, *connections: Connection) -> None:
        for connection in connections:
            self.connections.pop(connection, None)
            connection.close()

    async def serve(self, connection: Connection) -> None:
        with contextlib.suppress(ConnectionError):
            (_, target, _), body = await connection.read_message()
            await self.is_awake.wait()
            path, _, query = target.partition("?")
            if connection in self.connections:
                await self.answer(Request(connection, path, dict(urllib.parse.parse_qsl(query)), body))
                self.send(connection, b"0\r\n\r\n")
        self.send(connection, b"")

    async def wait_for_change(self, request: Request, version: int, seconds: float | None = None) -> None:
        """Returns when the server has a later version, or when the time is over."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await request.connection.wait_for(lambda: self.version > version)

    def reply(self, request: Request, *documents: Any, status: str = "200 OK", header: str = "") -> None:
        """Begins the response, to which `write` can add further documents."""
        self.send(request.connection, f"HTTP/1.1 {status}\r\n{header}Content-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n".encode())
        for document in documents:
            self.write(request, document)

    def write(self, request: Request, document: Any) -> None:
        line = json.dumps(document).encode() + b"\n"
        self.send(request.connection, b"%x\r\n%s\r\n" % (len(line), line))

    def send(self, connection: Connection, piece: bytes) -> None:
        """An empty piece closes the connection."""
        self.outbox.put_nowait((self.world.now + self.delay, connection, piece))

    async def deliver(self) -> None:
        while True:
            due, connection, piece = await self.outbox.get()
            await asyncio.sleep(due - self.world.now)
            await self.is_awake.wait()
            if piece:
                connection.send(piece)
            else:
                self.hang_up(connection)


class Engine(Source):
    """Its containers are on the host's network, and have no health check. A container ends with its program."""

    name = "Docker"

    def __init__(self, world: World, site: Site) -> None:
        host = world.chance.choice(site.hosts)
        instances = [Instance(host, service, port, "tcp", source=self) for service, port in (("box", 8091), ("crate", 8092))]
        super().__init__(world, host, [host], instances, [], path=str(host.folder / "docker.sock"))
        self.states: dict[str, dict[str, Any]] = {instance.id: {"Status": "created"} for instance in instances}

    def configure(self, host: Host) -> str:
        return f'containers.socket = "{self.place["path"]}"\n'

    def read_clock(self) -> float:
        return EPOCH + self.world.now + self.host.clock_error + self.host.site.clock_error

    def describe(self, instances: list[Instance]) -> dict[str, Any]:
        time = datetime.datetime.fromtimestamp(self.read_clock(), datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        for instance in self.instances:
            state, is_running = self.states[instance.id], instance.state != "ended" and self.host.is_on
            if is_running and state["Status"] != "running":
                state.update(Status="running", StartedAt=time, ExitCode=0)
            elif not is_running and state["Status"] == "running":
                state.update(Status="exited", FinishedAt=time, ExitCode=int(instance.stopped_on_purpose is None))
        return {instance.id: {"Id": instance.id, "Name": f"/{instance.id}", "State": dict(self.states[instance.id]), "HostConfig": {"NetworkMode": "host"},
                              "Config": {"Image": instance.service, "Labels": {"roster.name": instance.service}, "ExposedPorts": {f"{instance.port}/tcp": {}}}}
                for instance in instances}

    async def answer(self, request: Request) -> None:
        match request.path.removeprefix("/v1.41").split("/")[1:]:
            case ["_ping"]:
                self.reply(request, header="Api-Version: 1.41\r\n")
            case ["events"]:
                await self.stream_events(request)
            case ["containers", "json"]:
                self.reply(request, [{"Id": key, "State": container["State"]["Status"]} for key, container in self.listed.items()])
            case ["containers", key, "json"] if key in self.listed:
                self.reply(request, self.listed[key])
            case _:
                self.reply(request, {"message": "No such container"}, status="404 Not Found")

    async def stream_events(self, request: Request) -> None:
        self.reply(request)
        while True:
            before = self.listed
            await self.wait_for_change(request, self.version)
            for key, container in self.listed.items():
                if container != before.get(key):
                    state = container["State"]
                    self.write(request, {"Type": "container", "Action": "start" if state["Status"] == "running" else "die",
                                         "Actor": {"ID": key, "Attributes": {"exitCode": str(state["ExitCode"])}}, "timeNano": int(self.read_clock() * 1e9)})


class Kubernetes(Source):
    """It has one Service with one EndpointSlice. Its readiness probes take no time."""

    name = "Kubernetes"

    def __init__(self, world: World, site: Site) -> None:
        instances = [Instance(Host(world, site, f"pod{number}"), "pod", 8093, "http", source=self) for number in (1, 2, 3)]
        super().__init__(world, Host(world, site, "kube"), site.hosts[-2:], instances, ["kubernetes"], port=8080)

    def configure(self, host: Host) -> str:
        (host.folder / "kubeconfig").write_text(json.dumps({
            "current-context": "kube", "contexts": [{"name": "kube", "context": {"cluster": "kube"}}],
            "clusters": [{"name": "kube", "cluster": {"server": f"http://{self.host.address}:{self.place['port']}"}}]}))
        return f'kubernetes.kubeconfig = "{host.folder}/kubeconfig"\n'

    def describe(self, instances: list[Instance]) -> dict[str, Any]:
        """Returns the only object of each resource."""
        if not instances:
            return {}
        service, port = instances[0].service, instances[0].port
        metadata = {"namespace": "default", "name": service, "labels": {"roster.name": service, "kubernetes.io/service-name": service}}
        endpoints = [{"addresses": [instance.host.address], "targetRef": {"name": instance.host.name},
                      "conditions": dict.fromkeys(("ready", "serving"), instance.state == "serving")} for instance in instances]
        return {"services": {"metadata": metadata}, "endpointslices": {"metadata": metadata, "ports": [{"port": port}], "endpoints": endpoints}}

    async def answer(self, request: Request) -> None:
        resource = request.path.split("/")[-1]
        if "watch" in request.query:
            return await self.watch(request, resource, int(request.query["resourceVersion"]))
        self.reply(request, {"metadata": {"resourceVersion": str(self.version)}, "items": [self.listed[resource]] if self.listed else []})

    async def watch(self, request: Request, resource: str, version: int) -> None:
        if version < self.first_version:
            return self.reply(request, {"type": "ERROR", "object": {"kind": "Status", "code": 410, "message": "too old resource version"}})
        self.reply(request)
        end = self.world.now + int(request.query["timeoutSeconds"])
        while True:
            await self.wait_for_change(request, version, end - self.world.now)
            if self.version == version:
                return
            version = self.version
            if listed := self.listed.get(resource):
                self.write(request, {"type": "MODIFIED", "object": listed | {"metadata": listed["metadata"] | {"resourceVersion": str(version)}}})


class Consul(Source):
    """It has one server, and its checks take no time. It stores what the bridge registers.

    In the state "refusing", the token that has written last may only read.
    """

    name = "Consul"

    def __init__(self, world: World, site: Site) -> None:
        instances = [Instance(Host(world, site, f"old{number}"), "old", 8094, "http", source=self) for number in (1, 2)]
        nodes = ["consul-bridge", *(f"{instance.host.name}-consul" for instance in instances)]
        server = Host(world, site, "consul")
        nodes.append(f"{server.name}-consul")
        super().__init__(world, server, site.hosts[-2:], instances, nodes, port=8500)
        self.nodes: dict[str, dict[str, Any]] = {}  # that the bridge has registered
        self.copies: dict[tuple[str, str], dict[str, Any]] = {}  # its registrations, by node and id
        self.writer = ""  # the token that has written last
        self.catalog_version = self.version  # of the last change that was not one of a check

    def configure(self, host: Host) -> str:
        return f'consul = {{ url = "http://{self.host.address}:{self.place["port"]}", token = "{host.name}" }}\n'

    def list_passing(self, service: str) -> list[str]:
        return [copy["Service"]["ID"] for copy in self.copies.values() if copy["Service"]["Service"] == service and copy["Check"]["Status"] == "passing"]

    def restart(self) -> None:
        super().restart()
        self.nodes, self.copies, self.catalog_version = {}, {}, self.version

    def update(self) -> None:
        before = self.listed
        super().update()
        if [node | {"Checks": []} for node in before.values()] != [node | {"Checks": []} for node in self.listed.values()]:
            self.catalog_version = self.version

    def list_failing(self) -> list[dict[str, Any]]:
        return [check | {"Node": name} for name, node in self.listed.items() for check in node["Checks"] if check["Status"] != "passing"]

    def describe(self, instances: list[Instance]) -> dict[str, Any]:
        """Returns the nodes by their names."""
        nodes = [{"Node": self.host.name, "Address": self.host.address, "Services": [{"ID": "consul", "Service": "consul", "Port": 8300}]}]
        for instance in instances:
            status = "passing" if instance.state == "serving" else "critical"
            nodes.append({"Node": instance.host.name, "Address": instance.host.address,
                          "Services": [{"ID": instance.id, "Service": instance.service, "Port": instance.port}],
                          "Checks": [{"CheckID": f"service:{instance.id}", "ServiceID": instance.id, "Status": status, "Output": instance.state}]})
        for name, node in self.nodes.items():
            copies = [copy for copy in self.copies.values() if copy["Node"] == name]
            nodes.append(node | {"Services": [copy["Service"] for copy in copies], "Checks": [copy["Check"] for copy in copies]})
        for node in nodes:  # The bridge only compares this index.
            node["Checks"] = [check | {"ModifyIndex": zlib.crc32(f"{check['Status']} {check['Output']}".encode())} for check in node.get("Checks", [])]
        return {node["Node"]: node for node in nodes}

    async def answer_read(self, request: Request) -> None:
        def index() -> int:
            return self.catalog_version if request.path.startswith("/v1/catalog/") else self.version

        if "index" in request.query:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(int(request.query["wait"].removesuffix("s"))):
                    await request.connection.wait_for(lambda: index() > int(request.query["index"]))
        nodes = list(self.listed.values())
        documents = {"/v1/internal/ui/nodes": nodes, "/v1/health/state/any": self.list_failing(),
                     "/v1/catalog/nodes": [{"Node": name} for name in self.listed],
                     "/v1/catalog/services": {service["Service"]: [] for node in nodes for service in node["Services"]},
                     **{f"/v1/internal/ui/node/{name}": node for name, node in self.listed.items()}}
        if request.path not in documents:
            return self.reply(request, status="404 Not Found")
        self.reply(request, documents[request.path], header=f"X-Consul-Index: {index()}\r\n")

    async def answer(self, request: Request) -> None:
        if not request.body:
            return await self.answer_read(request)
        token = request.connection.headers["x-consul-token"]
        if self.state == "refusing" and token == self.writer:
            return self.reply(request, "Permission denied", status="403 Forbidden")
        self.writer = self.writer if self.state == "refusing" else token
        {"/v1/catalog/register": self.register, "/v1/catalog/deregister": self.deregister}[request.path](json.loads(request.body))
        self.update()
        self.reply(request, True)

    def register(self, entry: dict[str, Any]) -> None:
        name = entry["Node"]
        if name not in self.nodes or not entry["SkipNodeUpdate"]:
            self.nodes[name] = {"Node": name, "Address": entry["Address"], "TaggedAddresses": entry["TaggedAddresses"], "Meta": entry["NodeMeta"]}
        if "Service" in entry:
            self.copies[name, entry["Service"]["ID"]] = entry

    def deregister(self, entry: dict[str, Any]) -> None:
        if "ServiceID" in entry:
            self.copies.pop((entry["Node"], entry["ServiceID"]), None)
        else:
            self.nodes.pop(entry["Node"], None)
            self.copies = {key: copy for key, copy in self.copies.items() if copy["Node"] != entry["Node"]}


SOURCES = {"containers": Engine, "kubernetes": Kubernetes, "consul": Consul}
