"""edgelog consume --csv against a real log, read back by Python's csv module."""

import csv
import io
import json
import re
import unittest

import pytest

from tests.support.world import until, world

pytestmark = pytest.mark.usefixtures('opened_world')

NOON = 1_782_907_200_000  # 2026-07-01 13:00 in the tests' time zone
FORMULAS = [
    '=1+1',
    '+1+1',
    '-1+1',
    '@SUM(A1)',
    ' =1+1',
    '\t=1+1',
    '\r=1+1',
    '\uff1d1+1',
    'a;=1+1',
    'a,=1+1',
    'a\n=1+1',
    '"=1+1',
    'a";"=1+1',
    'a\t@x',
]


def table(text, separator=','):
    assert text.startswith('\ufeff')
    return list(csv.reader(io.StringIO(text[1:]), delimiter=separator))


def export(*words, separator=','):
    head, *rows = table(world.run('consume', *words, '--csv').stdout, separator)
    assert len(set(head)) == len(head), head
    return [dict(zip(head, row, strict=True)) for row in rows]


class Csv(unittest.TestCase):
    def test_fields_are_columns_also_when_they_appear_late(self):
        world.topic(
            'rooms',
            [
                {
                    'key': 'ams/hall/1',
                    'value': '{"t":-3.50,"name":"Küche, \\"alt\\"","open":true}',
                    'timestamp': NOON + 5000,
                    'headers': {'edgelog.time': str(NOON), 'edgelog.clock': 'ok'},
                },
                {
                    'key': 'lone',
                    'value': '{"t":null,"site":"x","more":{"a":[1]},"card":90071992547409931}',
                    'timestamp': NOON + 9000,
                    'headers': {'edgelog.time': '5', 'edgelog.clock': 'unset', 'edgelog.taken': str(NOON + 6000)},
                },
            ],
        )
        first, second = export('rooms')
        self.assertEqual(
            first,
            {
                'event_time': '2026-07-01 13:00:00.000+01:00',
                'arrival_time': '2026-07-01 13:00:05.000+01:00',
                'site': 'ams',
                'device': 'hall/1',
                't': '-3.50',
                'name': 'Küche, "alt"',
                'open': 'true',
                'site_2': '',
                'more': '',
                'card': '',
                'device_time': '2026-07-01 13:00:00.000+01:00',
                'edgelog_clock': 'ok',
            },
        )
        self.assertEqual(
            list(second.values()),
            ['2026-07-01 13:00:06.000+01:00'] * 2
            + ['', 'lone', '', '', '', 'x', '{"a":[1]}', '90071992547409931', '1970-01-01 01:00:00.005+01:00', 'unset'],
        )
        self.assertEqual(export('rooms', '--max', 1, '--semicolons', separator=';')[0]['t'], '-3,50')
        self.assertEqual([row['offset'] for row in export('rooms', '--last', 1, '--headers')], ['1'])
        self.assertEqual(export('rooms', '--key', 'nobody'), [])
        self.assertIn('cannot be combined', world.run('consume', 'rooms', '--csv', '--json', code=2).stderr)

    def test_a_time_before_1970_stays(self):
        world.topic('archive', [{'value': '{}', 'headers': {'edgelog.time': '-34559999750', 'edgelog.clock': 'ok'}}])
        self.assertRegex(export('archive')[0]['event_time'], r'^1968-11-27 0\d:00:00.250\+01:00$')

    def test_a_local_time_and_negative_numbers_stay_as_they_were_sent(self):
        headers = {'edgelog.time': '1709643525000', 'edgelog.clock': 'local'}
        world.topic('local', [{'value': '{"text":"-3.5","list":[1,-2]}', 'headers': headers}])
        (row,) = export('local', '--semicolons', separator=';')
        self.assertEqual((row['device_time'], row['text'], row['list']), ('2024-03-05 12:58:45.000', '-3.5', '[1,-2]'))

    def test_no_cell_is_a_formula_whichever_separator_the_spreadsheet_expects(self):
        world.topic(
            'formulas',
            [{'key': f'{text}/{text}', 'value': json.dumps({'text': text, text: 1})} for text in FORMULAS]
            + [{'value': text} for text in FORMULAS],
        )
        for flags in ([], ['--semicolons']):
            text = world.run('consume', 'formulas', '--csv', *flags).stdout
            self.assertGreater(text.count('1+1'), 4 * 12)
            for separator in ',;\t':
                for row in table(text, separator):
                    self.assertEqual([cell for cell in row if re.match(r'\s*[-=+@\uff1d]', cell)], [], (flags, separator))

    def test_nothing_is_left_out(self):
        wide = {f'f{n}': n for n in range(1002)}
        world.topic(
            'odd',
            [
                {'value': b'\x1b[2J\xff'},
                {'key': 'a/b'},
                {'value': '[1]'},
                {'value': '{"f0":1,"f0":2}'},
                {'value': json.dumps(wide)},
            ],
        )
        self.assertEqual(
            [row['other'] for row in export('odd')],
            ['\\x1b[2J\\xff', '(tombstone)', '[1]', '{"f0":1}', '{"f1000":1000,"f1001":1001}'],
        )

    def test_following_takes_its_columns_from_recent_events(self):
        world.topic('followed', [{'value': '{"a":1}'}])
        output = world.folder / 'follower.log'
        world.start('follower', world.bin / 'edgelog', 'consume', 'followed', '--csv', '--follow', '--max', '1')
        until(lambda: 'device,a,other' in output.read_text(), 'the header')
        world.produce('followed', [{'value': '{"a":2,"b":3}'}])
        until(lambda: ',2,"{""b"":3}"' in output.read_text(), 'the row')
