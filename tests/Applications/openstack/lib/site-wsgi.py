"""Keystone or placement, as OPENSTACK_SERVICE says, for uwsgi."""
import os
import threading
from collections.abc import Callable, Iterable
from typing import Any

if os.environ['OPENSTACK_SERVICE'] == 'keystone':
    from keystone.server.wsgi import initialize_public_application as load
else:
    from placement.wsgi import init_application as load

inner, writer = load(), threading.Lock()


def application(environ: dict[str, Any], start_response: Callable[..., Any]) -> Iterable[bytes]:
    if environ['REQUEST_METHOD'] in ('GET', 'HEAD'):
        return inner(environ, start_response)
    # One writer at a time: SQLite refuses at once ("database is locked") a transaction that has read before another one wrote.
    with writer:
        return inner(environ, start_response)
