"""The example for Docker Compose works with one command, and loses nothing when all containers are made anew."""

import json
import unittest

import cases
import engines
import private_host
from compose import Compose
from roster import wait_until

SERVERS = ("server1", "server2", "server3")


class Example(unittest.TestCase):
    def voters(self, docker):
        listed = json.loads(docker.roster("servers", "--json", check=False).stdout or "{}").get("Servers", [])
        return {server["RaftID"] for server in listed if server["Role"] == "voter"}

    def expect_page(self, docker):
        def status(*curl):
            return docker.host.run(*curl, "-s", "-o", "/dev/null", "-w", "%{http_code}").stdout
        # `kubectl port-forward` connects as root from within the pod's network.
        server = docker.compose("ps", "--quiet", "server2").stdout.strip()
        inside = ("nsenter", "--net", "--target", docker.run("inspect", "--format", "{{.State.Pid}}", server).stdout.strip())
        for path in ("ui/", "v1/roster/page/services"):
            self.assertEqual(status("curl", f"localhost:18500/{path}"), "200")
            self.assertEqual(status(*inside, "curl", "-H", "Host: localhost:18500", f"127.0.0.1:8500/{path}"), "200")
        self.assertEqual(status("curl", "-X", "PUT", "localhost:18500/v1/kv/color"), "403")

    def test_it_runs_scales_and_survives_new_containers_in_another_network(self):
        docker = self.enterContext(Compose())
        docker.compose("up", "--detach")
        instances = docker.await_instances()
        self.assertEqual(len(instances), 3)
        wait_until("the client has reached an instance by its name",
                   lambda: any(name in docker.compose("logs", "client").stdout for name in instances))
        wait_until("all servers vote", lambda: len(self.voters(docker)) == 3)
        docker.roster("kv", "put", "color", "blue")
        self.expect_page(docker)

        victim = min(instances)
        docker.run("exec", victim, "busybox", "killall", "-KILL", "httpd", check=False)  # The container may end first.
        wait_until("its container has started again", lambda: docker.run("inspect", "--format", "{{.RestartCount}}", victim).stdout == "1\n")
        self.assertEqual(docker.await_instances(), instances)
        voters, before = self.voters(docker), docker.members()

        docker.compose("up", "--detach", "--scale", "web=2")
        gone, = instances - docker.await_instances()
        wait_until("the sidecar is forgotten", lambda: set(docker.members()) == set(before) - {gone})

        docker.compose("down")
        (docker.share / "examples/compose/compose.override.yaml").write_text(
            "networks: {default: {ipam: {config: [{subnet: 10.77.9.0/24}]}}}\n")
        docker.compose("up", "--detach")
        self.assertFalse(instances & docker.await_instances())
        wait_until("the servers have new addresses", lambda: all(docker.members().get(name, "").startswith("10.77.9.") for name in SERVERS))
        self.assertEqual(self.voters(docker), voters)
        self.assertEqual(docker.roster("kv", "get", "color").stdout.strip(), "blue")


if __name__ == "__main__":
    private_host.enter(*engines.PACKAGES, "curl")
    cases.main()
