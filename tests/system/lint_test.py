#!/usr/bin/python3
"""tests/lint reports what is wrong in new lines, and nothing about lines that moved or whose namespace changed."""

import json
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import cases
import needs
from roster import ROOT

OLD = "#include <cstddef>\n\nnamespace house {\n\nint* first() { return NULL; }\n\nint* second() { return house::first(); }\n\n}  // namespace house\n"
MOVED = OLD.replace("namespace house", "namespace house::room").replace("house::first", "house::room::first")
OLD_SCRIPT = "export var old = 1;\n"
OLD_PYTHON = "#!/usr/bin/python3\n\n\ndef old(text):\n    print(text)\n"


class Lint(unittest.TestCase):
    def setUp(self) -> None:
        needs.packages("git", "clang-format-14", "clang-tidy-22", "shellcheck", "eslint", "mypy")
        needs.unpacked("ruff")
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="roster-lint-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.git("init", "-q")
        for name in (".clang-format", ".clang-tidy", ".eslintrc.json", "ruff.toml"):
            self.write(name, (ROOT / name).read_text())
        self.write(".gitignore", "build\n")
        self.write("coord/old.cpp", OLD)
        self.write("modules/page/files/old.js", OLD_SCRIPT)
        self.write("examples/old", OLD_PYTHON)
        self.commit()
        self.checked = self.git("rev-parse", "HEAD").strip()
        self.write("tests/lint", re.sub(r'(?m)^CHECKED = "\w{40}"', f'CHECKED = "{self.checked}"', (ROOT / "tests/lint").read_text()))

    def git(self, *arguments: str) -> str:
        who = ["-c", "user.name=test", "-c", "user.email=test@localhost"]
        return subprocess.run(["git", *who, *arguments], cwd=self.folder, check=True, capture_output=True, text=True).stdout

    def write(self, name: str, text: str) -> None:
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def commit(self) -> None:
        self.git("add", "-A")
        self.git("commit", "-q", "-m", "change")

    def lint(self, *arguments: str, clone: str = ".") -> tuple[int, str]:
        ran = subprocess.run([sys.executable, f"{clone}/tests/lint", *arguments], cwd=self.folder, capture_output=True, text=True)
        self.said = ran.stdout + ran.stderr
        self.assertNotIn("Traceback", self.said)
        return ran.returncode, self.said

    def findings(self, *arguments: str) -> tuple[int, list[str]]:
        """The exit code, and what was found in new lines: "coord/new.cpp:5 modernize-use-nullptr"."""
        commands = [{"directory": str(self.folder), "file": str(path), "command": f"c++ -std=c++20 -I{self.folder} -c {path}"}
                    for path in self.folder.glob("coord/*.cpp")]
        self.write("build/release/compile_commands.json", json.dumps(commands))
        code, said = self.lint(*arguments)
        return code, sorted(" ".join(found) for found in re.findall(r"^([^:\n]+:\d+):.* \[(?:Error/)?([\w.-]+)\S*\]$", said, re.M))

    def test_lines_that_moved_are_not_new(self) -> None:
        (self.folder / "coord/old.cpp").unlink()
        self.write("coord/new.cpp", MOVED)
        self.git("mv", "examples/old", "examples/moved")
        self.git("mv", "modules/page/files/old.js", "modules/page/files/moved.js")
        self.commit()
        self.assertEqual(self.findings(), (0, []))
        self.assertTrue(self.said.endswith("lint: passed\n"), self.said)

        self.write("coord/new.cpp", MOVED.replace("}  //", "int* third() { return NULL; }\n\n}  //"))
        self.assertEqual(self.findings(), (1, ["coord/new.cpp:9 modernize-use-nullptr"]))

    def test_lines_are_new_since_the_recorded_commit_or_the_given_one(self) -> None:
        self.write("coord/new.cpp", "int* third() { return 0; }\n")
        self.commit()
        self.write("coord/newer.cpp", "int* fourth() { return 0; }\n")
        self.commit()

        self.assertEqual(self.findings(), (1, [f"coord/{name}.cpp:1 modernize-use-nullptr" for name in ("new", "newer")]))
        self.assertEqual(self.findings("HEAD~1"), (1, ["coord/newer.cpp:1 modernize-use-nullptr"]))
        self.assertLessEqual({"coord/old.cpp:5 modernize-use-nullptr", "modules/page/files/old.js:1 no-var", "examples/old:4 no-untyped-def"},
                             set(self.findings("--all")[1]))

    def test_sources_that_are_left_out_fail_the_run(self) -> None:
        self.write("coord/new.cpp", "int* third() { return 0; }\n")
        self.write("unbuilt/new.cpp", "int* third() { return 0; }\n")

        self.assertEqual(self.findings("--budget", "0"), (3, []))
        self.assertRegex(self.said, r"clang-tidy: 0 of 2 files.*\n.*LEFT OUT.* unbuilt/new.cpp.*\n.*LEFT OUT.* 1 files.*budget.*\n.*INCOMPLETE.*\n\Z")

    def test_a_clean_source_is_checked_again_only_if_it_may_have_other_findings(self) -> None:
        self.write("coord/kind.hpp", "#pragma once\nusing Kind = int;\n")
        self.write("coord/new.cpp", '#include "coord/kind.hpp"\n\nKind third() { return 0; }\n')
        self.assertEqual(self.findings("--budget", "0")[0], 3)
        self.assertEqual(self.findings(), (0, []))
        self.assertEqual(self.findings("--budget", "0"), (0, []))

        self.write(".clang-tidy", (ROOT / ".clang-tidy").read_text() + "# another rule\n")
        self.assertEqual(self.findings("--budget", "0")[0], 3)
        self.assertEqual(self.findings(), (0, []))

        self.write("coord/kind.hpp", "#pragma once\nusing Kind = int*;\n")
        for _ in range(2):
            self.assertEqual(self.findings(), (1, ["coord/new.cpp:3 modernize-use-nullptr"]))

    def test_a_header_that_the_compiler_of_the_packages_lacks_is_reported(self) -> None:
        self.write("coord/new.cpp", "#include <format>\n")

        self.assertEqual(self.findings(), (1, ["coord/new.cpp:1 clang-diagnostic-error"]))

    def test_a_folder_of_headers_is_checked(self) -> None:
        self.write("coord/headers/new.hpp", "#pragma once\ninline int* third() { return 0; }\n")

        self.assertEqual(self.findings(), (1, ["coord/headers/new.hpp:2 modernize-use-nullptr"]))

    def test_new_c_is_checked_as_c_also_where_the_build_does_not_compile_it(self) -> None:
        for name in ("coord/new.c", "coord/new.h", "unbuilt/new.c"):
            with self.subTest(name):
                self.write(name, "#define _GNU_SOURCE\n#include <stddef.h>\n\nint* third(void* new) { return new == NULL ? NULL : new; }\n")
                self.assertEqual(self.findings(), (0, []))
                self.write(name, "int third(int number) { return number - number; }\n")
                self.assertEqual(self.findings(), (1, [f"{name}:1 misc-redundant-expression"]))
                (self.folder / name).unlink()

    def test_a_use_after_free_is_found_in_c(self) -> None:
        self.write("coord/new.c", "#include <stdlib.h>\n\nint third(int* held) {\n    free(held);\n    return *held;\n}\n")
        self.assertEqual(self.findings("--only", "tidy"), (1, ["coord/new.c:5 clang-analyzer-unix.Malloc"]))

    def test_the_quick_linters_and_clang_tidy_can_run_apart(self) -> None:
        self.write("coord/new.cpp", "int* third() { return 0; }\n")
        self.assertEqual(self.lint("--only", "quick")[0], 0)
        self.assertFalse((self.folder / "build/release").exists())

        self.write("modules/page/files/new.js", "export var wrong = 2;\n")
        self.assertEqual(self.findings("--only", "quick"), (1, ["modules/page/files/new.js:1 no-var"]))
        self.assertEqual(self.findings("--only", "tidy"), (1, ["coord/new.cpp:1 modernize-use-nullptr"]))

    def test_a_source_that_does_not_compile_is_never_clean(self) -> None:
        self.write("coord/old.cpp", OLD.replace("#include <cstddef>\n", "") + "int third() { return 0; }\n")

        for _ in range(2):
            self.assertEqual(self.findings(), (1, ["coord/old.cpp:4 clang-diagnostic-error"]))

    def test_new_javascript_is_checked(self) -> None:
        script = OLD_SCRIPT + "export const title = (page) => (page.title ||= document.head?.title ?? '');\n"
        self.write("modules/page/files/old.js", script)
        self.assertEqual(self.findings(), (0, []))

        self.write("modules/page/files/old.js", script + "export const wrong = () => documnet.title;\n")
        self.assertEqual(self.findings(), (1, ["modules/page/files/old.js:3 no-undef"]))

    def test_new_python_of_examples_and_packaging_needs_type_hints(self) -> None:
        self.write("examples/old", OLD_PYTHON + "\n\ndef new(text: str) -> None:\n    old(text)\n")
        self.write("tests/some_test.py", OLD_PYTHON)
        self.assertEqual(self.findings(), (0, []))

        self.write("examples/neu ü", "#!/usr/bin/env python3\nnumber: int = ''\n")
        self.write("packaging/new.py", "def new(text):\n    return text\n")
        (self.folder / "examples/picture.png").write_bytes(bytes(range(256)))
        expected = ["examples/neu ü:2 assignment", "packaging/new.py:1 no-untyped-def"]
        self.assertEqual(self.findings(), (1, expected))
        self.commit()
        self.assertEqual(self.findings(), (1, expected))

    def test_a_file_that_cannot_be_parsed_fails_even_in_an_old_line(self) -> None:
        self.write("modules/page/files/old.js", "export const open = [\n" + OLD_SCRIPT)
        self.write("examples/old", OLD_PYTHON.replace("def old", "if True:\ndef old"))

        self.assertEqual(self.findings()[0], 1)
        self.assertRegex(self.said, r"(?s)old.js:2:.*eslint: 1 files with new lines, not clean.*mypy: 1 files with new lines, not clean")

    def test_a_linter_that_cannot_work_fails(self) -> None:
        self.write("modules/page/files/new.js", "export const fine = 1;\n")
        self.write(".eslintrc.json", "{")
        self.assertEqual(self.findings(), (1, []))
        self.assertIn(".eslintrc.json", self.said)

    def test_missing_compile_commands_are_made_with_the_release_preset(self) -> None:
        self.write("coord/new.cpp", "int* third() { return 0; }\n")
        self.assertEqual(self.lint()[0], 1)
        self.assertIn("`cmake --preset release` failed", self.said)

        self.write("CMakePresets.json", (ROOT / "CMakePresets.json").read_text())
        self.write("CMakeLists.txt", "cmake_minimum_required(VERSION 3.25)\nproject(a CXX)\nset(CMAKE_EXPORT_COMPILE_COMMANDS ON)\n"
                                     "add_library(a coord/new.cpp)\n")
        self.assertIn("modernize-use-nullptr", self.lint()[1])

    def test_a_checkout_without_the_commit_says_what_to_do(self) -> None:
        self.commit()
        self.git("clone", "-q", "--depth=1", self.folder.as_uri(), "build/shallow")
        self.assertEqual(self.lint(clone="build/shallow")[0], 1)
        self.assertRegex(self.said, f"no commit {self.checked}.*git fetch --unshallow")
        self.assertEqual(self.lint("HEAD", clone="build/shallow")[0], 0)

        shutil.rmtree(self.folder / "build/shallow/.git")
        self.assertEqual(self.lint(clone="build/shallow")[0], 1)
        self.assertIn("needs git and a clone", self.said)

    def test_wrong_arguments_are_refused(self) -> None:
        for code, *arguments in ((1, "nowhere"), (1, "coord/old.cpp"), (2, "--all", "HEAD"), (2, "--budget=-1"), (2, "--budget=nan"), (2, "--budget=x")):
            with self.subTest(arguments):
                self.assertEqual(self.lint(*arguments)[0], code)

    def test_format_scripts_and_python_are_checked(self) -> None:
        for name, text in (("coord/wide.hpp", "int   wide;\n"), ("script", "#!/bin/sh\necho $1\n"), ("program.py", "import os\n")):
            with self.subTest(name):
                self.write(name, text)
                self.assertEqual(self.findings("HEAD")[0], 1)
                (self.folder / name).unlink()


if __name__ == "__main__":
    cases.main()
