"""`roster lock` on a host that is cut off from the core."""

import subprocess

import cases
import machines
from bare_hosts import BareHosts
from roster import BINARY, PATIENCE, wait_until


class CutOff(BareHosts):
    count = 2

    def test_the_program_has_ended_before_the_next_owner_starts(self):
        server, member = self.hosts
        server.start()
        member.start()
        member.roster("join", server.invite())
        wait_until("it has joined", lambda: server.members() == [server.name, member.name])
        busy = self.directory / "busy"  # The kernel's lock on this file lasts exactly as long as the program.
        program = ["flock", "--no-fork", busy, "sh", "-c", "trap '' TERM; echo running; exec sleep 600"]
        holder = self.enterContext(subprocess.Popen([*member.inside, BINARY, "lock", "backup", "--", *program], stdout=subprocess.PIPE, text=True))
        self.addCleanup(holder.kill)
        self.assertEqual(holder.stdout.readline(), "running\n")

        self.switch.machines[1].part(self.switch.machines[0])

        server.roster("lock", "backup", "--wait", "50s", "--", "flock", "--nonblock", str(busy), "true")
        self.assertEqual(holder.wait(20 * PATIENCE), 76)


if __name__ == "__main__":
    machines.enter()
    cases.main()
