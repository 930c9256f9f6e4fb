"""The edgelog command against a real log. librdkafka writes what it reads, and reads what it writes."""

import json
import os
import pty
import random
import re
import struct
import subprocess
import sys
import unittest

import pytest
from confluent_kafka import Producer, TopicPartition

from tests.compat import kafka
from tests.support.relay import FETCH, LIST_GROUPS, LIST_OFFSETS, relay
from tests.support.world import BASE, ROOT, SECONDS, now_ms, report, until, world

pytestmark = [pytest.mark.again('apache_kafka', '--log', 'apache-kafka'), pytest.mark.usefixtures('opened_world')]

FENCE = {'headers': {'edgelog.fence': b'\x40\xff' * 4}}
DOOR = {
    'key': 'ams/front',
    'value': '{"open":true}',
    'headers': {'edgelog.origin': struct.pack('>qq', 255, 7), 'edgelog.time': '1782907200000', 'edgelog.clock': 'ok'},
}


def on_terminal(*words, typed=''):
    ours, theirs = pty.openpty()
    os.write(ours, typed.encode())
    code = subprocess.call(
        [world.bin / 'edgelog', *words], stdin=theirs, stdout=theirs, stderr=theirs, env=world.environment, timeout=SECONDS
    )
    os.write(theirs, b'\0')
    shown = b''
    while not shown.endswith(b'\0'):
        shown += os.read(ours, 4096)
    os.close(ours)
    os.close(theirs)
    return code, shown.decode()


