"""Archives a real etcd under a real kube-apiserver and kube-controller-manager.

Deletes a namespace, compacts, finds the deletion through vizor, and reverts it. Then destroys the cluster, and
restores the moment before the deletion from a copy in S3, into etcd and into graftd.
Also compares the field names in viz/keys/values/schema.cpp with those of real objects.

Further tests revert a large, a live and a terminating namespace, and run the guide's recipe for object storage.

The tests that revert a deleted namespace pause the controllers, as docs/operations/undo.md requires. The others skip
that pause on purpose, because the choice of the writes should limit the harm to an operator who skips it.

Usage: test/system/compat/with-tools.sh test/system/compat/archive_kubernetes_test.py [--save DIR] [--archive-files N]
It is skipped if one of its tools is missing. Uses the etcd in $ETCD or PATH, and the graftd binary in
$GRAFTD or build/release.
"""

import base64
import collections
import contextlib
import datetime
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile
import time

import pytest

from system.compat.api_server import ApiServer
from system.compat.archive_offsite import REMOTE, Bucket, check_copy, documented, unit_settings, upload
from system.compat.commands import run
from harness import (REPOSITORY, EtcdCluster, Ports, clean_environment, fake_time, graftd, real_etcd, real_etcdutl,
                     request, require_program, wait_until)
from harness.archive import Archive as Archiver

KUBERNETES_TOOLS = ("kube-apiserver", "kube-controller-manager", "kubectl", "openssl", "etcdctl")
DEADLINE_S = 180
OBJECTS = REPOSITORY / "test/system/compat/archive_objects.yaml"
# Protobuf nests these fields, but JSON puts their contents in the parent.
INLINE_FIELDS = ("handler", "rule")
REPLICAS = 5


@pytest.fixture
def directory():
    os.environ["no_proxy"] = os.environ["NO_PROXY"] = "*"
    with tempfile.TemporaryDirectory(prefix="graftd-archive-") as name:
        yield pathlib.Path(name)


@pytest.fixture
def kubernetes_tools():
    for tool in KUBERNETES_TOOLS:
        require_program(tool)


@pytest.fixture
def bucket(directory):
    with Bucket(directory / "s3").serve() as served:
        yield served


@contextlib.contextmanager
def background(log_path, *command):
    """Runs `command` in the directory of its log, and prints the end of the log if the test fails."""
    with open(log_path, "wb") as log:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=log_path.parent,
                                   env=clean_environment())
    try:
        yield
        assert process.poll() is None, f"{command[0]} has exited with {process.returncode}"
    except Exception:
        print(f"--- {log_path.name} ---\n{log_path.read_text(errors='replace')[-3000:]}")
        raise
    finally:
        process.kill()
        process.wait()


def now():
    return datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


class Store(EtcdCluster):
    """One member of etcd or of `graftd etcd`, with the attributes that ApiServer needs."""

    secure = False

    def __init__(self, *program):
        super().__init__(1)
        (self.member,) = self.members
        self.member.program = list(program)

    def start(self):
        self.member.start().wait_ready("/health")

    def revision(self):
        return self.member.json("get", "none")["header"]["revision"]

    @contextlib.contextmanager
    def api_server(self, *key_names, flags=()):
        """Yields a ready API server that encrypts Secrets with the first of the keys, if there is one."""
        if key_names:
            keys = [{"name": name, "secret": base64.b64encode(name.ljust(32).encode()).decode()} for name in key_names]
            path = pathlib.Path(self.directory, "encryption.json")
            path.write_text(json.dumps({
                "apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration",
                "resources": [{"resources": ["secrets"], "providers": [{"secretbox": {"keys": keys}}]}]}))
            flags += (f"--encryption-provider-config={path}",)
        with ApiServer(self, "--etcd-compaction-interval=0", *flags) as server:
            wait_until("a ready API server", server.is_ready, DEADLINE_S, 0.2)
            yield server


class Archive:
    """The directory of an archive."""

    def __init__(self, path):
        self.path = path

    def follow(self, store):
        return background(self.path.with_suffix(".log"), graftd(), "archive", "run", "-endpoints", store.endpoints(),
                          "-interval=1s", self.path)

    def wait_for(self, revision):
        def has_revision():
            status = subprocess.run([graftd(), "archive", "status", "-json", self.path], capture_output=True,
                                    check=False)
            return status.returncode == 0 and json.loads(status.stdout)["spans"][-1]["last_revision"] >= revision
        wait_until(f"revision {revision} in the archive", has_revision, DEADLINE_S, 0.2)

    def read(self, command, *arguments, status=0):
        return run(graftd(), "client", command, "-from", self.path, *arguments, status=status)


