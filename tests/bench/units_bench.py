#!/usr/bin/python3
"""Measures systemd units as services: the time from "ready" to the first DNS response, and the cost of mass restarts.

usage: tests/bench/units_bench.py [BINARY [RUNS [UNITS]]]      (default build/release/roster 200 500)

Runs two agents under a real systemd in its own namespaces (needs root). One follows the units; the other has the core and is queried.
"""

import os
import pathlib
import shutil
import socket
import statistics
import subprocess
import sys
import time

READY = pathlib.Path("/run/ready")


def be_a_unit():
    """Starts like a server: notifies systemd after a moment, and saves the time at which it did."""
    time.sleep(0.1)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.connect(os.environ["NOTIFY_SOCKET"])
        ready = time.monotonic()
        systemd.send(b"READY=1")
    READY.with_suffix(".new").write_text(str(ready))
    READY.with_suffix(".new").rename(READY)
    time.sleep(1e6)


def answers(port, name):
    question = b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0\0\1\0\1"
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
        client.settimeout(5)
        client.connect(("127.0.0.1", port))
        client.send(b"\0\1\0\0\0\1\0\0\0\0\0\0" + question)
        return int.from_bytes(client.recv(4096)[6:8], "big")


def measure_ready(runs):
    took = []
    for _ in range(runs):
        subprocess.run(["systemctl", "stop", "ready"], check=True)
        READY.unlink(missing_ok=True)
        while answers(9600, "ready.service.roster.internal"):
            pass
        subprocess.run(["systemctl", "start", "--no-block", "ready"], check=True)
        while not answers(9600, "ready.service.roster.internal"):
            time.sleep(0.0005)
        answered = time.monotonic()
        while not READY.exists():
            pass
        took.append((answered - float(READY.read_text())) * 1000)
    cuts = statistics.quantiles(took, n=100)
    print(f"unit ready -> response of another agent, over {runs:<10}p50 {cuts[49]:.1f} ms, p99 {cuts[98]:.1f} ms   goal p99 < 50 ms")


def measure_storm(units):
    from readings import cpu_seconds  # It is beside this script only inside the host.

    names = [f"load@{i}" for i in range(units)]
    for verb in "start", "restart", "restart":
        pid = int(subprocess.check_output(["systemctl", "show", "-P", "MainPID", "roster"]))
        cpu, begin = cpu_seconds(pid), time.monotonic()
        subprocess.run(["systemctl", verb, *names], check=True)
        done = time.monotonic()
        while answers(9600, "load.service.roster.internal") == 0:
            pass
        settled = subprocess.run(["/host/usr/local/bin/roster", "services", "load", "--json"], capture_output=True, text=True)
        while settled.stdout.count('"systemd:load@') < units:
            time.sleep(0.1)
            settled = subprocess.run(["/host/usr/local/bin/roster", "services", "load", "--json"], capture_output=True, text=True)
        print(f"{units} units, {verb}ed within {done - begin:.1f} s: {cpu_seconds(pid) - cpu:.2f} s of the agent's CPU, "
              f"all registered {time.monotonic() - done:.1f} s later")


def main():
    os.environ.setdefault("ROSTER_BINARY", sys.argv[1] if len(sys.argv) > 1 else "build/release/roster")
    sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))
    import readings
    from service_test import Service

    service = Service("start_beside_another")
    service.setUp()
    try:
        shutil.copy(__file__, service.share)
        shutil.copy(readings.__file__, service.share)
        service.start_beside_another()
        host = service.host
        host.write("/etc/systemd/system/ready.service",
                   "[Service]\nType=notify\nExecStart=/host/units_bench.py unit\n[X-Roster]\nPort=80\n")
        host.write("/etc/systemd/system/load@.service", "[Service]\nExecStart=/bin/sleep inf\n[X-Roster]\nPort=80\n")
        counts = sys.argv[2:4] + ["200", "500"][len(sys.argv[2:4]):]
        sys.stdout.write(host.run("/host/units_bench.py", "inside", *counts, timeout=1800).stdout)
    finally:
        service.doCleanups()


if __name__ == "__main__":
    if sys.argv[1:2] == ["unit"]:
        be_a_unit()
    elif sys.argv[1:2] == ["inside"]:
        measure_ready(int(sys.argv[2]))
        measure_storm(int(sys.argv[3]))
    else:
        main()
