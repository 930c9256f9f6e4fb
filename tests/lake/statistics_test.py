"""A question that trusts the statistics of the lake's files answers, notes and refuses as one that reads the log."""

import json
from datetime import UTC, datetime
from typing import Any

import pytest

from tests.compat.raw import Connection
from tests.lake.lakes import LakeTest, Record
from tests.support import harness

DAY = 86_400_000
# Each month has a file of its own, with some usual events and these.
EDGES: dict[int, list[Record]] = {
    1: [],
    2: [{'value': '{"t_c":13.7}'}, {'value': '{"t_c":29}'}],
    3: [{'value': '{"t_c":null}'}, {'value': '{"lux":1}'}, {'value': '{"t_c":0}'}],
    4: [{'value': None}],
    5: [{'value': '{"t_c":"unavailable"}'}, {'value': '{"t_c":"5.5"}'}, {'value': '{"t_c":"NaN"}'}],
    6: [{'value': '{"t_c":30,"t_c":3}'}, {'value': '{"t_c":NaN}'}, {'value': '{"t_c":1e999}'}],
    7: [{'headers': [('edgelog.uncertain', 'clock')]}],
    8: [{'key': 'alone'}, {'key': None}, {'key': b'ams/\xff'}],
    9: [{'value': '{"T_C":1}'}, {'value': '{"t_c":20,"site":"elsewhere"}'}],
    10: [{'value': '{"t_c":"warm"}'}, {'value': '{"t_c":true}'}],
    11: [{'value': f'{{"t_c":{2**53 + 2}}}'}],
}
QUESTIONS = [
    'SELECT count(*) AS n, sum(t_c) FROM {} WHERE t_c < 13.7',
    'SELECT site, count(*) FROM {} WHERE t_c BETWEEN -5 AND 13.7 GROUP BY 1',
    'SELECT site, count(*), avg(t_c), min(t_c) FROM {} GROUP BY 1',
    'SELECT key, t_c FROM {} WHERE t_c >= 29',
]


def start_of(month: int) -> int:
    return int(datetime(2026, month, 1, tzinfo=UTC).timestamp() * 1000)


def events_of(month: int) -> list[Record]:
    usual = [
        {
            'key': f'{("ams", "rot")[n % 2]}/d{n % 3}',
            'value': json.dumps({'t_c': 15.125 + n / 4}),
            'timestamp': start_of(month) + n * DAY,
        }
        for n in range(12)
    ]
    late = {'headers': [('edgelog.time', str(start_of(month) + 1)), ('edgelog.clock', 'ok')], 'timestamp': start_of(12)}
    return [*usual, usual[0] | late, *(usual[1] | edge for edge in EDGES[month])]


def months(first: int, last: int) -> list[str]:
    return ['--from', f'2026-{first:02}-01', '--to', f'2026-{last + 1:02}-01']


@pytest.mark.needs('lake_readers')
class Statistics(LakeTest):
    def setUp(self) -> None:
        """The topic `stored` is only in the lake, and `logged` only in the log."""
        super().setUp()
        records = [record for month in EDGES for record in events_of(month)]
        for topic in ('stored', 'logged'):
            self.world.run('topic', 'create', topic, '--partitions', 1, '--retention', 'unlimited')
            self.send(topic, records, idempotent=False)
        self.worker('stored', more=f'union_read = true\n[lake.test.catalog]\nlisten = "127.0.0.1:{harness.free_port()}"\n')
        self.await_rows('stored', len(records))
        with Connection(self.world.port) as client:
            partitions = [{'index': 0, 'offset': len(records)}]
            client.call('DeleteRecords', 1, topics=[{'name': 'stored', 'partitions': partitions}], timeout_ms=50_000)
        harness.until(lambda: self.ask('stored', 'SELECT count(*) FROM {}')[1], 'the lake answers', 60)

    def ask(self, topic: str, sql: str, *flags: str) -> tuple[int, list[str], Any]:
        done = self.edgelog('query', sql.format(topic), '--json', '--zone', 'UTC', *flags)
        return done.returncode, sorted(done.stdout.splitlines()), done.stderr.replace(topic, 'TOPIC')

    def compare(self, sql: str, *flags: str, code: int | None = None) -> None:
        with self.subTest(sql=sql, flags=flags):
            expected = self.ask('logged', sql, *flags)
            self.assertEqual(self.ask('stored', sql, *flags), expected)
            self.assertIn(code, (None, expected[0]))

    def test_no_odd_row_hides_behind_the_bounds_of_its_file(self) -> None:
        for month in EDGES:
            for sql in QUESTIONS:
                self.compare(sql, *months(month, month))

    def test_files_that_are_skipped_still_count_for_types_windows_notes_and_refusals(self) -> None:
        plain = months(1, 4)
        for sql in QUESTIONS:
            self.compare(sql, *plain, '--window', '1mo', code=0)
            self.compare(sql, '--from', '2026-01-05', '--to', '2026-03-07', code=0)
            self.compare(sql)
        self.compare('SELECT key, date(event_time), max(t_c) FROM {} GROUP BY 1, 2', *plain, code=0)
        self.compare("SELECT strftime('%m', event_time), count(t_c) FROM {} GROUP BY 1", *plain, code=0)
        self.compare('SELECT t_c IS NULL, count(*) FROM {} WHERE t_c IS NULL OR t_c > 16 GROUP BY 1', *plain, code=0)
        self.compare('SELECT count(*) FROM {} WHERE lux > 0', *plain, code=0)
        self.compare('SELECT count(*) FROM {} WHERE t_c > 99', '--arrival', '--from', '2026-12-01', code=0)
        self.compare('SELECT count(*) FROM {} WHERE device > 5 AND t_c > 99', *plain, code=0)
        code, rows, said = self.ask('stored', 'SELECT count(*) FROM {} WHERE t_cc < 13.7', *plain)
        self.assertEqual((code, rows), (2, []))
        self.assertIn('no such column: t_cc', said)

    def test_a_file_whose_bounds_rule_it_out_is_not_decoded(self) -> None:
        for file in self.lake.glob('topics/stored/data/2026-01/*.parquet'):
            whole = file.read_bytes()
            footer = 8 + int.from_bytes(whole[-8:-4], 'little')
            file.write_bytes(bytes(len(whole) - footer) + whole[-footer:])
        for sql in (QUESTIONS[0], QUESTIONS[1], QUESTIONS[3]):
            self.compare(sql, *months(1, 3), code=0)
        code, rows, said = self.ask('stored', QUESTIONS[2], *months(1, 3))
        self.assertEqual((code, rows), (1, []))
        self.assertIn('damaged Parquet', said)
