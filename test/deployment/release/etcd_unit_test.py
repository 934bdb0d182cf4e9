"""Installs Debian's etcd on a fresh system, replaces its binary with graftd, and runs the unchanged unit.

Needs root and apt's mirror.
"""

import os
import pathlib
import subprocess
import tempfile
from unittest import SkipTest

from harness import graftd, wait_until
from deployment.release.common import documented, fresh_machine

GET = "etcdctl get color --print-value-only"


def unit_property(system, name):
    return system.sh(f"systemctl show --value -p {name} etcd").strip()


def check_migration(system):
    _backup, stop, swap, _check = documented("Moving in", "docs/guides/migrating-from-etcd.md")
    system.sh("systemctl start etcd; etcdctl put color red; etcdctl put color blue\n" + stop + swap)
    wait_until("the conversion", lambda: unit_property(system, "ActiveState") == "active")
    assert system.sh(f"readlink /proc/{unit_property(system, 'MainPID')}/exe") == "/usr/local/bin/graftd\n"
    assert system.sh(f"{GET}; {GET} --rev=2") == "blue\nred\n"
    members = system.sh("etcdctl member list")
    assert ", started, fresh, http://localhost:2380, http://localhost:2379" in members, members


def check_crash_and_stop(system):
    system.sh("etcdctl put color green; systemctl kill --signal=KILL etcd")
    wait_until("a restart by systemd", lambda: unit_property(system, "NRestarts") == "1" and
               unit_property(system, "ActiveState") == "active")
    assert system.sh(GET) == "green\n"
    system.sh("systemctl stop etcd")
    assert unit_property(system, "Result") == "success"


def check_empty_directory_and_settings(system):
    system.sh("""rm -r /var/lib/etcd/default
                 echo ETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:4001 >>/etc/default/etcd
                 echo DAEMON_ARGS=--advertise-client-urls=http://127.0.0.1:4001 >>/etc/default/etcd
                 systemctl reset-failed etcd
                 systemctl start etcd""")
    assert system.sh(f"export ETCDCTL_ENDPOINTS=127.0.0.1:4001; {GET}; etcdctl put color red; {GET}") == "OK\nred\n"


def test_the_unit_of_etcd_runs_graftd():
    with tempfile.TemporaryDirectory() as packages:
        download = subprocess.run(["apt-get", "download", "etcd-server", "etcd-client"], cwd=packages,
                                  capture_output=True, text=True, check=False)
        if download.returncode != 0:
            raise SkipTest(f"cannot download Debian's etcd: {download.stderr}")
        with fresh_machine(graftd(), *pathlib.Path(packages).iterdir()) as system:
            system.sh(f"install {os.path.basename(graftd())} /usr/local/bin/graftd\n"
                      "printf '127.0.0.1 localhost\\n::1 localhost\\n' >/etc/hosts; dpkg -i etcd-*.deb")
            try:
                check_migration(system)
                check_crash_and_stop(system)
                check_empty_directory_and_settings(system)
            except Exception:
                print(system.sh("journalctl -u etcd -n 30 -o cat"))
                raise
