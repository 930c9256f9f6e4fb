"""stack_test.py --bin DIR: what deploy/up.py and deploy/demo.py promise, as real processes: one line on stdout, two
side by side, a directory that is continued, ports in use named, and nothing left behind, however they end. Exit code
77 where the programs, Mosquitto or confluent_kafka are not there."""
import base64
import contextlib
import io
import itertools
import json
import os
import pty
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request
from pathlib import Path
from unittest import mock
from account import Account
from demo import Demo as RunningDemo
from demo_screen import QUIET_SECONDS, Screen
from demo_tools import Tools
from tests.support import harness
from procs import DIRECT, Trouble, find_mosquitto, get, port_is_free, ready, wait_until

ROOT = Path(__file__).resolve().parents[2]

BIN = None
SECONDS = 60  # for anything to happen on a busy machine
# The demo itself may count and end before a slow test has repeated a record.
DEMO_THAT_AWAITS_A_REPEAT = '''import sys, demo
from account import Account
all_done = demo.Demo.all_done
demo.Demo.all_done = lambda self: all_done(self) and Account(0, *self.reader.received()).duplicated > 0
sys.exit(demo.main())
'''
DEMO_WITH_A_SLOW_BUILD = '''import sys, demo, demo_tools
def begin_build(tools):
    tools.build.command = ['sh', '-c', 'until [ -e "$0.built" ]; do sleep 0.1; done', __file__]
    tools.build.start()
demo_tools.Tools.begin_build = begin_build
sys.exit(demo.main())
'''


def base_port():
    """A base whose next thousand is as free."""
    used = (0, 1, 2, 50, 51, 52, 100, 200, 201, 202, 300, 401, 501, 601, 701, 800)
    return next(base for base in range(12_000, 32_000, 2_000)  # below what the kernel gives to outgoing connections
                if all(port_is_free(base + side + port) for side in (0, 1000) for port in used))


def children(pid):
    """All descendants that run."""
    ended, listed = contextlib.suppress(FileNotFoundError, ProcessLookupError), []
    with ended:
        for thread in os.listdir(f'/proc/{pid}/task'):
            with ended:
                listed += map(int, Path(f'/proc/{pid}/task/{thread}/children').read_text().split())
    return [each for child in listed for each in (child, *children(child))]


def runs(pid):
    try:
        return Path(f'/proc/{pid}/stat').read_text().rpartition(')')[2].split()[0] != 'Z'
    except OSError:
        return False


def ask_console(endpoints, user, path, **form):
    login = f'{user}:{Path(endpoints["console_logins"][user]).read_text().strip()}'
    headers = {'Authorization': f'Basic {base64.b64encode(login.encode()).decode()}', 'Content-Type': 'application/json'}
    request = urllib.request.Request(f'{endpoints["console"]}/api/v1/{path}', json.dumps(form).encode() if form else None, headers)
    with DIRECT.open(request, timeout=SECONDS) as reply:
        return json.load(reply)


class Script:
    """up.py or demo.py as a child, with a TMPDIR of its own."""

    def __init__(self, case, name, *flags, path='', terminal=None):
        self.folder = Path(tempfile.mkdtemp(prefix='edgelog-stack-test.'))
        case.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        self.out, self.err = self.folder / 'stdout', self.folder / 'stderr'
        self.temporary = self.folder / 'tmp'
        self.temporary.mkdir()
        environment = {**os.environ, 'TMPDIR': str(self.temporary), 'PATH': path + os.environ['PATH'], 'PYTHONUNBUFFERED': ''}
        with open(self.out, 'wb') as out, open(self.err, 'wb') as err:
            self.process = subprocess.Popen(
                [sys.executable, ROOT / 'deploy' / name, '--bin', BIN, *map(str, flags)],
                stdin=terminal if terminal is not None else subprocess.DEVNULL,
                stdout=terminal if terminal is not None else out, stderr=err, env=environment, start_new_session=True)
        self.seen = set()
        case.addCleanup(self.end)

    def wait_for(self, file, text):
        wait_until(lambda: text in file.read_text() or self.process.poll() is not None, f'"{text}"', SECONDS)
        if text not in file.read_text():
            raise AssertionError(f'ended with {self.process.returncode}: {self.err.read_text()}')
        self.seen.update(children(self.process.pid))

    def watch(self, terminal, text):
        """Gives what the terminal has shown up to that text."""
        shown, until = b'', time.monotonic() + 2 * SECONDS
        while text not in shown:
            assert self.process.poll() is None and time.monotonic() < until, f'no {text}: {self.err.read_text()}'
            if select.select([terminal], [], [], 1)[0]:
                with contextlib.suppress(OSError):  # it has ended
                    shown += os.read(terminal, 4096)
        self.seen.update(children(self.process.pid))
        return shown

    def endpoints(self):
        self.wait_for(self.out, '\n')
        return json.loads(self.out.read_text())

    def end(self, number=signal.SIGKILL):
        """Gives the exit code, once all that it started is gone as well."""
        if self.process.poll() is None:
            self.seen.update(children(self.process.pid))
            self.process.send_signal(number)
        code = self.process.wait(SECONDS)
        wait_until(lambda: not any(map(runs, self.seen)), 'all children end', 10)
        return code

    def left_behind(self):
        return sorted(path.name for path in self.temporary.iterdir())


