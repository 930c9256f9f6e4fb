"""The console in Chromium, in front of real sites. With SCREENSHOTS=DIR it saves a picture of every view."""

import csv
import json
import os
import re
import unittest

import pytest
from procs import write_text

from tests.console.browser import Browser, Keys, require_browser
from tests.support.building import MARKUP, Sites, event, furnish, keep_sending, tell_health
from tests.support.world import BASE, now_ms, report, until, world

pytestmark = [pytest.mark.full, pytest.mark.usefixtures('opened_world'), pytest.mark.needs('axe_core')]

VIEWS = {  # and a text that shows that it has loaded
    '': 'Pipeline',
    'agents': 'house-2',
    'agents/depot': 'oldest events dropped',
    'losses': 'Dead letters',
    'topics': 'Retention',
    'topics/climate': 'newest first',
    'topics/climate?tab=chart&field=temperature_c': r'\d values?',
    'topics/climate?tab=partitions': 'Node',
    'topics/climate?tab=settings': r'604800000\s+\(7 days\)',
    'groups': r'\.warm\s+Stable',
    'groups/billing': 'Lag in events',
    'connectors': 'archive',
    'queries': 'warm',
    'queries/warm': 'Latest results',
    'agents/absent': 'Cannot load',
}

BUILDING = {
    'devices': r'archive \(Coolsingel 40[^)]*\)\s+Silent',
    'devices?show=battery': 'Low, 9 %',
    'devices/absent': 'not among the devices',
    'agents/rotterdam-hq': r'archive\s+Silent\s+Temperature [\d.]+ °C',
    'devices/rotterdam-hq%2Farchive': r'rhythm[^]*\d values',
    'devices/rotterdam-hq%2Fgarage-door': r'staff-\d+ was refused entry by card',
    'devices/rotterdam-hq%2Fgarage-door?tab=table': r'Person\s+Direction[^]*denied',
    'topics/doors?key=rotterdam-hq/&period=dates': r'First day[^]*staff-1',
    'agents?label=region=west': r'utrecht\s+Region west\s+Muted\s+Trouble\s+input site: <img',
    'agents/utrecht': r'Trouble\s+· History of alerts · Muted until .*\s+input site: <img',
    'agents?text=coolsingel': r'^(?![^]*utrecht)[^]*rotterdam-hq\s+Coolsingel 40[^]*Danger: Smoke\s+1 silent',
    'sites': r'Coolsingel 40[^]*Site rotterdam-hq\s+Danger: Smoke[^]*utrecht[^]*Trouble\s+Muted',
    'sites/rotterdam-hq': r'2 open alarms[^]*Problems[^]*Rooms',
    'alerts': r'Water leak\s+Over\s+Coolsingel 40[^]*Trouble at 1 agent|Trouble at 1 agent[^]*Water leak\s+Over',
    'alerts?site=rotterdam-hq&show=open': r'^(?![^]*Water leak)[^]*Smoke\s+Danger',
    '': r'2 open alarms[^]*Smoke at kitchen-smoke \(Cool[^]*Trouble at 1 agent[^]*Faults at utrecht are muted[^]*1 silent',
}


class InBrowser(unittest.TestCase):
    def tearDown(self):
        self.assertEqual(self.browser.errors(), [])

    def open(self, view, width=1280):
        self.browser.resize(width)
        self.browser.driver.get(f'{world.console.url}/#/{view}')
        return self.browser

    def examine(self, name):
        for width, theme in ((390, 'dark'), (1280, 'light')):
            self.browser.resize(width, theme)
            with self.subTest(view=name, width=width):
                self.assertEqual(self.browser.violations(), [])
            if folder := os.environ.get('SCREENSHOTS'):
                self.browser.driver.save_screenshot(f'{folder}/{width}-{re.sub(r"[^a-z0-9]+", "-", name) or "overview"}.png')


