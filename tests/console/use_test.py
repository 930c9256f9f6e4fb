"""The console's figures of use agree with `edgelog query`, and only the right people see and mark them."""

import json
from datetime import date, timedelta

import pytest

from tests.console.campus import (
    DAY,
    HOUR,
    ZONE,
    await_import,
    await_lake,
    import_rows,
    leave_to_lake,
    mark,
    ms,
    office,
    ranking,
    start_lake,
    start_watch,
)
from tests.support import harness
from tests.support.estate import basic, estate, until, write_text
from tests.support.world import now_ms


@pytest.fixture(scope='module', autouse=True)
def opened():
    with estate.opened(harness.options.bin, harness.options.log):
        estate.edgelog('topic', 'create', 'energy', '--partitions', '1', '--retention', 'unlimited')
        estate.edgelog('topic', 'create', 'edgelog.devices', '--partitions', '1', '--compact')  # as `edgelog watch` does
        estate.add_user('keeper', 'caretaker', '--sites', 'own-*', '--topics', 'energy')
        yield


def chart(site, route='use', **query):
    return estate.api(f'{route}/{site}', 'keeper', **query)


def bars(site, which='use', **query):
    return {bar['label']: bar[which]['used'] for bar in chart(site, **query)['bars'] if bar[which]['used'] is not None}


def asked(site, *flags, topic='energy'):
    sql = f"SELECT total(consumption(energy_wh)) / 1000 AS kwh FROM {topic} WHERE site = '{site}'"
    return sum(json.loads(row)['kwh'] for row in estate.edgelog('query', sql, '--zone', ZONE.key, '--json', *flags).splitlines())


