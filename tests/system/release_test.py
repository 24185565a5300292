#!/usr/bin/python3
"""What packaging/release makes of a program: the limit on its symbols, the list of its libraries, the tarball, the RPMs and the signature."""

import json
import os
import pathlib
import platform
import re
import subprocess
import tempfile
import unittest

import cases
import installed_manual
import needs
import private_host
from roster import BINARY, ROOT, wait_until
from systemd_host import SYSTEMD, SystemdHost

ARCH = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
AS_NOBODY = ("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups")


def check_symbols(file):
    return subprocess.run([ROOT / "packaging/check-symbols", file], capture_output=True, text=True)


class Symbols(unittest.TestCase):
    @unittest.skipIf(platform.libc_ver()[1] != "2.36", "needs Debian 12, where releases are built")
    def test_the_program_needs_no_more_than_glibc_2_34_and_gcc_11(self):
        """A newer compiler than that of the releases may need its own libraries."""
        compilers = re.findall(r"GCC: \(.*\) (\d+)", subprocess.check_output(["readelf", "--string-dump=.comment", BINARY], text=True))
        allowed = set() if set(compilers) <= {"12"} else {"GLIBCXX", "CXXABI", "GCC"}

        done = check_symbols(BINARY)
        too_new = set(re.findall(r" needs ([A-Z]+)_", done.stderr))
        self.assertEqual((done.returncode, too_new - allowed), (1 if too_new else 0, set()), done.stderr)

    def test_a_newer_symbol_is_named(self):
        program = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "program")
        subprocess.run(["gcc", "-xc", "-", "-o", program], input="#include <stdlib.h>\nint main() { return arc4random(); }", text=True, check=True)

        done = check_symbols(program)
        self.assertEqual(done.returncode, 1)
        self.assertIn("needs GLIBC_2.36, but the limit is 2.34: arc4random", done.stderr)

    def test_a_file_that_is_no_program_fails(self):
        self.assertNotEqual(check_symbols(__file__).returncode, 0)


