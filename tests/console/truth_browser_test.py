"""The console never shows what is not so: in Chromium, in another zone than its sites, and with each program stopped.
With SCREENSHOTS=DIR it saves pictures."""

import csv
import json
import os
import re
from datetime import datetime, time, timedelta
from zoneinfo import ZoneInfo

import pytest
from procs import write_text

from tests.console.browser import Browser, require_browser
from tests.support.alerting import start_watch
from tests.support.building import HOUR, MINUTE, Sites, event, tell_health
from tests.support.world import BASE, now_ms, until, world

pytestmark = [pytest.mark.full, pytest.mark.usefixtures('opened_world'), pytest.mark.needs('axe_core')]

DAY, ZONE = 24 * HOUR, ZoneInfo('America/New_York')
LONG_NAME = 'Walk-in freezer for meat and fish behind the second kitchen'
# Each view, with a text that shows that it has loaded.
PAGES = {
    '': 'Pipeline',
    'alerts': 'Title, device',
    'alerts?site=nyc&show=alarms': 'Alerts of',
    'sites': 'Name or address',
    'sites/nyc': 'Connection',
    'logbook/nyc?show=forced': 'Person, card or door',
    'use/nyc': 'Energy of|Cannot load',
    'agents': 'Label',
    'agents/nyc': 'Streams at',
    'devices': 'Latest values',
    'devices?show=detectors': 'Detectors',
    'devices/nyc%2Fsmoke': 'Last heard',
    'losses': 'Dead letters',
    'flow': 'edgelog flow',
    'topics': 'Retention',
    'topics/climate?tab=table&key=nyc/absent': 'Written by',
    'groups': 'Consumer groups',
    'connectors': 'Connectors',
    'queries': 'Queries',
    'queries/warm': 'Latest results',
    'lake': 'Lake',
    'audit': 'personal login',
}
ALL_WELL = 'No active alerts|No part has a fault'
NO_ALARMS = r'No open alarms|No alarm or fault|Nothing matches|(?<!Clock\n)\bOK\b|\bQuiet\b|\b0 silent|Smoke\s+no\b'
RUNNING = r'Online|2 of 2\s+online|Running|Stable'
NOTHING_FOUND = 'No device here|No lost events|No matching|No door reported|No results'
NOT_SET_UP = 'not among|None\\. Each|To turn it on'


class Reader(Browser):
    def open(self, view, text, width=1280):
        self.resize(width)
        self.run('document.querySelector("main")?.replaceChildren()')
        if self.driver.current_url.endswith(f'/#/{view}'):
            self.driver.refresh()
        self.driver.get(f'{world.console.url}/#/{view}')
        until(lambda: re.search(text, self.text('main')), lambda: f'{text} is in {view}: {self.text("body")}')

    def text(self, selector):
        return self.run('return document.querySelector(arguments[0]).innerText', selector)

    def each(self, selector, expression):
        return self.run(f'return [...document.querySelectorAll(arguments[0])].map((one) => {expression})', selector)

    def tap(self, text):
        until(lambda: self.driver.find_elements('xpath', f'//button[.="{text}"]'), text)[0].click()

    def touch_chart(self, share):
        """Returns the caption."""
        x, y = self.run(
            'const plot = document.querySelector(".plot"); plot.scrollIntoView({block: "center"});'
            'const box = plot.getBoundingClientRect(); return [box.left + arguments[0] * box.width, box.top + 20]',
            share,
        )
        before = self.text('.chart .values')
        for kind, points in (('touchStart', [{'x': x, 'y': y}]), ('touchEnd', [])):
            self.driver.execute_cdp_cmd('Input.dispatchTouchEvent', {'type': kind, 'touchPoints': points})
        until(lambda: self.text('.chart .values') != before, 'the tap shows another moment')
        return self.text('.chart .values')

    def download(self, name):
        self.tap('Download CSV')
        file = world.folder / 'profile' / name
        until(file.exists, lambda: f'{name} is saved: {self.text(".download")}')
        rows = list(csv.DictReader(file.read_text(encoding='utf-8-sig').splitlines()))
        file.unlink()  # The next file of this name would get a number.
        return rows

    def picture(self, name):
        if folder := os.environ.get('SCREENSHOTS'):
            self.driver.save_screenshot(f'{folder}/{name}.png')


