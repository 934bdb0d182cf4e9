"""A program that answers in the place of a node."""

import contextlib
import http.server
import json
import threading


@contextlib.contextmanager
def impostor(port, name, victim, cluster_id=""):
    """Answers at `port` as the node `name`, and claims that the server `victim` is a member and the leader."""
    body = json.dumps({"cluster": cluster_id, "term": 1000, "leader": victim.name, "faults": [],
                       "members": [{"id": victim.name, "http_address": victim.client_address}]}).encode()

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.send_header("X-Graftd-Served-By", name)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", port), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()
