"""Every tool counts the same events for each site, device and local day, whatever their clocks say."""

import contextlib
import csv
import io
import random
import sqlite3
from collections import Counter
from datetime import datetime
from zoneinfo import ZoneInfo

import pytest
from procs import write_text

from tests.support import harness, lake_readers
from tests.support.world import BASE, until, world

pytestmark = [pytest.mark.needs('lake_readers'), pytest.mark.usefixtures('opened_world')]

ZONE = 'Europe/Amsterdam'
MINUTE, DAY = 60_000, 86_400_000
CHANGES = (1711846800000, 1729990800000)  # of Amsterdam's clocks, in March and October 2024
MIDNIGHTS = (1711839600000, 1711922400000, 1729980000000, 1730070000000)  # around the days of 23 and 25 hours
KEYS = {'ams/hall': ('ams', 'hall'), 'ams/hall/2': ('ams', 'hall/2'), 'rtm/hall': ('rtm', 'hall'), 'lone': (None, 'lone')}
COUNT = 'SELECT site, device, date(event_time) AS day, count(*) AS n FROM visits GROUP BY 1, 2, 3'


def day_of(time):
    """Takes milliseconds, a time in ISO 8601, or a datetime."""
    if isinstance(time, str):
        time = datetime.fromisoformat(time)
    ms = time if isinstance(time, int) else time.timestamp() * 1000
    return datetime.fromtimestamp(ms / 1000, ZoneInfo(ZONE)).date().isoformat()


def visit(chance):
    """Returns a record, and the time that it must get."""
    happened = chance.choice(CHANGES + MIDNIGHTS) + chance.choice([-1, 0, chance.randrange(-DAY, DAY)])
    arrived = happened + chance.choice([0, -4 * MINUTE, chance.randrange(3 * DAY)])
    clock, given = chance.choice(
        [('ok', happened)] * 4
        + [('ok', 'soon'), ('ok', 10**17), ('ok', None), ('local', happened), ('unset', 5), ('ahead', arrived + 9 * DAY)]
        + [(None, happened), (None, None)]
    )
    restamped = chance.random() < 0.2
    headers = {'edgelog.clock': clock, 'edgelog.time': given, 'edgelog.taken': arrived if restamped else None}
    record = {
        'key': chance.choice(list(KEYS)),
        'value': '{"people":1}',
        'timestamp': arrived + (2 * DAY if restamped else 0),
        'headers': {name: str(value) for name, value in headers.items() if value is not None},
    }
    return record, happened if (clock, given) == ('ok', happened) else arrived


class OneEvent(harness.TestCase):
    def test_all_tools_agree(self):
        lake_readers.require()
        chance = random.Random(self.args.seed or 1)
        visits = [visit(chance) for _ in range(600)]
        self.wanted = Counter((*KEYS[record['key']], day_of(time)) for record, time in visits)
        world.topic('visits', [record for record, _ in visits], partitions=3)
        self.start_workers()
        world.start_console()
        for tool in (self.question, self.windows, self.sheet, self.charts):
            with self.subTest(tool.__name__):
                self.assertEqual(tool(), self.wanted)
        for tool in (self.query_file, self.sink, self.lake):
            with self.subTest(tool.__name__):
                until(lambda tool=tool: tool().total() >= len(visits), f'all events in {tool.__name__}')
                self.assertEqual(tool(), self.wanted)

    def start_workers(self):
        query = self.folder / 'daily.toml'
        world.run('query', COUNT, '--zone', ZONE, '--window', '1d', '--save', query)
        world.topic('daily')  # Its results are older than the default retention.
        world.start('streams', world.bin / 'edgelog-streams', '--brokers', world.log.brokers, '--queries', query,
                    '--data', self.folder / 'streams', '--admin', f'127.0.0.1:{BASE + 811}')  # fmt: skip
        config = write_text(
            self.folder / 'connect.toml',
            f'brokers = ["{world.log.brokers}"]\nadmin = "127.0.0.1:{BASE + 810}"\n'
            f'[sink.archive]\ntopics = ["visits"]\ndatabase = "sqlite:{self.folder}/archive.db"\n'
            f'[lake.all]\ntopics = ["visits"]\nurl = "{self.folder}/lake"\ncommit_every = "100ms"\n',
        )
        self.addCleanup(world.start('connect', world.bin / 'edgelog-connect', '--config', config).stop)

    def question(self):
        return Counter({(row['site'], row['device'], row['day']): row['n'] for row in world.rows('query', COUNT, '--zone', ZONE)})

    def windows(self, sql='SELECT site, device, count(*) AS n FROM visits GROUP BY 1, 2'):
        rows = world.rows('query', sql, '--zone', ZONE, '--window', '1d')
        return Counter({(row['site'], row['device'], day_of(row['window_start_ms'])): row['n'] for row in rows})

    def query_file(self):
        if not world.rows('consume', 'daily', '--max', 1):
            return Counter()
        return self.windows('SELECT site, device, sum(n) AS n FROM daily WHERE day = date(event_time) GROUP BY 1, 2')

    def sheet(self):
        rows = csv.DictReader(io.StringIO(world.run('consume', 'visits', '--csv').stdout[1:]))
        return Counter((row['site'] or None, row['device'], day_of(row['event_time'])) for row in rows)

    def charts(self):
        counts = Counter()
        for key, place in KEYS.items():
            cursor = ''
            while cursor is not None:
                step = world.api('topics/visits/series', key=key, field='people', step_ms=60 * MINUTE, cursor=cursor)
                for point in step['points']:
                    counts[(*place, day_of(point['at_ms']))] += point['count']
                cursor = step['next'] or None
        return counts

    def sink(self):
        with contextlib.closing(sqlite3.connect(self.folder / 'archive.db', timeout=60)) as database:
            if not database.execute("SELECT 1 FROM sqlite_schema WHERE name = 'visits'").fetchall():
                return Counter()
            rows = database.execute('SELECT site, device, event_time FROM visits').fetchall()
        return Counter((site, device, day_of(time)) for site, device, time in rows)

    def lake(self):
        table = self.folder / 'lake/topics/visits'
        if not (table / 'metadata/version-hint.text').exists():
            return Counter()
        rows = lake_readers.pyiceberg_rows(lake_readers.Folder(table))
        return Counter((row['site'], row['device'], day_of(row['event_time'])) for row in rows)
