"""A fault that opens before the log knows its agent's site reaches that site's people."""

import json
import unittest

import pytest

from tests.support.alerting import Webhook, start_watch
from tests.support.world import now_ms, report, site_report, until, world

pytestmark = pytest.mark.usefixtures('opened_world')


def sites_told(hook, change):
    return [one['site'] for post in hook.posts for one in post[change] if one['kind'] == 'dead_letters']


def sites_firing(alertmanager):
    last = {
        one['labels'].get('site'): one
        for post in alertmanager.posts
        for one in post
        if one['labels']['alertname'] == 'dead_letters'
    }
    return [site for site, one in last.items() if 'ended' not in one['annotations']]


class LateSite(unittest.TestCase):
    def test_a_dead_letter_comes_before_the_heartbeat_and_that_before_the_report(self):
        operators, mill, alertmanager = (self.enterContext(Webhook()) for _ in range(3))
        for topic in ('edgelog.dead-letters', 'edgelog.fleet', 'edgelog.sites'):
            world.topic(topic)
        settings = (
            f'{operators.notify_table()}{mill.notify_table()}labels = ["site=mill"]\n'
            f'{alertmanager.notify_table()}format = "alertmanager"\n'
        )
        self.addCleanup(start_watch(world.bin, world.folder, world.brokers, settings, alert_after='1s').stop)

        letter = {'key': 'box', 'value': json.dumps({'agent': 'box', 'input': 'hub', 'reason': 'not JSON'})}
        for topic, record, site in (
            ('edgelog.dead-letters', letter, None),
            ('edgelog.fleet', report('box', seen=now_ms(), pulse_ms=900_000), 'box'),
            ('edgelog.sites', site_report('box', 'mill'), 'mill'),
        ):
            world.produce(topic, [record])
            until(lambda site=site: sites_firing(alertmanager) == [site], f'only the alert with the site {site} fires')
        until(lambda: 'mill' in sites_told(operators, 'opened') and sites_told(mill, 'opened'), 'both are told')
        self.assertEqual((sites_told(mill, 'opened'), sites_told(operators, 'resolved')), (['mill'], []))
        self.assertEqual(
            [(row['site'], row['open']) for row in world.rows('alert', 'list', '--show', 'all') if row['kind'] == 'dead_letters'],
            [('mill', True)],
        )
