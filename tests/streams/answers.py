"""What the queries in examples/queries/questions must answer, computed over whole series and without SQL.

Each function takes the events in the order of time, and yields (key, start of the window, fields).
"""

import itertools
import math
import statistics
from bisect import bisect_left, bisect_right
from collections import defaultdict
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

from tests.streams.recordings import DAY, HOUR, MINUTE, SECOND

ZONE = ZoneInfo('Europe/Amsterdam')


def series(events, topic, group=lambda event: event.key):
    found = defaultdict(list)
    for event in events:
        if event.topic == topic:
            found[group(event)].append(event)
    return found


def time_of(event):
    return event.time


def between(events, first, last):
    return events[bisect_left(events, first, key=time_of) : bisect_right(events, last, key=time_of)]


def floor(time, length):
    return time - time % length


def local_day(time):
    midnight = datetime.fromtimestamp(time / SECOND, ZONE).replace(hour=0, minute=0, second=0, microsecond=0)
    return int(midnight.timestamp()) * SECOND, int((midnight + timedelta(days=1)).timestamp()) * SECOND


def local_month(time):
    first = datetime.fromtimestamp(local_day(time)[0] / SECOND, ZONE).replace(day=1)
    return int(first.timestamp()) * SECOND, int((first + timedelta(days=32)).replace(day=1).timestamp()) * SECOND


def hours(events, topic):
    times = [event.time for event in events if event.topic == topic]
    return range(floor(times[0], HOUR), times[-1] + 1, HOUR)


def booked(time):
    """A reading at a whole minute closes the time before it."""
    return time - 1 if time % 60_000 == 0 else time


def energy(events, group):
    used = defaultdict(float)
    for key, readings in series(events, 'meters').items():
        for before, now in itertools.pairwise([readings[0], *readings]):
            day, step = local_day(booked(now.time)), now.value['kwh'] - before.value['kwh']
            used[group(key), day] += now.value['kwh'] if step < 0 else step
    return [(key, start, {'window_end_ms': end, 'used_kwh': kwh}) for (key, (start, end)), kwh in used.items()]


def daily_energy(events):
    return energy(events, lambda key: key)


def energy_today(events):
    return [(key, start, {**fields, 'final': True}) for key, start, fields in energy(events, lambda key: key.split('/')[0])]


def door_held_open(events):
    for key, contacts in series(events, 'contacts').items():
        for event in contacts:
            if all(other.value['open'] for other in between(contacts, event.time, event.time + 2 * MINUTE)):
                yield key, floor(event.time, 10 * SECOND), {'opened_ms': event.time}


def door_without_badge(events):
    badges = series(events, 'badges')
    for key, contacts in series(events, 'contacts').items():
        for event in contacts:
            if event.value['open'] and not between(badges[key], event.time - 10 * SECOND, event.time):
                yield key, floor(event.time, 10 * SECOND), {'opened_ms': event.time}


def badge_at_two_sites(events):
    for person, badges in series(events, 'badges', lambda event: event.value['person']).items():
        for second in badges:
            for first in between(badges, second.time - 5 * MINUTE, second.time):
                if first.key.split('/')[0] != second.key.split('/')[0]:
                    fields = {'first_door': first.key, 'first_ms': first.time, 'second_door': second.key}
                    yield person, floor(second.time, MINUTE), {**fields, 'second_ms': second.time}


def who_is_inside(events):
    starts = hours(events, 'badges')
    for person, badges in series(events, 'badges', lambda event: event.value['person']).items():
        for start in starts:
            for last in between(badges, start - DAY, start + HOUR - 1)[-1:]:
                if last.value['direction'] == 'in':
                    yield person, start, {'site': last.key.split('/')[0], 'since_ms': last.time, 'final': True}


def weighted_average(events):
    starts = hours(events, 'climate')
    for key, readings in series(events, 'climate').items():
        for start in starts:
            known = between(readings, start - DAY, start + HOUR - 1)
            edges = [max(event.time, start) for event in known] + [start + HOUR]
            weights = [end - begin for begin, end in itertools.pairwise(edges)]
            if known:
                yield key, start, {'average_c': statistics.fmean([e.value['temperature_c'] for e in known], weights)}


