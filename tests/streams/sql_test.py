"""A query gives the answer that its author means, or is refused with the remedy, whatever SQLite's habits are."""

import contextlib
import json
import os
import random
import shutil
import sqlite3
import statistics
import subprocess
import time

from tests.support import harness

START, HOUR = 1767225600000, 3_600_000  # 2026-01-01
WINDOW = 'window = "1d"\n'
NOBODY = 65534


def record(key='a', at=0, **fields):
    return {'key': key, 'time_ms': START + at, **fields}


def readings(*values):
    return [record(f'k{n}', v=value) for n, value in enumerate(values)]


class Queries(harness.TestCase):
    def query(self, sql, records, fields='', more='', *, code=0, **options):
        (self.folder / 'q.toml').write_text(f"to = 'out'\nsql = '''\n{sql}\n'''\nfrom.t = {{ {fields} }}\n{more}")
        done = subprocess.run(
            [self.bin / 'edgelog-streams', 'try', self.folder / 'q.toml'],
            input=''.join(json.dumps(each) + '\n' for each in records),
            capture_output=True,
            text=True,
            timeout=200,
            check=False,
            **{'env': {name: value for name, value in os.environ.items() if name != 'TZ'}, **options},
        )
        self.stderr = done.stderr
        self.assertEqual(done.returncode, code, f'{sql}\n{done.stderr}')
        self.assertNotIn('runs as it is written', done.stderr)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def column(self, sql, *arguments, **options):
        """The result column r, as JSON would show it, so that 1, 1.0 and true differ."""
        return json.dumps([row['r'] for row in self.query(sql, *arguments, **options)])

    def expect(self, cases, *arguments):
        for sql, wanted in cases:
            with self.subTest(sql):
                self.assertEqual(self.column(sql, *arguments), json.dumps(wanted))

    def refused(self, cases, *arguments, code=2):
        for sql, remedy in cases:
            with self.subTest(sql):
                self.query(sql, *arguments, code=code)
                self.assertRegex(self.stderr, r'q\.toml:\d+: sql: .*' + remedy)

    def database(self, script, name='b.db'):
        with contextlib.closing(sqlite3.connect(self.folder / name)) as database:
            database.executescript(script)


class RareSyntax(Queries):
    def test_texts_count_as_numbers_in_every_form_of_select(self):
        """As texts, '9.5' is greater than 26, and '100' is not."""
        forms = [
            ';SELECT v + 0 AS r FROM t WHERE v > 26;;',
            "SELECT v + 0 AS r FROM 't' WHERE 't'.'v' > 26",
            "SELECT r + 0 AS r FROM (SELECT v 'r' FROM t) 'x' WHERE x.r > 26",
            "SELECT sum(v) OVER 'w' AS r FROM t WHERE v > 26 WINDOW 'w' AS (ORDER BY v)",
            "SELECT v + 0 AS r FROM (SELECT * FROM t a JOIN t b USING ('key', time_ms, v)) WHERE v > 26",
            'SELECT x.v + 0 AS r FROM (t) x WHERE x.v > 26',
            'SELECT x.v + 0 AS r FROM (t JOIN (SELECT 1 AS n) u) AS x WHERE x.v > 26',
            'WITH a AS (SELECT v + 0 AS r FROM b WHERE v > 26), b AS (SELECT v FROM t) SELECT * FROM a',
            'SELECT v + 0 AS r FROM t WHERE v > 26 UNION SELECT 1 WHERE 0 ORDER BY V+0 DESC',
        ]
        self.expect([(sql, [100]) for sql in forms], readings('9.5', '100'), 'v = "text"', WINDOW)

    def test_endless_nesting_is_refused_although_tables_are_loaded_first(self):
        (self.folder / 'r.csv').write_text('id,day\na,01.03.2024\n')
        for nested in ('(' * 50_000 + '1', '- ' * 50_000 + '1', '1' + '+1' * 50_000, '* FROM ' + '(' * 50_000):
            self.query(f'SELECT {nested} FROM t, r', [record()], '', 'tables.r = "r.csv"', code=2)
        chain = ' OR '.join(f'v = {n}' for n in range(900))
        self.assertEqual(self.column(f'SELECT key AS r FROM t WHERE {chain}', readings('899', '900'), 'v = "text"'), '["k0"]')


class TextsAndNumbers(Queries):
    def test_a_text_is_compared_by_its_value(self):
        for declared, values in [
            ('text', ['9.5', '100.5', '21.0', 'n/a']),
            ('json', [9.5, 100.5, 21, None]),
            ('json', ['9.5', '100.5', 21.0, 'n/a']),
            ('number', ['9.5', ' 100.5', 21, 'n/a']),
        ]:
            cases = [
                ('v > 26', [1]),
                ('26 < v', [1]),
                ('v BETWEEN 10 AND 99', [2]),
                ('NOT v >= 10', [0]),
                ('v = 21', [2]),
                ('v = 20 + 1', [2]),
                ('v IN (21, 9.5)', [0, 2]),
                ('v IN (SELECT 21)', [2]),
                ('CASE v WHEN 21 THEN 1 END', [2]),
                ("v ->> '$' > 26" if declared == 'json' else 'trim(v) > 26', [1]),
                ("v > '26' AND v < '500'", [1]),
                ('v * 2 < 20', [0]),
                ('CAST(v AS REAL) < 10', [0]),
                ('max(v, 10) = 10', [0]),
            ]
            self.expect(
                [(f'SELECT substr(key, 2) + 0 AS r FROM (SELECT * FROM t) WHERE {test}', keys) for test, keys in cases],
                readings(*values),
                f'v = "{declared}?"',
            )

    def test_aggregates_and_sorting_take_texts_by_value(self):
        self.expect(
            [
                ('SELECT avg(v) AS r FROM t', [44.0]),
                ('SELECT json_array(min(v), max(v)) AS r FROM t', [['9.5', '100.5']]),
                ('SELECT v AS r FROM t ORDER BY v', ['9.5', '22', '100.5', 'n/a']),
                ('SELECT v AS r FROM t ORDER BY 1 LIMIT 1', ['9.5']),
                ('SELECT count(*) AS r FROM t a JOIN t b ON a.v < b.v WHERE b.v = 100.5', [2]),
                ('SELECT sum(v > 26) AS r FROM t', [1]),
            ],
            readings('9.5', '100.5', 'n/a', '22'),
            'v = "text"',
            WINDOW,
        )
        self.assertIn('counts as NULL', self.stderr)

    def test_texts_that_are_no_numbers_compare_as_before(self):
        self.expect(
            [
                ("SELECT v AS r FROM t WHERE v >= '2026'", ['2026-03-01', '21.5 C', 'open']),
                ("SELECT v AS r FROM t WHERE v < 'b' AND v > '2025-12'", ['2026-03-01', '21.5 C']),
                ('SELECT v + 0 AS r FROM t', [None, None, 21.5, None, None]),
                ('SELECT CAST(v AS INTEGER) AS r FROM t', [2025, 2026, 21, None, None]),
                ('SELECT count(*) AS r FROM t WHERE v != 5', [5]),
            ],
            readings('2025-03-01', '2026-03-01', '21.5 C', 'open', '1,5'),
            'v = "text"',
            WINDOW,
        )

    def test_json_strings_and_booleans(self):
        self.expect(
            [
                ("SELECT key AS r FROM t WHERE v = 'on'", ['k0']),
                ('SELECT key AS r FROM t WHERE v = \'"on"\'', ['k0']),
                ('SELECT key AS r FROM t WHERE v', ['k1']),
                ('SELECT key AS r FROM t WHERE v = false', ['k2']),
            ],
            readings('on', True, False),
            'v = "json"',
        )
        self.expect([("SELECT key AS r FROM t WHERE v = 'true'", ['k0'])], readings(True, False), 'v = "boolean"')

    def test_what_can_never_compare_is_refused(self):
        self.refused(
            [
                ("SELECT key FROM t WHERE time_ms > '2026-01-01'", 'unixepoch'),
                ("SELECT key FROM t WHERE v = 'open'", 'true or false'),
                ("SELECT key FROM t WHERE time(time_ms / 1000, 'unixepoch') < 6", 'local_hour'),
                ("SELECT key FROM t WHERE local_time(time_ms, 'UTC') > '01.03.2026'", 'write it like'),
                ("SELECT date('2026-03-01') - date('2026-02-01') FROM t", 'unixepoch'),
            ],
            readings(True),
            'v = "boolean"',
        )

    def test_results_keep_their_names(self):
        found = self.query('SELECT *, v + 1 FROM (SELECT v AS V, v * 2 FROM t) WHERE "v * 2" = 4', readings('2'), 'v = "text"')
        self.assertEqual(found, [{'key': None, 'time_ms': START, 'V': '2', 'v * 2': 4, 'v + 1': 3}])

    def test_the_whole_grammar_is_understood(self):
        self.expect(
            [
                (
                    'WITH RECURSIVE c(i) AS NOT MATERIALIZED (VALUES (1), (2) UNION ALL SELECT i + 2 FROM c WHERE i < 3), '
                    'd AS (SELECT v "w" FROM main.t NOT INDEXED) SELECT ALL count(*) \'r\' FROM (c CROSS JOIN d) '
                    'WHERE(w)>.9e+1 AND i NOT BETWEEN 2 AND 0x3 AND w IS NOT DISTINCT FROM w AND w NOTNULL -- end',
                    [2],
                ),
                (
                    'SELECT sum(v) FILTER (WHERE v > 9) OVER w AS r FROM t a NATURAL LEFT OUTER JOIN (SELECT 1 one) '
                    "WHERE NOT EXISTS (SELECT * FROM t WHERE (key, v) = ('x', x'00')) AND v NOT LIKE '%!_' ESCAPE '!' "
                    'WINDOW w AS (ORDER BY v DESC NULLS LAST ROWS BETWEEN 1 PRECEDING AND CURRENT ROW) LIMIT 5 OFFSET 0;',
                    [10, 10],
                ),
                ('SELECT j.value AS r FROM t, json_each(\'["9","30"]\') j WHERE j.value > 26 AND -v < -9', ['30']),
            ],
            readings('9', '10'),
            'v = "text"',
            WINDOW,
        )


