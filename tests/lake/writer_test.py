"""The lake's writer as an operator meets it: workers that die, topics and stores that change, and erasing."""

import json
import shutil
import signal
import urllib.parse

import pytest

from tests.lake.lakes import LakeTest, lake_readers, numbered
from tests.support import buckets, quirky_s3

pytestmark = pytest.mark.needs('lake_readers')


class Copying(LakeTest):
    @pytest.mark.full
    def test_new_topics_partitions_and_transactions(self):
        from confluent_kafka import Producer

        self.world.create('climate')
        worker = self.worker('climate', 'doors')
        self.await_state(worker, 'running', 'topic doors does not exist')
        self.assertEqual(self.rows('climate'), [])
        producer = Producer({'bootstrap.servers': self.world.brokers, 'transactional.id': 'test', 'log_level': 2})
        producer.init_transactions(30)
        for n, end in enumerate([producer.abort_transaction, producer.commit_transaction]):
            producer.begin_transaction()
            producer.produce('climate', json.dumps({'n': n}))
            producer.flush(30)
            end(30)
        self.send('climate', [{'headers': {'edgelog.fence': 'x'}}])
        self.world.wait(lambda: json.loads(self.metadata('climate')['properties']['edgelog.positions'])['0'][0] == 5, 'the fence')
        self.assertEqual(self.values('climate'), [1])
        self.world.create('doors', 2)
        self.assertEqual(self.edgelog('topic', 'set', 'climate', '--partitions', 2, '--yes').returncode, 0)
        self.send('doors', numbered(range(50)))
        self.send('climate', numbered([2], partition=1))
        self.await_rows('doors', 50)
        self.await_rows('climate', 2)
        self.world.expect(lambda: worker.metric('records_total', 'test'), 52)
        self.assertIn('2 of 2 tables exist, with 52 rows', worker.check()[1])

    @pytest.mark.full
    def test_a_frozen_and_a_killed_worker_repeat_nothing(self):
        self.world.create('climate', 3)
        workers = [self.worker('climate'), self.worker('climate')]
        self.world.wait(lambda: sorted(w.state('test') for w in workers) == ['running', 'standby'], 'one writer')
        first, second = sorted(workers, key=lambda worker: worker.state('test'))
        self.send('climate', numbered(range(1000)))
        first.process.signal(signal.SIGSTOP)
        self.send('climate', numbered(range(1000, 2000)))
        self.await_rows('climate', 2000)
        first.process.signal(signal.SIGCONT)
        self.send('climate', numbered(range(2000, 3000)))
        second.process.kill()
        self.send('climate', numbered(range(3000, 4000)))
        self.await_rows('climate', 4000)
        self.assertEqual(self.values('climate'), list(range(4000)))

    @pytest.mark.full
    def test_a_recreated_topic_waits_for_a_person(self):
        self.world.create('doors')
        worker = self.worker('doors')
        self.send('doors', numbered(range(5)))
        self.await_rows('doors', 5)
        worker.process.signal(signal.SIGSTOP)
        self.assertEqual(self.edgelog('topic', 'delete', 'doors', '--yes').returncode, 0)
        self.world.create('doors')
        self.send('doors', numbered(range(100, 120)))
        worker.process.signal(signal.SIGCONT)
        reason = self.await_state(worker, 'stopped', 'was the topic deleted')
        self.assertEqual(self.values('doors'), list(range(5)))
        worker.process.stop()
        setting = reason[reason.index('start_over') : reason.index(']') + 1]
        worker = self.worker('doors', more=setting)
        self.await_rows('doors', 25)
        self.assertNotEqual(self.metadata('doors')['properties']['edgelog.missing-at-ms'], '0')
        worker.process.stop()
        self.worker('doors', more=setting)
        self.send('doors', numbered([120]))
        self.await_rows('doors', 26)
        self.assertEqual(self.values('doors'), [*range(5), *range(100, 121)])

    def test_a_restored_log_is_followed_after_the_take_over(self):
        self.world.create('doors')
        worker = self.worker('doors')
        self.send('doors', numbered(range(10)))
        backup = self.folder / 'backup'
        self.assertEqual(self.edgelog('backup', backup, '--root', self.folder).returncode, 0)
        self.send('doors', numbered(range(10, 15)))
        self.await_rows('doors', 15)
        worker.process.stop()
        self.world.broker.stop()
        shutil.rmtree(self.world.log.data)
        restored = self.call('edgelog', 'restore', backup, '--root', self.folder, '--data', self.world.log.data)
        self.assertEqual(restored.returncode, 0, restored.stderr)
        self.world.start_broker()
        self.send('doors', numbered(range(100, 120)))
        version = self.metadata('doors')['properties']['edgelog.version']
        (self.world.folder / 'paused').touch()
        self.await_state(worker.start(), 'waiting', '--take-over')
        self.assertEqual(self.metadata('doors')['properties']['edgelog.version'], version)
        (self.world.folder / 'paused').unlink()
        self.await_rows('doors', 35)
        self.assertEqual(self.values('doors'), [*range(15), *range(100, 120)])

    def test_a_lost_folder_is_not_taken_for_an_empty_lake(self):
        self.world.create('doors')
        worker = self.worker('doors')
        self.send('doors', numbered(range(5)))
        self.await_rows('doors', 5)
        self.world.wait(
            lambda: '"committed":5' in self.edgelog('group', 'describe', 'connect-test.lake', '--json').stdout, 'the lag'
        )
        worker.process.stop()
        moved = self.lake.rename(self.folder / 'moved with spaces')
        self.send('doors', numbered([5]))
        self.await_state(worker.start(), 'waiting', 'mount the folder')
        self.assertFalse(self.lake.exists())
        self.world.expect(lambda: worker.metric('lag_records', 'test'), 1)
        worker.process.stop()
        self.lake = moved
        self.worker('doors')
        self.await_rows('doors', 6)
        self.assertEqual(self.values('doors'), list(range(6)))
        self.assertEqual(lake_readers.duckdb_rows(self.place('doors'), 'SELECT sum(n) AS n FROM {table}'), [{'n': 15}])


