"""Compares a lone write with the least that the disk and the network allow. See workloads.py."""

import os
import socket
import statistics
import subprocess
import tempfile
import time

SAMPLES = 1000
PAGE = bytes(4096)
VALUE = bytes(256)


def median_ms(action):
    times = []
    for _ in range(SAMPLES):
        begin = time.perf_counter()
        action()
        times.append(time.perf_counter() - begin)
    return statistics.median(times) * 1000


def fsync_ms(directory):
    """Times the cheapest durable write, which overwrites a page of a file and changes no metadata."""
    with tempfile.TemporaryFile(dir=directory, buffering=0) as file:
        file.write(PAGE * SAMPLES)
        os.fsync(file.fileno())
        file.seek(0)

        def write():
            file.write(PAGE)
            os.fdatasync(file.fileno())
        return median_ms(write)


def round_trip_ms():
    """Times an echo from another process over TCP."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        client = socket.create_connection(listener.getsockname())
        server, _ = listener.accept()
    with server, subprocess.Popen(["cat"], stdin=server, stdout=server), client:
        def echo():
            client.sendall(VALUE)
            client.recv(len(VALUE), socket.MSG_WAITALL)
        return median_ms(echo)


def lone_write(run):
    floor_ms = fsync_ms(run.cluster.directory) + 2 * round_trip_ms()
    write_ms = run.load("put", clients=1, connections=1, objects=1000, value_bytes=len(VALUE))["p50"]
    yield "lone put, p50 (ms)", write_ms
    yield "lone put, as a multiple of one fsync and two round trips", write_ms / floor_ms
