"""An application follows its own building through the console, with a viewer's login."""

import contextlib
import http.client
import json
import os
import shutil
import signal
import sqlite3
import sys
from concurrent.futures import ThreadPoolExecutor, as_completed

import pytest
from procs import write_text

from tests.support import harness
from tests.support.estate import BASE, basic, estate, password_of
from tests.support.world import SECONDS, now_ms, until

pytestmark = [pytest.mark.again('apache_kafka', '--log', 'apache-kafka'), pytest.mark.usefixtures('furnished_estate', 'tenant')]


@pytest.fixture(scope='module')
def tenant(furnished_estate):  # noqa: ARG001
    estate.add_user('tenant', 'viewer', '--sites', 'north', '--topics', '*')


def ask(topic='climate', user='tenant', **query):
    """Asks until the console has an answer, as an application does."""
    answers = []

    def attempt():
        answers.append(estate.request(f'/api/v1/topics/{topic}/messages', basic(user), **{'wait_ms': 0, 'limit': 200, **query}))
        return answers[-1][0] not in (404, 429, 503)

    until(attempt, lambda: answers[-1])
    assert answers[-1][0] == 200, answers[-1]
    return json.loads(answers[-1][1])


def read_on(topic='climate', user='tenant', **query):
    """One answer that has the messages of all steps."""
    step = ask(topic, user, **query)
    if step['next']:
        rest = read_on(topic, user, **{**query, 'after': step['next']})
        step.update(messages=step['messages'] + rest['messages'], end=rest['end'])
    return step


def states(answer):
    return [json.loads(message['value']).get('state') for message in answer['messages']]


def deliver(site, *names, topic='climate'):
    estate.send(site, *({'stream': topic, 'device': 'hall', 'state': name} for name in names))
    until(lambda: names[-1] in states(read_on(topic, 'admin')), 'the log has the events')


def restart_console():
    estate.console.process.kill()
    estate.console.start(SECONDS)


def kill_log():
    if estate.ours:
        estate.log.cluster.processes[0].kill()
    else:
        estate.log.stop()


def test_cursors_and_ids_hold_after_a_restart_and_on_other_consoles():
    before = read_on()
    deliver('north', 'after the cursor')
    restart_console()
    other = estate.start_console(BASE + 810, '--logins')
    for console in (estate.console, other):
        assert read_on(console=console)['messages'][:-1] == before['messages']
        newer = read_on(console=console, after=before['end'])
        assert states(newer) == ['after the cursor'] and 'overtaken' not in newer
        assert (newer['messages'][0]['site'], newer['messages'][0]['device']) == ('north', 'hall')
    other.stop()
    ids = {message['id'] for message in before['messages']}
    assert len(ids) == len(before['messages']) and ids.isdisjoint(one['id'] for one in read_on(user='admin')['messages'])
    estate.api('topics/doors/messages', 'tenant', 400, after=before['end'])


def test_waiting_followers_hold_no_reader_and_hear_only_of_their_own_site():
    def wait(end):
        while not (answer := ask(after=end, wait_ms=30_000))['messages']:
            end = answer['next'] or answer['end']
            empty.append(answer)
        return states(answer)

    empty, end = [], read_on()['end']
    with ThreadPoolExecutor(20) as pool:
        followers = [pool.submit(wait, end) for _ in range(20)]
        for number in range(5):
            deliver('south', f'neighbour {number}')
        assert any(device['values'] for device in estate.api('devices', 'tenant', values=1)['devices'])
        deliver('north', 'own')
        assert [follower.result() for follower in followers] == [['own']] * 20
    assert len(empty) < 5 * 20, "the neighbour's events end a wait"
    assert ask(after=read_on()['end'], wait_ms=100)['messages'] == []
    for query in ({'wait_ms': 30_001}, {'wait_ms': 1, 'order': 'newest'}, {'wait_ms': 1, 'cursor': end}):
        estate.api('topics/climate/messages', 'tenant', 400, **query)


def test_a_follower_gets_a_large_event_whole_and_by_the_id_of_a_search():
    end, large = read_on('doors')['end'], 'large' * 5_000
    deliver('north', large, topic='doors')
    followed, [searched] = read_on('doors', after=end), ask('doors', wait_ms='', after=end)['messages']
    assert states(followed) == [large]
    assert searched['truncated'] and searched['id'] == followed['messages'][0]['id']


def test_a_cursor_that_has_passed_the_events_of_a_new_site_says_so():
    def label_south(region):
        estate.edgelog(
            'produce', 'edgelog.sites', '--key', 'labels/south', lines=json.dumps({'v': 1, 'labels': {'region': region}}) + '\n'
        )

    grown, same = read_on(user='caretaker')['end'], read_on()['end']
    label_south('north')
    until(lambda: read_on(user='caretaker', key='south/')['messages'], 'the caretaker has the site')
    told = ask(user='caretaker', after=grown, wait_ms=100)
    assert told.get('scope_changed') and 'scope_changed' not in ask(user='caretaker', after=told['end'])
    assert 'scope_changed' not in ask(after=same)
    label_south('south')


def latest_values(_):
    with contextlib.closing(http.client.HTTPConnection('127.0.0.1', estate.console.port, timeout=SECONDS)) as connection:
        connection.request('GET', '/api/v1/devices?values=1&key=north/lobby', headers=basic('tenant'))
        reply = connection.getresponse()
        answer = json.load(reply)
    if reply.status == 429:
        assert int(reply.headers['Retry-After']) > 0
    else:
        assert 'busy' not in answer['values_error']
        assert answer['devices'][0]['values'] or answer['devices'][0]['values_unreadable'], answer
    return reply.status


