"""Every replica answers DescribeProducers, as `kafka-transactions find-hanging --broker-id` needs."""

from confluent_kafka import Producer

from tests.broker.disks_test import Brokers
from tests.compat.raw import Connection
from tests.support import harness

UNKNOWN_PARTITION = 3
BEFORE = (0, -1)  # the sequence number of a producer without transactions, and no offset at which one begins


class Replicas(Brokers):
    def described(self, node, partition=0):
        with Connection(self.ports[node][0]) as client:
            answer = client.call('DescribeProducers', 0, topics=[{'name': 'paid', 'partitions': [partition]}])
        found = answer['topics'][0]['partitions'][0]
        return found['error'], sorted((each['sequence'], each['start']) for each in found['producers'])

    def await_all(self, expected, what):
        harness.wait_until(lambda: all(self.described(node) == (0, [BEFORE, expected]) for node in self.members), what, 60)

    def test_followers_show_an_open_transaction_and_its_end(self):
        self.prepare(3)
        self.launch(1, 2, 3)
        self.await_ready(1, 2, 3)
        self.edgelog('topic', 'create', 'paid', '--partitions', 1)
        self.edgelog('produce', 'paid', stdin='before\n')
        producer = Producer({'bootstrap.servers': self.bootstrap, 'transactional.id': 'till', 'log_level': 0})
        producer.init_transactions(120)
        producer.begin_transaction()
        for value in ('one', 'two'):
            producer.produce('paid', value)
        self.assertEqual(producer.flush(120), 0)
        self.await_all((1, 1), 'all replicas show the open transaction')
        producer.commit_transaction(120)
        self.await_all((1, -1), 'all replicas show its end')
        self.assertEqual([self.described(node, 1) for node in self.members], [(UNKNOWN_PARTITION, [])] * 3)
