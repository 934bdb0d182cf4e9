"""Tests logins beside hostile clients, their lifetime, and what clients can do before they log in."""

import contextlib
import glob
import http.client
import json
import os
import pathlib
import re
import shutil
import ssl
import subprocess
import threading
import unittest

import pytest

from system.e2e.security.users import PASSWORD, enable_auth, run_checked, status_of
from harness import Cluster, http_connection, is_sanitized, request, run_graftd, wait_until

FAKETIME = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")


def start_with_password(cluster):
    """Starts a cluster in which the user till has PASSWORD, and returns its first node."""
    enable_auth(cluster.start())
    run_checked(cluster, "user password till", PASSWORD)
    return cluster.nodes[0]


def credentials(user="till", password=PASSWORD.decode()):
    return json.dumps({"user": user, "password": password})


def send(node, method, path, body=None, token=None):
    """Sends a request without a client certificate."""
    headers = {"Authorization": "Bearer " + token} if token else {}
    return request(node.http_port, method, path, body, 30, headers, node.cluster.tls("anybody"))


@contextlib.contextmanager
def attack(node, threads, path, body, waits=True):
    """Posts `body` repeatedly from several threads. Yields the list of response statuses so far.

    Unless `waits` is set, each request gets its own connection, which is closed without waiting.
    """
    stop, statuses, tls = threading.Event(), [], node.cluster.tls("anybody")

    def run():
        connection = http_connection(node.http_port, 30, tls)
        while not stop.is_set():
            try:
                connection.request("POST", path, body)
                if waits:
                    response = connection.getresponse()
                    response.read()
                    statuses.append(response.status)
                else:
                    connection.close()
                    statuses.append(None)
                    stop.wait(0.01)
            except (OSError, http.client.HTTPException):
                connection.close()
        connection.close()

    workers = [threading.Thread(target=run) for _ in range(threads)]
    for worker in workers:
        worker.start()
    try:
        yield statuses
    finally:
        stop.set()
        node.kill()  # Releases the threads whose guesses are still queued.
        for worker in workers:
            worker.join()


@pytest.mark.serial  # Password hashes and floods would starve tests that wait for elections.
class HostileLogins(unittest.TestCase):
    def test_a_correct_password_is_accepted_beside_guessers_at_the_same_address(self):
        for user, threads, waits in (("nobody", 48, True), ("till", 48, True), ("till", 1, False)):
            with self.subTest(user=user, waits=waits), Cluster(1, secure=True) as cluster:
                node = start_with_password(cluster)
                with attack(node, threads, "/v1/login", credentials(user, "a wrong guess"), waits) as statuses:
                    wait_until("guesses", lambda: len(statuses) >= (3 if waits else 50))
                    self.assertEqual([send(node, "POST", "/v1/login", credentials()).status for _ in range(3)],
                                     [200] * 3)

    def test_passwords_are_hashed_at_normal_priority_so_that_a_busy_core_starves_no_login(self):
        with Cluster(1, secure=True) as cluster:
            node = start_with_password(cluster)
            threads = [int(path.parent.name) for path in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/comm")
                       if path.read_text(encoding="utf-8") == "graftd-secrets\n"]
            self.assertEqual({os.getpriority(os.PRIO_PROCESS, thread) for thread in threads},
                             {os.getpriority(os.PRIO_PROCESS, node.process.pid)})

    def test_a_flood_of_denials_is_counted_and_hides_no_failed_login(self):
        with Cluster(1, secure=True) as cluster:
            node = start_with_password(cluster)
            noisy = self.enterContext(contextlib.closing(http_connection(node.http_port, 30, cluster.tls("anybody"))))
            noisy.connect()
            for _ in range(5):
                noisy.sock.sendall(b"GET /v1/kv/a HTTP/1.1\r\nHost: localhost\r\n\r\n" * 300)
                received = b""
                while received.count(b"HTTP/1.1 401") < 300:
                    received += noisy.sock.recv(1 << 16) or self.fail("the node closed the connection")
                self.assertEqual(send(node, "POST", "/v1/login", credentials(password="a guess")).status, 401)

            def audited(pattern):
                lines = [line for line in node.stderr().splitlines() if re.search(pattern, line)]
                return sum(int((re.findall(r"count=(\d+)", line) or [1])[0]) for line in lines)

            wait_until("five failed logins", lambda: audited(r'denied who=till from=127.0.0.1.*/v1/login') == 5)
            wait_until("every denial", lambda: audited(r'denied from=127.0.0.1.*GET /v1/kv/a') == 1500)


