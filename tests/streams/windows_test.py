"""Margins, sessions, calendars, early results and chains of queries."""

import json
import re
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime

import pytest

from tests.streams import live
from tests.streams.recordings import DAY, HOUR, MINUTE
from tests.streams.stage import Stage, eventually, now
from tests.support import harness

T = 'from.t = { n = "integer" }'
COUNT = 'SELECT key, count(*) AS n FROM t GROUP BY key'
MOVES = "SELECT person AS key, split_part(key, '/', 1) AS site FROM doors WHERE site IS NOT previous(person, 'site')"


def ms(text):
    return int(datetime.fromisoformat(text).timestamp() * 1000)


def at(time, n=1, key='a', **more):
    return {'key': key, 'time_ms': time, 'n': n, **more}


def result(window, key='a', row=0, **fields):
    """As kcat -J prints the result of another query's window."""
    payload = json.dumps({'window_start_ms': window, **fields}, separators=(',', ':'))
    headers = ['edgelog.query', 'first', *(['edgelog.row', str(row)] if row else [])]
    return {'topic': 't', 'partition': 0, 'ts': window, 'key': key, 'payload': payload, 'headers': headers}


class Try(harness.TestCase):
    def query(self, sql, records, *lines, code=0):
        (self.folder / 'q.toml').write_text('\n'.join([f'sql = """{sql}"""', 'to = "out"', *lines]))
        done = self.call('edgelog-streams', 'try', self.folder / 'q.toml', stdin='\n'.join(map(json.dumps, records)))
        self.stderr = done.stderr
        self.assertEqual(done.returncode, code, done.stderr)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def values(self, *arguments):
        return [tuple(each.values())[1:] for each in self.query(*arguments)]

    def test_windows_follow_the_local_clock(self):
        for window, zone, time, start, end in [
            ('1d', 'Europe/Amsterdam', '2024-03-31T12:00Z', '2024-03-31T00:00+01:00', '2024-04-01T00:00+02:00'),
            ('1d', 'Europe/Amsterdam', '2024-10-27T22:59Z', '2024-10-27T00:00+02:00', '2024-10-28T00:00+01:00'),
            ('1h', 'Europe/Amsterdam', '2024-10-27T02:30+01:00', '2024-10-27T02:00+01:00', '2024-10-27T03:00+01:00'),
            ('2h', 'Europe/Amsterdam', '2024-03-31T03:30+02:00', '2024-03-31T03:00+02:00', '2024-03-31T04:00+02:00'),
            ('1h', 'Asia/Kolkata', '2024-05-01T10:15+05:30', '2024-05-01T10:00+05:30', '2024-05-01T11:00+05:30'),
            ('1d', 'America/Sao_Paulo', '2018-11-04T12:00Z', '2018-11-04T01:00-02:00', '2018-11-05T00:00-02:00'),
            ('1d', 'America/Havana', '2024-11-03T00:30-05:00', '2024-11-03T00:00-04:00', '2024-11-04T00:00-05:00'),
            ('1d', 'Pacific/Apia', '2011-12-29T23:00-10:00', '2011-12-29T00:00-10:00', '2011-12-31T00:00+14:00'),
            ('1w', 'America/New_York', '2024-03-10T23:00-04:00', '2024-03-04T00:00-05:00', '2024-03-11T00:00-04:00'),
            ('1mo', 'UTC', '2024-02-29T23:59Z', '2024-02-01T00:00Z', '2024-03-01T00:00Z'),
            ('3mo', 'Asia/Tokyo', '2024-12-31T16:00Z', '2025-01-01T00:00+09:00', '2025-04-01T00:00+09:00'),
        ]:
            with self.subTest(window=window, zone=zone):
                found = self.values(COUNT, [at(ms(time))], T, f'window = "{window}"', f'zone = "{zone}"')
                self.assertEqual(found, [(ms(start), ms(end), 1)])

    def test_seven_days_still_start_on_a_thursday(self):
        self.assertEqual(self.values(COUNT, [at(ms('2024-03-10T00:00Z'))], T, 'window = "7d"'), [(ms('2024-03-07T00:00Z'), 1)])

    def test_a_view_has_exactly_its_margins(self):
        records = [at(time) for time in (8_499, 8_500, 10_000, 11_199, 11_200)]
        view = 'around.v = { topic = "t", before = "1500ms", after = "200ms" }'
        found = self.values('SELECT time_ms FROM v WHERE window_start_ms = 10000', records, T, view, 'window = "1s"')
        self.assertEqual(found, [(10_000, 8_500), (10_000, 10_000), (10_000, 11_199)])

    def test_last_gives_the_row_in_force_and_reaches_before_the_start(self):
        records = [at(4_999, 1, 'old'), at(5_000, 2), at(10_500, 4), at(7_000, 3), at(10_200, 5, 'b')]
        lines = 'around.t = { last = "5s", fields = { n = "integer" } }', 'window = "1s"', 'start = "1970-01-01T00:00:10Z"'
        self.assertEqual(
            self.values('SELECT key, n, until_ms FROM t', records, *lines),
            [(10_000, 3, 10_500), (10_000, 4, 11_000), (10_000, 5, 11_000)],
        )

    def test_a_tombstone_ends_the_row_in_force(self):
        changes = [(1_000, 'a', '{"n":1}'), (1_000, 'b', '{"n":2}'), (1_500, 'a', None), (2_500, 'c', '{"n":3}')]
        records = [{'ts': time, 'key': key, 'payload': value} for time, key, value in changes]
        view = 'around.t = { last = "1m", fields = { n = "integer" } }'
        self.assertEqual(
            self.values('SELECT key, n, until_ms FROM t', records, view, 'window = "1s"'),
            [(1_000, 1, 1_500), (1_000, 2, 2_000), (2_000, 2, 3_000), (2_000, 3, 3_000)],
        )
        self.assertIn('0 dead letters', self.stderr)

    def test_sessions_end_after_the_gap_and_at_the_cut(self):
        records = [at(time) for time in (4_001, 1_000, 3_000, 2_000, 9_900, 10_000)]
        sql = 'SELECT key, session_start_ms, session_end_ms, count(*) AS n FROM t GROUP BY 1, 2, 3'
        self.assertEqual(
            self.values(sql, records, T, 'session = { gap = "1s", cut = "10s" }', 'window = "1s"'),
            [(3_000, 1_000, 3_000, 3), (4_000, 4_001, 4_001, 1), (9_000, 9_900, 9_900, 1), (10_000, 10_000, 10_000, 1)],
        )

    def test_the_time_may_come_from_a_field(self):
        time = ms('2024-07-01T10:00:00.250Z')
        good = [time, time / 1000, time * 1000, time * 10**6, str(time), '2024-07-01T12:00:00.25+02:00']
        records = [{'n': 1, 'at': value} for value in [*good, '2024-07-01 12:00:00.250', 'noon', -5, None, True]]
        lines = T, 'time.t = "at"', 'window = "1s"'
        self.assertEqual(self.values('SELECT time_ms FROM t', records, *lines), [(time - 250, time)] * 6)
        self.assertRegex(self.stderr, r'(?s)field at, which gives the event time, has no UTC offset.*5 dead letters')
        self.assertEqual(len(self.values('SELECT time_ms FROM t', records, *lines, 'zone = "Europe/Paris"')), 7)
        exact = 'time.t = { field = "at", unit = "ms" }'
        self.assertEqual(self.values('SELECT n FROM t', [{'n': 1, 'at': 5_000}], T, exact), [(5_000, 1)])

    def test_corrections_and_retractions_of_another_query_are_applied(self):
        records = [
            *(result(1_000, n=10), result(1_000, row=1, n=20), result(2_000, n=5), result(2_000, 'b', n=7)),
            *(result(1_000, n=11), result(2_000, 'b', retracted=True), result(70_000, n=1), result(70_000, retracted=True)),
        ]
        self.assertEqual(self.values('SELECT sum(n) AS n FROM t', records, T, 'window = "1m"'), [(0, 16)])
        released = 'SELECT sum(n) AS n FROM (SELECT key, n, max(rowid) FROM t GROUP BY key, time_ms)'
        self.assertEqual(self.values(released, records, 'from.t = { n = "integer?" }', 'window = "1m"'), [(0, 16)])
        raw = 'from.t = { retracted = "boolean?" }'
        self.assertEqual(self.values('SELECT count(retracted) AS n FROM t', records, raw, 'window = "1h"'), [(0, 2)])

    def test_the_output_of_try_feeds_the_next_query(self):
        first = self.query(COUNT, [at(1_000), at(1_500), at(2_000), at(61_000)], T, 'window = "1s"')
        self.assertEqual(self.values('SELECT sum(n) AS n FROM t', first, T, 'window = "1m"'), [(0, 3), (60_000, 1)])

    def test_a_chain_that_would_count_a_correction_twice_is_refused(self):
        def check(middle, last):
            for name, source, sql, more in [
                ('first', 't', COUNT, 'window = "1m"'),
                ('middle', 'first', 'SELECT key, n FROM first WHERE n > 1', middle),
                ('last', 'middle', last, 'window = "1h"'),
            ]:
                text = f'sql = "{sql}"\nto = "{name}"\nfrom.{source} = {{ n = "integer" }}\n{more}'
                (self.folder / f'{name}.toml').write_text(text)
            no_log = f'127.0.0.1:{harness.free_port()}'
            done = self.call('edgelog-streams', '--queries', self.folder, '--check-config', '--brokers', no_log)
            return done.stderr if done.returncode else ''

        self.assertIn('count a window twice', check('', "SELECT key, previous(key, 'n') + n AS n FROM middle"))
        self.assertEqual(check('', 'SELECT sum(n) AS n FROM middle'), '')
        self.assertEqual(check('window = "1m"', 'SELECT sum(n) AS n FROM middle'), '')
        self.assertEqual(check('', 'SELECT sum(n) AS n FROM (SELECT n, max(rowid) FROM middle GROUP BY key, time_ms)'), '')

    def test_a_split_query_sees_each_partition_alone(self):
        records = [{'partition': i % 2, 'ts': 1_000, 'key': 'a', 'payload': '{"n":1}'} for i in range(3)]
        self.assertEqual(self.values(COUNT, records, T, 'window = "1s"', 'split = true'), [(1_000, 2), (1_000, 1)])
        self.assertIn("1 results have the key and window of another partition's result", self.stderr)

    def test_previous_takes_partitions_in_the_order_of_time(self):
        records = [
            {'partition': partition, 'ts': time, 'key': f'{site}/door', 'payload': '{"person":"p"}'}
            for partition, site in enumerate(('east', 'west'))
            for time in range(partition, 6, 2)
        ]
        found = self.values(MOVES, records, 'from.doors = { person = "text" }')
        self.assertEqual(found, list(enumerate(['east', 'west'] * 3)))

    def test_many_rows_give_the_same_results_in_little_memory(self):
        records = [at(i * 7_919 % 40_000, i, f'k{i % 50}') for i in range(40_000)]
        for sql, *lines in [
            ('SELECT key, sum(n * (until_ms - time_ms)) AS s FROM v GROUP BY key', 'around.v = { topic = "t", last = "1m" }'),
            ('SELECT key, sum(n) AS s FROM v GROUP BY key', 'around.v = { topic = "t", before = "1m", after = "1s" }'),
            ('SELECT key, sum(n) AS s FROM t GROUP BY key', 'session = { gap = "1s" }'),
        ]:
            with self.subTest(lines):
                wanted = self.query(sql, records, T, *lines, 'window = "20s"')
                self.assertGreaterEqual(len(wanted), 50)
                self.assertEqual(self.query(sql, records, T, *lines, 'window = "20s"', 'memory = "1MiB"'), wanted)

    def test_limits_name_their_setting(self):
        many_keys, one_key = [at(1_000 * i, 1, f'key-{i}') for i in range(9_000)], [at(i) for i in range(40_000)]
        last, margin, session = (
            'around.v = { topic = "t", last = "1d" }',
            'around.v = { topic = "t", before = "1d" }',
            'session = { gap = "1s" }',
        )
        for records, lines, message in [
            (many_keys, [last, 'window = "10m"'], 'exceeded memory = "1MiB"'),
            (many_keys, [margin, 'window = "1s"'], 'the panes of around.v exceeded memory = "1MiB"'),
            (many_keys, [session, 'window = "1m"'], 'the sessions since the last cut exceeded memory = "1MiB"'),
            (one_key, [last, 'window = "1m"'], 'the rows of one key exceeded memory = "1MiB"'),
            *((one_key, [kind, 'window = "1m"', 'scratch = "1MiB"'], 'exceeded scratch') for kind in (last, margin, session)),
        ]:
            with self.subTest(lines):
                self.query('SELECT count(*) AS n FROM t', records, T, *lines, 'memory = "1MiB"', code=1)
                self.assertIn(message, self.stderr)

    def test_wrong_files_are_refused_with_the_remedy(self):
        window, total = 'window = "1m"', "SELECT key, previous(key, 'n') AS n FROM t"
        for sql, lines, message in [
            (COUNT, [window, 'zone = "Amsterdam"'], 'zone: expected a time zone such as'),
            (COUNT, [window, 'zone = "localtime"'], 'zone: expected a time zone such as'),
            (COUNT, ['window = "1 month"'], 'weeks or months such as'),
            (COUNT, ['window = "1mo"', 'every = "1d"'], 'months for both'),
            (COUNT, ['around.v = { topic = "t", before = "1s" }'], 'around: expected a window too'),
            (COUNT, [window, 'around.v = { topic = "t" }'], 'how far to look'),
            (COUNT, [window, 'around.t = { before = "1s" }'], 'a name that no topic in `from` has'),
            (COUNT, [window, 'around.v = { topic = "t", befor = "1s" }'], 'befor: unknown key'),
            (COUNT, [window, 'around.v = { topic = "t", last = "1s", by = "m" }'], 'a field that is declared for v'),
            (COUNT, [window, 'around.v = { topic = "out", last = "1s" }'], 'a topic that the query does not read'),
            (COUNT, [window, 'session = "15m"'], 'the pause that ends a session'),
            (COUNT, [window, 'session = { gap = "2d" }'], 'more than the gap'),
            (COUNT, [window, 'session = { gap = "1m" }', 'early = "1s"'], 'would look like a silence'),
            (COUNT, [window, 'time = "at"'], 'time.climate = "measured_at"'),
            (COUNT, [window, 'time.u = "at"'], 'a topic that the query reads'),
            ('SELECT n AS final FROM t', [window, 'early = "1s"'], 'rename that column'),
            (total, [window, 'early = "1s"'], 'computes each window only once'),
        ]:
            with self.subTest(lines):
                self.query(sql, [at(0)], T, *lines, code=2)
                self.assertIn(message, self.stderr)


