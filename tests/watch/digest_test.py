"""A digest goes out only once a day, so it must wait until the watcher knows which devices are silent."""

import subprocess
import threading
import time
import unittest

import pytest

from tests.support.alerting import Webhook, start_watch
from tests.support.building import Sites, event, furnish
from tests.support.relay import FETCH, relay
from tests.support.world import SECONDS, now_ms, until, world

pytestmark = pytest.mark.usefixtures('opened_world')

EVALUATION_SECONDS = 2  # how often the watcher decides about devices and digests


def reads_uncommitted(fetch):
    """The watcher reads so for its devices, but not for its alarms."""
    client_id_end = 14 + int.from_bytes(fetch[12:14], 'big')
    return fetch[client_id_end + 17] == 0


def status():
    return subprocess.run(
        [world.bin / 'edgelog', 'status'], env=world.environment, capture_output=True, text=True, timeout=2 * SECONDS, check=False
    ).stdout


class Digest(unittest.TestCase):
    def watch(self, brokers, settings=''):
        watch = start_watch(world.bin, world.folder, brokers, settings, alert_after='1s')
        self.addCleanup(watch.stop)
        return watch

    def test_it_names_the_silent_devices_although_the_first_reading_fails(self):
        hook = self.enterContext(Webhook())
        self.enterContext(Sites('ams'))
        first = self.watch(world.brokers)
        furnish('ams')
        until(lambda: '1 silent, 1 with a low battery' in status(), 'the counts are written')
        first.stop()
        world.produce('climate', [{**event('ams/lobby', now_ms(), temperature_c=20), 'partition': 0}])
        failures, readable = [], threading.Event()

        def fail_reading(api, request):
            if api == FETCH and b'climate' in request and reads_uncommitted(request) and not readable.is_set():
                if not failures:
                    time.sleep(EVALUATION_SECONDS)  # An evaluation is then due as soon as the reading has failed.
                request[:] = request.replace(b'climate', b'missing')
                failures.append(request)

        def digests():
            return [post['body'] for post in hook.posts if post['type'] == 'digest']

        self.watch(self.enterContext(relay(fail_reading)), f'ping_url = "{hook.url}"\n' + hook.notify_table())
        until(lambda: len(failures) > 1, 'the watcher tries a second reading')
        pings = hook.pings
        until(lambda: hook.pings > pings + 1, 'it has had a turn to send digests, since a ping follows each')
        self.assertEqual(digests(), [])
        readable.set()
        [digest] = until(digests, 'the digest arrives')
        self.assertRegex(digest, r'(?s)ams/archive: last event .*ams/kitchen: 9 %')
