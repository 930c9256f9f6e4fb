"""Figures of the broker, measured on this machine with the real program.

  ./run bench broker                     all of it, without Apache Kafka
  ./run bench broker --only partitions   one part: partitions, producer
  ./run bench broker --kafka             the producer part on Apache Kafka too, in turn (needs a JRE, and mvn once)
  ./run bench broker --only producer --kafka --tls     both with TLS, a login and ACLs
  ./run bench broker --tls --against OTHER/build/release/bin     the same beside another build, which takes turns with this one

partitions  with 100 and with 10,000 partitions: how long creating them takes, and how long another client had to wait for
            an answer meanwhile and afterwards; processor time while idle; processor time of a batch of one small record
            where each request has a hundred partitions; the start after kill -9, all partitions written.
            Then the same with full partitions, which have the eleven segments that retention leaves; and how long
            another client had to wait while all of those expired at once
producer    1 KiB records with acks=all into one partition; the broker syncs before it answers. One client is librdkafka.
            The other, `sealed`, sends one finished batch of 1 MB again and again, so that the broker is the limit.
            Before each round, the earlier ones are flushed and leave the page cache. Otherwise the cache grows into memory
            that was never used, which some virtual machines hand out more slowly than their disk writes.
            `disk_mb_per_s` is the rate of one writer that appends as much to a plain file, and syncs every 4 MiB.
            It is a baseline and not the disk's limit: it varies from minute to minute, and the broker can exceed it.
            With --tls, librdkafka is the limit, since it writes two TLS records for most messages of 1 KiB

Nothing here asserts: it prints figures.
"""

import argparse
import json
import os
import shutil
import struct
import subprocess
import tempfile
import threading
import time
from collections import deque
from contextlib import contextmanager
from pathlib import Path

from procs import (
    Process,
    Stopped,
    Trouble,
    json_line,
    metrics,
    port_answers,
    programs,
    raise_when_stopped,
    say,
    wait_until,
)

from tests.bench.disk import bare_mb_per_s, drop_from_cache
from tests.bench.rounds import Figure, measure
from tests.bench.sealed import sealed_mb_per_s
from tests.compat import kafka
from tests.compat.batches import batch
from tests.compat.raw import SCHEMAS, Connection, Writer
from tests.compat.secured import SecuredBroker, SecuredKafka
from tests.support import harness

ROOT = harness.ROOT

PARTS = ('partitions', 'producer')
AGAINST_ROUNDS = 40
CLIENTS = ('librdkafka', 'sealed')
PARTITIONS = (100, 10_000)
OF_A_REQUEST = 100  # partitions
IN_FLIGHT = 5
FULL_SEGMENTS = 11
KAFKA_JVM = ['-Xms1g', '-Xmx1g', '-XX:+UseG1GC']  # as Kafka's own start script
TICKS = os.sysconf('SC_CLK_TCK')


def cpu_seconds(pid):
    """Of all threads, in user and kernel mode."""
    fields = Path(f'/proc/{pid}/stat').read_text().rpartition(')')[2].split()
    return (int(fields[11]) + int(fields[12])) / TICKS


class Broker:
    """edgelog-broker with its data in a directory of its own."""

    def __init__(self, args, name):
        self.port, self.admin = args.base_port, f'http://127.0.0.1:{args.base_port + 1}'
        self.data = Path(args.dir) / name
        command = [
            args.bin / 'edgelog-broker',
            '--data',
            self.data / 'log',
            '--listen',
            f'127.0.0.1:{self.port}',
            '--admin',
            f'127.0.0.1:{self.port + 1}',
        ]
        self.process = Process('broker', command, self.data / 'broker.log')

    def __enter__(self):
        self.process.start()
        wait_until(lambda: port_answers(self.port), 'the broker answers', 30, [self.process])
        return self

    def __exit__(self, *_):
        self.process.stop(60)
        shutil.rmtree(self.data, ignore_errors=True)

    def cpu(self):
        return cpu_seconds(self.process.pid)

    def killed_start(self):
        """Seconds from a start after kill -9 until it answers."""
        self.process.kill()
        began = time.monotonic()
        self.process.start()
        wait_until(lambda: port_answers(self.port), 'the broker answers', 300, [self.process])
        return time.monotonic() - began


