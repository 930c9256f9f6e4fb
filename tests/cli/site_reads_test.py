"""Reading one site gives the answer of a full scan, whoever has written the events and whatever became of the index.

librdkafka's scan of the whole topic is the reference. EDGELOG_SEED chooses another log."""

import contextlib
import hashlib
import json
import os
import random
import subprocess
import sys

import pytest
from confluent_kafka import Producer
from procs import metrics

from tests.compat.batches import batch
from tests.compat.raw import Connection
from tests.e2e.logs import ApacheKafka, CloudBroker, ThreeBrokers
from tests.support import harness
from tests.support.installation import SECONDS, Installation, free_base_port
from tests.support.world import now_ms, until

SEED = int(os.environ.get('EDGELOG_SEED', '1'))
SITES = ['ams', 'AMS', 'ams-1', 'ams/b', 'nl/ams', 'nl/rot', 'nl/AMS', "d'or", 'köln', *(f's{number}' for number in range(20))]
HOUR = 3_600_000
FETCHED = 'edgelog_broker_fetched_bytes_total'


def tag_of(path):
    """As docs/internals/formats.md defines it."""
    state = 0xCBF29CE484222325
    for byte in path.encode():
        state = (state ^ byte) * 0x100000001B3 % 2**64
    tag = state * 0x9E3779B97F4A7C15 % 2**64 >> 44
    return tag if tag % 16 else tag + 1


def rack_for(site):
    return f'edgelog-sites-3 {2**62} {-(2**63)} {2**63 - 1} {tag_of(site)} {tag_of(site) ^ 16}'