class Logins(unittest.TestCase):
    @unittest.skipUnless(FAKETIME, "libfaketime is not installed: apt-get install libfaketime")
    def test_a_login_on_a_member_whose_clock_is_ahead_deletes_no_api_token(self):
        if is_sanitized():
            self.skipTest("libfaketime cannot be preloaded before a sanitizer")
        with Cluster(1, secure=True) as cluster:
            node = start_with_password(cluster)
            token = cluster.client("token", "new", "till", "-ttl", "6h").stdout.decode().strip()
            ahead = {"LD_PRELOAD": FAKETIME[0], "FAKETIME": "+10d", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
            for node.environment, expected in ((ahead, 401), ({}, 200)):
                node.terminate()
                node.start()
                cluster.wait_leader()
                self.assertEqual(send(node, "POST", "/v1/login", credentials()).status, 200)
                self.assertEqual(status_of(node, token), expected)

    @unittest.skipUnless(FAKETIME, "libfaketime is not installed: apt-get install libfaketime")
    def test_a_login_in_use_is_extended_and_its_expiry_does_not_end_a_watch(self):
        with Cluster(1, secure=True) as cluster:
            if is_sanitized():
                self.skipTest("libfaketime cannot be preloaded before a sanitizer")
            clock = pathlib.Path(cluster.directory, "clock")

            def set_clock(hours):
                clock.with_suffix(".new").write_text(f"+{hours}h")
                clock.with_suffix(".new").replace(clock)

            def expiry():
                tokens = node.request("GET", "/v1/tokens").json()["tokens"]
                return next(one["expires_at"] for one in tokens if one["from_login"])

            set_clock(0)
            cluster.nodes[0].environment = {"LD_PRELOAD": FAKETIME[0], "FAKETIME_TIMESTAMP_FILE": str(clock),
                                            "FAKETIME_NO_CACHE": "1", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
            node = start_with_password(cluster)
            token = send(node, "POST", "/v1/login", credentials()).json()["token"]
            first_expiry = expiry()
            set_clock(11)
            self.assertEqual(status_of(node, token), 200)
            wait_until("an extension", lambda: expiry() > first_expiry)
            set_clock(22)
            connection = self.enterContext(contextlib.closing(
                http_connection(node.http_port, 20, cluster.tls("anybody"))))
            connection.request("GET", "/v1/watch?key=shop/b", headers={"Authorization": "Bearer " + token})
            watch = connection.getresponse()
            self.assertEqual(watch.status, 200)
            set_clock(48)
            self.assertEqual(status_of(node, token), 401)
            run_checked(cluster, "user set other shop")
            run_checked(cluster, "put shop/b late")
            self.assertTrue(any(b"late" in line for line in watch))
            run_checked(cluster, "token revoke " + token)
            self.assertIn(b"unauthenticated", watch.read())

    def test_a_client_without_credentials_learns_only_endpoints_and_readiness(self):
        with Cluster(1, secure=True) as cluster:
            node = start_with_password(cluster)
            token = send(node, "POST", "/v1/login", credentials()).json()["token"]
            for invalid in (None, "0.junk", token + "0"):
                listed = send(node, "POST", "/v3/cluster/member/list", "{}", invalid).json()
                self.assertGreater(int(listed["members"][0].pop("ID")), 0)
                self.assertEqual(listed["members"],
                                 [{"name": node.id, "clientURLs": [f"https://127.0.0.1:{node.http_port}"]}])
                self.assertFalse(listed.get("header"))
                self.assertEqual(send(node, "GET", "/readyz", token=invalid).body, b"ok\n")
            self.assertIn("peerURLs", send(node, "POST", "/v3/cluster/member/list", "{}", token).json()["members"][0])
            self.assertIn("X-Graftd-Term", send(node, "GET", "/readyz", token=token).headers)

    @unittest.skipUnless(shutil.which("openssl"), "openssl is not installed")
    def test_client_certificates_with_all_usual_keys_work_in_tls_1_2(self):
        with Cluster(1, secure=True) as cluster:
            node, directory = cluster.start().nodes[0], cluster.certs("app")
            os.mkdir(directory)
            shutil.copy(cluster.certs("ca.crt"), directory)
            curves = [f"ec -pkeyopt ec_paramgen_curve:P-{bits}" for bits in (256, 384, 521)]
            for key in (*curves, "ed25519", "rsa:2048"):
                subprocess.run(
                    f"openssl req -x509 -newkey {key} -nodes -keyout tls.key -out tls.crt -subj /CN=app -CA ca.crt "
                    "-CAkey ../ca.key -addext basicConstraints=CA:false -addext extendedKeyUsage=clientAuth".split(),
                    cwd=directory, capture_output=True, check=True)
                tls = ssl.create_default_context(cafile=cluster.certs("ca.crt"))
                tls.load_cert_chain(os.path.join(directory, "tls.crt"), os.path.join(directory, "tls.key"))
                tls.maximum_version = ssl.TLSVersion.TLSv1_2
                self.assertEqual(request(node.http_port, "PUT", "/v1/kv/a", "1", tls=tls).status, 200, key)

    def test_node_check_warns_about_a_key_that_all_users_can_read(self):
        with Cluster(1, secure=True) as cluster:
            os.chmod(os.path.join(cluster.certs("node0"), "tls.key"), 0o644)
            result = run_graftd("node", "check", *cluster.nodes[0].command()[2:])
            self.assertIn("tls.key is readable by all users", str(result.stdout) + str(result.stderr))
