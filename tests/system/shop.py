"""A small shop on a cluster of three, and an incident in it: what the web page is tested and pictured with."""

import contextlib
import json
import pathlib
import select
import socket
import subprocess
import tempfile
import threading
import urllib.parse

from cluster import Server
from roster import BINARY, free_network, wait_until

SINKS = """
[[sink]]
name = "edge"
kind = "exec"
services = ["web", "api-*"]
command = ["/bin/sh", "-c", "cat >/dev/null"]
[[sink]]
name = "intranet"
kind = "exec"
services = ["wiki"]
command = ["/bin/sh", "-c", "cat >/dev/null; test ! -e {directory}/broken || {{ echo host not found in upstream >&2; exit 1; }}", "reload"]
"""
ORDERS = """
[[command]]
name = "warm-cache"
run = ["/bin/sh", "-c", "echo loading $0; test {name} != app-2 || {{ echo out of memory; exit 3; }}", "{{cache}}"]
params = {{ cache = ".*" }}
recovery = "0s"
[[files]]
set = "proxy"
into = {{ "proxy.conf" = "{directory}/{name}/proxy.conf" }}
check = "! grep typo {{dir}}/proxy.conf"
"""
# name: instances, port, version, tags
SERVICES = {"web": (6, 8010, "4.17.2", ["public", "http"]), "checkout": (6, 8020, "2.8.0", ["http"]),
            "payments": (3, 8030, "1.31.4", ["pci"]), "ledger": (2, 8040, "1.9.0", ["pci"]), "postgres": (2, 5432, "16.4", ["sql"]),
            "api-orders": (3, 8050, "3.2.1", ["http"]), "search": (3, 9200, "8.15", []), "images": (3, 8060, "1.4.0", []),
            "wiki": (1, 8070, "1.42", ["internal"])}


def put(server, path, body=None):
    reply = server.request("PUT", path, json.dumps(body) if isinstance(body, dict) else body, timeout=60)
    assert reply.status == 200, f"PUT {path}: {reply.status} {reply.body!r}"
    return reply


def register(server, name, id, status="passing", output="", **fields):
    """Registers an instance with a TTL check. Agents connect to the port of one that fails, so give only ports of the test."""
    put(server, "/v1/agent/service/register", {"Name": name, "ID": id, **fields, "Check": {"CheckID": id, "TTL": "1h", "Status": status}})
    if output:
        report(server, id, status, output)


def report(server, id, status, output=""):
    put(server, "/v1/agent/check/update/" + urllib.parse.quote(id, safe=""), {"Status": status, "Output": output})


@contextlib.contextmanager
def accepting(addresses):
    """Accepts and closes connections at these addresses, as a process does that works."""
    stop, stopped = socket.socketpair()

    def serve():
        while stopped not in (ready := select.select([stopped, *listeners], [], [])[0]):
            for listener in ready:
                listener.accept()[0].close()

    with stop, stopped, contextlib.ExitStack() as stack:
        listeners = [stack.enter_context(socket.create_server(address)) for address in addresses]
        thread = threading.Thread(target=serve)
        thread.start()
        stack.callback(thread.join)
        stack.callback(stop.send, b"x")
        yield


