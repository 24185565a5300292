#!/usr/bin/python3
"""Prints the agent's CPU time for a login, and for other work on one token, among 300 and among 3,000 tokens.

usage: tests/bench/login_bench.py [BINARY]      (default build/release/roster)

Two agents have that many tokens from logins. They take turns, so that the machine's changes of speed hit both alike. Each figure is the median
of 9 rounds of 50 requests. It needs python3-jwt and python3-kazoo.
"""

import collections
import contextlib
import pathlib
import statistics
import sys
from collections.abc import Iterator
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

import roster
from login_test import method, rule, signed
from readings import cpu_seconds
from roster import Agent

SIZES, ROUNDS, REQUESTS = (300, 3000), 9, 50


def log_in(agent: Agent, bearer: str) -> Any:
    return agent.put("/v1/acl/login", {"AuthMethod": "nomad", "BearerToken": bearer}).json()


def measure_round(agent: Agent, bearer: str, costs: dict[str, list[float]]) -> None:
    @contextlib.contextmanager
    def measuring(title: str) -> Iterator[None]:
        before = cpu_seconds(agent.process.pid)
        yield
        costs[title].append((cpu_seconds(agent.process.pid) - before) * 1000 / REQUESTS)

    with measuring("login"):
        tokens = [log_in(agent, bearer) for _ in range(REQUESTS)]
    with measuring("logout"):
        for token in tokens:
            agent.put(f"/v1/acl/logout?token={token['SecretID']}")
    with measuring("create a token"):
        tokens = [agent.put("/v1/acl/token", {}).json() for _ in range(REQUESTS)]
    for title, verb in (("read a token", "GET"), ("delete a token", "DELETE")):
        with measuring(title):
            for token in tokens:
                assert agent.request(verb, f"/v1/acl/token/{token['AccessorID']}").status == 200


def main() -> None:
    roster.BINARY = sys.argv[1] if len(sys.argv) > 1 else roster.BINARY
    bearers = [signed(jti=str(number)) for number in range(30)]
    costs: dict[int, dict[str, list[float]]] = {size: collections.defaultdict(list) for size in SIZES}
    with contextlib.ExitStack() as stack:
        agents = {size: stack.enter_context(Agent()) for size in SIZES}
        for size, agent in agents.items():
            for path, body in (("bootstrap", None), ("auth-method", method()), ("binding-rule", rule())):
                agent.put(f"/v1/acl/{path}", body)
            for number in range(size):
                log_in(agent, bearers[number % len(bearers)])
        for _ in range(ROUNDS):
            for size, agent in agents.items():
                measure_round(agent, bearers[0], costs[size])
    print(f"{'CPU per request':16}", *(f"{size:>6,} tokens" for size in SIZES))
    for title in costs[SIZES[0]]:
        print(f"{title:16}", *(f"{statistics.median(costs[size][title]):10.2f} ms" for size in SIZES))


if __name__ == "__main__":
    main()
