"""A day of reads and changes on three brokers, of which some are killed. `edgelog audit` lists each of them."""

import json
import unittest

import pytest
from procs import ready, write_text

from tests.support import harness
from tests.support.apache_kafka import require_log
from tests.support.estate import BASE, basic, bearer, estate, until

pytestmark = pytest.mark.full

TOKEN = 'token-of-the-energy-team'


def leader_of_trail():
    described = json.loads(estate.edgelog('topic', 'describe', 'edgelog.audit', '--json'))
    return described['partition_list'][0]['leader'] - 1


def start_lake():
    estate.add_user('lake', 'lake', '--topics', 'doors')
    tokens = write_text(estate.folder / 'tokens', f'{TOKEN} name=energy-team\n')
    config = write_text(
        estate.folder / 'connect.toml',
        f"""brokers = {json.dumps(estate.log.brokers.split(','))}
admin = "127.0.0.1:{BASE + 810}"
{estate.log.config('lake').read_text()}
[lake.all]
topics = ["doors"]
url = "{estate.folder}/lake"
commit_every = "200ms"
[lake.all.catalog]
listen = "127.0.0.1:{BASE + 811}"
tokens_file = "{tokens}"
""",
    )
    worker = estate.start('connect', estate.bin / 'edgelog-connect', '--config', config)
    until(lambda: worker.must_run() or ready(f'http://127.0.0.1:{BASE + 810}'), 'the lake is ready')


class Catalog:
    url = f'http://127.0.0.1:{BASE + 811}'


class Day(unittest.TestCase):
    def succeeds(self, *words):
        done = estate.run(*words, SUDO_USER='operator')
        self.assertEqual((done.returncode, 'audit' in done.stderr), (0, False), done.stderr)

    def test_every_read_and_change_is_listed_although_brokers_are_killed(self):
        cluster, expected = estate.log.cluster, []
        for number in range(3):
            topic, user = f'meters-{number}', f'billing-{number}'
            victim = leader_of_trail() if number < 2 else (leader_of_trail() + 1) % 3
            estate.edgelog('topic', 'create', topic, '--partitions', '3')
            estate.add_user(user, 'reader', '--topics', topic)
            estate.edgelog('produce', topic, '--partition', str(number), lines='{"badge":4711}\n')
            estate.edgelog('quota', 'set', '--user', user, '--read', '1MiB')
            for _ in range(2):
                self.assertIn('4711', estate.edgelog('consume', topic, user=user))
            cluster.processes[victim].kill()
            until(lambda topic=topic: estate.request(f'/api/v1/topics/{topic}/csv', basic('admin'))[0] == 200, 'a download')
            estate.edgelog('topic', 'set', topic, '--retention', '30d', '--yes')
            estate.edgelog('user', 'remove', user, '--yes')
            estate.edgelog('topic', 'delete', topic, '--yes')
            cluster.processes[victim].start()
            cluster.await_ready(victim, 120)
            expected += [
                {'user': 'admin', 'action': action, 'topic': topic}
                for action in ('create-topic', 'download', 'change-topic', 'delete-topic')
            ]
            expected += [
                {'action': action, 'detail': detail, 'address': '127.0.0.1'}
                for action, detail in (
                    ('change-user', f'sets the SCRAM-SHA-512 password of user "{user}"'),
                    ('change-rights', user),
                    ('change-user', f'removes the SCRAM-SHA-512 password of user "{user}"'),
                    ('change-quota', user),
                )
            ]
        for entry in expected:
            estate.await_entry(**entry)
        for number in range(3):
            self.assertEqual(len(estate.await_entry(user=f'billing-{number}', action='read', topic=f'meters-{number}')), 1)

    def test_invitations_revocations_the_catalog_and_erasures_are_listed(self):
        register = estate.folder / 'enrol'
        done = estate.start('init', estate.bin / 'edgelog-enrol', 'init', 'localhost', '--dir', register)
        self.assertEqual(done.child.wait(), 0, done.tail())
        self.succeeds('agent', 'invite', '--dir', register, 'ams-1')
        self.succeeds('agent', 'revoke', 'ams-1', '--force', '--dir', register)
        self.assertNotEqual(estate.run('agent', 'revoke', 'No Name', '--force', '--dir', register).returncode, 0)
        estate.edgelog('produce', 'doors', '--key', 'ams-1/front', lines='{"badge":"b-4711"}\n')
        start_lake()
        until(lambda: estate.request('/v1/namespaces/topics/tables/doors', bearer(TOKEN), console=Catalog)[0] == 200, 'a table')
        self.succeeds('lake', 'erase', 'doors', '--where', 'badge=b-4711', '--yes', '--lake', 'all')
        for mistyped in (['badge=b-4711'], ['b-4711', '--where', 'b-4711=']):
            self.assertNotEqual(estate.run('lake', 'erase', 'doors', *mistyped).returncode, 0)
        estate.run('fleet', 'apply', estate.folder / 'missing')
        estate.await_entry(action='invite', site='ams-1', user='admin', detail='sudo by operator')
        self.assertEqual([entry['site'] for entry in estate.await_entry(action='revoke')], ['ams-1'])
        estate.await_entry(source='catalog', user='energy-team', topic='doors', writer='User:lake')
        estate.await_entry(action='erase', topic='doors', fields='badge', detail='finished')
        estate.await_entry(action='order', detail='failed')
        for word in ('b-4711', TOKEN):
            self.assertNotIn(word, json.dumps(estate.trail()))

    def test_shortening_and_deleting_the_trail_stay_on_record(self):
        for setting in ('retention.bytes=1', 'cleanup.policy=compact'):
            self.assertIn('Only retention.ms', estate.edgelog('topic', 'set', 'edgelog.audit', setting, '--yes', code=1))
        estate.edgelog('topic', 'set', 'edgelog.audit', '--retention', '300d', '--yes')
        for _ in range(2):
            estate.edgelog('topic', 'delete', 'edgelog.audit', '--yes')
            until(lambda: estate.run('audit').returncode == 0, 'a new trail')
        estate.log.stop()
        estate.log.start()
        estate.log.await_login()
        kept = [entry for entry in estate.trail('--topic', 'edgelog.audit') if entry['action'] != 'read']
        self.assertEqual(
            [(entry['user'], entry['action']) for entry in kept],
            [('admin', 'change-topic'), ('admin', 'delete-topic'), ('admin', 'delete-topic')],
        )
        self.assertIn('admin deleted the trail', estate.run('audit', '--user', 'anybody').stderr)
        self.assertEqual(
            json.loads(estate.edgelog('topic', 'describe', 'edgelog.audit', '--json'))['retention_ms'], 400 * 86_400_000
        )
        until(lambda: estate.request('/api/v1/topics/climate/messages', basic('caretaker'))[0] == 200, 'events are shown')


@pytest.fixture(scope='module', autouse=True)
def three_brokers():
    require_log()
    with estate.opened(harness.options.bin, harness.options.log, nodes=3):
        yield
