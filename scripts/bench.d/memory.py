#!/usr/bin/python3
# mypy: allow-untyped-calls
"""Measures the most memory that an agent takes under loads that would exhaust it, and fails if that exceeds a bound."""
import argparse
import concurrent.futures
import contextlib
import http.client
import json
import pathlib
import random
import re
import resource
import socket
import struct
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable

from sites import API, LISTEN, MESH, SERVICE, Sites, get, wait

NETWORK = 92
MIB = 1 << 20
# The kernel maps the pages of the executable that an agent uses, or all of them, depending on how the page cache holds the file.
EXECUTABLE_PAGES_MIB = 18


class Pair(Sites):
    """Two sites whose services are sinks. Clients connect to the first, and stay until the sites end."""

    def __init__(self, cheops: str, directory: pathlib.Path) -> None:
        super().__init__(cheops, directory, NETWORK, 2)
        self._clients: list[socket.socket] = []

    def _service(self, site: int) -> 'subprocess.Popen[bytes]':
        service = subprocess.Popen([sys.executable, pathlib.Path(__file__).with_name('sink.py'), self.host(site), str(SERVICE)])
        wait('the service responds', lambda: get(f'http://{self.host(site)}:{SERVICE}/') == b'')
        return service

    def connect(self, first: str = '', port: int = LISTEN) -> socket.socket:
        self._clients.append(client := socket.create_connection((self.host(1), port), timeout=120))
        client.sendall(first.encode())
        return client

    def has_connections(self, count: int) -> bool:
        metrics = get(f'http://{self.host(1)}:{API}/metrics').decode()
        return sum(map(float, re.findall(r'^cheops_http_connections\{.*"items".*\} (\S+)$', metrics, re.MULTILINE))) >= count

    def close(self) -> None:
        for client in self._clients:
            client.close()
        super().close()


class Three(Sites):
    """Three sites that replicate."""

    def __init__(self, cheops: str, directory: pathlib.Path) -> None:
        super().__init__(cheops, directory, NETWORK, 3)


def head(target: str, site: int, more: str = '', method: str = 'GET') -> str:
    return f'{method} {target} HTTP/1.1\r\nHost: items\r\nScope: Site{site}\r\n{more}\r\n'


def begun(client: socket.socket) -> http.client.HTTPResponse:
    """The response of which the head has come, and is a success."""
    response = http.client.HTTPResponse(client)
    response.begin()
    if response.status != 200:
        raise SystemExit(f'Site1 answered {response.status}: {response.read().decode()}')
    return response


def ask(client: socket.socket, request: str) -> None:
    client.sendall(request.encode())
    begun(client).read()


