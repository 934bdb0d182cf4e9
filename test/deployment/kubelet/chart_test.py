"""Runs the commands of docs/operations/helm.md under real kubelets, while a client writes through the Service."""

import base64
import concurrent.futures
import contextlib
import datetime
import json
import os
import re
import ssl
import time
import urllib.request
import uuid

import pytest

from system.compat.commands import run, yaml
from harness import REPOSITORY
from deployment.kubelet.cluster import attempt, get, wait
from deployment.kubelet.writer import Writer

GUIDE = REPOSITORY / "docs/operations/helm.md"
ARCHIVE = "/var/lib/graftd-archive/graftd"
CHART = "container/helm/graftd"


class Release:
    """The release "graftd" in a namespace of its own."""

    def __init__(self, directory, namespace):
        self.directory = directory
        self.namespace = namespace
        self.address = None
        self.tls = None

    def shell(self, script):
        return run("bash", "-euo", "pipefail", "-c", f"REGISTRY=localhost\n{script}", cwd=self.directory)

    def block(self, text):
        """Returns the guide's shell block that contains `text`."""
        (script,) = (each for each in re.findall(r"```shell\n(.*?)```", GUIDE.read_text(), re.S) if text in each)
        return script.replace(".default.svc", f".{self.namespace}.svc")

    def follow(self, text):
        self.shell(self.block(text))

    def install(self, values="replicas=3"):
        script = re.sub(r"(?m)^docker .*\n", "", self.block("docker push"))
        self.shell(script.replace("--set ", f"--set {values},resources.requests.cpu=50m,"))
        self.address = get("service", "graftd")["spec"]["clusterIP"]

    def upgrade(self, values):
        self.shell(f"helm upgrade --reuse-values --set '{values}' graftd {CHART}")

    def create_secrets(self):
        self.follow("graftd cert new")
        self.shell(self.block("create secret").partition("helm install")[0])

    def use_tls(self):
        certs = self.directory / "certs/admin"
        context = ssl.create_default_context(cafile=certs / "ca.crt")
        context.check_hostname = False
        context.load_cert_chain(certs / "tls.crt", certs / "tls.key")
        self.tls = context

    def write(self, name):
        """Opens a new connection for each write."""
        url = f"{'https' if self.tls else 'http'}://{self.address}:11000/v3/kv/put"
        body = json.dumps({"key": base64.b64encode(name.encode()).decode()}).encode()
        urllib.request.urlopen(url, body, timeout=5, context=self.tls).close()

    def client(self, pod, *arguments):
        return run("kubectl", "exec", pod, "--", "graftd", "client", "-timeout=40s", *arguments)

    def read(self):
        """Returns the keys that every member has."""
        count = get("statefulset", "graftd")["spec"]["replicas"]
        return set.intersection(*(set(self.client(f"graftd-{index}", "ls").split()) for index in range(count)))

    def roles(self):
        return [member["role"] for member in json.loads(self.client("graftd-0", "-json", "members"))["members"]]

    def wait_for_voters(self, count=3):
        wait("the rollout", lambda: attempt(run, "kubectl", "rollout", "status", "--timeout=1m", "statefulset/graftd"))
        wait(f"a cluster of {count} voters", lambda: attempt(self.roles) == ["voter"] * count)
        verdict = f"{count} of {count} voters work normally"
        wait("a good status", lambda: verdict in attempt(self.client, "graftd-0", "status", "-cluster"))

    def wait_for_archive(self, key):
        wait(f"{key} in the archive", lambda: key in attempt(
            self.client, "deploy/graftd-archive", "ls", f"-from={ARCHIVE}").split())

    @contextlib.contextmanager
    def under_writes(self):
        """Yields a Writer. Afterward, there must be three voters, each with all acknowledged writes."""
        with Writer(self.write, self.read) as writer:
            writer.check()
            yield writer
            self.wait_for_voters()
            writer.check()


def log_of(pod):
    return attempt(run, "kubectl", "logs", pod)


def uids(*objects):
    return {item["metadata"]["uid"] for item in get(*objects)["items"]}


