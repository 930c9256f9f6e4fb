"""The mapping zigbee2mqtt-2 against every model that Zigbee2MQTT defines in zigbee-herdsman-converters.

The messages go through `edgelog-agent try`. An alarm is counted as the watcher raises it: whenever a field of a key
becomes true."""
import json
import re
import subprocess
from collections import Counter, defaultdict
from pathlib import Path

import pytest

from tests.compat import kafka, packages
from tests.support import harness

pytestmark = [pytest.mark.full, pytest.mark.needs('zigbee_converters')]

SETTABLE = 2  # a bit of `access`
KINDS = {'smoke': 'smoke', 'gas': 'gas', 'carbon_monoxide': 'carbon_monoxide|^co_', 'water_leak': 'leak|^water_sensor$'}
NO_DETECTION = 'silenced|leakage_breaker'  # the second is about an electric current
ON, OFF = ('alarm', 'water_leakage_yes', 'water_leakage'), ('normal', 'none', 'water_leakage_no', 'normal_state')
DETECTOR = r'(?i)(smoke|gas|monoxide|leak(age)?|flood)(/lack)? (alarm|sensor|detector)'
# They call their state `alarm` or `alarm_1`, as door sensors do. docs/mappings.md says how to set them up.
UNNAMED = {'ZB-WS01', 'MIR-SM100-E', 'FFZB1-SM-ECO'}


def properties(exposes):
    for one in exposes:
        if one.get('property'):
            yield one
        else:
            yield from properties(one.get('features', []))


def values_of(exposed):
    if exposed['type'] == 'binary':
        return [exposed['value_on'], exposed['value_off']]
    return exposed.get('values') or {'numeric': [0, 1, 50], 'text': ['on']}.get(exposed['type'], [])


def detection(model, exposed):
    """The kind of alarm that this property declares, with its values for on and off; or None."""
    name, values = exposed['property'], values_of(exposed)
    if exposed['access'] & SETTABLE or exposed['type'] not in ('binary', 'enum') or re.search(NO_DETECTION, name):
        return None
    named = model['description'] if name == 'alarm_status' else 'leak' if 'water_leakage' in values else name
    kind = next((kind for kind, pattern in KINDS.items() if re.search(pattern, named)), None)
    if exposed['type'] == 'enum':
        values = [next((one for one in values if one in words), None) for words in (ON, OFF)]
    return (kind, *values) if kind and None not in values else None


class Models(harness.TestCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        try:
            folder = packages.zigbee_converters()
        except kafka.Unavailable as why:
            harness.skip(f'no zigbee-herdsman-converters: {why}')
        listed = subprocess.run(['node', Path(__file__).with_name('zigbee_models.js'), folder], stdout=subprocess.PIPE,
                                check=True, timeout=600)
        cls.models = json.loads(listed.stdout)
        for model in cls.models:
            model['exposes'] = [(one, detection(model, one)) for one in properties(model['exposes'])]

    def alarms(self, messages):
        """Takes lists of payloads by a name. Returns for each name how often each kind of alarm was raised."""
        names = list(messages)
        lines = ''.join(f'zigbee2mqtt/{number} {json.dumps(payload)}\n'
                        for number, name in enumerate(names) for payload in messages[name])
        done = subprocess.run([self.bin / 'edgelog-agent', 'try', '--mapping', 'zigbee2mqtt-2'], input=lines, text=True,
                              stdout=subprocess.PIPE, timeout=1800)
        self.assertEqual(done.returncode, 0, [line for line in done.stdout.splitlines() if '"refused"' in line][:3])
        raised, is_on = defaultdict(Counter), {}
        for event in map(json.loads, done.stdout.splitlines()):
            for kind in set(KINDS) & set(event.get('value', ())):
                state, source = event['value'][kind], (event['key'].removesuffix('/action'), kind)
                if state is True and not is_on.get(source):
                    raised[names[int(event['topic'].split('/')[1])]][kind] += 1
                is_on[source] = state
        return raised

    @staticmethod
    def others(model, choice=0):
        """A value for each property that is no detector."""
        return {one['property']: values[min(choice, len(values) - 1)]
                for one, detects in model['exposes'] if not detects and (values := values_of(one))}

    def test_each_detector_raises_an_alarm_each_time(self):
        messages, expected = {}, {}
        for model in self.models:
            for exposed, (kind, on, off) in (pair for pair in model['exposes'] if pair[1]):
                name = (model['model'], exposed['property'])
                messages[name] = [self.others(model) | {exposed['property']: value} for value in (on, off, on)]
                expected[name] = {kind: 2}
        print(f'{len(expected)} detectors of {len({model for model, _ in expected})} among {len(self.models)} models')
        self.assertGreater(len(expected), 200)
        raised = self.alarms(messages)
        self.assertEqual({name: raised[name] for name in expected if raised[name] != expected[name]}, {})

    def test_the_all_clear_of_one_channel_ends_no_alarm_of_another(self):
        messages = {}
        for model in self.models:
            channels = [(one['property'], *detects[1:]) for one, detects in model['exposes']
                        if detects and re.search(r'_\d+$', one['property'])]
            for name, on, _ in channels:
                all_clear = {other: off for other, _, off in channels if other != name}
                messages[model['model'], name] = [{name: on}, all_clear, all_clear | {name: on}]
        self.assertGreater(len(messages), 30)
        raised = self.alarms(messages)
        self.assertEqual([name for name in messages if raised[name].total() != 1], [])

    def test_no_other_model_no_self_test_and_no_setting_raises_one(self):
        messages = defaultdict(list)
        for model in self.models:
            plain = [values_of(one) for one, detects in model['exposes'] if not detects]
            # The first three values of everything, and all values of a detector's own settings.
            is_detector = any(detects for _, detects in model['exposes'])
            choices = range(max(map(len, plain), default=0))
            messages[model['model']] += [self.others(model, choice) for choice in (choices if is_detector else choices[:3])]
            messages[model['model']] += [{one['property']: value} for one, detects in model['exposes'] if detects
                                         for value in set(values_of(one)) & {'detecting', 'unknown', 'water_shortage'}]
        self.assertEqual(dict(self.alarms(messages)), {})

    def test_every_model_that_is_called_a_detector_declares_one(self):
        self.assertEqual({model['model'] for model in self.models if re.search(DETECTOR, model['description'])
                          and not any(detects for _, detects in model['exposes'])}, UNNAMED)
