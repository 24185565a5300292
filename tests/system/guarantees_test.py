#!/usr/bin/python3
"""tests/guarantees.md names existing tests for all of docs/guarantees.md and docs/maturity.md, whose summaries follow from the tables."""

import ast
import functools
import math
import pathlib
import re
import unittest

import cases
from guarantees import COLUMNS, DEFAULTS, MANUAL, TABLE, Settings

ROOT = MANUAL.parents[1]
TESTS = ROOT / "tests"
GUARANTEES, MATURITY, EVIDENCE = (path.read_text() for path in (MANUAL, ROOT / "docs/maturity.md", TESTS / "guarantees.md"))


def section(page: str, heading: str) -> str:
    """Returns the text below a heading, with its subsections."""
    return re.search(rf"^(#+) {heading}\n(.*?)(?=^(?!\1#)#+ |\Z)", page, re.M | re.S)[2]


def items(text: str) -> list[str]:
    return [" ".join(item.split()) for item in re.findall(r"^- (.*(?:\n  .*)*)", text, re.M)]


def plain(text: str) -> str:
    """Returns the words without links, other markup and final punctuation."""
    return re.sub(r"\]\([^)]*\)|[\[`*]", "", text).rstrip(".,:")


def entries(heading: str) -> list[tuple[str, str]]:
    """Returns the subject and the evidence of each item below a heading of tests/guarantees.md."""
    return [re.fullmatch(r"\*([^*]+)\*: (.*)", item).groups() for item in items(section(EVIDENCE, heading))]


def rows(text: str) -> list[dict[str, str]]:
    """Returns the rows of all tables in the text, as cells by the titles of the first."""
    titles, _, *others = ([cell.strip() for cell in line[1:-1].split("|")] for line in re.findall(r"^\|.*", text, re.M))
    return [dict(zip(titles, row, strict=True)) for row in others]


def names(evidence: str) -> list[tuple[str, str]]:
    """Returns the kind and the name of each code word. "steps `a` and `b`; `c_test.py:d`" has two steps and a test."""
    kind, found = "", []
    for word, name in re.findall(r"\b(rule|real step|step)s?\b|`([^`]*)`", evidence):
        kind = word or kind
        if name:
            found.append(("test" if "." in name else kind, name))
    return found


@functools.cache
def known() -> dict[str, set[str]]:
    """Returns the rules that judge() applies, and the steps that a run can choose."""
    def nodes(path: pathlib.Path) -> list[ast.stmt]:
        return ast.parse(path.read_text()).body

    def assigned(body: list[ast.stmt], *variables: str) -> list[ast.expr]:
        return [each for node in body if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) in variables for each in node.value.elts]

    judge = next(node for node in nodes(TESTS / "system/outage_judge.py") if getattr(node, "name", "") == "judge")
    simulator = "".join(path.read_text() for path in (TESTS / "simulation").glob("*.py"))
    return {"rule": {each.id for each in assigned(judge.body, "rules")},
            "step": set(re.findall(r"^@step\(.*\)\nasync def (\w+)", simulator, re.M)),
            "real step": {each.value for each in assigned(nodes(TESTS / "system/outage_script.py"), "FAULTS", "WORK")}}


@functools.cache
def files_of_ci() -> list[pathlib.Path]:
    quick_tools = re.search(r"set\(quick (.*?)\)", (TESTS / "system/tools/CMakeLists.txt").read_text())[1].split()
    return [path for path in TESTS.rglob("*_test.*") if "by_hand" not in path.parts
            and (path.parent != TESTS / "system/tools" or path.stem in quick_tools)]


def exists(kind: str, name: str) -> bool:
    if kind != "test":
        return name in known().get(kind, ())
    file, _, case = name.partition(":")
    definition = re.compile(rf"^ +def (?=test){re.escape(case)}\(|^TEST\w*\(\w+,\s+{re.escape(case)}\)", re.M)
    return any(path.name == file and (not case or definition.search(path.read_text())) for path in files_of_ci())


def flaws(evidence: str) -> list[str]:
    """Returns the names that do not exist. Naming nothing is a flaw too."""
    found = names(evidence)
    return [name for kind, name in found if not exists(kind, name)] if found else ["no test"]


