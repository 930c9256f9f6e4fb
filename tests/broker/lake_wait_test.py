"""Retention by age waits for the offsets of a lake's group and of its topics' sinks, on one broker and in a cluster."""

import os
import shutil
import subprocess

import pytest
from brokers import Brokers
from confluent_kafka import Consumer, TopicPartition

from tests.support import harness

PORT, GROUP, SINK, PARTITIONS = 23_640, 'connect-years.lake', 'connect-table', 3


class LakeWait(harness.TestCase):
    def begin(self, count):
        """Each partition has ten events, of which the lake has stored four, a sink eight, and other readers one."""
        self.brokers = Brokers(self.bin, self.folder, self.folder, PORT, nodes=count)
        self.addCleanup(self.brokers.stop)
        for process in self.brokers.processes if count == 1 else ():
            del process.command[process.command.index('--cluster') :]
        self.restart()
        self.edgelog('topic', 'create', 'doors', '--partitions', PARTITIONS)
        for partition in range(PARTITIONS):
            self.edgelog('produce', 'doors', '--partition', partition, stdin='{}\n' * 10)
        self.commit(GROUP, 4)
        self.commit(SINK, 8)
        self.commit('billing', 1)
        self.commit('connect-rooms.source', 1)

    def edgelog(self, *words, stdin=''):
        return self.call('edgelog', *words, '--brokers', self.brokers.bootstrap, stdin=stdin).stdout

    def commit(self, group, offset):
        consumer = Consumer({'bootstrap.servers': self.brokers.bootstrap, 'group.id': group})
        consumer.commit(offsets=[TopicPartition('doors', index, offset) for index in range(PARTITIONS)], asynchronous=False)
        consumer.close()

    def restart(self):
        for process in self.brokers.processes:
            process.stop()
        self.brokers.start()

    def await_events(self, count):
        harness.until(lambda: len(self.edgelog('consume', 'doors').splitlines()) == PARTITIONS * count, f'{count} events stay')

    def check_wait(self, count):
        self.begin(count)
        if (disk := shutil.disk_usage(self.folder)).free < disk.used:
            harness.skip('it needs half of the disk free')
        self.restart()  # Brokers read the offsets before they delete anything.
        self.edgelog('topic', 'set', 'doors', '--retention', '1s', '--yes')
        self.await_events(6)
        harness.until(lambda: f'Retention waits for {GROUP}' in self.edgelog('status'), 'the alert')
        self.restart()
        self.commit(GROUP, 7)
        self.await_events(3)
        self.commit(GROUP, 10)
        harness.until(lambda: f'Retention waits for {SINK}' in self.edgelog('status'), 'the alert for the sink')
        self.await_events(2)
        self.edgelog('group', 'delete', GROUP, '--yes')  # Without a lake, it waits for no sink.
        self.await_events(0)
        self.assertNotIn('waits for', self.edgelog('status'))

    def test_one_broker_keeps_what_the_lake_lacks_through_a_restart(self):
        self.check_wait(1)

    @pytest.mark.full
    def test_each_leader_of_a_cluster_does(self):
        self.check_wait(3)

    @pytest.mark.full
    def test_it_does_not_wait_on_a_disk_that_is_two_thirds_full(self):
        if (
            os.geteuid()
            or subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=600m', 'disk', self.folder], check=False).returncode
        ):
            harness.skip('it needs root, to mount a small disk')
        self.addCleanup(subprocess.run, ['umount', '--lazy', self.folder], check=False)
        self.begin(1)
        self.restart()
        self.edgelog('topic', 'set', 'doors', '--retention', '1s', '--yes')
        self.await_events(6)
        with (self.folder / 'filler').open('w') as filler:
            os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(self.folder).free - (190 << 20))
        self.await_events(0)
