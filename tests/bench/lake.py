"""The lake beside a warm Kafka Connect with Apache Iceberg's own sink: the same broker, topic and disk, in turn.

  ./run bench lake            warms the peer until it stops improving, then measures 5 rounds
  ./run bench lake --quick    3 rounds after 4 to warm up; it ends within four minutes

Both read a backlog of copies of the recorded house with one task, and commit each second to a folder. A round's rate
runs between two snapshots of the table, so neither start is measured. The peer fetches 5,000 records a poll, and
neither sorts nor partitions its table. Memory, size and the delay until a row is visible come from another
edgelog-connect, with default settings. lake_price.py prices a month's requests, and a year of commits is simulated last.
 Needs a JRE and Maven."""

import itertools
import json
import shutil
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path

from procs import Process, Trouble, has_librdkafka, json_line, programs, raise_when_stopped, say

from tests.bench import lake_price
from tests.bench.rounds import Figure, warm_up
from tests.connect import house
from tests.connect.kafka_connect import VERSION, KafkaConnect, Unavailable
from tests.connect.world import Connectors
from tests.support import harness, lake_readers

NUMBERS = itertools.count()  # each round has a consumer group and a table of its own
HADOOP = '3.4.2'
PEER_SECONDS = 4  # of each round, after its first snapshot
Record = tuple[str, bytes, int]


def peer_class_path() -> str:
    iceberg = [f'org.apache.iceberg:iceberg-{part}:{lake_readers.ICEBERG}' for part in ('kafka-connect', 'parquet', 'orc')]
    return str(
        lake_readers.from_maven(
            f'iceberg-connect-{lake_readers.ICEBERG}',
            *iceberg,
            f'org.apache.hadoop:hadoop-client-api:{HADOOP}',
            f'org.apache.hadoop:hadoop-client-runtime:{HADOOP}',
            f'org.apache.kafka:connect-runtime:{VERSION}',
            f'org.apache.kafka:connect-json:{VERSION}',
            'org.slf4j:slf4j-simple:1.7.36',
        )
        / '*'
    )


def house_records() -> Iterator[Record]:
    """The peer cannot store a field that changes its type, so words go to `state` and numbers to `value`."""
    for device, row in house.recorded():
        event = {name.strip(): str(cell).strip() for name, cell in row.items()}
        value = event.pop('value')
        typed = {'value': float(value)} if value.replace('.', '', 1).lstrip('-').isdigit() else {'state': value}
        yield (
            f'nordwijk/{device}',
            json.dumps(event | typed).encode(),
            int(datetime.fromisoformat(event['epoch']).timestamp() * 1000),
        )


def generated_records() -> Iterator[Record]:
    for number, (room, event) in enumerate(house.generated(380_000)):
        yield room, json.dumps(event | {'temperature_c': number % 170 / 10}).encode(), 1_700_000_000_000 + 60_000 * number


def fill(world: Connectors, topic: str, records: list[Record], copies: int) -> None:
    from confluent_kafka import Producer

    world.create(topic, **{'retention.ms': '-1'})
    producer = Producer(
        {
            'bootstrap.servers': world.brokers,
            'linger.ms': 50,
            'compression.type': 'lz4',
            'enable.idempotence': True,
            'queue.buffering.max.messages': 1_000_000,
        }
    )
    for _ in range(copies):
        for key, value, at in records:
            producer.produce(topic, value, key, timestamp=at, headers=[('edgelog.time', b'%d' % at), ('edgelog.clock', b'ok')])
        if producer.flush(300):
            raise Trouble(f'{topic} was not filled')


def snapshots(table: Path) -> list[dict[str, int]]:
    """The time, rows and bytes of each snapshot, the oldest first."""
    try:
        version = int((table / 'metadata/version-hint.text').read_text())
        found = json.loads((table / f'metadata/v{version}.metadata.json').read_text()).get('snapshots', [])
    except (OSError, ValueError):
        return []
    return [
        {
            'ms': one['timestamp-ms'],
            'rows': int(one['summary']['total-records']),
            'bytes': int(one['summary']['total-files-size']),
        }
        for one in found
    ]


