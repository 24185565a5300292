"""Cloned hosts: copies of a template, and a copy of a host that has joined a cluster."""

import json
import pathlib
import shutil
import signal

import cases
import machines
import needs
from bare_hosts import BareHosts
from readings import ask, metric
from roster import wait_until


class Clones(BareHosts):
    count = 3

    def node_ids(self, host):
        nodes = ask(host, "/v1/catalog/nodes")
        return {node["Node"]: node["ID"] for node in nodes}

    def own_id(self, host):
        return wait_until("its node is registered", lambda: self.node_ids(host).get(host.name))

    def problems(self, host):
        return {(line["Name"], line.get("Problem")) for line in json.loads(host.roster("status", "--json", fails=None).stdout)["Wrong"]}

    def clone(self, original, copy):
        shutil.copytree(original.data, copy.data, ignore=lambda folder, names: [name for name in names if name.endswith(".sock")])
        copy.start()
        wait_until("the copy notices that its name is taken", lambda: metric(copy, "roster_registrar_name_taken") == 1, 30)

    @needs.root  # Commands count only in folders that belong to root.
    def test_a_clone_leaves_a_job_to_its_original_even_if_that_is_slower(self):
        first, original, copy = self.hosts
        for host in (original, copy):
            host.configure(f"[coord]\nsession_timeout = '30s'\n[[command]]\nname = 'mark'\nrun = ['/usr/bin/touch', '{host.directory}/ran']\n")
        first.start()
        original.start()
        original.roster("join", first.invite())
        wait_until("it offers the command", lambda: "mark" in first.roster("jobs", "commands").stdout)
        self.clone(original, copy)

        def state():
            job = json.loads(first.roster("jobs", "show", "1", "--json", fails=None).stdout)
            return [turn["State"] for turn in job["Turns"]]

        original.process.send_signal(signal.SIGSTOP)
        try:
            first.roster("jobs", "run", "mark", "--on", original.name, "--wait", "0s", fails=None)
            wait_until("the task can be claimed", lambda: state() == ["ordered"])
            first.roster("kv", "put", "later", "yes")
            wait_until("the clone knows of a later change", lambda: copy.roster("kv", "get", "later", fails=None).returncode == 0)
        finally:
            original.process.send_signal(signal.SIGCONT)
        wait_until("the job is done", lambda: state() == ["done"])
        self.assertEqual([(host.directory / "ran").exists() for host in (original, copy)], [True, False])

    def test_a_copy_of_a_joined_host_is_reported_everywhere_and_waits_for_an_operator(self):
        first, second, copy = self.hosts
        first.start()
        template = self.own_id(first)
        data = pathlib.Path(second.data)
        data.mkdir(0o700)
        (data / "node-id").write_text(template + "\n")
        second.start()
        self.assertEqual(self.own_id(second), template)
        second.roster("join", first.invite())
        wait_until("it has joined", lambda: first.members() == [first.name, second.name])
        ids = self.node_ids(first)
        self.assertEqual(len(set(ids.values())), 2, ids)

        second.stop()
        (data / "node-id").write_text(template + "\n")
        second.start()
        wait_until("it gives up the copied id", lambda: not (data / "node-id").exists() or (data / "node-id").read_text().strip() != template)
        second.stop()
        second.start()
        wait_until("it has another", lambda: len(set(self.node_ids(first).values())) == 2)

        second.roster("register", "--name", "web", "--port", "80")
        wait_until("it is registered", lambda: first.addresses("web") == [second.address])
        self.clone(second, copy)
        self.assertEqual(metric(copy, "roster_registrar_writes_total"), 0)
        self.assertEqual(metric(copy, "roster_registrar_takeovers_total"), 0)
        self.assertEqual(metric(second, "roster_registrar_takeovers_total"), 0)
        self.assertNotIn("connection lost", second.log().split("ready node=")[-1])
        for host in (first, second):
            wait_until("every host tells of it", lambda host=host: (second.name, "host_cloned") in self.problems(host))
        copy.roster("drain", "--node", second.name, "--now", "--yes", fails=True)

        second.kill()
        second.start()  # It gets its name back at once.
        wait_until("it is back", lambda: metric(second, "roster_registrar_unsettled") == 0)
        self.assertEqual(metric(copy, "roster_registrar_name_taken"), 1)
        second.stop()
        copy.stop()
        copy.start()
        wait_until("the copy still waits", lambda: (second.name, "host_cloned") in self.problems(first))
        self.assertEqual((metric(copy, "roster_registrar_name_taken"), metric(copy, "roster_registrar_writes_total")), (1, 0))

        pathlib.Path(copy.data, "clone").unlink()
        wait_until("the copy gets the name", lambda: first.addresses("web") == [copy.address], 30)
        self.assertEqual(metric(copy, "roster_registrar_name_taken"), 0)
        wait_until("the report ends", lambda: (second.name, "host_cloned") not in self.problems(first))


if __name__ == "__main__":
    machines.enter()
    cases.main()
