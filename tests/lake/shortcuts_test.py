"""A question that folds or filters its events in the scan answers as one that runs its SELECT over each of them."""

import contextlib
import json
import math
import os
import pty
import random
import subprocess
import tempfile

import pytest

from tests.compat.raw import Connection
from tests.lake.lakes import LakeTest
from tests.lake.random_questions import Questions, events
from tests.support import harness

START, HOUR, DAY = 1_767_225_600_000, 3_600_000, 86_400_000  # 2026-01-01
SMALL = '--memory', '1MiB', '--scratch', '1MiB'


def alike(one, other):
    if isinstance(one, float) and isinstance(other, float):
        return math.isclose(one, other, rel_tol=1e-12, abs_tol=1e-9)
    return type(one) is type(other) and one == other


@pytest.mark.needs('lake_readers')
class Shortcuts(LakeTest):
    def ask(self, sql, *flags):
        """Returns the exit code and the notes, the rows, and the way. The line of progress on a terminal shows that."""
        ours, theirs = pty.openpty()
        command = [self.bin / 'edgelog', 'query', sql, '--json', '--brokers', self.world.brokers, '--timeout', '60s', *flags]
        shown = b''
        with tempfile.TemporaryFile() as out, subprocess.Popen(command, stdout=out, stderr=theirs) as asked:
            os.close(theirs)
            with contextlib.suppress(OSError):
                while more := os.read(ours, 4096):
                    shown += more
            os.close(ours)
            asked.wait()
            out.seek(0)
            rows = [json.loads(line) for line in out]
        way, notes = 'general', []
        for line in shown.decode(errors='replace').replace('\x1b[K', '').splitlines():
            way = {'Summed up': 'fold', 'Filtered ': 'filter', 'Reading a': 'general'}.get(line[:9], way)
            notes += [line] if line.startswith('edgelog:') else []
        return (asked.returncode, notes), rows, way

    def rows_of(self, sql, *flags, way):
        (code, notes), rows, taken = self.ask(sql, *flags)
        self.assertEqual((code, taken), (0, way), notes)
        return [tuple(row.values()) for row in rows]

    def fill(self, topic, records):
        self.world.run('topic', 'create', topic, '--partitions', 2, '--retention', 'unlimited', '--if-absent')
        self.send(topic, records, idempotent=False)

    def compare_random_questions(self, seed, count):
        """The lake has two thirds of the events, of which the log has lost some. Returns the way of each question."""
        chance = random.Random(seed)
        records = list(events(chance, 3_000))
        self.fill('events', records[:2_000])
        catalog = f'union_read = true\n[lake.test.catalog]\nlisten = "127.0.0.1:{harness.free_port()}"\n'
        writer = self.worker('events', more=catalog)
        self.await_rows('events', 2_000)
        writer.process.stop()
        self.worker('events', more='commit_every = "1h"\n' + catalog)
        with Connection(self.world.port) as client:
            partitions = [{'index': index, 'offset': 600} for index in range(2)]
            client.call('DeleteRecords', 1, topics=[{'name': 'events', 'partitions': partitions}], timeout_ms=50_000)
        self.fill('events', records[2_000:])
        harness.until(lambda: self.ask('SELECT count(*) FROM events')[0][0] == 0, 'the lake answers', 60)
        (self.folder / 'towns.csv').write_text('site,town\nams,Amsterdam\nams-1,Amsterdam\nrot,Rotterdam\n')
        ways, questions = [], Questions(chance)
        for question in (questions.next() for _ in range(count)):
            flags = *question.flags, '--table', f'towns={self.folder}/towns.csv'
            with self.subTest(seed=seed, sql=question.sql, flags=question.flags):
                ways.append(self.compare(question, flags))
        return ways

    def compare(self, question, flags):
        (said, rows, way), (expected, their_rows, their_way) = self.ask(question.sql, *flags), self.ask(question.twin, *flags)
        self.assertEqual(their_way, 'general')
        for _, notes in (said, expected):  # These two depend on the order in which SQLite tests the conditions.
            notes[:] = [note for note in notes if 'SELECT met' not in note and 'LIKE matched' not in note]
        if question.sql.startswith('SELECT key, ') and 'ORDER BY' not in question.sql:
            rows, their_rows = (sorted(each, key=lambda row: row['n']) for each in (rows, their_rows))
        self.assertEqual((said, len(rows)), (expected, len(their_rows)))
        for row, theirs in zip(rows, their_rows, strict=True):
            self.assertTrue(list(row) == list(theirs) and all(map(alike, row.values(), theirs.values())), (row, theirs))
        return way if rows else 'empty'

    def test_a_few_random_questions(self):
        self.assertGreaterEqual(self.compare_random_questions(0, 25).count('fold'), 8)

    @pytest.mark.full
    def test_many_random_questions(self):
        """--first-seed chooses others."""
        ways = self.compare_random_questions(self.args.first_seed, 300)
        counts = {way: ways.count(way) for way in ('fold', 'filter', 'general', 'empty')}
        self.assertTrue(counts['fold'] >= 120 and counts['filter'] >= 15 and counts['general'] >= 15, counts)

    def test_a_usual_grouping_needs_no_room_and_another_names_duckdb(self):
        count = 60_000
        self.fill(
            'many', ({'key': f's{n % 3}/d', 'timestamp': START + n * 60_000, 'value': f'{{"t":{n}}}'} for n in range(count))
        )
        monthly = "SELECT strftime('%m', event_time), {}(t) FROM many GROUP BY 1"
        self.assertEqual(self.rows_of(monthly.format('max'), *SMALL, way='fold'), [('01', 31 * 1_440 - 1), ('02', count - 1)])
        self.assertEqual(self.rows_of('SELECT key FROM many WHERE t > 59998', *SMALL, way='filter'), [('s2/d',)])
        (code, notes), rows, _ = self.ask(monthly.format('median'), *SMALL)
        self.assertEqual((code, rows), (1, []))
        self.assertRegex(notes[-1], 'exceeded scratch.*DuckDB .* the lake')

    def test_what_a_partial_row_cannot_hold_goes_the_general_way(self):
        def answer(topic, values, sql, key='ams/hall', way='general'):
            self.fill(topic, [{'key': key, 'timestamp': START + n * DAY, 'value': one} for n, one in enumerate(values)])
            return [row[1:] for row in self.rows_of(sql.format(topic), '--window', '1d', way=way)]

        own = ['{"device":"a"}'], 'SELECT device FROM {} GROUP BY 1'
        self.assertEqual(answer('keyless', *own, key=None), [('a',)])
        self.assertEqual(answer('own', *own, way='fold'), [('hall',)])  # The key's device wins over the field.
        self.assertEqual(answer('wide', ['{"t":1}', '{"t":1e999}'], 'SELECT count(*), sum(t) FROM {}'), [(1, 1)])
        self.assertEqual(answer('huge', ['{"t":1}', '{"t":1e308}'], 'SELECT sum(t) FROM {}'), [(1,), (1e308,)])
        self.assertEqual(answer('words', ['{"t":1}'], 'SELECT count(*) FROM {} WHERE device > 5'), [(0,)])
        failing = "SELECT json(iif(max(t) = 2, '[', '1')) FROM {}"  # The first window is printed only once.
        self.assertEqual(answer('failing', ['{"t":1}', '{"t":2}', '{"t":3}'], failing), [(1,), (1,)])

    def test_a_meter_need_not_fit_into_memory(self):
        """A stray reading is taken back after more zeros than wait in memory. A bill precedes the counter, whose
        first reading closes December."""
        values = [*range(1_000, 11_000), 10**9, *[0] * 70_000, *range(11_000, 21_000)]
        records = [{'timestamp': START + n * 60_000, 'value': f'{{"energy_wh":{wh}}}'} for n, wh in enumerate(values)]
        records += [{'timestamp': START - days * DAY, 'value': '{"used_wh":300}'} for days in (31, 61)]
        random.Random(1).shuffle(records)
        self.fill('energy', [{**record, 'key': 'ams/main'} for record in records])
        monthly = "SELECT strftime('%m', event_time), count(*), total(consumption(energy_wh){}) FROM energy GROUP BY 1"
        expected = [('01', 44_640, 9_999), ('02', 40_320, 4_960), ('03', 5_040, 5_040), ('11', 1, 300), ('12', 2, 300)]
        for memory in ('8MiB', '256MiB'):
            self.assertEqual(self.rows_of(monthly.format(''), '--memory', memory, way='fold'), expected)
            self.assertEqual(self.rows_of(monthly.format(' + 0'), '--memory', memory, way='general'), expected)

    def test_a_named_site_narrows_although_the_windows_of_others_answer(self):
        def record(key, day, value):
            return {'key': key, 'timestamp': START + day * DAY + HOUR, 'value': json.dumps(value)}

        self.fill('sites', [record('ams/a', day, {'t': day}) for day in (2, 5)])
        self.fill('sites', [record('rot/a', day, {'t': 'x' * 400}) for day in (0, 2, 3, 7) for _ in range(1_000)])
        for result, way in [('sum', 'fold'), ('median', 'general')]:
            rows = self.rows_of(f"SELECT {result}(t) FROM sites WHERE site = 'ams'", '--window', '1d', *SMALL, way=way)
            self.assertEqual(rows, [(START + day * DAY, day if day in (2, 5) else None) for day in (0, 2, 3, 5, 7)])
