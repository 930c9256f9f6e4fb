"""`edgelog replay` makes a query take the records that it has rejected, each once and as no news."""

import subprocess

from tests.streams import live
from tests.streams.buildings import DAY
from tests.streams.past_test import TODAY, Marked
from tests.streams.stage import eventually

OLD = TODAY - 9 * DAY


class Replays(live.TestCase):
    def setUp(self):
        super().setUp()
        self.stage = self.open_stage(self.open_log())
        self.stage.topic('t', 2)

    def send(self, key: str, at: int, n: object, partition: int = 0) -> None:
        self.stage.send('t', {'n': n}, at, key=key, partition=partition)
        self.stage.flush()

    def replay(self, *flags: str, code: int = 0) -> subprocess.CompletedProcess[str]:
        done = self.call('edgelog', 'replay', '--yes', '--brokers', self.stage.brokers, *flags)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def await_letters(self, count: int) -> None:
        letters = self.stage.results('edgelog.dead-letters')
        eventually(lambda: len(letters.all()), count)

    def test_records_give_their_results_once_and_raise_no_alarm(self):
        def declare(kind: str) -> None:
            lines = f'from.t.n = "{kind}"', 'alarm = "Used"', 'start = "earliest"', 'split = true'
            self.stage.query('copy', 'SELECT key, n FROM t', *lines)

        declare('integer')
        for partition, n in ((0, 1), (0, 1.5), (1, 2.5), (1, 'broken')):
            self.send('ams/a', OLD + partition, n, partition)
        instance, found = self.stage.start(), Marked(self.stage, 'copy')
        self.await_letters(3)
        instance.stop()
        declare('number')
        self.replay('--wait', '0s', code=1)
        instance.start()
        eventually(lambda: len(found.all()) > 1)
        instance.kill()
        instance.start()
        for _ in range(2):
            self.assertRegex(self.replay(code=1).stdout, '1 dead letter cannot be replayed:\n.*rejected it again')
            self.assertEqual(found.values('n'), [1, 1.5, 2.5])
        self.assertEqual(found.marks, [{'edgelog.alarm'}] + [{'edgelog.again'}] * 2)

    def test_windows_are_corrected_for_the_keys_of_the_records_alone(self):
        def declare(kind: str, price: int) -> None:
            (self.stage.dir / 'rooms.csv').write_text(f'room,price\nams/1,{price}\nams/2,{price}\n')
            fields = f'from.t = {{ n = "number", unit = "{kind}" }}'
            bills = 'SELECT key, sum(n * price) AS n FROM t JOIN rooms ON room = t.key GROUP BY key'
            self.stage.query('bills', bills, fields, 'window = "1d"', 'tables.rooms = "rooms.csv"')
            total = 'SELECT key, sum(n) AS n FROM t GROUP BY key'
            self.stage.query('total', total, fields, 'window = "1200mo"', 'early = "100ms"')

        declare('text', 10)
        self.send('ams/1', OLD, 0.5)
        for key in ('ams/1', 'ams/2'):
            self.stage.send('t', {'n': 1, 'unit': 'kWh'}, OLD, key=key)
        instance = self.stage.start()
        bills, total = Marked(self.stage, 'bills'), Marked(self.stage, 'total')
        eventually(bills.sums, {('ams/1', OLD): 10, ('ams/2', OLD): 10})
        eventually(total.sums, {('ams/1', 0): 1, ('ams/2', 0): 1})
        instance.stop()
        declare('text?', 20)
        instance.start()
        self.assertIn('Replayed 2 dead letters', self.replay().stdout)
        self.assertIn('nothing to replay', self.replay().stdout)
        self.assertEqual(bills.sums(), {('ams/1', OLD): 15, ('ams/2', OLD): 10})
        self.assertEqual(total.sums(), {('ams/1', 0): 1.5, ('ams/2', 0): 1})
        self.assertEqual(bills.marks[2:], [{'edgelog.again'}])
