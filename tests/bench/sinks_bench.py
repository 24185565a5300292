#!/usr/bin/python3
"""Measures load balancers that follow the catalog: the delay until a change is live, lost requests during changes, and CPU time.

usage: tests/bench/sinks_bench.py [--binary build/release/roster] [--consul-template PROGRAM] [PART…]      (parts: default all)

The balancers and the instances are real processes on loopback; 8 clients send requests all the time, each on a new connection.
`many` needs registration_load in the build directory of the binary.
"""

import argparse
import os
import pathlib
import re
import statistics
import subprocess
import sys
import time

PARTS = ("latency", "changes", "power", "template", "many")
parser = argparse.ArgumentParser(usage=__doc__)
parser.add_argument("parts", nargs="*", metavar="PART", default=PARTS)
parser.add_argument("--binary", type=pathlib.Path, default="build/release/roster")
parser.add_argument("--consul-template", type=pathlib.Path)
parser.add_argument("--changes", type=int, default=300, help="number of changes in `latency`")
parser.add_argument("--seconds", type=int, default=30, help="duration of `many`")
arguments = parser.parse_args()
os.environ["ROSTER_BINARY"] = str(arguments.binary.resolve())
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

import sinks_test  # noqa: E402
from roster import wait_until  # noqa: E402

LOAD = arguments.binary.resolve().parent / "tests/bench/registration_load"


def show(what, figures, goal=""):
    print(f"{what:<70}{figures:>42}{'   goal ' + goal if goal else ''}", flush=True)


def milliseconds(times):
    times = sorted(times)
    return f"p50 {statistics.median(times) * 1000:.1f} ms, p99 {times[int(len(times) * 0.99)] * 1000:.1f} ms"


def processor_seconds(pid):
    """Returns the CPU time of a process and of its children that have exited."""
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


