"""A caretaker's evening and the next morning, at 390 and 1,400 pixels. The clocks of the console, the watcher and the
browser move together through a night of the past. The tests run in order. With SCREENSHOTS=DIR they save each page."""

import collections
import csv
import hashlib
import json
import math
import os
import re
from datetime import datetime, time, timedelta
from pathlib import Path

import pytest
from console import Console, Watch

from tests.compat.batches import batch
from tests.console.browser import Keys, require_browser
from tests.console.campus import DAY, HOUR, ZONE
from tests.console.tapping import Page
from tests.support import harness
from tests.support.building import MINUTE
from tests.support.estate import BASE, basic, estate, until
from tests.support.world import now_ms, report

pytestmark = [pytest.mark.full, pytest.mark.needs('axe_core')]

EVE = datetime.now(ZONE).date() - timedelta(days=3)
AGENT = 1 << 62 | int.from_bytes(hashlib.sha256(b'north').digest()[:4], 'big') >> 2 << 32 | 1
NAMES = {
    'wall': ('Thermostat', 'Kitchen'),
    'shelf': ('Shelf sensor', 'kitchen'),
    'freezer': ('Freezer', 'Kitchen'),
    't2': ('Radiator', 'Room 2'),
    't10': ('Radiator', 'Room 10'),
    '0xa1': ('Smoke detector', 'Kitchen'),
    'front': ('Front door', 'Hall'),
}
ENTRIES = {'Cleaner': (0, '02:10'), 'Teacher': (0, '23:40'), 'Baker': (1, '04:30')}


def at(days, clock):
    return int(datetime.combine(EVE + timedelta(days), time.fromisoformat(clock), ZONE).timestamp() * 1000)


class Night:
    """The moved clock, and a site that sends what is due by it."""

    def __init__(self):
        self.file, self.shift_ms, self.sent_ms, self.sequences = (
            estate.folder / 'clock',
            0,
            at(-20, '00:00'),
            collections.Counter(),
        )
        self.page = None

    def now(self):
        return now_ms() + self.shift_ms

    def send(self, topic, *events):
        """Each has its device, its time and its fields."""
        keys, times = [f'north/{one[0]}'.encode() for one in events], [one[1] for one in events]
        values = [json.dumps(one[2]).encode() for one in events]
        with estate.log.connect('admin') as client:
            assert client.produce(topic, batch(values, AGENT, 0, self.sequences[topic], times, keys))['error'] == 0
        self.sequences[topic] += len(events)

    def beat(self, **more):
        beat = report('north', **{'seen': self.now(), 'topics': ('climate', 'doors'), 'pulse_ms': HOUR, **more})
        estate.edgelog('produce', 'edgelog.fleet', '--key', 'north', lines=beat['value'] + '\n')

    def readings(self, until_ms):
        """The sensor of Room 2 was dead for two days."""
        for ms in range(self.sent_ms, until_ms, 20 * MINUTE):
            sun = math.sin(2 * math.pi * (ms % DAY / DAY - 0.35))
            yield 'wall', ms, {'temperature_c': round(20.6 + sun, 1), 'setpoint_c': 21}
            yield 'shelf', ms, {'temperature_c': round(21 + sun, 1)}
            yield 't10', ms, {'temperature_c': round(16 + sun, 1), 'setpoint_c': 20}
            if not at(-12, '00:00') < ms < at(-10, '00:00'):
                yield 't2', ms, {'temperature_c': round(19.5 + 1.5 * sun, 1), 'setpoint_c': 20}

    def move_to(self, days, clock, **beat):
        to_ms = at(days, clock)
        self.shift_ms = (to_ms - now_ms()) // 1000 * 1000 + 1000
        self.file.with_suffix('.new').write_text(f'{self.shift_ms // 1000:+}\n')
        self.file.with_suffix('.new').replace(self.file)
        self.beat(**beat)
        self.send('climate', *self.readings(to_ms))
        for who, when in ENTRIES.items():
            if self.sent_ms <= at(*when) < to_ms:
                self.send('doors', ('front', at(*when), {'event': 'badge', 'result': 'granted', 'person_name': who}))
        self.sent_ms = to_ms
        if self.page:
            self.page.run('sessionStorage.shift = arguments[0]', self.shift_ms)
            until(lambda: estate.api('sites', 'keeper')['watched_ms'] >= to_ms, 'the watcher has the new time')

    def start(self, kind, port, role, *flags):
        """The brokers' CA is newer than its clock, so it uses no TLS."""
        library = next(Path('/usr/lib').glob('*/faketime/libfaketimeMT.so.1'), None) or harness.skip('install faketime')
        estate.add_user(f'moved-{role}', role, '--topics', '*')
        login = estate.log.config(f'moved-{role}', {'security.protocol': 'sasl_plaintext', 'ssl.ca.location': None})
        brokers = estate.log.addresses('sasl_plaintext')
        program = kind(estate.bin, brokers, port, estate.folder / 'moved', flags=('--kafka-config', login, *flags))
        program.process.environment = {
            'LD_PRELOAD': str(library),
            'FAKETIME_TIMESTAMP_FILE': str(self.file),
            'FAKETIME_CACHE_DURATION': '1',
            'DONT_FAKE_MONOTONIC': '1',
        }
        estate.started.callback(program.stop)
        program.start()
        return program

    def go(self, address):
        self.page.run('location.hash = arguments[0]', f'#/{address}')

    def look(self, name, pattern):
        self.page.shows(f'^(?![^]*(Loading…|Reading…|watcher has stopped))[^]*{pattern}')
        for width in (1400, 390):
            self.page.resize(width)
            assert not self.page.run('return document.documentElement.scrollWidth > innerWidth'), name
            if folder := os.environ.get('SCREENSHOTS'):
                self.page.resize(width, height=self.page.run('return Math.min(2600, document.documentElement.scrollHeight)'))
                self.page.driver.save_screenshot(f'{folder}/{name}-{width}.png')
        self.page.resize(390)
        assert self.page.errors() == []

    def choose(self, menu, value):
        self.page.run(
            'const menu = document.querySelector(`[name=${arguments[0]}]`); '
            'menu.value = arguments[1]; menu.onchange({target: menu})',
            menu,
            value,
        )

    def await_entries(self, *people):
        def shown():
            return re.findall('|'.join(ENTRIES), self.page.run('return document.querySelector("main").innerText'))

        until(lambda: shown() == list(people), lambda: f'{people} and not {shown()}')

    def download(self, name):
        self.page.tap('Download CSV')
        (file,) = until(lambda: list(estate.folder.glob(f'profile/{name}*.csv')), f'{name} is saved')
        return list(csv.DictReader(file.read_text(encoding='utf-8-sig').splitlines()))


