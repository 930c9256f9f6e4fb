"""A joining server takes over the nightly backup and the destinations of alerts."""

import contextlib
import io
import json
from unittest import mock

import backups
import inherited
import machine
import server

from tests.support import harness


class Joining(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.object(machine, 'replace', lambda path, text, *_, **__: path.write_text(text)))
        self.enterContext(mock.patch.object(server, 'has_our_logins', return_value=True))
        self.said = self.enterContext(contextlib.redirect_stderr(io.StringIO()))

    @contextlib.contextmanager
    def on(self, name):
        etc = self.folder / name
        (etc / 'watch').mkdir(parents=True, exist_ok=True)
        (etc / 'connections').mkdir()
        with (
            mock.patch.multiple(inherited, ETC=etc, WATCH=etc / 'watch.toml', Service=mock.DEFAULT),
            mock.patch.object(backups, 'CONFIG', etc / 'backup.toml'),
        ):
            yield etc

    def join(self, files, backup_flag=None):
        """The inviting server has these files. Returns the joining server's /etc/edgelog."""
        number = len(list(self.folder.iterdir()))
        with self.on(f'member{number}') as etc:
            for name, text in files.items():
                (etc / name).write_text(text)
            bundle = json.loads(json.dumps(inherited.collect()))
        with self.on(f'joiner{number}') as etc:
            backups.configure(backup_flag, is_new_server=False)
            inherited.take(bundle, backup_flag)
            return etc

    def backup_settings(self, files, backup_flag=None):
        return machine.read_toml(self.join(files, backup_flag) / 'backup.toml')

    def test_backups_go_on_with_their_key_in_a_folder_that_this_server_has(self):
        def settings(folder):
            return {'folder': str(folder), 'encrypt_to': ['age1x']}

        for folder, flag, used in (
            (self.folder, None, self.folder),
            (self.folder / 'absent', str(self.folder), self.folder),
            (self.folder / 'absent', None, backups.USUAL_FOLDER),
        ):
            self.assertEqual(self.said.getvalue(), '')
            files = {'backup.toml': f'folder = "{folder}"\nencrypt_to = ["age1x"]\n'}
            self.assertEqual(self.backup_settings(files, flag), settings(used))
        self.assertIn('absent, which this one lacks', self.said.getvalue())

    def test_only_a_decision_keeps_a_server_from_making_backups(self):
        self.assertEqual(self.backup_settings({})['folder'], str(backups.USUAL_FOLDER))
        self.assertEqual(self.backup_settings({'backup.off': ''}), {})
        self.assertEqual(self.backup_settings({'backup.toml': 'keep = 7\n'}, 'off'), {})

    def test_destinations_come_with_their_secrets_and_no_other(self):
        settings = 'kafka_config = "watch/kafka.toml"\n[[notify]]\nurl_file = "hook.url"\npassword_file = "watch/mail"\n'
        files = {'watch.toml': settings, 'hook.url': 'url', 'watch/mail': 'secret'}
        etc = self.join(files | {'watch/kafka.toml': 'own login', 'url': 'unrelated', 'backup.off': ''})
        self.assertEqual({str(file.relative_to(etc)): file.read_text() for file in etc.rglob('*') if file.is_file()}, files)

    def test_connections_come_with_their_passwords_but_a_sqlite_file_stays_with_one_server(self):
        shared = {
            'connections/db.toml': 'database = "postgresql://db/a"\npassword_file = "db.pw"\n',
            'connections/db.pw': 'secret',
        }
        with mock.patch.object(inherited.workers, 'installed', lambda: ['connect']), mock.patch.object(machine, 'directory'):
            etc = self.join(shared | {'connections/local.toml': 'database = "sqlite:a.db"\n'})
        self.assertEqual({f'connections/{file.name}': file.read_text() for file in (etc / 'connections').iterdir()}, shared)
