"""gRPC clients on slow links, which keep moving large values in the background."""

import concurrent.futures
import contextlib
import socket
import time

from harness.grpc_client import GrpcConnection
from harness.wire import DATA, DEFAULT_WINDOW, FRAME_BYTES, PUT, RANGE, field, grpc_message, window_update

BYTES_PER_S = 32 << 10
LARGE_KEY = field(1, b"/large")
LARGE_PUT = LARGE_KEY + field(2, bytes(1_400_000))


class SlowLink(GrpcConnection):
    """Moves BYTES_PER_S. It reads slowly by flow control, so that the kernel cannot buffer a response."""

    def client_preface(self, _):
        return super().client_preface(DEFAULT_WINDOW)

    def handle_frame(self, kind, flags, number, payload):
        super().handle_frame(kind, flags, number, payload)
        if kind == DATA and payload:
            time.sleep(len(payload) / BYTES_PER_S)
            self.output += window_update(number, len(payload))
            self.flush()

    def interrupt(self):
        """Makes the thread that uses the connection fail. The shutdown of a TLS socket would also unwrap it."""
        with contextlib.suppress(OSError):
            socket.socket.shutdown(self.socket, socket.SHUT_RDWR)

    def keep_reading(self):
        while True:
            self.call(RANGE, LARGE_KEY)

    def keep_uploading(self):
        message = grpc_message(LARGE_PUT)
        while True:
            stream = self.new_stream(PUT, keeps_messages=True)
            for start in range(0, len(message), FRAME_BYTES):
                piece = message[start:start + FRAME_BYTES]
                while piece := self.offer(stream, piece, end=start + FRAME_BYTES >= len(message)):
                    self.exchange()
                self.flush()
                time.sleep(FRAME_BYTES / BYTES_PER_S)
            list(self.messages(stream))


@contextlib.contextmanager
def slow_clients(port, readers, uploaders=0, tls=None):
    """Runs clients that get or put 1.4 MB again and again. Yields a function that raises the error of any of them."""
    with GrpcConnection(port, tls=tls) as connection:
        connection.call(PUT, LARGE_PUT)
    tasks = [SlowLink.keep_reading] * readers + [SlowLink.keep_uploading] * uploaders
    with contextlib.ExitStack() as stack:
        links = [stack.enter_context(SlowLink(port, None, tls)) for _ in tasks]
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(len(tasks)))
        for link in links:
            stack.callback(link.interrupt)
        running = [pool.submit(task, link) for task, link in zip(tasks, links)]
        yield lambda: [task.result() for task in running if task.done()]
