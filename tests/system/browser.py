"""A headless Chromium, driven through chromedriver with the W3C WebDriver protocol."""

import base64
import contextlib
import http.client
import json
import os
import shutil
import signal
import subprocess
import tempfile

import needs
from roster import PATIENCE, free_port, wait_until

ENTER, TAB, ESCAPE, ARROW_UP, ARROW_DOWN = "\ue007", "\ue004", "\ue00c", "\ue013", "\ue015"
ELEMENT = "element-6066-11e4-a52e-4f735466cecf"

# The browser does not look for updates, and reaches loopback only.
FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
         "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage", "--no-proxy-server", "--window-size=1400,1000"]
RESOLVER = "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.*, EXCLUDE *localhost"


class BrowserError(Exception):
    pass


class Browser:
    """Use this as a context manager, which ends the browser and its driver."""

    def __init__(self, also_reaches=""):
        self.resolver = f"{RESOLVER}, EXCLUDE {also_reaches}" if also_reaches else RESOLVER

    def __enter__(self):
        needs.packages("chromium", "chromium-driver")
        chromium, driver = shutil.which("chromium"), shutil.which("chromedriver")
        self.port, self.session = free_port(), ""
        self.profile = tempfile.mkdtemp(prefix="roster-browser-")
        self.driver = subprocess.Popen([driver, f"--port={self.port}"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                                       env={**os.environ, "HOME": self.profile, "TMPDIR": self.profile}, start_new_session=True)
        flags = [*FLAGS, self.resolver, f"--user-data-dir={self.profile}/data", *(["--no-sandbox"] if os.geteuid() == 0 else [])]
        wanted = {"acceptInsecureCerts": True, "goog:loggingPrefs": {"browser": "ALL"},
                  "timeouts": {"script": int(30_000 * PATIENCE)}, "goog:chromeOptions": {"binary": chromium, "args": flags}}
        try:
            wait_until("chromedriver listens", self.is_ready, 30, every=0.05)
            self.session = "/session/" + self.call("POST", "/session", {"capabilities": {"alwaysMatch": wanted}})["sessionId"]
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        if self.session:
            with contextlib.suppress(OSError, BrowserError):
                self.call("DELETE", "")
        os.killpg(self.driver.pid, signal.SIGKILL)
        self.driver.wait()
        shutil.rmtree(self.profile, ignore_errors=True)

    def is_ready(self):
        with contextlib.suppress(OSError):
            return self.call("GET", "/status")["ready"]
        return False

    def call(self, method, path, body=None):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=60 * PATIENCE)) as connection:
            connection.request(method, self.session + path, json.dumps(body or {}) if method == "POST" else None)
            reply = connection.getresponse()
            value = json.loads(reply.read())["value"]
        if reply.status != 200:
            raise BrowserError(value["message"])
        return value

    def devtools(self, command, **parameters):
        return self.call("POST", "/goog/cdp/execute", {"cmd": command, "params": parameters})

    def open(self, url):
        """Returns when the old view is gone. If only the fragment changes, the page paints the new one in its next frame."""
        self.call("POST", "/url", {"url": url})
        self.run("return document.hidden || new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))")

    def run(self, script, *arguments):
        """Runs the body of a function in the page. If it returns a promise, waits for its value."""
        return self.call("POST", "/execute/sync", {"script": script, "args": arguments})

    def texts(self, selector):
        return self.run("return [...document.querySelectorAll(arguments[0])].map(one => one.textContent.trim())", selector)

    def text(self, selector="main"):
        return "\n".join(self.texts(selector))

    def wait_for(self, what, condition, seconds=15.0):
        try:
            return wait_until(what, condition, seconds, every=0.1)
        except AssertionError as error:
            raise AssertionError(f"{error}\nThe page shows: {self.run('return document.body.innerText')[:3000]!r}\nIts console: {self.console()}") from None

    def wait_text(self, selector, wanted, seconds=15.0):
        self.wait_for(f"{selector} has {wanted!r}", lambda: wanted in self.text(selector), seconds)

    def wait_texts(self, selector, wanted):
        self.wait_for(f"{selector} is {wanted!r}", lambda: self.texts(selector) == wanted)

    def find(self, selector, text=""):
        """Waits for the first such element that contains the text, and returns its path in the protocol."""
        script = "return [...document.querySelectorAll(arguments[0])].find(one => one.textContent.includes(arguments[1]))"
        return "/element/" + self.wait_for(f"there is {selector} {text!r}", lambda: self.run(script, selector, text))[ELEMENT]

    def click(self, selector, text=""):
        self.call("POST", self.find(selector, text) + "/click")

    def type(self, selector, text):
        self.call("POST", self.find(selector) + "/value", {"text": text})

    def press(self, keys):
        """Presses keys, wherever the focus is."""
        actions = [{"type": kind, "value": key} for key in keys for kind in ("keyDown", "keyUp")]
        self.call("POST", "/actions", {"actions": [{"type": "key", "id": "keyboard", "actions": actions}]})

    def new_tab(self, kind="tab"):
        """Opens a tab or a window and goes there. Returns its handle."""
        handle = self.call("POST", "/window/new", {"type": kind})["handle"]
        self.go_to_tab(handle)
        return handle

    def go_to_tab(self, handle):
        self.call("POST", "/window", {"handle": handle})

    def start_afresh(self):
        """Replaces all tabs with an empty one."""
        old = self.call("GET", "/window/handles")
        fresh = self.new_tab()
        for handle in old:
            self.go_to_tab(handle)
            self.call("DELETE", "/window")
        self.go_to_tab(fresh)
        self.console()

    def console(self):
        """Returns the warnings and errors since the last call."""
        return [entry["message"] for entry in self.call("POST", "/se/log", {"type": "browser"}) if entry["level"] in ("WARNING", "SEVERE")]

    def emulate(self, width=1400, height=900, scheme="light", scale=1):
        self.devtools("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=scale, mobile=False)
        self.devtools("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def picture(self):
        return base64.b64decode(self.call("GET", "/screenshot"))
