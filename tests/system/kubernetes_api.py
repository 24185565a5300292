"""A real Kubernetes without kubelets, on a private host; and a mock of its API for what the real one does not do on request."""

import contextlib
import http.client
import http.server
import json
import os
import pathlib
import queue
import re
import socket
import socketserver
import ssl
import subprocess
import tempfile
import threading
import urllib.parse

import needs
import private_host
from private_host import Daemon
from roster import PATIENCE, ROOT, Agent, wait_until
from tls_test import Authority, openssl

PACKAGES = ("python3-kazoo",)  # for private_host.enter()
PORT = 6443
NODES = {"node1": "10.2.0.1", "node2": "10.2.0.2", "node3": "10.2.0.3"}
SLICES = "/apis/discovery.k8s.io/v1/endpointslices"
ADMIN = "token-of-admin"


def program(name):
    return str(needs.unpacked(f"kubernetes/bin/{name}"))


def manual(language, word):
    """Returns the block of docs/kubernetes.md that has this language and this word."""
    return next(block for block in re.findall(rf"```{language}\n(.*?)```", (ROOT / "docs/kubernetes.md").read_text(), re.S) if word in block)


def agent(folder, name, core, *arguments, kubernetes=None, **options):
    """Returns an agent that uses the core of another. `kubernetes` has the keys of its [kubernetes]."""
    config = folder / name / "roster.toml"
    config.parent.mkdir(exist_ok=True)
    config.write_text("[kubernetes]\n" + "".join(f"{key} = {json.dumps(value, default=str)}\n" for key, value in kubernetes.items()) if kubernetes else "")
    return Agent("--node", name, "--config", str(config), *arguments, connect=core.coord, **options)


class Kubernetes(contextlib.ExitStack):
    """etcd, the API server and the controllers of EndpointSlices, with three nodes and the manual's rights. All of 10.0.0.0/8 is local."""

    def __enter__(self):
        assert os.environ.get(private_host.INSIDE), "this is the real machine: call private_host.enter() first"
        try:
            self.start()
        except BaseException:
            self.close()
            raise
        return self

    def start(self):
        self.folder = folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(dir="/run")))
        subprocess.run(["ip", "address", "replace", "10.0.0.1/8", "dev", "lo"], check=True)
        self.authority = Authority(folder)
        self.trust = ssl.create_default_context(cafile=self.authority.pem)
        certificate, key = self.authority.issue("server")
        openssl("ecparam", "-genkey", "-name", "prime256v1", "-noout", "-out", folder / "accounts.key")
        (folder / "tokens.csv").write_text(f"{ADMIN},admin,1,system:masters\n")
        self.launch("etcd", f"--data-dir={folder}/etcd")
        self.server = self.launch(
            "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1", f"--secure-port={PORT}", "--advertise-address=10.0.0.1",
            f"--tls-cert-file={certificate}", f"--tls-private-key-file={key}", f"--client-ca-file={self.authority.pem}",
            f"--service-account-key-file={folder}/accounts.key", f"--service-account-signing-key-file={folder}/accounts.key", "--service-account-issuer=test",
            f"--token-auth-file={folder}/tokens.csv", "--authorization-mode=RBAC", "--service-cluster-ip-range=10.96.0.0/16",
            "--disable-admission-plugins=ServiceAccount")
        self.admin = self.kubeconfig(folder / "admin", f"--token={ADMIN}")
        self.server.wait_for(self.is_ready, 60)
        self.launch("kube-controller-manager", f"--kubeconfig={self.admin}", "--leader-elect=false", "--secure-port=0",
                    "--controllers=endpointslice,garbagecollector", "--kube-api-qps=1000", "--kube-api-burst=1000")
        for name, address in NODES.items():
            addresses = [{"type": "Hostname", "address": name}, {"type": "InternalIP", "address": address}]
            self.call("POST", "/api/v1/nodes", {"metadata": {"name": name}, "status": {"addresses": addresses}})
        self.kubectl("apply", "-f", "-", input=manual("yaml", "ClusterRole"))
        self.token = self.kubectl(*manual("console", "create token").split()[2:]).strip()
        first = Namespace(self, "first")
        first.service("first", {"roster.name": ""})
        wait_until("the controllers work", self.slices, 30)
        first.clear()

    def launch(self, name, *arguments):
        daemon = Daemon(program(name), *arguments).__enter__()
        self.callback(lambda: (daemon.process.kill(), daemon.process.wait()))  # Asked to end, the API server waits for its clients.
        return daemon

    def is_ready(self):
        with contextlib.suppress(OSError, AssertionError):
            return self.call("GET", "/readyz")

    def send(self, method, path, body=None):
        connection = http.client.HTTPSConnection("127.0.0.1", PORT, context=self.trust, timeout=30 * PATIENCE)
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        connection.request(method, path, body and json.dumps(body), {"Authorization": f"Bearer {ADMIN}", "Content-Type": kind, "Connection": "close"})
        return connection.getresponse()

    def call(self, method, path, body=None):
        with self.send(method, path, body) as reply:
            text = reply.read()
        assert reply.status < 300, f"{method} {path}: {reply.status} {text!r}"
        return json.loads(text) if text.startswith(b"{") else text

    def slices(self):
        return self.call("GET", f"{SLICES}?labelSelector=roster.name")["items"]

    def kubectl(self, *words, config=None, input=None):
        ran = subprocess.run([program("kubectl"), f"--kubeconfig={config or self.admin}", f"--cache-dir={self.folder}/cache", *words],
                             input=input, capture_output=True, text=True, timeout=30 * PATIENCE)
        assert ran.returncode == 0, ran.stderr
        return ran.stdout

    def account(self, name):
        """Creates a service account in the namespace "roster", and returns its token."""
        accounts = "/api/v1/namespaces/roster/serviceaccounts"
        self.call("POST", accounts, {"metadata": {"name": name}})
        return self.call("POST", f"{accounts}/{name}/token", {"spec": {}})["status"]["token"]

    def kubeconfig(self, path, *credentials, server=f"https://127.0.0.1:{PORT}", embed=False):
        """Lets kubectl write a kubeconfig. `credentials` are options of `kubectl config set-credentials`."""
        trust = [f"--certificate-authority={self.authority.pem}", f"--embed-certs={embed}"]
        for words in (["set-cluster", "test", f"--server={server}", *trust], ["set-credentials", "me", *credentials],
                      ["set-context", "me@test", "--cluster=test", "--user=me"], ["use-context", "me@test"]):
            self.kubectl("config", *words, config=path)
        return path