class Arguments(unittest.TestCase):
    def test_a_take_over_without_a_bucket_asks_a_person_but_no_script(self):
        root = world.folder / 'restored'
        pause, words = root / 'etc/edgelog/paused', ('restore', '--take-over', '--root', str(root))
        pause.parent.mkdir(parents=True)
        pause.with_name('broker.toml').touch()
        pause.touch()
        for typed, agrees in (('no\n', False), ('take over\n', True)):
            code, shown = on_terminal(*words, typed=typed)
            self.assertIn('Stop the original first', shown)
            self.assertEqual((code == 0, pause.exists()), (agrees, not agrees))
        pause.touch()
        subprocess.run([world.bin / 'edgelog', *words], stdin=subprocess.DEVNULL, timeout=SECONDS, check=True)
        self.assertFalse(pause.exists())

    def test_mistakes_name_their_remedy(self):
        no_backup = f'there is no folder {world.folder}/absent: create or mount it'
        if world.log.name == 'apache-kafka':
            no_backup = 'Back up Apache Kafka with its own tools'
        for line, code, text in (
            ('staus', 2, 'try status'),
            ('topic lsit', 2, 'try topic list\n'),
            ('status --wokers a', 2, 'mean --workers?'),
            ('topic set doors retention=90d', 2, 'the flag --retention'),
            ('topics', 2, 'try topic list'),
            ('topic describe', 2, 'expects TOPIC'),
            ('status --follow', 2, 'no flag'),
            ('consume x --from yesterday', 2, 'expected an age'),
            ('agent list --show x', 2, 'attention, alarms, offline'),
            ('topic create a/b', 2, 'letters'),
            ('topic create x --retention 7', 2, '90d'),
            ('topic create x --replicas 9', 1, 'REPLICATION'),
            ('topic create x no.such=1', 1, 'no.such'),
            ('consume absent', 1, 'no topic'),
            ('produce absent', 1, 'no topic'),
            ('group describe absent', 1, 'no group'),
            (f'--brokers 127.0.0.1:{BASE + 9} status', 1, 'the address is from --brokers; for TLS'),
            (f'backup {world.folder}/absent/file', 1, no_backup),
        ):
            self.assertIn(text, world.run(*line.split(), code=code).stderr)
        self.assertNotIn('absent', world.run('topic', 'list').stdout)

    def test_a_mistyped_flag_or_setting_gets_the_nearest_that_its_command_takes(self):
        world.topic('misspelt')
        for line, code, nearest in (
            ('consume misspelt --form 2h', 2, '--from'),
            ('--timeout 1m audit --form 2h', 2, '--from'),
            ('alert mute ams --form 2h', 2, '--for'),
            ('topic set misspelt retension.ms=9', 1, 'retention.ms'),
            ('topic create misspelt-too cleanup.polcy=compact', 1, 'cleanup.policy'),
        ):
            self.assertIn(f'did you mean {nearest}?', world.run(*line.split(), code=code).stderr)

    def test_help_begins_with_the_commands_of_every_day(self):
        _, _, first, *others, _, _ = world.run('--help').stdout.split('\n\n')
        self.assertRegex(first, r'^Every day:\n  status ')
        self.assertEqual([group for group in (first, *others) if not 1 <= group.count('\n') <= 15], [])

    def test_the_help_of_a_first_word_has_only_its_commands(self):
        for words in (('device', '--help'), ('help', 'device')):
            listed = [line.split()[:2] for line in world.run(*words).stdout.splitlines() if line.startswith('  ')]
            self.assertIn(['device', 'list'], listed)
            self.assertEqual({first for first, _ in listed}, {'device'})
        self.assertIn('"devise" is no command; try device', world.run('help', 'devise', code=2).stderr)
        self.assertEqual(world.run('help', 'help').stdout, world.run('help').stdout)

    def test_a_command_that_another_program_runs_lists_every_flag_under_its_own_name(self):
        def flags_in(text):
            return set(re.findall(r'(?m)^  (--[a-z-]+)', text))

        for ours, theirs, added in (
            ('invite', 'invite', {'--dry-run'}),
            ('revoke', 'revoke', set()),
            ('enrolled', 'list', set()),
        ):
            shown = world.run('help', 'agent', ours).stdout
            self.assertIn(f'Usage: edgelog agent {ours} ', shown)
            program = subprocess.check_output([world.bin / 'edgelog-enrol', theirs, '--help'], text=True, timeout=SECONDS)
            self.assertEqual(flags_in(shown), flags_in(program) | added)
            for words in (['--help'], ['-h'], ['ams-1', '--help']):
                self.assertEqual(world.run('agent', ours, *words).stdout, shown)
        shown = world.run('help', 'setup').stdout
        self.assertLessEqual({'--join', '--backup', '--bucket', '--identity'}, flags_in(shown))
        self.assertEqual(world.run('setup', '--help').stdout, shown)

    def test_a_ca_that_was_not_copied_is_called_missing(self):
        login = world.folder / 'copied.toml'
        login.write_text('[kafka]\n"security.protocol" = "ssl"\n"ssl.ca.location" = "absent.pem"\n')
        self.assertIn('absent.pem: No such file', world.run('topic', 'list', '--kafka-config', login, code=2).stderr)

    def test_bash_completes_commands_flags_and_names(self):
        world.topic('completed')
        script = world.run('completion', 'bash').stdout + (
            'COMP_LINE="edgelog $1"; COMP_POINT=${#COMP_LINE}; _edgelog "$0" "${COMP_LINE##* }"; echo "${COMPREPLY[*]}"'
        )
        for line, offered in (
            ('to', 'topic'),
            ('topic de', 'delete describe'),
            ('consume x --fo', '--follow'),
            ('agent list --show b', 'backlog'),
            ('--timeout 1m consume compl', 'completed'),
        ):
            said = subprocess.check_output(['bash', '-c', script, world.bin / 'edgelog', line], env=world.environment, text=True)
            self.assertEqual(said.strip(), offered)


