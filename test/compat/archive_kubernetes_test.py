"""Archives a real etcd under a real kube-apiserver and kube-controller-manager.

Deletes a namespace, compacts, finds the deletion through vizor, and reverts it while the controllers run. Then
destroys the cluster, and restores the moment before the deletion from a copy in S3, into etcd and into graftd.
Also compares the field names in viz/values/schema.cpp with those of real objects.

Usage: test/compat/with-tools.sh test/compat/archive_kubernetes_test.py [--save DIR]
It is skipped if one of its tools is missing. Uses the etcd in $ETCD or PATH, and the graftd binary in
$GRAFTD or build/release.
"""

import base64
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

from compat.api_server import ApiServer
from compat.hosts import run
from harness import (REPOSITORY, EtcdCluster, Ports, clean_environment, graftd, real_etcd, real_etcdutl, request,
                     require_program, wait_until)

TOOLS = ("kube-apiserver", "kube-controller-manager", "kubectl", "openssl", "etcdctl", "weed", "rclone")
DEADLINE_S = 180
OBJECTS = REPOSITORY / "test/compat/archive_objects.yaml"
# Protobuf nests these fields, but JSON puts their contents in the parent.
INLINE_FIELDS = ("handler", "rule")
REPLICAS = 5
BUCKET = "s3:backups/prod"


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
    """Returns the table of viz/values/schema.cpp as {message: {field name: type}}."""
    rows = re.findall(r'\{"(\w+)",((?:\s+"[^"]*")+)\}', (REPOSITORY / "viz/values/schema.cpp").read_text())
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


@contextlib.contextmanager
def s3_server(directory):
    """Runs SeaweedFS on loopback, as rclone's remote `s3`."""
    directory.mkdir()
    (directory / "s3.json").write_text(json.dumps({"identities": [
        {"name": "test", "credentials": [{"accessKey": "access", "secretKey": "secret"}], "actions": ["Admin"]}]}))
    ports = {f"{part}.port{kind}": Ports.allocate()
             for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")}
    (directory / "rclone.conf").write_text(
        "[s3]\ntype = s3\nprovider = SeaweedFS\naccess_key_id = access\n"
        f"secret_access_key = secret\nendpoint = http://127.0.0.1:{ports['s3.port']}\n")
    for name in [name for name in os.environ if name.startswith(("AWS_", "RCLONE_"))]:
        del os.environ[name]
    os.environ["RCLONE_CONFIG"] = str(directory / "rclone.conf")
    with background(directory / "weed.log", "weed", "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
                    "-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=32",
                    "-volume.minFreeSpace=0", "-s3", "-s3.config=s3.json", "-s3.port.iceberg=0",
                    "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock",
                    *(f"-{name}={port}" for name, port in ports.items())):
        yield


def upload(archive):
    run("rclone", "copy", "--immutable", "--exclude", "*.tmp", archive.path, BUCKET)


def controllers(server):
    directory = pathlib.Path(server.directory)
    (directory / "kubeconfig").write_text(json.dumps({
        "current-context": "test", "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        "users": [{"name": "test", "user": {"token": server.token}}],
        "clusters": [{"name": "test", "cluster": {"server": f"https://127.0.0.1:{server.port}",
                                                  "certificate-authority": "apiserver.crt"}}]}))
    return background(directory / "controllers.log", "kube-controller-manager", "--kubeconfig=kubeconfig",
                      "--secure-port=0", "--leader-elect=false", "--service-account-private-key-file=key",
                      "--root-ca-file=apiserver.crt", "--flex-volume-plugin-dir=plugins")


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


def check_revert(store, server, archive, before):
    # The controllers must be at work before the revert begins.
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
                upload(archive)
                check_scaling_is_legible(store, server, archive)
                before, pods = inventory(server, "shop"), wait_for_pods(server, "shop", REPLICAS)
                time_before = now()
                server.kubectl("delete", "namespace", "shop", "--wait=false")
                upload(archive)
                server.kubectl("wait", "--for=delete", "namespace/shop", f"--timeout={DEADLINE_S}s")
            archive.wait_for(store.revision())
            store.member.output("compact", "--physical", str(store.revision()))
            with store.api_server("new") as server, controllers(server):
                check_revert(store, server, archive, before)
                kept = pods & wait_for_pods(server, "shop", REPLICAS)
                print(f"the namespace is back, with {len(kept)} of its {REPLICAS} original Pods")
            archive.wait_for(store.revision())
        upload(archive)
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


def test_an_archive_reverts_and_restores_a_deleted_namespace(options):
    for tool in TOOLS:
        require_program(tool)
    os.environ["no_proxy"] = os.environ["NO_PROXY"] = "*"
    print(run("kube-apiserver", "--version").strip(), "on", run(real_etcd(), "--version").splitlines()[0])
    with tempfile.TemporaryDirectory(prefix="graftd-archive-") as name:
        directory = pathlib.Path(name)
        archive = Archive(directory / "archive")
        with s3_server(directory / "s3"):
            wait_until("the S3 server", lambda: 0 == subprocess.run(
                ["rclone", "mkdir", "--low-level-retries=1", BUCKET], capture_output=True, check=False).returncode,
                DEADLINE_S, 1)
            time_before, before, last_revision = delete_and_revert(archive)
            shutil.rmtree(archive.path)
            run("rclone", "copy", BUCKET, archive.path)
        if options.save:
            shutil.copytree(archive.path, options.save)
        print(run(graftd(), "archive", "verify", archive.path), end="")
        output = run(graftd(), "export", "-at", time_before, archive.path, directory / "old.db")
        etcd_command, graftd_command = re.findall(r"^  (\S.*)", output.replace("\\\n", ""), re.M)
        for program, command in (([real_etcd()], etcd_command), ([graftd(), "etcd"], graftd_command)):
            with Store(*program) as store:
                check_restore(store, command, before, last_revision)
        check_field_names(directory)
