"""Files of JSON lines through `edgelog-agent --stdin`, with real processes. Exit code 77 where
Mosquitto or confluent_kafka is missing."""

from __future__ import annotations

import json
import os
import shutil
import socket
import subprocess
import tempfile
import unittest
from pathlib import Path

import pytest
from procs import Stack, port_is_free, wait_until

from tests.support import harness
from tests.support.harness import options

ROOT = harness.ROOT

AGENT, TOPIC = 'import-1', 'events'
SECONDS = 120  # for one import on a busy machine


def events(count: int, topic: str = TOPIC) -> str:
    return ''.join(json.dumps({'stream': topic, 'device': 'Büro', 'i': i}, ensure_ascii=False) + '\n' for i in range(count))


class Import(unittest.TestCase):
    bin: Path
    stack: Stack

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = tempfile.TemporaryDirectory(prefix='edgelog-import-')
        cls.addClassCleanup(cls.folder.cleanup)
        base = next(
            base for base in range(12_000, 32_000, 1_000) if all(port_is_free(base + more) for more in (0, 100, 200, 300))
        )
        cls.stack = Stack(
            options.bin,
            Path(cls.folder.name) / 'cloud',
            base,
            [AGENT],
            [f'{topic}:1' for topic in (TOPIC, 'small', 'arrays', 'deaf')],
        )
        cls.addClassCleanup(cls.stack.stop)
        cls.stack.start()

    def run_agent(self, name: str, stdin: bytes, *flags: str, port: int = 0) -> subprocess.CompletedProcess[str]:
        ended = subprocess.run(
            [
                str(options.bin / 'edgelog-agent'),
                '--id',
                AGENT,
                '--data',
                str(Path(self.folder.name) / name),
                '--stdin',
                'plain-json',
                '--uplink-port',
                str(port or self.stack.ports.mqtt),
                '--uplink-password-file',
                str(self.stack.passwords[AGENT]),
                *flags,
            ],
            input=stdin,
            capture_output=True,
            timeout=SECONDS,
        )
        return subprocess.CompletedProcess(ended.args, ended.returncode, ended.stdout.decode(), ended.stderr.decode())

    def imported(self, topic: str = TOPIC) -> list[int]:
        from tests.e2e.verify import read_topic

        return [json.loads(value)['i'] for _, _, _, value, _ in read_topic(self.stack.brokers, topic)]

    def test_drain_ends_when_the_log_has_everything(self) -> None:
        sent = 0
        for name, encoding in (('plain', 'utf-8'), ('marked', 'utf-8-sig'), ('excel', 'utf-16')):
            ended = self.run_agent(name, events(200).encode(encoding), '--drain', '100s')
            self.assertEqual(ended.returncode, 0, ended.stderr)
            self.assertIn('the log has all events', ended.stderr)
            self.assertTrue(ended.stdout.endswith('{"durable":200}\n'), ended.stdout)
            sent += 200
            self.assertEqual(sorted(self.imported()), sorted(list(range(200)) * (sent // 200)))

    def test_without_drain_it_says_what_the_log_does_not_have(self) -> None:
        ended = self.run_agent('later', events(50).encode(), port=1)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        self.assertIn('the log does not have 50 events yet', ended.stderr)
        self.assertIn('--drain 5m', ended.stderr)

    def test_a_drain_that_ends_too_early_fails(self) -> None:
        # The first line of progress is due after a second. An agent that is held up until the drain ends prints none.
        ended = self.run_agent('cut off', events(50).encode(), '--drain', '7s', port=1)
        self.assertEqual(ended.returncode, 1, ended.stderr)
        self.assertIn('waiting until the log has all events: 50 to go; uplink: ', ended.stderr)
        self.assertIn('the log does not have 50 events yet', ended.stderr)

    def test_a_read_error_is_a_failure(self) -> None:
        with subprocess.Popen(
            [
                str(options.bin / 'edgelog-agent'),
                '--id',
                AGENT,
                '--data',
                str(Path(self.folder.name) / 'directory'),
                '--stdin',
                'plain-json',
                '--uplink-port',
                '1',
            ],
            stdin=os.open('/', os.O_RDONLY),
            stderr=subprocess.PIPE,
            text=True,
        ) as agent:
            _, errors = agent.communicate(timeout=SECONDS)
        self.assertEqual(agent.returncode, 1, errors)
        self.assertIn('reading stdin failed: Is a directory', errors)

    def test_an_interrupted_import_fails(self) -> None:
        with subprocess.Popen(
            [
                str(options.bin / 'edgelog-agent'),
                '--id',
                AGENT,
                '--data',
                str(Path(self.folder.name) / 'stopped'),
                '--stdin',
                'plain-json',
                '--uplink-port',
                '1',
            ],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
        ) as agent:
            assert agent.stdin and agent.stdout
            agent.stdin.write(events(50).encode())
            agent.stdin.flush()
            self.assertEqual(agent.stdout.readline(), b'{"durable":50}\n')
            agent.terminate()
            errors = agent.stderr.read().decode() if agent.stderr else ''
        self.assertEqual(agent.returncode, 1, errors)
        self.assertIn('only its first 50 lines, without blank ones, are stored', errors)

    def config(self, text: str) -> tuple[str, str]:
        path = Path(self.folder.name) / 'agent.toml'
        path.write_text(text)
        return '--config', str(path)

    def test_a_file_larger_than_its_stream_waits_for_room(self) -> None:
        from tests.e2e.verify import read_topic

        ended = self.run_agent(
            'waits',
            events(3000, 'small').encode(),
            '--drain',
            '100s',
            '--log-bytes-max',
            '2GiB',
            *self.config('[stream.small]\nbytes = "32KiB"'),
        )
        self.assertEqual(ended.returncode, 0, ended.stderr)
        self.assertIn('3000 stored, 0 repeated, 0 refused, 0 dropped', ended.stderr.splitlines()[-1])
        self.assertEqual(self.imported('small'), list(range(3000)))

        def backlog() -> list[int]:
            states = [json.loads(value) for _, _, _, value, _ in read_topic(self.stack.brokers, 'edgelog.fleet')]
            return [s['backlog'] for state in states[-1:] for s in state.get('streams', []) if s['topic'] == 'small']

        wait_until(lambda: backlog() == [0], 'the last heartbeat shows no backlog', SECONDS)

    def test_drain_limits_the_wait_for_room(self) -> None:
        ended = self.run_agent(
            'stuck', events(3000).encode(), '--drain', '100ms', *self.config('[stream.events]\nbytes = "32KiB"'), port=1
        )
        self.assertEqual(ended.returncode, 1, ended.stderr)
        lines = json.loads(ended.stdout.splitlines()[-1])['durable']
        self.assertIn(f'only its first {lines} lines', ended.stderr)
        self.assertIn(f'stdin: {lines} stored, 0 repeated, 0 refused, 0 dropped', ended.stderr)

    def test_drops_are_counted_and_fail(self) -> None:
        for policy in ('drop-oldest', 'drop-newest'):
            ended = self.run_agent(
                policy, events(3000).encode(), *self.config(f'[stream.events]\nbytes = "32KiB"\nwhen_full = "{policy}"'), port=1
            )
            self.assertEqual(ended.returncode, 1, ended.stderr)
            stored = int(ended.stderr.rpartition('stdin: ')[2].split()[0])
            self.assertIn(f'0 refused, {3000 - stored} dropped', ended.stderr)

    def test_arrays_are_read_in_any_layout(self) -> None:
        objects = [json.loads(line) for line in events(50, 'arrays').splitlines()]
        text = json.dumps(objects, indent=2) + json.dumps(objects)
        ended = self.run_agent('arrays', text.encode(), '--drain', '100s', '--message-bytes-max', '1KiB')
        self.assertEqual(ended.returncode, 0, ended.stderr)
        self.assertEqual(self.imported('arrays'), list(range(50)) * 2)
        self.assertEqual(self.run_agent('half an array', text[:-1].encode(), port=1).returncode, 1)

    def test_repeats_are_counted_and_explained(self) -> None:
        lines = ''.join(f'{{"stream":"people","device":"lobby","n":{n}}}\n' for n in (3, 3, 7, 3))
        ended = self.run_agent('repeats', lines.encode(), port=1)
        self.assertIn('takes the field "n" for a sequence number', ended.stderr)
        self.assertIn('2 stored, 2 repeated', ended.stderr.splitlines()[-1])

    @pytest.mark.full
    def test_a_log_that_went_back_fails_the_import(self) -> None:
        """Runs only when it is named: the agent believes such a loss after a minute."""
        agent = subprocess.Popen(
            [
                options.bin / 'edgelog-agent',
                '--id',
                AGENT,
                '--data',
                f'{self.folder.name}/back',
                '--stdin',
                'json',
                '--drain',
                '5m',
                '--uplink-port',
                str(self.stack.ports.mqtt),
                '--uplink-password-file',
                self.stack.passwords[AGENT],
            ],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            text=True,
        )
        self.addCleanup(agent.kill)
        print(events(3), file=agent.stdin, flush=True)
        wait_until(lambda: self.imported() == [0, 1, 2], 'the first events arrive', SECONDS)
        print(events(1), file=agent.stdin, flush=True)  # it leaves once those are acknowledged
        wait_until(lambda: len(self.imported()) == 4, 'the next event arrives', SECONDS)
        self.stack.stop()
        shutil.rmtree(self.stack.data / 'broker')
        self.stack.start()
        last_line = agent.communicate(events(1), 400)[1].splitlines()[-1]
        self.assertIn("the cloud's log lost events that it had acknowledged", last_line)
        self.assertEqual(agent.returncode, 1)

    def listen(self, name: str, port: int = 1) -> str:
        """Starts an agent that reads a socket, and returns the socket's path."""
        path = f'{self.folder.name}/{name}'
        command = [
            str(options.bin / 'edgelog-agent'),
            '--id',
            AGENT,
            '--data',
            f'{path}.data',
            '--uplink-port',
            str(port),
            '--uplink-password-file',
            str(self.stack.passwords[AGENT]),
            *self.config(f'[[input]]\nkind = "socket"\npath = "{path}"'),
        ]
        agent = subprocess.Popen(command, stderr=subprocess.DEVNULL)
        self.addCleanup(agent.wait)
        self.addCleanup(agent.kill)
        return path

    def test_a_sender_that_reads_no_answers_loses_nothing(self) -> None:
        path = self.listen('deaf', self.stack.ports.mqtt)
        with socket.socket(socket.AF_UNIX) as client:
            wait_until(lambda: client.connect_ex(path) == 0, 'the socket listens', SECONDS)
            client.shutdown(socket.SHUT_RD)  # answers fail, as after a close
            client.sendall(events(30_000, 'deaf').encode())
        wait_until(lambda: self.imported('deaf') == list(range(30_000)), 'all events arrive', SECONDS)

    def test_senders_beyond_the_limit_wait(self) -> None:
        path = self.listen('crowded')
        clients = [self.enterContext(socket.socket(socket.AF_UNIX)) for _ in range(257)]
        for client in clients:
            wait_until(lambda client=client: client.connect_ex(path) == 0, 'the socket listens', SECONDS)
        clients[-1].settimeout(SECONDS)
        clients[-1].sendall(events(1).encode())
        clients[0].sendall(events(1).encode())
        clients[0].recv(100)
        clients[0].close()
        self.assertEqual(clients[-1].recv(100), b'{"durable":1}\n')

    def test_a_socket_tells_its_sender_of_a_refusal(self) -> None:
        path = self.listen('socket')
        with socket.socket(socket.AF_UNIX) as client, client.makefile() as answers:
            wait_until(lambda: client.connect_ex(path) == 0, 'the socket listens', SECONDS)
            client.sendall(b'{"a":"' + b'x' * 2_000_000 + b'"}\n')
            self.assertEqual(
                json.loads(answers.readline()),
                {'durable': 1, 'refused': 1, 'error': 'line 1: too large (2000008 bytes; message_bytes_max is 524288)'},
            )

    def test_try_shows_each_event_or_why_there_is_none(self) -> None:
        lines = (
            'zigbee2mqtt/front door {\n  "contact": false\n}\nzigbee2mqtt/front door/set {}\n'
            'zigbee2mqtt/hall {"contact":\nother/topic (null)\n'
        )
        ended = subprocess.run(
            [options.bin / 'edgelog-agent', 'try', '--mapping', 'zigbee2mqtt'],
            input=lines,
            text=True,
            capture_output=True,
            timeout=SECONDS,
        )
        event, ignored, broken, unknown = map(json.loads, ended.stdout.splitlines())
        self.assertEqual((event['stream'], event['key'], event['value']), ('doors', 'SITE/front door', {'open': True}))
        self.assertIn('ignored', ignored)
        self.assertEqual(broken['refused'], 'not valid JSON')
        self.assertEqual(unknown['refused'], 'no rule for this topic; the mapping reads zigbee2mqtt/#')
        self.assertEqual(ended.returncode, 1)

    def test_try_keeps_identifiers_with_braces_and_quotes(self) -> None:
        mapping = Path(self.folder.name) / 'badges.toml'
        mapping.write_text(
            'mapping = 1\nname = "badges"\n[[topic]]\npattern = "badges/{device}"\n[[topic.event]]\n'
            'stream = "badges"\nvalue.badge = { field = "value", kind = "string" }\n'
        )
        badges = ['{6F9619FF-8B86}', 'the "spare" card']
        printed = subprocess.check_output(
            [options.bin / 'edgelog-agent', 'try', '--mapping', mapping],
            text=True,
            timeout=SECONDS,
            input=''.join(f'badges/gate {badge}\n' for badge in badges),
        )
        self.assertEqual([json.loads(line)['value']['badge'] for line in printed.splitlines()], badges)

    def test_bad_lines_are_named(self) -> None:
        lines = events(3).splitlines()
        lines.insert(1, '{"stream": "events", "device":')
        lines += ['', '```'] + ['no JSON'] * 100
        ended = self.run_agent('bad', '\r\n'.join(lines).encode(), port=1)
        self.assertEqual(ended.returncode, 1, ended.stderr)
        self.assertIn('stdin:2: not valid JSON', ended.stderr)
        self.assertIn('stdin:6: not a JSON object', ended.stderr)
        self.assertIn('stdin: 3 stored, 0 repeated, 102 refused, 0 dropped', ended.stderr.splitlines()[-1])
        self.assertLess(ended.stderr.count('not a JSON object'), 20)
