"""The file of `edgelog backup`, and what `edgelog restore` refuses, keeps and reports."""

import gzip
import json
import os
import shutil
import subprocess
import tarfile

import pytest
from confluent_kafka import Producer
from procs import Process, ready, write_text

from tests.support import harness


def snapshot(folder):
    return {path: path.read_bytes() for path in folder.rglob('*') if path.is_file()}


def backups_in(series):
    return {path for path in series.iterdir() if not path.name.endswith('-revocations')}


class Backup(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.root, self.file = self.folder / 'root', self.folder / 'server.backup'
        self.address, self.admin = (f'127.0.0.1:{harness.free_port()}' for _ in range(2))
        self.public = f'127.0.0.1:{harness.free_port()}'
        self.data = self.root / 'srv/log'
        self.data.parent.mkdir(parents=True)
        write_text(self.root / 'etc/edgelog/broker.toml', 'node = 7\ndata = "/srv/log"\n')
        password = write_text(self.root / 'etc/edgelog/broker/admin.password', 'a long secret\n')
        password.chmod(0o640)
        self.broker = Process(
            'broker',
            [
                self.bin / 'edgelog-broker',
                '--node',
                7,
                '--data',
                self.data,
                '--listen',
                self.address,
                '--admin',
                self.admin,
                '--listeners',
                f'public=sasl_plaintext://{self.public}',
                '--superuser-password-file',
                password,
            ],
            self.folder / 'broker.log',
        )
        self.addCleanup(self.broker.stop)
        self.start_broker()
        self.edgelog('topic', 'create', 'doors', '--partitions', 2, '--retention', '30d')
        self.produce('doors', range(5))

    def start_broker(self):
        self.broker.start()
        harness.wait_until(lambda: ready(f'http://{self.admin}'), 'the broker is ready', 60, [self.broker])

    def login(self, user, password):
        rows = {
            'security.protocol': 'sasl_plaintext',
            'sasl.mechanism': 'SCRAM-SHA-256',
            'sasl.username': user,
            'sasl.password_file': str(write_text(self.folder / f'{user}.secret', password)),
        }
        text = '[kafka]\n' + ''.join(f'"{key}" = {json.dumps(value)}\n' for key, value in rows.items())
        return '--brokers', self.public, '--kafka-config', write_text(self.folder / f'{user}.toml', text)

    def edgelog(self, *words, code=0, stdin=''):
        needs_login = {'user', 'backup', '--commands'}
        place = self.login('admin', 'a long secret') if needs_login.intersection(words) else ('--brokers', self.address)
        done = self.call('edgelog', *words, *place, stdin=stdin)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stderr if code else done.stdout

    def produce(self, topic, values):
        self.edgelog('produce', topic, stdin=''.join(f'{value}\n' for value in values))

    def back_up(self):
        return self.edgelog('backup', self.file, '--root', self.root)

    def restore(self, *flags, code=0):
        return self.edgelog('restore', self.file, '--root', self.root, *flags, code=code)

    def test_a_new_machine_gets_settings_topics_and_events(self):
        (self.root / 'etc/edgelog/link').symlink_to('/nowhere')
        before = self.edgelog('consume', 'doors', '--json')
        self.assertIn('etc/edgelog', self.back_up())
        self.assertEqual(self.file.stat().st_mode & 0o777, 0o600)
        self.broker.stop()
        self.root.rename(self.folder / 'old')
        self.assertRegex(self.restore('--dry-run'), r'gets the backup of 20.*\n.*TOPIC +NOW +AFTERWARDS +LOST\n')
        self.assertRegex(self.restore(), r'(?s)doors +0 +5  any after 20.*Checked: the restored log has every event')
        self.assertEqual((self.root / 'etc/edgelog/broker/admin.password').stat().st_mode & 0o777, 0o640)
        self.assertEqual(os.readlink(self.root / 'etc/edgelog/link'), '/nowhere')
        self.start_broker()
        self.assertEqual(self.edgelog('consume', 'doors', '--json'), before)
        self.assertIn('2592000000', self.edgelog('topic', 'describe', 'doors', '--json'))

    def test_the_report_names_what_went_back_and_revocations_stay(self):
        enrol = self.root / 'var/lib/edgelog-enrol'
        places = '--dir', enrol
        enrol.parent.mkdir(parents=True)
        made = self.call('edgelog-enrol', 'init', 'localhost', *places, '--mosquitto-dir', enrol.parent / 'edgelog-mosquitto')
        self.assertEqual(made.returncode, 0, made.stderr)
        self.assertEqual(self.call('edgelog-enrol', 'invite', 'ams', *places).returncode, 0)
        for user in ('left', 'stays'):
            self.edgelog('user', 'add', user, '--role', 'reader', '--topics', 'doors')
        self.back_up()
        self.produce('doors', range(3))
        self.edgelog('topic', 'create', 'lifts')
        self.edgelog('user', 'remove', 'left', '--yes')
        self.edgelog('user', 'add', 'came', '--role', 'reader', '--topics', 'doors')
        self.assertEqual(self.call('edgelog-enrol', 'revoke', 'ams', '--force', *places).returncode, 0)
        sites = self.call('edgelog-enrol', 'list', *places).stdout
        self.broker.stop()
        report = self.restore('--yes')
        for line in (
            'doors +8 +5  3 since 20',
            'lifts +0 +0  none',
            'Users: came, stays.\n',
            'still removed: left\n',
            'kept so: came\n',
            'were kept: ams.',
            'Repeat each purge or deletion of a topic since 20',
        ):
            self.assertRegex(report, line)
        self.assertNotIn('Erased data may be BACK', report)  # The replaced log has told of all erasures.
        self.assertEqual(self.call('edgelog-enrol', 'list', *places).stdout, sites)
        self.assertTrue(list(self.data.glob('replaced-*/meta')))

    def set_user(self, verb, user, password, *flags):
        self.edgelog('user', verb, user, *flags, '--password-file', write_text(self.folder / 'given', password))

    def logs_in(self, user, password):
        return self.call('edgelog', 'topic', 'list', *self.login(user, password)).returncode == 0

    def restore_and_start(self, file):
        self.broker.stop()
        report = self.edgelog('restore', file, '--root', self.root, '--yes')
        self.start_broker()
        return report

    def test_nothing_that_was_revoked_comes_back_whichever_backup_follows(self):
        etc = self.root / 'etc/edgelog'
        files = {name: write_text(etc / name, 'old\n') for name in ('watch/kafka.password', 'watch/hook', 'note', 'events.token')}
        write_text(etc / 'watch.toml', '[[notify]]\nurl_file = "/etc/edgelog/watch/hook"\n')
        write_text(etc / 'console.toml', 'events_token_file = "/etc/edgelog/events.token"\n')
        for user in ('left', 'changed'):
            self.set_user('add', user, 'the first password', '--role', 'reader', '--topics', 'doors')
        self.back_up()
        monday = self.file.rename(self.folder / 'monday')
        self.set_user('password', 'changed', 'the second password')
        self.back_up()
        self.edgelog('user', 'remove', 'left', '--yes')
        self.set_user('password', 'changed', 'the third password')
        for name in ('watch/kafka.password', 'watch/hook', 'note'):
            files[name].write_text('new\n')
        (etc / 'console.toml').write_text('')
        for file in (monday, self.file):
            self.restore_and_start(file)
            self.assertEqual(self.edgelog('user', 'list', '--names').split(), ['changed'])
            self.assertTrue(self.logs_in('changed', 'the third password'))
            *others, token = (path.read_text() for path in files.values())
            self.assertEqual(others, ['new\n', 'new\n', 'old\n'])
            self.assertNotEqual(token, 'old\n')

    def settings_with_login(self, name, user, password):
        etc = self.root / 'etc/edgelog'
        write_text(etc / f'{name}/kafka.password', password)
        login = f'"sasl.username" = "{user}"\n"sasl.password_file" = "/etc/edgelog/{name}/kafka.password"\n'
        return write_text(etc / f'{name}.toml', f'[kafka]\n{login}')

    def test_files_count_by_their_contents_and_each_login_is_checked_beforehand(self):
        etc = self.root / 'etc/edgelog'
        for name in ('watch', 'gateway', 'console'):
            self.set_user('add', f'{name}-1', f'first of {name}', '--role', 'reader', '--topics', 'doors')
            self.settings_with_login(name, f'{name}-1', f'first of {name}')
        prepared = write_text(self.folder / 'prepared', 'second of watch')
        os.utime(prepared, (1000, 1000))
        self.back_up()
        prepared.rename(etc / 'watch/kafka.password')
        self.set_user('password', 'watch-1', 'second of watch')
        self.set_user('add', 'gateway-2', 'second of gateway', '--role', 'reader', '--topics', 'doors')
        gateway = self.settings_with_login('gateway', 'gateway-2', 'second of gateway').read_text()
        for user in ('gateway-1', 'console-1'):
            self.edgelog('user', 'remove', user, '--yes')
        plan = self.restore('--dry-run')
        self.assertRegex(plan, r'Users: gateway-2, watch-1\.')
        self.assertRegex(
            plan, r'2 of 3 work.\n.*present user: /etc/edgelog/gateway.toml\n.*CANNOT.*: /etc/edgelog/console.toml\n'
        )
        self.restore_and_start(self.file)
        self.assertEqual((etc / 'gateway.toml').read_text(), gateway)
        for name, user in ('watch', 'watch-1'), ('gateway', 'gateway-2'):
            self.assertTrue(self.logs_in(user, (etc / name / 'kafka.password').read_text()))

    def test_a_new_machine_gets_nothing_that_was_revoked_after_the_backup(self):
        etc, enrol, nightly = self.root / 'etc/edgelog', self.root / 'var/lib/edgelog-enrol', self.folder / 'nightly'
        enrol.parent.mkdir(parents=True)
        nightly.mkdir()
        self.call('edgelog-enrol', 'init', 'localhost', '--dir', enrol, '--mosquitto-dir', enrol.parent / 'edgelog-mosquitto')
        self.assertEqual(self.call('edgelog-enrol', 'invite', 'ams', '--dir', enrol).returncode, 0)
        write_text(etc / 'backup.toml', f'folder = "{nightly}"\n')
        write_text(etc / 'console.toml', 'token_file = "state.token"\nevents_token_file = "events.token"\n')
        names = 'state.token', 'events.token', 'mail.password', 'catalog.tokens'
        secrets = [write_text(etc / name, f'old {name}\n' + 'kept\n' * name.endswith('s')) for name in names]
        for user in ('left', 'changed', 'narrowed', 'stays'):
            self.set_user('add', user, 'the first password', '--role', 'reader', '--topics', 'doors')
        self.edgelog('user', 'add', 'writes', '--role', 'writer', '--topics', '*')
        self.edgelog('backup', '--root', self.root)
        (self.file,) = nightly.iterdir()

        self.edgelog('user', 'add', 'narrowed', '--role', 'reader', '--topics', 'lifts', '--replace')
        self.set_user('password', 'changed', 'the second password')
        self.edgelog('user', 'remove', 'left', '--yes')
        rehearse = 'restore', self.file, '--root', self.folder / 'spare', '--dry-run'
        self.assertRegex(self.edgelog(*rehearse), 'still removed: left\n.*later rights: narrowed\n')
        self.edgelog('topic', 'create', 'setpoints', '--commands', '1h')
        self.assertIn('later rights: narrowed, writes\n', self.edgelog(*rehearse))
        self.assertEqual(self.call('edgelog-enrol', 'revoke', 'ams', '--dir', enrol).returncode, 0)
        sites = self.call('edgelog-enrol', 'list', '--dir', enrol).stdout
        write_text(etc / 'console.toml', 'token_file = "state.token"\n')
        write_text(etc / 'mail.password', 'the second password\n')
        write_text(etc / 'catalog.tokens', 'kept\n')
        self.edgelog('backup', '--make-room', '--root', self.root)  # as the timer does
        (record,) = nightly.glob('*-revocations')
        self.assertNotIn(b'password', record.read_bytes())

        self.broker.stop()
        self.root.rename(self.folder / 'lost')
        self.assertRegex(
            self.restore(), r'(?s)WITHOUT a password.*: changed\n.*were kept: ams.*BACK.*: /etc/edgelog/mail.password\n'
        )
        self.start_broker()
        admitted = [user for user in ('left', 'changed', 'narrowed', 'stays') if self.logs_in(user, 'the first password')]
        self.assertEqual(admitted, ['narrowed', 'stays'])
        self.assertRegex(self.edgelog('user', 'list'), r'changed\tno\tdoors\t.*\nnarrowed\tyes\tlifts\t.*\nstays\tyes\tdoors\t')
        self.assertEqual(self.call('edgelog-enrol', 'list', '--dir', enrol).stdout, sites)
        state, events, _, catalog = (path.read_text() for path in secrets)
        self.assertEqual((state, catalog), ('old state.token\n', 'kept\n'))
        self.assertRegex(events, r'^[0-9a-f]{48}\n$')

        record.write_text('damaged')
        self.assertIn('come BACK', self.edgelog('restore', self.file, '--root', self.folder / 'spare', code=2))

    def test_a_key_that_age_would_leave_out_stops_the_backup(self):
        keys = self.folder / 'admins'
        fit = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p'
        unfit = 'ssh-dss AAAAB3NzaC1kc3M='
        keys.write_text(f'{fit}\n{unfit}\n')
        self.assertRegex(
            self.edgelog('backup', self.file, '--root', self.root, '--encrypt-to', keys, code=2), 'ssh-dss.*Take that key'
        )
        self.assertFalse(self.file.exists())

    def test_a_later_move_stays_and_its_new_site_does_not_get_the_labels_of_the_old_one(self):
        self.edgelog('topic', 'create', 'edgelog.sites', '--compact', '--if-absent')
        for agent, site in (('box', 'clinic'), ('other', 'mill')):
            self.edgelog('agent', 'move', agent, '--site', site)
        self.edgelog('produce', 'edgelog.sites', '--key', 'labels/box', stdin='{"v":1,"labels":{"region":"north"}}\n')
        self.back_up()
        self.edgelog('agent', 'move', 'box', '--site', 'school')
        self.assertIn('kept the later moves of box.', self.restore_and_start(self.file))
        sites = [json.loads(self.edgelog('site', 'describe', site, '--json')) for site in ('clinic', 'school')]
        self.assertEqual([site['labels'] for site in sites], [{'region': 'north'}, {}])
        self.assertIn('box', self.edgelog('site', 'describe', 'school'))

    def test_a_secret_stays_revoked_under_any_name_and_by_a_relative_path(self):
        etc = self.root / 'etc/edgelog'
        files = [write_text(etc / name, 'old\n') for name in ('watch/hook', 'console/sso', 'results', 'chat.token')]
        watch = write_text(etc / 'watch.toml', "notify = [{url_file = 'watch/hook'}, {password_file = 'chat.token'}]\n")
        console = write_text(etc / 'console.toml', 'proxy_secret_file = "/etc/edgelog/console/sso"\n')
        streams = write_text(etc / 'streams.toml', 'token_file = "./results"\n')
        self.back_up()
        files[0].write_text('new\n')
        for settings in (watch, console, streams):
            settings.write_text('')
        self.restore_and_start(self.file)
        hook, proxy, results, outside = (path.read_text() for path in files)
        self.assertEqual((hook, outside), ('new\n', 'old\n'))
        self.assertRegex(proxy + results, r'^([0-9a-f]{48}\n){2}$')

    def test_a_machine_that_has_missed_the_changes_takes_the_users_of_the_backup(self):
        self.set_user('add', 'left', 'the first password', '--role', 'reader', '--topics', 'doors')
        self.back_up()
        monday = self.file.rename(self.folder / 'monday')
        self.edgelog('user', 'remove', 'left', '--yes')
        self.set_user('add', 'came', 'the first password', '--role', 'reader', '--topics', 'doors')
        self.back_up()
        self.broker.stop()
        write_text(self.data / 'meta', 'unreadable')
        self.assertIn('Users: left.\n  Repeat every removal', self.restore_and_start(monday))
        self.assertIn('Users: came.\n', self.restore_and_start(self.file))
        self.assertTrue(self.logs_in('came', 'the first password'))

    def test_the_pause_lists_the_hosts_that_a_rehearsal_must_not_reach(self):
        settings = self.root / 'etc/edgelog/broker.toml'
        members = 'cluster = ["7=Log1.example.org:9094", "8=[2001:db8::8]:9094"]\n'
        settings.write_text(f'{settings.read_text()}{members}advertised_listeners = ["public=log1.example.org:9093"]\n')
        self.back_up()
        self.broker.stop()
        for root, others in (self.root, []), *[(self.folder / 'spare', ['other 2001:db8::8'])] * 2:
            self.edgelog('restore', self.file, '--root', root, '--yes')
            self.assertEqual((root / 'etc/edgelog/paused').read_text().splitlines()[1:], ['own log1.example.org', *others])

    def test_the_servers_key_encrypts_a_backup_to_any_place(self):
        key = self.folder / 'backup.key'
        subprocess.run(['age-keygen', '-o', key], check=True, capture_output=True)
        public = subprocess.check_output(['age-keygen', '-y', key], text=True).strip()
        settings = write_text(self.root / 'etc/edgelog/backup.toml', f'folder = "/nightly"\nencrypt_to = ["{public}"]\n')
        for name in ('backup.toml', 'backup.off'):
            settings = settings.rename(settings.with_name(name))
            (usb := self.folder / f'usb-{name}').mkdir()
            for target in (usb, usb / 'one'):
                self.edgelog('backup', target, '--root', self.root)
            self.assertEqual([file.read_bytes()[:14] for file in usb.iterdir()], [b'age-encryption'] * 2)

    def test_status_warns_of_a_restore_and_of_the_log_that_it_has_replaced(self):
        self.back_up()
        self.assertNotIn('lost recent changes', self.status())
        self.broker.stop()
        self.restore('--yes')
        self.start_broker()
        (former,) = self.data.glob('replaced-*')
        self.assertIn(f'1 former log on this machine: {former}', self.status())
        shutil.rmtree(former)
        self.assertNotIn('former log', self.status())
        self.assertIn('lost recent changes: a broker has started on restored', self.status())

    def test_the_plan_counts_the_events_of_a_running_broker(self):
        self.back_up()
        plan = self.restore('--dry-run')
        self.assertRegex(plan, r'doors +5 +5  none\n')
        self.assertNotIn('Lost', plan)
        self.produce('doors', range(1234))
        self.assertRegex(self.restore('--dry-run'), r'doors +1,239 +5  1,234 since 20')
        self.broker.kill()
        before = snapshot(self.root)
        self.assertRegex(self.restore('--dry-run'), r'doors +1,239 +5  1,234 since 20')
        self.assertEqual(snapshot(self.root), before)
        write_text(self.data / 'meta', 'unreadable')
        self.assertRegex(self.restore('--dry-run'), r'(?s)doors +\? +5  any after 20.*cannot be read, so')

    def test_the_plan_counts_the_events_between_two_restores(self):
        self.back_up()
        monday = self.file.rename(self.folder / 'monday')
        self.produce('doors', range(500))
        self.back_up()
        self.broker.stop()
        self.edgelog('restore', monday, '--root', self.root, '--yes')
        self.start_broker()
        self.produce('doors', range(200))
        self.assertRegex(self.restore('--dry-run'), r'doors +205 +505  200 since 20')

    def test_a_log_is_neither_replaced_unasked_nor_under_a_broker(self):
        self.back_up()
        self.assertIn('a broker is using', self.restore('--yes', code=1))
        self.broker.stop()
        before = snapshot(self.root)
        self.assertIn('--yes', self.restore(code=2))
        self.assertIn('neither empty nor', self.restore('--yes', '--data', self.root / 'etc', code=2))
        self.assertEqual(snapshot(self.root), before)

    def test_a_bad_file_is_refused_by_name_before_anything_changes(self):
        self.back_up()
        self.broker.stop()
        before, good = snapshot(self.root), self.file.read_bytes()
        with tarfile.open(self.folder / 'old.tar', 'w') as archive:
            archive.add(self.root / 'etc')
        cases = [
            (b'', 'is empty'),
            (gzip.compress(good), 'is not a file of'),
            (good + b'\n', 'appended'),
            ((self.folder / 'old.tar').read_bytes(), 'is not a file of'),
            (good.replace(b'backup 1', b'backup 2', 1), 'newer format'),
        ]
        cases += [(good[:size], 'is truncated') for size in (5, 17, 30, len(good) // 2, len(good) - 13, len(good) - 1)]
        cases += [
            (good[:at] + bytes([good[at] ^ 4]) + good[at + 1 :], 'is damaged')
            for at in (*range(17, 32), *range(32, len(good), 97), len(good) - 1)
        ]
        for content, verdict in cases:
            self.file.write_bytes(content)
            self.assertRegex(self.restore('--yes', code=1), f'{self.file}.*{verdict}')
        self.assertEqual(snapshot(self.root), before)

    def test_only_admin_backs_up_and_only_over_an_earlier_backup(self):
        self.back_up()
        self.back_up()
        earlier, other = self.file.read_bytes(), write_text(self.folder / 'notes.txt', 'mine')
        self.assertIn('not an earlier backup', self.edgelog('backup', other, code=1))
        password = self.folder / 'reader.password'
        self.edgelog('user', 'add', 'reader', '--role', 'reader', '--topics', '*', '--password-file', password)
        done = self.call('edgelog', 'backup', self.file, '--root', self.root, *self.login('reader', password.read_text().strip()))
        self.assertIn('only the user admin', done.stderr)
        self.assertEqual((done.returncode, self.file.read_bytes(), other.read_text()), (1, earlier, 'mine'))
        self.assertFalse(list(self.folder.glob('*.partial')))

    def status(self):
        return self.call('edgelog', 'status', '--brokers', self.address).stdout

    def write_site_record(self, key, value):
        producer = Producer({'bootstrap.servers': self.address})
        producer.produce('edgelog.sites', key=key, value=value)
        self.assertEqual(producer.flush(60), 0)

    def test_a_folder_keeps_the_newest_of_its_own_cluster_and_a_failure_deletes_none(self):
        series = self.folder / 'series'
        series.mkdir()
        settings = write_text(self.root / 'etc/edgelog/backup.toml', f'folder = "{series}"\nkeep = 2\n')
        self.edgelog('backup', '--root', self.root)
        (first,) = series.iterdir()
        # These are from a clock that was ahead.
        older, newer = (write_text(series / f'{first.name[:17]}{year}-01-01T000000Z.backup', 'x') for year in (2998, 2999))
        foreign = {write_text(series / name, 'x') for name in ('edgelog-00000000-2020-01-01T000000Z.backup', f'{older.name}.my')}
        first.unlink()
        self.edgelog('backup', '--root', self.root, '--encrypt-to', 'age1wrong', code=1)
        self.assertEqual(set(series.iterdir()), {older, newer, *foreign})
        self.assertIn(f'Deleted {older.name}.', self.edgelog('backup', '--root', self.root))
        (self.file,) = backups_in(series) - {newer, *foreign}
        self.assertEqual(len(backups_in(series)), 4)
        self.assertRegex(self.restore('--dry-run'), 'doors +5 +5')
        settings.write_text(settings.read_text() + 'encrypt = ["age1"]\n')
        self.assertIn('encrypt', self.edgelog('backup', '--root', self.root, code=2))
        settings.with_name('paused').touch()
        self.assertIn('paused', self.edgelog('backup', '--root', self.root, code=1))

    def test_files_from_a_wrong_clock_and_leftovers_do_not_stay_for_ever(self):
        series = self.folder / 'series'
        series.mkdir()
        write_text(series / 'edgelog-backup.partial', 'of a backup that was killed').chmod(0o600)
        self.edgelog('backup', series, '--root', self.root)
        (first,) = series.iterdir()
        true = first.rename(series / f'{first.name[:17]}2020-01-01T000000Z.backup')
        incomplete = write_text(series / f'{first.name[:17]}last.incomplete', 'x')
        future = series / f'{first.name[:17]}2999-01-01T000000Z.backup'
        os.utime(incomplete, (2000, 2000))
        for written, kept in (1000, {true, incomplete}), (3000, {true}):
            os.utime(write_text(future, 'x'), (written, written))
            os.unlink(self.edgelog('backup', series, '--keep', 2, '--root', self.root).partition(': ')[0])
            self.assertEqual(backups_in(series), kept)

    def test_a_failed_or_overdue_backup_is_an_alert(self):
        self.assertIn('Backup    none recorded', self.status())
        self.edgelog('backup', self.folder / 'unmounted/file', '--root', self.root, code=1)
        self.assertIn('The last backup failed: there is no folder', self.status())
        self.back_up()
        self.assertRegex(self.status(), r'Backup    .* old, \d')
        self.assertNotIn('backup', self.status())
        self.write_site_record('backup/newest', '{"at_ms":1000,"bytes":1}')
        self.assertIn('A backup is overdue', self.status())
        self.edgelog('backup', self.file, '--root', self.root, '--every', '0')
        self.back_up()
        self.write_site_record('backup/newest', '{"at_ms":1000,"bytes":1}')
        self.assertNotIn('overdue', self.status())

    def test_an_encrypted_backup_needs_its_private_key_and_every_byte(self):
        key, other = self.folder / 'backup.key', self.folder / 'other.key'
        for path in key, other:
            subprocess.run(['age-keygen', '-o', path], check=True, capture_output=True)
        public = subprocess.check_output(['age-keygen', '-y', key], text=True)
        self.produce('doors', (os.urandom(20_000).hex() for _ in range(50)))  # more than a socket holds
        before, secret = self.edgelog('consume', 'doors', '--json'), key.read_text().split()[-1]
        for slip, code in (secret, 2), (key, 1):
            self.assertNotIn(secret, self.edgelog('backup', self.file, '--root', self.root, '--encrypt-to', slip, code=code))
        for recipient in public.strip(), write_text(self.folder / 'backup.pub', public):
            self.assertIn('is encrypted', self.edgelog('backup', self.file, '--root', self.root, '--encrypt-to', recipient))
        good = self.file.read_bytes()
        self.assertNotIn(b'a long secret', good)
        self.restore('--topic', 'doors', '--as', 'copy', '--identity', key, '--yes')
        self.broker.stop()
        self.root.rename(self.folder / 'old')
        self.assertIn('--identity', self.restore(code=2))
        self.assertIn('another key', self.restore('--identity', other, code=1))
        for content in good[:-1], good + b'x', good[:99_000] + good[99_001:]:
            self.file.write_bytes(content)
            self.assertIn('is damaged', self.restore('--identity', key, code=1))
        self.file.write_bytes(good)
        self.restore('--identity', key)
        self.start_broker()
        self.assertEqual(sorted(self.edgelog('consume', 'doors', '--json').splitlines()), sorted(before.splitlines()))

    def test_a_restore_suspends_the_orders_to_upgrade(self):
        self.back_up()
        for key, value in ('upgrade/a1', 'order'), ('upgrade/a2', 'order'), ('upgrade/a2', None), ('order/a1', 'bundle'):
            self.write_site_record(key, value)
        self.back_up()
        self.broker.stop()
        self.assertIn('Upgrades: 1 order suspended', self.restore('--yes'))
        self.start_broker()
        rows = map(json.loads, self.edgelog('consume', 'edgelog.sites', '--json').splitlines())
        table = {row['key']: row.get('value') for row in rows}
        self.assertEqual((table['upgrade/a1'], table['order/a1']), (None, 'bundle'))

    @pytest.mark.full
    def test_compacted_and_expired_topics_keep_their_offsets(self):
        self.edgelog('topic', 'create', 'states', '--compact', 'segment.bytes=300', 'min.cleanable.dirty.ratio=0.01')
        self.edgelog('topic', 'create', 'short', 'segment.bytes=300', 'retention.bytes=600')
        for n in range(12):
            self.edgelog('produce', 'states', '--key', f'k{n % 2}', stdin=f'{n:060}\n')
            self.produce('short', [f'{n:060}'])

        def contents():
            return [self.edgelog('consume', topic, '--json').splitlines() for topic in ('states', 'short')]

        harness.wait_until(lambda: all(len(lines) < 12 for lines in contents()), 'compaction and retention', 120)
        self.back_up()
        before = contents()
        self.broker.stop()
        self.restore('--yes')
        self.start_broker()
        self.assertEqual([lines[-2:] for lines in contents()], [lines[-2:] for lines in before])
        self.assertTrue(all(len(lines) < 12 for lines in contents()))
