"""Runs a test in its own network namespace."""

import functools
import inspect
import os
import re
import shutil
import subprocess
import sys


def in_own_network(test):
    """Runs `test` in a child process with a new network namespace, whose loopback has an MTU of 1500."""
    @functools.wraps(test)
    def wrapper(self):
        if os.environ.get("GRAFTD_E2E_OWN_NETWORK"):
            subprocess.run(["ip", "link", "set", "lo", "mtu", "1500", "up"], check=True)
            return test(self)
        if not shutil.which("ip") or not shutil.which("nft") or subprocess.run(
                ["unshare", "-n", "nft", "list", "tables"], check=False).returncode:
            self.skipTest("needs ip, nft, and permission to create a network namespace")
        name = f"{inspect.getfile(type(self))}::{type(self).__name__}::{test.__name__}"
        child = subprocess.run(["unshare", "-n", sys.executable, "-m", "pytest", "-p", "no:cacheprovider", name],
                               env={**os.environ, "GRAFTD_E2E_OWN_NETWORK": "1"}, capture_output=True, text=True,
                               check=False)
        self.assertEqual(child.returncode, 0, child.stdout + child.stderr)
        if skipped := re.search(r"^SKIPPED .*", child.stdout, re.M):
            self.skipTest(skipped[0])
        return None
    return wrapper
