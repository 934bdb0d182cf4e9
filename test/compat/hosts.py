"""Simulates several hosts on one machine with Linux namespaces, for the tests of kubeadm and Helm.

with-tools.sh runs pytest in its own network, mount and PID namespaces, so that no process, mount or
interface outlives it. Each Host has an address on the test's bridge, a host name, and private copies of
/etc and /var/lib. Command lines from manifests therefore run without changing a path.
"""

import contextlib
import itertools
import os
import pathlib
import subprocess
import tempfile

import pytest

from harness import graftd, require_program

try:
    import yaml
except ImportError:
    yaml = None  # The tests can still be collected, and isolate() skips them.

GATEWAY = "10.77.0.1"


def run(*command, stdin="", cwd=None, status=0):
    """Runs `command` and returns its standard output. Raises AssertionError if it exits with another `status`."""
    result = subprocess.run(command, input=stdin, cwd=cwd, capture_output=True, text=True, timeout=300, check=False)
    assert result.returncode == status, f"{command} exited with {result.returncode}:\n{result.stdout}{result.stderr}"
    return result.stdout


def print_logs(directory):
    for log in sorted(directory.glob("**/*.log"), key=os.path.getmtime)[-8:]:
        print(f"--- {log.relative_to(directory)} ---\n{log.read_text(errors='replace')[-2000:]}")


@contextlib.contextmanager
def isolate(suite, tools):
    """Creates the bridge, and yields a temporary directory.

    Puts graftd on PATH, also under the name etcd. Prints the hosts' logs if the test fails. Skips the test if one of
    `tools` is missing, or if pytest does not have its own namespaces.
    """
    for tool in (*tools, "unshare", "nsenter", "ip", "curl"):
        require_program(tool)
    if yaml is None:
        pytest.skip("needs python3-yaml")
    if not os.environ.get("TEST_HAS_OWN_NAMESPACES"):
        pytest.skip("needs root, and must be started by test/compat/with-tools.sh")
    run("sh", "-ec", f"ip link set lo up; ip link add br0 address 02:00:00:00:00:01 type bridge; "
        f"ip addr add {GATEWAY}/24 dev br0; ip link set br0 up")
    directory = pathlib.Path(tempfile.mkdtemp(prefix=f"graftd-{suite}-"))
    run("mount", "-t", "tmpfs", "-o", "mode=755", suite, directory)
    try:
        # Users other than root may be unable to read the build directory.
        run("install", "-D", graftd(), directory / "bin/graftd")
        (directory / "bin/etcd").symlink_to("graftd")
        os.environ["PATH"] = f"{directory}/bin:{os.environ['PATH']}"
        os.environ["no_proxy"] = os.environ["NO_PROXY"] = "*"
        yield directory
    except Exception:
        print_logs(directory)
        raise
    finally:
        run("umount", "--lazy", directory)
        directory.rmdir()


class Host:
    """A set of namespaces with a new IP address, which exists until the test ends."""

    numbers = itertools.count(2)

    def __init__(self, parent_directory, name):
        number = next(self.numbers)
        self.name = name
        self.address = f"10.77.0.{number}"
        self.directory = parent_directory / f"{name}@{self.address}"
        self.holder = subprocess.Popen(["unshare", "--net", "--mount", "--uts", "sh", "-c",
                                        "echo ready && exec sleep infinity"], stdout=subprocess.PIPE)
        assert self.holder.stdout.readline() == b"ready\n"
        run("sh", "-ec", f"ip link add v{number} type veth peer name eth0 netns {self.holder.pid}; "
            f"ip link set v{number} master br0 up")
        self.run("sh", "-ec", f"""
            hostname {name}
            ip link set lo up
            ip addr add {self.address}/24 dev eth0
            ip link set eth0 up
            ip route add default via {GATEWAY}
            for path in /etc /var/lib; do
              layer={self.directory}$path
              mkdir -p $layer/upper $layer/scratch
              mount -t overlay overlay -o lowerdir=$path,upperdir=$layer/upper,workdir=$layer/scratch $path
            done
            rm -f /etc/resolv.conf""")

    def inside(self, *command):
        """Returns the arguments that run `command` on this host."""
        return ["nsenter", "--target", str(self.holder.pid), "--net", "--mount", "--uts", *command]

    def run(self, *command):
        return run(*self.inside(*command))

    def start(self, log_name, *command):
        """Starts `command` in the background and returns its Popen."""
        with open(self.directory / f"{log_name}.log", "ab") as log:
            return subprocess.Popen(self.inside(*command), stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def path(self, path):
        """Returns the path by which the test reaches an absolute path of this host."""
        return pathlib.Path(f"/proc/{self.holder.pid}/root{path}")

    def mount(self, source, target):
        """Mounts the test's directory `source` at `target`, which must be below /etc or /var/lib."""
        source.mkdir(parents=True, exist_ok=True)
        self.run("mount", "--bind", "--mkdir", source, target)

    def probe(self, container, kind):
        """Returns whether the HTTP probe `kind` of a Kubernetes container succeeds on this host."""
        request = container[kind]["httpGet"]
        ports = {port["name"]: port["containerPort"] for port in container["ports"]}
        url = (f"{request['scheme']}://{request.get('host', self.address)}:"
               f"{ports.get(request['port'], request['port'])}{request['path']}")
        # Like the kubelet, this request neither presents nor verifies a certificate.
        return subprocess.run(self.inside("curl", "-fsk", "-m", str(container[kind]["timeoutSeconds"]), url),
                              capture_output=True, check=False).returncode == 0

    def passes_probes(self, container):
        return all(self.probe(container, kind) for kind in container if kind.endswith("Probe"))
