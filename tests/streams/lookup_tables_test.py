"""A question joins a mirrored table as a running query does, and says when it reads such a topic as events."""

import json

import pytest

from tests.streams import live
from tests.streams.buildings import DAY, HOUR
from tests.streams.stage import eventually, now

pytestmark = pytest.mark.again('apache_kafka', '--log', 'apache-kafka')

MIDNIGHT = now() // DAY * DAY - 3 * DAY
BY_TENANT = 'SELECT r.tenant AS key, count(*) AS n FROM climate c JOIN rooms r ON r.key = c.key GROUP BY 1 ORDER BY 1'


class Questions(live.TestCase):
    def setUp(self):
        super().setUp()
        self.stage = self.open_stage(self.open_log())
        self.stage.topic('climate')
        self.stage.topic('rooms', 2, **{'cleanup.policy': 'compact', 'min.compaction.lag.ms': '0'})
        for partition, device, tenant in [
            (0, 'hall', 7),
            (0, 'hall', 'Alder'),
            (1, 'lab', 'Alder'),
            (1, 'shed', 'Cedar'),
            (0, 'hall', 'Birch'),
            (1, 'shed', None),
        ]:
            self.stage.send(
                'rooms',
                tenant and {'site': 'Amsterdam', 'tenant': tenant},
                MIDNIGHT - DAY,
                key=f'ams/{device}',
                partition=partition,
                headers=[('edgelog.source', 'rooms')],
            )
        for hour, device in [(0, 'hall'), (0, 'lab'), (0, 'shed'), (1, 'hall'), (1, 'hall')]:
            self.stage.send('climate', {'temperature_c': 20}, MIDNIGHT + hour * HOUR, key=f'ams/{device}')
        self.stage.flush()

    def rows(self, sql, *flags, code=0):
        done = self.call('edgelog', 'query', sql, '--brokers', self.stage.brokers, '--json', *flags)
        self.assertEqual(done.returncode, code, done.stderr)
        self.stderr = done.stderr
        return [tuple(json.loads(line).values()) for line in done.stdout.splitlines()]

    def test_the_current_rows_count_whatever_the_period_and_the_window(self):
        for flags in ((), ('--from', '4d'), ('--to', '1d')):
            self.assertEqual(self.rows(BY_TENANT, '--table', 'Rooms', *flags), [('Alder', 1), ('Birch', 3)])
            self.assertNotIn('rooms', self.stderr)
        self.assertEqual(
            self.rows(BY_TENANT, '--table', 'rooms', '--window', '1h'),
            [(MIDNIGHT, 'Alder', 1), (MIDNIGHT, 'Birch', 1), (MIDNIGHT + HOUR, 'Birch', 2)],
        )
        narrowed = "SELECT r.site, tenant FROM climate c JOIN rooms r USING (key) WHERE c.site = 'ams' AND c.device = 'lab'"
        self.assertEqual(self.rows(narrowed, '--table', 'rooms'), [('Amsterdam', 'Alder')])
        self.assertEqual(
            self.rows('SELECT * FROM rooms ORDER BY key', '--table', 'rooms', '--from', '1m'),
            [('ams/hall', 'Amsterdam', 'Birch'), ('ams/lab', 'Amsterdam', 'Alder')],
        )

    def test_a_column_may_have_numbers_and_texts(self):
        self.stage.send('rooms', {'tenant': 7}, key='ams/lab', partition=1)
        self.stage.flush()
        for tenant, literal, count in (('Birch', "'Birch'", 3), (7, '7', 1)):
            sql = f'SELECT tenant, count(*) FROM climate JOIN rooms USING (key) WHERE tenant = {literal} GROUP BY 1'
            self.assertEqual(self.rows(sql, '--table', 'rooms'), [(tenant, count)])

    def test_what_a_table_lacks_is_said(self):
        self.rows(BY_TENANT.replace('tenant', 'tennant'), '--table', 'rooms', code=2)
        self.assertIn('rooms has key, site, tenant', self.stderr)
        self.rows(BY_TENANT, '--table', 'rooms.csv', code=2)
        self.assertIn('NAME=FILE', self.stderr)
        self.stage.send('rooms', 'no JSON', key='ams/lab', partition=1)
        self.stage.flush()
        self.assertEqual(self.rows(BY_TENANT, '--table', 'rooms'), [('Birch', 3)])
        self.assertIn('leaves out 1 of its rows, such as offset 3 of rooms-1', self.stderr)
        self.stage.send('rooms', None, key='ams/hall')
        self.stage.flush()
        self.assertEqual(self.rows(BY_TENANT, '--table', 'rooms'), [])
        self.assertIn('rooms: the lookup table has no rows', self.stderr)

    def test_a_join_with_rows_is_refused_until_a_flag_says_table_or_events(self):
        for flags in ((), ('--from', '1m')):
            self.assertEqual(self.rows(BY_TENANT, *flags, code=1), [])
            self.assertRegex(self.stderr, 'each past version of a row.*--table rooms.*--events rooms')
        versions = self.rows(BY_TENANT.replace(' AS key', ''), '--events', 'rooms')
        self.assertEqual(dict(versions), {7: 3, 'Alder': 4, 'Birch': 3, 'Cedar': 1})
        self.rows('SELECT count(*) FROM rooms')
        self.assertRegex(self.stderr, 'counts every past version of a row.*--table rooms')
        self.stage.topic('owners', **{'cleanup.policy': 'compact'})
        self.rows('SELECT count(*) FROM climate JOIN owners USING (key)', code=1)
        self.assertIn('--table owners', self.stderr)
        self.rows('SELECT count(*) FROM owners')
        self.assertNotIn('--table', self.stderr)

    def test_a_saved_question_runs_and_one_without_the_flag_is_told_the_key(self):
        self.rows(BY_TENANT, '--table', 'rooms', '--window', '1h', '--save', self.stage.dir / 'tenants.toml')
        self.rows(BY_TENANT, '--events', 'rooms', '--window', '1h', '--save', self.stage.dir / 'versions.toml')
        instance = self.stage.start()
        eventually(
            self.stage.results('tenants').final,
            {
                (tenant, start): {'window_end_ms': start + HOUR, 'n': n}
                for tenant, start, n in [('Alder', MIDNIGHT, 1), ('Birch', MIDNIGHT, 1), ('Birch', MIDNIGHT + HOUR, 2)]
            },
        )
        eventually(lambda: 'tables.rooms' in instance.json('/queries/versions').get('reason', ''))
        line = json.dumps({'key': 'ams/hall', 'time_ms': MIDNIGHT})
        tried = self.call('edgelog-streams', 'try', self.stage.dir / 'tenants.toml', stdin=line)
        self.assertIn('the table rooms is empty', tried.stderr)

    def test_a_table_whose_first_copy_is_incomplete_is_refused(self):
        def mark(is_complete):
            self.stage.send('edgelog.workers', {'v': 1, 'source': 'crm', 'complete': is_complete}, key='copy/rooms')
            self.stage.flush()

        whole = [('Alder', 1), ('Birch', 3)]
        self.stage.topic('edgelog.workers', **{'cleanup.policy': 'compact'})
        mark(False)
        self.assertEqual(self.rows(BY_TENANT, '--table', 'rooms', code=1), [])
        self.assertRegex(self.stderr, 'source crm has not yet copied.*--partial')
        self.assertEqual(self.rows(BY_TENANT, '--table', 'rooms', '--partial'), whole)
        mark(True)
        self.assertEqual(self.rows(BY_TENANT, '--table', 'rooms'), whole)

    def test_a_site_that_only_a_field_names_is_refused(self):
        self.stage.topic('meters')
        for key, site, kwh in [('gate-1/m1', 'Amsterdam', 5), ('gate-1/m2', 'Rotterdam', 7), ('gate-2/m3', 'Rotterdam', 1)]:
            self.stage.send('meters', {'site': site, 'kwh': kwh}, key=key)
        self.stage.flush()
        self.assertEqual(self.rows("SELECT sum(kwh) FROM meters WHERE site = 'Rotterdam'", code=1), [])
        self.assertRegex(self.stderr, 'field site.*site_text')
        self.assertEqual(self.rows("SELECT sum(kwh) FROM meters WHERE site = 'offline'"), [(None,)])
        self.assertEqual(self.rows("SELECT sum(kwh) FROM meters WHERE site_text = 'Rotterdam'"), [(8,)])
        self.assertNotIn('site_text', self.stderr)
        self.rows("SELECT count(*) FROM climate WHERE site = 'Rotterdam'")
        self.assertNotIn('site_text', self.stderr)

    def test_a_large_file_gives_the_same_rows_by_any_column_and_without_room_for_its_copy(self):
        file = self.stage.dir / 'devices.csv'
        rows = ''.join(f'd{n},room {n} in the north wing,{n % 7}\n' for n in range(30_000))
        file.write_text(f'name;place;floor\n{rows}hall,lab,8\nlab,hall,9\n'.replace(',', ';'))
        joined = 'SELECT floor, count(*) FROM climate c JOIN devices d ON d.{} = c.device GROUP BY 1 ORDER BY 1'
        for flags in ((), ('--scratch', '1MiB')):
            self.assertEqual(self.rows(joined.format('name'), '--table', f'devices={file}', *flags), [(8, 3), (9, 1)])
        self.assertEqual(self.rows(joined.format('place'), '--table', f'devices={file}'), [(8, 1), (9, 3)])
        both = 'SELECT DISTINCT tenant, floor FROM climate JOIN rooms USING (key) JOIN devices ON name = device ORDER BY 2'
        self.assertEqual(self.rows(both, '--table', 'rooms', '--table', f'devices={file}'), [('Birch', 8), ('Alder', 9)])
        file.write_text(file.read_text() + 'd7;again;1\n')
        self.rows(joined.format('name'), '--table', f'devices={file}', code=2)
        self.assertRegex(self.stderr, 'devices.csv:30004: the first column, name, is the table.s key')