class Fleet(Installation):
    def __init__(self, kind=CloudBroker):
        super().__init__(harness.options.bin, base=free_base_port())
        self.log = kind(self.bin, self.folder / 'log', self.port, self.base + 200)
        self.brokers = self.kafka['bootstrap.servers'] = self.environment['EDGELOG_BROKERS'] = self.log.brokers
        if kind is CloudBroker:
            self.log.process.command += [f'--remote-url={self.folder}/bucket', '--remote-upload-interval=1s']
        self.random, self.count, self.sequences = random.Random(SEED), 0, {}
        self.agents = {f'box-{site}': site for site in SITES}

    def set_up(self):
        self.start_console()

    def create(self, topic):
        size = 1 << 20 if isinstance(self.log, ApacheKafka) else 150_000
        self.run('topic', 'create', topic, '--partitions', 1, f'segment.bytes={size}', 'remote.storage.enable=false')

    def leader(self, topic, partition=0):
        def port():
            known = client.list_topics(topic, SECONDS)
            found = known.topics[topic].partitions.get(partition)
            return found and found.leader in known.brokers and known.brokers[found.leader].port

        client = Producer(self.kafka)
        return Connection(until(port, 'the partition has a leader'))

    def append(self, topic, batches):
        """Each batch is a key, a time and events."""
        with self.leader(topic) as client:
            for key, at, events in batches:
                values = [json.dumps(event).encode() for event in events]
                made = batch(values, -1, -1, -1, [at] * len(values), [key.encode()] * len(values))
                assert client.produce(topic, made)['error'] == 0

    def same(self, sql, *flags):
        """What stands in braces is asked as it is, and again as `(...) IS TRUE`, which hides it from the reader."""
        narrow, full = (
            self.run('query', sql.replace('{', '(').replace('}', end), *flags, '--json').stdout for end in (')', ') IS TRUE')
        )
        assert narrow == full, (sql, flags)
        return [json.loads(line) for line in narrow.splitlines()]

    def fetched_by(self, *words):
        before = metrics(self.log.admin)[FETCHED]
        self.run(*words)
        return metrics(self.log.admin)[FETCHED] - before

    def event(self, site):
        self.count += 1
        keys = [f'{site}/room-{self.count % 3}', f'{site}/a/b/c/d', site, f'/{site}', None]
        key = self.random.choices(keys, [20, 2, 1, 1, 1])[0]
        return key and key.encode(), json.dumps({'n': self.count, 'noise': self.random.randbytes(90).hex()}).encode()

    def send(self, client, topic, partition, producer, sites, **more):
        keys, values = zip(*map(self.event, sites), strict=True)
        sequence = self.sequences.get((topic, partition, producer), 0)
        self.sequences[topic, partition, producer] = sequence + len(keys)
        made = batch(
            values,
            producer,
            *((0, sequence) if producer >= 0 else (-1, -1)),
            [now_ms()] * len(keys),
            keys,
            compress=self.random.choice([None, 'gzip']),
            **more,
        )
        until(lambda: client.produce(topic, made, partition)['error'] == 0, 'the leader takes the batch')

    def write(self, topic, partitions, batches):
        pick = self.random.choice
        application = Producer({**self.kafka, 'transactional.id': 'application', 'retry.backoff.ms': 10})
        application.init_transactions(SECONDS)
        application.list_topics(topic, SECONDS)
        with contextlib.ExitStack() as opened:
            clients = [opened.enter_context(self.leader(topic, partition)) for partition in range(partitions)]
            for number in range(batches):
                if number % 50 == 0:
                    application.begin_transaction()
                    for key, value in map(self.event, ['ams', *self.random.choices(SITES, k=3)]):
                        application.produce(topic, value, key, self.random.randrange(partitions))
                    application.flush(SECONDS)
                if number % 50 == 9:
                    (application.abort_transaction if number % 100 == 9 else application.commit_transaction)(SECONDS)
                agent, size = pick(list(self.agents)), self.random.randint(1, 5)
                turn = pick(['moved', 'replaced', 'claims', 'other producer', 'import', *['usual'] * 15])
                name = int.from_bytes(hashlib.sha256(agent.encode()).digest()[:4], 'big') >> 2
                producer, sites, more = 1 << 62 | name << 32 | 1, [self.agents[agent]] * size, {}
                if turn == 'moved':  # One batch has events from before and after the move.
                    self.agents[agent] = pick(SITES)
                    sites.append(self.agents[agent])
                elif turn == 'replaced':
                    self.agents[f'box-{self.count}'] = self.agents.pop(agent)
                elif turn == 'claims':
                    sites.append('ams')
                elif turn == 'other producer':
                    producer, sites = -1, self.random.choices(SITES, k=size * 3)
                elif turn == 'import':
                    producer = 1 << 61 | self.count
                    more = {'headers': [(b'edgelog.time', b'1120000000000'), (b'edgelog.clock', b'ok')]}
                self.send(clients[name % partitions], topic, name % partitions, producer, sites, **more)

    def steps(self, path, **query):
        found = [self.api(path, **query)]
        while found[-1]['next']:
            found.append(self.api(path, **query, cursor=found[-1]['next']))
        return found

    def compare(self, topic):
        scanned = [(key or '', json.loads(value)['n']) for key, value, _ in self.read(topic)]
        for site in ('ams', 'nl/ams', self.random.choice(SITES[1:])):
            own = sorted(n for key, n in scanned if key.startswith(f'{site}/'))
            assert own or site != 'ams'
            assert sorted(row['value']['n'] for row in self.rows('consume', topic, '--key', f'{site}/')) == own
            steps = self.steps(f'topics/{topic}/messages', key=f'{site}/', limit=37)
            assert sorted(json.loads(event['value'])['n'] for step in steps for event in step['messages']) == own
            quoted = site.replace("'", "''")
            rows = self.rows('query', f"SELECT n FROM {topic} WHERE site = '{quoted}'")
            assert [row['n'] for row in rows] == [n for key, n in scanned if key.partition('/')[:2] == (site, '/')]
            keys = [f'{site}/room-0', f'{site}/room-1', 's3/room-2']
            steps = self.steps(f'topics/{topic}/series', keys='\n'.join(keys), field='n')
            for i, wanted in enumerate(keys):
                total = sum(point['count'] * point['mean'] for step in steps for point in step['series'][i]['points'])
                assert round(total) == sum(n for key, n in scanned if key == wanted)

    def received(self, topic, rack):
        """The records of partition 0 that the broker sends."""
        count, offset = 0, 0
        with self.leader(topic) as client:
            while batches := client.fetch(topic, offset, rack=rack)['records']:
                count, offset = count + sum(one[2] for one in batches), batches[-1][1] + 1
        return count

    def await_index(self, topic):
        until(lambda: 2 * self.received(topic, rack_for('s5')) < self.received(topic, 'rack-1'), 'the broker skips other sites')

    def indexes(self):
        return sorted(self.folder.rglob('*.sites'))

    def empty_page_cache(self):
        for path in self.log.data.glob('partitions/*/*'):
            with path.open() as file:
                os.fsync(file)
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def await_console(self, topic):
        until(lambda: self.fresh('overview') and self.page(f'api/v1/topics/{topic}/messages')[0] == 200, 'the console reads')


