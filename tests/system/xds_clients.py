"""Real gRPC clients, instances for them to call, and a bare xDS stream that a test can misuse."""

import collections
import contextlib
import os
import socket
import struct
import subprocess
import sys
import tempfile
import time
import typing

import needs
from roster import PATIENCE, QUICK_JAVA, ROOT, wait_until

SOURCES = ROOT / "tests/system/grpc_clients"
HELLO = ROOT / "examples/grpc_hello.py"
SOCKET = "/run/roster/xds.sock"  # in the package's bootstrap file, and in the example for Envoy
METHOD = "/envoy.service.discovery.v3.AggregatedDiscoveryService/StreamAggregatedResources"
CLUSTERS = "type.googleapis.com/envoy.config.cluster.v3.Cluster"
ENDPOINTS = "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment"
TIMEOUT_MS = round(10_000 * PATIENCE)
KINDS = {"debian": "Python, Debian's", "python": "Python", "go": "Go", "java": "Java", "node": "Node", "envoy": "Envoy"}


def command_of(kind):
    """Skips the running case if the client is not installed. Envoy's client is Debian's Python."""
    if kind in ("debian", "envoy"):
        needs.packages("python3-grpcio")
        return [sys.executable, "-Ic", (SOURCES / "client.py").read_text()]  # Another user may not be able to read this checkout.
    folder = needs.unpacked(f"grpc-{kind}")
    return {"python": ["env", f"PYTHONPATH={folder}", sys.executable, SOURCES / "client.py"],
            "go": [folder / "bin/client"],
            "java": ["java", *QUICK_JAVA, "-cp", f"{folder}/*", SOURCES / "Client.java"],
            "node": ["env", f"NODE_PATH={folder}/node_modules", "node", SOURCES / "client.js"]}[kind]


def now():
    return time.time_ns() // 1_000_000


class Call(typing.NamedTuple):
    begin: int  # as now()
    answer: str

    @property
    def has_failed(self):
        return self.answer.startswith("!")


class Program:
    """A process that is killed at the end of the block."""

    def __init__(self, command, env=None):
        self.output, self.errors = tempfile.TemporaryFile("a+"), tempfile.TemporaryFile("a+")
        self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=self.output, stderr=self.errors, env={**os.environ, **(env or {})})

    def lines(self):
        assert self.process.poll() is None, os.pread(self.errors.fileno(), 5000, max(os.fstat(self.errors.fileno()).st_size - 5000, 0))
        return os.pread(self.output.fileno(), 1 << 28, 0).decode().split("\n")[:-1]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.output.close()
        self.errors.close()


class Server(Program):
    def __init__(self, name, address="127.0.0.1:0", prefix=()):
        super().__init__([*prefix, sys.executable, "-Ic", HELLO.read_text(), "serve", name, address])
        self.name, self.port = name, int(wait_until(f"{name} listens", self.lines)[0])

    def stop(self):
        self.process.terminate()
        self.process.wait(10 * PATIENCE)


class Client(Program):
    """Calls until the end of the block."""

    def __init__(self, kind, target, socket_path=SOCKET, timeout_ms=TIMEOUT_MS, prefix=()):
        bootstrap = (ROOT / "packaging/xds.json").read_text().replace(SOCKET, str(socket_path))
        super().__init__([*prefix, *command_of(kind), target, str(timeout_ms)], {"GRPC_XDS_BOOTSTRAP_CONFIG": bootstrap})

    def calls(self, since=0):
        calls = (Call(int(begin), answer) for begin, _, answer in (line.partition(" ") for line in self.lines()))
        return [call for call in calls if call.begin > since]

    def next_calls(self, count):
        """Returns how often each answer came to the calls that begin from now on."""
        since = now()
        wait_until(f"{count} calls", lambda: len(self.calls(since)) >= count, 30, every=0.1)
        return collections.Counter(call.answer for call in self.calls(since)[:count])

    def await_answers(self, *names):
        """Waits until the last 40 calls have had these answers and no others. "!" stands for any failure."""
        def last():
            return {"!" if call.has_failed else call.answer for call in self.calls()[-40:]}
        try:
            wait_until(f"the answers are {names}", lambda: last() == {*names}, 30, every=0.1)
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.calls()[-3:]}") from None

    def failures(self, since=0):
        return [call.answer for call in self.calls(since) if call.has_failed]


