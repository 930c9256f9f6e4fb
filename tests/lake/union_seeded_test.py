"""Two topics get the same random events. The log keeps all of `kept`, and loses the start of `years`, which a lake keeps.
After each random step, every reader must answer both alike, for the administrator and for two viewers.

comparable() has the differences that the lake's format forces; docs/use/history.md, "Limits", lists them.
EDGELOG_SEED chooses the first seed."""

import decimal
import itertools
import json
import os
import random
import time

import pytest
from procs import write_text

from tests.lake.union import Follower, Lake, World
from tests.support import harness
from tests.support.estate import basic
from tests.support.harness import until

pytestmark = pytest.mark.full
TOPICS, DAY_MS = ('kept', 'years'), 86_400_000
KEYS = ['north/hall', 'north/hall/2', 'north-east/hall', 'south/hall', 'south/café', 'north/' + 'long' * 40, 'alone']
READINGS = ['21.5', '21.50', '20', '3.25e1', '"unavailable"', 'null', 'true', '0.25000000000000000001']
EXTRAS = [
    '"card":9007199254740993',
    '"card":12345678901234567890123',
    '"card":"007"',
    '"card":1234567890123456',
    '"phase":{"a":1.5,"b":{"c":2}}',
    '"list":[1,{"x":2}]',
    '"C":7',
    '"a.b":3',
    r'"note":"\u00e9\n\""',
    '"":1',
]
SUMS = 'SELECT site, device, count(*) AS events, sum(n) AS n FROM {} GROUP BY 1, 2 ORDER BY 1, 2'
LIST = "SELECT n, card, date(event_time) AS day FROM {} WHERE site = 'north' AND live IS NULL ORDER BY 1, 3"


def comparable(message):
    """A row forgets the order of fields, null fields, the spelling of numbers, and the header edgelog.origin."""
    value = message.get('value')
    if value and value.startswith('{'):
        fields = json.loads(value, parse_float=decimal.Decimal)
        value = {name: field for name, field in fields.items() if field is not None and name != 'stream'}
    # An agent takes the two events at different moments and for different streams, and each import has its own id.
    own = 'edgelog.origin', 'edgelog.imp', 'edgelog.refill'
    headers = {name: text for name, text in message['headers'].items() if not name.startswith(own)}
    is_live = isinstance(value, dict) and 'live' in value
    return message['key'], value, None if is_live else (message['event_ms'], headers)


