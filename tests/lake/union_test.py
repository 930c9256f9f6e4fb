"""Charts, searches, the logbook and questions reach back into the lake, with the rights of the log."""

import json
import socket
import ssl
import subprocess
import sys
import time
import urllib.error
import urllib.request

import base_port
import pytest
import union_read
from procs import write_text

from tests.lake.union import Follower, Lake, World
from tests.support import harness, quirky_s3
from tests.support.estate import basic
from tests.support.harness import until

DAY_MS, OFFERS = 86_400_000, 'edgelog.connect.lakes'


def readings(numbers, **more):
    return [{'key': 'north/hall', 'value': json.dumps({'n': n}), **more} for n in numbers]


class UnionTest(harness.TestCase):
    nodes = 1

    def setUp(self):
        super().setUp()
        self.world = self.enterContext(World().opened(self.bin, self.args.log, self.nodes))
        self.world.prepare()

    def archive(self, records, topic='climate', name='years'):
        """Afterwards only the lake has them."""
        self.world.produce(topic, records)
        lake = Lake(self.world, name, [topic]).start()
        lake.catch_up(topic)
        lake.await_offer(topic)
        self.world.trim(topic)
        return lake

    def numbers(self, user='admin', topic='climate', **query):
        return sorted(json.loads(one['value'])['n'] for one in self.world.messages(topic, user, **query))

    def charted(self, user='admin', topic='climate', key='north/hall'):
        return sum(count for count, *_ in self.world.chart(topic, user, key=key).values())

    def assert_questions_find(self, numbers, user='admin'):
        """A list prefers the log, and an aggregate the lake."""
        self.assertEqual(self.world.ask('SELECT n FROM climate ORDER BY n', user=user), [{'n': n} for n in numbers])
        self.assertEqual(
            self.world.ask('SELECT count(*) AS events, sum(n) AS n FROM climate', user=user),
            [{'events': len(numbers), 'n': sum(numbers)}],
        )

    def assert_statistics_count(self, events):
        """The bounds of the lake's files rule out every row here."""
        asked = self.world.run('query', 'SELECT site, count(*) FROM climate WHERE n < -1 GROUP BY 1')
        self.assertIn(f'no rows; the period has {events} events', asked.stderr)

    def fetch(self, lake, path, headers):
        return self.ask_catalog(lake, path, headers)[0]

    def view_path(self):
        with self.world.log.connect('admin') as client:
            return 'topics/climate/view/' + client.call('Metadata', 12, topics=[{'name': 'climate'}])['topics'][0]['id']

    def ask_catalog(self, lake, path, headers, route='union'):
        """Returns the status and the body."""
        secure = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.world.log.authority.file))
        request = urllib.request.Request(
            f'https://localhost:{lake.port}/{route}/{lake.name}/{path}',
            headers=headers | {'X-Sasl-Mechanism': self.world.log.mechanism},
        )
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({}), secure).open(request, timeout=60) as reply:
                return reply.status, reply.read()
        except urllib.error.HTTPError as refusal:
            return refusal.code, b''


@pytest.mark.again('apache_kafka', '--log', 'apache-kafka')
class Years(UnionTest):
    def test_last_years_import_is_charted_and_summed_for_its_viewer_and_no_other(self):
        world, year = self.world, time.gmtime().tm_year - 1
        lake = Lake(world, 'years', ['energy', 'water']).start()
        lake.await_reason('none of its topics exists yet')
        self.assertFalse({'waiting', 'stopped'} & {state for state, _ in lake.states()})
        world.edgelog('topic', 'create', 'energy', '--partitions', '2', '--retention', '5m')
        rows = ''.join(f'{year}-{month:02}-15T12:00:00Z,meter,{month * 1000}\n' for month in range(1, 13))
        world.import_file(write_text(self.folder / 'meter.csv', 'time,device,energy_wh\n' + rows), 'north', 'energy')
        lake.catch_up('energy')
        lake.await_offer('energy')
        self.assertIn('The lake years keeps', world.edgelog('topic', 'set', 'energy', '--retention', '1s', '--yes'))
        if not world.ours:  # Apache Kafka looks at its retention every five minutes.
            world.trim('energy')
        until(lambda: not world.edgelog('consume', 'energy'), 'retention has emptied the log')

        self.assertRegex(world.edgelog('topic', 'list'), rf'energy\t.*{year}-01-1\d \(in the lake without limit\)')
        until(lambda: self.charted('north', 'energy', 'north/meter') == 12, "the viewer's chart has the year")
        self.assertEqual(sum(total for _, total, *_ in world.chart('energy', 'north', key='north/meter').values()), 78_000)
        self.assertEqual(len(world.messages('energy', 'north')), 12)
        self.assertEqual((self.charted('south', 'energy', 'north/meter'), world.messages('energy', 'south')), (0, []))

        world.add_user('billing', 'reader', '--topics', 'energy')
        world.add_user('other', 'reader', '--topics', 'climate')
        for login, status in (
            (basic('billing'), 200),
            (basic('other'), 403),
            (basic('north'), 403),
            (basic('watch', 'x'), 401),
            ({}, 401),
        ):
            self.assertEqual(self.fetch(lake, 'topics/energy/newest', login), status, login)
        self.assertEqual(self.fetch(lake, 'edgelog/sites/newest', basic('billing')), 404)
        world.await_entry(source='catalog', user='billing', action='read', topic='energy')
        world.await_entry(source='console', user='north', action='chart', topic='energy')
        self.assertEqual(world.ask('SELECT sum(consumption(energy_wh)) AS wh FROM energy', user='billing'), [{'wh': 11_000}])


