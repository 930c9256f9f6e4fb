"""Backups over many nights, on disks that fill or are absent, and with a lake."""

import json
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest
from procs import write_text

from tests.enrol.enrolment_test import SHIFTED_CLOCK
from tests.lake.lakes import LakeTest, numbered
from tests.support import harness

pytestmark = pytest.mark.needs('lake_readers')


class Nights(LakeTest):
    """The server's root is the test's folder. `self.disk` is on another file system."""

    def setUp(self):
        super().setUp()
        self.disk = Path(self.enterContext(tempfile.TemporaryDirectory(dir='/dev/shm')))
        if self.disk.stat().st_dev == self.folder.stat().st_dev:
            self.skipTest('/dev/shm is not a second file system')
        self.settings = write_text(self.folder / 'etc/edgelog/backup.toml', f'folder = "{self.disk}"\nkeep = 3\n')
        self.key = self.folder / 'backup.key'
        self.world.create('doors')

    def encrypt(self):
        subprocess.run(['age-keygen', '-o', self.key], check=True, capture_output=True)
        public = subprocess.check_output(['age-keygen', '-y', self.key], text=True).strip()
        self.settings.write_text(f'{self.settings.read_text()}encrypt_to = ["{public}"]\n')

    def shifted(self, hours):
        library = self.folder / 'clock.so'
        if not library.exists():
            subprocess.run(['cc', '-shared', '-fPIC', '-o', library, '-x', 'c', '-'], input=SHIFTED_CLOCK, text=True, check=True)
        return {**os.environ, 'LD_PRELOAD': str(library), 'SHIFT_S': str(hours * 3600), 'ASAN_OPTIONS': harness.ASAN_WITH_PRELOAD}

    def back_up(self, *words, hours=0, code=0):
        done = subprocess.run(
            [self.bin / 'edgelog', 'backup', *words, '--root', self.folder, '--brokers', self.world.brokers],
            env=self.shifted(hours) if hours else None,
            capture_output=True,
            text=True,
            timeout=120,
        )
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def files(self):
        return sorted(self.disk.glob('*.backup*'))


