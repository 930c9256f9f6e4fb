"""A relay in front of the test's broker that changes requests, to provoke answers that a cluster gives only rarely."""

import contextlib
import socketserver
import struct
import threading
from socket import create_connection

from tests.support.world import BASE

PRODUCE, FETCH, LIST_OFFSETS, LIST_GROUPS, INIT_PRODUCER_ID, DESCRIBE_ACLS = 0, 1, 2, 16, 22, 29


def read_frame(stream):
    size = stream.read(4)
    return size + stream.read(int.from_bytes(size, 'big'))


def advertised(port):
    return b'127.0.0.1' + struct.pack('>i', port)


@contextlib.contextmanager
def relay(change, change_answer=lambda _api, answer: answer):
    """Yields its address. `change(api, request)` edits a bytearray, and `change_answer` returns other bytes."""

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            with create_connection(('127.0.0.1', BASE)) as broker, broker.makefile('rb') as answers:
                while request := bytearray(read_frame(self.rfile)):
                    change(request[5], request)
                    broker.sendall(request)
                    answer = change_answer(request[5], read_frame(answers)[4:]).replace(advertised(BASE), advertised(port))
                    self.wfile.write(struct.pack('>i', len(answer)) + answer)

    with socketserver.ThreadingTCPServer(('127.0.0.1', 0), Handler) as server:
        port = server.server_address[1]
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f'127.0.0.1:{port}'
        finally:
            server.shutdown()
