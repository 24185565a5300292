#!/usr/bin/python3
"""The shape of the source at two commits: folders of agent/, what a setting makes the compiler read again, and the manual.

usage: tests/bench/house_bench.py BEFORE [AFTER]      (default: HEAD)

An arrow says that a file of one folder includes a file of another. It needs no build.
"""

import argparse
import collections
import functools
import io
import pathlib
import re
import subprocess
import tarfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
PRODUCT = ("agent", "coord", "dns", "http", "modules")
SETTINGS = ("DnsConfig", "HttpConfig", "CoordConfig", "SinkConfig", "FilesConfig", "RepairConfig")
FOR_CONTRIBUTORS = ("docs/architecture.md", "docs/contributing.md")
EXCEPTIONS = {"docs/guarantees.md": "## Known exceptions", "tests/guarantees.md": "## Rare exceptions"}


def git(*arguments: str) -> bytes:
    done = subprocess.run(["git", *arguments], cwd=ROOT, stdout=subprocess.PIPE, check=False)
    if done.returncode != 0:
        raise SystemExit(done.returncode)
    return done.stdout


class Tree:
    def __init__(self, commit: str) -> None:
        paths = git("ls-tree", "--name-only", commit, *PRODUCT, "docs", "tests/guarantees.md").decode().split()
        with tarfile.open(fileobj=io.BytesIO(git("archive", commit, *paths))) as archive:
            texts = {member.name: file.read().decode() for member in archive
                     if member.name.endswith((".cpp", ".hpp", ".md")) and (file := archive.extractfile(member))}
        self.code = {path: text for path, text in texts.items() if not path.endswith(".md")}
        self.manual = [text for path, text in texts.items() if path.startswith("docs/") and path not in FOR_CONTRIBUTORS]
        self.exceptions = sum(texts.get(path, "").partition(heading)[2].partition("\n## ")[0].count("\n- ") for path, heading in EXCEPTIONS.items())
        self.includes = {path: set(re.findall(r'^#include "([^"]+)"', text, re.M)) for path, text in self.code.items()}
        self.reached = functools.cache(self.find_reached)

    def find_reached(self, path: str) -> set[str]:
        """All headers that the compiler reads for this file."""
        direct = self.includes.get(path, set())
        return direct.union(*map(self.reached, direct))

    def show_folders(self) -> None:
        lines: collections.Counter[str] = collections.Counter()
        arrows: dict[str, set[str]] = collections.defaultdict(set)
        for path, text in self.code.items():
            if path.startswith("agent/"):
                folder = path.split("/")[1]
                lines[folder] += text.count("\n")
                arrows[folder] |= {target.split("/")[1] for target in self.includes[path] if target.startswith("agent/")} - {folder}
        for folder in sorted(lines, key=lambda name: len(arrows[name])):
            print(f"  {folder:14}{lines[folder]:7,} lines -> {' '.join(sorted(arrows[folder]))}")
        print(f"  agent/: {len(lines)} folders, {sum(map(len, arrows.values()))} arrows")

    def show(self) -> None:
        self.show_folders()
        sources = [path for path in self.code if path.endswith(".cpp")]
        lines = sum(text.count("\n") for text in self.code.values())
        print(f"  product: {lines:,} lines, {len(sources)} sources")
        for name in SETTINGS:
            header = next(path for path, text in self.code.items() if f"\nstruct {name} {{" in text)
            print(f"  sources that include {name}: {sum(header in self.reached(source) for source in sources)}")
        routes = sorted(len(self.reached(path)) for path in sources if path.startswith("http/"))
        print(f"  headers that a source of http/ includes: median {routes[len(routes) // 2]}, at most {routes[-1]}")
        print(f"  manual: {sum(len(text.split()) for text in self.manual):,} words in {len(self.manual)} pages, {self.exceptions} known exceptions")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("before")
    parser.add_argument("after", nargs="?", default="HEAD")
    options = parser.parse_args()
    for commit in (options.before, options.after):
        print(commit)
        Tree(commit).show()
    changed = git("diff", "--shortstat", "--find-renames=30%", "-l0", options.before, options.after, "--", *(f"{top}/*pp" for top in PRODUCT))
    print(f"product:{changed.decode().rstrip() or ' no change'}")


if __name__ == "__main__":
    main()
