"""A window keeps the lookup tables of its time, until `edgelog recompute` applies the present to it."""

import collections
import contextlib
import json
import signal
import sqlite3
import sys

from tests.streams import live
from tests.streams.buildings import DAY, HOUR
from tests.streams.edits_test import says
from tests.streams.past_test import TODAY, Marked
from tests.streams.stage import eventually
from tests.support import harness

DAYS = TODAY - 9 * DAY, TODAY - 3 * DAY
BILLS = 'SELECT tenant AS key, sum(n) * {} AS n FROM t JOIN rooms USING (key) GROUP BY tenant'
FILE = 'tables.rooms = "rooms.csv"'


def bills(*amounts):
    return {(tenant, DAYS[day]): n for tenant, day, n in amounts}


def copied(file):
    with contextlib.closing(sqlite3.connect(file)) as database, contextlib.suppress(sqlite3.OperationalError):
        rows = database.execute('SELECT key, start_ms, value FROM results')
        return sorted(((key, at), json.loads(value)['n']) for key, at, value in rows)


class Versions(live.TestCase):
    def setUp(self):
        super().setUp()
        self.stage = self.open_stage(self.open_log())
        self.stage.topic('t', 2)

    def use(self, key, at, n=1):
        self.stage.send('t', {'n': n}, at, key=key, partition=int(key.startswith('rio')))
        self.stage.flush()

    def let(self, *rows):
        (self.stage.dir / 'new').write_text('\n'.join(['key,tenant,floor', *(f'{row},1' for row in rows), '']))
        (self.stage.dir / 'new').rename(self.stage.dir / 'rooms.csv')

    def declare(self, sql, *lines):
        self.stage.query('bills', sql, 'from.t.n = "integer"', 'window = "1d"', 'wait = "0"', *lines)

    def start_bills(self, *lines):
        self.declare(BILLS.format(1), *lines)
        for at in DAYS:
            self.use('ams/1', at)
            self.use('rio/1', at)
        self.instance, self.found = self.stage.start(), Marked(self.stage, 'bills')
        self.wanted = {(tenant, at): 1 for tenant in ('Alder', 'Birch') for at in DAYS}
        eventually(self.found.sums, self.wanted)

    def restart(self):
        self.assertEqual(self.instance.stop(), 0)
        self.instance.start()
        eventually(lambda: self.instance.json('/queries/bills').get('guarantee'), 'exactly once')

    def edgelog(self, *words, code=0):
        done = self.call('edgelog', *words, '--brokers', self.stage.brokers)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def recompute(self, *flags, code=0):
        return self.edgelog('recompute', 'bills', *flags, code=code)

    def start_reader(self, file):
        return self.start('reader', sys.executable, harness.ROOT / 'examples/read_results.py', self.stage.brokers, 'bills', file)

    def stored_records(self):
        records, consumer = [], self.stage.results('edgelog.tables.bills').consumer
        while messages := consumer.consume(10_000, 0.5):
            records += messages
        return records

    def stored(self):
        """What compaction leaves."""
        newest = {record.key().decode(): record.value() for record in self.stored_records()}
        return {key: json.loads(value) for key, value in newest.items() if value}

    def stored_tenants(self):
        return sorted(value['row']['tenant'] for value in self.stored().values() if 'row' in value)

    def test_a_late_record_and_a_corrected_lease_each_bill_one_tenant(self):
        self.let('ams/1,Alder', 'rio/1,Birch')
        self.start_bills(FILE)
        self.let('ams/1,Cedar', 'rio/1,Hazel')
        eventually(self.stored_tenants, ['Alder', 'Birch', 'Cedar', 'Hazel'])
        self.instance.kill()
        self.instance.start()
        self.use('ams/1', DAYS[0] + HOUR)
        eventually(self.found.sums, self.wanted | bills(('Alder', 0, 2)))

        self.assertIn('no row of rooms has ever had am ', self.recompute('--from', '4d', '--table', 'rooms=am', '--yes', code=1))
        self.assertIn(
            'changed 0 results, added 1 and retracted 1', self.recompute('--from', '4d', '--table', 'rooms=ams', '--yes')
        )
        leased = bills(('Alder', 0, 2), ('Birch', 0, 1), ('Cedar', 1, 1), ('Birch', 1, 1))
        self.assertEqual(self.found.sums(), leased)
        self.use('ams/1', DAYS[1] + HOUR)
        eventually(self.found.sums, leased | bills(('Cedar', 1, 2)))

    def test_the_past_of_a_table_moves_to_another_cluster(self):
        self.let('ams/1,Alder', 'rio/1,Birch')
        self.start_bills(FILE)
        self.let('ams/1,Cedar', 'rio/1,Birch')
        eventually(self.stored_tenants, ['Alder', 'Birch', 'Cedar'])
        self.instance.kill()
        old, new = self.stage, self.open_stage(self.open_log('new-log'), 'new')
        self.assertIn('Copied 4 lookup table records', self.edgelog('migrate', new.brokers))
        self.stage = new
        new.topic('t', 2)
        for at in DAYS:  # as MirrorMaker does
            self.use('ams/1', at)
            self.use('rio/1', at)
        self.stage = old
        self.assertNotIn('give no result', self.edgelog('migrate', new.brokers))
        self.stage = new
        for key, value in self.stored().items():  # A first start is killed after it has written the rows again.
            if 'row' in value:
                new.send('edgelog.tables.bills', value, key=key)
        self.let('ams/1,Cedar', 'rio/1,Hazel')
        self.declare(BILLS.format(1), FILE)
        new.start()
        eventually(Marked(new, 'bills').sums, self.wanted)
        self.stage = old
        self.assertIn('keep the past that their lookup tables have there: bills', self.edgelog('migrate', new.brokers))

    def test_a_window_whose_events_have_stayed_in_the_former_cluster_gets_no_result(self):
        def declare(stage, *names):
            for name in names:
                stage.query(name, 'SELECT key, sum(n) AS n FROM t GROUP BY key', 'from.t.n = "integer"', 'window = "1d"')

        old, new = self.stage, self.open_stage(self.open_log('new-log'), 'new')
        declare(old, 'bills')
        self.use('ams/1', DAYS[0] + HOUR)
        instance = old.start()
        eventually(Marked(old, 'bills').sums, {('ams/1', DAYS[0]): 1})
        instance.kill()
        self.assertRegex(self.edgelog('migrate', new.brokers), 'give no result for windows that began before the move.*: bills')
        self.stage = new
        new.topic('t', 2)
        times = DAYS[0] - DAY, DAYS[0] + 2 * HOUR, DAYS[1]
        for at in times:
            self.use('ams/1', at)
        declare(new, 'bills', 'other')
        new.start()
        eventually(Marked(new, 'other').sums, {('ams/1', at // DAY * DAY): 1 for at in times})
        eventually(Marked(new, 'bills').sums, {('ams/1', DAYS[1]): 1})
        letters = new.results('edgelog.dead-letters')
        for words in ('has stayed in the former cluster', 'may lack late records'):
            eventually(lambda words=words: any(words in reason for reason in letters.values('reason')))

    def test_a_large_table_and_a_large_change_are_stored_in_bounded_transactions(self):
        def longest_transaction():
            offsets = [record.offset() for record in self.stored_records()]  # The end of each one takes an offset too.
            return max(collections.Counter(offset - number for number, offset in enumerate(offsets)).values())

        rooms = 25_000
        self.let('ams/1,Alder', 'rio/1,Birch', *(f'ber/{n},Elm' for n in range(rooms)))
        self.start_bills(FILE)
        self.let('ams/1,Cedar', 'rio/1,Birch', *(f'ber/{n},Fir' for n in range(rooms // 2)))
        wanted = {'Alder': 1, 'Birch': 1, 'Cedar': 1, 'Elm': rooms, 'Fir': rooms // 2}
        eventually(lambda: collections.Counter(self.stored_tenants()), wanted)
        self.instance.kill()
        self.instance.start()
        self.use('ams/1', DAYS[0] + HOUR)
        eventually(self.found.sums, self.wanted | bills(('Alder', 0, 2)))
        self.assertLess(longest_transaction(), 21_000)
        self.assertNotIn('bills:rooms:', self.stored())

    def test_the_rest_of_a_change_that_was_stored_in_part_counts_from_the_same_window(self):
        self.let('ams/1,Alder')
        self.stage.query('bills', BILLS.format(1), 'from.t.n = "integer"', 'window = "1d"', 'wait = "5d"', FILE)
        self.use('ams/1', DAYS[0])
        self.instance = self.stage.start()
        eventually(Marked(self.stage, 'bills').sums, bills(('Alder', 0, 1)))
        self.instance.kill()
        self.stage.send('edgelog.tables.bills', {'v': 1, 'table': 'rooms', 'noticed_ms': DAYS[1] + HOUR}, key='bills:rooms:')
        self.stage.flush()
        self.let('ams/1,Cedar')
        self.instance.start()
        eventually(self.stored_tenants, ['Alder', 'Cedar'])
        periods = {(value.get('from_ms'), value.get('until_ms')) for value in self.stored().values() if 'row' in value}
        self.assertEqual(periods, {(None, DAYS[1]), (DAYS[1], None)})
        self.assertNotIn('bills:rooms:', self.stored())

    def test_a_killed_command_leaves_no_examples_behind_and_can_be_repeated(self):
        self.let('ams/1,Alder', 'rio/1,Birch')
        self.start_bills(FILE)
        self.declare(BILLS.format(10), FILE)
        self.restart()
        self.stage.topic('edgelog.undone', **{'cleanup.policy': 'compact'})
        requests = self.stage.results('edgelog.undone').consumer
        self.instance.signal(signal.SIGSTOP)
        command = self.start('command', self.bin / 'edgelog', 'recompute', 'bills', '--from=10d', '--brokers', self.stage.brokers)
        harness.until(lambda: requests.poll(0.2), 'the request')
        command.kill()
        self.instance.signal(signal.SIGCONT)
        eventually(lambda: any(b'"examples":[{' in (record.value() or b'') for record in self.stored_records()))
        self.assertEqual([value for value in self.stored().values() if 'examples' in value], [])
        self.assertIn('changed 4 results', self.recompute('--from', '10d', '--yes'))

    def test_a_new_select_is_previewed_and_reaches_every_reader_without_alarms(self):
        total = 'SELECT sum(n) AS n FROM bills', 'from.bills.n = "integer"', 'window = "1d"', 'wait = "0"'
        self.stage.query('total', *total, 'alarm = "Billed"', 'start = "earliest"')
        self.stage.query('copy', 'SELECT key FROM t', 'from.t = {}')
        self.let('ams/1,Alder', 'rio/1,Birch')
        self.start_bills(FILE, 'split = true')
        totals, copy = Marked(self.stage, 'total'), self.folder / 'copy.db'
        self.start_reader(copy)
        eventually(totals.sums, {('', at): 2 for at in DAYS})
        self.let('ams/1,Cedar', 'rio/1,Birch')
        self.declare(BILLS.format(10) + " HAVING tenant <> 'Birch'", FILE, 'split = true')
        self.restart()

        preview = self.recompute('--from', 'start', '--dry-run')
        self.assertIn('would change 2 results, add 0 and retract 2', preview)
        self.assertRegex(preview, r'00:00:00 Alder: {"n":1} -> {"n":10}')
        self.assertIn('would change by: n +16.', preview)
        self.assertEqual(self.found.sums(), self.wanted)
        for said in ('changed 1 result, added 0 and retracted 1', 'changed 0 results'):
            self.assertIn(said, self.recompute('--from', 'start', '--to', '5d', '--yes'))
            self.assertEqual(self.found.sums(), bills(('Alder', 0, 10), ('Alder', 1, 1), ('Birch', 1, 1)))
            self.assertEqual(totals.sums(), {('', DAYS[0]): 10, ('', DAYS[1]): 2})
        self.assertEqual({frozenset(marks) for marks in totals.marks[2:]}, {frozenset({'edgelog.again'})})
        eventually(lambda: copied(copy), sorted(self.found.sums().items()))
        self.assertIn('in the past', self.recompute('--from', '2999-01-01', '--yes', code=2))
        self.assertIn('without windows', self.edgelog('recompute', 'copy', '--from', '1d', code=1))
        self.stage.delete_records('t', 1)
        self.assertIn('keep their results', self.recompute('--from', 'start', '--yes', code=1))
        self.assertEqual(self.found.sums(), bills(('Alder', 0, 10), ('Alder', 1, 10)))

    def test_the_manuals_consumer_keeps_the_results_of_two_queries_and_fills_a_new_file_from_the_start(self):
        for name, factor in (('bills', 1), ('tenfold', 10)):
            sql = f'SELECT key, sum(n) * {factor} AS n FROM t GROUP BY key'
            self.stage.query(name, sql, 'from.t.n = "integer"', 'window = "1d"', to='bills')
        self.use('ams/1', DAYS[0])
        self.stage.topic('bills')
        self.stage.start()
        for file in (self.folder / 'first.db', self.folder / 'second.db'):
            self.start_reader(file)
            eventually(lambda file=file: copied(file), [(('ams/1', DAYS[0]), n) for n in (1, 10)])

    def test_of_two_commands_at_once_the_earlier_gives_up_and_the_later_goes_on(self):
        self.let('ams/1,Alder', 'rio/1,Birch')
        self.start_bills(FILE)
        self.declare(BILLS.format(10), FILE)
        self.restart()
        self.stage.topic('edgelog.undone', **{'cleanup.policy': 'compact'})
        requests = self.stage.results('edgelog.undone').consumer
        command = self.bin / 'edgelog', 'recompute', 'bills', '--from', 'start', '--yes', '--brokers', self.stage.brokers
        self.instance.signal(signal.SIGSTOP)
        earlier = self.start('earlier', *command)
        harness.until(lambda: requests.poll(0.2), 'the first request')
        later = self.start('later', *command)
        self.assertEqual(earlier.child.wait(120), 1)
        self.assertIn('another `edgelog recompute`', earlier.tail())
        self.instance.signal(signal.SIGCONT)
        self.assertEqual(later.child.wait(120), 0, later.tail())
        self.assertEqual(self.found.sums(), dict.fromkeys(self.wanted, 10))

    def test_a_period_whose_results_have_expired_is_refused_also_after_the_retention_was_raised(self):
        self.stage.topic('bills', **{'retention.ms': str(5 * DAY)})
        self.let('ams/1,Alder', 'rio/1,Birch')
        self.start_bills(FILE)
        self.stage.delete_records('bills', 2)
        self.let('ams/1,Cedar', 'rio/1,Birch')
        eventually(self.stored_tenants, ['Alder', 'Birch', 'Cedar'])
        flags = '--table', 'rooms', '--yes'
        self.assertIn('could not be retracted', self.recompute('--from', '10d', *flags, code=1))
        for retention in ('365d', 'unlimited'):
            self.edgelog('topic', 'set', 'bills', '--retention', retention)
            self.assertIn('could not be retracted', self.recompute('--from', '10d', *flags, code=1))
        self.recompute('--from', '4d', *flags)
        self.assertEqual(self.found.sums(), bills(('Alder', 0, 1), ('Birch', 0, 1), ('Cedar', 1, 1), ('Birch', 1, 1)))

    def test_a_correction_of_windows_with_unknown_tables_is_a_fault_that_names_its_remedy(self):
        self.let('ams/1,Alder', 'rio/1,Birch')
        self.start_bills(FILE)
        self.declare(BILLS.format('max(floor)'), FILE)
        self.restart()
        self.use('ams/1', DAYS[0] + HOUR, 7)
        says(self.instance, 'bills', 'are not known')
        self.restart()
        remedy = says(self.instance, 'bills', '`edgelog (recompute bills .* --table rooms)`')[1].split()
        self.assertEqual(self.found.sums(), self.wanted)
        self.assertIn('are not known', self.edgelog('erase', 't', '--where', 'n=1', '--to', '5d', '--yes', code=1))
        self.assertIn('with --table rooms', self.recompute('--from', '10d', '--yes', code=1))
        self.edgelog(*remedy, '--yes')
        self.assertEqual(self.found.sums(), bills(('Alder', 0, 7), ('Alder', 1, 1), ('Birch', 1, 1)))
        self.instance.await_ready()

    def test_the_versions_of_a_topic_lose_its_erased_rows(self):
        self.stage.topic('rooms', **{'cleanup.policy': 'compact', 'min.compaction.lag.ms': str(DAY)})
        for key, tenant in (('ams/1', 'Alder'), ('rio/1', 'Birch')):
            self.stage.send('rooms', {'tenant': tenant}, key=key)
        self.start_bills('tables.rooms = { topic = "rooms", fields.tenant = "text" }')
        for key, tenant in (('ams/1', 'Cedar'), ('rio/1', 'Hazel')):
            self.stage.send('rooms', {'tenant': tenant}, key=key)
        eventually(lambda: self.stage.flush() or self.stored_tenants(), ['Alder', 'Birch', 'Cedar', 'Hazel'])
        self.use('rio/1', DAYS[1] + HOUR)
        eventually(self.found.sums, self.wanted | bills(('Birch', 1, 2)))
        erase = 'erase', 'edgelog.tables.bills', '--where', 'row.tenant=Birch', '--yes'
        self.assertIn('`edgelog recompute bills --from start`', self.edgelog(*erase, code=1))
        self.assertEqual(self.stored_tenants(), ['Alder', 'Cedar', 'Hazel'])
        self.recompute('--from', '1d', '--yes')
        self.edgelog(*erase, code=1)
        self.recompute('--from', 'start', '--yes')
        self.assertIn('The query bills is up to date', self.edgelog(*erase))
        self.assertNotIn('Birch', self.edgelog('consume', 'bills', '--from', 'start'))
        self.edgelog('erase', 'rooms', '--where', 'tenant=Alder', '--yes', code=1)
        self.assertEqual(self.stored_tenants(), ['Cedar', 'Hazel'])

    def test_an_sqlite_table_gets_back_its_twin_rows_and_its_exact_values(self):
        database = self.enterContext(contextlib.closing(sqlite3.connect(self.stage.dir / 'b.db', isolation_level=None)))
        database.executescript(
            "CREATE TABLE r (v COLLATE NOCASE); INSERT INTO r VALUES ('a'), ('a'), ('A'), (2), (2.5), (3.0), (x'00ff'), (NULL)"
        )
        values = (
            "SELECT (SELECT group_concat(q, ' ') FROM (SELECT quote(v) AS q FROM r ORDER BY 1)) || ' ' || count(*) AS n FROM t"
        )
        self.declare(values, 'tables.r = "b.db"')
        self.use('ams/1', DAYS[0])
        self.instance, found, first = self.stage.start(), Marked(self.stage, 'bills'), "'A' 'a' 'a' 2 2.5 3.0 NULL X'00FF'"
        eventually(found.sums, {('', DAYS[0]): f'{first} 1'})
        database.executescript("DELETE FROM r WHERE rowid <> 3; INSERT INTO r VALUES ('a'), ('b'), ('b')")
        self.restart()
        self.use('ams/1', DAYS[0])
        eventually(found.sums, {('', DAYS[0]): f'{first} 2'})
        self.recompute('--from', 'start', '--table', 'r', '--yes')
        self.assertEqual(found.sums(), {('', DAYS[0]): "'A' 'a' 'b' 'b' 2"})