class Numbers(Queries):
    def test_round_and_sum_are_the_same_in_every_sqlite(self):
        self.expect(
            [
                (
                    'SELECT json_array(round(2.675, 2), round(-2.5), round(0.049, 1), round(9.96, 1), round(1250, -2), '
                    'round(1e300, 2), round(0.5), round(0.004, 1), round(NULL)) AS r FROM t LIMIT 1',
                    [[2.68, -3.0, 0.0, 10.0, 1300.0, 1e300, 1.0, 0.0, None]],
                ),
                ('SELECT sum(v) AS r FROM t', [1.0]),
                (
                    "SELECT concat(1, NULL, upper('küche'), concat_ws('-', lower('É'), NULL, 2)) AS r FROM t LIMIT 1",
                    ['1KÜCHEé-2'],
                ),
                ('SELECT v % 0.75 AS r FROM t WHERE v = 1', [0.25]),
            ],
            readings(1e16, 1, -1e16),
            'v = "number"',
            WINDOW,
        )

    def test_numbers_are_written_with_the_fewest_digits(self):
        values = [sign * n / 1000 for n in (*range(0, 1200, 5), 999_999_999_990, 1_000_000_000_010) for sign in (1, -1)]
        self.expect([('SELECT v AS r FROM t', [*values, 0.1 + 0.2])], readings(*values, 0.1 + 0.2), 'v = "number"')

    def test_a_sum_beyond_64_bits_loses_no_record(self):
        records = [record('a', v=2**63 - 1)] * 2 + [record('b', v=n) for n in (2**63 - 1, 5, -9)]
        self.expect([('SELECT sum(v) AS r FROM t GROUP BY key', [2**64, 2**63 - 5])], records, 'v = "integer"', WINDOW)

    def test_walking_a_list_keeps_integers_beyond_64_bits(self):
        sim = 89310410106543789301
        values = [sim, -sim, 7, 0.5, f'a"{sim}']
        expected = [str(sim), str(-sim), *values[2:]]
        self.expect(
            [
                ('SELECT j.value AS r FROM t, json_each(v) j', expected),
                ('SELECT j.atom AS r FROM t, json_tree(t.v) j WHERE j.atom IS NOT NULL', expected),
            ],
            [record('a', v=values)],
            'v = "json"',
        )

    def test_an_infinite_result_is_a_dead_letter(self):
        self.expect([('SELECT v * v AS r FROM t', [4.0])], readings(1e200, 2), 'v = "number"')
        self.assertIn('beyond the range of numbers', self.stderr)

    def test_a_whole_number_as_key_has_no_fraction(self):
        sql = "SELECT v AS key, coalesce(previous(v, 'r'), 0) + 1 AS r FROM t"
        found = self.query(sql, readings(4711, 4711, 1.5), 'v = "number"')
        self.assertEqual([(row['key'], row['r']) for row in found], [('4711', 1), ('4711', 2), ('1.5', 1)])


class BadValues(Queries):
    def test_any_number_of_bad_records_leaves_the_others_alone(self):
        records = [record(f'k{n % 300}', n, s='{' if n % 300 >= 150 or n == 1 else '[2]') for n in range(3000)]
        self.expect([('SELECT sum(s ->> 0) AS r FROM t GROUP BY key', [20, 18, *[20] * 148])], records, 's = "text"', WINDOW)
        self.assertIn(' 1501 dead letters', self.stderr)

    def test_a_result_that_is_too_large_harms_no_other_key(self):
        records = [record('chatty', n, s='x' * 500_000) for n in range(2)] + [record('good', s='y')]
        self.expect([('SELECT key, group_concat(s) AS r FROM t GROUP BY key', ['y'])], records, 's = "text"', WINDOW)
        self.assertRegex(self.stderr, 'a result has .*"key":"chatty"')

    def test_a_number_beyond_the_integers_is_not_cut_down(self):
        self.expect([('SELECT CAST(v AS INTEGER) AS r FROM t', [2])], readings(3.4e38, 2.5), 'v = "number"')
        self.assertIn('too large for CAST', self.stderr)

    def test_records_that_fail_only_together_harm_no_other_key(self):
        records = [record('broken', n, v=1e308) for n in range(500)] + [record('good', n, v=2) for n in range(500)]
        self.expect([('SELECT sum(v) AS r FROM t GROUP BY key', [1e308, 1000.0])], records, 'v = "number"', WINDOW)
        self.assertIn(' 499 dead letters', self.stderr)


