"""Checks the Helm chart with helm and an API server. test/deployment/kubelet runs its pods.

Usage: test/system/compat/with-tools.sh test/system/compat/helm_test.py
"""

import subprocess

import pytest

from system.compat.api_server import ApiServer
from system.compat.commands import run, yaml
from harness import REPOSITORY, Cluster, graftd, require_program, wait_until

CHART = REPOSITORY / "container/helm/graftd"
OPTIONAL_PARTS = "vizor.enabled=true,serviceMonitor.enabled=true,archive.enabled=true"
CLIENTS = "networkPolicy.clients[0].podSelector.matchLabels.team=storage"
INSECURE = "insecure=true," + CLIENTS
TLS = "tls.enabled=true"
VARIANTS = (INSECURE, TLS, f"{OPTIONAL_PARTS},{INSECURE}", f"{OPTIONAL_PARTS},{TLS}",
            f"{OPTIONAL_PARTS},{INSECURE},replicas=1,antiAffinity.mode=preferred,persistence.storageClass=fast,"
            "archive.persistence.existingClaim=mine,archive.maxSize=,archive.extraArgs={-interval=1s},"
            "image.pullSecrets[0].name=registry,nodeSelector.disk=ssd,"
            "tolerations[0].operator=Exists,priorityClassName=high,podAnnotations.team=storage,"
            "serviceMonitor.labels.release=prometheus,extraArgs={-log-format=json},vizor.extraArgs={-host=a.example}")
