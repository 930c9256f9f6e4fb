"""`edgelog replay`, and rollouts that would lose a field, with a real site, queries and sinks."""

import json
import sqlite3
import subprocess
import threading
import urllib.request
from collections import Counter
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import pytest
from procs import Process, ready

from tests.cli.managed_world import TIMEOUT, ManagedWorld, Traffic, mapping

OWN = '[[input]]\nname = "site"\nmapping = "own.toml"\n'
CARD = 'value.card = { field = "card", kind = "string" }\nvalue.event = { field = "what", kind = "string" }\n'
TIME = 'hide_secrets = true\n[time]\nfields = ["at"]\nformat = "unix_ms"'
STRICT = mapping('gate/{device}', head=TIME, event='when = { type = [20] }\n' + CARD)
FIXED = mapping('gate/{device}', head=TIME, event='any = ["type", "evt"]\n' + CARD)
MORNING_MS = 1_767_254_400_000


class Replays(ManagedWorld):
    def begin(self, text: str = STRICT, names: tuple[str, ...] = ('a1',)) -> None:
        (self.folder / 'strict.toml').write_text(text)
        self.fixed = self.folder / 'fixed.toml'
        self.fixed.write_text(FIXED)
        self.succeed('topic', 'create', 'doors', '--partitions', '1', '--if-absent')
        self.sites = [self.site(name, self.subscriber(mapping_name=self.folder / 'strict.toml')).start() for name in names]
        for site in self.sites:
            self.until(site.ready, 'the input has subscribed')
        self.sender = self.device()

    def succeed(self, *words: object) -> str:
        done = self.edgelog(*words)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def refuse(self, messages: list[dict[str, Any]], topic: str = 'gate/front') -> None:
        before = len(self.records('edgelog.dead-letters'))
        for message in messages:
            self.publish(self.sender, topic, message)
        self.await_events('edgelog.dead-letters', before + len(messages) * len(self.sites))

    def replay(self, *flags: object, code: int = 0) -> dict[str, Any]:
        done = self.edgelog('replay', '--json', '--yes', *flags)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return json.loads(done.stdout)

    def begin_replay(self, *flags: Any) -> subprocess.Popen[bytes]:
        words = [self.bin / 'edgelog', 'replay', '--yes', *flags, '--brokers', self.log.brokers]
        process = subprocess.Popen(words, stdout=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def cards(self, topic: str = 'doors') -> list[str]:
        return sorted(value['card'] for key, value in self.records(topic))

    def listed_letters(self) -> int:
        return sum(json.loads(row)['events'] for row in self.succeed('losses', '--show', 'dead_letters', '--json').splitlines())

    def start_worker(self, program: str, *flags: object) -> Process:
        admin = f'127.0.0.1:{self.next_port()}'
        worker = self.start(program, self.bin / program, '--brokers', self.log.brokers, '--admin', admin, *flags)
        self.until(lambda: ready(f'http://{admin}'), f'{program} is ready', [worker])
        return worker

    def start_query(self, text: str) -> Process:
        (self.folder / 'entries.toml').write_text(text)
        return self.start_worker('edgelog-streams', '--queries', self.folder / 'entries.toml')

    def start_sinks(self, text: str) -> Process:
        (self.folder / 'connect.toml').write_text(text)
        return self.start_worker('edgelog-connect', '--config', self.folder / 'connect.toml')

    def sql(self, statement: str) -> list[tuple[Any, ...]]:
        with closing(sqlite3.connect(self.folder / 'sink.db', timeout=60)) as database, database:
            return database.execute(statement).fetchall()

    def table_cards(self, table: str) -> list[str]:
        exists = self.sql(f"SELECT 1 FROM pragma_table_info('{table}') WHERE name = 'card'")
        return [card for (card,) in self.sql(f'SELECT card FROM {table} ORDER BY 1')] if exists else []


class Mappings(Replays):
    def test_each_event_counts_once_with_its_own_site_and_time_and_losses_forgets_its_letter(self) -> None:
        self.begin(names=('a1', 'a2'))
        twin = {'evt': 20, 'card': 'C1', 'at': MORNING_MS, 'password': 'hunter2'}
        self.refuse([twin, twin, {'evt': 20, 'card': 'C2', 'what': 'forced'}])
        console = f'127.0.0.1:{self.next_port()}'
        self.start('console', self.bin / 'edgelog', 'console', '--brokers', self.log.brokers, '--listen', console)
        self.until(lambda: '`edgelog replay`' in fetch(f'http://{console}/api/v1/losses/a1'), 'the console lists the letters')
        self.assertIn('`edgelog replay`', self.succeed('losses', '--site', 'a1'))
        self.assertIn('give --mapping', self.replay(code=1)['reasons'][0]['reason'])

        preview = self.succeed('replay', '--mapping', self.fixed, '--site', 'a1', '--dry-run')
        self.assertRegex(preview, r'(?s)3 events in doors.*1 old alarm will not be raised:\n.*a1/front.*forced')
        self.assertNotEqual(self.edgelog('replay', '--mapping', self.fixed).returncode, 0)  # Nobody has agreed.
        self.assertEqual((self.cards(), self.listed_letters()), ([], 6))

        result = self.replay('--mapping', self.fixed, '--site', 'a1')
        self.assertEqual((result['replayed'], result['events'], result['alarms']), (3, 3, 1))
        self.assertNotIn('dead letters', self.succeed('losses', '--site', 'a1'))
        self.assertIn('dead letters', self.succeed('losses', '--site', 'a2'))
        self.assertNotIn('dead_letters', fetch(f'http://{console}/api/v1/losses/a1'))
        self.until(lambda: '"a1"' not in fetch(f'http://{console}/api/v1/losses'), 'the console forgets the letters')
        self.assertIn('"a2"', fetch(f'http://{console}/api/v1/losses'))
        self.assertEqual(self.listed_letters(), 3)

        self.write_fleet(self.sites, OWN, own=FIXED)
        self.apply(0, '--allow-idle')
        self.assertEqual(self.replay()['replayed'], 3)
        self.assertEqual(self.replay()['letters'], 0)
        arrivals = {(row['key'], row['time_ms']) for row in self.rows('edgelog.dead-letters')}
        events = [(row['key'], row['value']['card'], time_of(row)) for row in self.rows('doors')]
        self.assertEqual(Counter(event[:2] for event in events), {(f'{site}/front', card): count for site in ('a1', 'a2')
                                                                  for card, count in (('C1', 2), ('C2', 1))})  # fmt: skip
        for key, card, time_ms in events:
            self.assertTrue(time_ms == MORNING_MS if card == 'C1' else (key, time_ms) in arrivals)
        self.assertNotIn('hunter2', preview + str(self.rows('doors')))
        self.assertNotIn('C1', str(self.records('edgelog.undone') + self.records('edgelog.workers')))

    def rows(self, topic: str) -> list[dict[str, Any]]:
        return [json.loads(row) for row in self.succeed('consume', topic, '--from', 'start', '--json').splitlines()]

    @pytest.mark.again('apache_kafka', '--log', 'apache-kafka')
    def test_a_kill_and_two_runs_at_once_store_nothing_twice(self) -> None:
        self.begin()
        cards = [f'C{number:04}' for number in range(1100)]
        self.refuse([{'evt': 20, 'card': card} for card in cards])
        self.succeed('topic', 'set', 'doors', 'max.message.bytes=1500', '--yes')  # two events a batch
        killed = self.begin_replay('--mapping', self.fixed)
        while not self.succeed('consume', 'doors', '--from', 'start', '--max', '1'):
            self.assertIsNone(killed.poll())
        killed.kill()
        killed.wait()
        self.assertLess(len(self.cards()), len(cards))
        runs = [self.begin_replay('--mapping', self.fixed) for _ in range(2)]
        self.assertEqual([run.wait(TIMEOUT) for run in runs], [0, 0])
        self.assertEqual((self.cards(), self.listed_letters()), (cards, 0))

    def test_a_restore_that_takes_the_requests_repeats_no_event_and_an_undo_opens_the_letters(self) -> None:
        self.begin()
        self.refuse([{'evt': 20, 'card': 'C1'}])
        self.replay('--mapping', self.fixed)
        self.succeed('topic', 'delete', 'edgelog.undone', '--yes')
        self.assertEqual(self.listed_letters(), 1)
        self.assertEqual((self.replay('--mapping', self.fixed)['events'], self.cards()), (0, ['C1']))

        self.refuse([{'evt': 20, 'card': 'C2'}])
        self.replay('--mapping', self.fixed)
        self.succeed('import', '--undo', json.loads(self.succeed('import', '--list', '--json').splitlines()[-1])['id'], '--yes')
        self.assertEqual((self.cards(), self.listed_letters()), (['C1'], 1))
        self.replay('--mapping', self.fixed)
        self.assertEqual((self.cards(), self.listed_letters()), (['C1', 'C2'], 0))

    def test_what_cannot_be_replayed_is_counted_with_its_reason(self) -> None:
        self.begin()
        self.refuse([{'evt': 20, 'card': 'C1'}, {'card': 'C2'}, {'evt': 20, 'card': 'C3', 'picture': 'x' * 20_000}])
        (forged,) = [value for key, value in self.records('edgelog.dead-letters') if 'C1' in value['payload']]
        produce = [self.bin / 'edgelog', 'produce', 'edgelog.dead-letters', '--key', 'a1/front', '--brokers', self.log.brokers]
        subprocess.run(produce, input=json.dumps(forged), text=True, check=True, timeout=TIMEOUT)
        result = self.replay('--mapping', self.fixed, code=1)
        self.assertEqual((result['replayed'], result['stuck'], self.cards()), (1, 3, ['C1']))
        for part in ('still refuses it', 'was cut', 'its agent has not written it'):
            self.assertEqual([one['letters'] for one in result['reasons'] if part in one['reason']], [1], part)
        self.assertEqual(self.edgelog('replay', '--mapping', self.folder / 'absent.toml').returncode, 2)
        self.assertEqual(self.edgelog('replay', '--query', 'a', '--sink', 'b').returncode, 2)

    def test_an_element_of_a_list_keeps_its_envelope_and_its_position(self) -> None:
        rule = 'split = "channel"\ninside = "items"\ncommon = ["card"]\n[[topic.event]]'
        values = 'value.card = { field = "card" }\nvalue.channel = { field = "channel" }\n'
        text = mapping('gate/{device}', event=values).replace('[[topic.event]]', rule)
        self.begin(text + 'value.level = { field = "level", kind = "number" }\n')
        self.refuse([{'card': 'C1', 'items': [{'level': 1}, {'level': 'high'}]}])
        self.fixed.write_text(text)
        self.replay('--mapping', self.fixed)
        self.assertEqual(
            [(value['card'], value['channel']) for key, value in self.await_events('doors', 2)], [('C1', 0), ('C1', 1)]
        )

    def test_an_erased_person_does_not_come_back(self) -> None:
        self.begin()
        self.publish(self.sender, 'gate/front', {'type': 20, 'card': 'C1'})
        self.await_events('doors', 1)
        self.refuse([{'evt': 20, 'card': 'C1'}, {'evt': 20, 'badge': 'C1'}, {'evt': 20, 'badge': 'C2'}])
        self.edgelog('erase', 'doors', '--where', 'card=C1', '--yes')
        self.assertEqual(self.cards(), [])
        self.fixed.write_text(FIXED.replace('field = "card"', 'field = "badge", or = "card"'))
        result = self.replay('--mapping', self.fixed)
        self.assertEqual((result['events'], self.cards()), (1, ['C2']))

    def test_a_letter_that_one_mapping_ignores_is_offered_to_another_and_goes_with_its_event(self) -> None:
        self.begin()
        self.refuse([{'evt': 20, 'badge': 'C1'}, {'evt': 20, 'badge': 'C2'}])
        wrong = self.folder / 'wrong.toml'
        wrong.write_text('mapping = 1\nname = "wrong"\n[[topic]]\npattern = "gate/{device}"\nignore = true\n')
        self.assertEqual([self.replay('--mapping', wrong)['ignored'] for _ in range(2)], [2, 0])
        self.assertEqual(self.listed_letters(), 0)
        self.fixed.write_text(FIXED.replace('field = "card"', 'field = "badge"'))
        self.assertEqual([self.replay('--mapping', self.fixed)['events'] for _ in range(2)], [2, 0])
        self.succeed('erase', 'doors', '--where', 'card=C1', '--yes')
        letters = self.succeed('consume', 'edgelog.dead-letters', '--values')
        self.assertEqual(('C1' in letters, 'C2' in letters), (False, True))

    def test_the_events_reach_queries_tables_and_webhooks(self) -> None:
        self.begin()
        self.start_query('sql = "SELECT key, card FROM doors"\nfrom.doors = { card = "text" }\nto = "entries"\n')
        posts = self.start_webhook()
        self.start_sinks(
            f'[sink.table]\ntopics = ["doors", "entries"]\ndatabase = "sqlite:{self.folder}/sink.db"\n'
            f'[sink.hook]\ntopics = ["entries"]\nurl = "http://127.0.0.1:{self.port}/"\n'
        )
        self.publish(self.sender, 'gate/front', {'type': 20, 'card': 'C0'})
        self.await_events('entries', 1)
        self.refuse([{'evt': 20, 'card': 'C1'}])
        self.replay('--mapping', self.fixed)
        for table in ('doors', 'entries'):
            self.until(lambda table=table: self.table_cards(table) == ['C0', 'C1'], f'the table {table} has both')
        self.until(lambda: posts == [('C0', None), ('C1', '1')], 'the webhook has both')

        said = self.succeed('import', '--undo', json.loads(self.succeed('import', '--list', '--json'))['id'], '--yes')
        self.assertIn("What the sink hook has copied of entries: ask the receiver's owner", said)
        self.assertEqual([self.table_cards(table) for table in ('doors', 'entries')], [['C0'], ['C0']])

    def start_webhook(self) -> list[tuple[str, str | None]]:
        """Returns the card and the header X-Edgelog-Again of each request."""
        posts: list[tuple[str, str | None]] = []

        class Hook(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers['Content-Length'])).decode()
                posts.append(('C1' if 'C1' in body else 'C0', self.headers['X-Edgelog-Again']))
                self.send_response(200)
                self.send_header('Content-Length', '0')
                self.end_headers()

            def log_message(self, *_: object) -> None:
                pass

        server = ThreadingHTTPServer(('127.0.0.1', self.next_port()), Hook)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return posts


