"""Checks the Helm chart with helm and an API server, and runs the pods that it renders.

The test takes the kubelet's place: each pod's command runs in its own namespaces, with the pod's user,
variables, volumes and probes. A shared hosts file stands in for cluster DNS and for services.

Usage: test/compat/with-tools.sh test/compat/helm_test.py
Needs root, and is skipped without it.
"""

import datetime
import json
import os
import re
import shutil
import subprocess

import pytest

from compat.api_server import ApiServer
from compat.hosts import Host, isolate, print_logs, run, yaml
from harness import REPOSITORY, Cluster, wait_until

CHART = REPOSITORY / "container/helm/graftd"
GUIDE = REPOSITORY / "docs/operations/helm.md"
OPTIONAL_PARTS = "vizor.enabled=true,serviceMonitor.enabled=true,archive.enabled=true"
VARIANTS = ("", OPTIONAL_PARTS, OPTIONAL_PARTS + ",tls.enabled=true",
            OPTIONAL_PARTS + ",replicas=1,antiAffinity.mode=preferred,persistence.storageClass=fast,"
            "archive.persistence.existingClaim=mine,archive.maxSize=,archive.extraArgs={-interval=1s},"
            "image.pullSecrets[0].name=registry,nodeSelector.disk=ssd,"
            "tolerations[0].operator=Exists,priorityClassName=high,podAnnotations.team=storage,"
            "networkPolicy.clients[0].podSelector.matchLabels.team=storage,"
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
                   "antiAffinity.mode=hard", "networkPolicy.enable=false"):
        result = subprocess.run(["helm", "template", CHART, "--set", values], capture_output=True, check=False)
        assert result.returncode != 0 and b"schema" in result.stderr, result
    result = subprocess.run(["helm", "template", CHART, "--set", "backup.enabled=true,backup.keep=24"],
                            capture_output=True, check=False)
    assert result.returncode != 0 and b"set archive.enabled=true" in result.stderr, result
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert chart["version"] == chart["appVersion"] == run("graftd", "version").split()[1], chart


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


def selects(selector, metadata):
    return selector.items() <= metadata["labels"].items()


class Pod(Host):
    """A pod with one container, whose volumes are mounted but whose process has not been started."""

    def __init__(self, release, name, owner):
        """`owner` is the spec of the StatefulSet or Deployment."""
        super().__init__(release.directory, name)
        self.metadata, self.spec = owner["template"]["metadata"], owner["template"]["spec"]
        self.subdomain = owner.get("serviceName")
        (self.container,) = self.spec["containers"]
        self.process = None
        volumes = {claim["metadata"]["name"]: release.directory / f"{claim['metadata']['name']}-{name}"
                   for claim in owner.get("volumeClaimTemplates", ())}
        for volume in self.spec.get("volumes", ()):
            claim = volume.get("persistentVolumeClaim")
            volumes[volume["name"]] = release.directory / claim["claimName"] if claim else self.project(release, volume)
        for mount in self.container.get("volumeMounts", ()):
            source, read_only = volumes[mount["name"]], mount.get("readOnly", False)
            self.mount(source, mount["mountPath"], read_only)
            run("chgrp", "-R", str(self.spec["securityContext"]["fsGroup"]), source)
            run("chmod", "-R", "g+rX" if read_only else "g+rwX", source)
        self.run("mount", "--bind", release.hosts_file, "/etc/hosts")
        self.run("mount", "-o", "remount,bind,ro", "/")

    def project(self, release, volume):
        """Writes a volume of Secrets in the kubelet's layout, with symbolic links, and returns its directory."""
        if source := volume.get("secret"):
            files = {path.name: path for path in release.secret(source["secretName"]).iterdir()}
        else:
            source = volume["projected"]
            files = {item["path"]: release.secret(part["secret"]["name"]) / item["key"]
                     for part in source["sources"] for item in part["secret"]["items"]}
        root = self.directory / volume["name"]
        for path, original in files.items():
            run("install", "-D", "-m", f"{source['defaultMode']:o}", original, root / "..1" / path)
        (root / "..data").symlink_to("..1")
        for name in os.listdir(root / "..1"):
            (root / name).symlink_to(f"..data/{name}")
        return root

    def start_container(self):
        fields = {"metadata.name": self.name}
        variables = {item["name"]: item.get("value") or fields[item["valueFrom"]["fieldRef"]["fieldPath"]]
                     for item in self.container.get("env", ())}
        command = [re.sub(r"\$\((\w+)\)", lambda match: variables[match[1]], word)
                   for word in self.container["command"] + self.container["args"]]
        user = self.spec["securityContext"]
        self.process = self.start(
            "container", "setpriv", f"--reuid={user['runAsUser']}", f"--regid={user['runAsGroup']}",
            f"--groups={user['fsGroup']}", "--no-new-privs", "--bounding-set=-all",
            "env", "-i", f"PATH={os.environ['PATH']}", *map("=".join, variables.items()), *command)

    def is_ready(self):
        assert self.process.poll() is None, f"{self.name} has exited with {self.process.returncode}"
        return self.passes_probes(self.container)