def start_workers():
    lake = f'lake.years = {{ topics = ["climate"], url = "{world.folder}/lake", commit_every = "10s" }}\n'
    query = (
        'sql = "SELECT key FROM climate WHERE temperature_c > 20"\nto = "warm"\nfrom.climate = { temperature_c = "number?" }\n'
    )
    flags = '--brokers', world.brokers, '--announce', 'server-1', '--admin'
    connect = *flags, f'127.0.0.1:{BASE + 810}', '--config', write_text(world.folder / 'connect.toml', lake)
    streams = *flags, f'127.0.0.1:{BASE + 811}', '--queries', write_text(world.folder / 'warm.toml', query)
    return {
        'lake': world.start('connect', world.bin / 'edgelog-connect', *connect),
        'worker': world.start('streams', world.bin / 'edgelog-streams', *streams, '--data', world.folder / 'streams'),
    }


@pytest.fixture(scope='module')
def programs(opened_world):  # noqa: ARG001
    require_browser()
    with Sites('nyc', 'plain'):
        tell_health('nyc', name='Linden Court Residential Care Home, East Wing', zone=ZONE.key)
        tell_health('plain')
        world.topic('climate', [event('nyc/smoke', now_ms(), smoke=False)])
        world.topic('doors', [event('nyc/front', now_ms() - 6 * DAY, event='closed')])
        started = {'watcher': start_watch(world.bin, world.folder, world.brokers), **start_workers(), 'broker': world.log}
        world.started.callback(started['watcher'].stop)
        world.start_console('--timeout', '5s')
        yield started


@pytest.fixture(scope='module')
def page(programs):  # noqa: ARG001
    reader = Reader(world.folder / 'profile')
    reader.driver.execute_cdp_cmd('Emulation.setTimezoneOverride', {'timezoneId': 'Asia/Tokyo'})
    reader.driver.execute_cdp_cmd('Emulation.setTouchEmulationEnabled', {'enabled': True})
    yield reader
    reader.driver.quit()


@pytest.fixture(autouse=True)
def no_script_fails(page):
    yield
    assert page.errors() == []


def name(key, given, room):
    until(lambda: world.api('devices', key=key)['devices'], f'{key} is listed')
    world.run('device', 'set', key, '--name', given, '--room', room)
    until(lambda: world.api('devices', key=key)['devices'][0]['room'] == room, f'{key} is named')


def is_all_running():
    states = [job['state'] for view in ('queries', 'connectors') for job in world.api(view)[view] if job['kind'] != 'survey']
    overview = world.api('overview')
    return len(states) >= 2 and set(states) == {'running'} and overview['watched_ms'] and not overview['down']


# The source that the API names, what no page may say, and what certain pages must.
OUTAGES = {
    'watcher': ('watcher', f'No active alerts|{NO_ALARMS}', dict.fromkeys(PAGES.keys() - {'audit'}, 'The watcher has stopped')),
    'lake': (
        'workers',
        f'{ALL_WELL}|{NOT_SET_UP}',
        {'lake': r'The lake years[\s\S]*no status', 'connectors': r'years[\s\S]*Unknown'},
    ),
    'worker': ('workers', f'{ALL_WELL}|{NOT_SET_UP}', dict.fromkeys(['queries', 'queries/warm'], 'no status from its worker')),
    'broker': (
        'log',
        f'{ALL_WELL}|{NO_ALARMS}|{NOT_SET_UP}|{RUNNING}|{NOTHING_FOUND}',
        dict.fromkeys(PAGES.keys() - {'audit'}, 'The log does not answer'),
    ),
}


