"""Seven unmodified clients that ask for a name, and what happens to the instances meanwhile. The hosts are those of client_hosts.py.

Each client asks ten times a second, one request at a time, with its default timeouts. It prints a line for each request: the name of the
instance that has answered, or an error.
"""

import contextlib
import itertools
import os
import pathlib
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from client_hosts import CHECK_TIMEOUT, PORTS, Instance, Site
from roster import PATIENCE, QUICK_JAVA, wait_until
from ten_hosts import on_each

PACKAGES = ("nftables", "python3-requests", "golang-go", "nodejs", "default-jdk-headless", "nginx-light", "redis-server", "redis-tools")
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin"}  # without proxies
PAUSE = 0.1

CURL = f'while :; do echo "$(curl --silent --show-error "$0" 2>&1)"; sleep {PAUSE}; done'
REQUESTS = """
import sys, time, requests
session = requests.Session()
while True:
    try:
        print(session.get(sys.argv[1]).text, flush=True)
    except requests.RequestException as error:
        print(error, flush=True)
    time.sleep(0.1)
"""
GO = """
package main

import ("fmt"; "io"; "net/http"; "os"; "time")

func get(url string) any {
    response, err := http.Get(url)
    if err != nil { return err }
    defer response.Body.Close()
    body, err := io.ReadAll(response.Body)
    if err != nil { return err }
    if response.StatusCode != http.StatusOK { return response.Status }
    return string(body)
}

func main() {
    for {
        fmt.Println(get(os.Args[1]))
        time.Sleep(100 * time.Millisecond)
    }
}
"""
NODE = """
function ask() {
  fetch(process.argv[1]).then(response => response.text()).catch(error => String(error.cause ?? error)).then(line => {
    console.log(line);
    setTimeout(ask, 100);
  });
}
ask();
"""
JAVA = """
import java.net.URI;
import java.net.http.*;

class Client {
    public static void main(String[] arguments) throws InterruptedException {
        HttpClient client = HttpClient.newHttpClient();
        HttpRequest request = HttpRequest.newBuilder(URI.create(arguments[0])).build();
        while (true) {
            try {
                System.out.println(client.send(request, HttpResponse.BodyHandlers.ofString()).body());
            } catch (java.io.IOException error) {
                System.out.println(error);
            }
            Thread.sleep(100);
        }
    }
}
"""
NGINX = """
daemon off;
master_process off;
pid /run/nginx.pid;
events {}
http {
    access_log off;
    %s
    server { listen 127.0.0.1:8000; location / { proxy_pass %s; } }
}
"""


class Line(NamedTuple):
    at: float
    text: str

    @property
    def is_answer(self) -> bool:
        return self.text.startswith("instance-")


class Verdict(NamedTuple):
    errors: list[str]
    silence: float  # the longest time without an answer, in seconds
    has_recovered: bool

    def __str__(self) -> str:
        return f"{len(self.errors)} / {'' if self.has_recovered else '>'}{self.silence:.1f}"


def judge(lines: Iterable[Line], begin: float, end: float) -> Verdict:
    """Says how a client fared between two times. It has recovered if its last request succeeded, and ended in the last second."""
    lines = [line for line in lines if begin <= line.at <= end]
    times = [begin, *(line.at for line in lines if line.is_answer), end]
    return Verdict([line.text for line in lines if not line.is_answer], max(later - earlier for earlier, later in itertools.pairwise(times)),
                   bool(lines) and lines[-1].is_answer and end - lines[-1].at < 1)


class Client:
    """Runs a program and records its lines. With a `question`, it types that for each line, and restarts the program if it exits."""

    def __init__(self, command: list[str], question: str = "") -> None:
        self.command, self.question = command, question
        self.lines: list[Line] = []
        self.is_stopped, self.lock = False, threading.Lock()
        self.process = self.launch()
        self.thread = threading.Thread(target=self.record, daemon=True)
        self.thread.start()

    def launch(self) -> subprocess.Popen[bytes]:
        return subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=ENVIRONMENT,
                                start_new_session=True)

    def read_line(self) -> str:
        assert self.process.stdin and self.process.stdout
        if self.question:
            time.sleep(PAUSE)
            with contextlib.suppress(BrokenPipeError):
                os.write(self.process.stdin.fileno(), f"{self.question}\n".encode())
        return self.process.stdout.readline().decode(errors="replace")

    def record(self) -> None:
        while True:
            with self.process:
                while text := self.read_line():
                    if text.strip():
                        self.lines.append(Line(time.monotonic(), text.strip()))
            with self.lock:
                if self.is_stopped or not self.question:
                    return
                self.process = self.launch()

    def is_served(self, by: Iterable[Instance], since: float, times: int = 3) -> bool:
        """Whether these instances have answered its last requests, all after `since`."""
        names, last = {instance.name for instance in by}, self.lines[-times:]
        return len(last) == times and all(line.at > since and line.text in names for line in last)

    def stop(self) -> None:
        with self.lock, contextlib.suppress(ProcessLookupError):
            self.is_stopped = True
            os.killpg(self.process.pid, signal.SIGKILL)
        self.thread.join()


