"""A right to write all topics does not reach those that erase data, command sites or decide what a viewer sees."""

import json

import pytest
from confluent_kafka.admin import (
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ResourcePatternType,
    ResourceType,
)
from procs import get, write_text

from tests.support import harness
from tests.support.estate import BASE, LOGS

SITES, REGISTER = 'edgelog.sites', 'edgelog.watch'


class WildcardRights(harness.TestCase):
    def setUp(self) -> None:
        super().setUp()
        self.log = self.enterContext(LOGS[self.args.log](self.bin, self.folder / 'log', BASE, 1))
        for topic in (SITES, REGISTER, 'events'):
            self.log.edgelog('topic', 'create', topic)

    def assert_writes(self, user: str, *topics: str) -> None:
        for topic in (SITES, REGISTER, 'events'):
            said = self.log.edgelog('produce', topic, '--key', 'a/b', user=user, lines='{}\n', code=int(topic not in topics))
            self.assertEqual('lacks the right' in said, topic not in topics, said)

    def test_only_a_role_or_a_pattern_that_names_them_writes_the_topics_of_sites(self) -> None:
        for user, grant, topics in (
            ('all', ('writer', '--topics', '*'), ['events']),
            ('prefix', ('writer', '--topics', 'e*'), ['events']),
            ('gateway', ('gateway',), ['events', SITES]),
            ('own', ('writer', '--topics', '*,edgelog.*'), ['events', SITES, REGISTER]),
        ):
            self.log.add_user(user, *grant)
            self.assert_writes(user, *topics)

    def test_a_later_role_lifts_the_rules(self) -> None:
        for grant, topics in (
            (('writer', '--topics', '*'), []),
            (('reader', '--topics', 'events'), []),
            (('gateway',), [SITES]),
            (('admin',), [SITES, REGISTER]),
            (('writer', '--topics', '*', '--replace'), []),
        ):
            self.log.add_user('service', *grant)
            self.assert_writes('service', 'events', *topics)
        self.log.add_user('service', 'writer', '--topics', 'events', '--replace')
        self.assertNotIn('deny', self.log.edgelog('user', 'describe', 'service'))

    def test_a_service_of_all_topics_writes_only_the_internal_ones_of_its_role(self) -> None:
        gateways = 'handovers', 'outcomes', 'questions', 'fleet', 'gaps'
        names = 'connect.erasures', 'undone', 'pipeline', 'devices', 'alerts', 'releases', 'workers', *gateways
        for name in names:
            self.log.edgelog('topic', 'create', f'edgelog.{name}', '--if-absent')
        for user, grant, own in (
            ('queries', ('streams', '--topics', '*', '--outputs', '*'), {'workers'}),
            ('carrier', ('gateway',), set(gateways)),
            ('archive', ('sink,source,lake', '--topics', '*'), {'connect.erasures', 'workers'}),
        ):
            self.log.add_user(user, *grant)
            for name in names:
                said = self.log.edgelog(
                    'produce', f'edgelog.{name}', '--key', 'k', user=user, lines='{}\n', code=int(name not in own)
                )
                self.assertEqual('lacks the right' in said, name not in own, said)
        self.assertIn('lacks the right', self.log.edgelog('consume', 'edgelog.connect.erasures', user='queries', code=1))
        self.assertRegex(self.log.edgelog('user', 'list'), r'queries\t.*edgelog.workers, -\(internal\)')

    def sends(self, *users: str) -> list[str]:
        """Those who may write the topic `setpoints`."""
        command = 'produce', 'setpoints', '--key', 'a/b', '--brokers', self.log.brokers, '--kafka-config'
        return [user for user in users if self.call('edgelog', *command, self.log.config(user), stdin='{}\n').returncode == 0]

    def test_no_wildcard_writes_a_topic_for_commands(self) -> None:
        self.log.add_user('before', 'writer', '--topics', '*')
        self.log.add_user('named', 'writer', '--topics', '*,setpoints')
        self.log.edgelog('topic', 'create', 'setpoints', '--commands', '1h')
        self.log.add_user('after', 'writer', '--topics', 'set*')
        self.assertEqual(self.sends('before', 'named', 'after', 'admin'), ['named', 'admin'])
        self.log.add_user('after', 'writer', '--topics', 'setpoints')
        self.assertEqual(self.sends('before', 'after'), ['after'])
        self.log.edgelog('topic', 'set', 'setpoints', '--commands', 'off', '--yes')
        self.assertEqual(self.sends('before'), ['before'])
        self.assertRegex(
            self.log.edgelog('topic', 'set', 'setpoints', '--commands', '1h', code=2), 'setpoints: before\\. .*--yes'
        )
        self.log.edgelog('topic', 'set', 'setpoints', '--commands', '1h', '--yes')
        self.assertEqual(self.sends('before'), [])
        self.log.edgelog('topic', 'delete', 'setpoints', '--yes')
        self.assertNotIn('setpoints', self.log.edgelog('user', 'describe', 'before'))

    def test_a_running_query_or_source_keeps_its_topic_by_name(self) -> None:
        role = 'streams', '--topics', '*', '--outputs', '*'
        self.log.add_user('queries', *role)
        self.log.edgelog('topic', 'create', 'edgelog.workers', '--compact', '--if-absent')
        announcement = {'v': 1, 'watched': True, 'queries': [{'name': 'setback', 'state': 'running', 'output': 'setpoints'}]}
        self.log.edgelog('produce', 'edgelog.workers', '--key', 'streams/log1', lines=f'{json.dumps(announcement)}\n')
        self.log.add_user('sources', 'source', '--topics', '*')
        announcement = {'v': 1, 'connectors': [{'name': 'plan', 'kind': 'source', 'state': 'running', 'to': 'lights'}]}
        self.log.edgelog('produce', 'edgelog.workers', '--key', 'connect/log1', lines=f'{json.dumps(announcement)}\n')
        for topic in ('setpoints', 'lights'):
            self.log.edgelog('topic', 'create', topic, '--commands', '1h')
        self.log.add_user('joined', *role)
        self.assertEqual(self.sends('queries', 'joined', 'sources'), ['queries', 'joined'])
        self.log.edgelog('produce', 'lights', '--key', 'a/b', user='sources', lines='{}\n')
        self.log.edgelog('produce', 'lights', '--key', 'a/b', user='queries', lines='{}\n', code=1)

    def test_a_subscription_by_pattern_does_not_find_the_requests_to_erase(self) -> None:
        self.log.edgelog('topic', 'create', 'edgelog.connect.erasures', '--compact')
        for user, role, sees_them in ('archiver', 'reader', False), ('console', 'console', True):
            self.log.add_user(user, role, '--topics', '*')
            topics = self.log.edgelog('topic', 'list', '--show', 'all', '--names', user=user).split()
            self.assertEqual(('events' in topics, 'edgelog.connect.erasures' in topics), (True, sees_them))

    @pytest.mark.again('apache_kafka', '--log', 'apache-kafka')
    def test_no_wildcard_reads_the_past_of_a_lookup_table(self) -> None:
        past = 'edgelog.tables.bills'
        self.log.edgelog('topic', 'create', past, '--compact')
        self.log.edgelog('produce', past, '--key', 'k', lines='Alder\n')
        for user, grant, may_read in (
            ('archiver', ('reader', '--topics', '*'), False),
            ('console', ('console',), False),
            ('queries', ('streams', '--topics', '*', '--outputs', '*'), True),
            ('archiver', ('reader', '--topics', past), True),
        ):
            self.log.add_user(user, *grant)
            login = '--brokers', self.log.brokers, '--kafka-config', self.log.config(user, {'sasl.mechanism': 'SCRAM-SHA-512'})
            done = self.call('edgelog', 'consume', past, *login)
            self.assertEqual('Alder' in done.stdout, may_read, done.stderr)
            self.assertNotIn('login of', done.stderr)

    def test_a_query_runs_with_a_login_from_before_the_versions_of_tables(self) -> None:
        self.log.edgelog('topic', 'create', 'edgelog.tables.bills')
        role = 'streams', '--topics', '*', '--outputs', 'bills'
        self.log.add_user('queries', *role)
        anything = AclOperation.ANY, AclPermissionType.ANY
        later = AclBindingFilter(ResourceType.TOPIC, 'edgelog.tables.', ResourcePatternType.PREFIXED, None, None, *anything)
        admin = AdminClient({'bootstrap.servers': self.log.brokers, **self.log.login('admin')})
        admin.delete_acls([later])[later].result(60)
        write_text(self.folder / 'q/rooms.csv', 'key,tenant\na/b,Alder\n')
        lines = 'sql = "SELECT tenant, count(*) AS n FROM events JOIN rooms USING (key) GROUP BY tenant"', 'to = "bills"'
        more = 'from.events = {}', 'window = "1d"', 'tables.rooms = "rooms.csv"'
        write_text(self.folder / 'q/bills.toml', '\n'.join([*lines, *more]))
        address = f'127.0.0.1:{harness.free_port()}'
        flags = '--queries', self.folder / 'q', '--data', self.folder / 'data', '--admin', address
        login = '--brokers', self.log.brokers, '--kafka-config', self.log.config('queries')
        worker = self.start('streams', self.bin / 'edgelog-streams', *flags, *login)

        def await_problem(words: str) -> None:
            harness.until(lambda: words in get(f'http://{address}/readyz', 10)[1], worker.tail)

        await_problem('repeat `edgelog user add`')
        self.log.add_user('queries', *role)
        worker.stop()
        worker.start()
        await_problem('edgelog.tables.bills cleanup.policy=compact')
