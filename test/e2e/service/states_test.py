"""Tests that the tables of service states are complete, and one row. compat/service_test.py runs all rows."""

import re
import subprocess

import pytest

from e2e.service.situations import Scene
from e2e.service.surfaces import check_surfaces
from e2e.service.table import TABLE, declared_states
from harness import REPOSITORY, etcdctl_command, etcdctl_output, run_client, wait_until
from remedies.deployment import DROP_IN, Deployment


@pytest.mark.without_graftd
def test_every_service_state_has_a_row():
    assert list(TABLE) == declared_states()


@pytest.mark.without_graftd
def test_the_architecture_page_has_every_service_state():
    page = (REPOSITORY / "docs/internals/architecture.md").read_text(encoding="utf-8")
    table, = (block for block in page.split("\n\n") if re.search(r"(?m)^\|[^|]*`serving`", block))
    first_column = "".join(re.findall(r"(?m)^\|([^|]*)", table))
    assert sorted(re.findall(r"`([a-z_]+)`", first_column)) == sorted(declared_states())


def test_etcdctl_avoids_an_excluded_member_whose_probes_say_why():
    row = TABLE["excluded"]
    with Scene() as scene:
        list(row.situation(scene))
        scene.wait_state("excluded")
        for _ in range(15):
            etcdctl_output(scene.cluster.endpoints(), "put", "key", "value")
        check_surfaces(scene.victim, "excluded", row)


def test_status_advises_on_an_excluded_member_that_does_not_know_its_login():
    with Scene() as scene:
        steps = TABLE["excluded"].situation(scene)
        next(steps)
        etcdctl_output(scene.cluster.endpoints(), "user", "add", "root:password")
        etcdctl_output(scene.cluster.endpoints(), "auth", "enable")
        login = "--user", "root:password"
        token = scene.victim.request("POST", "/v1/login", '{"user":"root","password":"password"}').json()["token"]
        scene.victim.request("POST", "/chaos/damage", "v/small", headers={"Authorization": "Bearer " + token})
        scene.wait_state("excluded")
        output = run_client("-endpoints", scene.cluster.endpoints(), *login, "status").stdout.decode()
        assert "critical [data-corrupt]" in output and "restart the member" in output, output


def test_watches_with_a_password_survive_a_crash_of_the_leader(request, tmp_path):
    with Deployment(DROP_IN) as cluster:
        members = cluster.form()
        leader, = (member for member in members if member.status()["role"] == "leader")
        leader.enable_auth()
        outputs = [tmp_path / str(number) for number in range(12)]
        for path in outputs:
            with path.open("w") as output:
                command = etcdctl_command(cluster.endpoints(), "--dial-timeout=20s", "--user", ":".join(cluster.login),
                                          "watch", "--rev=1", "watched")
                watcher = subprocess.Popen(command, stdout=output, stderr=output)
            request.addfinalizer(watcher.wait)
            request.addfinalizer(watcher.kill)
        leader.put(b"watched", b"first value")
        wait_until("the first event", lambda: all("first value" in path.read_text() for path in outputs))
        leader.kill()
        survivor = cluster.others(leader)[0]
        survivor.header()
        survivor.put(b"watched", b"second value")
        wait_until("the second event", lambda: all("second value" in path.read_text() for path in outputs))
