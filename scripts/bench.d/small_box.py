#!/usr/bin/python3
# mypy: allow-untyped-calls
"""Measures what matters on a small box: an agent at rest, the memory of many replicants of &~, and overload."""
import argparse
import contextlib
import itertools
import json
import pathlib
import re
import selectors
import socket
import time
from collections.abc import Iterator

from costs import add_rows, markdown, scratch
from shops import Shops, is_whole, request
from sites import API, LISTEN, Sites, get, wait

NETWORK = 91
REST_SECONDS, WATCH_SECONDS, LOAD_SECONDS = 12, 10, 8
# An agent drops unused keys a minute after its start, for which it writes all new records again. It rests only after that.
SWEPT_SECONDS = 90
REPLICANTS, PADDING = 10_000, 2_000
OVERLOAD_ROUNDS = 5
Figures = dict[str, float]


def private(pid: int) -> float:
    """Memory that no file backs, in MiB."""
    return kibibytes('RssAnon', pathlib.Path(f'/proc/{pid}/status').read_text()) / 1024


def type_tables(pid: int) -> float:
    """The private pages of the executable's own data, which the runtime fills in at each start, in MiB."""
    mappings = re.split(r'\n(?=[0-9a-f]+-)', pathlib.Path(f'/proc/{pid}/smaps').read_text())
    executable = str(pathlib.Path(f'/proc/{pid}/exe').readlink())
    own = [at for at, mapping in enumerate(mappings) if executable in mapping]
    # The data that begins as zeros follows without a name.
    return sum(kibibytes('Anonymous', mapping) for mapping in mappings[own[0]:own[-1] + 2]) / 1024


def kibibytes(field: str, text: str) -> int:
    return int(re.findall(rf'^{field}:\s+(\d+)', text, re.MULTILINE)[0])


def sleeps(pid: int) -> dict[str, int]:
    """How often each thread has gone to sleep."""
    found = {}
    for thread in pathlib.Path(f'/proc/{pid}/task').iterdir():
        with contextlib.suppress(OSError):
            found[thread.name] = kibibytes('voluntary_ctxt_switches', (thread / 'status').read_text())
    return found


def at_rest(cheops: str, directory: pathlib.Path, name: str, count: int) -> Figures:
    directory.mkdir(mode=0o755)
    with contextlib.closing(Sites(cheops, directory, NETWORK, count)) as sites:
        sites.start_all()
        time.sleep(REST_SECONDS)
        pid = sites.agents[1].pid
        before = sleeps(pid)
        time.sleep(WATCH_SECONDS)
        wakes = sum(now - before.get(thread, 0) for thread, now in sleeps(pid).items()) / WATCH_SECONDS
        return {f'wakes {name}': wakes, f'private {name}': private(pid), 'type tables': type_tables(pid)}


def replicants(shops: Shops) -> Figures:
    """The most private memory of the three sites, at rest with one replicant and with all."""
    def rested() -> float:
        time.sleep(REST_SECONDS)
        return max(private(agent.pid) for agent in shops.agents.values())

    def has_workflows() -> bool:
        time.sleep(1)
        return b'\ncheops_workflows 0\n' not in get(f'http://{shops.host(1)}:{API}/metrics')

    swept = time.monotonic() + SWEPT_SECONDS
    shops.fill('&~', 1, PADDING)
    one = rested()
    shops.fill('&~', REPLICANTS, PADDING, first=1)
    time.sleep(max(0, swept - time.monotonic() - REST_SECONDS))
    wait('the workflows of the creates have expired', lambda: not has_workflows(), 120)
    return {'private one': one, 'private many': rested()}


