"""consumption() adds up to what a meter has counted, or says where it cannot tell."""

import json
import random

from tests.streams import sql_test
from tests.streams.sql_test import HOUR, WINDOW, record
from tests.support import harness
from tests.support.world import world

CHART = harness.ROOT / 'deploy/monitoring/buildings/queries/hourly-energy.toml'
SUMS = 'SELECT key, total(consumption(v)) AS used, sum(consumption_in_doubt(v)) AS doubts FROM t GROUP BY key'
# Hourly readings in kWh, or {hour: reading}; the consumption; and the steps in doubt after the first reading.
METERS = {
    'steady': ([8000, 8001, 8002, 8003, 8004], 4, 0),
    'new': ([0, 1, 2, 3], 3, 0),
    'stray zero': ([8000, 8001, 0, 8003, 8004], 4, 0),
    'stray zero at first': ([0, 8001, 8002, 8003], 2, 1),
    'two days of zeros': ([8000, 8001, *[0] * 48, 8050], 50, 0),
    'stray low': ([8000, 8001, 2, 8003, 8004], 4, 0),
    'stray negative': ([8000, 8001, -1, 8003, 8004], 4, 0),
    'stray high': ([8000, 8001, 4294967, 8003, 8004], 4, 0),
    'stray high twice': ([8000, 8001, 65535, 65535, 8004], 4, 0),
    'two different strays': ([8000, 8001, 50000, 90000, 8004, 8005], 5, 0),
    'old message': ([8000, 8001, 8002, 8000, 8004], 4, 0),
    'flickering digit': ([215.5, 215.6, *[215.7, 215.6, 215.6, 215.6] * 3, 215.8], 0.3, 0),
    'nulls and words': ([8000, 8001, *[None] * 30, 'unavailable', 8033], 33, 0),
    'three silent days': ({0: 8000, 1: 8001, 73: 8073, 74: 8074}, 74, 0),
    'weekly': ({0: 8000, 168: 8168, 336: 8336}, 336, 0),
    'reset': ([8000, 8001, 0, 1, 2, 3], 4, 0),
    'reset between readings': ([8000, 8001, 1, 2, 3], 4, 0),
    'reset during a silence': ({0: 8000, 1: 8001, 73: 10, 74: 11}, 12, 1),
    'rollover of a display': ([99991, 99994, 99997, 1, 4], 13, 0),
    'rollover to zero': ([99997, 99998, 99999, 0, 1], 4, 0),
    'rollover of 32 bits': ([4294965.296, 4294966.296, 0.5, 1.5], 3.5, 0),
    'replaced by a lower one': ([8000, 8001, 3000, 3001, 3002], 3, 1),
    'replaced by a higher one': ([8000, 8001, 9000, 9001, 9002], 3, 1),
    'a confirmed huge rise': ([8000, 8001, 9000, 9001, 9002, 9003], 1003, 1),
    'silent days after a quiet night': ({0: 8000, 1: 8001, 2: 8002, 74: 8413, 75: 8414}, 414, 0),
    'stray value of an idle register': ([9293, 9293, 10289, 9293, 9293], 0, 0),
    'a phase is missing from a sum': ([8000, 8001, 5002, 5003, 5004, 8005, 8006, 8007, 8008], 8, 2),
    'stray negative for hours': ([8000, 8001, -1, -1, -1, -1, 8006, 8007, 8008, 8009], 9, 2),
    'a false start': ([8000, 8001, 0, 0.001, 8004, 8005, 8006, 8007], 7, 1),
    'a huge rise just before a reset': ([8000, 8001, 9000, 0, 1, 2], 3, 1),
    'replaced just now': ([8000, 8001, 3000], 1, 1),
    'heater switched on': ([50, 50.001, 50.002, 52, 54, 56], 6, 0),
    'kettle': ([5, 5, 5, 5.1, 5.1], 0.1, 0),
}


def readings(field):
    found = [
        record(name, hour * HOUR, **{field: round(kwh * 1000) if isinstance(kwh, int | float) else kwh})
        for name, (series, _, _) in METERS.items()
        for hour, kwh in (series.items() if isinstance(series, dict) else enumerate(series))
    ]
    random.Random(1).shuffle(found)
    return found


