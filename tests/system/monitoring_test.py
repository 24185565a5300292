#!/usr/bin/python3
"""The alerts and the dashboard, in a real Prometheus that scrapes a real agent, and a real Alertmanager."""

import http.server
import json
import pathlib
import re
import shutil
import socket
import subprocess
import tempfile
import threading
import unittest
import urllib.parse
import urllib.request

import cases
from roster import ROOT, Agent, free_port, wait_until

ALERTS = ROOT / "packaging/monitoring/roster-alerts.yml"
DASHBOARD = ROOT / "packaging/monitoring/roster-dashboard.json"


class Prometheus:
    """Scrapes one agent every second, with our alerts."""

    def __init__(self, agent, directory, alertmanagers=()):
        self.address = f"127.0.0.1:{free_port()}"
        (directory / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": [str(ALERTS)],
            "alerting": {"alertmanagers": [{"static_configs": [{"targets": list(alertmanagers)}]}]},
            "scrape_configs": [{"job_name": "roster", "static_configs": [{"targets": [f"127.0.0.1:{agent.http_port}"]}]}]}))
        self.log = open(directory / "prometheus.log", "w")
        self.process = subprocess.Popen(["prometheus", f"--config.file={directory}/prometheus.yml",
                                         f"--storage.tsdb.path={directory}/data", f"--web.listen-address={self.address}"],
                                        stdout=self.log, stderr=self.log)

    def get(self, path, **query):
        with urllib.request.urlopen(f"http://{self.address}/api/v1/{path}?{urllib.parse.urlencode(query)}", timeout=10) as reply:
            return json.load(reply)["data"]

    def find(self, expression):
        try:
            return self.get("query", query=expression)["result"]
        except OSError as error:
            if getattr(error, "code", 503) == 503:
                return []  # Prometheus is still starting.
            raise AssertionError(f"{expression}: {error.read().decode()}") from None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait(10)
        self.log.close()


class Alertmanager:
    """Sends findings to a web hook. `sent` has the alerts that arrived there."""

    def __init__(self, directory):
        self.address, self.sent = f"127.0.0.1:{free_port()}", []

        class Hook(http.server.BaseHTTPRequestHandler):
            def do_POST(hook):
                self.sent += json.loads(hook.rfile.read(int(hook.headers["Content-Length"])))["alerts"]
                hook.send_response_only(200)
                hook.end_headers()

        self.hook = http.server.HTTPServer(("127.0.0.1", 0), Hook)
        threading.Thread(target=self.hook.serve_forever).start()
        (directory / "alertmanager.yml").write_text(json.dumps({
            "route": {"receiver": "nobody", "group_wait": "0s", "group_interval": "1s",
                      "routes": [{"receiver": "hook", "matchers": ["alertname=RosterFinding"]}]},
            "receivers": [{"name": "nobody"}, {"name": "hook", "webhook_configs": [{"url": f"http://127.0.0.1:{self.hook.server_port}/"}]}]}))
        self.process = subprocess.Popen(["prometheus-alertmanager", f"--config.file={directory}/alertmanager.yml", "--log.level=error",
                                         f"--storage.path={directory}/alerts", f"--web.listen-address={self.address}",
                                         "--cluster.listen-address="])

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait(10)
        self.hook.shutdown()
        self.hook.server_close()


def dashboard_queries():
    """Replaces Grafana's variables in a query."""
    panels = json.loads(DASHBOARD.read_text())["panels"]
    return [target["expr"].replace("$job", ".*").replace("$__rate_interval", "10s")
            for panel in panels for target in panel.get("targets", [])]


class Monitoring(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="roster-test-"))
        self.addCleanup(shutil.rmtree, self.directory, True)

    def test_all_queried_metrics_are_exported(self):
        config = self.directory / "roster.toml"
        config.write_text(f'data_dir = "{self.directory}/data"\n[dns]\nlisten = ["127.0.0.1:0"]\n'
                          '[http]\nlisten = ["127.0.0.1:0"]\n[coord]\nlisten = ["127.0.0.1:0"]\n[coord.backup]\n'
                          '[[service]]\nname = "web"\nport = 80\n  [[service.check]]\n  ttl = "1h"\n'
                          '[[service]]\nname = "ill"\nport = 1\n  [[service.check]]\n  tcp = "127.0.0.1:1"\n  interval = "1s"\n')
        with Agent(config=config, data_dir=self.directory / "data") as agent, Prometheus(agent, self.directory) as prometheus:
            wait_until("the agent is scraped", lambda: prometheus.find("roster_catalog_connected == 1"))
            rules = [rule for group in prometheus.get("rules")["groups"] for rule in group["rules"]]
            queries = dashboard_queries()
            self.assertGreater(min(len(rules), len(queries)), 5)
            for query in queries + [rule["query"] for rule in rules]:
                prometheus.find(query)  # This fails if the query is malformed.
                for series in re.findall(r"\b(?:roster_\w+|process_\w+|up)\b(?:{[^}]*})?", query):
                    wait_until(f"{series} is exported, for: {query}", lambda: prometheus.find(series))
            wait_until("the service is reported as down", lambda: [
                alert for alert in prometheus.get("alerts")["alerts"]
                if (alert["labels"]["alertname"], alert["labels"].get("service")) == ("RosterServiceDown", "web")])

    def test_a_finding_reaches_a_person_through_alertmanager_and_is_resolved(self):
        with socket.socket() as service, Agent("--node", "host1") as agent, Alertmanager(self.directory) as alertmanager, \
                Prometheus(agent, self.directory, [alertmanager.address]):
            service.bind(("127.0.0.1", 0))
            port = service.getsockname()[1]
            agent.put("/v1/agent/service/register", {"Name": "web", "Address": "127.0.0.1", "Port": port,
                                                     "Check": {"TCP": f"127.0.0.1:{port}", "Interval": "1s"}})

            fired, = wait_until("the alert fires", lambda: alertmanager.sent[:1], 60)
            self.assertEqual([fired["status"], *map(fired["labels"].get, ("kind", "service", "host"))], ["firing", "check_failed", "web", "host1"])
            self.assertIn("check failed", fired["annotations"]["summary"])
            self.assertIn("roster status", fired["annotations"]["action"])

            service.listen(1000)
            wait_until("it is resolved", lambda: (alertmanager.sent[-1]["status"], alertmanager.sent[-1]["labels"]) == ("resolved", fired["labels"]), 60)

    def test_important_alerts_fire(self):
        done = subprocess.run(["promtool", "test", "rules", str(ROOT / "tests/system/alerts.yml")], capture_output=True, text=True,
                              timeout=60)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


if __name__ == "__main__":
    cases.main()