@pytest.fixture
def fleet():
    print(f'EDGELOG_SEED={SEED}')
    with Fleet() as made:
        yield made


def test_every_writer_and_added_partitions(fleet):
    fleet.create('events')
    fleet.write('events', 1, 400)
    fleet.compare('events')
    fleet.await_index('events')
    fleet.run('topic', 'set', 'events', '--partitions', 3, '--yes')
    fleet.write('events', 3, 300)
    warm = fleet.rows('consume', 'events', '--key', 'ams/')
    fleet.empty_page_cache()
    assert sorted(map(str, fleet.rows('consume', 'events', '--key', 'ams/'))) == sorted(map(str, warm))
    fleet.compare('events')


def test_a_damaged_index_is_rebuilt(fleet):
    fleet.create('events')
    fleet.write('events', 1, 1000)
    closed = len(list(until(fleet.indexes, 'the broker indexes unasked')[0].parent.glob('*.log'))) - 1
    until(lambda: len([path for path in fleet.indexes() if path.stat().st_size]) == closed, 'each closed segment has an index')
    whole = {path: path.read_bytes() for path in fleet.indexes()}
    paths = fleet.random.sample(list(whole), 4)

    def is_whole():
        return all(path.exists() and path.read_bytes() == content for path, content in whole.items())

    for restarts in (False, True):
        if restarts:
            fleet.log.stop()
            fleet.empty_page_cache()
        paths[0].write_bytes(whole[paths[1]])  # the index of another segment
        paths[1].write_bytes(whole[paths[1]][:5])
        paths[2].write_bytes(bytes(byte ^ 1 for byte in whole[paths[2]][:-305]) + whole[paths[2]][-305:])  # only its lists
        paths[3].unlink()
        if restarts:
            fleet.log.start()
            fleet.await_console('events')
        fleet.compare('events')
        until(is_whole, 'the indexes are rebuilt')
        fleet.await_index('events')


@pytest.mark.full
def test_history_in_the_bucket(fleet):
    fleet.create('events')
    fleet.write('events', 1, 500)
    oldest = until(fleet.indexes, 'an index')[0]
    fleet.run('topic', 'set', 'events', 'remote.storage.enable=true', 'local.retention.ms=1000', '--yes')
    until(lambda: not oldest.exists() and not oldest.with_suffix('.log').exists(), 'the index goes with its segment')
    fleet.run('topic', 'set', 'events', 'local.retention.ms=', '--yes')
    fleet.write('events', 1, 300)
    fleet.compare('events')


def test_a_question_has_the_answer_of_a_full_scan(fleet):
    same = fleet.same
    fleet.create('events')
    fleet.produce('events', [{'key': 's1/old', 'value': '{"n":0,"rare":1}', 'timestamp': now_ms() - 3 * HOUR}])
    fleet.write('events', 1, 300)
    fleet.await_index('events')
    for condition in [
        "site IN ('ams', 's2') AND n > 9",
        "'ams' = site OR key GLOB 's2/*'",
        "key LIKE 'Ams/%'",
        "key LIKE 'ams%'",
        "key LIKE 's_/%'",
        "key = 'ams'",
        "substr(key, 1, 3) = 'ams'",
        "site = 'ams' OR n < 50",
        "site <> 'ams'",
        "key LIKE 'NL/ams/%'",
        "key GLOB 'nl/a*'",
        "key = 'nl/ams/room-1'",
        "site = 'nl'",
        "site = 'AMS'",
        "site = 'AMS' OR key LIKE 's2/%'",
        "site = 'ams' COLLATE NOCASE",
    ]:
        assert same(f'SELECT key, sum(n) FROM events WHERE {{{condition}}} GROUP BY key')
    assert same("SELECT count(rare) FROM events WHERE {site = 'ams'}")
    assert same("SELECT count(*), (SELECT count(*) FROM events) FROM events WHERE {site = 'ams'}")
    assert same("SELECT count(*) FROM events a JOIN events b ON b.n = a.n + 1 WHERE {a.site = 'ams'}")
    assert same("SELECT 'ams' AS site, count(*) FROM events WHERE {site = 'ams'}")
    assert same("SELECT count(*) AS k FROM events WHERE {site = 'ams'}", '--window', '1h', '--from', '1d')[0]['k'] == 0
    by_site = 'SELECT {} AS s, count(*) AS k, sum(n) AS n FROM events GROUP BY 1'  # SQLite itself sorts by the expression.
    assert same(by_site.format('site')) == same(by_site.format("site || ''"))
    assert 'that the SELECT names' in fleet.run('query', "SELECT n FROM events WHERE site = 'ams' AND n < 0").stderr
    # One site's sensor has failed all the time, and the other's never.
    fleet.produce('events', [('s1/hall', {'t_c': 'unavailable'}), ('s2/hall', {'t_c': 21.5})])
    assert same("SELECT count(t_c) AS k, max(t_c) AS top FROM events WHERE {site = 's1'}") == [{'k': 0, 'top': None}]
    assert same("SELECT count(*) AS k FROM events WHERE {site = 's2'} AND t_c = 'unavailable'") == [{'k': 0}]