class Counters(sql_test.Queries):
    def test_one_window_tells_each_kind_of_stumble(self):
        rows = self.query(SUMS, readings('v'), 'v = "reading?"', 'window = "1200mo"')
        self.assertEqual(len(rows), len(METERS))
        for row in rows:
            self.assertEqual((row['used'] / 1000, row['doubts'] - 1), METERS[row['key']][1:], row['key'])

    def test_the_hours_of_the_shipped_chart_add_up_to_the_same(self):
        done = self.call('edgelog-streams', 'try', CHART, stdin='\n'.join(map(json.dumps, readings('energy_wh'))))
        rows = list(map(json.loads, done.stdout.splitlines()))
        for name, (_, used, doubts) in METERS.items():
            own = [row for row in rows if row['key'] == name]
            self.assertAlmostEqual(sum(row['used_kwh'] or 0 for row in own), used, msg=name)
            self.assertGreater(sum(row['steps_in_doubt'] for row in own), doubts, name)

    def test_the_shipped_chart_counts_amounts_until_a_meter_has_readings(self):
        events = [
            {'used_wh': 1000},
            {'used_wh': 2000},
            {'energy_wh': 500},
            {'used_wh': 4000},
            {'energy_wh': 4500},
            {'power_w': 1},
        ]
        lines = [json.dumps(record(at=hour * HOUR + 1000, **fields)) for hour, fields in enumerate(events)]
        done = self.call('edgelog-streams', 'try', CHART, stdin='\n'.join(lines))
        self.assertEqual([json.loads(line)['used_kwh'] for line in done.stdout.splitlines()], [1, 2, None, 4])

    def test_neither_a_filter_nor_the_start_loses_the_step_before_it(self):
        records = [record(at=n * HOUR, v=100 + n, w=500 + 2 * n) for n in range(30)]
        sql = 'SELECT sum(Consumption(m.v)) + sum(consumption(w)) AS r FROM t m '
        self.expect([(sql + 'WHERE v % 10 = 5', [None, 6.0, 3.0])], records, 'v = "number", w = "integer"', WINDOW)
        self.expect([(sql, [12.0, 15.0])], records, 'v = "number", w = "integer"', WINDOW + 'start = "2026-01-01T20:00:00Z"')

    def test_a_new_meter_that_is_read_monthly_counts_from_its_first_month(self):
        records = [record(at=n * 720 * HOUR, v_kwh=kwh) for n, kwh in enumerate((0, 335, 705))]
        self.expect([('SELECT total(consumption(v_kwh)) AS r FROM t', [0.0, 335.0, 370.0])], records, 'v_kwh = "number"', WINDOW)

    def test_a_longer_silence_is_in_doubt(self):
        rows = self.query(SUMS, [record(v=100), record(at=96 * HOUR, v=110)], 'v = "number"', WINDOW + 'silence = "2d"')
        self.assertEqual([(row['used'], row['doubts']) for row in rows], [(0, 1), (0, 1)])

    def test_other_forms_get_the_one_that_works(self):
        forms = ['SELECT consumption(v / 2) FROM t', 'SELECT consumption(v) FROM (SELECT v FROM t)']
        self.refused([(sql, 'plain name of a field') for sql in forms], [record(v=1)], 'v = "number"', WINDOW)
        self.expect(
            [('WITH consumption(v) AS (SELECT v FROM t) SELECT v AS r FROM consumption', [1])],
            [record(v=1)],
            'v = "integer"',
            WINDOW,
        )


def test_a_question_about_an_unknown_counter_lists_the_fields(tmp_path):
    (tmp_path / 'main.csv').write_text('time,energy_kwh\n2026-01-01T00:00:00Z,5\n')
    with world.opened(harness.options.bin, harness.options.log):
        world.run('import', tmp_path / 'main.csv', '--site', 'home', '--topic', 'energy', '--yes')
        assert 'energy_kwh' in world.run('query', 'SELECT sum(consumption(energy_wh)) FROM energy', code=2).stderr
