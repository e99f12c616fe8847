"""Speaks HTTP/2 to an agent with python3-h2 and python3-hpack: frames.py HOST PORT headers|floods.

The service behind it must respond with the values of the request's headers x-0, x-1 and so on, one a line.
"""
import random
import socket
import struct
import sys

import h2.config
import h2.connection
import h2.events
import h2.settings
import hpack

address, what = (sys.argv[1], int(sys.argv[2])), sys.argv[3]
GET = [(":method", "GET"), (":scheme", "http"), (":path", "/"), (":authority", "shop")]


def headers():
    """Every byte that a value may have, by Huffman's code and through a table that changes its size."""
    chance = random.Random(1)
    visible = [byte for byte in range(33, 256) if byte != 127]
    known = [bytes(visible), *(bytes(chance.choices(visible, k=chance.randint(1, 600))) for _ in range(30))]
    peer = h2.connection.H2Connection(h2.config.H2Configuration(client_side=True))
    peer.initiate_connection()
    with socket.create_connection(address, timeout=30) as line:
        for number in range(150):
            values = known[:1] if number == 0 else chance.choices(known, k=chance.randint(1, 60 if number % 10 == 0 else 6))
            if number % 7 == 6:
                peer.encoder.header_table_size = chance.randint(0, 4096)
                peer.update_settings({h2.settings.SettingCodes.HEADER_TABLE_SIZE: chance.randint(0, 4096),
                                      h2.settings.SettingCodes.INITIAL_WINDOW_SIZE: chance.randint(100, 9000)})
            stream = peer.get_next_available_stream_id()
            peer.send_headers(stream, GET + [(f"x-{i}", value) for i, value in enumerate(values)], end_stream=True)
            body, ended = b"", False
            while not ended:
                line.sendall(peer.data_to_send())
                for event in peer.receive_data(line.recv(65536) or sys.exit("the agent has closed the connection")):
                    assert not isinstance(event, (h2.events.StreamReset, h2.events.ConnectionTerminated)), event
                    ended |= isinstance(event, h2.events.StreamEnded)
                    if isinstance(event, h2.events.DataReceived):
                        body += event.data
                        peer.acknowledge_received_data(event.flow_controlled_length, stream)
            assert body == b"\n".join(values), f"request {number} has reached the service with other headers"


def frame(kind, flags, stream, payload=b""):
    return struct.pack(">I", len(payload))[1:] + struct.pack(">BBI", kind, flags, stream) + payload


def floods():
    get = hpack.Encoder().encode([hpack.NeverIndexedHeaderTuple(*field) for field in GET])
    large = hpack.Encoder().encode([("x-large", "x" * 4000)])
    for name, frames in {
        "streams": lambda i: frame(1, 4, 2 * i + 1, get),
        "resets": lambda i: frame(1, 5, 2 * i + 1, get) + frame(3, 0, 2 * i + 1, struct.pack(">I", 8)),
        "CONTINUATION": lambda i: frame(9 if i else 1, 0, 1, get if i == 0 else b"\0\1a\1b"),
        "decoded headers": lambda i: frame(1, 4, 2 * i + 1, get + (b"" if i else large) + b"\xbe" * 15),
        "PING": lambda i: frame(6, 0, 0, bytes(8)),
        "SETTINGS": lambda i: frame(4, 0, 0),
    }.items():
        with socket.create_connection(address, timeout=30) as line:
            line.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0) + b"".join(map(frames, range(5000))))
            received = b""
            while piece := line.recv(65536):
                received += piece
        while received[3] != 7:
            received = received[9 + int.from_bytes(received[:3], "big"):]
        assert received[16] == 11, f"a flood of {name} ends with {received}"


{"headers": headers, "floods": floods}[what]()