def test_every_view_is_visited(page):
    page.open('', 'Pipeline')
    views = re.findall(r"^  '?(\w*)'?: \['", world.page('app.js')[1], re.MULTILINE)
    assert set(views) == {re.split('[/?]', view)[0] for view in PAGES}


def test_the_pages_do_say_that_all_is_well_while_it_is(page):
    until(is_all_running, lambda: f'all run: {world.api("connectors")} {world.api("queries")}')
    for view, text in (('', 'No active alerts'), ('flow', 'No part has'), ('sites/nyc', 'No open alarms'), ('lake', 'years')):
        page.open(view, text)
    page.open('devices/nyc%2Fsmoke', r'Smoke\s+no\b')


@pytest.mark.parametrize('stopped', OUTAGES)
def test_no_page_says_that_all_is_well_while_a_program_is_stopped(page, programs, stopped):
    source, claims, admissions = OUTAGES[stopped]
    until(is_all_running, 'all programs run')
    programs[stopped].stop()
    try:
        until(lambda: source in world.api('overview')['down'], 'the console notices')
        wrong = []
        for view, loaded in PAGES.items():
            page.open(view, f'{loaded}|Cannot load' if stopped == 'broker' else loaded)
            text = page.text('body')
            page.picture(f'without-{stopped}-{re.sub(r"[^a-z]+", "-", view)}')
            if said := re.findall(claims, text) or (not re.search(admissions.get(view, ''), text) and text):
                wrong.append(f'{view}: {said}')
        assert not wrong, '\n'.join(wrong)
    finally:
        programs[stopped].start()
        until(is_all_running, 'all programs run again')


