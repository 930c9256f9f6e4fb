"""Quotas, the fair share of sites, and the limits of connections and groups, with the real programs."""

import json
import os
import socket

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from procs import get, metrics

from tests.agent.link_site import LinkCase
from tests.broker.disks_test import Brokers
from tests.support import harness


class Quotas(Brokers):
    def listed(self):
        return [json.loads(line) for line in self.edgelog('quota', 'list', '--json').splitlines()]

    def throttled(self, api):
        name = f'edgelog_broker_throttled_total{{api="{api}"}}'
        return sum(
            float(line.split()[1])
            for node, process in self.running.items()
            if process.running()
            for line in get(self.admin(node) + '/metrics')[1].splitlines()
            if line.startswith(name)
        )

    def test_a_cluster_throttles_without_loss_and_keeps_its_quotas_in_a_failover(self):
        self.prepare(3)
        self.launch(1, 2, 3)
        self.await_ready(1, 2, 3)
        self.edgelog('topic', 'create', 'doors', '--partitions', 1)
        self.edgelog('quota', 'set', '--client', 'greedy', '--write', '100KiB', '--read', '100KiB/s')
        self.assertIn('expected bytes a second', self.edgelog('quota', 'set', '--user', '*', '--read', 'fast', code=2))
        self.assertIn('no such quota', self.edgelog('quota', 'remove', '--user', 'nobody', code=1))
        quota = {'user': '', 'client': 'greedy', 'producer_byte_rate': 102400, 'consumer_byte_rate': 102400}
        self.assertEqual(self.listed(), [quota])

        settings = {'bootstrap.servers': self.bootstrap, 'client.id': 'greedy', 'log_level': 0}
        values = [b'%05d' % number * 2000 for number in range(25)]
        producer = Producer({**settings, 'enable.idempotence': True, 'batch.size': 120_000, 'linger.ms': 500})
        for value in values:
            producer.produce('doors', value)
        self.assertEqual(producer.flush(120), 0)
        consumer, read = Consumer({**settings, 'group.id': 'greedy', 'enable.auto.commit': False}), []
        consumer.assign([TopicPartition('doors', 0, OFFSET_BEGINNING)])
        harness.wait_until(
            lambda: read.extend(m.value() for m in consumer.consume(100, 0.1) if not m.error()) or len(read) >= len(values),
            'all is read',
            120,
        )
        consumer.close()
        self.assertEqual(read, values)
        self.assertGreater(min(self.throttled('Produce'), self.throttled('Fetch')), 0)

        self.running[1].kill()
        self.edgelog('quota', 'remove', '--client', 'greedy', '--read-only')
        self.assertEqual(self.listed(), [{**quota, 'consumer_byte_rate': None}])

    def test_a_default_quota_spares_the_overviews_and_the_others_are_told(self):
        self.prepare(1)
        self.launch(1)
        self.await_ready(1)
        self.edgelog('topic', 'create', 'doors', '--partitions', 1)
        self.edgelog('produce', 'doors', stdin=os.urandom(100_000).hex() + '\n')
        self.edgelog('group', 'seek', 'billing', '--topic', 'doors', '--to', 'start', '--yes')
        self.edgelog('quota', 'set', '--user', '*', '--read', '100', '--write', '100')
        for words in (['status'], ['group', 'list'], ['group', 'describe', 'billing']):
            done = self.call('edgelog', *words, '--brokers', self.bootstrap)
            self.assertIn('Brokers' if words == ['status'] else 'billing', done.stdout)
            self.assertNotIn('throttles', done.stderr)
        self.assertEqual(self.throttled('Fetch'), 0)
        told = 'throttles this client (id edgelog) because it is over a quota'
        self.assertIn(told, self.edgelog('consume', 'doors', '--values'))
        self.assertIn(told, self.edgelog('produce', 'doors', stdin=os.urandom(1000).hex() + '\n'))

    def test_a_question_that_a_default_quota_slows_is_told_so(self):
        self.prepare(1)
        self.launch(1)
        self.await_ready(1)
        self.edgelog('topic', 'create', 'doors', '--partitions', 1)
        self.edgelog('produce', 'doors', stdin=json.dumps({'n': 42, 'padding': os.urandom(100_000).hex()}) + '\n')
        self.edgelog('quota', 'set', '--user', '*', '--read', '10KiB')
        done = self.call('edgelog', 'query', 'SELECT n FROM doors', '--json', '--brokers', self.bootstrap)
        self.assertEqual(json.loads(done.stdout)['n'], 42)
        self.assertEqual(done.stderr.count('because it is over a quota'), 1, done.stderr)

    def test_a_restore_brings_back_the_quotas_of_the_backup(self):
        self.prepare(1)
        self.launch(1)
        self.await_ready(1)
        self.edgelog('quota', 'set', '--user', '*', '--read', '1MiB')
        saved, archive = self.listed(), self.folder / 'edgelog.backup'
        self.edgelog('backup', archive, '--root', self.folder)
        self.edgelog('quota', 'set', '--user', 'later', '--write', 'unlimited')
        self.assertEqual(len(self.listed()), 2)
        self.running[1].stop()
        self.edgelog('restore', archive, '--root', self.folder, '--data', self.data(1), '--node', 1, '--yes')
        self.launch(1)
        self.await_ready(1)
        self.assertEqual(self.listed(), saved)


