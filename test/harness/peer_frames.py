"""Encodes the frames of the peer protocol (net/peers/frame.hpp)."""

import ctypes
import time

WIRE_VERSION = bytes([3])  # raft::wire_version

_xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
_xxh3.argtypes = (ctypes.c_char_p, ctypes.c_size_t)
_xxh3.restype = ctypes.c_uint64


def checksum(data):
    return _xxh3(bytes(data), len(data)).to_bytes(8, "little")[:4]


def frame(payload):
    header = len(payload).to_bytes(4, "little") + checksum(payload)
    return header + checksum(header) + payload


def encode_varint(value):
    encoded = b""
    while value >= 0x80:
        encoded += bytes([value & 0x7F | 0x80])
        value >>= 7
    return encoded + bytes([value])


def encode_string(value):
    return encode_varint(len(value)) + value.encode()


def hello_frame(cluster, recipient, address_book=(), sender="joker", storage_id="0"):
    """Returns the handshake frame that opens a peer connection.

    `address_book` contains tuples of (node ID, incarnation, peer address, HTTP address). A valid handshake has
    exactly one, for the sender. `storage_id` is hexadecimal.
    """
    address_book = address_book or [(sender, 0, "", "")]
    payload = b"graftd peer " + WIRE_VERSION + encode_string(cluster) + encode_string(sender)
    payload += int(storage_id, 16).to_bytes(8, "little")
    payload += encode_varint(time.time_ns() // 1000) + encode_string(recipient)
    payload += encode_varint(0) + encode_varint(0) + encode_varint(len(address_book))
    for name, incarnation, raft, http in address_book:
        payload += encode_string(name) + encode_varint(0) + encode_varint(incarnation)
        payload += encode_string(raft) + encode_string(http)
    return frame(payload)
