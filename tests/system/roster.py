"""Starts agents and ensembles with the real binary, and sends them HTTP requests and DNS queries.

All ports are 0, all waits have a condition and a deadline, and everything that was started is stopped.
"""

import contextlib
import errno
import http.client
import json
import os
import pathlib
import random
import re
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

import isolation
import needs

if isolation.IS_TEST:
    isolation.isolate()

BINARY = os.environ.get("ROSTER_BINARY", "build/release/roster")
ROOT = pathlib.Path(__file__).resolve().parents[2]
# How many times as long a test waits as it needs to on an idle machine: more under a sanitizer. Only a test that fails waits so long.
PATIENCE = float(os.environ.get("TEST_PATIENCE", "4"))
IS_SANITIZED = "ASAN_OPTIONS" in os.environ or "TSAN_OPTIONS" in os.environ
# The session timeout of an agent whose session must expire in a test. Its client reconnects after two thirds of it without a response.
SHORT_SESSION = "4s"
DIG = ("dig", "+tries=1", f"+time={round(2 * PATIENCE)}")
# dig sets SO_REUSEPORT, as the agent does. So the kernel may give it the very port that it has chosen for an agent, and dig would take
# its own query for a response without records. It cannot if it asks from another address.
DIG_ON_LOOPBACK = (*DIG, "-b", "127.0.0.2", "@127.0.0.1")
# With TEST_FOLLOW=asked, a test's agents follow only what they are asked for: see Agent.follow_asked().
FOLLOW = os.environ.get("TEST_FOLLOW", "all")
COUNTS_LINES = "GCOV_ERROR_FILE" in os.environ  # The preset `coverage` sets it.
SERVERS = {}  # that they ask, by ensemble
NO_CONFIG = ("--config", "/dev/null")  # Without it, an agent reads the machine's /etc/roster.
# Java's best compiler and its parallel collector cost more than they save in a test.
QUICK_JAVA = ("-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")


def absent_if_asked(case):
    """Marks a case that uses the agent's own core or whole catalog. It does not exist with TEST_FOLLOW=asked."""
    return None if FOLLOW == "asked" else case


def save_counts(pid):
    """Call it just before you kill an agent. With gcov, the agent then saves its counts and kills itself: see cmake/save_counts.c."""
    if COUNTS_LINES:
        with contextlib.suppress(ProcessLookupError), open(os.pidfd_open(pid)) as process:
            signal.pidfd_send_signal(process.fileno(), signal.SIGRTMAX)
            select.select([process], [], [], 3)


def wait_until(what, condition, seconds=15.0, every=0.02):
    """Returns the first true value of `condition()`. At the deadline, fails with `what` and the last value."""
    seconds *= PATIENCE
    deadline = time.monotonic() + seconds
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {seconds} s: {what} (last: {value!r})")
        time.sleep(every)


def pause(process):
    """Stops a process with SIGSTOP. Its threads go on until one of them has taken the signal, so wait for all."""
    def states():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # A thread has just ended.
            return {(task / "stat").read_text().rsplit(")", 1)[1].split()[0] for task in pathlib.Path(f"/proc/{process.pid}/task").iterdir()}
    process.send_signal(signal.SIGSTOP)
    wait_until("all threads have stopped", lambda: states() == {"T"})


class Reply:
    def __init__(self, status, headers, body):
        self.status, self.headers, self.body = status, headers, body

    def json(self):
        return json.loads(self.body)

    @property
    def index(self):
        return int(self.headers["X-Consul-Index"])


