#!/usr/bin/python3
"""An agent as a container runs it: configured by variables, as process 1, on a read-only root, with strangers and probes."""

import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest

from kazoo.client import KazooClient

import cases
import needs
import private_host
from private_host import write_file
from roster import BINARY, PATIENCE, Agent, wait_until

HOST, STRANGER = "10.79.0.1", "10.79.0.2"
USER, POD_GROUP = 65532, 2000
AS_USER = ["setpriv", f"--reuid={USER}", f"--regid={USER}", f"--groups={POD_GROUP}"]
AS_PROCESS_1 = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]
PUBLISHED = {"HTTP_LISTEN": "0.0.0.0:9500", "DNS_LISTEN": "0.0.0.0:9600"}
WEB = {"Name": "web", "Address": "10.0.0.7", "Port": 80}


def run(*command):
    subprocess.run(command, check=True, timeout=20 * PATIENCE)


def children_of(pid):
    return [int(child) for child in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


class Container(Agent):
    """An agent without a file and without flags, unless they are given. The variables' names lack ROSTER_."""

    def __init__(self, folder, flags, variables, prefix):
        super().__init__(data_dir=folder / "data", env={f"ROSTER_{name}": str(value) for name, value in variables.items()}, prefix=prefix)
        self.arguments, self.log_path, self.binary = list(flags), folder / "log", folder / "roster"

    def start(self, wait=True):
        with self.log_path.open("w") as log:
            self.process = subprocess.Popen([*self.prefix, self.binary, "agent", *self.arguments], stderr=log, stdin=subprocess.DEVNULL,
                                            env=self.env)
        if wait:
            self.wait_ready()
        return self

    def exec(self, *arguments):
        """Runs a command as `docker exec` does: with the same variables."""
        return subprocess.run([BINARY, *arguments], env=self.env, capture_output=True, text=True, timeout=60 * PATIENCE)

    def notices(self):
        return {line.get("Problem") for line in self.get("/v1/roster/overview").json().get("Notices") or []}

    def exit_code(self):
        return self.process.wait(20 * PATIENCE)


class ContainerCase(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(dir="/run"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.folder.chmod(0o755)
        (self.folder / "roster").touch()  # The build may be where other users cannot go.
        run("mount", "--bind", BINARY, self.folder / "roster")
        self.addCleanup(run, "umount", "--lazy", self.folder / "roster")

    def container(self, *flags, prefix=(), **variables):
        usual = {"DATA_DIR": self.folder / "data", "HTTP_LISTEN": "127.0.0.1:9500", "DNS_LISTEN": "127.0.0.1:0", "COORD_LISTEN": "127.0.0.1:0"}
        agent = Container(self.folder, flags, usual | variables, prefix)
        self.addCleanup(agent.stop)
        return agent


class Variables(ContainerCase):
    def test_they_configure_an_agent_without_a_file_and_commands_find_it(self):
        agent = self.container(NODE="n1", DOMAIN="example", SERVICE_HOST="10.0.0.1", DNS_PORT="udp://10.0.0.1:53", FENCE=7).start()

        self.assertEqual(agent.exec("register", "--name", "web", "--address", "10.0.0.7", "--port", "80").returncode, 0)

        self.assertEqual((agent.node, agent.addresses("web.service.example")), ("n1", ["10.0.0.7"]))
        self.assertTrue((self.folder / "data/node-id").exists())
        validated = agent.exec("validate")
        self.assertEqual((validated.returncode, validated.stderr), (0, ""))
        self.assertNotIn("ROSTER_", agent.log())

    def test_flags_win_over_them_and_they_over_files_also_after_a_reload(self):
        config = self.folder / "roster.toml"
        config.write_text('node = "file"\ndomain = "file"\ndatacenter = "file"\naccess_control = "on"')
        agent = self.container("--config", config, "--node", "flag", NODE="variable", DOMAIN="variable", DATACENTER="", ACCESS_CONTROL="off").start()

        reloaded = agent.exec("reload")

        self.assertEqual((reloaded.returncode, reloaded.stderr), (0, ""))
        wait_until("the node is in DNS", lambda: agent.addresses("flag.node.file.variable"))
        self.assertNotEqual(agent.request("PUT", "/v1/acl/bootstrap").status, 200)  # There are no tokens without access control.

    def test_an_invalid_value_stops_the_agent_and_fails_validate(self):
        agent = self.container(DNS_WORKERS="many").start(wait=False)

        self.assertEqual(agent.exit_code(), 1)
        self.assertRegex(agent.log(), "^ROSTER_DNS_WORKERS: .*many")
        for files in ([], ["/dev/null"]):
            validated = agent.exec("validate", *files)
            self.assertEqual((validated.returncode, validated.stderr), (1, agent.log()))

    def test_a_misspelt_name_is_a_notice_and_stops_nothing(self):
        agent = self.container(DOMIAN="example").start()

        wait_until("the notice", lambda: "variable_unknown" in agent.notices())
        status, validated = agent.exec("status"), agent.exec("validate")
        self.assertEqual((status.returncode, validated.returncode), (0, 0))
        for text in (agent.log(), status.stdout, validated.stderr):
            self.assertRegex(text, "ROSTER_DOMIAN.*ROSTER_DOMAIN")

    def test_the_quotes_and_crs_of_an_env_file_are_not_part_of_a_value(self):
        agent = self.container(prefix=("env", "-C", self.folder), DATA_DIR=f'"{self.folder}/volume"\r', NODE="'n1'", ZONE='"a" # rack\r', DOMAIN='""',
                               DNS_WORKERS="1\r", DNS_LISTEN='"127.0.0.1:0","127.0.0.2:0"', HTTP_LISTEN='"127.0.0.1:9500"\r').start()
        agent.wait_for_node("n1")
        client = KazooClient(agent.coord)
        client.start()
        self.addCleanup(client.stop)

        self.assertEqual(json.loads(client.get("/roster/nodes/n1")[0])["zone"], "a")
        self.assertEqual(sorted(path.name for path in self.folder.iterdir()), ["log", "roster", "volume"])
        self.assertEqual((agent.exec("services").returncode, agent.notices()), (0, set()))

    def test_data_under_a_literal_name_stays_in_use_with_a_warning(self):
        literal = self.folder / "volume\r"
        earlier = self.container("--data-dir", literal, "--node", '"n1"').start()
        earlier.put("/v1/kv/color", b"blue")
        earlier.wait_for_node('"n1"')
        earlier.terminate()

        agent = self.container(DATA_DIR=literal, NODE='"n1"').start()

        self.assertEqual((agent.get("/v1/kv/color?raw").body, agent.get("/v1/agent/self").json()["Config"]["NodeName"]), (b"blue", '"n1"'))
        self.assertFalse((self.folder / "volume").exists())
        wait_until("the notice", lambda: "variable_literal" in agent.notices())
        self.assertIn("ROSTER_DATA_DIR", agent.exec("validate").stderr)

    def test_quotes_that_are_no_pair_are_refused(self):
        for variables in ({"ZONE": '"a'}, {"DATA_DIR": '"/vol"ume'}, {"DNS_BROWSE": '["a","b"]'}):
            self.assertEqual(self.container(**variables).exec("validate").returncode, 1, variables)

    def test_a_secret_in_place_of_its_file_is_refused_and_not_repeated(self):
        secrets = ("AQDx/HUSHq1v+Zk0p3HUSH9mWcT7yLr2uNe5", "/HUSHq1vZk0p3HUSH9mWcT7yLr2uNe5a/b=", "5f1c2b7e-HUSH-4000-8000-000000000001",
                   "-----BEGIN PRIVATE KEY-----\nHUSH\n-----END PRIVATE KEY-----")
        names = ("CLUSTER_TOKEN_FILE", "CLUSTER_SECRET_FILE", "CONSUL_TOKEN_FILE", "CONSUL_KEY_FILE", "HTTP_TLS_KEY", "DNS_TLS_KEY", "COORD_TLS_KEY",
                 "DNS_COOKIE_SECRETS_FILE", "ZONE_FILE")
        for name in names:
            for secret in secrets:
                with self.subTest(name=name, secret=secret):
                    agent = self.container(**{name: secret}).start(wait=False)

                    self.assertEqual(agent.exit_code(), 1)
                    self.assertIn(f"ROSTER_{name}", agent.log())
                    self.assertNotIn("HUSH", agent.log())

    def test_commands_find_the_data_directory_by_them(self):
        agent = self.container().start()
        self.assertEqual(agent.exec("snapshot", "save", self.folder / "snapshot").returncode, 0)
        agent.terminate()

        restored = agent.exec("snapshot", "restore", self.folder / "snapshot", "--force")

        self.assertEqual(restored.returncode, 0, restored.stderr)
        self.assertTrue((self.folder / "data/coord/raft.replaced").exists())

    def test_what_runs_commands_reads_none(self):
        write_file(self.folder / "roster.toml", 'command = [{ name = "ok", run = ["/bin/true"], recovery = "0s" }]')
        agent = self.container("--config", self.folder / "roster.toml", ZONE_FILE=self.folder / "zone")
        write_file(self.folder / "zone", "a")
        agent.start().wait_for_node()
        (self.folder / "zone").unlink()  # Whoever reads the variables now fails.

        wait_until("the command is offered", lambda: agent.get("/v1/roster/commands").json())
        self.assertEqual(agent.exec("jobs", "run", "ok", "--on", "all").returncode, 0)
        self.assertEqual(agent.exec("reload").returncode, 1)


class Readiness(ContainerCase):
    def test_an_agent_is_ready_from_its_first_catalog_on(self):
        agent = self.container(COORD_CONNECT="127.0.0.1:9181", NODE="n1")
        self.assertEqual(agent.exec("ready").returncode, 1)
        agent.start(wait=False).http_port = 9500
        wait_until("it listens", lambda: "not ready" in agent.exec("ready").stderr)
        self.assertEqual((agent.get("/v1/roster/ready").status, agent.exec("ready", "--wait", "200ms").returncode), (503, 1))

        with Agent(config="/dev/null", env={"ROSTER_DATA_DIR": str(self.folder / "server"), "ROSTER_COORD_LISTEN": "127.0.0.1:9181"}):
            self.assertEqual(agent.exec("ready", "--wait", "2m").returncode, 0)
            agent.wait_ready()
            agent.wait_for_node()

        wait_until("the core is lost", lambda: agent.get("/v1/catalog/nodes").headers["X-Consul-KnownLeader"] == "false")
        self.assertEqual(agent.get("/v1/roster/ready").status, 200)
        agent.terminate()
        agent.start(wait=False)
        self.assertEqual(agent.exec("ready", "--wait", "1m").returncode, 0)
        self.assertEqual(agent.get("/v1/catalog/nodes").status, 200)


class Process1(ContainerCase):
    def start(self, **variables):
        agent = self.container(prefix=AS_PROCESS_1, **variables).start()
        [first] = children_of(agent.process.pid)
        [child] = children_of(first)
        return agent, first, child

    def test_it_reaps_orphans_and_leaves_the_agent_the_exit_codes_of_its_checks(self):
        agent, first, child = self.start(CHECKS_ENABLE_SCRIPT_CHECKS="true")
        run("nsenter", "--target", str(first), "--pid", "sh", "-c", "tail -f /dev/null &")
        [orphan] = set(children_of(first)) - {child}

        os.kill(orphan, signal.SIGKILL)
        agent.put("/v1/agent/check/register", {"Name": "one", "Args": ["/bin/sh", "-c", "exit 1"], "Interval": "1s"})

        wait_until("the orphan is reaped", lambda: children_of(first) == [child])
        wait_until("the check warns", lambda: agent.get("/v1/agent/checks").json()["one"]["Status"] == "warning")

    def test_signals_reach_the_agent_also_after_it_has_started_again(self):
        write_file(self.folder / "node", "n1")
        agent, first, child = self.start(NODE_FILE=self.folder / "node")
        write_file(self.folder / "node", "n2")
        agent.request("PUT", "/v1/agent/reload?restart")
        wait_until("it has started again", lambda: "ready node=n2" in agent.log())
        reloads = agent.log().count("reloaded")

        os.kill(first, signal.SIGHUP)
        wait_until("it has reloaded", lambda: agent.log().count("reloaded") > reloads)
        self.assertEqual(children_of(first), [child])
        os.kill(first, signal.SIGTERM)

        self.assertEqual(agent.exit_code(), 0)

    def test_it_ends_as_the_agent_does(self):
        agent, _, child = self.start()
        os.kill(child, signal.SIGKILL)

        self.assertEqual(agent.exit_code(), 128 + signal.SIGKILL)
        self.assertEqual(self.container(prefix=AS_PROCESS_1, NODE="a b").start(wait=False).exit_code(), 1)


@needs.root
class Volumes(ContainerCase):
    def volume(self, mode, owner=0, group=POD_GROUP):
        data = self.folder / "data"
        data.mkdir(exist_ok=True)
        os.chown(data, owner, group)
        data.chmod(mode)
        return data

    def test_a_volume_of_fs_group_is_accepted_at_every_mount(self):
        data = self.volume(0o2775)
        agent = self.container(prefix=AS_USER, NODE="n1").start()
        agent.put("/v1/kv/kept", "yes")
        self.assertEqual(agent.exec("invite", "--address", HOST).returncode, 0)
        cluster = agent.get("/v1/roster/cluster").json()["Cluster"]
        agent.terminate()
        for path in data.rglob("*"):
            os.chown(path, -1, POD_GROUP)
            path.chmod(path.stat().st_mode | (0o2770 if path.is_dir() else 0o660))

        agent.start()

        wait_until("the core has the key", lambda: agent.get("/v1/kv/kept?raw").body == b"yes")
        self.assertEqual(agent.get("/v1/roster/cluster").json()["Cluster"], cluster)

    def test_an_empty_dir_is_accepted_as_a_mount(self):
        run("mount", "-t", "tmpfs", "-o", f"mode=2777,gid={POD_GROUP}", "tmpfs", self.volume(0o700))
        self.addCleanup(run, "umount", "--lazy", self.folder / "data")

        self.assertEqual(self.container(prefix=AS_USER).start().exec("ready").returncode, 0)

    def test_other_shared_directories_are_refused(self):
        for mode, owner, group in ((0o775, 0, POD_GROUP), (0o2777, 0, POD_GROUP), (0o2775, 1234, POD_GROUP), (0o2775, USER, 1234)):
            with self.subTest(mode=oct(mode), owner=owner, group=group):
                data = self.volume(mode, owner, group)

                self.assertEqual(self.container(prefix=AS_USER).start(wait=False).exit_code(), 1)
                self.assertEqual(list(data.iterdir()), [])

    def test_a_mounted_secret_is_read_through_its_links(self):
        self.volume(0o2770)
        write_file(self.folder / "secret/..2026/node", "hidden\n")
        os.chown(self.folder / "secret/..2026/node", 0, POD_GROUP)
        (self.folder / "secret/..2026/node").chmod(0o440)
        (self.folder / "secret/..data").symlink_to("..2026")
        (self.folder / "secret/node").symlink_to("..data/node")

        self.assertEqual(self.container(prefix=AS_USER, NODE_FILE=self.folder / "secret/node").start().node, "hidden")

    def test_dev_needs_no_tmp(self):
        for writable in ("/var/lib/roster", "/dev/shm"):
            with self.subTest(writable):
                # A sanitizer does not start if its options name a folder for reports that it cannot make.
                script = f"""mount -t tmpfs tmpfs /var; mount -t tmpfs -o ro tmpfs /tmp; mount -t tmpfs -o ro tmpfs /dev/shm
                             mkdir -p {writable}; mount -t tmpfs tmpfs {writable}; unset TMPDIR ASAN_OPTIONS UBSAN_OPTIONS TSAN_OPTIONS
                             exec "$@" """
                agent = self.container("--dev", prefix=["unshare", "--mount", "sh", "-ec", script, "sh", *AS_USER]).start()

                agent.put("/v1/kv/a", "b")

                self.assertEqual(len(os.listdir(f"/proc/{agent.process.pid}/root{writable}")), 1)
                self.assertEqual(agent.terminate(), 0)


@needs.root
class Strangers(ContainerCase):
    def ask(self, path, body=None, host=HOST):
        """Returns the status and the text that a stranger gets. With a body, the request is a PUT."""
        put = [] if body is None else ["-X", "PUT", "-d", json.dumps(body)]
        out = subprocess.run(["ip", "netns", "exec", "stranger", "curl", "-s", "-w", "%{http_code}", "-H", f"Host: {host}", *put,
                              f"http://{HOST}:9500{path}"], capture_output=True, text=True, timeout=30 * PATIENCE).stdout
        return int(out[-3:]), out[:-3]

    def statuses(self, **options):
        requests = (["/v1/roster/ready"], ["/ui/"], ["/v1/catalog/services"], ["/v1/agent/service/register", WEB], ["/v1/kv/a", 1])
        return [self.ask(*request, **options)[0] for request in requests]

    def test_they_stay_out_and_learn_the_variable_that_lets_them_in(self):
        self.container(**PUBLISHED).start()

        self.assertEqual(self.statuses(), [200, 403, 403, 403, 403])
        self.assertEqual(self.statuses(host="roster"), [200, 403, 403, 403, 403])
        self.assertRegex(self.ask("/ui/")[1], r"ROSTER_HTTP_ALLOW\b")
        self.assertRegex(self.ask("/v1/catalog/services")[1], r"ROSTER_HTTP_ALLOW\b")
        self.assertIn("ROSTER_HTTP_ALLOW_REGISTER", self.ask("/v1/agent/service/register", WEB)[1])
        self.assertIn("ROSTER_HTTP_NAMES", self.ask("/v1/catalog/services", host="roster")[1])

    def test_the_variables_let_in_only_their_networks(self):
        networks = self.folder / "networks"
        networks.write_text("10.80.0.0/16")
        agent = self.container(**PUBLISHED, HTTP_NAMES="roster", HTTP_ALLOW=f"{STRANGER}/32", HTTP_ALLOW_REGISTER_FILE=networks).start()
        self.assertEqual(self.statuses(host="roster"), [200, 200, 200, 403, 403])

        networks.write_text(f"10.80.0.0/16,\n{STRANGER}/32\n")
        reloaded = agent.exec("reload")

        self.assertEqual((reloaded.returncode, reloaded.stderr), (0, ""))
        self.assertEqual(self.statuses(host="roster"), [200, 200, 200, 200, 403])

    def test_dev_is_open_and_says_so(self):
        agent = self.container("--dev", **PUBLISHED).start()

        self.assertEqual(self.statuses(host="any.example"), [200] * 5)
        wait_until("the notice", lambda: "dev_open" in agent.notices())
        for text in (agent.log(), agent.exec("status").stdout):
            self.assertIn("OPEN", text)

    def test_an_open_dev_runs_no_program_for_them_and_forms_no_cluster(self):
        write_file(self.folder / "roster.toml", 'command = [{ name = "ok", run = ["/bin/true"] }]')
        agent = self.container("--dev", "--config", self.folder / "roster.toml", **PUBLISHED, CHECKS_ENABLE_SCRIPT_CHECKS="true").start()
        script = {"Name": "script", "Args": ["/bin/true"], "Interval": "1s"}

        for path, body in (("/v1/agent/service/register", WEB | {"Check": script}), ("/v1/agent/check/register", script),
                           ("/v1/roster/commands/ok", {}), ("/v1/acl/bootstrap", {}), ("/v1/roster/cluster/join", "token")):
            self.assertEqual(self.ask(path, body)[0], 403, path)
        self.assertEqual(agent.get("/v1/agent/checks").json(), {})
        for path, body in (("invite", None), ("authority", None), ("join", "token")):
            reply = agent.request("PUT", f"/v1/roster/cluster/{path}", body)
            self.assertEqual((reply.status, b"--dev" in reply.body), (409, True), path)


def setUpModule():
    if needs.IS_ROOT:
        for command in ("link add inside type veth peer name outside", f"addr add {HOST}/24 dev inside", "link set inside up",
                        "netns add stranger", "link set outside netns stranger", f"-n stranger addr add {STRANGER}/24 dev outside",
                        "-n stranger link set outside up"):
            run("ip", *command.split())


if __name__ == "__main__":
    private_host.enter("curl", "bind9-dnsutils")
    cases.main()
