"""Every model that Zigbee2MQTT defines in zigbee-herdsman-converters, from a site's Mosquitto through the agent and
`edgelog watch` to a webhook."""

import contextlib
import itertools
import json
import re
import subprocess
from collections import Counter, defaultdict
from pathlib import Path

import pytest

from tests.agent.mqtt_wire import CONNACK, Client, Message
from tests.compat import kafka, packages
from tests.support import harness
from tests.support.alerting import Webhook, start_watch
from tests.support.installation import Installation, free_base_port

pytestmark = [pytest.mark.full, pytest.mark.needs('zigbee_converters')]

SETTABLE = 2  # a bit of `access`
KINDS = {'Smoke': 'smoke', 'Gas': 'gas', 'Carbon monoxide': 'carbon.monoxide|^co_', 'Water leak': 'leak|flood|^water_sensor$'}
NO_DETECTION = 'silenced|leakage_breaker'  # the second is about an electric current
ON, OFF = ('alarm', 'water_leakage_yes', 'water_leakage'), ('normal', 'none', 'water_leakage_no', 'normal_state')
DETECTOR = r'(?i)(smoke|gas|monoxide|leak(age)?|flood)(/lack)? (alarm|sensor|detector)'
# What a detector says while it tests itself, and otherwise.
TESTS = {'test': (True, False), 'self_test': (True, False), 'test_mode': ('ON', 'OFF')}
UNNAMED = r'alarm(_\d|_status)?'
# For each topic of the mapping, a message that goes only there.
TOPICS = {
    'zigbee': {},
    'doors': {'contact': True},
    'locks': {'lock_state': 'locked'},
    'motion': {'occupancy': False},
    'climate': {'temperature': 20},
    'energy': {'power': 0},
}


def properties(exposes):
    for one in exposes:
        if not one.get('property'):
            yield from properties(one.get('features', []))
        elif not one['property'].startswith('tamper'):
            yield one


def values_of(exposed):
    if exposed['type'] == 'binary':
        return [exposed['value_on'], exposed['value_off']]
    return exposed.get('values') or {'numeric': [0, 1, 50], 'text': ['on']}.get(exposed['type'], [])


def detection(exposed, named):
    """The kind of alarm that this property declares, with its values for on and off; or None."""
    values = values_of(exposed)
    if exposed['access'] & SETTABLE or exposed['type'] not in ('binary', 'enum') or re.search(NO_DETECTION, named):
        return None
    named = 'leak' if 'water_leakage' in values else named.lower()
    kind = next((kind for kind, pattern in KINDS.items() if re.search(pattern, named)), None)
    if exposed['type'] == 'enum':
        values = [next((one for one in values if one in words), None) for words in (ON, OFF)]
    return (kind, *values) if kind and None not in values else None


class Model:
    """If no property names a kind, the model's description says what its `alarm` is."""

    def __init__(self, definition):
        self.name, self.description = definition['model'], definition['description']
        exposed = {one['property']: one for one in properties(definition['exposes'])}
        self.values = {name: values_of(one) for name, one in exposed.items()}
        self.detectors = {name: found for name, one in exposed.items() if (found := detection(one, name))} or {
            name: found
            for name, one in exposed.items()
            if re.fullmatch(UNNAMED, name) and (found := detection(one, self.description))
        }

    def others(self, choice=0):
        """A value for each property that is no detector."""
        return {
            name: values[min(choice, len(values) - 1)]
            for name, values in self.values.items()
            if values and name not in self.detectors
        }

    def testing(self, on):
        """Its fields that tell of a self-test."""
        words = {name: ('checking', 'success') for name in self.values if name.startswith('self_test')}
        return {
            name: pair[0 if on else 1]
            for name, pair in [*words.items(), *TESTS.items()]
            if pair[0] in map(lower_word, self.values.get(name, []))
        }


def lower_word(value):
    return 'checking' if value == 'Checking' else value


def is_mark(row):
    return row['key'].startswith('ams/mark-')


def name_of(devices, row):
    """The key of the seventh device begins with ams/d6."""
    return devices[int(row['key'].split('/')[1][1:])][0]


