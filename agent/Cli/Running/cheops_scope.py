"""Gives the openstack command the option --scope: all requests of that command then carry the scope to Cheops. What
Cheops warns of is printed on standard error.

Found by the entry point openstack.cli.extension, whose protocol asks for the capitalised names and for make_client.
"""
import argparse
import functools
import os
import re
import sys

from keystoneauth1 import session

API_NAME = 'cheops_scope'
API_VERSION_OPTION = 'os_cheops_scope_version'
API_VERSIONS = {'1': 'cheops_scope'}
DEFAULT_API_VERSION = '1'

WARNING = re.compile(r'299 \S+ "((?:[^"\\]|\\.)*)"')

_carried = None
_told = set()
_send = session.Session.request


@functools.wraps(_send)
def _request(self, url, method, **arguments):
    headers = dict(arguments.pop('headers', None) or {})
    if _carried is not None and not any(name.lower() == 'scope' for name in headers):
        headers['Scope'] = _carried
    try:
        answer = _send(self, url, method, headers=headers, **arguments)
    except Exception as error:
        tell(getattr(error, 'response', None))
        raise
    tell(answer)
    return answer


session.Session.request = _request


def tell(answer):
    """Prints what Cheops warns of, such as a site that has not followed yet; the clients themselves show no warnings."""
    value = getattr(answer, 'headers', None) and answer.headers.get('Warning')
    for text in WARNING.findall(value or ''):
        text = re.sub(r'\\(.)', r'\1', text).encode('latin-1', 'replace').decode('utf-8', 'replace')
        text = ''.join(c if c.isprintable() else ' ' for c in text)  # it may quote any site's service
        if text not in _told:
            _told.add(text)
            print(f'Warning: {text}', file=sys.stderr)


def carry(scope):
    """From now on, requests of every session of this process carry the scope; one that has its own keeps it."""
    global _carried
    _carried = scope


class Carry(argparse.Action):
    def __call__(self, parser, namespace, values, option_string=None):
        # Not kept in the namespace: the client takes what is there for configuration, and braces for its own variables.
        carry(values)


def build_option_parser(parser):
    parser.add_argument(
        '--scope',
        dest=argparse.SUPPRESS,
        default=argparse.SUPPRESS,
        metavar='<scope>',
        action=Carry,
        help="Sites that this command's requests are for, such as '{glance: Site2, nova: Site1}' (Env: OS_CHEOPS_SCOPE)",
    )
    given = os.environ.get('OS_CHEOPS_SCOPE')
    if given:
        carry(given)
    return parser


def make_client(instance):
    return None
