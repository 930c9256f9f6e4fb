"""The console's API against a real log."""

import contextlib
import http.client
import json
import random
import ssl
import unittest

import pytest

from tests.support.world import BASE, ROOT, SECONDS, now_ms, report, until, world

pytestmark = [pytest.mark.again('apache_kafka', '--log', 'apache-kafka'), pytest.mark.usefixtures('opened_world')]


@pytest.fixture(scope='module', autouse=True)
def events(opened_world):  # noqa: ARG001
    world.topic('climate', [{'key': 'ams/room', 'value': '{"c":21}'}, {'value': 'no JSON'}])
    workers = f'{world.start_connect("climate")},127.0.0.1:{BASE + 9}'
    world.start_console('--refresh', '200ms', '--workers', workers)


def steps(path, **query):
    yield (step := world.api(path, **query))
    while step['next']:
        yield (step := world.api(path, **query, cursor=step['next']))


def status_of(connection, path, method='GET', **headers):
    with contextlib.closing(connection):
        connection.request(method, path, headers=headers)
        return connection.getresponse().status


class Lists(unittest.TestCase):
    def test_agents_are_filtered_sorted_and_paged(self):
        seen = now_ms() + 1000 * SECONDS
        world.topic('edgelog.fleet', [report(f'site-{i}', seen=seen, received=i, online=i % 10 > 0) for i in range(250)])
        self.assertEqual(world.fresh('agents')['counts']['offline'], 25)
        backlogs = [a['backlog'] for step in steps('agents', show='backlog', sort='-backlog') for a in step['agents']]
        self.assertEqual(backlogs, [i for i in range(249, 0, -1) if i % 10])
        self.assertEqual(world.api('agents', text='SITE-24')['matching'], 11)
        self.assertEqual(world.api('agents/site-7')['streams'][0]['backlog'], 7)
        self.assertIn('edgelog_fleet_agent_online{agent="site-10"} 0\n', world.page('metrics')[1])
        world.run('topic', 'delete', 'edgelog.fleet', '--yes')
        until(lambda: world.api('agents')['matching'] == 0, 'the fleet of a deleted topic is gone')

    def test_a_group_may_have_any_name(self):
        world.commit('a/"b" c', 'climate', [1])
        self.assertEqual(world.fresh('groups/a%2F%22b%22%20c')['lag'], 1)
        self.assertIn('a/"b" c', world.api('topics/climate')['groups'])
        self.assertIn(
            r'kafka_consumergroup_lag{consumergroup="a/\"b\" c",partition="0",topic="climate"} 1', world.page('metrics')[1]
        )

    def test_a_lag_admits_to_the_partitions_without_a_commit(self):
        world.topic('halves', [{'value': 'x', 'partition': n % 2} for n in range(6)], 3)
        world.commit('stopped', 'halves', [1])
        group = world.fresh('groups/stopped')
        self.assertEqual((group['lag'], group['uncommitted']), (2, 1))
        self.assertEqual([(one['committed'], one['end']) for one in group['partition_list']], [(1, 3), (None, 3)])
        self.assertEqual(world.api('overview')['consumers']['uncommitted'], 1)
        self.assertIn('lag at least 2 events', world.run('group', 'describe', 'stopped').stdout)
        self.assertIn('\tat least 2\t', world.run('group', 'list').stdout)

    def test_a_quiet_agent_was_last_seen_when_it_went_offline(self):
        now = now_ms()
        world.topic('edgelog.fleet', [report('quiet', seen=now - 7_200_000, online=False, since_ms=now - 600_000)])
        self.addCleanup(world.run, 'topic', 'delete', 'edgelog.fleet', '--yes')
        self.assertEqual(world.fresh('agents/quiet')['last_seen_ms'], now - 600_000)
        self.assertRegex(world.run('agent', 'list').stdout, r'quiet\tOffline\t\d+ min\t')

    def test_connectors_and_their_dead_letters(self):
        (loss,) = until(lambda: world.api('losses')['losses'], 'a dead letter')
        self.assertEqual((loss['name'], loss['subject'], loss['reporter']), ('archive', 'climate', 'connector'))
        (letter,) = world.api(f'topics/{loss["topic"]}/messages')['messages']
        self.assertIn('JSON', letter['headers']['__connect.errors.exception.message'])
        until(lambda: [job['dead_letters'] for job in world.api('connectors')['connectors']] == [1], 'the sink counts it')
        self.assertIn(f'127.0.0.1:{BASE + 9} (cannot connect)', world.api('connectors')['silent_workers'])

    def test_wrong_requests(self):
        for path, query in (
            ('agents', {'limit': 501}),
            ('topics', {'sort': 'x'}),
            ('groups', {'cursor': -1}),
            ('topics/climate/messages', {'cursor': '?'}),
            ('topics/climate/messages', {'partition': 1}),
        ):
            world.api(path, 400, **query)
        for path in ('x', 'agents/absent', 'topics/absent/messages', 'topics/climate/x'):
            world.api(path, 404)
        self.assertEqual(world.api('topics', cursor=9999)['topics'], [])


