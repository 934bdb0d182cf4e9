"""With -certs every port speaks TLS, every program can, and who cannot is told what to do."""

import contextlib
import json
import os
import re
import shutil
import signal
import socket
import ssl
import subprocess
import unittest

from harness import Cluster, Ports, Vizor, chaos, request, run_client, run_graftd, wait_until


def need(program):
    if not shutil.which(program):
        raise unittest.SkipTest(f"needs {program}: scripts/install-deps.sh e2e")


def connect(port, context):
    return context.wrap_socket(socket.create_connection(("127.0.0.1", port), 5),
                               server_hostname="127.0.0.1")


def vizor_of(cluster, *flags):
    return Vizor(cluster.directory, "serve", *cluster.credentials("vizor"), *flags,
                 tls=cluster.tls("anybody"))


class Encryption(unittest.TestCase):
    def succeeds(self, done):
        self.assertEqual(done.returncode, 0, done.stdout[-500:] + done.stderr)
        return done.stdout

    def test_every_program_speaks_it(self):
        with Cluster(secure=True) as cluster:
            node = cluster.start().nodes[1]
            large = os.urandom(500_000).hex().encode()
            self.succeeds(node.client("put", "small", "1"))
            self.assertEqual(node.request("PUT", "/v1/kv/large", large).status, 200)
            self.assertEqual(self.succeeds(cluster.client("-o", "raw", "get", "large")), large)
            for verb in ("status -cluster", "lock a -- true", "check linearizable -duration 300ms",
                         f"snapshot save {cluster.directory}/backup", "bench -count 200 -keys 9",
                         "bench -count 20 -keys 2 -value-size 900000 -reads 50 -connections 2"):
                self.succeeds(cluster.client(*verb.split()))
            self.succeeds(chaos(node, "status"))
            members = node.request("POST", "/v3/cluster/member/list", "{}").json()["members"]
            self.assertRegex(members[0]["clientURLs"][0], "^https://")
            self.assertEqual(node.terminate(), 0)
            checked = run_graftd("node", "check", *node.command(
                "-join", f"https://127.0.0.1:{cluster.nodes[0].http_port}")[2:])
            self.assertRegex(checked.stdout.decode(), r"(?s)ok +certs .* members +\S+ is reachable")

    def test_who_cannot_is_told_what_to_do(self):
        with Cluster(1, secure=True) as ours, Cluster(1, secure=True) as other, Cluster(1) as plain:
            ours.start()
            plain.start()
            shutil.copy(ours.certs("ca.crt"), other.certs("admin"))
            for cluster, flags, sentence in (
                    (ours, (), "requires TLS; pass -certs"),
                    (ours, ("-certs", other.certs("anybody")), "-certs from the same cluster"),
                    (ours, ("-certs", other.certs("admin")), "does not trust the CA"),
                    (ours, ("-certs", ours.directory), "has no ca.crt"),
                    (ours, ("-timeuot", "1s"), "-token TOKEN"),
                    (plain, ("-certs", ours.certs("admin")), "does not use TLS")):
                done = run_client("-endpoints", cluster.endpoints(), "-token", "id.hush", *flags,
                                  "put", "a", "b")
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(sentence, done.stderr.decode())
                self.assertNotIn(b"hush", done.stderr)
            answer = request(ours.nodes[0].http_port, "GET", "/v1/status")
            self.assertEqual((answer.status, answer.error_code), (400, "tls_required"))

    def test_a_token_goes_to_nodes_alone(self):
        with socket.create_server(("127.0.0.1", 0)) as node, \
                socket.create_server(("127.0.0.1", 0)) as vizor:
            run_client("-endpoints", f"127.0.0.1:{node.getsockname()[1]}", "-timeout", "100ms",
                       "-vizor", f"http://127.0.0.1:{vizor.getsockname()[1]}", "get", "a",
                       environment={"GRAFTD_TOKEN": "id.hush"})
            for listener, is_told in ((node, True), (vizor, False)):
                listener.settimeout(1)
                with listener.accept()[0] as link:
                    self.assertEqual(b"Bearer id.hush" in link.recv(9999), is_told)

    def test_only_who_has_no_choice_gets_http_2(self):
        with Cluster(1, ("-http-threads", "2"), secure=True) as cluster:
            port = cluster.start().nodes[0].http_port
            context = cluster.tls()
            context.maximum_version = ssl.TLSVersion.TLSv1_2
            context.set_alpn_protocols(["h2", "http/1.1"])
            with connect(port, context) as link, link.makefile("rb") as answers:
                self.assertEqual(link.selected_alpn_protocol(), "http/1.1")
                one = b"GET /livez HTTP/1.1\r\nHost: a\r\n"
                link.sendall((one + b"\r\n") * 1999 + one + b"Connection: close\r\n\r\n")
                self.assertEqual(answers.read().count(b"HTTP/1.1 200"), 2000)
            context.set_alpn_protocols(["h2"])
            with connect(port, context) as link:
                self.assertEqual(link.selected_alpn_protocol(), "h2")
                link.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0")
                self.assertEqual(link.recv(9)[3], 4)  # its settings
            self.assertEqual(cluster.nodes[0].terminate(), 0)

    def test_etcdctl_needs_its_usual_flags(self):
        if not shutil.which("etcdctl"):
            self.skipTest("needs etcdctl")
        with Cluster(1, secure=True) as cluster:
            line = ["etcdctl", "--endpoints", f"https://{cluster.start().endpoints()}", "--cacert",
                    "ca.crt", "--cert", "tls.crt", "--key", "tls.key"]
            large = os.urandom(400_000).hex().encode()
            for verb in ("put", "get"):
                said = self.succeeds(subprocess.run([*line, verb, "a"], input=large, timeout=20,
                                                    cwd=cluster.certs("admin"), capture_output=True))
            self.assertTrue(said.split() == [b"a", large])

    def test_beats_agents_need_a_certificate(self):
        document = json.dumps({"message": "hello"}).encode()
        window = b"2W\0\0\0\1" + b"2J\0\0\0\1" + len(document).to_bytes(4, "big") + document
        port = Ports.allocate()
        with Cluster(0, secure=True) as cluster, vizor_of(cluster, f"-beats=127.0.0.1:{port}"):
            with connect(port, cluster.tls()) as link:
                link.sendall(window)
                self.assertEqual(link.recv(6), b"2A\0\0\0\1")
            with self.assertRaises(OSError), connect(port, cluster.tls("anybody")) as link:
                link.sendall(window)
                link.recv(6)

    def test_sslscan_finds_nothing_weak_at_any_port(self):
        need("sslscan")
        beats = Ports.allocate()
        with Cluster(1, secure=True) as cluster, \
                vizor_of(cluster, f"-beats=127.0.0.1:{beats}") as vizor:
            node = cluster.start().nodes[0]
            for port in (node.http_port, node.raft_port, vizor.port, beats):
                found = subprocess.run(
                    ["sslscan", "--xml=-", f"--certs={cluster.certs('node0')}/tls.crt",
                     f"--pk={cluster.certs('node0')}/tls.key", f"127.0.0.1:{port}"],
                    capture_output=True, text=True, timeout=90, check=True,
                    restore_signals=False).stdout  # it would die of SIGPIPE
                self.assertEqual(re.findall(r'<protocol .*version="(.*)" enabled="1"', found),
                                 ["1.3"] if port == node.raft_port else ["1.2", "1.3"])
                ciphers = re.findall(r'<cipher .* cipher="(.*?)".* strength="(.*?)"', found)
                self.assertTrue(ciphers, found)
                for cipher, strength in ciphers:
                    self.assertRegex(cipher, "^(TLS_|ECDHE-).*(GCM|POLY1305)")
                    self.assertIn(strength, ("strong", "good", "acceptable"))
                self.assertNotRegex(found, 'vulnerable="1"|compression supported="1"|'
                                           'renegotiation supported="1" secure="0"')
                self.assertGreaterEqual(
                    min(map(int, re.findall(r'<group .* bits="(\d+)"', found))), 128)

    def capture(self, secure):
        """All that goes to and from the ports of a cluster and its vizor."""
        with Cluster(secure=secure) as cluster, contextlib.ExitStack() as running:
            tokens = os.path.join(cluster.directory, "tokens")
            token = run_graftd("vizor", "token", tokens, "ada", "ingest").stdout.decode().strip()
            vizor = running.enter_context(vizor_of(cluster, "-tokens", tokens))
            url = vizor.url.replace("://", f"://ada:{token}@")
            cluster.flags += ["-vizor", url, "-trace", "full"]
            ports = [vizor.port] + [port for node in cluster.nodes
                                    for port in (node.http_port, node.raft_port)]
            with open(os.path.join(cluster.directory, "capture"), "w+b") as file, subprocess.Popen(
                    ["tcpdump", "-i", "lo", "-U", "-B", "32768", "-w", "-",
                     " or ".join(f"port {port}" for port in ports)],
                    stdout=file, stderr=subprocess.PIPE) as dump:
                try:
                    if b"listening" not in dump.stderr.readline():
                        self.skipTest("needs the right to capture packets")
                    for node in cluster.start().nodes:
                        for verb in ("put telltale-key telltale-value", "get telltale-key"):
                            done = node.client("-vizor", url, *verb.split())
                            self.assertEqual(done.returncode, 0, done.stderr)
                            self.assertNotIn(b"did not reach", done.stderr)
                    request(vizor.port, "GET", "/the-last-packet")

                    def whole():
                        seen = os.pread(file.fileno(), 1 << 26, 0)
                        return seen if b"/the-last-packet" in seen else None
                    return wait_until("the end of the capture", whole, interval_s=0.1)
                finally:
                    dump.send_signal(signal.SIGINT)

    def test_a_capture_holds_no_key_and_no_value(self):
        need("tcpdump")
        plain, secured = self.capture(False), self.capture(True)
        self.assertGreater(len(secured), len(plain) / 4)
        for word in (b"telltale-key", b"telltale-value", b"graftd peer", b"/ingest", b"node1"):
            self.assertTrue(word in plain, word)
            self.assertFalse(word in secured, word)
