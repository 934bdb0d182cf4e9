"""Tests the container's health check, without a container."""

import os
import shutil
import stat
import subprocess
import tempfile
import unittest

from harness import REPOSITORY, Cluster, require_program

HEALTH = os.path.join(REPOSITORY, "container", "health.sh")


class Health(unittest.TestCase):
    """Tests container/health.sh.

    A fake `tr` supplies the command line of PID 1; a fake `curl` prints its URL.
    """

    def probed_url(self, *arguments, curl='for last; do :; done; echo "$last"', **environment):
        with tempfile.TemporaryDirectory() as tools:
            for name, text in (("curl", curl),
                               ("tr", '[ "$1" = "\\\\0" ] || exec /usr/bin/tr "$@"; '
                                      'printf "%s\\n" ' + " ".join(f"'{argument}'" for argument in arguments))):
                path = os.path.join(tools, name)
                with open(path, "w", encoding="utf-8") as file:
                    file.write(f"#!/bin/sh\n{text}\n")
                os.chmod(path, stat.S_IRWXU)
            path = f"{tools}:{os.environ['PATH']}"
            return subprocess.run(["sh", HEALTH], env={"PATH": path, **environment}, check=True,
                                  capture_output=True, text=True, timeout=10).stdout.strip()

    def test_the_health_check_probes_the_listen_address(self):
        for flags, address in (([], "127.0.0.1:11000"),
                               (["-haddr", "0.0.0.0:8000"], "127.0.0.1:8000"),
                               (["--haddr=10.0.0.1:81"], "10.0.0.1:81"),
                               (["-haddr=[::]:82"], "127.0.0.1:82"),
                               (["-haddr", "[::1]"], "[::1]:11000"),
                               (["-haddr", "node0"], "node0:11000")):
            url = self.probed_url("graftd", "node", "-id", "node0", *flags, "/data")
            self.assertEqual(url, f"http://{address}/readyz")
        for text in ("id = node0\nhaddr = 10.0.0.2:84\n", "\ufeffhaddr = 10.0.0.2:84\r\n", "haddr='10.0.0.2:84'"):
            with tempfile.NamedTemporaryFile("w", suffix=".conf", encoding="utf-8") as file:
                file.write(text)
                file.flush()
                self.assertEqual(self.probed_url("graftd", "node", "-config", file.name),
                                 "http://10.0.0.2:84/readyz")
        self.assertEqual(self.probed_url("raftnode", "/data", GRAFTD_HADDR="10.0.0.1:83"),
                         "http://10.0.0.1:83/readyz")
        self.assertEqual(self.probed_url("graftd", "vizor", "serve", "-addr", "0.0.0.0:84"),
                         "http://127.0.0.1:84/livez")
        self.assertEqual(self.probed_url("bash"), "")

    def test_the_health_check_bypasses_the_proxy_that_docker_passes_to_containers(self):
        require_program("curl")
        real_curl = f'exec {shutil.which("curl")} -w "%{{http_code}}" "$@"'
        with Cluster(1) as cluster:
            cluster.start()
            self.assertEqual(self.probed_url("graftd", "node", "-haddr", cluster.endpoints(), curl=real_curl,
                                             http_proxy="http://127.0.0.1:1"), "200")
