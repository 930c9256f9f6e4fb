"""The import refuses what would give wrong figures, and takes a mistake back."""

import json
import os
import pty
import re
import signal
import subprocess
from datetime import datetime, timedelta

import pytest
from procs import write_text

from tests.cli.import_files_test import AMSTERDAM, TOPICS, events, ms, run
from tests.support import lake_readers
from tests.support.world import BASE, SECONDS, until, world

pytestmark = [
    pytest.mark.needs('lake_readers'),
    pytest.mark.usefixtures('opened_world'),
    pytest.mark.again('apache_kafka', '--log', 'apache-kafka'),
]

COUNTER = '--field', 'kwh=energy_wh*1000'
USE = '--field', 'kwh=used_wh', '--name', 'main'
MONTHS = [f'2024-{month:02}-01' for month in range(1, 7)]
SESSIONS = [0, 0, 0, 2, 4, 6, 0, 0, 0, 0, 3, 6, 9] + [0] * 11


def table(values, hours=24, first=0):
    return 'time,kwh\n' + ''.join(f'{1_704_067_200 + 3600 * hours * n},{value}\n' for n, value in enumerate(values, first))


def export(name, days, daily=10):
    return write_text(world.folder / f'{name}.csv', table([5000 + daily * n for n in days], first=days[0]))


def every(hours, first, count):
    return [datetime.fromisoformat(first) + timedelta(hours=hours * n) for n in range(count)]


def dated(name, times, values=None):
    rows = zip(times, values or [10] * len(times), strict=True)
    return write_text(world.folder / f'{name}.csv', 'time,kwh\n' + ''.join(f'{time},{value}\n' for time, value in rows))


def take(topic, *words, site='ams', code=0):
    return world.run('import', *words, '--site', site, '--topic', topic, '--yes', code=code).stderr


def stored(topic):
    return [row['value'] for row in world.rows('consume', topic, '--from', 'start')]


@pytest.mark.parametrize(
    ('values', 'hours'),
    [
        ([0, 3, 2, 5] * 9, 6),
        ([9, 12, 8, 11, 13, 7] * 3, 24),
        ([0, 0, 0, 0, 1, 3, 5, 6, 2, 0, 0, 0] * 9, 2),
        ([0, 0, 3, 0, 1, 2, 4, 0, 0, 2, 0, 5, 1, 0] * 9, 1),
    ],
)
def test_the_use_of_intervals_is_no_counter(values, hours):
    assert 'used_wh' in run(table(values, hours), *COUNTER, '--yes', code=2).stderr.splitlines()[-1]
    assert sum(value['used_wh'] for *_, value in events(table(values, hours), '--field', 'kwh=used_wh')) == sum(values)


@pytest.mark.parametrize(
    ('values', 'hours'),
    [
        ([1, 3, 5, 9] * 9, 6),
        ([0, 9] * 9, 12),
        (range(40, 0, -1), -1),
        ([n * (n % 9 > 0) for n in range(99)], 1),
        (SESSIONS * 9, 1),
        (SESSIONS[::-1] * 9, -1),
    ],
)
def test_a_counter_may_start_again_run_backwards_or_stumble(values, hours):
    run(table(values, hours), *COUNTER, '--dry-run')


def test_amounts_that_are_a_balance_stop_the_import_but_a_credit_does_not():
    balance = table(([5] * 16 + [-5] * 8) * 2, 1)
    assert 'negative in 16 of 48 rows' in run(balance, *USE, '--yes', code=2).stderr
    run(balance, *USE, '--dry-run', '--anyway')
    run(table([300, 280, -40, 310, 250]), *USE, '--dry-run')


def test_readings_as_the_use_of_intervals_get_a_warning():
    assert re.search('Warning: used_wh .* energy_wh', run(table(range(500, 512)), *USE, '--dry-run').stdout)
    assert 'Warning' not in run(table([*range(500, 512), 400]), *USE, '--dry-run').stdout


