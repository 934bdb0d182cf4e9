"""Makes disks small or slow, and detects changes to files."""

import errno
import hashlib
import os
import pathlib
import subprocess
import unittest

from harness.programs import REPOSITORY


class SmallDisk:
    """A context manager that mounts a small tmpfs on a data directory. Skips the test without root."""

    # Twice a node's usage under the test load while its snapshots lag, so that a node has enough
    # free space again after free().
    BYTES = 80_000_000

    def __init__(self, directory, size=BYTES):
        self.directory = directory
        self.size = size
        self.ballast = os.path.join(directory, "lost+found")  # A node ignores this file name.

    def __enter__(self):
        os.makedirs(self.directory, exist_ok=True)
        mounted = subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={self.size},mode=0700",
                                  "graftd-test", self.directory], capture_output=True, check=False)
        if mounted.returncode != 0:
            raise unittest.SkipTest("needs permission to mount a small file system: " +
                                    mounted.stderr.decode().strip())
        return self

    def __exit__(self, *_):
        subprocess.run(["umount", "--lazy", self.directory], check=False)

    def bytes_in(self, pattern):
        """Returns the size of the files that match `pattern`."""
        try:
            return sum(file.stat().st_size for file in pathlib.Path(self.directory).glob(pattern))
        except FileNotFoundError:  # The node has just removed one.
            return self.bytes_in(pattern)

    def fill(self, free_bytes=0):
        """Fills the file system until only `free_bytes` remain."""
        with open(self.ballast, "wb", buffering=0) as file:
            stats = os.statvfs(self.directory)
            left = stats.f_bavail * stats.f_frsize - free_bytes
            try:
                while left > 0:
                    left -= file.write(bytes(min(left, 1 << 20)))
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise

    def free(self):
        """Releases the space that fill() used."""
        os.unlink(self.ballast)


def preloading(directory, name):
    """Compiles `name`.c into `directory`, and returns the environment of a node that loads it."""
    library = os.path.join(directory, name + ".so")
    if not os.path.exists(library):
        source = os.path.join(REPOSITORY, "test", "harness", name + ".c")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, source], check=True)
    return {"LD_PRELOAD": library, "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}


def slow_disk(directory, delay_path):
    """Returns the environment of a node whose fsyncs take the milliseconds written in the file `delay_path`."""
    return {**preloading(directory, "slow_fsync"), "SLOW_FSYNC_FILE": delay_path}


def file_hashes(directory):
    """Returns the SHA-256 of every regular file below `directory`, by path."""
    return {str(path): hashlib.sha256(path.read_bytes()).hexdigest()
            for path in pathlib.Path(directory).rglob("*") if path.is_file()}


def fingerprint(*directories):
    """Returns a value that changes when anything in the directories is written, created, renamed or removed."""
    paths = [path for top in map(pathlib.Path, directories) for path in (top, *top.rglob("*"))]
    return {str(path): path.lstat().st_ctime_ns for path in paths}
