#!/usr/bin/python3
"""The pods of a real Kubernetes as instances: labels, credentials, and what happens when the API server or an agent fails."""

import json
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

import cases
import kubernetes_api
import private_host
from kubernetes_api import NODES, PORT, Kubernetes, Link, Mock, Namespace, manual
from private_host import Daemon
from roster import DIG, PATIENCE, ROOT, SHORT_SESSION, Agent, pause, wait_until
from tls_test import Authority

WEB = {"roster.name": "web"}
A, B, C = "10.1.0.1", "10.1.0.2", "10.1.0.3"
TWO_PORTS = {"http": 8080, "metrics": 9090}


class Case(unittest.TestCase):
    """The agent `client` has the core, and does not follow Kubernetes. All questions go to it."""

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.agents = []
        self.client = self.start(Agent("--node", "client"))

    def start(self, agent):
        self.agents.append(agent)
        self.addCleanup(agent.stop)
        return agent.start()

    def agent(self, name, *arguments, **options):
        return self.start(kubernetes_api.agent(self.folder, name, self.client, *arguments, **options))

    def entries(self, service="web"):
        return self.client.get(f"/v1/health/service/{service}").json()

    def instances(self, service="web"):
        return {entry["Service"]["ID"]: (entry["Service"]["Address"], entry["Service"]["Port"]) for entry in self.entries(service)}

    def status(self):
        status = json.loads(private_host.roster("status", "--json", "--http-addr", f"127.0.0.1:{self.client.http_port}").stdout)
        return status["Wrong"] + status["Soon"] + status["Notices"]

    def problems(self):
        return sorted({line["Problem"] for line in self.status() if line["Problem"]})

    def await_equal(self, read, expected):
        try:
            wait_until(expected, lambda: read() == expected, every=0.05)
        except AssertionError:
            print(*(f"--- log of {agent.node} ---\n{agent.log()}" for agent in self.agents), self.status(), sep="\n", file=sys.stderr)
            self.assertEqual(read(), expected)

    def await_dns(self, *addresses, service="web"):
        self.await_equal(lambda: self.client.addresses(f"{service}.service.roster.internal"), sorted(addresses))

    def await_problems(self, *names):
        self.await_equal(self.problems, sorted(names))

    def await_gone(self, agent):
        self.await_equal(lambda: self.client.get(f"/v1/catalog/node/{agent.node}").json(), None)


class Real(Case):
    """A case with a namespace of its own in the real Kubernetes. The Service "web" has the pod web-a."""

    kubernetes = None
    count = 0

    @classmethod
    def setUpClass(cls):
        if Real.kubernetes is None:
            Real.kubernetes = kubernetes = unittest.enterModuleContext(Kubernetes())
            Real.kubeconfig = kubernetes.kubeconfig(kubernetes.folder / "roster", f"--token={kubernetes.token}")

    def setUp(self):
        super().setUp()
        self.shop = self.namespace()
        self.shop.pod("web-a", A)
        self.web = self.shop.service("web", WEB, type="NodePort")

    def namespace(self):
        Real.count += 1
        namespace = Namespace(self.kubernetes, f"shop{Real.count}")
        self.addCleanup(namespace.clear)
        return namespace

    def follow(self, node="follower", session_timeout="10s", **keys):
        return self.agent(node, kubernetes={"kubeconfig": self.kubeconfig, **keys}, session_timeout=session_timeout)

    def linked(self):
        """Returns a link to the API server, and a kubeconfig that uses it."""
        link = self.enterContext(Link())
        return link, self.kubernetes.kubeconfig(self.folder / f"link-{link.port}", f"--token={self.kubernetes.token}", server=f"https://127.0.0.1:{link.port}")

    def await_named(self, problem, *services):
        """Waits until the lines of this problem name exactly these Services."""
        def named():
            text = json.dumps([line for line in self.status() if line["Problem"] == problem])
            listed = self.kubernetes.call("GET", f"{self.shop.path}/services")["items"]
            return sorted(name for name in (item["metadata"]["name"] for item in listed) if re.search(rf"{self.shop.name}\W{name}(?![\w-])", text))
        self.await_equal(named, sorted(services))


