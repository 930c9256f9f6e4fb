"""A caretaker in Chromium at 390 pixels. With SCREENSHOTS=DIR it saves each step, and the README's picture."""

import hashlib
import json
import math
import os
import re
import unittest
from datetime import datetime
from zoneinfo import ZoneInfo

import pytest

from tests.compat.batches import batch
from tests.console.browser import Browser, Keys, require_browser
from tests.support import harness
from tests.support.alerting import MailServer
from tests.support.building import HOUR, MARKUP, MINUTE
from tests.support.estate import basic, estate, password_of, until, write_text
from tests.support.world import now_ms

pytestmark = [pytest.mark.full, pytest.mark.needs('axe_core')]

ROOMS = {'0x00158d01': 'Kitchen', '0x00158d02': 'Archive', '0x00158d03': 'Meeting room'}


def send_a_day():
    """Writes the thermostats' past as the northern agent would have."""
    producer = 1 << 62 | int.from_bytes(hashlib.sha256(b'north').digest()[:4], 'big') >> 2 << 32 | 1
    now, keys, values, times = now_ms(), [], [], []
    for age in range(23 * HOUR, -1, -20 * MINUTE):
        for i, device in enumerate(ROOMS):
            sun = math.sin(age / (24 * HOUR) * 2 * math.pi + i / 2)
            keys.append(f'north/{device}'.encode())
            values.append(
                json.dumps(
                    {
                        'temperature_c': round(19 + i + 1.5 * sun, 1),
                        'humidity_percent': round(46 - 4 * sun),
                        'battery_percent': 9 + 40 * i,
                    }
                ).encode()
            )
            times.append(now - age)
    with estate.log.connect('admin') as client:
        assert client.produce('climate', batch(values, producer, 0, 0, times, keys))['error'] == 0