class Devices(InBrowser):
    @classmethod
    def setUpClass(cls):
        cls.enterClassContext(Sites('rotterdam-hq', 'utrecht'))
        tell_health('utrecht', MARKUP)
        world.topic('climate', partitions=3)
        world.run('topic', 'set', 'climate', '--retention', '7d', '--yes')
        world.topic('doors', partitions=3)
        watch = world.start('watch', world.bin / 'edgelog', 'watch', '--admin', f'127.0.0.1:{BASE + 802}', '--alert-after', '2s')
        cls.sent_until = furnish('rotterdam-hq')
        world.topic(
            'safety',
            [
                event(f'rotterdam-hq/{device}', now_ms() - age, **fields)
                for device, age, fields in (
                    ('cellar', 7_200_000, {'water_leak': True}),
                    ('cellar', 5_400_000, {'water_leak': False}),
                    ('loading-dock', 1_500_000, {'event': 'forced'}),
                    ('kitchen-smoke', 0, {'smoke': True, 'battery_percent': 92}),
                )
            ],
        )
        until(lambda: 'Trouble' in world.run('alert', 'list').stdout, 'the fault is open')
        world.run('alert', 'mute', 'utrecht', '--for', '4h', '--why', 'new switch')
        world.start_console()
        cls.addClassCleanup(world.console.stop)
        cls.addClassCleanup(world.run, 'topic', 'delete', 'edgelog.watch', '--yes')
        cls.addClassCleanup(world.run, 'topic', 'delete', 'edgelog.alerts', '--yes')
        cls.addClassCleanup(watch.stop)
        cls.browser = Browser(world.folder / 'devices-profile', world.folder / 'downloads')
        cls.addClassCleanup(cls.browser.driver.quit)

    def downloaded(self, name):
        self.browser.tab_to('[name=download]')
        file = until(lambda: next(world.folder.glob(f'downloads/{name.removesuffix(".csv")}-*.csv'), None), f'{name} is saved')
        with file.open(encoding='utf-8-sig', newline='') as text:
            return list(csv.DictReader(text))

    def test_every_view_is_accessible_and_fits(self):
        for view, text in BUILDING.items():
            self.sent_until = keep_sending('rotterdam-hq', self.sent_until)
            self.open(view).shows(text)
            self.examine(view)

    def test_a_chart_is_one_click_from_the_site(self):
        page = self.open('agents/rotterdam-hq')
        page.tab_to('a[href*="kitchen?tab=chart&field=co2_ppm"]')
        page.shows(r'kitchen[^]*Low, 9 %[^]*14\d values')
        self.assertEqual(page.run('return document.querySelector("[name=field]").value'), 'co2_ppm')

    def test_charts_have_units_and_round_ticks(self):
        self.open('devices/rotterdam-hq%2Flobby?tab=chart&field=temperature_c').shows(r'lobby[^]*°C.* at [^]*\d values')
        texts = 'return [...document.querySelectorAll(arguments[0])].map((one) => one.textContent)'
        scale, times = (self.browser.run(texts, part) for part in ('.scale span', '.times text'))
        self.assertRegex('|'.join(scale), r'^(\d+(\.5)? °C\|?){2,}$')
        self.assertRegex('|'.join(times), r'^((\d\d:00|\d+ \w+)\|?){3,}$')

    def test_text_of_devices_stays_text_on_the_page_and_in_downloads(self):
        key = f'rotterdam-hq/={MARKUP}?#%'
        # Its new fields appear in a later step of the download than the first.
        world.topic(
            'side-doors',
            [
                *(event('elsewhere', now_ms(), event='opened') for _ in range(9000)),
                event(key, now_ms(), tamper=True, event='badge', person='=1+1', card=2**70, **{MARKUP: MARKUP}),
            ],
        )
        page = self.open('agents/rotterdam-hq?text=IMG')
        page.shows('onerror=alert.*\\s+Tampering')
        self.assertEqual(
            [(row['device'], row['person']) for row in self.downloaded('devices-rotterdam-hq.csv')], [(f"'={MARKUP}?#%", "'=1+1")]
        )
        page.tab_to('td.main a[href*=onerror]')
        page.shows(f'Person =1.1 asked to enter[^]*Card {2**70}')
        page.tab_to('.tabs a[href*=table]')
        page.shows(f'1 event, newest first[^]*{2**70}')
        self.assertEqual(page.run('return document.images.length'), 0)
        self.examine('markup')
        self.open('').shows('Tampering at =<img.*Coolsingel 40')
        self.assertEqual(page.run('return document.images.length'), 0)
        self.examine('markup-alarm')
        world.run('alert', 'ack', 'Tampering', '--force')
        self.open('topics/side-doors').shows('100 events')
        rows = self.downloaded('side-doors.csv')
        self.assertEqual((len(rows), rows[0]['card'], rows[-1]['card'], rows[-1][MARKUP]), (9001, '', str(2**70), MARKUP))

    def test_the_period_limits_table_and_download(self):
        self.open('topics/doors?key=rotterdam-hq/garage-door&period=1&text=DENIED').shows(r'1[34] events, newest first')
        rows = self.downloaded('doors-rotterdam-hq-garage-door.csv')
        self.assertIn(len(rows), (13, 14))
        self.assertEqual({(row['device'], row['result']) for row in rows}, {('garage-door', 'denied')})


