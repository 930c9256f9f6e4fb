"""A new query file is right without options, and a query that has run keeps what it had."""

import contextlib
import json
import sqlite3

from tests.streams import live
from tests.streams.buildings import DAY, HOUR
from tests.streams.edits_test import says
from tests.streams.stage import eventually, now
from tests.support import harness

TODAY = now() // DAY * DAY
COUNT = 'SELECT key, count(*) AS n FROM t GROUP BY key', 'from.t = {}'


class Defaults(live.TestCase):
    def setUp(self):
        super().setUp()
        self.stage = self.open_stage(self.open_log())
        self.stage.topic('t')

    def send_stored(self, happened, arrived):
        self.stage.send('t', {}, arrived, headers=[('edgelog.time', str(happened)), ('edgelog.clock', 'ok')])
        self.stage.flush()

    def expect(self, name, wanted):
        found = self.stage.results(name)
        eventually(lambda: {at: row['n'] for (_, at), row in found.final().items()}, wanted)

    def label(self, site, zone):
        self.stage.send('edgelog.sites', {'v': 1, 'labels': {'zone': zone}}, key=f'labels/{site}')
        self.stage.flush()

    def test_a_new_query_counts_by_event_time_unless_it_is_an_alarm_on_windows(self):
        self.send_stored(TODAY - 3 * DAY, TODAY - DAY)
        self.stage.query('plain', *COUNT, 'window = "1h"')
        self.stage.query('alarm', *COUNT, 'window = "1h"', 'alarm = "Seen"', 'start = "earliest"')
        self.stage.query('trap', 'SELECT key FROM t ANTI JOIN t b USING (key)', COUNT[1], 'window = "1h"')
        instance = self.stage.start()
        self.expect('plain', {TODAY - 3 * DAY: 1})
        self.expect('alarm', {TODAY - DAY: 1})
        says(instance, 'trap', 'NOT EXISTS')

    def test_a_query_that_has_run_keeps_its_rules_also_without_offsets(self):
        lines = 'SELECT key, count(*) AS n FROM t ANTI JOIN (SELECT 1) GROUP BY key', COUNT[1], 'window = "1h"'
        self.send_stored(TODAY - 3 * DAY, TODAY - DAY)
        for name in ('of-0-9', 'expired'):
            self.stage.query(name, *lines, 'time = "record"', 'strict = false')
        instance = self.stage.start()
        for name in ('of-0-9', 'expired'):
            self.expect(name, {TODAY - DAY: 1})
            self.stage.query(name, *lines)
        self.assertEqual(instance.stop(), 0)
        self.stage.drop_from_checkpoints('of-0-9', 't', 'rules')
        self.stage.delete_group('edgelog-streams.expired')
        self.send_stored(TODAY - 3 * DAY, TODAY - DAY)
        instance.start()
        for name in ('of-0-9', 'expired'):
            self.expect(name, {TODAY - DAY: 2})
            advice = 'add time = "record" and strict = false'
            eventually(lambda name=name, advice=advice: advice in instance.json(f'/queries/{name}')['reason'])
        instance.await_ready()

    def test_days_take_the_zone_of_the_sites_and_keep_it(self):
        self.stage.topic('edgelog.sites', **{'cleanup.policy': 'compact'})
        self.label('delhi', 'Asia/Kolkata')
        midnight = TODAY - 3 * DAY - 11 * HOUR // 2
        self.stage.send('t', {}, midnight + HOUR)
        self.stage.query('days', *COUNT, 'window = "1d"')
        instance = self.stage.start()
        self.expect('days', {midnight: 1})
        self.assertEqual(instance.stop(), 0)
        self.label('lima', 'America/Lima')
        self.stage.query('new', 'SELECT count(*) AS n FROM t', COUNT[1], 'window = "1mo"')
        self.stage.query('hours', *COUNT, 'window = "1h"')
        self.stage.query('weeks', 'SELECT sum(n) AS n FROM days', 'from.days.n = "integer"', 'window = "1w"')
        self.stage.send('t', {}, midnight + 2 * HOUR)
        self.stage.flush()
        instance.start()
        self.expect('days', {midnight: 2})
        says(instance, 'new', r'several \(America/Lima, Asia/Kolkata\).*zone = ')
        eventually(
            lambda: [instance.json(f'/queries/{name}').get(part) for name in ('hours', 'weeks') for part in ('state', 'window')],
            ['running', '1h', 'running', '1w in Asia/Kolkata'],
        )

    def test_hours_in_a_select_take_the_zone_of_the_sites_and_keep_it(self):
        def hours(name):
            found = self.stage.results(name)
            return lambda: [row['hour'] for _, row in found.all()]

        lines = "SELECT strftime('%H:%M', event_time) AS hour FROM t", COUNT[1]
        self.stage.topic('edgelog.sites', **{'cleanup.policy': 'compact'})
        self.stage.send('t', {}, TODAY - DAY)
        self.stage.query('old', *lines)
        self.stage.query('edited', "SELECT '' AS hour FROM t", COUNT[1])
        instance, old, edited = self.stage.start(), hours('old'), hours('edited')
        eventually(lambda: old() + edited(), ['00:00', ''])
        self.assertEqual(instance.stop(), 0)
        self.stage.drop_from_checkpoints('old', 't', 'zone')
        self.label('delhi', 'Asia/Kolkata')
        for name in ('new', 'edited'):
            self.stage.query(name, *lines)
        self.stage.query('short', *lines, 'window = "1h"')
        instance.start()
        new, short = hours('new'), self.stage.results('short')
        eventually(new, ['05:30'])
        eventually(short.final, {('', TODAY - DAY): {'hour': '05:30'}})
        instance.await_ready()
        self.assertEqual(instance.stop(), 0)
        self.label('lima', 'America/Lima')
        self.stage.query('later', *lines, 'window = "1h"')
        self.stage.send('t', {}, TODAY - DAY)
        self.stage.flush()
        instance.start()
        eventually(lambda: old() + edited() + new(), ['00:00', '00:00', '', '05:30', '05:30', '05:30'])
        says(instance, 'later', r'times of day need a time zone.*zone = ')

    def test_a_division_of_whole_numbers_keeps_a_new_query_from_starting_and_stops_none(self):
        lines = 'SELECT key, count(*) / 2 AS n, 1 / sum(0) AS m FROM t GROUP BY key', COUNT[1], 'window = "1h"'
        self.stage.query('shares', *COUNT, 'window = "1h"')
        self.stage.send('t', {}, TODAY - 2 * DAY)
        instance = self.stage.start()
        self.expect('shares', {TODAY - 2 * DAY: 1})
        self.assertEqual(instance.stop(), 0)
        for name in ('shares', 'new'):
            self.stage.query(name, *lines)
        for _ in range(3):
            self.stage.send('t', {}, TODAY - DAY)
        self.stage.flush()
        instance.start()
        self.expect('shares', {TODAY - 2 * DAY: 1, TODAY - DAY: 1})
        says(instance, 'new', r'count\(\*\) / 2 divides whole numbers.*1\.0 \* count')

    def test_a_join_waits_for_the_first_copy_of_its_source_but_not_for_an_empty_table(self):
        database = self.enterContext(contextlib.closing(sqlite3.connect(self.folder / 'cards.db', isolation_level=None)))
        database.executescript('CREATE TABLE nobody (card TEXT PRIMARY KEY, tenant TEXT)')
        sources = ''.join(
            f'[source.{name}]\ntable = "{name}"\ndatabase = "sqlite:{self.folder}/cards.db"\n' for name in ('people', 'nobody')
        )
        (self.folder / 'connect.toml').write_text(
            f'brokers = {json.dumps(self.stage.brokers.split(","))}\nadmin = "127.0.0.1:{harness.free_port()}"\n{sources}'
        )
        self.start('connect', self.bin / 'edgelog-connect', '--config', self.folder / 'connect.toml')
        for name in ('people', 'nobody'):
            table = f'tables.p = {{ topic = "{name}", fields.tenant = "text" }}'
            self.stage.query(f'with-{name}', 'SELECT tenant FROM t LEFT JOIN p USING (key)', COUNT[1], table)
        self.stage.send('t', {})
        instance = self.stage.start()
        says(instance, 'with-people', 'until the source people has copied its whole table')
        database.executescript(
            "BEGIN; CREATE TABLE people (card TEXT PRIMARY KEY, tenant TEXT); INSERT INTO people VALUES ('a', 'Alder'); COMMIT"
        )
        for name, wanted in (('with-nobody', None), ('with-people', 'Alder')):
            found = self.stage.results(name)
            eventually(lambda found=found: [row['tenant'] for _, row in found.all()], [wanted])

    def test_only_a_new_query_waits_for_a_table_whose_topic_never_had_a_record(self):
        self.stage.topic('people', **{'cleanup.policy': 'compact'})
        table = 'tables.p = { topic = "people", fields.tenant = "text" }'
        self.stage.query('joined', 'SELECT tenant FROM t LEFT JOIN p USING (key)', COUNT[1], table)
        self.stage.send('t', {})
        instance = self.stage.start()
        says(instance, 'joined', 'until topic people has its first record')
        self.stage.send('people', {'tenant': 'Alder'})
        self.stage.flush()
        found = self.stage.results('joined')
        eventually(lambda: [row['tenant'] for _, row in found.all()], ['Alder'])
        self.assertEqual(instance.stop(), 0)
        self.stage.topic('nobody', **{'cleanup.policy': 'compact'})
        self.stage.query('joined', 'SELECT tenant FROM t LEFT JOIN p USING (key)', COUNT[1], table.replace('people', 'nobody'))
        self.stage.send('t', {})
        self.stage.flush()
        instance.start()
        eventually(lambda: [row['tenant'] for _, row in found.all()], ['Alder', None])
