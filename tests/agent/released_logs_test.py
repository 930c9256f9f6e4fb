"""The agents' logs of earlier releases move to small pages at the first start, and keep every row.

./run test tests/agent/released_logs_test.py
"""

import contextlib
import shutil
import sqlite3
import subprocess

from tests.support import harness


class ReleasedLogs(harness.TestCase):
    def read(self, folder):
        """From a copy, since closing the database would checkpoint it."""
        copy = shutil.copytree(folder, self.folder / 'copy')
        with contextlib.closing(sqlite3.connect(copy / 'agent.db')) as log:
            about = {
                name: log.execute(query).fetchone()[0]
                for name, query in (
                    ('format', 'PRAGMA user_version'),
                    ('page', 'PRAGMA page_size'),
                    ('check', 'PRAGMA integrity_check'),
                    ('agent', "SELECT value FROM about WHERE name = 'agent'"),
                )
            }
            rows = [log.execute(f'SELECT * FROM {table}').fetchall() for table in ('runs', 'batches', 'sources', 'recents')]
        shutil.rmtree(copy)
        return about, rows

    def test_each_log_keeps_its_events(self):
        for archive in (harness.ROOT / 'tests/released').rglob('*.tar.zst'):
            target = self.folder / archive.parent.name / archive.name
            target.mkdir(parents=True)
            subprocess.run(['tar', '-xf', archive, '-C', target], check=True, timeout=120)
        folders = sorted(log.parent for log in self.folder.rglob('agent.db'))
        self.assertGreaterEqual(len(folders), 3)
        for folder in folders:
            with self.subTest(folder.relative_to(self.folder).as_posix()):
                about, rows = self.read(folder)
                has_small_pages = folder.parent.name.startswith(
                    ('203ac82d', '333ea10b', '0.', 'a06554df', '77fea16d', '6a86c13b', '81cb3e4a')
                )
                self.assertEqual((about['format'], about['page']), (3, 1024) if has_small_pages else (2, 4096))
                done = self.call(
                    'edgelog-agent',
                    '--id',
                    about['agent'],
                    '--data',
                    folder,
                    '--stdin',
                    'json',
                    '--uplink-port',
                    harness.free_port(),
                )
                self.assertIn('is ready', done.stderr)
                self.assertEqual(self.read(folder), (about | {'format': 3, 'page': 1024}, rows))
