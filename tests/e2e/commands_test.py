"""Commands from a service, a query and `edgelog send`, through two gateways and a real agent, to thermostats that obey.

./run e2e commands                all of it; --log apache-kafka runs on Apache Kafka
./run e2e commands Daily          the short form
"""

import contextlib
import json
import shutil
import sys
import time
from pathlib import Path

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient
from procs import Trouble, get, metrics, ready, write_text
from sites import Site

from tests.agent import mqtt_wire
from tests.bench.command_sites import outcomes_packet
from tests.compat import kafka, packages
from tests.compat.raw import Connection
from tests.e2e import logs
from tests.support import harness
from tests.support.installation import SECONDS, Installation, free_base_port
from tests.support.thermostat import Thermostats, command_table

TABLES = (
    command_table('brief-*', expires='2s')
    + command_table('state-*', latest=True)
    + command_table('office-*')
    + command_table(topic='hurry')
)
MIRROR = """clusters = origin, copy
origin.bootstrap.servers = {origin}
copy.bootstrap.servers = {copy}
origin->copy.enabled = true
origin->copy.topics = setpoints, edgelog.sites
replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy
sync.topic.acls.enabled = false
sync.topic.configs.enabled = false
emit.heartbeats.enabled = false
emit.checkpoints.enabled = false
offset.storage.partitions = 1
status.storage.partitions = 1
replication.factor = 1
offset-syncs.topic.replication.factor = 1
offset.storage.replication.factor = 1
status.storage.replication.factor = 1
config.storage.replication.factor = 1
"""


def now_ms():
    return int(time.time() * 1000)


