#!/usr/bin/python3
"""Gives a new reader the guide, the Debian package, five hosts and ten tasks. Prints the tasks done without help, and the pages opened for each.

usage: tests/bench/first_week.py PACKAGE.deb FOLDER

The reader is a person or a model, who may act as root. Give the reader only the new FOLDER, with the sheet first_week.txt and its commands.
This program judges each task by the state of the hosts. The reader's `finish`, or Ctrl-C, prints the result and removes the hosts and FOLDER.
The guide is that of this checkout, and the reference is that of the package. Help on a host is noticed only by the words of the command line.
Needs root and debootstrap. The first run downloads Debian 12 into build/first-week. The hosts reach nothing but each other and the judge.
"""

import contextlib
import dataclasses
import gzip
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

import machines  # noqa: E402
from by_hand.package import debian  # noqa: E402
from first_week_judge import SHELL, Judge, NotDone  # noqa: E402
from roster import ROOT  # noqa: E402
from systemd_host import SystemdHost  # noqa: E402

SHEET = pathlib.Path(__file__).with_suffix(".txt")
TITLES = dict(re.findall(r"(?m)^ ?(\d+)\. (.+?)\.", SHEET.read_text()))
PACKAGES = "nginx-light python3 curl bind9-dnsutils iproute2 procps man-db less libpam-systemd polkitd".split()
IS_HELP = re.compile(r"/usr/share/(doc|man)\b|(?<![\w./-])(man|apropos|roster manual)\s")
FILES = {
    "etc/resolv.conf": f"nameserver {machines.NETWORK}.254\n",  # This is the switch, which refuses all queries.
    "etc/hosts": "127.0.0.1 localhost\n",
    "etc/systemd/system/shop.service": "[Service]\nExecStart=/usr/bin/python3 -m http.server 8080 --directory /srv\n[Install]\nWantedBy=multi-user.target\n",
    "etc/systemd/system/billing.service": "[Service]\nExecStart=/usr/local/bin/billing\n[Install]\nWantedBy=multi-user.target\n",
    "etc/billing.conf": "PORT=9100\nBIND=127.0.0.1\n",
    "usr/local/bin/billing": "#!/bin/sh\n. /etc/billing.conf\nexec python3 -m http.server $PORT --bind $BIND --directory /srv\n",
    "usr/local/bin/page-oncall": "#!/bin/sh\nexec logger --tag oncall\n",
    "srv/health": "ok\n",
}
# Each of the reader's commands hands its words and its three streams to this program, and gets an exit code back.
COMMAND = """#!/usr/bin/python3
import os, socket, sys
os.chdir(os.path.dirname(os.path.abspath(sys.argv[0])))
with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as judge:
    judge.connect(".judge")
    socket.send_fds(judge, [os.fsencode("\\0".join([os.path.basename(sys.argv[0]), *sys.argv[1:]]))], [0, 1, 2])
    sys.exit(int(code) if (code := judge.recv(8)) else "The judge has failed. Tell whoever runs the trial.")
"""


def boot(name: str, system: pathlib.Path, scratch: pathlib.Path, cleanup: contextlib.ExitStack) -> SystemdHost:
    tree, changes, work = (pathlib.Path(tempfile.mkdtemp(dir=scratch)) for _ in range(3))
    changes.chmod(0o755)
    machines.run("mount", "-t", "overlay", "-o", f"lowerdir={system},upperdir={changes},workdir={work}", "overlay", tree)
    cleanup.callback(machines.run, "umount", "--lazy", tree)
    for path, text in (FILES | {"etc/hostname": f"{name}\n", "srv/index.html": f"{name}\n"}).items():
        (tree / path).unlink(missing_ok=True)  # resolv.conf may be a link to a file of this machine.
        (tree / path).write_text(text)
    host = SystemdHost(scratch / "share", tree)
    cleanup.callback(host.close)
    machines.run("ip", "link", "add", name, "type", "veth", "peer", "name", "eth0", "netns", str(host.pid))
    machines.run("ip", "link", "set", name, "master", "switch", "up")
    host.run(*SHELL, f"""chmod 755 /usr/local/bin/* && useradd -m -s /bin/bash alice && ip link set eth0 up &&
        ip addr add {machines.NETWORK}.{name[-1]}/24 dev eth0 && ip route add default via {machines.NETWORK}.254""")
    return host


@dataclasses.dataclass
class Result:
    is_done: bool = False
    refusals: int = 0
    pages: list[str] = dataclasses.field(default_factory=list)
    help: list[str] = dataclasses.field(default_factory=list)


