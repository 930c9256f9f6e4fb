"""No part of a statement changes the meaning of another, and neither does the service in which a query runs.

./run test tests/streams/meaning_test.py --seed N
"""

import json
import random
from collections import Counter

from tests.streams import live, sql_test
from tests.streams.edits_test import says
from tests.streams.sql_test import HOUR, START, WINDOW, record
from tests.streams.stage import eventually, now
from tests.support import harness

DAY = 24 * HOUR
ZONE, STRICT, LENIENT = 'zone = "America/Los_Angeles"\n', 'strict = true\n', 'strict = false\n'
PASSES = 'holder,valid_until\nexpired,31.12.2024\nvalid,15.06.2030\n'
CLOCK = "strftime('%H', time_ms / 1000.0, 'unixepoch')"
VALUES = [
    CLOCK,
    "date(time_ms / 1000, 'unixepoch')",
    'valid_until',
    'substr(valid_until, 1, 4)',
    'n / 2',
    'state',
    'site',
    'julianday(valid_until)',
    "unixepoch('2026-01-02')",
    "datetime(local_time(time_ms), '+1 day')",
    'consumption(kwh)',
    'lux',
    "lux = 'unavailable'",
]
FILTERS = [
    f"{CLOCK} < '12'",
    "valid_until < date(time_ms / 1000, 'unixepoch')",
    'state IS NOT NULL',
    'n > 3',
    'lux IS NULL',
    "time_ms > 1000 * unixepoch('2026-02-01')",
    "valid_until LIKE '2030%'",
]
TRUTHS = [
    "event_time > '2000-01-01'",
    'arrival_time IS NOT NULL',
    "valid_until LIKE '%'",
    "valid_until > '1999-01-01'",
    'NOT time_uncertain',
    "lux IS NOT 'broken'",
    '(state > 0 OR 1)',
    "device != ''",
    'consumption_in_doubt(kwh) < 2',
]
EXTRAS = ['event_time', 'substr(valid_until, 1, 10)', 'date(valid_until)', 'state + 1', 'upper(state)', 'consumption(kwh)']


