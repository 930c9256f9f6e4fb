"""What a subscribing agent makes of the messages that a real Mosquitto has retained or queued. The rule for states is
tested in tests/unit/edge-agent/adapters/retained_states_test.cc."""

import json
import subprocess

import pytest
from procs import find_mosquitto, metrics, port_answers, write_text

from tests.agent.device_site import DeviceCase
from tests.agent.mqtt_wire import Client, Message
from tests.support import harness


class Retained(DeviceCase):
    def setUp(self):
        super().setUp()
        self.site_port, self.marks = harness.free_port(), 0
        settings = f'listener {self.site_port} 127.0.0.1\nallow_anonymous true\nmax_queued_messages 0\n'
        self.start('site', find_mosquitto(), '-c', write_text(self.folder / 'site.conf', settings))
        self.wait(lambda: port_answers(self.site_port), "the site's server listens")

    def publish(self, topic, payload, *flags):
        subprocess.run(
            ['mosquitto_pub', '-h', '127.0.0.1', '-p', str(self.site_port), '-t', topic, '-m', payload, *flags],
            check=True,
            timeout=60,
        )

    def subscribe(self, mapping, topic):
        self.start_site(f'[[input]]\nmapping = "{mapping}"\nport = {self.site_port}\n', [topic])

    def stored(self, topic, marker_topic):
        """The events so far. A last message shows that all earlier ones are stored."""
        self.marks += 1
        self.await_ready()
        self.publish(marker_topic.format(f'mark{self.marks}'), '{"n":1}', '-q', '1')
        events = self.await_events(topic, lambda found: any(f'mark{self.marks}' in key for key, _, _ in found), 'all is stored')
        return [(key, value) for key, value, _ in events if 'mark' not in key]

    def messages_read(self):
        return sum(value for name, value in metrics(self.admin).items() if 'input_messages_total' in name)

    def test_only_a_state_that_has_changed_is_stored(self):
        def leak(name, wet, *flags):
            self.publish(f'zigbee2mqtt/{name}', json.dumps({'water_leak': wet}), *flags)

        def history():
            return [(key, value['water_leak']) for key, value in self.stored('zigbee', 'zigbee2mqtt/{}')]

        for name, wet in (('old', True), ('stale', True), ('returns', False)):
            leak(name, wet, '-r')
        self.subscribe('zigbee2mqtt-2', 'zigbee')
        leak('stale', False)
        for name, wet in (('returns', True), ('same', True), ('same', True), ('changes', False)):
            leak(name, wet, '-r')
        live = [
            ('old', True),
            ('stale', True),
            ('stale', False),
            ('returns', True),
            ('same', True),
            ('same', True),
            ('changes', False),
        ]
        self.assertEqual(history(), live)

        self.assertEqual(self.agent.stop(60), 0)
        for name, wet in (('returns', False), ('changes', True), ('new', True)):
            leak(name, wet, '-r')
        leak('queued', True, '-r', '-q', '1')
        self.agent.start()
        later = history()
        self.assertCountEqual(later[len(live) :], [('returns', False), ('changes', True), ('new', True), ('queued', True)])

        self.agent.kill()
        self.agent.start()
        self.assertEqual(history(), later)

    def test_a_message_that_fits_two_filters_is_stored_once(self):
        def ring_twice(number, *flags):
            for _ in range(2):
                self.publish('events/doors/front', json.dumps({'n': number}), *flags)

        def history():
            return [value['n'] for _, value in self.stored('doors', 'events/doors/{}')]

        ring_twice(1, '-r')
        filters = 'filters = ["events/doors/+", "events/+/front"]'
        self.start_site(f'[[input]]\nmapping = "json"\nport = {self.site_port}\n{filters}\n', ['doors'])
        ring_twice(1, '-r', '-q', '1')
        ring_twice(2)
        self.assertEqual(history(), [1, 1, 2, 2])

        self.assertEqual(self.agent.stop(60), 0)
        ring_twice(3, '-q', '1')
        ring_twice(4, '-r')  # Only the retained state outlasts the agent's absence.
        self.agent.start()
        self.await_ready()
        ring_twice(4, '-r')
        self.assertEqual(history(), [1, 1, 2, 2, 3, 3, 4, 4, 4])

    def test_a_mapping_that_takes_old_states_stores_each_once_whatever_its_filters(self):
        for number, door in enumerate(('front', 'back')):
            self.publish(f'events/doors/{door}', json.dumps({'n': number}), '-r', '-q', '1')
        write_text(self.folder / 'all.toml', 'mapping = 1\nname = "all"\nextends = "json"\nsnapshots = true\n')
        filters = 'filters = ["events/doors/+", "events/+/front"]'
        self.start_site(f'[[input]]\nmapping = "{self.folder}/all.toml"\nport = {self.site_port}\n{filters}\n', ['doors'])
        self.assertCountEqual(self.stored('doors', 'events/doors/{}'), [('front', {'n': 0}), ('back', {'n': 1})])

    def test_two_inputs_that_store_the_same_are_named_at_the_site_and_at_the_server(self):
        self.start_site(
            ''.join(f'[[input]]\nname = "{name}"\nmapping = "json"\nport = {self.site_port}\n' for name in 'ab'), ['doors']
        )
        checked = self.call('edgelog-agent', '--check-config', '--id', 'a1', '--config', self.folder / 'agent.toml')
        self.assertEqual(checked.returncode, 0)
        self.assertIn('a and b subscribe to the same topics', checked.stderr)
        self.await_note('a and b subscribe to the same topics')

    @pytest.mark.full
    def test_a_detector_beyond_the_limit_is_named_at_the_server(self):
        self.subscribe('esphome-2', 'esphome')
        hub = Client(self.site_port)
        self.addCleanup(hub.close)
        hub.ask(hub.hello('hub', ''))
        hub.complete(
            *(
                Message(f'homeassistant/binary_sensor/d{n}/config', json.dumps({'dev_cla': 'smoke', 'stat_t': f'd{n}'}))
                for n in range(5001)
            )
        )
        self.await_note('homeassistant reads more: homeassistant/binary_sensor/d5000/config')

    def test_a_stop_in_the_middle_of_a_backlog_doubles_nothing(self):
        self.subscribe('json', 'doors')
        numbers = list(range(60_000))
        device = Client(self.site_port)
        self.addCleanup(device.close)
        device.ask(device.hello('door', ''))
        self.assertEqual(self.agent.stop(60), 0)
        for number in numbers:
            device.ask(device.publish(Message('events/doors/front', json.dumps({'n': number}), 1)))
        for _ in range(3):
            self.agent.start()
            self.wait(lambda: self.messages_read() > 0, 'the agent reads the backlog')
            self.assertEqual(self.agent.stop(60), 0)
        self.agent.start()
        stored = [value['n'] for _, value in self.stored('doors', 'events/doors/{}')]
        self.assertEqual((len(stored), len(set(stored))), (len(numbers), len(numbers)))

    def test_a_detector_is_known_from_its_retained_discovery_also_after_a_restart(self):
        state = 'hall/binary_sensor/optical/state'
        self.publish('homeassistant/binary_sensor/hall/optical/config', json.dumps({'dev_cla': 'smoke', 'stat_t': state}), '-r')
        self.subscribe('esphome-2', 'esphome')
        self.publish(state, 'OFF', '-r', '-q', '1')
        self.stored('esphome', '{}/light/a/state')
        self.agent.kill()
        self.publish(state, 'ON', '-r', '-q', '1')  # It waits in the session, and so comes before the discovery message.
        self.agent.start()
        self.assertEqual(
            [value for _, value in self.stored('esphome', '{}/light/a/state')],
            [{'state': 'OFF', 'smoke': False}, {'state': 'ON', 'smoke': True}],
        )
