#!/usr/bin/python3
"""Measures a push of ten files: until it is active everywhere, the spread between the first and the last host, and the servers' CPU.

usage: tests/bench/files_bench.py [--binary build/release/roster] [--consul-template PROGRAM] [--confd PROGRAM] [--simulated 1000]

Ten agents in network namespaces, three of them servers, write real files; their reload command notes the time. consul-template
and confd follow ten keys through the same agents, which one transaction changes. Simulated hosts have a session each with one
server, and read and write the same znodes as an agent, but no disk. Needs root.
"""

import argparse
import asyncio
import base64
import contextlib
import itertools
import json
import os
import pathlib
import resource
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("--binary", type=pathlib.Path, default="build/release/roster")
parser.add_argument("--consul-template", type=pathlib.Path)
parser.add_argument("--confd", type=pathlib.Path)
parser.add_argument("--simulated", type=int, default=1000)
parser.add_argument("--pushes", type=int, default=10)
arguments = parser.parse_args()
os.environ["ROSTER_BINARY"] = str(arguments.binary.resolve())
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

import machines  # noqa: E402
from bare_hosts import Host  # noqa: E402
from readings import cpu_seconds  # noqa: E402
from roster import Agent, wait_until  # noqa: E402

NAMES = [f"{number}.conf" for number in range(10)]
CHANGES = itertools.count()


def next_content() -> str:
    return base64.b64encode(f"# {next(CHANGES):2046}".encode()).decode()


def push_body() -> dict:
    content = next_content()
    return {"Files": {f"site/{name}": {"Content": content} for name in NAMES}}


def measure(title: str, servers: list[subprocess.Popen], change: Callable[[], tuple[float, list[float]]]) -> None:
    """`change` returns when it began, and when each host had it."""
    change()  # The first one also sets the former files aside.
    cpu = cpu_seconds(*(one.pid for one in servers))
    runs = [change() for _ in range(arguments.pushes)]
    cpu = cpu_seconds(*(one.pid for one in servers)) - cpu
    totals = [1000 * (max(times) - begun) for begun, times in runs]
    spreads = [1000 * (max(times) - min(times)) for _, times in runs]
    print(f"{title:<28} everywhere p50 {statistics.median(totals):6.0f} ms, max {max(totals):6.0f} ms; "
          f"spread p50 {statistics.median(spreads):6.0f} ms, max {max(spreads):6.0f} ms; servers' CPU {1000 * cpu / len(runs):6.0f} ms each",
          flush=True)