@pytest.fixture
def release(cluster, slow_api_url, request, tmp_path):
    namespace = f"test-{uuid.uuid4().hex[:6]}"
    (tmp_path / "container").symlink_to(REPOSITORY / "container")
    os.environ["KUBECONFIG"] = str(tmp_path / "kubeconfig")
    run("cp", cluster.kubeconfig, os.environ["KUBECONFIG"])
    run("kubectl", "config", "set-cluster", "kubernetes", f"--server={slow_api_url}")
    run("kubectl", "create", "namespace", namespace)
    run("kubectl", "label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted")
    run("kubectl", "config", "set-context", "--current", f"--namespace={namespace}")
    yield Release(tmp_path, namespace)
    if request.session.testsfailed:
        print(run("kubectl", "get", "pods,pvc", "-o=wide"))
        for pod in run("kubectl", "get", "pods", "-o=name").split():
            print(f"--- {pod} ---\n{log_of(pod)[-2000:]}")
    run("kubectl", "delete", "namespace", namespace, "--wait=false")


def scrape(release, monitor):
    """Returns the pages that Prometheus would get for the spec of a ServiceMonitor."""
    def select(kind, labels):
        return get(kind, "-l", ",".join(map("=".join, labels.items())))["items"]
    (endpoint,) = monitor["endpoints"]
    (service,) = (item["spec"] for item in select("services", monitor["selector"]["matchLabels"]))
    (port,) = (item["port"] for item in service["ports"] if item["name"] == endpoint["port"])
    flags = []
    if tls := endpoint.get("tlsConfig", {}):
        for flag, key in (("--cacert", tls["ca"]["secret"]), ("--cert", tls["cert"]["secret"]),
                          ("--key", tls["keySecret"])):
            flags += [flag, release.directory / "certs" / key["name"].removesuffix("-tls") / key["key"]]
    return [run("curl", "-fsS", *flags, "--connect-to", f"::{address}:",
                f"{endpoint['scheme']}://{tls.get('serverName', address)}:{port}{endpoint['path']}")
            for address in (pod["status"]["podIP"] for pod in select("pods", service["selector"]))]


@pytest.mark.parametrize("scheme", ["http", "https"])
def test_installing_all_parts(release, scheme):
    values = "vizor.enabled=true,archive.enabled=true,archive.extraArgs={-interval=200ms}"
    credentials = []
    if scheme == "https":
        release.create_secrets()
        release.use_tls()
        values += ",tls.enabled=true"
        credentials = ["--cacert", release.directory / "certs/admin/ca.crt",
                       "--oauth2-bearer", (release.directory / "vizor.token").read_text().strip()]
    release.install(values)
    with release.under_writes() as writer:
        release.wait_for_archive(writer.acknowledged[-1])
    if scheme == "https":
        assert run("curl", "-sko/dev/null", "-w%{http_code}", f"https://{release.address}:11000/key/color") == "401"
    assert get("poddisruptionbudget", "graftd")["status"]["expectedPods"] == 3

    request = ["curl", "-fsS", *credentials, "--connect-to", f"::{get('service/graftd-vizor')['spec']['clusterIP']}:",
               f"{scheme}://graftd-vizor:8090/api/status"]
    wait("three nodes in vizor", lambda: len(json.loads(run(*request))["state"].get("nodes") or ()) == 3)

    objects = yaml.safe_load_all(release.shell(
        f"helm get values -o yaml graftd | helm template graftd {CHART} --values=- --set serviceMonitor.enabled=true"))
    monitors = {item["metadata"]["name"]: item["spec"] for item in objects if item["kind"] == "ServiceMonitor"}
    assert ["\ngraftd_has_leader" in page for page in scrape(release, monitors["graftd"])] == [True] * 3
    assert ["\ngraftd_archive_revision" in page for page in scrape(release, monitors["graftd-archive"])] == [True]


def test_growing_from_one_member_to_three(release):
    release.install("replicas=1")
    with release.under_writes():
        release.follow("--set replicas=3")