def test_a_neighbour_changes_no_answer_of_a_building(fleet):
    def answers():
        return [
            fleet.rows('query', f"SELECT {columns} FROM events WHERE site = 'ams'")
            for columns in ('*', 'id / 2', 'site, device', 'T2', 'count(t), max(t)', 'typeof("on")')
        ]

    fleet.create('events')
    fleet.append('events', [('ams/hall', now_ms(), [{'id': 7, 't2': 1, 't': t, 'on': True} for t in (20, 'unavailable')])])
    alone = answers()
    odd = [{'id': 10**16}, {'device': 'pump'}, {'T2': 2}, {'t': 'E01'}, {'on': 'auto'}, {'site': 'ams'}, {'rare': 1}]
    fleet.append('events', [('rot/hall', now_ms(), odd), ('unplaced', now_ms(), odd[:5]), ('rot/hall', now_ms(), [{}] * 2_000)])
    assert answers() == alone
    for site in ('ams', 'silent'):
        assert fleet.same(f"SELECT count(rare) AS k FROM events WHERE {{site = '{site}'}}") == [{'k': 0}]
    assert 'no such column' in fleet.run('query', "SELECT count(raer) FROM events WHERE site = 'ams'", code=2).stderr


def test_a_field_called_site_counts_only_where_the_key_has_none(fleet):
    fleet.create('events')
    fleet.append(
        'events',
        [
            ('ams/hall', now_ms(), [{'n': 1}]),
            ('rot/hall', now_ms(), [{'n': 2, 'Site': 'ams'}]),
            ('total', now_ms(), [{'n': 4, 'site': 'ams'}]),
            ('rot/hall', now_ms(), [{'n': 0}] * 4_000),
        ],
    )
    fleet.await_index('events')
    by_site = 'SELECT site, sum(n) AS n FROM events GROUP BY site'
    assert fleet.rows('query', by_site) == [{'site': 'ams', 'n': 5}, {'site': 'rot', 'n': 2}]
    assert 'site_text is the field' in fleet.run('query', by_site).stderr
    assert fleet.same("SELECT sum(n) AS n FROM events WHERE {site = 'ams'}") == [{'n': 5}]
    assert fleet.rows('query', "SELECT site FROM events WHERE site_text = 'ams'") == [{'site': 'rot'}]


def test_a_word_is_found_through_a_subquery(fleet):
    fleet.create('events')
    fleet.append('events', [(f'ams/{n}', now_ms(), [{'state': v, 'other': v}]) for n, v in enumerate([21, 'unavailable'])])
    for inner in ('* FROM events', 'key, latest(state) AS state, latest(other) AS other FROM events GROUP BY key'):
        rows = fleet.rows('query', f"SELECT key, other FROM (SELECT {inner}) WHERE state = 'unavailable'")
        assert rows == [{'key': 'ams/1', 'other': None}]