class Pods(Real):
    def test_only_ready_pods_are_instances(self):
        self.shop.pod("web-b", B, ready=False)
        self.follow()
        self.await_dns(A)
        self.assertEqual(self.instances(), {f"{self.shop.name}.web.web-a": (A, 8080)})
        self.assertEqual([entry["Node"]["Node"] for entry in self.entries()], ["kubernetes"])
        self.assertEqual(self.client.healthy_ports("web"), [8080])
        self.assertEqual([line.split()[-2] for line in self.client.dig("web.service.roster.internal", "SRV")[1]], ["8080"])
        self.assertEqual(self.status(), [])

        self.shop.set_ready("web-b", True)
        self.await_dns(A, B)
        self.shop.set_ready("web-a", False)
        self.await_equal(self.instances, {f"{self.shop.name}.web.web-b": (B, 8080)})
        self.shop.set_ready("web-b", False)
        self.await_dns()
        self.await_named("kubernetes_not_ready", "web")
        self.shop.set_ready("web-a", True)
        self.await_dns(A)
        self.await_equal(self.status, [])

    def test_a_terminating_pod_drains(self):
        self.shop.pod("web-b", B)
        self.follow()
        self.await_dns(A, B)
        self.shop.delete("pods/web-b", grace=600)
        self.await_dns(A)
        draining = {entry["Service"]["Address"]: any(check["Type"] == "draining" for check in entry["Checks"]) for entry in self.entries()}
        self.assertEqual(draining, {A: False, B: True})
        self.assertEqual(self.status(), [])
        self.shop.delete("pods/web-b")
        self.await_equal(self.instances, {f"{self.shop.name}.web.web-a": (A, 8080)})

    def test_labels_give_name_port_tags_meta_and_the_expected_number(self):
        self.shop.service("web-by-name", {"roster.name": "", "roster.port": "metrics"}, TWO_PORTS)
        self.shop.service("web-by-number", {"roster.name": "front", "roster.port": "8080"}, TWO_PORTS)
        self.follow()
        self.await_equal(lambda: [self.client.healthy_ports(name) for name in ("web", "web-by-name", "front")], [[8080], [9090], [8080]])
        self.shop.label("web", {"roster.tags": "blue_v2", "roster.meta.rack": "r7", "roster.expect": "2"})
        self.await_dns(A, service="blue.web")
        service = self.entries()[0]["Service"]
        self.assertEqual((service["Tags"], service["Meta"].get("rack")), (["blue", "v2"], "r7"))
        self.await_equal(lambda: [(line["Name"], line["Serving"], line["Expected"]) for line in self.status()], [("web", 1, 2)])

    def test_a_service_without_a_clear_port_is_refused_and_other_bad_labels_are_left_out(self):
        bad = {"web-large": {"roster.port": "70000"}, "web-unknown": {"roster.port": "grpc"}, "web-unclear": {}}
        odd = {"web-typo": {"roster.tgas": "blue"}, "web-expect": {"roster.expect": "many"}, "web-meta": {"roster.meta.a.b": "c"}}
        for name, labels in (bad | odd).items():
            self.shop.service(name, {"roster.name": "", **labels}, TWO_PORTS if name in bad else {"http": 8080})
        self.follow()
        self.await_named("kubernetes_refused", *bad)
        self.await_named("kubernetes_left_out", *odd)
        for name in "web", *odd:
            self.await_dns(A, service=name)
        self.assertEqual([name for name in bad if self.entries(name)], [])
        for name in bad | odd:
            self.shop.label(name, {"roster.port": "http", "roster.tgas": None, "roster.expect": None, "roster.meta.a.b": None})
            self.await_dns(A, service=name)
        self.await_problems()

    def test_a_service_that_cannot_have_instances_is_named(self):
        self.shop.service("outside", {"roster.name": ""}, type="ExternalName", externalName="db.example.com", selector=None)
        self.shop.service("web-misspelt", {"roster.name": ""}, {"": "htpp"})
        self.shop.service("unselected", {"roster.name": ""}, selector=None)
        self.follow()
        self.await_named("kubernetes_refused", "outside", "web-misspelt")
        self.await_named("kubernetes_empty", "unselected")
        self.assertEqual(self.entries("web-misspelt"), [])

    def test_a_headless_service_needs_no_port(self):
        self.kubernetes.call("POST", f"{self.shop.path}/services", {
            "metadata": {"name": "peers", "labels": {"roster.name": ""}}, "spec": {"clusterIP": "None", "selector": {"app": "web"}}})
        self.follow()
        self.await_dns(A, service="peers")

    def test_a_pod_that_is_published_before_it_is_ready_is_found_but_does_not_pass(self):
        self.shop.pod("peers-b", B, ready=False)
        self.shop.service("peers", {"roster.name": ""}, publishNotReadyAddresses=True)
        self.follow()
        self.await_dns(B, service="peers")
        self.assertEqual(self.client.healthy_ports("peers"), [])
        self.await_named("kubernetes_not_ready", "peers")
        before = self.entries("peers")
        self.shop.pod("web-c", C)
        self.await_dns(A, C)
        self.assertEqual(self.entries("peers"), before)
        self.shop.set_ready("peers-b", True)
        self.await_equal(lambda: self.client.healthy_ports("peers"), [8080])
        self.await_problems()

    def test_one_name_in_two_namespaces_is_a_notice(self):
        other = self.namespace()
        other.pod("web-b", B)
        other.service("web", WEB)
        self.follow()
        self.await_dns(A, B)
        self.await_problems("kubernetes_merged")
        other.label("web", {"roster.name": "staging"})
        self.await_problems()

    def test_instances_go_with_the_label_and_with_the_service(self):
        self.follow()
        self.await_dns(A)
        self.shop.label("web", {"roster.name": None})
        self.await_equal(self.instances, {})
        self.shop.label("web", WEB)
        self.await_dns(A)
        self.shop.label("web", {"roster.name": "front"})
        self.await_dns(A, service="front")
        self.await_equal(self.instances, {})
        self.shop.delete("services/web")
        self.await_equal(lambda: self.instances("front"), {})
        self.await_problems("kubernetes_empty")

    def test_node_ports_of_the_nodes_with_a_ready_pod(self):
        def on(*nodes):
            return {f"{self.shop.name}.web.{node}": (NODES[node], self.web["spec"]["ports"][0]["nodePort"]) for node in nodes}

        self.shop.pod("web-b", B)
        self.shop.pod("web-c", C, node="node2", ready=False)
        self.follow(address="node")
        self.await_equal(self.instances, on("node1"))
        self.shop.set_ready("web-c", True)
        self.await_equal(self.instances, on("node1", "node2"))
        self.shop.delete("pods/web-a")
        self.shop.delete("pods/web-c")
        self.await_equal(self.instances, on("node1"))
        self.await_dns(NODES["node1"])
        self.shop.service("web-inside", {"roster.name": ""})  # It has no node port.
        self.await_named("kubernetes_refused", "web-inside")

    def test_an_agent_follows_one_namespace_under_its_own_name(self):
        other = self.namespace()
        other.pod("web-b", B)
        other.service("web", WEB)
        self.follow("one", namespace=other.name, name="east")
        self.await_dns(B)
        self.follow("two", namespace=self.shop.name, name="west")
        self.await_equal(lambda: sorted((entry["Node"]["Node"], entry["Service"]["Address"]) for entry in self.entries()), [("east", B), ("west", A)])

    def test_an_agent_with_other_settings_for_the_same_name_says_so(self):
        self.follow("one")
        self.await_dns(A)
        self.follow("two", namespace="other")
        self.await_problems("import_refused")
        self.await_dns(A)

    def test_the_name_of_another_node_is_refused(self):
        self.client.put("/v1/catalog/register", {"Node": "printer", "Address": C, "Service": {"Service": "print"}})
        self.follow(name="printer")
        self.await_problems("import_refused")
        self.await_dns(C, service="print")
        self.assertEqual(self.entries(), [])

    def test_a_list_of_several_pages(self):
        names = {f"web-{number}" for number in range(120)}
        for name in names:
            self.shop.service(name, {"roster.name": ""})
        wait_until("each has its slice", lambda: len(self.kubernetes.slices()) > len(names))
        self.follow()
        self.await_equal(lambda: names - set(self.client.get("/v1/catalog/services").json()), set())

    def test_a_pod_and_a_host_offer_one_service(self):
        self.enterContext(socket.create_server((B, 9000)))
        follower = self.follow()
        follower.put("/v1/agent/service/register", {"Name": "web", "Address": B, "Port": 9000})
        self.await_dns(A, B)
        self.shop.delete("services/web")
        self.await_dns(B)
        self.shop.service("web", WEB)
        follower.put("/v1/agent/service/deregister/web")
        self.await_dns(A)

    def test_an_instance_that_is_deregistered_by_hand_comes_back(self):
        self.follow()
        self.await_dns(A)
        for what in ({"ServiceID": f"{self.shop.name}.web.web-a"}, {}):
            created = self.entries()[0]["Service"]["CreateIndex"]
            self.client.put("/v1/catalog/deregister", {"Node": "kubernetes", **what})
            self.await_equal(lambda: [entry["Service"]["CreateIndex"] > created for entry in self.entries()], [True])


