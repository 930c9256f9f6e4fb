"""Each client writes numbers and reads them in a consumer group, all at the same time, while brokers of a cluster are
killed with -9 one after the other: every acknowledged record comes once and in order, and no client ends with an error."""

import json
import os
import shutil
import subprocess
import threading
import time
from collections import defaultdict
from itertools import pairwise
from pathlib import Path

from confluent_kafka.admin import AdminClient, NewTopic

from tests.compat import kafka, packages
from tests.compat.cases import Case
from tests.compat.raw import Connection
from tests.support.harness import until

PARTITIONS = 3
ELECTION_NOT_NEEDED = 84
PER_SECOND = 200
JAVA = ['java', '-Xmx128m', '-XX:TieredStopAtLevel=1', '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn', '-cp']


def knows_leaders(port, topic):
    with Connection(port) as broker:
        listed = broker.call('Metadata', 10, topics=None)['topics']
    return any(each['name'] == topic and all(one['leader'] >= 0 for one in each['partitions']) for each in listed)


def names_controller(port):
    with Connection(port) as broker:
        answer = broker.call('Metadata', 10, topics=[])
    return answer['controller'] in [each['id'] for each in answer['brokers']]


class Client:
    """A writer and a reader, each a process whose output is kept."""

    def __init__(self, name, folder, write, read, *, environment, fed=0):
        self.name, self.folder, self.fed = name, folder, fed
        self.writer = self.start('write', write, environment, subprocess.PIPE if fed else subprocess.DEVNULL)
        self.reader = self.start('read', read, environment, subprocess.DEVNULL)
        if fed:
            threading.Thread(target=self.feed, daemon=True).start()

    def feed(self):
        """For a writer that writes what it reads."""
        began = time.monotonic()
        with self.writer.stdin as lines:
            for number in range(self.fed):
                lines.write(b'%d\n' % number)
                if number % 20 == 0:
                    lines.flush()
                    time.sleep(max(0.0, began + number / PER_SECOND - time.monotonic()))

    def start(self, what, command, environment, stdin):
        place = self.folder / f'{self.name}-{what}'
        with open(f'{place}.out', 'wb') as out, open(f'{place}.err', 'wb') as err:
            return subprocess.Popen(command, stdin=stdin, stdout=out, stderr=err, env={**os.environ, **environment})

    def output(self, what):
        return (self.folder / f'{self.name}-{what}.out').read_text()

    def errors(self, what):
        return f'{self.name}, {what}: ' + (self.folder / f'{self.name}-{what}.err').read_text()[-2000:]

    def records(self, what):
        """What was acknowledged, or read: {partition: {offset: number}}."""
        found = defaultdict(dict)
        for line in self.output(what).splitlines(keepends=True):
            if not line.endswith('}\n'):
                continue  # being written
            told = json.loads(line)
            if told.get('name') in ('producer_send_success', 'record_data'):
                known = found[told['partition']].setdefault(told['offset'], int(told['value']))
                assert known == int(told['value']), f'{self.name}: {known} and {told["value"]} at offset {told["offset"]}'
        return found

    def await_first_record(self):
        """Also returns if the client has failed, which its test then reports."""
        until(
            lambda: self.records('read') or self.reader.poll() is not None or self.writer.poll(),
            lambda: f'a first record; {self.errors("write")}; {self.errors("read")}',
            pause=0.05,
        )

    def stop(self):
        for process in (self.writer, self.reader):
            process.kill()
            process.wait()


