# mypy: ignore-errors
"""Agents on loopback with a service each that does nothing, for the parts of scripts/bench that replicate."""
import base64, contextlib, json, os, pathlib, re, socket, statistics, subprocess, sys, tempfile, time, urllib.error, urllib.request

SERVICE, LISTEN, MESH, API = 18091, 18090, 17422, 17070

# A natural key: without it a mark would be made durable before each request to a service.
PROFILE = json.dumps({'profile': 'bench', 'services': {'items': {'resources': {'items': {'collection': '/items', 'naturalKey': ['name']}}}}})


def wait(what, condition, seconds=30):
    """Waits until a condition holds; what it returned."""
    end = time.time() + seconds
    while True:
        try:
            if result := condition():
                return result
        except OSError:
            pass
        if time.time() > end:
            raise SystemExit(f'{what}: not within {seconds} s')
        time.sleep(0.02)


def get(url, timeout=5):
    with urllib.request.urlopen(url, timeout=timeout) as answer:
        return answer.read()


def rss(pid):
    """Resident memory of a process, in MiB."""
    return int(re.search(r'VmRSS:\s+(\d+)', pathlib.Path(f'/proc/{pid}/status').read_text())[1]) / 1024


def cpu(pid: int) -> float:
    """CPU time of a process, in seconds. The id of its clock is what clock_getcpuclockid would return."""
    return time.clock_gettime(~pid << 3 | 2)


def children(pid: int) -> list[int]:
    found = []
    for thread in os.listdir(f'/proc/{pid}/task'):
        with contextlib.suppress(OSError):  # the thread has ended
            found += map(int, pathlib.Path(f'/proc/{pid}/task/{thread}/children').read_text().split())
    return found


def say(text: str) -> None:
    print(f'  {text}', file=sys.stderr, flush=True)


def stop(*processes):
    for process in processes:
        process.terminate()
    for process in processes:
        process.wait()


def spread(values):
    """Median, lowest and highest."""
    return {'median': statistics.median(values), 'low': min(values), 'high': max(values)}


