"""A query's results stay true through edits, renames, retention, chains and a database sink, or the query says why not.

./run test tests/streams/edits_test.py -k Scenarios                      one story for each rule, side by side
./run test tests/streams/edits_test.py --seed N --steps 40 -k Property   random steps, each compared with `try`
"""

import contextlib
import json
import random
import re
import shutil
import sqlite3
import subprocess
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime

import pytest

from tests.streams import live
from tests.streams.buildings import DAY, HOUR
from tests.streams.stage import ROOT, eventually, now
from tests.support import harness

pytestmark = pytest.mark.again('apache_kafka', '--log', 'apache-kafka', '--seed', '2')

NOON = now() // DAY * DAY - 3 * DAY + 12 * HOUR
ZONE = 'zone = "Europe/Amsterdam"'


def says(instance, name, pattern):
    def state():
        query = instance.json(f'/queries/{name}')
        return (query.get('state') == 'waiting' and bool(re.search(pattern, query['reason']))) or query.get('reason')

    eventually(state)
    return re.search(pattern, instance.json(f'/queries/{name}')['reason'])


def runs(instance, name):
    eventually(lambda: instance.json(f'/queries/{name}').get('state'), 'running')


def sums(stage, name, topic, *lines, to=None):
    sql = f'SELECT key, sum(kwh) AS kwh FROM {topic} GROUP BY key'
    stage.query(name, sql, f'from.{topic} = {{ kwh = "integer" }}', *lines, to=to)


def other_windows_are_refused_even_without_offsets(stage):
    stage.topic('zoned')
    stage.send('zoned', {'kwh': 2}, NOON)
    sums(stage, 'days', 'zoned', 'window = "1d"')
    instance, found = stage.start(), stage.results('days')
    eventually(lambda: found.values('kwh'), [2])
    sums(stage, 'days', 'zoned', 'window = "1d"', ZONE)
    instance.reload()
    says(instance, 'days', 'were 1d and are now 1d in Europe/Amsterdam.*new topic')

    def status():
        done = subprocess.run(
            [stage.bin / 'edgelog', 'status', '--brokers', stage.brokers, '--workers', instance.url.removeprefix('http://')],
            capture_output=True, text=True, timeout=120, check=False,
        )  # fmt: skip
        return done.returncode if 'are now 1d in Europe' in done.stdout else done

    eventually(status, 1)  # The command gives a worker only two seconds to answer.
    assert instance.stop() == 0
    stage.delete_group('edgelog-streams.days')
    sums(stage, 'days', 'zoned', 'window = "1h"')
    instance.start()
    says(instance, 'days', 'were 1d and are now 1h')
    sums(stage, 'days', 'zoned', 'window = "24h"')
    instance.reload()
    stage.send('zoned', {'kwh': 1}, NOON)
    eventually(found.final, {('a', NOON - 12 * HOUR): {'kwh': 3}})


def a_new_name_is_refused_until_it_starts_after_the_old_results(stage):
    stage.topic('named')
    stage.send('named', {'kwh': 2}, NOON)
    sums(stage, 'old', 'named', 'window = "1h"', to='renamed')
    stage.query('each', 'SELECT kwh FROM named', 'from.named = { kwh = "integer" }', to='copied-once')
    instance, found, copies = stage.start(), stage.results('renamed'), stage.results('copied-once')
    eventually(lambda: found.values('kwh') + copies.values('kwh'), [2, 2])
    shutil.copy(stage.dir / 'old.toml', stage.dir / 'new.toml')
    (stage.dir / 'each.toml').rename(stage.dir / 'every.toml')
    instance.reload()
    start = says(instance, 'new', r'results of the query old.*(start = "\S+")')[1]
    says(instance, 'every', 'results of the query each')
    (stage.dir / 'old.toml').unlink()
    sums(stage, 'new', 'named', 'window = "1h"', start, to='renamed')
    instance.reload()
    runs(instance, 'new')
    stage.send('named', {'kwh': 5}, NOON + HOUR)
    eventually(lambda: found.values('kwh') + copies.values('kwh'), [2, 5, 2])


