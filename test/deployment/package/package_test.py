"""Builds the Debian package, checks it with lintian and installs it as docs/operations/deployment.md does.

The test machines (machine.py) run Debian 12 with systemd and have no internet access. A step that cannot
run here is skipped.
"""

import concurrent.futures
import glob
import json
import os
import re
import shutil
import time
from unittest import SkipTest

from harness import REPOSITORY, graftd, waiting
from deployment.package.machine import Machine, Network, make_root, run

PAGE = os.path.join(REPOSITORY, "docs", "operations", "deployment.md")
OUTPUT = os.path.join(REPOSITORY, "build", "package")
PACKAGE_BYTES_MAX = 10_000_000
COMMANDS_MAX = 9
EXPOSURE_MAX = 2.0  # the score of `systemd-analyze security`, from 0 (best) to 10


def documented_script(where):
    """Returns the page's blocks marked "test/deployment/package runs it WHERE", joined into one script."""
    with open(PAGE, encoding="utf-8") as text:
        found = re.findall(r"<!-- excerpt: test/deployment/package runs it " + where +
                           r" -->\n```shell\n(.*?)```", text.read(), re.DOTALL)
    assert found, f"{PAGE} has no block that runs {where}"
    return "".join(found)


def wait_until(description, condition, deadline_s=30.0):
    return waiting.wait_until(description, condition, deadline_s, interval_s=0.1)


def package():
    """Returns the path of the main package (not the one with debug symbols)."""
    paths = glob.glob(os.path.join(OUTPUT, "graftd_*.deb"))
    if not paths:
        raise SkipTest("there is no package")
    return paths[0]


def voter_count(machine, endpoints=""):
    """Returns the number of voters. `endpoints` is an optional line that exports GRAFTD_ENDPOINTS."""
    return machine.sh(endpoints + "graftd client members").count("voter")


def vizor_node_count(machine):
    text = run("nsenter", "--net", "--target", str(machine.pid), "curl", "-fsS", "-m", "10",
               "http://127.0.0.1:8090/api/status")
    return len(json.loads(text)["state"].get("nodes") or {})


def test_01_the_package_builds():
    shutil.rmtree(OUTPUT, ignore_errors=True)
    if not shutil.which("dh"):
        raise SkipTest("debhelper is missing; scripts/install-deps.sh machines installs it")
    run(os.path.join(REPOSITORY, "scripts/dev/package.sh"), "--build", os.path.dirname(graftd()), timeout=600)
    size = os.path.getsize(package())
    symbols = os.path.getsize(glob.glob(os.path.join(OUTPUT, "graftd-dbgsym_*.deb"))[0])
    print(f"  {size / 1e6:.1f} MB, and {symbols / 1e6:.1f} MB of debug symbols")
    assert size < PACKAGE_BYTES_MAX, size


def test_02_lintian_reports_no_warnings():
    if not shutil.which("lintian"):
        raise SkipTest("lintian is missing; scripts/install-deps.sh machines installs it")
    print(run("lintian", "--allow-root", "--fail-on", "error,warning", package()), end="")


def test_02_the_package_depends_on_the_shared_libraries():
    depends = run("dpkg-deb", "--field", package(), "Depends")
    for name in ("libssl3", "libnghttp2-14", "libsqlite3-0", "libcrypt1"):
        assert re.search(rf"\b{name} \(>= ", depends), depends


def test_02_the_package_has_the_man_pages_and_the_completions():
    contents = run("dpkg-deb", "--contents", package())
    for path in ("man/man1/graftd.1.gz", "man/man1/graftd-node.1.gz", "bash-completion/completions/graftd",
                 "zsh/vendor-completions/_graftd", "fish/vendor_completions.d/graftd.fish"):
        assert f" ./usr/share/{path}\n" in contents, path


def test_03_the_examples_use_existing_flags():
    help_text = run(graftd(), "node", "--help-all")
    files = glob.glob(os.path.join(REPOSITORY, "container/debian/examples/**/*.conf"),
                      recursive=True)
    assert files
    for file in files:
        with open(file, encoding="utf-8") as text:
            for flag in re.findall(r"^#?([a-z-]+) = ", text.read(), re.M):
                assert f"\n  -{flag} " in help_text, f"{file}: there is no flag {flag}"


def test_04_three_members_on_one_machine():
    make_root()
    script = documented_script("on a machine alone")
    commands = len(script.splitlines())
    assert commands <= COMMANDS_MAX, commands
    with Machine("alone") as machine:
        machine.copy_in(package())
        begin = time.monotonic()
        output = machine.sh(script)
        print(f"  {commands} commands from installation to the first read; {time.monotonic() - begin:.1f} s")
        assert re.search(r"^node[012] 127\.0\.0\.1:1100[012]$", output, re.M), output
        assert re.search(r"^blue$", output, re.M), output
        endpoints = re.search(r"^export .*\n", script, re.M)[0]
        # A new member starts as a learner. A human reader is slow enough not to need this wait.
        wait_until("three voters", lambda: voter_count(machine, endpoints) == 3)
        machine.sh(endpoints + documented_script("then"))
        assert machine.sh(endpoints + "graftd client get color") == "green\n"
        wait_until("three nodes in vizor", lambda: vizor_node_count(machine) == 3)
        assert completions(machine, endpoints, "graftd client members remove ") == {
            "node0", "node1", "node2"}
        check_archive(machine)
        check_services(machine)
        check_reinstall_and_remove(machine, endpoints)


