"""The sites of `./run bench reads`: questions about a year of 100 sites in the lake, beside DuckDB on the same files.

Each site has nine thermometers and three meters, which report every hour. Both programs use all cores. DuckDB keeps its
session and reads the folder, and `edgelog query` starts again each time. The goals concern processor time, of which ours
includes that of the broker and the catalog. Every answer is compared with DuckDB's."""

import argparse
import json
import math
import os
import resource
import shutil
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from tests.bench.reads_years import PEAK, Tables, fill_once, lake_total, start_lake
from tests.support import harness, lake_readers
from tests.support.installation import Installation, free_base_port

TABLES: Tables = {'climate': ('thermometers', 100, 9, 60), 'energy': ('meters', 100, 3, 60), 'ten': ('thermometers', 1000, 9, 60)}
# DuckDB's calendar for times with a zone is slower.
UTC = 'make_timestamp(epoch_us(event_time))'
OURS = {
    'month': "strftime('%Y-%m', event_time)",
    'day': 'date(event_time)',
    'used': 'consumption(energy_wh)',
    'steps': 'energy',
    'climate': 'climate',
    'ten': 'ten',
}
AVERAGE = 'SELECT site, avg(temperature_c) AS c FROM {climate} GROUP BY site'
# Each has its goal, in times DuckDB's processor time.
QUESTIONS = {
    'average by site': (AVERAGE, 2),
    'coldest rooms of each month': (
        'SELECT month, site, device, c FROM (SELECT month, site, device, c, row_number() OVER (PARTITION BY month ORDER BY '
        'round(c, 6), site, device) AS place FROM (SELECT {month} AS month, site, device, avg(temperature_c) AS c '
        'FROM {climate} GROUP BY 1, 2, 3)) WHERE place <= 10',
        3,
    ),
    'monthly use': ('SELECT site, {month} AS month, sum({used}) / 1000 AS kwh FROM {steps} GROUP BY 1, 2', 1.5),
    'a condition on a value': (
        'SELECT site, count(DISTINCT device) AS n FROM {climate} WHERE temperature_c < 15.1 GROUP BY 1',
        10,
    ),
    'one that no event meets': ('SELECT count(*) AS n FROM {climate} WHERE temperature_c < 13.7', 5),
    'a daily join': (
        'SELECT site, day, c, wh FROM (SELECT site, {day} AS day, avg(temperature_c) AS c FROM {climate} GROUP BY 1, 2) '
        'JOIN (SELECT site, {day} AS day, sum({used}) AS wh FROM {steps} GROUP BY 1, 2) USING (site, day)',
        10,
    ),
}


@dataclass
class Times:
    processor_ms: float
    wall_ms: float


def timed(work: Callable[[], object], processor_seconds: Callable[[], float]) -> Times:
    rounds = []
    for _ in range(3):
        used, began = processor_seconds(), time.monotonic()
        work()
        rounds.append((processor_seconds() - used, time.monotonic() - began))
    return Times(*(1000 * statistics.median(each) for each in zip(*rounds, strict=True)))


def seconds_of_children() -> float:
    """Of those that have ended, and of the servers that still run."""
    ended = resource.getrusage(resource.RUSAGE_CHILDREN)
    seconds = ended.ru_utime + ended.ru_stime
    for children in Path('/proc/self/task').glob('*/children'):
        for pid in children.read_text().split():
            seconds += time.clock_gettime(~int(pid) << 3 | 2)  # As clock_getcpuclockid(3); /proc counts in steps of 10 ms.
    return seconds


def same_cell(ours: object, theirs: object) -> bool:
    if isinstance(ours, int | float) and isinstance(theirs, int | float):
        return math.isclose(ours, theirs, rel_tol=1e-9)
    return str(theirs).startswith(str(ours))  # DuckDB's month and day are times.


def outcome(is_met: bool) -> str:
    return 'met' if is_met else 'MISSED'


