"""No reader comes back ahead of what it wrote, and a deleted topic keeps its name."""
import json
import subprocess

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from tests.broker.history_test import TIMEOUT, Single
from tests.broker.tiered_test import keys_in
from tests.support import buckets
from tests.support.harness import wait_until

INPUT = 'from.history = { n = "integer" }\nstart = "earliest"\n'
QUERIES = {
    'alarms': 'sql = "SELECT key, n, true AS alarm FROM history"\nalarm = "Open"\n' + INPUT,
    'totals': 'sql = "SELECT key, n, coalesce(previous(key, \'total\'), 0) + n AS total FROM history"\n' + INPUT,
    'sums': 'sql = "SELECT key, sum(n) AS n FROM history GROUP BY key"\nwindow = "1s"\nwait = "1s"\n' + INPUT,
}


class Readers(Single):
    def send(self, numbers):
        producer = Producer({'bootstrap.servers': self.bootstrap, 'log_level': 0})
        for number in numbers:
            producer.produce('history', json.dumps({'n': number}), str(number))
        self.assertEqual(producer.flush(TIMEOUT), 0)

    def results(self, topic):
        """(n, the names of its headers) of each committed result."""
        done = subprocess.run(['kcat', '-b', self.bootstrap, '-C', '-t', topic, '-o', 'beginning', '-e', '-q', '-J', '-X',
                               'allow.auto.create.topics=false'], capture_output=True, text=True, timeout=TIMEOUT, check=False)
        records = map(json.loads, done.stdout.splitlines())
        return sorted((json.loads(each['payload'])['n'], each.get('headers', [])[::2]) for each in records)

    def await_results(self, count):
        for topic in QUERIES:
            wait_until(lambda topic=topic: len(self.results(topic)) >= count, f'{topic} has its results', TIMEOUT)

    def run_queries(self, name):
        return self.start(name, self.bin / 'edgelog-streams', '--queries', self.folder / 'queries', '--data', self.folder / name,
                          '--brokers', self.bootstrap, '--admin', f'127.0.0.1:{buckets.distinct_ports(1)[0]}')

    def copy(self, keys):
        producer = Producer({'bootstrap.servers': self.bootstrap, 'transactional.id': 'copier', 'log_level': 0})
        consumer = Consumer({'bootstrap.servers': self.bootstrap, 'group.id': 'copier', 'log_level': 0})
        producer.init_transactions(TIMEOUT)
        producer.begin_transaction()
        for key in keys:
            producer.produce('copy', '', str(key))
        producer.send_offsets_to_transaction([TopicPartition('history', 0, keys[-1] + 1)], consumer.consumer_group_metadata(),
                                             TIMEOUT)
        producer.commit_transaction(TIMEOUT)
        consumer.close()

    def status(self):
        return self.call('edgelog', 'status', '--brokers', self.bootstrap).stdout

    def test_queries_compute_lost_results_again_and_other_holes_are_named(self):
        (self.folder / 'queries').mkdir()
        for name, text in QUERIES.items():
            (self.folder / f'queries/{name}.toml').write_text(f'to = "{name}"\n{text}')
        self.create('alarms', 3, 'retention.ms=-1')
        self.create('copy', 1, 'retention.ms=-1')
        streams = self.run_queries('before')
        self.send(range(20))
        self.copy(range(20))
        self.await_results(20)
        self.back_up('file')
        self.send(range(20, 40))
        self.await_results(40)
        streams.stop()
        self.copy(range(20, 40))
        self.send(range(40, 50))
        self.await_upload(50)
        wait_until(lambda: 'group seek`: copier.' in self.restore_file('restored', 'file', '--dry-run'),
                   'the offsets are uploaded', TIMEOUT)
        self.original.stop()
        self.assertIn('repeat no alarm: alarms, sums.', self.restore_file('restored', 'file', '--dry-run'))
        self.restore_file('restored', 'file')
        self.bootstrap = self.launch('restored').address
        self.run_queries('after')
        self.send(range(50, 60))
        wait_until(lambda: all(self.results(topic)[-1][0] == 59 for topic in QUERIES), 'the queries go on', TIMEOUT)
        inputs = keys_in(self.bootstrap, 'history')[0]
        for topic in QUERIES:
            wait_until(lambda topic=topic: len(self.results(topic)) >= len(inputs), f'{topic} is complete', TIMEOUT)
            self.assertEqual([n for n, _ in self.results(topic)], inputs, topic)
        self.assertEqual([n for n, headers in self.results('alarms') if 'edgelog.alarm' not in headers], [*range(20, 40)])
        self.assertEqual([n for n, headers in self.results('sums') if 'edgelog.again' in headers], [*range(20, 40)])

        wait_until(lambda: 'group "copier" continues from' in self.status(), 'status names the hole', TIMEOUT)
        self.assertNotIn('group "edgelog-streams', self.status())
        self.edgelog('group', 'seek', 'copier', '--to', 'start', '--yes')
        wait_until(lambda: 'After the recovery' not in self.status(), 'the alert ends', TIMEOUT)

    def test_only_a_person_takes_the_name_of_a_deleted_topic(self):
        self.put(range(10))
        self.await_upload(10)
        self.edgelog('topic', 'delete', 'history', '--yes')
        service = AdminClient({'bootstrap.servers': self.bootstrap, 'client.id': 'edgelog-gateway', 'log_level': 0})
        refusal = service.create_topics([NewTopic('history', 1)])['history'].exception(TIMEOUT)
        self.assertIn('topic undelete history', str(refusal))
        wait_until(lambda: 'Events wait for a deleted topic' in self.status(), 'status says so', TIMEOUT)
        advice = 'topic create history --partitions 1 remote.storage.enable=true retention.ms=-1'
        self.assertIn(advice, self.status())
        self.edgelog(*advice.split())
        wait_until(lambda: 'Events wait' not in self.status(), 'the alert ends', TIMEOUT)
        self.assertEqual(self.deleted(), [('history', 'deleted', 10)])

    def test_new_topics_are_tiered_only_where_the_broker_is_told_so(self):
        fresh = self.launch('fresh', {'url': self.folder / 'other', 'tier_new_topics': 'true'}).address
        for brokers, tiered in (self.bootstrap, 'false'), (fresh, 'true'):
            self.edgelog('topic', 'create', 'results', brokers=brokers)
            described = self.edgelog('topic', 'describe', 'results', brokers=brokers)
            self.assertRegex(described, rf'remote\.storage\.enable\W+{tiered}')