def late_records_for_the_windows_of_an_earlier_name_are_reported(stage):
    stage.topic('handed')
    stage.send('handed', {'kwh': 2}, NOON)
    sums(stage, 'former', 'handed', 'window = "1h"', to='handed-over')
    instance, found = stage.start(), stage.results('handed-over')
    eventually(lambda: found.values('kwh'), [2])
    assert instance.stop() == 0
    (stage.dir / 'former.toml').unlink()
    stage.send('handed', {'kwh': 30}, NOON)  # Neither name is running.
    stage.flush()
    start = datetime.fromtimestamp((NOON + HOUR) / 1000, UTC).isoformat()
    sums(stage, 'latter', 'handed', 'window = "1h"', f'start = "{start}"', to='handed-over')
    instance.start()
    says(instance, 'latter', r'earlier name lack late records .*\(1 so far')
    letters = stage.results('edgelog.dead-letters')
    eventually(lambda: [value['offset'] for key, value in letters.all() if key == 'latter'], [1])
    assert instance.stop() == 0
    instance.start()
    runs(instance, 'latter')
    stage.send('handed', {'kwh': 400}, NOON)
    stage.send('handed', {'kwh': 5}, NOON + HOUR)
    eventually(lambda: [value['offset'] for key, value in letters.all() if key == 'latter'], [1, 2])
    eventually(lambda: (found.values('kwh'), instance.json('/queries/latter')['late']), ([2, 5], 1))


def different_queries_share_a_topic(stage):
    stage.topic('shared')
    stage.send('shared', {'kwh': 2}, NOON)
    sums(stage, 'one', 'shared', 'window = "1h"', to='both')
    instance, found = stage.start(), stage.results('both')
    eventually(lambda: found.values('kwh'), [2])
    stage.query('two', "SELECT 'all' AS key, 7 AS kwh FROM shared", 'from.shared = {}', 'window = "1h"', to='both')
    instance.reload()
    eventually(lambda: found.values('kwh'), [2, 7])


def a_new_field_retracts_nothing(stage):
    stage.topic('widened')
    stage.send('widened', {'kwh': 2}, NOON)
    sums(stage, 'wide', 'widened', 'window = "1h"')
    instance, found = stage.start(), stage.results('wide')
    eventually(lambda: found.values('kwh'), [2])
    sql = 'SELECT key, sum(kwh) AS kwh FROM widened WHERE ok GROUP BY key'
    stage.query('wide', sql, 'from.widened = { kwh = "integer", ok = "boolean" }', 'window = "1h"')
    instance.reload()
    eventually(lambda: instance.json('/queries/wide').get('sql'), sql)
    for at in (NOON, NOON + HOUR):
        stage.send('widened', {'kwh': 1, 'ok': True}, at, key='b')
    eventually(found.final, {('a', NOON): {'kwh': 2}, ('b', NOON + HOUR): {'kwh': 1}})
    letters = stage.results('edgelog.dead-letters')
    eventually(lambda: any(key == 'wide' and 'was edited' in value['reason'] for key, value in letters.all()))


def another_input_retracts_nothing(stage):
    for topic, key in (('before', 'a'), ('after', 'b')):
        stage.topic(f'use_{topic}')
        stage.send(f'use_{topic}', {'kwh': 2}, NOON, key=key)
    sums(stage, 'switched', 'use_before', 'window = "1h"')
    instance, found = stage.start(), stage.results('switched')
    eventually(lambda: found.values('kwh'), [2])
    sums(stage, 'switched', 'use_after', 'window = "1h"')
    instance.reload()
    for at in (NOON + HOUR, NOON):
        stage.send('use_after', {'kwh': 1}, at, key='b')
    letters = stage.results('edgelog.dead-letters')
    eventually(lambda: any(key == 'switched' and 'too late' in value['reason'] for key, value in letters.all()))
    eventually(found.final, {('a', NOON): {'kwh': 2}, ('b', NOON + HOUR): {'kwh': 1}})