class Readers(Replays):
    def begin_with(self, *values: dict[str, Any]) -> None:
        self.succeed('topic', 'create', 'doors', '--partitions', '2')
        for partition, value in enumerate(values):
            words = ('produce', 'doors', '--key', 'a1/front', '--partition', partition % 2, '--brokers', self.log.brokers)
            self.assertEqual(self.call('edgelog', *words, stdin=json.dumps(value)).returncode, 0)

    def check_query(self, more: str) -> None:
        self.begin_with({'card': 'C0', 'floor': 1}, {'card': 'C1'}, {'card': 'C2'}, {'floor': 2})
        strict = (
            f'sql = "SELECT key, card FROM doors"\nfrom.doors = {{ card = "text", floor = "integer" }}\nto = "entries"\n{more}'
        )
        worker = self.start_query(strict)
        self.await_events('edgelog.dead-letters', 3)
        worker.stop()
        waiting = self.replay('--query', 'entries', '--wait', '1s', code=1)
        self.assertEqual((waiting['stuck'], self.listed_letters()), (3, 3))
        self.assertIn('has not answered', waiting['reasons'][0]['reason'])

        self.start_query(strict.replace('"integer"', '"integer?"'))
        self.await_events('entries', 3)
        again = self.replay(code=1)
        self.assertEqual([(one['letters'], 'rejected it again' in one['reason']) for one in again['reasons']], [(1, True)])
        self.assertEqual((self.cards('entries'), len(self.records('doors'))), (['C0', 'C1', 'C2'], 4))

    def test_a_query_takes_each_corrected_record_once(self) -> None:
        self.check_query('')

    def test_so_does_each_task_of_a_split_query(self) -> None:
        self.check_query('split = true\n')

    def test_a_sink_takes_each_corrected_record_once_although_two_runs_ask(self) -> None:
        self.begin_with({'card': 'C0'}, {'card': 'C1'}, {'card': 'C2'})
        self.sql('CREATE TABLE cards (card text PRIMARY KEY)')
        self.sql("INSERT INTO cards VALUES ('C0')")
        self.sql('CREATE TABLE doors (key text, card text REFERENCES cards (card))')
        self.start_sinks(
            f'[sink.table]\ntopics = ["doors"]\ndatabase = "sqlite:{self.folder}/sink.db"\nif_all_refused = "dead-letter"\n'
        )
        self.await_events('edgelog.connect.dead-letters', 2)
        self.until(lambda: self.table_cards('doors') == ['C0'], 'the sink has committed')
        self.assertIn('rejected it again', self.replay('--sink', 'table', code=1)['reasons'][0]['reason'])
        self.assertEqual(self.listed_letters(), 4)  # Each attempt leaves its reason.

        self.sql("INSERT INTO cards VALUES ('C1'), ('C2')")
        self.assertEqual([run.wait(TIMEOUT) for run in [self.begin_replay(), self.begin_replay()]], [0, 0])
        self.assertEqual((self.table_cards('doors'), self.listed_letters()), (['C0', 'C1', 'C2'], 0))
        self.assertEqual(self.replay()['letters'], 0)


