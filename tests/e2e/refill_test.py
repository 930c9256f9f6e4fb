"""A server loses its whole disk under the traffic of ten sites, and is restored as docs/operate/restore.md says.

Afterwards the log, the results of two chained queries, their tables in PostgreSQL and the lake have every event once.
"""

import collections
import json
import shutil
import signal
import sqlite3
import tempfile
import threading
import time
from contextlib import closing, suppress
from pathlib import Path

import pytest
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition
from procs import Stack, ready, write_text
from security import Security

from tests.connect.databases import Postgres
from tests.connect.mysql_servers import MariaDb
from tests.e2e.fleet import OneWayLink
from tests.restore.broker_test import QUERY, Site
from tests.support import harness, lake_readers
from tests.support.alerting import Webhook
from tests.support.harness import wait_until

BASE = 29_092
SITES = [f'site{i}' for i in range(10)]
TIMEOUT = 120
TOPICS = 'doors', 'passed', 'chained'
CHAINED = 'sql = "SELECT key, n FROM passed"\nto = "chained"\nfrom.passed = { n = "number" }\n'
BURST = 300  # more than the last records that readers know by their content
Logged = collections.namedtuple('Logged', 'event timestamp refill')


def event_of(key, n):
    return key.partition('/')[0], int(float(n))


