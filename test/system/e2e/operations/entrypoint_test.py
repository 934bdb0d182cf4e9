"""Tests which servers container/entrypoint.sh starts, with a stand-in for graftd and without a container."""

import os
import re
import subprocess

import pytest

from harness import REPOSITORY

pytestmark = pytest.mark.without_graftd

# Each line begins with the image's own arguments.
NODES = ["node", "node -id a /data/a", "node /data/a -id a", "node a -id a", "node -id check /data/a",
         "node graftd node -id a a", "node {tools}/graftd node a", "client graftd node a", "etcd graftd node a"]
VIZORS = ["vizor serve", "vizor serve -docker", "vizor serve serve", "vizor serve replay a", "vizor serve -store check",
          "vizor serve graftd vizor", "node graftd vizor serve", "demo {tools}/graftd vizor replay a"]
RAFTNODE = "node /raftnode -id a /root/a"
OTHERS = ["node check -id a a", "node graftd node check a", "node --help", "node -h", "node --help-all", "node help",
          "node --version", "node graftd version", "node graftd", "node graftd client get a", "node sh -c graftd",
          "node /bin/sh -c graftd", "node etcd --name a", "vizor serve check a", "vizor serve token a b view",
          "vizor serve lessons", "vizor serve --help", "vizor serve version", "client graftd vizor check a",
          "vizor serve -json check a", "client get node", "chaos kill node", "etcd", "etcd etcd --name a", "demo",
          "demo -- graftd node a"]

# A setting is words: NAME=VALUE is a variable, and the others are flags. Bytes are a configuration file.
SUFFICIENT = ["-insecure", "--insecure", "-insecure=true", "--insecure=1", "-insecure=Yes", "-insecure -chaos",
              "GRAFTD_INSECURE=on", "GRAFTD_INSECURE=TRUE", "GRAFTD_INSECURE=false -insecure",
              "-certs c", "--certs c", "-certs=c", "--certs=c", "GRAFTD_CERTS=c", "-certs c -insecure=false"]
SUFFICIENT_FOR_NODES = [
    "-cert-file c -key-file k", "GRAFTD_PEER_CERT_FILE=c", "-auto-tls", "--peer-auto-tls", b"insecure = true",
    b"id = a\n\t--insecure=on # trusted\n", b'insecure = "true"', b"\xef\xbb\xbfinsecure = 'True'\r\n",
    b"certs = /c", b"# caf\xe9\r\ncerts = 'c' # caf\xe9\r\n", b"\xef\xbb\xbfcerts=c\r\n", b"cert-file = c"]
INSUFFICIENT = ["", "-insecure=false", "--insecure=0", "-insecure=OFF", "GRAFTD_INSECURE=no", "GRAFTD_INSECURE=",
                "GRAFTD_INSECURE=true -insecure=false", "GRAFTD_CERTS=", "-certs=", "GRAFTD_CERTS=c -certs=",
                "-- -insecure", "-host insecure", "-auto-tls=false", "-tls-min-version TLS1.3",
                "-cacert ca -cert c -key k", b"", b"# insecure = true\n#certs = c\n", b"insecure = false\r\n",
                b"certs = # none", b'certs = ""']


@pytest.fixture
def start(tmp_path):
    """Returns a function that runs the entrypoint. The stand-in prints GRAFTD_INSECURE."""
    report = 'echo "insecure=${GRAFTD_INSECURE-}"'
    for name, text in (("graftd", report), ("etcd", report), ("id", "echo 10001"), ("getent", "exit 2"),
                       ("hostname", "echo box")):
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o700)

    def run(line, setting="", stdin=""):
        if isinstance(setting, bytes):
            (tmp_path / "node.conf").write_bytes(setting)
            setting = "-config node.conf"
        variables = dict(word.split("=") for word in setting.split() if word.startswith("GRAFTD_"))
        flags = [word for word in setting.split() if not word.startswith("GRAFTD_")]
        return subprocess.run(
            ["sh", REPOSITORY / "container/entrypoint.sh", *line.format(tools=tmp_path).split(), *flags],
            env={"PATH": f"{tmp_path}:{os.environ['PATH']}", "LANG": "C.UTF-8", **variables}, cwd=tmp_path,
            input=stdin, capture_output=True, text=True, timeout=30, check=False)
    return run


