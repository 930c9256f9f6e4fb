"""Followers of one topic share their reading, and none can tell: each gets what a search of its own would find."""

import contextlib
import json
import re
import secrets
import shutil
import socket
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from confluent_kafka import Producer
from procs import write_text

from tests.console.follow_test import ask, deliver, kill_log, read_on, states
from tests.support.estate import basic, estate
from tests.support.world import SECONDS, until

pytestmark = [
    pytest.mark.full,
    pytest.mark.again('apache_kafka', '--log', 'apache-kafka'),
    pytest.mark.usefixtures('furnished_estate', 'tenants'),
]


@pytest.fixture(scope='module')
def tenants(furnished_estate):  # noqa: ARG001
    estate.add_user('tenant', 'viewer', '--sites', 'north', '--topics', '*')
    estate.add_user('neighbour', 'viewer', '--sites', 'south', '--topics', '*')


@pytest.fixture
def pool():
    with ThreadPoolExecutor(30) as threads:
        yield threads


@contextlib.contextmanager
def followed(topic):
    """Meanwhile the console has the topic's new events in memory. Yields the cursors of its end, by user."""

    def follow():
        while not done.is_set():
            estate.request(f'/api/v1/topics/{topic}/messages', basic('admin'), wait_ms=500, after=ends['admin'], key='nobody/')

    done = threading.Event()
    ends = {user: ask(topic, user, limit=0)['end'] for user in ('admin', 'tenant', 'neighbour')}
    thread = threading.Thread(target=follow)
    thread.start()
    try:
        ask(topic, 'admin', after=ends['admin'], wait_ms=300)
        yield ends
    finally:
        done.set()
        thread.join()


def follow_until(last, topic, user, cursor, **query):
    """Returns the states up to `last`, and what has overtaken the cursor."""
    got, overtaken = [], set()

    def step():
        nonlocal cursor
        while last not in got:
            answer = ask(topic, user, after=cursor, wait_ms=30_000, **query)
            got.extend(states(answer))
            overtaken.update({answer.get('overtaken')} - {None})
            cursor = answer['next'] or answer['end']
            if not answer['messages']:
                return False
        return True

    until(step, lambda: f'{user} gets {last!r:.40} after {len(got)} events')
    return got, overtaken


def create(topic, *flags, partitions=1):
    estate.edgelog('topic', 'create', topic, '--partitions', str(partitions), *flags)
    until(lambda: topic in estate.request('/api/v1/topics', basic('admin'))[1], 'the console knows the topic')


def produce(topic, *names, key='north/hall'):
    estate.edgelog('produce', topic, '--key', key, lines=''.join(json.dumps({'state': name}) + '\n' for name in names))


def producer(**settings):
    """librdkafka before 2.6.1 fails SCRAM against Kafka 4."""
    return Producer({'bootstrap.servers': estate.log.brokers, **estate.log.login('admin', 'PLAIN'), **settings})


def bytes_from_broker():
    """What each of the console's connections to the broker has received, by its own port."""
    listed = subprocess.check_output(['ss', '-tinpHO', 'dport', '=', estate.log.brokers.split(':')[1]], text=True)
    pattern = rf':(\d+) .*pid={estate.console.process.child.pid},.*bytes_received:(\d+)'
    return {port: int(total) for port, total in re.findall(pattern, listed)}


@pytest.mark.parametrize(('policy', 'is_shared'), [('delete', True), ('compact', False)])
def test_the_broker_sends_an_event_once_for_all_followers_unless_compaction_may_delete_it(pool, policy, is_shared):
    create(policy, *([] if is_shared else ['--compact']))
    large, count = secrets.token_hex(200_000), 20
    with followed(policy) as ends:
        before = bytes_from_broker()
        followers = [pool.submit(follow_until, large, policy, 'admin', ends['admin']) for _ in range(count)]
        writer = producer()
        writer.produce(policy, json.dumps({'state': large}), 'north/hall')
        assert writer.flush(SECONDS) == 0
        assert all(follower.result() == ([large], set()) for follower in followers)
        copies = sum(total - before.get(port, 0) for port, total in bytes_from_broker().items()) // len(large)
    assert 1 <= copies < count / 2 if is_shared else copies >= count


