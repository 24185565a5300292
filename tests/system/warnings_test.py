#!/usr/bin/python3
"""Input that Roster accepts, but that does not do what was probably meant, gets a warning."""

import os
import pathlib
import select
import subprocess
import tempfile
import unittest

import cases
import needs
from roster import BINARY, Agent, wait_until

CONFIG = """
data_dir = "{folder}/data"
http.listen = ["127.0.0.1:0"]
dns.listen = ["127.0.0.1:0"]
coord.listen = ["127.0.0.1:0"]
"""
NOBODY = 65534
# A valid value, and invalid ones.
SETTINGS = {"dns-floor": ("60%", "0.6", "101", ""), "dns-priority": ("0", "high", "32768"), "dns-none-healthy": ("none", "true"),
            "dns-ttl": ("30s", "30", "169h"), "dns-addresses": ("0", "-1", "1001"), "dns-alpn": ("h2, h3", "h2,", "x" * 255),
            "dns-scheme": ("WSS", "tcp", "a://", "x" * 63), "check-listener": ("false", "no", "False")}


class WithAgent(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="roster-test-")))
        self.config = self.folder / "roster.toml"
        self.configure("")
        self.agent = self.enterContext(Agent(config=self.config, data_dir=self.folder / "data"))
        self.env = {"ROSTER_HTTP_ADDR": f"127.0.0.1:{self.agent.http_port}", "PATH": os.defpath}

    def configure(self, text):
        self.config.write_text(CONFIG.format(folder=self.folder) + text)

    def roster(self, *words, code=0, user=None, **env):
        done = subprocess.run([BINARY, *words], env=self.env | env, capture_output=True, text=True, timeout=60, user=user)
        self.assertEqual(done.returncode, code, done.stderr)
        return done


class Metadata(WithAgent):
    def warning(self, path, body):
        return self.agent.put(path, body).headers.get("X-Roster-Warning", "")

    def noticed(self):
        notices = self.agent.get("/v1/roster/overview").json()["Notices"]
        return {line["Name"] for line in notices if line["Problem"] == "metadata_ignored"}

    def test_both_routes_name_each_invalid_setting_and_store_it(self):
        for key, (valid, *invalid) in SETTINGS.items():
            for value in (valid, *invalid):
                with self.subTest(key=key, value=value):
                    service = {"Meta": {key: value, "version": "0.6"}}
                    own = self.warning("/v1/agent/service/register", {"Name": "web", **service})
                    external = self.warning("/v1/catalog/register", {"Node": "far", "Address": "127.0.0.9", "Service": {"Service": "db", **service}})

                    for warning in (own, external):
                        self.assertRegex(warning, "^$" if value == valid else key)
                    self.assertEqual(self.agent.get("/v1/agent/service/web").json()["Meta"], service["Meta"])

    def test_a_key_with_one_mistake_is_named_unless_the_setting_is_there_too(self):
        for meta, warning in (({"dns_floor": "60"}, "dns_floor.*dns-floor"), ({"DNS-TTL": "5s"}, "DNS-TTL.*dns-ttl"),
                              ({"dns-priorty": "1"}, "dns-priorty.*dns-priority"), ({"dns_floor": "6", "dns-floor": "60"}, "^$"),
                              ({"dns-tls": "on", "dns-name": "a", "dns-address": "b"}, "^$")):
            with self.subTest(meta=meta):
                self.assertRegex(self.warning("/v1/agent/service/register", {"Name": "web", "Meta": meta}), warning)
                self.assertEqual(self.agent.get("/v1/agent/service/web").json()["Meta"], meta)

    def test_a_node_is_told_of_a_switch_that_is_not_read(self):
        for key in ("external-node", "external-probe"):
            for value, warning in (("yes", key), ("false", "^$")):
                self.assertRegex(self.warning("/v1/catalog/register", {"Node": "far", "Address": "127.0.0.9", "NodeMeta": {key: value}}), warning)

    def test_commands_print_all_warnings_without_the_values(self):
        flags = ("--name", "my_web", "--meta", "dns-floor=HUSH", "--meta", "dns-ttl=HUSH")
        for words in (("register", *flags), ("register", *flags, "--node", "far", "--address", "127.0.0.9"), ("run", *flags, "--id", "b", "--", "true")):
            said = self.roster(*words).stderr
            self.assertRegex(said, "warning: .*dns-floor.*dns-ttl")
            self.assertNotIn("HUSH", said)

    def test_validate_and_reload_name_a_setting_in_a_file(self):
        service = '[[service]]\nname = "{}"\nmeta = {{ dns-floor = "0.6" }}\n'
        self.configure(service.format("web"))
        self.assertRegex(self.roster("validate", self.config).stderr, 'warning: .*"web".*dns-floor')
        (self.folder / "services.d").mkdir()
        (self.folder / "services.d/db.toml").write_text(service.format("db"))

        for words in (("validate", self.config), ("reload",)):
            said = self.roster(*words).stderr
            self.assertEqual([said.count(text) for text in ('"web"', '"db"', "dns-floor")], [1, 1, 2], said)

    def test_status_has_a_notice_until_the_last_instance_is_corrected(self):
        def register(name, floor):
            self.agent.put("/v1/agent/service/register", {"Name": "web", "ID": name, "Meta": {"dns-floor": floor}})

        register("a", "0.6")
        register("b", "0.6")
        self.agent.put("/v1/catalog/register", {"Node": "far", "Address": "127.0.0.9", "Service": {"Service": "db", "Meta": {"check-listener": "no"}}})
        wait_until("both services have a notice", lambda: self.noticed() == {"web", "db"})
        self.assertEqual(self.roster("status").stdout.count("dns-floor"), 1)

        register("a", "60")
        self.agent.put("/v1/catalog/deregister", {"Node": "far"})
        wait_until("one service has a notice", lambda: self.noticed() == {"web"})
        register("b", "60")
        wait_until("there is no notice", lambda: not self.noticed())


