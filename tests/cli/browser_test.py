#!/usr/bin/env python3
"""The console in Chromium, in front of real sites. With SCREENSHOTS=DIR it saves a picture of every view."""
import importlib.util
import json
import os
import shutil
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / 'support'))
import harness

# isort: split
from world import BASE, kafka, main, now_ms, report, until, world, write_text

MARKUP = '<img src=x onerror=alert(1)>'
VIEWS = {  # and a text that shows that it has loaded
    '': 'Pipeline', 'agents': 'house-2', 'agents/depot': 'oldest events dropped', 'losses': 'Dead letters',
    'topics': 'Retention', 'topics/climate': 'newest first', 'topics/climate?tab=chart&field=temperature_c': r'\d values?',
    'topics/climate?tab=partitions': 'Node', 'topics/climate?tab=settings': r'604800000\s+\(7 days\)',
    'groups': r'\.warm\s+Stable',
    'groups/billing': 'Lag in events', 'connectors': 'archive', 'queries': 'warm', 'queries/warm': 'Latest results',
    'agents/absent': 'Cannot load'}


class Page(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.sites = world.start_sites('house-1', 'house-2')
        world.start_console('--workers', f'{world.start_connect("doors")},{world.start_streams()}')
        cls.browser = Browser(world.folder / 'profile')
        cls.addClassCleanup(cls.browser.driver.quit)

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
                self.browser.driver.save_screenshot(f'{folder}/{width}-{name.replace("/", "-") or "overview"}.png')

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
        world.produce('edgelog.fleet', [report('depot', seen=seen - 10_000, received=90_000),
                                        report('depot', seen=seen, received=91_000, sent=3000)])
        gap = {'agent': 'depot', 'reason': 'overflow', 'stream': 'doors', 'count': 1200}
        world.produce('edgelog.gaps', [{'key': 'depot', 'value': json.dumps(gap)}])
        world.commit('billing', 'climate', [0, 0, 0])
        world.fresh('overview')
        for view, text in VIEWS.items():
            self.open(view).shows(text)
            self.examine(view)

    def test_following_shows_markup_as_text_and_charts_a_field(self):
        world.topic('notes')
        page = self.open('topics/notes')
        page.tab_to('.follow')
        page.shows('Following')
        world.produce('notes', [{'key': MARKUP, 'value': json.dumps({'note': MARKUP, 'c': c}), 'headers': {MARKUP: MARKUP},
                                 'timestamp': now_ms() - age} for c, age in ((-3.5, 9000), (7, 0))])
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
        world.topic('gates', ({'key': f'ams/door-{i % 50}', 'value': '{"event":"forced"}' if i == 9 else '{"event":"opened"}'}
                              for i in range(1_000_000)), 3)
        page = self.open('topics', 390)
        page.tab_to('a[href$=gates]')
        page.run('new MutationObserver(() => (window.progressed ||= document.querySelector("progress")?.value))'
                 '.observe(document.body, {subtree: true, childList: true})')
        page.tab_to('[name=text]', 'forced')
        page.shows(r'1 event found, 1,000,000 scanned[^]*ams/door-9\s')
        self.assertGreater(page.run('return window.progressed'), 0)

    def test_sign_in(self):
        token = write_text(world.folder / 'state.token', 'state-token-of-the-test')
        console = world.start('guarded', world.bin / 'edgelog', 'console', '--listen', f'127.0.0.1:{BASE + 801}',
                              '--token-file', token)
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


if __name__ == '__main__':
    try:
        if not shutil.which('chromedriver') or not importlib.util.find_spec('selenium'):
            raise kafka.Unavailable('install chromium-driver and python3-selenium')
        from browser import Browser, Keys, axe_source
        axe_source()
    except kafka.Unavailable as why:
        harness.skip(str(why))
    main(__doc__)
