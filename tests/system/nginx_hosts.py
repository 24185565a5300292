"""A cluster of hosts with a real systemd, each with Debian's nginx, whose files are the set "web". A client keeps asking all of them."""

import concurrent.futures
import contextlib
import http.client
import json
import subprocess
import threading
import unittest
from collections.abc import Callable, Iterator

import needs
from installed_hosts import InstalledHost, form_cluster, installed_hosts
from roster import PATIENCE, wait_until

CONFIG = """
[[service]]
name = "web"
port = 80
[[service.check]]
http = "http://127.0.0.1/"
interval = "2s"

[[files]]
set = "web"
services = ["web"]
into = { "nginx.conf" = "/etc/nginx/nginx.conf", "site/" = "/etc/nginx/site" }
check = ["/etc/roster/check", "{dir}"]
reload = "test ! -e /etc/roster/on-reload || . /etc/roster/on-reload; systemctl reload-or-restart nginx"
timeout = "%s"
as_root = true
"""
# A test makes one host misbehave with a script in /etc/roster.
CHECK = """#!/bin/sh -e
test ! -e /etc/roster/on-check || . /etc/roster/on-check
exec /usr/sbin/nginx -q -t -c "$1/nginx.conf"
"""
# Both files give a word of the reply, so half a version would show.
NGINX = """
user www-data;
pid /run/nginx.pid;
events {}
http {
    access_log off;
    server { listen 80; set $main %s; include site/*.conf; }
}
"""
SITE = 'return 200 "$main %s";\n'


def fetch_words(host: InstalledHost) -> list[str]:
    with contextlib.closing(http.client.HTTPConnection(host.address, 80, timeout=10 * PATIENCE)) as connection:
        connection.request("GET", "/")
        return connection.getresponse().read().decode().split()


class Load(threading.Thread):
    """Asks one host after the other, and never tries a request again."""

    def __init__(self, hosts: list[InstalledHost]) -> None:
        super().__init__(daemon=True)
        self.hosts, self.spared, self.ended = hosts, None, threading.Event()
        self.answered, self.lost, self.seen = 0, [], set()

    def run(self) -> None:
        while not self.ended.wait(0.05):
            for host in self.hosts:
                if host is not self.spared:
                    self.ask(host)

    def ask(self, host: InstalledHost) -> None:
        try:
            words = fetch_words(host)
        except (OSError, http.client.HTTPException) as error:
            words = [repr(error)]
        if len(words) == 2 and words[0] == words[1]:
            self.answered += 1
            self.seen.add(words[0])
        elif host is not self.spared:
            self.lost.append((host.name, words))


@needs.root
class NginxHosts(unittest.TestCase):
    """The tests of a class share the cluster. Each begins and ends with one version on all hosts."""

    count = 10
    timeout = "30s"

    @classmethod
    def setUpClass(cls) -> None:
        cls.hosts = cls.enterClassContext(installed_hosts(cls.count))
        form_cluster(cls.hosts)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(cls.prepare, cls.hosts))
        cls.console = cls.hosts[0]
        wait_until("all hosts take the set", lambda: list(cls.states().values()) == ["active"] * cls.count, 60)
        wait_until("all hosts serve", lambda: len(cls.console.addresses("web")) == cls.count, 60)

    @classmethod
    def prepare(cls, host: InstalledHost) -> None:
        host.run("sh", "-ec", "mkdir -p /etc/nginx /var/log/nginx /var/lib/nginx; mount -t tmpfs -o size=1m,mode=755 none /etc/nginx")
        for path, text in {"/etc/nginx/nginx.conf": NGINX % "original", "/etc/nginx/site/a.conf": SITE % "original",
                           "/etc/roster/check": CHECK,
                           "/etc/roster/roster.d/web.toml": CONFIG % cls.timeout}.items():
            host.write(path, text)
        host.run("sh", "-ec", """chmod +x /etc/roster/check
            chown root:www-data /etc/nginx/nginx.conf; chmod 640 /etc/nginx/nginx.conf
            systemctl start roster-host.socket nginx; systemctl reload roster""")

    @classmethod
    def status(cls) -> dict:
        return json.loads(cls.console.roster("files", "status", "web", "--json", fails=None).stdout or "{}")

    @classmethod
    def states(cls) -> dict[str, str]:
        return {host["Node"]: host["State"] for host in cls.status().get("Hosts", [])}

    def setUp(self) -> None:
        self.load = Load(self.hosts)
        self.load.start()
        self.addCleanup(self.end_load)

    def end_load(self) -> None:
        wait_until("requests were answered", lambda: self.load.answered)
        self.load.ended.set()
        self.load.join()
        print(f"[{self.load.answered} requests] ", end="", flush=True)
        self.assertEqual(self.load.lost, [])

    def start_push(self, word: str, *flags: str, console: InstalledHost | None = None, site: str = SITE) -> subprocess.Popen:
        console = console or self.console
        console.write(f"/root/{word}/nginx.conf", NGINX % word)
        console.write(f"/root/{word}/site/a.conf", site % word)
        return console.popen(console.binary, "files", "push", "web", "-C", f"/root/{word}", "nginx.conf", "site/", *flags,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def finish(self, push: subprocess.Popen, *codes: int) -> str:
        said = push.communicate(timeout=100 * PATIENCE)[0]
        self.assertIn(push.returncode, codes, said)
        return said

    def push(self, word: str, *flags: str, code: int = 0, **options: object) -> str:
        return self.finish(self.start_push(word, *flags, **options), code)

    def expect_served(self, word: str, hosts: list[InstalledHost] | None = None) -> None:
        for host in hosts or self.hosts:
            wait_until(f"{host.name} serves {word}", lambda host=host: fetch_words(host) == [word, word], 60)

    @contextlib.contextmanager
    def misbehaving(self, host: InstalledHost, command: str, script: str) -> Iterator[None]:
        """`command` is "check" or "reload"."""
        host.write(f"/etc/roster/on-{command}", script)
        try:
            yield
        finally:
            host.run("rm", f"/etc/roster/on-{command}")

    @contextlib.contextmanager
    def holding(self, host: InstalledHost, command: str) -> Iterator[Callable[[], None]]:
        """Keeps the host in its next check or reload. Yields a function that waits for that."""
        host.run("rm", "-f", "/run/held")
        with self.misbehaving(host, command, f"touch /run/held; while test -e /etc/roster/on-{command}; do sleep 0.1; done"):
            yield lambda: wait_until(f"{host.name} is held", lambda: host.run("test", "-e", "/run/held", check=False).returncode == 0)
