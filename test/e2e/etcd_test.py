"""What people have for etcd, run on graftd: recorded exchanges, a real etcd beside it, etcdctl."""

import base64
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

from harness import (REPOSITORY, Cluster, Node, Ports, request, run_graftd, start_graftd,
                     wait_until)

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "etcd"))
import pair  # noqa: E402

RECORDINGS = os.path.join(REPOSITORY, "test", "e2e", "etcd")

ETCDCTL_ENVIRONMENT = {**os.environ, "ETCDCTL_API": "3"}


def encoded(text):
    return base64.b64encode(text.encode()).decode()


class Etcd:
    """One real member with default settings: the program that ETCD names, or else Debian's 3.4."""

    def __init__(self):
        program = shutil.which(os.environ.get("ETCD", "etcd"))
        if program is None:
            raise unittest.SkipTest("there is no etcd here: apt-get install etcd-server")
        self.folder = tempfile.TemporaryDirectory()
        self.port = Ports.allocate(2)
        client, peer = (f"http://127.0.0.1:{self.port + number}" for number in (0, 1))
        self.process = subprocess.Popen(
            [program, "--data-dir", self.folder.name, "--listen-client-urls", client,
             "--advertise-client-urls", client, "--listen-peer-urls", peer,
             "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}"],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        wait_until("etcd", self.is_there)

    def is_there(self):
        try:
            return request(self.port, "GET", "/health").status == 200
        except OSError:
            return False

    def end(self):
        self.process.kill()
        self.process.wait(10)
        self.folder.cleanup()


class SpokenTo(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3)
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.cluster.start()

    def test_recorded_exchanges_are_answered_as_etcd_did(self):
        played = subprocess.run(
            [sys.executable, os.path.join(RECORDINGS, "replay.py"),
             f"http://127.0.0.1:{self.cluster.wait_leader().http_port}",
             os.path.join(RECORDINGS, "vectors.jsonl")],
            capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(played.returncode, 0, played.stdout)

    def test_random_requests_are_answered_as_by_an_etcd_beside_it(self):
        etcd = Etcd()
        self.addCleanup(etcd.end)
        found = []
        differences = pair.compare(etcd.port, self.cluster.nodes[1].http_port, 3000, 1,
                                   found.append)
        self.assertEqual(differences, 0, "\n".join(found[:5]))

    def test_who_reads_too_much_beside_a_write_is_told_so_also_by_a_follower(self):
        leader = self.cluster.wait_leader()
        follower = next(node for node in self.cluster.nodes if node is not leader)
        for number in range(6):
            self.assertEqual(leader.request("PUT", f"/v1/kv/k{number}", bytes(900_000)).status, 200)
        one, every = {"key": encoded("k0")}, {"key": encoded("k"), "range_end": encoded("l")}
        put = {"request_put": {"key": encoded("z"), "value": encoded("done")}}
        for path, body in (("txn", {"success": [{"request_range": one}] * 100 + [put]}),
                           ("deleterange", {**every, "prev_kv": True})):
            answer = follower.request("POST", "/v3/kv/" + path, json.dumps(body))
            self.assertIn("was applied, but the data it read is larger", answer.json()["message"])
        self.assertEqual(follower.get("z").json(), {"z": "done"})
        self.assertEqual(follower.request("GET", "/v1/kv/k5").status, 404)

    def etcdctl_words(self, *words, endpoints=None):
        if shutil.which("etcdctl") is None:
            raise unittest.SkipTest("there is no etcdctl here: apt-get install etcd-client")
        return ["etcdctl", "--endpoints", endpoints or self.cluster.endpoints(), *words]

    def etcdctl(self, *words, stdin="", endpoints=None):
        done = subprocess.run(self.etcdctl_words(*words, endpoints=endpoints), input=stdin,
                              capture_output=True, text=True, timeout=20, check=False,
                              env=ETCDCTL_ENVIRONMENT)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_etcdctl_reads_writes_and_watches(self):
        self.assertEqual(self.etcdctl("put", "app/a", "1"), "OK\n")
        self.assertEqual(self.etcdctl("put", "--prev-kv", "app/a", "2"), "OK\napp/a\n1\n")
        self.assertEqual(self.etcdctl("get", "--prefix", "app/"), "app/a\n2\n")
        told = self.etcdctl("txn", stdin='value("app/a") = "2"\n\nput app/b 3\n\nput app/b 4\n\n')
        self.assertEqual(told.split(), ["SUCCESS", "OK"])
        self.assertEqual(self.etcdctl("del", "--prefix", "app/"), "2\n")

    def test_etcdctl_watches_and_runs_a_program_for_each_change(self):
        watch = subprocess.Popen(
            self.etcdctl_words("watch", "--prefix", "app/", "--", "sh", "-c",
                               'echo "$ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_KEY"'),
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, env=ETCDCTL_ENVIRONMENT)
        self.addCleanup(watch.stdout.close)
        self.addCleanup(watch.wait, 10)
        self.addCleanup(watch.kill)
        wait_until("the watch", lambda: any(
            (node.status() or {"watches": 0})["watches"] for node in self.cluster.nodes))
        self.etcdctl("put", "app/a", "1")
        self.etcdctl("del", "app/a")
        told = [line for line in (watch.stdout.readline() for _ in range(8)) if '"' in line]
        self.assertEqual(told, ['"PUT" "app/a"\n', '"DELETE" "app/a"\n'])

    def test_a_snapshot_of_etcd_becomes_a_cluster_of_graftd(self):
        etcd = Etcd()
        self.addCleanup(etcd.end)
        here = f"127.0.0.1:{etcd.port}"
        lease = self.etcdctl("lease", "grant", "3600", endpoints=here).split()[1]
        for number in range(500):
            body = json.dumps({"key": pair.packed(f"k{number % 300}"), "value": pair.packed("x" * number),
                               "lease": str(int(lease, 16)) if number == 407 else "0"})
            request(etcd.port, "POST", "/v3/kv/put", body)
        self.etcdctl("del", "k1", endpoints=here)
        file = os.path.join(self.cluster.directory, "etcd.db")
        self.etcdctl("snapshot", "save", file, endpoints=here)
        node = Node(self.cluster, 7)
        made = run_graftd("restore", "-id", node.id, file, node.directory)
        self.assertEqual(made.returncode, 0, made.stderr)
        self.cluster.nodes.append(node)
        node.start()
        wait_until("it leads", node.is_leader)
        everything = json.dumps({"key": pair.packed("\0"), "range_end": pair.packed("\0")})
        there, now = (request(port, "POST", "/v3/kv/range", everything).json()
                      for port in (etcd.port, node.http_port))
        self.assertEqual(now["kvs"], there["kvs"])
        self.assertGreater(int(now["header"]["revision"]), int(there["header"]["revision"]))
        self.assertEqual(node.request("GET", f"/v1/leases/{int(lease, 16)}").json()["keys"], [{"key": "k107"}])
        with open(file, "r+b") as damaged:
            damaged.seek(os.path.getsize(file) // 2)
            damaged.write(b"damage")
        refused = run_graftd("restore", "-id", "node8", file, node.directory + "8")
        self.assertIn(b"does not match its checksum", refused.stderr)

    def test_etcdctl_saves_a_snapshot_that_restore_takes(self):
        self.etcdctl("put", "a", "1")
        file = os.path.join(self.cluster.directory, "saved.db")
        one = f"127.0.0.1:{self.cluster.nodes[0].http_port}"
        self.etcdctl("snapshot", "save", file, endpoints=one)
        node = Node(self.cluster, 8)
        made = run_graftd("restore", "-id", node.id, file, node.directory)
        self.assertEqual(made.returncode, 0, made.stderr)
        inspected = run_graftd("client", "-o", "json", "snapshot", "inspect", file)
        self.assertEqual(json.loads(inspected.stdout)["keys"], 1)

    def test_the_keys_of_a_running_etcd_are_copied_and_followed(self):
        etcd = Etcd()
        self.addCleanup(etcd.end)
        there = f"127.0.0.1:{etcd.port}"
        lease = self.etcdctl("lease", "grant", "3600", endpoints=there).split()[1]
        for number in range(250):
            self.put(etcd, f"k{number}", "x" * number)
        self.put(etcd, "huge", "x" * 1_200_000)
        short = self.etcdctl("lease", "grant", "5", endpoints=there).split()[1]
        granted = time.monotonic()
        alive = subprocess.Popen(self.etcdctl_words("lease", "keep-alive", short, endpoints=there),
                                 stdout=subprocess.DEVNULL, env=ETCDCTL_ENVIRONMENT)
        self.addCleanup(alive.wait, 10)
        self.addCleanup(alive.kill)
        self.etcdctl("put", "--lease", short, "kept", "x", endpoints=there)
        self.etcdctl("put", "--lease", lease, "tied", "x", endpoints=there)
        self.etcdctl("put", "only/here", "x")
        words = ["client", "-endpoints", self.cluster.endpoints(), "migrate", "-from", there]
        refused = run_graftd(*words)
        self.assertIn(b"the target store is not empty", refused.stderr)
        self.assertEqual(refused.returncode, 1)
        migration = start_graftd(*words, "-overwrite")
        self.addCleanup(migration.communicate)
        self.addCleanup(migration.kill)
        wait_until("the keys are copied", lambda: self.differences(etcd) == ["huge"])
        self.etcdctl("txn", stdin='value("k7") = "xxxxxxx"\n\nput k7 new\ndel k8\n\n\n', endpoints=there)
        wait_until("the change is followed", lambda: self.differences(etcd) == ["huge"])
        self.assertEqual(self.etcdctl("get", "k7"), "k7\nnew\n")
        self.etcdctl("lease", "revoke", lease, endpoints=there)
        wait_until("the lease has ended", lambda: self.etcdctl("get", "tied") == "")
        revision = json.loads(self.etcdctl("get", "k7", "-w", "json", endpoints=there))["header"]["revision"]
        said = ""
        while f"caught up to etcd revision {revision}\n" not in said:
            line = migration.stdout.readline().decode()
            self.assertTrue(line, "it goes on")
            said += line
        self.put(etcd, "k9", "x" * 1_200_000)
        wait_until("no old value is left", lambda: self.etcdctl("get", "k9") == "")
        time.sleep(max(granted + 8 - time.monotonic(), 0))  # longer than the lease without renewal
        self.assertEqual(self.etcdctl("get", "kept"), "kept\nx\n")

    @staticmethod
    def put(etcd, key, value):
        body = json.dumps({"key": pair.packed(key), "value": pair.packed(value)})
        request(etcd.port, "POST", "/v3/kv/put", body)

    def differences(self, etcd):
        """The keys that only one of them has, or whose values differ."""
        everything = json.dumps({"key": pair.packed("\0"), "range_end": pair.packed("\0")})
        sides = []
        for port in (etcd.port, self.cluster.nodes[0].http_port):
            pairs = request(port, "POST", "/v3/kv/range", everything).json().get("kvs", [])
            sides.append({(one["key"], one.get("value"), one.get("lease")) for one in pairs})
        return sorted({pair.unpacked(key) for key, _, _ in sides[0] ^ sides[1]})

    def test_etcdctl_locks_elects_and_holds_leases(self):
        self.assertEqual(self.etcdctl("lock", "name", "echo", "held"), "held\n")
        granted = self.etcdctl("lease", "grant", "60").split()
        self.assertEqual(self.etcdctl("put", "--lease", granted[1], "tied", "x"), "OK\n")
        self.assertIn("tied", self.etcdctl("lease", "timetolive", "--keys", granted[1]))
        self.assertIn("revoked", self.etcdctl("lease", "revoke", granted[1]))
        self.assertEqual(self.etcdctl("get", "tied"), "")

    def test_etcdctl_knows_the_members_and_moves_the_leader(self):
        self.assertEqual(len(self.etcdctl("member", "list").splitlines()), 3)
        self.assertEqual(self.etcdctl("endpoint", "status").count("3.6.0"), 3)
        one = f"127.0.0.1:{self.cluster.nodes[0].http_port}"
        told = self.etcdctl("endpoint", "hashkv", "--cluster", endpoints=one)
        self.assertEqual(len(told.splitlines()), 3)
        self.assertEqual(self.etcdctl("alarm", "list"), "")
        leader = self.cluster.wait_leader()
        other = next(node for node in self.cluster.nodes if node is not leader)
        ids = {words[2].strip(): words[0] for words in
               (line.split(",") for line in self.etcdctl("member", "list").splitlines())}
        self.etcdctl("move-leader", ids[other.id])
        self.assertIs(self.cluster.wait_leader(), other)