class Topics(unittest.TestCase):
    def test_create_and_change(self):
        created = world.run('topic', 'create', 'lifts', '--partitions', 3, '--retention', '90d')
        self.assertEqual(created.stdout, 'Created topic lifts: 3 partitions, 1 replica, retention 90 days\n')
        self.assertIn('exists', world.run('topic', 'create', 'lifts', code=1).stderr)
        self.assertIn('can delete events', world.run('topic', 'set', 'lifts', '--retention', '1d', code=2).stderr)
        world.run('topic', 'set', 'lifts', '--retention', '100d')
        world.run('topic', 'set', 'lifts', '--partitions', 4, '--yes')
        until(lambda: 'lifts\t4\t0\t0/s\t0 B\t100 days' in world.run('topic', 'list').stdout, 'the changes show')
        self.assertIn('retention.ms\t8640000000\ttopic', world.run('topic', 'describe', 'lifts').stdout)
        self.assertIn('TOPIC  PARTITIONS  EVENTS', on_terminal('topic', 'list', '--text', 'LIFT')[1])

    def test_delete_asks_for_the_name(self):
        world.topic('doomed', [DOOR] * 3)
        self.assertIn('--yes', world.run('topic', 'delete', 'doomed', code=2, stdin='doomed\n').stderr)
        world.run('topic', 'delete', 'doomed', '--yes=false', code=2)
        self.assertEqual(on_terminal('topic', 'delete', 'doomed', typed='y\n')[0], 1)
        self.assertIn('its 3 events', on_terminal('topic', 'delete', 'doomed', typed='doomed\n')[1])
        until(lambda: 'doomed' not in world.run('topic', 'list', '--names').stdout, 'it is gone')