class Shop:
    """Three agents, app-1 to app-3, with healthy services. Instance N of a service runs on host (N - 1) % 3 + 1."""

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            self.directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="roster-shop-")))
            network = self.network = free_network()
            peers = [f"{network}.{number}:2888" for number in (1, 2, 3)]
            self.servers = []
            for number in (1, 2, 3):
                name = f"app-{number}"
                more = 'session_timeout = "6s"\n' + ORDERS.format(name=name, directory=self.directory)
                more += SINKS.format(directory=self.directory) if number == 1 else ""
                self.servers.append(Server(name, f"{network}.{number}", peers, self.directory, (8500, 2181, 2888), more=more))
                config = self.servers[-1].config
                config.write_text(f'address = "{network}.{number}"\nzone = "{"abc"[number - 1]}"\n{config.read_text()}')
                self.servers[-1].start()
                stack.callback(self.servers[-1].kill)
            self.url = f"http://{network}.1:8500/ui/"
            for server in self.servers:
                wait_until(f"{server.name} knows three servers", lambda server=server: self.is_whole(server), 30, every=0.1)
            stack.enter_context(accepting([(f"{network}.{11 + place}", port) for count, port, _, _ in SERVICES.values() for place in range(count)]))
            for name, (instances, _, version, _) in SERVICES.items():
                for number in range(1, instances + 1):
                    self.release(name, number, version)
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *_):
        self.stack.close()

    @staticmethod
    def is_whole(server):
        with contextlib.suppress(OSError):
            overview = server.request("GET", "/v1/roster/overview").json()
            return overview["Core"]["MayFail"] == 1 and overview["Hosts"]["All"] == 3
        return False

    def host_of(self, number):
        return self.servers[(number - 1) % 3]

    def release(self, name, number, version):
        _, port, _, tags = SERVICES[name]
        register(self.host_of(number), name, f"{name}-{number}", Address=f"{self.network}.{10 + number}", Port=port, Tags=tags,
                 Meta={"version": version})

    def report(self, name, number, status, output=""):
        report(self.host_of(number), f"{name}-{number}", status, output)

    def command(self, *arguments):
        """Starts a command of roster on app-1. It ends with the shop at the latest."""
        process = subprocess.Popen([BINARY, *arguments], env={"ROSTER_HTTP_ADDR": f"{self.servers[0].host}:8500", "PATH": "/usr/bin:/bin"},
                                   stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.stack.callback(process.wait)
        self.stack.callback(process.terminate)
        return process

    def start_programs(self):
        """Starts what the views of locks, shares, jobs and files show."""
        for _ in range(2):
            self.command("lock", "nightly-report", "--", "sleep", "900")
            self.command("share", "thumbnails", "--parts", "8", "--", "sleep", "900")
        first = self.servers[0]
        wait_until("all offer the command", lambda: [len(one["Nodes"]) for one in first.request("GET", "/v1/roster/commands").json()] == [3])
        self.command("jobs", "run", "warm-cache", "cache=<b>prices</b>", "--on", "all", "--reason", "before the sale").wait(120)
        put(first, "/v1/roster/progress/import", {"Percent": 40, "Text": "copying orders", "TTL": "15m"})
        wait_until("all take the files", lambda: len(first.request("GET", "/v1/roster/files/proxy").json()["Hosts"]) == 3)
        for text, reason in (("workers 4", "more workers"), ("typo", "new upstream")):
            (self.directory / "proxy.conf").write_text(text + "\n")
            self.command("files", "push", "proxy", str(self.directory / "proxy.conf"), "--reason", reason).wait(120)

    def have_incident(self, wait=lambda: None):
        """A release of web fails, the database fills up, and those that need it follow."""
        first = self.servers[0]

        def pause():
            first.request("GET", "/v1/catalog/services?consistent")
            wait()

        put(first, "/v1/kv/shop/web/limits.json", '{\n  "basket_items_max": 50\n}\n')
        put(first, "/v1/kv/shop/banner", "Free delivery")
        self.report("images", 2, "warning", "disk 91 % full")
        pause()
        self.report("images", 2, "passing")
        for number in (1, 2, 3):
            self.release("web", number, "4.18.0")
        pause()
        for number in (1, 2, 3):
            self.report("web", number, "critical", 'HTTP 500: template "basket" not found')
        pause()
        self.report("postgres", 1, "critical", "FATAL: sorry, too many clients already")
        pause()
        for number in (1, 2):
            self.report("ledger", number, "critical", "postgres.service.roster.internal:5432: connection refused")
        pause()
        for number in (2, 5):
            self.report("checkout", number, "warning", "HTTP 200 in 9.8 s")
        (self.directory / "broken").touch()
        self.release("wiki", 1, "1.43")
        pause()
        put(first, "/v1/roster/drain/search-3?node=app-3&reason=disk+replaced&until=2h")
        pause()
