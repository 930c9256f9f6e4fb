"""A total is a list of meters with their days. It outlives them, and misses one that has merely stopped."""

import json
import math
import signal
from datetime import date, timedelta

import pytest

from tests.console.campus import DAY, HOUR, import_rows, mark, ms, start_watch
from tests.support import harness
from tests.support.estate import basic, estate, until, write_text
from tests.support.world import now_ms


@pytest.fixture(scope='module', autouse=True)
def opened():
    with estate.opened(harness.options.bin, harness.options.log):
        estate.edgelog('topic', 'create', 'energy', '--partitions', '1', '--retention', 'unlimited')
        estate.watch = start_watch()
        estate.add_user('keeper', 'caretaker', '--sites', '*', '--topics', '*')
        yield


def meter(site, name, first, days, *flags, **more):
    """It is read each midnight, and counts 10 kWh a day."""
    level = 10_000 + 1000 * len(name) + ord(name[0])
    import_rows(
        site,
        [(ms(str(date.fromisoformat(first) + timedelta(n))), level + 10 * n) for n in range(days + 1)],
        *flags,
        name=name,
        **more,
    )


def swapped_meter(site):
    """It counts 10 kWh a day. Returns the true entry for its replacement."""
    rows = [(ms('2025-01-01') + n * DAY, 9000 + 10 * n if n < 10 else 10 * n - 95) for n in range(32)]
    import_rows(site, rows, '--total', '--anyway')
    await_meters(site, 1)
    return {'replaced_ms': ms('2025-01-10T12:00'), 'old_last': 9_095_000, 'new_first': 0}


def old_building(site, **meters):
    """Its meters were added as in version 0.9, where nobody was asked."""
    for name, (first, days) in meters.items():
        meter(site, name, first, days)
    await_meters(site, len(meters))
    for name in meters:
        assert mark(site, name) == 200
    until(lambda: len(estate.api(f'use/{site}', 'admin')['keys']) == len(meters), 'all are in the total')


def months(site, since, until_day, **query):
    bars = estate.api(f'use/{site}', 'admin', since=since, until=until_day, **query)['bars']
    return [(bar['use']['used'] and round(bar['use']['used']), bar['use']['in_doubt']) for bar in bars]


def id_of(site, name):
    return {'key': f'{site}/{name}', 'topic': 'energy', 'field': 'energy_wh'}


def await_meters(site, count):
    until(lambda: any(row['name'] == site for row in estate.api('sites', 'admin', text=site)['sites']), site)
    until(lambda: len(estate.api(f'meters/{site}', 'admin')['meters']) == count, f'the meters of {site}')


def doubts(site, since, until_day, which='use', reason='in_doubt'):
    bars = estate.api(f'use/{site}', 'admin', since=since, until=until_day)['bars']
    assert any(bar[which]['used'] for bar in bars)
    return [bar['label'] for bar in bars if bar[which][reason]]


def test_an_import_asks_once_whether_both_meters_count():
    meter('asked', 'utility', '2025-01-01', 181, '--total')
    file = write_text(estate.folder / 'live.csv', 'time,energy_wh\n2025-04-01T00:00Z,1\n')
    flags = file, '--site', 'asked', '--topic', 'energy', '--yes'
    refused = estate.run('import', *flags, '--total')
    assert refused.returncode == 1 and '--beside' in refused.stderr and "--takes-over 'utility'" in refused.stderr
    assert 'is not in this total' in estate.run('import', *flags, '--takes-over', 'other').stderr
    meter('asked', 'live', '2025-04-11', 100, '--takes-over', 'utility')
    meter('asked', 'live', '2025-07-21', 100, '--total')
    await_meters('asked', 2)
    assert months('asked', '2025-03-01', '2025-06-30') == [(310, False), (300, False), (310, False), (300, False)]
    days = [(one['first_day'], one['last_day']) for one in estate.api('use/asked', 'admin')['meters']]
    assert days == [('2025-04-11', ''), ('2025-01-01', '2025-04-10')]


def test_older_history_gives_way_to_the_meter_that_was_there():
    meter('history', 'live', '2025-04-01', 200, '--total')
    meter('history', 'utility', '2025-01-01', 181, '--takes-over', 'live')
    await_meters('history', 2)
    assert months('history', '2025-03-01', '2025-05-31') == [(310, False), (300, False), (310, False)]


