# mypy: allow-untyped-calls
"""Sites whose services keep documents, and clients that change them. With &~ a write that changes nothing would cost nothing."""
import dataclasses
import itertools
import json
import pathlib
import re
import selectors
import socket
import subprocess
import time
from collections.abc import Iterable, Iterator

from sites import LISTEN, SERVICE, Sites, get

ITEMS = 1000
PROFILE = {'profile': 'bench', 'services': {'items': {'resources': {
    'items': {'collection': '/items', 'id': 'name', 'idChosenBy': 'client'}}}}}
NGINX = '''
load_module /usr/lib/nginx/modules/ndk_http_module.so;
load_module /usr/lib/nginx/modules/ngx_http_lua_module.so;
daemon off; worker_processes 1; error_log stderr crit; pid HOME.pid;
events { worker_connections 1024; }
http {
  access_log off; keepalive_requests 100000000; default_type application/json;
  client_body_temp_path HOME; proxy_temp_path HOME; fastcgi_temp_path HOME; uwsgi_temp_path HOME; scgi_temp_path HOME;
  init_by_lua_block { items = {} }
  server { listen ADDRESS; location / { content_by_lua_block {
    local method, name = ngx.req.get_method(), ngx.var.uri:sub(#"/items/" + 1)
    local body = items[name]
    if method == "POST" or method == "PUT" then
      ngx.req.read_body()
      body = ngx.req.get_body_data()
      items[body:match('"name": ?"([^"]+)"')] = body
      ngx.status = method == "POST" and 201 or 200
    elseif ngx.var.uri == "/all" then
      local all = {}
      for _, item in pairs(items) do all[#all + 1] = item end
      body = "[" .. table.concat(all, ",") .. "]"
    elseif method ~= "GET" or not body then
      ngx.status, body = method == "GET" and 404 or 405, "{}"
    end
    ngx.header.content_length = #body
    ngx.print(body)
  } } }
}
'''
NAMES = {'&~': 'm', '&': 'r', '&&': 's'}
LENGTH = re.compile(rb'content-length: (\d+)', re.IGNORECASE)


@dataclasses.dataclass
class Load:
    """Requests a second, and each one's milliseconds in ascending order."""

    rate: float
    times: list[float]

    @property
    def median(self) -> float:
        return self.times[len(self.times) // 2]


def request(method: str, path: str, document: object = None, headers: str = '') -> bytes:
    body = '' if document is None else json.dumps(document)
    headers += f'Content-Type: application/json\r\nContent-Length: {len(body)}\r\n' if body else ''
    return f'{method} {path} HTTP/1.1\r\nHost: items\r\n{headers}\r\n{body}'.encode()


def is_whole(response: bytes) -> bool:
    head, end, body = response.partition(b'\r\n\r\n')
    length = LENGTH.search(head)
    return bool(end) and (len(body) >= int(length[1]) if length else body.endswith(b'0\r\n\r\n'))


class Shops(Sites):
    """Three sites. An item has about 256 bytes, and one field that each site counts up."""

    def __init__(self, cheops: str, directory: pathlib.Path, network: int) -> None:
        directory.mkdir(mode=0o755)
        super().__init__(cheops, directory, network, 3)
        (directory / 'profile.json').write_text(json.dumps(PROFILE))
        self._expected: dict[str, dict[str, object]] = {}
        self._seen: dict[str, dict[str, object]] = {}
        self._values = itertools.count(1)

    def _service(self, site: int) -> 'subprocess.Popen[bytes]':
        home = self.directory / f'nginx{site}'
        home.with_suffix('.conf').write_text(NGINX.replace('ADDRESS', f'{self.host(site)}:{SERVICE}').replace('HOME', str(home)))
        return subprocess.Popen(['nginx', '-c', f'{home}.conf', '-e', 'stderr'])

    def send(self, site: int, clients: int, requests: Iterable[bytes]) -> Load:
        """Each client sends the next request when it has its response, which must be a success."""
        left, times, begun = iter(requests), [], time.perf_counter()
        with selectors.DefaultSelector() as waiting:
            def send_next(client: socket.socket) -> None:
                if data := next(left, None):
                    waiting.modify(client, selectors.EVENT_READ, (client, time.perf_counter(), bytearray()))
                    client.sendall(data)
                else:
                    waiting.unregister(client)
                    client.close()

            for _ in range(clients):
                client = socket.create_connection((self.host(site), LISTEN))
                waiting.register(client, selectors.EVENT_READ)
                send_next(client)
            while waiting.get_map():
                if not (ready := waiting.select(60)):
                    raise SystemExit(f'Site{site} has not answered for a minute')
                for key, _ in ready:
                    client, sent, response = key.data
                    response += (piece := client.recv(1 << 16))
                    if piece and not is_whole(response):
                        continue
                    if not piece or not response.startswith(b'HTTP/1.1 2'):
                        raise SystemExit(f'Site{site} answered: {response.decode()}')
                    times.append((time.perf_counter() - sent) * 1000)
                    send_next(client)
        return Load(len(times) / (time.perf_counter() - begun), sorted(times))

    def fill(self, operator: str, count: int = ITEMS, padding: int = 192, first: int = 0) -> None:
        """Creates the items of an operator at all sites."""
        scope = f'Scope: {self.scope.replace("&", operator)}\r\n'
        names = [f'{NAMES[operator]}{number}' for number in range(first, count)]
        self._expected |= {name: {'name': name, 'at1': 0, 'at2': 0, 'at3': 0, 'data': 'y' * padding} for name in names}
        creates = [request('POST', '/items', self._expected[name], scope) for name in names]
        self.send(1, 1, creates[:1])
        self.send(1, 16, creates[1:])
        self.settle()

    def changes(self, operator: str, site: int, items: int = ITEMS) -> Iterator[bytes]:
        """Endless PUTs of one item after the other, each with a new value in the site's own field."""
        for value in self._values:
            name, field = f'{NAMES[operator]}{value % items}', f'at{site}'
            self._expected[name][field] = value
            yield request('PUT', f'/items/{name}', self._seen[name] | {field: value})

    def settle(self) -> None:
        """Waits until each service has the last value of every field, as long as it makes progress."""
        for site in self.all:
            changed = time.monotonic()
            while (seen := self._items_at(site)) != self._expected:
                if seen != self._seen:
                    self._seen, changed = seen, time.monotonic()
                elif time.monotonic() > changed + 60:
                    wrong = [name for name, item in self._expected.items() if seen.get(name) != item]
                    raise SystemExit(f'{len(wrong)} items stay wrong at Site{site}: {seen.get(wrong[0])} is not {self._expected[wrong[0]]}'
                                     f'\n{[self.status(one, what) for one in self.all for what in ("groups", "operations?limit=1")]}')
                time.sleep(0.05)
            self._seen = seen

    def _items_at(self, site: int) -> dict[str, dict[str, object]]:
        return {item['name']: item for item in json.loads(get(f'http://{self.host(site)}:{SERVICE}/all'))}
