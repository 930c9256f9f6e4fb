"""Exceeds the limits of size and nesting in docs/reference/limits.md, with programs whose memory and time are capped."""

import contextlib
import http.client
import json
import re
import sqlite3
import struct
import subprocess
from functools import partial
from pathlib import Path

import pytest
from confluent_kafka import Producer
from procs import Stack, get, wait_until, write_text

from tests.cli import replay_test
from tests.cli.managed_world import mapping
from tests.compat.raw import Closed, Connection
from tests.support import harness
from tests.support.installation import free_base_port

MIB = 1 << 20
CPU_SECONDS, SERVICE_PEAK_BYTES = 60, 200 * MIB
GROUP_MAX_SIZE_REACHED = 81
CASES = {}


def exceeds(what):
    """`what` begins that cell of the page's table."""
    return lambda test: CASES.setdefault(what, test)


def test_each_limit_of_size_or_nesting_has_a_case():
    rows = [line.split('|') for line in (harness.ROOT / 'docs/reference/limits.md').read_text().splitlines() if line[:1] == '|']
    sizes = [row[2].strip() for row in rows if re.search(r'[KMG]iB|\d bytes|levels', row[3])]
    assert [what for what in sizes if not what.startswith(tuple(CASES))] == []


class Limits(harness.TestCase):
    data_bytes = 1024 * MIB

    def capped(self, program, *words):
        """A sanitizer reserves terabytes, so only time is capped there."""
        self.is_plain = not re.search(rb'__[at]san_init', (self.bin / program).read_bytes())
        caps = [f'--cpu={CPU_SECONDS}', *[f'--data={self.data_bytes}'] * self.is_plain]
        return ['prlimit', *caps, self.bin / program, *map(str, words)]

    def refused(self, reason, program, *words, stdin=''):
        done = subprocess.run(self.capped(program, *words), input=stdin, capture_output=True, text=True, timeout=300, check=False)
        self.assertIn(done.returncode, (1, 2), done.stderr[-500:])
        self.assertRegex((done.stdout + done.stderr)[:10_000], reason)

    def serve(self, program, *words, page='--admin'):
        address = f'127.0.0.1:{harness.free_port()}'
        process = self.start(program, *self.capped(program, *words, page, address))
        url = f'http://{address}/{"healthz" if program == "edgelog-agent" else "readyz"}'  # The agent has no uplink.
        wait_until(lambda: get(url)[0] == 200, f'{program} runs', 120, [process])
        self.watch_memory(process, url)
        return address

    def watch_memory(self, process, url):
        """The service must still answer when the test ends, and must never have grown large."""

        def check():
            if not self.is_plain:  # There a request can take so long that the broker calls itself blocked for a moment.
                harness.until(lambda: get(url)[0] == 200, lambda: f'{url} is ready again: {get(url)[1]}')
            status, reasons = get(url)
            self.assertEqual(status, 200, reasons + process.tail())
            peak = int(re.search(r'VmHWM:\s+(\d+)', Path(f'/proc/{process.pid}/status').read_text())[1]) << 10
            self.assertTrue(peak < SERVICE_PEAK_BYTES or not self.is_plain, f'{url} took {peak // MIB} MiB')

        self.addCleanup(check)

    def broker(self, *flags):
        self.port = harness.free_port()
        self.serve('edgelog-broker', '--data', self.folder / 'log', '--listen', f'127.0.0.1:{self.port}', *flags)
        return '--brokers', f'127.0.0.1:{self.port}'

    def refused_message(self, reason, payload, mapping='json', topic='events/doors/gate'):
        self.refused(reason, 'edgelog-agent', 'try', '--mapping', mapping, stdin=f'{topic} {payload}\n')

    def refused_import(self, reason, content, name='file.csv'):
        (file := self.folder / name).write_bytes(content)
        self.refused(reason, 'edgelog', 'import', file, '--site', 'ams', '--topic', 'climate', '--yes', *self.brokers)

    def post(self, address, path, body, kind='application/json'):
        with contextlib.closing(http.client.HTTPConnection(address, timeout=120)) as client:
            with contextlib.suppress(ConnectionError):  # The answer may come before the body's end.
                client.request('POST', path, body, {'Content-Type': kind})
            answer = client.getresponse()
            return answer.status, answer.read().decode()

    def join(self, group, metadata_bytes=0):
        with Connection(self.port) as client:
            protocols = [{'name': 'range', 'metadata': bytes(metadata_bytes)}]
            client.call('FindCoordinator', 0, key=group)
            fields = {'session_timeout': 60_000, 'rebalance_timeout': 1000, 'type': 'consumer', 'protocols': protocols}
            return client.call('JoinGroup', 3, group=group, **fields)['error']

    @exceeds('a message')
    def test_a_message(self):
        self.refused_message('too large', json.dumps({'text': 'x' * MIB}))

    @exceeds('its JSON')
    def test_json(self):
        self.refused_message('more than 32 levels', '{"a":' * 80_000 + '1' + '}' * 80_000)
        self.refused_message('more than 4096 fields', json.dumps({f'f{n}': 1 for n in range(30_000)}))

    @exceeds('its XML')
    def test_xml(self):
        for reason, inner in ('15 levels', '<a>' * 70_000 + '</a>' * 70_000), ('50000 elements', '<a/>' * 100_000):
            self.refused_message(
                reason, f'<EventNotificationAlert>{inner}</EventNotificationAlert>', 'hikvision', 'hikvision/gate'
            )

    @exceeds('a list or a request')
    @exceeds('an HTTP body')
    def test_lists_and_bodies(self):
        listen = f'127.0.0.1:{harness.free_port()}'
        config = write_text(
            self.folder / 'agent.toml', f'[[input]]\nname = "in"\nkind = "http"\nmapping = "json"\nlisten = "{listen}"\n'
        )
        flags = '--config', config, '--id', 'a1', '--data', self.folder / 'a1', '--uplink-port', harness.free_port()
        self.serve('edgelog-agent', *flags)
        path = '/events/doors/gate'
        self.assertEqual(self.post(listen, path, bytes(17 * MIB))[0], 413)
        self.assertIn('10000', self.post(listen, path, '{"a":1}\n' * 10_001, 'application/x-ndjson')[1])
        form = '&'.join(f'f{n}=1' for n in range(100_000))
        self.assertIn('1024 fields', self.post(listen, path, form, 'application/x-www-form-urlencoded')[1])

    @exceeds('entities of [a hub]')
    def test_a_hubs_entities(self):
        for devices, payload_bytes in (26, 1), (10, 2000):  # too many, and too large
            entities = {str(n): {'p': 'binary_sensor', 'name': 'a'} for n in range(400)}
            config = json.dumps({'stat_t': 'x', 'pl_on': 'a' * payload_bytes, 'cmps': entities})
            lines = ''.join(f'homeassistant/device/d{n}/config {config}\n' for n in range(devices))
            command = self.capped('edgelog-agent', 'try', '--mapping', 'homeassistant')
            done = subprocess.run(command, input=lines, capture_output=True, text=True, timeout=300, check=False)
            self.assertEqual(re.findall(r'device/d(\d+) \(the input has reached its limit', done.stderr), [str(devices - 1)])

    @pytest.mark.full
    @exceeds('waiting at the server')
    def test_waiting_commands(self):
        """No site has more than its own 1,000."""
        brokers, self.data_bytes = self.broker(), 2048 * MIB
        self.call('edgelog', 'topic', 'create', 'setpoints', '--commands', '12h', *brokers)
        stack = self.enterContext(Stack(self.bin, self.folder, free_base_port(), ['ams'], ['*'], brokers[1]))
        [gateway] = stack.gateways
        gateway.command = self.capped('edgelog-gateway', *gateway.command[1:])
        stack.start(120)
        self.watch_memory(gateway, f'{stack.admins()[0]}/healthz')
        producer = Producer({'bootstrap.servers': brokers[1], 'compression.type': 'lz4'})
        for n in range(28_000):
            producer.produce('setpoints', json.dumps({'n': n, 'text': 'x' * 2000}), f's{n % 100}/valve')
        self.assertEqual(producer.flush(120), 0)
        outcomes = 'edgelog', 'consume', 'edgelog.outcomes', *brokers
        harness.until(lambda: 'too many commands wait' in self.call(*outcomes).stdout, 'the oldest get an outcome', pause=1)

    @exceeds('a row that a source compares')
    def test_a_sources_row(self):
        brokers, self.data_bytes = self.broker(), 2048 * MIB
        with contextlib.closing(sqlite3.connect(self.folder / 'rooms.db')) as file:
            file.executescript(
                f'CREATE TABLE rooms (id PRIMARY KEY, a); INSERT INTO rooms VALUES (1, zeroblob({50 * MIB})), (2, 0)'
            )
        source = f'[source.rooms]\ndatabase = "sqlite:{self.folder}/rooms.db"\ntable = "rooms"\nevery = "1h"\n'
        self.serve('edgelog-connect', '--config', write_text(self.folder / 'connect.toml', source), *brokers)
        for topic, text in ('edgelog.connect.dead-letters', '16 MiB'), ('rooms', '"id":2'):
            read = partial(self.call, 'edgelog', 'consume', topic, '--json', *brokers)
            harness.until(lambda read=read, text=text: text in read().stdout, f'{topic} has {text}')

    @exceeds('a TOML file')
    @exceeds('its nesting')
    def test_toml(self):
        deep = '.'.join('a' * 200_000)
        quoted = f"x = \"\\\"#\"\ny = '''a\"'''' # \"\n[{deep.replace('a', chr(34) + ',' + chr(34))}]\n"
        files = [('16 MiB', '/dev/zero')] + [
            (reason, write_text(self.folder / f'{index}.toml', text))
            for index, (reason, text) in enumerate(
                [(':1: .* 32 parts', f'{deep} = 1\n'), (':3: .* 32 parts', quoted), ('nested', 'a = ' + '[' * 200_000)]
            )
        ]
        for reason, file in files:
            self.refused(reason, 'edgelog-broker', '--config', file)
            self.refused(reason, 'edgelog-agent', '--config', file)
            self.refused(reason, 'edgelog-agent', 'try', '--mapping', file)
        dots = '.' * 100
        fine = write_text(self.folder / 'fine.toml', f'# {dots}\ndata = """\n{dots}"""\n')
        self.assertEqual(self.call('edgelog-broker', '--config', fine, '--check-config').returncode, 0)

    @exceeds('a line')
    @exceeds('an imported row')
    def test_lines_and_rows(self):
        self.brokers = self.broker()
        row = b'2026-01-01T00:00:00Z,hall,'
        self.refused_import('longer than', b'time,device,note\n' + row + b'x' * 50 * MIB + b'\n')
        self.refused_import('256 KiB', b'time,device,note\n' + row + b'x' * 300_000 + b'\n')
        names = ','.join(f'c{n}' for n in range(10_001)).encode()
        self.refused_import('at most 10,?000', b'time,device,' + names + b'\n' + row + b','.join([b'1'] * 10_001) + b'\n')

    @pytest.mark.full
    @exceeds('a file in zstd')
    def test_an_archive(self):
        self.brokers, self.data_bytes = self.broker(), 4096 * MIB  # Up to that limit, it is unpacked in memory.
        block = ((128 << 10) << 3 | 2).to_bytes(3, 'little') + b'x'  # RFC 8878: one byte, 128 Ki times
        self.refused_import('1 GiB', b'\x28\xb5\x2f\xfd\x00\x38' + block * 100_000, 'file.csv.zst')

    @exceeds('a SELECT')
    def test_sql(self):
        brokers = self.broker()
        self.call('edgelog', 'topic', 'create', 'doors', *brokers)
        self.call('edgelog', 'produce', 'doors', *brokers, stdin='{"day":"2026-01-01"}\n')
        # Before version 3.46, SQLite's parser refuses the deeper one first.
        for depth, reason in ((24, 'exceeds 1 MiB'), (40, 'exceeds 1 MiB|parser stack overflow')):
            nested = 'date(' * depth + 'day' + ", '+1 day')" * depth
            self.refused(reason, 'edgelog', 'query', f'SELECT {nested} FROM doors', *brokers)
        for depth in range(24, 34):  # At some depth, only the checks are too deep for that parser.
            nested = 'CAST(' * depth + 'day' + ' AS INTEGER)' * depth
            command = self.capped('edgelog', 'query', f'SELECT {nested} FROM doors', *brokers)
            done = subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)
            self.assertEqual(done.returncode != 0, 'overflow' in done.stderr, done.stderr)

    @exceeds("a request's body")
    @exceeds("an event's value")
    def test_the_console(self):
        self.data_bytes = 8192 * MIB  # for the stacks of its threads
        brokers = self.broker()
        self.call('edgelog', 'topic', 'create', 'doors', *brokers)
        self.call('edgelog', 'produce', 'doors', *brokers, stdin='x' * 900_000 + '\n')
        console = self.serve('edgelog', 'console', *brokers, page='--listen')
        [event] = json.loads(get(f'http://{console}/api/v1/topics/doors/messages', 120)[1])['messages']
        self.assertEqual((len(event['value']), 'truncated' in event), (16 << 10, True))
        self.assertEqual(self.post(console, '/api/v1/login', bytes(65 << 10))[0], 413)

    @exceeds('a Kafka request')
    def test_kafka_requests(self):
        brokers = self.broker()
        names = struct.pack('>i', 1_000_000) + b''.join(b'\0\7t%06d' % n for n in range(1_000_000))
        for api, version in (3, 1), (15, 0), (42, 0):  # Metadata, DescribeGroups and DeleteGroups
            with Connection(self.port) as client, self.assertRaises(Closed):
                client.send_frame(struct.pack('>hhih', api, version, 1, 0) + names)
                client.read_exactly(4)
        with Connection(self.port) as client, self.assertRaises(Closed):  # ListOffsets
            client.send_frame(
                struct.pack('>hhihii', 2, 1, 1, 0, -1, 1) + b'\0\5doors' + struct.pack('>i', 10**6) + bytes(12 * 10**6)
            )
            client.read_exactly(4)
        self.call('edgelog', 'topic', 'create', 'doors', *brokers)
        with Connection(self.port) as client:  # DescribeConfigs
            client.send_frame(struct.pack('>hhihi', 32, 1, 1, 0, 99_000) + b'\2\0\5doors\xff\xff\xff\xff' * 99_000 + b'\1')
            answer = client.read_exactly(struct.unpack('>i', client.read_exactly(4))[0])
            self.assertIn(b'More resources than one request may name', answer)
            self.assertLess(answer.count(b'min.insync.replicas'), 1000)
        with Connection(self.port) as client, self.assertRaises(Closed):
            client.socket.sendall(struct.pack('>i', 100 * MIB + 1))
            client.read_exactly(4)

    @exceeds('subscriptions and assignments')
    @exceeds('an id')
    def test_groups(self):
        self.broker()
        harness.until(lambda: self.join('fits') == 0, 'the coordinators run')
        self.assertEqual(self.join('large', 16 * MIB + 1), GROUP_MAX_SIZE_REACHED)
        with Connection(self.port) as client:
            answer = client.call('ConsumerGroupHeartbeat', 0, group='x' * 1025, rebalance_ms=1000, topics=['doors'], owned=[])
            self.assertIn('longer than 1,024 bytes', answer['message'])

    @exceeds('a name')
    def test_a_users_name(self):
        password = write_text(self.folder / 'password', 'a long secret')
        public = f'127.0.0.1:{harness.free_port()}'
        self.broker('--listeners', f'public=sasl_plaintext://{public}', '--superuser-password-file', password)
        rows = {'security.protocol': 'sasl_plaintext', 'sasl.mechanism': 'SCRAM-SHA-256', 'sasl.username': 'admin'}
        table = ''.join(f'"{key}" = "{value}"\n' for key, value in (rows | {'sasl.password_file': password}).items())
        login = '--brokers', public, '--kafka-config', write_text(self.folder / 'admin.toml', f'[kafka]\n{table}')
        self.refused('too long|1,?024', 'edgelog', 'user', 'add', 'x' * 1025, '--role', 'reader', '--topics', 'doors', *login)


class Rollouts(replay_test.Replays):
    @exceeds('fields that a rollout protects')
    def test_a_rollout_is_refused_if_its_order_has_no_room_for_the_fields(self):
        good = mapping('gate/{device}', event='others = "extra"\nvalue.a = { field = "temp" }\n')
        self.begin(good)
        names = ['a', *(f'field_{n:06}' for n in range(20_000))]
        worker = json.dumps({'queries': [{'name': 'wide', 'fields': [{'topic': 'doors', 'names': names}]}]})
        self.succeed('topic', 'create', 'edgelog.workers', '--compact', '--partitions', '1', '--if-absent')
        producer = Producer({'bootstrap.servers': self.log.brokers})
        producer.produce('edgelog.workers', worker, 'streams/elsewhere')
        self.assertEqual(producer.flush(120), 0)
        self.write_fleet(self.sites, replay_test.OWN, own=good.replace('"temp"', '"tmep"'))
        self.assertRegex(self.apply(2), 'no room for the 20,001 fields .*--allow-loss')
        self.assertNotIn('order/a1', dict(self.records('edgelog.sites')))
        self.apply(0, '--allow-loss', '--allow-idle')
