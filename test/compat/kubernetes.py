#!/usr/bin/env python3
"""A real API server of Kubernetes on three nodes of graftd, whose leader is killed twice.

Usage: test/compat/kubernetes.py [--objects N] [--tls]
Takes kube-apiserver and openssl from PATH, and graftd from GRAFTD or build/release. Without them it
says so loudly and ends with 77.
"""

import argparse
import concurrent.futures
import contextlib
import http.client
import json
import os
import secrets
import shutil
import ssl
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from harness import Cluster, Ports, wait_until  # noqa: E402

MAPS = "/api/v1/namespaces/default/configmaps"
WRITERS = 16
PAGE = 500


class ApiServer:
    """A context manager. Each thread that asks has a connection of its own."""

    def __init__(self, cluster, *flags):
        self.port = Ports.allocate()
        self.folder = os.path.join(cluster.directory, f"kube-{self.port}")
        self.token = secrets.token_hex(16)
        self.own = threading.local()
        os.mkdir(self.folder)
        with open(os.path.join(self.folder, "tokens"), "w", encoding="utf-8") as file:
            file.write(f"{self.token},admin,admin,system:masters\n")
        subprocess.run(["openssl", "genrsa", "-out", "key"], cwd=self.folder, check=True,
                       capture_output=True)
        scheme = "https" if cluster.secure else "http"
        if cluster.secure:
            own = cluster.certs("admin")
            flags += (f"--etcd-cafile={own}/ca.crt", f"--etcd-certfile={own}/tls.crt",
                      f"--etcd-keyfile={own}/tls.key")
        servers = ",".join(f"{scheme}://{one}" for one in cluster.endpoints().split(","))
        with open(os.path.join(self.folder, "log"), "wb") as log:
            self.process = subprocess.Popen(
                ["kube-apiserver", f"--etcd-servers={servers}", "--etcd-compaction-interval=10s",
                 "--bind-address=127.0.0.1", f"--secure-port={self.port}", "--cert-dir=.",
                 "--advertise-address=192.0.2.1", "--service-cluster-ip-range=10.96.0.0/16",
                 "--token-auth-file=tokens", "--authorization-mode=RBAC",
                 "--service-account-issuer=https://kubernetes.default.svc",
                 "--service-account-key-file=key", "--service-account-signing-key-file=key",
                 *flags], cwd=self.folder, stdout=log, stderr=log)

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        self.process.kill()
        self.process.wait()
        if kind is not None:
            with open(os.path.join(self.folder, "log"), encoding="utf-8") as log:
                print("--- kube-apiserver ---\n" + log.read()[-4000:])

    def send(self, method, path, body=None):
        if getattr(self.own, "connection", None) is None:
            context = ssl.create_default_context(cafile=os.path.join(self.folder, "apiserver.crt"))
            self.own.connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=90,
                                                              context=context)
        self.own.connection.request(method, path, body and json.dumps(body), {
            "Authorization": f"Bearer {self.token}", "Content-Type": "application/json"})
        return self.own.connection.getresponse()

    def ask(self, method, path, body=None):
        response = self.send(method, path, body)
        return response.status, json.load(response)

    def is_ready(self):
        assert self.process.poll() is None, "kube-apiserver has ended"
        try:
            return (self.send("GET", "/readyz").read() == b"ok" and
                    self.ask("GET", "/api/v1/namespaces/default")[0] == 200)
        except OSError:
            self.own.connection = None
            return False

    def listed(self, limit):
        """Names with their versions; 0 is no limit."""
        found, rest = [], ""
        while rest is not None:
            status, page = self.ask("GET", f"{MAPS}?limit={limit}&continue={rest}")
            assert status == 200, page
            assert all(item["data"] == config_map(item["metadata"]["name"])["data"]
                       for item in page["items"])
            found += map(name_and_version, page["items"])
            rest = page["metadata"].get("continue")
        return found


