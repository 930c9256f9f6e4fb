"""Events for the queries in examples/queries/questions: of two recorded buildings, or generated from a seed."""

import csv
import gzip
import io
import random
import subprocess
import tarfile
from collections import namedtuple
from datetime import UTC, datetime

Event = namedtuple('Event', 'topic key time value')
SECOND, MINUTE, HOUR, DAY = 1000, 60_000, 3_600_000, 86_400_000
DOORS = {'Door (main)': 'north/door', 'Door (garden)': 'south/door'}
READERS = {'Living Room (move)': 'north/door', 'Kitchen (stairs)': 'south/door'}


def site_of(name):
    return 'south' if name.startswith(('Kitchen', 'Room2')) else 'north'


def badge(chance, door, time, used):
    """Nobody recorded badges, so people are drawn at random. One person is in one place at a time."""
    person = f'p{chance.randrange(12)}'
    if (person, time) in used:
        return []
    used.add((person, time))
    return [Event('badges', door, time, {'person': person, 'direction': chance.choice(['in', 'out'])})]


def house(data):
    """Doors, motion and meters. Two motion sensors also stand in for badge readers, and each meter gets resets."""
    rows = {}
    for path in sorted((data / 'nordwijk').glob('smartthings.2023*.tsv.gz')):
        with gzip.open(path, 'rt', encoding='utf-8') as file:
            for row in csv.DictReader(file, delimiter='\t', quoting=csv.QUOTE_NONE):
                if row['attribute'] in {'contact', 'motion', 'energy'}:
                    time = int(datetime.fromisoformat(row['epoch']).timestamp()) * SECOND
                    rows[time, row['name'], row['attribute'], row['value']] = None
    chance, events, used, meters = random.Random(1), [], set(), {}
    for time, name, attribute, value in sorted(rows, key=lambda row: row[0]):
        key = f'{site_of(name)}/{name}'
        if attribute == 'contact' and name in DOORS:
            events.append(Event('contacts', DOORS[name], time, {'open': value == 'open'}))
        elif attribute == 'motion' and value == 'active':
            events.append(Event('motion', key, time, {}))
            events += badge(chance, READERS[name], time, used) if name in READERS else []
        elif attribute == 'energy':
            before, zero = meters.get(key, (None, 0))
            if time != before:
                meters[key] = time, float(value) if chance.randrange(150) == 0 else zero
                events.append(Event('meters', key, time, {'kwh': round(abs(float(value) - zero), 3)}))
    return events


def series_of_flat(data, kinds):
    """The room, the kind, the time and the value of each reading. A kind is the end of a file's name."""
    archive = subprocess.run(['zstd', '-dc', data / 'opensmarthome/measurements.tar.zst'], capture_output=True, check=True)
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as tar:
        for member in tar:
            room, _, kind = member.name.split('/')[-1].partition('_')
            if kind in kinds:
                for line in tar.extractfile(member).read().decode().splitlines():
                    time, value = line.split('\t')
                    yield room, kind, int(time) * SECOND, float(value)


def flat(data):
    """Room temperatures and setpoints."""
    series = {'Temperature.csv': ('climate', 'temperature_c'), 'SetpointHistory.csv': ('setpoints', 'setpoint_c')}
    return [
        Event(series[kind][0], f'{site_of(room)}/{room}', time, {series[kind][1]: value})
        for room, kind, time, value in series_of_flat(data, series)
    ]


def recorded(data, short):
    """In the order of time. The short form has the two weeks around a change of the clocks and the end of a month."""
    events = sorted(house(data) + flat(data), key=lambda event: event.time)
    return [event for event in events if not short or '03-22' <= day_of(event.time) < '04-05']


def day_of(time):
    return datetime.fromtimestamp(time / SECOND, UTC).strftime('%m-%d')


def generated(seed):
    """Two weeks around the change of the clocks in October 2024, with bursts, silences and equal times."""
    chance, events, used = random.Random(seed), [], set()

    def times(usual):
        time = 1_729_641_600_000
        while (time := time + chance.choice([1, 1, 1, 20, 400]) * chance.randrange(1, usual) * SECOND) < 1_730_851_200_000:
            yield time

    for site in ('north', 'south'):
        for time in times(60):
            events.append(Event('contacts', f'{site}/door', time, {'open': chance.random() < 0.5}))
            events += badge(chance, f'{site}/door', time - chance.randrange(20) * SECOND, used)
            if chance.randrange(3) == 0:
                events += badge(chance, 'west/door', time + chance.randrange(400) * SECOND, used)
        for room in (f'{site}/a', f'{site}/b'):
            events += [Event('motion', room, time, {}) for time in times(100)]
            events += [Event('climate', room, time, {'temperature_c': chance.randrange(60, 100) / 4}) for time in times(200)]
            events += [Event('setpoints', room, time, {'setpoint_c': chance.randrange(16, 23)}) for time in times(900)]
            kwh = 0
            for time in times(300):
                kwh = chance.randrange(9) / 8 + (kwh if chance.randrange(20) else 0)
                events.append(Event('meters', room, time, {'kwh': kwh}))
    return sorted(events, key=lambda event: event.time)
