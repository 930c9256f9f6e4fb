"""`edgelog import` stores each row once, and nobody takes its events for news."""

import contextlib
import json
import random
import sqlite3
import subprocess
import time

import pytest
from confluent_kafka import TopicPartition
from procs import write_text

from tests.compat.raw import Connection
from tests.support import harness, lake_readers
from tests.support.building import Sites, event
from tests.support.world import BASE, SECONDS, now_ms, until, world

pytestmark = [
    pytest.mark.needs('lake_readers'),
    pytest.mark.usefixtures('opened_world'),
    pytest.mark.again('apache_kafka', '--log', 'apache-kafka'),
]

JULY_2005 = 1_122_163_200


def export(topic, minutes, device='hall', **fields):
    """Returns the command that imports a row for each of these minutes."""
    rows = (json.dumps({'time': JULY_2005 + 60 * n, 'device': device, 'n': n, **fields}) + '\n' for n in minutes)
    return 'import', write_text(world.folder / f'{topic}.json', ''.join(rows)), '--site', 'ams', '--topic', topic, '--yes'


def numbers(topic):
    return [json.loads(value)['n'] for _, value, _ in world.read(topic)]


def alarms():
    records = {key: value for key, value, _ in world.read('edgelog.alerts') if key.startswith('alarm/')}
    return sorted((alarm['subject'], alarm['open']) for alarm in map(json.loads, filter(None, records.values())))


