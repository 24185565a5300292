#!/usr/bin/python3
"""Unmodified programs with libnss-roster on a private host: which of them find a service without DNS, and that DNS resolves the rest.

The test maintains the links as an agent does. DNS returns another address for the same names, so each answer shows its source.
"""

import http.server
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import threading
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).parent))

import cases  # noqa: E402
import needs  # noqa: E402
import private_host  # noqa: E402
from private_host import Daemon, Upstream, getent, write_file  # noqa: E402
from roster import BINARY, PATIENCE, ROOT, wait_until  # noqa: E402

DOMAIN = "corp.example"
WEB = f"web.service.{DOMAIN}"
LINK, DNS = "127.0.0.80", Upstream.answer
MODULE = pathlib.Path(BINARY).resolve().parent / "packaging/nss/libnss_roster.so.2"
UNPACKED = pathlib.Path("/usr/local/lib/roster-tests")
OTHERS = UNPACKED / "nss-modules"
BITS_32 = UNPACKED / "32-bit"

C = """
#include <netdb.h>
#include <arpa/inet.h>
#include <stdio.h>
int main(int count, char** names) {
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *all = 0, *one;
    char text[64];
    int error = getaddrinfo(names[count - 1], "80", &hints, &all);
    if (error) return printf("%s\\n", gai_strerror(error)), 1;
    for (one = all; one; one = one->ai_next)
        if (!getnameinfo(one->ai_addr, one->ai_addrlen, text, sizeof text, 0, 0, NI_NUMERICHOST)) puts(text);
    return 0;
}
"""

# Cancels threads during lookups, then counts the open files. Sockets do not count, because glibc itself leaks them.
CANCELLED = """
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>
static const char* name;
static void* look_up(void* unused) {
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found;
    for (;; pthread_testcancel())
        if (!getaddrinfo(name, "80", &hints, &found)) freeaddrinfo(found);
    return unused;
}
int main(int count, char** names) {
    struct addrinfo* found;
    name = names[count - 1];
    if (getaddrinfo(name, "80", 0, &found)) return 1;
    for (int i = 0; i < 200; ++i) {
        pthread_t threads[4];
        for (int k = 0; k < 4; ++k) pthread_create(&threads[k], 0, look_up, 0);
        usleep(200);
        for (int k = 0; k < 4; ++k) pthread_cancel(threads[k]);
        for (int k = 0; k < 4; ++k) pthread_join(threads[k], 0);
    }
    int open = 0;
    for (int file = 0; file < 1000; ++file) {
        struct stat status;
        if (!fstat(file, &status) && !S_ISSOCK(status.st_mode)) ++open;
    }
    printf("%d\\n", open);
    return 0;
}
"""

GO = """
package main

import ("fmt"; "net"; "os")

func main() {
    found, err := net.LookupHost(os.Args[1])
    if err != nil { panic(err) }
    fmt.Println(found[0])
}
"""

JAVA = """
public class Find {
    public static void main(String[] names) throws Exception {
        System.out.println(java.net.InetAddress.getByName(names[0]).getHostAddress());
    }
}
"""

RUST = """
use std::net::ToSocketAddrs;
fn main() {
    let name = std::env::args().nth(1).unwrap();
    println!("{}", (name.as_str(), 80).to_socket_addrs().unwrap().next().unwrap().ip());
}
"""

NODE = """
const dns = require('dns').promises, name = process.argv[1];
(async () => { console.log((await dns.lookup(name)).address, (await dns.resolve4(name))[0]); })();
"""


def link(name, *addresses, seconds=600):
    """Replaces the link atomically, as the agent does."""
    names = pathlib.Path("/run/roster/names")
    names.mkdir(parents=True, exist_ok=True)
    fresh = names / ".new"
    fresh.symlink_to(" ".join([str(int(time.clock_gettime(time.CLOCK_BOOTTIME)) + seconds), *addresses]))
    fresh.rename(names / name)


def hosts_line(words):
    path = pathlib.Path("/etc/nsswitch.conf")
    path.write_text(re.sub("(?m)^hosts:.*", f"hosts: {words}", path.read_text()))


class OneHost(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = pathlib.Path(tempfile.mkdtemp(dir="/run"))
        cls.upstream = Upstream()
        cls.upstream.__enter__()
        cls.addClassCleanup(cls.upstream.__exit__)
        write_file("/etc/resolv.conf", f"nameserver {Upstream.address}\n")
        subprocess.run(["ln", "-sfn", DOMAIN, "/etc/roster.domain"], check=True)
        os.environ["LD_LIBRARY_PATH"] = ":".join(map(str, [MODULE.parent, *OTHERS.glob("usr/lib/*/"), *OTHERS.glob("lib/*/")]))

    def setUp(self):
        hosts_line("roster files dns")
        link(WEB, LINK)

    def output(self, *command, **options):
        done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=120 * PATIENCE, **options)
        self.assertEqual(done.returncode, 0, f"{command}: {done.stdout}{done.stderr}")
        return done.stdout.strip()

    def compiled(self, text, *compiler):
        source = self.directory / f"{self.id().rsplit('.')[-1]}.c"
        source.write_text(text)
        self.output(*compiler, "-O1", "-pthread", "-o", source.with_suffix(""), source)
        return source.with_suffix("")


