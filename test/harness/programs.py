"""Finds the programs that the tests use, and runs those that finish by themselves."""

import glob
import os
import pathlib
import re
import shutil
import subprocess
import unittest

REPOSITORY = pathlib.Path(__file__).resolve().parents[2]


def graftd():
    """Returns the path of the binary under test."""
    return os.path.abspath(os.environ.get("GRAFTD") or REPOSITORY / "build/release/graftd")


def built_program(name):
    """Returns the path of a test program, such as graftd_sim, which is built beside the binary under test."""
    return os.path.join(os.path.dirname(graftd()), name)


def simulate(path, seed, seconds=10):
    """Simulates a cluster under faults, writes its events to `path` and returns them as text."""
    subprocess.run([built_program("graftd_sim"), "--seed", str(seed), "--seconds", str(seconds), "--stream",
                    "--event-faults", "none", "--events", path], stdout=subprocess.DEVNULL, check=True)
    with open(path, encoding="utf-8") as file:
        return file.read()


def clean_environment():
    """Returns a copy of the environment without the variables that configure graftd, except its threads."""
    kept = {}
    for name, value in os.environ.items():
        if name == "GRAFTD_HTTP_THREADS" or not name.startswith(("GRAFTD_", "ETCD_")) and name not in (
                "ELECTION_TIMEOUT", "HEARTBEAT_TIMEOUT", "COMMIT_TIMEOUT", "SNAPSHOT_INTERVAL",
                "SNAPSHOT_THRESHOLD", "TRAILING_LOGS"):
            kept[name] = value
    return kept


def run_graftd(*arguments, environment=None, timeout=30, user=None):
    """Runs graftd to completion and returns the CompletedProcess, with output as bytes."""
    return subprocess.run([graftd(), *arguments], stdin=subprocess.DEVNULL, capture_output=True,
                          timeout=timeout, user=user,
                          env={**clean_environment(), **(environment or {})})


def run_client(*arguments, stdin=b"", environment=None):
    """Runs `graftd client` to completion and returns the CompletedProcess, with output as bytes."""
    return subprocess.run([graftd(), "client", *arguments], input=stdin, capture_output=True,
                          timeout=30, env={**clean_environment(), **(environment or {})})


def is_sanitized():
    """Returns True if the binary under test lacks jemalloc, as one with a sanitizer or from conda's packages does."""
    if not os.path.exists(graftd()):  # Tests are also collected before the build.
        return False
    return b"jemalloc" not in run_graftd("version").stdout


def start_graftd(*arguments):
    """Starts graftd with piped stdout and stderr and returns the Popen. The caller must stop it."""
    return subprocess.Popen([graftd(), *arguments], stdin=subprocess.DEVNULL,
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                            env=clean_environment())


def chaos(node, *arguments):
    """Runs `graftd chaos` with `node` as the target and returns the CompletedProcess."""
    return run_graftd("chaos", *arguments, "-on", f"127.0.0.1:{node.http_port}",
                      *node.cluster.credentials())


def fake_time(offset):
    """Returns the prefix of a shell command whose clock is shifted by `offset`.

    The program faketime fails if a killed user of its library had the same process ID.
    """
    return f"LD_PRELOAD=$(echo /usr/lib/*/faketime/libfaketime.so.1) FAKETIME={offset}"


def frozen_clock(moment):
    """Returns the variables that stop a program's wall clock at `moment`, such as "2030-01-01 00:00:00" in UTC."""
    require_program("faketime")
    return {"LD_PRELOAD": glob.glob("/usr/lib/*/faketime/libfaketime.so.1")[0], "FAKETIME": moment, "TZ": "UTC",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1"}


def require_program(name):
    """Returns the path of the program `name`, or skips the test if it is not installed."""
    path = shutil.which(name)
    if path is None:
        raise unittest.SkipTest(f"needs {name}")
    return os.path.abspath(path)


def real_etcd():
    """Returns the path of the etcd that the variable ETCD names (default: `etcd`), or skips the test."""
    return require_program(os.environ.get("ETCD", "etcd"))


def real_etcdutl(*arguments):
    """Runs the etcdutl of real_etcd() and returns the CompletedProcess, with output as text.

    The variable ETCDUTL can name the program. In etcd 3.4, etcdctl has these commands.
    """
    program = os.environ.get("ETCDUTL") or shutil.which("etcdutl", path=os.path.dirname(real_etcd())) or "etcdctl"
    return subprocess.run([require_program(program), *arguments], capture_output=True, text=True, timeout=60,
                          env={"ETCDCTL_API": "3"}, check=False)


def etcdctl_command(endpoints, *arguments):
    """Returns the command line of etcdctl, which inherits only PATH. Skips the test if it is not installed."""
    return ["env", "-i", f"PATH={os.environ['PATH']}", "ETCDCTL_API=3", require_program("etcdctl"),
            f"--endpoints={endpoints}", *arguments]


def etcdctl(endpoints, *arguments, stdin=""):
    """Runs etcdctl to completion and returns the CompletedProcess, with output as text."""
    return subprocess.run(etcdctl_command(endpoints, *arguments), input=stdin, capture_output=True, text=True,
                          timeout=30, check=False)


def etcdctl_output(endpoints, *arguments, stdin=""):
    """Runs etcdctl, asserts that it succeeds, and returns its output."""
    result = etcdctl(endpoints, *arguments, stdin=stdin)
    assert result.returncode == 0, f"etcdctl {' '.join(arguments)}: {result.stderr}"
    return result.stdout


def etcdctl_credentials(directory):
    """Returns the flags of etcdctl that are equivalent to `-certs directory`."""
    return [f"--cacert={directory}/ca.crt", f"--cert={directory}/tls.crt", f"--key={directory}/tls.key"]


def subcommands(*path):
    """Yields each command below `path` that the help lists, such as "client lease grant"."""
    text = run_graftd(*path, "--help").stdout.decode()
    listing = "".join(re.findall(r"(?m)^(?:Commands|Other commands):\n((?:.+\n)+)", text))
    for name in re.findall(r"(?m)^  ([a-z-]+)", listing):
        yield " ".join((*path, name))
        if name != "help":
            yield from subcommands(*path, name)
