"""What a caretaker sets on a device stays with it, and is not lost when the state changes meanwhile."""

import pytest

from tests.support.estate import basic, estate, until

pytestmark = pytest.mark.usefixtures('furnished_estate')


def act(path, status=200, /, **form):
    got, answer = estate.post(f'acts/{path}', basic('admin'), **form)
    assert got == status, answer
    return answer.get('message')


def page_of(name):
    return estate.api('devices', 'admin', key=f'north/{name}', values=1)


def report(**degrees):
    estate.send('north', *({'stream': 'climate', 'device': name, 'temperature_c': c} for name, c in degrees.items()))
    for name, c in degrees.items():
        until(lambda name=name, c=c: c in [v['value'] for one in page_of(name)['devices'] for v in one['values']], name)


def test_a_limit_is_tried_at_once_and_stays_with_its_device():
    report(**{'canteen': 14, 'canteen/freezer': -20.5})
    form = {'key': 'north/canteen', 'field': 'temperature_c', 'test': 'below'}
    assert 'already beyond' in act('limit', **form, limit=15)
    (limit,) = until(lambda: page_of('canteen')['limits'], 'the limit is read')
    values = [v for name in ('canteen', 'canteen/freezer') for v in page_of(name)['devices'][0]['values']]
    assert [(v['key'], v['beyond']) for v in values if 'beyond' in v] == [('north/canteen', 'temperature_c below 15')]
    report(**{'canteen/freezer': -21, 'canteen/new fridge': 4, 'canteen': 13})
    until(lambda: page_of('canteen')['devices'][0]['alarms'], 'the canteen is cold')
    history = estate.api('alerts', 'admin', values=1, text='below')['alerts']
    assert [one['device_key'] for one in history] == ['north/canteen']

    act('limit', **form, limit=10, replaces=limit['id'])
    until(lambda: [one['limit'] for one in page_of('canteen')['limits']] == ['10'], 'it is changed')
    act('limit', **form, limit=10, replaces=limit['id'])  # as after a lost answer


def test_a_room_has_one_spelling_and_one_temperature():
    report(wall=20.8, chest=-19.8)
    act('name', key='north/wall', room='Kitchen')
    until(lambda: page_of('wall')['devices'][0]['room'], 'the room is read')
    act('name', key='north/chest', room='kitchen')
    until(lambda: page_of('chest')['devices'][0]['room'] == 'Kitchen', 'both are in one room')
    found = estate.api('devices', 'admin', site='north', values=1)['temperatures']
    assert [(one['temperature_c'], one['sensors']) for one in found if one['is_room']] == [
        (20.8, [{'device': 'north/wall', 'name': 'temperature_c'}])
    ]


def test_a_note_is_kept_if_its_alarm_ends_while_it_is_typed():
    (alarm,) = page_of('lobby-smoke')['devices'][0]['alarms']
    estate.send('north', {'stream': 'climate', 'device': 'lobby-smoke', 'smoke': False})
    until(lambda: not page_of('lobby-smoke')['devices'][0]['alarms'], 'the alarm ends')
    act('acknowledge', 404, id=alarm['id'], take=True)
    assert 'ended meanwhile' in act('acknowledge', id=alarm['id'], take=True, note='Burnt toast')
    until(lambda: 'Burnt toast' in [one['note'] for one in estate.api('alerts', 'admin')['alerts']], 'the history has it')


def test_a_list_that_is_saved_as_a_file_is_a_download_in_the_trail():
    estate.api('agents', 'admin', download=1)
    estate.await_entry(user='admin', action='download', detail='/api/v1/agents')
