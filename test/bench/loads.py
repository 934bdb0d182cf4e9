"""The generators of load."""

import json
import re
import subprocess
import threading

from clusters import PROGRAM


def bench_command(cluster, endpoints, *flags):
    return [PROGRAM, "client", "-endpoints", ",".join(endpoints), "-timeout", "20s", "-o", "json",
            "bench", "-keep", "-api", cluster.api, *map(str, flags)]


def bench(cluster, endpoints, *flags):
    """One run of the generator; its report."""
    result = subprocess.run(bench_command(cluster, endpoints, *flags),
                            capture_output=True, text=True, check=False, timeout=900)
    if not result.stdout:
        raise RuntimeError(f"{cluster.name}: {result.stderr}")
    return json.loads(result.stdout)


def no_errors(report):
    if report["errors"]:
        raise RuntimeError(f"errors in a row that must have none: {report['errors']}")
    return report


def fill(cluster, keys, *flags):
    """Writes each of so many keys once."""
    no_errors(bench(cluster, [cluster.endpoint(cluster.leader())], "-count", keys, "-keys", keys,
                    "-distribution", "sequential", *flags))


class SteadyWrites:
    """500 writes a second by the leader for so long, beside what the context does; it ends when
    they end."""

    def __init__(self, cluster, keys, seconds):
        self.work = threading.Thread(target=self.run, args=(cluster, keys, seconds))

    def run(self, cluster, keys, seconds):
        self.report = bench(cluster, [cluster.endpoint(cluster.leader())], "-rate", 500,
                            "-connections", 16, "-keys", keys, "-duration", f"{seconds}s")

    def __enter__(self):
        self.report = None
        self.work.start()
        return self

    def __exit__(self, *_):
        self.work.join()

    def p99_ms(self):
        return no_errors(self.report)["writes"]["p99_us"] / 1000


def wrk(url, *flags):
    """Requests a second, all of which were answered well."""
    out = subprocess.run(["wrk", "-t1", *flags, url], capture_output=True, text=True,
                         check=True).stdout
    if "Non-2xx" in out or "Socket errors" in out:
        raise RuntimeError(out)
    return float(re.search(r"Requests/sec:\s+([\d.]+)", out).group(1))
