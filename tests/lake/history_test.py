"""`consume`, ad hoc queries and the console's API read one history, and name the same missing periods."""

import hashlib
import json
import time

import pytest
from procs import write_text

from tests.lake.union import Lake
from tests.lake.union_test import DAY_MS, UnionTest, readings

NOW_MS = int(time.time() * 1000)
COUNT = 'SELECT count(*) AS n FROM climate'


class OneHistory(UnionTest):
    def consumed(self, *flags):
        return [json.loads(line)['n'] for line in self.world.edgelog('consume', 'climate', '--values', *flags).splitlines()]

    def import_2019(self):
        rows = 'time,device,n\n2019-05-01T12:00:00Z,hall,100\n2019-05-02T12:00:00Z,hall,101\n'
        self.world.import_file(write_text(self.folder / 'old.csv', rows), 'north', 'climate')

    def test_consume_with_a_period_reads_the_lake_and_refuses_without_it(self):
        lake = self.archive(readings(range(3), timestamp=NOW_MS - 2 * DAY_MS))
        self.world.produce('climate', readings([3, 4]))
        self.assertEqual(self.consumed(), [3, 4])
        self.assertEqual(self.consumed('--from', '30d'), [0, 1, 2, 3, 4])
        self.assertEqual(self.consumed('--from', '30d', '--last', '3'), [2, 3, 4])
        self.assertEqual(self.consumed('--from', '30d', '--follow', '--max', '5'), [0, 1, 2, 3, 4])
        self.assertEqual(self.consumed('--to', '1d', '--key', 'north'), [0, 1, 2])
        self.assertEqual(self.consumed('--from', '30d', '--key', 'north/hal'), [])
        self.assertEqual((self.numbers(key='north/hal'), self.numbers(key='north/hal*')), ([], [0, 1, 2, 3, 4]))
        self.assertEqual(self.numbers(key='nor*'), [0, 1, 2, 3, 4])
        lake.process.stop()
        refused = self.world.run('consume', 'climate', '--from', '30d')
        self.assertEqual((refused.returncode, refused.stdout), (1, ''))
        self.assertRegex(refused.stderr, 'are missing.*--partial')
        self.assertEqual(self.consumed('--from', '30d', '--partial'), [3, 4])

    def test_a_site_that_only_a_field_names_is_refused_wherever_its_events_are(self):
        def events(site, count=1):
            return [{'key': 'north/hall', 'value': json.dumps({'site': site})}] * count

        self.archive(events('Delft'))
        for site, later in (('Delft', []), ('Gouda', events('Gouda') + events('Breda', 1001))):
            self.world.produce('climate', later)
            refused = self.world.run('query', f"{COUNT} WHERE site = '{site}'")
            self.assertEqual((refused.returncode, refused.stdout), (1, ''))
            self.assertIn('write site_text', refused.stderr)
            self.assertEqual(self.world.ask(f"{COUNT} WHERE site_text = '{site}'"), [{'n': 1}])
        self.assertEqual(self.world.ask(f"{COUNT} WHERE site = 'offline'"), [{'n': 0}])

    @pytest.mark.again('apache_kafka', '--log', 'apache-kafka')
    def test_a_search_by_time_passes_segments_whose_records_were_deleted(self):
        world = self.world
        world.edgelog('topic', 'set', 'climate', '--retention', 'unlimited', f'segment.ms={DAY_MS}', '--yes')
        for n, age in enumerate([20, 40, 10, 5]):
            world.produce('climate', readings([n], timestamp=NOW_MS - age * DAY_MS, partition=0))
        world.trim('climate', {0: 1})
        self.assertEqual(self.consumed('--from', '30d', '--partial'), [2, 3])

    def test_the_api_lists_an_expired_period_and_gives_the_rest(self):
        world, month = self.world, {'key': 'north/hall', 'from_ms': NOW_MS - 30 * DAY_MS}
        world.produce('climate', readings(range(3)))
        self.assertNotIn('missing', world.api('topics/climate/messages', 'admin', **month))
        world.trim('climate', {0: 2})
        for path in ('messages', 'series'):
            [period] = world.api(f'topics/climate/{path}', 'admin', **month)['missing_periods']
            self.assertEqual((period['kind'], period['from_ms']), ('expired', None))
            self.assertEqual(round((NOW_MS - period['to_ms']) / DAY_MS), 7)
            self.assertNotIn('missing', world.api(f'topics/climate/{path}', 'admin', key='north/hall'))
        self.assertEqual(self.numbers(**month), [2])
        self.assertIn('retention', world.api('topics/climate/csv', 'admin', 503, **month)['error'])
        self.assertEqual(world.api('topics/climate/csv', 'admin', partial='true', **month)['events'], 1)

    def test_an_import_that_the_lake_never_got_is_missing_at_the_times_of_its_events(self):
        world = self.world
        world.produce('climate', readings([0], timestamp=NOW_MS - DAY_MS))
        lake = Lake(world, 'years', ['climate']).start()
        lake.catch_up('climate')
        lake.await_offer('climate')
        lake.process.stop()
        self.import_2019()
        world.trim('climate')
        lake.start().catch_up('climate')
        refused = world.run('query', COUNT, '--from', '2019-01-01', '--to', '2020-01-01')
        self.assertEqual((refused.returncode, refused.stdout), (1, ''))
        self.assertRegex(refused.stderr, 'imported events of climate between 2019-05-01T12:00Z and 2019-05-02T12:01Z are missing')
        self.assertEqual(world.ask(COUNT, '--from', '2020-01-01', '--to', '2021-01-01'), [{'n': 0}])
        self.assertEqual(world.ask(COUNT + " WHERE site = 'south'", '--to', '2020-01-01'), [{'n': 0}])

    def test_an_undone_import_is_hidden_although_the_lake_still_has_its_rows(self):
        world = self.world
        self.import_2019()
        self.archive(readings([0]))
        self.assert_questions_find([0, 100, 101])
        world.edgelog('topic', 'create', 'edgelog.undone', '--compact', '--partitions', '1')
        world.edgelog('produce', 'edgelog.undone', '--key', str(self.producer_of_import()), lines='{"v":1}\n')
        self.assert_questions_find([0])
        self.assert_statistics_count(1)
        self.assertEqual((self.numbers(), self.charted(), self.consumed('--from', '1d')), ([0], 1, [0]))

    def producer_of_import(self):
        """docs/internals/formats.md, "Imports", has the bits."""
        stored = self.world.edgelog('consume', 'edgelog.watch', '--key', 'import', '--last', '1', '--json')
        import_id = json.loads(stored)['key'].removeprefix('import/')
        site_bits = int.from_bytes(hashlib.sha256(b'north').digest()[:8], 'big') >> 35
        return 1 << 61 | site_bits << 32 | int.from_bytes(hashlib.sha256(import_id.encode()).digest()[4:8], 'big')