class Repeating(harness.TestCase):
    def test_kills_and_parallel_runs_leave_each_row_once(self):
        chance, rows = random.Random(self.args.seed), [n // 2 for n in range(6_000)]
        world.run('topic', 'create', 'killed', '--partitions', 1, 'max.message.bytes=2000', '--retention', 'unlimited')
        command = export('killed', rows)
        with world.consumer('observer') as observer:
            for goal in sorted(chance.sample(range(len(rows) // 2), self.args.kills)):
                line = [world.bin / 'edgelog', *command, '--timeout', '60s']
                runs = [subprocess.Popen(line, env=world.environment, stderr=subprocess.DEVNULL) for _ in range(2)]
                while any(run.poll() is None for run in runs):
                    if observer.get_watermark_offsets(TopicPartition('killed', 0), SECONDS)[1] > goal:
                        break
                    time.sleep(chance.random() / 100)
                for run in runs:
                    run.kill()
                    run.wait()
        world.run('topic', 'set', 'killed', '--partitions', 3, '--yes')
        (last,) = world.rows(*command)
        print(last)
        self.assertGreater(last['present'], 0)
        self.assertEqual(world.rows(*command)[0]['written'], 0)
        self.assertEqual(numbers('killed'), rows)

    def test_an_overlap_needs_a_decision(self):
        world.run(*export('months', range(10)))
        world.run(*export('months', range(20, 30)))
        command = export('months', range(5, 25))
        self.assertRegex(world.run(*command, code=1).stderr, 'the file has 10 events; add --overlap skip .* --overlap add')
        for _ in range(2):
            world.run(*command, '--overlap', 'skip')
            self.assertEqual(sorted(numbers('months')), list(range(30)))
        for _ in range(2):
            world.run(*export('months', [3]), '--overlap', 'add')
        world.run(*export('months', [3], device='attic'))
        self.assertEqual(numbers('months').count(3), 3)

    def test_a_file_fills_an_outage_but_does_not_repeat_live_events(self):
        world.topic('outage', [event('ams/hall', (JULY_2005 + 60 * n) * 1000, n=n) for n in (0, 5)])
        self.assertIn('--overlap', world.run(*export('outage', range(1, 7)), code=1).stderr)
        world.run(*export('outage', range(7)), '--from', '2005-07-24T00:01Z', '--to', '2005-07-24T00:05Z')
        self.assertEqual(sorted(numbers('outage')), list(range(6)))

    def test_a_topic_that_an_import_creates_keeps_it(self):
        self.assertIn('without a limit in time', world.run(*export('created', range(2))).stderr)
        self.assertIn('unlimited', world.run('topic', 'describe', 'created').stdout)

    def test_an_import_is_remembered_after_retention(self):
        world.run('topic', 'create', 'brief', '--partitions', 1, '--retention', '9d')
        refusal = world.run(*export('brief', range(5)), code=1).stderr
        self.assertRegex(refusal, 'nothing would keep these events.* 9 d.*--retention unlimited.*--anyway')
        self.assertEqual(numbers('brief'), [])
        self.assertIn('Retention deletes these events 9 d', world.run(*export('brief', range(5)), '--anyway').stderr)
        world.run('topic', 'set', 'brief', '--retention', '365d', '--yes')
        with Connection(world.port) as client:
            client.call(
                'DeleteRecords', 1, topics=[{'name': 'brief', 'partitions': [{'index': 0, 'offset': 5}]}], timeout_ms=50_000
            )
        self.assertIn('--overlap', world.run(*export('brief', range(9)), code=1).stderr)
        self.assertIn('--again', world.run(*export('brief', range(5)), code=1).stderr)
        for _ in range(2):
            world.run(*export('brief', range(5)), '--again')
            self.assertEqual(numbers('brief'), list(range(5)))


class NoNews(harness.TestCase):
    def test_unfit_topics_are_refused(self):
        world.run('topic', 'create', 'latest', 'cleanup.policy=compact')
        world.run('topic', 'create', 'setpoints', '--commands', '10m')
        for topic, code, words in (('latest', 1, 'compacted'), ('setpoints', 1, 'commands'), ('edgelog.fleet', 2, '--topic')):
            self.assertIn(words, world.run(*export(topic, [1]), code=code).stderr)

    def test_alarms_and_latest_values_stay_as_they_are_also_behind_a_query(self):
        world.topic('water')
        self.enterContext(Sites('ams'))
        self.start('watch', world.bin / 'edgelog', 'watch', '--brokers', world.brokers, '--admin', f'127.0.0.1:{BASE + 801}')
        query = write_text(
            self.folder / 'copy.toml', 'sql = "SELECT key, n FROM water"\nto = "copy"\nfrom.water = { n = "number" }\n'
        )
        self.start('streams', world.bin / 'edgelog-streams', '--brokers', world.brokers, '--queries', query,
                   '--data', self.folder / 'streams', '--admin', f'127.0.0.1:{BASE + 811}')  # fmt: skip
        until(
            lambda: {'copy', 'edgelog.alerts'} <= set(world.run('topic', 'list', '--show', 'all', '--names').stdout.split()),
            'both run',
        )
        until(lambda: any(key == 'read/water' for key, *_ in world.read('edgelog.alerts')), 'watch reads the topic')
        world.produce('water', [event('ams/cellar', now_ms(), water_leak=True, n=-1)])
        until(lambda: alarms() == [('Water leak', True)] and numbers('copy'), alarms)

        world.run(*export('water', [1], 'cellar', water_leak=False))
        world.run(*export('water', [2], 'cellar', water_leak=False, time=now_ms()))
        world.run(*export('water', [3], 'gone', gas=True, event='forced'))
        self.assertIn('the results of the query copy', world.run(*export('copy', [1]), code=1).stderr)
        world.produce('water', [event('ams/kitchen', now_ms(), smoke=True, n=-2)])
        until(lambda: ('Smoke', True) in alarms() and -2 in numbers('copy'), alarms)
        self.assertEqual(alarms(), [('Smoke', True), ('Water leak', True)])
        until(lambda: sorted(numbers('copy')) == [-2, -1, 1, 2, 3], 'the query passes the imports on')
        marked = [one['value']['n'] for one in world.rows('consume', 'copy') if 'edgelog.import' in one['headers']]
        self.assertEqual(sorted(marked), [1, 2, 3])
        until(lambda: 'ams/kitchen' in world.run('device', 'list', '--names').stdout, 'the devices are listed')
        devices = {key: json.loads(value) for key, value, _ in world.read('edgelog.devices') if key.startswith('ams/')}
        self.assertNotIn('ams/gone', devices)
        self.assertEqual([one['offset'] for one in devices['ams/cellar']['latest'] if one['topic'] == 'water'], [0])
        answer = world.rows(
            'query', 'SELECT n, date(event_time) AS day FROM water ORDER BY n', '--to', '2006-01-01', '--zone', 'UTC'
        )
        self.assertEqual(answer, [{'n': n, 'day': '2005-07-24'} for n in (1, 3)])

    def table(self, sink):
        with contextlib.closing(sqlite3.connect(self.folder / f'{sink}.db', timeout=60)) as database:
            if not database.execute("SELECT 1 FROM pragma_table_info('entries') WHERE name = 'n'").fetchall():
                return {}
            return dict(database.execute('SELECT n, event_time FROM entries').fetchall())

    def lake(self):
        table = self.folder / 'lake/topics/entries'
        if not (table / 'metadata/version-hint.text').exists():
            return {}
        return {row['n']: row['event_time'] for row in lake_readers.pyiceberg_rows(lake_readers.Folder(table))}

    def test_sinks_and_the_lake_take_history_but_no_erased_person(self):
        lake_readers.require()
        world.topic('entries', [('ams/hall', {'n': -1, 'card': '007'})])
        config = write_text(
            self.folder / 'connect.toml',
            f'brokers = ["{world.brokers}"]\nadmin = "127.0.0.1:{BASE + 810}"\n'
            f'[sink.every]\ntopics = ["entries"]\ndatabase = "sqlite:{self.folder}/every.db"\n'
            f'[sink.latest]\ntopics = ["entries"]\ndatabase = "sqlite:{self.folder}/latest.db"\nrows = "latest"\n'
            f'[lake.all]\ntopics = ["entries"]\nurl = "{self.folder}/lake"\ncommit_every = "100ms"\n',
        )
        self.start('connect', world.bin / 'edgelog-connect', '--config', config)
        until(self.lake, 'the lake has the first entry')
        world.run('lake', 'erase', 'entries', '--where', 'card=007', '--yes')
        erased = export('entries', [1], card='007')
        self.assertRegex(world.run(*erased, code=1).stderr, 'the lake will drop 1 of 1 event.*--anyway')
        world.run(*erased, '--anyway')
        world.run(*export('entries', [2], card='008'))
        world.run(*export('entries', [3], card='007', time=now_ms()))  # The card has a new holder.
        world.produce('entries', [('ams/back', {'n': -2})])
        until(lambda: all(-2 in rows for rows in (self.lake(), self.table('every'), self.table('latest'))), 'all have read on')
        self.assertEqual(set(self.lake()), {2, 3, -2})
        self.assertEqual(set(self.table('latest')), {-2})
        for rows in (self.lake(), self.table('every')):
            self.assertRegex(str(rows[2]), '^2005-07-24.00:02')
