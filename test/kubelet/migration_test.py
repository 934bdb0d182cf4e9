"""Moves kubeadm's three etcd members to graftd and back, as docs/guides/migrating-from-etcd.md describes."""

import json
import re
import shutil
import urllib.request

from compat.control_plane import CONFIG_MAPS, PKI, Api
from compat.hosts import run, yaml
from kubelet import images
from kubelet.cluster import attempt, wait
from kubelet.writer import Writer

MANIFEST = "/etc/kubernetes/manifests/etcd.yaml"
DATA = "/var/lib/etcd"


def add_etcd_member(cluster, node):
    """Runs only the phases of `kubeadm join --control-plane` that concern etcd."""
    node.path(f"{PKI}/etcd").mkdir(exist_ok=True)
    authorities = [f"{PKI}/{name}.{kind}" for name in ("ca", "front-proxy-ca", "etcd/ca") for kind in ("crt", "key")]
    for name in (*authorities, f"{PKI}/sa.key", f"{PKI}/sa.pub", "/etc/kubernetes/admin.conf"):
        shutil.copy(cluster.nodes[0].path(name), node.path(name))
    for phase in (["control-plane-prepare", "certs"], ["etcd-join"]):
        cluster.join(node, "phase", *phase, controlPlane={"localAPIEndpoint": {"advertiseAddress": node.address}})


def wait_for_members(nodes, program):
    for node in nodes:
        wait(f"{program} on {node.name}", lambda: runs(node, program))
        wait(f"a healthy {node.name}", lambda: attempt(node.run, "curl", "-f", "-m5", "http://127.0.0.1:2381/health"))


def runs(node, program):
    """Returns the process ID of `program`, or "" if it does not run."""
    return attempt(node.run, "pgrep", "-f", f"^[^ ]*{program} --")


def move_to_graftd(nodes):
    for node in nodes:
        pod = yaml.safe_load(node.path(MANIFEST).read_text())
        (container,) = pod["spec"]["containers"]
        node.run("graftd", "etcd", "check", *container["command"][1:])
        container["image"] = images.GRAFTD_ETCD
        # These are kubeadm's own probes, which patches/etcd.yaml has replaced.
        for probe, path in (("startupProbe", "/readyz"), ("livenessProbe", "/livez"), ("readinessProbe", "/readyz")):
            container[probe]["httpGet"]["path"] = path
        (node.directory / "graftd.yaml").write_text(yaml.safe_dump(pod))
        shutil.copy(node.path(MANIFEST), node.directory / "etcd.yaml")
    for node in nodes:
        shutil.copy(node.directory / "graftd.yaml", node.path(MANIFEST))
    wait_for_members(nodes, "graftd etcd")


def move_to_etcd(nodes):
    for node in nodes:
        node.path(MANIFEST).unlink()
    wait("the end of all members", lambda: not any(runs(node, "graftd etcd") for node in nodes))
    exports = {}
    for node in nodes:
        path = node.directory / "export.db"
        end = re.search(r"ends at term (\d+), index (\d+)", node.run("graftd", "export", DATA, path))
        exports[tuple(map(int, end.groups()))] = path
    members = ",".join(f"{node.name}=https://{node.address}:2380" for node in nodes)
    for node in nodes:
        node.run("mv", DATA, f"{DATA}.graftd")
        node.run("etcdctl", "snapshot", "restore", exports[max(exports)], f"--name={node.name}", f"--data-dir={DATA}",
                 f"--initial-cluster={members}", "--initial-cluster-token=back-1",
                 f"--initial-advertise-peer-urls=https://{node.address}:2380")
        shutil.copy(node.directory / "etcd.yaml", node.path(MANIFEST))
    wait_for_members(nodes, "etcd")


def watch(api, version):
    """Returns the name in each event of a ConfigMap after `version`."""
    url = f"{api.url}{CONFIG_MAPS}?watch=1&timeoutSeconds=5&resourceVersion={version}"
    with urllib.request.urlopen(url, context=api.context) as response:
        return [json.loads(line)["object"]["metadata"].get("name") for line in response]


def test_a_control_plane_moves_to_graftd_and_back(cluster):
    for node in cluster.nodes[1:]:
        add_etcd_member(cluster, node)
    wait_for_members(cluster.nodes, "etcd")
    api = Api(cluster.nodes[0])
    versions = {}

    def write(name):
        versions[name] = api.request(CONFIG_MAPS, {"metadata": {"name": name}})["metadata"]["resourceVersion"]

    for move in (move_to_graftd, move_to_etcd):
        server = runs(cluster.nodes[0], "kube-apiserver")
        start = api.request(CONFIG_MAPS)["metadata"]["resourceVersion"]
        with Writer(write, lambda: api.names(CONFIG_MAPS)) as writer:
            writer.check()
            move(cluster.nodes)
            writer.check()
        assert versions.items() <= {(item["metadata"]["name"], item["metadata"]["resourceVersion"])
                                    for item in api.request(CONFIG_MAPS)["items"]}
        # Unless the kubelet has restarted it, the API server still has every event, because it did not have to relist.
        if runs(cluster.nodes[0], "kube-apiserver") == server:
            assert [name for name in watch(api, start) if name in writer.acknowledged] == writer.acknowledged
        # The controller manager gives a new namespace this account, which shows that it has recovered too.
        namespace = move.__name__.replace("_", "-")
        run("kubectl", "create", "namespace", namespace)
        wait("a service account", lambda: attempt(run, "kubectl", "get", "-n", namespace, "serviceaccount/default"))
        print(run("kubectl", "get", "pods", "--namespace=kube-system"))