class Up(unittest.TestCase):
    def up(self, base, *flags, **more):
        return Script(self, 'up.py', '--base-port', base, *flags, **more)

    def test_two_side_by_side_and_nothing_left_behind(self):
        base = base_port()
        one, two = self.up(base), self.up(base + 1000)
        first, second = one.endpoints(), two.endpoints()
        self.assertEqual(first['kafka'], f'127.0.0.1:{base}')
        self.assertEqual(first['mqtt'], f'127.0.0.1:{base + 100}')
        self.assertEqual(first['admin'], [f'http://127.0.0.1:{base + 200}', f'http://127.0.0.1:{base + 300}'])
        self.assertEqual(first['console'], f'http://127.0.0.1:{base + 800}')
        self.assertIn('door-motion', get(f'{first["console"]}/api/v1/topics', SECONDS)[1])
        self.assertTrue(all(map(ready, first['admin'] + second['admin'])))
        self.assertEqual(one.out.read_text().count('\n'), 1)  # all else is on stderr
        self.assertEqual(len(one.seen), 5)
        self.assertEqual(one.end(signal.SIGTERM), 0)
        self.assertEqual(one.left_behind(), [])
        self.assertTrue(all(map(ready, second['admin'])))
        self.assertEqual(two.end(signal.SIGINT), 0)
        self.assertEqual(two.left_behind(), [])
        self.assertEqual(one.out.read_text().count('\n'), 1)

    def test_a_proxy_in_the_environment_is_not_asked(self):
        base = base_port()
        with mock.patch.dict(os.environ, http_proxy=f'http://127.0.0.1:{base + 1}', no_proxy=''):
            up = self.up(base)
            endpoints = up.endpoints()
            healthy = [sys.executable, ROOT / 'deploy' / 'healthy.py', f'{endpoints["admin"][0]}/readyz']
            harness.until(lambda: subprocess.run(healthy).returncode == 0, 'healthy.py has an answer within its 3 s', SECONDS)
            agent = subprocess.run(
                [BIN / 'edgelog-agent', '--id', 'site-1', '--data', up.folder / 'site-1', '--stdin', 'json',
                 '--drain', f'{SECONDS}s', '--uplink-port', str(base + 100),
                 '--uplink-password-file', f'{endpoints["passwords"]}/site-1.password'],
                input='{"stream":"events","device":"front-door","open":true}\n', capture_output=True, text=True)
        self.assertEqual(agent.returncode, 0, agent.stderr)

    def test_secure_serves_the_administrator_and_nobody_else(self):
        up = self.up(base_port(), '--secure')
        endpoints = up.endpoints()
        metadata = ['kcat', '-L', '-m', '1', '-b', endpoints['kafka']]
        self.assertNotEqual(subprocess.run(metadata, capture_output=True).returncode, 0)
        seen = subprocess.run([*metadata, '-m', str(SECONDS), '-F', endpoints['kafka_properties']], capture_output=True, text=True)
        self.assertIn('door-motion', seen.stdout, seen.stderr)  # the gateway created it, with its own login
        self.assertEqual(get(f'{endpoints["console"]}/api/v1/topics', SECONDS)[0], 401)
        self.assertIn('door-motion', str(ask_console(endpoints, 'admin', 'topics')))
        self.assertEqual(up.end(signal.SIGTERM), 0)

    def test_secure_has_a_caretaker_who_can_act_and_keeps_the_links_of_alerts(self):
        alerts = Path(self.enterContext(tempfile.TemporaryDirectory()), 'watch.toml')
        alerts.write_text('console_url = "http://127.0.0.1:1"\n')
        up = self.up(base_port(), '--secure', '--sites', 'home', '--alerts', alerts)
        endpoints = up.endpoints()
        self.assertFalse(any('--console-url' in Path(f'/proc/{pid}/cmdline').read_text() for pid in up.seen))
        subprocess.run(['mosquitto_pub', '-h', '127.0.0.1', '-p', endpoints['devices']['home'].partition(':')[2], '-q', '1',
                        '-t', 'events/safety/kitchen', '-m', '{"smoke":true}'], check=True, timeout=SECONDS)
        wait_until(lambda: ask_console(endpoints, 'trial-caretaker', 'alarms')['alarms'], 'the alarm is shown', 2 * SECONDS)
        ask_console(endpoints, 'trial-caretaker', 'acts/mute', site='home', for_ms=3_600_000, why='painters')
        wait_until(lambda: 'painters' in str(ask_console(endpoints, 'admin', 'sites/home')), 'the mute is shown', SECONDS)

    def test_quick_takes_the_programs_that_the_demo_has_built(self):
        import up
        with mock.patch('subprocess.Popen') as started, mock.patch('up.say') as said:
            started.return_value.wait.return_value = 0
            self.assertEqual(up.chosen_programs(mock.Mock(bin=None, quick=False)), ROOT / 'build/release/bin')
            self.assertEqual(up.chosen_programs(mock.Mock(bin=None, quick=True, lake=False, pipeline=None)), ROOT / 'build/quick/bin')
        self.assertEqual(started.call_args.args[0][1:], ['build', 'quick', 'demo'])
        self.assertIn('unoptimised', said.call_args.args[0])

    def test_children_end_with_a_supervisor_that_is_killed(self):
        up = self.up(base_port())
        admin = up.endpoints()['admin']
        self.assertEqual(len(up.seen), 5)
        self.assertEqual(up.end(signal.SIGKILL), -signal.SIGKILL)
        self.assertEqual([get(f'{url}/readyz')[0] for url in admin], [0, 0])

    def test_stopped_while_it_starts(self):
        folder = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, folder)
        fake = Path(folder, 'mosquitto')  # never listens
        fake.write_text('#!/bin/sh\necho $$ > "$0.pid.new"; mv "$0.pid.new" "$0.pid"\nexec sleep 1000\n')
        fake.chmod(0o755)
        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
            up = self.up(base_port(), path=f'{folder}:')
            wait_until(Path(f'{fake}.pid').exists, 'it starts', SECONDS)
            pid = int(Path(f'{fake}.pid').read_text())
            Path(f'{fake}.pid').unlink()
            self.assertEqual(up.end(number), 0)
            self.assertFalse(runs(pid))
            self.assertEqual((up.out.read_text(), up.left_behind()), ('', []))

    def test_a_directory_is_continued(self):
        from confluent_kafka import Consumer, Producer, TopicPartition
        base = base_port()
        data = tempfile.mkdtemp(prefix='edgelog-stack-test.')
        self.addCleanup(shutil.rmtree, data)
        up = self.up(base, '--data', data)
        first = up.endpoints()
        producer = Producer({'bootstrap.servers': first['kafka'], 'log_level': 0})
        producer.produce('kept', b'still here')
        self.assertEqual(producer.flush(SECONDS), 0)
        passwords = {file.name: file.read_text() for file in Path(first['passwords']).glob('*.password')}
        self.assertEqual(up.end(signal.SIGTERM), 0)
        self.up(base, '--data', data).endpoints()
        consumer = Consumer({'bootstrap.servers': first['kafka'], 'group.id': 'look'})
        consumer.assign([TopicPartition('kept', 0, 0)])
        self.assertEqual(consumer.consume(1, SECONDS)[0].value(), b'still here')
        consumer.close()
        self.assertEqual(passwords, {file.name: file.read_text() for file in Path(first['passwords']).glob('*.password')})

    def test_three_brokers_take_writes_while_one_is_killed_and_restarted(self):
        from confluent_kafka import Producer
        base = base_port()
        up = self.up(base, '--nodes', 3)
        endpoints = up.endpoints()
        self.assertEqual(endpoints['kafka'], ','.join(f'127.0.0.1:{base + i}' for i in range(3)))
        self.assertEqual(endpoints['admin'], [f'http://127.0.0.1:{base + port}' for port in (200, 201, 202, 300)])
        broker = next(pid for pid in up.seen if f':{base}\0' in Path(f'/proc/{pid}/cmdline').read_text())
        os.kill(broker, signal.SIGKILL)
        producer = Producer({'bootstrap.servers': endpoints['kafka'], 'log_level': 0})
        failed = []
        producer.produce('kept', b'one is down', on_delivery=lambda error, _: failed.append(error) if error else None)
        self.assertEqual((producer.flush(SECONDS), failed), (0, []))
        up.wait_for(up.err, 'broker1 was killed')
        wait_until(lambda: all(map(ready, endpoints['admin'])), 'all are ready again', SECONDS)
        self.assertEqual(up.end(signal.SIGTERM), 0)
        self.assertEqual(up.left_behind(), [])

    def test_devices_connect_to_a_site(self):
        from confluent_kafka import Consumer, TopicPartition
        up = self.up(base_port(), '--sites', 'house-1')
        endpoints = up.endpoints()
        port = endpoints['devices']['house-1'].rpartition(':')[2]
        subprocess.run(['mosquitto_pub', '-p', port, '-q', '1', '-t', 'events/doors/front', '-m', '{"open":true}'],
                       check=True, timeout=SECONDS)
        consumer = Consumer({'bootstrap.servers': endpoints['kafka'], 'group.id': 'look', 'log_level': 0,
                             'topic.metadata.refresh.interval.ms': 500, 'allow.auto.create.topics': False})
        wait_until(lambda: 'doors' in consumer.list_topics(timeout=SECONDS).topics, 'the topic is there', SECONDS)
        consumer.assign([TopicPartition('doors', k, 0) for k in consumer.list_topics('doors', SECONDS).topics['doors'].partitions])
        until, found = time.monotonic() + SECONDS, None
        while found != ('house-1/front', {'open': True}):
            self.assertLess(time.monotonic(), until, found)
            if (message := consumer.poll(1)) and not message.error() and message.value():
                found = message.key().decode(), json.loads(message.value())
        consumer.close()
        self.assertEqual(up.end(signal.SIGTERM), 0)

    def test_a_port_in_use_is_named(self):
        base = base_port()
        for port in (base, base + 100, base + 300, base + 800):
            with socket.create_server(('127.0.0.1', port)):
                up = self.up(base)
                self.assertEqual(up.process.wait(SECONDS), 1)
                self.assertIn(f'port {port} ', up.err.read_text())
                self.assertEqual((up.out.read_text(), up.left_behind()), ('', []))

    def test_one_that_ends_by_itself_ends_all(self):
        up = self.up(base_port())
        up.endpoints()
        os.kill(next(pid for pid in up.seen if 'edgelog-broker' in Path(f'/proc/{pid}/cmdline').read_text()), signal.SIGKILL)
        self.assertEqual(up.process.wait(SECONDS), 1)
        self.assertIn('broker ended with code -9', up.err.read_text())
        up.end()


