"""The manual and the examples as a package has them, outside the checkout."""

import os
import pathlib
import re
import subprocess

from roster import BINARY, ROOT

VERSION = re.search(r"project\(roster VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]


def install(folder):
    """Installs the program under test below this folder. Returns the folder of the manual."""
    subprocess.run(["cmake", "--install", pathlib.Path(BINARY).resolve().parent, "--prefix", "/usr"], check=True, capture_output=True,
                   env={**os.environ, "DESTDIR": str(folder)})
    return pathlib.Path(folder, "usr/share/doc/roster")


def dead_links(manual):
    def links(page):
        return re.findall(r"\]\((?!https?:)([^)#]+)", re.sub(r"^```.*?^```$", "", page.read_text(), flags=re.M | re.S))
    pages = list(manual.rglob("*.md"))
    assert pages, manual
    return [f"{page}: {target}" for page in pages for target in links(page) if not (page.parent / target).exists()]


def programs(manual):
    """Returns the examples that can be executed."""
    return sorted(str(file.relative_to(manual)) for file in (manual / "examples").rglob("*") if file.is_file() and file.stat().st_mode & 0o100)
