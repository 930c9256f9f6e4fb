"""The bar on a site's page, in Chromium. With SCREENSHOTS=DIR it saves a picture."""

import os

import pytest

from tests.console.browser import Browser, require_browser
from tests.support import harness
from tests.support.installation import Installation, free_base_port
from tests.support.world import now_ms, report

pytestmark = [pytest.mark.full, pytest.mark.needs('axe_core')]


class Bar(harness.TestCase):
    def test_it_shows_each_kind_of_period_and_keeps_text_as_text(self):
        require_browser()
        world = self.enterContext(Installation(self.bin, base=free_base_port()))
        ago = [now_ms() - days * 86_400_000 for days in range(30)]
        page = {
            'box': 'b1',
            'since': ago[25],
            'new': True,
            'periods': [{'from': ago[20], 'until': ago[20] + 5000, 'why': 'disconnected', 'input': '<b>hub</b>'}],
        }
        world.topic(
            'edgelog.sites',
            [
                ('report/ams', {'v': 1, 'received_ms': ago[19], 'report': {'site': 'ams', 'run': 'r', 'hearing': page}}),
                (f'delivered/ams/b1-{ago[25]}', {'v': 1, 'until_ms': ago[2]}),
            ],
        )
        world.topic('edgelog.fleet', [report('ams', seen=ago[2], online=False)])
        world.topic(
            'edgelog.gaps',
            [
                (
                    'ams',
                    {
                        'agent': 'ams',
                        'reason': 'queue_overflow',
                        'stream': '*',
                        'count_max': 501,
                        'first_ts': ago[11],
                        'last_ts': ago[10],
                    },
                )
            ],
        )
        world.start_console()
        browser = Browser(self.folder / 'profile')
        self.addCleanup(browser.driver.quit)
        browser.driver.get(f'{world.console.url}/#/sites/ams')
        states = 'return [...document.querySelectorAll(".span path")].map((path) => path.dataset.state)'
        drawn = harness.until(lambda: browser.run(states), 'the bar is drawn')
        self.assertEqual(drawn, ['complete', 'pending', 'unknown', 'unheard', 'lost'])
        section = browser.run('return document.querySelector(".coverage")')
        self.assertRegex(section.text, r'(?s)up to 501.*<b>hub</b>')
        if 'SCREENSHOTS' in os.environ:
            section.screenshot(f'{os.environ["SCREENSHOTS"]}/coverage.png')