@pytest.mark.parametrize('shift', [(), ('--shift=-1s',)])
def test_a_reading_at_midnight_closes_the_month_before_it(shift):
    topic = next(TOPICS)
    take(topic, dated('main', MONTHS[:3], [10_000, 10_900, 11_600]), *COUNTER, *AMSTERDAM, *shift)
    rows = world.rows(
        'query',
        f'SELECT strftime(\'%m\', event_time) AS month, sum(consumption(energy_wh)) / 1000 AS kwh FROM "{topic}" GROUP BY 1',
        *AMSTERDAM,
    )
    assert {row['month']: row['kwh'] for row in rows if row['kwh']} == {'01': 900, '02': 700}
    assert '--shift: expected' in run(table(range(9)), '--shift', '15', code=2).stderr


def test_a_shift_follows_the_zone():
    file = 'time,n\n2024-03-31 03:00,1\n'
    assert events(file, *AMSTERDAM, '--shift', '-15m')[0][1] == ms('2024-03-31T01:45+01:00')


@pytest.mark.parametrize(
    ('first', 'second', 'kept'),
    [
        (MONTHS[:3], every(24, '2024-03-01', 40), 9),
        (MONTHS[:3], every(24, '2024-03-10', 31), 9),
        (MONTHS[:3], every(1, '2024-03-31 20:00', 6), 2),
        (every(24, '2024-03-10', 9), MONTHS[:3], 2),
        (every(24, '2024-03-10', 9), MONTHS, 5),
        (MONTHS, every(24, '2024-03-10', 9), 0),
    ],
)
def test_an_overlap_counts_until_the_end_of_an_interval(first, second, kept):
    files = dated('first', first), dated('second', second)
    topic = next(TOPICS)
    assert '--overlap' in take(topic, *files, *USE, *AMSTERDAM, code=1)
    take(topic, files[0], *USE, *AMSTERDAM)
    assert '--overlap' in take(topic, files[1], *USE, *AMSTERDAM, code=1)
    for _ in range(2):
        assert 'differs' not in take(topic, files[1], *USE, *AMSTERDAM, '--overlap', 'skip')
        assert len(stored(topic)) == len(first) + kept


@pytest.mark.parametrize(
    ('first', 'second'),
    [
        (MONTHS[:3], every(1, '2024-04-01', 3)),
        (['2023-01-01', '2023-02-01'], every(24, '2023-03-01', 3)),
        (every(24, '2024-03-29', 3), every(1, '2024-04-01', 3)),
        (every(6, '2024-03-30', 5), every(6, '2024-03-31 06:00', 3)),
        (['2024-01-31T23:00Z', '2024-02-29T23:00Z'], ['2024-03-31T22:00Z']),
        (MONTHS[:3:2], MONTHS[3:]),
        (['2024-01-05', '2024-02-06', '2024-03-09'], ['2024-04-07', '2024-05-08']),
        (['2024-01-31', '2024-02-29', '2024-03-31'], every(24, '2024-04-01', 3)),
    ],
)
@pytest.mark.parametrize('order', [1, -1])
def test_a_file_may_begin_where_the_last_interval_ends(first, second, order):
    topic = next(TOPICS)
    for times in (first, second)[::order]:
        take(topic, dated('next', times), *USE, *(() if 'Z' in str(times[0]) else AMSTERDAM))
    assert len(stored(topic)) == len(first) + len(second)


def test_a_missing_bill_may_follow_later():
    for times in (MONTHS[:2] + MONTHS[3:], MONTHS[2:3]):
        take('filled', dated('bills', times), *USE, *AMSTERDAM)
    assert len(stored('filled')) == len(MONTHS)


def test_days_within_a_bill_that_states_its_end_overlap():
    take('ended', dated('bills', ['2024-01-31', '2024-02-29', '2024-03-31']), *USE, *AMSTERDAM)
    assert '--overlap' in take('ended', dated('days', every(24, '2024-03-10', 9)), *USE, *AMSTERDAM, code=1)


def test_a_missing_month_of_days_that_state_their_end_may_follow_later():
    days = every(24, '2024-01-01T23:59', 91)
    for times in (days[:31] + days[60:], days[31:60]):
        take('month', dated('days', times), *USE, *AMSTERDAM)
    assert len(stored('month')) == len(days)