def offer(shops: Shops, rate: float, requests: Iterator[bytes]) -> Figures:
    """Sends at a fixed rate, whether or not earlier requests are answered. The second half of the time counts."""
    idle: list[socket.socket] = []
    waits: dict[bytes, list[float]] = {b'201': [], b'503': []}
    sent, begun = 0, time.perf_counter()
    with selectors.DefaultSelector() as waiting, contextlib.ExitStack() as clients:
        while (now := time.perf_counter() - begun) < LOAD_SECONDS or waiting.get_map():
            for sent in range(sent + 1, int(min(now, LOAD_SECONDS) * rate) + 1):
                client = idle.pop() if idle else clients.enter_context(socket.create_connection((shops.host(1), LISTEN)))
                client.sendall(next(requests))
                waiting.register(client, selectors.EVENT_READ, (client, now, bytearray()))
            for key, _ in waiting.select(0.005):
                client, since, response = key.data
                response += (piece := client.recv(1 << 16))
                if piece and not is_whole(response):
                    continue
                if (status := bytes(response[9:12])) not in waits:
                    raise SystemExit(f'Site1 answered: {response.decode()}')
                if LOAD_SECONDS / 2 <= (answered := time.perf_counter() - begun) < LOAD_SECONDS:
                    waits[status].append((answered - since) * 1000)
                waiting.unregister(client)
                if b'connection: close' in response.lower():
                    client.close()
                else:
                    idle.append(client)
    refusals = sorted(waits[b'503']) or [0]
    return {'carried': len(waits[b'201']) * 2 / LOAD_SECONDS, 'refused': len(waits[b'503']) * 2 / LOAD_SECONDS,
            'refusal ms': refusals[len(refusals) // 2]}


def overload(shops: Shops) -> Figures:
    """Creates with & at the best rate of 64 and 256 clients, and at twice that rate: the round with the median ratio."""
    scope = f'Scope: {shops.scope}\r\n'
    creates = (request('POST', '/items', {'name': f'r{number}', 'data': 'y' * 228}, scope) for number in itertools.count())
    shops.send(1, 1, itertools.islice(creates, 1))

    def rate_of(clients: int) -> float:
        end = time.perf_counter() + LOAD_SECONDS / 2
        return shops.send(1, clients, itertools.takewhile(lambda _: time.perf_counter() < end, creates)).rate

    def one_round() -> Figures:
        best = max(rate_of(64), rate_of(256))
        return {'best': best} | offer(shops, 2 * best, creates)

    # The machine's speed varies by more than the two rates do.
    return sorted((one_round() for _ in range(OVERLOAD_ROUNDS)), key=lambda one: one['carried'] / one['best'])[OVERLOAD_ROUNDS // 2]


def cells(row: str, of: Figures) -> list[list[str]]:
    if row == 'rest':
        tables = of['type tables']
        return [['wake-ups a second at rest: alone; with a link', '2; 10', f'{of["wakes alone"]:.1f}; {of["wakes linked"]:.1f}'],
                [f'private memory at rest beyond {tables:.1f} MiB of type tables: alone; with a link', '3; 7 MiB',
                 f'{of["private alone"] - tables:.1f}; {of["private linked"] - tables:.1f} MiB']]
    if row == 'replicants':
        return [[f'private memory for {REPLICANTS:,} replicants of `&~`, 2 KB each', '20 MiB',
                 f'{of["private many"] - of["private one"]:.1f} MiB, beyond {of["private one"]:.1f} with one']]
    return [['creates with `&` a second: at best; carried when twice as many arrive', 'no fewer',
             f'{of["best"]:,.0f}; {of["carried"]:,.0f}'],
            ['of those, refused with 503: a second; median time', 'at once', f'{of["refused"]:,.0f}; {of["refusal ms"]:.0f} ms']]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--cheops', required=True)
    parser.add_argument('--directory', required=True, type=pathlib.Path, help='where the sites keep their data')
    parser.add_argument('--json', type=pathlib.Path)
    add_rows(parser, ('rest', 'replicants', 'overload'))
    args = parser.parse_args()
    figures: Figures = {}
    with scratch(args.directory, 'small-box') as directory:
        if 'rest' in args.rows:
            figures = at_rest(args.cheops, directory / 'alone', 'alone', 1) | at_rest(args.cheops, directory / 'linked', 'linked', 2)
        for measure in (replicants, overload):
            if measure.__name__ in args.rows:
                with contextlib.closing(Shops(args.cheops, directory / measure.__name__, NETWORK)) as shops:
                    shops.start_all()
                    figures |= measure(shops)
    if args.json:
        args.json.write_text(json.dumps({'rounds': 1, 'figures': figures}, indent=1))
    print(markdown(['', 'goal', 'measured'], (line for row in args.rows for line in cells(row, figures))))


if __name__ == '__main__':
    main()
