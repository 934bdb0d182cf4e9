"""Runs kube-apiserver, and calls it."""

import contextlib
import http.client
import json
import os
import random
import secrets
import ssl
import subprocess
import threading

from harness import Ports
from harness.wire import field, parse_fields

CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"
PAGE_SIZE = 500
SECRETS = "/api/v1/namespaces/default/secrets"
SECRET_DATA = random.Random(1).randbytes(512 << 10)
JSON = "application/json"
# Secrets travel as protobuf or as metadata only, because base64 and JSON would take most of the test's time.
PROTOBUF = "application/vnd.kubernetes.protobuf"
PROTOBUF_MAGIC = b"k8s\0"


def config_map(name, size=1000):
    return {"metadata": {"name": name}, "data": {"text": name.ljust(size, ".")}}


def name_and_version(item):
    return item["metadata"]["name"], int(item["metadata"]["resourceVersion"])


def secret_data(name):
    """Returns the only entry of a Secret's `data` map as protobuf."""
    return field(1, b"data") + field(2, name.encode() + SECRET_DATA)


class ApiServer:
    """A context manager that runs kube-apiserver. Each calling thread gets its own connection."""

    def __init__(self, cluster, *flags):
        self.port = Ports.allocate()
        self.directory = os.path.join(cluster.directory, f"kube-{self.port}")
        self.token = secrets.token_hex(16)
        self.thread_state = threading.local()
        os.mkdir(self.directory)
        with open(os.path.join(self.directory, "tokens"), "w", encoding="utf-8") as file:
            file.write(f"{self.token},admin,admin,system:masters\n")
        subprocess.run(["openssl", "genrsa", "-out", "key"], cwd=self.directory, check=True,
                       capture_output=True)
        scheme = "https" if cluster.secure else "http"
        if cluster.secure:
            certs = cluster.certs("admin")
            flags += (f"--etcd-cafile={certs}/ca.crt", f"--etcd-certfile={certs}/tls.crt",
                      f"--etcd-keyfile={certs}/tls.key")
        servers = ",".join(f"{scheme}://{endpoint}" for endpoint in cluster.endpoints().split(","))
        with open(os.path.join(self.directory, "log"), "wb") as log:
            self.process = subprocess.Popen(
                ["kube-apiserver", f"--etcd-servers={servers}", "--etcd-compaction-interval=10s",
                 "--bind-address=127.0.0.1", f"--secure-port={self.port}", "--cert-dir=.",
                 "--advertise-address=192.0.2.1", "--service-cluster-ip-range=10.96.0.0/16",
                 "--token-auth-file=tokens", "--authorization-mode=RBAC",
                 "--service-account-issuer=https://kubernetes.default.svc",
                 "--service-account-key-file=key", "--service-account-signing-key-file=key",
                 *flags], cwd=self.directory, stdout=log, stderr=log)

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        self.process.kill()
        self.process.wait()
        if kind is not None:
            with open(os.path.join(self.directory, "log"), encoding="utf-8") as log:
                print("--- kube-apiserver ---\n" + log.read()[-4000:])

    def send(self, method, path, body=None, accept=JSON):
        """Sends a request and returns the unread response. `body` is a dict, or bytes of protobuf."""
        if getattr(self.thread_state, "connection", None) is None:
            context = ssl.create_default_context(cafile=os.path.join(self.directory, "apiserver.crt"))
            self.thread_state.connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=90,
                                                                       context=context)
        content_type, body = (PROTOBUF, body) if isinstance(body, bytes) else (JSON, body and json.dumps(body))
        self.thread_state.connection.request(method, path, body, {
            "Authorization": f"Bearer {self.token}", "Content-Type": content_type, "Accept": accept})
        return self.thread_state.connection.getresponse()

    def request(self, method, path, body=None, accept=JSON):
        """Sends a request and returns (status, parsed JSON body)."""
        response = self.send(method, path, body, accept)
        return response.status, json.load(response)

    def next_event(self, path, version):
        """Watches the collection `path`, and returns its first event after the resource version `version`."""
        response = self.send("GET", f"{path}?watch=true&resourceVersion={version}")
        with contextlib.closing(self.thread_state.connection):  # The next request opens it again.
            return json.loads(response.readline())

    def kubectl(self, *arguments):
        return subprocess.run(["kubectl", f"--server=https://127.0.0.1:{self.port}", f"--token={self.token}",
                               "--certificate-authority=apiserver.crt", "--cache-dir=cache", *arguments],
                              cwd=self.directory, capture_output=True, text=True, check=True).stdout

    def is_ready(self):
        assert self.process.poll() is None, "kube-apiserver has exited"
        try:
            return (self.send("GET", "/readyz").read() == b"ok" and
                    self.request("GET", "/api/v1/namespaces/default")[0] == 200)
        except OSError:
            self.thread_state.connection = None
            return False

    def list_config_maps(self, limit):
        """Lists all ConfigMaps as (name, resource version), in pages of `limit` (0: no paging)."""
        found, continue_token = [], ""
        while continue_token is not None:
            status, page = self.request("GET", f"{CONFIG_MAPS}?limit={limit}&continue={continue_token}")
            assert status == 200, page
            assert all(item["data"] == config_map(item["metadata"]["name"])["data"]
                       for item in page["items"])
            found += map(name_and_version, page["items"])
            continue_token = page["metadata"].get("continue")
        return found

    def list_secrets(self):
        """Lists the Secrets in pages, checks their data and returns their names."""
        names, continue_token = [], ""
        while True:
            response = self.send("GET", f"{SECRETS}?limit={PAGE_SIZE}&continue={continue_token}", accept=PROTOBUF)
            body = memoryview(response.read())
            assert response.status == 200, bytes(body)
            page = parse_fields(parse_fields(body[len(PROTOBUF_MAGIC):])[2][0])
            for item in map(parse_fields, page.get(2, ())):
                names.append(str(parse_fields(item[1][0])[1][0], "ascii"))
                assert bytes(item[2][0]) == secret_data(names[-1]), f"the data of {names[-1]} differs"
            if not (continue_token := str(parse_fields(page[1][0]).get(3, [b""])[0], "ascii")):
                return names