def test_a_period_in_a_where_reads_little_and_misses_nothing(fleet):
    start = 1_773_964_800_000  # 2026-03-20; the clocks change on the 29th
    fleet.run('topic', 'create', 'events', '--partitions', 1, 'segment.bytes=100000', 'retention.ms=-1')
    fleet.append('events', [(f'ams/{n % 2}', start + n * HOUR, [{'n': n, 'pad': 'x' * 9_000}]) for n in range(24 * 20)])
    late = [('edgelog.time', str(start + 30 * HOUR)), ('edgelog.clock', 'ok')]
    fleet.produce('events', [{'key': 'ams/0', 'value': '{"n":1000}', 'headers': late}])
    whole, ask = fleet.fetched_by('query', 'SELECT count(*) FROM events'), 'SELECT count(*) AS k, sum(n) FROM events WHERE '
    little = [
        "date(event_time) = '2026-03-21'",
        "date(event_time) = '2026-03-29'",
        "'2026-04-08' < event_time",
        "event_time BETWEEN '2026-03-21' AND '2026-03-21 09:00Z' AND device = '0'",
        f'time_ms <= {start} + {HOUR}',
        "event_time < date('2026-03-20', '+1 day')",
        "date(event_time) > '2026-04-07'",
        "event_time < '2026-03-21' AND event_time < datetime('now')",
    ]
    for condition in little:
        until(lambda where=condition: 3 * fleet.fetched_by('query', ask + where) < whole, condition)
    for condition in [
        *little,
        "event_time < '2026-03-21' OR n = 300",
        "NOT event_time < '2026-03-21'",
        "event_time NOT BETWEEN '2026-03-21' AND '2026-03-22'",
        f'time_ms < {start}.5',
        "date(event_time, '+3 days') = '2026-03-25'",
        'event_time < arrival_time',
    ]:
        assert fleet.same(f'{ask}{{{condition}}}', '--zone', 'Europe/Amsterdam')[0]['k']
    assert 3 * fleet.fetched_by('consume', 'events', '--from', '2026-03-22', '--to', '2026-03-23') < whole
    # A field of the events yields to the column.
    fleet.produce('events', [('ams/0', {'n': 1, 'event_time': '2020-01-01', 'device': 'pump'})])
    for condition, count in (("event_time < '2021-01-01'", 0), ("device = 'pump'", 0), ("device_text = 'pump'", 1)):
        assert fleet.same(f'{ask}{{{condition}}}')[0]['k'] == count


@pytest.mark.full
def test_an_old_day_in_the_bucket_reads_little_and_misses_nothing(fleet):
    def append_hours(hours):
        fleet.append('events', [('ams/0', start + n * HOUR, [{'n': n, 'pad': 'x' * 40_000}]) for n in hours])

    start = 1_773_964_800_000  # 2026-03-20
    fleet.run('topic', 'create', 'events', '--partitions', 1, 'segment.bytes=1000000', 'retention.ms=-1')
    application = Producer({**fleet.kafka, 'transactional.id': 'application', 'retry.backoff.ms': 10})
    application.init_transactions(SECONDS)
    # The marker of each transaction stands among days that the reader passes.
    for first, end_transaction in ((0, application.abort_transaction), (300, application.commit_transaction)):
        application.begin_transaction()
        late = [('edgelog.time', str(start + 30 * HOUR)), ('edgelog.clock', 'ok')]
        append_hours(range(first, first + 30))
        application.produce('events', key='ams/0', value=json.dumps({'n': 1000 + first}), headers=late)
        application.flush(SECONDS)
        append_hours(range(first + 30, first + 150))
        end_transaction(SECONDS)
        append_hours(range(first + 150, first + 300))
    segments = sorted(path for path in fleet.folder.rglob('partitions/*/*.log') if path.stat().st_size > 900_000)
    fleet.run('topic', 'set', 'events', 'remote.storage.enable=true', 'local.retention.ms=1000', '--yes')
    until(lambda: not segments[-2].exists(), 'the days are only in the bucket')
    ask = ('query', "SELECT sum(n) AS n FROM events WHERE date(event_time) = '2026-03-21'", '--zone', 'UTC')
    assert fleet.rows(*ask) == [{'n': sum(range(24, 48)) + 1300}]
    assert 4 * fleet.fetched_by(*ask) < fleet.fetched_by('query', 'SELECT count(*) FROM events')


def test_consumption_looks_back_over_any_pause(fleet):
    fleet.run('topic', 'create', 'events', '--partitions', 1, 'retention.ms=-1')
    fleet.append('events', [('ams/g', now_ms() - days * 24 * HOUR, [{'m3': 5_000 - 10 * days}]) for days in (280, 190, 100, 10)])
    ask = 'SELECT key, sum(consumption(m3)) AS used FROM events {} GROUP BY key'
    for words in (
        [ask.format(''), '--from', '120d'],
        [ask.format(''), '--from', '120d', '--window', '1d'],
        [ask.format("WHERE event_time > date('now', '-120 days')")],
    ):
        assert sum(row['used'] for row in fleet.rows('query', *words)) == 1_800


