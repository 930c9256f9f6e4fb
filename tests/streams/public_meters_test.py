"""Totals of real meters, whole and with pauses cut in.

The recordings' folder `meters`, or METERS=DIR, has the samples of patrickvorgers/Home-Assistant-Import-Energy-Data, which
are not part of this project. SEED=N cuts other pauses.
"""

import collections
import itertools
import json
import os
import random
import subprocess
import tomllib
from pathlib import Path

import pytest

from tests.streams.counters_test import CHART
from tests.support import harness
from tests.support.world import world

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
    return [(time, round(value * (1 if is_in_wh else 1000), 3)) for time, value in rows[first : first + READINGS_MAX]]


def truth_of(series):
    """The last reading minus the first, plus what resets took. After a stray value, the next reading is back."""
    values = [value for _, value in series]
    # A final 0 is a missing reading or a reset. Either way nothing was used, and the total cannot be negative.
    if values[-1] == 0:
        values[-1] = values[-2]
    resets = (
        before for before, now, after in zip(values, values[1:], values[2:], strict=False) if now < before / 2 and after < before
    )
    return (values[-1] - values[0] + sum(resets)) / 1000


def with_pause(series, chance):
    """A pause that hid a reset would hide its use from anybody, so falls keep their neighbours."""
    start, length = chance.choice(series)[0], chance.choice((12, 72, 336)) * 3_600_000
    falls = [n for n, (one, other) in enumerate(itertools.pairwise(series)) if other[1] < one[1]]
    kept = {n + near for n in (0, len(series), *falls) for near in range(-4, 5)}
    return [row for n, row in enumerate(series) if n in kept or not start <= row[0] < start + length]


def total_by_key(rows, column):
    totals = collections.Counter()
    for row in rows:
        totals[row['key']] += row[column] or 0
    return totals


@pytest.fixture(scope='module')
def meters():
    """By key, the readings and the true total."""
    folder = Path(os.environ.get('METERS', harness.SHARED_DATA / 'meters'))
    if not folder.is_dir():
        harness.skip(f'no recordings in {folder}')
    chance, found = random.Random(int(os.environ.get('SEED', '1'))), {}
    for path in sorted(folder.rglob('*_resolution.csv')):
        if whole := series_in(path):
            name = path.relative_to(folder)
            found[f'home/{name} whole'] = whole, truth_of(whole)
            found[f'home/{name} paused'] = with_pause(whole, chance), truth_of(whole)
    assert found
    return found


def check(meters, rows):
    totals = total_by_key(rows, 'used_kwh')
    wrong = {
        key: (truth, totals[key])
        for key, (_, truth) in meters.items()
        if totals[key] != pytest.approx(truth, rel=0.001, abs=1e-6)
    }
    print(f'{len(meters) - len(wrong)} of {len(meters)} totals are right; the others: {wrong}')
    assert not wrong


def test_a_question_is_within_a_thousandth(meters, tmp_path):
    lines = (f'{time},"{key.removeprefix("home/")}",{value}\n' for key, (series, _) in meters.items() for time, value in series)
    (tmp_path / 'all.csv').write_text('time,device,energy_wh\n' + ''.join(lines))
    with world.opened(harness.options.bin, harness.options.log):
        world.run('import', tmp_path / 'all.csv', '--site', 'home', '--topic', 'energy', '--yes')
        check(meters, world.rows('query', tomllib.loads(CHART.read_text())['sql']))


def test_the_hours_of_the_shipped_query_are_within_a_thousandth(meters, tmp_path):
    """A meter that pauses for longer than the default `silence` gets a longer one, as docs/use/charts.md advises."""
    long_silence = tmp_path / CHART.name
    long_silence.write_text(CHART.read_text() + 'silence = "730d"\n')
    rows = []
    for key, (series, _) in meters.items():
        pause_ms = max(other[0] - one[0] for one, other in itertools.pairwise(series))
        query = long_silence if pause_ms > 35 * 86_400_000 else CHART
        lines = '\n'.join(json.dumps({'key': key, 'time_ms': time, 'energy_wh': value}) for time, value in series)
        done = subprocess.run(
            [Path(harness.options.bin) / 'edgelog-streams', 'try', query], input=lines, text=True, capture_output=True, check=True
        )
        rows += map(json.loads, done.stdout.splitlines())
    check(meters, rows)
