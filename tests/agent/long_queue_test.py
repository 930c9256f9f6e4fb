"""A subscriber that is interrupted while it reads a long queue from the site's real Mosquitto.

Version 2.0.11 sends its whole queue at once, and falls behind with reading acknowledgements. A relay drops them from a
fixed point on, so that the lag does not depend on the machine's speed."""

import contextlib
import json
import random
import re
import select
import socket
import threading

import pytest
from procs import find_mosquitto, metrics, port_answers, write_text

from tests.agent.link_parts import Middle
from tests.agent.link_site import ACKNOWLEDGED
from tests.agent.mqtt_wire import Client, Message
from tests.agent.outages_test import Outage
from tests.support import harness

QUEUED = 80_000


class Lag(Middle):
    """Of the next connection after `arm()`, it passes only about 55,000 messages and 900 acknowledgements."""

    def __init__(self, case, target):
        self.lagging, self.cut = 0, threading.Event()
        super().__init__(case, target)

    def arm(self):
        self.lagging = self.connections + 1

    def carry(self, client, number):
        if number != self.lagging:
            return super().carry(client, number)
        with client, contextlib.suppress(OSError), socket.create_connection(('127.0.0.1', self.target)) as server:
            bytes_left = {client: 4000, server: 2_200_000}
            while not self.cut.is_set() and not self.ends.is_set():
                for source in select.select([client, server], [], [], 0.1)[0]:
                    if not (data := source.recv(65536)):
                        return None
                    passed = data[: bytes_left[source]]
                    bytes_left[source] -= len(passed)
                    (server if source is client else client).sendall(passed)
        return None


class LongQueue(Outage):
    def setUp(self):
        if not find_mosquitto():
            harness.skip('no Mosquitto')
        super().setUp()
        self.start_mosquitto()
        self.start_gateway()
        self.site = harness.free_port()
        settings = f'user root\nlistener {self.site} 127.0.0.1\nallow_anonymous true\nmax_queued_messages 100000\n'
        self.start('site', find_mosquitto(), '-c', write_text(self.folder / 'site.conf', settings))
        self.wait(lambda: port_answers(self.site), "the site's Mosquitto listens")
        self.relay = Lag(self, self.site)
        self.start_agent('--uplink-port', self.mqtt, settings=f'[[input]]\nmapping = "json"\nport = {self.relay.port}\n')
        self.await_ready()
        self.agent.stop()

    def publish(self, numbers):
        with contextlib.closing(Client(self.site)) as device:
            device.ask(device.hello('meter', 'meter'))
            device.send(*(device.publish(Message('events/cams/meter', f'{{"n":{n}}}', 1)) for n in numbers))
            device.reader.read(4 * len(numbers))

    def stored_after(self, interrupt, numbers):
        self.publish(numbers)
        self.relay.arm()
        self.agent.start()
        self.wait(lambda: port_answers(self.input), 'the agent listens')
        # A Mosquitto that keeps to the agent's limit stops soon after 20,000.
        enough = 40_000 if 'version 2.0.11' in (self.folder / 'site.log').read_text() else 20_000
        self.wait(lambda: metrics(self.admin).get(ACKNOWLEDGED, 0) >= enough, 'the agent has stored a part of the queue')
        interrupt()
        self.publish([QUEUED])

        def read():
            found = [
                json.loads(line)['n'] for line in self.edgelog('consume', 'cams', '--from', 'start', '--values').splitlines()
            ]
            return QUEUED in found and found

        return harness.until(read, 'the last event has arrived', 120, pause=1)

    def check(self, interrupt, numbers=range(QUEUED)):
        stored = self.stored_after(interrupt, numbers)
        self.assertEqual((len(stored), stored == [*numbers, QUEUED]), (QUEUED + 1, True))

    def test_a_kill_doubles_nothing(self):
        self.check(lambda: (self.agent.kill(), self.agent.start()))

    @pytest.mark.full
    def test_a_kill_doubles_no_repeated_card(self):
        self.check(lambda: (self.agent.kill(), self.agent.start()), random.Random(1).choices(range(40), k=QUEUED))

    @pytest.mark.full
    def test_a_broken_connection_doubles_nothing(self):
        self.check(self.relay.cut.set)

    @pytest.mark.full
    def test_the_server_learns_how_many_equal_messages_may_be_doubled(self):
        doubled = len(self.stored_after(lambda: (self.agent.kill(), self.agent.start()), [0] * QUEUED)) - QUEUED - 1
        self.assertGreaterEqual(doubled, 0)
        if not doubled:
            harness.skip('this Mosquitto resends nothing that is in doubt')

        def reported():
            described = ' '.join(self.edgelog('agent', 'describe', 'a1').split())
            return sum(map(int, re.findall(r'up to (\d+) messages may be stored twice, from ', described)))

        harness.until(lambda: reported() >= doubled, f'the server shows a doubt of {doubled} messages', 120, pause=1)
