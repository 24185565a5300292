#!/usr/bin/python3
"""A gRPC server that answers with its name, and its client. They need Debian's python3-grpcio, or grpcio from PyPI.

    grpc_hello.py serve NAME ADDRESS:PORT     SIGTERM stops it gracefully
    grpc_hello.py call TARGET                 makes 100 calls, and prints who has answered
"""

import concurrent.futures
import signal
import sys

import grpc


def serve(name: str, address: str) -> None:
    server = grpc.server(concurrent.futures.ThreadPoolExecutor())
    method = grpc.unary_unary_rpc_method_handler(lambda _request, _context: name.encode())
    server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("hello.Hello", {"Name": method})])
    print(server.add_insecure_port(address), flush=True)
    signal.signal(signal.SIGTERM, lambda *_: server.stop(grace=5))
    server.start()
    server.wait_for_termination()


def call(target: str) -> None:
    with grpc.insecure_channel(target) as channel:
        ask = channel.unary_unary("/hello.Hello/Name")
        try:
            print(*sorted({ask(b"", timeout=20).decode() for _ in range(100)}))
        except grpc.RpcError as error:
            sys.exit(error.details())


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["serve", name, address]:
            serve(name, address)
        case ["call", target]:
            call(target)
        case _:
            sys.exit(__doc__)
