"""The agent's HTTP input, from a client to a Kafka consumer. Exit code 77
where Mosquitto or confluent_kafka is missing."""

from __future__ import annotations

import argparse
import base64
import gzip
import http.client
import json
import random
import ssl
import subprocess
import tempfile
import time
import unittest
import zlib
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import pytest
from mosquitto import set_packet_size
from procs import (
    Process,
    Stack,
    Trouble,
    metrics,
    port_answers,
    port_is_free,
    say,
    wait_until,
)

from tests.support import harness

ROOT = harness.ROOT

AGENT = 'posting-1'
TOPICS = ('forms', 'keys', 'logins', 'full', 'kills', 'pictures', 'refusals', 'gzip', 'queries', 'telegraf', 'bells', 'latin')
SECONDS = 300  # for any one step on a busy machine
MIB = 1 << 20


def multipart(event: dict, picture: bytes, boundary: str = 'edge') -> tuple[bytes, dict[str, str]]:
    head = (
        f'--{boundary}\r\nContent-Disposition: form-data; name="event_log"\r\n\r\n{json.dumps(event)}\r\n--{boundary}\r\n'
        'Content-Disposition: form-data; name="picture"; filename="door.jpg"\r\nContent-Type: image/jpeg\r\n\r\n'
    )
    return (
        head.encode() + picture + f'\r\n--{boundary}--\r\n'.encode(),
        {'Content-Type': f'multipart/form-data; boundary={boundary}'},
    )


