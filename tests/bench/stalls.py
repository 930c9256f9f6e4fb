"""What other work costs a producer of 5,000 records/s on three brokers: its latency when quiet, and during each of

delete   a topic of 3,000 partitions with one record each is deleted, after a checkpoint has saved them
cold     1 GB is read that is not in the page cache
large    records of 30 MiB are written

The goal for `delete` and `cold` is a p99 of at most three times the quiet one. The producer runs in windows of --seconds
until the work is done (`work_s`). The p99 is that of all its records; that of the worst window is printed too.
Nothing here asserts; the last line is JSON.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import median

from procs import Trouble, json_line, programs, say, wait_until

from tests.bench.clusters import NODES, Load, Ours
from tests.bench.disk import await_quiet, drop_from_cache
from tests.compat.batches import batch
from tests.compat.raw import Connection
from tests.support import harness

ROOT = harness.ROOT

RATE, LARGE_BYTES = 5_000, 30 << 20


class Stalls:
    """Each kind of work is a method that prepares it and returns it."""

    def __init__(self, log: Ours, args: argparse.Namespace) -> None:
        self.log, self.args, self.cold_records = log, args, 0

    def entries(self, folder: str, pattern: str = '*') -> list[Path]:
        return [each for i in range(NODES) for each in (self.log.brokers.directory(i) / folder).glob(pattern)]

    def quiet(self) -> Callable[[], object]:
        await_quiet(self.log.brokers.directory(0))
        return lambda: None

    def delete(self) -> Callable[[], object]:
        others = len(self.entries('partitions'))
        self.log.create('doomed', self.args.partitions)
        empty, records = set(range(self.args.partitions)), batch([b'v'])

        def fill() -> bool:
            for port in self.log.ports():
                with Connection(port) as broker:
                    answer = broker.call(
                        'Produce',
                        7,
                        topics=[
                            {
                                'name': 'doomed',
                                'partitions': [{'index': index, 'records': records} for index in sorted(empty)[:300]],
                            }
                        ],
                    )
                empty.difference_update(each['index'] for each in answer['topics'][0]['partitions'] if not each['error'])
            return not empty

        wait_until(fill, 'a record in each partition', 300)

        def saved() -> bool:
            time.sleep(1)
            return len(self.entries('partitions', '*/manifest.1')) >= NODES * self.args.partitions

        wait_until(saved, 'a checkpoint with each partition', 300)
        await_quiet(self.log.brokers.directory(0))

        def work() -> None:
            with Connection(self.log.port) as broker:
                broker.call('DeleteTopics', 3, names=['doomed'])
            for _ in range(300):
                time.sleep(2)
                if not self.entries('trash') and len(self.entries('partitions')) <= others:
                    return
            raise Trouble('the files of the deleted topic are still there after 10 minutes')

        return work

    def cold(self) -> Callable[[], object]:
        if not self.cold_records:
            self.cold_records = self.args.megabytes * 10
            self.log.create('cold', NODES)
            self.log.produce('cold', Load(NODES, 100_000, self.cold_records))
        drop_from_cache(self.entries('partitions', '*/*.log'))
        command = ['kcat', '-b', self.log.bootstrap, '-C', '-t', 'cold', '-q', '-f', '.', '-c', str(self.cold_records)]
        return lambda: subprocess.run(command, stdout=subprocess.DEVNULL, check=True, timeout=600)

    def large(self) -> Callable[[], object]:
        self.log.create('large', 1)
        command = [
            self.log.producer,
            'produce',
            '--brokers',
            self.log.bootstrap,
            '--topic',
            'large',
            '--count',
            self.args.large,
            '--bytes',
            LARGE_BYTES,
            '--settings',
            f'message.max.bytes={LARGE_BYTES + 1024}',
        ]
        return lambda: subprocess.run(list(map(str, command)), stdout=subprocess.DEVNULL, check=True, timeout=600)

    def during(self, work: Callable[[], object]) -> dict[str, float]:
        def timed() -> float:
            time.sleep(0.5)
            began = time.monotonic()
            work()
            return round(time.monotonic() - began, 1)

        with ThreadPoolExecutor(1) as threads:
            working, windows = threads.submit(timed), []
            while not windows or not working.done():
                windows.append(self.log.produce('steady', Load(NODES, 1024, RATE * self.args.seconds, RATE)))
        tail = sorted((age for window in windows for age in window['tail_ms']), reverse=True)  # each a thousandth of a window
        return {
            'work_s': working.result(),
            'p99_ms': tail[10 * len(windows) - 1],
            'worst_window_p99_ms': max(window['p99_ms'] for window in windows),
            'max_ms': max(window['max_ms'] for window in windows),
        }


def measure(log: Ours, args: argparse.Namespace) -> dict[str, list[dict[str, float]]]:
    stalls, found = Stalls(log, args), defaultdict(list)
    log.topic_configs = {'max.message.bytes': str(2 * LARGE_BYTES)}
    log.create('steady', NODES)
    stalls.during(stalls.quiet())  # warms up
    for name in ['quiet', *(args.only or ['cold', 'large', 'delete'])]:
        for _ in range(args.rounds):
            found[name].append(stalls.during(getattr(stalls, name)()))
            say(f'  {name}: {found[name][-1]}')
        p99 = [each['p99_ms'] for each in found[name]]
        ratio = median(p99) / median(each['p99_ms'] for each in found['quiet'])
        say(f'{name}: p99 {median(p99):.1f} ms ({min(p99):.1f} to {max(p99):.1f}), {ratio:.1f} times the quiet value')
    return found


def main(words: list[str]) -> int:
    parser = harness.parser(__doc__, builds=True)
    parser.add_argument('--only', choices=('delete', 'cold', 'large'), action='append', help='may be repeated')
    for flag, default, what in (
        ('rounds', 3, 'of each kind'),
        ('seconds', 5, 'of a window'),
        ('partitions', 3000, 'that are deleted'),
        ('megabytes', 1000, 'that are read cold'),
        ('large', 12, 'records of 30 MiB'),
        ('base-port', 31092, 'of the first broker'),
    ):
        parser.add_argument(f'--{flag}', type=int, default=default, help=f'{what} (default {default})')
    parser.add_argument('--dir', default=os.environ.get('TMPDIR', '/var/tmp'), help='on the disk that is measured')
    args = parser.parse_args(words)
    with tempfile.TemporaryDirectory(prefix='edgelog-bench-', dir=args.dir) as data:
        log = Ours(programs(args.bin, 'edgelog-load'), args.base_port, Path(data))
        try:
            log.start()
            json_line(measure(log, args))
        except (Trouble, subprocess.SubprocessError, OSError) as error:
            say(f'bench: {error}')
            return 1
        finally:
            log.stop()
    return 0


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
