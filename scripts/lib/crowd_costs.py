"""What changes cost the lines of a chain, for scripts/crowd. Bytes are those of TCP and IP at the mesh ports, both ways, net of rest."""
import base64
import contextlib
import http.client
import http.server
import json
import os
import re
import statistics
import subprocess
import tempfile
import time
from collections import Counter, defaultdict
from collections.abc import Callable
from typing import Any, Protocol

REACHABLE, SETTLE_S, HEADER_BYTES, WAIT_S = 3, 10, 52, 180
THINGS: dict[str, dict[str, Any]] = defaultdict(dict)


class Site(Protocol):
    name: str
    address: str
    agent: "subprocess.Popen[bytes]"

    def start(self) -> None: ...
    def say(self, *arguments: str) -> str: ...
    def get(self, port: int, path: str, **fields: str) -> str: ...
    def states(self) -> list[str]: ...
    def servers(self) -> list[str]: ...


class Shop(http.server.BaseHTTPRequestHandler):
    """Each site's items, by the address at which it is asked."""

    def handle(self) -> None:
        # Agents look whether it is there, and hang up.
        with contextlib.suppress(ConnectionError):
            super().handle()

    def answer(self) -> None:
        things, path = THINGS[self.connection.getsockname()[0]], self.path.partition("?")[0]
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        status, thing = 200, things.get(path)
        if self.command == "POST":
            status, thing = 201, things.setdefault(f"{path}/{body['name']}", body)
        elif self.command == "PUT":
            thing = things[path] = body
        elif self.command == "PATCH" and thing:
            thing.update(body)
        elif path == "/v1/items":
            thing = {"items": list(things.values())}
        text = json.dumps(thing or {}).encode()
        self.send_response(status if thing else 404)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_GET = do_POST = do_PUT = do_PATCH = answer

    def log_message(self, format: str, *args: Any) -> None:
        pass


def hide(address: str) -> None:
    """Puts a site behind NAT: no connection reaches its mesh port."""
    rule = f"ip daddr {address} tcp dport 7422 reject with tcp reset"
    table = f"table ip crowd {{ chain in {{ type filter hook input priority 0; {rule}; }}; }}"
    subprocess.run(["nft", "-f", "-"], input=table, text=True, check=True)


def send(site: Site, method: str, path: str, scope: str, body: dict[str, Any]) -> None:
    connection = http.client.HTTPConnection(site.address, 8080, timeout=60)
    connection.request(method, path, json.dumps(body), {"Scope": scope, "Content-Type": "application/json"})
    response = connection.getresponse()
    if response.status >= 300:
        raise SystemExit(f"{method} {path} at {site.name}: {response.status} {response.read().decode()}")
    connection.close()


def until(what: str, holds: Callable[[], bool]) -> None:
    end = time.monotonic() + WAIT_S
    while not holds():
        if time.monotonic() > end:
            raise SystemExit(f"not within {WAIT_S} s: {what}")
        time.sleep(0.5)


def carried(sites: list[Site]) -> Counter[str]:
    """The bytes of each site's present connections."""
    # A site's server accepts connections, and its agent dials them.
    owners = {process: site.name for site in sites for process in [str(site.agent.pid), *site.servers()]}
    listed = subprocess.run(["ss", "-HOtinp", "( sport = 7422 or dport = 7422 )"], capture_output=True, text=True, check=True).stdout
    total: Counter[str] = Counter()
    for line in listed.splitlines():
        counts = dict(re.findall(r"\b(pid|bytes_sent|bytes_received|segs_in|segs_out)[:=](\d+)", line))
        if counts.get("pid") in owners:
            total[owners[counts.pop("pid")]] += sum(int(count) * (HEADER_BYTES if "segs" in name else 1) for name, count in counts.items())
    return total


