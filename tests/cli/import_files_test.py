"""Which events `edgelog import` makes of a file, and what it says about one that it cannot read."""

import gzip
import itertools
import json
from datetime import datetime

import pytest

from tests.support.world import world

pytestmark = pytest.mark.usefixtures('opened_world')

AMSTERDAM = '--zone', 'Europe/Amsterdam'
TOPICS = (f'file-{n}' for n in itertools.count())
EIGHT = '2024-03-01T08:00Z'


def ms(time):
    return round(datetime.fromisoformat(time).timestamp() * 1000)


def run(content, *flags, topic='unused', code=0):
    path = world.folder / 'export.csv'
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    return world.run('import', path, '--site', 'ams', '--topic', topic, *flags, code=code)


def events(content, *flags):
    topic = next(TOPICS)
    run(content, *flags, '--yes', topic=topic)
    return [
        (key.removeprefix('ams/'), int(headers['edgelog.time']), json.loads(value)) for key, value, headers in world.read(topic)
    ]


PLAIN = 'time,room,temperature_c\n2024-03-01 09:00,café,21.125\n2024-03-13 13:30,hall,-3.5\n'
GERMAN = 'Datum;Uhrzeit;Raum;Temperature (°C)\r\n01.03.24;09:00;café;21,125\r\n;;;\r\n13.03.24;13:30;hall;-3,5\r\n'
SPELLINGS = {
    'plain': [PLAIN],
    'gzip': [gzip.compress(PLAIN.encode())],
    'utf-16': [PLAIN.replace(',', '\t').encode('utf-16')],
    'titles': ['Export of Main St, 4\nPrinted,2024-04-01,\n\n' + PLAIN + '\n\n'],
    'german': [GERMAN.encode('cp1252'), '--encoding', 'windows-1252'],
    'american': ['Time|Room|temperature_c\n3/1/2024 9:00 AM|café|21.125\n3/13/2024 1:30 PM|hall|-3.5'],
    'compact': [PLAIN.replace('2024-03-01 09:00', '202403010900').replace('2024-03-13 13:30', '20240313T123000Z')],
    'row labels': [PLAIN.replace('\n2024-03-01', '\n"1",2024-03-01').replace('\n2024-03-13', '\n"2",2024-03-13')],
    'no header': ['1709280000\tcafé\t21.125\n1710333000000\thall\t-3.5\n', '--columns', 'time,device,temperature_c'],
    'json': ['{"ts":1709280000,"device":"café","temperature_c":21.125}\n'
             '{"temperature_c":"-3.5","note":null,"device":"hall","ts":"2024-03-13T13:30+01:00"}\n'],
}  # fmt: skip


@pytest.mark.parametrize('name', SPELLINGS)
def test_each_spelling_gives_the_same_events(name):
    assert events(*SPELLINGS[name], *AMSTERDAM) == [
        ('café', ms(EIGHT), {'temperature_c': 21.125}),
        ('hall', ms('2024-03-13T12:30Z'), {'temperature_c': -3.5}),
    ]


def test_the_history_of_home_assistant_keeps_equal_rows_and_unavailable_ones():
    rows = ['sensor.t,unavailable', 'sensor.t,21.5', 'sensor.t,21.5', 'binary_sensor.door,on']
    file = 'entity_id,state,last_changed\n' + ''.join(f'{row},2005-07-24T00:00:00.250Z\n' for row in rows)
    at = ms('2005-07-24T00:00:00.250Z')
    assert [value for *_, value in events(file)] == [{'state': 'unavailable'}, {'value': 21.5}, {'value': 21.5}, {'state': 'on'}]
    assert events(file, '--where', 'entity_id=binary*', '--field', 'state=open') == [('binary_sensor.door', at, {'open': True})]


def test_of_several_times_it_takes_those_that_tell_rows_apart():
    rows = ''.join(f'03/13/2024,03/14/2024 07:40:29,{hour}:00,{hour + 1}:00,0.5\n' for hour in (9, 10, 11))
    file = 'USAGE_DATE,REVISION_DATE,USAGE_START_TIME,USAGE_END_TIME,KWH\n' + rows
    flags = *AMSTERDAM, '--name', 'main', '--field', 'KWH=used_wh*1000'
    assert [at for _, at, _ in events(file, *flags)] == [ms(f'2024-03-13T{hour:02}:00Z') for hour in (8, 9, 10)]
    advice = run(file, *flags, '--time', 'REVISION_DATE', code=2).stderr
    assert "--time 'USAGE_START_TIME'" in advice and '--where' not in advice

    daily = 'day,uploaded_at,n\n2024-03-01,2024-03-02 07:00,1\n2024-03-02,2024-03-03 07:00,1\n'
    assert "--time 'day' or --time 'uploaded_at'" in run(daily, *AMSTERDAM, code=2).stderr
    meters = 'date,meter,installed,n\n' + ''.join(f'2024-03-01,m{n},2020-01-0{n},1\n' for n in (1, 2, 3))
    assert {at for _, at, _ in events(meters, *AMSTERDAM)} == {ms('2024-02-29T23:00Z')}


def test_a_pin_is_dropped_unless_it_is_a_gpios_and_a_unit_has_any_case():
    for pin, kept in ('774411', {}), ('17', {'pin': '17'}):
        [(_, _, value)] = events(f'time,device,pin,door_code,total\n{EIGHT},a,{pin},774411,1250.50 kwh\n')
        assert value == {**kept, 'total': 1250.5, 'total_unit': 'kWh'}


