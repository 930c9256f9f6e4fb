"""What release 0.7 stored opens whole: a subscriber with a backlog and an announced thermometer, alarms and an import.

In tests/released/estate/77fea16d.tar.zst, the agent `a1` serves the site `north`, and was killed with -9. `doors` has three
events of `north/front`, and the agent holds two more; that door alarms when it is open for 5 s. The smoke alarm of
`north/kitchen` is open and taken. `history` has the 20,000 rows of `history.csv`."""

import contextlib
import json
import subprocess

import mosquitto
from procs import Stack, find_mosquitto, ready, write_text

from tests.agent.mqtt_wire import Client, Message
from tests.support import harness
from tests.support.agent import Agent
from tests.support.alerting import start_watch
from tests.support.harness import until
from tests.support.installation import free_base_port


class Subscriber(harness.TestCase):
    def setUp(self):
        super().setUp()
        archive = harness.ROOT / 'tests/released/estate/77fea16d.tar.zst'
        subprocess.run(['tar', '--zstd', '--no-same-owner', '-xf', archive, '-C', self.folder], check=True)
        self.address, admin = (f'127.0.0.1:{harness.free_port()}' for _ in range(2))
        broker = self.start(
            'broker',
            self.bin / 'edgelog-broker',
            '--admin',
            admin,
            '--data',
            self.folder / 'cloud/broker',
            '--listen',
            self.address,
        )
        harness.wait_until(lambda: ready(f'http://{admin}'), 'the broker is ready', 120, [broker])

    def edgelog(self, *words):
        done = self.call('edgelog', *words, '--brokers', self.address, '--timeout', '60s')
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def rows(self, *words):
        return [json.loads(line) for line in self.edgelog(*words, '--json').splitlines()]

    def start_site(self):
        """Returns a device. Its server is new, so it retains no announcement."""
        stack = self.enterContext(Stack(self.bin, self.folder / 'stack', free_base_port(), ['a1'], brokers=self.address))
        port = harness.free_port()
        self.start('mosquitto', find_mosquitto(), '-c', mosquitto.write_site(self.folder / 'site', port)['conf'])
        stack.start(120)
        inputs = ''.join(
            f'[[input]]\nname = "{name}"\nmapping = "{mapping}"\nport = {port}\n'
            for name, mapping in (('json', 'json'), ('homeassistant-3', 'homeassistant-5'))
        )
        config = write_text(self.folder / 'agent.toml', 'id = "a1"\nsite = "north"\n' + inputs)
        agent = Agent(
            self.bin,
            'a1',
            self.folder / 'a1.log',
            '--config',
            config,
            '--data',
            self.folder / 'a1',
            '--uplink-port',
            stack.ports.mqtt,
            '--uplink-password-file',
            stack.passwords['a1'],
        )
        self.addCleanup(agent.start().close)
        agent.await_ready()
        device = self.enterContext(contextlib.closing(Client(port)))
        device.ask(device.hello('hall', 'devices'))
        return device

    def test_everything_goes_on(self):
        before, readings = self.rows('consume', 'doors'), self.rows('consume', 'climate')
        self.assertEqual(len(before), 3)
        device = self.start_site()
        until(lambda: len(self.rows('consume', 'doors')) >= 5, 'the backlog has arrived')
        doors = self.rows('consume', 'doors')
        self.assertEqual((doors[:3], [row['key'] for row in doors]), (before, ['north/front'] * 5))

        device.complete(Message('hall/t', '19.25', 1))
        (reading,) = until(lambda: self.rows('consume', 'climate')[len(readings) :], 'the thermometer is still known')
        self.assertEqual((reading['key'], reading['value']), (readings[-1]['key'], {'temperature_c': 19.25}))

        self.addCleanup(start_watch(self.bin, self.folder, self.address).stop)
        device.complete(Message('events/doors/front', '{"open":true}', 1))
        until(lambda: 'front' in self.edgelog('alert', 'list', '--show', 'alarms'), 'the open door raises an alarm')
        (smoke,) = (row for row in self.rows('alert', 'list', '--show', 'alarms') if 'north/kitchen' in str(row))
        self.assertEqual((smoke['open'], smoke['taken_note']), (True, 'on my way'))

        self.edgelog('import', self.folder / 'history.csv', '--site', 'north', '--topic', 'history', '--yes')
        self.assertEqual(len(self.rows('consume', 'history')), 20_000)
        self.assertEqual(self.rows('losses'), [])