@pytest.mark.full
@pytest.mark.needs('lake_readers')
class DeadDisk(harness.TestCase):
    def setUp(self):
        super().setUp()
        lake_readers.require()
        self.database = self.open_database()
        self.root = self.folder / 'root'
        self.backups = Path(self.enterContext(tempfile.TemporaryDirectory(dir='/dev/shm')))  # another disk
        self.stack = Stack(self.bin, self.folder, BASE, [*SITES, 'quiet'], ['doors:3', '*'])
        self.addCleanup(self.stack.stop)
        self.sites = [Site(self, name) for name in SITES]
        self.uplink = self.enterContext(closing(OneWayLink(self.stack.ports.mqtt)))
        self.quiet_site = Site(self, 'quiet', self.uplink.port)
        self.workers = []
        self.quiet, self.traffic_lock = threading.Event(), threading.Lock()
        self.traffic = threading.Thread(target=self.send_all_the_time)

    def open_database(self):
        return self.enterContext(Postgres())

    def edgelog(self, *words):
        done = self.call('edgelog', *words, '--brokers', self.stack.brokers)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def install(self, lake):
        self.lake, etc, brokers = lake, self.root / 'etc/edgelog', f'brokers = ["{self.stack.brokers}"]\n'
        write_text(
            etc / 'connect.toml',
            f'{brokers}admin = "127.0.0.1:{harness.free_port()}"\n'
            f'[sink.all]\ntopics = {list(TOPICS)}\ndatabase = "{self.database.url}"\n'
            f'[lake.history]\ntopics = {list(TOPICS)}\nurl = "{lake}"\ncommit_every = "1s"\n',
        )
        write_text(etc / 'queries/passed.toml', QUERY)
        write_text(etc / 'queries/chained.toml', CHAINED)
        write_text(
            etc / 'streams.toml',
            f'{brokers}admin = "127.0.0.1:{harness.free_port()}"\nqueries = "{etc}/queries"\ndata = "{self.root}/streams"\n',
        )
        self.stack.start()
        for topic in TOPICS[1:]:
            self.edgelog('topic', 'create', topic, '--partitions', 3)
        self.workers = [
            self.start(name, self.bin / f'edgelog-{name}', '--config', etc / f'{name}.toml') for name in ('connect', 'streams')
        ]

    def send_all_the_time(self):
        while not self.quiet.is_set():
            for site in self.sites:
                with self.traffic_lock:
                    site.send(1)
                time.sleep(0.02)

    def stop_traffic(self):
        self.quiet.set()
        self.traffic.join()

    def sent(self):
        return {(site.name, n) for site in (*self.sites, self.quiet_site) for n in range(site.sent)}

    def read(self, topic):
        with closing(
            Consumer(
                {
                    'bootstrap.servers': self.stack.brokers,
                    'group.id': 'test',
                    'enable.auto.commit': False,
                    'enable.partition.eof': True,
                    'log_level': 0,
                    'fetch.wait.max.ms': 20,
                }
            )
        ) as consumer:
            left = set(consumer.list_topics(topic, 30).topics[topic].partitions)
            consumer.assign([TopicPartition(topic, i, OFFSET_BEGINNING) for i in left])
            while left:
                message = consumer.poll(TIMEOUT)
                if message.error() and message.error().code() == KafkaError._PARTITION_EOF:
                    left.discard(message.partition())
                elif not message.error() and message.value():
                    yield message

    def log(self, topic):
        return [
            Logged(
                event_of(m.key().decode(), json.loads(m.value())['n']),
                m.timestamp()[1],
                dict(m.headers() or ()).get('edgelog.refill', b'').decode(),
            )
            for m in self.read(topic)
        ]

    def in_log(self, topic):
        return [record.event for record in self.log(topic)]

    def in_table(self, topic):
        if not self.database.sql(f"SELECT 1 FROM information_schema.columns WHERE table_name = '{topic}' AND column_name = 'n'"):
            return []
        return [event_of(key, n) for key, n in self.database.sql(f'SELECT key, n FROM {topic}')]

    def in_lake(self, topic):
        table = self.lake / 'topics' / topic
        if not (table / 'metadata/version-hint.text').exists():
            return []
        return [event_of(row['site'], row['n']) for row in lake_readers.pyiceberg_rows(lake_readers.Folder(table))]

    def await_events(self, events, readers, topics=TOPICS):
        for read in readers:
            for topic in topics:
                deadline = time.monotonic() + TIMEOUT
                while (missing := events - set(read(topic))) and time.monotonic() < deadline:
                    time.sleep(0.5)
                self.assertFalse(missing, f'{read.__name__} {topic}\n' + ''.join(w.tail() for w in self.workers))

    def next_events(self):
        return {(site.name, site.sent + 10) for site in self.sites}

    def lose_an_acknowledgement(self, readers):
        """Returns an event that all have read. Traffic waits for those slow checks, so it stays one of the last."""
        event = 'quiet', self.quiet_site.sent
        with self.traffic_lock:
            self.await_events(self.sent(), [self.in_table], TOPICS[-1:])
            self.uplink.deaf = True
            self.quiet_site.send(1)
            self.await_events({event}, readers)
            sent = self.sites[0].sent
        wait_until(lambda: self.sites[0].sent > sent + 1, 'traffic flows again', TIMEOUT)
        return event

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
        self.quiet_site.send(BURST)
        self.await_events(self.sent() | self.next_events(), [self.in_log], ['doors'])
        self.back_up()
        streams.start()

    def lose_and_restore(self, lake, back_up, meanwhile=lambda: None):
        everywhere = self.in_log, self.in_table, self.in_lake
        self.install(lake)
        for site in *self.sites, self.quiet_site:
            site.send(1)  # An agent dies with the thread that starts it.
        self.traffic.start()
        self.addCleanup(self.stop_traffic)
        self.await_events(self.next_events(), everywhere)
        back_up()
        after_backup = self.next_events()
        self.quiet_site.send(BURST)
        self.await_events(after_backup | self.sent(), everywhere)
        times = {record.event: record.timestamp for record in self.log('doors')}
        unacknowledged = self.lose_an_acknowledgement(everywhere)
        self.lose_the_disk()
        self.uplink.deaf = False
        meanwhile()
        self.edgelog(
            'restore',
            *self.backups.glob('*.backup'),
            '--root',
            self.root,
            '--data',
            self.folder / 'broker',
            '--take-over',
            '--yes',
        )
        self.stack.start()
        for worker in self.workers:
            worker.start()
        self.await_events(self.next_events(), everywhere)
        self.stop_traffic()
        for site in *self.sites, self.quiet_site:
            site.send(1)  # A repeat would come before it.
        self.await_events(self.sent(), everywhere)
        log = self.log('doors')
        self.check_log(log, times)
        refilled = {record.event for record in log if record.refill not in ('', 'unknown')}
        self.assertLessEqual(after_backup, refilled)
        self.assertNotIn(unacknowledged, refilled)
        for topic in TOPICS:
            for read in everywhere:
                self.assertCountEqual(read(topic), self.sent(), f'{topic} {read.__name__}')
        print(f'{len(self.sent())} events, {len(refilled)} refilled; lost 0, duplicated 0')

    def check_log(self, log, times):
        for site in *self.sites, self.quiet_site:
            self.assertEqual([n for (name, n), *_ in log if name == site.name], list(range(site.sent)))
        self.assertEqual({record.event: record.timestamp for record in log if record.event in times}, times)
        self.assertEqual([gap.value() for gap in self.read('edgelog.gaps')], [])

    def run_an_empty_server(self):
        self.stack.start()
        wait_until(lambda: len({gap.key() for gap in self.read('edgelog.gaps')}) > len(SITES), 'sites notice', TIMEOUT)
        self.await_events(self.next_events(), [self.in_log], ['doors'])
        self.stack.stop()

    def test_sites_refill_the_log_the_table_and_the_lake(self):
        self.lose_and_restore(self.root / 'var/lib/edgelog-connect/lake', self.back_up)

    def test_an_empty_server_took_events_and_the_lake_survived(self):
        self.lose_and_restore(self.folder / 'lake', self.back_up_while_the_query_is_behind, self.run_an_empty_server)