class Examples(Real):
    def test_the_api_server_accepts_the_manifests_and_their_probes_pass(self):
        applied = self.kubernetes.kubectl("apply", "--dry-run=server", "--validate=strict", "--output=json", f"--filename={ROOT}/examples/kubernetes")
        pods = {item["kind"]: item["spec"]["template"]["spec"] for item in json.loads(applied)["items"] if "template" in item.get("spec", {})}
        server, sidecar = pods["StatefulSet"]["containers"][0], pods["Deployment"]["initContainers"][0]

        for probe in (server["readinessProbe"], sidecar["startupProbe"], sidecar["readinessProbe"]):
            self.await_equal(lambda probe=probe: self.client.get(probe["httpGet"]["path"]).status, 200)


class Credentials(Real):
    def test_the_account_of_the_pod(self):
        folder = pathlib.Path("/var/run/secrets/kubernetes.io/serviceaccount")
        private_host.write_file(folder / "token", self.kubernetes.token)
        self.addCleanup(shutil.rmtree, folder)
        (folder / "namespace").write_text("roster")
        shutil.copy(self.kubernetes.authority.pem, folder / "ca.crt")
        self.agent("pod", kubernetes={"service_account": True}, env={"KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": str(PORT)})
        self.await_dns(A)

    def test_kubeconfigs_as_kubectl_writes_them(self):
        kubernetes, folder = self.kubernetes, self.kubernetes.folder  # kubectl makes paths relative if the files are beside the kubeconfig.
        certificate, key = kubernetes.authority.issue("client", "/CN=system:serviceaccount:roster:roster")
        with_certificate = (f"--client-certificate={certificate}", f"--client-key={key}")
        kubernetes.kubeconfig(folder / "files", *with_certificate)
        kubernetes.kubeconfig(folder / "embedded", *with_certificate, "--embed-certs", embed=True)
        (folder / "json").write_text(kubernetes.kubectl("config", "view", "--raw", "--output=json", config=folder / "embedded"))
        kubernetes.kubeconfig(folder / "contexts", f"--token={kubernetes.token}")
        kubernetes.kubectl("config", "set-credentials", "another", "--token=wrong", config=folder / "contexts")
        kubernetes.kubectl("config", "set-context", "another", "--cluster=test", "--user=another", config=folder / "contexts")
        (folder / "no-root").write_text((folder / "contexts").read_text().replace("ca.pem", "server.pem"))
        token = f"token: {kubernetes.token}"
        (folder / "merged").write_text(f"shared: &login {{{token}}}\n" + (folder / "contexts").read_text().replace(token, "<<: *login"))
        names = ["contexts", "embedded", "files", "json", "merged", "no-root"]
        for name in names:
            self.follow(f"with-{name}", kubeconfig=folder / name, name=name)
        self.await_equal(lambda: sorted(entry["Node"]["Node"] for entry in self.entries()), names)

    def test_broken_kubeconfigs_are_problems_until_they_are_mended(self):
        good = self.kubernetes.kubeconfig(self.folder / "good", f"--token={self.kubernetes.token}").read_text()
        plugin = self.kubernetes.kubeconfig(self.folder / "exec", "--exec-command=touch", f"--exec-arg={self.folder}/ran",
                                            "--exec-api-version=client.authentication.k8s.io/v1beta1")
        broken = {"missing": None, "empty": "", "garbage": "clusters: [{\n\t\0", "plugin": plugin.read_text(),
                  "context": good.replace("current-context: me@test", "current-context: another"),
                  "token": good.replace(self.kubernetes.token, "wrong"),
                  "misplaced": good.replace("token:", "tokenFile:"),
                  "authority": good.replace(str(self.kubernetes.authority.pem), str(Authority(self.folder).pem))}
        for name, text in broken.items():
            if text is not None:
                (self.folder / name).write_text(text)
            self.follow(f"with-{name}", kubeconfig=self.folder / name, name=name)
        self.await_equal(lambda: {line["Name"] for line in self.status() if line["Problem"] == "kubernetes_away"}, {f"with-{name}" for name in broken})
        self.assertEqual(self.entries(), [])
        self.assertFalse((self.folder / "ran").exists())
        self.assertNotIn(self.kubernetes.token[:40], json.dumps(self.status()))
        for name in "missing", "empty", "garbage", "plugin", "context", "misplaced":
            ran = private_host.roster("validate", str(self.folder / f"with-{name}/roster.toml"))
            self.assertEqual(ran.returncode, 1, name)
            self.assertIn(f"{self.folder}/{name}:", ran.stderr)
            self.assertNotIn(self.kubernetes.token[:40], ran.stderr)
        for name in broken:
            (self.folder / name).write_text(good)
        self.await_equal(lambda: sorted(entry["Node"]["Node"] for entry in self.entries()), sorted(broken))
        self.await_problems()

    def test_a_rotated_token_file(self):
        token = self.folder / "token"
        token.write_text(self.kubernetes.account("old") + "\n")
        self.kubernetes.kubectl("create", "clusterrolebinding", "old", "--clusterrole=roster", "--serviceaccount=roster:old")
        link = self.enterContext(Link())
        config = self.kubernetes.kubeconfig(self.folder / "config", server=f"https://127.0.0.1:{link.port}")
        self.kubernetes.kubectl("config", "set", "users.me.tokenFile", str(token), config=config)
        self.follow(kubeconfig=config)
        self.await_dns(A)
        token.write_text(self.kubernetes.token + "\n")
        self.kubernetes.kubectl("delete", "clusterrolebinding", "old")
        link.cut()  # An open watch needs no rights.
        self.shop.pod("web-b", B)
        link.mend()
        self.await_dns(A, B)

    def test_missing_rights_are_a_problem_until_they_are_given(self):
        self.follow(kubeconfig=self.kubernetes.kubeconfig(self.folder / "config", f"--token={self.kubernetes.account('new')}"))
        self.await_problems("kubernetes_away")
        self.assertEqual(self.entries(), [])
        self.kubernetes.kubectl("create", "clusterrolebinding", "new", "--clusterrole=roster", "--serviceaccount=roster:new")
        self.await_dns(A)
        self.await_problems()


