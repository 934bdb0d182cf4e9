"""The HTTP/1.1 client."""

import contextlib
import http.client
import json
import os
import ssl


class Response:
    """A complete HTTP response: the status code, the body as bytes and the headers as a dict."""

    def __init__(self, status, body, headers):
        self.status = status
        self.body = body
        self.headers = headers

    def json(self):
        return json.loads(self.body)

    @property
    def error_code(self):
        """The code in a JSON error body, or "" if the body is not an error."""
        try:
            return self.json()["error"]["code"]
        except (ValueError, KeyError, TypeError):
            return ""


def tls_context(directory):
    """Returns a client TLS context equivalent to `-certs directory`. The client certificate is optional."""
    context = ssl.create_default_context(cafile=os.path.join(directory, "ca.crt"))
    if os.path.exists(os.path.join(directory, "tls.crt")):
        context.load_cert_chain(os.path.join(directory, "tls.crt"), os.path.join(directory, "tls.key"))
    return context


def http_connection(port, timeout, tls=None):
    if tls:
        return http.client.HTTPSConnection("127.0.0.1", port, timeout=timeout, context=tls)
    return http.client.HTTPConnection("127.0.0.1", port, timeout=timeout)


class Connection:
    """A keep-alive HTTP connection for sending many requests to one server."""

    def __init__(self, port, tls=None, timeout=8.0):
        self.http = http_connection(port, timeout, tls)

    def request(self, method, path, body=None, headers=None):
        self.http.request(method, path, body, headers or {})
        response = self.http.getresponse()
        return Response(response.status, response.read(), dict(response.getheaders()))

    def get(self, path):
        return self.request("GET", path)

    def close(self):
        self.http.close()


def request(port, method, path, body=None, timeout=8.0, headers=None, tls=None):
    """Sends one request on a new connection and returns the Response. Raises OSError if there is none."""
    with contextlib.closing(Connection(port, tls, timeout)) as connection:
        try:
            return connection.request(method, path, body, headers)
        except http.client.HTTPException as error:
            raise ConnectionError(str(error)) from error
