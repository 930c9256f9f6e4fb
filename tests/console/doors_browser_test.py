"""Doors in Chromium, at 390 and 1,400 pixels. With SCREENSHOTS=DIR it saves each page, and the README's pictures."""

import json
import os
import re

import pytest

from tests.console import school
from tests.console.browser import Browser, Keys, require_browser
from tests.console.school import BACK, DAY, FRONT, GYM
from tests.support import harness
from tests.support.estate import basic, bearer, estate, password_of
from tests.support.world import until

pytestmark = [pytest.mark.full, pytest.mark.needs('axe_core')]
WIDTHS = 390, 1400
ROOMS = {'Classroom 1': 20.5, 'Classroom 2': 21.2, 'Kitchen': 23.4}
ANSWERS = {
    'Who entered or was refused?': r'Visitor 1 was refused entry with a PIN\s+Gym[^]*17:05:00\s+Staff Two was let in',
    'Which door stood open?': r'10:30:02\s+The door stood open for 1 h 35 min\s+Closed at 12:05:02.*\s+Back door, Yard',
    'Which door was forced?': r'^(?![^]*Staff)[^]*23:48:00\s+The door was forced open\s+Reported .* later\s+Back door',
    'What happened at night?': r'^(?![^]*Staff)[^]*forced open[^]*03:13:00\s+Cleaner was let in by card',
}


class Visitor(Browser):
    user = None

    def open(self, path, width=1400, user='office'):
        self.resize(width)
        if self.user not in (None, user):
            self.run('localStorage.clear()')
            self.driver.get('about:blank')
        self.driver.get(f'{estate.console.url}/#/{path}')
        if self.user != user:
            self.tab_to('input[name=user]', user, Keys.TAB, password_of(user), Keys.ENTER)
        self.user = user

    def open_device(self, key, query='', **how):
        self.open(f'devices/{key.replace("/", "%2F")}?{query}', **how)

    def tap(self, text):
        path = f'//*[self::button or self::a or self::summary][normalize-space()="{text}"]'
        found = until(lambda: self.driver.find_elements('xpath', path), f'"{text}" is on the page')[0]
        self.run('arguments[0].scrollIntoView({block: "center"})', found)
        found.click()

    def examine(self, name):
        if folder := os.environ.get('SCREENSHOTS'):
            self.driver.save_screenshot(f'{folder}/{self.run("return innerWidth")}-{name}.png')
        assert (self.violations(), self.errors(), self.run('return document.images.length')) == ([], [], 0)

    def each(self, selector, expression):
        return self.run(f'return [...document.querySelectorAll(arguments[0])].map((one) => {expression})', selector)


@pytest.fixture(scope='module')
def page():
    require_browser()
    with school.opened(harness.options.bin):
        estate.send(
            'school',
            {'stream': 'climate', 'device': 'smoke', 'smoke': True},
            *(
                {'stream': 'climate', 'device': f't{n}', 'temperature_c': degrees, 'humidity_percent': 44 + 3 * n}
                for n, degrees in enumerate(ROOMS.values())
            ),
        )
        school.name('school/smoke', 'Smoke detector', 'Kitchen')
        for n, room in enumerate(ROOMS):
            school.name(f'school/t{n}', 'Thermostat', room)
        visitor = Visitor(estate.folder / 'profile')
        visitor.driver.execute_cdp_cmd('Emulation.setTimezoneOverride', {'timezoneId': 'Pacific/Auckland'})
        visitor.driver.execute_cdp_cmd('Emulation.setScrollbarsHidden', {'hidden': True})
        yield visitor
        visitor.driver.quit()


@pytest.mark.parametrize('width', WIDTHS)
def test_each_question_takes_one_tap_from_the_building(page, width):
    for number, (question, answer) in enumerate(ANSWERS.items()):
        page.open('sites/school', width)
        page.shows(r'^(?![^]*(Staff|Coach|Visitor|Cleaner))[^]*2 open alarms[^]*Gym')
        if number == 0:
            page.examine('building')
        page.tap(question)
        page.shows(answer)
        page.examine(f'question-{number}')


