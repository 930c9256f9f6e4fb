"""Scenarios of daily operation. Each has topics of its own, so that they can share a log."""

import datetime
import re
import sqlite3
import subprocess
import time

from confluent_kafka import Producer
from confluent_kafka.admin import NewPartitions

from tests.streams.buildings import DAY, HOUR
from tests.streams.stage import eventually, now


def bad_queries_do_not_stop_good_ones(stage):
    source = 'from.mixed = { n = "integer" }'
    stage.query('good', 'SELECT key, n FROM mixed', source, 'keep = "1h"')
    stage.query('typo', 'SELECT m FROM mixed', source)
    stage.query('picky', 'SELECT n FROM mixed', source.replace('integer', 'text'))
    stage.query(
        'endless',
        'WITH RECURSIVE c(i) AS (SELECT n FROM mixed UNION ALL SELECT i FROM c) SELECT i FROM c WHERE i < 0',
        source,
        'timeout = "50ms"',
    )
    (stage.dir / 'broken.toml').write_text('sql = ')
    instance = stage.start()
    eventually(lambda: 'topic mixed does not exist' in instance.get('/readyz')[1])
    stage.topic('mixed')
    for value in [b'\xff', *({'n': n} for n in range(20))]:
        stage.send('mixed', value)
    stage.send('mixed', None, key=None, headers=[('edgelog.fence', b'\0')])
    good, letters = stage.results('good'), stage.results('edgelog.dead-letters')
    eventually(lambda: good.values('n'), list(range(20)))
    eventually(
        lambda: [(v['topic'], v['offset'], v['reason'][:17]) for key, v in letters.all() if key == 'good'],
        [('mixed', 0, 'not a JSON object')],
    )
    for reason in ('typo.toml:1: sql: no such column', 'expected text, got a number', 'longer than timeout', 'broken.toml:1'):
        eventually(lambda reason=reason: reason in instance.get('/readyz')[1])
    eventually(lambda: [r['n'] for r in instance.json('/results/good?key=a&since=1h&limit=2')['results']], [18, 19])
    assert [instance.get(path)[0] for path in ('/readyz', '/results/good?since=x', '/results/picky', '/queries/none')] == [
        503,
        400,
        404,
        404,
    ]
    # A task that restarts, as after a timeout of the log, counts its uncommitted records again.
    assert re.search(r'edgelog_streams_records_total{query="good"} (\d+)', instance.get('/metrics')[1])[1] != '0'
    eventually(lambda: [instance.json('/queries/good')[count] for count in ('results', 'dead_letters')], [20, 1])

    for name in ('picky', 'endless', 'broken'):
        (stage.dir / f'{name}.toml').unlink()
    stage.query('typo', 'SELECT n FROM mixed', source)
    instance.reload()
    instance.await_ready()
    stage.query('good', 'SELECT nothing', source)
    instance.reload()
    eventually(lambda: 'good.toml:1' in instance.get('/readyz')[1])
    eventually(lambda: 'previous version keeps running' in instance.json('/queries/good')['reason'])
    assert 'edgelog_streams_ready{query="good"} 0' in instance.get('/metrics')[1]
    stage.send('mixed', {'n': 20})
    eventually(lambda: good.values('n'), list(range(21)))


def tables_follow_their_sources(stage):
    stage.topic('lookups')
    stage.topic('owners', **{'cleanup.policy': 'compact'})
    database = sqlite3.connect(stage.dir / 'b.db')
    database.executescript('PRAGMA journal_mode = WAL; CREATE TABLE d (key TEXT PRIMARY KEY, v)')
    stage.query(
        'joined',
        'SELECT c.v || d.v || o.v AS v FROM lookups JOIN c USING (key) JOIN d USING (key) JOIN o USING (key)',
        'from.lookups = {}',
        'tables = { c = "c.csv", d = "b.db", o = { topic = "owners", fields = { v = "text" } } }',
    )

    def change(value):
        (stage.dir / 'new').write_text(f'key,v\na,{value}\n')
        (stage.dir / 'new').rename(stage.dir / 'c.csv')
        database.executescript(f"REPLACE INTO d VALUES ('a', '{value}')")
        stage.send('owners', {'v': value})

    change('x')
    stage.send('lookups', {})
    stage.start()
    joined = stage.results('joined')
    eventually(lambda: joined.values('v'), ['xxx'])
    change('y')
    eventually(lambda: stage.send('lookups', {}) or joined.values('v')[-1], 'yyy')
    tried = subprocess.run(
        [stage.bin / 'edgelog-streams', 'try', stage.dir / 'joined.toml', '--brokers', stage.brokers, '--last', '1h'],
        capture_output=True,
        text=True,
        timeout=120,
        check=True,
    )
    assert '"v":"yyy"' in tried.stdout