class DeadDiskWithMariaDb(DeadDisk):
    test_an_empty_server_took_events_and_the_lake_survived = None

    def open_database(self):
        if why := MariaDb.missing():
            harness.skip(why)
        return self.enterContext(MariaDb())


class OneServer(harness.TestCase):
    def begin(self, security=None):
        self.stack = self.enterContext(Stack(self.bin, self.folder, BASE, SITES[:2], ['doors:1', '*'], security=security))
        self.stack.start()
        self.flags = '--brokers', self.stack.brokers, *(security.client_flags('admin') if security else ())
        self.root, self.data, self.copy = self.folder / 'root', self.folder / 'broker', self.folder / 'server.backup'
        self.root.mkdir()

    def edgelog(self, *words):
        return self.call('edgelog', *words, *self.flags)

    def back_up(self):
        self.edgelog('backup', self.copy, '--root', self.root).check_returncode()

    def restore(self):
        self.stack.broker.stop()
        self.edgelog('restore', self.copy, '--root', self.root, '--data', self.data, '--take-over', '--yes').check_returncode()
        self.stack.broker.start()

    def take_snapshot(self):
        self.stack.broker.child.send_signal(signal.SIGSTOP)
        shutil.copytree(self.data, self.copy)
        self.stack.broker.child.send_signal(signal.SIGCONT)

    def roll_back(self):
        """Files keep their birth times, so the broker takes this for a restart."""
        self.stack.broker.stop()
        for path in sorted(self.data.rglob('*'), reverse=True):
            if not (self.copy / path.relative_to(self.data)).exists():
                path.rmdir() if path.is_dir() else path.unlink()
        shutil.copytree(self.copy, self.data, dirs_exist_ok=True)
        self.stack.broker.start()


@pytest.mark.full
class WebhookKeys(OneServer):
    def test_a_refilled_event_has_its_first_key(self):
        self.begin()
        hook, site = self.enterContext(Webhook()), Site(self, SITES[0])
        site.send(1)
        site.drain()
        self.back_up()
        text = (
            f'brokers = ["{self.stack.brokers}"]\nadmin = "127.0.0.1:{harness.free_port()}"\n'
            f'[sink.hook]\ntopics = ["doors"]\nurl = "{hook.url}"\n'
        )
        sink = self.start('connect', self.bin / 'edgelog-connect', '--config', write_text(self.folder / 'connect.toml', text))

        def deliver(count):
            site.send(count)
            site.drain()
            wait_until(lambda: site.sent - 1 in [post['n'] for post in hook.posts], 'the last event is posted', TIMEOUT)

        deliver(3)
        sink.stop()
        self.restore()
        sink.start()
        deliver(3)
        self.assertEqual({post['n'] for headers, post in hook.requests if headers['X-Edgelog-Refill']}, {1, 2, 3})
        by_key = {headers['Idempotency-Key']: post['n'] for headers, post in hook.requests}
        self.assertCountEqual(by_key.values(), range(site.sent))


