"""What a caretaker sets on a device stays with it, and is not lost when the state changes meanwhile."""

import pytest

from tests.support.estate import PROXY_SECRET, basic, bearer, estate, password_of, until

pytestmark = pytest.mark.usefixtures('furnished_estate')


def act(path, status=200, /, **form):
    got, answer = estate.post(f'acts/{path}', basic('admin'), **form)
    assert got == status, answer
    return answer.get('message')


def page_of(name):
    return estate.api('devices', 'admin', key=f'north/{name}', values=1)


def alarms_of(name):
    return [alarm['title'] for alarm in page_of(name)['devices'][0]['alarms']]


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
    until(lambda: alarms_of('canteen') == ['temperature_c below 15'], 'the canteen is cold, without a further value')
    report(**{'canteen/freezer': -21, 'canteen/new fridge': 4, 'canteen': 13})
    history = estate.api('alerts', 'admin', values=1, text='below')['alerts']
    assert [one['device_key'] for one in history] == ['north/canteen']
    own = estate.api('topics/climate/messages', 'admin', key='north/canteen', one_device=1)['messages']
    assert [one['key'] for one in own] == ['north/canteen'] * 2

    act('limit', **form, limit=14, replaces=limit['id'])
    until(lambda: alarms_of('canteen') == ['temperature_c below 14'], 'the changed limit has its alarm')
    act('limit', **form, limit=14, replaces=limit['id'])  # as after a lost answer


def test_an_operators_limit_is_tried_at_once_and_asks_before_it_covers_another_device():
    report(**{'bakery': 14, 'bakery/chiller': 4, 'oven-1': 260, 'oven-2': 180})
    estate.edgelog('device', 'set', '*/oven-*', '--field', 'temperature_c', '--above', '250')
    until(lambda: alarms_of('oven-1') == ['temperature_c above 250'], 'a pattern judges the latest value')

    limit = 'device', 'set', 'north/bakery', '--field', 'temperature_c', '--below', '15'
    refused = estate.run(*limit)
    assert refused.returncode == 2 and 'would also judge 1 other device' in refused.stderr
    assert 'north/bakery/chiller' in refused.stderr and page_of('bakery')['operator_limits'] == []
    estate.edgelog('device', 'set', 'north/bakery/chiller', '--field', 'temperature_c', '--below', '0')
    estate.edgelog(*limit)
    until(lambda: alarms_of('bakery') == ['temperature_c below 15'], 'the bakery is cold')
    assert alarms_of('bakery/chiller') == alarms_of('oven-2') == []


def test_a_lorawan_device_has_its_own_name_in_alarms_and_tables():
    estate.send('north', {'stream': 'climate', 'device': 'a840', 'dev_eui': 'a840', 'name': 'Sump', 'water_leak': True})
    (alarm,) = until(lambda: estate.api('alarms', 'admin', values=1, text='leak')['alarms'], 'it leaks')
    named = estate.api('topics/climate/messages', 'admin', key='north/a840', names=1)['device_names']
    assert (alarm['device'], named) == ('Sump', {'north/a840': 'Sump'})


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


def test_whoever_was_signed_in_keeps_the_last_known_state_while_the_log_is_down():
    session = bearer(estate.post('login', user='caretaker', password=password_of('caretaker'))[1]['token'])
    admin = bearer(estate.post('login', user='admin', password=password_of('admin'))[1]['token'])
    proxied = basic('caretaker', PROXY_SECRET)
    assert estate.api('lake', admin)['shows_token'] and estate.api('sites', proxied)['sites']
    estate.log.stop()
    until(lambda: estate.api('sites', session)['log_error'], 'the console notices')
    for person in (session, proxied):
        first, later = estate.api('sites', person), estate.api('sites', person)
        assert [site['name'] for site in later['sites']] == ['north']
        assert first['updated_ms'] == later['updated_ms'] < later['now_ms'] and later['down']['log']
        assert 'only the last known state' in estate.api('devices', person, 503)['error']

    # Nobody can tell now whether these logins still exist, so they get nothing that is not in that state.
    assert not estate.api('lake', admin)['shows_token']
    estate.api('alarms', admin, 403, values=1)
    assert estate.post('acts/mute', admin, site='north', for_ms=60_000, why='Drill')[0] == 503
