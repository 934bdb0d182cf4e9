"""Tests every HTTP route and etcd method of a node with every kind of credentials.

The routes and methods come from graftd's own tables, and the required permissions from
docs/operations/security.md.
"""

import base64
import collections
import contextlib
import fnmatch
import functools
import http.client
import json
import pathlib
import re
import shutil
import subprocess
import unittest

from harness import REPOSITORY, Cluster, EtcdCluster, http_connection, request, run_graftd, tls_context, wait_until
from harness.certificates import expire_certificate, start_with_certificate_of_no_user

ROOT = pathlib.Path(REPOSITORY)
cached_tls_context = functools.cache(tls_context)

# `rejection` is the expected result if the caller lacks the required permission:
# (HTTP status, [gRPC code, message]).
Caller = collections.namedtuple("Caller", "directory token permissions rejection")
NO_CREDENTIALS = (401, [3, "etcdserver: user name is empty"])
INVALID_TOKEN = (401, [16, "etcdserver: invalid auth token"])
FORBIDDEN = (403, [7, "etcdserver: permission denied"])
HANDSHAKE_FAILED = (None, None)

ROLES = {"idle": set(), "reader": {"read"}, "writer": {"read", "write"}, "observe": {"observe"},
         "chaos": {"chaos"}, "admin": {"read", "write", "observe", "chaos", "admin"}}

# The query string and body for routes that need valid input. Other PUT and POST routes get "{}".
REQUESTS = {"POST /key": ("", '{"app/k":"1"}'), "GET /v1/kv": ("?prefix=app/", ""),
            "DELETE /v1/kv": ("?prefix=app/x", ""), "GET /v1/watch": ("?key=app/k", ""),
            "GET /v1/history": ("?key=app/k", ""), "GET /v1/usage": ("?prefix=app/", ""),
            "POST /v1/txn": ("", '{"then":[{"put":"app/k","value":"1"}]}'),
            "POST /v1/leases": ("?ttl=1h", ""), "POST /v1/leases/{lease}/keepalive": ("", ""),
            "POST /v1/compact": ("?revision=99999", ""), "POST /v1/members/{id}/promote": ("", ""),
            "POST /v1/leader/transfer": ("?to=none", ""), "POST /v1/sessions": ("", "")}
