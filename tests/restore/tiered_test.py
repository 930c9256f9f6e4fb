"""What a restore from the bucket makes of transactions and of lost objects, and the ways to reach a bucket.

Transactions  consumers see all of a transaction or nothing, whenever the cluster was lost
LostObjects   what one partition has lost is named, and the rest is restored
Erasure       what compaction erases also leaves the bucket
Tls           an S3 server with a private CA, and a restore that has only flags
"""

import collections
import contextlib
import itertools
import os
import re
import select
import shutil
import socket
import ssl
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from tests.broker.tiered_test import TIERED, TIMEOUT, OneBroker, keys_in, remote_flags
from tests.support import buckets, harness
from tests.support.harness import wait_until


class Transactions(OneBroker):
    def setUp(self):
        super().setUp()
        self.create('copies', 2, *TIERED)
        self.create('states', 1, 'cleanup.policy=compact')

    def producer(self, name):
        producer = Producer(
            {
                'bootstrap.servers': self.bootstrap,
                'transactional.id': name,
                'log_level': 0,
                'transaction.timeout.ms': 600_000,
                'retry.backoff.ms': 10,
            }
        )
        producer.init_transactions(TIMEOUT)
        return producer

    def consumer(self, group, address):
        return contextlib.closing(Consumer({'bootstrap.servers': address, 'group.id': group, 'log_level': 0}))

    def transact(self, producer, key, places, group=None, commit=True):
        producer.begin_transaction()
        for topic, partition in places:
            producer.produce(topic, b'x', str(key), partition=partition)
        if group:
            producer.send_offsets_to_transaction([TopicPartition('history', 0, key)], group, TIMEOUT)
        self.assertEqual(producer.flush(TIMEOUT), 0)
        (producer.commit_transaction if commit else producer.abort_transaction)(TIMEOUT)

    def rehearse(self, name):
        """The report; empty if the original has moved on meanwhile."""
        wait_until(self.bucket.exists, "the first upload makes the bucket's folder", TIMEOUT)
        shutil.rmtree(self.folder / name, ignore_errors=True)
        done = self.call('edgelog', 'restore', self.bucket, '--root', self.folder / 'root', '--data', self.folder / name)
        self.assertTrue(done.returncode == 0 or re.search('run the restore again|no backup', done.stderr), done.stderr)
        return done.stdout

    def test_a_transaction_that_one_partition_lacks_is_aborted_everywhere(self):
        everywhere = [('history', 0), ('copies', 0), ('states', 0)]
        teller, clerk, blocker = map(self.producer, ('teller', 'clerk', 'blocker'))
        with self.consumer('billing', self.bootstrap) as consumer:
            group = consumer.consumer_group_metadata()
            self.transact(teller, 1, everywhere, group)
            self.await_backup_of(2)
            blocker.begin_transaction()
            blocker.produce('copies', b'x', '0', partition=0)  # Nothing behind it is uploaded.
            self.assertEqual(blocker.flush(TIMEOUT), 0)
            self.transact(teller, 2, everywhere, group)
            self.transact(teller, 3, everywhere, commit=False)
            self.transact(clerk, 100, [('history', 0), ('copies', 1)])
            self.transact(teller, 4, [('history', 0)], group)
        for topic, end in ('history', 10), ('copies', 4), ('states', 6):  # Fewer uploads can give the same report.
            self.await_backup_of(end, topic=topic)
        expected = r'were aborted.*\n  teller: 2 commits from \S+ on, in (\S+ from offset \d+(, |\n)){3}(?!  |These)'
        wait_until(
            lambda: re.search(expected, report := self.rehearse('restored')) and 'clerk' not in report,
            'only the two commits of teller are aborted',
            TIMEOUT,
        )

        restored = self.launch('restored')
        self.write(restored, [7])
        self.assertEqual(keys_in(restored.address, 'history'), {0: [1, 100, 7]})
        self.assertEqual(keys_in(restored.address, 'copies'), {0: [1], 1: [100]})
        self.assertEqual(keys_in(restored.address, 'states'), {0: [1]})
        with self.consumer('billing', restored.address) as consumer:
            self.assertEqual(consumer.committed([TopicPartition('history', 0)], TIMEOUT)[0].offset, 1)

    @pytest.mark.full
    def test_a_file_and_the_bucket_give_whole_transactions(self):
        everywhere = [('history', 0), ('copies', 0), ('states', 0)]
        teller, blocker = map(self.producer, ('teller', 'blocker'))
        self.transact(teller, 1, everywhere)
        self.edgelog('backup', self.folder / 'file', '--root', self.folder)
        self.transact(teller, 2, everywhere)
        self.await_backup_of(4)
        wait_until(
            lambda: 'aborted' not in (report := self.rehearse('restored')) and re.search('copies +0 +4 ', report),
            'the bucket has the whole second transaction',
            TIMEOUT,
        )
        blocker.begin_transaction()
        blocker.produce('copies', b'x', '0', partition=0)  # Nothing behind it is uploaded.
        self.assertEqual(blocker.flush(TIMEOUT), 0)
        self.transact(teller, 3, everywhere)
        self.edgelog('backup', self.folder / 'later', '--root', self.folder)
        self.transact(teller, 4, everywhere)
        self.await_backup_of(8)
        self.original.kill()
        for file, keys in (('file', [1, 2]), ('later', [1, 2, 3])):
            self.restore(f'from-{file}', self.folder / file, '--url', self.bucket)
            restored = self.launch(f'from-{file}')
            wait_until(
                lambda restored=restored, keys=keys: keys_in(restored.address, 'copies') == {0: keys},
                'the open transaction is aborted',
                TIMEOUT,
            )
            self.assertEqual([keys_in(restored.address, topic) for topic in ('history', 'states')], [{0: keys}] * 2)

    @pytest.mark.full
    def test_a_successor_in_the_group_goes_back_with_its_predecessor(self):
        former, successor, blocker = map(self.producer, ('former', 'successor', 'blocker'))
        with self.consumer('billing', self.bootstrap) as consumer:
            group = consumer.consumer_group_metadata()
            self.transact(former, 1, [('history', 0), ('copies', 0)], group)
            self.await_backup_of(2)
            blocker.begin_transaction()
            blocker.produce('copies', b'x', '0', partition=0)
            self.assertEqual(blocker.flush(TIMEOUT), 0)
            self.transact(former, 2, [('history', 0), ('copies', 0)], group)
            self.transact(successor, 3, [('history', 0)], group)
        time.sleep(4)  # Until the bucket has all that it can get, the successor is aborted for other reasons.
        wait_until(lambda: 'successor: 1 commit' in self.rehearse('restored'), 'the successor is aborted', TIMEOUT)
        restored = self.launch('restored')
        self.assertEqual(keys_in(restored.address, 'history'), {0: [1]})
        with self.consumer('billing', restored.address) as consumer:
            self.assertEqual(consumer.committed([TopicPartition('history', 0)], TIMEOUT)[0].offset, 1)

    @pytest.mark.full
    def test_a_key_whose_earlier_value_was_compacted_is_named(self):
        self.edgelog('topic', 'set', 'states', 'segment.ms=1000', 'min.cleanable.dirty.ratio=0.01', '--yes')
        places = [('states', 0), ('copies', 0)]
        teller, blocker = map(self.producer, ('teller', 'blocker'))
        self.transact(teller, 1, [('history', 0), *places])
        self.await_backup_of(2)
        blocker.begin_transaction()
        blocker.produce('copies', b'x', '0', partition=0)
        self.assertEqual(blocker.flush(TIMEOUT), 0)

        def is_named():
            self.transact(teller, 1, places)
            return 'states-0 may lack the earlier values' in self.rehearse('restored')

        harness.until(is_named, 'the restore names the partition', TIMEOUT, pause=1)

    @pytest.mark.full
    def test_busy_producers_leave_no_part_of_a_transaction(self):
        places, stopping = [('history', 0), ('copies', 0), ('copies', 1)], threading.Event()

        def work(name, keys):
            producer = self.producer(name)
            for key in itertools.takewhile(lambda _: not stopping.is_set(), keys):
                self.transact(producer, key, places, commit=key % 5 != 0)

        with ThreadPoolExecutor(2) as threads:
            working = [threads.submit(work, f'writer-{first}', itertools.count(first, 2)) for first in (1, 2)]
            try:
                for name in ('first', 'second'):
                    wait_until(
                        lambda name=name: re.search(r'writer-\d: \d+ commit', self.rehearse(name)),
                        'a restore finds a torn transaction',
                        TIMEOUT,
                    )
                    time.sleep(1.3)
            finally:
                stopping.set()
            for each in working:
                each.result()
        for name in ('first', 'second'):
            restored = self.launch(name)
            found = [keys_in(restored.address, topic).get(partition, []) for topic, partition in places]
            self.assertEqual(set(collections.Counter(itertools.chain(*found)).values()) - {len(places)}, set())
            self.assertFalse([key for key in found[0] if key % 5 == 0])
            restored.stop()
        self.assertTrue(found[0])