@pytest.fixture(scope='module')
def night():
    require_browser()
    with estate.opened(harness.options.bin):
        estate.console.stop()
        estate.add_user('keeper', 'caretaker', '--sites', 'north', '--topics', '*')
        for topic in ('edgelog.fleet', 'edgelog.sites'):
            estate.edgelog('topic', 'create', topic, '--partitions', '1', '--compact')
        estate.edgelog('topic', 'create', 'zigbee', '--partitions', '1')
        night = Night()
        night.move_to(0, '18:00')
        told = {
            'report': {'received_ms': night.now(), 'report': {'version': '0.10.0', 'run': '1', 'site': 'north'}},
            'labels': {'labels': {'name': 'Canal School', 'zone': ZONE.key}},
        }
        for kind, value in told.items():
            estate.edgelog('produce', 'edgelog.sites', '--key', f'{kind}/north', lines=json.dumps({'v': 1, **value}) + '\n')
        night.send(
            'climate', ('freezer', at(0, '09:00'), {'temperature_c': -19.8}), ('freezer', at(0, '17:30'), {'temperature_c': -9})
        )
        night.send(
            'zigbee', ('0xa1', night.now(), {'battery_percent': 90}), ('0xa1/smoke_alarm_1', night.now(), {'smoke': False})
        )
        night.start(Watch, BASE + 801, 'watch', '--alert-after', '20s')
        estate.console = night.start(Console, BASE + 800, 'console', '--logins')
        for device, (name, room) in NAMES.items():
            form = {'key': f'north/{device}', 'name': name, 'room': room}
            until(lambda form=form: estate.post('acts/name', basic('keeper'), **form)[0] == 200, f'{device} is named')
            until(lambda form=form: estate.api('devices', 'keeper', key=form['key'])['devices'][0]['room'], 'its room is read')
        night.page = page = Page(estate.folder / 'profile')
        estate.started.callback(page.driver.quit)
        clock = f'{{ const real = Date.now; Date.now = () => real() + Number(sessionStorage.shift ?? {night.shift_ms}) }}'
        page.driver.execute_cdp_cmd('Page.addScriptToEvaluateOnNewDocument', {'source': clock})
        page.driver.execute_cdp_cmd('Emulation.setScrollbarsHidden', {'hidden': True})
        page.start(390, 'keeper')
        yield night