@pytest.mark.full
@pytest.mark.again('apache_kafka', '--log', 'apache-kafka')
class Logins(UnionTest):
    def test_readers_find_the_lake_and_writers_cannot_announce_one(self):
        world = self.world
        world.edgelog('user', 'remove', 'lake', '--yes')
        for name in ('early', 'late'):
            world.add_user(f'{name}-reader', 'reader', '--topics', 'climate')
            world.add_user(f'{name}-writer', 'writer', '--topics', '*')
            if name == 'early':
                world.add_user('lake', 'lake', '--topics', '*')
        lake = self.archive(readings(range(3)))
        for n, name in enumerate(('early', 'late'), 3):
            world.edgelog('produce', 'climate', '--key', 'north/hall', lines=f'{{"n":{n}}}\n', user=f'{name}-writer')
            refusal = world.edgelog('produce', OFFERS, '--key', 'years', lines='{}\n', user=f'{name}-writer', code=1)
            self.assertRegex(refusal.lower(), 'authoriz|may not|not allowed')
            self.assert_questions_find(range(n + 1), f'{name}-reader')
        self.assertEqual((self.numbers(), self.charted()), ([*range(5)], 5))
        self.check_denied_login_is_told('late-reader')
        self.check_certificate_gets_a_remedy()
        wrong = basic('late-reader', 'mistyped')
        self.assertEqual([self.fetch(lake, 'topics/climate/newest', wrong) for _ in range(5)], [401] * 5)
        until(lambda: self.fetch(lake, 'topics/climate/newest', wrong) == 429, 'the catalog pauses this login')
        self.assertEqual(self.fetch(lake, 'topics/climate/newest', basic('early-reader')), 200)

    def count_as(self, config, **environment):
        return self.world.run('query', 'SELECT count(*) FROM climate', EDGELOG_KAFKA_CONFIG=str(config), **environment)

    def deny_offers(self, user):
        deny_read = {
            'type': 2,
            'name': OFFERS,
            'pattern': 3,
            'principal': f'User:{user}',
            'host': '*',
            'operation': 3,
            'permission': 2,
        }
        with self.world.log.connect('admin') as client:
            client.call('CreateAcls', 3, acls=[deny_read])

    def check_denied_login_is_told(self, user):
        self.deny_offers(user)
        until(
            lambda: (
                f'are missing: if a lake keeps them, let this login read {OFFERS}'
                in self.count_as(self.world.log.config(user)).stderr
            ),
            'the question names what it cannot read',
        )
        self.assertEqual(self.count_as(self.world.log.config(user)).returncode, 0)  # It cannot know that there is a lake.
        self.deny_offers('console')
        until(lambda: 'missing' in self.world.api('topics/climate/messages', 'admin'), 'the console names it too')
        for path in ('messages', 'series', 'csv'):
            self.assertIn(OFFERS, self.world.api(f'topics/climate/{path}', 'admin', key='north/hall')['missing']['text'])
        self.assertEqual(len(Follower(self.world, 'climate').catch_up()), 2)

    def check_certificate_gets_a_remedy(self):
        world, log = self.world, self.world.log
        world.edgelog('user', 'add', 'CN=app', '--role', 'reader', '--topics', 'climate', '--no-password')
        certificate, key = log.authority.issue('app')
        changes = dict.fromkeys(('sasl.mechanism', 'sasl.username', 'sasl.password_file')) | {
            'security.protocol': 'ssl',
            'ssl.certificate.location': certificate,
            'ssl.key.location': key,
        }
        refused = self.count_as(log.config('app', changes), EDGELOG_BROKERS=log.addresses('ssl'))
        self.assertEqual((refused.returncode, refused.stdout), (1, ''))
        self.assertRegex(refused.stderr, 'are missing.*edgelog user password')
        world.edgelog('user', 'password', 'CN=app', '--password-file', log.password_file('CN=app'))
        until(lambda: self.count_as(log.config('CN=app')).stdout.split()[-1:] == ['5'], 'the same user reads with a password')