class Demo(unittest.TestCase):
    def demo(self, *flags, script='demo.py', **more):
        self.base = base_port()
        return Script(self, script, '--base-port', self.base, *flags, **more)

    def test_the_account(self):
        self.assertTrue(Account(10, 10, 10).holds)
        self.assertEqual(str(Account(10, 11, 9)), 'sent 10, received 11, lost 1, duplicated 2')
        for bad in (Account(10, 9, 9), Account(10, 11, 10), Account(10, 10, 9), Account(0, 0, 0)):
            self.assertFalse(bad.holds, bad)

    def test_events_that_stopped_devices_still_held_may_or_may_not_arrive(self):
        self.assertEqual([Account(10, n, n).with_unconfirmed(2).lost for n in range(9, 14)], [1, 0, 0, 0, -1])

    def test_its_tools_wait_for_their_build_and_show_why_it_failed(self):
        with tempfile.TemporaryDirectory() as folder:
            tools = Tools(Path(BIN), '127.0.0.1:1', base_port(), Path(folder), ['doors'], must_build=True)
            self.addCleanup(tools.stop)
            tools.build.command = ['sh', '-c', f'until [ -e {folder}/go ]; do sleep 0.1; done; echo no compiler; exit 1']
            tools.begin_build()
            self.assertFalse(tools.start_if_built())
            Path(folder, 'go').touch()
            tools.build.child.wait(SECONDS)
            self.assertRaisesRegex(Trouble, 'no compiler', tools.start_if_built)

    def test_a_pipe_gets_the_progress_of_the_build(self):
        with tempfile.TemporaryDirectory() as folder, contextlib.redirect_stdout(io.StringIO()) as out:
            tools, screen = Tools(Path(BIN), '127.0.0.1:1', base_port(), Path(folder), ['doors'], must_build=True), Screen()
            tools.build.command = ['echo', '   [7/31] lake_reader.cc.o, about 5 min left']
            tools.begin_build()
            tools.build.child.wait(SECONDS)
            screen.last_line -= QUIET_SECONDS
            screen.progress(tools.build_progress())
        self.assertIn('compiling, step 7 of 31, about 5 min left', out.getvalue())

    def test_a_pipe_hears_of_the_wait_for_events_and_then_of_those_that_are_lost(self):
        demo = RunningDemo.__new__(RunningDemo)
        demo.args, demo.faults, demo.unshown, demo.sites = mock.Mock(seconds=1, keep=False), [], [], []
        demo.reader, demo.screen = mock.Mock(received=lambda: (7, 7)), Screen()
        demo.tell, demo.start_tools, demo.sent = demo.screen.tell, lambda: None, lambda: mock.Mock(made=10)
        demo.screen.erase = ''
        with (contextlib.redirect_stdout(io.StringIO()) as out, mock.patch('time.sleep'),
              mock.patch('time.monotonic', side_effect=itertools.count(demo.screen.begin))):
            demo.go_through_faults()
            demo.show_count()
        self.assertRegex(out.getvalue(), '(?s)7 events read by the consumer.*of 10 events, 3 are lost')

    def test_a_first_run_names_the_console_only_once_it_runs_and_keeps_it_open_on_a_terminal(self):
        script = Path(self.enterContext(tempfile.TemporaryDirectory()), 'first_demo.py')
        script.write_text(DEMO_WITH_A_SLOW_BUILD)
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        demo = self.demo('--seconds', 5, script=script, terminal=theirs)
        os.close(theirs)
        before_the_build = demo.watch(ours, b'waiting for the compiler')
        self.assertNotRegex(before_the_build, b'console|alarm|query')
        self.assertRegex(before_the_build, rb'of \d+ events, 0 are lost and 0 doubled')
        os.write(ours, b'\n')  # This one comes too early to count.
        Path(f'{script}.built').touch()
        rest = demo.watch(ours, b'Press Enter')
        self.assertLessEqual(rest.partition(b'the console is open')[0].count(b'\n'), 2)
        self.assertIn(b'lost 0, duplicated 0', rest)
        self.assertIn('Smoke', get(f'http://127.0.0.1:{self.base + 800}/api/v1/alarms', SECONDS)[1])
        os.write(ours, b'\n')
        self.assertEqual(demo.process.wait(SECONDS), 0, demo.err.read_text())
        self.assertEqual((demo.end(), demo.left_behind()), (0, []))

    def test_it_holds_through_all_kills(self):
        demo = self.demo('--seconds', 10)
        demo.wait_for(demo.out, 'devices of 3 sites start')
        console = f'http://127.0.0.1:{self.base + 800}'
        wait_until(lambda: 'house-3' in get(f'{console}/api/v1/agents')[1], 'the console shows the sites', SECONDS)
        self.assertEqual(demo.process.wait(120), 0, demo.err.read_text())
        told = demo.out.read_text()
        for what in ('house-2 loses its link', 'kill -9 gateway', 'kill -9 broker that leads', 'kill -9 agent of house-3',
                     'house-1/radiator: published'):
            self.assertIn(what, told)
        self.assertIn(console, told)
        for shown in (r'a door entry from .*\n +\{"', r'a reading from .*\n +\{.*"temperature_c"', 'the alarm "Smoke" at house-1',
                      r'link +down for +[\d.]+ s', r'LIMIT 3\n +key +top\n +house-\d/\S+\s+[\d.]+\n'):
            self.assertRegex(told, shown)
        self.assertLessEqual(len(told.splitlines()), 50)
        self.assertEqual([line for line in told.splitlines() if len(line) > 100 and '--brokers' not in line], [])
        self.assertRegex(told.splitlines()[-1], r'^sent (\d{3,}), received \1, lost 0, duplicated 0$')
        self.assertEqual((demo.end(), demo.left_behind()), (0, []))

    def test_a_record_that_somebody_repeats_is_told_and_fails_it(self):
        from confluent_kafka import Consumer, Producer, TopicPartition
        script = Path(self.enterContext(tempfile.TemporaryDirectory()), 'waiting_demo.py')
        script.write_text(DEMO_THAT_AWAITS_A_REPEAT)
        demo = self.demo('--seconds', 5, script=script)
        demo.wait_for(demo.out, 'devices of 3 sites start')
        kafka = {'bootstrap.servers': f'127.0.0.1:{self.base}', 'log_level': 0}
        consumer = Consumer({**kafka, 'group.id': 'saboteur'})
        consumer.assign([TopicPartition('climate', partition, 0) for partition in range(3)])
        until = time.monotonic() + SECONDS
        while not (message := consumer.poll(1)) or message.error() or b'edgelog.fence' in dict(message.headers() or []):
            self.assertLess(time.monotonic(), until)
        consumer.close()
        producer = Producer({**kafka, 'enable.idempotence': True})  # The demo kills a broker meanwhile.
        producer.produce('climate', message.value(), message.key(), message.partition(), headers=message.headers())
        self.assertEqual(producer.flush(SECONDS), 0)
        self.assertEqual(demo.process.wait(120), 1, demo.err.read_text())
        self.assertRegex(demo.out.read_text().splitlines()[-1], r'^sent \d+, received \d+, lost 0, duplicated 1$')

    def test_stopped_on_a_terminal(self):
        try:
            ours, theirs = pty.openpty()
        except OSError as none:  # a system in a folder without devpts
            self.skipTest(f'no terminal to be had: {none}')
        demo = self.demo(terminal=theirs)
        os.close(theirs)
        self.assertIn(b'\r\x1b[K', demo.watch(ours, b'read by the consumer'))  # the line of status
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGINT):  # as often as one likes
            demo.process.send_signal(number)
        self.assertEqual(demo.process.wait(SECONDS), 130, demo.err.read_text())
        demo.end()
        os.close(ours)
        self.assertRegex(demo.err.read_text(), r'^SIG\w+: stopping\neverything is stopped, nothing is left behind\n$')
        self.assertEqual(demo.left_behind(), [])

    def test_a_terminal_that_goes_away(self):
        ours, theirs = pty.openpty()
        demo = self.demo(terminal=theirs)
        os.close(theirs)
        demo.watch(ours, b'read by the consumer')
        self.assertGreaterEqual(len(demo.seen), 3)
        os.close(ours)
        self.assertEqual(demo.process.wait(SECONDS), 1, demo.err.read_text())
        self.assertRegex(demo.err.read_text(), r'demo: .*Input/output error\neverything is stopped, nothing is left behind\n$')
        self.assertEqual((demo.end(), demo.left_behind()), (1, []))


