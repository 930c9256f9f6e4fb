"""A plan shows all that `edgelog apply` does to the data, and refuses what would spoil it."""

import contextlib
import os
import pty
import select
import shutil
import sqlite3
import subprocess

import pytest
from local_lake import LocalLake
from local_pipeline import Pipeline
from procs import write_text

from tests.cli.pipeline_server import PipelineServer
from tests.support import harness

QUERY = 'sql = "SELECT key, n FROM climate"\nfrom.climate = { n = "number" }\nto = "plain"\n'
SINK = '[sink.report]\nconnection = "building"\ntopics = ["plain"]\n'
SOURCE = '[source.rooms]\nconnection = "building"\ntable = "rooms"\n'
HOURLY = 'sql = "SELECT key, count(*) AS n FROM climate GROUP BY key"\nfrom.climate = {}\nto = "hourly"\nwindow = "1h"\n'
TOTAL = HOURLY.replace('count(*)', "count(*) + coalesce(previous(key, 'n'), 0)")
SPLIT = 'sql = "SELECT key FROM climate UNION ALL SELECT key FROM weather"\nfrom = { climate = {}, weather = {} }\n'
SPLIT += 'to = "both"\nwindow = "1h"\nsplit = true\n'
TOPICS = '[climate]\npartitions = 1\n'


