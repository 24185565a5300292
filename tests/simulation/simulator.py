"""Drives fleet_simulator with an asyncio loop whose clock is the simulator's.

Whenever all tasks wait, the loop sends their calls, and lets the simulator run until the next timer or report. So a task can
sleep, time out and be cancelled as usual, and the same seed gives the same order of everything.
"""

import asyncio
import contextlib
import hashlib
import json
import math
import os
import select
import selectors
import signal
import subprocess
import tempfile
from collections.abc import Callable, Coroutine
from typing import Any, NamedTuple

PATIENCE = 60 * float(os.environ.get("TEST_PATIENCE") or 1)  # real seconds for one reply
REFUSED, RESET = "Connection refused", "Connection reset by peer"


class Crash(Exception):
    """An agent or a command has ended the simulator, or runs without ever waiting."""


class Result(NamedTuple):
    code: int
    out: str
    err: str


class Simulator(selectors.SelectSelector):
    def __init__(self, program: str, seed: int, folder: str) -> None:
        super().__init__()
        self.folder = folder
        self.log = tempfile.TemporaryFile("w+", errors="replace", dir=folder)
        sanitizers = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}
        self.process = subprocess.Popen([program, str(seed)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self.log,
                                        env={"TZ": "UTC0", "SSL_CERT_FILE": os.devnull, **sanitizers}, cwd=folder, process_group=0)
        self.now, self.last_id = 0.0, 0
        self.calls: list[tuple[str, dict[str, Any]]] = []
        self.receivers: dict[int, Callable[[str, dict[str, Any]], None]] = {}
        self.checksum = hashlib.sha256()  # of the time, the number of switches and the number of reports in each reply
        self.failure: BaseException | None = None
        self.tasks: dict[asyncio.Task[Any], None] = {}
        self.loop = asyncio.SelectorEventLoop(self)
        self.loop.time = lambda: self.now
        self.loop.set_exception_handler(self.note_failure)

    def note_failure(self, _loop: object, context: dict[str, Any]) -> None:
        self.failure = self.failure or context.get("exception") or RuntimeError(context["message"])

    def call(self, name: str, **arguments: Any) -> None:
        self.calls.append((name, arguments))

    def add_receiver(self, receiver: Callable[[str, dict[str, Any]], None]) -> int:
        """Returns a new id, whose reports the receiver gets."""
        self.last_id += 1
        self.receivers[self.last_id] = receiver
        return self.last_id

    def select(self, timeout: float | None = None) -> list[Any]:
        if self.failure:
            raise self.failure
        if timeout == 0:
            return []
        request = {"calls": self.calls, "until": math.ceil((self.now + (timeout or 60)) * 1e9)}
        self.calls = []
        reply = self.exchange(json.dumps(request).encode())
        self.now = reply["now"] / 1e9
        self.checksum.update(b"%d %d %d\n" % (reply["now"], reply["switches"], len(reply["reports"])))
        for concerned, what, details in reply["reports"]:
            if receiver := self.receivers.get(concerned):
                receiver(what, details)
        return []

    def exchange(self, line: bytes) -> dict[str, Any]:
        with contextlib.suppress(BrokenPipeError):  # The missing reply tells of that.
            self.process.stdin.write(line + b"\n")
            self.process.stdin.flush()
        reply = bytearray()
        while not reply.endswith(b"\n"):
            if not select.select([self.process.stdout], [], [], PATIENCE)[0]:
                raise Crash(f"a thread has not waited for {PATIENCE:g} real seconds")
            if not (piece := os.read(self.process.stdout.fileno(), 1 << 16)):
                raise Crash(f"the simulator has ended with {self.process.wait()}: {self.read_log()[-3000:].strip()}")
            reply += piece
        return json.loads(reply)

    def read_log(self) -> str:
        self.log.seek(0)
        return self.log.read().replace(self.folder, "")

    def spawn(self, work: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        """An exception in the task ends the run."""
        def end(task: asyncio.Task[Any]) -> None:
            del self.tasks[task]
            if not task.cancelled() and task.exception():
                self.failure = self.failure or task.exception()

        task = self.loop.create_task(work)
        task.add_done_callback(end)
        self.tasks[task] = None
        return task

    def run(self, work: Coroutine[Any, Any, Any]) -> None:
        """Runs until the work is done, and then ends the simulator."""
        try:
            self.loop.run_until_complete(self.spawn(work))
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.communicate()
            while self.tasks:  # Their `finally` blocks may begin to wait, or start further tasks.
                self.failure = None
                for task in self.tasks:
                    task.cancel()
                self.loop.call_soon(self.loop.stop)
                self.loop.run_forever()
            self.loop.close()


class Process:
    """A run of `roster`. `run_child` plays the programs that it starts: it gets their arguments and their input."""

    def __init__(self, simulator: Simulator, host: str, args: list[str], variables: dict[str, str],
                 run_child: Callable[[list[str], str], Coroutine[Any, Any, Result]] | None = None) -> None:
        self.simulator, self.run_child = simulator, run_child
        self.ended: asyncio.Future[Result] = simulator.loop.create_future()
        self.id = simulator.add_receiver(self.receive)
        simulator.call("start", id=self.id, host=host, args=args, variables=variables)

    def receive(self, what: str, details: dict[str, Any]) -> None:
        if what == "child":
            self.simulator.spawn(self.play_child(details["id"], details["args"], self.decode(details["input"])))
        else:
            self.ended.set_result(Result(details["code"], self.decode(details["out"]), self.decode(details["err"])))

    def decode(self, text: str) -> str:
        return bytes.fromhex(text).decode(errors="replace").replace(self.simulator.folder, "")

    async def play_child(self, child: int, args: list[str], given: str) -> None:
        result = await self.run_child(args, given)
        self.simulator.call("end_child", id=child, code=result.code, output=result.out)

    def send(self, number: signal.Signals) -> None:
        self.simulator.call("signal", id=self.id, signal=int(number))

    async def wait(self) -> Result:
        return await asyncio.shield(self.ended)


class Connection:
    """Reading raises ConnectionError at the end of the connection."""

    def __init__(self, simulator: Simulator, accepted: int = 0) -> None:
        self.simulator = simulator
        self.id = accepted or simulator.add_receiver(self.receive)
        simulator.receivers[self.id] = self.receive
        self.buffer = b""
        self.error = ""
        self.headers: dict[str, str] = {}  # of the last message, in lower case
        self.peer: tuple[str, int] | None = None  # where it really leads
        self.changed = asyncio.Event()

    @classmethod
    def dial(cls, simulator: Simulator, host: str, **to: Any) -> "Connection":
        """`to` is a path, or an address and a port, with is_udp. Data that is sent at once waits for the handshake."""
        connection = cls(simulator)
        simulator.call("dial", id=connection.id, host=host, **to)
        return connection

    def receive(self, what: str, details: dict[str, Any]) -> None:
        if what == "dialed":
            self.peer = details["address"], details["port"]
            return
        if what == "data":
            self.buffer += bytes.fromhex(details["bytes"])
        else:
            self.error = details["error"] or "closed by the peer"
        self.changed.set()

    def send(self, data: bytes) -> None:
        self.simulator.call("send", id=self.id, bytes=data.hex())

    def close(self) -> None:
        self.simulator.call("close", id=self.id)
        self.simulator.receivers.pop(self.id, None)
        self.receive("closed", {"error": "closed"})

    async def wait_for(self, condition: Callable[[], Any]) -> None:
        while not condition():
            if self.error:
                raise ConnectionError(self.error)
            self.changed.clear()
            await self.changed.wait()

    async def read(self, size: int) -> bytes:
        await self.wait_for(lambda: len(self.buffer) >= size)
        data, self.buffer = self.buffer[:size], self.buffer[size:]
        return data

    async def read_until(self, mark: bytes) -> bytes:
        await self.wait_for(lambda: mark in self.buffer)
        return await self.read(self.buffer.index(mark) + len(mark))

    async def read_message(self) -> tuple[list[str], bytes]:
        """Returns the words of the first line, and the body, of an HTTP request or response that has a length."""
        first, *lines = (await self.read_until(b"\r\n\r\n")).decode().split("\r\n")
        self.headers = dict(line.lower().split(": ", 1) for line in lines if line)
        return first.split(), await self.read(int(self.headers.get("content-length", 0)))

    def send_request(self, method: str, path: str, body: str = "") -> None:
        self.send(f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