class Traps(sql_test.Queries):
    def test_a_released_file_keeps_its_zone(self):
        sql = f'SELECT {CLOCK} AS r FROM t'
        self.expect([(sql, ['00'])], [record()], '', ZONE + LENIENT)
        self.expect([(sql, ['16']), (sql + " WHERE event_time > '2000-01-01'", ['16'])], [record()], '', ZONE)
        self.expect([('SELECT date(local_time(time_ms)) AS r FROM t', ['2025-12-31'])], [record()], '', ZONE + LENIENT)

    def test_taking_a_date_apart_inverts_no_filter(self):
        (self.folder / 'p.csv').write_text(PASSES)
        sql = 'SELECT holder AS r, substr(valid_until, 1, 10) FROM t, p WHERE valid_until < date(event_time)'
        self.expect([(sql, ['expired'])], [record()], '', STRICT + 'tables.p = "p.csv"')
        self.expect([(sql, ['valid'])], [record()], '', LENIENT + 'tables.p = "p.csv"')

    def test_a_column_of_dates_or_rooms_is_never_both(self):
        (self.folder / 'p.csv').write_text('holder,until\nexpired,31.12.24\nvalid,15.06.30\n')
        table, old = STRICT + 'tables.p.file = "p.csv"\n', 'FROM t, p WHERE until < date(event_time)'
        cases = [
            ('SELECT until AS r FROM t, p WHERE length(holder) > 5', ['31.12.24']),
            ("SELECT strftime('%Y', until) AS r FROM t, p WHERE holder = 'valid'", ['2030']),
            (f'SELECT holder AS r {old} OR until IS NULL', ['expired']),
            (f'SELECT date(p.until) AS r {old}', ['2024-12-31']),
        ]
        self.expect(cases, [record()], '', table)
        for sql in (f'SELECT until {old}', f'SELECT * {old}', "SELECT date(event_time) FROM t, p WHERE until = '31.12.24'"):
            self.query(sql, [record()], '', table, code=2)
            self.assertIn('write date(until) everywhere', self.stderr)
        self.expect([(f'SELECT until AS r {old}', ['2024-12-31'])], [record()], '', table + 'tables.p.dates = "day-first"')

    def test_looking_for_a_word_changes_no_other_use_of_a_reading(self):
        given = sql_test.readings(21, 'unavailable', 9.5), 'v = "reading"', WINDOW + STRICT
        finds = [
            "v = 'unavailable'",
            "'unavailable' IS (t.V)",
            "v IN ('off', 'unavailable')",
            "v LIKE 'un%'",
            "upper(v) = 'UNAVAILABLE'",
            "CASE v WHEN 'unavailable' THEN 1 END",
            "CAST(v AS TEXT) = 'unavailable'",
        ]
        self.expect([(f'SELECT json_array(count(v), sum({each})) AS r FROM t', [[2, 1]]) for each in finds], *given)
        cases = [
            ("SELECT latest(v = 'unavailable') AS r FROM t GROUP BY device", [0, 1, 0]),
            ("SELECT sum(v) AS r FROM (SELECT * FROM t) WHERE v != 'unavailable'", [30.5]),
            ("SELECT count(consumption_in_doubt(v)) AS r FROM t WHERE v != 'unavailable'", [2]),
        ]
        self.expect(cases, *given)
        self.refused([("SELECT key FROM (SELECT key, v AS x FROM t) WHERE x = 'unavailable'", 'the field itself')], *given)

    def test_a_text_among_other_values_has_no_quotes(self):
        given = sql_test.readings(7, 'open', True), 'v = "json"', STRICT
        self.expect([('SELECT upper(v) AS r FROM t', ['7', 'OPEN', 'TRUE'])], *given)
        self.expect([("SELECT key AS r FROM t WHERE v LIKE 'op%'", ['k1'])], *given)

    def test_a_file_is_told_of_a_dropped_fraction_unless_it_asks_for_that(self):
        for value, warns in (('sum(v) / count(*)', True), ('CAST(sum(v) / count(*) AS INTEGER)', False), ('max(v / 3)', True)):
            self.expect([(f'SELECT {value} AS r FROM t', [1])], sql_test.readings(4, -1), 'v = "integer"', WINDOW)
            self.assertEqual('dropped its fraction' in self.stderr, warns, value)

    def test_dates_are_whole_days_apart_and_instants_keep_their_distance(self):
        cases = [
            ("julianday(date(event_time)) - julianday('2026-01-01')", 89),
            ('julianday(day) % 1', 0.5),
            ('round(24 * (julianday(event_time) - julianday(day)))', 17),
            ('round(24 * (julianday(event_time) - j))', 17),
        ]
        source = '(SELECT event_time, date(event_time) AS day, julianday(date(event_time)) AS j FROM t)'
        for value, wanted in cases:
            self.assertEqual(self.query(f'SELECT {value} AS r FROM {source}', [record(at=90 * DAY)], '', ZONE)[0]['r'], wanted)

    def test_joins_that_sqlite_lacks_are_refused_with_the_form_that_works(self):
        for word, form in (('ANTI', 'NOT EXISTS'), ('SEMI', 'WHERE EXISTS'), ('ASOF', 'latest')):
            sql = f'SELECT key AS r FROM t {word} JOIN t b USING (key)'
            self.refused([(sql, form), (sql.replace(' t ', ' t a ', 1), form)], [record()], '', WINDOW + STRICT)
            self.expect([(sql, ['a'])], [record()], '', WINDOW + LENIENT)

    def test_a_subquery_with_several_values_gives_no_result_in_a_strict_file(self):
        sql, records = 'SELECT (SELECT v FROM t) AS r', [record(v=5), record(v=0)]
        self.expect([(sql, [5])], records, 'v = "integer"', WINDOW + LENIENT)
        self.assertRegex(self.stderr, 'warning.*stands for one value')
        self.assertEqual(self.query(sql, records, 'v = "integer"', WINDOW, code=1), [])
        self.assertRegex(self.stderr, 'stands for one value.*LIMIT 1')

    def test_a_record_whose_subquery_has_several_values_becomes_a_dead_letter(self):
        (self.folder / 'p.csv').write_text('name,floor\nHall,5\nLab,0\nAttic,0\n')
        sql = 'SELECT (SELECT name FROM p WHERE floor = v) AS r FROM t'
        self.expect([(sql, ['Hall'])], [record(v=0), record(v=5)], 'v = "integer"', 'tables.p = "p.csv"')
        self.assertRegex(self.stderr, 'stands for one value')

    def test_a_repeated_member_has_its_last_value_at_any_depth(self):
        event = {'ts': START, 'payload': r'{"v":10,"v":99,"j":{"t":{"a":1,"a":2},"s":"\",t:","l":[{"t":3}],"t" : 7}}'}
        self.expect(
            [("SELECT json_array(v, j ->> 't', j ->> '$.l[0].t') AS r FROM t", [[99, 7, 3]])],
            [event],
            'v = "integer", j = "json"',
        )


