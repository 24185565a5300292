#!/usr/bin/python3
"""The web page with bad input, in a real Chromium: hostile names, foreign pages, huge replies, and large clusters."""

import contextlib
import http.server
import os
import subprocess
import threading
import unittest
import urllib.parse

import cases
from browser import ENTER, ESCAPE, Browser
from kazoo.client import KazooClient
from roster import BINARY, Agent, free_network, wait_until
from shop import put, register, report

NAMES = "main tbody th[scope=row]"
MARKUP = "<img src=x onerror=alert(1)><b id=planted>"
HOSTILE = f"{MARKUP}/../%2e%zz?a=1&b#c'\"$(x)\u202egpj.exe"
SHOWN = HOSTILE.replace("\u202e", "\\u202e")


def setUpModule():
    global browser
    browser = unittest.enterModuleContext(Browser())


@contextlib.contextmanager
def web_server(answer):
    """Serves `answer(path)`, which returns a content type and the pieces of a body. Yields the port."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            kind, pieces = answer(self.path)
            self.send_response(200)
            self.send_header("Content-Type", kind)
            self.end_headers()
            with contextlib.suppress(OSError):
                for piece in pieces:
                    self.wfile.write(piece)

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()


class BadInput(unittest.TestCase):
    def setUp(self):
        self.agent = self.enterContext(Agent("--node", "host1", session_timeout="30s"))
        self.url = f"http://127.0.0.1:{self.agent.http_port}/ui/"
        browser.start_afresh()

    def expect_only_text(self):
        self.assertEqual(browser.texts("#planted, main img, dialog img"), [])
        self.assertNotRegex(browser.text("body") + browser.run("return document.title"), "[\u202e\x1b\x07]")
        self.assertEqual(browser.console(), [])

    def drains(self):
        return {id: check["Notes"] for id, check in self.agent.get("/v1/agent/checks").json().items() if id.startswith("_")}

    def test_names_tags_outputs_and_reasons_stay_text_and_their_links_work(self):
        register(self.agent, HOSTILE, HOSTILE, "critical", f"{HOSTILE}\x1b[31m\x07", Tags=[HOSTILE], Meta={"version": HOSTILE})
        browser.open(self.url)
        browser.wait_text(".board .why", f"{SHOWN}\\u001b[31m\\u0007")
        self.expect_only_text()

        browser.click(f"{NAMES} a")
        browser.wait_texts("h1", [SHOWN])
        browser.click(".opener")
        browser.wait_text(".details .tag", SHOWN)
        browser.call("POST", "/refresh")
        browser.wait_text(".details pre", SHOWN)
        browser.click("td .drain")
        browser.devtools("Input.insertText", text=HOSTILE)
        self.expect_only_text()
        browser.press(ENTER)

        browser.wait_text("td .status", "drained")
        self.assertEqual(list(self.drains().values()), [HOSTILE])
        browser.click("td .drain")
        subprocess.run(["bash", "-c", f'roster() {{ "$0" "$@"; }}; {browser.text("dialog code")}', BINARY], check=True, capture_output=True,
                       timeout=60, env={**os.environ, "LC_ALL": "C.UTF-8", "ROSTER_HTTP_ADDR": f"127.0.0.1:{self.agent.http_port}"})
        self.assertEqual(self.drains(), {})
        browser.press(ESCAPE)
        for view in ("services", "hosts/host1", "changes", "search?q=" + urllib.parse.quote(MARKUP)):
            browser.open(f"{self.url}#/{view}")
            browser.wait_text("main", SHOWN)
            self.expect_only_text()

    def test_every_key_is_reached_by_its_links(self):
        for key in ("..", "../../agent/self", "a//b", "100%", HOSTILE):
            put(self.agent, "/v1/kv/" + urllib.parse.quote(key, safe=""), f"{MARKUP} in {key}".encode())
            browser.open(f"{self.url}#/keys")
            *folders, last = key.replace("\u202e", "\\u202e").split("/")
            path = ""
            for name in [*(f"{folder}/" for folder in folders), last]:
                browser.wait_texts("h1", [path or "Keys"])  # The view before it may have a link of the same name.
                browser.wait_for(f"there is a link {name}", lambda name=name: browser.run(
                    f"const link = [...document.querySelectorAll('{NAMES} a')].find(one => one.textContent === arguments[0]);"
                    "link?.click(); return Boolean(link)", name))
                path += name
            browser.wait_text("pre", f"{MARKUP} in {key}".replace("\u202e", "\\u202e"))
            self.expect_only_text()

    def test_an_instance_named_like_a_folder_does_not_drain_its_host(self):
        register(self.agent, "web", ".")
        browser.open(f"{self.url}#/services/web")
        browser.click("td .drain")

        browser.press("why" + ENTER)

        self.assertEqual((browser.texts("dialog .primary"), browser.text("dialog code")), ([], "roster drain . --node host1 --reason why"))
        self.assertEqual(self.drains(), {})

    def test_malformed_addresses_show_a_view(self):
        for address, heading in {"#/services/%zz": "%zz", "#/constructor": "There is no such view", "#/hosts/..": "..",
                                 "#/changes?minutes=__proto__&offset=-5": "Changes", "#/services?offset=1e99": "Services"}.items():
            browser.open(self.url + address)
            browser.wait_texts("h1", [heading])
            browser.wait_texts(".reading", [])
            self.expect_only_text()

    def test_the_browser_refuses_markup_from_strings(self):
        browser.open(self.url)

        refused = browser.run("try { document.body.innerHTML = '<b>'; } catch (error) { return error.name; }")

        self.assertEqual(refused, "TypeError")

    def test_a_foreign_page_can_neither_frame_it_nor_read_nor_drain(self):
        with web_server(lambda _: ("text/html", [f'<iframe src="{self.url}"></iframe>'.encode()])) as port:
            browser.open(f"http://localhost:{port}/")
            read = browser.run("""
                await fetch(arguments[0] + 'drain?node=host1', {method: 'POST', mode: 'no-cors'});
                return fetch(arguments[0] + 'page/services').then(() => true, () => false)""", self.url.replace("ui/", "v1/roster/"))

            self.assertFalse(read)
            self.assertEqual(self.drains(), {})
            self.assertIn('roster_http_refused_total{reason="origin"} 1', self.agent.get("/metrics").body.decode())
            self.assertIn("frame-ancestors", "".join(browser.console()))

    def test_replies_of_50_megabytes_and_nonsense_end_in_a_message(self):
        overview = b"event: overview\ndata: " + self.agent.get("/v1/roster/overview").body + b"\n\n"
        flood = [b"x" * 1_000_000] * 50
        bodies, over = {}, threading.Event()

        def stream():
            yield overview
            over.wait()

        def answer(path):
            if body := bodies.get(path.removeprefix("/v1/roster/")):
                return "application/json", body
            if path.endswith("/events"):
                return "text/event-stream", stream()
            reply = self.agent.get(path)
            return reply.headers["Content-Type"], [reply.body]

        with web_server(answer) as port:
            self.addCleanup(over.set)
            bodies.update({"locks": flood, "page/hosts": [b"<html>"], "page/keys": [b'{"Total": 1, "Rows": 7}']})
            for view, words in {"locks": "exceeds 8 MiB", "hosts": "not from a Roster agent", "keys": "not as expected"}.items():
                browser.open(f"http://127.0.0.1:{port}/ui/#/{view}")
                browser.wait_text("main .note", words)
            bodies["events"] = flood
            browser.call("POST", "/refresh")
            browser.wait_text("#alarm", "exceeds 8 MiB")
            browser.start_afresh()

    def test_five_thousand_instances_come_in_pages_and_a_change_reaches_the_page(self):
        network = free_network()
        client = KazooClient(self.agent.coord)
        client.start(60)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        for service in range(5):
            client.create(f"/services/s{service}", " ".join(f"{network}.1:{1000 + port}" for port in range(1000)).encode(), makepath=True)
        register(self.agent, "s4", "last")
        wait_until("all are there", lambda: self.agent.get("/v1/roster/page/instances").json()["Total"] == 5001, every=0.2)

        browser.open(f"{self.url}#/instances")
        browser.wait_text(".pager", "1 to 200 of 5,001")
        browser.click(".pager a", "Next")
        browser.wait_texts("tbody tr:first-child th", [f"s0:{network}.1:1200"])
        self.assertEqual(len(browser.texts(NAMES)), 200)
        browser.open(f"{self.url}#/services/s4")
        browser.wait_text(".title", "1,001 of 1,001")
        report(self.agent, "last", "critical")

        browser.wait_texts("tbody tr:first-child th", ["last"])
        self.assertEqual(browser.console(), [])


if __name__ == "__main__":
    cases.main()
