"""`edgelog setup --from`: which backup it takes, what it refuses, and a whole recovery by the manual."""

import argparse
import contextlib
import io
import re
from datetime import UTC, datetime
from pathlib import Path
from unittest import mock

import machine
import pytest
import recovery
import server
from machine import SetupError

from tests.deploy.everything import OUTSIDE, Receiver, write
from tests.deploy.history import History
from tests.deploy.installed_server import InstalledServer, ip, make_network
from tests.support import harness

NOW = datetime(2027, 1, 4, 12, tzinfo=UTC)


class Folder(harness.TestCase):
    def add(self, *names):
        for name in names:
            (self.folder / f'edgelog-{name}').touch()

    def newest(self):
        return recovery.newest_backup(self.folder, NOW).name

    def test_the_newest_complete_backup_is_chosen_by_its_name(self):
        self.assertRaisesRegex(SetupError, 'has no backup', self.newest)
        self.add('0000000a-2027-01-04T041000Z.backup.age', '0000000a-2027-01-03T041000Z.backup')
        self.add('0000000a-last.incomplete', '0000000a-lake-server-1', 'backup.partial')
        self.assertEqual(self.newest(), 'edgelog-0000000a-2027-01-04T041000Z.backup.age')

    def test_the_backup_of_an_empty_replacement_is_not_taken_for_the_newest(self):
        self.add('0000000a-2027-01-02T041000Z.backup', '0000000a-2027-01-03T041000Z.backup', '0000000b-2027-01-04T090000Z.backup')
        self.assertRaisesRegex(SetupError, '(?s)2 clusters.*0000000a-2027-01-03.*0000000b-2027-01-04', self.newest)

    def test_a_backup_from_a_wrong_clock_is_not_taken_for_the_newest(self):
        self.add('0000000a-2027-01-04T041000Z.backup', '0000000a-2035-01-01T041000Z.backup')
        self.assertRaisesRegex(SetupError, '2035.*future', self.newest)


class Steps(harness.TestCase):
    """The restore itself is a mock, which writes the broker's settings."""

    def setUp(self):
        super().setUp()
        self.broker, self.file = self.folder / 'broker.toml', self.folder / 'mine.backup'
        self.file.touch()
        self.restore = mock.Mock(side_effect=lambda *_: self.broker.touch())
        self.enterContext(mock.patch.multiple(recovery, PROGRESS=self.folder / 'recovering', restore=self.restore))
        self.enterContext(mock.patch.multiple(server, BROKER=self.broker, GATEWAY=self.folder / 'none', BROKER_DATA=self.folder))
        self.enterContext(mock.patch.object(machine, 'replace', Path.write_text))
        self.service = self.enterContext(mock.patch.object(recovery, 'Service'))()
        self.workers = self.enterContext(mock.patch.object(recovery, 'workers'))
        self.workers.with_work.return_value = self.workers.installed.return_value = []
        self.said = self.enterContext(contextlib.redirect_stderr(io.StringIO()))

    def begin(self, typed=None, **flags):
        stdin = mock.Mock(**{'isatty.return_value': typed is not None, 'readline.return_value': typed})
        usual = {'host': 'log', 'source': str(self.file), 'yes': False, 'identity': None, 'add': [], 'join': None}
        with mock.patch('sys.stdin', stdin):
            recovery.begin(argparse.Namespace(**usual | flags))

    def test_nothing_is_restored_until_somebody_says_that_the_old_server_has_stopped(self):
        self.assertRaisesRegex(SetupError, 'add --yes', self.begin)
        self.assertRaisesRegex(SetupError, 'Nothing was changed', self.begin, '\n')
        self.restore.assert_not_called()
        self.assertIn('no copy of a lake', self.said.getvalue())
        self.begin('yes\n')
        self.restore.assert_called_once()

    def test_a_machine_with_a_log_is_refused(self):
        (self.folder / 'meta').touch()
        self.assertRaisesRegex(SetupError, 'for a new machine', self.begin, yes=True)

    def test_it_is_repeated_until_the_restore_is_whole_and_never_after_the_server_has_run(self):
        self.workers.with_work.return_value = ['streams']
        self.assertRaisesRegex(SetupError, 'work for edgelog-streams', self.begin, yes=True)
        self.workers.installed.return_value = ['streams']
        self.begin(yes=True)
        self.begin()
        self.assertEqual(self.restore.call_count, 2)
        self.begin(source=None)
        self.assertRaisesRegex(SetupError, 'for a new machine', self.begin, yes=True)

    def test_a_failed_recovery_is_not_repeated_over_a_broker_that_was_started_by_hand(self):
        self.workers.with_work.return_value = ['streams']
        self.assertRaisesRegex(SetupError, 'work for edgelog-streams', self.begin, yes=True)
        self.service.show.return_value = 'active'
        self.assertRaisesRegex(SetupError, 'for a new machine', self.begin, yes=True)
        self.restore.assert_called_once()

    def test_another_backup_is_not_taken_for_the_one_that_has_been_restored(self):
        self.begin(yes=True)
        other = str(self.folder / 'other.backup')
        self.assertRaisesRegex(SetupError, 'has been restored from .*mine.backup', self.begin, source=other, yes=True)


