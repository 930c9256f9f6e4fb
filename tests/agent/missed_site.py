"""A site with one input of each kind and a Mosquitto of its own, for tests of what it says that it missed."""

import json
import socket
import time

from procs import Process, find_mosquitto, write_text

from tests.support import harness
from tests.support.agent import Agent
from tests.support.harness import until
from tests.support.installation import Installation, free_base_port

INPUTS = {
    'subscriber': 'kind = "mqtt"\nhost = "127.0.0.1"\nport = {subscriber}\nfilters = ["events/subscriber/#"]',
    'proxy': 'kind = "mqtt-proxy"\nlisten = "127.0.0.1:{proxy}"\nserver = "127.0.0.1:{subscriber}"',
    'alone': 'kind = "mqtt-proxy"\nlisten = "127.0.0.1:{alone}"\nserver = "none"\nusers_file = "{folder}/users"',
    'http': 'kind = "http"\nlisten = "127.0.0.1:{http}"',
    'locked': 'kind = "http"\nlisten = "127.0.0.1:{locked}"\ntoken_file = "{folder}/token"',
    'socket': 'kind = "socket"\npath = "{folder}/socket"',
}


def now_ms():
    return int(time.time() * 1000)


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(('127.0.0.1', port)) == 0


class MissedSite(Installation):
    """The agent `a1` serves `ams`. Each input has a topic of its own name."""

    def __init__(self, args, *inputs, settings='', mosquitto=''):
        super().__init__(args.bin, args.log, free_base_port())
        self.inputs, self.settings, self.known_run = inputs, settings, None
        self.mosquitto_settings = mosquitto
        self.ports = {name: harness.free_port() for name in INPUTS}
        self.data = self.folder / 'disk/agent'

    def set_up(self):
        self.add_gateways(['a1'], [f'{name}:1' for name in (*self.inputs, 'ballast')]).start()
        self.data.parent.mkdir()
        write_text(self.folder / 'token', 'a-token-of-the-cameras')
        config = write_text(
            self.folder / 'site.conf',
            f'user root\nlistener {self.ports["subscriber"]} 127.0.0.1\n'
            'allow_anonymous true\nsys_interval 1\n' + self.mosquitto_settings.format(folder=self.folder),
        )
        self.mosquitto = Process('site', [find_mosquitto(), '-c', config], self.folder / 'site.log')
        self.started.callback(self.mosquitto.kill)
        self.start_mosquitto()

    def start_mosquitto(self):
        self.mosquitto.start()
        until(lambda: listens(self.ports['subscriber']), 'Mosquitto listens', pause=0.05)

    def start_agent(self, online=True, under=(), reports=True):
        tables = ''.join(f'[[input]]\nname = "{name}"\nmapping = "json"\n{INPUTS[name]}\n' for name in self.inputs)
        config = write_text(self.folder / 'agent.toml', self.settings + tables.format(folder=self.folder, **self.ports))
        self.agent = Agent(
            self.bin,
            'a1',
            self.folder / 'a1.log',
            '--config',
            config,
            '--id',
            'a1',
            '--site',
            'ams',
            '--data',
            self.data,
            '--uplink-port',
            self.stack.ports.mqtt if online else harness.free_port(),
            '--uplink-password-file',
            self.stack.passwords['a1'],
        )
        self.agent.command[:0] = map(str, under)
        self.started.callback(self.agent.start().close)
        if not online:
            until(lambda: self.agent.must_run() or listens(self.ports['http']), 'the agent listens', pause=0.05)
            return
        if not reports:
            return
        self.agent.await_ready()
        until(lambda: (told := self.report()).get('run') != self.known_run and 'hearing' in told, 'this run has reported')
        self.known_run = self.report()['run']

    def is_online(self):
        return json.loads([value for key, value, _ in self.read('edgelog.fleet') if key == 'a1'][-1])['online']

    def report(self):
        reports = [value for key, value, _ in self.read('edgelog.sites') if key == 'report/a1']
        return json.loads(reports[-1])['report'] if reports else {}

    def periods(self, *states):
        (answer,) = self.rows('losses', '--site', 'ams', '--from', '1h')
        return [period for period in answer['periods'] if period['state'] in states]

    def alerts(self, code):
        return [alert['kind'] for alert in self.rows('status', code=code)[0]['alerts']]
