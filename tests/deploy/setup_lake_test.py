"""`edgelog setup --lake` with a real broker and a real worker. Its files are in a temporary folder, and systemd is a
stand-in that starts the worker with the settings that setup wrote."""

import argparse
import contextlib
import io
import json
import os
import shutil
import ssl
import tomllib
import urllib.request
from pathlib import Path
from unittest import mock

import certificates
import default_lake
import lake
import machine
import server
import texts
import toml_edits
import workers
from procs import Process, ready

from tests.connect.world import Connectors, free_port
from tests.support import harness


def test_ending_the_lake_keeps_the_comments_of_what_follows():
    own = '[lake.a]\n# Ours\ntopics = [\n  "water",\n]\n\n# Its catalog\n[lake.a.catalog]\nlisten = "x"  # here\n\n'
    for rest in ('', '# [sink.later]', '# Billing\n\n  # Ask first.\n[sink.b]\nurl = "y"\n', '# Other\n[lake.ab]\nurl = "z"\n'):
        assert toml_edits.without_table(f'admin = "x"\n\n{own}{rest}', 'lake', 'a') == f'admin = "x"\n\n{rest}'


class SetupLake(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.world, self.place, self.admin = (
            self.enterContext(Connectors(self.bin)),
            texts.Place('127.0.0.1'),
            f'127.0.0.1:{free_port()}',
        )
        for name in ('ca', 'connect', 'console'):
            (self.folder / name).mkdir()
        authority = certificates.make_ca(self.folder / 'ca')
        certificates.make_server(self.folder / 'ca', ['127.0.0.1'])
        (self.folder / 'connect.toml').write_text(f'brokers = ["{self.world.brokers}"]\nadmin = "{self.admin}"\n[kafka]\n')
        (self.folder / 'console.toml').write_text('[kafka]\n')
        self.worker = Process(
            'connect', [self.bin / 'edgelog-connect', '--config', self.folder / 'connect.toml'], self.folder / 'log'
        )
        self.addCleanup(self.worker.stop)
        units = {
            'connect': mock.Mock(start=self.start_worker, stop=self.worker.stop, show=lambda _: os.getuid(), group=os.getgid),
            'console': mock.Mock(),
        }
        for patch in (
            mock.patch.multiple(lake, ETC=self.folder, FOLDER=self.folder / 'lake', PORT=free_port(), Service=units.get),
            mock.patch.multiple(
                server,
                CA=self.folder / 'ca',
                has_our_logins=lambda: True,
                start_console=mock.DEFAULT,
                every_address=lambda: '127.0.0.1',
            ),
            mock.patch.multiple(workers, ETC=self.folder, installed=lambda: ['connect']),
            mock.patch.multiple(
                machine,
                replace=lambda path, text, *_: path.write_text(text),
                run=self.run_program,
            ),
            mock.patch.multiple(default_lake, ETC=self.folder, Service=units.get),
            mock.patch.object(texts, 'KAFKA_CA', authority),
            contextlib.redirect_stderr(io.StringIO()),
        ):
            self.enterContext(patch)

    def run_program(self, program, *words):
        return '' if program == 'systemctl' else self.call(program, *words, '--brokers', self.world.brokers).stdout

    def set_up_lake(self, is_new=False, **flags):
        """Returns what setup says of it at its end."""
        args = argparse.Namespace(**{'lake': [], 'no_lake': False, 'union_read': False} | flags)
        with contextlib.redirect_stdout(io.StringIO()) as printed, mock.patch('sys.stdin', io.StringIO()):
            default_lake.plan(args, is_new=is_new)
            default_lake.settle(self.place, args)
            lake.make_lake(self.place, args.lake)
            default_lake.report(self.place)
        return printed.getvalue()

    def await_kept(self, text):
        harness.until(lambda: text in self.run_program('edgelog', 'topic', 'list'), self.worker.tail)

    def start_worker(self, admin):
        if not self.worker.running():
            self.worker.start()
        harness.wait_until(lambda: ready(f'http://{admin}'), 'the worker is ready', 120, [self.worker])

    def tables(self):
        token = Path(tomllib.loads((self.folder / 'console.toml').read_text())['lake_token_file']).read_text().strip()
        url = tomllib.loads((self.folder / 'connect.toml').read_text())['lake']['server-1']['catalog']['url']
        opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}),
            urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=texts.KAFKA_CA)),
        )
        with opener.open(
            urllib.request.Request(f'{url}/v1/namespaces/topics/tables', headers={'Authorization': f'Bearer {token}'})
        ) as reply:
            return [table['name'] for table in json.load(reply)['identifiers']]

    def test_the_tables_exist_when_it_ends_and_a_second_run_only_adds(self):
        self.assertRaisesRegex(machine.SetupError, 'edgelog topic create doors', lake.make_lake, self.place, ['doors'])
        self.assertNotIn('lake', (self.folder / 'connect.toml').read_text())
        for topic in ('doors', 'climate'):
            self.world.create(topic)
        for topics, tables, starts in (
            (['doors'], ['doors'], 1),
            (['doors'], ['doors'], 1),
            ([], ['doors'], 1),
            (['climate'], ['climate', 'doors'], 2),
        ):
            lake.make_lake(self.place, topics)
            self.assertEqual((self.tables(), self.worker.starts), (tables, starts))
        self.assertEqual(
            tomllib.loads((self.folder / 'connect.toml').read_text())['lake']['server-1']['topics'], ['doors', 'climate']
        )

    def test_a_new_server_keeps_ten_years_before_its_topics_exist_until_that_is_declined(self):
        said = self.set_up_lake(is_new=True)
        for words in ('climate, energy, water for ten years', '--no-lake', '--lake doors'):
            self.assertIn(words, said)
        self.assertEqual(lake.own_settings(self.place)['catalog']['listen'], f'127.0.0.1:{lake.PORT}')
        self.assertEqual(self.call('edgelog-connect', '--config', self.folder / 'connect.toml', '--check-config').returncode, 0)
        self.world.create('water')
        self.await_kept('in the lake for 3')
        self.assertEqual((self.set_up_lake(), self.worker.starts), (said, 1))
        self.assertRaisesRegex(machine.SetupError, 'no topic door ', self.set_up_lake, lake=['door'])
        self.assertIn('doors without limit', self.set_up_lake(lake=['climate', 'doors']))
        self.world.create('doors')
        harness.until(lambda: self.tables() == ['doors', 'water'], self.worker.tail)

        self.set_up_lake(no_lake=True)
        self.assertIn('--union-read', self.set_up_lake())
        self.assertEqual((self.worker.running(), workers.has_work('connect')), (False, False))
        self.assertNotIn('in the lake', self.run_program('edgelog', 'topic', 'list'))
        self.assertTrue((self.folder / 'lake/topics/water').exists())

    def test_a_new_server_can_decline_its_lake(self):
        self.set_up_lake(is_new=True, no_lake=True)
        self.assertFalse(workers.has_work('connect'))

    def test_an_older_server_gets_union_read_only_by_its_flag(self):
        self.world.create('doors')
        self.assertIn('--union-read', self.set_up_lake(lake=['doors']))
        self.assertIn('keeps doors without limit', self.set_up_lake(union_read=True))
        self.await_kept('in the lake without limit')

    def test_a_lost_lake_begins_again_unless_its_disk_may_only_be_absent(self):
        self.world.create('water')
        self.set_up_lake(is_new=True)
        self.worker.stop()
        shutil.rmtree(lake.FOLDER)
        with mock.patch.object(lake, 'FSTAB', self.folder / 'fstab'):
            lake.FSTAB.write_text(f'LABEL=lake {self.folder}/ ext4 nofail 0 2\n')
            self.assertRaisesRegex(machine.SetupError, 'not mounted', lake.replace_if_lost, self.place)
        lake.FOLDER.mkdir()
        lake.replace_if_lost(self.place)
        lake.FOLDER.rmdir()  # A mount point has stayed empty.
        lake.replace_if_lost(self.place)
        self.assertTrue((lake.FOLDER / '.edgelog-bucket').exists())

    def test_a_purge_neither_opens_an_older_lake_nor_keeps_one_announced(self):
        config = self.folder / 'connect.toml'
        bare = config.read_text()
        self.world.create('water')
        (lake.FOLDER / 'topics').mkdir(parents=True)
        self.assertIn('--union-read', self.set_up_lake(is_new=True))
        self.set_up_lake(union_read=True)
        self.await_kept('in the lake')
        self.worker.stop()
        config.write_text(bare)
        self.set_up_lake(no_lake=True)
        self.assertNotIn('in the lake', self.run_program('edgelog', 'topic', 'list'))