def build_clients(folder: pathlib.Path) -> None:
    (folder / "client.go").write_text(GO)
    (folder / "Client.java").write_text(JAVA)
    environment = {**ENVIRONMENT, "GOCACHE": str(folder / "go"), "GO111MODULE": "off", "GOPROXY": "off", "GOTOOLCHAIN": "local"}
    for command in ["go", "build", "client.go"], ["javac", *(f"-J{option}" for option in QUICK_JAVA), "Client.java"]:
        subprocess.run(command, cwd=folder, env=environment, check=True, timeout=120 * PATIENCE)


class Scene:
    """The clients of `web.KIND` and `cache.KIND`, where KIND is "service" or "virtual".

    Call gather() before each event. An event is a context manager: it has happened when the block begins, and is repaired when it ends.
    It yields the living instances. One that needs preparation sets `known`.
    """

    def __init__(self, site: Site, kind: str) -> None:
        self.site, self.folder = site, site.client.directory
        self.web, self.cache = (f"{service}.{kind}.roster.internal" for service in PORTS)
        self.known = 0.0  # from when a check or the kernel could know of the last event
        self.first, self.second, self.third, self.spare = site.others
        self.clients: dict[str, Client] = {}
        self.nginx: Client | None = None
        build_clients(self.folder)

    def start(self, name: str, *command: str, question: str = "") -> None:
        self.clients[name] = Client([*self.site.client.inside, *command], question)

    def start_clients_that_keep_connections(self) -> None:
        for name in self.web, self.cache:  # Java would remember for 10 s that a name does not exist.
            wait_until(f"{name} has an address", lambda: self.site.client.resolve(name), every=0.1)
        url = f"http://{self.web}:{PORTS['web']}/"
        self.start("Python requests", sys.executable, "-c", REQUESTS, url)
        self.start("Go", f"{self.folder}/client", url)
        self.start("Node.js", "node", "--no-warnings", "-e", NODE, url)
        self.start("Java", "java", *QUICK_JAVA, "-XX:-UsePerfData", "-cp", str(self.folder), "Client", url)
        self.start("redis-cli", "redis-cli", "-h", self.cache, question="GET name")

    def start_clients_that_connect_each_time(self) -> None:
        url = f"http://{self.web}:{PORTS['web']}/"
        folders = "".join(f"{kind}_temp_path /run/nginx-{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        (self.folder / "nginx.conf").write_text(NGINX % (folders, url))
        self.nginx = Client([*self.site.client.inside, "nginx", "-e", "stderr", "-c", f"{self.folder}/nginx.conf"])
        self.start("nginx", f"{self.folder}/client", "http://127.0.0.1:8000/")
        self.start("curl", "sh", "-c", CURL, url)

    def stop_clients(self) -> None:
        for client in [*self.clients.values(), *([self.nginx] if self.nginx else [])]:
            client.stop()
        self.clients, self.nginx = {}, None

    def unserved(self, by: Iterable[Instance], since: float, times: int = 3) -> dict[str, list[str]]:
        """Returns the last lines of each client that these instances do not serve."""
        return {name: [line.text for line in client.lines[-times:]] for name, client in self.clients.items() if not client.is_served(by, since, times)}

    def wait_until_served(self, by: list[Instance], times: int = 3) -> None:
        since = time.monotonic()
        try:
            wait_until(f"{[instance.name for instance in by]} serve all clients", lambda: not self.unserved(by, since, times), 20, every=PAUSE)
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.unserved(by, since, times)}") from None

    def verdicts(self, since: float, wrong: str = "") -> dict[str, Verdict]:
        """An answer of the instance with the name `wrong` is a failure."""
        return {name: judge((Line(at, f"from {text}" if text == wrong else text) for at, text in client.lines), since, time.monotonic())
                for name, client in self.clients.items()}

    def gather(self) -> None:
        """Makes three instances serve, with all kept connections on the first. Starts the clients if they do not run."""
        site = self.site
        if self.first not in site.instances:
            site.serve(self.first)
        wait_until("the first host is in the answers", lambda: all(site.lists(site.instances[self.first])), 30, every=PAUSE)
        on_each([host for host in site.instances if host is not self.first], site.retire)
        if not self.clients:
            self.start_clients_that_keep_connections()
        self.wait_until_served([site.instances[self.first]])
        on_each([self.second, self.third], site.serve)
        if not self.nginx:  # It resolves a name only once.
            self.start_clients_that_connect_each_time()
        self.wait_until_served(list(site.instances.values()))

    def all_but_the_first(self) -> list[Instance]:
        return [instance for host, instance in self.site.instances.items() if host is not self.first]

    @contextlib.contextmanager
    def unplugged(self) -> Iterator[list[Instance]]:
        with self.site.unplugged(self.first):
            yield self.all_but_the_first()

    @contextlib.contextmanager
    def other_ports(self) -> Iterator[list[Instance]]:
        for host in self.first, self.second, self.third:
            self.site.retire(host)
            self.site.serve(host, {service: 20000 + port + host.machine.number for service, port in PORTS.items()})
        try:
            yield list(self.site.instances.values())
        finally:
            self.site.retire(self.first)

    @contextlib.contextmanager
    def moved(self) -> Iterator[list[Instance]]:
        self.site.serve(self.spare)
        for host in self.first, self.second, self.third:
            self.site.retire(host)
        yield list(self.site.instances.values())

    @contextlib.contextmanager
    def program_killed(self) -> Iterator[list[Instance]]:
        self.site.instances[self.first].kill()
        try:
            yield self.all_but_the_first()
        finally:
            del self.site.instances[self.first]

    @contextlib.contextmanager
    def agent_killed(self) -> Iterator[list[Instance]]:
        self.first.kill()
        try:
            yield list(self.site.instances.values())
        finally:
            self.first.start()

    @contextlib.contextmanager
    def resetting(self) -> Iterator[list[Instance]]:
        """A firewall resets all connections to the first instance, whose programs run."""
        self.first.machine.rule(f"add rule inet faults in iifname eth0 tcp dport {{ {', '.join(map(str, PORTS.values()))} }} reject with tcp reset")
        try:
            yield self.all_but_the_first()
        finally:
            self.first.machine.heal()

    @contextlib.contextmanager
    def frozen(self) -> Iterator[list[Instance]]:
        """Needs `close_hung`."""
        instance = self.site.instances[self.first]
        instance.add_checks({"web": {"HTTP": f"http://{instance.address}:{PORTS['web']}/"},
                             "cache": {"Args": ["sh", "-c", "redis-cli ping | grep -qx PONG || exit 2"]}})
        self.wait_until_served(list(self.site.instances.values()), times=15)
        for program in instance.programs:
            program.send_signal(signal.SIGSTOP)
        self.known = time.monotonic() + CHECK_TIMEOUT
        try:
            yield self.all_but_the_first()
        finally:
            for program in instance.programs:
                program.send_signal(signal.SIGCONT)
            self.site.retire(self.first)

    @contextlib.contextmanager
    def killed_without_majority(self) -> Iterator[list[Instance]]:
        self.site.core.kill()
        self.wait_until_served(list(self.site.instances.values()), times=20)
        self.known = time.monotonic()
        try:
            with self.program_killed() as living:
                yield living
        finally:
            self.site.core.start()
            for host in self.site.client, *self.site.others:
                self.site.wait_for_core(host)

    @contextlib.contextmanager
    def primary_changed(self) -> Iterator[list[Instance]]:
        """New clients ask for the tag `primary`. It goes from the first instance to the second, and both go on running."""
        names, (old, new) = (self.web, self.cache), (self.site.instances[host] for host in (self.first, self.second))
        self.stop_clients()
        (self.folder / old.name).touch()
        for instance in old, new:
            instance.add_checks(dict.fromkeys(PORTS, {"Args": ["test", "-e", str(self.folder / instance.name)], "Tag": "primary", "Status": "critical"}))
        self.web, self.cache = (f"primary.{name}" for name in names)
        try:
            self.start_clients_that_keep_connections()
            self.start_clients_that_connect_each_time()
            self.wait_until_served([old], times=15)
            (self.folder / old.name).rename(self.folder / new.name)
            self.known = time.monotonic()
            yield [new]
        finally:
            self.stop_clients()
            self.web, self.cache = names
            self.site.retire(self.first)
