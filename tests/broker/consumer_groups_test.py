"""Groups of the consumer protocol (KIP-848) through a restore."""

import json
import shutil
import sys

import pytest
from procs import ready, write_text

from tests.compat import packages
from tests.compat.raw import Connection
from tests.support import harness

pytestmark = [pytest.mark.full, pytest.mark.needs('confluent_kafka')]

FENCED = 110


class Restore(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.port, self.admin, self.root = harness.free_port(), f'127.0.0.1:{harness.free_port()}', self.folder / 'root'
        self.address, self.data = f'127.0.0.1:{self.port}', self.root / 'log'
        write_text(self.root / 'etc/edgelog/broker.toml', 'data = "/log"\n')
        self.start_broker()
        self.edgelog('topic', 'create', 'doors', '--partitions', 1)

    def start_broker(self):
        self.broker = self.start(
            'broker', self.bin / 'edgelog-broker', '--data', self.data, '--listen', self.address, '--admin', self.admin
        )
        harness.wait_until(lambda: ready(f'http://{self.admin}'), 'the broker is ready', 60, [self.broker])

    def edgelog(self, *words, stdin=''):
        done = self.call('edgelog', *words, '--brokers', self.address, stdin=stdin)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def group(self):
        return json.loads(self.edgelog('group', 'describe', 'doors', '--json'))

    def pass_through(self, reader, values):
        self.edgelog('produce', 'doors', stdin=''.join(f'{value}\n' for value in values))
        harness.wait_until(
            lambda: all(f'"value": "{value}"' in reader.tail(200) for value in values), 'all are read', 120, [reader]
        )
        harness.wait_until(lambda: self.group()['lag'] == 0, 'all are committed', 60, [reader])

    def test_a_consumer_that_outlives_a_restore_reads_what_takes_the_lost_offsets(self):
        reader = self.start(
            'reader',
            'env',
            f'PYTHONPATH={packages.confluent_kafka()}',
            'GROUP_PROTOCOL=consumer',
            sys.executable,
            harness.ROOT / 'tests/compat/clients/member.py',
            'read',
            self.address,
            'doors',
        )
        self.pass_through(reader, range(5))
        self.edgelog('backup', self.folder / 'backup', '--root', self.root)
        self.pass_through(reader, range(5, 10))
        self.broker.stop()
        self.edgelog('restore', self.folder / 'backup', '--root', self.root, '--yes')
        self.start_broker()
        self.pass_through(reader, range(100, 110))
        self.assertEqual([(each['committed'], each['end']) for each in self.group()['partition_list']], [(15, 15)])
        reader.stop()

    def test_a_restore_fences_members_once_and_refuses_their_commits(self):
        member = {'group': 'doors', 'member': 'one', 'rebalance_ms': 60_000, 'topics': ['doors'], 'owned': []}
        offsets = [{'name': 'doors', 'partitions': [{'index': 0, 'offset': 0}]}]
        with Connection(self.port) as client:
            epoch = client.call('ConsumerGroupHeartbeat', 1, epoch=0, **member)['epoch']
        self.edgelog('backup', self.folder / 'backup', '--root', self.root)
        self.broker.stop()
        shutil.rmtree(self.data)
        self.edgelog('restore', self.folder / 'backup', '--root', self.root, '--yes')
        self.start_broker()
        with Connection(self.port) as client:
            self.assertEqual(client.call('ConsumerGroupHeartbeat', 1, epoch=epoch, **member)['error'], FENCED)
            now = client.call('ConsumerGroupHeartbeat', 1, epoch=0, **member)['epoch']
            for lost in range(epoch, epoch + 5):
                answer = client.call('OffsetCommit', 9, group='doors', member='one', generation=lost, topics=offsets)
                self.assertNotEqual(answer['topics'][0]['partitions'][0]['error'], 0)
        self.broker.stop()
        self.start_broker()
        with Connection(self.port) as client:
            self.assertEqual(client.call('ConsumerGroupHeartbeat', 1, epoch=now, **member)['error'], 0)
