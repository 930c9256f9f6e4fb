"""A broker, an MQTT server, a gateway and one site, for the tests of what lies between them."""

import base64
import json
import os
import urllib.request

from procs import DIRECT, find_mosquitto, get, metrics, port_answers, ready, write_text

from tests.support import harness

TIMEOUT = 120
ACKNOWLEDGED = 'edgelog_agent_events_acknowledged_total'


class LinkCase(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.folder.chmod(0o755)
        self.kafka, self.mqtt, self.input, admin = (harness.free_port() for _ in range(4))
        self.admin, self.agent = f'http://127.0.0.1:{admin}', None
        self.start(
            'broker',
            self.bin / 'edgelog-broker',
            '--data',
            self.folder / 'log',
            '--listen',
            f'127.0.0.1:{self.kafka}',
            '--admin',
            f'127.0.0.1:{harness.free_port()}',
        )

    def wait(self, true_when, what):
        harness.wait_until(true_when, what, TIMEOUT, [self.agent] if self.agent else [])

    def start_mosquitto(self, settings=''):
        root = 'user root\n' if os.geteuid() == 0 else ''
        conf = write_text(
            self.folder / 'mosquitto.conf', f'{root}listener {self.mqtt} 127.0.0.1\nallow_anonymous true\n{settings}\n'
        )
        server = self.start('mosquitto', find_mosquitto(), '-c', conf)
        self.wait(lambda: port_answers(self.mqtt), 'Mosquitto listens')
        return server

    def start_gateway(self):
        return self.start(
            'gateway',
            self.bin / 'edgelog-gateway',
            '--brokers',
            f'127.0.0.1:{self.kafka}',
            '--mqtt',
            f'127.0.0.1:{self.mqtt}',
            '--admin',
            f'127.0.0.1:{harness.free_port()}',
            '--topics',
            'doors:1,cams:1',
        )

    def start_agent(self, *flags, settings=''):
        conf = write_text(
            self.folder / 'agent.toml',
            f'{settings}\n[[input]]\nname = "posts"\nkind = "http"\nmapping = "plain-json"\nlisten = "127.0.0.1:{self.input}"\n',
        )
        self.agent = self.start(
            'agent',
            self.bin / 'edgelog-agent',
            '--config',
            conf,
            '--id',
            'a1',
            '--data',
            self.folder / 'a1',
            '--admin',
            self.admin[7:],
            *flags,
        )
        self.wait(lambda: port_answers(self.input), 'the agent listens')

    def post(self, stream, noise_bytes=0):
        """One event, with about that many bytes that no codec shrinks."""
        body = json.dumps({'noise': base64.b64encode(os.urandom(noise_bytes)).decode()}).encode()
        request = urllib.request.Request(
            f'http://127.0.0.1:{self.input}/events/{stream}/one', body, {'Content-Type': 'application/json'}
        )
        DIRECT.open(request, timeout=TIMEOUT).close()

    def await_acknowledged(self, count):
        self.wait(lambda: metrics(self.admin).get(ACKNOWLEDGED) == count, f'the log has {count} events')

    def await_ready(self):
        self.wait(lambda: ready(self.admin), 'the agent is ready')

    def await_unready(self, reason):
        def says_it():
            status, text = get(f'{self.admin}/readyz')
            return status == 503 and reason in text

        self.wait(says_it, f'/readyz says "{reason}"')

    def connections(self):
        return self.agent.log.read_text().count('uplink connected')