class Groups(Queries):
    RECORDS = (record(at=2000, x=21, on=True), record(at=0, x=20), record(at=1000, x=29, on=False), record(at=2000, x=22))
    FIELDS = 'x = "integer", on = "boolean?"'

    def test_bare_columns_come_from_the_row_that_is_meant(self):
        self.expect(
            [
                (f'SELECT key, {columns} FROM t GROUP BY key {rest}', [wanted])
                for columns, rest, wanted in [
                    ('x AS r, max(time_ms)', '', 22),
                    ('x AS r, max(time_ms), max(x)', '', 22),
                    ('x AS r, max(time_ms), min(time_ms)', '', 22),
                    ('x AS r, max(x), min(time_ms)', '', 20),
                    ('x AS r, max(time_ms) FILTER (WHERE x > 25)', '', 29),
                    ('x AS r, max(rowid)', '', 22),
                    ('x AS r, avg(x)', '', 22),
                    ('x + 1 AS r, max(time_ms)', 'HAVING max(x) > 25 AND x < 25 ORDER BY min(x)', 23),
                    (f'time_ms - {START} AS r, max(x)', '', 1000),
                    ('(SELECT value FROM json_each(json_array(22, 29)) WHERE value = x) AS r, max(time_ms), max(x)', '', 22),
                    ('(SELECT value FROM json_each(json_array(22, 29)) WHERE value = x) AS r, max(x)', '', 29),
                    ('latest(x) AS r', '', 22),
                    ('earliest(x) AS r', '', 20),
                    ('latest("on") AS r', '', True),
                    ('earliest(x, -x) AS r', '', 29),
                    ('latest(x) FILTER (WHERE x > 99) AS r', '', None),
                ]
            ]
            + [
                ('SELECT x AS r FROM (SELECT *, max(time_ms) FROM t GROUP BY key)', [22]),
                ('SELECT latest(y) AS r FROM (SELECT x AS y, time_ms FROM t) GROUP BY y > 0', [22]),
            ],
            self.RECORDS,
            self.FIELDS,
            WINDOW,
        )

    def test_a_bare_column_is_converted_like_any_other(self):
        (self.folder / 'r.csv').write_text('id,name\n7,Hall\n8,Lab\n')
        self.expect(
            [
                (f'SELECT key, {expression} AS r, max(time_ms), max(n) FROM t GROUP BY key', [wanted])
                for expression, wanted in [
                    ("j ->> 't' > 26", 0),
                    ("'1' || n > 17", 0),
                    ('(SELECT name FROM r WHERE id = n)', 'Hall'),
                    ('date(day)', None),
                ]
            ],
            [record(at=0, j={'t': '100'}, n=8, day='2026-03-01'), record(at=1, j={'t': '9'}, n=7)],
            'j = "json", n = "integer", day = "text?"',
            WINDOW + 'tables.r = "r.csv"',
        )
        self.assertIn(' 0 dead letters', self.stderr)

    def test_a_doubtful_bare_column_is_refused(self):
        self.refused(
            [
                ('SELECT key, avg(x), max(x) FROM t', 'add GROUP BY'),
                ('SELECT key, median(x) FROM t', 'add GROUP BY'),
                ('SELECT key, time_ms, min(x), max(x) FROM t GROUP BY key', r'latest\(time_ms, x\)'),
                ('SELECT latest(x) FROM (SELECT x FROM t)', 'needs the column time_ms'),
                ('SELECT percentile(x, 0.95) FROM t', 'write 95'),
            ],
            self.RECORDS,
            self.FIELDS,
            WINDOW,
        )

    def test_a_column_of_a_table_must_be_the_same_in_its_group(self):
        (self.folder / 'r.csv').write_text('key,name,floor\nk0,Hall,1\nk1,Hall,1\nk2,Hall,2\n')
        sql, more = 'SELECT floor AS r, avg(v) FROM t JOIN r USING (key) GROUP BY name', WINDOW + 'tables.r = "r.csv"'
        self.expect([(sql, [1])], readings(1, 2), 'v = "number"', more)
        self.refused([(sql, 'floor has several values.*GROUP BY')], readings(1, 2, 3), 'v = "number"', more, code=1)

    def test_statistics_equal_pythons(self):
        chance = random.Random(1)
        values = {f'k{size:03}': [1e6 + chance.gauss(0, 3) for _ in range(size)] for size in (2, 3, 10, 101, 500)}
        records = [record(key, v=value) for key, some in values.items() for value in [*some, None]]
        sql = 'SELECT key, median(v) m, percentile(v, 95) p, percentile(v, 100) top, stddev(v) s FROM t GROUP BY key'
        found = self.query(sql, records, 'v = "number?"', WINDOW)
        self.assertEqual([row['key'] for row in found], list(values))
        for row in found:
            some = values[row['key']]
            wanted = statistics.median(some), statistics.quantiles(some, n=20, method='inclusive')[18], max(some)
            for name, value in zip(('m', 'p', 'top', 's'), (*wanted, statistics.stdev(some)), strict=True):
                self.assertAlmostEqual(row[name], value, 7)
        self.expect(
            [
                ('SELECT median(v) OVER (ORDER BY key ROWS 2 PRECEDING) AS r FROM t', [9.0, 5.0, 4.0, 2.0]),
                ('SELECT stddev(v) AS r FROM t WHERE v = 9', [None]),
            ],
            readings(9, 1, 4, 2),
            'v = "number"',
            WINDOW,
        )


