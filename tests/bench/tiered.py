"""A tiered topic on three brokers, with 50 ms added to each request to a real S3 server on loopback.

cold      MB/s of kcat over the whole history, beside four parallel GETs of the same objects through the same relay
first     ms until kcat, from its own start, has a record from the bucket; the brokers have just restarted
p99       of a producer of 5,000 records/s: untiered, tiered, and tiered while the bucket is dead
memory    the highest peak of a broker after tiering and reading, minus that after the same work untiered
start     seconds until all restarted brokers are ready, and until an emptied one is; at one and ten times the history

Records are random bytes, which the tier cannot compress. Uploads are due every 2 s, so that each round has some.
Maven Central has no S3 plugin for Apache Kafka, so the bucket itself is the peer.
The untiered p99 follows the disk, so its multiples vary by half. The last line is JSON.
"""

from __future__ import annotations

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from brokers import Brokers
from procs import Trouble, has_librdkafka, json_line, metrics, programs, say, wait_until

from tests.bench.clusters import NODES, Load, Ours, memory_mb
from tests.bench.rounds import Figure
from tests.support import buckets, harness

RECORD_BYTES, RATE, DELAY = 100_000, 5_000, 0.05
TAIL_BYTES = 4 << 20
TIERED = {'remote.storage.enable': 'true', 'retention.ms': '-1'}