class Namespace:
    """A namespace, and what kubelets would say about its pods. A Service has the pods whose names start with its own and a hyphen."""

    def __init__(self, kubernetes, name):
        self.kubernetes, self.name, self.path = kubernetes, name, f"/api/v1/namespaces/{name}"
        kubernetes.call("POST", "/api/v1/namespaces", {"metadata": {"name": name}})

    def service(self, name, labels, ports=None, **spec):
        """`ports` are the pods' ports by name. The Service's own are 80, 81 and so on."""
        listed = [{"name": key, "port": 80 + i, "targetPort": port} for i, (key, port) in enumerate((ports or {"": 8080}).items())]
        return self.kubernetes.call("POST", f"{self.path}/services", {
            "metadata": {"name": name, "labels": labels}, "spec": {"selector": {"app": name.split("-")[0]}, "ports": listed, **spec}})

    def label(self, service, labels):
        """Changes labels. None removes one."""
        self.kubernetes.call("PATCH", f"{self.path}/services/{service}", {"metadata": {"labels": labels}})

    def pod(self, name, address, ready=True, node="node1"):
        self.kubernetes.call("POST", f"{self.path}/pods", {
            "metadata": {"name": name, "labels": {"app": name.split("-")[0]}}, "spec": {"nodeName": node, "containers": [{"name": "app", "image": "app"}]}})
        self.set_ready(name, ready, phase="Running", podIP=address, podIPs=[{"ip": address}])

    def set_ready(self, pod, ready, **more):
        self.kubernetes.call("PATCH", f"{self.path}/pods/{pod}/status", {"status": {"conditions": [{"type": "Ready", "status": str(ready)}], **more}})

    def delete(self, what, grace=0):
        """With a grace period, a pod stays terminating, because no kubelet ends it."""
        self.kubernetes.call("DELETE", f"{self.path}/{what}?gracePeriodSeconds={grace}")

    def clear(self):
        self.delete("services")
        wait_until("the slices have gone", lambda: all(item["metadata"]["namespace"] != self.name for item in self.kubernetes.slices()))