class Sites:
    """Sites whose service answers each change with 201 and a new id, and shows any item that is read."""

    peer_port = MESH

    def __init__(self, cheops, directory, network, count, **settings):
        self.cheops, self.directory, self.network, self.count, self.settings = cheops, pathlib.Path(directory), network, count, settings
        self.agents, self.services = {}, []
        (self.directory / 'profile.json').write_text(PROFILE)
        for site in self.all:
            if service := self._service(site):
                self.services.append(service)

    @property
    def all(self):
        return range(1, self.count + 1)

    @property
    def scope(self):
        return ' & '.join(f'Site{site}' for site in self.all)

    def host(self, site):
        return f'127.0.{self.network}.{site}'

    def _service(self, site):
        path = self.directory / f'nginx{site}.conf'
        path.write_text(f'''daemon off; worker_processes 1; error_log stderr crit; pid {self.directory}/nginx{site}.pid; events {{ worker_connections 1024; }}
http {{ access_log off; keepalive_requests 100000000; client_body_temp_path {self.directory}/b; proxy_temp_path {self.directory}/p; fastcgi_temp_path {self.directory}/f; uwsgi_temp_path {self.directory}/u; scgi_temp_path {self.directory}/s;
map $request_method $is_change {{ GET 0; HEAD 0; default 1; }} log_format dot '.';
server {{ listen {self.host(site)}:{SERVICE}; default_type application/json; access_log {self.directory}/changes{site} dot if=$is_change;
location / {{ return 201 '{{"id":"$request_id"}}'; }}
location ~ ^/items/(.+) {{ if ($is_change) {{ return 201 '{{"id":"$request_id"}}'; }} return 200 '{{"id":"$1"}}'; }} }} }}
''')
        return subprocess.Popen(['nginx', '-c', str(path), '-e', 'stderr'], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def cpu(self) -> dict[str, float]:
        """CPU time of all sites so far, in seconds. An agent's child is its nats-server, and a service's is its worker."""
        agents, services = [agent.pid for agent in self.agents.values()], [service.pid for service in self.services]
        return {'agents': sum(map(cpu, agents)), 'nats': sum(cpu(child) for pid in agents for child in children(pid)),
                'services': sum(cpu(child) for pid in services for child in children(pid))}

    def own_cpu(self) -> float:
        """CPU time of the agents and their nats-servers so far, in seconds."""
        return (used := self.cpu())['agents'] + used['nats']

    def data(self, site: int) -> pathlib.Path:
        return self.directory / str(site)

    def disk(self, site: int) -> float:
        """The MiB of a site's data, with the open files that have no name."""
        data, blocks = self.data(site), 0
        for descriptor in pathlib.Path(f'/proc/{self.agents[site].pid}/fd').iterdir():
            with contextlib.suppress(OSError):  # closed meanwhile
                if descriptor.readlink().is_relative_to(data) and (file := descriptor.stat()).st_nlink == 0:
                    blocks += file.st_blocks
        for path in data.rglob('*'):
            with contextlib.suppress(FileNotFoundError):
                blocks += path.stat().st_blocks
        return blocks / 2048

    def executed(self, site):
        """Changes that a site's service has executed. The agents' own reads differ between sites, and do not count."""
        return (self.directory / f'changes{site}').stat().st_size // len('.\n')

    def environment(self, site: int) -> dict[str, str]:
        return {k: v for k, v in os.environ.items() if not k.startswith('CHEOPS_')} | {
            'CHEOPS_SITE': f'Site{site}', 'CHEOPS_SERVICES': f'items@{self.host(site)}:{LISTEN}=http://{self.host(site)}:{SERVICE}',
            'CHEOPS_PEERS': ','.join(f'Site{other}@{self.host(other)}:{self.peer_port}' for other in self.all if other != site),
            'CHEOPS_MESH_LISTEN': f'{self.host(site)}:{MESH}',
            'CHEOPS_API_LISTEN': f'{self.host(site)}:{API}', 'CHEOPS_DATA': str(self.data(site)), 'CHEOPS_PROFILES': str(self.directory / 'profile.json'), 'CHEOPS_LOG': 'error'} | self.settings

    def start(self, site):
        self.agents[site] = subprocess.Popen([self.cheops, 'agent'], env=self.environment(site), stderr=open(self.directory / f'agent{site}.log', 'ab'))

    def start_all(self):
        for site in self.all:
            self.start(site)
        for site in self.all:
            wait(f'Site{site} sees the others', lambda: self.sees_all(site))

    def command(self, site: int, *words: str) -> str:
        """Runs a command of Cheops at a site, which must succeed."""
        env = {name: value for name, value in os.environ.items() if not name.startswith('CHEOPS_')}
        done = subprocess.run([self.cheops, *words, '--api', f'{self.host(site)}:{API}'], env=env, capture_output=True, text=True)
        if done.returncode:
            raise SystemExit(f'cheops {words[0]} has failed at Site{site}: {done.stdout}{done.stderr}')
        return done.stdout.strip()

    def invite(self) -> None:
        """Starts the agents, and links them as users do: by invitation, with TLS."""
        self.settings['CHEOPS_PEERS'] = ''
        self.start_all()
        for site in self.all[1:]:
            invitation = self.command(1, 'invite', f'Site{site}', '--address', f'{self.host(1)}:{MESH}')
            self.command(site, 'join', invitation, '--address', f'{self.host(site)}:{MESH}')
        for site in self.all:
            wait(f'Site{site} sees the others', lambda: len(self.status(site, 'sites')['sites']) == self.count and self.sees_all(site))

    def sees_all(self, site):
        return all(s['state'] == 'up' for s in self.status(site, 'sites')['sites'])

    def status(self, site, what):
        return json.loads(get(f'http://{self.host(site)}:{API}/_cheops/v1/{what}'))

    def url(self, site):
        return f'http://{self.host(site)}:{LISTEN}/items'

    def create(self, site, scope=None, timeout=5, method='POST', path=''):
        """Creates an item; the status and the answer's body."""
        request = urllib.request.Request(self.url(site) + path, BODY, {'Content-Type': 'application/json', 'Scope': scope or self.scope}, method=method)
        try:
            with urllib.request.urlopen(request, timeout=timeout) as answer:
                return answer.status, answer.read()
        except urllib.error.HTTPError as e:
            return e.code, e.read()

    def close(self):
        stop(*self.agents.values(), *self.services)


def load(url, seconds, clients, body, fields, http1):
    """Asks with h2load for a while; requests, the seconds they took, and each one's milliseconds. All must be answered 2xx."""
    with tempfile.NamedTemporaryFile() as log:
        out = subprocess.run(['h2load', '-c', str(clients), '-m', '1', '-t', '1', '-D', str(seconds), '--warm-up-time', '1', '-d', str(body), '--log-file', log.name]
                             + [a for field in fields for a in ('-H', field)] + (['--h1'] if http1 else []) + [url], capture_output=True, text=True, check=True).stdout
        times = []
        for line in open(log.name):
            _, status, us = line.split()
            if not status.startswith('2'):
                raise SystemExit(f'{url} answered {status}\n{out}')
            times.append(int(us) / 1000)
    if not times:
        raise SystemExit(f'{url} answered nothing\n{out}')
    return len(times) / seconds, sorted(times)


BODY = json.dumps({'name': 'x', 'data': ''}).encode()
BODY = json.dumps({'name': 'x', 'data': 'y' * (256 - len(BODY))}).encode()
