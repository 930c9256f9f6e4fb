"""The shipped mappings raise a detector's alarm under every form of topic that its maker allows, and store no
placeholder as a reading; through `edgelog-agent try`."""

import json
import re

from procs import write_text

from tests.agent.event_model_test import examples
from tests.support import harness

ALARMS = 'smoke', 'gas', 'carbon_monoxide', 'heat_alarm', 'water_leak', 'tamper', 'duress'
UNSUBSCRIBED = 'subscribes only to'


def notification(component):
    return json.dumps({'method': 'NotifyStatus', 'params': {component: {'id': 0, 'alarm': True}}})


# The topic after the prefix, the payload, and the key after the device.
SHELLY_2 = (
    ('events/rpc', notification('smoke:0'), 'smoke:0/smoke'),
    ('events/rpc', notification('flood:0'), 'flood:0/water_leak'),
    ('status/smoke:0', '{"id":0,"alarm":true,"mute":false}', 'smoke:0/smoke'),
    ('status/flood:0', '{"id":0,"alarm":true}', 'flood:0/water_leak'),
)
SHELLY_1 = ('sensor/smoke', 'true', 'smoke'), ('sensor/flood', 'true', 'water_leak'), ('sensor/gas', 'heavy', 'gas')
NAMES = 'hall', 'floor1/kitchen', 'east/2/store', 'floor1/sensor', 'hall/light/1', 'kitchen/pass'


def alarm_keys(events):
    return [one['key'] for one in events if any(one.get('value', {}).get(alarm) is True for alarm in ALARMS)]


class Trying(harness.TestCase):
    def events(self, mapping, messages, base=''):
        lines = ''.join(f'{topic} {(one if isinstance(one, bytes) else one.encode()).hex()}\n' for topic, one in messages)
        done = self.call(
            'edgelog-agent', 'try', '--mapping', mapping, '--hex', *(['--base-topic', base] if base else []), stdin=lines
        )
        self.assertIn(done.returncode, (0, 1), done.stderr)
        self.told = done.stderr
        return [json.loads(line) for line in done.stdout.splitlines()]

    def filters(self, mapping, base=''):
        return set(self.events(mapping, [('x', '{}')], base)[0]['refused'].partition('reads ')[2].split(', '))

    def check_config(self, table):
        config = write_text(self.folder / 'agent.toml', f'[[input]]\n{table}\n')
        return self.call('edgelog-agent', '--check-config', '--config', config, '--id', 'a1', '--data', self.folder / 'a1')


class Detectors(Trying):
    def test_every_golden_alarm_is_raised_below_any_base_topic(self):
        usual = {}
        for one in examples():
            if alarm_keys({'key': key, 'value': value} for _, key, value in one.events) and one.topic != 'line':
                usual.setdefault(one.mapping, []).append((one.topic, one.payload))
        self.assertLessEqual({'zigbee2mqtt', 'shelly', 'tasmota', 'nuki', 'axis', 'wmbusmeters'}, set(usual))
        for mapping, messages in usual.items():
            expected = alarm_keys(self.events(mapping, messages))
            self.assertTrue(expected, mapping)
            is_replaced = len({one.partition('/')[0] for one in self.filters(mapping) - {'line'}}) == 1
            for base in 'home/east', '/home', '/home/east':
                moved = [(re.sub('^[^/]*', base, topic) if is_replaced else f'{base}/{topic}', one) for topic, one in messages]
                self.assertEqual(alarm_keys(self.events(mapping, moved, base)), expected, f'{mapping} below {base}')
                self.assertNotIn(UNSUBSCRIBED, self.told)

    def test_a_shelly_may_have_a_prefix_of_several_levels(self):
        for base in '', '/home':
            for front, samples in ('shellies/', SHELLY_1 + SHELLY_2), ('', SHELLY_2):
                messages = [(f'{base and base + "/"}{front}{name}/{end}', one) for name in NAMES for end, one, _ in samples]
                expected = [f'SITE/{name}/{key}' for name in NAMES for *_, key in samples]
                self.assertEqual(alarm_keys(self.events('shelly', messages, base)), expected)
                self.assertEqual(UNSUBSCRIBED in self.told, not front)
        self.assertEqual(alarm_keys(self.events('shelly', [('/hall/events/rpc', SHELLY_2[0][1])])), ['SITE//hall/smoke:0/smoke'])

    def test_all_of_a_shellys_topics_keep_their_meaning_under_such_a_prefix(self):
        messages = [(one.topic, one.payload) for one in examples() if one.mapping == 'shelly' and one.topic.count('/') > 1]
        usual = self.events('shelly', messages)
        moved = self.events('shelly', [(re.sub('^(shellies/)?', r'\1floor1/', topic, count=1), one) for topic, one in messages])
        self.assertGreater(len(usual), 30)
        self.assertEqual(
            [(one.get('key', '').replace('SITE/', 'SITE/floor1/'), one.get('value'), 'refused' in one) for one in usual],
            [(one.get('key', ''), one.get('value'), 'refused' in one) for one in moved],
        )

    def test_tasmota_follows_its_full_topic(self):
        payload = '{"ZbReceived":{"0x5ADF":{"Fire":1,"Endpoint":1}}}'
        for full in '%topic%/%prefix%/', 'home/%topic%/%prefix%/', '/home/%prefix%/%topic%/', '%prefix%/home/%topic%':
            for name in 'bridge', 'bridge/5ADF', 'hall/bridge/5ADF':
                front = full.rstrip('/').replace('%topic%', name)
                messages = (
                    (front.replace('%prefix%', 'tele') + '/SENSOR', payload),
                    (front.replace('%prefix%', 'cmnd') + '/X', '1'),
                )
                events = self.events('tasmota', messages, full)
                self.assertEqual(alarm_keys(events), [f'SITE/{name}/0x5ADF/1/smoke'], full)
                self.assertIn('ignored', events[-1])
                self.assertNotIn(UNSUBSCRIBED, self.told)
        self.assertNotIn('#', ''.join(self.filters('tasmota', '%topic%/%prefix%/')))
        for mapping, full in ('shelly', '%topic%/%prefix%'), ('tasmota', '%topic%/x'), ('tasmota', '%id%/%topic%/%prefix%'):
            self.assertIn('FullTopic', self.check_config(f'mapping = "{mapping}"\nbase_topic = "{full}"').stderr)

    def test_home_assistant_may_publish_below_a_slash(self):
        messages = [(f'/ha/binary_sensor/hall/{name}', one) for name, one in (('state', 'on'), ('device_class', '"smoke"'))]
        self.assertEqual(alarm_keys(self.events('homeassistant', messages, '/ha')), ['SITE/binary_sensor.hall'])


