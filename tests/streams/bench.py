"""edgelog-streams beside a warm Java Kafka Streams: exactly once, one processing thread each, on the same broker.

Queries: a filter that passes a tenth, a join with 10,000 rooms, a one-minute average for each of 10,000 devices, and an
interval join that pairs each reading with the same device's readings of the 15 s before in a second topic. Kafka Streams
is slow at the last two, so they get a half and a tenth of the records.

A round replays one partition of each input, and lasts from its first record until its last offset and result are
committed. The results of each side's last round are checked. Both commit every second, but we also commit as soon as we have
caught up. In rounds of a few seconds that favours our rate, so compare processor time too. Kafka Streams keeps its stores in
memory, except for the interval join, where its default RocksDB is far faster.

librdkafka's work for each record bounds our filter. The join is bound by its one thread, which looks up the table and
produces the result.

`scale` gives us ten times the records: in the same five windows for the average, and over ten times as long for the
interval join.

`question` times `edgelog query` beside kcat piped into DuckDB, from the start of the command to its last row.

`years` starts a daily average in the lake; bench_years.py has the method.
"""

import csv
import itertools
import json
import math
import os
import re
import select
import shlex
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from procs import json_line, programs, say

from tests.bench import rounds
from tests.compat import packages
from tests.e2e import logs
from tests.streams.bench_years import years
from tests.streams.stage import Stage, eventually, now
from tests.support import harness, lake_readers

DEVICES, MINUTES = 10_000, 5
QUERIES = {
    'filter': ['SELECT key, temperature_c AS c FROM INPUT WHERE temperature_c >= 28'],
    'average': ['SELECT key, avg(temperature_c) AS c FROM INPUT GROUP BY key', 'window = "1m"'],
    'join': [
        'SELECT key, name, temperature_c AS c FROM INPUT JOIN rooms USING (key)',
        'tables.rooms = { topic = "rooms", fields = { name = "text" } }',
    ],
    'interval': [
        'SELECT r.key, r.temperature_c AS c, e.temperature_c AS earlier_c FROM INPUT r JOIN earlier e '
        'ON e.key = r.key AND e.time_ms BETWEEN r.time_ms - 15000 AND r.time_ms',
        'around.earlier = { topic = "INPUT_other", before = "15s", fields = { temperature_c = "number" } }',
        'window = "1m"',
    ],
}
PARTS = [*QUERIES, 'scale', 'question', 'years']
THREADS = 1  # that process records, on each side; both also have threads for the network
KEYS = [f'site-{n // 100}/room-{n % 100}' for n in range(DEVICES)]
TEMPERATURES = [19 + n * 37 % 101 / 10 for n in range(101)]
NAMES = (f'round-{n}' for n in itertools.count())


class Load:
    """The input topics of a query, and the number and sum of the results that it must give."""

    def __init__(self, stage, query, records):
        self.query, self.records = query, records
        self.topic = f'{"paired" if query == "interval" else "readings"}_{records}'
        self.inputs = [self.topic, self.topic + '_other'] if query == 'interval' else [self.topic]
        self.count = count = records // len(self.inputs)
        span = count if query == 'interval' else MINUTES * 60_000  # in the interval join, each device sends every 10 s
        start = (now() - span) // 60_000 * 60_000 - 3_600_000
        for topic in set(self.inputs) - set(stage.admin.list_topics(timeout=60).topics):
            fill(stage, topic, count, start, span)
        readings = list(itertools.islice(itertools.cycle(TEMPERATURES), count))
        hot = [c for c in readings if c >= 28]
        self.results, self.sum = {
            'filter': (len(hot), sum(hot)),
            'join': (count, sum(readings)),
            'average': (DEVICES * MINUTES, sum(readings) / count * DEVICES * MINUTES),
            'interval': (2 * count - DEVICES, sum(readings) + sum(readings[DEVICES:])),
        }[query]

    def check(self, stage, topic):
        consumer = Consumer({**stage.client, 'group.id': 'check', 'enable.partition.eof': True})
        consumer.assign([TopicPartition(topic, 0, 0)])
        found, ended = [], False
        while not ended:
            messages = consumer.consume(10_000, 0.2)
            ended = any(message.error() for message in messages)
            found += [c for message in messages if not message.error() and (c := json.loads(message.value())['c']) != 99]
        consumer.close()
        assert len(found) == self.results and math.isclose(sum(found), self.sum), (self.query, len(found), sum(found))


