"""A reader never passes a part off as the whole, and names no more as missing than it must."""

import json
import re
import time

import pytest
from procs import write_text

from tests.lake.union import Lake
from tests.lake.union_test import DAY_MS, UnionTest, readings
from tests.support.harness import until

pytestmark = pytest.mark.full
NOW_MS = int(time.time() * 1000)


def days_ago(*days, **more):
    return [readings([day], timestamp=NOW_MS - day * DAY_MS, **more)[0] for day in days]


def minute_of(day):
    return time.strftime('%Y-%m-%dT%H:%MZ', time.gmtime(NOW_MS // 1000 - day * 86_400))


def data_files(lake, month='*'):
    return sorted(lake.folder.glob(f'topics/climate/data/{month}/*.parquet'))


class Gaps(UnionTest):
    def count(self, *flags, topic='climate'):
        """The number of events, and the error if the answer is not whole."""
        asked = self.world.run('query', f'SELECT count(*) AS n FROM {topic}', '--json', *flags)
        self.assertEqual(asked.returncode != 0, 'are missing' in asked.stderr, asked.stderr)
        if not asked.returncode:
            return json.loads(asked.stdout)['n'], ''
        self.assertEqual(asked.stdout, '')
        return self.world.ask(f'SELECT count(*) AS n FROM {topic}', '--partial', *flags)[0]['n'], asked.stderr

    def start_lake(self, topic='climate', more=''):
        lake = Lake(self.world, 'years', [topic]).start(f'union_read = true\n{more}')
        lake.catch_up(topic)
        lake.await_offer(topic, 'epoch', -1)
        return lake

    def lose_first_five(self, topic):
        self.world.produce(topic, days_ago(*range(10, 0, -1), partition=0))
        self.world.trim(topic, {0: 5})

    def warnings_with_union_read(self, lake):
        def answer():
            asked = self.world.run('query', 'SELECT count(*) FROM climate')
            return asked.returncode == 0 and asked

        lake.start().await_offer('climate', 'topic_id', '')  # The writer has recorded its first era by then.
        return until(answer, lake.process.tail).stderr

    def test_the_log_gives_the_events_whose_rows_have_expired(self):
        self.world.produce('climate', readings(range(10)))
        lake = self.start_lake(more='history = "1s"\ntables.climate.retention = "2s"')
        until(lambda: not data_files(lake), 'the rows expire')
        self.assertEqual((self.count(), self.charted()), ((10, ''), 10))
        lake.start()  # A longer retention brings no row back.
        self.world.produce('climate', readings([10]))
        lake.catch_up('climate')
        self.assertEqual((self.count(), self.charted()), ((11, ''), 11))

    def test_the_rows_of_a_lost_file_come_from_the_log_and_are_then_named_by_their_event_times(self):
        world = self.world
        rows = ''.join(f'2024-{month}-10T12:00:00Z,hall,1\n' for month in ('03', '05', '07'))
        world.import_file(write_text(self.folder / 'old.csv', f'time,device,n\n{rows}'), 'north', 'climate')
        lake = self.start_lake()
        for month in ('2024-03', '2024-07'):
            data_files(lake, month)[0].unlink()
        self.assertEqual((self.count(), self.charted()), ((3, ''), 3))
        world.edgelog('lake', 'repair', 'climate', '--yes', '--worker-config', lake.file)
        self.assertEqual((self.count(), self.charted()), ((3, ''), 3))

        world.trim('climate')
        events, error = self.count()
        self.assertEqual(events, 1)
        self.assertRegex(error, r'between 2024-03-10\S+ and 2024-03-10.* between 2024-07-10\S+ and 2024-07-10.*repair')
        self.assertRegex(self.count('--from', '2024-03-01', '--to', '2024-04-01')[1], '2024-03-10')
        self.assertEqual(self.count('--from', '2024-04-01', '--to', '2024-07-01'), (1, ''))
        self.assertIn('missing', world.api('topics/climate/messages', 'admin', by='timestamp', from_ms=NOW_MS))

    def test_a_topic_that_is_created_while_the_lake_is_down_has_a_gap_and_status_warns_of_it(self):
        world = self.world
        lake = Lake(world, 'years', ['water']).start()
        lake.await_offer('water', 'awaited')
        for _ in ('created', 'created again'):
            lake.process.stop()
            world.run('topic', 'delete', 'water', '--yes')
            world.edgelog('topic', 'create', 'water')
            self.lose_first_five('water')
            # The new topic ends elsewhere than the old one, so that catch_up() waits.
            world.produce('water', readings(range(sum(lake.positions('water').values())), partition=0))
            lake.start().catch_up('water')
            self.assertIn('of water from before', self.count(topic='water')[1])
            self.assertEqual(self.count('--from', '4d', '--to', '36h', topic='water'), (2, ''))
        lake.start().await_reason('warning: events of water from before')
        self.assertIn('1 connector running with a warning', world.run('status', '--workers', f'127.0.0.1:{lake.admin}').stdout)

    def test_a_lake_that_is_added_to_an_old_topic_has_no_gap(self):
        self.lose_first_five('climate')
        lake = self.start_lake()
        self.assertEqual(self.count(), (5, ''))
        self.assertEqual(self.count('--from', '100h'), (4, ''))
        self.assertIn("older than the topic's retention", self.count('--from', '30d')[1])
        self.assertNotIn('warning', str(lake.states()))

    def test_a_period_stays_expired_after_another_tool_has_raised_the_retention(self):
        world = self.world
        world.edgelog('topic', 'create', 'water', '--partitions', '1', '--retention', '10d')
        world.produce('water', days_ago(9, 2, 1))
        world.trim('water', {0: 1})
        until(lambda: world.run('consume', 'edgelog.watch', '--key', 'retention/water').stdout, 'the watcher knows the retention')
        world.watch.stop()
        with world.log.connect('admin', 0) as client:
            change = {'name': 'retention.ms', 'operation': 0, 'value': str(365 * DAY_MS)}
            client.call('IncrementalAlterConfigs', 0, resources=[{'type': 2, 'name': 'water', 'configs': [change]}])
        until(lambda: change['value'] in world.edgelog('topic', 'describe', 'water', '--json'), 'the new retention')
        world.watch.start()
        until(lambda: "older than the topic's retention" in self.count('--from', '30d', topic='water')[1], 'the refusal')
        self.assertEqual(self.count('--from', '5d', topic='water'), (2, ''))

    def test_a_topic_that_was_recreated_before_union_read_is_warned_of(self):
        world, lake = self.world, Lake(self.world, 'years', ['climate'])
        self.lose_first_five('climate')
        lake.start('').catch_up('climate')
        lake.process.stop()
        newest = max(lake.folder.glob('topics/climate/metadata/v*.json'), key=lambda file: int(file.name[1:].split('.')[0]))
        newest.write_text(re.sub(r'("edgelog.age-ms":\s*")\d+', r'\g<1>3600000', newest.read_text()))  # An hour passes.
        world.edgelog('topic', 'delete', 'climate', '--yes')
        world.edgelog('topic', 'create', 'climate', '--partitions', '1')
        world.produce('climate', readings(range(2)))
        word = re.search(r'start_over = \S+', lake.start('').await_reason('start_over'))[0]
        lake.start(word).catch_up('climate')
        self.assertIn("the deleted topic's events", self.warnings_with_union_read(lake))

    def test_a_lake_of_an_old_topic_gets_union_read_without_a_warning(self):
        self.lose_first_five('climate')
        lake = Lake(self.world, 'years', ['climate']).start('')
        lake.catch_up('climate')
        self.assertNotIn('missing', self.warnings_with_union_read(lake))

    def test_a_gap_in_an_empty_or_quiet_partition_begins_where_the_table_had_caught_up(self):
        world = self.world
        world.edgelog('topic', 'create', 'water', '--partitions', '3', '--retention', 'unlimited')
        world.produce('water', days_ago(300, partition=1) + days_ago(400, 200, 13, partition=0))
        lake = self.start_lake('water')
        lake.process.stop()
        world.produce('water', days_ago(11, partition=1) + days_ago(11, partition=2))
        world.trim('water')
        lake.start().catch_up('water')
        self.assertEqual(self.count('--to', '14d', topic='water'), (3, ''))
        self.assertIn(f'between {minute_of(13)} and', self.count('--from', '12d', topic='water')[1])
