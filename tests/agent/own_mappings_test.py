"""Mappings that users write for their own devices, and what `edgelog-agent try` tells them."""

import json
import re
from datetime import datetime

from procs import write_text

from tests.support import harness

HEAD = 'mapping = 1\nname = "own"\n'


def rule(*values, topic='', event='others = "extra"'):
    lines = '\n'.join(values)
    return f'[[topic]]\npattern = "t/{{device}}"\n{topic}\n[[topic.event]]\nstream = "s"\n{event}\n[topic.event.value]\n{lines}\n'


def number(name, more=''):
    return f'{name} = {{ field = "v", kind = "number"{more and ", "}{more} }}'


def blocks(page):
    return re.findall(r'^```(\w+)\n(.*?)^```$', (harness.ROOT / 'docs' / page).read_text(), re.M | re.S)


class Trying(harness.TestCase):
    def run_try(self, mapping, lines, *flags):
        file = write_text(self.folder / 'own.toml', mapping if mapping.startswith('mapping') else HEAD + mapping)
        return self.call('edgelog-agent', 'try', '--mapping', file, *flags, stdin=''.join(f'{line}\n' for line in lines))

    def events(self, mapping, *payloads):
        done = self.run_try(mapping, [f't/a {json.dumps(one)}' for one in payloads])
        self.assertEqual(done.returncode, 0, done.stderr + done.stdout)
        self.told = done.stderr
        return [json.loads(line) for line in done.stdout.splitlines()]

    def converted(self, line, *values):
        return [one['value'].get(line.split()[0]) for one in self.events(rule(line), *({'v': value} for value in values))]

    def refusal(self, mapping):
        done = self.run_try(mapping, [])
        self.assertEqual(done.returncode, 2, mapping)
        return done.stderr


