#!/usr/bin/python3
"""`roster completion` works in the real shells."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import cases
import needs
from roster import BINARY


class Completion(unittest.TestCase):
    def expect_completion(self, shell, call, before=""):
        needs.packages(shell)
        folder = pathlib.Path(tempfile.mkdtemp(prefix="roster-completion-"))
        self.addCleanup(shutil.rmtree, folder)
        folder.joinpath("roster").symlink_to(pathlib.Path(BINARY).resolve())
        env = {**os.environ, "PATH": f"{folder}:{os.environ['PATH']}", "HOME": str(folder)}
        script = f"{before}\n{subprocess.check_output([BINARY, 'completion', shell], text=True)}\n{call}"
        done = subprocess.run([shell, "-c", script], env=env, capture_output=True, text=True, timeout=20)
        self.assertTrue(done.stdout.startswith("deregister"), f"{done.stdout}{done.stderr}")

    def test_completion_works_in_bash(self):
        self.expect_completion("bash", "COMP_WORDS=(roster dereg); COMP_CWORD=1; _roster; echo ${COMPREPLY[@]}")

    def test_completion_works_in_zsh(self):
        self.expect_completion("zsh", "_describe() { print -l $found }; words=(roster dereg); CURRENT=2; _roster", before="compdef() { }")

    def test_completion_works_in_fish(self):
        self.expect_completion("fish", "complete -C 'roster dereg'")


if __name__ == "__main__":
    cases.main()
