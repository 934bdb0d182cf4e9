"""Runs a real kube-apiserver on three graftd nodes.

Deletes a namespace's ConfigMaps and reverts that. Requires a healthy verdict before and after a rolling restart.
Kills the graftd leader twice under load. Then stores
500 MiB of Secrets, restarts the API server, and checks its lists and watches.

Needs kube-apiserver, kubectl and openssl in PATH, and is skipped without them.
"""

import concurrent.futures
import contextlib
import datetime
import json
import os
import subprocess
import threading
import time

from system.compat.api_server import (CONFIG_MAPS, JSON, PAGE_SIZE, PROTOBUF_MAGIC, SECRET_DATA, SECRETS, ApiServer,
                                      config_map, name_and_version, secret_data)
from harness import Cluster, require_program, wait_until
from harness.wire import field

WRITERS = 16
# Without its watch cache, a server forwards every list and watch to graftd.
SERVER_FLAGS = {"with a cache": [], "without a cache": ["--watch-cache=false"]}

METADATA = JSON + ";as=PartialObjectMetadata;g=meta.k8s.io;v=v1"
METADATA_LIST = JSON + ";as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"


class Watch(threading.Thread):
    """A thread that watches the objects at `path` until `count` have been added.

    Like an informer, it resumes from its last resource version when the server closes the stream.
    Unlike an informer, it never lists again, so a lost event fails the test.
    """

    def __init__(self, server, path, count):
        super().__init__(daemon=True)
        self.path = path
        self.server, self.count, self.seen, self.calls = server, count, [], 0
        self.version = server.request("GET", f"{path}?limit=1", accept=METADATA_LIST)[1]["metadata"]["resourceVersion"]
        self.start()

    def run(self):
        while True:
            self.calls += 1
            for line in self.server.send("GET", f"{self.path}?watch=1&resourceVersion={self.version}",
                                         accept=METADATA):
                event = json.loads(line)
                assert event["type"] == "ADDED", event
                self.seen.append(name_and_version(event["object"]))
                self.version = self.seen[-1][1]
                if len(self.seen) == self.count:
                    return


def create(server, name):
    """Creates a ConfigMap and returns (number of retries, seconds taken).

    A request to a node that was killed may have been applied, so 409 on a retry counts as success.
    """
    begin = time.monotonic()
    for retries in range(100):
        status, response = server.request("POST", CONFIG_MAPS, config_map(name))
        if status == 201 or (status == 409 and retries > 0):
            return retries, time.monotonic() - begin
        assert status >= 500 or status == 429, response
        time.sleep(0.1)
    raise AssertionError(response)


