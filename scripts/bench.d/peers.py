"""Compares Cheops with its peers: the gaps for docs/reference/benchmarks.md, and the figures for the README.

Every ratio is a cost: Cheops' time, CPU or memory divided by the peer's. For a rate that is the peer's rate divided by Cheops'.
Both tables keep their rows of the parts that were not measured.
"""
import dataclasses
import statistics
from collections.abc import Callable, Iterator
from typing import Any

Results = dict[str, Any]
KUBERNETES_CPU = 'Kubernetes, two sites: CPU per create; update'
COUCHDB_CPU, COUCHDB_DISK = 'CouchDB, three sites: CPU per create; update', 'the same, written to disk'
PROXY_CPU, PROXY_MEMORY = 'CPU per proxied request', 'memory with 1,024 busy connections'
CREATE_LATENCY, FAILOVER = 'latency of a create with `&` at three sites', 'next change accepted after the leader is killed'
HEADLINES = (KUBERNETES_CPU, COUCHDB_CPU, COUCHDB_DISK, PROXY_CPU, PROXY_MEMORY, CREATE_LATENCY, FAILOVER)


@dataclasses.dataclass
class Comparison:
    what: str
    peer: str
    ours: float
    theirs: float
    form: str

    @property
    def cost(self) -> float:
        return self.theirs / self.ours if self.form.endswith('/s') else self.ours / self.theirs

    def cells(self) -> list[str]:
        return [self.what, self.form.format(self.ours), f'{self.peer}: {self.form.format(self.theirs)}', f'{self.cost:.1f} ×']


def intercept(of: Results) -> Iterator[Comparison]:
    """Beside the better of HAProxy and nginx."""
    proxies = {row['peer']: row for row in of['rows']}
    for what, member, form in (
            (PROXY_CPU, 'cpu_us_per_request', '{:.0f} µs'),
            ('proxied requests, 64 clients', 'requests_per_second', '{:,.0f} /s'),
            ('latency of a proxied request, p99 of 64 clients', 'p99_ms_64', '{:.2f} ms'),
            ('CPU per proxied GB', 'cpu_s_per_gb', '{:.2f} s'),
            ('memory with 64 busy connections', 'rss_mib_64', '{:.0f} MiB'),
            (PROXY_MEMORY, 'rss_mib_1024', '{:.0f} MiB'),
            ('memory with 1,024 idle connections', 'rss_mib_1024_idle', '{:.0f} MiB')):
        yield max((Comparison(what, peer, proxies['cheops'][member], proxies[peer.lower()][member], form) for peer in ('HAProxy', 'nginx')),
                  key=lambda one: one.cost)


def links(of: Results) -> Iterator[Comparison]:
    for what, ours, theirs, form in (
            ('latency of a request to another site', 'forwarded_ms', 'bare_ms', '{:.2f} ms'),
            ('requests to another site, 64 clients', 'requests_per_second_64', 'bare_per_second_64', '{:,.0f} /s'),
            ('download from another site', 'download_mb_s', 'copy_mb_s', '{:.0f} MB/s')):
        yield Comparison(what, 'bare NATS', of[ours]['median'], of[theirs]['median'], form)


def replication(of: Results) -> Iterator[Comparison]:
    for what, member, form in (
            (CREATE_LATENCY, 'p50_1', '{:.2f} ms'),
            ('creates with `&` at three sites, 64 clients', 'rate_64', '{:,.0f} /s'),
            ('CPU per create with `&`', 'cpu_us_64', '{:,.0f} µs')):
        yield Comparison(what, 'etcd put', of['rows']['cheops'][member]['median'], of['rows']['etcd'][member]['median'], form)


def operators(of: Results) -> Iterator[Comparison]:
    medians = {name: statistics.median(values) for name, values in of['figures'].items()}
    for what, figure, operator, form in (
            ('latency of an update with `&`', 'latency', '&', '{:.2f} ms'),
            ('updates with `&`, 64 clients', 'rate', '&', '{:,.0f} /s'),
            ('latency of an update with `&~`', 'latency', '&~', '{:.2f} ms'),
            ('updates with `&~`, 64 clients', 'rate', '&~', '{:,.0f} /s'),
            ('CPU per update with `&~`', 'cpu', '&~', '{:,.0f} µs')):
        yield Comparison(what, 'etcd put', medians[f'{figure} {operator}'], medians[f'{figure} etcd'], form)


