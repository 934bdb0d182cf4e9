"""Boots disposable Debian 12 systems with systemd in Linux namespaces, optionally on a shared network."""

import os
import shutil
import subprocess
import tempfile
import time
from unittest import SkipTest

from harness import REPOSITORY

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.join(REPOSITORY, "build", "debian-root-with-libraries")
# Besides systemd, the libraries that the package depends on, because the machines cannot download them.
ROOT_PACKAGES = "systemd-sysv,libssl3,libnghttp2-14,libsqlite3-0"
REQUIRED_TOOLS = ("debootstrap", "unshare", "nsenter", "ip", "setpriv")
BOOT_TIMEOUT_S = 60
COMMAND_TIMEOUT_S = 120


class Failed(Exception):
    """A command failed, which fails the test."""


def run(*command, timeout=COMMAND_TIMEOUT_S):
    """Runs `command` and returns its combined stdout and stderr. Raises Failed on an error or timeout."""
    shown = " ".join(map(str, command))
    try:
        result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                text=True, stdin=subprocess.DEVNULL, timeout=timeout, check=False)
    except subprocess.TimeoutExpired as error:
        output = (error.stdout or b"").decode(errors="replace")
        raise Failed(f"{shown}: still running after {timeout} s\n{output}") from error
    if result.returncode != 0:
        raise Failed(f"{shown}: {result.returncode}\n{result.stdout}")
    return result.stdout


def make_root():
    """Creates a minimal Debian 12 root file system in ROOT, unless it exists. Machines do not modify it."""
    if os.geteuid() != 0:
        raise SkipTest("booting a test machine needs root")
    missing = [tool for tool in REQUIRED_TOOLS if not shutil.which(tool)]
    if missing:
        raise SkipTest(f"{', '.join(missing)} missing; scripts/install-deps.sh machines installs it")
    if os.path.isdir(ROOT):
        return
    new = ROOT + ".new"
    shutil.rmtree(new, ignore_errors=True)
    os.makedirs(new)
    try:
        run(os.path.join(REPOSITORY, "scripts/dev/debootstrap.sh"), new, ROOT_PACKAGES, timeout=900)
    except Failed as error:
        raise SkipTest(f"cannot create the root file system:\n{error}") from error
    os.rename(new, ROOT)


class Network:
    """A context manager for a bridge in its own network namespace. The host's network is unchanged."""

    def __enter__(self):
        self.namespace_holder = subprocess.Popen(
            ["unshare", "--net", "sh", "-c", "ip link add br0 type bridge && ip link set br0 up && "
             "echo ready && exec sleep infinity"], stdout=subprocess.PIPE, stdin=subprocess.DEVNULL)
        if self.namespace_holder.stdout.readline() != b"ready\n":
            self.__exit__()
            raise SkipTest("cannot create a network namespace with a bridge")
        return self

    def __exit__(self, *_):
        self.namespace_holder.kill()
        self.namespace_holder.wait()

    def connect(self, pid, address):
        """Adds eth0 with `address` to the machine whose init process is `pid`, and attaches the bridge."""
        port = "v" + address.rsplit(".", 1)[1]
        run("nsenter", "--net", "--target", str(self.namespace_holder.pid), "sh", "-c",
            f"ip link add {port} type veth peer name eth0 netns {pid} && "
            f"ip link set {port} master br0 up")
        run("nsenter", "--net", "--target", str(pid), "sh", "-c",
            f"ip addr add {address}/24 dev eth0 && ip link set eth0 up")


class Machine:
    """A system that starts booting when it is constructed. Entering the context waits for the boot."""

    def __init__(self, name):
        self.name = name
        self.directory = tempfile.mkdtemp(prefix="graftd-machine-")
        self.process = subprocess.Popen(
            ["unshare", "--mount", os.path.join(HERE, "boot.sh"), ROOT, self.directory, name],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.pid = None

    def __enter__(self):
        try:
            self.wait_for_boot()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        # Killing init kills every process in the PID namespace, which also releases the mounts.
        if self.pid:
            os.kill(self.pid, 9)
        else:
            self.process.kill()
        self.process.wait()
        run(os.path.join(HERE, "boot.sh"), "--clean", self.directory)

    def wait_for_boot(self):
        deadline = time.monotonic() + BOOT_TIMEOUT_S
        while True:
            self.pid = self.pid or self.find_init_pid()
            # Accept "degraded": some of Debian's units fail here, for example for lack of a device.
            if self.pid and self.sh("systemctl is-system-running || true").strip() in (
                    "running", "degraded"):
                return
            if self.process.poll() is not None:
                text = self.process.stdout.read().decode()
                raise SkipTest(f"systemd cannot run as init here:\n{text}")
            if time.monotonic() > deadline:
                raise Failed(f"{self.name} did not boot:\n" + self.sh("systemctl --failed || true"))
            time.sleep(0.05)

    def find_init_pid(self):
        """Returns the PID of unshare's only child once it runs systemd, otherwise None."""
        found = subprocess.run(["ps", "--ppid", str(self.process.pid), "-o", "pid=,comm="],
                               capture_output=True, text=True, check=False).stdout.split()
        return int(found[0]) if found[1:] == ["systemd"] else None

    def inside(self, *command):
        """Returns the arguments that run `command` on this machine."""
        return ["nsenter", "--target", str(self.pid), "--mount", "--uts", "--ipc", "--net", "--pid",
                "--root", "--wd", "env", "-i", "HOME=/root",
                "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", *command]

    def sh(self, script, timeout=COMMAND_TIMEOUT_S):
        """Runs a bash script as root in /root and returns its output. Raises Failed at the first error."""
        return run(*self.inside("bash", "-ec", "cd\n" + script), timeout=timeout)

    def copy_in(self, file):
        """Copies a file from the host into the machine's /root."""
        with open(file, "rb") as source:
            subprocess.run(self.inside("tee", "/root/" + os.path.basename(file)), stdin=source,
                           stdout=subprocess.DEVNULL, check=True)
