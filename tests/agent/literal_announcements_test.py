"""The mapping homeassistant takes an announcement at its word; through `edgelog-agent try`."""

import json
import re

from procs import write_text

from tests.support import harness


def entity(path, state, topic=None, **settings):
    settings = {'stat_t': path, **settings}
    return f'homeassistant/{path}/config {json.dumps(settings)}\n{topic or settings["stat_t"]} {state}\n'


def smoke(path, **device):
    return entity(f'binary_sensor/{path}', 'ON', dev_cla='smoke', dev=device)


FLAME = entity('binary_sensor/esp/flame', 'ON', dev_cla='heat', dev={'ids': 'b', 'name': 'Boiler'})
FORECAST = entity('sensor/forecast', '6', dev_cla='energy', unit_of_meas='kWh')
CELSIUS = {'dev_cla': 'temperature', 'unit_of_meas': '°C'}


class Announcements(harness.TestCase):
    def expect(self, lines, *patterns, mapping='homeassistant'):
        done = self.call('edgelog-agent', 'try', '--mapping', mapping, stdin=''.join(lines))
        for pattern in patterns:
            self.assertRegex(done.stdout + done.stderr, pattern)
        return done.stdout

    def test_identifiers_group_entities_under_the_name_of_their_device(self):
        self.expect(
            [
                smoke('home/a', ids=['1', '2'], name='Kitchen'),
                smoke('home/b', ids='2'),
                smoke('other/a', ids='1'),
                smoke('c', ids='1'),
                smoke('home/d', ids='3', name='Kitchen'),
                smoke('home/e', ids='4', name='A/C'),
                smoke('home/f', cns=[['mac', '01']], name='Hall'),
                smoke('home/g', cns=[['mac', '02']], name='Hall'),
            ],
            '/Kitchen/a',
            '/Kitchen/b',
            '/Kitchen/other.a',
            '/Kitchen/binary_sensor.c',
            r'/Kitchen-\w{4}/d',
            '/A-C/e',
            '/Hall/f',
            r'/Hall-\w{4}/g',
        )

    def test_no_detector_takes_the_key_of_another(self):
        self.expect(
            [
                smoke('one/a', ids='1', name='Hall'),
                smoke('two/a', ids='1', name='Lobby'),
                'binary_sensor/one/a OFF\n',
                smoke('three/a', ids='2', name='cellar'),
                smoke('cellar/a'),
            ],
            'one/a.*SITE/Lobby/a"',
            'SITE/Lobby/two.a"',
            'three/a.*SITE/cellar/a"',
            r'SITE/cellar-\w{4}/a"',
        )

    def test_an_entity_without_a_device_keeps_its_key_whatever_devices_come_and_go(self):
        alone, again = smoke('cellar/a'), 'binary_sensor/cellar/a OFF\n'
        namesake, renamed = (smoke('three/a', ids='2', name=name) for name in ('cellar', 'Hall'))
        for lines in ([alone, namesake, again], [alone, renamed, namesake, again], [namesake, alone, renamed, alone, again]):
            events = [json.loads(line) for line in self.expect(lines).splitlines()]
            own, others = (
                {one['key'] for one in events if one['topic'] == f'binary_sensor/{node}/a'} for node in ('cellar', 'three')
            )
            self.assertEqual((len(own), own & others), (1, set()))
        self.expect([alone, smoke('cellar/b', ids='2', name='cellar'), again], 'SITE/cellar/b"', 'SITE/cellar/a".*false')

    def test_a_named_heat_detector_outlasts_every_kind_of_rename(self):
        def heat(node, name, part='heat'):
            return entity(f'binary_sensor/{node}/{part}', 'ON', dev_cla='heat', dev={'ids': 'g', 'name': name})

        own = write_text(
            self.folder / 'own.toml',
            'mapping = 1\nname = "own"\nextends = "homeassistant"\n[entities]\ndetectors = ["Garage/heat"]\n',
        )
        for how, lines in {
            'twice': [heat('n', 'Garage'), heat('n', 'Barn'), heat('n', 'Shed')],
            'by another entity': [heat('n', 'Garage'), heat('n', 'Shed', 'flame'), 'binary_sensor/n/heat ON\n'],
            'Zigbee2MQTT': [heat('0x01', 'Garage'), heat('0x01', 'Shed')],
            'withdrawn first': [heat('n', 'Garage'), 'homeassistant/binary_sensor/n/heat/config (null)\n', heat('m', 'Shed')],
        }.items():
            with self.subTest(how):
                self.assertNotRegex(self.expect(lines, 'SITE/Shed/heat".*"heat_alarm":true', mapping=own), 'flame.*heat_alarm')

    def test_an_entity_that_no_payload_has_fitted_is_listed(self):
        lines = [
            entity('sensor/typo', '{"temp":1}', val_tpl='{{ value_json.t }}', **CELSIUS),
            entity('sensor/bare', '{"t":1}', **CELSIUS),
            entity('binary_sensor/words', 'true', dev_cla='smoke'),
            entity('sensor/rare', '{}', val_tpl='{{ value_json.t }}', **CELSIUS),
            'sensor/rare {"t":1}\nsensor/rare {}\n',
            entity('sensor/mended', '{"t":1}', val_tpl='{{ value_json.x }}'),
            entity('sensor/mended', '{"t":1}', val_tpl='{{ value_json.t }}'),
        ]
        done = self.call('edgelog-agent', 'try', '--mapping', 'homeassistant', stdin=''.join(lines))
        self.assertEqual(re.findall(r'not stored: (\S+)', done.stderr), ['binary_sensor/words', 'sensor/bare', 'sensor/typo'])

    def test_a_detector_that_is_named_by_its_ids_outlasts_a_rename(self):
        own = write_text(
            self.folder / 'own.toml',
            'mapping = 1\nname = "own"\nextends = "homeassistant"\n[entities]\ndetectors = ["esp/flame"]\n',
        )
        self.expect([FLAME, FLAME.replace('Boiler', 'Attic')], 'Attic/flame.*"heat_alarm":true', mapping=own)

    def test_a_removed_device_leaves_its_name_to_its_replacement(self):
        self.expect(
            [
                smoke('home/a', ids='1', name='Kitchen'),
                'homeassistant/binary_sensor/home/a/config {}\n',
                smoke('home/b', ids='2', name='Kitchen'),
            ],
            '/Kitchen/b',
        )

    def test_heat_and_rain_are_undecided_until_z_wave_or_the_installer_decides(self):
        lines = [
            FLAME,
            entity('binary_sensor/roof/regen', 'ON', dev_cla='moisture'),
            'homeassistant/binary_sensor/floor/state on\nhomeassistant/binary_sensor/floor/device_class "heat"\n',
        ]
        self.assertNotIn('alarms', self.expect(lines, 'undecided.*: Boiler/flame, roof/regen, binary_sensor.floor'))
        self.expect(
            entity('binary_sensor/n2/heat', '2', stat_t='zwave/n2/113/0/Heat_Alarm/Heat_sensor_status'), '"heat_alarm":true'
        )
        own = write_text(
            self.folder / 'own.toml',
            'mapping = 1\nname = "own"\nextends = "homeassistant"\n[entities]\n'
            'detectors = ["binary_sensor.floor"]\nnot_detectors = ["Boiler/*"]\n',
        )
        self.expect(lines, 'floor.*"heat_alarm":true', 'flame.*"state":"on"', 'undecided.*: roof/regen\n', mapping=own)

    def test_only_a_total_is_a_counter_and_kelvin_is_not_converted(self):
        self.expect(
            [
                FORECAST,
                entity('sensor/meter', '4', dev_cla='energy', unit_of_meas='kWh', stat_cla='total_increasing'),
                entity('sensor/spread', '5', dev_cla='temperature', unit_of_meas='K'),
            ],
            'forecast.*"value":6,"unit":"kWh"',
            'meter.*"energy_wh":4000',
            'spread.*"value":5,"unit":"K"',
        )

    def test_guards_wildcards_and_leading_zeros_are_read(self):
        guarded = "{{value_json.hc1['t'] if value_json.hc1 is defined and value_json.hc1['t'] is defined else -55}}"
        shown = self.expect(
            [
                entity('sensor/ems', '{"hc1":{"t":20.5}}', val_tpl=guarded, **CELSIUS),
                'sensor/ems {}\n',
                entity('sensor/ble', '+021.5', 'home/gw/BT/A4', stat_t='+/+/BT/A4', **CELSIUS),
                'a/set/BT/A4 -55\n',
                entity('sensor/water', '001234.567', dev_cla='water', unit_of_meas='m³', stat_cla='total'),
                entity('sensor/tariff', '0002'),
            ],
            'ems.*_c":20.5',
            'ble.*_c":21.5',
            '"volume_m3":1234.567',
            '"state":"0002"',
        )
        self.assertNotIn(':-55', shown)

    def test_what_is_not_read_is_listed_and_then_counted(self):
        self.expect(
            [entity(f'sensor/n{number:04}', '1', val_tpl='{{ now() }}') for number in range(1039)],
            'not stored: sensor/n0999',
            'not stored: 39 more entities',
        )

    def test_each_word_of_kamheat_for_a_leak_raises_one(self):
        words = [
            *(f'IN_{port}_LEAKAGE_IN_THE_SYSTEM' for port in ('A1', 'A2', 'B1', 'B2')),
            'LEAKAGE_COLD_WATER',
            *(f'V1_V2_{fault}_WATER_{way}' for fault in ('BURST', 'LEAKAGE') for way in ('LOSS', 'PENETRATION')),
        ]
        lines = [f'wmbusmeters {json.dumps({"media": "heat", "meter": "kamheat", "id": 1, "status": word})}\n' for word in words]
        self.assertEqual(self.expect(lines, mapping='wmbusmeters').count('"water_leak":true'), len(words))