def test_hours_days_and_months_agree_with_a_question_across_a_change_of_the_clocks():
    import_rows(
        'own-a',
        [(ms('2024-10-25') + n * HOUR, 0 if n == 30 else 8000 + n + n // 7) for n in range(240) if not 70 < n < 140],
        '--total',
    )
    await_import('own-a', 'keeper')
    for by, form in (('hour', '%Y-%m-%d %H:00'), ('day', '%Y-%m-%d'), ('month', '%Y-%m')):
        rows = estate.edgelog(
            'query',
            f"SELECT strftime('{form}', event_time) AS at, sum(consumption(energy_wh)) / 1000 AS kwh "
            "FROM energy WHERE site = 'own-a' GROUP BY 1",
            '--zone',
            ZONE.key,
            '--json',
        )
        shown = bars('own-a', by=by, since='2024-10-20', until='2024-11-10')
        assert {at: kwh for at, kwh in shown.items() if kwh} == {
            row['at']: row['kwh'] for row in map(json.loads, rows.splitlines()) if row['kwh']
        }
        assert sum(shown.values()) == 273
    assert list(bars('own-a', 'year_before', until='2025-12-31').values()) == list(shown.values())
    assert chart('own-a', 'use-csv', since='2024-11-01', until='2024-11-01')['csv'].endswith(
        f'2024-11,{shown["2024-11"]},in doubt,,\r\n'
    )  # The readings stop on the third.
    assert chart('own-a', by='day', until='2024-11-10')['steps'][0]['kind'] == 'pause'
    for query in ({'by': 'hour', 'since': '2020-01-01'}, {'until': 'May'}, {'quantity': 'n'}, {'meter': 'other/main'}):
        estate.api('use/own-a', 'keeper', 400, **query)


def test_quarterly_readings_give_a_whole_year_and_intervals_count_only_beyond_them():
    months = '2023-12', '2024-03', '2024-06', '2024-09', '2024-12'
    import_rows('own-b', [(ms(f'{month}-01'), 5000 + 900 * n) for n, month in enumerate(months)], '--total')
    import_rows(
        'own-b',
        [(ms(day), 7) for day in ('2023-10-15', '2023-10-16', '2024-04-15', '2024-04-16')],
        '--overlap',
        'add',
        field='used_wh',
    )
    await_import('own-b', 'keeper')
    assert bars('own-b', until='2024-12-31') == {'2024-02': 900, '2024-05': 900, '2024-08': 900, '2024-11': 900}
    assert bars('own-b', by='day', until='2024-04-30') == {}
    assert sum(bars('own-b', since='2023-01-01', until='2025-12-31').values()) == 3614
    for until_day in ('2023-10-31', '2024-04-30', '2024-12-31', '2025-12-31'):
        for since in ('2023-01-01', until_day[:8] + '01'):
            shown = sum(bars('own-b', since=since, until=until_day).values())
            for more in ((), ('--window', '1mo')):
                assert asked('own-b', '--from', f'{since}T00:00+01:00', '--to', f'{until_day}T12:00Z', *more) == shown


def test_intervals_alone_answer_the_same_question_and_their_missing_days_are_in_doubt():
    days = [n for n in range(9, 91) if not 40 < n < 50]
    import_rows('intervals', [(ms('2024-01-01') + n * DAY, 2) for n in days], '--total', field='used_wh', topic='bills')
    assert asked('intervals', topic='bills') == 2 * len(days)
    await_import('intervals')
    months = estate.api('use/intervals', 'admin', since='2024-01-01', until='2024-03-31')['bars']
    assert [bar['use']['in_doubt'] for bar in months] == [True, True, False]


def test_a_bar_with_days_of_another_month_or_a_part_twice_is_in_doubt():
    import_rows('own-d', [(ms(f'2024-{n:02}-01'), 30) for n in (1, 2, 3)], '--total', field='used_wh')
    import_rows('own-d', [(ms('2024-03-10') + n * DAY, 500 + n) for n in range(99) if not 35 < n < 55])
    await_import('own-d', 'keeper')
    assert {'overlap', 'pause'} <= {step['kind'] for step in chart('own-d', until='2024-05-31')['steps']}


@pytest.mark.parametrize(
    'site, bills, first, days, months',
    [
        ('own-begins', 3, '2025-03-05', 40, [(310, False), (280, False), (40 + 270, True), (120, True)]),
        ('own-ends', 4, '2025-01-01', 61, [(310, False), (280, False), (10 + 300, True), (300, False)]),
        ('own-meets', 2, '2025-03-01', 62, [(310, False), (280, False), (310, False), (300, False)]),
    ],
)
def test_a_bill_counts_for_the_time_that_the_counter_does_not_cover(site, bills, first, days, months):
    """The building uses 10 kWh a day."""
    import_rows(
        site, [(ms(f'2025-0{n + 1}-01'), kwh) for n, kwh in enumerate((310, 280, 310, 300)[:bills])], '--total', field='used_wh'
    )
    midnights = [ms(str(date.fromisoformat(first) + timedelta(n))) for n in range(days)]
    import_rows(site, [(time, 5000 + 10 * n) for n, time in enumerate(midnights)], '--overlap', 'add')
    await_import(site, 'keeper')
    shown = [bar['use'] for bar in chart(site, since='2025-01-01', until='2025-04-30')['bars']]
    assert [(round(use['used']), use['in_doubt']) for use in shown] == months
    for by, since, last, end in (
        ('month', '02-01', '02-28', '03-01'),
        ('month', '03-01', '03-31', '04-01'),
        ('day', '03-01', '03-31', '04-01'),
        ('hour', '03-01', '03-01', '03-02'),
    ):
        used = sum(bars(site, by=by, since=f'2025-{since}', until=f'2025-{last}').values())
        assert used == pytest.approx(asked(site, '--from', f'2025-{since}', '--to', f'2025-{end}'))
    assert sum(bars(site, by='day', since='2025-01-01', until='2025-04-30').values()) == pytest.approx(
        sum(use['used'] for use in shown)
    )
    doubts = estate.edgelog(
        'query', f"SELECT total(consumption_in_doubt(energy_wh)) AS n FROM energy WHERE site = '{site}' AND used_wh > 0", '--json'
    )
    assert json.loads(doubts)['n'] == (site != 'own-meets')


def test_a_bill_at_the_end_of_its_month_shares_that_month_with_the_counter():
    bills = [(ms(f'2025-0{n + 2}-01'), kwh) for n, kwh in enumerate((310, 280, 310))]
    import_rows('own-shifted', bills, '--total', '--shift', '-1s', field='used_wh')
    import_rows('own-shifted', [(ms('2025-01-01') + n * DAY, 5000 + 10 * n) for n in range(41)], '--overlap', 'add')
    await_import('own-shifted', 'keeper')
    months = bars('own-shifted', since='2025-01-01', until='2025-04-30')
    assert months == pytest.approx({'2025-01': 310, '2025-02': 90 + 190, '2025-03': 310})
    assert bars('own-shifted', by='day', since='2025-02-28', until='2025-02-28') == pytest.approx({'2025-02-28': 190})
    assert asked('own-shifted', '--from', '2025-02-28', '--to', '2025-03-01') == pytest.approx(190)


def test_only_an_interval_that_is_clearly_longer_than_its_bar_puts_it_in_doubt():
    import_rows('own-long', [(ms(f'2023-{n:02}-01'), 300) for n in range(1, 13)], '--total', field='used_wh')
    import_rows(
        'own-daily', [(ms(f'2023-{month}-{n}'), 9) for month in ('03', '10') for n in range(24, 32)], '--total', field='used_wh'
    )
    await_import('own-daily', 'keeper')

    def kinds(site, by, since, last):
        return [step['kind'] for step in chart(site, by=by, since=f'2023-{since}', until=f'2023-{last}')['steps']]

    assert kinds('own-long', 'month', '01-01', '12-31') == kinds('own-daily', 'day', '03-01', '10-31') == []
    for month in ('01', '12'):
        assert kinds('own-long', 'day', f'{month}-01', f'{month}-31') == ['long_interval']
    assert kinds('own-daily', 'hour', '03-26', '03-26') == ['long_interval']


def test_the_zone_is_that_of_the_total_or_else_of_the_first_import_and_may_be_an_offset():
    def zone_after(name, zone, *flags):
        file = write_text(estate.folder / f'{name}.csv', f'date,kwh\n2022-01-01,{len(name)}\n2022-02-01,{len(name)}\n')
        estate.edgelog(
            'import',
            file,
            '--site',
            'own-zones',
            '--topic',
            'energy',
            '--zone',
            zone,
            '--name',
            name,
            '--field',
            'kwh=used_wh*1000',
            '--yes',
            *flags,
        )
        await_import('own-zones', 'keeper')
        until(lambda: f'own-zones/{name}"' in json.dumps(chart('own-zones', 'meters')), 'the console knows the meter')
        return chart('own-zones')['bars_zone']

    assert [zone_after('a', 'Asia/Tokyo'), zone_after('bb', 'UTC')] == ['Asia/Tokyo'] * 2
    assert [zone_after('main', '+08:00', '--total'), zone_after('ccc', 'UTC')] == ['UTC+08:00'] * 2
    assert bars('own-zones', until='2022-06-30', zone=ZONE.key) == {'2022-01': 4, '2022-02': 4}
    assert chart('own-zones', 'meters')['meters'][-1]['imported_until'] == '2022-02-01'
    assert estate.api('use', 'keeper', site='own-zones')['sites'][0]['has_total']


def test_a_caretaker_marks_the_total_and_a_replaced_meter():
    first = ms('2024-01-01')
    import_rows('own-c', [(first + n * DAY, 100 + n + 5000 * (n > 5)) for n in range(11)])
    await_import('own-c', 'keeper')
    assert bars('own-c', until='2024-01-31') == {}
    assert mark('own-c') == 200
    until(lambda: bars('own-c', until='2024-01-31') == {'2024-01': 5010}, 'the meter makes the total')
    step = chart('own-c', until='2024-01-31')['steps'][0]
    assert (step['kind'], step['size']) == ('huge_rise', 5001)
    watch = start_watch()
    for is_set, used in ((True, 9), (False, 5010)):
        assert mark('own-c', replaced_ms=step['at_ms'], set=is_set) == 200
        until(lambda used=used: bars('own-c', until='2024-01-31') == {'2024-01': used}, 'the mark applies')
    watch.stop()
    assert [mark('own-c', user='caretaker'), mark('own-c', topic='doors'), mark('own-c', key='other/main')] == [403, 404, 400]


def test_the_list_ranks_only_a_viewers_own_whole_totals_and_forgets_an_undone_import():
    rows = {site: list(office(kw, 70, DAY)) for site, kw in (('other', 9), ('own-split', 8), ('own-large', 5), ('own-small', 1))}
    import_rows('own-split', rows['other'], '--total', '--anyway', name='hidden', topic='climate')
    for site, readings in rows.items():
        import_rows(site, readings, '--beside')
    await_import('own-small', 'keeper')
    assert [row['name'] for row in ranking('admin')[:4]] == ['own-split', 'other', 'own-large', 'own-small']
    seen = ranking('keeper')
    assert [row['name'] for row in seen[:2]] == ['own-large', 'own-small']
    assert 'other' not in json.dumps(seen)
    assert [meter['key'] for meter in chart('own-split', 'meters')['meters']] == ['own-split/main']
    assert seen[0]['totals'][0]['last_month'] == chart('own-large')['bars'][-2]['use']
    assert estate.api('use', 'keeper', sort='-use', cursor=1)['most'] == seen[0]['totals'][0]['last_month']['used']
    sheet = estate.api('use-csv', 'keeper', sort='-use')['csv'].splitlines()
    assert sheet[0].endswith('site,name,month,energy in kWh,remark') and len(sheet) == len(seen) + 1
    assert (
        sheet[1] == f'own-large,own-large,{chart("own-large")["bars"][-2]["label"]},{seen[0]["totals"][0]["last_month"]["used"]},'
    )
    for route in ('use', 'use-csv', 'meters'):
        estate.api(f'{route}/other', 'keeper', 404)
    assert mark('other') == 404

    estate.add_user('earlier', 'reader', '--topics', 'energy')
    estate.add_user('sender', 'writer', '--topics', 'energy')
    import_rows('own-large', rows['own-large'], '--undo')
    until(lambda: 'own-large' not in json.dumps(ranking('keeper')), 'the site is gone')
    estate.add_user('analyst', 'reader', '--topics', 'energy')
    for user in ('earlier', 'analyst'):
        read = estate.edgelog('consume', 'energy', '--from', 'start', user=user)
        assert ('own-small' in read, 'own-large' in read) == (True, False), user
    readers = {json.loads(row)['name'] for row in estate.edgelog('user', 'list', '--json').splitlines() if 'undone' in row}
    assert not readers & {'*', 'sender', 'keeper'}


def test_an_import_of_0_7_has_pages_too():
    import_rows('own-old', [(ms('2024-01-01'), 1)])
    stored = json.loads(estate.edgelog('consume', 'edgelog.watch', '--from', 'start', '--json').splitlines()[-1])
    record = {name: value for name, value in stored['value'].items() if name not in ('meters', 'zone', 'imported_ms')}
    await_import('own-old', 'keeper')
    estate.edgelog('produce', 'edgelog.watch', '--key', stored['key'], lines=json.dumps(record) + '\n')
    until(lambda: chart('own-old')['bars_zone'] == 'UTC', 'the console has the old record')
    assert [meter['key'] for meter in chart('own-old', 'meters')['meters']] == ['own-old/main']


def take(name, text, *flags):
    done = estate.run(
        'import', write_text(estate.folder / f'{name}.csv', text), '--site', 'own-lake', '--topic', 'energy', '--yes', *flags
    )
    return done.stdout + done.stderr


def test_a_loss_that_is_only_possible_refuses_no_download():
    import_rows('own-doubt', [(ms('2024-01-01'), 1), (ms('2024-01-02'), 2)], '--total')
    await_import('own-doubt', 'keeper')
    lake = start_lake()
    await_lake(lake)
    lake.stop()
    estate.log.stop()
    estate.log.start()
    until(lambda: 'rolled back' in str(estate.request('/api/v1/use/own-doubt', basic('keeper'))), 'the console warns')
    assert 'rolled back' in chart('own-doubt', 'use-csv', until='2024-01-31')['missing']


def test_the_lake_and_the_log_give_one_total_and_a_missing_lake_is_named():
    """It comes last, because it empties the log."""
    rows = [(ms('2024-01-01') + n * DAY, 100 + n) for n in range(21)]
    import_rows('own-lake', rows[:10], '--total')
    export = 'time,temperature,kwh\n' + ''.join(f'{time},23.50,{kwh}.0\n' for time, kwh in rows)
    assert 'Imported' in take('gas-1', export)
    estate.edgelog('produce', 'energy', '--key', 'own-lake/live', lines='{"n":1}\n')
    estate.edgelog('produce', 'energy', '--key', 'own-lake/quiet', lines='{"energy_wh":1}\n')
    around_now = f'time,n\n{now_ms() - HOUR},1\n{now_ms()},2\n'
    lake = start_lake()
    leave_to_lake(lake)
    assert 'repeats readings of "gas-1"' in take('gas-2', export + f'{ms("2024-03-01")},23,500\n')
    assert 'the lake still has' in take('gas-1', export, '--again')
    assert '--overlap' in take('live', around_now)
    assert asked('own-b', '--from', '2024-04-01T00:00Z', '--to', '2024-05-01T00:00Z') == 0
    assert asked('own-b') == 3614
    quiet = {meter['key']: meter['archived_until'] for meter in estate.api('meters/own-lake', 'admin', archived=1)['meters']}
    assert list(quiet) == ['own-lake/main', 'own-lake/quiet'] and all(quiet.values())
    assert [meter['key'] for meter in chart('own-lake', 'meters', archived=1)['meters']] == ['own-lake/main']  # No site sent it.
    import_rows('own-lake', rows[10:])
    await_import('own-lake', 'keeper')
    assert bars('own-lake', until='2024-01-31') == {'2024-01': 20}, chart('own-lake', until='2024-01-31')['missing']
    lake.stop()
    assert 'cannot check the file against the lake' in take('live', around_now)
    assert "missing: the server's history cannot be read now" in chart('own-lake', until='2024-01-31')['missing']
    estate.api('use-csv/own-lake', 'keeper', 503, until='2024-01-31')
    assert 'missing' in estate.api('use-csv/own-lake', 'keeper', until='2024-01-31', partial='true')['missing']