def test_each_follower_gets_only_what_its_login_and_filter_allow(pool):
    with followed('climate') as ends:
        waiting = {user: pool.submit(follow_until, 'last', 'climate', user, ends[user]) for user in ('tenant', 'neighbour')}
        filtered = pool.submit(follow_until, 'of south', 'climate', 'admin', ends['admin'], text='of south')
        produce('climate', 'of no agent')  # Only its key is the tenant's.
        for site in ('north', 'south'):
            estate.send(site, *({'stream': 'climate', 'device': 'hall', 'state': name} for name in (f'of {site}', 'last')))
        assert filtered.result()[0] == ['of south']
        for user, site in (('tenant', 'north'), ('neighbour', 'south')):
            assert waiting[user].result()[0] == [f'of {site}', 'last']
            late, searched = ask(user=user, after=ends[user]), ask(user=user, after=ends[user], wait_ms='', from_ms=0)
            assert late['messages'] == searched['messages'] and len(late['messages']) == 2
        estate.api('topics/doors/messages', 'caretaker', 404, wait_ms=100)


def test_a_site_that_leaves_the_scope_of_a_waiting_follower_is_not_shown(pool):
    def label_south(region):
        produced = json.dumps({'v': 1, 'labels': {'region': region}}) + '\n'
        estate.edgelog('produce', 'edgelog.sites', '--key', 'labels/south', lines=produced)
        until(lambda: bool(read_on(user='caretaker', key='south/')['messages']) == (region == 'north'), 'the scope follows')

    label_south('north')
    with followed('climate'):
        waiting = pool.submit(follow_until, 'own', 'climate', 'caretaker', read_on(user='caretaker')['end'])
        label_south('south')
        deliver('south', 'no longer own')
        deliver('north', 'own')
        assert waiting.result()[0] == ['own']


def test_a_login_that_is_removed_while_it_waits_gets_nothing(pool):
    estate.add_user('leaver', 'viewer', '--sites', 'north', '--topics', 'climate')
    end = read_on(user='leaver')['end']
    waiting = pool.submit(estate.request, '/api/v1/topics/climate/messages', basic('leaver'), wait_ms=30_000, after=end)
    estate.edgelog('user', 'remove', 'leaver', '--yes')
    until(lambda: estate.request('/api/v1/sites', basic('leaver'))[0] == 401, 'the login has ended')
    deliver('north', 'too late')
    assert waiting.result()[0] == 401


def test_followers_of_any_pace_get_each_committed_event_once_and_in_order(pool):
    create('paid', partitions=3)
    writer, committed = producer(**{'transactional.id': 'till'}), []
    writer.init_transactions(SECONDS)
    with followed('paid') as ends:
        followers = [pool.submit(follow_until, 'last', 'paid', 'admin', ends['admin'], limit=limit) for limit in (1, 7, 200)]
        for number in range(12):
            names = [f'{partition} {number:02} {n}' for n in range(4) for partition in range(3)]
            writer.begin_transaction()
            for name in names:
                writer.produce('paid', json.dumps({'state': name}), partition=int(name[0]))
            assert writer.flush(SECONDS) == 0
            assert set(states(read_on('paid', 'admin', after=ends['admin']))) <= set(committed)
            (writer.commit_transaction if number % 3 else writer.abort_transaction)(SECONDS)
            committed += names if number % 3 else []
        until(lambda: len(read_on('paid', 'admin')['messages']) == len(committed), 'each partition has its markers')
        produce('paid', 'last')
        for follower in followers:
            got, overtaken = follower.result()
            assert (sorted(got[:-1], key=lambda name: name[0]), overtaken) == (sorted(committed), set())


