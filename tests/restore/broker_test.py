"""Backup, more events, restore: on one broker and on four, with sites, a transactional copier, a query and a sink at work.

Afterwards every acknowledged event is in the log, no reader skips or sticks, and the table has each event once.
One site keeps no copies, and names its lost events in a gap.

  ./run e2e restore                 all of it
  ./run e2e restore OneBroker       one class or test; --short sends fewer events
"""

import collections
import json
import re
import shutil
import sqlite3
import sys
import threading
import time
from contextlib import closing

import pytest
from brokers import Brokers
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition
from procs import Stack, get, ready, write_text

from tests.support import harness
from tests.support.agent import Agent
from tests.support.harness import wait_until

BASE = 29_092
SITES = 'a1', 'a2', 'a3'
WITHOUT_COPIES = 'a3'
PARTITIONS = 3
TIMEOUT = 120
QUERY = 'sql = "SELECT key, n FROM doors"\nto = "passed"\nfrom.doors = { n = "number" }\n'


def copy_events(brokers):
    """The copier, a process of its own: each transaction copies events to two topics and commits their offsets."""
    common = {'bootstrap.servers': brokers, 'log_level': 0}
    producer = Producer({**common, 'transactional.id': 'copier', 'transaction.timeout.ms': 10_000})
    producer.init_transactions()
    # After a restore its position may lie beyond the end. With `latest` it would then sit idle and never be fenced.
    consumer = Consumer({**common, 'group.id': 'copier', 'enable.auto.commit': False, 'auto.offset.reset': 'earliest'})
    places = consumer.committed([TopicPartition('doors', i) for i in range(PARTITIONS)])
    consumer.assign([TopicPartition('doors', p.partition, max(p.offset, 0)) for p in places])
    while True:
        messages = [m for m in consumer.consume(20, 0.05) if not m.error()]
        if not messages:
            continue
        producer.begin_transaction()
        for message in messages:
            for topic in ('left', 'right') if message.value() else ():
                producer.produce(topic, message.value(), message.key(), partition=message.partition())
        ends = {m.partition(): m.offset() + 1 for m in messages}
        producer.send_offsets_to_transaction(
            [TopicPartition('doors', *end) for end in ends.items()], consumer.consumer_group_metadata()
        )
        producer.commit_transaction()


class Site:
    """An agent that reads numbered events from its standard input. Event n has the index n in its stream."""

    def __init__(self, test, name, uplink_port=None):
        self.name, self.sent = name, 0
        keep = '0s' if name == WITHOUT_COPIES else '3d'
        config = write_text(test.folder / f'{name}.toml', f'[stream.doors]\nkeep_delivered = "{keep}"\n')
        self.process = Agent(
            test.bin,
            name,
            test.folder / f'logs/{name}.log',
            '--id',
            name,
            '--data',
            test.folder / name,
            '--drain',
            f'{TIMEOUT}s',
            '--uplink-port',
            uplink_port or test.stack.ports.mqtt,
            '--uplink-password-file',
            test.stack.passwords[name],
            '--config',
            config,
            lines='json',
        )
        test.addCleanup(self.stop)

    def send(self, count, stream='doors'):
        if not self.process.running():
            child = self.process.child
            assert not child or child.stdin.closed, f'{self.name} exited with {child.returncode}\n{self.process.tail()}'
            self.process.start()
        self.process.write(*({'stream': stream, 'device': 'd', 'n': n} for n in range(self.sent, self.sent + count)))
        self.sent += count

    def drain(self):
        """Ends once everything is acknowledged."""
        code = self.process.drain(TIMEOUT + 10)
        assert code == 0 or "the cloud's log lost events" in self.process.tail(3), self.process.tail()

    def stop(self):
        self.process.stop()
        self.process.close()