@pytest.mark.full
class LostObjects(OneBroker):
    def test_a_lost_manifest_costs_only_its_partition(self):
        self.create('other', 1, *TIERED)
        self.write(self.original, range(3), 'other')
        wait_until(lambda: self.objects('.manifest'), 'the first topic is uploaded', TIMEOUT)
        folder = self.objects('.manifest').pop().parent
        self.write(self.original, range(5))
        self.await_backup_of(5)
        self.original.stop()
        for path in self.objects('.manifest'):
            path.write_bytes(b'damaged')
        self.assertNotIn('no longer has', self.restore('whole', self.bucket))

        for path in folder.glob('*.spare'):
            path.unlink()
        self.assertRegex(self.restore('restored', self.bucket), r'or their manifest.*\n  other-0: below offset 3, since')
        restored = self.launch('restored')
        self.assertEqual(keys_in(restored.address, 'history'), {0: [*range(5)]})

    def test_a_missing_object_is_named_and_the_later_ones_are_restored(self):
        self.create('states', 1, 'cleanup.policy=compact')
        for keys in ([1], [2]):
            earlier = self.objects()
            self.write(self.original, keys, 'states')
            self.write(self.original, keys)
            wait_until(lambda keys=keys: len(self.objects()) == 2 * keys[0], 'both are uploaded', TIMEOUT)
        self.write(self.original, [3])
        self.await_backup_of(3)
        self.original.stop()
        for path in earlier:
            path.unlink()
        self.assertRegex(
            self.restore('restored', self.bucket),
            r'no longer has.*\n  history-0: offsets 0 to 0, since .*\n  states-0: offsets 0 to 0, since',
        )
        self.assertEqual(keys_in(self.launch('restored').address, 'states'), {0: [2]})