class Watch(threading.Thread):
    """Another client, who asks all the time; `longest` is how long an answer took at worst, in seconds."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.port, self.longest, self.going = port, 0.0, True
        self.start()

    def run(self):
        with Connection(self.port) as client:
            while self.going:
                began = time.monotonic()
                client.call('ApiVersions', 0)
                self.longest = max(self.longest, time.monotonic() - began)
                time.sleep(0.01)

    def end(self):
        self.going = False
        self.join()
        return self.longest


def frames(topic, partitions):
    """Produce requests that cover every partition once, each a whole frame. Without producer ids they can be sent again."""
    records = batch([b'x' * 100])
    out = []
    for first in range(0, partitions, OF_A_REQUEST):
        writer = Writer(7, False)
        writer.struct(
            SCHEMAS['Produce'][2],
            {
                'acks': -1,
                'timeout_ms': 60_000,
                'topics': [
                    {
                        'name': topic,
                        'partitions': [
                            {'index': index, 'records': records} for index in range(first, min(first + OF_A_REQUEST, partitions))
                        ],
                    }
                ],
            },
        )
        body = struct.pack('>hhihs', 0, 7, 0, 1, b'b') + bytes(writer.out)
        out.append(struct.pack('>i', len(body)) + body)
    return out


def send_all(port, requests, count):
    """Sends `count` requests, a few at a time; gives the seconds until the last answer."""
    with Connection(port) as client:
        began, flying = time.monotonic(), deque()
        for number in range(count):
            if len(flying) >= IN_FLIGHT:
                flying.popleft()
                client.read_exactly(struct.unpack('>i', client.read_exactly(4))[0])
            client.socket.sendall(requests[number % len(requests)])
            flying.append(number)
        for _ in flying:
            client.read_exactly(struct.unpack('>i', client.read_exactly(4))[0])
        return time.monotonic() - began


def idle_busy_and_start(broker, count, batches):
    before = broker.cpu()
    time.sleep(20)
    idle = broker.cpu() - before
    requests = frames('many', count)
    send_all(broker.port, requests, len(requests))  # the first batch of a partition costs more
    before, stored = broker.cpu(), metrics(broker.admin)['edgelog_broker_produced_batches_total']
    took = send_all(broker.port, requests, batches // OF_A_REQUEST)
    used = broker.cpu() - before
    stored = metrics(broker.admin)['edgelog_broker_produced_batches_total'] - stored
    if stored != batches:
        raise Trouble(f'{batches - stored:.0f} of {batches} batches were refused')
    return {
        'idle_cpu_ms_per_s': round(idle * 1000 / 20, 2),
        'cpu_us_per_batch': round(used * 1e6 / batches, 1),
        'batches_per_s': round(batches / took),
        'start_after_kill_s': round(broker.killed_start(), 2),
    }


def configure(broker, name, value):
    """Changes a setting of the topic; None restores its default."""
    with Connection(broker.port) as client:
        answer = client.call(
            'IncrementalAlterConfigs',
            0,
            resources=[
                {'type': 2, 'name': 'many', 'configs': [{'name': name, 'operation': 1 if value is None else 0, 'value': value}]}
            ],
        )['resources'][0]
    if answer['error']:
        raise Trouble(f'IncrementalAlterConfigs: error {answer["error"]}')


def fill_partitions(broker, count):
    """Gives each partition its segments, with one batch in each, and waits until the broker has synced them."""
    configure(broker, 'segment.bytes', str(len(batch([b'x' * 100]))))
    requests = frames('many', count)
    send_all(broker.port, requests, (FULL_SEGMENTS - 1) * len(requests))
    configure(broker, 'segment.bytes', None)
    checkpoints = None
    while checkpoints != (now := (metrics(broker.admin)['edgelog_broker_checkpoints_total'], round(broker.cpu(), 1))):
        checkpoints = now
        time.sleep(5)


def expire_partitions(broker, count):
    watch, began = Watch(broker.port), time.monotonic()
    configure(broker, 'retention.ms', '1')
    wait_until(
        lambda: metrics(broker.admin)['edgelog_broker_segments_deleted_total'] >= FULL_SEGMENTS * count,
        'all segments are deleted',
        1800,
        [broker.process],
    )
    return {'expire_s': round(time.monotonic() - began, 1), 'longest_wait_in_expiry_ms': round(watch.end() * 1000, 1)}


class Bench:
    def __init__(self, args):
        self.args, self.figures = args, {}
        self.secured = None  # the log that is measured with --tls
        self.client = CLIENTS[0]
        self.load_program = args.bin / 'edgelog-load'

    def note(self, part, **figures):
        self.figures[part] = figures
        say(f'  {part}: ' + ', '.join(f'{k} {v}' for k, v in figures.items()))

    def partitions(self):
        batches = 100_000 if self.args.quick else 400_000
        say(f'partitions: creating them, 20 s idle, {batches} batches of one record of 100 bytes')
        for count in self.args.partitions or PARTITIONS:
            with Broker(self.args, f'partitions-{count}') as broker, Connection(broker.port) as client:
                watch, began = Watch(broker.port), time.monotonic()
                made = client.call(
                    'CreateTopics', 4, timeout_ms=60_000, topics=[{'name': 'many', 'partitions': count, 'replication': 1}]
                )['topics'][0]
                if made['error']:
                    raise Trouble(f'CreateTopics: error {made["error"]}')
                created = time.monotonic() - began
                time.sleep(10)  # the checkpoint that follows is a part of it
                waited = watch.end()
                self.note(
                    f'{count} partitions',
                    create_s=round(created, 2),
                    longest_wait_ms=round(waited * 1000, 1),
                    **idle_busy_and_start(broker, count, batches),
                )
                fill_partitions(broker, count)
                self.note(
                    f'{count} full partitions', **idle_busy_and_start(broker, count, batches), **expire_partitions(broker, count)
                )

    # ---- producers --------------------------------------------------------------------------------------------------

    def connect(self, port, user):
        return self.secured.connect(user) if self.secured else Connection(port)

    def librdkafka(self, port, topic):
        command = [
            self.load_program,
            'produce',
            '--topic',
            topic,
            '--count',
            str(self.args.records),
            '--brokers',
            self.secured.brokers if self.secured else f'127.0.0.1:{port}',
        ]
        if self.secured:
            command += ['--settings', ','.join(f'{key}={value}' for key, value in self.secured.login('bench', 'PLAIN').items())]
        run = subprocess.run([str(word) for word in command], check=True, stdout=subprocess.PIPE, text=True)
        return json.loads(run.stdout)['mb_per_s']

    def sealed(self, port, topic):
        with self.connect(port, 'bench') as client:
            return sealed_mb_per_s(client, topic, self.args.records)

    def produce(self, port, **configs):
        """One round into a new topic, in MB/s."""
        topic = f'bench-{time.monotonic_ns()}'
        if not self.args.keep_cache:
            drop_from_cache(Path(self.args.dir).rglob('0*.log'))
        with self.connect(port, 'admin') as client:
            client.call(
                'CreateTopics',
                4,
                timeout_ms=60_000,
                topics=[
                    {
                        'name': topic,
                        'partitions': 1,
                        'replication': 1,
                        'configs': [{'name': k.replace('_', '.'), 'value': str(v)} for k, v in configs.items()],
                    }
                ],
            )
        return getattr(self, self.client)(port, topic)

    def rates(self, port, **configs):
        """MB/s of each round, once the running broker is warm."""
        return measure(lambda: self.produce(port, **configs), 1 if self.args.quick else 3)

    def ours(self):
        with Broker(self.args, 'producer') as broker:
            rates = self.rates(broker.port)
            before = broker.cpu()
            self.produce(broker.port)
            return rates, (broker.cpu() - before) * 1e6 / self.args.records

    def apache(self):
        data = Path(self.args.dir) / 'kafka'
        broker = kafka.ApacheKafka(self.args.base_port, str(data))
        broker.jvm = KAFKA_JVM
        try:
            broker.start()
            return {'kafka': self.rates(broker.port), 'kafka_flush': self.rates(broker.port, flush_messages=1)}
        finally:
            broker.stop()
            shutil.rmtree(data, ignore_errors=True)

    @contextmanager
    def with_tls(self, kind):
        """One node. The producer is no superuser: a prefixed ACL lets it write."""
        log = kind(self.args.bin, Path(self.args.dir) / kind.name, self.args.base_port, 1, ['bench'])
        if kind is SecuredKafka:
            log.servers[0].jvm = KAFKA_JVM
        try:
            with log as self.secured:
                log.add_user('bench', 'writer', '--topics', 'bench-*')
                if kind is SecuredBroker and 'audit' in log.edgelog('--help'):  # An earlier release may be measured.
                    log.edgelog('audit', '--enable')
                yield log
        finally:
            shutil.rmtree(log.folder, ignore_errors=True)

    def ours_with_tls(self):
        with self.with_tls(SecuredBroker) as log:
            rates, pid = self.rates(log.port), log.cluster.processes[0].pid
            before = cpu_seconds(pid)
            self.produce(log.port)
            return rates, (cpu_seconds(pid) - before) * 1e6 / self.args.records

    def apache_with_tls(self):
        with self.with_tls(SecuredKafka) as log:
            return {'kafka': self.rates(log.port), 'kafka_flush': self.rates(log.port, flush_messages=1)}

    def against(self):
        """Both builds run at once and take the rounds in turn, so that a machine that changes its speed slows both."""
        other = Bench(
            argparse.Namespace(
                **vars(self.args)
                | {'bin': self.args.against, 'base_port': self.args.base_port + 500, 'dir': Path(self.args.dir) / 'other'}
            )
        )
        other.load_program = self.load_program
        for client in self.args.client or CLIENTS:
            self.client = other.client = client
            with self.with_tls(SecuredBroker), other.with_tls(SecuredBroker):
                ratios = []
                for number in range(1 + AGAINST_ROUNDS):
                    rates = {bench: bench.produce(bench.secured.port) for bench in (self, other)[:: 1 if number % 2 else -1]}
                    ratios.append(rates[self] / rates[other])
            ratio = Figure(ratios[1:])
            self.note(client, rate_ratio=round(ratio.median, 3), interval_95=[round(each, 3) for each in ratio.likely])

    def disk_mb_per_s(self) -> int:
        """Measured right after our rounds, since a virtual disk changes its speed from minute to minute."""
        folders = (Path(self.args.dir) / f'plain-{time.monotonic_ns()}' for _ in range(3))
        return round(Figure([bare_mb_per_s(folder, 1, self.args.records * 1024) for folder in folders]).median)

    def producer(self):
        say(f'producer: rounds of {self.args.records} records of 1 KiB{", with TLS and ACLs" if self.args.tls else ""}')
        ours, apache = (self.ours_with_tls, self.apache_with_tls) if self.args.tls else (self.ours, self.apache)
        for client in self.args.client or CLIENTS:
            self.client = client
            rates, cpu = ours()
            disk = self.disk_mb_per_s()
            found = {'edgelog': rates, **(apache() if self.args.kafka else {})}
            self.note(
                'producer' if client == 'librdkafka' else client,
                cpu_us_per_record=round(cpu, 2),
                disk_mb_per_s=disk,
                **{f'{name}_mb_per_s': figure.median for name, figure in found.items()},
                all={name: figure.values for name, figure in found.items()},
            )


def main(words):
    parser = harness.parser(__doc__, prog='./run bench broker', builds=True)
    parser.add_argument('--base-port', type=int, default=31092)
    parser.add_argument('--quick', action='store_true', help='shorter, each once')
    parser.add_argument('--only', choices=PARTS, action='append')
    parser.add_argument('--kafka', action='store_true', help='measure Apache Kafka too')
    parser.add_argument('--tls', action='store_true', help='the producer part with TLS, a login and ACLs')
    parser.add_argument('--against', type=Path, help='with --tls: the programs of another build to compare with')
    parser.add_argument('--client', choices=CLIENTS, action='append', help='of the producer part (default: both)')
    parser.add_argument('--keep-cache', action='store_true', help='leave earlier rounds in the page cache')
    parser.add_argument('--partitions', type=int, action='append', help='instead of 100 and 10,000; may be repeated')
    parser.add_argument('--records', type=int, default=500_000, help='of the producer')
    parser.add_argument('--dir', help='where to work (default: a temporary directory; the disk under it is what is measured)')
    args = parser.parse_args(words)
    if args.against and not args.tls:
        parser.error('--against needs --tls; without TLS, use ./run bench against')
    args.bin = programs(args.bin, 'edgelog-load')
    raise_when_stopped()
    made = None if args.dir else tempfile.mkdtemp(prefix='edgelog-bench-', dir=os.environ.get('TMPDIR', '/var/tmp'))
    args.dir = args.dir or made
    bench = Bench(args)
    try:
        for part in ['against'] if args.against else args.only or PARTS:
            getattr(bench, part)()
        json_line(bench.figures)
        return 0
    except (Trouble, kafka.Unavailable, subprocess.CalledProcessError, OSError) as error:
        say(f'bench: {error}')
        return 1
    except Stopped as stopped:
        say(f'bench: stopped by {stopped}')
        return 130
    finally:
        if made:
            shutil.rmtree(made, ignore_errors=True)