class TenAgents:
    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.stack = stack
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="roster-bench-")))
        self.hosts = [Host(machine, folder) for machine in machines.Switch(10).machines]
        for place, host in enumerate(self.hosts):
            host.configure(f'[[files]]\nset = "web"\ninto."site/" = "{host.directory}/site"\ncheck = ["true"]\nreload = "{self.note(host)}"\n')
            stack.callback(host.start().kill)
            if place > 0:
                host.roster("join", self.hosts[0].invite(*(["--server"] if place < 3 else [])))
        wait_until("all take the set", lambda: self.hosts[0].roster("files", fails=None).stdout.count("10 active"), 60)
        wait_until("three vote", lambda: list(self.hosts[0].servers().values()) == ["voter"] * 3, 60)
        self.servers = [host.process for host in self.hosts[:3]]

    @staticmethod
    def note(host: Host) -> str:
        return f"date +%s.%N >> {host.directory}/reloads"

    def put(self, path: str, body: object) -> tuple[float, list[float]]:
        """Returns the times of a change. It has ended when no host has reloaded for a second."""
        for host in self.hosts:
            (host.directory / "reloads").write_text("")
        ran = self.hosts[0].run("sh", "-c", 'date +%s.%N; curl -sf -o /dev/null -X PUT "localhost:8500$0" -d "$1"', path, json.dumps(body), check=True)

        def quiet_times() -> list[float]:
            lines = [(host.directory / "reloads").read_text().split() for host in self.hosts]
            times = [float(said[-1]) for said in lines] if all(lines) else []
            return times if times and time.time() > max(times) + 1 else []

        return float(ran.stdout), wait_until("all hosts reload", quiet_times, 60, every=0.25)

    def set_keys(self) -> tuple[float, list[float]]:
        content = next_content()
        return self.put("/v1/txn", [{"KV": {"Verb": "set", "Key": f"web/{name}", "Value": content}} for name in NAMES])

    def measure_other(self, title: str, command: Callable[[Host], list[str]]) -> None:
        seed = [{"KV": {"Verb": "set", "Key": f"web/{name}", "Value": ""}} for name in NAMES]
        self.hosts[0].run("curl", "-sf", "-X", "PUT", "localhost:8500/v1/txn", "-d", json.dumps(seed), check=True)
        with contextlib.ExitStack() as stack:
            for host in self.hosts:
                (host.directory / title).mkdir()
                follower = stack.enter_context(subprocess.Popen([*host.inside, *command(host)], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
                stack.callback(follower.kill)
            measure(f"{title}, 10 hosts", self.servers, self.set_keys)
            reloads = statistics.mean(len((host.directory / "reloads").read_text().split()) for host in self.hosts)
            print(f"{'':<28} {reloads:.1f} reloads of a host in the last change")

    def consul_template(self, host: Host) -> list[str]:
        folder = host.directory / "consul-template"
        (folder / "config.hcl").write_text("".join(
            f'template {{\n contents = "{{{{ key \\"web/{name}\\" }}}}"\n destination = "{folder}/{name}"\n command = "{self.note(host)}"\n}}\n'
            for name in NAMES))
        return [str(arguments.consul_template), "-config", f"{folder}/config.hcl"]

    def confd(self, host: Host) -> list[str]:
        folder = host.directory / "confd"
        (folder / "conf.d").mkdir()
        (folder / "templates").mkdir()
        for name in NAMES:
            (folder / "templates" / name).write_text(f'{{{{getv "/{name}"}}}}')
            (folder / "conf.d" / f"{name}.toml").write_text(
                f'[template]\nsrc = "{name}"\ndest = "{folder}/{name}"\nprefix = "/web"\nkeys = ["/{name}"]\nreload_cmd = "{self.note(host)}"\n')
        return [str(arguments.confd), "-backend", "consul", "-node", "127.0.0.1:8500", "-watch", "-confdir", str(folder)]


def packed(text: str) -> bytes:
    return struct.pack(">i", len(text)) + text.encode()


class SimulatedHost:
    CREATE, GET_DATA, SET_DATA, PING, ADD_WATCH = 1, 4, 5, 11, 106

    def __init__(self, name: str) -> None:
        self.name, self.active_at, self.replies, self.tasks = name, 0.0, asyncio.Queue(), set()

    async def start(self, address: str) -> None:
        self.reader, self.writer = await asyncio.open_connection(*address.split(":"))
        self.send(struct.pack(">iqiqi16s?", 0, 0, 40_000, 0, 16, b"", False))
        await self.receive()
        self.spawn(self.listen())
        self.spawn(self.ping())
        await self.create(f"/roster/nodes/{self.name}", {"name": self.name, "id": self.name, "address": "127.0.0.1", "version": "0.3.0"}, 1)
        await self.create(f"/roster/turns/{self.name}", {"offers": [{"kind": "files", "name": "web"}]}, 0)
        await self.create(f"/roster/placed/{self.name}", {}, 1)
        await self.ask(self.ADD_WATCH, packed(f"/roster/turns/{self.name}") + struct.pack(">i", 1))
        await self.ask(self.ADD_WATCH, packed("/roster/files/web") + struct.pack(">i", 0))

    def spawn(self, work: object) -> None:
        self.tasks.add(task := asyncio.create_task(work))
        task.add_done_callback(self.tasks.discard)

    def send(self, frame: bytes) -> None:
        self.writer.write(struct.pack(">i", len(frame)) + frame)

    async def receive(self) -> bytes:
        return await self.reader.readexactly(int.from_bytes(await self.reader.readexactly(4)))

    async def ask(self, operation: int, body: bytes) -> bytes | None:
        self.replies.put_nowait(reply := asyncio.get_running_loop().create_future())
        self.send(struct.pack(">ii", 1, operation) + body)
        return await reply

    async def ping(self) -> None:
        while True:
            await asyncio.sleep(10)
            self.send(struct.pack(">ii", -2, self.PING))

    async def listen(self) -> None:
        while frame := await self.receive():
            xid, _, error = struct.unpack_from(">iqi", frame)
            if xid == -1:
                self.spawn(self.look(frame[28:28 + int.from_bytes(frame[24:28])].decode()))
            elif xid != -2:
                self.replies.get_nowait().set_result(None if error else frame[16:])

    async def create(self, path: str, value: dict, mode: int) -> None:
        acl = struct.pack(">ii", 1, 31) + packed("world") + packed("anyone")
        assert await self.ask(self.CREATE, packed(path) + packed(json.dumps(value)) + acl + struct.pack(">i", mode)), path

    async def read(self, path: str) -> tuple[bytes, int]:
        reply = await self.ask(self.GET_DATA, packed(path) + b"\0") or bytes(72)
        size = int.from_bytes(reply[:4])
        return reply[4:4 + size], int.from_bytes(reply[size + 36:size + 40])

    async def write(self, path: str, value: dict, version: int = -1) -> bytes | None:
        return await self.ask(self.SET_DATA, packed(path) + packed(json.dumps(value)) + struct.pack(">i", version))

    async def look(self, path: str) -> None:
        data, version = await self.read(path)
        turn = json.loads(data or "{}")
        if "step" not in turn or turn.get("state", "ordered") != "ordered" or not await self.write(path, turn | {"state": "running"}, version):
            return
        label = {"number": int(turn["params"]["version"]), "digest": turn["params"]["digest"]}
        await self.read(f"/roster/files/web/history/{label['number']}" if turn["step"] == "stage" else "/roster/files/web")
        if turn["step"] == "activate":
            self.active_at = time.time()
            await self.write(f"/roster/placed/{self.name}", {"sets": {"web": {"version": label}}})
        await self.write(path, turn | {"state": "done"})


def measure_simulated() -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with Agent(session_timeout="30s") as server, asyncio.Runner() as runner:
        hosts = [SimulatedHost(f"simulated{number}") for number in range(arguments.simulated)]
        wait_until("the server has read the sets", lambda: server.get("/v1/roster/files").status == 200)
        for host in hosts:
            runner.run(host.start(server.coord))

        async def push() -> tuple[float, list[float]]:
            begun = time.time()
            await asyncio.to_thread(server.put, "/v1/roster/files/web", push_body())
            while min(host.active_at for host in hosts) < begun:
                await asyncio.sleep(0.05)
            while (await asyncio.to_thread(server.get, "/v1/roster/files")).json()[0]["Last"]["Outcome"] != "activated":
                await asyncio.sleep(0.25)
            return begun, [host.active_at for host in hosts]

        measure(f"roster, {len(hosts)} simulated", [server.process], lambda: runner.run(asyncio.wait_for(push(), 120)))


if __name__ == "__main__":
    machines.enter()
    with contextlib.ExitStack() as cleanup:
        ten = TenAgents(cleanup)
        measure("roster, 10 hosts", ten.servers, lambda: ten.put("/v1/roster/files/web", push_body()))
        if arguments.consul_template:
            ten.measure_other("consul-template", ten.consul_template)
        if arguments.confd:
            ten.measure_other("confd", ten.confd)
    if arguments.simulated:
        measure_simulated()
