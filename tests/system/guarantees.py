"""Reads the stated times from the manual, so that it and the judge cannot differ."""

import math
import pathlib
from typing import NamedTuple

MANUAL = pathlib.Path(__file__).resolve().parents[2] / "docs/guarantees.md"
COLUMNS = {"DNS": "dns", "virtual address": "virtual", "balancer": "balancer", "open connection": "connection", "DNS answer kept": "kept",
           "status": "status"}


def read_table() -> dict[str, dict[str, str]]:
    text = MANUAL.read_text()
    lines = text[text.index("| event |"):].partition("\n\n")[0].splitlines()
    heading, _, *rows = ([cell.strip() for cell in line.strip("|").split("|")] for line in lines)
    return {row[0]: {COLUMNS[title]: cell for title, cell in zip(heading[2:], row[2:], strict=True)} for row in rows}


TABLE = read_table()


class Settings(NamedTuple):
    """In seconds. The manual explains the first five."""

    check: float
    session: float = 10
    ttl: float = 1
    wait: float = 5.2
    hung: float = 10
    alerts_after: float = 30
    kept_out: float = 0  # `keep_flapping_out`
    patience: float = 1  # stretches all times, on a machine that is slow

    def time(self, event: str, column: str, is_marked: bool = False) -> float:
        """Returns infinity if nothing is promised. `is_marked`: the conditions hold under which a lost host is marked as silent."""
        names = {"__builtins__": {}, "none": math.inf, "unseen": math.inf, "silence": self.session + 8, **self._asdict()}
        if is_marked and event == "lost":
            names |= {"silence": 3, "wait": 0.2}
        return self.patience * eval(TABLE[event][column], names)


DEFAULTS = Settings(check=2 + 10)  # The common cases have a check every 2 s, with the default timeout.


def is_seen(event: str, way: str) -> bool:
    return TABLE[event][way] != "unseen"