class Series(Nights):
    def test_backups_by_hand_obey_the_folder_and_cost_no_day(self):
        self.encrypt()
        for hours in -96, -72, -48, -24:
            self.back_up(hours=hours)
        nightly = self.files()
        self.assertEqual(len(nightly), 3)
        (self.folder / 'link').symlink_to(self.disk)
        for hour, words in enumerate(([], [self.disk], [self.folder / 'link'], [self.disk, '--keep', '1'], [self.disk / 'mine'])):
            self.back_up(*words, hours=hour - 8)
        self.assertEqual(self.files()[:3], nightly)
        self.assertEqual({file.read_bytes()[:14] for file in self.disk.iterdir()}, {b'age-encryption'})
        for hours in 48, 72, 96:
            self.back_up(hours=hours)
        self.assertEqual(len(self.files()), 3)

    def test_a_disk_that_is_not_mounted_is_a_failure(self):
        self.back_up()
        point = self.folder / 'mnt'
        point.mkdir()
        known = self.folder / 'var/lib/edgelog/backup-disks'
        known.write_text(known.read_text().replace(str(self.disk), str(point)))
        self.assertIn('not mounted', self.back_up(point, code=1))
        known.unlink()
        write_text(self.folder / 'etc/fstab', f'# disks\nLABEL=backup {point}/ ext4 nofail 0 2\n')
        self.assertIn('not mounted', self.back_up(point / 'file', code=1))
        self.assertIn('not mounted', self.edgelog('status').stdout)
        self.assertEqual(list(point.iterdir()), [])

    def test_only_a_habit_makes_a_backup_overdue(self):
        self.settings.unlink()
        for hours, is_overdue in (-500, False), (-499, False), (-148, False), (-124, False), (-100, True), (-50, True):
            self.back_up(self.disk / 'file', hours=hours)
            self.assertEqual('backup is overdue' in self.edgelog('status').stdout, is_overdue, hours)

    def test_old_backups_give_way_on_the_logs_disk_even_if_the_new_one_fails(self):
        (self.folder / 'var/lib/edgelog-broker').mkdir(parents=True)
        self.disk = self.folder / 'backups'
        self.disk.mkdir()
        for hours in -48, -24:
            self.back_up(self.disk, hours=hours)
        *older, last = self.files()
        for file in *older, last:
            os.truncate(file, shutil.disk_usage(self.disk).total // 2)  # It takes no blocks.
        os.truncate(write_text(self.settings.with_name('too-large'), ''), 65 << 20)
        self.back_up(self.disk, code=1)
        self.assertEqual(self.files(), [last])
        self.assertIn(last.name, self.edgelog('consume', 'edgelog.sites').stdout)

    def test_lone_events_take_less_than_half(self):
        from confluent_kafka import Producer

        producer = Producer({'bootstrap.servers': self.world.brokers, 'batch.num.messages': 1})
        for n in range(1000):
            producer.produce('doors', key=f'site{n % 13}/r{n % 31}', value=json.dumps({'temperature_c': 18 + n * 37 % 71 / 10}))
        self.assertEqual(producer.flush(120), 0)
        self.back_up()
        in_log = json.loads(self.edgelog('topic', 'list', '--text', 'doors', '--json').stdout)['bytes']
        print(f'{in_log} bytes of log, {self.files()[0].stat().st_size} of backup')
        self.assertLess(self.files()[0].stat().st_size, in_log / 2)


class WithLake(Nights):
    def setUp(self):
        super().setUp()
        self.encrypt()
        self.writer = self.worker('doors')
        shutil.copy(self.writer.file, self.settings.with_name('connect.toml'))
        self.add(range(3))

    def add(self, numbers):
        self.send('doors', numbered(numbers))
        self.await_rows('doors', numbers.stop)

    def restore(self, code=0):
        self.writer.process.stop()
        done = self.edgelog('restore', self.files()[-1], '--root', self.folder, '--identity', self.key, '--take-over', '--yes')
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout

    def test_only_new_files_are_copied_none_is_readable_and_one_restore_brings_them_back(self):
        self.assertIn('1 new file', self.back_up())
        self.add(range(3, 6))
        self.assertIn('1 new file', self.back_up())
        for path in self.disk.rglob('*'):
            self.assertNotIn('doors', path.name)
            self.assertTrue(path.is_dir() or path.name == 'lineage' or path.read_bytes().startswith(b'age-encryption'), path)
        self.add(range(6, 7))
        self.assertIn('has survived', self.restore())
        self.assertEqual(self.total('doors'), 7)
        shutil.rmtree(self.lake)
        self.assertIn('gets doors from its copy', self.restore())
        self.assertEqual(self.values('doors'), list(range(6)))
        self.assertIn('0 new files', self.back_up())
        self.writer.start()
        self.add(range(7, 8))
        self.assertEqual(self.values('doors'), list(range(8)))

    def use_the_lakes_disk(self):
        self.disk, other = self.folder / 'nightly', self.disk
        self.disk.mkdir()
        self.settings.write_text(self.settings.read_text().replace(str(other), str(self.disk)))
        connect = self.settings.with_name('connect.toml')
        connect.write_text(connect.read_text().replace('[lake.test]\n', '[lake.test]\nkeep_free = "1MiB"\n'))

    def test_a_folder_on_the_lakes_own_disk_is_complete_wherever_it_is_copied(self):
        self.use_the_lakes_disk()
        self.assertIn('1 table of the lake', self.back_up())
        self.disk = shutil.move(self.disk, self.folder / 'elsewhere')
        self.writer.process.stop()
        shutil.rmtree(self.lake)
        self.assertIn('gets doors from its copy', self.restore())
        self.assertEqual(self.values('doors'), [0, 1, 2])

    def test_the_copy_leaves_the_lake_its_room_and_the_operator_hears_of_that(self):
        self.use_the_lakes_disk()
        self.back_up(hours=-1)
        copy = {path: path.read_bytes() for path in self.disk.glob('*/*/*')}
        self.add(range(3, 6))
        connect = self.settings.with_name('connect.toml')
        roomy = connect.read_text()
        connect.write_text(roomy.replace('"1MiB"', '"1000000GiB"'))
        self.assertRegex(self.back_up(), 'NOT up to date: doors: .*too full')
        self.assertEqual({path: path.read_bytes() for path in self.disk.glob('*/*/*')}, copy)
        self.assertIn('not the whole lake', self.edgelog('status').stdout)
        connect.write_text(roomy)
        self.assertIn('1 new file', self.back_up())
        self.assertNotIn('not the whole lake', self.edgelog('status').stdout)

    @pytest.mark.full
    def test_the_copy_obeys_an_erasure_without_room_for_another_table(self):
        self.disk, other = self.folder / 'small', self.disk
        self.disk.mkdir()
        if subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=64m', 'disk', self.disk], capture_output=True).returncode:
            self.skipTest('it needs the right to mount a small disk')
        self.addCleanup(subprocess.run, ['umount', '-l', self.disk])
        self.settings.write_text(self.settings.read_text().replace(str(other), str(self.disk)))
        self.send(
            'doors',
            [{'key': f'site{n % 3}/door', 'value': json.dumps({'n': n, 'note': os.urandom(4000).hex()})} for n in range(3, 1000)],
        )
        self.await_rows('doors', 1000)
        self.assertEqual(self.edgelog('topic', 'set', 'doors', '--retention', '1s', '--yes').returncode, 0)
        harness.until(lambda: not self.world.read('doors'), 'the log is empty', 90, pause=0.3)
        self.back_up()
        self.lake_command(self.writer, 'erase', 'doors', '--where', 'site=site1', '--yes')
        kept = self.values('doors')
        with (self.disk / 'other').open('wb') as filler:
            os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(self.disk).free - (2 << 20))
        self.assertNotIn('NOT up to date', self.back_up())
        self.writer.process.stop()
        shutil.rmtree(self.lake)
        self.restore()
        self.assertEqual((self.values('doors'), len(kept)), (kept, 667))

    def test_one_runs_key_does_not_lock_the_lake_of_plain_nightly_backups(self):
        plain, key, _ = self.settings.read_text().rsplit('"', 2)
        self.settings.write_text(plain.removesuffix('encrypt_to = ['))
        self.back_up()
        copy = {path: path.read_bytes() for path in self.disk.glob('*/*/*')}
        self.add(range(3, 6))
        told = self.back_up('--encrypt-to', key)
        self.assertEqual(set(self.disk.glob('*/*/*')), set(copy))
        self.assertTrue(all(path.read_bytes() == content for path, content in copy.items()))
        self.assertIn('does not have the lake', told)
        self.assertIn('1 new file', self.back_up())

    def test_the_copy_follows_an_erasure_but_no_loss(self):
        self.back_up()
        self.assertIn(
            f"The lake's copy in {self.disk}", self.lake_command(self.writer, 'erase', 'doors', '--where', 'n=1', '--yes')
        )
        self.back_up()
        self.writer.process.stop()
        uuid = self.metadata('doors')['table-uuid']
        for file in self.place('doors').path.rglob('*.parquet'):
            file.unlink()
        self.assertIn('lake repair doors', self.back_up(code=1))
        self.assertIn('is set aside', self.restore())
        shutil.rmtree(self.place('doors').path)
        self.assertIn('a table was removed', self.back_up(code=1))
        shutil.rmtree(self.lake / 'erasures')
        self.writer.start()
        harness.wait_until(lambda: self.metadata('doors'), 'a new table', 60)
        self.assertIn('was rebuilt', self.back_up(code=1))
        self.assertIn('is set aside', self.restore())
        self.assertEqual((self.values('doors'), self.metadata('doors')['table-uuid']), ([0, 2], uuid))
        self.assertTrue(list(self.lake.glob('erasures/*')))

        shutil.rmtree(self.lake)
        max(self.disk.glob('*/*/*'), key=lambda path: path.stat().st_size).write_text('rotten')
        self.assertIn('NOT restored in full', self.restore(code=1))