class Programs(OneHost):
    def test_c(self):
        self.upstream.asked.clear()
        self.assertEqual(self.output(self.compiled(C, "gcc"), WEB), LINK)
        self.assertEqual(self.upstream.asked, [])

    def test_32_bit_c(self):
        """With only the 64-bit module, 32-bit programs use DNS."""
        loader = needs.unpacked("32-bit") / "lib32/ld-linux.so.2"
        compiler, = BITS_32.glob("usr/lib/gcc/*/*/32")
        headers = [word for folder in ("", "x86_64-linux-gnu") for word in ("-idirafter", f"/usr/include/{folder}")]
        gcc = ["/usr/bin/gcc", "-m32", f"--sysroot={BITS_32}", f"-B{compiler}", *headers, "-nodefaultlibs", BITS_32 / "lib32/libc.so.6"]
        folder = self.directory / "32"
        folder.mkdir()
        self.output(*gcc, "-std=gnu2x", "-O2", "-Wall", "-Werror", "-fvisibility=hidden", "-shared", "-fPIC", "-o",
                    folder / MODULE.name, ROOT / "packaging/nss/nss_roster.c")
        find = self.compiled(C, *gcc)
        for modules, address in ((MODULE.parent, DNS), (folder, LINK)):
            self.assertEqual(self.output(loader, "--library-path", f"{BITS_32}/lib32:{modules}", find, WEB), address)

    def test_python(self):
        self.assertEqual(self.output(sys.executable, "-c", f"import socket; print(socket.gethostbyname('{WEB}'))"), LINK)

    def test_nscd_keeps_no_answer(self):
        write_file("/run/nscd.conf", "enable-cache hosts yes\npositive-time-to-live hosts 3600\nshared hosts yes\npersistent hosts no\n")
        pathlib.Path("/run/nscd").mkdir(exist_ok=True)
        nscd = subprocess.Popen([needs.unpacked("nscd") / "usr/sbin/nscd", "--foreground", "--config-file", "/run/nscd.conf"])
        self.addCleanup(nscd.wait)
        self.addCleanup(nscd.kill)
        # Without the module in its own path, the program gets the link's address only from nscd.
        find = f"import socket; print(socket.gethostbyname_ex('{WEB}')[2][0], socket.getaddrinfo('{WEB}', 80)[0][4][0])"
        wait_until("nscd listens", lambda: subprocess.run(["ss", "-Hlx", "src", "*/nscd/socket"], capture_output=True).stdout)

        for address in (LINK, "127.0.0.81"):
            link(WEB, address)
            self.assertEqual(self.output(sys.executable, "-c", find, env={}), f"{address} {address}")

    def test_perl(self):
        find = f"use Socket; print inet_ntoa(inet_aton('{WEB}'))"
        self.assertEqual(self.output("perl", "-e", find), LINK)

    def test_java(self):
        source = self.directory / "Find.java"
        source.write_text(JAVA)
        self.assertEqual(self.output("java", "-Xshare:auto", "-XX:TieredStopAtLevel=1", source, WEB), LINK)

    def test_node_but_not_its_own_resolver(self):
        self.assertEqual(self.output("node", "-e", NODE, WEB), f"{LINK} {DNS}")

    def test_rust(self):
        source = self.directory / "find.rs"
        source.write_text(RUST)
        self.output("rustc", "-o", self.directory / "find-rust", source)
        self.assertEqual(self.output(self.directory / "find-rust", WEB), LINK)

    def test_php_but_not_its_own_resolver(self):
        find = f"echo gethostbyname('{WEB}'), ' ', dns_get_record('{WEB}', DNS_A)[0]['ip'];"
        self.assertEqual(self.output("php", "-r", find), f"{LINK} {DNS}")

    def test_go_with_cgo_but_not_without(self):
        source = self.directory / "find.go"
        source.write_text(GO)
        for cgo, address in (("1", LINK), ("0", DNS)):
            environment = {**os.environ, "GOTOOLCHAIN": "local", "GOPROXY": "off", "GO111MODULE": "off", "CGO_ENABLED": cgo,
                           "GOCACHE": str(self.directory / "go")}
            self.output("go", "build", "-o", self.directory / f"find-go{cgo}", source, env=environment)
            self.assertEqual(self.output(self.directory / f"find-go{cgo}", WEB), address, f"CGO_ENABLED={cgo}")
        self.assertEqual(self.output(self.directory / "find-go1", WEB, env={**os.environ, "GODEBUG": "netdns=go"}), DNS)

    def test_musl_uses_dns(self):
        self.assertEqual(self.output(self.compiled(C, "musl-gcc", "-static"), WEB), DNS)

    def test_curl_and_nginx(self):
        server = http.server.HTTPServer((LINK, 0), http.server.SimpleHTTPRequestHandler)
        server.RequestHandlerClass.do_GET = lambda request: (request.send_response(204), request.end_headers())
        server.RequestHandlerClass.log_message = lambda *_: None
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        answer = ["curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "--noproxy", "*", "--max-time", "10"]
        self.assertEqual(self.output(*answer, f"http://{WEB}:{server.server_port}/"), "204")

        folders = "".join(f"{kind}_temp_path /run/nginx-{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        write_file("/run/nginx.conf", f"""daemon off; pid /run/nginx.pid; error_log stderr; events {{}} user root; master_process off;
            http {{ access_log off; {folders}
            server {{ listen 127.0.0.1:8080; location / {{ proxy_pass http://{WEB}:{server.server_port}; }} }} }}""")
        with Daemon("nginx", "-c", "/run/nginx.conf", "-e", "stderr") as daemon:
            daemon.wait_for(lambda: subprocess.run([*answer, "http://127.0.0.1:8080/"], capture_output=True, text=True).stdout == "204")


class Dns(OneHost):
    """Lookups that the module leaves to DNS."""

    def test_dns_resolves_a_virtual_name_only_if_it_has_no_link(self):
        link(f"web.virtual.{DOMAIN}", LINK)
        self.assertEqual([getent(f"{name}.virtual.{DOMAIN}") for name in ("web", "db")], [[LINK], [DNS]])

    def test_dns_resolves_all_other_names(self):
        link("other.service.else.example", LINK)
        for name in (f"missing.service.{DOMAIN}", f"host1.node.{DOMAIN}", "other.service.else.example", "world.example"):
            self.assertEqual(getent(name), [DNS], name)

    def test_dns_resolves_names_with_search_domains(self):
        write_file("/etc/resolv.conf", f"nameserver {Upstream.address}\nsearch service.{DOMAIN}\n")
        self.addCleanup(write_file, "/etc/resolv.conf", f"nameserver {Upstream.address}\n")
        self.assertEqual(getent("web"), [DNS])

    def test_dns_answers_if_the_links_are_stale_or_invalid(self):
        self.assertEqual(getent(WEB), [LINK])
        path = pathlib.Path("/run/roster/names", WEB)
        link(WEB, LINK, seconds=-1)
        self.assertEqual(getent(WEB), [DNS])
        link(WEB, LINK, seconds=100_000)
        self.assertEqual(getent(WEB), [DNS])
        link(WEB, "nonsense")
        self.assertEqual(getent(WEB), [DNS])
        for make in (lambda: path.write_text(f"99999 {LINK}"), lambda: os.mkfifo(path), path.mkdir):
            path.unlink()
            make()
            self.assertEqual(getent(WEB), [DNS])
        path.rmdir()
        self.assertEqual(getent(WEB), [DNS])
        path.parent.rmdir()
        self.assertEqual(getent(WEB), [DNS])

    def test_dns_answers_for_the_other_address_family(self):
        six = f"six.service.{DOMAIN}"
        link(six, "fd00::80")
        self.addCleanup(pathlib.Path("/run/roster/names", six).unlink)
        find = "import socket, sys; print(socket.getaddrinfo(sys.argv[1], 80, socket.AddressFamily[sys.argv[2]])[0][4][0])"
        for family, address in (("AF_UNSPEC", "fd00::80"), ("AF_INET6", "fd00::80"), ("AF_INET", DNS)):
            self.assertEqual(self.output(sys.executable, "-c", find, six, family), address)


class HostsLine(OneHost):
    def test_the_module_works_with_other_modules(self):
        needs.unpacked("nss-modules")
        host = os.uname().nodename
        for words in ("roster files mymachines resolve [!UNAVAIL=return] myhostname dns",
                      "roster files mdns4_minimal [NOTFOUND=return] dns mdns4",
                      "files myhostname roster resolve [!UNAVAIL=return] dns",
                      "files mdns4_minimal [NOTFOUND=return] roster dns"):
            hosts_line(words)
            self.assertEqual(getent(WEB), [LINK], words)
            self.assertEqual(getent("world.example"), [DNS], words)
            if "myhostname" in words:
                self.assertNotEqual(getent(host), [], words)

    def test_etc_hosts_takes_precedence_if_it_comes_first(self):
        write_file("/etc/hosts", f"127.0.0.1 localhost\n127.0.0.99 {WEB}\n")
        self.addCleanup(write_file, "/etc/hosts", "127.0.0.1 localhost\n")
        self.assertEqual(getent(WEB), [LINK])
        hosts_line("files roster dns")
        self.assertEqual(getent(WEB), ["127.0.0.99"])

    def test_cancelled_threads_do_not_leak_files(self):
        write_file("/etc/hosts", f"127.0.0.1 localhost\n127.0.0.99 {WEB}\n")
        self.addCleanup(write_file, "/etc/hosts", "127.0.0.1 localhost\n")
        count = self.compiled(CANCELLED, "gcc")
        hosts_line("files")
        alone = int(self.output(count, WEB))
        hosts_line("roster files")
        self.assertLessEqual(int(self.output(count, WEB)), alone)


if __name__ == "__main__":
    private_host.enter("gcc", "default-jdk-headless", "nodejs", "rustc", "php-cli", "golang-go", "musl-tools", "nginx-light")
    cases.main()