def test_chosen_days_limit_the_answer_and_its_download(page):
    page.open(f'logbook/school?show=entries&period=dates&since={DAY}&until={DAY}', 390)
    page.shows(r'^(?![^]*Coach)[^]*6 lines')
    page.tap('Download CSV')
    file = estate.folder / 'profile/logbook-school-entries-Europe-Amsterdam.csv'
    until(file.exists, 'the file is saved')
    assert [line[:10] for line in file.read_text().splitlines()[1:]] == [str(DAY)] * 6


@pytest.mark.parametrize('width', WIDTHS)
def test_a_forced_door_names_nobody_outside_their_own_entry(page, width):
    page.open_device(BACK, f'period=dates&since={DAY}&until={DAY}', width=width)
    page.shows(r'Door forced[^]*forced open[^]*17:05:00\s+Staff Two was let in[^]*Open 3 times, 1 h 36 min')
    text = page.run('return document.body.innerText')
    assert (text.count('Staff Two'), text.count('192.0.2.4'), page.each('.readings .status', '1')) == (1, 0, [])
    in_sight = 'one.getBoundingClientRect().bottom < innerHeight'
    assert page.each('.alarms .primary', in_sight) == [True]
    page.resize(width, height=960)
    page.examine('door')
    page.open_device(FRONT, width=width)
    page.shows('Cleaner')
    assert page.each('.days li', in_sight)[0]


def test_raw_fields_stay_unfolded_while_the_page_refreshes(page):
    page.open_device(GYM)
    page.shows(r'Canal School\s+Gym\s[^]*Coach was let in')
    page.tap('Raw fields of the latest events')
    school.unifi('doorbell.incoming')
    until(lambda: school.logbook(text='bell')['rows'], 'the bell is in the log')
    page.tap('Refresh')
    page.shows(r'rang the bell[^]*extra\.event_object_id')


def test_a_state_is_drawn_as_steps(page):
    page.open_device(BACK, 'tab=chart&field=open&from=7d')
    page.shows(r'closed at [^]*6 values')
    assert re.fullmatch(r'M[\d. ]+([HV][\d.]+)+', page.each('.line', 'one.getAttribute("d")')[0])
    page.examine('steps')


def test_a_caretaker_sets_both_rules_of_a_door(page):
    page.open_device(FRONT, width=390)
    page.shows('Cleaner')
    for button, rule in (
        ('Alarm if left open', 'open for more than 10 min'),
        ('Alarm at night', 'any entry between 22:00 and 06:00'),
    ):
        page.tap(button)
        page.examine('rule')
        page.tap('Save')
        page.shows(f'Rule: {rule}, set by office')


def test_a_door_rule_reopens_with_its_hours(page):
    assert estate.post('acts/limit', basic('office'), key=BACK, test='entry', hours='23:15-04:00')[0] == 200
    page.open_device(BACK, width=390)
    page.shows('Rule: any entry between 23:15 and 04:00')
    page.tap('Alarm at night')
    assert page.each('dialog input', 'one.value') == ['23:15', '04:00']
    page.examine('rule-again')
    page.run('document.querySelector("[name=to]").value = "05:00"')
    page.tap('Save')
    page.shows('^(?![^]*04:00, set)[^]*Rule: any entry between 23:15 and 05:00')


