"""Fleets of Roster or of Consul with one interface, and the client that judges them. A script must call machines.enter() first."""

import contextlib
import http.client
import json
import multiprocessing
import os
import pathlib
import secrets
import shutil
import socket
import struct
import subprocess
import tempfile
import threading
import time

import machines
import real_consul
from roster import BINARY, PATIENCE, Reply, save_counts, wait_until

HERE = f"{machines.NETWORK}.254"  # Instances listen here, so a cut between hosts leaves them within reach.
SESSION = 5  # seconds


def ask(address, port, name, kind=33, seconds=2 * PATIENCE):
    """Returns the ports in the SRV answer; None if no answer comes."""
    question = b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + struct.pack("!BHH", 0, kind, 1)
    query = struct.pack("!6H", 1, 0, 1, 0, 0, 0) + question
    try:
        with socket.create_connection((address, port), seconds) as connection, connection.makefile("rb") as stream:
            connection.sendall(struct.pack("!H", len(query)) + query)
            reply = stream.read(struct.unpack("!H", stream.read(2))[0])
    except (OSError, struct.error):
        return None
    ports, at = [], len(query)
    for _ in range(struct.unpack_from("!H", reply, 6)[0]):
        while 0 < reply[at] < 0xC0:
            at += 1 + reply[at]
        at += 2 if reply[at] else 1
        found, size = struct.unpack_from("!H6xH", reply, at)
        ports += struct.unpack_from("!H", reply, at + 14) if found == 33 else []
        at += 10 + size
    return sorted(ports)


class Client(threading.Thread):
    """Calls each of `lookups` 20 times a second while it is entered, and keeps the sizes of the answers. A host that is down has none."""

    def __init__(self, *lookups):
        super().__init__()
        self.lookups, self.sizes, self.ends = lookups, [], threading.Event()

    def run(self):
        while True:
            is_last = self.ends.wait(0.05)
            self.sizes += [len(ports) for lookup in self.lookups if (ports := lookup()) is not None]
            if is_last:
                return

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.ends.set()
        self.join()

    def saw(self, living):
        """Returns whether all answers were whole, and the same in words."""
        short = sum(size < living for size in self.sizes)
        if self.sizes and not short:
            return True, f"all {len(self.sizes)} answers were whole"
        return False, f"{short} of {len(self.sizes)} answers were short, {self.sizes.count(0)} empty"


