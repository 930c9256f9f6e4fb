"""Every shipped query, over buildings that know the truth: each final result is that truth, or is said to be in doubt.

Meters stumble, one link is cut for hours, a school has holidays, and one site is away for a fortnight while the log
keeps seven days. ./run test tests/streams/fleet_test.py --seed N
"""

import random
import tomllib
from collections import Counter, defaultdict

import pytest

from tests.streams import answers, buildings, live
from tests.streams.recordings import DAY, HOUR, MINUTE, SECOND, Event
from tests.streams.stage import ROOT, eventually, now

pytestmark = pytest.mark.full

FILES = [*(ROOT / 'examples/queries').rglob('*.toml'), *(ROOT / 'deploy/monitoring/buildings/queries').glob('*.toml')]
END = (now() - HOUR) // DAY * DAY
BEGIN = END - 18 * DAY
PARTITIONS = {'office': 0, 'cut': 0, 'away': 0, 'school': 1}
OFFLINE_SINCE = {'cut': END - 30 * HOUR - 20 * MINUTE, 'away': END - 14 * DAY - 20 * MINUTE}
JUMP_KWH = 3000  # How much more a new meter shows than the one that it replaces.
ROOMS = {f'{site}/freezer': (f'Kitchen of {site}', 1) for site in PARTITIONS}


def site_of(key):
    return key.split('/')[0]


def has_holidays(site, time):
    return site == 'school' and END - 12 * DAY < time < END - DAY


def meter(chance, site):
    """Each reading has the true use and the jumps since the last number, which no query reads."""
    shown, used, jumps, time = 8000, 0, 0, BEGIN
    for turn in range(1000):
        mishap = chance.choice(['zero', 'high', 'null', 'reset', 'replaced', 'silence']) if turn % 23 == 22 else None
        hours = 72 if mishap == 'silence' else 1
        time, step = time + hours * HOUR, hours * chance.randint(1, 2)
        shown, used = {'reset': 0, 'replaced': shown + JUMP_KWH}.get(mishap, shown) + step, used + step
        jumps += mishap == 'replaced'
        kwh = {'zero': 0, 'high': 999_999, 'null': None}.get(mishap, shown)
        yield Event('meters', f'{site}/meter', time, {'kwh': kwh, 'used': used, 'jumps': jumps})
        yield Event('energy', f'{site}/meter', time, {'energy_wh': kwh and kwh * 1000, 'used': used})
        used, jumps = (used, jumps) if kwh is None or has_holidays(site, time) else (0, 0)


def visit(chance, site, time):
    door, room, closed = f'{site}/door', f'{site}/freezer', time + chance.choice([9, 200]) * SECOND
    badge = {'person': f'p{chance.randrange(3)}', 'direction': chance.choice(['in', 'out'])}
    yield Event('climate', room, time, {'temperature_c': chance.choice([-20.0, -16.0, 18.5, 25.0]), 'setpoint_c': 21})
    yield Event('setpoints', room, time, {'setpoint_c': chance.randrange(16, 23)})
    yield Event('homeassistant', f'{site}/binary_sensor.smoke', time, {'state': chance.choice(['on', 'off'])})
    yield Event('badges', door, time - chance.randrange(20) * SECOND, badge)
    yield Event('doors', door, time, {'event': 'badge', 'result': 'granted', **badge})
    for n in range(chance.randrange(4)):
        yield Event('doors', door, time + n, {'event': 'badge', 'result': 'denied', 'person': 'x'})
    for at in (time, closed):
        yield Event('motion', room, at, {})
        yield Event('contacts', door, at, {'open': at == time})
        yield Event('doors', door, at, {'event': 'moved', 'open': at == time})


def simulate(chance):
    events = []
    for site in PARTITIONS:
        own = list(meter(chance, site))
        for time in [*range(BEGIN, END, 9 * HOUR), *(at - 5 * MINUTE for at in OFFLINE_SINCE.values()), END - 14 * MINUTE]:
            own += visit(chance, site, time + chance.randrange(6 * MINUTE))
        events += [e for e in own if e.time < END and not has_holidays(site, e.time)]
    return sorted(events, key=lambda event: event.time)


def energy(events, topic, window_of, key_of=str):
    used = Counter()
    for event in events:
        if event.topic == topic and None not in event.value.values():
            used[key_of(event.key), window_of(answers.booked(event.time))] += event.value['used']
    return [(key, start, {'used_kwh': kwh}) for (key, start), kwh in used.items()]


def truth(events):
    """{query: [(key, window, some of its fields)]}"""
    plain = [e._replace(value={'temperature_c': e.value['temperature_c']}) if e.topic == 'climate' else e for e in events]
    found = {name: list(question(plain)) for name, question in answers.QUESTIONS.items() if 'energy' not in name}
    found |= {name: [(*place, row) for place, row in rows.items()] for name, rows in buildings.expected(events, ROOMS).items()}
    found['daily-energy'] = energy(events, 'meters', lambda time: answers.local_day(time)[0])
    found['energy-today'] = energy(events, 'meters', lambda time: answers.local_day(time)[0], site_of)
    found['hourly-energy'] = energy(events, 'energy', lambda time: answers.floor(time, HOUR))
    found['hourly-temperature'] = [
        (*place, {'average_c': buildings.mean([v['temperature_c'] for v in values])})
        for place, values in buildings.windows(events, 'climate', HOUR).items()
    ]
    found['hourly-entries'] = [
        (*place, {'entries': n})
        for place, values in buildings.windows(events, 'doors', HOUR).items()
        if (n := sum(v.get('direction') == 'in' for v in values))
    ]
    held = {row[:2] for row in found['door-held-open']}
    found['door-left-open'] = [(*place, {'alarm': place in held}) for place in buildings.windows(events, 'contacts', 10 * SECOND)]
    found['freezer-too-warm'] = [
        (e.key, e.time, {'alarm': {-20: False, -16: None}.get(e.value['temperature_c'], True)})
        for e in events
        if e.topic == 'climate'
    ]
    found['home-assistant-smoke'] = [
        (e.key, e.time, {'alarm': e.value['state'] == 'on'}) for e in events if e.topic == 'homeassistant'
    ]
    return found


