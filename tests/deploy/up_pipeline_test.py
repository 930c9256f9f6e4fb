"""`./run up --pipeline` with logins, with a killed worker, and with mistakes in the folder."""

import os
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from procs import ready, wait_until

from tests.support import harness
from tests.support.installation import free_base_port

SECONDS = 240


class Up(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.pipeline = shutil.copytree(harness.ROOT / 'examples/pipeline', self.folder / 'my pipeline')
        self.base = free_base_port()

    def up(self, name, *flags, applies=True):
        return self.start(
            name,
            sys.executable,
            harness.ROOT / 'deploy/up.py',
            '--bin',
            self.bin,
            '--base-port',
            self.base,
            '--data',
            self.folder / 'data',
            *(['--pipeline', self.pipeline] if applies else []),
            *flags,
        )

    def await_line(self, up, words):
        wait_until(lambda: words in up.log.read_text(), f'it says "{words}"', SECONDS, [up])

    def refusal(self, name):
        up = self.up(name)
        self.assertEqual(up.child.wait(SECONDS), 1)
        return up.log.read_text()

    def test_mistakes_in_the_folder_are_named(self):
        script = self.pipeline / 'building.sql'
        good = script.read_text()
        script.write_text(good + 'INSERT INTO nowhere VALUES (1);')
        self.assertIn('building.sql: no such table: nowhere', self.refusal('script'))
        script.write_text(good)
        bundle = self.pipeline / 'fleet/homes/bundle.toml'
        good = bundle.read_text()
        bundle.write_text(good + 'timezone = "UTC"\n')
        self.assertRegex(self.refusal('bundle'), 'bundle.toml:4:.*timezone')
        bundle.write_text(good)
        with (self.pipeline / 'connect.toml').open('a') as settings:
            settings.write('tabel = "comfort"\n')
        self.assertRegex(self.refusal('settings'), 'connect.toml:.*tabel')
        shutil.rmtree(self.pipeline)
        self.assertIn('there is no folder', self.refusal('folder'))

    def test_a_copy_of_the_example_of_0_9_still_starts(self):
        (self.pipeline / 'fleet/homes/thermiq.toml').rename(self.pipeline / 'mapping.toml')
        shutil.rmtree(self.pipeline / 'fleet')
        for name in ('topics', 'rules', 'logins'):
            (self.pipeline / f'{name}.toml').unlink()
        settings = self.pipeline / 'connect.toml'
        settings.write_text(settings.read_text().replace('connection = "building"', 'database = "sqlite:building.db"'))
        up = self.up('up')
        self.await_line(up, 'Ctrl-C stops it')
        message = '-t', 'thermiq/TQ-1002/up', '-m', '{"data":{"temp":215}}'
        subprocess.run(['mosquitto_pub', '-h', '127.0.0.1', '-p', str(self.base + 700), '-q', '1', *message], check=True)
        consume = 'edgelog', 'consume', 'room-climate', '--from', 'start', '--brokers', f'127.0.0.1:{self.base}'
        harness.until(lambda: 'Bathroom' in self.call(*consume).stdout, up.tail, SECONDS)

    @pytest.mark.full
    def test_a_site_has_its_whole_bundle_and_keeps_its_zone_and_the_printed_command_applies_an_edit(self):
        (self.pipeline / 'fleet/sites.csv').write_text('agent,bundle,clock\nhome,homes,Europe/Amsterdam\n')
        with (self.pipeline / 'fleet/homes/bundle.toml').open('a') as bundle:
            bundle.write('time_zone = "${clock}"\nfilters = ["thermiq/+/up"]\n[stream.climate]\npriority = 7\n')
            bundle.write('[[input]]\nname = "doors"\nmapping = "json"\nfilters = ["events/#"]\n')
        up = self.up('first', '--zone', 'Asia/Tokyo')
        self.await_line(up, 'Ctrl-C stops it')
        self.assertEqual(up.stop(60), 0)
        up = self.up('second')
        self.await_line(up, '"devices"')
        brokers = '--brokers', f'127.0.0.1:{self.base}'
        self.assertIn('Asia/Tokyo', self.call('edgelog', 'site', 'list', *brokers).stdout)
        self.assertIn('"priority" = 7', (self.folder / 'data/home/agent.toml').read_text())
        port = re.search(r'"home": "127.0.0.1:(\d+)"', up.log.read_text().partition('"devices"')[2])[1]
        message = '-t', 'thermiq/TQ-1002/up', '-m', '{"ts":"2026-01-01T00:30:00","data":{"temp":215}}'
        subprocess.run(['mosquitto_pub', '-h', '127.0.0.1', '-p', port, '-q', '1', '-r', *message], check=True)
        consume = 'edgelog', 'consume', 'climate', '--from', 'start', '--json', *brokers
        harness.until(lambda: '"1767223800000"' in self.call(*consume).stdout, lambda: self.call(*consume), SECONDS)
        message = '-t', 'events/doors/front', '-m', '{"open":true}'
        subprocess.run(['mosquitto_pub', '-h', '127.0.0.1', '-p', port, '-q', '1', '-r', *message], check=True)
        consume = 'edgelog', 'consume', 'doors', '--from', 'start', *brokers
        harness.until(lambda: 'home/front' in self.call(*consume).stdout, 'the second input has its event', SECONDS)

        (self.pipeline / 'topics.toml').write_text('[climate]\nretention = "31d"\n')
        command = re.search(r'apply any other with: (.*)', up.log.read_text())[1]
        done = subprocess.run(['sh', '-c', command], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn('retention 31d instead of 30d', done.stdout)

    @pytest.mark.full
    def test_a_part_that_was_taken_out_of_the_folder_raises_no_alert(self):
        def workers():
            return self.call('edgelog', 'worker', 'list', '--brokers', f'127.0.0.1:{self.base}').stdout

        up = self.up('whole')
        self.await_line(up, 'Ctrl-C stops it')
        self.assertIn('room-climate', workers())
        self.assertEqual(up.stop(60), 0)
        shutil.rmtree(self.pipeline / 'queries')
        self.await_line(self.up('smaller'), 'Ctrl-C stops it')
        self.assertNotRegex(workers(), 'room-climate|Stopped|Shares')

    @pytest.mark.full
    def test_a_secured_site_without_a_pipeline_has_a_name_and_a_zone(self):
        up = self.up('up', '--secure', '--sites', 'old-mill', '--zone', 'Asia/Tokyo', applies=False)
        self.await_line(up, 'Ctrl-C stops it')
        login = '--brokers', f'127.0.0.1:{self.base}', '--kafka-config', self.folder / 'data/security/admin.toml'
        self.assertRegex(self.call('edgelog', 'site', 'list', *login).stdout, 'Old mill.*Asia/Tokyo')

    @pytest.mark.full
    def test_with_logins_it_has_what_a_server_has_and_a_killed_worker_returns(self):
        with (self.pipeline / 'topics.toml').open('a') as topics:
            topics.write('lake = "400d"\n')
        up = self.up('up', '--secure')
        self.await_line(up, 'Ctrl-C stops it')
        login = '--brokers', f'127.0.0.1:{self.base}', '--kafka-config', self.folder / 'data/security/admin.toml'
        self.assertEqual(
            self.call('edgelog', 'query', 'SELECT count(*) AS n FROM rooms', '--table', 'rooms', *login).stdout, 'n\n4\n'
        )
        self.assertRegex(self.call('edgelog', 'site', 'list', *login).stdout, 'Home.*Europe/Amsterdam')
        harness.until(lambda: 'in the lake for 400' in self.call('edgelog', 'topic', 'list', *login).stdout, up.tail, SECONDS)
        self.assertTrue((self.folder / 'data/sessions').is_dir())

        children = Path(f'/proc/{up.pid}/task/{up.pid}/children').read_text().split()
        (worker,) = (
            child
            for child in children
            if f'127.0.0.1:{self.base + 804}' in Path(f'/proc/{child}/cmdline').read_text()
            and Path(f'/proc/{child}/comm').read_text() == 'edgelog-connect\n'
        )
        os.kill(int(worker), signal.SIGKILL)
        self.await_line(up, 'connect was killed')
        wait_until(lambda: ready(f'http://127.0.0.1:{self.base + 804}'), 'the worker is back', SECONDS, [up])
        self.assertEqual(up.stop(60), 0)
