"""A server loses its whole disk under the traffic of ten sites, and is restored as docs/backup.md says.

Afterwards the log, a query's results, their tables in PostgreSQL and the lake have every event once.
"""
import collections
import json
import shutil
import tempfile
import threading
import time
from contextlib import closing
from pathlib import Path

import pytest
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition
from procs import Stack, write_text
from security import Security

from tests.broker.restore_test import QUERY, Site
from tests.connect.databases import Postgres
from tests.support import harness, lake_readers
from tests.support.harness import wait_until

BASE = 29_092
SITES = [f'site{i}' for i in range(10)]
TIMEOUT = 120
Logged = collections.namedtuple('Logged', 'event timestamp refill')


def event_of(key, n):
    return key.partition('/')[0], int(float(n))


@pytest.mark.full
@pytest.mark.needs('lake_readers')
class DeadDisk(harness.TestCase):
    def setUp(self):
        super().setUp()
        lake_readers.require()
        self.database = self.enterContext(Postgres())
        self.root = self.folder / 'root'
        self.backups = Path(self.enterContext(tempfile.TemporaryDirectory(dir='/dev/shm')))  # another disk
        self.stack = Stack(self.bin, self.folder, BASE, SITES, ['doors:3', '*'])
        self.addCleanup(self.stack.stop)
        self.sites = [Site(self, name) for name in SITES]
        self.workers = []
        self.quiet = threading.Event()
        self.traffic = threading.Thread(target=self.send_all_the_time)

    def edgelog(self, *words):
        done = self.call('edgelog', *words, '--brokers', self.stack.brokers)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def install(self, lake):
        self.lake, etc, brokers = lake, self.root / 'etc/edgelog', f'brokers = ["{self.stack.brokers}"]\n'
        write_text(etc / 'connect.toml', f'{brokers}admin = "127.0.0.1:{harness.free_port()}"\n'
                   f'[sink.all]\ntopics = ["doors", "passed"]\ndatabase = "{self.database.url}"\n'
                   f'[lake.history]\ntopics = ["doors", "passed"]\nurl = "{lake}"\ncommit_every = "1s"\n')
        write_text(etc / 'queries/passed.toml', QUERY)
        write_text(etc / 'streams.toml', f'{brokers}admin = "127.0.0.1:{harness.free_port()}"\n'
                   f'queries = "{etc}/queries"\ndata = "{self.root}/streams"\n')
        self.stack.start()
        self.edgelog('topic', 'create', 'passed', '--partitions', 3)
        self.workers = [self.start(name, self.bin / f'edgelog-{name}', '--config', etc / f'{name}.toml')
                        for name in ('connect', 'streams')]

    def send_all_the_time(self):
        while not self.quiet.is_set():
            for site in self.sites:
                site.send(1)
                time.sleep(0.02)

    def stop_traffic(self):
        self.quiet.set()
        self.traffic.join()

    def sent(self):
        return {(site.name, n) for site in self.sites for n in range(site.sent)}

    def read(self, topic):
        with closing(Consumer({'bootstrap.servers': self.stack.brokers, 'group.id': 'test', 'enable.auto.commit': False,
                               'enable.partition.eof': True, 'log_level': 0, 'fetch.wait.max.ms': 20})) as consumer:
            left = set(consumer.list_topics(topic, 30).topics[topic].partitions)
            consumer.assign([TopicPartition(topic, i, OFFSET_BEGINNING) for i in left])
            while left:
                message = consumer.poll(TIMEOUT)
                if message.error() and message.error().code() == KafkaError._PARTITION_EOF:
                    left.discard(message.partition())
                elif not message.error() and message.value():
                    yield message

    def log(self, topic):
        return [Logged(event_of(m.key().decode(), json.loads(m.value())['n']), m.timestamp()[1],
                       dict(m.headers() or ()).get('edgelog.refill', b'').decode()) for m in self.read(topic)]

    def in_log(self, topic):
        return [record.event for record in self.log(topic)]

    def in_table(self, topic):
        if not self.database.sql(f"SELECT 1 FROM pg_attribute WHERE attrelid = to_regclass('{topic}') AND attname = 'n'"):
            return []
        return [event_of(key, n) for key, n in self.database.sql(f'SELECT key, n FROM {topic}')]

    def in_lake(self, topic):
        table = self.lake / 'topics' / topic
        if not (table / 'metadata/version-hint.text').exists():
            return []
        return [event_of(row['site'], row['n']) for row in lake_readers.pyiceberg_rows(lake_readers.Folder(table))]

    def await_events(self, events, readers, topics=('doors', 'passed')):
        for read in readers:
            for topic in topics:
                deadline = time.monotonic() + TIMEOUT
                while (missing := events - set(read(topic))) and time.monotonic() < deadline:
                    time.sleep(0.5)
                self.assertFalse(missing, f'{read.__name__} {topic}\n' + ''.join(w.tail() for w in self.workers))

    def next_events(self):
        return {(site.name, site.sent + 10) for site in self.sites}

    def lose_the_disk(self):
        for process in (*self.stack.processes, *self.workers):
            process.child.kill()
        for process in (*self.stack.processes, *self.workers):
            process.stop()
        shutil.rmtree(self.root)
        shutil.rmtree(self.folder / 'broker')

    def back_up(self):
        self.edgelog('backup', self.backups, '--root', self.root)

    def back_up_while_the_query_is_behind(self):
        _, streams = self.workers
        streams.stop()
        self.await_events(self.next_events(), [self.in_log], ['doors'])
        self.back_up()
        streams.start()

    def lose_and_restore(self, lake, back_up, meanwhile=lambda: None):
        everywhere = self.in_log, self.in_table, self.in_lake
        self.install(lake)
        for site in self.sites:
            site.send(1)  # An agent dies with the thread that starts it.
        self.traffic.start()
        self.addCleanup(self.stop_traffic)
        self.await_events(self.next_events(), everywhere)
        back_up()
        after_backup = self.next_events()
        self.await_events(after_backup, everywhere)
        times = {record.event: record.timestamp for record in self.log('doors')}
        self.lose_the_disk()
        before_loss = self.sent()
        meanwhile()
        self.edgelog('restore', *self.backups.glob('*.backup'), '--root', self.root, '--data', self.folder / 'broker',
                     '--take-over', '--yes')
        self.stack.start()
        for worker in self.workers:
            worker.start()
        self.await_events(self.next_events(), everywhere)
        self.stop_traffic()
        self.await_events(self.sent(), everywhere)
        log = self.log('doors')
        self.check_log(log, times)
        refilled = {record.event for record in log if record.refill not in ('', 'unknown')}
        self.assertLessEqual(after_backup, refilled)
        # The documented repeat: a batch whose acknowledgement died with the server.
        last_acknowledged = dict(sorted(refilled))
        unacknowledged = {(site, n) for site, n in before_loss if n > last_acknowledged[site]}
        self.check_repeats('doors', unacknowledged)
        self.check_repeats('passed', unacknowledged)

    def check_log(self, log, times):
        for site in self.sites:
            self.assertEqual([n for (name, n), *_ in log if name == site.name], list(range(site.sent)))
        self.assertEqual({record.event: record.timestamp for record in log if record.event in times}, times)
        self.assertCountEqual(self.in_log('passed'), self.sent())
        self.assertEqual([gap.value() for gap in self.read('edgelog.gaps')], [])

    def check_repeats(self, topic, allowed):
        for read in (self.in_table, self.in_lake):
            twice = {event for event, count in collections.Counter(read(topic)).items() if count > 1}
            print(f'{topic} {read.__name__}: {len(self.sent())} events, duplicated {len(twice)}')
            self.assertFalse(twice - allowed, f'{topic} {read.__name__}')

    def run_an_empty_server(self):
        self.stack.start()
        wait_until(lambda: len({gap.key() for gap in self.read('edgelog.gaps')}) == len(SITES), 'sites notice', TIMEOUT)
        self.await_events(self.next_events(), [self.in_log], ['doors'])
        self.stack.stop()

    def test_sites_refill_the_log_the_table_and_the_lake(self):
        self.lose_and_restore(self.root / 'var/lib/edgelog-connect/lake', self.back_up)

    def test_an_empty_server_took_events_and_the_lake_survived(self):
        self.lose_and_restore(self.folder / 'lake', self.back_up_while_the_query_is_behind, self.run_an_empty_server)


