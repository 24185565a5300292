#!/usr/bin/python3
"""`roster kv export` and `import`, judged by Consul's own commands."""

import base64
import json
import os
import pathlib
import subprocess
import tempfile
import unittest

import cases
from real_consul import Consul
from roster import BINARY, IS_SANITIZED, PATIENCE, Agent


def entry(key: str, value: bytes = b"", flags: int = 0) -> dict[str, object]:
    return {"key": key, "flags": flags, "value": base64.b64encode(value).decode()}


KEYS = [entry("app/", flags=2**64 - 1), entry("app/all bytes", bytes(range(256)), 42), entry('app/größe ?%"}', b"1"),
        entry("big/1", b"1" * 512 * 1024), entry("big/2", b"2" * 512 * 1024), entry("other", b"line\n")]


class KvExport(unittest.TestCase):
    def setUp(self) -> None:
        self.agent = self.enterContext(Agent())
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def kv(self, *words: str, stdin: object = "", code: int = 0, **env: str) -> subprocess.CompletedProcess[str]:
        done = subprocess.run([BINARY, "kv", *words, "--http-addr", str(self.agent.http_port)], capture_output=True, text=True, env=os.environ | env,
                              input=stdin if isinstance(stdin, str) else json.dumps(stdin), timeout=300 * PATIENCE, check=False)
        self.assertEqual(done.returncode, code, done.stdout[-2000:] + done.stderr)
        return done

    def export(self, *words: str) -> object:
        return json.loads(self.kv("export", *words).stdout)

    def test_consuls_export_is_imported_and_exported_byte_for_byte(self) -> None:
        with Consul() as consul:
            self.assertEqual(self.kv("export").stdout.encode(), consul.run("kv", "export"))
            consul.run("kv", "import", "-", stdin=json.dumps(KEYS).encode())
            (self.folder / "keys.json").write_bytes(consul.run("kv", "export"))

            self.assertEqual(self.kv("import", f"@{self.folder}/keys.json").stdout, "keys: 6 copied\n")

            for prefix in ("", "/", "app/", "nothing"):
                self.assertEqual(self.kv("export", prefix).stdout.encode(), consul.run("kv", "export", prefix), prefix)

    def test_consul_imports_our_export(self) -> None:
        self.kv("import", "-", stdin=KEYS)
        with Consul() as consul:
            consul.run("kv", "import", "-", stdin=self.kv("export").stdout.encode())

            self.assertEqual(json.loads(consul.run("kv", "export")), KEYS)

    def test_an_import_writes_only_what_differs_and_deletes_nothing(self) -> None:
        self.kv("import", "-", stdin=[entry("a", b"1"), entry("b", b"1"), entry("c", b"1"), entry("d", b"1")])
        index = self.agent.get("/v1/kv/a").index

        done = self.kv("import", "-", stdin=[entry("a", b"1"), entry("b", b"2"), entry("c", b"1", 7)])

        self.assertEqual(done.stdout, "key b: overwritten: Value\nkey c: overwritten: Flags\nkeys: 2 overwritten, 1 the same\n")
        self.assertEqual(self.agent.get("/v1/kv/a").index, index)
        self.assertEqual(self.export(), [entry("a", b"1"), entry("b", b"2"), entry("c", b"1", 7), entry("d", b"1")])

    def test_the_last_of_two_entries_wins_below_the_prefix(self) -> None:
        for prefix in ("copy", "/copy", "//copy/"):
            self.kv("import", "-", "--prefix", prefix, stdin=[entry("a", b"1"), entry("a", b"2")])
            self.assertEqual(self.export(), [entry("copy/a", b"2")])

    def test_a_byte_order_mark_the_case_of_fields_and_lines_in_base64_do_not_matter(self) -> None:
        self.kv("import", "-", "--prefix", "/", stdin="\ufeff" + json.dumps([{"KEY": "a", "VALUE": "aGVs\r\nbG8=\n", "fLags": 3, "ModifyIndex": 9}]))

        self.assertEqual(self.export(), [entry("a", b"hello", 3)])

    def test_forbidden_keys_cost_no_others_unless_all_are_forbidden(self) -> None:
        self.agent.put("/v1/acl/policy", {"Name": "app", "Rules": 'key_prefix "app/" { policy = "write" } key "app/b" { policy = "read" }'})
        token = self.agent.put("/v1/acl/token", {"Policies": [{"Name": "app"}]}).json()["SecretID"]
        others = [entry(f"other/{number}") for number in range(200)]

        done = self.kv("import", "-", stdin=[entry("a"), entry("app/a"), entry("app/b"), *others, entry("app/c")], code=1, ROSTER_HTTP_TOKEN=token)

        self.assertRegex(done.stdout, "key app/b: not copied: .*Permission denied")
        self.assertEqual(self.export(), [entry("app/a"), entry("app/c")])
        self.assertIn("128 not copied, 72 not reached", self.kv("import", "-", stdin=others, code=1, ROSTER_HTTP_TOKEN=token).stdout)
        self.assertEqual(self.kv("import", "-", stdin=others, code=1, ROSTER_HTTP_TOKEN="unknown").stdout, "keys: 200 not reached\n")

    def test_an_edit_keeps_the_flags(self) -> None:
        self.kv("import", "-", stdin=[entry("a", b"blue", 2**64 - 1)])

        self.kv("edit", "a", VISUAL="sed -i s/blue/red/")

        self.assertEqual(self.export(), [entry("a", b"red", 2**64 - 1)])

    def test_a_wrong_file_is_named_with_its_line_and_changes_nothing(self) -> None:
        file, good = self.folder / "keys.json", '[{"key": "a"},\n'
        for text, cause in (("", "line 1: it is empty"), ("{}", "line 1: expected one list of keys"), (good, "line 2: it ends in the middle of the list"),
                            (good + '{"key": "b", "value": "not base64"}]', "line 2: value must be Base64"),
                            (good + '{"value": ""}]', "line 2: key must be a name"), (good + '{"key": "b", "flags": -1}]', "line 2: flags must be"),
                            (good + '{"key": "b", "namespace": "team"}]', "line 2: namespace must be"), (good + '{"key" 1}]', "line 2: not JSON"),
                            (good + '{"key": "b", "val": "YQ=="}]', 'line 2: the field "val" must be key, flags or value'),
                            (good + '{"key": "b"}]\n[]', "line 3: expected one list")):
            file.write_text(text)
            self.assertIn(f"roster kv: {file}: {cause}", self.kv("import", str(file), code=1).stderr)
        for encoding in ("utf-16", "utf-16-le", "utf-16-be"):
            file.write_text(json.dumps([entry("a")]), encoding)
            self.assertIn("UTF-16", self.kv("import", str(file), code=1).stderr)
        self.assertIn("No such file", self.kv("import", f"{file}.missing", code=1).stderr)
        self.assertIn("Is a directory", self.kv("import", str(self.folder), code=1).stderr)
        self.assertIn("temporary file in /nonexistent", self.kv("import", "-", stdin=KEYS, code=1, TMPDIR="/nonexistent").stderr)
        self.assertEqual(self.export(), [])

    def test_keys_that_roster_refuses_cost_no_others(self) -> None:
        session = self.agent.put("/v1/session/create", {"Checks": []}).json()["ID"]
        self.agent.put(f"/v1/kv/leader?acquire={session}", "me")
        refused = [entry("/a"), entry("k" * 1025), entry("large", b"x" * (512 * 1024 + 1)), entry("huge", b"x" * 8_000_000), entry("leader", b"you")]

        done = self.kv("import", "-", stdin=[entry("a"), *refused, entry("z")], code=1)

        self.assertIn("keys: 2 copied, 5 not copied", done.stdout)
        self.assertIn("key leader: not copied: it differs, and is locked in Roster", done.stdout)
        self.assertEqual(self.export(), [entry("a"), entry("leader", b"me"), entry("z")])

    def test_an_export_that_lacks_keys_fails(self) -> None:
        self.kv("import", "-", stdin=[entry("app/\ufffd"), entry("secret")])
        self.agent.put("/v1/acl/policy", {"Name": "app", "Rules": 'key_prefix "app/" { policy = "read" }'})
        token = self.agent.put("/v1/acl/token", {"Policies": [{"Name": "app"}]}).json()["SecretID"]

        self.assertEqual(json.loads(self.kv("export", "app/", ROSTER_HTTP_TOKEN=token).stdout), [entry("app/\ufffd")])
        for prefix in ("", "secret"):
            self.assertIn("keys may be hidden", self.kv("export", prefix, code=1, ROSTER_HTTP_TOKEN=token).stderr)
        self.assertIn("Permission denied", self.kv("import", "-", stdin=[entry("app/b")], code=1, ROSTER_HTTP_TOKEN=token).stdout)
        self.agent.put("/v1/kv/bytes%FF", "1")
        self.assertIn("is not UTF-8", self.kv("export", code=1).stderr)

    def test_memory_does_not_grow_with_the_keys(self) -> None:
        def peak_kib(*words: str) -> int:
            with open(self.folder / "out", "w") as out:  # A shell starts it, or the peak would be this process's.
                script = '"$0" "$@" & while grep -s VmHWM /proc/$!/status >&3; do sleep 0.05; done; wait $!'
                peaks = subprocess.run(["sh", "-c", f"exec 3>&2 2>/dev/null; {script}", BINARY, "kv", *words, "--http-addr", str(self.agent.http_port)],
                                       stdout=out, stderr=subprocess.PIPE, check=True, timeout=300 * PATIENCE).stderr.split()
            return max(map(int, peaks[1::3]))

        keys = [entry(f"many/{number:06}", b"%d," % number * 100) for number in range(int(os.environ.get("TEST_KEYS", "100000")))]
        (self.folder / "keys.json").write_text(json.dumps(keys))

        peaks = [peak_kib("import", f"{self.folder}/keys.json"), peak_kib("export")]

        self.assertEqual(json.loads((self.folder / "out").read_text()), keys)
        if not IS_SANITIZED:
            self.assertLess(max(peaks), 64 * 1024)


if __name__ == "__main__":
    cases.main()
