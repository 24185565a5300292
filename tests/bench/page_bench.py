#!/usr/bin/python3
"""Measures the web page in a real Chromium: its first load, how soon a change is on it, and what open tabs cost the agent.

usage: tests/bench/page_bench.py [BINARY [million]]      (default build/release/roster)

One agent with 5,000 instances of 500 services. Each of the ten tabs is a visible window with a host name of its own, because hidden
tabs ask nothing and a browser opens six connections to a host. With `million`: how long views take with 1,000,000 instances.
"""

import http.client
import json
import os
import pathlib
import statistics
import sys
import time

os.environ.setdefault("ROSTER_BINARY", sys.argv[1] if len(sys.argv) > 1 else "build/release/roster")
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

from browser import Browser  # noqa: E402
from kazoo.client import KazooClient  # noqa: E402
from readings import cpu_seconds  # noqa: E402
from roster import Agent, free_network, wait_until  # noqa: E402

SERVICES, INSTANCES_EACH, CHANGES, SECONDS, RUNS = 500, 10, 100, 20, 20
TABS = ["overview"] * 4 + ["services"] * 2 + ["services/s1", "services/s2", "hosts", "changes"]
ROWS = "main tbody tr, main li"

# Notes the time of the first frame that has the text.
WATCH = """window.seen = new Promise(resolve => new MutationObserver((_, observer) => {
  if (!document.querySelector('main').textContent.includes(arguments[0])) return;
  observer.disconnect();
  requestAnimationFrame(() => resolve(Date.now()));
}).observe(document.body, {subtree: true, childList: true, characterData: true}));"""


def show(what: str, figure: str) -> None:
    print(f"{what:<72} {figure:>20}", flush=True)


def put(connection: http.client.HTTPConnection, path: str, body: dict | None = None) -> None:
    connection.request("PUT", path, body and json.dumps(body))
    reply = connection.getresponse()
    text = reply.read()
    assert reply.status == 200, text


def connect(agent: Agent) -> http.client.HTTPConnection:
    return http.client.HTTPConnection("127.0.0.1", agent.http_port)


def open_view(browser: Browser, agent: Agent, view: str, host: str = "localhost") -> None:
    browser.open(f"http://{host}:{agent.http_port}/ui/#/{view}")
    browser.wait_for("the view is there", lambda: browser.texts(ROWS) and not browser.texts(".reading"), 60)


def first_load(browser: Browser, agent: Agent) -> None:
    open_view(browser, agent, "overview")
    loaded = browser.run("return performance.getEntries().filter(one => one.transferSize).map(one => [one.name, one.transferSize])")
    files = sum(size for name, size in loaded if "/ui/" in name)
    show("first load: the page's files; the data of the overview", f"{files / 1000:.1f}; {(sum(size for _, size in loaded) - files) / 1000:.1f} kB")


def delay(browser: Browser, agent: Agent, view: str) -> None:
    open_view(browser, agent, view)
    connection, times = connect(agent), []
    for run in range(RUNS):
        note = f"failure-{len(view)}-{run}."
        browser.run(WATCH, note)
        begun = time.time()
        put(connection, f"/v1/agent/check/fail/c-7-{run % INSTANCES_EACH}?note={note}")
        times.append(browser.run("return seen") - begun * 1000)
        put(connection, f"/v1/agent/check/pass/c-7-{run % INSTANCES_EACH}")
        time.sleep(1.5)
    show(f"a failed check is on the view {view}: median, maximum", f"{statistics.median(times):.0f}, {max(times):.0f} ms")


def change(agent: Agent) -> tuple[float, float]:
    """Changes checks for a while; ten services are not well at a time. Returns the agent's CPU in percent, and the changes a second."""
    connection = connect(agent)
    before, begun, changes = cpu_seconds(agent.process.pid), time.monotonic(), 0
    while time.monotonic() < begun + SECONDS:
        word, service = ("pass", changes // 2 - 10) if changes % 2 else ("fail", changes // 2)
        put(connection, f"/v1/agent/check/{word}/c-{service % SERVICES}-0")
        changes += 1
        time.sleep(max(0.0, begun + changes / CHANGES - time.monotonic()))
    seconds = time.monotonic() - begun
    return 100 * (cpu_seconds(agent.process.pid) - before) / seconds, changes / seconds


def cost_of_tabs(browser: Browser, agent: Agent) -> None:
    browser.start_afresh()
    alone, rate = change(agent)
    show(f"agent without tabs, {rate:.0f} changes a second", f"{alone:.1f} % of a core")
    for number, view in enumerate(TABS):
        browser.new_tab("window")
        open_view(browser, agent, view, f"tab{number}.localhost")
    wait_until("all tabs follow", lambda: f"roster_http_waiting_queries {len(TABS)}\n" in agent.get("/metrics").body.decode())
    used, rate = change(agent)
    show(f"more with {len(TABS)} visible tabs, {rate:.0f} changes a second", f"{used - alone:.1f} % of a core")


def with_a_million(browser: Browser, agent: Agent) -> None:
    client, network = KazooClient(agent.coord, timeout=60), free_network()
    client.start()
    for service in range(1000):
        listed = " ".join(f"{network}.{1 + place % 250}:{1000 + 4 * service + place // 250}" for place in range(1000))
        client.create(f"/services/s{service}", listed.encode(), makepath=True)
    client.stop()
    wait_until("all are there", lambda: agent.get("/v1/roster/page/instances").json()["Total"] == 1_000_000, 300, every=5)
    for view in ("overview", "services", "services/s7", "hosts", "instances?offset=900000", f"search?q={network}.9:1028"):
        browser.start_afresh()
        begun = time.monotonic()
        open_view(browser, agent, view)
        show(f"a million instances, {view.split('?')[0]}: time; elements",
             f"{time.monotonic() - begun:.1f} s; {browser.run('return document.all.length'):,}")


def main() -> None:
    with Agent(session_timeout="30s") as agent, Browser() as browser:
        if "million" in sys.argv[2:]:
            with_a_million(browser, agent)
            return
        connection = connect(agent)
        for service in range(SERVICES):
            for instance in range(INSTANCES_EACH):
                put(connection, "/v1/agent/service/register", {"Name": f"s{service}", "ID": f"s{service}-{instance}", "Meta": {"version": "1"},
                                                               "Check": {"CheckID": f"c-{service}-{instance}", "TTL": "1h", "Status": "passing"}})
        first_load(browser, agent)
        for view in ("overview", "services", "services/s7"):
            delay(browser, agent, view)
        cost_of_tabs(browser, agent)


if __name__ == "__main__":
    main()
