#!/usr/bin/python3
"""Tokens, roles and policies as Consul's tools expect them. Generated writes are compared with a real Consul."""

import random
import unittest
import uuid

from kazoo.client import KazooClient

import cases
from real_consul import Consul
from roster import Agent

READ_ONLY = "00000000-0000-0000-0000-000000000002"


class Case(unittest.TestCase):
    def setUp(self):
        self.agent = self.enterContext(Agent())
        self.admin = self.agent.put("/v1/acl/bootstrap").json()["SecretID"]

    def token(self, **body):
        return self.agent.put("/v1/acl/token", body).json()["SecretID"]

    def assert_refused(self, path, body, said, status=400, verb="PUT"):
        reply = self.agent.request(verb, f"/v1/acl/{path}", body)
        self.assertEqual(reply.status, status, reply.body)
        self.assertIn(said, reply.body.decode())

    def rights(self, secret):
        tries = {"web": ("PUT", "agent/service/register", {"Name": "web"}), "proxy": ("PUT", "agent/service/register", {"Name": "web-sidecar-proxy"}),
                 "db": ("PUT", "agent/service/register", {"Name": "db"}), "node": ("PUT", "catalog/register", {"Node": "web", "Address": "127.0.0.9"}),
                 "find": ("GET", "health/service/db", None), "agent": ("GET", "agent/self", None), "read": ("GET", "kv/a", None), "write": ("PUT", "kv/a", "1"),
                 "tokens": ("GET", "acl/tokens", None), "acl": ("PUT", "acl/token", {})}
        return {name for name, (verb, path, body) in tries.items() if self.agent.request(verb, f"/v1/{path}?token={secret}", body).status != 403}


class Rights(Case):
    def test_a_templated_policy_gives_its_rights_to_a_token_or_role(self):
        for name, rights in (("service", "web proxy find"), ("node", "node find"), ("api-gateway", "web find"), ("dns", "find"),
                             ("nomad-client", "web proxy db find agent read"), ("nomad-server", "web proxy db find agent tokens acl")):
            policy = {"TemplateName": f"builtin/{name}"} | ({} if name.startswith(("dns", "nomad")) else {"TemplateVariables": {"name": "web"}})
            role = self.agent.put("/v1/acl/role", {"Name": name, "TemplatedPolicies": [policy, policy]}).json()

            self.assertEqual(role["TemplatedPolicies"], [policy])
            self.assertEqual(self.rights(self.token(TemplatedPolicies=[policy])), set(rights.split()), name)
            self.assertEqual(self.rights(self.token(Roles=[{"Name": name}])), set(rights.split()), name)
            self.assertEqual(self.rights(self.token(TemplatedPolicies=[policy | {"Datacenters": ["dc2"]}])), set())

    def test_what_would_not_give_its_rights_is_refused_by_name(self):
        for path in ("token", "role"):
            self.assert_refused(path, {"Name": "a", "TemplatedPolicies": [{"TemplateName": "builtin/mesh"}]}, '"builtin/mesh"')
            self.assert_refused(path, {"Name": "a", "TemplatedPolicies": [{"TemplateName": "builtin/service"}]}, 'needs the variable "name"')
            self.assert_refused(path, {"Name": "a", "Partition": "shop"}, "no namespaces or partitions")
        for rules in ('namespace "default" { key_prefix "" { policy = "read" } }', 'namespace_prefix "" { policy = "read" }',
                      'partition "a" { mesh = "write" }', '{"partition_prefix": {"": {"namespace": {}}}}'):
            self.assert_refused("policy", {"Name": "a", "Rules": rules}, "Roster has no namespaces or partitions")

    def test_the_built_in_policy_reads_everything_and_stays(self):
        self.assertEqual(self.agent.get("/v1/acl/policy/name/builtin/global-read-only").json()["ID"], READ_ONLY)
        self.assertEqual(self.rights(self.token(Policies=[{"Name": "builtin/global-read-only"}])), {"find", "agent", "read", "tokens"})
        self.assert_refused(f"policy/{READ_ONLY}", {"Name": "mine"}, "cannot be changed", 403)
        self.assert_refused(f"policy/{READ_ONLY}", None, "cannot be deleted", 403, "DELETE")

    def test_a_check_of_an_external_service_needs_the_right_to_write_that_service(self):
        for node, id, name in (("far", "1", "web"), ("far", "2", "db"), ("other", "1", "db")):
            self.agent.put("/v1/catalog/register", {"Node": node, "Address": "127.0.0.9", "Service": {"ID": id, "Service": name}})
        self.agent.put("/v1/acl/policy", {"Name": "web", "Rules": 'node "far" { policy = "write" }\nservice "web" { policy = "write" }'})
        token = self.token(Policies=[{"Name": "web"}])

        def register(node, *ids, **more):
            body = {"Node": node, "Address": "127.0.0.9", "Checks": [{"Name": f"of-{id}", "ServiceID": id, "Status": "critical"} for id in ids]}
            return self.agent.request("PUT", f"/v1/catalog/register?token={token}", body | more).status

        def checks():
            return {check["CheckID"] for check in self.agent.get("/v1/health/node/far?consistent").json()}

        self.assertEqual([register("far", "2"), register("FAR", "2"), register("far", "", "1", "2"), register("other", "1"),
                          register("far", Service={"Service": "db"}), register("far", "2", Service={"ID": "1", "Service": "web"})], [403] * 6)
        self.assertEqual(checks(), set())
        self.assertEqual(register("far", "", "1"), 200)
        self.assertEqual(checks(), {"of-", "of-1"})

    def test_the_token_anonymous_is_no_token(self):
        self.assertEqual(self.rights("anonymous"), self.rights(""))
        self.assertEqual(self.agent.get("/v1/acl/token/self?token=anonymous").json(), self.agent.get(f"/v1/acl/token/{READ_ONLY}").json())

    def test_what_is_not_there_cannot_be_deleted(self):
        for path in ("token", "policy", "role", "auth-method", "binding-rule"):
            self.assert_refused(f"{path}/{uuid.uuid4()}", None, f"Cannot find {path.replace('-', ' ')} to delete", 404, "DELETE")