class Sites:
    def __init__(self, log: Installation, duckdb: Any, filled: Path) -> None:
        self.log, self.duckdb = log, duckdb
        shutil.copytree(filled, log.folder / 'lake')  # A worker ties its tables to this log's topics.
        os.sync()
        for topic in TABLES:
            log.topic(topic, partitions=3)
            print(f'  {topic}: {lake_total(log, topic, "records"):,} readings')
        start_lake(log, list(TABLES))
        for topic in TABLES:
            sql = f"SELECT count(*) FROM {topic} WHERE site = 's0' GROUP BY site"
            harness.until(partial(log.rows, 'query', sql), f'the lake serves {topic}', 30)
        tables = {topic: f'iceberg_scan({lake_readers.sql_text(log.folder / "lake/topics" / topic)})' for topic in TABLES}
        self.theirs = tables | {
            'month': f"date_trunc('month', {UTC})",
            'day': f'CAST({UTC} AS DATE)',
            'used': 'used',
            'steps': '(SELECT site, event_time, energy_wh - lag(energy_wh) OVER (PARTITION BY site, device ORDER BY event_time) '
            f'AS used FROM {tables["energy"]})',
        }

    def compare(self, name: str, sql: str, goal: float | None) -> Times:
        def ask() -> str:
            return str(self.log.run('query', sql.format(**OURS), '--zone', 'UTC', '--json').stdout)

        def ask_peer() -> list[Any]:
            return list(self.duckdb.execute(sql.format(**self.theirs)).fetchall())

        expected, answer = sorted(ask_peer()), sorted(tuple(json.loads(line).values()) for line in ask().splitlines())
        assert len(answer) == len(expected), f'{name}: {len(answer)} rows, but DuckDB has {len(expected)}'
        for row, theirs in zip(answer, expected, strict=True):
            assert all(map(same_cell, row, theirs)), f'{name}: {row}, but DuckDB has {theirs}'
        peer, ours = timed(ask_peer, time.process_time), timed(ask, seconds_of_children)
        ratio = ours.processor_ms / peer.processor_ms
        figures = ''.join(f'{ms:10,.0f}' for ms in (ours.processor_ms, peer.processor_ms, ours.wall_ms, peer.wall_ms))
        verdict = f'; goal: {goal}, {outcome(ratio <= goal)}' if goal else ''
        print(f'  {name:30}{len(answer):8,}{figures}{ratio:7.1f} times{verdict}', flush=True)
        return ours

    def measure(self) -> None:
        print(f'  {"ms":30}{"rows":>8}{"processor":>10}{"DuckDB":>10}{"wall":>10}{"DuckDB":>10}')
        times = {sql: self.compare(name, sql, goal) for name, (sql, goal) in QUESTIONS.items()}
        large = AVERAGE.replace('{climate}', '{ten}')
        growth = self.compare('average by 1,000 sites', large, None).wall_ms / times[AVERAGE].wall_ms
        command = [sys.executable, '-c', PEAK, str(self.log.bin / 'edgelog'), 'query', large.format(**OURS)]
        megabytes = int(subprocess.check_output(command, env=self.log.environment).split()[-1]) * 1024 / 1e6
        print(f'  Ten times the data take {growth:.1f} times as long; goal: 11, {outcome(growth <= 11)}')
        print(f'  They take {megabytes:.0f} MB; goal: 300, {outcome(megabytes < 300)}')


def measure_sites(args: argparse.Namespace) -> None:
    lake_readers.require()
    import duckdb

    with Installation(args.bin, base=free_base_port()) as log, duckdb.connect() as session:
        session.execute(lake_readers.duckdb_preamble() + "SET TimeZone = 'UTC'; SET enable_progress_bar = false")
        filled = (args.keep or log.folder).absolute() / f'fleet-{args.days}-days'
        fill_once(log.bin / 'edgelog-reads-years', filled, TABLES, args.days)
        Sites(log, session, filled).measure()
