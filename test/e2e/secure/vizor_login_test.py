"""A vizor with -certs is closed from its start, and no program tells the token that opens it."""

import glob
import http.client
import json
import os
import pathlib
import socket
import time
import unittest

from harness import EVENTS, Cluster, Vizor, chaos, request, run_graftd, serial, wait_until


def token(cluster, name, right):
    done = run_graftd("vizor", "token", os.path.join(cluster.certs("vizor"), "vizor-tokens"), name,
                      right)
    done.check_returncode()
    return done.stdout.decode().strip()


def ask(vizor, secret, path, body=None):
    return request(vizor.port, "POST" if body else "GET", path, body and json.dumps(body),
                   headers={"Authorization": f"Bearer {secret}"}, tls=vizor.tls)


def has(vizor, secret, text):
    return ask(vizor, secret, f"/api/search?q={text}").json().get("numbers")


class VizorLogin(unittest.TestCase):
    @serial
    def test_each_does_what_its_token_allows_until_that_is_revoked(self):
        with Cluster(1, secure=True) as cluster, Vizor(
                cluster.directory, "serve", *cluster.credentials("vizor"), "-allow-chaos",
                tls=cluster.tls("anybody")) as vizor:
            self.assertEqual(ask(vizor, "", "/api/events").status, 401)
            send, command, look = (token(cluster, right + "er", right)
                                   for right in ("ingest", "command", "view"))
            node = cluster.nodes[0].start("-vizor", vizor.url)
            cluster.wait_leader()
            wait_until("events by a member's certificate", lambda: has(vizor, look, "node.start"))

            url = vizor.url.replace("://", f"://ingester:{send}@")
            self.assertEqual(node.client("put", "a", "1", "-vizor", url).stderr, b"")
            self.assertNotIn(b"was not notified", chaos(node, "delay", "1ms", "-vizor", url).stderr)
            refused = chaos(node, "delay", "2ms", "-vizor", url.replace(send, look))
            self.assertIn(f"{vizor.url} was not notified: HTTP status 403", refused.stderr.decode())

            wish = {"action": "put", "key": "b", "value": "2"}
            self.assertEqual(ask(vizor, look, "/api/command", wish).status, 403)
            self.assertEqual(ask(vizor, command, "/api/command", wish).json()["exit"], 0)

            for path in ("/api/command", "/api/events", "/ws", "/log"):
                for secret in (send, command, look):
                    headers = {"Authorization": f"Bearer {secret}", "Origin": "https://evil.example"}
                    self.assertEqual(request(vizor.port, "POST" if path in ("/api/command", "/log") else "GET",
                                             path, headers=headers, tls=vizor.tls).status, 403)
            self.assertEqual(request(vizor.port, "GET", "/").status, 400)

            with vizor.tls.wrap_socket(socket.create_connection(("127.0.0.1", vizor.port), 5),
                                       server_hostname="127.0.0.1") as page:
                page.sendall(f"GET /ws HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {look}\r\n"
                             "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                             "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n".encode())
                with page.makefile("rb") as head:
                    self.assertIn(b" 101 ", head.readline())
                    http.client.parse_headers(head)
                token(cluster, "viewer", "revoke")
                begin = time.monotonic()
                self.assertEqual(page.recv(1), b"\x88")
                took = time.monotonic() - begin
            print(f"  a revoked token's WebSocket ended after {took * 1000:.0f} ms")
            self.assertLess(took, 1)

            told = pathlib.Path(vizor.stderr_path).read_text(encoding="utf-8")
            self.assertIn('warning: no token allows logging in hint="run graftd vizor token', told)
            self.assertRegex(told, r"warning: audit: request denied who=viewer from=127.0.0.1:\d+ what=\"?/api/command")
            self.assertRegex(told, r'info: audit: request allowed who=commander from=127.0.0.1:\d+ what="client put')
            self.assertEqual(told.count('what="a request: cross-origin request'), 12)
            self.assertRegex(told, 'request denied .* what="a connection: the remote side does not use TLS')
            self.assertNotRegex(told, f"{send}|{command}|{look}")

    def test_a_token_in_a_url_is_sent_and_never_told(self):
        with Cluster(1) as cluster:
            os.makedirs(cluster.certs("vizor"))
            send, look = token(cluster, "nodes", "ingest"), token(cluster, "ada", "view")
            with Vizor(cluster.directory, "serve", "-tokens",
                       os.path.join(cluster.certs("vizor"), "vizor-tokens")) as vizor:
                url = vizor.url.replace("://", f"://nodes:{send}@")
                node = cluster.nodes[0]
                check = ["node", "check", *node.command()[2:]]
                self.assertIn(f"{vizor.url} is reachable".encode(),
                              run_graftd(*check, "-vizor", url).stdout)
                self.assertIn(b"an ingest token", run_graftd(*check, "-vizor", vizor.url).stdout)
                node.start("-vizor", url, "-log-level", "trace", *EVENTS)
                cluster.wait_leader()
                wait_until("events by a token", lambda: has(vizor, look, "node.start"))
            self.assertEqual(node.status()["settings"]["vizor"], vizor.url)
            for flags in (["-vizor", url], ["-vizor", url + "x"], ["-vizr", url],
                          ["-vizor", url.replace("://", ":/") + "x"]):
                for done in (run_graftd(*check, *flags), node.client("put", "a", "1", *flags),
                             chaos(node, "delay", "1ms", *flags)):
                    self.assertNotIn(send.encode(), done.stdout + done.stderr)
            node.terminate()
            for path in filter(os.path.isfile, glob.glob(f"{cluster.directory}/**", recursive=True)):
                self.assertFalse(send.encode() in pathlib.Path(path).read_bytes(), path)
