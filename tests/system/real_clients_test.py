"""Seven unmodified clients ask for `web.virtual` and `cache.virtual`, and reach a living instance whatever happens to the others."""

import contextlib
import sys
import time
import unittest

import cases
import client_hosts
import needs
import private_host
import real_clients
from real_clients import Line, Scene, Verdict, judge
from roster import wait_until


class Judge(unittest.TestCase):
    def test_counts_errors_and_the_longest_time_without_an_answer(self):
        lines = [Line(0, "refused"), Line(1.5, "instance-1"), Line(2, "reset"), Line(4, "instance-2"), Line(5, "instance-2"), Line(9, "refused")]
        self.assertEqual(judge(lines, 1, 5.5), Verdict(["reset"], 2.5, True))

    def test_a_client_that_hangs_or_still_fails_has_not_recovered(self):
        self.assertEqual(judge([Line(1, "instance-1")], 0, 9), Verdict([], 8, False))
        self.assertEqual(judge([Line(1, "instance-1"), Line(9, "refused")], 0, 9), Verdict(["refused"], 8, False))
        self.assertEqual(judge([], 0, 9), Verdict([], 9, False))


@needs.root
class RealClients(unittest.TestCase):
    """All cases share the hosts and the running clients."""

    @classmethod
    def setUpClass(cls):
        if why := client_hosts.why_not():
            raise unittest.SkipTest(why)
        cls.site = cls.enterClassContext(client_hosts.running_site())
        cls.scene = Scene(cls.site, "virtual")
        cls.addClassCleanup(cls.scene.stop_clients)

    @contextlib.contextmanager
    def after(self, event):
        """Runs the block after an event. Then living instances must serve all clients."""
        try:
            self.scene.gather()
            self.begin = time.monotonic()
            with event() as living:
                yield living
                self.scene.wait_until_served(living, times=10)
                self.errors = {name: verdict.errors for name, verdict in self.scene.verdicts(self.begin).items() if verdict.errors}
        except AssertionError:
            print(self.site.logs(), file=sys.stderr)
            self.scene.stop_clients()
            raise

    def wait_until_the_first_instance_is_out(self):
        wait_until("it is out of the answers", lambda: not any(self.site.lists(self.site.instances[self.scene.first])), 30, every=0.25)

    def test_a_host_is_unplugged(self):
        with self.after(self.scene.unplugged):
            pass

    def test_a_program_without_a_check_is_killed(self):
        with self.after(self.scene.program_killed):
            self.wait_until_the_first_instance_is_out()

    def test_instances_get_other_ports(self):
        with self.after(self.scene.other_ports):
            pass
        self.assertEqual(set(self.errors) - {"redis-cli"}, set(), self.errors)  # Redis closes its connections when it stops.

    def test_the_service_moves(self):
        with self.after(self.scene.moved):
            pass
        self.assertEqual(set(self.errors) - {"redis-cli"}, set(), self.errors)

    def test_only_an_agent_is_killed(self):
        with self.after(self.scene.agent_killed):
            self.wait_until_the_first_instance_is_out()
            self.scene.wait_until_served(list(self.site.instances.values()), times=15)
            first = self.site.instances[self.scene.first]
            self.assertTrue(self.scene.clients["redis-cli"].is_served([first], self.begin))
        self.assertEqual(self.errors, {})

    def test_the_clients_own_agent_is_killed(self):
        if not self.scene.clients:
            self.scene.gather()
        self.scene.wait_until_served(list(self.site.instances.values()))
        begin = time.monotonic()
        self.site.client.kill()
        self.addCleanup(self.site.client.start)
        nginx = self.scene.clients["nginx"]  # It connects for each request, and has the address already.
        wait_until("nginx is served", lambda: nginx.is_served(self.site.instances.values(), begin, times=15), every=0.1)
        self.assertEqual(self.scene.verdicts(begin)["nginx"].errors, [])


if __name__ == "__main__":
    private_host.enter(*real_clients.PACKAGES)
    cases.main()