@pytest.mark.full
class Erasure(OneBroker):
    def test_what_compaction_erases_leaves_the_copy_of_a_quiet_topic(self):
        self.create('people', 1, 'cleanup.policy=compact', 'max.compaction.lag.ms=6000', 'delete.retention.ms=1')
        secret, producer = os.urandom(1000), Producer({'bootstrap.servers': self.bootstrap, 'log_level': 0})

        def is_in_the_bucket():
            with contextlib.suppress(FileNotFoundError):
                return any(secret[100:900] in path.read_bytes() for path in self.objects())
            return is_in_the_bucket()

        producer.produce('people', secret, '1')
        producer.produce('people', None, '1')
        self.assertEqual(producer.flush(TIMEOUT), 0)
        wait_until(is_in_the_bucket, 'the value is uploaded', TIMEOUT)
        wait_until(lambda: not is_in_the_bucket(), 'the value is gone', TIMEOUT)


@pytest.mark.full
@pytest.mark.needs('garage')
class Tls(OneBroker):
    def setUp(self):
        harness.TestCase.setUp(self)
        self.store, self.ca = self.enterContext(buckets.Garage(self.folder)), self.folder / 'ca.pem'
        subprocess.run(
            [
                'openssl',
                'req',
                '-x509',
                '-newkey',
                'ec',
                '-pkeyopt',
                'ec_paramgen_curve:P-256',
                '-nodes',
                '-subj',
                '/CN=bucket',
                '-addext',
                'subjectAltName=IP:127.0.0.1',
                '-keyout',
                self.folder / 'key.pem',
                '-out',
                self.ca,
            ],
            capture_output=True,
            check=True,
        )
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(self.ca, self.folder / 'key.pem')
        listener = self.enterContext(socket.create_server(('127.0.0.1', 0)))
        threading.Thread(target=self.accept, args=(listener,), daemon=True).start()
        self.remote = {**self.store.settings('log'), 'endpoint': f'https://127.0.0.1:{listener.getsockname()[1]}'}
        self.bucket = self.remote['url']

    def accept(self, listener):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.relay, args=(listener.accept()[0],), daemon=True).start()

    def relay(self, plain):
        with (
            contextlib.suppress(OSError),
            self.context.wrap_socket(plain, server_side=True) as client,
            socket.create_connection(('127.0.0.1', self.store.port)) as server,
        ):
            while True:
                source = client if client.pending() else select.select([client, server], [], [])[0][0]
                if not (piece := source.recv(1 << 16)):
                    return
                (server if source is client else client).sendall(piece)

    def test_a_private_ca_is_needed_and_is_enough(self):
        refused = self.call('edgelog-broker', '--check-config', '--data', self.folder / 'x', *remote_flags(self.remote))
        self.assertRegex(refused.stderr, r'certificate.*ca_file')
        trusted = {**self.remote, 'ca_file': self.ca}
        self.original = self.launch('original', trusted)
        self.bootstrap = self.original.address
        self.create('history', 1, *TIERED)
        self.write(self.original, range(100))
        flags = [flag.replace('--remote-', '--') for flag in remote_flags(trusted) if not flag.startswith('--remote-url')]
        self.await_backup_of(100, *flags)
        self.original.stop()

        unknown = self.call('edgelog', 'restore', self.bucket, '--root', self.folder / 'x', *flags, '--generation', 'none')
        generation = re.search(r'\): --generation (\S+)', unknown.stderr)[1]
        self.restore('restored', self.bucket, *flags, '--generation', generation, '--take-over')
        self.assertEqual(keys_in(self.launch('restored', trusted).address, 'history'), {0: [*range(100)]})
