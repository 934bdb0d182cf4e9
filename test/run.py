#!/usr/bin/env python3
"""Installs missing packages, builds graftd and runs a tier of tests, or the named groups and suites.

  scripts/test.sh                  the short tier: unit tests, scenarios, some seeds and end-to-end tests, the tutorial
  scripts/test.sh extended         the other seeds and end-to-end tests, the web UI, the documentation and lint
  scripts/test.sh short extended   the CI tests
  scripts/test.sh GROUP            a nightly group: analysis, sanitizers, simulation, stress, compatibility or packaging
  scripts/test.sh unit lint        only these suites
  scripts/test.sh SUITE:OPTION     a suite with another setting, such as e2e:no-threads; --list shows the options

The last line is "N passed, N failed, N skipped" and counts test cases. The exit code is 1 if a test
failed. The output of every job is kept in build/test-logs.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import threading
import time
import typing
import uuid
from xml.etree import ElementTree

REPOSITORY = pathlib.Path(__file__).resolve().parent.parent
LOGS = REPOSITORY / "build" / "test-logs"
GROUPS = {  # The two tiers run on every change, and the others but the last every night.
    "short": "a quick test of every part",
    "extended": "the rest of what every change must pass",
    "analysis": "what compilers and analyzers find without running the code",
    "sanitizers": "memory errors, undefined behavior and data races",
    "simulation": "the core on simulated disks and networks",
    "stress": "real processes under attacks, repeated failures and load",
    "compatibility": "other programs, and the previous release",
    "packaging": "what is shipped, installed as its users do",
    "manual": "long runs, which start only by the suite's name",
}
TIERS = tuple(name for name in GROUPS if name != "manual")
EXIT_SKIPPED = 77  # Automake's convention: the job cannot run on this machine
POOL_SIZE = len(os.sched_getaffinity(0)) + 1  # the end-to-end tests wait for most of their time
NO_ALARMS = {"GRAFTD_NO_ALARMS": "1"}
NO_THREADS = {"GRAFTD_HTTP_THREADS": "0"}  # the default below four cores
WORKERS = "--numprocesses=4"  # of one run of pytest; the tests wait for most of their time
STEPS = ("--exitfirst", "--capture=no")  # for long tests that build on each other and print their progress
PAGES = "test/system/docs/pages_test.py"
GRACE_S = 10  # how long interrupted processes may clean up before they are killed
# Every process of this run inherits this variable, which names its job. A process group would not do, because Ninja,
# the browser and some tests start their own.
JOB_VARIABLE = f"TEST_JOB_{uuid.uuid4().hex}"
STARTING = threading.Lock()  # held while a job starts, and forever after a signal


@dataclasses.dataclass
class Job:
    """One command. An exclusive job has the machine to itself and prints its output as it runs.

    The other jobs of all suites share one pool, and start in the order of SUITES.
    """

    name: str
    command: list
    exclusive: bool = True
    timeout_s: float = 3600
    directory: pathlib.Path = REPOSITORY
    environment: dict = dataclasses.field(default_factory=dict)
    is_pytest: bool = False  # if so, the counts come from its JUnit report


@dataclasses.dataclass
class Option:
    """Another setting of a suite, which runs as SUITE:OPTION with the suite's build and packages.

    An option belongs to a group of its own, and does not run when only its suite is named.
    """

    name: str
    tier: str  # one of GROUPS
    description: str
    jobs: typing.Callable  # replaces Suite.jobs
    packages: tuple = ()  # in addition to those of the suite


@dataclasses.dataclass
class Suite:
    """A named group of jobs, with the packages and build targets that the jobs need."""

    name: str
    tier: str  # one of GROUPS
    description: str
    jobs: typing.Callable  # takes the build directory and returns a list of Job
    packages: tuple = ()  # groups of scripts/install-deps.sh
    preset: str = ""  # the CMake preset whose build the jobs use, if not the one of --preset
    targets: tuple = ("graftd",)
    options: tuple = ()  # of Option


@dataclasses.dataclass
class Result:
    """The outcome of one job. The counts are test cases."""

    name: str
    seconds: float
    output: str
    passed: int = 0
    failed: int = 0
    skipped: int = 0
    skip_reasons: list = dataclasses.field(default_factory=list)


def ctest_jobs(label):
    """Returns a Suite.jobs function for the CTest tests that have this label."""
    def jobs(build):
        listing = subprocess.run(["ctest", "--show-only=json-v1", "-L", f"^{label}$"], cwd=build,
                                 capture_output=True, check=True).stdout
        found = []
        for test in json.loads(listing)["tests"]:
            properties = {item["name"]: item["value"] for item in test["properties"]}
            found.append(Job(test["name"], test["command"], properties.get("PROCESSORS", 1) > 1,
                             properties.get("TIMEOUT", 900), properties["WORKING_DIRECTORY"],
                             dict(pair.split("=", 1) for pair in properties.get("ENVIRONMENT", []))))
        if not found:
            sys.exit(f"test: the build in {build} has no test with the label {label}")
        return found
    return jobs


def unit_jobs(build):
    return [dataclasses.replace(job, command=[*job.command, "--test-suite-exclude=slow,timing"])
            for job in ctest_jobs("unit")(build)]


def marked_unit_jobs(mark, exclusive):
    """Returns a Suite.jobs function for the test cases that are marked with doctest::test_suite(mark)."""
    def has_cases(job):
        listing = subprocess.run([*job.command, "--list-test-suites"], capture_output=True, check=True, text=True)
        return mark in listing.stdout.splitlines()
    return lambda build: [dataclasses.replace(job, name=f"{job.name}_{mark}", exclusive=exclusive,
                                              command=[*job.command, f"--test-suite={mark}"])
                          for job in ctest_jobs("unit")(build) if has_cases(job)]


def in_background(jobs):
    """Returns a Suite.jobs function for jobs that only compute, and so can yield to all others."""
    return lambda build: [dataclasses.replace(job, command=["nice", "-n", "19", *job.command], exclusive=False)
                          for job in jobs(build)]


def command(name, *arguments, **options):
    """Returns a Suite.jobs function for a suite that consists of one command."""
    return lambda build: [Job(name, list(arguments), **options)]


def pytest_job(name, *arguments, program="scripts/dev/pytest.sh", **options):
    return Job(name, [*program.split(), *arguments, "--verbose"], is_pytest=True, **options)


def pytest_suite(name, *arguments, **options):
    """Returns a Suite.jobs function for a suite that consists of one run of pytest."""
    return lambda build: [pytest_job(name, *arguments, **options)]


def lint_jobs(build):
    scripts = ("lint", "lint_test", "check-reliability", "check-reliability_test")
    return [*(Job(name, [f"scripts/dev/{name}.sh"], exclusive=False) for name in scripts),
            pytest_job("docs_links_and_flags", PAGES, "-k", "not test_commands", exclusive=False),
            pytest_job("docs_code_names", "test/system/docs/code_names_test.py", exclusive=False),
            pytest_job("remedies_table", "test/system/remedies/table_test.py", exclusive=False),
            Job("pytest_collection", ["scripts/dev/pytest.sh", "--collect-only", "-qq", "test"], exclusive=False),
            *ctest_jobs("lint")(build)]


def e2e_jobs(_build):
    return [pytest_job("e2e", "test/system/e2e", WORKERS, "-m", "not short and not serial", exclusive=False),
            pytest_job("e2e_serial", "test/system/e2e", "-m", "serial and not short"),
            pytest_job("e2e_short_no_threads", "test/system/e2e", WORKERS, "-m", "short", environment=NO_THREADS)]


def ui_jobs(_build):
    """The tests check frame times and the health of real clusters, which other jobs would disturb."""
    return [Job("ui", ["test/system/ui/run.sh"]),  # This script also installs the tools of the next job.
            pytest_job("ui_clusters", "test/system/ui")]


def static_jobs(_build):
    return [Job("shellcheck", ["scripts/dev/shellcheck.sh"], False), Job("flake8", ["flake8"], False)]


def new_files_jobs(_build):
    return [Job("new_files", ["scripts/dev/check-new-files.py"]),
            pytest_job("new_files_test", "test/check_new_files_test.py")]


def docs_jobs(_build):
    return [pytest_job("docs_commands", f"{PAGES}::test_commands", "--numprocesses=2", "-k", "not tutorial.md", "-raP",
                       exclusive=False),
            pytest_job("docs_dual_stack", "test/system/docs/dual_stack_test.py", "--numprocesses=2", exclusive=False),
            pytest_job("docs_runner", "test/system/docs/check_test.py", exclusive=False)]


def hostile_jobs(_build):
    return [pytest_job("hostile", "test/stress/hostile/attacks_test.py", "--capture=no", timeout_s=600),
            pytest_job("effects", "test/stress/hostile/effects_test.py", "--capture=no"),
            pytest_job("bursts", "test/stress/hostile/bursts_test.py"),
            pytest_job("slow-requests", "test/stress/hostile/slow_requests_test.py"),
            pytest_job("full-memory", "test/stress/hostile/full_memory_test.py", "--capture=no")]


def timing_jobs(_build):
    measured = {"GRAFTD_GOALS": "1"}
    return [pytest_job("timings_vizor", "test/system/e2e/vizor/vizor_load_test.py", "--capture=no",
                       environment=measured),
            Job("timings_ui", ["test/system/ui/run.sh", "performance", "frames", "live"], environment=measured)]


def compat_jobs(name, path):
    return pytest_suite(name, path, *STEPS, program="test/system/compat/with-tools.sh", exclusive=False)


UNIT_TESTS = ("graftd_unit_tests",)
SIMULATORS = ("graftd_sim", "graftd_timeline_sim")
E2E_PROGRAMS = ("graftd", "graftd_sim", "graftd_modelcheck")
E2E_OPTIONS = (
    Option("no-threads", "stress", "all end-to-end tests without I/O threads",
           pytest_suite("e2e_no_threads", "test/system/e2e", WORKERS, environment=NO_THREADS)),
    Option("restarts", "stress", "1,000 restarts with random data, and clients that call as soon as a port opens",
           pytest_suite("e2e_restarts", "test/system/e2e/replication/restart_test.py", WORKERS,
                        environment={"GRAFTD_RESTARTS": "1000", **NO_ALARMS})),
    Option("model-check", "compatibility", "longer model checks of the etcd API under faults, on graftd and etcd",
           pytest_suite("e2e_model_check", "test/system/e2e/model/model_check_test.py",
                        environment={"GRAFTD_MODEL_CHECK_SECONDS": "60", **NO_ALARMS})),
    Option("prometheus", "compatibility", "promtool accepts the metrics, the alerts and the dashboard",
           pytest_suite("e2e_prometheus", "test/system/e2e/monitoring/metrics_test.py", WORKERS,
                        environment={"GRAFTD_PROMTOOL": "promtool"}), ("programs",)),
)
SIM_OPTIONS = (Option("long", "manual", "91,000 more simulator seeds (hours)", ctest_jobs("sim-long")),)
SUITES = [
    # The two tiers share one pool, so their longest jobs come first.
    Suite("e2e", "extended", "the other end-to-end tests, and the short ones without I/O threads", e2e_jobs,
          ("e2e",), targets=E2E_PROGRAMS, options=E2E_OPTIONS),
    Suite("ui", "extended", "the web UI in a browser", ui_jobs, ("e2e",), targets=E2E_PROGRAMS),
    Suite("sim", "extended", "more simulator seeds, in every mode", in_background(ctest_jobs("sim")),
          targets=SIMULATORS, options=SIM_OPTIONS),
    Suite("docs", "extended", "the commands in the other documents", docs_jobs, ("e2e",)),
    Suite("new-files", "extended", "clang-tidy, ESLint, tsc and mypy on the files that were added after 0.3.0",
          in_background(new_files_jobs), ("new-files",), targets=()),
    Suite("unit-slow", "extended", "unit tests that take seconds each", marked_unit_jobs("slow", exclusive=False),
          targets=UNIT_TESTS),
    Suite("unit-timing", "extended", "unit tests that depend on the machine's speed",
          marked_unit_jobs("timing", exclusive=True), targets=UNIT_TESTS),
    Suite("sim-short", "short", "50 simulator seeds", in_background(ctest_jobs("sim-short")), targets=("graftd_sim",)),
    Suite("unit", "short", "the unit tests of every module", unit_jobs, targets=UNIT_TESTS),
    Suite("scenarios", "short", "scripted Raft scenarios", in_background(ctest_jobs("scenarios")),
          targets=("graftd_scenarios",)),
    Suite("tutorial", "short", "the commands of the tutorial",
          pytest_suite("tutorial", f"{PAGES}::test_commands", "-k", "tutorial.md", "-raP")),
    Suite("e2e-short", "short", "end-to-end tests of every subcommand and every guarantee",
          pytest_suite("e2e_short", "test/system/e2e", WORKERS, "-m", "short")),
    Suite("runner", "extended", "the test runner counts test cases and ends its jobs",
          pytest_suite("run_test", "test/run_test.py", "test/conftest_test.py", exclusive=False), targets=()),
    Suite("lint", "extended", "formatting, layering, and links and flags in the documentation",
          in_background(lint_jobs), ("lint",)),
    Suite("static", "extended", "ShellCheck on the shell scripts and flake8 on the Python code", static_jobs,
          ("static",), targets=()),

    Suite("clang-tidy", "analysis", "clang's warnings, clang-tidy and the static analyzer",
          command("clang-tidy", "scripts/dev/clang-tidy.sh"), ("clang",), targets=()),
    Suite("dev", "analysis", "the preset dev builds, so every file includes what it uses",
          command("dev", "build/dev/graftd", "version"), preset="dev", targets=("all",)),

    Suite("fuzz", "sanitizers", "libFuzzer on every parser of external input",
          command("fuzz", "scripts/dev/fuzz.sh", "--seconds", "60"), ("clang",), targets=()),
    Suite("asan", "sanitizers", "AddressSanitizer and UndefinedBehaviorSanitizer",
          command("asan", "scripts/dev/sanitize.sh", "address", timeout_s=7200), ("clang",), targets=()),
    Suite("tsan", "sanitizers", "ThreadSanitizer",
          command("tsan", "scripts/dev/sanitize.sh", "thread", timeout_s=7200), ("clang", "e2e"), targets=()),

    Suite("sim-full", "simulation", "15,200 simulator seeds", ctest_jobs("sim-full"), targets=SIMULATORS),
    Suite("mutants", "simulation", "injected bugs that the scenarios or the simulator must catch",
          ctest_jobs("mutants"), preset="mutants", targets=("graftd_sim", "graftd_scenarios", "scenarios_test")),

    Suite("remedies", "stress", "follows every message that advises to force, move, delete, restore or replace",
          pytest_suite("remedies", "test/system/remedies/remedies_test.py", "--numprocesses=8"), ("e2e",)),
    Suite("hostile", "stress", "attacks on three nodes, and the most expensive request for every method",
          hostile_jobs, ("e2e",)),
    Suite("timings", "stress", "vizor and its web UI under a million events", timing_jobs, ("e2e",),
          targets=E2E_PROGRAMS),

    Suite("upgrade", "compatibility", "a rolling upgrade from the commit in test/previous-release.txt",
          pytest_suite("upgrade", "test/system/e2e", WORKERS, "-k", "upgrade", environment=NO_ALARMS,
                       program="scripts/dev/with-previous-release.sh scripts/dev/pytest.sh"), ("e2e",)),
    Suite("call-lifecycle", "compatibility", "how calls begin and end at starts, stops and denials, on graftd and etcd",
          pytest_suite("call-lifecycle", "test/system/compat/call_lifecycle_test.py", timeout_s=900), ("e2e",)),
    Suite("service", "compatibility", "every service state on every surface, and with etcd's Go client",
          pytest_suite("service", "test/system/compat/service_test.py", WORKERS, timeout_s=900), ("e2e", "programs")),
    Suite("kubernetes", "compatibility", "kube-apiserver on graftd (needs kube-apiserver or micromamba)",
          compat_jobs("kubernetes", "test/system/compat/kubernetes_test.py"), ("e2e",)),
    Suite("archive-k8s", "compatibility", "an archive of Kubernetes on etcd: undo, and a restore from S3",
          compat_jobs("archive-k8s", "test/system/compat/archive_kubernetes_test.py"), ("e2e", "programs")),
    Suite("patroni", "compatibility", "Patroni on graftd",
          compat_jobs("patroni", "test/system/compat/patroni_test.py"), ("programs",)),
    Suite("libraries", "compatibility", "etcd client libraries for Python and Node.js",
          compat_jobs("libraries", "test/system/compat/libraries_test.py"), ("programs",)),
    Suite("examples", "compatibility", "the programs in docs/examples",
          compat_jobs("examples", "test/system/compat/examples_test.py"), ("e2e", "programs")),
    Suite("hashicorp", "compatibility", "vizor shows the log lines of a real hashicorp/raft cluster",
          pytest_suite("hashicorp", "test/system/compat/hashicorp_test.py", exclusive=False), ("programs",)),

    Suite("helm", "packaging", "the Helm chart: lint, a dry run, and its network policies",
          compat_jobs("helm", "test/system/compat/helm_test.py"), ("e2e", "manifests")),
    Suite("kubelet", "packaging", "the Helm chart and kubeadm under three real kubelets (needs root)",
          pytest_suite("kubelet", "test/deployment/kubelet", *STEPS, program="test/system/compat/with-tools.sh",
                       timeout_s=3600),
          ("e2e", "manifests", "machines")),
    Suite("course-file", "packaging", "graftd-lessons.html equals vizor's lessons, in Chromium, Firefox and WebKit",
          command("course-file", "test/system/ui/file/run.sh"), ("e2e", "browsers")),
    Suite("site", "packaging", "the documentation site builds, and its search finds the right pages",
          command("site", "sh", "-c", "scripts/dev/site.sh && node test/system/docs/search.test.mjs", exclusive=False),
          ("site",), targets=()),
    Suite("docker", "packaging", "the images and scripts on a real Docker daemon (needs root)",
          pytest_suite("docker", "test/deployment/docker/docker_test.py", *STEPS), ("machines",)),
    Suite("package", "packaging", "the Debian package on fresh systems (needs root)",
          pytest_suite("package", "test/deployment/package/package_test.py", *STEPS), ("machines",),
          preset="artifacts"),
    Suite("release", "packaging", "the release artifacts, built and installed on fresh systems (needs root)",
          pytest_suite("release", "test/deployment/release/artifacts_test.py", *STEPS), ("machines",),
          preset="artifacts", targets=("graftd", "graftd-static")),
    Suite("systemd", "packaging", "Debian's etcd unit with graftd as its binary (needs root)",
          pytest_suite("systemd", "test/deployment/release/etcd_unit_test.py", *STEPS), ("machines",),
          preset="artifacts"),
    Suite("compose", "packaging", "graftd's Compose file, and one for etcd with graftd as its image (needs root)",
          pytest_suite("compose", "test/deployment/release/compose_test.py",
                       "test/deployment/release/etcd_compose_test.py", *STEPS), ("machines",)),
    Suite("conda", "packaging", "both README commands with environment.yml (needs root)",
          pytest_suite("conda", "test/deployment/systems/conda_test.py", "--capture=no", timeout_s=5400),
          ("machines",), targets=()),
    Suite("debian", "packaging", "the toolchain and both README commands on a fresh Debian 12 and 13 (needs root)",
          pytest_suite("debian", "test/deployment/systems/debian_test.py", "--capture=no", timeout_s=7200),
          ("machines",), targets=()),
    Suite("vm", "packaging", "tc and nft faults in a real kernel under qemu",
          command("vm", "test/deployment/vm/run.sh"), ("machines",)),

    Suite("large-store", "manual", "3 GiB on three nodes through faults and a restore, and 8 GiB on one node",
          pytest_suite("large-store", "test/stress/bench/large_store_test.py", *STEPS), ("e2e",)),
    Suite("large-archive", "manual", "an archive of seven million changes, and an archiver under 5,000 per second",
          pytest_suite("large-archive", "test/stress/bench/large_archive_test.py", *STEPS), ("e2e",)),
    Suite("arm", "manual", "the unit tests, the scenarios and a failover on aarch64 under qemu (needs root)",
          pytest_suite("arm", "test/deployment/systems/arm_test.py", "--capture=no", timeout_s=7200),
          ("machines",), targets=()),
    Suite("soak", "manual", "two hours of load and faults on a secured cluster with an archiver and vizor",
          pytest_suite("soak", "test/stress/soak/soak_test.py", *STEPS, timeout_s=10800), ("e2e",)),
]


def suites_and_options():
    """Yields each suite, and then each of its options as a suite with the name SUITE:OPTION."""
    for suite in SUITES:
        yield suite
        for option in suite.options:
            yield dataclasses.replace(suite, name=f"{suite.name}:{option.name}", tier=option.tier,
                                      description=option.description, jobs=option.jobs,
                                      packages=suite.packages + option.packages, options=())


def junit_cases(report):
    """Returns the test cases in a JUnit report of pytest, or none if pytest did not finish writing it."""
    try:
        return ElementTree.parse(report).findall(".//testcase[@name]")
    except (OSError, ElementTree.ParseError):
        return []


def count_junit_cases(report):
    """Returns (passed, failed, skipped). A test whose cleanup also fails has two entries, but counts once."""
    seen, failed, skipped = set(), set(), set()
    for case in junit_cases(report):
        name = case.get("classname"), case.get("name")
        seen.add(name)
        if case.findall("failure") or case.findall("error"):
            failed.add(name)
        if case.findall("skipped"):
            skipped.add(name)
    return len(seen - failed - skipped), len(failed), len(skipped - failed)


def count_cases(output, exit_code, report=None):
    """Returns (passed, failed, skipped). A job with neither a JUnit `report` nor totals counts as one test case."""
    if report:
        totals = [count_junit_cases(report)]
    else:
        totals = re.findall(r"^(?:\w+: )?(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$", output, re.M)
    if totals:
        passed, failed, skipped = (int(number or 0) for number in totals[-1])
    else:
        # The totals of Node.js's test runner, which may have run several times.
        passed, failed, skipped = (sum(map(int, re.findall(rf"^[#ℹ] {outcome} (\d+)$", output, re.M)))
                                   for outcome in ("pass", "fail", "skipped"))
    if exit_code == EXIT_SKIPPED:
        return passed, failed, max(skipped, 1)
    if exit_code != 0:
        return passed, max(failed, 1), skipped
    if passed + failed + skipped == 0:
        return (0, 1, 0) if totals else (1, 0, 0)  # totals of zero mean that nothing was tested
    return passed, failed, skipped


def find_processes(job, known=()):
    """Returns the IDs of the live processes of `job`, or of the whole run if it is None, and of those in `known`."""
    marker = f"{JOB_VARIABLE}={job.name}\0" if job else JOB_VARIABLE
    found, parents = set(), {}
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with contextlib.suppress(OSError):  # The process has exited, or belongs to another user.
            state, parent, *_ = pathlib.Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()
            if state != b"Z":
                parents[pid] = int(parent)
                if pid in known or marker.encode() in pathlib.Path(f"/proc/{pid}/environ").read_bytes():
                    found.add(pid)
    while children := {pid for pid, parent in parents.items() if parent in found} - found:
        found |= children  # These have cleared their environment.
    return found


def signal_processes(pids, number):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.kill(pid, number)


def end_processes(job=None, interrupt=True):
    """Interrupts the processes as Ctrl-C does, so that tests remove their files and mounts, and then kills them."""
    pids = find_processes(job)
    if interrupt:
        signal_processes(pids, signal.SIGINT)
    deadline = time.monotonic() + GRACE_S
    while pids := find_processes(job, pids):
        if time.monotonic() > deadline:
            signal_processes(pids, signal.SIGKILL)
        time.sleep(0.1)


def exit_on_signal(wakeup):
    """Runs in a thread. Python would not call a handler if the signal arrives just before the main thread blocks."""
    number = os.read(wakeup, 1)[0]
    STARTING.acquire(timeout=GRACE_S)  # The main thread may have been stopped while it held the lock.
    # Ctrl-C has reached the jobs too, and a second SIGINT would abort their cleanup.
    end_processes(interrupt=number != signal.SIGINT)
    os._exit(128 + number)


def hold_main_thread(_number, _frame):
    """Keeps the main thread from starting anything, or from exiting, while exit_on_signal() ends the processes."""
    threading.Event().wait()


def run_job(job):
    begin = time.monotonic()
    environment = {**os.environ, "PYTHONUNBUFFERED": "1", JOB_VARIABLE: job.name, **job.environment}
    log_path = LOGS / f"{job.name}.log"
    arguments, junit_report = list(job.command), None
    if job.is_pytest:
        junit_report = LOGS / f"{job.name}.xml"
        junit_report.unlink(missing_ok=True)
        arguments.append(f"--junitxml={junit_report}")
    # The output goes to a file, not a pipe, so that a process that outlives the job cannot block us.
    with open(log_path, "wb") as log, open(log_path, "rb") as reader:
        with STARTING:
            process = subprocess.Popen(arguments, cwd=job.directory, env=environment,
                                       stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        timer = threading.Timer(job.timeout_s, end_processes, [job])
        timer.daemon = True
        timer.start()
        while job.exclusive:
            running = process.poll() is None
            sys.stdout.buffer.write(reader.read())
            sys.stdout.flush()
            if not running:
                break
            time.sleep(0.1)
        exit_code = process.wait()
        timer.cancel()
        timer.join()
    seconds = time.monotonic() - begin
    output = log_path.read_text(errors="replace")
    if seconds >= job.timeout_s:
        exit_code = 1
        output += f"\nThe job was killed after its time limit of {job.timeout_s:.0f} s.\n"
    result = Result(job.name, seconds, output, *count_cases(output, exit_code, junit_report))
    if junit_report:
        result.skip_reasons = [f"SKIPPED {case.get('name')}: {skip.get('message')}"
                               for case in junit_cases(junit_report) for skip in case.findall("skipped")]
        result.skip_reasons += re.findall(r"^SKIPPED: .*$", output, re.M)  # single blocks of a document
    else:
        result.skip_reasons = re.findall(r"^.*(?:SKIPPED|^skipped: |^﹣).*$", output, re.M)
    if result.failed:
        status = "FAILED"
    elif result.passed:
        status = "ok"
    else:
        status = "skipped"
    # One write, because several jobs may finish at once.
    sys.stdout.write(f"{status:8}{job.name} ({seconds:.1f} s, {summary([result])})\n")
    sys.stdout.flush()
    return result


def run_jobs(jobs, begin):
    """Runs the non-exclusive jobs in parallel, then the exclusive ones one at a time."""
    shared = [job for job in jobs if not job.exclusive]
    if shared:
        heading(f"{len(shared)} jobs in parallel", begin)
    with concurrent.futures.ThreadPoolExecutor(POOL_SIZE) as pool:
        results = list(pool.map(run_job, shared))
    for job in jobs:
        if job.exclusive:
            heading(job.name, begin)
            results.append(run_job(job))
    return results


def build_preset(preset, targets):
    """Returns a failed Result, or None if the build succeeded. Ninja shows the progress."""
    steps = [["cmake", "--preset", preset, "--log-level=WARNING"],
             ["cmake", "--build", "--preset", preset, "--target", *targets]]
    if all(subprocess.run(step, cwd=REPOSITORY, check=False).returncode == 0 for step in steps):
        return None
    return Result(f"build_{preset}", 0, "The compiler's errors are above.", failed=1)


def heading(text, begin):
    print(f"\n== {text} (at {time.monotonic() - begin:.0f} s)", flush=True)


def run_suites(suites, preset, begin):
    heading("packages", begin)
    groups = sorted({"test"}.union(*(suite.packages for suite in suites)))
    if subprocess.run(["scripts/install-deps.sh", *groups], cwd=REPOSITORY, check=False).returncode:
        return [Result("install-deps", 0, "The reason is above.", failed=1)]
    targets = sorted({target for suite in suites if not suite.preset for target in suite.targets})
    if targets:
        heading(f"build {preset}", begin)
        if failure := build_preset(preset, targets):
            return [failure]
    failures, jobs = [], []
    for suite in suites:
        if suite.preset:
            heading(f"build {suite.preset}", begin)
            if failure := build_preset(suite.preset, suite.targets):
                failures.append(failure)
                continue
        build = REPOSITORY / "build" / (suite.preset or preset)
        jobs += [dataclasses.replace(job, environment={"GRAFTD": str(build / "graftd"), **job.environment})
                 for job in suite.jobs(build)]
    return failures + run_jobs(jobs, begin)


def summary(results):
    return ", ".join(f"{sum(getattr(result, outcome) for result in results)} {outcome}"
                     for outcome in ("passed", "failed", "skipped"))


def report_omitted(suites):
    print("\nNot run (scripts/test.sh --list describes each suite):")
    for tier in GROUPS:
        if omitted := [suite.name for suite in suites_and_options() if suite.tier == tier and suite not in suites]:
            print(f"  scripts/test.sh {tier if tier in TIERS else 'SUITE':15}{', '.join(omitted)}")


def report(suites, results, begin):
    heading("summary", begin)
    for result in results:
        for reason in result.skip_reasons:
            print(f"{result.name}: {reason.strip()[:200]}")
    for result in results:
        if result.failed:
            print(f"\nFAILED: {result.name}. The end of its output (build/test-logs/{result.name}.log):")
            print("\n".join(result.output.splitlines()[-60:]))
    report_omitted(suites)
    print(summary(results))


def list_suites():
    for group, subject in GROUPS.items():
        print(f"{group}: {subject}")
        for suite in suites_and_options():
            if suite.tier == group:
                print(f"  {suite.name:17}{suite.description}")
        print()


def choose_suites(parser, options):
    known = [*TIERS, *(suite.name for suite in suites_and_options())]
    for name in options.suites:
        if name not in known:
            parser.error(f'unknown group, suite or option "{name}"; the choices are {", ".join(known)}')
    names = options.suites or ["short"]
    return [suite for suite in suites_and_options() if suite.name in names or suite.tier in names]


def main():
    parser = argparse.ArgumentParser(prog="scripts/test.sh", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--list", action="store_true", help="list the suites and their options by tier and group")
    parser.add_argument("--preset", choices=("release", "dev"), default="release",
                        help="the CMake preset to build and test (default: release)")
    parser.add_argument("suites", nargs="*", metavar="SUITE[:OPTION]",
                        help="a tier, a group, or a suite or option from --list")
    options = parser.parse_args()
    if options.list:
        list_suites()
        return 0
    suites = choose_suites(parser, options)
    begin = time.monotonic()
    os.environ[JOB_VARIABLE] = ""
    wakeup, wakeup_writer = os.pipe()
    os.set_blocking(wakeup_writer, False)
    signal.set_wakeup_fd(wakeup_writer)
    threading.Thread(target=exit_on_signal, args=[wakeup], daemon=True).start()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:  # nohup
            signal.signal(number, hold_main_thread)
    LOGS.mkdir(parents=True, exist_ok=True)
    results = run_suites(suites, options.preset, begin)
    report(suites, results, begin)
    return 1 if any(result.failed for result in results) else 0


if __name__ == "__main__":
    sys.exit(main())
