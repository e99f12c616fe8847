#!/usr/bin/python3
# mypy: allow-untyped-calls
"""Measures what a small box feels as its data grows: writes to its card, catching up, starting, repairing. METHOD.md has the method."""
import argparse
import concurrent.futures
import contextlib
import itertools
import json
import pathlib
import random
import signal
import statistics
import subprocess
import threading
import time
from collections.abc import Iterator, Sequence

from costs import NO_DEVICE, Disk, Request, add_rows, ask, fields, markdown, scratch
from far_sites import FarSites
from sites import API, LISTEN, SERVICE, Sites, cpu, get, say, stop, wait
from small_box import SWEPT_SECONDS

ROWS = ('large', 'isolated', 'backlog', 'start', 'repair', 'deleted', 'linked')
OPERATORS = ('&', '&~')
FIRST_NETWORK, CLIENTS, SIZE = 70, 32, 1000
LARGE_SIZE, LARGE_COUNT, BACKLOG, LOST = 100_000, 200, 900, 20
ISOLATED_AMONG, ISOLATED_COUNT, ISOLATED_SECONDS = 500, 10, 7
EXPIRED_SECONDS, STARTED_SECONDS, EMPTY_MIB, ROUND_TRIP_SECONDS = 60, 15, 10, 0.1
Figures = dict[str, float]
NGINX = '''
load_module /usr/lib/nginx/modules/ndk_http_module.so;
load_module /usr/lib/nginx/modules/ngx_http_lua_module.so;
daemon off; worker_processes 1; error_log stderr crit; pid HOME.pid;
events { worker_connections 1024; }
http {
  access_log off; keepalive_requests 100000000; default_type application/json; client_body_buffer_size 1m;
  client_body_temp_path HOME; proxy_temp_path HOME; fastcgi_temp_path HOME; uwsgi_temp_path HOME; scgi_temp_path HOME;
  init_by_lua_block { kept = {} values = {} }
  server { listen ADDRESS; location / { content_by_lua_block {
    local method, path = ngx.req.get_method(), ngx.var.uri
    local body = kept[path]
    if method == "POST" or method == "PUT" then
      ngx.req.read_body()
      body = ngx.req.get_body_data()
      if method == "POST" then
        local name = body:match('"name": ?"([^"]+)"')
        path, body = path .. "/" .. name, body:find('"id"', 1, true) and body or '{"id":"' .. name .. '",' .. body:sub(2)
        if kept[path] then return ngx.exit(409) end
        ngx.header.location = path
      end
      ngx.status = kept[path] and 200 or 201
      kept[path], values[path] = body, tonumber(body:match('"value": ?(%d+)'))
    elseif path == "/summary" then
      local count, sum = 0, 0
      for _, value in pairs(values) do count, sum = count + 1, sum + value end
      body = string.format("[%d,%d]", count, sum)
    elseif not body then
      ngx.status, body = 404, "{}"
    elseif method == "DELETE" then
      kept[path], values[path] = nil, nil
    end
    ngx.header.content_length = #body
    ngx.print(body)
  } } }
}
'''


class Stores(Sites):
    """Sites without a profile, whose services keep documents under their names. Site1 has a disk of its own."""

    def __init__(self, cheops: str, directory: pathlib.Path, network: int, count: int, operator: str, card: Disk) -> None:
        self.operator, self.card, self.begun = operator, card, time.monotonic()
        self._expected: dict[str, int] = {}
        self._values = itertools.count(1)
        super().__init__(cheops, directory, network, count)

    def _service(self, site: int) -> 'subprocess.Popen[bytes]':
        home = self.directory / f'nginx{site}'
        home.with_suffix('.conf').write_text(NGINX.replace('ADDRESS', f'{self.host(site)}:{SERVICE}').replace('HOME', str(home)))
        return subprocess.Popen(['nginx', '-c', f'{home}.conf', '-e', 'stderr'])

    def data(self, site: int) -> pathlib.Path:
        return self.card.path / 'data' if site == 1 else super().data(site)

    def environment(self, site: int) -> dict[str, str]:
        return {name: value for name, value in super().environment(site).items() if name != 'CHEOPS_PROFILES'}

    def written(self) -> int:
        return self.card.written([self.agents[1].pid])

    def write(self, method: str, names: Sequence[str], size: int = SIZE, clients: int = CLIENTS) -> None:
        """At Site1. Only a create has a scope, and a change is of one field."""
        def request(name: str) -> Request:
            if method == 'DELETE':
                del self._expected[name]
                return Request(method, f'/items/{name}')
            scope = {} if name in self._expected else {'Scope': self.scope.replace('&', self.operator)}
            self._expected[name] = next(self._values)
            document = {'name': name, 'value': self._expected[name]} | fields(name, size)
            if method == 'POST':
                return Request(method, '/items', document, scope)
            return Request(method, f'/items/{name}', {'id': name} | document, scope)

        ask(self.host(1), LISTEN, map(request, names), clients)

    def settle(self, *sites: int) -> None:
        """Waits until the services have every write. Values only rise, so their sum tells."""
        def has_all(site: int) -> bool:
            time.sleep(0.05)
            return bool(json.loads(get(f'http://{self.host(site)}:{SERVICE}/summary')) == expected)

        expected = [len(self._expected), sum(self._expected.values())]
        for site in sites or self.all:
            wait(f'Site{site} has every write with {self.operator}', lambda: has_all(site), 600)