class Keys(WithAgent):
    def watch(self, key):
        """Returns what the command has said on standard error before its first line."""
        with subprocess.Popen([BINARY, "watch", f"--key={key}"], env=self.env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as watch:
            has_line = select.select([watch.stdout], [], [], 30)[0]
            watch.kill()
            self.assertTrue(has_line)
            return watch.stderr.read()

    def test_watch_warns_of_a_leading_slash_unless_there_are_such_keys(self):
        self.agent.put("/v1/kv/app/color", "blue")
        for key in ("/app/", "/app/color", "/later", "/"):
            self.assertRegex(self.watch(key), "warning: .*slash", key)

        self.roster("kv", "put", "/app/color", "red")
        self.assertEqual([self.watch(key) for key in ("/app/", "/app/color", "app/", "later")], [""] * 4)

    def test_export_says_that_it_leaves_the_slash_out(self):
        self.roster("kv", "put", "/app/color", "red")

        self.assertRegex(self.roster("kv", "export", "/app/").stderr, "warning: .*slash")
        self.assertIn('"/app/color"', self.roster("kv", "export", "//app/").stdout)

    def test_other_commands_warn_too_and_use_the_key_as_it_is(self):
        self.assertIn("slash", self.roster("run", "--env", "A=/a", "--", "true", code=4).stderr)
        for words in (("kv", "list", "/a"), ("kv", "edit", "/a"), ("run", "--key", "/b", "--", "true"), ("kv", "put", "/a", "1")):
            self.assertRegex(self.roster(*words, EDITOR="true").stderr, "warning: .*slash", words)

        self.assertEqual([self.roster("kv", "put", key, "2").stderr for key in ("/a", "c")], ["", ""])
        self.assertEqual(self.roster("kv", "list").stdout, "/a\nc\n")


class TokenFiles(WithAgent):
    def expect_registered_run(self, variable, path, user=None):
        done = self.roster("run", "--name", "web", "--", BINARY, "services", user=user, **{variable: str(path)})

        self.assertRegex(done.stdout, r"(?m)^web\b")
        self.assertRegex(done.stderr, rf"^(.*warning: .*{variable}.*\n){{2}}$")  # once for each of the two commands
        self.assertNotIn("HUSH", done.stderr)

    @needs.root
    def test_a_file_of_another_user_is_skipped(self):
        file = self.folder / "HUSH"
        file.touch(0o600)
        self.folder.chmod(0o755)
        for variable in ("CONSUL_HTTP_TOKEN_FILE", "ROSTER_HTTP_TOKEN_FILE"):
            self.expect_registered_run(variable, file, NOBODY)

    def test_any_other_fault_is_skipped_only_in_consuls_file(self):
        for path in (self.folder / "HUSH", self.folder, "/dev/null", "/dev/zero"):
            self.expect_registered_run("CONSUL_HTTP_TOKEN_FILE", path)
            self.roster("services", code=1, ROSTER_HTTP_TOKEN_FILE=str(path))


class Reload(WithAgent):
    def test_literal_braces_get_a_warning_and_reach_the_program(self):
        braces = "jsonpath={range .items[*]}{.name}{end}"
        self.configure(f'[[command]]\nname = "pods"\nrun = ["/bin/echo", "{braces}"]\n')

        for words in (("validate", self.config), ("reload",)):
            self.assertRegex(self.roster(*words).stderr, r"warning: .*pods.*\{end\}")
        wait_until("the host offers the command", lambda: braces in subprocess.run(
            [BINARY, "jobs", "run", "pods", "--on", "all"], env=self.env, capture_output=True, text=True, timeout=60).stdout)

    def test_it_names_other_braces_and_a_long_wait(self):
        (self.folder / "template").write_text("")
        self.configure(f'[[sink]]\nname = "edge"\nkind = "template"\nservices = ["w*"]\ntemplate = "{self.folder}/template"\n'
                       f'into = "{self.folder}/out"\nvalidate = ["/bin/true", "{{file}}"]\nwait_max = "1m"\n')

        self.assertRegex(self.roster("reload").stderr, r"warning: .*wait_max.*\{candidate\}")

    def test_the_log_has_the_warnings_that_do_not_fit_into_the_reply(self):
        self.configure("".join(f'[[command]]\nname = "c{i}"\nrun = ["/bin/echo", "{{end}}"]\n' for i in range(200)))

        self.assertLess(len(self.roster("reload").stderr), 4000)
        wait_until("the log has all", lambda: self.agent.log().count("has {end}") == 200)


if __name__ == "__main__":
    cases.main()
