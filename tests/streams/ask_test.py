"""`edgelog query` answers a question from the log in one command, and writes nothing to it."""

import contextlib
import csv
import io
import json
import os
import pty
import subprocess
import time

import pytest

from tests.streams import live
from tests.streams.buildings import DAY, HOUR
from tests.streams.stage import eventually, now
from tests.support import harness

TOP = 'SELECT key, max(temperature_c) AS top FROM climate GROUP BY key ORDER BY top DESC LIMIT 10'
MIDNIGHT = now() // DAY * DAY - 3 * DAY


def iso(ms):
    return time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime(ms // 1000))


class Ask(live.TestCase):
    def setUp(self):
        super().setUp()
        self.stage = self.open_stage(self.open_log())
        self.stage.topic('climate', 2)
        recent = now() - HOUR
        for key, celsius, at in [('a', 21, recent), ('b', 26.5, recent), ('a', 30, MIDNIGHT), ('b', 9, MIDNIGHT + HOUR)]:
            self.stage.send('climate', {'temperature_c': celsius}, at, key=key, partition=key == 'b')
        self.stage.flush()

    def ask(self, sql, *flags, code=0):
        done = self.call('edgelog', 'query', sql, '--brokers', self.stage.brokers, *flags)
        self.assertEqual(done.returncode, code, done.stderr)
        self.stderr = live.without_zone(done.stderr)
        return done.stdout

    def rows(self, sql, *flags):
        return [tuple(json.loads(line).values()) for line in self.ask(sql, '--json', *flags).splitlines()]

    def test_periods_windows_and_formats(self):
        self.assertEqual(self.ask(TOP, '--from', '1d'), 'key\ttop\nb\t26.5\na\t21\n')
        self.assertEqual(self.rows(TOP), [('a', 30), ('b', 26.5)])
        self.assertEqual(self.rows(TOP, '--to', '2d'), [('a', 30), ('b', 9)])
        self.assertEqual(self.ask(TOP, '--from', '1d', '--csv', '--semicolons'), '\ufeffkey;top\nb;26,5\na;21\n')
        count = 'SELECT count(*) AS n, avg(temperature_c) AS c FROM Climate'
        self.assertEqual(self.rows(count, '--from', '1m'), [(0, None)])
        self.assertEqual(self.rows(count, '--to', '2d', '--window', '1h'), [(MIDNIGHT, 1, 30), (MIDNIGHT + HOUR, 1, 9)])
        self.assertRegex(self.ask(count, '--to', '2d', '--window', '1d', '--zone', 'Asia/Tokyo'), r'\n\S+T00:00:00\t2\t19.5\n$')
        self.assertEqual(self.rows('SELECT * FROM climate WHERE temperature_c < 10'), [('b', MIDNIGHT + HOUR, 9)])
        (self.folder / 'rooms.csv').write_text('device;name\na;Hall\nb;Lab\n')
        joined = 'WITH c AS (SELECT * FROM climate) SELECT name, count(*) FROM c JOIN rooms ON device = key GROUP BY 1'
        self.assertEqual(self.rows(joined, '--table', f'rooms={self.folder}/rooms.csv'), [('Hall', 2), ('Lab', 2)])
        self.assertEqual(set(self.stage.admin.list_topics(timeout=60).topics) - {'__consumer_offsets'}, {'climate'})
        groups = self.call('edgelog', 'group', 'list', '--show', 'all', '--names', '--brokers', self.stage.brokers)
        self.assertEqual((groups.returncode, groups.stdout), (0, ''))

    def test_a_subquery_for_one_value_may_not_have_several(self):
        of_key = 'SELECT DISTINCT key, (SELECT {} FROM climate b WHERE b.key = a.key {}) AS c FROM climate a ORDER BY key'
        for sql in (
            of_key.format('temperature_c', ''),
            "SELECT count(*) FROM climate WHERE key = (SELECT key FROM climate WHERE key <> '' GROUP BY key)",
        ):
            self.assertEqual(self.ask(sql, '--json', code=1), '')
            self.assertRegex(self.stderr, r'\(SELECT .*\) stands for one value, but has several; .*LIMIT 1')
        for value, rest, expected in [
            ('max(temperature_c)', '', (30, 26.5)),
            ('temperature_c', 'ORDER BY time_ms DESC', (21, 26.5)),
            ('temperature_c', 'AND temperature_c > 27', (30, None)),
            ('upper(key)', '', ('A', 'B')),  # Its rows are equal.
        ]:
            self.assertEqual(self.rows(of_key.format(value, rest)), [*zip('ab', expected, strict=True)])
        sets = 'SELECT count(*) FROM climate WHERE key IN (SELECT key FROM climate) AND EXISTS (SELECT key FROM climate)'
        self.assertEqual(self.rows(sets), [(4,)])

        rooms = self.folder / 'rooms.csv'
        rooms.write_text('name,device\nHall,a\nLab,b\n')
        name = '(SELECT name FROM rooms WHERE device = key)'
        each, newest = f'SELECT {name} FROM climate', f'SELECT {name}, max(time_ms) FROM climate WHERE temperature_c < 25'
        self.assertEqual(sorted(self.rows(each, '--table', f'rooms={rooms}')), [('Hall',)] * 2 + [('Lab',)] * 2)
        self.assertEqual(self.rows(newest, '--table', f'rooms={rooms}')[0][0], 'Hall')
        rooms.write_text('name,device\nHall,a\nLab,b\nAttic,b\n')
        self.ask(each, '--table', f'rooms={rooms}', code=1)
        self.assertIn(f'{name} stands for one value', self.stderr)

    def test_types_come_from_all_records_and_texts_stay_texts(self):
        self.stage.topic('odd-ones')
        for n in range(3000):
            self.stage.send('odd-ones', {'v': n % 2, 'card': 2**60 + n})
        last = {'v': 'unavailable', 'Rare field': '=1+1\x1b[2J', 'at': {'floor': 3}, 'on': True}
        for value in (last, 'no JSON', None):
            self.stage.send('odd-ones', value)
        self.stage.flush()
        sql = 'SELECT avg(v), max(card), max("rare field"), max(at ->> \'floor\'), sum("on") FROM "odd-ones"'
        self.assertEqual(self.rows(sql), [(0.5, 2**60 + 2999, last['Rare field'], 3, 1)])
        self.assertRegex(self.stderr, '(?s)count as NULL.*leaves out 2 of 3003 events.*offset 3001 of odd-ones-0')
        self.assertNotIn('\x1b', self.ask(sql))
        self.assertEqual(self.rows('SELECT count(*), max(date("rare field")) FROM "odd-ones"'), [(3000, None)])
        self.assertIn('leaves out 3 of 3003 events', self.stderr)
        self.assertEqual(list(csv.reader(io.StringIO(self.ask(sql, '--csv'))))[1][2], "'=1+1\\x1b[2J")
        self.assertEqual(len(self.rows('SELECT card, v FROM "odd-ones"', '--memory', '1MiB')), 3001)
        self.ask('SELECT a.v, b.card FROM "odd-ones" a, "odd-ones" b', '--memory', '1MiB', code=1)
        self.assertRegex(self.stderr, 'exceeded memory.*--memory')

    def test_events_keep_their_order_in_memory_and_in_scratch_files(self):
        self.stage.topic('many')
        for n in range(30_000):
            self.stage.send('many', {'n': n}, key=f'device-{n % 1000}')
        self.stage.flush()
        self.assertEqual(self.rows('SELECT n FROM many', '--memory', '4MiB'), [(n,) for n in range(30_000)])
        sums = self.rows('SELECT key, sum(n) FROM many GROUP BY key', '--memory', '4MiB')
        self.assertEqual(dict(sums), {f'device-{k}': sum(range(k, 30_000, 1000)) for k in range(1000)})

    def test_a_field_that_another_hides_is_named(self):
        self.stage.topic('cases')
        for value in ({'Temp': 1, 'key': 'inner'}, {'temp': 2}, {'temp': 4}):
            self.stage.send('cases', value, key='a')
        self.stage.flush()
        self.assertEqual(self.rows('SELECT key, sum(temp) FROM cases GROUP BY key'), [('a', 6)])
        self.assertRegex(self.stderr, '(?s)cases: the field Temp is not read.*the field key is not read')
        self.assertEqual(self.rows('SELECT sum("Temp") FROM cases'), [(1,)])
        self.assertRegex(self.stderr, '^edgelog: cases: the field temp is not read, because SQL takes it for Temp\n$')

    def test_the_period_and_the_windows_go_by_when_events_happened(self):
        self.stage.topic('doors')
        arrived = now()
        for at in (MIDNIGHT - HOUR, MIDNIGHT, MIDNIGHT + DAY, arrived + 240_000):
            self.stage.send('doors', {}, arrived, headers=[('edgelog.time', str(at)), ('edgelog.clock', 'ok')])
        self.stage.flush()
        count, day = 'SELECT count(*) AS n FROM doors', iso(MIDNIGHT)[:10]
        self.assertEqual(self.rows(count, '--window', '1d', '--to', '1h'), [(MIDNIGHT + n * DAY, 1) for n in (-1, 0, 1)])
        self.assertEqual(self.rows(count, '--window', '1d', '--arrival'), [(arrived // DAY * DAY, 4)])
        self.assertEqual(self.rows(count, '--from', iso(arrived + 1000)), [(1,)])
        self.assertEqual(self.rows(count, '--from', '1h'), [(1,)])
        self.assertIn('3 events arrived in this period, but', self.stderr)
        in_tokyo = '--from', day, '--to', iso(MIDNIGHT + DAY)[:10], '--zone', 'Asia/Tokyo', '--window', '1d'
        self.assertEqual((self.rows(count, *in_tokyo), self.stderr), ([(MIDNIGHT - 9 * HOUR, 2)], ''))
        recent = self.rows(count + " WHERE event_time > datetime('now', '-1 hour')", '--window', '1d')
        self.assertEqual(sum(n for _, n in recent), 1)
        first = 'SELECT min(time_ms) AS ms, min(event_time) AS at FROM doors'
        shown = f'{iso(MIDNIGHT - HOUR)[:10]} 23:00:00.000+00:00'
        self.assertEqual(self.ask(first), f'ms\tat\n{iso(MIDNIGHT - HOUR)}\t{shown}\n')
        self.assertEqual(self.ask(first, '--csv').splitlines()[1], f'{MIDNIGHT - HOUR},{shown}')
        for name, flags in (('event', []), ('arrival', ['--arrival'])):
            self.ask(count, '--window', '1d', '--save', self.folder / f'{name}.toml', *flags)
            self.assertIn(f'time = "{name}"', (self.folder / f'{name}.toml').read_text())

    def test_stray_words_count_as_null_unless_the_select_is_about_words(self):
        self.stage.topic('states')
        for word in ('unavailable', 'offline'):
            self.stage.send('climate', {'temperature_c': word}, key='c')
        self.stage.send('climate', {'device': 'own'}, key='d')
        for value in (7, 'open', 9):
            self.stage.send('states', {'state': value})
        self.stage.flush()
        self.assertEqual([top for _, top in self.rows(TOP)], [30, 26.5, None, None])
        self.assertRegex(self.stderr, "words in temperature_c count as NULL; the period has 2 .*= 'unavailable'")
        coldest = 'SELECT key, min(temperature_c) AS low FROM climate GROUP BY key ORDER BY low LIMIT 1'
        self.assertEqual(self.rows(coldest, '--window', '520w', '--save', self.folder / 'low.toml')[0][1:], ('b', 9))
        self.assertRegex((self.folder / 'low.toml').read_text(), '(?s)nulls = "last".*temperature_c = "reading')
        self.assertEqual(self.rows("SELECT key FROM climate WHERE temperature_c = 'unavailable'"), [('c',)])
        self.assertEqual(self.rows('SELECT state FROM states'), [(7,), ('open',), (9,)])
        self.assertEqual(self.rows('SELECT count(state), max(state) FROM states'), [(3, 9)])
        self.assertEqual(self.rows('SELECT max(device) FROM climate'), [('d',)])

    def test_a_plain_limit_stops_reading(self):
        self.stage.topic('long')
        for n in range(12_000):
            self.stage.send('long', {'n': n, 'padding': 'x' * 200})
        self.stage.flush()
        small = '--memory', '1MiB', '--scratch', '1MiB'
        self.assertEqual([row[2] for row in self.rows('SELECT * FROM long LIMIT 2', *small)], [0, 1])
        self.ask('SELECT * FROM long ORDER BY n LIMIT 2', *small, code=1)
        self.assertNotIn('LIMIT', self.stderr)
        self.assertEqual(self.rows('SELECT n FROM long WHERE n % 11999 = 0 LIMIT 2'), [(0,), (11_999,)])
        self.assertEqual(self.rows('SELECT count(*) FROM long LIMIT 1'), [(12_000,)])

    def test_the_check_of_a_query_file_asks_the_log_for_its_topics(self):
        def check(*flags):
            done = self.call('edgelog-streams', '--queries', self.stage.dir, '--check-config', *flags)
            return done.returncode, done.stderr

        def check_with_log():
            """The check gives up on a broker that has not answered within three seconds."""

            def answered():
                code, said = check('--brokers', self.stage.brokers)
                return 'the topics were not checked' not in said and (code, said)

            return harness.until(answered, 'the check reaches the broker')

        self.stage.query('first', 'SELECT key FROM climate', 'from.climate = {}')
        self.stage.query('second', 'SELECT key FROM first', 'from.first = {}')
        self.assertEqual(check_with_log(), (0, ''))
        self.stage.query('typo', 'SELECT key FROM climat', 'from.climat = {}')
        code, said = check_with_log()
        self.assertEqual((code, 'typo.toml: the query would wait for the topic climat,' in said), (2, True), said)
        code, said = check('--brokers', f'127.0.0.1:{harness.free_port()}')
        self.assertEqual((code, 'the topics were not checked' in said), (0, True), said)

    def test_mistakes_are_named(self):
        self.stage.topic('lifts')
        for sql, flags, message in [
            ('SELECT temp FROM climate', [], 'no such column: temp.*climate has key, time_ms, temperature_c'),
            ('SELECT 1 FROM weather', [], 'no topic weather'),
            ('SELEC key FROM climate', [], 'syntax error'),
            ('SELECT key FROM climate WHERE (', [], 'incomplete input'),
            ('SELECT 1', [], 'expected a topic'),
            ('DELETE FROM climate', [], 'expected'),
            (TOP, ['--window', 'often'], '--window: expected a duration'),
            (TOP, ['--zone', 'Mars'], '--zone: expected a time zone'),
            (TOP, ['--from', '1h', '--to', '2h'], 'earlier than'),
            (TOP, ['--table', 'rooms'], 'NAME=FILE'),
            (TOP, ['--save', self.folder / 'top.toml'], 'needs a window'),
            (TOP, ['--from', '1d', '--save', self.folder / 'absent/top.toml'], 'no folder'),
            (TOP, ['--save', self.folder / 'climate.toml'], '--save'),
            (TOP, ['--from', '1d', '--save', self.folder / 'lifts.toml'], 'the topic lifts exists'),
            (TOP, ['--from', '1d', '--save', self.folder / 'energy.toml'], 'a topic of devices'),
            ("SELECT key FROM climate WHERE time_ms > unixepoch('now', '-1 hour')", [], 'milliseconds, but .* in seconds'),
            ('DESCRIBE climate', [], r'SELECT \* FROM topic LIMIT 5'),
        ]:
            with self.subTest(sql=sql, flags=flags):
                self.assertEqual(self.ask(sql, *flags, code=2), '')
                self.assertRegex(self.stderr, message)
                self.assertNotIn('query.toml', self.stderr)
        self.assertEqual(list(self.folder.glob('*.toml')), [])

    def test_a_saved_question_runs_and_its_corrections_count_once(self):
        hourly = "SELECT key, sum(temperature_c) AS c FROM climate WHERE key != 'x' GROUP BY key HAVING c > 0"
        self.ask(hourly, '--window', '1h', '--save', self.stage.dir / 'hourly.toml')
        self.ask('SELECT key FROM climate WHERE temperature_c > 26', '--save', self.stage.dir / 'warm.toml')
        self.ask(TOP, '--from', '1d', '--save', self.stage.dir / 'top.toml')
        self.ask(TOP, '--from', '1d', '--save', self.stage.dir / 'top.toml', code=2)
        self.assertIn('window = "1d"', (self.stage.dir / 'top.toml').read_text())
        self.assertNotIn('window', (self.stage.dir / 'warm.toml').read_text())
        self.stage.start().await_ready()
        warm, found = self.stage.results('warm'), self.stage.results('hourly')
        eventually(lambda: (len(warm.all()), len(found.final(MIDNIGHT + DAY))), (2, 2))
        self.stage.send('climate', {'temperature_c': 1}, MIDNIGHT)
        self.stage.send('climate', {'temperature_c': -9}, MIDNIGHT + HOUR, key='b', partition=1)
        eventually(lambda: found.final(MIDNIGHT + DAY), {('a', MIDNIGHT): {'window_end_ms': MIDNIGHT + HOUR, 'c': 31}})
        self.assertEqual(self.rows('SELECT key, c FROM hourly', '--to', '2d'), [('a', 31)])
        self.assertEqual(self.rows('SELECT time_ms, c FROM hourly', '--to', '2d'), [(MIDNIGHT, 31)])
        self.ask('SELECT window_start_ms, c FROM hourly', code=2)
        self.assertIn('own window is time_ms', self.stderr)

    def test_a_terminal_gets_progress_and_aligned_columns(self):
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        subprocess.run([self.bin / 'edgelog', 'query', TOP, '--brokers', self.stage.brokers], stdout=theirs, stderr=theirs,
                       timeout=120, check=True)  # fmt: skip
        os.close(theirs)
        shown = b''
        with contextlib.suppress(OSError):
            while more := os.read(ours, 4096):
                shown += more
        self.assertRegex(shown.decode(), r'(?s)Read \d of 4 events.*key  top\r\na    30\r\n')


@pytest.mark.first
class Reader(harness.TestCase):
    def login(self, user, address):
        path = self.folder / f'{user}.toml'
        path.write_text(
            f'brokers = ["{address}"]\n[kafka]\n"security.protocol" = "sasl_plaintext"\n"sasl.mechanism" = "SCRAM-SHA-512"\n'
            f'"sasl.username" = "{user}"\n"sasl.password_file" = "{self.folder}/password"\n'
        )
        return '--kafka-config', path

    def test_a_readers_login_is_enough_for_its_topics_only(self):
        inside, outside, admin = (f'127.0.0.1:{harness.free_port()}' for _ in range(3))
        password = self.folder / 'password'
        password.write_text('the-password-of-this-test')
        self.start('broker', self.bin / 'edgelog-broker', '--data', self.folder / 'log', '--listen', inside, '--admin', admin,
                   '--listeners', f'apps=sasl_plaintext://{outside}', '--superuser-password-file', password)  # fmt: skip
        harness.until(lambda: self.call('edgelog', 'topic', 'create', 'climate', '--brokers', inside).returncode == 0, 'a broker')
        for words in (
            ['topic', 'create', 'doors'],
            ['produce', 'climate', '--key', 'a'],
            ['user', 'add', 'analyst', '--role', 'reader', '--topics', 'climate', '--password-file', password],
        ):
            done = self.call('edgelog', *words, *self.login('admin', outside), stdin='{"temperature_c":20}')
            self.assertEqual(done.returncode, 0, done.stderr)
        done = self.call('edgelog', 'query', TOP, *self.login('analyst', outside))
        self.assertEqual((done.returncode, done.stdout), (0, 'key\ttop\na\t20\n'))
        self.assertRegex(
            done.stderr, r'^edgelog: times are in .*\nedgelog: it is unknown whether all sites.*may not read edgelog.sites.*\n$'
        )
        done = self.call('edgelog', 'query', 'SELECT count(*) FROM doors', *self.login('analyst', outside))
        self.assertEqual((done.returncode, done.stdout), (1, ''))
        self.assertRegex(done.stderr, 'doors.*(?i:authori|right)')
        # This login cannot tell whether a topic of the file's name exists.
        self.call('edgelog', 'query', TOP, '--from', '1d', '--save', self.folder / 'top.toml', *self.login('analyst', outside))
        self.assertIn('to = "top-results"', (self.folder / 'top.toml').read_text())
