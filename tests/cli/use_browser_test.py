"""A viewer's questions about energy and cold rooms take three taps. With SCREENSHOTS=DIR it saves each answer."""
import itertools
import json
import os

import pytest

from tests.cli import campus
from tests.cli.browser import Browser, Keys, require_browser
from tests.cli.campus import DAY, HOUR
from tests.cli.estate import estate, password_of, until
from tests.cli.world import now_ms
from tests.support import harness

pytestmark = [pytest.mark.full, pytest.mark.needs('axe_core')]


class Page(Browser):
    def start(self, width, user='manager'):
        self.resize(width)
        self.driver.get(f'{estate.console.url}/#/')
        if self.run('return document.getElementById("user").textContent') != user:
            self.run('localStorage.clear()')
            self.driver.refresh()
            self.tab_to('input[name=user]', user, Keys.TAB, password_of(user), Keys.ENTER)
        self.shows(user)

    def tap(self, *texts):
        find = '''const found = [...document.querySelectorAll("a, button")].find((one) => one.checkVisibility()
            && one.textContent.startsWith(arguments[0])); found?.click(); return !!found'''
        for text in texts:
            until(lambda text=text: self.run(find, text), lambda text=text: f'"{text}" is on the page: {self.errors()}')

    def examine(self, name):
        if folder := os.environ.get('SCREENSHOTS'):
            self.driver.save_screenshot(f'{folder}/{name}-{self.run("return innerWidth")}.png')
        assert self.violations() + self.errors() == []


@pytest.fixture(scope='module')
def page():
    require_browser()
    with estate.opened(harness.options.bin):
        estate.furnish()
        estate.add_user('manager', 'viewer', '--sites', 'north,town-hall,library', '--topics', '*')
        for site, kw in (('north', 9), ('library', 4), ('town-hall', 21)):
            campus.import_rows(site, campus.office(kw, 800, 12 * HOUR), '--total')
        campus.heat_rooms('manager')
        campus.await_import('town-hall', 'manager')
        browser = Page(estate.folder / 'profile')
        estate.started.callback(browser.driver.quit)
        yield browser


def months_by_query(site):
    rows = estate.edgelog('query', "SELECT strftime('%Y-%m', event_time) AS month, sum(consumption(energy_wh)) / 1000 AS kwh "
                          f"FROM energy WHERE key = '{site}/main' GROUP BY 1 ORDER BY 1", '--zone', campus.ZONE.key, '--json')
    return {row['month']: rf'{row["kwh"] or 0:,.0f}\skWh' for row in map(json.loads, rows.splitlines())}


@pytest.mark.parametrize('width', [390, 1400])
def test_three_questions(page, width):
    used, labels = months_by_query('town-hall'), [bar['label'] for bar in estate.api('use/town-hall', 'manager')['bars']]
    page.start(width)
    page.tap('Sites', 'north')
    page.shows(r'Energy this month[^]*1 cold room.*\s+Temperatures\s+Room.*\s+office-17\s+15.5 °C\s+21 °C')
    page.run('document.querySelector(".totals").scrollIntoView()')
    page.examine('rooms')
    page.tap('Room')
    page.shows(r'office-1\s[^]*office-17')

    page.start(width)
    page.tap('Sites', 'Most energy last month')
    page.shows(f'town-hall[^]*{used[labels[-2]]}[^]*north[^]*library')
    page.examine('sites')

    page.start(width)
    page.tap('Sites', 'town-hall', 'Energy this month')
    (year,) = (int(label[:4]) for label in labels if label.endswith('-01'))
    page.shows(rf'January {year}\s+{used.get(f"{year}-01", ".")}\s+{used[f"{year - 1}-01"]}')
    page.examine('energy')


def test_a_live_meter_opens_on_its_use_and_can_be_marked(page):
    rows = [(now_ms() - (20 - n) * DAY, 500 + 3 * n + 900 * (n > 9)) for n in range(20)]
    campus.import_rows('north', rows, name='kitchen', topic='climate')
    estate.send('north', {'stream': 'climate', 'device': 'kitchen', 'energy_wh': 1_460_000})
    until(lambda: estate.api('devices', 'admin', key='north/kitchen')['devices'], 'the meter is listed')
    page.start(1400, 'admin')
    page.tap('Sites', 'north', 'kitchen', 'Days')
    page.shows(r'1,460 kWh[^]*960\skWh in all[^]*The meter rose by 903\skWh')
    page.examine('meter')
    page.tap('Mark a replaced', 'Leave it out')
    page.shows(r'57\skWh in all[^]*Queries and their results ignore this mark')
    page.tap('Add to total', 'Save')
    page.shows('Remove from total')
    page.tap('Download CSV')
    until((estate.folder / 'profile/use-north-kitchen.csv').exists, 'the file is saved')
    page.tap('Earlier')
    page.shows('no readings in this period')


def test_a_setpoint_stands_as_steps_beside_its_temperature(page):
    for field, changes in (('setpoint_c', ((30, 21), (14, 16), (6, 21))), ('temperature_c', ((26, 20), (12, 18), (9, 17)))):
        campus.import_rows('north', [(now_ms() - hours * HOUR, value / 1000) for hours, value in changes],
                           '--overlap', 'add', name='office-17', field=field, topic='climate')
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
    held = page.run('return import("./holding.js")'
                    '.then(({held}) => held([{at_ms: 0}, {at_ms: 9}], [{from_ms: 4, to_ms: 6}], 20))')
    assert [(point['until_ms'], point['joins']) for point in held] == [(4, False), (20, True)]