class Events(unittest.TestCase):
    def test_filters_agree_with_a_plain_loop(self):
        chance, begin = random.Random(1), 1_767_225_600_000  # 2026-01-01T00:00Z
        records = [
            {
                'key': f'{chance.choice("ab")}/{i % 7}',
                'value': f'n{i}',
                'timestamp': begin + 1000 * i,
                'partition': chance.randrange(3),
            }
            for i in range(3000)
        ]
        world.topic('mixed', records, 4)
        for flags, wanted in (
            ('', records),
            ('--max 5', records[:5]),
            ('--last 700', records[-700:]),
            ('--key a/ --text n12', [r for r in records if r['key'][0] == 'a' and 'n12' in r['value']]),
            ('--key b/3 --last 4', [r for r in records if r['key'] == 'b/3'][-4:]),
            ('--from 2026-01-01T00:10:00Z --to 2026-01-01T01:11', records[600:660]),
            ('--from 1s', []),
            ('--partition 2 --offset 9', [r for r in records if r['partition'] == 2][9:]),
        ):
            printed = world.run('consume', 'mixed', '--values', *flags.split()).stdout.split()
            self.assertEqual(printed, [record['value'] for record in wanted], flags)

    def test_fences_are_hidden_and_any_bytes_stay_text(self):
        world.topic('odd', [FENCE, DOOR, {'key': '\x1b[2J', 'value': b'\xff\n'}, {'key': 'gone'}, FENCE])
        door, binary, tombstone = world.rows('consume', 'odd')
        self.assertEqual((door['value'], door['headers']['edgelog.origin']), ({'open': True}, '255:7'))
        self.assertEqual((binary['key'], binary['value_base64'], tombstone['value']), ('\x1b[2J', '/wo=', None))
        shown = world.run('consume', 'odd', '--headers').stdout
        self.assertIn('edgelog.time=2026-07-01 13:00:00.000', shown)
        self.assertIn('\\x1b[2J\t\\xff\\n', shown)

    def test_only_committed_transactions_are_read(self):
        world.topic('transacted')
        producer = Producer({**world.kafka, 'transactional.id': 'test'})
        producer.init_transactions(SECONDS)
        for value, end in (
            ('a', producer.commit_transaction),
            ('b', producer.abort_transaction),
            ('c', producer.commit_transaction),
            ('open', producer.flush),
        ):
            producer.begin_transaction()
            producer.produce('transacted', value)
            producer.flush(SECONDS)
            end(SECONDS)
        self.assertEqual(world.run('consume', 'transacted', '--values', '--last', 9).stdout.split(), ['a', 'c'])
        producer.abort_transaction(SECONDS)

    def test_a_new_leader_that_shows_no_records_yet_loses_none(self):
        world.topic('elected', [DOOR] * 3)
        asked = []

        def starting(api, request):
            """Fetches find nothing until a ListOffsets has succeeded after the first one."""
            asked.append(api)
            if api == FETCH and LIST_OFFSETS not in asked[asked.index(FETCH) :]:
                fetch_offset_at = request.index(b'elected') + len('elected') + 9
                struct.pack_into('>q', request, fetch_offset_at, 3)

        with relay(starting) as address:
            self.assertEqual(len(world.rows('consume', 'elected', '--brokers', address)), 3)
        self.assertIn(FETCH, asked)

    def test_events_between_large_holes_are_found_in_both_directions(self):
        world.topic('sparse', [{'value': 'a'}])
        producer = Producer(
            {
                **world.kafka,
                'transactional.id': 'sparse',
                'linger.ms': 5000,
                'batch.num.messages': 300_000,
                'batch.size': 9_000_000,
                'message.max.bytes': 9_000_000,
                'queue.buffering.max.messages': 300_000,
                'compression.type': 'zstd',
            }
        )
        producer.init_transactions(SECONDS)
        for value in 'bc':
            producer.begin_transaction()
            for _ in range(250_000):
                producer.produce('sparse')
            producer.flush(SECONDS)
            producer.abort_transaction(SECONDS)
            world.produce('sparse', [{'value': value}])
        until(lambda: world.run('consume', 'sparse', '--values').stdout.split() == ['a', 'b', 'c'], 'all three')
        self.assertEqual(world.run('consume', 'sparse', '--values', '--last', 2).stdout.split(), ['b', 'c'])

    def test_json_keeps_repeated_and_null_headers_and_every_digit(self):
        world.topic('exact', [{'value': f'{{"n":{3**50}}}', 'headers': [('a', '1'), ('a', '2'), ('b', None)]}])
        (event,) = world.rows('consume', 'exact')
        self.assertEqual((event['value'], event['headers']), ({'n': 3**50}, {'a': '1', 'a#2': '2', 'b': None}))

    def test_produce_fits_batches_to_the_topic_and_skips_blank_lines(self):
        world.run('topic', 'create', 'small', 'max.message.bytes=2000')
        refused = world.run('produce', 'small', stdin='x\n' * 900 + ' \t\n' + 'x' * 2000, code=1)
        self.assertRegex(refused.stderr, 'line 902: .*max.message.bytes=2000.* stored 900 events')

    def test_produce_places_keys_as_the_java_client_does(self):
        world.topic('typed', partitions=5)
        lines = '\ufeff' + ''.join(f'k{i}:a:ü\r\n' for i in range(20)) + '\nno key\n'
        refused = world.run('produce', 'typed', '--key-separator', ':', '--header', 'by=a,b', stdin=lines, code=1)
        self.assertRegex(refused.stderr, 'line 22: .* stored 20 events')
        producer = Producer({**world.kafka, 'partitioner': 'murmur2'})
        for i in range(20):
            producer.produce('typed', 'a:ü', f'k{i}', headers={'by': 'a,b'})
        producer.flush(SECONDS)
        with world.consumer('look') as consumer:
            consumer.assign([TopicPartition('typed', partition, 0) for partition in range(5)])
            read = [(m.key(), m.value(), m.partition(), *m.headers()) for m in consumer.consume(40, SECONDS)]
        self.assertEqual((len(read), len(set(read))), (40, 20))

    def test_follow_outlasts_the_broker(self):
        world.topic('live', [{'value': 'one'}, {'value': 'two'}])
        follower = world.start(
            'follow', world.bin / 'edgelog', 'consume', 'live', '--follow', '--last', 1, '--max', 2, '--values'
        )
        until(lambda: 'two' in follower.tail(), 'the last event')
        world.log.stop()
        until(lambda: 'retrying' in follower.tail(), 'it says that the log is down')
        world.log.start()
        world.produce('live', [{'value': 'three'}])
        self.assertEqual(follower.child.wait(SECONDS), 0, follower.tail())
        self.assertEqual([line for line in follower.tail().splitlines() if 'edgelog:' not in line], ['two', 'three'])

    def test_the_example_loops_pass_fences_and_binary_headers(self):
        world.topic('documented', [FENCE, {'value': '{}'}, DOOR])
        loops = {'read_events.py': [sys.executable]}
        if world.log.name == 'apache-kafka':
            loops['ReadEvents.java'] = ['java', '-XX:TieredStopAtLevel=1', '-cp', kafka.jars()]
        for name, command in loops.items():
            loop = world.start(name, *command, ROOT / 'examples' / name, world.log.brokers, 'documented')
            until(lambda loop=loop: loop.must_run() or '1782907200000 ams front {' in loop.tail(), name)
            loop.stop()


