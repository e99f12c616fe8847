#!/usr/bin/python3
"""Measures the CPU time of a unary gRPC call through the agent, beside HAProxy and nginx.

Every peer stands in front of the same nghttpd, which replies with one message and trailers. h2load keeps 64 calls under way, on one
connection and on one each. Rounds are interleaved, and the ratios are those within a round.
"""
import argparse
import json
import os
import pathlib
import re
import socket
import statistics
import subprocess
import sys
import tempfile
import time

HOST = '127.0.91.2'
PORTS = {'service': 18080, 'haproxy': 18081, 'nginx': 18082, 'cheops': 18084}
PEERS = ('haproxy', 'nginx', 'cheops')
CONNECTIONS = (1, 64)
CALLS_AT_ONCE = 64
CALLS = 100_000

# nghttpd takes the media type from the file's ending.
METHOD = 'shop.Shop/Price.grpc'
Process = subprocess.Popen[bytes]


def cpu_seconds(pid: int) -> float:
    """Of a process and its children."""
    fields = pathlib.Path(f'/proc/{pid}/stat').read_text().rsplit(')', 1)[1].split()
    children = [int(child) for task in pathlib.Path(f'/proc/{pid}/task').glob('*/children') for child in task.read_text().split()]
    return (int(fields[11]) + int(fields[12])) / os.sysconf('SC_CLK_TCK') + sum(map(cpu_seconds, children))


def private_mib(pid: int) -> float:
    lines = pathlib.Path(f'/proc/{pid}/status').read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith('RssAnon:')) / 1024


def await_port(port: int) -> None:
    for _ in range(400):
        with socket.socket() as probe:
            if probe.connect_ex((HOST, port)) == 0:
                return
        time.sleep(0.05)
    sys.exit(f'nothing listens on {HOST}:{port} after 20 s')


def start(processes: dict[str, Process], folder: pathlib.Path, cheops: str) -> None:
    service = f'{HOST}:{PORTS["service"]}'
    (folder / METHOD).parent.mkdir()
    (folder / METHOD).write_bytes(b'\0\0\0\0\x80' + b'x' * 128)
    (folder / 'types').write_text('application/grpc grpc\n')
    (folder / 'haproxy.cfg').write_text(
        'global\n nbthread 1\n maxconn 4096\n'
        'defaults\n mode http\n option forwardfor\n http-reuse always\n timeout client 60s\n timeout server 60s\n timeout connect 5s\n'
        f'frontend f\n bind {HOST}:{PORTS["haproxy"]} proto h2\n default_backend b\nbackend b\n server s {service} proto h2\n')
    temporary = ' '.join(f'{name}_temp_path {folder}/{name};' for name in ('client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'))
    (folder / 'nginx.conf').write_text(
        f'daemon off; worker_processes 1; error_log stderr crit; pid {folder}/nginx.pid; events {{ worker_connections 4096; }}\n'
        f'http {{ access_log off; {temporary} keepalive_requests 100000000;\n'
        f'upstream b {{ server {service}; keepalive 256; keepalive_requests 100000000; }}\n'
        f'server {{ listen {HOST}:{PORTS["nginx"]} http2; location / {{ grpc_pass grpc://b; }} }} }}\n')
    commands = {
        'service': ['nghttpd', '--no-tls', '--no-content-length', '-a', HOST, '-d', str(folder), '--mime-types-file', f'{folder}/types',
                    '--trailer', 'grpc-status: 0', str(PORTS['service'])],
        'haproxy': ['haproxy', '-f', f'{folder}/haproxy.cfg', '-db'],
        'nginx': ['nginx', '-c', f'{folder}/nginx.conf', '-e', 'stderr'],
        'cheops': [cheops, 'agent'],
    }
    settings = {'CHEOPS_SITE': 'Bench', 'CHEOPS_DATA': f'{folder}/data', 'CHEOPS_LOG': 'error', 'CHEOPS_API_LISTEN': f'{HOST}:7070',
                'CHEOPS_SERVICES': f'shop@{HOST}:{PORTS["cheops"]}=http://{service}'}
    for name, command in commands.items():
        processes[name] = subprocess.Popen(command, env=os.environ | settings, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        await_port(PORTS[name])


def cost_us(name: str, process: Process, folder: pathlib.Path, connections: int) -> float:
    before = cpu_seconds(process.pid)
    told = subprocess.run(
        ['h2load', '-n', str(CALLS), '-c', str(connections), '-m', str(CALLS_AT_ONCE // connections), '-d', str(folder / METHOD),
         '-H', 'content-type: application/grpc', '-H', 'te: trailers', '-H', 'grpc-timeout: 30S', f'http://{HOST}:{PORTS[name]}/{METHOD}'],
        capture_output=True, text=True, check=True, timeout=300).stdout

    # The agent's errors have the status 200 too, and no message.
    data = re.search(r'\((\d+)\) data', told)
    if f'{CALLS} succeeded' not in told or not data or int(data[1]) != CALLS * (folder / METHOD).stat().st_size:
        sys.exit(f'not all calls through {name} have succeeded:\n{told}')
    return (cpu_seconds(process.pid) - before) / CALLS * 1e6


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--cheops', required=True)
    parser.add_argument('--rounds', type=int, default=5)
    parser.add_argument('--json')
    args = parser.parse_args()
    processes: dict[str, Process] = {}
    costs: dict[tuple[str, int], list[float]] = {(name, count): [] for name in PEERS for count in CONNECTIONS}
    with tempfile.TemporaryDirectory(prefix='cheops-bench-') as name_of_folder:
        folder = pathlib.Path(name_of_folder)
        folder.chmod(0o755)
        try:
            start(processes, folder, args.cheops)
            time.sleep(2)
            unused = private_mib(processes['cheops'].pid)
            for number in range(args.rounds):
                print(f'  round {number + 1} of {args.rounds}', file=sys.stderr, flush=True)
                for count in CONNECTIONS:
                    for name in PEERS[number % 3:] + PEERS[:number % 3]:
                        costs[name, count].append(cost_us(name, processes[name], folder, count))
            loaded = private_mib(processes['cheops'].pid)
        finally:
            for process in processes.values():
                process.terminate()
                process.wait()
    rows = []
    print('| | connections | CPU per call (cost × HAProxy, spread) | µs |\n|---|---|---|---|')
    for count in CONNECTIONS:
        for name in PEERS:
            ratios = sorted(ours / theirs for ours, theirs in zip(costs[name, count], costs['haproxy', count]))
            ratio, cost = statistics.median(ratios), statistics.median(costs[name, count])
            rows.append({'peer': name, 'connections': count, 'cpu_us_per_call': cost, 'cpu_ratio': ratio})
            print(f'| {name} | {count} | {ratio:.2f} ({ratios[0]:.2f} to {ratios[-1]:.2f}) | {cost:.1f} |')
    print(f'\nThe agent has {unused:.1f} MiB of private memory before the first call, and {loaded:.1f} MiB after the last.')
    if args.json:
        document = {'rounds': args.rounds, 'rows': rows, 'private_mib_unused': unused, 'private_mib_loaded': loaded}
        pathlib.Path(args.json).write_text(json.dumps(document, indent=1))


main()
