#!/usr/bin/env python3
"""Random records with changing types and awkward names read back equal, before and after their files are merged.

    property_test.py [--seeds 20] [--first-seed 1] [--spark]

The test does not know which column takes a value. It rebuilds each record from its row and the columns' descriptions.
"""

import base64
import datetime
import json
import random
import struct
import sys
from decimal import Decimal

from lakes import LakeTest, harness, lake_readers

NAMES = [
    'a',
    'A',
    'b',
    'b_text',
    'b_number',
    'B_JSON',
    'site',
    'Site',
    'device',
    'raw',
    'misfits',
    'event_time',
    'kafka_offset',
    'event_time_month',
    '_file',
    '_pos',
    '__filename',
    '',
    ' ',
    'a.b',
    'a_b',
    '.a',
    'a b',
    'a"b',
    "a'b",
    'a`b',
    'a\\b',
    'a\nb',
    'a\0b',
    'select',
    '1st',
    '温度',
    'É',
    'é',
    'İ',
    'i̇',
    'ΟΔΟΣ',
    'οδος',
    '🚪',
    'x' * 128,
    'y' * 129,
    'temperature_c',
    'The field a',
    '%s{}',
]
TEXTS = ['', 'unavailable', '21', 'null', '{}', 'Küche', '\0', '"\\', '\n', '🚪' * 40, 'z' * 3000]
NUMBERS = [
    '0',
    '-0',
    '-0.0',
    '21',
    '21.0',
    '0.1',
    '1e3',
    '1E-3',
    '9007199254740992',
    '9007199254740993',
    '9223372036854775807',
    '-9223372036854775808',
    '9223372036854775808',
    '1e308',
    '1e999',
    '1e-999',
    '5e-324',
    '0.30000000000000004',
    '0.1234567890123456789012345',
    '12345678901234567000',
    '100000000000000000000',
    '1.50000000000000000000',
]
NOT_OBJECTS = [b'', b'21', b'[1,2]', b'"text"', b'{"a":', b'{"a":1}x', b'{"a":"\xff"}', b'\0\xff\xfe', b'{"a":01}', b'[' * 600]
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
NOW_MS = 1_790_000_000_000


def random_value(chance, depth=0):
    kind = chance.randrange(10 if depth < 3 else 8)
    if kind < 2:
        return chance.choice(NUMBERS)
    if kind < 4:
        any_double = struct.unpack('<d', struct.pack('<Q', chance.randrange(0x7FF << 52)))[0]
        return repr(chance.choice([chance.randrange(-50, 50) / 4, any_double, chance.randrange(-(2**63), 2**63)]))
    if kind < 6:
        return json.dumps(chance.choice([*TEXTS, f'text {chance.random()}']), ensure_ascii=chance.random() < 0.5)
    if kind < 8:
        return chance.choice(['true', 'false', 'null'])
    return random_object(chance, NAMES, depth + 1) if kind == 8 else f'[{random_value(chance, depth + 1)}, 1]'


def random_object(chance, names, depth=0):
    members = (
        f'{json.dumps(chance.choice(names), ensure_ascii=chance.random() < 0.5)}: {random_value(chance, depth)}'
        for _ in range(chance.randrange(7))
    )
    return '{' + ','.join(members) + '}'


def random_record(chance, names):
    value = chance.choices([random_object(chance, names).encode(), chance.choice(NOT_OBJECTS), None], [30, 2, 1])[0]
    key = chance.choice([None, b'', b'plain', b'/', b'\xff/x', b'ams/a/b', 'köln/tür'.encode(), b's' * 80 + b'/d', b'ams/door'])
    clock, device_ms = chance.choice(
        [(None, None), ('ok', NOW_MS - 5), ('ok', NOW_MS - 40 * 86_400_000), ('ok', -1), ('unset', 7)]
    )
    headers = {'edgelog.clock': clock, 'edgelog.time': str(device_ms)} if clock else {}
    return {'key': key, 'value': value, 'headers': headers, 'partition': 0, 'timestamp': NOW_MS + chance.randrange(10**6)}


def canonical(value):
    """Equal only for equal JSON values: Python takes True for 1."""
    if isinstance(value, Members):
        return 'object', [(name, canonical(member)) for name, member in value]
    if isinstance(value, list):
        return 'list', [canonical(item) for item in value]
    return type(value).__name__, value


class Members(list):
    """A JSON object with its repeated names."""


def members_of(text):
    return json.loads(text, parse_int=Decimal, parse_float=Decimal, object_pairs_hook=Members)


