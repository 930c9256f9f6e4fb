"""`edgelog test`, and what it, `plan` and `apply` refuse in a folder. No server runs."""

import shutil

from tests.support import harness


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

    def test_the_example_passes_also_as_windows_saves_it(self):
        for path in self.pipeline.rglob('*'):
            if path.suffix in ('.toml', '.csv', '.txt', '.jsonl'):
                path.write_bytes(b'\xef\xbb\xbf' + path.read_bytes().replace(b'\n', b'\r\n'))
        self.assertIn('ok      bathroom', self.outcome(0))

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
