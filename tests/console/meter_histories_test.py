"""Buildings get random histories of meters. Each month is the true figure or is flagged, no healthy month is flagged, and
a reader's SQL agrees with the console. People err in what they record, and such an entry is placed right or refused.
A failure names its seed; METER_SEEDS=FIRST-LAST runs others."""

import bisect
import itertools
import json
import os
import random
from dataclasses import dataclass, field
from datetime import date, timedelta

import pytest

from tests.console.campus import DAY, HOUR, ZONE, import_rows, mark, ms, start_watch
from tests.support import harness
from tests.support.estate import estate, until

FIRST, LAST = map(int, os.environ.get('METER_SEEDS', '1-16').split('-'))
DATES = [date(2024, 1, 1) + timedelta(n) for n in range(367)]
MIDNIGHTS = [ms(str(day)) for day in DATES]
EDGES = [time for day, time in zip(DATES, MIDNIGHTS, strict=True) if day.day == 1]
MONTHS = {f'2024-{n:02}': span for n, span in enumerate(itertools.pairwise(EDGES), 1)}
PEAK_KWH_A_DAY = 40
# The times of its rows, and how much time it can put into the wrong month without being flagged.
RHYTHMS = {
    'quarter-hourly': (range(EDGES[0], EDGES[-1] + 1, HOUR // 4), 0),
    'hourly': (range(EDGES[0], EDGES[-1] + 1, HOUR), 0),
    'hourly at odd times': (range(EDGES[0] - 1234567, EDGES[-1] + HOUR, HOUR), HOUR),
    'daily': (MIDNIGHTS, 0),
    'daily at noon': ([EDGES[0] - 12 * HOUR, *(time + 12 * HOUR for time in MIDNIGHTS)], 12 * HOUR),
    'weekly': (MIDNIGHTS[::7], 27 * HOUR),
    'monthly': (EDGES, 0),
    'mid-monthly': ([time + 14 * DAY for time in [EDGES[0] - 31 * DAY, *EDGES]], 0),
}


class Supply:
    """What a part of a building really uses, between two midnights."""

    def __init__(self, dice, first=0, end=366):
        self.span = MIDNIGHTS[first] if first else -1, MIDNIGHTS[end] if end < 366 else 2**50
        self.sums = [0, *itertools.accumulate(dice.uniform(25, PEAK_KWH_A_DAY) for _ in range(366))]

    def kwh_until(self, time):
        time = min(max(time, self.span[0]), self.span[1])
        day = min(max(bisect.bisect(MIDNIGHTS, time) - 1, 0), 365)
        share = (time - MIDNIGHTS[day]) / (MIDNIGHTS[day + 1] - MIDNIGHTS[day])
        return self.sums[day] + share * (self.sums[day + 1] - self.sums[day])

    def kwh_in(self, start, end):
        return self.kwh_until(end) - self.kwh_until(start)


@dataclass
class Building:
    site: str
    dice: random.Random
    supplies: list = field(default_factory=list)
    story: list = field(default_factory=list)
    troubles: list = field(default_factory=list)  # the times in which a flag is right
    slack_ms: int = 0  # how much time an unflagged month may have wrong
    trouble_slack_ms: int = 0  # and how much more in those times
    marks: list = field(default_factory=list)
    slips: list = field(default_factory=list)  # entries with a slipped decimal point, made before the right ones
    repeats: list = field(default_factory=list)  # entries that are made a second time
    late_exports: list = field(default_factory=list)  # of meters, with the rows that fill their holes after the marks
    starts: dict = field(default_factory=dict)  # of each meter

    def live(self):
        self.supply('main', Supply(self.dice), '--total')
        if self.dice.random() < 0.6:
            first, end = (
                self.dice.choice([0, self.dice.randrange(10, 100)]),
                self.dice.choice([366, self.dice.randrange(260, 350)]),
            )
            last = self.supply('annex', Supply(self.dice, first, end), '--beside')
            forms = {'annex': {'replaces': []}, last[0]: {'replaces': last[1]}}
            if first and self.starts['annex'] != MIDNIGHTS[first]:  # Its readings do not show when it began.
                forms['annex']['first_day'] = str(DATES[first])
            if end < 366:
                forms[last[0]]['last_day'] = str(DATES[end - 1])
            self.marks += [{'device': name, 'decided': True, **form} for name, form in forms.items() if len(form) > 1]
        return self

    def is_healthy(self, start, end):
        return not any(first < end and last > start for first, last in self.troubles)

    def supply(self, name, supply, flag):
        """Returns its last meter, and those that this replaces."""
        self.supplies.append(supply)
        if self.dice.random() < 0.5:
            self.meter(name, supply, supply.span, [flag])
            return name, []
        change = MIDNIGHTS[self.dice.randrange(170, 190)]
        end = change + self.dice.choice([0, 3, 45]) * DAY
        old = self.meter(name, supply, (supply.span[0], end), [flag])
        is_decided = self.dice.random() < 0.7 or name != 'main'
        new = self.meter(f'{name}-2', supply, (change, supply.span[1]), ['--takes-over', name] if is_decided else [])
        if not is_decided:
            self.marks.append({'device': f'{name}-2'})  # as a program for version 0.9 does
            self.troubles.append((change, 2**50 if abs(old[-1] - new[0]) > 2 * DAY else end + DAY))
            self.trouble_slack_ms += 7 * HOUR
        elif old[-1] < new[0] or new[0] not in old:
            self.troubles.append((max(time for time in old if time < new[0]), new[0] + 1))
            self.trouble_slack_ms += DAY
        return f'{name}-2', [{'key': f'{self.site}/{name}', 'topic': 'energy', 'field': 'energy_wh'}]

    def meter(self, name, supply, span, flags):
        """Imports it, and returns the times of its readings."""
        rhythm, is_counter = self.dice.choice(list(RHYTHMS)), self.dice.random() < 0.7
        grid, slack_ms = RHYTHMS[rhythm]
        times = [time for time in grid if span[0] <= time <= span[1]]
        self.slack_ms += slack_ms
        if rhythm in ('weekly', 'mid-monthly') or (rhythm == 'daily at noon' and not is_counter):
            self.troubles.append((span[0], span[1] + 1))
        for edge, time in zip(span, (times[0], times[-1]), strict=True):
            if EDGES[0] < edge < EDGES[-1] and edge != time:
                self.troubles.append(tuple(sorted((edge, time))))
        self.story.append((name, rhythm, 'readings' if is_counter else 'amounts', flags, times[0], times[-1]))
        kept = self.with_hole(times)
        if is_counter:
            rows = self.readings(name, supply, times, kept)
        else:
            following = dict(itertools.pairwise(times))
            rows = [(time, round(supply.kwh_in(time, following[time]), 3)) for time in kept[:-1]]
        import_rows(self.site, rows, *flags, '--anyway', name=name, field='energy_wh' if is_counter else 'used_wh')
        self.starts[name] = times[0]
        return times

    def with_hole(self, times):
        if len(times) < 10 or self.dice.random() < 0.5:
            return times
        at = self.dice.choice([self.dice.uniform(times[3], times[-4]), self.dice.choice(EDGES) - 30 * HOUR])
        first = min(max(bisect.bisect(times, at), 3), len(times) - 5)
        end = min(max(bisect.bisect(times, at + self.dice.choice([5, 40, 900]) * HOUR), first + 1), len(times) - 4)
        self.story.append(('hole', times[first - 1], times[end]))
        self.troubles.append((times[first - 1], times[end]))
        self.trouble_slack_ms += 8 * HOUR if times[1] - times[0] < 20 * HOUR else 27 * HOUR
        return times[:first] + times[end:]

    def readings(self, name, supply, all_times, times):
        def old(time):
            return round(50_000 + supply.kwh_until(time), 3)

        if len(times) < 9 or self.dice.random() < 0.4:
            return [(time, old(time)) for time in times]
        steps = range(3, len(times) - 4)
        is_filled = len(times) < len(all_times) and self.dice.random() < 0.8
        after = max(steps, key=lambda n: times[n] - times[n - 1]) if is_filled else self.dice.choice(steps)
        at = self.dice.randrange(times[after - 1] + 1, times[after])
        first = self.dice.choice([0, 120, 66_000 + old(at), 16_000 + old(at)])
        told = 'both readings' if is_filled else self.dice.choice(['both readings', 'both readings', 'the time', 'nothing'])
        self.story.append(('replaced', at, first, told, 'filled later' * is_filled))
        readings = {'old_last': round(old(at) * 1000), 'new_first': round(first * 1000)} if told == 'both readings' else {}
        if told != 'nothing':
            self.record_replacement(name, at, readings)
        if not readings:
            self.troubles.append((times[after - 1], times[after]))
            self.trouble_slack_ms += HOUR

        def rows_at(some):
            return [(time, old(time) if time < at else round(first + supply.kwh_in(at, time), 3)) for time in some]

        if is_filled:
            self.late_exports.append((name, rows_at(sorted(set(all_times) - set(times)))))
        return rows_at(times)

    def record_replacement(self, name, at, readings):
        errors = [0, -20 * 60_000, HOUR, -DAY, DAY, -7 * DAY] if readings else [0]
        form = {'device': name, 'replaced_ms': at + self.dice.choice(errors), **readings}
        self.marks.append(form)
        if self.dice.random() < 0.5:
            self.repeats.append({**form, 'replaced_ms': form['replaced_ms'] + (5 * 60_000 if readings else 1)})
        if readings and self.dice.random() < 0.5:
            # A tenth of a small first reading is less than a seldom read meter uses, so nothing could tell.
            member = self.dice.choice(['old_last', 'new_first'] if readings['new_first'] > 1e6 else ['old_last'])
            self.slips.append({**form, member: form[member] * self.dice.choice([10, 0.1])})


@pytest.fixture(scope='module')
def buildings():
    with estate.opened(harness.options.bin, harness.options.log):
        estate.edgelog('topic', 'create', 'energy', '--partitions', '1', '--retention', 'unlimited')
        start_watch()
        estate.add_user('keeper', 'caretaker', '--sites', 'seed-*', '--topics', 'energy')
        estate.add_user('analyst', 'reader', '--topics', 'energy')
        found = {seed: Building(f'seed-{seed}', random.Random(seed)).live() for seed in range(FIRST, LAST + 1)}
        healthy = [one.is_healthy(*span) for one in found.values() for span in MONTHS.values()]
        assert 0.2 < sum(healthy) / len(healthy) < 0.9, 'both kinds of months occur'
        for kind in ('slips', 'repeats', 'late_exports'):
            assert any(getattr(one, kind) for one in found.values()), f'{kind} occur'
        until(lambda: estate.api('sites', 'keeper')['matching'] == len(found), 'the sites are listed')
        for building in found.values():
            for form in building.slips:
                assert mark(building.site, **form) == 400, (building.site, form)
            for form in building.marks:
                assert mark(building.site, **form) == 200, (building.site, form)
        last = found[LAST]
        assert mark(last.site, 'last', field='volume_m3') == 200
        until(lambda: len(estate.api(f'meters/{last.site}', 'keeper')['meters']) > len(last.starts), 'the marks are read')
        replaced = {(one.site, form['device']) for one in found.values() for form in one.marks if 'replaced_ms' in form}
        until(lambda: len(published()) == len(replaced), 'readers know the replacements')
        for building in found.values():
            for form in building.repeats:
                assert mark(building.site, **form) == 400, (building.site, form)
            for name, rows in building.late_exports:
                import_rows(building.site, rows, '--anyway', '--overlap', 'add', name=name)
        yield found


def published():
    rows = estate.run('consume', 'edgelog.undone', '--from', 'start', '--json').stdout.splitlines()
    return {key for row in rows if (key := json.loads(row)['key']).count('/') == 2}


def months(site, **query):
    return estate.api(f'use/{site}', 'keeper', since='2024-01-01', until='2024-12-31', **query)


@pytest.mark.full
@pytest.mark.parametrize('seed', range(FIRST, LAST + 1))
def test_each_month_is_true_or_flagged_and_no_healthy_month_is_flagged(buildings, seed):
    building = buildings[seed]
    answer = months(building.site)
    for bar in answer['bars']:
        (start, end), use = MONTHS[bar['label']], bar['use']
        true = sum(supply.kwh_in(start, end) for supply in building.supplies)
        why = f'{bar["label"]}: {use} for {true}; {building.story} {building.marks} {answer["steps"]}'
        is_healthy = building.is_healthy(start, end)
        slack_ms = building.slack_ms + (0 if is_healthy else building.trouble_slack_ms)
        if is_healthy:
            assert use['used'] is not None and not use['in_doubt'], why
        if use['used'] is not None and not use['in_doubt']:
            assert abs(use['used'] - true) <= 1.5 + PEAK_KWH_A_DAY * slack_ms / DAY, why


@pytest.mark.full
def test_a_readers_sql_agrees_with_the_console(buildings):
    sql = (
        "SELECT key, strftime('%Y-%m', event_time) AS month, sum(consumption(energy_wh)) / 1000 AS kwh FROM energy GROUP BY 1, 2"
    )
    rows = estate.edgelog(
        'query', sql, '--zone', ZONE.key, '--from', '2024-01-01', '--to', '2025-01-01', '--json', user='analyst'
    )
    asked = {(row['key'], row['month']): row['kwh'] for row in map(json.loads, rows.splitlines()) if row['kwh']}
    shown = {
        (key, bar['label']): bar['use']['used']
        for building in buildings.values()
        for key in (f'{building.site}/{name}' for name in building.starts)
        for bar in months(building.site, meter=key, topic='energy')['bars']
        if bar['use']['used']
    }
    assert len(shown) >= 10 * len(buildings)
    assert asked == pytest.approx(shown)
