#!/usr/bin/python3
# mypy: allow-untyped-calls
"""Measures Kubernetes and CouchDB behind Cheops, beside what their users would do without it. METHOD.md has the method."""
import argparse
import collections
import contextlib
import dataclasses
import json
import pathlib
import signal
import statistics
import time
from collections.abc import Callable, Iterator

from costs import NO_DEVICE, add_rows, dirtied, markdown, scratch
from servers import Agents, Application, CouchDb, Kubernetes, ServerSideKubernetes, processes
from sites import cpu, say, spread

WRITES = ('create', 'update')
QUIET_SECONDS, QUIET_CORES, PATIENCE_SECONDS = 2, 0.1, 180
Counts = dict[str, float]
# By side and write, what each round has used for one document.
Turns = dict[str, dict[str, list[Counts]]]


@dataclasses.dataclass
class Row:
    title: str
    program: str
    peer: str
    start: Callable[[pathlib.Path, pathlib.Path, contextlib.ExitStack], Application]
    goals: dict[str, tuple[str, str]]


ROWS = {
    'kubernetes': Row('Kubernetes at two sites with `&`', 'kubernetes', 'writing to both', Kubernetes, {'cpu': ('1.4', '1.8')}),
    'server-side': Row('Kubernetes with `--server-side`', 'kubernetes', 'writing to both', ServerSideKubernetes, {'cpu': ('', '')}),
    'couchdb': Row('CouchDB at three sites with `&~`', 'couchdb', 'its replication', CouchDb, {'cpu': ('1.5', '1'), 'disk': ('2', '2')}),
}
UNITS = {'cpu': ('CPU', 'ms', 'cpu'), 'disk': ('written to disk', 'KB', 'dirtied')}


def used(application: Application, agents: Agents | None) -> Counts:
    """Milliseconds of CPU and KB written so far, at all sites together."""
    counts: Counts = collections.defaultdict(float)
    for site in application.sites:
        roles = processes(application, agents, site)
        for role, pids in roles.items():
            counts[f'cpu {role}'] += sum(map(cpu, pids)) * 1000
            counts[f'dirtied {role}'] += sum(map(dirtied, pids)) / 1000
        if disk := application.disks.get(site):
            counts['disk'] += disk.written(pid for pids in roles.values() for pid in pids) / 1000
    return counts | {'cpu': sum(counts[f'cpu {role}'] for role in roles)}


def until_quiet(application: Application, agents: Agents | None) -> None:
    """Asks the servers nothing, since that would count as their work."""
    pids = [pid for site in application.sites for pids in processes(application, agents, site).values() for pid in pids]
    recent: collections.deque[float] = collections.deque(maxlen=4 * QUIET_SECONDS + 1)
    for _ in range(4 * PATIENCE_SECONDS):
        recent.append(sum(map(cpu, pids)))
        if len(recent) == recent.maxlen and recent[-1] - recent[0] < QUIET_CORES * QUIET_SECONDS:
            return
        time.sleep(0.25)
    raise SystemExit(f'{application.version} and the agents are still busy after {PATIENCE_SECONDS} s')


def measure(application: Application, agents: Agents | None, value: int) -> Counts:
    """What one document's write costs, until all sites have it and are quiet."""
    def requests() -> Counts:
        return {f'Site{site} {shape}': count for site in application.sites for shape, count in application.requests(site).items()}

    before, begun = requests() | used(application, agents), time.monotonic()
    application.write(value)
    while time.monotonic() < begun + 2 * PATIENCE_SECONDS:
        until_quiet(application, agents)
        after = used(application, agents) | requests() | {'wall': (time.monotonic() - begun - QUIET_SECONDS) * 1000}
        if all(application.has(site, value) for site in application.sites):
            return {name: (count - before.get(name, 0)) / application.count for name, count in after.items()
                    if count != before.get(name) or not name.startswith('Site')}
    raise SystemExit(f'{application.version}: not every site has got every write')


