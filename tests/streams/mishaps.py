"""Scenarios in which a query could give wrong or repeated results without anybody noticing."""

import contextlib
import re
import sqlite3

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import ConfigResource

from tests.compat.batches import batch
from tests.streams.buildings import DAY, HOUR
from tests.streams.stage import eventually, now, raw


def complaint(instance, pattern):
    found = []

    def probe():
        text = instance.get('/readyz')[1].replace('\\"', '"')
        found.extend(re.findall(pattern, text))
        return bool(found) or text

    eventually(probe)
    return found


def a_backlog_that_displaces_records_retracts_nothing(stage):
    stage.topic('displaced', **{'retention.ms': str(7 * DAY), 'retention.bytes': str(2**30)})
    stage.query('sites', 'SELECT key, count(*) AS n FROM displaced GROUP BY key', 'from.displaced = {}', 'window = "1h"')
    start = now() // HOUR * HOUR - DAY
    hours = [start + n * HOUR for n in range(4)]
    for at in hours[:3]:
        stage.send('displaced', {}, at)
    instance = stage.start()
    found = stage.results('sites')
    eventually(lambda: found.values('n'), [1] * 3)
    assert instance.stop() == 0
    for at in hours:
        stage.send('displaced', {}, at, key='away')
    stage.flush()
    stage.delete_records('displaced', 3)
    instance.start()
    eventually(lambda: ('away', hours[3]) in found.final())
    assert set(found.final()) == {*(('a', at) for at in hours[:3]), ('away', hours[3])}, found.all()


