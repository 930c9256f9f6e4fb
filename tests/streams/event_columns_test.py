"""site, device and event_time in the SQL of query files, through `try`."""

import json
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

from tests.streams.sql_test import HOUR, START, WINDOW, Queries, readings, record

ZONE = 'zone = "Europe/Amsterdam"\n'
MINUTE = 60_000
AUTUMN = 1761440400000  # 2025-10-26 01:00 UTC, when Amsterdam's clocks go back from 03:00 to 02:00


def sent(arrived, key='ams/hall', value=None, **headers):
    """A line of kcat."""
    flat = [part for name, text in headers.items() for part in (f'edgelog.{name}', str(text))]
    return {'ts': arrived, 'key': key, 'payload': json.dumps(value or {}), 'headers': flat}


class Places(Queries):
    RECORDS = (record('ams/hall/1', v=1), record('ams/', v=2), record('lone', v=3), record('/x', v=4), record(None, v=5))

    def test_the_key_is_split_at_its_first_slash(self):
        rows = self.query('SELECT site, device FROM t', self.RECORDS)
        self.assertEqual(
            [(row['site'], row['device']) for row in rows],
            [('ams', 'hall/1'), ('ams', ''), (None, 'lone'), ('', 'x'), (None, None)],
        )

    def test_a_result_a_field_or_a_table_of_that_name_wins_and_a_star_gains_nothing(self):
        (self.folder / 'r.csv').write_text('device,site\nlone,north\nhall/1,south\nmute,west\n')
        more = WINDOW + 'tables.r = "r.csv"'
        cases = [
            ("SELECT upper(key) AS r, 'x' AS site FROM t WHERE site = 'x' AND key = 'lone' GROUP BY site, key", ['LONE']),
            ('SELECT site AS r FROM t JOIN r ON device = key', ['north']),
            ('SELECT device AS r FROM r WHERE EXISTS (SELECT 1 FROM t WHERE key = device)', ['lone']),
            ('SELECT count(*) AS r FROM t NATURAL JOIN r', [15]),
            ('SELECT r.site AS r FROM t JOIN r USING (device) ORDER BY 1', ['north', 'south']),
            ('SELECT device AS r FROM r WHERE NOT EXISTS (SELECT 1 FROM t WHERE t.device = r.device)', ['mute']),
            ('SELECT count(*) AS r FROM t a JOIN t b ON a.site = b.site WHERE a.time_ms < window_end_ms', [5]),
        ]
        self.expect(cases, self.RECORDS, '', more)
        self.expect([('SELECT site || device AS r FROM t', ['ownhall'])], [record('ams/hall', Site='own')], 'Site = "text"')
        (row,) = self.query("SELECT * FROM t WHERE site = 'ams' AND device != '' AND event_time > '2020-01-01'", self.RECORDS)
        self.assertEqual(list(row), ['key', 'time_ms'])
        self.refused([('SELECT site FROM (SELECT * FROM t)', r'\* leaves this column out')], self.RECORDS)
        self.query('SELECT device FROM r WHERE device NOT IN (SELECT device FROM t)', self.RECORDS, '', more, code=2)
        self.assertIn('write t.device', self.stderr)

    def test_they_stand_beside_the_columns_of_views_and_sessions(self):
        sql = "SELECT device || ' ' || v || ' ' || ({} - time_ms) AS r FROM {} WHERE site = 'ams' AND v = 1"
        fields = 'v = "integer"'
        view = WINDOW + 'around.held = { topic = "t", last = "1d" }'
        self.expect([(sql.format('until_ms', 'held'), [f'hall/1 1 {24 * HOUR}'])], self.RECORDS, fields, view)
        session = WINDOW + 'session = { gap = "1m" }'
        self.expect([(sql.format('session_end_ms', 't'), ['hall/1 1 0'])], self.RECORDS, fields, session)


