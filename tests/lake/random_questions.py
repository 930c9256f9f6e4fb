"""Random events, and random questions about them. Each question has a twin that means the same but allows no shortcut."""

import json
import random
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Any

MINUTE = 60_000
KEYS = ['ams/hall', 'ams/b/roof', 'ams-1/hall', 'AMS/hall', 'rot/hall', "d'or/köln", '/x', 'alone', None, b'ams/\xff']
ZONES = ['UTC', 'Europe/Amsterdam', 'Asia/Kolkata', 'Asia/Kathmandu', 'Australia/Lord_Howe', 'America/St_Johns', 'America/Havana']
# Most events lie near a change of those zones' clocks, or near the end of a month. St John's changed at 00:01 until 2011.
MOMENTS = ['2010-11-07T02:31', '2025-03-30T01:00', '2025-04-05T15:00', '2025-05-31T18:30', '2025-10-26T01:00', '2025-11-02T05:00']
CENTRES = [int(datetime.fromisoformat(moment + '+00:00').timestamp() * 1000) for moment in MOMENTS]
VALUES: dict[str, list[Any]] = {
    't': [21, 19.5, -0.1, 0, 20.1, 13.7, 1e-3, None],
    'r': [21, 19.5, 7, 'unavailable', '20.25', None],
    'lux': [5, 19.5, 3.4028235e38],
    'mixed': [7, 0.5, 'E01', '20', True, [1]],
    'on': [True, False],
    'id': [1, 2, 2**53 + 1],
    'month': [1, 'May'],
}
NUMBERS, ODD_FIELDS = ['t', 't', 'r', 'n', 'lux'], ['mixed', '"on"', 'id', 'T', 'rare']
PLACES = ['site', 'device', 'key', 'lower(site)', "split_part(key, '/', 1)", "site = 'ams'"]
PERIODS = [
    'date(@)',
    "strftime('%Y-%m', @)",
    "strftime('%Y-%m-%d %H', @)",
    "strftime('%H', @) < 3",
    "strftime('%w', @)",
    "strftime('%Y', @)",
    "date(@, 'start of month')",
    "datetime(@, 'start of day')",
    "date(@, '-6 days', 'weekday 1')",
    "strftime('%m', @, '+1 day')",
    "@ >= '2025-10-26 02:30'",
]
ODD_GROUPS = ["strftime('%H:%M', @)", "date(@, '+5 hours')", 'time_ms / 7200000', 't', "date(@, '+0.5 days')"]
CONDITIONS = [
    "site = 'ams'",
    "site IN ('rot', 'ams-1')",
    "key LIKE 'ams/%'",
    "device <> 'hall'",
    'site IS NULL',
    'device > 5',
    "@ >= '2025-03-30 01:17'",
    "@ BETWEEN '2025-04-05 14:00' AND '2025-10-26 01:00'",
    "(@ < '2025-05-31 18:40' OR site = 'rot')",
    "date(@) <> '2025-10-26'",
    f'time_ms <= {CENTRES[4]}',
]
TESTS = ['< 19.5', '<= 19.5', '> -0.1', '>= 20.1', '= 21', '<> 7', 'BETWEEN 0 AND 13.7', 'IN (7, 21)', 'IS NULL', 'IS NOT NULL']
Record = dict[str, Any]


def events(chance: random.Random, count: int) -> Iterator[Record]:
    for n in range(count):
        reach = chance.choice([0, 2, 90, 90, 3_000, 60_000]) * MINUTE
        at = chance.choice(CENTRES) + chance.randint(-reach, reach) // MINUTE * MINUTE - chance.choice([0, 0, 1])
        late = chance.choice([0, 0, 0, chance.randrange(5_000) * MINUTE])
        event = {name: chance.choice(each) for name, each in VALUES.items() if chance.random() < 0.8} | {'n': n}
        steady = (at - CENTRES[0]) // MINUTE
        event |= chance.choices([{'energy_wh': steady}, {'energy_wh': chance.choice([0, 5, 10**9])}, {'used_wh': 9}], [20, 2, 1])[
            0
        ]
        event |= ({'rare': 'late word' if n == count - 1 else 3} if n % 50 == 49 else {}) | (
            {'site': 'own'} if n % 41 == 0 else {}
        )
        key = chance.choice(KEYS[:5] if 'site' in event else KEYS)
        yield {
            'key': key,
            'timestamp': at + late,
            'partition': n % 2,
            'value': chance.choices([json.dumps(event), 'no JSON', None], [200, 1, 1])[0],
            'headers': ([('edgelog.time', str(at)), ('edgelog.clock', 'ok')] if late else [])
            + ([('edgelog.uncertain', 'clock')] if n % 37 == 0 else []),
        }


