"""Announcements in the forms that users of ESPHome and others have reported, through `edgelog-agent try`."""

import json
import subprocess

from tests.support import harness


class Announcements(harness.TestCase):
    def tried(self, *entities):
        """Each entity is its path, its announcement and one state."""
        lines = [f'homeassistant/{path}/config {json.dumps(settings)}\n' for path, settings, _ in entities]
        lines += [f'{settings["stat_t"]} {state}\n' for _, settings, state in entities]
        return subprocess.run(
            [self.bin / 'edgelog-agent', 'try', '--mapping', 'homeassistant'],
            input=''.join(lines),
            capture_output=True,
            text=True,
            check=True,
            timeout=60,
        ).stdout

    def test_nodes_of_esphome_with_one_unique_id_stay_apart_and_nan_is_no_reading(self):
        shown = self.tried(
            *(
                (
                    f'sensor/{node}/air',
                    {
                        'dev_cla': 'humidity',
                        'unit_of_meas': '%',
                        'uniq_id': 'ESPsensorair',
                        'stat_t': f'{node}/sensor/air/state',
                        'avty_t': f'{node}/status',
                        'name': 'Air',
                        'dev': {'ids': node, 'name': node},
                    },
                    state,
                )
                for node, state in (('attic', '41.5'), ('shed', '77'), ('roof', 'nan'))
            )
        )
        for event in ('attic/air.*"humidity_percent":41.5', 'shed/air.*"humidity_percent":77', 'roof/air.*"unknown"'):
            self.assertRegex(shown, event)

    def test_numbers_as_text_and_payloads_in_other_spellings_are_read(self):
        shown = self.tried(
            (
                'sensor/tilt',
                {'dev_cla': 'temperature', 'unit_of_meas': '°F', 'stat_t': 'tilt', 'val_tpl': '{{value_json.Temp}}'},
                '{"Temp":"68.0"}',
            ),
            (
                'binary_sensor/window',
                {'dev_cla': 'window', 'stat_t': 'window', 'val_tpl': '{{ value_json.contact }}', 'pl_on': False, 'pl_off': True},
                '{"contact":false}',
            ),
            ('binary_sensor/pump', {'stat_t': 'ebusd/pump', 'val_tpl': '{{value_json["0"].value}}'}, '{"0":{"value":"on"}}'),
        )
        for event in ('tilt.*"temperature_c":20', 'window.*"open":true', 'pump.*"state":"on"'):
            self.assertRegex(shown, event)

    def test_a_value_outside_a_table_takes_its_default(self):
        template = '{{ {2: "ON"}[value_json.v] | default("OFF") }}'
        shown = self.tried(
            *(
                (f'binary_sensor/{room}', {'dev_cla': 'smoke', 'stat_t': room, 'val_tpl': template}, state)
                for room, state in (('attic', '{"v":2}'), ('shed', '{"v":0}'), ('roof', '{"battery":9}'))
            )
        )
        self.assertRegex(shown, 'attic.*"smoke":true')
        self.assertRegex(shown, 'shed.*"smoke":false')
        self.assertNotRegex(shown, 'roof.*"smoke":')

    def test_the_own_words_of_covers_and_locks_are_read(self):
        shown = self.tried(
            ('cover/barrier', {'dev_cla': 'garage', 'stat_t': 'barrier', 'stat_open': 255, 'stat_clsd': 0}, '0'),
            (
                'cover/inverted',
                {'dev_cla': 'gate', 'stat_t': 'inverted', 'state_open': 'closed', 'state_closed': 'open'},
                'closed',
            ),
            ('lock/front', {'stat_t': 'front', 'state_locked': 'LOCK', 'state_unlocked': 'UNLOCK'}, 'UNLOCK'),
        )
        for event in ('barrier.*"open":false', 'inverted.*"open":true', 'front.*"state":"unlocked"'):
            self.assertRegex(shown, event)

    def test_a_secret_is_known_however_its_words_are_joined(self):
        names = ('doorCode', 'wifiPassword', 'pin2', 'passphrase', 'apikey', 'gpsLat', 'errorCode')
        shown = self.tried(
            *(
                (
                    f'sensor/n{number}',
                    {'stat_t': f'n{number}', 'val_tpl': f'{{{{ value_json.{name} }}}}'},
                    json.dumps({name: f'told-{name}'}),
                )
                for number, name in enumerate(names)
            )
        )
        self.assertEqual([name for name in names if f'told-{name}' in shown], ['errorCode'])