class Page(InBrowser):
    @classmethod
    def setUpClass(cls):
        cls.sites = world.start_sites('house-1', 'house-2')
        world.start_console('--workers', f'{world.start_connect("doors")},{world.start_streams()}')
        cls.browser = Browser(world.folder / 'profile')
        cls.addClassCleanup(cls.browser.driver.quit)

    def test_a_site_goes_offline_returns_and_drains(self):
        page, site = self.open('', 390), self.sites[1]
        page.shows(r'2 of 2\s+online')
        site.link.cut()
        page.shows('1 agent offline', 60)
        cut_ms = now_ms()
        self.examine('offline')
        page.tab_to('.alerts a[href*=offline]')
        page.tab_to('a[href$=house-2]')
        page.shows(r'house-2\s+Offline[^]*Backlog\s+Unknown')
        during = {'key': 'house-2/', 'from_ms': cut_ms, 'to_ms': now_ms()}
        self.assertEqual(world.api('topics/climate/messages', **during)['messages'], [])
        site.link.restore()
        page.shows(r'house-2\s+Online[^]*?Backlog\s+\d\d?\s')
        until(lambda: world.api('topics/climate/messages', **during)['messages'], 'the events of the outage arrive')
        page.tab_to('#nav a')
        page.shows(r'^(?![^]*(agent offline|Backlog at \d))[^]*2 of 2\s+online')

    def test_every_view_is_accessible_and_fits(self):
        seen = now_ms()
        world.produce(
            'edgelog.fleet',
            [report('depot', seen=seen - 10_000, received=90_000), report('depot', seen=seen, received=91_000, sent=3000)],
        )
        gap = {'agent': 'depot', 'reason': 'overflow', 'stream': 'doors', 'count': 1200}
        world.produce('edgelog.gaps', [{'key': 'depot', 'value': json.dumps(gap)}])
        world.commit('billing', 'climate', [0, 0, 0])
        world.fresh('overview')
        for view, text in VIEWS.items():
            self.open(view).shows(text)
            self.examine(view)

    def test_figures_of_a_link_are_shown(self):
        self.open('agents/house-1').shows(r'house-1\s+Online[^]*Round trip\s+\d+ ms')
        world.produce('edgelog.fleet', [report('depot', seen=now_ms(), link_bytes_per_s=2000, link_round_trip_ms=2188)])
        self.open('agents/depot').shows(r'Link rate\s+2(\.0)? KiB/s\s+Round trip\s+2188 ms')
        self.examine('link')

    def test_following_shows_markup_as_text_and_charts_a_field(self):
        world.topic('notes')
        page = self.open('topics/notes')
        page.tab_to('.follow')
        page.shows('Following')
        world.produce(
            'notes',
            [
                {
                    'key': MARKUP,
                    'value': json.dumps({'note': MARKUP, 'c': c}),
                    'headers': {MARKUP: MARKUP},
                    'timestamp': now_ms() - age,
                }
                for c, age in ((-3.5, 9000), (7, 0))
            ],
        )
        page.tab_to('.when button')
        page.shows('"note": "<img src=x')
        self.assertEqual(page.run('return document.images.length'), 0)
        self.examine('event')
        page.tab_to('.details a')
        page.shows('7 at ')
        page.tab_to('.plot', Keys.ARROW_LEFT)
        page.shows('-3.5 at ')

    def test_old_events_show_their_year_and_long_numbers_all_digits(self):
        world.topic('recorded', [{'value': '{"id":23958446825181076828}', 'timestamp': 1_679_092_641_000}])
        page = self.open('topics/recorded')
        page.shows('Mar 2023')
        page.tab_to('.when button')
        page.shows('"id": 23958446825181076828')
        self.examine('recorded')

    def test_search_finds_one_event_among_a_million(self):
        world.topic(
            'gates',
            (
                {'key': f'ams/door-{i % 50}', 'value': '{"event":"forced"}' if i == 9 else '{"event":"opened"}'}
                for i in range(1_000_000)
            ),
            3,
        )
        page = self.open('topics', 390)
        page.tab_to('a[href$=gates]')
        page.run(
            'new MutationObserver(() => (window.progressed ||= document.querySelector("progress")?.value))'
            '.observe(document.body, {subtree: true, childList: true})'
        )
        page.tab_to('[name=text]', 'forced')
        page.shows(r'1 event found, 1,000,000 scanned[^]*ams/door-9\s')
        self.assertGreater(page.run('return window.progressed'), 0)

    def test_sign_in(self):
        token = write_text(world.folder / 'state.token', 'state-token-of-the-test')
        console = world.start(
            'guarded', world.bin / 'edgelog', 'console', '--listen', f'127.0.0.1:{BASE + 801}', '--token-file', token
        )
        until(lambda: 'serving' in console.tail(), 'it serves')
        self.browser.driver.get(f'http://127.0.0.1:{BASE + 801}/#/topics/doors')
        self.browser.tab_to('[name=token]', 'wrong', Keys.ENTER)
        self.browser.shows('That token is wrong')
        self.examine('sign-in')
        self.browser.type(token.read_text(), Keys.ENTER)
        self.browser.shows('Retention[^]*may not read events')
        console.stop()
        self.browser.shows('Cannot reach the console.* old')

    def test_the_log_is_down(self):
        page = self.open('')
        world.log.kill()
        page.shows(r'The log does not answer.* These figures are [\d.]+ s old')
        self.examine('down')
        world.log.start()
        page.shows('^(?![^]*does not answer)')


def setup_module():
    require_browser()
