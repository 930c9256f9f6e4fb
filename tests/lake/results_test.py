"""A query's results in the lake: sums stay true, and an erased person does not return through them."""

import json
import re
import shutil
import time

import pytest

from tests.lake.lakes import LakeTest
from tests.support import harness, lake_readers

pytestmark = pytest.mark.needs('lake_readers')

HOUR = 3_600_000
MARCH = 1_772_323_200_000  # 2026-03-01T00:00:00Z
UNLIMITED = {'retention.ms': '-1'}


class Corrections(LakeTest):
    def result(self, key, hour, *rows, query='hourly'):
        """Writes the rows of one key and window as a query does; without rows, a retraction."""
        start = MARCH + hour * HOUR
        self.send(
            'hourly',
            [
                {
                    'key': key,
                    'timestamp': start,
                    'value': json.dumps({'window_start_ms': start, **row}, separators=(',', ':')),
                    'headers': {'edgelog.query': query, **({'edgelog.row': str(number)} if number else {})},
                }
                for number, row in enumerate(rows or [{'retracted': True}])
            ],
            idempotent=False,
        )

    def await_last_result(self, kwh):
        self.result('last', 9, {'kwh': kwh})
        query = f'SELECT 1 FROM {{table}} WHERE kwh = {kwh}'
        self.world.wait(
            lambda: (
                self.total('hourly') > 0
                and 'kwh' in json.dumps(self.metadata('hourly'))
                and lake_readers.duckdb_rows(self.place('hourly'), query)
            ),
            f'the result {kwh}',
        )

    def correct_erase_and_restore(self, worker):
        """Returns the values that are current afterwards."""
        self.result('a', 1, {'kwh': 10})
        self.result('a', 1, {'kwh': 100}, query='other')
        self.result('a', 2, {'kwh': 5})
        self.result(None, 1, {'kwh': 4})
        self.result('b', 1, {'kwh': 1, 'person': 'p1'}, {'kwh': 2, 'person': 'p2'}, {'kwh': 3, 'person': 'p3'})
        self.await_last_result(1000)
        self.result('a', 2)
        self.result(None, 1, {'kwh': 6})
        self.result('b', 1, {'kwh': 7, 'person': 'p1'}, {'kwh': 8, 'person': 'p2'})
        self.lake_command(worker, 'erase', 'hourly', '--where', 'person=p1', '--yes')
        backup = self.folder / 'backup'
        self.assertEqual(self.edgelog('backup', backup, '--root', self.folder).returncode, 0)
        self.result('c', 3, {'kwh': 20})
        self.result('c', 4, {'kwh': 15}, {'kwh': 16})
        self.await_last_result(1001)

        worker.process.stop()
        self.world.broker.stop()
        shutil.rmtree(self.world.log.data)
        restored = self.call('edgelog', 'restore', backup, '--root', self.folder, '--data', self.world.log.data)
        self.assertEqual(restored.returncode, 0, restored.stderr)
        self.world.start_broker()
        worker.start()
        self.result('c', 4, {'kwh': 12})  # The query computes its lost results again, at other offsets.
        self.result('c', 3, {'kwh': 20})
        self.result('b', 1, {'kwh': 7, 'person': 'p1'}, {'kwh': 9, 'person': 'p2'})
        self.await_last_result(1002)
        return [6, 9, 10, 12, 20, 100, 1002]

    @pytest.mark.again('spark', '--spark')
    def test_a_plain_sum_over_a_new_table_is_true(self):
        self.world.create('hourly', **UNLIMITED)
        worker, copy = self.worker('hourly'), self.folder / 'copy'
        current = self.correct_erase_and_restore(worker)
        self.assertEqual(self.values('hourly', 'kwh'), current)
        question = (self.place('hourly'), 'SELECT sum(kwh) AS kwh, count(*) AS n FROM {table}')
        for answer in [lake_readers.duckdb_rows(*question), *(lake_readers.spark_rows(question) if self.args.spark else [])]:
            self.assertEqual(answer, [{'kwh': sum(current), 'n': len(current)}])
        self.assertEqual(self.metadata('hourly')['properties']['edgelog.format'], '2')

        self.lake_command(worker, 'copy', copy)
        self.result('c', 3)
        self.await_last_result(1003)
        self.assertIn('Deleted 2 rows that queries have replaced', self.lake_command(worker, 'copy', copy))

    def test_the_manuals_view_has_the_current_rows_of_an_older_table(self):
        self.world.create('hourly', **UNLIMITED)
        self.send('hourly', [{'value': '{"earlier":true}'}])
        worker = self.worker('hourly')
        self.await_rows('hourly', 1)
        current = self.correct_erase_and_restore(worker)
        view = re.search(r'CREATE VIEW hourly AS (.*?)```', (harness.ROOT / 'docs/reference/lake-tables.md').read_text(), re.S)[1]
        query = f'SELECT kwh FROM ({view.replace("lake.topics.hourly", "{table}")}) WHERE kwh NOTNULL ORDER BY 1'
        self.assertEqual([row['kwh'] for row in lake_readers.duckdb_rows(self.place('hourly'), query)], current)
        self.assertEqual((self.total('hourly'), self.metadata('hourly')['properties']['edgelog.format']), (19, '1'))
        self.result('c', 3)
        self.await_state(worker, 'running', 'corrections as further rows')


