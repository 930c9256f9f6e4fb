"""Messages that meet a subscriber's start or stop. The site's server is a script, which chooses the order of packets."""

import socket

import pytest

from tests.agent.device_site import TIMEOUT, DeviceCase
from tests.agent.mqtt_wire import PUBACK, Client, packet, short, sized, text

CONNECT, SUBSCRIBE = 1, 8
ALL, FRONT = 'events/doors/+', 'events/+/front'


class Server(Client):
    """One connection, seen from the server's side."""

    def __init__(self, listener, last_id, identifies):
        self.socket, self.last_id, self.asked = listener.accept()[0], last_id, {}
        self.socket.settimeout(TIMEOUT)
        self.reader = self.socket.makefile('rb')
        self.expect(CONNECT)
        self.send(packet(0x20, bytes([last_id > 0, 0]) + sized(b'' if identifies else b'\x29\0')))

    def expect(self, kind):
        while True:
            first, body = self._read()
            assert first, 'the agent has closed the connection'
            if first >> 4 == SUBSCRIBE:
                properties, rest, filters = body[3 : 3 + body[2]], body[3 + body[2] :], []
                while rest:
                    filters.append(rest[2 : 2 + rest[1]].decode())
                    rest = rest[3 + rest[1] :]
                suback = packet(0x90, body[:2] + b'\0' + b'\1' * len(filters))
                if wanted := {ALL, FRONT}.intersection(filters):
                    self.asked.update(dict.fromkeys(wanted, (suback, properties)))
                else:
                    self.send(suback)
            if first >> 4 == kind:
                return body

    def grant(self, pattern):
        """Answers the next SUBSCRIBE of this filter, and returns its identifier."""
        while pattern not in self.asked:
            self.expect(SUBSCRIBE)
        suback, identifier = self.asked.pop(pattern)
        self.send(suback)
        return identifier

    def settle_filter(self, pattern):
        self.grant(pattern)
        return self.grant(pattern)

    def ring(self, number, identifier, retain=False):
        self.send(packet(0x32 | retain, text('events/doors/front') + self.next_id() + sized(identifier) + b'{"n":%d}' % number))

    def await_stored(self):
        while self.expect(PUBACK)[:2] != short(self.last_id):
            pass


class Races(DeviceCase):
    def setUp(self):
        super().setUp()
        self.start_mosquitto()
        self.start_gateway()
        self.listener, self.server = self.enterContext(socket.create_server(('127.0.0.1', 0))), None
        self.listener.settimeout(TIMEOUT)

    def restart(self, *filters, identifies=True, kept=True):
        if self.agent:
            self.server.await_stored()
            self.agent.kill()
        self.start_agent(
            '--uplink-port',
            self.mqtt,
            settings=f'[[input]]\nmapping = "json"\nport = {self.listener.getsockname()[1]}\nfilters = {[*filters]}',
        )
        self.server = Server(self.listener, self.server.last_id if self.server and kept else 0, identifies)
        self.addCleanup(self.server.close)
        return self.server

    def stored(self):
        self.server.ring(0, b'')
        events = self.await_events('doors', lambda found: found and found[-1][1] == {'n': 0}, 'all is stored')
        return [value['n'] for _, value, _ in events[:-1]]

    def test_a_retained_message_that_repeats_its_snapshot_is_stored_but_no_leftover_snapshot(self):
        server = self.restart(ALL)
        first = server.grant(ALL)
        for _ in range(3):
            server.ring(1, first, retain=True)
        server.grant(ALL)
        server = self.restart(ALL)
        server.ring(1, first, retain=True)
        for _ in range(2):
            server.grant(ALL)
            server.ring(1, first, retain=True)
        self.assertEqual(self.stored(), [1, 1])

    def test_a_kill_between_two_copies_doubles_nothing(self):
        server = self.restart(ALL, FRONT)
        one, other = server.settle_filter(ALL), server.settle_filter(FRONT)
        server.ring(1, one)
        server = self.restart(ALL, FRONT)
        for number, identifier in (1, other), (2, one), (2, other):
            server.ring(number, identifier)
        self.assertEqual(self.stored(), [1, 2])

    def test_equal_messages_that_wait_around_a_change_of_filters_are_both_stored(self):
        server = self.restart(ALL)
        server.ring(1, former := server.settle_filter(ALL))
        server = self.restart(FRONT)
        for identifier in former, server.settle_filter(FRONT):
            server.ring(2, identifier)
        self.assertEqual(self.stored(), [1, 2, 2])

    @pytest.mark.full
    def test_copies_without_identifiers_are_kept_and_reported(self):
        server = self.restart(ALL, FRONT, identifies=False)
        for identifier in [server.grant(ALL)] * 2:
            server.ring(1, identifier)
        self.assertEqual(self.stored(), [1, 1])
        self.await_note(f'may be stored twice: equal ones in a row fit the filters {FRONT} and {ALL}')

    def resend(self, first_id, numbers):
        self.server.last_id = first_id - 1
        topic = text('events/doors/front')
        self.server.send(*(packet(0x3A, topic + self.server.next_id() + b'\0{"n":%d}' % number) for number in numbers))

    def test_resends_from_far_back_that_could_be_new_messages_are_stored_with_a_warning(self):
        self.restart(ALL).settle_filter(ALL)
        self.resend(1, [1, 1, 2, 1])
        self.resend(30_000, [3])
        self.restart(ALL).settle_filter(ALL)
        self.resend(1, [1, 1, 2, 1])
        self.resend(30_000, [3, 4])
        self.assertEqual(self.stored(), [1, 1, 2, 1, 3, 1, 1, 4])
        self.assertEqual(self.agent.log.read_text().count('may be stored twice'), 1)

    def test_a_new_session_has_no_resends_of_the_old_one(self):
        self.restart(ALL).settle_filter(ALL)
        self.resend(1, [1])
        self.restart(ALL, kept=False).settle_filter(ALL)
        self.resend(1, [1])
        self.assertEqual(self.stored(), [1, 1])
