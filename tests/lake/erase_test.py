"""`edgelog erase` takes a person from each of edgelog's readers, with or without a lake, and nobody else."""

import json
import re
import sqlite3
import time
from contextlib import closing

import pytest
from procs import write_text

from tests.lake.running import Queries
from tests.lake.union import Lake
from tests.lake.union_test import DAY_MS, UnionTest
from tests.support.harness import until

EARLIER_MS = int(time.time() * 1000) - DAY_MS
REQUESTS = 'edgelog.connect.erasures'


def entries(cards, first=0, **more):
    return [{'key': 'north/hall', 'value': json.dumps({'n': first + i, 'card': card}), **more} for i, card in enumerate(cards)]


class Erase(UnionTest):
    def erase(self, *words):
        return self.world.edgelog('erase', 'climate', *words, '--yes')

    def consumed(self, topic='climate'):
        return [json.loads(line) for line in self.world.edgelog('consume', topic, '--values').splitlines()]

    def assert_readers_find(self, numbers):
        self.assert_questions_find(numbers)
        self.assertEqual(self.numbers(), numbers)

    def test_a_list_of_cards_leaves_a_topic_without_a_lake_and_a_second_run_changes_nothing(self):
        world = self.world
        world.produce('climate', entries(['Zq-17', 'Zq-170', 'Zq-18', 'Zq-19']))
        world.produce('climate', [{'key': 'north/hall', 'value': '{"n":4,"note":"found Zq-17"}'}])
        self.assertEqual(self.numbers(), [0, 1, 2, 3, 4])
        listed = write_text(self.folder / 'cards.txt', '\ufeffName;Card\r\n"Doe, J";"Zq-17"\r\n\r\nRoe;Zq-18\r\nPoe;Zq-81\r\n')
        cards = ['--field', 'card', '--values-file', listed]
        self.assertIn('would lose 2 of 5 events', world.edgelog('erase', 'climate', *cards, '--dry-run'))
        self.assertNotEqual(world.run('erase', 'climate', *cards).returncode, 0)
        mistyped = world.run('erase', 'climate', '--where', 'crad=Zq-17', '--yes')
        self.assertEqual((mistyped.returncode, 'has the field crad' in mistyped.stderr), (2, True), mistyped.stderr)
        self.assertEqual((len(self.consumed()), self.consumed(REQUESTS)), (5, []))

        said = self.erase(*cards)
        self.assertIn('Erased 2 events of climate', said)
        self.assertEqual(re.findall('Found no .*', said), [f'Found no event with the card "Zq-81" ({listed}:5).'])
        self.assertRegex(said, r'2 hidden events in the log of climate.*after 20\d\d-')
        self.assertRegex(said, r'1 event of climate with the value in another field.*--anywhere')
        self.assert_readers_find([1, 3, 4])
        self.assertEqual([event['n'] for event in self.consumed()], [1, 3, 4])
        places = self.consumed('edgelog.undone')
        self.assertIn('nothing to erase', self.erase(*cards))
        self.assertEqual((self.consumed('edgelog.undone'), self.numbers()), (places, [1, 3, 4]))
        self.assertNotIn('Zq-1', repr([places, self.consumed(REQUESTS), world.trail()]))
        world.await_entry(action='erase', topic='climate', detail='edgelog erase finished')

    def test_conditions_that_nothing_can_meet_and_unclear_lists_are_refused(self):
        self.world.produce('climate', entries(['A', 'B']))

        def listing(name, text):
            return '--field', 'card', '--values-file', write_text(self.folder / name, text)

        for words, says in (
            (('--where', 'card=A', '--where', 'Card=B'), 'two conditions on Card'),
            (('--where', 'site=south', '--where', 'key=north/hall'), 'key and site contradict'),
            (('--where', 'device=attic', '--where', 'key=north/hall'), 'key and device contradict'),
            (('--where', 'key=north/*'), 'without a final *'),
            (listing('wide', 'A\nB,C\n'), 'wide:2: expected one value'),
            (listing('open', '"A\nB\n'), 'open:1: a quote is not closed'),
        ):
            done = self.world.run('erase', 'climate', *words, '--yes')
            self.assertEqual((done.returncode, says in done.stderr), (2, True), done.stderr)
        self.assertIn('Erased 2 events', self.erase(*listing('saved', '"A";\n="B";\n')))

    def test_a_key_takes_its_rooms_from_the_log_and_the_lake_and_a_site_leaves_all_topics(self):
        world = self.world
        keys = ['north/flat-2', 'north/flat-2/bath', 'north/flat-20', 'south/flat-2/bath']
        self.archive([{'key': key, 'value': json.dumps({'n': n})} for n, key in enumerate(keys)])
        world.produce('doors', [{'key': key, 'value': json.dumps({'n': n})} for n, key in enumerate(keys)])
        world.edgelog('topic', 'create', 'edgelog.pipeline', '--partitions', '1', '--compact', '--if-absent')
        for topic in ('climate', 'doors'):  # the export of a building that leaves
            exported = world.edgelog('consume', topic, '--key', 'north', '--from', '2000-01-01', '--json').splitlines()
            counted = world.edgelog(
                'query', f"SELECT count(*) AS n FROM {topic} WHERE site = 'north'", '--from', '2000-01-01', '--json'
            )
            self.assertEqual(([json.loads(line)['key'] for line in exported], json.loads(counted)), (keys[:3], {'n': 3}))
        self.assertIn('devices.csv', self.erase('--where', 'key=north/flat-2'))
        self.assert_readers_find([2, 3])
        world.edgelog('erase', '*', '--where', 'site=north', '--yes')
        self.assertEqual((self.numbers(), self.consumed('doors')), ([3], [{'n': 3}]))

    def test_a_date_is_the_sites_and_is_refused_where_zones_differ(self):
        world, midnight_ms = self.world, 1_709_247_600_000  # 1 March 2024 in Amsterdam
        world.start_gateway(['north'])
        world.start_agent('north')
        until(lambda: world.run('losses', '--site', 'north').returncode == 0, 'the site is known')
        world.edgelog('topic', 'create', 'edgelog.sites', '--compact', '--if-absent', '--partitions', '1')

        def label(site, zone):
            labels = json.dumps({'v': 1, 'labels': {'zone': zone}})
            world.edgelog('produce', 'edgelog.sites', '--key', f'labels/{site}', lines=labels + '\n')

        def counted(*words):
            return world.run('erase', 'climate', *words, '--to', '2024-03-01', '--dry-run', '--json', TZ='UTC')

        world.edgelog('topic', 'set', 'climate', '--retention', 'unlimited', '--yes')
        world.produce('climate', entries('A', timestamp=midnight_ms - 1) + entries('A', 1, timestamp=midnight_ms))
        label('north', 'Europe/Amsterdam')
        self.assertEqual(json.loads(counted('--where', 'card=A').stdout)['events'], 1)
        label('south', 'America/Lima')
        self.assertEqual(json.loads(counted('--where', 'key=north/hall').stdout)['events'], 1)
        shown = world.run('consume', 'climate', '--key', 'north', '--from', '2024-03-01', '--values', TZ='UTC')
        self.assertEqual([json.loads(line)['n'] for line in shown.stdout.splitlines()], [1])
        asked = json.loads(world.run('losses', '--site', 'north', '--from', '2024-03-01', '--json', TZ='UTC').stdout)
        self.assertEqual(asked['from_ms'], midnight_ms)
        for refused in (counted('--where', 'card=A'), world.run('consume', 'climate', '--from', '2024-03-01')):
            self.assertEqual((refused.returncode, 'different time zones' in refused.stderr), (2, True), refused.stderr)

    def test_a_place_in_the_restored_log_hides_no_row_that_the_log_has_lost(self):
        world = self.world
        lake = self.archive(entries('C', timestamp=EARLIER_MS))
        backup = world.back_up()
        world.produce('climate', entries('B', 1, timestamp=EARLIER_MS))
        lake.catch_up('climate')
        lake.process.stop()
        world.restore(backup, '--yes', in_place=True)
        lake.start()
        world.produce('climate', entries('A', 2, timestamp=EARLIER_MS))  # It gets the offset and the time of B.
        until(lambda: sorted(row['n'] for row in world.ask('SELECT n FROM climate')) == [0, 1, 2], 'the lake gives the lost row')
        self.erase('--where', 'card=A')
        self.assertEqual(sorted(row['n'] for row in world.ask('SELECT n FROM climate')), [0, 1])

    def test_a_late_event_leaves_the_lake_and_the_readers_but_the_next_holder_stays(self):
        world = self.world
        lake = self.archive(entries(['A', 'B'], timestamp=EARLIER_MS))
        world.produce('climate', entries(['A', 'B'], 2))
        lake.catch_up('climate')
        self.assertIn(
            'Erased 2 rows of climate from the lake years.', self.erase('--where', 'card=A', '--worker-config', lake.file)
        )
        self.assert_readers_find([1, 3])
        world.produce('climate', entries(['A', 'B'], 4, timestamp=EARLIER_MS) + entries(['A'], 6))
        until(lambda: self.numbers() == [1, 3, 5, 6], self.numbers)
        lake.catch_up('climate')
        self.assert_readers_find([1, 3, 5, 6])
        stored = world.edgelog(
            'lake', 'erase', 'climate', '--where', 'card=A', '--dry-run', '--json', '--worker-config', lake.file
        )
        self.assertEqual(json.loads(stored)['rows'], 1)

    def test_a_stopped_lake_or_sink_fails_the_command(self):
        world = self.world
        world.produce('climate', entries(['A', 'B']))
        sink = f'union_read = true\n[sink.db]\ntopics = ["climate"]\ndatabase = "sqlite:{self.folder}/sink.db"'
        lake = Lake(world, 'years', ['climate']).start(sink)
        lake.catch_up('climate')
        until(lambda: '"committed":2' in world.run('group', 'describe', 'connect-db', '--json').stdout, 'the sink has read')
        lake.process.stop()
        done = world.run('erase', 'climate', '--where', 'card=A', '--wait', '1s', '--yes')
        self.assertEqual((done.returncode, 'the lake years has not finished' in done.stderr), (1, True), done.stderr)
        self.assertIn('the sink db may still have rows of climate', done.stderr)
        self.assertEqual([event['n'] for event in self.consumed()], [1])

    def test_dead_letters_go_too_and_ordinary_readers_get_no_hash(self):
        world = self.world
        world.add_user('bi', 'reader', '--topics', '*')
        world.produce('climate', entries(['A']))
        letters = [
            {'agent': 'north', 'payload': '{"card":"A"}'},
            {'agent': 'north', 'payload': '{"card":"B","grade":"A"}'},
            {'query': 'q', 'topic': 'climate', 'key': 'north/hall', 'value': '{"card":"A"}'},
            {'query': 'q', 'topic': 'doors', 'key': 'north/hall', 'value': '{"card":"A"}'},
        ]
        world.edgelog('topic', 'create', 'edgelog.dead-letters', '--partitions', '1', '--if-absent')
        world.produce('edgelog.dead-letters', [{'key': 'north/hall', 'value': json.dumps(one)} for one in letters])
        self.assertIn('Erased 2 events of edgelog.dead-letters', self.erase('--where', 'card=A'))
        self.assertEqual(self.consumed('edgelog.dead-letters'), letters[1::2])
        world.add_user('later', 'reader', '--topics', '*')
        for user in ('bi', 'later', 'console', 'watch'):
            read = world.run('consume', REQUESTS, EDGELOG_KAFKA_CONFIG=str(world.log.config(user)))
            self.assertEqual('hash' in read.stdout, user == 'watch', user)
        self.assertEqual(world.edgelog('consume', 'climate', user='bi'), '')

    def test_the_refused_message_of_another_topics_device_stays_and_is_listed(self):
        world, letter = self.world, json.dumps({'agent': 'north', 'payload': '{"card":"A"}'})
        world.produce('climate', entries(['A']))
        world.produce('doors', [{'key': 'north/lift', 'value': '{}'}])
        world.edgelog('topic', 'create', 'edgelog.dead-letters', '--partitions', '1', '--if-absent')
        world.produce('edgelog.dead-letters', [{'key': key, 'value': letter} for key in ('north/hall', 'north/lift', 'north')])
        self.assertIn('2 refused messages in edgelog.dead-letters with the value', self.erase('--where', 'card=A'))
        shown = world.edgelog('consume', 'edgelog.dead-letters', '--json').splitlines()
        self.assertEqual([json.loads(line)['key'] for line in shown], ['north/lift', 'north'])

    def test_a_period_takes_a_dead_letter_by_the_time_in_its_message_and_fails_for_an_unclear_one(self):
        world, march_s = self.world, 1_709_287_200
        world.produce('climate', entries(['A']))
        taken = [{'at': march_s * 1000}, {'data': {'eventTime': '2024-03-01T10:00:00+01:00'}}, {'ts': march_s}]
        spared = [
            {'at': march_s + 40 * 86_400},
            {'c': 21.5},
            {'when': '1.3.2024 10:00'},
            {'at': march_s, 'time': march_s + 40 * 86_400},
        ]
        letters = [{'agent': 'north', 'payload': json.dumps({'card': 'A'} | more)} for more in taken + spared]
        world.edgelog('topic', 'create', 'edgelog.dead-letters', '--partitions', '1', '--if-absent')
        world.produce('edgelog.dead-letters', [{'key': 'north/hall', 'value': json.dumps(one)} for one in letters])
        done = world.run('erase', 'climate', '--where', 'card=A', '--from', '2024-02-20', '--to', '2024-03-10', '--yes')
        self.assertEqual(self.consumed('edgelog.dead-letters'), letters[len(taken) :])
        self.assertRegex(done.stdout, '2 dead letters in edgelog.dead-letters with the value, .*without --from and --to')
        self.assertEqual(done.returncode, 1)
        self.assertIn('2 dead letters in edgelog.dead-letters with the value may be from the period', done.stderr)
        self.assertNotIn('dead letters in', self.erase('--where', 'card=A'))
        self.assertEqual(self.consumed('edgelog.dead-letters'), [])

    def test_a_renamed_field_leaves_the_tables_of_results_and_a_namesake_stays(self):
        world, letter = self.world, {'agent': 'north', 'payload': '{"badge":7}'}
        world.produce('climate', entries([7, 8]))
        world.edgelog('topic', 'create', 'edgelog.dead-letters', '--partitions', '1', '--if-absent')
        world.produce('edgelog.dead-letters', [{'key': 'north/hall', 'value': json.dumps(letter)}])
        queries = Queries(world, 'climate')
        fields = 'from.climate = { n = "integer", card = "integer" }'
        queries.add('badges', 'SELECT key, n, card AS badge, n + 6 AS card FROM climate', fields)
        queries.restart()
        until(lambda: len(world.run('consume', 'out-badges').stdout.splitlines()) == 2, queries.process.tail)
        sink = f'[sink.db]\ntopics = ["out-badges"]\ntable = "badges"\ndatabase = "sqlite:{self.folder}/db"'
        lake = Lake(world, 'years', ['out-badges']).start(sink)
        with closing(sqlite3.connect(self.folder / 'db', timeout=60)) as database:

            def badges():
                exists = database.execute("SELECT 1 FROM pragma_table_info('badges') WHERE name = 'badge'").fetchall()
                return database.execute('SELECT badge FROM badges ORDER BY 1').fetchall() if exists else []

            until(lambda: badges() == [(7,), (8,)] and lake.positions('out-badges'), lake.process.tail)
            self.assertIn('Erased 1 row of out-badges from the lake years', self.erase('--where', 'card=7'))
            self.assertEqual(badges(), [(8,)])
        self.assertEqual(self.consumed('out-badges'), [{'n': 1, 'badge': 8, 'card': 7}])
        self.assertEqual(self.consumed('edgelog.dead-letters'), [letter])

    def test_a_lake_whose_login_cannot_reply_names_the_role_until_it_has_it(self):
        world = self.world
        lake = self.archive(entries(['A', 'B']))
        self.erase('--where', 'card=B')
        lake.process.stop()
        world.add_user('copier', 'sink', '--topics', 'climate')
        lake.start('', user='copier')
        self.assertIn('`edgelog user add USER --role lake`', lake.await_reason(REQUESTS))
        self.assertEqual(lake.states()[0][0], 'waiting')
        world.add_user('copier', 'lake', '--topics', 'climate')
        self.assertIn('Erased 1 row of climate from the lake years', self.erase('--where', 'card=A'))
        until(lambda: lake.states()[0][0] == 'running', lake.states)

    def test_copies_of_dead_letters_are_listed_and_their_step_ends_them(self):
        world, letters = self.world, 'edgelog.dead-letters'
        world.produce('climate', entries(['Zq-17']))
        world.edgelog('topic', 'create', letters, '--partitions', '1', '--if-absent')
        refused = [{'agent': 'north', 'payload': json.dumps({'card': card})} for card in ('Zq-17', 'Zq-18')]
        world.produce(letters, [{'key': 'north/hall', 'value': json.dumps(one)} for one in refused])
        lake = Lake(world, 'years', [letters]).start(f'[sink.db]\ntopics = ["{letters}"]\ndatabase = "sqlite:{self.folder}/db"')
        lake.catch_up(letters)
        until(lambda: '"committed":2' in world.run('group', 'describe', 'connect-db', '--json').stdout, 'the sink has read')
        said = self.erase('--where', 'card=Zq-17')
        self.assertIn(f'What the sink db has copied of {letters}', said)
        self.assertRegex(said, f'in the table {letters} of the lake years: .* for {letters} with --anywhere')
        said = world.edgelog('erase', letters, '--where', 'card=Zq-17', '--anywhere', '--yes')
        self.assertIn(f'Erased 1 row of {letters} from the lake years', said)
        self.assertRegex(said, 'Erased 1 row from table .* of the sink db')

    def test_a_tenants_device_leaves_the_list_and_the_neighbour_stays(self):
        world = self.world
        world.start_gateway(['north'])
        world.start_agent('north')
        world.send('north', *({'stream': 'climate', 'device': flat, 'n': n} for n, flat in enumerate(['flat-2', 'flat-20'])))

        def listed():
            return world.run('device', 'list', '--names').stdout.split()

        until(lambda: listed() == ['north/flat-2', 'north/flat-20'], listed)
        self.assertIn('Removed 1 key from the list of devices', self.erase('--where', 'key=north/flat-2'))
        self.assertEqual((listed(), self.numbers()), (['north/flat-20'], [1]))

    def erase_and_undo_after_a_backup(self):
        """Returns the nightly backup. No watcher runs from then on, and the log no longer has the oldest event."""
        world, nightly = self.world, self.folder / 'nightly'
        nightly.mkdir()
        (world.folder / 'etc/edgelog').mkdir(parents=True)
        write_text(world.folder / 'etc/edgelog/backup.toml', f'folder = "{nightly}"\n')
        world.add_user('bi', 'reader', '--topics', '*')
        world.add_user('narrow', 'reader', '--topics', 'climate')
        world.add_user('copier', 'source', '--topics', 'climate')  # It has the rights of a sink of 0.9.
        world.produce('climate', entries(['A', 'B']) + entries(['A'], 2, timestamp=int(time.time() * 1000) + 600_000))
        world.import_file(write_text(self.folder / 'old.csv', 'time,device,n\n2024-03-01T10:00:00Z,old,7\n'), 'north', 'climate')
        world.edgelog('backup', '--root', world.folder)
        [backup] = nightly.iterdir()
        world.watch.stop()
        world.trim('climate', {0: 1})
        [imported] = map(json.loads, world.edgelog('import', '--list', '--json').splitlines())
        world.edgelog('import', '--undo', imported['id'], '--yes')
        said = self.erase('--where', 'card=A', '--root', world.folder)
        self.assertRegex(said, f'(?s)by themselves:.*The nightly backups in {nightly}.*: 8 days after .* so after 20')
        return backup

    def assert_restore_has_kept_both(self, said):
        world = self.world
        self.assertIn('1 later request and 1 undone import were kept, and readers skip 2 erased events', said)
        self.assertEqual([event['n'] for event in self.consumed()], [1])
        self.assertEqual(json.loads(world.edgelog('import', '--list', '--json'))['state'], 'undone')
        self.assertEqual(len([one for one in self.consumed(REQUESTS) if 'conditions' in one]), 2)
        self.assertNotIn('hash', world.run('consume', REQUESTS, EDGELOG_KAFKA_CONFIG=str(world.log.config('bi'))).stdout)
        shown = world.edgelog('consume', 'climate', '--values', user='narrow').splitlines()
        self.assertEqual([json.loads(event)['n'] for event in shown], [1])
        self.assertIn('hash', world.edgelog('consume', REQUESTS, user='copier'))

    def test_a_new_machine_gets_later_erasures_from_beside_the_backup(self):
        backup = self.erase_and_undo_after_a_backup()
        self.assert_restore_has_kept_both(self.world.restore(backup))

    def test_a_restore_in_place_keeps_the_erasures_of_the_log_that_it_replaces(self):
        backup = self.erase_and_undo_after_a_backup().rename(self.folder / 'alone')
        self.assert_restore_has_kept_both(self.world.restore(backup, '--yes', in_place=True))
        self.assertRegex(self.erase('--where', 'card=A'), 'set aside in .*/replaced-20.*: delete that folder')

    @pytest.mark.full
    def test_a_restore_asks_if_the_erasures_are_damaged_and_they_can_be_repeated(self):
        world = self.world
        backup = self.erase_and_undo_after_a_backup()
        saved = write_text(self.folder / 'erasures.jsonl', world.edgelog('lake', 'erasures', '--json'))
        [stored] = backup.parent.glob('*-erasures')
        stored.write_bytes(stored.read_bytes()[:-9])
        refused = world.run('restore', backup, '--root', self.folder / 'new')
        self.assertEqual((refused.returncode, 'Erased events come BACK' in refused.stderr), (2, True), refused.stderr)
        self.assertIn('Erased data may be BACK', world.restore(backup, '--yes'))
        self.assertEqual([event['n'] for event in self.consumed()], [0, 1, 2, 7])
        world.edgelog('lake', 'erasures', '--repeat', saved, '--yes')
        self.assertEqual([event['n'] for event in self.consumed()], [1])

    @pytest.mark.full
    def test_a_restored_query_takes_out_rows_that_only_the_lake_had(self):
        world, day_ms = self.world, (EARLIER_MS // DAY_MS - 2) * DAY_MS
        self.archive(entries(['A', 'B', 'B'], timestamp=day_ms + 1000))
        queries = Queries(world, 'climate')
        sql = 'SELECT key, count(*) AS events FROM climate GROUP BY key'
        queries.add(
            'days', sql, 'from.climate.n = "integer"', 'window = "1d"', 'zone = "UTC"', 'early = "1s"', 'start = "2000-01-01"'
        )
        queries.restart()
        queries.await_results('days', 'events', {('north/hall', day_ms): 3})
        backup = world.back_up()
        self.erase('--where', 'card=A')
        queries.await_results('days', 'events', {('north/hall', day_ms): 2})
        queries.process.stop()
        world.restore(backup, '--yes', in_place=True)
        self.assertEqual([result['events'] for result in queries.results('days').values()], [3])
        queries.restart()
        queries.await_results('days', 'events', {('north/hall', day_ms): 2})

    def test_a_copy_of_a_topic_from_a_backup_lacks_what_was_erased_or_undone(self):
        backup = self.erase_and_undo_after_a_backup()
        self.world.edgelog('restore', backup, '--topic', 'climate', '--as', 'copy', '--yes')
        self.assertEqual([event['n'] for event in self.consumed('copy')], [1, 2])  # A copy goes by the arrival time.

    @pytest.mark.full
    def test_a_request_of_an_earlier_version_deletes_no_late_row_but_hides_it(self):
        world = self.world
        lake = self.archive(entries(['B'], timestamp=EARLIER_MS))
        world.edgelog('erase', 'doors', '--where', 'card=A', '--yes')
        [request] = [one for one in self.consumed(REQUESTS) if 'conditions' in one]
        earlier = request | {'version': 2, 'topic': 'climate', 'ends': [1]}
        world.watch.stop()
        world.produce(REQUESTS, [{'key': '09', 'value': json.dumps(earlier)}])
        until(lambda: '09/years' in world.edgelog('consume', REQUESTS), 'the lake obeys')
        world.produce('climate', entries(['A', 'B'], 1, timestamp=EARLIER_MS))
        lake.catch_up('climate')
        world.trim('climate')
        self.assert_readers_find([0, 1, 2])
        world.watch.start()
        until(lambda: self.numbers() == [0, 2], self.numbers)
        self.assert_readers_find([0, 2])
        self.assert_statistics_count(2)
        stored = world.edgelog(
            'lake', 'erase', 'climate', '--where', 'card=A', '--dry-run', '--json', '--worker-config', lake.file
        )
        self.assertEqual(json.loads(stored)['rows'], 1)

    def test_losses_lists_the_dead_letters_of_its_site_and_period(self):
        world = self.world
        world.start_gateway(['north'])
        world.start_agent('north')
        until(lambda: world.run('losses', '--site', 'north').returncode == 0, 'the site is known')
        letter = json.dumps({'agent': 'north', 'reason': 'no_rule', 'input': 'gate'})
        places = [('north/front', {}), ('north', {}), ('northwest/front', {}), ('north/front', {'timestamp': EARLIER_MS})]
        world.edgelog('topic', 'create', 'edgelog.dead-letters', '--partitions', '1', '--if-absent')
        world.produce('edgelog.dead-letters', [{'key': key, 'value': letter, **more} for key, more in places])
        answer = json.loads(world.edgelog('losses', '--site', 'north', '--from', '1h', '--json'))
        refused = [(one['subject'], one['events']) for one in answer['periods'] if one['reason'] == 'dead_letters']
        self.assertEqual((answer['state'], refused), ('lost', [('gate', 2)]))
