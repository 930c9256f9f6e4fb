"""What release 0.8 stored opens whole: a site's copies, a sink, a cursor, a counted door, imports, a lake and a backup.

In tests/released/estate/6a86c13b.tar.zst, `cloud` is the data of `./run up --secure --lake energy`, from a moment before the
last two of five door events. The sink's `doors.db` has those two. So has the agent `a1` of the site `north`: one in its
copies, and one in its database. It has learnt the thermometer `Hall`. `cursor` is that of the viewer `tenant` after three
door events. `north/side` was forced three times, and is being counted. The 365 readings of `main.csv` are only in the lake,
and their meter is marked as replaced. The import of `wrong.csv` is undone. `backups` has a backup with a copy of the lake."""

import base64
import contextlib
import json
import shutil
import sqlite3
import subprocess
import urllib.error
import urllib.parse
import urllib.request

import mosquitto
from console import Console, Watch
from local_lake import LocalLake
from procs import DIRECT, Stack, find_mosquitto, port_answers, ready, write_text
from security import Security
from sites import agent_config

from tests.agent.mqtt_wire import Client, Message
from tests.support import harness
from tests.support.alerting import MailServer
from tests.support.harness import until
from tests.support.installation import free_base_port

TABLE, SERIES = '61b23fb2-e673-40e2-88bc-37a4a8d2bf4d', 'series/400a5090ce82306c'


class ReleasedLogins(Security):
    def add_user(self, *_):
        """Each login keeps the rights that the release gave it."""


class Sample(harness.TestCase):
    commit, viewer = '6a86c13b', 'tenant'
    inputs = (('json', 'json'), ('homeassistant-4', 'homeassistant-5'))  # the name and the mapping of each

    def setUp(self):
        super().setUp()
        archive = harness.ROOT / f'tests/released/estate/{self.commit}.tar.zst'
        subprocess.run(['tar', '--zstd', '--no-same-owner', '-xf', archive, '-C', self.folder], check=True)
        self.cloud, self.base = self.folder / 'cloud', free_base_port()
        self.logins = ReleasedLogins(self.bin, self.cloud / 'security')
        self.stack = self.enterContext(Stack(self.bin, self.cloud, self.base, ['a1'], ['*'], security=self.logins))

    def attempt(self, *words):
        login = self.logins.client_flags('admin')
        return self.call('edgelog', *words, '--brokers', self.stack.brokers, *login, '--timeout', '60s')

    def rows(self, *words):
        done = self.attempt(*words, '--json')
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def start_service(self, service, *arguments):
        self.addCleanup(service.stop)
        service.start(*arguments)
        return service

    def start_console(self):
        flags = [*self.logins.client_flags('console'), '--logins']
        self.console = self.start_service(Console(self.bin, self.stack.brokers, harness.free_port(), self.folder, flags=flags))

    def seen_by_viewer(self, path, **query):
        secret = base64.b64encode(f'{self.viewer}:'.encode() + self.logins.password(self.viewer).read_bytes().strip()).decode()
        url = f'{self.console.url}/api/v1/{path}?{urllib.parse.urlencode(query)}'
        request, refusals = urllib.request.Request(url, headers={'Authorization': f'Basic {secret}'}), []

        def ask():
            try:
                with DIRECT.open(request, timeout=60) as answer:
                    return json.load(answer)
            except urllib.error.HTTPError as error:
                refusals.append(error.read())
                self.assertEqual(error.code, 503, refusals)  # The console is still reading.
                return None

        return until(ask, lambda: refusals[-1])

    def start_sink(self):
        settings = f'[sink.doors]\ntopics = ["doors"]\ndatabase = "sqlite:{self.folder}/doors.db"\n'
        flags = '--brokers', self.stack.brokers, '--admin', f'127.0.0.1:{harness.free_port()}', *self.logins.client_flags('admin')
        self.start('sink', self.bin / 'edgelog-connect', '--config', write_text(self.folder / 'sink.toml', settings), *flags)

    def sunk(self):
        with contextlib.closing(sqlite3.connect(self.folder / 'doors.db', timeout=60)) as database:
            return [number for (number,) in database.execute('SELECT i FROM doors ORDER BY i')]

    def rows_in_lake(self, table):
        metadata = self.cloud / 'lake/topics' / table / 'metadata'
        newest = json.loads((metadata / f'v{(metadata / "version-hint.text").read_text()}.metadata.json').read_text())
        return int(newest['snapshots'][-1]['summary']['total-records'])

    def start_site(self):
        """Returns a device. Its server is new, so it retains no announcement."""
        port = self.stack.ports.site(0)
        self.start('site', find_mosquitto(), '-c', mosquitto.write_site(self.folder / 'site', port)['conf'])
        until(lambda: port_answers(port), 'the site has its MQTT server')
        inputs = '[[input]]\n'.join(f'name = "{name}"\nmapping = "{mapping}"\nport = {port}\n' for name, mapping in self.inputs)
        config = agent_config(
            self.folder / 'agent.toml',
            self.stack,
            'a1',
            0,
            self.folder / 'a1',
            self.stack.ports.mqtt,
            inputs,
            more='site = "north"',
        )
        agent = self.start('a1', self.bin / 'edgelog-agent', '--config', config)
        harness.wait_until(lambda: ready(f'http://127.0.0.1:{self.stack.ports.agent_admin(0)}'), 'a1 is ready', 120, [agent])
        device = self.enterContext(contextlib.closing(Client(port)))
        device.ask(device.hello('hall', 'devices'))
        return device


