#!/usr/bin/python3
# mypy: allow-untyped-calls
"""Measures the operators &~ and && beside & and etcd. METHOD.md has the method."""
import argparse
import collections
import contextlib
import itertools
import json
import pathlib
import tempfile
import time
import urllib.request

from relays import Lines
from replication import Etcd
from shops import ITEMS, NAMES, Load, Shops, request
from sites import API, MESH, get, rss, say, spread, stop, wait

NETWORK, RELAY = 94, MESH + 1
ROUND_TRIP_MS, SAMPLES, SECONDS, REST_SECONDS, FAR_AFTER_SECONDS = 100, 9, 2, 5, 11
Figures = dict[str, list[float]]


def growth(shops: Shops, changes: int, figures: Figures) -> None:
    """Each site's disk and memory after the first thousand changes, and after all."""
    for when, count in (('first', ITEMS), ('last', max(changes - ITEMS, 0))):
        shops.send(1, 64, itertools.islice(shops.changes('&~', 1), count))
        shops.settle()
        time.sleep(REST_SECONDS)
        for site in shops.all:
            figures[f'disk {when}'].append(shops.disk(site))
            figures[f'memory {when}'].append(rss(shops.agents[site].pid))


def timed(shops: Shops, operator: str, clients: int) -> Load:
    """The rate counts the time until all sites have followed, so that a backlog gains nothing."""
    begun, changes = time.perf_counter(), shops.changes(operator, 1)
    load = shops.send(1, clients, iter(lambda: next(changes) if time.perf_counter() < begun + SECONDS else b'', b''))
    shops.settle()
    return Load(len(load.times) / (time.perf_counter() - begun), load.times)


def speed(shops: Shops, rounds: int, figures: Figures) -> None:
    etcd = Etcd(shops.directory, NETWORK)
    try:
        for number in range(rounds):
            say(f'round {number + 1} of {rounds}')
            for clients, name in itertools.product((1, 64), ('&~', 'etcd', '&')[::-1 if number % 2 else 1]):
                used = etcd.cpu if name == 'etcd' else shops.own_cpu
                before = used()
                load = Load(*etcd.run(SECONDS, clients)) if name == 'etcd' else timed(shops, name, clients)
                if clients > 1:
                    # etcd's client has warmed up for a second.
                    count = load.rate * (SECONDS + 1) if name == 'etcd' else len(load.times)
                    figures[f'cpu {name}'].append((used() - before) / count * 1e6)
                figures[f'latency {name}' if clients == 1 else f'rate {name}'].append(load.median if clients == 1 else load.rate)
    finally:
        stop(*etcd.members)


def round_trips(shops: Shops, lines: Lines, figures: Figures) -> None:
    """What slow lines add to a request, in round trips. Site1 leads."""
    led = [group['id'] for group in shops.status(1, 'groups')['groups'] if group.get('leader')]
    cases = [(f'change {operator}', 1, shops.changes(operator, 1, SAMPLES)) for operator in ('&~', '&')]
    for operator, site in itertools.product(('&&', '&'), (1, 2)):
        cases.append((f'read {operator} {site}', site, itertools.repeat(request('GET', f'/items/{NAMES[operator]}0'))))
    for name, site, requests in cases:
        medians = []
        for lines.round_trip in (0, ROUND_TRIP_MS / 1000):
            # The agents choose their protocol by the delay, which they measure only with their heartbeats.
            time.sleep(FAR_AFTER_SECONDS if lines.round_trip else REST_SECONDS)
            # A group has fallen asleep meanwhile, and the site that uses it next would take the lead.
            for group in led:
                get(urllib.request.Request(f'http://{shops.host(1)}:{API}/_cheops/v1/groups/{group}/lead/Site1', method='POST'))
            medians.append(shops.send(site, 1, itertools.islice(requests, SAMPLES)).median)
            shops.settle()
        figures[name].append(max(medians[1] - medians[0], 0) / ROUND_TRIP_MS)
    if figures['change &'][0] < 0.9:
        raise SystemExit('a change with & has waited for no round trip: the sites have found a way round the slow lines')


