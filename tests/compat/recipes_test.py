"""Runs the recipes that kafka-tools.md lists against a secured broker. Karapace and Kafdrop are in no package registry, so
their tests skip unless you name them:

    ./run test tests/compat/recipes_test.py --karapace-python VENV/bin/python3 --kafdrop-jar kafdrop.jar"""

import json
import re
import shlex
import shutil
import subprocess
import time
import urllib.error
import urllib.request

import pytest
from procs import Stack, write_text

from tests.compat import kafka, packages
from tests.compat.secured import SecuredBroker
from tests.support import harness
from tests.support.agent import Agent

pytestmark = pytest.mark.full

PORT, REGISTRY, UI = 28_400, 'http://127.0.0.1:8081', 'http://127.0.0.1:9000'
SECONDS = 600


def http(url, body=None, accept='application/json'):
    """Returns the status and the text; status 0 if nobody answers."""
    headers = {'Content-Type': 'application/vnd.schemaregistry.v1+json', 'Accept': accept}
    request = urllib.request.Request(url, body and json.dumps(body).encode(), headers)
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=120) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()
    except OSError as error:
        return 0, str(error)


def record_schema(*fields):
    typed = [{'name': name, 'type': 'long'} for name in fields]
    return {'schema': json.dumps({'type': 'record', 'name': 'Bill', 'fields': typed})}


def page(tool):
    if tool == 'MirrorMaker 2':
        return (harness.ROOT / 'docs/use/mirrormaker.md').read_text()
    return (harness.ROOT / 'docs/use/other-tools.md').read_text().split(f'\n## {tool}\n')[1].split('\n## ')[0]


def required(download):
    try:
        return download()
    except kafka.Unavailable as why:
        harness.skip(str(why))


