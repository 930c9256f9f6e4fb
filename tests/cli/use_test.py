"""The console's figures of use agree with `edgelog query`, and only the right people see and mark them."""
import json

import pytest

from tests.cli.campus import DAY, HOUR, ZONE, await_import, import_rows, leave_to_lake, ms, office, ranking, start_lake
from tests.cli.estate import basic, estate, until
from tests.support import harness


@pytest.fixture(scope='module', autouse=True)
def opened():
    with estate.opened(harness.options.bin, harness.options.log):
        estate.edgelog('topic', 'create', 'energy', '--partitions', '1')
        estate.edgelog('topic', 'create', 'edgelog.devices', '--partitions', '1', '--compact')  # as `edgelog watch` does
        estate.add_user('keeper', 'caretaker', '--sites', 'own-*', '--topics', 'energy')
        yield


def chart(site, route='use', **query):
    return estate.api(f'{route}/{site}', 'keeper', **query)


def bars(site, which='use', **query):
    return {bar['label']: bar[which]['used'] for bar in chart(site, **query)['bars'] if bar[which]['used'] is not None}


def mark(site, device='main', user='keeper', **form):
    form = {'site': site, 'key': f'{site}/{device}', 'topic': 'energy', 'field': 'energy_wh', 'set': True, **form}
    return estate.post('acts/meter', basic(user), **form)[0]


