"""`edgelog test`, and what it, `plan` and `apply` refuse in a folder. No server runs."""

import json
import re
import shutil
from datetime import datetime
from zoneinfo import ZoneInfo

import pipeline_folder
from procs import write_text

from tests.support import harness

TEXT_SUFFIXES = '.toml', '.csv', '.txt', '.jsonl'
DAMP = (
    'alarm = "Too damp"\nsql = "SELECT key, humidity_percent > 80 AS alarm FROM climate"\n'
    'from.climate = { humidity_percent = "reading?" }\nto = "damp"\n'
)


class Folder(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.pipeline = shutil.copytree(harness.ROOT / 'examples/pipeline', self.folder / 'my pipeline')

    def edit(self, name, old, new):
        path = self.pipeline / name
        self.assertIn(old, path.read_text())
        path.write_text(path.read_text().replace(old, new))

    def outcome(self, code, *flags):
        done = self.call('edgelog', 'test', self.pipeline, *flags)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def test_each_file_means_the_same_as_other_systems_save_it(self):
        """`./run up` reads some of them itself, and must find the same sites and bundles."""

        def as_run_up_reads_it():
            return pipeline_folder.sites_of(self.pipeline), pipeline_folder.topics_of_agents(self.pipeline, ['home'])

        query = 'sql = "SELECT key, tenant, price FROM climate JOIN tariffs USING (key)"\nfrom.climate = {}\nto = "cost"\n'
        write_text(self.pipeline / 'queries/cost.toml', query + 'tables.tariffs = "tariffs.csv"\n')
        write_text(self.pipeline / 'queries/tariffs.csv', 'key,tenant,price\nhome/TQ-1002,Café,0.25\n')
        self.edit('topics.toml', '[climate]', '[other]')
        self.outcome(0, '--update')
        self.assertIn('"tenant":"Café","price":0.25', (self.pipeline / 'tests/bathroom/expected/cost.jsonl').read_text())
        expected = {'home': {'bundle': 'homes', 'name': 'Home', 'zone': 'Europe/Amsterdam'}}, ['climate:3', '*']
        texts = {path: path.read_text() for path in self.pipeline.rglob('*') if path.suffix in TEXT_SUFFIXES}
        for encoding, line_end, as_sheet in (
            ('utf-8-sig', '\r\n', lambda text: 'sep=;\n' + text.replace(',', ';').replace('0.25', '0,25')),
            ('utf-16', '\r\n', lambda text: text.replace(',', '\t')),
            ('utf-8', '\r', lambda text: 'Table 1\n\n' + re.sub(r'[^,\n]+', r'"\g<0>"', text) + ',,\n'),
        ):
            with self.subTest(encoding):
                for path, text in texts.items():
                    saved = as_sheet(text) if path.suffix == '.csv' else text
                    path.write_bytes(saved.rstrip('\n').replace('\n', line_end).encode(encoding))
                self.assertIn('ok      bathroom', self.outcome(0))
                self.assertEqual(as_run_up_reads_it(), expected)
        (self.pipeline / 'queries/tariffs.csv').write_text(texts[self.pipeline / 'queries/tariffs.csv'], 'cp1252')
        self.assertRegex(self.outcome(2), 'tariffs.csv:2.*UTF-8')

    def test_a_changed_mapping_changes_the_rows_of_a_query_behind_another(self):
        (self.pipeline / 'queries/daily.toml').write_text(
            'sql = "SELECT key, sum(readings) AS n, max(temperature_c) AS top FROM [room-climate] GROUP BY key"\n'
            'from.room-climate = { readings = "integer", temperature_c = "number" }\nto = "daily"\nwindow = "1d"\n'
        )
        self.assertIn('there is no', self.outcome(1))
        self.outcome(0, '--update')
        day_in_amsterdam = '"window_start_ms":1767222000000,"window_end_ms":1767308400000'
        self.assertIn(f'{day_in_amsterdam},"n":3,"top":23', (self.pipeline / 'tests/bathroom/expected/daily.jsonl').read_text())
        self.edit('fleet/homes/thermiq.toml', 'factor = 0.1', 'factor = 0.01')
        self.assertRegex(self.outcome(1), r'unexpected: .*"top":2\.3')

    def test_a_field_that_no_sample_yields_fails_even_where_the_rows_are_updated(self):
        self.edit('fleet/homes/thermiq.toml', 'data.temp', 'data.tmep')
        printed = self.outcome(1, '--update')
        self.assertIn('room-climate.toml needs the field temperature_c of the topic climate', printed)
        self.assertIn('the rule for */TQ-1004 needs the field temperature_c', printed)

    def test_a_dead_letter_must_be_expected(self):
        with (self.pipeline / 'tests/bathroom/messages.txt').open('a') as messages:
            messages.write('thermiq/TQ-1002/down {}\n')
        self.assertIn('unexpected dead letter: thermiq/TQ-1002/down', self.outcome(1))
        (self.pipeline / 'tests/bathroom/expected/dead-letters.txt').write_text('thermiq/TQ-1002/down\n')
        self.outcome(0)

    def test_mistakes_are_named_with_their_place(self):
        for name, old, new, words in (
            ('connect.toml', 'connection = "building"', 'url = "https://hooks.example.org/s3cret"', 'connect.toml:3: `url`'),
            ('connect.toml', 'every', 'evry', 'evry'),
            ('queries/room-climate.toml', 'r.tenant', 'r.nonsense', 'nonsense'),
            ('queries/room-climate.toml', 'topic = "rooms"', 'file = "../building.sql"', 'a file beside the query'),
            ('queries/room-climate.toml', 'count(*)', 'count(*) / 2', 'divides whole numbers'),
            ('tests/bathroom/expected/climate.jsonl', '21.5', '21,5', 'climate.jsonl: expected a line of JSON'),
            ('topics.toml', '"30d"', '"30"', 'topics.toml:2'),
            ('rules.toml', 'above = 30', 'above = "hot"', 'rules.toml:2: above'),
            ('logins.toml', '[ci]', '[gateway-1]', "setup's logins"),
            ('logins.toml', 'outputs = ["comfort"]', '', 'needs outputs'),
        ):
            with self.subTest(new):
                good = (self.pipeline / name).read_text()
                self.edit(name, old, new)
                printed = self.outcome(2)
                self.assertIn(words, printed)
                self.assertNotIn('s3cret', printed)
                (self.pipeline / name).write_text(good)

    def test_a_link_and_a_misspelt_file_are_refused(self):
        link = self.pipeline / 'queries/rooms.csv'
        link.symlink_to(self.pipeline / 'building.sql')
        self.assertIn('symbolic link', self.outcome(2))
        link.unlink()
        (self.pipeline / 'rules.toml').rename(self.pipeline / 'rule.toml')
        self.assertIn('rule.toml: expected', self.outcome(2))

    def test_a_file_that_looks_like_a_part_is_refused(self):
        for name in (
            'queries/damp.toml.txt',
            'queries/a/damp.TOML',
            'queries/a/room-climate.toml',
            'Queries/damp.toml',
            'rules.toml.txt',
            'teams/a/rules.toml',
            'teams/a/queries/damp.toml',
            'alarms/damp.toml',
            'queries/damp.txt',
            'queries/damp',
            'fleet/homes/damp.toml',
            'fleet/devices.csv',
            'devices.xlsx',
            'tests/bathroom/night/messages.txt',
            'tests/bathroom/expected/climate.json',
            'tests/bathroom/messages.txt.txt',
        ):
            with self.subTest(name):
                path = write_text(self.pipeline / name, DAMP)
                self.assertIn(name, self.outcome(2))
                path.unlink()
        write_text(self.pipeline / 'connect/a.toml', '[sink.comfort]\nconnection = "a"\ntopics = ["a"]\n')
        self.assertIn('has a sink comfort too', self.outcome(2))

    def test_files_of_other_programs_are_no_parts(self):
        write_text(self.pipeline / 'service/Cargo.toml', '[package]\nname = "comfort"\n[source.mirror]\ndirectory = "vendor"\n')
        write_text(self.pipeline / 'queries/README.txt', 'Ask the team.\n')
        write_text(self.pipeline / 'devices.xlsx', 'PK')
        write_text(self.pipeline / 'devices.csv', 'site,device,given_name\n')
        self.outcome(0)

    def test_misspelt_connectors_are_refused_in_each_of_several_files(self):
        (self.pipeline / 'connect.toml').write_text('')
        write_text(self.pipeline / 'connect/a.toml', '[sinks.comfort]\nconnection = "a"\ntopics = ["a"]\n')
        self.assertRegex(self.outcome(2), 'a.toml:1:.*sinks')

    def test_hidden_files_and_backups_are_skipped(self):
        for name in ('tests/bathroom/expected/._climate.jsonl', 'queries/.old/a.toml', 'queries/a.toml~', '._rules.toml'):
            write_text(self.pipeline / name, '\0\5Mac OS X')
        (self.pipeline / 'queries/.#room-climate.toml').symlink_to('user@host.1234')
        self.outcome(0)

    def test_bundles_share_a_mapping_beside_their_folders(self):
        (self.pipeline / 'fleet/homes/thermiq.toml').rename(self.pipeline / 'fleet/thermiq.toml')
        self.outcome(0)

    def test_a_case_says_which_alarms_of_rules_and_queries_fire(self):
        write_text(self.pipeline / 'queries/alarms/damp.toml', DAMP)
        limit = '[[rule]]\ndevices = "home/"\nfield = "temperature_c"\n{}\nfor = "{}"\n'
        write_text(self.pipeline / 'rules/team/a.toml', limit.format('below = 22', '5m'))
        self.outcome(0, '--update')
        alarms = self.pipeline / 'tests/bathroom/expected/alarms.txt'
        self.assertEqual(alarms.read_text(), 'home/TQ-1002: Too damp\nhome/TQ-9999: temperature_c below 22\n')
        self.outcome(0)
        write_text(self.pipeline / 'rules/team/a.toml', limit.format('below = 22', '30s'))
        self.assertIn('unexpected alarm: home/TQ-1002: temperature_c below 22', self.outcome(1))
        (self.pipeline / 'rules/team/a.toml').unlink()
        self.assertIn('missing alarm: home/TQ-9999', self.outcome(1))

    def test_rules_of_two_teams_that_undo_each_other_are_refused(self):
        rule = '[[rule]]\ndevices = "home/vat"\nfield = "wet"\nalarm = "{}"\n'
        write_text(self.pipeline / 'rules/a.toml', rule.format('water_leak'))
        write_text(self.pipeline / 'rules/b.toml', rule.format('none'))
        self.assertIn('rules/b.toml:2: one rule makes the field wet of home/vat an alarm', self.outcome(2))

    def test_a_rule_for_a_misspelt_site_fails(self):
        self.edit('rules.toml', '*/TQ-1004', 'hom/TQ-1004')
        self.assertIn('the rule for hom/TQ-1004 matches no agent', self.outcome(1))
        self.edit('rules.toml', 'hom/', 'ho*/')
        self.outcome(0)

    def test_days_without_a_zone_are_refused_where_the_sites_differ(self):
        self.edit('fleet/sites.csv', 'Amsterdam\n', 'Amsterdam\nirv,homes,Irvine,America/Los_Angeles\n')
        query = 'sql = "SELECT count(*) AS n FROM climate"\nfrom.climate = {}\nto = "daily"\nwindow = "1d"\n'
        write_text(self.pipeline / 'queries/daily.toml', query)
        self.assertIn('need a time zone, and the sites have several', self.outcome(2, '--update'))
        write_text(self.pipeline / 'queries/daily.toml', query + 'zone = "UTC"\n')
        self.outcome(0, '--update')
        write_text(
            self.pipeline / 'queries/own.toml',
            query.replace('count', 'key, count').replace('climate"', 'climate GROUP BY key"').replace('daily', 'own'),
        )
        self.outcome(0, '--update')
        starts = {
            json.loads(line)['window_start_ms']
            for path in self.pipeline.glob('tests/*/expected/own.jsonl')
            for line in path.read_text().splitlines()
        }
        self.assertEqual({datetime.fromtimestamp(at / 1000, ZoneInfo('Europe/Amsterdam')).hour for at in starts}, {0})
        dated = 'sql = "SELECT date(event_time) AS day FROM daily"\nfrom.daily = {}\nto = "dated"\nwindow = "1h"\n'
        write_text(self.pipeline / 'queries/dated.toml', dated)
        self.assertIn('dates and times of day need a time zone', self.outcome(2, '--update'))

    def test_days_take_the_zone_of_the_days_that_they_read_through_a_whole_chain(self):
        self.edit('fleet/sites.csv', 'Amsterdam\n', 'Amsterdam\nirv,homes,Irvine,America/Los_Angeles\n')
        query = 'sql = "SELECT count(*) AS n FROM {0}"\nfrom.{0} = {{}}\nto = "{1}"\nwindow = "{2}"\n'
        write_text(self.pipeline / 'queries/c.toml', query.format('climate', 'days', '1d') + 'zone = "UTC"\n')
        write_text(self.pipeline / 'queries/b.toml', query.format('days', 'months', '1mo'))
        write_text(self.pipeline / 'queries/a.toml', query.format('months', 'years', '12mo'))
        self.outcome(0, '--update')
        self.assertIn('"window_start_ms":1767225600000', (self.pipeline / 'tests/bathroom/expected/years.jsonl').read_text())

    def test_a_misspelt_zone_is_refused_once_a_query_follows_it(self):
        self.edit('fleet/sites.csv', 'Amsterdam', 'Amsterdm')
        self.outcome(0)
        self.edit('queries/room-climate.toml', '"15m"', '"1d"')
        self.assertRegex(self.outcome(2), 'sites.csv:2: expected a time zone.*Amsterdm')
