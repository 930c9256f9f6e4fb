"""A missing record of the agents' sites begins again only if it is certain that there has never been one."""
import json
import struct
import subprocess
import unittest

import pytest
from confluent_kafka.admin import AdminClient

from tests.cli.relay import DESCRIBE_ACLS, relay
from tests.cli.world import SECONDS, now_ms, report, until, world
from tests.support.alerting import start_watch

pytestmark = pytest.mark.usefixtures('opened_world')

CLUSTER_AUTHORIZATION_FAILED = struct.pack('>h', 31)


def hide_rights(api, answer):
    return answer[:9] + CLUSTER_AUTHORIZATION_FAILED + answer[11:] if api == DESCRIBE_ACLS else answer


def printed(*words):
    """Whatever the exit code, since topics come and go."""
    return subprocess.run([world.bin / 'edgelog', *words, '--json'], env=world.environment, capture_output=True, text=True,
                          timeout=2 * SECONDS, check=False).stdout


def has_mark(topic):
    return any(json.loads(line)['key'] == 'serves' for line in printed('consume', topic).splitlines())


class Register(unittest.TestCase):
    def test_neither_hidden_rights_nor_the_deletion_of_both_topics_begins_it(self):
        world.run('topic', 'create', 'edgelog.fleet', '--compact')
        world.produce('edgelog.fleet', [report('ams', seen=now_ms())])
        move = 'agent', 'move', 'ams', '--site', 'amsterdam'
        with relay(lambda *_: None, hide_rights) as address:
            self.assertIn('cannot tell whether it was lost', world.run(*move, '--brokers', address, code=1).stderr)
        self.assertFalse(has_mark('edgelog.watch'))
        world.run(*move)
        self.assertTrue(has_mark('edgelog.watch'))

        self.addCleanup(start_watch(world.bin, world.folder, world.brokers, alert_after='1s').stop)
        until(lambda: has_mark('edgelog.alerts'), 'the watcher has read the record')
        admin = AdminClient(world.kafka)
        for deletion in admin.delete_topics(['edgelog.watch', 'edgelog.alerts'], operation_timeout=SECONDS).values():
            deletion.result(SECONDS)
        until(lambda: 'register_lost' in printed('status'), 'a command learns of the loss from the watcher')
        self.assertFalse(has_mark('edgelog.watch'))