def read_schema():
    """Returns the table of viz/keys/values/schema.cpp as {message: {field name: type}}."""
    rows = re.findall(r'\{"(\w+)",((?:\s+"[^"]*")+)\}', (REPOSITORY / "viz/keys/values/schema.cpp").read_text())
    return {message: dict(re.findall(r"\d+=(\w+):?(\w*)", fields)) for message, fields in rows}


def spellings(value):
    """Returns the ways in which -decode may print a JSON value: as it is, in whole seconds, or without base64."""
    if not isinstance(value, str):
        return {json.dumps(value)}
    found = {value, value.replace(".000000Z", "Z")}
    with contextlib.suppress(ValueError):
        found.add(base64.b64decode(value, validate=True).decode())
    return found


def compare_fields(text, item, schema):
    """Compares the output of -decode with the object's JSON. Returns the confirmed pairs of message and field."""
    confirmed = set()
    parents = [(item["kind"], [item])]  # For each level of indentation, the message and its values in the JSON.
    for indentation, name, value in re.findall(r"^( *)([^:\s]+):(?: (.*))?$", text, re.M):
        del parents[len(indentation) // 2 + 1:]
        message, values = parents[-1]
        if name.isdigit():  # The text in a field without a name must still be somewhere in its parent.
            assert not re.fullmatch("[A-Za-z/.]+", value) or value in json.dumps(values), (value, values, text)
            parents.append(("", values))
            continue
        if name not in INLINE_FIELDS:
            values = [parent[name] for parent in values if name in parent]
            values = [part for one in values for part in (one if isinstance(one, list) else [one])]
        if any(not value or value in spellings(one) for one in values):
            confirmed.add((message, name))
        else:  # JSON omits most zeros.
            assert value in ("0", "false"), f"{message}.{name} is {values}, but -decode prints:\n{text}"
        parents.append(("ObjectMeta" if name == "metadata" else schema.get(message, {}).get(name), values))
    return confirmed


def check_field_names(directory):
    archive, schema, confirmed = Archive(directory / "kinds"), read_schema(), set()
    with Store(real_etcd()) as store:
        store.start()
        with archive.follow(store), store.api_server(flags=("--disable-admission-plugins=ServiceAccount",)) as server:
            server.kubectl("create", "-f", OBJECTS)
            server.kubectl("apply", "--server-side", "--force-conflicts", "--subresource=status", "-l", "status",
                           "-f", OBJECTS)
            server.kubectl("delete", "--wait=false", "pod/a-pod")
            items = json.loads(server.kubectl("get", "-o", "json", "-f", OBJECTS))["items"]
            archive.wait_for(store.revision())
    keys = {key.rpartition("/")[2]: key for key in archive.read("get", "-prefix", "-keys-only", "/registry/").split()}
    for item in items:
        confirmed |= compare_fields(archive.read("get", "-decode", keys[item["metadata"]["name"]]), item, schema)
    missing = {(message, name) for message in schema for name in schema[message]} - confirmed
    assert missing == {("ObjectMeta", "managedFields")}, f"these fields are wrong, or not in {OBJECTS.name}: {missing}"
    print(f"{len(items)} objects confirm all field names of {len(schema)} messages")


def controllers(server, *flags):
    directory = pathlib.Path(server.directory)
    (directory / "kubeconfig").write_text(json.dumps({
        "current-context": "test", "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        "users": [{"name": "test", "user": {"token": server.token}}],
        "clusters": [{"name": "test", "cluster": {"server": f"https://127.0.0.1:{server.port}",
                                                  "certificate-authority": "apiserver.crt"}}]}))
    return background(directory / "controllers.log", "kube-controller-manager", "--kubeconfig=kubeconfig",
                      "--secure-port=0", "--leader-elect=false", "--service-account-private-key-file=key",
                      "--root-ca-file=apiserver.crt", "--flex-volume-plugin-dir=plugins", *flags)


def items(server, namespace, kinds):
    return json.loads(server.kubectl("-n", namespace, "get", "-o", "json", kinds))["items"]


def inventory(server, namespace):
    """Returns the UID and the contents of the namespace and its objects, by kind and name."""
    found = items(server, namespace, "deployments,replicasets,services,secrets")
    found.append(server.request("GET", f"/api/v1/namespaces/{namespace}")[1])
    return {(item["kind"], item["metadata"]["name"]): (item["metadata"]["uid"], item.get("spec") or item["data"])
            for item in found}


def wait_for_pods(server, namespace, count):
    """Waits until the namespace has `count` Pods, and returns their UIDs."""
    wait_until(f"{count} Pods in {namespace}", lambda: len(items(server, namespace, "pods")) == count, DEADLINE_S, 0.5)
    return {item["metadata"]["uid"] for item in items(server, namespace, "pods")}


def create_application(server, namespace):
    server.kubectl("-n", namespace, "create", "deployment", "web", "--image=nginx:1", f"--replicas={REPLICAS}")
    server.kubectl("-n", namespace, "expose", "deployment", "web", "--port=80")
    server.kubectl("-n", namespace, "create", "secret", "generic", "password", f"--from-literal=word={namespace}")
    wait_for_pods(server, namespace, REPLICAS)


def check_scaling_is_legible(store, server, archive):
    for replicas in (0, REPLICAS):
        server.kubectl("-n", "shop", "scale", "deployment/web", f"--replicas={replicas}")
        wait_for_pods(server, "shop", replicas)
    archive.wait_for(store.revision())
    history = archive.read("history", "-diff", "/registry/deployments/shop/web")
    for old, new in ((REPLICAS, 0), (0, REPLICAS)):
        assert re.search(rf"spec:\n *- +replicas: {old}\n *\+ +replicas: {new}\n", history), history


def find_last_revision_before_deletion(archive):
    """Makes the requests of the web UI: it lists the deleted keys, and then the versions of the namespace."""
    port, log = Ports.allocate(), archive.path.with_name("vizor.log")

    def post(target, token):
        return request(port, "POST", "/api/store", json.dumps({"method": "GET", "target": target}), DEADLINE_S,
                       {"Content-Type": "application/json", "X-Graftd-Startup-Token": token})

    with background(log, graftd(), "vizor", "serve", "-archive", archive.path, "-addr", f"127.0.0.1:{port}"):
        token = wait_until("vizor's link", lambda: re.search(r"#token=(\S+)\n", log.read_text()))[1]
        assert post("/vizor/archive", "").status == 403
        moment = post("/vizor/archive", token).json()["moment"]
        history = f"/v1/history?at_generation={moment['generation']}&at_revision={moment['revision']}&keys=&limit=1000"
        deleted = {change["key"] for change in post(f"{history}&prefix=/registry/&deletes=", token).json()["changes"]}
        assert deleted >= {"/registry/namespaces/shop", "/registry/deployments/shop/web",
                           "/registry/services/specs/shop/web", "/registry/secrets/shop/password"}, deleted
        versions = post(f"{history}&key=/registry/namespaces/shop", token).json()["changes"]
    # The first change after its creation marks the namespace as terminating.
    return next(change["revision"] for change in versions if change.get("version") == 2) - 1


def check_revert(store, server, archive, before, old_pods):
    # The sibling changes after the moment to which the revert returns, and must keep that change.
    with controllers(server):
        server.kubectl("-n", "shop-staging", "scale", "deployment/web", "--replicas=1")
        wait_for_pods(server, "shop-staging", 1)
    sibling = inventory(server, "shop-staging")
    revision = find_last_revision_before_deletion(archive)
    assert "compacted" in store.member.etcdctl("get", "none", f"--rev={revision}").stderr
    output = archive.read("revert", "-endpoints", store.endpoints(), "-namespace", "shop", "-to", str(revision), "-yes",
                          status=1)  # The revert is incomplete, because it skips a Secret.
    print(output, end="")
    assert re.search(r"^skip .*/registry/secrets/shop/legacy.*encryption key", output, re.M), output
    expected = {name: state for name, state in before.items() if name != ("Secret", "legacy")}
    wait_until("the return of the objects", lambda: inventory(server, "shop") == expected, 30, 0.5)
    # This order protects an operator who skips the pause.
    written = [store.member.json("get", "--prefix", f"/registry/{name}")["kvs"][0]["mod_revision"]
               for name in ("namespaces/shop", "deployments/shop/", "replicasets/shop/")]
    assert written[0] < written[1] < written[2]
    with controllers(server):
        assert old_pods.isdisjoint(wait_for_pods(server, "shop", REPLICAS))
        time.sleep(15)  # The garbage collector and the namespace controller would act within this time.
    assert inventory(server, "shop") == expected
    assert inventory(server, "shop-staging") == sibling
    assert server.kubectl("get", "secrets", "--all-namespaces", "-o", "name").split() == ["secret/password"] * 2


def delete_and_revert(archive):
    """Returns a time before the deletion, the inventory at that time, and the store's last revision."""
    with Store(real_etcd()) as store:
        store.start()
        with archive.follow(store):
            with store.api_server("old") as server:
                for namespace in ("shop", "shop-staging"):
                    server.kubectl("create", "namespace", namespace)
                server.kubectl("-n", "shop", "create", "secret", "generic", "legacy", "--from-literal=word=old")
            with store.api_server("new", "old") as server, controllers(server):
                for namespace in ("shop", "shop-staging"):
                    create_application(server, namespace)
                upload(archive.path)
                check_scaling_is_legible(store, server, archive)
                before, pods = inventory(server, "shop"), wait_for_pods(server, "shop", REPLICAS)
                time_before = now()
                server.kubectl("delete", "namespace", "shop", "--wait=false")
                upload(archive.path)
                server.kubectl("wait", "--for=delete", "namespace/shop", f"--timeout={DEADLINE_S}s")
            archive.wait_for(store.revision())
            store.member.output("compact", "--physical", str(store.revision()))
            with store.api_server("new") as server:
                check_revert(store, server, archive, before, pods)
            archive.wait_for(store.revision())
        upload(archive.path)
        return time_before, before, store.revision()


def check_restore(store, command, before, last_revision):
    """Fills in and runs a restore command that `graftd export` has printed, and starts an API server on the result."""
    member = store.member
    values = {"NAME": member.name, "DIR": member.directory, "URL": member.peer_url,
              "NAME=URL,...": store.initial_cluster()}
    program, *arguments = (values.get(word, word) for word in shlex.split(command))
    is_bumped = program == "graftd" or "--bump-revision" in real_etcdutl("snapshot", "restore", "--help").stdout
    if program == "graftd":
        run(graftd(), *arguments)
    else:
        if not is_bumped:
            print("this etcd is too old for --bump-revision and --mark-compacted, so they are left out")
            del arguments[arguments.index("--bump-revision"):arguments.index("--mark-compacted") + 1]
        result = real_etcdutl(*arguments)
        assert result.returncode == 0, result.stderr
    store.start()
    assert store.revision() > last_revision or not is_bumped
    with store.api_server("new", "old") as server:
        assert inventory(server, "shop") == before
        assert len(items(server, "shop", "pods")) == REPLICAS
        server.kubectl("-n", "shop", "label", "deployment/web", "still=writable")
    print(f"restored with {program}: the API server lists the objects")


@pytest.mark.usefixtures("kubernetes_tools", "bucket")
def test_an_archive_reverts_and_restores_a_deleted_namespace(directory, options):
    print(run("kube-apiserver", "--version").strip(), "on", run(real_etcd(), "--version").splitlines()[0])
    archive = Archive(directory / "archive")
    time_before, before, last_revision = delete_and_revert(archive)
    shutil.rmtree(archive.path)
    run("rclone", "copy", REMOTE, archive.path)
    if options.save:
        shutil.copytree(archive.path, options.save)
    print(run(graftd(), "archive", "verify", archive.path), end="")
    output = run(graftd(), "export", "-at", time_before, archive.path, directory / "old.db")
    etcd_command, graftd_command = re.findall(r"^  (\S.*)", output.replace("\\\n", ""), re.M)
    for program, command in (([real_etcd()], etcd_command), ([graftd(), "etcd"], graftd_command)):
        with Store(*program) as store:
            check_restore(store, command, before, last_revision)
    check_field_names(directory)


class LargeNamespace:
    """The namespace `large`. Each of its custom objects owns a StatefulSet, which owns a claim."""

    APPLICATIONS = [f"web{number}" for number in range(70)]  # One transaction of `revert` holds up to 64 keys.
    DATABASES = [f"db{number}" for number in range(20)]
    KINDS = {"api/v1": ("configmaps", "endpoints", "persistentvolumeclaims", "secrets", "serviceaccounts", "services"),
             "apis/apps/v1": ("controllerrevisions", "deployments", "replicasets", "statefulsets"),
             "apis/discovery.k8s.io/v1": ("endpointslices",), "apis/example.com/v1": ("databases",)}
    PATHS = {kind: f"/{group}/namespaces/large/{kind}" for group, kinds in KINDS.items() for kind in kinds}

    def __init__(self, server):
        self.server = server
        server.kubectl("create", "namespace", "large")
        self.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", "databases.example.com", spec={
            "group": "example.com", "scope": "Namespaced", "names": {"kind": "Database", "plural": "databases"},
            "versions": [{"name": "v1", "served": True, "storage": True,
                          "schema": {"openAPIV3Schema": {"type": "object"}}}]})
        wait_until("the custom kind", lambda: b"DatabaseList" in server.send("GET", self.PATHS["databases"]).read(),
                   DEADLINE_S, 0.2)
        for name in self.APPLICATIONS:
            self.create(self.PATHS["deployments"], name, spec=self.workload(name, replicas=2))
            self.create(self.PATHS["services"], name, spec={"selector": {"app": name}, "ports": [{"port": 80}]})
            self.create(self.PATHS["secrets"], name, stringData={"word": name})
        claim = {"metadata": {"name": "data"},
                 "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}
        for name in self.DATABASES:
            kind = {"apiVersion": "example.com/v1", "kind": "Database"}
            owner = {**kind, "name": name, "uid": self.create(self.PATHS["databases"], name, **kind)}
            self.create(self.PATHS["statefulsets"], name, [owner], spec=self.workload(
                name, volumeClaimTemplates=[claim], persistentVolumeClaimRetentionPolicy={"whenDeleted": "Delete"}))

    @staticmethod
    def workload(name, **fields):
        pod = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [{"name": "main", "image": "main:1"}]}}
        return {"selector": {"matchLabels": {"app": name}}, "template": pod, **fields}

    def create(self, path, name, owners=(), **fields):
        """Returns the UID of the new object."""
        status, body = self.server.request("POST", path,
                                           {"metadata": {"name": name, "ownerReferences": owners}, **fields})
        assert status == 201, body
        return body["metadata"]["uid"]

    def metadata(self, path):
        return [item["metadata"] for item in self.server.request("GET", path)[1]["items"]]

    def uids(self):
        """Returns the UIDs of the objects that are not being deleted, by kind and name. Leaves out the Pods."""
        return {(kind, item["name"]): item["uid"] for kind, path in self.PATHS.items() for item in self.metadata(path)
                if "deletionTimestamp" not in item}

    def wait_for_controllers(self):
        """Waits until each workload has its Pods, each Service its endpoints, and each claim its owner."""
        pods = collections.Counter(self.APPLICATIONS * 2 + self.DATABASES)
        wait_until("the Pods of every workload", lambda: pods == collections.Counter(
            pod["labels"]["app"] for pod in self.metadata("/api/v1/namespaces/large/pods")), DEADLINE_S, 0.5)
        wait_until("the endpoints", lambda: all(len(self.metadata(self.PATHS[kind])) == len(self.APPLICATIONS)
                                                for kind in ("endpoints", "endpointslices")), DEADLINE_S, 0.5)
        wait_until("the owners of the claims", lambda: all(
            "ownerReferences" in claim for claim in self.metadata(self.PATHS["persistentvolumeclaims"])),
            DEADLINE_S, 0.5)

    def watch_with_interruptions(self, version):
        """Like uids(), but for a watcher that begins after `version`, and has to resume after each event."""
        seen = {}
        for kind, path in self.PATHS.items():
            position, newest = version, max(int(item["resourceVersion"]) for item in self.metadata(path))
            while position < newest:
                event = self.server.next_event(path, position)
                assert event["type"] == "ADDED", event
                item = event["object"]["metadata"]
                seen[kind, item["name"]], position = item["uid"], int(item["resourceVersion"])
        return seen


