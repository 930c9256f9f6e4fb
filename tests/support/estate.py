"""A secured log with a console that takes personal logins, for the tests of viewers and of the audit trail."""

import base64
import contextlib
import json
import os
import re
import subprocess
import tempfile
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

from console import Console
from procs import DIRECT, Process, Stack, write_text

from tests.compat.secured import LOGS, password_of, scram_upsertion
from tests.support.world import SECONDS, until

BASE = 24_100
EVENTS_TOKEN, STATE_TOKEN, PROXY_SECRET = 'token-for-all-events', 'token-for-the-state', 'secret-of-the-proxy'
# What only the southern site has. A viewer of the north must find none of it.
SOUTH = 'south', 'vault', 'Mallory', '77.5'


def found_in(text, words):
    """A number does not count behind a digit, because a time in seconds may end in 77.512."""
    return [word for word in words if re.search(('(?<![0-9])' if word[0].isdigit() else '') + re.escape(word), text)]


def basic(user, password=None):
    return {'Authorization': 'Basic ' + base64.b64encode(f'{user}:{password or password_of(user)}'.encode()).decode()}


def bearer(token):
    return {'Authorization': f'Bearer {token}'}


class Estate:
    @contextlib.contextmanager
    def opened(self, bin_dir, log='cloud-broker', nodes=1):
        with tempfile.TemporaryDirectory(prefix='edgelog-people.') as folder, contextlib.ExitStack() as self.started:
            self.bin, self.folder = Path(bin_dir).absolute(), Path(folder)
            self.log = self.started.enter_context(LOGS[log](self.bin, self.folder / 'log', BASE, nodes))
            self.ours, self.edgelog, self.add_user = log == 'cloud-broker', self.log.edgelog, self.log.add_user
            if not self.ours:
                self.use_scram()
            for topic in ('climate', 'doors'):
                self.edgelog('topic', 'create', topic, '--partitions', '1')  # so both sites share a partition
            self.add_user('console', 'console', '--topics', '*')
            self.add_user('dpo', 'auditor')
            self.add_user('caretaker', 'viewer', '--sites', 'region=north', '--topics', 'climate')
            self.console = self.start_console(BASE + 800, '--logins', '--proxy-secret-file', self.secret(PROXY_SECRET))
            yield self

    def use_scram(self):
        """Apache Kafka's PLAIN knows no user that is added later."""
        with self.log.connect('admin') as client:
            client.call('AlterUserScramCredentials', 0, deletions=[], upsertions=[scram_upsertion('admin')])
        self.log.mechanism = 'SCRAM-SHA-256'
        until(lambda: self.run('topic', 'list').returncode == 0, 'admin logs in by SCRAM')

    def secret(self, text):
        return write_text(self.folder / text, text + '\n')

    def start(self, name, *command):
        process = Process(name, command, self.folder / f'{name}.log').start()
        self.started.callback(process.stop)
        return process

    def start_console(self, port, *flags, user='console'):
        console = Console(
            self.bin,
            self.log.brokers,
            port,
            self.folder / str(port),
            flags=[
                '--kafka-config',
                self.log.config(user),
                '--events-token-file',
                self.secret(EVENTS_TOKEN),
                '--token-file',
                self.secret(STATE_TOKEN),
                '--lake-token-file',
                self.secret('token-of-the-lake'),
                *flags,
            ],
        )
        self.started.callback(console.stop)
        console.start(SECONDS)
        return console

    def furnish(self, *watch_flags):
        """Two real agents send events, a dead letter and an alarm each, through a gateway. `edgelog watch` lists devices."""
        self.add_user('gateway', 'gateway')
        self.add_user('watch', 'watch', '--topics', '*')
        self.stack = Stack(
            self.bin,
            self.folder,
            BASE,
            ['north', 'south'],
            ['doors:1', 'climate:1'],
            self.log.brokers,
            gateway_args=['--kafka-config', self.log.config('gateway')],
        )
        self.started.enter_context(self.stack).start(SECONDS)
        self.watch = self.start(
            'watch',
            self.bin / 'edgelog',
            'watch',
            '--brokers',
            self.log.brokers,
            '--admin',
            f'127.0.0.1:{BASE + 801}',
            '--kafka-config',
            self.log.config('watch'),
            '--alert-after',
            '1s',
            *watch_flags,
        )
        # A door that was forced before `watch` first read its topic raises no alarm.
        until(lambda: 'read/doors' in self.run('consume', 'edgelog.alerts').stdout, 'watch reads the doors')
        self.agents = {}
        for name, device, person, degrees in (('north', 'lobby', 'Alice', 21.5), ('south', 'vault', 'Mallory', 77.5)):
            self.start_agent(name)
            self.send(
                name,
                *({'stream': 'climate', 'device': device, 'temperature_c': degrees, 'n': n} for n in range(30)),
                {'stream': 'climate', 'device': f'{device}-smoke', 'smoke': True},
                {'stream': 'doors', 'device': f'{device}-door', 'event': 'forced', 'person': person},
                {'stream': 'no topic', 'device': device, 'person': person},
            )
            until(lambda: 'edgelog.sites' in self.edgelog('topic', 'list', '--show', 'all', '--names'), 'the topic of sites')
            self.edgelog(
                'produce',
                'edgelog.sites',
                '--key',
                f'labels/{name}',
                lines=json.dumps({'v': 1, 'labels': {'region': name}}) + '\n',
            )
        until(lambda: len(self.api('devices', 'admin')['devices']) == 6, 'the console lists all devices')
        until(lambda: self.api('overview', 'admin')['devices']['devices'] == 6, 'the overview counts all devices')
        until(lambda: self.api('alarms', 'admin')['matching'] == 4, 'the console lists all alarms')
        until(lambda: len(self.api('losses', 'admin')['losses']) == 2, 'the console lists both dead letters')
        until(
            lambda: self.has_fault('north') and self.has_fault('south'),
            lambda: f'the history has a fault of each site: {self.api("alerts", "admin")}\n{self.watch.tail()}',
        )
        until(lambda: 'climate' in self.request('/api/v1/agents/north', basic('admin'))[1], 'a heartbeat names the streams')
        until(lambda: len(self.api('devices', 'caretaker')['devices']) == 3, 'the caretaker has devices')

    def has_fault(self, agent, site=None):
        wanted = agent, agent if site is None else site
        return any((row['subject'], row['site']) == wanted for row in self.api('alerts', 'admin')['alerts'])

    def start_agent(self, name, site=None):
        process = Process(
            name,
            [
                self.bin / 'edgelog-agent',
                '--id',
                name,
                '--site',
                site or name,
                '--data',
                self.folder / name,
                '--admin',
                f'127.0.0.1:{self.stack.ports.agent_admin(name == "south")}',
                '--stdin',
                'json',
                '--uplink-port',
                self.stack.ports.mqtt,
                '--uplink-password-file',
                self.stack.passwords[name],
            ],
            self.folder / f'{name}.log',
            stdin=subprocess.PIPE,
        )
        self.agents[name] = process.start()
        self.started.callback(process.stop)

    def send(self, agent, *events):
        pipe = self.agents[agent].child.stdin
        pipe.write(''.join(json.dumps(event) + '\n' for event in events).encode())
        pipe.flush()

    def request(self, path, headers, body=None, console=None, **query):
        """Returns the status and the text of the answer."""
        url = f'{(console or self.console).url}{path}?{urllib.parse.urlencode(query)}'
        try:
            with DIRECT.open(urllib.request.Request(url, body, headers), timeout=SECONDS) as reply:
                return reply.status, reply.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def api(self, path, user, status=200, /, **query):
        got, text = self.request(f'/api/v1/{path}', basic(user) if isinstance(user, str) else user, **query)
        assert got == status, f'{path}: {got} {text}'
        return json.loads(text)

    def post(self, path, headers=None, **body):
        status, text = self.request(
            f'/api/v1/{path}', {'Content-Type': 'application/json', **(headers or {})}, json.dumps(body).encode()
        )
        return status, json.loads(text)

    def run(self, *words, **environment):
        """Runs the command as admin, whatever its exit code."""
        return subprocess.run(
            [self.bin / 'edgelog', *map(str, words)],
            capture_output=True,
            text=True,
            check=False,
            env={
                **os.environ,
                'EDGELOG_BROKERS': self.log.brokers,
                'EDGELOG_KAFKA_CONFIG': str(self.log.config('admin')),
                **environment,
            },
        )

    def status(self):
        return self.run('status', '--json').stdout

    def trail(self, *flags):
        return [json.loads(line) for line in self.edgelog('audit', '--json', *flags, user='dpo').splitlines()]

    def await_entry(self, **wanted):
        """Returns the matching entries. A wanted `detail` may be a part of the entry's."""

        def fits(entry):
            return all(value in entry[name] if name == 'detail' else entry[name] == value for name, value in wanted.items())

        return until(lambda: list(filter(fits, self.trail())), lambda: f'an entry with {wanted} in {self.trail()[-30:]}')


estate = Estate()
