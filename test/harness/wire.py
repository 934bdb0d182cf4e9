"""Hand-built protobuf, HTTP/1.1 and HTTP/2, and asyncio connections that read only on request.

Client libraries cannot be used for attacks, because they keep reading and do not send invalid frames.
"""

import asyncio
import collections
import ctypes
import fcntl
import functools
import math
import socket
import ssl
import struct
import time

DATA, HEADERS, PRIORITY, RST_STREAM, SETTINGS, _, PING, GOAWAY, WINDOW_UPDATE, CONTINUATION = range(10)
END_STREAM = ACK = 1
END_HEADERS = 4
HEADER_TABLE_SIZE, MAX_CONCURRENT_STREAMS, INITIAL_WINDOW_SIZE = 1, 3, 4
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
FRAME_BYTES = 16384
DEFAULT_WINDOW = 65535
LARGE_WINDOW = 1 << 30
SIOCOUTQNSD = 0x894B  # Linux: the number of bytes that a socket has not transmitted yet.
TCP_ESTABLISHED = 1

RANGE = "/etcdserverpb.KV/Range"
PUT = "/etcdserverpb.KV/Put"
TXN = "/etcdserverpb.KV/Txn"
WATCH = "/etcdserverpb.Watch/Watch"
LEASE_GRANT = "/etcdserverpb.Lease/LeaseGrant"
LEASE_KEEP_ALIVE = "/etcdserverpb.Lease/LeaseKeepAlive"
AUTHENTICATE = "/etcdserverpb.Auth/Authenticate"
HEALTH = "/grpc.health.v1.Health/Check"


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number, value):
    """Encodes a protobuf field whose value is bytes or a non-negative integer."""
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    return varint(number << 3 | 2) + varint(len(value)) + value


def parse_fields(message):
    """Returns a dict from each field number of a protobuf message to the list of its values."""
    fields, position = {}, 0

    def read_varint():
        nonlocal position
        value = shift = 0
        while True:
            byte = message[position]
            position += 1
            value |= (byte & 127) << shift
            shift += 7
            if byte < 128:
                return value

    while position < len(message):
        tag, value = read_varint(), read_varint()
        if tag & 7 == 2:
            value, position = message[position:position + value], position + value
        fields.setdefault(tag >> 3, []).append(value)
    return fields


def prefix_range(prefix):
    """Returns the key and range_end fields of a Range request or a watch for `prefix`."""
    return field(1, prefix) + field(2, prefix[:-1] + bytes([prefix[-1] + 1]))


def grpc_message(message):
    return struct.pack(">BI", 0, len(message)) + message


def frame(kind, flags, stream, payload=b""):
    return struct.pack(">IBI", len(payload) << 8 | kind, flags, stream) + payload


def window_update(stream, amount):
    return frame(WINDOW_UPDATE, 0, stream, struct.pack(">I", amount))


def hpack_literal(name, value, is_indexed=False):
    """Encodes one header without Huffman coding. With `is_indexed`, it enters the dynamic table."""
    def string(text):
        return (bytes([len(text)]) if len(text) < 127 else b"\x7f" + varint(len(text) - 127)) + text
    return (b"\x40" if is_indexed else b"\0") + string(name) + string(value)


def call_headers(method, token):
    headers = [(":method", "POST"), (":scheme", "https"), (":path", method), (":authority", "localhost"),
               ("content-type", "application/grpc"), ("te", "trailers")] + [("token", token)] * bool(token)
    return [(name.encode(), value.encode("latin-1")) for name, value in headers]


@functools.lru_cache(256)
def call_block(method, token):
    """Returns the header block that starts a gRPC call."""
    return b"".join(hpack_literal(*header) for header in call_headers(method, token))


def call_frames(stream, method, message=None, declared_size=None):
    """Returns the frames that start a call. The request is complete unless `declared_size` is given."""
    fields = ((":method", "POST"), (":path", method), ("content-type", "application/grpc"))
    block = b"".join(hpack_literal(name.encode(), value.encode()) for name, value in fields)
    frames = frame(HEADERS, END_HEADERS, stream, block)
    if message is not None:
        frames += frame(DATA, 0 if declared_size else END_STREAM, stream,
                        struct.pack(">BI", 0, declared_size or len(message)) + message)
    return frames


class HeaderField(ctypes.Structure):
    """nghttp2_nv."""

    _fields_ = [("name", ctypes.c_void_p), ("value", ctypes.c_void_p), ("name_size", ctypes.c_size_t),
                ("value_size", ctypes.c_size_t), ("flags", ctypes.c_uint8)]


NGHTTP2 = ctypes.CDLL("libnghttp2.so.14")
NGHTTP2.nghttp2_hd_inflate_hd2.restype = ctypes.c_ssize_t
INFLATE_FINAL, INFLATE_EMIT = 1, 2


