"""One broker's part of the audit trail: with an open port, on a full disk, and after a restore."""

import json
import os
import shutil
import subprocess

import pytest

from tests.support import harness
from tests.support.estate import BASE, LOGS, until

pytestmark = pytest.mark.full


class Broker(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.log = LOGS['cloud-broker'](self.bin.absolute(), self.folder, BASE + 100, 1)
        self.process, self.data, self.edgelog = self.log.cluster.processes[0], self.log.cluster.directory(0), self.log.edgelog

    def actions(self, *flags):
        return [json.loads(line)['action'] for line in self.edgelog('audit', '--json', *flags).splitlines()]

    def command(self, *words, lines=b''):
        return subprocess.run(
            [
                self.bin / 'edgelog',
                *words,
                '--brokers',
                self.log.brokers,
                '--kafka-config',
                self.log.config('admin'),
                '--timeout',
                '3s',
            ],
            input=lines,
            capture_output=True,
            check=False,
        )

    def fill_disk(self):
        """Another program takes most of the broker's reserve, and whatever the broker frees. It leaves so little that
        the broker cannot write again in between, even after it has given up its own spare room."""
        with open(self.data / 'other', 'ab') as other:
            other.write(bytes(max(0, shutil.disk_usage(self.data).free - (4 << 20))))

    def test_a_broker_with_an_open_port_refuses_viewers(self):
        self.process.command += ['--listen', f'127.0.0.1:{BASE + 100}']
        with self.log:
            viewer = 'user', 'add', 'caretaker', '--role', 'viewer', '--sites', 'north'
            self.assertIn('open port', self.edgelog(*viewer, code=1))
            self.assertIn('no access control', self.call('edgelog', *viewer, '--brokers', f'127.0.0.1:{BASE + 100}').stderr)
            self.assertIn('no audit trail yet', self.edgelog('audit', code=1))

    def test_a_start_on_a_copy_of_the_data_is_recorded_once(self):
        with self.log:
            self.edgelog('audit', '--enable')
        shutil.copytree(self.data.rename(self.folder / 'original'), self.data)
        for topic in ('first', 'second'):
            with self.log:
                self.edgelog('topic', 'create', topic)
                until(lambda topic=topic: self.actions('--topic', topic), 'the entries of this start')
                self.assertEqual(self.actions('--action', 'restore'), ['restore'])

    def test_a_full_disk_raises_the_alert_can_be_emptied_and_loses_no_entry(self):
        self.data.mkdir()
        if subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=200m', 'tmpfs', self.data], check=False).returncode:
            harness.skip('no right to mount')
        self.addCleanup(subprocess.run, ['umount', '-l', self.data], check=False)
        with self.log:
            self.edgelog('audit', '--enable')
            self.edgelog('topic', 'create', 'bulk')
            self.log.add_user('billing', 'reader', '--topics', 'bulk')
            lines = (os.urandom(100_000).hex() + '\n') * 300
            self.edgelog('produce', 'bulk', lines=lines)
            until(lambda: self.fill_disk() or self.command('produce', 'bulk', lines=lines.encode()).returncode, 'a refusal')
            until(lambda: self.fill_disk() or 'disk_reserve' in self.process.tail(50), 'the broker says why')
            for count in (5000, 500, 50, 5, 1):  # The trail's file has room of its own.
                while not self.command('produce', 'edgelog.audit', lines=b'{"action":"filler"}\n' * count).returncode:
                    self.fill_disk()
            self.edgelog('consume', 'bulk', '--max', '1', user='billing')
            until(lambda: self.fill_disk() or b'"kind":"audit"' in self.command('status', '--json').stdout, 'the alert')
            self.process.kill()
            self.process.start()  # It serves, although a full disk keeps it from being ready.
            self.log.await_login()
            self.edgelog('topic', 'delete', 'bulk', '--yes')
            until(lambda: self.actions('--topic', 'bulk') == ['create-topic', 'read', 'delete-topic'], self.actions)
            self.assertNotIn(b'"kind":"audit"', self.command('status', '--json').stdout)