class Foreground(unittest.TestCase):
    """Signals at the worst moments. Each program sends its own, so the moment is exact."""

    def run_work(self, *lines, **more):
        program = ('import foreground, os, procs, signal, sys\ndef work(folder, started):\n    '
                   + '\n    '.join(lines) + '\nsys.exit(foreground.run("test", work, farewell="clean"))')
        done = subprocess.run([sys.executable, '-c', program], stderr=subprocess.PIPE, text=True, timeout=SECONDS,
                              env={**os.environ, 'PYTHONUNBUFFERED': ''}, **more)
        return done.returncode, done.stderr.splitlines()

    def test_a_signal_during_a_start_stops_that_process_too(self):
        self.assertEqual(self.run_work(
            'child = procs.Process("child", ["sleep", "1000"], folder / "log")',
            'started.callback(lambda: procs.say(f"child: {child.stop()}"))',
            'os.register_at_fork(after_in_parent=lambda: signal.raise_signal(signal.SIGTERM))',
            'child.start()'), (130, ['SIGTERM: stopping', 'child: -15', 'clean']))

    def test_a_signal_while_trouble_is_told_changes_nothing(self):
        self.assertEqual(self.run_work(
            'class Gone(OSError): __str__ = lambda _: signal.raise_signal(signal.SIGHUP) or "gone"',
            'raise Gone()'), (1, ['test: gone', 'clean']))

    def test_output_that_cannot_be_written_keeps_the_exit_code(self):
        with open('/dev/full', 'w') as full:
            self.assertEqual(self.run_work('print("unsent")', 'signal.raise_signal(signal.SIGHUP)', stdout=full),
                             (130, ['SIGHUP: stopping', 'clean']))


def setup_module():
    global BIN
    BIN = harness.options.bin
    try:
        find_mosquitto()
    except Trouble as error:
        harness.skip(str(error))