class Times(Queries):
    def test_only_a_trusted_clock_gives_the_time(self):
        noon, earlier = START + 12 * HOUR, START + HOUR + 250
        records = [
            sent(noon, time=earlier, clock='ok'),
            sent(noon, time=earlier, clock='local'),
            sent(noon, time='soon', clock='ok'),
            sent(noon, time=5, clock='unset', taken=earlier),
            sent(noon),
        ]
        early, late = '2026-01-01 01:00:00.250+00:00', '2026-01-01 12:00:00.000+00:00'
        cases = [
            ('SELECT event_time AS r FROM t', [early, late, late, early, late]),
            ('SELECT arrival_time AS r FROM t', [late, late, late, early, late]),
        ]
        self.expect(cases, records)
        for source, wanted in [('record', '.....'), ('device', 'e....'), ('event', 'e..e.'), ('arrival', '...e.')]:
            times = [earlier if letter == 'e' else noon for letter in wanted]
            self.expect([('SELECT time_ms AS r FROM t', times)], records, '', f'time = "{source}"')

    def test_comparisons_go_by_the_instant(self):
        records = [sent(START + at, value={'n': n}) for n, at in enumerate([-1, 0, 1, 8 * HOUR])]
        cases = [
            ("event_time > '2026-01-01'", [2, 3]),
            ("event_time <= '2026-01-01'", [0, 1]),
            ("event_time = '2026-01-01T09:00+01:00'", [3]),
            ("event_time BETWEEN '2026-01-01' AND '2026-01-01 08:00'", [1, 2, 3]),
            ("event_time IN ('2026-01-01', '2026-01-01 08:00:00')", [1, 3]),
            ("event_time < datetime('2026-01-01 01:00', '-1 hour')", [0]),
            ('event_time = date(event_time)', [1]),
            ("event_time LIKE '2025-%'", [0]),
            ("iif(n = 0, event_time, '2026-01-01') = event_time", [0, 1]),
            ("event_time > datetime('now', '-1 hour')", []),
            ("local_hour(event_time, 'Asia/Tokyo') = 17", [3]),
        ]
        self.expect(
            [(f'SELECT n AS r FROM t WHERE {condition}', wanted) for condition, wanted in cases], records, 'n = "integer"'
        )
        refusals = [
            ('event_time > 1767225600', 'is a date with a time'),
            ("event_time > '08:00'", r'compare time\(event_time\)'),
            ("event_time > '01.03.2026'", "compare it with '2026-03-01'"),
            ("event_time > strftime('%s', 'now')", 'is a date with a time'),
            ('event_time - arrival_time > 5', r'unixepoch\(b\) - unixepoch\(a\)'),
            ('CAST(event_time AS INTEGER)', 'not a number'),
            ('CAST(event_time AS DATE)', r'date\(x\)'),
            ("strftime(event_time, '%H') = 1", 'the format comes first'),
        ]
        self.refused([(f'SELECT 1 FROM t WHERE {condition}', remedy) for condition, remedy in refusals], records)

    def test_dates_follow_the_zone_across_a_change_of_the_clocks(self):
        zone = ZoneInfo('Europe/Amsterdam')
        times = [AUTUMN + minutes * MINUTE for minutes in (-170, -10, 10, 70)]
        local = [datetime.fromtimestamp(at / 1000, zone) for at in times]
        records = [sent(at, value={'n': n}) for n, at in enumerate(times)]
        cases = [
            ('SELECT event_time AS r FROM t', [each.isoformat(' ', 'milliseconds') for each in local]),
            ('SELECT date(event_time) AS r FROM t', ['2025-10-26'] * 4),
            ("SELECT strftime('%H:%M', event_time) AS r FROM t", [each.strftime('%H:%M') for each in local]),
            ('SELECT unixepoch(event_time) AS r FROM t', [at // 1000 for at in times]),
            ("SELECT unixepoch(event_time, '+1 hour') AS r FROM t", [at // 1000 + 3600 for at in times]),
            ("SELECT unixepoch(event_time, '+1 day') AS r FROM t", [int((each + timedelta(1)).timestamp()) for each in local]),
            ("SELECT date(event_time, 'start of month', '+1 month', '-1 day') AS r FROM t WHERE n = 0", ['2025-10-31']),
            ("SELECT n AS r FROM t WHERE event_time >= '2025-10-26'", [0, 1, 2, 3]),
            ("SELECT n AS r FROM t WHERE event_time = datetime(time_ms / 1000, 'unixepoch')", [0, 1, 2, 3]),
            ('SELECT n AS r FROM t ORDER BY event_time DESC', [3, 2, 1, 0]),
            ('SELECT n AS r FROM (SELECT n, max(event_time) AS e FROM t GROUP BY n) ORDER BY e', [0, 1, 2, 3]),
            ('SELECT max(coalesce(event_time, NULL)) AS r FROM t WHERE n < 3', ['2025-10-26 02:10:00.000+01:00']),
            ('SELECT latest(n, event_time) AS r FROM t WHERE n < 3', [2]),
            ("SELECT a.n AS r FROM t a JOIN t b ON a.event_time = datetime(b.event_time, '+20 minutes')", [2]),
        ]
        self.expect(cases, records, 'n = "integer"', WINDOW + ZONE)
        framed = 'SELECT count(*) OVER (ORDER BY event_time RANGE 3600 PRECEDING) FROM t'
        self.refused([(framed, r'ORDER BY unixepoch\(event_time\)')], records, '', WINDOW)
        recent = "SELECT n AS r FROM t WHERE event_time > datetime('now', '-55 minutes')"
        self.expect([(recent, [0, 1, 2, 3])], records, 'n = "integer"', 'window = "1h"\n' + ZONE)
        self.expect([(recent.replace('55', '45'), [1])], records, 'n = "integer"', 'window = "1h"\n' + ZONE)

    def test_each_spelling_of_a_time_is_that_time(self):
        records = [sent(START, value={'at': '2026-01-01T01:00:00+01:00'})]
        true = [
            "strftime('%Y-%m-%d %H:00', event_time) = datetime('2026-01-01')",
            "datetime(event_time) <= '2026-01-01'",
            'date(event_time) >= datetime(event_time)',
            "date(event_time) IN (SELECT datetime('2026-01-01'))",
            "event_time = datetime('2026-01-01 03:00+02', '-1 hour')",
            "local_hour(datetime(event_time, '+1 hour'), 'Asia/Tokyo') = 10",
            "local_hour(at, 'Asia/Tokyo') = 9",
        ]
        self.expect([(f'SELECT 1 AS r FROM t WHERE {condition}', [1]) for condition in true], records, 'at = "text"')

    def test_a_lenient_select_without_event_time_keeps_its_dates_in_utc(self):
        sql = "SELECT time(time_ms / 1000, 'unixepoch') AS r, 1 AS event_time FROM t"
        self.expect([(sql, ['00:00:00'])], [record()], '', ZONE + '\nstrict = false')

    def test_seconds_beside_milliseconds_are_refused(self):
        wrong = [
            "time_ms > unixepoch('now', '-1 hour')",
            "time_ms > strftime('%s', 'now') - 2",
            "CAST(strftime('%s', 'now') AS INTEGER) - time_ms < 60",
            'time_ms BETWEEN 1767225600 AND 1767225600000',
            "time_ms / 1000 < unixepoch('now') * 1000",
            "time_ms > julianday('now')",
            "(SELECT max(time_ms) FROM t) > unixepoch('now')",
        ]
        right = [
            "time_ms > (unixepoch('now') - 300) * 1000",
            "time_ms / 1000 > unixepoch('2020-01-01')",
            'time_ms - v < 2592000000',
            'window_end_ms - time_ms < 2592000000',
            'time_ms > 1700000000000',
        ]
        for condition in wrong + right:
            with self.subTest(condition):
                self.query(
                    f'SELECT v FROM t WHERE {condition}', readings(1), 'v = "integer"', WINDOW, code=2 * (condition in wrong)
                )
                self.assertEqual('multiply seconds by 1000' in self.stderr, condition in wrong, self.stderr)


class Readings(Queries):
    def test_a_word_in_a_reading_is_null_and_nulls_can_sort_last(self):
        records, fields = readings(21, 'unavailable', '9.5', True), 'v = "reading"'
        self.expect([('SELECT v AS r FROM t ORDER BY v', [None, None, 9.5, 21.0])], records, fields, WINDOW)
        cases = [
            ('SELECT v AS r FROM t ORDER BY v', [9.5, 21.0, None, None]),
            ('SELECT v AS r FROM t ORDER BY 1 ASC NULLS FIRST', [None, None, 9.5, 21.0]),
            ('SELECT v AS r FROM t UNION SELECT 1.5 ORDER BY r ASC', [1.5, 9.5, 21.0, None]),
            ('SELECT rank() OVER (ORDER BY v) AS r FROM t ORDER BY key', [2, 3, 1, 3]),
        ]
        self.expect(cases, records, fields, WINDOW + 'nulls = "last"')
        warmest = 'SELECT max(v) AS r FROM t GROUP BY key ORDER BY r DESC'
        texts = readings('21', 'unavailable', '9.5')
        self.expect([(warmest, ['21', '9.5', 'unavailable'])], texts, 'v = "text"', WINDOW + 'nulls = "last"')