def test_odd_values_keep_the_index_small_and_the_answers_equal(fleet):
    odd = [
        b'{"deep":' + b'[' * 20_000 + b']' * 20_000 + b'}',
        b'{"cut":1',
        b'\xff{\0',
        b'',
        b'[1]',
        b'{"%s":1}' % (b'x' * 500),
        json.dumps({'large': 'x' * 100_000}).encode(),
        json.dumps({f'm{n}': n for n in range(3_000)}).encode(),
    ]
    fleet.create('events')
    fleet.append('events', [('ams/hall', now_ms(), [{'n': 1}] * 3_000)])
    with fleet.leader('events') as client:
        fresh = [[b'{"a%d":1,"b%d":2}' % (n, n + i) for i in range(4)] for n in range(0, 8_000, 4)]
        for values in fresh + [[value] for value in odd]:
            made = batch(values, timestamps=[now_ms()] * len(values), keys=[b'rot/hall'] * len(values))
            assert client.produce('events', made)['error'] == 0
    until(lambda: fleet.received('events', rack_for('s5')) < 100, 'the broker skips other sites')
    until(lambda: len(fleet.indexes()) >= 3, 'the closed segments have indexes')
    assert all(10 * path.stat().st_size < path.with_suffix('.log').stat().st_size for path in fleet.indexes())
    assert fleet.same("SELECT count(n), count(a7000), count(large), count(m2999) FROM events WHERE {site = 'ams'}")


def test_sites_with_similar_names_are_skipped(fleet):
    small, large = ['ams', 'nl/ams', 'eu/nl/ams'], ['AMS', 'nl/rot', 'eu/nl/rot']
    fleet.run('topic', 'create', 'events', '--partitions', 1)
    fleet.append(
        'events',
        [
            (f'{site}/{device}', now_ms(), [{'n': 1}] * (1 if site in small else 20_000))
            for device in ('hall', 'knx/1/2/10')
            for site in small + large
        ],
    )
    one_batch = fleet.fetched_by('query', 'SELECT count(*) FROM events') / 6
    for site in small:
        assert len(fleet.rows('consume', 'events', '--key', f'{site}/')) == 2
        until(lambda site=site: fleet.fetched_by('consume', 'events', '--key', f'{site}/') < one_batch / 10, f'only {site}')


def compare_on(fleet):
    fleet.create('events')
    fleet.write('events', 1, 300)
    fleet.run('topic', 'set', 'events', '--partitions', 3, '--yes')
    fleet.write('events', 3, 200)
    fleet.produce('events', [('s1/odd', {'n': 0, 'rare': 1})], 0)
    fleet.compare('events')
    assert 'rare' not in fleet.rows('query', "SELECT * FROM events WHERE site = 'ams'")[0]


@pytest.mark.full
@pytest.mark.needs('apache_kafka')
def test_on_apache_kafka():
    with Fleet(ApacheKafka) as fleet:
        compare_on(fleet)


@pytest.mark.full
def test_on_three_brokers_of_which_each_fails():
    with Fleet(ThreeBrokers) as fleet:
        compare_on(fleet)
        fleet.await_index('events')
        for _ in range(3):
            fleet.log.kill()
            fleet.await_console('events')
            fleet.compare('events')
            fleet.await_index('events')
            fleet.log.start()


@pytest.mark.full
def test_large_events_that_pack_well_do_not_fill_the_memory(fleet):
    fleet.run('topic', 'create', 'spectra', '--partitions', 1)
    packed = batch(
        [json.dumps({'bins': '0,' * 10_000}).encode()] * 40, -1, -1, -1, [now_ms()] * 40, [b'ams/pump'] * 40, compress='gzip'
    )
    with Connection(fleet.port) as client:
        for _ in range(200):
            assert client.produce('spectra', packed, 0)['error'] == 0
    # A child's peak includes that of its parent, so a small process starts the command.
    measure = 'import os, subprocess, sys; print(os.wait4(subprocess.Popen(sys.argv[1:]).pid, 0)[2].ru_maxrss)'
    answer, peak_kib = subprocess.check_output(
        [
            sys.executable,
            '-c',
            measure,
            fleet.bin / 'edgelog',
            'query',
            'SELECT sum(length(bins)) AS n FROM spectra',
            '--memory',
            '32MiB',
            '--json',
            '--timeout',
            '60s',
        ],
        env=fleet.environment,
        text=True,
    ).splitlines()
    assert json.loads(answer) == {'n': 160_000_000}
    assert int(peak_kib) // 1024 < 90 + 16 * os.cpu_count()
