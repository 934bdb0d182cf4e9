"""Every route and method of a node, asked with every kind of credentials.

The rows come from the program's own tables; what each needs, from docs/operations/security.md.
"""

import base64
import collections
import fnmatch
import functools
import http.client
import json
import pathlib
import re
import shutil
import subprocess
import unittest

from harness import REPOSITORY, Cluster, http_connection, run_graftd, serial, tls_context, wait_until
from secure.peer_port_test import let_end

ROOT = pathlib.Path(REPOSITORY)
context_of = functools.cache(tls_context)

# `refusal` is what it is told where it lacks what is needed.
Caller = collections.namedtuple("Caller", "folder token has refusal")
NOBODY = (401, [3, "etcdserver: user name is empty"])
WORTHLESS = (401, [16, "etcdserver: invalid auth token"])
FORBIDDEN = (403, [7, "etcdserver: permission denied"])
UNCONNECTED = (None, None)

ROLES = {"idle": set(), "reader": {"read"}, "writer": {"read", "write"}, "observe": {"observe"},
         "chaos": {"chaos"}, "admin": {"read", "write", "observe", "chaos", "join", "admin"}}

# Of those for keys: what is asked behind the path and in the body. All others get "{}".
REQUESTS = {"POST /key": ("", '{"app/k":"1"}'), "GET /v1/kv": ("?prefix=app/", ""),
            "DELETE /v1/kv": ("?prefix=app/x", ""), "GET /v1/watch": ("?key=app/k", ""),
            "POST /v1/txn": ("", '{"then":[{"put":"app/k","value":"1"}]}'),
            "POST /v1/leases": ("?ttl=1h", ""), "POST /v1/leases/{lease}/keepalive": ("", ""),
            "POST /v1/compact": ("?revision=99999", ""), "POST /v1/members/{id}/promote": ("", ""),
            "POST /v1/leader/transfer": ("?to=none", "")}
KEY = {(1, "key"): b"app/k"}
LEADER = {(1, "leader"): {(2, "key"): b"app/none", (3, "rev"): 1}}
MESSAGES = {"Range": ("read", KEY), "Put": ("write", KEY), "DeleteRange": ("write", KEY),
            "Txn": ("write", {(2, "success"): [{(2, "request_put"): KEY}]}),
            "Watch": ("read", {(1, "create_request"): KEY}),
            "LeaseGrant": ("write", {(1, "TTL"): 99}), "LeaseRevoke": ("write", {(1, "ID"): 1}),
            "LeaseKeepAlive": ("write", {(1, "ID"): 1}), "LeaseTimeToLive": ("read", {(1, "ID"): 1}),
            "Lock": ("write", {(1, "name"): b"app/l", (2, "lease"): 1}), "Unlock": ("write", KEY),
            "Campaign": ("write", {(1, "name"): b"app/l", (2, "lease"): 1}),
            "Proclaim": ("write", LEADER), "Resign": ("write", LEADER),
            "Leader": ("read", {(1, "name"): b"app/e"}), "Observe": ("read", {(1, "name"): b"app/e"}),
            "Compact": ("", {(1, "revision"): 1})}


def as_protobuf(fields):
    said = b""
    for (number, _), value in fields.items():
        if isinstance(value, int):
            said += bytes([number << 3, value])
        else:
            value = value[0] if isinstance(value, list) else value
            value = value if isinstance(value, bytes) else as_protobuf(value)
            said += bytes([number << 3 | 2, len(value)]) + value
    return said


def as_json(value):
    if isinstance(value, dict):
        return {name: as_json(one) for (_, name), one in value.items()}
    if isinstance(value, list):
        return [as_json(one) for one in value]
    return base64.b64encode(value).decode() if isinstance(value, bytes) else value


def documented_need(name):
    page = (ROOT / "docs/operations/security.md").read_text().split("| Requires |")[1].split("\n\n")[0]
    return next(row.split()[1] for row in page.splitlines()
                if any(fnmatch.fnmatch(name, one) for one in re.findall("`(.*?)`", row)))