class Kills(Case):
    names = ('kcat', 'kafkajs')
    seconds = 25

    @classmethod
    def setUpClass(cls):
        cls.count = PER_SECOND * cls.seconds
        cls.folder = Path(cls.target.data) / 'clients'
        cls.folder.mkdir(exist_ok=True)
        cls.clients, cls.missing = {}, {}
        cls.admin = AdminClient({'bootstrap.servers': cls.target.bootstrap})
        for name in cls.names:
            try:
                getattr(cls, f'start_{name}')(name)
            except kafka.Unavailable as why:
                cls.missing[name] = why
        # kafkajs gives up, with any broker, if a connection closes while it starts. On a busy machine that takes seconds.
        try:
            for client in cls.clients.values():
                client.await_first_record()
        except BaseException:
            cls.tearDownClass()
            raise
        cls.target.begin_kills()

    @classmethod
    def tearDownClass(cls):
        cls.target.end_kills()
        for client in cls.clients.values():
            client.stop()

    @classmethod
    def start_client(cls, name, write, read, environment=None, **more):
        cls.admin.create_topics([NewTopic(f'kills-{name}', PARTITIONS, 3)])[f'kills-{name}'].result(30)
        # The reader of kcat ends if the broker that it asks has not yet heard of the topic.
        for port in range(cls.target.brokers.base_port, cls.target.brokers.base_port + cls.target.nodes):
            until(lambda port=port: knows_leaders(port, f'kills-{name}'), f'the broker at {port} knows the topic', pause=0.05)
        cls.clients[name] = Client(name, cls.folder, write, read, environment=environment or {}, **more)

    @classmethod
    def start_kcat(cls, name):
        if not shutil.which('kcat'):
            raise kafka.Unavailable('not installed')
        common = ['kcat', '-b', cls.target.bootstrap, '-X', 'socket.timeout.ms=10000']
        cls.start_client(
            name,
            [*common, '-P', '-E', '-t', f'kills-{name}', '-X', 'enable.idempotence=true'],
            [
                *common,
                '-u',
                '-E',
                '-f',
                '{"name":"record_data","partition":%p,"offset":%o,"value":"%s"}\n',
                '-X',
                'auto.offset.reset=earliest',
                '-G',
                f'kills-{name}',
                f'kills-{name}',
            ],
            fed=cls.count,
        )

    @classmethod
    def start_kafkajs(cls, name):
        program = str(Path(__file__).parent / 'clients/kafkajs.js')
        rest = [cls.target.bootstrap, f'kills-{name}', str(cls.count), str(PER_SECOND)]
        cls.start_client(
            name,
            ['node', program, 'write', *rest],
            ['node', program, 'read', *rest],
            {'NODE_PATH': str(packages.kafkajs()), 'KAFKAJS_NO_PARTITIONER_WARNING': '1'},
        )

    @classmethod
    def start_franz(cls, name):
        program = str(packages.franz_go() / 'franz')
        rest = [cls.target.bootstrap, f'kills-{name}', str(cls.count), str(PER_SECOND)]
        cls.start_client(name, [program, 'write', *rest], [program, 'read', *rest])

    @classmethod
    def start_java(cls, name):
        java, topic = [*JAVA, kafka.jars()], ['--bootstrap-server', cls.target.bootstrap, '--topic', f'kills-{name}']
        settings = cls.folder / 'producer.properties'
        settings.write_text('retries=2147483647\nenable.idempotence=true\n')  # as the client does by itself; the tool does not
        cls.start_client(
            name,
            [
                *java,
                'org.apache.kafka.tools.VerifiableProducer',
                *topic,
                '--command-config',
                str(settings),
                '--max-messages',
                str(cls.count),
                '--throughput',
                str(PER_SECOND),
            ],
            [
                *java,
                'org.apache.kafka.tools.VerifiableConsumer',
                *topic,
                '--group-id',
                f'kills-{name}',
                '--verbose',
                '--session-timeout',
                '10000',
            ],
        )

    def check(self, name):
        if name in self.missing:
            if os.environ.get('CI') == 'true' and not isinstance(self.missing[name], packages.NoTool):
                raise self.missing[name]
            self.skipTest(str(self.missing[name]))
        client = self.clients[name]
        self.assertEqual(client.writer.wait(self.count / PER_SECOND + 120), 0, client.errors('write'))
        # A reader that failed joins its group when its old session ends, which starts over with each coordinator.
        self.target.end_kills()
        written = client.records('write')
        if not client.fed:
            self.assertEqual(sum(map(len, written.values())), self.count, client.errors('write'))

        def all_read():
            self.assertIsNone(client.reader.poll(), client.errors('read'))
            return sum(map(len, client.records('read').values())) >= self.count

        self.until(all_read, f'{name} to read what was written; {client.errors("read")}')
        read = client.records('read')
        for partition, values in read.items():
            numbers = [value for _, value in sorted(values.items())]
            self.assertTrue(all(one < other for one, other in pairwise(numbers)), f'order in partition {partition}')
        for partition, values in written.items():
            self.assertEqual(values, read[partition], 'what was acknowledged')
        self.assertEqual(sorted(value for values in read.values() for value in values.values()), list(range(self.count)))

    def test_kafkajs(self):
        self.check('kafkajs')

    def test_kcat(self):
        self.check('kcat')