class Phone(unittest.TestCase):
    def setUp(self):
        require_browser()
        self.mail = self.enterContext(MailServer())
        self.enterContext(estate.opened(harness.options.bin))
        settings = f'console_url = "{estate.console.url}"\n{self.mail.notify_table()}level = "alarm"\n'
        estate.furnish('--config', write_text(estate.folder / 'watch.toml', settings + 'labels = { region = "north" }\n'))
        labels = {'region': 'north', 'address': 'Dam 1, Amsterdam', 'zone': 'Europe/Amsterdam'}
        estate.edgelog('produce', 'edgelog.sites', '--key', 'labels/north', lines=json.dumps({'v': 1, 'labels': labels}) + '\n')
        estate.add_user('north-office', 'caretaker', '--sites', 'north', '--topics', '*')
        send_a_day()
        self.browser = Browser(estate.folder / 'profile')
        self.addCleanup(self.browser.driver.quit)
        self.browser.resize(390)

    def tap(self, text, within=''):
        path = f'{within}//*[self::button or self::a][normalize-space()="{text}"]'
        found = until(lambda: self.browser.driver.find_elements('xpath', path), f'"{text}" is on the page')[0]
        self.browser.run('arguments[0].scrollIntoView({block: "center"})', found)
        found.click()

    def examine(self, name):
        with self.subTest(step=name):
            self.assertEqual(self.browser.violations(), [])
        if folder := os.environ.get('SCREENSHOTS'):
            self.browser.driver.save_screenshot(f'{folder}/{name}.png')

    def name(self, device, name, room):
        form = {'key': f'north/{device}', 'name': name, 'room': room}
        until(lambda: estate.post('acts/name', basic('north-office'), **form)[0] == 200, f'{device} is named')

    def mail_with(self, text):
        return until(lambda: [body for _, body in self.mail.messages if text in body], f'a mail with "{text}"')[0]

    def acknowledge_from_a_mail(self):
        estate.edgelog('alert', 'ack', 'north')
        self.name('lobby-door', 'Front door', 'Lobby')
        until(lambda: estate.api('sites/north', 'admin').get('zone'), 'the site has its zone')
        estate.send('north', {'stream': 'doors', 'device': 'lobby-door', 'event': 'forced'})
        body = self.mail_with('Alarm: Door forced at Front door, Lobby')
        self.browser.driver.get(re.search(r'http://\S+', body)[0])
        self.browser.tab_to('input[name=user]', 'north-office', Keys.TAB, password_of('north-office'), Keys.ENTER)
        self.browser.shows(
            r'Dam 1, Amsterdam[^]*2 open alarms[^]*Door forced at Front door, Lobby[^]*Problems[^]*Rooms[^]*'
            r'Compare[^]*Connection[^]*Times are in Europe/Amsterdam'
        )
        self.examine('alarms')
        self.tap('I am on it', '//li[@class="urgent"]')
        self.tap('I am on it', '//dialog')
        self.browser.shows('2 open alarms[^]*Taken by north-office')
        self.examine('taken')
        self.tap('I am on it', '//li[@class="ordinary"]')
        self.browser.driver.find_element('name', 'note').send_keys(MARKUP)
        self.examine('acknowledge')
        self.tap('I am on it', '//dialog')
        self.browser.shows('1 open alarm')
        self.assertRegex(self.mail_with(f'has acknowledged it: {MARKUP}'), r'Began [\d :-]+ CES?T')
        self.tap('History')
        self.browser.shows('By north-office · <img')
        self.assertEqual(self.browser.run('return document.images.length'), 0)

    def name_a_device(self):
        self.tap('edgelog')
        self.tap('0x00158d01')
        self.tap('Name and room')
        self.browser.type('Thermostat', Keys.TAB, 'Kitchen')
        self.examine('name')
        self.tap('Save')
        self.browser.shows(r'Dam 1, Amsterdam / Kitchen\s+Thermostat')
        self.tap('Set a limit')
        self.browser.driver.find_element('name', 'limit').send_keys('28')
        self.examine('limit')
        self.tap('Save')
        self.browser.shows(r'Limit: Temperature above 28\s°C, set by north-office')
        self.examine('device')

    def compare_three_rooms(self):
        for device, room in ROOMS.items():
            self.name(device, 'Thermostat', room)
        self.name('lobby', 'Thermostat', 'Lobby')
        self.name('lobby-smoke', 'Smoke detector', 'Lobby')
        self.tap('Dam 1, Amsterdam')
        self.browser.shows(r'Kitchen\s+Battery 9 %[^]*Front door\s+Last event, .* ago\s+forced')
        for room in ROOMS.values():
            self.tap(room, '//*[@class="compare"]')
            until(lambda room=room: room.replace(' ', '+') in self.browser.driver.current_url, 'the link has the room')
        self.browser.driver.refresh()
        self.browser.shows(r'Kitchen [\d.]+ °C\s*Archive [\d.]+ °C\s*Meeting room [\d.]+ °C')
        self.assertEqual(self.browser.run('return document.querySelectorAll(".compare .line:not(.dots)[d*=L]").length'), 3)
        for part in ('rooms', 'compare'):
            self.browser.run('document.querySelector(arguments[0]).scrollIntoView()', f'.{part}')
            self.examine(part)

    def download_a_day(self):
        """The browser is in Auckland, where the building's day begins and ends at other times."""
        self.browser.driver.execute_cdp_cmd('Emulation.setTimezoneOverride', {'timezoneId': 'Pacific/Auckland'})
        zone, key = ZoneInfo('Europe/Amsterdam'), 'north/0x00158d01'
        sent = estate.api('topics/climate/messages', 'admin', key=key, limit=200)['messages']
        times = sorted(datetime.fromtimestamp(one['time_ms'] // 1000, zone).strftime('%F %T') for one in sent)
        day = times[len(times) // 2][:10]
        self.browser.driver.get(f'{estate.console.url}/#/topics/climate?tab=table&key={key}&period=dates&since={day}&until={day}')
        self.browser.driver.refresh()
        self.browser.shows(r'^(?![^]*Partitions)[^]*\d events, newest first')
        self.examine('table')
        self.tap('Download CSV')
        file = estate.folder / 'profile/climate-north-0x00158d01-Europe-Amsterdam.csv'
        until(file.exists, 'the file is saved')
        self.assertEqual([line[:19] for line in file.read_text().splitlines()[1:]], [at for at in times if at.startswith(day)])

    def tap_in_sight(self, selector):
        """A phone's own bars leave about 660 pixels."""
        found = until(lambda: self.browser.driver.find_elements('css selector', selector), selector)[0]
        self.assertLess(self.browser.run('return arguments[0].getBoundingClientRect().bottom + scrollY', found), 660)
        found.click()

    def test_smoke_among_fifteen_other_alarms_is_taken_in_two_taps(self):
        for site in ('north', 'south'):
            estate.edgelog('alert', 'ack', site, '--force')
        self.browser.driver.get(estate.console.url)
        self.browser.tab_to('input[name=user]', 'north-office', Keys.TAB, password_of('north-office'), Keys.ENTER)
        self.browser.shows('No open alarms')
        doors = [{'stream': 'doors', 'device': f'exit-{n}', 'event': 'forced'} for n in range(15)]
        estate.send('north', *doors[:8], {'stream': 'climate', 'device': 'kitchen', 'smoke': True}, *doors[8:])
        body = self.mail_with('Alarm: Smoke at north/kitchen')
        self.assertNotIn('Door forced', body)
        for page, text in (('sites', 'Danger: Smoke'), ('alerts?show=alarms', r'Danger[^]*I am on it[^]*Act today')):
            self.browser.driver.get(f'{estate.console.url}/#/{page}')
            self.browser.shows(text)
            self.examine('smoke-' + page.partition('?')[0])
        self.browser.driver.get(re.search(r'http://\S+', body)[0])
        self.browser.shows('16 open alarms')
        self.examine('smoke-link')
        self.tap_in_sight('li.urgent button')
        self.examine('smoke-dialog')
        self.tap_in_sight('dialog [type=submit]')
        self.browser.shows('Smoke at[^]*Taken by north-office')

    def test_from_a_mail_to_a_named_and_compared_building(self):
        self.acknowledge_from_a_mail()
        self.name_a_device()
        self.compare_three_rooms()
        self.browser.run('scrollTo(0, 0)')
        self.browser.resize(1280)
        self.examine('console')
        self.browser.resize(390, 'dark')
        self.tap('Mute for a test')
        self.browser.driver.find_element('name', 'why').send_keys('Fire drill', Keys.ENTER)
        self.browser.shows('All alarms but duress and forced doors are muted until .* by north-office: Fire drill')
        self.examine('muted')
        self.download_a_day()
        self.assertEqual(self.browser.errors(), [])
