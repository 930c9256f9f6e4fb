#!/usr/bin/env python3
"""edgelog-streams beside a warm Java Kafka Streams: exactly once, one processing thread each, on the same broker.

Queries: a filter that passes a tenth, a one-minute average for each of 10,000 devices, a join with 10,000 rooms. A round
replays one partition, and lasts from its first record until its last offset is committed. The results of each side's last
round are checked. `scale` puts ten times the records into the same five windows.
"""

import argparse
import itertools
import json
import os
import re
import select
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from stage import ROOT, Stage, eventually, now

sys.path.insert(0, str(ROOT / 'tests/bench'))
import logs
import packages
import rounds
from procs import json_line, programs, say

DEVICES, MINUTES = 10_000, 5
QUERIES = {
    'filter': ['SELECT key, temperature_c AS c FROM INPUT WHERE temperature_c >= 28'],
    'average': ['SELECT key, avg(temperature_c) AS c FROM INPUT GROUP BY key', 'window = "1m"'],
    'join': [
        'SELECT key, name, temperature_c AS c FROM INPUT JOIN rooms USING (key)',
        'tables.rooms = { topic = "rooms", fields = { name = "text" } }',
    ],
}
KEYS = [f'site-{n // 100}/room-{n % 100}' for n in range(DEVICES)]
TEMPERATURES = [19 + n * 37 % 101 / 10 for n in range(101)]
NAMES = (f'round-{n}' for n in itertools.count())


