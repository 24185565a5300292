#!/usr/bin/python3
"""Three real agents that form a cluster on loopback addresses."""

import collections
import contextlib
import http.client
import json
import os
import pathlib
import re
import resource
import signal
import socket
import ssl
import struct
import subprocess
import tempfile
import threading

import cases
import installed_manual
import needs
from cluster import Cluster
from readings import samples
from roster import BINARY, PATIENCE, ROOT, wait_until


class OnLoopback(Cluster):
    def test_three_servers_form_a_cluster_when_all_are_running(self):
        first, second, third = self.make()
        third.start()
        first.start()
        wait_until("they log which server they wait for",
                   lambda: f" {second.peer_address}\n" in first.log() and f" {second.peer_address}\n" in third.log())
        wait_until("it is counted", lambda: first.metrics().get("roster_raft_peer_forming") == 1)
        self.assertIsNone(self.leader_of([first, third]))

        second.start()

        leader = self.wait_for_leader(self.servers)
        self.wait_for_links(self.servers, 2)
        self.assertEqual(len({server.cluster() for server in self.servers}), 1)
        self.assertIsNotNone(first.cluster())
        self.create(leader, "/there")

    def test_a_killed_leader_is_replaced_and_rejoins(self):
        for server in self.make():
            server.start()
        old = self.wait_for_leader(self.servers)
        self.wait_for_links(self.servers, 2)
        self.create(old, "/before")
        rest = [server for server in self.servers if server is not old]

        old.kill()
        leader = self.wait_for_leader(rest)
        self.create(leader, "/after")

        old.start()
        self.wait_for_links(self.servers, 2)
        wait_until("it has caught up", lambda: old.metrics().get("roster_raft_applied_index", 0)
                   >= leader.metric("roster_raft_applied_index"))
        self.wait_for_leader(self.servers)

    def test_servers_killed_at_once_form_the_same_cluster_again(self):
        for server in self.make():
            server.start()
        self.create(self.wait_for_leader(self.servers), "/kept")
        cluster = wait_until("the first has joined", self.servers[0].cluster)
        for server in self.servers:
            server.kill()
        for server in reversed(self.servers):
            server.start()

        leader = self.wait_for_leader(self.servers)

        from kazoo.client import KazooClient
        client = KazooClient(f"{leader.host}:{leader.client_port}")
        client.start(15 * PATIENCE)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        self.assertTrue(client.exists("/kept"))
        self.assertEqual({server.cluster() for server in self.servers}, {cluster})

    def test_the_last_of_three_stops_without_waiting_for_a_leader(self):
        for server in self.make():
            server.start()
        last = self.wait_for_leader(self.servers)
        self.wait_for_links(self.servers, 2)
        wait_until("it has a session", lambda: re.search("ready node=", last.log()))
        for server in self.servers:
            if server is not last:
                server.kill()

        last.process.terminate()

        self.assertEqual(last.process.wait(100), 0)
        self.assertIn('why="no leader"', last.log())

    def test_the_example_runs_and_cleans_up(self):
        needs.packages("iproute2")  # The example uses fixed ports, so it gets a network namespace.
        inside = ["unshare", "--map-root-user", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
        if subprocess.run([*inside, "true"], capture_output=True).returncode != 0:
            self.skipTest(needs.NAMESPACES)
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="roster-examples-"))
        example = subprocess.Popen([*inside, installed_manual.install(folder) / "examples/three_agents"], stdout=subprocess.PIPE, cwd=folder,
                                   env={**os.environ, "PATH": f"{folder}/usr/bin:{os.environ['PATH']}"}, text=True, start_new_session=True)
        self.addCleanup(example.stdout.close)
        self.addCleanup(lambda: os.killpg(example.pid, signal.SIGKILL) if example.poll() is None else None)
        directory = pathlib.Path(example.stdout.readline().split()[-1])

        def logs():
            return [log.read_text() for log in directory.glob("*.log")]

        wait_until("one of them leads", lambda: any("role=leader" in log for log in logs()))
        wait_until("all are connected", lambda: [log.count("peer connected") >= 2 for log in logs()] == [True] * 3)
        second = subprocess.run(["nsenter", "-t", str(example.pid), "--user", "--net", "--preserve-credentials",
                                 str(ROOT / "examples/three_agents"), BINARY], capture_output=True, text=True, timeout=60)
        self.assertEqual((second.returncode, second.stdout), (1, ""))
        self.assertIn("in use", second.stderr)
        example.terminate()
        example.wait(100)
        self.assertFalse(directory.exists())

    def certificate(self, authority, address):
        """Returns a [coord.peer_tls] table with a certificate for this address."""
        key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
        folder = self.directory / "tls"
        folder.mkdir(exist_ok=True)

        def openssl(*arguments):
            subprocess.run(["openssl", *map(str, arguments)], check=True, capture_output=True, timeout=30)

        ca, ca_key = folder / f"{authority}.pem", folder / f"{authority}.key"
        if not ca.exists():
            openssl("req", "-x509", *key, "-subj", f"/CN={authority}", "-days", "2", "-keyout", ca_key, "-out", ca)
        own, own_key = folder / f"{authority}-{address}.pem", folder / f"{authority}-{address}.key"
        openssl("req", "-new", *key, "-subj", "/CN=server", "-keyout", own_key, "-out", folder / "request")
        (folder / "names").write_text(f"subjectAltName=IP:{address}")
        openssl("x509", "-req", "-in", folder / "request", "-CA", ca, "-CAkey", ca_key, "-CAcreateserial", "-days", "2",
                "-extfile", folder / "names", "-out", own)
        return f'[coord.peer_tls]\ncert = "{own}"\nkey = "{own_key}"\nca = "{ca}"\n'

    def test_a_server_with_a_foreign_certificate_cannot_join(self):
        first, _, strange = self.make(more=lambda host: self.certificate("another" if host.endswith(".3") else "ours", host))
        for server in self.servers:
            server.start()
        wait_until("the stranger is refused", lambda: all(
            server.metrics() and server.refused("certificate") > 0 for server in (first, strange)))
        self.assertTrue(all(server.cluster() is None for server in self.servers))

        strange.kill()
        strange.config.write_text(re.sub(r"\[coord.peer_tls\][^[]*", self.certificate("ours", strange.host),
                                         strange.config.read_text()))
        strange.start()

        self.wait_for_leader(self.servers)
        self.wait_for_links(self.servers, 2)
        self.assertEqual(len({server.cluster() for server in self.servers}), 1)

    def member_ids(self):
        return {int(re.search(r" member=(\w+) cluster=", server.log())[1], 16): server for server in self.servers}

    def test_a_certificate_of_the_same_authority_does_not_make_a_member(self):
        """Otherwise a single malformed log entry, sent in the name of a member, could crash all servers at every start."""
        for server in self.make(more=lambda host: self.certificate("ours", host)):
            server.start()
        leader = self.wait_for_leader(self.servers)
        self.wait_for_links(self.servers, 2)
        self.create(leader, "/before")
        ids = self.member_ids()
        victim, name = ids[max(ids)], min(ids)  # Of two servers, the one with the smaller id connects.
        host = leader.host.rsplit(".", 1)[0] + ".9"
        self.certificate("ours", host)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.load_cert_chain(self.directory / f"tls/ours-{host}.pem", self.directory / f"tls/ours-{host}.key")

        def frame(kind, content):
            return struct.pack("<IB", len(content), kind) + content
        address = f"{host}:2888".encode()
        hello = b"RSTRPEER" + struct.pack("<HBQQQI", 1, 2, name, 7, int(leader.cluster(), 16), len(address)) + address + bytes(3)
        last, term = victim.metric("roster_raft_applied_index"), victim.metric("roster_raft_term")
        entry = struct.pack("<QBI", int(term), 1, 8) + b"no entry"
        append = struct.pack("<BQQQQI", 1, int(term), int(last), int(term), int(last) + 1, 1) + entry
        place = victim.peer_address.split(":")
        with context.wrap_socket(socket.create_connection(place, 5)) as stranger, contextlib.suppress(ConnectionError):
            stranger.sendall(frame(1, hello) + frame(3, append))
            self.assertNotEqual(stranger.recv(4096), b"", "it gets a reason")
        self.assertGreater(victim.refused("certificate"), 0)

        self.create(self.wait_for_leader(self.servers), "/after")
        for server in self.servers:
            self.assertIsNone(server.process.poll())
            server.kill()
        for server in self.servers:
            server.start()
        self.wait_for_links(self.servers, 2)
        self.create(self.wait_for_leader(self.servers), "/again")

    def test_silent_connections_do_not_block_a_server(self):
        for server in self.make():
            server.start()
        self.wait_for_links(self.servers, 2)
        ids = self.member_ids()
        back = ids.pop(min(ids))  # Of two servers, the one with the smaller id connects.
        first, _ = ids.values()
        back.kill()
        silent, stop = collections.deque(), threading.Event()

        def come():
            while not stop.wait(0.001 * PATIENCE):
                for server in ids.values():
                    with contextlib.suppress(OSError):
                        silent.append(socket.create_connection(server.peer_address.split(":"), 1))
                while len(silent) > 800:
                    silent.popleft().close()
        crowd = threading.Thread(target=come)
        crowd.start()
        try:
            wait_until("there are too many connections", lambda: first.refused("too_many") > 100, 30)
            back.start()
            self.wait_for_links(self.servers, 2)
        finally:
            stop.set()
            crowd.join()
            while silent:
                silent.pop().close()

    def test_different_lists_of_servers_are_reported(self):
        one, other = self.make(2)
        text = other.config.read_text()
        third = f"{self.network}.9:1"
        other.config.write_text(text.replace("servers = [", f"servers = ['{third}', "))
        one.start()
        other.start()

        wait_until("both lists are in the log", lambda: f"[{one.peer_address}, {other.peer_address}]" in one.log()
                   and f"[{one.peer_address}, {other.peer_address}, {third}]" in one.log())
        self.assertIsNone(one.cluster())

    def test_garbage_on_the_peer_port_is_counted_and_harmless(self):
        for server in self.make():
            server.start()
        leader = self.wait_for_leader(self.servers)
        self.wait_for_links(self.servers, 2)
        host, port = leader.peer_address.split(":")
        for garbage in (b"GET / HTTP/1.1\r\n\r\n", b"\xff" * 64, os.urandom(4096), b"\x10\x00\x00\x00\x01RSTRPEER\x01\x00"):
            with socket.create_connection((host, int(port)), 5) as stranger, contextlib.suppress(ConnectionResetError):
                stranger.sendall(garbage)
                stranger.shutdown(socket.SHUT_WR)
                while stranger.recv(4096):
                    pass

        wait_until("it is counted", lambda: leader.refused("malformed") >= 2)
        self.wait_for_links(self.servers, 2)
        self.create(leader, "/still")

    def test_a_core_without_file_descriptors_says_so_and_accepts_clients_again(self):
        if "libubsan" in subprocess.run(["ldd", BINARY], capture_output=True, text=True, check=False).stdout:
            self.skipTest("UBSan needs a pipe to check an object")
        server = self.make(1)[0].start()
        self.wait_for_leader([server])
        self.create(server, "/before")
        kept = self.enterContext(contextlib.closing(http.client.HTTPConnection(server.host, server.http_port, timeout=10 * PATIENCE)))

        def ask(path):
            kept.request("GET", path)
            return kept.getresponse().read().decode()

        def failures():
            return samples(ask("/metrics"))["roster_coord_accept_failures_total"]

        self.assertEqual(failures(), 0)
        limits = resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, (0, limits[1]))
        self.enterContext(socket.create_connection((server.host, server.client_port), 5 * PATIENCE))
        wait_until("it has tried twice", lambda: failures() >= 2)
        wait_until("it is a problem", lambda: "accept_failing" in [line["Problem"] for line in json.loads(ask("/v1/roster/overview"))["Wrong"]])

        resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, limits)
        self.create(server, "/before/after")


if __name__ == "__main__":
    cases.main()