def fill(stage, topic, count, start, span):
    """One more record at the end closes the windows of Kafka Streams."""
    stage.topic(topic)
    values = [
        f'{{"temperature_c":{c:.1f},"setpoint_c":21.0,"heating":false,"valve_percent":{n}}}' for n, c in enumerate(TEMPERATURES)
    ]
    producer = Producer({**stage.client, 'compression.type': 'lz4', 'batch.num.messages': 1000, 'linger.ms': 100})
    for n in range(count):
        producer.produce(topic, values[n % 101], KEYS[n % DEVICES], timestamp=start + n * span // count)
        if n % 50_000 == 49_999:
            producer.flush()
    producer.produce(topic, '{"temperature_c":99}', KEYS[0], timestamp=start + span + MINUTES * 60_000)
    producer.flush()


class Side:
    """One running process. A subclass starts and ends its rounds."""

    prefix = ''

    def __init__(self, stage, pid):
        self.stage, self.proc, self.cpu = stage, Path(f'/proc/{pid}'), []

    def cpu_seconds(self):
        return sum(map(int, (self.proc / 'stat').read_text().rsplit(')')[-1].split()[11:13])) / os.sysconf('SC_CLK_TCK')

    def round(self, load):
        self.name, cpu = next(NAMES), self.cpu_seconds()
        self.stage.topic(self.name)
        group = Consumer({**self.stage.client, 'group.id': self.prefix + self.name, 'isolation.level': 'read_uncommitted'})
        reader = Consumer({**self.stage.client, 'group.id': 'check', 'isolation.level': 'read_committed'})
        inputs = [TopicPartition(topic, 0) for topic in load.inputs]

        def ended():
            written = reader.get_watermark_offsets(TopicPartition(self.name, 0), 60)[1]
            return min(each.offset for each in group.committed(inputs, 60)) > load.count and written >= load.results

        ended()  # connects both clients
        begin = self.begin(load)
        while not ended():
            assert now() - begin < 600_000, f'{self.title} has not finished {load.query} after 10 minutes'
            time.sleep(0.02)
        rate = load.records * 1000 / (now() - begin)
        self.cpu.append((self.cpu_seconds() - cpu) / load.records * 1e9)
        self.end()
        return rate

    def measure(self, load, quick):
        try:
            rate = rounds.Figure([self.round(load)]) if quick else self.rates(lambda: self.round(load))
            memory = int(re.search(r'VmHWM:\s*(\d+)', (self.proc / 'status').read_text())[1]) / 1024
        finally:
            self.stop()
        load.check(self.stage, self.name)
        cpu = rounds.Figure(self.cpu[-len(rate.values) :])
        say(
            f'{load.query:8} {load.records:>9,} records  {self.title:16} {rate:,.0f} records/s, '
            f'{cpu:,.0f} ns of processor each, {memory:.0f} MB at most'
        )
        return {'records_per_second': round(rate.median), 'cpu_ns': round(cpu.median), 'memory_mb': round(memory)}


class Ours(Side):
    title, prefix = 'edgelog-streams', 'edgelog-streams.'

    def __init__(self, stage):
        self.instance = stage.start('--guarantee', 'exactly-once').await_ready()
        self.stop = self.instance.stop
        super().__init__(stage, self.instance.pid)

    @staticmethod
    def rates(rate):
        return rounds.Figure([rate() for _ in range(3)])

    def begin(self, load):
        sql, *lines = (line.replace('INPUT', load.topic) for line in QUERIES[load.query])
        self.stage.query(self.name, sql, f'from.{load.topic} = {{ temperature_c = "number" }}', *lines)
        self.instance.reload()
        eventually(lambda: self.instance.json(f'/queries/{self.name}').get('state'), 'running')
        return self.instance.json(f'/queries/{self.name}')['since_ms']

    def end(self):
        eventually(lambda: self.instance.json(f'/queries/{self.name}')['event_time_ms'] > now() - 60_000)
        (self.stage.dir / f'{self.name}.toml').unlink()
        self.instance.reload()
        eventually(lambda: self.instance.json('/queries')['queries'], [])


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
                str(THREADS),
            ],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        self.stop = self.process.kill
        super().__init__(stage, self.process.pid)

    def begin(self, load):
        print(load.query, load.topic, self.name, file=self.process.stdin, flush=True)
        assert select.select([self.process.stdout], [], [], 180)[0], 'Kafka Streams does not start'
        return int(self.process.stdout.readline())

    def end(self):
        print(file=self.process.stdin, flush=True)