class Limits(Brokers):
    def start_with(self, *flags):
        self.prepare(1)
        self.running[1] = self.start(
            'broker',
            self.bin / 'edgelog-broker',
            '--data',
            self.folder / 'log',
            '--listen',
            self.bootstrap,
            '--admin',
            self.admin(1)[7:],
            *flags,
        )
        self.await_ready(1)

    def assert_named(self, setting):
        self.assertIn(setting, self.alerts()['limit'])
        self.assertIn(setting, get(self.admin(1) + '/readyz')[1])
        self.assertIn(f'raise {setting}', self.running[1].log.read_text())

    def test_the_command_and_other_clients_get_past_one_that_took_all_connections(self):
        self.start_with('--connections-max', 20)
        for _ in range(100):
            self.addCleanup(socket.create_connection(('127.0.0.1', self.ports[1][0])).close)
        self.edgelog('topic', 'create', 'doors')
        producer = Producer({'bootstrap.servers': self.bootstrap, 'log_level': 0})
        producer.produce('doors', 'open')
        self.assertEqual(producer.flush(120), 0)
        self.assertEqual(self.values('doors'), ['open'])
        self.assert_named('connections_max')

    def test_a_client_that_makes_up_groups_leaves_room_for_others(self):
        self.start_with('--group-groups-max', 4, '--group-partitions', 1, '--group-rebalance-delay', '0s')
        self.edgelog('topic', 'create', 'doors')
        self.edgelog('produce', 'doors', stdin='open\n')

        def member(group, client):
            consumer = Consumer(
                {
                    'bootstrap.servers': self.bootstrap,
                    'group.id': group,
                    'client.id': client,
                    'log_level': 0,
                    'auto.offset.reset': 'earliest',
                }
            )
            self.addCleanup(consumer.close)
            consumer.subscribe(['doors'])
            return consumer

        for number in range(4):  # These are processes, because librdkafka 2.8 can hang while it closes such a consumer.
            flood = self.start(
                f'flood-{number}', 'kcat', '-b', self.bootstrap, '-X', 'client.id=flood', '-G', f'made-up-{number}', 'doors'
            )
            self.addCleanup(flood.kill)
        harness.wait_until(lambda: 'flood' in get(self.admin(1) + '/readyz')[1], 'a group is refused', 120)
        self.assertEqual(member('billing', 'billing').poll(120).value(), b'open')
        self.assert_named('group.groups_max')


class Sites(LinkCase):
    def test_a_throttled_site_is_named_keeps_its_backlog_and_loses_nothing(self):
        brokers, admin = f'127.0.0.1:{self.kafka}', f'127.0.0.1:{harness.free_port()}'
        flags = ['--brokers', brokers, '--mqtt', f'127.0.0.1:{self.mqtt}', '--admin', admin, '--topics', 'doors:1,cams:1']
        self.start_mosquitto()
        gateway = self.start('gateway', self.bin / 'edgelog-gateway', *flags, '--site-rates', 'a1=1KiB/0')
        self.start_agent('--uplink-port', self.mqtt)
        for _ in range(3):
            self.post('cams', 300_000)
        self.post('doors')

        def state():
            listed = self.call('edgelog', 'agent', 'list', '--json', '--brokers', brokers).stdout
            return [json.loads(line)['state'] for line in listed.splitlines()]

        self.wait(lambda: state() == ['throttled'], 'the site is listed as throttled')
        self.assertIn('held to the site rate: a1', self.call('edgelog', 'status', '--brokers', brokers).stdout)
        self.wait(lambda: metrics(self.admin).get('edgelog_agent_backlog_events') == 2, 'one picture and the door have arrived')
        gateway.stop()
        self.start('faster', self.bin / 'edgelog-gateway', *flags)
        self.await_acknowledged(4)
        self.assertEqual(self.call('edgelog', 'consume', 'cams', '--values', '--brokers', brokers).stdout.count('\n'), 3)
        self.wait(lambda: state() == ['online'], 'the site is listed as online')
