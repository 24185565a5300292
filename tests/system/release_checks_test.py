#!/usr/bin/python3
"""tests/release-checks goes on where it was, and never passes what has not run. Here it checks a project of a few shell commands."""

import os
import pathlib
import runpy
import shutil
import signal
import subprocess
import tempfile
import unittest
from unittest import mock

import cases
import needs
from roster import PATIENCE, ROOT, wait_until

PASSED, FAILED, LEFT = 0, 1, 3
CHECKS = runpy.run_path(str(ROOT / "tests/release-checks"))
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
        for name in ("build/asan", "tests"):
            (self.folder / name).mkdir(parents=True)
        for name in ("tests/release-checks", "tests/summary", "tests/allowed-skips", "CMakePresets.json", ".gitignore"):
            shutil.copy(ROOT / name, self.folder / name)
        self.script("packaging/install-deps", "")
        self.script("packaging/build", "test ! -e build/broken")
        self.git("init")
        self.commit()

    def git(self, *arguments: str) -> str:
        who = ["-c", "user.name=test", "-c", "user.email=test@localhost"]
        return subprocess.run(["git", *who, *arguments], cwd=self.folder, check=True, capture_output=True, text=True).stdout.strip()

    def commit(self, *new_files: str) -> str:
        for name in new_files:
            self.script(name, "")
        self.git("add", "-A")
        self.git("commit", "--allow-empty", "-m", "change")
        return self.git("rev-parse", "--short=12", "HEAD")

    def script(self, name: str, text: str) -> None:
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_text(f"#!/bin/sh\n{text}\n")
        (self.folder / name).chmod(0o755)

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

    def check(self, *arguments: str, part: str = "asan") -> int:
        process = self.start(part, *arguments)
        self.said = process.communicate(timeout=60 * PATIENCE)[0]
        self.assertNotIn("Traceback", self.said)
        return process.returncode

    def test_a_result_stays_when_a_commit_follows(self) -> None:
        self.have(a="true", b="true")
        self.assertEqual([self.check("--report"), self.check(), self.check(), self.check("tsan", "--report")], [LEFT, PASSED, PASSED, LEFT])
        self.assertEqual(self.ran(), ["a", "b"])

        (self.folder / "new").touch()
        self.assertEqual([self.check("--report"), self.check()], [FAILED, FAILED])
        self.commit()
        self.assertEqual([self.check("--report"), self.check(), self.ran()], [PASSED, PASSED, ["a", "b"]])

    def test_after_a_mend_only_the_failed_steps_run_and_the_report_names_commits_and_folders(self) -> None:
        self.have(good="true", bad="test -e ../../agent/discovery/gate/mend")
        first = self.commit()
        self.assertEqual(self.check(), FAILED)
        second = self.commit("agent/discovery/gate/mend", "dns/mend", "http/README.md", "docs/page.md", "tests/case")

        self.assertEqual([self.check("--report"), self.check(), self.ran()], [FAILED, PASSED, ["bad", "bad", "good"]])
        self.assertRegex(self.said, f"{first}: good;.*: agent/discovery, dns\n")
        self.assertRegex(self.said, f"{second}: bad;.*: nothing\n")

    def test_a_result_outlasts_its_commit(self) -> None:
        self.have(a="true")
        self.assertEqual(self.check(), PASSED)
        shutil.rmtree(self.folder / ".git")
        self.git("init")
        self.commit("other")
        self.assertEqual([self.check(), self.ran()], [PASSED, ["a"]])

    def test_a_failed_test_that_is_renamed_runs_under_its_new_name(self) -> None:
        self.have(former="false")
        self.assertEqual(self.check(), FAILED)
        self.have(renamed="true")
        self.commit("tests/case")
        self.assertEqual([self.check(), self.ran()], [PASSED, ["former", "renamed"]])
        self.assertIn("former", self.said)

    def test_the_upgrade_runs_again_when_the_product_has_changed(self) -> None:
        self.script("build/earlier", f"echo roster {CHECKS['LAST_VERSION']}")
        self.enterContext(mock.patch.dict(os.environ, EARLIER_BINARY=f"{self.folder}/build/earlier"))
        self.script("tests/bench/upgrade.py", "echo upgrade >>build/asan/ran")
        for changed, before, runs in (("tests/system/by_hand/earlier_release.py", LEFT, 1), ("docs/page.md", PASSED, 1), ("coord/mend", LEFT, 2)):
            self.commit(changed)
            self.assertEqual([self.check("--report", part="upgrade"), self.check(part="upgrade"), len(self.ran())], [before, PASSED, runs])

    def test_500_fixed_seeds_are_played_and_a_retry_plays_the_failed_one(self) -> None:
        self.script("tests/simulate", """for seed; do :; done
            if [ "$1" = --totals ]; then echo "played=$(wc -l <build/asan/ran)"; exit; fi
            echo "$seed" >>build/asan/ran; test "$seed" != 77 -o -e mended""")
        self.commit()
        self.assertEqual([self.check(part="seeds"), self.check("--retry", part="seeds")], [FAILED, FAILED])
        self.commit("mended")

        self.assertEqual(self.check(part="seeds"), PASSED)
        self.assertEqual(self.ran(), sorted(map(str, [*range(1, 501), 77, 77])))
        self.assertIn("played=502", self.said)

    def test_every_fuzz_target_must_run_for_two_minutes(self) -> None:
        for name, seconds, code in (("whole", 120, PASSED), ("short", 119, FAILED)):
            self.script(f"build/fuzz/tests/fuzz/{name}_fuzz", f'echo {name}"$1" >>build/asan/ran; echo "Done 9 runs in {seconds} second(s)"')
            self.commit(f"tests/fuzz/{name}_fuzz.cpp")
            self.assertEqual(self.check(part="fuzz"), code)

        self.assertEqual(self.check("--retry", part="fuzz"), FAILED)
        self.assertEqual(self.ran(), [f"{name}-max_total_time=120" for name in ("short", "short", "whole")])

    def test_what_the_gate_leaves_out_is_in_a_part_of_its_own(self) -> None:
        self.have(**{"system.lock_test": "true", "system.sinks_test": "true"})
        self.assertEqual([self.check(), self.ran()], [PASSED, ["system.lock_test"]])
        self.assertEqual([self.check(part="asan-rest"), self.ran()], [PASSED, ["system.lock_test", "system.sinks_test"]])
        self.assertEqual([name for name in CHECKS["TOO_LONG_FOR_ASAN"] + CHECKS["CHOSEN_FOR_TSAN"] if not (ROOT / f"tests/system/{name}_test.py").exists()], [])

    def test_coverage_is_outside_the_gate(self) -> None:
        for option, code in (("--report", LEFT), ("--plan", PASSED)):
            process = self.start(option)
            parts = set(process.stdout.read().split()) & set(CHECKS["PARTS"])
            self.assertEqual((process.wait(), parts), (code, {"asan", "tsan", "upgrade", "fuzz", "seeds"}))

    def test_a_failure_stays_until_it_is_retried_and_the_report_keeps_it(self) -> None:
        self.have(good="true", shaky="test -e mended || ! echo stack")
        self.assertEqual(self.check(), FAILED)
        (self.build / "mended").touch()
        self.commit("docs/page.md")
        self.assertEqual([self.check(), self.check("--retry"), self.check("--report")], [FAILED, PASSED, PASSED])
        self.assertIn("shaky", self.said)
        self.assertIn("stack\n", [log.read_text() for log in self.folder.glob("build/release-checks/*/asan/shaky.*")])
        self.assertEqual(self.ran(), ["good", "shaky", "shaky"])

    def test_what_has_not_run_does_not_pass(self) -> None:
        self.have()
        self.assertEqual([self.check(), self.check("--report")], [FAILED, LEFT])
        self.have(skips="echo 'case skipped: A.test_b: needs root'")
        (self.folder / "build/broken").touch()
        self.assertEqual([self.check(), self.ran()], [FAILED, []])
        (self.folder / "build/broken").unlink()
        self.assertEqual([self.check(), self.ran()], [FAILED, ["skips"]])

        self.commit("tests/case")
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
