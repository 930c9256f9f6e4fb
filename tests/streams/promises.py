"""The two large scenarios: exactly once through crashes, and a site that returns after a week."""

import random
import shutil
import signal
import time

from tests.streams import buildings
from tests.streams.buildings import DAY, HOUR, differences
from tests.streams.stage import ROOT, eventually, now


def send_events(stage, events, prefix=''):
    for event in events:
        stage.send(prefix + event.topic, event.value, event.time, key=event.key, partition=event.site % 3)
    stage.flush()


def kill_log(stage, instances):
    """Apache Kafka 4.3 is killed only while transactions are open or complete. If it restarts between the markers of one,
    it may never write the remaining ones (KAFKA-20734), and no client can tell which outcome they had."""
    if getattr(stage.log, 'name', '') != 'apache-kafka':
        stage.log.kill()
        return

    def ending():
        (answer,) = stage.ask_each_broker('ListTransactions', states=['PrepareCommit', 'PrepareAbort'], producers=[], duration=-1)
        return answer['error'] or answer['transactions']

    for instance in instances:
        instance.signal(signal.SIGSTOP)
    eventually(ending, [])
    stage.log.kill()
    for instance in instances:
        instance.signal(signal.SIGCONT)


def faults(stage, instances):
    """Each step of the generator causes a fault or ends one."""
    for instance in instances:
        instance.kill()
        yield
        instance.start()
        kill_log(stage, instances)
        stage.log.start()
        yield
        for each in instances:
            each.await_ready()
        yield
    frozen, other = sorted(instances, key=lambda each: each.json('/queries/totals').get('state') != 'running')
    frozen.signal(signal.SIGSTOP)
    yield
    eventually(lambda: {query['state'] for query in other.json('/queries')['queries']}, {'running'})
    yield
    frozen.signal(signal.SIGCONT)
    yield


def examples_survive_kills(stage):
    end = now() // HOUR * HOUR - HOUR
    rooms, events = buildings.rooms_of(6, 4), buildings.simulate(6, 4, end - 12 * HOUR, end, 75_000)
    shutil.copytree(ROOT / 'examples/queries', stage.dir, dirs_exist_ok=True)
    (stage.dir / 'rooms.csv').write_text(buildings.rooms_csv(rooms))
    stage.query(
        'totals',
        "SELECT key, n, coalesce(previous(key, 'seen'), 0) + 1 AS seen FROM ticks",
        'from.ticks = { n = "integer" }',
        'split = true',
    )
    stage.query(
        'seconds', 'SELECT key, count(*) AS n FROM ticks GROUP BY key', 'from.ticks = {}', 'window = "1s"', 'wait = "200ms"'
    )
    stage.query(
        'chained', 'SELECT key, sum(n) AS n FROM seconds GROUP BY key', 'from.seconds = { n = "integer" }', 'window = "3s"'
    )
    for topic in ('climate', 'doors', 'ticks'):
        stage.topic(topic, 3)
    # All that occupancy counts is there from the start, because it would count late records in a later window.
    held = [event for event in events if event.time >= end - 6 * HOUR and 'direction' not in event.value]
    send_events(stage, [event for event in events if event.time < end - 6 * HOUR or 'direction' in event.value])
    instances = [stage.start('--guarantee', 'exactly-once') for _ in range(2)]
    results = {'totals': stage.results('totals')}
    ticks, steps = 0, faults(stage, instances)
    while True:
        for _ in range(random.randrange(30, 60)):  # so that transactions are open when the fault comes
            stage.send('ticks', {'n': ticks}, key=str(ticks % 3), partition=ticks % 3)
            send_events(stage, held[:15])
            ticks, held = ticks + 1, held[15:]
            time.sleep(0.02)
        if next(steps, 'end') == 'end':
            break
    send_events(stage, held)
    for name, wanted in buildings.expected(events, rooms).items():
        found = results[name] = stage.results(name)
        eventually(lambda found=found, wanted=wanted: differences(found.final(end), wanted), [])
    for counted in (stage.results('seconds'), stage.results('chained')):
        eventually(lambda counted=counted: sum(fields['n'] for fields in counted.final().values()), ticks)
    eventually(lambda: results['totals'].values('n'), list(range(ticks)))
    assert all(value['seen'] == value['n'] // 3 + 1 for _, value in results['totals'].all())
    for instance in instances:
        eventually(
            lambda each=instance: len(each.json('/results/overheating?limit=100000').get('results', [])),
            len(results['overheating'].final()),
        )
    print({name: len(found.all()) for name, found in results.items()})


def a_site_returns_after_a_week(stage):
    end = now() // HOUR * HOUR - HOUR
    rooms = buildings.rooms_of(10, 1)
    events = [event for event in buildings.simulate(10, 1, end - 8 * DAY, end, HOUR // 2) if event.topic == 'climate']
    (stage.dir / 'rooms.csv').write_text(buildings.rooms_csv(rooms))
    queries = {
        'mean': "SELECT 'all' AS key, avg(temperature_c / 3) AS c, count(*) AS n FROM TOPIC",
        'silent': 'SELECT device AS key FROM rooms LEFT JOIN TOPIC c ON c.key = device WHERE c.key IS NULL',
    }
    for run in ('away', 'there'):
        stage.topic(f'{run}_climate', 3)
        for name, sql in queries.items():
            stage.query(
                f'{run}-{name}',
                sql.replace('TOPIC', f'{run}_climate'),
                f'from.{run}_climate = {{ temperature_c = "number" }}',
                'window = "1h"',
                'tables.rooms = "rooms.csv"',
                'memory = "1MiB"',
                'keep = "30d"',
            )
    stage.query(
        'away-live',
        'SELECT key, count(*) AS n FROM away_climate GROUP BY key',
        'from.away_climate = {}',
        'window = "1s"',
        'wait = "0"',
    )
    send_events(stage, events, 'there_')
    send_events(stage, [event for event in events if event.site != 4 or event.time < end - 7 * DAY], 'away_')
    instance = stage.start().await_ready()
    results = {f'{run}-{name}': stage.results(f'{run}-{name}') for run in ('away', 'there') for name in queries}
    eventually(lambda: sum(fields['n'] for fields in results['there-mean'].final().values()), len(events))
    eventually(lambda: len(results['away-silent'].final()) >= 7 * 24 and len(results['away-mean'].final()) == 8 * 24)
    assert results['away-mean'].final() != results['there-mean'].final()

    send_events(stage, [event for event in events if event.site == 4 and event.time >= end - 7 * DAY], 'away_')
    stage.send('away_climate', {'temperature_c': 20}, key='live')
    eventually(lambda: instance.json('/queries/away-mean')['late'] > 0)
    assert instance.stop() == 0  # the dirty windows have to survive
    instance.start()
    for name in queries:
        eventually(lambda name=name: differences(results[f'away-{name}'].final(end), results[f'there-{name}'].final(end)), [])
        eventually(
            lambda name=name: len(instance.json(f'/results/away-{name}?until={end}').get('results', [])),
            len(results[f'there-{name}'].final(end)),
        )
    live = stage.results('away-live')
    eventually(lambda: sum(fields['n'] for fields in live.final().values()), len(events) + 1)