class Page(harness.TestCase):
    def test_the_steps_fit_on_one_screen(self):
        page = (harness.ROOT / 'docs/operate/restore.md').read_text()
        lines = page.split('\n## Recover a lost server\n')[1].split('\n## ')[0].splitlines()
        self.assertLessEqual(sum(1 + len(line) // 120 for line in lines), 45)


@pytest.mark.full
class DeadDisk(harness.TestCase):
    def test_a_copy_of_the_default_backup_folder_brings_back_the_years(self):
        make_network(self)
        old = InstalledServer(self)
        old.run(f'edgelog setup {old.host}')
        History(old.run).add_viewers()
        History(old.run).store()
        old.run('edgelog backup')
        self.assertIn('has no copy on another disk', old.attempt('edgelog status')[0])

        new = old.replacement(self, {'/var/backups/nightly': '/var/copy'})
        recover = f'edgelog setup {new.host} --from /var/copy'
        self.assertIn('add --yes', new.run(recover, code=1))
        told = new.run(f'{recover} --yes')
        self.assertRegex(told, '(?s)gets .*energy.* from its copy.*is ready')
        self.assertNotRegex(told, 'Next: |PAUSED|Warning')
        History(new.run).check()
        History(new.run).check_sum()
        self.assertNotRegex(new.attempt('edgelog status')[0], 'paused|backup failed')
        self.assertIn('lake-server-1', new.run('ls /var/backups/nightly'))
        self.assertIn('for a new machine', new.run(f'{recover} --yes', code=1))

    def test_the_operator_is_told_once_of_a_lake_that_the_copy_lacks(self):
        def messages():
            return [body for _, body in receiver.posts if 'has begun again' in body]

        make_network(self)
        ip(f'address add {OUTSIDE}/24 dev servers')
        receiver, old = Receiver(), InstalledServer(self)
        self.addCleanup(receiver.shutdown)
        old.run(f'edgelog setup {old.host}')
        settings = old.path('/etc/edgelog/watch.toml').read_text()
        write(old, '/etc/edgelog/watch.toml', f'alert_after = "10s"\n{settings}[[notify]]\nurl = "{receiver.url}/alerts"\n')
        History(old.run).add_viewers()
        History(old.run).store()
        old.run('edgelog backup; rm -r /var/backups/nightly/*-lake-*')

        new = old.replacement(self, {'/var/backups/nightly': '/var/copy'})
        self.assertRegex(new.run(f'edgelog setup {new.host} --from /var/copy --yes'), '(?s)MISSING.*was gone.*is ready')
        harness.wait_until(messages, 'the loss is told', 180)
        new.run('systemctl restart edgelog-connect edgelog-watch')
        new.attempt('edgelog backup /var/missing/file')  # A later alert shows that the watcher has looked again.
        harness.wait_until(lambda: receiver.has('/alerts', 'backup failed'), 'the next fault is told', 180)
        self.assertEqual(len(messages()), 1, messages())

    def test_an_encrypted_backup_of_a_cluster_that_is_lost_whole(self):
        make_network(self)
        first, *others = (InstalledServer(self) for _ in range(3))
        first.run(
            'mkdir /var/keys; age-keygen -o /var/keys/key; '
            'echo "encrypt_to = [\\"$(age-keygen -y /var/keys/key)\\"]" >>/etc/edgelog/backup.toml'
        )
        printed = first.run(f'edgelog setup {first.host} --add {",".join(other.host for other in others)}')
        for other in others:
            other.run(re.search(rf'edgelog setup {other.host} --join \S+', printed)[0])
        first.run('edgelog topic create doors; echo kept | edgelog produce doors; edgelog backup')
        for other in others:
            other.unplug()
            other.process.kill()

        new = first.replacement(self, {'/var/backups/nightly': '/var/copy', '/var/keys': '/var/keys'})
        recover = f'edgelog setup {new.host} --from /var/copy --yes'
        self.assertIn('--identity', new.run(recover, code=1))
        told = new.run(f'{recover} --identity /var/keys/key')
        self.assertRegex(told, '(?s)had no tables.*is ready')
        self.assertNotIn('was gone', told)
        self.assertEqual(new.run('edgelog consume doors --from start --values 2>/dev/null'), 'kept\n')