def fields_of(current, name):
    return sorted((key, time, fields[name]) for key, time, fields in current.rows())


def a_backlog_is_merged_by_time(stage):
    stage.topic('doors', 3)
    stage.query('moves', MOVES, 'from.doors = { person = "text" }', 'memory = "1MiB"')  # so that partitions pause
    begin, count = now() - HOUR, 3_000
    for i in sorted(range(count), key=lambda i: i % 2):
        stage.send('doors', {'person': 'p'}, begin + i, key=f'{i % 2}/door', partition=i % 2)
    instance, moves = stage.start(), stage.results('moves')
    eventually(lambda: len(moves.all()) > 0)
    instance.kill()
    for i in range(20):
        stage.send('doors', {'person': 'p'}, begin + count + i, key=f'{i % 2}/door', partition=i % 2)
        stage.flush()
    instance.start()  # A task that has caught up would not wait for records that are an hour old.
    eventually(lambda: [value['site'] for _, value in moves.all()], ['0', '1'] * (count // 2 + 10))


def a_chain_waits_for_its_first_query(stage):
    """The counting query waits long, and reads a filter. Its reader `far` is in another instance's directory."""
    stage.topic('pulses', 2)
    stage.query('passed', 'SELECT key, at FROM pulses', 'from.pulses = { at = "integer" }')
    lines = 'from.passed = {}', 'time.passed = "at"', 'window = "1s"', 'wait = "3s"', 'split = true'
    stage.query('beats', 'SELECT key, count(*) AS n FROM passed GROUP BY key', *lines)
    after = 'window = "2s"', 'wait = "0"'
    stage.query('near', 'SELECT sum(n) AS n FROM beats', 'from.beats = { n = "integer" }', *after, 'empty = true')
    other = Stage(stage.bin, stage.dir / 'other', stage.log, harness.free_port())
    other.query('far', 'SELECT sum(n) AS n FROM beats', 'from.beats = { n = "integer" }', *after)
    stage.start().await_ready()
    begin = now() // 2000 * 2000 + 10_000  # all are sent ahead of their time, so none is late
    for time in range(begin, begin + 6000, 500):
        for partition in (0, 1):
            stage.send('pulses', {'at': time}, key=f'k{partition}', partition=partition)
    stage.flush()
    beats = stage.results('beats')
    eventually(lambda: len(beats.all()) > 0)
    stage.instances.append(other.start())
    for name in ('near', 'far'):
        found = stage.results(name)
        sums = lambda found=found: [(v['window_start_ms'] - begin, v['n']) for _, v in found.all() if v['n']]  # noqa: E731
        eventually(sums, [(0, 8), (2000, 8), (4000, 8)])  # each once, and whole
        assert all(value['n'] or not 0 <= value['window_start_ms'] - begin < 6000 for _, value in found.all())


def a_chain_follows_corrections_of_any_age(stage):
    stage.topic('entries')
    sql = 'SELECT key, sum(n) AS n FROM {} GROUP BY key'
    stage.query('hourly', sql.format('entries') + ' HAVING sum(n) > 0', 'from.entries = { n = "integer" }', 'window = "1h"')
    stage.query('daily', sql.format('hourly'), 'from.hourly = { n = "integer" }', 'window = "1d"')
    stage.query('steps', "SELECT key, n, previous(key, 'n') AS before FROM entries", 'from.entries = { n = "integer" }')
    stage.query('daily-steps', sql.format('steps'), 'from.steps = { n = "integer" }', 'window = "1d"')
    total = "SELECT key, coalesce(previous(key, 'n'), 0) + sum(n) AS n FROM hourly GROUP BY key"
    stage.query('total', total, 'from.hourly = { n = "integer" }', 'window = "1d"')
    day = now() // DAY * DAY - 40 * DAY
    for time, n in ((day, 10), (day + HOUR, 5), (day + DAY, 1)):
        stage.send('entries', {'n': n}, time)
    instance = stage.start()
    results = [live.Current(stage, name) for name in ('daily', 'daily-steps')]
    for each in results:
        eventually(lambda each=each: fields_of(each, 'n'), [('a', day, 15), ('a', day + DAY, 1)])
    stage.send('entries', {'n': 1}, day + MINUTE)
    stage.send('entries', {'n': -5}, day + HOUR + MINUTE)
    stage.flush()
    for each in results:
        eventually(lambda each=each: fields_of(each, 'n'), [('a', day, 11), ('a', day + DAY, 1)])
    assert 'previous() would count a window twice when the query hourly corrects it' in instance.get('/readyz')[1]


def early_results_survive_a_crash_and_become_final(stage):
    stage.topic('uses')
    sql = 'SELECT key, sum(n) AS n FROM uses GROUP BY key HAVING sum(n) > 0'
    lines = 'from.uses = { n = "integer" }', 'window = "1h"', 'early = "100ms"', 'keep = "30d"'
    stage.query('so-far', sql, *lines, 'wait = "3h"')
    hour = now() // HOUR * HOUR - 2 * HOUR
    for key, time in (('a', hour - DAY), ('b', hour - DAY), ('a', hour), ('b', hour), ('c', hour)):
        stage.send('uses', {'n': 1}, time, key=key)
    instance, results = stage.start(), stage.results('so-far')

    def latest(more=''):
        found = instance.json('/results/so-far?latest' + more).get('results', [])
        return sorted((each['key'], each['window_start_ms'] - hour, each['n'], each['final']) for each in found)

    eventually(latest, [('a', 0, 1, False), ('b', 0, 1, False), ('c', 0, 1, False)])
    instance.kill()
    stage.send('uses', {'n': 2}, hour, key='a')
    stage.send('uses', {'n': -1}, hour, key='b')
    stage.flush()
    instance.start()
    eventually(latest, [('a', 0, 3, False), ('b', -DAY, 1, True), ('c', 0, 1, False)])
    assert latest(f'&key=a&until={hour}') == [('a', -DAY, 1, True)]
    stage.query('so-far', sql, *lines, 'wait = "1s"')
    instance.reload()
    eventually(latest, [('a', 0, 3, True), ('b', -DAY, 1, True), ('c', 0, 1, True)])
    results.final()  # nothing was written twice


def views_see_what_came_before_the_start(stage):
    stage.topic('limits')
    stage.topic('levels')
    sql = 'SELECT v.key, v.n, l.n AS limit_n FROM levels v LEFT JOIN limits l ON l.key = v.key'
    lines = 'from.levels = { n = "integer" }', 'around.limits = { last = "30d", fields = { n = "integer" } }'
    stage.query('checked', sql, *lines, 'window = "1s"', 'wait = "0"', 'late = "0"', 'start = "latest"')
    stage.send('limits', {'n': 24}, now() - 20 * DAY)
    stage.send('levels', {'n': 1}, now() - MINUTE)
    instance, checked = stage.start().await_ready(), live.Current(stage, 'checked')
    stage.send('levels', {'n': 2})
    stage.flush()
    eventually(lambda: [fields for *_, fields in checked.rows()], [{'n': 2, 'limit_n': 24}])
    instance.kill()
    stage.send('limits', {'n': 30}, now() - 10 * DAY)
    stage.send('levels', {'n': 3}, now() - 15 * DAY)
    stage.flush()
    instance.start()
    eventually(lambda: sorted((f['n'], f['limit_n']) for *_, f in checked.rows()), [(2, 30), (3, 24)])


def a_topic_that_forgets_too_soon_is_reported(stage):
    stage.topic('brief', **{'retention.ms': str(7 * DAY)})
    stage.topic('thinned', **{'cleanup.policy': 'compact'})
    for topic in ('brief', 'thinned'):
        stage.query(f'of-{topic}', f'SELECT key FROM {topic}', f'around.{topic} = {{ last = "30d" }}', 'window = "1m"')
    instance = stage.start()
    for pattern in ('looks back 30d, but topic brief .* retention.ms', 'topic thinned .* min.compaction.lag.ms'):
        eventually(lambda pattern=pattern: bool(re.search(pattern, instance.get('/readyz')[1])))


@pytest.mark.again('apache_kafka', '--log', 'apache-kafka')
class Live(live.TestCase):
    def test_scenarios(self):
        scenarios = [
            a_backlog_is_merged_by_time,
            a_chain_waits_for_its_first_query,
            a_chain_follows_corrections_of_any_age,
            early_results_survive_a_crash_and_become_final,
            views_see_what_came_before_the_start,
            a_topic_that_forgets_too_soon_is_reported,
        ]
        log = self.open_log()
        stages = [self.open_stage(log, each.__name__) for each in scenarios]
        with ThreadPoolExecutor(len(scenarios)) as pool:
            runs = [pool.submit(each, stage) for each, stage in zip(scenarios, stages, strict=True)]
        for run, stage in zip(runs, stages, strict=True):
            with self.subTest(stage.dir.name):
                if run.exception():
                    print(*(instance.tail(20) for instance in stage.instances), sep='\n')
                run.result()
