"""The years of `./run bench reads`: a building's year in the lake, alone and among ten, beside DuckDB on the same files.

DuckDB keeps its session and reads the folder. Our readers go through the catalog, and `edgelog query` starts again each
time. Every answer is compared with DuckDB's."""

import argparse
import json
import os
import re
import shutil
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Any

from procs import ready, write_text

from tests.support import harness, lake_readers
from tests.support.installation import Installation, free_base_port
from tests.support.world import now_ms

DAY_MS = 86_400_000
# No question reads the neighbours' meters, which would be in another table than their thermometers.
# Each table has a kind, its buildings, the devices of each, and the minutes between their reports.
Tables = dict[str, tuple[str, int, int, int]]
TABLES: Tables = {'climate': ('thermometers', 1, 100, 5), 'energy': ('meters', 1, 100, 5), 'ten': ('thermometers', 10, 100, 5)}
DEVICE = "site = 's0' AND device = 'device-42'"
SUMMARY = 'count(*) AS n, CAST(round(max(temperature_c) * 10) AS INTEGER) AS top'
# A child's peak memory includes that of its parent, so a small process starts the command.
PEAK = 'import os, subprocess, sys; print(os.wait4(subprocess.Popen(sys.argv[1:]).pid, 0)[2].ru_maxrss)'
Answer = list[list[int]]


def timed(work: Callable[[], Answer], rounds: int) -> tuple[float, Answer]:
    times = []
    for _ in range(rounds):
        began = time.monotonic()
        answer = work()
        times.append(1000 * (time.monotonic() - began))
    return statistics.median(times), sorted(answer)


def against_goal(figure: float, goal: float, unit: str) -> str:
    return f'goal: {goal:,.0f} {unit}, {"met" if figure <= goal else "MISSED"}'


def start_lake(log: Installation, topics: list[str]) -> None:
    admin = f'127.0.0.1:{harness.free_port()}'
    config = write_text(
        log.folder / 'connect.toml',
        f'brokers = ["{log.brokers}"]\nadmin = "{admin}"\n[lake.years]\n'
        f'topics = {json.dumps(topics)}\nurl = "{log.folder}/lake"\nunion_read = true\ncommit_every = "2s"\n'
        f'[lake.years.catalog]\nlisten = "127.0.0.1:{harness.free_port()}"\n',
    )
    worker = log.start('connect', log.bin / 'edgelog-connect', '--config', config)
    harness.until(lambda: worker.must_run() or ready(f'http://{admin}'), 'the lake is ready', 90)


def lake_total(log: Installation, topic: str, what: str) -> int:
    folder = log.folder / 'lake/topics' / topic / 'metadata'
    try:
        newest = json.loads((folder / f'v{(folder / "version-hint.text").read_text()}.metadata.json').read_text())
    except FileNotFoundError:
        return 0
    return int(newest['snapshots'][-1]['summary'][f'total-{what}']) if newest.get('snapshots') else 0


def date_of(ms: int) -> str:
    return datetime.fromtimestamp(ms / 1000, UTC).date().isoformat()