def an_alarm_against_a_long_window_comes_at_once(stage):
    stage.topic('rooms')
    month = 30 * DAY  # The longer the window, the rarer a run of this test during which it ends.
    stage.send('rooms', {'c': 20}, now() - month)
    lines = 'from.rooms = { c = "number" }', 'wait = "0"'
    stage.query('usual', 'SELECT key, avg(c) AS usual_c FROM rooms GROUP BY key', *lines, 'window = "30d"')
    sql = 'SELECT r.key, c FROM rooms r JOIN usual u USING (key) WHERE c > usual_c + 5'
    stage.query('unusual', sql, *lines, 'window = "1s"', 'around.usual = { last = "61d", fields = { usual_c = "number" } }')
    stage.query('joined', sql, *lines, 'window = "1s"', 'from.usual = { usual_c = "number" }')
    instance = stage.start()
    says(instance, 'joined', r'wait until 2\S+ for the longer window of the query usual')
    runs(instance, 'unusual')
    stage.send('rooms', {'c': 35})
    found = stage.results('unusual')
    eventually(lambda: found.values('c'), [35])


def an_open_window_holds_a_value_only_until_now(stage):
    stage.topic('held')
    begin = now()
    stage.send('held', {}, begin)
    sql = 'SELECT key, until_ms FROM held'
    stage.query('so-far', sql, 'around.held = { last = "1h" }', 'window = "30d"', 'early = "200ms"')
    stage.start()
    found = stage.results('so-far')
    eventually(lambda: len(found.all()) > 1)
    assert begin < min(found.values('until_ms')) < max(found.values('until_ms')) <= now() + 1, found.all()


def the_examples_fit_the_default_retention(stage):
    shutil.copytree(ROOT / 'examples/queries/questions', stage.dir, dirs_exist_ok=True)
    for topic in ('badges', 'climate', 'contacts', 'meters', 'motion', 'setpoints'):
        stage.topic(topic, **{'retention.ms': str(7 * DAY)})
    stage.query('week', 'SELECT key FROM climate', 'around.climate = { last = "7d" }', 'window = "1h"')
    stage.query('month', 'SELECT count(*) AS n FROM climate', 'from.climate = {}', 'window = "1mo"')
    instance = stage.start()
    says(instance, 'week', 'cannot correct.*looks back 7d.*retention.ms to at least 9d')
    says(instance, 'month', 'cannot correct.*windows are 1mo.*at least 32d')
    eventually(lambda: {q['name'] for q in instance.json('/queries')['queries'] if q['state'] != 'running'}, {'month', 'week'})


class Scenarios(live.TestCase):
    def test_scenarios(self):
        scenarios = [
            other_windows_are_refused_even_without_offsets,
            a_new_name_is_refused_until_it_starts_after_the_old_results,
            late_records_for_the_windows_of_an_earlier_name_are_reported,
            different_queries_share_a_topic,
            a_new_field_retracts_nothing,
            another_input_retracts_nothing,
            an_alarm_against_a_long_window_comes_at_once,
            an_open_window_holds_a_value_only_until_now,
            the_examples_fit_the_default_retention,
        ]
        log = self.open_log()
        stages = [self.open_stage(log, each.__name__) for each in scenarios]
        with ThreadPoolExecutor(len(scenarios)) as pool:
            running = [pool.submit(each, stage) for each, stage in zip(scenarios, stages, strict=True)]
        for run, stage in zip(running, stages, strict=True):
            with self.subTest(stage.dir.name):
                if run.exception():
                    print(*(instance.tail(20) for instance in stage.instances), sep='\n')
                run.result()


