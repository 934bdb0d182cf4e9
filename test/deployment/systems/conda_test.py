"""Builds graftd with conda-forge's current compiler and libraries. Needs root, debootstrap and micromamba."""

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


def test_a_build_never_mixes_the_libraries_of_conda_and_debian(tmp_path):
    """The environment has conda-forge's jemalloc, and this machine has Debian's libraries. Neither may be used."""
    prefix = create_environment("jemalloc", "jemalloc")
    activated = {**os.environ, "PATH": f"{prefix}/bin:{os.environ['PATH']}"}

    def run(command, environment=None):
        result = subprocess.run(command, shell=True, cwd=tmp_path, env=environment, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, text=True, check=False)
        assert result.returncode == 0, result.stdout
        return result.stdout

    assert "There is no static jemalloc" in run(f"cmake -G Ninja {REPOSITORY}", activated)
    commands = [entry["command"] for entry in json.loads((tmp_path / "compile_commands.json").read_text())]
    assert not [command for command in commands if " /usr/include" in command]

    advice = " ".join(run(f"! cmake {REPOSITORY}").split())
    assert f"rm -r {tmp_path}" in advice
    shutil.rmtree(tmp_path)
    tmp_path.mkdir()
    run(f"cmake -G Ninja {REPOSITORY}")
