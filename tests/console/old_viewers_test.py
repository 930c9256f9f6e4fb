"""A viewer from 0.5 gains no site when the record of the agents' sites is lost."""

import json
import unittest

import pytest

from tests.compat.rights import acls
from tests.support import harness
from tests.support.apache_kafka import require_log
from tests.support.estate import BASE, estate
from tests.support.world import now_ms, report, site_report, until

pytestmark = pytest.mark.again('apache_kafka', '--log', 'apache-kafka')


def produce(topic, record):
    estate.edgelog('topic', 'create', topic, '--compact', '--if-absent')
    estate.edgelog('produce', topic, '--key', record['key'], lines=record['value'] + '\n')


def delete(*topics):
    with estate.log.connect('admin') as admin:
        admin.call('DeleteTopics', 4, names=list(topics), timeout_ms=60_000)
    until(lambda: set(topics).isdisjoint(estate.run('topic', 'list', '--show', 'all', '--names').stdout.split()), 'the deletion')


def sites_seen():
    return [site['name'] for site in estate.api('sites', 'old')['sites']]


class OldViewer(unittest.TestCase):
    def setUp(self):
        """Leaves the log as 0.5 would: without a register, and with one viewer of an agent."""
        require_log()
        self.enterContext(estate.opened(harness.options.bin, harness.options.log))
        estate.console.stop()
        estate.edgelog('user', 'remove', 'caretaker', '--yes')
        delete('edgelog.watch')
        (right,) = acls('old', 'transaction=:Describe')
        with estate.log.connect('admin') as admin:
            admin.call('CreateAcls', 3, acls=[{**right, 'name': 'edgelog.view.sites:box'}])
        until(lambda: estate.run('user', 'describe', 'old').returncode == 0, 'the viewer exists')
        estate.edgelog('user', 'password', 'old', '--password-file', estate.log.password_file('old'))
        estate.add_user('watch', 'watch', '--topics', '*')
        produce('edgelog.fleet', report('box', seen=now_ms()))
        produce('edgelog.sites', site_report('box', 'mill'))

    def run_watch(self):
        watch = estate.start(
            'watch',
            estate.bin / 'edgelog',
            'watch',
            '--brokers',
            estate.log.brokers,
            '--admin',
            f'127.0.0.1:{BASE + 801}',
            '--kafka-config',
            estate.log.config('watch'),
        )
        until(lambda: 'serves' in estate.run('consume', 'edgelog.alerts').stdout, 'the watcher has looked for the record')
        watch.stop()

    def test_the_deletion_of_both_topics_is_no_second_upgrade(self):
        self.assertIn('unmarked_viewers', estate.status())
        changed = [json.loads(estate.edgelog('audit', '--enable', '--json'))['users'] for _ in range(2)]  # as setup does
        self.assertNotIn('unmarked_viewers', estate.status())
        self.run_watch()
        produce('edgelog.sites', site_report('box', 'vault'))
        estate.console = estate.start_console(BASE + 802, '--logins')
        self.assertEqual(until(sites_seen, 'the viewer has its site'), ['mill'])
        estate.console.stop()

        delete('edgelog.watch', 'edgelog.alerts')
        self.run_watch()
        estate.console = estate.start_console(BASE + 803, '--logins')
        until(lambda: estate.api('agents', 'admin')['agents'], 'the console has read the fleet')
        self.assertEqual(sites_seen(), [])
        self.assertIn('register_lost', estate.status())
        self.assertEqual(changed, [1, 0])

        estate.edgelog('agent', 'move', 'box', '--site', 'mill')
        estate.edgelog('site', 'rebuild', '--yes')
        self.assertEqual(until(sites_seen, 'the viewer has its site again'), ['mill'])
        estate.add_user('old', 'viewer', '--sites', 'mill')
        estate.edgelog('user', 'remove', 'old', '--yes')
