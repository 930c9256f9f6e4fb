"""The import stops before it doubles or drops, and each stop names the flag that goes on."""

import math
import random
import re

import pytest
from procs import write_text

from tests.cli.import_files_test import events, run
from tests.cli.import_meters_test import COUNTER, export, stored, table, take
from tests.support.world import world

pytestmark = pytest.mark.usefixtures('opened_world')

WIDE = '--wide', '--field', '*=energy_wh*1000', '--overlap', 'skip'


def tariffs(name, header, days):
    rows = ''.join(f'{1_704_067_200 + 86_400 * n},{5000 + 7 * n},{9000 + 11 * n},0\n' for n in days)
    return write_text(world.folder / f'{name}.csv', f'time,{header}\n{rows}')


def test_a_renamed_column_is_noticed_within_one_command_and_later():
    old, new = tariffs('old', 'T1,T2,Solar', range(40)), tariffs('new', 'Low,High,PV', range(30, 60))
    stop = r'the device "\w+" repeats readings of "T[12]".*--columns.*--anyway'
    assert re.search(stop, take('renamed', old, new, *WIDE, code=1))
    assert world.rows('import', '--list', '--topic', 'renamed') == []
    take('renamed', old, *WIDE)
    assert re.search(stop, take('renamed', new, *WIDE, code=1))
    take('renamed', new, *WIDE, '--columns', 'time,T1,T2,Solar')
    assert len(stored('renamed')) == 3 * 60


def test_a_renamed_column_is_noticed_although_its_first_file_repeated_only_one_row():
    take('known', tariffs('old', 'T1,T2,Solar', range(40)), tariffs('new', 'Low,High,PV', range(39, 50)), *WIDE)
    assert 'repeats readings of' in take('known', tariffs('whole', 'Low,High,PV', range(60)), *WIDE, code=1)


def test_two_meters_with_equal_readings_need_the_flag_once():
    take('twins', tariffs('a', 'A1,A2,A3', range(20)), *WIDE)
    take('twins', tariffs('b', 'B1,B2,B3', range(10)), *WIDE, '--anyway')
    take('twins', tariffs('c', 'B1,B2,B3', range(10, 20)), *WIDE)
    assert len(stored('twins')) == 2 * 3 * 20


def test_a_renamed_meter_in_a_long_table_is_noticed():
    def long(name, days):
        rows = ''.join(f'{1_704_067_200 + 86_400 * n},{name},{5000 + 7 * n}\n' for n in days)
        return write_text(world.folder / f'{name}.csv', f'time,sensor,kwh\n{rows}')

    take('long', long('before', range(20)), *COUNTER)
    assert 'repeats readings of "before"' in take('long', long('after', range(10, 30)), *COUNTER, code=1)


@pytest.mark.parametrize('padding', ['', ';;;;'])
def test_a_table_of_details_above_the_readings_is_passed_over(padding):
    details = 'Identifiant;Type;Date de debut;Date de fin;Grandeur;Unite\n123;Courbe;01/03/2024;31/03/2024;Energie;W\n'
    rows = ''.join(f'2024-03-01T{hour:02}:30:00+01:00;{200 + hour}{padding}\n' for hour in range(24))
    found = events(f'{details}Horodate;Valeur{padding}\n{rows}')
    assert [value for *_, value in found] == [{'valeur': 200 + hour} for hour in range(24)]


def test_a_file_with_almost_no_usable_row_stops():
    file = 'time,kwh\n2024-03-01T08:00Z,1\n' + 'never,2\n' * 30
    assert re.search('30 of 31 rows cannot be used.*--anyway', run(file, '--time', 'time', '--yes', code=2).stderr)
    assert len(events(file, '--time', 'time', '--anyway')) == 1
    assert len(events('time,kwh\n2024-03-01T08:00Z,1\n' + '2099-01-01T08:00Z,2\n' * 30)) == 1


def test_too_many_columns_are_refused_at_the_header():
    names = range(30_000)
    file = f'time,{",".join(f"m{n}" for n in names)}\n2024-03-01T08:00Z,{",".join("1" for _ in names)}\n'
    assert 'has 30001 columns, but at most 10000' in run(file, '--yes', code=1).stderr


def test_a_meter_under_solar_panels_is_told_from_a_smooth_load():
    net = [round(1200 + hour / 12 - 4 * math.sin(math.pi * hour / 12), 3) for hour in range(240)]
    assert 'it falls a little' in run(table(net, 1), *COUNTER, '--yes', code=2).stderr
    assert len(events(table(net, 1), *COUNTER, '--anyway')) == 240
    noise = random.Random(1)
    load = [round(50 - 15 * math.cos(math.pi * n / 48) + noise.random() / 2, 2) for n in range(960)]
    quarters = 'time,kwh\n' + ''.join(f'{1_704_067_200 + 900 * n},{value}\n' for n, value in enumerate(load))
    assert 'used_wh' in run(quarters, *COUNTER, '--yes', code=2).stderr.splitlines()[-1]


def test_an_undo_passes_over_a_file_that_was_skipped_whole_but_not_over_an_edited_one():
    flags = *COUNTER, '--name', 'main', '--overlap', 'skip'
    files = export('all', range(20)), export('part', range(5, 10)), export('later', range(20, 30))
    take('skipped', *files, *flags)
    export('later', range(20, 30), daily=11)
    assert 'later.csv was not imported with these flags' in take('skipped', *files, *flags, '--undo', code=1)
    export('later', range(22, 33))
    assert 'later.csv was not imported with these flags' in take('skipped', *files, *flags, '--undo', code=1)
    assert len(stored('skipped')) == 30
    export('later', range(20, 30))
    assert 'part.csv has no import to undo' in take('skipped', *files, *flags, '--undo')
    assert stored('skipped') == []