class Groups(unittest.TestCase):
    def test_markers_are_no_lag_but_an_open_transaction_is(self):
        world.topic('held')
        producer = Producer({**world.kafka, 'transactional.id': 'held', 'transaction.timeout.ms': 600_000})
        producer.init_transactions(SECONDS)
        for end in (producer.commit_transaction, producer.abort_transaction, producer.flush):
            producer.begin_transaction()
            producer.produce('held', 'x', timestamp=now_ms() - 3_600_000)
            producer.flush(SECONDS)
            end(SECONDS)
        world.commit('waiting', 'held', [1])
        world.run('group', 'set', 'waiting', '--must-run')
        self.addCleanup(world.run, 'group', 'set', 'waiting', '--writes', '')
        self.assertIn('waiting (1 h', world.run('status', code=1).stdout)
        self.assertIn('holds back 1 event', world.run('consume', 'held').stderr)
        producer.abort_transaction(SECONDS)
        until(lambda: 'lag 0 events, 0 s' in world.run('group', 'describe', 'waiting').stdout, 'no lag')

    def test_lag_without_an_offline_partition_is_incomplete(self):
        world.topic('halved', [{'value': 'x', 'partition': 0}], 2)
        world.commit('partial', 'halved', [0, 0])

        def lose_a_partition(api, request):
            if api == LIST_OFFSETS and b'halved' in request:
                struct.pack_into('>i', request, request.index(b'halved') + len('halved') + 1, 99)

        with relay(lose_a_partition) as address:
            for words in (['list'], ['describe', 'partial']):
                self.assertIn('incomplete', world.run('group', *words, '--brokers', address, code=1).stderr)

    def test_groups_that_are_still_loading_are_awaited_and_never_taken_for_none(self):
        world.topic('orders', [{'value': 'x'}])
        world.commit('shipping', 'orders', [1])

        def loading(times):
            # A header, no throttling, COORDINATOR_LOAD_IN_PROGRESS and no groups.
            refusals = iter(range(times))
            return lambda api, answer: (
                answer[:5] + struct.pack('>ihbb', 0, 14, 1, 0)
                if api == LIST_GROUPS and next(refusals, None) is not None
                else answer
            )

        with relay(lambda *_: None, loading(1)) as address:
            self.assertIn('shipping', world.run('group', 'list', '--brokers', address).stdout)
        with relay(lambda *_: None, loading(1000)) as address:
            self.assertIn('COORDINATOR_LOAD_IN_PROGRESS', world.run('group', 'list', '--brokers', address, code=1).stderr)
        world.run('group', 'delete', 'shipping', '--yes')

    def test_a_share_group_is_named_as_such(self):
        world.topic('jobs', [{'value': 'x'}])
        world.commit('queue-1', 'jobs', [1])

        def list_as_share_group(api, answer):
            return answer.replace(b'queue-1', b'queue-2').replace(b'\x08classic', b'\x06share') if api == LIST_GROUPS else answer

        with relay(lambda *_: None, list_as_share_group) as address:
            self.assertIn('is a share group', world.run('group', 'describe', 'queue-2', '--brokers', address, code=1).stderr)
        world.run('group', 'delete', 'queue-1', '--yes')

    def test_lag_seek_and_delete(self):
        begin = now_ms()
        world.topic(
            'meters',
            [
                {'value': 'x', 'timestamp': begin - 3_600_000 * age, 'partition': partition}
                for age in range(10, 0, -1)
                for partition in (0, 1)
            ],
            2,
        )
        world.commit('billing', 'meters', [1, 10])
        self.assertRegex(world.run('group', 'list').stdout, 'billing\tNo consumers\t0\t9\t9 h.*\tmeters')
        (plan,) = world.rows('group', 'seek', 'billing', '--to', '150m', '--dry-run')
        self.assertEqual((plan['skipped'], plan['repeated']), (7, 2))
        world.run('group', 'seek', 'billing', '--to', '150m', code=2)
        self.assertEqual(world.rows('group', 'describe', 'billing')[0]['lag'], 9)
        world.run('group', 'seek', 'billing', '--to', '150m', '--yes')
        with world.consumer('billing') as consumer:
            consumer.subscribe(['meters'])
            self.assertEqual(consumer.poll(SECONDS).offset(), 8)
            self.assertEqual(world.run('group', 'describe', 'billing').stdout.count('rdkafka on 127.0.0.1'), 2)
            self.assertIn('stop its consumers', world.run('group', 'delete', 'billing', '--yes', code=1).stderr)
        world.run('group', 'delete', 'billing', '--yes')
        self.assertNotIn('billing', world.run('group', 'list').stdout)