class Packing(unittest.TestCase):
    """With a program of three lines in place of Roster."""

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="roster-test-")))

    def shell(self, script, *arguments, check=True):
        done = subprocess.run(["sh", "-ec", script, ROOT / "packaging", *arguments], cwd=self.folder, capture_output=True, text=True)
        self.assertFalse(check and done.returncode, done.stdout + done.stderr)
        return done

    def list_libraries(self, header, compiler="/usr/bin/gcc"):
        (self.folder / "source").mkdir()
        (self.folder / "source/main.c").write_text(f"#include <{header}>\n#include <zlib.h>\nint main() {{ return !zlibVersion(); }}\n")
        (self.folder / "source/CMakeLists.txt").write_text("""cmake_minimum_required(VERSION 3.25)
            project(roster C)
            set(CMAKE_LINK_DEPENDS_USE_LINKER OFF)
            add_executable(roster main.c)
            target_link_libraries(roster z libyaml.a -Wl,--dependency-file=roster.inputs)""")
        self.shell("CC=$1 cmake -G Ninja -S source -B build && ninja -C build", compiler)
        return self.shell('"$0/notices" build/roster notices', check=False)

    def test_the_list_has_what_the_compiler_and_the_linker_have_read(self):
        self.assertEqual(self.list_libraries("raft.h").stderr, "")

        document = json.loads((self.folder / "notices/roster.spdx.json").read_text())
        kinds = {each["relatedSpdxElement"]: each["relationshipType"] for each in document["relationships"]}
        listed = {each["name"]: (kinds[each["SPDXID"]], each["versionInfo"]) for each in document["packages"]}
        for name, kind in (("libyaml-dev", "STATIC_LINK"), ("libraft-dev", "STATIC_LINK"), ("zlib1g-dev", "DYNAMIC_LINK")):
            self.assertEqual(listed[name], (kind, self.shell("dpkg-query -W -f '${Version}' $1", name).stdout))
            self.assertEqual((self.folder / "notices" / name).exists(), kind == "STATIC_LINK")
        self.assertNotIn("libre2-dev", listed)

    def test_a_gcc_from_no_package_is_listed_with_its_version(self):
        own = pathlib.Path(self.shell("/usr/bin/gcc -print-libgcc-file-name").stdout.strip()).parent
        copy = self.folder / own.relative_to("/usr")
        self.shell("""mkdir -p bin $2; cp -rs $1/. $2
            printf '#!/bin/sh\nexec /usr/bin/gcc -B %s "$@"\n' $2 >bin/gcc; chmod +x bin/gcc""", own, copy)
        for file in copy.glob("crt*.o"):  # The linker would note the targets of the links.
            content = file.read_bytes()
            file.unlink()
            file.write_bytes(content)

        self.assertEqual(self.list_libraries("raft.h", self.folder / "bin/gcc").stderr, "")
        packages = json.loads((self.folder / "notices/roster.spdx.json").read_text())["packages"]
        version = self.shell("/usr/bin/gcc -dumpfullversion").stdout.strip()
        self.assertIn(("gcc", version), [(each["name"], each["versionInfo"]) for each in packages])

    def test_a_path_of_the_linker_may_begin_with_two_slashes(self):
        self.list_libraries("raft.h")
        self.shell('sed -i s,^/,//, build/roster.inputs; "$0/notices" build/roster again; cmp notices/README again/README')

    def test_a_library_from_no_package_is_refused(self):
        (self.folder / "foreign.h").touch()

        done = self.list_libraries(self.folder / "foreign.h")
        self.assertEqual((done.returncode, "foreign.h" in done.stderr, (self.folder / "notices").exists()), (1, True, False))

    def test_the_tarball_and_the_rpms_do_not_depend_on_folder_clock_or_umask(self):
        for name, umask, day in (("one", "022", "2001-01-01"), ("another", "077", "2002-02-02")):
            self.shell("""mkdir $1; cd $1
                for file in usr/bin/roster usr/lib/sysusers.d/a usr/lib/native/libnss_roster.so.2 lib/systemd/system/a etc/roster/roster.toml \\
                    usr/share/bash-completion/completions/a usr/share/fish/vendor_completions.d/a usr/share/zsh/vendor-completions/a \\
                    usr/share/man/man1/a usr/share/roster/a usr/share/doc/roster/a usr/share/doc/libnss-roster/built-in-any/a; do
                  install -D -m 644 /dev/null tree/$file
                done
                mkdir tree/etc/roster/roster.d tree/etc/roster/services.d
                find tree -exec touch -d $3 {} +
                umask $2
                cp -r "$0" "$0/../LICENSE" .
                SOURCE_DATE_EPOCH=1000000 packaging/repack tree 1 $4 .""", name, umask, day, ARCH)
        sums = [self.shell("cd $1; sha256sum *.rpm *.gz", name).stdout for name in ("one", "another")]
        self.assertEqual(sums[0], sums[1])
        # Two runs within one second would be equal with the real time, too.
        times = self.shell("HOME=. rpm -qp --qf '%{BUILDTIME}\\n[%{FILEMTIMES}\\n]' one/*.rpm").stdout
        self.assertEqual(set(times.split()), {"1000000"})

    @needs.root
    def test_two_images_of_one_program_are_equal(self):
        needs.unpacked("busybox")
        self.shell('"$0/image" /usr/bin/true one.tar; umask 077; "$0/image" /usr/bin/true another.tar; cmp one.tar another.tar')

    def test_checksums_are_signed_and_a_wrong_key_stops_a_release_at_once(self):
        gpg = f"export GNUPGHOME={self.folder}; "
        self.addCleanup(self.shell, gpg + "gpgconf --kill all")
        self.shell(gpg + """gpg --batch --passphrase '' --quick-generate-key trial ed25519; gpg --export trial >key.gpg
            echo sums >SHA256SUMS; "$0/sign" trial SHA256SUMS; gpgv --keyring ./key.gpg SHA256SUMS.asc SHA256SUMS""")
        self.assertEqual(self.shell("echo other >SHA256SUMS; gpgv --keyring ./key.gpg SHA256SUMS.asc SHA256SUMS", check=False).returncode, 1)

        self.shell('mkdir packaging; cp "$0/release" "$0/sign" "$0/reproducible.sh" packaging; touch CMakeLists.txt CHANGELOG.md')
        for key, said in (("nobody", "cannot sign with the key 'nobody'"), ("trial", "use a clone")):
            done = self.shell(gpg + "packaging/release --sign $1", key, check=False)
            self.assertEqual((done.returncode, said in done.stderr, list((self.folder / "build").iterdir())), (1, True, []), done.stderr)