class Trial:
    """Serves the reader's commands, each in a thread. Pages and help count for the task that was begun last."""

    def __init__(self, hosts: dict[str, SystemdHost], package: pathlib.Path) -> None:
        self.hosts, self.judge, self.judging = hosts, Judge(hosts), threading.Lock()
        self.task, self.results = "0", {number: Result() for number in ("0", *TITLES)}  # Task 0 is the first reading.
        self.guide = {path.name: path for path in (ROOT / "docs/guide").iterdir()}
        self.reference = {path.name.removesuffix(".gz"): path for pattern in ("doc/roster/docs/*.md*", "doc/roster/*.md*", "man/man?/*")
                          for path in (package / "usr/share").glob(pattern)}

    def note_help(self, what: str) -> None:
        self.results["1" if self.task == "0" else self.task].help.append(what)

    def obey(self, words: list[str], streams: list[int]) -> tuple[int, str]:
        """Returns the exit code of a command, and what to print."""
        match words:
            case ["on", host, _, *_] if host in self.hosts:
                line = " ".join(words[2:])
                if found := IS_HELP.search(line):
                    self.note_help(f"{found[0].strip()} on {host}")
                return subprocess.call([*self.hosts[host].entered(), "timeout", "-v", "-k", "5", "180", *SHELL, line],
                                       stdin=streams[0], stdout=streams[1], stderr=streams[2], start_new_session=True), ""
            case ["page", name] if name in self.guide:
                self.results[self.task].pages.append(name)
                return 0, self.guide[name].read_text()
            case ["help", name] if name in self.reference:
                self.note_help(name)
                path = self.reference[name]
                text = (gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes()).decode()
                return 0, text if name.endswith(".md") else self.hosts["host1"].run(*SHELL, "man -l -", text=text).stdout
            case ["page" | "help" as command, *unknown]:
                return 2 if unknown else 0, f"There are: {' '.join(sorted(self.guide if command == 'page' else self.reference))}\n"
            case ["task", number] if number in TITLES:
                with self.judging:
                    try:
                        news = self.judge.begin(int(number))
                    except NotDone as why:
                        return 1, f"Task {number} cannot begin: {why}.\n"
                    self.task = number
                return 0, f"Task {number} has begun. {news}".strip() + "\n"
            case ["done", number, *answer] if number in TITLES:
                with self.judging:
                    return self.verdict(number, " ".join(answer))
            case ["finish"]:
                return 0, self.table()
        return 2, f"That is not how to call {words[0]}: see {SHEET.name}.\n"

    def verdict(self, number: str, answer: str) -> tuple[int, str]:
        if number != self.task:
            return 2, f"First begin this task with ./task {number}.\n"
        try:
            self.judge.check(int(number), answer)
        except NotDone as why:
            self.results[number].refusals += 1
            return 1, f"Task {number} is not done: {why}.\n"
        self.results[number].is_done = True
        return 0, f"Task {number} is done.\n"

    def serve(self, reader: socket.socket) -> None:
        with reader, contextlib.ExitStack() as cleanup, contextlib.suppress(BrokenPipeError):
            message, streams, _, _ = socket.recv_fds(reader, 1 << 20, 3)
            files = [cleanup.enter_context(open(stream, "wb", buffering=0)) for stream in streams]
            code, text = self.obey(os.fsdecode(message).split("\0"), streams)
            with contextlib.suppress(BrokenPipeError):
                files[2 if code == 2 else 1].write(text.encode())
            if message == b"finish":
                os.kill(os.getpid(), signal.SIGINT)
            reader.send(b"%d" % code)

    def table(self) -> str:
        listed = lambda names: f"{len(names)} ({', '.join(dict.fromkeys(names))})" if names else "0"
        tasks = {number: self.results[number] for number in TITLES}
        return "\n".join([
            "| task | done | times judged not done | needed help | pages opened |", "|---|---|---|---|---|",
            f"| The first reading | | | | {listed(self.results['0'].pages)} |",
            *(f"| {number}. {TITLES[number]} | {'yes' if result.is_done else 'no'} | {result.refusals} | "
              f"{listed(result.help) if result.help else 'no'} | {listed(result.pages)} |" for number, result in tasks.items()),
            f"\n{sum(result.is_done and not result.help for result in tasks.values())} of {len(tasks)} without help\n"])


def main() -> None:
    if len(sys.argv) != 3 or os.geteuid() != 0 or not shutil.which("debootstrap"):
        sys.exit(__doc__)
    package, folder = (pathlib.Path(name).resolve() for name in sys.argv[1:])
    if why := machines.why_not() or (not package.is_file() and f"{package} is not a file") or (folder.exists() and f"{folder} exists already"):
        sys.exit(f"first_week.py: {why}")
    os.umask(0o022)
    system = debian("bookworm", ROOT / "build/first-week", *PACKAGES)
    machines.enter()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    with contextlib.suppress(KeyboardInterrupt), contextlib.ExitStack() as cleanup, socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as door:
        scratch = pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="roster-first-week-")))
        machines.run("dpkg-deb", "-x", package, scratch / "package")
        (scratch / "share").mkdir()
        shutil.copyfile(package, scratch / "share" / subprocess.check_output(
            ["dpkg-deb", "-W", "--showformat=${Package}_${Version}_${Architecture}.deb", package], text=True))
        machines.Switch(0)
        trial = Trial({f"host{n}": boot(f"host{n}", system, scratch, cleanup) for n in range(1, 6)}, scratch / "package")
        folder.mkdir(parents=True)
        cleanup.callback(shutil.rmtree, folder)
        cleanup.callback(lambda: print(trial.table(), end="", flush=True))
        os.chdir(folder)  # The path of a socket must be short.
        door.bind(".judge")
        door.listen()
        for name in ("on", "page", "help", "task", "done", "finish"):
            (folder / name).write_text(COMMAND)
            (folder / name).chmod(0o755)
        print(f"The hosts are ready. The reader begins with {shutil.copy(SHEET, folder)}.", flush=True)
        while True:
            threading.Thread(target=trial.serve, args=(door.accept()[0],), daemon=True).start()


if __name__ == "__main__":
    main()
