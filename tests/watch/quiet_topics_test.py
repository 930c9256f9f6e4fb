"""edgelog watch stops asking about topics in which nothing happens, and still notices everything that does."""

import json

from brokers import Brokers
from confluent_kafka import Producer
from procs import metrics

from tests.support import harness
from tests.support.alerting import Webhook, start_watch
from tests.support.building import ORIGIN
from tests.support.installation import SECONDS
from tests.support.world import BASE


class QuietTopics(harness.TestCase):
    def open(self, *, cluster):
        self.brokers = Brokers(self.bin, self.folder, self.folder, BASE, nodes=3 if cluster else 1)
        if not cluster:
            del self.brokers.processes[0].command[-4:]  # --cluster and its secret
        self.enterContext(self.brokers)
        for topic in 'safety', 'edgelog.fleet':
            self.edgelog('topic', 'create', topic)
        self.hook = self.enterContext(Webhook())
        self.addCleanup(start_watch(self.bin, self.folder, self.brokers.bootstrap, self.hook.notify_table()).stop)

    def edgelog(self, *words):
        done = self.call('edgelog', *words, '--brokers', self.brokers.bootstrap, '--timeout', '60s')
        self.assertEqual(done.returncode, 0, done.stderr)

    def requests(self, api):
        return sum(metrics(admin).get(f'edgelog_broker_requests_total{{api="{api}"}}', 0) for admin in self.brokers.admins())

    def await_quiet(self):
        """Until it has asked for many digests, and not once for the metadata."""
        marks = {}

        def is_quiet():
            digests = self.requests('DescribeConfigs')
            return digests - marks.setdefault(self.requests('Metadata'), digests) >= 30

        harness.until(is_quiet, 'it only asks for digests', SECONDS)

    def producer(self, **settings):
        return Producer({'bootstrap.servers': self.brokers.bootstrap, 'log_level': 0, **settings})

    def report_smoke(self, topic, partition, key):
        producer = self.producer()
        producer.produce(topic, json.dumps({'smoke': True}), key, partition, headers=ORIGIN)
        self.assertEqual(producer.flush(SECONDS), 0)

    def await_alarm(self, key):
        harness.until(lambda: key in self.alarms(), f'the alarm of {key} arrives', SECONDS)

    def expect_alarm(self, topic, partition, key):
        self.report_smoke(topic, partition, key)
        self.await_alarm(key)

    def alarms(self):
        return [one.get('key') for post in self.hook.posts for one in post['opened']]

    def test_a_lone_broker_shows_an_event_a_new_partition_and_a_new_topic(self):
        self.open(cluster=False)
        self.await_quiet()
        self.expect_alarm('safety', 0, 'ams/hall')
        self.await_quiet()
        self.edgelog('topic', 'set', 'safety', '--partitions', 5, '--yes')
        self.expect_alarm('safety', 4, 'ams/cellar')
        self.await_quiet()
        self.edgelog('topic', 'create', 'annex')
        self.expect_alarm('annex', 0, 'ams/annex')

    def test_the_end_of_a_transaction_shows_the_event_that_waited_behind_it(self):
        self.open(cluster=False)
        other = self.producer(**{'transactional.id': 'other'})
        other.init_transactions(SECONDS)
        other.begin_transaction()
        other.produce('safety', '{}', partition=0)
        self.assertEqual(other.flush(SECONDS), 0)
        self.report_smoke('safety', 0, 'ams/hall')
        self.await_quiet()
        self.assertNotIn('ams/hall', self.alarms())
        other.commit_transaction(SECONDS)
        self.await_alarm('ams/hall')

    def test_a_cluster_shows_an_event_also_at_a_new_leader(self):
        self.open(cluster=True)
        self.await_quiet()
        self.expect_alarm('safety', 0, 'ams/hall')
        self.await_quiet()
        self.brokers.processes[self.brokers.leader('safety') - 1].kill()
        self.expect_alarm('safety', 0, 'ams/cellar')