def resident_mb(pid):
    return int(re.search(r"VmRSS:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[1]) / 1024


class Started:
    """Starts a load balancer and an agent with the fixtures of the system tests."""

    def __init__(self, kind):
        self.bed = kind("run")
        self.bed.setUp()

    def __enter__(self):
        return self.bed

    def __exit__(self, *_):
        self.bed.doCleanups()


class ConsulTemplate(sinks_test.Nginx):
    """nginx that is configured by consul-template, through the agent's API, instead of a sink."""

    def setUp(self):
        super().setUp()
        self.agent.stop()
        self.start_agent("")
        self.template.write_text("""upstream web {
            zone web 64k;{{range service "web"}}
            server {{.Address}}:{{.Port}} weight=1;{{else}}
            server 127.0.0.1:1 down;{{end}}
        }""")
        self.follower = self.run_daemon(
            str(arguments.consul_template), "-consul-addr", f"127.0.0.1:{self.agent.http_port}", "-log-level", "err", "-wait", "200ms:500ms",
            "-template", f"{self.template}:{self.folder}/upstreams.conf:kill -HUP $(cat {self.folder}/pid)")


def measure_latency(bed):
    """Measures the time from a registration until HAProxy has the server."""
    instance, = bed.instances(1)
    from_request, from_reply = [], []
    for i in range(arguments.changes):
        service = {"Name": "web", "ID": f"i{i}", "Address": "127.0.0.1", "Port": instance.port}
        begin = time.monotonic()
        bed.agent.put("/v1/agent/service/register", service)
        acknowledged = time.monotonic()
        wait_until("it is live", lambda name=f" i{i}.": name in bed.ask("show servers state web"), every=0.0002)
        from_request.append(time.monotonic() - begin)
        from_reply.append(time.monotonic() - acknowledged)
    show("HAProxy: registration sent -> live", milliseconds(from_request), "p99 < 50 ms")
    show("  the same, from the acknowledgement", milliseconds(from_reply))


def show_lost(what, load, goal="0"):
    show(what, f"{len(load.failures)} of {load.count} requests lost, worst {load.worst * 1000:.0f} ms", goal)


def measure_changes(bed, name):
    old, new = bed.instances(4), bed.instances(4)
    bed.register(*old[:2])
    bed.expect_answers(*old[:2])

    def lost(what, change):
        with sinks_test.Load(bed.port, clients=8) as load:
            change()
        show_lost(f"{name}: {what}", load)

    def scale():
        for _ in range(3):
            bed.register(*old)
            bed.expect_answers(*old)
            bed.deregister(*old[2:])
            bed.expect_answers(*old[:2])

    def deploy():
        bed.register(*old)
        bed.expect_answers(*old)
        for i, (before, after) in enumerate(zip(old, new)):
            bed.register(after)
            bed.agent.put(f"/v1/roster/drain/web-{before.port}")
            bed.expect_answers(*old[i + 1:], *new[:i + 1])
            bed.deregister(before)
            before.stop()

    def restart():
        bed.agent.kill()
        bed.agent.start()
        bed.expect_answers(*new)

    lost("2 to 4 instances and back, three times", scale)
    lost("rolling deployment of 4 instances with drain", deploy)
    lost("agent killed and started", restart)


def measure_deployment(bed, name, *programs):
    """Replaces instances as a deployment script does: starts a new one, drains the old one with `roster drain --wait`, kills it."""
    def start():
        process, port = bed.run_instance()
        bed.agent.put("/v1/agent/service/register", {"Name": "web", "ID": f"web-{port}", "Address": "127.0.0.1", "Port": port})
        return process, port

    old = [start() for _ in range(4)]
    wait_until("all answer", lambda: bed.answering(24) == {str(port) for _, port in old}, 30)
    def cost():
        return sum(processor_seconds(program.pid) for program in programs)

    before, begin = cost(), time.monotonic()
    with sinks_test.Load(bed.port, clients=8) as load:
        for process, port in old:
            start()
            code, said = bed.drain(bed.agent, port, "30s")
            assert code == 0, said
            process.kill()
            bed.agent.put(f"/v1/agent/service/deregister/web-{port}")
    show_lost(f"nginx by {name}: 4 instances replaced by a script", load)
    show("  which took", f"{time.monotonic() - begin:.1f} s, {cost() - before:.2f} s of CPU")


def measure_many(bed):
    """Measures 1,000 services with 10 instances each, in HAProxy and in a file, while they change."""
    names = ["web", *(f"svc-{number:05}" for number in range(1000))]
    small, large = bed.folder / "small", bed.folder / "large"
    (bed.folder / "list").write_text("{{#services}}{{name}}{{#instances}} {{endpoint}}{{/instances}}\n{{/services}}")
    small.touch()
    bed.agent.stop()
    table = '[[sink]]\nname = "{}"\nkind = "template"\nservices = ["{}"]\ntemplate = "{}/list"\ninto = "{}"\nwait_max = "200ms"\n'
    bed.start_agent(bed.sink_table('", "'.join(names).join('""'), server="") + table.format("large", "svc-*", bed.folder, large)
                    + table.format("small", "web", bed.folder, small))
    agent = bed.agent.process.pid

    def until_small(number):
        begin = time.monotonic()
        bed.agent.put("/v1/agent/service/register", {"Name": "web", "ID": "web", "Address": "10.0.0.1", "Port": 1000 + number})
        wait_until("the small file has the change", lambda: f":{1000 + number}\n" in small.read_text(), 60, every=0.001)
        return time.monotonic() - begin

    def change(rate, seconds):
        load = subprocess.Popen([LOAD, bed.agent.coord, f"127.0.0.1:{bed.agent.dns_port}", str(agent), "1000", str(rate),
                                 str(seconds), "10"], stdout=subprocess.PIPE, text=True)
        load.stdout.readline()  # The first line means that all services exist.
        return load

    change(1, 1).communicate()
    wait_until("HAProxy has them", lambda: bed.ask("show servers state").count("\n") > 10_000, 120, every=1)
    until_small(0)
    number = 0
    for rate in (1, 100, 5000):
        load = change(rate, arguments.seconds)
        cost, proxy, begin, times = processor_seconds(agent), bed.proxy_seconds(), time.monotonic(), []
        while load.poll() is None:
            number += 1
            times.append(until_small(number))
            time.sleep(0.2)
        took = time.monotonic() - begin
        changes = load.stdout.read().rsplit('"changes": ', 1)[1].split(",")[0]
        show(f"10,000 instances, {rate} changes/s ({changes} made): the agent",
             f"{(processor_seconds(agent) - cost) / took:.0%} of a core, {resident_mb(agent):.0f} MB")
        show("  HAProxy", f"{(bed.proxy_seconds() - proxy) / took:.0%} of a core")
        show("  delay until a change of another service is in its file", milliseconds(times))
        wait_until("all sinks are live", lambda: all(
            sink["Live"] == sink["Wanted"] and not sink["Error"] for sink in bed.agent.get("/v1/roster/sinks").json()), 120)


class LargeHaproxy(sinks_test.Haproxy):
    def proxy_seconds(self):
        """Returns the CPU time of HAProxy's master and workers."""
        children = pathlib.Path(f"/proc/{self.haproxy.pid}/task/{self.haproxy.pid}/children").read_text().split()
        return sum(map(processor_seconds, [self.haproxy.pid, *children]))


if __name__ == "__main__":
    if "latency" in arguments.parts:
        with Started(sinks_test.Haproxy) as haproxy:
            measure_latency(haproxy)
    if "changes" in arguments.parts:
        for kind in (sinks_test.Haproxy, sinks_test.Nginx):
            with Started(kind) as balancer:
                measure_changes(balancer, kind.__name__)
    if "power" in arguments.parts:
        with Started(sinks_test.Haproxy) as haproxy:
            haproxy.start_with_retries()
            show_lost("HAProxy: power loss of 3 of 8 hosts at once", haproxy.lose_power(8, 3))
    if "template" in arguments.parts:
        with Started(sinks_test.Nginx) as nginx:
            measure_deployment(nginx, "a sink", nginx.agent.process)
        if arguments.consul_template:
            with Started(ConsulTemplate) as nginx:
                measure_deployment(nginx, "consul-template", nginx.follower, nginx.agent.process)
    if "many" in arguments.parts:
        with Started(LargeHaproxy) as haproxy:
            measure_many(haproxy)