class Failures(Real):
    def test_instances_stay_while_the_api_server_is_away(self):
        self.shop.pod("web-b", B)
        link, kubeconfig = self.linked()
        follower = self.follow(kubeconfig=kubeconfig)
        self.await_dns(A, B)
        before = self.entries()
        link.cut()
        self.shop.delete("pods/web-b")
        self.shop.pod("web-c", C)
        self.await_problems("kubernetes_away")
        self.assertTrue(all(line["SinceMs"] for line in self.status()))
        follower.terminate()
        self.await_gone(follower)
        follower.start()
        self.await_problems("kubernetes_away")
        self.assertEqual(self.entries(), before)
        link.mend()
        self.await_dns(A, C)
        self.assertIn(before[0], self.entries())
        self.await_problems()

    def take_over(self, fail, session_timeout=SHORT_SESSION):
        """The agent that starts first writes. A change of another Service shows that the second has taken over."""
        link, kubeconfig = self.linked()
        first = self.follow("first", session_timeout, kubeconfig=kubeconfig)
        self.await_dns(A)
        before = self.entries()
        self.follow("second").wait_for_node()
        fail(first, link)
        self.shop.service("web-later", {"roster.name": ""})
        self.await_dns(A, service="web-later")
        self.assertEqual(self.entries(), before)
        self.shop.pod("web-b", B)
        self.await_dns(A, B)
        self.assertNotIn("import_abandoned", self.problems())
        return first

    def test_another_agent_takes_over_from_one_that_is_killed(self):
        self.take_over(lambda first, _: first.kill())

    def test_another_agent_takes_over_from_one_that_is_stopped(self):
        self.take_over(lambda first, _: first.terminate())

    def test_another_agent_takes_over_from_one_that_loses_the_api_server(self):
        self.take_over(lambda _, link: link.cut())

    def test_another_agent_takes_over_from_one_that_goes_on_without_kubernetes(self):
        def restart(first, _):
            first.kill()
            (self.folder / "first/roster.toml").write_text("")
            first.start()  # It continues its session.

        self.take_over(restart, session_timeout="30s")

    def test_a_writer_that_wakes_up_undoes_nothing(self):
        first = self.take_over(lambda first, link: (pause(first.process), link.silence()))
        before = self.entries()
        first.process.send_signal(signal.SIGCONT)
        self.client.wait_for_node("first")
        self.shop.delete("services/web-later")
        self.await_dns(service="web-later")
        self.assertEqual(self.entries(), before)

    def test_an_agent_that_has_missed_changes_does_not_undo_them(self):
        """The second agent is next in line, and cannot know yet that its watch is dead."""
        first = self.follow("first")
        self.await_dns(A)
        link, kubeconfig = self.linked()
        self.follow("second", kubeconfig=kubeconfig).wait_for_node()
        wait_until("it has listed, and watches", lambda: len(link.clients) > 3)  # slices and Services
        self.follow("third").wait_for_node()
        link.silence()
        self.shop.pod("web-b", B)
        self.shop.delete("pods/web-a")
        self.await_equal(self.instances, {f"{self.shop.name}.web.web-b": (B, 8080)})  # DNS lacks web-a already while it terminates.
        before = self.entries()
        first.terminate()
        self.shop.service("web-later", {"roster.name": ""})
        wait_until("the answers change, or the third agent writes", lambda: self.entries() != before or self.entries("web-later"), 45)
        self.assertEqual(self.entries(), before)

    def test_abandoned_instances_stay_until_they_are_removed_as_the_manual_says(self):
        follower = self.follow()
        self.await_dns(A)
        follower.terminate()
        self.await_problems("import_abandoned")
        self.await_dns(A)
        pathlib.Path("/run/roster").mkdir(exist_ok=True)
        self.agent("service", env={"RUNTIME_DIRECTORY": "/run/roster"})
        subprocess.run(manual("console", "deregister").removeprefix("$ "), shell=True, check=True, capture_output=True, timeout=30 * PATIENCE)
        self.await_equal(self.instances, {})
        self.await_problems()


