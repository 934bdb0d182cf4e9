"""Wrappers around the load generators: `graftd client bench` and wrk."""

import json
import re
import subprocess
import threading

from clusters import PROGRAM


def bench_command(cluster, endpoints, *flags):
    return [PROGRAM, "client", "-endpoints", ",".join(endpoints), "-timeout", "20s", "-o", "json",
            "bench", "-keep", "-api", cluster.api, *map(str, flags)]


def bench(cluster, endpoints, *flags):
    """Runs `graftd client bench` and returns its JSON report."""
    result = subprocess.run(bench_command(cluster, endpoints, *flags),
                            capture_output=True, text=True, check=False, timeout=900)
    if not result.stdout:
        raise RuntimeError(f"{cluster.name}: {result.stderr}")
    return json.loads(result.stdout)


def no_errors(report):
    """Returns the report unchanged. Raises RuntimeError if any request failed."""
    if report["errors"]:
        raise RuntimeError(f"requests failed during the measurement: {report['errors']}")
    return report


def fill(cluster, keys, *flags):
    """Writes each of `keys` keys once."""
    no_errors(bench(cluster, [cluster.endpoint(cluster.leader())], "-count", keys, "-keys", keys,
                    "-distribution", "sequential", *flags))


class SteadyWrites:
    """A context manager that sends 500 writes per second to the leader in the background.

    Leaving the context waits until `seconds` have passed. p99_ms() is available after that.
    """

    def __init__(self, cluster, keys, seconds):
        self.thread = threading.Thread(target=self.run, args=(cluster, keys, seconds))

    def run(self, cluster, keys, seconds):
        self.report = bench(cluster, [cluster.endpoint(cluster.leader())], "-rate", 500,
                            "-connections", 16, "-keys", keys, "-duration", f"{seconds}s")

    def __enter__(self):
        self.report = None
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.thread.join()

    def p99_ms(self):
        return no_errors(self.report)["writes"]["p99_us"] / 1000


def wrk(url, *flags):
    """Runs wrk and returns the requests per second. Raises RuntimeError if any request failed."""
    out = subprocess.run(["wrk", "-t1", *flags, url], capture_output=True, text=True,
                         check=True).stdout
    if "Non-2xx" in out or "Socket errors" in out:
        raise RuntimeError(out)
    return float(re.search(r"Requests/sec:\s+([\d.]+)", out).group(1))