def pack(share):
    """Makes versions 1 and 2 from the program under test, laid out as in the Debian packages."""
    tree = share / "tree"
    installed_manual.install(tree)
    subprocess.run(["sh", "-ec", """
        mkdir lib usr/lib/native
        mv usr/lib/systemd lib
        sed -i s,/usr/local/bin/,/usr/bin/, lib/systemd/system/*
        gcc -shared -fPIC "$0/packaging/nss/nss_roster.c" -o usr/lib/native/libnss_roster.so.2
        "$0/packaging/notices" "$2" usr/share/doc/roster/built-in
        mkdir usr/share/doc/libnss-roster
        cp -r usr/share/doc/roster/built-in usr/share/doc/libnss-roster/built-in-$1
        touch usr/share/roster/only-in-1
        for version in 1 2; do
          "$0/packaging/repack" . $version $1 ..
          tar -C .. -xf ../roster-$version-linux-$1.tar.gz
          rm -f usr/share/roster/only-in-1
        done""", ROOT, ARCH, os.path.abspath(BINARY)], cwd=tree, check=True)


@needs.root
class Installing(unittest.TestCase):
    """A host with systemd, whose /usr can be written."""

    @classmethod
    def setUpClass(cls):
        cls.share = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="roster-test-")))
        cls.share.chmod(0o755)
        pack(cls.share)

    def setUp(self):
        self.host = SystemdHost(self.share, writable_usr=True)
        self.addCleanup(self.host.close)
        self.host.run("mkdir", "-p", "/var/tmp", "/var/lib")

    def script(self, version, *arguments, before=(), check=True):
        return self.host.run(*before, f"/host/roster-{version}-linux-{ARCH}/install", *arguments, check=check)

    def rpm(self, *arguments, check=True):
        """Debian's RPM database is empty, so it cannot know the libraries."""
        return self.host.run("env", "HOME=/root", "rpm", "--nodeps", *arguments, check=check)

    def package(self, name, version):
        return f"/host/{name}-{version}-1.{platform.machine()}.rpm"

    def agent(self):
        return self.host.run("systemctl", "show", "-P", "MainPID", "roster").stdout.strip()

    def written(self):
        """The files that are new in /usr."""
        return self.host.run("find", "/upper", "-type", "f", "-printf", "%P\n").stdout.split()

    def live_through(self, install, upgrade, remove, prefix):
        said = install().stdout
        self.assertIn("agent is running", said)
        self.assertIn(f"/usr/{prefix}share/doc/roster/docs/guide/", said)
        self.host.run("curl", "-sf", "-X", "PUT", "localhost:8500/v1/agent/service/register", "-d", '{"Name": "web", "Port": 80}')
        self.assertEqual(self.host.run("systemctl", "is-enabled", "roster", "roster-host.socket").stdout.split(), ["enabled"] * 2)
        modes = self.host.run("stat", "-c", "%a %U %G", "/etc/roster", "/etc/roster/services.d", "/etc/roster/roster.toml")
        self.assertEqual(modes.stdout, "750 root roster\n750 root roster\n640 root roster\n")
        for file in ("bin/roster", "share/roster/only-in-1", "share/doc/roster/LICENSE", "share/doc/roster/built-in/libcli11-dev"):
            self.assertIn(prefix + file, self.written())
        manual = pathlib.Path(f"/proc/{self.host.pid}/root/usr/{prefix}share/doc/roster")
        self.assertEqual((installed_manual.dead_links(manual), installed_manual.programs(manual)), ([], installed_manual.programs(ROOT)))
        self.host.run("env", "PATH=/usr/local/bin:/usr/bin", f"/usr/{prefix}share/doc/roster/examples/recipes/ids")

        first = self.agent()
        self.host.write("/etc/roster/roster.toml", 'zone = "mine"\n')
        self.assertNotIn("guide", upgrade().stdout)
        second = self.agent()
        self.assertNotIn(second, ("0", first))
        self.assertNotIn(prefix + "share/roster/only-in-1", self.written())
        wait_until("the service is still there", lambda: "web" in self.host.run("curl", "-s", "localhost:8500/v1/catalog/services").stdout)

        self.host.write("/etc/resolv.conf", "")
        self.host.run(f"/usr/{prefix}bin/roster", "resolver", "setup", "--virtual")
        second = self.agent()
        self.host.write("/etc/roster/roster.d/mine.toml", "nonsense = 1\n")
        self.assertRegex(upgrade().stderr, "(?s)mine.toml:1: .*NOT RESTARTED")
        self.assertEqual(self.agent(), second)

        remove()
        self.assertEqual((self.agent(), self.written()), ("0", []))
        self.assertEqual(self.host.run("find", "/etc/systemd/system", "-name", "roster*").stdout, "")
        self.assertEqual(self.host.run("sh", "-c", "cat /etc/roster/roster.toml*").stdout, 'zone = "mine"\n')
        self.assertTrue(self.host.run("ls", "/var/lib/roster").stdout)
        self.assertEqual(self.host.run("sh", "-c", "cat /etc/resolv.conf; find /etc /sys/fs/bpf -name 'resolver[-_]*' -o -name connect4").stdout, "")

    def test_the_rpm_is_installed_upgraded_and_removed(self):
        self.live_through(lambda: self.rpm("--install", self.package("roster", 1)),
                          lambda: self.rpm("--upgrade", "--replacepkgs", self.package("roster", 2)), lambda: self.rpm("--erase", "roster"), "")

    def test_the_rpm_requires_no_interpreter_for_the_examples(self):
        required = self.host.run("env", "HOME=/root", "rpm", "--query", "--requires", "--package", self.package("roster", 1)).stdout.split()
        self.assertEqual({name for name in required if name.startswith("/")}, {"/bin/sh"})

    def test_the_tarball_is_installed_upgraded_and_removed(self):
        self.live_through(lambda: self.script(1), lambda: self.script(2, check=False), lambda: self.script(2, "--uninstall"), "local/")

    def test_the_rpm_of_the_module_edits_the_hosts_line_unless_it_is_generated(self):
        def line():
            return self.host.run("grep", "^hosts:", "/etc/nsswitch.conf").stdout.strip()

        self.rpm("--install", self.package("libnss-roster", 1))
        self.rpm("--upgrade", self.package("libnss-roster", 2))
        self.assertEqual(line(), "hosts: roster files dns")
        self.rpm("--erase", "libnss-roster")
        self.assertEqual(line(), "hosts: files dns")

        self.host.run("sh", "-ec", "mv /etc/nsswitch.conf /etc/generated; ln -s generated /etc/nsswitch.conf")
        self.assertIn("authselect", self.rpm("--install", self.package("libnss-roster", 1)).stderr)
        self.assertEqual(line(), "hosts: files dns")

    def test_the_module_of_the_rpm_resolves_a_service(self):
        self.rpm("--install", self.package("libnss-roster", 1))
        self.rpm("--install", self.package("roster", 1))
        self.host.run("curl", "-sf", "-X", "PUT", "localhost:8500/v1/agent/service/register", "-d", '{"Name": "web", "Address": "127.0.0.7"}')

        getent = ("env", "LD_LIBRARY_PATH=/usr/lib64", "getent", "hosts", "web.service.roster.internal")  # Debian does not look there.
        wait_until("the module answers", lambda: "127.0.0.7" in self.host.run(*getent, check=False).stdout)

    def test_an_ordinary_user_installs_the_tarball_with_a_prefix(self):
        self.assertIn("--prefix ~/.local", self.script(1, before=AS_NOBODY, check=False).stderr)
        self.assertIn("cannot write into /opt", self.script(1, "--prefix", "/opt", before=AS_NOBODY, check=False).stderr)

        self.assertIn("/tmp/my own/share/doc/roster/docs/guide/", self.script(1, "--prefix", "/tmp/my own", before=AS_NOBODY).stdout)
        self.assertIn("/tmp/my own/share/doc/roster/docs/guide/", self.host.run("/tmp/my own/bin/roster", check=False).stderr)
        self.host.run("/tmp/my own/bin/roster", "version")
        self.script(1, "--prefix", "/tmp/my own", "--uninstall", before=AS_NOBODY)
        self.assertEqual((self.host.run("find", "/tmp/my own", "-type", "f").stdout, self.written()), ("", []))

    def test_without_systemd_the_tarball_says_how_to_start_the_agent(self):
        without = ("unshare", "--mount", "sh", "-ec", 'mount -t tmpfs tmpfs /run; exec "$@"', "sh")
        self.host.run("mv", "/usr/bin/systemctl", "/root")

        self.assertIn("run: /usr/local/bin/roster agent", self.script(1, before=without).stdout)
        self.host.run("/usr/local/bin/roster", "validate", "/etc/roster/roster.toml")
        self.script(1, "--uninstall", before=without)
        self.assertEqual(self.written(), [])

    def test_the_tarball_does_not_install_beside_a_package(self):
        self.rpm("--install", "--noscripts", self.package("roster", 1))

        self.assertIn("a package has installed", self.script(1, check=False).stderr)
        self.assertIn("a package has installed", self.script(1, "--prefix", "/usr", check=False).stderr)
        self.assertNotIn("local/bin/roster", self.written())

    def test_a_package_does_not_install_beside_the_tarball(self):
        self.script(1)

        self.assertIn("--uninstall", self.rpm("--install", self.package("roster", 1), check=False).stderr)
        self.assertNotIn("bin/roster", self.written())
        preinst = (ROOT / "packaging/debian/roster.preinst").read_text()
        self.assertEqual(self.host.run("sh", "-s", "install", text=preinst, check=False).returncode, 1)

    def test_a_wrong_prefix_changes_nothing(self):
        self.script(1)
        before = self.written()

        for prefix, said in (("/usr/local", "leave out --prefix"), ("--uninstall", "needs a folder"), (f"/host/roster-2-linux-{ARCH}", "own folder")):
            self.assertIn(said, self.script(2, "--prefix", prefix, check=False).stderr)
        self.assertEqual(self.written(), before)

    def test_on_a_full_disk_the_tarball_leaves_nothing_and_can_be_run_again(self):
        self.host.run("sh", "-ec", "mkdir /etc/roster; for folder in /usr/local /etc/roster; do mount -t tmpfs -o size=16k tmpfs $folder; done")
        self.assertIn("Nothing was replaced", self.script(1, check=False).stderr)
        self.assertEqual(self.host.run("find", "/usr/local", "-type", "f").stdout, "")

        self.host.run("umount", "/usr/local")
        self.assertIn("No space left", self.script(1, check=False).stderr)
        self.host.run("umount", "/etc/roster")
        self.script(1)
        self.host.run("systemctl", "is-enabled", "roster")
        self.assertNotEqual(self.agent(), "0")

    def test_two_installs_at_once_succeed_also_from_a_private_folder(self):
        self.host.run("sh", "-ec", f"umask 077; cp -r /host/roster-1-linux-{ARCH} /root/it; /root/it/install & /root/it/install; wait $!")
        self.assertNotEqual(self.agent(), "0")


if __name__ == "__main__":
    private_host.enter(*SYSTEMD, "gcc", "rpm", "ninja-build", "gpg", "gpg-agent", "gpgv", "buildah", "ca-certificates")
    cases.main()
