"""An enrolled site on a thin link, from its enrolment to a consumer. It needs root, for TUN devices.

./run test tests/agent/thin_links_test.py [CLASS[.TEST]...]
"""

import base64
import concurrent.futures
import dataclasses
import itertools
import json
import os
import re
import subprocess
import time
import urllib.request

import pytest
from procs import DIRECT, get, metrics

from tests.agent.link_site import ACKNOWLEDGED, LinkCase
from tests.connect import house
from tests.enrol.enrolled_server import EnrolledServer
from tests.support import harness
from tests.support.shaped_link import BROADBAND, SERVER, TWO_G, Shape, ShapedLink, enter_own_network, ip

pytestmark = pytest.mark.full

BASE = 27900  # the five ports of the server
TIMEOUT = 600


class ThinCase(LinkCase):
    """The test's thread moves to the site. What must run at the server goes through at_server()."""

    def setUp(self):
        try:
            os.close(os.open('/dev/net/tun', os.O_RDWR))
            enter_own_network()
        except OSError as error:
            harness.skip(f'no right to make TUN devices: {error}')
        ip('address', 'add', SERVER, 'dev', 'lo')
        super().setUp()
        self.server = EnrolledServer(
            self.bin, self.folder / 'server', BASE, f'127.0.0.1:{self.kafka}', serve_flags=['--lifetime', '8m']
        )
        self.addCleanup(self.server.stop)
        self.server.service.command[self.server.service.command.index('--listen') + 1] = SERVER
        self.server.run('init', SERVER, *self.server.place())
        self.server.start()
        self.code = self.server.run('invite', 'a1', '--code-only')
        self.pool = concurrent.futures.ThreadPoolExecutor(1)
        self.addCleanup(self.pool.shutdown)
        self.at_server('true')  # its thread begins in this network
        self.link = ShapedLink(1, BROADBAND)
        self.addCleanup(self.link.close)

    def at_server(self, *command):
        return self.pool.submit(subprocess.check_output, list(map(str, command)), text=True, timeout=TIMEOUT).result()

    def enrol(self):
        done = subprocess.run(
            [self.bin / 'edgelog-agent', 'enrol', self.code, '--data', self.folder / 'a1', '--proxy', 'none'],
            capture_output=True,
            text=True,
            timeout=TIMEOUT,
            check=False,
        )
        self.assertEqual(done.returncode, 0, done.stderr)

    def wait_long(self, true_when, what):
        harness.wait_until(true_when, what, TIMEOUT, [self.agent])

    def await_acknowledged(self, count):
        self.wait_long(lambda: metrics(self.admin).get(ACKNOWLEDGED) == count, f'the log has {count} events')

    def consumed(self, topic):
        lines = self.at_server('kcat', '-b', f'127.0.0.1:{self.kafka}', '-C', '-t', topic, '-o', 'beginning', '-e', '-q')
        return [json.loads(line) for line in lines.splitlines()]


class Flapping(ThinCase):
    def test_the_house_crosses_2g_once_and_in_order(self):
        source, events = house.house(full=True)
        rows = [row | {'number': number} for number, (_, row) in enumerate(itertools.islice(events, 3000))]
        self.enrol()
        self.link.is_down = True
        self.start_agent()
        for first in range(0, len(rows), 200):
            body = '\n'.join(json.dumps(row) for row in rows[first : first + 200]).encode()
            DIRECT.open(
                urllib.request.Request(
                    f'http://127.0.0.1:{self.input}/events/house/all', body, {'Content-Type': 'application/x-ndjson'}
                ),
                timeout=TIMEOUT,
            ).close()
        self.link.shape, self.link.is_down = dataclasses.replace(TWO_G, life=30), False
        self.await_acknowledged(len(rows))
        print(f'{len(rows)} events of the house ({source}) took {self.connections()} connections')
        self.assertEqual([event['number'] for event in self.consumed('house')], list(range(len(rows))))
        self.assertGreater(self.connections(), 1)
        self.assertNotIn('fencing', self.agent.log.read_text())


