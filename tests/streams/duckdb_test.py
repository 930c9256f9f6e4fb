"""Model-written questions in PostgreSQL's manner. `edgelog query` gives DuckDB's answer, says how it differs, or refuses
with advice that leads to DuckDB's answer."""

import json
import random
import re
from datetime import UTC, date, datetime
from decimal import Decimal

import pytest

from tests.streams import live
from tests.streams.buildings import DAY, HOUR
from tests.streams.stage import now
from tests.support import lake_readers

pytestmark = pytest.mark.needs('lake_readers')

ZONE = 'Europe/Amsterdam'
FIRST = 1729893600000  # 2024-10-26 00:00 in Amsterdam, the day before its clocks go back
ROOMS = [('Hall', 0), ('lab', 1), ('attic', 2), ('unused', 2)]

SAME = [
    'SELECT site, device, count(*), count(temperature_c), avg(temperature_c) FROM climate GROUP BY 1, 2 ORDER BY 1, 2',
    'SELECT device, max(temperature_c) AS top FROM climate GROUP BY device ORDER BY top DESC, device LIMIT 2',
    'SELECT device, min(temperature_c) AS low FROM climate GROUP BY device ORDER BY low, device LIMIT 3',
    'SELECT date(event_time) AS day, count(*) FROM climate GROUP BY day ORDER BY day',
    "SELECT count(*) FROM climate WHERE event_time >= '2024-10-27' AND event_time < '2024-10-28'",
    "SELECT count(*) FROM climate WHERE event_time BETWEEN '2024-10-26 08:00' AND '2024-10-27'",
    "SELECT count(*) FROM climate WHERE date(event_time) = '2024-10-27' AND site <> 'ams'",
    'SELECT count(*) FROM climate WHERE date(event_time) = current_date',
    'SELECT count(*) FROM climate WHERE event_time < current_timestamp',
    'SELECT count(*) FROM climate WHERE arrival_time > event_time',
    'SELECT site, min(event_time), max(event_time) FROM climate GROUP BY site ORDER BY site',
    "SELECT event_time, lux FROM climate WHERE event_time > '2024-10-27 01:00' ORDER BY event_time LIMIT 20",
    'SELECT floor, avg(lux) FROM climate c JOIN rooms r ON r.device = c.device GROUP BY floor ORDER BY floor',
    'SELECT r.device, count(c.device) FROM rooms r LEFT JOIN climate c USING (device) GROUP BY 1 ORDER BY 1',
    'SELECT lux, rank() OVER (ORDER BY temperature_c) FROM climate ORDER BY event_time LIMIT 30',
    'SELECT lux - lag(lux) OVER (PARTITION BY site, device ORDER BY event_time) FROM climate ORDER BY event_time LIMIT 30',
    'SELECT 100.0 * count(*) FILTER (WHERE lux > 500) / count(*), sum(lux) / count(*), median(lux), stddev(lux) FROM climate',
    'SELECT floor(lux / 250) * 250 AS bucket, count(*) FROM climate GROUP BY bucket ORDER BY bucket',
    "SELECT DISTINCT device FROM climate WHERE device LIKE '%a_' ORDER BY device",
    'SELECT stddev_samp(lux), stddev_pop(lux), variance(lux), var_pop(lux), corr(temperature_c, lux), '
    'covar_samp(temperature_c, lux), covar_pop(lux, temperature_c), regr_slope(temperature_c, lux), '
    'regr_intercept(temperature_c, lux), regr_r2(temperature_c, lux) FROM climate',
    'SELECT regr_slope(temperature_c, lux) OVER w, var_samp(temperature_c) OVER w FROM climate '
    'WINDOW w AS (ORDER BY event_time ROWS 20 PRECEDING) ORDER BY event_time LIMIT 40 OFFSET 20',
    "SELECT device || ':' || (1 + count(*)) FROM climate GROUP BY device ORDER BY device",
    'WITH d AS (SELECT site, date(event_time) AS day, count(*) AS n FROM climate GROUP BY 1, 2) '
    'SELECT site, max(n) FROM d GROUP BY site ORDER BY site',
]

