"""Tiered topics with real brokers and real S3 servers.

Faults      three brokers with disks of a tenth of the data are killed, frozen and replaced while the bucket fails
            now and then; kcat and Java then read each committed record once, from offset 0
LostDisks   all three disks are deleted and the cluster is restored from the bucket; a group continues, and sites
            report what was lost
Restores    rehearsals, take-overs and backup files, on one broker and a folder

  ./run e2e tiered                        all of it
  ./run e2e tiered Faults.test_garage     one class or test; --short has less data, ordinary disks and no Java
"""

import collections
import json
import os
import random
import re
import shutil
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import pytest
from brokers import Brokers
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from procs import Stack, get, metrics, ready, say, write_text

from tests.compat import kafka
from tests.restore import broker_test as restore
from tests.support import buckets, harness
from tests.support.harness import wait_until

BASE, TIMEOUT = 28_092, 180
TIERED = 'remote.storage.enable=true', 'retention.ms=-1'
SHORT_TAIL = 'local.retention.bytes=1', 'segment.bytes=1048576'


def remote_flags(settings):
    return [f'--remote-{key.replace("_", "-")}={value}' for key, value in settings.items()]


def keys_in(brokers, topic):
    """Each partition's committed keys, in order, as kcat reads them from the beginning."""
    done = subprocess.run(
        [
            'kcat',
            '-b',
            brokers,
            '-C',
            '-t',
            topic,
            '-o',
            'beginning',
            '-e',
            '-q',
            '-f',
            '%p %k\n',
            '-X',
            'check.crcs=true',
            '-X',
            'auto.offset.reset=error',
            '-m',
            '60',
        ],
        capture_output=True,
        text=True,
        timeout=900,
        check=True,
    )
    found = collections.defaultdict(list)
    for partition, key in map(str.split, done.stdout.splitlines()):
        found[int(partition)].append(int(key))
    return dict(found)


def tier_metric(admins, name):
    return sum(metrics(admin).get(f'edgelog_broker_tier_{name}', 0) for admin in admins)


class Base(harness.TestCase):
    def edgelog(self, *words, brokers=None):
        done = self.call('edgelog', *words, '--brokers', brokers or self.bootstrap, '--timeout', '60s')
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def create(self, topic, partitions, *settings):
        self.edgelog('topic', 'create', topic, '--partitions', partitions)
        self.edgelog('topic', 'set', topic, *settings, '--yes')