def queries_start_where_their_files_say(stage):
    stage.topic('history')
    for n in (1, 2):
        stage.send('history', {'n': n}, now() - (5 - 2 * n) * DAY)
    between = (datetime.datetime.now(datetime.UTC) - datetime.timedelta(days=2)).isoformat()
    for name, start in {'earliest': 'earliest', 'latest': 'latest', 'timed': between}.items():
        stage.query(name, 'SELECT n FROM history', 'from.history = { n = "integer" }', f'start = "{start}"')
    instance = stage.start('--guarantee', 'at-least-once').await_ready()
    assert instance.json('/queries/latest')['guarantee'] == 'at least once'
    assert instance.stop() == 0
    stage.send('history', {'n': 3})
    stage.flush()
    instance.start().await_ready()
    stage.admin.create_partitions([NewPartitions('history', 2)])['history'].result(60)
    eventually(lambda: len(stage.producer.list_topics('history', 60).topics['history'].partitions), 2)
    stage.send('history', {'n': 4}, partition=1)
    for name, wanted in {'earliest': [1, 2, 3, 4], 'latest': [3, 4], 'timed': [2, 3, 4]}.items():
        found = stage.results(name)
        eventually(lambda found=found: found.values('n'), wanted)


def instances_share_a_split_query(stage):
    stage.topic('wide', 2)
    stage.query(
        'shared',
        'SELECT key, count(*) AS n FROM wide GROUP BY key',
        'from.wide = {}',
        'window = "1h"',
        'split = true',
        'time = "device"',
    )
    first, second = stage.start(), stage.start()
    eventually(lambda: [len(each.json('/queries/shared').get('tasks', [])) for each in (first, second)], [1, 1])
    start, found = now() // HOUR * HOUR - DAY, stage.results('shared')
    for n in (1, 2):
        for partition in (0, 1):
            stage.send(
                'wide',
                {},
                key=str(partition),
                partition=partition,
                headers=[('edgelog.time', str(start + n)), ('edgelog.clock', 'ok')],
            )
        eventually(found.final, {('0', start): {'n': n}, ('1', start): {'n': n}})
        first.kill()


def an_open_transaction_holds_windows_back(stage):
    stage.topic('pending')
    stage.query('held', 'SELECT sum(n) AS n FROM pending', 'from.pending = { n = "integer" }', 'window = "1s"', 'wait = "0"')
    at = now() - HOUR
    stage.send('pending', {'n': 1}, at)
    stage.flush()
    producer = Producer({**stage.client, 'transactional.id': 'pending', 'transaction.timeout.ms': 300_000})
    producer.init_transactions(60)
    for n in (100, 2):
        producer.begin_transaction()
        producer.produce('pending', f'{{"n":{n}}}', timestamp=at)
        producer.flush(60)
        if n == 100:
            producer.abort_transaction(60)
    instance = stage.start()  # It is not ready once the transaction has held it back for a while.
    eventually(lambda: instance.json('/queries/held').get('event_time_ms'), at)
    time.sleep(1.5)  # gives a wrong implementation time to close the window
    producer.commit_transaction(60)
    found = stage.results('held')
    eventually(lambda: found.values('n'), [3])


def retention_never_makes_a_result_worse(stage):
    stage.topic('trimmed')
    stage.query('hours', 'SELECT key, count(*) AS n FROM trimmed GROUP BY key', 'from.trimmed = {}', 'window = "1h"')
    start = now() // HOUR * HOUR - DAY
    for at in (0, 1, 2, HOUR):
        stage.send('trimmed', {}, start + at)
    instance = stage.start()
    found = stage.results('hours')
    eventually(lambda: found.values('n'), [1, 3])
    assert instance.stop() == 0
    stage.delete_records('trimmed', 2)
    stage.delete_group('edgelog-streams.hours')  # as if its offsets had expired
    instance.start().await_ready()
    for at in (3, HOUR):
        stage.send('trimmed', {}, start + at)
    eventually(found.final, {('a', start): {'n': 3}, ('a', start + HOUR): {'n': 2}})
    letters = stage.results('edgelog.dead-letters')
    wanted = [(-1, 'the wind'), (4, 'too late')]
    eventually(lambda: sorted((v['offset'], v['reason'][:8]) for key, v in letters.all() if key == 'hours'), wanted)


