"""Helpers for the tests of this directory, which use the machines of test/package and the daemon of test/docker."""

import contextlib
import os
import pathlib
import re
import sys

import daemon
import machine

REPOSITORY = pathlib.Path(__file__).resolve().parents[2]
GRAFTD = os.path.abspath(os.environ.get("GRAFTD", REPOSITORY / "build/release/graftd"))
BASE_IMAGE = "graftd-base"


def documented(heading, path="docs/operations/installation.md"):
    """Returns the shell blocks in one section of a page."""
    section = re.split(r"\n##+ ", (REPOSITORY / path).read_text().split(f"## {heading}\n")[1])[0]
    return re.findall(r"```shell\n(.*?)```", section, re.S)


def fresh_docker():
    """Returns a context manager for a Docker daemon without images."""
    if reason := daemon.skip_reason():
        raise daemon.Unsupported(reason)
    return daemon.DockerDaemon()


@contextlib.contextmanager
def fresh_machine(*files):
    """Yields a booted Debian 12 system that has `files` in /root."""
    machine.make_root()
    with machine.Machine("fresh") as system:
        for file in files:
            system.copy_in(file)
        yield system


def run_suite(name, test):
    """Calls `test`, and exits with 77 (skipped) if this machine cannot run it."""
    try:
        test()
    except (daemon.Unsupported, machine.Unsupported) as error:
        print(f"{name}: SKIPPED: {error}")
        sys.exit(77)
    print(f"{name}: passed")
