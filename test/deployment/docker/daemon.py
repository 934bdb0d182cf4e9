"""Runs a private Docker daemon in its own network and mount namespaces, which are removed with it."""

import grp
import json
import os
import shutil
import socket
import subprocess
import tempfile
import time
from unittest import SkipTest

from harness import REPOSITORY

START_TIMEOUT_S = 60
REQUIRED_TOOLS = ("dockerd", "docker", "unshare", "nsenter", "iptables", "ip")


def skip_reason():
    """Returns the reason why a Docker daemon cannot be started here, or "" if it can."""
    if os.geteuid() != 0:
        return "starting a Docker daemon needs root"
    missing = [tool for tool in REQUIRED_TOOLS if not shutil.which(tool)]
    if not any(group.gr_name == "docker" for group in grp.getgrall()):
        missing.append("the group docker")
    if missing:
        return f"{', '.join(missing)} missing; scripts/install-deps.sh machines installs docker.io"
    return ""


class Failed(Exception):
    """A command failed, which fails the test."""


class DockerDaemon:
    """A context manager that runs dockerd with its socket and data in a temporary directory.

    Bridges and firewall rules are created in a separate network namespace, so the host's stay
    unchanged. /run/docker.sock is created once and passed to each dockerd, as in systemd's socket
    activation. A container that mounts the socket can therefore still use it after the daemon restarts.
    """

    def __init__(self):
        # Keep the name short: a socket path is limited to 107 characters.
        self.directory = tempfile.mkdtemp(prefix="graftd-docker-")
        self.socket = os.path.join(self.directory, "docker.sock")
        # Prefer Debian's client, because another one may lack the plugin that builds images.
        os.symlink("/usr/bin/docker", os.path.join(self.directory, "docker"))
        self.namespace_holder = None
        self.listener = None
        self.process = None
        self.has_started = False

    def __enter__(self):
        try:
            self.make_namespaces()
            self.start()
        except BaseException:
            self.__exit__(None, None, None)
            raise
        return self

    def __exit__(self, kind, error, trace):
        if self.process and self.process.poll() is None:
            ids = self.docker("ps", "-aq", check=False).split()
            if ids:
                self.docker("rm", "-f", *ids, check=False)
        self.stop()
        if self.listener:
            self.listener.close()
        if self.namespace_holder:
            self.namespace_holder.kill()
            self.namespace_holder.wait()
        shutil.rmtree(self.directory, ignore_errors=True)

    def make_namespaces(self):
        self.namespace_holder = subprocess.Popen(
            ["unshare", "--net", "--mount", "sh", "-c",
             "ip link set lo up && mount -t tmpfs run /run && echo ready && exec sleep infinity"],
            stdout=subprocess.PIPE, stdin=subprocess.DEVNULL)
        if self.namespace_holder.stdout.readline() != b"ready\n":
            raise SkipTest("cannot create network and mount namespaces")
        self.listener = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        path = f"/proc/{self.namespace_holder.pid}/root/run/docker.sock"
        self.listener.bind(path)
        os.chmod(path, 0o660)
        shutil.chown(path, group="docker")
        self.listener.listen(128)

    def inside(self, *command):
        """Returns the arguments that run `command` in the daemon's namespaces."""
        return ["nsenter", "--target", str(self.namespace_holder.pid), "--net", "--mount", *command]

    def start(self):
        log = open(os.path.join(self.directory, "log"), "ab")
        self.process = subprocess.Popen(
            self.inside("bash", "-c", f"export LISTEN_FDS=1 LISTEN_PID=$$; "
                        f"exec dockerd \"$@\" 3<&{self.listener.fileno()}", "dockerd",
                        "--live-restore", "--data-root", os.path.join(self.directory, "data"),
                        "--exec-root", os.path.join(self.directory, "exec"), "--pidfile",
                        os.path.join(self.directory, "pid"), "-H", "unix://" + self.socket,
                        "-H", "fd://"),
            stdin=subprocess.DEVNULL, stdout=log, stderr=log,
            pass_fds=(self.listener.fileno(),))
        deadline = time.monotonic() + START_TIMEOUT_S
        while subprocess.run(["docker", "-H", "unix://" + self.socket, "version"],
                             capture_output=True, check=False).returncode != 0:
            if self.process.poll() is not None or time.monotonic() > deadline:
                with open(os.path.join(self.directory, "log"), encoding="utf-8") as text:
                    # A failed first start skips the test, but a failed restart is a failure.
                    kind = Failed if self.has_started else SkipTest
                    raise kind("dockerd did not start:\n" + "".join(text.readlines()[-8:]))
            time.sleep(0.1)
        self.has_started = True

    def stop(self):
        if self.process and self.process.poll() is None:
            # nsenter and bash exec dockerd, so the signal reaches the daemon itself.
            self.process.terminate()
            try:
                self.process.wait(30)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()

    def environment(self):
        return {**os.environ, "DOCKER_HOST": "unix://" + self.socket,
                "PATH": f"{self.directory}:{os.environ['PATH']}:/usr/sbin"}

    def run(self, *command, check=True, timeout=300, stdin=None):
        """Runs `command` with DOCKER_HOST set to this daemon and returns its stdout.

        Raises Failed if `check` is true and the command fails.
        """
        result = subprocess.run(command, env=self.environment(), capture_output=True, text=True,
                                timeout=timeout, check=False, cwd=REPOSITORY, input=stdin)
        if check and result.returncode != 0:
            raise Failed(f"{' '.join(map(str, command))}: {result.returncode}\n{result.stdout}{result.stderr}")
        return result.stdout

    def docker(self, *arguments, check=True, timeout=120, stdin=None):
        return self.run("docker", *arguments, check=check, timeout=timeout, stdin=stdin)

    def script(self, name, *arguments):
        return self.run(os.path.join("scripts", name), *arguments, timeout=900)

    def curl(self, *arguments, check=True, stdin=None):
        """Runs curl in the daemon's network namespace, where the published ports are reachable."""
        return self.run(*self.inside("curl", "-sS", "-m", "10", *arguments), check=check,
                        stdin=stdin)

    def inspect(self, kind, name):
        return json.loads(self.docker(kind, "inspect", name))[0]
