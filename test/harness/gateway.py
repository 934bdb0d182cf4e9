"""The client of etcd's JSON gateway. `server` is a Node or a Member, and `path` is relative to /v3/.

A field of type bytes is sent in base64. Requests present the cluster's client certificate, if it has one.
"""

import base64
import contextlib
import http.client
import json

from harness.http_client import http_connection
from harness.waiting import DEADLINE_S, wait_until

PERMISSION_DENIED = 7  # A gRPC status code.
ALL_KEYS = {"key": b"\0", "range_end": b"\0"}
NOSPACE = "etcdserver: mvcc: database space exceeded"


def b64(data):
    """Returns bytes or text in base64."""
    return base64.b64encode(data.encode() if isinstance(data, str) else data).decode()


def encode(body):
    return json.dumps(body, default=b64)


def decoded(pairs):
    """Returns the key and the value of each KeyValue message, as bytes."""
    return [(base64.b64decode(pair["key"]), base64.b64decode(pair["value"])) for pair in pairs]


class Rejected(Exception):
    """The member responded with an error, whose gRPC status is `code`."""

    def __init__(self, response):
        super().__init__(response.status, response.body)
        self.code = response.json().get("code") if response.body.startswith(b"{") else None


def post(server, path, /, token=None, *, headers=None, timeout=8.0, **fields):
    """Sends one request and returns the Response. Raises OSError if there is none."""
    headers = dict(headers or {})
    if token:
        headers["Authorization"] = token
    return server.request("POST", "/v3/" + path, encode(fields), timeout, headers)


def reply(server, path, /, token=None, **fields):
    """Like post(), but returns the parsed body, which is a result or an error."""
    return post(server, path, token, **fields).json()


def call(server, path, /, token=None, **fields):
    """Like post(), but returns the parsed result. Raises Rejected if the server responds with an error."""
    response = post(server, path, token, **fields)
    if response.status != 200:
        raise Rejected(response)
    return response.json()


def send(server, path, *requests, headers=None, timeout=DEADLINE_S):
    """Sends the `requests` in one body. Returns the connection, which the caller reads and closes."""
    connection = http_connection(server.http_port, timeout, server.cluster.tls())
    connection.request("POST", "/v3/" + path, "".join(map(encode, requests)), headers or {})
    return connection


class Client:
    """Calls one server as a user. `login` is the user's name and password. Not thread-safe."""

    TIMEOUT_S = 3.0

    def __init__(self, member, login=None):
        self.member, self.login = member, login
        self.headers = {}

    def post(self, path, body):
        return call(self.member, path, headers=self.headers, timeout=self.TIMEOUT_S, **body)

    def log_in(self):
        if self.login and not self.headers:
            name, password = self.login
            self.headers = {"Authorization": self.post("auth/authenticate",
                                                       dict(name=name, password=password))["token"]}

    def attempt(self, path, /, **body):
        """Sends a request once and returns the response. Raises Rejected or OSError."""
        try:
            self.log_in()
            return self.post(path, body)
        except (Rejected, OSError):
            self.headers = {}  # A token does not outlive its server.
            raise

    def call(self, path, /, **body):
        """Like attempt(), but repeats the request until it succeeds."""
        errors = []

        def succeeds():
            assert self.member.alive(), f"{self.member} has exited: {self.member.last_log()[-2000:]}"
            try:
                return [self.attempt(path, **body)]  # The response may be empty.
            except (Rejected, OSError) as error:
                errors.append(error)
                return None
        try:
            return wait_until(f"{path} on {self.member}", succeeds, 2 * DEADLINE_S, 0.03)[0]
        except AssertionError as failure:
            raise AssertionError(f"{failure}; the last errors were {errors[-2:]}") from None

    def watch(self, revision):
        """Yields the responses of a watch on all keys from `revision`. Raises Rejected or OSError."""
        self.log_in()
        request = {"create_request": {**ALL_KEYS, "start_revision": revision, "prev_kv": True}}
        with contextlib.closing(send(self.member, "watch", request, headers=self.headers, timeout=5.0)) as connection:
            try:
                yield from (json.loads(line)["result"] for line in connection.getresponse())
            except (http.client.HTTPException, KeyError, ValueError) as error:
                raise ConnectionError(repr(error)) from error
