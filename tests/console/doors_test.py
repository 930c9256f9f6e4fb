"""Logbooks, periods and door rules, from the terminals' posts to the console's API."""

import csv
import io
import json
from datetime import datetime

import pytest

from tests.compat.batches import batch
from tests.console import school
from tests.console.school import BACK, FRONT, GYM, at, hikvision, logbook, ms
from tests.support import harness
from tests.support.apache_kafka import require_log
from tests.support.building import MARKUP
from tests.support.estate import BASE, basic, estate
from tests.support.world import now_ms, until

pytestmark = [pytest.mark.again('apache_kafka', '--log', 'apache-kafka')]
THE_DAY = {'from_ms': ms('00:00'), 'to_ms': ms('23:59')}


@pytest.fixture(scope='module', autouse=True)
def opened_school():
    require_log()
    with school.opened(harness.options.bin, harness.options.log):
        yield


def sentences(**query):
    return [(row['door'], row['sentence']) for row in logbook(**query)['rows']]


def produce(topic, key, values, times, headers=()):
    records = batch(
        [json.dumps(value).encode() for value in values], timestamps=times, keys=[key.encode()] * len(values), headers=headers
    )
    with estate.log.connect('admin') as client:
        assert client.produce(topic, records)['error'] == 0


def test_a_door_has_one_timeline_of_all_its_keys_and_a_name_only_beside_its_own_entry():
    rows = logbook(key=BACK, from_ms=ms('17:00'))['rows']
    assert [(row['event'], row['person_name']) for row in rows] == [
        ('closed', ''),
        ('forced', ''),
        ('closed', ''),
        ('opened', ''),
        ('badge', 'Staff Two'),
    ]
    assert sentences(key=BACK, text='staff two') == [('Back door', 'Staff Two was let in by card')]


def test_the_four_questions():
    assert logbook(**THE_DAY)['counts'] == {'all': 18, 'entries': 6, 'refused': 1, 'open': 1, 'forced': 1, 'night': 5}
    assert sentences(show='refused') == [
        ('Gym', 'Visitor 1 was refused entry with a PIN'),
        ('Front door', 'The holder of card 4E123456 was refused entry by card'),
    ]
    assert sentences(show='forced') == [('Back door', 'The door was forced open')]
    assert sentences(show='open', from_ms=ms('11:00'), to_ms=ms('11:01')) == [('Back door', 'The door stood open for 1 h 35 min')]
    # The site's zone counts, and not the browser's.
    night = sentences(show='night', night='03:13-03:14', zone='Pacific/Auckland', **THE_DAY)
    assert night[-1] == ('Front door', 'Cleaner was let in by card')


def test_an_opening_that_arrived_before_the_period_is_found():
    hour, now = 3_600_000, now_ms()
    estate.edgelog('topic', 'create', 'hatches', '--partitions', '1')
    produce(
        'hatches',
        'school/roof',
        [{'open': True}, {'open': True}, {'open': False}],
        [now - 9 * hour, now - 5 * hour, now - hour],
        [(b'edgelog.origin', bytes(16))],
    )
    asked = {'user': 'admin', 'key': 'school/roof', 'show': 'open', 'from_ms': now - 2 * hour}
    assert until(lambda: sentences(**asked), 'the hatch is known') == [('roof', 'The door stood open for 8 h')]


def test_the_download_is_in_order_of_time_and_has_no_formula():
    text = logbook(route='logbook-csv', show='entries', zone=school.ZONE.key, **THE_DAY)['csv']
    rows = list(csv.DictReader(io.StringIO(text.removeprefix('\ufeff'))))
    assert [(row['event_time'][11:16], row['person_name'], row['result']) for row in rows[1:4]] == [
        ('07:41', 'Staff One', 'granted'),
        ('08:02', f"'={MARKUP}", 'granted'),
        ('09:15', '', 'denied'),
    ]
    assert rows[0]['person_name'] == 'Cleaner'
    estate.await_entry(user='office', action='download', topic='doors', site='school', detail='showing entries')


def test_the_download_says_what_it_may_lack():
    def caveats(user='office', **period):
        text = logbook(user, 'logbook-csv', zone=school.ZONE.key, **period)['csv']
        rows = csv.DictReader(io.StringIO(text.removeprefix('\ufeff')))
        return [(row['event_time'][11:16], row['sentence']) for row in rows if row['event'] == 'incomplete']

    gap = {
        'agent': 'school',
        'reason': 'overflow',
        'stream': 'doors',
        'count': 3,
        'first_ts': ms('14:00'),
        'last_ts': ms('15:00'),
    }
    estate.run('topic', 'create', 'edgelog.gaps')
    estate.edgelog('produce', 'edgelog.gaps', '--key', 'school', lines=json.dumps(gap) + '\n')
    assert caveats(**THE_DAY) == [('14:00', 'Lines may be missing. The site lost events during the next 1 h, in doors')]
    assert caveats(from_ms=ms('16:00'), to_ms=ms('17:00')) == []
    assert 'may not read' in caveats('fitter', **THE_DAY)[-1][1]
    assert 'may have been deleted' in caveats()[-1][1]