class Erasing(LakeTest):
    def decoded(self):
        """Every file below the lake, as text. The worker may merge meanwhile, so a file may be unfinished or gone."""
        import pyarrow.parquet

        parts = []
        for path in self.lake.rglob('*'):
            try:
                content = path.read_bytes()
            except (FileNotFoundError, IsADirectoryError):
                continue
            if content.startswith(b'PAR1') and content[4:].endswith(b'PAR1'):
                file = pyarrow.parquet.ParquetFile(source := pyarrow.BufferReader(content))
                parts += [
                    repr(file.read().to_pylist()),
                    repr(file.metadata.to_dict()),
                    repr([column.dictionary.to_pylist() for column in self.dictionaries(source)]),
                ]
            else:
                parts.append(content.decode('latin-1'))
        return '\n'.join(parts)

    def dictionaries(self, source):
        import pyarrow.parquet

        texts = [field.name for field in pyarrow.parquet.read_schema(source) if str(field.type) in ('string', 'binary')]
        return [
            chunk for column in pyarrow.parquet.ParquetFile(source, read_dictionary=texts).read(texts) for chunk in column.chunks
        ]

    def erase(self, *words):
        done = self.edgelog('lake', 'erase', 'doors', *words, '--yes')
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_no_file_decodes_to_the_value(self):
        badge = '47110815471'
        self.world.create('doors', 2, **{'retention.ms': '86400000'})
        listed = self.edgelog('lake', 'erase', 'doors', '--where', 'badge=1', '--dry-run', '--csv')
        self.assertIn('no lake keeps the topic doors', listed.stderr)
        worker = self.worker('doors')
        named = [
            '{"badge":B}',
            '{"badge":B.0}',
            '{"badge":"B"}',
            '{"Badge":B}',
            '{"badge":[["B"]]}',
            '{"badge":[1,B]}',
            '{"badge":B,"badge":1}',
            '{"badge":"B","who":{"floor":1}}',
            '{"badge":["\\u0034' + badge[1:] + '"]}',
        ]
        for month, value in enumerate(named * 2):
            self.send(
                'doors',
                [
                    {
                        'key': 'ams/door',
                        'value': value.replace('B', badge).replace(badge + 'adge', 'Badge'),
                        'headers': {'edgelog.clock': 'ok', 'edgelog.time': str(1_700_000_000_000 + month % 2 * 3_000_000_000)},
                    },
                    *numbered([month]),
                ],
            )
            self.await_rows('doors', 2 * month + 2)
        self.send('doors', [{'key': f'ams/{badge}'}, {'key': 'ams/door', 'value': f'{{"n":18,"note":"lost card {badge}"}}'}])
        self.await_rows('doors', 38)
        self.assertIn(badge, self.decoded())
        # What a killed worker leaves of its uploads: a whole file that it never committed, and an unfinished one.
        newest = max(self.lake.rglob('*.parquet'), key=lambda path: path.stat().st_mtime)
        shutil.copy(newest, newest.with_name(newest.name[:9] + '1-9999-0.parquet'))
        shutil.copy(newest, self.lake / '.drafts' / (urllib.parse.quote(str(newest.relative_to(self.lake)), safe='') + '.0'))
        refused = self.edgelog('lake', 'erase', 'doors', '--where', f'badge={badge}')
        self.assertEqual((refused.returncode != 0, self.total('doors')), (True, 38))

        said = self.erase('--where', f'badge={badge}')
        self.assertIn('Erased 18 rows of doors from the lake test.', said)
        self.assertIn('2 rows of doors in the lake test with the value in another field (1 in device, 1 in note)', said)
        self.assertIn('until retention deletes their segment, after 20', said)
        self.assertNotIn('edgelog.outcomes', said)
        self.assertEqual(self.total('doors'), 20)
        self.assertEqual(self.edgelog('topic', 'create', 'edgelog.outcomes').returncode, 0)
        answer = json.loads(self.erase('--where', f'badge={badge}', '--anywhere', '--json'))
        self.assertEqual(answer['rows'], 2)
        self.assertIn('that had the value, in edgelog.outcomes', str(answer))
        self.assertEqual(self.values('doors'), list(range(18)))
        self.assertNotIn(badge, self.decoded())
        self.assertNotIn(badge, repr(self.world.read('edgelog.connect.erasures')))

        # The badge goes to somebody else, and the table is rebuilt from the log.
        worker.process.stop()
        self.send('doors', [{'value': f'{{"n":99,"badge":{badge}}}'}])
        shutil.rmtree(self.place('doors').path)
        worker.start()
        self.await_rows('doors', 19)
        self.assertEqual(self.values('doors'), [*range(18), 99])

    def test_it_says_where_the_value_remains_in_another_spelling(self):
        self.world.create('doors')
        self.worker('doors')
        values = [{'card': 'zq12'}, {'card': 'ZQ12'}, {'note': 'Karte „zq12“'}, {'note': '卡zq12号'}, {'zq12': 1}]
        values.append({'note': 'ézq12', 'last': True})
        self.send('doors', [*({'value': json.dumps(value)} for value in values), {'key': b'k\xf6ln/zq12', 'value': '{}'}])
        self.await_rows('doors', 7)
        said = self.erase('--where', 'card=zq12')
        for words in ('Erased 1 row', '1 in card', '2 in note', "1 in a field's name"):
            self.assertIn(words, said)
        self.assertIn('Erased 1 row', self.erase('--where', 'device=zq12'))
        self.erase('--where', 'card=zq12', '--anywhere')
        self.assertEqual([(row['note'], row['last']) for row in self.rows('doors')], [('ézq12', True)])
        self.assertEqual(lake_readers.duckdb_rows(self.place('doors'), 'SELECT * FROM {table}'), self.rows('doors'))
        self.assertNotIn('zq12', self.decoded().lower().replace('ézq12', ''))

    def test_events_behind_an_open_transaction_are_erased_too(self):
        from confluent_kafka import Producer

        self.world.create('doors')
        worker = self.worker('doors')
        self.await_state(worker, 'running')
        self.send('doors', numbered([7]))
        other = Producer(
            {'bootstrap.servers': self.world.brokers, 'transactional.id': 'other', 'transaction.timeout.ms': 600_000}
        )
        other.init_transactions(60)
        other.begin_transaction()
        other.produce('doors', '{"n":7}')
        other.flush(60)
        self.send('doors', numbered([7, 8]))
        self.await_rows('doors', 1)
        early = self.edgelog('lake', 'erase', 'doors', '--where', 'n=7', '--yes', '--wait', '2s', '--lake', 'test')
        self.assertIn('has not finished', early.stderr)
        self.await_rows('doors', 0)
        other.commit_transaction(60)
        self.world.wait(lambda: self.total('doors') > 0, 'the other rows')
        worker.process.stop()  # It goes on to delete this version of the table, which a reader may just have chosen.
        self.assertEqual(self.values('doors'), [8])

    @pytest.mark.full
    def test_earlier_events_that_arrive_after_a_request_are_dropped(self):
        self.world.create('doors', **{'retention.ms': '-1'})
        earlier = {'key': 'ams/front', 'value': '{"n":0,"person":"p1"}', 'timestamp': 1_767_225_600_000}
        self.send('doors', [earlier])
        worker = self.worker('doors')
        self.await_rows('doors', 1)
        self.erase('--where', 'person=p1')
        self.send('doors', [earlier, {'key': 'ams/front', 'value': '{"n":1,"person":"p1"}'}])  # The card has another holder.
        self.await_rows('doors', 1)
        self.assertEqual(self.values('doors'), [1])
        self.world.expect(lambda: worker.reason('test'), '')

    @pytest.mark.full
    def test_an_erased_row_that_a_restore_brings_back_with_a_wrong_time_is_reported(self):
        undated = {'key': 'ams/front', 'value': '{"person":"p1"}', 'timestamp': 60_000}
        self.world.create('doors', **{'retention.ms': '-1'})
        self.send('doors', [undated, *numbered([1])])
        worker = self.worker('doors')
        self.await_rows('doors', 2)
        self.erase('--where', 'person=p1')
        worker.process.stop()
        # The log goes back to its first record, and the table is built again.
        self.assertEqual(self.edgelog('topic', 'delete', 'doors', '--yes').returncode, 0)
        self.world.create('doors', **{'retention.ms': '-1'})
        self.send('doors', [undated])
        shutil.rmtree(self.lake / 'topics/doors')
        worker.start()
        self.await_state(worker, 'running', 'warning: table doors has got earlier events')
        self.assertIn('Erased 1 row', self.erase('--where', 'person=p1'))
        self.world.expect(lambda: worker.reason('test'), '')

    def test_a_stopped_lake_obeys_later_and_the_command_says_so(self):
        self.world.create('doors')
        worker = self.worker('doors', more='commit_every = "1h"')
        self.await_state(worker, 'running')
        self.send('doors', numbered(range(30)))
        self.assertIn('Erased 10 rows', self.erase('--where', 'site=site1'))
        worker.process.stop()
        late = self.edgelog('lake', 'erase', 'doors', '--where', 'n=3', '--yes', '--wait', '1s')
        self.assertEqual(late.returncode, 1)
        self.assertIn('the lake test has not finished', late.stderr)
        worker.start()
        self.await_rows('doors', 19)
        self.assertEqual(self.values('doors'), [n for n in range(30) if n % 3 != 1 and n != 3])