class LostFields(Replays):
    CLIMATE = 'others = "extra"\nvalue.temperature_c = { field = "temp" }\nvalue.humidity_pct = { field = "hum" }\n'

    def test_a_rollout_stops_only_if_it_loses_a_field_that_a_rule_or_a_query_uses(self) -> None:
        good = mapping('gate/{device}', event=self.CLIMATE)
        self.begin(good)
        self.succeed('topic', 'create', 'edgelog.devices', '--compact', '--partitions', '1')
        self.succeed('device', 'set', 'a1/*', '--field', 'temperature_c', '--above', '30', '--yes')

        self.write_fleet(self.sites, OWN, own=good.replace('"temp"', '"tmep"'))
        rollout = self.begin_apply(trial='1h')
        self.until(lambda: self.sites[0].last_order().get('state') == 'trial', 'the trial has begun')
        self.publish(self.sender, 'gate/hall', {'temp': 35})
        self.assertRegex(self.end_apply(rollout, 1), 'reverted: .* lose the field temperature_c, which a rule uses')
        self.assertEqual(self.await_events('doors', 1), [('a1/hall', {'temperature_c': 35})])
        self.assertRegex(self.apply(1, '--dry-run'), 'refused: .* lose the field temperature_c')

        without_humidity = good.replace('humidity_pct', 'humidity')
        with Traffic(lambda number: self.publish(self.sender, 'gate/hall', {'hum' if number % 5 else 'temp': 20}), 0.05):
            self.write_fleet(self.sites, OWN, own=without_humidity)
            self.assertIn('1 applied', self.apply(0, trial='2s'))
            self.start_query('sql = "SELECT key, humidity FROM doors"\nfrom.doors = { humidity = "number?" }\nto = "damp"\n')
            self.until(lambda: 'humidity' in str(self.records('edgelog.workers')), 'the query is announced')
            self.write_fleet(self.sites, OWN, own=good)
            self.assertIn('lose the field humidity, which a query of doors uses', self.apply(1))
            self.assertIn('1 applied', self.apply(0, '--allow-loss'))


def time_of(row: dict[str, Any]) -> int:
    return int(dict(row['headers'])['edgelog.time'])


def fetch(url: str) -> str:
    """Empty until the server answers."""
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=TIMEOUT) as answer:
            return answer.read().decode()
    except OSError:
        return ''