@pytest.mark.full
def test_a_long_logbook_is_whole_and_its_cursor_serves_nobody_else():
    count, now = 20_000, now_ms()
    for first in range(0, count, 5000):
        cards = range(first, first + 5000)
        produce('doors', 'school/turnstile', [{'event': 'badge', 'card': str(n)} for n in cards], [now - n for n in cards])
    asked = {'key': 'school/turnstile', 'skip': count - 2}
    cursor = estate.api('logbook/school', 'admin', **asked)['next']
    assert estate.api('logbook/school', 'fitter', **asked, cursor=cursor)['matching'] == 0
    assert [row['card'] for row in logbook('admin', **asked)['rows']] == ['19998', '19999']


def test_rights_and_the_trail_cover_a_logbook():
    without_topic = logbook('fitter')
    assert (without_topic['rows'], without_topic['lacks_rights']) == ([], True)
    assert not logbook(text='Cleaner')['lacks_rights']
    estate.api('logbook/school', 'caretaker', 404)
    estate.await_entry(user='office', action='search', topic='doors', site='school', detail='filtered by text')
    assert 'Cleaner' not in json.dumps(estate.trail())
    assert estate.api('alerts', 'caretaker', site='school')['site_unknown']


def test_a_console_shows_an_unresolved_letter_only_if_it_may_read_its_topic():
    estate.run('topic', 'create', 'edgelog.dead-letters')
    letters = [{'reason': 'unresolved', 'stream': topic, 'payload': f'from-{topic}'} for topic in ('doors', 'climate')]
    produce('edgelog.dead-letters', 'school/late', letters, [now_ms()] * 2)
    estate.add_user('narrow', 'console', '--topics', 'climate')
    narrow = estate.start_console(BASE + 802, '--logins', user='narrow')
    for route in ('messages', 'csv'):

        def read(console, route=route):
            return estate.request(f'/api/v1/topics/edgelog.dead-letters/{route}', basic('admin'), console=console)[1]

        until(lambda: 'from-doors' in read(estate.console), 'a console of all topics shows it')
        until(lambda: 'from-climate' in read(narrow), 'the narrow console shows its own topic')
        assert 'from-doors' not in read(narrow)
    for topics, is_warned in ('climate', False), ('edgelog.*', True):
        added = estate.run('user', 'add', 'support', '--role', 'reader', '--topics', topics, '--no-password')
        assert (added.returncode, 'events of every topic' in added.stderr) == (0, is_warned)


@pytest.mark.parametrize('query', [{'show': 'who'}, {'night': '22-6'}, {'from_ms': 5, 'to_ms': 5}])
def test_a_wrong_question_is_refused(query):
    estate.api('logbook/school', 'office', 400, **query)


def steps(path, **query):
    found = [estate.api(path, 'office', **query)]
    while found[-1]['next']:
        found.append(estate.api(path, 'office', **query, cursor=found[-1]['next']))
    return found


def test_tables_and_downloads_go_by_when_things_happened():
    def times(**query):
        return [one['event_ms'] for step in steps('topics/doors/messages', text='Cleaner', **query) for one in step['messages']]

    night = {'from_ms': ms('01:00'), 'to_ms': ms('04:00')}
    assert times(**night, by='event_time') == times(**night, order='newest') == times(key=FRONT, with_parts=1) == [ms('03:13')]
    assert times(from_ms=ms('23:59'), by='event_time') == times(key='school/fro', with_parts=1) == []
    assert sum(step['events'] for step in steps('topics/doors/csv', **night, by='event_time')) == 3


def test_a_script_that_asks_for_what_came_since_a_time_gets_late_uploads():
    since = {'text': 'Cleaner', 'from_ms': ms('23:59')}
    assert sum(len(step['messages']) for step in steps('topics/doors/messages', **since)) == 1
    assert sum(step['events'] for step in steps('topics/doors/csv', **since)) == 1


