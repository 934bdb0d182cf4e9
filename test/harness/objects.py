"""Writes and verifies Kubernetes-shaped objects of 1 to 20 KiB through the etcd API."""

import argparse
import collections
import concurrent.futures
import copy
import functools
import random
import re
import time

from harness.grpc_client import GrpcConnection, GrpcError, header_revision
from harness.wire import RANGE, TXN, field, parse_fields, varint

MIB, GIB = 1 << 20, 1 << 30
RETRY_TIMEOUT_S = 120
VALUE_BYTES_MAX = 20 << 10
# Each value is a slice of these bytes, so it costs nothing to generate and cannot be compressed.
RANDOM_BYTES = random.Random(1).randbytes(MIB + VALUE_BYTES_MAX)
# A log-uniform distribution from 1 to 20 KiB, with a mean of 6.3 KiB. Object n has SIZES[n % len(SIZES)].
SIZES = [round(1024 * 20 ** (rank * 389 % 1009 / 1008)) for rank in range(1009)]
EQUAL_MOD_REVISION = field(2, 2)  # Compare.target = MOD; EQUAL is the default result.


def parse_size(text):
    """Parses a command-line size such as 100MiB or 0.5GiB into bytes."""
    if not (match := re.fullmatch(r"(\d+(?:\.\d+)?)(MiB|GiB)", text)):
        raise argparse.ArgumentTypeError(f'invalid size "{text}"; write it like 100MiB or 1GiB')
    return int(float(match[1]) * (MIB if match[2] == "MiB" else GIB))


def key(number):
    """Returns the key of an object. All keys have the same length and sort like their numbers."""
    return b"/registry/pods/namespace-%05d/pod-%08d" % (number // 1000, number)


KEY_BYTES = len(key(0))


def key_range(numbers):
    """Returns the key and range_end fields that select the objects of the range `numbers`."""
    return field(1, key(numbers.start)) + field(2, key(numbers.stop))


def value_size(number):
    return SIZES[number % len(SIZES)]


def value_bytes(numbers):
    return sum(map(value_size, numbers))


def stored_bytes(numbers):
    """Returns the size of the keys and values of one version of each object."""
    return value_bytes(numbers) + KEY_BYTES * len(numbers)


def count_for(size):
    """Returns the number of objects whose values take about `size` bytes."""
    return max(1, round(size * len(SIZES) / sum(SIZES)))


def value(number, version):
    start = (number * 7919 + version * 104729) % MIB
    return RANDOM_BYTES[start:start + value_size(number)]


@functools.lru_cache(None)
def put_framing(size):
    """Returns the bytes before the key and before the value of a put in a transaction's success branch."""
    put = field(2, field(2, field(1, key(0)) + field(2, bytes(size))))
    before_key, _, rest = put.partition(key(0))
    return before_key, rest[:-size]


@functools.lru_cache(4096)
def compare_framing(revision):
    """Returns the bytes before and after the key of a comparison of the key's mod_revision."""
    after_key = field(6, revision)
    size = len(EQUAL_MOD_REVISION + field(3, key(0)) + after_key)
    return b"\x0a" + varint(size) + EQUAL_MOD_REVISION + b"\x1a" + varint(KEY_BYTES), after_key


class Client:
    """A context manager that retries failed calls, on the next port if the connection failed."""

    def __init__(self, ports):
        self.ports = collections.deque(ports)
        self.connection = None
        self.errors = collections.Counter()  # The failed attempts by message.

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.disconnect()

    def disconnect(self):
        if self.connection:
            self.connection.close()
        self.connection = None

    def call(self, method, request):
        """Returns the fields of the response, and whether an earlier attempt failed."""
        deadline, is_retry = time.monotonic() + RETRY_TIMEOUT_S, False
        while True:
            try:
                self.connection = self.connection or GrpcConnection(self.ports[0])
                return self.connection.call(method, request), is_retry
            except (GrpcError, OSError) as error:
                if time.monotonic() > deadline:
                    raise
                self.errors[re.sub(r"\d+", "N", str(error))] += 1
                self.disconnect()
                if isinstance(error, OSError):
                    self.ports.rotate(-1)
            is_retry = True
            time.sleep(0.05)


class Objects:
    """The objects that a store is expected to hold. They are numbered from 0.

    Threads may write concurrently, but each object must have one writer at a time.
    """

    def __init__(self):
        self.versions = []
        self.mod_revisions = []  # 0 for an object that has not been written.

    @property
    def numbers(self):
        return range(len(self.versions))

    def grow(self, size):
        """Adds unwritten objects until the values take `size` bytes, and returns their numbers."""
        added = range(len(self.versions), count_for(size))
        self.versions += [0] * len(added)
        self.mod_revisions += [0] * len(added)
        return added

    def revision(self):
        return max(self.mod_revisions)

    def frozen(self):
        """Returns a copy that later writes do not change."""
        past = copy.copy(self)
        past.versions, past.mod_revisions = list(self.versions), list(self.mod_revisions)
        return past

    def write(self, client, numbers):
        """Creates or updates objects in one transaction that compares each mod_revision, as Kubernetes does."""
        compares, puts = [], []
        for number in numbers:
            name, data = key(number), value(number, self.versions[number] + 1)
            before_key, after_key = compare_framing(self.mod_revisions[number])
            compares += (before_key, name, after_key)
            before_key, before_value = put_framing(len(data))
            puts += (before_key, name, before_value, data)
        read_on_failure = field(3, field(1, field(1, key(numbers[0]))))
        response, is_retry = client.call(TXN, b"".join([*compares, *puts, read_on_failure]))
        if response.get(2) == [1]:
            revision = header_revision(response)
        else:
            # Only an earlier attempt of this transaction can have changed the objects.
            assert is_retry, f"the comparison of {key(numbers[0])} failed, although no other client writes it"
            found = parse_fields(parse_fields(response[3][0])[1][0])
            revision = parse_fields(found[2][0])[3][0]
        for number in numbers:
            self.versions[number] += 1
            self.mod_revisions[number] = revision

    def write_all(self, ports, numbers, batch=50, clients=4):
        """Writes each of `numbers` once, in random order and `batch` per transaction.

        Returns a Counter of the failed attempts by message.
        """
        order = list(numbers)
        random.Random(len(order)).shuffle(order)
        starts = iter(range(0, len(order), batch))

        def run_client(_):
            with Client(ports) as client:
                for start in starts:
                    self.write(client, order[start:start + batch])
                return client.errors

        with concurrent.futures.ThreadPoolExecutor(clients) as pool:
            return sum(pool.map(run_client, range(clients)), collections.Counter())

    def verify(self, port, at_own_revision=False, every=1):
        """Compares every `every`-th page of 500 objects, and the count, with what the node on `port` holds.

        Reads the node's current state, or with `at_own_revision` its history at this object's last write.
        """
        revision = field(4, self.revision()) if at_own_revision else b""
        with GrpcConnection(port) as connection:
            for start in self.numbers[::500 * every]:
                rest = self.numbers[start:]
                response = connection.call(RANGE, key_range(rest) + field(3, 500) + revision + field(7, 1))
                assert response[4] == [len(rest)], f"{response[4]} keys from {key(start)} on, not {len(rest)}"
                assert len(response[2]) == len(rest[:500]), f"the page at {key(start)} is incomplete"
                for number, pair in zip(rest, map(parse_fields, response[2])):
                    version = self.versions[number]
                    expected = [key(number), self.mod_revisions[number], version, value(number, version)]
                    assert [pair[index][0] for index in (1, 3, 4, 5)] == expected, f"{key(number)} differs"
