#!/usr/bin/python3
"""Login by JWT: auth methods, binding rules, key servers, and the end of the tokens. PyJWT signs."""

import base64
import concurrent.futures
import contextlib
import datetime
import hashlib
import hmac
import http.client
import http.server
import json
import pathlib
import re
import ssl
import subprocess
import tempfile
import threading
import time
import unittest
import uuid

import jwt
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from kazoo.client import KazooClient

import cases
import machines
from bare_hosts import BareHosts
from readings import metric
from roster import Agent, free_port, wait_until

KEY, OTHER_KEY = (rsa.generate_private_key(65537, 2048) for _ in range(2))
DAY = 24 * 3600


def pem(key):
    return key.public_key().public_bytes(serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo).decode()


def encoded(part):
    return base64.urlsafe_b64encode(part if isinstance(part, bytes) else json.dumps(part).encode()).rstrip(b"=").decode()


def jwk(key, kid):
    public = key.public_key()
    if isinstance(key, ed25519.Ed25519PrivateKey):
        return {"kid": kid, "kty": "OKP", "crv": "Ed25519", "x": encoded(public.public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw))}
    numbers, size = public.public_numbers(), (key.key_size + 7) // 8
    if isinstance(key, rsa.RSAPrivateKey):
        return {"kid": kid, "kty": "RSA", "use": "sig", "n": encoded(numbers.n.to_bytes(size)), "e": encoded(numbers.e.to_bytes(3))}
    return {"kid": kid, "kty": "EC", "crv": f"P-{key.key_size}", "x": encoded(numbers.x.to_bytes(size)), "y": encoded(numbers.y.to_bytes(size))}


def claims(**changes):
    now = int(time.time())
    return {name: value for name, value in ({"aud": "consul.io", "iat": now, "exp": now + 3600, "nomad_service": "web"} | changes).items() if value is not None}


def signed(key=KEY, algorithm="RS256", header=None, **changes):
    return jwt.encode(claims(**changes), key, algorithm, header)


def method(name="nomad", more=None, **config):
    keys = {} if "JWKSURL" in config else {"JWTValidationPubKeys": [pem(KEY)]}
    mappings = {"nomad_service": "nomad_service", "/job/space": "space"}
    return {"Name": name, "Type": "jwt", "Config": {"BoundAudiences": ["consul.io"], "ClaimMappings": mappings, **keys, **config}, **(more or {})}


def rule(kind="service", name="${value.nomad_service}", **more):
    return {"AuthMethod": "nomad", "BindType": kind, "BindName": name, **more}