def test_an_uncertain_time_is_marked():
    produce('doors', 'school/shed', [{'event': 'doorbell'}], [now_ms()], [(b'edgelog.uncertain', b'clock')])
    assert logbook('admin', key='school/shed')['rows'][0]['time_uncertain']
    assert estate.api('topics/doors/messages', 'admin', key='school/shed', limit=1)['messages'][0]['time_uncertain']
    [row] = csv.DictReader(io.StringIO(estate.edgelog('consume', 'doors', '--key', 'school/shed', '--csv')))
    assert row['time_uncertain'] == 'true'


def test_a_chart_takes_the_last_of_a_repeated_member():
    estate.edgelog('produce', 'climate', '--key', 'school/twice', lines='{"c":10,"c":99}\n')
    [point] = estate.api('topics/climate/series', 'admin', key='school/twice')['points']
    assert (point['count'], point['mean']) == (1, 99)


def test_a_caretaker_and_the_command_set_the_same_rules_for_doors():
    def limit(user='office', **form):
        return estate.post('acts/limit', basic(user), key=GYM, **form)[0]

    def raised(title):
        return [one for one in estate.api('alarms', 'office')['alarms'] if one['title'] == title]

    assert limit('fitter', test='open', for_ms=1000) == limit(test='open') == limit(test='entry', hours='6-7') == 400
    assert limit(test='entry', hours='22:00-06:00', zone='../x') == 400
    assert estate.run('device', 'set', FRONT, '--entry-between', '25:00-06:00').returncode == 2
    assert limit(test='open', for_ms=1000) == limit(test='entry', hours='22:00-06:00') == 200
    done = estate.run('device', 'set', 'school/', '--open-for', '10m', '--entry-between', '23:59-00:00')
    assert (done.returncode, 'warning' in done.stderr) == (0, False), done.stderr

    def listed():
        page = estate.api('devices', 'office', key=GYM, values=1)
        return {rule['condition'] for rule in page['limits'] + page['operator_limits']}

    until(
        lambda: (
            listed()
            == {
                'open for more than 1 s',
                'any entry between 22:00 and 06:00',
                'open for more than 10 min',
                'any entry between 23:59 and 00:00',
            }
        ),
        lambda: f'all rules are among {listed()}',
    )

    def enter_late():  # A rule applies from the first event after `watch` has read it.
        hikvision('side', at('23:59:30'), school.GRANTED, cardNo=datetime.now(school.ZONE).isoformat())
        return raised('Entry between 23:59 and 00:00')

    assert until(enter_late, 'the entry raises an alarm')[0]['since_ms'] == ms('23:59:30')
    school.unifi('device.dps_status', status='open')
    until(lambda: raised('Open for more than 1 s'), 'the open door raises an alarm')
    assert 'any entry' in estate.edgelog('device', 'set', 'school/', '--field', 'entry', '--remove')


def test_an_entry_that_another_topic_has_overtaken_raises_its_alarm():
    key, of_agent = 'school/cellar', [(b'edgelog.origin', bytes(16))]
    estate.edgelog('device', 'set', key, '--entry-between', '01:00-02:00')

    def enter(topic, at_ms):
        produce(topic, key, [{'event': 'badge', 'result': 'granted'}], [at_ms], of_agent)

    def onsets():
        return [one['since_ms'] for one in estate.api('alarms', 'admin')['alarms'] if '01:00 and 02:00' in one['title']]

    enter('climate', ms('01:30'))
    until(onsets, 'the later entry raises an alarm')
    enter('doors', ms('01:10'))
    until(lambda: ms('01:10') in onsets(), 'the earlier entry raises an alarm too')


def test_logbooks_and_alarms_are_readable_after_a_topic_of_its_site_was_created_again():
    estate.edgelog('topic', 'create', 'meters', '--partitions', '1')
    produce(
        'meters',
        'school/meter',
        [{'energy_kwh': n, 'tamper': n == 4} for n in range(5)],
        [now_ms()] * 5,
        [(b'edgelog.origin', bytes(16))],
    )
    until(lambda: 'energy_kwh' in json.dumps(estate.api('devices', 'admin', key='school/meter', values=1)), 'the meter is listed')
    until(lambda: 'school/meter' in estate.edgelog('alert', 'list'), 'its alarm is listed')
    estate.edgelog('topic', 'delete', 'meters', '--yes')
    estate.edgelog('topic', 'create', 'meters', '--partitions', '1')
    assert sentences(user='admin', show='forced') == [('Back door', 'The door was forced open')]
    listed = estate.run('alert', 'list')
    assert (listed.returncode, 'school/meter' in listed.stdout) == (0, True), listed
    assert 'unreadable' not in (listed.stdout + listed.stderr).lower()
    assert not estate.api('alarms', 'admin', values=1)['values_error']
    estate.edgelog('topic', 'delete', 'meters', '--yes')