@dataclass
class Question:
    sql: str
    twin: str
    flags: list[str]


class Questions:
    """In their text, « and » enclose what only the twin has, and @ is the column of the time."""

    def __init__(self, chance: random.Random) -> None:
        self.chance = chance

    def usually(self, usual: list[str], odd: list[str]) -> str:
        return self.chance.choice(usual if self.chance.random() < 0.94 else odd)

    def some(self, choices: list[str], most: int) -> list[str]:
        return self.chance.sample(choices, self.chance.randint(0, most))

    def test_of_number(self) -> str:
        field = self.usually(NUMBERS, ODD_FIELDS)
        test = self.chance.choice([f'{field} {test}' for test in TESTS] + [f'19.5 > {field}', "t > 20 OR site = 'rot'"])
        return f'«coalesce»({test}«, 0»)'

    def where(self, tests_least: int = 0) -> str:
        tests = [self.test_of_number() for _ in range(max(tests_least, self.chance.choice([0, 0, 1, 2])))]
        return 'WHERE ' + ' AND '.join([*self.some(CONDITIONS, 2), *tests, '1']) + '« AND random() IS NOT NULL»'

    def aggregate(self) -> str:
        function = self.usually(['count', 'sum', 'total', 'avg', 'min', 'max'], ['median', 'latest'])
        value = self.usually([*NUMBERS, 'consumption(energy_wh)'], [*ODD_FIELDS, 't + 1', 'DISTINCT t'])
        return self.chance.choice([f'{function}({value})'] * 4 + ['count(*)', f'round(1.0 * {function}({value}) / count(*), 3)'])

    def grouping(self) -> str:
        groups = self.some(PLACES, 2) + [self.usually([*PERIODS, 't > 20'], ODD_GROUPS) for _ in range(self.chance.randrange(2))]
        names = [self.usually([f'g{i}'], ['month'] if i == 0 else [f'g{i}']) for i in range(len(groups))]
        results = [f'{group} AS {name}' for group, name in zip(groups, names, strict=True)]
        results += dict.fromkeys(self.aggregate() for _ in range(self.chance.randint(1, 3)))
        results += ['device AS bare'] if self.chance.random() < 0.1 and groups else []
        terms = [self.chance.choice([group, names[i], str(i + 1)]) for i, group in enumerate(groups)]
        rest = self.chance.choice(['', '', 'HAVING count(*) > 3', 'ORDER BY max(n) DESC LIMIT 5'])
        return f'SELECT {", ".join(results)} FROM events {self.where()}' + (
            f' GROUP BY {", ".join(terms)} {rest}' if terms else ''
        )

    def part(self) -> str:
        return f'(SELECT site, date(@) AS day, {self.aggregate()} AS v FROM events {self.where()} GROUP BY 1, 2)'

    def join(self) -> str:
        return f'SELECT site, day, a.v, b.v AS w FROM {self.part()} a JOIN {self.part()} b USING (site, day)'

    def with_table(self) -> str:
        return f'WITH days AS {self.part()} SELECT town, count(v), max(v) FROM days JOIN towns USING (site) GROUP BY 1'

    def ranking(self) -> str:
        period = self.chance.choice(PERIODS)
        ranks = f'key AS room, {period} AS p, min(t), rank() OVER (PARTITION BY {period} ORDER BY max(n)) AS place'
        return f'SELECT * FROM (SELECT {ranks} FROM events {self.where()} GROUP BY key, p) WHERE place <= 2'

    def listing(self) -> str:
        return f'SELECT key, @, n, r, mixed FROM events {self.where(1)} {self.chance.choice(["", "ORDER BY n LIMIT 9"])}'

    def next(self) -> Question:
        text = self.chance.choice([self.grouping] * 6 + [self.join, self.with_table, self.ranking, self.listing, self.listing])()
        flags = ['--zone', self.chance.choice(ZONES)] if self.chance.random() < 0.8 else []
        for flag, values in [
            ('--window', ['1h', '2h', '1d', '1w', '1mo']),
            ('--from', ['2025-04-05T15:10:00Z']),
            ('--to', ['2025-10-26T01:20:00Z']),
            ('--memory', ['4MiB']),
        ]:
            flags += [flag, self.chance.choice(values)] if self.chance.random() < 0.25 else []
        by_arrival = self.chance.random() < 0.15
        text = text.replace('@', 'arrival_time' if by_arrival else 'event_time')
        pieces = text.replace('»', '«').split('«')
        return Question(''.join(pieces[::2]), ''.join(pieces), flags + ['--arrival'] * by_arrival)
