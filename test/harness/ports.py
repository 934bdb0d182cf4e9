"""Allocates ports on loopback."""

import random
import socket


class Ports:
    """Allocates unused TCP ports below the kernel's ephemeral port range. Thread-safe.

    A port is unbound before its server starts and during a restart. An abstract Unix socket with the port's number
    in its name therefore reserves it against all other tests on the machine, until the test ends.
    """

    reservations = []

    @classmethod
    def allocate(cls, count=1, offsets=(0,)):
        """Returns a port, and reserves `count` consecutive ports at each of the `offsets` from it."""
        while True:
            first = random.SystemRandom().randrange(15000, 31000)
            if all(cls.reserve(first + offset + index) for offset in offsets for index in range(count)):
                return first

    @classmethod
    def reserve(cls, port):
        reservation = socket.socket(socket.AF_UNIX)
        try:
            reservation.bind(f"\0graftd-test-port-{port}")
        except OSError:
            reservation.close()
            return False
        cls.reservations.append(reservation)
        return cls.is_free(port)

    @staticmethod
    def is_free(port):
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
                return True
            except OSError:
                return False