class Fleet(unittest.TestCase):
    def test_status_asks_the_workers_that_the_login_file_names(self):
        login = world.folder / 'client.toml'
        login.write_text(f'workers = ["127.0.0.1:{BASE + 9}"]\n[kafka]\n')
        shown = world.run('status', '--kafka-config', login, code=1).stdout
        self.assertRegex(shown, f'No status from .*127.0.0.1:{BASE + 9}')

    def test_problems_come_first_and_fail_the_status(self):
        gaps = [{'reason': 'overflow', 'stream': 'doors', 'count': 40}] * 2 + [
            {'reason': 'source_hole', 'input': 'site', 'source_first': 5, 'source_last': 7}
        ]
        world.topic('edgelog.gaps', [{'value': json.dumps({'agent': 'full', **gap})} for gap in gaps])
        now = now_ms() + 1000 * SECONDS  # so that a slow machine finds no heartbeat overdue
        world.topic(
            'edgelog.fleet',
            [
                report('fine', seen=now),
                report('gone', seen=now, online=False),
                report('full', seen=now, state='full'),
                report('slow', seen=now - 10_000, received=9000),
                report('slow', seen=now, received=10_000, sent=3000),
            ],
        )
        self.assertEqual(
            [(a['name'], a['state'], a['backlog'], a['lost']) for a in world.rows('agent', 'list')],
            [
                ('full', 'log_full', 0, 83),
                ('gone', 'offline', None, 0),
                ('slow', 'catching_up', 7000, 0),
                ('fine', 'online', 0, 0),
            ],
        )
        self.assertIn('7,000\t1 h\t300/s\t35 s', world.run('agent', 'list', '--show', 'backlog').stdout)
        self.assertIn('oldest events dropped', world.run('agent', 'describe', 'full').stdout)
        self.assertEqual([loss['events'] for loss in world.rows('losses', '--sort', '-events')], [80, 3])
        self.assertRegex(world.run('status', code=1).stdout, '(?s)Critical  Log full on 1 agent: full.*1 agent offline: gone')
        world.run('agent', 'forget', 'fine', '--yes', code=1)
        world.run('agent', 'forget', 'gone', '--yes')
        self.assertEqual(world.rows('agent', 'list', '--show', 'offline'), [])
        world.produce('edgelog.fleet', [report('stolen', seen=now, online=False, received=30)])
        self.assertIn('30 events', world.run('agent', 'forget', 'stolen', '--yes').stderr)
        self.assertEqual([loss['name'] for loss in world.rows('losses') if loss['reason'] == 'replaced'], ['stolen'])