def occupancy_sessions(events):
    for key, movements in series(events, 'motion').items():
        sessions = []
        for event in movements:
            if not sessions or event.time - sessions[-1][-1] > 15 * MINUTE or local_day(event.time)[0] > sessions[-1][-1]:
                sessions.append([])
            sessions[-1].append(event.time)
        for times in sessions:
            start = floor(times[-1], MINUTE)
            fields = {'session_start_ms': times[0], 'session_end_ms': times[-1], 'movements': len(times)}
            yield key, start, {'window_end_ms': start + MINUTE, **fields}


def too_warm(events):
    return [(e.key, e.time, e.value) for e in events if e.topic == 'climate' and e.value['temperature_c'] > 23]


def setpoint_history(events):
    return [(e.key, e.time, e.value) for e in events if e.topic == 'setpoints']


def temperature_history(events):
    return [(e.key, e.time, e.value) for e in events if e.topic == 'climate']


def below_setpoint(events):
    setpoints = series(events, 'setpoints')
    for key, readings in series(events, 'climate').items():
        for event in readings:
            start = floor(event.time, MINUTE)
            for setpoint in between(setpoints[key], start - 30 * DAY, event.time)[-1:]:
                if event.value['temperature_c'] < setpoint.value['setpoint_c'] - 2:
                    yield key, start, {'measured_ms': event.time, **event.value, **setpoint.value}


def gone_silent(events):
    starts = hours(events, 'climate')
    for key, readings in series(events, 'climate').items():
        for start in starts:
            for last in between(readings, start - 3 * DAY, start + HOUR - 1)[-1:]:
                if last.time < start:
                    yield key, start, {'heard_ms': last.time}


def monthly_percentile(events):
    for (key, (start, end)), readings in series(events, 'climate', lambda e: (e.key, local_month(e.time))).items():
        values = sorted(event.value['temperature_c'] for event in readings)
        p95 = statistics.quantiles(values, n=20, method='inclusive')[-1] if len(values) > 1 else values[0]
        yield key, start, {'window_end_ms': end, 'p95_c': p95, 'readings': len(values)}


QUESTIONS = {
    question.__name__.replace('_', '-'): question
    for question in (
        daily_energy, door_held_open, door_without_badge, badge_at_two_sites, who_is_inside, weighted_average,
        occupancy_sessions, too_warm, below_setpoint, gone_silent, energy_today, monthly_percentile,
        setpoint_history, temperature_history,
    )
}  # fmt: skip


def without_doubts(found, wanted):
    """A day with a step in doubt may lack energy, and the next may have it instead. Together they never have too much."""
    truth, missing = {(key, start): fields for key, start, fields in wanted}, defaultdict(float)
    for key, start, written in sorted(found, key=lambda row: row[:2]):
        fields = dict(written)
        if (doubts := fields.pop('steps_in_doubt', None)) is not None and (key, start) in truth:
            true = truth[key, start]['used_kwh']
            lack, carried = true - (fields['used_kwh'] or 0), missing.pop(key, 0)
            if -carried - 1e-9 <= lack <= (true if doubts else 0):
                fields['used_kwh'], missing[key] = true, lack + carried
        yield key, start, fields


def differences(found, wanted):
    """The first few results that are on one side only. Numbers may differ in their last digits."""
    places = defaultdict(lambda: ([], []))
    for side, results in enumerate((without_doubts(found, wanted), wanted)):
        for key, start, fields in results:
            places[key, start][side].append(sorted(fields.items()))

    def same(a, b):
        return a == b or (isinstance(a[1], float) and a[0] == b[0] and math.isclose(a[1], b[1], abs_tol=1e-9))

    def same_rows(a, b):
        return len(a) == len(b) and all(len(x) == len(y) and all(map(same, x, y)) for x, y in zip(a, b, strict=True))

    return [(place, a, b) for place, (a, b) in sorted(places.items()) if not same_rows(sorted(a), sorted(b))][:3]
