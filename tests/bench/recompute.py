"""Times `edgelog recompute` of a year of 100 sites beside that query's first computation, and counts what a lookup table
of a million rows stores after its first version. The aims are three times as long at most, and only the changes.

Each site has a meter with a reading every hour. The query bills each day to the tenant in a table. The first computation
lasts from the start of the service until its last result is committed, and the recomputation is the whole command, with
its preview."""

import subprocess
import tempfile
import time
from pathlib import Path

from confluent_kafka import Consumer, TopicPartition
from procs import say

from tests.bench.clusters import cpu_seconds
from tests.e2e import logs
from tests.streams.stage import Stage, eventually, now
from tests.support import harness

HOUR, DAY = 3_600_000, 86_400_000
BILLS = "SELECT site || '/' || tenant AS key, sum(wh) * {} AS cents FROM energy JOIN rooms USING (key) GROUP BY 1"


def declare(stage: Stage, name: str, price: int) -> None:
    lines = 'from.energy.wh = "integer"', 'window = "1d"', 'zone = "UTC"', 'memory = "2GiB"', f'tables.rooms = "{name}.csv"'
    stage.query(name, BILLS.format(price), *lines)


def write_rooms(stage: Stage, name: str, rooms: int, changed: int = 0) -> None:
    rows = (f'site-{n}/meter,{"Birch" if n < changed else "Alder"}-{n}\n' for n in range(rooms))
    (stage.dir / 'new').write_text('key,tenant\n' + ''.join(rows))
    (stage.dir / 'new').rename(stage.dir / f'{name}.csv')


def time_recomputation(stage: Stage, bin_dir: Path, sites: int, days: int) -> bool:
    first_day = (now() // DAY - days - 1) * DAY
    for hour in range(24 * days):
        for site in range(sites):
            stage.send('energy', {'wh': 100 + hour % 7}, first_day + hour * HOUR, key=f'site-{site}/meter', partition=site % 3)
        if hour % 240 == 0:
            stage.flush()
    stage.flush()
    write_rooms(stage, 'bills', sites)
    declare(stage, 'bills', 1)
    began, instance = time.monotonic(), stage.start()
    harness.until(lambda: instance.json('/queries/bills').get('results') == sites * days, 'all days are billed', 3600, 0.05)
    first, first_cpu = time.monotonic() - began, cpu_seconds(instance.child.pid)

    instance.stop()
    declare(stage, 'bills', 2)
    instance.start()
    eventually(lambda: instance.json('/queries/bills').get('guarantee'), 'exactly once')
    began = time.monotonic()
    command = bin_dir / 'edgelog', 'recompute', 'bills', '--from', 'start', '--yes', '--brokers', stage.brokers
    said = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout
    again, again_cpu = time.monotonic() - began, cpu_seconds(instance.child.pid)
    assert f'changed {sites * days:,} results' in said, said
    instance.stop()
    (stage.dir / 'bills.toml').unlink()
    say(f'{sites} sites, {days} days: computed in {first:.1f} s, and again in {again:.1f} s, {again / first:.1f} times as long')
    say(f'the service took {first_cpu:.1f} and {again_cpu:.1f} s of processor time, a ratio of {again_cpu / first_cpu:.1f}')
    return again <= 3 * first


def count_versions(stage: Stage, rows: int) -> bool:
    changed, topic, stored = min(100, rows), 'edgelog.tables.leases', 0
    write_rooms(stage, 'leases', rows)
    declare(stage, 'leases', 1)
    instance = stage.start()
    harness.until(lambda: topic in stage.admin.list_topics(timeout=60).topics, topic, 3600, 0.2)
    consumer = Consumer({**stage.client, 'group.id': 'bench', 'enable.auto.commit': False, 'isolation.level': 'read_committed'})
    consumer.assign([TopicPartition(topic, 0, 0)])

    def count() -> int:
        nonlocal stored
        while messages := consumer.consume(10_000, 1):
            stored += len(messages)
        return stored

    harness.until(lambda: count() >= rows and instance.json('/queries/leases').get('results'), 'the first version', 3600, 0.2)
    first = count()
    write_rooms(stage, 'leases', rows, changed)
    harness.until(lambda: count() >= first + changed, 'the changes', 3600, 0.2)
    instance.stop()
    instance.start()
    harness.until(lambda: instance.json('/queries/leases').get('state') == 'running', 'the restart', 3600, 0.2)
    instance.stop()
    further = count() - first
    say(f'a table of {rows:,} rows: {first:,} records at first, and {further:,} for {changed} changed rows and a restart')
    return further <= 2 * changed  # One ends the old row, and one begins the new.


def main() -> None:
    parser = harness.parser(__doc__, './run bench recompute')
    parser.add_argument('--sites', type=int, default=100)
    parser.add_argument('--days', type=int, default=365)
    parser.add_argument('--rows', type=int, default=1_000_000, help='of the large table')
    args = parser.parse_args()
    bin_dir = args.bin
    with tempfile.TemporaryDirectory(prefix='edgelog-bench.') as folder:
        log = logs.LOGS['cloud-broker'](bin_dir, Path(folder) / 'log', harness.free_port(), harness.free_port())
        log.start()
        stage = Stage(bin_dir, Path(folder) / 'stage', log, harness.free_port())
        try:
            stage.topic('energy', 3)
            met = [time_recomputation(stage, bin_dir, args.sites, args.days), count_versions(stage, args.rows)]
        finally:
            for instance in stage.instances:
                instance.kill()
            log.stop()
    if not all(met):
        raise SystemExit('an aim is missed')


if __name__ == '__main__':
    main()