class AllKills(Kills):
    names = (*Kills.names, 'java', 'franz')
    seconds = 60

    def test_franz_go(self):
        self.check('franz')

    def test_java(self):
        self.check('java')


class Elections(Case):
    """Kafka's own kafka-leader-election, after a broker was away."""

    def test_preferred_leaders_return(self):
        admin = AdminClient({'bootstrap.servers': self.target.bootstrap})
        admin.create_topics([NewTopic('elections', 6, 3)])['elections'].result(30)

        def strangers():
            found = admin.list_topics('elections', 10).topics['elections'].partitions.values()
            return [each.id for each in found if each.leader != each.replicas[0]]

        self.until(lambda: not strangers(), 'leaders')
        broker = self.target.brokers.processes[0]
        broker.stop()
        self.until(strangers, 'others to lead what broker 1 led')
        broker.start()
        self.target.brokers.await_ready(0)
        with Connection(self.target.brokers.base_port + 1) as client:  # Java starts so slowly that they return by themselves
            answer = client.call(
                'ElectLeaders', 2, type=0, topics=[{'name': 'elections', 'partitions': list(range(6))}], timeout_ms=30_000
            )
        self.assertEqual({each['error'] for each in answer['topics'][0]['partitions']}, {0, ELECTION_NOT_NEEDED})
        self.assertEqual(strangers(), [])
        self.until(
            lambda: all(names_controller(self.target.brokers.base_port + index) for index in range(3)),
            'every broker to name a controller',
            30,
        )
        # The tool allows itself 30 s, which Java can spend on loading its classes when the machine is busy.
        settings = Path(self.target.data) / 'election.properties'
        settings.write_text('default.api.timeout.ms=180000\nrequest.timeout.ms=90000\n')
        done = kafka.java(
            'org.apache.kafka.tools.LeaderElectionCommand',
            '--bootstrap-server',
            self.target.bootstrap,
            '--command-config',
            str(settings),
            '--election-type',
            'preferred',
            '--topic',
            'elections',
            '--partition',
            '0',
            timeout=300,
        )
        self.assertIn('Valid replica already elected for partitions', done.stdout)


class FranzGo(Case):
    """Its own test of groups that pass records on from topic to topic; it takes the loss of a coordinator for an error, so
    nobody is killed."""

    def test_group_etl(self):
        try:
            program = packages.franz_go() / 'kgo.test'
        except kafka.Unavailable as why:
            self.skipTest(str(why))
        done = subprocess.run(
            [program, '-test.run', 'TestGroupETL', '-test.timeout', '280s'],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            env={**os.environ, 'KGO_SEEDS': self.target.bootstrap, 'KGO_TEST_RECORDS': '50000', 'KGO_LOG_LEVEL': 'none'},
        )
        self.assertEqual(done.returncode, 0, done.stdout[-3000:])
