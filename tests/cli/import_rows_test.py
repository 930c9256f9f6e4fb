"""Rows whose times repeat, rows of mean power, and rows that omit their last cells."""

import re

import pytest
from procs import write_text

from tests.cli.import_files_test import AMSTERDAM, EIGHT, events, ms, run
from tests.support.world import world

pytestmark = pytest.mark.usefixtures('opened_world')

AMOUNTS = '--name', 'main', '--field', 'kWh=used_wh*1000'
READINGS = '--name', 'main', '--field', 'kWh=energy_wh*1000'


def hours(values, first=0):
    return ''.join(f'2024-03-01T{hour:02}:00Z,{value}\n' for hour, value in enumerate(values, first))


def test_two_amounts_for_one_time_stop_the_import_and_the_column_is_named():
    rows = ''.join(f'2024-03-01T0{n}:00Z,{2 * n},1,Import\n2024-03-01T0{n}:00Z,{2 * n + 1},3,Export\n' for n in range(5))
    file = f'time,row,kWh,Read Type\n{rows}'
    said = run(file, *AMOUNTS, '--yes', code=2).stderr.splitlines()[-1]
    assert re.search(r"""csv:3: .*csv:2.*column "Read Type": "Import" and "Export".*--where 'Read Type=Import'.*--device""", said)
    assert sum(value['used_wh'] for *_, value in events(file, *AMOUNTS, '--where', 'Read Type=Import')) == 5000
    assert len(events(file, *AMOUNTS, '--device', 'Read Type')) == len(events(file, *AMOUNTS, '--anyway')) == 10


def test_two_exports_that_were_joined_stop_the_import():
    file = 'time,kWh\n' + hours([1, 2, 1, 2]) + hours([1, 2, 3], 2)
    assert re.search('csv:6: .*csv:4.*No other column', run(file, *AMOUNTS, '--yes', code=2).stderr)


def test_two_counters_in_one_column_are_not_sent_to_the_field_of_amounts():
    rows = ''.join(f'2024-03-01T0{n}:00Z,{900 + n},north\n2024-03-01T0{n}:00Z,{50 + n},south\n' for n in range(9))
    said = run(f'time,kWh,Zone\n{rows}', *READINGS, '--yes', code=2).stderr.splitlines()[-1]
    assert 'column "Zone"' in said and 'used_wh' not in said


def test_rows_may_be_unsorted_repeat_a_reading_or_repeat_the_hour_in_which_summer_time_ends():
    assert len(events('time,kWh\n' + hours([1, 2], 5) + hours([3, 4]), *AMOUNTS)) == 4
    assert len(events('time,kWh\n' + hours([5, 6, 7]) + hours([7, 8], 2), *READINGS)) == 5
    night = 'time,kWh\n' + ''.join(f'2024-10-27 0{hour}:00,1\n' for hour in (1, 2, 3, 3, 4))
    assert len(events(night, *AMOUNTS, *AMSTERDAM)) == 5
    assert '--zone' in run(night, *AMOUNTS, '--zone', 'UTC', '--yes', code=2).stderr.splitlines()[-1]


@pytest.mark.parametrize('order', [1, -1])
@pytest.mark.parametrize('edge', ['start', 'end'])
def test_mean_power_becomes_energy_by_each_interval_and_never_across_a_hole(edge, order):
    starts = [*range(0, 240, 30), *range(600, 720, 30), *range(720, 1080, 60)]  # in minutes
    lengths = {start: 30 if start < 720 else 60 for start in starts}
    times = [ms(EIGHT) + 60_000 * (start + (edge == 'end') * lengths[start]) for start in starts]
    file = 'time,kW\n' + ''.join(f'{time},2\n' for time in times[::order])
    found = events(file, '--field', 'kW=used_wh*1000', '--mean-power', edge)
    assert {(time - ms(EIGHT)) // 60_000: value['used_wh'] for _, time, value in found} == {
        start: 2000 * length // 60 for start, length in lengths.items()
    }


def test_mean_power_needs_an_amount_and_two_times():
    file = 'time,kWh\n' + hours([1])
    assert 'only one time' in run(file, *AMOUNTS, '--mean-power', 'end', code=2).stderr
    assert 'as an amount' in run(file, '--mean-power', 'end', code=2).stderr
    assert 'start or end' in run(file, *AMOUNTS, '--mean-power', 'yes', code=2).stderr


@pytest.mark.parametrize('rule', ['kWh=used_wh', 'kWh=used_wh*1000'])
def test_the_unit_in_a_cell_decides(rule):
    found = events('time,kWh\n' + hours(['950 Wh', '3.427 kWh', '2 kW']), '--field', rule)
    assert [value for *_, value in found] == [{'used_wh': 950}, {'used_wh': 3427}, {'extra': {'used_wh': '2 kW'}}]


LOGGER = 'Logger,Time,Celsius(°C),Serial Number\n1,2024-03-01T08:00Z,20.5,0100\n' + ''.join(
    f'{n},2024-03-01T{n + 8}:00Z,21.5\n' for n in range(2, 14)
)


def test_absent_last_cells_are_empty_but_a_last_row_that_was_cut_off_is_refused():
    assert 'absent in 12 rows' in run(LOGGER, '--name', 'fridge', '--dry-run').stdout
    assert len(events(LOGGER, '--name', 'fridge')) == 13
    assert re.search(':14: .*cut off', run(LOGGER[:-4], '--name', 'fridge', '--dry-run').stdout)
    assert len(events(LOGGER[:-4], '--name', 'fridge')) == 12


@pytest.mark.parametrize('separator', [',', ';'])
def test_a_lookup_table_may_omit_its_last_cells(separator):
    topic = f'joined{ord(separator)}'
    world.topic(topic, [('ams/a', {'t': 1})])

    def rooms(text, code=0):
        file = write_text(world.folder / 'rooms.csv', text.replace(',', separator))
        sql = f'SELECT count(*) AS n, max(note) AS note FROM {topic} CROSS JOIN rooms'
        return world.run('query', sql, '--table', f'rooms={file}', '--json', code=code)

    text = 'device,room,note\na,Hall\nb,Attic\nc,Lab,cold\nd,Shed\n'
    assert rooms(text).stdout.replace(' ', '') == '{"n":4,"note":"cold"}\n'
    assert 'cut off' in rooms(text[:-2], code=2).stderr


def test_a_campbell_logger_is_one_device_and_a_wide_table_names_what_it_leaves_out():
    file = f'TIMESTAMP,RECORD,BattV_Min,BattV_TMn,AirTC_Avg\n{EIGHT},1,12.5,2024-03-01T07:41Z,3.5\n'
    assert [(device, len(value)) for device, _, value in events(file)] == [('export', 4)]
    assert 'left out: BattV_TMn' in run(file, '--wide', '--dry-run').stdout
