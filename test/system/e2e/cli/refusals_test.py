"""A command does what was typed, or refuses. The cases come from the help, so they cover a new flag too."""

import json
import re
import subprocess

import pytest

from harness import Cluster, clean_environment, graftd, run_client, run_graftd, subcommands
from system.e2e.cli.fake_node import Server, run_against

SET_BY_GRAFTD = {"GRAFTD_KEY", "GRAFTD_LEASE", "GRAFTD_REVISION", "GRAFTD_VIZOR"}
READ_BY_THE_CLIENT = {"endpoints", "timeout", "o", "certs", "token", "token-file"}


def flags_of(*command):
    """Returns {name: whether it takes a value} for the flags in the help of a command."""
    text = run_graftd(*command, "--help").stdout.decode()
    return {name: bool(value) for name, value in re.findall(r"(?m)^  -([a-z0-9-]+)(\[=| \S)?", text)}


@pytest.fixture(name="server")
def fake_server():
    with Server(200, b"{}") as server:
        yield server


@pytest.fixture(name="cluster")
def started_cluster():
    with Cluster(1) as cluster:
        yield cluster.start()


@pytest.mark.parametrize("program", ["client", "chaos", "vizor"])
def test_every_flag_refuses_an_empty_value(program):
    cases = [(command.split(), name) for command in subcommands(program)
             for name, takes_value in flags_of(*command.split()).items() if takes_value]
    assert len(cases) > 20
    for command, name in cases:
        for words in ([f"-{name}="], [f"--{name}", ""])[:1 if name in ("w", "docker") else 2]:
            # The second error makes sure that nothing runs if the first one is missed.
            run = run_graftd(*command, *words, *words)
            assert (run.returncode, f"-{name} has an empty value" in run.stderr.decode()) == (2, True), run


def test_no_flag_of_put_is_stored_as_its_value(server):
    others = ["-json", "--json", "-h", "--", "-if-absnet", "-nx", "--prev-kv", "-IF-ABSENT"]
    for word in [*("-" + name for name in flags_of("client", "put")), *others]:
        run = run_against([server], "put", "k", word, stdin=b"x")
        assert (run.returncode, server.requests) == (2, []), run
        advice = run.stderr.decode().split("operands: ")[1].splitlines()[0]
        run_against([server], *advice.split(), stdin=b"x").check_returncode()
        assert server.requests.pop()[2] == word.encode()


@pytest.mark.parametrize("words", ["put k v \u2013ttl 5s", "put k \u2014if-absent", "lock job echo -json",
                                   "elect job echo -ttl 5s", "watch k echo -prefix", "put a - b -",
                                   "lock job echo a -- b", "put k --timeout=30s", "--password secret login ann",
                                   "snapshot inspect -local file"])
def test_an_ambiguous_command_line_is_refused(server, words):
    assert (run_against([server], *words.split(), stdin=b"x").returncode, server.requests) == (2, [])


def test_the_password_is_not_taken_from_the_value(server):
    run = run_against([server], "--user", "ann", "put", "k", stdin=b"line 1\nline 2\n")
    assert (run.returncode, b"ETCDCTL_PASSWORD" in run.stderr) == (2, True)
    assert "PUT" not in [method for method, _, _ in server.requests]
    run_against([server], "--user", "ann", "put", "k", stdin=b"1\n2\n", environment={"ETCDCTL_PASSWORD": "p"})
    assert server.requests[-1][2] == b"1\n2\n"


def test_the_program_of_lock_gets_the_input_after_the_password(cluster):
    assert cluster.client("--user", "ann", "lock", "job", "--", "cat", stdin=b"secret\nrest").stdout == b"rest"


def test_put_reads_no_file_that_an_operand_names(server):
    for operands in (["k", f"@{__file__}"], ["k", "@@x"], ["a", "1", "b", f"@{__file__}"], ["k", "@x", "--"]):
        run = run_against([server], "put", *operands)
        assert (run.returncode, server.requests) == (2, [])
        assert b"< FILE" in run.stderr and b"put -- KEY" in run.stderr


def test_every_operand_after_the_separator_is_literal(server):
    for value in (f"@{__file__}", "@@x", "-", "--", "\u2013ttl"):
        run_against([server], "put", "--", "k", value, stdin=b"input").check_returncode()
        assert server.requests.pop()[2] == value.encode()
    run_against([server], "put", "--", "a", "-", "EX", "10", stdin=b"input").check_returncode()
    assert json.loads(server.requests.pop()[2]) == {"a": "-", "EX": "10"}


def test_the_client_refuses_the_variable_of_every_flag_that_has_none(server):
    refused = set()
    for command in subcommands("client"):
        names = {*flags_of(*command.split()), "json"}
        for name in names - READ_BY_THE_CLIENT - {"key", "lease", "revision", "vizor"}:
            variable = "GRAFTD_" + name.upper().replace("-", "_")
            run = run_against([server], *command.split()[1:], environment={variable: "1"})
            if b"missing command" not in run.stderr:
                assert (run.returncode, f"{variable} is set" in run.stderr.decode()) == (2, True), run
                refused.add(variable)
    assert server.requests == [] and {"GRAFTD_TTL", "GRAFTD_IF_ABSENT", "GRAFTD_DELETED", "GRAFTD_USER"} < refused


def test_the_client_accepts_the_variables_that_cannot_mislead(server):
    harmless = {**dict.fromkeys(SET_BY_GRAFTD, "1"), "GRAFTD_DELETED": "1", "GRAFTD_IF_ABSENT": "", "GRAFTD_TTL": "9s"}
    run_against([server], "put", "-ttl", "5s", "k", "v", environment=harmless).check_returncode()
    assert server.requests[0][1].startswith("/v1/kv/k?ttl=5s&")


@pytest.mark.parametrize("number", [12, 1234567890123456, 0x1234567890123456, 2**63 - 1])
def test_a_printed_lease_id_works_or_gets_the_one_that_does(cluster, number):
    assert cluster.nodes[0].request("POST", f"/v1/leases?ttl=1h&id={number}").status < 300
    hexadecimal = cluster.client("lease", "list").stdout.split()[4].decode()
    decimal = json.loads(cluster.client("lease", "list", "-json").stdout)["leases"][0]["lease"]
    for command in ("put k v -lease", "lease show", "lease renew", "lease revoke"):
        run = cluster.client(*command.split(), str(decimal))
        assert (run.returncode, f"write {hexadecimal}," in run.stderr.decode()) == (2, True), run
        cluster.client(*command.split(), hexadecimal).check_returncode()


@pytest.mark.parametrize("redirection, cause", [(">/dev/full", "No space left"), (">&-", "Bad file descriptor")])
def test_a_command_fails_if_its_output_is_lost(cluster, redirection, cause):
    run_client("-endpoints", cluster.endpoints(), "put", "large", stdin=b"x" * 100_000).check_returncode()
    environment = {**clean_environment(), "GRAFTD_ENDPOINTS": cluster.endpoints()}
    for command in ("client get large", "client ls", "client put k v", "client lease grant 1m", "client status -w=10ms",
                    "client watch -since 1 large", "chaos status -on cluster", "version", "etcd --version", "--help"):
        run = subprocess.run(["sh", "-c", f'exec "$0" {command} {redirection}', graftd()], stderr=subprocess.PIPE,
                             text=True, timeout=20, env=environment)
        assert (run.returncode, f"could not be written: {cause}" in run.stderr) == (1, True), (command, run.stderr)
