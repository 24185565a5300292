#!/usr/bin/python3
"""The HAProxy tests of sinks_test.py, which uses Debian 12's version, with Debian 13's."""

import os
import pathlib
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).parent))

import cases  # noqa: E402
import needs  # noqa: E402
import sinks_test  # noqa: E402

TREE = pathlib.Path("/usr/local/lib/roster-tests/haproxy-3")
# Runs HAProxy with Debian 13's libraries instead of this machine's.
PROGRAM = f"""#!/bin/sh
exec unshare -m sh -c 'mount --bind {TREE}/usr/lib/x86_64-linux-gnu /usr/lib/x86_64-linux-gnu && exec {TREE}/usr/sbin/haproxy "$@"' haproxy "$@"
"""


@needs.root
class Haproxy3(sinks_test.Haproxy):
    # These do not depend on the version of HAProxy.
    test_a_changed_sink_takes_effect_when_the_agent_reloads = None
    test_a_killed_agent_does_not_remove_servers = None
    test_a_power_loss_of_three_of_eight_hosts_loses_few_requests = None
    test_all_servers_stay_without_the_core = None

    @classmethod
    def setUpClass(cls):
        needs.unpacked("haproxy-3")
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        (folder / "haproxy").write_text(PROGRAM)
        (folder / "haproxy").chmod(0o755)
        os.environ["PATH"] = f"{folder}:{os.environ['PATH']}"

    def setUp(self):
        super().setUp()
        self.assertIn("\nVersion: 3.0", self.ask("show info"))


if __name__ == "__main__":
    cases.main()
