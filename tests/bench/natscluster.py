"""Three NATS servers with JetStream, and a client in Go, for ./run bench cluster. Both come from the Go module proxy into
.cache/nats-VERSION, once; that needs Go 1.21 or later, which fetches the Go that they want."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from pathlib import Path

from procs import Process, Trouble, get, say, wait_until, write_text

from tests.bench.clusters import NODES, Load

VERSION = '2.15.3'
ROOT = Path(__file__).resolve().parents[2]
CACHE = Path(os.environ.get('EDGELOG_CACHE', ROOT / '.cache')) / f'nats-{VERSION}'
CLIENT = Path(__file__).resolve().parent / 'nats'
CONFIG = """server_name: nats{number}
listen: 127.0.0.1:{port}
http: 127.0.0.1:{admin}
jetstream {{ store_dir: "{data}" {sync} }}
cluster {{ name: bench, listen: 127.0.0.1:{peer}, routes: [{routes}] }}
"""


def go(*words: str | Path, where: Path, timeout: int = 1800) -> None:
    if not shutil.which('go'):
        raise Trouble('no go to build NATS with: install golang, or name the other logs with --only')
    run = subprocess.run(
        ['go', *map(str, words)],
        cwd=where,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=timeout,
        env={**os.environ, 'GOTOOLCHAIN': 'auto', 'GOBIN': str(CACHE), 'GOFLAGS': ''},
    )
    if run.returncode:
        raise Trouble(f'go {words[0]} failed: {run.stdout.strip()[-500:]}')


class Nats:
    """A stream stands for a partition: R3, in files. Without `sync`, the default, a server syncs every two minutes."""

    sync = ''

    def __init__(self, _programs: Path, port: int, data: Path) -> None:
        self.port = port
        routes = ', '.join(f'"nats://127.0.0.1:{port + 50 + i}"' for i in range(NODES))
        configs = [
            write_text(
                data / f'nats{i + 1}.conf',
                CONFIG.format(
                    number=i + 1,
                    port=port + i,
                    admin=port + 200 + i,
                    peer=port + 50 + i,
                    data=data / f'nats{i + 1}',
                    sync=self.sync,
                    routes=routes,
                ),
            )
            for i in range(NODES)
        ]
        self.servers = [
            Process(config.stem, [CACHE / 'nats-server', '-c', config], config.with_suffix('.log')) for config in configs
        ]

    @staticmethod
    def fetch_server() -> None:
        CACHE.mkdir(parents=True, exist_ok=True)
        if not (CACHE / 'nats-server').exists():
            say(f'building nats-server {VERSION} from the Go module proxy')
            go('install', f'github.com/nats-io/nats-server/v2@v{VERSION}', where=CACHE)

    @staticmethod
    def fetch() -> None:
        Nats.fetch_server()
        go('build', '-o', CACHE / 'nats-load', '.', where=CLIENT)

    def start(self) -> None:
        for server in self.servers:
            server.start()
        for i in range(NODES):
            wait_until(
                lambda i=i: get(f'http://127.0.0.1:{self.port + 200 + i}/healthz')[0] == 200,
                f'{self.servers[i].name} is ready',
                60,
                self.servers,
            )

    def stop(self) -> None:
        for server in self.servers:
            server.stop(30)

    def pids(self) -> list[int]:
        return [server.pid for server in self.servers]

    def create(self, topic: str, partitions: int) -> None:
        self._load('-name', topic, '-streams', partitions, '-count', 0)

    def produce(self, topic: str, load: Load) -> dict[str, float]:
        return dict(
            json.loads(
                self._load(
                    '-name', topic, '-streams', load.partitions, '-count', load.count, '-bytes', load.bytes, '-rate', load.rate
                )
            )
        )

    def _load(self, *words: str | int) -> str:
        servers = ','.join(f'nats://127.0.0.1:{self.port + i}' for i in range(NODES))
        run = subprocess.run(
            [str(CACHE / 'nats-load'), '-servers', servers, *map(str, words)], capture_output=True, text=True, timeout=600
        )
        if run.returncode:
            raise Trouble(f'NATS: {run.stderr.strip()[-300:]}')
        return run.stdout


class NatsSynced(Nats):
    sync = ', sync_interval: always'
