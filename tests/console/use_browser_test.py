"""A viewer's questions about energy and cold rooms take three taps. With SCREENSHOTS=DIR it saves each answer."""

import itertools
from datetime import datetime, timedelta

import pytest

from tests.console import campus
from tests.console.browser import require_browser
from tests.console.campus import DAY, HOUR, months_by_query
from tests.console.tapping import Page
from tests.support import harness
from tests.support.estate import estate, until, write_text
from tests.support.world import now_ms

pytestmark = [pytest.mark.full, pytest.mark.needs('axe_core')]


@pytest.fixture(scope='module')
def page():
    require_browser()
    with estate.opened(harness.options.bin):
        estate.furnish()
        estate.add_user('manager', 'viewer', '--sites', 'north,town-hall,library', '--topics', '*')
        for site, kw in (('north', 9), ('library', 4), ('town-hall', 21)):
            campus.import_rows(site, campus.office(kw, 800, HOUR), '--total')
        estate.lake = campus.start_lake()
        campus.leave_to_lake(estate.lake)
        campus.heat_rooms('manager')
        campus.await_import('town-hall', 'manager')
        browser = Page(estate.folder / 'profile')
        estate.started.callback(browser.driver.quit)
        yield browser


def fill(page, **values):
    for name, value in values.items():
        page.run('document.querySelector(`dialog [name=${arguments[0]}]`).value = arguments[1]', name, value)


@pytest.mark.parametrize('width', [390, 1400])
def test_three_questions(page, width):
    used, labels = months_by_query('town-hall'), [bar['label'] for bar in estate.api('use/town-hall', 'manager')['bars']]
    page.start(width)
    page.tap('Sites', 'north')
    page.shows(r'1 cold room\s+office-17\s+15.5 °C[^]*Energy this month[^]*Temperatures\s+Room.*\s+office-17\s+15.5 °C\s+21.0 °C')
    page.examine('rooms')
    page.tap('Room')
    page.shows(r'office-1\s[^]*office-17')

    page.start(width)
    page.tap('Sites', 'Most energy last month')
    page.shows(f'town-hall[^]*{used[labels[-2]]}[^]*north[^]*library')
    page.examine('sites')
    page.tap('Download CSV')
    until(
        lambda: any('town-hall' in file.read_text() for file in estate.folder.glob('profile/use-*-2*.csv')), 'the file is saved'
    )

    page.tap('Most energy last month')
    page.shows('^(?![^]*(Loading|Reading)…)')
    page.tap('Download CSV')
    (sheet,) = until(lambda: list(estate.folder.glob('profile/sites-*.csv')), lambda: page.run('return document.body.innerText'))
    assert 'Energy in kWh' in sheet.read_text()
    sheet.unlink()

    page.start(width)
    page.tap('Sites', 'town-hall', 'Energy this month')
    (year,) = (int(label[:4]) for label in labels if label.endswith('-01'))
    page.shows(rf'January {year}\s+{used.get(f"{year}-01", ".")}\s+{used[f"{year - 1}-01"]}')
    page.shows(r'11 whole months\s+\S+%')
    page.examine('energy')


def test_a_live_meter_opens_on_its_use_and_can_be_marked(page):
    rows = [(now_ms() - (20 - n) * DAY, 500 + 3 * n + 900 * (n > 9)) for n in range(20)]
    campus.import_rows('north', rows, name='kitchen', topic='climate')
    estate.send('north', {'stream': 'climate', 'device': 'kitchen', 'energy_wh': 1_460_000})
    until(lambda: estate.api('devices', 'admin', key='north/kitchen')['devices'], 'the meter is listed')
    page.start(1400, 'admin')
    page.tap('Sites', 'north', 'kitchen', 'Days')
    page.shows(r'1,460 kWh[^]*960\skWh\s+in \d+ days[^]*The meter rose by 903\skWh')
    page.examine('meter')
    page.tap('It was replaced')
    fill(page, old_last=528, new_first=1428)
    page.tap('Save')
    page.shows(r'changes from [\d,]+\skWh \(in doubt\) to \d+\skWh')
    page.examine('replacement')
    page.tap('Save')
    page.shows(r'60\skWh\s+in \d+ days[^]*The old meter ended at 528\skWh, and the new one began at 1,428\skWh')
    page.run('[...document.querySelectorAll(".notes button")].find((one) => one.textContent === "Change").click()')
    fill(page, old_last=5280)
    page.tap('Save')
    page.shows('Last reading of the old meter, in kWh: this does not fit')
    page.tap('Cancel', 'Add to total')
    fill(page, relation=0)
    page.tap('Save')
    page.shows('Remove from total')
    page.tap('Download CSV')
    until((estate.folder / 'profile/use-north-kitchen.csv').exists, 'the file is saved')
    page.tap('Earlier')
    page.shows('no readings in this period')