def completions(machine, endpoints, line):
    """Returns the set of words that bash completion offers at the end of `line`."""
    words = line.split(" ")
    return set(machine.sh(f"""{endpoints}
. /usr/share/bash-completion/completions/graftd
COMP_LINE='{line}' COMP_CWORD={len(words) - 1} COMP_WORDS=({' '.join(map(repr, words))})
_graftd graftd
printf '%s\\n' "${{COMPREPLY[@]}}" """).split())


def check_archive(machine):
    """Archives a node with a key that only root can read, as the comment in the unit describes."""
    # Credentials need shared mounts, which systemd sets up only outside a container.
    machine.sh("""
mount --make-shared /run
pki=/etc/kubernetes/pki/etcd drop_in=/etc/systemd/system/graftd-archive.service.d
graftd cert new /root/certs secure=127.0.0.1 -client admin
install -D -m 600 /root/certs/admin/ca.crt $pki/ca.crt
install -m 600 /root/certs/admin/tls.crt $pki/healthcheck-client.crt
install -m 600 /root/certs/admin/tls.key $pki/healthcheck-client.key
systemd-run --unit=source graftd node -id secure -certs /root/certs/secure -haddr 127.0.0.1:2379 \
  -raddr 127.0.0.1:2380 /root/secure
mkdir $drop_in
sed -n 's/^#   //p' /lib/systemd/system/graftd-archive.service >$drop_in/override.conf
printf '%s\\n' ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 GRAFTD_INTERVAL=1s >/etc/default/graftd-archive
systemctl daemon-reload
systemctl enable --now graftd-archive
graftd client -endpoints 127.0.0.1:2379 -certs /root/certs/admin -timeout 30s put color red""")
    wait_until("the key in the archive", lambda: "red\n" == machine.sh(
        "graftd client get -from /var/lib/graftd-archive color || true"))
    machine.sh("systemctl stop source")


def check_services(machine):
    """Checks the user, file limit, restart count and sandboxing of the systemd units."""
    for unit in ("graftd@node1", "graftd-archive", "graftd-vizor"):
        output = machine.sh(f"systemctl show -p NRestarts,User,LimitNOFILE {unit}; "
                            f"systemd-analyze security --no-pager {unit} | tail -n 1")
        assert {"NRestarts=0", "User=graftd", "LimitNOFILE=65536"} <= set(output.split()), output
        exposure = float(re.search(r"exposure level for \S+ ([\d.]+)", output)[1])
        print(f"  {unit}: exposure {exposure}")
        assert exposure <= EXPOSURE_MAX, output


def check_reinstall_and_remove(machine, endpoints):
    """Checks that reinstalling restarts the services, and that removal keeps data and configuration."""
    pid = "systemctl show -p MainPID --value graftd@node1 graftd-archive"
    before = machine.sh(pid).split()
    machine.sh("apt install --reinstall ./graftd_*.deb")
    assert not set(machine.sh(pid).split()) & {*before, "0"}
    assert machine.sh(endpoints + "graftd client get color") == "green\n"
    machine.sh("apt remove -y graftd")
    assert "graftd" not in machine.sh("ps -e -o comm= 2>/dev/null || cat /proc/[0-9]*/comm")
    machine.sh("test -s /var/lib/graftd/node1/member/raft.db && test -s /etc/graftd/node1.conf")
    machine.sh("ls /var/lib/graftd-archive/*/*")


def test_05_three_machines():
    make_root()
    names = ("kv1", "kv2", "kv3")
    with Network() as network, concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
        machines = list(pool.map(Machine, names))
        try:
            list(pool.map(Machine.wait_for_boot, machines))
            for number, machine in enumerate(machines, 1):
                network.connect(machine.pid, f"10.0.0.{number}")
                # Debian's installer maps the machine's own host name to 127.0.1.1.
                machine.sh(f"echo 127.0.1.1 {machine.name} >>/etc/hosts\n" + "".join(
                    f"echo 10.0.0.{other} {name} >>/etc/hosts\n"
                    for other, name in enumerate(names, 1) if name != machine.name))
                machine.copy_in(package())
            install_script = documented_script("on each machine")
            list(pool.map(lambda machine: machine.sh(install_script), machines))
            output = machines[1].sh(documented_script("on one machine"))
            assert re.search(r"^blue$", output, re.M), output
            assert re.search(r"^(kv[123]) \1:11000$", output, re.M), output
            wait_until("three voters", lambda: voter_count(machines[1]) == 3)
            machines[0].sh(documented_script("on the first machine"))
            for machine in machines:
                machine.sh(documented_script("on each machine in turn"))
            wait_until("three nodes in vizor", lambda: vizor_node_count(machines[0]) == 3)
            machines.pop(0).__exit__()
            machines[0].sh("export GRAFTD_ENDPOINTS=kv1,kv2,kv3\ngraftd client put color green")
            assert machines[1].sh("graftd client get color") == "green\n"
        finally:
            for machine in machines:
                machine.__exit__()