class Values(Trying):
    def test_a_number_is_scaled_without_noise_and_then_converted(self):
        for more, sent, stored in (
            ('factor = 0.1', (215, '215', -3, 0), [21.5, 21.5, -0.3, 0]),
            ('factor = 0.0625', ('417',), [26.0625]),
            ('factor = 0.1, offset = -273.15', (2947,), [21.55]),
            ('factor = 0.1, from = "°F"', (707,), [21.5]),
            ('factor = 0.1, from = "K"', (2947,), [21.55]),
            ('factor = 1e300', (1e300,), [None]),
        ):
            self.assertEqual(self.converted(number('temperature_c', more), *sent), stored, more)
        self.assertEqual(self.converted(number('energy_wh', 'factor = 0.1'), 12345678901234), [1234567890123.4])

    def test_a_measurement_may_be_written_as_people_write_it(self):
        sent = '+21.5', '021.5', ' 21,5 ', '21.5°C', '70.7 F', '-0,5'
        self.assertEqual(self.converted(number('temperature_c'), *sent), [21.5] * 5 + [-0.5])
        self.assertEqual(self.converted(number('temperature_c'), '1,234', '1.234,5', '21 %', '0x15', '', True), [None] * 6)
        self.assertEqual(self.converted(number('temperature_c', 'from = "F"'), '21 °C', '70.7 °F'), [None, 21.5])
        self.assertEqual(self.converted(number('value'), '0012'), [None])

    def test_a_placeholder_is_no_reading(self):
        line = number('temperature_c', 'factor = 0.1, no_reading = ["-32768", "--"], max = 100')
        self.assertEqual(self.converted(line, -32768, -32768.0, '-32768', '--', 1001, 1000), [None] * 5 + [100])
        self.assertEqual(self.events(rule(line), {'v': -32768})[0]['value'], {'extra': {'v': -32768}})
        self.assertNotIn('left out', self.told)
        apart = self.events(rule(line, event='others = "apart"'), {'v': -32768})
        self.assertEqual([one['value'] for one in apart], [{'temperature_c': None}])
        self.assertEqual(self.converted('card = { field = "v", kind = "string", no_reading = ["0"] }', 0, '00'), [None, '00'])

    def test_a_message_names_its_unit_in_any_spelling_but_not_of_another_quantity(self):
        units = '°F', 'degF', 'Fahrenheit', 'f', 'CELSIUS', '%', 'furlong'
        events = self.events(rule(number('temperature_c', 'from = "{payload.u}"')), *({'v': 50, 'u': unit} for unit in units))
        self.assertEqual([one['value'].get('temperature_c') for one in events], [10, 10, 10, 10, 50, None, None])
        self.assertIn('temperature_c is left out where v is 50: the unit "furlong" is not one of °C', self.told)
        self.assertIn('expected one of W, mW', self.refusal(rule(number('power_w', 'from = "mw"'))))

    def test_no_reading_is_converted_twice(self):
        for name, more, sent, stored in (
            ('energy_today_wh', 'factor = 1000', ('3.427', '3.427 kWh'), [3427, 3427]),
            ('energy_wh', 'factor = 40', ('2 kWh',), [80_000]),
            ('temperature_c', 'offset = -273.15', ('294.65 K',), [21.5]),
            ('temperature_c', 'factor = 0.1', ('707 F',), [21.5]),
            ('energy_kwh', 'from = "kWh"', (12.5,), [12.5]),
            ('energy_kwh', 'from = "Wh"', (12500,), [12.5]),
            ('energy_mwh', 'from = "MWh"', (2,), [2]),
            ('power_kw', 'from = "kW"', (3.5,), [3.5]),
            ('current_ma', 'from = "mA"', (20,), [20]),
            ('temperature_f', 'from = "F"', (70,), [70]),
            ('temperature_f', 'from = "C"', (20,), [68]),
            ('energy', 'from = "kWh"', (2,), [2000]),
        ):
            self.assertEqual(self.converted(number(name, more), *sent), stored, (name, more))

    def test_no_reading_comes_from_another_quantity(self):
        for name, unit in ('used_m3', 'kWh'), ('energy_wh', 'kW'), ('energy_kwh', 'kW'), ('temperature_c', 'kPa'):
            [event] = self.events(rule(number(name, 'unit_field = "u"')), {'v': 2.591, 'u': unit})
            self.assertEqual(event['value'], {'extra': {'v': 2.591, 'u': unit}})
        self.assertEqual(self.converted(number('used_m3', 'from = "kWh"'), 2), [None])
        self.assertIn('the unit "kWh" is not one of m³', self.told)
        self.assertEqual(self.converted(number('power_a', 'from = "kW"'), 2), [2000])

    def test_a_number_may_be_hexadecimal(self):
        sent = '000190', '0x1f', 190, 'FFFF', '', '-1', '1.5', 'f' * 17
        self.assertEqual(self.converted(number('count', 'hex = true, no_reading = "FFFF"'), *sent), [400, 31, 400] + [None] * 5)
        line = number('temperature_c', 'hex = true, signed = true, factor = 0.1')
        self.assertEqual(self.converted(line, 'FF9C', '00D7', '9C', 'f' * 16), [-10, 21.5, -10, -0.1])
        self.assertIn('hex', self.refusal(rule(number('t', 'signed = true'))))
        self.assertIn('others', self.refusal(rule(number('t', 'hex = true'), event='')))

    def test_a_number_without_its_unit_is_no_reading_unless_the_line_says_which_is_meant(self):
        sent = {'v': 50, 'u': 'F'}, {'v': '50 °F'}, {'v': 50}, {'v': 50, 'u': None}, {'v': 50, 'u': ''}, {'v': 50, 'u': 1}
        for more, stored in (', from = "°C"', [10, None, 50, 50, 50, None]), ('', [10, 10, None, None, None, None]):
            events = self.events(rule(number('temperature_c', 'unit_field = "u"' + more)), *sent)
            self.assertEqual([one['value'].get('temperature_c') for one in events], stored)
        self.assertEqual([events[0]['value'], events[2]['value']], [{'temperature_c': 10}, {'extra': {'v': 50}}])
        self.assertIn('left out where v is 50: the message names no unit in u', self.told)
        self.assertIn('unit_field', self.refusal(rule('t = { field = "v", unit_field = "u" }')))
        self.assertIn('others', self.refusal(rule(number('t', 'unit_field = "u"'), event='')))

    def test_numbers_and_booleans_need_no_quotes(self):
        line = number('temperature_c', 'no_reading = [-1, -327.68, "--"]')
        self.assertEqual(self.converted(line, -1, '-1.0', -327.68, '--', -2), [None] * 4 + [-2])
        self.assertEqual(self.converted(number('temperature_c', 'no_reading = 85'), 85, 8), [None, 8])
        mapping = rule(number('v'), event='when = { k = [1, 2], ok = true }')
        lines = [f't/a {{"v":1,"k":{kind},"ok":{ok}}}' for kind, ok in ((1, 'true'), ('"2"', 'true'), (3, 'true'), (1, 'false'))]
        self.assertEqual(
            ['refused' in one for one in self.run_try(mapping, lines).stdout.splitlines()], [False, False, True, True]
        )
        for wrong in '[[1]]', '{ a = 1 }':
            self.assertIn('no_reading: expected an array', self.refusal(rule(number('t', f'no_reading = {wrong}'))))

    def test_a_constant_has_the_type_that_it_is_written_in(self):
        lines = 'duress = { text = true }', 'open = { text = false }', 'count = { text = 2 }', 'reader = { text = "2" }'
        for event in 'others = "none"', '':
            [made] = self.events(rule(*lines, event=event), {'v': 1})
            self.assertEqual(json.dumps(made['value']), '{"duress": true, "open": false, "count": 2, "reader": "2"}')
            self.assertNotIn('may be wrong', self.told)
        self.assertIn('finite', self.refusal(rule('count = { text = inf }')))

    def test_a_unit_beside_the_object_of_the_readings_counts_if_it_is_common(self):
        topic = 'inside = "zones"\nsplit = "zone"\ncommon = ["u"]'
        mapping = rule(number('temperature_c', 'from = "{payload.u}"'), topic=topic)
        events = self.events(mapping, {'u': 'F', 'zones': {'hall': {'v': 68}, 'shed': {'v': 50}}})
        self.assertEqual([one['value']['temperature_c'] for one in events], [20, 10])

    def test_every_unit_of_the_manual_is_known(self):
        rows = re.findall(r'^\| (`_.*?) \| (.*) \|$', (harness.ROOT / 'docs/reference/mapping-file.md').read_text(), re.M)
        self.assertEqual(len(rows), 8)
        for endings, units in ([re.findall('`(.*?)`', cell) for cell in row] for row in rows):
            lines = [number(f'x{ending}', 'from = "{payload.u}"') for ending in endings]
            for unit, event in zip(units, self.events(rule(*lines), *({'v': 1, 'u': one} for one in units)), strict=True):
                self.assertNotIn('extra', event['value'], unit)

    def test_a_key_that_would_have_no_effect_is_refused(self):
        self.assertIn('others', self.refusal(rule(number('t', 'factor = 0.1'), event='')))
        self.assertIn('others', self.refusal(rule(number('t', 'no_reading = ["0"]'), event='rest = true')))
        for line in 't = { field = "v", factor = 0.1 }', number('t', 'factor = 2, map = { 1 = 2 }'), number('t', 'factor = 0'):
            self.assertIn('factor', self.refusal(rule(line)))
        self.assertIn('finite', self.refusal(rule(number('t', 'offset = nan'))))