class Recipe(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.log = SecuredBroker(self.bin, self.folder, PORT, nodes=1)
        self.log.cluster.processes[0].command += ['--remote-url', str(self.folder / 'bucket')]
        self.enterContext(self.log)
        shutil.copy(self.log.authority.file, self.folder / 'kafka-ca.pem')

    def follow(self, tool, program, installed, changes=None):
        """Runs the page's edgelog commands, and starts its script with `installed` in place of `program`."""
        for command in re.findall(r'^sudo edgelog (.*)$', page(tool), re.MULTILINE):
            self.log.edgelog(*(self.folder / word if word.endswith('.password') else word for word in shlex.split(command)))
        script = re.search(r'```sh\n(.*?)```', page(tool), re.DOTALL)[1]
        for old, new in {'log.example.org:9093': self.log.brokers, program: f'exec {installed}', **(changes or {})}.items():
            self.assertIn(old, script)
            script = script.replace(old, new)
        return self.start('program', 'bash', '-c', f'cd {self.folder}\n{script}')

    def start_site(self):
        """Returns a real agent of the site `ams`. Its gateway creates the topics."""
        self.log.add_user('gateway', 'gateway')
        stack = self.enterContext(
            Stack(
                self.bin,
                self.folder,
                PORT,
                ['ams'],
                ['doors', 'climate'],
                self.log.brokers,
                gateway_args=['--kafka-config', self.log.config('gateway')],
            )
        ).start(SECONDS)
        agent = Agent(
            self.bin,
            'ams',
            self.folder / 'ams.log',
            '--id',
            'ams',
            '--site',
            'ams',
            '--data',
            self.folder / 'ams',
            '--uplink-port',
            stack.ports.mqtt,
            '--uplink-password-file',
            stack.passwords['ams'],
            lines='plain-json',
        )
        self.addCleanup(agent.start().close)
        agent.await_ready(SECONDS)
        return agent

    def send(self, agent, events):
        total = agent.acknowledged() + len(events)
        agent.write(*events)
        harness.wait_until(lambda: agent.acknowledged() == total, 'the log has the events', SECONDS, [agent])


class Side:
    """One of the two logs of a mirror, as kcat sees it."""

    def __init__(self, brokers, login=None):
        self.kcat = ['kcat', '-b', brokers, *(f'-X{key}={value}' for key, value in (login or {}).items())]

    def write(self, topic, lines):
        subprocess.run(
            [*self.kcat, '-P', '-t', topic, '-K:', '-Hsource=test'],
            input='\n'.join(lines),
            text=True,
            check=True,
            timeout=SECONDS,
        )

    def read(self, topic):
        """Its committed records by partition, without their offsets. A topic that does not exist has none."""
        done = subprocess.run(
            [*self.kcat, '-C', '-t', topic, '-o0', '-e', '-q', '-J', '-Xallow.auto.create.topics=false'],
            capture_output=True,
            timeout=SECONDS,
            check=False,
        )
        records = map(json.loads, done.stdout.decode('latin-1').split('\n')[:-1])  # headers are binary
        return sorted(
            ([record.get(name) for name in ('partition', 'key', 'payload', 'ts', 'headers')] for record in records),
            key=lambda record: record[0],
        )


@pytest.mark.needs('apache_kafka', 'mirror_maker')
class MirrorMaker(Recipe):
    # Added to the page's settings, so that offsets are copied sooner, and the tasks of a killed worker move at once.
    HASTE = (
        'emit.checkpoints.interval.seconds = 5\nsync.group.offsets.interval.seconds = 5\n'
        'buildings.scheduled.rebalance.max.delay.ms = 0\nkafka.scheduled.rebalance.max.delay.ms = 0\n'
    )

    def setUp(self):
        self.jars = required(packages.mirror_maker)
        required(kafka.jars)
        super().setUp()
        apache = kafka.ApacheKafka(PORT + 80, str(self.folder / 'apache'), **{'log.message.timestamp.after.max.ms': 3_600_000})
        self.addCleanup(apache.stop)
        apache.start()
        self.address = f'127.0.0.1:{apache.port}'
        self.ours, self.theirs = Side(self.log.brokers, self.log.login('admin')), Side(self.address)

    def at_apache(self, *words):
        done = self.call('edgelog', *words, '--brokers', self.address, '--timeout', '2m', seconds=SECONDS)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def write(self, agent, numbers):
        self.send(
            agent,
            [
                {'stream': topic, 'device': f'room-{number % 7}', 'number': number}
                for number in numbers
                for topic in ('doors', 'climate')
            ],
        )
        self.theirs.write('tariffs', (f'zone-{number % 7}:{number}' for number in numbers))

    def await_copies(self, mirror):
        for source, topic, target, copy in (
            (self.ours, 'doors', self.theirs, 'buildings.doors'),
            (self.ours, 'climate', self.theirs, 'buildings.climate'),
            (self.theirs, 'tariffs', self.ours, 'kafka.tariffs'),
        ):
            records = source.read(topic)
            self.assertTrue(records, topic)
            harness.until(
                lambda target=target, copy=copy, records=records: mirror.must_run() or len(target.read(copy)) >= len(records),
                lambda: mirror.tail(40),
                SECONDS,
                2,
            )
            self.assertEqual(target.read(copy), records, copy)

    def write_odd_records(self):
        """One from a site whose clock is a day ahead, and one of an aborted transaction."""
        from confluent_kafka import Producer

        producer = Producer({'bootstrap.servers': self.log.brokers, **self.log.login('admin'), 'transactional.id': 'odd'})
        producer.init_transactions(SECONDS)
        for value, end in (('"aborted"', producer.abort_transaction), ('"ahead"', producer.commit_transaction)):
            producer.begin_transaction()
            producer.produce('climate', value, 'ams/odd', timestamp=int(time.time() + 86_400) * 1000)
            producer.flush(SECONDS)
            end(SECONDS)

    def test_each_record_is_copied_once_in_both_directions_although_it_is_killed(self):
        agent = self.start_site()
        self.at_apache('topic', 'create', 'tariffs', '--partitions', 2)
        self.write(agent, range(500))
        self.write_odd_records()
        self.log.edgelog('topic', 'set', 'doors', 'remote.storage.enable=true', 'local.retention.ms=86400000', '--yes')
        self.log.edgelog('group', 'seek', 'billing', '--topic', 'doors', '--to', 'end', '--yes')
        self.at_apache('group', 'seek', 'pricing', '--topic', 'tariffs', '--to', 'end', '--yes')
        java = shlex.join(
            [
                'java',
                *kafka.ApacheKafka.jvm,
                '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn',
                '-cp',
                str(self.jars),
                'org.apache.kafka.connect.mirror.MirrorMaker',
            ]
        )
        mirror = self.follow(
            'MirrorMaker 2',
            'bin/connect-mirror-maker.sh',
            java,
            {'kafka.example.org:9092': self.address, '\nEOF\n': f'\n{self.HASTE}EOF\n'},
        )
        self.await_copies(mirror)
        harness.until(
            lambda: 'billing' in self.at_apache('group', 'list') and 'pricing' in self.log.edgelog('group', 'list'),
            lambda: mirror.tail(40),
            SECONDS,
            2,
        )
        self.assertIn('buildings.doors', self.at_apache('group', 'describe', 'billing'))
        self.assertIn('kafka.tariffs', self.log.edgelog('group', 'describe', 'pricing'))
        self.write(agent, range(500, 1000))
        mirror.kill()
        self.write(agent, range(1000, 1500))
        self.await_copies(mirror.start())


@pytest.mark.needs('telegraf_consumer')
class Telegraf(Recipe):
    def setUp(self):
        self.telegraf = required(packages.telegraf_consumer)
        super().setUp()

    def test_each_reading_becomes_a_metric_of_its_device_and_a_restart_continues(self):
        agent = self.start_site()
        self.send(agent, [{'stream': 'climate', 'device': 'hall', 'battery_percent': 9}])  # The query waits for its topic.
        write_text(self.folder / 'queries/readings.toml', re.search(r'```toml\n(.*?)```', page('Telegraf'), re.DOTALL)[1])
        self.log.add_user('streams', 'streams', '--topics', 'climate', '--outputs', 'readings')
        self.start(
            'streams',
            self.bin / 'edgelog-streams',
            '--queries',
            self.folder / 'queries',
            '--admin',
            '127.0.0.1:0',
            '--data',
            self.folder / 'streams',
            '--brokers',
            self.log.brokers,
            '--kafka-config',
            self.log.config('streams'),
        )
        harness.until(lambda: 'readings' in self.log.edgelog('topic', 'list', '--names').split(), 'the results', SECONDS)
        telegraf = self.follow('Telegraf', 'telegraf --config', f'{self.telegraf} --config')

        def printed():
            lines = re.findall(r'climate,device=(\S+),host=\S+,site=ams temperature_c=(\S+) (\d+)\n', telegraf.log.read_text())
            return sorted((f'ams/{device}', float(degrees), int(ns) // 10**6) for device, degrees, ns in lines)

        for count in (100, 200):
            readings = [
                {'stream': 'climate', 'device': f'room-{number % 7}', 'temperature_c': number + 0.5}
                for number in range(count - 100, count)
            ]
            self.send(
                agent,
                [
                    {'stream': 'climate', 'device': 'hall', 'temperature_c': 'unavailable'},
                    {'stream': 'climate', 'device': 'hall', 'battery_percent': 9},
                    *readings,
                ],
            )
            harness.wait_until(lambda count=count: len(printed()) >= count, 'Telegraf prints them', SECONDS, [telegraf])
            harness.until(
                lambda: json.loads(self.log.edgelog('group', 'describe', 'telegraf', '--json'))['lag'] == 0,
                'it commits its offsets',
                SECONDS,
                1,
            )
            self.assertEqual(telegraf.stop(60), 0)
            telegraf.start()
        stored = [
            (key, json.loads(value).get('temperature_c'), ms)
            for _, key, value, ms, _ in Side(self.log.brokers, self.log.login('admin')).read('climate')
        ]
        self.assertEqual(printed(), sorted(row for row in stored if row[0] != 'ams/hall'))


class NamedByHand(Recipe):
    def setUp(self):
        if not (self.args.karapace_python and self.args.kafdrop_jar):
            harness.skip('needs --karapace-python and --kafdrop-jar')
        super().setUp()

    def test_karapace_keeps_its_schemas_in_the_log(self):
        registry = self.follow('Karapace', 'python3 -m', f'{self.args.karapace_python} -m')
        versions = f'{REGISTRY}/subjects/bills-value/versions'
        harness.wait_until(lambda: http(versions, record_schema('cents')) == (200, '{"id":1}'), 'a schema', 600, [registry])
        self.assertEqual(http(versions, record_schema('cents', 'tax'))[0], 409)
        door = {'schemaType': 'JSON', 'schema': '{"type": "object"}'}
        self.assertEqual(http(f'{REGISTRY}/subjects/doors-value/versions', door), (200, '{"id":2}'))
        registry.stop()
        self.log.stop()
        self.log.start()
        self.log.await_login()
        registry.start()
        harness.wait_until(lambda: 'doors-value' in http(f'{REGISTRY}/subjects')[1], 'the schemas are back', 600, [registry])
        self.assertIn('cents', http(f'{REGISTRY}/schemas/ids/1')[1])

    def test_kafdrop_shows_what_its_login_may_see(self):
        for topic in ('doors', 'salaries'):
            self.log.edgelog('topic', 'create', topic, '--partitions', '1')
            self.log.edgelog('produce', topic, lines=f'first of {topic}\nsecond\n')
        self.log.edgelog('group', 'seek', 'billing', '--topic', 'doors', '--to', 'start', '--yes')
        ui = self.follow('Kafdrop', 'java -jar kafdrop.jar', f'java -jar {self.args.kafdrop_jar}')
        harness.wait_until(lambda: http(f'{UI}/topic')[0] == 200, 'Kafdrop answers', 600, [ui])
        messages = 'messages?partition=0&offset=0&count=10'
        for path, shown in {
            '': 'doors',
            'broker/1': 'localhost',
            'topic/doors': 'billing',
            'consumer/billing': 'doors',
            f'topic/doors/{messages}': 'first of doors',
            'acl': 'User:kafdrop',
        }.items():
            status, page = http(f'{UI}/{path}', accept='text/html')
            self.assertEqual((status, shown in page), (200, True), f'{path}: {page[-2000:]}')
        self.assertEqual(json.loads(http(f'{UI}/topic/doors/consumers')[1])[0]['topics'][0]['lag'], 2)
        self.assertNotIn('first of salaries', http(f'{UI}/topic/salaries/{messages}', accept='text/html')[1])