def test_a_counter_may_begin_within_the_last_interval():
    take('counted', dated('bills', MONTHS[:3]), *USE, *AMSTERDAM)
    take('counted', dated('main', every(24, '2024-03-05', 3)), *COUNTER, *AMSTERDAM)


def test_a_skipped_row_that_completes_an_interval_is_named():
    flags = *USE, *AMSTERDAM, '--overlap', 'skip'
    early, late = dated('early', MONTHS[:3], [310, 280, 90]), dated('late', MONTHS[2:4], [310, 300])
    (name,) = re.findall(r'--undo (\w+)', take('revised', early, *flags))
    assert 'differs' not in take('revised', dated('same', MONTHS[:3], [1, 280, 90]), *flags)
    assert re.search(f'2024-03-01.* differs .*--undo {name}', take('revised', late, *flags))
    take('revised', early, late, *flags, '--undo')
    take('revised', late, early, *flags)
    assert [value['used_wh'] for value in stored('revised')] == [310, 300, 310, 280]


def test_an_undone_import_is_skipped_and_its_file_imports_again():
    world.topic('undone', [('ams/live', {'n': 1})])
    file = export('main', range(5))
    for _ in range(2):
        take('undone', file, *COUNTER)
        world.commit('connect-archive', 'undone', [1])
        (listed,) = [row for row in world.rows('import', '--list', '--topic', 'undone') if row['state'] == 'finished']
        preview = world.run('import', '--undo', listed['id'], code=2).stderr
        assert re.search('(?s)5 events of ams.*The sink archive keeps', preview)
        assert len(stored('undone')) == 6
        take('undone', file, *COUNTER, '--undo')
        assert stored('undone') == [{'n': 1}]
    again = world.run('import', '--undo', listed['id'])
    assert re.search('(?s)already undone.*nothing left to undo', again.stderr + again.stdout)
    assert 'not imported with these flags' in take('undone', file, '--undo', code=1)
    assert world.rows('query', 'SELECT count(*) AS n FROM undone') == [{'n': 1}]


def test_the_lake_loses_an_undone_import_and_keeps_the_next():
    lake_readers.require()
    world.topic('kept', [('ams/live', {'energy_wh': 1})])
    worker = world.start(
        'connect',
        world.bin / 'edgelog-connect',
        '--config',
        write_text(
            world.folder / 'connect.toml',
            f'brokers = ["{world.brokers}"]\nadmin = "127.0.0.1:{BASE + 810}"\n'
            f'[lake.all]\ntopics = ["kept"]\nurl = "{world.folder}/lake"\ncommit_every = "100ms"\n',
        ),
    )
    folder = world.folder / 'lake/topics/kept'

    def rows():
        return (folder / 'metadata/version-hint.text').exists() and len(lake_readers.pyiceberg_rows(lake_readers.Folder(folder)))

    take('kept', export('other', range(2), 7), *COUNTER)
    file = export('main', range(5))
    (name,) = re.findall(r'--undo (\w+)', take('kept', file, *COUNTER))
    until(lambda: rows() == 8, rows)
    os.kill(worker.pid, signal.SIGSTOP)
    try:
        said = world.run('import', '--undo', name, '--yes', '--timeout', '5s', code=1).stderr
    finally:
        os.kill(worker.pid, signal.SIGCONT)
    assert 'the lake all has not finished' in said
    assert '--from' not in said
    world.run('import', '--undo', name, '--yes')
    assert rows() == 3
    take('kept', file, *COUNTER)
    until(lambda: rows() == 8, rows)