class Dates(Queries):
    def test_local_time_follows_the_clock_change(self):
        change = 87 * 24 * HOUR + HOUR  # 2026-03-29 01:00 UTC
        self.expect(
            [
                ("SELECT local_time(time_ms, 'Europe/Amsterdam') AS r FROM t", ['2026-03-29 01:59:59', '2026-03-29 03:00:00']),
                ('SELECT local_hour(time_ms, zone) AS r FROM t', [20, 6]),
                (
                    "SELECT date(local_time(time_ms, zone)) AS r FROM t WHERE strftime('%H', local_time(time_ms, zone)) < 7",
                    ['2026-03-29'],
                ),
                ("SELECT key AS r FROM t WHERE local_time(time_ms, 'UTC') >= '2026-03-29T01:00'", ['b']),
                ("SELECT key AS r FROM t WHERE time(local_time(time_ms, zone)) < '8:00'", ['b']),
            ],
            [record('a', change - 1, zone='America/New_York'), record('b', change, zone='Asia/Kolkata')],
            'zone = "text"',
        )

    def test_a_field_may_spell_its_offset_in_any_way(self):
        offsets = '+01:00', '+01', '.25+0100', '-0330'
        times = [f'2026-03-01 {clock}' for clock in ('07:30:00', '07:30:00', '07:30:00', '12:00:00')]
        self.expect(
            [('SELECT datetime(seen) AS r FROM t', times), ("SELECT ifnull(datetime(seen, '+0 days'), '') AS r FROM t", times)],
            [record(seen=f'2026-03-01 08:30:00{offset}') for offset in offsets],
            'seen = "text"',
        )

    def test_the_zone_of_the_query_is_the_default(self):
        self.expect([('SELECT local_hour(time_ms) AS r FROM t', [9])], [record()], '', WINDOW + 'zone = "Asia/Tokyo"')
        self.refused([('SELECT local_hour(time_ms) FROM t', 'a zone such as')], [record()])

    def test_mistakes_in_the_select_are_refused(self):
        self.refused(
            [
                (f'SELECT {expression} FROM t', remedy)
                for expression, remedy in [
                    ("date(time_ms / 1000, 'unixepoch', 'Europe/Amsterdam')", 'local_time'),
                    ('datetime(time_ms)', 'time_ms / 1000'),
                    ("datetime(time_ms, 'unixepoch')", 'time_ms / 1000'),
                    ("strftime('%H', time_ms / 1000)", 'unixepoch'),
                    ("strftime('%Q', time_ms / 1000, 'unixepoch')", 'format'),
                    ("unixepoch('01.03.2026')", 'not a date'),
                    ("local_hour(time_ms, 'Europe/Amsterdm')", 'not a time zone'),
                    ("local_hour(time_ms / 1000, 'UTC')", 'milliseconds'),
                ]
            ],
            [record()],
        )

    def test_localtime_works_where_somebody_chose_a_zone(self):
        sql = "SELECT time(time_ms / 1000, 'unixepoch', 'localtime') AS r FROM t"
        self.assertEqual(self.column(sql, [record()], env={**os.environ, 'TZ': 'Asia/Tokyo'}), '["09:00:00"]')
        zone = subprocess.run(['date', '+%Z'], env={'PATH': os.defpath}, capture_output=True, text=True, check=True).stdout
        self.query(sql, [record()], code=2 if zone == 'UTC\n' else 0)

    def test_a_bad_date_in_a_record_is_a_dead_letter(self):
        records = readings('2026-03-01T08:00Z', '01.03.2026', '2026-02-30', None)
        self.expect([('SELECT date(v) AS r FROM t', ['2026-03-01', None])], records, 'v = "text?"')
        self.assertIn('2 dead letters', self.stderr)
        self.expect([("SELECT coalesce(date(v), 'none') AS r FROM t", ['none'])], readings('soon'), 'v = "text"')

    def dated(self, cells, sql, settings='', code=0):
        (self.folder / 'r.csv').write_text('id;day\n' + ''.join(f'{n};{cell}\n' for n, cell in enumerate(cells)))
        more = f'strict = false\ntables.r = {{ file = "r.csv"{settings} }}'  # meaning_test.py has the strict rules.
        return [row['r'] for row in self.query(sql, [record()], '', more, code=code)]

    def test_dates_in_a_table_compare_in_the_order_of_time(self):
        sql = "SELECT day AS r FROM t, r WHERE day < '2026-01-01'"
        for cells in [
            ('01.03.2024', '2.1.2026', ''),
            ('01/03/2024', '25/01/2026'),
            ('3/1/2024', '1/25/2026'),
            ('2024/03/01', '2026/1/2'),
            ('1 March 2024', 'Jan 2, 2026'),
            ('01-Mar-24', '02-Jan-26'),
            ('01.03.24', '02.01.26'),
            ('2024-03-01', '2026-01-02'),
        ]:
            with self.subTest(cells):
                self.assertEqual(self.dated(cells, sql), ['2024-03-01'])
        self.assertEqual(self.dated(['3/1/2024 1:05:00 PM'], sql, ', dates = "month-first"'), ['2024-03-01 13:05:00'])
        for hidden in (
            "SELECT day AS r FROM t, (SELECT * FROM r WHERE day NOT BETWEEN '2025' AND '2027')",
            "WITH old AS (SELECT * FROM r WHERE '2026' > day || ' 23:59') SELECT day AS r FROM t, old",
            'SELECT (SELECT min(r.day) FROM r) AS r FROM t',
        ):
            self.assertEqual(self.dated(['01.03.24', '02.01.26'], hidden), ['2024-03-01'])
        self.assertEqual(self.dated(['8:00', '17:30'], "SELECT day AS r FROM t, r WHERE day < '12:00'"), ['08:00'])
        for cells, remedy in [
            (('01/03/2024', '02/01/2026'), 'r.csv:2: .*two readings.*day-first'),
            (('13/03/2024', '02/13/2026'), 'both orders'),
            (('01.03.2024', '02.03.2024', '31.02.2024'), 'r.csv:4: .*expected a date'),
        ]:
            self.dated(cells, sql, code=2)
            self.assertRegex(self.stderr, remedy)

    def test_texts_that_only_look_like_dates_stay(self):
        for cell, sql, wanted in [
            ('01.03.12', 'SELECT day AS r FROM t, r', '01.03.12'),
            ('01/03/2024', 'SELECT day AS r FROM t, r', '01/03/2024'),
            ('01.03.2024', 'SELECT substr(r.day, 7) AS r FROM t, r', '2024'),
            (
                '01.01.2026',
                "SELECT day AS r FROM t, r WHERE day = strftime('%d.%m.%Y', time_ms / 1000, 'unixepoch')",
                '01.01.2026',
            ),
        ]:
            self.assertEqual(self.dated([cell], sql), [wanted])


class Json(Queries):
    def test_json_stays_json(self):
        self.expect(
            [
                ("SELECT json_object('max', max(v)) AS r FROM t GROUP BY key ORDER BY max(v)", [{'max': 21.5}]),
                (
                    "WITH s AS MATERIALIZED (SELECT json_group_array(v) AS l FROM t) SELECT json_object('l', l) AS r FROM s",
                    [{'l': [21.5]}],
                ),
                (
                    "SELECT DISTINCT json_object('j', j, 'on', b, 's', s) AS r FROM t ORDER BY 1",
                    [{'j': {'a': [1]}, 'on': True, 's': '[2]'}],
                ),
                ("SELECT * FROM (SELECT j -> 'a' AS r FROM t UNION SELECT json_array(2)) ORDER BY 1", [[1], [2]]),
                ("SELECT coalesce(latest(j), '{}') AS r FROM t", [{'a': [1]}]),
                ("SELECT json_extract(j, '$.a') AS r FROM t ORDER BY v", [[1]]),
                ("SELECT json_extract(json_array(s), '$[0]') AS r FROM t ORDER BY v", ['[2]']),
                ('SELECT latest(s) AS r FROM t', ['[2]']),
                ('SELECT json_array(big) AS r FROM t', [[1767225600123456]]),
            ],
            [record(v=21.5, j={'a': [1]}, b=True, s='[2]', big=1767225600123456)],
            'v = "number", j = "json", b = "boolean", s = "text", big = "number"',
            WINDOW,
        )


class Tables(Queries):
    def test_a_copy_has_the_values_of_the_file(self):
        self.database(
            "CREATE TABLE s (r ANY) STRICT; INSERT INTO s VALUES ('007'), ('1.10'), (2.0);"
            "CREATE TABLE a (r INTEGER); INSERT INTO a VALUES (8); CREATE TABLE b (r TEXT); INSERT INTO b VALUES ('007');"
            'CREATE VIEW u AS SELECT r FROM a UNION ALL SELECT r FROM b;'
            'CREATE VIEW w AS SELECT r FROM b UNION ALL SELECT r FROM a'
        )
        self.expect(
            [
                ('SELECT r FROM t, s ORDER BY s.rowid', ['007', '1.10', 2.0]),
                ('SELECT r FROM t, u ORDER BY u.rowid', [8, '007']),
                ('SELECT r FROM t, w ORDER BY w.rowid', ['007', 8]),
            ],
            [record()],
            '',
            WINDOW + 'tables = { s = "b.db", u = "b.db", w = "b.db" }',
        )

    def test_a_database_in_wal_mode_is_read_from_a_read_only_folder(self):
        closed = self.folder / 'read only?'
        closed.mkdir()
        self.database('PRAGMA journal_mode = WAL; CREATE TABLE r AS SELECT 7 AS r', closed / 'w.db')
        self.bin = self.folder  # where another user can run it
        shutil.copy(harness.TestCase.bin / 'edgelog-streams', self.folder)
        self.folder.chmod(0o755)
        closed.chmod(0o555)
        self.addCleanup(closed.chmod, 0o755)
        user = {'user': NOBODY} if os.geteuid() == 0 else {}
        self.assertEqual(self.column('SELECT r FROM t, r', [record()], '', f'tables.r = "{closed}/w.db"', **user), '[7]')
        self.assertEqual([each.name for each in closed.iterdir()], ['w.db'])

    def test_temporary_files_stay_within_scratch(self):
        sql = (
            'WITH RECURSIVE c(i) AS (SELECT 1 FROM t UNION ALL SELECT i + 1 FROM c WHERE i < 50000) '
            "SELECT count(DISTINCT printf('%0200d', i)) AS r FROM c"
        )
        self.expect([(sql, [50_000])], [record()], '', WINDOW + 'memory = "16MiB"')
        self.refused([(sql, 'exceeded scratch = "1MiB"')], [record()], '', WINDOW + 'memory = "16MiB"\nscratch = "1MiB"', code=1)


