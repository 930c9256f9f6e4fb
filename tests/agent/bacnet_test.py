"""edgelog-bacnet against devices of another BACnet stack, from discovery to the log. Every value must arrive once.

  ./run e2e bacnet            2,000 points, polled each minute; it takes about four minutes
  ./run e2e bacnet --short    50 points, polled each second

Among the devices are a thermostat in Fahrenheit, an old controller behind a router that has no ReadPropertyMultiple, and
one that dies and returns at another address. The agent is killed, and some of its answers are lost. The test makes two
network namespaces, and skips if it may not, so that no broadcast can reach a real network."""

import csv
import io
import json
import os
import socket
import subprocess
import sys
import threading
from collections import Counter, defaultdict
from contextlib import suppress
from pathlib import Path
from urllib.parse import urlencode

import pytest
from procs import Process, get

from tests.agent.device_site import DeviceCase
from tests.compat import kafka, packages
from tests.support import harness

pytestmark = [pytest.mark.check('--short'), pytest.mark.again('long'), pytest.mark.needs('bacnet_stacks')]

OWN_ADDRESS = '10.57.0.1'
CELSIUS, FAHRENHEIT, KILOWATT_HOURS = 62, 64, 19
WHO_IS, READ_PROPERTY, READ_PROPERTY_MULTIPLE = ('unconfirmed', 8), ('confirmed', 12), ('confirmed', 14)
THERMOSTAT, OLD, MORTAL, FIRST_FLOOR = 1, 2, 3, 10
MEMORY_KB_MAX = 80_000_000 // 1024
ETH_P_ALL = 3


def enter_own_network():
    """Runs this file again in a new network namespace. Only that one holds the test's interfaces."""
    if os.environ.get('EDGELOG_OUTER_NETWORK') not in (None, os.readlink('/proc/self/ns/net')):
        subprocess.run(['ip', 'link', 'set', 'lo', 'up'], check=True)
        return
    os.environ.update(EDGELOG_OUTER_NETWORK=os.readlink('/proc/self/ns/net'), PATH=os.environ['PATH'] + ':/usr/sbin')
    unshare = ['unshare', '--net', *([] if os.geteuid() == 0 else ['--map-current-user', '--keep-caps'])]
    if subprocess.run([*unshare, 'ip', 'link', 'add', 'type', 'veth'], capture_output=True).returncode:
        harness.skip('for lack of network namespaces')
    harness.restart_under(*unshare)


class Building:
    """Starts bacnet_building.py at the other end of a cable, and calls its methods."""

    def __init__(self, stack):
        self.process = subprocess.Popen(
            ['unshare', '--net', sys.executable, Path(__file__).with_name('bacnet_building.py')],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            env={**os.environ, 'PYTHONPATH': str(stack)},
        )
        assert self.process.stdout.readline(), 'the building has not started'
        for command in (
            f'link add site type veth peer name building netns {self.process.pid}',
            f'address add {OWN_ADDRESS}/24 dev site',
            'link set site up',
        ):
            subprocess.run(['ip', *command.split()], check=True)
        self.call('connect', 'building')

    def call(self, *words):
        print(json.dumps(words), file=self.process.stdin, flush=True)
        assert self.process.stdout.readline(), f'the building has failed at {words[0]}'

    def close(self):
        self.process.kill()
        self.process.communicate()


class Wiretap(threading.Thread):
    """Counts the BACnet services that this side of the cable asks for."""

    def __init__(self):
        super().__init__(daemon=True)
        self.services = Counter()
        self.raw = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ETH_P_ALL))
        self.raw.bind(('site', ETH_P_ALL))

    def run(self):
        with suppress(OSError), self.raw:
            while True:
                ip = self.raw.recv(2048)
                if ip[0] == 0x45 and ip[9] == socket.IPPROTO_UDP and ip[12:16] == socket.inet_aton(OWN_ADDRESS):
                    npdu = ip[32:]
                    apdu = npdu[6 + npdu[4] :] if npdu[1] & 0x20 else npdu[2:]
                    self.services[('confirmed', apdu[3]) if apdu[0] >> 4 == 0 else ('unconfirmed', apdu[1])] += 1


