"""The clients on a host of outage_hosts.py. They run there as a unit, because virtual addresses work only in that host's control groups.

usage: outage_clients.py PLAN, where PLAN is JSON: the host's name, the timeout, the pause, and the arguments of each Client.
Each request is reported as a datagram to /host/requests. No client ever tries a request again.
"""

import contextlib
import itertools
import json
import select
import socket
import sys
import threading
import time

NO_ADDRESS = "no address"  # as in outage_judge.py, which the hosts do not have
MOVED = "moved"  # Roster has connected a UDP socket to another instance during the request.
POOL = 4  # connections


def get(address: str, port: int, path: str, timeout: float, name: str = "localhost") -> tuple[str, bytes]:
    """Returns the status code and the body."""
    with socket.socket() as connection:
        connection.settimeout(timeout)
        connection.connect((address, port))
        connection.sendall(f"GET {path} HTTP/1.0\r\nHost: {name}\r\n\r\n".encode())
        return parse(b"".join(iter(lambda: connection.recv(65536), b"")))


def parse(response: bytes) -> tuple[str, bytes]:
    head, _, body = response.partition(b"\r\n\r\n")
    return head[9:12].decode(), body


def look_up(name: str, timeout: float) -> tuple[list[str], int]:
    """Returns the addresses in the local agent's answer, and their TTL."""
    labels = f"{name}.service.roster.internal.".split(".")
    query = b"\0\1\0\0\0\1\0\0\0\0\0\0" + b"".join(bytes([len(label)]) + label.encode() for label in labels) + b"\0\1\0\1"
    with socket.socket(type=socket.SOCK_DGRAM) as resolver:
        resolver.settimeout(timeout)
        resolver.connect(("127.0.0.1", 8600))
        resolver.send(query)
        answer = resolver.recv(4096)
    records = [answer[len(query) + 16 * place:] for place in range(answer[7])]  # Their names are pointers of two octets.
    return sorted(socket.inet_ntoa(record[12:16]) for record in records), int.from_bytes(records[0][6:10]) if records else 0


class Client:
    """Uses one service in one way: each `kind` is a method. `name` may begin with a tag. The right answer is `body`."""

    def __init__(self, timeout: float, kind: str, name: str, port: int, body: str) -> None:
        self.timeout, self.kind, self.name, self.port, self.body = timeout, kind, name, port, body
        self.path = "/" + name.rpartition(".")[0]
        self.asked = ""
        self.addresses: list[str] = []
        self.expires, self.turns = 0.0, itertools.count()
        self.kept: list[socket.socket] = []
        self.is_waiting = False

    def use(self) -> str:
        """Returns the error of one request, or nothing."""
        self.asked = "lookup"
        try:
            code, body = getattr(self, self.kind)()
        except OSError as error:
            return f"{self.asked}: {error.strerror or error}"
        if (code, body.decode()) == ("200", self.body):
            return ""
        return NO_ADDRESS if code == NO_ADDRESS else f"{self.asked}: {code or 'empty response'} {body[:20].decode() if code == '200' else ''}".strip()

    def dns(self) -> tuple[str, bytes]:
        """Keeps an answer for its TTL, and takes the addresses in turn."""
        if (now := time.monotonic()) >= self.expires:
            self.addresses, ttl = look_up(self.name, self.timeout)
            self.expires = now + ttl
        if not self.addresses:
            return NO_ADDRESS, b""
        self.asked = self.addresses[next(self.turns) % len(self.addresses)]
        return get(self.asked, self.port, self.path, self.timeout)

    def balancer(self) -> tuple[str, bytes]:
        self.asked = "nginx"
        return get("127.0.0.1", 80, self.path, self.timeout, self.name)

    def virtual_address(self) -> tuple[str, int]:
        """Asks the host's resolver only once, as nginx does."""
        self.addresses = self.addresses or [socket.gethostbyname(f"{self.name}.virtual.roster.internal")]
        self.asked = self.kind
        return self.addresses[0], self.port

    def virtual(self) -> tuple[str, bytes]:
        return get(*self.virtual_address(), self.path, self.timeout)

    def pool(self) -> tuple[str, bytes]:
        """Takes its connections in turn, and replaces those that were closed while idle. It waits for a reply for ever: each timeout is a failure."""
        address = self.virtual_address()
        if not self.is_waiting:
            for closed in select.select(self.kept, [], [], 0)[0]:
                self.kept.remove(closed)
                closed.close()
            self.kept.insert(0, self.kept.pop() if len(self.kept) == POOL else socket.create_connection(address, self.timeout))
        response = b""
        try:
            if not self.is_waiting:
                self.kept[0].sendall(f"GET {self.path} HTTP/1.0\r\nPool: yes\r\n\r\n".encode())
            self.is_waiting = not select.select(self.kept[:1], [], [], self.timeout)[0]
            if self.is_waiting:
                raise TimeoutError("still no reply")
            response = self.kept[0].recv(4096)
        finally:
            if not self.is_waiting and b"keep-alive" not in response:
                self.kept.pop(0).close()
        return parse(response)

    def udp(self) -> tuple[str, bytes]:
        """Keeps one connected socket whatever happens. Like Node's resolver, it takes only replies from the address that it has asked."""
        address = self.virtual_address()
        if not self.kept:
            connected = socket.socket(type=socket.SOCK_DGRAM)
            connected.settimeout(self.timeout)
            connected.connect(address)
            self.kept.append(connected)
        instance = self.kept[0].getpeername()
        try:
            self.kept[0].send(b"?")
            body, sender = self.kept[0].recvfrom(100)
        finally:
            if self.kept[0].getpeername() != instance:
                self.asked = MOVED
        return "200" if sender == address else f"reply from {sender}", body


def repeat(client: Client, host: str, pause: float) -> None:
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as reports:
        while True:
            begun = time.monotonic()
            error = client.use()
            with contextlib.suppress(ConnectionRefusedError):  # The test is over.
                reports.sendto(json.dumps([begun, time.monotonic(), host, client.kind, client.name, error]).encode(), "/host/requests")
            time.sleep(pause)


def main() -> None:
    with open(sys.argv[1]) as file:
        host, timeout, pause, clients = json.load(file)
    for arguments in clients:
        threading.Thread(target=repeat, args=[Client(timeout, *arguments), host, pause]).start()


if __name__ == "__main__":
    main()