@pytest.mark.needs('apache_kafka', tier='full')
class Faults(Base):
    DISK_MIB, RECORD_BYTES, PARTITIONS = 96, 20_000, 3

    def mount(self, disk):
        disk.mkdir()
        if not self.args.short:
            subprocess.run(['mount', '-t', 'tmpfs', '-o', f'size={self.DISK_MIB}m', 'tmpfs', disk], check=True)
            self.addCleanup(subprocess.run, ['umount', '-l', disk], check=False)

    def produce(self, total_bytes, committed):
        """One transaction in five is aborted. A full disk or an election may abort others."""
        producer = Producer(
            {
                'bootstrap.servers': self.bootstrap,
                'transactional.id': 'writer',
                'log_level': 0,
                'transaction.timeout.ms': 120_000,
                'retry.backoff.ms': 50,
            }
        )
        producer.init_transactions(TIMEOUT)
        dice, key = random.Random(1), 0

        def finish(end):
            while True:
                try:
                    return end(TIMEOUT) or True
                except KafkaException as failure:
                    if failure.args[0].txn_requires_abort():
                        return False
                    if not failure.args[0].retriable():
                        raise

        while sum(map(len, committed.values())) * self.RECORD_BYTES < total_bytes or not self.faults_over.is_set():
            producer.begin_transaction()
            keys = range(key, key := key + (3 if self.args.short else 60))
            for each in keys:
                producer.produce(
                    'history', os.urandom(2000).ljust(self.RECORD_BYTES), str(each), partition=each % self.PARTITIONS
                )
            producer.flush(TIMEOUT)
            if dice.random() < 0.2 or not finish(producer.commit_transaction):
                finish(producer.abort_transaction)
                continue
            for each in keys:
                committed[each % self.PARTITIONS].append(each)
            time.sleep(0.02 if self.args.short else 0)

    def disturb(self, cluster, index, fault):
        broker = cluster.processes[index]
        say(f'  {fault} {broker.name}')
        if fault == 'freeze':
            broker.signal(signal.SIGSTOP)
            time.sleep(4)
            broker.signal(signal.SIGCONT)
        else:
            broker.kill()
            for each in cluster.directory(index).iterdir() if fault == 'replace' else ():
                shutil.rmtree(each) if each.is_dir() else each.unlink()
            time.sleep(1)
            broker.start()
        cluster.await_ready(index, TIMEOUT)

    def java_keys(self, count):
        done = kafka.java(
            'org.apache.kafka.tools.consumer.ConsoleConsumer',
            '--bootstrap-server',
            self.bootstrap,
            '--topic',
            'history',
            '--from-beginning',
            '--isolation-level',
            'read_committed',
            '--max-messages',
            str(count),
            '--timeout-ms',
            '120000',
            '--formatter-property',
            'print.key=true',
            '--formatter-property',
            'print.value=false',
            timeout=1200,
        )
        return sorted(int(line) for line in done.stdout.splitlines() if line.isdigit())

    def run_faults(self, store):
        relay = self.enterContext(buckets.Relay(self.enterContext(store), fail_share=0.1))
        cluster = Brokers(
            self.bin,
            self.folder,
            self.folder / 'logs',
            BASE,
            arguments=(*remote_flags(relay.settings('log')), '--remote-upload-interval=1s', '--disk-reserve=8MiB'),
        )
        for index in range(3):
            self.mount(cluster.directory(index))
        self.addCleanup(cluster.stop)
        self.bootstrap = cluster.start().bootstrap
        self.create('history', self.PARTITIONS, *TIERED, *(SHORT_TAIL if self.args.short else ()))
        total = 8 << 20 if self.args.short else 10 * self.DISK_MIB << 20
        committed, self.faults_over = {partition: [] for partition in range(self.PARTITIONS)}, threading.Event()
        with ThreadPoolExecutor(1) as threads:
            producing = threads.submit(self.produce, total, committed)
            faults = ['replace', 'kill', 'freeze'] if self.args.short else ['kill', 'freeze', 'replace'] * 2 + ['replace']
            try:
                for step, fault in enumerate(faults):
                    share = total * (step + 1) // (len(faults) + 1) // self.RECORD_BYTES
                    wait_until(
                        lambda share=share: producing.done() or sum(map(len, committed.values())) >= share,
                        'the producer gets on',
                        600,
                        cluster.processes,
                    )
                    self.disturb(cluster, (step + step // 3) % 3, fault)
            finally:
                self.faults_over.set()
            producing.result()
        count = sum(map(len, committed.values()))

        def read_all():  # A commit returns before its markers are written.
            found = keys_in(self.bootstrap, 'history')
            return sum(map(len, found.values())) >= count and found

        self.assertEqual(harness.until(read_all, f'kcat reads {count} records', TIMEOUT), committed)
        self.assertGreater(tier_metric(cluster.admins(), 'downloaded_bytes_total'), 0)
        self.assertGreater(sum(relay.counts[fault] for fault in relay.faults), 0)
        if not self.args.short:
            self.assertEqual(self.java_keys(count), sorted(key for keys in committed.values() for key in keys))
        say(f'  {count * self.RECORD_BYTES >> 20} MiB read back; requests and faults: {dict(relay.counts)}')

    @pytest.mark.full
    @pytest.mark.needs('seaweedfs')
    def test_seaweedfs(self):
        self.run_faults(buckets.SeaweedFS(self.folder))

    @pytest.mark.check('--short')
    @pytest.mark.again('long')
    @pytest.mark.needs('garage')
    def test_garage(self):
        self.run_faults(buckets.Garage(self.folder))


@pytest.mark.check('--short')
@pytest.mark.needs('garage')
class LostDisks(restore.Pipeline):
    def setUp(self):
        harness.TestCase.setUp(self)
        self.relay = self.enterContext(buckets.Relay(self.enterContext(buckets.Garage(self.folder))))
        self.remote = self.relay.settings('log')
        self.cluster = Brokers(
            self.bin,
            self.folder,
            self.folder / 'logs',
            BASE,
            arguments=(*remote_flags(self.remote), '--remote-upload-interval=1s'),
        )
        self.stack = Stack(
            self.bin, self.folder, BASE, restore.SITES, ['doors:3', '*'], self.cluster.bootstrap, gateway_args=['--tiered=true']
        )
        self.addCleanup(self.cluster.stop)
        self.addCleanup(self.stack.stop)
        self.cluster.start()
        self.stack.start()
        self.sites = [restore.Site(self, name) for name in restore.SITES]

    def consume(self, count):
        """The group's next events. It commits their offsets."""
        with closing(
            Consumer(
                {
                    'bootstrap.servers': self.stack.brokers,
                    'group.id': 'billing',
                    'log_level': 0,
                    'enable.auto.commit': False,
                    'auto.offset.reset': 'earliest',
                }
            )
        ) as consumer:
            consumer.assign([TopicPartition('doors', i) for i in range(3)])
            seen, deadline = collections.Counter(), time.monotonic() + TIMEOUT
            while seen.total() < count and time.monotonic() < deadline:
                if (message := consumer.poll(1)) and not message.error() and message.value():
                    seen[message.key().decode().partition('/')[0], int(json.loads(message.value())['n'])] += 1
            consumer.commit(asynchronous=False)
            return seen

    def send_batches(self, batches):
        for _ in range(batches):
            for site in self.sites:
                site.send(5)
            time.sleep(0.03)
        for site in self.sites:
            site.drain()

    def rehearsal_report(self):
        shutil.rmtree(self.folder / 'trial', ignore_errors=True)
        return self.call('edgelog', 'restore', self.remote['url'], '--root', self.root_with_settings('trial')).stdout

    def root_with_settings(self, name):
        write_text(self.folder / name / 'etc/edgelog/broker.toml', '[remote]\n' + self.relay.toml('log'))
        return self.folder / name

    def test_consumers_continue_and_sites_name_what_was_lost(self):
        self.edgelog('topic', 'create', 'scratch')
        self.send_batches(150)
        before = self.consume(1000)
        uploaded = self.all_sent()

        def complete_report():
            doors = re.search(r'doors +0 +([\d,]+) ', report := self.rehearsal_report())
            # The group has committed once.
            return (
                doors
                and int(doors[1].replace(',', '')) >= uploaded.total()
                and any(b'billing' in path.read_bytes() for path in (self.folder / 'trial').rglob('*.log'))
                and report
            )

        self.assertIn(
            'leave the other servers alone', harness.until(complete_report, 'a backup names the events and the offsets', TIMEOUT)
        )
        self.relay.dead, dead_ms = 'drop', int(time.time() * 1000)
        self.send_batches(4)
        for index, broker in enumerate(self.cluster.processes):
            broker.kill()
            shutil.rmtree(self.cluster.directory(index))
        self.relay.dead, self.relay.fail_share = None, 0.1
        rounds = metrics(self.stack.admins()[0])['edgelog_gateway_look_rounds_total']

        report = self.edgelog(
            'restore',
            self.remote['url'],
            '--take-over',
            '--root',
            self.root_with_settings('root'),
            '--data',
            self.cluster.directory(0),
        )
        self.assertRegex(report, r'scratch +0 +0  an unknown number \(not in the bucket\)')
        self.cluster.start(TIMEOUT)
        self.send_batches(2)
        rounds = metrics(self.stack.admins()[0])['edgelog_gateway_look_rounds_total'] - rounds
        stored = self.check_losses(dead_ms)
        self.assertEqual((self.all_sent() - stored).total(), 4 * 5)  # of the site without copies
        self.assertEqual(before + self.consume(stored.total() - before.total()), stored)
        say(f'  the looks of the sites took {rounds:.0f} rounds\n{report}')


class OneBroker(Base):
    """A broker with a folder as its bucket, and the tiered topic `history`."""

    def setUp(self):
        super().setUp()
        self.bucket = self.folder / 'bucket'
        self.original = self.launch('original')
        self.bootstrap = self.original.address
        self.create('history', 1, *TIERED, *SHORT_TAIL)

    def launch(self, name, remote=None):
        address, admin = (f'127.0.0.1:{port}' for port in buckets.distinct_ports(2))
        broker = self.start(
            name,
            self.bin / 'edgelog-broker',
            '--data',
            self.folder / name,
            '--listen',
            address,
            '--admin',
            admin,
            *remote_flags(remote or {'url': self.bucket}),
            '--remote-upload-interval=1s',
        )
        broker.address, broker.admin = address, f'http://{admin}'
        wait_until(lambda: ready(broker.admin), f'{name} is ready', TIMEOUT, [broker])
        return broker

    def write(self, broker, keys, topic='history'):
        producer = Producer({'bootstrap.servers': broker.address, 'log_level': 0, 'batch.size': 100_000})
        for key in keys:
            producer.produce(topic, bytes(20_000), str(key))
        self.assertEqual(producer.flush(TIMEOUT), 0)

    def await_backup_of(self, offset, *flags, topic='history'):
        def report():
            shutil.rmtree(self.folder / 'trial', ignore_errors=True)
            time.sleep(0.2)
            return self.call('edgelog', 'restore', self.bucket, '--root', self.folder / 'trial', *flags).stdout

        wait_until(lambda: re.search(rf'{topic} +0 +{offset:,} ', report()), 'a backup has it', TIMEOUT)

    def restore(self, name, source, *flags):
        return self.edgelog('restore', source, '--root', self.folder / 'root', '--data', self.folder / name, *flags)

    def objects(self, ending='.batches'):
        # Unlike glob, walk passes over a folder that the sweep removes meanwhile.
        return {Path(folder, name) for folder, _, names in os.walk(self.bucket) for name in names if name.endswith(ending)}

    def await_note(self, broker, words):
        wait_until(lambda: words in get(f'{broker.admin}/readyz')[1], f'/readyz says "{words}"', TIMEOUT, [broker])

    def await_trimmed(self, name):
        wait_until(
            lambda: sum(stat.st_size for stat in harness.segment_stats(self.folder / name)) < 3 << 20,
            'the disk holds only the tail',
            TIMEOUT,
        )


@pytest.mark.check('--short')
class Restores(OneBroker):
    def test_a_rehearsal_harms_nothing_and_a_take_over_stops_the_original(self):
        self.create('states', 1, 'cleanup.policy=compact')
        self.write(self.original, range(5), 'states')
        self.write(self.original, range(300))
        self.await_backup_of(300)
        self.await_backup_of(5, topic='states')  # It waits for the interval, which the short tail of `history` does not.
        self.await_trimmed('original')
        originals = self.objects()
        self.assertIn('Unless this is a rehearsal', self.restore('rehearsal', self.bucket))
        rehearsal = self.launch('rehearsal')
        self.await_note(rehearsal, '--take-over')
        self.write(rehearsal, range(1000, 1010))
        self.assertEqual(keys_in(rehearsal.address, 'history'), {0: [*range(300), *range(1000, 1010)]})
        self.assertEqual(keys_in(rehearsal.address, 'states'), {0: [*range(5)]})
        wait_until(lambda: self.objects() - originals, 'the rehearsal uploads', TIMEOUT)
        own = self.objects() - originals
        self.edgelog('topic', 'delete', 'history', '--yes', brokers=rehearsal.address)
        self.assertIn(
            'not the sole owner',
            self.call('edgelog', 'topic', 'purge', 'history', '--yes', '--brokers', rehearsal.address).stderr,
        )
        self.assertLessEqual(own, self.objects())
        ambiguous = 'restore', self.bucket, '--root', self.folder / 'x', '--dry-run'
        harness.until(
            lambda: '--generation' in self.call('edgelog', *ambiguous).stderr,
            "a restore needs a choice once the rehearsal's backup is the newer one",
            TIMEOUT,
        )
        rehearsal.stop()

        self.write(self.original, range(300, 400))
        self.assertRegex(self.edgelog('topic', 'describe', 'history'), r'IN BUCKET.*\n.* MiB')
        self.assertEqual(keys_in(self.bootstrap, 'history'), {0: [*range(400)]})
        self.await_backup_of(400)
        self.restore('heir', self.bucket)
        heir = self.launch('heir')
        self.edgelog('restore', '--take-over', '--from-running', '--root', self.folder / 'root', brokers=heir.address)
        self.await_note(self.original, 'a restored cluster has taken over')
        self.assertIn('has taken over', self.call('edgelog', 'status', '--brokers', self.bootstrap).stdout)
        self.assertEqual(keys_in(heir.address, 'history'), {0: [*range(400)]})
        for topic in ('history', 'states'):
            self.edgelog('topic', 'delete', topic, '--yes', brokers=heir.address)

        def is_swept():  # The take-over sets its share aside a moment later.
            for topic in ('history', 'states'):
                self.call('edgelog', 'topic', 'purge', topic, '--yes', '--brokers', heir.address)
            return not originals & self.objects()

        harness.until(is_swept, 'the heir erases what it took over', TIMEOUT, pause=1)

    def test_a_file_finds_its_history_after_the_bucket_has_moved_on(self):
        self.write(self.original, range(300))
        self.await_backup_of(300)
        self.await_trimmed('original')
        self.write(self.original, range(300, 310))
        write_text(self.folder / 'root/etc/edgelog/broker.toml', f'[remote]\nurl = "{self.bucket}"\n')
        self.edgelog('topic', 'create', 'edgelog.sites')  # This keeps the backup's own record out of the bucket.
        self.edgelog('backup', self.folder / 'file', '--root', self.folder / 'root')
        self.assertLess((self.folder / 'file').stat().st_size, 4 << 20)
        manifests = self.objects(('.manifest', '.manifest.spare'))
        self.write(self.original, range(310, 500))
        self.await_backup_of(500)
        self.original.stop()
        for path in manifests:  # as the sweep does
            path.unlink(missing_ok=True)

        shutil.rmtree(self.folder / 'root')
        self.assertNotIn('Lost', self.restore('whole', self.folder / 'file', '--take-over', '--as-of-file', '--yes'))
        whole = self.launch('whole')
        self.write(whole, range(1000, 1200))
        self.await_backup_of(510)
        self.await_trimmed('whole')
        self.assertEqual(keys_in(whole.address, 'history'), {0: [*range(310), *range(1000, 1200)]})

        refused = self.call('edgelog', 'restore', self.folder / 'file', '--root', self.folder / 'x', '--url', '/gone')
        self.assertIn('give the history up', refused.stderr)
        self.assertIn('history-0: offsets 0 to ', self.restore('short', self.folder / 'file', '--without-history', '--yes'))

    def test_a_copied_directory_begins_a_generation_of_its_own(self):
        self.write(self.original, range(100))
        self.await_backup_of(100)
        self.original.stop()
        shutil.copytree(self.folder / 'original', self.folder / 'copy')
        originals, copy = self.objects(), self.launch('copy')
        self.await_note(copy, '--take-over')
        self.write(copy, range(10))
        wait_until(lambda: self.objects() - originals, 'the copy uploads', TIMEOUT)
        self.assertFalse({path.parents[2] for path in self.objects() - originals} & {path.parents[2] for path in originals})

    def test_records_behind_an_open_transaction_count_as_waiting(self):
        producer = Producer(
            {'bootstrap.servers': self.bootstrap, 'transactional.id': 'slow', 'log_level': 0, 'transaction.timeout.ms': 600_000}
        )
        producer.init_transactions(TIMEOUT)
        producer.begin_transaction()
        producer.produce('history', b'open', '0')
        self.assertEqual(producer.flush(TIMEOUT), 0)
        self.await_note(self.original, 'the open transaction at offset 0 holds them back')
        self.assertEqual(get(f'{self.original.admin}/readyz')[0], 503)
        status = self.call('edgelog', 'status', '--brokers', self.bootstrap)
        self.assertEqual(status.returncode, 1)
        self.assertRegex(status.stdout, r'(?s)The bucket needs attention.*Uploads of history-0 are behind')
        producer.commit_transaction(TIMEOUT)
        self.await_backup_of(2)
        wait_until(lambda: ready(self.original.admin), 'it is ready again', TIMEOUT)

    def test_check_config_names_a_folder_that_is_not_mounted(self):
        self.write(self.original, range(10))
        self.await_backup_of(10)
        flags = '--check-config', '--data', self.folder / 'original', '--remote-url'
        self.assertEqual(self.call('edgelog-broker', *flags, self.bucket).returncode, 0)
        done = self.call('edgelog-broker', *flags, self.folder / 'unmounted')
        self.assertEqual(done.returncode, 2)
        self.assertIn('mount the folder', done.stderr)


def setup_module():
    if not harness.options.short and not os.environ.get('EDGELOG_OWN_MOUNTS'):
        if subprocess.run(['unshare', '--mount', 'true'], capture_output=True, check=False).returncode:
            harness.skip('no right to mount a tmpfs; --short needs none')
        os.environ['EDGELOG_OWN_MOUNTS'] = '1'
        harness.restart_under('unshare', '--mount')
