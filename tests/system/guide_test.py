#!/usr/bin/python3
"""The guide shows real output: its commands run here, in the order of its pages, on hosts with systemd and the installed agent.

    ```console                     each command prints what follows it, apart from what VARYING lists
    $ COMMAND                      runs on host1, as an ordinary user
    host2# COMMAND                 runs on that host, as root; a text in single quotes may have several lines
    ```toml, then `# PATH on host1`    is saved there
    …                              in output stands for any text, also for several lines

After a change of the program's output, a failure prints the new text, ready to paste.
"""

import contextlib
import re
import shlex
import subprocess
import time
import unittest
from collections.abc import Iterator
from typing import NamedTuple

import cases
import machines
import needs
from installed_hosts import InstalledHost, installed_hosts
from readme_test import install_nginx
from roster import PATIENCE, ROOT, wait_until
from systemd_host import SYSTEMD

GUIDE = ROOT / "docs/guide"
USER = "$"
END = "-- end of the output --"
# These commands only look. A reader is slower than the news of another host, so they are repeated until they print what the page shows.
LOOKS = re.compile(r"(roster (status|services|members|servers|sinks|journal|resolve|kv get)|dig|curl|getent)\b(?! (remove|revoke|forget))")
VARYING = {
    r"\b\d\d:\d\d:\d\d\b|\b(\d+[smh])+\b": "TIME",
    r"[\w+/]{60,}=*|\b[0-9a-f-]{36}\b|\broster-[0-9a-f]{16}\b": "RANDOM",  # a token, the id of a server, the name of a cluster
    r"\bleader(?= +connected)": "voter",
    r", master\b": "",
    r"\s+": " ",
}


class Step(NamedTuple):
    who: str  # a host, or USER
    command: str
    output: str = ""


def read_steps(text: str) -> Iterator[Step]:
    for language, block in re.findall(r"^```(\w*)\n(.*?)^```$", text, re.M | re.S):
        if language == "toml" and (file := re.match(r"# (/\S+) on (host\d)", block)):
            yield Step(file[2], f"printf %s {shlex.quote(block)} >{file[1]}")
        elif language == "console":
            before, *parts = re.split(r"^(?:(host\d)#|\$) ((?:[^'\n]|'[^']*')*)\n", block, flags=re.M)
            assert not before, f"a block begins without a prompt: {before}"
            for host, command, output in zip(parts[::3], parts[1::3], parts[2::3], strict=True):
                yield Step(host or USER, command, output)


def matches(shown: str, printed: str) -> bool:
    def normalise(text: str) -> str:
        for pattern, replacement in VARYING.items():
            text = re.sub(pattern, replacement, text)
        return text.strip()
    return re.fullmatch(".*".join(re.escape(part.strip()) for part in normalise(shown).split("…")), normalise(printed)) is not None


class Shell(contextlib.AbstractContextManager):
    """Keeps its variables and its background jobs from one command to the next."""

    def __init__(self, host: InstalledHost, *as_user: str) -> None:
        self.bash = host.popen(*as_user, "bash", stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.run("PATH=/host/usr/local/bin:$PATH; cd $(mktemp -d)")

    def __exit__(self, *_: object) -> None:
        self.bash.stdin.close()
        self.bash.wait()
        self.bash.stdout.close()

    def run(self, command: str, typed: str = "") -> str:
        command = command.replace("/usr/share/roster", "/host/usr/local/share/roster")
        print(f"{{ {command}\n}} <<<{shlex.quote(typed)}; echo {END}", file=self.bash.stdin, flush=True)
        output = ""
        while not output.endswith(f"{END}\n"):
            line = self.bash.stdout.readline()
            assert line, f"the shell has ended in: {command}\n{output}"
            output += line
        return output.removesuffix(f"{END}\n")


@needs.root
class Guide(unittest.TestCase):
    def start(self, count: int) -> list[InstalledHost]:
        hosts = self.enterContext(installed_hosts(count))
        self.shells = {host.name: self.enterContext(Shell(host)) for host in hosts}
        self.shells[USER] = self.enterContext(Shell(hosts[0], "setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"))
        return hosts

    def follow(self, *pages: str) -> None:
        printed = ""
        for page in pages:
            steps = list(read_steps((GUIDE / f"{page}.md").read_text()))
            self.assertTrue(steps, page)
            for who, command, shown in steps:
                deadline = time.monotonic() + 45 * PATIENCE
                # The reader pastes the token that `roster invite` has printed.
                printed = self.shells[who].run(command, typed=printed.strip() if command == "roster join" else "")
                while not matches(shown, printed) and LOOKS.match(command) and time.monotonic() < deadline:
                    time.sleep(0.2)
                    printed = self.shells[who].run(command)
                self.assertTrue(matches(shown, printed), f"{page}.md: on {who}, `{command}` prints:\n{printed}\nThe page shows:\n{shown}")

    def test_the_tutorial_with_the_package(self) -> None:
        self.start(1)
        self.follow("tutorial")

    def test_the_tutorial_without_the_package(self) -> None:
        [host] = self.start(1)
        host.run("systemctl", "stop", "roster")
        self.shells[USER].run("(roster agent --dev >agent.log 2>&1 &)")
        wait_until("the agent answers", lambda: host.roster("ready", fails=None).returncode == 0)
        self.follow("tutorial")

    def test_deploying(self) -> None:
        self.start(1)
        self.follow("deploying")

    def test_from_four_hosts_to_a_repaired_outage(self) -> None:
        hosts = self.start(4)
        install_nginx(hosts[0])
        hosts[0].write("/etc/resolv.conf", f"nameserver {machines.NETWORK}.254\n")
        self.follow("cluster", "production", "troubleshooting")


class Samples(unittest.TestCase):
    def test_those_of_the_readme_are_from_the_guide(self) -> None:
        tested = {step for page in GUIDE.glob("*.md") for step in read_steps(page.read_text())}
        shown = set(read_steps((ROOT / "README.md").read_text()))
        self.assertTrue(shown)
        self.assertEqual(shown - tested, set())

    def test_only_times_widths_and_what_is_left_out_may_differ(self) -> None:
        shown = "web  critical  12s  since 14:05:09\n…\n2 of 3 serve\n"
        self.assertTrue(matches(shown, "web critical 1m3s since 09:00:01\nmore\nand more\n2 of 3 serve\n"))
        self.assertFalse(matches(shown, "web passing 12s since 14:05:09\n2 of 3 serve\n"))
        self.assertFalse(matches(shown, "web critical 12s since 14:05:09\n1 of 3 serve\n"))
        self.assertFalse(matches("", "roster: failed\n"))


if __name__ == "__main__":
    machines.enter(*SYSTEMD, "nginx-light")
    cases.main()