def fill_once(writer: Path, folder: Path, tables: Tables, days: int) -> int:
    """Returns the start of the first day. It leaves a table that it has filled before as it is."""
    folder.mkdir(parents=True, exist_ok=True)
    if not (folder / 'start_ms').exists():
        (folder / 'start_ms').write_text(str((now_ms() // DAY_MS - days - 2) * DAY_MS))
    start = int((folder / 'start_ms').read_text())
    missing = {topic: shape for topic, shape in tables.items() if not (folder / f'{topic}.filled').exists()}
    assert not any((folder / 'topics' / topic).exists() for topic in missing), f'{folder} was not filled to its end; remove it'
    if missing:
        print(f'Filling the lake with {days} days, which takes some minutes for a year', flush=True)
    writers = [subprocess.Popen([writer, folder, topic, *map(str, (*shape, start, days))]) for topic, shape in missing.items()]
    codes = [each.wait() for each in writers]
    assert not any(codes), 'the lake was not filled'
    for topic in missing:
        (folder / f'{topic}.filled').touch()
    return start


class Years:
    def __init__(self, log: Installation, duckdb: Any, start: int) -> None:
        self.log, self.duckdb, self.start = log, duckdb, start

    def serve(self, filled: Path) -> None:
        shutil.copytree(filled, self.log.folder / 'lake')  # A worker ties its tables to this log's topics.
        os.sync()
        for topic in TABLES:
            self.log.topic(topic, partitions=3)
            rows = lake_total(self.log, topic, 'records')
            size = lake_total(self.log, topic, 'files-size') / rows
            print(f'  {topic}: {rows:,} readings of {size:.1f} bytes; {against_goal(size, 15, "bytes")}')
        start_lake(self.log, list(TABLES))
        for topic in TABLES:
            harness.until(
                partial(self.ask, f'SELECT count(*) FROM {topic} WHERE {DEVICE} GROUP BY key'), f'the lake serves {topic}', 30
            )
        self.log.start_console()

    def table(self, topic: str) -> str:
        return f'iceberg_scan({lake_readers.sql_text(self.log.folder / "lake/topics" / topic)})'

    def ask(self, *words: str) -> Answer:
        return [
            [value for name, value in row.items() if name not in ('key', 'window_end_ms')]
            for row in self.log.rows('query', *words, '--zone', 'UTC')
        ]

    def chart(self, topic: str, **query: object) -> Answer:
        points: dict[int, list[int]] = {}
        while query.get('cursor', True):
            step = self.log.api(f'topics/{topic}/series', key='s0/device-42', field='temperature_c', **query)
            query['cursor'] = step['next']
            for point in step['points']:
                known = points.setdefault(point['at_ms'], [point['at_ms'], 0, 0])
                known[1:] = known[1] + point['count'], max(known[2], round(point['max'] * 10))
        return list(points.values())

    def compare(self, name: str, ours: Callable[[], Answer], sql: str, goal: Callable[[float], float]) -> float:
        def peer() -> Answer:
            return [list(row) for row in self.duckdb.execute(sql).fetchall()]

        peer()
        (peer_ms, expected), (ms, answer) = timed(peer, 3), timed(ours, 3)
        assert answer and answer == expected, f'{name}: {answer[:3]}, but DuckDB has {expected[:3]}'
        print(f'  {name:38}{ms:7,.0f} ms; DuckDB{peer_ms:7,.0f} ms; {against_goal(ms, goal(peer_ms), "ms")}', flush=True)
        return ms

    def measure_device(self, name: str, first: int, end: int, step_ms: int, goal_ms: int) -> None:
        where = f"WHERE {DEVICE} AND event_time >= '{date_of(first)}' AND event_time < '{date_of(end)}'"

        def chart(topic: str, label: str, goal: float) -> float:
            sql = f'SELECT epoch_ms(event_time) // {step_ms} * {step_ms}, {SUMMARY} FROM {self.table(topic)} {where} GROUP BY 1'
            ours = partial(self.chart, topic, from_ms=first, to_ms=end, step_ms=step_ms)
            return self.compare(f'{name}, chart{label}', ours, sql, lambda _: goal)

        def question(topic: str, label: str, goal: float) -> float:
            return self.compare(
                f'{name}, question{label}',
                partial(self.ask, f'SELECT {SUMMARY} FROM {topic} {where}'),
                f'SELECT {SUMMARY} FROM {self.table(topic)} {where}',
                lambda _: goal,
            )

        for read in (chart, question):
            read('ten', ', among ten', max(200, 2 * read('climate', '', goal_ms)))

    def measure_meters(self) -> None:
        words = ('SELECT key, sum(consumption(energy_wh)) AS wh FROM energy GROUP BY key', '--window', '1mo')
        steps = (
            'SELECT site, device, event_time, energy_wh - lag(energy_wh) OVER (PARTITION BY site, device '
            f'ORDER BY event_time) AS used FROM {self.table("energy")}'
        )
        month = "epoch_ms(date_trunc('month', make_timestamp(epoch_us(event_time))))"  # Its zoned calendar is slower.
        self.compare(
            'monthly use of 100 meters',
            partial(self.ask, *words),
            f'SELECT {month}, sum(used) FROM ({steps}) GROUP BY site, device, 1',
            lambda peer_ms: 2 * peer_ms,
        )
        asked = subprocess.run(
            [sys.executable, '-c', PEAK, self.log.bin / 'edgelog', 'query', *words],
            text=True,
            env=self.log.environment,
            capture_output=True,
            check=True,
        )
        console = re.findall(r'VmHWM:\s+(\d+)', Path(f'/proc/{self.log.console.process.pid}/status').read_text())
        for name, kib in (('that question', asked.stdout.split()[-1]), ('the console', console[0])):
            megabytes = int(kib) * 1024 / 1e6
            print(f'  {"memory of " + name:38}{megabytes:7,.0f} MB; {against_goal(megabytes, 200, "MB")}')


def measure_years(args: argparse.Namespace) -> None:
    lake_readers.require()
    import duckdb

    with Installation(args.bin, base=free_base_port()) as log, duckdb.connect() as session:
        session.execute(lake_readers.duckdb_preamble() + "SET TimeZone = 'UTC'; SET enable_progress_bar = false")
        filled = (args.keep or log.folder).absolute() / f'{args.days}-days'
        years = Years(log, session, fill_once(log.bin / 'edgelog-reads-years', filled, TABLES, args.days))
        years.serve(filled)
        years.measure_device(f"a device's {args.days} days", years.start, years.start + args.days * DAY_MS, 1 << 27, 1000)
        years.measure_device('one old day', years.start + DAY_MS, years.start + 2 * DAY_MS, 1 << 19, 200)
        years.measure_meters()
