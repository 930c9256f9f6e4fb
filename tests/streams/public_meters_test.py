"""Totals of real meters, whole and with pauses cut in.

METERS=DIR names a checkout of patrickvorgers/Home-Assistant-Import-Energy-Data, whose samples are not part of this project.
"""

import collections
import itertools
import json
import os
import random
from pathlib import Path

import pytest

from tests.streams import sql_test
from tests.streams.counters_test import CHART
from tests.support import harness

pytestmark = pytest.mark.full

READINGS_MAX = int(os.environ.get('READINGS', '4000'))


def series_in(path):
    """Pairs of milliseconds and watt-hours, around the first fall. Returns nothing unless the file has a counter."""
    cells = (line.split(',') for line in path.read_text().splitlines())
    rows = sorted({int(float(row[0]) * 1000): float(row[1]) for row in cells if len(row) > 1 and row[1]}.items())
    falls = [n for n in range(1, len(rows)) if rows[n][1] < rows[n - 1][1]]
    if len(rows) < 2 or len(falls) > 100:
        return []
    is_in_wh = rows[-1][1] - rows[0][1] > 500 * (rows[-1][0] - rows[0][0]) / 86_400_000  # No house uses 500 kWh a day.
    first = max(0, falls[0] - READINGS_MAX // 2) if falls else 0
    return [(time, round(value * (1 if is_in_wh else 1000), 3)) for time, value in rows[first:first + READINGS_MAX]]


def truth_of(series):
    """The last reading minus the first, plus what resets took. After a stray value, the next reading is back."""
    values = [value for _, value in series]
    resets = (before for before, now, after in zip(values, values[1:], values[2:], strict=False)
              if now < before / 2 and after < before)
    return (values[-1] - values[0] + sum(resets)) / 1000


def with_pause(series, chance):
    """A pause that hid a reset would hide its use from anybody, so falls keep their neighbours."""
    start, length = chance.choice(series)[0], chance.choice((12, 72, 336)) * 3_600_000
    falls = [n for n, (one, other) in enumerate(itertools.pairwise(series)) if other[1] < one[1]]
    kept = {n + near for n in (0, len(series), *falls) for near in range(-4, 5)}
    return [row for n, row in enumerate(series) if n in kept or not start <= row[0] < start + length]


class PublicMeters(sql_test.Queries):
    def test_the_hours_of_each_meter_are_within_a_thousandth(self):
        if 'METERS' not in os.environ:
            harness.skip('METERS names no recordings of meters')
        chance, wrong, counted = random.Random(1), {}, 0
        for path in sorted(Path(os.environ['METERS']).rglob('*_resolution.csv')):
            if not (whole := series_in(path)):
                continue
            meters = {'whole': whole, 'paused': with_pause(whole, chance)}
            lines = (json.dumps({'key': key, 'time_ms': time, 'energy_wh': value})
                     for key, series in meters.items() for time, value in series)
            totals = collections.Counter()
            for row in map(json.loads, self.call('edgelog-streams', 'try', CHART, stdin='\n'.join(lines)).stdout.splitlines()):
                totals[row['key']] += row['used_kwh'] or 0
            counted += 1
            if any(totals[key] != pytest.approx(truth_of(whole), rel=0.001, abs=1e-6) for key in meters):
                wrong[str(path)] = truth_of(whole), dict(totals)
        print(f'{counted - len(wrong)} of {counted} series are right')
        self.assertGreater(counted, 0)
        self.assertFalse(wrong)