def rows_in(table: Path) -> int:
    return max((one['rows'] for one in snapshots(table)), default=0)


def steady_rate(process: Process, table: Path, total: int, seconds: float) -> float:
    """The snapshot that reaches the end of the backlog is left out, since it also waited for its second to pass."""
    first_seen: dict[int, int] = {}
    give_up = time.monotonic() + 300
    while time.monotonic() < give_up:
        process.must_run()
        for one in snapshots(table):
            first_seen.setdefault(one['rows'], one['ms'])
        steps = sorted((ms, rows) for rows, ms in first_seen.items() if 0 < rows < total)
        if len(steps) > 1 and (total in first_seen or steps[-1][0] - steps[0][0] >= seconds * 1000):
            return (steps[-1][1] - steps[0][1]) * 1000 / (steps[-1][0] - steps[0][0])
        if total in first_seen:
            raise Trouble(f'{process.name} was done in two snapshots: raise --copies')
        time.sleep(0.2)
    raise Trouble(f'{process.name} did not write its table:\n{process.tail()}')


def peak_mb(process: Process) -> float:
    lines = Path(f'/proc/{process.pid}/status').read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith('VmHWM:')) * 1024 / 1e6


def round_of_peer(world: Connectors, peer: KafkaConnect, total: int) -> float:
    name, warehouse = f'peer{next(NUMBERS)}', world.folder / 'warehouse'
    world.create(f'control-{name}')
    peer.request(
        'PUT',
        f'{name}/config',
        json.dumps(
            {
                'connector.class': 'org.apache.iceberg.connect.IcebergSinkConnector',
                'tasks.max': 1,
                'topics': 'backlog',
                'iceberg.catalog.type': 'hadoop',
                'iceberg.catalog.warehouse': str(warehouse),
                'iceberg.tables': f'topics.{name}',
                'iceberg.tables.auto-create-enabled': True,
                'iceberg.tables.evolve-schema-enabled': True,
                'iceberg.control.topic': f'control-{name}',
                'iceberg.control.commit.interval-ms': 1000,
                'iceberg.control.commit.timeout-ms': 3000,
                'iceberg.kafka.bootstrap.servers': world.brokers,
                'iceberg.kafka.auto.offset.reset': 'earliest',
                'consumer.override.auto.offset.reset': 'earliest',
                'consumer.override.max.poll.records': 5000,
                'consumer.override.max.partition.fetch.bytes': 4 << 20,
            }
        ).encode(),
    )
    rate = steady_rate(peer.process, warehouse / 'topics' / name, total, PEER_SECONDS)
    peer.request('DELETE', name)
    say(f'  kafka-connect: {rate:,.0f} records/s')
    return rate


def round_of_lake(world: Connectors, total: int) -> float:
    name = f'round{next(NUMBERS)}'
    process = (
        world.worker(f'[lake.{name}]\ntopics = ["backlog"]\nurl = "{world.folder / name}"\ncommit_every = "1s"\n').start().process
    )
    rate = steady_rate(process, world.folder / name / 'topics/backlog', total, PEER_SECONDS)
    process.stop()
    shutil.rmtree(world.folder / name)
    say(f'  edgelog: {rate:,.0f} records/s')
    return rate


class Trickle(threading.Thread):
    """Stores an event each second, and notes how long each takes to show in the table."""

    def __init__(self, world: Connectors, table: Path) -> None:
        super().__init__(daemon=True)
        self.world, self.table, self.enough = world, table, threading.Event()
        self.delays: list[float] = []

    def run(self) -> None:
        sent: list[float] = []
        while not self.enough.wait(1):
            sent.append(time.monotonic())
            self.world.produce('trickle', [('ams/door', {'n': len(sent)})])
            self.delays += [time.monotonic() - at for at in sent[len(self.delays) : rows_in(self.table)]]


def report_goal(what: str, figure: str, goal: str, met: bool) -> None:
    say(f'{what}: {figure}; goal {goal}: {"met" if met else "MISSED"}')