def test_each_column_of_a_wide_table_is_a_meter():
    file = 'Time;Flat 1;Flat 2\n29.02.2024 24:00;1.001;2.000,1\n01.03.2024 09:00;;n/a\n'
    midnight = ms('2024-02-29T23:00Z')
    assert events(file, *AMSTERDAM, '--field', '*=energy_wh*1000') == [
        ('Flat 1', midnight, {'energy_wh': 1_001_000}),
        ('Flat 2', midnight, {'energy_wh': 2_000_100}),
        ('Flat 2', ms(EIGHT), {'state': 'n/a'}),
    ]


def test_a_door_list_keeps_its_cards_and_names_its_broken_rows():
    file = 'Name,Card No,Time,Status,Password\n'
    file += f'x,12\nx,0012,{EIGHT},0,1\nx,7,never,0,1\nx,7,2999-01-01T00:00Z,0,1\ny,77,{EIGHT},1,1\n'
    flags = '--name', 'front', '--field', 'card no=card', '--field', 'Status=direction:0=in:1=out', '--set', 'event=badge'
    shown = run(file, *flags, '--dry-run').stdout
    for words in (':2: it has no time', ':4: "never" is no time', 'in the future', '5 rows, 2 events', 'a secret'):
        assert words in shown
    assert [value for *_, value in events(file, *flags, '--drop', 'Name')] == [
        {'card': '0012', 'direction': 'in', 'event': 'badge'},
        {'card': '77', 'direction': 'out', 'event': 'badge'},
    ]


def test_a_column_can_say_what_each_row_measures():
    file = f'time,name,level,attribute,value\n{EIGHT},lamp,1st,level,80\n{EIGHT},lamp,1st,motion,active\n'
    found = events(file, '--field-from', 'attribute', '--field', 'motion=occupied')
    assert [value for *_, value in found] == [{'level': '1st', 'level_value': 80}, {'level': '1st', 'occupied': True}]


def test_the_last_row_decides_how_the_first_is_read():
    file = 'time;device;tag;level;rain\n' + '01/03/2024 09:00;a;12;1,500;unknown\n' * 2_100 + '13/03/2024 09:00;a;012;1,5;2\n'
    assert events(file, *AMSTERDAM)[0] == ('a', ms(EIGHT), {'tag': '12', 'level': 1.5, 'extra': {'rain': 'unknown'}})


def test_both_exports_of_influxdb_give_the_same_events():
    annotated = ''.join(
        f'#group,false,false,true,false,false,true,true,true\n#datatype,string,long,dateTime,dateTime,{kind},string,string,string\n'
        f'#default,_result,,,,,,,\n,result,table,_start,_time,_value,_field,_measurement,room\n'
        f',,0,2020-01-01T00:00:00Z,{EIGHT},{value},{field},air,big hall\n\n'
        for kind, field, value in (('long', 'co2', 600), ('string', 'note', '"a, ""b"""'), ('boolean', 'fan', 'true'))
    )
    lines = ''.join(f'air,room=big\\ hall {field} 1709280000000000000\n' for field in ('co2=600i', r'note="a, \"b\""', 'fan=T'))
    values = {'co2_ppm': 600}, {'note': 'a, "b"'}, {'fan': True}
    for file in (annotated, '# DDL\nCREATE DATABASE x\n' + lines):
        assert events(file, '--field', 'co2=co2_ppm') == [('air/big hall', ms(EIGHT), {'room': 'big hall', **v}) for v in values]


@pytest.mark.parametrize('direction', [1, -1])
@pytest.mark.parametrize('clocks, minutes', [('01:00 02:00 02:00 03:00', 60), ('01:00 01:30 02:00 02:30 02:00 02:30 03:00', 30)])
def test_the_order_of_the_rows_tells_the_two_hours_of_autumn_apart(clocks, minutes, direction):
    rows = [f'2024-10-27 {clock},1\n' for clock in clocks.split()][::direction]
    times = [at for _, at, _ in events('time,count\n' + ''.join(rows), *AMSTERDAM)][::direction]
    assert times == [ms('2024-10-26T23:00Z') + n * minutes * 60_000 for n in range(len(rows))]


@pytest.mark.parametrize('content, flags, code, words', [
    (PLAIN, ['--yes'], 1, 'add --zone'),
    (PLAIN, AMSTERDAM, 2, 'add --yes'),
    (PLAIN, [*AMSTERDAM, '--field', 'temp=temperature_c'], 2, 'there is no column "temp"'),
    (PLAIN, [*AMSTERDAM, '--field', 'room=temperature_c'], 2, 'would be the field temperature_c'),
    (PLAIN.encode('cp1252'), AMSTERDAM, 2, '--encoding'),
    (gzip.compress(PLAIN.encode())[:-12], AMSTERDAM, 1, 'truncated'),
    ('time,n\n03/04/2024,1\n', AMSTERDAM, 2, '--dates day-first'),
    ('time,n\n13/04/2024,1\n04/14/2024,1\n', AMSTERDAM, 1, ':3: "04/14/2024" has day and month in another order'),
    (f'time;n\n{EIGHT};1,234\n', [], 2, '--decimal'),
    ('card,n\n1234567890,1\n', [], 2, '--time'),
    ('', [], 2, 'empty'),
    (PLAIN, [*AMSTERDAM, '--yes', '--name', '--dry-run'], 2, '--name: expected a value, got the flag --dry-run'),
], ids=itertools.count())  # fmt: skip
def test_a_doubt_stops_it_and_names_the_cause(content, flags, code, words):
    assert words in run(content, *flags, code=code).stderr
    assert 'unused' not in world.run('topic', 'list', '--names').stdout
