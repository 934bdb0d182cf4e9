"""Tests which socket scripts/run.sh mounts, with a stand-in for docker. test/deployment/docker uses a real one."""

import os
import re
import subprocess

import pytest

from harness import REPOSITORY

pytestmark = pytest.mark.without_graftd

DOCKER = """#!/bin/sh
case $1 in
  info) echo "[name=seccomp,profile=default $SECURITY]" ;;
  context) echo "$CONTEXT" ;;
  container) exit 1 ;;
  run) echo "$@" >>"$0.log" ;;
esac
"""
USUAL = "/var/run/docker.sock"
OF_USER = "/run/user/1000/docker.sock"


def run_script(directory, *options, **environment):
    """Returns the result of the script, and the arguments of each `docker run`."""
    (directory / "docker").write_text(DOCKER)
    (directory / "docker").chmod(0o700)
    (directory / "docker.log").touch()
    result = subprocess.run([REPOSITORY / "scripts/run.sh", *options], capture_output=True, text=True, timeout=30,
                            env={"PATH": f"{directory}:{os.environ['PATH']}", **environment}, check=False)
    return result, (directory / "docker.log").read_text()


@pytest.mark.parametrize("options", [[], ["--logstash"]], ids=str)
@pytest.mark.parametrize("environment, socket", [
    ({"CONTEXT": f"unix://{USUAL}"}, USUAL),
    ({"CONTEXT": "unix:///Users/me/.docker/run/docker.sock"}, USUAL),  # Docker Desktop
    ({"DOCKER_HOST": "ssh://server"}, USUAL),
    ({"SECURITY": "name=rootless", "CONTEXT": f"unix://{OF_USER}"}, OF_USER),
    ({"SECURITY": "name=rootless", "CONTEXT": f"unix://{USUAL}", "DOCKER_HOST": f"unix://{OF_USER}"}, OF_USER),
], ids=str)
def test_the_socket_of_the_daemon_is_mounted(tmp_path, options, environment, socket):
    result, started = run_script(tmp_path, *options, **environment)
    assert result.returncode == 0, result
    assert re.findall(rf"source=(\S+),target={USUAL}", started) == [socket], started


def test_a_remote_rootless_daemon_is_refused_with_the_usual_socket(tmp_path):
    result, started = run_script(tmp_path, SECURITY="name=rootless", DOCKER_HOST="ssh://server")
    assert result.returncode == 1 and not started, result
    advice = re.search(r"DOCKER_HOST=(\S+)", result.stderr)[1].replace("$XDG_RUNTIME_DIR", "/run/user/1000")
    assert f"source={OF_USER}," in run_script(tmp_path, SECURITY="name=rootless", DOCKER_HOST=advice)[1]