class Agent:
    """A `roster agent` process. Use this as a context manager, which kills it at the end."""

    def __init__(self, *arguments, data_dir=None, connect=None, session_timeout="10s", config=None, env=None,
                 dns_listen="127.0.0.1:0", prefix=()):
        self.prefix = list(prefix)  # the command that starts the binary: "ip netns exec …"
        self.owns_data_dir = data_dir is None
        self.data_dir = pathlib.Path(data_dir or tempfile.mkdtemp(prefix="roster-test-"))
        self.arguments = list(arguments)
        if config:
            self.arguments += ["--config", str(config)]
        else:
            self.arguments += ["--data-dir", str(self.data_dir), "--session-timeout", session_timeout]
            self.arguments += [] if "--node" in arguments else ["--node", "test-host"]
        if connect:
            self.arguments += ["--coord-connect", connect]
        if not config:  # A configuration has its own listeners.
            self.arguments += ["--http-listen", "127.0.0.1:0", "--dns-listen", dns_listen]
            self.arguments += [] if connect else ["--coord-listen", "127.0.0.1:0"]
        self.env = {**os.environ, **(env or {})}
        self.process = None
        self.log_path = None
        self.config, self.connect, self.server = config, connect, None

    def follow_asked(self):
        """Makes this agent one that follows what it is asked for. Another agent, "zz-all", knows everything, and has the core."""
        text = pathlib.Path(self.config).read_text() if self.config else ""
        in_file = re.search(r'\bconnect = "(.*?)"', text)
        connect = self.connect or (in_file and in_file[1])
        if connect not in SERVERS:
            self.server = Agent("--node", "zz-all", connect=connect, prefix=self.prefix)
            (self.server.data_dir / "empty").mkdir()
            (self.server.data_dir / "empty/roster.toml").touch()
            self.server.arguments += ["--config", str(self.server.data_dir / "empty/roster.toml")]
            self.server.start(follow="all")
            connect = connect or self.server.coord
            SERVERS[connect] = self.server
        if not self.connect:
            self.arguments += ["--coord-connect", connect]
        if not self.config:
            self.config = SERVERS[connect].data_dir / "roster.toml"
            self.config.touch()
            self.arguments += ["--config", str(self.config)]
        more = pathlib.Path(self.config).with_name("roster.d")
        more.mkdir(exist_ok=True)
        (more / "asked.toml").write_text(f'[catalog]\nfollow = "asked"\nservers = ["http://127.0.0.1:{SERVERS[connect].http_port}"]\n')

    def start(self, wait=True, follow=FOLLOW):
        if follow == "asked" and self.log_path is None:
            self.follow_asked()
        handle, name = tempfile.mkstemp(prefix="roster-log-")
        self.log_path = pathlib.Path(name)
        self.started = time.monotonic()
        config = [] if "--config" in self.arguments else NO_CONFIG
        self.process = subprocess.Popen([*self.prefix, BINARY, "agent", *config, *self.arguments], stderr=handle,
                                        stdin=subprocess.DEVNULL, env=self.env)
        os.close(handle)
        if wait:
            self.wait_ready()
        return self

    def log(self):
        return self.log_path.read_text(errors="replace")

    def wait_ready(self, seconds=20):
        def ready():
            if self.process.poll() is not None:
                raise AssertionError(f"the agent ended with {self.process.returncode}:\n{self.log()}")
            return re.search(r"ready node=(\S+) http=\S*?:(\d+)\S* dns=\S*?:(\d+)\S* coord=(\S+)", self.log())

        try:
            match = wait_until("the agent is ready", ready, seconds, every=0.005)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.log()}") from None
        self.node, self.coord = match[1], match[4]
        self.http_port, self.dns_port = int(match[2]), int(match[3])

    def wait_for_node(self, node: str = "") -> None:
        """An agent is ready when it has read the catalog. Its own node follows a moment later."""
        wait_until(f"it knows {node or self.node}", lambda: self.get(f"/v1/catalog/node/{node or self.node}").json())

    def request(self, method, path, body=None, timeout=30 * PATIENCE):
        connection = http.client.HTTPConnection("127.0.0.1", self.http_port, timeout=timeout)
        try:
            if body is not None and not isinstance(body, (bytes, str)):
                body = json.dumps(body)
            connection.request(method, path, body)
            reply = connection.getresponse()
            text = reply.read()
            if SERVERS and method == "GET" and path == "/v1/catalog/nodes" and reply.status == 200:  # Tests do not know of that agent.
                text = json.dumps([node for node in json.loads(text) if node["Node"] != "zz-all"]).encode()
            return Reply(reply.status, reply.headers, text)
        finally:
            connection.close()

    def get(self, path, **options):
        return self.request("GET", path, **options)

    def put(self, path, body=None, **options):
        reply = self.request("PUT", path, body, **options)
        assert reply.status == 200, f"PUT {path}: {reply.status} {reply.body!r}"
        return reply

    def dig(self, name, type="A", *options):
        """Returns the rcode and the answers as 'name ttl class type rdata'."""
        dig = (*DIG, "@127.0.0.1") if type == "AXFR" else DIG_ON_LOOPBACK  # A transfer uses TCP, and is allowed by address.
        out = subprocess.run([*dig, "-p", str(self.dns_port), "+noall", "+comments",
                              "+answer", *options, name, type], capture_output=True, text=True, timeout=20 * PATIENCE).stdout
        rcode = re.search(r"status: (\w+)", out)
        answers = [line for line in out.splitlines() if line and not line.startswith(";")]
        return (rcode[1] if rcode else None), [re.sub(r"\s+", " ", line) for line in answers]

    def addresses(self, name):
        return sorted(line.split()[-1] for line in self.dig(name)[1])

    def healthy_ports(self, service):
        return sorted(entry["Service"]["Port"] for entry in self.get(f"/v1/health/service/{service}?passing").json())

    def kill(self):
        if self.process.poll() is None:
            save_counts(self.process.pid)
        self.process.kill()
        self.process.wait(10)

    def terminate(self, seconds=15):
        self.process.terminate()
        return self.process.wait(seconds * PATIENCE)

    def stop(self):
        if self.process and self.process.poll() is None:
            self.kill()
        if self.owns_data_dir:
            shutil.rmtree(self.data_dir, ignore_errors=True)
        if self.log_path:
            self.log_path.unlink(missing_ok=True)
        for connect in [connect for connect, server in SERVERS.items() if server is self.server]:
            SERVERS.pop(connect).stop()

    def __enter__(self):
        try:
            return self.start()
        except BaseException:
            self.stop()
            raise

    def __exit__(self, kind, *_):
        if kind is not None:
            print(f"--- log of {self.data_dir} ---\n{self.log()}", file=sys.stderr)
        self.stop()