class Joins(Queries):
    """Without an index, each of these compares 900 million pairs, and stops at the query's timeout."""

    COUNT = 30_000

    def test_a_join_on_any_field_uses_an_index(self):
        records = [record(f'door-{n % 3}', n, person=f'p{n}', n=n, s=f'{n:06}', x=n, j={'id': n}) for n in range(self.COUNT)]
        for condition, more in [
            ('a.person = b.person', ''),
            ('a.person = b.person', 'memory = "4MiB"'),
            ('a.person IS b.person AND a.key = b.key', ''),
            ('upper(a.person) = b.person COLLATE NOCASE', ''),
            ('a.time_ms = b.time_ms', ''),
            ('a.n = b.x', ''),
            ('a.n = b.s', ''),
            ('a.x + 0 = b.s', ''),
            ("a.j ->> 'id' = b.j ->> 'id'", ''),
            ("(split_part(a.person, 'p', 2) = b.n + 0 AND lower(a.key) = lower(b.key))", 'memory = "4MiB"'),
        ]:
            self.expect(
                [
                    (
                        f'SELECT count(b.n) AS r FROM t a LEFT JOIN t b ON {condition} WHERE a.n = b.n + 0 OR b.n IS NULL',
                        [self.COUNT],
                    )
                ],
                records,
                'person = "text", n = "integer", s = "text", x = "number", j = "json"',
                WINDOW + more,
            )

    def test_an_expression_that_fails_for_rows_outside_the_join_costs_no_record(self):
        sql = 'SELECT count(*) AS r FROM t a CROSS JOIN t b WHERE json_valid(a.v) AND json_valid(b.v) AND a.v ->> 0 = b.v ->> 0'
        self.expect([(sql, [5])], readings('[1]', '{', '[1]', '[2]'), 'v = "text"', WINDOW)
        self.assertIn(' 0 dead letters', self.stderr)

    def test_a_number_finds_the_key_of_a_csv_table(self):
        (self.folder / 'r.csv').write_text('id,name\n' + ''.join(f'{n},room {n}\n' for n in range(self.COUNT)))
        self.expect(
            [
                (f'SELECT count(name) AS r FROM t LEFT JOIN r ON {condition}', [self.COUNT])
                for condition in ('mod(v, 100000) = r.id', 'r.id = v')
            ],
            readings(*range(self.COUNT)),
            'v = "integer"',
            WINDOW + 'tables.r = "r.csv"',
        )

    def test_an_index_finds_what_a_plain_table_does(self):
        texts = ['7', '007', '7.0', ' 7', '+7', 'a', 'A', 'a ', '', None, '-0', '9007199254740993']
        rows = [(f'k{i}', text, [7, 0, None, 2**53 + 1, 2**53][i % 5]) for i, text in enumerate(texts)]
        with contextlib.closing(sqlite3.connect(':memory:')) as plain:
            plain.execute('CREATE TABLE t (key TEXT, s TEXT, n INTEGER)')
            plain.executemany('INSERT INTO t VALUES (?, ?, ?)', rows)
            for condition in ('a.s = b.s', 'a.s IS b.s', 'a.n = b.s', 'a.s = b.n', 'a.n IS b.n', 'a.s = b.s COLLATE RTRIM'):
                sql = f'SELECT a.key || b.key AS r FROM t a CROSS JOIN t b ON {condition} ORDER BY a.key, b.key'
                records = [record(key, s=s, n=n) for key, s, n in rows]
                self.expect([(sql, [r for (r,) in plain.execute(sql)])], records, 's = "text?", n = "integer?"', WINDOW)


class JoinedSubqueries(Queries):
    def test_they_are_not_compared_pair_by_pair(self):
        count = 40_000  # 1.6 billion pairs exceed the timeout
        records = [record(f'k{n % 9}', n, n=n, s=str(n), j={'id': n, 'text': str(n)}) for n in range(count)]
        ids = "(SELECT j ->> 'id' AS i FROM t GROUP BY 1)"
        joins = [
            f"{ids} a JOIN (SELECT j ->> 'text' AS i FROM t) b ON a.i = b.i",
            f"t LEFT JOIN {ids} ON i = j ->> 'text' WHERE i NOTNULL",
            f't LEFT JOIN {ids} b ON b.i = n',
            '(SELECT s FROM t GROUP BY 1) JOIN (SELECT n + 0 AS i FROM t GROUP BY 1) ON s = i',
            'c a LEFT JOIN c b ON a.n = b.s',
            'c a LEFT JOIN c b ON a.s = b.n',
            'c a LEFT JOIN t b ON a.s = b.n',
            f'{ids} a LEFT JOIN t ON i = s',
            "c a JOIN c b ON a.j ->> 'id' = b.j ->> 'text' AND a.n + 0 = b.n",
        ]
        cases = [(f'WITH c AS (SELECT * FROM t) SELECT count(*) AS r FROM {join}', [count]) for join in joins]
        self.expect(cases, records, 'n = "integer", s = "text", j = "json"', WINDOW)

    def test_nor_are_they_under_a_star_or_in_a_lookup(self):
        count = 40_000
        records = [record(f'k{n % 9}', n, n=n, s=str(n), j={'id': n, 'text': str(n)}) for n in range(count)]
        arguments = records, 'n = "integer", s = "text", j = "json"', WINDOW
        texts, ids = '(SELECT s AS i FROM t GROUP BY 1)', "(SELECT j ->> 'id' AS i FROM t GROUP BY 1)"
        for sql in [
            f'SELECT * FROM (SELECT n + 0 AS m FROM t GROUP BY 1) JOIN {texts} ON i = m',
            f'SELECT a.*, b.* FROM (SELECT n + 0 AS m FROM t GROUP BY 1) a LEFT JOIN {texts} b ON m = i',
        ]:
            with self.subTest(sql):
                found = self.query(sql + ' ORDER BY m', *arguments)
                self.assertEqual((len(found), found[7]), (count, {'key': None, 'window_start_ms': START, 'm': 7, 'i': '7'}))
        lookups = [
            f'SELECT count((SELECT i FROM {texts} b WHERE b.i = t.n)) AS r FROM t',
            f'SELECT count(*) AS r FROM t WHERE EXISTS (SELECT * FROM {texts} WHERE n + 0 = i)',
            f"WITH c AS {ids} SELECT count((SELECT 1 FROM c WHERE i = j ->> 'text')) AS r FROM t",
            f'WITH c AS {ids} SELECT count((SELECT 1 FROM c WHERE i = n)) AS r FROM t',
            f'WITH c AS {ids} SELECT count((SELECT 1 FROM c WHERE i = s)) AS r FROM t',
            f"SELECT count((SELECT 1 FROM {ids} b WHERE b.i = a.i)) AS r FROM (SELECT j ->> 'text' AS i FROM t) a",
        ]
        self.expect([(sql, [count]) for sql in lookups], *arguments)