@pytest.mark.parametrize('width', [390, 1400])
def test_a_caretaker_decides_which_of_two_meters_counts(page, width):
    site, live = f'annex-{width}', 'Main meter in the basement of the east wing, behind the lift'
    campus.import_rows(site, list(campus.office(3, 500, HOUR))[: 24 * 400], '--total', name='utility')
    campus.import_rows(site, [(time, kwh - 400_000) for time, kwh in campus.office(3, 190, HOUR)], name=live)
    campus.await_import(site)
    assert campus.mark(site, live, 'admin') == 200
    until(lambda: len(estate.api(f'use/{site}', 'admin')['keys']) == 2, 'both are in the total')
    page.start(width, 'admin')
    page.tap('Sites', site, 'Energy this month')
    page.shows(r'May count twice\s+[\d,]+\skWh\s+\S+(\skWh)?\s+[A-Z][^]*began while another ran')
    page.examine('undecided')
    page.run('document.querySelector(".notes").scrollIntoView()')
    page.examine('notes')
    page.tap('Decide')
    fill(page, relation=1)
    page.examine('decision')
    page.tap('Save')
    page.shows(r'^(?![^]*May count twice)[^]*utility from .* until ')
    page.examine('decided')


def test_a_setpoint_stands_as_steps_beside_its_temperature(page):
    for field, changes in (('setpoint_c', ((30, 21), (14, 16), (6, 21))), ('temperature_c', ((26, 20), (12, 18), (9, 17)))):
        campus.import_rows(
            'north',
            [(now_ms() - hours * HOUR, value / 1000) for hours, value in changes],
            '--overlap',
            'add',
            name='office-17',
            field=field,
            topic='climate',
        )
    page.start(1400, 'admin')
    page.tap('Sites', 'north', 'office-17')
    page.shows('Setpoint 21 °C')
    drawn = page.run('return document.querySelector(".setpoint").getAttribute("d")')
    corners = [corner.split() for corner in drawn[1:].split('L')]
    assert (corners[0][0], len({y for _, y in corners})) == ('0.0', 2)
    assert all(one[0] == other[0] or one[1] == other[1] for one, other in itertools.pairwise(corners))
    page.examine('setpoint')
    page.run('location.hash += "&from=dates&since=2020-01-01&until=2020-01-02"')
    page.shows('First day[^]*no such numbers')
    held = page.run(
        'return import("./holding.js").then(({held}) => held([{at_ms: 0}, {at_ms: 9}], [{from_ms: 4, to_ms: 6}], 20))'
    )
    assert [(point['until_ms'], point['joins']) for point in held] == [(4, False), (20, True)]


def test_a_value_is_held_while_its_device_sends_anything_and_not_through_a_silence(page):
    """The temperature pauses twice. The valve goes on through the first pause."""
    hours = {'temperature_c': (22, 21, 20, 14, 13, 12, 3, 2, 1), 'valve_percent': range(22, 11, -1)}
    for field, ago in hours.items():
        campus.import_rows(
            'north', [(now_ms() - n * HOUR, 0.02) for n in ago], '--overlap', 'add', name='office-3', field=field, topic='climate'
        )
    estate.edgelog('device', 'set', 'north/office-3', '--interval', '30m')
    until(
        lambda: estate.api('devices', 'manager', key='north/office-3')['devices'][0]['silent_after_ms'] == 1.5 * HOUR,
        'the limit applies',
    )
    count_parts = 'return document.querySelector(".line:not(.setpoint)")?.getAttribute("d").match(/M/g)?.length'
    for address in ('devices/north%2Foffice-3?field=temperature_c', 'sites/north?value=temperature_c&compare=device:office-3'):
        page.start(1400)
        page.run('location.hash = arguments[0]', f'#/{address}')
        until(lambda: page.run(count_parts) == 2, f'the line of {address} has one gap')
        page.examine(f'silence-{address.split("/")[0]}')


