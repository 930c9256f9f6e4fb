"""Workers announce themselves in the log, so that `status`, the console and the watcher need no list of them."""

import json
import sqlite3
import subprocess

import pytest
from confluent_kafka import Producer
from procs import ready, write_text

from tests.support.world import BASE, SECONDS, now_ms, until, world

pytestmark = pytest.mark.usefixtures('opened_world')

ADMIN = f'127.0.0.1:{BASE + 810}'


def start_worker(connectors, *flags):
    config = write_text(world.folder / 'connect.toml', f'brokers = ["{world.brokers}"]\nadmin = "{ADMIN}"\n{connectors}')
    return world.start('connect', world.bin / 'edgelog-connect', '--config', config, *flags)


def failing_sink():
    world.topic('doors', [('ams/front', {'open': True})])
    return f'[sink.archive]\ntopics = ["doors"]\ndatabase = "postgresql://hidden@127.0.0.1:{BASE + 9}/site?sslmode=disable"\n'


def answer(*words):
    """Whatever the exit code."""
    command = [world.bin / 'edgelog', *words, '--json']
    return json.loads(subprocess.run(command, capture_output=True, env=world.environment, timeout=SECONDS, check=False).stdout)


def alerts(*flags):
    return {alert['kind']: alert['detail'] for alert in answer('status', *flags)['alerts']}


def test_a_trial_is_shown_raises_no_alert_and_leaves_nothing_behind():
    worker = start_worker(failing_sink())
    until(lambda: '0 of 1 connectors and queries run; no alerts' in world.run('status').stdout, worker.tail)
    (row,) = world.rows('worker', 'list')
    assert (row['watched'], row['jobs']) == (False, ['archive'])
    assert list(alerts('--workers', ADMIN)) == ['connector']
    assert 'hidden' not in world.run('consume', 'edgelog.workers').stdout
    worker.stop()
    assert world.rows('worker', 'list') == []


def test_a_password_with_a_slash_is_refused_and_never_announced():
    worker = start_worker(failing_sink().replace('hidden@', 'user:hid/den@'))
    assert worker.child.wait(SECONDS) != 0
    assert 'none in the URL' in worker.log.read_text()
    assert 'hid/den' not in worker.log.read_text()


def test_a_watched_worker_raises_alerts_everywhere_until_it_is_forgotten():
    world.start_console('--refresh', '200ms')
    watch = world.start('watch', world.bin / 'edgelog', 'watch', '--admin', f'127.0.0.1:{BASE + 802}', '--alert-after', '1s')
    until(lambda: ready(f'http://127.0.0.1:{BASE + 802}'), watch.tail)
    worker = start_worker(failing_sink(), '--announce', 'server-1')
    until(lambda: 'archive' in alerts().get('connector', ''), worker.tail)
    until(lambda: 'connector' in [row['kind'] for row in world.rows('alert', 'list')], watch.tail)
    assert [(job['name'], job['worker']) for job in world.fresh('connectors')['connectors']] == [('archive', 'connect/server-1')]
    assert alerts('--workers', ADMIN)['connector'].count('archive') == 1
    assert 'stop it first' in world.run('worker', 'forget', 'connect/server-1', '--yes', code=1).stderr

    worker.stop()
    assert alerts()['worker'] == 'connect/server-1 (it has stopped)'
    assert alerts('--workers', ADMIN)['worker'] == f'{ADMIN} (cannot connect)'
    assert 'no status from its worker connect/server-1' in world.run('flow', code=1).stdout
    assert 'worker list' in world.run('worker', 'forget', 'server-1', '--yes', code=1).stderr
    assert 'archive' in world.run('worker', 'forget', 'connect/server-1', code=2).stderr
    world.run('worker', 'forget', 'connect/server-1', '--yes')
    assert 'worker' not in alerts()
    watch.stop()


