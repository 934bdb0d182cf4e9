"""Runs the nodes of a kubeadm control plane on simulated hosts, in the kubelet's place."""

import base64
import json
import re
import shutil
import ssl
import urllib.request

from compat.hosts import Host, run, yaml
from harness import REPOSITORY, wait_until

COMPONENTS = ("kube-apiserver", "kube-controller-manager", "kube-scheduler")
PKI = "/etc/kubernetes/pki"
ADMIN_CONFIG = "/etc/kubernetes/admin.conf"
SHARED_KEYS = ("ca.crt", "ca.key", "sa.pub", "sa.key", "front-proxy-ca.crt", "front-proxy-ca.key",
               "etcd/ca.crt", "etcd/ca.key")
KUBELET_PHASES = ("preflight", "kubelet-start", "kubelet-wait-bootstrap", "control-plane-join/mark-control-plane",
                  "wait-control-plane")
CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"
IMAGE_TAG = re.search(r"imageTag: (\S+)", (REPOSITORY / "docs/guides/kubernetes.md").read_text())[1]
DEADLINE_S = 180


class Api:
    """An administrator's client for the API server of `node`. It never retries."""

    def __init__(self, node):
        user = yaml.safe_load(node.path("/etc/kubernetes/super-admin.conf").read_text())["users"][0]["user"]
        credentials = node.directory / "admin.pem"
        credentials.write_bytes(base64.b64decode(user["client-certificate-data"]) +
                                base64.b64decode(user["client-key-data"]))
        self.context = ssl.create_default_context(cafile=node.path(f"{PKI}/ca.crt"))
        self.context.load_cert_chain(credentials)
        self.url = f"https://{node.address}:6443"

    def request(self, path, body=None):
        """Gets `path`, or posts `body` to it, and returns the response. Raises OSError on any failure."""
        request = urllib.request.Request(self.url + path, body and json.dumps(body).encode(),
                                         {"Content-Type": "application/json"})
        with urllib.request.urlopen(request, context=self.context, timeout=30) as response:
            return json.load(response)

    def names(self, path):
        return {item["metadata"]["name"] for item in self.request(path)["items"]}


class Node(Host):
    """A control plane node."""

    def __init__(self, directory, name):
        super().__init__(directory, name)
        self.processes = {}
        # Hide whatever the real machine has in these directories.
        for path in ("/etc/kubernetes", "/var/lib/etcd", "/var/lib/kubelet"):
            self.mount(self.directory / path.rsplit("/", 1)[1], path)

    def write_config(self, **documents):
        """Writes a kubeadm configuration with one document per kind, and returns the flag that names it."""
        path = self.directory / "kubeadm.yaml"
        path.write_text(yaml.safe_dump_all({"apiVersion": "kubeadm.k8s.io/v1beta4", "kind": kind, **fields}
                                           for kind, fields in documents.items()))
        return f"--config={path}"

    def manifest(self, component):
        """Returns the static pod of `component`, or None if kubeadm has not written it yet."""
        path = self.path(f"/etc/kubernetes/manifests/{component}.yaml")
        return yaml.safe_load(path.read_text()) if path.exists() else None

    def is_healthy(self, component):
        assert self.processes[component].poll() is None, f"{component} on {self.name} has exited"
        return self.passes_probes(self.manifest(component)["spec"]["containers"][0])

    def start_pod(self, component):
        self.processes[component] = self.start(component, *self.manifest(component)["spec"]["containers"][0]["command"])
        wait_until(f"a healthy {component} on {self.name}", lambda: self.is_healthy(component), DEADLINE_S, 0.5)

    def register(self, api):
        """Creates the Node and the mirror pods, from whose annotations kubeadm reads the addresses."""
        api.request("/api/v1/nodes", {"metadata": {"name": self.name, "annotations": {
            "kubeadm.alpha.kubernetes.io/cri-socket": "unix:///nonexistent"}}})
        for component in ("etcd", *COMPONENTS):
            pod = self.manifest(component)
            pod["metadata"]["name"] += f"-{self.name}"
            pod["metadata"].setdefault("annotations", {})["kubernetes.io/config.mirror"] = "test"
            pod["spec"]["nodeName"] = self.name
            api.request("/api/v1/namespaces/kube-system/pods", pod)

    def etcdctl(self, *arguments):
        return self.run("etcdctl", "--endpoints=https://127.0.0.1:2379", f"--cacert={PKI}/etcd/ca.crt",
                        f"--cert={PKI}/etcd/healthcheck-client.crt", f"--key={PKI}/etcd/healthcheck-client.key",
                        *arguments)


def initialize(node):
    """Runs the phases of `kubeadm init` that need no kubelet, and returns a client for the API server."""
    config = node.write_config(
        InitConfiguration={"localAPIEndpoint": {"advertiseAddress": node.address}},
        ClusterConfiguration={"kubernetesVersion": run("kubeadm", "version", "-o", "short").strip(),
                              "controlPlaneEndpoint": f"{node.address}:6443",
                              "etcd": {"local": {"imageRepository": "example.org", "imageTag": IMAGE_TAG}}})
    for phase in ("certs all", "kubeconfig all", "etcd local", "control-plane all"):
        node.run("kubeadm", "init", "phase", *phase.split(), config)
    assert node.manifest("etcd")["spec"]["containers"][0]["image"] == f"example.org/etcd:{IMAGE_TAG}"
    for component in ("etcd", *COMPONENTS):
        node.start_pod(component)
    api = Api(node)
    node.register(api)
    for phase in ("upload-config all", "bootstrap-token"):
        node.run("kubeadm", "init", "phase", *phase.split(), config)
    wait_until("the leases of the controller manager and the scheduler", lambda: set(COMPONENTS[1:]) <= api.names(
        "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"), DEADLINE_S, 0.5)
    return api


def join(node, first, api):
    node.path(f"{PKI}/etcd").mkdir(parents=True)
    for name in SHARED_KEYS:
        shutil.copy(first.path(f"{PKI}/{name}"), node.path(f"{PKI}/{name}"))
    config = node.write_config(JoinConfiguration={
        "discovery": {"file": {"kubeConfigPath": str(shutil.copy(first.path(ADMIN_CONFIG), node.directory))}},
        "controlPlane": {"localAPIEndpoint": {"advertiseAddress": node.address}}})
    kubeadm = node.start("kubeadm", "kubeadm", "join", config, "--skip-phases=" + ",".join(KUBELET_PHASES))
    wait_until("the etcd manifest", lambda: node.manifest("etcd") or kubeadm.poll() is not None, DEADLINE_S, 0.2)
    assert node.manifest("etcd"), "kubeadm join exited without writing the etcd manifest"
    node.start_pod("etcd")
    assert kubeadm.wait(DEADLINE_S) == 0, "kubeadm join failed"
    node.register(api)


def check_voters(nodes):
    members = json.loads(nodes[0].etcdctl("member", "list", "-w", "json"))["members"]
    assert sorted((member["name"], member["peerURLs"], member["clientURLs"]) for member in members) == [
        (node.name, [f"https://{node.address}:2380"], [f"https://{node.address}:2379"]) for node in nodes], members
    assert not any(member.get("isLearner") for member in members), members
    print("the voters are " + ", ".join(node.name for node in nodes))