class Compounds(Queries):
    def test_texts_match_numbers_and_stay_as_they_are(self):
        self.expect(
            [
                ('SELECT s AS r FROM t EXCEPT SELECT n FROM t ORDER BY 1', ['1.1', '1.10', 'n/a']),
                ('SELECT n AS r FROM t EXCEPT SELECT s FROM t ORDER BY t.n DESC', [9, 3]),
                ('SELECT s AS r FROM t INTERSECT SELECT n FROM t ORDER BY r', [None, '007', '21.0']),
                ('SELECT n AS r FROM t UNION SELECT s FROM t WHERE s > 5 ORDER BY 1', [None, 3, 7, 9, 21]),
                ('SELECT n AS r FROM t WHERE n > 8 UNION SELECT s FROM t WHERE s > 5 ORDER BY 1', ['007', 9, 21]),
                ("SELECT j ->> 0 AS r FROM t EXCEPT VALUES ('7'), ('x') EXCEPT SELECT 8 ORDER BY 1", [None, 9]),
                ('SELECT s AS r FROM t WHERE s > 5 EXCEPT SELECT 7 UNION ALL SELECT 1 ORDER BY r LIMIT 5', [1, '21.0']),
                ('SELECT n AS r, n % 2, n % 5 FROM t WHERE n < 9 UNION SELECT 0, 0, s FROM t WHERE 0 ORDER BY n % 5', [7, 3]),
                ('SELECT count(*) AS r FROM (SELECT key, s FROM t INTERSECT SELECT key, n FROM t)', [2]),
                ('SELECT n AS r FROM t WHERE n IN (SELECT s FROM t EXCEPT SELECT 21)', [7]),
            ],
            [
                record(f'k{i}', s=s, n=n, j=[j])
                for i, (s, n, j) in enumerate(
                    [('007', 7, 7), ('21.0', 3, '7'), ('n/a', 21, '8'), ('1.1', 9, 9), ('1.10', 9, 'x'), (None, None, None)]
                )
            ],
            's = "text?", n = "integer?", j = "json"',
            WINDOW,
        )