class Pipeline(harness.TestCase):
    nodes = 1

    def setUp(self):
        super().setUp()
        logs = self.folder / 'logs'
        self.cluster = Brokers(self.bin, self.folder, logs, BASE, nodes=self.nodes) if self.nodes > 1 else None
        self.stack = Stack(
            self.bin, self.folder, BASE, SITES, [f'doors:{PARTITIONS}', '*'], self.cluster.bootstrap if self.cluster else None
        )
        self.brokers = self.cluster.processes if self.cluster else [self.stack.broker]
        self.data = [self.cluster.directory(i) for i in range(self.nodes)] if self.cluster else [self.folder / 'broker']
        if self.cluster:
            self.addCleanup(self.cluster.stop)
            self.cluster.start()
        self.addCleanup(self.stack.stop)
        self.stack.start()
        self.sites = [Site(self, name) for name in SITES]
        self.root, self.file, self.table = self.folder / 'root', self.folder / 'server.backup', self.folder / 'sink.db'
        self.root.mkdir()
        self.workers, self.copier = {}, None

    def edgelog(self, *words):
        done = self.call('edgelog', *words, '--brokers', self.stack.brokers)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def start_workers(self):
        for topic in ('left', 'right', 'passed'):
            self.edgelog('topic', 'create', topic, '--partitions', PARTITIONS)
        etc, self.connect_admin = self.root / 'etc/edgelog', f'127.0.0.1:{harness.free_port()}'
        brokers = f'brokers = {json.dumps(self.stack.brokers.split(","))}\n'
        write_text(
            etc / 'connect.toml',
            f'{brokers}admin = "{self.connect_admin}"\n[sink.doors]\ntopics = ["doors"]\ndatabase = "sqlite:{self.table}"\n',
        )
        write_text(etc / 'queries/passed.toml', QUERY)
        write_text(
            etc / 'streams.toml',
            f'{brokers}admin = "127.0.0.1:{harness.free_port()}"\nqueries = "{etc}/queries"\ndata = "{self.folder}/streams"\n',
        )
        for name in ('connect', 'streams'):
            self.workers[name] = self.start(name, self.bin / f'edgelog-{name}', '--config', etc / f'{name}.toml')
        self.copier = self.start('copier', sys.executable, '-m', __name__, self.stack.brokers)

    def stop_brokers(self):
        (self.cluster or self.stack.broker).stop()

    def start_brokers(self):
        if self.cluster:
            self.cluster.start(TIMEOUT)
        else:
            self.stack.broker.start()
            wait_until(lambda: ready(self.stack.admins()[0]), 'the broker is ready', TIMEOUT, self.brokers)

    def read(self, topic):
        """The committed records of a topic, as (key, value)."""
        with closing(
            Consumer(
                {
                    'bootstrap.servers': self.stack.brokers,
                    'group.id': 'judge',
                    'enable.auto.commit': False,
                    'enable.partition.eof': True,
                    'log_level': 0,
                    'fetch.wait.max.ms': 20,
                }
            )
        ) as consumer:
            left = set(consumer.list_topics(topic, 30).topics[topic].partitions)
            consumer.assign([TopicPartition(topic, i, OFFSET_BEGINNING) for i in left])
            records = []
            while left:
                message = consumer.poll(TIMEOUT)
                self.assertIsNotNone(message, f'{topic}: partitions {left} do not end')
                if message.error() and message.error().code() == KafkaError._PARTITION_EOF:
                    left.discard(message.partition())
                elif not message.error() and message.value():
                    records.append(((message.key() or b'').decode(), json.loads(message.value())))
            return records

    def events(self, topic):
        return collections.Counter((key.partition('/')[0], int(value['n'])) for key, value in self.read(topic))

    def gaps(self):
        return [value for _, value in self.read('edgelog.gaps')]

    def rows(self):
        try:
            with closing(sqlite3.connect(self.table, timeout=30)) as database:
                rows = database.execute('SELECT key, n FROM doors')
                return collections.Counter((key.partition('/')[0], int(n)) for key, n in rows)
        except sqlite3.OperationalError:
            return collections.Counter()

    def await_equal(self, what, seen, expected):
        deadline = time.monotonic() + TIMEOUT
        while (now := seen()) != expected and time.monotonic() < deadline:
            if self.copier and not self.copier.running():  # a restore fences it
                self.copier.start()
            time.sleep(0.3)
        self.assertEqual(now, expected, f'{what}\n' + ''.join(worker.tail() for worker in self.workers.values()))

    def all_sent(self):
        return collections.Counter((site.name, n) for site in self.sites for n in range(site.sent))

    def send_during(self, action):
        """Sites send without a pause while `action` runs."""
        over = threading.Event()

        def send():
            while not over.wait(0.05 if self.args.short else 0.01):
                for site in self.sites:
                    site.send(3)

        for site in self.sites:
            site.send(1)  # an agent dies with the thread that starts it
        thread = threading.Thread(target=send)
        thread.start()
        try:
            return action()
        finally:
            over.set()
            thread.join()

    def send_and_settle(self, count):
        for site in self.sites:
            site.send(count)
        for site in self.sites:
            site.drain()
        self.await_equal('the table has each event once', self.rows, self.all_sent())

    def check_losses(self, since_ms):
        """Each event is either in the log or in a gap, with its count and time. Returns the events in the log."""
        stored, named = self.events('doors'), collections.Counter()
        gaps = self.gaps()
        for gap in gaps:
            if gap['stream'] == 'edgelog.gaps':  # a second restore loses the gaps of the first
                continue
            self.assertEqual((gap['reason'], gap['stream']), ('log_went_back', 'doors'))
            self.assertEqual(gap['count'], gap['last'] - gap['first'] + 1)
            self.assertLessEqual(gap['first_ts'], gap['last_ts'])
            self.assertGreaterEqual(gap['last_ts'], since_ms)
            named.update((gap['agent'], n) for n in range(gap['first'], gap['last'] + 1))
        self.assertEqual({site for site, _ in named}, {WITHOUT_COPIES})
        self.assertEqual(stored + named, self.all_sent())
        total = sum(gap['count'] for gap in gaps)
        self.assertIn(f'{total:,} lost events', self.call('edgelog', 'status', '--brokers', self.stack.brokers).stdout)
        return stored

    def restore(self, *flags):
        self.stop_brokers()
        report = self.edgelog('restore', self.file, '--root', self.root, '--data', self.data[0], '--yes', *flags)
        for data in self.data[1:]:
            self.edgelog('restore', '--join', '--root', self.root, '--data', data, '--yes')
        self.start_brokers()
        return report

    def back_up_at_work(self):
        wait_until(lambda: self.events('left') and self.events('passed') and self.rows(), 'the workers work', TIMEOUT)
        self.edgelog('backup', self.file, '--root', self.root)
        return int(time.time() * 1000)

    def backup_more_events_restore(self, times):
        self.start_workers()
        backed_up_ms = self.send_during(self.back_up_at_work)
        for _ in range(times):
            self.send_and_settle(40)
            report = self.restore('--take-over')
            self.assertRegex(report, r'The log went back to \d{4}-')
            self.send_and_settle(100)  # more than was lost, so the log's end says nothing
            stored = self.check_losses(backed_up_ms)
            for topic in ('left', 'right', 'passed'):
                self.await_equal(f'{topic} has each event of the log once', lambda topic=topic: self.events(topic), stored)
        self.assertEqual([worker.starts for worker in self.workers.values()], [1, 1])


