"""Reads one building among many, and asks the whole fleet, beside PostgreSQL with the same rows.

Each site has sent 20,000 events in a week, in small batches that are mixed with the others'. PostgreSQL has an index on
site and time. Times are medians with finished indexes and a warm page cache.
They include a new connection, and for `edgelog query` and psql
the start of the program. Every answer is compared with PostgreSQL's. Among 100 sites, it then measures the delays of a
producer and of alarms, without and with a question over the fleet. The fleet's questions are asked again with a lake.
The second part reads a building's year from the lake, alone and among ten, beside DuckDB. The third asks
about a year of 100 sites in the lake, beside DuckDB. The fourth joins a large lookup file, beside sqlite3.

  ./run bench reads                  100 and 1,000 sites, and 365 days
  ./run bench reads --quick          10 and 100 sites, and 36 days
  ./run bench reads --only years     one of the four parts
  ./run bench reads --before DIR     also the readers of other programs, on the first fleet
"""

import argparse
import json
import os
import socket
import subprocess
import time
import urllib.parse
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Any

from console import Console
from procs import get, programs

from tests.bench.reads_delays import measure_delays
from tests.bench.reads_lookup import measure_lookup
from tests.bench.reads_sites import measure_sites
from tests.bench.reads_years import Answer, against_goal, lake_total, measure_years, start_lake, timed
from tests.connect.databases import Postgres
from tests.support import harness
from tests.support.installation import Installation, free_base_port
from tests.support.world import now_ms, report, site_report

EVENTS, WEEK_MS, SITE, CARD = 20_000, 7 * 86_400_000, 's7', 'C0000042'
ROOMS = [f'room-{number}' for number in range(12)]
STEP_MS = 1 << 22
AVERAGE = 'SELECT count(*) AS n, CAST(round(avg(temperature_c) * 1000) AS INTEGER) AS c FROM events'
FLEET = {
    'fleet, average': AVERAGE,
    'fleet, by site': 'SELECT count(*) AS n, CAST(round(max(temperature_c) * 10) AS INTEGER) AS c FROM events GROUP BY site',
}


