"""Running queries obey the replacements of meters that `edgelog watch` lists in edgelog.undone."""

import hashlib
import json

from tests.streams import live
from tests.streams.buildings import DAY, HOUR
from tests.streams.past_test import TODAY, Marked
from tests.streams.stage import eventually

USE = 'SELECT key, sum(consumption(energy_wh)) AS n FROM t GROUP BY key'
BILLS = """SELECT t.key, sum(consumption(energy_wh) * price) AS n FROM t JOIN prices ON meter = t.key
           GROUP BY t.key HAVING n > 0"""
FIELDS = 'from.t.energy_wh = "number"'
FIRST, SECOND = TODAY - 4 * DAY, TODAY - 3 * DAY
KEY = '/meter/' + hashlib.sha256(b't/energy_wh/ams/1').hexdigest()[:16]
REPLACED = {'replaced_ms': SECOND + HOUR, 'old_last': 150, 'new_first': 5000}


class Replacements(live.TestCase):
    def setUp(self) -> None:
        """The meter ams/1 is replaced by one with a higher reading, which looks like use."""
        super().setUp()
        self.stage = self.open_stage(self.open_log())
        self.stage.topic('t')
        self.stage.topic('edgelog.undone', **{'cleanup.policy': 'compact,delete'})
        times = FIRST + HOUR, FIRST + 2 * HOUR, SECOND + 2 * HOUR
        for at, replaced, other in zip(times, (100, 110, 5020), (10, 11, 13), strict=True):
            self.stage.send('t', {'energy_wh': replaced}, at, key='ams/1')
            self.stage.send('t', {'energy_wh': other}, at, key='ams/2')

    def record(self, *replaced: dict[str, int]) -> None:
        self.stage.send('edgelog.undone', {'v': 1, 'topic': 't', 'replaced': replaced} if replaced else None, key=KEY)
        self.stage.flush()

    def set_price(self, price: int) -> None:
        (self.stage.dir / 'new').write_text(f'meter,price\nams/1,{price}\nams/2,{price}\n')
        (self.stage.dir / 'new').rename(self.stage.dir / 'prices.csv')

    @staticmethod
    def days(step: int) -> dict[tuple[str, int], int]:
        return {('ams/1', FIRST): 10, ('ams/1', SECOND): step, ('ams/2', FIRST): 1, ('ams/2', SECOND): 2}

    def test_a_new_query_counts_only_the_rest_of_the_old_meter_and_the_start_of_the_new(self) -> None:
        self.record(REPLACED)
        self.stage.query('days', USE, FIELDS, 'window = "1d"')
        self.stage.start()
        days = Marked(self.stage, 'days')
        eventually(days.sums, self.days(60), 60)
        self.assertEqual(len(days.records), 4)

    def test_a_replacement_at_the_time_of_an_imported_reading_counts_in_the_day_that_it_closes(self) -> None:
        file, old = self.folder / 'old.json', TODAY - 800 * DAY
        readings = ({'time': old + n * DAY, 'device': '1', 'energy_wh': wh} for n, wh in enumerate((100, 5000, 5007)))
        file.write_text(''.join(json.dumps(one) + '\n' for one in readings))
        flags = '--site', 'ams', '--topic', 't', '--yes', '--anyway', '--brokers', self.stage.brokers
        self.call('edgelog', 'import', file, *flags)
        self.stage.query('days', USE, FIELDS, 'window = "1d"')
        self.stage.start()
        days = Marked(self.stage, 'days')

        def both_days() -> list[int | None]:
            return [days.sums().get(('ams/1', at)) for at in (old, old + DAY)]

        eventually(both_days, [4900, 7], 60)
        self.record(REPLACED | {'replaced_ms': old + DAY})
        eventually(both_days, [50, 7], 60)

    def test_a_reading_at_midnight_closes_its_day_unless_version_0_9_has_counted_it(self) -> None:
        def send(day: int, wh: int) -> None:
            self.stage.send('t', {'energy_wh': wh}, FIRST + day * DAY, key='ams/3')
            self.stage.flush()

        def counted() -> dict[int, int]:
            return {(at - FIRST) // DAY: n for (key, at), n in days.sums().items() if key == 'ams/3' and n}

        for day, wh in enumerate((100, 110, 130)):
            send(day, wh)
        self.stage.query('days', USE, FIELDS, 'window = "1d"', 'zone = "UTC"')
        service = self.stage.start()
        days = Marked(self.stage, 'days')
        eventually(counted, {0: 10, 1: 20}, 60)

        flags = '--window', '1d', '--zone', 'UTC', '--json', '--brokers', self.stage.brokers
        events = self.call('edgelog', 'consume', 't', *flags[-3:]).stdout
        tried = self.call('edgelog-streams', 'try', self.stage.dir / 'days.toml', stdin=events)
        for answer in (tried, self.call('edgelog', 'query', USE, *flags)):
            rows = [row for row in map(json.loads, answer.stdout.splitlines()) if row['key'] == 'ams/3' and row['n']]
            self.assertEqual({(row['window_start_ms'] - FIRST) // DAY: row['n'] for row in rows}, {0: 10, 1: 20})

        service.stop()
        self.stage.drop_from_checkpoints('days', 't', 'rules')
        send(3, 170)
        self.stage.start()
        eventually(lambda: counted().get(2), 20 + 40, 60)

    def test_closed_and_open_windows_follow_a_replacement_and_its_removal_without_alarms(self) -> None:
        self.stage.query('days', USE, FIELDS, 'window = "1d"', 'alarm = "Used"', 'start = "earliest"')
        self.stage.query('total', USE, FIELDS, 'window = "1200mo"', 'early = "100ms"')
        instance = self.stage.start()
        days, total = Marked(self.stage, 'days'), Marked(self.stage, 'total')

        def await_step(step: int) -> None:
            eventually(lambda: (days.sums(), total.sums()), (self.days(step), {('ams/1', 0): 10 + step, ('ams/2', 0): 3}), 60)

        await_step(4910)
        self.record(REPLACED)
        await_step(60)
        instance.stop()
        self.record()
        instance.start()
        await_step(4910)
        self.assertEqual(days.marks[4:], [{'edgelog.again'}] * 2)

    def test_a_query_that_was_stopped_follows_a_removal_although_compaction_has_taken_the_replacement(self) -> None:
        self.record(REPLACED)
        self.stage.query('days', USE, FIELDS, 'window = "1d"')
        instance, days = self.stage.start(), Marked(self.stage, 'days')
        eventually(days.sums, self.days(60), 60)
        instance.stop()
        at = REPLACED['replaced_ms']
        self.stage.send('edgelog.undone', {'v': 1, 'topic': 't', 'replaced': [{'replaced_ms': at}]}, key=f'{KEY}/{at}')
        self.record()
        self.stage.delete_records('edgelog.undone', 1)
        instance.start()
        eventually(days.sums, self.days(4910), 60)

    def test_removing_a_misdated_replacement_corrects_the_day_of_its_jump(self) -> None:
        for hour, wh in ((3, 200_020), (4, 200_030)):
            self.stage.send('t', {'energy_wh': wh}, SECOND + hour * HOUR, key='ams/1')
        self.record({'replaced_ms': SECOND + 2 * DAY, 'old_last': 5030, 'new_first': 200_000})
        self.stage.query('days', USE, FIELDS, 'window = "1d"')
        self.stage.start()
        days = Marked(self.stage, 'days')
        eventually(days.sums, self.days(4910 + 30 + 10), 60)
        self.record()
        eventually(days.sums, self.days(200_030 - 110), 60)

    def test_a_replacement_reprices_no_other_result_and_retracts_one_that_rested_on_the_jump(self) -> None:
        self.set_price(1)
        self.stage.query('bills', BILLS, FIELDS, 'window = "1d"', 'tables.prices = "prices.csv"')
        instance = self.stage.start()
        bills = Marked(self.stage, 'bills')
        eventually(bills.sums, self.days(4910), 60)
        instance.stop()
        self.set_price(2)
        instance.start()
        self.record(REPLACED)
        eventually(bills.sums, self.days(60), 60)
        self.record(REPLACED | {'old_last': 110, 'new_first': 5020})
        eventually(bills.sums, {place: n for place, n in self.days(0).items() if n}, 60)
