"""`edgelog setup --lake` with a real broker and a real worker. Its files are in a temporary folder, and systemd is a
stand-in that starts the worker with the settings that setup wrote."""
import contextlib
import io
import json
import ssl
import tomllib
import urllib.request
from pathlib import Path
from unittest import mock

import certificates
import lake
import machine
import server
import texts
import workers
from procs import Process, ready

from tests.connect.world import Connectors, free_port
from tests.support import harness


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
        units = {'connect': mock.Mock(start=self.start_worker, stop=self.worker.stop), 'console': mock.Mock()}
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
                run=lambda *words: self.call(*words, '--brokers', self.world.brokers).stdout,
            ),
            mock.patch.object(texts, 'KAFKA_CA', authority),
            contextlib.redirect_stderr(io.StringIO()),
        ):
            self.enterContext(patch)

    def start_worker(self, admin):
        if not self.worker.running():
            self.worker.start()
        harness.wait_until(lambda: ready(f'http://{admin}'), 'the worker is ready', 120, [self.worker])

    def tables(self):
        token = Path(tomllib.loads((self.folder / 'console.toml').read_text())['lake_token_file']).read_text().strip()
        url = tomllib.loads((self.folder / 'connect.toml').read_text())['lake']['server-1']['catalog']['url']
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=texts.KAFKA_CA)))
        with opener.open(
            urllib.request.Request(f'{url}/v1/namespaces/topics/tables', headers={'Authorization': f'Bearer {token}'})
        ) as reply:
            return [table['name'] for table in json.load(reply)['identifiers']]

    def test_the_tables_exist_when_it_ends_and_a_second_run_only_adds(self):
        self.assertRaisesRegex(machine.SetupError, 'edgelog topic create doors', lake.make_lake, self.place, ['doors'])
        self.assertNotIn('lake', (self.folder / 'connect.toml').read_text())
        for topic in ('doors', 'climate'):
            self.world.create(topic)
        for topics, tables, starts in ((['doors'], ['doors'], 1), (['doors'], ['doors'], 1), ([], ['doors'], 1),
                                       (['climate'], ['climate', 'doors'], 2)):
            lake.make_lake(self.place, topics)
            self.assertEqual((self.tables(), self.worker.starts), (tables, starts))
        self.assertEqual(
            tomllib.loads((self.folder / 'connect.toml').read_text())['lake']['server-1']['topics'], ['doors', 'climate']
        )