def test_a_refused_announcement_stops_no_work_and_a_source_is_no_consumer():
    world.run('topic', 'create', 'edgelog.workers', '--compact', '--if-absent')
    world.run('topic', 'set', 'edgelog.workers', 'max.message.bytes=100', '--yes')
    with sqlite3.connect(world.folder / 'rooms.db') as database:
        database.executescript("CREATE TABLE rooms (id INTEGER PRIMARY KEY, name TEXT); INSERT INTO rooms VALUES (1, 'Hall')")
    worker = start_worker(f'[source.rooms]\ntable = "rooms"\ndatabase = "sqlite:{world.folder}/rooms.db"\n', '--announce', 'a')
    until(lambda: 'cannot announce this worker in' in (world.folder / 'connect.log').read_text(), worker.tail)
    until(lambda: 'rooms' in world.run('topic', 'list', '--names').stdout and world.read('rooms'), worker.tail)
    until(lambda: ready(f'http://{ADMIN}'), worker.tail)
    assert world.rows('group', 'describe', 'connect-rooms.source')[0]['topics'] == ['rooms']
    assert world.rows('topic', 'describe', 'rooms')[0]['groups'] == []
    worker.stop()
    world.run('topic', 'set', 'edgelog.workers', 'max.message.bytes=', '--yes')


def test_status_names_a_lake_that_is_offered_but_has_no_worker():
    offer = {'v': 1, 'urls': [f'http://127.0.0.1:{BASE + 9}'], 'topics': [{'name': 'doors'}]}
    world.topic('edgelog.connect.lakes', [('server-1', offer)])
    assert 'the lake server-1 is offered to readers, but no worker writes it' in alerts()['connector']
    world.topic('doors')
    assert 'NO worker writes' in world.run('topic', 'set', 'doors', '--retention', '1d', '--dry-run').stdout
    world.run('topic', 'delete', 'edgelog.connect.lakes', '--yes')
    assert 'connector' not in alerts()


def test_a_service_declares_what_it_writes():
    world.topic('entries', [('ams/front', {'open': True})])
    world.commit('counter', 'entries', [1])
    assert 'no topic counts yet' in world.run('group', 'set', 'counter', '--writes', 'counts').stderr
    assert 'no group countre yet' in world.run('group', 'set', 'countre', '--writes', 'entries').stderr
    world.run('group', 'set', 'countre', '--writes', '')
    for flags in ([], ['--writes', 'count*'], ['--writes', 'edgelog.alerts']):
        assert '--writes' in world.run('group', 'set', 'counter', *flags, code=2).stderr
    services = {part['name']: (part['from'], part['to']) for part in answer('flow')['parts'] if part['kind'] == 'service'}
    assert services == {'counter': (['topic/entries'], ['topic/counts'])}


@pytest.mark.parametrize('results', [1, 3000])
def test_results_of_a_long_window_have_waited_only_since_they_were_written(results):
    name = f'daily-{results}'
    world.run('topic', 'create', name, '--partitions', '1')
    world.commit(name, name, [0])
    producer = Producer({'bootstrap.servers': world.brokers, 'transactional.id': 'daily', 'batch.num.messages': 100})
    producer.init_transactions(SECONDS)
    day_ms = 86_400_000

    def time_lag():
        (group,) = (row for row in world.rows('group', 'list') if row['name'] == name)
        assert group['lag'] >= results
        return group['lag_ms']

    producer.begin_transaction()
    for _ in range(results):
        producer.produce(name, 'x' * 100, 'ams/a', headers={'edgelog.query': 'daily'}, timestamp=now_ms() - day_ms)
    assert producer.flush(SECONDS) == 0
    assert time_lag() == 0
    producer.commit_transaction(SECONDS)
    until(lambda: time_lag() > 0, 'the results have waited')
    assert time_lag() < day_ms / 2
    assert 'group_lag' not in alerts()


@pytest.mark.full
def test_two_workers_of_one_name_are_both_shown_and_are_a_fault():
    with sqlite3.connect(world.folder / 'halls.db') as database:
        database.executescript('CREATE TABLE halls (id INTEGER PRIMARY KEY)')
    twins = []
    for port, table in ((811, 'tenants'), (812, 'halls')):
        source = f'[source.{table}]\ntable = "{table}"\ndatabase = "sqlite:{world.folder}/{table}.db"\n'
        config = write_text(world.folder / f'{table}.toml', f'brokers = ["{world.brokers}"]\n{source}')
        flags = '--config', config, '--admin', f'127.0.0.1:{BASE + port}', '--announce', 'clone'
        twins.append(world.start(table, world.bin / 'edgelog-connect', *flags))
    until(lambda: 'twin_workers' in alerts(), twins[0].tail)
    assert 'tenants' in alerts()['connector']
    assert sorted(row['jobs'] for row in world.rows('worker', 'list') if row['name'] == 'connect/clone') == [
        ['halls'],
        ['tenants'],
    ]
    for twin in twins:
        twin.stop()
    assert 'twin_workers' not in alerts()