class Story:
    def __init__(self, test, world, seed):
        self.test, self.world, self.random, self.numbers = test, world, random.Random(seed), itertools.count()
        self.now_ms, self.site, self.starts, self.imports = int(time.time() * 1000), 'north', {}, 0
        for topic in TOPICS:
            world.edgelog('topic', 'create', topic, '--partitions', '3', '--retention', 'unlimited')
        world.prepare()
        world.start_gateway(['box'])
        world.start_agent('box', self.site)
        self.lake = Lake(world, 'years', ['years']).start()
        self.send_live()
        self.lake.await_offer('years')
        self.follower = Follower(world, 'years', limit=23)

    def record(self):
        pick, n = self.random, next(self.numbers)
        fields = [f'"n":{n}', f'"c":{pick.choice(READINGS)}', pick.choice(EXTRAS)]
        arrival = self.now_ms - pick.randrange(400 * DAY_MS)
        late = [('edgelog.time', str(arrival - pick.randrange(90 * DAY_MS))), ('edgelog.clock', pick.choice(['ok', 'ahead']))]
        return {
            'key': pick.choice(KEYS),
            'timestamp': arrival,
            'headers': pick.choice([[], late, [('trace', str(n))]]),
            'value': pick.choices(['{' + ', '.join(fields) + '}', f'no JSON {n}', None], [30, 1, 1])[0],
        }

    def send_late(self):
        records = [self.record() for _ in range(self.random.randrange(10, 50))]
        for topic in TOPICS:
            self.world.produce(topic, records)

    def send_live(self):
        numbers = [next(self.numbers) for _ in range(5)]
        self.world.send(
            'box', *({'stream': topic, 'device': 'hall', 'n': n, 'c': n, 'live': f'<{n}>'} for n in numbers for topic in TOPICS)
        )
        self.await_sight(self.site, f'<{numbers[-1]}>')

    def await_sight(self, viewer, text):
        def sees(topic):
            answers = self.world.request(f'/api/v1/topics/{topic}/messages', basic(viewer), limit=1)[0] == 200
            return answers and self.world.messages(topic, viewer, text=text)

        until(lambda: all(map(sees, TOPICS)), f'{viewer} sees {text}')

    def import_history(self):
        self.imports += 1
        site, mark = self.random.choice(['north', 'south']), f'file-{self.imports}'
        rows = ''.join(
            f'{2010 + self.imports}-{month:02}-13T08:00:00Z,hall,{next(self.numbers)},{month}.5,{mark}\n' for month in range(1, 7)
        )
        file = write_text(self.world.folder / f'{mark}.csv', 'time,device,n,c,mark\n' + rows)
        for topic in TOPICS:
            self.world.import_file(file, site, topic)
        self.await_sight(site, mark)

    def move_agent(self):
        self.site = 'south' if self.site == 'north' else 'north'
        self.world.agents['box'].stop()
        self.world.edgelog('agent', 'move', 'box', '--site', self.site)
        self.world.start_agent('box', self.site)
        self.send_live()

    def expire(self):
        stored = self.lake.positions('years')
        self.starts = {index: self.random.randint(self.starts.get(index, 0), end) for index, end in stored.items()}
        self.world.trim('years', self.starts)

    def expire_all(self):
        self.lake.catch_up('years')
        self.starts = self.lake.positions('years')
        self.world.trim('years', self.starts)

    def erase(self):
        """A log cannot erase, so `kept` never gets these events, and they count until the log of `years` has lost them."""
        self.world.produce('years', [self.record() | {'value': '{"person":"p-17","c":1000}'} for _ in range(5)])
        self.send_late()
        self.world.edgelog('lake', 'erase', 'years', '--where', 'person=p-17', '--yes', '--worker-config', self.lake.file)
        self.expire_all()

    def await_console(self):
        def answers():
            status, text = self.world.request('/api/v1/topics/years/series', basic('admin'), key='alone')
            return status == 200 and '"missing"' not in text

        until(answers, 'the console reaches the log and the lake')
        self.await_sight(self.site, '<')

    def kill_lake(self):
        self.send_late()
        self.lake.process.kill()
        self.send_late()
        self.lake.process.start()
        self.await_console()

    def restore(self):
        """The table keeps what the log loses, so `kept` gets that again. The agent refills its own events into both."""
        world, lost = self.world, [self.record() for _ in range(40)]
        backup = world.back_up()
        world.produce('years', lost[:15])
        self.lake.catch_up('years')
        self.follower.catch_up()
        self.send_live()
        world.produce('years', lost[15:])
        self.lake.catch_up('years')
        self.lake.process.stop()
        world.restore(backup)
        world.produce('kept', lost)
        self.lake.process.start()
        self.lake.await_offer('years', 'lost_until_ms')
        self.await_console()
        self.send_live()  # These follow the refill.
        self.test.assertIn('edgelog.refill', world.edgelog('consume', 'years', '--json'))
        self.compare()

    def compare_follower(self):
        """It got most events from the log, and a search now finds many of them in the lake."""
        followed, found = (
            [one['id'] for one in messages] for messages in (self.follower.catch_up(), self.world.messages('years', limit=200))
        )
        self.test.assertCountEqual(followed, found)

    def compare_searches(self, user, query):
        kept, years = ([comparable(one) for one in self.world.messages(topic, user, limit=37, **query)] for topic in TOPICS)
        self.test.assertCountEqual(years, kept, (user, query))

    def compare_charts(self, user, period):
        for query in (
            {'keys': '\n'.join(KEYS), 'field': 'c'},
            {'key': self.random.choice(KEYS), 'field': self.random.choice(['n', 'phase.b.c', 'a.b', 'C'])},
        ):
            kept, years = (self.world.chart(topic, user, **query, **period) for topic in TOPICS)
            self.test.assertEqual(years, kept, (user, query, period))

    def compare_questions(self, *questions):
        for sql in questions:
            kept, years = (self.world.run('query', sql.format(topic), '--json') for topic in TOPICS)
            self.test.assertTrue(kept.stdout, kept.stderr)
            self.test.assertEqual((years.returncode, years.stdout), (kept.returncode, kept.stdout), years.stderr)

    def compare(self):
        start = self.now_ms - self.random.randrange(101, 500) * DAY_MS
        period = {'from_ms': start, 'to_ms': start + 100 * DAY_MS, 'by': self.random.choice(['event_time', 'timestamp'])}
        for user in ('admin', 'north', 'south'):
            self.compare_searches(user, self.random.choice([{}, {'from_ms': 0}]))
            self.compare_charts(user, {})
        for query in (period, {'key': self.random.choice([*KEYS, 'nor'])}, {'text': '1234567890123456'}):
            self.compare_searches('admin', query)
        self.compare_charts('admin', period)
        self.compare_follower()
        self.compare_questions(SUMS, LIST)

    def run(self):
        steps = [
            self.send_late,
            self.send_live,
            self.import_history,
            self.import_history,
            self.move_agent,
            self.erase,
            self.kill_lake,
            self.restore,
        ]
        self.random.shuffle(steps)
        for step in steps:
            with self.test.subTest(step=step.__name__):
                self.send_late()
                step()
                self.expire()
                self.send_late()  # The readers meet its commit.
                self.compare()


class Seeded(harness.TestCase):
    maxDiff = None

    def test_the_readers_answer_as_from_a_log_that_keeps_everything(self):
        first = int(os.environ.get('EDGELOG_SEED', '1'))
        for seed in range(first, first + self.args.seeds):
            with self.subTest(seed=seed), World().opened(self.bin) as world:
                Story(self, world, seed).run()