def test_a_new_meter_counts_from_its_start_and_a_dead_one_is_named_until_it_has_a_last_day():
    meter('added', 'main', '2023-01-01', 365, '--total')
    meter('added', 'heat pump', '2023-03-11', 82, '--beside')
    await_meters('added', 2)
    assert months('added', '2023-02-01', '2023-06-30') == [(280, False), (520, False), (600, False), (620, False), (300, True)]
    steps = estate.api('use/added', 'admin', since='2023-01-01', until='2023-12-31')['steps']
    assert [(step['key'], step['at_ms']) for step in steps if step['kind'] == 'missing'] == [
        ('added/heat pump', ms('2023-06-01'))
    ]
    assert mark('added', 'heat pump', first_day='2023-04-01', last_day='2023-05-31', decided=True) == 200
    expected = [(310, False), (600, False), (620, False), (300, False)]
    until(lambda: months('added', '2023-03-01', '2023-06-30') == expected, 'its days apply')
    for form in (
        {'first_day': 'May'},
        {'first_day': '2023-02-02', 'last_day': '2023-02-01'},
        {'medium': 'gas'},
        {'replaces': [id_of('added', 'main')]},
        {'replaces': [id_of('other', 'a')]},
        {'replaced_ms': 5, 'old_last': 'x'},
    ):
        assert mark('added', **form) == 400, form


def test_an_existing_total_keeps_its_figures_and_an_overlap_is_flagged_until_somebody_decides():
    old_building('overlap', old=('2023-01-01', 212), new=('2023-06-01', 400))
    assert months('overlap', '2023-05-01', '2023-07-31') == [(310, False), (600, True), (620, True)]
    assert doubts('overlap', '2023-01-01', '2023-12-31', reason='undecided') == ['2023-06', '2023-07']
    assert mark('overlap', 'new', decided=True) == 200
    until(lambda: months('overlap', '2023-06-01', '2023-08-31') == [(600, False), (620, False), (310, True)], 'both count')
    assert mark('overlap', 'new', replaces=[id_of('overlap', 'old')]) == 200
    until(lambda: months('overlap', '2023-06-01', '2023-08-31') == [(300, False), (310, False), (310, False)], 'one counts')


def test_an_existing_total_needs_no_decision_where_one_meter_ended_as_the_next_began():
    old_building('chain', low=('2019-01-01', 530), high=('2019-01-01', 530), live=('2020-06-14', 900))
    assert doubts('chain', '2019-01-01', '2022-10-31') == []
    old_building('gap', old=('2023-01-01', 176), new=('2023-07-10', 400))
    assert doubts('gap', '2023-01-01', '2023-08-31') == ['2023-06', '2023-07', '2023-08']


@pytest.mark.parametrize(('site', 'first', 'days'), [('whole-month', '2025-03-01', 31), ('mid-month', '2025-03-10', 10)])
def test_a_meter_counts_again_when_the_one_that_took_over_has_ended(site, first, days):
    meter(site, 'main', '2025-01-01', 200, '--total')
    meter(site, 'utility', first, days, '--takes-over', 'main')
    await_meters(site, 2)
    assert months(site, '2025-02-01', '2025-05-31') == [(280, False), (310, False), (300, False), (310, False)]
    assert [one['last_day'] != '' for one in estate.api(f'use/{site}', 'admin')['meters']] == [False, True]


def test_a_meter_whose_import_was_undone_is_not_missed():
    old_building('undone', main=('2025-01-01', 59), wrong=('2025-01-01', 59))
    meter('undone', 'wrong', '2025-01-01', 59, '--undo')
    until(lambda: months('undone', '2025-01-01', '2025-02-28') == [(310, False), (280, False)], 'only one counts')


def test_a_replacement_is_tried_placed_at_its_jump_and_corrected():
    told = swapped_meter('tried')
    early, jump = {**told, 'replaced_ms': ms('2025-01-08'), 'old_last': 9_092_000}, ms('2025-01-11')
    asked = {'meter': 'tried/main', 'topic': 'energy', **early}
    trial = estate.api('use/tried', 'keeper', **asked)['trial']
    assert (trial['replaced_ms'], [(one['label'], one['after']['used']) for one in trial['months']]) == (jump, [('2025-01', 307)])
    assert 'fit no jump' in estate.api('use/tried', 'keeper', 400, **{**asked, 'old_last': 90_950_000})['error']

    def stored():
        return estate.api('use/tried', 'admin')['meters'][0]['replacements']

    assert mark('tried', **early) == 200
    until(lambda: stored() == [{**early, 'replaced_ms': jump}], 'it is at the jump')
    status, answer = estate.post('acts/meter', basic('keeper'), site='tried', set=True, **id_of('tried', 'main'), **told)
    assert status == 400 and 'already recorded' in answer['error']
    for _ in range(2):  # as after a lost answer
        assert mark('tried', **told, instead_of_ms=jump) == 200
        until(lambda: stored() == [told], 'it is corrected')
    assert months('tried', '2025-01-01', '2025-01-31') == [(310, False)]