class Guarantees(unittest.TestCase):
    def test_each_promise_names_tests_that_exist(self) -> None:
        promises = [plain(item.removeprefix("**").partition("**")[0]) for item in items(section(GUARANTEES, "What else holds"))]
        evidence = entries("The tests of each promise")

        self.assertTrue(promises)
        self.assertEqual([promise for promise, _ in evidence], promises)
        for promise, text in evidence:
            with self.subTest(promise):
                self.assertEqual(flaws(text), [])

    def test_each_row_names_a_step_and_the_rules_that_judge_its_times(self) -> None:
        evidence = dict(entries("The tests of each row"))

        self.assertEqual(list(evidence), list(TABLE))
        for event, text in evidence.items():
            with self.subTest(event):
                rules = {"green_outages" if column == "status" else "long_outages" for column in TABLE[event] if DEFAULTS.time(event, column) < math.inf}
                self.assertEqual(flaws(text), [])
                self.assertEqual({name for kind, name in names(text) if kind == "rule"}, rules)
                self.assertIn("step", dict(names(text)))

    def test_the_common_cases_follow_from_the_table(self) -> None:
        common = rows(section(GUARANTEES, "The common cases"))

        self.assertTrue(common)
        for row in common:
            _, event, *times = row.values()
            with self.subTest(event):
                self.assertEqual(times, [f"{DEFAULTS.time(event, COLUMNS[title], is_marked=True):g}" for title in list(row)[2:]])

    def test_the_common_cases_have_the_default_settings(self) -> None:
        def default(table: str, key: str) -> float:
            below = (ROOT / "packaging/roster.toml").read_text().partition(f"[{table}]")[2]
            number, unit = re.search(rf'^# *{key} = "(\d+)(m?s)"', below, re.M).groups()
            return int(number) / (1000 if unit == "ms" else 1)

        self.assertEqual(DEFAULTS, Settings(check=2 + default("service.check", "timeout"), session=default("coord", "session_timeout"),
                                            ttl=default("dns", "ttl"), wait=default("sink", "wait_min") + default("sink", "wait_max")))


class Maturity(unittest.TestCase):
    def test_each_mark_follows_from_evidence_that_ci_runs(self) -> None:
        previews = section(MATURITY, "Previews")
        marks = [*((plain(item), "stable") for item in items(section(MATURITY, "Stable features"))),
                 *((plain(item), "new") for item in items(previews)),
                 *((plain(row["feature"]), "lacks tests") for row in rows(previews) if row["what is lacking"])]
        features = rows(section(EVIDENCE, "The evidence for each feature"))

        self.assertTrue(features)
        self.assertCountEqual([feature for feature, _ in marks], [row["feature"] for row in features])
        for row in features:
            with self.subTest(row["feature"]):
                evidence = [row[title] for title in ("with real programs", "under faults") if row[title] != "–"]
                mark = "new" if row["in 0.4.0"] != "yes" else "stable" if len(evidence) == 2 else "lacks tests"
                self.assertEqual([flaw for cell in evidence for flaw in flaws(cell)], [])
                self.assertEqual(dict(marks)[row["feature"]], mark)


class WrongNames(unittest.TestCase):
    def test_each_kind_is_found(self) -> None:
        wrong = {"rule `two_owners` and `three_owners`": "three_owners",
                 "rule `failures`": "failures",  # The judge has this function, but does not apply it as a rule.
                 "step `cut_power`": "cut_power",  # Steps only call it.
                 "step `nginx_dead`": "nginx_dead",
                 "real step `power_loss`": "power_loss",
                 "`two_owners`": "two_owners",
                 "`no_such_test.py`": "no_such_test.py",
                 "`vault_test.py`": "vault_test.py",  # CI does not run it.
                 "`lock_test.py:test_fencing`": "lock_test.py:test_fencing",
                 "`simulation_test.cpp:no_fault`": "simulation_test.cpp:no_fault",
                 "none yet": "no test"}

        self.assertEqual({text: flaws(text) for text in wrong}, {text: [name] for text, name in wrong.items()})


if __name__ == "__main__":
    cases.main()