@pytest.mark.full
@pytest.mark.needs('garage', 'minio', 'seaweedfs')
class Buckets(LakeTest):
    def test_lost_answers_wrong_keys_and_a_missing_bucket(self):
        store = self.enterContext(buckets.SeaweedFS(self.folder / 's3'))
        relay = self.enterContext(buckets.Relay(store))
        self.world.create('doors', 2)
        self.send('doors', numbered(range(100)))
        wrong = self.folder / 'wrong'
        wrong.write_text(f'aws_access_key_id = {store.access_key}\naws_secret_access_key = wrong\n')
        for settings, remedy in [
            (store.toml('lake').replace(str(store.credentials_file), str(wrong)), 'check the keys'),
            (store.toml('lake').replace('s3://edgelog', 's3://absent'), 'create the bucket'),
        ]:
            worker = self.worker('doors', store=settings)
            self.await_state(worker, 'waiting', remedy)
            self.assertNotEqual(worker.check()[0], 0)
            worker.process.stop()
        worker = self.worker('doors', store=relay.toml('lake'))
        self.await_state(worker, 'running')
        relay.fail_share = 0.05
        sent = 100

        def send_until_faults():
            nonlocal sent
            self.send('doors', numbered(range(sent, sent + 100)))
            sent += 100
            return min(relay.counts[fault] for fault in relay.faults) >= 8

        self.world.wait(send_until_faults, 'faults of each kind', 180)
        relay.fail_share = 0
        self.world.wait(lambda: (worker.state('test'), worker.metric('lag_records', 'test')) == ('running', 0), 'the end', 180)
        self.assertIn('Erased 1 row', self.edgelog('lake', 'erase', 'doors', '--where', 'n=0', '--yes').stdout)
        place = lake_readers.Bucket('s3://edgelog/lake/topics/doors', store.endpoint, store.access_key, store.secret_key)
        self.assertEqual(sorted(lake_readers.pyiceberg_table(place).scan().to_arrow()['n'].to_pylist()), list(range(1, sent)))

    def test_an_erasure_deletes_every_version_or_fails(self):
        store = self.enterContext(
            quirky_s3.QuirkyS3(self.folder, versioned=True, locked=True, scan=20, bare_tags=True, closes=True, fail_every=40)
        )
        self.world.create('doors')
        self.send('doors', [*numbered(range(3)), {'key': 'zoe-street/door', 'value': '{"n":3}'}])
        worker = self.worker('doors', store=store.toml('lake'))
        self.await_state(worker, 'running', 'lifecycle rule')
        erase = ['erase', 'doors', '--where', 'site=zoe-street', '--yes']
        self.assertIn('has not finished', self.lake_command(worker, *erase, '--wait', '1s', '--lake', 'test', code=1))
        self.await_state(worker, 'stopped', 'object lock')
        store.locked = False
        self.lake_command(worker, *erase)
        with store.lock:
            holders = [key for key, kept in store.history.items() for one in kept if b'zoe-street' in (one.data or b'')]
        self.assertEqual(holders, [])
        self.assertIn('doors: 3 rows', self.lake_command(worker, 'copy', self.folder / 'copy'))

    def test_minio_with_versions(self):
        store = self.enterContext(buckets.MinIO(self.folder / 's3'))
        store.keep_versions()
        self.world.create('doors')
        self.send('doors', numbered(range(9)))
        worker = self.worker('doors', store=store.toml('lake'))
        self.await_state(worker, 'running')
        self.assertIn('Erased 3 rows', self.lake_command(worker, 'erase', 'doors', '--where', 'site=site1', '--yes'))
        self.assertEqual(store.old_versions('lake/topics/doors/data/'), [])
        self.lake_command(worker, 'copy', 's3://edgelog/copy')
        place = lake_readers.Bucket('s3://edgelog/copy/topics/doors', store.endpoint, store.access_key, store.secret_key)
        self.assertEqual(lake_readers.pyiceberg_table(place).scan().to_arrow().num_rows, 6)

    def test_a_store_that_ignores_conditions_is_refused(self):
        store = self.enterContext(buckets.Garage(self.folder / 's3'))
        self.world.create('doors')
        self.await_state(self.worker('doors', store=store.toml('lake')), 'waiting', 'use a folder, or a store that honours')
        self.assertEqual(store.objects('lake/topics'), {})