class Subscriptions(Trying):
    def own(self, text):
        return write_text(self.folder / 'own.toml', f'mapping = 1\nname = "own"\n{text}\n[[topic.event]]\nstream = "own"\n')

    def test_the_default_ones_stay_and_a_shellys_may_be_widened(self):
        self.assertEqual(self.filters('shelly'), {'+/online', '+/events/rpc', 'shellies/+/#'})
        self.assertEqual(self.filters('tasmota'), {'tele/#', 'stat/#'})
        self.assertEqual(self.check_config('mapping = "shelly"\nfilters = ["+/+/events/rpc", "+/status/+"]').returncode, 0)

    def test_a_file_still_extends_shellys_patterns_by_their_text(self):
        for pattern, topic, key in (
            ('shellies/{device}/status/{component}', 'shellies/hall/status/smoke:0', 'SITE/hall'),
            ('shellies/{device}/events/rpc', 'shellies/floor1/kitchen/events/rpc', 'SITE/floor1/kitchen'),
            ('shellies/{device}/{room}/events/rpc', 'shellies/floor1/kitchen/events/rpc', 'SITE/floor1'),
        ):
            (event,) = self.events(self.own(f'extends = "shelly"\n[[topic]]\npattern = "{pattern}"'), [(topic, '{"a":1}')])
            self.assertEqual((event['stream'], event['key']), ('own', key))

    def test_a_pattern_may_have_empty_levels(self):
        for topic in '/rfid/send', 'rfid//send', 'rfid/send/':
            own = self.own(f'[[topic]]\npattern = "{topic}"\ndevice = "door"')
            events = self.events(own, [(topic, '{"a":1}'), ('rfid/send', '{"a":1}')])
            self.assertEqual([one.get('key') for one in events], ['SITE/door', None])
            self.assertEqual(self.filters(own), {topic})
            self.assertEqual(self.check_config(f'mapping = "{own}"\nfilters = ["rfid/send"]').returncode, 2)

    def test_no_http_input_waits_for_a_topic_that_no_path_gives(self):
        own = self.own('[[topic]]\npattern = "/doors/{device}"')
        self.assertIn('without a slash', self.check_config(f'kind = "http"\nlisten = "127.0.0.1:0"\nmapping = "{own}"').stderr)


def streamed(name, state='10.2', **attributes):
    attributes = {'state_class': 'total', 'unit_of_measurement': 'kWh', 'device_class': 'energy', **attributes}
    front = f'homeassistant/sensor/{name}'
    return [(f'{front}/state', state), *((f'{front}/{key}', json.dumps(value)) for key, value in attributes.items())]


