#!/usr/bin/python3
"""Access control at the core's ports: clients without rights try every operation on each kind of znode, with kazoo.

The allowed operations are compared with tests/golden/core_rights.txt. `--write` updates that file.
"""

import json
import shutil
import subprocess
import sys

import cases
import machines
import needs
from bare_hosts import BareHosts
from roster import BINARY, PATIENCE, ROOT, wait_until

GOLDEN = ROOT / "tests/golden/core_rights.txt"
NOBODY = 65534
OF_SITES = ["/roster/sites/west", "/roster/failover/web", "/roster/imported/web", "/roster/links/trust"]

# Tries each [operation, path] of its input and prints the names of the errors, or null if it cannot connect. No attempt
# changes anything: it uses a wrong version, or creates an existing znode.
CLIENT = """
import json, logging, os, sys
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.security import OPEN_ACL_UNSAFE

logging.disable()
where, user, options = sys.argv[1], int(sys.argv[2]), json.loads(sys.argv[3])
if user:
    os.setgroups([])
    os.setuid(user)
client = KazooClient(where, timeout=5, **options)
wrong = 987654

def in_multi(path):
    transaction = client.transaction()
    transaction.set_data(path, b"", wrong)
    for result in transaction.commit():
        if isinstance(result, Exception):
            raise result

operations = {
    "read": client.get, "list": client.get_children, "ACL": client.get_acls,
    "create": lambda path: client.create(path, b""), "ephemeral": lambda path: client.create(path, b"", ephemeral=True),
    "make": lambda path: client.create(path, b"", makepath=True),
    "set": lambda path: client.set(path, b"", wrong), "delete": lambda path: client.delete(path, wrong),
    "set ACL": lambda path: client.set_acls(path, OPEN_ACL_UNSAFE, wrong), "multi": in_multi}

def attempt(operation, path):
    try:
        operations[operation](path)
    except KazooException as error:
        return type(error).__name__
    return ""

try:
    client.start(4)
except Exception:
    json.dump(None, sys.stdout)
    sys.exit()
json.dump([attempt(*wish) for wish in json.load(sys.stdin)], sys.stdout)
client.stop()
"""
OPERATIONS = "read list ACL create ephemeral set delete multi".split() + ["set ACL"]


