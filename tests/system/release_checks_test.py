#!/usr/bin/python3
"""tests/release-checks goes on where it was, and never passes what has not run. Here it checks a project of a few shell commands."""

import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest

import cases
import needs
from roster import PATIENCE, ROOT, wait_until

PASSED, FAILED, LEFT = 0, 1, 3
FAULTY = """#include <stdlib.h>
int main(int count, char** words) {
    char* volatile freed = malloc(1);
    free(freed);
    return count > 1 ? *freed : 2147483647 + count;
}
"""


class ReleaseChecks(unittest.TestCase):
    def setUp(self) -> None:
        needs.packages("git")
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="roster-test-")))
        self.build = self.folder / "build/asan"
        for name in ("build/asan", "packaging", "tests"):
            (self.folder / name).mkdir(parents=True)
        for name in ("tests/release-checks", "tests/summary", "tests/allowed-skips", "CMakePresets.json", ".gitignore"):
            shutil.copy(ROOT / name, self.folder / name)
        for name, script in (("install-deps", ""), ("build", "test ! -e build/broken")):
            (self.folder / "packaging" / name).write_text(f"#!/bin/sh\n{script}\n")
            (self.folder / "packaging" / name).chmod(0o755)
        self.git("init")
        self.commit()

    def git(self, *arguments: str) -> None:
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", *arguments], cwd=self.folder, check=True, capture_output=True)

    def commit(self) -> None:
        self.git("add", "-A")
        self.git("commit", "--allow-empty", "-m", "change")

    def have(self, **tests: str) -> None:
        (self.build / "CTestTestfile.cmake").write_text("".join(f"add_test({name} sh -c [[echo {name} >>ran; {script}]])\n" for name, script in tests.items()))
        (self.build / "ran").touch()

    def ran(self) -> list[str]:
        return sorted((self.build / "ran").read_text().split())

    def start(self, *arguments: str) -> subprocess.Popen[str]:
        process = subprocess.Popen([self.folder / "tests/release-checks", *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.addCleanup(process.communicate)
        self.addCleanup(process.terminate)
        return process

    def check(self, *arguments: str) -> int:
        process = self.start("asan", *arguments)
        self.said = process.communicate(timeout=60 * PATIENCE)[0]
        self.assertNotIn("Traceback", self.said)
        return process.returncode

    def test_results_belong_to_one_commit_and_one_part(self) -> None:
        self.have(a="true", b="true")
        self.assertEqual([self.check("--report"), self.check(), self.check(), self.check("tsan", "--report")], [LEFT, PASSED, PASSED, LEFT])
        self.assertEqual(self.ran(), ["a", "b"])

        (self.folder / "new").touch()
        self.assertEqual([self.check("--report"), self.check()], [FAILED, FAILED])
        self.commit()
        self.assertEqual([self.check("--report"), self.check(), self.ran()], [LEFT, PASSED, ["a", "a", "b", "b"]])

    def test_a_failure_stays_until_it_is_retried_and_the_report_keeps_it(self) -> None:
        self.have(good="true", shaky="test -e mended")
        self.assertEqual(self.check(), FAILED)
        (self.build / "mended").touch()
        self.assertEqual([self.check(), self.check("--retry"), self.check("--report")], [FAILED, PASSED, PASSED])
        self.assertIn("shaky", self.said)
        self.assertEqual(self.ran(), ["good", "shaky", "shaky"])

    def test_what_has_not_run_does_not_pass(self) -> None:
        self.have()
        self.assertEqual([self.check(), self.check("--report")], [FAILED, LEFT])
        self.have(skips="echo 'case skipped: A.test_b: needs root'")
        (self.folder / "build/broken").touch()
        self.assertEqual([self.check(), self.ran()], [FAILED, []])
        (self.folder / "build/broken").unlink()
        self.assertEqual([self.check(), self.ran()], [FAILED, ["skips"]])

        self.commit()
        (self.build / "CTestTestfile.cmake").write_text("add_test(unbuilt /nonexistent)\n")
        self.assertEqual(self.check(), FAILED)

    def test_it_goes_on_after_ctrl_c_and_after_its_time_and_works_alone(self) -> None:
        self.have(quick="true", endless="test -e enough || exec tail -f /dev/null")
        first = self.start("asan")
        wait_until("the quick test is noted", lambda: self.check("--report") == LEFT and "1 of 2" in self.said and "endless" in self.ran())
        self.assertEqual(self.check(), FAILED)
        first.send_signal(signal.SIGINT)
        self.assertEqual([first.wait(60 * PATIENCE), self.check("--minutes", "0.01")], [130, LEFT])

        (self.build / "enough").touch()
        self.assertEqual([self.check(), self.ran().count("quick")], [PASSED, 1])

    def test_a_step_gets_the_signals_that_a_job_in_the_background_ignores(self) -> None:
        self.have(interrupts_itself="trap 'exit 0' INT; kill -INT $$; exit 1")
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.SIG_IGN))
        self.assertEqual(self.check(), PASSED)

    def test_no_result_counts_after_a_source_was_touched(self) -> None:
        self.have(edits="touch -d 2001-01-01 ../../packaging/build")
        self.assertEqual([self.check(), self.check("--report")], [FAILED, LEFT])

    def test_the_report_of_a_child_fails_a_test_that_ignores_it(self) -> None:
        subprocess.run(["gcc", "-fsanitize=address,undefined", "-fno-sanitize-recover=all", "-xc", "-", "-o", self.build / "faulty"],
                       input=FAULTY, text=True, check=True)
        self.have(overflows="./faulty 2>/dev/null; true", reads_freed="./faulty 1 2>/dev/null; true")
        self.assertEqual(self.check(), FAILED)
        self.assertRegex(self.said, "overflows: .*UndefinedBehaviorSanitizer")
        self.assertRegex(self.said, "reads_freed: .*heap-use-after-free")


if __name__ == "__main__":
    cases.main()