def test_overlapping_exports_of_one_meter_need_its_name():
    files = [export(f'gas-{n}', range(10 * n, 10 * n + 15)) for n in range(3)]
    assert re.search('gas-1.csv: .* repeats readings of "gas-0".*--name', take('gas', *files, *COUNTER, code=1))
    assert '--overlap' in take('gas', *files, *COUNTER, '--name', 'gas', code=1)
    assert world.rows('import', '--list', '--topic', 'gas') == []
    for _ in range(2):
        take('gas', *files, *COUNTER, '--name', 'gas', '--overlap', 'skip')
        assert len(stored('gas')) == 35
    assert 'repeats readings of "gas"' in take('gas', export('gas-3', range(30, 45)), *COUNTER, code=1)


def test_a_file_for_each_room_imports_and_the_preview_names_what_is_new():
    said = take('rooms', export('hall', range(9), 1), export('attic', range(9), 2), site='asm')
    assert re.findall(r'New \w+: \w+', said) == ['New site: asm', 'New devices: hall', 'New devices: attic']
    assert 'New' not in take('rooms', export('hall', range(9, 12), 1), site='asm')


def test_a_loggers_columns_are_no_devices_and_fahrenheit_is_converted():
    file = 'Time,Temperature_Fahrenheit,Relative_Humidity\n2024-03-01T08:00Z,70.7,40\n2024-03-01T09:00Z,,\n'
    flags = '--fahrenheit', 'Temp*'
    assert '=temperature_c' in run(file, *flags, code=2).stderr
    assert events(file, *flags, '--field', 'Temp*=temperature_c') == [
        ('export', ms('2024-03-01T08:00Z'), {'temperature_c': 21.5, 'relative_humidity': 40})
    ]


@pytest.mark.parametrize(
    ('date', 'order', 'zone', 'offset'),
    [
        ('04.08.21', 'month-first', 'GMT+02:00', '+02:00'),
        ('21.04.08', 'year-first', '-05:00', '-05:00'),
        ('08.04.21', 'day-first', 'UTC+5:30', '+05:30'),
    ],
)
def test_the_order_of_dates_and_an_offset_are_obeyed(date, order, zone, offset):
    ((_, time, _),) = events(f'time,n\n{date} 10:00:00.5,1\n', '--dates', order, '--zone', zone)
    assert time == ms(f'2021-04-08T10:00:00.500{offset}')


def test_what_the_mappings_hide_is_not_stored():
    names = 'pincode,passcode,user_code,alarm_code,Master Code,api_key,network_key,password,pin_code'
    assert events(f'time,door,n,{names}\n2024-03-01T08:00Z,front,1{",4711" * 9}\n')[0][2] == {'n': 1}


def test_repeating_an_import_of_0_7_doubles_nothing():
    """The record is the one that version 0.7 wrote for this file, with the code and the empty row."""
    file = write_text(world.folder / 'old.csv', 'time,door,n,master_code\n1704067200,front,1,4711\n1704067300,front,,\n')
    take('old', export('other', range(2)))
    other = json.loads(world.read('edgelog.watch')[-1][1])['topic_id']
    world.produce(
        'edgelog.watch',
        [
            (
                'import/9efb94b3f759cfa4',
                {
                    'v': 1,
                    'site': 'ams',
                    'topic': 'old',
                    'topic_id': other,
                    'partition': 0,
                    'offset': 0,
                    'round': 0,
                    'events': 2,
                    'periods': [2071931881, 1704067200000, 1704067300000],
                },
            )
        ],
    )
    take('old', file, '--overlap', 'add')
    assert len(stored('old')) == 2
    take('old', file, '--undo')
    take('old', file)
    assert stored('old')[2:] == [{'n': 1}]


def test_a_terminal_is_asked_for_the_retention_of_a_new_topic():
    keyboard, terminal = pty.openpty()
    os.write(keyboard, b'ams\nlong\n400d\n')
    done = subprocess.run(
        [world.bin / 'edgelog', 'import', export('main', range(2)), '--site', 'ams', '--topic', 'asked'],
        stdin=terminal,
        env=world.environment,
        capture_output=True,
        text=True,
        timeout=SECONDS,
        check=True,
    )
    os.close(keyboard)
    os.close(terminal)
    assert done.stderr.count('How long should') == 2
    assert world.rows('topic', 'describe', 'asked')[0]['retention_ms'] == 400 * 86_400_000
