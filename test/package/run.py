#!/usr/bin/env python3
"""The package: made, looked through by lintian, and used on fresh machines as the documents say.

Usage: test/package/run.py [--graftd PATH] [STEP...]    STEP: a part of the name of a step
The machines have Debian 12, systemd and no internet (machine.py). What cannot run here says so
loudly, and the whole then ends with 77.
"""

import argparse
import concurrent.futures
import glob
import json
import os
import re
import shutil
import subprocess
import sys
import time
import traceback

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
from machine import REPOSITORY, Failed, Impossible, Machine, Network, make_root, run  # noqa: E402

PAGE = os.path.join(REPOSITORY, "docs", "operations", "deployment.md")
OUTPUT = os.path.join(REPOSITORY, "build", "package")
PACKAGE_BYTES_MAX = 10_000_000
COMMANDS_MAX = 9
EXPOSURE_MAX = 2.0  # of 10, as `systemd-analyze security` counts


def blocks(where):
    """The commands that the page has for these machines, as one script."""
    with open(PAGE, encoding="utf-8") as text:
        found = re.findall(r"<!-- excerpt: test/package runs it " + where +
                           r" -->\n```shell\n(.*?)```", text.read(), re.DOTALL)
    assert found, f"{PAGE} has no block that runs {where}"
    return "".join(found)


def wait_until(what, condition, deadline_s=30.0):
    end = time.monotonic() + deadline_s
    while not condition():
        assert time.monotonic() < end, f"{what} did not happen within {deadline_s} s"
        time.sleep(0.1)


def package():
    """The one without debug symbols."""
    made = glob.glob(os.path.join(OUTPUT, "graftd_*.deb"))
    if not made:
        raise Impossible("there is no package")
    return made[0]


def voters(machine, endpoints=""):
    return machine.sh(endpoints + "graftd client members").count("voter")


def nodes_on_page(machine):
    text = run("nsenter", "--net", "--target", str(machine.pid), "curl", "-fsS", "-m", "10",
               "http://127.0.0.1:8090/api/status")
    return len(json.loads(text)["state"].get("nodes") or {})


def step_01_it_is_made(options):
    shutil.rmtree(OUTPUT, ignore_errors=True)
    if not shutil.which("dh"):
        raise Impossible("debhelper is missing; scripts/install-deps.sh machines installs it")
    run(os.path.join(REPOSITORY, "scripts", "package.sh"), "--binary", options.graftd,
        timeout=600)
    size = os.path.getsize(package())
    symbols = os.path.getsize(glob.glob(os.path.join(OUTPUT, "graftd-dbgsym_*.deb"))[0])
    print(f"  {size / 1e6:.1f} MB, and {symbols / 1e6:.1f} MB of debug symbols")
    assert size < PACKAGE_BYTES_MAX, size


def step_02_lintian_has_no_objection(_):
    if not shutil.which("lintian"):
        raise Impossible("lintian is missing; scripts/install-deps.sh machines installs it")
    print(run("lintian", "--allow-root", "--fail-on", "error,warning", package()), end="")


def step_03_the_examples_name_flags_that_exist(options):
    known = run(options.graftd, "node", "--help")
    files = glob.glob(os.path.join(REPOSITORY, "container/debian/examples/**/*.conf"),
                      recursive=True)
    assert files
    for file in files:
        with open(file, encoding="utf-8") as text:
            for flag in re.findall(r"^#?([a-z-]+) = ", text.read(), re.M):
                assert f"\n  -{flag} " in known, f"{file}: there is no flag {flag}"


def step_04_three_members_on_one_machine(_):
    make_root()
    script = blocks("on a machine alone")
    commands = len(script.splitlines())
    assert commands <= COMMANDS_MAX, commands
    with Machine("alone") as machine:
        machine.bring(package())
        begin = time.monotonic()
        told = machine.sh(script)
        print(f"  {commands} commands to a key that is read; {time.monotonic() - begin:.1f} s")
        assert re.search(r"^node[012] 127\.0\.0\.1:1100[012]$", told, re.M), told
        assert re.search(r"^blue$", told, re.M), told
        endpoints = re.search(r"^export .*\n", script, re.M)[0]
        # People read before they go on; a member that has just come does not count yet.
        wait_until("three voters", lambda: voters(machine, endpoints) == 3)
        machine.sh(endpoints + blocks("then"))
        assert machine.sh(endpoints + "graftd client get color") == "green\n"
        wait_until("three nodes on the page", lambda: nodes_on_page(machine) == 3)
        assert completed(machine, endpoints, "graftd client members remove ") == {
            "node0", "node1", "node2"}
        look_at_the_services(machine)
        replace_and_remove(machine, endpoints)