# The question, and what standard error must say.
NOTED = [
    ('SELECT lux / 250 * 250 FROM climate LIMIT 50', 'makes no buckets'),
    ("SELECT count(*) FROM climate WHERE device LIKE 'hall'", 'another case'),
    ('SELECT sum(CAST(temperature_c AS INTEGER)) FROM climate', 'would round'),
    ('SELECT 1.0 * count(*) / count(temperature_c) FROM climate GROUP BY device', 'division by zero'),
    ('SELECT lux % (lux - lux) FROM climate LIMIT 1', 'division by zero'),
    ("SELECT (extra ->> '$.none' IS NULL) / 0 FROM climate LIMIT 1", 'division by zero'),
    ('SELECT CAST(lux AS BOOLEAN) FROM climate LIMIT 5', 'write x <> 0'),
    ("SELECT lux || ' lx' FROM climate LIMIT 1", "such as '3.0'"),
    ("SELECT count(*) FROM climate WHERE CAST(lux AS TEXT) = '500'", "such as '3.0'"),
    ('SELECT lux FROM climate UNION SELECT 1 INTERSECT SELECT 1', 'would apply it first'),
]

THE_HOUR = "datetime(event_time, strftime('-00:%M:%f', event_time))"
HOURS = 'WITH h AS (SELECT {} AS t, count(*) AS n FROM climate GROUP BY 1) '
TRUNCATED, ADVISED_HOURS = HOURS.format("date_trunc('hour', event_time)"), HOURS.format(THE_HOUR)
DAYS = 'WITH d AS (SELECT DISTINCT date(event_time) AS day FROM climate) '