class Host:
    def __init__(self, fleet, machine, is_server):
        self.fleet, self.machine, self.is_server = fleet, machine, is_server
        self.name, self.address = f"host{machine.number}", machine.address
        self.folder = fleet.folder / self.name
        self.folder.mkdir()
        self.process, self.env, self.more = None, {}, ""

    def start(self):
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(["ip", "netns", "exec", self.machine.namespace, "env", *(f"{key}={value}" for key, value in self.env.items()),
                                             *self.command()], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill(self):
        if self.process and self.process.poll() is None:
            save_counts(self.process.pid)
            self.process.kill()
            self.process.wait()

    def stop(self):
        self.process.terminate()
        self.process.wait(30 * PATIENCE)

    def request(self, method, path, body=None):
        with contextlib.closing(http.client.HTTPConnection(self.address, 8500, timeout=30 * PATIENCE)) as connection:
            try:
                connection.request(method, path, body if body is None or isinstance(body, bytes) else json.dumps(body))
                reply = connection.getresponse()
                return Reply(reply.status, reply.headers, reply.read())
            except (OSError, http.client.HTTPException) as error:
                return Reply(0, {}, str(error).encode())

    def put(self, path, body=None):
        reply = self.request("PUT", path, body)
        assert reply.status == 200, f"PUT {path} on {self.name}: {reply.status} {reply.body!r}"

    def register(self, port, name="web", **fields):
        self.put("/v1/agent/service/register", {"Name": name, "ID": f"{name}-{port}", "Address": HERE, "Port": port, **fields})
        return port

    def ports(self, name="web", seconds=2 * PATIENCE):
        return ask(self.address, 8600, f"{name}.service.{self.domain}", seconds=seconds)

    def works(self):
        return self.request("PUT", "/v1/kv/works", b"").status == 200

    def megabytes(self):
        return int(pathlib.Path(f"/proc/{self.process.pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 1e6

    def received(self):
        """How many bytes and packets it has received."""
        line = next(line for line in pathlib.Path(f"/proc/{self.process.pid}/net/dev").read_text().splitlines() if "eth0" in line)
        return [int(count) for count in line.split(":")[1].split()[:2]]

    def leader(self):
        reply = self.request("GET", "/v1/status/leader")
        return reply.json().split(":")[0] if reply.status == 200 else ""


class RosterHost(Host):
    domain = "roster.internal"
    access_control = "off"

    def configure(self):
        servers = [host.address for host in self.fleet.servers]
        shared = self.fleet.folder
        cluster = f'servers = {json.dumps(servers)}\nsecret_file = "{shared}/secret"' if self.is_server else f'token_file = "{shared}/token"'
        timing = f'coord.session_timeout = "{SESSION}s"' if self.fleet.is_hurried else ""
        (self.folder / "roster.toml").write_text(f"""
            node = "{self.name}"
            address = "{self.address}"
            data_dir = "{self.folder}/data"
            access_control = "{self.access_control}"
            leave_on_terminate = false
            http.listen = ["{self.address}:8500"]
            dns.listen = ["{self.address}:8600"]
            {timing}
            {self.fleet.settings}
            {self.more}
            """ + (f"[cluster]\n{cluster}" if self.fleet.joins else ""))

    def command(self):
        self.configure()
        return [self.fleet.program or BINARY, "agent", "--config", self.folder / "roster.toml"]

    def roster(self, *words):
        return subprocess.run(["ip", "netns", "exec", self.machine.namespace, self.fleet.program or BINARY, *map(str, words)], capture_output=True,
                              text=True, timeout=60 * PATIENCE, env={**os.environ, "ROSTER_HTTP_ADDR": f"{self.address}:8500"})

    def lines(self):
        """The lines of `roster status`, except for those of planned work."""
        status = json.loads(self.roster("status", "--json").stdout or "{}")
        return [line for section in ("Wrong", "Soon", "Notices") for line in status.get(section, [])]

    def reports(self, problem):
        return any(line["Problem"] == problem for line in self.lines())

    def restore(self, file):
        self.stop()
        restored = self.roster("snapshot", "restore", file, "--force", "--data-dir", self.folder / "data")
        assert restored.returncode == 0, restored.stderr
        self.start()


class ConsulHost(Host):
    domain = "consul"

    def command(self):
        config = {"node_name": self.name, "data_dir": str(self.folder / "data"), "bind_addr": self.address, "client_addr": self.address,
                  "disable_update_check": True, "disable_host_node_id": True, "leave_on_terminate": False, "retry_interval": "1s",
                  "retry_join": [host.address for host in self.fleet.servers], "limits": {"http_max_conns_per_client": 5000},
                  "performance": {"raft_multiplier": 1} if self.fleet.is_hurried else {}}
        config |= {"server": True, "bootstrap_expect": self.fleet.founders} if self.is_server else {}
        (self.folder / "consul.json").write_text(json.dumps(config))
        return [self.fleet.program or real_consul.find_program(), "agent", "-config-file", self.folder / "consul.json"]

    def restore(self, file):
        self.put("/v1/snapshot", file.read_bytes())


class Fleet(contextlib.ExitStack):
    """Use it as a context manager, and call start(). `settings` are lines of roster.toml. `joins`: Roster's hosts use [cluster].

    Without `is_hurried`, the product has its default timing. `program` replaces its binary. `on` are machines of the caller's switch.
    """

    def __init__(self, kind, servers=1, agents=2, settings="", joins=True, *, is_hurried=True, program=None, on=None):
        super().__init__()
        self.is_roster, self.settings, self.founders, self.joins = kind is RosterHost, settings, servers, joins
        self.is_hurried, self.program = is_hurried, program
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="roster-replay-"))
        self.callback(shutil.rmtree, self.folder, ignore_errors=True)
        if on is None:
            switch = machines.Switch(servers + agents)
            self.callback(switch.remove)
            on = switch.machines
        self.hosts = [kind(self, machine, place < servers) for place, machine in enumerate(on)]
        self.servers, self.agents = self.hosts[:servers], self.hosts[servers:]
        self.push(self.end)
        (self.folder / "secret").touch(0o600)
        (self.folder / "secret").write_text(secrets.token_urlsafe(32))

    def end(self, failure, *_):
        for host in self.hosts:
            host.kill()
            if failure and host.process:
                print(f"--- log of {host.name} ---\n{(host.folder / 'log').read_text(errors='replace')[-5000:]}")

    def start(self, agents=None):
        for host in self.servers:
            host.start()
        self.await_servers()
        if self.is_roster and self.agents:
            (self.folder / "token").touch(0o600)
            (self.folder / "token").write_text(wait_until("a server invites", lambda: self.servers[0].roster("invite", "--hosts", 50).stdout, every=0.2))
        for host in self.agents if agents is None else agents:
            host.start()
        for host in self.agents if agents is None else agents:
            wait_until(f"{host.name} has joined", host.works, 30, every=0.1)
        return self

    def await_servers(self):
        def are_whole():
            reply = self.servers[0].request("GET", "/v1/operator/raft/configuration")
            voters = sum(server["Voter"] for server in reply.json()["Servers"]) if reply.status == 200 else 0
            return voters == len(self.servers) and all(host.works() for host in self.servers)
        wait_until("all servers vote", are_whole, 40, every=0.1)

    def listen(self):
        return self.enter_context(socket.create_server((HERE, 0), backlog=4096)).getsockname()[1]

    def serve(self, hosts, name="web", **fields):
        """Registers an instance on each of these hosts, and returns their ports once all running hosts answer with them."""
        ports = [host.register(self.listen(), name, **fields) for host in hosts]
        self.await_answers(lambda found: set(ports) <= set(found), name)
        return ports

    def await_answers(self, are_right, name="web", seconds=30, hosts=None):
        for host in hosts or [host for host in self.hosts if host.process and host.process.poll() is None]:
            wait_until(f"{host.name} answers for {name}", lambda host=host: are_right(host.ports(name) or []), seconds)

    def client(self, hosts=None):
        return Client(*(host.ports for host in hosts or self.hosts))

    def preload(self, source):
        library = self.folder / f"{source}.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-fno-builtin", "-o", library, pathlib.Path(__file__).with_name(source)], check=True)
        return library

    def share_clock(self, hosts):
        """Call it before the hosts start. Returns a function that sets their clocks ahead by so many seconds."""
        file, library = self.folder / "clock", self.preload("wrong_clock.c")
        file.write_bytes(struct.pack("q", 0))
        for host in hosts:
            host.env = {"LD_PRELOAD": library, "CLOCK_FILE": file}

        def set_ahead(seconds):
            with open(file, "r+b") as clock:
                clock.write(struct.pack("q", seconds))
        return set_ahead

    def flood(self, host, method, path, body=b"", connections=64):
        """Sends requests as fast as the host answers, until the fleet ends. {} in the path is the number of the connection."""
        def send(number):
            connection = http.client.HTTPConnection(host.address, 8500, timeout=120)
            while True:
                try:
                    connection.request(method, path.format(number), body)
                    connection.getresponse().read()
                except (OSError, http.client.HTTPException):
                    connection.close()
                    time.sleep(0.1)

        def send_all():
            for number in range(connections):
                threading.Thread(target=send, args=(number,)).start()
            threading.Event().wait()

        process = multiprocessing.get_context("fork").Process(target=send_all, daemon=True)
        process.start()
        self.callback(process.kill)
