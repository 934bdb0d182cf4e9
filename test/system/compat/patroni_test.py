"""Runs three Patroni members on graftd and checks that there is never more than one primary.

The primary must survive the loss of graftd's leader, and must be replaced when it is killed itself. It must also
stay the primary when the store is restored as docs/guides/patroni.md describes.
Patroni connects with TLS and a password, so it has to list the members before it can log in.

Needs Debian's patroni, python3-etcd, python3-idna and postgresql, and is skipped without them.
"""

import contextlib
import glob
import json
import os
import shutil
import signal
import subprocess
import tempfile
import time

import pytest

from harness import Cluster, Ports, run_graftd, wait_until

POSTGRES_BIN = os.path.dirname(max(glob.glob("/usr/lib/postgresql/*/bin/initdb"), default=""))
USER = "nobody" if os.geteuid() == 0 else None  # PostgreSQL does not run as root
TTL_S = 20
PASSWORD = "correct horse"


class Patroni:
    """A context manager that runs one Patroni member and its PostgreSQL server."""

    def __init__(self, name, cluster):
        self.name = name
        self.port = Ports.allocate()
        self.directory = tempfile.mkdtemp(prefix="graftd-patroni-")
        self.ca_file = shutil.copy(cluster.certs("ca.crt"), self.directory)
        if USER:
            shutil.chown(self.ca_file, USER)
            shutil.chown(self.directory, USER)
        with open(os.path.join(self.directory, "patroni.yml"), "w", encoding="utf-8") as file:
            json.dump(self.settings(cluster), file)
        self.start()

    def start(self):
        with open(os.path.join(self.directory, "log"), "ab") as log:
            self.process = subprocess.Popen(["patroni", "patroni.yml"], cwd=self.directory, user=USER,
                                            stdout=log, stderr=log)

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def patronictl(self, *arguments):
        subprocess.run(["patronictl", "-c", "patroni.yml", *arguments], cwd=self.directory, check=True, timeout=60)

    def settings(self, cluster):
        rest, sql = f"127.0.0.1:{Ports.allocate()}", f"127.0.0.1:{self.port}"
        etcd3 = {"hosts": cluster.endpoints(), "protocol": "https", "cacert": self.ca_file,
                 "username": "patroni", "password": PASSWORD}
        return {"scope": "shop", "name": self.name, "etcd3": etcd3,
                "restapi": {"listen": rest, "connect_address": rest}, "watchdog": {"mode": "off"},
                "bootstrap": {"dcs": {"ttl": TTL_S, "loop_wait": 2, "retry_timeout": 6}},
                "postgresql": {
                    "listen": sql, "connect_address": sql, "bin_dir": POSTGRES_BIN,
                    "data_dir": os.path.join(self.directory, "data"),
                    "pgpass": os.path.join(self.directory, "pgpass"),
                    "parameters": {"unix_socket_directories": self.directory},
                    "authentication": {"superuser": {"username": "postgres"},
                                       "replication": {"username": "replicator"}}}}

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        self.kill()
        if kind is not None:
            with open(os.path.join(self.directory, "log"), encoding="utf-8") as log:
                print(f"--- {self.name} ---\n{log.read()[-3000:]}")
        shutil.rmtree(self.directory, ignore_errors=True)

    def kill(self):
        """Kills Patroni and PostgreSQL without revoking the lease, which therefore has to expire."""
        self.process.kill()
        self.process.wait()
        with contextlib.suppress(OSError), open(
                os.path.join(self.directory, "data", "postmaster.pid"), encoding="utf-8") as file:
            os.kill(int(file.readline()), signal.SIGQUIT)

    def sql(self, text):
        """Runs a statement with psql and returns its output, which is empty on an error."""
        return subprocess.run([os.path.join(POSTGRES_BIN, "psql"), "-XAt", "-h", "127.0.0.1", "-p",
                               str(self.port), "-U", "postgres", "-c", text], text=True,
                              capture_output=True, timeout=20, check=False).stdout.strip()


