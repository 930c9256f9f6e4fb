"""What cannot be read is never shown as nothing.

Each command and each route of the console that reads events meets a cold, a slow and a dead bucket, and a partition
without a leader. It gives the whole answer, or says what is missing and fails. `Coverage` fails for a command or route
that none of the lists below has."""

import concurrent.futures
import fnmatch
import json
import re
import shlex
import subprocess
import time
import urllib.parse

import pytest
from brokers import Brokers
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from console import Console
from procs import get, ready

from tests.broker.tiered_test import remote_flags
from tests.support import harness
from tests.support.alerting import Webhook, start_watch
from tests.support.building import event
from tests.support.estate import Estate, basic
from tests.support.installation import Installation, free_base_port
from tests.support.quirky_s3 import QuirkyS3, refusal
from tests.support.world import now_ms, report, until

EVENTS, SECONDS = 300, 90
BRIEFLY = '6s'  # for probes that wait in vain; a busy broker must still be able to answer their other requests
MARK = 'only-in-the-bucket'
# The console's threads read the log in turns. Each repeats the error of an outage until its next turn.
AFTER_AN_OUTAGE = 'The log does not answer: ', 'The list of devices cannot be read: '
CONSOLE_READERS = 3  # It refuses further requests for events while so many run.


def rows(text):
    return [json.loads(line) for line in text.splitlines()]


def side_by_side(work, items, at_once=24):
    """Returns the results in the order of the items. Most probes only wait for their timeout."""
    with concurrent.futures.ThreadPoolExecutor(at_once) as pool:
        return list(pool.map(work, items))


def keys_of_alarms(alarms):
    return [alarm.get('event', {}).get('key') for alarm in alarms if alarm['kind'] == 'alarm']


def lost_in(coverage):
    return sum(period['events'] or 0 for period in coverage['periods'])


def values_of_devices(devices):
    return sorted(len(device['values']) > 0 for device in devices)


