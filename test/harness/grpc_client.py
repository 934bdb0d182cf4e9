"""The gRPC client. Http2Session has the protocol, and two subclasses add blocking and asynchronous I/O."""

import asyncio
import math
import socket
import struct

from harness.wire import (ACK, DATA, DEFAULT_WINDOW, END_HEADERS, END_STREAM, FRAME_BYTES, GOAWAY, HEADER_TABLE_SIZE,
                          HEADERS, INITIAL_WINDOW_SIZE, LARGE_WINDOW, MAX_CONCURRENT_STREAMS, PING, PREFACE, RST_STREAM,
                          SETTINGS, WINDOW_UPDATE, Connection, Tally, call_block, decode_headers, frame, grpc_message,
                          parse_fields, window_update)

PREFIX_BYTES = 5  # The compression flag and the length that precede each gRPC message.


class GrpcError(Exception):
    """The server ended a call with an error status, or reset its stream."""


def header_revision(response):
    """Returns the revision in the header of a response that parse_fields() has parsed."""
    return parse_fields(response[1][0])[3][0]


class Stream:
    """One gRPC call."""

    def __init__(self, number, window, keeps_messages):
        self.id = number
        self.window = window
        self.input = bytearray() if keeps_messages else None
        self.outcome = None  # Set when the call ends, for example to "grpc 0".
        self.detail = ""

    def take_message(self):
        """Removes the next message from the input and returns it, or returns None if it is incomplete."""
        end = PREFIX_BYTES + int.from_bytes(self.input[1:PREFIX_BYTES], "big")
        if len(self.input) < end:
            return None
        message = bytes(self.input[PREFIX_BYTES:end])
        del self.input[:end]
        return message


class Http2Session:
    """The client's state of an HTTP/2 connection, without I/O. It consumes `input` and appends to `output`."""

    def __init__(self, token=None, tally=None):
        self.token = token
        self.tally = tally or Tally()
        self.input = bytearray()
        self.output = bytearray()
        self.streams = {}  # The open ones, by ID.
        self.next_id = 1
        self.window = DEFAULT_WINDOW
        self.settings = {}  # The server's.
        self.goaway = ""

    @staticmethod
    def client_preface(window):
        """Returns the first bytes of a connection. `window` is how many bytes the server may send on each stream."""
        settings = struct.pack(">HIHI", HEADER_TABLE_SIZE, 0, INITIAL_WINDOW_SIZE, window)
        return PREFACE + frame(SETTINGS, 0, 0, settings) + window_update(0, LARGE_WINDOW)

    def new_stream(self, method, keeps_messages, headers=b""):
        """Queues the headers of a call and returns its Stream."""
        stream = Stream(self.next_id, self.settings[INITIAL_WINDOW_SIZE], keeps_messages)
        self.streams[stream.id] = stream
        self.next_id += 2
        self.output += frame(HEADERS, END_HEADERS, stream.id, call_block(method, self.token) + headers)
        return stream

    def stream_limit(self):
        return self.settings[MAX_CONCURRENT_STREAMS]

    def offer(self, stream, data, end=False):
        """Queues as much of `data` as flow control allows. Returns the rest, or nothing if the call ended."""
        rest = memoryview(b"" if stream.outcome else data)
        while (size := min(len(rest), self.window, stream.window, FRAME_BYTES)) > 0:
            self.output += frame(DATA, END_STREAM if end and size == len(rest) else 0, stream.id, rest[:size])
            self.window -= size
            stream.window -= size
            rest = rest[size:]
        return rest

    def handle_input(self):
        while len(self.input) >= (end := 9 + int.from_bytes(self.input[:3], "big")):
            self.handle_frame(*struct.unpack_from(">BBI", self.input, 3), bytes(self.input[9:end]))
            del self.input[:end]

    def handle_frame(self, kind, flags, number, payload):
        stream = self.streams.get(number)
        if kind == DATA and stream and stream.input is not None:
            stream.input += payload
        elif kind == HEADERS:
            headers = decode_headers(payload)
            outcome = f"grpc {headers['grpc-status']}" if "grpc-status" in headers else f"http {headers[':status']}"
            self.tally.replies[outcome] += 1
            if flags & END_STREAM:
                self.end_stream(number, outcome, headers.get("grpc-message", ""))
        elif kind == RST_STREAM:
            outcome = f"reset {int.from_bytes(payload, 'big')}"
            self.tally.replies[outcome] += 1
            self.end_stream(number, outcome)
        elif kind == WINDOW_UPDATE and (stream or number == 0):
            (stream or self).window += int.from_bytes(payload, "big")
        elif kind == SETTINGS and not flags & ACK:
            self.handle_settings(dict(struct.iter_unpack(">HI", payload)))
        elif kind == PING and not flags & ACK:
            self.output += frame(PING, ACK, 0, payload)
        elif kind == GOAWAY:
            code = int.from_bytes(payload[4:8], "big")
            self.tally.replies[f"goaway {code}"] += 1
            self.goaway = f"GOAWAY {code} {payload[8:]!r}"

    def handle_settings(self, changes):
        old = self.settings or {MAX_CONCURRENT_STREAMS: math.inf, INITIAL_WINDOW_SIZE: DEFAULT_WINDOW}
        if self.settings:  # The subclass acknowledges the first frame.
            self.output += frame(SETTINGS, ACK, 0)
        self.settings = old | changes
        for stream in self.streams.values():
            stream.window += self.settings[INITIAL_WINDOW_SIZE] - old[INITIAL_WINDOW_SIZE]

    def end_stream(self, number, outcome, detail=""):
        if stream := self.streams.pop(number, None):
            stream.outcome, stream.detail = outcome, detail