def turn(application: Application, cheops: str | None, directory: pathlib.Path) -> Iterator[tuple[str, Counts]]:
    """No agent runs in the peer's turn: its watches and checks would count as the peer's work."""
    with contextlib.ExitStack() as cleanup:
        agents = cleanup.enter_context(contextlib.closing(Agents(cheops, directory, application))) if cheops else None
        if agents:
            agents.invite()
        with application.turn(directory.name, through_agents=bool(agents)):
            until_quiet(application, agents)
            for value, write in enumerate(WRITES, 1):
                yield write, measure(application, agents, value)


def compare(application: Application, cheops: str, directory: pathlib.Path, rounds: int) -> Turns:
    turns: Turns = {side: {write: [] for write in WRITES} for side in ('cheops', 'peer')}
    for number in range(rounds):
        for side in list(turns)[::-1 if number % 2 else 1]:
            for write, counts in turn(application, cheops if side == 'cheops' else None, directory / f'{side}{number}'):
                turns[side][write].append(counts)
                say(f'{application.version}, round {number + 1} of {rounds}, {side}, {write}: {counts["cpu"]:.2f} ms of CPU')
    return turns


def median(rounds: list[Counts], name: str) -> float:
    return statistics.median(counts.get(name, 0) for counts in rounds)


def cells(row: Row, turns: Turns) -> Iterator[list[str]]:
    for figure, goals in row.goals.items():
        what, unit, by_role = UNITS[figure]
        for write, goal in zip(WRITES, goals):
            ours, theirs = turns['cheops'][write], turns['peer'][write]
            cost = spread([one[figure] / other[figure] for one, other in zip(ours, theirs)])
            shares = '; '.join(f'{median(ours, f"{by_role} {role}"):.1f}' for role in ('agents', 'nats-servers', 'application'))
            yield [f'{row.title}: {what} per {write}, {unit}', goal, '{median:.2f} ({low:.2f} to {high:.2f})'.format(**cost),
                   f'{median(ours, figure):.1f}', shares, f'{row.peer}: {median(theirs, figure):.1f}']


def breakdown(turns: Turns) -> str:
    """Everything that was counted for one document, except requests that fewer than one in a hundred causes."""
    columns = {f'{side}, {write}': turns[side][write] for write in WRITES for side in turns}
    names = sorted({name for rounds in columns.values() for counts in rounds for name in counts})
    medians = {name: [median(rounds, name) for rounds in columns.values()] for name in names}
    return markdown(['for one document: requests, ms or KB', *columns],
                    ([name, *(f'{value:.2f}' for value in values)] for name, values in medians.items() if max(values) >= 0.01))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--cheops', required=True)
    parser.add_argument('--directory', required=True, type=pathlib.Path, help='where the sites keep their data')
    parser.add_argument('--kubernetes', type=pathlib.Path, help='the folder with kube-apiserver, etcd and kubectl')
    parser.add_argument('--couchdb', type=pathlib.Path, help="CouchDB's start script")
    parser.add_argument('--rounds', type=int, default=3, choices=range(1, 100), metavar='N')
    parser.add_argument('--json', type=pathlib.Path)
    add_rows(parser, ROWS)
    args = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that no mount and no server stays
    results: dict[str, Turns] = {}
    versions, notes = [], []
    for name in args.rows:
        if not (program := getattr(args, ROWS[name].program)):
            notes.append(f'**Not measured, since it is not installed: {ROWS[name].title}.**')
            say(f'WARNING: {notes[-1]}')
            continue
        with scratch(args.directory, name) as directory, contextlib.ExitStack() as cleanup:
            application = ROWS[name].start(program, directory, cleanup)
            results[name] = compare(application, args.cheops, directory, args.rounds)
        versions.append(application.version)
        if not all(disk.is_device for disk in application.disks.values()):
            notes.append(f'**{NO_DEVICE}**')
        say(f'{application.version}:\n\n{breakdown(results[name])}\n')
    if args.json:
        args.json.write_text(json.dumps({'rounds': args.rounds, 'versions': sorted({*versions}), 'rows': results}, indent=1))
    head = ['', 'goal', 'cost (spread)', 'with Cheops', 'of that: agents; nats-servers; application', 'peer']
    print(markdown(head, (line for name, turns in results.items() for line in cells(ROWS[name], turns))), *notes, sep='\n\n')


if __name__ == '__main__':
    main()