@pytest.mark.usefixtures("kubernetes_tools")
def test_a_large_namespace_returns_intact_if_the_controllers_are_paused(directory):
    archive, rate = Archive(directory / "archive"), ("--kube-api-qps=500", "--kube-api-burst=500")
    with Store(real_etcd()) as store:
        store.start()
        with archive.follow(store), store.api_server("key") as server:
            # `revert` restores encrypted Secrets only if an existing one shows that their key is still in use.
            server.kubectl("create", "secret", "generic", "survivor")
            large = LargeNamespace(server)
            with controllers(server, *rate):
                large.wait_for_controllers()
                before, revision = large.uids(), store.revision()
                server.kubectl("delete", "namespace", "large", f"--timeout={DEADLINE_S}s")
            assert not large.uids()
            paused_at = store.revision()
            archive.wait_for(paused_at)
            output = archive.read("revert", "-endpoints", store.endpoints(), "-namespace", "large",
                                  "-to", str(revision), "-yes")
            assert large.uids() == before
            seen = large.watch_with_interruptions(paused_at)
            assert seen == before, f"the watcher has seen {len(seen)} of {len(before)} objects"
            assert "stop kube-controller-manager" in output

            with controllers(server, *rate):
                large.wait_for_controllers()
                # The garbage collector queues this deletion behind the work that it has found at its start.
                server.kubectl("-n", "large", "delete", "database/db0")
                server.kubectl("-n", "large", "wait", "--for=delete", "pvc/data-db0-0", f"--timeout={DEADLINE_S}s")
                kept = {key: uid for key, uid in before.items() if "db0" not in key[1].split("-")}
                assert large.uids() == kept
    print(f"all {len(before)} objects have returned")


