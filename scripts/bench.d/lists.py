#!/usr/bin/python3
"""Measures one list of several sites (the scope 'everywhere') beside asking each site after the other and joining the answers with jq.
Services answer at a fixed pace, since a joined list is as fast as the slowest of them at best."""
import argparse, json, os, pathlib, shutil, subprocess, sys, tempfile, time
from sites import LISTEN, SERVICE, Sites, get, rss, spread, wait

ELEMENTS = 10_000

# Assumed, not measured: the MB that one service gives out in a second. All sites share this machine's processors, which ten fast ones exhaust.
FAST, SLOW = 25, 1


class Listing(Sites):
    """Sites that have the same number of elements each."""

    def __init__(self, pace, *others):
        self.pace = pace
        super().__init__(*others)

    def _service(self, site):
        count = ELEMENTS // self.count
        items = [{'id': f'{site:02}-{n:05}', 'name': f'item-{site}-{n}', 'data': 'x' * 960} for n in range(count)]
        root = self.directory / f'items{site}'
        root.mkdir()
        (root / 'items').write_text(json.dumps({'items': items}))
        path = self.directory / f'nginx{site}.conf'
        path.write_text(f'''daemon off; worker_processes 1; error_log stderr crit; pid {self.directory}/nginx{site}.pid; events {{ worker_connections 64; }}
http {{ access_log off; default_type application/json; server {{ listen {self.host(site)}:{SERVICE}; root {root}; limit_rate {self.pace}m; }} }}
''')
        return subprocess.Popen(['nginx', '-c', str(path), '-e', 'stderr'], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def list(self, site, prefix='', into='/dev/null'):
        """Milliseconds to the first byte, and in all."""
        told = subprocess.run(['curl', '-sSf', '-o', into, '-w', '%{time_starttransfer} %{time_total}', f'http://{self.host(site)}:{LISTEN}{prefix}/items'],
                              capture_output=True, text=True, check=True).stdout
        return [float(word) * 1000 for word in told.split()]

    def one_after_the_other(self):
        """Milliseconds until jq has joined what each site answered."""
        begun = time.perf_counter()
        files = [str(self.directory / f'of{site}') for site in self.all]
        for site, file in zip(self.all, files):
            self.list(1, f'/@Site{site}', file)
        subprocess.run(['jq', '-cs', '{items: map(.items) | add}', *files], stdout=subprocess.DEVNULL, check=True)
        return (time.perf_counter() - begun) * 1000

    def peak(self):
        """Memory that the joining agent took at most since it was last asked, in MiB."""
        status = pathlib.Path(f'/proc/{self.agents[1].pid}')
        most = int(next(line for line in (status / 'status').read_text().splitlines() if line.startswith('VmHWM')).split()[1]) / 1024
        (status / 'clear_refs').write_text('5')
        return most


def measure(cheops, count, pace, rounds, network):
    directory = tempfile.mkdtemp(prefix='cheops-bench-')
    os.chmod(directory, 0o755)
    sites = Listing(pace, cheops, directory, network, count)
    first, whole, slowest, joined, memory = [], [], [], [], []
    used = dict.fromkeys(('agents', 'nats', 'services'), 0)
    try:
        sites.start_all()
        everywhere = '/@everywhere' if count > 1 else '/@Site1'
        wait('the list is whole', lambda: len(json.loads(get(f'http://{sites.host(1)}:{LISTEN}{everywhere}/items'))['items']) == count * (ELEMENTS // count))
        time.sleep(5)  # idle: what only the start needed is given back by now
        for _ in range(rounds):
            idle = rss(sites.agents[1].pid)
            sites.peak()
            before = sites.cpu()
            begun, ended = sites.list(1, everywhere)
            used = {who: used[who] + (now - before[who]) * 1000 / rounds for who, now in sites.cpu().items()}
            memory.append(sites.peak() - idle)
            first.append(begun)
            whole.append(ended)
            slowest.append(max(sites.list(site)[1] for site in sites.all))
            joined.append(sites.one_after_the_other())
    finally:
        sites.close()
        shutil.rmtree(directory)
    return {'sites': count, 'pace': pace, 'first_ms': spread(first), 'whole_ms': spread(whole), 'slowest_ms': spread(slowest), 'ratio': spread([a / b for a, b in zip(whole, slowest)]),
            'jq_ms': spread(joined), 'above_idle_mib': spread(memory), 'cpu_ms': used}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--cheops', required=True)
    parser.add_argument('--rounds', type=int, default=5)
    parser.add_argument('--json')
    args = parser.parse_args()
    rows = []
    for number, (count, pace) in enumerate(((1, FAST), (3, FAST), (10, FAST), (10, SLOW))):
        print(f'  {count} sites', file=sys.stderr, flush=True)
        rows.append(measure(args.cheops, count, pace, args.rounds, 95 + number))
    if args.json:
        pathlib.Path(args.json).write_text(json.dumps({'rounds': args.rounds, 'rows': rows}, indent=1))
    print('| sites | MB/s of each | first byte, ms | whole list, ms (spread) | cost × the slowest site alone | each asked after the other, then jq, ms | MiB above idle | CPU of agents; nats-servers; services, ms |')
    print('|---|---|---|---|---|---|---|---|')
    for row in rows:
        print(('| {sites} | {pace} | {first_ms[median]:.0f} | {whole_ms[median]:.0f} ({whole_ms[low]:.0f} to {whole_ms[high]:.0f}) | {ratio[median]:.2f} | {jq_ms[median]:.0f} '
               '| {above_idle_mib[median]:.1f} | {cpu_ms[agents]:.0f}; {cpu_ms[nats]:.0f}; {cpu_ms[services]:.0f} |').format(**row))


if __name__ == '__main__':
    main()
