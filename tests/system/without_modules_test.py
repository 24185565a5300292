#!/usr/bin/python3
"""A program that was built without modules names the module that a key, a variable, a command or a route needs."""

import os
import pathlib
import subprocess
import tempfile
import unittest

import cases
from roster import BINARY, ROOT, Agent, wait_until


class WithoutModules(unittest.TestCase):
    def roster(self, *words, **variables):
        return subprocess.run([BINARY, *words], env={**os.environ, **variables}, capture_output=True, text=True, timeout=60)

    def validate(self, text, **variables):
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "roster.toml"
        file.write_text(text)
        return self.roster("validate", file, **variables)

    def test_the_configuration_of_the_packages_is_valid(self):
        self.assertEqual(self.validate((ROOT / "packaging/roster.toml").read_text()).returncode, 0)
        self.assertEqual(self.validate("[http]\npage = false").returncode, 0)

    def test_a_key_or_variable_of_a_module_is_an_error(self):
        for module, text, variables in [
                ("containers", "[containers]\nsocket = '/run/none.sock'", {}),
                ("kubernetes", "[kubernetes]\nservice_account = true", {}),
                ("kubernetes", "", {"ROSTER_KUBERNETES_NAME": "east"}),
                ("xds", "[xds]\nlisten = []", {}),
                ("consul_move", "[consul]\nurl = 'http://127.0.0.1:1'", {}),
                ("fleet", "[[command]]\nname = 'a'\nrun = ['/bin/true']", {}),
                ("fleet", "[[files]]\nset = 'a'", {}),
                ("fleet", "[repair]\nobserve = true", {}),
                ("fleet", "[[service]]\nname = 'a'\nunit = 'a.service'\nrepair = 'restart'", {}),
                ("page", "[http]\npage = true", {})]:
            with self.subTest(text=text, variables=variables):
                ran = self.validate(text, **variables)
                self.assertEqual(ran.returncode, 1)
                self.assertRegex(ran.stderr, rf"\A.*module {module}\b.*\n\Z")

    def test_a_command_of_a_module_is_refused(self):
        for module, commands in {"consul_move": "import export bridge", "fleet": "barrier elect files id jobs lock locks queue share"}.items():
            for command in commands.split():
                ran = self.roster(command, "--help")
                self.assertEqual(ran.returncode, 2, command)
                self.assertIn(f"module {module}", ran.stderr)

    def test_nothing_leads_to_the_missing_page(self) -> None:
        self.assertNotIn("/ui/", self.roster().stderr)
        with Agent("--dev") as agent:
            wait_until("it greets", lambda: "roster register" in agent.log())
            self.assertNotIn("/ui/", agent.log())

    def test_a_route_of_a_module_is_refused(self):
        with Agent() as agent:
            for module, paths in {"consul_move": "/v1/roster/copied/0", "page": "/ui /ui/main.js /v1/roster/page/hosts",
                                  "fleet": "/v1/roster/jobs /v1/roster/locks/a"}.items():
                for path in paths.split():
                    reply = agent.get(path)
                    self.assertEqual(reply.status, 501, path)
                    self.assertIn(f"module {module}", reply.body.decode())
            self.assertEqual(agent.get("/").status, 200)


if __name__ == "__main__":
    cases.main()
