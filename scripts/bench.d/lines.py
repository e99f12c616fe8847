#!/usr/bin/python3
# mypy: allow-untyped-calls
"""Measures round trips and bytes on slow lines, beside an earlier release. METHOD.md has the method."""
import argparse
import concurrent.futures
import contextlib
import dataclasses
import itertools
import json
import pathlib
import random
import statistics
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Callable, Iterator

from far_sites import Answer, FarSites
from sites import LISTEN, get, wait

MONTH_SECONDS, NEAR_SECONDS, CLIENTS, DOWNLOAD_MIB = 30 * 86400, 0.004, 8, 256
# In this order, so that the last two find what the second has made.
WRITES = [('create, the service chooses the id', 'POST', '/things'), ('create by POST with a name', 'POST', '/items'),
          ('create by PUT', 'PUT', '/keys'), ('change', 'PUT', '/items'), ('deletion', 'DELETE', '/items')]


@dataclasses.dataclass
class Figure:
    what: str
    goal: str
    text: str
    values: list[float]


@dataclasses.dataclass
class Run:
    """One executable, and how it is measured."""

    cheops: str
    is_release: bool
    args: argparse.Namespace

    @property
    def round_trip(self) -> float:
        return float(self.args.round_trip) / 1000

    @contextlib.contextmanager
    def sites(self, count: int, **settings: str) -> Iterator[FarSites]:
        with tempfile.TemporaryDirectory(prefix='lines-', dir=self.args.directory.resolve()) as name:
            pathlib.Path(name).chmod(0o755)
            with contextlib.closing(FarSites(self.cheops, pathlib.Path(name), self.args.network, count, **settings)) as sites:
                yield sites
                sites.settle()

    def round_trips(self, what: str, goal: str, *series: list[Answer]) -> Figure:
        """The median of each series. An answer that has not waited for all sites is faster than it should be, so that is shown."""
        texts, values = [], []
        for answers in series:
            trips = [answer.seconds / self.round_trip for answer in answers]
            if any(trip < 0.95 and not answer.is_pending for trip, answer in zip(trips, answers)):
                raise SystemExit(f'{what}: {min(trips):.2f} round trips, so the sites have found a way round the slow lines')
            pending = sum(answer.is_pending for answer in answers)
            texts.append(f'{statistics.median(trips):.1f}' + (f' ({pending} of {len(answers)} pending)' if pending else ''))
            values += trips
        return Figure(what, goal, '; '.join(texts), values)


def writes(run: Run, title: str, goal: str, count: int, among: tuple[int, ...]) -> Iterator[Figure]:
    with run.sites(count) as sites:
        sites.link(run.round_trip)
        sites.write(1, 'POST', '/items', 'first', among)
        sites.lead(1)
        for what, method, collection in WRITES:
            series = [[sites.write(site, method, collection, f'{collection[1]}{site}-{number}', among) for number in range(run.args.rounds)]
                      for site in (1, 2)]
            if sites.group(1).get('leader') != 'Site1':
                raise SystemExit(f'Site1 has lost the lead: {sites.group(1)}')
            sites.settle()
            yield run.round_trips(f'{title}, at the leader; at a follower: {what}', goal, *series)


def slept(run: Run) -> Iterator[Figure]:
    with run.sites(3) as sites:
        def after_sleep(site: int, method: str, name: str) -> Answer:
            sites.lead(1)
            wait('the group sleeps', lambda: not any(sites.group(member)['awake'] for member in sites.all), 60)
            return sites.write(site, method, '/items', name, (1, 2, 3))

        sites.link(run.round_trip)
        sites.write(1, 'POST', '/items', 'first', (1, 2, 3))
        for what, method, _ in (WRITES[1], WRITES[3]):
            series = [[after_sleep(site, method, f'i{site}-{number}') for number in range(min(run.args.rounds, 3))] for site in (1, 2)]
            yield run.round_trips(f'a group that slept, at its former leader; elsewhere: {what}', '3.4; 3.4', *series)


