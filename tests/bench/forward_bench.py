#!/usr/bin/python3
"""Measures the agent's memory while forwarded queries wait for a silent upstream server, and afterwards.

usage: tests/bench/forward_bench.py [BINARY]      (default build/release/roster)

Everything runs on loopback and is stopped at the end.
"""

import os
import pathlib
import socket
import struct
import sys
import tempfile
import time

os.environ.setdefault("ROSTER_BINARY", sys.argv[1] if len(sys.argv) > 1 else "build/release/roster")
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

from readings import metric  # noqa: E402
from roster import Agent, wait_until  # noqa: E402

CONFIG = """
data_dir = "{directory}/data"
[dns]
listen = ["127.0.0.1:0"]
[dns.forward]
servers = ["127.0.0.1:{port}"]
timeout = "10s"
tries = 1
[http]
listen = ["127.0.0.1:0"]
[coord]
listen = ["127.0.0.1:0"]
"""


def resident_mb(agent):
    status = pathlib.Path(f"/proc/{agent.process.pid}/status").read_text()
    return int(status.split("VmRSS:")[1].split()[0]) / 1000


def under_way(agent):
    return int(metric(agent, "roster_dns_forward_under_way"))


def ask(client, number):
    name = b"".join(bytes([len(label)]) + label for label in (b"q%d" % number, b"example", b"com", b""))
    client.send(struct.pack("!HHHHHH", number % 65536, 0x100, 1, 0, 0, 0) + name + struct.pack("!HH", 1, 1))


def main():
    with tempfile.TemporaryDirectory() as directory, socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as upstream, \
            socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
        upstream.bind(("127.0.0.1", 0))
        config = pathlib.Path(directory) / "roster.toml"
        config.write_text(CONFIG.format(directory=directory, port=upstream.getsockname()[1]))
        with Agent(config=config) as agent:
            client.connect(("127.0.0.1", agent.dns_port))
            print(f"{'idle':<40}{resident_mb(agent):8.1f} MB")
            number = 0
            for count in (1000, 10_000):
                for _ in range(count):
                    ask(client, number)
                    number += 1
                    if number % 100 == 0:  # The queue from each worker to the forwarder holds 1,024 queries.
                        time.sleep(0.01)
                time.sleep(0.5)
                print(f"{f'{under_way(agent)} queries in flight':<40}{resident_mb(agent):8.1f} MB")
                wait_until("all have failed", lambda: under_way(agent) == 0, 60, 0.2)
                time.sleep(45)  # The forwarder keeps their state for a while, to recognize late responses.
                print(f"{'  afterwards':<40}{resident_mb(agent):8.1f} MB")


main()