# The question, a part of the advice, and the question as that advice has it.
ADVISED = [
    ("SELECT count(*) FROM climate WHERE event_time > now() - INTERVAL '2 hours'", "datetime('now', '-7 days')",
     "SELECT count(*) FROM climate WHERE event_time > datetime('now', '-2 hours')"),
    ('SELECT count(*) FROM climate WHERE event_time >= current_date - 7', "date(current_date, '-7 days')",
     "SELECT count(*) FROM climate WHERE event_time >= date(current_date, '-7 days')"),
    ("SELECT event_time::date, avg(lux)::int FROM climate WHERE device ILIKE 'hall' GROUP BY 1 ORDER BY 1", 'lower(x) LIKE',
     "SELECT date(event_time), CAST(round(avg(lux)) AS INTEGER) FROM climate "
     "WHERE lower(device) LIKE 'hall' GROUP BY 1 ORDER BY 1"),
    ('SELECT EXTRACT(hour FROM event_time), count(*) FROM climate GROUP BY 1 ORDER BY 1', "CAST(strftime('%H', event_time)",
     "SELECT CAST(strftime('%H', event_time) AS INTEGER), count(*) FROM climate GROUP BY 1 ORDER BY 1"),
    ("SELECT date_trunc('week', event_time)::date, count(*) FROM climate GROUP BY 1 ORDER BY 1", "'-6 days', 'weekday 1'",
     "SELECT date(event_time, '-6 days', 'weekday 1'), count(*) FROM climate GROUP BY 1 ORDER BY 1"),
    ("SELECT count(*) FROM climate WHERE event_time < TIMESTAMP '2024-10-27 12:00'", 'as plain text',
     "SELECT count(*) FROM climate WHERE event_time < '2024-10-27 12:00'"),
    ("SELECT EXTRACT(epoch FROM max(event_time) - min(event_time)) FROM climate WHERE event_time < '2024-10-27'",
     'unixepoch(b) - unixepoch(a)',
     "SELECT unixepoch(max(event_time)) - unixepoch(min(event_time)) FROM climate WHERE event_time < '2024-10-27'"),
    ("SELECT count(*) OVER (ORDER BY event_time RANGE BETWEEN INTERVAL '1 hour' PRECEDING AND CURRENT ROW) FROM climate "
     'ORDER BY event_time', 'ORDER BY unixepoch(event_time) RANGE',
     'SELECT count(*) OVER (ORDER BY unixepoch(event_time) RANGE BETWEEN 3600 PRECEDING AND CURRENT ROW) FROM climate '
     'ORDER BY event_time'),
    ('SELECT count(DISTINCT (site, device)) FROM climate', 'count(DISTINCT json_array(a, b))',
     'SELECT count(DISTINCT json_array(site, device)) FROM climate'),
    ('SELECT DISTINCT device FROM climate ORDER BY 1 OFFSET 2', 'LIMIT -1 OFFSET',
     'SELECT DISTINCT device FROM climate ORDER BY 1 LIMIT -1 OFFSET 2'),
    ("SELECT count(*) FROM climate WHERE date(event_time) >= '2024-10-27 10:00'", 'leave the time out',
     "SELECT count(*) FROM climate WHERE date(event_time) >= '2024-10-27'"),
    ('SELECT percentile_cont(0.9) WITHIN GROUP (ORDER BY lux) FROM climate', 'percentile(x, 95)',
     'SELECT percentile(lux, 90) FROM climate'),
    ('SELECT CAST(avg(lux) AS DECIMAL(10, 1)) FROM climate', 'round(1.0 * x, 2)', 'SELECT round(1.0 * avg(lux), 1) FROM climate'),
    ('SELECT device FROM rooms WHERE device NOT IN (SELECT device FROM climate)', 'write climate.device',
     'SELECT device FROM rooms WHERE device NOT IN (SELECT climate.device FROM climate)'),
    ('SELECT DISTINCT ON (device) device, lux FROM climate ORDER BY device, event_time DESC', 'row_number() OVER',
     'SELECT device, lux FROM (SELECT device, lux, row_number() OVER (PARTITION BY device ORDER BY event_time DESC) AS n '
     'FROM climate) WHERE n = 1 ORDER BY device'),
    ('SELECT count(DISTINCT extra.loc) FROM climate', "extra ->> '$.loc'",
     "SELECT count(DISTINCT extra ->> '$.loc') FROM climate"),
    *[(TRUNCATED + rest, THE_HOUR, ADVISED_HOURS + rest) for rest in (
        'SELECT n FROM h ORDER BY t',
        "SELECT sum(n) FROM h WHERE t > '2024-10-27' AND t <= '2024-10-28'",
        "SELECT n FROM h WHERE t IN ('2024-10-27', '2024-10-26 08:00') ORDER BY t",
        'SELECT count(*) FROM h JOIN climate c ON date(c.event_time) = h.t')],
    ("SELECT lux FROM climate ORDER BY date_trunc('minute', event_time)", "'-00:00:%f'",
     "SELECT lux FROM climate ORDER BY datetime(event_time, strftime('-00:00:%f', event_time))"),
    (TRUNCATED + "SELECT count(*) FROM generate_series(TIMESTAMPTZ '2024-10-26', TIMESTAMPTZ '2024-10-28', "
     "INTERVAL '1 hour') AS g(t) JOIN h ON h.t = g.t", 'WITH RECURSIVE',
     ADVISED_HOURS + ", s(t) AS (SELECT '2024-10-26' UNION ALL SELECT datetime(t, '+1 hour') FROM s WHERE t < '2024-10-28') "
     'SELECT count(*) FROM s JOIN h ON h.t = s.t'),
    (DAYS + 'SELECT count(*) FROM d JOIN (SELECT event_time AS day FROM climate) e USING (day)', 'ON a.day = b.day',
     DAYS + 'SELECT count(*) FROM d JOIN (SELECT event_time AS day FROM climate) e ON d.day = e.day'),
    (DAYS + 'SELECT max(day) + 1 FROM d', "date(max(day), '-7 days')", DAYS + "SELECT date(max(day), '+1 day') FROM d"),
    (DAYS + "SELECT count(*) OVER (ORDER BY day RANGE INTERVAL '1 day' PRECEDING) FROM d ORDER BY day", 'one of days',
     DAYS + "SELECT count(*) OVER (ORDER BY round(julianday(day) - julianday('2000-01-01')) RANGE 1 PRECEDING) FROM d "
     'ORDER BY day'),
    ('SELECT max(event_time)::date - min(event_time)::date FROM climate', 'round(julianday(b) - julianday(a))',
     'SELECT round(julianday(date(max(event_time))) - julianday(date(min(event_time)))) FROM climate'),
    ('SELECT DISTINCT extract(week FROM event_time), extract(isodow FROM event_time), extract(quarter FROM event_time), '
     "date_trunc('quarter', event_time)::date FROM climate ORDER BY 1, 2, 4", 'ISO week',
     "SELECT DISTINCT floor((strftime('%j', event_time, '-3 days', 'weekday 4') + 6) / 7.0), "
     "(strftime('%w', event_time) + 6) % 7 + 1, ceil(strftime('%m', event_time) / 3.0), "
     "date(event_time, 'start of month', -((strftime('%m', event_time) - 1) % 3) || ' months') FROM climate ORDER BY 1, 2, 4"),
    ("SELECT extract(epoch FROM max(event_time) - min(event_time)) / 3600 FROM climate WHERE event_time < '2024-10-27'",
     'by 60.0 or 3600.0',
     "SELECT (unixepoch(max(event_time)) - unixepoch(min(event_time))) / 3600.0 FROM climate WHERE event_time < '2024-10-27'"),
    *[(f'SELECT count(*) FROM climate WHERE event_time < {time}', 'with --zone Europe/Amsterdam',
       "SELECT count(*) FROM climate WHERE event_time < '2024-10-27 12:00'")
      for time in (f"TIMESTAMP '2024-10-27 12:00' AT TIME ZONE '{ZONE}'", f"timezone('{ZONE}', TIMESTAMP '2024-10-27 12:00')")],
    *[(f"SELECT count(*) FROM climate GROUP BY time_bucket(INTERVAL '1 day', event_time, '{ZONE}') ORDER BY 1", advice,
       'SELECT count(*) FROM climate GROUP BY date(event_time) ORDER BY 1') for advice in ('with --zone', 'for days date(')],
    ('SELECT percentile_cont(0.9) WITHIN GROUP (ORDER BY lux DESC) FROM climate', 'percentile(x, 100 - 95)',
     'SELECT percentile(lux, 100 - 90) FROM climate'),
    ('SELECT width_bucket(lux, 200, 800, 4), count(*) FROM climate GROUP BY 1 ORDER BY 1', 'max(0, min(n + 1, floor(',
     'SELECT max(0, min(4 + 1, floor(1.0 * 4 * (lux - 200) / (800 - 200)) + 1)), count(*) FROM climate GROUP BY 1 ORDER BY 1'),
    ("SELECT 'n' || count(*) + 1 FROM climate", "'hour ' || (h + 1)", "SELECT 'n' || (count(*) + 1) FROM climate"),
    ('SELECT count(*) FROM climate WHERE random() < 1.0', 'random() / 1.8447e19 + 0.5',
     'SELECT count(*) FROM climate WHERE (random() / 1.8447e19 + 0.5) < 1.0'),
    ('(SELECT lux FROM climate ORDER BY lux LIMIT 1) UNION ALL (SELECT 7) ORDER BY 1', 'SELECT * FROM (SELECT ...)',
     'SELECT * FROM (SELECT lux FROM climate ORDER BY lux LIMIT 1) UNION ALL SELECT * FROM (SELECT 7) ORDER BY 1'),
    ("SELECT count(*) FROM climate JOIN (VALUES ('lab')) AS v(room) ON room = device", 'WITH t(a, b) AS (VALUES',
     "WITH v(room) AS (VALUES ('lab')) SELECT count(*) FROM climate JOIN v ON room = device"),
]  # fmt: skip

