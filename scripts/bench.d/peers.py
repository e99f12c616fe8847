"""Compares Cheops with its peers over all parts of one run: the gaps for docs/reference/benchmarks.md, and the figures for the README.

Every ratio is a cost: Cheops' time, CPU or memory divided by the peer's. For a rate that is the peer's rate divided by Cheops'.
"""
import dataclasses
import statistics
from typing import Any

Results = dict[str, Any]


@dataclasses.dataclass
class Comparison:
    what: str
    peer: str
    ours: float
    theirs: float
    form: str
    is_headline: bool = False

    @property
    def cost(self) -> float:
        return self.theirs / self.ours if self.form.endswith('/s') else self.ours / self.theirs

    def row(self) -> str:
        return f'| {self.what} | {self.form.format(self.ours)} | {self.peer}: {self.form.format(self.theirs)} | {self.cost:.1f} × |'


def comparisons(results: Results) -> list[Comparison]:
    proxies = {row['peer']: row for row in results['intercept']['rows']}
    links, raft = results['links'], results['replication']['rows']
    merge = {name: statistics.median(values) for name, values in results['operators']['figures'].items()}

    def proxy(what: str, member: str, form: str, is_headline: bool = False) -> Comparison:
        """Beside the better of HAProxy and nginx."""
        best = min(('HAProxy', 'nginx'), key=lambda name: float(proxies[name.lower()][member]) * (-1 if form.endswith('/s') else 1))
        return Comparison(what, best, proxies['cheops'][member], proxies[best.lower()][member], form, is_headline)

    def link(what: str, peer: str, ours: str, theirs: str, form: str) -> Comparison:
        return Comparison(what, peer, links[ours]['median'], links[theirs]['median'], form)

    def create(what: str, member: str, form: str, is_headline: bool = False) -> Comparison:
        return Comparison(what, 'etcd put', raft['cheops'][member]['median'], raft['etcd'][member]['median'], form, is_headline)

    def change(what: str, figure: str, operator: str, form: str, is_headline: bool = False) -> Comparison:
        return Comparison(what, 'etcd put', merge[f'{figure} {operator}'], merge[f'{figure} etcd'], form, is_headline)

    return [
        proxy('CPU per proxied request', 'cpu_us_per_request', '{:.0f} µs', True),
        proxy('proxied requests, 64 clients', 'requests_per_second', '{:,.0f} /s'),
        proxy('latency of a proxied request, p99 of 64 clients', 'p99_ms_64', '{:.2f} ms'),
        proxy('CPU per proxied GB', 'cpu_s_per_gb', '{:.2f} s', True),
        proxy('memory with 64 busy connections', 'rss_mib_64', '{:.0f} MiB'),
        proxy('memory with 1,024 busy connections', 'rss_mib_1024', '{:.0f} MiB', True),
        proxy('memory with 1,024 idle connections', 'rss_mib_1024_idle', '{:.0f} MiB'),
        link('latency of a request to another site', 'bare NATS', 'forwarded_ms', 'bare_ms', '{:.2f} ms'),
        link('requests to another site, 64 clients', 'bare NATS', 'requests_per_second_64', 'bare_per_second_64', '{:,.0f} /s'),
        link('download from another site', 'bare NATS', 'download_mb_s', 'copy_mb_s', '{:.0f} MB/s'),
        create('latency of a create with `&` at three sites', 'p50_1', '{:.2f} ms', True),
        create('creates with `&` at three sites, 64 clients', 'rate_64', '{:,.0f} /s', True),
        create('CPU per create with `&`', 'cpu_us_64', '{:,.0f} µs'),
        change('latency of an update with `&`', 'latency', '&', '{:.2f} ms'),
        change('updates with `&`, 64 clients', 'rate', '&', '{:,.0f} /s'),
        change('latency of an update with `&~`', 'latency', '&~', '{:.2f} ms', True),
        change('updates with `&~`, 64 clients', 'rate', '&~', '{:,.0f} /s'),
        change('CPU per update with `&~`', 'cpu', '&~', '{:,.0f} µs'),
        *(Comparison(f'a list of {row["sites"]} sites that send {row["pace"]} MB/s each', 'the slowest site alone',
                     row['whole_ms']['median'], row['slowest_ms']['median'], '{:,.0f} ms')
          for row in results['lists']['rows'] if row['sites'] > 1),
    ]


def table(rows: list[Comparison]) -> str:
    return '\n'.join(['| | Cheops | peer | cost |', '|---|---|---|---|', *(row.row() for row in rows)]) + '\n'


def gaps(results: Results) -> str:
    """Every comparison that a peer wins by more than a twentieth, the largest gap first."""
    return table(sorted((one for one in comparisons(results) if one.cost > 1.05), key=lambda one: -one.cost))


def headline(results: Results) -> str:
    failover = results['replicants']['failover']['median']
    rows = table([one for one in comparisons(results) if one.is_headline])
    return f'{rows}| next change accepted after the leader is killed | {failover:.0f} ms | | |\n'
