"""Reading one site gives the answer of a full scan, whoever has written the events and whatever became of the index.

librdkafka's scan of the whole topic is the reference. EDGELOG_SEED chooses another log."""
import hashlib
import json
import os
import random
import subprocess
import sys

import pytest
from confluent_kafka import Producer

from tests.cli.world import now_ms, until
from tests.compat.batches import batch
from tests.compat.raw import Connection
from tests.support import harness
from tests.support.installation import SECONDS, Installation, free_base_port

SEED = int(os.environ.get('EDGELOG_SEED', '1'))
SITES = ['ams', 'AMS', 'ams-1', 'ams/b', "d'or", 'köln', *(f's{number}' for number in range(20))]
HOUR = 3_600_000


def rack_for(site):
    """As docs/internals/formats.md defines it."""
    state = 0xcbf29ce484222325
    for byte in site.encode().lower():
        state = (state ^ byte) * 0x100000001b3 % 2**64
    return f'edgelog-sites-1 {2**62} {state * 0x9e3779b97f4a7c15 % 2**64 >> 44}'


class Fleet(Installation):
    def __init__(self):
        super().__init__(harness.options.bin, base=free_base_port())
        self.log.process.command += [f'--remote-url={self.folder}/bucket', '--remote-upload-interval=1s']
        self.random, self.count, self.sequences = random.Random(SEED), 0, {}
        self.agents = {f'box-{site}': site for site in SITES}

    def set_up(self):
        self.start_console()

    def create(self, topic):
        self.run('topic', 'create', topic, '--partitions', 1, 'segment.bytes=150000', 'remote.storage.enable=false')

    def event(self, site):
        self.count += 1
        key = self.random.choices([f'{site}/room-{self.count % 3}', site, f'/{site}', None], [20, 1, 1, 1])[0]
        return key and key.encode(), json.dumps({'n': self.count, 'noise': self.random.randbytes(90).hex()}).encode()

    def send(self, client, topic, partition, producer, sites, **more):
        keys, values = zip(*map(self.event, sites), strict=True)
        sequence = self.sequences.get((topic, partition, producer), 0)
        self.sequences[topic, partition, producer] = sequence + len(keys)
        made = batch(values, producer, *((0, sequence) if producer >= 0 else (-1, -1)), [now_ms()] * len(keys), keys,
                     compress=self.random.choice([None, 'gzip']), **more)
        assert client.produce(topic, made, partition)['error'] == 0

    def write(self, topic, partitions, batches):
        pick = self.random.choice
        application = Producer({**self.kafka, 'transactional.id': 'application', 'retry.backoff.ms': 10})
        application.init_transactions(SECONDS)
        application.list_topics(topic, SECONDS)
        with Connection(self.port) as client:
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
                self.send(client, topic, name % partitions, producer, sites, **more)

    def steps(self, path, **query):
        found = [self.api(path, **query)]
        while found[-1]['next']:
            found.append(self.api(path, **query, cursor=found[-1]['next']))
        return found

    def compare(self, topic):
        scanned = [(key or '', json.loads(value)['n']) for key, value, _ in self.read(topic)]
        for site in ('ams', self.random.choice(SITES[1:])):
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
        with Connection(self.port) as client:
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
        paths[2].write_bytes(bytes(byte ^ 1 for byte in whole[paths[2]][:-241]) + whole[paths[2]][-241:])  # only its lists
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
    """What stands in braces is asked as it is, and again as `(...) IS TRUE`, which hides it from the reader."""
    def same(sql, *flags):
        narrow, full = (fleet.rows('query', sql.replace('{', '(').replace('}', end), *flags) for end in (')', ') IS TRUE'))
        assert narrow == full, sql
        return narrow

    fleet.create('events')
    fleet.produce('events', [{'key': 's1/old', 'value': '{"n":0,"rare":1}', 'timestamp': now_ms() - 3 * HOUR}])
    fleet.write('events', 1, 300)
    fleet.await_index('events')
    for condition in ["site IN ('ams', 's2') AND n > 9", "'ams' = site OR key GLOB 's2/*'", "key LIKE 'Ams/%'", "key LIKE 'ams%'",
                      "key LIKE 's_/%'", "key = 'ams'", "substr(key, 1, 3) = 'ams'", "site = 'ams' OR n < 50", "site <> 'ams'"]:
        assert same(f'SELECT key, sum(n) FROM events WHERE {{{condition}}} GROUP BY key')
    assert same("SELECT count(rare) FROM events WHERE {site = 'ams'}")
    assert same("SELECT count(*), (SELECT count(*) FROM events) FROM events WHERE {site = 'ams'}")
    assert same("SELECT count(*) FROM events a JOIN events b ON b.n = a.n + 1 WHERE {a.site = 'ams'}")
    assert same("SELECT 'ams' AS site, count(*) FROM events WHERE {site = 'ams'}")
    assert same("SELECT count(*) AS k FROM events WHERE {site = 'ams'}", '--window', '1h', '--from', '1d')[0]['k'] == 0
    by_site = 'SELECT {} AS s, count(*) AS k, sum(n) AS n FROM events GROUP BY 1'  # SQLite itself sorts by the expression.
    assert same(by_site.format('site')) == same(by_site.format("site || ''"))
    assert 'of the sites that' in fleet.run('query', "SELECT n FROM events WHERE site = 'ams' AND n < 0").stderr
    # One site's sensor has failed all the time, and the other's never.
    fleet.produce('events', [('s1/hall', {'t': 'unavailable'}), ('s2/hall', {'t': 21.5})])
    assert same("SELECT count(t) AS k, max(t) AS top FROM events WHERE {site = 's1'}") == [{'k': 0, 'top': None}]
    assert same("SELECT count(*) AS k FROM events WHERE {site = 's2'} AND t = 'unavailable'") == [{'k': 0}]
    # A field takes the place of the column, also if only another site's event has it.
    fleet.produce('events', [('s9/odd', r'{"n":-1,"\u0053ite":"ams"}')])
    assert same("SELECT n FROM events WHERE {site = 'ams'}") == [{'n': -1}]


@pytest.mark.full
def test_large_events_that_pack_well_do_not_fill_the_memory(fleet):
    fleet.run('topic', 'create', 'spectra', '--partitions', 1)
    packed = batch([json.dumps({'bins': '0,' * 10_000}).encode()] * 40, -1, -1, -1, [now_ms()] * 40, [b'ams/pump'] * 40,
                   compress='gzip')
    with Connection(fleet.port) as client:
        for _ in range(200):
            assert client.produce('spectra', packed, 0)['error'] == 0
    # A child's peak includes that of its parent, so a small process starts the command.
    measure = 'import os, subprocess, sys; print(os.wait4(subprocess.Popen(sys.argv[1:]).pid, 0)[2].ru_maxrss)'
    answer, peak_kib = subprocess.check_output(
        [sys.executable, '-c', measure, fleet.bin / 'edgelog', 'query', 'SELECT sum(length(bins)) AS n FROM spectra',
         '--memory', '32MiB', '--json', '--timeout', '60s'], env=fleet.environment, text=True).splitlines()
    assert json.loads(answer) == {'n': 160_000_000}
    assert int(peak_kib) // 1024 < 90 + 16 * os.cpu_count()
