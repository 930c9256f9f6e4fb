"""What release 0.5 stored opens whole: alarms, devices, a viewer, the audit trail, a deleted topic, a query, a sink, a lake.

tests/released/estate/333ea10b.tar.zst has two brokers' directories. In `cloud/broker`, the agent `a1` of the site `north`
has sent one door event and a smoke alarm that is still open. `north/front` has an interval of ten minutes, and the viewer
`caretaker` sees `doors` of `a1`. `broker` was killed with -9, and its `bucket` keeps the deleted topic `old`. The query
`counts` has counted the 100 events of `entries`, the sink `counts` has copied its results, and the lake `all` has the 90
events whose badge is not b7. tests/agent/released_logs_test.py opens the agent's log."""
import base64
import contextlib
import json
import sqlite3
import subprocess
import urllib.request

from console import Console
from procs import DIRECT, ready, write_text

from tests.support import harness
from tests.support.alerting import Webhook, start_watch
from tests.support.harness import until


class Sample(harness.TestCase):
    def setUp(self):
        super().setUp()
        archive = harness.ROOT / 'tests/released/estate/333ea10b.tar.zst'
        subprocess.run(['tar', '--zstd', '--no-same-owner', '-xf', archive, '-C', self.folder], check=True)
        self.address = f'127.0.0.1:{harness.free_port()}'

    def serve(self, program, *flags):
        admin = f'127.0.0.1:{harness.free_port()}'
        process = self.start(program, self.bin / f'edgelog-{program}', '--admin', admin, *flags)
        harness.wait_until(lambda: ready(f'http://{admin}'), f'{program} is ready', 120, [process])

    def edgelog(self, *words, stdin=''):
        done = self.call('edgelog', *words, '--brokers', self.address, '--timeout', '60s', stdin=stdin)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def rows(self, *words):
        return [json.loads(line) for line in self.edgelog(*words, '--json').splitlines()]


class Cloud(Sample):
    def test_the_alarm_the_device_the_viewer_and_the_trail_are_kept(self):
        logins = f'127.0.0.1:{harness.free_port()}'
        self.serve('broker', '--data', self.folder / 'cloud/broker', '--listen', self.address, '--listeners',
                   f'apps=sasl_plaintext://{logins}', '--superuser-password-file', self.folder / 'cloud/security/admin.password')
        hook = self.enterContext(Webhook())
        self.addCleanup(start_watch(self.bin, self.folder, self.address, hook.notify_table()).stop)
        alarm, = self.rows('alert', 'list', '--show', 'alarms')
        self.assertEqual((alarm['title'], alarm['site'], alarm['open']), ('Smoke', 'north', True))
        self.assertTrue(json.loads(alarm['event']['value'])['smoke'])
        self.assertEqual({row['key']: row['interval_ms'] for row in self.rows('device', 'list')}['north/front'], 600_000)
        self.assertEqual([row['key'] for row in self.rows('consume', 'doors', '--key', 'north/front')], ['north/front'])
        self.assertRegex(self.edgelog('audit'), 'change-user.*caretaker')

        settings = {'security.protocol': 'sasl_plaintext', 'sasl.mechanism': 'SCRAM-SHA-512', 'sasl.username': 'console',
                    'sasl.password_file': str(self.folder / 'cloud/security/console.password')}
        login = write_text(self.folder / 'console.toml', '[kafka]\n' + ''.join(f'"{k}" = "{v}"\n' for k, v in settings.items()))
        console = Console(self.bin, logins, harness.free_port(), self.folder, flags=['--kafka-config', login, '--logins'])
        self.addCleanup(console.stop)
        console.start()
        secret = base64.b64encode(b'caretaker:' + (self.folder / 'caretaker.password').read_bytes().strip()).decode()

        def seen(path):
            request = urllib.request.Request(f'{console.url}/api/v1/{path}', headers={'Authorization': f'Basic {secret}'})
            with DIRECT.open(request, timeout=60) as answer:
                return json.load(answer)

        self.assertEqual([topic['name'] for topic in seen('topics')['topics']], ['doors'])
        self.assertIn('north/front', [message['key'] for message in seen('topics/doors/messages')['messages']])


class Workers(Sample):
    def setUp(self):
        super().setUp()
        self.serve('broker', '--data', self.folder / 'broker', '--listen', self.address, '--remote-url', self.folder / 'bucket')

    def lake_rows(self, table):
        folder = self.folder / 'lake/topics' / table / 'metadata'
        with contextlib.suppress(FileNotFoundError):
            newest = json.loads((folder / f'v{(folder / "version-hint.text").read_text()}.metadata.json').read_text())
            return sum(int(snapshot['summary']['total-records']) for snapshot in newest['snapshots'][-1:])
        return 0

    def sunk(self):
        with contextlib.closing(sqlite3.connect(self.folder / 'results.db')) as database:
            return database.execute('SELECT sum(n) FROM counts').fetchone()[0]

    def start_connect(self, *topics):
        self.serve('connect', '--config', write_text(
            self.folder / 'connect.toml',
            f'brokers = ["{self.address}"]\n[sink.counts]\ntopics = ["counts"]\ndatabase = "sqlite:{self.folder}/results.db"\n'
            f'[lake.all]\ntopics = {json.dumps(topics)}\nurl = "{self.folder}/lake"\ncommit_every = "100ms"\n'))

    def test_the_deleted_topic_comes_back(self):
        self.assertEqual([(row['name'], row['events']) for row in self.rows('topic', 'list', '--deleted')], [('old', 1000)])
        self.edgelog('topic', 'undelete', 'old')
        self.assertEqual(len(set(self.edgelog('consume', 'old', '--values').splitlines())), 1000)

    def test_the_query_the_sink_and_the_lake_continue_with_each_event_once(self):
        def counted():
            return sum(row['value']['n'] for row in self.rows('consume', 'counts'))

        self.assertEqual((len(self.rows('consume', 'entries')), counted(), self.sunk(), self.lake_rows('entries')),
                         (100, 100, 100, 90))
        self.serve('streams', '--brokers', self.address, '--queries', self.folder / 'queries', '--data', self.folder / 'streams')
        self.start_connect('entries')
        self.edgelog('produce', 'entries', '--key', 'north/new', stdin='{"badge":"b7"}\n' * 5)
        until(lambda: (counted(), self.sunk(), self.lake_rows('entries')) == (105, 105, 95),
              lambda: (counted(), self.sunk(), self.lake_rows('entries')))

    def test_its_request_to_erase_follows_the_events_into_a_restored_topic(self):
        self.edgelog('backup', self.folder / 'file', '--root', self.folder)
        self.edgelog('restore', self.folder / 'file', '--topic', 'entries', '--as', 'earlier', '--root', self.folder,
                     '--url', self.folder / 'bucket')
        self.assertEqual(len(self.rows('consume', 'earlier')), 100)
        self.start_connect('entries', 'earlier')
        self.assertEqual(until(lambda: self.lake_rows('earlier'), 'the lake has the table'), 90)