# Conditions that would be wrong by a zone's offset, and a part of their refusal.
SHIFTED = [
    ("event_time < local_time('2024-10-27 00:00', 'Asia/Tokyo')", 'takes an instant'),
    ("event_time < local_time(date(event_time), 'Asia/Tokyo')", 'takes an instant'),
    ("event_time < local_time(datetime(local_time(event_time, 'Asia/Tokyo'), 'start of day'), 'Asia/Tokyo')", 'takes an instant'),
    ("local_time(event_time, 'Asia/Tokyo') >= '2024-10-27 00:00+09'", 'has no UTC offset'),
]  # fmt: skip


def comparable(value):
    if isinstance(value, datetime):
        return value.isoformat(' ', 'milliseconds')
    if isinstance(value, date):
        return value.isoformat()
    return round(float(value), 6) if isinstance(value, int | float | Decimal) else value


class Questions(live.TestCase):
    def setUp(self):
        super().setUp()
        lake_readers.require()
        import duckdb

        self.duck = duckdb.connect(config={'autoinstall_known_extensions': False})
        self.duck.execute(f"""SET TimeZone = '{ZONE}'; CREATE TABLE rooms (device TEXT, floor INT);
            CREATE TABLE climate (site TEXT, device TEXT, event_time TIMESTAMPTZ, arrival_time TIMESTAMPTZ,
                                  temperature_c DOUBLE, lux DOUBLE, extra STRUCT(loc TEXT))""")
        self.duck.execute("""CREATE MACRO width_bucket(x, low, high, n) AS
            CASE WHEN x < low THEN 0 WHEN x >= high THEN n + 1 ELSE 1 + floor((x - low) / ((high - low) / n)) END""")
        self.duck.executemany('INSERT INTO rooms VALUES (?, ?)', ROOMS)
        (self.folder / 'rooms.csv').write_text('device,floor\n' + ''.join(f'{name},{floor}\n' for name, floor in ROOMS))
        self.stage = self.open_stage(self.open_log())
        self.stage.topic('climate')
        chance = random.Random(1)
        for happened in [FIRST + n * 1_021_000 for n in range(250)] + [now() // 1000 * 1000 - HOUR * n for n in (1, 3)]:
            site, device = chance.choice(['ams', 'rtm']), chance.choice(['Hall', 'lab', 'attic', 'broken', 'humid'])
            celsius = None if device in ('broken', 'humid') else round(chance.uniform(15, 30), 1)
            value = {'lux': chance.randrange(1000), 'extra': {'loc': chance.choice('ab')}}
            if device != 'humid':
                value['temperature_c'] = celsius or 'unavailable'
            arrived = min(happened + chance.choice([0, 2 * DAY]), now())
            headers = [('edgelog.time', str(happened)), ('edgelog.clock', 'ok')]
            self.stage.send('climate', value, arrived, key=f'{site}/{device}', headers=headers)
            times = [datetime.fromtimestamp(at / 1000, UTC) for at in (happened, arrived)]
            row = [site, device, *times, celsius, value['lux'], value['extra']]
            self.duck.execute('INSERT INTO climate VALUES (?, ?, ?, ?, ?, ?, ?)', row)
        self.stage.flush()

    def ask(self, sql, code=0):
        flags = '--json', '--zone', ZONE, '--table', f'rooms={self.folder}/rooms.csv', '--brokers', self.stage.brokers
        done = self.call('edgelog', 'query', sql, *flags)
        self.assertEqual(done.returncode, code, done.stderr)
        self.stderr = live.without_zone(done.stderr)
        return [[comparable(value) for value in json.loads(line).values()] for line in done.stdout.splitlines()]

    def expected(self, sql):
        # DuckDB's date_trunc() merges the two passes of a repeated hour. PostgreSQL's does not, and neither does this.
        sql = re.sub(r"date_trunc\('(hour|minute)'", r'time_bucket(INTERVAL 1 \1', sql)
        return [[comparable(value) for value in row] for row in self.duck.execute(sql).fetchall()]

    def test_no_answer_differs_in_silence(self):
        for sql in SAME:
            with self.subTest(sql):
                before, answer, after = self.expected(sql), self.ask(sql), self.expected(sql)
                self.assertIn(answer, (before, after))  # DuckDB's two answers differ if midnight passes in between.
                self.assertRegex(self.stderr, r'\A(edgelog: climate: words in temperature_c .*\n)?\Z')
        for sql, note in NOTED:
            with self.subTest(sql):
                self.ask(sql)
                self.assertIn(note, self.stderr)
        for value in ('count(temperature_c) / count(*)', 'max(unixepoch(event_time) / 86400)'):
            with self.subTest(value):
                self.assertEqual(self.ask(f'SELECT {value} FROM climate', code=1), [])
                self.assertIn('dropped its fraction', self.stderr)
        for condition, advice in SHIFTED:
            with self.subTest(condition):
                self.ask(f'SELECT count(*) FROM climate WHERE {condition}', code=2)
                self.assertIn(advice, self.stderr)
        for sql, advice, again in ADVISED:
            with self.subTest(sql):
                self.ask(sql, code=2)
                self.assertIn(advice, self.stderr)
                self.assertEqual(self.ask(again), self.expected(sql))