class Times(Trying):
    def headers(self, pattern, text):
        mapping = f'[time]\nfields = ["at"]\nformat = "{pattern}"\nzone = "Europe/Berlin"\n' + rule(number('v'))
        return self.events(mapping, {'at': text, 'v': 1})[0]['headers']

    def test_a_pattern_reads_a_time_in_its_zone(self):
        for pattern, text, utc in (
            ('%d.%m.%Y %H:%M:%S', '03.01.2025 23:10:05', '2025-01-03T22:10:05'),
            ('%d.%m.%Y %H:%M:%S', '3.7.2025 9:10:05.25', '2025-07-03T07:10:05.250'),
            ('%m/%d/%Y %I:%M:%S %p', '01/03/2025 11:30:05 PM', '2025-01-03T22:30:05'),
            ('%m/%d/%y %I:%M %p', '01/03/25 12:30 am', '2025-01-02T23:30:00'),
            ('%Y/%m/%d %T.%f', '2025/01/03 23:10:05.123456', '2025-01-03T22:10:05.123'),
            ('%Y%m%d%H%M%S', 20250103231005, '2025-01-03T22:10:05'),
            ('%Y%m%dT%H%M%SZ', '20250103T231005Z', '2025-01-03T23:10:05'),
            ('%a, %d %b %Y %H:%M:%S %z', 'Fri, 03 Jan 2025 23:10:05 -0500', '2025-01-04T04:10:05'),
            ('%a %b %e %T %Y', 'Fri Jan  3 23:10:05 2025', '2025-01-03T22:10:05'),
            ('%F %T %Z', '2025-01-03 23:10:05 CET', '2025-01-03T22:10:05'),
            ('%F %T %Z', '2025-10-26 02:30:00 CEST', '2025-10-26T00:30:00'),
            ('%F %T %Z', '2025-10-26 02:30:00 CET', '2025-10-26T01:30:00'),
            ('%a %b %e %T %Z %Y', 'Fri Jan  3 23:10:05 UTC 2025', '2025-01-03T23:10:05'),
            ('%a %b %e %T UTC %Y', 'Fri Jan  3 23:10:05 UTC 2025', '2025-01-03T23:10:05'),
            ('%d.%m.%Y %T+00:00', '03.01.2025 23:10:05+00:00', '2025-01-03T23:10:05'),
            ('any', '2025-07-03 23:10:05 CEST', '2025-07-03T21:10:05'),
            ('any', '2025-07-03 23:10:05 UTC', '2025-07-03T23:10:05'),
            ('unix_local', 1735945805, '2025-01-03T22:10:05'),
            ('unix_local', '1751584205250', '2025-07-03T21:10:05.250'),
            ('/Date(%s)/', '/Date(1735945805000)/', '2025-01-03T23:10:05'),
        ):
            expected = round(datetime.fromisoformat(utc + '+00:00').timestamp() * 1000)
            self.assertEqual(self.headers(pattern, text), {'edgelog.time': str(expected), 'edgelog.clock': 'ok'}, pattern)

    def test_a_time_that_does_not_fit_is_unreadable_and_named(self):
        for text in '30.02.2025 10:00:00', '03.01.25 10:00:00', '03.01.2025 10:00:00 PM', '01.13.2025 10:00:00':
            self.assertEqual(self.headers('%d.%m.%Y %H:%M:%S', text), {'edgelog.clock': 'unreadable'})
            self.assertIn(f'{text}: it does not fit the `format`', self.told)

    def test_an_abbreviation_of_another_zone_is_unreadable(self):
        for pattern in '%F %T %Z', 'any':
            self.assertEqual(self.headers(pattern, '2025-01-03 23:10:05 PST'), {'edgelog.clock': 'unreadable'})

    def test_a_pattern_that_would_give_wrong_times_is_refused(self):
        for pattern in '%d.%m. %H:%M', '%F %I:%M', '%F %H:%M %p', '%F %T %Z %Z', '%Y-%M-%d %H:%M', '%F %H:%m', 'dd.MM.yyyy':
            self.assertIn('time.format', self.refusal(f'[time]\nfields = ["at"]\nformat = "{pattern}"\n' + rule(number('v'))))

    def test_each_topic_may_have_its_own_format(self):
        own = rule(number('v'), topic='time = { fields = ["d[0]", "d[1]"], format = "%d.%m.%Y %R" }').replace('t/', 'u/')
        lines = 't/a {"at":1735945800,"v":1}', 'u/a {"d":["04.01.2025","00:10"],"v":1}'
        done = self.run_try('[time]\nfields = ["at"]\n' + rule(number('v')) + own, lines, '--time-zone', 'Europe/Berlin')
        self.assertEqual(done.stdout.count('"edgelog.time":"1735945800000","edgelog.clock":"ok"'), 2, done.stdout)


