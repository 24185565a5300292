"""Starts a real Consul agent on a loopback address and free ports. Skips the case if Consul is not installed."""

import contextlib
import http.client
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import uuid
from collections.abc import Sequence
from typing import Any

import needs
from roster import PATIENCE, Reply, free_port, wait_until

PANIC_AT_START = "monitorACLMode("  # Consul 1.7.3 sometimes panics in this function when it starts on a busy machine.


def find_program() -> pathlib.Path:
    return pathlib.Path(os.environ.get("TEST_CONSUL") or needs.unpacked("consul") / "bin/consul")


def use_newer() -> str:
    """Makes a benchmark use Consul 1.14, unless TEST_CONSUL names a program. The tests use Consul 1.7. Returns the version."""
    program = os.environ.setdefault("TEST_CONSUL", "/usr/local/lib/roster-tests/consul-1.14/bin/consul")
    if not os.path.exists(program):
        sys.exit(f"{program} is missing: run packaging/install-deps bench")
    return subprocess.check_output([program, "version"], text=True).splitlines()[0]


class Consul:
    """A `consul agent` process: a server of its own cluster, or a client of the server `join`. Use it as a context manager.

    With `acls`, everything is denied by default, and `token` is the management token, which request() and run() send.
    `config` has further keys of Consul's configuration. `prefix` is the command that starts it: "ip netns exec …".
    """

    def __init__(self, node: str = "consul-server", address: str = "127.0.0.1", *, join: "Consul | None" = None,
                 acls: bool = False, config: dict[str, Any] | None = None, prefix: Sequence[str] = ()) -> None:
        self.program = find_program()
        self.node, self.address, self.prefix = node, address, list(prefix)
        self.token: str = join.token if join else str(uuid.uuid4()) if acls else ""
        config = dict(config or {})
        self.ports = {name: free_port() for name in ("http", "dns", "serf_lan", "server")} | {"serf_wan": -1} | config.pop("ports", {})
        self.http_port, self.dns_port = self.ports["http"], self.ports["dns"]
        self.url = f"http://{address}:{self.http_port}"
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="roster-consul-"))
        self.config: dict[str, Any] = {
            "node_name": node, "data_dir": str(self.folder / "data"), "bind_addr": address, "client_addr": address, "ports": self.ports,
            "disable_update_check": True, "disable_host_node_id": True}
        if join:
            self.config["retry_join"] = [f"{join.address}:{join.ports['serf_lan']}"]
            self.config["retry_interval"] = "1s"
        else:
            self.config |= {"server": True, "bootstrap": True, "performance": {"raft_multiplier": 1}}
        if self.token:
            tokens = {"agent": self.token} | ({} if join else {"master": self.token})
            self.config["acl"] = {"enabled": True, "default_policy": "deny", "tokens": tokens}
        self.config |= config
        self.process: subprocess.Popen[bytes] | None = None

    def start(self) -> "Consul":
        """Returns when its node is in the catalog. After kill() or leave(), it starts with the same data and ports."""
        (self.folder / "consul.json").write_text(json.dumps(self.config))
        with open(self.folder / "log", "ab") as log:
            panics = self.log().count(PANIC_AT_START)
            process = self.process = subprocess.Popen([*self.prefix, self.program, "agent", "-config-file", self.folder / "consul.json"],
                                                      stdin=subprocess.DEVNULL, stdout=log, stderr=log)

        def is_ready() -> bool:
            if process.poll() is not None:
                assert panics < self.log().count(PANIC_AT_START) <= 3, self.log()
                self.start()
                return True
            with contextlib.suppress(OSError):
                reply = self.get(f"/v1/health/node/{self.node}?consistent")
                is_alive = reply.status == 200 and any(check["CheckID"] == "serfHealth" and check["Status"] == "passing" for check in reply.json())
                # ACLs begin in a legacy mode, which lacks this route.
                return is_alive and (not self.token or self.get("/v1/acl/policies").status == 200)
            return False

        wait_until(f"Consul's {self.node} is ready", is_ready, 30, every=0.05)
        return self

    def log(self) -> str:
        return (self.folder / "log").read_text(errors="replace")

    def request(self, method: str, path: str, body: Any = None, token: str | None = None) -> Reply:
        if body is not None and not isinstance(body, (bytes, str)):
            body = json.dumps(body)
        token = self.token if token is None else token
        with contextlib.closing(http.client.HTTPConnection(self.address, self.http_port, timeout=30 * PATIENCE)) as connection:
            connection.request(method, path, body, {"X-Consul-Token": token} if token else {})
            reply = connection.getresponse()
            return Reply(reply.status, reply.headers, reply.read())

    def get(self, path: str, token: str | None = None) -> Reply:
        return self.request("GET", path, token=token)

    def put(self, path: str, body: Any = None) -> Reply:
        reply = self.request("PUT", path, body)
        assert reply.status == 200, f"PUT {path}: {reply.status} {reply.body!r}"
        return reply

    def run(self, *words: str, stdin: bytes = b"") -> bytes:
        """Runs Consul's command line against this agent, and returns what it prints."""
        env = {name: value for name, value in os.environ.items() if not name.startswith("CONSUL_")}
        done = subprocess.run([*self.prefix, self.program, *words], input=stdin, capture_output=True, timeout=60 * PATIENCE, check=False,
                              env=env | {"CONSUL_HTTP_ADDR": self.url, "CONSUL_HTTP_TOKEN": self.token})
        assert done.returncode == 0, f"consul {' '.join(words)}: {done.stderr!r}"
        return done.stdout

    def leave(self) -> None:
        """Leaves the cluster and ends. Its node disappears from the catalog a little later."""
        self.run("leave")
        assert self.process
        self.process.wait(30 * PATIENCE)

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait(10 * PATIENCE)

    def stop(self) -> None:
        self.kill()
        shutil.rmtree(self.folder, ignore_errors=True)

    def __enter__(self) -> "Consul":
        try:
            return self.start()
        except BaseException:
            self.__exit__(BaseException)
            raise

    def __exit__(self, kind: object, *_: object) -> None:
        if kind is not None and self.process:
            print(f"--- log of Consul's {self.node} ---\n{self.log()[-8000:]}", file=sys.stderr)
        self.stop()
