"""The demo's books: what its devices made, held against what any consumer finds in the log."""
import collections
import threading
import time
from dataclasses import dataclass


@dataclass(frozen=True)
class Account:
    sent: int       # events that devices made and did not take back
    received: int   # records of them in the log
    distinct: int   # different ones among these

    @property
    def lost(self):
        return self.sent - self.distinct

    @property
    def duplicated(self):
        return self.received - self.distinct

    @property
    def holds(self):
        return self.sent > 0 and self.lost == 0 and self.duplicated == 0

    def with_unconfirmed(self, events):
        """A device that is stopped cannot know whether these events have reached its agent."""
        return Account(self.sent + min(events, max(0, -self.lost)), self.received, self.distinct)

    def __str__(self):
        return f'sent {self.sent}, received {self.received}, lost {self.lost}, duplicated {self.duplicated}'


class Reader(threading.Thread):
    """Follows the event topics as any consumer does, and keeps the account: which device's number came how often."""

    def __init__(self, kafka, topics):
        super().__init__(daemon=True)
        self.kafka, self.topics = kafka, topics
        self.count = collections.Counter()      # (key, boot, number) -> times
        self.delays = collections.deque(maxlen=1_000_000)  # (topic, when it was made, seconds until it was read)
        self.samples, self.gaps = {}, 0         # topic -> (key, value) of its first event; of doors, the first entry
        self.stopping, self.lock = threading.Event(), threading.Lock()

    def run(self):
        from confluent_kafka import Consumer, TopicPartition
        consumer = Consumer({'bootstrap.servers': self.kafka, 'group.id': 'demo', 'enable.auto.commit': False,
                             'reconnect.backoff.max.ms': 1000, 'log_level': 0})
        assigned = []
        for topic in (*self.topics, 'edgelog.gaps'):
            listed = consumer.list_topics(topic, 30).topics[topic]
            assigned += [TopicPartition(topic, partition, 0) for partition in listed.partitions]
        consumer.assign(assigned)
        while not self.stopping.is_set():
            for message in consumer.consume(2_000, 0.01):
                if not message.error():
                    with self.lock:
                        self.take(message)
        consumer.close()

    def take(self, message):
        headers = dict(message.headers() or [])
        if 'edgelog.fence' in headers:
            return
        if message.topic() in self.topics:
            self.count[message.key(), headers.get('edgelog.boot'), headers.get('edgelog.number')] += 1
            made = message.timestamp()[1] / 1000
            self.delays.append((message.topic(), made, time.time() - made))
            if message.topic() != 'doors' or all(word in message.value() for word in (b'"granted"', b'"in"')):
                self.samples.setdefault(message.topic(), (message.key(), message.value()))
        else:
            self.gaps += 1

    def received(self):
        with self.lock:
            return sum(self.count.values()), len(self.count)

    def delays_of(self, topics, begin, end):
        """Of the events that were made between these two times."""
        with self.lock:
            return [delay for topic, made, delay in self.delays if topic in topics and begin <= made <= end]
