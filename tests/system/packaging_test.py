#!/usr/bin/python3
"""packaging/: dependencies, the version of libraft, the unit and the default configuration."""

import json
import os
import pathlib
import re
import runpy
import shlex
import shutil
import stat
import subprocess
import tempfile
import unittest

import cases
from roster import BINARY, ROOT, wait_until

RAFT_H = """#define RAFT_VERSION_MAJOR {}
#define RAFT_VERSION_MINOR {}
#define RAFT_VERSION_RELEASE {}
"""


class Packaging(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="roster-test-"))
        self.addCleanup(shutil.rmtree, self.directory, True)

    def configure_against(self, header):
        """Configures a build with this header of libraft. Returns the exit code and the output."""
        (self.directory / "raft.h").write_text(header)
        (self.directory / "libraft.so").touch()
        done = subprocess.run(["cmake", "-S", str(ROOT), "-B", str(self.directory / "build"), "-G", "Ninja",
                               f"-DRAFT_INCLUDE={self.directory}", f"-DRAFT_LIBRARY={self.directory}/libraft.so"],
                              capture_output=True, text=True, timeout=120)
        return done.returncode, " ".join(done.stderr.split())

    def test_cmake_rejects_unsupported_versions_of_libraft(self):
        for header, version in (("/* 0.15 has no version macros */\n", "0.0.0"), (RAFT_H.format(0, 22, 0), "0.22.0"),
                                (RAFT_H.format(0, 23, 0), "0.23.0"), (RAFT_H.format(1, 0, 0), "1.0.0")):
            code, said = self.configure_against(header)
            self.assertNotEqual(code, 0)
            self.assertIn(f"libraft {version} ", said)
            shutil.rmtree(self.directory / "build")

    def fake(self, name, script):
        path = self.directory / "bin" / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(f"#!/bin/bash\n{script}\n")
        path.chmod(path.stat().st_mode | stat.S_IXUSR)

    def install_deps(self, *arguments):
        env = {**os.environ, "PATH": f"{self.directory / 'bin'}:/usr/bin:/bin", "CALLS": str(self.directory / "calls")}
        done = subprocess.run([str(ROOT / "packaging/install-deps"), *arguments], capture_output=True, text=True,
                              env=env, timeout=60)
        calls = self.directory / "calls"
        return done, calls.read_text() if calls.exists() else ""

    def test_apt_is_not_used_if_everything_is_installed(self):
        for tool in ("apt-get", "apt-cache", "sudo"):
            self.fake(tool, f'echo {tool} "$@" >> "$CALLS"; exit 1')
        done, calls = self.install_deps("all")
        self.assertEqual((done.returncode, done.stdout, done.stderr, calls), (0, "", "", ""))

    def test_an_unavailable_libraft_is_reported_clearly(self):
        self.fake("dpkg-query", 'case "$*" in *libraft-dev*) exit 1;; esac; exec /usr/bin/dpkg-query "$@"')
        self.fake("apt-get", 'echo apt-get "$@" >> "$CALLS"')
        self.fake("apt-cache", 'echo " libraft-dev | 0.15.0-1 | somewhere bookworm/main amd64 Packages"')
        self.fake("sudo", 'echo sudo "$@" >> "$CALLS"; exec "$@"')
        done, calls = self.install_deps()
        self.assertEqual(done.returncode, 3)
        last = done.stderr.strip().splitlines()[-1]
        self.assertIn("libraft-dev 0.22.1", last)
        self.assertNotIn("install -y", calls)
        self.assertEqual("sudo" in calls, os.geteuid() != 0)

    def on_debian_12(self, libraft="0.15.0-1", update="true", build='touch "$3/libraft.deb"'):
        """Runs a copy of install-deps where libraft is missing, and apt offers this version. Returns it, and its calls."""
        self.fake("dpkg-query", 'case "$*" in *libraft-dev*) exit 1;; esac; exec /usr/bin/dpkg-query "$@"')
        self.fake("apt-cache", f'echo "libraft-dev | {libraft} | somewhere Packages"')
        self.fake("apt-config", f"echo $2={self.directory}/")
        self.fake("apt-get", f"""case $* in
            indextargets*) echo 'file:/security/|bookworm-security|Debian|main'; echo 'file:/mirror/|bookworm|Debian|main';;
            update*) {update};;
            *--simulate) ;;
            *) echo "$@" >>calls;; esac""")
        self.fake("sudo", 'exec "$@"')
        self.fake("../packaging/build-libraft", f'echo build "$1" >>calls; {build}')
        script = shutil.copy(ROOT / "packaging/install-deps", self.directory / "packaging")
        calls = self.directory / "calls"
        calls.write_text("")
        done = subprocess.run([script], env={"PATH": f"{self.directory / 'bin'}:/usr/bin:/bin"}, capture_output=True, text=True, timeout=60)
        return done, calls.read_text()

    def test_libraft_is_built_only_if_apt_offers_no_suitable_one(self):
        for offered, wanted in (("0.15.0-1", "^install .* debhelper .*\nbuild file:/mirror/\ninstall .*/libraft.deb$"),
                                ("0.22.1-1~bpo12+1", "^install .* libraft-dev=0.22.1-1~bpo12.1$")):
            done, calls = self.on_debian_12(offered)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertRegex(calls, wanted)

    def test_nothing_follows_a_failed_build_of_libraft(self):
        done, calls = self.on_debian_12(build="exit 1")
        self.assertEqual((done.returncode, calls.splitlines()[-1]), (1, "build file:/mirror/"))

    def test_only_our_own_source_of_backports_is_disabled_and_only_if_it_fails(self):
        source = self.directory / "bookworm-backports.sources"
        ours = "Types: deb\nURIs: file:/mirror/\nSuites: bookworm-backports\nComponents: main\nSigned-By: /keyring.gpg\n"
        dead = f"if [ -e {source} ]; then echo 'E: bookworm-backports has no Release file' >&2; exit 100; fi"
        for text, update, code, stays in ((ours, dead, 0, False), (ours, "true", 0, True), (ours, "exit 100", 1, True),
                                          (ours.replace("main", "main contrib"), dead, 1, True)):
            source.write_text(text)
            done, _ = self.on_debian_12(update=update)
            self.assertEqual((done.returncode, source.exists()), (code, stays), done.stderr)

    def test_a_missing_or_changed_source_of_libraft_is_refused(self):
        pool = self.directory / "changed/pool/main/r/raft"
        pool.mkdir(parents=True)
        (pool / "raft_0.22.1-1.dsc").write_text("changed")
        for mirror, said in (("missing", "not found"), ("changed", "Hash Sum mismatch")):
            done = subprocess.run([ROOT / "packaging/build-libraft", f"file:{self.directory}/{mirror}", "amd64", self.directory],
                                  capture_output=True, text=True, timeout=60)
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, f"(?s){said}.*has not delivered raft_0.22.1-1.dsc")

    def test_the_container_has_the_scripts_that_install_deps_runs(self):
        copied = re.search(r"COPY (.*) /source/packaging/", (ROOT / "packaging/Containerfile").read_text())[1].split()
        code = re.sub(r"(?m)(^| )#.*", "", (ROOT / "packaging/install-deps").read_text())
        self.assertEqual(set(copied), set(re.findall(r"packaging/[\w-]+", code)))

    def test_it_says_what_it_will_install_before_it_calls_apt(self):
        self.fake("dpkg-query", 'case "$*" in *libgmock-dev|*" chromium") exit 1;; esac; exec /usr/bin/dpkg-query "$@"')
        self.fake("apt-get", "exit 1")
        self.fake("sudo", 'exec "$@"')
        for group, wanted in (("test", ["libgmock-dev"]), ("all", ["libgmock-dev", "chromium"])):
            done, _ = self.install_deps(group)
            self.assertEqual((done.returncode, done.stderr.splitlines()[0].rpartition(": ")[2].split()), (1, wanted))
        self.assertEqual(self.install_deps()[0].returncode, 0)

    def on_unsuitable_system(self, *command, engine=""):
        """Runs a command in a copy of the scripts, where apt has no libraft. Returns it, and the calls of the engine that works."""
        for folder in ("packaging", "tests"):
            shutil.copytree(ROOT / folder, self.directory / folder, dirs_exist_ok=True, ignore=shutil.ignore_patterns("*.*"))
        self.fake("dpkg-query", 'case "$*" in *libraft-dev*) exit 1;; esac; exec /usr/bin/dpkg-query "$@"')
        self.fake("sudo", 'exec "$@"')
        for name in ("apt-get", "apt-cache"):
            self.fake(name, "true")
        for name in ("podman", "docker"):
            self.fake(name, 'echo "$@" >>calls' if name == engine else "exit 1")
        calls = self.directory / "calls"
        calls.write_text("")
        env = {"PATH": f"{self.directory / 'bin'}:/usr/bin:/bin"}
        return subprocess.run(command, cwd=self.directory, env=env, capture_output=True, text=True, timeout=60), calls.read_text()

    def test_both_commands_go_on_in_a_container_if_apt_lacks_a_library(self):
        for engine, group, command in (("podman", "build", "packaging/quickstart"), ("docker", "test", "tests/run dev -R Zone")):
            done, calls = self.on_unsuitable_system(*command.split(), engine=engine)
            self.assertIn(f"in a Debian container, with {engine}", done.stdout, done.stderr)
            self.assertRegex(calls, f"(?s)build .*GROUP={group} .*run .* {command}\n$")

    def test_without_an_engine_they_say_what_to_install(self):
        done, _ = self.on_unsuitable_system("tests/run")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, "(?s)do not offer libraft-dev 0.22.1.*neither Podman nor Docker")

    def test_a_user_without_sudo_may_go_on_in_a_container(self):
        self.fake("id", "echo 1000")
        self.fake("dpkg-query", "exit 1")
        self.fake("apt-get", "exit 1")
        for name in ("bash", "dirname"):
            (self.directory / "bin" / name).symlink_to(shutil.which(name))

        done = subprocess.run([ROOT / "packaging/install-deps"], env={"PATH": str(self.directory / "bin")}, capture_output=True, text=True)
        self.assertEqual(done.returncode, 3)
        self.assertIn("there is no sudo", done.stderr)

    def test_without_apt_the_libraries_decide(self):
        tools = self.directory / "bin"
        tools.mkdir()
        for program in pathlib.Path("/usr/bin").iterdir():
            if not program.name.startswith(("apt", "dpkg")):
                (tools / program.name).symlink_to(program)

        def run(**more):
            return subprocess.run([ROOT / "packaging/install-deps"], env={"PATH": str(tools), **more}, capture_output=True, text=True)

        self.assertEqual(run().returncode, 0)
        done = run(PKG_CONFIG_LIBDIR="/nonexistent")
        self.assertEqual(done.returncode, 3)
        self.assertIn("zlib is missing", done.stderr)

    def configure(self, *options):
        """Returns the compile commands by source, and the number of compilers that run at once."""
        build = self.directory / "build"
        subprocess.run(["cmake", "--preset", "release", "-B", build, *options], cwd=ROOT, check=True, capture_output=True)
        commands = {entry["file"]: entry["command"] for entry in json.loads((build / "compile_commands.json").read_text())}
        return commands, int(re.search(r"pool compilers\s+depth = (\d+)", (build / "CMakeFiles/rules.ninja").read_text())[1])

    def test_the_tests_compile_the_product_no_second_time(self):
        alone, _ = self.configure("-DBUILD_TESTING=OFF")
        with_tests, _ = self.configure("-DBUILD_TESTING=ON")

        self.assertEqual(alone, {file: command for file, command in with_tests.items() if "/tests/" not in file})
        self.assertEqual([command for command in alone.values() if "NDEBUG" in command], [])
        default = subprocess.run(["ninja", "-C", self.directory / "build", "-t", "commands", "all"], capture_output=True, text=True).stdout
        self.assertIn("tests/agent_test", default)
        self.assertNotRegex(default, "tests/(bench|fuzz)/")

    def test_the_number_of_compilers_fits_the_memory(self):
        tiny, small, large = (self.configure("-DBUILD_TESTING=OFF", f"-DROSTER_BUILD_MEBIBYTES={size}") for size in (1900, 3800, 10 ** 6))

        self.assertEqual([jobs for _, jobs in (tiny, small, large)], [1, 1, len(os.sched_getaffinity(0))])
        self.assertGreater(sum("/Unity/" in file for file in tiny[0]), 3 * sum("/Unity/" in file for file in small[0]), "small units")

    def test_more_processors_divide_the_units_and_never_mix_them(self):
        def units(processors, *options):
            commands, jobs = self.configure("-DBUILD_TESTING=OFF", "-DROSTER_BUILD_MEBIBYTES=64000", f"-DROSTER_BUILD_PROCESSORS={processors}",
                                            *options)
            self.assertEqual(jobs, processors)
            return [set(re.findall('#include "(.*)"', pathlib.Path(file).read_text())) for file in commands if "/Unity/" in file]

        few, many = units(2), units(8)

        self.assertGreater(len(many), 2 * len(few))
        self.assertEqual(set().union(*many), set().union(*few))
        self.assertEqual([part for part in many if not any(part <= unit for unit in few)], [])

    def test_an_editor_finds_how_each_source_is_compiled(self):
        commands, _ = self.configure("-DBUILD_TESTING=ON")

        sources = [str(source) for top in ROOT.iterdir() if top.name not in ("build", "examples") for source in top.rglob("*.cpp")]
        self.assertEqual([source for source in sources if source not in commands], [])
        command = shlex.split(commands[str(ROOT / "coord/base/log.cpp")])
        subprocess.run([*command[:command.index("-o")], "-fsyntax-only", command[-1]], check=True)

    def test_the_time_of_a_build_is_estimated_from_the_steps_that_are_done(self):
        progress = runpy.run_path(str(ROOT / "packaging/progress"))
        self.configure("-DBUILD_TESTING=OFF")
        due = progress["find_due"](self.directory / "build", ["roster"])
        header, = (output for output in due if output.endswith(".gch"))

        def estimate(seconds, jobs):
            return progress["estimate_seconds"](due, {header: seconds}, jobs)

        self.assertEqual(progress["estimate_seconds"](due, {}, 2), 0)
        self.assertGreater(estimate(10, 1), 20 * 10)
        self.assertAlmostEqual(estimate(20, 2), estimate(10, 1))
        self.assertAlmostEqual(estimate(10, 1000), estimate(10, 2000), msg="the longest step is the limit")

    def start_build(self, ninja):
        """Runs a copy of packaging/build with this script as ninja. Returns it, and the process id of that ninja."""
        (self.directory / "packaging").mkdir()
        script = shutil.copy(ROOT / "packaging/build", self.directory / "packaging")
        shutil.copy(ROOT / "packaging/progress", self.directory / "packaging")
        self.fake("cmake", "true")
        self.fake("ninja", f"echo $$ >started; {ninja}; exec sleep 1000")
        build = subprocess.Popen([script, "release", "roster"], env={"PATH": f"{self.directory / 'bin'}:/usr/bin:/bin"},
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.enterContext(build)
        self.addCleanup(build.terminate)
        started = self.directory / "started"
        return build, int(wait_until("ninja runs", lambda: started.exists() and started.read_text()))

    def test_a_build_shows_progress_without_a_terminal_and_stops_its_compilers(self):
        build, ninja = self.start_build("echo '[3/19] Building CXX object'")

        self.assertIn("3 of 19", build.stdout.readline() + build.stdout.readline())
        build.terminate()
        self.assertNotEqual(build.wait(), 0)
        self.assertFalse(pathlib.Path(f"/proc/{ninja}").exists())

    def test_a_build_shows_an_error_without_waiting_for_other_compilers(self):
        build, _ = self.start_build("printf 'FAILED: a.o\\na.cpp:1: error: no\\n'")

        self.assertIn("a.cpp:1: error: no", build.communicate()[0])
        self.assertEqual(build.returncode, 1)

    def test_the_unit_tests_do_not_depend_on_the_umask(self):
        program = pathlib.Path(BINARY).with_name("tests") / "agent_test"
        done = subprocess.run([program, "--gtest_filter=WritersTest.*"], umask=0o002, capture_output=True, text=True, timeout=60)
        self.assertEqual((done.returncode, " OK ]" in done.stdout), (0, True), done.stdout)

    def test_an_unknown_group_is_a_usage_error(self):
        done, _ = self.install_deps("everything")
        self.assertEqual(done.returncode, 2)

    def test_systemd_accepts_the_unit(self):
        if not shutil.which("systemd-analyze"):
            self.skipTest("systemd-analyze is not installed")
        unit = (ROOT / "packaging/roster.service").read_text().replace("/usr/bin/roster", str(pathlib.Path(BINARY).resolve()))
        (self.directory / "roster.service").write_text(unit)
        done = subprocess.run(["systemd-analyze", "verify", str(self.directory / "roster.service")], capture_output=True,
                              text=True, timeout=60)
        self.assertEqual([line for line in done.stderr.splitlines() if "roster.service" in line], [])

    def test_the_packaged_configuration_is_valid(self):
        done = subprocess.run([BINARY, "validate", str(ROOT / "packaging/roster.toml")], capture_output=True, text=True,
                              timeout=10)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_no_file_names_a_registry_host_or_a_machines_path(self):
        files = subprocess.run(["git", "ls-files", "-z"], cwd=ROOT, capture_output=True, text=True).stdout.split("\0")
        forbidden = ["deb" + ".debian.org", "/wor" + "k/", "pypi" + ".org", "../sha" + "red"]
        for name in filter(None, files):
            text = (ROOT / name).read_text(errors="replace")
            for word in forbidden:
                self.assertNotIn(word, text, name)


if __name__ == "__main__":
    cases.main()
