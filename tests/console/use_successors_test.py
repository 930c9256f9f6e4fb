"""A building outlives its meters, and a meter that has merely stopped is still missed."""

import math

import pytest

from tests.console.campus import DAY, HOUR, import_rows, ms
from tests.support import harness
from tests.support.estate import estate, until, write_text
from tests.support.world import now_ms


@pytest.fixture(scope='module', autouse=True)
def opened():
    with estate.opened(harness.options.bin, harness.options.log):
        estate.edgelog('topic', 'create', 'energy', '--partitions', '1')
        yield


def building(site, **meters):
    """Each meter has periods of a first day and a number of days, and counts 10 kWh a day."""
    for number, (name, periods) in enumerate(meters.items(), 1):
        times = [ms(f'{first}T12:00') + n * DAY for first, days in periods for n in range(days)]
        import_rows(site, [(time, 10_000 * number + (time - times[0]) // DAY * 10) for time in times], '--total', name=name)
    await_meters(site, len(meters))


def await_meters(site, count):
    until(lambda: any(row['name'] == site for row in estate.api('sites', 'admin', text=site)['sites']), site)
    until(lambda: len(estate.api(f'meters/{site}', 'admin')['meters']) == count, f'the meters of {site}')


def doubts(site, since, until_day, which='use', reason='in_doubt'):
    bars = estate.api(f'use/{site}', 'admin', since=since, until=until_day)['bars']
    assert any(bar[which]['used'] for bar in bars)
    return [bar['label'] for bar in bars if bar[which][reason]]


def test_only_the_month_of_each_change_is_in_doubt_however_far_away_it_is():
    building('chain', a=[('2019-01-01', 530)], b=[('2020-06-14', 900)], c=[('2022-12-01', 900)])
    assert doubts('chain', '2019-02-01', '2025-04-30') == ['2020-06', '2022-12']  # their first readings
    assert doubts('chain', '2019-02-01', '2025-04-30', reason='lacks_meter') == []
    assert doubts('chain', '2025-01-01', '2025-01-31') == doubts('chain', '2019-03-01', '2019-03-31') == []
    assert doubts('chain', '2023-02-01', '2023-10-31', 'year_before') == []


def test_a_gap_or_an_overlap_is_in_doubt_and_both_meters_are_added():
    building('gap', old=[('2023-01-01', 176)], new=[('2023-07-10', 400)])
    assert doubts('gap', '2023-02-01', '2024-06-30') == ['2023-06', '2023-07']
    building('overlap', old=[('2023-01-01', 191)], new=[('2023-06-20', 400)])
    answer = estate.api('use/overlap', 'admin', since='2023-06-01', until='2023-08-31')
    assert [(bar['use']['used'], bar['use']['in_doubt']) for bar in answer['bars']] == [(400, True), (410, True), (310, False)]
    assert 'successor' in {step['kind'] for step in answer['steps']}
    days = estate.api('use/overlap', 'admin', since='2023-06-25', until='2023-06-26', by='day')['bars']
    assert [(bar['use']['used'], bar['use']['in_doubt']) for bar in days] == [(20, True)] * 2


@pytest.mark.parametrize(('first', 'expected'), [(6, ['2023-06']), (7, []), (8, [])])
def test_a_bill_lasts_until_the_end_of_its_month(first, expected):
    """The old supplier's last bill is for June. Without a bill, July has no bar."""
    site = f'bills{first}'
    for name, months in [('old', range(1, 7)), ('new', range(first, 13))]:
        rows = [(ms(f'2023-{month:02}-01'), (300 if name == 'old' else 400) + month % 2) for month in months]
        import_rows(site, rows, '--total', name=name, field='used_wh')
    await_meters(site, 2)
    assert doubts(site, '2023-02-01', '2023-11-30') == doubts(site, '2023-06-01', '2023-06-30') == expected


def test_a_meter_that_pauses_or_dies_beside_another_is_missing():
    building('pause', main=[('2023-01-01', 151), ('2023-10-01', 200)], annex=[('2023-06-01', 400)])
    assert doubts('pause', '2023-07-01', '2023-09-30', reason='lacks_meter') == ['2023-07', '2023-08', '2023-09']
    building('dead', main=[('2023-01-01', 600)], annex=[('2023-01-01', 151)])
    assert doubts('dead', '2024-01-01', '2024-02-29', reason='lacks_meter') == ['2024-01', '2024-02']


def test_one_successor_serves_two_tariffs_but_not_a_meter_that_died_weeks_before():
    building('tariffs', low=[('2023-01-01', 181)], high=[('2023-01-01', 181)], live=[('2023-07-01', 400)])
    assert doubts('tariffs', '2024-01-01', '2024-02-29') == []
    building('other', annex=[('2023-01-01', 160)], old=[('2023-01-01', 181)], new=[('2023-07-01', 400)])
    assert doubts('other', '2024-01-01', '2024-02-29', reason='lacks_meter') == ['2024-01', '2024-02']


def test_the_list_of_sites_knows_of_a_successor():
    now = now_ms()
    import_rows('listed', [(now - n * DAY, 9000 - n) for n in range(400, 200, -1)], '--total', name='old')
    import_rows('listed', [(now - n * DAY - HOUR, 500 - n) for n in range(200, -1, -1)], '--total', name='new')
    await_meters('listed', 2)
    ((total,),) = [row['totals'] for row in estate.api('use', 'admin', site='listed')['sites']]
    assert total['last_month']['used'] >= 28
    assert not total['last_month']['in_doubt']


def test_the_months_of_a_meter_under_solar_panels_are_in_doubt():
    hours = range(24 * 90)
    import_rows('solar', [(ms('2024-04-01') + n * HOUR, round(3000 + n / 12 - 4 * math.sin(math.pi * n / 12), 3)) for n in hours])
    await_meters('solar', 1)
    chart = estate.api('use/solar', 'admin', meter='solar/main', topic='energy', since='2024-04-01', until='2024-06-29')
    assert [bar['use']['in_doubt'] for bar in chart['bars']] == [True] * 3


def test_imported_thermometers_are_listed_for_those_who_see_their_site_and_topic():
    file = write_text(estate.folder / 'rooms.csv', 'time,hall,attic\n2024-03-01T08:00Z,19.5,12\n2024-03-02T08:00Z,20,13\n')
    estate.edgelog('import', file, '--site', 'rooms', '--topic', 'history', '--wide', '--field', '*=temperature_c', '--yes')
    estate.add_user('sees', 'viewer', '--sites', 'rooms', '--topics', 'history')
    estate.add_user('blind', 'viewer', '--sites', 'rooms', '--topics', 'energy')
    await_meters('rooms', 0)
    until(lambda: estate.api('meters/rooms', 'admin')['thermometers'], 'the thermometers are listed')
    assert estate.api('meters/rooms', 'sees')['thermometers'] == [
        {'key': f'rooms/{name}', 'topic': 'history', 'imported_until': '2024-03-02'} for name in ('attic', 'hall')
    ]
    estate.api('meters/rooms', 'blind', 404)
    assert estate.api('devices', 'admin', site='rooms')['matching'] == 0