class Readings(Trying):
    def values(self, mapping, messages):
        return {one['key'].removeprefix('SITE/'): one['value'] for one in self.events(mapping, messages) if 'key' in one}

    def test_a_placeholder_is_no_reading(self):
        for mapping, topic, payload in (
            ('shelly', 'shellies/trv/info', {'thermostats': [{'pos': -1, 'tmp': {'value': 20, 'units': 'C'}}]}),
            ('shelly', 'gw/events/rpc', {'params': {'blutrv:200': {'pos': -1, 'current_C': 20}}}),
            ('zigbee2mqtt', 'zigbee2mqtt/trv', {'temperature': 20, 'pi_heating_demand': 255, 'battery': 127.5}),
            ('zigbee2mqtt', 'zigbee2mqtt/trv', {'local_temperature': -327.68, 'occupied_heating_setpoint': 20}),
            ('tasmota', 'tele/zb/SENSOR', {'ZbReceived': {'a': {'Temperature': 20, 'BatteryPercentage': 128, 'Endpoint': 1}}}),
        ):
            events = self.values(mapping, [(topic, json.dumps(payload))]).values()
            self.assertEqual([one for event in events for one in event.values() if isinstance(one, int | float)], [20], payload)

    def test_an_amount_for_each_period_is_no_counter_and_older_inputs_stay(self):
        reset = '2025-01-02T00:00:00+00:00'
        announced = {
            'stat_t': 'm',
            'dev_cla': 'energy',
            'stat_cla': 'total',
            'unit_of_meas': 'kWh',
            'lrst_val_tpl': '{{ value }}',
        }
        messages = [
            *streamed('yesterday', last_reset=reset),
            *streamed('monthly', last_reset=reset, state_class='total_increasing'),
            *streamed('export'),
            *streamed('cell', '255', device_class='battery', unit_of_measurement='%'),
            ('homeassistant/sensor/day/config', json.dumps(announced)),
            ('m', '10.2'),
        ]
        counter, amount = {'energy_wh': 10200}, {'state': '10.2', 'value': 10.2, 'unit': 'kWh'}
        names = 'sensor.yesterday', 'sensor.day', 'sensor.monthly', 'sensor.export'
        own = write_text(
            self.folder / 'own.toml',
            'mapping = 1\nname = "own"\nextends = "homeassistant"\n[entities]\n'
            'returned = ["*.export"]\ncounters = ["sensor.day"]\n',
        )
        for mapping, expected, told in (
            ('homeassistant', [amount, amount, counter, counter], '`counters`: sensor.day, sensor.yesterday'),
            (own, [amount, counter, counter, {'energy_returned_wh': 10200}], '`counters`: sensor.yesterday'),
        ):
            values = self.values(mapping, messages)
            self.assertEqual([values[name] for name in names], expected)
            self.assertNotIn('battery_percent', values['sensor.cell'])
            self.assertIn(told, self.told)

    def test_a_thermostat_without_a_unit_is_named_until_the_mapping_gives_one(self):
        messages = ('homeassistant/climate/hall/config', '{"curr_temp_t":"t"}'), ('t', '68')
        self.assertNotIn('temperature_c', self.values('homeassistant', messages)['climate.hall/temperature'])
        self.assertIn('`temperature_unit`: climate.hall/temperature', self.told)
        own = write_text(
            self.folder / 'own.toml',
            'mapping = 1\nname = "own"\nextends = "homeassistant"\n[entities]\ntemperature_unit = "F"\n',
        )
        self.assertEqual(self.values(own, messages), {'climate.hall/temperature': {'temperature_c': 20}})
        self.assertNotIn('temperature_unit', self.told)

    def test_a_sparkplug_node_is_named_until_its_birth_gives_the_names(self):
        data = 'spBv1.0/plant/NDATA/line', bytes.fromhex('1204 1001 5007 1801')  # alias 1 is 7; seq 1
        birth = 'spBv1.0/plant/NBIRTH/line', bytes.fromhex('1209 0a0174 1001 2003 5007 1800')  # alias 1 is the Int32 `t`
        self.assertIn('plant/line/alias/1', self.values('sparkplug', [data]))
        self.assertRegex(self.told, 'metrics are unknown.*Rebirth`: plant/line\n')
        self.assertIn('plant/line/metric/t', self.values('sparkplug', [data, birth, data]))
        self.assertNotIn('unknown', self.told)


def protobuf(number, *parts):
    value = b''.join(part.encode() if isinstance(part, str) else part for part in parts)
    assert len(value) < 128
    return bytes([number << 3 | 2] if number < 16 else [number << 3 | 2, 1]) + bytes([len(value)]) + value


def text_metric(name, value):
    return protobuf(2, protobuf(1, name), b'\x20\x0c', protobuf(15, value))


