"""Runs the recipe for object storage in docs/guides/archive.md against SeaweedFS, for archive_kubernetes_test.py."""

import contextlib
import http.client
import http.server
import json
import os
import pathlib
import re
import shlex
import subprocess
import tempfile
import threading
import urllib.parse

from system.compat.commands import run
from system.docs.pages import Page
from harness import REPOSITORY, Ports, Process, graftd, request, require_program

REMOTE = "s3:bucket/prod"
PREFIX = "/bucket/prod/"
PERMISSIONS = {"writer": ["Admin"], "reader": ["List", "Read"]}
DEADLINE_S = 180


def documented(role):
    """Returns the guide's code block whose directive ends with "as the ROLE"."""
    (text,) = (block.text for block in Page(REPOSITORY, "docs/guides/archive.md").blocks
               if (block.directive_argument("excerpt") or "").endswith(f"as the {role}"))
    return text


def upload(path):
    """Runs the guide's upload of the archive at `path`."""
    run("sh", "-ec", documented("upload").replace("/var/lib/graftd-archive", shlex.quote(str(path))))


def unit_settings():
    """Returns the settings of the guide's service as pairs of name and value."""
    return re.findall(r"^(\w+)=(.*)$", documented("service"), re.M)


def check_copy(bucket, user="reader"):
    """Runs the guide's service as systemd would. Returns a description of its failure, or "" if it succeeds."""
    settings = dict(unit_settings())
    with tempfile.TemporaryDirectory() as credentials, tempfile.TemporaryDirectory() as private_tmp:
        pathlib.Path(credentials, settings["LoadCredential"].split(":")[0]).write_text(bucket.configuration(user))
        variable, value = settings["Environment"].replace("%d", credentials).split("=")
        for command in (text for name, text in unit_settings() if name == "ExecStart"):
            assert command.split()[-1].startswith("/var/tmp/"), f"{command} leaves the private directory"
            program, *arguments = shlex.split(command.replace("/var/tmp", private_tmp))
            result = subprocess.run([graftd() if program == "graftd" else program, *arguments],
                                    env={"PATH": os.environ["PATH"], variable: value}, umask=int(settings["UMask"], 8),
                                    capture_output=True, text=True, timeout=DEADLINE_S, check=False)
            if result.returncode != 0:
                return f"{command} failed:\n{result.stdout}{result.stderr}"
        assert not any(path.stat().st_mode & 0o077 for path in pathlib.Path(private_tmp).rglob("*"))
    return ""


class Proxy(http.server.BaseHTTPRequestHandler):
    """Reports each request to the Bucket, and then forwards it to SeaweedFS."""

    def forward(self):
        bucket = self.server.bucket
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        bucket.on_request(self.command, urllib.parse.urlsplit(self.path).path.partition(PREFIX)[2])
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", bucket.ports["s3.port"])) as connection:
            connection.request(self.command, self.path, body, self.headers)
            response = connection.getresponse()
            self.send_response_only(response.status)
            for name, value in response.getheaders():
                if name != "Transfer-Encoding":
                    self.send_header(name, value)
            self.end_headers()
            self.wfile.write(response.read())

    do_DELETE = do_GET = do_HEAD = do_POST = do_PUT = forward

    def parse_request(self):
        """Answers "Expect: 100-continue", for which rclone would otherwise wait a second."""
        return super().parse_request() and ("Expect" not in self.headers or self.handle_expect_100())


class Bucket(Process):
    """SeaweedFS on loopback, behind a proxy that records the requests. Files are named by their path below REMOTE."""

    def __init__(self, path):
        super().__init__("SeaweedFS", path)
        self.path = path
        self.ports = {f"{part}.port{kind}": Ports.allocate()
                      for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")}
        self.proxy_port = None
        self.requests = []  # Pairs of method and file. The file is "" for a request such as a listing.
        self.actions = {}

    @contextlib.contextmanager
    def serve(self):
        """Starts the servers, and makes them rclone's remote `s3`."""
        require_program("rclone")
        require_program("weed")
        for name in [name for name in os.environ if name.startswith(("AWS_", "RCLONE_"))]:
            del os.environ[name]
        with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as proxy:
            proxy.bucket, self.proxy_port = self, proxy.server_port
            threading.Thread(target=proxy.serve_forever, daemon=True).start()
            try:
                self.start()
                yield self
            finally:
                proxy.shutdown()
                self.kill()

    def start(self):
        self.path.mkdir()
        (self.path / "s3.json").write_text(json.dumps({"identities": [
            {"name": user, "credentials": [{"accessKey": user, "secretKey": "secret"}], "actions": actions}
            for user, actions in PERMISSIONS.items()]}))
        (self.path / "rclone.conf").write_text(self.configuration("writer"))
        os.environ["RCLONE_CONFIG"] = str(self.path / "rclone.conf")
        self.spawn(["env", "-C", self.path, "weed", "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
                    "-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=32",
                    "-volume.minFreeSpace=0", "-s3", "-s3.config=s3.json", "-s3.port.iceberg=0",
                    "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock",
                    *(f"-{name}={port}" for name, port in self.ports.items())])
        create = ["rclone", "mkdir", "--low-level-retries=1", f"--s3-endpoint=http://127.0.0.1:{self.ports['s3.port']}",
                  REMOTE]
        self.wait_for("the S3 server", lambda: subprocess.run(create, capture_output=True, check=False).returncode == 0,
                      DEADLINE_S, 1)

    def configuration(self, user):
        return (f"[s3]\ntype = s3\nprovider = SeaweedFS\naccess_key_id = {user}\nsecret_access_key = secret\n"
                f"endpoint = http://127.0.0.1:{self.proxy_port}\n")

    def on_request(self, method, name):
        self.requests.append((method, name))
        if action := self.actions.pop((method, name), None):
            action()

    @contextlib.contextmanager
    def before(self, method, name, action):
        """Holds back the next such request while `action` runs. The request must arrive within the context."""
        self.actions[method, name] = action
        yield
        assert not self.actions, f"there was no request {method} {name}"

    def put(self, name, data):
        """Writes a file without going through the proxy."""
        assert request(self.ports["filer.port"], "PUT", f"/buckets{PREFIX}{name}", bytes(data)).status == 201

    def delete(self, *names):
        for name in names:
            assert request(self.ports["filer.port"], "DELETE", f"/buckets{PREFIX}{name}").status == 204