@contextlib.contextmanager
def running_envoy(port, socket_path=SOCKET, prefix=(), cluster="web"):
    example = (ROOT / "examples/envoy-xds.yaml").read_text().replace(SOCKET, str(socket_path)).replace("cluster: web", f"cluster: {cluster}")
    config = example.replace("0.0.0.0, port_value: 8080", f"127.0.0.1, port_value: {port}")
    envoy = needs.unpacked("envoy") / "envoy/_bin/envoy"
    with Program([*prefix, envoy, "--config-yaml", config, "--concurrency", "1", "--disable-hot-restart"]) as program:
        yield program


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number, value):
    value = value.encode() if isinstance(value, str) else value
    return varint(number << 3 | 2) + varint(len(value)) + value


def read_fields(message):
    """Returns the values of each field of a message. Roster writes only numbers and bytes."""
    fields, at = collections.defaultdict(list), 0

    def read_varint():
        nonlocal at
        number = shift = 0
        while True:
            at += 1
            number |= (message[at - 1] & 127) << shift
            shift += 7
            if message[at - 1] < 128:
                return number

    while at < len(message):
        key, value = read_varint(), read_varint()
        if key & 7 == 2:
            value, at = message[at:at + value], at + value
        fields[key >> 3].append(value)
    return fields


def inside(message, *numbers):
    for number in numbers:
        message = read_fields(message)[number][0]
    return message


def request(kind, names, version="", nonce="", error=None):
    rejection = b"" if error is None else field(6, field(2, error))
    return field(1, version) + b"".join(field(3, name) for name in names) + field(4, kind) + field(5, nonce) + rejection


class Endpoint(typing.NamedTuple):
    address: str
    port: int
    priority: int
    weight: int


def read_endpoints(assignment):
    """Returns the reason instead if all calls fail."""
    fields = read_fields(assignment)
    if fields[4]:
        return inside(fields[4][0], 2, 1).decode()
    return [Endpoint(inside(one, 1, 1, 1, 2).decode(), inside(one, 1, 1, 1, 3), inside(locality, 5), inside(one, 4, 1))
            for locality in fields[2] for one in read_fields(locality)[2]]


class Stream(contextlib.AbstractContextManager):
    """One stream on a connection of its own. It reads and answers only when it is told to."""

    def __init__(self, address, names, kind=ENDPOINTS, window=(1 << 31) - 1):
        self.kind, self.names, self.nonce, self.unread, self.data = kind, names, "", b"", b""
        self.socket = socket.socket(socket.AF_INET if isinstance(address, tuple) else socket.AF_UNIX)
        self.socket.connect(address if isinstance(address, tuple) else str(address))
        self.socket.settimeout(15 * PATIENCE)
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.write(4, 0, 0, struct.pack("!HI", 4, window))  # SETTINGS
        self.write(8, 0, 0, struct.pack("!I", 1 << 30))  # WINDOW_UPDATE
        header = {":method": "POST", ":scheme": "http", ":path": METHOD, ":authority": "roster"}
        self.write(1, 4, 1, b"".join(bytes([0, len(name), *name.encode(), len(value), *value.encode()]) for name, value in header.items()))
        self.send(request(kind, names))

    def __exit__(self, *_):
        self.socket.close()

    def write(self, kind, flags, stream, payload):
        self.socket.sendall(len(payload).to_bytes(3) + struct.pack("!BBI", kind, flags, stream) + payload)

    def send(self, message):
        data = struct.pack("!BI", 0, len(message)) + message
        for at in range(0, len(data), 16384):
            self.write(0, 0, 1, data[at:at + 16384])

    def take(self):
        """Reads once. Returns the next message if it is complete."""
        if len(self.data) < 5 + int.from_bytes(self.data[1:5]):
            more = self.socket.recv(1 << 16)
            assert more, "the agent has closed the connection"
            self.unread += more
        while len(self.unread) >= (end := 9 + int.from_bytes(self.unread[:3])):
            self.data += self.unread[9:end] if self.unread[3] == 0 else b""
            self.unread = self.unread[end:]
        if len(self.data) < (end := 5 + int.from_bytes(self.data[1:5])):
            return None
        message, self.data = self.data[5:end], self.data[end:]
        self.nonce = inside(message, 5)
        return message

    def receive(self):
        """Waits for a response, and returns its resources by name: endpoints, or the fields of a cluster."""
        while (message := self.take()) is None:
            pass
        read = read_endpoints if self.kind == ENDPOINTS else read_fields
        return {inside(one, 2, 1).decode(): read(inside(one, 2)) for one in read_fields(message)[2]}

    def acknowledge(self):
        self.send(request(self.kind, self.names, self.nonce, self.nonce))

    def reject(self, why):
        self.send(request(self.kind, self.names, "", self.nonce, why))


def ask_once(address, name):
    with Stream(address, [name]) as stream:
        return stream.receive()[name]