@needs.root
class Strangers(BareHosts):
    count = 3

    def send(self, host, where, wishes, user=0, credentials=None):
        options = {}
        if credentials:
            options = {"use_ssl": True, "verify_certs": False, "certfile": f"{credentials}/host.pem",
                       "keyfile": f"{credentials}/host.key"}
        out = subprocess.run([*host.inside, sys.executable, "-c", CLIENT, where, str(user), json.dumps(options)],
                             input=json.dumps(wishes), capture_output=True, text=True, timeout=60, cwd="/")
        self.assertEqual(out.returncode, 0, out.stderr)
        return json.loads(out.stdout)

    def test_strangers_have_only_the_rights_in_the_golden_file(self):
        first, member, other = (host.start() for host in self.hosts)
        member.roster("join", first.invite())
        other.invite()
        first.roster("register", "--name", "web", "--port", "80")
        first.roster("kv", "put", "app/name", "x")
        member.roster("register", "--name", "api", "--port", "81")
        own, tls = "127.0.0.1:2181", f"{first.address}:2281"
        made = ["/services/web/5f3c", "/services/web/1@router", "/roster/nodes/router", "/roster/locks/backup", "/kafka",
                "/roster/queues/jobs", "/roster/barriers/start", "/roster/virtual/web", "/roster/splits/web",
                "/roster/drained/host9", "/roster/consul/sessions", "/zookeeper/quota/roster",
                "/roster/journal/host2-0000000099", *OF_SITES]
        self.assertEqual(self.send(first, own, [("make", path) for path in made]), [""] * len(made), "root may")

        paths = ["/", "/kafka", "/services", "/services/web", "/services/web/web@host1", "/services/api/api@host2",
                 "/services/web/1@router", "/services/web/5f3c", "/roster", "/roster/nodes", "/roster/nodes/host1",
                 "/roster/nodes/host2", "/roster/nodes/router", "/roster/kv", "/roster/kv/app%2Fname", "/roster/dns",
                 "/roster/drained/host9", "/roster/journal", "/roster/journal/host2-0000000099", "/roster/acl",
                 "/roster/consul/sessions", "/roster/renewals", "/roster/master",
                 "/roster/authority", "/roster/findings/hosts", "/roster/hosts/host2", "/roster/expected/web", "/roster/splits/web",
                 "/roster/virtual/web", *OF_SITES, "/roster/locks", "/roster/locks/backup",
                 "/roster/queues/jobs", "/roster/barriers/start",
                 "/zookeeper/quota/roster"]
        wait_until("all znodes exist", lambda: not any(self.send(first, own, [("read", path) for path in paths])))
        wishes = [(operation, path) for path in paths for operation in OPERATIONS]
        columns = {"local user": self.send(first, own, wishes, NOBODY),
                   "member": self.send(member, tls, wishes, credentials=f"{member.data}/authority"),
                   "another host": self.send(other, tls, wishes) or self.send(other, f"{first.address}:2181", wishes),
                   "another cluster": self.send(other, tls, wishes, credentials=f"{other.data}/authority")}

        lines = ["# What comes through at the core's ports: r read, l list, A read the ACL, c create, e create an ephemeral, s set,",
                 "# d delete, m set in a multi, a set the ACL. The agents are host1, a server, and host2, the member.",
                 f"{'':34}" + " ".join(f"{name:15}" for name in columns).rstrip()]
        for row, path in enumerate(paths):
            words = []
            for replies in columns.values():
                mine = replies and replies[row * len(OPERATIONS):][:len(OPERATIONS)]
                words.append("".join("-" if not mine or mine[i] == "NoAuthError" else letter
                                     for i, letter in enumerate("rlAcesdma")))
            lines.append(f"{path:34}" + " ".join(f"{word:15}" for word in words).rstrip())
        text = "\n".join(lines) + "\n"
        if "--write" in sys.argv:
            GOLDEN.write_text(text)
        self.assertEqual(text, GOLDEN.read_text())
        self.assertIn('client="user ', first.log())
        self.assertEqual(first.addresses("api"), [member.address], "the member itself can write")

    def test_a_user_of_a_host_without_a_server_locks_and_shares_through_the_agent(self):
        first, member, _ = self.hosts
        member.configure('[[grant]]\nuser = "*"\nmay = ["read"]\n[[grant]]\nuser = "nobody"\nmay = ["kv"]\n')
        first.start()
        member.start().roster("join", first.invite())
        self.directory.chmod(0o755)
        binary = shutil.copy(BINARY, self.directory / "roster")

        def as_user(user, *arguments):
            return [*member.inside, "setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups", binary, *arguments]

        def run(user, *arguments):
            return subprocess.run(as_user(user, *arguments), capture_output=True, text=True, timeout=60 * PATIENCE, cwd="/")

        def keep_running(*arguments):
            process = subprocess.Popen(as_user(NOBODY, *arguments, "--", "sleep", "600"), cwd="/")
            self.addCleanup(process.wait)
            self.addCleanup(process.terminate)
            return process

        owner = keep_running("lock", "backup")
        keep_running("share", "mail", "--parts", "2")
        wait_until("the lock names the node", lambda: "host2" in first.roster("locks").stdout)
        wait_until("the share names the node", lambda: "host2" in first.roster("jobs").stdout)
        member.stop()
        member.start()
        self.assertNotEqual(first.roster("lock", "backup", "--wait", "0s", "--", "true", fails=True).returncode, 0)
        owner.terminate()
        owner.wait(20 * PATIENCE)
        self.assertEqual(run(NOBODY, "lock", "backup", "--wait", "30s", "--", "echo", "mine").stdout, "mine\n")
        self.assertEqual(run(NOBODY, "queue", "put", "jobs", "one").returncode, 0)
        self.assertEqual(run(NOBODY, "queue", "take", "jobs").stdout, "one\n")

        refused = run(1, "lock", "backup", "--", "echo", "mine")
        self.assertEqual((refused.returncode != 0, refused.stdout), (True, ""))
        self.assertIn("Permission denied", refused.stderr)
        elsewhere = member.run("curl", "-s", "-w", "%{http_code}", "-o", "/dev/null",
                               f"http://127.0.0.1:8500/v1/roster/core/relay?server={first.address}:2888")
        self.assertEqual(elsewhere.stdout, "400")


if __name__ == "__main__":
    machines.enter()
    cases.main(argv=[argument for argument in sys.argv if argument != "--write"])
