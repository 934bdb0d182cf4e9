"""Runs scripts/dev/release.sh, and installs each artifact as docs/operations/installation.md does.

Needs root. Uses the graftd binary of the preset artifacts in $GRAFTD and the graftd-static beside it, and replaces
build/dist.
"""

import json
import os
import pathlib
import re
import subprocess
import tarfile
import tempfile

from harness import REPOSITORY, graftd, wait_until
from deployment.package.machine import run
from deployment.release.common import BASE_IMAGE, documented, fresh_docker, fresh_machine

DIST = REPOSITORY / "build/dist"
SUBCOMMANDS = {"graftd": ["node"], "raft-demo": ["node"], "raft-client": ["client"], "vizor": ["vizor", "serve"],
               "chaos": ["chaos"], "graftd-etcd": ["etcd"]}


def artifact(pattern):
    (path,) = DIST.glob(pattern)
    return path


def check_rejections():
    def expect(message, build, **variables):
        result = subprocess.run([REPOSITORY / "scripts/dev/release.sh", "--no-images", "--build", build],
                                env={**os.environ, **variables}, capture_output=True, text=True, check=False)
        assert result.returncode == 1 and message in result.stderr, result

    with tempfile.TemporaryDirectory() as name:
        directory = pathlib.Path(name)
        directory.chmod(0o755)  # apt reads its sources as another user.
        for program in ("graftd", "graftd-static"):
            (directory / program).symlink_to(graftd())
        expect("is not self-contained", directory)
        # The only source of this configuration offers a newer OpenSSL.
        (directory / "Packages").write_text("Package: libssl-dev\nVersion: 99\nArchitecture: all\n")
        (directory / "sources.list").write_text(f"deb [trusted=yes] file:{directory} ./\n")
        (directory / "apt.conf").write_text(f'Dir::Etc::SourceList "{directory}/sources.list";\n'
                                            'Dir::Etc::SourceParts "/dev/null";\n')
        expect('apt-get install libssl-dev"', directory, APT_CONFIG=str(directory / "apt.conf"))
        (directory / "graftd-static").unlink()
        version = run(graftd(), "version").splitlines()[1].split()[1].encode()
        (directory / "graftd-static").write_bytes(
            pathlib.Path(graftd() + "-static").read_bytes().replace(version, b"2" + version[1:]))
        (directory / "graftd-static").chmod(0o755)
        expect("not the version of libssl-dev", directory)


def check_contents(libraries):
    verified = subprocess.check_output(["sha256sum", "--check", "SHA256SUMS"], cwd=DIST, text=True)
    assert set(verified.splitlines()) == {f"{path.name}: OK" for path in DIST.iterdir() if path.name != "SHA256SUMS"}
    licenses = artifact("LICENSES.txt").read_text()
    for library in libraries:
        assert re.search(rf"^{library['name']} +{library['version']} +\S+$", licenses, re.M), library
    notices = artifact("graftd-lessons-NOTICES.txt").read_text()
    libraries = ("Boost", "fmt", "xxHash", "Preact", "Emscripten", "musl", "libc++")
    assert all(name in notices for name in libraries), notices
    assert notices in artifact("graftd-lessons.html").read_text()
    with tarfile.open(artifact("graftd-chart-*")) as chart:
        assert {"graftd/Chart.yaml", "graftd/templates/statefulset.yaml"} <= set(chart.getnames())


def check_lessons(system):
    """Replays every lesson. The machine has no HTTP client, so the host's curl enters its network namespace."""
    def curl(path, *arguments):
        return json.loads(run("nsenter", "--net", "--target", str(system.pid), "curl", "--fail", "--no-progress-meter",
                              *arguments, f"http://127.0.0.1:8095{path}"))

    system.sh("systemd-run graftd vizor lessons")
    wait_until("the start of the lessons",
               lambda: not system.sh("(: </dev/tcp/127.0.0.1/8095) 2>/dev/null || echo closed"))
    course = curl("/api/lessons")["course"]
    assert course
    for lesson in course:
        assert curl("/api/lessons/replay", "--data-raw", lesson["text"])["title"], lesson["id"]


def check_installation(heading, pattern, version, final_check):
    with fresh_machine(artifact(pattern), artifact("SHA256SUMS")) as system:
        output = system.sh("".join(documented("Verifying the files") + documented(heading)))
        assert f"graftd {version}" in output.splitlines(), output
        assert system.sh("graftd demo -- sh -ec 'graftd client put a b; graftd chaos kill leader; graftd client get a'"
                         " 2>/dev/null").endswith("\nb\n")
        check_lessons(system)
        system.sh("systemd-run -p Type=notify graftd node -id node0 /root/data; graftd client put color blue")
        assert system.sh("graftd client get color") == "blue\n"
        system.sh(final_check)


def check_images(version):
    with fresh_docker() as docker:
        output = docker.run("bash", "-ec", "cd build/dist\n" + documented("Container images")[0])
        assert f"graftd {version}" in output.splitlines(), output
        assert re.search(r"^OpenSSL \S+ \(dynamic\)$", output, re.M), output
        node = docker.inspect("image", "raft-demo")
        for name, subcommand in SUBCOMMANDS.items():
            image = docker.inspect("image", f"{name}:{version}")
            assert image["RootFS"] == node["RootFS"], name
            assert image["Config"] == {**node["Config"], "Entrypoint": ["graftd-entrypoint", *subcommand]}, image
        # A Kubernetes manifest replaces the entrypoint with its command.
        for words in ("graftd-etcd", "graftd-etcd etcd", "graftd-etcd /usr/local/bin/etcd",
                      "--entrypoint=etcd graftd-etcd", "--entrypoint=/usr/local/bin/etcd --user=1001 graftd-etcd"):
            assert docker.docker("run", "--rm", *words.split(), "--version").startswith("etcd Version: 3."), words
        for program in ("etcdctl", "/usr/local/bin/etcdctl"):
            assert docker.docker("run", "--rm", "graftd-etcd", program, "version").startswith("etcdctl version")


def test_each_artifact_installs_as_documented(options):
    build = json.loads(run(graftd(), "version", "-json"))
    # The first build takes minutes and may install Emscripten, and the daemon's namespace has no network.
    subprocess.run([REPOSITORY / "scripts/lessons.sh"], check=True)
    with fresh_docker() as docker:
        docker.script("base-image.sh", BASE_IMAGE)
        flags = options.release_flags.split()
        print(docker.script("dev/release.sh", "--base", BASE_IMAGE, "--build", os.path.dirname(graftd()), *flags),
              end="")
    check_rejections()
    check_contents(build["libraries"])
    check_installation("Tarball", "graftd-*-linux-*", build["version"],
                       "cd graftd-*/; test -s LICENSES.txt; ./etcd --version | grep '^etcd Version'")
    check_installation("Debian package", "graftd_*.deb", build["version"], "systemctl cat graftd@node0")
    check_images(build["version"])