class OneBroker(Pipeline):
    @pytest.mark.check('--short')
    @pytest.mark.again('long')
    def test_backup_more_events_restore(self):
        self.backup_more_events_restore(1 if self.args.short else 2)

    @pytest.mark.full
    def test_a_restored_sink_waits_for_the_take_over(self):
        self.start_workers()
        self.send_and_settle(10)
        self.edgelog('backup', self.file, '--root', self.root)
        self.send_and_settle(10)
        for worker in self.workers.values():
            worker.stop()
        self.assertIn('PAUSED', self.restore())
        rows, passed = self.rows(), self.events('passed')
        for worker in self.workers.values():
            worker.start()
        for site in self.sites:
            site.send(50)
            site.drain()
        wait_until(lambda: '--take-over' in get(f'http://{self.connect_admin}/readyz')[1], 'the sink says why it waits')
        self.assertEqual((self.rows(), self.events('passed')), (rows, passed))
        self.edgelog('restore', '--take-over', '--root', self.root)
        self.await_equal('the table has each event once', self.rows, self.all_sent())
        self.await_equal('the query goes on', lambda: self.events('passed'), self.events('doors'))


@pytest.mark.full
class Unpacked(Pipeline):
    """The way of version 0.3: stop the broker and copy its directory."""

    def copy_directory(self, source, target):
        self.stop_brokers()
        shutil.rmtree(target, ignore_errors=True)
        shutil.copytree(source, target)
        self.start_brokers()

    def test_twice_from_one_copy(self):
        self.start_workers()
        self.send_and_settle(50)
        self.copy_directory(self.data[0], self.folder / 'copy')
        copied_ms = time.time() * 1000
        for _ in range(2):
            self.send_and_settle(40)
            self.copy_directory(self.folder / 'copy', self.data[0])
            self.send_and_settle(100)
            self.check_losses(copied_ms)

    def test_a_site_that_heard_of_a_deletion_does_not_refill_the_topic(self):
        site, copies = self.sites[0], self.folder / 'a1/agent.copies/lifts'
        self.copy_directory(self.data[0], self.folder / 'copy')
        site.send(7, 'lifts')
        site.drain()
        self.assertTrue(copies.exists())
        self.edgelog('topic', 'delete', 'lifts', '--yes')
        site.send(0)
        wait_until(lambda: not copies.exists(), 'the site deletes its copies', TIMEOUT)
        self.copy_directory(self.folder / 'copy', self.data[0])
        site.send(1, 'lifts')
        site.drain()
        self.assertEqual(list(self.events('lifts')), [('a1', 7)])

    def test_an_idle_site_refills_a_topic_that_vanished(self):
        self.copy_directory(self.data[0], self.folder / 'copy')
        self.sites[0].send(7, 'lifts')
        wait_until(lambda: 'lifts' in self.edgelog('topic', 'list', '--names') and len(self.read('lifts')) == 7, 'events arrive')
        self.sites[0].drain()
        self.stack.gateways[0].stop()
        self.copy_directory(self.folder / 'copy', self.data[0])
        self.stack.gateways[0].start()
        self.sites[0].send(0)
        wait_until(lambda: 'lifts' in self.edgelog('topic', 'list', '--names'), 'the topic is back', TIMEOUT)
        self.await_equal('the events', lambda: self.events('lifts'), self.all_sent())
        self.assertEqual(self.gaps(), [])