class LiveNamespace:
    """The namespace `live` under running controllers, and the revision to which the tests revert it."""

    CLAIM = "/registry/persistentvolumeclaims/live/data"
    LEASE = "/registry/leases/live/leader"
    POD = "/registry/pods/live/db-0"
    EDITED = "/registry/configmaps/live/edited"
    DELETED = "/registry/configmaps/live/deleted"

    def __init__(self, store, server, archive):
        self.store, self.server, self.archive = store, server, archive
        self.revision = None
        self.kubectl("create", "namespace", "live")
        wait_until("the controllers", lambda: len(items(server, "live", "serviceaccounts,configmaps")) == 2,
                   DEADLINE_S, 0.5)
        for name in ("edited", "deleted"):
            self.kubectl("create", "configmap", name, "--from-literal=color=blue")

    def kubectl(self, *arguments):
        return self.server.kubectl("-n", "live", *arguments)

    def create(self, path, name, spec):
        status, body = self.server.request("POST", path, {"metadata": {"name": name}, "spec": spec})
        assert status == 201, body

    def create_pod(self, node):
        self.create("/api/v1/namespaces/live/pods", "db-0",
                    {"nodeName": node, "containers": [{"name": "db", "image": "db:1"}]})

    def create_bound_claim(self):
        size, modes = {"storage": "1Gi"}, ["ReadWriteOnce"]
        self.create("/api/v1/persistentvolumes", "disk",
                    {"capacity": size, "accessModes": modes, "persistentVolumeReclaimPolicy": "Delete",
                     "csi": {"driver": "disk.example.com", "volumeHandle": "disk"}})
        self.create("/api/v1/namespaces/live/persistentvolumeclaims", "data",
                    {"resources": {"requests": size}, "accessModes": modes})
        self.wait_for("pvc/data", ".status.phase", "Bound")

    def patch(self, name, **fields):
        self.kubectl("patch", name, "--type=merge", "-p", json.dumps(fields))

    def wait_for(self, name, path, value):
        wait_until(f"{path}={value} in {name}",
                   lambda: self.kubectl("get", name, "--ignore-not-found", "-o", f"jsonpath={{{path}}}") == value,
                   DEADLINE_S, 0.5)

    def stored(self, *keys):
        """Returns each key's value and revisions in etcd, or None if it is missing."""
        return {key: self.store.member.json("get", key).get("kvs") for key in keys}

    def mark_revision(self):
        self.revision = self.store.revision()
        self.archive.wait_for(self.revision)

    def revert(self, *arguments, status=0):
        """Returns the output, and the action that its preview lists for each key."""
        output = self.archive.read("revert", "-endpoints", self.store.endpoints(), "-to", str(self.revision), "-yes",
                                   *arguments, status=status)
        print(f"$ revert {shlex.join(arguments)}\n{output}", end="")
        rows = re.findall(r"^(restore|change|delete|skip) .*?(/registry/[\w./-]+)", output, re.M)
        return output, {key: action for action, key in rows}