# The words of a command, what to take from its output, and the whole answer.
COMMANDS = [
    ('consume doors --values', lambda out: len(out.splitlines()), EVENTS + 1),
    ('consume doors --values --last 7', lambda out: len(out.splitlines()), 7),
    ('consume doors --values --from 2h', lambda out: len(out.splitlines()), EVENTS + 1),
    ('consume doors --values --key ams/front', lambda out: len(out.splitlines()), EVENTS),
    ('consume doors --csv', lambda out: len(out.splitlines()), EVENTS + 2),
    ('query "SELECT count(*) AS n FROM doors" --json', lambda out: rows(out)[0]['n'], EVENTS + 1),
    ('query "SELECT key FROM doors" --from 2h --json', lambda out: len(rows(out)), EVENTS + 1),
    ('losses --json', lambda out: sum(row['events'] for row in rows(out)), 120),
    ('losses --site ams --json', lambda out: lost_in(rows(out)[0]), 120),
    ('agent list --json', lambda out: [row['lost'] for row in rows(out)], [120]),
    ('agent describe ams --json', lambda out: rows(out)[0]['lost'], 120),
    ('alert list --show alarms --json', lambda out: keys_of_alarms(rows(out)), ['ams/hall']),
    ('device list --json', lambda out: values_of_devices(rows(out)), [True, True]),
    ('group list --json', lambda out: [(row['lag'], (row['lag_ms'] or 0) > 0) for row in rows(out)], [(EVENTS + 1, True)]),
    ('group describe billing --json', lambda out: (rows(out)[0]['lag_ms'] or 0) > 0, True),
    ('group seek billing --to 2h --dry-run --json', lambda out: rows(out)[0]['skipped'], 0),
    ('import {history} --site ams --topic doors --overlap skip --dry-run --json', lambda out: rows(out)[0]['skipped'], 1),
]
AUDIT = 'audit --action create-topic --topic doors --json', lambda out: len(rows(out)), 1
# It notes the topic's first and last event in its request. No lake runs, so it fails in any case. No event matches.
ERASE = 'lake erase doors --where n=70707 --lake absent --wait 1s --yes'
# These count what they would delete. They leave out the time of the oldest event if the bucket does not give it at once.
COUNTS = ['topic delete doors --dry-run', 'topic set doors --retention 1m --dry-run']
# These read the bucket themselves.
RESTORES = [
    ('bucket verify {url} --json', lambda out: rows(out)[-1]['events'] > EVENTS, True),
    ('restore {file} --url {url} --root {root} --topic doors --as old --json', lambda out: rows(out)[-1]['events'], EVENTS + 1),
]
# These read the compacted topics that hold edgelog's own state. No bucket is needed for those, but a leader is.
OWN_TOPICS = ['fleet', 'watch', 'devices', 'alerts', 'sites', 'questions', 'connect.erasures', 'workers', 'pipeline']
READERS_OF_STATE = [
    'status',
    'flow',
    'worker list',
    'worker forget connect/a --yes',
    'site list',
    'site describe ams',
    'agent list',
    'agent move ams --site rot --dry-run',
    'agent forget ams --yes',
    'alert list',
    'alert ack ams/hall --force',
    'alert mute ams --for 1h --why test',
    'alert unmute ams',
    'device list',
    'device list --show detectors',
    'device set ams/hall --exempt',
    'device forget ams/hall --yes',
    'lake erasures --wait 1s',
    'site rebuild --dry-run',
    'replay --dry-run',
    'backup {file} --root {root}',
]
# These need the CA. Each must name the applied pipeline's topic, instead of taking it that none was applied.
READERS_OF_PIPELINE = [
    'plan {root}/pipeline --root {root} --dir {root}/ca',
    'apply {root}/pipeline --root {root} --dir {root}/ca --yes',
    'pull {root}/pulled --root {root} --dir {root}/ca',
]
OTHER_COMMANDS = {
    'read no record': [
        'topic list',
        'topic describe',
        'topic create',
        'topic purge',
        'topic expire',
        'group delete',
        'group set',
        'produce',
        'broker *',
        'user *',
        'quota *',
        'test',
        'completion',
        'version',
        'help',
    ],
    'ask a site, and fail without its answer': ['agent logs', 'agent settings', 'agent try', 'fleet *', 'send'],
    "read a lake's files": ['lake copy', 'lake repair', 'lake fetch'],
    'stores its requests as `lake erase` does': ['erase'],
    'asks a query, and fails without its answer': ['recompute'],
    'need a second cluster': ['migrate'],
    'read orders as `fleet` does': ['agent replace-ca'],
    'are other programs': ['setup', 'agent invite', 'agent revoke', 'agent enrolled', 'alert test'],
    'have tests of their own below': ['console', 'watch', 'topic undelete'],
}
# The path, what to take from the answers to its steps, and the whole answer.
ROUTES = [
    ('topics/doors/messages?limit=200', lambda steps: sum(len(step['messages']) for step in steps), EVENTS + 1),
    ('topics/doors/messages?limit=200&from_ms=1', lambda steps: sum(len(step['messages']) for step in steps), EVENTS + 1),
    ('topics/doors/csv?other=true', lambda steps: sum(step['events'] for step in steps), EVENTS + 1),
    (
        'topics/doors/series?key=ams/front&field=n',
        lambda steps: sum(point['count'] for step in steps for point in step['points']),
        EVENTS,
    ),
    ('alarms?values=1', lambda steps: keys_of_alarms(steps[0]['alarms']), ['ams/hall']),
    ('alerts?values=1', lambda steps: keys_of_alarms(steps[0]['alerts']), ['ams/hall']),
    ('devices?values=1', lambda steps: values_of_devices(steps[0]['devices']), [True, True]),
    ('devices/csv?site=ams', lambda steps: steps[0]['csv'].count(MARK), 2),
    ('logbook/ams?', lambda steps: steps[-1]['matching'], EVENTS),
    ('logbook-csv/ams?', lambda steps: steps[-1]['csv'].count('doorbell'), EVENTS),
    ('losses/ams?', lambda steps: lost_in(steps[0]), 120),
    ('commands?key=ams/front', lambda steps: [row['outcome'] for row in steps[0]['commands']], ['expired'] * 3),
]
# These answer from the console's snapshot.
FIGURES = [
    ('losses?show=all', lambda steps: sum(row['events'] for row in steps[0]['losses']), 120),
    ('agents?show=all', lambda steps: [row['lost'] for row in steps[0]['agents']], [120]),
    ('agents/ams?', lambda steps: steps[0]['lost'], 120),
]
ROUTES_OF_STATE = ['overview', 'sites', 'sites/ams', 'agents', 'alarms', 'alerts', 'devices']
OTHER_ROUTES = {
    'read no record': ['routes', 'topics', 'topics/*', 'topics/*/settings', 'connectors', 'queries', 'queries/*', 'lake'],
    'show the lag in time once it is known': ['flow', 'groups', 'groups/*'],
    'are in use_test.py': ['meters/*', 'use', 'use/*', 'use-csv', 'use-csv/*'],
    'write, as the commands do': ['acts/*'],
    'have tests of their own below': ['/metrics', 'audit'],
}