def seconds_of(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


class Bench:
    def __init__(self, args: argparse.Namespace, data: Path, relay: buckets.Relay) -> None:
        self.args, self.relay, self.log = args, relay, Ours(args.bin, args.base_port, data)
        flags = [f'--remote-{key.replace("_", "-")}={value}' for key, value in relay.settings('log').items()]
        self.brokers = self.log.brokers = Brokers(
            args.bin, data, data / 'logs', args.base_port, arguments=(*flags, '--remote-upload-interval=2s')
        )
        self.records = args.megabytes * 1_000_000 // RECORD_BYTES
        self.figures: dict[str, float] = {}

    def note(self, name: str, values: list[float], aim: str = '') -> float:
        figure = Figure(values)
        self.figures[name] = round(figure.median, 2)
        say(f'{name}: {figure:.2f}' + (f'   (aim: {aim})' if aim else ''))
        return figure.median

    def rounds(self, measure: Callable[[], float]) -> list[float]:
        return [measure() for _ in range(self.args.rounds)]

    def create(self, topic: str, configs: dict[str, str]) -> None:
        self.log.topic_configs = configs
        self.log.create(topic, 1)

    def fill(self, topic: str, records: int) -> None:
        from confluent_kafka import Producer

        producer = Producer({'bootstrap.servers': self.log.bootstrap, 'log_level': 0, 'enable.idempotence': True})
        for number in range(records):
            producer.produce(topic, os.urandom(RECORD_BYTES))
            if (number % 200 == 199 or number == records - 1) and producer.flush(300):
                raise Trouble(f'{topic}: not every record was acknowledged')

    def read(self, topic: str, records: int, offset: int = 0) -> None:
        done = subprocess.run(
            [
                'kcat',
                '-b',
                self.log.bootstrap,
                '-C',
                '-t',
                topic,
                '-p',
                '0',
                '-o',
                str(offset),
                '-c',
                str(records),
                '-q',
                '-f',
                '.',
            ],
            capture_output=True,
            check=True,
            timeout=600,
        )
        if len(done.stdout) != records:
            raise Trouble(f'{topic}: {len(done.stdout)} of {records} records were read')

    def await_uploads(self) -> None:
        time.sleep(1.2)  # the gauge is renewed once a second
        wait_until(
            lambda: not any(metrics(admin)['edgelog_broker_tier_pending_bytes'] for admin in self.brokers.admins()),
            'everything is uploaded',
            300,
            self.brokers.processes,
        )

    def grow_history(self, records: int) -> None:
        self.fill('history', records)
        self.await_uploads()

        def local_bytes(index: int) -> int:
            return sum(stat.st_blocks * 512 for stat in harness.segment_stats(self.brokers.directory(index)))

        wait_until(lambda: all(local_bytes(index) < 3 * TAIL_BYTES for index in range(NODES)), 'only the tail is local', 300)

    def peak_mb(self) -> float:
        return max(memory_mb(pid, 'VmHWM') for pid in self.log.pids())

    def untiered_peak_mb(self) -> float:
        self.create('local', {})
        self.fill('local', self.records // 2)
        self.read('local', self.records // 2)
        subprocess.run(
            [self.args.bin / 'edgelog', 'topic', 'delete', 'local', '--yes', '--brokers', self.log.bootstrap],
            capture_output=True,
            check=True,
        )
        return self.peak_mb()

    def bucket_rate(self) -> float:
        keys = [key for key in self.relay.server.objects('log/') if key.endswith('.batches')]
        began = time.monotonic()
        with ThreadPoolExecutor(4) as threads:
            return sum(threads.map(lambda key: len(self.relay.get(key)), keys)) / 1e6 / (time.monotonic() - began)

    def cold(self) -> None:
        self.bucket_rate()  # warms the server
        peer, ours = [], []
        for _ in range(self.args.rounds):
            peer.append(self.bucket_rate())
            ours.append(self.args.megabytes / seconds_of(lambda: self.read('history', self.records)))
        ratio = self.note('cold_mb_s', ours, '100') / self.note('bucket_mb_s', peer)
        self.note('cold_to_bucket', [ratio])

    def restart(self, label: str) -> None:
        def replace() -> float:
            self.brokers.processes[0].kill()
            shutil.rmtree(self.brokers.directory(0))
            self.brokers.processes[0].start()
            return seconds_of(lambda: self.brokers.await_ready(0, 300))

        starts, firsts = [], []
        for _ in range(self.args.rounds):
            self.brokers.stop()
            starts.append(seconds_of(self.brokers.start))
            firsts.append(1000 * seconds_of(lambda: self.read('history', 1)))
        self.note(f'start_s_{label}', starts)
        self.note(f'first_record_ms_{label}', firsts, '300')
        self.note(f'replace_s_{label}', self.rounds(replace))

    def latencies(self) -> None:
        self.create('untiered', {})
        self.create('tiered', TIERED)
        load, found = Load(1, 1024, RATE * self.args.seconds, RATE), {name: [] for name in ('untiered', 'tiered', 'dead')}
        for _ in range(self.args.rounds):
            for name, values in found.items():
                self.relay.dead = 'drop' if name == 'dead' else None
                values.append(self.log.produce('untiered' if name == 'untiered' else 'tiered', load)['p99_ms'])
            self.relay.dead = None
            self.await_uploads()
        medians = {name: self.note(f'p99_ms_{name}', values) for name, values in found.items()}
        for name in ('tiered', 'dead'):
            self.note(f'p99_{name}_to_untiered', [medians[name] / medians['untiered']], '1.2')

    def run(self) -> None:
        self.brokers.start()
        baseline = self.untiered_peak_mb()
        self.create('history', {**TIERED, 'local.retention.bytes': '1', 'segment.bytes': str(TAIL_BYTES)})
        self.grow_history(self.records // 10)
        self.restart('1x')
        self.grow_history(self.records - self.records // 10)
        self.cold()
        self.note('more_memory_mb', [self.peak_mb() - baseline], '100')
        self.restart('10x')
        self.latencies()


def main() -> int:
    parser = harness.parser(__doc__, builds=True)
    parser.add_argument('--quick', action='store_true', help='200 MB, and rounds of 2 s')
    parser.add_argument('--server', choices=buckets.SERVERS, default='garage')
    for flag, default, what in (
        ('rounds', 3, 'of each figure'),
        ('seconds', 10, 'of a round of latencies'),
        ('megabytes', 2000, 'of the larger history'),
        ('base-port', 31092, 'of the first broker'),
    ):
        parser.add_argument(f'--{flag}', type=int, default=default, help=f'{what} (default {default})')
    parser.add_argument('--dir', default=os.environ.get('TMPDIR', '/var/tmp'), help='on the disk that is measured')
    args = parser.parse_args()
    if args.quick:
        args.megabytes, args.seconds = 200, 2
    if not has_librdkafka() or not shutil.which('kcat'):
        harness.skip('python3-confluent-kafka or kcat is missing')
    args.bin = programs(args.bin, 'edgelog-load')
    with (
        tempfile.TemporaryDirectory(prefix='edgelog-bench-', dir=args.dir) as data,
        buckets.SERVERS[args.server](Path(data)) as store,
        buckets.Relay(store, delay=DELAY) as relay,
    ):
        bench = Bench(args, Path(data), relay)
        try:
            bench.run()
            json_line(bench.figures)
        except (Trouble, subprocess.SubprocessError, OSError) as error:
            say(f'bench: {error}')
            return 1
        finally:
            bench.brokers.stop()
    return 0


if __name__ == '__main__':
    sys.exit(main())