class KeyServer(http.server.ThreadingHTTPServer):
    """Serves `keys` and counts the fetches. It hangs while `answers` is cleared. `client` is the last User-Agent."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.server.fetches += 1
            self.server.client = self.headers["User-Agent"]
            self.server.answers.wait()
            with contextlib.suppress(OSError):
                self.send_response(200)
                self.end_headers()
                self.wfile.write(json.dumps({"keys": self.server.keys}).encode())

        def log_message(self, *_):
            pass

    def __init__(self, *keys, tls=None):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.keys, self.fetches, self.answers = list(keys), 0, threading.Event()
        self.answers.set()
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"http{'s' if tls else ''}://127.0.0.1:{self.server_port}/jwks.json"
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_):
        self.answers.set()
        self.shutdown()
        self.server_close()


class Case(unittest.TestCase):
    def setUp(self):
        self.agent = self.enterContext(Agent())
        self.agent.put("/v1/acl/bootstrap")

    def set_up(self, body=None, *rules):
        self.agent.put("/v1/acl/auth-method", body or method())
        return [self.agent.put("/v1/acl/binding-rule", one).json() for one in rules or [rule()]]

    def try_login(self, bearer=None, name="nomad", **more):
        return self.agent.request("POST", "/v1/acl/login", {"AuthMethod": name, "BearerToken": bearer or signed(), **more})

    def login(self, *arguments, **more):
        reply = self.try_login(*arguments, **more)
        self.assertEqual(reply.status, 200, reply.body)
        return reply.json()

    def assert_refused(self, reply, status, said):
        self.assertEqual(reply.status, status, reply.body)
        self.assertIn(said, reply.body.decode())

    def works(self, token):
        return self.agent.get(f"/v1/acl/token/self?token={token['SecretID']}").status == 200

    def tree(self):
        client = KazooClient(self.agent.coord)
        client.start(60)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        return client

    def await_problem(self, name):
        wait_until(f"status has {name}", lambda: name.encode() in self.agent.get("/v1/roster/overview").body)


class Tokens(Case):
    def test_a_workload_logs_in_registers_and_logs_out(self):
        self.set_up()
        token = self.login(Meta={"requested_by": "nomad"})
        register, secret = "/v1/agent/service/register", token["SecretID"]

        self.assertEqual((token["AuthMethod"], token["Local"], token["ServiceIdentities"], token["Description"]),
                         ("nomad", True, [{"ServiceName": "web"}], 'token created via login: {"requested_by":"nomad"}'))
        self.assertEqual([self.agent.request("PUT", f"{register}?token={secret}", {"Name": name}).status for name in ("web", "db")], [200, 403])
        self.assertEqual([one["AccessorID"] for one in self.agent.get("/v1/acl/tokens?authmethod=nomad").json()], [token["AccessorID"]])
        self.assert_refused(self.agent.request("PUT", f"/v1/acl/token/{token['AccessorID']}/clone"), 400, "Cannot clone")
        self.agent.put(f"/v1/acl/token/{token['AccessorID']}", token | {"Description": "changed"})
        self.assertEqual(self.agent.request("POST", f"/v1/acl/logout?token={secret}").json(), True)
        self.assertFalse(self.works(token))
        self.agent.put(f"/v1/acl/login?token={secret}", {"AuthMethod": "nomad", "BearerToken": signed() + "\n"})

    def test_only_the_token_of_a_login_can_log_out(self):
        token = self.agent.put("/v1/acl/token", {}).json()

        self.assert_refused(self.agent.request("POST", f"/v1/acl/logout?token={token['SecretID']}"), 403, "wasn't created via login")
        self.assert_refused(self.agent.request("POST", "/v1/acl/logout"), 403, "ACL not found")
        self.assertTrue(self.works(token))

    def test_a_token_lasts_as_its_method_says_or_else_a_year(self):
        for more, seconds in (({}, 365 * DAY), ({"MaxTokenTTL": "1m"}, 60), ({"MaxTokenTTL": "87600h"}, 3650 * DAY)):
            self.set_up(method(more=more))
            token = self.login()
            begin, end = (datetime.datetime.fromisoformat(token[field]) for field in ("CreateTime", "ExpirationTime"))
            self.assertEqual((end - begin).total_seconds(), seconds)

    def test_the_master_warns_before_the_year_ends_and_removes_what_has_expired(self):
        self.set_up()
        tree, old, over = self.tree(), self.login(), self.login()
        for token, days in ((old, 29), (over, -1)):
            path = f"/roster/acl/login-{token['AccessorID']}"
            tree.set(path, json.dumps(json.loads(tree.get(path)[0]) | {"ExpiresMs": int(time.time() + days * DAY) * 1000}).encode())
        self.agent.put("/v1/acl/auth-method", method(more={"MaxTokenTTL": "87600h"}))  # It also wakes the master.

        self.await_problem("logins_ending")
        wait_until("the expired one is gone", lambda: not tree.exists(path), 20)
        self.assertEqual((self.works(old), self.works(over)), (True, False))

    def test_a_deleted_method_takes_its_rules_and_tokens_along(self):
        self.set_up()
        self.set_up(method("other"), rule(AuthMethod="other"))
        tree, token, kept = self.tree(), self.login(), self.login(name="other")
        self.agent.put("/v1/acl/auth-method/nomad", method(more={"Description": "changed"}))
        self.assertTrue(self.works(token))

        self.assertEqual(self.agent.request("DELETE", "/v1/acl/auth-method/nomad").status, 200)

        self.assertEqual((self.works(token), self.works(kept)), (False, True))
        self.assert_refused(self.try_login(), 403, 'auth method "nomad" not found')
        self.agent.put("/v1/acl/auth-method", method())
        self.assertFalse(self.works(token))
        self.assertEqual([one["AuthMethod"] for one in self.agent.get("/v1/acl/binding-rules").json()], ["other"])
        wait_until("their znodes are gone", lambda: sum(name.startswith(("login-", "rule-")) for name in tree.get_children("/roster/acl")) == 2)

    def test_a_method_that_loses_its_longest_life_says_so(self):
        self.set_up(method(more={"MaxTokenTTL": "1h"}))

        self.assertIn("new tokens last a year", self.agent.put("/v1/acl/auth-method/nomad", method()).headers["X-Roster-Warning"])

    def test_only_its_own_logout_ends_a_stream(self):
        self.set_up(None, rule("policy", "builtin/global-read-only"))
        own, streams = self.login(), []
        for query in ("", f"?token={own['SecretID']}"):
            connection = self.enterContext(contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.agent.http_port, timeout=30)))
            connection.request("GET", f"/v1/roster/events{query}")
            streams.append(connection.getresponse())

        def who_learns_of(name):
            self.agent.put("/v1/agent/service/register", {"Name": name})
            return [any(name.encode() in line for line in stream) for stream in streams]

        self.agent.put(f"/v1/acl/logout?token={self.login()['SecretID']}")
        self.assertEqual(who_learns_of("first-news"), [True, True])
        self.agent.put(f"/v1/acl/logout?token={own['SecretID']}")
        self.assertEqual(who_learns_of("second-news"), [True, False])

    def test_a_query_that_outwaits_its_logout_is_refused(self):
        self.set_up(None, rule("policy", "builtin/global-read-only"))
        secret, index = self.login()["SecretID"], self.agent.get("/v1/kv/late").index

        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = pool.submit(self.agent.get, f"/v1/kv/late?index={index}&token={secret}")
            wait_until("it waits", lambda: metric(self.agent, "roster_http_waiting_queries") == 1)
            self.agent.put(f"/v1/acl/logout?token={secret}")
            self.agent.put("/v1/kv/late", "news")
            self.assertEqual(waiting.result().status, 403)

    def test_an_agent_that_has_not_read_the_methods_does_not_answer_for_them(self):
        [made] = self.set_up()
        other = self.enterContext(Agent("--node", "other", connect=self.agent.coord))
        wait_until("it has the method", lambda: other.get("/v1/acl/auth-method/nomad").status == 200)
        self.agent.kill()
        other.terminate()
        other.start(wait=False)
        listening = wait_until("it listens", lambda: re.search(r"\[http.server\] listening .* port=(\d+)", other.log()))
        other.http_port = int(listening[1])

        for verb, path, body in (("GET", "auth-methods", None), ("GET", "auth-method/nomad", None), ("PUT", "auth-method", method()),
                                 ("DELETE", f"binding-rule/{made['ID']}", None), ("PUT", "binding-rule", rule())):
            reply = other.request(verb, f"/v1/acl/{path}", body)
            self.assertEqual((reply.status, reply.headers["X-Roster-Explanation"]), (500, "this agent has not read the auth methods yet"))

    def test_logins_have_limits_and_leave_the_room_of_operators(self):
        self.set_up()
        bearer, tree = signed(), self.tree()
        first = self.login(bearer)
        stored = json.loads(tree.get(f"/roster/acl/login-{first['AccessorID']}")[0])

        def add(count, **changes):
            several = tree.transaction()
            for accessor in (str(uuid.uuid4()) for _ in range(count)):
                several.create(f"/roster/acl/login-{accessor}", json.dumps(stored | {"AccessorID": accessor, "SecretHash": accessor} | changes).encode())
            several.commit()
            wait_until("the agent has them", lambda: self.agent.get(f"/v1/acl/token/{accessor}").status == 200)

        add(999)
        self.assert_refused(self.try_login(bearer), 429, "this JWT has 1,000 tokens")
        for count in (*[1000] * 8, 999):
            add(count, JwtHash="another")
        self.login(signed(jti="last"))
        self.assert_refused(self.try_login(signed(jti="too many")), 429, "10,000 of their tokens exist")

        self.assertTrue(self.works(self.agent.put("/v1/acl/token", {}).json()))
        self.await_problem("logins_full")
        self.assertEqual(metric(self.agent, "roster_acl_logins_refused_total"), 2)
        self.agent.put(f"/v1/acl/logout?token={first['SecretID']}")
        self.login(bearer)


class Claims(Case):
    def test_a_bad_jwt_is_refused_with_its_cause(self):
        self.set_up(method(BoundIssuer="us", JWTValidationPubKeys=[pem(KEY), pem(curve := ec.generate_private_key(ec.SECP256R1()))]))
        now, good = int(time.time()), signed(iss="us")
        header, payload, signature = good.split(".")
        with_secret = f"{encoded({'alg': 'HS256'})}.{payload}"
        with_secret += "." + encoded(hmac.new(pem(KEY).encode(), with_secret.encode(), hashlib.sha256).digest())
        for bearer, said in ((signed(iss="us", iat=now - 7200, exp=now - 3600), "has expired"), (signed(iss="us", iat=now - 3600, exp=None), "has expired"),
                             (signed(iss="us", nbf=now + 3000), "not valid yet"), (signed(iss="us", iat=None, exp=None), "needs a number"),
                             (signed(iss="us", exp="never"), "needs a number"), (signed(iss="them"), "BoundIssuer"), (signed(), "BoundIssuer"),
                             (signed(iss="us", aud="vault.io"), "BoundAudiences"), (signed(iss="us", aud=None), "BoundAudiences"),
                             (f"{encoded({'alg': 'none'})}.{payload}.", '"none" is not among'), (with_secret, '"HS256" is not among'),
                             (signed(algorithm="RS512", iss="us"), '"RS512" is not among'), (signed(curve, "ES256", iss="us"), '"ES256" is not among'),
                             (f"{header}.{payload}.", "no key"), (f"{header}.{encoded(claims(iss='us', nomad_service='db'))}.{signature}", "no key"),
                             (signed(OTHER_KEY, header={"jwk": jwk(OTHER_KEY, "a")}, iss="us"), "no key"), (signed(header={"crit": ["b64"]}), "crit"),
                             ("x", "three parts"), ("a.b.c", "malformed"), (signed(iss="us", filler="x" * 30_000), "exceeds 32 KiB"),
                             (signed(iss="us", nomad_service={"a": 1}), "must be a number")):
            with self.subTest(said):
                self.assert_refused(self.try_login(bearer), 403, said)
        self.assert_refused(self.try_login(signed(iss="us", filler="x" * 750_000)), 413, "too large")
        self.assert_refused(self.try_login(good, Meta={"a": "x" * 2000}), 400, "Meta exceeds")
        self.assertEqual(self.agent.get("/v1/acl/tokens?authmethod=nomad").json(), [])
        self.login(signed(iss="us", aud=["vault.io", "consul.io"]))

    def test_leeways_count_as_in_consul(self):
        now = int(time.time())
        for config, changes, status in (({"ClockSkewLeeway": "1h"}, {"iat": now - 900, "exp": now - 600}, 200),
                                        ({"ClockSkewLeeway": -1}, {"iat": now - 9, "exp": now - 5}, 403),
                                        ({"ExpirationLeeway": "2h"}, {"iat": now - 3600, "exp": None}, 200), ({}, {"iat": None}, 403),
                                        ({"NotBeforeLeeway": 7200 * 10**9}, {"iat": None}, 200),
                                        ({"BoundAudiences": []}, {}, 403), ({"BoundAudiences": []}, {"aud": None}, 200)):
            self.set_up(method(**config))
            self.assertEqual(self.try_login(signed(**changes)).status, status, (config, changes))

    def test_rules_bind_what_their_selectors_choose(self):
        self.agent.put("/v1/acl/policy", {"Name": "keys", "Rules": 'key_prefix "" { policy = "write" }'})
        self.agent.put("/v1/acl/role", {"Name": "Nomad-shop-tasks"})
        self.set_up(method(ListClaimMappings={"groups": "groups"}), rule(Selector='"nomad_service" in value'),
                    rule("role", "nomad-${ value.space }-tasks", Selector='"nomad_service" not in value'),
                    rule("policy", "keys", Selector="admins in list.groups"),
                    rule("node", "host-${value.space}", Selector="value.space == 7"),
                    rule("policy", "builtin/global-read-only", Selector="readers in list.groups"),
                    rule("templated-policy", "builtin/api-gateway", BindVars={"Name": "${value.space}"}, Selector='value.space matches "^gate"'))

        def bound(**changes):
            token = self.login(signed(**{"nomad_service": None} | changes))
            links = {kind: [link["Name"] for link in token[kind]] for kind in ("Roles", "Policies") if kind in token}
            return links | {kind: token[kind] for kind in ("ServiceIdentities", "NodeIdentities", "TemplatedPolicies") if kind in token}

        self.assertEqual(bound(nomad_service="Web"), {"ServiceIdentities": [{"ServiceName": "web"}]})
        self.assertEqual(bound(job={"space": "shop"}, groups=["users", "admins"]), {"Roles": ["Nomad-shop-tasks"], "Policies": ["keys"]})
        self.assertEqual(bound(groups="readers"), {"Policies": ["builtin/global-read-only"]})
        self.assertEqual(bound(job={"space": 7}), {"NodeIdentities": [{"NodeName": "host-7", "Datacenter": "dc1"}]})
        self.assertEqual(bound(job={"space": "gate1"}),
                         {"TemplatedPolicies": [{"TemplateName": "builtin/api-gateway", "TemplateVariables": {"name": "gate1"}}]})
        self.assert_refused(self.try_login(signed(nomad_service=None, job={"space": "other"})), 403, '"nomad-other-tasks" does not')

    def test_a_selector_can_exclude_a_name_in_every_case(self):
        self.set_up(None, rule(Selector='value.nomad_service not matches "(?i)^prod$"'))

        self.assertEqual([self.try_login(signed(nomad_service=name)).status for name in ("prod", "Prod", "Test")], [403, 403, 200])

    def test_a_selector_on_a_claim_that_is_not_mapped_gives_nothing(self):
        self.set_up(None, rule(name="db", Selector="value.nomad_service != web"))
        for selector in ("value.job != a", "job not in value", "value.space == a or not (a in list.space)"):
            self.assert_refused(self.agent.request("PUT", "/v1/acl/binding-rule", rule(Selector=selector)), 400, "ClaimMappings lack")

        self.agent.put("/v1/acl/auth-method", method(ClaimMappings={"nomad_service": "service"}))

        self.assert_refused(self.try_login(), 403, 'lack "value.nomad_service"')

    def test_a_claim_cannot_bring_a_name_that_consul_would_refuse(self):
        for one in (rule(), rule("node"), rule("role"), rule("policy"),
                    rule("templated-policy", "builtin/service", BindVars={"name": "${value.nomad_service}"})):
            self.agent.request("DELETE", "/v1/acl/auth-method/nomad")
            self.set_up(None, one)
            for name in ("", "*", "a b", 'a" { policy = "write" }', "builtin/global-read-only", "${value.space}", "web\n", "w\0eb", "wéb", "x" * 257):
                self.assert_refused(self.try_login(signed(nomad_service=name)), 403, ": the templated policy" if "BindVars" in one else "invalid bind name")


class Methods(Case):
    def test_a_method_and_its_rules_are_read_as_they_were_written(self):
        body = method("Nomad", {"DisplayName": "N", "Description": "d", "MaxTokenTTL": "1h30m0s", "TokenLocality": "global"}, ClockSkewLeeway="5s")
        [made] = self.set_up(body | {"Namespace": "default", "NamespaceRules": None}, rule(Description="services"))
        path = f"/v1/acl/binding-rule/{made['ID']}"

        def read(item):
            return {name: value for name, value in item.items() if not name.endswith("Index")}

        self.assertEqual(read(self.agent.get("/v1/acl/auth-method/nomad").json()), body)
        self.assertEqual([read(one) | {"Config": body["Config"]} for one in self.agent.get("/v1/acl/auth-methods").json()], [body])
        self.assertEqual(read(made), rule(Description="services", Selector="", ID=made["ID"], AuthMethod="Nomad"))
        self.assertFalse(self.login()["Local"])
        changed = self.agent.put(path, made | {"BindName": "db"}).json()
        self.assertEqual([self.agent.get(f"/v1/acl/binding-rules?authmethod={name}").json() for name in ("nomad", "other")], [[changed], []])
        self.assertEqual([self.agent.request(verb, path).status for verb in ("GET", "DELETE", "GET", "DELETE")], [200, 200, 404, 404])

    def test_one_string_counts_as_a_list_of_one(self):
        tree = self.tree()
        for field, text in (("BoundAudiences", "consul.io"), ("JWTSupportedAlgs", "RS256"), ("JWTValidationPubKeys", pem(KEY))):
            body = method(**{field: text})
            self.set_up(body)

            self.assertEqual([self.try_login(signed(aud=audience)).status for audience in ("consul.io", "consul", "c")], [200, 403, 403])
            read = self.agent.get("/v1/acl/auth-method/nomad").json()
            self.assertEqual({name: value for name, value in read.items() if not name.endswith("Index")}, body)
            self.assertEqual(self.agent.get("/v1/acl/auth-methods").json(), [{name: value for name, value in read.items() if name != "Config"}])
            stored = json.loads(tree.get("/roster/acl/method-nomad")[0])
            self.assertEqual(stored["Config"][field], [text], "release 0.5.0 reads only a list")

        for config, said in (({"BoundAudiences": {"a": "b"}}, "a list of strings"), ({"JWTSupportedAlgs": "RS256,ES256"}, '"RS256,ES256"'),
                             ({"JWTValidationPubKeys": ""}, "in PEM")):
            self.assert_refused(self.agent.request("PUT", "/v1/acl/auth-method", method(**config)), 400, said)

    def test_what_is_not_honoured_is_refused_by_name(self):
        self.set_up()
        url = "http://127.0.0.1:1/"
        for body, said in ((method(more={"Type": "kubernetes"}), '"kubernetes"'), (method(more={"Type": "oidc"}), '"oidc"'), (method("a/b"), "invalid Name"),
                           (method(OIDCDiscoveryURL=url), "OIDCDiscoveryURL"), (method(BoundAudience=["a"]), "Config.BoundAudience"),
                           (method(more={"NamespaceRules": [{"BindNamespace": "a"}]}), "NamespaceRules"), (method(more={"Namespace": "a"}), "no namespaces"),
                           (method(JWTSupportedAlgs=["HS256"]), '"HS256"'), (method(JWTSupportedAlgs=["none"]), '"none"'),
                           (method(JWTValidationPubKeys=[]), "exactly one"), (method(JWKSURL=url, JWTValidationPubKeys=[pem(KEY)]), "exactly one"),
                           (method(JWTValidationPubKeys=["x"]), "in PEM"), (method(JWTValidationPubKeys=[pem(rsa.generate_private_key(65537, 1024))]), "2048"),
                           (method(JWKSURL="127.0.0.1"), "JWKSURL must"), (method(JWKSURL=url, JWKSCACert="x"), "JWKSCACert must"),
                           (method(more={"MaxTokenTTL": "5s"}), "less than 1m"), (method(more={"TokenLocality": "near"}), "TokenLocality"),
                           (method(ClaimMappings={"a": "x", "b": "x"}), "the same name"), (method(more={"Config": None}), "Config must be an object")):
            self.assert_refused(self.agent.request("PUT", "/v1/acl/auth-method", body), 400, said)
        for body, said in ((rule(AuthMethod="other"), "cannot find auth method"), (rule("user"), "BindType must"), (rule(name=""), "invalid bind name"),
                           (rule(name="${value.job}"), '"value.job"'), (rule(name="${value.space"), "not closed"),
                           (rule(Selector="job == 1"), "Selector is invalid"),
                           (rule(Selecter="value.space == a"), "Selecter"), (rule(BindVars={"Name": "a"}), "BindVars"),
                           (rule("templated-policy", "builtin/mesh"), '"builtin/mesh"'), (rule("templated-policy", "builtin/node"), "needs the variable")):
            self.assert_refused(self.agent.request("PUT", "/v1/acl/binding-rule", body), 400, said)


class KeyServers(Case):
    def restart(self, **env):
        self.agent.terminate()
        self.agent.env |= env
        self.agent.start()
        wait_until("it has read the methods", lambda: self.agent.get("/v1/acl/auth-methods").status == 200)

    def check_output(self, url):
        self.agent.put("/v1/agent/check/register", {"Name": "c", "HTTP": url, "Interval": "1s"})
        return wait_until("the check has run", lambda: self.agent.get("/v1/agent/checks").json()["c"]["Output"])

    def test_a_fetch_names_its_program(self):
        server = self.enterContext(KeyServer(jwk(KEY, "a")))
        self.set_up(method(JWKSURL=server.url))
        self.login()

        self.assertEqual(server.client, "Roster")

    def test_an_intermediate_authority_is_enough_but_only_for_what_it_has_signed(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, signer in (("root", None), ("middle", "root"), ("sibling", "root"), ("keys", "middle")):
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", f"{name}.key", "-out", name,
                            "-subj", f"/CN={name}", "-addext", "subjectAltName=IP:127.0.0.1", *(["-CA", signer, "-CAkey", f"{signer}.key"] if signer else [])],
                           cwd=folder, check=True, capture_output=True)
        (folder / "chain").write_text((folder / "keys").read_text() + (folder / "middle").read_text())
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(folder / "chain", folder / "keys.key")
        server = self.enterContext(KeyServer(jwk(KEY, "a"), tls=tls))

        def status_with(**config):
            self.set_up(method(JWKSURL=server.url, **config))
            return self.try_login().status

        self.assertEqual([status_with(JWKSCACert=(folder / name).read_text()) for name in ("root", "middle", "sibling")], [200, 200, 503])
        self.restart(SSL_CERT_FILE=str(folder / "middle"))
        self.assertEqual([status_with(JWKSCACert=(folder / "sibling").read_text()), status_with()], [503, 200])
        self.assertIn("200 OK", self.check_output(server.url))

    def test_a_proxy_in_the_environment_is_said_to_be_unused(self):
        said, closed = "Roster does not use HTTPS_PROXY", f"https://127.0.0.1:{free_port()}/"
        proxy = self.enterContext(KeyServer(jwk(KEY, "a")))

        def warning(url):
            return self.agent.put("/v1/acl/auth-method", method(JWKSURL=url)).headers.get("X-Roster-Warning", "")

        self.assertEqual(warning(closed), "")
        for name in ("HTTPS_PROXY", "https_proxy"):
            self.restart(**{"HTTPS_PROXY": "", name: f"http://user:password@127.0.0.1:{proxy.server_port}"})
            self.assertEqual(warning(proxy.url), "")
            self.assertIn(said, warning(closed))
            self.assertEqual(self.try_login().status, 503)

            wait_until("status says it", lambda: said.encode() in self.agent.get("/v1/roster/overview").body)
            self.assertEqual((said in self.agent.log(), "password" in self.agent.log()), (True, False))
        self.assertIn(said, self.check_output(closed))

    def test_every_algorithm_works_with_its_own_kind_of_key(self):
        keys = {f"{kind}{bits}": KEY for kind in ("RS", "PS") for bits in (256, 384, 512)} | {"EdDSA": ed25519.Ed25519PrivateKey.generate()}
        keys |= {name: ec.generate_private_key(curve()) for name, curve in (("ES256", ec.SECP256R1), ("ES384", ec.SECP384R1), ("ES512", ec.SECP521R1))}
        server = self.enterContext(KeyServer({"kty": "oct", "k": "AAAA"}, *(jwk(key, name) for name, key in keys.items())))
        for config in ({"JWKSURL": server.url}, {"JWTValidationPubKeys": [pem(key) for key in keys.values()]}):
            self.set_up(method(JWTSupportedAlgs=list(keys), **config))
            for name, key in keys.items():
                self.login(signed(key, name, {"kid": name}))

        self.assertEqual(server.fetches, 1)
        self.assert_refused(self.try_login(signed(keys["ES256"], "ES384")), 403, "no key")

    def test_a_new_key_works_at_once_and_unknown_ones_cause_few_fetches(self):
        server = self.enterContext(KeyServer(jwk(KEY, "old")))
        self.set_up(method(JWKSURL=server.url))
        self.login(signed(header={"kid": "old"}))
        server.keys = [jwk(OTHER_KEY, "new")]
        bearers = [signed(OTHER_KEY, header={"kid": "new"}), signed(header={"kid": "none"})]
        bearers += [f"{encoded({'alg': 'RS256', 'kid': str(number)})}.{bearers[1].partition('.')[2]}" for number in range(58)]

        with concurrent.futures.ThreadPoolExecutor(len(bearers)) as pool:
            statuses = [reply.status for reply in pool.map(self.try_login, bearers)]

        self.assertEqual(statuses, [200] + [403] * 59)
        self.assertLess(server.fetches, 10)
        self.assert_refused(self.try_login(signed(header={"kid": "old"})), 403, "no key")

    def test_a_key_server_that_hangs_stops_only_the_logins_with_unknown_keys(self):
        server = self.enterContext(KeyServer(jwk(KEY, "old")))
        self.set_up(method(JWKSURL=server.url))
        self.login()
        server.answers.clear()

        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = pool.submit(self.try_login, signed(OTHER_KEY))
            wait_until("the agent fetches", lambda: server.fetches == 2)
            self.login()
            self.assert_refused(waiting.result(), 503, "cannot be fetched")

        self.assertIn('cannot fetch the keys of an auth method name=nomad why="timed out', self.agent.log())
        self.await_problem("login_keys_failing")
        self.login()

    def test_https_needs_the_authority_of_the_method(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "key", "-out", "crt",
                        "-subj", "/CN=keys", "-addext", "subjectAltName=IP:127.0.0.1"], cwd=folder, check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(folder / "crt", folder / "key")
        server, certificate = self.enterContext(KeyServer(jwk(KEY, "a"), tls=tls)), (folder / "crt").read_text()

        self.set_up(method(JWKSURL=server.url))
        self.assertEqual(self.try_login().status, 503)
        self.set_up(method(JWKSURL=server.url, JWKSCACert=certificate))
        self.login()
        self.set_up(method(JWTValidationPubKeys=[certificate], JWTSupportedAlgs=["ES256"]))
        self.login(signed((folder / "key").read_text(), "ES256"))


class TwoHosts(BareHosts):
    count = 2

    def send(self, host, path, body=None, verb="PUT", address="127.0.0.1"):
        said = host.run("curl", "-s", "-w", "\n%{http_code}", "-X", verb, "-d", json.dumps(body or {}), f"http://{address}:8500/v1/{path}").stdout
        text, _, status = said.rpartition("\n")
        return json.loads(text) if status == "200" else int(status)

    def test_a_stranger_logs_in_at_a_host_without_a_server(self):
        server, member = self.hosts
        member.configure('[http]\nlisten = ["0.0.0.0:8500"]\n')
        member.start().roster("join", server.start().invite())
        for path, body in (("bootstrap", None), ("auth-method", method()), ("binding-rule", rule())):
            self.assertIsInstance(self.send(server, f"acl/{path}", body), dict)

        def from_afar(*arguments, **more):
            return self.send(server, *arguments, **more, address=member.address)

        self.assertEqual(from_afar("agent/services", verb="GET"), 403)
        self.assertEqual(from_afar("catalog/services", verb="GET"), 403)
        self.assertEqual(server.run("curl", "-sfA", "Apache-HttpClient/4.5.14", f"{member.address}:8500/v1/catalog/services").stdout, "{}")
        self.assertEqual(from_afar("acl/login", {"AuthMethod": "nomad", "BearerToken": signed(OTHER_KEY)}), 403)
        secret = from_afar("acl/login", {"AuthMethod": "nomad", "BearerToken": signed()})["SecretID"]
        self.assertEqual(from_afar(f"agent/services?token={secret}", verb="GET"), {})
        self.assertEqual(from_afar(f"acl/logout?token={secret}"), True)
        self.assertEqual(from_afar(f"agent/services?token={secret}", verb="GET"), 403)


if __name__ == "__main__":
    machines.enter()
    cases.main()
