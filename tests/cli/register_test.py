"""A missing record of the agents' sites begins again only if it is certain that there has never been one."""

import json
import struct
import subprocess
import threading
import unittest

import pytest
from confluent_kafka.admin import AdminClient

from tests.support.alerting import start_watch
from tests.support.relay import DESCRIBE_ACLS, INIT_PRODUCER_ID, PRODUCE, relay
from tests.support.world import SECONDS, now_ms, report, until, world

pytestmark = pytest.mark.usefixtures('opened_world')

CLUSTER_AUTHORIZATION_FAILED = struct.pack('>h', 31)


def denied(answer):
    return answer[:9] + CLUSTER_AUTHORIZATION_FAILED + answer[11:]


def hide_rights(api, answer):
    return denied(answer) if api == DESCRIBE_ACLS else answer


def printed(*words):
    """Whatever the exit code, since topics come and go."""
    return subprocess.run(
        [world.bin / 'edgelog', *words, '--json'],
        env=world.environment,
        capture_output=True,
        text=True,
        timeout=2 * SECONDS,
        check=False,
    ).stdout


def has_mark(topic):
    return any(json.loads(line)['key'] == 'serves' for line in printed('consume', topic).splitlines())


def delete(*topics):
    admin = AdminClient(world.kafka)
    for deletion in admin.delete_topics(list(topics), operation_timeout=SECONDS).values():
        deletion.result(SECONDS)


class Register(unittest.TestCase):
    def setUp(self):
        world.run('topic', 'create', 'edgelog.fleet', '--compact', '--if-absent')
        world.produce('edgelog.fleet', [report('ams', seen=now_ms())])
        if left := {'edgelog.watch', 'edgelog.alerts'} & AdminClient(world.kafka).list_topics(timeout=SECONDS).topics.keys():
            delete(*left)

    def test_a_refused_move_keeps_the_labels_and_a_loss_is_marked_once(self):
        for topic in ('edgelog.sites', 'edgelog.alerts'):
            world.run('topic', 'create', topic, '--compact', '--if-absent')
        world.produce('edgelog.sites', [{'key': 'labels/ams', 'value': json.dumps({'v': 1, 'labels': {'region': 'north'}})}])
        labels = world.rows('consume', 'edgelog.sites')
        move = 'agent', 'move', 'ams', '--site', 'amsterdam'
        with relay(lambda *_: None, hide_rights) as address:
            self.assertIn('cannot tell whether it was lost', world.run(*move, '--brokers', address, code=1).stderr)
        self.assertEqual(world.rows('consume', 'edgelog.sites'), labels)
        world.run(*move)
        last = world.rows('consume', 'edgelog.sites')[-1]
        self.assertEqual((last['key'], last['value']), ('labels/ams', None))

        marks = world.rows('consume', 'edgelog.alerts')
        self.assertEqual([row['key'] for row in marks], ['serves'])
        delete('edgelog.watch')
        world.run(*move)  # It stores the record as the watcher does after each survey.
        self.assertIn('register_lost', printed('status'))
        self.assertEqual(world.rows('consume', 'edgelog.alerts'), marks)

    def test_a_site_without_an_agent_stays_listed_after_a_rebuild(self):
        world.run('topic', 'create', 'edgelog.alerts', '--compact')
        alarm = {'v': 1, 'kind': 'alarm', 'subject': 'Smoke', 'id': 1, 'open': True, 'since_ms': now_ms()}
        world.produce(
            'edgelog.alerts',
            [
                {'key': 'serves', 'value': '{"v":1}'},
                {'key': 'alarm/1', 'value': json.dumps({**alarm, 'cause': '1', 'site': 'old mill'})},
                {'key': 'alarm/2', 'value': json.dumps({**alarm, 'cause': '2', 'site': 'claimed', 'stranger': True})},
            ],
        )
        world.run('site', 'rebuild', '--yes')
        self.assertCountEqual([site['name'] for site in world.rows('site', 'list')], ['ams', 'old mill'])
        (site,) = world.rows('site', 'describe', 'old mill')
        self.assertEqual((site['state'], site['alarms']), ('closed', 1))

    def test_an_interrupted_move_leaves_the_building_its_labels(self):
        world.run('topic', 'create', 'edgelog.sites', '--compact', '--if-absent')
        for agent, region in (('former', 'north'), ('present', 'south')):
            world.run('agent', 'move', agent, '--site', 'clinic')
            value = json.dumps({'v': 1, 'labels': {'region': region}})
            world.produce('edgelog.sites', [{'key': f'labels/{agent}', 'value': value}])
        world.run('agent', 'move', 'former', '--site', 'mill')
        removed = threading.Event()

        def note_removal(api, request):
            if api == PRODUCE and b'labels/present' in request:
                removed.set()

        def refuse_next_writer(api, answer):
            return denied(answer) if api == INIT_PRODUCER_ID and removed.is_set() else answer

        def labels(site):
            return json.loads(world.run('site', 'describe', site, '--json').stdout)['labels']

        move = 'agent', 'move', 'present', '--site', 'school'
        with relay(note_removal, refuse_next_writer) as address:
            self.assertIn('get a producer id', world.run(*move, '--brokers', address, code=1).stderr)
        self.assertEqual(labels('clinic'), {'region': 'south'})
        world.run(*move)
        self.assertEqual((labels('clinic'), labels('school')), ({'region': 'south'}, {}))

    def test_neither_hidden_rights_nor_the_deletion_of_both_topics_begins_it(self):
        move = 'agent', 'move', 'ams', '--site', 'amsterdam'
        with relay(lambda *_: None, hide_rights) as address:
            self.assertIn('cannot tell whether it was lost', world.run(*move, '--brokers', address, code=1).stderr)
        self.assertFalse(has_mark('edgelog.watch'))
        world.run(*move)
        self.assertTrue(has_mark('edgelog.watch'))

        self.addCleanup(start_watch(world.bin, world.folder, world.brokers, alert_after='1s').stop)
        until(lambda: has_mark('edgelog.alerts'), 'the watcher has read the record')
        delete('edgelog.watch', 'edgelog.alerts')
        until(lambda: 'register_lost' in printed('status'), 'a command learns of the loss from the watcher')
        self.assertFalse(has_mark('edgelog.watch'))
