# mypy: allow-untyped-calls
"""Real applications at several sites for scripts/bench applications, and the same writes to them with and without Cheops."""
import abc
import base64
import collections
import contextlib
import itertools
import json
import os
import pathlib
import re
import secrets
import subprocess
import urllib.parse
from collections.abc import Iterator

from costs import Disk, Document, Request, ask, fields
from sites import LISTEN, Sites, children, get, stop, wait

NETWORK = 89
TESTS = pathlib.Path(__file__).resolve().parents[2] / 'tests/Applications'


def host(site: int) -> str:
    """As kube-sites.sh numbers them."""
    return f'127.{NETWORK}.{site}.1'


class Application(abc.ABC):
    """Each turn writes to a new database or namespace: through the agents, or in the peer's way."""

    sites: range
    count: int
    disks: dict[int, Disk]
    version: str

    @abc.abstractmethod
    def settings(self, site: int) -> dict[str, str]:
        """Those of the agent in front of it."""

    @abc.abstractmethod
    def pids(self, site: int) -> list[int]: ...

    @abc.abstractmethod
    def turn(self, name: str, through_agents: bool) -> contextlib.AbstractContextManager[None]:
        """Prepares the place that is written to. What is needed only once, such as a group or a connection, exists afterwards."""

    @abc.abstractmethod
    def write(self, value: int) -> None:
        """Gives all documents this value. The first write of a turn creates them."""

    @abc.abstractmethod
    def has(self, site: int, value: int) -> bool:
        """Whether all documents at a site have this value."""

    @abc.abstractmethod
    def requests(self, site: int) -> collections.Counter[str]:
        """What a site's server has been asked so far, by method and shape of the path."""


class Agents(Sites):
    """Agents in front of an application, with their data on its disks."""

    def __init__(self, cheops: str, directory: pathlib.Path, application: Application) -> None:
        directory.mkdir()
        self._application = application
        super().__init__(cheops, directory, NETWORK, len(application.sites))

    def host(self, site: int) -> str:
        return host(site)

    def _service(self, site: int) -> None:
        return None

    def data(self, site: int) -> pathlib.Path:
        disk = self._application.disks.get(site)
        return disk.path / self.directory.name if disk else super().data(site)

    def environment(self, site: int) -> dict[str, str]:
        return super().environment(site) | self._application.settings(site)


