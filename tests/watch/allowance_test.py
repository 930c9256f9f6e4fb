"""Testing the detectors of one building spends a chat's allowance, and must not delay the fire in another."""

import unittest

import pytest

from tests.support.alerting import Webhook, start_watch
from tests.support.building import Sites, event
from tests.support.world import now_ms, until, world

pytestmark = [pytest.mark.full, pytest.mark.usefixtures('opened_world')]

BURST = 10


class Allowance(unittest.TestCase):
    def test_the_first_danger_of_each_site_passes_and_leads_its_message(self):
        chat = self.enterContext(Webhook())
        burning = [f'burning-{n}' for n in range(5)]
        self.enterContext(Sites('tested', *burning))
        world.topic('safety')
        settings = chat.notify_table() + 'format = "slack"\nlevel = "danger"\n'
        self.addCleanup(start_watch(world.bin, world.folder, world.log.brokers, settings).stop)

        def raise_smoke(*keys):
            world.produce('safety', [event(key, now_ms(), smoke=True) for key in keys])

        def title_with(key):
            return until(lambda: [post['title'] for post in chat.posts if key in post['body']], f'{key} is told')[0]

        for n in range(BURST):
            raise_smoke(f'tested/room-{n}')
            title_with(f'tested/room-{n}')
        for site in burning:
            raise_smoke(f'tested/before-{site}', f'{site}/hall')
            self.assertRegex(title_with(f'{site}/hall'), f'^Smoke at {site}/hall')