def test_a_follower_that_stops_reading_holds_up_no_other_and_one_beyond_the_memory_misses_nothing():
    create('bulky')
    names = [f'{number:02} {secrets.token_hex(400_000)}' for number in range(30)]  # 24 MB
    with followed('bulky') as ends, socket.socket() as stuck:
        stuck.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1)
        stuck.connect(('127.0.0.1', estate.console.port))
        stuck.sendall(
            f'GET /api/v1/topics/bulky/messages?wait_ms=30000&after={ends["admin"]} HTTP/1.1\r\n'
            f'Host: localhost\r\nAuthorization: {basic("admin")["Authorization"]}\r\n\r\n'.encode()
        )
        writer, cursor = producer(), ends['admin']
        for name in names:
            writer.produce('bulky', json.dumps({'state': name}))
            assert writer.flush(SECONDS) == 0
            answer = ask('bulky', 'admin', after=cursor, wait_ms=30_000)
            assert states(answer) == [name]
            cursor = answer['end']
        assert follow_until(names[-1], 'bulky', 'admin', ends['admin']) == (names, set())


def test_deleted_records_are_not_shown_from_memory():
    create('erased')
    with followed('erased') as ends, estate.log.connect('admin') as client:
        produce('erased', 'deleted', 'kept')
        assert follow_until('kept', 'erased', 'admin', ends['admin']) == (['deleted', 'kept'], set())
        partitions = [{'index': 0, 'offset': 1}]
        client.call('DeleteRecords', 0, timeout_ms=30_000, topics=[{'name': 'erased', 'partitions': partitions}])
        assert follow_until('kept', 'erased', 'admin', ends['admin']) == (['kept'], {'retention'})


def test_an_undone_import_is_not_shown_from_memory():
    create('imported', '--retention', 'unlimited')
    rows = write_text(estate.folder / 'history.csv', 'time,sensor,state\n2026-01-05T10:00:00Z,attic,old\n')
    command = 'import', rows, '--site', 'north', '--topic', 'imported', '--yes'
    with followed('imported') as ends:
        estate.edgelog(*command)
        assert follow_until('old', 'imported', 'admin', ends['admin'])[0] == ['old']
        estate.edgelog(*command, '--undo')
        assert read_on('imported', 'admin', after=ends['admin'])['messages'] == []


def test_a_waiting_follower_hears_of_a_new_partition_and_of_a_replaced_topic(pool):
    create('changing')
    with followed('changing') as ends:
        waiting = pool.submit(follow_until, 'beside', 'changing', 'admin', ends['admin'])
        estate.edgelog('topic', 'set', 'changing', '--partitions', '2', '--yes')
        writer = producer()
        writer.produce('changing', json.dumps({'state': 'beside'}), partition=1)
        assert writer.flush(SECONDS) == 0
        assert waiting.result() == (['beside'], set())

        waiting = pool.submit(follow_until, 'third', 'changing', 'admin', read_on('changing', 'admin')['end'])
        estate.edgelog('topic', 'delete', 'changing', '--yes')
        create('changing', partitions=2)
        produce('changing', 'first', 'second', 'third')
        assert waiting.result() == (['first', 'second', 'third'], {'restore'})
        assert states(read_on('changing', 'admin', after=ends['admin'])) == ['first', 'second', 'third']


def test_what_a_restore_has_lost_is_not_shown_from_memory(pool):
    if not estate.ours:
        return
    create('restored')
    data, copy = estate.log.cluster.directory(0), estate.folder / 'copy'
    estate.log.stop()
    shutil.copytree(data, copy)
    estate.log.start()
    with followed('restored') as ends:
        produce('restored', 'lost 1', 'lost 2')
        lost = read_on('restored', 'admin', after=ends['admin'])
        assert states(lost) == ['lost 1', 'lost 2']
        waiting = pool.submit(follow_until, 'new 3', 'restored', 'admin', lost['end'])
        kill_log()
        shutil.rmtree(data)
        copy.rename(data)
        estate.log.start()
        new = ['new 1', 'new 2', 'new 3']  # The log grows past the cursor.
        produce('restored', *new)
        assert waiting.result() == (new, {'restore'})
        assert states(read_on('restored', 'admin', after=ends['admin'])) == new
