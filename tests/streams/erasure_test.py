"""Running queries obey `edgelog erase` and `edgelog import --undo`, and the commands say what they could not do."""

import json
import subprocess
from datetime import UTC, datetime

from tests.streams import live
from tests.streams.buildings import DAY, HOUR
from tests.streams.past_test import TODAY, Marked
from tests.streams.stage import eventually, now

CARD = 'from.t.card = "integer"'
COUNTS = 'SELECT key, count(*) AS n FROM t GROUP BY key', CARD
BILLS = 'SELECT tenant AS key, sum(price) AS n FROM t JOIN rooms ON room = t.key GROUP BY tenant', 'from.t = {}'
DAYS = TODAY - 9 * DAY, TODAY - 3 * DAY


class Erasures(live.TestCase):
    def setUp(self):
        super().setUp()
        self.stage = self.open_stage(self.open_log())
        self.stage.topic('t')

    def enter(self, key: str, at: int, card: int) -> None:
        self.stage.send('t', {'card': card}, at, key=key)
        self.stage.flush()

    def edgelog(self, *words: object, code: int = 0) -> subprocess.CompletedProcess[str]:
        done = self.call('edgelog', *words, '--brokers', self.stage.brokers)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def erase(self, *flags: str, topic: str = 't', code: int = 0) -> str:
        done = self.edgelog('erase', topic, '--where', 'card=7', '--yes', *flags, code=code)
        return done.stdout + done.stderr

    def shown(self, topic: str) -> list[tuple[str, dict]]:
        return [
            (one['key'], one['value']) for one in map(json.loads, self.edgelog('consume', topic, '--json').stdout.splitlines())
        ]

    def reprice(self, price: int) -> None:
        (self.stage.dir / 'new').write_text(
            f'room,tenant,price\nams/1,Alder,{price}\nams/2,Birch,{price}\nams/old,Cedar,{price}\n'
        )
        (self.stage.dir / 'new').rename(self.stage.dir / 'rooms.csv')

    def start_bills(self) -> tuple[Marked, dict]:
        """Two tenants have bills at a price of 10, and then the price becomes 30."""
        self.stage.query('bills', *BILLS, 'window = "1d"', 'tables.rooms = "rooms.csv"')
        self.reprice(10)
        for at in DAYS:
            self.enter('ams/1', at, 1)
            self.enter('ams/2', at + 1, 2)
        self.enter('ams/1', DAYS[0] + 2, 7)
        self.instance = self.stage.start()
        found = Marked(self.stage, 'bills')
        wanted = {(tenant, at): 10 for tenant in ('Alder', 'Birch') for at in DAYS} | {('Alder', DAYS[0]): 20}
        eventually(found.sums, wanted)
        self.instance.stop()
        self.reprice(30)
        self.instance.start()
        return found, wanted

    def test_windows_are_corrected_down_a_chain_without_alarms_and_once(self):
        stage = self.stage
        stage.query('hours', *COUNTS, 'window = "1h"', 'wait = "0"')
        sums = 'SELECT key, sum(n) AS n FROM hours GROUP BY key', 'from.hours.n = "integer"'
        stage.query('days', *sums, 'window = "1d"', 'alarm = "Used"', 'start = "earliest"')
        stage.query('total', *COUNTS, 'window = "1200mo"', 'early = "100ms"', 'alarm = "Used"', 'start = "earliest"')
        stage.query('doors', 'SELECT key, 1 AS n FROM t', CARD)
        stage.query('copied', 'SELECT key, sum(n) AS n FROM doors GROUP BY key', 'from.doors.n = "integer"', 'window = "1d"')
        stage.query('cards', 'SELECT card AS key, count(*) AS n FROM t GROUP BY card', CARD, 'window = "1d"', 'keep = "30d"')
        for at in DAYS:
            self.enter('ams/1', at, 1)
            self.enter('ams/1', at + HOUR, 7)
        self.enter('ams/2', DAYS[1] + HOUR, 2)
        instance = stage.start()
        days, total, copied = (Marked(stage, name) for name in ('days', 'total', 'copied'))

        def kept() -> set[str]:
            return {one['key'] for one in instance.json('/results/cards').get('results', [])}

        wanted = {('ams/1', at): 2 for at in DAYS} | {('ams/2', DAYS[1]): 1}
        totals = {('ams/1', 0): 4, ('ams/2', 0): 1}
        eventually(lambda: (days.sums(), copied.sums(), total.sums(), kept()), (wanted, wanted, totals, {'1', '2', '7'}))
        before = len(days.marks), len(total.marks)

        for _ in range(2):
            said = self.erase()
            for name in ('hours', 'days', 'total', 'doors', 'copied', 'cards'):
                self.assertIn(f'The query {name} is up to date', said)
            wanted = dict.fromkeys(wanted, 1)
            self.assertEqual((days.sums(), copied.sums(), total.sums()), (wanted, wanted, totals | {('ams/1', 0): 2}))
            self.assertEqual(days.marks[before[0] :] + total.marks[before[1] :], [{'edgelog.again'}] * 3)
            self.assertEqual({key for key, _ in self.shown('cards')}, {'1', '2'})
            self.assertEqual(sorted(key for key, _ in self.shown('doors')), ['ams/1', 'ams/1', 'ams/2'])
        eventually(kept, {'1', '2'})

        instance.kill()
        instance.start()
        self.enter('ams/1', DAYS[0] + HOUR, 3)
        eventually(days.sums, wanted | {('ams/1', DAYS[0]): 2})

    def test_a_result_that_names_the_person_is_retracted_for_consumers_and_hidden_from_readers(self):
        self.stage.query('cards', 'SELECT card AS key, card, count(*) AS n FROM t GROUP BY card', CARD, 'window = "1d"')
        self.enter('ams/1', DAYS[0], 1)
        self.enter('ams/1', DAYS[0] + 1, 7)
        instance, found = self.stage.start(), self.stage.results('cards')
        eventually(lambda: found.values('card'), [1, 7])
        instance.stop()
        self.assertIn('no edgelog-streams runs it', self.erase('--wait', '1s', code=1))
        instance.start().await_ready()
        self.assertIn('The query cards is up to date', self.erase())
        self.assertEqual({key for key, _ in found.final()}, {'1'})
        self.assertEqual([key for key, _ in self.shown('cards')], ['1'])

    def test_a_condition_applies_to_the_columns_that_carry_its_field(self):
        stage, day = self.stage, 'window = "1d"'
        stage.topic('u')
        stage.query('counts', 'SELECT key, count(card) AS card FROM t GROUP BY key', CARD, day)
        stage.query('last', 'SELECT key, max(card) AS badge FROM t GROUP BY key', CARD, day)
        stage.query('chained', 'SELECT key, max(badge) AS who FROM last GROUP BY key', 'from.last.badge = "integer"', day)
        mixed = 'SELECT key, max(v) AS card FROM (SELECT key, card AS v FROM t UNION ALL SELECT key, floor FROM u) GROUP BY key'
        stage.query('mixed', mixed, CARD, 'from.u.floor = "integer"', day)
        stage.query('shared', 'SELECT key, card FROM t', CARD)
        stage.query('sharer', 'SELECT key, floor AS card FROM u', 'from.u.floor = "integer"', to='shared')
        stage.query('alarms', 'SELECT key, card FROM t', CARD)
        stage.query('lifts', 'SELECT key, floor FROM u', 'from.u.floor = "integer"', to='alarms')
        stage.send('u', {'floor': 7}, DAYS[0] + 20, key='ams/lift')
        for second in range(7):
            self.enter('ams/2', DAYS[0] + second, 2)
        self.enter('ams/1', DAYS[0] + 10, 1)
        self.enter('ams/1', DAYS[0] + 11, 7)
        stage.start()

        def keys_with_7(topic: str) -> set[str]:
            return {key for key, value in self.shown(topic) if 7 in value.values()}

        both = {'ams/1', 'ams/lift'}
        before = {'counts': {'ams/2'}, 'last': {'ams/1'}, 'chained': {'ams/1'}, 'mixed': both, 'shared': both, 'alarms': both}
        for topic in before:
            stage.results(topic)
        eventually(lambda: {topic: keys_with_7(topic) for topic in before}, before)
        preview, said = self.erase('--dry-run'), self.erase()
        after = before | {'last': set(), 'chained': set(), 'mixed': {'ams/lift'}, 'alarms': {'ams/lift'}}
        self.assertEqual({topic: keys_with_7(topic) for topic in before}, after)
        self.assertIn('The results in chained carry card in the column who.', preview)
        self.assertIn('No column of the results in counts is known to carry card', preview)
        for topic in ('counts', 'mixed', 'shared'):
            self.assertRegex(said, f'of {topic} with the value in another field: .* with that column in --where')

    def test_a_field_is_followed_through_functions_joins_and_the_key(self):
        stage, day = self.stage, 'window = "1d"'
        stage.topic('u')
        fields = 'from.t = { card = "integer", guest = "json", cards = "json" }', 'from.u = { id = "integer", card = "integer" }'
        sql = """WITH seen(k, c, g, place) AS (SELECT key, card, guest, split_part(key, '/', 1) FROM t)
            SELECT CAST(c AS TEXT) AS key, k AS door, place, g, lower(g ->> '$.mail') AS mail, c + 1 AS next, u.id AS same,
                   u.card AS other, coalesce(c, 0) AS known, (SELECT max(value) FROM t, json_each(cards)) AS one
            FROM seen JOIN u ON u.id = c AND u.card > 0"""
        stage.query('wide', sql, *fields, day)
        stage.send('t', {'card': 7, 'guest': {'mail': 'a'}, 'cards': [7]}, DAYS[0], key='ams/1')
        stage.start().await_ready()
        for field, columns in (
            ('card', 'columns key, known, same'),
            ('guest.mail', 'columns g.mail, mail'),
            ('cards', 'column one'),
            ('key', 'column door'),
            ('site', 'column place'),
        ):
            said = self.edgelog('erase', 't', '--where', f'{field}=7', '--dry-run').stdout
            self.assertIn(f'The results in wide carry {field} in the {columns}.', said)

    def test_results_of_unknown_origin_stay_and_are_listed_with_their_step(self):
        stage = self.stage
        for name in ('old', 'gone'):
            stage.query(name, 'SELECT key, card FROM t GROUP BY key, card', CARD, 'window = "1d"')
        self.enter('ams/1', DAYS[0], 7)
        instance, found = stage.start(), [stage.results(name) for name in ('old', 'gone')]
        eventually(lambda: [results.values('card') for results in found], [[7], [7]])
        instance.stop()
        stage.delete_group('edgelog-streams.gone')
        stage.drop_from_checkpoints('old', 't', 'origins')
        said = self.erase('--wait', '0s', code=1)
        self.assertIn('1 event of old with the value in another field', said)
        self.assertRegex(said, 'Any such results in gone, of a query that no longer writes there: .*command for gone')
        self.assertEqual((len(self.shown('old')), len(self.shown('gone'))), (1, 1))
        self.erase(topic='gone')
        self.assertEqual(self.shown('gone'), [])

    def test_an_undone_import_reprices_no_result_and_leaves_no_copies(self):
        self.stage.query('doors', 'SELECT key, 1 AS n FROM t', 'from.t = {}')
        found, wanted = self.start_bills()
        file = self.folder / 'old.json'
        file.write_text(''.join(json.dumps({'time': at, 'device': 'old', 'card': 5}) + '\n' for at in DAYS))
        words = 'import', file, '--site', 'ams', '--topic', 't', '--yes'
        self.assertRegex(self.edgelog(*words).stderr, r'edgelog recompute bills --from \S+ --table TABLE=ams')
        eventually(found.sums, wanted | {('Cedar', at): 10 for at in DAYS})
        eventually(lambda: len(self.shown('doors')), 7)
        self.edgelog(*words, '--undo')
        eventually(found.sums, wanted)
        self.assertEqual(len(self.shown('doors')), 5)

    def test_an_erasure_in_an_open_window_raises_no_alarm_and_mutes_none(self):
        stage = self.stage
        stage.topic('opened')
        unbadged = 'SELECT key, 1 AS n FROM opened WHERE key NOT IN (SELECT key FROM t)'
        lines = CARD, 'from.opened = {}', 'window = "1h"', 'alarm = "No badge"', 'start = "earliest"'
        stage.query('unbadged', unbadged, *lines, 'wait = "3d"')
        for door in ('front', 'side', 'back'):
            stage.send('opened', {}, TODAY - DAY, key=f'ams/{door}')
        self.enter('ams/front', TODAY - DAY, 7)
        self.enter('ams/side', TODAY - DAY, 1)
        instance, found = stage.start().await_ready(), Marked(stage, 'unbadged')
        self.erase()
        self.assertEqual(instance.stop(), 0)
        stage.query('unbadged', unbadged, *lines)
        instance.start()
        eventually(
            lambda: {key: marks for (key, _), marks in zip(found.all(), found.marks, strict=True)},
            {'ams/back': {'edgelog.alarm'}, 'ams/front': {'edgelog.again'}},
        )

    def test_an_erasure_raises_no_alarm_behind_other_queries_and_mutes_none(self):
        """Badges are counted by reader, and a table gives their doors. The erasure finds one count open, and one closed."""
        stage = self.stage
        stage.topic('opened')
        (stage.dir / 'readers.csv').write_text('reader,door\nams/r1,ams/front\nams/r2,ams/side\n')
        usual = 'window = "1h"', 'start = "earliest"'

        def write_queries(*waits: str) -> None:
            stage.query('open', *COUNTS, *usual, *waits)
            for counts in ('open', 'closed'):
                sql = f"""SELECT key, 1 AS n FROM opened GROUP BY key HAVING count(*) >
                    (SELECT total(n) FROM {counts} JOIN readers ON reader = {counts}.key WHERE door = opened.key)"""
                lines = f'from.{counts}.n = "integer"', 'from.opened = {}', 'tables.readers = "readers.csv"', 'alarm = "No badge"'
                stage.query(f'behind_{counts}', sql, *lines, *usual, *waits)

        write_queries('wait = "3d"')
        stage.query('closed', *COUNTS, *usual)
        stage.query('few', 'SELECT key FROM open WHERE n < 2', 'from.open.n = "integer"', 'alarm = "Few"', usual[1])
        for door in ('front', 'front', 'side', 'back'):
            stage.send('opened', {}, TODAY - DAY, key=f'ams/{door}')
        for reader, card in (('ams/r1', 7), ('ams/r1', 1), ('ams/r2', 2)):
            self.enter(reader, TODAY - DAY, card)
        instance = stage.start().await_ready()
        found = {name: Marked(stage, name) for name in ('closed', 'behind_open', 'behind_closed', 'few')}
        eventually(found.pop('closed').sums, {('ams/r1', TODAY - DAY): 2, ('ams/r2', TODAY - DAY): 1})
        self.erase()
        self.assertEqual(instance.stop(), 0)
        write_queries()
        instance.start()

        def alarming(results: Marked) -> dict[str, bool]:
            return {key: 'edgelog.alarm' in marks for (key, _), marks in zip(results.all(), results.marks, strict=True)}

        doors = {'ams/front': False, 'ams/back': True}
        wanted = {'behind_open': doors, 'behind_closed': doors, 'few': {'ams/r1': False, 'ams/r2': True}}
        eventually(
            lambda: {name: set(alarming(one)) for name, one in found.items()}, {name: set(one) for name, one in wanted.items()}
        )
        self.assertEqual({name: alarming(one) for name, one in found.items()}, wanted)

    def test_a_late_door_whose_badge_is_erased_raises_no_alarm(self):
        """The query has the rows of the second window in memory, and reads the first from the log."""
        stage, times = self.stage, (TODAY - 9 * DAY, TODAY - DAY)
        stage.topic('opened')
        unbadged = 'SELECT key, 1 AS n FROM opened WHERE key NOT IN (SELECT key FROM t)'
        lines = CARD, 'from.opened = {}', 'window = "1h"', 'late = "5d"', 'alarm = "No badge"', 'start = "earliest"'
        stage.query('unbadged', unbadged, *lines)
        stage.send('opened', {}, TODAY - 4 * DAY, key='ams/first')
        for at in times:
            self.enter('ams/front', at, 7)
        self.erase()
        stage.start()
        found, wanted = Marked(stage, 'unbadged'), {('ams/first', TODAY - 4 * DAY): True}

        def alarming():
            results = zip(found.all(), found.marks, strict=True)
            return {(key, row['window_start_ms']): 'edgelog.alarm' in marks for (key, row), marks in results}

        eventually(alarming, wanted)
        for at in times:
            for door in ('front', 'back'):
                stage.send('opened', {}, at, key=f'ams/{door}')
                wanted[f'ams/{door}', at] = door == 'back'
        stage.flush()
        eventually(alarming, wanted)

    def test_the_next_holder_keeps_the_windows_that_look_back_into_the_period(self):
        self.stage.query('use', 'SELECT key, total(consumption(card)) AS n FROM t GROUP BY key', CARD, 'window = "1d"')
        for hours in range(1, 72, 6):
            self.enter('ams/1', DAYS[0] + hours * HOUR, 100 + hours)
        self.stage.start()
        eventually(Marked(self.stage, 'use').sums, {('ams/1', DAYS[0] + day * DAY): n for day, n in enumerate((18, 24, 24))})
        moved = datetime.fromtimestamp((DAYS[0] + DAY) / 1000, UTC).isoformat()
        self.edgelog('erase', 't', '--where', 'key=ams/1', '--to', moved, '--yes')
        left = {value['window_start_ms']: value.get('n') for _, value in self.shown('use')}
        self.assertEqual(left, {DAYS[0] + DAY: 18, DAYS[0] + 2 * DAY: 24})

    def test_a_window_that_two_holders_share_is_computed_from_the_events_that_stay(self):
        self.stage.query('days', *COUNTS, 'window = "1d"')
        for hour in (1, 2, 13, 25, 30, 49):
            self.enter('ams/1', DAYS[0] + hour * HOUR, 7)
        self.stage.start()
        eventually(Marked(self.stage, 'days').sums, {('ams/1', DAYS[0] + day * DAY): n for day, n in enumerate((3, 2, 1))})
        first, last = (datetime.fromtimestamp((DAYS[0] + hour * HOUR) / 1000, UTC).isoformat() for hour in (12, 28))
        self.edgelog('erase', 't', '--where', 'key=ams/1', '--from', first, '--to', last, '--yes')
        left = sorted((value['window_start_ms'], value.get('n')) for _, value in self.shown('days'))
        self.assertEqual(left, [(DAYS[0] + day * DAY, n) for day, n in enumerate((2, 1, 1))])

    def test_results_that_also_rest_on_another_topic_are_computed_from_its_events(self):
        stage = self.stage
        stage.topic('u')
        both = 'SELECT key, count(*) AS n FROM (SELECT key FROM t UNION ALL SELECT key FROM u) GROUP BY key'
        stage.query('days', both, CARD, 'from.u = {}', 'window = "1d"')
        for key in ('ams/1', 'ams/2'):
            for topic, at in (('t', DAYS[0]), ('u', DAYS[0] + 1), ('t', DAYS[1]), ('u', DAYS[1] - DAY)):
                stage.send(topic, {'card': 7}, at, key=key)
        stage.flush()
        stage.start()
        counts = {DAYS[0]: 2, DAYS[1] - DAY: 1, DAYS[1]: 1}
        eventually(Marked(stage, 'days').sums, {(key, at): n for key in ('ams/1', 'ams/2') for at, n in counts.items()})

        def shown(wanted: str) -> list[tuple[int, int]]:
            return sorted((value['window_start_ms'], value['n']) for key, value in self.shown('days') if key == wanted)

        words = 'erase', 't', '--where', 'key=ams/1'
        self.assertRegex(self.edgelog(*words, '--dry-run').stdout, 'days also rest on u, .* would be computed again')
        self.edgelog(*words, '--yes')
        self.assertEqual((shown('ams/1'), shown('ams/2')), ([(DAYS[0], 1), (DAYS[1] - DAY, 1)], list(counts.items())))

        stage.delete_records('u', 1)
        words = 'erase', 't', '--where', 'key=ams/2'
        self.assertRegex(self.edgelog(*words, '--dry-run').stdout, 'Those before .* cannot be computed again')

    def test_the_next_tenant_has_results_although_a_table_gives_their_key(self):
        self.stage.query(
            'rents',
            'SELECT room AS key, price AS n FROM t JOIN rooms ON room = t.key',
            'from.t = {}',
            'tables.rooms = "rooms.csv"',
        )
        self.reprice(10)
        self.enter('ams/1', DAYS[0], 7)
        self.stage.start()
        found = self.stage.results('rents')
        eventually(lambda: found.values('n'), [10])
        said = self.edgelog('erase', 't', '--where', 'key=ams/1', '--yes').stdout
        self.assertIn('file that is a lookup table of rents: remove it from that file', said)
        self.assertEqual(self.shown('rents'), [])
        self.enter('ams/1', now(), 1)
        eventually(lambda: found.values('n'), [10, 10])
        self.edgelog('lake', 'erasures', '--repeat', '/dev/null', '--yes')  # It hides all that the stored requests cover.
        self.assertEqual(self.shown('rents'), [('ams/1', {'n': 10})])

    def test_a_window_that_has_lost_records_keeps_its_result_and_is_reported(self):
        self.stage.query('days', *COUNTS, 'window = "1d"')
        self.stage.query('total', *COUNTS, 'window = "1200mo"', 'early = "100ms"')
        for at, card in ((DAYS[0], 1), (DAYS[0] + 1, 2), (DAYS[0] + 2, 7), (DAYS[1], 1), (DAYS[1] + 1, 7)):
            self.enter('ams/1', at, card)
        self.stage.start()
        found = Marked(self.stage, 'days')
        eventually(found.sums, {('ams/1', DAYS[0]): 3, ('ams/1', DAYS[1]): 2})
        eventually(Marked(self.stage, 'total').sums, {('ams/1', 0): 5})
        self.assertNotIn('open windows', self.erase('--dry-run'))
        self.stage.delete_records('t', 1)
        self.assertIn('The open windows of total cannot be computed again', self.erase('--dry-run'))
        self.assertRegex(self.erase(), 'query days in days .*cannot be computed again: .*delete the topic days')
        self.assertEqual(found.sums(), {('ams/1', DAYS[0]): 3, ('ams/1', DAYS[1]): 1})

    def test_tables_and_previous_forget_the_person(self):
        stage = self.stage
        stage.topic('people', **{'cleanup.policy': 'compact'})
        table = 'tables.people = { topic = "people", fields = { card = "integer", name = "text" } }'
        stage.query('names', 'SELECT name AS n FROM t LEFT JOIN people USING (card)', CARD, table)
        stage.query('visits', "SELECT card AS key, card, coalesce(previous(card, 'n'), 0) + 1 AS n FROM t", CARD)
        stage.send('people', {'card': 7, 'name': 'Ada'}, key='7')
        for card in (7, 1):
            self.enter('ams/1', now(), card)
        stage.start()
        names, visits = stage.results('names'), stage.results('visits')
        eventually(lambda: (len(names.all()), len(visits.all())), (2, 2))
        said = self.erase(topic='t,people')
        for name in ('names', 'visits'):
            self.assertRegex(said, f'query {name} in {name} .*cannot be computed again')
        for card in (7, 1):
            self.enter('ams/1', now() + 1, card)
        eventually(lambda: [value['n'] for _, value in names.all()], ['Ada', None, None, None])
        eventually(lambda: [(key, value['n']) for key, value in visits.all()[2:]], [('7', 1), ('1', 2)])

    def test_kills_in_the_middle_lose_and_repeat_nothing(self):
        stage, hours = self.stage, range(DAYS[0], DAYS[0] + 150 * HOUR, HOUR)
        stage.query('hours', *COUNTS, 'window = "1h"')
        for at in hours:
            for second in range(100):
                stage.send('t', {'card': second % 10}, at + second * 1000, key=f'ams/{second // 50}')
        instance, found = stage.start(), Marked(stage, 'hours')
        places = [(f'ams/{door}', at) for door in (0, 1) for at in hours]
        eventually(found.sums, dict.fromkeys(places, 50))
        instance.stop()
        self.erase('--wait', '0s', code=1)
        for kills in (1, 2):
            instance.start()
            eventually(
                lambda kills=kills: (
                    instance.log.read_text().count('reading the log again') >= kills or len(found.all()) > len(places)
                )
            )
            instance.kill()
        instance.start().await_ready()
        self.assertIn('The query hours is up to date', self.erase())
        self.assertEqual(found.sums(), dict.fromkeys(places, 45))