@pytest.mark.full('--steps', '30')
class Property(live.TestCase):
    """Hours with several rows for a key, days computed from them, and a sink for both."""

    HOURS = 'SELECT key, tariff, sum(kwh) AS kwh FROM meters GROUP BY key, tariff HAVING sum(kwh) > 0'

    def setUp(self):
        super().setUp()
        self.chance, self.stage = random.Random(self.args.seed or 1), self.open_stage(self.open_log())
        self.sent = []  # the index is the offset
        self.stage.topic('meters')
        self.write_hours()
        sums(self.stage, 'days', 'hours', 'window = "1d"', ZONE)
        self.send()
        self.instance = self.stage.start()
        self.stage.results('days')
        (self.folder / 'connect.toml').write_text(
            f'brokers = {json.dumps(self.stage.brokers.split(","))}\nadmin = "127.0.0.1:{harness.free_port()}"\n'
            f'[sink.results]\ntopics = ["hours", "days"]\ndatabase = "sqlite:{self.folder}/results.db"\nbatch = 7\n'
        )
        self.sink = self.start('connect', self.bin / 'edgelog-connect', '--config', self.folder / 'connect.toml')

    def write_hours(self, *lines, sql=HOURS, window='1h'):
        self.stage.query('hours', sql, 'from.meters = { kwh = "integer", tariff = "text" }', f'window = "{window}"', *lines)

    def send(self):
        """Each call begins later, and reaches back into the hours of the two calls before."""
        begin = NOON - 20 * DAY + len(self.sent) // 30 * 4 * HOUR
        for _ in range(30):
            value = {'kwh': self.chance.randrange(-6, 9), 'tariff': self.chance.choice(['high', 'low'])}
            record = {'key': self.chance.choice('ab'), 'time_ms': begin + self.chance.randrange(12 * HOUR)}
            self.stage.send('meters', value, record['time_ms'], key=record['key'])
            self.sent.append({**record, **value})
        self.stage.flush()

    def kill(self):
        self.send()
        victim = self.chance.choice([self.instance, self.sink])
        victim.kill()
        victim.start()

    def edit(self):
        self.write_hours(f'late = "{self.chance.randrange(1, 99)}h"', sql=f'{self.HOURS} -- {self.chance.random()}')
        self.instance.reload()
        self.send()

    def change_windows(self):
        lines, window = self.chance.choice([((), '15m'), ((), '2h'), (('zone = "Asia/Kolkata"',), '1h')])
        self.write_hours(*lines, window=window)
        self.instance.reload()
        says(self.instance, 'hours', 'count records twice')
        self.send()
        self.write_hours()
        self.instance.reload()

    def rename(self):
        path = (self.stage.dir / 'hours.toml').rename(self.stage.dir / 'hourly.toml')
        self.instance.reload()
        says(self.instance, 'hourly', 'results of the query hours')
        self.send()
        path.rename(self.stage.dir / 'hours.toml')
        self.instance.reload()

    def delete_old_records(self):
        eventually(self.is_idle)
        self.stage.delete_records('meters', self.chance.randrange(len(self.sent) // 2 + 1))
        self.edit()  # A restart forgets the cached rows.

    def is_idle(self):
        query = self.instance.json('/queries/hours')
        return query.get('dirty_windows') == 0 and [each['committed'] for each in query['offsets']] == [len(self.sent)]

    def refused_offsets(self):
        if 'edgelog.dead-letters' not in self.stage.admin.list_topics(timeout=60).topics:
            return set()
        self.letters = getattr(self, 'letters', None) or self.stage.results('edgelog.dead-letters')
        refusals = [value for _, value in self.letters.all() if ' are in doubt: ' not in value['reason']]
        reasons = {value['offset']: value['reason'] for value in refusals}
        self.assertTrue(all(reason.startswith('too late') for reason in reasons.values()), reasons)
        return set(reasons)

    def differences(self):
        refused = self.refused_offsets()
        lines = '\n'.join(json.dumps(record) for offset, record in enumerate(self.sent) if offset not in refused)
        found = []
        for name, columns in (('hours', ['tariff', 'kwh']), ('days', ['kwh'])):
            lines = self.call('edgelog-streams', 'try', self.stage.dir / f'{name}.toml', stdin=lines).stdout
            names = ['key', 'window_start_ms', *columns]
            wanted = sorted(tuple(json.loads(line)[each] for each in names) for line in lines.splitlines())
            self.assertTrue(wanted)
            rows = []
            with contextlib.suppress(sqlite3.Error), contextlib.closing(sqlite3.connect(self.database(), uri=True)) as database:
                rows = sorted(database.execute(f'SELECT {", ".join(names)} FROM {name}'))
            if rows != wanted:
                found.append((name, len(rows), len(wanted), set(rows) ^ set(wanted)))
        return found

    def database(self):
        return f'file:{self.folder}/results.db?mode=ro'

    def test_the_table_equals_try(self):
        kinds = [self.send, self.kill, self.edit, self.change_windows, self.rename, self.delete_old_records]
        steps = self.chance.sample(kinds, len(kinds)) + self.chance.choices(kinds, k=max(self.args.steps - len(kinds), 0))
        for step in [lambda: None, *steps]:
            step()
            harness.until(lambda: not self.differences(), lambda step=step: (step.__name__, self.differences()), pause=1)
        self.instance.await_ready()
        results = self.stage.results('hours')
        eventually(lambda: any(value.get('retracted') for _, value in results.all()))
