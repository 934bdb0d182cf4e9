"""Moves a kubeadm control plane with three members from etcd to graftd and back, under one API server process.

A client writes through the API server throughout, and one watch stays open. Every acknowledged write must keep
its resource version and reach that watch exactly once, which shows that the API server never had to relist.

Usage: test/compat/with-tools.sh test/compat/kubeadm_migration_test.py
Needs what kubeadm_test.py needs, and the etcd that $ETCD names (default: `etcd`).
"""

import concurrent.futures
import itertools
import json
import os
import re
import shutil
import threading
import urllib.request

from compat.control_plane import COMPONENTS, CONFIG_MAPS, DEADLINE_S, Node, check_voters, initialize, join
from compat.hosts import isolate, run
from harness import wait_until

# isolate() puts graftd on PATH as `etcd`, so the real one is looked up before.
ETCD = os.environ.get("ETCD") or shutil.which("etcd") or "etcd"
ETCDUTL = os.environ.get("ETCDUTL") or shutil.which("etcdutl", path=os.path.dirname(ETCD)) or "etcdctl"
DATA = "/var/lib/etcd"


class SwapNode(Node):
    """A node whose etcd pod has the image of etcd or of graftd."""

    runs_etcd = True

    def manifest(self, component):
        pod = super().manifest(component)
        if pod and component == "etcd" and self.runs_etcd:
            container = pod["spec"]["containers"][0]
            container["command"][0] = ETCD
            if "Version: 3.4" in run(ETCD, "--version"):  # It lacks some flags and the newer probes.
                container["command"] = [word for word in container["command"]
                                        if not word.startswith(("--feature-gates", "--watch-progress"))]
                for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
                    container[probe]["httpGet"]["path"] = "/health"
        return pod

    def command(self):
        return self.manifest("etcd")["spec"]["containers"][0]["command"]

    def stop_etcd(self):
        self.processes["etcd"].terminate()
        self.processes["etcd"].wait(DEADLINE_S)

    def start_etcd(self):
        self.processes["etcd"] = self.start("etcd", *self.command())


class Load:
    """A context manager that creates ten ConfigMaps per second and watches them."""

    def __init__(self, api):
        self.api, self.is_done = api, threading.Event()
        self.written, self.events = [], []  # Each has pairs of name and resource version.

    def __enter__(self):
        version = self.api.request(CONFIG_MAPS)["metadata"]["resourceVersion"]
        watch = urllib.request.urlopen(f"{self.api.url}{CONFIG_MAPS}?watch=1&resourceVersion={version}",
                                       context=self.api.context)
        self.watcher = threading.Thread(target=self.watch, args=(watch,), daemon=True)
        self.watcher.start()
        self.writer = concurrent.futures.ThreadPoolExecutor().submit(self.write)
        return self

    def __exit__(self, *_):
        self.is_done.set()
        self.writer.result()

    def watch(self, response):
        for line in response:
            metadata = json.loads(line)["object"]["metadata"]
            self.events.append((metadata.get("name"), metadata.get("resourceVersion")))

    def write(self):
        for number in itertools.takewhile(lambda _: not self.is_done.wait(0.1), itertools.count()):
            try:
                metadata = self.api.request(CONFIG_MAPS, {"metadata": {"name": f"written-{number}"}})["metadata"]
                self.written.append((metadata["name"], metadata["resourceVersion"]))
            except OSError:
                pass  # The store is down, or the outcome is unknown.

    def check(self, stage):
        """Waits for more writes, and then checks all writes so far."""
        goal = len(self.written) + 20
        wait_until(f"writes {stage}", lambda: len(self.written) >= goal, DEADLINE_S, 0.2)
        written = set(self.written)
        wait_until(f"the events {stage}", lambda: written <= set(self.events) or not self.watcher.is_alive(),
                   DEADLINE_S)
        assert self.watcher.is_alive(), f"the watch has ended with {self.events[-1:]}"
        events = list(self.events)
        assert len(set(events)) == len(events), events
        assert written <= {(item["metadata"]["name"], item["metadata"]["resourceVersion"])
                           for item in self.api.request(CONFIG_MAPS)["items"]}
        print(f"{stage}: all {len(written)} writes have their resource version, and the watch has seen each once")


def move_to_graftd(nodes):
    """Changes the image on one node after the other."""
    for node in nodes:
        node.runs_etcd = False
        report = node.run("graftd", "etcd", "check", *node.command()[1:])
        assert "the data fits the memory and the disk" in report, report
    for node in nodes:
        node.stop_etcd()
        node.start_etcd()
        container = node.manifest("etcd")["spec"]["containers"][0]
        wait_until(f"a live graftd on {node.name}", lambda: node.probe(container, "livenessProbe"), DEADLINE_S, 0.2)
        assert node is nodes[-1] or not node.probe(container, "readinessProbe")


def move_to_etcd(nodes):
    """Follows docs/guides/migrating-from-etcd.md."""
    for node in nodes:
        node.stop_etcd()
    exports = {}
    for node in nodes:
        path = str(node.directory / "export.db")
        end = re.search(r"ends at term (\d+), index (\d+)", node.run("graftd", "export", DATA, path))
        exports[tuple(map(int, end.groups()))] = path
    cluster = ",".join(f"{node.name}=https://{node.address}:2380" for node in nodes)
    for node in nodes:
        node.run("mv", f"{DATA}/member", f"{DATA}/graftd")
        node.run(ETCDUTL, "snapshot", "restore", exports[max(exports)], f"--name={node.name}",
                 f"--data-dir={DATA}/restored", f"--initial-cluster={cluster}", "--initial-cluster-token=back-1",
                 f"--initial-advertise-peer-urls=https://{node.address}:2380")
        node.run("mv", f"{DATA}/restored/member", f"{DATA}/member")  # The data directory is a mount point.
        node.runs_etcd = True
        node.start_etcd()


def test_a_control_plane_moves_to_graftd_and_back():
    with isolate("kubeadm-migration", ("kubeadm", "etcdctl", ETCD, ETCDUTL, *COMPONENTS)) as directory:
        nodes = [SwapNode(directory, name) for name in ("cp1", "cp2", "cp3")]
        api = initialize(nodes[0])
        for node in nodes[1:]:
            join(node, nodes[0], api)
        with Load(api) as load:
            load.check("on etcd")
            for stage, move in (("on graftd", move_to_graftd), ("back on etcd", move_to_etcd)):
                move(nodes)
                load.check(stage)
                for node in nodes:
                    wait_until(f"a healthy {node.name}", lambda: node.is_healthy("etcd"), DEADLINE_S, 0.5)
                check_voters(nodes)
                assert nodes[0].is_healthy("kube-apiserver")