class Advice(Trying):
    def test_it_names_the_fields_and_patterns_that_no_message_had(self):
        values = 'a = { field = "temp" }', 'b = { field = "rare" }', 'c = { field = "password" }'
        mapping = 'hide_secrets = true\n[time]\nfields = ["ts"]\n' + rule(*values) + rule(number('v')).replace('t/', 'u/')
        self.events(mapping, {'data': {'Temp': 1}, 'password': '589472'}, {'rare': 1})
        self.assertEqual(
            re.findall('no message .*', self.told),
            [
                'no message on t/{device} had the field password (the mapping removes it as a secret)',
                'no message on t/{device} had the field temp (but one had data.Temp)',
                'no message on t/{device} had the field ts',
                'no message fitted the pattern u/{device}',
            ],
        )

    def test_it_says_why_a_value_is_left_out_or_looks_wrong(self):
        for line, sent, told in (
            (number('temperature_c'), 'n/a', 'left out where v is "n/a": that is no number'),
            ('open = { field = "v", kind = "boolean" }', 1, 'left out where v is 1: that is neither true nor false'),
            ('smoke = { field = "v" }', 1, 'may be wrong where v is 1: the event model wants a boolean'),
            ('smoke = { text = "true" }', 1, 'may be wrong where its `text` is "true": the event model wants a boolean'),
            ('result = { field = "v", kind = "string" }', 'ok', 'wants "granted" or "denied"'),
            (number('temperature_c'), 215, 'may be wrong where v is 215: that is an unlikely reading'),
            (number('valve_percent'), -1, 'unlikely reading'),
            (number('valve_percent', 'min = 0'), -1, 'beyond its `min` or `max`'),
            (number('temperature_c', 'from = "{payload.u}"'), 70, 'the message names no unit'),
            (number('temperature_c', 'from = "kPa"'), 7, 'kPa is a unit of another quantity'),
        ):
            self.converted(line, sent)
            self.assertIn(told, self.told)
        self.events(rule(number('t'), event='rest = true'), {'v': 'x'})
        self.assertIn('t is left out where v is "x"', self.told)

    def test_it_names_a_field_that_looks_like_a_door_code_until_it_is_a_secret(self):
        sent = {'v': 1, 'entered': {'code': '5894'}}, {'v': 1, 'code': 200}, {'v': 1, 'code': 'temp_current'}
        self.events('hide_secrets = true\n' + rule(number('v')), *sent)
        self.assertIn('a door code may be stored from the field entered.code: ', self.told)
        self.assertNotIn('5894', str(self.events('secrets = ["code"]\n' + rule(number('v')), *sent)))
        self.assertNotIn('door code', self.told)

    def test_of_an_extended_mapping_it_names_only_the_own_fields(self):
        own = 'extends = "zigbee2mqtt-2"\n[values.device]\nvoc_ppb = { field = "vok", kind = "number" }\n'
        told = self.run_try(own, ['zigbee2mqtt/hall {"temperature":21,"voc":3}']).stderr
        self.assertEqual(re.findall('no message .* (\\S+)$', told, re.M), ['vok'])