def primary_of(members):
    """Returns the primary, or None if there is none. Asserts that there is at most one."""
    found = [member for member in members if member.sql("select pg_is_in_recovery()") == "f"]
    assert len(found) <= 1, "two primaries"
    return found[0] if found else None


def wait_for_rows(members, count):
    wait_until(f"{count} rows on each member", lambda: all(
        member.sql("select count(*) from orders") == str(count) for member in members), 90, 0.5)


@pytest.fixture(name="cluster")
def secured_cluster():
    if not shutil.which("patroni") or not POSTGRES_BIN:
        pytest.skip("needs patroni, python3-etcd, python3-idna and postgresql")
    subprocess.run(["patroni", "--version"], check=True)
    with Cluster(3, secure=True) as cluster:
        cluster.start()
        for arguments in ("user set admin admin", "role set patroni write=/service/", "user set patroni patroni",
                          "user password patroni"):
            cluster.client(*arguments.split(), stdin=PASSWORD.encode()).check_returncode()
        yield cluster


def leader_key(cluster):
    return cluster.client("get", "/service/shop/leader").stdout.decode().strip()


def restore(cluster, backup):
    for node in cluster.nodes:
        node.terminate()
        shutil.rmtree(node.directory)
    run_graftd("restore", "-id", cluster.nodes[0].id, backup, cluster.nodes[0].directory).check_returncode()
    cluster.start()


def test_the_primary_stays_through_a_restore_from_before_a_switchover(cluster, tmp_path):
    backup = str(tmp_path / "store.backup")
    with Patroni("pg0", cluster) as old, contextlib.ExitStack() as stack:
        wait_until("a primary", lambda: primary_of([old]), 60, 0.5)
        new = stack.enter_context(Patroni("pg1", cluster))
        members = [old, new]
        old.sql("create table orders as select 1")
        wait_for_rows(members, 1)
        wait_until("a candidate", lambda: b'"running"' in cluster.client("get", "/service/shop/members/pg1").stdout)
        cluster.client("snapshot", "save", backup).check_returncode()
        old.patronictl("switchover", "--candidate", new.name, "--force")
        wait_until("the switchover", lambda: primary_of(members) is new, 60, 0.5)
        new.sql("insert into orders values (2)")
        wait_for_rows(members, 2)
        started_at = new.sql("select pg_postmaster_start_time()")

        new.patronictl("pause", "--wait")
        for member in members:
            member.stop()
        restore(cluster, backup)
        assert leader_key(cluster) == old.name
        cluster.client("del", "/service/shop/leader").check_returncode()
        new.start()
        wait_until("the new leader key", lambda: leader_key(cluster) == new.name, 60, 0.5)
        old.start()
        wait_until("the replica's Patroni", lambda: b'"replica"' in cluster.client(
            "get", "/service/shop/members/pg0").stdout, 60, 0.5)

        new.sql("insert into orders values (3)")
        wait_for_rows(members, 3)
        assert primary_of(members) is new
        assert new.sql("select pg_postmaster_start_time()") == started_at


def test_patroni_never_has_two_primaries(cluster):
    with contextlib.ExitStack() as stack:
        members = [stack.enter_context(Patroni(f"pg{number}", cluster)) for number in range(3)]
        first = wait_until("a primary", lambda: primary_of(members), 60, 0.5)
        first.sql("create table orders as select 1")
        wait_for_rows(members, 1)
        cluster.wait_leader().kill()
        deadline = time.monotonic() + TTL_S + 5
        while time.monotonic() < deadline:
            assert primary_of(members) is first
            time.sleep(0.5)
        print(f"{first.name} stayed primary for longer than its lease after graftd's leader died")
        first.kill()
        members.remove(first)
        begin = time.monotonic()
        second = wait_until("another primary", lambda: primary_of(members), 3 * TTL_S, 0.5)
        print(f"{second.name} took over {time.monotonic() - begin:.1f} s after {first.name} died")
        second.sql("insert into orders values (2)")
        wait_for_rows(members, 2)
        assert primary_of(members) is second
        assert leader_key(cluster) == second.name