def test_a_file_says_which_figure_is_not_whole():
    now = now_ms()
    import_rows('filed', [(now - n * HOUR, 9000 - n) for n in range(24 * 100, -1, -1)], '--total')
    import_rows('filed', [(now - n * DAY, 500 - n) for n in range(100, 80, -1)], '--beside', name='dead')
    await_meters('filed', 2)
    assert 'so far, a meter is missing' in estate.api('use-csv/filed', 'admin')['csv'].splitlines()[-1]
    assert estate.api('use-csv', 'admin', text='filed')['csv'].endswith('a meter is missing\r\n')


def test_gas_and_water_have_a_total_each():
    estate.edgelog('topic', 'create', 'water', '--partitions', '1', '--retention', 'unlimited')
    for name, topic, daily in (('gas', 'energy', 5), ('tap', 'water', 1), ('garden', 'energy', 2)):
        rows = [(ms('2025-01-01') + n * DAY, daily * (100 + n) / 1000) for n in range(40)]
        import_rows('wet', rows, *(['--total'] if name != 'garden' else []), name=name, topic=topic, field='volume_m3')
    await_meters('wet', 3)

    def january(medium):
        return months('wet', '2025-01-01', '2025-01-31', quantity='volume_m3', medium=medium)[0][0]

    assert [january(''), january('energy'), january('water')] == [155, 155, 31]
    assert mark('wet', 'garden', field='volume_m3', medium='water', decided=True) == 200
    until(lambda: [january('energy'), january('water')] == [155, 93], 'the garden counts as water')


def test_an_import_puts_back_a_meter_that_was_removed():
    meter('back', 'main', '2025-01-01', 31, '--total')
    await_meters('back', 1)
    assert mark('back', set=False) == 200
    until(lambda: not estate.api('use/back', 'admin')['keys'], 'it is removed')
    meter('back', 'main', '2025-01-01', 31, '--undo')
    until(lambda: not estate.api('sites', 'admin', text='back')['sites'], 'the site goes with its only import')
    meter('back', 'main', '2025-01-01', 31, '--total')
    await_meters('back', 1)
    until(lambda: months('back', '2025-01-01', '2025-01-31') == [(310, False)], 'it counts again')


@pytest.mark.parametrize('first', [0, 120, 27_500])
def test_a_replacement_of_a_monthly_meter_is_flagged_until_both_readings_make_it_exact_for_sql_too(first):
    site = f'monthly-{first}'
    readings = [10_000, 11_000, 12_000, first + 500, first + 1500, first + 2500, first + 3500]
    import_rows(site, [(ms(f'2025-{n:02}-01'), kwh) for n, kwh in enumerate(readings, 1)], '--total')
    await_meters(site, 1)
    assert doubts(site, '2025-01-01', '2025-06-30') == ['2025-03']
    assert mark(site, replaced_ms=ms('2025-03-16'), old_last=12_500_000, new_first=first * 1000) == 200
    until(lambda: months(site, '2025-01-01', '2025-06-30') == [(1000, False)] * 6, 'the months are exact')
    estate.add_user(f'reader-{first}', 'reader', '--topics', 'energy')
    sql = f"SELECT sum(consumption(energy_wh)) / 1000 AS kwh FROM energy WHERE site = '{site}'"
    flags = '--from', '2025-03-01', '--to', '2025-04-01', '--zone', 'Europe/Amsterdam', '--json'
    assert json.loads(estate.edgelog('query', sql, *flags, user=f'reader-{first}')) == {'kwh': 1000}
    listed = [json.loads(row)['value'] for row in estate.edgelog('consume', 'edgelog.undone', '--json').splitlines()]
    assert {one['topic'] for one in listed if one and 'replaced' in one} == {'energy'}, 'continuous queries go by it'
    assert mark(site, replaced_ms=ms('2025-03-16'), set=False) == 200
    assert json.loads(estate.edgelog('query', sql, *flags)) != {'kwh': 1000}
    # A query that is stopped needs the time of the removed replacement.
    *_, left, removed = map(json.loads, estate.edgelog('consume', 'edgelog.undone', '--json').splitlines())
    (replaced,) = left['value']['replaced']
    assert (left['key'], list(replaced)) == (f'{removed["key"]}/{replaced["replaced_ms"]}', ['replaced_ms'])