@pytest.mark.full
class Edges(UnionTest):
    def test_a_lake_that_is_down_is_named_and_the_log_still_answers(self):
        world, now_ms = self.world, int(time.time() * 1000)
        lake = self.archive(readings(range(5), timestamp=now_ms - 5 * DAY_MS))
        world.produce('climate', readings([5], timestamp=now_ms - 2 * DAY_MS) + readings([6]))
        self.assertEqual((self.numbers(), self.charted()), ([*range(7)], 7))
        lake.process.stop()
        for path in ('messages', 'series'):
            step = world.api(f'topics/climate/{path}', 'admin', key='north/hall')
            self.assertRegex(step['missing']['text'], 'Events of climate from before 20.* are missing: .*catalog')
            self.assertNotIn('missing', world.api(f'topics/climate/{path}', 'admin', key='north/hall', from_ms=now_ms - DAY_MS))
        self.assertEqual(self.numbers(), [5, 6])
        for path in ('messages', 'csv'):  # A cursor must not pass them.
            self.assertIn('are missing', world.api(f'topics/climate/{path}', 'admin', 503, from_ms=0)['error'])
        self.assertIn('are missing', world.edgelog('query', 'SELECT count(*) FROM climate', code=1))
        self.assertEqual(world.ask('SELECT n FROM climate', '--from', '1d'), [{'n': 6}])

    def test_a_recreated_topic_shows_nothing_of_its_predecessor(self):
        world, lake = self.world, self.archive([*readings(range(5)), {'key': 'vault/safe', 'value': '{"code":1}'}])
        earlier_view = self.view_path()
        self.assertIn(b'vault', self.ask_catalog(lake, earlier_view, basic('admin'))[1])
        earlier = next(lake.folder.glob('topics/climate/data/*/*.parquet')).relative_to(lake.folder)
        self.assertIn('The lake years keeps', world.edgelog('topic', 'delete', 'climate', '--yes'))
        world.edgelog('topic', 'create', 'climate', '--partitions', '1')
        world.produce('climate', readings(range(10, 18)))
        self.assertEqual((self.numbers(), self.charted()), ([*range(10, 18)], 8))
        for n in range(18, 30):  # enough files for a merge
            world.produce('climate', readings([n]))
            lake.catch_up('climate')
        world.trim('climate')
        self.assertEqual((self.numbers(), self.charted()), ([*range(10, 30)], 20))
        self.assertNotIn('code', world.ask('SELECT * FROM climate')[0])
        _, view = self.ask_catalog(lake, self.view_path(), basic('admin'))
        self.assertEqual((b'north' in view, b'vault' in view), (True, False))
        metadata = [path.relative_to(lake.folder) for path in lake.folder.glob('topics/climate/metadata/*')]
        self.assertEqual({self.fetch(lake, path, basic('admin')) for path in (earlier, earlier_view, *metadata)}, {403})

    def test_stray_records_among_the_announcements_hide_no_lake_for_good(self):
        world, _ = self.world, self.archive(readings(range(3)))
        world.produce(OFFERS, [{'key': key, 'value': '{}'} for key in ('years', *map(str, range(101)))])
        until(lambda: self.numbers() == [0, 1, 2], 'the lake announces itself again')
        world.produce(OFFERS, [{'key': str(n), 'value': '{"urls":[]}'} for n in range(101)])
        self.assertRegex(world.edgelog('query', 'SELECT count(*) FROM climate', code=1), 'are missing.*more than 100 lakes')
        world.edgelog('topic', 'delete', OFFERS, '--yes')
        until(lambda: self.numbers() == [0, 1, 2], 'the lake creates the topic again')

    def test_nobody_sees_more_until_it_is_turned_on_and_viewers_see_no_row_without_a_sender(self):
        world, lake = self.world, Lake(self.world, 'years', ['climate']).start('')

        def store(n):
            file = write_text(self.folder / f'{n}.csv', f'time,device,n\n2024-03-0{n}T08:00:00Z,hall,{n}\n')
            world.import_file(file, 'north', 'climate')
            lake.catch_up('climate')

        store(1)
        world.trim('climate')
        store(2)
        self.assertEqual(self.numbers(), [2])
        world.add_user('billing', 'reader', '--topics', 'cl*')
        users = [json.loads(line) for line in world.edgelog('user', 'list', '--json').splitlines()]
        told = '\n'.join(union_read.audience(users, ['climate']))
        for words in ('admin, billing, console, lake, watch,', 'without union read: caretaker, north, south'):
            self.assertIn(words, told)
        lake.start()
        lake.await_offer('climate')
        store(3)
        until(lambda: self.numbers('north') == [2, 3], 'the viewer has what the log has')
        self.assertEqual((self.charted(), self.charted('north')), (3, 2))
        self.assertEqual(world.ask('SELECT count(*) AS n FROM climate', user='billing'), [{'n': 3}])
        world.trim('climate')
        self.assertEqual((self.numbers(), self.numbers('north'), self.charted('north')), ([1, 2, 3], [3], 1))

    def test_a_compacted_topic_stays_as_it_is(self):
        lake = self.archive(readings(range(3)))
        self.world.edgelog('topic', 'set', 'climate', 'cleanup.policy=compact', '--yes')
        until(lambda: self.numbers() == [], 'only the log answers')
        self.assertEqual(self.fetch(lake, 'topics/climate/newest', basic('admin')), 404)

    def test_the_lake_pauses_before_the_disk_is_full_and_names_what_it_then_misses(self):
        world, lake = self.world, self.archive(readings(range(3)))
        lake.start('union_read = true\nkeep_free = "1000000GiB"').await_reason('paused, because the disk')
        world.produce('climate', readings([3, 4]))
        self.assertEqual(self.charted(), 5)
        self.assertIn('paused, because the disk', world.run('status', '--workers', f'127.0.0.1:{lake.admin}').stdout)
        self.assertEqual(lake.positions('climate'), {0: 3})
        world.trim('climate', {0: 4})
        self.assertIn('has not stored', world.api('topics/climate/series', 'admin', key='north/hall')['missing']['text'])
        lake.start().catch_up('climate')
        self.assertEqual(self.numbers(), [0, 1, 2, 4])

    def test_no_password_goes_to_an_announced_catalog_without_tls(self):
        lake = self.archive(readings(range(3)))
        lake.process.stop()
        offer = {'urls': [f'http://127.0.0.1:{lake.port}'], 'topics': [{'name': 'climate'}]}
        self.world.produce('edgelog.connect.lakes', [{'key': 'years', 'value': json.dumps(offer)}])
        self.assertIn('gets no password', self.world.api('topics/climate/messages', 'admin')['missing']['text'])

    def test_an_announcement_alone_makes_no_catalog_trusted(self):
        world, lake = self.world, self.archive(readings(range(3)))
        lake.process.stop()
        listener = self.enterContext(socket.create_server(('127.0.0.1', 0)))
        port = listener.getsockname()[1]

        def announce(name, url):
            offer = {'urls': [url], 'topics': [{'name': 'climate'}]}
            world.produce(OFFERS, [{'key': 'years', 'value': None}, {'key': name, 'value': json.dumps(offer)}])
            return world.edgelog('query', 'SELECT count(*) FROM climate', code=1)

        # This spelling of the listener's address is neither a broker's nor a usual one of loopback.
        self.assertRegex(announce('years', f'https://[::ffff:127.0.0.1]:{port}'), 'are missing.*not trusted.*EDGELOG_CATALOG')
        self.assertRegex(announce('../other', f'https://localhost:{port}'), 'are missing.*not the name of a lake')
        listener.setblocking(False)
        self.assertRaises(BlockingIOError, listener.accept)

    def test_no_password_goes_to_a_catalog_with_a_certificate_of_another_ca(self):
        log, lake = self.world.log, self.archive(readings(range(3)))
        log.certificate, log.key = self.folder / 'other.crt', self.folder / 'other.key'
        subprocess.run(
            [
                'openssl',
                'req',
                '-x509',
                '-newkey',
                'ed25519',
                '-nodes',
                '-subj',
                '/CN=localhost',
                '-out',
                log.certificate,
                '-keyout',
                log.key,
            ],
            check=True,
            capture_output=True,
        )
        lake.start()
        until(lambda: 'certificate' in self.world.edgelog('query', 'SELECT count(*) FROM climate', code=1), 'the refusal')

    def test_the_logbook_pairs_an_opening_in_the_lake_with_its_closing_in_the_log(self):
        world, began = self.world, int(time.time() * 1000) - 3 * DAY_MS
        world.start_gateway(['box'])
        world.start_agent('box', 'north')
        until(lambda: world.request('/api/v1/logbook/north', basic('admin'))[0] == 200, 'the site is known')
        world.produce(
            'doors',
            [{'key': 'north/gate', 'value': json.dumps({'open': n % 2 == 1}), 'timestamp': began + n * 60_000} for n in range(7)],
        )

        def logbook():
            return [*world.steps('logbook/north', 'admin', from_ms=began + 1)][-1]

        whole, lake = logbook()['rows'], Lake(world, 'years', ['doors']).start()
        lake.catch_up('doors')
        lake.await_offer('doors')
        world.trim('doors', {0: 4})
        self.assertGreaterEqual(len(whole), 3)
        self.assertEqual((logbook()['rows'], logbook()['kept_from_ms']), (whole, 0))
        lake.process.stop()
        self.assertIn('are missing', logbook()['missing']['text'])

    def test_a_bucket_serves_charts_questions_and_a_search_in_many_steps(self):
        world, store = self.world, self.enterContext(quirky_s3.QuirkyS3(self.folder))
        world.produce(
            'climate', [{'key': f'north/d{n % 7}', 'value': json.dumps({'n': n, 'text': 'x' * 10_000})} for n in range(1000)]
        )
        Lake(world, 'years', ['climate']).start(store=store.toml('lake')).await_offer('climate')
        until(lambda: '"committed":1000' in world.run('group', 'describe', 'connect-years.lake', '--json').stdout, 'the rows')
        world.trim('climate', {0: 990})
        for query, order in (({}, range(999, -1, -1)), ({'from_ms': 0}, range(1000))):
            self.assertEqual([one['offset'] for one in world.messages('climate', limit=200, **query)], [*order])
        self.assertEqual(self.charted(key='north/d0'), 143)
        self.assert_questions_find(range(1000))


