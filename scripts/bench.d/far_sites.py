# mypy: allow-untyped-calls
"""Sites for scripts/bench lines: their services, their clients, and what their links put on the wire."""
import contextlib
import dataclasses
import http.client
import itertools
import json
import pathlib
import re
import subprocess
import time
import urllib.request
from typing import Any

from relays import Lines
from sites import API, LISTEN, MESH, SERVICE, Sites, get, wait

RELAY = MESH + 1
PACKET_HEADERS, PACKET_DATA = 52, 1448  # IPv4, and TCP with timestamps, in 1,500 bytes
PROFILE = {'profile': 'bench', 'services': {'items': {'resources': {
    'things': {'collection': '/things', 'naturalKey': ['name']},
    'items': {'collection': '/items', 'id': 'name', 'idChosenBy': 'client'},
    'keys': {'collection': '/keys', 'id': 'name', 'idChosenBy': 'client',
             'operations': {'put': {'method': 'PUT', 'creates': True, 'idempotent': True}}}}}}}
NGINX = '''
load_module /usr/lib/nginx/modules/ndk_http_module.so;
load_module /usr/lib/nginx/modules/ngx_http_lua_module.so;
daemon off; worker_processes 1; error_log stderr crit; pid HOME.pid;
events { }
http {
  access_log off; default_type application/json; types { application/octet-stream bin; } sendfile on;
  client_body_temp_path HOME; proxy_temp_path HOME; fastcgi_temp_path HOME; uwsgi_temp_path HOME; scgi_temp_path HOME;
  init_by_lua_block { kept = {} }
  server { listen ADDRESS; location /files/ { alias FILES/; } location / { content_by_lua_block {
    local method, path = ngx.req.get_method(), ngx.var.uri
    local body = kept[path]
    if method == "POST" or method == "PUT" then
      ngx.req.read_body()
      ngx.status, body = body and 200 or 201, ngx.req.get_body_data()
      if path == "/things" then
        local id = ngx.var.request_id
        path, body = path .. "/" .. id, '{"id":"' .. id .. '",' .. body:sub(2)
      elseif method == "POST" then
        path = path .. "/" .. body:match('"name": ?"([^"]+)"')
      end
      kept[path] = body
    elseif path == "/all" then
      local all = {}
      for _, one in pairs(kept) do all[#all + 1] = one end
      body = "[" .. table.concat(all, ",") .. "]"
    elseif not body then
      ngx.status, body = 404, "{}"
    elseif method == "DELETE" then
      kept[path] = nil
    end
    ngx.header.content_length = #body
    ngx.print(body)
  } } }
}
'''


@dataclasses.dataclass
class Answer:
    seconds: float
    is_pending: bool


class FarSites(Sites):
    """Each service keeps documents, and serves the files of the directory below /files/."""

    def __init__(self, cheops: str, directory: pathlib.Path, network: int, count: int, **settings: str) -> None:
        super().__init__(cheops, directory, network, count, **settings)
        (directory / 'profile.json').write_text(json.dumps(PROFILE))
        self._values = itertools.count()
        self._expected: dict[int, dict[str, int]] = {site: {} for site in self.all}
        self._lines: Lines | None = None

    def _service(self, site: int) -> 'subprocess.Popen[bytes]':
        home = self.directory / f'nginx{site}'
        text = NGINX.replace('ADDRESS', f'{self.host(site)}:{SERVICE}').replace('FILES', str(self.directory)).replace('HOME', str(home))
        home.with_suffix('.conf').write_text(text)
        return subprocess.Popen(['nginx', '-c', f'{home}.conf', '-e', 'stderr'])

    def link(self, round_trip: float, near: float | None = None, rest: float = 3) -> None:
        """Starts the agents behind relays. With `near`, only Site1 is far: a site dials those before it, so that is one relay."""
        self._lines, self.peer_port = Lines([self.host(site) for site in self.all], RELAY, MESH), RELAY
        self._lines.round_trip = round_trip if near is None else near
        self._lines.round_trip_to[self.host(1)] = round_trip
        self.start_all()
        time.sleep(rest)  # until the sites have met, and have measured their lines

    def close(self) -> None:
        super().close()
        if self._lines:
            self._lines.close()

    def write(self, site: int, method: str, collection: str, name: str, among: tuple[int, ...]) -> Answer:
        """A write with `&`, which must succeed. Only a create has a scope."""
        value = next(self._values)
        body = None if method == 'DELETE' else json.dumps({'name': name, 'value': value, 'data': 'y' * 200}).encode()
        headers = {'Content-Type': 'application/json'} if body else {}
        if name not in self._expected[site]:
            headers['Scope'] = ' & '.join(f'Site{member}' for member in among)
        with contextlib.closing(http.client.HTTPConnection(self.host(site), LISTEN, timeout=60)) as client:
            client.connect()
            begun = time.perf_counter()
            client.request(method, collection if method == 'POST' else f'{collection}/{name}', body, headers)
            response = client.getresponse()
            text, seconds = response.read(), time.perf_counter() - begun
        replicas = response.getheader('Cheops-Replicas', '')
        if response.status >= 300 or not replicas:
            raise SystemExit(f'Site{site} has not replicated {method} of {name}: {response.status} {text.decode()}')
        for member in among:
            if body:
                self._expected[member][name] = value
            else:
                del self._expected[member][name]
        return Answer(seconds, replicas.count('=applied') < len(among))

    def settle(self) -> None:
        """Waits until each service has exactly what was written for it."""
        def kept(site: int) -> list[tuple[str, int]]:
            return sorted((one['name'], one['value']) for one in json.loads(get(f'http://{self.host(site)}:{SERVICE}/all')))

        for site in self.all:
            wait(f'Site{site} has every write', lambda: kept(site) == sorted(self._expected[site].items()), 120)

    def group(self, site: int) -> Any:
        """The only group, as a site sees it."""
        (group,) = self.status(site, 'groups')['groups']
        return group

    def lead(self, site: int) -> None:
        """A leader that was chosen stays, wherever the writes enter."""
        url = f'http://{self.host(site)}:{API}/_cheops/v1/groups/{self.group(site)["id"]}/lead/Site{site}'
        get(urllib.request.Request(url, method='POST'), 30)

    def on_the_wire(self) -> dict[str, int]:
        """Bytes so far, both ways and with headers, of each connection that the sites' servers have accepted from each other."""
        counts = {}
        for site in self.all:
            listed = subprocess.check_output(['ss', '-tinHO', 'state', 'established', 'src', f'{self.host(site)}:{MESH}'], text=True)
            for line in listed.splitlines():
                def total(names: str) -> int:
                    return sum(map(int, re.findall(rf'\b(?:{names}):(\d+)', line)))

                # Loopback has larger packets than a line.
                data = total('bytes_sent|bytes_received')
                counts[' '.join(line.split()[2:4])] = data + PACKET_HEADERS * max(total('segs_in|segs_out'), data // PACKET_DATA)
        return counts

    def bytes_since(self, before: dict[str, int]) -> int:
        now = self.on_the_wire()
        if not before or before.keys() - now.keys():
            raise SystemExit(f'a link was lost while its bytes were counted: {before}, then {now}')
        return sum(now.values()) - sum(before.values())