class Release:
    """An installation of the chart. The check_* methods build on each other."""

    def __init__(self, directory, tls):
        self.directory, self.tls, self.pods = directory, tls, {}
        directory.mkdir()
        self.hosts_file = directory / "hosts"
        self.hosts_file.touch()
        self.workstation = Host(directory, "workstation")
        self.workstation.run("mount", "--bind", self.hosts_file, "/etc/hosts")
        self.configure("replicas=3")
        if tls:
            script = re.search(r"```shell\n(for pod in .*?)```", GUIDE.read_text(), re.S)[1]
            run("bash", "-ec", script.replace("graftd-2", "graftd-2 graftd-3"), cwd=directory)

    def configure(self, values):
        self.objects = list(yaml.safe_load_all(render(
            f"{OPTIONAL_PARTS},archive.extraArgs[0]=-interval=200ms,tls.enabled={json.dumps(self.tls)},{values}")))

    def all(self, kind):
        return [item for item in self.objects if item["kind"] == kind]

    def spec(self, kind, name="graftd"):
        (item,) = (item for item in self.all(kind) if item["metadata"]["name"] == name)
        return item["spec"]

    def secret(self, name):
        """Returns the directory from which the guide creates the Secret `name`."""
        return self.directory / "certs" / re.fullmatch("(.*)-tls", name)[1]

    def selected_pods(self, selector):
        return [pod for _, pod in sorted(self.pods.items()) if selects(selector, pod.metadata)]

    def publish_names(self):
        lines = ["127.0.0.1 localhost\n"]
        for service in self.all("Service"):
            name, spec = service["metadata"]["name"], service["spec"]
            for pod in self.selected_pods(spec["selector"]):
                lines.append(f"{pod.address} {name} {name}.default.svc\n")
                if pod.subdomain == name and spec["publishNotReadyAddresses"]:
                    lines.append(f"{pod.address} {pod.name}.{name}.default.svc.cluster.local\n")
        self.hosts_file.write_text("".join(lines))

    def launch(self, name):
        owner = self.spec("StatefulSet") if name[-1].isdigit() else self.spec("Deployment", name)
        self.pods[name] = Pod(self, name, owner)
        self.publish_names()
        self.pods[name].start_container()

    def start(self, *names):
        """Starts the pods in order, each at a new address, and waits until all are ready."""
        for name in names:
            self.launch(name)
        for name in names:
            wait_until(f"the readiness of {name}", self.pods[name].is_ready, DEADLINE_S, 0.2)

    def stop(self, *names):
        for name in names:
            pod = self.pods.pop(name)
            pod.process.terminate()
            assert pod.process.wait(30) == 0, name
            pod.run("ip", "link", "delete", "eth0")
            self.publish_names()

    def client(self, *arguments):
        certs = [f"-certs={self.directory}/certs/admin"] if self.tls else []
        return self.workstation.run("graftd", "client", "-endpoints=graftd.default.svc", "-timeout=30s",
                                    *certs, *arguments).strip()

    def wait_for_voters(self, count):
        wait_until(f"a cluster of {count} voters", lambda: ["voter"] * count == [
            member["role"] for member in json.loads(self.client("-o=json", "members"))["members"]], DEADLINE_S, 0.2)

    def wait_for_archive(self, color):
        """Waits until the archive has `color` as the latest value of that key."""
        command = ["graftd", "client", "get", "-from", self.directory / "graftd-archive/graftd", "color"]
        wait_until(f"{color} in the archive", lambda: color == subprocess.run(
            command, capture_output=True, text=True, check=False).stdout.strip(), DEADLINE_S, 0.2)

    def check_bootstrap(self):
        self.start("graftd-vizor", "graftd-archive")
        self.start("graftd-2", "graftd-1", "graftd-0")
        self.wait_for_voters(3)
        self.client("put", "color", "blue")
        assert len(self.selected_pods(self.spec("PodDisruptionBudget")["selector"]["matchLabels"])) == 3
        if self.tls:
            assert self.workstation.run("curl", "-sk", "-o", "/dev/null", "-w", "%{http_code}",
                                        "https://graftd:11000/key/color") == "401"

    def check_network_policy(self):
        def admitted(port):
            """Returns the pods that the policy admits to `port`, with None for any other source."""
            names = set()
            for rule in policy["ingress"]:
                if "ports" not in rule or {"port": port} in rule["ports"]:
                    names.update({pod.name for source in rule["from"]
                                  for pod in self.selected_pods(source["podSelector"]["matchLabels"])}
                                 if "from" in rule else {*self.pods, None})
            return names

        policy = self.spec("NetworkPolicy")
        members = {pod.name for pod in self.selected_pods(policy["podSelector"]["matchLabels"])}
        ports = {port["name"]: port["containerPort"] for port in self.pods["graftd-0"].container["ports"]}
        assert admitted(ports["peer"]) == members == {"graftd-0", "graftd-1", "graftd-2"}, policy
        assert admitted(ports["client"]) == {*members, "graftd-archive", "graftd-vizor", None}, policy
        self.configure("networkPolicy.clients[0].podSelector.matchLabels.team=storage")
        policy = self.spec("NetworkPolicy")
        assert admitted(ports["client"]) == {*members, "graftd-archive"}, policy
        self.configure("replicas=3")
        policy = self.spec("NetworkPolicy", "graftd-archive")
        assert None in admitted(self.pods["graftd-archive"].container["ports"][0]["containerPort"]), policy
        assert "NetworkPolicy" not in render("networkPolicy.enabled=false")

    def check_vizor(self):
        request = ["http://graftd-vizor:8090/api/status"]
        if self.tls:
            request = ["https://graftd-vizor:8090/api/status", "--cacert", self.directory / "certs/admin/ca.crt",
                       "--oauth2-bearer", (self.directory / "vizor.token").read_text().strip()]
        wait_until("three nodes in vizor", lambda: 3 == len(
            json.loads(self.workstation.run("curl", "-fsS", *request))["state"].get("nodes") or ()), DEADLINE_S, 0.2)

    def scrape(self, name):
        """Returns the pages that Prometheus would get for the ServiceMonitor `name`."""
        monitor = self.spec("ServiceMonitor", name)
        (endpoint,) = monitor["endpoints"]
        (service,) = (item["spec"] for item in self.all("Service")
                      if selects(monitor["selector"]["matchLabels"], item["metadata"]))
        (port,) = (item["port"] for item in service["ports"] if item["name"] == endpoint["port"])
        flags = []
        if tls := endpoint.get("tlsConfig", {}):
            for flag, key in (("--cacert", tls["ca"]["secret"]), ("--cert", tls["cert"]["secret"]),
                              ("--key", tls["keySecret"])):
                flags += [flag, self.secret(key["name"]) / key["key"]]
        return [run("curl", "-fsS", *flags, "--connect-to", f"::{pod.address}:",
                    f"{endpoint['scheme']}://{tls.get('serverName', pod.address)}:{port}{endpoint['path']}")
                for pod in self.selected_pods(service["selector"])]

    def check_service_monitors(self):
        assert ["\ngraftd_has_leader" in page for page in self.scrape("graftd")] == [True] * 3
        assert ["\ngraftd_archive_revision" in page for page in self.scrape("graftd-archive")] == [True]

    def check_restart_of_the_archiver(self):
        self.wait_for_archive("blue")
        self.stop("graftd-archive")
        self.client("put", "while", "stopped")
        self.start("graftd-archive")

    def check_restart_at_new_addresses(self):
        self.stop("graftd-0", "graftd-1")
        # A loss of quorum must take a member out of the service without having it restarted.
        last = self.pods["graftd-2"]
        wait_until("a failing readiness probe", lambda: not last.probe(last.container, "readinessProbe"), 30, 0.2)
        assert last.probe(last.container, "livenessProbe")
        self.stop("graftd-2")
        self.start("graftd-0", "graftd-1", "graftd-2")
        assert self.client("get", "color") == "blue"

    def check_loss_of_the_first_volume(self):
        self.stop("graftd-0")
        shutil.rmtree(self.directory / "data-graftd-0")
        self.start("graftd-0")
        self.wait_for_voters(3)
        assert self.client("get", "color") == "blue"

    def check_scaling(self):
        self.configure("replicas=4")
        self.start("graftd-3")
        for name in ("graftd-2", "graftd-1", "graftd-0"):
            self.stop(name)
            self.start(name)
        self.wait_for_voters(4)
        self.client("members", "remove", "graftd-3")
        self.pods["graftd-3"].process.wait(DEADLINE_S)
        self.stop("graftd-3")
        self.wait_for_voters(3)

    def check_restore_from_the_archive(self):
        archive, backup = self.directory / "graftd-archive/graftd", self.directory / "graftd-archive/old.db"
        self.client("put", "color", "green")
        moment = datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        self.client("put", "color", "red")
        self.wait_for_archive("red")
        assert len(json.loads(run("graftd", "archive", "verify", "-json", archive))["spans"]) == 1
        self.stop(*self.pods)
        for volume in self.directory.glob("data-graftd-*/data"):
            shutil.rmtree(volume)
        as_user = ("setpriv", "--reuid=10001", "--regid=10001", "--clear-groups", "graftd")
        run(*as_user, "export", "-at", moment, archive, backup)
        run(*as_user, "restore", "-id=graftd-0", backup, self.directory / "data-graftd-0/data")
        self.configure("replicas=3")
        self.launch("graftd-0")
        log = self.pods["graftd-0"].directory / "container.log"
        wait_until("the start of the restored member", lambda: "waiting for" in log.read_text(), DEADLINE_S, 0.2)
        self.start("graftd-2", "graftd-1")
        self.wait_for_voters(3)
        assert self.client("get", "color") == "green"
        self.launch("graftd-archive")
        refused = self.pods.pop("graftd-archive")
        assert refused.process.wait(DEADLINE_S) != 0
        cluster = re.search(r"add -accept-cluster (\w+)", (refused.directory / "container.log").read_text())[1]
        self.configure(f"archive.extraArgs[1]=-accept-cluster={cluster}")
        self.start("graftd-archive")
        self.wait_for_archive("green")
        self.stop(*self.pods)


@pytest.fixture(scope="module", autouse=True)
def directory(request):
    with isolate("helm", ("helm", "kubectl", "kube-apiserver", "openssl", "setpriv")) as path:
        os.environ.update(KUBECONFIG=str(path / "kubeconfig"), HOME=str(path))
        yield path
        if request.session.testsfailed:
            print_logs(path)


@pytest.fixture(scope="module", params=["plain", "tls"])
def release(request, directory):
    return Release(directory / request.param, request.param == "tls")


@pytest.mark.parametrize("step", [name for name in vars(Release) if name.startswith("check_")])
def test_release(release, step):
    getattr(release, step)()