def test_a_file_of_months_opens_with_its_last_month(page):
    """That month begins while it is still November in UTC."""
    campus.import_rows('library', [(campus.ms(f'2024-{n:02}-01'), n) for n in range(1, 13)], name='bills', field='used_wh')
    until(lambda: len(estate.api('meters/library', 'manager')['meters']) == 2, 'the meter is listed')
    page.start(390)
    page.tap('Sites', 'library', 'bills')
    page.shows(r'January 2024 to December 2024\s+78\skWh\s+in 12 months\s+December')


def test_a_counter_that_ends_at_new_year_opens_with_its_december(page):
    days = [f'2024-{n:02}-01' for n in range(1, 13)] + ['2025-01-01']
    campus.import_rows('library', [(campus.ms(day), 100 * n) for n, day in enumerate(days, 1)], name='dial')
    until(lambda: 'library/dial' in str(estate.api('meters/library', 'manager')['meters']), 'the meter is listed')
    page.start(390)
    page.tap('Sites', 'library', 'dial')
    page.shows(r'^(?![^]*January 2025)[^]*January 2024 to December 2024\s+1,200\skWh')


@pytest.mark.parametrize(('by', 'days'), [('month', 330), ('month', 1100), ('day', 200)])
def test_the_dates_under_the_bars_fit_a_phone(page, by, days):
    today = datetime.now(campus.ZONE).date()
    page.start(390)
    page.run('location.hash = arguments[0]', f'#/use/library?by={by}&since={today - timedelta(days)}&until={today}')
    boxes = """return [...document.querySelectorAll(".usage .times text")].map((one) => one.getBoundingClientRect())
        .filter((box) => box.width).flatMap((box) => [box.left, box.right])"""
    edges = [0, *until(lambda: page.run(boxes), 'the bars are drawn'), 390]
    assert len(edges) >= 8 and edges == sorted(edges)


def test_an_imported_thermometer_has_a_chart(page):
    rows = ''.join(f'2024-03-{day:02}T08:00Z,{10 + day}\n' for day in range(1, 11))
    file = write_text(estate.folder / 'attic.csv', f'time,temperature_c\n{rows}')
    estate.edgelog('import', file, '--site', 'library', '--topic', 'energy', '--yes')
    until(lambda: estate.api('meters/library', 'manager')['thermometers'], 'the thermometer is listed')
    page.start(390)
    page.tap('Sites', 'library', 'attic')
    page.shows(r'\b10 values')
    page.examine('imported-thermometer')


def test_a_quiet_meter_stays_listed_and_keeps_its_tab(page):
    """It comes late, because it empties the log."""
    estate.send('north', *({'stream': 'climate', 'device': 'retired', 'energy_wh': wh} for wh in (5000, 8000)))
    until(lambda: '8000' in str(estate.api('devices', 'admin', key='north/retired', values=1)['devices']), 'it is listed')
    campus.leave_to_lake(estate.lake, topic='climate')
    page.start(1400, 'admin')
    page.tap('Sites', 'north', 'retired')
    page.shows(r'3\skWh\s+in 1 month')
    page.run('location.hash = "#/devices/north%2Fretired"')
    page.shows(r'Devices /[^]*3\skWh\s+in 1 month')


def test_a_lake_that_is_down_is_not_taken_for_a_building_without_readings(page):
    estate.lake.stop()
    page.start(390)
    page.run('location.hash = "#/use/town-hall?by=day"')
    page.shows('history cannot be read now')
    assert 'no readings' not in page.run('return document.body.innerText')