class Serving:
    """Runs a server of socketserver on a free port until the end of the `with` block."""

    daemon_threads = True

    def __enter__(self):
        self.port = self.server_address[1]
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Link(Serving, socketserver.ThreadingTCPServer):
    """A way to the API server that can be cut or go silent, while the test still reaches the server."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), None)
        self.is_cut, self.is_silent, self.clients = False, False, []

    def finish_request(self, client, _):
        def copy(source, target):
            with contextlib.suppress(OSError):
                while data := source.recv(65536):
                    if not self.is_silent:
                        target.sendall(data)
            with contextlib.suppress(OSError):
                if not self.is_silent:
                    target.shutdown(socket.SHUT_RDWR)

        self.clients.append(client)
        if not self.is_cut:
            with socket.create_connection(("127.0.0.1", PORT)) as server:
                threading.Thread(target=copy, args=(server, client), daemon=True).start()
                copy(client, server)

    def cut(self):
        self.is_cut = True
        for client in self.clients:
            with contextlib.suppress(OSError):
                client.shutdown(socket.SHUT_RDWR)

    def silence(self):
        self.is_silent = True

    def mend(self):
        self.is_cut = False


class Mock(Serving, http.server.ThreadingHTTPServer):
    """An API server with the Service "web". Each pod has its own slice and its own page. Only the newest version can be watched or continued."""

    GONE = {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "Expired", "message": "too old resource version", "code": 410}

    def __init__(self, *addresses):
        super().__init__(("127.0.0.1", 0), MockRequest)
        self.version, self.addresses = 1, addresses
        self.unready = set()  # those of the addresses whose pods are not ready
        self.watches = queue.Queue()  # A queue for each open watch. It sends what it gets from there, and ends.
        self.between_pages = None  # the addresses that the Service gets after the next first page
        self.garbage = None  # the answer to each list
        self.spoilt = 0  # how many lists got it

    def change(self, *addresses):
        """Changes the pods without an event."""
        self.version, self.addresses = self.version + 1, addresses

    def end_watch(self, last=b""):
        self.watches.get(timeout=15 * PATIENCE).put(last)

    def await_watch(self):
        wait_until("the agent watches", self.watches.qsize)

    @staticmethod
    def name_pod(address):
        return "web-" + address.split(".")[-1]

    def page(self, number):
        address = self.addresses[number]
        pod, is_ready = self.name_pod(address), address not in self.unready
        more = {"continue": f"{self.version}/{number + 1}+="} if number + 1 < len(self.addresses) else {}
        return {"kind": "EndpointSliceList", "apiVersion": "discovery.k8s.io/v1", "metadata": {"resourceVersion": str(self.version), **more}, "items": [{
            "metadata": {"name": pod, "namespace": "shop", "uid": pod, "resourceVersion": str(self.version),
                         "labels": {"kubernetes.io/service-name": "web", "roster.name": "web"}},
            "addressType": "IPv4", "ports": [{"name": "", "protocol": "TCP", "port": 8080}],
            "endpoints": [{"addresses": [address], "conditions": {"ready": is_ready, "serving": is_ready, "terminating": False}, "nodeName": "node1",
                           "targetRef": {"kind": "Pod", "namespace": "shop", "name": pod}}]}]}

    def kubeconfig(self, path):
        path.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "mock", "contexts": [{"name": "mock", "context": {"cluster": "mock", "user": "me"}}],
            "clusters": [{"name": "mock", "cluster": {"server": f"http://127.0.0.1:{self.port}"}}], "users": [{"name": "me", "user": {"token": "any"}}]}))
        return path


class MockRequest(http.server.BaseHTTPRequestHandler):
    disable_nagle_algorithm = True
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        mock, query = self.server, dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query))
        version, number = query.get("continue", f"{mock.version}/0+=").removesuffix("+=").split("/")
        if not self.path.startswith(SLICES):
            self.answer(403, b"{}")  # The agent needs no other right.
        elif (query["resourceVersion"] if "watch" in query else version) != str(mock.version):
            self.answer(410, json.dumps(mock.GONE).encode())
        elif "watch" in query:
            self.watch()
        elif (garbage := mock.garbage) is not None:
            mock.spoilt += 1
            self.answer(200, garbage)
        else:
            page = mock.page(int(number))
            if mock.between_pages:
                mock.change(*mock.between_pages)
                mock.between_pages = None
            self.answer(200, json.dumps(page).encode())

    def begin(self, status, *header):
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header(*header)
        self.end_headers()

    def answer(self, status, body):
        self.begin(status, "Content-Length", len(body))
        self.wfile.write(body)

    def watch(self):
        self.begin(200, "Transfer-Encoding", "chunked")
        self.server.watches.put(end := queue.Queue())
        last = end.get()
        self.wfile.write((b"%x\r\n%s\r\n" % (len(last), last) if last else b"") + b"0\r\n\r\n")

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def log_message(self, *_):
        pass