def expired_offsets_neither_repeat_nor_skip(stage):
    stage.topic('paused')
    source, at = 'from.paused = { n = "integer" }', now() - DAY
    stage.query('each', 'SELECT n FROM paused', source)
    stage.query('total', 'SELECT sum(n) AS n FROM paused', source, 'window = "1h"')
    stage.send('paused', {'n': 1}, at // HOUR * HOUR)
    instance = stage.start()
    each, total = stage.results('each'), stage.results('total')
    eventually(lambda: each.values('n') + total.values('n'), [1, 1])
    assert instance.stop() == 0
    stage.send('paused', {'n': 2}, at // HOUR * HOUR + 1)
    stage.flush()
    for name in ('each', 'total'):
        stage.delete_group(f'edgelog-streams.{name}')
    instance.start()
    eventually(lambda: (each.values('n'), total.values('n')), ([1], [1, 3]))
    stage.query('each', 'SELECT n FROM paused', source, complaint(instance, r'start = "\S+"')[0])
    instance.reload()
    eventually(lambda: each.values('n'), [1, 2])


def a_moved_offset_leaves_windows_whole(stage):
    stage.topic('rewound')
    lines = 'from.rewound = {}', 'window = "1h"'
    stage.query('recounted', 'SELECT key, count(*) AS n FROM rewound GROUP BY key', *lines)
    first = now() // HOUR * HOUR - DAY
    second = first + HOUR
    for at in (first, first, second, second, second):
        stage.send('rewound', {}, at)
    instance = stage.start()
    found = stage.results('recounted')
    eventually(lambda: found.values('n'), [2, 3])
    assert instance.stop() == 0
    with contextlib.closing(Consumer({**stage.client, 'group.id': 'edgelog-streams.recounted'})) as tool:
        tool.committed([TopicPartition('rewound', 0)], 60)  # waits for the coordinator
        tool.commit(offsets=[TopicPartition('rewound', 0, 4)], asynchronous=False)
    stage.query('recounted', 'SELECT key, 10 * count(*) AS n FROM rewound GROUP BY key', *lines)
    instance.start()
    eventually(found.final, {('a', first): {'n': 2}, ('a', second): {'n': 30}})
    stage.send('rewound', {}, first, key='late')
    eventually(found.final, {('a', first): {'n': 20}, ('late', first): {'n': 10}, ('a', second): {'n': 30}})


def results_last_as_long_as_their_input(stage):
    def retention(topic):
        stage.results(topic)
        (answer,) = stage.admin.describe_configs([ConfigResource('topic', topic)]).values()
        return None if answer.exception(60) else int(answer.result()['retention.ms'].value)

    wanted = {}
    for topic, of_input, of_windows in (('brief', 7 * DAY, 30 * DAY), ('long', 90 * DAY, 90 * DAY), ('lasting', -1, -1)):
        stage.topic(topic, **{'retention.ms': str(of_input)})
        stage.query(f'{topic}-sum', f'SELECT count(*) AS n FROM {topic}', f'from.{topic} = {{}}', 'window = "1h"')
        wanted[f'{topic}-sum'] = of_windows
    stage.query('long-copy', 'SELECT key FROM long', 'from.long = {}')
    wanted['long-copy'] = 90 * DAY
    stage.start()
    eventually(lambda: {topic: retention(topic) for topic in wanted}, wanted)


def windows_that_compaction_may_have_thinned_stay(stage):
    stage.topic('states', **{'cleanup.policy': 'compact', 'min.compaction.lag.ms': str(2 * DAY)})
    stage.query('changes', 'SELECT key, count(*) AS n FROM states GROUP BY key', 'from.states = {}', 'window = "1h"')
    old, recent = (now() // HOUR * HOUR - days * DAY for days in (3, 1))
    for at in (old, old, recent):
        stage.send('states', {}, at)
    stage.start()
    found = stage.results('changes')
    eventually(lambda: found.values('n'), [1, 2])
    for at in (old, recent):
        stage.send('states', {}, at, key='late')
    eventually(found.final, {('a', old): {'n': 2}, ('a', recent): {'n': 1}, ('late', recent): {'n': 1}})
    letters = stage.results('edgelog.dead-letters')
    eventually(lambda: [value['offset'] for key, value in letters.all() if key == 'changes'], [3])


def deleted_records_are_no_silence(stage):
    stage.topic('beats')
    start = now() // HOUR * HOUR - 10 * HOUR
    lines = 'SELECT count(*) AS n FROM beats', 'from.beats = {}', 'window = "1h"', 'empty = true'
    stage.query('pulse', *lines, f'wait = "{now() - start - HOUR}ms"')
    stage.send('beats', {}, start)
    instance = stage.start()
    found = stage.results('pulse')
    eventually(lambda: found.values('n'), [1])
    assert instance.stop() == 0
    for hour in (1, 2, 3, 5):
        stage.send('beats', {}, start + hour * HOUR)
    stage.flush()
    stage.delete_records('beats', 3)
    stage.query('pulse', *lines)
    instance.start()
    eventually(lambda: found.final(start + 6 * HOUR), {('', start + hour * HOUR): {'n': int(hour != 4)} for hour in (0, 3, 4, 5)})


def hanging_offsets_do_not_stop_a_query(stage):
    """Only Apache Kafka can be made to take offsets and results outside a transaction."""
    if getattr(stage.log, 'name', '') != 'apache-kafka':
        return

    def call(api, version, **fields):
        with raw.Connection(stage.log.port) as connection:
            return connection.call(api, version, **fields)

    def verify(wanted):
        setting = {'name': 'transaction.partition.verification.enable', 'operation': 0, 'value': wanted}
        call('IncrementalAlterConfigs', 0, resources=[{'type': 4, 'name': '', 'configs': [setting]}])

    def leave_hanging(query, result):
        name = f'edgelog-streams.{query}'
        ids = call('InitProducerId', 1, transactional_id=name, timeout_ms=60_000)
        if ids['error']:
            return ids['error']
        if result:
            records = batch([result], ids['producer_id'], ids['epoch'], 0, [now()], [b'a'], attributes=transactional)
            with raw.Connection(stage.log.port) as connection:
                if error := connection.produce(query, records, transactional_id=name)['error']:
                    return error
        topics = [{'name': 'stuck', 'partitions': [{'index': 0, 'offset': 2}]}]
        fields = {'transactional_id': name, 'group': name, 'producer_id': ids['producer_id'], 'epoch': ids['epoch']}
        return call('TxnOffsetCommit', 1, topics=topics, **fields)['topics'][0]['partitions'][0]['error']

    transactional = 0x10
    queries = {  # each with the result that hangs beside its offsets
        'unstuck': ('SELECT n FROM stuck', None),
        'unstuck-copy': ('SELECT n FROM stuck', b'{"n":2}'),
        'unstuck-total': ("SELECT key, coalesce(previous(key, 'n'), 0) + 1 AS n FROM stuck", b'{"n":2}'),
    }
    stage.topic('stuck')
    for query, (sql, _) in queries.items():
        stage.query(query, sql, 'from.stuck = { n = "integer" }')
    stage.send('stuck', {'n': 1})
    instance = stage.start()
    found = {query: stage.results(query) for query in queries}

    def await_results(wanted):
        eventually(lambda: {query: found[query].values('n') for query in queries}, dict.fromkeys(queries, wanted))

    await_results([1])
    assert instance.stop() == 0
    verify('false')
    for query, (_, result) in queries.items():
        eventually(lambda query=query, result=result: leave_hanging(query, result), 0)
    verify('true')
    stage.send('stuck', {'n': 2})
    stage.send('stuck', {'n': 3})
    stage.flush()
    instance.start()
    complaint(instance, 'read committed offsets')
    await_results([1, 2, 3])


def a_change_of_split_is_refused(stage):
    stage.topic('halves', 2)
    lines = 'SELECT key FROM halves', 'from.halves = {}'
    stage.query('whole', *lines)
    instance = stage.start().await_ready()
    stage.query('whole', *lines, 'split = true')
    instance.reload()
    complaint(instance, 'has run with split = false')
    stage.query('whole', *lines)
    instance.reload()
    instance.await_ready()


def totals_need_a_topic_that_keeps_them(stage):
    stage.topic('steps')
    stage.topic('tally', **{'retention.ms': str(DAY)})
    stage.query('tally', "SELECT key, coalesce(previous(key, 'n'), 0) + 1 AS n FROM steps", 'from.steps = {}')
    complaint(stage.start(), 'set its cleanup.policy to compact')


def a_row_that_is_left_out_shows_until_it_is_repaired(stage):
    stage.topic('visits')
    stage.topic('hosts', **{'cleanup.policy': 'compact'})
    table = 'tables.h = { topic = "hosts", fields = { v = "text" } }'
    stage.query('hosted', 'SELECT v FROM visits JOIN h USING (key)', 'from.visits = {}', table)
    stage.send('hosts', {'v': None})
    stage.send('hosts', {'v': 'x'}, key='b')
    instance = stage.start()
    complaint(instance, 'offset 0 of hosts-0: field v is missing')
    stage.send('hosts', {'v': 'y'})
    instance.await_ready()


def replaced_topics_are_read_from_their_start(stage):
    def fill(topic, values):
        stage.topic(topic)
        stage.producer = Producer(stage.client)
        for index, n in enumerate(values):
            stage.send(topic, {'n': n}, key=str(index))
        stage.flush()

    def delete(topic):
        stage.flush()
        stage.producer = Producer(stage.client)  # the test's own librdkafka must not see the topic's id change
        stage.admin.delete_topics([topic])[topic].result(60)
        complaint(instance, f'topic {topic} does not exist')

    table = 'tables.f = { topic = "factors", fields = { n = "integer" } }'
    lines = 'SELECT again.n * f.n AS n FROM again JOIN f USING (key)', 'from.again = { n = "integer" }', table
    stage.query('renewed', *lines)
    fill('factors', [1])
    fill('again', [1])
    instance = stage.start()
    found = stage.results('renewed')
    eventually(lambda: found.values('n'), [1])
    delete('factors')
    fill('factors', [10, 10])
    eventually(lambda: stage.send('again', {'n': 1}, key='0') or found.values('n')[-1], 10)
    delete('again')
    complaint(instance, 'task renewed')
    fill('again', range(2, 1000))
    eventually(lambda: found.values('n')[-2:], [20, 30])


def two_tables_follow_one_database(stage):
    def connect():
        return contextlib.closing(sqlite3.connect(stage.dir / 'b.db'))

    def expect(value):
        eventually(lambda: stage.send('asked', {}) or found.values('v')[-1:], [value])

    stage.topic('asked')
    with connect() as database:
        database.executescript('PRAGMA journal_mode = WAL; CREATE TABLE c AS SELECT 0 AS v; CREATE TABLE d AS SELECT 0 AS v')
    stage.query('both', 'SELECT c.v + d.v AS v FROM asked, c, d', 'from.asked = {}', 'tables = { c = "b.db", d = "b.db" }')
    instance = stage.start()
    found = stage.results('both')
    expect(0)
    for value in (1, 2, 3):
        with connect() as database:  # closing deletes the WAL, unless a reader still has its lock
            database.executescript(f'UPDATE c SET v = {value}')
            expect(value)
    assert 'tables.' not in instance.tail(1000)