def first(run: Run) -> Iterator[Figure]:
    """Five sites have ten sets of three, and ten pairs. Each set is used once."""
    with run.sites(5) as sites:
        sites.link(run.round_trip)
        sites.write(1, 'POST', '/items', 'first', tuple(sites.all))
        unused = [itertools.combinations(sites.all, size) for size in (3, 2)]
        for what, method, collection in WRITES[:3]:
            series = [[sites.write(among[turn % len(among)], method, collection, 'of' + ''.join(map(str, among)), among)
                       for turn, among in enumerate(itertools.islice(sets, 3))] for sets in unused]
            yield run.round_trips(f'the first of three sites; of a pair: {what}', '4.4', *series)


def uneven(run: Run) -> Iterator[Figure]:
    with run.sites(3) as sites, concurrent.futures.ThreadPoolExecutor(CLIENTS) as clients:
        def create(number: int) -> Answer:
            return sites.write(2, 'POST', '/things', f't{number}', (1, 2, 3))

        sites.link(run.round_trip, NEAR_SECONDS)
        sites.write(2, 'POST', '/items', 'first', (1, 2, 3))
        sites.lead(2)
        title = f'one follower at {NEAR_SECONDS * 1000:.0f} ms, one far'
        yield run.round_trips(f'{title}: create', '1.4', [create(number) for number in range(run.args.rounds)])
        sites.settle()
        pending = sum(answer.is_pending for answer in clients.map(create, range(100, 164)))
        yield Figure(f'{title}, {CLIENTS} clients: responses that say "pending"', 'none', f'{pending} of 64', [pending])


def rest(run: Run, heartbeat: int, goal: str) -> Iterator[Figure]:
    settings = {'CHEOPS_HEARTBEAT': f'{heartbeat}s'} if heartbeat > 1 else {}
    if settings and run.is_release:
        return
    with run.sites(2, **settings) as sites:
        sites.invite()
        sites.write(1, 'POST', '/items', 'first', (1, 2))
        wait('the group sleeps', lambda: not any(sites.group(site)['awake'] for site in sites.all), 60)
        time.sleep(10 + heartbeat)
        seconds, before = max(60, 6 * heartbeat), sites.on_the_wire()
        time.sleep(seconds)
        month = sites.bytes_since(before) / seconds * MONTH_SECONDS / 1e6
        if not all(map(sites.sees_all, sites.all)):
            raise SystemExit('a site is not up after the rest')
        setting = ''.join(f', `{name}={value}`' for name, value in settings.items())
        yield Figure(f'a link at rest{setting}: MB a month', goal, f'{month:,.0f}', [month])


def fetch(sites: FarSites, name: str, content: bytes) -> float:
    """Seconds in which Site1's client gets a file of Site2."""
    if not (sites.directory / name).exists():
        (sites.directory / name).write_bytes(content)
    begun = time.perf_counter()
    received = get(f'http://{sites.host(1)}:{LISTEN}/@Site2/files/{name}', 60)
    seconds = time.perf_counter() - begun
    if received != content:
        raise SystemExit(f'{name} has not arrived as it is')
    return seconds


def download(run: Run) -> Iterator[Figure]:
    with run.sites(2) as sites:
        sites.link(run.round_trip)
        chance = random.Random(1)
        content = b''.join(chance.randbytes(1 << 20) for _ in range(DOWNLOAD_MIB))
        rates = [len(content) / fetch(sites, 'large.bin', content) / 1e6 for _ in range(min(run.args.rounds, 3))]
        yield Figure(f'download of {DOWNLOAD_MIB} MiB: MB/s', '35', f'{statistics.median(rates):.0f}', rates)