def test_hours_days_and_months_agree_with_a_question_across_a_change_of_the_clocks():
    import_rows('own-a', [(ms('2024-10-25') + n * HOUR, 0 if n == 30 else 8000 + n + n // 7)
                          for n in range(240) if not 70 < n < 140], '--total')
    await_import('own-a', 'keeper')
    for by, form in (('hour', '%Y-%m-%d %H:00'), ('day', '%Y-%m-%d'), ('month', '%Y-%m')):
        rows = estate.edgelog('query',
                              f"SELECT strftime('{form}', event_time) AS at, total(consumption(energy_wh)) / 1000 AS kwh "
                              "FROM energy WHERE site = 'own-a' GROUP BY 1", '--zone', ZONE.key, '--json')
        shown = bars('own-a', by=by, since='2024-10-20', until='2024-11-10')
        assert shown == {row['at']: row['kwh'] for row in map(json.loads, rows.splitlines())}
        assert sum(shown.values()) == 273
    assert list(bars('own-a', 'year_before', until='2025-12-31').values()) == list(shown.values())
    assert chart('own-a', 'use-csv', since='2024-11-01', until='2024-11-01')['csv'].endswith(
        f'2024-11,{shown["2024-11"]},in doubt,,\r\n')  # The readings stop on the third.
    assert chart('own-a', by='day', until='2024-11-10')['steps'][0]['kind'] == 'pause'
    for query in ({'by': 'hour', 'since': '2020-01-01'}, {'until': 'May'}, {'quantity': 'n'}, {'meter': 'other/main'}):
        estate.api('use/own-a', 'keeper', 400, **query)


def test_quarterly_readings_give_a_whole_year_and_intervals_count_only_beyond_them():
    months = '2023-12', '2024-03', '2024-06', '2024-09', '2024-12'
    import_rows('own-b', [(ms(f'{month}-01'), 5000 + 900 * n) for n, month in enumerate(months)], '--total')
    import_rows('own-b', [(ms(f'{month}-15'), 7) for month in ('2023-11', '2024-04', '2025-01')], '--overlap', 'add',
                field='used_wh')
    await_import('own-b', 'keeper')
    assert sum(bars('own-b', until='2024-12-31').values()) == 3600
    assert bars('own-b', by='day', until='2024-04-30') == {}
    assert sum(bars('own-b', since='2023-01-01', until='2025-12-31').values()) == 3614
    recipe = (harness.ROOT / 'docs/energy.md').read_text().split('```sql')[1].split('```')[0].replace('ams/', 'own-b/')
    assert sum(json.loads(row)['kwh'] for row in estate.edgelog('query', recipe, '--json').splitlines()) == 3614


def test_a_caretaker_marks_the_total_and_a_replaced_meter():
    first = ms('2024-01-01')
    import_rows('own-c', [(first + n * DAY, 100 + n + 5000 * (n > 5)) for n in range(11)])
    await_import('own-c', 'keeper')
    assert bars('own-c', until='2024-01-31') == {}
    assert mark('own-c') == 200
    until(lambda: bars('own-c', until='2024-01-31') == {'2024-01': 5010}, 'the meter makes the total')
    step = chart('own-c', until='2024-01-31')['steps'][0]
    assert (step['kind'], step['size']) == ('huge_rise', 5001)
    for is_set, used in ((True, 9), (False, 5010)):
        assert mark('own-c', replaced_ms=step['at_ms'], set=is_set) == 200
        until(lambda used=used: bars('own-c', until='2024-01-31') == {'2024-01': used}, 'the mark applies')
    assert [mark('own-c', user='caretaker'), mark('own-c', topic='doors'), mark('own-c', key='other/main')] == [403, 404, 400]


def test_the_list_ranks_only_a_viewers_own_whole_totals_and_forgets_an_undone_import():
    rows = {site: list(office(kw, 70, DAY)) for site, kw in (('other', 9), ('own-split', 8), ('own-large', 5), ('own-small', 1))}
    import_rows('own-split', rows['other'], '--total', name='hidden', topic='climate')
    for site, readings in rows.items():
        import_rows(site, readings, '--total')
    await_import('own-small', 'keeper')
    assert [row['name'] for row in ranking('admin')[:4]] == ['own-split', 'other', 'own-large', 'own-small']
    seen = ranking('keeper')
    assert [row['name'] for row in seen[:2]] == ['own-large', 'own-small']
    assert 'other' not in json.dumps(seen)
    assert [meter['key'] for meter in chart('own-split', 'meters')['meters']] == ['own-split/main']
    assert seen[0]['totals'][0]['last_month'] == chart('own-large')['bars'][-2]['use']
    for route in ('use', 'use-csv', 'meters'):
        estate.api(f'{route}/other', 'keeper', 404)
    assert mark('other') == 404

    import_rows('own-large', rows['own-large'], '--undo')
    until(lambda: 'own-large' not in json.dumps(ranking('keeper')), 'the site is gone')
    estate.add_user('analyst', 'reader', '--topics', 'energy')
    read = estate.edgelog('consume', 'energy', '--from', 'start', user='analyst')
    assert ('own-small' in read, 'own-large' in read) == (True, False)


def test_an_import_of_0_7_has_pages_too():
    import_rows('own-old', [(ms('2024-01-01'), 1)])
    stored = json.loads(estate.edgelog('consume', 'edgelog.watch', '--from', 'start', '--json').splitlines()[-1])
    record = {name: value for name, value in stored['value'].items() if name not in ('meters', 'zone', 'imported_ms')}
    await_import('own-old', 'keeper')
    estate.edgelog('produce', 'edgelog.watch', '--key', stored['key'], lines=json.dumps(record) + '\n')
    until(lambda: chart('own-old')['bars_zone'] == 'UTC', 'the console has the old record')
    assert [meter['key'] for meter in chart('own-old', 'meters')['meters']] == ['own-old/main']


def test_the_lake_and_the_log_give_one_total_and_a_missing_lake_is_named():
    """It comes last, because it empties the log."""
    rows = [(ms('2024-01-01') + n * DAY, 100 + n) for n in range(21)]
    import_rows('own-lake', rows[:10], '--total')
    lake = start_lake()
    leave_to_lake(lake)
    import_rows('own-lake', rows[10:])
    await_import('own-lake', 'keeper')
    assert bars('own-lake', until='2024-01-31') == {'2024-01': 20}, chart('own-lake', until='2024-01-31')['missing']
    lake.stop()
    assert 'missing' in chart('own-lake', until='2024-01-31')['missing']
    estate.api('use-csv/own-lake', 'keeper', 503, until='2024-01-31')
