"""On an Apache Kafka that others use too, new topics are safe, and no new user locks those others out unasked."""

import json
import tempfile
from pathlib import Path

import pytest

from tests.compat.secured import SecuredKafka
from tests.support import harness
from tests.support.estate import BASE

pytestmark = [pytest.mark.full, pytest.mark.needs('apache_kafka')]


class OpenKafka(SecuredKafka):
    def settings(self, index, users):
        return super().settings(index, users) | {'allow.everyone.if.no.acl.found': 'true'}


class SharedKafka(harness.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.log = cls.enterClassContext(OpenKafka(cls.bin, folder, BASE, 1, ['billing']))

    def test_the_first_acl_on_a_topic_of_others_needs_consent(self):
        def bill(code=0):
            self.log.edgelog('produce', 'invoices', user='billing', lines='{}\n', code=code)

        self.log.edgelog('topic', 'create', 'invoices')
        add = 'user', 'add', 'etl', '--role', 'writer', '--no-password', '--topics'
        for topics in ('*', 'in*', 'invoices'):
            self.assertRegex(self.log.edgelog(*add, topics, code=2), r'allow.everyone.if.no.acl.found.*topic (\*|in).*--yes')
        self.log.edgelog(*add, 'edgelog.dead-letters')
        bill()
        self.log.edgelog(*add, '*', '--yes')
        bill(code=1)
        self.log.edgelog(*add, 'doors')  # It closes nothing more.

    def test_a_new_topic_acknowledges_from_its_disk_unless_its_creator_says_otherwise(self):
        def chosen(*words):
            self.log.edgelog('topic', 'create', *words)
            settings = json.loads(self.log.edgelog('topic', 'describe', words[0], '--json'))['settings']
            return {row['name']: row['value'] for row in settings if row['overridden']}

        self.assertEqual(chosen('cold'), {'flush.messages': '1', 'message.timestamp.after.max.ms': str(2**63 - 1)})
        self.assertEqual(chosen('table', '--compact'), {'flush.messages': '1', 'cleanup.policy': 'compact'})
        self.assertEqual(chosen('fast', 'flush.messages=1000')['flush.messages'], '1000')
