"""A program in a Podman container, on Podman's default network, asks for `web.virtual`."""

import time
import unittest

import cases
import client_hosts
import needs
import private_host
from real_clients import REQUESTS, Client
from roster import wait_until

NAME = "web.virtual.roster.internal"
URL = f"http://{NAME}/"
WEB = {"web": 8080}
GATEWAY = "10.88.0.1"  # the host's address in that network
# Podman's own control groups need controllers, which the test's group may lack. So the test puts it into one below the host's.
IN_GROUP = ("sh", "-ec", 'mkdir -p $0; echo $$ >$0/cgroup.procs; exec "$@"', "/sys/fs/cgroup/containers")
PODMAN = (*IN_GROUP, "podman", "--storage-driver=vfs", "--cgroup-manager=cgroupfs", "--events-backend=none")
CONTAINER = (*PODMAN, "exec", "client")
# Without these, Podman asks for more than the machine may allow.
LIMITS = ("--cgroups=disabled", "--ulimit=memlock=65536:65536", "--ulimit=nofile=1000:1000", "--ulimit=nproc=1000:1000")


@needs.root
class Container(unittest.TestCase):
    """One container runs on the clients' host. Its root is an empty folder with the host's /usr."""

    @classmethod
    def setUpClass(cls):
        if why := client_hosts.why_not():
            raise unittest.SkipTest(why)
        cls.site = cls.enterClassContext(client_hosts.running_site(hosts=3))
        cls.host, (cls.first, cls.second) = cls.site.client, cls.site.others
        root = cls.host.directory / "root"
        for folder in "usr", "etc":
            (root / folder).mkdir(parents=True)
        for folder in "bin", "lib", "lib64":
            (root / folder).symlink_to(f"usr/{folder}")
        # Podman keeps some files in these folders, whatever its options say.
        cls.host.run("sh", "-ec", "for folder in /var/lib /var/tmp /dev/shm; do mount -t tmpfs tmpfs $folder; done", check=True)
        ran = cls.host.run(*PODMAN, "run", "--detach", "--name=client", *LIMITS, f"--dns={GATEWAY}", "--volume=/usr:/usr:ro",
                           "--rootfs", str(root), "sleep", "infinity")
        assert ran.returncode == 0, ran.stderr
        cls.addClassCleanup(cls.host.run, *PODMAN, "rm", "--force", "--time=0", "client")

    def setUp(self):
        self.addCleanup(lambda: [self.site.retire(host) for host in list(self.site.instances)])

    def serve(self, host, address=""):
        instance = self.site.serve(host, WEB, address)
        wait_until("the name exists", lambda: self.host.resolve(NAME), every=0.1)
        return instance

    def answers(self, *where):
        """Makes 40 requests, each on a new connection. Returns the answers and errors."""
        ran = self.host.run(*where, "curl", "--silent", "--write-out", " %{errormsg}\\n", "--header", "Connection: close", f"{URL}?[1-40]")
        return {line.strip() for line in ran.stdout.splitlines()}

    def test_it_reaches_all_instances(self):
        names = {self.serve(host).name for host in (self.first, self.second)}
        wait_until("both answer", lambda: self.answers(*CONTAINER) == names)

    def test_it_never_draws_an_instance_on_the_hosts_loopback_address(self):
        local, remote = self.serve(self.host, "127.0.0.1"), self.serve(self.first)
        wait_until("the host's programs reach both", lambda: self.answers() == {local.name, remote.name})
        self.assertEqual(self.answers(*CONTAINER), {remote.name})

    def test_its_connection_to_an_unplugged_host_is_closed(self):
        first = self.serve(self.first)
        client = Client([*self.host.inside, *CONTAINER, "python3", "-c", REQUESTS, URL])
        self.addCleanup(client.stop)
        wait_until("the first instance answers", lambda: client.is_served([first], 0))
        second = self.serve(self.second)
        with self.site.unplugged(self.first):
            begin = time.monotonic()
            wait_until("the second instance answers", lambda: client.is_served([second], begin, times=10), 30)


if __name__ == "__main__":
    private_host.enter("nftables", "podman", "crun", "containernetworking-plugins", "iptables", "python3-requests")
    cases.main()
