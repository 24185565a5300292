"""A private host with a real systemd, see the script systemd-host."""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

import needs
from host_files import USR_LAYERS
from readings import ask
from roster import BINARY, COUNTS_LINES, IS_SANITIZED, PATIENCE, ROOT, save_counts, wait_until

# Give these to enter(): a systemd host has the programs and users of the private host around it.
SYSTEMD = ("systemd", "dbus", "polkitd", "cmake")
# LeakSanitizer traces its own process. The sandbox of the agent forbids this, and so does the kernel after setuid(2).
TOOL_OPTIONS = ["ASAN_OPTIONS=detect_leaks=0", "TSAN_OPTIONS=halt_on_error=1", "UBSAN_OPTIONS=print_summary=1"]
# The folder of the build is /run/counts on the host, if the program counts its lines for gcov.
COUNTS = pathlib.Path(BINARY).resolve().parent if COUNTS_LINES else ""
TOOL_OPTIONS += ["GCOV_ERROR_FILE=/dev/null", "GCOV_PREFIX=/run/counts", f"GCOV_PREFIX_STRIP={len(COUNTS.parts) - 1}"] if COUNTS else []
FINDING = re.compile(r"SUMMARY: \w+Sanitizer: ")


class SystemdHost:
    """The folder `share` is /host there. `tree` is a folder with a Debian system to boot. A `lasting` host can boot() again."""

    def __init__(self, share, tree="", lasting=False, writable_usr=False):
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="roster-systemd-"))
        self.root.chmod(0o755)
        self.settings = {"SHARE": str(share), "TREE": str(tree), "LASTING": "yes" if lasting else "", "COUNTS": str(COUNTS),
                         "USR_LAYERS": USR_LAYERS if writable_usr else ""}
        self.findings = []  # of sanitizers
        if lasting and IS_SANITIZED:
            (self.root / "var/log/journal").mkdir(parents=True)  # Their reports must outlast a reboot.
        self.boot()

    def boot(self):
        self.remove_groups()
        script = pathlib.Path(__file__).with_name("systemd-host")
        self.unshare = subprocess.Popen([str(script), str(self.root)], env={**os.environ, **self.settings},
                                        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.pid = wait_until("the host's first process", self.first_process, 60)
        try:
            wait_until("systemd is running", self.is_running, 60)
            self.run("systemctl", "set-environment", *TOOL_OPTIONS)
        except AssertionError:
            self.close()
            raise

    def is_running(self):
        return self.run("systemctl", "is-system-running", check=False).stdout == "running\n"

    def first_process(self):
        children = pathlib.Path(f"/proc/{self.unshare.pid}/task/{self.unshare.pid}/children").read_text().split()
        for child in children:
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # It may already have ended.
                if pathlib.Path(f"/proc/{child}/comm").read_text() == "systemd\n":
                    return int(child)
        return None

    def run(self, *command, check=True, timeout=60 * PATIENCE, text=None):
        done = subprocess.run([*self.entered(), *command], capture_output=True, text=True, timeout=timeout, input=text)
        if FINDING.search(done.stderr):
            self.findings.append(done.stderr)
        if check and done.returncode != 0:
            raise AssertionError(f"{' '.join(command)}: {done.stdout}{done.stderr}")
        return done

    def popen(self, *command, **options):
        return subprocess.Popen([*self.entered(), *command], text=True, **options)

    def entered(self):
        """Runs commands as if the user had logged in there, and not as processes of a container."""
        return ["env", *TOOL_OPTIONS, "nsenter", "-t", str(self.pid), "-m", "-p", "-n", "-i", "-u", "-C", "--wdns=/",
                "sh", "-c", 'echo $$ 2>/dev/null >/sys/fs/cgroup/init.scope/cgroup.procs; exec "$@"', "sh"]

    def write(self, path, text):
        self.run("sh", "-c", f'mkdir -p "$(dirname {path})" && cat > {path}', text=text)

    def close(self):
        if self.unshare.poll() is None:
            try:
                if IS_SANITIZED:
                    self.read_findings()
                if COUNTS:
                    self.save_counts()
            finally:
                os.kill(self.pid, signal.SIGKILL)
                self.unshare.wait()
        self.remove_groups()
        shutil.rmtree(self.root, ignore_errors=True)
        findings, self.findings = self.findings, []
        assert not findings, "\n".join(findings)

    def save_counts(self):
        for pid in pathlib.Path(f"/proc/{self.pid}/task/{self.pid}/children").read_text().split():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # It may already have ended.
                if pathlib.Path(f"/proc/{pid}/comm").read_text() == "roster\n":
                    save_counts(int(pid))

    def read_findings(self):
        """systemd restarts an agent that a sanitizer has ended, so the test may not have noticed."""
        journal = subprocess.run([*self.entered(), "journalctl", "--all", "--output=cat"], capture_output=True, text=True, errors="replace",
                                 timeout=60 * PATIENCE).stdout
        if found := FINDING.search(journal):
            self.findings.append(journal[max(0, found.start() - 20000):found.end() + 500])

    def remove_groups(self):
        groups = pathlib.Path("/sys/fs/cgroup")
        if not (groups / "cgroup.procs").exists():
            groups = groups / "unified"
        ours = groups / self.root.name
        deadline = time.monotonic() + 10
        while ours.exists() and time.monotonic() < deadline:
            for group in sorted(ours.rglob("*/"), key=lambda path: -len(path.parts)) + [ours]:
                try:
                    group.rmdir()
                except OSError:
                    pass  # Its processes are still ending.


def install(folder):
    """Installs the agent there, once for any number of hosts."""
    build = pathlib.Path(BINARY).resolve().parent
    if (build / "cmake_install.cmake").exists():
        subprocess.run(["cmake", "--install", str(build)], check=True, capture_output=True, env={**os.environ, "DESTDIR": str(folder)})
        return
    # A program without its build folder, such as an older release, gets the other files from this checkout.
    packaging, local = ROOT / "packaging", folder / "usr/local"
    for source, target in {BINARY: local / "bin/roster", packaging / "roster.toml": folder / "etc/roster/roster.toml",
                           packaging / "roster.sysusers": local / "lib/sysusers.d/roster.conf"}.items():
        target.parent.mkdir(parents=True)
        shutil.copy(source, target)
    shutil.copytree(packaging / "templates", local / "share/roster/templates")
    (local / "lib/systemd/system").mkdir(parents=True)
    for name in ("roster.service", "roster-host.service", "roster-host.socket"):
        (local / "lib/systemd/system" / name).write_text((packaging / name).read_text().replace("/usr/bin/", "/usr/local/bin/"))


def settle(host, share):
    """Installs the files in `share` on the host, without starting the agent."""
    host.write("/etc/sysusers.d/roster.conf", (share / "usr/local/lib/sysusers.d/roster.conf").read_text())
    host.run("systemd-sysusers", "roster.conf")
    host.run("mkdir", "-p", "/etc/roster/roster.d", "/etc/roster/services.d")
    host.write("/etc/roster/roster.toml", (share / "etc/roster/roster.toml").read_text())
    for unit in (share / "usr/local/lib/systemd/system").iterdir():
        host.write(f"/etc/systemd/system/{unit.name}", unit.read_text().replace("/usr/local/bin/", "/host/usr/local/bin/"))
    host.run("chown", "-R", "root:roster", "/etc/roster")


@needs.root
class InstalledAgent(unittest.TestCase):
    """A private host where `cmake --install` has installed the agent. The agent is not started yet."""

    def setUp(self):
        self.share = pathlib.Path(tempfile.mkdtemp(prefix="roster-test-"))
        self.addCleanup(shutil.rmtree, self.share, True)
        self.share.chmod(0o755)
        install(self.share)
        self.boot()

    def boot(self):
        self.host = SystemdHost(self.share)
        self.addCleanup(self.host.close)
        settle(self.host, self.share)

    def configure(self, text):
        self.host.write("/etc/roster/roster.toml", text)

    def show(self, property):
        return self.host.run("systemctl", "show", "-P", property, "roster").stdout.removesuffix("\n")

    def get(self, path):
        return ask(self.host, path)