def completed(machine, endpoints, line):
    """What bash offers when the key for it is pressed behind this line."""
    words = line.split(" ")
    return set(machine.sh(f"""{endpoints}
. /usr/share/bash-completion/completions/graftd
COMP_LINE='{line}' COMP_CWORD={len(words) - 1} COMP_WORDS=({' '.join(map(repr, words))})
_graftd graftd
printf '%s\\n' "${{COMPREPLY[@]}}" """).split())


def look_at_the_services(machine):
    for unit in ("graftd@node1", "graftd-vizor"):
        told = machine.sh(f"systemctl show -p NRestarts,User,LimitNOFILE {unit}; "
                          f"systemd-analyze security --no-pager {unit} | tail -n 1")
        assert {"NRestarts=0", "User=graftd", "LimitNOFILE=65536"} <= set(told.split()), told
        exposure = float(re.search(r"exposure level for \S+ ([\d.]+)", told)[1])
        print(f"  {unit}: exposure {exposure}")
        assert exposure <= EXPOSURE_MAX, told


def replace_and_remove(machine, endpoints):
    """The same package once more, as an upgrade does it, and away with it; the data stays."""
    pid = "systemctl show -p MainPID --value graftd@node1"
    before = machine.sh(pid)
    machine.sh("apt install --reinstall ./graftd_*.deb")
    assert machine.sh(pid) not in (before, "0\n")
    assert machine.sh(endpoints + "graftd client get color") == "green\n"
    machine.sh("apt remove -y graftd")
    assert "graftd" not in machine.sh("ps -e -o comm= 2>/dev/null || cat /proc/[0-9]*/comm")
    machine.sh("test -s /var/lib/graftd/node1/raft.db && test -s /etc/graftd/node1.conf")


def step_05_three_machines(_):
    make_root()
    names = ("kv1", "kv2", "kv3")
    with Network() as network, concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
        machines = list(pool.map(Machine, names))
        try:
            list(pool.map(Machine.await_boot, machines))
            for number, machine in enumerate(machines, 1):
                network.connect(machine.pid, f"10.0.0.{number}")
                # Debian's installer gives a machine's own name this address.
                machine.sh(f"echo 127.0.1.1 {machine.name} >>/etc/hosts\n" + "".join(
                    f"echo 10.0.0.{other} {name} >>/etc/hosts\n"
                    for other, name in enumerate(names, 1) if name != machine.name))
                machine.bring(package())
            each = blocks("on each machine")
            list(pool.map(lambda machine: machine.sh(each), machines))
            told = machines[1].sh(blocks("on one machine"))
            assert re.search(r"^blue$", told, re.M), told
            assert re.search(r"^kv[123] 10\.0\.0\.[123]:11000$", told, re.M), told
            wait_until("three voters", lambda: voters(machines[1]) == 3)
            machines[0].sh(blocks("on the first machine"))
            for machine in machines:
                machine.sh(blocks("on each machine in turn"))
            wait_until("three nodes on the page", lambda: nodes_on_page(machines[0]) == 3)
            machines.pop(0).__exit__()
            machines[0].sh("export GRAFTD_ENDPOINTS=kv1,kv2,kv3\ngraftd client put color green")
            assert machines[1].sh("graftd client get color") == "green\n"
        finally:
            for machine in machines:
                machine.__exit__()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--graftd", default=os.path.join(REPOSITORY, "build/release/graftd"))
    parser.add_argument("steps", nargs="*")
    options = parser.parse_args()
    options.graftd = os.path.abspath(options.graftd)
    passed, skipped = 0, 0
    for name, step in sorted(globals().items()):
        if not name.startswith("step_") or options.steps and not any(
                part in name for part in options.steps):
            continue
        begin = time.monotonic()
        try:
            step(options)
        except Impossible as error:
            print(f"SKIPPED {name}: {error}", flush=True)
            skipped += 1
            continue
        except (Failed, AssertionError, subprocess.SubprocessError, OSError, LookupError):
            traceback.print_exc()
            print(f"FAILED {name}\npackage: {passed} passed, 1 failed")
            return 1
        passed += 1
        print(f"ok     {name} ({time.monotonic() - begin:.1f} s)", flush=True)
    print(f"package: {passed} passed, 0 failed, {skipped} skipped")
    return 77 if skipped else 0


if __name__ == "__main__":
    sys.exit(main())