def lists(of: Results) -> Iterator[Comparison]:
    for row in of['rows']:
        if row['sites'] > 1:
            yield Comparison(f'a list of {row["sites"]} sites that send {row["pace"]} MB/s each', 'the slowest site alone',
                             row['whole_ms']['median'], row['slowest_ms']['median'], '{:,.0f} ms')


def writes(of: Results) -> Iterator[tuple[str, list[Comparison]]]:
    """The creates and updates of each application that was there, by their row in the README, if they have one."""
    for headline, name, figure, what, peer, form in (
            (KUBERNETES_CPU, 'kubernetes', 'cpu', 'CPU per {} at two Kubernetes sites', 'writing to both', '{:.1f} ms'),
            ('', 'server-side', 'cpu', 'CPU per {} at two Kubernetes sites, with `--server-side`', 'writing to both', '{:.1f} ms'),
            (COUCHDB_CPU, 'couchdb', 'cpu', 'CPU per {} at three CouchDB sites', 'its replication', '{:.1f} ms'),
            (COUCHDB_DISK, 'couchdb', 'disk', 'written to disk per {} at three CouchDB sites', 'its replication', '{:.0f} KB')):
        if turns := of['rows'].get(name):
            def median(side: str, write: str) -> float:
                return float(statistics.median(counts[figure] for counts in turns[side][write]))

            yield headline, [Comparison(what.format(write), peer, median('cheops', write), median('peer', write), form)
                             for write in ('create', 'update')]


COMPARISONS: dict[str, Callable[[Results], Iterator[Comparison]]] = {
    'applications': lambda of: (one for _, both in writes(of) for one in both),
    'intercept': intercept, 'links': links, 'replication': replication, 'operators': operators, 'lists': lists}


def comparisons(results: Results) -> list[tuple[str, Comparison]]:
    return [(part, one) for part, compare in COMPARISONS.items() if part in results for one in compare(results[part])]


def table(head: list[str], rows: list[list[str]]) -> str:
    def line(cells: list[str]) -> str:
        return '|' + ''.join(f' {cell} |' if cell else ' |' for cell in cells) + '\n'

    return line(head) + '|' + '---|' * len(head) + '\n' + ''.join(map(line, rows))


def rows_of(text: str) -> list[list[str]]:
    """Those of the only table in a text, without its head."""
    return [[cell.strip() for cell in line.split('|')[1:-1]] for line in text.splitlines() if line.startswith('|')][2:]


def gaps(results: Results, sections: dict[str, str], shown: str) -> str:
    """Every comparison that a peer wins by more than a twentieth, the largest gap first. `sections` has the link to each part."""
    measured = {sections.get(part) for part in results}
    rows = [row for row in rows_of(shown) if row[-1] not in measured]
    rows += [[*one.cells(), sections[part]] for part, one in comparisons(results) if one.cost > 1.05]
    return table(['', 'Cheops', 'peer', 'cost', 'section'], sorted(rows, key=lambda row: -float(row[3].split()[0])))


def headline(results: Results, shown: str) -> str:
    rows = {row[0]: row for row in rows_of(shown)} | {one.what: one.cells() for _, one in comparisons(results)}
    if 'replicants' in results:
        rows[FAILOVER] = [FAILOVER, f'{results["replicants"]["failover"]["median"]:.0f} ms', '', '']
    for what, (create, update) in writes(results['applications']) if 'applications' in results else []:
        form = f'{create.form.split()[0]}; {update.form}'
        rows[what] = [what, form.format(create.ours, update.ours), f'{create.peer}: {form.format(create.theirs, update.theirs)}',
                      f'{create.cost:.1f}; {update.cost:.1f} ×']
    return table(['', 'Cheops', 'peer', 'cost'], [rows[what] for what in HEADLINES if what in rows])
