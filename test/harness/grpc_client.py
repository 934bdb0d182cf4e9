"""A blocking gRPC client that needs little CPU time, because it shares the cores with the servers."""

import os
import socket
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "hostile"))
import wire  # noqa: E402
from wire import RANGE, TXN, field, parse_fields, varint  # noqa: E402, F401

PREFIX_BYTES = 5  # The compression flag and the length that precede each gRPC message.


class GrpcError(Exception):
    """The server ended a call with an error status, or reset its stream."""


def header_revision(response):
    """Returns the revision in the header of a response that parse_fields() has parsed."""
    return parse_fields(response[1][0])[3][0]


class Connection:
    """A plaintext HTTP/2 connection that carries one call at a time. It is a context manager.

    The methods raise GrpcError if the call fails, and OSError if the connection fails or times out.
    """

    def __init__(self, port, timeout_s=60):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout_s)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.reader = self.socket.makefile("rb", 1 << 18)
        self.stream = -1
        self.has_ended = True
        self.chunks = []  # The DATA payloads of the current call that have not been consumed.
        self.initial_window = self.connection_window = self.stream_window = wire.DEFAULT_WINDOW
        self.unacknowledged_bytes = 0
        settings = struct.pack(">HIHI", wire.HEADER_TABLE_SIZE, 0, wire.INITIAL_WINDOW_SIZE, wire.LARGE_WINDOW)
        self.socket.sendall(wire.PREFACE + wire.frame(wire.SETTINGS, 0, 0, settings) +
                            wire.window_update(0, wire.LARGE_WINDOW))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.reader.close()
        self.socket.close()

    def call(self, method, request):
        """Performs a unary call and returns the top-level fields of the response."""
        self.start(method, request)
        while not self.has_ended:
            self.read_frame()
        return parse_fields(b"".join(self.chunks)[PREFIX_BYTES:])

    def start(self, method, request):
        """Opens a stream and sends `request` as fast as the server's flow control allows."""
        self.stream += 2
        self.stream_window, self.has_ended, self.chunks = self.initial_window, False, []
        output = [wire.frame(wire.HEADERS, wire.END_HEADERS, self.stream, wire.call_block(method, None))]
        rest = memoryview(wire.grpc_message(request))
        while rest and not self.has_ended:
            size = min(len(rest), wire.FRAME_BYTES, self.connection_window, self.stream_window)
            if size <= 0:
                self.socket.sendall(b"".join(output))
                output.clear()
                self.read_frame()
                continue
            flags = wire.END_STREAM if size == len(rest) else 0
            output += (struct.pack(">IBI", size << 8 | wire.DATA, flags, self.stream), rest[:size])
            rest = rest[size:]
            self.connection_window -= size
            self.stream_window -= size
        self.socket.sendall(b"".join(output))

    def read_exactly(self, size):
        if len(data := self.reader.read(size)) < size:
            raise ConnectionError("the server closed the connection")
        return data

    def read_frame(self):
        size_and_kind, flags, stream = struct.unpack(">IBI", self.read_exactly(9))
        kind, payload = size_and_kind & 255, self.read_exactly(size_and_kind >> 8)
        if kind == wire.DATA:
            self.chunks.append(payload)
            self.acknowledge(len(payload))
        elif stream == 0:
            self.handle_connection_frame(kind, flags, payload)
        elif stream != self.stream:
            return
        elif kind == wire.WINDOW_UPDATE:
            self.stream_window += int.from_bytes(payload, "big")
        elif kind == wire.RST_STREAM:
            raise GrpcError(f"the server reset the stream with error {int.from_bytes(payload, 'big')}")
        elif kind == wire.HEADERS and flags & wire.END_STREAM:
            self.has_ended = True
            trailers = wire.decode_headers(payload)
            if trailers.get("grpc-status") != "0":
                raise GrpcError(trailers.get("grpc-message", str(trailers)))

    def acknowledge(self, size):
        self.unacknowledged_bytes += size
        if self.unacknowledged_bytes > wire.LARGE_WINDOW // 2:
            self.socket.sendall(b"".join(wire.window_update(stream, self.unacknowledged_bytes)
                                         for stream in (0, self.stream)))
            self.unacknowledged_bytes = 0

    def handle_connection_frame(self, kind, flags, payload):
        if kind == wire.WINDOW_UPDATE:
            self.connection_window += int.from_bytes(payload, "big")
        elif kind == wire.PING and not flags & wire.ACK:
            self.socket.sendall(wire.frame(wire.PING, wire.ACK, 0, payload))
        elif kind == wire.SETTINGS and not flags & wire.ACK:
            window = dict(struct.iter_unpack(">HI", payload)).get(wire.INITIAL_WINDOW_SIZE, self.initial_window)
            self.stream_window += window - self.initial_window
            self.initial_window = window
            self.socket.sendall(wire.frame(wire.SETTINGS, wire.ACK, 0))
        elif kind == wire.GOAWAY:
            raise ConnectionError(f"the server sent GOAWAY: {payload[8:]}")