def matches(row, wanted):
    return all(
        row[name] == value or (name in {'average_c', 'over_c', 'p95_c'} and abs(row[name] - value) < 0.051)
        for name, value in wanted.items()
        if name != 'final'
    )


class Fleet(live.TestCase):
    def send(self, events):
        for e in events:
            partition = PARTITIONS[site_of(e.key)]
            self.sent[e.topic, partition].append(e)
            self.stage.send(e.topic, e.value, e.time, key=e.key, partition=partition, headers=[('edgelog.origin', bytes(16))])
        self.stage.flush()

    def doubts(self, name):
        """[(site or None, first window, end)], from the dead letters."""
        for letter in (value for query, value in self.letters.all() if query == name):
            if letter['offset'] < 0:
                yield letter['key'], letter['from_ms'], letter['to_ms']
            else:
                self.assertIn('too late', letter['reason'])
                time = self.sent[letter['topic'], letter['partition']][letter['offset']].time
                yield None, time - HOUR, time + (DAY if name == 'who-is-inside' else 5 * MINUTE) + 1

    def jumped_kwh(self, name, key, start):
        """A rise that three readings confirm counts, in doubt, so it may fall into a window three hours later."""
        site, end = site_of(key), start + HOUR if name == 'hourly-energy' else answers.local_day(start)[1]
        near = [e for e in self.sent['meters', PARTITIONS[site]] if site_of(e.key) == site and start - 3 * HOUR <= e.time < end]
        return JUMP_KWH * sum(e.value['jumps'] for e in near)

    def wrong(self, name, wanted):
        places, doubts, in_doubt = defaultdict(lambda: ([], [])), list(self.doubts(name)), {}
        for side, rows in enumerate((self.results[name].rows(), wanted)):
            for key, start, fields in rows:
                if (
                    start < END
                    and (
                        answers.local_day(start)[1]
                        if name in {'daily-energy', 'energy-today'}
                        else fields.get('window_end_ms', 0)
                    )
                    <= END
                ):
                    places[key, start][side].append(fields)
        self.excused[name] = 0
        for (key, start), (found, true) in sorted(places.items()):
            # What a held reading has used counts in the meter's next result.
            after_doubt, in_doubt[key] = in_doubt.get(key), any(row.get('steps_in_doubt') for row in found)
            if len(found) == len(true) and all(any(matches(row, each) for row in found) for each in true):
                continue
            if in_doubt[key] or after_doubt:
                excess = sum(row['used_kwh'] or 0 for row in found) - sum(row['used_kwh'] for row in true)
                jumped = self.jumped_kwh(name, key, start) if in_doubt[key] else 0
                self.assertLess(excess, jumped + 300, f'{name} counted a stumble of {key}: {found}, {true}')
            elif any(site in {None, site_of(key)} and first <= start < end for site, first, end in doubts):
                self.excused[name] += 1
            else:
                return name, key, (start - END) / HOUR, found, true
        return None

    def test_each_final_result_is_true_or_in_doubt(self):
        events = simulate(random.Random(self.args.seed or 1))
        late = [e for e in events if e.time >= OFFLINE_SINCE.get(site_of(e.key), END)]
        on_time = [e for e in events if e.time < OFFLINE_SINCE.get(site_of(e.key), END)]
        before, after = truth(on_time), truth(events)
        self.assertEqual(sorted(after), sorted(path.stem for path in FILES))
        stage = self.stage = self.open_stage(self.open_log())
        self.sent, self.excused, outputs = defaultdict(list), {}, {}
        (stage.dir / 'rooms.csv').write_text(buildings.rooms_csv(ROOMS))
        for path in FILES:
            text = 'start = "earliest"\n' + path.read_text().replace('to = "hourly"', f'to = "{path.stem}"')
            (stage.dir / path.name).write_text(text)
            outputs[path.stem] = tomllib.loads(text)['to']
        for topic in {'edgelog.dead-letters', *(event.topic for event in events)}:
            stage.topic(topic, 2, **{'retention.ms': str(7 * DAY)})
        self.send(on_time)
        instance = stage.start().await_ready()
        self.letters = stage.results('edgelog.dead-letters')
        self.results = {name: live.Current(stage, topic) for name, topic in outputs.items()}
        for name, wanted in before.items():
            eventually(lambda n=name, w=wanted: self.wrong(n, w), None, 120)
        self.assertEqual(self.letters.all(), [])

        self.assertEqual(instance.stop(), 0)
        for (topic, partition), sent in self.sent.items():
            stage.delete_records(topic, sum(e.time < END - 7 * DAY for e in sent), partition)
        instance.start().await_ready()
        self.send(late)
        eventually(lambda: [fault for name, wanted in after.items() if (fault := self.wrong(name, wanted))], [], 120)
        for name in ('hourly-entries', 'hourly-temperature', 'hourly-energy', 'daily-energy'):
            self.assertLessEqual(self.excused[name], 1, name)
            self.assertLessEqual({site for site, _, _ in self.doubts(name)}, {'away'}, name)
        # previous() overwrites no hour.
        self.assertEqual(len(self.results['occupancy'].rows()), len(self.results['occupancy'].records))
        self.assertNotIn('warning:', instance.get('/queries')[1])
        print('results in doubt:', {name: n for name, n in self.excused.items() if n})
