"""examples/compose, as it is installed, in a private host with Docker that has the image under the name of a release."""

import json
import shutil
import subprocess

import installed_manual
import needs
from engines import Docker
from roster import wait_until


class Compose(Docker):
    def __enter__(self):
        super().__enter__()
        self.run("tag", "roster", f"roster:{installed_manual.VERSION}")
        self.run("rmi", "roster")
        return self

    def start(self):
        super().start()
        (installed_manual.install(self.share / "installed") / "examples").rename(self.share / "examples")
        shutil.rmtree(self.share / "installed")
        # No registry is asked: Debian's HAProxy 3.0 stands in for its image.
        links = self.share / "links"
        links.mkdir()
        for name in ("lib", "lib64"):
            (links / name).symlink_to(f"usr/{name}")
        subprocess.run(["tar", "-cf", self.share / "haproxy.tar", "-C", needs.unpacked("haproxy-3"), "--exclude=usr/share", "usr",
                        "-C", links, "lib", "lib64"], check=True)
        self.run("import", "--change", "USER 99", "--change", 'CMD ["/usr/sbin/haproxy", "-W", "-db", "-f", "/usr/local/etc/haproxy/haproxy.cfg"]',
                 "/host/haproxy.tar", "haproxy:3.0")

    def compose(self, *arguments, **options):
        return self.run("compose", "--project-directory", "/host/examples/compose", *arguments, **options)

    def roster(self, *arguments, **options):
        return self.compose("exec", "-T", "server2", "roster", *arguments, **options)

    def answer(self):
        """Returns the name of the instance that answers through the balancer, or nothing."""
        return self.host.run("curl", "--silent", "--fail", "--max-time", "1", "127.0.0.1:8080", check=False).stdout.strip()

    def instances(self):
        return {container[:12] for container in self.compose("ps", "--quiet", "web").stdout.split()}

    def await_instances(self):
        """Waits until the balancer spreads requests over all containers of the application, and no others."""
        instances = self.instances()
        wait_until("all instances answer", lambda: {self.answer() for _ in range(2 * len(instances))} == instances, 30)
        return instances

    def members(self):
        return {member["Name"]: member["Addr"] for member in json.loads(self.roster("members", "--json", check=False).stdout or "[]")}
