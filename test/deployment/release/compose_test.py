"""Runs container/compose.yaml. Needs root and docker-compose."""

import functools
import re
import shutil

import pytest

from deployment.docker.daemon import Failed
from deployment.release.common import BASE_IMAGE, fresh_docker
from harness import REPOSITORY, graftd, wait_until

LOG_PILOT_IMAGE = "registry.cn-hangzhou.aliyuncs.com/acs/log-pilot:0.9.5-filebeat"


@pytest.fixture(scope="module")
def daemon():
    if not shutil.which("docker-compose"):
        pytest.skip("docker-compose is missing; scripts/install-deps.sh machines installs it")
    with fresh_docker() as started:
        started.script("base-image.sh", BASE_IMAGE)
        started.script("build.sh", "--only-ours", "--base", BASE_IMAGE, "--binary", graftd())
        yield started


@pytest.fixture
def compose(daemon, tmp_path):
    # Debian 12 has version 1 of Compose, which takes the project's name only as a flag.
    text = (REPOSITORY / "container/compose.yaml").read_text()
    (tmp_path / "compose.yaml").write_text(re.sub(r"(?m)^name: .*", "", text))
    run = functools.partial(daemon.run, "docker-compose", "-p", "graftd", "-f", tmp_path / "compose.yaml")
    yield run
    run("down", "--volumes", "--timeout=1")


@pytest.mark.parametrize("node", ["node0", "node2"])
def test_a_node_that_has_lost_its_volume_waits_for_the_others(daemon, compose, node):
    def client(*arguments):
        return daemon.docker("exec", node, "graftd", "client", *arguments).strip()

    compose("up", "-d")
    compose("exec", "-T", "client", "graftd", "client", "put", "user", "kj")
    wait_until("three voters", lambda: len(re.findall(r"\bvoter\b", client("members"))) == 3)
    compose("down")
    daemon.docker("volume", "rm", f"graftd_{node}")
    compose("up", "-d", node)
    with pytest.raises(Failed, match=r"other: 3\n"):
        client("-timeout=5s", "put", "-if-absent", "user", "other")
    compose("up", "-d")
    assert client("-timeout=30s", "get", "user") == "kj"


def test_the_daemon_accepts_the_api_version_of_log_pilot(daemon, compose):
    """The stand-in for log-pilot makes the first request of the real one."""
    daemon.docker("tag", "chaos", LOG_PILOT_IMAGE)
    request = "curl -fsS --unix-socket /var/run/docker.sock http://localhost/v$DOCKER_API_VERSION/containers/json"
    assert "log-pilot" in compose("run", "--rm", "-T", "--no-deps", "log-pilot", "sh", "-c", request)