class Doors(Sample):
    def test_the_site_refills_and_the_log_the_sink_and_the_follower_have_each_event_once(self):
        self.stack.start(120)
        before = self.rows('consume', 'doors')
        self.assertEqual(([row['value']['i'] for row in before], self.sunk()), ([1, 2, 3], [1, 2, 3, 4, 5]))
        self.start_sink()
        device = self.start_site()
        device.complete(Message('events/doors/front', '{"open":false,"i":6}', 1), Message('hall/t', '19.25', 1))
        until(lambda: 6 in self.sunk(), 'the sink has the new event')
        doors = self.rows('consume', 'doors')
        self.assertEqual((doors[:3], [row['value']['i'] for row in doors], self.sunk()), (before, *[[1, 2, 3, 4, 5, 6]] * 2))
        self.assertIn('edgelog.refill', doors[3]['headers'])
        self.assertEqual(self.rows('losses'), [])

        until(lambda: len(self.rows('consume', 'climate')) > 1, 'the thermometer is still known')
        readings = [(row['key'], row['value']['temperature_c']) for row in self.rows('consume', 'climate')]
        self.assertEqual(readings, [('north/Hall/t', 20.5), ('north/Hall/t', 19.25)])

        self.start_console()
        for after, numbers in (('', [1, 2, 3, 4, 5, 6]), ((self.folder / 'cursor').read_text().strip(), [4, 5, 6])):
            found, step = [], {'next': after}
            while not found or step['next']:
                step = self.seen_by_viewer('topics/doors/messages', wait_ms=0, after=step['next'])
                self.assertTrue(step['messages'] or step['next'], step)
                found += [json.loads(message['value'])['i'] for message in step['messages']]
            self.assertEqual(found, numbers)

    def test_the_forced_door_stays_open_and_its_repeats_are_counted(self):
        self.stack.start(120)
        mail = self.enterContext(MailServer())
        flags = [*self.logins.client_flags('watch'), '--config', write_text(self.folder / 'watch.toml', mail.notify_table())]
        self.start_service(Watch(self.bin, self.stack.brokers, harness.free_port(), self.folder, flags=flags, links=False))
        ((subject, body),) = mail.wait_for(1)
        self.assertRegex(subject + body, '(?s)Door forced at north/side.*Further repeats are counted')

        def told_in_full():
            """The release had told one of the three. Whether the series has ended since depends on today's date."""
            versions = [row['value'] for row in self.rows('consume', 'edgelog.alerts', '--key', SERIES) if row['value']]
            return [(one['began_ms'], one['onsets']) for one in versions if one['told_onsets'] == 3]

        self.assertEqual(until(told_in_full, 'the count is stored')[0], (1799052897710, 3))
        self.assertEqual([row['id'] for row in self.rows('alert', 'list', '--show', 'alarms') if row['open']], ['b2a5f0739e9b'])


class History(Sample):
    def readings(self):
        return [(row['key'], row['n']) for row in self.rows('query', 'SELECT key, count(*) AS n FROM energy GROUP BY key')]

    def offer(self):
        """What the lake tells readers of its only table."""
        (topic,) = self.rows('consume', 'edgelog.connect.lakes', '--key', 'local')[-1]['value']['topics']
        return topic

    def check_history(self):
        self.stack.start(120)
        self.start_service(LocalLake(self.bin, self.cloud, self.base, ['energy'], self.logins), self.stack.brokers)
        until(lambda: self.offer().get('table'), self.offer)  # 0.8 did not name the table.
        self.assertEqual(self.offer()['table'], TABLE)
        self.assertEqual(self.readings(), [('north/main', 365)])
        imports = self.rows('import', '--list', '--site', 'north')
        self.assertEqual([(row['state'], row['events']) for row in imports], [('finished', 365), ('undone', 100)])
        self.assertEqual([(row['rows'], row['waits_for']) for row in self.rows('lake', 'erasures')], [(100, [])])
        self.start_console()
        use = self.seen_by_viewer('use/north', by='month', since='2023-01-01', until='2023-12-31', zone='UTC')
        self.assertEqual((use['missing'], sum(bar['use']['used'] for bar in use['bars'])), ('', 3630))

    def test_the_lake_has_the_kept_import_and_goes_on(self):
        self.check_history()
        flags = '--site', 'north', '--topic', 'energy', '--field', 'kWh=energy_wh*1000', '--zone', 'UTC', '--total', '--yes'
        self.assertIn('was imported before', self.attempt('import', self.folder / 'main.csv', *flags).stderr)
        self.start_site().complete(Message('events/energy/main', '{"energy_wh":60000000}', 1))
        until(lambda: self.rows_in_lake('energy') > 365, 'the lake has the new reading')
        self.assertEqual((self.rows_in_lake('energy'), self.readings()), (366, [('north/main', 366)]))

    def test_the_backup_brings_back_the_log_and_the_lake(self):
        (backup,), root = self.folder.glob('backups/*.backup'), self.folder / 'root'
        done = self.call('edgelog', 'restore', backup, '--root', root, '--node', 1, '--yes')
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        for name, restored in (('broker', 'edgelog-broker'), ('lake', 'edgelog-connect/lake')):
            shutil.rmtree(self.cloud / name)
            (root / 'var/lib' / restored).rename(self.cloud / name)
        self.check_history()
        self.assertEqual([len(self.rows('consume', topic)) for topic in ('doors', 'alarms', 'climate')], [3, 3, 1])