class Mocked(Case):
    """The pod at C is on the last page, so it would be lost if the agent took a part of a list for all of it."""

    def setUp(self):
        super().setUp()
        self.mock = self.enterContext(Mock(A, C))
        self.agent("follower", kubernetes={"kubeconfig": self.mock.kubeconfig(self.folder / "config")})
        self.await_dns(A, C)
        self.mock.await_watch()
        self.last = self.entries()[-1]

    def await_pods(self, *addresses):
        self.await_dns(*addresses)
        self.assertIn(self.last, self.entries())
        self.mock.await_watch()
        self.await_problems()

    def test_a_watch_expires_with_a_status(self):
        self.mock.change(B, C)
        self.mock.end_watch()
        self.await_pods(B, C)

    def test_a_watch_expires_with_an_event(self):
        self.mock.addresses = (B, C)  # The version stays, so only the event is a reason to list again.
        self.mock.end_watch(json.dumps({"type": "ERROR", "object": Mock.GONE}).encode() + b"\n")
        self.await_pods(B, C)

    def test_a_list_expires_between_its_pages(self):
        self.mock.change(A, C)
        self.mock.between_pages = (B, C)
        self.mock.end_watch()
        self.await_pods(B, C)

    def test_garbage_in_a_watch_changes_nothing(self):
        before = self.entries()
        for garbage in (b"<html>\xff\n", b'{"type": "DELETED", "object": 7}\n', b'{"type": "ADDED", "obj'):
            self.mock.end_watch(garbage)
            self.mock.await_watch()
        self.assertEqual(self.entries(), before)

    def test_garbage_for_a_list_changes_nothing(self):
        self.mock.change(B, C)
        self.mock.garbage = b"<html>\xff"
        self.mock.end_watch()
        for garbage in (b"{}", b"[" * 100_000, None):
            wait_until("the agent has got it", lambda: self.mock.spoilt)
            self.await_dns(A, C)
            self.mock.garbage, self.mock.spoilt = garbage, 0
        self.await_pods(B, C)


class CoreDns(Case):
    def test_the_block_of_the_manual_forwards_to_agents(self):
        def answers():
            return subprocess.run([*DIG, "@127.0.0.1", "+short", "db.service.roster.internal"], capture_output=True, text=True).stdout.split()

        subprocess.run(["ip", "address", "replace", "10.0.0.1/8", "dev", "lo"], check=True)
        (self.folder / "Corefile").write_text(manual("text", "forward"))
        coredns = self.enterContext(Daemon(kubernetes_api.program("coredns"), "-conf", str(self.folder / "Corefile")))
        one, _ = (self.agent(f"dns{number}", dns_listen=f"10.0.0.{number}:8600") for number in (1, 2))
        self.client.put("/v1/agent/service/register", {"Name": "db", "Address": A})
        coredns.wait_for(lambda: answers() == [A])
        one.kill()
        self.client.put("/v1/agent/service/register", {"Name": "db", "Address": B})
        self.await_equal(answers, [B])


if __name__ == "__main__":
    private_host.enter(*kubernetes_api.PACKAGES)
    cases.main()