class CouchDb(Application):
    """Three servers. The peer is continuous replication from each to each, so that any two agree without the third, as with &~."""

    PORT, SIZE, CLIENTS = 15984, 1000, 32
    sites, count = range(1, 4), 500

    def __init__(self, executable: pathlib.Path, directory: pathlib.Path, cleanup: contextlib.ExitStack) -> None:
        self._directory, password = directory, secrets.token_hex()
        self._admin = {'Authorization': 'Basic ' + base64.b64encode(f'admin:{password}'.encode()).decode()}
        self._database, self._through_agents = '', False
        self._revisions: dict[str, Document] = {}
        self._servers: dict[int, subprocess.Popen[bytes]] = {}
        self.disks = {site: cleanup.enter_context(contextlib.closing(Disk(directory / f'disk{site}'))) for site in self.sites}
        for site in self.sites:
            self._servers[site] = self._start(executable.resolve(), site, password)
            cleanup.callback(stop, self._servers[site])
        for site in self.sites:
            wait(f'CouchDB of Site{site} is up', lambda: get(f'http://{host(site)}:{self.PORT}/_up'), 120)
        self.version = 'CouchDB ' + self._ask(1, 'GET', '/')['version']

    def _start(self, executable: pathlib.Path, site: int, password: str) -> 'subprocess.Popen[bytes]':
        etc, data = executable.parent.parent / 'etc', self.disks[site].path / 'couchdb'
        settings, arguments = self._directory / f'couchdb{site}.ini', self._directory / f'couchdb{site}.args'
        settings.write_text(f'[couchdb]\nsingle_node = true\ndatabase_dir = {data}\nview_index_dir = {data}\n'
                            f'[smoosh]\nstate_dir = {data}\n[chttpd]\nbind_address = {host(site)}\nport = {self.PORT}\n'
                            f'[admins]\nadmin = {password}\n')
        # A node without a name needs no epmd. Idle schedulers would spin, which is CPU time but no work.
        packaged = re.sub(r'(?m)^-(name|setcookie) .*', '', (etc / 'vm.args').read_text())
        arguments.write_text(f'{packaged}\n+sbwt none +sbwtdcpu none +sbwtdio none\n')
        env = os.environ | {'COUCHDB_INI_FILES': f'{etc}/default.ini {settings}', 'COUCHDB_ARGS_FILE': str(arguments)}
        with self._log(site).open('wb') as log:
            return subprocess.Popen([executable], env=env, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def _log(self, site: int) -> pathlib.Path:
        return self._directory / f'couchdb{site}.log'

    def _ask(self, site: int, method: str, path: str, document: Document | None = None) -> Document:
        response: Document = ask(host(site), self.PORT, [Request(method, path, document, self._admin)])[0]
        return response

    def settings(self, site: int) -> dict[str, str]:
        return {'CHEOPS_SERVICES': f'couch@{host(site)}:{LISTEN}=http://{host(site)}:{self.PORT}',
                'CHEOPS_PROFILES': str(TESTS / 'everyday/profiles/couch.json')}

    def pids(self, site: int) -> list[int]:
        return [self._servers[site].pid]

    @contextlib.contextmanager
    def turn(self, name: str, through_agents: bool) -> Iterator[None]:
        self._database, self._through_agents, self._revisions = name, through_agents, {}
        for site in self.sites:
            self._ask(site, 'PUT', f'/{name}')
            self._ask(site, 'PUT', f'/{name}/_security', {})
        urls = {site: f'http://{host(site)}:{self.PORT}/{name}' for site in self.sites}
        jobs = [] if through_agents else [(target, {'source': urls[source], 'target': urls[target], 'continuous': True})
                                          for source, target in itertools.permutations(self.sites, 2)]
        for site, job in jobs:
            self._ask(site, 'POST', '/_replicate', job)
        self._put(['first'], 0)
        for site in self.sites:
            wait(f'Site{site} has the first document', lambda: get(f'{urls[site]}/first'), 60)
        yield
        for site, job in jobs:
            self._ask(site, 'POST', '/_replicate', job | {'cancel': True})
        # So that its compaction falls into no later turn.
        for site in self.sites:
            self._ask(site, 'DELETE', f'/{name}')

    def _put(self, names: list[str], value: int) -> None:
        scope = {'Scope': ' &~ '.join(f'Site{site}' for site in self.sites)} if self._through_agents else {}
        requests = [Request('PUT', f'/{self._database}/{name}', self._revisions.get(name, {}) | {'value': value} | fields(name, self.SIZE),
                            {} if name in self._revisions else scope) for name in names]
        responses = ask(host(1), LISTEN if self._through_agents else self.PORT, requests, self.CLIENTS)
        self._revisions |= {name: {'_rev': response['rev']} for name, response in zip(names, responses)}

    def write(self, value: int) -> None:
        self._put([f'd{number}' for number in range(self.count)], value)

    def has(self, site: int, value: int) -> bool:
        rows = self._ask(site, 'GET', f'/{self._database}/_all_docs?include_docs=true')['rows']
        return [row['doc']['value'] for row in rows].count(value) == self.count

    def requests(self, site: int) -> collections.Counter[str]:
        def shape(path: str) -> str:
            return re.sub(r'/d\d+$', '/ID', re.sub(r'/_local/.*', '/_local/ID', path.replace(self._database, 'DB')))

        logged = re.findall(r' ([A-Z]+) (/[^ ?]*)\S* (\d{3}) ', self._log(site).read_text())
        return collections.Counter(f'{method} {shape(urllib.parse.unquote(path))} {status}' for method, path, status in logged)


class Kubernetes(Application):
    """Two control planes with their controllers. The peer is kubectl apply at one, and then at the other."""

    # With OpenAPI, kubectl takes so long for each patch that the servers' idle work would be most of their CPU.
    WAY = '--openapi-patch=false'
    PORT, APPLICATIONS, SETTINGS_EACH = 6443, 30, 5
    sites, count = range(1, 3), APPLICATIONS * (1 + 2 * SETTINGS_EACH)

    def __init__(self, programs: pathlib.Path, directory: pathlib.Path, cleanup: contextlib.ExitStack) -> None:
        self._programs, self._directory, self._namespace, self._through_agents = programs, directory, '', False
        self.disks = {}
        script = TESTS / 'kubernetes/kube-sites.sh'
        env = os.environ | {'KUBEBUILDER_ASSETS': str(programs), 'KUBE_SITES_DIR': str(directory), 'KUBE_SITES_PREFIX': f'127.{NETWORK}',
                            'KUBE_SITES_PORT': str(self.PORT), 'KUBE_SITES_NO_KCM': ''}
        cleanup.callback(lambda: subprocess.run([script, 'down', '--purge'], env=env))
        subprocess.run([script, 'up', str(len(self.sites))], env=env, check=True, stdout=subprocess.DEVNULL)
        self.version = 'Kubernetes ' + json.loads(self._kubectl(1, 'get', '--raw', '/version'))['gitVersion'].lstrip('v').split('-')[0]

    def _kubectl(self, site: int, *words: str, user: str = 'admin', given: str = '') -> str:
        config = self._directory / f'site-{site}/{user}.kubeconfig'
        return subprocess.run([self._programs / 'kubectl', '--kubeconfig', config, '--cache-dir', self._directory / 'cache', *words],
                              input=given, stdout=subprocess.PIPE, text=True, check=True).stdout

    def _apply(self, objects: list[Document], user: str) -> None:
        scope = '&'.join(f'Site{site}' for site in self.sites)
        servers = {site: f'{host(site)}:{self.PORT}' for site in self.sites}
        for site, server in ({1: f'{host(1)}:{LISTEN}/@{scope}'} if self._through_agents else servers).items():
            self._kubectl(site, '--server', f'https://{server}', '--namespace', self._namespace, 'apply', '--filename', '-',
                          '--validate=false', self.WAY, user=user, given='\n'.join(map(json.dumps, objects)))

    def _objects(self, name: str, value: int) -> Iterator[Document]:
        """A Deployment with its ConfigMaps and Secrets of 1 KB. A new value rolls out no pods, which would only raise the peer's CPU."""
        def one(version: str, kind: str, name: str, **content: object) -> Document:
            return {'apiVersion': version, 'kind': kind, 'metadata': {'name': name, 'labels': {'value': str(value)}}, **content}

        for part in (f'{name}-{number}' for number in range(self.SETTINGS_EACH)):
            data = fields(part, 1000) | {'value': str(value)}
            yield one('v1', 'ConfigMap', part, data=data)
            yield one('v1', 'Secret', part, data={key: base64.b64encode(text.encode()).decode() for key, text in data.items()})
        container = {'name': name, 'image': 'registry.example/shop:1', 'envFrom': [{'configMapRef': {'name': f'{name}-0'}}]}
        yield one('apps/v1', 'Deployment', name, spec={
            'replicas': 1, 'minReadySeconds': value, 'selector': {'matchLabels': {'app': name}},
            'template': {'metadata': {'labels': {'app': name}}, 'spec': {'containers': [container]}}})

    def settings(self, site: int) -> dict[str, str]:
        files = {'TLS_CERT': 'apiserver.crt', 'TLS_KEY': 'apiserver.key', 'TLS_CLIENT_CA': 'ca.crt', 'UPSTREAM_CA': 'ca.crt',
                 'UPSTREAM_CERT': 'front-proxy-client.crt', 'UPSTREAM_KEY': 'front-proxy-client.key'}
        return {'CHEOPS_SERVICES': f'kube@{host(site)}:{LISTEN}=https://{host(site)}:{self.PORT}', 'CHEOPS_PROFILES': 'kubernetes',
                **{f'CHEOPS_{name}': f'{self._directory}/site-{site}/pki/{file}' for name, file in files.items()}}

    def pids(self, site: int) -> list[int]:
        return [int(file.read_text().split()[0]) for file in self._directory.glob(f'site-{site}/run/*.pid')]

    @contextlib.contextmanager
    def turn(self, name: str, through_agents: bool) -> Iterator[None]:
        self._namespace, self._through_agents = name, through_agents
        self._apply([{'apiVersion': 'v1', 'kind': 'Namespace', 'metadata': {'name': name}}], 'admin')
        for value in (10, 11):
            self._apply(list(self._objects('first', value)), 'user')
        yield

    def write(self, value: int) -> None:
        self._apply([one for number in range(self.APPLICATIONS) for one in self._objects(f'shop{number}', value)], 'user')

    def has(self, site: int, value: int) -> bool:
        listed = self._kubectl(site, '--namespace', self._namespace, 'get', 'configmaps,secrets,deployments', '--output', 'name',
                               '--selector', f'value={value}')
        return len(listed.split()) == self.count

    def requests(self, site: int) -> collections.Counter[str]:
        counts: collections.Counter[str] = collections.Counter()
        for labels, count in re.findall(r'(?m)^apiserver_request_total\{(.*)\} (\S+)', self._kubectl(site, 'get', '--raw', '/metrics')):
            of = dict(re.findall(r'(\w+)="(.*?)"', labels))
            counts[f'{of["verb"]} {"/".join(filter(None, (of["resource"], of["subresource"])))} {of["code"]}'] += int(float(count))
        return counts


class ServerSideKubernetes(Kubernetes):
    """The peer makes one request for an object, and reads nothing."""

    WAY = '--server-side'


def processes(application: Application, agents: Agents | None, site: int) -> dict[str, list[int]]:
    """Those of a site, by their role."""
    own = [agents.agents[site].pid] if agents else []
    return {'application': application.pids(site), 'agents': own, 'nats-servers': [child for pid in own for child in children(pid)]}
