"""What a scenario works with: a log, instances of edgelog-streams, and librdkafka as their producer and consumer."""

import json
import signal
import time

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from procs import Process, get

from tests.compat import raw
from tests.support import harness

ROOT = harness.ROOT


def now():
    return int(time.time() * 1000)


def eventually(probe, wanted=True, seconds=240):
    harness.until(lambda: probe() == wanted, lambda: f'expected {wanted}, got {str(probe())[:1000]}', seconds, pause=0.2)


class Instance(Process):
    def __init__(self, stage, port, flags):
        self.url = f'http://127.0.0.1:{port}'
        super().__init__(
            'streams',
            [
                stage.bin / 'edgelog-streams',
                '--brokers',
                stage.brokers,
                '--queries',
                stage.dir,
                '--data',
                stage.dir / str(port),
                '--admin',
                f'127.0.0.1:{port}',
                *flags,
            ],
            stage.dir / f'{port}.log',
        )

    def get(self, path):
        self.must_run()
        return get(self.url + path, 10)

    def json(self, path):
        status, text = self.get(path)
        return json.loads(text) if status == 200 else {}

    def await_ready(self):
        eventually(lambda: (answer := self.get('/readyz'))[0] == 200 or answer)
        return self

    def reload(self):
        self.signal(signal.SIGHUP)


class Results:
    """Follows a result topic with read_committed."""

    def __init__(self, stage, topic):
        # A second request could go to a broker that does not know the topic yet.
        self.partitions = harness.until(
            lambda: (found := stage.admin.list_topics(timeout=60).topics.get(topic)) and found.partitions, topic, 240, pause=0.2
        )
        self.consumer = Consumer(
            {**stage.client, 'group.id': 'check', 'enable.auto.commit': False, 'isolation.level': 'read_committed'}
        )
        self.consumer.assign([TopicPartition(topic, p, 0) for p in self.partitions])
        self.records = []

    def all(self):
        while messages := self.consumer.consume(10_000, 0.05):
            self.records += [((m.key() or b'').decode(), json.loads(m.value())) for m in messages if not m.error()]
        return self.records

    def values(self, field):
        return sorted(value[field] for _, value in self.all())

    def final(self, before=2**62):
        """{(key, window): fields} after all corrections. Every record must change it, or it is a duplicate."""
        table = {}
        for key, value in self.all():
            fields = dict(value)
            place = key, fields.pop('window_start_ms')
            fields = None if fields.get('retracted') else fields
            assert table.get(place) != fields, f'written twice: {key} {value}'
            table[place] = fields
        return {place: fields for place, fields in table.items() if fields is not None and place[1] < before}


class Stage:
    def __init__(self, bin_dir, directory, log, port):
        self.bin, self.dir, self.log, self.brokers, self.port = bin_dir, directory, log, log.brokers, port
        self.client = {'bootstrap.servers': self.brokers, 'log_level': 0, 'reconnect.backoff.max.ms': 500}
        self.admin, self.producer = AdminClient(self.client), Producer({**self.client, 'enable.idempotence': True})
        self.instances, self.failures = [], []
        directory.mkdir()

    def topic(self, name, partitions=1, **settings):
        self.admin.create_topics(
            [NewTopic(name, partitions, -1, config={'retention.ms': '-1', **settings})], operation_timeout=30
        )[name].result(60)

    def send(self, topic, value, at=0, *, key='a', partition=0, headers=()):
        self.producer.produce(
            topic,
            json.dumps(value) if isinstance(value, dict) else value,
            key,
            partition,
            timestamp=at,
            headers=list(headers),
            on_delivery=lambda error, _: error and self.failures.append(error),
        )

    def flush(self):
        assert self.producer.flush(120) == 0 and not self.failures, self.failures[:1]

    def query(self, name, sql, *lines, to=None):
        """Its results go to the topic of its name, unless `to` is given."""
        (self.dir / f'{name}.toml').write_text('\n'.join([f'sql = """{sql}"""', f'to = "{to or name}"', *lines]))

    def start(self, *flags):
        self.flush()
        self.instances.append(Instance(self, self.port + len(self.instances), flags))
        return self.instances[-1].start()

    def results(self, topic):
        return Results(self, topic)

    def ask_each_broker(self, api, **values):
        """For requests that older versions of the Python client lack."""
        for address in self.brokers.split(','):
            with raw.Connection(int(address.split(':')[1])) as connection:
                yield connection.call(api, 1, **values)

    def delete_records(self, topic, before, partition=0):
        answers = self.ask_each_broker(
            'DeleteRecords', timeout_ms=30_000, topics=[{'name': topic, 'partitions': [{'index': partition, 'offset': before}]}]
        )
        assert any(answer['topics'][0]['partitions'][0]['error'] == 0 for answer in answers)

    def drop_from_checkpoints(self, query, topic, member):
        """For a log of one broker."""
        group, indexes = f'edgelog-streams.{query}', list(self.admin.list_topics(topic, 30).topics[topic].partitions)
        with raw.Connection(int(self.brokers.split(':')[1])) as connection:
            topics = connection.call('OffsetFetch', 1, group=group, topics=[{'name': topic, 'partitions': indexes}])['topics']
            for partition in topics[0]['partitions']:
                checkpoint = json.loads(partition['metadata'])
                del checkpoint[member], partition['error']
                partition['metadata'] = json.dumps(checkpoint, separators=(',', ':'))
            answer = connection.call('OffsetCommit', 2, group=group, generation=-1, member='', topics=topics)
            assert not any(partition['error'] for partition in answer['topics'][0]['partitions'])

    def delete_group(self, group):
        eventually(
            lambda: any(answer['groups'][0]['error'] == 0 for answer in self.ask_each_broker('DeleteGroups', groups=[group]))
        )
