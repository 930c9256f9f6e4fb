"""The tables of the manual at a site that `edgelog-agent subscribe` has set up, and the order of their commands."""

import json
import tomllib

import mosquitto
import pytest
from procs import find_mosquitto, metrics, port_answers, ready, write_text
from sites import agent_config

from tests.agent.missed_site import now_ms
from tests.agent.mqtt_wire import Client, Message
from tests.e2e.real_hubs import manual
from tests.support import harness
from tests.support.harness import until
from tests.support.installation import Installation, free_base_port

LAMP, LAMP_STATUS = 'cmnd/tasmota_1/POWER', 'tele/tasmota_1/LWT'
RECEIVERS = {
    'zigbee2mqtt/bridge/state': 'online',
    'homeassistant/status': 'online',
    'shellyplus1-a/online': 'true',
    LAMP_STATUS: 'Online',
    'esp-1/status': 'online',
}


class Tables(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.cloud = self.enterContext(Installation(self.bin, base=free_base_port()))
        for topic in ('setpoints', 'switches'):
            self.cloud.run('topic', 'create', topic, '--commands', '12h')
        self.stack = self.cloud.add_gateways(['ams'], ['climate:1', '*'])
        self.stack.start()
        port = self.stack.ports.site(0)
        self.start('mosquitto', find_mosquitto(), '-c', mosquitto.write_site(self.folder / 'site', port)['conf'])
        until(lambda: port_answers(port), 'the site has its MQTT server')
        self.devices = Client(port)
        self.addCleanup(self.devices.close)
        self.devices.ask(self.devices.hello('devices', 'devices', keep_alive=0))
        self.devices.ask(self.devices.subscribe('#', 1))
        for topic, word in RECEIVERS.items():
            self.say(topic, word)
        config = agent_config(self.folder / 'agent.toml', self.stack, 'ams', 0, self.folder / 'log', self.stack.ports.mqtt)
        done = self.call('edgelog-agent', 'subscribe', '--config', config, '--server', f'127.0.0.1:{port}')
        self.assertEqual(done.returncode, 0, done.stderr)
        write_text(config, config.read_text() + ''.join(manual('connect/hub-commands.md', 'toml')))
        self.agent = self.start('agent', self.bin / 'edgelog-agent', '--config', config)
        until(lambda: self.agent.must_run() or ready(f'http://127.0.0.1:{self.stack.ports.agent_admin(0)}'), 'the agent is ready')

    def say(self, topic, text):
        self.devices.complete(Message(topic, text, 1, True))

    def got(self, topic):
        return [one.payload for one in self.devices.settle() if one.topic == topic]

    def outcomes(self, device, count):
        def find():
            self.devices.settle()
            found = [json.loads(value) for key, value, _ in self.cloud.read('edgelog.outcomes') if key == f'ams/{device}']
            return len(found) >= count and [one['outcome'] for one in sorted(found, key=lambda one: one['offset'])]

        return until(find, f'{count} outcomes of {device}', pause=0.3)

    def test_the_tables_work_side_by_side_and_on_off_on_ends_with_on(self):
        for topic, device, value, target, payload in (
            ('setpoints', 'office-3', {'celsius': 18}, 'zigbee2mqtt/office-3/set', '{"occupied_heating_setpoint":18}'),
            ('switches', 'esp-1', {'state': 'OFF'}, 'esp-1/switch/relay/command', 'OFF'),
            (
                'switches',
                'shellyplus1-a',
                {'on': True},
                'shellyplus1-a/rpc',
                '{"id":1,"src":"edgelog","method":"Switch.Set","params":{"id":0,"on":true}}',
            ),
        ):
            self.cloud.run('send', topic, f'ams/{device}', json.dumps(value))
            self.assertEqual(until(lambda target=target: self.got(target), 'the device has it'), [payload])
        sent_ms, words = now_ms(), ['ON', 'OFF', 'ON']
        self.cloud.produce(
            'switches', [{'key': 'ams/tasmota_1', 'value': json.dumps({'state': word}), 'timestamp': sent_ms} for word in words]
        )
        self.assertEqual(self.outcomes('tasmota_1', 3), ['published'] * 3)
        self.assertEqual(self.got(LAMP), words)

    def test_the_query_of_the_manual_fits_the_table_and_a_slash_waits_for_the_record_of_its_site(self):
        self.say('zigbee2mqtt/office/west', '{"local_temperature":20,"occupied_heating_setpoint":26}')
        until(lambda: self.cloud.read('climate'), 'the thermostat has reported')
        [row] = self.cloud.rows('query', tomllib.loads(manual('connect/commands.md', 'toml')[1])['sql'])
        self.cloud.produce('setpoints', [(row.pop('key'), row)])
        until(lambda: metrics(self.stack.admins()[0]).get('edgelog_gateway_commands_open') == 1, 'the gateway has read it')
        self.cloud.run('agent', 'move', 'ams', '--site', 'ams')
        self.assertEqual(self.outcomes('office/west', 1), ['published'])
        self.assertEqual(self.got('zigbee2mqtt/office/west/set'), ['{"occupied_heating_setpoint":22}'])

    @pytest.mark.full
    def test_a_thousand_superseded_commands_do_not_evict_the_only_one_of_another_device(self):
        self.agent.stop()
        until(lambda: metrics(self.stack.admins()[0]).get('edgelog_gateway_agents_online') == 0, 'the site is offline')
        self.cloud.produce(
            'setpoints',
            [
                ('ams/office-boiler', {'celsius': 21}),
                *((f'ams/office-{n % 20}', {'celsius': 12 + n // 100}) for n in range(1100)),
            ],
        )
        self.assertEqual(self.outcomes('office-0', 1)[0], 'unknown')
        self.agent.start()
        self.assertEqual(self.outcomes('office-boiler', 1), ['published'])
        until(lambda: self.got('zigbee2mqtt/office-19/set'), 'the last valve has its command', pause=0.3)
        self.assertEqual(self.got('zigbee2mqtt/office-19/set'), ['{"occupied_heating_setpoint":22}'])
