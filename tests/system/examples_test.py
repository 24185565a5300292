#!/usr/bin/python3
"""The examples as they are installed: each recipe prints the output that is documented in its last lines, and all fit the release."""

import os
import re
import subprocess
import tempfile
import unittest

import cases
import installed_manual
from roster import ROOT, Agent


class Examples(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="roster-examples-"))
        cls.manual = installed_manual.install(folder)
        cls.path = f"{folder}/usr/bin:{os.environ['PATH']}"

    def test_each_example_prints_the_documented_output(self):
        recipes = sorted((self.manual / "examples/recipes").iterdir())
        readme = (self.manual / "examples/README.md").read_text()
        self.assertEqual([recipe.name for recipe in recipes if f"(recipes/{recipe.name})" not in readme], [])
        with Agent() as agent:
            environment = {**os.environ, "PATH": self.path, "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{agent.http_port}"}
            for recipe in recipes:
                with self.subTest(recipe.name):
                    said = [line[3:] for line in recipe.read_text().splitlines() if line.startswith("#> ")]
                    ran = subprocess.run([recipe], env=environment, cwd=self.manual, capture_output=True, text=True, timeout=60)
                    self.assertEqual(ran.stdout.splitlines(), said, ran.stderr)

    def test_the_installed_manual_has_no_dead_link_and_its_programs_can_be_executed(self):
        self.assertEqual(installed_manual.dead_links(self.manual), [])
        self.assertEqual(installed_manual.programs(self.manual), installed_manual.programs(ROOT))

    def test_examples_and_manual_name_the_image_of_this_release(self):
        files = [ROOT / "README.md", *(ROOT / "docs").glob("*.md"), *(ROOT / "examples").rglob("*.yaml")]
        image = r"(?:image: (?:&\w+ )?|-t )roster(?![:\w-])|\broster[:-](?:latest|\d+\.\d+\.\d+)"
        named = {(file.name, name) for file in files for name in re.findall(image, file.read_text())}

        self.assertEqual({(file, name) for file, name in named if not name.endswith(installed_manual.VERSION)}, set())
        self.assertLessEqual({"install.md", "compose.yaml", "servers.yaml", "sidecar.yaml"}, {file for file, _ in named})


if __name__ == "__main__":
    cases.main()
