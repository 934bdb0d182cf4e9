"""Runs `graftd vizor`."""

import json
import os
import subprocess

from harness.http_client import request
from harness.ports import Ports
from harness.process import Process
from harness.programs import graftd
from harness.waiting import wait_until


class Vizor(Process):
    """A context manager that runs `graftd vizor` on a free port. The default subcommand is `serve`."""

    def __init__(self, directory, *arguments, stdin=subprocess.DEVNULL, tls=None):
        super().__init__("vizor", os.path.join(directory, "vizor"))
        self.arguments = arguments or ("serve",)
        self.stdin = stdin
        self.port = Ports.allocate()
        self.tls = tls
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.port}"

    def __enter__(self):
        self.spawn([graftd(), "vizor", *self.arguments, "-addr", f"127.0.0.1:{self.port}"], stdin=self.stdin,
                   stdout=subprocess.DEVNULL)
        wait_until("the start of vizor", self.is_live, 60)  # A replay loads its recording first.
        return self

    def __exit__(self, kind, error, trace):
        self.terminate(10)

    def is_live(self):
        try:
            return request(self.port, "GET", "/livez", tls=self.tls).status == 200
        except OSError:
            return False

    def get_json(self, path):
        return json.loads(request(self.port, "GET", path, tls=self.tls).body)
