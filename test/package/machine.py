"""Machines with Debian 12 and systemd in namespaces of their own, on one network; gone when left."""

import os
import shutil
import subprocess
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
REPOSITORY = os.path.dirname(os.path.dirname(HERE))
ROOT = os.path.join(REPOSITORY, "build", "debian-root")
NEEDED = ("debootstrap", "unshare", "nsenter", "ip", "setpriv")
BOOT_S = 60
COMMAND_S = 120


class Failed(Exception):
    pass


class Impossible(Exception):
    """This machine lacks a privilege, a tool or a part of its kernel; nobody's fault."""


def run(*command, timeout=COMMAND_S):
    """Its output, errors among it."""
    try:
        result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                text=True, stdin=subprocess.DEVNULL, timeout=timeout, check=False)
    except subprocess.TimeoutExpired as error:
        told = (error.stdout or b"").decode(errors="replace")
        raise Failed(f"{' '.join(command)}: still runs after {timeout} s\n{told}") from error
    if result.returncode != 0:
        raise Failed(f"{' '.join(command)}: {result.returncode}\n{result.stdout}")
    return result.stdout


def make_root():
    """A fresh Debian 12 with systemd and little else, once; the machines write beside it."""
    if os.geteuid() != 0:
        raise Impossible("machines need root")
    missing = [tool for tool in NEEDED if not shutil.which(tool)]
    if missing:
        raise Impossible(f"{', '.join(missing)} missing; scripts/install-deps.sh machines installs it")
    if os.path.isdir(ROOT):
        return
    new = ROOT + ".new"
    shutil.rmtree(new, ignore_errors=True)
    os.makedirs(new)
    try:
        run(os.path.join(REPOSITORY, "scripts", "debootstrap.sh"), new, "systemd-sysv", timeout=900)
    except Failed as error:
        raise Impossible(f"no root could be made:\n{error}") from error
    os.rename(new, ROOT)


class Network:
    """A bridge in a network namespace of its own, so that nothing of this machine is touched."""

    def __enter__(self):
        self.holder = subprocess.Popen(
            ["unshare", "--net", "sh", "-c", "ip link add br0 type bridge && ip link set br0 up && "
             "echo ready && exec sleep infinity"], stdout=subprocess.PIPE, stdin=subprocess.DEVNULL)
        if self.holder.stdout.readline() != b"ready\n":
            self.__exit__()
            raise Impossible("no network namespace with a bridge can be made here")
        return self

    def __exit__(self, *_):
        self.holder.kill()
        self.holder.wait()

    def connect(self, pid, address):
        """eth0 for the machine whose first process that is."""
        port = "v" + address.rsplit(".", 1)[1]
        run("nsenter", "--net", "--target", str(self.holder.pid), "sh", "-c",
            f"ip link add {port} type veth peer name eth0 netns {pid} && "
            f"ip link set {port} master br0 up")
        run("nsenter", "--net", "--target", str(pid), "sh", "-c",
            f"ip addr add {address}/24 dev eth0 && ip link set eth0 up")


class Machine:
    """Boots at once; `sh` is a shell on it."""

    def __init__(self, name):
        self.name = name
        self.directory = tempfile.mkdtemp(prefix="graftd-machine-")
        self.process = subprocess.Popen(
            ["unshare", "--mount", os.path.join(HERE, "boot.sh"), ROOT, self.directory, name],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.pid = None

    def __enter__(self):
        try:
            self.await_boot()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        # With the first process of a namespace all others end, and with them its mounts.
        if self.pid:
            os.kill(self.pid, 9)
        else:
            self.process.kill()
        self.process.wait()
        run(os.path.join(HERE, "boot.sh"), "--clean", self.directory)

    def await_boot(self):
        end = time.monotonic() + BOOT_S
        while True:
            self.pid = self.pid or self.find_first_process()
            # "degraded": a unit of Debian's found no device, or the like.
            if self.pid and self.sh("systemctl is-system-running || true").strip() in (
                    "running", "degraded"):
                return
            if self.process.poll() is not None:
                text = self.process.stdout.read().decode()
                raise Impossible(f"systemd does not start here as the first process:\n{text}")
            if time.monotonic() > end:
                raise Failed(f"{self.name} did not boot:\n" + self.sh("systemctl --failed || true"))
            time.sleep(0.05)

    def find_first_process(self):
        """unshare's only child, once it has become systemd."""
        found = subprocess.run(["ps", "--ppid", str(self.process.pid), "-o", "pid=,comm="],
                               capture_output=True, text=True, check=False).stdout.split()
        return int(found[0]) if found[1:] == ["systemd"] else None

    def inside(self, *command):
        return ["nsenter", "--target", str(self.pid), "--mount", "--uts", "--ipc", "--net", "--pid",
                "--root", "--wd", "env", "-i", "HOME=/root",
                "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", *command]

    def sh(self, script, timeout=COMMAND_S):
        """As typed by root in /root, one line after the other; ends where one fails."""
        return run(*self.inside("bash", "-ec", "cd\n" + script), timeout=timeout)

    def bring(self, file):
        """Copies a file of this machine into /root."""
        with open(file, "rb") as source:
            subprocess.run(self.inside("tee", "/root/" + os.path.basename(file)), stdin=source,
                           stdout=subprocess.DEVNULL, check=True)
