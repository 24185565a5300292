"""The files of a private host: those of the Debian packages that the test names, and none of the machine's other software."""

import os
import pathlib
import re
import shutil
import stat
import subprocess
from collections.abc import Iterable

import needs

# Every host has these beside Debian's essential packages.
BASE = ("python3", "iproute2", "bind9-dnsutils", "curl", "openssl", "procps", "mount", "netbase")
# Where Roster, systemd and glibc look for what is installed. Libraries and data elsewhere in /usr stay visible.
SEARCHED = ("bin/*", "sbin/*", "lib/*/libnss_*", "lib/systemd/**/*", "lib/sysusers.d/*", "lib/tmpfiles.d/*", "share/containers",
            "share/dbus-1/**/*", "share/polkit-1/**/*")
ETC = {"resolv.conf": "", "host.conf": "multi on\n", "gai.conf": "", "hosts": "127.0.0.1 localhost\n",
       "nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n"}
# The layers of a private host's /usr. Linux stacks only two overlays, and the root of a container is the first.
# So a further overlay must lie on these layers, and not on /usr.
MASK, WHOLE_USR = "/run/mask", "/run/whole-usr"
USR_LAYERS = f"{MASK}:{WHOLE_USR}"


def names_in(relations: str) -> list[str]:
    """Returns a, b and c for "a (>= 1), b:any | c"."""
    return re.findall(r"(?:^|[,|]) *([\w.+-]+)", relations)


def files_of(packages: Iterable[str]) -> set[str]:
    """Returns the files and folders of these packages, of the base system, and of all that they depend on."""
    installed = needs.installed()
    providers: dict[str, list[str]] = {}
    for name, package in installed.items():
        for virtual in names_in(package.provides):
            providers.setdefault(virtual, []).append(name)
    wanted = [*packages, *BASE, *(name for name, package in installed.items() if package.is_essential)]
    found = set()
    while wanted:
        name = wanted.pop()
        if name not in installed:
            wanted += providers.pop(name, [])
        elif name not in found:
            found.add(name)
            wanted += names_in(installed[name].depends)
    lists = [path for path in pathlib.Path("/var/lib/dpkg/info").glob("*.list") if path.stem.split(":")[0] in found]
    return set(re.sub(r"(?m)^/(?=s?bin/|lib/)", "/usr/", "".join(path.read_text() for path in lists)).splitlines())


def hide_others(files: set[str]) -> bool:
    """Hides other software in /usr behind an overlay. Returns False if the kernel refuses."""
    names = {os.path.basename(file) for file in files if "/bin/" in file}

    def is_given(path: pathlib.Path) -> bool:
        is_alternative = path.is_symlink() and os.readlink(path).startswith("/etc/alternatives/")  # No package lists these.
        return str(path) in files or (is_alternative and (path.name in names or os.path.realpath(path) in files))

    found = {path for prefix in ("/usr", "/usr/local") for pattern in SEARCHED for path in pathlib.Path(prefix).glob(pattern)}
    hidden = {path for path in found if not is_given(path)}
    try:
        for path in hidden:
            if hidden.isdisjoint(path.parents):
                whiteout = MASK / path.relative_to("/usr")
                whiteout.parent.mkdir(parents=True, exist_ok=True)
                os.mknod(whiteout, stat.S_IFCHR, 0)
    except PermissionError:
        return False
    script = f"mount --mkdir --bind -o ro /usr {WHOLE_USR}; mount -t overlay -o lowerdir={USR_LAYERS} overlay /usr"
    return subprocess.run(["sh", "-ec", script]).returncode == 0


def replace_etc(files: set[str] | None) -> None:
    """Mounts a new /etc with these files, or with a copy of the machine's. Users and name resolution are those of a new system."""
    # An ordinary user cannot read everything there.
    if files is None:
        subprocess.run(["cp", "-a", "/etc", "/run"], stderr=subprocess.DEVNULL)
    else:
        shutil.copytree("/etc/alternatives", "/run/etc/alternatives", symlinks=True)
        for file in sorted(file for file in {*files, "/etc/ld.so.cache"} if file.startswith("/etc/")):
            if os.path.isdir(file):
                os.makedirs(f"/run{file}", exist_ok=True)
            elif os.access(file, os.R_OK):
                shutil.copy(file, f"/run{file}")
        for name in ("passwd", "group"):
            shutil.copyfile(f"/usr/share/base-passwd/{name}.master", f"/run/etc/{name}")
    for name, text in ETC.items():
        pathlib.Path("/run/etc", name).unlink(missing_ok=True)
        pathlib.Path("/run/etc", name).write_text(text)
    subprocess.run(["mount", "--bind", "/run/etc", "/etc"], check=True)
