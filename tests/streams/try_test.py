"""`edgelog-streams try` with good and bad queries, records and tables."""

import json
import re
import shutil
import sqlite3
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.streams import buildings
from tests.support import harness

ROOT = harness.ROOT
WINDOW = 'window = "1s"\n'
ENDLESS = 'WITH RECURSIVE c(i) AS (SELECT n FROM t UNION ALL SELECT i + 1 FROM c) '


def kcat(value, key='a', time=1000, topic='t', **more):
    payload = json.dumps(value) if isinstance(value, dict) else value
    return json.dumps({'topic': topic, 'partition': 0, 'ts': time, 'key': key, 'payload': payload, **more}).encode() + b'\n'


ONE = kcat({'n': 1})


class Try(unittest.TestCase):
    def setUp(self):
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def run_file(self, name, lines, *flags, code=0):
        done = subprocess.run(
            [harness.options.bin / 'edgelog-streams', 'try', self.dir / name, *flags],
            input=lines,
            capture_output=True,
            timeout=120,
            check=False,
        )
        self.stderr = done.stderr.decode(errors='replace')
        self.assertEqual(done.returncode, code, self.stderr)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def query(self, sql, lines=ONE, more='', *, fields='n = "integer"', code=0):
        (self.dir / 'q.toml').write_text(f"to = 'out'\nsql = '''\n{sql}\n'''\nfrom.t = {{ {fields} }}\n{more}")
        return self.run_file('q.toml', lines, code=code)

    def test_a_table_and_a_sample_have_the_times_and_numbers_of_an_import(self):
        def result(cells, select, code=0):
            (self.dir / 'x.csv').write_text(
                'key;x\n' + ''.join(f'{key};{cell}\n' for key, cell in zip('abc', cells, strict=False))
            )
            sql = f'SELECT t.key AS key, {select} AS v FROM t JOIN m ON m.key = t.key'
            line = b'{"key":"a","time_ms":"2024-03-01T09:00+01:00","n":1}\n'
            return [row['v'] for row in self.query(sql, line, 'tables.m = { file = "x.csv" }', code=code)]

        for cell in '45352', '45352,25', '20240301', '1709280000', 'Friday, 1 March 2024', '2024-03':
            self.assertEqual(result([cell], 'date(m.x)'), ['2024-03-01'], cell)
        self.assertEqual(result(['45353'], "m.x > date('2024-03-01')"), [1])
        self.assertEqual(result(['45352'], 'm.x + 1'), [45353])
        self.assertEqual(result(['1709280000'], "date(m.x, 'unixepoch')"), ['2024-03-01'])
        result(['45352', '45353', '7'], 'date(m.x)', code=2)
        self.assertIn('expected a date like the others, got 7', self.stderr)
        self.assertEqual(result(['1.250,5 kWh', '7 kwh'], 'm.x'), [1250.5])
        for cells in ['12 A', '14 A'], ['1 kW', '500 W'], ['1 kW', 'none']:
            self.assertEqual(result(cells, 'm.x'), cells[:1])
        self.assertEqual(result(['1'], 't.time_ms'), [1_709_280_000_000])
        self.query('SELECT n FROM t', b'{"time_ms":"2024-03-01T09:00","n":1}\n', code=1)
        self.assertIn('line 1: time_ms: expected milliseconds since 1970, or a time with its UTC offset', self.stderr)

    def test_examples_equal_an_independent_computation(self):
        shutil.copytree(ROOT / 'examples/queries', self.dir, dirs_exist_ok=True)
        rooms, events = (
            buildings.rooms_of(2, 3),
            buildings.simulate(2, 3, buildings.DAY, buildings.DAY + 3 * buildings.HOUR, 75_000),
        )
        (self.dir / 'rooms.csv').write_text(buildings.rooms_csv(rooms))
        lines = b''.join(kcat(e.value, e.key, e.time, e.topic) for e in sorted(events, key=lambda e: e.site))
        for name, wanted in buildings.expected(events, rooms).items():
            found = {(r.pop('key'), r.pop('window_start_ms')): r for r in self.run_file(f'{name}.toml', lines)}
            self.assertTrue(found, name)
            self.assertEqual(buildings.differences(found, wanted), [], name)

    def test_wrong_queries_are_refused_with_line_and_hint(self):
        for sql, more, message in [
            ('SELECT key,\n  "m" FROM t', '', r':4: sql: no such column: "?m.*t\(key, window_start_ms, time_ms, n\)'),
            ('SELECT n\nFROM other', '', ':4: sql: no such table: other; declare'),
            ('SELECT n\nFROM t\nWHERE WHERE', '', ':5: .*syntax error'),
            ('SELECT n, n FROM t', '', 'rename it'),
            ('SELECT n FROM t WHERE n > :limit_c', '', 'would be NULL'),
            ('SELECT n / 1000 AS window_start_ms FROM t', WINDOW, 'choose another name'),
            ('SELECT n FROM t JOIN u USING (key)', 'from.u = {}', 'add a window'),
            ('SELECT n FROM t', 'windw = "1s"', ':6: windw: unknown key'),
            ('SELECT n FROM t', WINDOW + 'every = "300ms"', ':7: every'),
            ('SELECT n FROM t', 'start = "2026-02-30"', ':6: start'),
            ('SELECT n FROM t', 'tables.x = "none.csv"', ':6: tables.x.*No such file'),
            ("SELECT previous(key, 'n') AS n FROM t", '', 'named key'),
            *(
                (sql, '', ':3: sql: expected one SELECT')
                for sql in (
                    '',
                    'DELETE FROM t',
                    'DROP TABLE t',
                    'PRAGMA user_version',
                    f"ATTACH '{self.dir}/x' AS x",
                    f"VACUUM INTO '{self.dir}/x'",
                    'SELECT n FROM t; SELECT 2',
                    'EXPLAIN SELECT 1',
                )
            ),
            *(
                (sql, '', 'add a window')
                for sql in (
                    'SELECT count(*) FROM t',
                    'SELECT key FROM t GROUP BY key',
                    'SELECT n FROM t ORDER BY n',
                    'SELECT DISTINCT n FROM t',
                    'SELECT count(*) FROM t HAVING count(*) > 3',
                    'SELECT lag(n) OVER (ORDER BY time_ms) FROM t',
                    'SELECT n - avg(n) OVER () FROM t',
                    'SELECT n FROM t WHERE n > (SELECT n FROM t)',
                    'SELECT n FROM t WHERE n > (SELECT avg(n) FROM t)',
                    'SELECT a.n FROM t a JOIN t b ON a.n < b.n',
                    'SELECT window_start_ms FROM t',
                )
            ),
        ]:
            with self.subTest(sql=sql, more=more):
                self.query(sql, more=more, code=2)
                self.assertRegex(self.stderr, 'q.toml.*' + message)
        self.assertFalse((self.dir / 'x').exists())

    def test_selects_that_sqlite_would_misread_are_refused(self):
        site = "split_part(key, '/', 1)"
        for sql, message in [
            (f'SELECT {site} AS key, count(*) AS c FROM t\nGROUP BY key', ':4: sql: key names both'),
            (f'SELECT * FROM (SELECT {site} "Key", sum(n) AS c FROM t GROUP BY n, [KEY] ORDER BY 1)', 'key names both'),
            ('SELECT key, avg(n) AS n FROM t GROUP BY key\n\nHAVING (abs(n) > 3)', ':5: sql: n names both'),
            ('SELECT key, count(*) AS c FROM t', 'add GROUP BY'),
            (f'SELECT {site} AS key, round(avg(n)) AS c FROM t -- GROUP BY 1', 'add GROUP BY'),
        ]:
            with self.subTest(sql):
                self.query(sql, more=WINDOW, code=2)
                self.assertIn(message, self.stderr)
        lines = kcat({'n': 1}, 'a/x') + kcat({'n': 3}, 'a/y')
        for sql, wanted in [
            (f'SELECT {site} AS key, sum(n) AS n FROM t GROUP BY 1 HAVING sum(n) FILTER (WHERE n > 0) > 3', [('a', 4)]),
            (f'SELECT {site} AS key, sum(n) AS n FROM t GROUP BY {site}', [('a', 4)]),
            (f'SELECT {site} AS key, sum(n) AS n FROM t GROUP BY t.key', [('a', 1), ('a', 3)]),
            (f'SELECT s AS key, sum(n) AS n FROM (SELECT {site} AS s, n FROM t) GROUP BY key', [('a', 4)]),
            ('SELECT t.key AS key, sum(n) AS n FROM t GROUP BY key', [('a/x', 1), ('a/y', 3)]),
            ("SELECT 'it''s key' AS key, sum(n) AS n FROM t /* GROUP BY key */;", [("it's key", 4)]),
            ('SELECT key, max(n) AS n, count(*) AS c FROM t', [('a/y', 3)]),
            ('SELECT key, sum(n) OVER () AS n FROM t', [('a/x', 4), ('a/y', 4)]),
        ]:
            with self.subTest(sql):
                self.assertEqual([(r['key'], r['n']) for r in self.query(sql, lines, WINDOW)], wanted)

    def test_selects_that_need_no_window(self):
        lines = ONE + kcat({}, topic='u')
        for sql, count in [
            ('SELECT key FROM (SELECT key FROM t UNION ALL SELECT key FROM u UNION ALL SELECT key FROM t)', 3),
            ('SELECT key FROM t UNION SELECT key FROM u', 2),
            ("SELECT n FROM json_each('[1]') j RIGHT JOIN t ON j.value = n", 1),
            ("SELECT (SELECT count(*) FROM json_each('[1,2]') WHERE value > n) AS c FROM t", 1),
        ]:
            with self.subTest(sql):
                self.assertEqual(len(self.query(sql, lines, 'from.u = {}')), count)

    def test_keys_compare_as_in_a_plain_table(self):
        keys = ['7', '007', '7.0', '3', 'x', 'nan']
        database = sqlite3.connect(self.dir / 'b.db')
        database.executescript(
            "CREATE TABLE r (i INTEGER, x REAL, s TEXT, a); INSERT INTO r VALUES (7, 7, '7', 7), ('x', 3, '007', '3');"
            'CREATE TABLE t (key TEXT)'
        )
        database.executemany('INSERT INTO t VALUES (?)', zip(keys))
        database.commit()
        lines = b''.join(kcat({'n': 1}, key) for key in keys)
        for other in ('i', 'x', 's', 'a', '7', '7.0', 'NULL'):
            sql = f'SELECT key FROM r LEFT JOIN t ON key = {other} ORDER BY 1'
            found = self.query(sql, lines, WINDOW + 'tables.r = "b.db"')
            self.assertEqual([(r['key'],) for r in found], database.execute(sql).fetchall(), other)
        database.close()

    def test_a_filter_keeps_booleans(self):
        lines = b''.join(kcat({'open': value}) for value in (True, 1, False, 0, 2, True))
        found = self.query("SELECT key, open FROM t WHERE open IS NOT previous(key, 'open')", lines, fields='open = "boolean"')
        self.assertEqual(json.dumps([r['open'] for r in found]), '[true, false, true]')
        self.assertIn(' 1 dead letters', self.stderr)

    def test_output_of_the_edgelog_command_is_read(self):
        headers = {'edgelog.time': '2500', 'edgelog.clock': 'ok'}
        line = {'partition': 0, 'offset': 7, 'time_ms': 9000, 'key': 'a', 'value': {'n': 5}, 'bytes': 7, 'headers': headers}
        lines, more = json.dumps(line).encode(), WINDOW + 'time = "device"\n'
        found = self.query('SELECT key, n FROM t', lines, more, fields='n = "integer?", N2 = "text?"')
        self.assertEqual(found, [{'key': 'a', 'window_start_ms': 2000, 'n': 5}])
        self.assertEqual(re.findall(r'no record has the field (\w+)', self.stderr), ['N2'])
        self.query('SELECT key, n FROM t', lines, more + 'from.u = {}', code=1)
        self.assertIn('add "topic"', self.stderr)

    def test_greedy_queries_are_stopped(self):
        for sql, more, message in [
            (ENDLESS + 'SELECT max(i) FROM c', 'timeout = "50ms"', 'longer than timeout'),
            (ENDLESS + 'SELECT i FROM c', 'memory = "1MiB"', 'results.*exceeded memory'),
            (ENDLESS + 'SELECT group_concat(i), max(length(randomblob(i * 99999))) FROM c', 'memory = "1MiB"', 'exceeded memory'),
            ("SELECT key, previous(key, 'm') AS n FROM t", '', 'name of a result column'),
        ]:
            self.query(sql, more=WINDOW + more, code=1)
            self.assertRegex(self.stderr, 'q.toml:3: .*' + message)

    def test_bad_records_become_dead_letters(self):
        bad = (
            b''.join(kcat(value) for value in ['[1]', '{"n":1', None, {}, {'n': '1'}, {'n': 1.5}, '{"n":1e999}']) + b'\xff junk\n'
        )
        self.assertEqual(
            [r['n'] for r in self.query('SELECT n FROM t; -- all', bad + ONE + kcat({'n': 2**62 + 1}))], [1, 2**62 + 1]
        )
        self.assertIn('field n: expected integer, got text', self.stderr)
        self.assertIn('8 dead letters', self.stderr)
        self.query('SELECT n FROM t', bad, code=1)

    def test_a_record_that_breaks_the_select_is_left_out_of_its_window(self):
        lines = b''.join(kcat({'s': '{' if i in (3, 17) else '[2]'}, offset=i) for i in range(20))
        self.assertEqual(self.query('SELECT sum(s ->> 0) AS n FROM t', lines, WINDOW, fields='s = "text"')[0]['n'], 36)
        self.assertRegex(self.stderr, '(?s)malformed JSON.*"offset":3,.*"offset":17,')

    def test_text_from_devices_stays_data(self):
        value = {'s': '"}\'; DROP TABLE t; --\n\0ü', 'j': {'a': [1, None]}, 'x': 21.0}
        found = self.query(
            'SELECT * FROM t', kcat(value, key='"\\'), fields='s = "text", j = "json", x = "number", o = "boolean?"'
        )
        self.assertEqual(found, [{'key': '"\\', 'time_ms': 1000, 'o': None, **value}])

    def test_binary_headers_fences_and_device_time(self):
        lines = b''.join(
            kcat({'n': 1}, time=9000, headers=['edgelog.x', '\0@', 'edgelog.time', '2500', 'edgelog.clock', clock])
            for clock in ('ok', 'ahead')
        ).replace(b'@', b'\xff\x90') + kcat(None, None, headers=['edgelog.fence', '\0'])
        self.assertEqual(
            [r['window_start_ms'] for r in self.query('SELECT n FROM t', lines, WINDOW + 'time = "device"')], [2000, 9000]
        )
        self.assertIn(' 0 dead letters', self.stderr)

    def test_functions(self):
        parts = ', '.join(f"split_part(key, '/', {n})" for n in (1, 2, 3, 4, -1, -3, -4, 0))
        self.assertEqual(
            self.query(f'SELECT json_array({parts}) AS p FROM t', kcat({'n': 1}, 'a//c'))[0]['p'],
            ['a', '', 'c', '', 'c', 'a', '', ''],
        )
        changes = self.query(
            "SELECT key, n FROM t WHERE n IS NOT previous(key, 'n')", b''.join(kcat({'n': n}) for n in (1, 1, 2, 2, 1))
        )
        self.assertEqual([r['n'] for r in changes], [1, 2, 1])

    def test_two_topics_join_within_a_window_that_spills(self):
        lines = b''.join(kcat({'n': n}, f'k{n % 3}') for n in range(3000)) + kcat({'m': 2}, 'k1', topic='u-1')
        found = self.query(
            'SELECT key, sum(n * m) AS s FROM t JOIN "u-1" USING (key) GROUP BY key',
            lines,
            WINDOW + 'memory = "1MiB"\nfrom.u-1 = { m = "integer" }',
        )
        self.assertEqual(found, [{'key': 'k1', 'window_start_ms': 1000, 's': 2 * sum(range(1, 3000, 3))}])

    def joined(self, table, lines=ONE, code=0):
        found = self.query('SELECT name AS name, area, code FROM t JOIN r USING (key)', lines, f'tables.r = {table}', code=code)
        self.assertEqual([(r['name'], r['area'], r['code']) for r in found], [] if code else [('Küche, EG', 21.5, '007')])

    def test_csv_as_spreadsheets_save_it(self):
        german = 'key;name;area;code\r\na;Küche, EG;21,5;007\r\nb;x;1.234,5;12\r\n;;;\r\n'
        for content, more in [
            ('key,name,area,code\na,"Küche, EG",21.5,007'.encode(), ''),
            (german.encode('utf-8-sig'), ''),
            (german.replace('ü', 'u\u0308').encode(), ''),
            (('sep=;\r\n' + german).encode(), ''),
            (german.replace(';', '\t').encode('utf-16'), ''),
            (('Rooms\r\n\r\n' + german).encode(), ''),
            (('Rooms;;;\r\n;;;\r\n' + german).encode(), ''),
            (german.replace('key;name', ' Key ;NAME').encode(), ''),
            (german.encode('cp1252'), ', encoding = "windows-1252"'),
        ]:
            with self.subTest(content):
                (self.dir / 'r.csv').write_bytes(content)
                self.joined(f'{{ file = "r.csv"{more} }}')
        for content, message in [
            (german.encode('cp1252'), 'r.csv:2:.*encoding'),
            ((german + 'a;y;1;1').encode(), 'r.csv:5: .*repeats'),
            ((german + 'c;y;2l,5;1').encode(), 'r.csv:5: column area'),
            (b'key;area\na;1,234', 'two readings'),
            (b'key;area\na;9\nb;10\nc;2O', 'r.csv:4: column area'),
            (b';;;\r\n;;;\r\n', 'all cells are empty'),
        ]:
            (self.dir / 'r.csv').write_bytes(content)
            self.joined('"r.csv"', code=2)
            self.assertRegex(self.stderr, message)

    def test_csv_of_two_columns_with_a_title_and_booleans(self):
        (self.dir / 'r.csv').write_text('Doors,\n,\nkey,open\na,TRUE\nb,FALSE\n')
        for table, wanted in [('"r.csv"', 'TRUE'), ('{ file = "r.csv", fields = { open = "boolean" } }', 1)]:
            self.assertEqual(self.query('SELECT open FROM t JOIN r USING (key)', ONE, f'tables.r = {table}')[0]['open'], wanted)

    def test_a_table_keeps_its_collation(self):
        database = sqlite3.connect(self.dir / 'b.db')
        database.executescript("CREATE TABLE r (mac TEXT COLLATE NOCASE); INSERT INTO r VALUES ('A')")
        database.close()
        self.assertEqual(len(self.query('SELECT n FROM t JOIN r ON mac = key', ONE, 'tables.r = "b.db"')), 1)

    def test_dead_letters_of_queries_cause_no_further_ones(self):
        topic = 'edgelog.dead-letters'
        lines = ONE + kcat('{"query":"other"}', topic=topic) + kcat('{}', topic=topic)
        self.query('SELECT n FROM t', lines, f'from."{topic}" = {{ agent = "text" }}')
        self.assertIn('3 records, 1 results, 1 dead letters', self.stderr)

    def test_tables_from_sqlite_and_topics(self):
        database = sqlite3.connect(self.dir / 'b.db')
        database.executescript(
            "CREATE TABLE r (key VARCHAR(9), name, area REAL, code TEXT);INSERT INTO r VALUES ('a', 'Küche, EG', 21.5, '007')"
        )
        database.close()
        self.joined('"b.db"')
        row = {'name': 'Küche, EG', 'area': 21.5, 'code': '007'}
        self.joined(
            '{ topic = "rooms", fields = { name = "text", area = "number", code = "text" } }',
            kcat({**row, 'area': 1}, topic='rooms') + kcat(row, topic='rooms') + ONE + kcat(None, topic='rooms') + ONE,
        )

    def test_expect_takes_own_output_and_a_result_topic(self):
        self.query('SELECT key, avg(n) AS n FROM t GROUP BY key', more=WINDOW)
        for content, code in [
            (b'{"n": 1, "window_start_ms": 1000, "key": "a"}', 0),
            (b'{"n":2,"window_start_ms":1000,"key":"a"}', 1),
            (b'', 1),
            (kcat('{"window_start_ms":1000,"n":7}') + kcat('{"window_start_ms":1000,"n":1}'), 0),
        ]:
            (self.dir / 'e').write_bytes(content)
            self.run_file('q.toml', b'{"key":"a","time_ms":1500,"n":1}', '--expect', self.dir / 'e', code=code)
