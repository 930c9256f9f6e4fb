"""A table with union read follows its topic through deletions, restores and undeletes, and asks only in another log."""

import json
import shutil
import time

import pytest

from tests.lake.union import Lake
from tests.lake.union_test import UnionTest, readings
from tests.support.harness import until

pytestmark = pytest.mark.full


class Succession(UnionTest):
    def setUp(self):
        super().setUp()
        self.lake, self.backup = Lake(self.world, 'years', ['climate']), self.world.folder / 'backup'

    def store(self, records):
        self.world.produce('climate', records)
        self.lake.catch_up('climate')

    def create_again(self):
        self.world.edgelog('topic', 'delete', 'climate', '--yes')
        self.world.edgelog('topic', 'create', 'climate', '--partitions', '1')

    def replace_log(self, backup=None, *flags):
        log = self.world.log
        self.lake.process.stop()
        log.stop()
        shutil.rmtree(log.cluster.directory(0))
        if backup:
            done = self.call(
                'edgelog', 'restore', backup, '--root', self.world.folder, '--data', log.cluster.directory(0), *flags
            )
            self.assertEqual(done.returncode, 0, done.stderr)
        log.start()
        log.await_login()
        self.world.add_user('lake', 'lake', '--topics', '*')

    def is_uploaded(self):
        """A dry run asks for the current offsets, whereas `topic describe` may not yet count the last events."""
        told = self.world.edgelog('topic', 'delete', 'climate', '--dry-run')
        return 'in the bucket can be undeleted' in told and 'only on the disks' not in told

    def check(self, numbers, rows):
        """Readers get these from the lake alone, and analysts find so many rows."""
        self.lake.await_offer('climate')
        self.world.trim('climate')
        self.assertEqual([row['n'] for row in self.world.ask('SELECT n FROM climate ORDER BY n')], numbers)
        self.assertEqual(self.rows(), rows)

    def rows(self):
        folder = self.lake.folder / 'topics/climate/metadata'
        table = json.loads((folder / f'v{(folder / "version-hint.text").read_text()}.metadata.json').read_text())
        return int(table['snapshots'][-1]['summary']['total-records'])

    def test_a_corrected_import_with_the_same_last_row_is_a_new_topic_and_a_restore_undoes_that(self):
        self.lake.start()
        self.store(readings([0, 1, 2], timestamp=1_700_000_000_000))
        self.world.edgelog('backup', self.backup, '--root', self.world.folder)
        self.lake.process.stop()
        self.create_again()
        self.world.produce('climate', readings([10, 11, 2], timestamp=1_700_000_000_000))
        self.lake.start()
        self.store(readings([12, 13]))
        self.check([2, 10, 11, 12, 13], rows=8)
        self.replace_log(self.backup)
        self.lake.start()
        self.store(readings([3]))
        self.check([0, 1, 2, 3], rows=9)

    def test_a_copy_of_the_lake_knows_the_deleted_topic_that_a_restore_brings_back(self):
        self.lake.start()
        self.store(readings(range(3)))
        self.world.back_up()
        self.create_again()
        self.store(readings([10]))
        self.world.edgelog('lake', 'copy', self.folder / 'copy', '--worker-config', self.lake.file)
        self.replace_log(self.backup)
        shutil.rmtree(self.lake.folder)
        shutil.move(self.folder / 'copy', self.lake.folder)
        self.lake.start()
        self.store(readings([3]))
        self.check([0, 1, 2, 3], rows=5)

    def test_a_restore_of_one_topic_asks_before_it_leaves_its_history_hidden(self):
        self.lake = self.archive(readings([0]))
        self.store(readings([1, 2]))
        restore = ('restore', self.world.back_up(), '--root', self.world.folder, '--topic', 'climate', '--as')
        self.world.edgelog('topic', 'delete', 'climate', '--yes')
        refused = self.world.run(*restore, 'climate')
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn('will NOT show the earlier history', refused.stdout + refused.stderr)
        self.assertNotIn('earlier history', self.world.edgelog(*restore, 'climate-old'))
        self.world.edgelog(*restore, 'climate', '--yes')
        self.lake.catch_up('climate')
        self.check([1, 2], rows=5)

    def test_a_namesake_of_the_same_length_is_noticed_and_unstored_events_are_named(self):
        self.lake.start()
        self.store(readings([0]))
        self.create_again()
        self.world.produce('climate', readings([1]))
        until(lambda: self.rows() == 2, self.lake.process.tail)
        self.check([1], rows=2)
        self.lake.process.stop()
        self.assertNotIn('NOT yet', self.world.edgelog('topic', 'delete', 'climate', '--dry-run'))
        self.world.produce('climate', readings([2, 3]))
        for words in (['delete', 'climate'], ['set', 'climate', '--retention', '1s']):
            self.assertIn('NOT yet stored the last 2 events', self.world.edgelog('topic', *words, '--dry-run'))

    def upload_every(self, interval):
        log = self.world.log
        log.stop()
        broker = log.cluster.processes[0]
        broker.command = [word for word in broker.command if not str(word).startswith('--remote-')]
        broker.command += [f'--remote-url={self.folder / "tier"}', f'--remote-upload-interval={interval}']
        log.start()
        log.await_login()

    def upload(self, records):
        self.upload_every('1s')
        self.world.edgelog('topic', 'set', 'climate', 'remote.storage.enable=true', '--yes')
        self.lake.start()
        self.store(records)
        until(self.is_uploaded, 'the upload', pause=1)

    def undelete_without_last_events(self, namesake):
        self.upload(readings(range(3)))
        self.upload_every('1h')
        self.store(readings([3, 4]))
        if namesake:
            self.create_again()
            self.store(namesake)
        self.world.edgelog('topic', 'delete', 'climate', '--yes')
        self.world.edgelog('topic', 'undelete', 'climate')
        self.store(readings([5, 6, 7]))
        until(lambda: self.rows() >= 8 + len(namesake), 'the new rows')
        self.assert_questions_find(range(8))
        self.check([*range(8)], rows=8 + len(namesake))

    def test_an_undeleted_topic_has_its_years_although_its_last_events_were_not_uploaded(self):
        self.undelete_without_last_events(namesake=[])

    def test_such_an_undeleted_topic_gets_no_rows_of_a_namesake(self):
        self.undelete_without_last_events(namesake=readings(range(10, 16)))

    def test_an_undeleted_topic_has_its_years_also_after_a_namesake(self):
        world = self.world
        self.upload(readings(range(3)))
        self.create_again()
        self.store(readings([10]))
        world.edgelog('topic', 'delete', 'climate', '--yes')
        world.edgelog('topic', 'undelete', 'climate')
        self.store(readings([3]))
        self.check([0, 1, 2, 3], rows=5)

    def delete_and_undelete(self):
        self.world.edgelog('topic', 'delete', 'climate', '--yes')
        self.world.edgelog('topic', 'undelete', 'climate')

    def store_row(self, number, rows):
        self.world.produce('climate', readings([number]))
        until(lambda: self.rows() >= rows, self.lake.process.tail)

    def upload_four_of_six(self):
        self.upload(readings(range(4)))
        self.upload_every('1h')
        self.store(readings([4, 5]))

    def test_an_undeleted_topic_gets_no_rows_of_a_predecessor_with_an_equal_record(self):
        now_ms = int(time.time() * 1000)
        self.lake.start()
        self.store(readings([0, 1, 2], timestamp=now_ms))
        self.create_again()
        self.upload(readings([10, 11, 2, 12], timestamp=now_ms))
        self.delete_and_undelete()
        self.store_row(13, rows=8)
        self.check([2, 10, 11, 12, 13], rows=8)

    def test_an_undeleted_topic_has_its_years_although_the_lake_has_none_of_its_records(self):
        self.upload(readings(range(3)))
        self.lake.process.stop()
        self.world.produce('climate', readings([3, 4]))
        self.world.trim('climate', {0: 3})
        until(self.is_uploaded, 'the upload', pause=1)
        self.delete_and_undelete()
        self.lake.start()
        self.store_row(5, rows=6)
        self.check([*range(6)], rows=6)

    def test_a_topic_is_undeleted_twice_without_an_upload_between(self):
        self.upload_four_of_six()
        for number in (6, 7):
            self.delete_and_undelete()
            self.store_row(number, rows=number + 1)
        self.check([*range(8)], rows=8)

    def test_a_restore_returns_the_events_that_an_undelete_lacked(self):
        self.upload_four_of_six()
        backup = self.world.back_up()
        self.delete_and_undelete()
        self.store_row(6, rows=7)
        self.replace_log(backup, '--url', self.folder / 'tier', '--keep', 'file')
        self.lake.start()
        self.store_row(7, rows=8)
        self.assert_questions_find(range(8))
        self.check([*range(8)], rows=8)

    def test_no_partition_stores_the_events_of_a_server_that_started_empty(self):
        self.world.edgelog('topic', 'set', 'climate', '--partitions', '2', '--yes')
        self.lake.start()
        self.store(readings(range(3), partition=0))
        self.world.edgelog('backup', self.backup, '--root', self.world.folder)
        self.replace_log()
        self.world.edgelog('topic', 'create', 'climate', '--partitions', '2')
        self.world.produce('climate', readings([3], partition=1))
        self.lake.start().await_reason('start_over')
        self.replace_log(self.backup)
        self.lake.start()
        self.store(readings([3], partition=1))
        self.check([0, 1, 2, 3], rows=4)