class Backlog(OneServer):
    """The server's copy has events that the query had yet to read, and the table has their results."""

    sent = 0

    def send(self, count):
        producer = Producer(
            {
                'bootstrap.servers': self.stack.brokers,
                'queue.buffering.max.messages': 2 * count + 10,
                'enable.idempotence': True,
                'log_level': 0,
            }
        )
        for n in range(self.sent, self.sent + count):
            producer.produce('doors', f'{{"n":{n}}}', 'site0/d')
        self.assertEqual(producer.flush(TIMEOUT), 0)
        self.sent += count

    def await_rows(self):
        def ask(sql):
            with suppress(sqlite3.OperationalError), closing(sqlite3.connect(self.folder / 'sink.db')) as database:
                return next((row[0] for row in database.execute(sql)), None)
            return None

        wait_until(lambda: ask('SELECT n FROM passed ORDER BY rowid DESC LIMIT 1') == self.sent - 1, 'the last row', TIMEOUT)
        self.assertEqual(harness.until(lambda: ask('SELECT count(*) FROM passed'), 'the count'), self.sent)

    def worker(self, name, settings):
        text = f'brokers = ["{self.stack.brokers}"]\nadmin = "127.0.0.1:{harness.free_port()}"\n{settings}'
        return self.start(name, self.bin / f'edgelog-{name}', '--config', write_text(self.folder / f'{name}.toml', text))

    def first_result_of_backlog(self):
        with closing(
            Consumer(
                {
                    'bootstrap.servers': self.stack.brokers,
                    'group.id': 'test',
                    'log_level': 0,
                    'isolation.level': 'read_uncommitted',
                    'enable.auto.commit': False,
                }
            )
        ) as consumer:
            consumer.assign([TopicPartition('passed', 0, 1)])
            return consumer.poll(TIMEOUT)

    def check(self, count, copy, go_back):
        self.begin()
        self.edgelog('topic', 'create', 'passed', '--partitions', 1).check_returncode()
        write_text(self.folder / 'queries/passed.toml', QUERY)
        self.send(1)
        streams = self.worker('streams', f'queries = "{self.folder}/queries"\ndata = "{self.folder}/streams"\n')
        self.worker('connect', f'[sink.all]\ntopics = ["passed"]\ndatabase = "sqlite:{self.folder}/sink.db"\n')
        self.await_rows()
        streams.stop()
        self.send(count)
        copy()
        streams.start()
        self.await_rows()
        streams.stop()
        go_back()
        streams.start()
        headers = dict(self.first_result_of_backlog().headers())
        streams.child.kill()
        streams.stop()
        self.assertIn('edgelog.backlog', headers)
        self.assertNotIn('edgelog.refill', headers, 'after a mere move or pause, this would keep it from being a command')
        streams.start()
        self.send(1)
        self.await_rows()

    @pytest.mark.full
    def test_a_query_that_restarts_within_a_long_backlog_repeats_no_row(self):
        self.check(120_000, self.back_up, self.restore)

    def test_a_snapshot_repeats_no_row(self):
        self.check(BURST, self.take_snapshot, self.roll_back)


@pytest.mark.full
class Progress(OneServer):
    def await_status(self, text):
        deadline = time.monotonic() + TIMEOUT
        while text not in (status := self.edgelog('status').stdout) and time.monotonic() < deadline:
            time.sleep(1)
        self.assertIn(text, status)

    def lose_events(self, copy, go_back):
        self.sites = [Site(self, name) for name in SITES[:2]]
        for site in self.sites:
            site.send(5)
            site.drain()
        self.await_status('0 of 2 online')
        self.assertNotIn('Refill', self.edgelog('status').stdout)
        copy()
        for site in self.sites:
            site.send(5)
            site.drain()
        go_back()

    def let_sites_return(self):
        self.sites[0].send(0)
        self.await_status('1 of 2 sites done; waiting for site1')
        self.sites[1].send(0)
        self.await_status('2 of 2 sites done')

    def check_restore(self, security):
        self.begin(security)
        self.lose_events(self.back_up, self.restore)
        self.await_status('0 of 2 sites done')
        self.let_sites_return()

    def test_status_counts_the_sites_that_have_refilled(self):
        self.check_restore(Security(self.bin, self.folder / 'security'))

    def test_status_counts_them_without_logins(self):
        self.check_restore(None)

    def test_status_waits_for_an_offline_site_after_a_snapshot(self):
        self.begin()
        self.lose_events(self.take_snapshot, self.roll_back)
        admin = f'127.0.0.1:{harness.free_port()}'
        self.start('watch', self.bin / 'edgelog', 'watch', '--admin', admin, *self.flags)
        wait_until(lambda: ready(f'http://{admin}'), 'the watcher is ready', TIMEOUT)
        self.let_sites_return()