@pytest.fixture
def live(kubernetes_tools, directory):
    archive = Archive(directory / "archive")
    with Store(real_etcd()) as store:
        store.start()
        # Without kubelets, these two controllers would change and delete a Pod that has a node.
        with (archive.follow(store), store.api_server() as server,
              controllers(server, "--controllers=*,-nodelifecycle,-podgc")):
            yield LiveNamespace(store, server, archive)


def test_a_default_revert_leaves_live_objects_alone(live):
    live.create_pod("node-1")
    live.create("/apis/coordination.k8s.io/v1/namespaces/live/leases", "leader", {"holderIdentity": "former"})
    live.mark_revision()
    live.kubectl("delete", "pod/db-0", "--force")
    live.create_pod("node-2")
    live.patch("lease/leader", spec={"holderIdentity": "present"})
    live.patch("configmap/edited", data={"color": "red"})
    live.create_bound_claim()
    untouched = live.stored(live.CLAIM, live.POD, live.LEASE, live.EDITED, "/registry/persistentvolumes/disk")
    assert all(untouched.values())

    for scope in (("-namespace", "live"), ("/registry/",), ("-glob", "/registry/*/live/*")):
        for force in ((), ("-force",)):
            live.kubectl("delete", "configmap/deleted")
            output, actions = live.revert(*force, *scope)
            assert live.stored(*untouched) == untouched
            assert {key: action for key, action in actions.items() if action != "skip"} == {live.DELETED: "restore"}
            assert actions.keys() >= {live.CLAIM, live.POD, live.LEASE, live.EDITED}
            assert "revert its key with -exact" in output and "-destructive would delete" in output
            live.wait_for("configmap/deleted", ".data.color", "blue")

    _, actions = live.revert("-force", "-exact", live.EDITED, live.CLAIM)
    assert actions == {live.EDITED: "change", live.CLAIM: "skip"}
    live.wait_for("configmap/edited", ".data.color", "blue")
    del untouched[live.EDITED]
    assert live.stored(*untouched) == untouched

    output, actions = live.revert("-destructive", "-namespace", "live")
    assert actions == {live.CLAIM: "delete", live.POD: "change", live.LEASE: "change"}
    assert re.search("WARNING.*finalizers.*Volumes", output)
    live.wait_for("pod/db-0", ".spec.nodeName", "node-1")
    live.wait_for("lease/leader", ".spec.holderIdentity", "former")
    live.wait_for("pv/disk", ".status.phase", "Released")  # Its driver would now erase it.


