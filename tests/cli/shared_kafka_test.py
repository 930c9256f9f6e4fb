"""On an Apache Kafka that others use too, new topics are safe, and no new user locks those others out unasked."""

import json
import tempfile
from pathlib import Path

import pytest
from procs import write_text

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
        self.check_that_apply_asks_in_its_plan()
        self.log.edgelog(*add, 'edgelog.dead-letters')
        bill()
        self.log.edgelog(*add, '*', '--yes')
        bill(code=1)
        self.log.edgelog(*add, 'doors')  # It closes nothing more.
        self.log.edgelog('user', 'add', 'billing', '--role', 'planner', '--yes')
        folder = write_text(self.folder / 'other/logins.toml', '[guest]\nrole = "reader"\ntopics = ["doors"]\n').parent
        self.assertIn("only an administrator's plan", self.printed(3, 'billing', 'plan', folder))

    def printed(self, code, user, *words):
        done = self.call('edgelog', *words, '--brokers', self.log.brokers, '--kafka-config', self.log.config(user), seconds=300)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def check_that_apply_asks_in_its_plan(self):
        places = '--dir', self.folder / 'ca', '--mosquitto-dir', self.folder / 'mosquitto'
        self.assertEqual(self.call('edgelog-enrol', 'init', '127.0.0.1', *places).returncode, 0)
        folder = write_text(self.folder / 'mine/logins.toml', '[clerk]\nrole = "writer"\ntopics = ["ledger"]\n').parent
        apply = 'apply', folder, '--root', self.folder, '--dir', self.folder / 'ca'
        self.assertRegex(self.printed(2, 'admin', *apply), r'(?s)\+ login clerk\. This can stop.*LOCKS OUT.*topic ledger.*--yes')
        self.assertIn('Created user clerk', self.log.edgelog(*apply, '--yes'))

    def test_a_new_topic_acknowledges_from_its_disk_unless_its_creator_says_otherwise(self):
        def chosen(*words):
            self.log.edgelog('topic', 'create', *words)
            settings = json.loads(self.log.edgelog('topic', 'describe', words[0], '--json'))['settings']
            return {row['name']: row['value'] for row in settings if row['overridden']}

        self.assertEqual(chosen('cold'), {'flush.messages': '1', 'message.timestamp.after.max.ms': str(2**63 - 1)})
        self.assertEqual(chosen('table', '--compact'), {'flush.messages': '1', 'cleanup.policy': 'compact'})
        self.assertEqual(chosen('fast', 'flush.messages=1000')['flush.messages'], '1000')