def members_in(row, docs):
    """The members of the record's object, as far as the row tells them. A number has two exact spellings."""
    found = [(name, [canonical(value)]) for name, value in members_of(row['misfits'] or '{}') if name != 'kafka_key_base64']
    for column, doc in docs.items():
        if (cell := row[column]) is None:
            continue
        if doc.startswith('As JSON, the field '):
            found.append((doc.removeprefix('As JSON, the field '), [canonical(members_of(cell))]))
        elif isinstance(cell, bool | str):
            found.append((doc.removeprefix('The field '), [canonical(cell)]))
        else:
            found.append((doc.removeprefix('The field '), [canonical(Decimal(repr(cell))), canonical(Decimal(cell))]))
    return found


class RandomRecords(LakeTest):
    def check_row(self, row, record, docs):
        at = EPOCH + datetime.timedelta(milliseconds=record['timestamp'])
        trusted = record['headers'].get('edgelog.clock') == 'ok'
        happened = EPOCH + datetime.timedelta(milliseconds=int(record['headers']['edgelog.time'])) if trusted else at
        self.assertEqual(
            (row['event_time'], row['arrival_time'], row['edgelog_clock'], row['kafka_tombstone']),
            (happened, at, record['headers'].get('edgelog.clock'), record['value'] is None),
        )
        key = (
            None
            if row['device'] is None
            else '/'.join(part for part in (row['site'], row['device']) if part is not None).encode()
        )
        if encoded := dict(members_of(row['misfits'] or '{}')).get('kafka_key_base64'):
            key = base64.b64decode(encoded)
        self.assertEqual(key, record['key'])
        is_object = record['value'] is not None and record['value'] not in NOT_OBJECTS
        self.assertEqual(row['raw'], None if is_object else record['value'])
        found = members_in(row, docs)
        for name, value in members_of(record['value']) if is_object else []:
            match = next((each for each in found if each[0] == name and canonical(value) in each[1]), None)
            self.assertTrue(match or value is None, f'{name!r} = {value!r} of {record} is not in {found}')
            if match:
                found.remove(match)
        self.assertEqual(found, [], record)

    def check_table(self, topic, records):
        table = lake_readers.pyiceberg_table(self.place(topic))
        docs = {field.name: field.doc for field in table.schema().fields if field.doc and field.doc != 'JSON'}
        rows = self.rows(topic)
        self.assertEqual([row['kafka_offset'] for row in rows], list(range(len(records))))
        for row, record in zip(rows, records, strict=True):
            self.check_row(row, record, docs)
        # Bounds that are too narrow would hide rows from a query with a condition.
        since = EPOCH + datetime.timedelta(milliseconds=NOW_MS + 500_000)
        chosen = self.rows(
            topic,
            row_filter=f"site = 'ams' AND event_time >= '{since.isoformat()}'",
            selected_fields=('kafka_partition', 'kafka_offset'),
        )
        self.assertEqual(
            [row['kafka_offset'] for row in chosen],
            [row['kafka_offset'] for row in rows if row['site'] == 'ams' and row['event_time'] >= since],
        )
        return rows

    def test_every_value_reads_back(self):
        topics = {f'seed{seed}': seed for seed in range(self.args.first_seed, self.args.first_seed + self.args.seeds)}
        for topic in topics:
            self.world.create(topic)
        self.worker(*topics, more='columns = { temperature_c = "long" }')
        for topic, seed in topics.items():
            chance, records, names = random.Random(seed), [], []
            for step in range(12):
                # Every second seed also runs out of columns.
                names += chance.sample(NAMES, 5) + [f'f{step}_{n}' for n in range(40 if seed % 2 == 0 else 0)]
                batch = [random_record(chance, names) for _ in range(chance.choice([1, 40, 40, 300]) if step > 0 else 100)]
                self.send(topic, batch)
                records += batch
                self.await_rows(topic, len(records))
                if step == 2:
                    self.assertNotIn('replace', self.operations(topic))
                    self.check_table(topic, records)
            while 'replace' not in self.operations(topic):
                records.append(random_record(chance, names))
                self.send(topic, records[-1:])
                self.await_rows(topic, len(records))
            rows = self.check_table(topic, records)
            self.assertEqual(lake_readers.duckdb_rows(self.place(topic), 'SELECT * FROM {table} ORDER BY kafka_offset'), rows)
            if self.args.spark and seed < self.args.first_seed + 2:
                self.check_with_spark(topic, rows)

    def operations(self, topic):
        return {snapshot['summary']['operation'] for snapshot in self.metadata(topic)['snapshots']}

    def check_with_spark(self, topic, rows):
        (answer,) = lake_readers.spark_rows((self.place(topic), 'SELECT * FROM {table} ORDER BY kafka_offset'))
        plain = [name for name in rows[0] if name not in ('event_time', 'arrival_time', 'raw')]
        self.assertEqual([[row[name] for name in plain] for row in answer], [[row[name] for name in plain] for row in rows])


def add_arguments(parser):
    parser.add_argument('--seeds', type=int, default=2)
    parser.add_argument('--first-seed', type=int, default=1)
    parser.add_argument('--spark', action='store_true')


if __name__ == '__main__':
    sys.exit(harness.main(add_arguments))
