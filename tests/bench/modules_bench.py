#!/usr/bin/python3
"""How far each module reaches beyond its folder, and the size of Agent and of the source at two commits.

usage: tests/bench/modules_bench.py [BEFORE [AFTER]]      (default: 96215cd and HEAD)

A file names a module if it includes one of its files, or names one of its namespaces. Tests and docs do not count.
It needs no build.
"""

import argparse
import re

from house_bench import Tree


def find_naming(tree: Tree, folder: str) -> list[str]:
    """Returns the files outside the folder that name its module."""
    own = "".join(text for path, text in tree.code.items() if path.startswith(folder))
    names = "|".join(set(re.findall(r"^namespace [\w:]+::(\w+) \{", own, re.M)))
    named = re.compile(rf'#include "{folder}|\b(?:{names})::|namespace [\w:]*\b(?:{names}) \{{')
    return sorted(path for path, text in tree.code.items() if not path.startswith(folder) and named.search(text))


def count_members(tree: Tree, name: str) -> int:
    return len(re.findall(r"^    \w[^(\n]*? \w+_(?:\{| =|;)", tree.code.get(f"agent/main/{name}.hpp", ""), re.M))


def describe_groups(tree: Tree) -> str:
    """Returns the sizes of the groups that hold the parts of an agent."""
    groups = re.findall(r"^struct (\w+) \{\n(.*?)^\};", tree.code.get("agent/main/groups.hpp", ""), re.M | re.S)
    member = re.compile(r"^    \w[^;\n]* \w+(?: = \{\})?;", re.M)
    return ", ".join(f"{name} {len(member.findall(body))}" for name, body in groups)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("before", nargs="?", default="96215cd")
    parser.add_argument("after", nargs="?", default="HEAD")
    options = parser.parse_args()
    for commit in (options.before, options.after):
        tree = Tree(commit)
        lines = {path: text.count("\n") for path, text in tree.code.items()}
        print(f"{commit}: {count_members(tree, 'agent')} members of Agent, {sum(lines.values()):,} lines of source")
        if groups := describe_groups(tree):
            print(f"  members of Daemon {count_members(tree, 'daemon')}, {groups}")
        for folder in sorted(path.removesuffix("module.hpp") for path in lines if path.endswith("/module.hpp")):
            naming = find_naming(tree, folder)
            size = sum(count for path, count in lines.items() if path.startswith(folder))
            print(f"  {folder:22}{size:7,} lines, named by {len(naming)}: {' '.join(naming)}")


if __name__ == "__main__":
    main()
