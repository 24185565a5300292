#!/usr/bin/python3
"""The web page and the API from another host: only over TLS, with a token that stays in its tab, and within that token's rights.

Also through nginx on the agent's host.
"""

import json
import pathlib
import ssl
import subprocess
import unittest
import urllib.request

import cases
import private_host
from browser import ENTER, Browser
from roster import BINARY, Agent, wait_until

HOST = "10.78.0.2"  # in a namespace of its own
THERE = ["ip", "netns", "exec", "there"]
FOLDER = pathlib.Path("/run/page")
URL = f"https://{HOST}:8501/ui/"
CONFIG = f"""node = "host1"
data_dir = "{FOLDER}/data"
[http]
listen = ["0.0.0.0:8500"]
tls_listen = ["{HOST}:8501"]
tls_certificate = "{FOLDER}/http.crt"
tls_key = "{FOLDER}/http.key"
"""
NGINX = f"""
daemon off;
master_process off;
user root;
pid {FOLDER}/nginx.pid;
events {{}}
http {{
    access_log off;
    {" ".join(f"{kind}_temp_path {FOLDER}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))}
    server {{ listen {HOST}:80; location /roster/ {{ proxy_pass http://127.0.0.1:8500/; }} }}
}}
"""


def run(*command):
    return subprocess.run(command, check=True, capture_output=True, text=True, timeout=60).stdout


def make_certificate():
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "90", "-subj", "/CN=host1",
        "-addext", f"subjectAltName=IP:{HOST}", "-keyout", FOLDER / "http.key", "-out", FOLDER / "http.crt")


def as_root(method, path, body=None):
    """Sends a request on the agent's own host."""
    text = run(*THERE, "curl", "-sf", "--noproxy", "*", "-X", method, "-d", json.dumps(body) if body else "", f"http://127.0.0.1:8500/v1/{path}")
    return text and json.loads(text)


def make_token(name, rules):
    as_root("PUT", "acl/policy", {"Name": name, "Rules": rules})
    return as_root("PUT", "acl/token", {"Policies": [{"Name": name}]})