class ForgetfulRelay(threading.Thread):
    """Passes requests to the agent, and loses every second answer after the agent has stored the events."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.listener, self.port, self.answers = socket.create_server(('127.0.0.1', 0)), port, 0

    def run(self):
        with suppress(OSError):
            while True:
                with self.listener.accept()[0] as client, suppress(OSError):
                    self.serve(client)

    def serve(self, client):
        with socket.create_connection(('127.0.0.1', self.port)) as agent, client.makefile('rb') as request:
            head = b''.join(iter(request.readline, b'\r\n'))
            length = int(head.lower().split(b'content-length:')[1].split()[0])
            agent.sendall(head + b'Connection: close\r\n\r\n' + request.read(length))
            answer = b''.join(iter(lambda: agent.recv(4096), b''))
            self.answers += 1
            if self.answers % 2:
                client.sendall(answer)


def room_value(floor, room, step):
    return round(15 + floor / 10 + room / 100 + step, 2)


class Bacnet(DeviceCase):
    def setUp(self):
        super().setUp()
        self.floors = range(FIRST_FLOOR, FIRST_FLOOR + (2 if self.args.short else 10))
        self.rooms = range(23 if self.args.short else 198)
        self.environment = {'PYTHONPATH': f'{STACKS[0]}:{harness.ROOT / "edge-agent/bacnet"}', 'PYTHONDONTWRITEBYTECODE': '1'}
        self.building = Building(STACKS[1])
        self.addCleanup(self.building.close)
        self.wiretap = Wiretap()
        self.wiretap.start()
        self.building.call(
            'start',
            THERMOSTAT,
            '=Büro 12',
            '10.57.0.11',
            [('Zone Temp', FAHRENHEIT, 71.6), ('Cooling Setpoint', FAHRENHEIT, 75), ('Temp Offset', FAHRENHEIT, 2)],
        )
        self.building.call(
            'start', OLD, 'Boiler', '10.57.0.12', [('Meter', KILOWATT_HOURS, 1234.5), ('Flow Temp', CELSIUS, 61.3)], True
        )
        self.building.call('start', MORTAL, 'Cellar', '10.57.0.13', [('Temp', CELSIUS, 9), ('Pipe Temp', CELSIUS, 0)])
        for floor in self.floors:
            self.building.call(
                'start',
                floor,
                f'Floor {floor}',
                f'10.57.0.{floor + 10}',
                [(f'Room {room} Temp', CELSIUS, room_value(floor, room, 0)) for room in self.rooms],
            )

    def discover(self, *addresses):
        done = subprocess.run(
            [sys.executable, '-m', 'edgelog_bacnet', 'discover', '--wait', '4s', *addresses],
            capture_output=True,
            env={**os.environ, **self.environment},
            timeout=600,
        )
        self.assertEqual(done.returncode, 0, done.stderr.decode())
        return list(csv.DictReader(io.StringIO(done.stdout.decode('utf-8-sig'))))

    def check_discovery(self, rows):
        self.assertEqual(len(rows), 13 + len(self.floors) * (len(self.rooms) + 2))
        self.assertEqual(
            [list(row.values()) for row in rows[:3] + rows[5:6]],
            [
                [
                    "'=Büro 12",
                    'Zone Temp',
                    'temperature_c',
                    '71.6',
                    'degrees-fahrenheit',
                    '',
                    '1',
                    '10.57.0.11:47808',
                    'analog-input:0',
                    '',
                ],
                [
                    "'=Büro 12",
                    'Cooling Setpoint',
                    'setpoint_c',
                    '75.0',
                    'degrees-fahrenheit',
                    '',
                    '1',
                    '10.57.0.11:47808',
                    'analog-input:1',
                    '',
                ],
                [
                    "'=Büro 12",
                    'Temp Offset',
                    'value',
                    '2.0',
                    'degrees-fahrenheit',
                    '',
                    '1',
                    '10.57.0.11:47808',
                    'analog-input:2',
                    '',
                ],
                [
                    'Boiler',
                    'Meter',
                    'energy_wh',
                    '1234.5',
                    'kilowatt-hours',
                    '',
                    '2',
                    '2001:5@10.57.0.12:47808',
                    'analog-input:0',
                    '',
                ],
            ],
        )
        self.assertEqual(self.discover('10.57.0.11', '2001:5@10.57.0.12'), rows[:9])

    def edit_in_a_spreadsheet(self, rows):
        next(row for row in rows if row['device'] == 'Boiler' and row['point'] == 'Detector')['field'] = 'smoke'
        rows.append({**rows[0], 'point': 'Removed', 'object': 'AI 99'})
        with open(self.folder / 'points.csv', 'w', encoding='utf-8-sig', newline='') as file:
            writer = csv.DictWriter(file, sorted(rows[0]), delimiter=';')
            writer.writeheader()
            writer.writerows(rows)

    def start_polling(self):
        self.start_site(
            f'[[input]]\nkind = "http"\nmapping = "bacnet"\nlisten = "127.0.0.1:{self.input}"\n',
            ['climate', 'energy', 'alarms', 'bacnet'],
        )
        self.relay = ForgetfulRelay(self.input)
        self.relay.start()
        self.addCleanup(self.relay.listener.close)
        self.poller = Process(
            'edgelog-bacnet',
            [
                sys.executable,
                '-m',
                'edgelog_bacnet',
                'run',
                self.folder / 'points.csv',
                '--full-every',
                '1h',
                '--every',
                '1s' if self.args.short else '1m',
                '--agent',
                f'http://127.0.0.1:{self.relay.listener.getsockname()[1]}',
            ],
            self.folder / 'poller.log',
            self.environment,
        ).start()
        self.addCleanup(self.poller.kill)

    def histories(self, topic):
        by_key = defaultdict(list)
        for key, value, _ in self.events(topic):
            by_key[key].append(value)
        return by_key

    def await_histories(self, topic, expected):
        def arrived():
            self.poller.must_run()
            found = self.histories(topic)
            return all(len(found[key]) >= len(values) for key, values in expected.items()) and found

        found = harness.until(arrived, lambda: f'{next(iter(expected))}, ... in {topic}:\n{self.poller.tail()}', 300, pause=1)
        self.assertEqual({key: found[key] for key in expected}, expected)

    def room_histories(self, steps):
        return {
            f'Floor {floor}/Room {room} Temp': [{'temperature_c': room_value(floor, room, step)} for step in range(steps)]
            for floor in self.floors
            for room in self.rooms
        }

    def await_log(self, text):
        harness.wait_until(lambda: text in self.poller.log.read_text(), f'the log says "{text}"', 300, [self.poller])

    def check_alarm(self):
        """The old controller is asked for the value and then for its flags, and the smoke may come between the two."""
        clear, smoke = {'smoke': False}, {'smoke': True, 'extra': {'in_alarm': True}}
        self.await_events('alarms', lambda found: any(value['smoke'] for _, value, _ in found), 'the detector reports smoke')
        self.assertEqual(self.histories('alarms'), {'Boiler/Detector': [clear, smoke]})

    def check_chart(self):
        address = f'127.0.0.1:{harness.free_port()}'
        self.start('console', self.bin / 'edgelog', 'console', '--brokers', f'127.0.0.1:{self.kafka}', '--listen', address)
        query = urlencode({'key': 'a1/=Büro 12/Zone Temp', 'field': 'temperature_c'})
        url = f'http://{address}/api/v1/topics/climate/series?{query}'
        self.wait(lambda: get(url, 60)[0] == 200, 'the console draws the chart')
        self.assertEqual([point['mean'] for point in json.loads(get(url, 60)[1])['points']], [22])

    def test_every_value_arrives_once(self):
        rows = self.discover()
        self.check_discovery(rows)
        self.edit_in_a_spreadsheet(rows)
        self.building.call('break_sensor', MORTAL, 1)
        self.start_polling()
        self.await_histories('climate', self.room_histories(1))
        online, offline = {'online': True}, {'online': False, 'fault': 'no-answer'}
        self.await_histories('bacnet', {f'{name}/online': [online] for name in ('=Büro 12', 'Boiler', 'Cellar')})

        self.agent.kill()
        self.building.call('stop', MORTAL)
        self.building.call('take_out_of_service', THERMOSTAT, 0)
        self.building.call('detect', OLD)
        for floor in self.floors:
            self.building.call('set', floor, [(room, room_value(floor, room, 1)) for room in self.rooms])
        self.building.call('start', MORTAL, 'Cellar', '10.57.0.14', [('Temp', CELSIUS, 10), ('Pipe Temp', CELSIUS, 4)])
        self.await_log('Cellar (device 3 at 10.57.0.13:47808) is offline')
        self.restart_agent()

        self.await_histories(
            'bacnet',
            {
                'Cellar/online': [online, offline, online],
                'Boiler/online': [online],
                '=Büro 12/Temp Offset': [{'value': 2, 'unit': 'degrees-fahrenheit'}],
                '=Büro 12/Detector': [{'state': 'inactive', 'value': 0}],
                '=Büro 12/Mode': [{'state': 'State 1', 'value': 1}],
            },
        )
        self.await_histories(
            'climate',
            self.room_histories(2)
            | {
                '=Büro 12/Zone Temp': [{'temperature_c': 22}, {'fault': 'out-of-service'}],
                '=Büro 12/Removed': [{'fault': 'unknown-object'}],
                '=Büro 12/Cooling Setpoint': [{'setpoint_c': 23.889}],
                'Boiler/Flow Temp': [{'temperature_c': 61.3}],
                'Cellar/Temp': [{'temperature_c': 9}, {'temperature_c': 10}],
                'Cellar/Pipe Temp': [{'fault': 'fault'}, {'temperature_c': 4}],
            },
        )
        self.await_histories('energy', {'Boiler/Meter': [{'energy_wh': 1234500}]})
        self.check_alarm()
        self.check_chart()

        peak_kb = int(Path(f'/proc/{self.poller.pid}/status').read_text().split('VmHWM:')[1].split()[0])
        print(f'{len(rows)} points in {peak_kb * 1024 / 1e6:.0f} MB; {self.relay.answers // 2} answers of the agent were lost')
        self.assertGreater(self.relay.answers // 2, 0)
        self.assertLess(peak_kb, MEMORY_KB_MAX)
        self.assertEqual(self.poller.stop(60), 0, self.poller.log.read_text())
        self.assertNotIn('Traceback', self.poller.log.read_text())
        self.assertEqual(set(self.wiretap.services), {WHO_IS, READ_PROPERTY, READ_PROPERTY_MULTIPLE})


def setup_module():
    global STACKS  # noqa: PLW0603
    try:
        STACKS = packages.bacnet_stacks()
    except kafka.Unavailable as why:
        harness.skip(f'no BACnet stacks: {why}')
    enter_own_network()
