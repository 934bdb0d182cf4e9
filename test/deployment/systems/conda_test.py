"""Builds graftd with conda-forge's current compilers and libraries. Needs root, debootstrap and micromamba."""

import concurrent.futures
import json
import os
import shutil
import subprocess

import pytest

from deployment.systems.root import SYSTEMS, Root, assert_no_warning
from harness import REPOSITORY

pytestmark = pytest.mark.without_graftd


def create_environment(name, *packages):
    """Returns the directory of an environment with the newest packages that environment.yml allows."""
    if not shutil.which("micromamba"):
        pytest.skip("needs micromamba")
    prefix = SYSTEMS / name
    shutil.rmtree(prefix, ignore_errors=True)
    subprocess.run(["micromamba", "create", "-qy", "-p", prefix, "-f", REPOSITORY / "environment.yml", *packages],
                   check=True)
    return prefix


def test_both_readme_commands_work_without_root_on_a_system_that_has_nothing():
    """The system has no compiler, Python, sudo, ip, tc or nft, and the user cannot run apt."""
    prefix = create_environment("gcc")
    root = Root("conda", shared=[prefix])
    root.run("! which c++ python3 sudo ip tc nft")
    path = f"{prefix}/bin:/usr/sbin:/usr/bin"
    output = root.run("scripts/demo.sh -- sh -ec 'graftd chaos kill leader; graftd client put color blue'", path=path)
    assert output.endswith("\nOK\n")
    assert_no_warning(output)
    assert_no_warning(root.run("scripts/test.sh", path=path))


def test_clang_accepts_the_source_with_its_own_standard_library(tmp_path):
    """Nothing is linked, because conda-forge's C++ libraries are built for libstdc++.

    The environment has conda-forge's jemalloc, and this machine has Debian's libraries. Neither may be used.
    """
    prefix = create_environment("clang", "clangxx", "libcxx-devel", "jemalloc")
    environment = {**os.environ, "PATH": f"{prefix}/bin:{os.environ['PATH']}", "CXX": "clang++",
                   "CXXFLAGS": "-stdlib=libc++"}

    def run(command):
        result = subprocess.run(command, shell=True, cwd=tmp_path, env=environment, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, text=True, check=False)
        assert result.returncode == 0, result.stdout
        return result.stdout

    assert "There is no static jemalloc" in run(f"cmake -G Ninja {REPOSITORY}")
    run("ninja graftd_messages graftd_ui_assets")
    commands = [entry["command"] for entry in json.loads((tmp_path / "compile_commands.json").read_text())]
    assert not [command for command in commands if " /usr/include" in command]
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        checks = [command.replace(" -c ", " -fsyntax-only ") + " || echo failed" for command in commands]
        complaints = "".join(pool.map(run, checks))
    assert not complaints, complaints

    del environment["CXX"]
    environment["PATH"] = os.environ["PATH"]
    advice = " ".join(run(f"! cmake {REPOSITORY}").split())
    assert f"rm -r {tmp_path}" in advice
    shutil.rmtree(tmp_path)
    tmp_path.mkdir()
    del environment["CXXFLAGS"]
    run(f"cmake -G Ninja {REPOSITORY}")