def test_a_default_revert_keeps_the_running_pods_and_repeats_no_job(live):
    def run_pods(node, ready_since):
        """Plays the scheduler and the kubelet, and returns the UIDs of the Pods."""
        uids = wait_for_pods(live.server, "live", REPLICAS)
        ready = {"type": "Ready", "status": "True", "lastTransitionTime": ready_since}
        for pod in items(live.server, "live", "pods"):
            name = pod["metadata"]["name"]
            status, body = live.server.request("POST", f"/api/v1/namespaces/live/pods/{name}/binding",
                                               {"metadata": {"name": name}, "target": {"name": node}})
            assert status == 201, body
            live.kubectl("patch", f"pod/{name}", "--subresource=status", "--type=merge", "-p",
                         json.dumps({"status": {"phase": "Running", "conditions": [ready]}}))
        return uids

    def keys(kind):
        return {f"/registry/{kind}/live/{item['metadata']['name']}" for item in items(live.server, "live", kind)}

    create_application(live.server, "live")
    run_pods("old-node", "2020-01-01T00:00:00Z")
    live.kubectl("create", "job", "migrate", "--image=db:1")
    wait_for_pods(live.server, "live", REPLICAS + 1)
    wait_until("an EndpointSlice", lambda: keys("endpointslices"), DEADLINE_S, 0.5)
    left = keys("pods") | keys("jobs") | keys("replicasets") | keys("endpointslices")
    live.mark_revision()

    live.kubectl("delete", "configmap/deleted", "secret/password", "job/migrate")
    live.kubectl("patch", "deployment/web", "-p", json.dumps({"spec": {
        "revisionHistoryLimit": 0, "strategy": {"type": "Recreate", "rollingUpdate": None},
        "template": {"metadata": {"labels": {"version": "2"}}}}}))
    live.kubectl("delete", "pods", "--selector=!version", "--force", "--wait=false")
    live.kubectl("delete", "endpointslices", "--all", "--wait=false")
    wait_until("only new Pods", lambda: [pod["metadata"]["labels"].get("version") for pod in items(
        live.server, "live", "pods")] == ["2"] * REPLICAS, DEADLINE_S, 0.5)
    running = run_pods("new-node", "2021-01-01T00:00:00Z")
    wait_until("the end of the old objects", lambda: not any(live.stored(*left).values()), DEADLINE_S, 0.5)

    _, actions = live.revert("-namespace", "live")
    assert {actions[key] for key in left} == {"skip"}
    assert {key for key in actions if actions[key] != "skip"} == {live.DELETED, "/registry/secrets/live/password"}
    live.wait_for("configmap/deleted", ".data.color", "blue")
    time.sleep(10)  # The ReplicaSet controller would act within this time.
    pods = [pod["metadata"] for pod in items(live.server, "live", "pods")]
    assert {pod["uid"] for pod in pods if "deletionTimestamp" not in pod} == running

    job = "/registry/jobs/live/migrate"
    assert live.revert("-exact", job)[1] == {job: "restore"}
    live.wait_for("job/migrate", ".metadata.name", "migrate")