class WithQueries(LakeTest):
    def start_queries(self, **queries):
        """Waits for their topics. A lake names a table that it finds later only after its first rows, and `edgelog lake
        erase` refuses a table that no lake names."""
        folder = self.folder / 'queries'
        folder.mkdir(exist_ok=True)
        for name, text in queries.items():
            (folder / f'{name}.toml').write_text(f'to = "{name}"\n{text}\n')
        streams = self.start(
            'streams',
            self.bin / 'edgelog-streams',
            '--brokers',
            self.world.brokers,
            '--queries',
            folder,
            '--data',
            self.folder / 'streams',
            '--admin',
            f'127.0.0.1:{harness.free_port()}',
        )
        self.world.wait(lambda: queries.keys() <= set(self.edgelog('topic', 'list', '--names').stdout.split()), 'their topics')
        return streams

    def badge(self, at_ms, *people):
        self.send('doors', [{'key': 'ams/front', 'timestamp': at_ms, 'value': json.dumps({'person': each})} for each in people])

    def people(self, table):
        """Each row's hour since MARCH, and its person."""
        return sorted((int(row['event_time'].timestamp() * 1000 - MARCH) // HOUR, row['person']) for row in self.rows(table))


class RealResults(WithQueries):
    def test_corrections_pass_a_query_without_windows(self):
        self.world.create('doors', **UNLIMITED)
        self.badge(MARCH, 'p1', 'p2', 'p3', 'p3')
        self.start_queries(
            hourly='sql = "SELECT person AS key, count(*) AS n FROM doors GROUP BY person"\n'
            'from.doors.person = "text"\nwindow = "1h"',
            few='sql = "SELECT 1 AS key, n FROM hourly WHERE n < 4"\nfrom.hourly.n = "integer"',
        )
        self.worker('few')
        self.world.expect(lambda: self.total('few') > 0 and self.values('few'), [1, 1, 2])
        self.badge(MARCH, 'p1', 'p1', 'p3', 'p3')
        self.world.expect(lambda: (self.total('few'), self.values('few')), (2, [1, 3]))

    def test_a_query_that_computes_again_after_a_restore_counts_once(self):
        def await_sum(wanted):
            self.world.expect(lambda: self.total('hourly') > 0 and sum(self.values('hourly')), wanted)

        self.world.create('doors', **UNLIMITED)
        self.badge(MARCH, 'p1', 'p2')
        streams = self.start_queries(
            hourly='sql = "SELECT person, count(*) AS n FROM doors GROUP BY person"\n'
            'from.doors = { person = "text" }\nwindow = "1h"'
        )
        worker = self.worker('hourly')
        await_sum(2)
        self.assertEqual(self.edgelog('backup', self.folder / 'backup', '--root', self.folder).returncode, 0)
        self.badge(MARCH, 'p1', 'p3')
        self.badge(MARCH + HOUR, 'p2')
        await_sum(5)
        for process in (streams, worker.process, self.world.broker):
            process.stop()
        shutil.rmtree(self.world.log.data)
        restored = self.call('edgelog', 'restore', self.folder / 'backup', '--root', self.folder, '--data', self.world.log.data)
        self.assertEqual(restored.returncode, 0, restored.stderr)
        self.world.start_broker()
        self.badge(MARCH + HOUR, 'p2')  # The sites send the lost events again, in another order and with new ones.
        self.badge(MARCH, 'p3', 'p1', 'p4', 'p4')
        streams.start()
        worker.start()
        await_sum(7)
        self.assertEqual(self.people('hourly'), [(0, 'p1'), (0, 'p2'), (0, 'p3'), (0, 'p4'), (1, 'p2')])

    def test_a_result_without_a_window_keeps_the_time_that_it_selects(self):
        self.world.create('doors', **UNLIMITED)
        self.send(
            'doors',
            [
                {
                    'value': json.dumps({'person': f'p{hour}'}),
                    'headers': {'edgelog.clock': 'ok', 'edgelog.time': str(MARCH + hour * HOUR)},
                }
                for hour in range(3)
            ],
        )
        self.start_queries(
            passed='sql = "SELECT event_time, person FROM doors"\nfrom.doors = { person = "text" }\nzone = "Asia/Tokyo"'
        )
        self.worker('passed')
        self.await_rows('passed', 3)
        self.assertEqual(self.people('passed'), [(0, 'p0'), (1, 'p1'), (2, 'p2')])


class Erasure(WithQueries):
    def test_a_query_that_runs_later_brings_nobody_back(self):
        """The queries are stopped while the person is erased, so they compute their results afterwards."""
        self.world.create('doors', **UNLIMITED)
        self.badge(MARCH, 'p2')
        doors = 'from.doors = { person = "text" }\n'
        streams = self.start_queries(
            attendance=f'sql = "SELECT \'ams\' AS site, person FROM doors GROUP BY person"\n{doors}window = "1h"',
            passed=f'sql = "SELECT person AS key, \'ams\' AS site, person FROM doors"\n{doors}',
            plain=f'sql = "SELECT key, person FROM doors"\n{doors}',
            recent='sql = "SELECT DISTINCT person FROM doors"\nwindow = "1s"\nwait = "1s"\nstart = "latest"\n'
            'around.doors = { before = "1h", fields = { person = "text" } }',
        )
        tables = ['attendance', 'passed', 'plain']
        worker = self.worker('doors', 'recent', *tables)
        for table in tables:
            self.await_rows(table, 1)
        self.world.wait(
            lambda: '"committed":1' in self.edgelog('group', 'describe', 'edgelog-streams.recent', '--json').stdout,
            'the offsets of the query that looks back',
        )
        self.await_rows('recent', 0)
        streams.stop()
        self.badge(MARCH, 'p1')
        self.badge(MARCH + HOUR, 'p1', 'p2')
        self.badge(int(time.time() * 1000), 'p1')
        said = self.lake_command(worker, 'erase', 'doors', '--where', 'person=p1', '--dry-run')
        self.assertIn('also covers results of attendance', said)
        self.assertNotIn('looks back', said)
        said = self.lake_command(worker, 'erase', 'doors', '--where', 'person=p1', '--yes', '--wait', '3s', code=1)
        self.assertIn('has not computed its results again', said)
        self.badge(int(time.time() * 1000) + 2000, 'p3')
        streams.start()
        for table, last in (('attendance', (1, 'p2')), ('passed', 'p3'), ('plain', 'p3'), ('recent', 'p3')):
            self.world.wait(
                lambda table=table, last=last: self.total(table) > 0 and any(last in (row, row[1]) for row in self.people(table)),
                f'the later results of {table}',
            )
            self.assertNotIn('p1', [person for _, person in self.people(table)], table)
        for table in tables:
            self.assertEqual(set(self.values(table, 'site')), {'ams'}, table)

    def test_previous_brings_no_erased_name_back_and_a_table_names_later_events(self):
        self.world.create('doors', **UNLIMITED)
        (self.folder / 'cards.csv').write_text('card,name\np1,Ada\np2,Bob\n')
        doors = 'from.doors = { person = "text?" }\n'
        self.badge(MARCH, 'p1')
        self.start_queries(
            named=f'sql = "SELECT key, person, name FROM doors JOIN cards ON card = person"\n{doors}'
            f'tables.cards = "{self.folder}/cards.csv"',
            last=f'sql = "SELECT key, coalesce(person, previous(key, \'person\')) AS person FROM doors"\n{doors}',
        )
        worker = self.worker('named', 'last')
        for table in ('named', 'last'):
            self.await_rows(table, 1)
        for topic, where, says in (
            ('named', 'name=Ada', 'until you remove its row there'),
            ('last', 'person=p1', 'includes the results of up to 10m later'),
        ):
            self.assertIn(says, self.lake_command(worker, 'erase', topic, '--where', where, '--dry-run'))
        self.assertNotIn('joined table', self.lake_command(worker, 'erase', 'named', '--where', 'person=p2', '--dry-run'))
        self.lake_command(worker, 'erase', 'named', '--where', 'person=p2', '--yes')
        self.lake_command(worker, 'erase', 'named', '--where', 'name=Ada', '--yes')
        self.lake_command(worker, 'erase', 'last', '--where', 'person=p1', '--yes')
        later = int(time.time() * 1000) + 1
        self.badge(later, None, 'p1', 'p2')

        def people(table):
            """Once previous() has forgotten the erased result, the event without a person gives a row without one."""
            return [row['person'] for row in self.rows(table) if row['person'] is not None]

        for table, wanted in (('named', ['p1', 'p2']), ('last', ['p2'])):
            self.world.wait(lambda table=table: self.total(table) > 0 and 'p2' in people(table), 'the next card')
            self.assertEqual(sorted(people(table)), wanted, table)

    def test_a_period_spares_the_other_holders_of_a_card(self):
        self.world.create('doors', **UNLIMITED)
        for hour in range(4):
            self.badge(MARCH + hour * HOUR + 45 * 60_000, 'p1')
        self.start_queries(
            attendance='sql = "SELECT person FROM doors GROUP BY person"\nfrom.doors = { person = "text" }\nwindow = "1h"'
        )
        worker = self.worker('doors', 'attendance')
        for table in ('doors', 'attendance'):
            self.await_rows(table, 4)
        erase = ('erase', 'doors', 'attendance', '--where', 'person=p1')
        for wrong in (
            ('--from', '2026-03-01', '--to', '2026-03-01'),
            ('--from', '2999-01-01'),
            ('--to', 'start'),
            ('--from', 'March'),
        ):
            self.assertIn('expected', self.lake_command(worker, *erase, *wrong, '--yes', code=2))
        period = ('--from', '2026-03-01T02:30+01:00', '--to', '2026-03-01T03:00Z')
        self.assertIn(
            'would erase 2 rows of attendance from 2026-03-01T01:30:00.000Z before 2026-03-01T03:00:00.000Z',
            self.lake_command(worker, *erase, *period, '--dry-run'),
        )
        self.lake_command(worker, *erase, *period, '--yes')
        self.assertIn(' before 2026-03-01', self.edgelog('lake', 'erasures').stdout.replace('2026-02-28', '2026-03-01'))
        worker.process.stop()
        shutil.rmtree(self.place('doors').path)
        worker.start()
        for table in ('doors', 'attendance'):
            self.await_rows(table, 2)
            self.assertEqual(self.people(table), [(0, 'p1'), (3, 'p1')], table)
