"""Calls the agent on this host with the client that openapi-python-client has generated as the package `client`.

Each argument is a JSON list of an operation's module and its parameters. Prints a JSON list with the status and the parsed reply of each.
"""

import importlib
import io
import json
import sys

from client import Client
from client.types import File


def call(module, parameters):
    if "body" in parameters:
        parameters["body"] = File(io.BytesIO(parameters["body"].encode()))
    reply = importlib.import_module(f"client.api.{module}").sync_detailed(client=Client("http://127.0.0.1:8500"), **parameters)
    return reply.status_code, reply.parsed


def plain(value):
    return value.payload.read().decode() if isinstance(value, File) else value.to_dict()


print(json.dumps([call(*json.loads(argument)) for argument in sys.argv[1:]], default=plain))