class SmallMtu(ThinCase):
    def described(self):
        return self.at_server(self.bin / 'edgelog', 'agent', 'describe', 'a1', '--brokers', f'127.0.0.1:{self.kafka}')

    def cross(self, segment_bytes, **limit):
        self.link.shape = dataclasses.replace(BROADBAND, **limit)
        self.enrol()
        self.start_agent()
        self.post('cams', 100_000)
        self.await_acknowledged(1)
        note = 'drops large packets, so the agent uses TCP segments of'
        self.wait_long(lambda: f'{note} {segment_bytes} bytes' in get(f'{self.admin}/readyz')[1], 'the site names the size')
        # A site reports a changed wording only after 15 minutes, so the server may still name the size that it tried first.
        self.wait_long(lambda: note in self.described(), 'the server names the cause')
        self.assertEqual([len(base64.b64decode(event['noise'])) for event in self.consumed('cams')], [100_000])

    def test_a_backlog_crosses_a_path_that_drops_packets_above_1400_bytes(self):
        self.cross(1200, mtu=1400)

    def test_a_site_enrols_and_delivers_where_even_the_handshake_is_too_large(self):
        self.cross(536, mtu=600)

    def test_a_site_gets_through_where_only_the_way_back_is_narrow(self):
        self.cross(536, mtu_to_site=1000)


class GatewayRestart(ThinCase):
    def test_a_picture_arrives_once_though_the_gateway_forgets_its_pieces(self):
        def at_gateway(name):
            return self.pool.submit(metrics, self.server.gateway_admin).result().get(f'edgelog_gateway_{name}_total', 0)

        self.enrol()
        self.link.shape = Shape(4000, 1)
        self.start_agent()
        self.post('cams', 100_000)
        self.wait_long(lambda: at_gateway('pieces') >= 3, 'the gateway has some pieces')
        self.server.gateway.kill()
        self.wait_long(lambda: 'cams stay unanswered' in self.agent.log.read_text(), 'the agent misses its gateway')
        self.pool.submit(self.server.gateway.start).result()
        self.await_acknowledged(1)
        self.assertEqual([len(base64.b64decode(event['noise'])) for event in self.consumed('cams')], [100_000])
        self.assertEqual(at_gateway('assembled_batches'), 1)
        self.assertNotIn('fencing', self.agent.log.read_text())


class Fallback(ThinCase):
    """Broadband falls to 2G within a connection. Order and counts show who waited; the delays are only printed."""

    def setUp(self):
        super().setUp()
        self.enrol()
        self.start_agent()
        for count, stream in enumerate(('doors', 'cams', 'cams', 'cams'), 1):
            self.post(stream, 100_000 if stream == 'cams' else 0)
            self.await_acknowledged(count)

    def door_passes(self, pictures):
        for _ in range(pictures):
            self.post('cams', 100_000)
        time.sleep(3)
        began = time.monotonic()
        self.post('doors')
        self.wait_long(lambda: len(self.consumed('doors')) == 2, 'the door event arrives')
        print(f'the door event took {time.monotonic() - began:.1f} s, with {self.connections()} connections')
        self.assertEqual(len(self.consumed('cams')), 3)
        self.link.shape = BROADBAND
        self.await_acknowledged(5 + pictures)
        self.assertEqual(len(self.consumed('cams')), 3 + pictures)
        self.assertNotIn('fencing', self.agent.log.read_text())

    def test_an_idle_site_notices_before_it_sends_a_picture(self):
        self.link.shape = TWO_G
        time.sleep(3)
        self.door_passes(1)
        self.assertEqual(self.connections(), 1)

    def test_it_also_notices_if_only_the_rate_falls(self):
        self.link.shape = dataclasses.replace(BROADBAND, rate=TWO_G.rate)
        time.sleep(3)
        self.door_passes(1)
        self.assertEqual(self.connections(), 1)

    def test_a_site_that_was_sending_dials_again_for_a_door(self):
        self.link.shape = dataclasses.replace(TWO_G, buffer=16_000)
        self.door_passes(3)
        self.assertGreater(self.connections(), 1)


class LongRoundTrip(ThinCase):
    def test_a_site_enrols_renews_and_delivers_at_ten_seconds(self):
        self.link.shape = Shape(500, 10)
        self.enrol()
        self.start_agent()
        self.post('doors', 3000)
        self.await_acknowledged(1)
        self.wait_long(lambda: 'renewed the certificate' in self.agent.log.read_text(), 'the agent renews its certificate')
        self.assertEqual(self.connections(), 1)

        def shown_round_trip():
            shown = self.at_server(self.bin / 'edgelog', 'agent', 'describe', 'a1', '--brokers', f'127.0.0.1:{self.kafka}')
            return re.search(r'round trip (\d+) ms', shown)

        self.assertGreaterEqual(int(harness.until(shown_round_trip, 'the round trip is shown', TIMEOUT, 3)[1]), 10_000)
        self.assertNotIn('cannot renew', self.agent.log.read_text())
