"""The lake over the years: copies, repairs, tables without a topic, gaps, and erased people who must not return."""

import csv
import io
import json
import re
import shutil
import time

import pytest
from procs import metrics

from tests.lake.lakes import LakeTest, lake_readers, numbered
from tests.support import harness

pytestmark = pytest.mark.needs('lake_readers')


class Keeping(LakeTest):
    def begin(self, *batches, more=''):
        """Starts a lake of `doors`, with one commit for each batch."""
        self.world.create('doors')
        worker, sent = self.worker('doors', more=more), 0
        for batch in batches:
            self.send('doors', batch)
            self.await_rows('doors', sent := sent + len(batch))
        return worker

    def numbers_in(self, lake):
        table = lake_readers.pyiceberg_table(lake_readers.Folder(lake / 'topics/doors'))
        return sorted(table.scan().to_arrow()['n'].to_pylist())

    def data_files(self):
        return sorted(self.place('doors').path.rglob('*.parquet'), key=lambda path: [int(n) for n in path.stem.split('-')[1:]])

    def gaps(self):
        place = lake_readers.Folder(self.lake / 'edgelog/gaps')
        return lake_readers.pyiceberg_table(place).scan().to_arrow().to_pylist()

    def test_a_copy_follows_erasure_and_merging_but_not_a_loss(self):
        now = int(time.time() * 1000)  # Only files of one month are merged, and a month may end during the test.
        worker = self.begin(numbered(range(3), timestamp=now), numbered(range(3, 6), timestamp=now))
        copy = self.folder / 'copy'
        self.assertIn('6 rows; sent 2 files', self.lake_command(worker, 'copy', copy))
        self.assertIn('sent 0 files', self.lake_command(worker, 'copy', copy))
        self.lake_command(worker, 'copy', self.lake / 'inside', code=2)
        self.assertIn(f"The lake's copy in {copy}:", self.lake_command(worker, 'erase', 'doors', '--where', 'n=4', '--yes'))
        for n in range(6, 15):
            self.send('doors', numbered([n], timestamp=now))
            self.await_rows('doors', n)
        self.world.wait(lambda: self.total('doors', 'data-files') < 5, 'a merge')
        self.assertIn('Deleted 1 row by requests', self.lake_command(worker, 'copy', copy))
        kept = [n for n in range(15) if n != 4]
        self.assertEqual(self.numbers_in(copy), kept)
        self.assertEqual(len(list(copy.glob('topics/doors/data/*/*'))), self.total('doors', 'data-files'))

        worker.process.stop()
        for file in self.data_files():
            file.unlink()
        self.assertIn('is missing', self.lake_command(worker, 'copy', copy, code=1))
        self.assertIn('It loses 14 rows', self.lake_command(worker, 'repair', 'doors', '--yes'))
        self.assertIn('14 rows that the lake lacks', self.lake_command(worker, 'copy', copy, code=1))
        self.send('doors', numbered([15]))
        self.lake = copy
        self.worker('doors')
        self.await_rows('doors', 15)
        self.assertEqual(self.numbers_in(copy), [*kept, 15])

    def test_a_repair_revives_and_doubles_no_row(self):
        worker = self.begin(numbered(range(3)), numbered(range(3, 6)), numbered(range(6, 9)))
        self.assertIn('is whole, with 9 rows', self.lake_command(worker, 'repair', 'doors'))
        before = {file: file.read_bytes() for file in self.data_files()[:2]}
        self.lake_command(worker, 'erase', 'doors', '--where', 'n=1', '--yes')
        worker.process.stop()
        for file in self.data_files()[1:]:  # The third batch, and the first without its erased row.
            file.write_bytes(file.read_bytes()[:-1])
        for file, content in before.items():
            file.write_bytes(content)
            file.with_name(file.name[:9] + '1-9' + file.name[11:]).write_bytes(content)
        self.await_state(worker.start(), 'stopped', 'edgelog lake repair doors')
        self.assertIn(
            'keeps 3 rows and regains 2 rows from other files. It loses 3 rows',
            self.lake_command(worker, 'repair', 'doors', '--dry-run'),
        )
        self.assertNotEqual(self.edgelog('lake', 'repair', 'doors', '--worker-config', worker.file).returncode, 0)
        self.lake_command(worker, 'repair', 'doors', '--yes')
        self.send('doors', numbered([9]))
        self.await_rows('doors', 6)
        self.await_state(worker, 'running')
        self.assertEqual(self.values('doors'), [0, 2, 3, 4, 5, 9])
        worker.process.stop()
        self.assertEqual([(gap['topic'], gap['reason'], gap['events']) for gap in self.gaps()], [('doors', 'repair', 3)])

        shutil.rmtree(self.place('doors').path / 'metadata')
        self.assertIn('regains 6 rows', self.lake_command(worker, 'repair', 'doors', '--yes'))
        self.send('doors', numbered([10]))
        worker.start()
        self.await_rows('doors', 7)
        self.assertEqual(self.values('doors'), [0, 2, 3, 4, 5, 9, 10])

    @pytest.mark.full
    def test_a_preview_lists_the_rows_and_several_tables_are_erased_without_their_topics(self):
        for topic in ('doors', 'visits'):
            self.world.create(topic)
            self.send(
                topic,
                [
                    {'key': f'{site}/door', 'value': json.dumps({'person': person, 'floor': 7})}
                    for site in ('ams', 'utr')
                    for person in (7, 12)
                ],
            )
        worker = self.worker('doors', 'visits', more='tables.visits.retention = "400d"')
        for topic in ('doors', 'visits'):
            self.await_rows(topic, 4)
        where = ['--where', 'person=7', '--where', 'site=ams']
        asked = self.edgelog('lake', 'erase', 'doors', *where)
        for words in ('would erase 1 row of doors', 'ams/door  person=7 floor=7', 'would stay in the column floor of 1 row'):
            self.assertIn(words, asked.stderr)
        listed = self.edgelog('lake', 'erase', 'doors', *where, '--dry-run', '--csv').stdout
        self.assertEqual([(row['site'], row['person']) for row in csv.DictReader(io.StringIO(listed))], [('ams', '7')])
        self.assertEqual((self.total('doors'), self.edgelog('lake', 'erasures', '--json').stdout), (4, ''))

        worker.process.stop()
        self.assertEqual(self.edgelog('topic', 'delete', 'doors', '--yes').returncode, 0)
        worker = self.worker('doors')
        said = self.lake_command(worker, 'erase', 'doors', 'visits', *where, '--yes')
        self.assertEqual(len(re.findall('Erased 1 row of', said)), 2, said)
        worker.process.stop()
        self.worker('doors', more='retention = "1s"')
        self.await_rows('doors', 0)
        self.assertEqual(self.total('visits'), 3, 'it keeps its own retention')

    @pytest.mark.full
    def test_an_erasure_fails_while_a_damaged_partition_hides_a_group(self):
        worker = self.begin(numbered([1, 7]))
        self.assertEqual(self.edgelog('group', 'seek', 'billing', '--topic', 'doors', '--to', 'end', '--yes').returncode, 0)
        worker.process.stop()
        self.world.broker.stop()
        [segment] = [path for path in self.world.folder.glob('**/partitions/**/*.log') if b'billing' in path.read_bytes()]
        segment.write_bytes(segment.read_bytes().replace(b'billing', b'bilking'))
        self.world.broker.start()  # It serves the other partitions, but never becomes ready.
        worker.start()
        self.await_state(worker, 'running')

        erase = ['erase', 'doors', '--where', 'n=7', '--worker-config', worker.file]
        for words in ([*erase, '--dry-run'], [*erase, '--yes'], ['erasures']):
            done = self.edgelog('lake', *words, '--timeout', '6s')
            self.assertEqual(done.returncode, 1, done.stdout)
            self.assertRegex(done.stderr, 'may have been overlooked.*__consumer_offsets')
            self.assertIn('doors', done.stdout)
        self.assertEqual(self.values('doors'), [1], 'the lake that is known obeys all the same')

    @pytest.mark.full
    def test_a_request_survives_a_restore_and_spares_the_events_of_a_later_topic(self):
        worker = self.begin(numbered([1, 7]))
        backup = self.folder / 'backup'
        self.assertEqual(self.edgelog('backup', backup, '--root', self.folder).returncode, 0)
        self.send('doors', numbered([7, 2]))
        self.assertIn('Erased 2 rows', self.lake_command(worker, 'erase', 'doors', '--where', 'n=7', '--yes'))
        (self.folder / 'erasures').write_text(self.edgelog('lake', 'erasures', '--json').stdout)
        worker.process.stop()
        self.restore_log(backup)
        shutil.rmtree(self.place('doors').path)
        self.send('doors', [{'value': '{"n":7,"next_holder":true}'}])
        worker.start()
        self.await_rows('doors', 2)
        self.assertEqual([(row['n'], row['next_holder']) for row in self.rows('doors')], [(1, None), (7, True)])

        worker.process.stop()
        shutil.rmtree(self.lake / 'erasures')
        shutil.rmtree(self.place('doors').path)
        worker.start()
        self.await_rows('doors', 3)
        repeated = self.edgelog('lake', 'erasures', '--repeat', self.folder / 'erasures', '--yes')
        self.assertEqual((repeated.returncode, self.values('doors')), (0, [1, 7]), repeated.stderr)

        worker.process.stop()
        self.create_again('doors', numbered([7] * 5))
        shutil.rmtree(self.place('doors').path)
        worker.start()
        self.await_rows('doors', 5)

    def test_later_requests_follow_the_events_into_a_copy_but_not_into_its_successor(self):
        self.world.create('doors')
        self.send('doors', numbered([1, 7, 8]))
        self.assertEqual(self.edgelog('backup', self.folder / 'backup', '--root', self.folder).returncode, 0)
        for name in ('earlier', 'reused'):
            copied = self.edgelog('restore', self.folder / 'backup', '--root', self.folder, '--topic', 'doors', '--as', name)
            self.assertEqual(copied.returncode, 0, copied.stderr)
        self.create_again('reused', numbered([7]))
        worker = self.worker('doors', 'earlier', 'reused')
        for topic, rows in (('doors', 3), ('earlier', 3), ('reused', 1)):
            self.await_rows(topic, rows)
        self.assertIn('would erase 1 row of earlier', self.lake_command(worker, 'erase', 'doors', '--where', 'n=7', '--dry-run'))
        said = self.lake_command(worker, 'erase', 'doors', '--where', 'n=7', '--yes')
        self.assertRegex(said, r'(?s)also covers earlier, which is a copy of doors.*An earlier topic reused was a copy')
        self.assertEqual([self.values(topic) for topic in ('doors', 'earlier', 'reused')], [[1, 8], [1, 8], [7]])

    def create_again(self, topic, records):
        self.assertEqual(self.edgelog('topic', 'delete', topic, '--yes').returncode, 0)
        self.world.create(topic)
        self.send(topic, records)

    def restore_log(self, backup):
        self.world.broker.stop()
        shutil.rmtree(self.world.log.data)
        restored = self.call('edgelog', 'restore', backup, '--root', self.folder, '--data', self.world.log.data)
        self.assertEqual(restored.returncode, 0, restored.stderr)
        self.world.start_broker()

    @pytest.mark.full
    def test_an_undeleted_topic_obeys_requests_from_before_and_after_its_deletion(self):
        bucket = self.folder / 'tier'
        self.world.broker.stop()
        self.world.broker.command += [f'--remote-url={bucket}', '--remote-upload-interval=1s', '--remote-scrub-every=0s']
        self.world.start_broker()

        def uploaded():
            lines = self.call('edgelog', 'bucket', 'verify', bucket, '--json').stdout.splitlines()
            return lines and json.loads(lines[-1])['events'] >= 6

        for topic in ('doors', 'lifts'):
            self.world.create(topic, **{'remote.storage.enable': 'true'})
            self.send(topic, numbered([1, 7, 8]))
        harness.until(uploaded, 'the upload', 90, pause=0.3)
        worker = self.worker('doors', 'lifts')
        for topic in ('doors', 'lifts'):
            self.await_rows(topic, 3)
        self.lake_command(worker, 'erase', 'doors', 'lifts', '--where', 'n=7', '--yes')
        for topic in ('doors', 'lifts'):
            self.create_again(topic, numbered([2]))
        self.lake_command(worker, 'erase', 'doors', 'lifts', '--where', 'n=8', '--yes')
        worker.process.stop()
        self.assertEqual(self.edgelog('topic', 'delete', 'lifts', '--yes').returncode, 0)
        shutil.rmtree(self.place('lifts').path)
        for words in (('doors', '--as', 'earlier'), ('lifts',)):
            undeleted = self.edgelog('topic', 'undelete', *words)
            self.assertEqual(undeleted.returncode, 0, undeleted.stderr)
        for topic in ('earlier', 'lifts'):
            self.send(topic, [{'value': '{"n":8,"next_holder":true}'}])
        self.assertEqual(metrics(self.world.log.admin)['edgelog_broker_tier_scrubbed_bytes_total'], 0)
        self.worker('earlier', 'lifts')
        for topic in ('earlier', 'lifts'):
            self.world.wait(lambda topic=topic: 'next_holder' in json.dumps(self.metadata(topic)), f'the table {topic}')
            self.assertEqual([(row['n'], row['next_holder']) for row in self.rows(topic)], [(1, None), (8, True)], topic)

    @pytest.mark.full
    def test_a_request_applies_to_an_earlier_topic_that_a_restore_brings_back(self):
        worker, backup = self.begin(numbered([1, 7])), self.folder / 'backup'
        (self.folder / 'etc/edgelog').mkdir(parents=True)
        shutil.copy(worker.file, self.folder / 'etc/edgelog/connect.toml')
        self.assertIn('edgelog lake copy', self.edgelog('backup', backup, '--root', self.folder).stdout)
        shutil.rmtree(self.folder / 'etc')
        self.create_again('doors', numbered([2]))
        self.assertIn('Erased 1 row', self.lake_command(worker, 'erase', 'doors', '--where', 'n=7', '--yes'))
        worker.process.stop()
        self.restore_log(backup)
        shutil.rmtree(self.place('doors').path)
        worker.start()
        self.world.wait(lambda: self.total('doors') > 0, 'the rebuilt table')
        self.assertEqual(self.values('doors'), [1])

    @pytest.mark.full
    def test_a_later_topic_keeps_the_next_holder_after_an_emptied_topic_and_a_repair(self):
        worker = self.begin(numbered([1, 2, 7]))
        self.assertEqual(self.edgelog('topic', 'set', 'doors', '--retention', '1s', '--yes').returncode, 0)
        harness.until(lambda: not self.world.read('doors'), 'the topic is empty', 90, pause=0.3)
        self.lake_command(worker, 'erase', 'doors', '--where', 'n=7', '--yes')
        worker.process.stop()
        self.create_again('doors', numbered([3], timestamp=1_700_000_000_000) + numbered([7, 7]))
        shutil.rmtree(self.place('doors').path)
        worker.start()
        self.world.wait(lambda: self.total('doors') > 0, 'the new table')
        self.assertEqual(self.values('doors'), [3, 7, 7])
        worker.process.stop()
        for manifest in self.place('doors').path.glob('metadata/*.avro'):
            manifest.unlink()
        self.assertIn('regains 3 rows from other files. No row is lost', self.lake_command(worker, 'repair', 'doors', '--yes'))

    @pytest.mark.full
    def test_a_copy_is_private_and_takes_no_erased_row_back(self):
        worker, copy = self.begin(numbered([1, 7])), self.folder / 'copy'
        (self.folder / 'link').symlink_to(self.lake)
        for inside in ('link', 'link/inside'):
            self.assertIn('outside the lake', self.lake_command(worker, 'copy', self.folder / inside, code=2))
        self.lake_command(worker, 'copy', self.folder / 'older')
        self.lake_command(worker, 'erase', 'doors', '--where', 'n=7', '--yes')
        self.lake_command(worker, 'copy', copy)
        self.assertEqual(copy.stat().st_mode & 0o077, 0)
        worker.process.stop()
        shutil.rmtree(self.lake)
        shutil.copytree(self.folder / 'older', self.lake)
        self.assertIn('erased rows could return', self.lake_command(worker, 'copy', copy, code=1))
        self.assertEqual(self.numbers_in(copy), [1])
        worker.start()
        self.await_rows('doors', 1)
        self.assertIn('doors: 1 row', self.lake_command(worker, 'copy', copy))

    def test_the_manuals_query_names_a_loss(self):
        import duckdb

        self.world.create('edgelog.gaps', 2)
        worker = self.begin(numbered([1]))
        gap = {
            'reason': 'overflow',
            'stream': 'doors',
            'count': 4695,
            'first_ts': 1_793_600_000_000,
            'last_ts': 1_793_600_900_000,
        }
        others = [gap | {'stream': 'lifts'}, gap | {'first_ts': 1_797_000_000_000, 'last_ts': 1_797_000_000_000}]
        self.send('edgelog.gaps', [{'key': 'ams-1', 'value': json.dumps(each)} for each in (gap, gap, *others)])
        hint = self.lake / 'edgelog/gaps/metadata/version-hint.text'
        self.world.wait(lambda: hint.exists() and sum(row['events'] for row in self.gaps()) == 3 * 4695, 'the gaps')
        unheard = self.lake / 'edgelog/unheard/metadata/version-hint.text'
        self.world.wait(unheard.exists, 'the unheard periods')
        worker.process.stop()
        query = re.search(r'```sql\n(SELECT site, slowest_agent.*?)```', (harness.ROOT / 'docs/use/lake.md').read_text(), re.S)[1]
        with duckdb.connect() as session:
            session.execute(lake_readers.duckdb_preamble())
            session.execute("SET TimeZone = 'UTC'; ATTACH ':memory:' AS lake; CREATE SCHEMA lake.edgelog")
            session.execute(f"CREATE TABLE lake.edgelog.gaps AS FROM iceberg_scan('{hint.parents[1]}')")
            session.execute(f"CREATE TABLE lake.edgelog.unheard AS FROM iceberg_scan('{unheard.parents[1]}')")
            session.execute(
                "CREATE TABLE lake.edgelog.sites AS SELECT 'ams' AS site, '' AS slowest_agent, '' AS waits_for, "
                "TIMESTAMPTZ '2027-01-01' AS complete_until, NULL::TIMESTAMPTZ AS complete_since"
            )
            self.assertEqual([row[1:] for row in session.execute(query).fetchall()], [('ams-1', 'lost: overflow', 9390)])

    def test_the_lake_of_release_0_4_gains_columns_and_is_copied(self):
        shutil.unpack_archive(harness.ROOT / 'tests/released/203ac82d-lake.tar.gz', self.folder)
        names = {field['name'] for field in self.metadata('doors')['schemas'][0]['fields']}
        rows, worker = self.total('doors'), self.worker('doors')
        self.world.wait(lambda: 'device_time' in json.dumps(self.metadata('doors')), 'the new columns')
        self.assertEqual(set(self.rows('doors')[0]), names | {'device_time', 'kafka_headers'})
        self.assertIn(f'doors: {rows} rows', self.lake_command(worker, 'copy', self.folder / 'copy'))
