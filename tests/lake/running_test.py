"""Running queries with windows have the years that a lake keeps."""

import json
import time
from datetime import UTC, datetime

import pytest
from procs import write_text

from tests.lake.running import DAY_MS, Queries, Sink, timed
from tests.lake.union import Lake, World
from tests.support import harness
from tests.support.harness import until

SUMS = 'SELECT key, sum(wh) AS wh FROM climate GROUP BY key', 'from.climate.wh = "integer"'
# No run of a test sees the end of such a window, or begins in its first minutes.
LONG = 'window = "1200mo"', 'early = "200ms"'
TODAY = int(time.time() * 1000) // DAY_MS * DAY_MS


def day(age):
    return TODAY - age * DAY_MS


class Years(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.world = self.enterContext(World().opened(self.bin, self.args.log))
        self.world.add_user('lake', 'lake', '--topics', '*')
        self.world.edgelog('topic', 'set', 'climate', '--retention', 'unlimited', '--yes')
        self.lake, self.queries = Lake(self.world, 'years', ['climate']).start(), Queries(self.world, 'climate')

    def send(self, key, *ages, late=False):
        now = int(time.time() * 1000)
        self.world.produce('climate', [timed(key, day(age), now if late else None, wh=1) for age in ages])

    def expire(self):
        self.lake.catch_up('climate')
        self.lake.await_offer('climate')
        self.world.trim('climate')

    def test_an_open_window_is_rebuilt_after_each_restart_and_waits_for_the_lake(self):
        queries = self.queries
        self.send('north/a', *range(20, 10, -1))
        queries.add('total', *SUMS, *LONG)
        queries.restart()
        queries.await_results('total', 'wh', {('north/a', 0): 10})
        self.expire()
        queries.add('new', *SUMS, *LONG)
        queries.restart()
        self.send('north/a', 2)
        for name in ('total', 'new'):
            queries.await_results(name, 'wh', {('north/a', 0): 11})
        self.lake.process.stop()
        self.send('north/a', 1)
        queries.restart()
        queries.await_reason('total', 'waiting for the lake')
        self.lake.process.start()
        queries.await_results('total', 'wh', {('north/a', 0): 12})
        self.assertEqual([one['value']['wh'] for one in queries.records('total')], [10, 11, 12])

    def test_an_undone_replay_gives_a_latest_row_back_from_the_lake(self):
        world, replay, arrival = self.world, 'r' + '1' * 15, TODAY - 1_000

        def replayed(key):
            record = timed(key, day(1), arrival, wh=9)
            return record | {'headers': [*record['headers'], ('edgelog.import', replay)]}

        def rows():
            return sorted(sink.rows('device, wh, event_time'))

        world.produce('climate', [timed('north/a', day(age), arrival, wh=age) for age in (40, 3, 4)])
        world.produce('climate', [timed('north/b', day(5), wh=5), {'key': 'north/b', 'timestamp': day(4)}])
        world.produce('climate', [timed('north/c', day(5), wh=5)])
        sink = Sink(world, 'climate', settings='rows = "latest"')
        until(lambda: [row[:2] for row in rows()] == [('a', 3), ('c', 5)], rows)
        world.import_file(write_text(self.folder / 'old.csv', 'time,device,wh\n2024-03-01T10:00:00Z,d,7\n'), 'north', 'climate')
        self.expire()
        world.produce('climate', [timed('north/c', day(2), wh=2)])
        until(lambda: [row[:2] for row in rows()] == [('a', 3), ('c', 2)], rows)
        before = rows()

        # The record of the import stands in for that of a replay.
        listed = json.loads(world.edgelog('consume', 'edgelog.watch', '--key', 'import/', '--json').splitlines()[-1])['value']
        world.produce('edgelog.watch', [{'key': f'import/{replay}', 'value': json.dumps(listed)}])
        world.produce('climate', [replayed(f'north/{device}') for device in 'abcd'])
        until(lambda: [row[1] for row in rows()] == [9] * 4, rows)
        world.edgelog('import', '--undo', replay, '--yes')
        self.assertEqual(rows(), before)

    def test_the_next_holder_of_an_erased_key_has_results_in_the_open_windows(self):
        world, queries = self.world, self.queries
        world.edgelog('topic', 'create', 'out-recent', '--retention', 'unlimited')
        self.lake.topics.append('out-recent')
        self.lake.start()
        for key in ('north/a', 'north/b'):
            self.send(key, 2, 2)
        queries.add('total', *SUMS, *LONG)
        looks_back = SUMS[0].replace('GROUP', 'WHERE key IN (SELECT key FROM earlier) GROUP'), SUMS[1]
        queries.add('recent', *looks_back, 'window = "1s"', 'wait = "0"', 'around.earlier = { topic = "climate", before = "2m" }')
        queries.restart()
        sink = Sink(world, 'out-total', recent='out-recent')
        until(lambda: len(sink.rows('key')) == len(sink.rows('key', 'recent')) == 2, 'the sink has the results')
        world.edgelog('erase', 'climate', '--where', 'key=north/a', '--yes')
        self.assertEqual((sink.rows('key'), sink.rows('key', 'recent')), ([('north/b',)], [('north/b',)]))
        self.assertEqual({one['key'] for one in queries.records('total') + queries.records('recent')}, {'north/b'})

        world.produce('climate', [timed('north/a', int(time.time() * 1000), wh=5)])
        wanted = [('north/a', 5), ('north/b', 2)]
        for table in ('results', 'recent'):
            until(lambda table=table: sorted(sink.rows('key, wh', table)) == wanted, f'{table} has the later result')
        world.edgelog('erase', 'climate', '--where', 'key=north/nobody', '--yes')  # Each store goes through its requests again.
        queries.await_results('total', 'wh', {(key, 0): wh for key, wh in wanted})
        self.lake.catch_up('out-recent')
        self.lake.await_offer('out-recent')
        world.trim('out-recent')
        self.assertEqual(sorted((row['key'], row['wh']) for row in world.ask('SELECT key, wh FROM "out-recent"')), wanted)

    def test_a_window_that_the_erased_period_cuts_takes_later_events_of_the_next_holder(self):
        world, queries = self.world, self.queries
        for key in ('north/a', 'north/b'):
            self.send(key, 5)
        queries.add('days', *SUMS, 'window = "1d"', 'zone = "UTC"')
        queries.restart()
        sink = Sink(world, 'out-days')
        until(lambda: len(sink.rows('key')) == 2, 'the sink has the results')
        noon = datetime.fromtimestamp((day(5) + DAY_MS // 2) / 1000, UTC).isoformat()
        world.edgelog('erase', 'climate', '--where', 'key=north/a', '--to', noon, '--yes')
        self.assertEqual(sink.rows('key'), [('north/b',)])
        world.produce('climate', [timed('north/a', day(4) - 1, int(time.time() * 1000), wh=5)])
        wanted = [('north/a', 5), ('north/b', 1)]
        until(lambda: sorted(sink.rows('key, wh')) == wanted, 'the sink has the later result')

        sink.process.stop()
        sink.database.unlink()
        sink.process.start()
        until(lambda: sorted(sink.rows('key, wh')) == wanted, 'a new table has it too')
        sink.process.stop()
        sink.process.start()
        world.edgelog('erase', 'climate', '--where', 'key=north/nobody', '--yes')
        self.assertEqual(sorted(sink.rows('key, wh')), wanted)

    def test_no_file_of_the_lake_keeps_a_figure_that_an_erasure_has_corrected(self):
        world, queries = self.world, self.queries
        world.edgelog('topic', 'create', 'out-days', '--retention', 'unlimited')
        self.lake.topics.append('out-days')
        self.lake.start()
        world.produce('climate', [timed('north/a', day(5), wh=wh, card=wh) for wh in (1, 7)])
        queries.add('days', *SUMS, 'window = "1d"')
        queries.restart()
        queries.await_results('days', 'wh', {('north/a', day(5)): 8})
        self.lake.catch_up('out-days')
        self.lake.start(commit_every='1h')
        before = set(world.folder.glob('**/out-days/**/*.parquet'))
        world.edgelog('erase', 'climate', '--where', 'card=7', '--yes')
        after = set(world.folder.glob('**/out-days/**/*.parquet'))
        self.assertEqual((len(before), len(after), before & after), (1, 1, set()))
        queries.await_results('days', 'wh', {('north/a', day(5)): 1})

    def test_results_are_read_from_the_lake_with_the_last_correction_of_each(self):
        world, queries = self.world, self.queries

        def ask(sql, *flags):
            return world.edgelog('query', sql, '--csv', *flags).splitlines()[1:]

        world.edgelog('topic', 'create', 'out-days', '--retention', 'unlimited')
        self.lake.topics.append('out-days')
        self.lake.start()
        self.send('north/a', 30, 20, 20, 10)
        sql = "SELECT site || '/all' AS key, 'berlin' AS site, 'all' AS device, sum(wh) AS wh FROM climate GROUP BY 1"
        queries.add('days', sql, SUMS[1], 'window = "1d"')
        queries.restart()
        wanted = {('north/all', day(30)): 1, ('north/all', day(20)): 2, ('north/all', day(10)): 1}
        queries.await_results('days', 'wh', wanted)
        self.send('north/a', 30, late=True)
        queries.await_results('days', 'wh', wanted | {('north/all', day(30)): 2})
        self.lake.catch_up('out-days')
        self.lake.await_offer('out-days')
        world.trim('out-days')
        self.assertEqual(ask('SELECT count(*), sum(wh) FROM "out-days"'), ['3,5'])
        printed = world.edgelog('consume', 'out-days', '--from', '25d', '--to', '15d', '--json').splitlines()
        self.assertEqual(
            [(one['key'], one['value']) for one in map(json.loads, printed)],
            [('north/all', {'window_start_ms': day(20), 'site': 'berlin', 'wh': 2})],
        )

        chart = world.api('topics/out-days/series', 'admin', key='north/all', field='wh')
        self.assertEqual(
            [(point['at_ms'], point['mean']) for point in chart['points']], [(day(30), 2), (day(20), 2), (day(10), 1)]
        )

        # The table now keeps a row that the log has corrected.
        self.lake.start(commit_every='1h')
        self.send('north/a', 20, late=True)
        queries.await_results('days', 'wh', {('north/all', day(20)): 3})
        by_device = 'SELECT key, device, count(*), sum(wh) FROM "out-days" WHERE site = \'berlin\' GROUP BY 1, 2'
        until(lambda: 'running' in dict(self.lake.states()), 'the lake answers')
        self.assertEqual(ask(by_device, '--from', '25d'), ['north/all,all,2,4'])

    def test_a_query_starts_before_the_log_without_alarms_and_corrects_those_windows(self):
        queries = self.queries
        self.send('north/a', 400, 400, 200, 100, 3)
        self.send('south/a', 200)
        self.expire()
        self.send('north/a', 3, 2)
        start = datetime.fromtimestamp(day(300) / 1000, UTC).date()
        queries.add('days', *SUMS, 'window = "1d"', f'start = "{start}"', 'alarm = "Used"')
        queries.restart()
        wanted = {('north/a', day(200)): 1, ('south/a', day(200)): 1, ('north/a', day(100)): 1}
        wanted |= {('north/a', day(3)): 2, ('north/a', day(2)): 1}
        queries.await_results('days', 'wh', wanted)
        self.world.produce('climate', [timed('south/a', day(200) + 1, wh=5)])
        queries.await_results('days', 'wh', wanted | {('south/a', day(200)): 6})
        marks = [('edgelog.again' in one['headers'], 'edgelog.alarm' in one['headers']) for one in queries.records('days')]
        self.assertEqual(marks, [(True, False)] * 5 + [(False, True)])

    def test_an_erasure_corrects_windows_that_only_the_lake_has(self):
        queries = self.queries
        cards = (40, 1), (40, 7), (20, 7), (10, 1)
        self.world.produce('climate', [timed('north/a', day(age), wh=1, card=card) for age, card in cards])
        queries.add('days', *SUMS, 'window = "1d"')
        queries.restart()
        queries.await_results('days', 'wh', {('north/a', day(40)): 2, ('north/a', day(20)): 1, ('north/a', day(10)): 1})
        self.expire()
        said = self.world.run('erase', 'climate', '--where', 'card=7', '--yes').stdout
        self.assertIn('The query days is up to date', said)
        found = {place: fields['wh'] for place, fields in queries.results('days').items()}
        self.assertEqual(found, {('north/a', day(40)): 1, ('north/a', day(10)): 1})

    def test_what_is_taken_back_leaves_the_results_of_a_join_also_after_it_has_left_the_log(self):
        world, queries, file = self.world, self.queries, self.world.folder / 'old.json'

        def set_price(price):
            (queries.folder / 'prices.csv').write_text(f'room,price\nnorth/a,{price}\nnorth/b,{price}\n')
            queries.restart()

        def import_row(age):
            file.write_text(json.dumps({'time': day(age), 'device': 'a', 'wh': 100}))
            world.run(*imported)

        imported = 'import', file, '--site', 'north', '--topic', 'climate', '--yes', '--overlap', 'add'
        rows = [(key, age, 1) for key in ('north/a', 'north/b') for age in (40, 30, 20)] + [('north/a', 40, 7)]
        world.produce('climate', [timed(key, day(age), wh=1, card=card) for key, age, card in rows])
        sql = 'SELECT key, sum(wh * price) AS n FROM climate JOIN prices ON room = key GROUP BY key'
        queries.add('bills', sql, SUMS[1], 'window = "1d"', 'tables.prices = "prices.csv"')
        set_price(1)
        wanted = {(key, day(age)): 1 for key, age, _ in rows} | {('north/a', day(40)): 2}
        queries.await_results('bills', 'n', wanted)
        self.expire()

        set_price(2)
        import_row(20)
        queries.await_results('bills', 'n', wanted | {('north/a', day(20)): 101})
        world.run(*imported, '--undo')
        queries.await_results('bills', 'n', wanted)

        import_row(30)
        queries.await_results('bills', 'n', wanted | {('north/a', day(30)): 101})
        self.expire()
        world.run(*imported, '--undo')
        queries.await_results('bills', 'n', wanted)

        set_price(3)
        world.run('erase', 'climate', '--where', 'card=7', '--yes')
        queries.await_results('bills', 'n', wanted | {('north/a', day(40)): 1})

    def test_imported_readings_at_midnight_close_their_months_as_in_an_ad_hoc_query(self):
        world, queries, file = self.world, self.queries, self.world.folder / 'meter.json'
        months = [int(datetime(2023 + n // 12, n % 12 + 1, 1, tzinfo=UTC).timestamp()) * 1000 for n in range(9)]
        rows = ({'time': at, 'device': 'main', 'energy_wh': 100 * n * n} for n, at in enumerate(months))
        file.write_text(''.join(json.dumps(row) + '\n' for row in rows))
        sql = 'SELECT key, sum(consumption(energy_wh)) AS wh FROM climate GROUP BY key HAVING wh > 0'
        lines = 'from.climate.energy_wh = "number"', 'window = "1mo"', 'zone = "UTC"'
        wanted = {('north/main', at): 100 * (2 * n + 1) for n, at in enumerate(months[:-1])}
        imported = 'import', file, '--site', 'north', '--topic', 'climate', '--yes'
        queries.add('running', sql, *lines)
        queries.restart()
        world.run(*imported)
        queries.await_results('running', 'wh', wanted)

        asked = world.run('query', sql, '--window', '1mo', '--zone', 'UTC', '--json').stdout
        events = world.run('consume', 'climate', '--json').stdout
        tried = self.call('edgelog-streams', 'try', queries.folder / 'running.toml', stdin=events).stdout
        for printed in (asked, tried):
            results = [json.loads(line) for line in printed.splitlines()]
            self.assertEqual({(one['key'], one['window_start_ms']): one['wh'] for one in results}, wanted, printed)

        self.expire()
        queries.add('new', sql, *lines, 'start = "2022-01-01"')
        queries.restart()
        queries.await_results('new', 'wh', wanted)
        world.run(*imported, '--undo')
        for name in ('running', 'new'):
            queries.await_results(name, 'wh', {})

    @pytest.mark.full
    def test_records_that_expired_during_a_stop_count_and_a_correction_waits_for_the_lake(self):
        queries, fleet = self.queries, 'SELECT sum(wh) AS wh FROM climate'
        self.send('north/a', 30, 20)
        queries.add('days', fleet, SUMS[1], 'window = "1d"')
        queries.restart()
        queries.await_results('days', 'wh', {(None, day(30)): 1, (None, day(20)): 1})
        queries.process.stop()
        self.send('south/a', 30, 10, late=True)
        self.expire()
        queries.restart()
        wanted = {(None, day(30)): 2, (None, day(20)): 1, (None, day(10)): 1}
        queries.await_results('days', 'wh', wanted)
        self.lake.process.stop()
        self.send('south/a', 20, late=True)
        queries.await_reason('days', 'not corrected yet')
        self.lake.process.start()
        queries.await_results('days', 'wh', wanted | {(None, day(20)): 2})
        until(lambda: queries.state('days')['state'] == 'running', 'the query is ready again')
        self.assertEqual(queries.state('days')['dead_letters'], 0)
