"""`edgelog import` reads the habits of utilities' portals, door terminals, dashboards and spreadsheets."""

import json

import pytest

from tests.cli.import_files_test import AMSTERDAM, events, ms, run
from tests.support.world import world

pytestmark = pytest.mark.usefixtures('opened_world')

AT = ms('2024-03-13T12:00Z')


def test_each_cell_is_the_same_time():
    cells = [
        '13.3.2024 13.00', '13.3.2024 klo 13.00.00', '2024. 03. 13. 13:00', '2024年3月13日 13:00', '13.03.2024 13:00 Uhr',
        '13.03.2024 - 13:00', 'Wed, 13 Mar 2024 12:00:00 GMT', '2024-03-13 13:00:00 +0100 CET', '2024-03-13 14:00 EET',
        '13.03.2024 13:00 - 13.03.2024 14:00', '2024-03-13 13:00 to 2024-03-14 13:00', '13/03/2024 1:00 p. m.',
        '2024-03-13 06:00-06:00', '13-Mar-24 8:00:00 AM EDT', '2024-03-13 07:00 GMT-05:00',
    ]  # fmt: skip
    file = 'time;count\n' + ''.join(f'{cell};1\n' for cell in cells)
    assert [at for _, at, _ in events(file, *AMSTERDAM)] == [AT] * len(cells)


@pytest.mark.parametrize('header, cells', [
    ('Datum;Zeit', '13.03.2024;13:00 - 13:15'),
    ('Datum;Zeit', '13.03.2024;13:00-14:00'),
    ('Time', '2024-03-13 13:00-14:00'),
    ('Datum;Zeit', '13.03.2024 00:00:00;13:00'),
    ('Date;Time', '3/13/2024 12:00:00 AM;12/30/1899 13:00:00'),
    ('Date;Time;AM/PM', '3/13/2024;1:00;PM'),
    ('Date;Time', '20240313;130000'),
    ('Date;Time', '2024-03-13;1300'),
    ('Fecha;Hora', '13/03/2024;13'),
    ('Pvm;Klo', '13.3.2024;13.00'),
    ('year;month;day;hour;minute', '2024;3;13;13;0'),
    ('Time', '45364,541667'),
    ('Date;Time', '45364;13:00'),
    ('MESS_DATUM', '2024031313'),
    ('Date/time UTC', '2024-03-13 12:00'),
    ('start', '1710331200.0'),
])  # fmt: skip
def test_the_columns_make_up_the_same_time(header, cells):
    assert events(f'{header};count\n{cells};7\n', *AMSTERDAM) == [('export', AT, {'count': 7})]


@pytest.mark.parametrize('indent', [None, 2])
def test_objects_may_stand_in_arrays(indent):
    value = {'note': '"}\\', 'attributes': {'n': 1}}
    file = json.dumps([[{'time': AT, 'device': device, **value}] * 2 for device in 'ab'], indent=indent)
    assert events(file) == [(device, AT, value) for device in 'aabb']
    assert 'not closed' in run(file[:-20], code=1).stderr


@pytest.mark.parametrize('header, cells', [('1/2/11', ''), ('b,Notes', '2,read by hand')])
def test_a_silent_meter_or_a_remark_leaves_a_table_wide(header, cells):
    file = f'time,1/2/10,{header}\n' + f'2024-03-13T12:00Z,1,{cells}\n' * 2
    assert events(file)[0] == ('1/2/10', AT, {'value': 1})


def test_the_last_column_of_a_day_may_be_the_next_midnight():
    assert events('Date,12:00,00:00\n2024-03-13,1,2\n', '--zone', 'UTC')[1][1] == ms('2024-03-14T00:00Z')


def test_a_duration_is_no_time_of_day_and_an_unreadable_one_is_not_midnight():
    assert events('Date,Duration\n2024-03-13,01:30\n', '--zone', 'UTC')[0][1] == ms('2024-03-13T00:00Z')
    assert '"2024-03-13 noon" is no time' in run('Date,Time,n\n2024-03-13,noon,1\n', *AMSTERDAM, code=1).stderr


