"""Has kubeadm create and upgrade a control plane on graftd, join two more etcd members and remove one.

A client writes through the API server throughout, and none of its requests may fail. The test takes the
kubelet's place: it runs the unchanged command of each static pod manifest, with graftd on PATH as `etcd`,
sends the manifest's probes, and registers the Node and its mirror pods.

Usage: test/compat/with-tools.sh test/compat/kubeadm_test.py
Needs root, and is skipped without it.
"""

import concurrent.futures
import threading
import time

from compat.control_plane import COMPONENTS, CONFIG_MAPS, DEADLINE_S, Node, check_voters, initialize, join
from compat.hosts import isolate


def write_kubelet_credentials(node):
    """Writes the file from which `kubeadm upgrade` and `kubeadm reset` take the node's name."""
    node.path("/etc/kubernetes/kubelet.conf").write_text(node.run(
        "kubeadm", "kubeconfig", "user", f"--client-name=system:node:{node.name}", "--org=system:nodes"))


def upgrade(node):
    """Upgrades to the running version, for which kubeadm checks etcd's health and image tag and restarts no pod."""
    write_kubelet_credentials(node)
    node.run("kubeadm", "upgrade", "node", "phase", "control-plane", "--certificate-renewal=false")


def remove(node):
    write_kubelet_credentials(node)
    node.run("kubeadm", "reset", "phase", "remove-etcd-member")


def write_until(api, stop):
    """Creates ten ConfigMaps per second, and a last one after `stop` is set. Returns {name: seconds taken}."""
    written, is_last = {}, False
    while not is_last:
        is_last = stop.wait(0.1)
        name, begin = f"written-{len(written)}", time.monotonic()
        api.request(CONFIG_MAPS, {"metadata": {"name": name}})
        written[name] = time.monotonic() - begin
    return written


def test_kubeadm_grows_and_shrinks_a_control_plane():
    with isolate("kubeadm", ("kubeadm", "etcdctl", *COMPONENTS)) as directory:
        first, second, third = (Node(directory, name) for name in ("cp1", "cp2", "cp3"))
        api = initialize(first)
        check_voters([first])
        stop = threading.Event()
        writer = concurrent.futures.ThreadPoolExecutor().submit(write_until, api, stop)
        try:
            upgrade(first)
            join(second, first, api)
            check_voters([first, second])
            join(third, first, api)
            check_voters([first, second, third])
            remove(second)
            check_voters([first, third])
            second.processes["etcd"].wait(DEADLINE_S)
        finally:
            stop.set()
        written = writer.result()
        assert set(written) <= api.names(CONFIG_MAPS)
        keys = third.etcdctl("get", "--prefix", "--keys-only", "/registry/configmaps/default/written-").split()
        assert {key.rsplit("/", 1)[1] for key in keys} == set(written)
        assert all(map(first.is_healthy, first.processes)) and third.is_healthy("etcd")
        print(f"all {len(written)} writes succeeded; the slowest took {max(written.values()):.2f} s")
