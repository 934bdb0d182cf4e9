"""Encodes the frames of the peer protocol (net/peers/frame.hpp)."""

import ctypes

WIRE_VERSION = bytes([1])  # raft::wire_version

_xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
_xxh3.argtypes = (ctypes.c_char_p, ctypes.c_size_t)
_xxh3.restype = ctypes.c_uint64


def checksum(data):
    return _xxh3(bytes(data), len(data)).to_bytes(8, "little")[:4]


def frame(payload):
    header = len(payload).to_bytes(4, "little") + checksum(payload)
    return header + checksum(header) + payload
