#!/usr/bin/python3
"""The generated pages of the manual are up to date, and the tables from which they are made agree with the program."""

import collections
import pathlib
import re
import subprocess
import tempfile
import tomllib
import unittest

import cases
from roster import BINARY, ROOT

PROBLEMS = {name: entry for group in tomllib.loads((ROOT / "agent/status/problems.toml").read_text()).values() for name, entry in group.items()}
# Words in the sources that deal with problems, which look like the name of a problem, but are none.
OTHER_WORDS = {
    "applied_index", "commit_index", "enable_tag_override", "failures_total", "if_safe", "instance_status", "known_datacenters", "known_servers",
    "leader_addr", "num_peers", "out_of_service", "overwrites_total", "raft_vsn", "socket_path", "tagged_addresses", "too_few", "vsn_max", "vsn_min",
    "deregister_after", "grpc_use_tls", "http_method", "https_method", "https_proxy", "initial_status", "tls_skip_verify", "warm_up",
}


def read_sources() -> list[str]:
    """Returns the C++ sources without their comment lines, and with adjacent string literals joined."""
    files = [file for room in ("agent", "coord", "dns", "http", "modules") for file in (ROOT / room).rglob("*.[ch]pp")]
    return [re.sub(r'"\n\s*"', "", re.sub(r"^ *//.*", "", file.read_text(), flags=re.M)) for file in files]


class Pages(unittest.TestCase):
    def test_they_are_what_the_command_writes(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            subprocess.run([ROOT / "packaging/write-reference", "--into", folder, BINARY], check=True)
            written = {page.name: page.read_text() for page in pathlib.Path(folder).iterdir()}

        self.assertEqual(sorted(written), ["commands.md", "problems.md", "routes.md", "settings.md"])
        stale = [name for name, text in written.items() if (ROOT / "docs" / name).read_text() != text]
        self.assertEqual(stale, [], f"these pages of docs/ are stale: run 'packaging/write-reference {BINARY}'")


class Settings(unittest.TestCase):
    def list_known_keys(self, table: str) -> set[str]:
        """The program names all keys of a table when it finds one that is like none of them."""
        with tempfile.NamedTemporaryFile("w", suffix=".toml") as file:
            file.write((f"[{table}]\n" if table else "") + "zzzzzzzzzzzz = 1\n")
            file.flush()
            said = subprocess.run([BINARY, "validate", file.name], capture_output=True, text=True, check=False).stderr
        choice = re.search(r'"z+".*one of (.*)', said)
        self.assertTrue(choice, said)
        return set(re.split(", | and ", choice[1]))

    def test_the_packaged_file_has_exactly_the_keys_that_the_agent_reads(self) -> None:
        """A key that excludes another one has no line of its own: a comment of its table names it in backticks."""
        keys, named = collections.defaultdict(set), collections.defaultdict(set)
        table = ""
        for paragraph in re.split(r"\n\n+", (ROOT / "packaging/roster.toml").read_text()):
            if header := re.search(r"^#?(?:  )?\[+([a-z._]+)\]+$", paragraph, re.M):
                table = header[1]
                parent, _, name = table.rpartition(".")
                keys[parent].add(name)
            own = re.findall(r"^#(?:  )?(\w+) = ", paragraph, re.M)
            self.assertTrue(paragraph.startswith("# ") and not paragraph.startswith("#  "), f"a comment is missing: {paragraph}")
            keys[table].update(own)
            named[table].update(re.findall(r"`(\w+)`", paragraph))
        named["check"] |= keys["service.check"] | named["service.check"]
        named[""].add("authority")  # The old name of access_control still works, but is not listed.

        self.assertIn("dns.forward", keys)
        for table, listed in keys.items():
            with self.subTest(table=table):
                known = self.list_known_keys(table)
                self.assertEqual(listed - known, set(), "the agent does not read these keys of packaging/roster.toml")
                self.assertEqual(known - listed - named[table], set(), "packaging/roster.toml lacks these keys")


class Problems(unittest.TestCase):
    """A name reaches a problem in many ways. So every word like `sink_failing` counts, in each source that deals with problems."""

    @classmethod
    def setUpClass(cls) -> None:
        sources = read_sources()
        cls.texts = "\n".join(sources)
        cls.reporting = "\n".join(text for text in sources if re.search(r"\b(Problems?|Fault|Severity|FindingKind)\b|[.:]problem\b|// a problem", text))

    def test_the_table_has_every_name_that_the_sources_have(self) -> None:
        words = set(re.findall(r'"(?!roster_)([a-z]+(?:_[a-z]+)+)"', self.reporting))

        self.assertEqual(words - PROBLEMS.keys() - OTHER_WORDS, set(), "add a problem to agent/status/problems.toml, and any other word to OTHER_WORDS")

    def test_the_sources_have_every_name_that_the_table_has(self) -> None:
        self.assertEqual([name for name in PROBLEMS if f'"{name}"' not in self.reporting], [])

    def test_the_sources_have_the_words_by_which_a_reader_finds_an_entry(self) -> None:
        lost = [f"{name}: {words}" for name, entry in PROBLEMS.items() for words in entry["says"] if words not in self.texts]

        self.assertFalse(lost, "a message has changed: correct `says` in agent/status/problems.toml")


if __name__ == "__main__":
    cases.main()