def beside_kafka_streams(stage, load, args):
    figures = {side.title: side(stage).measure(load, args.quick) for side in ([Ours] if args.alone else [Ours, Java])}
    if not args.alone:
        ours, java = figures.values()
        say(
            f'{load.query:8} {ours["records_per_second"] / java["records_per_second"]:.1f} times the rate (goal 4), '
            f'{java["cpu_ns"] / ours["cpu_ns"]:.1f} times the records for each second of processor time, '
            f'{ours["memory_mb"] / java["memory_mb"]:.2f} of the memory (goal 0.1)'
        )
    return figures


def scale(stage, query, records):
    small, large = (Ours(stage).measure(Load(stage, query, count), quick=True) for count in (records, 10 * records))
    say(
        f'{query:8} ten times the records: {10 * small["records_per_second"] / large["records_per_second"]:.1f} times the time, '
        f'{10 * large["cpu_ns"] / small["cpu_ns"]:.1f} times the processor time, '
        f'{large["memory_mb"] / small["memory_mb"]:.2f} times the memory'
    )
    return {'once': small, 'tenfold': large}


def question(stage, args):
    """kcat prints only key and value, which is the least that DuckDB could parse."""
    topic = Load(stage, 'filter', args.records).topic
    sql = 'SELECT key, max({}) AS top, count(*) AS n FROM {} GROUP BY key ORDER BY top DESC, key LIMIT 10'
    columns = "{key: 'VARCHAR', v: 'STRUCT(temperature_c DOUBLE)'}"
    piped = sql.format('v.temperature_c', f"read_json('/dev/stdin', format = 'newline_delimited', columns = {columns})")
    duckdb = next(path for path in (lake_readers.python_packages() / 'duckdb_cli').rglob('duckdb*') if os.access(path, os.X_OK))
    kcat = ['kcat', '-b', stage.brokers, '-C', '-t', topic, '-e', '-q', '-f', r'{"key":"%k","v":%s}\n']
    commands = {
        'edgelog query': shlex.join([str(stage.bin / 'edgelog'), 'query', sql.format('temperature_c', topic), '--brokers',
                                     stage.brokers, '--csv']),
        'kcat | duckdb': f'{shlex.join(kcat)} | {shlex.join([str(duckdb), "-csv", "-c", piped])}',
    }  # fmt: skip
    answers, figures = {}, {}

    def seconds(title):
        begin = time.monotonic()
        done = subprocess.run(commands[title], shell=True, capture_output=True, encoding='utf-8-sig', check=True)
        answers[title] = [(key, float(top), int(n)) for key, top, n in csv.reader(done.stdout.splitlines()[1:])]
        return time.monotonic() - begin

    for title in commands:
        figure = rounds.Figure([seconds(title) for _ in range(1 if args.quick else 5)])
        say(f'question {args.records:>9,} records  {title:16} {figure:.2f} s')
        figures[title] = {'seconds': round(figure.median, 3)}
    ours, theirs = answers.values()
    assert len(ours) == 10 and ours == theirs, answers
    ours, theirs = (each['seconds'] for each in figures.values())
    say(f'question {theirs / ours:.1f} times as fast (goal: more than 1)')
    return figures


def compare(stage, args):
    figures = {}
    stage.topic('rooms', **{'cleanup.policy': 'compact'})
    for n, key in enumerate(KEYS):
        stage.send('rooms', json.dumps({'name': f'Room {n}'}), key=key)
    for part in args.only or PARTS:
        if part == 'question':
            figures[part] = question(stage, args)
        elif part == 'years':
            figures[part] = years(stage, 4 * args.records, args.quick)
        elif part == 'scale':
            figures[part] = {query: scale(stage, query, args.records // 2) for query in ('average', 'interval')}
        else:
            records = {'average': args.records // 2, 'interval': max(args.records // 10, 4 * DEVICES)}.get(part, args.records)
            load = Load(stage, part, records)
            figures[part] = beside_kafka_streams(stage, load, args)
    return figures


def main():
    parser = harness.parser(__doc__, './run bench streams', builds=True)
    parser.add_argument('--base-port', type=int, default=31092)
    parser.add_argument('--log', choices=logs.LOGS, default='cloud-broker')
    parser.add_argument('--records', type=int, default=1_000_000, help='of one round; a multiple of 100,000')
    parser.add_argument('--only', choices=PARTS, action='append')
    parser.add_argument('--alone', action='store_true', help='without Kafka Streams')
    parser.add_argument('--quick', action='store_true', help='one cold round each, to see that it works')
    args = parser.parse_args()
    if args.records <= 0 or args.records % (2 * DEVICES * MINUTES):
        parser.error('--records: expected a multiple of 100,000')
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