def backlogs_stay_within_scratch(stage):
    stage.topic('flood', 2)
    stage.query(
        'bounded', 'SELECT count(*) AS n FROM flood', 'from.flood = {}', 'window = "1h"', 'memory = "1MiB"', 'scratch = "1MiB"'
    )
    start = now() // HOUR * HOUR - 10 * DAY

    def send(hours):
        for n in range(hours.start * 20, hours.stop * 20):
            stage.send('flood', {}, start + n * HOUR // 20, key='k' * 500)
        stage.flush()

    laggard = Producer({**stage.client, 'transactional.id': 'flood', 'transaction.timeout.ms': 300_000})
    laggard.init_transactions(60)
    laggard.begin_transaction()
    laggard.produce('flood', '{}', partition=1)
    laggard.flush(60)
    send(range(10))
    instance = stage.start()
    eventually(lambda: any(each['committed'] for each in instance.json('/queries/bounded').get('offsets', [])))
    send(range(10, 150))  # too much to hold until the other partition moves
    time.sleep(1)  # gives a wrong implementation time to read it
    laggard.abort_transaction(60)
    found = stage.results('bounded')
    eventually(found.final, {('', start + hour * HOUR): {'n': 20} for hour in range(150)})
    send(range(150))  # too much for one correction
    eventually(found.final, {('', start + hour * HOUR): {'n': 40} for hour in range(150)})
    assert 'scratch' not in instance.json('/queries/bounded')['last_error']


def a_clock_that_is_ahead_stops_nothing(stage):
    stage.topic('skewed', **{'message.timestamp.after.max.ms': str(1000 * DAY)})
    stage.query('copied', 'SELECT n FROM skewed', 'from.skewed = { n = "integer" }')
    stage.query('summed', 'SELECT sum(n) AS n FROM skewed', 'from.skewed = { n = "integer" }', 'window = "1h"')
    yesterday = now() - DAY
    for n, at in {1: yesterday, 2: now() + 365 * DAY, 4: yesterday}.items():
        stage.send('skewed', {'n': n}, at)
    stage.start()
    copied, summed = stage.results('copied'), stage.results('summed')
    eventually(lambda: (copied.values('n'), summed.values('n')), ([1, 2, 4], [5]))


def a_longer_window_gets_all_its_records(stage):
    stage.topic('steady')
    start, lines = now() // DAY * DAY - 3 * DAY, ['SELECT count(*) AS n FROM steady', 'from.steady = {}']
    for hour in range(24):
        stage.send('steady', {}, start + hour * HOUR)
    stage.query('growing', *lines, 'window = "1h"', f'wait = "{now() - start - 5 * HOUR}ms"')
    instance = stage.start()
    hours = stage.results('growing')
    eventually(lambda: hours.values('n'), [1] * 5)
    stage.query('growing', *lines, 'window = "1d"', to='grown')
    instance.reload()
    days = stage.results('grown')
    eventually(lambda: days.values('n'), [24])


def live_windows_go_on_during_a_correction(stage):
    stage.topic('busy')
    stage.query('ongoing', 'SELECT key, count(*) AS n FROM busy GROUP BY key', 'from.busy = {}', 'window = "1s"', 'wait = "0"')
    week_ago = now() - 7 * DAY
    stage.send('busy', {}, week_ago)
    instance = stage.start()
    found = stage.results('ongoing')
    eventually(lambda: found.values('n'), [1])
    # A correction reads the result topic to its end, so an open transaction there makes it last.
    brake = Producer({**stage.client, 'transactional.id': 'ongoing', 'transaction.timeout.ms': 300_000})
    brake.init_transactions(60)
    brake.begin_transaction()
    brake.produce('ongoing', '{}')
    brake.flush(60)
    stage.send('busy', {}, week_ago)
    eventually(lambda: 'reading the log again' in instance.tail())
    stage.send('busy', {}, key='live')
    eventually(lambda: [instance.json('/queries/ongoing')[count] for count in ('results', 'dirty_windows')], [2, 1])
    brake.abort_transaction(60)
    eventually(lambda: [(key, value['n']) for key, value in found.all()], [('a', 1), ('live', 1), ('a', 2)])