def large_bodies(sites: Pair) -> None:
    size = 512 * MIB
    client = sites.connect(head('/', 2, f'Content-Length: {size}\r\n', 'PUT'))
    piece = random.randbytes(MIB)
    for _ in range(size // MIB):
        client.sendall(piece)
    begun(client).read()
    response = begun(sites.connect(head(f'/bytes/{size}', 2)))
    if sum(map(len, iter(lambda: response.read(MIB), b''))) != size:
        raise SystemExit('the download broke off')


def slow_reader(sites: Pair) -> None:
    begun(sites.connect(head(f'/bytes/{1024 * MIB}', 2)))
    other = sites.connect()
    for _ in range(200):
        ask(other, head('/', 2))


def idle_readers(sites: Pair) -> None:
    for client in [sites.connect(head(f'/bytes/{64 * MIB}', 1 + number % 2)) for number in range(200)]:
        begun(client)
    ask(sites.connect(), head('/', 2))


def stalled_bodies(sites: Pair) -> None:
    for number in range(240):
        framing, body = ('Content-Length: 1000000', 'x') if number % 4 < 2 else ('Transfer-Encoding: chunked', '1\r\nx\r\n')
        sites.connect(head('/', 1 + number % 2, f'{framing}\r\n', 'POST') + body)
    wait('all have connected', lambda: sites.has_connections(240))
    ask(sites.connect(), head('/', 2))


def tiny_chunks(sites: Pair) -> None:
    client = sites.connect(head('/', 2, 'Transfer-Encoding: chunked\r\n', 'POST'))
    for _ in range(4000):
        client.sendall(b'1;ext=a\r\nx\r\n' * 1000)
    ask(client, '0\r\n\r\n')


def header_names(sites: Pair) -> None:
    client = sites.connect()
    for number in range(10_000):
        ask(client, 'GET / HTTP/1.1\r\nHost: items\r\n' + ''.join(f'X-{number}-{name}: y\r\n' for name in range(100)) + '\r\n')


def workflows(sites: Pair) -> None:
    client = sites.connect()
    for _ in range(100_000):
        ask(client, 'GET / HTTP/1.1\r\nHost: items\r\nScope: items: Site1\r\n\r\n')


def idle_connections(sites: Pair) -> None:
    for _ in range(10_000):
        sites.connect()
    wait('all have connected', lambda: sites.has_connections(10_000))


def invalid_frames(sites: Pair) -> None:
    """Frames of any kind (proto/Links/LAYOUT.md) between sessions that do not exist, over a link in Site2's name."""
    chance = random.Random(1)
    sign_in = {'user': 'link_Site2', 'pass': 'loopback', 'name': 'flood', 'cluster': 'flood', 'headers': True}
    leaf = sites.connect(f'CONNECT {json.dumps(sign_in)}\r\nPING\r\n', MESH)
    if b'PONG\r\n' not in leaf.makefile('rb'):
        raise SystemExit('the mesh port has refused the link')
    with contextlib.suppress(ConnectionError):  # nats-server may cut it off
        for number in range(40_000):
            frame = bytearray(chance.randbytes(48 + (900_000 if number % 400 == 0 else chance.randrange(2000))))
            frame[:6] = [0xC5, 1, 0, chance.randrange(1, 9), chance.randrange(2), 48]
            frame[24:40] = struct.pack('<QQ', chance.randrange(1000), chance.randrange(100_000))
            leaf.sendall(b'LMSG to.Site1 %d\r\n%b\r\n' % (len(frame), frame))
    ask(sites.connect(), head('/', 1))


def backlog(sites: Three) -> None:
    def create(site: int) -> None:
        status, body = sites.create(site, timeout=60)
        if status != 201:
            raise SystemExit(f'Site{site} answered {status}: {body.decode()}')

    create(1)
    (away := sites.agents.pop(3)).kill()
    away.wait()
    with concurrent.futures.ThreadPoolExecutor(32) as clients:
        list(clients.map(create, [1, 2] * 5000))
    if (waiting := sites.status(1, 'groups')['groups'][0]['openOperations']) < 10_000:
        raise SystemExit(f'only {waiting} operations wait')


# The name for --rows, what happens, the bound in MiB, and the sites with their load.
ROWS: list[tuple[str, str, int, Callable[[str, pathlib.Path], Sites], Callable[..., None]]] = [
    ('bodies', '512 MiB go to another site, and come back', 64, Pair, large_bodies),
    ('reader', 'a client asks another site for 1 GiB and reads nothing', 64, Pair, slow_reader),
    ('readers', '200 clients ask for 64 MiB each and read nothing', 200, Pair, idle_readers),
    ('stalled', '240 uploads stall', 96, Pair, stalled_bodies),
    ('chunks', 'an upload has 4 million chunks of one byte', 96, Pair, tiny_chunks),
    ('names', 'requests have a million distinct header names', 96, Pair, header_names),
    ('workflows', '100,000 requests begin a workflow each', 200, Pair, workflows),
    ('idle', '10,000 connections are idle', 150, Pair, idle_connections),
    ('frames', 'a linked site sends 40,000 invalid frames', 200, Pair, invalid_frames),
    ('backlog', '10,000 operations wait for a site', 200, Three, backlog),
]


def resident(pid: int) -> float:
    """Resident memory in MiB, in which the executable's unchanged pages count only as far as an agent uses them."""
    status = pathlib.Path(f'/proc/{pid}/status').read_text()
    sizes = {name: int(size) / 1024 for name, size in re.findall(r'^(\w+):\s+(\d+) kB', status, re.MULTILINE)}
    executable = str(pathlib.Path(f'/proc/{pid}/exe').readlink())
    mappings = [one for one in re.split(r'\n(?=[0-9a-f]+-)', pathlib.Path(f'/proc/{pid}/smaps').read_text()) if executable in one]
    unchanged = sum(int(size) * (1 if name == 'Rss' else -1) for one in mappings
                    for name, size in re.findall(r'^(Rss|Anonymous):\s+(\d+)', one, re.MULTILINE))
    return sizes['VmRSS'] - max(0, unchanged / 1024 - EXECUTABLE_PAGES_MIB)


def peak(sites: Sites, load: Callable[..., None]) -> float:
    """The most that the first two agents have during a load, and at its end."""
    pids, done = [sites.agents[site].pid for site in (1, 2)], threading.Event()

    def watch() -> float:
        most = 0.0
        while not done.wait(0.05):
            most = max(most, *map(resident, pids))
        return max(most, *map(resident, pids))

    with concurrent.futures.ThreadPoolExecutor(1) as watcher:
        watched = watcher.submit(watch)
        try:
            load(sites)
        finally:
            done.set()
    return watched.result()


def main() -> None:
    names = [row[0] for row in ROWS]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--cheops', required=True)
    parser.add_argument('--directory', required=True, type=pathlib.Path, help='where the sites keep their data')
    parser.add_argument('--rows', type=lambda text: text.split(','), default=names, help=f'some of {",".join(names)}')
    parser.add_argument('--json', type=pathlib.Path)
    args = parser.parse_args()
    if unknown := set(args.rows) - set(names):
        parser.error(f'no row is called {", ".join(sorted(unknown))}; there are {", ".join(names)}')
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)

    figures, lines, exceeded = {}, ['| | bound, MiB | measured |', '| --- | --- | --- |'], []
    for name, what, bound, make, load in (row for row in ROWS if row[0] in args.rows):
        with tempfile.TemporaryDirectory(prefix='memory-', dir=args.directory.resolve()) as directory:
            pathlib.Path(directory).chmod(0o755)
            with contextlib.closing(make(args.cheops, pathlib.Path(directory))) as sites:
                sites.start_all()
                figures[name] = peak(sites, load)
        lines.append(f'| {what} | {bound} | {figures[name]:.0f} |')
        if figures[name] > bound:
            exceeded.append(name)
    if args.json:
        args.json.write_text(json.dumps({'rounds': 1, 'figures': figures}, indent=1))
    if exceeded:
        raise SystemExit('\n'.join([*lines, f'over the bound: {", ".join(exceeded)}']))
    print('\n'.join(lines))


if __name__ == '__main__':
    main()