def pod(chance: random.Random) -> object:
    """Has the shape of a small pod, with random ids, addresses and times."""
    app, made = f'shop-{chance.randrange(40)}', time.strftime('%FT%TZ', time.gmtime(1.79e9 + chance.randrange(10**7)))
    return {
        'metadata': {'name': f'{app}-{chance.randbytes(5).hex()}', 'namespace': 'default', 'labels': {'app': app},
                     'uid': str(uuid.UUID(bytes=chance.randbytes(16))), 'resourceVersion': str(chance.randrange(10**8)),
                     'creationTimestamp': made},
        'spec': {'containers': [{'name': app, 'image': f'registry.example/{app}:1.{chance.randrange(9)}', 'imagePullPolicy': 'Always'}],
                 'nodeName': f'node-{chance.randrange(20)}', 'restartPolicy': 'Always', 'dnsPolicy': 'ClusterFirst'},
        'status': {'phase': 'Running', 'podIP': f'10.42.{chance.randrange(20)}.{chance.randrange(250)}', 'startTime': made,
                   'conditions': [{'type': kind, 'status': 'True', 'lastTransitionTime': made}
                                  for kind in ('Initialized', 'Ready', 'ContainersReady', 'PodScheduled')],
                   'containerStatuses': [{'name': app, 'ready': True, 'containerID': f'containerd://{chance.randbytes(32).hex()}'}]}}


def json_list(run: Run) -> Iterator[Figure]:
    with run.sites(2) as sites:
        sites.link(run.round_trip)
        chance = random.Random(1)
        content = json.dumps({'items': [pod(chance) for _ in range(1000)]}, separators=(',', ':')).encode()
        before = sites.on_the_wire()
        fetch(sites, 'pods', content)
        share = sites.bytes_since(before) / len(content)
        yield Figure(f'a JSON list of {len(content) / 1e6:.1f} MB: on the wire, × its size', '0.20', f'{share:.2f}', [share])


ROWS: dict[str, Callable[[Run], Iterator[Figure]]] = {
    'three': lambda run: writes(run, 'three sites', '2.4; 3.4', 3, (1, 2, 3)),
    'pair': lambda run: writes(run, 'a pair with a witness', '2.4; 3.4', 3, (1, 2)),
    'five': lambda run: writes(run, 'five sites', '3.4; 5.4', 5, (1, 2, 3, 4, 5)),
    'slept': slept,
    'first': first,
    'uneven': uneven,
    'rest': lambda run: rest(run, 1, '1,500'),
    'metered': lambda run: rest(run, 30, '100'),
    'download': download,
    'list': json_list,
}


def version_of(executable: pathlib.Path) -> str:
    return subprocess.run([executable, 'version'], capture_output=True, text=True, check=True).stdout.split()[1]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--cheops', required=True)
    parser.add_argument('--release', type=pathlib.Path, help='the executable of an earlier version, to compare with')
    parser.add_argument('--directory', type=pathlib.Path, default=tempfile.gettempdir(), help='where the sites keep their data')
    parser.add_argument('--rows', default=','.join(ROWS), help='default: %(default)s')
    parser.add_argument('--rounds', type=int, default=5, choices=range(1, 100), metavar='N', help='requests for each figure')
    parser.add_argument('--round-trip', type=int, default=100, choices=range(10, 2001), metavar='MS')
    parser.add_argument('--network', type=int, default=93, choices=range(1, 256), metavar='N', help='the sites are at 127.0.N.*')
    parser.add_argument('--json', type=pathlib.Path)
    args = parser.parse_args()
    if unknown := set(args.rows.split(',')) - ROWS.keys():
        parser.error(f'there is no row {min(unknown)!r}, only {", ".join(ROWS)}')
    runs = {'measured': Run(args.cheops, False, args)}
    if args.release:
        runs[f'version {version_of(args.release)}'] = Run(str(args.release.resolve()), True, args)
    figures: dict[str, dict[str, Figure]] = {}
    for row, (column, run) in itertools.product(args.rows.split(','), runs.items()):
        for figure in ROWS[row](run):
            print(f'  {figure.what}, {column}: {figure.text}', file=sys.stderr, flush=True)
            figures.setdefault(figure.what, {})[column] = figure
    if args.json:
        document = {'rounds': args.rounds, 'round_trip_ms': args.round_trip, 'figures': figures}
        args.json.write_text(json.dumps(document, indent=1, default=dataclasses.asdict))
    table = [['', 'goal', *runs], ['---'] * (2 + len(runs))]
    table += [[what, of['measured'].goal, *(of[column].text if column in of else '' for column in runs)] for what, of in figures.items()]
    print('\n'.join(f'| {" | ".join(cells)} |' for cells in table))


if __name__ == '__main__':
    main()
