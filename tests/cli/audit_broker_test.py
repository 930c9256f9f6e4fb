#!/usr/bin/env python3
"""One broker's part of the audit trail: with an open port, on a full disk, and after a restore."""
import json
import os
import shutil
import subprocess
import sys

from estate import BASE, LOGS, harness, until


class Broker(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.log = LOGS['cloud-broker'](self.bin.absolute(), self.folder, BASE + 100, 1)
        self.process, self.data, self.edgelog = self.log.cluster.processes[0], self.log.cluster.directory(0), self.log.edgelog

    def actions(self, *flags):
        return [json.loads(line)['action'] for line in self.edgelog('audit', '--json', *flags).splitlines()]

    def command(self, *words, lines=b''):
        return subprocess.run([self.bin / 'edgelog', *words, '--brokers', self.log.brokers, '--kafka-config',
                               self.log.config('admin')], input=lines, capture_output=True, check=False)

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
            (self.data / 'other').write_bytes(bytes(shutil.disk_usage(self.data).free - (12 << 20)))
            until(lambda: self.command('produce', 'bulk', lines=lines.encode()).returncode, 'the disk is full')
            self.edgelog('consume', 'bulk', '--max', '1', user='billing')
            until(lambda: b'"kind":"audit"' in self.command('status', '--json').stdout, 'the alert')
            self.process.kill()
        with self.log:
            self.edgelog('topic', 'delete', 'bulk', '--yes')
            until(lambda: self.actions('--topic', 'bulk') == ['create-topic', 'read', 'delete-topic'], self.actions)
            self.assertNotIn(b'"kind":"audit"', self.command('status', '--json').stdout)


if __name__ == '__main__':
    sys.exit(harness.main())