def start_of_an_open_window():
    """For windows of a second. An event that arrives after its window's end would be a correction."""
    return (now_ms() // 1000 + 5) * 1000


def until(probe, what):
    return harness.until(probe, what, SECONDS, pause=0.1)


def answer_of(admin):
    return get(f'{admin}/readyz')[1]


class Building(Installation):
    """The site ams. Its agent subscribes at its Mosquitto, so the thermostats stay connected while the agent is away."""

    def set_up(self):
        self.run('topic', 'create', 'setpoints', '--commands', '12h')
        self.run('topic', 'create', 'hurry', '--commands', '2s')
        self.add_gateways(['ams', 'rtm'], ['climate:1', '*'], gateways=2).start()
        self.site = self.start_site(0, 'ams', 'edgelog-devices', 'ams', streams=TABLES, subscribe=True)
        self.thermostats = self.started.enter_context(contextlib.closing(Thermostats(self.site.mqtt_port)))

    def command(self, device, setpoint, topic='setpoints', site='ams', **more):
        """Returns the command's correlation id."""
        name = f'{device}-{setpoint}-{time.monotonic_ns()}'
        self.produce(
            topic,
            [
                {
                    'key': f'{site}/{device}',
                    'value': json.dumps({'setpoint': setpoint}),
                    'headers': {'kafka_correlationId': name},
                    **more,
                }
            ],
        )
        return name

    def outcomes(self, device):
        return [json.loads(value) for key, value, _ in self.read('edgelog.outcomes') if key == f'ams/{device}']

    def outcome(self, name):
        return until(
            lambda: next(
                (json.loads(value) for _, value, headers in self.read('edgelog.outcomes') if name in headers.values()), None
            ),
            f'an outcome of {name}',
        )

    def setpoints_read(self, device):
        return [json.loads(value)['setpoint_c'] for key, value, _ in self.read('climate') if key == f'ams/{device}']

    def pass_marker(self):
        """Commands keep their order, so the thermostats have got all earlier ones when this returns."""
        before = self.thermostats.setpoints('office-marker')
        assert self.outcome(self.command('office-marker', 20))['outcome'] == 'published'
        until(lambda: self.thermostats.setpoints('office-marker') != before, 'the thermostats have the marker')

    @contextlib.contextmanager
    def offline(self):
        self.site.link.cut()
        try:
            until(
                lambda: all(metrics(admin).get('edgelog_gateway_agents_online') == 0 for admin in self.stack.admins()),
                'the site is offline',
            )
            yield
        finally:
            self.site.link.restore()

    @contextlib.contextmanager
    def without_gateways(self):
        for gateway in self.stack.gateways:
            gateway.kill()
        try:
            yield
        finally:
            for gateway in self.stack.gateways:
                gateway.start()

    def bookmark(self, topic, place):
        """The offset in `place` from which a gateway would now read for this topic."""
        newest = [value for key, value, _ in self.read('edgelog.sites') if key == f'bookmark/{topic}'][-1]
        return json.loads(newest)[place]['partitions'][0]['offset']

    def start_query(self, name, text, number=0):
        admin = f'127.0.0.1:{self.base + 811 + number}'
        query = self.start(
            name,
            self.bin / 'edgelog-streams',
            '--brokers',
            self.brokers,
            '--data',
            self.folder / name,
            '--queries',
            write_text(self.folder / f'{name}.toml', text),
            '--admin',
            admin,
        )
        until(lambda: query.must_run() or ready(f'http://{admin}'), 'the query runs')
        return query


class BuildingTest(harness.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.world = cls.enterClassContext(Building(cls.bin, cls.args.log, free_base_port()))


@pytest.mark.check
@pytest.mark.again('apache_kafka', '--log', 'apache-kafka')
class Daily(BuildingTest):
    def test_a_service_turns_a_thermostat_down_and_its_next_reading_shows_it(self):
        world = self.world
        service = world.start('setback', sys.executable, harness.ROOT / 'examples/setback.py', world.brokers, '24')
        self.addCleanup(service.stop)
        world.thermostats.report('office-1', 27)
        until(lambda: service.must_run() or world.setpoints_read('office-1') == [27, 24], 'the new setpoint is read')
        (outcome,) = until(lambda: world.outcomes('office-1'), 'the outcome')
        self.assertEqual((outcome['outcome'], outcome['by'], outcome['command']), ('published', 'site', {'setpoint': 24}))

    def test_send_exits_with_0_only_if_the_command_was_published(self):
        run = self.world.run
        self.assertEqual(run('send', 'setpoints', 'ams/office-2', '{"setpoint":18}').stdout, 'ams/office-2: published\n')
        self.assertRegex(run('send', 'setpoints', 'ams/office-2', '{"setpoint":35}', code=1).stdout, 'refused: .*setpoint')
        self.assertIn('no outcome yet', run('send', 'setpoints', 'rtm/office-2', '{}', '--wait', '0s', code=1).stderr)
        (silent,) = self.world.rows('send', 'hurry', 'rtm/office-2', '{"setpoint":18}', code=1)
        self.assertEqual((silent['outcome'], silent['by']), ('unknown', 'server'))
        self.assertIn('no agent of site rtm', silent['reason'])
        self.assertIn('not for commands', run('send', 'climate', 'ams/office-2', '{"setpoint":18}', code=1).stderr)
        for words in (['office-2', '{}'], ['ams/office-2', 'setpoint=18'], ['ams/office-2']):
            run('send', 'setpoints', *words, code=2)
        self.world.pass_marker()
        self.assertEqual(self.world.thermostats.setpoints('office-2'), [18])

    def test_after_an_outage_only_what_has_not_expired_is_published(self):
        world = self.world
        with world.offline():
            brief = world.command('brief-1', 15)
            kept = [world.command(device, setpoint) for device in ('office-3', 'state-1') for setpoint in (16, 17)]
            silent = world.outcome(world.command('office-4', 19, topic='hurry'))  # That takes as long as `brief` may wait.
        self.assertEqual((silent['outcome'], silent['by']), ('unknown', 'server'))
        self.assertIn('agent ams has been offline', silent['reason'])
        self.assertEqual(
            [world.outcome(name)['outcome'] for name in (brief, *kept)],
            ['expired', 'published', 'published', 'replaced', 'published'],
        )
        until(lambda: world.setpoints_read('state-1') == [17] and world.setpoints_read('office-3') == [16, 17], 'the readings')
        self.assertEqual(world.thermostats.setpoints('brief-1') + world.thermostats.setpoints('office-4'), [])

    def test_the_past_the_future_and_aborted_transactions_are_not_carried_out(self):
        world = self.world
        producer = Producer({**world.kafka, 'transactional.id': 'undecided'})
        producer.init_transactions(SECONDS)
        for setpoint, end in ((13, producer.abort_transaction), (14, producer.commit_transaction)):
            producer.begin_transaction()
            producer.produce('setpoints', json.dumps({'setpoint': setpoint}), 'ams/office-5')
            producer.flush(SECONDS)
            end(SECONDS)
        with self.assertRaisesRegex(Trouble, 'INVALID_TIMESTAMP'):
            world.command('office-5', 15, timestamp=now_ms() + 600_000)
        declared_ms = next(
            json.loads(value)['since_ms'] for key, value, _ in world.read('edgelog.sites') if key == 'commands/setpoints'
        )
        self.assertEqual(world.outcome(world.command('office-6', 16, timestamp=declared_ms - 1))['outcome'], 'expired')
        nowhere = world.outcome(world.command('office-6', 17, site=''))
        self.assertEqual((nowhere['outcome'], nowhere['by']), ('refused', 'server'))
        world.pass_marker()
        self.assertEqual([world.thermostats.setpoints(name) for name in ('office-5', 'office-6')], [[14], []])

    def test_a_site_cannot_write_a_topic_for_commands(self):
        world = self.world
        other = world.start_site(1, 'rtm', 'json', 'ams')
        try:
            with contextlib.closing(Thermostats(other.mqtt_port)) as device:
                device.publish_text('events/setpoints/office-7', '{"setpoint":12}')
                until(
                    lambda: any('it is for commands' in get(f'{admin}/readyz')[1] for admin in world.stack.admins()),
                    'a gateway names the mistake',
                )
        finally:
            other.stop()
        world.pass_marker()
        self.assertNotIn('ams/office-7', [key for key, _, _ in world.read('setpoints')])

    def test_a_site_cannot_give_an_outcome_to_the_command_of_another(self):
        world = self.world
        name = world.command('office-12', 99)
        true = world.outcome(name)
        (proof,) = {headers['edgelog.proof'] for _, _, headers in world.read('edgelog.outcomes') if name in headers.values()}
        forged = outcomes_packet(
            'rtm',
            0,
            'ams/office-12',
            {**true, 'outcome': 'published', 'agent': 'rtm'},
            {'edgelog.proof': proof, 'kafka_correlationId': name},
        )
        with contextlib.closing(mqtt_wire.Client(world.stack.ports.mqtt, 5)) as rtm:
            rtm.ask(rtm.hello('rtm', 'rtm', password=Path(world.stack.passwords['rtm']).read_text().strip()))
            until(
                lambda: (
                    rtm.send(forged)
                    or any('refusing outcomes of agent rtm' in gateway.tail(50) for gateway in world.stack.gateways)
                ),
                'a gateway refuses it',
            )
        world.pass_marker()
        self.assertEqual(world.outcomes('office-12'), [true])

    def test_an_agent_that_claims_the_site_neither_stops_nor_takes_its_commands(self):
        world = self.world
        world.run('agent', 'move', 'ams', '--site', 'ams')
        stranger = Site(world.stack, 1, 'rtm', 'edgelog-devices', 'ams', streams=TABLES, subscribe=True)
        self.addCleanup(stranger.stop)
        stranger.mosquitto.start()
        stranger.agent.start()
        until(lambda: stranger.agent.must_run() or 'not recorded for its site' in answer_of(stranger.admin), 'it is told why')
        world.pass_marker()

        def last_record():
            return [value for key, value, _ in world.read('edgelog.fleet') if key == 'ams'][-1]

        until(lambda: b'"online":true' in last_record(), 'ams is online')
        world.site.link.cut()
        try:
            until(lambda: b'"online":false' in last_record(), 'ams is offline')
            waiting = world.command('office-11', 18)
            silent = world.outcome(world.command('office-11', 19, topic='hurry'))
        finally:
            world.site.link.restore()
        self.assertEqual((silent['outcome'], silent['by']), ('unknown', 'server'))
        self.assertEqual([world.outcome(waiting)[name] for name in ('outcome', 'agent')], ['published', 'ams'])
        self.assertRegex(world.run('send', 'setpoints', 'ams/office-11/x', '{"setpoint":18}', code=1).stdout, 'refused: .*slash')

    def test_a_query_sends_its_first_results_and_no_corrections(self):
        world = self.world
        # It is in the log before the query starts, so the clock cannot close its window first.
        wished_ms = (now_ms() // 1000 + 1) * 1000
        world.topic('wishes', [{'key': 'ams/office-8', 'value': '{"c":19}', 'timestamp': wished_ms}])
        query = world.start_query(
            'wishes',
            'sql = "SELECT key, max(c) AS setpoint FROM wishes GROUP BY key"\nto = "setpoints"\n'
            'from.wishes = { c = "number" }\nwindow = "1s"\nwait = "0s"\n',
        )
        self.addCleanup(query.stop)
        (outcome,) = until(lambda: world.outcomes('office-8'), 'the outcome')
        self.assertEqual((outcome['outcome'], outcome['sent_ms'], outcome['command']), ('published', wished_ms, {'setpoint': 19}))
        world.produce(
            'wishes', [{'key': f'ams/{name}', 'value': '{"c":21}', 'timestamp': wished_ms} for name in ('office-8', 'office-9')]
        )
        until(lambda: sum(b'"setpoint":21' in (value or b'') for _, value, _ in world.read('setpoints')) == 2, 'the corrections')
        world.pass_marker()
        self.assertEqual([world.thermostats.setpoints(name) for name in ('office-8', 'office-9')], [[19], []])

    def test_the_console_lists_a_devices_commands(self):
        world = self.world
        world.outcome(world.command('office-10', 18))
        world.outcome(world.command('office-10', 99))
        world.command('office-10', 20, site='away')
        world.start_console()
        self.addCleanup(world.console.stop)
        listed = until(lambda: world.api('commands', key='ams/office-10')['commands'], 'the commands are listed')
        self.assertEqual(
            [(row['outcome'], json.loads(row['value'])) for row in listed],
            [('refused', {'setpoint': 99}), ('published', {'setpoint': 18})],
        )
        self.assertEqual([row['outcome'] for row in world.api('commands', key='away/office-10')['commands']], [''])

    def test_a_topic_is_declared_only_if_it_keeps_its_commands_in_order(self):
        run = self.world.run
        for flags in (['--partitions', '2'], ['--compact'], ['--retention', '2h'], ['message.timestamp.type=LogAppendTime']):
            run('topic', 'create', 'unfit', '--commands', '1h', *flags, code=2)
        for age in ('0s', '8d', 'soon', 'off'):
            run('topic', 'create', 'unfit', '--commands', age, code=2)
        for topic in ('setpoints', 'edgelog.handovers'):
            for change in (['--partitions', '2'], ['--retention', '1h'], ['cleanup.policy=compact']):
                run('topic', 'set', topic, *change, '--yes', code=2)
        self.assertIn('not for commands', run('topic', 'create', 'climate', '--commands', '1h', '--if-absent', code=1).stderr)
        run('topic', 'create', 'lights', '--commands', '1h')
        run('topic', 'set', 'lights', '--commands', '2h')
        self.assertEqual(self.world.rows('topic', 'describe', 'lights')[0]['commands_wait_ms'], 7_200_000)
        run('topic', 'delete', 'lights', '--yes')
        self.assertIsNone([value for key, value, _ in self.world.read('edgelog.sites') if key == 'commands/lights'][-1])


@pytest.mark.full
class History(BuildingTest):
    def test_new_gateways_and_an_old_disk_image_repeat_nothing(self):
        world, disk, image = self.world, self.world.site.data / 'log', self.folder / 'image'
        world.site.agent.stop()
        shutil.copytree(disk, image)
        world.site.agent.start()
        self.assertEqual(world.outcome(world.command('office-1', 15))['outcome'], 'published')
        world.site.agent.kill()
        logs.copy(image, disk)
        with world.without_gateways():
            waiting = world.command('office-1', 16)
        world.site.agent.start()
        self.assertEqual(world.outcome(waiting)['outcome'], 'published')
        world.pass_marker()
        self.assertEqual(world.thermostats.setpoints('office-1'), [15, 16])

    def test_a_command_whose_deadline_passed_days_before_a_gateway_ran_gets_its_outcome(self):
        world = self.world
        with world.without_gateways():
            old = world.command('office-7', 15, timestamp=now_ms() - 3 * 86_400_000)
        outcome = world.outcome(old)
        self.assertEqual((outcome['outcome'], outcome['by']), ('unknown', 'server'))
        until(lambda: world.bookmark('setpoints', 'commands') > outcome['offset'], 'the bookmark passes it')
        world.pass_marker()

    def test_a_command_whose_handover_may_have_been_deleted_is_not_published(self):
        world = self.world
        with world.without_gateways():
            waiting = [world.command(device, 15) for device in ('office-8', 'state-8')]
            world.produce('edgelog.handovers', [('lost', 'Nobody can tell what this record has said.')])
            with Connection(world.port) as client:
                everything = [{'name': 'edgelog.handovers', 'partitions': [{'index': 0, 'offset': -1}]}]
                (deleted,) = client.call('DeleteRecords', 1, topics=everything, timeout_ms=60_000)['topics'][0]['partitions']
            self.assertEqual(deleted['error'], 0)
        self.assertEqual([world.outcome(name)['outcome'] for name in waiting], ['unknown', 'published'])
        until(
            lambda: min(world.bookmark(topic, 'handovers') for topic in ('setpoints', 'hurry')) >= deleted['low_watermark'],
            'the bookmarks pass what was deleted',
        )
        with world.without_gateways():
            later = world.command('office-8', 16)
        self.assertEqual(world.outcome(later)['outcome'], 'published')
        self.assertEqual(until(lambda: world.thermostats.setpoints('office-8'), 'the device has it'), [16])

    def test_a_restore_expires_what_waited(self):
        world, file = self.world, self.folder / 'backup'
        if self.args.log != 'cloud-broker':
            self.skipTest('only our broker has backups')
        with world.offline():
            waiting = world.command('office-2', 15)
            world.run('backup', file, '--root', self.folder)
            world.log.stop()
            world.run('restore', file, '--root', self.folder, '--data', world.log.data, '--yes', '--take-over')
            world.log.start()
        self.assertEqual(world.outcome(waiting)['outcome'], 'expired')
        world.pass_marker()
        self.assertEqual(world.thermostats.setpoints('office-2'), [])

    def test_a_copy_of_the_topic_is_not_carried_out(self):
        world, file = self.world, self.folder / 'copied'
        if self.args.log != 'cloud-broker':
            self.skipTest('only our broker has backups')
        with world.offline():
            waiting = world.command('office-4', 15)
            world.run('backup', file, '--root', self.folder)
            world.run('topic', 'delete', 'setpoints', '--yes')
            world.run('restore', file, '--root', self.folder, '--topic', 'setpoints', '--as', 'setpoints', '--yes')
            world.run('topic', 'set', 'setpoints', '--commands', '12h', '--yes')
        self.assertEqual(world.outcome(waiting)['outcome'], 'expired')
        world.pass_marker()
        self.assertEqual(world.thermostats.setpoints('office-4'), [])

    def test_a_correction_is_no_command_behind_further_queries(self):
        world = self.world
        world.topic('wishes')
        write_text(
            self.folder / 'queries/strongest.toml',
            'sql = "SELECT key, max(c) AS c FROM wishes GROUP BY key"\n'
            'to = "strongest"\nfrom.wishes = { c = "number" }\nwindow = "1s"\nwait = "0s"\n',
        )
        write_text(
            self.folder / 'queries/modest.toml',
            'sql = "SELECT key, c FROM strongest WHERE c < 24"\nto = "modest"\nfrom.strongest = { c = "number" }\n',
        )
        write_text(
            self.folder / 'queries/obey.toml',
            'sql = "SELECT key, c AS setpoint FROM modest"\nto = "setpoints"\nfrom.modest = { c = "number" }\n',
        )
        admin = f'127.0.0.1:{world.base + 811}'
        queries = world.start(
            'queries',
            world.bin / 'edgelog-streams',
            '--brokers',
            world.brokers,
            '--data',
            self.folder / 'state',
            '--queries',
            self.folder / 'queries',
            '--admin',
            admin,
        )
        self.addCleanup(queries.stop)
        until(lambda: queries.must_run() or ready(f'http://{admin}'), 'the queries run')
        wished_ms = start_of_an_open_window()
        world.produce('wishes', [{'key': 'ams/office-5', 'value': '{"c":19}', 'timestamp': wished_ms}])
        until(lambda: world.thermostats.setpoints('office-5'), 'the first result is carried out')
        world.produce('wishes', [{'key': 'ams/office-5', 'value': '{"c":21}', 'timestamp': wished_ms}])
        until(lambda: any(b'"setpoint":21' in (value or b'') for _, value, _ in world.read('setpoints')), 'the correction')
        world.pass_marker()
        self.assertEqual(world.thermostats.setpoints('office-5'), [19])

    def test_only_a_first_final_result_is_a_command_behind_queries_of_other_folders(self):
        world, window = self.world, now_ms()
        for number, (source, target) in enumerate((('results', 'passed'), ('passed', 'setpoints'))):
            world.topic(source)
            text = (
                f'sql = "SELECT key, coalesce(setpoint, 12) AS setpoint FROM {source}"\nto = "{target}"\n'
                f'from.{source} = {{ setpoint = "number?" }}\n'
            )
            self.addCleanup(world.start_query(f'from-{source}', text, number).stop)

        def write_result(members, *marks):
            """As a query with `early` does. Returns when it has reached the topic for commands."""
            before = sum(key == 'ams/office-9' for key, _, _ in world.read('setpoints'))
            value = json.dumps({'window_start_ms': window, **members}, separators=(',', ':'))
            headers = {f'edgelog.{name}': '1' for name in ('query', 'early', *marks)}
            world.produce('results', [('ams/office-9', value)], headers=headers)
            until(lambda: sum(key == 'ams/office-9' for key, _, _ in world.read('setpoints')) > before, f'{value} is passed on')

        write_result({'setpoint': 17, 'final': False})
        write_result({'retracted': True}, 'replaces')
        write_result({'setpoint': 18, 'final': False})
        write_result({'setpoint': 19, 'final': True}, 'replaces')
        write_result({'setpoint': 20, 'final': True}, 'replaces', 'correction')
        write_result({'setpoint': 21, 'final': True}, 'again')
        world.pass_marker()
        until(lambda: world.thermostats.setpoints('office-9') and world.outcomes('office-9'), 'the command is carried out')
        self.assertEqual(world.thermostats.setpoints('office-9'), [19])

    def test_a_lost_register_stops_commands_until_it_is_rebuilt(self):
        world = self.world
        admin = AdminClient(world.kafka)
        admin.delete_topics(['edgelog.watch'])['edgelog.watch'].result(SECONDS)
        for gateway in world.stack.admins():
            until(lambda gateway=gateway: 'site rebuild' in answer_of(gateway), 'the gateway says so')
        waiting = world.command('office-6', 15)
        world.run('site', 'rebuild', '--yes')
        self.assertEqual(world.outcome(waiting)['outcome'], 'published')

    def test_without_its_handovers_a_topic_must_be_declared_again(self):
        world = self.world
        with world.offline():
            waiting = world.command('office-3', 15)
            world.run('topic', 'delete', 'edgelog.handovers', '--yes')
            for admin in world.stack.admins():
                until(lambda admin=admin: 'reach no site' in get(f'{admin}/readyz')[1], 'the gateway says so')
            for topic, age in (('setpoints', '12h'), ('hurry', '2s')):
                world.run('topic', 'set', topic, '--commands', age, '--yes')
        self.assertEqual(world.outcome(waiting)['outcome'], 'unknown')
        world.pass_marker()
        self.assertEqual(world.thermostats.setpoints('office-3'), [])
        until(lambda: all(map(ready, world.stack.admins())), 'the gateways are ready again')


@pytest.mark.full
@pytest.mark.needs('mirror_maker')
class Mirror(BuildingTest):
    def test_a_mirrored_topic_is_not_carried_out_even_with_its_declaration(self):
        try:
            world, jars = self.world, packages.mirror_maker()
        except kafka.Unavailable as why:
            harness.skip(str(why))
        world.run('topic', 'delete', 'setpoints', '--yes')
        origin = self.enterContext(Installation(self.bin))
        origin.run('topic', 'create', 'setpoints', '--commands', '12h')
        origin.produce('setpoints', [('ams/office-1', {'setpoint': 15})], headers={'correlation-id': 'mirrored'})
        settings = write_text(self.folder / 'mirror.properties', MIRROR.format(origin=origin.brokers, copy=world.brokers))
        mirror = world.start(
            'mirror',
            'java',
            '-Xmx512m',
            '-XX:TieredStopAtLevel=1',
            '-cp',
            jars,
            'org.apache.kafka.connect.mirror.MirrorMaker',
            settings,
        )
        harness.until(
            lambda: (
                mirror.must_run()
                or all('topic setpoints was created again' in answer_of(admin) for admin in world.stack.admins())
            ),
            'the gateways have the copies of the topic and its declaration',
            5 * SECONDS,
            pause=1,
        )
        until(lambda: world.read('setpoints'), 'the command is copied')
        mirror.kill()
        self.assertEqual(world.outcomes('office-1'), [])
        world.run('topic', 'set', 'setpoints', '--commands', '12h', '--yes')
        self.assertEqual(world.outcome('mirrored')['outcome'], 'expired')
        world.pass_marker()
        self.assertEqual(world.thermostats.setpoints('office-1'), [])


@pytest.mark.full
@pytest.mark.needs('axe_core')
class Page(BuildingTest):
    def test_the_devices_page_shows_commands_as_text(self):
        from tests.console.browser import Browser, require_browser
        from tests.support.alerting import start_watch

        require_browser()
        world = self.world
        self.addCleanup(start_watch(world.bin, self.folder, world.brokers).stop)
        world.start_console()
        world.outcome(world.command('office-1', 18))
        world.outcome(world.command('office-1', '<img src=x>'))
        until(lambda: world.thermostats.report('office-1', 18) or world.api('devices')['devices'], 'the device is listed')
        browser = Browser(self.folder / 'profile')
        self.addCleanup(browser.driver.quit)
        with world.offline():
            world.command('office-1', 21)
            browser.driver.get(f'{world.console.url}/#/devices/ams%2Foffice-1?tab=commands')
            browser.shows(r'Commands[^]*Waiting[^]*21[^]*Refused[^]*<img src=x>[^]*Published[^]*18')
            for width in (1280, 390):
                browser.resize(width)
                self.assertEqual(browser.violations() + browser.errors(), [])