@pytest.mark.parametrize('file', [
    'Meter;Giorno;13:00-13:15;13:15-13:30;13:30-13:45\nmain;13/03/2024;1;;2\n',
    'entity_id,2024-03-13T12:00:00.000Z,2024-03-13T12:30:00.000Z\nmain,1,2\n',
])  # fmt: skip
def test_times_in_the_header_are_no_devices(file):
    assert events(file, *AMSTERDAM) == [('main', AT, {'value': 1}), ('main', AT + 1_800_000, {'value': 2})]


def test_numbers_may_have_their_units():
    file = 'From,To,hall,attic\n2024-03-13 13:00,2024-03-13 14:00,21.5 °C,72 °F\n'
    assert events(file, *AMSTERDAM)[1] == ('attic', AT, {'value': 72, 'value_unit': '°F'})
    assert events(file, *AMSTERDAM, '--field', '*=temperature_c') == [
        ('hall', AT, {'temperature_c': 21.5}),
        ('attic', AT, {'state': '72 °F'}),
    ]


@pytest.mark.parametrize('header, row, device, value', [
    ('EnNo\t\tName\t\tDateTime\t', '0012\tx\t2024/03/13  13:00:00', 'export', {'enno': '0012', 'name': 'x'}),
    ('Time,Person,Card', '2024-03-13 13:00,\'0012,="0007"', 'export', {'person': '0012', 'card': '0007'}),
    ('Time,Meter Number,kWh,NOTES', '2024-03-13 13:00,17,2', '17', {'kwh': 2}),
    ('name,tags,time,value', 'air,room=a,1710331200000000000,2', 'air/room=a', {'value': 2}),
    ('#datatype tag,double,dateTime:RFC3339\nroom,co2,time', 'a,2,2024-03-13T12:00:00Z', 'a', {'co2': 2}),
])  # fmt: skip
def test_headers_and_cells_as_products_write_them(header, row, device, value):
    assert events(f'{header}\n{row}\n{row}\n', *AMSTERDAM) == [(device, AT, value)] * 2


def test_a_second_download_is_the_same_device():
    for name, written in (('door.csv', 1), ('door (1).csv', 0), ('door(2).csv', 0)):
        (world.folder / name).write_text(f'time,card\n{AT},007\n')
        assert world.rows('import', world.folder / name, '--site', 'ams', '--topic', 'twice', '--yes')[0]['written'] == written


def test_a_renamed_file_is_no_new_device_unless_it_is_named():
    def imported(name, *flags, code=0):
        (world.folder / name).write_text(f'time,card\n{AT},007\n')
        done = world.run('import', world.folder / name, '--site', 'ams', '--topic', 'renamed', '--yes', *flags, code=code)
        assert code == 0 or 'if the file was renamed' in done.stderr
        return [key for key, *_ in world.read('renamed')]

    assert imported('door.csv') == imported('copy.csv', code=1) == imported('copy.csv', '--name', 'door') == ['ams/door']
    assert imported('gate.csv', '--name', 'gate') == imported('door.csv') == ['ams/door', 'ams/gate']


@pytest.mark.parametrize('day, hours, first', [
    ('2024-10-27', range(1, 26), '2024-10-26T23:00Z'),
    ('2024-10-27', range(25), '2024-10-26T22:00Z'),
    ('2024-10-27', [1, 2, *range(2, 25)], '2024-10-26T23:00Z'),
    ('2024-03-31', range(1, 24), '2024-03-31T00:00Z'),
    ('2024-03-31', range(23), '2024-03-30T23:00Z'),
    ('2024-03-31', [0, 1, *range(3, 24)], '2024-03-30T23:00Z'),
    ('2024-03-31', [1, 2, *range(4, 25)], '2024-03-31T00:00Z'),
])  # fmt: skip
def test_counted_hours_and_those_of_the_clock_follow_each_other_when_it_changes(day, hours, first):
    file = 'Fecha;Hora;kWh\n' + ''.join(f'{day};{hour};1\n' for hour in hours)
    assert [at for _, at, _ in events(file, *AMSTERDAM)] == [ms(first) + n * 3_600_000 for n in range(len(hours))]


def test_a_second_table_does_not_get_the_names_of_the_first():
    file = f'name,time,co2\nair,{AT},600\nname,time,kwh\nmain,{AT},2\n'
    assert ':3: a table with other columns begins' in run(file, code=1).stderr