def cost(sites: list[Site], change: Callable[[], None]) -> dict[str, float]:
    """Each site's kB for a change, less those of as long a rest afterwards."""
    before, began, relayed = carried(sites), time.monotonic(), set()
    change()
    for _ in range(SETTLE_S // 5):
        relayed |= links_on_demand(sites)
        time.sleep(5)
    after, seconds = carried(sites), time.monotonic() - began
    time.sleep(seconds)
    rest = carried(sites)
    return {site.name: (2 * after[site.name] - before[site.name] - rest[site.name]) / 1000 for site in sites} | {"links": len(relayed)}


def links_on_demand(sites: list[Site]) -> set[frozenset[str]]:
    return {frozenset((site.name, other["name"])) for site in sites
            for other in json.loads(site.get(7070, "/_cheops/v1/sites"))["sites"] if other.get("through")}


def spread_of(sizes: list[float]) -> str:
    return f"{statistics.median(sizes):.0f} ({max(sizes):.0f})"


def arrive(sites: list[Site], name: str, **fields: Any) -> None:
    until(f"{name} is at all sites",
          lambda: all(fields.items() <= THINGS[site.address].get(f"/v1/items/{name}", {}).items() for site in sites))


def count_merge(sites: list[Site]) -> None:
    """One price under '&~', changed at the last site."""
    name, origin = f"tea-{len(sites)}", sites[-1]
    send(origin, "POST", "/v1/items", "each(here &~ everywhere)", {"name": name, "price": 1})
    arrive(sites, name, price=1)
    time.sleep(SETTLE_S)

    def change() -> None:
        send(origin, "PATCH", f"/v1/items/{name}", "each(here &~ everywhere)", {"price": 2})
        arrive(sites, name, price=2)

    spent = cost(sites, change)
    links = spent.pop("links")

    # Each byte is counted at both ends.
    print(f"| {len(sites)} | {sum(spent.values()) / 2 / len(sites):.1f} | {max(spent.values()):.0f} | {links:.0f} |", flush=True)


class Chain:
    """A fleet of 200 items in three waves. Its author is the first site behind NAT."""

    def __init__(self, sites: list[Site], overrides: int) -> None:
        self.overrides = overrides
        self.sites, self.author, self.sleepers = sites, sites[REACHABLE], sites[len(sites) - len(sites) * 6 // 10:]
        self.shops = [site for site in sites if site is not self.author]
        self.awake = [site for site in self.shops if site not in self.sleepers]

    def count(self) -> None:
        self.author.say("sites", "label", *(site.name for site in self.shops), "kind=shop")
        self.author.say("sites", "label", self.awake[-1].name, "wave=1")
        self.author.say("sites", "label", self.awake[-2].name, "wave=2")
        for number in range(200):
            send(self.author, "POST", "/v1/items", "fleet(till, kind=shop)", {"name": f"item-{number}", "price": 1})
        self.spread(self.shops, "item-199", price=1)
        if self.overrides:
            self.show(f"setting {self.overrides} overrides", self.shops, cost(self.sites, lambda: self.override(self.overrides)))
            self.show("one override", self.shops, cost(self.sites, lambda: self.override(1)))
        self.sleep()
        idle = self.wake("item-199", price=1)
        self.show("one price", self.shops, cost(self.sites, self.change_price))
        self.sleep()
        for number in range(1, 3):
            self.show(f"100 kB, edition {number}", self.awake, cost([self.author, *self.awake], self.change_much))
        woken = self.wake("item-109", note=THINGS[self.author.address]["/v1/items/item-109"]["note"])
        hidden = spread_of([(woken[site.name] - idle[site.name]) / 1000 for site in self.sleepers])
        print(f"| waking after both, beyond waking to no news | | {hidden} | | {len(links_on_demand(self.sites))} |")

    def override(self, count: int) -> None:
        """Gives the shops in turn a new value in the first item, then in the second, and so on. Random values do not pack well."""
        values = [(self.shops[at % len(self.shops)], f"/v1/items/item-{at // len(self.shops)}", os.urandom(4).hex()) for at in range(count)]
        with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
            json.dump([{"resource": path, "site": site.name, "field": "store", "value": value} for site, path, value in values], file)
            file.flush()
            self.author.say("fleets", "override", "till", "--file", file.name)
        until("each shop has its values", lambda: all(THINGS[site.address][path].get("store") == value for site, path, value in values))
        self.author.say("fleets", "till", "--wait")

    def change_price(self) -> None:
        send(self.author, "PATCH", "/v1/items/item-7", "fleet(till)", {"price": 2})
        self.spread(self.shops, "item-7", price=2)

    def change_much(self) -> None:
        for number in range(100, 110):
            note = base64.b64encode(os.urandom(10_000)).decode()
            send(self.author, "PATCH", f"/v1/items/item-{number}", "fleet(till)", {"note": note})
        self.spread(self.awake, "item-109", note=note)

    def spread(self, shops: list[Site], name: str, **fields: Any) -> None:
        arrive(shops, name, **fields)
        self.author.say("fleets", "till", "--wait")

    def sleep(self) -> None:
        for site in self.sleepers:
            site.agent.kill()
            site.agent.wait()
        time.sleep(3 * SETTLE_S)

    def wake(self, name: str, **fields: Any) -> Counter[str]:
        """The bytes of each sleeper's first seconds."""
        began = time.monotonic()
        for site in self.sleepers:
            site.start()
        arrive(self.sleepers, name, **fields)
        time.sleep(max(0, began + 3 * SETTLE_S - time.monotonic()))
        return carried(self.sleepers)

    def show(self, what: str, shops: list[Site], spent: dict[str, float]) -> None:
        hidden = spread_of([spent[site.name] for site in shops[REACHABLE:]])
        serving = sum(spent[site.name] for site in shops[:REACHABLE])
        served = len(shops) - REACHABLE + 1 + 2 * (REACHABLE - 1)
        print(f"| {what} | {spent[self.author.name]:.0f} | {hidden} | {serving / served:.0f} | {spent['links']:.0f} |", flush=True)