@serial  # thousands of handshakes take both cores from tests that wait for elections
class Table(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.cluster = cluster = self.enterContext(Cluster(1, secure=True)).start()
        self.node = cluster.nodes[0]
        names = [name for name in [*ROLES, "nouser", "ended"] if name != "admin"]
        run_graftd("cert", "new", cluster.certs(),
                   *(word for name in names for word in ("-client", name))).check_returncode()
        let_end(cluster, "ended")
        other = self.enterContext(Cluster(1, secure=True))
        shutil.copy(cluster.certs("ca.crt"), other.certs("admin"))
        for words in ("user set admin admin", "user set ended admin", "role set idle",
                      "role set reader read=app/", "role set writer write=app/", "put app/e/1 x",
                      "compact"):
            self.do(*words.split())
        anybody, ended = cluster.certs("anybody"), self.do("token", "new", "admin", "-ttl", "1s")
        self.callers = {
            "no credentials": Caller(anybody, "", {"nothing"}, NOBODY),
            "another authority": Caller(other.certs("admin"), "", set(), UNCONNECTED),
            "a certificate that has ended": Caller(cluster.certs("ended"), "", set(), UNCONNECTED),
            "a certificate of no user": Caller(cluster.certs("nouser"), "", {"nothing"}, FORBIDDEN),
            "a member": Caller(cluster.certs("node0"), "", {"nothing", "observe", "join"}, FORBIDDEN),
            "a token that has ended": Caller(anybody, ended, {"nothing"}, WORTHLESS)}
        for role, has in ROLES.items():
            token, has = self.do("token", "new", role, "-role", role), has | {"nothing", "user"}
            self.callers[f"{role} by name"] = Caller(cluster.certs(role), "", has, FORBIDDEN)
            self.callers[f"{role} by token"] = Caller(anybody, token, has, FORBIDDEN)
        self.callers["a wrong secret"] = Caller(anybody, token + "0", {"nothing"}, WORTHLESS)
        wait_until("the end of a token", lambda: 401 == self.ask(
            self.callers["a token that has ended"], "GET", "/v1/login", "")[0])

    def do(self, *words):
        done = self.cluster.client(*words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.decode().strip()

    def ask(self, caller, method, path, body, reads=False, headers=None):
        connection = http_connection(self.node.http_port, 30, context_of(caller.folder))
        try:
            credentials = {"Authorization": "Bearer " + caller.token} if caller.token else {}
            connection.request(method, path, body, credentials | (headers or {}))
            answer = connection.getresponse()
            return answer.status, answer.readline() if reads else None
        except (OSError, http.client.HTTPException):
            return None, None
        finally:
            connection.close()

    def compare(self, needs, column, ask_all):
        """Who has what is needed is told the same as the administrator; all others are refused."""
        allowed = ask_all(self.callers["admin by token"], list(needs))
        refusals = [one[column] for one in (NOBODY, WORTHLESS, FORBIDDEN, UNCONNECTED)]
        self.assertEqual([row for row in zip(needs, allowed) if row[1] in refusals], [])
        for name, caller in self.callers.items():
            wanted = {row: told if need in caller.has else caller.refusal[column]
                      for (row, need), told in zip(needs.items(), allowed)}
            self.assertEqual(dict(zip(needs, ask_all(caller, list(needs)))), wanted, name)

    def test_routes(self):
        needs = {"GET /health": "nothing", "GET /chaos": "chaos", "DELETE /chaos": "chaos",
                 "PUT /chaos/links/{id}": "chaos", "DELETE /chaos/links/{id}": "chaos"}
        for path, methods in self.node.request("GET", "/openapi.json").json()["paths"].items():
            needs |= {f"{method.upper()} {path}": it["x-needs"] for method, it in methods.items()}
        self.assertEqual(needs, {row: documented_need(row) for row in needs})
        needs |= {row: "read" if row.startswith("GET") else "write"
                  for row, need in needs.items() if need == "keys"}

        def status(caller, row):
            method, path = row.split()
            query, body = REQUESTS.get(row, ("", "{}" if method in ("PUT", "POST") else ""))
            path = path.format(key="app/e/1" if method == "GET" else "app/k", lease=1, id="none", name="none")
            return self.ask(caller, method, path + query, body)[0]

        needs.pop("DELETE /v1/login")  # it takes the token with it
        self.compare(needs, 0, lambda caller, rows: [status(caller, row) for row in rows])
        for name, caller in self.callers.items():
            wanted = (200 if caller.token else 400) if "user" in caller.has else caller.refusal[0]
            self.assertEqual(status(caller, "DELETE /v1/login"), wanted, name)

    def test_credentials_get_a_foreign_page_nowhere(self):
        """A browser shows its certificate whichever page asks."""
        rows = [("POST", path) for path, _, _ in self.methods().values() if path] + [("GET", "/chaos")]
        for path, methods in self.node.request("GET", "/openapi.json").json()["paths"].items():
            path = path.format(key="app/e/1", lease=1, id="none", name="none")
            rows += [(method.upper(), path) for method in methods]
        rebound = {"Host": "evil.example", "Origin": "https://evil.example"}
        before = self.node.status()["commit_index"]
        for name in ("no credentials", "idle by name", "writer by token", "admin by name"):
            for headers, status in (({"Origin": "https://evil.example"}, 403), (rebound, 421)):
                told = {row: self.ask(self.callers[name], *row, "", headers=headers)[0] for row in rows}
                self.assertEqual(told, dict.fromkeys(rows, status), name)
        self.assertEqual(self.node.status()["commit_index"], before)

    def methods(self):
        """By their names: the path of JSON, what is needed, what is asked."""
        source = (ROOT / "net/etcd/methods.cpp").read_text()
        rows = re.findall(r'Need::(\w+),\s+"(/[\w.]+/(\w+))"(?:,\s+"([^"]+)")?', source)
        self.assertEqual(len(rows), source.count("Need::"))
        methods = {}
        for need, name, short, path in sorted(rows, key=lambda row: row[2] == "AuthDisable"):
            self.assertEqual(need, documented_need(name.split(".")[-1]), name)
            way, message = MESSAGES[short] if need == "keys" else MESSAGES.get(short, ("", {}))
            methods[name] = (path, way or need, message)
        return methods

    def close_again(self):
        self.assertEqual(self.node.request("POST", "/v3/auth/enable", "{}").status, 200)

    def test_methods_in_json(self):
        methods = self.methods()

        def first_word(caller, row):
            path, _, message = methods[row]
            line = self.ask(caller, "POST", "/v3" + path, json.dumps(as_json(message)), True)[1]
            if line is None:
                return None
            told = json.loads(line)
            told = told["error"] if isinstance(told.get("error"), dict) else told
            return [told.get("code", told.get("grpc_code", 0)), told.get("message", "")]

        def ask_all(caller, rows):
            told = [first_word(caller, row) for row in rows]
            self.close_again()
            return told

        self.compare({name: it[1] for name, it in methods.items() if it[0]}, 1, ask_all)

    def test_methods_in_grpc(self):
        methods = self.methods()

        def ask_all(caller, rows):
            calls = [[row, as_json(as_protobuf(methods[row][2]))] for row in rows]
            asked = {"port": self.node.http_port, "folder": caller.folder, "token": caller.token, "calls": calls}
            told = subprocess.run(["node", ROOT / "test/e2e/secure/calls.mjs"], input=json.dumps(asked),
                                  text=True, stdout=subprocess.PIPE, timeout=60, check=True)
            self.close_again()
            return json.loads(told.stdout)

        self.compare({name: it[1] for name, it in methods.items()}, 1, ask_all)
