"""`edgelog console` on loopback, beside a stack."""
from collections.abc import Sequence
from pathlib import Path

from procs import Process, ready, wait_until

CONSOLE_PORT = 800  # above the base port


class Console:
    def __init__(self, bin_dir: Path, brokers: str, port: int, logs: Path, *, workers: Sequence[str] = (),
                 flags: Sequence[str | Path] = ()) -> None:
        self.port, self.url = port, f'http://127.0.0.1:{port}'
        self.process = Process('console', [
            bin_dir / 'edgelog', 'console', '--brokers', brokers, '--listen', f'127.0.0.1:{port}', '--refresh', '2s',
            *(['--workers', ','.join(workers)] if workers else []), *flags], logs / 'console.log')

    def start(self, seconds: float = 60) -> None:
        self.process.start()
        wait_until(lambda: ready(self.url), 'the console is ready', seconds, [self.process])

    def stop(self) -> None:
        self.process.stop()