# The Prometheus Operator is not available, so this definition lacks its schema.
SERVICE_MONITOR_DEFINITION = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: servicemonitors.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {kind: ServiceMonitor, plural: servicemonitors}
  versions:
    - name: v1
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
"""
DEADLINE_S = 120


def render(values):
    return run("helm", "template", "graftd", CHART, "--namespace=default", "--set", values)


def test_lint():
    for values in VARIANTS:
        run("helm", "lint", "--strict", CHART, "--set", values)
    for values in ("archive.keep=24", "archive.enable=true", "replicas=0", "tls.enable=true",
                   "antiAffinity.mode=hard", "networkPolicy.enable=false", "insecure=no"):
        result = subprocess.run(["helm", "template", CHART, "--set", values], capture_output=True, check=False)
        assert result.returncode != 0 and b"schema" in result.stderr, result
    result = subprocess.run(["helm", "template", CHART, "--set", TLS + ",backup.enabled=true,backup.keep=24"],
                            capture_output=True, check=False)
    assert result.returncode != 0 and b"set archive.enabled=true" in result.stderr, result
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert chart["version"] == chart["appVersion"] == run(graftd(), "version").split()[1], chart


def test_server_side_dry_run():
    with Cluster(1) as cluster:
        cluster.start()
        with ApiServer(cluster) as server:
            wait_until("a ready API server", server.is_ready, DEADLINE_S, 0.5)
            run("kubectl", "config", "set-cluster", "test", f"--server=https://127.0.0.1:{server.port}",
                f"--certificate-authority={server.directory}/apiserver.crt")
            run("kubectl", "config", "set-credentials", "test", f"--token={server.token}")
            run("kubectl", "config", "set-context", "test", "--cluster=test", "--user=test")
            run("kubectl", "config", "use-context", "test")
            run("kubectl", "create", "-f-", stdin=SERVICE_MONITOR_DEFINITION)
            run("kubectl", "label", "namespace", "default", "pod-security.kubernetes.io/warn=restricted")
            wait_until("the ServiceMonitor API", lambda: "ServiceMonitor" in run("kubectl", "api-resources"))
            for values in VARIANTS:
                run("helm", "install", "graftd", CHART, "--dry-run=server", "--set", values)
                run("kubectl", "create", "--dry-run=server", "--warnings-as-errors", "-f-", stdin=render(values))


def admitted(name, port_name, values):
    """Returns the workloads that may reach a port of the workload `name`, with None for any other source."""
    def select(selector):
        return {key for key, pod in pods.items()
                if selector["matchLabels"].items() <= pod["metadata"]["labels"].items()}

    specs = {(item["kind"], item["metadata"]["name"]): item["spec"]
             for item in yaml.safe_load_all(render(f"{OPTIONAL_PARTS},{values}")) if "spec" in item}
    pods = {key: spec["template"] for (_, key), spec in specs.items() if "template" in spec}
    ports = {port["name"]: port["containerPort"] for port in pods[name]["spec"]["containers"][0]["ports"]}
    policy = specs.get(("NetworkPolicy", name))
    if policy is None:
        return {*pods, None}
    assert select(policy["podSelector"]) == {name}
    names = set()
    for rule in policy["ingress"]:
        if "ports" in rule and {"port": ports[port_name]} not in rule["ports"]:
            continue
        if "from" not in rule:
            return {*pods, None}
        for source in rule["from"]:
            names |= select(source["podSelector"])
    return names


def test_network_policy():
    for values in (TLS, f"{TLS},{CLIENTS}", INSECURE):
        assert admitted("graftd", "peer", values) == {"graftd"}
    assert None in admitted("graftd", "client", TLS)
    assert None in admitted("graftd-archive", "metrics", TLS)
    for values in (f"{TLS},{CLIENTS}", INSECURE):
        assert admitted("graftd", "client", values) == {"graftd", "graftd-archive"}
        assert admitted("graftd-archive", "metrics", values) == set()
    assert "NetworkPolicy" not in render(TLS + ",networkPolicy.enabled=false")


def test_the_list_of_clients_protects_vizor_only_without_tls():
    assert admitted("graftd-vizor", "web", INSECURE) == {"graftd"}
    archiver = r"insecure=true,networkPolicy.clients[0].podSelector.matchLabels.app\.kubernetes\.io/component=archive"
    assert admitted("graftd-vizor", "web", archiver) == {"graftd", "graftd-archive"}
    for values in (TLS, f"{TLS},{CLIENTS}", f"{TLS},{INSECURE}"):
        assert None in admitted("graftd-vizor", "web", values)


def test_insecure_has_no_effect_with_tls():
    """An upgrade that enables TLS with --reuse-values keeps that value."""
    assert render(f"{OPTIONAL_PARTS},{TLS},{INSECURE}") == render(f"{OPTIONAL_PARTS},{TLS},{CLIENTS}")


@pytest.mark.parametrize("values", [{}, {"insecure": True}, {"insecure": None},
                                    {"networkPolicy": {"clients": [{"podSelector": {}}]}},
                                    {"insecure": True, "networkPolicy": {"clients": None}},
                                    {"insecure": True, "networkPolicy": {"enabled": False}},
                                    {"insecure": True,
                                     "networkPolicy": {"enabled": False, "clients": [{"podSelector": {}}]}}], ids=str)
def test_an_open_store_is_refused_with_values_that_work(values, tmp_path):
    (tmp_path / "own.yaml").write_text(yaml.safe_dump(values))
    command = ["helm", "template", "graftd", CHART, "--namespace=2027", "--values", tmp_path / "own.yaml"]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert result.returncode != 0 and "tls.enabled=true" in result.stderr, result
    advice = result.stderr.split("\n\n")[1]
    (policy,) = (item for item in yaml.safe_load_all(run(*command, "--values=-", stdin=advice))
                 if item["kind"] == "NetworkPolicy")
    assert policy["spec"]["ingress"][1] == {
        "ports": [{"port": 11000}],
        "from": [{"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "2027"}}}]}


def test_the_guide_installs_with_values_that_render():
    guide = (REPOSITORY / "docs/operations/helm.md").read_text().replace("\\\n", "")
    commands = [line for line in guide.splitlines() if line.startswith("helm install ")]
    assert len(commands) == 2, commands
    for command in commands:
        assert "kind: StatefulSet" in run("bash", "-c", command.replace("install", "template", 1), cwd=REPOSITORY)


@pytest.fixture(autouse=True)
def environment(monkeypatch, tmp_path):
    for program in ("helm", "kubectl", "kube-apiserver", "openssl"):
        require_program(program)
    pytest.importorskip("yaml")
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "kubeconfig"))
    monkeypatch.setenv("HOME", str(tmp_path))
