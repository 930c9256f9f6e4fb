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
import ssl
import subprocess
import urllib.request

from console import Console
from procs import DIRECT, Stack, ready, write_text

from tests.compat.raw import Connection
from tests.compat.rights import acls
from tests.compat.secured import Authority
from tests.support import harness
from tests.support.agent import Agent
from tests.support.alerting import Webhook, start_watch
from tests.support.harness import until
from tests.support.installation import free_base_port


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
    def setUp(self):
        super().setUp()
        self.logins = f'127.0.0.1:{harness.free_port()}'
        self.secrets = self.folder / 'cloud/security'
        self.password = (self.folder / 'caretaker.password').read_text().strip()
        self.tls_port, self.authority = harness.free_port(), Authority(self.folder / 'ca')
        certificate, key = self.authority.issue('broker')
        self.serve(
            'broker',
            '--data',
            self.folder / 'cloud/broker',
            '--listen',
            self.address,
            '--listeners',
            f'apps=sasl_plaintext://{self.logins},tls=sasl_ssl://127.0.0.1:{self.tls_port}',
            '--tls-key-file',
            key,
            '--tls-certificate-file',
            certificate,
            '--superuser-password-file',
            self.secrets / 'admin.password',
        )

    def login(self, user):
        settings = {
            'security.protocol': 'sasl_plaintext',
            'sasl.mechanism': 'SCRAM-SHA-512',
            'sasl.username': user,
            'sasl.password_file': str(self.secrets / f'{user}.password'),
        }
        text = '[kafka]\n' + ''.join(f'"{name}" = "{value}"\n' for name, value in settings.items())
        return ['--kafka-config', write_text(self.folder / f'{user}.toml', text)]

    def start_console(self):
        self.console = Console(
            self.bin, self.logins, harness.free_port(), self.folder, flags=[*self.login('console'), '--logins']
        )
        self.addCleanup(self.console.stop)
        self.console.start()

    def seen(self, path, user='caretaker'):
        secret = base64.b64encode(f'{user}:{self.password}'.encode()).decode()
        request = urllib.request.Request(f'{self.console.url}/api/v1/{path}', headers={'Authorization': f'Basic {secret}'})
        with DIRECT.open(request, timeout=60) as answer:
            return json.load(answer)

    def add_released_viewer(self, user, word):
        """Stores its scope as 0.5 did, and gives it the password of the sample's viewer."""
        with Connection(self.tls_port) as admin:
            trust = ssl.create_default_context(cafile=self.authority.file)
            admin.socket = trust.wrap_socket(admin.socket, server_hostname='localhost')
            admin.call('SaslHandshake', 1, mechanism='PLAIN')
            admin.call('SaslAuthenticate', 2, bytes=f'\0admin\0{(self.secrets / "admin.password").read_text().strip()}')
            (right,) = acls(user, 'transaction=:Describe')
            scope = [{**right, 'name': f'edgelog.view.{name}'} for name in (f'sites:{word}', 'topics:doors')]
            self.assertEqual([one['error'] for one in admin.call('CreateAcls', 3, acls=scope)['results']], [0, 0])
        done = self.call(
            'edgelog',
            'user',
            'password',
            user,
            '--password-file',
            self.folder / 'caretaker.password',
            '--brokers',
            self.logins,
            *self.login('admin'),
        )
        self.assertEqual(done.returncode, 0, done.stderr)

    def send_from_more_agents(self, sites):
        stack = self.enterContext(Stack(self.bin, self.folder / 'stack', free_base_port(), sites, brokers=self.address))
        stack.start(120)
        for name, site in sites.items():
            agent = Agent(
                self.bin,
                name,
                self.folder / f'{name}.log',
                '--id',
                name,
                '--site',
                site,
                '--data',
                self.folder / name,
                '--uplink-port',
                stack.ports.mqtt,
                '--uplink-password-file',
                stack.passwords[name],
                lines='json',
            )
            self.addCleanup(agent.start().close)
            agent.await_ready()
            agent.deliver({'stream': 'doors', 'device': f'of-{name}', 'event': 'forced'})
            until(lambda name=name: f'report/{name}' in self.edgelog('consume', 'edgelog.sites'), f'{name} has reported')

    def test_the_upgrade_shows_each_viewer_the_agents_that_it_saw_before(self):
        self.send_from_more_agents({'a2': 'north', 'b1': 'south'})
        for agent, region in (('a1', 'west'), ('b1', 'east')):
            self.edgelog(
                'produce',
                'edgelog.sites',
                '--key',
                f'labels/{agent}',
                stdin=json.dumps({'v': 1, 'labels': {'region': region}}) + '\n',
            )
        # In 0.5 a word chose agents by their names or labels, and never a site.
        before = {'north': set(), 'n*': set(), 'region=west': {'a1'}, 'region=east': {'b1'}, 'a*': {'a1', 'a2'}}
        viewers = {f'viewer-{number}': word for number, word in enumerate(before)}
        for user, word in viewers.items():
            self.add_released_viewer(user, word)
        self.start_console()

        def check_views():
            for user, agents in {'caretaker': {'a1'}, **{user: before[word] for user, word in viewers.items()}}.items():
                keys = [one['key'] for one in self.seen('topics/doors/messages', user)['messages']]
                self.assertEqual({key.partition('/of-')[2] or 'a1' for key in keys}, agents, user)
                self.assertEqual({one['name'] for one in self.seen('agents', user)['agents']}, agents, user)
                others = json.dumps([self.seen(f'{path}?values=1', user) for path in ('devices', 'alarms', 'alerts', 'sites')])
                self.assertEqual([name for name in {'a2', 'b1'} - agents if f'of-{name}' in others], [], user)

        check_views()  # before anything is stored
        self.addCleanup(start_watch(self.bin, self.folder, self.address).stop)
        until(lambda: len(self.seen('devices?text=of-', 'viewer-4')['devices']) == 1, 'the device of a2 is listed')
        self.assertIn(
            '"origin":"upgrade"',
            until(
                lambda: self.edgelog('consume', 'edgelog.watch', '--key', 'serves/a2/north', '--values'), 'its site is recorded'
            ),
        )
        check_views()

    def test_the_alarm_the_device_the_viewer_and_the_trail_are_kept(self):
        hook = self.enterContext(Webhook())
        self.addCleanup(start_watch(self.bin, self.folder, self.address, hook.notify_table()).stop)
        (alarm,) = self.rows('alert', 'list', '--show', 'alarms')
        self.assertEqual((alarm['title'], alarm['site'], alarm['open']), ('Smoke', 'north', True))
        self.assertTrue(json.loads(alarm['event']['value'])['smoke'])
        self.assertEqual({row['key']: row['interval_ms'] for row in self.rows('device', 'list')}['north/front'], 600_000)
        self.assertEqual([row['key'] for row in self.rows('consume', 'doors', '--key', 'north/front')], ['north/front'])
        self.assertRegex(self.edgelog('audit'), 'change-user.*caretaker')

        self.start_console()
        self.assertEqual([topic['name'] for topic in self.seen('topics')['topics']], ['doors'])
        self.assertIn('north/front', [message['key'] for message in self.seen('topics/doors/messages')['messages']])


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
        self.serve(
            'connect',
            '--config',
            write_text(
                self.folder / 'connect.toml',
                f'brokers = ["{self.address}"]\n[sink.counts]\ntopics = ["counts"]\n'
                f'database = "sqlite:{self.folder}/results.db"\n'
                f'[lake.all]\ntopics = {json.dumps(topics)}\nurl = "{self.folder}/lake"\ncommit_every = "100ms"\n',
            ),
        )

    def test_the_deleted_topic_comes_back(self):
        self.assertEqual([(row['name'], row['events']) for row in self.rows('topic', 'list', '--deleted')], [('old', 1000)])
        self.edgelog('topic', 'undelete', 'old')
        self.assertEqual(len(set(self.edgelog('consume', 'old', '--values').splitlines())), 1000)

    def test_the_query_the_sink_and_the_lake_continue_with_each_event_once(self):
        def counted():
            return sum(row['value']['n'] for row in self.rows('consume', 'counts'))

        self.assertEqual(
            (len(self.rows('consume', 'entries')), counted(), self.sunk(), self.lake_rows('entries')), (100, 100, 100, 90)
        )
        self.serve('streams', '--brokers', self.address, '--queries', self.folder / 'queries', '--data', self.folder / 'streams')
        self.start_connect('entries')
        self.edgelog('produce', 'entries', '--key', 'north/new', stdin='{"badge":"b7"}\n' * 5)
        until(
            lambda: (counted(), self.sunk(), self.lake_rows('entries')) == (105, 105, 95),
            lambda: (counted(), self.sunk(), self.lake_rows('entries')),
        )

    def test_its_request_to_erase_follows_the_events_into_a_restored_topic(self):
        self.edgelog('backup', self.folder / 'file', '--root', self.folder)
        self.edgelog(
            'restore',
            self.folder / 'file',
            '--topic',
            'entries',
            '--as',
            'earlier',
            '--root',
            self.folder,
            '--url',
            self.folder / 'bucket',
        )
        stored = {row['name']: row['events'] for row in self.rows('topic', 'list')}
        self.assertEqual((stored['earlier'], len(self.rows('consume', 'earlier'))), (100, 90))
        self.start_connect('entries', 'earlier')
        until(lambda: self.lake_rows('earlier') >= 90, 'the lake has the table')  # It may take several commits.
        self.assertEqual(self.lake_rows('earlier'), 90)