@pytest.mark.full
class ThreeServers(UnionTest):
    nodes = 3

    def test_the_readers_go_on_when_a_leader_fails(self):
        world = self.world
        world.edgelog('topic', 'set', 'climate', '--partitions', '3', '--yes')
        self.archive([record | {'partition': n % 3} for n, record in enumerate(readings(range(9)))])
        world.produce('climate', readings([9]))
        until(lambda: self.numbers() == [*range(10)], 'the console knows all partitions')
        follower = Follower(world, 'climate')
        follower.catch_up()
        world.log.cluster.processes[1].stop()
        world.produce('climate', [record | {'partition': n} for n, record in enumerate(readings([10, 11, 12]))])
        self.assertEqual((self.numbers(), self.charted(), len(follower.catch_up())), ([*range(13)], 13, 13))
        self.assert_questions_find(range(13))

    def test_a_younger_lake_stands_in_only_for_its_own_time(self):
        first = self.archive(readings(range(3)), name='server-2')
        self.world.produce('climate', readings([3]))
        first.catch_up('climate')
        self.archive([], name='server-1')
        self.assertEqual((self.numbers(), self.charted()), ([0, 1, 2, 3], 4))
        self.assert_questions_find(range(4))
        first.process.stop()
        self.assertEqual(self.numbers(), [3])
        self.assertIn('are missing', self.world.api('topics/climate/messages', 'admin')['missing']['text'])


