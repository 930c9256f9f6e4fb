"""What reaches the end of a chain of queries: tables, /results and alarms."""

import contextlib
import sqlite3

from tests.streams import live
from tests.streams.sql_test import HOUR
from tests.streams.stage import eventually, now
from tests.support import harness


class Ends(live.TestCase):
    def setUp(self):
        super().setUp()
        self.stage = self.open_stage(self.open_log())
        self.stage.topic('doors')
        self.hour = (now() // HOUR - 5) * HOUR

    def badge(self, *doors):
        for door in doors:
            event = {'person': 'p1', 'event': 'badge', 'result': 'granted', 'direction': 'in'}
            self.stage.send('doors', event, self.hour, key=f'ams/{door}')
        self.stage.flush()

    def rows(self, table):
        with contextlib.suppress(sqlite3.Error), contextlib.closing(sqlite3.connect(self.folder / 'r.db')) as database:
            return database.execute(f'SELECT site, n FROM {table} ORDER BY n').fetchall()

    def test_tables_and_kept_results_apply_what_a_filter_corrects(self):
        self.stage.query('hours', 'SELECT key, count(*) AS n FROM doors GROUP BY key', 'from.doors = {}', 'window = "1h"')
        self.stage.query('few', "SELECT 'ams/all' AS key, n FROM hours WHERE n < 4", 'from.hours.n = "integer"', 'keep = "1d"')
        self.badge(*'abcc')
        instance = self.stage.start().await_ready()
        config = self.folder / 'connect.toml'
        sink = f'topics = ["few"]\ndatabase = "sqlite:{self.folder}/r.db"'
        config.write_text(f'[sink.few]\n{sink}\ntable = "few"\n[sink.newest]\n{sink}\ntable = "newest"\nrows = "latest"\n')
        flags = '--config', config, '--brokers', self.stage.brokers, '--admin', f'127.0.0.1:{harness.free_port()}'
        self.start('connect', self.bin / 'edgelog-connect', *flags)
        for late, wanted in (('', [1, 1, 2]), ('aacc', [1, 3])):
            self.badge(*late)
            eventually(lambda: sorted(row['n'] for row in instance.json('/results/few').get('results', [])), wanted)
            eventually(lambda: self.rows('few'), [('ams', n) for n in wanted])
        eventually(lambda: self.rows('newest'), [('ams', 3)])

    def test_an_alarm_is_personal_if_a_query_before_it_is(self):
        for name, field in (('one', 'person'), ('two', 'direction')):
            self.stage.query(name, f'SELECT key, {field} AS x FROM doors', f'from.doors.{field} = "text"')
            self.stage.query(f'{name}2', f'SELECT x FROM {name}', f'from.{name}.x = "text"', 'alarm = "A"', 'start = "earliest"')
        self.badge('a')
        self.stage.start()
        for topic, mark in (('one2', b'1'), ('two2', None)):
            message = self.stage.results(topic).consumer.poll(240)
            self.assertEqual(dict(message.headers()).get('edgelog.personal'), mark)

    def test_occupancy_says_how_many_badges_belong_to_earlier_hours(self):
        text = (harness.ROOT / 'examples/queries/occupancy.toml').read_text()
        (self.stage.dir / 'occupancy.toml').write_text(text.replace('window = "1h"', 'window = "1s"\nwait = "0"'))
        self.badge('a')
        self.stage.start()
        found = self.stage.results('occupancy')
        eventually(lambda: found.values('from_earlier_hours'), [0])
        self.badge('b')
        eventually(lambda: (found.values('inside'), found.values('from_earlier_hours')), ([1, 2], [0, 1]))
        letters = self.stage.results('edgelog.dead-letters')
        eventually(lambda: letters.values('from_ms'), [self.hour])
        self.assertEqual(letters.values('to_ms'), [found.values('window_start_ms')[-1] + 1000])
