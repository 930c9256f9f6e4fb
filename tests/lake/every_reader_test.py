"""Every reader is asked for each key's events and energy on each local day, with its default settings. After each random
step, each answer must equal that of a model. EDGELOG_SEED chooses the first seed.

To add a way of changing the past, write a method of Story that does it and changes `events` alike, and list it in STEPS."""

import collections
import itertools
import json
import os
import random
import subprocess
import time
from dataclasses import dataclass
from datetime import datetime
from zoneinfo import ZoneInfo

import pytest
from procs import write_text

from tests.lake.running import DAY_MS, Queries, Sink, timed
from tests.lake.union import Lake, World
from tests.support import harness
from tests.support.harness import until

pytestmark = [pytest.mark.full, pytest.mark.again('apache_kafka', '--log', 'apache-kafka')]
TOPIC, ZONE, HISTORY_DAYS = 'meters', 'America/New_York', 100
KEYS = ['north/flat-2', 'north/flat-20', 'south/flat-2']
SUMS = f'SELECT key, count(*) AS events, sum(wh) AS wh FROM {TOPIC} GROUP BY key', f'from.{TOPIC}.wh = "integer"'
STEPS = ['send_late', 'import_history', 'import_history', 'restart', 'expire', 'expire_during_a_stop']
STEPS += ['undo_import', 'erase', 'erase', 'replay']
FIXED_MAPPING = f"""mapping = 1
name = "fixed"
[time]
fields = ["at"]
[[topic]]
pattern = "line"
device = "{{payload.device}}"
[[topic.event]]
stream = "{TOPIC}"
drop = ["stream", "device", "at"]
"""


@dataclass(frozen=True)
class Event:
    key: str
    at_ms: int
    wh: int
    card: str  # No two events have the same.


def now_ms():
    return int(time.time() * 1000)


