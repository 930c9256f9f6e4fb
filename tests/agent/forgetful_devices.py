"""Devices that lose messages as real ones do, and remember what they have made."""

import collections
import contextlib
import http.client
import json
import select
import threading
import time

from tests.agent.missed_site import now_ms
from tests.agent.mqtt_wire import Client, Message

# How many messages each holds, and for how many seconds: PubSubClient, esp-mqtt and lwIP.
HABITS = {'discards': (1, 0), 'gives-up': (10_000, 30), 'holds-four': (4, 10_000)}
PAUSE, RECONNECT_PAUSE = 0.25, 2


class Device(threading.Thread):
    """`made` has the time of each message by its number."""

    def __init__(self, way, habit, port):
        super().__init__(name=habit, daemon=True)
        self.way, self.port, (self.room, self.hold_seconds) = way, port, HABITS[habit]
        self.made, self.held = [], collections.deque()
        self.topic, self.ending = f'events/{way}/{habit}', threading.Event()
        self.client, self.in_flight, self.connect_at = None, {}, 0

    def run(self):
        while not self.ending.wait(PAUSE):
            self.made.append(now_ms())
            while self.held and self.made[self.held[0]] + 1000 * self.hold_seconds < self.made[-1]:
                self.held.popleft()
            if len(self.held) < self.room:
                self.held.append(len(self.made) - 1)
            try:
                self.post() if self.way == 'http' else self.publish()
            except (OSError, http.client.HTTPException):
                self.disconnect()

    def close(self):
        self.ending.set()
        self.join()
        self.disconnect()

    def disconnect(self):
        if self.client:
            self.client.close()
        self.client, self.in_flight, self.connect_at = None, {}, time.monotonic() + RECONNECT_PAUSE

    def post(self):
        while self.held:
            with contextlib.closing(http.client.HTTPConnection('127.0.0.1', self.port, timeout=30)) as link:
                link.request('POST', f'/{self.topic}', self.payload(self.held[0]), {'Content-Type': 'application/json'})
                if link.getresponse().status != 200:
                    return
            self.held.popleft()

    def payload(self, number):
        return json.dumps({'count': number, 'sent': str(now_ms())})

    def publish(self):
        if not self.client:
            if time.monotonic() < self.connect_at:
                return
            self.client = Client(self.port)
            if self.client.ask(self.client.hello(self.topic, 'devices'))[1] != b'\0\0':
                raise ConnectionRefusedError
        for number in self.held:
            if number not in self.in_flight.values():
                self.client.send(self.client.publish(Message(self.topic, self.payload(number), 1 if self.hold_seconds else 0)))
                if self.hold_seconds:
                    self.in_flight[self.client.last_id] = number
        while select.select([self.client.socket], [], [], 0)[0]:
            puback = self.client.socket.recv(4)
            if len(puback) < 4:
                raise ConnectionResetError
            with contextlib.suppress(ValueError):
                self.held.remove(self.in_flight.pop(int.from_bytes(puback[2:], 'big')))