class Fleet:
    """A log and a database with the same events."""

    def __init__(self, args: argparse.Namespace, sites: int, log: Installation, postgres: Postgres) -> None:
        self.sites, self.log, self.postgres, self.since = sites, log, postgres, now_ms() - WEEK_MS
        self.writer, self.per_batch = args.bin / 'edgelog-reads-fleet', args.batch

    def written(self, form: str, first: int, end: int) -> list[str]:
        return [str(word) for word in (self.writer, form, self.sites, self.per_batch, self.since, first, end)]

    def load(self) -> None:
        rounds = EVENTS // self.per_batch
        self.postgres.sql(
            'CREATE UNLOGGED TABLE events (site text COLLATE "C", device text, time_ms bigint, '
            'temperature_c float8, humidity_percent int, event text, card text)'
        )
        with (
            subprocess.Popen(self.written('rows', 0, rounds), stdout=subprocess.PIPE) as rows,
            subprocess.Popen(
                [
                    self.postgres.psql,
                    '-Xq1',
                    self.postgres.url,
                    '-c',
                    'TRUNCATE events',
                    '-c',
                    'COPY events FROM STDIN (FORMAT csv, FREEZE)',
                    '-c',
                    'CREATE INDEX ON events (site, time_ms)',
                    '-c',
                    'ANALYZE events',
                ],
                stdin=rows.stdout,
            ) as copy,
        ):
            self.load_log(rounds)
        assert copy.returncode == 0, 'PostgreSQL has not loaded the rows'
        os.sync()
        indexed = -1.0
        while indexed != (indexed := self.megabytes('*.sites')):  # A week that arrives in seconds outruns the index.
            time.sleep(4)

    def load_log(self, rounds: int) -> None:
        names = [f's{number}' for number in range(self.sites)]
        self.log.topic('events', partitions=3)
        for topic in ('edgelog.fleet', 'edgelog.sites'):
            self.log.run('topic', 'create', topic, '--partitions', 1, 'cleanup.policy=compact')
        self.log.produce('edgelog.sites', [site_report(name, name) for name in names])
        beats = [report(name, seen=now_ms(), topics=('events',), site=name) for name in names]
        self.log.produce('edgelog.fleet', [{**beat, 'value': beat['value'].replace(' ', '')} for beat in beats])  # as a gateway's
        step = max(1, 500_000 // self.sites // self.per_batch)  # The requests have no answers that could slow them.
        with socket.create_connection(('127.0.0.1', self.log.port)) as broker:
            for first in range(0, rounds, step):
                end = min(rounds, first + step)
                subprocess.run(self.written('requests', first, end), stdout=broker.fileno(), check=True)
                self.await_events(end * self.sites * self.per_batch)

    def await_events(self, count: int) -> None:
        harness.until(lambda: self.log.rows('topic', 'describe', 'events')[0]['events'] == count, f'{count} events', pause=0.05)

    def megabytes(self, pattern: str) -> float:
        return sum(path.stat().st_size for path in self.log.folder.rglob(f'partitions/*/{pattern}')) / 1e6

    def in_postgres(self, name: str, rounds: int) -> tuple[float, Answer]:
        where = f"WHERE site = '{SITE}' AND time_ms >= {self.since}"
        sql = {
            'chart of twelve rooms': f'SELECT time_ms - time_ms % {STEP_MS}, count(*), round(max(temperature_c) * 10) '
            f'FROM events {where} AND device IN {tuple(ROOMS)} GROUP BY device, 1',
            'search for a card': f"SELECT time_ms FROM events {where} AND card = '{CARD}' ORDER BY 1 DESC",
            "one building's question": f'{AVERAGE} {where}',
            **FLEET,
        }[name]
        return timed(lambda: [[int(cell) for cell in row] for row in self.postgres.sql(sql)], rounds)


class Readers:
    """The console and the command of one build."""

    def __init__(self, fleet: Fleet, folder: Path) -> None:
        self.fleet, self.folder, self.peak_mb = fleet, folder, 0.0
        self.console = Console(folder, fleet.log.brokers, harness.free_port(), fleet.log.folder)

    def steps(self, path: str, **query: object) -> Iterator[dict[str, Any]]:
        query |= {'from_ms': self.fleet.since}
        while query.get('cursor', True):
            status, text = get(f'{self.console.url}/api/v1/topics/events/{path}?{urllib.parse.urlencode(query)}', 60)
            assert status == 200, text
            yield (step := json.loads(text))
            query['cursor'] = step['next']

    def series(self) -> Iterator[dict[str, Any]]:
        keys = [f'{SITE}/{room}' for room in ROOMS]
        for step in self.steps('series', keys='\n'.join(keys), field='temperature_c', step_ms=STEP_MS):
            if 'series' not in step:  # Up to 0.6, each device needs a pass of its own.
                yield from (
                    {**one, 'key': key}
                    for key in keys
                    for one in self.steps('series', key=key, field='temperature_c', step_ms=STEP_MS)
                )
                return
            yield from step['series']

    def chart(self) -> Answer:
        points: dict[tuple[str, int], list[int]] = {}
        for series in self.series():
            for point in series['points']:
                known = points.setdefault((series['key'], point['at_ms']), [point['at_ms'], 0, 0])
                known[1:] = known[1] + point['count'], max(known[2], round(point['max'] * 10))
        return list(points.values())

    def search(self) -> Answer:
        steps = self.steps('messages', key=f'{SITE}/', text=CARD, order='newest')
        return [[event['time_ms']] for step in steps for event in step['messages']]

    def ask(self, sql: str) -> Answer:
        with subprocess.Popen(
            [self.folder / 'edgelog', 'query', sql, '--from', '8d', '--json'],
            text=True,
            env=self.fleet.log.environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        ) as query:
            lines = list(query.stdout or ())
            _, query.returncode, usage = os.wait4(query.pid, 0)
        assert query.returncode == 0, lines
        self.peak_mb = usage.ru_maxrss / 1024
        return [list(json.loads(line).values()) for line in lines if line.startswith('{')]

    def measure(self, rounds: int) -> dict[str, float]:
        ways = {
            'chart of twelve rooms': self.chart,
            'search for a card': self.search,
            "one building's question": lambda: self.ask(f"{AVERAGE} WHERE site = '{SITE}'"),
            **{name: lambda sql=sql: self.ask(sql) for name, sql in FLEET.items()},
        }
        times, whole_rounds = {}, 3 if self.fleet.sites <= 100 else 1  # The large fleet only shows the memory.
        try:
            self.console.start(60)
            for name, way in ways.items():
                times[name], answer = timed(way, whole_rounds if name in FLEET else rounds)
                peer_ms, expected = self.fleet.in_postgres(name, whole_rounds if name in FLEET else rounds)
                assert answer and answer == expected, f'{name}: {answer[:3]}, but PostgreSQL has {expected[:3]}'
                note = (
                    f'{self.fleet.sites * EVENTS * 1000 / times[name]:,.0f} events/s in {self.peak_mb:.0f} MB'
                    if name in FLEET
                    else f'goal: {min(1000, max(200, 2 * peer_ms)):.0f} ms'
                )
                print(f'  {name:24}{times[name]:8,.0f} ms; PostgreSQL{peer_ms:7,.0f} ms; {note}', flush=True)
        finally:
            self.console.stop()
        return times

    def measure_with_lake(self) -> None:
        log = self.fleet.log
        start_lake(log, ['events'])
        harness.until(lambda: lake_total(log, 'events', 'records') == self.fleet.sites * EVENTS, 'the lake has all rows', 600)
        print('With a lake:')
        for name, sql in FLEET.items():
            (ms, answer), (peer_ms, expected) = timed(partial(self.ask, sql), 3), self.fleet.in_postgres(name, 3)
            assert answer == expected, f'{name}: {answer[:3]}, but PostgreSQL has {expected[:3]}'
            print(f'  {name:24}{ms:8,.0f} ms; PostgreSQL{peer_ms:7,.0f} ms; {against_goal(ms, 2 * peer_ms, "ms")}', flush=True)


def measure(args: argparse.Namespace, sites: int, before: Path | None, with_delays: bool) -> dict[str, float]:
    settings = {'maintenance_work_mem': '1GB', 'shared_buffers': '512MB'}
    with Installation(args.bin, base=free_base_port()) as log, Postgres(settings) as postgres:
        fleet = Fleet(args, sites, log, postgres)
        fleet.load()
        print(
            f'{sites:,} sites: {fleet.megabytes("*.log"):,.0f} MB of segments, and {fleet.megabytes("*.sites"):.1f} MB '
            'for the index of sites',
            flush=True,
        )
        times = Readers(fleet, args.bin).measure(args.rounds)
        if before:
            print(f'The same with the readers of {before}:')
            earlier = Readers(fleet, before.absolute()).measure(1)
            for name in FLEET:
                print(f'  {name}: now {earlier[name] / times[name]:.1f} times as fast; goal: 3')
        if with_delays:
            measure_delays(log, AVERAGE)
            Readers(fleet, args.bin).measure_with_lake()
        return times


def measure_fleets(args: argparse.Namespace) -> None:
    sites = 10 if args.quick else 100
    few, many = measure(args, sites, args.before, not args.quick), measure(args, 10 * sites, None, args.quick)
    print('Among ten times the sites (goal: at most 2):')
    for name in few:
        if name not in FLEET:
            print(f'  {name:24}{many[name] / few[name]:8.1f} times as long')


def main() -> None:
    parser = harness.parser(__doc__, './run bench reads', builds=True)
    parser.add_argument('--quick', action='store_true', help='a tenth of the sites and days')
    parser.add_argument('--before', type=Path, metavar='DIR', help='programs to compare with')
    parser.add_argument('--batch', type=int, default=10, choices=(1, 2, 5, 10, 100), help='events in a batch; default: 10')
    parser.add_argument('--rounds', type=int, default=7)
    parser.add_argument('--only', choices=('fleet', 'years', 'sites', 'lookup'), help='one of the four parts')
    parser.add_argument('--days', type=int, help='in the lake, at least 2; default: 365')
    parser.add_argument('--keep', type=Path, metavar='DIR', help='keeps the filled lake there for later runs')
    args = parser.parse_args()
    args.bin = Path(programs(args.bin, 'edgelog-reads-fleet', 'edgelog-reads-years'))
    args.days = args.days or (36 if args.quick else 365)
    if args.only in (None, 'fleet'):
        measure_fleets(args)
    if args.only in (None, 'years'):
        measure_years(args)
    if args.only in (None, 'sites'):
        measure_sites(args)
    if args.only in (None, 'lookup'):
        measure_lookup(args)


if __name__ == '__main__':
    main()
