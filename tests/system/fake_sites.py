"""Gives an agent other sites without a link, by writing the znodes that a link would write. The own site is "east"."""

import json
from collections.abc import Sequence
from typing import Any

from kazoo.client import KazooClient

from roster import Agent


class FakeSites:
    """Use it as a context manager. The sites' keeper is an external node, so no server changes their records."""

    def __init__(self, agent: Agent, **round_trips: int) -> None:
        self.agent, self.round_trips = agent, round_trips
        self.client = KazooClient(agent.coord)

    def __enter__(self) -> "FakeSites":
        self.client.start()
        self.agent.put("/v1/catalog/register", {"Node": "keeper", "Address": "192.0.2.9"})
        self.write("/roster/sites/east", json.dumps({"own": True}))
        for site in self.round_trips:
            self.set_state(site, "linked")
        return self

    def __exit__(self, *_: Any) -> None:
        self.client.stop()
        self.client.close()

    def write(self, path: str, text: str) -> None:
        if self.client.exists(path):
            self.client.set(path, text.encode())
        else:
            self.client.create(path, text.encode(), makepath=True)

    def set_state(self, site: str, state: str) -> None:
        self.write(f"/roster/sites/{site}", json.dumps(
            {"state": state, "since": 1_000_000, "steady": state == "linked", "roundTrip": self.round_trips[site], "keeper": "keeper"}))

    def add_rule(self, service: str) -> None:
        self.write(f"/roster/failover/{service}", "{}")

    def put(self, site: str, service: str, address: str, port: int = 80, tags: Sequence[str] = ()) -> None:
        """Creates or changes the one instance that the site has of the service. It is on the node "h1"."""
        instance = {"name": service, "id": f"{service}@h1", "serviceId": service, "node": "h1", "nodeAddress": address, "port": port,
                    "tags": list(tags), "checks": [{"id": "c", "status": "passing"}]}
        self.write(f"/roster/imported/{service}/{service}@h1@{site}", json.dumps(instance) + "\n" + json.dumps({"name": "h1", "address": address}))