@pytest.mark.full
class FourBrokers(Pipeline):
    nodes = 4

    def test_backup_more_events_restore(self):
        self.backup_more_events_restore(1)

    def test_a_backup_needs_no_stopped_broker(self):
        self.sites[0].send(30)
        self.sites[0].drain()
        self.brokers[1].kill()
        self.edgelog('backup', self.file, '--root', self.root, '--timeout', '60s')
        self.restore()
        self.assertEqual(self.events('doors'), self.all_sent())

    def test_groups_skip_nothing_after_copies_of_different_moments(self):
        self.edgelog('topic', 'create', 'meters', '--partitions', 4, '--replicas', 1)
        producer = Producer({'bootstrap.servers': self.stack.brokers, 'log_level': 0})
        groups = [f'group-{i}' for i in range(8)]

        def write(first):
            for n in range(first, first + 40):
                producer.produce('meters', json.dumps({'n': n}), partition=n % 4)
            self.assertEqual(producer.flush(TIMEOUT), 0)

        def offsets(group, commit=None):
            with closing(Consumer({'bootstrap.servers': self.stack.brokers, 'group.id': group, 'log_level': 0})) as consumer:
                places = [TopicPartition('meters', i, commit or 0) for i in range(4)]
                if commit:
                    consumer.commit(offsets=places, asynchronous=False)
                try:
                    return [place.offset for place in consumer.committed(places, TIMEOUT)]
                except KafkaException:  # its coordinator has just moved
                    return None

        for index, broker in enumerate(self.brokers):
            write(40 * index)
            for group in groups:
                offsets(group, commit=10 * (index + 1))
            broker.stop()
            shutil.copytree(self.data[index], self.folder / f'copy{index}')
            broker.start()
            self.cluster.await_ready(index)
        self.stop_brokers()
        for index, broker in enumerate(self.brokers):
            shutil.rmtree(self.data[index])
            shutil.copytree(self.folder / f'copy{index}', self.data[index])
            done = self.call('edgelog-broker', 'recover', 'together', *broker.command[1:])
            self.assertIn('Users, passwords and rights', done.stdout, done.stderr)
        self.start_brokers()
        survivors = collections.Counter(value['n'] % 4 for _, value in self.read('meters'))
        self.assertEqual(sorted(survivors.values()), [10, 20, 30, 40])
        for first in range(1000, 1200, 40):  # past every committed offset, before any group asks
            write(first)
        for group in groups:
            wait_until(lambda group=group: offsets(group), 'the coordinator answers', TIMEOUT)
            for partition, offset in enumerate(offsets(group)):
                self.assertTrue(0 < offset <= survivors[partition], f'{group} skips in partition {partition}')
        self.assertTrue(any(re.search('lowered its offset in meters', broker.log.read_text()) for broker in self.brokers))


if __name__ == '__main__':  # The test starts its copier so.
    copy_events(sys.argv[1])