class GrpcConnection(Http2Session):
    """A blocking connection, and a context manager. A `tls` context must offer the protocol h2.

    The methods raise GrpcError if a call fails, and OSError if the connection fails or times out.
    """

    def __init__(self, port, timeout_s=60, tls=None):
        super().__init__()
        self.unacknowledged_bytes = 0
        self.socket = socket.create_connection(("127.0.0.1", port), timeout_s)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.output += self.client_preface(LARGE_WINDOW)
        while not self.settings:
            self.exchange()
        self.output += frame(SETTINGS, ACK, 0)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.socket.close()

    def call(self, method, request):
        """Performs a unary call and returns the top-level fields of the response."""
        return parse_fields(b"".join(self.messages(self.start(method, request))))

    def start(self, method, request):
        """Queues `request` as fast as the server's flow control allows, and returns the call's Stream."""
        stream = self.new_stream(method, keeps_messages=True)
        rest = grpc_message(request)
        while rest := self.offer(stream, rest, end=True):
            self.exchange()
        return stream

    def messages(self, stream):
        """Yields each message of the response as bytes."""
        while True:
            yield from iter(stream.take_message, None)
            if stream.outcome:
                break
            self.exchange()
        if stream.outcome != "grpc 0":
            raise GrpcError(stream.detail or stream.outcome)
        assert not stream.input, "the last message is incomplete"

    def flush(self):
        """Sends the queued frames."""
        if self.output:
            self.socket.sendall(self.output)
            self.output.clear()

    def exchange(self):
        """Sends the queued frames, and waits for input."""
        if self.goaway:
            raise ConnectionError(f"the server sent {self.goaway}")
        self.flush()
        data = self.socket.recv(1 << 18)
        if not data:
            raise ConnectionError("the server closed the connection")
        self.input += data
        self.handle_input()

    def handle_frame(self, kind, flags, number, payload):
        super().handle_frame(kind, flags, number, payload)
        if kind == DATA:
            self.unacknowledged_bytes += len(payload)
        if self.unacknowledged_bytes > LARGE_WINDOW // 2:
            for stream_id in (0, number):
                self.output += window_update(stream_id, self.unacknowledged_bytes)
            self.unacknowledged_bytes = 0


class Http2Connection(Http2Session, Connection):
    """An asyncio connection. Its calls obey the server's limits, since a violation would end an attack early."""

    def __init__(self, token=None, tally=None, pacer=None):
        Connection.__init__(self, token, tally, pacer)
        Http2Session.__init__(self, token, self.tally)
        self.output_units = 0

    async def start(self, window=LARGE_WINDOW, acknowledge=True):
        """Exchanges settings. `window` is how many bytes the server may send on each stream."""
        await self.send(self.client_preface(window))
        while not self.settings:
            await self.receive()
        if acknowledge:
            await self.send(frame(SETTINGS, ACK, 0))

    async def open_stream(self, method, units=0, keeps_messages=False, headers=b""):
        """Queues the headers of a call and returns its Stream. Waits while no more streams are allowed."""
        while len(self.streams) >= self.stream_limit():
            await self.exchange()
        self.output_units += units
        return self.new_stream(method, keeps_messages, headers)

    async def write(self, stream, data, units=0, end=False):
        """Queues all of `data`, and waits for flow-control credit if necessary."""
        self.output_units += units
        while data := self.offer(stream, data, end):
            await self.exchange()

    async def call(self, method, message, keeps_messages=False):
        """Queues a unary call, which counts as one unit, and returns its Stream."""
        stream = await self.open_stream(method, 1, keeps_messages)
        await self.write(stream, grpc_message(message), end=True)
        return stream

    async def flush(self):
        output, units = self.output, self.output_units
        self.output, self.output_units = bytearray(), 0
        if output:
            await self.send(output, units)

    async def exchange(self):
        """Sends the queued frames and waits for input."""
        await self.flush()
        await self.receive()

    async def pause(self, seconds):
        """Sends the queued frames, sleeps, and processes the input that has arrived."""
        await self.flush()
        await asyncio.sleep(seconds)
        for _ in range(64):
            if not self.poll():
                break

    async def read_forever(self):
        while True:
            await self.pause(0.1)

    async def next_message(self, stream):
        """Returns the parsed fields of the stream's next message, or None if the call has ended."""
        while (message := stream.take_message()) is None:
            if stream.outcome:
                return None
            await self.exchange()
        return parse_fields(message)

    def poll(self):
        if not super().poll():
            return False
        self.handle_input()
        return True