class Effects(PipelineServer):
    def check_out(self, files, name='folder'):
        """A file whose text is None is absent."""
        folder = self.folder / name
        shutil.rmtree(folder, ignore_errors=True)
        for path, text in files.items():
            if text is not None:
                write_text(folder / path, text)
        return folder

    def plan(self, files, *flags, code=3):
        return self.on_server('plan', *flags, folder=self.check_out(files), code=code)

    def apply(self, files, *flags, code=0):
        return self.on_server('apply', *flags, folder=self.check_out(files), code=code)

    def rows(self):
        with contextlib.closing(sqlite3.connect(self.root / 'building.db', timeout=30)) as database:
            has_table = database.execute("SELECT 1 FROM sqlite_master WHERE name = 'plain'").fetchall()
            return database.execute('SELECT count(*) FROM plain').fetchone()[0] if has_table else 0

    def test_no_job_writes_twice_stops_or_starves_unseen(self):
        self.workers.start()
        first = {'topics.toml': TOPICS, 'queries/a/copy.toml': QUERY, 'queries/hourly.toml': HOURLY}
        first |= {'connect.toml': SOURCE, 'connect/team/report.toml': SINK}
        self.apply(first)
        self.edgelog('produce', 'climate', '--key', 'home/hall', stdin='{"n":1}\n{"n":2}\n')
        harness.until(lambda: self.rows() == 2, 'the table has both events')
        renamed_query = {'queries/a/copy.toml': None, 'queries/twin.toml': QUERY}
        renamed_sink = {'connect/team/report.toml': SINK.replace('report', 'table')}
        for edits, words in (
            (renamed_query, 'has results of the query copy'),
            ({'queries/twin.toml': QUERY}, 'has results of the query copy'),
            ({'queries/a/copy.toml': QUERY.replace('climate', 'weather')}, 'from other input topics'),
            ({'queries/a/copy.toml': QUERY + 'split = true\n'}, 'has run with split = false'),
            ({'queries/hourly.toml': HOURLY + 'time = "arrival"\n'}, 'another `time`'),
            ({'queries/half.toml': HOURLY.replace('count(*)', 'count(*) / 2').replace('"hourly"', '"half"')}, 'whole numbers'),
            ({'topics.toml': TOPICS + 'retention = "90m"\n'}, 'topic climate keeps its records for only 90m'),
            ({'queries/long.toml': HOURLY.replace('1h', '1mo').replace('"hourly"', '"long"')}, 'for only 7d'),
            ({'queries/total.toml': TOTAL}, 'previous() needs a topic of its own'),
            ({'topics.toml': TOPICS + '[weather]\n', 'queries/both.toml': SPLIT}, 'equal numbers of partitions'),
            ({'queries/a/copy.toml': QUERY.replace('plain', 'b'), 'queries/twin.toml': QUERY}, 'the query copy has written'),
            ({'queries/hourly.toml': HOURLY.replace('climate', 'clmate')}, 'hourly would stop, and wait for the topic clmate'),
            ({'connect/team/report.toml': SINK.replace('plain', 'plan')}, 'report would stop, and wait for the topic plan'),
            ({'topics.toml': TOPICS + '["a.b"]\n[a_b]\n'}, 'a_b cannot be created beside a.b'),
            (renamed_sink, 'plain twice, since the sink report has written'),
            ({'connect/more.toml': SINK.replace('report', 'more')}, 'plain twice, since the sink report writes'),
            ({'connect.toml': SOURCE.replace('.rooms', '.flats') + 'topic = "rooms"\n'}, 'which the source rooms has written'),
        ):
            with self.subTest(words):
                self.assertIn(words, self.apply(first | edits, '--yes', code=2))
        self.assertEqual(self.running(), ['copy', 'hourly', 'report', 'rooms'])
        self.plan(first | renamed_query | {'queries/twin.toml': QUERY + 'start = "latest"\n'})
        self.plan(first | {'queries/a/copy.toml': None, 'queries/b/copy.toml': QUERY}, code=0)
        halved = self.plan(first | {'queries/hourly.toml': HOURLY.replace('count(*)', 'count(*) / 2')})
        self.assertRegex(halved, 'past results keep the earlier SELECT.*edgelog recompute hourly --from')
        self.assertIn('past results stay', self.plan(first | {'queries/a/copy.toml': QUERY.replace('key, n', 'key, -n AS n')}))
        self.assertNotIn('past', self.plan(first | {'queries/hourly.toml': HOURLY + 'early = "10s"\n'}))
        reader = {'queries/next.toml': 'sql = "SELECT key, n FROM plain"\nfrom.plain = { n = "number" }\nto = "next"\n'}
        for columns, is_lost in (('key, n AS m', True), ('key, n, 1 AS m', False)):
            printed = self.plan(first | reader | {'queries/a/copy.toml': QUERY.replace('key, n', columns)})
            self.assertEqual('~ query copy. This leaves the query next without the field n' in printed, is_lost, printed)
        circle = {'connect/back.toml': SINK.replace('report', 'back').replace('plain', 'rooms')}
        self.assertIn('+ sink back. This writes the rows of the table rooms back into it', self.plan(first | circle))
        moved = first | {'queries/a/copy.toml': QUERY.replace('"plain"', '"numbers"')}
        self.assertRegex(self.apply(moved, code=2), 'leaves the sink report without new records(?s:.*)--yes')

        self.apply(first | {'connect/team/report.toml': None}, '--yes')
        self.assertIn('the sink report has written', self.apply(first | renamed_sink, '--yes', code=2))
        self.assertRegex(
            self.plan(first | renamed_sink, '--allow-replace'), r'\+ sink table. This writes the records of plain twice'
        )
        self.assertEqual(self.rows(), 2)

    def test_a_renamed_query_repeats_no_result_that_has_expired(self):
        self.workers.start()
        first = {'topics.toml': TOPICS, 'queries/copy.toml': QUERY, 'connect.toml': SINK}
        self.apply(first)
        self.edgelog('produce', 'climate', '--key', 'home/hall', stdin='{"n":1}\n')
        harness.until(lambda: self.rows() == 1, 'the table has the result')
        self.edgelog('topic', 'set', 'plain', '--retention', '1s', '--yes')
        renamed = first | {'queries/copy.toml': None, 'queries/twin.toml': QUERY}
        harness.until(lambda: 'retention has deleted earlier results' in self.plan(renamed, code=2), 'the result expires')
        self.plan(renamed | {'queries/twin.toml': QUERY + 'start = "latest"\n'})

    def test_a_sink_that_follows_a_renamed_query_to_its_new_topic_asks(self):
        self.workers.start()
        sink = SINK + 'table = "plain"\n'
        self.apply({'topics.toml': TOPICS, 'queries/copy.toml': QUERY, 'connect.toml': sink})
        query = QUERY.replace('"plain"', '"numbers"')
        moved = {'topics.toml': TOPICS, 'connect.toml': sink.replace('["plain"]', '["numbers"]')}
        self.assertIn('~ sink report. This can write the same events twice', self.plan(moved | {'queries/twin.toml': query}))
        for continuing in (
            {'queries/copy.toml': query},
            {'queries/twin.toml': query + 'start = "latest"\n'},
            {'queries/twin.toml': query.replace('climate', 'weather')},
            {'queries/twin.toml': query, 'connect.toml': SINK.replace('plain', 'numbers')},
        ):
            self.assertNotIn('twice', self.plan(moved | continuing))

    def test_a_plan_judges_days_by_the_zones_that_the_installation_will_have(self):
        self.workers.start()
        sites = 'agent,bundle,zone\nhome,,Europe/Amsterdam\nshop,,Asia/Tokyo\n'
        query = 'sql = "SELECT count(*) AS n FROM climate"\nfrom.climate = {}\nto = "daily"\nwindow = "1d"\n'
        daily = {'topics.toml': TOPICS, 'queries/daily.toml': query}
        self.assertIn('have several (Asia/Tokyo, Europe/Amsterdam)', self.plan(daily | {'fleet/sites.csv': sites}, code=2))
        self.plan(daily | {'fleet/sites.csv': sites.replace('Asia/Tokyo', 'Europe/Amsterdam')})
        self.edgelog('topic', 'create', 'edgelog.sites', '--compact', '--partitions', '1')
        for site, zone, code in (('a', 'UTC', 3), ('b', 'Etc/UTC', 3), ('c', 'north', 3), ('d', 'Asia/Tokyo', 2)):
            labels = f'{{"v":1,"labels":{{"zone":"{zone}"}}}}\n'
            self.edgelog('produce', 'edgelog.sites', '--key', f'labels/{site}', stdin=labels)
            self.assertEqual('have several (Asia/Tokyo, UTC)' in self.plan(daily, code=code), code == 2)

    def test_a_rollback_lists_what_stays_until_the_folder_states_it(self):
        self.workers.start()
        sites = 'agent,bundle,name\nhome,,=1+1\n'
        good = {'topics.toml': '[meters]\n', 'fleet/sites.csv': sites}
        names = 'site,device,given_name\nhome,hall,Hall\n'
        self.apply(
            {'topics.toml': '[meters]\nretention = "1h"\n', 'fleet/sites.csv': sites + 'shop,,Shop\n', 'devices.csv': names}
        )
        self.assertRegex(self.apply(good, code=2), '- labels of shop(?s:.*)--yes')
        self.apply(good, '--yes')
        self.assertNotIn('Shop', self.edgelog('site', 'list'))
        left = self.plan(good).splitlines()
        self.assertEqual([line[:24] for line in left], ['= topic meters: retentio', '= names of home/hall sta'])
        self.assertIn('retention = "1h"', left[0])
        self.assertIn('equals', self.plan(good | {'topics.toml': '[meters]\nretention = "1h"\n', 'devices.csv': names}, code=0))

        pulled = self.folder / 'pulled'
        self.on_server('pull', '--with-names', folder=pulled)
        self.assertIn("home,,'=1+1", (pulled / 'fleet/sites.csv').read_text())
        self.on_server('plan', folder=pulled)

    def test_an_answer_holds_only_for_the_plan_and_the_folder_that_it_was_given_for(self):
        self.workers.start()
        self.edgelog('topic', 'create', 'climate', '--partitions', '1')
        mine = self.check_out({'topics.toml': '[climate]\nretention = "1d"\n'}, 'mine')
        keyboard, terminal = pty.openpty()
        for end in (keyboard, terminal):
            self.addCleanup(os.close, end)
        words = 'apply', mine, '--root', self.root, '--brokers', self.brokers, *self.security.client_flags('admin')
        asking = subprocess.Popen([self.bin / 'edgelog', *words], stdin=terminal, stdout=terminal, stderr=terminal)
        self.addCleanup(asking.kill)
        said = bytearray()

        def has_said(text):
            while select.select([keyboard], [], [], 0)[0]:
                said.extend(os.read(keyboard, 4096))
            return text in said

        harness.until(lambda: has_said(b'to go ahead'), said.decode)
        self.apply({'topics.toml': TOPICS, 'queries/copy.toml': QUERY})
        os.write(keyboard, b'apply\n')
        self.assertEqual(asking.wait(120), 1)
        harness.until(lambda: has_said(b'! - query copy') and has_said(b'meanwhile'), said.decode)
        self.assertEqual(self.running(), ['copy'])

        foreign = {'queries/hourly.toml': HOURLY}
        self.assertIn('shares no job or topic', self.apply(foreign, '--yes', code=2))
        self.apply(foreign, '--yes', '--allow-replace')
        self.assertIn('shares no job or topic', self.apply({'topics.toml': TOPICS}, '--yes', code=2))

    def test_a_folder_as_other_systems_save_it_is_no_difference(self):
        self.workers.start()
        lookup = 'sql = "SELECT key, room FROM climate JOIN rooms USING (key)"\n'
        lookup += 'from.climate = {}\ntables.rooms = "rooms.csv"\nto = "r"\nwindow = "1h"\n'
        files = {
            name: (self.pipeline / name).read_text() for name in ('connect.toml', 'rules.toml', 'logins.toml', 'topics.toml')
        }
        files |= {'queries/a/lookup.toml': lookup, 'queries/a/rooms.csv': 'key,room\nhome/hall,Café\n'}
        files |= {'fleet/sites.csv': 'agent,bundle,name\nhome,,Café\n', 'devices.csv': 'site,device,given_name\nhome,hall,Café\n'}
        self.apply(files)
        folder = self.folder / 'folder'
        for encoding, line_end in (('utf-8-sig', '\r\n'), ('utf-16', '\r\n'), ('utf-8', '\r')):
            with self.subTest(encoding):
                for name, text in files.items():
                    (folder / name).write_bytes(text.rstrip().replace('\n', line_end).encode(encoding))
                self.on_server('plan', folder=folder)
        self.plan(files | {'queries/a/rooms.csv': '"key";"room";\n"home/hall";"Café";\n;;\n'}, code=0)
        edited = self.plan(files | {'queries/a/rooms.csv': 'key,room\nhome/hall,Bar\n'})
        self.assertRegex(edited, 'past windows keep the rows.*edgelog recompute lookup --from DATE --table rooms')

    @pytest.mark.full
    def test_the_plan_has_all_that_a_login_brings_with_it(self):
        self.workers.start()
        self.edgelog('topic', 'create', 'plain', '--commands', '1h')
        self.edgelog('user', 'add', 'etl', '--role', 'writer', '--topics', 'plain')
        logins = '[etl]\nrole = "writer"\ntopics = ["*"]\n[spare]\nrole = "streams"\ntopics = ["*"]\noutputs = ["*"]\n'
        files = {'topics.toml': TOPICS, 'logins.toml': logins + '[inspector]\nrole = "auditor"\n', 'queries/copy.toml': QUERY}
        asked = self.apply(files, code=2)
        self.assertRegex(asked, r'(?s)~ login streams: may send commands to plain.*~ login etl\. This takes rights away')
        self.assertIn('+ login inspector\n    it enables the audit trail', asked)
        self.assertNotIn('edgelog.audit', self.edgelog('topic', 'list', '--names', '--show', 'all'))
        for folder, permission in ((files, 'allow'), (files | {'queries/copy.toml': None}, 'deny')):
            self.apply(folder, '--yes')
            self.plan(folder, code=0)
            self.assertRegex(self.edgelog('user', 'describe', 'spare'), rf'topic\s+plain\s+\*\s+{permission}\s+Write')

    @pytest.mark.full
    def test_a_lake_that_returns_with_a_shorter_retention_asks(self):
        base = self.workers.base_port
        lake = LocalLake(self.bin, self.folder, base, ['energy'], self.security)
        self.workers = Pipeline(self.bin, self.pipeline, self.folder, base, self.brokers, security=self.security, lake=lake)
        self.workers.apply = lambda _: None
        self.addCleanup(self.workers.stop)
        self.workers.start()
        self.apply({'topics.toml': '[doors]\nlake = "3650d"\n[energy]\nlake = "9999d"\n'}, '--timeout', '60s')
        self.edgelog('topic', 'create', 'energy', '--if-absent')
        self.edgelog('produce', 'energy', '--key', 'home/meter', stdin='{"n":1}\n{"n":2}\n')
        shorter = {'topics.toml': '[doors]\nlake = "3650d"\n[energy]\nlake = "1s"\n'}
        harness.until(lambda: 'more than 1s, about 2 rows at once' in self.plan(shorter), 'the rows are counted', 240, pause=2)
        without = {'topics.toml': '[doors]\n[energy]\n'}
        self.apply(without, '--yes')
        harness.until(lambda: 'no longer copies doors' in self.plan(without), 'the lake has ended its offer')
        self.assertIn('= topic energy: lake = "9999d"', self.plan(without))
        printed = self.apply({'topics.toml': '[doors]\nlake = "1d"\n[energy]\n'}, code=2)
        self.assertIn('deletes the rows that the lake has had for more than 1d; it keeps them for 3650d now', printed)

    @pytest.mark.full
    def test_a_table_that_only_the_servers_own_file_has_named_asks_too(self):
        base = self.workers.base_port
        lake = LocalLake(self.bin, self.folder, base, ['energy', 'doors'], self.security)
        self.workers = Pipeline(self.bin, self.pipeline, self.folder, base, self.brokers, security=self.security, lake=lake)
        self.workers.apply = lambda _: None
        self.addCleanup(self.workers.stop)
        self.workers.start()
        self.edgelog('topic', 'create', 'doors')
        self.edgelog('produce', 'doors', '--key', 'home/front', stdin='{"n":1}\n')
        shorter = {'topics.toml': '[doors]\nlake = "1s"\n[lifts]\nlake = "1s"\n'}
        harness.until(lambda: 'about 1 row' in self.plan(shorter, '--timeout', '60s'), 'the lake has the row', 240, pause=2)
        self.workers.connect.process.stop()
        own = self.root / 'etc/edgelog/connect.toml'
        own.write_text(own.read_text().replace(', "doors"', ''))
        self.workers.connect.start(60)
        harness.until(lambda: '+ lake of doors' in self.plan(shorter), 'the lake has ended its offer')
        asked = self.apply(shorter, code=2)
        self.assertRegex(asked, 'lake of doors: retention 1s. This deletes .* since it has copied this topic before')
        self.assertIn('lake of lifts: retention 1s\n', asked)
