#!/usr/bin/python3
"""Installs, upgrades, removes and purges the Debian packages on a fresh Debian 12 and 13, and prints how long it takes.

    packaging/build-deb && packaging/build-deb i386 && sudo tests/system/by_hand/package.py build/*.deb [FOLDER]

Any of the packages will do. Debian comes by debootstrap from the mirror in this machine's apt sources; with a FOLDER it is kept there
for the next time. Each Debian runs under a systemd of its own (systemd-host), without a network, so packages are downloaded before.
Needs debootstrap.
"""

import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from roster import wait_until  # noqa: E402
from systemd_host import SystemdHost  # noqa: E402

APT = ["apt-get", "install", "-y", "-q", "-o", "APT::Sandbox::User=root", "--allow-downgrades"]


def run(*command):
    done = subprocess.run([str(part) for part in command], capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(f"{' '.join(map(str, command))}\n{done.stdout}{done.stderr}")
    return done.stdout


def mirror():
    targets = run("apt-get", "indextargets", "--format", "$(REPO_URI) $(CODENAME) $(ORIGIN) $(COMPONENT)", "Created-By: Packages")
    return next(line.split()[0] for line in targets.splitlines() if re.search(r" (bookworm|trixie) Debian main$", line))


def debian(release, folder, *packages):
    tree = folder / release
    if not tree.exists():
        half = folder / f"{release}.half"
        shutil.rmtree(half, ignore_errors=True)
        run("debootstrap", "--variant=minbase", ",".join(["--include=systemd,systemd-sysv,dbus", *packages]), release, half, mirror())
        half.rename(tree)
    return tree


def next_version(deb, to):
    """The same package with a higher version."""
    content = to.with_name("content")
    run("dpkg-deb", "-R", deb, content)
    control = content / "DEBIAN/control"
    control.write_text(re.sub(r"(?m)^(Version: .*)$", r"\1+next", control.read_text()))
    run("dpkg-deb", "--root-owner-group", "-b", content, to)
    shutil.rmtree(content)


class Installed:
    def __init__(self, host):
        self.host = host

    def install(self, name):
        started = time.monotonic()
        said = self.host.run(*APT, f"/host/{name}", timeout=300)
        return started, said.stdout + said.stderr

    def from_outside(self, *command):
        """A program of this machine in the network of the other."""
        done = subprocess.run(["nsenter", "-t", str(self.host.pid), "-n", *command], capture_output=True, text=True)
        return done.stdout

    def answers(self):
        soa = self.from_outside("dig", "+time=1", "+tries=1", "@127.0.0.1", "-p", "8600", "roster.internal", "SOA")
        return "NOERROR" in soa and self.from_outside("curl", "-s", "localhost:8500/v1/status/leader").strip() not in ("", '""')

    def agent(self):
        return self.host.run("systemctl", "show", "-P", "MainPID", "roster", check=False).stdout.strip()

    def has(self, path):
        return self.host.run("test", "-e", path, check=False).returncode == 0


def expect(condition, what, said=""):
    if not condition:
        raise AssertionError(f"{what}\n{said}")


def live_through(there):
    started, said = there.install("roster.deb")
    wait_until("it answers", there.answers, 60)
    first_answer = time.monotonic() - started
    expect(there.host.run("systemctl", "is-enabled", "roster").stdout == "enabled\n", "it is not enabled", said)
    listed = there.host.run("stat", "-c", "%a %U:%G %n", "/etc/roster", "/etc/roster/roster.toml", "/etc/roster/roster.d").stdout
    expect(listed.split()[::3] == ["750", "640", "750"] and listed.count("root:roster") == 3, listed)
    there.from_outside("curl", "-s", "-X", "PUT", "localhost:8500/v1/agent/service/register", "-d", '{"Name": "web", "Port": 80}')

    old = there.agent()
    there.host.write("/etc/roster/roster.d/mine.toml", "nonsense = 1\n")
    _, said = there.install("roster-next.deb")
    expect("NOT RESTARTED" in said and "mine.toml:1" in said and there.agent() == old, "a wrong configuration", said)
    there.host.write("/etc/roster/roster.d/mine.toml", 'zone = "a"\n')
    _, said = there.install("roster.deb")
    expect(there.agent() not in ("0", old), "it was not restarted", said)
    wait_until("the registration is still there",
               lambda: '"web"' in there.from_outside("curl", "-s", "localhost:8500/v1/catalog/services"), 60)

    there.host.run("apt-get", "remove", "-y", "-q", "roster")
    expect(not there.answers() and there.has("/var/lib/roster") and there.has("/etc/roster/roster.toml"), "remove")
    there.host.run("apt-get", "purge", "-y", "-q", "roster")
    expect(not there.has("/var/lib/roster") and not there.has("/etc/roster"), "purge")
    return first_answer


HOSTS_MODULES = ["libnss-resolve", "libnss-mdns", "libnss-myhostname"]
LINK = """mkdir -p /run/roster/names
ln -sfn "$(($(cut -d. -f1 /proc/uptime) + 3000)) 10.1.1.1" /run/roster/names/web.service.roster.internal"""


class HostNames:
    """libnss-roster, and the hosts line of nsswitch.conf."""

    def __init__(self, there):
        self.there = there
        there.host.run("sh", "-c", LINK)

    def apt(self, *arguments):
        self.there.host.run("apt-get", *arguments[:1], "-y", "-q", "--no-install-recommends", "--allow-downgrades",
                            *arguments[1:], timeout=300)

    def line(self):
        return self.there.host.run("sed", "-n", "s/^hosts: *//p", "/etc/nsswitch.conf").stdout.split()

    def finds(self, getent="getent"):
        return self.there.host.run(getent, "ahosts", "web.service.roster.internal", check=False).stdout.startswith("10.1.1.1 ")

    def expect(self, is_first, what):
        expect(self.line()[0] == "roster" if is_first else "roster" not in self.line(), what, self.line())
        expect(self.finds() == is_first, f"{what}: getent", self.line())

    def live_through(self):
        fresh = self.line()
        for others_first in (True, False):
            for step in ((HOSTS_MODULES, ["/host/nss.deb"]) if others_first else (["/host/nss.deb"], HOSTS_MODULES)):
                self.apt("install", *step)
            self.expect(True, f"installed, others first: {others_first}")
            expect({"resolve", "mdns4_minimal", "myhostname"} < set(self.line()), "the modules of others", self.line())
            for step in ((HOSTS_MODULES, ["libnss-roster"]) if others_first else (["libnss-roster"], HOSTS_MODULES)):
                self.apt("remove", *step)
            expect(self.line() == fresh, "removed", (fresh, self.line()))

        self.apt("install", "/host/nss.deb")
        self.apt("install", "/host/nss-next.deb")
        self.expect(True, "upgraded")
        self.there.host.run("sed", "-i", "/^hosts:/s/ roster / /", "/etc/nsswitch.conf")
        self.apt("install", "/host/nss.deb")
        self.expect(False, "an administrator has taken the word out; an upgrade does not bring it back")
        self.apt("purge", "libnss-roster")
        self.apt("install", "/host/nss.deb")
        self.expect(True, "installed again")

    def live_with_32_bits(self):
        getent = "/host/getent-i386"
        expect(not self.finds(getent), "a 32-bit program without its module")
        self.apt("install", "/host/nss-i386.deb")
        expect(self.finds(getent) and self.finds(), "a 32-bit program", self.line())
        self.apt("remove", "libnss-roster:amd64")
        expect(self.finds(getent) and self.line()[0] == "roster", "the word stays for the other architecture", self.line())
        self.apt("remove", "libnss-roster:i386")
        self.expect(False, "both removed")


def download(tree, packages, share):
    run("chroot", tree, "apt-get", "update")
    if "nss-i386" in packages:
        run("chroot", tree, "dpkg", "--add-architecture", "i386")
        run("chroot", tree, "apt-get", "update")
        run("chroot", tree, "sh", "-ec", "cd /tmp && apt-get -o APT::Sandbox::User=root download libc-bin:i386 && dpkg-deb -x libc-bin_*.deb getent")
        shutil.copy(next(tree.glob("tmp/getent/usr/bin/getent")), share / "getent-i386")
    wanted = []
    for name in packages:
        shutil.copy(share / f"{name}.deb", tree)
        wanted.append(f"/{name}.deb")
    run("chroot", tree, *APT, "--download-only", *wanted)  # With what they recommend, as the host installs it.
    if "nss" in packages:
        run("chroot", tree, *APT, "--no-install-recommends", "--download-only", *wanted, *HOSTS_MODULES)


def main():
    kinds = {r"roster_.*\.deb": "roster", r"libnss-roster_.*_i386\.deb": "nss-i386", r"libnss-roster_.*\.deb": "nss"}
    paths = [pathlib.Path(argument).resolve() for argument in sys.argv[1:]]
    packages = {next(kind for pattern, kind in kinds.items() if re.fullmatch(pattern, path.name)): path for path in paths if path.is_file()}
    if not packages:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory(prefix="roster-package-") as name:
        folder = pathlib.Path(name)
        folder.chmod(0o755)
        share = folder / "share"
        share.mkdir()
        for kind, path in packages.items():
            shutil.copy(path, share / f"{kind}.deb")
            next_version(path, folder / "next.deb")
            (folder / "next.deb").rename(share / f"{kind}-next.deb")
        for release in ("bookworm", "trixie"):
            tree = folder / "tree"
            run("cp", "-a", debian(release, next((path for path in paths if path.is_dir()), folder)), tree)
            started = time.monotonic()
            download(tree, packages, share)
            print(f"{release:9} download {time.monotonic() - started:5.1f} s", end="   ", flush=True)
            host = SystemdHost(share, tree)
            try:
                there = Installed(host)
                if "roster" in packages:
                    print(f"apt install to the first answer {live_through(there):5.1f} s   upgrade, remove, purge: ok", end="   ", flush=True)
                names = HostNames(there)
                if "nss" in packages:
                    names.live_through()
                    print("libnss-roster: ok", end="   ", flush=True)
                if "nss-i386" in packages:
                    names.live_with_32_bits()
                    print("32 bits: ok", end="", flush=True)
                print()
            finally:
                host.close()
            shutil.rmtree(tree)


if __name__ == "__main__":
    main()
