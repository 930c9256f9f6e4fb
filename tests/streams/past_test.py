"""Imports, late records and expired ones change only the results that they should, on a log without a lake."""

import json

from tests.streams import live
from tests.streams.buildings import DAY, HOUR
from tests.streams.edits_test import says
from tests.streams.stage import Results, eventually, now

TODAY = now() // DAY * DAY
OLD = TODAY - 800 * DAY
SUMS = 'SELECT key, sum(n) AS n FROM t GROUP BY key', 'from.t.n = "integer"'


class Marked(Results):
    def __init__(self, stage, topic):
        super().__init__(stage, topic)
        self.marks = []

    def all(self):
        while messages := self.consumer.consume(10_000, 0.05):
            for message in messages:
                self.records.append(((message.key() or b'').decode(), json.loads(message.value())))
                self.marks.append({name for name, _ in message.headers() or []} & {'edgelog.again', 'edgelog.alarm'})
        return self.records

    def sums(self):
        return {place: row['n'] for place, row in self.final().items()}


class Past(live.TestCase):
    def setUp(self):
        super().setUp()
        self.stage = self.open_stage(self.open_log())
        self.stage.topic('t')

    def send(self, key, at, n):
        self.stage.send('t', {'n': n}, at, key=key)
        self.stage.flush()

    def import_rows(self, times, *flags):
        file = self.folder / 'old.json'
        file.write_text(''.join(json.dumps({'time': at, 'device': 'old', 'n': 100}) + '\n' for at in times))
        self.call('edgelog', 'import', file, '--site', 'ams', '--topic', 't', '--yes', '--brokers', self.stage.brokers, *flags)

    def test_a_window_that_has_lost_records_keeps_its_result_and_says_so(self):
        # No run of this test sees the end of such a window.
        self.stage.query('total', *SUMS, 'window = "1200mo"', 'early = "100ms"')
        self.send('a', now() - DAY, 10)
        self.send('a', now(), 2)
        instance, found = self.stage.start(), self.stage.results('total')
        eventually(lambda: found.values('n'), [12])
        for _ in range(2):
            self.assertEqual(instance.stop(), 0)
            self.stage.delete_records('t', 1)
            self.send('a', now(), 1)
            instance.start()
            says(instance, 'total', 'get no further result.*lake')
            eventually(lambda: (instance.json('/queries/total')['lag'], instance.json('/queries/total')['records']), (0, 1))
        self.assertEqual(instance.stop(), 0)
        self.assertEqual(found.values('n'), [12])

    def test_an_import_counts_down_a_chain_without_alarms_until_it_is_undone(self):
        hours, yesterday = ('from.hours.n = "integer"', 'window = "1d"'), TODAY - 2 * DAY
        self.stage.query('hours', *SUMS, 'window = "1h"', 'wait = "0"')
        self.stage.query('total', 'SELECT sum(n) AS n FROM t', SUMS[1], 'window = "1d"')
        self.stage.query(
            'days', 'SELECT key, sum(n) AS n FROM hours GROUP BY key', *hours, 'alarm = "Used"', 'start = "earliest"'
        )
        self.stage.query('copy', 'SELECT key, n FROM t', SUMS[1])
        self.stage.query('copied', 'SELECT key, sum(n) AS n FROM copy GROUP BY key', 'from.copy.n = "integer"', 'window = "1d"')
        self.send('ams/a', TODAY - 20 * DAY, 1)
        self.send('ams/a', yesterday, 2)
        self.stage.start()
        days, total, copied = (Marked(self.stage, name) for name in ('days', 'total', 'copied'))
        live_days = {('ams/a', TODAY - 20 * DAY): 1, ('ams/a', yesterday): 2}
        live_total = {('', at): n for (_, at), n in live_days.items()}
        eventually(lambda: (days.sums(), copied.sums(), total.sums()), (live_days, live_days, live_total))
        self.stage.delete_records('t', 1)

        times = OLD, OLD + HOUR, yesterday
        self.import_rows(times)
        with_import = live_days | {('ams/old', OLD): 200, ('ams/old', yesterday): 100}
        eventually(lambda: (days.sums(), copied.sums()), (with_import, with_import))
        eventually(total.sums, live_total | {('', OLD): 200, ('', yesterday): 102})
        self.import_rows(times, '--undo')
        eventually(lambda: (days.sums(), copied.sums(), total.sums()), (live_days, live_days, live_total))
        self.assertEqual({frozenset(each) for each in days.marks[2:] + total.marks[2:]}, {frozenset({'edgelog.again'})})

        self.send('ams/a', yesterday, 5)
        eventually(days.sums, live_days | {('ams/a', yesterday): 7})
        self.assertEqual(days.marks[-1], {'edgelog.alarm'})
