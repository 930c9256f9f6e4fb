"""The lake has events that a restore has taken from the log. Every reader gets each once, or names the period."""

import json
import shutil
import signal
import time

import pytest

from tests.lake.union import Follower, Lake
from tests.lake.union_test import DAY_MS, UnionTest, readings
from tests.support.estate import basic
from tests.support.harness import until

pytestmark = pytest.mark.full
PAUSED = 'union_read = true\nkeep_free = "1000000GiB"'  # The catalog answers, but the writer notices nothing.


def followed(follower):
    return sorted(json.loads(one['value'])['n'] for one in follower.catch_up())


class Restores(UnionTest):
    def setUp(self):
        super().setUp()
        self.lake = Lake(self.world, 'years', ['climate', 'doors'])

    def store(self, records, topic='climate'):
        self.world.produce(topic, records)
        if not self.lake.process.running():
            self.lake.start()
        self.lake.catch_up(topic)
        self.lake.await_offer(topic)

    def assert_all_find(self, count):
        for query in ({}, {'from_ms': 0}):
            self.assertEqual(self.numbers(limit=2, **query), [*range(count)], query)
        self.assertEqual(followed(Follower(self.world, 'climate')), [*range(count)])
        self.assertEqual(sum(step['events'] for step in self.world.steps('topics/climate/csv', 'admin')), count)
        self.assertEqual(self.charted(), count)
        self.assert_questions_find(range(count))

    def assert_period_is_named(self, rest=None):
        for path in ('messages', 'series'):
            self.assertIn('was restored', self.world.api(f'topics/climate/{path}', 'admin', key='north/hall')['missing']['text'])
        self.assertIn('was restored', self.world.api('topics/climate/csv', 'admin', 503)['error'])
        asked = self.world.run('query', 'SELECT count(*) FROM climate')
        self.assertEqual((asked.returncode, 'was restored' in asked.stderr), (1, True), asked.stderr)
        self.assertEqual(asked.stdout, '')
        if rest is not None:
            self.assertEqual(self.world.ask('SELECT count(*) AS n FROM climate', '--partial'), [{'n': rest}])

    def test_each_event_comes_once_while_retention_passes_a_refill(self):
        world, lake = self.world, self.lake
        waiting, hasty = Follower(world, 'climate'), Follower(world, 'climate')
        self.store(readings(range(3)))
        backup = world.back_up()
        hasty.catch_up()
        self.store(readings([3, 4]))
        waiting.catch_up()
        self.store(readings(range(5, 9)))
        refills = {n: readings([n], headers={'edgelog.refill': f'{lake.epoch("climate")}:{n}'}) for n in (3, 8)}
        lake.process.stop()
        world.restore(backup)
        world.produce('climate', refills[8] + readings([9]))  # below its former offset

        self.assert_period_is_named(rest=5)  # as in a rehearsal
        self.assertEqual(followed(hasty), [0, 1, 2, 8, 9])
        self.assertTrue(any('missing' in answer for answer in hasty.answers))
        lake.start(PAUSED).await_reason('paused')
        self.assert_all_find(10)
        self.assertEqual(followed(waiting), [*range(10)])

        lake.start()
        self.store(readings([10]) + refills[3] + readings([11]))  # above its former offset
        self.assertEqual(followed(waiting), [*range(12)])
        lake.await_offer('climate', 'lost_until_ms')
        lake.process.stop()
        self.assert_period_is_named()
        lake.start()
        self.store(readings([12]))
        for start in (4, 7, 9):
            world.trim('climate', {0: start})
            self.assert_all_find(13)

    def test_a_second_restore_goes_back_further_and_removes_a_partition(self):
        world, follower = self.world, Follower(self.world, 'climate')
        self.store(readings([0]))
        older = world.back_up('older')
        self.store(readings([1]))
        newer = world.back_up('newer')
        self.store(readings([2]))
        follower.catch_up()
        self.store(readings([3]))
        self.lake.process.stop()
        world.restore(newer)
        world.edgelog('topic', 'set', 'climate', '--partitions', '2', '--yes')
        self.store(readings([4, 5, 6], partition=0) + readings([7, 8], partition=1))
        self.lake.process.stop()
        world.restore(older)
        self.lake.start()
        for n in range(9, 21):  # enough files for a merge
            world.produce('climate', readings([n]))
            until(lambda end=n - 7: self.lake.positions('climate')[0] == end, self.lake.process.tail)
        self.assert_all_find(21)
        self.assertEqual(followed(follower), [*range(21)])

    def restore_and_store(self, backup, numbers):
        self.lake.process.stop()
        self.world.restore(backup)
        former_epoch = self.lake.epoch('climate')
        self.lake.start()
        until(lambda: self.lake.epoch('climate') != former_epoch, self.lake.process.tail)
        self.store(readings(numbers))

    def restore_older_and_then_newer(self, events_between):
        """More events return than the 100 that the lake knows by their content."""
        self.store(readings(range(2)))
        older = self.world.back_up('older')
        self.store(readings(range(2, 110)))
        newer = self.world.back_up('newer')
        self.store(readings([110]))
        count = 111 + events_between
        self.restore_and_store(older, range(111, count))
        self.restore_and_store(newer, [count])
        self.assert_all_find(count + 1)
        self.world.log.stop()
        self.world.start_log()
        self.store(readings([count + 1]))
        self.assert_all_find(count + 2)
        self.restore_and_store(older, [count + 2])
        self.assert_all_find(count + 3)

    def test_a_newer_backup_follows_an_older_one_at_once(self):
        self.restore_older_and_then_newer(events_between=0)

    def test_a_newer_backup_follows_an_older_one_after_a_few_events(self):
        self.restore_older_and_then_newer(events_between=3)

    def test_a_newer_backup_follows_an_older_one_whose_log_has_outgrown_it(self):
        self.restore_older_and_then_newer(events_between=120)

    def test_the_newer_backup_has_an_epoch_that_the_lake_has_not_seen(self):
        self.store(readings(range(2)))
        older = self.world.back_up('older')
        self.store(readings([2, 3]))
        self.lake.process.stop()
        self.world.log.stop()
        self.world.start_log()
        self.world.produce('climate', readings([4]))
        newer = self.world.back_up('newer')
        self.restore_and_store(older, [5])
        self.restore_and_store(newer, [6])
        self.assert_all_find(7)

    def stop_after_a_snapshot(self):
        world, data = self.world, self.world.log.cluster.directory(0)
        self.store(readings(range(3)))
        world.log.cluster.processes[0].signal(signal.SIGSTOP)
        shutil.copytree(data, self.folder / 'snapshot')
        world.log.cluster.processes[0].signal(signal.SIGCONT)
        self.store(readings([3, 4, 5]))
        self.lake.process.stop()
        world.log.stop()
        return self.folder / 'snapshot', data

    def test_a_folder_is_replaced_by_its_older_copy(self):
        snapshot, data = self.stop_after_a_snapshot()
        shutil.rmtree(data)
        shutil.move(snapshot, data)
        self.world.start_log()
        self.assert_period_is_named(rest=3)
        self.store(readings([6]))
        self.assert_all_find(7)

    def test_a_disk_is_rolled_back(self):
        """The files keep their inodes, so the broker notices nothing."""
        world, (snapshot, data) = self.world, self.stop_after_a_snapshot()
        for file in [*data.rglob('*')]:
            if file.is_file() and not (snapshot / file.relative_to(data)).exists():
                file.unlink()
        shutil.copytree(snapshot, data, dirs_exist_ok=True, ignore=shutil.ignore_patterns('*lock'))
        world.start_log()
        for path in ('messages', 'series', 'csv'):
            self.assertIn('rolled back', world.api(f'topics/climate/{path}', 'admin', key='north/hall')['missing']['text'])
        asked = world.run('query', 'SELECT count(*) FROM climate')
        self.assertEqual((asked.returncode, 'rolled back' in asked.stderr), (0, True), asked.stderr)
        self.lake.start(PAUSED).await_reason('paused')
        self.assert_all_find(6)
        self.lake.start()
        self.store(readings([6]))
        self.assert_all_find(7)

    def test_a_restart_that_the_lake_has_seen_leaves_no_warning_on_a_quiet_topic(self):
        world = self.world
        self.store(readings(range(3)))
        before = self.lake.epoch('climate')
        world.log.stop()
        world.start_log()
        self.lake.await_offer('climate', 'epoch', above=before)
        self.lake.process.stop()
        self.assert_all_find(3)

    def test_the_logbook_has_lost_and_refilled_events_once(self):
        world, began = self.world, int(time.time() * 1000) - DAY_MS
        events = [
            {'key': 'north/gate', 'value': json.dumps({'event': 'granted', 'person': f'p{n}'}), 'timestamp': began + n * 60_000}
            for n in range(6)
        ]
        world.start_gateway(['box'])
        world.start_agent('box', 'north')

        def logbook():
            until(lambda: world.request('/api/v1/logbook/north', basic('admin'))[0] == 200, 'the site is known')
            return [*world.steps('logbook/north', 'admin', from_ms=began)][-1]['rows']

        self.store(events[:2], 'doors')
        self.assertEqual(len(logbook()), 2)
        backup = world.back_up()
        self.store(events[2:], 'doors')
        whole, epoch = logbook(), self.lake.epoch('doors')
        self.lake.process.stop()
        world.restore(backup)
        self.store([events[4] | {'headers': {'edgelog.refill': f'{epoch}:4'}}], 'doors')
        self.assertEqual((logbook(), len(whole)), (whole, 6))