class Secrets(Trying):
    def own(self, text):
        return write_text(self.folder / 'own.toml', f'mapping = 1\nname = "own"\n{text}')

    def test_sparkplug_leaves_out_secret_metrics_by_name_and_by_alias(self):
        lock = protobuf(2, protobuf(1, 'lock'), protobuf(18, text_metric('state', 'shut'), text_metric('PinCode', '774411')))
        users = protobuf(17, protobuf(2, 'password'), b'\x18\x0c', protobuf(4, protobuf(1, protobuf(6, '774411'))))
        birth = (
            protobuf(2, protobuf(1, 'Config/WiFi Password'), b'\x10\x01\x20\x0c', protobuf(15, '774411'))
            + text_metric('Password safe/door', 'open')
            + lock
            + protobuf(2, protobuf(1, 'users'), users)
            + text_metric('Keypad/user_code', '774411')
        )
        messages = ('spBv1.0/g/NBIRTH/n', birth), ('spBv1.0/g/NDATA/n', protobuf(2, b'\x10\x01', protobuf(15, '774411')))
        events = self.events('sparkplug', messages)
        self.assertEqual(
            [one['key'].removeprefix('SITE/g/n') for one in events],
            ['', '/metric/Password safe/door', '/metric/lock', '/metric/users', ''],
        )
        self.assertIn('shut', str(events))
        self.assertNotIn('774411', str(events))

        asks = self.own(
            'extends = "sparkplug"\nsecrets = ["lock"]\n[[topic]]\npattern = "spBv1.0/{group}/{type}/{node}"\n'
            '[[topic.event]]\nwhen = { name = ["Keypad/user_code"] }\nstream = "s"\nvalue.code = { field = "value" }\n'
        )
        events = self.events(asks, messages)
        self.assertEqual([one['value'] for one in events if '774411' in str(one)], [{'code': '774411'}])
        self.assertNotIn('shut', str(events))

    def test_pin_and_token_go_only_as_whole_names_and_the_site_says_what_went(self):
        harmless = {'DoorToken': 'd1', 'code': 4711, 'key': 'K4711', 'spin': 1200, 'gpio': {'pin': 'GPIO17'}}
        secrets = dict.fromkeys(('PIN', 'token', 'Door Code', 'access_code', 'private_key', 'psk', 'pswd'), 7744)
        for sent, said in (harmless, []), (harmless | secrets, ['Door Code, PIN, access_code, private_key, psk, pswd, token']):
            [event] = self.events('json', [('events/doors/a', json.dumps(sent))])
            self.assertEqual(event['value'], harmless)
            self.assertEqual(re.findall('left out as secrets: (.*);', self.told), said)

    def test_a_rule_gets_a_pin_that_it_stores_but_only_a_gpios_if_it_merely_selects(self):
        rule = '[[topic]]\npattern = "d/{device}"\n[[topic.event]]\nstream = "doors"\n'
        messages = [('d/a', json.dumps({'pin': pin, 'on': True})) for pin in (4, '7744')]
        selected = self.events(self.own(rule + 'has = ["pin"]\n'), messages)
        self.assertEqual([one['value'] for one in selected], [{'pin': 4, 'on': True}, {'on': True}])
        stored = self.events(self.own(rule + 'value.code = { field = "pin" }\n'), messages)
        self.assertEqual([one['value'] for one in stored], [{'code': 4}, {'code': '7744'}])

    def test_sparkplug_leaves_out_and_counts_texts_without_a_name(self):
        text, number = protobuf(2, b'\x10\x01', protobuf(15, '774411')), protobuf(2, b'\x10\x02\x50\x07')
        pins = text_metric('Keypad/PIN', '774411') + text_metric('Relay/pin', 'D4')
        events = self.events('sparkplug', [('spBv1.0/g/NDATA/n', text + number + text + pins)])
        self.assertEqual([one['key'].removeprefix('SITE/g/n') for one in events], ['', '/alias/2', '/metric/Relay/pin'])
        self.assertNotIn('774411', str(events))
        self.assertIn('they may be passwords: 2\n', self.told)
        self.assertIn('left out as secrets: PIN;', self.told)

    def test_an_extension_gets_the_secret_that_it_names_and_no_other(self):
        line = '[values.device]\ncode = { field = "action_code", kind = "string" }\n'
        sent = '{"action":"disarm","action_code":"1234","last_action_code":"774411","pin_code":"774411"}'
        messages = ('zigbee2mqtt/keypad', sent), ('zigbee2mqtt/keypad/last_action_code', '774411')
        events = self.events(self.own('extends = "zigbee2mqtt"\n' + line), messages)
        self.assertEqual([one['value']['code'] for one in events if 'code' in one.get('value', {})], ['1234'])
        self.assertNotIn('774411', str(events))
        self.assertNotIn('1234', str(self.events(self.own('extends = "zigbee2mqtt"\nhide_secrets = true\n' + line), messages)))