def test_losing_the_first_volume_right_after_growing(release):
    release.install("replicas=1")
    with release.under_writes():
        release.follow("--set replicas=3")
        wait("the new voters", lambda: attempt(release.roles) == ["voter"] * 3)
        release.follow("pvc/data-graftd-0")
        show_flags = ("kubectl", "exec", "graftd-0", "--", "cat", "/proc/1/cmdline")
        assert "graftd-2." in wait("the new pod", lambda: attempt(run, *show_flags))


def test_growing_and_enabling_tls_at_once_stalls_until_the_first_pod_is_deleted(release):
    release.install("replicas=1")
    release.create_secrets()
    with release.under_writes():
        release.upgrade("replicas=3,tls.enabled=true")
        wait("the start of the new members", lambda: log_of("graftd-1") and log_of("graftd-2"))
        time.sleep(40)  # By now they can resolve each other's names.
        ready = [pod["status"]["containerStatuses"][0]["ready"] for pod in get("pods")["items"]]
        assert ready == [True, False, False]
        release.shell(re.search(r"without TLS\. Run `(.*?)`", GUIDE.read_text())[1])
        release.use_tls()


def test_growing_by_reinstalling(release):
    release.install("replicas=1")
    with release.under_writes():
        release.follow("helm uninstall")
        assert not get("statefulsets,pods")["items"]
        release.install()


def test_a_rollout_keeps_the_quorum_and_refuses_no_connection(release):
    release.install()
    release.wait_for_voters()
    with release.under_writes() as writer:
        writer.errors.clear()
        release.upgrade("podAnnotations.restart=once")
    assert [pod["metadata"]["annotations"]["restart"] for pod in get("pods")["items"]] == ["once"] * 3
    assert not [error for error in writer.errors if isinstance(error, ConnectionRefusedError)]
    assert writer.longest_pause_s() < 5


def test_removing_a_member(release):
    release.install("replicas=4,antiAffinity.mode=preferred")
    release.wait_for_voters(4)
    with release.under_writes():
        release.client("graftd-0", "members", "remove", "graftd-3")
        release.upgrade("replicas=3")
        release.shell("kubectl delete pvc data-graftd-3")


def test_restarting_all_members_at_new_addresses(release):
    release.install()
    release.wait_for_voters()
    with release.under_writes():
        # A loss of quorum must take a member out of the Service without having it restarted.
        release.shell("kubectl scale --replicas=1 statefulset/graftd")
        release.shell("kubectl wait --for=condition=Ready=false --timeout=2m pod/graftd-0")
        pod = get("pod/graftd-0")
        probe = pod["spec"]["containers"][0]["livenessProbe"]["httpGet"]
        run("curl", "-fsS", f"http://{pod['status']['podIP']}:11000{probe['path']}")
        release.shell("kubectl scale --replicas=0 statefulset/graftd")
        release.shell("kubectl wait --for=delete --timeout=2m pod --all")
        release.shell("kubectl scale --replicas=3 statefulset/graftd")


def test_replacing_a_lost_volume(release):
    release.install()
    release.wait_for_voters()
    with release.under_writes():
        old = uids("pvc/data-graftd-0", "pod/graftd-0")
        release.follow("pvc/data-graftd-0")
        assert not old & uids("pvc,pods")


def test_giving_up_a_node(cluster, release):
    release.install()
    release.wait_for_voters()
    node = cluster.nodes[2]
    (lost,) = (pod["metadata"]["name"] for pod in get("pods")["items"] if pod["spec"]["nodeName"] == node.name)
    other = "graftd-0" if lost == "graftd-1" else "graftd-1"
    with release.under_writes():
        node.run("systemctl", "stop", "kubelet")
        try:
            run("kubectl", "wait", "--for=condition=Ready=Unknown", "--timeout=3m", f"node/{node.name}")
            release.follow("kubectl get nodes")
            node.run("pkill", "-KILL", "-f", "^graftd node")
            release.shell(f"NODE={node.name}\n" + release.block("kubectl taint"))
            wait("a new pod", lambda: "Pending" in attempt(run, "kubectl", "get", "pod", lost))
            release.shell(release.block("graftd client leader").replace("graftd-1", other))
            release.shell(release.block("pvc/data-graftd-0").replace("graftd-0", lost))
        finally:
            # The node returns in the role of a spare one.
            attempt(run, "kubectl", "taint", "node", node.name, "node.kubernetes.io/out-of-service-")
            node.run("systemctl", "start", "kubelet")