@pytest.mark.full
def test_a_replacement_that_the_watcher_does_not_pass_on_is_taken_back():
    told = swapped_meter('unheard')
    assert mark('unheard', **told) == 200

    def replacements():
        return estate.api('use/unheard', 'admin')['meters'][0]['replacements']

    until(lambda: replacements() == [told], 'the console has it')
    estate.watch.child.send_signal(signal.SIGSTOP)
    try:
        assert mark('unheard', **{**told, 'old_last': 9_096_000}) == 503
    finally:
        estate.watch.child.send_signal(signal.SIGCONT)
    until(lambda: replacements() == [told], 'the earlier readings are back')
    estate.await_entry(user='keeper', detail='taken back')
    until(lambda: mark('unheard', **told, set=False) == 200, 'the watcher is back')


@pytest.mark.parametrize(
    ('days', 'flagged'),
    [
        (('01-01', '02-01', '02-28', '04-01', '05-01', '06-01'), ['2025-02', '2025-03']),
        (('01-01', '01-31', '02-28', '03-31', '04-30', '05-31', '06-30'), []),
    ],
)
def test_a_month_that_is_a_day_short_is_flagged_but_not_one_that_is_only_shifted(days, flagged):
    site = f'by-hand-{len(days)}'
    import_rows(site, [(ms(f'2025-{day}'), 900 + (ms(f'2025-{day}') - ms('2025-01-01')) // HOUR) for day in days], '--total')
    await_meters(site, 1)
    assert doubts(site, '2025-02-01', '2025-05-31') == flagged


@pytest.mark.parametrize('field', ['used_wh', 'energy_wh'])
def test_a_hole_of_forty_hours_is_no_saving(field):
    hours = [n for n in range(24 * 120) if not 24 * 59 - 39 <= n <= 24 * 59]
    import_rows(
        field, [(ms('2025-01-01') + n * HOUR, 1 if field == 'used_wh' else 900 + n) for n in hours], '--total', field=field
    )
    await_meters(field, 1)
    assert doubts(field, '2025-01-01', '2025-03-31') == ['2025-02', '2025-03']


def test_the_offsets_of_a_file_say_in_which_month_a_bill_is():
    rows = '2025-02-01T00:00:00+01:00,2000\n2025-03-01T00:00:00+01:00,3000\n2025-04-01T00:00:00+02:00,4000\n'
    file = write_text(estate.folder / 'bills.csv', f'time,used_wh\n{rows}')
    estate.edgelog('import', file, '--site', 'offsets', '--topic', 'energy', '--total', '--yes')
    await_meters('offsets', 1)
    for zone in ('America/New_York', 'Asia/Tokyo'):
        assert months('offsets', '2025-02-01', '2025-04-30', zone=zone) == [(2, False), (3, False), (4, False)]


def test_the_list_of_sites_knows_which_meter_took_over():
    now = now_ms()
    import_rows('listed', [(now - n * DAY, 9000 - n) for n in range(400, 20, -1)], '--total', name='old')
    import_rows('listed', [(now - n * DAY - HOUR, 500 - n) for n in range(200, -1, -1)], '--takes-over', 'old', name='new')
    await_meters('listed', 2)
    ((total,),) = [row['totals'] for row in estate.api('use', 'admin', site='listed')['sites']]
    assert 27 <= total['last_month']['used'] <= 32
    assert not total['last_month']['in_doubt']


def test_the_months_of_a_meter_under_solar_panels_are_in_doubt():
    hours = range(24 * 90)
    import_rows(
        'solar',
        [(ms('2024-04-01') + n * HOUR, round(3000 + n / 12 - 4 * math.sin(math.pi * n / 12), 3)) for n in hours],
        '--anyway',
    )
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


def test_the_watcher_passes_replacements_on_again_if_their_topic_is_deleted():
    """It comes last, because undone imports then count again."""
    assert mark('again', **{**swapped_meter('again'), 'new_first': 1234}) == 200
    estate.edgelog('topic', 'delete', 'edgelog.undone', '--yes')
    until(lambda: '1234}' in estate.run('consume', 'edgelog.undone', '--from', 'start').stdout, 'readers know it again')