def local_day(ms):
    return datetime.fromtimestamp(ms // 1000, ZoneInfo(ZONE)).date().isoformat()


def totals(parts, letters=10):
    """{(key, day): (events, wh)} of tuples in that order. Seven letters of a day are its month."""
    sums = collections.defaultdict(lambda: (0, 0))
    for key, day, events, wh in parts:
        place = key, day[:letters]
        sums[place] = sums[place][0] + events, sums[place][1] + wh
    return dict(sums)


class Readers:
    """Each method gives the arguments of totals()."""

    def __init__(self, world, queries, sink):
        self.world, self.queries, self.sink = world, queries, sink

    def consume(self):
        lines = self.world.edgelog('consume', TOPIC, '--from', f'{2 * HISTORY_DAYS}d', '--json').splitlines()
        for one in map(json.loads, lines):
            yield one['key'], local_day(int(one['headers'].get('edgelog.time', one['time_ms']))), 1, one['value']['wh']

    def ad_hoc_query(self):
        sql = f'SELECT key, date(event_time) AS day, count(*) AS events, sum(wh) AS wh FROM {TOPIC} GROUP BY 1, 2'
        return [(row['key'], row['day'], row['events'], row['wh']) for row in self.world.ask(sql)]

    def running_query(self, name):
        return [(key, local_day(at), row['events'], row['wh']) for (key, at), row in self.queries.results(name).items()]

    def database(self):
        return [(key, local_day(at), events, wh) for key, at, events, wh in self.sink.rows('key, window_start_ms, events, wh')]

    def stored_cards(self):
        return sorted(card for (card,) in self.sink.rows('card', 'events'))

    def console(self):
        for one in self.world.messages(TOPIC, limit=200):
            yield one['key'], local_day(one['event_ms']), 1, json.loads(one['value'])['wh']


class Story:
    def __init__(self, test, world, seed):
        self.test, self.world, self.random, self.numbers = test, world, random.Random(seed), itertools.count()
        self.events, self.imports = set(), []
        world.edgelog('topic', 'create', TOPIC, '--partitions', '2', '--retention', 'unlimited')
        world.edgelog('topic', 'create', 'edgelog.sites', '--compact', '--if-absent', '--partitions', '1')
        for site in ('north', 'south'):
            labels = json.dumps({'v': 1, 'labels': {'zone': ZONE}})
            world.edgelog('produce', 'edgelog.sites', '--key', f'labels/{site}', lines=labels + '\n')
        world.prepare()
        world.start_gateway(['north'])
        world.start_agent('north')
        self.lake, self.queries = Lake(world, 'years', [TOPIC]).start(), Queries(world, TOPIC)
        self.send(sorted(self.make(KEYS, 60, range(HISTORY_DAYS)), key=lambda event: event.at_ms), is_late=False)
        self.queries.add('days', *SUMS, 'window = "1d"', 'early = "1s"')
        self.queries.add('months', *SUMS, 'window = "1mo"', 'early = "1s"')
        self.queries.restart()
        self.daily = ['days']
        self.readers = Readers(world, self.queries, Sink(world, 'out-days', events=TOPIC))

    def make(self, keys, count, ages):
        pick = self.random
        times = [now_ms() - 60_000 - pick.choice(ages) * DAY_MS - pick.randrange(DAY_MS) for _ in range(count)]
        return [Event(pick.choice(keys), at, pick.randrange(1, 1000), f'card-{next(self.numbers)}') for at in times]

    def send(self, events, is_late):
        arrival = now_ms() if is_late else None
        self.world.produce(TOPIC, [timed(one.key, one.at_ms, arrival, wh=one.wh, card=one.card) for one in events])
        self.events |= set(events)

    def send_late(self):
        self.send(self.make(KEYS, 10, range(HISTORY_DAYS)) + self.make(KEYS, 2, [0]), is_late=True)

    def import_history(self):
        """It reaches from before the first live event until today."""
        site, device = self.random.choice(['north', 'south']), f'old-{next(self.numbers)}'
        events = self.make([f'{site}/{device}'], 30, range(5 * HISTORY_DAYS)) + self.make([f'{site}/{device}'], 1, [0])
        rows = (json.dumps({'time': one.at_ms, 'device': device, 'wh': one.wh, 'card': one.card}) + '\n' for one in events)
        file = write_text(self.world.folder / f'{device}.json', ''.join(rows))
        self.world.import_file(file, site, TOPIC)
        self.imports.append((file, site, events))
        self.events |= set(events)

    def undo_import(self):
        if not self.imports:
            self.import_history()
            self.compare()
        file, site, events = self.imports.pop(self.random.randrange(len(self.imports)))
        self.correct('import', file, '--site', site, '--topic', TOPIC, '--undo')
        self.events -= set(events)

    def erase(self):
        """The cards are of any age. Each is the beginning of others' cards, which stay."""
        erased = self.random.sample(sorted(self.events, key=lambda event: event.card), 8)
        file = write_text(self.world.folder / 'cards.txt', ''.join(one.card + '\n' for one in erased))
        self.correct('erase', TOPIC, '--field', 'card', '--values-file', file)
        self.events -= set(erased)

    def replay(self):
        """The site's agent refuses these messages, whose stream is no topic's name."""
        world, events = self.world, self.make(KEYS[:2], 10, range(HISTORY_DAYS))
        wanted = len(events) + len(world.run('consume', 'edgelog.dead-letters').stdout.splitlines())
        for one in events:
            world.send('north', {'stream': 'no topic', 'device': one.key[6:], 'at': one.at_ms, 'wh': one.wh, 'card': one.card})
        until(lambda: len(world.run('consume', 'edgelog.dead-letters').stdout.splitlines()) == wanted, 'the dead letters')
        self.correct('replay', '--mapping', write_text(world.folder / 'fixed.toml', FIXED_MAPPING))
        self.events |= set(events)

    def changes(self):
        """Each correction begins by writing to one of these topics."""
        listed = map(json.loads, self.world.edgelog('topic', 'list', '--show', 'all', '--json').splitlines())
        return {
            one['name']: one['events'] for one in listed if one['name'] in (TOPIC, 'edgelog.undone', 'edgelog.connect.erasures')
        }

    def correct(self, *words):
        """Kills the command once it has begun, and the workers with it. The second run ends it, and the third changes nothing."""
        world, before = self.world, self.changes()
        login = ['--brokers', world.log.brokers, '--kafka-config', world.log.config('admin')]
        workers = self.lake.process, self.queries.process, self.readers.sink.process
        held = self.random.choice(workers)
        held.kill()  # An erasure or an undo waits for it, so it cannot end before it is killed.
        with subprocess.Popen([world.bin / 'edgelog', *words, '--yes', *login], stdout=subprocess.DEVNULL) as command:
            try:
                until(lambda: self.changes() != before, f'{words[0]} begins', pause=0.02)
                time.sleep(self.random.random())
            finally:
                command.kill()
        for worker in workers:
            worker.kill()
            worker.start()
        world.edgelog(*words, '--yes')
        ends = world.ends(TOPIC)
        self.test.assertRegex(world.edgelog(*words, '--yes'), 'nothing (to erase|left to undo|to replay)')
        self.test.assertEqual(world.ends(TOPIC), ends)

    def restart(self):
        self.send_late()
        self.queries.process.kill()
        self.queries.restart()

    def expire(self):
        self.await_cards()
        self.lake.catch_up(TOPIC)
        self.lake.await_offer(TOPIC)
        self.world.trim(TOPIC)

    def expire_during_a_stop(self):
        self.queries.process.stop()
        self.send_late()
        self.expire()
        self.queries.restart()

    def start_from_the_lake(self):
        self.queries.add('later', *SUMS, 'window = "1d"', 'early = "1s"', 'start = "2000-01-01"')
        self.daily.append('later')
        self.restart()

    def expect(self, name, read, letters=10):
        wanted = totals(((one.key, local_day(one.at_ms), 1, one.wh) for one in self.events), letters)

        def differences():
            return set(totals(read(), letters).items()) ^ set(wanted.items())

        until(lambda: not differences(), lambda: f'{name}: {sorted(differences())}\n{self.queries.process.tail()}', pause=0.5)

    def await_cards(self):
        cards, stored = sorted(one.card for one in self.events), self.readers.stored_cards
        until(lambda: stored() == cards, lambda: f'the table: {set(stored()) ^ set(cards)}\n{self.readers.sink.process.tail()}')

    def compare(self):
        self.await_cards()
        readers = self.readers
        for name in self.daily:
            self.expect(name, lambda name=name: readers.running_query(name))
        self.expect('months', lambda: readers.running_query('months'), letters=7)
        for read in (readers.database, readers.consume, readers.ad_hoc_query, readers.console):
            self.expect(read.__name__, read)

    def run(self):
        self.compare()
        for step in [*self.random.sample(STEPS, len(STEPS)), 'start_from_the_lake', 'send_late']:
            print(step, flush=True)
            getattr(self, step)()
            self.compare()
        self.test.assertNotIn('"query"', self.world.run('consume', 'edgelog.dead-letters').stdout)


class Seeded(harness.TestCase):
    def test_every_reader_gives_the_answer_of_the_model(self):
        first = int(os.environ.get('EDGELOG_SEED', '1'))
        for seed in range(first, first + self.args.seeds):
            with self.subTest(seed=seed), World().opened(self.bin, self.args.log) as world:
                Story(self, world, seed).run()
