"""An ad hoc query or an export is right, or it is refused: no rows, the cause, the way to go on, and exit code 1."""

import json
import os
import subprocess

from tests.streams import live
from tests.streams.buildings import DAY, HOUR
from tests.streams.stage import now

COUNT = 'SELECT count(*) FROM doors'


class Answers(live.TestCase):
    def setUp(self):
        super().setUp()
        self.stage = self.open_stage(self.open_log())
        self.stage.topic('doors')

    def edgelog(self, *words, code=0, zone='UTC'):
        self.stage.flush()
        done = subprocess.run(
            [self.bin / 'edgelog', *words, '--brokers', self.stage.brokers],
            env={**os.environ, 'TZ': zone},
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )
        self.assertEqual(done.returncode, code, done.stderr)
        self.stderr = done.stderr
        return done.stdout

    def rows(self, sql, *flags, **options):
        return [tuple(json.loads(line).values()) for line in self.edgelog('query', sql, '--json', *flags, **options).splitlines()]

    def refusal(self, *words):
        self.assertEqual(self.edgelog(*words, code=1), '')
        return self.stderr

    def test_a_named_period_that_has_expired_is_refused_also_after_the_retention_was_raised(self):
        self.edgelog('topic', 'set', 'doors', '--retention', '7d', '--yes')
        self.stage.send('doors', {}, now() - HOUR, key='ams/front')
        self.assertEqual(self.rows(COUNT, '--from', '30d'), [(1,)])  # A young topic lacks nothing.
        self.stage.topic('old', **{'retention.ms': str(7 * DAY)})
        self.stage.send('old', {}, now() - 9 * DAY, key='ams/front')
        self.stage.flush()
        self.stage.delete_records('old', 1)
        count = 'SELECT count(*) FROM old'
        for flags in ((), ('--from', '7d'), ('--from', '1h')):  # Neither does a quiet one.
            self.assertEqual(self.rows(count, *flags), [(0,)])
        for retention in ('7d', '90d'):
            self.edgelog('topic', 'set', 'old', '--retention', retention, '--yes')
            for words in (
                ('query', count, '--from', '30d'),
                ('query', count, '--to', '8d'),
                ('query', count + " WHERE event_time > datetime('now', '-30 days')"),
                ('consume', 'old', '--from', '30d', '--csv'),
            ):
                self.assertRegex(self.refusal(*words), 'events of old from before .* are missing: .*retention.*--partial')
        self.assertEqual(self.rows(count, '--from', '6d'), [(0,)])
        self.assertEqual(self.rows(count, '--from', '30d', '--partial'), [(0,)])
        self.assertIn('are missing', self.stderr)

    def test_built_in_columns_win_over_a_devices_fields(self):
        for key, value in [
            ('ams/hall', {'n': 1}),
            ('ams/hall', {'n': 2}),
            ('ams/cellar', {'n': 4, 'device': 'TH-77', 'event_time': '2001-02-03', 'site': 'Rotterdam'}),
        ]:
            self.stage.send('doors', value, now() - HOUR, key=key)
        total = 'SELECT sum(n) FROM doors WHERE '
        for condition, expected in [
            ("device = 'hall'", 3),
            ("device = 'cellar'", 4),
            ("device_text = 'TH-77'", 4),
            ("event_time >= datetime('now', '-1 day')", 7),
            ("event_time_text = '2001-02-03'", 4),
        ]:
            self.assertEqual(self.rows(total + condition), [(expected,)], condition)
        shown = json.loads(self.edgelog('query', 'SELECT * FROM doors WHERE n = 4', '--json'))
        self.assertEqual(list(shown), ['key', 'time_ms', 'n', 'device_text', 'event_time_text', 'site_text'])
        self.edgelog('query', 'SELECT device_text FROM doors', '--save', self.folder / 'own.toml', code=2)
        self.assertIn('no column device_text', self.stderr)

        self.stage.send('doors', {'n': 8, 'device': 'hall'}, now() - HOUR, key=None)
        self.assertEqual(self.rows(total + "device = 'hall'"), [(11,)])
        self.stage.topic('assets')
        self.stage.send('assets', {'device': 'pump'}, key='17', headers=[('edgelog.source', 'assets')])
        self.assertEqual(self.rows('SELECT device FROM assets'), [('pump',)])

    def test_a_dropped_fraction_is_refused_even_in_the_last_of_many_rows(self):
        for n in range(3_000):
            self.stage.send('doors', {'x': n, 'padding': 'x' * 50}, key='ams/front')
        for sql in ('SELECT sum(x > 21) / count(*) FROM doors', 'SELECT padding, (2 + (x = 2999)) / 2 FROM doors'):
            self.assertRegex(self.refusal('query', sql), r'dropped its fraction.*1\.0 \* a / b')
        kept = 'count(*) / 3, count(*) / 7.5, floor(count(*) / 7), CAST(count(*) / 7 AS INTEGER), count(*) / 7 * 7'
        self.assertEqual(self.rows(f'SELECT {kept} FROM doors'), [(1_000, 400, 428, 428, 2_996)])

    def test_a_field_that_the_period_lacks_is_null_and_one_that_the_topic_never_had_is_an_error(self):
        self.stage.send('doors', {'water_leak': True}, now() - DAY, key='ams/cellar')
        for _ in range(1_100):
            self.stage.send('doors', {'open': True}, now() - HOUR, key='ams/front')
        self.assertEqual(self.rows(COUNT + ' WHERE water_leak = 1', '--from', '2h', '--to', '1m'), [(0,)])
        self.rows(COUNT + ' WHERE water_leek = 1', '--from', '2h', code=2)
        self.assertIn('no such column: water_leek', self.stderr)

    def test_a_key_names_itself_and_the_keys_below_it(self):
        keys = ['ams/flat-2', 'ams/flat-2/door', 'ams/flat-20', 'amsterdam/front']
        for key in keys:
            self.stage.send('doors', {}, key=key)
        for given, count in [('ams/flat-2', 2), ('ams/flat-2*', 3), ('ams', 3), ('ams/', 3), ('ams*', 4), ('*', 4), ('am', 0)]:
            printed = self.edgelog('consume', 'doors', '--key', given, '--json').splitlines()
            self.assertEqual([json.loads(line)['key'] for line in printed], keys[:count], given)
        self.assertEqual(self.edgelog('consume', 'doors', '--key', '', code=2), '')

    def test_the_flags_and_the_sql_have_one_zone(self):
        def label(site, zone):
            self.stage.send('edgelog.sites', {'v': 1, 'labels': {'zone': zone}}, key=f'labels/{site}')

        def assert_zone(told, first_hour, *flags, **options):
            period = '--from', '2025-11-01', '--to', '2025-11-02'
            by_day = 'SELECT date(event_time), count(*), min(hour) FROM doors GROUP BY 1'
            self.assertEqual(self.rows(by_day, *period, *flags, **options), [('2025-11-01', 24, first_hour)])
            self.assertIn(f'times are in {told}', self.stderr)

        for hour in range(-12, 36):
            happened = [('edgelog.time', str(1_761_955_200_000 + hour * HOUR)), ('edgelog.clock', 'ok')]
            self.stage.send('doors', {'hour': hour}, key='ams/front', headers=happened)
        assert_zone("Asia/Tokyo, this machine's zone", -9, zone='Asia/Tokyo')
        assert_zone("Etc/GMT-1, this machine's zone", -1, zone='CET-1')
        self.stage.topic('edgelog.sites', **{'cleanup.policy': 'compact'})
        label('nyc', 'America/New_York')
        label('depot', 'north')
        assert_zone("America/New_York, the sites' zone", 4, zone='Asia/Tokyo')
        assert_zone('Europe/Amsterdam', -1, '--zone', 'Europe/Amsterdam')
        label('ams', 'Europe/Amsterdam')
        assert_zone("UTC, this machine's zone, since those of the sites differ", 0)
        self.edgelog('query', COUNT, '--window', '1d', '--save', self.folder / 'daily.toml')
        self.assertIn('zone = "UTC"', (self.folder / 'daily.toml').read_text())

    def test_nested_date_functions_have_a_limit(self):
        def nested(levels):
            return 'SELECT ' + 'date(' * levels + 'day' + ", '+1 day')" * levels + ' FROM doors'

        self.stage.send('doors', {'day': '2026-01-01'})
        self.assertEqual(self.rows(nested(6)), [('2026-01-07',)])
        self.rows(nested(24), code=2)
        self.assertIn('exceeds 1 MiB', self.stderr)
