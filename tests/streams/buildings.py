"""Simulated buildings, and what the example queries must make of them, computed without SQL."""

import random
from collections import defaultdict, namedtuple
from fractions import Fraction

Event = namedtuple('Event', 'topic site key time value')
MINUTE, HOUR, DAY = 60_000, 3_600_000, 86_400_000


def rooms_of(sites, count):
    """{device: (name, floor)}"""
    return {f'site-{site}/room-{n}': (f'Büro {site}.{n}', n % 3) for site in range(sites) for n in range(count)}


def rooms_csv(rooms):
    return 'device,name,floor\n' + ''.join(f'{device},{name},{floor}\n' for device, (name, floor) in rooms.items())


def simulate(sites, rooms, begin, end, step):
    """Events in the order of time. Temperatures are multiples of 1/4, so their sums are exact."""
    chance, events = random.Random(1), []
    for time in range(begin, end, step):
        for site in range(sites):
            sending = [n for n in range(rooms) if (time // (40 * MINUTE) + site + n) % 7]
            events += [
                Event(
                    'climate',
                    site,
                    f'site-{site}/room-{n}',
                    time + chance.randrange(step),
                    {'temperature_c': chance.randrange(76, 108) / 4, 'setpoint_c': 21},
                )
                for n in sending
            ]
            door = chance.choice(
                [
                    {'event': 'opened'},
                    {'event': 'badge', 'result': 'denied', 'person': f'x{chance.randrange(3)}'},
                    {'event': 'badge', 'result': 'granted', 'direction': chance.choice(['in', 'out'])},
                ]
            )
            events.append(Event('doors', site, f'site-{site}/door', time + chance.randrange(step), door))
    return sorted(events, key=lambda event: event.time)


def windows(events, topic, size, every=None):
    groups, every = defaultdict(list), every or size
    for event in events:
        if event.topic == topic:
            for start in range(event.time - event.time % every, event.time - size, -every):
                groups[event.key, start].append(event.value)
    return dict(sorted(groups.items()))


def mean(numbers):
    return sum(map(Fraction, numbers)) / len(numbers)


def occupancy(events):
    results, inside = {}, defaultdict(int)
    for (door, start), values in windows(events, 'doors', HOUR).items():
        site = door.split('/')[0]
        came, went = (sum(value.get('direction') == way for value in values) for way in ('in', 'out'))
        inside[site] += came - went
        if came or went:
            results[site, start] = {'came': came, 'went': went, 'inside': inside[site], 'from_earlier_hours': 0}
    return results


def expected(events, rooms):
    """{query: {(key, window): fields}}. Averages are exact fractions."""
    climate, overheating, denied = {}, {}, {}
    for (device, start), values in windows(events, 'climate', 5 * MINUTE).items():
        name, floor = rooms[device]
        climate[name, start] = {'average_c': mean([value['temperature_c'] for value in values]), 'readings': len(values)}
        if (over := mean([value['temperature_c'] - value['setpoint_c'] for value in values])) >= Fraction('2.95'):
            overheating[name, start] = {'floor': floor, 'over_c': over}
    for place, values in windows(events, 'doors', 5 * MINUTE, MINUTE).items():
        if len(people := [value['person'] for value in values if value.get('result') == 'denied']) >= 3:
            denied[place] = {'denied': len(people), 'badges': len(set(people))}
    heard = windows(events, 'climate', 15 * MINUTE)
    starts = [start for _, start in heard]
    silent = {
        (device, start): {'room': name}
        for start in range(min(starts), max(starts) + 1, 15 * MINUTE)
        for device, (name, _) in rooms.items()
        if (device, start) not in heard
    }
    return {
        'climate-5min': climate,
        'overheating': overheating,
        'denied-badges': denied,
        'silent-sensors': silent,
        'occupancy': occupancy(events),
    }


def differences(found, wanted):
    """The first few. Versions of SQLite round an exact half differently, so both neighbours pass."""
    half = {'average_c': Fraction('0.005'), 'over_c': Fraction('0.05')}

    def same(a, b):
        return (
            a is not None
            and b is not None
            and a.keys() == b.keys()
            and all(a[name] == b[name] or (name in half and abs(Fraction(str(a[name])) - b[name]) <= half[name]) for name in a)
        )

    return [
        (place, found.get(place), wanted.get(place))
        for place in sorted(found.keys() | wanted.keys())
        if not same(found.get(place), wanted.get(place))
    ][:3]
