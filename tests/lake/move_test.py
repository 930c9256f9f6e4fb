"""`edgelog migrate` takes along what people have set, and a lake carries its tables over to the new cluster."""

import json
import time

import pytest
from procs import write_text

from tests.compat.secured import LOGS
from tests.lake.running import Queries, timed
from tests.lake.running_test import LONG, SUMS, day
from tests.lake.union import Follower, Lake, World
from tests.lake.union_test import DAY_MS, UnionTest, readings
from tests.support.estate import BASE
from tests.support.harness import until

pytestmark = [pytest.mark.full, pytest.mark.again('apache_kafka', '--log', 'apache-kafka')]
LAST_YEAR_MS = int(time.time() * 1000) - 400 * DAY_MS


class Move(UnionTest):
    """`self.world` has the new log, and `self.old` is the former one."""

    def setUp(self):
        super().setUp()
        self.old = World()
        self.old.bin, self.old.folder, self.old.started, self.old.ours = self.bin, self.world.folder, self.world.started, True
        self.old.log = self.enterContext(LOGS['cloud-broker'](self.bin, self.folder / 'old', BASE + 100, 1))
        self.old.edgelog, self.old.secret = self.old.log.edgelog, self.world.secret
        self.old.log.add_user('lake', 'lake', '--topics', '*')
        self.old.edgelog('topic', 'create', 'climate', '--partitions', '2')
        self.lake = Lake(self.old, 'years', ['climate'])

    def migrate(self, *flags, **options):
        log = self.world.log
        return self.old.edgelog('migrate', log.brokers, '--new-kafka-config', log.config('admin'), *flags, **options)

    def point_lake_at(self, world):
        self.lake.world = world
        return self.lake.start()

    def store_old(self, numbers, partition):
        self.old.produce('climate', readings(numbers, timestamp=LAST_YEAR_MS, partition=partition))
        self.lake.catch_up('climate')

    def erase(self, world, number):
        world.edgelog('lake', 'erase', 'climate', '--where', f'n={number}', '--worker-config', self.lake.file, '--yes')

    def test_the_history_goes_on_once_and_erased_rows_stay_away(self):
        self.lake.start()
        self.store_old([0, 1, 2], 0)
        self.store_old([3, 4], 1)
        self.erase(self.old, 1)
        self.lake.await_offer('climate')
        self.assertIn('history of climate goes on', self.migrate())
        self.world.produce('climate', readings([10, 11, 1]))  # Another holder has got the erased value.
        self.assertIn('are missing', self.world.run('query', 'SELECT count(*) FROM climate').stderr)

        self.point_lake_at(self.world).catch_up('climate')
        self.lake.await_offer('climate')
        self.assert_questions_find([0, 1, 2, 3, 4, 10, 11])
        self.assertEqual((self.charted(), self.numbers()), (7, [0, 1, 2, 3, 4, 10, 11]))
        follower = Follower(self.world, 'climate')
        self.assertEqual(len(follower.catch_up()), 7)

        self.erase(self.world, 0)
        self.world.log.stop()  # a new leader epoch
        self.world.start_log()
        self.world.produce('climate', readings([12]))
        self.lake.catch_up('climate')
        self.assertEqual([json.loads(one['value'])['n'] for one in follower.catch_up()[7:]], [12])
        self.world.trim('climate')
        self.assert_questions_find([1, 2, 3, 4, 10, 11, 12])
        self.point_lake_at(self.old).await_reason('has moved on to another cluster')

    def test_a_query_takes_the_former_part_of_its_windows_from_the_lake(self):
        def start_queries(world):
            queries = Queries(world, 'climate')
            queries.add('total', *SUMS, *LONG)
            queries.add('latest', *SUMS, *LONG, f'start = "{"earliest" if world is self.old else "latest"}"')
            queries.add('daily', *SUMS, 'window = "1d"')
            queries.restart()
            return queries

        self.lake.start()
        self.old.folder, self.old.add_user = self.folder / 'old', self.old.log.add_user
        self.old.produce('climate', [timed('north/a', day(age), wh=1) for age in (5, 5, 2, 2)])
        queries = start_queries(self.old)
        for name in ('total', 'latest'):
            queries.await_results(name, 'wh', {('north/a', 0): 4})
        queries.await_results('daily', 'wh', {('north/a', day(age)): 2 for age in (5, 2)})
        queries.process.stop()
        self.lake.catch_up('climate')
        self.lake.await_offer('climate')
        self.assertNotIn('give no result', self.migrate())

        self.world.produce('climate', [timed('north/a', day(2) + 1, wh=1)])
        queries = start_queries(self.world)
        queries.await_reason('total', 'waiting for the lake of climate to move')
        self.point_lake_at(self.world)
        for name in ('total', 'latest'):
            queries.await_results(name, 'wh', {('north/a', 0): 5})
        queries.await_results('daily', 'wh', {('north/a', day(2)): 3})
        queries.restart()
        self.world.produce('climate', [timed('north/a', day(5) + 1, wh=1)])
        queries.await_results('total', 'wh', {('north/a', 0): 6})
        queries.await_results('daily', 'wh', {('north/a', day(age)): 3 for age in (5, 2)})
        self.assertEqual([one['value']['wh'] for one in queries.records('total')], [5, 6])
        self.assertEqual([one['value']['wh'] for one in queries.records('daily')], [3, 3])

    def test_mirrored_events_stay_erased_at_other_offsets_and_their_neighbours_stay(self):
        earlier_ms = int(time.time() * 1000) - 60_000

        def mirror(numbers, **more):
            self.world.produce('climate', readings(numbers, timestamp=earlier_ms, **more))

        self.world.watch.stop()
        self.old.produce('climate', readings([0, 1, 2], timestamp=earlier_ms, partition=0))
        self.old.import_file(
            write_text(self.folder / 'old.csv', 'time,device,n\n2024-03-01T10:00:00Z,old,7\n'), 'north', 'climate'
        )
        undone = json.loads(self.old.edgelog('import', '--list', '--json'))['id']
        self.old.edgelog('import', '--undo', undone, '--yes')
        self.old.edgelog('erase', 'climate', '--where', 'n=1', '--yes')
        mirror([1, 2])
        mirror([7], headers={'edgelog.import': undone})
        self.assertIn('Hid 2 erased or undone events', self.migrate())
        self.assertEqual(self.numbers(), [2])
        mirror([0, 1])
        mirror([8], headers={'edgelog.import': undone})
        self.world.watch.start()
        until(lambda: self.numbers() == [0, 2], self.numbers)

    def test_a_lake_that_comes_too_early_waits_and_loses_nothing(self):
        self.lake.start()
        self.store_old([0, 1], 0)
        self.point_lake_at(self.world).await_reason('start_over')
        self.old.produce('climate', readings([2], partition=0))
        self.migrate()
        self.lake.await_reason('lacks the last 1 offsets of the former cluster')
        self.point_lake_at(self.old)
        self.store_old([3], 0)
        self.point_lake_at(self.world).await_reason('run the command again')
        self.migrate()
        self.world.produce('climate', readings([10]))
        self.lake.catch_up('climate')
        self.lake.await_offer('climate')
        self.assert_questions_find([0, 1, 2, 3, 10])

    def test_a_second_run_brings_later_changes_and_undoes_none(self):
        def limit(world, device, *flags):
            world.edgelog('device', 'set', f'north/{device}', '--field', 'temperature_c', *flags)

        def limits():
            records = map(json.loads, self.world.edgelog('consume', 'edgelog.devices', '--key', '/rule/', '--json').splitlines())
            latest = {one['key']: one['value'] for one in records}
            return {rule['devices']: float(rule['limit']) for rule in latest.values() if rule}

        self.old.edgelog('topic', 'create', 'edgelog.devices', '--partitions', '1', '--compact')
        for device in ('a', 'b', 'c'):
            limit(self.old, device, '--above', '1')
        self.world.watch.stop()  # It would make the topic compacted itself.
        self.world.edgelog('topic', 'create', 'edgelog.devices', '--partitions', '1', '--if-absent')
        self.world.edgelog('topic', 'set', 'edgelog.devices', 'cleanup.policy=delete', '--yes')  # as if a consumer had made it
        self.assertRegex(self.migrate('--dry-run'), 'Would copy 3 alarm rules.*\nWould make .* compacted.*: edgelog.devices')
        self.assertIn('Copied 3 alarm rules', self.migrate())
        self.assertIn('"compact"', self.world.edgelog('topic', 'describe', 'edgelog.devices', '--json'))
        limit(self.old, 'a', '--above', '2')
        limit(self.old, 'b', '--remove')
        limit(self.world, 'c', '--above', '3')
        self.assertRegex(self.migrate(), '(?s)Copied 1 alarm rule.*Removed 1 setting.*set later .*: 1 alarm rule')
        self.assertEqual(limits(), {'north/a': 2, 'north/c': 3})

        limit(self.old, 'c', '--remove')
        self.assertRegex(self.migrate(code=2), 'replace or remove what was set in the new one: 1 alarm rule.*add --yes')
        self.assertEqual(limits(), {'north/a': 2, 'north/c': 3})
        self.migrate('--yes')
        self.assertEqual(limits(), {'north/a': 2})

        self.assertIn('no administrator of the old cluster', self.migrate(user='lake', code=1))
        own = self.old.log.brokers, '--new-kafka-config', self.old.log.config('admin')
        self.assertIn('expected the brokers of the new cluster', self.old.edgelog('migrate', *own, code=2))

    def test_the_old_cluster_records_who_has_copied_its_settings(self):
        self.old.edgelog('audit', '--enable')
        self.migrate()
        self.assertRegex(self.old.edgelog('audit', '--json'), 'admin.*edgelog migrate finished')

    def test_a_backup_that_apache_kafka_can_never_give_leaves_no_alert(self):
        if self.world.ours:
            self.skipTest('it needs Apache Kafka')
        for target in self.folder, self.folder / 'missing/file':
            self.assertIn('with its own tools', self.world.edgelog('backup', target, '--root', self.folder, code=1))
            self.assertNotIn('backup', self.world.run('status').stdout)
