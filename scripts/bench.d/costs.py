# mypy: allow-untyped-calls
"""What scripts/bench applications and growth share: disks that count their writes, clients, and the choice of rows."""
import argparse
import concurrent.futures
import contextlib
import dataclasses
import http.client
import json
import os
import pathlib
import random
import subprocess
import tempfile
import time
from collections.abc import Collection, Iterable, Iterator
from typing import Any

from sites import say

Document = dict[str, Any]
NO_DEVICE = 'No ext4 could be mounted, so bytes written are the pages that processes have dirtied, without the journal.'


class Disk:
    """A directory on an ext4 of its own. Mounting needs root; without it, this is a plain directory."""

    def __init__(self, path: pathlib.Path) -> None:
        self.path, image = path, path.with_suffix('.img')
        path.mkdir()
        # The kernel would otherwise fill in the tables and the journal while we count.
        steps: list[list[str | pathlib.Path]] = [
            ['truncate', '--size', '4G', image], ['mkfs.ext4', '-q', '-b', '4096', '-E', 'lazy_itable_init=0,lazy_journal_init=0', image],
            ['mount', '-o', 'loop', image, path]]
        self.is_device = os.geteuid() == 0 and all(subprocess.run(step).returncode == 0 for step in steps)
        image.unlink(missing_ok=True)
        if not self.is_device:
            say(f'WARNING: {NO_DEVICE}')

    def written(self, pids: Iterable[int]) -> int:
        """Bytes that have reached the device so far, after a sync. Without a device, those that these processes have dirtied."""
        if not self.is_device:
            return sum(map(dirtied, pids))
        subprocess.run(['sync', '--file-system', self.path], check=True)
        device = self.path.stat().st_dev
        return int(pathlib.Path(f'/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat').read_text().split()[6]) * 512

    def close(self) -> None:
        if self.is_device:
            subprocess.run(['umount', '--lazy', self.path], check=True)


def dirtied(pid: int) -> int:
    """Bytes of the pages of files that a process has changed so far."""
    return int(pathlib.Path(f'/proc/{pid}/io').read_text().split('\nwrite_bytes:')[1].split()[0])


@dataclasses.dataclass
class Request:
    method: str
    path: str
    document: Document | None = None
    headers: dict[str, str] = dataclasses.field(default_factory=dict)


def ask(host: str, port: int, requests: Iterable[Request], clients: int = 1) -> list[Any]:
    """The JSON of the responses, in the order of the requests. Each must succeed, after at most a minute of 503."""
    left, responses = iter(list(enumerate(requests))), {}

    def exchange(connection: http.client.HTTPConnection, request: Request) -> Any:
        body = None if request.document is None else json.dumps(request.document, separators=(',', ':')).encode()
        for _ in range(60):
            connection.request(request.method, request.path, body, request.headers | ({'Content-Type': 'application/json'} if body else {}))
            response = connection.getresponse()
            text = response.read()
            if response.status < 300:
                return json.loads(text)
            if response.status != 503:
                break
            time.sleep(1)
        raise SystemExit(f'{host}:{port} has answered {request.method} {request.path} with {response.status}: {text.decode()[:1000]}')

    def client() -> None:
        with contextlib.closing(http.client.HTTPConnection(host, port, timeout=120)) as connection:
            for number, request in left:
                responses[number] = exchange(connection, request)

    with concurrent.futures.ThreadPoolExecutor(clients) as threads:
        for running in [threads.submit(client) for _ in range(clients)]:
            running.result()
    return [responses[number] for number in range(len(responses))]


def fields(name: str, size: int) -> dict[str, str]:
    """About so many bytes of JSON, in fields of 100 that do not compress well. A name always gets the same."""
    chance = random.Random(name)
    return {f'f{number}': chance.randbytes(45).hex() for number in range(size // 100)}


@contextlib.contextmanager
def scratch(parent: pathlib.Path, prefix: str) -> Iterator[pathlib.Path]:
    with tempfile.TemporaryDirectory(prefix=f'{prefix}-', dir=parent.resolve()) as name:
        pathlib.Path(name).chmod(0o755)
        yield pathlib.Path(name)


def add_rows(parser: argparse.ArgumentParser, known: Collection[str]) -> None:
    """Adds --rows, whose value is a list in the order of the known ones."""
    def rows(text: str) -> list[str]:
        if unknown := set(text.split(',')) - set(known):
            raise argparse.ArgumentTypeError(f'there is no row {min(unknown)!r}, only {", ".join(known)}')
        return [row for row in known if row in text.split(',')]

    parser.add_argument('--rows', type=rows, default=','.join(known), help='default: %(default)s')


def markdown(head: list[str], rows: Iterable[list[str]]) -> str:
    return '\n'.join(f'| {" | ".join(cells)} |' for cells in [head, ['---'] * len(head), *rows])
