"""Runs the cases of a system test, and ends with one line for each. tests/summary counts these lines.

    case passed: Class.test_name
    case skipped: Class.test_name: needs root
    case failed: Class.test_name: file.py:12: the error

unittest alone does not count the cases of a class whose setUpClass() skips or fails.
"""

import collections.abc
import re
import sys
import typing
import unittest


def cases_of(suite: unittest.TestSuite) -> collections.abc.Iterator[unittest.TestCase]:
    for test in suite:
        yield from cases_of(test) if isinstance(test, unittest.TestSuite) else [test]


def name_of(test: unittest.TestCase) -> str:
    """The name of a case. For a subtest that of its case, and for a fixture that of its class or module."""
    name = getattr(test, "test_case", test).id()
    fixture = re.fullmatch(r"\w+ \((.*)\)", name)  # "setUpClass (__main__.Class)"
    return fixture[1] if fixture else name


def cause(traceback: str) -> str:
    """The lines of the test in a traceback, and the error, as one line."""
    places = [f"{file}:{line}:" for file, line in re.findall(r'(\w+_test\.py)", line (\d+)', traceback)]
    error = re.sub(r"\A.*^  File [^\n]*\n(?:    [^\n]*\n)*", "", traceback, flags=re.M | re.S)
    return " ".join([*places, *error.split()])[:900]


def report(name: str, outcome: str, why: str = "") -> None:
    print(f"case {outcome}: {name.removeprefix('__main__.')}{why and ': '}{why}", flush=True)


class Runner(unittest.TextTestRunner):
    def run(self, test: typing.Any) -> typing.Any:
        names = [case.id() for case in cases_of(test)]  # A suite forgets the cases that it has run.
        result = super().run(test)
        not_passed = [(name_of(case), "failed", cause(text)) for case, text in result.errors + result.failures]
        not_passed += [(name_of(case), "failed", cause(text)) for case, text in result.expectedFailures]
        not_passed += [(name_of(case), "skipped", why) for case, why in result.skipped]
        if not names:
            report("none", "failed", "this file has no such case")
        for name in names if not result.shouldStop else []:
            report(name, *next((said for whose, *said in not_passed if f"{name}.".startswith(f"{whose}.")), ["passed"]))
        return result


def main(**options: typing.Any) -> None:
    """Use this instead of unittest.main()."""
    unittest.main(testRunner=Runner, **options)


def skip_all(need: str) -> typing.NoReturn:
    """Reports every case of the running file as skipped, and exits. Call it below the cases."""
    names = [case.id() for case in cases_of(unittest.defaultTestLoader.loadTestsFromModule(sys.modules["__main__"]))]
    for name in names or ["all"]:
        report(name, "skipped", need)
    sys.exit(0)