def test_parallel_callers_get_their_values_or_a_refusal():
    with ThreadPoolExecutor(8) as pool:
        assert 200 in list(pool.map(latest_values, range(30)))


def test_a_login_whose_readers_are_stuck_is_refused_and_alarms_still_open():
    if not estate.ours:
        return
    restart_console()  # The session is then fresh, and needs no broker.
    until(lambda: estate.api('devices', 'tenant')['devices'], 'the devices are known')
    broker = estate.log.cluster.processes[0].child.pid
    with ThreadPoolExecutor(40) as pool:
        os.kill(broker, signal.SIGSTOP)
        try:
            assert 429 in (call.result() for call in as_completed([pool.submit(latest_values, n) for n in range(40)]))
            assert estate.api('alarms', 'tenant')['matching'] == 2
        finally:
            os.kill(broker, signal.SIGCONT)


def test_newest_first_goes_by_event_time_unless_told_otherwise():
    now, hour = now_ms(), 3_600_000
    estate.edgelog('topic', 'create', 'late', '--partitions', '1')
    estate.edgelog(
        'produce',
        'late',
        '--header',
        f'edgelog.time={now - 2 * hour}',
        '--header',
        'edgelog.clock=ok',
        lines='{"state":"late"}\n',
    )
    for begin, found_by in ((now - hour, 'timestamp'), (now - 3 * hour, 'event_time'), (now - 5 * hour, None)):
        for by in ('', 'timestamp', 'event_time'):
            answer = ask('late', 'admin', wait_ms='', order='newest', from_ms=begin, to_ms=begin + 2 * hour, by=by)
            assert states(answer) == (['late'] if (by or 'event_time') == found_by else []), (begin, by)


def test_a_cursor_that_retention_has_overtaken_says_so():
    behind = read_on('doors')['end']
    deliver('north', 'deleted', topic='doors')
    current, offset = read_on('doors')['end'], read_on('doors', 'admin')['messages'][-1]['offset'] + 1
    deliver('north', 'kept', topic='doors')
    with estate.log.connect('admin') as client:
        client.call(
            'DeleteRecords', 0, timeout_ms=30_000, topics=[{'name': 'doors', 'partitions': [{'index': 0, 'offset': offset}]}]
        )
    for cursor, told in ((behind, 'retention'), (current, None)):
        answer = read_on('doors', after=cursor)
        assert (states(answer), answer.get('overtaken')) == (['kept'], told)


def test_a_topic_that_was_created_again_is_read_from_its_start():
    end = ''
    for name, told in (('first', None), ('second', 'restore')):
        estate.edgelog('topic', 'create', 'again', '--partitions', '1')
        estate.edgelog('produce', 'again', lines=json.dumps({'state': name}) + '\n')
        answer = read_on('again', 'admin', after=end)
        assert (states(answer), answer.get('overtaken')) == ([name], told)
        assert ask('again', 'admin', after='1')['messages'] == [], 'a cursor of version 0.7 still works'
        end = answer['end']
        estate.edgelog('topic', 'delete', 'again', '--yes')


def test_the_example_gets_each_event_once_through_kills_and_none_of_the_neighbour():
    folder = write_text(estate.folder / 'app/tenant.password', password_of('tenant')).parent
    example = estate.start(
        'example',
        'env',
        '-C',
        folder,
        'no_proxy=*',
        sys.executable,
        harness.ROOT / 'examples/follow_building.py',
        estate.console.url,
        'tenant',
        'climate',
    )
    for number, fault in enumerate((lambda: None, restart_console, lambda: (kill_log(), estate.log.start()), restart_console)):
        for half in range(2):
            for site in ('south', 'north'):
                estate.send(site, *({'stream': 'climate', 'device': 'hall', 'state': f'{number}-{half}-{n}'} for n in range(40)))
            if half == 0:
                fault()
        until(lambda last=f'{number}-1-39': example.must_run() or last in example.log.read_text(), example.tail)
    wanted = [one['value'] for one in read_on(user='admin', key='north/')['messages']]
    # It prints what it gets, so its table's key cannot hide a repeat.
    assert [line.split(' ', 3)[3] for line in example.log.read_text().splitlines() if line[0].isdigit()] == wanted
    assert 'south' not in example.log.read_text() and 'overtaken' not in example.log.read_text()
    with contextlib.closing(sqlite3.connect(folder / 'climate.db')) as db:
        until(
            lambda: [value for (value,) in db.execute('SELECT value FROM events ORDER BY rowid')] == wanted, 'it has stored them'
        )
    example.stop()


def test_after_a_restore_the_cursor_says_so_and_no_id_names_two_events():
    if not estate.ours:
        return
    data, copy, before = estate.log.cluster.directory(0), estate.folder / 'copy', read_on()['end']
    estate.log.stop()
    shutil.copytree(data, copy)
    estate.log.start()
    deliver('north', 'lost 1', 'lost 2')
    lost = read_on(after=before)
    kill_log()
    shutil.rmtree(data)
    copy.rename(data)
    estate.log.start()
    restart_console()
    new = [f'new {number}' for number in range(5)]  # The log grows past the cursor.
    deliver('north', *new)
    again, known = read_on(after=lost['end']), {one['id']: one['value'] for one in lost['messages']}
    assert again['overtaken'] == 'restore'
    assert states({'messages': [one for one in again['messages'] if one['id'] not in known]}) == new
    assert 'overtaken' not in read_on(after=before) and 'overtaken' not in read_on(after=again['end'])
