"""Skips cases that need something which the machine lacks, with the same words for the same need."""

import functools
import os
import pathlib
import subprocess
import typing
import unittest

# False also for an ordinary user who is root only in a namespace: there are no other users there.
IS_ROOT = os.geteuid() == 0 and pathlib.Path("/proc/self/uid_map").read_text().split()[2] != "1"
ROOT = "needs root"
NAMESPACES = "needs network namespaces"
root = unittest.skipUnless(IS_ROOT, ROOT)


class Package(typing.NamedTuple):
    is_essential: bool
    depends: str
    provides: str


@functools.cache
def installed() -> dict[str, Package]:
    """Returns the installed Debian packages by name."""
    fields = "${db:Status-Status}\t${Package}\t${Essential}\t${Pre-Depends},${Depends}\t${Provides}\n"
    lines = subprocess.run(["dpkg-query", "-W", "-f", fields], capture_output=True, text=True, check=True).stdout.splitlines()
    return {name: Package(essential == "yes", depends, provides)
            for status, name, essential, depends, provides in (line.split("\t") for line in lines) if status == "installed"}


def missing(*names: str) -> str:
    """Returns the reason to skip if one of these packages is not installed, or else nothing."""
    return next((f"needs the package {name}" for name in names if name not in installed()), "")


def packages(*names: str) -> None:
    """Skips the running case or class unless these packages are installed."""
    if why := missing(*names):
        raise unittest.SkipTest(why)


def unpacked(folder: str) -> pathlib.Path:
    """Returns a folder that packaging/install-deps has unpacked. Skips the running case or class if it is missing."""
    path = pathlib.Path("/usr/local/lib/roster-tests", folder)
    if not path.exists():
        raise unittest.SkipTest(f"needs {path}")
    return path