def merge(shops: Shops, lines: Lines, changes: int, figures: Figures) -> None:
    """Site1 and Site2 make half of the changes each, on the same items, while every site is alone."""
    def sees(site: int) -> int:
        return sum(other['state'] == 'up' for other in shops.status(site, 'sites')['sites'] if not other['self'])

    lines.is_cut = True
    wait('every site is alone', lambda: not any(map(sees, shops.all)))
    for site in (1, 2):
        shops.send(site, 64, itertools.islice(shops.changes('&~', site), changes // 2))
    if any(map(sees, shops.all)):
        raise SystemExit('the sites have found a way round the cut')
    lines.round_trip, lines.is_cut = ROUND_TRIP_MS / 1000, False
    wait('a link is up', lambda: any(map(sees, shops.all)), 60)
    begun = time.perf_counter()
    shops.settle()
    figures['merge'].append(time.perf_counter() - begun)
    if conflicts := shops.status(1, 'conflicts?limit=1')['conflicts']:
        raise SystemExit(f'changes of different fields are a conflict: {conflicts}')


def table(figures: Figures, changes: int, apart: int) -> str:
    def median(name: str, digits: int = 1) -> str:
        return f'{spread(figures[name])["median"]:,.{digits}f}'

    def ratio(name: str, to: str) -> str:
        return '{median:.2f} × ({low:.2f} to {high:.2f})'.format(**spread([a / b for a, b in zip(figures[name], figures[to])]))

    def beside_etcd(what: str, digits: int) -> list[str]:
        def cost(name: str) -> str:
            return ratio('rate etcd', name) if what == 'rate' else ratio(name, f'{what} etcd')

        ours = [f'{median(name, digits)}: cost {cost(name)}' for name in (f'{what} &~', f'{what} &')]
        return [*ours, median(f'{what} etcd', digits)]

    def grown(what: str) -> list[str]:
        first, last = f'{what} first', f'{what} last'
        return [f'`&~`: {what} after {ITEMS:,} and after {changes:,} changes, MiB', 'at most 2 ×',
                f'{median(first)} and {median(last)}: {ratio(last, first)}', '', '']

    rows = [
        ['', 'goal', 'measured', 'with `&`', 'etcd'],
        ['---'] * 5,
        ['`&~`: round trips that a change waits for', 'none', median('change &~'), median('change &'), ''],
        ['`&~`: latency of one client, ms', '', *beside_etcd('latency', 2)],
        ['`&~`: changes/s of 64 clients', '', *beside_etcd('rate', 0)],
        ['`&~`: CPU for a change, with nats-server, µs', '', *beside_etcd('cpu', 0)],
        [f'`&~`: {apart:,} changes made apart, merged at {ROUND_TRIP_MS} ms', '10 s for 10,000', f'{median("merge")} s', '', ''],
        grown('disk'),
        grown('memory'),
        ['`&&`: round trips of a read at the leader; elsewhere', '1; 2',
         *(f'{median(f"read {operator} 1")}; {median(f"read {operator} 2")}' for operator in ('&&', '&')), ''],
    ]
    return '\n'.join(f'| {" | ".join(row)} |' for row in rows)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--cheops', required=True)
    parser.add_argument('--directory', required=True, type=pathlib.Path, help='where all keep their data')
    parser.add_argument('--rounds', type=int, default=5)
    parser.add_argument('--updates', type=int, default=20_000, help='changes for disk and memory; as many, up to 10,000, are made apart')
    parser.add_argument('--json', type=pathlib.Path)
    args = parser.parse_args()
    changes, apart = max(args.updates, ITEMS), min(args.updates, 10_000)
    figures: Figures = collections.defaultdict(list)
    with tempfile.TemporaryDirectory(prefix='operators-', dir=args.directory.resolve()) as name:
        directory = pathlib.Path(name)
        directory.chmod(0o755)
        with contextlib.closing(Shops(args.cheops, directory / 'near', NETWORK)) as shops:
            say(f'{changes:,} changes')
            shops.start_all()
            shops.fill('&~')
            growth(shops, changes, figures)
            shops.fill('&')
            speed(shops, args.rounds, figures)
        with contextlib.closing(Shops(args.cheops, directory / 'far', NETWORK)) as shops:
            say(f'lines of {ROUND_TRIP_MS} ms')
            lines, shops.peer_port = Lines([shops.host(site) for site in shops.all], RELAY, MESH), RELAY
            shops.start_all()
            for operator, count in (('&~', ITEMS), ('&', SAMPLES), ('&&', 1)):
                shops.fill(operator, count)
            round_trips(shops, lines, figures)
            merge(shops, lines, apart, figures)
    if args.json:
        args.json.write_text(json.dumps({'rounds': args.rounds, 'changes': changes, 'apart': apart, 'figures': figures}, indent=1))
    print(table(figures, changes, apart))


if __name__ == '__main__':
    main()