def test_moving_a_data_directory_aside(release):
    release.install()
    release.wait_for_voters()
    with release.under_writes():
        # A member refuses to start on a directory of an earlier format.
        release.shell("kubectl exec graftd-0 -- sh -c 'cd /var/lib/graftd/data/member; "
                      "rm -f snap/db; mkdir -p snap/db; touch snap/db/README'")
        release.shell("kubectl delete --now --wait=false pod/graftd-0")
        wait("the refusal", lambda: "no longer reads" in log_of("graftd-0"))
        for step in ("kubectl logs graftd-0", "kubectl debug", "flock"):
            release.follow(step)
        old = uids("pod/rescue", "pod/graftd-0")
        release.follow("--now pod/rescue")
        assert not old & uids("pods")
    release.shell("kubectl exec graftd-0 -- test -f /var/lib/graftd/data.old/member/raft.db")


@pytest.mark.parametrize("survivor, others", [("graftd-0", "{1,2}"), ("graftd-2", "{0,1}")])
def test_recovering_from_a_lost_quorum(release, survivor, others):
    def adapted(text):
        return release.block(text).replace("graftd-0", survivor).replace("{1,2}", others)

    def cluster_id():
        return re.search(r'"cluster":"(\w+)"', release.shell("set +o pipefail\n" + adapted("members -local")))[1]

    release.install()
    release.wait_for_voters()
    # The writer pauses, because a forced member may lack the last writes before the loss.
    with release.under_writes() as writer:
        pass
    assert set(writer.acknowledged) <= release.read()
    old_id = cluster_id()
    # At first, only the survivor's node is left, and a new pod must not take it.
    lost_nodes = f"--selector=kubernetes.io/hostname!={get('pod', survivor)['spec']['nodeName']}"
    run("kubectl", "cordon", lost_nodes)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        try:
            steps = f"OLD_ID={old_id}\n" + adapted("pvc/data-graftd-{1,2}") + adapted("-confirm-force")
            recovery = pool.submit(release.shell, steps)
            wait("two pods without a node", lambda: run("kubectl", "get", "pods").count("Pending") >= 2)
            time.sleep(20)  # Commands that do not wait for the nodes stop the survivor meanwhile.
        finally:
            run("kubectl", "uncordon", lost_nodes)
        recovery.result()
    new_id = cluster_id()
    release.wait_for_voters()
    with release.under_writes():
        assert set(writer.acknowledged) <= release.read()
        release.follow("extraArgs=[]")
    assert cluster_id() == new_id != old_id


def test_restoring_from_the_archive(release):
    release.install("archive.enabled=true,archive.extraArgs={-interval=200ms}")
    with release.under_writes() as writer:
        release.wait_for_archive(writer.acknowledged[-1])
        release.shell("kubectl delete pod -l app.kubernetes.io/component=archive")
    os.environ["TIME"] = datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    release.write("mistake")
    release.wait_for_archive("mistake")
    report = release.shell(f"kubectl exec deploy/graftd-archive -- graftd archive verify -json {ARCHIVE}")
    assert len(json.loads(report)["spans"]) == 1, "the archiver's restart has left a gap"
    release.follow("graftd restore")
    release.follow("rm old.db")
    release.wait_for_voters()
    assert set(writer.acknowledged) <= release.read()
    assert "mistake" not in release.read()
    advice = wait("the archiver's exit", lambda: re.search(r"-accept-cluster (\w+)", log_of("deploy/graftd-archive")))
    release.upgrade(f"archive.extraArgs={{-interval=200ms,-accept-cluster={advice[1]}}}")
    release.write("restored")
    release.wait_for_archive("restored")
    release.upgrade("replicas=4")  # Helm must still own the field that the restore has changed.