def create_all(cluster, server, names):
    """Creates the ConfigMaps concurrently and kills the leader after one and two thirds of them."""
    begin = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        writes = [pool.submit(create, server, name) for name in names]
        for third in (1, 2):
            writes[len(names) * third // 3].result()
            leader = cluster.wait_leader()
            leader.kill()
            print(f"{leader} was killed, {cluster.wait_leader()} is the new leader")
            leader.start()
        retries, seconds = zip(*(write.result() for write in writes))
    print(f"{len(names)} objects in {time.monotonic() - begin:.1f} s; {sum(retries)} retries, "
          f"the slowest took {max(seconds):.1f} s")


def check_largest_object(server):
    """Updates and deletes a ConfigMap with 1 MiB of data, Kubernetes' limit. Its value is larger."""
    status, created = server.request("POST", CONFIG_MAPS, config_map("large", 1 << 20))
    assert status == 201, created
    for text, expected in (("new", 200), ("from an old version", 409)):
        assert server.request("PUT", f"{CONFIG_MAPS}/large", {**created, "data": {"text": text}})[0] == expected
    assert server.request("DELETE", f"{CONFIG_MAPS}/large")[0] == 200
    assert server.request("GET", f"{CONFIG_MAPS}/large")[0] == 404


@contextlib.contextmanager
def ready_server(cluster, kind, *flags):
    begin = time.monotonic()
    with ApiServer(cluster, *SERVER_FLAGS[kind], *flags) as server:
        wait_until("a ready API server", server.is_ready, 180, 0.2)
        print(f"{kind}: ready after {time.monotonic() - begin:.1f} s")
        yield server


def check_config_maps(cluster, count):
    names = [f"map-{number:07}" for number in range(count)]
    with contextlib.ExitStack() as stack:
        servers = {kind: stack.enter_context(ready_server(cluster, kind)) for kind in SERVER_FLAGS}
        watches = {kind: Watch(server, CONFIG_MAPS, len(names)) for kind, server in servers.items()}
        create_all(cluster, servers["with a cache"], names)
        for kind, watch in watches.items():
            watch.join(30)
            listed = watch.server.list_config_maps(PAGE_SIZE)
            assert [name for name, _ in listed] == names
            assert watch.server.list_config_maps(0) == listed
            assert watch.seen == sorted(listed, key=lambda item: item[1]), len(watch.seen)
            print(f"{kind}: paged and unpaged lists are complete; each event arrived once and in order, in "
                  f"{watch.calls} call(s)")
        check_largest_object(servers["with a cache"])
        old = f"{CONFIG_MAPS}?limit=1&resourceVersionMatch=Exact&resourceVersion={listed[0][1]}"
        wait_until("a compaction", lambda: servers["without a cache"].request("GET", old)[0] == 410,
                   60, 0.5)


def check_revert(cluster):
    """Deletes ConfigMaps, finds the delete in the history, and reverts it from the history and from a backup."""
    def client(*arguments):
        result = cluster.client(*arguments)
        assert result.returncode == 0, result.stderr
        return result.stdout.decode()

    def config_maps():
        listed = json.loads(server.kubectl("-n", "shop", "get", "configmaps", "-o", "json"))["items"]
        return {item["metadata"]["name"]: (item["metadata"]["uid"], item["data"]) for item in listed}

    prefix, backup = "/registry/configmaps/shop/", os.path.join(cluster.directory, "backup")
    with ApiServer(cluster, "--etcd-compaction-interval=0") as server:
        wait_until("a ready API server", server.is_ready, 180, 0.2)
        server.kubectl("create", "namespace", "shop")
        for number in range(5):
            server.kubectl("-n", "shop", "create", "configmap", f"map-{number}", f"--from-literal=number={number}")
        before = config_maps()
        client("snapshot", "save", backup)
        for uses_backup in (False, True):
            begin = datetime.datetime.now(datetime.timezone.utc)
            server.kubectl("-n", "shop", "delete", "configmaps", "--all")
            assert config_maps() == {}
            print(client("history", "-prefix", "-limit", "6", prefix), end="")
            deletes = [json.loads(line)
                       for line in client("history", "-prefix", "-limit", "5", "-o", "json", prefix).splitlines()]
            for change in deletes:
                assert (change["type"], change["address"]) == ("delete", "127.0.0.1"), change
                assert change["user"] == ("admin" if cluster.secure else ""), change
                assert datetime.datetime.fromisoformat(change["time"]) > begin, change
            if uses_backup:
                client("compact")
            source = ("-from", backup) if uses_backup else ("-to", str(deletes[-1]["revision"] - 1))
            print(client("revert", prefix, *source, "-yes"), end="")
            wait_until("the return of the ConfigMaps", lambda: config_maps() == before, 30, 0.2)
        server.kubectl("-n", "shop", "label", "configmap", "map-0", "still=writable")
        check_no_finding(cluster)
        for node in cluster.nodes:
            node.terminate()
            node.start()
            wait_until(f"the return of {node}", lambda: cluster.client("status").returncode == 0)
        check_no_finding(cluster)


def check_no_finding(cluster):
    """Requires a healthy verdict for longer than any finding needs to appear."""
    for _ in range(40):
        for entry in json.loads(cluster.client("status", "-o", "json").stdout):
            assert entry["verdict"]["level"] == "ok" and not entry["findings"], (entry["verdict"], entry["findings"])
        time.sleep(1)


def create_secrets(server, names):
    """Creates the Secrets without retries, and checks that a watch delivers each once and in order."""
    def create_one(name):
        secret = field(1, field(1, name.encode())) + field(2, secret_data(name))
        envelope = field(1, field(1, b"v1") + field(2, b"Secret")) + field(2, secret)
        status, created = server.request("POST", SECRETS, PROTOBUF_MAGIC + envelope, METADATA)
        assert status == 201, created
        return name_and_version(created)

    watch = Watch(server, SECRETS, len(names))
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        created = sorted(pool.map(create_one, names), key=lambda item: item[1])
    watch.join(60)
    assert watch.seen == created, f"the watch delivered {len(watch.seen)} of {len(created)} Secrets"


def check_secrets(cluster, size):
    """Stores `size` bytes of Secrets, and then restarts the API server with and without its watch cache.

    An API server becomes ready only after it has listed all Secrets.
    """
    names = [f"secret-{number:07}" for number in range(size // len(SECRET_DATA))]
    term = cluster.wait_leader().status()["term"]
    with ready_server(cluster, "with a cache") as server:
        begin = time.monotonic()
        create_secrets(server, names)
        print(f"{len(names)} Secrets with {size >> 20} MiB in {time.monotonic() - begin:.1f} s")
    for number, kind in enumerate(SERVER_FLAGS):
        # Listing can outlast the 10 s between compactions, and a compaction expires the continue token.
        with ready_server(cluster, kind, "--etcd-compaction-interval=0") as server:
            assert server.list_secrets() == names
            status, unpaged = server.request("GET", SECRETS, accept=METADATA_LIST)
            assert status == 200, unpaged
            assert [item["metadata"]["name"] for item in unpaged["items"]] == names
            added = [f"secret-after-restart-{number}-{index}" for index in range(4)]
            create_secrets(server, added)
            names += added
            print(f"{kind}: after a restart, paged and unpaged lists of the Secrets are complete and a watch works")
    assert cluster.wait_leader().status()["term"] == term, "the Secrets caused a leader election"


def test_kube_apiserver_runs_on_graftd(options):
    for tool in ("kube-apiserver", "kubectl", "openssl"):
        require_program(tool)
    subprocess.run(["kube-apiserver", "--version"], check=True)
    with Cluster(3, secure=options.tls) as cluster:
        cluster.start()
        check_revert(cluster)
        check_config_maps(cluster, options.objects)
        check_secrets(cluster, options.secrets_mib << 20)
