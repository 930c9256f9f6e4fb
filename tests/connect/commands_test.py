"""`edgelog group seek` and `edgelog topic set` do to a connector what they announce, or refuse."""

import contextlib
import sqlite3

from tests.connect.world import Connectors
from tests.support import harness


class Commands(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.world = self.enterContext(Connectors(self.bin))
        self.database = self.world.folder / 'building.db'
        self.sql('PRAGMA journal_mode = WAL')

    def sql(self, statement):
        with contextlib.closing(sqlite3.connect(self.database, timeout=60)) as connection, connection:
            return connection.execute(statement).fetchall()

    def numbers(self):
        has_table = self.sql("SELECT 1 FROM pragma_table_info('climate') WHERE name = 'n'")
        return [n for (n,) in self.sql('SELECT n FROM climate ORDER BY n')] if has_table else []

    def test_a_seek_of_a_database_sink_is_refused_and_the_statement_that_it_names_works(self):
        world = self.world
        world.topic('climate', [(f'ams/{n}', {'n': n}) for n in range(20)], partitions=2)
        worker = world.worker(f'[sink.climate]\ntopics = ["climate"]\ndatabase = "sqlite:{self.database}"\n').start()
        harness.until(lambda: self.numbers() == list(range(20)), 'the rows')
        harness.until(lambda: world.rows('group', 'describe', 'connect-climate')[0]['lag'] == 0, 'its commit')

        def follow_refusal(*flags):
            worker.process.stop()
            refusal = world.run('group', 'seek', 'connect-climate', *flags, code=1).stderr
            self.sql('DELETE FROM climate')
            self.sql(refusal.partition('in that database: ')[2])
            worker.start()

        follow_refusal('--to', 'start', '--yes')
        harness.until(lambda: self.numbers() == list(range(20)), 'the rows again')
        worker.process.stop()
        world.produce('climate', [('ams/1', {'n': 20})])
        follow_refusal('--to', 'end', '--dry-run')
        world.produce('climate', [('ams/1', {'n': 21})])
        self.assertEqual(harness.until(self.numbers, 'a new row'), [21])
        worker.process.stop()
        self.assertIn('keeps its position', world.run('group', 'delete', 'connect-climate', '--yes').stdout)

    def test_the_groups_of_lakes_and_sources_are_refused_and_that_of_a_webhook_moves(self):
        self.world.topic('doors', [('ams/front', {'open': True})])
        seek = '--topic', 'doors', '--to', 'end', '--yes'
        for kind in ('lake', 'source'):
            self.assertIn(f'belongs to a {kind}', self.world.run('group', 'seek', f'connect-all.{kind}', *seek, code=1).stderr)
        self.assertIn('will skip 1 event', self.world.run('group', 'seek', 'connect-hook', *seek).stdout)

    def test_a_topic_that_holds_a_table_gets_no_more_partitions(self):
        world = self.world
        self.sql('CREATE TABLE people (id INTEGER PRIMARY KEY)')
        self.sql('INSERT INTO people VALUES (1), (2)')
        worker = world.worker(f'[source.people]\ntable = "people"\ndatabase = "sqlite:{self.database}"\n').start()
        harness.until(lambda: worker.metric('records_total', 'people') == 2, 'the rows')
        worker.process.stop()
        more = 'topic', 'set', 'people', '--partitions', 4, 'segment.ms=60000', '--yes'
        self.assertIn('the source people mirrors a table', world.run(*more, code=1).stderr)
        world.produce('people', [(f'guest-{n}', {}) for n in range(50)])
        self.assertIn('people is compacted, and has records', world.run(*more, code=1).stderr)
        described = world.run('topic', 'describe', 'people').stdout
        self.assertRegex(described, r'\npeople\t1\t')
        self.assertNotIn('segment.ms\t60000\t', described)

        world.run('topic', 'create', 'rooms', '--compact')
        world.run('topic', 'set', 'rooms', '--partitions', 2, '--yes')
        world.topic('doors', [('ams/front', {'open': True})])
        said = 'Existing sites keep their partition'
        self.assertIn(said, world.run('topic', 'set', 'doors', '--partitions', 4, code=2).stderr)
        self.assertIn(said, world.run('topic', 'set', 'doors', '--partitions', 4, '--yes').stdout)
