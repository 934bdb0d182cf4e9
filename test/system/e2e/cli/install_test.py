"""Tests `cmake --install`. Each test configures a build of its own, and copies the binary under test into it."""

import os
import re
import shutil
import subprocess

import pytest

from harness import REPOSITORY, clean_environment, graftd, run_graftd

COMPLETIONS = {"share/bash-completion/completions/graftd": "bash", "share/zsh/site-functions/_graftd": "zsh",
               "share/fish/vendor_completions.d/graftd.fish": "fish"}


@pytest.fixture
def build(tmp_path):
    directory = tmp_path / "build"
    subprocess.run(["cmake", "-S", REPOSITORY, "-B", directory, "--preset", "release"], check=True)
    return directory


def install(build, prefix, **variables):
    return subprocess.run(["cmake", "--install", build, "--prefix", prefix], env={**os.environ, **variables},
                          capture_output=True, text=True, check=False)


def files_in(directory):
    return {str(path.relative_to(directory)) for path in directory.rglob("*") if path.is_file()}


def test_an_installation_is_complete_and_works_without_the_build(build, tmp_path):
    shutil.copy(graftd(), build / "graftd")
    prefix = tmp_path / "my prefix"
    result = install(build, prefix)
    assert result.returncode == 0, result.stderr

    pages = re.search(r"one of the pages (.*?):", run_graftd("man", "unknown").stderr.decode())[1]
    man_pages = {f"share/man/man1/{page}.1": page for page in pages.split(", ")}
    installed = files_in(prefix)
    assert installed == {"bin/graftd", *man_pages, *COMPLETIONS}
    assert set((build / "install_manifest.txt").read_text().splitlines()) == {f"{prefix}/{name}" for name in installed}
    for name, page in man_pages.items():
        assert (prefix / name).read_text().startswith(f'.TH "{page.upper()}" 1')
    for name, shell in COMPLETIONS.items():
        assert (prefix / name).read_bytes() == run_graftd("completion", shell).stdout

    assert install(build, "/usr", DESTDIR=str(tmp_path / "staged")).returncode == 0
    assert files_in(tmp_path / "staged/usr") == installed

    shutil.rmtree(build)
    assert subprocess.check_output("graftd demo -nodes 1 -- graftd client put a b", shell=True, timeout=120,
                                   env={**clean_environment(), "PATH": f"{prefix}/bin:{os.defpath}"}) == b"OK\n"


@pytest.mark.without_graftd
def test_nothing_is_installed_if_the_program_is_missing_or_fails(build, tmp_path):
    def refusal():
        result = install(build, tmp_path / "prefix")
        assert result.returncode != 0 and not (tmp_path / "prefix").exists()
        return " ".join(result.stderr.split())

    assert f"cmake --build {build} --target graftd" in refusal()
    (build / "graftd").write_text('#!/bin/sh\n[ "$2" != fish ]\n')
    (build / "graftd").chmod(0o755)
    assert '"graftd completion fish" failed' in refusal()