class FromAnotherHost(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # Chromium fails its requests when a link or an address changes. An IPv6 address would come seconds late.
        for command in ("ip link add here type veth peer name there", "ip link set here addrgenmode none",
                        "ip addr add 10.78.0.1/24 dev here", "ip link set here up",
                        "mkdir -p /run/netns", "ip netns add there", "ip link set there netns there",
                        f"ip -n there addr add {HOST}/24 dev there", "ip -n there link set there up", "ip -n there link set lo up"):
            run(*command.split())
        wait_until("the link is up", lambda: "state UP" in run("ip", "link", "show", "here"))
        private_host.write_file(FOLDER / "roster.toml", CONFIG)
        make_certificate()
        cls.enterClassContext(Agent(config=FOLDER / "roster.toml", prefix=THERE))
        for name in ("web", "secret"):
            as_root("PUT", "agent/service/register", {"Name": name})
            as_root("PUT", f"kv/{name}", "value")
        as_root("PUT", "acl/bootstrap")
        cls.browser = cls.enterClassContext(Browser(also_reaches=HOST))

    def setUp(self):
        self.browser.start_afresh()

    def sign_in(self, token, view):
        self.browser.open(f"{URL}#/{view}")
        self.browser.click("main button", "Use a token")
        self.browser.press(token["SecretID"] + ENTER)

    def test_without_tls_there_is_no_page(self):
        self.browser.open(f"http://{HOST}:8500/")

        self.assertIn("http.tls_listen", self.browser.text("body"))
        self.assertEqual(self.browser.texts("script"), [])

    def test_a_token_shows_what_it_may_read_stays_in_its_tab_and_can_be_withdrawn(self):
        browser = self.browser
        token = make_token("reader", 'service "web" { policy = "read" } node_prefix "" { policy = "read" } key "web" { policy = "read" }')
        self.sign_in(token, "services")

        for view, names in {"services": ["web"], "hosts/host1": ["web"], "keys": ["web"], "search?q=e": ["web"] * 3}.items():
            browser.open(f"{URL}#/{view}")
            browser.wait_texts("tbody th", names)
            self.assertNotIn("secret", browser.text("body"))
        browser.click("td .drain")
        self.assertEqual(browser.texts("dialog .primary"), [])
        browser.call("POST", "/refresh")
        browser.find("tbody th")
        elsewhere = browser.run("return [location.href, document.cookie, JSON.stringify(localStorage), document.body.outerHTML,"
                                "...performance.getEntries().map(one => one.name)].join()")
        self.assertNotIn(token["SecretID"], elsewhere)

        own = browser.call("GET", "/window")
        browser.new_tab()
        browser.open(URL)
        browser.wait_text("#alarm", "Permission denied")
        browser.go_to_tab(own)
        browser.wait_text("#source", "Live")
        as_root("DELETE", f"acl/token/{token['AccessorID']}")

        browser.wait_text("#alarm", "ACL not found")
        self.assertEqual(browser.texts("tbody th, .verdict.well"), [])

    def test_a_token_with_the_right_drains(self):
        self.sign_in(make_token("deployer", 'service "web" { policy = "write" } node_prefix "" { policy = "read" }'), "services/web")

        self.browser.click("td .drain")
        self.browser.press("release" + ENTER)

        self.browser.wait_text("td .status", "drained")
        as_root("DELETE", "roster/drain/web")

    def test_a_token_edits_only_the_keys_that_it_may_write(self):
        token = make_token("editor", 'key_prefix "" { policy = "read" } key "web" { policy = "write" } service_prefix "" { policy = "read" }')
        self.sign_in(token, "key/secret")
        self.browser.wait_text("pre.value", "value")
        self.assertEqual(self.browser.texts(".edit"), [])
        self.browser.open(f"{URL}#/key/web")
        self.browser.wait_texts("h1", ["web"])

        self.browser.click(".edit")
        self.browser.type("textarea", " and more")
        self.browser.click("dialog .primary")

        self.browser.wait_text("pre.value", " and more")
        self.browser.click(".edit")
        self.browser.type("textarea", ", too late")
        as_root("PUT", f"acl/policy/{token['Policies'][0]['ID']}",
                {"Name": "editor", "Rules": 'key_prefix "" { policy = "read" } service_prefix "" { policy = "read" }'})
        self.browser.click("dialog .primary")
        self.browser.wait_text("dialog [role=alert]", "Permission denied")
        self.assertIn("too late", self.browser.run("return document.querySelector('textarea').value"))

    def test_a_missing_right_is_not_shown_as_an_empty_list(self):
        token = make_token("hosts", 'node_prefix "" { policy = "read" }')
        self.sign_in(token, "hosts")
        self.browser.wait_text("tbody th", "host1")

        denied, partial = "Permission denied", "nothing here that you are allowed to read"
        for view, text in {"jobs": denied, "changes/web": partial, "files": denied, "search?q=web": partial, "services": denied,
                           "overview": "no service that you may read", "keys": denied}.items():
            with self.subTest(view):
                self.browser.open(f"{URL}#/{view}")
                self.browser.wait_text("main", text)

        def roster(words, secret=token["SecretID"]):
            return subprocess.run([*THERE, "env", f"ROSTER_HTTP_TOKEN={secret}", BINARY, *words.split()],
                                  capture_output=True, text=True, timeout=60, check=False)

        for words in "jobs", "jobs commands", "files", "services":
            with self.subTest(words):
                done = roster(words)
                self.assertEqual((done.returncode, done.stdout), (1, ""))
                self.assertIn(denied, done.stderr)
        for words in "kv list", "journal", "status":
            with self.subTest(words):
                self.assertIn("only what you are allowed to read", roster(words).stderr)
        self.assertRegex(roster("services", "wrong").stderr, "(?s)ROSTER_HTTP_TOKEN.*mistyped")

    def test_the_page_follows_changes_and_drains_behind_plain_nginx(self):
        private_host.write_file(FOLDER / "nginx.conf", NGINX)
        with private_host.Daemon(*THERE, "nginx", "-e", "stderr", "-c", FOLDER / "nginx.conf") as nginx:
            nginx.wait_for(lambda: f"{HOST}:80 " in run(*THERE, "ss", "-ltn"))
            self.browser.open(f"http://{HOST}/roster/ui#/services/web")
            self.browser.wait_text("#source", "Live")

            self.browser.click("td .drain")
            self.browser.press("release" + ENTER)

            self.browser.wait_text("td .status", "drained")
            as_root("DELETE", "roster/drain/web")
            self.browser.wait_text("td .status", "passing")

    def test_other_clients_verify_the_certificate_also_after_it_is_renewed(self):
        def scrape():
            context = ssl.create_default_context(cafile=FOLDER / "http.crt")
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
            try:
                with opener.open(f"https://{HOST}:8501/metrics", timeout=30) as reply:
                    return reply.read().decode()
            except urllib.error.URLError:
                return ""

        self.assertIn("roster_http_tls_reloads_total 0", scrape())
        make_certificate()
        wait_until("the new one is in use", lambda: "roster_http_tls_reloads_total 1" in scrape(), every=0.2)

    def test_validate_names_a_key_that_is_missing(self):
        private_host.write_file(FOLDER / "wrong/roster.toml", CONFIG.replace("http.key", "missing.key"))

        result = private_host.roster("validate", FOLDER / "wrong/roster.toml")

        self.assertNotEqual(result.returncode, 0)
        self.assertIn(f"{FOLDER}/missing.key", result.stderr)


if __name__ == "__main__":
    private_host.enter("chromium", "chromium-driver", "nginx-light")
    cases.main()
