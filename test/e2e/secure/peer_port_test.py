"""Only a member's certificate speaks between members, and only in its own name."""

import shutil
import socket
import ssl
import subprocess
import time
import unittest
import zlib

from harness import Cluster, run_graftd, wait_until

MAGIC = b"graftd peer "
WIRE_VERSION = b"\7"


def number(value):
    return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + number(value >> 7)


def text(value):
    return number(len(value)) + value.encode()


def frame(payload):
    head = len(payload).to_bytes(4, "little") + zlib.crc32(payload).to_bytes(4, "little")
    return head + zlib.crc32(head).to_bytes(4, "little") + payload


def speak(node, context, claimed):
    """Greets as a later start of `claimed`, writes a key, reads one. What came back."""
    status = node.status()
    start = number(time.time_ns() // 1000)
    said = frame(MAGIC + WIRE_VERSION + text(status["cluster"]) + text(claimed["id"]) +
                 int(claimed["storage_id"], 16).to_bytes(8, "little") + start + text(node.id) + b"\0\0\0")
    for count, asked in enumerate((b"\2\1" + text("planted") + text("x"), b"\1" + text("secret")), 1):
        said += frame(b"\7" + start + number(count) + b"\0\0" + number(status["term"]) +
                      number(10_000_000) + asked + b"\0")
    came = b""
    link = socket.create_connection(("127.0.0.1", node.raft_port), 3)
    try:
        link = context.wrap_socket(link, server_hostname="127.0.0.1") if context else link
        link.sendall(said)
        while b"4711" not in came and (more := link.recv(9999)):
            came += more
    except OSError:
        pass
    link.close()
    return came


def let_end(cluster, name):
    """Its certificate ended yesterday."""
    subprocess.run("openssl x509 -x509toreq -in tls.crt -key tls.key -out wish && openssl x509 "
                   "-req -in wish -days -1 -CA ../ca.crt -CAkey ../ca.key -out tls.crt",
                   shell=True, cwd=cluster.certs(name), check=True, capture_output=True)


class PeerPort(unittest.TestCase):
    def test_nobody_speaks_as_another(self):
        with Cluster(secure=True) as cluster, Cluster(secure=True) as other:
            leader = cluster.start().wait_leader()
            victim, thief = [node for node in cluster.nodes if node is not leader]
            self.assertEqual(leader.put("secret", "4711").status, 200)
            claimed = victim.status()
            victim.kill()
            shutil.copy(cluster.certs("ca.crt"), other.certs(victim.id))
            own = cluster.tls(victim.id)
            old = cluster.tls(victim.id)
            old.maximum_version = ssl.TLSVersion.TLSv1_2
            strangers = {"plain": None, "no certificate": cluster.tls("anybody"), "TLS 1.2": old,
                         "wrong authority": other.tls(victim.id)}
            let_end(cluster, victim.id)
            strangers["expired"] = cluster.tls(victim.id)
            for kind in ("-client", "-server"):
                shutil.rmtree(cluster.certs(victim.id))
                run_graftd("cert", "new", cluster.certs(), kind, victim.id).check_returncode()
                strangers[f"a {kind} of that name"] = cluster.tls(victim.id)

            for kind, context in strangers.items():
                self.assertEqual(speak(leader, context, claimed), b"", kind)
            refusal = speak(leader, cluster.tls(thief.id), claimed)
            self.assertIn(f"of {thief.id} is not valid for node {victim.id}".encode(), refusal)
            self.assertNotIn(b"4711", refusal)
            self.assertEqual(leader.request("GET", "/v1/kv/planted").status, 404)

            self.assertIn(b"4711", speak(leader, own, claimed))
            wait_until("the same words of the right one to count",
                       lambda: leader.request("GET", "/v1/kv/planted").status == 200)

    def test_nobody_is_sent_what_is_for_another(self):
        with Cluster(secure=True) as cluster:
            leader = cluster.start().wait_leader()
            victim, thief = [node for node in cluster.nodes if node is not leader]
            status = victim.status()
            victim.kill()

            def listen(holder, claimed):
                """At the victim's port: what the leader sends once its greeting is accepted."""
                context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
                context.load_cert_chain(cluster.certs(f"{holder}/tls.crt"),
                                        cluster.certs(f"{holder}/tls.key"))
                while True:
                    link = port.accept()[0]
                    link.settimeout(5)
                    with context.wrap_socket(link, server_side=True) as link:
                        if text(status["cluster"]) + text(leader.id) in link.recv(9999):
                            link.sendall(frame(
                                MAGIC + WIRE_VERSION + b"\0\0" + text(status["cluster"]) + text(claimed) +
                                int(status["storage_id"], 16).to_bytes(8, "little") + b"\0\0\0"))
                            return link.recv(9999)

            with socket.create_server(("127.0.0.1", victim.raft_port)) as port:
                port.settimeout(10)
                self.assertRaises(ssl.SSLError, listen, "vizor", victim.id)
                self.assertEqual(listen(thief.id, victim.id), b"")
                self.assertEqual(listen(thief.id, thief.id), b"")
                self.assertNotEqual(listen(victim.id, victim.id), b"")
