"""Runs graftd inside each command that starts a program."""

import subprocess

import pytest

from harness import Cluster, Ports, clean_environment, graftd, run_graftd

# `watch` runs its program for the change of "trigger", whose revision is older than that of "color".
LAUNCHERS = {
    "lock": "client lock job",
    "elect": "client elect job",
    "watch": "client watch -since 1 trigger",
    "demo": "demo -nodes 1",
}


@pytest.fixture(name="cluster")
def started_cluster():
    with Cluster(1) as cluster:
        cluster.start()
        for key, value in (("color", "old"), ("trigger", "x"), ("color", "new")):
            cluster.client("put", key, value).check_returncode()
        yield cluster


def run_inside(launcher, cluster, script, **options):
    """Runs the shell `script` once under `launcher`, and returns the lines of its output."""
    environment = {**clean_environment(), "GRAFTD_ENDPOINTS": cluster.endpoints(), "GRAFTD": graftd(),
                   "TMPDIR": cluster.directory}
    command = [graftd(), *LAUNCHERS[launcher].split(), "--", "bash", "-c", f"(set -e; {script}) 2>&1; echo exit=$?"]
    lines = []
    with subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                          **options) as process:
        for line in process.stdout:
            lines.append(line.strip())
            if line.startswith("exit="):
                break
        if launcher == "watch":
            process.terminate()
    assert lines[-1] == "exit=0", lines
    return lines[:-1]


@pytest.mark.parametrize("launcher", ["lock", "elect", "watch"])
def test_the_client_reads_the_present_and_writes_without_a_lease(launcher, cluster):
    assert run_inside(launcher, cluster, "$GRAFTD client get color; $GRAFTD client put counter 42") == ["new", "OK"]
    assert "lease" not in cluster.nodes[0].request("GET", "/v1/kv/counter?json").json()
    assert cluster.client("get", "counter").stdout == b"42\n"


@pytest.mark.parametrize("launcher", LAUNCHERS)
def test_every_command_runs_inside(launcher, cluster):
    client, peer = Ports.allocate(), Ports.allocate()
    run_inside(launcher, cluster, f"""
        cd $TMPDIR
        $GRAFTD client lock inner -- $GRAFTD client put inner x
        $GRAFTD client snapshot save store.backup
        $GRAFTD export store.backup copy.backup
        $GRAFTD restore -id restored copy.backup restored
        $GRAFTD node check -id a -haddr :{client} -raddr :{peer} a
        $GRAFTD etcd --version
        $GRAFTD chaos status -on cluster
        $GRAFTD cert new certs a
        $GRAFTD vizor check /dev/null || test $? != 2
        $GRAFTD archive status . || test $? != 2
        $GRAFTD demo -nodes 1 -- $GRAFTD client put a b""")


@pytest.mark.parametrize("launcher", LAUNCHERS)
def test_the_program_inherits_the_descriptors_of_the_caller_and_no_others(launcher, cluster):
    with open(f"{cluster.directory}/report", "w", encoding="ascii") as report:
        listing = run_inside(launcher, cluster, "ls -l /proc/$$/fd", pass_fds=[report.fileno()])
        links = dict(line.split(None, 8)[8].split(" -> ") for line in listing[1:])
        assert {fd: path for fd, path in links.items() if int(fd) > 2} == {str(report.fileno()): report.name}


def test_no_variable_changes_what_a_subcommand_of_the_client_does(cluster):
    variables = {"GRAFTD_PREFIX": "1", "GRAFTD_YES": "1", "GRAFTD_ENDPOINTS": cluster.endpoints()}
    assert run_graftd("client", "del", "col", environment=variables).returncode == 2
    assert cluster.client("get", "color").stdout == b"new\n"