def fill(stage, topic, count):
    """One more record at the end closes the windows of Kafka Streams."""
    stage.topic(topic)
    values = [
        f'{{"temperature_c":{c:.1f},"setpoint_c":21.0,"heating":false,"valve_percent":{n}}}' for n, c in enumerate(TEMPERATURES)
    ]
    start = now() // 60_000 * 60_000 - 3_600_000
    producer = Producer({**stage.client, 'compression.type': 'lz4', 'batch.num.messages': 1000, 'linger.ms': 100})
    for n in range(count):
        producer.produce(topic, values[n % 101], KEYS[n % DEVICES], timestamp=start + n * MINUTES * 60_000 // count)
        if n % 50_000 == 49_999:
            producer.flush()
    producer.produce(topic, '{"temperature_c":99}', KEYS[0], timestamp=start + 2 * MINUTES * 60_000)
    producer.flush()


def check(stage, topic, query, count):
    """Compares the number of results and the sum of their values."""
    readings = [TEMPERATURES[n % 101] for n in range(count)]
    hot = [c for c in readings if c >= 28]
    wanted = {
        'filter': (len(hot), sum(hot)),
        'join': (count, sum(readings)),
        'average': (DEVICES * MINUTES, sum(readings) / count * DEVICES * MINUTES),
    }[query]
    results = stage.results(topic)
    eventually(lambda: len(results.all()) >= wanted[0])
    found = [c for c in results.values('c') if c != 99]
    assert len(found) == wanted[0] and abs(sum(found) - wanted[1]) < 0.01, (query, len(found), sum(found), wanted)


class Side:
    """One running process. A subclass starts and ends its rounds."""

    prefix = ''

    def __init__(self, stage, pid):
        self.stage, self.proc, self.cpu = stage, Path(f'/proc/{pid}'), []

    def cpu_seconds(self):
        return sum(map(int, (self.proc / 'stat').read_text().rsplit(')')[-1].split()[11:13])) / os.sysconf('SC_CLK_TCK')

    def round(self, query, topic, count):
        self.name, cpu = next(NAMES), self.cpu_seconds()
        self.stage.topic(self.name)
        group = Consumer({**self.stage.client, 'group.id': self.prefix + self.name, 'isolation.level': 'read_uncommitted'})
        group.committed([TopicPartition(topic, 0)], 60)
        begin = self.begin(query, topic)
        while group.committed([TopicPartition(topic, 0)], 60)[0].offset <= count:
            assert now() - begin < 600_000, 'the round does not end'
            time.sleep(0.02)
        rate = count * 1000 / (now() - begin)
        self.cpu.append((self.cpu_seconds() - cpu) / count * 1e9)
        self.end()
        return rate

    def measure(self, query, topic, count, quick):
        try:
            rate = (
                rounds.Figure([self.round(query, topic, count)]) if quick else self.rates(lambda: self.round(query, topic, count))
            )
            memory = int(re.search(r'VmHWM:\s*(\d+)', (self.proc / 'status').read_text())[1]) / 1024
        finally:
            self.stop()
        check(self.stage, self.name, query, count)
        say(
            f'{query:8} {count:>9,} records  {self.title:16} {rate:,.0f} records/s, '
            f'{self.cpu[-1]:,.0f} ns of processor each, {memory:.0f} MB at most'
        )
        return {'records_per_second': round(rate.median), 'cpu_ns': round(self.cpu[-1]), 'memory_mb': round(memory)}


class Ours(Side):
    title, prefix = 'edgelog-streams', 'edgelog-streams.'

    def __init__(self, stage):
        self.instance = stage.start('--guarantee', 'exactly-once').await_ready()
        self.stop = self.instance.stop
        super().__init__(stage, self.instance.pid)

    @staticmethod
    def rates(rate):
        return rounds.Figure([rate() for _ in range(3)])

    def begin(self, query, topic):
        sql, *lines = QUERIES[query]
        self.stage.query(self.name, sql.replace('INPUT', topic), f'from.{topic} = {{ temperature_c = "number" }}', *lines)
        self.instance.reload()
        eventually(lambda: self.instance.json(f'/queries/{self.name}').get('state'), 'running')
        return self.instance.json(f'/queries/{self.name}')['since_ms']

    def end(self):
        eventually(lambda: self.instance.json(f'/queries/{self.name}')['event_time_ms'] > now() - 60_000)
        (self.stage.dir / f'{self.name}.toml').unlink()
        self.instance.reload()
        eventually(lambda: self.instance.json('/queries'), {'queries': []})


class Java(Side):
    title, rates = 'Kafka Streams', staticmethod(rounds.measure)

    def __init__(self, stage):
        jars = packages.kafka_streams()
        if not (stage.dir / 'StreamsPeer.class').exists():
            subprocess.run(
                [
                    'java',
                    '-m',
                    'jdk.compiler/com.sun.tools.javac.Main',
                    '-proc:none',
                    '-cp',
                    ':'.join(map(str, jars.parent.iterdir())),
                    '-d',
                    stage.dir,
                    Path(__file__).with_name('StreamsPeer.java'),
                ],
                check=True,
            )
        self.process = subprocess.Popen(
            [
                'java',
                '-Xmx1g',
                '-Dorg.slf4j.simpleLogger.defaultLogLevel=error',
                '-cp',
                f'{jars}:{stage.dir}',
                'StreamsPeer',
                stage.brokers,
                stage.dir / 'java',
            ],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        self.stop = self.process.kill
        super().__init__(stage, self.process.pid)

    def begin(self, query, topic):
        print(query, topic, self.name, file=self.process.stdin, flush=True)
        assert select.select([self.process.stdout], [], [], 180)[0], 'Kafka Streams does not start'
        return int(self.process.stdout.readline())

    def end(self):
        print(file=self.process.stdin, flush=True)


def compare(stage, args):
    figures = {}
    fill(stage, 'readings', args.records)
    stage.topic('rooms', **{'cleanup.policy': 'compact'})
    for n, key in enumerate(KEYS):
        stage.send('rooms', json.dumps({'name': f'Room {n}'}), key=key)
    for part in args.only or [*QUERIES, 'scale']:
        if part == 'scale':
            fill(stage, 'tenfold', 10 * args.records)
            figures[part] = Ours(stage).measure('average', 'tenfold', 10 * args.records, quick=True)
            continue
        figures[part] = {
            side.title: side(stage).measure(part, 'readings', args.records, args.quick)
            for side in ([Ours] if args.alone else [Ours, Java])
        }
        if not args.alone:
            ours, java = figures[part].values()
            say(
                f'{part:8} {ours["records_per_second"] / java["records_per_second"]:.1f} times the rate (goal 4), '
                f'{ours["memory_mb"] / java["memory_mb"]:.2f} of the memory (goal 0.1)'
            )
    return figures


def main():
    parser = argparse.ArgumentParser(
        prog='./run bench streams', description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument('--bin', help='directory of the programs; without it they are built')
    parser.add_argument('--base-port', type=int, default=31092)
    parser.add_argument('--log', choices=logs.LOGS, default='cloud-broker')
    parser.add_argument('--records', type=int, default=1_000_000, help='of one round; a multiple of 50,000')
    parser.add_argument('--only', choices=[*QUERIES, 'scale'], action='append')
    parser.add_argument('--alone', action='store_true', help='without Kafka Streams')
    parser.add_argument('--quick', action='store_true', help='one cold round each, to see that it works')
    args = parser.parse_args()
    if args.records <= 0 or args.records % (DEVICES * MINUTES):
        parser.error('--records: expected a multiple of 50,000')
    bin_dir = programs(args.bin)
    with tempfile.TemporaryDirectory(prefix='edgelog-bench-', dir=os.environ.get('TMPDIR', '/var/tmp')) as name:
        log = logs.LOGS[args.log](bin_dir, Path(name) / 'log', args.base_port, args.base_port + 200)
        try:
            log.start()
            json_line(compare(Stage(bin_dir, Path(name) / 'queries', log, args.base_port + 400), args))
        except logs.kafka.Unavailable as why:
            sys.exit(f'{why}; --alone runs without Kafka Streams')
        finally:
            log.stop()


if __name__ == '__main__':
    main()
