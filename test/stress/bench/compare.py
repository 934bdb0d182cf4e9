"""Benchmarks `graftd etcd` against etcd over gRPC, and prints a Markdown table.

GRAFTD names the graftd binary (default: the release build), and ETCD the etcd binary (default: etcd).
The data directories are created in TMPDIR. Each result is also printed to standard error as soon as it
is known. The exit code is 1 if a request failed, an event was missing or a leader changed unexpectedly.
"""

import argparse
import collections
import datetime
import os
import signal
import statistics
import subprocess
import sys
import tempfile

from stress.bench import workloads
from stress.bench.clusters import ComparedCluster
from harness import graftd, real_etcd
from harness.grpc_client import GrpcError
from harness.objects import GIB, parse_size

HERE = os.path.dirname(os.path.abspath(__file__))
GO_LIBRARIES = "/usr/share/gocode"  # The GOPATH of Debian's Go library packages.
CLOUD_DISK_MIB_PER_S = 125
TLS_MODES = {"on": ["mutual"], "off": ["none"], "both": ["mutual", "none"]}


def build_tools(directory):
    """Builds the programs `load` and `cloud_disk` in `directory`."""
    subprocess.run(["go", "build", "-o", os.path.join(directory, "load")], cwd=os.path.join(HERE, "load"),
                   env={**os.environ, "GO111MODULE": "off", "GOPATH": GO_LIBRARIES}, check=True)
    subprocess.run(["cc", "-O2", "-pthread", "-o", os.path.join(directory, "cloud_disk"),
                    os.path.join(HERE, "cloud_disk.c")], check=True)


