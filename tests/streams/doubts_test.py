"""What a query cannot get right is said, also by the queries behind it, and what is only doubtful stops nothing."""

import pytest

from tests.streams import live
from tests.streams.buildings import DAY, HOUR
from tests.streams.edits_test import says
from tests.streams.sites_test import AGENT, COUNT, TODAY
from tests.streams.stage import eventually, now
from tests.support import harness

TICKS = 'SELECT count(*) AS n FROM kept', 'from.kept = {}', 'window = "1s"', 'wait = "0"', 'empty = true'


class TwoServices(live.TestCase):
    def setUp(self):
        super().setUp()
        log = self.open_log()
        self.near, self.far = self.open_stage(log), self.open_stage(log, 'far')
        self.near.topic('t', 2)

    def send(self, key, *days_ago):
        for days in days_ago:
            self.near.send('t', {}, TODAY - days * DAY, key=key, headers=AGENT)
        self.near.flush()


class Doubts(TwoServices):
    def expect(self, query, wanted):
        """Each doubt is a site, the age of its start in days, and its hours."""
        letters = self.near.results('edgelog.dead-letters')
        eventually(
            lambda: [
                (v['key'], (TODAY - v['from_ms']) / DAY, (v['to_ms'] - v['from_ms']) / HOUR)
                for name, v in letters.all()
                if name == query
            ],
            wanted,
        )

    def test_doubt_passes_a_filter_and_another_service_once(self):
        self.send('away/a', 15, 15)
        self.send('gone/a', 12, 12)
        self.send('other/a', 1)
        self.near.query('hours', *COUNT)
        self.far.query('kept', 'SELECT key, n FROM hours', 'from.hours.n = "integer"')
        daily = 'from.kept.n = "integer"', 'window = "1d"'
        self.far.query('sites', 'SELECT site AS key, sum(n) AS n FROM kept GROUP BY site', *daily)
        self.far.query('total', 'SELECT sum(n) AS n FROM kept', *daily)
        _, second, hours = self.near.start(), self.far.start(), self.near.results('hours')
        eventually(lambda: hours.values('n'), [1, 2, 2])
        self.near.delete_records('t', 4)
        self.send('away/a', 15, 14)
        self.expect('sites', [('away', 15, 24)])
        self.expect('total', [(None, 15, 24)])
        self.assertEqual(second.stop(), 0)
        self.send('gone/a', 12)
        self.expect('hours', [('away', 15, 1), ('gone', 12, 1)])
        second.start()
        self.expect('sites', [('away', 15, 24), ('gone', 12, 24)])

    def test_records_that_expired_unread_put_the_readers_in_doubt(self):
        self.near.query('kept', 'SELECT key FROM t', 'from.t = {}')
        self.near.query('ticks', *TICKS)
        instance = self.near.start().await_ready()
        self.assertEqual(instance.stop(), 0)
        lost = now()
        for _ in range(2):
            self.near.send('t', {}, lost)
        self.near.flush()
        self.near.delete_records('t', 1)
        instance.start()
        letters = self.near.results('edgelog.dead-letters')
        eventually(lambda: [v['from_ms'] <= lost < v['to_ms'] for name, v in letters.all() if name == 'ticks'], [True])


class Warnings(TwoServices):
    def warns(self, instance, name, words):
        harness.until(lambda: words in instance.json(f'/queries/{name}').get('reason', ''), words, 240, pause=0.2)
        self.assertEqual(instance.json(f'/queries/{name}')['state'], 'running')

    def test_a_query_with_a_likely_mistake_is_ready_and_status_names_the_mistake(self):
        self.near.query('share', 'SELECT count(*) / 2 AS n FROM t', *COUNT[1:], 'strict = false')
        self.near.send('t', {}, TODAY - DAY)
        instance = self.near.start()
        self.warns(instance, 'share', 'dropped its fraction')
        instance.await_ready()
        self.assertIn('edgelog_streams_warning{query="share"} 1', instance.get('/metrics')[1])
        status = self.call('edgelog', 'status', '--brokers', self.near.brokers, '--workers', instance.url[7:]).stdout
        self.assertNotIn('not running', status)
        self.assertRegex(status, '(?s)running with a warning.*fraction')

    def test_a_cast_or_a_division_that_changes_a_value_is_named(self):
        fields = 'from.t = { x = "number", wh = "integer" }'
        traps = {
            'cut': ('CAST(x AS INTEGER)', 2, 'cut off a fraction'),
            'truth': ('CAST(wh AS BOOLEAN) + 0', 1500, 'neither 0 nor 1'),
            'kwh': ('wh / 1000', 1, 'dropped its fraction'),
        }
        for name, (expression, _, _) in traps.items():
            self.near.query(name, f'SELECT {expression} AS n FROM t', fields, 'strict = false' * (name == 'kwh'))
        remedies = 'CAST(floor(x) AS INTEGER) + floor(1.0 * wh / 1000) + CAST(wh / 1000 AS INT)'
        self.near.query('meant', f'SELECT {remedies} AS n FROM t', fields)
        self.near.send('t', {'x': 2.7, 'wh': 1500})
        instance = self.near.start()
        for name, (_, value, words) in {**traps, 'meant': ('', 4, '')}.items():
            found = self.near.results(name)
            eventually(lambda found=found: found.values('n'), [value])
            self.warns(instance, name, words)
        self.assertFalse(instance.json('/queries/meant').get('reason'))

    def test_windows_that_cut_through_those_of_another_service_are_named(self):
        self.near.query('kept', *COUNT[:2], 'window = "1d"', 'zone = "Asia/Kolkata"')
        self.far.query('days', *TICKS[:2], 'window = "1d"', 'zone = "UTC"')
        self.send('ams/a', 3)
        self.near.start()
        self.warns(self.far.start(), 'days', 'the same `zone`')


class Removals(TwoServices):
    def test_a_removed_filter_holds_no_reader_and_continues_if_it_returns(self):
        lines = 'kept', 'SELECT key, 1 AS n FROM t', 'from.t = {}', 'split = true'
        self.near.query(*lines)
        self.far.query('ticks', *TICKS)
        self.near.send('t', {})
        first, kept = self.near.start().await_ready(), self.near.results('kept')
        eventually(lambda: kept.values('n'), [1])
        self.assertEqual(first.stop(), 0)
        stopped = now()
        (self.near.dir / 'kept.toml').write_text('a mistake')
        first.start()
        second = self.far.start().await_ready()
        self.assertLessEqual(second.json('/queries/ticks')['event_time_ms'] or 0, stopped)
        eventually(lambda: first.json('/queries/kept').get('state'), 'stopped')
        (self.near.dir / 'kept.toml').unlink()
        first.reload()
        eventually(lambda: (second.json('/queries/ticks')['event_time_ms'] or 0) > stopped)
        self.near.send('t', {}, key='b')
        self.near.flush()
        self.near.query(*lines)
        first.reload()
        eventually(lambda: sorted(key for key, _ in kept.all()), ['a', 'b'])

    @pytest.mark.full
    def test_a_reader_names_the_query_that_has_stopped_and_not_the_one_between(self):
        self.near.query('first', 'SELECT key FROM t', 'from.t = {}')
        self.assertEqual(self.near.start().await_ready().stop(), 0)
        self.far.query('kept', 'SELECT key FROM first', 'from.first = {}')
        self.far.query('ticks', *TICKS)
        says(self.far.start(), 'ticks', 'the query first, which feeds topic kept.*delete edgelog-streams.first')