class MoodyS3(QuirkyS3):
    """Downloads of events take `delay` seconds, or fail while it is `dead`."""

    delay, dead = 0, False

    def read(self, key, wanted):
        if key.endswith('.batches') and self.delay:
            self.lock.release()
            time.sleep(self.delay)
            self.lock.acquire()
        return refusal(503, 'SlowDown') if self.dead else super().read(key, wanted)


class Probes(harness.TestCase):
    address = bucket_flags = ''

    def edgelog(self, words, timeout='60s'):
        words = words.format(
            file=self.folder / 'backup', root=self.folder / 'root', url=self.bucket_flags, history=self.folder / 'front.csv'
        )
        return self.call('edgelog', *shlex.split(words), '--brokers', self.address, '--timeout', timeout)

    def must(self, words):
        done = self.edgelog(words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def produce(self, topic, records):
        producer = Producer({'bootstrap.servers': self.address, 'log_level': 0})
        for record in records:
            producer.produce(topic, **record)
        self.assertEqual(producer.flush(SECONDS), 0)

    def furnish(self, options, partitions):
        """Two devices of the site ams, an alarm, 120 lost events, and a group that has read nothing."""
        self.must('topic create edgelog.fleet --compact --if-absent')
        (self.folder / 'root').mkdir()
        self.produce('edgelog.fleet', [report('ams', seen=now_ms() + 3_600_000)])
        for topic in ('doors', 'edgelog.gaps', 'edgelog.outcomes'):
            self.must(f'topic create {topic} --partitions {partitions} {options}')
        gap = json.dumps({'agent': 'ams', 'reason': 'overflow', 'stream': 'doors', 'count': 40, 'note': MARK})
        self.produce('edgelog.gaps', [{'value': gap, 'partition': n % partitions} for n in range(3)])
        outcome = {'topic': 'lights', 'epoch': 0, 'sent_ms': now_ms(), 'outcome': 'expired', 'reason': MARK, 'command': {}}
        self.produce(
            'edgelog.outcomes',
            [{'key': 'ams/front', 'value': json.dumps(outcome | {'offset': n}), 'partition': n % partitions} for n in range(3)],
        )
        hour_ago = now_ms() - 3_600_000
        (self.folder / 'front.csv').write_text(f'time,n\n{hour_ago + 7},7\n')
        self.produce(
            'doors',
            [
                event('ams/front', hour_ago + n, n=n, note=MARK, event='doorbell') | {'partition': n % partitions}
                for n in range(EVENTS)
            ]
            + [event('ams/hall', hour_ago, smoke=True, note=MARK)],
        )
        consumer = Consumer({'bootstrap.servers': self.address, 'group.id': 'billing', 'log_level': 0})
        places = [TopicPartition('doors', n, 0) for n in range(partitions)]
        consumer.committed(places, SECONDS)  # waits for the coordinator
        consumer.commit(offsets=places, asynchronous=False)
        consumer.close()
        self.hook = self.enterContext(Webhook())
        self.watch = start_watch(self.bin, self.folder, self.address, self.hook.notify_table() + 'level = "alarm"\n')
        self.addCleanup(self.watch.stop)
        until(lambda: self.hook.posts and len(self.edgelog('device list --names').stdout.split()) == 2, 'watch knows all')
        self.watch.stop()  # It would fill the broker's cache. This record keeps its lists from counting as old.
        state = '{"v":1,"destinations":1,"imports":true}'
        self.produce('edgelog.watch', [{'key': 'state', 'value': state, 'timestamp': now_ms() + 3_000_000}])

    def start_console(self, timeout):
        self.console = Console(
            self.bin, self.address, harness.free_port(), self.folder, flags=['--refresh', '1m', '--timeout', timeout]
        )
        self.addCleanup(self.console.stop)
        self.console.start(SECONDS)

    def ask(self, path):
        status, text = get(f'{self.console.url}/api/v1/{path}', SECONDS)
        return status, json.loads(text)

    def await_devices(self):
        until(lambda: not self.ask('devices')[1].get('trouble', 'x').startswith(('The ', 'x')), 'the console has the devices')

    def command_is_whole(self, probe, timeout):
        """False if it has failed, in which case it must have named the topic that it lacks."""
        words, take, whole = probe
        done = self.edgelog(words, timeout)
        if done.returncode != 0:
            self.assertRegex(done.stderr, r'doors|edgelog\.gaps|edgelog\.audit|no leader', words)
            return False
        if 'incomplete' in done.stderr or 'are missing' in done.stderr:
            self.assertNotEqual(done.returncode, 0, words)
            return False
        self.assertEqual(take(done.stdout), whole, words)
        return True

    def route_is_whole(self, probe, after_outage=False):
        path, take, whole = probe
        steps, cursor = [], ''
        while not steps or cursor:
            status, answer = self.ask(f'{path}&cursor={urllib.parse.quote(cursor)}')
            if after_outage and status == 503 and answer['error'].startswith(AFTER_AN_OUTAGE):
                return False
            if status != 200:
                self.assertEqual((status, answer.get('waiting')), (503, True), (path, answer))
                self.assertRegex(answer['error'], 'edgelog.gaps' if path.startswith('losses') else r'doors|edgelog\.outcomes')
                return False
            steps.append(answer)
            cursor = answer['next'] if isinstance(answer.get('next'), str) else ''
        if steps[0].get('values_error') or steps[0].get('incomplete') or (probe in FIGURES and steps[0]['unreadable']):
            return False
        self.assertEqual(take(steps), whole, path)
        return True

    def erasure_is_stored(self, timeout):
        self.must('topic create edgelog.connect.erasures --partitions 1 --compact --if-absent')  # That may need longer.
        done = self.edgelog(ERASE, timeout)
        self.assertEqual(done.returncode, 1, done.stderr)
        if 'The request is stored' not in done.stderr:
            self.assertIn('doors', done.stderr)
            self.assertEqual(self.edgelog('lake erasures --wait 1s --json', timeout).stdout, '')
            return False
        request = rows(self.must('lake erasures --wait 1s --json'))[-1]['request']
        self.assertTrue(request['first_records'] and request['last_records'], request)
        return True

    def commands_that_are_whole(self, probes, timeout):
        outcomes = side_by_side(lambda probe: self.command_is_whole(probe, timeout), probes)
        return [probe[0] for probe, is_whole in zip(probes, outcomes, strict=True) if is_whole]

    def begin_routes(self):
        """Starts a console with a short timeout. Returns a future of the paths whose answers are whole."""

        def whole_paths():
            probes = ROUTES + FIGURES
            outcomes = side_by_side(self.route_is_whole, probes, CONSOLE_READERS)
            return [probe[0] for probe, is_whole in zip(probes, outcomes, strict=True) if is_whole]

        self.start_console(BRIEFLY)
        self.await_devices()
        return self.enterContext(concurrent.futures.ThreadPoolExecutor(1)).submit(whole_paths)

    def try_briefly(self, *commands):
        return side_by_side(lambda words: self.edgelog(words, BRIEFLY), commands)


class Bucket(Probes):
    def setUp(self):
        super().setUp()
        self.store = self.enterContext(MoodyS3(self.folder))
        self.address, self.admin = (f'127.0.0.1:{harness.free_port()}' for _ in range(2))
        remote = remote_flags(self.store.settings('log'))
        flags = {key.replace('_', '-'): value for key, value in self.store.settings('log').items()}
        self.bucket_flags = flags.pop('url') + ''.join(f' --{key} {value}' for key, value in flags.items())
        self.broker = self.start(
            'broker',
            self.bin / 'edgelog-broker',
            '--data',
            self.folder / 'log',
            '--listen',
            self.address,
            '--admin',
            self.admin,
            *remote,
            '--remote-upload-interval=1s',
        )
        until(lambda: ready(f'http://{self.admin}'), 'the broker is ready')

    def leave_to_the_bucket(self, *topics):
        for topic in topics:
            self.must(f'topic set {topic} remote.storage.enable=true local.retention.ms=1000 --yes')
        on_disk = ['grep', '-rqaE', f'{MARK}|create-topic', self.folder / 'log/partitions']
        until(lambda: subprocess.run(on_disk, check=False, capture_output=True).returncode == 1, 'the events leave the disk')
        for topic in topics:
            self.must(f'topic set {topic} local.retention.ms= --yes')

    def empty_the_cache(self):
        self.broker.stop()
        self.broker.start()
        harness.until(lambda: self.edgelog('topic list').returncode == 0, 'the broker is back', SECONDS, pause=0.05)

    def furnish_the_bucket(self):
        self.must('topic create edgelog.audit --partitions 1')
        self.furnish('', 1)
        self.leave_to_the_bucket('doors', 'edgelog.gaps', 'edgelog.outcomes', 'edgelog.audit')
        self.must('backup {file} --root {root}')

    def test_a_cold_bucket_is_awaited(self):
        self.furnish_the_bucket()
        for probe in (*COMMANDS, AUDIT):
            self.empty_the_cache()
            self.assertTrue(self.command_is_whole(probe, '60s'), probe[0])
        self.empty_the_cache()
        self.assertTrue(self.erasure_is_stored('60s'))
        self.empty_the_cache()
        self.assertRegex(self.must(COUNTS[0]), f'its {EVENTS + 1} events')
        self.empty_the_cache()
        self.start_console('20s')
        self.await_devices()
        for probe in FIGURES:
            self.route_is_whole(probe)
        for probe in ROUTES:
            self.empty_the_cache()
            # Lists wait for two seconds, and the page then asks again.
            until(lambda probe=probe: self.route_is_whole(probe, after_outage=True), probe[0])
        self.assertEqual(len(self.commands_that_are_whole(RESTORES, '60s')), len(RESTORES))
        self.must('topic delete doors --yes')
        self.must('topic undelete doors --as back')  # Under its own name it would first wait for the readers.
        self.assertEqual(len(self.must('consume back --values').splitlines()), EVENTS + 1)

    @pytest.mark.full
    def test_a_slow_bucket_is_awaited(self):
        self.store.delay = 0.6  # which is longer than one fetch waits
        self.test_a_cold_bucket_is_awaited()

    def test_a_dead_bucket_is_named(self):
        self.furnish_the_bucket()
        self.store.dead = True
        self.empty_the_cache()
        routes = self.begin_routes()
        self.assertEqual(self.commands_that_are_whole([*COMMANDS, AUDIT], BRIEFLY), [])
        consume, query, alerts, status, *counts = self.try_briefly(
            'consume doors', 'query "SELECT n FROM doors"', 'alert list', 'status', *COUNTS
        )
        self.assertIn('partition 0, offsets 0 to 300: the bucket has not', consume.stderr)
        self.assertIn('partition 0, offsets 0 to 300: the bucket has not', query.stderr)
        self.assertRegex(alerts.stdout, r'Smoke\tams\tOpen.*\(unreadable\)')
        self.assertIn('edgelog.gaps', status.stderr)
        for done in counts:
            self.assertRegex(done.stdout, f'{EVENTS + 1} events|an unknown number', done.args)
        self.assertFalse(self.erasure_is_stored(BRIEFLY))
        self.assertIn('doors', self.must('topic list'))
        self.assertEqual(routes.result(), [])
        self.assertRegex(get(f'{self.console.url}/metrics', SECONDS)[1], r'(?m)^edgelog_unreadable_parts [1-9]')
        self.assertEqual(
            [(one['title'], one['event_unreadable']) for one in self.ask('alarms?values=1')[1]['alarms']], [('Smoke', True)]
        )

    @pytest.mark.full
    def test_what_reads_a_dead_bucket_itself_fails(self):
        self.furnish_the_bucket()
        self.must('topic delete doors --yes')
        self.store.dead = True
        self.empty_the_cache()
        for done in self.try_briefly(*(probe[0] for probe in RESTORES), 'topic undelete doors'):
            self.assertRegex(f'{done.returncode} {done.stderr}', r'(?s)^[12] .*(503|SlowDown)', done.args)
        self.assertNotRegex(self.must('topic list'), 'doors|old')

    def test_a_dead_bucket_delays_no_alarm_and_its_own_alarms_follow(self):
        def notified(side):
            return [(one['title'], one['key']) for post in self.hook.posts for one in post[side] if 'hall' not in str(one)]

        self.furnish('', 1)
        self.produce('doors', [event(key, now_ms(), gas=True, note=MARK) for key in ('ams/boiler', 'ams/kitchen')])
        self.produce('doors', [event('ams/back', now_ms(), event='forced', note=MARK)])
        self.leave_to_the_bucket('doors', 'edgelog.gaps', 'edgelog.outcomes')
        self.store.dead = True
        self.empty_the_cache()
        self.produce('doors', [event('ams/kitchen', now_ms(), gas=False), event('ams/back', now_ms(), event='forced')])
        self.watch.start()
        until(lambda: notified('opened'), 'the alarm on the disk is told')
        self.produce('doors', [event('ams/cellar', now_ms(), water_leak=True)])
        until(lambda: len(notified('opened')) > 1, 'a new alarm is told')
        self.assertEqual(notified('opened'), [('Door forced', 'ams/back'), ('Water leak', 'ams/cellar')])
        self.must('alert ack ams/back')

        self.watch.stop()
        self.store.dead = False
        self.watch.start()
        until(
            lambda: ('Gas', 'ams/boiler') in notified('opened') and ('Gas', 'ams/kitchen') in notified('resolved'),
            lambda: f'the alarms in the bucket are told, not only {notified("opened")}',
        )
        until(lambda: notified('opened').count(('Door forced', 'ams/back')) > 1, 'the door that was forced twice is told twice')
        self.assertEqual([notified('opened').count(one) for one in notified('opened')[:2]], [2, 1])


class Leaderless(Probes):
    def setUp(self):
        super().setUp()
        self.cluster = Brokers(self.bin, self.folder, self.folder / 'logs', 28_992)
        self.addCleanup(self.cluster.stop)
        self.address = self.cluster.start().bootstrap

    def stop_broker(self, node):
        """Returns after all elections that the others can hold, since an election may outlast a probe's timeout."""
        self.cluster.processes[node - 1].stop()
        others = {other: address for other, address in enumerate(self.address.split(','), 1) if other != node}
        admin = AdminClient({'bootstrap.servers': ','.join(others.values()), 'log_level': 0})

        def leaders():
            cluster = admin.list_topics(timeout=SECONDS)
            return {
                cluster.controller_id,
                *(
                    partition.leader
                    for topic in cluster.topics.values()
                    for partition in topic.partitions.values()
                    if len(partition.replicas) > 1
                ),
            }

        until(lambda: leaders() <= others.keys(), 'the others go on')

    def test_own_topics_without_a_leader_are_named(self):
        admin = AdminClient({'bootstrap.servers': self.address, 'log_level': 0})
        topics = [
            NewTopic(f'edgelog.{name}', 1, replica_assignment=[[3]], config={'cleanup.policy': 'compact'}) for name in OWN_TOPICS
        ] + [NewTopic('edgelog.audit', 1, replica_assignment=[[3]])]
        for created in admin.create_topics(topics).values():
            created.result(SECONDS)
        self.furnish('', 1)
        root = self.folder / 'root'
        self.assertEqual(self.call('edgelog-enrol', 'init', 'localhost', '--dir', root / 'ca').returncode, 0)
        (root / 'pipeline').mkdir()
        (root / 'pipeline/topics.toml').write_text('[doors]\nretention = "30d"\n')
        self.stop_broker(3)
        for done in self.try_briefly(*READERS_OF_STATE, AUDIT[0], *READERS_OF_PIPELINE):
            topic = 'pipeline' if done.args[1] in ('plan', 'apply', 'pull') else r'\w+'
            self.assertRegex(f'{done.returncode} {done.stdout}{done.stderr}', rf'(?s)^1 .*edgelog\.{topic}', done.args)
        self.assertFalse((root / 'pulled').exists())
        self.start_console(BRIEFLY)
        until(lambda: self.ask('overview')[0] == 200, 'the console has a snapshot')
        for path in ROUTES_OF_STATE:
            status, answer = self.ask(path)
            self.assertTrue(status >= 500 or answer.get('unreadable'), (path, status, answer))

    @pytest.mark.full
    def test_a_command_waits_for_the_election_in_an_own_topic(self):
        admin = AdminClient({'bootstrap.servers': self.address, 'log_level': 0})
        admin.create_topics([NewTopic('edgelog.fleet', 1, replica_assignment=[[3]])])['edgelog.fleet'].result(SECONDS)
        self.produce('edgelog.fleet', [report('ams', seen=now_ms())])
        self.cluster.processes[2].stop()
        until(lambda: self.edgelog('topic list').returncode == 0, 'the others go on')
        self.cluster.processes[2].start()
        self.assertEqual(self.must('agent list --names').split(), ['ams'])

    def test_a_partition_without_a_leader_is_named(self):
        self.furnish('--replicas 1', 3)
        self.assertEqual(len(self.commands_that_are_whole(COMMANDS, '60s')), len(COMMANDS))
        self.stop_broker(self.cluster.leader('doors'))
        routes = self.begin_routes()
        whole = self.commands_that_are_whole(COMMANDS, BRIEFLY)  # The latest events may be in the other partitions.
        self.assertEqual([words for words in whole if not words.startswith(('alert', 'device'))], [])
        self.assertFalse(self.erasure_is_stored(BRIEFLY))
        for done in self.try_briefly(*COUNTS):
            self.assertTrue('events' in done.stdout and not re.search(r'\d events', done.stdout), done)
        self.assertEqual([path for path in routes.result() if not path.startswith(('al', 'devices'))], [])


class AuditRoute(harness.TestCase):
    """It needs an auditor's login, and so a secured log."""

    def entries(self, estate):
        """Nothing if the console says that it cannot read them."""
        status, text = estate.request('/api/v1/audit', basic('dpo'), action='create-topic', topic='lifts')
        if status == 200:
            return len(json.loads(text)['entries'])
        self.assertEqual(status, 503, text)
        self.assertRegex(text, 'edgelog.audit|audit trail|broker')
        return None

    def begin_trail(self, estate):
        estate.edgelog('topic', 'create', 'lifts')
        until(lambda: self.entries(estate) == 1, 'the trail has the entry')

    @pytest.mark.full
    def test_a_cold_a_slow_and_a_dead_bucket(self):
        store, estate = self.enterContext(MoodyS3(self.folder)), self.enterContext(Estate().opened(self.bin))
        [broker] = estate.log.cluster.processes
        broker.command += [*remote_flags(store.settings('log')), '--remote-upload-interval=1s']

        def empty_the_cache():
            broker.stop()
            broker.start()
            estate.log.await_login()

        def answer():
            """The console may first have to find the broker again."""
            status, text = estate.request('/api/v1/audit', basic('dpo'), action='create-topic', topic='lifts')
            return (status == 200 or 'bucket' in text) and (status, json.loads(text))

        empty_the_cache()
        self.begin_trail(estate)
        estate.edgelog('topic', 'set', 'edgelog.audit', 'remote.storage.enable=true', 'local.retention.ms=1000', '--yes')
        on_disk = ['grep', '-rqa', 'create-topic', estate.log.cluster.directory(0) / 'partitions']
        until(lambda: subprocess.run(on_disk, check=False, capture_output=True).returncode == 1, 'the entry leaves the disk')
        for store.delay in (0, 0.6):
            empty_the_cache()
            self.assertEqual(len(until(lambda: (got := answer()) and got[0] == 200 and got, 'it is read')[1]['entries']), 1)
        store.dead = True
        empty_the_cache()
        status, said = until(answer, 'the console answers')
        self.assertEqual((status, said.get('waiting')), (503, True), said)

    @pytest.mark.full
    def test_no_leader(self):
        estate = self.enterContext(Estate().opened(self.bin, nodes=3))
        self.begin_trail(estate)
        for broker in estate.log.cluster.processes[1:]:
            broker.kill()
        # The last broker may lead for another moment.
        self.assertEqual(until(lambda: (found := self.entries(estate)) != 1 and [found], 'it has no leader'), [None])


def is_excused(name, others):
    return any(
        fnmatch.fnmatchcase(name, pattern) and name.count('/') == pattern.count('/')
        for patterns in others.values()
        for pattern in patterns
    )


class Coverage(harness.TestCase):
    def test_each_command_is_probed_or_excused(self):
        names = re.findall(r'(?m)^  ([a-z][a-z -]*?) *[A-Z]', self.call('edgelog', '--help').stdout.partition('Examples:')[0])
        self.assertLessEqual({'consume', 'lake erase', 'topic undelete'}, set(names))
        probed = [*(probe[0] for probe in (*COMMANDS, AUDIT, *RESTORES)), ERASE, *COUNTS, *READERS_OF_STATE, *READERS_OF_PIPELINE]
        self.assertEqual(
            [
                name
                for name in names
                if not is_excused(name, OTHER_COMMANDS) and not any(f'{words} '.startswith(f'{name} ') for words in probed)
            ],
            [],
        )

    def test_each_route_is_probed_or_excused(self):
        installation = self.enterContext(Installation(self.bin, base=free_base_port()))
        installation.start_console()
        routes = [route.removeprefix('/api/v1/') for route in installation.api('routes')['routes']]
        self.assertIn('topics/*/messages', routes)
        probed = [probe[0].partition('?')[0] for probe in ROUTES + FIGURES] + ROUTES_OF_STATE
        self.assertEqual(
            [route for route in routes if not is_excused(route, OTHER_ROUTES) and not fnmatch.filter(probed, route)], []
        )