@pytest.mark.full
class Checkout(harness.TestCase):
    def test_run_up_starts_a_lake_that_the_readers_find(self):
        port, data = base_port.choose(None, [0, 100, 200, 300, 800, 801, 802, 803]), self.folder / 'data'
        up = self.start(
            'up',
            sys.executable,
            harness.ROOT / 'deploy/up.py',
            '--bin',
            self.bin,
            '--lake',
            '--secure',
            '--base-port',
            port,
            '--data',
            data,
        )
        harness.wait_until(lambda: '"console"' in up.log.read_text(), 'the server is up', 120, [up])

        def edgelog(*words):
            return self.call('edgelog', *words, '--brokers', f'127.0.0.1:{port}', '--kafka-config', data / 'security/admin.toml')

        file = write_text(self.folder / 'hall.csv', 'time,device,n\n2024-03-15T12:00:00Z,hall,7\n')
        edgelog('import', file, '--site', 'home', '--topic', 'climate', '--yes')
        until(lambda: '2024-03-1' in edgelog('topic', 'list').stdout, 'the lake has the row')
        edgelog('topic', 'set', 'climate', '--retention', '1s', '--yes')
        until(lambda: not edgelog('consume', 'climate').stdout, 'retention has emptied the log')
        self.assertEqual(json.loads(edgelog('query', 'SELECT n FROM climate', '--json').stdout), {'n': 7})
        self.assertNotIn('does not exist', edgelog('status', '--workers', f'127.0.0.1:{port + 802}').stdout)
