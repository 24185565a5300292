#!/usr/bin/python3
"""tests/summary counts the cases of a real run of ctest, GoogleTest and unittest, and names the skipped and failed ones."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

import cases
from roster import ROOT

GOOGLE_TEST = """
#include <gtest/gtest.h>
TEST(Unit, passes) {}
TEST(Unit, skips) { GTEST_SKIP() << "needs a moon"; }
TEST(Unit, fails) { FAIL(); }
"""
SKIPS = """
class Whole(unittest.TestCase):
    @classmethod
    def setUpClass(cls): raise unittest.SkipTest("needs root")
    def test_one(self): pass
    def test_two(self): pass
class Some(unittest.TestCase):
    def test_one(self): pass
    def test_one_more(self):
        with self.subTest(): self.skipTest("needs a moon")
"""
FAILS = """
class Whole(unittest.TestCase):
    @classmethod
    def setUpClass(cls): raise OSError("no server")
    def test_one(self): pass
    def test_two(self): pass
class Some(unittest.TestCase):
    def test_one(self): pass
    def test_two(self): self.assertEqual(6 * 9, 42)
"""


class Summary(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="roster-test-")))
        shutil.copy(ROOT / "tests/summary", self.folder)
        (self.folder / "allowed-skips").touch()

    def add(self, name, *command, properties="TIMEOUT 300"):
        with open(self.folder / "CTestTestfile.cmake", "a") as file:
            print(f"add_test({name} {' '.join(map(str, command))})\nset_tests_properties({name} PROPERTIES {properties})", file=file)

    def add_script(self, name, text, end="cases.main()"):
        (self.folder / f"{name}.py").write_text(f"import sys, unittest\nsys.path.insert(0, '{ROOT}/tests/system')\nimport cases\n{text}\n{end}\n")
        self.add(name, sys.executable, "-B", f"{name}.py")

    def summary(self, ci=""):
        """Runs the tests. Returns the exit code of their summary, and its last line."""
        subprocess.run(["ctest", "--parallel", "2"], cwd=self.folder, capture_output=True)
        done = subprocess.run([self.folder / "summary", self.folder / "Testing/Temporary/LastTest.log"], env={**os.environ, "CI": ci},
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.said = done.stdout
        return done.returncode, done.stdout.splitlines()[-1]

    def test_each_skipped_case_is_counted_with_what_it_needs(self):
        self.add_script("some_test", SKIPS)
        self.add_script("no_test", FAILS, end="cases.skip_all('needs root')")

        self.assertEqual(self.summary(), (0, "1 passed, 0 failed, 7 skipped"))
        self.assertRegex(self.said, r"1 skipped: needs a moon\n +some_test\n6 skipped: needs root\n +no_test \(4\)\n +some_test \(2\)\n")

    def test_each_failed_case_is_counted_with_its_cause(self):
        self.add_script("bad_test", FAILS)

        self.assertEqual(self.summary(), (1, "1 passed, 3 failed, 0 skipped"))
        self.assertRegex(self.said, r"bad_test.Some.test_two: bad_test.py:12: .*54 != 42")
        self.assertRegex(self.said, r"bad_test.Whole.test_two: .*no server")

    def test_cases_of_googletest_are_counted(self):
        subprocess.run(["g++", "-xc++", "-", "-o", self.folder / "unit", "-lgtest_main", "-lgtest"], input=GOOGLE_TEST, text=True, check=True)
        for name in ("passes", "skips", "fails"):
            self.add(f"Unit.{name}", self.folder / "unit", f"--gtest_filter=Unit.{name}", properties="SKIP_REGULAR_EXPRESSION SKIPPED")

        self.assertEqual(self.summary(), (1, "1 passed, 1 failed, 1 skipped"))
        self.assertRegex(self.said, r"1 skipped: needs a moon\n +Unit.skips\nFAILED Unit.fails")

    def test_a_test_that_crashes_hangs_or_is_missing_fails(self):
        self.add_script("late_test", SKIPS, end="cases.main(exit=False); sys.exit(3)")
        self.add_script("early_test", "import not_installed")
        self.add("hangs", "sleep", 1000, properties="TIMEOUT 1")
        self.add("missing", self.folder / "not_built")

        self.assertEqual(self.summary(), (1, "1 passed, 4 failed, 3 skipped"))

    def test_a_file_without_cases_and_an_expected_failure_fail(self):
        self.add_script("empty_test", "")
        self.add_script("known_test", "class Known(unittest.TestCase):\n    @unittest.expectedFailure\n    def test_one(self): self.fail()")

        self.assertEqual(self.summary(), (1, "0 passed, 2 failed, 0 skipped"))

    def test_a_run_without_tests_fails(self):
        self.assertEqual(self.summary(), (1, "0 passed, 0 failed, 0 skipped"))

    def test_in_ci_a_skip_fails_unless_it_is_listed_with_a_reason(self):
        self.add_script("some_test", SKIPS)
        self.assertEqual(self.summary(ci="true"), (1, "1 passed, 3 failed, 0 skipped"))

        (self.folder / "allowed-skips").write_text("# a comment\n\nsome_test.Whole.*  CI is not root\n")
        self.assertEqual(self.summary(ci="true"), (1, "1 passed, 1 failed, 2 skipped"))

        (self.folder / "allowed-skips").write_text("some_test.*  CI has nothing\n")
        self.assertEqual(self.summary(ci="true"), (0, "1 passed, 0 failed, 3 skipped"))

        (self.folder / "allowed-skips").write_text("root  CI is not root\n")
        self.assertEqual(self.summary(ci="true"), (1, "1 passed, 1 failed, 2 skipped"))

        for program, code in (("ctest", 1), ("no-such-program", 0)):
            (self.folder / "allowed-skips").write_text(f"[without {program}]\nsome_test.*  only it can install the peer\n")
            self.assertEqual(self.summary(ci="true")[0], code)

        (self.folder / "allowed-skips").write_text("some_test.*\n")
        self.assertEqual(self.summary(ci="true")[0], 1)
        self.assertIn("allowed-skips:1:", self.said)


if __name__ == "__main__":
    cases.main()