class ExactValues(Queries):
    def test_a_reading_is_divided_with_its_fraction(self):
        self.expect(
            [
                *[(f'SELECT {x} / 2 AS r FROM t', [13.5]) for x in ('v', "'27'", 'j ->> 0', 'sum(v)', '(trim(v) + 0)')],
                ('WITH c AS (SELECT max(v) + 0 AS m FROM t) SELECT m / 2 AS r FROM (SELECT * FROM c)', [13.5]),
                *[(f'SELECT {x} / 2 AS r FROM t', [13]) for x in ('n', 'CAST(v AS INTEGER)')],
                ('SELECT json_array(v / 3, v / 0, v / 10 * 10, 10 * (v / 10), v / 3 / 2) AS r FROM t', [[9, None, 20, 20, 4.5]]),
                ("SELECT strftime('%H', time_ms / 1000, 'unixepoch') / 6 AS r FROM t", [1]),
            ],
            [record(at=7 * HOUR, v='27', n=27, j=[27])],
            'v = "text", n = "integer", j = "json"',
            WINDOW,
        )

    def test_an_extracted_integer_keeps_its_digits(self):
        cards = [89014103211118510720, 89014103211118510721]
        arguments = readings(*[{'id': card} for card in cards]), 'v = "json"', WINDOW
        self.expect(
            [
                ("SELECT v ->> 'id' AS r FROM t GROUP BY 1", [str(card) for card in cards]),
                ("SELECT max(json_extract(v, '$.id')) AS r FROM t", [str(cards[1])]),
                (f"SELECT key AS r FROM t WHERE v ->> 'id' = '{cards[1]}'", ['k1']),
                ("SELECT count(*) AS r FROM t a JOIN t b ON a.v ->> 'id' = b.v ->> 'id' AND a.v ->> 'id' > 5", [2]),
            ],
            *arguments,
        )
        self.refused([(f"SELECT key FROM t WHERE v ->> 'id' = {cards[1]}", "write '8901")], *arguments)
        values = ['', 'é"\\\n😀', 'true', '7', -(2**63), 2.0, 1e300, None]
        self.expect([('SELECT v ->> 0 AS r FROM t', [*values, 1])], readings(*[[x] for x in [*values, True]]), 'v = "json"')

    def test_seconds_are_no_local_time(self):
        for call, wanted in [('local_time', '2026-01-01 00:00:00'), ('local_hour', 0)]:
            for declared, form in [('integer', int), ('text', str)]:
                records = readings(form(START // 1000), form(START))
                self.expect([(f"SELECT {call}(v, 'UTC') AS r FROM t", [wanted])], records, f'v = "{declared}"')
                self.assertRegex(self.stderr, r'(?s)multiply seconds by 1000.* 1 dead letters')
        self.refused([("SELECT local_hour(unixepoch(v), 'UTC') FROM t", 'by 1000')], [], 'v = "text"')

    def test_now_is_the_time_of_the_record_or_the_end_of_the_window(self):
        forms = ["datetime('NOW')", 'datetime()', 'CURRENT_TIMESTAMP', "(SELECT datetime(coalesce(NULL, 'now')))"]
        forms += ["current_date || ' ' || current_time", "strftime('%Y-%m-%d %H:%M:%S')", "datetime('now', '+0 months')"]
        records = [record(), record(at=HOUR)]
        self.expect([(f'SELECT {x} AS r FROM t', ['2026-01-01 00:00:00', '2026-01-01 01:00:00']) for x in forms], records)
        self.expect([("SELECT unixepoch('now') - max(time_ms) / 1000 AS r FROM t", [23 * 3600])], records, '', WINDOW)
        self.expect([("SELECT date(v, '+1 day') AS r FROM t", ['2026-01-02'])], readings('now', '2026-01-01'), 'v = "text"')


class OneBadDevice(Queries):
    def test_hundreds_of_bad_devices_in_a_join_stop_nothing(self):
        for devices, rooms in [(3000, 2), (360, 120)]:
            with self.subTest(rooms=rooms):
                records = [record(f'limit{n}', topic='u', room=n) for n in range(rooms)]
                bad = [n // rooms % 3 == 1 for n in range(devices)]
                records += [
                    record(f'k{n}', topic='t', room=n % rooms, s='soon' if bad[n] else '2026-01-02') for n in range(devices)
                ]
                sql = 'SELECT t.key, date(s) AS r FROM t JOIN u USING (room)'
                found = self.query(sql, records, 'room = "integer", s = "text"', WINDOW + 'from.u = { room = "integer" }')
                self.assertCountEqual([row['key'] for row in found], [f'k{n}' for n in range(devices) if not bad[n]])
                self.assertIn(f' {sum(bad)} dead letters', self.stderr)

    def test_a_bad_value_in_a_join_does_not_cost_the_partner(self):
        limit = [record('limit', topic='u', room='x', since='2026-01-01')]
        for more in ('from.u = { room = "text", since = "text" }', 'around.u = { last = "1d", fields = { room = "text" } }'):
            for keys in (['bad', 'k1', 'k2'], ['k1', 'bad', 'k2', 'bad2'], ['bad', 'k1', 'bad2', 'k2'] * 30):
                with self.subTest(more=more, keys=keys[:5]):
                    records = [
                        record(key, n, topic='t', room='x', s='soon' if 'bad' in key else '2026-01-02')
                        for n, key in enumerate(keys)
                    ]
                    sql = 'SELECT t.key, date(s) AS r FROM t JOIN u USING (room)'
                    found = self.query(sql, limit + records, 'room = "text", s = "text"', WINDOW + more)
                    self.assertCountEqual([row['key'] for row in found], [key for key in keys if 'bad' not in key])
                    self.assertNotIn('"key":"limit"', self.stderr)

    def test_a_bad_partner_is_blamed_itself(self):
        records = [record(f'k{n}', topic='t', room='xy'[n % 2]) for n in range(300)]
        records += [record('bad', topic='u', room='x', s='soon'), record('good', topic='u', room='y', s='2026-01-02')]
        sql, more = 'SELECT t.key, date(s) AS r FROM t JOIN u USING (room)', 'from.u = { room = "text", s = "text" }'
        self.assertEqual(len(self.query(sql, records, 'room = "text"', WINDOW + more)), 150)
        self.assertRegex(self.stderr, r'(?s)"key":"bad".* 1 dead letters')

    def test_a_device_that_changes_its_room_does_not_stop_the_query(self):
        (self.folder / 'r.csv').write_text('id,name\n7,Hall\n8,Lab\n')
        records = [record('a', room=7), record('b', 5, room=8), record('b', 1, room=7), record('c', room=8), record('c', room=7)]
        arguments = records, 'room = "integer"', WINDOW + 'tables.r = "r.csv"'
        sql = 'SELECT key, name AS r, count(*) FROM t JOIN r ON {} GROUP BY key'
        self.expect([(sql.format('id = room'), ['Hall', 'Lab', 'Hall'])], *arguments)


class RightInSqlite(Queries):
    """No guard stops or changes these."""

    RECORDS = (
        record('ams/m1', 1, kwh=100, room='1.10', card='0012'),
        record('ams/m1', 2, kwh=104, room='1.10', card='12'),
        record('ams/m2', 3, kwh=46, room='1.1', card='12'),
        record('ams/m2', 4, kwh=0, room='1.1', card='AB12'),
    )
    SITE = "split_part(key, '/', 1)"

    def answers(self, cases):
        (self.folder / 'rooms.csv').write_text('device,floor,area,number\nams/m1,1,20,101\nams/m2,1,30,250\n')
        (self.folder / 'uses.csv').write_text('number,purpose\n1.1,store\n1.10,kitchen\n')
        more = WINDOW + 'tables.rooms = "rooms.csv"\ntables.uses = "uses.csv"'
        self.expect(cases, self.RECORDS, 'kwh = "integer", room = "text", card = "text"', more)

    def test_a_bare_column_whose_choice_does_not_matter(self):
        area = f"(SELECT sum(area) FROM rooms WHERE split_part(device, '/', 1) = {self.SITE})"
        joined = 'FROM t JOIN rooms ON device = key'
        self.answers([
            (f'SELECT {self.SITE} AS site, sum(kwh) / {area} AS r FROM t GROUP BY site', [5]),
            (f'SELECT floor, {self.SITE} AS r, sum(kwh) {joined} GROUP BY floor', ['ams']),
            (f"SELECT floor, {self.SITE} AS r, sum(kwh) {joined} WHERE r = 'ams' GROUP BY floor", ['ams']),
            (f"SELECT iif(count(*) = 1, key, 'several') AS r {joined} GROUP BY floor", ['several']),
            ('SELECT key AS r FROM t GROUP BY card HAVING count(*) = 1 ORDER BY 1', ['ams/m1', 'ams/m2']),
            ("SELECT date(time_ms / 1000, 'unixepoch') AS d, max(kwh) - min(kwh) AS r FROM t GROUP BY key", [4, 46]),
        ])  # fmt: skip

    def test_the_greatest_text_is_a_text_like_any_other(self):
        rooms = '(SELECT key, max(room) AS room FROM t GROUP BY key)'
        self.answers([
            (f'SELECT purpose AS r FROM {rooms} m JOIN uses ON m.room = uses.number ORDER BY 1', ['kitchen', 'store']),
            (f'SELECT count(DISTINCT room) AS r FROM {rooms}', [2]),
            ('SELECT key AS r FROM t GROUP BY key HAVING min(card) <> max(card)', ['ams/m1', 'ams/m2']),
        ])  # fmt: skip

    def test_a_whole_number_of_a_table_keeps_the_fraction_unless_a_constant_divides_it(self):
        joined = 'FROM t JOIN rooms ON device = key GROUP BY key'
        self.answers([
            (f'SELECT count(*) * 3 / area AS r {joined}', [0.3, 0.2]),
            (f'SELECT number / 100 AS r {joined}', [1, 2]),
        ])  # fmt: skip

    def test_the_age_of_a_record_goes_by_the_clock(self):
        records = [record('old'), record('new', int(time.time() * 1000) - START + HOUR)]
        self.expect([("SELECT key AS r FROM t WHERE time_ms > (unixepoch('now') - 300) * 1000", ['new'])], records)
        self.expect([("SELECT key AS r FROM t WHERE date(time_ms / 1000, 'unixepoch') = date('now')", [])], records[:1])


class ValuesOfTheWindow(Queries):
    def test_they_exist_where_rows_are_missing(self):
        (self.folder / 'r.csv').write_text('device\na\nb\n')
        day, silent = 24 * HOUR, 'FROM r LEFT JOIN t ON key = device'
        self.expect(
            [
                (f"SELECT device AS r {silent} WHERE key IS NULL AND local_hour(window_start_ms, 'UTC') = 0", [*'babb']),
                (f'SELECT device AS r {silent} WHERE t.window_start_ms IS NULL', [*'babb']),
                (f'SELECT device AS r {silent} AND time_ms < window_end_ms WHERE key IS NOT NULL', [*'aa']),
                ('SELECT window_start_ms AS r, count(*) FROM t HAVING count(*) = 0', [START + day]),
                ('SELECT window_end_ms AS r FROM t', [START + day, START + 3 * day]),
                ('SELECT s.window_start_ms AS r FROM (SELECT * FROM t) s', [START, START + 2 * day]),
                ('SELECT window_start_ms AS r FROM t a JOIN t b USING (key)', [START, START + 2 * day]),
                ('SELECT count(*) AS r FROM t a JOIN t b USING (key, window_start_ms)', [1, 0, 1]),
            ],
            [record(), record(at=2 * day)],
            '',
            WINDOW + 'empty = true\ntables.r = "r.csv"',
        )

    def test_an_error_beside_them_names_its_line(self):
        self.query('-- a comment\nSELECT window_end_ms,\nunknown FROM t', [record()], '', WINDOW, code=2)
        self.assertIn('q.toml:5: sql: no such column: unknown', self.stderr)

    def test_selecting_them_names_each_once(self):
        rows = self.query('SELECT window_end_ms, window_start_ms FROM (SELECT * FROM t)', [record()], '', WINDOW + 'zone = "UTC"')
        self.assertEqual(rows, [{'key': None, 'window_start_ms': START, 'window_end_ms': START + 24 * HOUR}])

    def test_dates_of_a_table_are_no_milliseconds(self):
        for date in ('2025-12-31', '31.12.2025'):
            (self.folder / 'r.csv').write_text(f'badge,valid_until\na,{date}\n')
            arguments = [record()], '', 'tables.r = "r.csv"'
            sql = 'SELECT key AS r FROM t JOIN r ON badge = key WHERE time_ms > '
            self.refused([(sql + 'valid_until', r'unixepoch\(valid_until\) \* 1000')], *arguments)
            self.expect([(sql + 'unixepoch(valid_until) * 1000', ['a'])], *arguments)

    def test_last_skips_records_of_another_kind(self):
        records = [record(setpoint=21), record(at=HOUR, c=15), record(at=2 * HOUR, setpoint=None), record(at=3 * HOUR, c=15)]
        self.expect(
            [('SELECT setpoint - c AS r FROM t JOIN s ON t.time_ms >= s.time_ms AND t.time_ms < until_ms WHERE c', [6.0, None])],
            records,
            'c = "number?"',
            'window = "1m"\nkeep = "1w"\naround.s = { topic = "t", last = "1mo", fields = { setpoint = "number?" } }',
        )

    def test_a_dip_of_a_meter_is_no_reset(self):
        readings_kwh = [3598.3, 3598.2, 3599.5, 0.4, 0.5]
        lines = ''.join(json.dumps(record(at=n, kwh=kwh)) + '\n' for n, kwh in enumerate(readings_kwh))
        done = self.call('edgelog-streams', 'try', harness.ROOT / 'examples/queries/questions/daily-energy.toml', stdin=lines)
        self.assertAlmostEqual(json.loads(done.stdout)['used_kwh'], 1.2 + 0.5)

    def test_months_must_follow_the_zone_of_their_days(self):
        sql = 'sql = "SELECT key, count(*) AS n FROM {0} GROUP BY key"\nfrom.{0} = {{}}\n'
        zone = 'zone = "Europe/Amsterdam"\n'
        (self.folder / 'days.toml').write_text(sql.format('t') + 'to = "days"\n' + WINDOW + zone)
        for more, code in (('', 2), (zone, 0), ('zone = "Europe/Berlin"', 0)):
            (self.folder / 'months.toml').write_text(sql.format('days') + 'to = "months"\nwindow = "1mo"\n' + more)
            no_log = f'127.0.0.1:{harness.free_port()}'
            done = self.call('edgelog-streams', '--queries', self.folder, '--check-config', '--brokers', no_log)
            self.assertEqual((done.returncode, 'same `zone`' in done.stderr), (code, code != 0), done.stderr)


class OtherDialects(Queries):
    """What an analyst writes who knows PostgreSQL."""

    FIELDS = 'v = "text", x = "number", s = "text", j = "json"'
    RECORDS = (
        record('a', v='9.5', x=9.5, s='2026-01-31T08:00:00Z', j={'id': 7, 'on': True, 'o': {'n': 1}, 't': 9.5}),
        record('b', v='100.5', x=100.5, s='2026-03-31T09:00:00Z', j={'id': '7', 'on': False, 'o': '[1]', 't': 21.0}),
        record('c', v='-999', x=1, s='2024-02-29T09:00:00Z', j={'id': '007', 'on': 'true', 'o': [2], 't': 3}),
    )

    def values(self, cases):
        self.expect([(f'SELECT {each} AS r FROM t', wanted) for each, wanted in cases], self.RECORDS, self.FIELDS, WINDOW)

    def test_an_extracted_value_equals_its_text(self):
        self.values(
            [
                ("j ->> 'id' = '7'", [1, 1, 0]),
                ("j ->> 'id' IN ('7', 'x')", [1, 1, 0]),
                ("j ->> 'id' = split_part('site/7', '/', 2)", [1, 1, 0]),
                ("j ->> 't' = '21.0'", [0, 1, 0]),
                ("j ->> 'on' = 'true'", [1, 0, 1]),
                ("j ->> 'on' != 'false'", [1, 0, 1]),
                ("(SELECT count(*) FROM t b WHERE b.j ->> 'id' = t.j ->> 'id')", [2, 2, 1]),
            ]
        )

    def test_texts_count_as_numbers_in_rarer_places(self):
        self.values([('nullif(v, -999)', ['9.5', '100.5', None]), ('(v, 1) > (26, 0)', [0, 1, 0])])
        sql = 'SELECT v AS r FROM t UNION SELECT v FROM t ORDER BY {}'
        self.expect([(sql.format(by), ['-999', '9.5', '100.5']) for by in '1r'], self.RECORDS, self.FIELDS, WINDOW)
        cards = ['89014103211118510720', '89014103211118510721']
        self.expect([('SELECT max(v) AS r FROM t', cards[1:])], readings(*cards), 'v = "text"', WINDOW)

    def test_an_average_that_ends_in_a_half_is_rounded_up(self):
        self.expect([('SELECT round(avg(v - 21), 1) AS r FROM t', [5.0])], readings(25.9, 26.0), 'v = "number"', WINDOW)

    def test_a_remainder_keeps_fractions(self):
        self.values(
            [
                ('(x + 0.25) % 1', [0.75, 0.75, 0.25]),
                ('v % 2', [1.5, 0.5, -1]),
                ("j ->> 't' % 2.5", [2.0, 1.0, 0.5]),
                ('9007199254740993 % 10 % 2 + length(key)', [2, 2, 2]),
                ('time_ms % 0', [None, None, None]),
            ]
        )

    def test_months_end_where_the_calendar_ends_them(self):
        self.values(
            [
                ("date(s, '+1 month')", ['2026-02-28', '2026-04-30', '2024-03-29']),
                ("datetime(s, '-1 months', '+1 year')", ['2026-12-31 08:00:00', '2027-02-28 09:00:00', '2025-01-29 09:00:00']),
                ("strftime('%m', unixepoch(s), 'unixepoch', '+1 month', 'start of month')", ['02', '04', '03']),
                ("date(s, 'start of month', '+1 month', '-1 day')", ['2026-01-31', '2026-03-31', '2024-02-29']),
            ]
        )

    def test_times_compare_whatever_their_spelling(self):
        self.values(
            [
                ("s > '2026-01-31 08:30'", [0, 1, 0]),
                ("date(s) >= '2026-01-31 00:00'", [1, 1, 0]),
                ("strftime('%H:%M', s) > '08:30'", [0, 1, 1]),
                ("strftime('%H', s) < '9'", [1, 0, 0]),
                ("strftime('%d.%m.%Y', s) = '31.01.2026'", [1, 0, 0]),
            ]
        )
        cases = [
            ("strftime('%H:%M', s) > '8:30'", "like '08:30'"),
            ("strftime('%H', s) IN ('8', '9')", "like '08'"),
            ("strftime('%d.%m.%Y', s) > '25.12.2025'", 'do not sort'),
            ("date(s) = '31.01.2026'", 'write it like'),
            ('CAST(s AS DATE)', r'date\(x\)'),
            ('CAST(x AS STRING)', 'AS TEXT'),
        ]
        self.refused([(f'SELECT {each} AS r FROM t', remedy) for each, remedy in cases], [], self.FIELDS)

    def test_a_year_alone_is_no_date(self):
        self.expect([('SELECT date(v) AS r FROM t', ['2026-01-02'])], readings('2026', 'now', '2026-01-02'), 'v = "text"')
        self.assertIn('2 dead letters', self.stderr)

    def test_extracted_json_leaves_a_subquery(self):
        inner, nested = "(SELECT key, json_extract(j, '$.o') AS r FROM t ORDER BY key LIMIT 9)", [{'n': 1}, '[1]', [2]]
        self.expect(
            [
                (f'SELECT r FROM {inner}', nested),
                (f'WITH e AS MATERIALIZED {inner} SELECT * FROM e ORDER BY key', nested),
                (f'SELECT json_group_array(r) AS r FROM {inner}', [nested]),
                (f"SELECT r ->> 'n' AS r FROM {inner}", [1, None, None]),
                ("SELECT key, json_extract(j, '$.o') AS r FROM t UNION SELECT 'z', 1", [*nested, 1]),
            ],
            self.RECORDS,
            self.FIELDS,
            WINDOW,
        )