class Manual(Trying):
    def test_the_thermostat_prints_what_the_page_shows(self):
        (_, message), (_, mapping), (_, session), *_ = blocks('connect/own-mapping.md')
        done = self.run_try(mapping, [message])
        _, event, *told = session.splitlines()
        self.assertEqual(done.stdout, event + '\n')
        for shown, line in zip(told, done.stderr.splitlines(), strict=True):
            self.assertTrue(line.endswith(shown), line)

    def test_the_door_controller_and_the_extension_need_no_advice(self):
        *_, (_, message), (_, mapping), (_, extension) = blocks('connect/own-mapping.md')
        done = self.run_try(mapping, [message])
        self.assertEqual(
            [(one['key'], one['value'], one['headers']['edgelog.time']) for one in map(json.loads, done.stdout.splitlines())],
            [
                (
                    'SITE/G-17/1/access',
                    {'event': 'badge', 'result': 'granted', 'card': '12345', 'extra': {'door': 1}},
                    '1735942205000',
                ),
                ('SITE/G-17/1', {'event': 'opened', 'open': True, 'extra': {'door': 1}}, '1735942209000'),
            ],
        )
        self.assertEqual(len(done.stderr.splitlines()), 1, done.stderr)
        self.assertIn('"voc_ppb":3', self.run_try(extension, ['zigbee2mqtt/hall {"voc":3}']).stdout)
