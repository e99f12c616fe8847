#!/usr/bin/python3
"""A service for memory.py. It discards each body, and responds to /bytes/N with that many bytes, to all else with none."""
import contextlib
import random
import socketserver
import sys

# A link would compress zeros, and then need no back-pressure.
PIECE = random.randbytes(1 << 16)


class Sink(socketserver.StreamRequestHandler):
    disable_nagle_algorithm = True

    def handle(self) -> None:
        with contextlib.suppress(OSError, ValueError):  # the agent has ended the connection, also within a body
            while line := self.rfile.readline():
                self._discard_body()
                target = line.split()[1]
                size = int(target.removeprefix(b'/bytes/')) if target.startswith(b'/bytes/') else 0
                self.wfile.write(b'HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n' % size)
                for left in range(size, 0, -len(PIECE)):
                    self.wfile.write(PIECE[:left])

    def _discard_body(self) -> None:
        head = {name.lower(): value for name, _, value in (line.partition(b':') for line in iter(self._line, b''))}
        self._discard(int(head.get(b'content-length', 0)))
        while b'transfer-encoding' in head:
            size = int(self._line().partition(b';')[0], 16)
            self._discard(size + len('\r\n'))
            if size == 0:
                return

    def _line(self) -> bytes:
        return self.rfile.readline().strip()

    def _discard(self, size: int) -> None:
        for left in range(size, 0, -len(PIECE)):
            if not self.rfile.read(min(left, len(PIECE))):
                raise ConnectionError('the body breaks off')


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 1024


if __name__ == '__main__':
    Server((sys.argv[1], int(sys.argv[2])), Sink).serve_forever()
