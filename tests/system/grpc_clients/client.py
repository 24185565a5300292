"""Calls examples/grpc_hello.py again and again over one channel, with default settings.

usage: client.py TARGET TIMEOUT_MS

For each call it prints when that began, in milliseconds since 1970, and then the answer, or "!" and the error.
"""

import sys
import time

import grpc

call = grpc.insecure_channel(sys.argv[1]).unary_unary("/hello.Hello/Name")
while True:
    begin = time.time_ns() // 1_000_000
    try:
        answer = call(b"", timeout=int(sys.argv[2]) / 1000).decode()
    except grpc.RpcError as error:
        answer = " ".join(["!", error.code().name, *error.details().split()])
    print(begin, answer, flush=True)
    time.sleep(0.005)
