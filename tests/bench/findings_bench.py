#!/usr/bin/python3
"""Measures how soon another host names the cause of a fault: after the fault, and after a check or the core has noticed it.

usage: tests/bench/findings_bench.py [BINARY]      (default build/release/roster)

Three hosts in network namespaces; the service's check runs every second, and sessions time out after three. Needs root.
"""

import json
import os
import pathlib
import sys
import time
import unittest
from typing import Any

os.environ.setdefault("ROSTER_BINARY", sys.argv[1] if len(sys.argv) > 1 else "build/release/roster")
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

import findings_test  # noqa: E402
import machines  # noqa: E402

PATIENCE = 60
QUIET = 2  # seconds between faults: witnesses and the master write once a second at most


class Timed(findings_test.Findings):
    """Each fault of the test, with the time until it is named."""

    def setUp(self) -> None:
        super().setUp()
        time.sleep(QUIET)

    def await_finding(self, name: str, kind: str, at: int = 0) -> dict[str, Any]:
        begun, noticed = time.monotonic(), 0.0
        while time.monotonic() < begun + PATIENCE:
            lines = [line for line in json.loads(self.servers[at].request("GET", "/v1/roster/overview").body)["Wrong"] if line["Name"] == name]
            noticed = noticed or (time.monotonic() if lines else 0.0)
            if lines and lines[0]["Finding"] == kind:
                now = time.monotonic()
                if at == 0:
                    print(f"{kind:<20} {1000 * (now - begun):>8.0f} ms after the fault, {1000 * (now - noticed):>6.0f} ms after it was noticed",
                          flush=True)
                return lines[0]
            time.sleep(0.005)
        raise AssertionError(f"{name} has no {kind}")


if __name__ == "__main__":
    machines.enter()
    unittest.main(argv=sys.argv[:1], defaultTest="Timed", verbosity=0)