class Posting(unittest.TestCase):
    args: argparse.Namespace

    @classmethod
    def setUpClass(cls) -> None:
        cls.root = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix='edgelog-posting-')))
        base = next(base for base in range(13_010, 32_000, 1_000) if all(port_is_free(base + n) for n in range(0, 800, 100)))
        cls.port, cls.admin = base + 400, f'127.0.0.1:{base + 500}'
        cls.stack = Stack(
            harness.options.bin,
            cls.root / 'cloud',
            base,
            [AGENT],
            [f'{topic}:1' for topic in TOPICS],
            gateway_args=['--batch-bytes-max', '12MiB'],
        )
        set_packet_size(Path(cls.stack.mosquitto.command[-1]), 16 * MIB)
        cls.addClassCleanup(cls.stack.stop)
        cls.stack.start(SECONDS)

    def setUp(self) -> None:
        self.folder = Path(tempfile.mkdtemp(dir=self.root))
        self.tls: ssl.SSLContext | None = None

    def start(self, keys: str = '', *flags: str, online: bool = True) -> Process:
        config = self.folder / 'agent.toml'
        config.write_text(f'[[input]]\nkind = "http"\nlisten = "127.0.0.1:{self.port}"\n{keys}')
        self.agent = Process(
            'agent',
            [
                self.stack.bin / 'edgelog-agent',
                '--config',
                config,
                '--id',
                AGENT,
                '--data',
                self.folder / 'data',
                '--admin',
                self.admin,
                '--uplink-port',
                self.stack.ports.mqtt if online else self.port + 200,
                '--uplink-password-file',
                self.stack.passwords[AGENT],
                *flags,
            ],
            self.folder / 'agent.log',
        ).start()
        self.addCleanup(self.agent.kill)
        wait_until(lambda: port_answers(self.port), 'the input listens', SECONDS, [self.agent])
        return self.agent

    def connect(self) -> http.client.HTTPConnection:
        if self.tls:
            return http.client.HTTPSConnection('127.0.0.1', self.port, timeout=SECONDS, context=self.tls)
        return http.client.HTTPConnection('127.0.0.1', self.port, timeout=SECONDS)

    def post(self, path: str, body, headers: dict[str, str] | None = None) -> tuple[int, dict]:
        with closing(self.connect()) as connection:
            connection.request('POST', path, body, headers or {})
            self.answer = connection.getresponse()
            return self.answer.status, json.loads(self.answer.read())

    def events(self, topic: str, headers: dict[str, str] | None = None) -> list[dict]:
        """Everything that the agent has stored for the topic: it arrives ahead of a marker."""
        from tests.e2e.verify import read_topic

        wait_until(lambda: self.post(f'/events/{topic}/end', '{"end":1}', headers)[0] == 200, 'there is room', SECONDS)
        values: list[dict] = []

        def complete() -> bool:
            if metrics(f'http://{self.admin}').get('edgelog_agent_backlog_events') == 0:
                values[:] = [json.loads(value) for _, _, _, value, _ in read_topic(self.stack.brokers, topic) if value]
            return values[-1:] == [{'end': 1}]

        wait_until(complete, 'the marker arrives', SECONDS, [self.agent])
        return values[:-1]

    def test_every_form_of_body_reaches_the_log(self) -> None:
        self.start()
        path = '/events/forms/gate'
        requests = [
            (path, '{"i":"0"}'),
            (path, '{"i":"1"}\n{"i":"2"}\n'),
            (path, '[\n {"i":"3"}\n]'),
            (path, 'i=4', {'Content-Type': 'application/x-www-form-urlencoded'}),
            (path + '/?i=5', ''),
            (path, *multipart({'i': '6'}, bytes(2 * MIB))),
            (path, iter([b'{"i"', b':"7"}'])),
            (path, gzip.compress(b'{"i":"8"}'), {'Content-Encoding': 'gzip'}),
            (path, '{"i":"9"}'.encode('utf-16')),
        ]
        self.assertEqual([self.post(*request)[0] for request in requests], [200] * len(requests))
        self.assertEqual(self.events('forms'), [{'i': str(i)} for i in range(10)])
        self.assertEqual(self.agent.stop(SECONDS), 0)

    def test_a_compressed_body_is_stored_whole_or_not_at_all(self) -> None:
        self.start('body_bytes_max = "1MiB"')
        path, coding = '/events/gzip/gate', {'Content-Encoding': 'gzip'}
        events = [{'i': 1}, {'a': 'x' * 100_000}, {'a': random.Random(1).randbytes(20_000).hex()}]
        members = [gzip.compress(json.dumps(event).encode() + b'\n') for event in events]
        self.assertEqual({self.post(path, members[0][:end], coding)[0] for end in range(1, len(members[0]))}, {400})
        self.assertEqual(self.post(path, gzip.compress(bytes(2 * MIB)), coding)[0], 413)
        self.assertEqual(self.post(path, 'abc', {'Content-Encoding': 'snappy'})[0], 415)
        self.assertEqual(self.post(path, b''.join(members), coding)[0], 200)
        for window in zlib.MAX_WBITS, -zlib.MAX_WBITS:
            body = zlib.compress(b'{"i":2}', wbits=window)
            statuses = [self.post(path, one, {'Content-Encoding': 'deflate'})[0] for one in (body[:5], body[:-2], body)]
            self.assertEqual(statuses, [400, 400, 200])
        self.assertEqual(self.events('gzip'), [*events, {'i': 2}, {'i': 2}])

    def test_a_query_keeps_every_value(self) -> None:
        self.start()
        self.assertEqual(self.post('/events/queries/gate?door=1&door=2&card=QQ==&sum=a=b', '')[0], 200)
        self.assertEqual(self.events('queries'), [{'door': ['1', '2'], 'card': 'QQ==', 'sum': 'a=b'}])

    def test_get_and_a_query_beside_a_body_are_read_on_request(self) -> None:
        self.start('accept_get = true\nquery = "keep"')
        with closing(self.connect()) as connection:
            for method, query, body, status in (
                ('HEAD', '?i=0', None, 200),
                ('GET', '', None, 200),
                ('GET', '?i=1', None, 200),
                ('POST', '?i=2', '{"a":1}', 200),
                ('GET', '?i=3', '{"a":1}', 400),
            ):
                connection.request(method, f'/events/bells/front{query}', body)
                answer = connection.getresponse()
                self.assertEqual(answer.status, status, answer.read())
        self.assertEqual(self.events('bells'), [{}, {'i': '1'}, {'a': 1, 'i': '2'}])

    def test_a_form_that_does_not_fit_its_encoding_is_stored(self) -> None:
        self.start()
        form = {'Content-Type': 'application/x-www-form-urlencoded'}
        self.assertEqual(self.post('/events/latin/gate', 'who=J%FCrgen', form)[0], 200)
        self.assertEqual(self.events('latin'), [{'who': 'J\ufffdrgen'}])

    def test_a_malformed_body_is_a_dead_letter(self) -> None:
        from tests.e2e.verify import read_topic

        self.start()
        bodies = {
            '--b\r\n\r\n{"door":2}': 'multipart/mixed; boundary=b',
            '[{"door":2},': 'application/json',
        }
        for body, kind in bodies.items():
            self.assertEqual(self.post('/events/forms/broken', body, {'Content-Type': kind})[0], 400)
        wait_until(
            lambda: (
                list(bodies)
                == [
                    json.loads(value)['payload']
                    for _, _, key, value, _ in read_topic(self.stack.brokers, 'edgelog.dead-letters')
                    if key == f'{AGENT}/broken'.encode()
                ]
            ),
            'dead letters arrive',
            SECONDS,
            [self.agent],
        )

    def test_a_malformed_body_ends_before_a_pin_or_a_token(self) -> None:
        from tests.e2e.verify import read_topic

        def letters() -> list[str]:
            records = read_topic(self.stack.brokers, 'edgelog.dead-letters')
            return [json.loads(value)['payload'] for _, _, key, value, _ in records if key == f'{AGENT}/keypad'.encode()]

        self.start()
        harmless = '{"DoorToken":"d","method":"pin","pin":4,"spin":1200,"'
        for secret in 'PIN":7744,', 'token":"abc",':
            self.assertEqual(self.post('/events/forms/keypad', harmless + secret, {'Content-Type': 'application/json'})[0], 400)
        wait_until(lambda: len(letters()) == 2, 'dead letters arrive', SECONDS, [self.agent])
        self.assertEqual(letters(), [harmless] * 2)

    def test_the_size_limit_applies_to_each_element_of_a_batch(self) -> None:
        self.start('mapping = "telegraf"')
        small, large = ({'name': 'meter', 'fields': {'a': 'x' * size}} for size in (700, MIB))
        for body, expected in (
            ({'metrics': [small] * 1000}, (200, 1000)),
            ({'metrics': [large, small]}, (413, 1)),
            (large, (413, 0)),
        ):
            status, answer = self.post('/telegraf', json.dumps(body))
            self.assertEqual((status, answer['stored']), expected)

    def test_a_batch_that_telegraf_sends_again_is_stored_once(self) -> None:
        def stored(*readings: tuple[int, int]) -> int:
            metrics = [{'name': 'knx', 'fields': {'value': value}, 'timestamp': 1_709_280_000 + at} for at, value in readings]
            return self.post('/telegraf', json.dumps({'metrics': metrics}))[1]['stored']

        self.start('mapping = "telegraf"')
        self.assertEqual(stored((0, 1), (1, 1)), 2)
        self.assertEqual(stored((0, 1), (1, 1), (2, 1)), 1)
        self.assertEqual(stored((3, 1), (3, 0), (3, 1)), 3)  # A switch may return within a second.
        self.assertEqual(stored((4, 1), (4, 1)), 2)  # A button may be pressed twice.
        self.assertEqual(stored((4, 2)), 1)

    def test_a_refusal_says_why(self) -> None:
        self.start()
        path = '/events/refusals/gate'
        self.assertEqual(
            self.post(path, json.dumps({'a': 'x' * MIB})),
            (413, {'stored': 0, 'repeated': 0, 'refused': 1, 'error': 'too large (1048585 bytes; message_bytes_max is 524288)'}),
        )
        self.assertEqual(
            self.post(path, '{"i":1}\n{"i":\nnonsense'),
            (400, {'stored': 1, 'repeated': 0, 'refused': 1, 'error': 'not valid JSON'}),
        )
        self.assertEqual(self.post(path, 'nonsense', {'Content-Type': 'application/json'})[0], 400)
        self.assertEqual(self.post(path, '')[0], 400)
        self.assertEqual(self.post('/elsewhere', '{}')[0], 404)
        self.assertEqual(self.events('refusals'), [{'i': 1}])

    def test_a_key_stores_once(self) -> None:
        def post(event: dict, boundary: str, device: str = 'gate') -> tuple[int, dict]:
            body, headers = multipart(event, b'', boundary)
            return self.post(f'/events/keys/{device}', body, {**headers, 'Idempotency-Key': '1'})

        self.start()
        self.assertEqual(post({'i': 1}, 'a')[1]['stored'], 1)
        self.agent.kill()
        self.start()
        self.assertEqual(post({'i': 1}, 'b'), (200, {'stored': 0, 'repeated': 1, 'refused': 0, 'files_skipped': 1}))
        self.assertEqual(post({'i': 2}, 'a')[0], 422)
        self.assertEqual(post({'i': 3}, 'a', 'another-device')[0], 200)
        self.assertEqual(self.events('keys'), [{'i': 1}, {'i': 3}])

    def test_logins_over_tls(self) -> None:
        pem, key = self.folder / 'input.pem', self.folder / 'input.key'
        subprocess.run(
            [
                'openssl',
                'req',
                '-x509',
                '-newkey',
                'ed25519',
                '-nodes',
                '-subj',
                '/CN=agent',
                '-addext',
                'subjectAltName=IP:127.0.0.1',
                '-keyout',
                key,
                '-out',
                pem,
            ],
            check=True,
            capture_output=True,
        )
        self.start(f'user = "door"\npassword = "open"\ntoken = "sesame"\ncertificate_file = "{pem}"\nkey_file = "{key}"')
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.tls.load_verify_locations(pem)
        logins = [
            '',
            'Bearer open',
            'Bearer sesame',
            *(f'Basic {base64.b64encode(x).decode()}' for x in (b'door:', b'door:open')),
        ]
        statuses = [self.post('/events/logins/gate', str(i), {'Authorization': login})[0] for i, login in enumerate(logins)]
        self.assertEqual(statuses, [401, 401, 200, 401, 200])
        with closing(http.client.HTTPConnection('127.0.0.1', self.port, timeout=SECONDS)) as plain:
            plain.request('POST', '/events/logins/gate')
            self.assertRaises((OSError, http.client.HTTPException), plain.getresponse)
        for complaint in 'rejected POST /events/logins/gate from 127.0.0.1: 401', 'this port takes HTTPS only':
            wait_until(lambda text=complaint: text in (self.folder / 'agent.log').read_text(), 'the log names it', SECONDS)
        self.assertEqual(self.events('logins', {'Authorization': 'Bearer sesame'}), [{'value': 2}, {'value': 4}])

    def test_files_are_found_beside_the_configuration(self) -> None:
        (self.folder / 'token').write_text('beside\n')
        (self.folder / 'own.toml').write_text((ROOT / 'edge-agent/mappings/json.toml').read_text())
        self.start('token_file = "token"\nmapping = "own.toml"\n', online=False)
        self.assertEqual(self.post('/events/logins/gate', '{}', {'Authorization': 'Bearer beside'})[0], 200)

    def test_an_empty_secret_is_refused_at_the_start(self) -> None:
        for keys in ('token = ""', 'user = "door"'):
            with self.assertRaisesRegex(Trouble, 'not empty'):
                self.start(keys)

    def test_a_full_log_answers_503_and_loses_nothing(self) -> None:
        small = '[stream.full]\nbytes = "1KiB"'
        self.start(small, online=False)
        statuses = [self.post('/events/full/gate', str(i))[0] for i in range(30)]
        self.assertEqual((statuses[0], statuses[-1], self.answer.headers['Retry-After']), (200, 503, '5'))
        self.agent.kill()
        self.start(small)
        self.assertEqual(self.events('full'), [{'value': i} for i, status in enumerate(statuses) if status == 200])

    def test_pictures_of_8_mib_reach_the_consumer(self) -> None:
        self.start('files = "keep"', '--message-bytes-max', '12MiB')
        picture = random.Random(1).randbytes(8 * MIB)
        self.assertEqual(self.post('/events/pictures/gate', *multipart({'door': 2}, picture))[0], 200)
        self.assertEqual(self.post('/events/pictures/gate', picture, {'Content-Type': 'image/jpeg'})[0], 200)
        with_event, alone = self.events('pictures')
        self.assertTrue(base64.b64decode(with_event['files'][0]['base64']) == base64.b64decode(alone['base64']) == picture)

    def post_until_stored(self, numbers: range, answers: list[dict]) -> None:
        with closing(self.connect()) as connection:
            for i in numbers:
                while not self.given_up:
                    try:
                        connection.request('POST', '/events/kills/gate', b'%d' % i, {'Idempotency-Key': f'post-{i}'})
                        answer = connection.getresponse()
                        self.assertEqual(answer.status, 200)
                        answers.append(json.loads(answer.read()))
                        break
                    except (OSError, http.client.HTTPException):
                        connection.close()
                        time.sleep(0.05)

    @pytest.mark.again('long', '--posts', '100000', '--kills', '10')
    def test_each_answered_post_is_in_the_log_once_despite_kills(self) -> None:
        posts, kills, clients = harness.options.posts, harness.options.kills, 32
        answers: list[dict] = []
        self.given_up = False
        self.start()
        with ThreadPoolExecutor(clients) as pool:
            running = [pool.submit(self.post_until_stored, range(k, posts, clients), answers) for k in range(clients)]
            try:
                for due in (posts * (k + 1) // (kills + 1) for k in range(kills + 1)):
                    wait_until(lambda due=due: len(answers) >= due, f'{due} answers', SECONDS, [self.agent])
                    if due < posts:
                        self.agent.kill()
                        self.start()
            finally:
                self.given_up = True
                for client in running:
                    client.result()
        say(f'{posts} posts, {kills} kills, {sum(answer["repeated"] for answer in answers)} retries were known by their key')
        self.assertEqual(self.post('/events/kills/gate', '0', {'Idempotency-Key': 'post-0'})[1]['repeated'], 1)
        self.assertEqual(sorted(event['value'] for event in self.events('kills')), list(range(posts)))