class Sample:
    """The sample service of the quickstart, as a real process."""

    def __enter__(self):
        self.process = subprocess.Popen([sys.executable, str(ROOT / "examples/hello_server.py")], stdout=subprocess.PIPE,
                                        text=True)
        self.port = int(self.process.stdout.readline())
        return self

    def kill(self):
        self.process.kill()
        self.process.wait(10)

    def __exit__(self, *_):
        self.kill()
        self.process.stdout.close()


def fill_disk(filler, left):
    """Makes a file that takes all of its disk but `left` bytes."""
    def fits():
        try:
            os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(filler).free - left)
        except OSError as error:  # A server has written since the free space was read.
            if error.errno != errno.ENOSPC:
                raise
            file.truncate(0)
            return False
        return True
    with open(filler, "wb") as file:
        wait_until("the disk is full", fits)


def claim(name):
    """Claims a name until this process ends. Returns False if another running test has it."""
    mark = socket.socket(socket.AF_UNIX)
    try:
        mark.bind(f"\0roster-test-{name}")
    except OSError:
        mark.close()
        return False
    mark.detach()  # Keep the file open.
    return True


def free_port():
    """Returns an unused port for servers that cannot use port 0. It is below those that the kernel assigns for port 0."""
    while True:
        port = random.randrange(16384, 32768)
        with socket.socket() as tcp, socket.socket(type=socket.SOCK_DGRAM) as udp, contextlib.suppress(OSError):
            tcp.bind(("127.0.0.1", port))
            udp.bind(("127.0.0.1", port))
            if claim(port):
                return port


def free_network():
    """Returns the first three octets of loopback addresses that only this test uses, so all their ports are free."""
    while True:
        network = f"127.{random.randrange(64, 128)}.{random.randrange(256)}"
        if claim(network):
            return network


@contextlib.contextmanager
def zookeeper(settings=("tickTime=500", "minSessionTimeout=1000"), properties=()):
    """Runs Debian's Apache ZooKeeper on a free port, and yields its connection string."""
    needs.packages("zookeeper")
    directory = pathlib.Path(tempfile.mkdtemp(prefix="roster-zookeeper-"))
    port = free_port()
    (directory / "zoo.cfg").write_text(
        f"dataDir={directory}\nclientPort={port}\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n"
        "maxClientCnxns=0\n4lw.commands.whitelist=*\n" + "".join(f"{setting}\n" for setting in settings))
    jars = ":".join(["/etc/zookeeper/conf", *map(str, pathlib.Path("/usr/share/java").glob("*.jar"))])
    with open(directory / "log", "w") as log:
        server = subprocess.Popen(["java", "-Xmx512m", *QUICK_JAVA, "-Dzookeeper.forceSync=no", *(f"-D{text}" for text in properties), "-cp", jars,
                                   "org.apache.zookeeper.server.quorum.QuorumPeerMain", str(directory / "zoo.cfg")],
                                  stdout=log, stderr=log, cwd=directory)

    def serving():
        assert server.poll() is None, (directory / "log").read_text()
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port), 5) as connection:
            connection.sendall(b"srvr")
            return b"Mode:" in b"".join(iter(lambda: connection.recv(8192), b""))
        return False

    try:
        wait_until("ZooKeeper serves", serving, 40, every=0.1)
        yield f"127.0.0.1:{port}"
    finally:
        server.kill()
        server.wait(10)
        shutil.rmtree(directory, ignore_errors=True)