def named(count: int) -> list[str]:
    return [f'i{number}' for number in range(count)]


class Run:
    """Rows that only wait run beside the others, each with sites of its own."""

    def __init__(self, args: argparse.Namespace, directory: pathlib.Path) -> None:
        self.args, self.has_devices = args, True
        self.ending = threading.Event()
        self._directory, self._networks = directory, itertools.count(FIRST_NETWORK)

    def sleep(self, seconds: float) -> None:
        if self.ending.wait(max(seconds, 0)):
            raise SystemExit('the run has ended')

    @contextlib.contextmanager
    def stores(self, operator: str, count: int = 3) -> Iterator[Stores]:
        with scratch(self._directory, 'sites') as directory, contextlib.closing(Disk(directory / 'card')) as card:
            self.has_devices &= card.is_device
            with contextlib.closing(Stores(self.args.cheops, directory, next(self._networks), count, operator, card)) as stores:
                stores.invite()
                yield stores

    def fill(self, stores: Stores, count: int) -> None:
        """The first create makes the group."""
        for names in (named(1), named(count)[1:]):
            stores.write('POST', names)
        stores.settle()

    def reserved(self, stores: Stores) -> dict[int, float]:
        """Each site's disk with one replicant, for which it reserves the least that its table and logs can have."""
        stores.write('PUT', ['first'])
        stores.settle()
        self.sleep(2)
        return {site: stores.disk(site) for site in stores.all}

    def large(self) -> Figures:
        figures = {}
        with self.stores('&~') as stores:
            stores.write('PUT', ['first'])
            stores.settle()
            for write in ('create', 'change'):
                before = stores.written()
                stores.write('PUT', named(LARGE_COUNT), LARGE_SIZE, clients=4)
                stores.settle()
                self.sleep(2)
                figures[f'large {write}'] = (stores.written() - before) / LARGE_COUNT / 1000
        return figures

    def isolated(self, operator: str) -> Figures:
        with self.stores(operator) as stores:
            self.fill(stores, ISOLATED_AMONG)
            self.sleep(SWEPT_SECONDS)
            before = stores.written()
            for name in named(ISOLATED_COUNT):
                stores.write('PUT', [name], clients=1)
                self.sleep(ISOLATED_SECONDS)
            stores.settle()
            return {f'isolated {operator}': (stores.written() - before) / ISOLATED_COUNT / 1000}

    def backlog(self, method: str) -> Figures:
        with self.stores('&~', 2) as stores:
            stores.write(method, ['first'])
            stores.settle()
            stop(stores.agents[2])
            stores.write(method, named(BACKLOG))
            stores.start(2)
            stores.settle()
            return {f'backlog {method}': cpu(stores.agents[2].pid)}

    def repair(self, stores: Stores) -> Figures:
        lost = random.Random(1).sample(named(self.args.replicants), LOST)
        ask(stores.host(3), SERVICE, (Request('DELETE', f'/items/{name}') for name in lost))
        before = stores.own_cpu()
        stores.command(1, 'replicants', 'repair', '--site', 'Site3', '--wait')
        stores.settle()
        return {f'repair {stores.operator}': stores.own_cpu() - before}

    def start(self, stores: Stores) -> Figures:
        stop(stores.agents[1])
        before = stores.card.written([])
        stores.start(1)
        wait('Site1 is ready', lambda: get(f'http://{stores.host(1)}:{API}/readyz') is not None, 300)
        self.sleep(STARTED_SECONDS)
        used, written = cpu(stores.agents[1].pid), stores.written() - before
        wait('Site1 sees the others', lambda: stores.sees_all(1))
        return {f'start cpu {stores.operator}': used, f'start written {stores.operator}': written / 1e6}

    def shrunk(self, stores: Stores, empty: dict[int, float]) -> Figures:
        """The site that keeps most, as soon as that meets the goal, or when the time is up."""
        begun = time.monotonic()
        while (kept := max(stores.disk(site) - empty[site] for site in stores.all)) > EMPTY_MIB:
            if time.monotonic() >= begun + self.args.patience:
                break
            self.sleep(2)
        return {f'deleted {stores.operator}': kept, f'deleted after {stores.operator}': time.monotonic() - begun}

    def linked(self) -> Figures:
        """Each create has new sites, since only one create can be the first."""
        def trips(method: str, collection: str) -> float:
            with scratch(self._directory, 'far') as directory:
                with contextlib.closing(FarSites(self.args.cheops, directory, network, 3)) as sites:
                    sites.link(ROUND_TRIP_SECONDS, rest=0)
                    answer = sites.write(1, method, collection, 'first', (1, 2, 3))
                    sites.settle()
            if answer.is_pending:
                raise SystemExit('the first create has not waited for all sites')
            return answer.seconds / ROUND_TRIP_SECONDS

        network = next(self._networks)
        return {f'linked {collection}': statistics.median(trips(method, collection) for _ in range(self.args.rounds))
                for method, collection in (('POST', '/things'), ('POST', '/items'), ('PUT', '/keys'))}

    def measure(self, rows: list[str]) -> Iterator[Figures]:
        with contextlib.ExitStack() as cleanup, concurrent.futures.ThreadPoolExecutor(2 * len(OPERATORS)) as beside:
            try:
                waiting = [beside.submit(self.isolated, operator) for operator in OPERATORS if 'isolated' in rows]
                full = [cleanup.enter_context(self.stores(operator)) for operator in OPERATORS if {'start', 'repair', 'deleted'} & {*rows}]
                empty = {stores: self.reserved(stores) for stores in full}
                for stores in full:
                    say(f'{self.args.replicants:,} creates with {stores.operator}')
                    self.fill(stores, self.args.replicants)
                # What the creates leave to do must not count as the work of a repair or a start.
                rested = max((max(time.monotonic() + EXPIRED_SECONDS, stores.begun + SWEPT_SECONDS) for stores in full), default=0)
                if 'large' in rows:
                    yield self.large()
                if 'backlog' in rows:
                    yield from map(self.backlog, ('POST', 'PUT'))
                if 'linked' in rows:
                    yield self.linked()
                self.sleep(rested - time.monotonic())
                if 'repair' in rows:
                    yield from map(self.repair, full)
                if 'start' in rows:
                    yield from map(self.start, full)
                for stores in full if 'deleted' in rows else []:
                    stores.write('DELETE', named(self.args.replicants))
                    stores.settle()
                    waiting.append(beside.submit(self.shrunk, stores, empty[stores]))
                yield from (row.result() for row in waiting)
            finally:
                self.ending.set()