# etcd messages are written as {(field number, field name): value}, so that they can be encoded as protobuf
# or JSON. MESSAGES maps a method to its kind of key access and its request.
KEY = {(1, "key"): b"app/k"}
LEADER = {(1, "leader"): {(2, "key"): b"app/none", (3, "rev"): 1}}
MESSAGES = {"Range": ("read", KEY), "RangeStream": ("read", KEY),
            "Put": ("write", KEY), "DeleteRange": ("write", KEY),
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
    encoded = b""
    for (number, _), value in fields.items():
        if isinstance(value, int):
            encoded += bytes([number << 3, value])
        else:
            value = value[0] if isinstance(value, list) else value
            value = value if isinstance(value, bytes) else as_protobuf(value)
            encoded += bytes([number << 3 | 2, len(value)]) + value
    return encoded


def as_json(value):
    if isinstance(value, dict):
        return {name: as_json(one) for (_, name), one in value.items()}
    if isinstance(value, list):
        return [as_json(one) for one in value]
    return base64.b64encode(value).decode() if isinstance(value, bytes) else value


def documented_permission(name):
    """Returns the permission that the security document lists for a route or method."""
    table = (ROOT / "docs/operations/security.md").read_text().split("| Requires |")[1].split("\n\n")[0]
    return next(row.split()[1] for row in table.splitlines()
                if any(fnmatch.fnmatch(name, one) for one in re.findall("`(.*?)`", row)))


def etcd_methods():
    """Returns {gRPC method name: (JSON gateway path, required permission, request message)}."""
    source = (ROOT / "net/etcd/methods.cpp").read_text().split("RequiredPermission required_permission(")[0]
    rows = re.findall(r'RequiredPermission::(\w+),\s+"(/[\w.]+/(\w+))"(?:,\s+"([^"]+)")?', source)
    assert len(rows) == source.count("RequiredPermission::")
    methods = {}
    for permission, name, short, path in sorted(rows, key=lambda row: row[2] == "AuthDisable"):
        permission = {"none": "nothing", "authenticated": "user"}.get(permission, permission)
        assert permission == documented_permission(name.split(".")[-1]), name
        access, message = MESSAGES[short] if permission == "keys" else MESSAGES.get(short, ("", {}))
        methods[name] = (path, access if permission == "keys" else permission, message)
    return methods


def call_grpc(port, directory, token, calls):
    """Returns [gRPC code, message] for each (method, request) in `calls`."""
    job = {"port": port, "folder": directory, "token": token,
           "calls": [[name, as_json(as_protobuf(message))] for name, message in calls]}
    return json.loads(subprocess.run(["node", ROOT / "test/system/e2e/security/calls.mjs"], input=json.dumps(job),
                                     text=True, stdout=subprocess.PIPE, timeout=60, check=True).stdout)


class PermissionMatrix(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.cluster = cluster = self.enterContext(Cluster(1, secure=True)).start()
        self.node = cluster.nodes[0]
        self.connections, self.connected_as = self.enterContext(contextlib.ExitStack()), None
        names = [name for name in [*ROLES, "nouser", "ended"] if name != "admin"]
        run_graftd("cert", "new", cluster.certs(),
                   *(argument for name in names for argument in ("-client", name))).check_returncode()
        expire_certificate(cluster, "ended")
        other = self.enterContext(Cluster(1, secure=True))
        shutil.copy(cluster.certs("ca.crt"), other.certs("admin"))
        for arguments in ("user set admin admin", "user set ended admin", "role set idle",
                          "role set reader read=app/", "role set writer write=app/", "put app/e/1 x",
                          "compact"):
            self.run_client(*arguments.split())
        anybody, expired = cluster.certs("anybody"), self.run_client("token", "new", "admin", "-ttl", "1s")
        self.callers = {
            "no credentials": Caller(anybody, "", {"nothing"}, NO_CREDENTIALS),
            "another CA": Caller(other.certs("admin"), "", set(), HANDSHAKE_FAILED),
            "an expired certificate": Caller(cluster.certs("ended"), "", set(), HANDSHAKE_FAILED),
            "a certificate of no user": Caller(cluster.certs("nouser"), "", {"nothing"}, FORBIDDEN),
            "a member": Caller(cluster.certs("node0"), "", {"nothing", "observe"}, FORBIDDEN),
            "an expired token": Caller(anybody, expired, {"nothing"}, INVALID_TOKEN)}
        for role, permissions in ROLES.items():
            token = self.run_client("token", "new", role, "-role", role)
            permissions = permissions | {"nothing", "probe", "user"}
            self.callers[f"{role} by name"] = Caller(cluster.certs(role), "", permissions, FORBIDDEN)
            self.callers[f"{role} by token"] = Caller(anybody, token, permissions, FORBIDDEN)
        self.callers["a wrong secret"] = Caller(anybody, token + "0", {"nothing"}, INVALID_TOKEN)
        wait_until("expiry of the token", lambda: 401 == self.send(
            self.callers["an expired token"], "GET", "/v1/login", "")[0])

    def run_client(self, *arguments):
        result = self.cluster.client(*arguments)
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout.decode().strip()

    def send(self, caller, method, path, body, read_line=False, headers=None):
        """Returns (HTTP status, first body line if `read_line`), or (None, None) if the connection fails.

        Consecutive requests with the same certificate share a connection, because a handshake takes far
        longer than a request.
        """
        if caller.directory != self.connected_as:
            self.connections.close()
            self.connection = self.connections.enter_context(contextlib.closing(
                http_connection(self.node.http_port, 30, cached_tls_context(caller.directory))))
            self.connected_as = caller.directory
        try:
            credentials = {"Authorization": "Bearer " + caller.token} if caller.token else {}
            self.connection.request(method, path, body, credentials | (headers or {}))
            response = self.connection.getresponse()
            line = response.readline() if read_line else None
            if read_line and b'"cancel_reason"' in line:  # The status follows.
                line = response.readline()
            if response.length is None:  # The response is a stream. The next request connects again.
                self.connection.close()
            else:
                response.read()
            return response.status, line
        except (OSError, http.client.HTTPException):
            self.connection.close()
            return None, None

    def compare(self, required, column, send_all):
        """Checks that permitted callers get the same result as the admin and that all others are rejected.

        `required` maps each route or method to its permission. `column` selects the HTTP (0) or gRPC (1)
        form of a rejection. `send_all(caller, rows)` returns one result per row.
        """
        allowed = send_all(self.callers["admin by token"], list(required))
        rejections = [one[column] for one in (NO_CREDENTIALS, INVALID_TOKEN, FORBIDDEN, HANDSHAKE_FAILED)]
        self.assertEqual([row for row in zip(required, allowed) if row[1] in rejections], [])
        for name, caller in self.callers.items():
            expected = {row: result if permission in caller.permissions else caller.rejection[column]
                        for (row, permission), result in zip(required.items(), allowed)}
            self.assertEqual(dict(zip(required, send_all(caller, list(required)))), expected, name)

    def test_http_routes_require_the_documented_permissions(self):
        required = {"GET /chaos": "chaos", "DELETE /chaos": "chaos", "POST /chaos/damage": "admin",
                    "PUT /chaos/links/{id}": "chaos", "DELETE /chaos/links/{id}": "chaos",
                    "PUT /chaos/clients/{id}": "chaos", "DELETE /chaos/clients/{id}": "chaos"}
        for path, methods in self.node.request("GET", "/openapi.json").json()["paths"].items():
            required |= {f"{method.upper()} {path}": entry["x-needs"] for method, entry in methods.items()}
        self.assertEqual(required, {row: documented_permission(row) for row in required})
        required |= {row: "read" if row.startswith("GET") else "write"
                     for row, permission in required.items() if permission == "keys"}

        def status(caller, row):
            method, path = row.split()
            query, body = REQUESTS.get(row, ("", "{}" if method in ("PUT", "POST") else ""))
            path = path.format(key="app/e/1" if method == "GET" else "app/k", lease=1, id="none", name="none")
            return self.send(caller, method, path + query, body)[0]

        required.pop("DELETE /v1/login")  # This route revokes the token, so it is tested last.
        self.compare(required, 0, lambda caller, rows: [status(caller, row) for row in rows])
        for name, caller in self.callers.items():
            expected = (200 if caller.token else 400) if "user" in caller.permissions else caller.rejection[0]
            self.assertEqual(status(caller, "DELETE /v1/login"), expected, name)

    def test_cross_origin_requests_are_rejected_despite_valid_credentials(self):
        """A browser presents its client certificate regardless of which site makes the request."""
        rows = [("POST", path) for path, _, _ in etcd_methods().values() if path] + [("GET", "/chaos")]
        for path, methods in self.node.request("GET", "/openapi.json").json()["paths"].items():
            path = path.format(key="app/e/1", lease=1, id="none", name="none")
            rows += [(method.upper(), path) for method in methods]
        rebound = {"Host": "evil.example", "Origin": "https://evil.example"}
        before = self.node.status()["commit_index"]
        for name in ("no credentials", "idle by name", "writer by token", "admin by name"):
            for headers, status in (({"Origin": "https://evil.example"}, 403), (rebound, 421)):
                result = {row: self.send(self.callers[name], *row, "", headers=headers)[0] for row in rows}
                self.assertEqual(result, dict.fromkeys(rows, status), name)
        self.assertEqual(self.node.status()["commit_index"], before)

    def enable_auth(self):
        self.assertEqual(self.node.request("POST", "/v3/auth/enable", "{}").status, 200)

    def test_etcd_json_methods_require_the_documented_permissions(self):
        methods = etcd_methods()

        def first_status(caller, row):
            path, _, message = methods[row]
            line = self.send(caller, "POST", "/v3" + path, json.dumps(as_json(message)), True)[1]
            if line is None:
                return None
            result = json.loads(line)
            result = result["error"] if isinstance(result.get("error"), dict) else result
            return [result.get("code", result.get("grpc_code", 0)), result.get("message", "")]

        def send_all(caller, rows):
            result = [first_status(caller, row) for row in rows]
            self.enable_auth()
            return result

        self.compare({name: entry[1] for name, entry in methods.items() if entry[0]}, 1, send_all)

    def test_only_an_admin_raises_and_disarms_alarms(self):
        for action in ("ACTIVATE", "DEACTIVATE"):
            body = json.dumps({"action": action, "alarm": "NOSPACE", "memberID": 1})
            statuses = {role: self.send(self.callers[f"{role} by token"], "POST", "/v3/maintenance/alarm", body)[0]
                        for role in ROLES}
            self.assertEqual(statuses, dict.fromkeys(ROLES, 403) | {"admin": 200})

    def test_etcd_grpc_methods_require_the_documented_permissions(self):
        methods = etcd_methods()

        def send_all(caller, rows):
            result = call_grpc(self.node.http_port, caller.directory, caller.token,
                               [(row, methods[row][2]) for row in rows])
            self.enable_auth()
            return result

        self.compare({name: entry[1] for name, entry in methods.items()}, 1, send_all)


class CertificateOfNoUser(unittest.TestCase):
    """Tests etcd's access rules. PermissionMatrix has the same caller under graftd's rules."""
    maxDiff = None
    STATUS, ALARM = "/etcdserverpb.Maintenance/Status", "/etcdserverpb.Maintenance/Alarm"

    def setUp(self):
        self.cluster = self.enterContext(EtcdCluster(1, scheme="https", peer_scheme="https"))
        self.port = start_with_certificate_of_no_user(self.cluster).http_port

    def call(self, calls, token=""):
        return call_grpc(self.port, self.cluster.directory, token, calls)

    def test_grpc_allows_only_the_status_and_the_list_of_alarms(self):
        calls = {name: message for name, (_, permission, message) in etcd_methods().items() if permission != "nothing"}
        self.assertEqual(dict(zip(calls, self.call(calls.items()))),
                         dict.fromkeys(calls, FORBIDDEN[1]) | {self.STATUS: [0, ""], self.ALARM: [0, ""]})
        denied = [(self.ALARM, {(1, "action"): action, (3, "alarm"): alarm}) for action in (1, 2) for alarm in (1, 2)]
        denied += [("/etcdserverpb.KV/Range", {(1, "key"): b"health"}),
                   ("/etcdserverpb.Auth/UserGet", {(1, "name"): b"member"})]
        self.assertEqual(self.call(denied), [FORBIDDEN[1]] * len(denied))
        self.assertEqual(self.call([(self.STATUS, {})], "1.wrong"), [INVALID_TOKEN[1]])

    def test_http_routes_and_the_json_gateway_allow_nothing_more(self):
        context = tls_context(self.cluster.directory)
        rows = [("GET", "/chaos")] + [("POST", "/v3" + path) for path, permission, _ in etcd_methods().values()
                                      if path and permission != "nothing"]
        for path, methods in request(self.port, "GET", "/openapi.json", tls=context).json()["paths"].items():
            rows += [(method.upper(), path.format(key="k", lease=1, id="none", name="none"))
                     for method, entry in methods.items() if entry["x-needs"] != "nothing" and path != "/metrics"]

        def is_denied(method, path):
            if not path.startswith("/v3"):
                return request(self.port, method, path, tls=context).status in (401, 403)
            body = json.dumps(as_json(MESSAGES["Watch"][1])) if path == "/v3/watch" else "{}"
            response = request(self.port, method, path, body, tls=context)
            return re.search(b"user name is empty|permission denied|CommonName", response.body)

        # Only the certificate of graftd's own client counts in HTTP, because that client is no proxy.
        probes = [("POST", "/v3/maintenance/status"), ("POST", "/v3/maintenance/alarm")]
        for protocol, allowed in (("http/1.1", []), ("graftd", probes)):
            context.set_alpn_protocols([protocol])
            self.assertEqual([row for row in rows if not is_denied(*row)], allowed, protocol)