@pytest.mark.full
class Progress(harness.TestCase):
    def test_status_counts_the_sites_that_have_refilled(self):
        security = Security(self.bin, self.folder / 'security')
        self.stack = self.enterContext(Stack(self.bin, self.folder, BASE, SITES[:2], ['*'], security=security))
        self.stack.start()
        sites = [Site(self, name) for name in SITES[:2]]
        root, file = self.folder / 'root', self.folder / 'server.backup'
        root.mkdir()

        def edgelog(*words):
            return self.call('edgelog', *words, '--brokers', self.stack.brokers, *security.client_flags('admin'))

        def await_status(text):
            deadline = time.monotonic() + TIMEOUT
            while text not in (status := edgelog('status').stdout) and time.monotonic() < deadline:
                time.sleep(1)
            self.assertIn(text, status)

        for site in sites:
            site.send(5)
        await_status('2 of 2 online')
        self.assertNotIn('Refill', edgelog('status').stdout)
        edgelog('backup', file, '--root', root).check_returncode()
        for site in sites:
            site.send(5)
            site.drain()
        self.stack.broker.stop()
        edgelog('restore', file, '--root', root, '--data', self.folder / 'broker', '--take-over', '--yes').check_returncode()
        self.stack.broker.start()
        await_status('0 of 2 sites done')
        sites[0].send(0)
        await_status('1 of 2 sites done; waiting for site1')
        sites[1].send(0)
        await_status('2 of 2 sites done')