def cells(row: str, of: Figures, replicants: int) -> list[list[str]]:
    def ratio(one: str, other: str) -> str:
        return f'{of[one] / of[other]:.2f} ({of[one]:.2f} s ÷ {of[other]:.2f} s)'

    match row:
        case 'large':
            return [[f'written to disk for a PUT of {LARGE_SIZE // 1000} KB with `&~`: create; change', '300 KB',
                     f'{of["large create"]:.0f}; {of["large change"]:.0f} KB']]
        case 'isolated':
            return [['written to disk for an isolated change of 1 KB: `&`; `&~`', '50 KB',
                     f'{of["isolated &"]:.0f}; {of["isolated &~"]:.0f} KB']]
        case 'backlog':
            return [[f'CPU to catch up with {BACKLOG} creates of `&~`: by POST ÷ by PUT', '1.5', ratio('backlog POST', 'backlog PUT')]]
        case 'start':
            what = f'a start with {replicants:,} replicants, until {STARTED_SECONDS} s after ready'
            return [[f'{what}: CPU with `&~` ÷ with `&`', '2', ratio('start cpu &~', 'start cpu &')],
                    [f'{what}: written to disk with `&~`; with `&`', '10 MB',
                     f'{of["start written &~"]:.1f}; {of["start written &"]:.1f} MB']]
        case 'repair':
            return [[f'`repair --site` for {LOST} of {replicants:,}: CPU with `&` ÷ with `&~`', '1.2', ratio('repair &', 'repair &~')]]
        case 'deleted':
            return [[f"disk after all {replicants:,} are deleted, above that with one: `&`; `&~`", f'{EMPTY_MIB} MiB within the hour',
                     '; '.join(f'{of[f"deleted {one}"]:.1f} MiB after {of[f"deleted after {one}"]:,.0f} s' for one in OPERATORS)]]
        case _:
            return [["round trips of a group's first create, just after the sites have linked: the service chooses the id; "
                     'by POST with a name; by PUT', '4.4', '; '.join(f'{of[f"linked /{one}"]:.1f}' for one in ('things', 'items', 'keys'))]]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--cheops', required=True)
    parser.add_argument('--directory', required=True, type=pathlib.Path, help='where the sites keep their data')
    parser.add_argument('--rounds', type=int, default=3, choices=range(1, 100), metavar='N', help='of the row linked')
    parser.add_argument('--replicants', type=int, default=10_000, choices=range(LOST, 1_000_001), metavar='N',
                        help='of the rows start, repair and deleted')
    parser.add_argument('--patience', type=int, default=90, metavar='SECONDS', help='how long the row deleted waits for its goal')
    parser.add_argument('--json', type=pathlib.Path)
    add_rows(parser, ROWS)
    args = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that no mount and no server stays
    figures: Figures = {}
    with scratch(args.directory, 'growth') as directory:
        run = Run(args, directory)
        for more in run.measure(args.rows):
            say(', '.join(f'{name}: {value:.2f}' for name, value in more.items()))
            figures |= more
    if args.json:
        args.json.write_text(json.dumps({'rounds': args.rounds, 'replicants': args.replicants, 'figures': figures}, indent=1))
    print(markdown(['', 'goal', 'measured'], (line for row in args.rows for line in cells(row, figures, args.replicants))))
    if not run.has_devices:
        print(f'\n**{NO_DEVICE}**')


if __name__ == '__main__':
    main()