@functools.lru_cache(1024)
def decode_headers(block):
    """Decodes a header block into a dict. Blocks are independent, because we disable the dynamic table."""
    inflater, header, flags, headers = ctypes.c_void_p(), HeaderField(), ctypes.c_int(), {}
    NGHTTP2.nghttp2_hd_inflate_new(ctypes.byref(inflater))
    try:
        while not flags.value & INFLATE_FINAL:
            used = NGHTTP2.nghttp2_hd_inflate_hd2(inflater, ctypes.byref(header), ctypes.byref(flags), block,
                                                  ctypes.c_size_t(len(block)), 1)
            if used < 0:
                raise ValueError(f"the server sent an invalid header block: nghttp2 error {used}")
            if flags.value & INFLATE_EMIT:
                name = ctypes.string_at(header.name, header.name_size).decode()
                headers[name] = ctypes.string_at(header.value, header.value_size).decode("latin-1")
            block = block[used:]
        return headers
    finally:
        NGHTTP2.nghttp2_hd_inflate_del(inflater)


def http_request(method, path, token=None, body=b"", length=None):
    """Returns an HTTP/1.1 request. `length` announces another body size than the real one."""
    authorization = f"Authorization: Bearer {token}\r\n" if token else ""
    return (f"{method} {path} HTTP/1.1\r\nHost: localhost\r\n{authorization}"
            f"Content-Length: {length or len(body)}\r\n\r\n").encode("latin-1") + body


class Pacer:
    """Limits the rate of something that several tasks do."""

    def __init__(self, per_second):
        self.per_second = per_second
        self.next_time = 0

    async def wait(self, amount=1):
        now = time.monotonic()
        start = max(self.next_time, now - 0.01)
        self.next_time = start + amount / self.per_second
        await asyncio.sleep(start - now)


class Tally:
    """What a set of connections delivered to the server, and how the server responded."""

    def __init__(self):
        self.connections = 0
        self.bytes = 0
        self.units = 0
        self.replies = collections.Counter()


class Connection:
    """A TCP or TLS connection for use by one task. Methods raise OSError once the server has closed it."""

    def __init__(self, token=None, tally=None, pacer=None):
        self.token = token
        self.tally = tally or Tally()
        self.pacer = pacer or Pacer(math.inf)
        self.socket = socket.socket()
        self.input = bytearray()
        self.sent_bytes = 0
        self.batches = []  # The offset, size and number of units of each send().

    async def open(self, port, tls, source="127.0.0.1", receive_buffer=0):
        """Connects from the address `source`, and completes the handshake unless `tls` is None."""
        self.socket.setblocking(False)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        # Closing sends a reset, which reaches the server even if unsent data is queued.
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        if receive_buffer:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_buffer)
        self.socket.bind((source, 0))
        await asyncio.get_running_loop().sock_connect(self.socket, ("127.0.0.1", port))
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname="127.0.0.1", do_handshake_on_connect=False)
            await self.retry(self.socket.do_handshake)
        self.tally.connections += 1

    def close(self):
        """Closes the connection and adds what has left the socket's send queue to the tally."""
        if self.batches:
            unsent, = struct.unpack("i", fcntl.ioctl(self.socket, SIOCOUTQNSD, bytes(4)))
            delivered = max(self.sent_bytes - unsent, 0)
            self.tally.bytes += delivered
            self.tally.units += sum(math.ceil(units * min((delivered - offset) / size, 1))
                                    for offset, size, units in self.batches if offset < delivered)
        self.socket.close()

    async def wait_ready(self, for_writing=False):
        loop, ready, descriptor = asyncio.get_running_loop(), asyncio.Event(), self.socket.fileno()
        (loop.add_writer if for_writing else loop.add_reader)(descriptor, ready.set)
        try:
            await ready.wait()
        finally:
            (loop.remove_writer if for_writing else loop.remove_reader)(descriptor)

    async def retry(self, operation, *arguments):
        """Repeats a handshake or a write until it no longer blocks."""
        while True:
            try:
                return operation(*arguments)
            except ssl.SSLWantReadError:
                await self.wait_ready()
            except (ssl.SSLWantWriteError, BlockingIOError):
                await self.wait_ready(for_writing=True)

    async def send(self, data, units=0):
        """Sends `data`, which contains or begins `units` of what the attack counts."""
        self.batches.append((self.sent_bytes, max(len(data), 1), units))
        rest = memoryview(data)
        while rest:
            await self.pacer.wait(min(len(rest), 1 << 16))
            size = await self.retry(self.socket.send, rest[:1 << 16])
            self.sent_bytes += size
            rest = rest[size:]

    def poll(self):
        """Reads up to one TLS record without waiting. Returns false if nothing has arrived."""
        try:
            data = self.socket.recv(1 << 16)
        except (ssl.SSLWantReadError, ssl.SSLWantWriteError, BlockingIOError):
            return False
        if not data:
            raise ConnectionError("the server closed the connection")
        self.input += data
        return True

    async def receive(self):
        await asyncio.sleep(0)
        while not self.poll():
            await self.wait_ready()

    async def hold(self):
        """Keeps the connection open without reading, until the server closes it."""
        while self.socket.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] == TCP_ESTABLISHED:
            await asyncio.sleep(1)
        raise ConnectionError("the server closed the connection")

    async def read_status(self):
        """Counts the status of the first HTTP/1.1 response, and discards what has been read."""
        while len(self.input) < len("HTTP/1.1 200"):
            await self.receive()
        self.tally.replies["http " + self.input[9:12].decode("latin-1")] += 1
        self.input.clear()
