"""How edgelog-streams treats topics: those that are replaced under it, those that it creates, and their backlogs."""

import json

from confluent_kafka.admin import ConfigResource

from tests.compat import raw
from tests.e2e import logs
from tests.streams.stage import Stage, eventually
from tests.support import harness


class Topics(harness.TestCase):
    def stage(self, kind=logs.LOGS['cloud-broker'], port=24092):
        log = kind(self.bin, self.folder / 'log', port, port + 200)
        self.addCleanup(log.stop)
        log.start()
        stage = Stage(self.bin, self.folder / 'queries', log, port + 400)
        self.addCleanup(lambda: [instance.kill() for instance in stage.instances])
        return stage

    def test_only_a_client_that_asks_gets_no_topic_ids(self):
        with raw.Connection(int(self.stage().brokers.split(':')[1])) as connection:
            for software, has_ids in [('librdkafka', True), ('edgelog-without-topic-ids', False)]:
                apis = connection.call('ApiVersions', 3, software=software, software_version='2.8.0')['apis']
                self.assertEqual([api['last'] >= 10 for api in apis if api['key'] == 3], [has_ids], software)

    def test_an_answer_without_topic_ids_is_not_smaller(self):
        with raw.Connection(int(self.stage().brokers.split(':')[1])) as connection:

            def size(version):
                connection.send('Metadata', version, topics=[{'name': f't{n}'} for n in range(100)], auto_create=False)
                return len(connection.read_exactly(int.from_bytes(connection.read_exactly(4))))

            self.assertGreaterEqual(size(9), size(10))

    def test_a_query_reads_many_small_topics(self):
        stage, names = self.stage(), [f'in{n}' for n in range(30)]
        for name in names:
            stage.topic(name)
            stage.send(name, {'n': int(name[2:])})
        stage.flush()
        select = ' UNION ALL '.join(f'SELECT n FROM {name}' for name in names)
        stage.query('out', select, *(f'from.{name} = {{ n = "integer" }}' for name in names))
        instance, found = stage.start(), stage.results('out')
        eventually(lambda: instance.must_run() or sorted(found.values('n')), list(range(30)))

    def test_the_program_survives_topics_that_return_at_once(self):
        stage = self.stage()
        names = [f'in{n}' for n in range(6)]
        for name in names:
            stage.topic(name)
        for attempt in range(2):
            select = ' UNION ALL '.join(f'SELECT n FROM {name}' for name in names)
            stage.query(f'out{attempt}', select, *(f'from.{name} = {{ n = "integer" }}' for name in names))
            if attempt == 0:
                instance = stage.start()
            else:
                instance.reload()
            eventually(lambda query=f'/queries/out{attempt}', at=instance: at.json(query).get('state'), 'running')
            for name in names:
                stage.admin.delete_topics([name])[name].result(60)
                stage.topic(name)
        stage.send('in0', {'n': 7})
        stage.flush()
        for query in ('out0', 'out1'):
            found = stage.results(query)
            eventually(lambda found=found: instance.must_run() or found.values('n'), [7])
        self.assertEqual(instance.stop(60), 0)

    def test_a_backlog_gives_what_each_record_gives_alone(self):
        stage, count = self.stage(), 2_000
        stage.topic('in1')
        for n in range(count):
            stage.send('in1', {'n': n, 's': '{' if n % 700 == 5 else f'[{n % 3}]'}, 1_000_000 + n, key=f'k{n % 7}')
        (stage.dir / 'r.csv').write_text('id,copies\na,1\nb,2\nc,2\n')
        fields = 'from.in1 = { n = "integer", s = "text" }', 'tables.r = "r.csv"'
        stage.query('all', 'SELECT key, n, id FROM in1 JOIN r ON copies = s ->> 0', *fields)
        stage.query('first', 'SELECT key, n, id FROM in1 JOIN r ON copies = s ->> 0 LIMIT 1', *fields)
        stage.start()
        for topic, most in ('all', 2), ('first', 1):
            wanted = [(1_000_000 + n, n, name) for n in range(count) if n % 700 != 5 for name in ('', 'a', 'bc')[n % 3][:most]]
            consumer, found = stage.results(topic).consumer, []

            def probe(consumer=consumer, found=found):
                for message in consumer.consume(10_000, 0.05):
                    found.append((message.timestamp()[1], *json.loads(message.value()).values()))
                return found

            eventually(probe, wanted)
        letters = stage.results('edgelog.dead-letters')
        eventually(lambda: letters.values('offset'), [5, 5, 705, 705, 1405, 1405])
        self.assertEqual(json.loads(letters.all()[0][1]['value']), {'n': 5, 's': '{'})

    def test_a_result_topic_survives_the_loss_of_one_of_three_brokers(self):
        stage = self.stage(logs.ThreeBrokers, 25092)
        stage.topic('in1')
        eventually(lambda: len(stage.admin.list_topics(timeout=60).brokers), 3)
        stage.query('out', 'SELECT key FROM in1', 'from.in1 = {}')
        stage.start().await_ready()
        self.assertEqual(len(stage.results('out').partitions[0].replicas), 3)

        def settings():
            (answer,) = stage.admin.describe_configs([ConfigResource('topic', 'out')]).values()
            return None if answer.exception(60) else answer.result()

        setting = harness.until(settings, 'the broker that answers knows the topic')['min.insync.replicas']
        self.assertEqual((setting.value, setting.source), ('2', 1))  # 1: the topic's own setting