class Models(harness.TestCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        try:
            folder = packages.zigbee_converters()
        except kafka.Unavailable as why:
            harness.skip(f'no zigbee-herdsman-converters: {why}')
        listed = subprocess.run(
            ['node', Path(__file__).with_name('zigbee_models.js'), folder], stdout=subprocess.PIPE, check=True, timeout=600
        )
        cls.models = [Model(definition) for definition in json.loads(listed.stdout)]

    def start_building(self):
        self.world = self.enterContext(Installation(self.bin, base=free_base_port()))
        self.world.add_gateways(['a1'], [f'{topic}:1' for topic in TOPICS]).start()
        site = self.world.start_site(0, 'a1', 'zigbee2mqtt-2', 'ams', subscribe=True, link=False)
        self.hook = self.enterContext(Webhook())
        table = self.hook.notify_table() + 'level = "alarm"\n'
        self.addCleanup(start_watch(self.bin, self.world.folder, self.world.brokers, table).stop)
        self.bridge = self.enterContext(contextlib.closing(Client(site.mqtt_port)))
        self.assertEqual(self.bridge.ask(self.bridge.hello('zigbee2mqtt', 'bridge')), (CONNACK, b'\0\0'))
        self.marks = itertools.count()

    def notified(self):
        """The alarms that the webhook has heard of, by their ids."""
        return {row['id']: row for post in list(self.hook.posts) for row in post['opened'] + post['resolved']}

    def publish(self, messages):
        """Returns once the watcher has read each topic, and sent its dangers, which other alarms can overtake."""
        self.publish_until_marks(messages, [payload | {'tamper': True} for payload in TOPICS.values()])
        self.publish_until_marks([], [{'smoke': True}])

    def dangers(self):
        return [row for row in self.notified().values() if row['subject'] in KINDS and not is_mark(row)]

    def publish_until_marks(self, messages, payloads):
        marks = {f'mark-{next(self.marks)}': payload for payload in payloads}
        packets = [Message(f'zigbee2mqtt/{name}', json.dumps(payload), 1) for name, payload in [*messages, *marks.items()]]
        for start in range(0, len(packets), 200):
            self.bridge.complete(*packets[start : start + 200])
        harness.until(
            lambda: {f'ams/{name}' for name in marks} <= {row['key'] for row in self.notified().values()},
            'the watcher has read all',
            900,
        )

    def alarms(self, devices):
        """Takes a name, a model and its rounds of payloads for each device. Each round is told before the next is sent.
        Returns by name how often each of the four kinds was raised."""
        self.start_building()
        self.publish(
            [
                (
                    'bridge/devices',
                    [
                        {'friendly_name': f'd{number}', 'definition': {'model': model.name}}
                        for number, (_, model, _) in enumerate(devices)
                    ],
                )
            ]
        )
        for step in range(len(devices[0][2])):
            self.publish([(f'd{number}', payload) for number, (*_, rounds) in enumerate(devices) for payload in rounds[step]])
        raised = defaultdict(Counter)
        for row in self.dangers():
            raised[name_of(devices, row)][row['subject']] += row['count']
        return raised

    def test_each_detector_raises_an_alarm_each_time_and_no_warning(self):
        devices, expected = [], {}
        for model in self.models:
            for name, (kind, on, off) in model.detectors.items():
                rest = model.others() | model.testing(False)
                devices.append(((model.name, name), model, [[rest | {name: value}] for value in (on, off, on)]))
                expected[model.name, name] = {kind: 2}
        print(f'{len(expected)} detectors of {len({model for model, _ in expected})} among {len(self.models)} models')
        self.assertGreater(len(expected), 200)
        raised = self.alarms(devices)
        self.assertEqual({name: raised[name] for name in expected if raised[name] != expected[name]}, {})
        self.assertEqual(len(self.dangers()), 2 * len(devices))

        def listed():
            rows = [
                one
                for row in self.world.rows('device', 'list', '--show', 'detectors')
                for one in row['detectors']
                if not is_mark(one)
            ]
            return sum(one['kind'] in KINDS and one['state'] == 'on' for one in rows) == len(devices) and rows

        self.assertEqual(
            [
                (name_of(devices, one), one['field'])
                for one in harness.until(listed, 'all detectors are listed', 300)
                if one['state'] == 'unusable'
            ],
            [],
        )

    def test_the_all_clear_of_one_channel_ends_no_alarm_of_another(self):
        devices = []
        for model in self.models:
            channels = {name: found for name, found in model.detectors.items() if re.search(r'_\d+$', name)}
            for name, (_, on, _) in channels.items():
                all_clear = {other: off for other, (*_, off) in channels.items() if other != name}
                devices.append(((model.name, name), model, [[{name: on}], [all_clear], [all_clear | {name: on}]]))
        self.assertGreater(len(devices), 30)
        raised = self.alarms(devices)
        self.assertEqual([name for name, *_ in devices if raised[name].total() != 1], [])

    def test_no_other_model_no_self_test_and_no_setting_raises_one(self):
        devices = []
        for model in self.models:
            # The first three values of everything, and all values of a detector's own settings.
            choices = range(max(map(len, model.values.values()), default=0))
            payloads = [model.others(choice) for choice in (choices if model.detectors else choices[:3])]
            payloads += [
                {name: value}
                for name in model.detectors
                for value in set(model.values[name]) & {'detecting', 'unknown', 'water_shortage'}
            ]
            devices.append((model.name, model, [payloads]))
        self.assertEqual(dict(self.alarms(devices)), {})

    def test_no_detector_that_goes_off_during_its_self_test_raises_one(self):
        devices = [
            ((model.name, name), model, [[model.testing(True) | {name: on}, model.testing(False) | {name: off}]])
            for model in self.models
            if model.testing(True)
            for name, (_, on, off) in model.detectors.items()
        ]
        print(f'{len(devices)} detectors tell of their self-test')
        self.assertGreater(len(devices), 20)
        self.assertEqual(dict(self.alarms(devices)), {})

    def test_every_model_that_is_called_a_detector_declares_one(self):
        self.assertEqual(
            [model.name for model in self.models if re.search(DETECTOR, model.description) and not model.detectors], []
        )
