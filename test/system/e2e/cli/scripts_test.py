"""Tests what the README's scripts do on systems on which they cannot work, and in other clones."""

import os
import shutil
import subprocess

import pytest

from harness import REPOSITORY

pytestmark = pytest.mark.without_graftd


def run_with(directory, programs, *command):
    """Runs a command of the repository where each of `programs` is a shell script. apt and sudo must not run."""
    for name, text in {"apt-get": "touch $0.ran", "sudo": "touch $0.ran", "c++": "", **programs}.items():
        (directory / name).write_text(f"#!/bin/sh\n{text}\n")
        (directory / name).chmod(0o755)
    result = subprocess.run(command, cwd=REPOSITORY, env={"PATH": f"{directory}:{os.environ['PATH']}"},
                            stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, check=False)
    assert not list(directory.glob("*.ran"))
    return result


@pytest.mark.parametrize("script", ["scripts/demo.sh", "scripts/test.sh"])
@pytest.mark.parametrize("system", ["Darwin", "MINGW64_NT-10.0"])
def test_on_another_system_than_linux_the_scripts_name_docker(tmp_path, script, system):
    result = run_with(tmp_path, {"uname": f"echo {system}"}, script)
    assert result.returncode == 1
    assert f"this system is {system}" in result.stderr
    build = "docker build -f container/Dockerfile -t graftd-demo .\n"
    assert build in result.stderr and build in (REPOSITORY / "README.md").read_text()


def test_nothing_is_installed_on_a_linux_whose_packages_are_too_old(tmp_path):
    result = run_with(tmp_path, {"getconf": "echo glibc 2.35"}, "scripts/demo.sh")
    assert result.returncode == 1
    assert "too old" in result.stderr and "environment.yml" in result.stderr


@pytest.mark.parametrize("program, version, needed", [
    ("c++", "14", "GCC 16"), ("cmake", "cmake version 4.3.4", "CMake 4.4"), ("node", "v24.21.0", "Node.js 26")])
@pytest.mark.parametrize("is_present", [True, False])
def test_nothing_is_installed_without_the_toolchain(tmp_path, program, version, needed, is_present):
    programs = {"c++": "echo 16.2.0", "cmake": "echo cmake version 4.10.0", "node": "echo v26.0.0",
                program: f"echo {version}" if is_present else "exit 127"}
    result = run_with(tmp_path, programs, "scripts/install-deps.sh", "e2e")
    assert result.returncode == 1
    assert f"graftd needs {needed} or later" in result.stderr and "scripts/install-toolchain.sh" in result.stderr


@pytest.mark.parametrize("default, chosen, refusal", [("16", "14", "GCC 16"), ("12", "16", "CMake 4.4")])
def test_the_version_is_that_of_the_compiler_that_cxx_names(tmp_path, default, chosen, refusal):
    programs = {"c++": f"echo {default}", "g++": f"echo {default}", "chosen-g++": f"echo {chosen}",
                "cmake": "echo cmake version 3.25.1"}  # CMake is checked next, and ends the script.
    result = run_with(tmp_path, programs, "env", "CXX=env chosen-g++", "scripts/install-deps.sh")
    assert f"graftd needs {refusal} or later" in result.stderr


def test_nothing_is_installed_in_a_conda_environment(tmp_path):
    (tmp_path / "conda-meta").mkdir()
    (tmp_path / "bin").mkdir()
    programs = {"getconf": "echo glibc 2.28", "dpkg-query": "exit 1"}
    unrelated = run_with(tmp_path / "bin", programs, "scripts/demo.sh")
    assert unrelated.returncode == 1 and "deactivate that environment" in unrelated.stderr
    (tmp_path / "include/boost").mkdir(parents=True)
    (tmp_path / "include/boost/json.hpp").touch()
    assert run_with(tmp_path / "bin", programs, "scripts/install-deps.sh", "test", "machines").returncode == 0


def test_a_clone_for_windows_has_the_same_bytes(tmp_path):
    if not shutil.which("git") or not (REPOSITORY / ".git").exists():
        pytest.skip("needs a clone of the repository")

    def check_out(name, autocrlf):
        subprocess.run(["git", "-c", f"core.autocrlf={autocrlf}", "checkout-index", "--all",
                        f"--prefix={tmp_path / name}/"], cwd=REPOSITORY, check=True)
        return tmp_path / name

    subprocess.run(["diff", "-qr", check_out("linux", "false"), check_out("windows", "true")], check=True)


def test_a_second_clone_takes_the_precompiled_header_from_ccache(tmp_path):
    """Nearly every object depends on that header. The compiler is a script, as after install-toolchain.sh."""
    compiler = tmp_path / "c++"
    compiler.write_text(f'#!/bin/sh\nexec {os.environ.get("CXX", "c++")} "$@"\n')
    compiler.chmod(0o755)

    def build_in_new_clone(name, locale, has_outdated_header):
        clone = tmp_path / name
        shutil.copytree(REPOSITORY, clone, ignore=shutil.ignore_patterns(".*", "build", "node_modules"))
        if has_outdated_header:
            header = clone / "build/release/CMakeFiles/graftd_pch_std.dir/cmake_pch.hxx.gch"
            header.parent.mkdir(parents=True)
            header.write_text("built with other options")
        outcomes = clone / "outcomes.log"
        subprocess.run(f"cmake --preset release -D CMAKE_CXX_COMPILER={compiler} && "
                       "cmake --build --preset release --target graftd_pch_std", shell=True, cwd=clone, check=True,
                       env={**os.environ, "CCACHE_DIR": tmp_path / "cache", "CCACHE_STATSLOG": outcomes,
                            "LANG": locale})
        return outcomes.read_text().splitlines()

    assert "cache_miss" in build_in_new_clone("first", "C.UTF-8", has_outdated_header=True)
    assert "cache_miss" not in build_in_new_clone("deeper/second", "C", has_outdated_header=False)