def test_a_terminating_namespace_returns_after_a_revert_of_its_own_key(live):
    key = "/registry/namespaces/live"
    live.patch("configmap/edited", metadata={"finalizers": ["example.com/hold"]})
    live.mark_revision()
    live.kubectl("delete", "namespace/live", "--wait=false")
    live.wait_for("namespace/live", '.status.conditions[?(@.type=="NamespaceFinalizersRemaining")].status', "True")

    output, actions = live.revert("-namespace", "live", status=1)
    assert actions[key] == actions[live.DELETED] == "skip"
    assert "first revert its own key with -exact" in output
    assert live.revert("-exact", key)[1] == {key: "change"}
    time.sleep(5)  # The namespace controller finishes a round of deletions that it has begun.
    _, actions = live.revert("-namespace", "live", status=1)
    assert (actions[live.DELETED], actions[live.EDITED]) == ("restore", "skip")
    # The object that the finalizer has held is still marked for deletion.
    assert live.revert("-exact", live.EDITED)[1] == {live.EDITED: "change"}
    live.patch("configmap/edited", metadata={"finalizers": None})
    time.sleep(15)  # The namespace controller would act within this time.
    assert all(live.stored(live.DELETED, live.EDITED).values())
    live.wait_for("namespace/live", ".status.phase", "Active")
    live.kubectl("create", "configmap", "still-writable")