class Secrets(Case):
    def test_a_reply_says_why_it_hides_a_secret(self):
        made = self.agent.put(f"/v1/acl/token?token={self.admin}", {})

        self.assertNotIn("X-Roster-Explanation", made.headers)
        for path in ("tokens", f"token/{made.json()['AccessorID']}"):
            reply = self.agent.get(f"/v1/acl/{path}?token={self.admin}")
            self.assertIn("cannot be read again", reply.headers["X-Roster-Explanation"])
            self.assertNotIn(made.json()["SecretID"], reply.body.decode())

    def test_only_the_token_that_has_chosen_a_secret_reads_it_again(self):
        body = {"AccessorID": str(uuid.uuid4()), "SecretID": str(uuid.uuid4())}
        path, other = f"/v1/acl/token/{body['AccessorID']}", self.token(Policies=[{"Name": "global-management"}])

        def readers():
            return [caller for caller in (self.admin, other, "") if self.agent.get(f"{path}?token={caller}").json()["SecretID"] == body["SecretID"]]

        self.agent.put(f"/v1/acl/token?token={self.admin}", body)
        self.agent.put(f"{path}?token={other}", {"Description": "changed", "SecretID": "<hidden>"})
        self.assertEqual(readers(), [self.admin])
        self.agent.put(f"{path}?token={other}", body)
        self.assertEqual(readers(), [other])
        self.assertEqual(self.agent.put(f"{path}/clone?token={other}").json().keys(), self.agent.get(path).json().keys())
        tree = KazooClient(self.agent.coord)
        tree.start(60)
        self.addCleanup(tree.close)
        self.addCleanup(tree.stop)
        self.assertNotIn(body["SecretID"].encode(), tree.get(f"/roster/acl/token-{body['AccessorID']}")[0])


class BesideConsul(Case):
    """Consul 1.7 has no node identities or templated policies, and its status for a refusal is 500."""

    @staticmethod
    def generate(draw):
        """Returns the kind and the body of a write."""
        kind = draw.choice(("policy", "role", "token"))
        body = {"Description": draw.choice(("", "text", "größe \"<a>\""))}
        if kind != "token":
            body["Name"] = draw.choice((*"abcdef", "long" * 32, "x" * 129, "y" * 256, "z" * 257, "", "a b"))
        if kind == "policy":
            body["Rules"] = draw.choice(("", 'key_prefix "a/" {\n  policy = "write"\n}\n', '{"operator": "read"}', 'node "a" { policy = "all" }'))
            body["Datacenters"] = draw.choice((None, [], ["dc1"], ["dc2", "dc1"]))
        else:
            body["Policies"] = [{"Name": draw.choice(("a", "A", "b", "global-management"))} for _ in range(draw.randrange(4))]
            body["ServiceIdentities"] = [{"ServiceName": draw.choice(("web", "web", "db", "db", "")),
                                          "Datacenters": draw.choice((None, ["dc2", "dc1"], ["dc3"]))}
                                         for _ in range(draw.randrange(3))]
        if kind == "token":
            body["Roles"] = [{"Name": draw.choice("ab")} for _ in range(draw.randrange(3))]
        return kind, {name: value for name, value in body.items() if draw.random() < 0.9}

    @staticmethod
    def comparable(item):
        """Leaves out what each side chooses itself. Consul has its identities in any order."""
        item = {name: value for name, value in item.items() if not name.endswith(("ID", "Index", "Hash", "Time"))}
        links = {name: [link["Name"] for link in item[name]] for name in ("Policies", "Roles") if name in item}
        return item | links | {"ServiceIdentities": sorted(item.get("ServiceIdentities", []), key=str)}

    def test_generated_writes_are_read_back_alike(self):
        sides, draw = (self.enterContext(Consul(acls=True)), self.agent), random.Random(73)
        made, accepted = {"policy": [], "role": [], "token": []}, 0
        for _ in range(400):
            kind, body = self.generate(draw)
            ids = draw.choice(made[kind]) if made[kind] and draw.random() < 0.4 else ("", "")
            if ids[0] and draw.random() < 0.2:
                self.assertEqual([side.request("DELETE", f"/v1/acl/{kind}/{one}").status for side, one in zip(sides, ids)], [200, 200])
                made[kind].remove(ids)
                continue
            replies = [side.request("PUT", f"/v1/acl/{kind}/{one}".rstrip("/"), body) for side, one in zip(sides, ids)]
            self.assertEqual(*[reply.status == 200 for reply in replies], (kind, body, [reply.body for reply in replies]))
            if replies[0].status != 200:
                continue
            accepted += 1
            if not ids[0]:
                made[kind].append(ids := tuple(reply.json()["AccessorID" if kind == "token" else "ID"] for reply in replies))
            self.assertEqual(*[self.comparable(side.get(f"/v1/acl/{kind}/{one}").json()) for side, one in zip(sides, ids)], (kind, body))

        for kind, pairs in made.items():  # Their links have followed the renamings and deletions.
            for ids in pairs:
                self.assertEqual(*[self.comparable(side.get(f"/v1/acl/{kind}/{one}").json()) for side, one in zip(sides, ids)])
        self.assertGreater(accepted, 100)


if __name__ == "__main__":
    cases.main()