def test_a_second_limit_leaves_the_first_and_a_removed_one_takes_its_mute(page):
    def set_limit(value):
        page.tap('Set a limit')
        page.driver.find_element('name', 'limit').send_keys(value)
        page.tap('Save')

    def is_in_alarm():
        estate.send('school', {'stream': 'climate', 'device': 't2', 'temperature_c': 23.4})
        return estate.api('devices', 'office', key='school/t2')['devices'][0]['alarms']

    page.open_device('school/t2', width=390)
    set_limit('20')
    page.shows('Limit: Temperature above 20')
    alarms = until(is_in_alarm, 'the first limit raises its alarm')
    set_limit('1e3')
    page.shows(r'^(?=[^]*Limit: Temperature above 20)(?=[^]*I am on it)[^]*Limit: Temperature above 1000\s°C')
    assert is_in_alarm() == alarms
    page.tap('Mute')
    page.shows(r'Mute “Temperature above 20\s°C” at Thermostat, Kitchen')
    page.driver.find_element('name', 'why').send_keys(' ', Keys.ENTER)
    page.shows('Reason: expected a reason')
    page.driver.find_element('name', 'why').send_keys('Defrosting', Keys.ENTER)
    page.shows(r'“Temperature above 20\s°C” is muted until .* by office: Defrosting')
    page.examine('two-limits')
    page.run(
        '[...document.querySelectorAll(".limits li")].find((one) => /above 20/.test(one.innerText)).lastChild.lastChild.click()'
    )
    page.run('document.querySelector("dialog [type=submit]").click()')
    page.shows(r'^(?![^]*(Defrosting|Limit: Temperature above 20))[^]*Limit: Temperature above 1000')


def test_an_ended_session_leaves_nothing_for_the_next_user(page):
    page.open_device(FRONT)
    page.shows('Cleaner')
    page.run('document.getElementById("pause").click()')
    page.tap('Name and room')
    estate.post('logout', bearer(page.run('return localStorage["edgelog.session"]')))
    page.shows('^(?![^]*(Cleaner|Front door))[^]*Your session has ended')
    assert page.driver.title == 'edgelog'
    page.tab_to('input[name=user]', 'admin', Keys.TAB, password_of('admin'), Keys.ENTER)
    page.user = 'admin'
    page.shows('Pipeline')


def test_an_operators_quiet_limit_is_listed_and_drawn(page):
    estate.edgelog('device', 'set', '*/t0', '--field', 'temperature_c', '--above', '28')
    page.open_device('school/t0')
    page.shows(r'^(?![^]*Remove)[^]*Limit: Temperature above 28\s°C, set by the operator[^]*Alarm above 28 °C')
    assert len(page.each('path.limit', '1')) == 1
    page.examine('limit')


def test_a_long_room_leaves_the_values_on_the_screen(page):
    school.name('school/t1', 'Thermostat', 'W' * 64)
    page.open('devices')
    page.shows('WWWW')
    assert page.each('.scroll', 'one.scrollWidth - one.clientWidth') == [0]


@pytest.mark.parametrize('width', WIDTHS)
def test_the_operators_tabs_fit_one_line_and_reach_every_view(page, width):
    page.open('', width, 'admin')
    page.shows('Pipeline')
    views = set()
    for group, text in (('Sites', 'Name or address'), ('Data', 'Retention|days')):
        page.tap(group)
        page.shows(text)
        views |= set(page.each('#nav a, #subnav a', 'one.dataset.view'))
        assert len(set(page.each('#nav a', 'one.offsetTop'))) == len(set(page.each('#subnav a', 'one.offsetTop'))) == 1
    assert len(views) == 13
    page.examine('tabs')


def test_what_a_login_cannot_see_never_reads_as_quiet(page):
    page.open('logbook/school?show=forced', user='fitter')
    page.shows(r'^(?![^]*No door reported)[^]*may not read the events of every door')
    for path in ('sites/school', 'alerts?site=school', 'devices?site=school', 'logbook/school'):
        page.open(path, user='caretaker')
        page.shows(r'^(?![^]*No (open )?alarm)[^]*This login cannot see that site')
        page.run('document.querySelector("main").replaceChildren()')


def test_a_logbook_says_that_events_were_lost(page):
    gap = {
        'agent': 'school',
        'reason': 'overflow',
        'stream': 'doors',
        'count': 3,
        'first_ts': school.ms('14:00'),
        'last_ts': school.ms('15:00'),
    }
    estate.run('topic', 'create', 'edgelog.gaps')
    estate.edgelog('produce', 'edgelog.gaps', '--key', 'school', lines=json.dumps(gap) + '\n')
    page.open('logbook/school?period=30', user='admin')
    page.shows(r'This site lost events between .*14:00.* and .*15:00.*, so entries may be missing')