def test_a_table_has_the_newest_first_after_a_backlog(page):
    now = now_ms()
    world.topic('late', [event('nyc/today', now - n // 60 * MINUTE, n=n) for n in range(150)])  # Many share a moment.
    world.topic('late', [event('plain/away', now - 3 * DAY + n * MINUTE, n=1000 - n) for n in range(250)])
    name('nyc/today', 'Thermostat', 'Hall')
    page.open('topics/late?tab=table', '100 events, newest first')
    assert 'Thermostat, Hall' in page.text('tbody tr')
    rows = []
    for _ in range(4):
        until(lambda: 'newest first' in page.text('main') and not page.text('#loading'), 'the page is whole')
        rows += map(int, page.each('tbody tr', 'one.lastChild.textContent'))
        if 'Older' in page.text('main'):
            page.tap('Older')
    assert (sorted(rows[:150]), rows[150:]) == (list(range(150)), list(range(751, 1001)))


def test_escapes_in_an_event_stay_readable(page):
    world.topic('letters', [{'key': 'a', 'value': json.dumps({'payload': '{"a":\n"Zo\u00eb\\"}'})}])
    page.open('topics/letters', re.escape(r'{"payload": "{\"a\":\n\"Zoë\\\"}"}'))


def test_a_night_reaches_over_midnight_by_the_sites_clock(page):
    yesterday = datetime.now(ZONE).date() - timedelta(days=1)
    first = yesterday - timedelta(days=2)
    moments = [(0, '03:00'), (0, '23:30'), (1, '05:59'), (1, '06:00'), (2, '01:00'), (2, '22:00')]
    times = [datetime.combine(first + timedelta(days=day), time.fromisoformat(clock), ZONE) for day, clock in moments]
    world.topic('doors', [event('nyc/front', int(at.timestamp() * 1000), event='doorbell') for at in times])
    name('nyc/front', 'Main entrance', 'Lobby')
    page.open(f'logbook/nyc?period=night&night={first}&text=front', '2 lines', 390)
    page.picture('night')
    assert page.violations() == []
    rows = page.download('logbook-nyc-all-America-New_York.csv')
    assert [row['event_time'][11:16] for row in rows if row['event'] == 'doorbell'] == ['23:30', '05:59']
    page.open('logbook/nyc?show=night&period=yesterday', r'1 line[\s\S]*22:00:00')
    page.open('logbook/nyc?period=last_night&dusk=22:00&dawn=21:59&text=front', r'\d lines?')
    assert '22:00:00' in page.text('.days')


@pytest.mark.parametrize('width', [390, 1280])
def test_a_tab_follows_last_night_from_evening_to_morning_and_its_link_does_not(page, width):
    """The browser's clock is moved to a day of the past, of which the log has all events."""
    day = datetime.now(ZONE).date() - timedelta(days=8 if width == 390 else 12)

    def at(days, clock):
        return int(datetime.combine(day + timedelta(days=days), time.fromisoformat(clock), ZONE).timestamp() * 1000)

    def move_clock(ms):
        page.run(
            'const to = arguments[0], from = performance.now(); Date.now = () => Math.round(to + performance.now() - from)', ms
        )

    def await_entry(person):
        until(lambda: re.findall('Cleaner|Baker', page.text('.logbook')) == [person], lambda: page.text('main'))

    entries = {'Cleaner': at(0, '02:10'), 'Baker': at(1, '04:30')}
    world.topic('doors', [event('nyc/side', ms, event='badge', result='granted', person_name=who) for who, ms in entries.items()])
    page.open('logbook/nyc', 'Period', width)
    try:
        move_clock(at(0, '22:30'))
        page.run('const menu = document.querySelector("[name=period]"); menu.value = "last_night"; menu.onchange({target: menu})')
        await_entry('Cleaner')
        assert re.fullmatch(r'.*22:00 to .*06:00', page.text('.instants'))
        assert page.violations() == []
        page.picture(f'evening-{width}')
        link = page.driver.current_url
        assert f'from_ms={at(-1, "22:00")}' in link and f'to_ms={at(0, "06:00")}' in link
        move_clock(at(1, '07:00'))
        await_entry('Baker')
        page.picture(f'morning-{width}')
        assert [row['person_name'] for row in page.download('logbook-nyc-all-America-New_York.csv')] == ['Baker']
    finally:
        page.driver.get('about:blank')
    page.driver.get(link)
    page.shows('Cleaner')
    assert page.each('[name=period]', 'one.selectedOptions[0].text') == ['As in the link']


def test_a_link_keeps_its_zone_at_a_site_without_one(page):
    page.open('logbook/plain', 'Period')
    page.run('const menu = document.querySelector("[name=period]"); menu.value = "yesterday"; menu.onchange({target: menu})')
    assert 'tz=Asia%2FTokyo' in page.driver.current_url
    page.open('logbook/plain?period=yesterday&tz=Europe/Lisbon', 'Period')
    assert page.text('footer') == 'Times are in Europe/Lisbon.'


def test_a_chart_breaks_at_a_gap_spans_its_period_and_answers_a_tap(page):
    hours = [*range(60 * 24, 57 * 24, -1), *range(12 * 24, 9 * 24, -1)]
    values = [{'key': 'nyc/logger', 'value': '{"c":20}', 'timestamp': now_ms() - n * HOUR} for n in hours]
    world.topic('logged', values)
    page.open('topics/logged?tab=chart&from=90d', '144 values', 390)
    parts = [re.findall(r'([\d.]+) [\d.]+', part) for part in page.each('.line', 'one.getAttribute("d")')[0].split('M')[1:]]
    assert [(round(float(part[0]), -1), round(float(part[-1]), -1)) for part in parts] == [(330, 370), (870, 900)]
    assert page.touch_chart(0.35).startswith('20 at ')
    assert page.touch_chart(0.6).startswith('No value at ')
    page.picture('gap')
    page.open('topics/logged?tab=chart&from=365d', '144 values')
    assert all(re.fullmatch(r'[A-Z][a-z]+|\d{4}', text) for text in page.each('.times text', 'one.textContent'))
    page.picture('year')


def test_a_room_begins_with_the_values_that_stood_before_its_period(page):
    now = now_ms()
    sent = [event('nyc/wall', now - 26 * HOUR, temperature_c=14), event('nyc/wall', now - 6 * HOUR, temperature_c=16)]
    sent += [event('nyc/desk', now - n * HOUR, temperature_c=22) for n in range(30, -1, -1)]
    world.topic('climate', [*sorted(sent, key=lambda one: one['timestamp']), event('nyc/valve', now, setpoint_c=21)])
    world.topic('climate', [event('nyc/chest', now, temperature_c=-19.8)])
    for device in ('wall', 'desk', 'valve', 'chest'):
        name(f'nyc/{device}', device.title(), 'Office')
    page.open('sites/nyc?value=temperature_c&compare=room:Office', r'1 cold room\s+Office\s+19.0 °C[\s\S]*Office 19 °C', 390)
    assert page.touch_chart(0.1).startswith('Office 18 °C')
    page.picture('compare')
    page.run('document.querySelector(".temperatures").scrollIntoView()')
    page.picture('rooms')
    assert page.violations() == []
    rows = page.download('rooms-nyc-America-New_York.csv')
    assert {row['device']: row['difference'] for row in rows} == {'Desk, Wall': '-2', 'Chest': ''}


def test_a_muted_device_in_alarm_with_long_names_fits_a_phone(page):
    world.run('device', 'set', 'nyc/freezer', '--field', 'temperature_c', '--above', '-15')
    world.topic('climate', [event('nyc/freezer', now_ms(), temperature_c=-9)])
    name('nyc/freezer', LONG_NAME, '=Cold store')
    until(lambda: world.api('alarms')['matching'], 'the alarm is open')
    world.run('alert', 'mute', 'nyc', '--for', '1h', '--why', 'Fire drill', '--alarms')
    for view in ('devices/nyc%2Fsmoke', 'devices/nyc%2Ffreezer', 'alerts', 'sites/nyc', ''):
        page.open(view, r'All alarms .*are muted until .*: Fire drill', 390)
        page.picture(f'muted-{re.sub(r"[^a-z]+", "-", view)}')
        assert page.violations() == []
    for view in ('sites', 'devices?show=detectors', 'devices'):
        page.open(view, 'Muted', 390)
        page.picture(f'muted-list-{re.sub(r"[^a-z]+", "-", view)}')
    box = 'one.getBoundingClientRect()'
    assert page.each('td.side .status', f'{box}.left')[0] >= page.each('td.main', f'{box}.right')[0]
    assert min(page.each('.bar nav a, #subnav a, #pause, #theme', f'{box}.height')) >= 44
    page.open('alerts?show=alarms', r'\d E[SD]T|\d GMT-[45]')
    assert page.download('alerts-Asia-Tokyo.csv')[0]['device'] == f'{LONG_NAME}, =Cold store'
    page.open('devices?show=detectors', LONG_NAME)
    assert "'=Cold store" in [row['given_room'] for row in page.download('devices-Asia-Tokyo.csv')]


def test_the_bar_of_what_is_there_says_how_old_it_is(page):
    page.open('sites/plain', r'Checked (just now|.+ ago)\.')


def test_a_logbook_warns_neither_of_the_future_nor_at_night_of_a_loss_by_day(page):
    day = datetime.now(ZONE).date() - timedelta(days=3)
    noon, since = int(datetime.combine(day, time(12), ZONE).timestamp() * 1000), now_ms() - 20 * DAY
    report = {'site': 'nyc', 'run': '1', 'hearing': {'box': 'b1', 'since': since, 'new': True, 'periods': []}}
    told = {'report/nyc': {'received_ms': now_ms(), 'report': report}, f'delivered/nyc/b1-{since}': {'until_ms': now_ms()}}
    world.topic('edgelog.sites', [(key, {'v': 1, **value}) for key, value in told.items()])
    loss = {'agent': 'nyc', 'reason': 'queue_overflow', 'stream': '*', 'count_max': 5, 'first_ts': noon, 'last_ts': noon + HOUR}
    world.topic('edgelog.gaps', [('nyc', loss)])
    until(lambda: 'lost' in [one['state'] for one in world.api('losses/nyc', from_ms=since)['periods']], 'the loss is known')

    def warnings(query):
        page.driver.get('about:blank')
        page.open(f'logbook/nyc?{query}', r'\d lines?')
        answered = 'return performance.getEntriesByType("resource").some((one) => one.name.includes("/losses/nyc"))'
        until(lambda: page.run(answered), 'the losses are read')
        page.run('return new Promise((done) => setTimeout(() => requestAnimationFrame(done), 200))')
        return page.text('.logbook .troubles')

    days = f'period=dates&since={day}&until={day + timedelta(days=5)}'
    by_day = warnings(days)
    assert 'This site lost events' in by_day and 'yet to confirm' not in by_day
    assert 'lost events' not in warnings(f'{days}&show=night')


def test_the_card_of_a_flapping_alarm_says_that_it_is_off(page):
    def report(is_wet):
        world.topic('climate', [event('plain/sump', now_ms(), water_leak=is_wet)])

    def states():
        return [alarm['still_on'] for alarm in world.api('alarms', site='plain')['alarms']]

    for _ in range(8):
        report(True)
        until(lambda: states() == [True], 'it is on')
        report(False)
        until(lambda: True not in states(), 'it is off')
        if states():
            break
    page.open('sites/plain', 'It is off now')
    report(True)
    until(lambda: 'It is off now' not in page.text('main'), 'the card follows its device')


def test_a_dead_service_is_a_fault_on_every_page_that_could_show_it(page):
    world.topic('readings', [event('nyc/meter', now_ms() - MINUTE, n=1)] * 4)
    world.commit('billing', 'readings', [0])
    world.run('group', 'set', 'billing', '--writes', 'doors')
    for view in ('', 'alerts'):
        page.open(view, r'The service billing is not running\s+no consumer is running; 4 events unread')
    page.open('groups', '1 fault in the flow')
    assert page.each('tr[data-key=billing] .critical', 'one.textContent') == ['No consumers']
    page.open('groups?show=attention', 'billing')
    assert 'Problems1' in page.each('.choices button', 'one.textContent')


def test_the_events_of_a_topic_have_an_end_a_hint_and_a_file_with_a_sinks_reasons(page):
    topic, why = 'edgelog.connect.dead-letters', {'__connect.errors.exception.message': b'no such column'}
    world.topic(topic, [{**event('nyc/hall', now_ms() - n * HOUR, n=f'age-{n}'), 'headers': why} for n in (5, 3, 1)])
    page.open(f'topics/{topic}?key=hall', 'No matching events. A key begins with its site')
    page.open(f'topics/{topic}?key=nyc/hall%20&from=4h&to=2h', r'1 event[\s\S]*no such column')
    rows = page.download(f'{topic}-America-New_York.csv')
    assert [(row['n'], row['edgelog_rejected_because']) for row in rows] == [('age-3', 'no such column')]
    page.open(f'topics/{topic}?text=age-5', '1 event')
    page.run('[...document.querySelectorAll(".tabs a")].find((one) => one.text === "Table").click()')
    page.shows(r'1 event, newest first[^]*Rejected because')


def test_a_timeline_does_not_call_a_dead_letter_lost(page):
    letter = {'agent': 'plain', 'stream': 'climate', 'reason': 'not_json', 'payload': 'x'}
    world.topic('edgelog.dead-letters', [event('plain/hall', now_ms() - HOUR, **letter)])
    page.open('sites/plain', 'Dead letters: ')
    assert not re.search('Lost|`', page.text('.coverage'))