def make_certificates(directory):
    """Creates a CA and one certificate for all members and clients. Like kubeadm, it uses RSA keys."""
    def make(name, *arguments):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={name}",
                        "-keyout", f"{name}.key", "-out", f"{name}.crt", *arguments],
                       cwd=directory, capture_output=True, check=True)
    make("ca", "-addext", "keyUsage=keyCertSign")
    make("tls", "-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE",
         "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "extendedKeyUsage=serverAuth,clientAuth")


def format_result(result):
    if result is None:
        return "n/a"
    return f"{result:,.0f}" if result >= 100 else f"{result:#.3g}"


def format_ratio(result, reference):
    return format_result(result / reference if result is not None and reference else None)


class Comparison:
    """Runs the scenarios on each system in turn, and collects the results."""

    def __init__(self, options, directory):
        self.options = options
        self.directory = directory  # Holds the tools and the certificates.
        self.commands = {"graftd": [graftd(), "etcd"], "etcd": [real_etcd()]}
        if options.before:
            self.commands["before"] = [os.path.abspath(options.before), "etcd"]
        # Maps a measurement, a TLS mode and a system to the result of each round.
        self.results = collections.defaultdict(lambda: collections.defaultdict(list))
        self.problems = []

    def run(self, scenario):
        names = list(scenario.workloads)
        if not set(names) & set(self.options.only):
            return
        selected = [names[0], *(name for name in names[1:] if name in self.options.only)]
        modes = [scenario.tls] if scenario.tls else TLS_MODES[self.options.tls]
        for tls in modes:
            for _ in range(self.options.rounds if scenario.is_repeated else 1):
                for system in self.commands:
                    self.run_round(scenario, selected, system, tls)

    def make_cluster(self, scenario, system, tls):
        command = [*self.commands[system], f"--quota-backend-bytes={2 * self.options.size + 2 * GIB}"]
        if scenario.fsync_ms:
            command = [os.path.join(self.directory, "cloud_disk"), str(scenario.fsync_ms),
                       str(CLOUD_DISK_MIB_PER_S), *command]
        return ComparedCluster(system, command, self.directory if tls == "mutual" else None, scenario.variables,
                               scenario.distance_ms, scenario.members)

    def run_round(self, scenario, names, system, tls):
        """Runs workloads on a new cluster. A failure is recorded, so that the other results are not lost."""
        cluster = self.make_cluster(scenario, system, tls)
        run = workloads.Run(cluster, os.path.join(self.directory, "load"), self.options)
        try:
            with cluster:
                if scenario.limits_memory:
                    cluster.limit_memory(self.options.memory_limit)
                cluster.start().settle()
                term = cluster.term()
                for name in names:
                    for measurement, result in scenario.workloads[name](run):
                        print(f"{system}, TLS {tls}: {measurement}: {format_result(result)}", file=sys.stderr)
                        self.results[measurement][tls, system].append(result)
                # A single member has no rival, and may have been killed at its memory limit.
                if scenario.members > 1 and not scenario.fails_leader and cluster.term() != term:
                    run.problems.append("there was an election")
        except (AssertionError, GrpcError, OSError, subprocess.SubprocessError, ZeroDivisionError) as error:
            run.problems.append(f"aborted: {error}")
        self.problems += [f"{system}, TLS {tls}, {' and '.join(names)}: {problem}" for problem in run.problems]

    def table(self):
        references = [system for system in self.commands if system != "graftd"]
        header = ["Measurement", "TLS", "graftd"]
        for system in references:
            header += [system, f"graftd / {system}"]
        rows = [header, ["---", "---"] + ["---:"] * (len(header) - 2)]
        for measurement, rounds in self.results.items():
            medians = {key: statistics.median(results) for key, results in rounds.items()}
            for tls in sorted({tls for tls, _ in rounds}):
                result = medians.get((tls, "graftd"))
                row = [measurement, tls, format_result(result)]
                for reference in (medians.get((tls, system)) for system in references):
                    row += [format_result(reference), format_ratio(result, reference)]
                rows.append(row)
        return "\n".join(f"| {' | '.join(row)} |" for row in rows)


def describe_conditions(options):
    versions = [subprocess.check_output([program, "--version"], text=True).splitlines()[0].replace(" Version:", "")
                for program in (graftd(), real_etcd())]
    return (f"{' and '.join(versions)} on {len(os.sched_getaffinity(0))} cores, {datetime.date.today()}, "
            f"with {options.rounds} × {options.seconds:g} s per timed workload.")


def parse_names(text):
    names = text.split(",")
    if unknown := [name for name in names if name not in workloads.NAMES]:
        raise argparse.ArgumentTypeError(f'unknown workload "{unknown[0]}"; choose from {", ".join(workloads.NAMES)}')
    return names


def parse_options():
    parser = argparse.ArgumentParser(prog="scripts/dev/bench.sh", description=__doc__)
    parser.add_argument("--only", type=parse_names, default=workloads.DEFAULT_NAMES, metavar="NAME,...",
                        help=f"run only these workloads: {', '.join(workloads.NAMES)} "
                             f"(default: those up to {workloads.DEFAULT_NAMES[-1]})")
    parser.add_argument("--tls", choices=TLS_MODES, default="both",
                        help="mutual TLS on the client and peer ports (default: %(default)s)")
    parser.add_argument("--rounds", type=int, default=3, metavar="N",
                        help="rounds of each timed workload (default: %(default)s)")
    parser.add_argument("--seconds", type=float, default=3, metavar="N",
                        help="duration of such a round (default: %(default)s)")
    parser.add_argument("--steady-seconds", type=float, default=40, metavar="N",
                        help="duration of the workloads that put at a fixed rate (default: %(default)s)")
    parser.add_argument("--idle-seconds", type=float, default=3600, metavar="N",
                        help="duration of the workload idle, for each system (default: %(default)s)")
    parser.add_argument("--size", type=parse_size, default="1GiB",
                        help="total size of the values that the loads write (default: %(default)s)")
    parser.add_argument("--memory-limit", type=parse_size, default="512MiB", metavar="SIZE",
                        help="the member's memory in watchers, writers and versions (default: %(default)s)")
    parser.add_argument("--before", metavar="PATH", help="also measure this graftd binary, and compare with it")
    return parser.parse_args()


def main():
    options = parse_options()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # The clusters stop as they do on Ctrl-C.
    conditions = describe_conditions(options)
    with tempfile.TemporaryDirectory(prefix="bench-tools-") as directory:
        build_tools(directory)
        make_certificates(directory)
        comparison = Comparison(options, directory)
        for scenario in workloads.SCENARIOS:
            comparison.run(scenario)
    print(f"{conditions}\n\n{comparison.table()}\n")
    for problem in comparison.problems:
        print(f"* {problem}")
    return 1 if comparison.problems else 0


if __name__ == "__main__":
    sys.exit(main())