def is_refused(result):
    return (result.returncode, result.stdout) == (2, "") and re.search("add -certs .* add -insecure", result.stderr)


def runs_unchanged(result, setting=""):
    given = re.search(r"GRAFTD_INSECURE=(\S*)", str(setting))
    return (result.returncode, result.stdout, result.stderr) == (0, f"insecure={given[1] if given else ''}\n", "")


def tls_flags():
    """Returns the TLS flags of `graftd node`, from the reference that the program generates."""
    reference = (REPOSITORY / "docs/reference/flags.md").read_text().split("## graftd node\n")[1].split("\n#")[0]
    sections = [section for section in reference.split("\n**") if "TLS" in section.partition("\n")[0]]
    assert len(sections) == 2, sections
    return ["client-cert-auth", *re.findall(r"(?m)^\* `-([a-z-]+)", "".join(sections))]


@pytest.mark.parametrize("line", NODES + VIZORS)
def test_every_way_to_start_a_server_needs_tls_or_insecure(start, line):
    assert is_refused(start(line))
    for advice in ("-insecure", "-certs DIR"):
        assert runs_unchanged(start(line, advice)), advice


@pytest.mark.parametrize("line", OTHERS)
def test_other_commands_need_neither(start, line):
    assert runs_unchanged(start(line))


def test_every_spelling_of_tls_and_insecure_starts_a_server(start):
    for setting in SUFFICIENT + SUFFICIENT_FOR_NODES:
        for line in ("node -id a a", RAFTNODE):
            assert runs_unchanged(start(line, setting), setting), (line, setting)
    for setting in SUFFICIENT:
        assert runs_unchanged(start("vizor serve", setting), setting), setting


def test_a_setting_that_enables_neither_is_refused(start):
    for setting in INSUFFICIENT:
        for line in ("node -id a a", "vizor serve"):
            assert is_refused(start(line, setting)), (line, setting)


def test_vizor_does_not_read_the_settings_of_a_node(start, tmp_path):
    (tmp_path / "a.conf").write_text("insecure = true")
    for setting in ("GRAFTD_CONFIG=a.conf", "GRAFTD_CERT_FILE=c"):
        assert runs_unchanged(start("node a", setting)), setting
        assert is_refused(start("vizor serve", setting)), setting


def test_a_flag_or_a_variable_overrides_the_file(start, tmp_path):
    (tmp_path / "a.conf").write_text("insecure = true")
    for setting in ("-insecure=false", "GRAFTD_INSECURE=false"):
        assert is_refused(start("node -config=a.conf a", setting)), setting
    assert runs_unchanged(start("node -config=a.conf a", "GRAFTD_INSECURE="))


def test_raftnode_implies_insecure_and_says_so(start):
    for setting in ("", "-join node0:11000", "GRAFTD_INSECURE=", b"# certs = c\nid = certs"):
        result = start(RAFTNODE, setting)
        assert result.stdout == "insecure=true\n" and "runs with -insecure" in result.stderr, setting
    assert is_refused(start(RAFTNODE, "-insecure=false"))


@pytest.mark.parametrize("flag", tls_flags())
def test_raftnode_does_not_imply_insecure_beside_a_tls_setting(start, flag):
    variable = "GRAFTD_" + flag.upper().replace("-", "_")
    for setting in (f"-{flag}", f"--{flag}=1", f"{variable}=1", f"\ufeff{flag} = '1'\r\n".encode()):
        result = start(RAFTNODE, setting)
        assert runs_unchanged(result) or is_refused(result), setting


def test_a_file_that_the_entrypoint_cannot_read_is_left_to_graftd(start):
    for line in ("node a", RAFTNODE):
        for setting in ("-config /dev/stdin", "-config missing.conf"):
            assert runs_unchanged(start(line, setting, stdin="certs = c")), (line, setting)