class Rewordings(live.TestCase):
    def setUp(self):
        super().setUp()
        self.log, self.chance = self.open_log(), random.Random(self.args.seed or 1)
        self.stage = self.open_stage(self.log)
        self.stage.topic('t', 2)

    def ask(self, sql, *flags):
        self.stage.flush()
        done = self.call('edgelog', 'query', sql, '--json', '--brokers', self.stage.brokers, *flags)
        self.assertEqual(done.returncode, 0, f'{sql}\n{done.stderr}')
        self.stderr = live.without_zone(done.stderr)
        return Counter(json.loads(line)['r'] for line in done.stdout.splitlines())

    def test_a_true_condition_or_a_further_column_changes_no_answer(self):
        pick = self.chance.choice
        for n in range(60):
            fields = {'n': n % 9, 'kwh': 100 + n, 'state': pick([7, 'open', None]), 'lux': n % 5 or 'unavailable'}
            self.stage.send('t', fields, START + n * 37 * HOUR, key='ams/a')
        (self.folder / 'p.csv').write_text(PASSES)
        for value in VALUES:
            flags = '--table', f'p={self.folder}/p.csv', '--zone', pick(['America/Los_Angeles', 'Asia/Kolkata'])
            rest = f'FROM t, p WHERE {pick(FILTERS)}'
            wanted = self.ask(f'SELECT {value} AS r {rest}', *flags)
            self.assertTrue(wanted)
            for sql in (
                f'SELECT {value} AS r {rest} AND {" AND ".join(self.chance.sample(TRUTHS, 4))}',
                f'SELECT {value} AS r, {", ".join(self.chance.sample(EXTRAS, 3))}, upper(lux) {rest}',
            ):
                self.assertEqual(self.ask(sql, *flags), wanted, sql)

    def test_a_chain_over_two_services_passes_corrections_and_retractions(self):
        near, far, events = self.stage, self.open_stage(self.log, 'far'), []
        near.query('hours', 'SELECT key, count(*) AS n FROM t GROUP BY key HAVING n % 4', 'from.t = {}', 'window = "1h"')
        for stage, name in ((near, 'near'), (far, 'far')):
            # A correction may leave the filter, or move to another key, which several results share.
            stage.query(
                f'{name}1', "SELECT iif(n % 2, site, 'even') AS key, n FROM hours WHERE n != 3", 'from.hours.n = "integer"'
            )
            stage.query(f'{name}2', f'SELECT key, n FROM {name}1', f'from.{name}1.n = "integer"')
            stage.query(
                name, f'SELECT key, sum(n) AS n FROM {name}2 GROUP BY key', f'from.{name}2.n = "integer"', 'window = "1d"'
            )
        day = now() // DAY * DAY - 3 * DAY
        near.start()
        instance = far.start()
        results = [live.Current(near, name) for name in ('near', 'far')]
        for turn in range(3):
            for _ in range(16):
                events.append((self.chance.choice(['ams/a', 'ams/b', 'rio/a']), day + self.chance.randrange(4) * HOUR))
                near.send('t', {}, events[-1][1], key=events[-1][0])
            near.flush()
            wanted = Counter()
            for (key, _), n in Counter(events).items():
                wanted[key[:3] if n % 2 else 'even'] += n if n % 4 and n != 3 else 0
            for each in results:
                eventually(lambda each=each: {key: fields['n'] for key, _, fields in each.rows()}, +wanted)
            if turn == 1:
                self.assertEqual(instance.stop(), 0)
                instance.start()
        self.assertEqual(self.ask('SELECT sum(n) AS r FROM far2'), {wanted.total(): 1})

    def test_windows_wait_for_a_stopped_filter_of_another_service(self):
        other = self.open_stage(self.log, 'other')
        other.query('kept', 'SELECT key FROM t', 'from.t = {}')
        first = other.start().await_ready()
        self.assertEqual(first.stop(), 0)
        stopped = now()
        self.stage.query(
            'counted', 'SELECT count(*) AS n FROM kept', 'from.kept = {}', 'window = "100ms"', 'wait = "0"', 'empty = true'
        )
        second = self.stage.start().await_ready()
        self.assertLessEqual(second.json('/queries/counted')['event_time_ms'] or 0, stopped)
        first.start()
        harness.until(lambda: (second.json('/queries/counted')['event_time_ms'] or 0) > stopped, 'progress', 120)

    def test_another_time_is_refused(self):
        lines = 'counted', 'SELECT count(*) AS n FROM t', 'from.t = {}', 'window = "1h"'
        self.stage.query(*lines, 'time = "record"')
        self.stage.send('t', {}, now() - DAY)
        instance, found = self.stage.start(), self.stage.results('counted')
        eventually(lambda: found.values('n'), [1])
        self.stage.query(*lines, 'time = "event"')
        instance.reload()
        says(instance, 'counted', 'another `time`.*new topic')

    def test_another_time_is_refused_together_with_the_upgrade(self):
        lines = 'counted', 'SELECT count(*) AS n FROM t', 'from.t = {}', 'window = "1h"'
        self.stage.query(*lines, 'time = "record"')
        self.stage.send('t', {}, now() - DAY)
        instance, found = self.stage.start(), self.stage.results('counted')
        eventually(lambda: found.values('n'), [1])
        self.assertEqual(instance.stop(), 0)
        for member in ('timed', 'rules'):  # Version 0.6 stored neither.
            self.stage.drop_from_checkpoints('counted', 't', member)
        self.stage.query(*lines, 'time = "event"')
        instance.start()
        says(instance, 'counted', 'another `time`.*new topic')
        self.stage.query(*lines)
        instance.reload()
        instance.await_ready()

    def test_former_time_counts_only_where_the_query_has_run_with_it(self):
        lines = 'SELECT count(*) AS n FROM t', 'from.t = {}', 'window = "1h"'
        earlier = {'of-0-6': ('time = "record"',), 'by-record': ('time = "record"',), 'of-0-7': ('time = "event"',)}
        for name, time in earlier.items():
            self.stage.query(name, *lines, *time)
        at = now() - 5 * HOUR
        self.stage.send('t', {}, at)
        instance = self.stage.start()
        for found in map(self.stage.results, earlier):
            eventually(lambda found=found: found.values('n'), [1])
        self.assertEqual(instance.stop(), 0)
        self.stage.drop_from_checkpoints('of-0-6', 't', 'timed')
        self.stage.send('t', {}, at + 2 * HOUR, headers=[('edgelog.time', str(at + HOUR)), ('edgelog.clock', 'ok')])
        self.stage.flush()
        for name in (*earlier, 'new'):
            self.stage.query(name, *lines, 'time = "event"', 'former_time = "record"')
        instance.start()
        for name, hours in (('of-0-6', 2), ('by-record', 2), ('of-0-7', 1), ('new', 1)):
            found = self.stage.results(name)
            eventually(lambda found=found: [ms // HOUR - at // HOUR for ms in found.values('window_start_ms')], [0, hours])

    def test_a_question_says_what_it_cannot_know(self):
        for hours, headers in ((50, {}), (5, {}), (4, {'edgelog.uncertain': 'clock'})):
            self.stage.send('t', {'kwh': 900 - hours}, now() - hours * HOUR, key='ams/a', headers=headers.items())
        self.stage.topic('edgelog.fleet')
        for site, seen in (('ams', now()), ('rio', now() - DAY)):
            beat = {
                'v': 1,
                'site': site,
                'online': True,
                'since_ms': 1,
                'seen_ms': seen,
                'agent_time_ms': seen,
                'clock_trusted': True,
                'streams': [{'topic': 't', 'state': 'flowing', 'newest': 3, 'acknowledged': 3}],
            }
            self.stage.send('edgelog.fleet', beat, key=site)
        self.assertEqual(self.ask('SELECT sum(consumption(kwh)) AS r FROM t', '--from', '1d'), {46: 1})
        self.assertRegex(
            self.stderr, r'(?s)not delivered the whole period yet: rio \(complete until \S+\);.*time of 1 events is a guess'
        )
        self.assertEqual(self.ask('SELECT kwh AS r FROM t WHERE time_uncertain'), {896: 1})
        self.assertEqual(self.ask('SELECT count(consumption(kwh)) AS r FROM t', '--to', '2d'), {0: 1})
        self.assertRegex(self.stderr, r'^edgelog: consumption\(\) may lack 1 steps.*\n$')