def test_at_six_the_kitchen_has_one_temperature_and_a_month_shows_its_gap(night):
    night.go('sites/north?value=temperature_c&compare=room:Kitchen')
    night.look('1800-building', r'1 cold room\s+Room 10[^]*Mean of[^]*Room 2[^]*Kitchen 2\d(\.\d)? °C[^]*Kitchen: the mean of')
    text = night.page.run('return document.querySelector("main").innerText')
    in_table, in_chart = re.search(r'Mean of .*\s+([\d.]+) °C[\s\S]*Kitchen ([\d.]+) °C', text).groups()
    assert float(in_table) == float(in_chart)
    night.go('devices/north%2Ft2?from=30d')
    night.look('1800-month', r'1,\d\d\d values')
    count_parts = 'return document.querySelector(".line:not(.setpoint)").getAttribute("d").match(/M/g).length'
    until(lambda: night.page.run(count_parts) == 2, 'the line has one gap')


def test_a_new_limit_raises_its_alarm_from_the_latest_value(night):
    night.go('devices/north%2Ffreezer')
    night.page.shows('Kitchen\\s+Freezer')
    night.page.tap('Set a limit')
    night.page.driver.find_element('name', 'limit').send_keys('-15', Keys.ENTER)
    night.look('1805-freezer', r'Temperature above -15\s°C at Freezer, Kitchen[^]*Limit: ')
    night.send('climate', ('freezer', night.now(), {'temperature_c': -19}))
    night.page.shows('^(?![^]*I am on it)')


def test_an_open_tab_follows_last_night_past_ten_and_past_midnight(night):
    night.move_to(0, '22:30')
    night.go('logbook/north')
    night.page.shows('Person, card or door')
    night.choose('period', 'last_night')
    night.await_entries('Cleaner')
    night.look('2230-last-night', '22:00 to .*06:00')
    night.link = night.page.driver.current_url
    night.move_to(1, '00:30')
    night.await_entries('Teacher')
    night.look('0030-last-night', '22:00 to .*06:00')


def test_smoke_on_a_channel_has_its_room_and_keeps_a_note_that_outlasts_it(night):
    night.move_to(1, '02:00')
    night.send('zigbee', ('0xa1/smoke_alarm_1', night.now(), {'smoke': True}))
    night.page.shows('Danger: Smoke at Smoke detector, Kitchen, Canal School')
    night.page.tap('Danger')
    night.look('0200-smoke', r'1 open alarm[^]*Smoke at Smoke detector, Kitchen')
    night.page.tap('I am on it')
    night.page.driver.find_element('name', 'note').send_keys('Burnt toast')
    night.send('zigbee', ('0xa1/smoke_alarm_1', night.now(), {'smoke': False}))
    night.page.shows('No open alarms')
    night.page.type(Keys.ENTER)
    night.page.shows('Your note is kept')


def test_an_outage_has_its_own_times(night):
    night.move_to(1, '03:00')
    night.beat(online=False, seen=night.now() - 50 * MINUTE, since_ms=night.now())
    night.go('agents/north')
    night.look('0300-offline', r'Offline\s+since .*03:0\d[^]*Last seen\s+([\d.]+ s|\d min) ago')
    night.go('alerts')
    night.page.shows(r'Agent offline\s+Act today')
    night.move_to(1, '05:30', online=False)
    night.beat()
    night.page.shows(r'Agent offline\s+Over[^]*\s2 h')


def test_the_morning_has_the_whole_night_and_the_evenings_link_its_own(night):
    night.move_to(1, '07:00')
    night.go('alerts')
    night.look('0700-history', 'Burnt toast')
    night.go('logbook/north?period=last_night')
    night.await_entries('Baker', 'Teacher')
    night.look('0700-last-night', '22:00 to .*06:00')
    assert [row['person_name'] for row in night.download('logbook') if row['person_name']] == ['Teacher', 'Baker']
    night.go('sites/north?value=temperature_c&compare=room:Kitchen%0Aroom:Room+10&from=night')
    night.look('0700-building', '22:00 to .*06:00[^]*Room 10 1')
    night.page.driver.get(night.link)
    night.await_entries('Cleaner')
    night.look('0700-link', 'As in the link')


def test_the_trail_is_in_order_and_has_the_download(night):
    night.page.start(390, 'admin')
    night.go('audit?user=keeper')
    night.look('0700-trail', 'download')
    rows = night.download('audit')
    assert [row['time'] for row in rows] == sorted((row['time'] for row in rows), reverse=True)
    assert {'login', 'change-device', 'acknowledge', 'download'} <= {row['action'] for row in rows}
