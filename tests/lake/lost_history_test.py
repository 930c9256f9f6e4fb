"""A lake gets the earlier history from another. History that no lake has is named."""

import json
import shutil
import time

import pytest

from tests.lake.union import Lake
from tests.lake.union_test import DAY_MS, UnionTest, readings
from tests.support.estate import basic
from tests.support.harness import until

pytestmark = pytest.mark.full
LAST_YEAR_MS = int(time.time() * 1000) - 400 * DAY_MS


class History(UnionTest):
    def setUp(self):
        super().setUp()
        self.lake = self.archive(readings(range(5), timestamp=LAST_YEAR_MS))

    def count(self, *flags):
        """The number of events, and the error if the answer is not whole."""
        asked = self.world.run('query', 'SELECT count(*) AS n FROM climate', '--json', *flags)
        if not asked.returncode:
            return json.loads(asked.stdout)['n'], ''
        rest = self.world.run('query', 'SELECT count(*) AS n FROM climate', '--json', '--partial', *flags)
        return json.loads(rest.stdout or '{}').get('n'), asked.stderr

    def offer(self, lake):
        listed = self.world.edgelog('consume', 'edgelog.connect.lakes', '--key', lake.name, '--json').splitlines()
        return json.loads(listed[-1])['value']['topics'][0] if listed else {}

    def lose(self, lake):
        """Its worker begins again on an empty disk. The former one is returned."""
        before = self.offer(lake)['table']
        lake.process.stop()
        disk = shutil.move(lake.folder, self.folder / f'disk-of-{lake.name}')
        lake.folder.mkdir()
        (lake.folder / '.edgelog-bucket').touch()
        lake.start()
        until(lambda: self.offer(lake)['table'] != before, lake.process.tail)
        return disk

    def start_younger_lake(self):
        self.world.produce('climate', readings([5]))
        younger = Lake(self.world, 'younger', ['climate']).start()
        younger.await_offer('climate')
        self.lake.catch_up('climate')
        return younger

    def fetch(self, lake, *words, **options):
        return self.world.edgelog('lake', 'fetch', *words, '--worker-config', lake.file, **options)

    def test_a_lost_lake_is_named_until_its_disk_is_back(self):
        self.world.produce('climate', readings([5]))
        disk = self.lose(self.lake)
        self.lake.await_reason('this lake has begun again, and no other has them')
        first_day = time.strftime('%Y-%m-%d', time.gmtime(LAST_YEAR_MS // 1000))
        self.assertRegex(str(self.count()), f'1, .*events of climate between {first_day}.* are missing: the table .* was lost')
        self.assertEqual(self.count('--to', '500d'), (0, ''))
        self.assertIn('missing', self.world.api('topics/climate/series', 'admin', key='north/hall'))

        self.lake.process.stop()
        shutil.rmtree(self.lake.folder)
        shutil.move(disk, self.lake.folder)
        self.lake.start()
        until(lambda: self.count() == (6, '') and 'lost' not in self.offer(self.lake), self.count)
        self.assertNotIn('warning', str(self.lake.states()))

    def test_an_erasure_is_no_gap_and_nor_is_a_topic_that_was_created_again(self):
        self.world.edgelog('lake', 'erase', 'climate', '--where', 'device=hall', '--worker-config', self.lake.file, '--yes')
        until(lambda: 'oldest_ms' not in self.offer(self.lake), 'the table is announced as empty')
        self.assertEqual(self.count(), (0, ''))

        self.world.produce('climate', readings([5], timestamp=LAST_YEAR_MS, key='north/attic'))
        self.lake.await_offer('climate')
        self.world.trim('climate')
        self.lose(self.lake)
        self.assertIn('are missing', self.count()[1])
        self.world.edgelog('topic', 'delete', 'climate', '--yes')
        self.world.edgelog('topic', 'create', 'climate', '--partitions', '1')
        until(lambda: 'lost' not in self.offer(self.lake) and self.count() == (0, ''), self.count)

    def test_a_younger_lake_fetches_the_years_without_erased_rows_and_outlives_the_older(self):
        younger = self.start_younger_lake()
        self.world.edgelog('lake', 'erase', 'climate', '--where', 'n=2', '--worker-config', self.lake.file, '--yes')
        self.assertIn('would fetch', self.fetch(younger, '--dry-run'))
        younger.process.stop()
        self.assertIn('only an administrator', self.fetch(younger, user='watch', code=1))
        self.assertEqual(self.lake.states()[0][0], 'running')
        self.assertRegex(self.fetch(younger), 'fetched 5 rows since .* from the lake years. .* delete it soon')
        self.assertIn('no other lake has more', self.fetch(younger))

        younger.start()
        self.world.produce('climate', readings([6]))
        younger.catch_up('climate')
        until(lambda: self.offer(younger)['table'] == self.offer(self.lake)['table'], 'it announces the fetched table')
        self.lose(self.lake)
        self.world.trim('climate')
        self.assertNotIn('lost', self.offer(self.lake))
        self.assert_questions_find([0, 1, 3, 4, 5, 6])

    def test_an_erasure_names_the_table_that_a_fetch_has_set_aside_while_that_exists(self):
        def erase():
            return self.world.edgelog('lake', 'erase', 'climate', '--where', 'n=5', '--worker-config', younger.file, '--yes')

        younger = self.start_younger_lake()
        younger.process.stop()
        self.fetch(younger)
        younger.start()
        [aside] = younger.folder.glob('.replaced-*')
        self.assertIn(f'set aside in {aside}/topics/climate: delete that folder', erase())
        shutil.rmtree(aside)
        self.assertNotIn('set aside', erase())

    def test_a_table_is_not_replaced_under_its_worker(self):
        younger = self.start_younger_lake()
        refused = self.world.run('lake', 'fetch', '--worker-config', younger.file)
        self.assertEqual(refused.returncode, 1)
        self.assertIn('stop edgelog-connect first', refused.stderr)

    def test_only_administrators_get_the_stored_objects(self):
        def status(user, path='?prefix=erasures/'):
            return self.ask_catalog(self.lake, path, basic(user), 'copy')[0]

        self.world.add_user('chief', 'admin')
        self.assertEqual([status(user) for user in ('admin', 'chief', 'lake', 'console', 'north')], [200, 200, 403, 403, 403])
        self.assertEqual([status('admin', path) for path in ('?prefix=../', 'topics/..%2f..%2fx', 'none')], [403, 403, 404])

    def test_a_worker_with_a_client_certificate_gives_nobody_the_stored_objects(self):
        log = self.world.log
        certificate, key = log.authority.issue('lake')
        self.lake.process.stop()
        settings = self.lake.file.read_text().partition('[kafka]')[0].replace(log.brokers, log.addresses('ssl'))
        self.lake.file.write_text(
            f'{settings}[kafka]\n"security.protocol" = "ssl"\n"ssl.ca.location" = "{log.authority.file}"\n'
            f'"ssl.certificate.location" = "{certificate}"\n"ssl.key.location" = "{key}"\n'
        )
        self.lake.process.start()
        self.lake.await_reason('readers may not find this lake')  # Its catalog runs, although CN=lake has no rights.
        self.assertEqual(self.ask_catalog(self.lake, '?prefix=erasures/', {}, 'copy')[0], 403)


class Removal(UnionTest):
    nodes = 4

    def test_removing_a_broker_names_the_history_that_only_its_lake_has(self):
        def answer():
            asked = self.world.run('query', 'SELECT count(*) AS n FROM climate', '--json', '--partial')
            return asked.stdout.strip(), 'are missing' in asked.stderr

        leaving = self.archive(readings(range(5), timestamp=LAST_YEAR_MS), name='server-4')
        staying = Lake(self.world, 'server-1', ['climate']).start()
        self.world.produce('climate', readings([5]))
        staying.await_offer('climate')
        refused = self.world.run('broker', 'remove', '4')
        self.assertRegex(refused.stderr, 'Only the lake server-4 has all of climate .* `edgelog lake fetch climate`')
        self.assertEqual(answer(), ('{"n":6}', False))

        self.world.edgelog('broker', 'remove', '4', '--yes')
        leaving.await_reason('has left the cluster')
        self.assertEqual(answer(), ('{"n":1}', True))

        self.world.edgelog('broker', 'readmit', '4')
        until(lambda: answer() == ('{"n":6}', False), answer)
        staying.process.stop()
        self.world.edgelog('lake', 'fetch', '--worker-config', staying.file)
        staying.start()
        until(lambda: 'Only' not in self.world.edgelog('broker', 'remove', '4', '--dry-run'), 'both lakes have the years')
