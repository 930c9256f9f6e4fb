"""What the operator hears of hubs and their detectors, through a real agent and a real watcher."""

import json
import secrets

import mosquitto
import pytest
from procs import find_mosquitto, metrics, port_answers, ready, write_text
from sites import agent_config

from tests.agent.missed_site import now_ms
from tests.agent.mqtt_wire import Client, Message
from tests.support import harness
from tests.support.alerting import Webhook, start_watch
from tests.support.harness import until
from tests.support.installation import Installation, free_base_port

STATUS = 'zigbee2mqtt/bridge/state'


class HubAlerts(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.cloud = self.enterContext(Installation(self.bin, base=free_base_port()))
        self.stack = self.cloud.add_gateways(['ams'], ['alarms:1', 'homeassistant:1', 'zigbee:1'])
        self.stack.start(300)
        self.port, self.admin = self.stack.ports.site(0), f'http://127.0.0.1:{self.stack.ports.agent_admin(0)}'
        self.start('mosquitto', find_mosquitto(), '-c', mosquitto.write_site(self.folder / 'site', self.port)['conf'])
        until(lambda: port_answers(self.port), 'the site has its MQTT server')
        self.hook = self.enterContext(Webhook())
        self.addCleanup(start_watch(self.bin, self.folder, self.cloud.brokers, self.hook.notify_table()).stop)
        self.hub = Client(self.port)
        self.addCleanup(self.hub.close)
        self.hub.ask(self.hub.hello('hubs', 'hubs', keep_alive=0))
        self.say(STATUS, 'online')
        self.say('zigbee2mqtt/kitchen', {'smoke': False})
        self.say(
            'homeassistant/binary_sensor/esp/heat/config',
            {'dev_cla': 'heat', 'name': 'Heat', 'stat_t': 'esp/binary_sensor/heat/state', 'avty_t': 'esp/status'},
        )

    def say(self, topic, value, retain=True):
        self.hub.complete(Message(topic, value if isinstance(value, str) else json.dumps(value), 1, retain))

    def start_agent(self, more=''):
        config = agent_config(self.folder / 'agent.toml', self.stack, 'ams', 0, self.folder / 'log', self.stack.ports.mqtt)
        done = self.call('edgelog-agent', 'subscribe', '--config', config, '--server', f'127.0.0.1:{self.port}')
        self.assertEqual(done.returncode, 0, done.stderr)
        own = write_text(
            self.folder / 'ams.toml',
            'mapping = 1\nname = "ams"\nextends = "homeassistant"\n[entities]\ndetectors = ["esp/heat"]\n',
        )
        write_text(config, config.read_text().replace('mapping = "homeassistant"', f'mapping = "{own}"'))
        self.agent = self.start('agent', self.bin / 'edgelog-agent', '--config', write_text(config, config.read_text() + more))
        until(lambda: self.agent.must_run() or ready(self.admin), 'the agent is ready')

    def notified(self, change, kind):
        return [one for post in self.hook.posts for one in post.get(change, []) if kind in (one['kind'], one['level'])]

    def await_notified(self, change, kind, count=1):
        until(lambda: len(self.notified(change, kind)) >= count, lambda: f'{count} {kind} {change} in {self.hook.posts}')

    def values(self, key, field):
        return [json.loads(value)[field] for name, value, _ in self.cloud.read('zigbee') if name == f'ams/{key}']

    def await_offline(self, *names):
        def states():
            rows = self.cloud.rows('device', 'list', '--show', 'detectors')
            return {row['key'].removeprefix('ams/'): row['state'] for row in rows}

        until(
            lambda: {name for name, state in states().items() if state == 'offline'} == set(names),
            lambda: f'{names} are offline in {states()}',
            pause=1,
        )

    def test_heat_and_an_old_leak_are_told_and_the_leak_ends_after_its_sensor_is_renamed(self):
        self.say('zigbee2mqtt/0x01', {'water_leak': True})
        self.start_agent()
        self.say('esp/binary_sensor/heat/state', 'ON')
        self.await_notified('opened', 'alarm', 2)
        self.assertIn('Heat at ams/esp/heat', str(self.hook.posts))
        self.assertRegex(str(self.hook.posts), 'Water leak at ams/0x01.*Noticed')

        for old, new in (('0x01', 'celar'), ('celar', 'cellar/sump')):
            self.say('zigbee2mqtt/bridge/response/device/rename', {'data': {'from': old, 'to': new}, 'status': 'ok'}, False)
        self.say('zigbee2mqtt/cellar/sump', {'water_leak': True})
        self.await_notified('opened', 'alarm', 3)
        self.agent.stop()
        self.assertEqual(self.values('0x01', 'water_leak'), [True])
        self.agent.start()
        self.say('zigbee2mqtt/cellar/sump', {'water_leak': False})
        self.await_notified('resolved', 'alarm', 2)
        self.assertEqual((self.values('0x01', 'water_leak'), self.values('celar', 'water_leak')), ([True, False], []))

    def test_a_state_that_changed_unseen_has_an_uncertain_time_and_a_removed_hub_leaves_its_detectors_offline(self):
        self.start_agent()
        self.say('zigbee2mqtt/kitchen', {'smoke': False, 'battery': 90})
        until(lambda: self.values('kitchen', 'smoke'), 'the detector is stored')
        self.agent.stop()
        stranger = Client(self.port)  # Its clean start ends the agent's session, so only the retained state remains.
        stranger.ask(stranger.hello('ams-zigbee2mqtt', 'hubs'))
        stranger.close()
        self.say('zigbee2mqtt/kitchen', {'smoke': True})
        self.agent.start()
        self.await_notified('opened', 'alarm')
        self.assertRegex(str(self.hook.posts), 'Smoke at ams/kitchen.*Noticed')
        self.say('zigbee2mqtt/kitchen', {'smoke': False})
        self.await_notified('resolved', 'alarm')
        self.assertEqual(
            [headers.get('edgelog.uncertain') for _, _, headers in self.cloud.read('zigbee')], [None, 'retained', None]
        )
        self.say(STATUS, 'offline')
        self.say(STATUS, '')
        self.await_offline('kitchen')
        self.assertEqual(self.values('zigbee2mqtt/online', 'hub'), [False])

    @pytest.mark.full
    def test_a_death_is_one_fault_with_unheard_detectors_and_a_restart_is_none(self):
        self.start_agent()
        self.say(STATUS, 'offline')
        self.say(STATUS, 'online')
        for name in ('hall', 'attic'):
            self.say(f'zigbee2mqtt/{name}', {'smoke': False, 'last_seen': now_ms()})
        self.say('esp/binary_sensor/heat/state', 'OFF')
        self.say('esp/status', 'offline')
        self.await_offline('esp')
        self.say('esp/status', 'online')
        self.await_offline()

        self.say(STATUS, 'offline')
        self.await_notified('opened', 'hub')
        dead_ms = now_ms()
        self.await_offline('hall', 'attic')
        self.say('zigbee2mqtt/bridge/logging', {'level': 'info'}, False)  # It runs, although its status stays `offline`.
        self.await_notified('resolved', 'hub')
        self.await_offline()
        self.assertEqual([one['kind'] for post in self.hook.posts for one in post.get('opened', [])], ['hub'])
        self.assertEqual(self.values('zigbee2mqtt/online', 'online'), [False, True])

        def periods():
            return self.cloud.rows('losses', '--site', 'ams', '--from', '1h')[0]['periods']

        until(
            lambda: any('hub_down' in one.values() and one['from_ms'] < dead_ms for one in periods()),
            lambda: f'the death is among {periods()}',
            pause=1,
        )

    @pytest.mark.full
    def test_a_death_waits_for_room_in_a_stream_that_drops(self):
        self.start_agent('[stream.zigbee]\nbytes = "1MiB"\nwhen_full = "drop-newest"\n')
        self.say('homeassistant/status', 'online')
        self.stack.gateways[0].stop()

        def count(name):
            return metrics(self.admin)[f'edgelog_agent_{name}']

        def is_dropped(size):
            read = 'input_messages_total{input="zigbee2mqtt"}'
            messages, dropped = count(read), count('events_dropped_total')
            for _ in range(50):
                self.say('zigbee2mqtt/plug', {'state': secrets.token_urlsafe(size)}, False)
            until(lambda: count(read) >= messages + 50, 'the agent has read them')
            return count('events_dropped_total') >= dropped + 50

        for size in (10_000, 300, 3):
            until(lambda size=size: is_dropped(size), 'the stream is full')
        taken = count('events_taken_total')
        self.say(STATUS, 'offline')
        self.say('homeassistant/status', 'offline')  # This hub's stream has room.
        until(lambda: count('events_taken_total') > taken, 'the later death is stored')
        self.stack.gateways[0].start()
        until(lambda: self.values('zigbee2mqtt/online', 'online') == [False], 'the death arrives', pause=1)
        until(lambda: self.cloud.read('edgelog.gaps'), 'the readings are a gap', pause=1)
