#!/usr/bin/python3
"""Each example of a recipe prints the output that is documented in its last lines."""

import os
import pathlib
import subprocess
import tempfile
import unittest

import cases
from roster import BINARY, ROOT, Agent


class Examples(unittest.TestCase):
    def test_each_example_prints_the_documented_output(self):
        recipes = sorted((ROOT / "examples/recipes").iterdir())
        readme = (ROOT / "examples/README.md").read_text()
        self.assertEqual([recipe.name for recipe in recipes if f"(recipes/{recipe.name})" not in readme], [])
        bin = self.enterContext(tempfile.TemporaryDirectory(prefix="roster-examples-"))
        (pathlib.Path(bin) / "roster").symlink_to(pathlib.Path(BINARY).resolve())
        with Agent() as agent:
            environment = {**os.environ, "PATH": f"{bin}:{os.environ['PATH']}",
                           "ROSTER_HTTP_ADDR": f"http://127.0.0.1:{agent.http_port}"}
            for recipe in recipes:
                with self.subTest(recipe.name):
                    said = [line[3:] for line in recipe.read_text().splitlines() if line.startswith("#> ")]
                    ran = subprocess.run([recipe], env=environment, capture_output=True, text=True, timeout=60)
                    self.assertEqual(ran.stdout.splitlines(), said, ran.stderr)


if __name__ == "__main__":
    cases.main()