def simulated_year(bin_dir: Path) -> None:
    """The unit test prints its figures. It commits every two hours here, and each minute in the test lake.year."""
    test = bin_dir.parent / 'tests/test_lake_tables'
    if not test.exists():
        say(f'simulated year: not run, because {test} is not built; ./run test builds it')
        return
    done = subprocess.run([test, '--gtest_filter=*AYear*'], capture_output=True, text=True, check=False)
    figures = [line for line in done.stdout.splitlines() if 'commit' in line and not line.startswith('[')]
    goal = 'fewer than 200 files, and as many requests for each commit as for the first'
    report_goal('simulated year', '; '.join(figures), goal, bool(figures) and not done.returncode)


def main() -> int:
    parser = harness.parser(__doc__)
    parser.set_defaults(bin=None)
    parser.add_argument('--quick', action='store_true', help='fewer rounds')
    parser.add_argument('--copies', type=int, default=10, help='of the house in the backlog (default: 10)')
    args = parser.parse_args()
    if not has_librdkafka():
        sys.exit('install python3-confluent-kafka')
    class_path, recorded = peer_class_path(), (house.RECORDINGS / 'nordwijk').is_dir()
    raise_when_stopped()
    with Connectors(programs(args.bin)) as world:
        peer = KafkaConnect(world.folder / 'peer', world.brokers, class_path)
        try:
            peer.process.start()
            records = list(house_records() if recorded else generated_records())
            total, tables = len(records) * args.copies, world.folder / 'defaults/topics'
            say(f'Storing {total:,} events of the {"recorded" if recorded else "generated"} house')
            fill(world, 'house', records, 1)
            fill(world, 'backlog', records, args.copies)
            world.create('trickle')
            defaults = world.worker(
                f'[lake.defaults]\ntopics = ["house", "backlog", "trickle"]\nurl = "{tables.parent}"\n'
            ).start()
            (trickle := Trickle(world, tables / 'trickle')).start()
            peer.start()
            warm = (
                [round_of_peer(world, peer, total) for _ in range(4)]
                if args.quick
                else warm_up(lambda: round_of_peer(world, peer, total))
            )
            world.wait(
                lambda: rows_in(tables / 'backlog') == total and rows_in(tables / 'house') == len(records),
                'the default lake',
                300,
            )
            pairs = [(round_of_lake(world, total), round_of_peer(world, peer, total)) for _ in range(3 if args.quick else 5)]
            world.wait(lambda: len(trickle.delays) >= 40, 'a commit of the trickle', 300)
            trickle.enough.set()
            trickle.join()
            memory, peer_memory = peak_mb(defaults.process), peak_mb(peer.process)
            size, delay = snapshots(tables / 'house')[-1]['bytes'] / len(records), max(trickle.delays)
        finally:
            peer.process.kill()
        dollars = lake_price.prices(world, 24 if args.quick else 60)
    ours, theirs = (Figure(rates) for rates in zip(*pairs, strict=True))
    ratio = Figure([one / other for one, other in pairs])
    report_goal('rate', f'{ours:,.0f} records/s against {theirs:,.0f}: {ratio:.2f} times', '3', ratio.median >= 3)
    report_goal('memory', f'{memory:.0f} MB against {peer_memory:.0f} MB', '200 MB', memory <= 200)
    report_goal('visible after', f'at most {delay:.0f} s', '70 s', delay <= 70)
    report_goal('size', f'{size:.1f} bytes an event', '15', size <= 15)
    simulated_year(world.bin)
    json_line(
        {
            'records_per_s': round(ours.median),
            'peer_records_per_s': round(theirs.median),
            'ratio': round(ratio.median, 2),
            'peak_mb': round(memory),
            'peer_peak_mb': round(peer_memory),
            'visible_s': round(delay),
            'bytes_per_event': round(size, 1),
            'warm_rounds': len(warm),
            'recorded': recorded,
            'idle_dollars': dollars['idle'],
            'small_dollars': dollars['small'],
        }
    )
    return 0


if __name__ == '__main__':
    try:
        sys.exit(main())
    except (Trouble, Unavailable) as why:
        sys.exit(str(why))