def test_an_upload_makes_no_request_per_copied_file_and_catches_up(directory, bucket, options):
    archive, count = directory / "archive", options.archive_files

    def add_file(number):
        path = archive / f"{number // 100:06}-0123abcd/{number:010}-20260101T000000.000000Z-1-1.segment"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch()
        os.utime(path, (0, time.time() - 6 * 24 * 3600))
        return str(path.relative_to(archive))

    for number in range(count):
        bucket.put(add_file(number), b"")
    (archive / "archiver.tmp").write_text("changes while the archiver runs")
    bucket.requests.clear()
    upload(archive)
    print(f"with {count} files and nothing to upload, a run makes {len(bucket.requests)} requests")
    assert 0 < len(bucket.requests) <= count // 1000 + 3

    backlog = [add_file(count + number) for number in range(120)]
    bucket.requests.clear()
    upload(archive)
    assert [name for method, name in bucket.requests if method == "PUT" and name] == backlog


@pytest.fixture
def archiver(directory):
    """Yields a stopped archiver, whose archive ends two hours ago."""
    require_program("faketime")
    with Store(real_etcd()) as store:
        store.start()
        archive = Archiver(directory / "archive", store.endpoints())
        archive.start(wrapper=("sh", "-c", f'exec env {fake_time("-2h")} "$@"', "sh"))
        archive.wait("a base", archive.bases)
        for number in range(5):
            store.member.output("put", "password", str(number))
            archive.wait("the change", lambda: archive.files()[-1].last == store.revision())
        yield archive.stop()


def name_in_bucket(file):
    return "/".join(file.path.parts[-2:])


def test_the_check_fails_unless_the_bucket_has_a_current_and_intact_copy(bucket, archiver):
    upload(archiver.path)
    assert "stale" in check_copy(bucket)
    archiver.start("-base-interval=1s").wait_base()
    archiver.catch_up().stop()
    upload(archiver.path)
    assert check_copy(bucket) == ""
    assert "403" in check_copy(bucket, user="expired")

    old_segment = next(file for file in archiver.files() if not file.is_base and file.first < file.last)
    for file in (old_segment, archiver.bases()[-1]):
        data = bytearray(file.path.read_bytes())
        data[len(data) // 2] ^= 1
        bucket.put(name_in_bucket(file), data)
        assert file.path.name in check_copy(bucket)
        bucket.delete(name_in_bucket(file))
        assert re.search("missing|no base", check_copy(bucket))
        upload(archiver.path)
        assert check_copy(bucket) == ""

    run("rclone", "delete", REMOTE)
    assert re.search("No such file|not found", check_copy(bucket))


def test_the_check_passes_during_a_slow_download_an_upload_and_expiry(bucket, archiver):
    # By the times in the files, this download takes two hours.
    upload(archiver.path)
    archiver.start().catch_up().stop()
    with bucket.before("GET", name_in_bucket(archiver.files()[0]), lambda: upload(archiver.path)):
        assert check_copy(bucket) == ""

    # Parallel transfers would let later segments overtake this base.
    base = archiver.start("-base-interval=1s").wait_base()
    archiver.catch_up().stop()
    failures = []
    with bucket.before("PUT", name_in_bucket(base), lambda: failures.append(check_copy(bucket))):
        upload(archiver.path)
    assert failures == [""]

    # A bucket expires files in any order, even after it has listed them.
    old_files = archiver.files()
    archiver.start("-base-interval=1s", "-keep=1s").wait("retention", lambda: not old_files[-1].path.exists())
    archiver.catch_up().stop()
    upload(archiver.path)
    first, *others = map(name_in_bucket, old_files[1::2])
    with bucket.before("GET", first, lambda: bucket.delete(first, *others)):
        assert check_copy(bucket) == ""


def test_systemd_accepts_the_units_of_the_check(directory):
    require_program("systemd-analyze")
    # check_copy() imitates these settings.
    assert set(unit_settings()) >= {("Type", "oneshot"), ("DynamicUser", "yes"), ("PrivateTmp", "yes")}
    paths = []
    for text in map(documented, ("service", "timer")):
        paths.append(directory / os.path.basename(text.splitlines()[0]))
        paths[-1].write_text(re.sub("ExecStart=(graftd|rclone)", "ExecStart=true", text))  # They may not be installed.
    assert paths[0].stem == paths[1].stem
    result = subprocess.run(["systemd-analyze", "verify", *paths], capture_output=True, text=True, check=False)
    assert result.returncode == 0 and paths[0].stem not in result.stderr, result.stderr