class Events(unittest.TestCase):
    def test_pages_have_each_event_once_whatever_the_times_and_sizes(self):
        chance = random.Random(1)
        records = [
            {
                'key': str(i),
                'value': '€' * chance.choice((1, 1, 6000)),
                'timestamp': chance.randrange(1, 1 << 40),
                'partition': chance.choice((0, 0, 1, 39)),
            }
            for i in range(500)
        ]
        world.topic('paged', records, 40)
        for query, direction in (({}, -1), ({'from_offset': 0}, 1), ({'key': '7*'}, -1)):
            found = [m for step in steps('topics/paged/messages', limit=97, **query) for m in step['messages']]
            for partition in (0, 1, 39):
                start = query.get('key', '').rstrip('*')
                wanted = [r['key'] for r in records if r['partition'] == partition and r['key'].startswith(start)]
                self.assertEqual([m['key'] for m in found if m['partition'] == partition], wanted[::direction])
            self.assertEqual({(len(m['value']), 'truncated' in m) for m in found}, {(1, False), (5461, True)})

    def test_following_gets_only_what_is_new(self):
        world.topic('followed', [{'value': 'old'}], 2)
        end = world.api('topics/followed/messages')['end']
        world.produce('followed', [{'value': 'new'}])
        self.assertEqual([m['value'] for m in world.api('topics/followed/messages', after=end)['messages']], ['new'])

    def test_a_series_is_of_one_device(self):
        world.topic(
            'charted',
            [
                {'key': key, 'value': json.dumps({'on': True, 'name': 'x', 'air': {'c': i - 5}}), 'timestamp': 1000 * i}
                for i in range(2, 6)
                for key in ('a/1', 'a/10')
            ],
        )
        series = world.api('topics/charted/series', key='a/1', field='air.c', step_ms=2000)
        self.assertEqual(series['fields'], ['air.c', 'on'])
        self.assertEqual(
            series['points'],
            [
                {'at_ms': 2000, 'count': 2, 'mean': -2.5, 'min': -3, 'max': -2},
                {'at_ms': 4000, 'count': 2, 'mean': -0.5, 'min': -1, 'max': 0},
            ],
        )


class Access(unittest.TestCase):
    def test_without_tokens_it_reads_only_and_only_as_localhost(self):
        local = http.client.HTTPConnection('127.0.0.1', world.console.port, timeout=SECONDS)
        self.assertEqual([status_of(local, path, Host='other.example') for path in ('/api/v1/topics', '/metrics')], [403, 403])
        self.assertEqual(status_of(local, '/api/v1/topics/climate', 'DELETE'), 405)
        for flags in ([], ['--certificate-file', 'a', '--key-file', 'b']):
            refused = world.run('console', '--check-config', '--listen', '0.0.0.0:8090', *flags, code=2)
            self.assertIn('--token-file', refused.stderr)

    def test_events_are_a_right_of_their_own(self):
        console = world.start(
            'secure',
            'env',
            f'PATH={world.bin}:/usr/bin',
            'sh',
            ROOT / 'deploy/compose/console.sh',
            world.folder,
            '--listen',
            f'127.0.0.1:{BASE + 801}',
        )
        until(lambda: console.must_run() or 'serving https' in console.tail(), 'it serves')
        secure = http.client.HTTPSConnection(
            '127.0.0.1', BASE + 801, timeout=SECONDS, context=ssl.create_default_context(cafile=world.folder / 'console.pem')
        )
        until(lambda: status_of(secure, '/readyz') == 200, 'it is ready')
        tokens = ['', 'wrong', *((world.folder / f'{right}.token').read_text().strip() for right in ('state', 'events'))]
        until(
            lambda: status_of(secure, '/api/v1/devices/csv', Authorization=f'Bearer {tokens[-1]}') == 200,
            'it has read the devices, which being ready does not need',
        )
        state, events = [401, 401, 200, 200], [401, 401, 403, 200]
        for path, expected in (
            ('/', [200] * 4),
            ('/metrics', state),
            ('/api/v1/topics/climate/settings', state),
            ('/api/v1/topics/climate/messages', events),
            ('/api/v1/topics/climate/series', events),
            ('/api/v1/topics/climate/csv', events),
            ('/api/v1/devices', events),
            ('/api/v1/devices/csv', events),
        ):
            self.assertEqual([status_of(secure, path, Authorization=f'Bearer {token}') for token in tokens], expected, path)
        self.assertEqual(console.stop(), 0)


class Outage(unittest.TestCase):
    def test_old_figures_are_marked_as_old(self):
        world.log.stop()
        until(lambda: world.api('overview')['log_error'], 'it notices')
        overview = world.api('overview')
        self.assertEqual(overview['alerts'][0]['kind'], 'log_down')
        self.assertEqual(world.api('topics/climate')['updated_ms'], overview['updated_ms'])
        self.assertEqual(world.page('readyz')[0], 503)
        lines = world.page('metrics')[1].splitlines()
        self.assertIn('edgelog_alerts{class="today",kind="log_down"} 1', lines)
        self.assertEqual([line for line in lines if not line.startswith(('#', 'edgelog_alerts{'))], ['edgelog_log_up 0'])
        world.log.start()
        until(lambda: world.page('readyz')[0] == 200, 'it recovers')