class Watch(threading.Thread):
    """Goes on from its last version when it is ended, as informers do, but never lists anew."""

    def __init__(self, server, count):
        super().__init__(daemon=True)
        self.server, self.count, self.seen, self.calls = server, count, [], 0
        self.version = server.ask("GET", MAPS)[1]["metadata"]["resourceVersion"]
        self.start()

    def run(self):
        while True:
            self.calls += 1
            for line in self.server.send("GET", f"{MAPS}?watch=1&resourceVersion={self.version}"):
                event = json.loads(line)
                assert event["type"] == "ADDED", event
                self.seen.append(name_and_version(event["object"]))
                self.version = self.seen[-1][1]
                if len(self.seen) == self.count:
                    return


def config_map(name, size=1000):
    return {"metadata": {"name": name}, "data": {"text": name.ljust(size, ".")}}


def name_and_version(item):
    return item["metadata"]["name"], int(item["metadata"]["resourceVersion"])


def create(server, name):
    """How often it had to be asked again, and the seconds. A request whose node dies may have been
    carried out."""
    begin = time.monotonic()
    for again in range(100):
        status, answer = server.ask("POST", MAPS, config_map(name))
        if status == 201 or (status == 409 and again > 0):
            return again, time.monotonic() - begin
        assert status >= 500 or status == 429, answer
        time.sleep(0.1)
    raise AssertionError(answer)


def create_all(cluster, server, names):
    begin = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        writes = [pool.submit(create, server, name) for name in names]
        for third in (1, 2):
            writes[len(names) * third // 3].result()
            leader = cluster.wait_leader()
            leader.kill()
            print(f"{leader} was killed, {cluster.wait_leader()} leads")
            leader.start()
        again, seconds = zip(*(write.result() for write in writes))
    print(f"{len(names)} objects in {time.monotonic() - begin:.1f} s; asked again {sum(again)} "
          f"times, the slowest took {max(seconds):.1f} s")


def change_the_largest(server):
    """Kubernetes allows a MiB of data, and stores more than that with it."""
    status, made = server.ask("POST", MAPS, config_map("large", 1 << 20))
    assert status == 201, made
    for text, wanted in (("new", 200), ("from an old version", 409)):
        assert server.ask("PUT", f"{MAPS}/large", {**made, "data": {"text": text}})[0] == wanted
    assert server.ask("DELETE", f"{MAPS}/large")[0] == 200
    assert server.ask("GET", f"{MAPS}/large")[0] == 404


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--objects", type=int, default=10_000)
    parser.add_argument("--tls", action="store_true", help="the nodes have -certs")
    options = parser.parse_args()
    names = [f"map-{number:07}" for number in range(options.objects)]
    for tool in ("kube-apiserver", "openssl"):
        if not shutil.which(tool):
            print(f"kubernetes: SKIPPED, NOTHING WAS TESTED: there is no {tool} in PATH")
            return 77
    subprocess.run(["kube-apiserver", "--version"], check=True)
    with Cluster(3, ["-value-bytes-max", "1536KiB"], options.tls) as cluster, \
            contextlib.ExitStack() as stack:
        cluster.start()
        servers = {}
        # The second one passes every list and watch on to graftd.
        for kind, flags in (("as usual", []), ("without a cache", ["--watch-cache=false"])):
            begin = time.monotonic()
            servers[kind] = stack.enter_context(ApiServer(cluster, *flags))
            wait_until("a ready API server", servers[kind].is_ready, 60, 0.2)
            print(f"{kind}: ready after {time.monotonic() - begin:.1f} s")
        watches = {kind: Watch(server, len(names)) for kind, server in servers.items()}
        create_all(cluster, servers["as usual"], names)
        for kind, watch in watches.items():
            watch.join(30)
            listed = watch.server.listed(PAGE)
            assert [name for name, _ in listed] == names
            assert watch.server.listed(0) == listed
            assert watch.seen == sorted(listed, key=lambda one: one[1]), len(watch.seen)
            print(f"{kind}: all listed, in pages and at once; each watched once and in order, in "
                  f"{watch.calls} call(s)")
        change_the_largest(servers["as usual"])
        old = f"{MAPS}?limit=1&resourceVersionMatch=Exact&resourceVersion={listed[0][1]}"
        wait_until("a compaction", lambda: servers["without a cache"].ask("GET", old)[0] == 410,
                   60, 0.5)
    print("kubernetes: passed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
