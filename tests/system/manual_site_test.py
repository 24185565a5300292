#!/usr/bin/python3
"""packaging/site builds the manual as a web site, and refuses a site with a dead link."""

import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import cases
import needs
from roster import ROOT


class Site(unittest.TestCase):
    def setUp(self) -> None:
        needs.packages("mkdocs", "mkdocs-material")
        self.tree = pathlib.Path(tempfile.mkdtemp(prefix="roster-site-"))
        self.addCleanup(shutil.rmtree, self.tree)
        self.site = self.tree / "build/site"

    def build(self) -> subprocess.CompletedProcess[str]:
        other = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (other / "python3").symlink_to("/bin/false")  # The first Python on a user's PATH may lack Debian's modules.
        return subprocess.run(["env", f"PATH={other}:/usr/bin:/bin", ROOT / "packaging/site", self.tree], capture_output=True, text=True, check=False)

    def test_the_manual_becomes_a_site_with_a_search_index(self) -> None:
        for entry in ROOT.iterdir():
            if entry.name == "docs":
                shutil.copytree(entry, self.tree / "docs")
            elif entry.name != "build":
                (self.tree / entry.name).symlink_to(entry)

        built = self.build()

        self.assertEqual(built.returncode, 0, built.stderr)
        places = {entry["location"] for entry in json.loads((self.site / "search/search_index.json").read_text())["docs"]}
        self.assertLessEqual({"docs/problems.html#sink_failing", "docs/security.html#an-open---dev", "CHANGELOG.html"}, places)
        self.assertEqual([file for file in self.site.rglob("*") if file.is_symlink()], [])

    def test_each_fault_is_named_and_leaves_no_site(self) -> None:
        files = {
            "README.md": "# Roster\n\n[right](docs/a.md#an---option), [a folder](examples), `[code](none.md)`\n",
            "examples/run.py": "",
            "docs/README.md": "# Index\n\n## Guide\n\n| page | for |\n|---|---|\n| [a](a.md) | all |\n",
            "docs/a.md": "# A\n\n## An `--option`\n\n[link](gone.md) [anchor](../README.md#gone) ![picture](https://pictures.example/a.png)\n",
            "docs/unlisted.md": "# Unlisted\n",
        }
        for name, text in files.items():
            (self.tree / name).parent.mkdir(exist_ok=True)
            (self.tree / name).write_text(text)

        built = self.build()

        self.assertEqual(built.returncode, 1)
        faults = [line for line in built.stderr.splitlines() if line.startswith("site: ")]
        culprits = ["docs/unlisted.md", "pictures.example", "index.html#gone", "gone.md"]
        self.assertEqual([[word for word in culprits if word in fault] for fault in faults], [[word] for word in culprits], built.stderr)
        self.assertFalse(self.site.exists())


if __name__ == "__main__":
    cases.main()
