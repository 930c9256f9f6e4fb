"""The three kinds of site that ./run bench link compares, each with its server. All use TLS with client certificates.

A server runs in the benchmark's network. A site is made, used and stopped by one thread, which has a network of its own."""

import json
import os
import socket
import subprocess

from procs import Process, Trouble, find_mosquitto, metrics, port_answers, ready, wait_until, write_text

from tests.agent import mqtt_wire
from tests.bench import natscluster
from tests.enrol.enrolled_server import EnrolledServer
from tests.support.shaped_link import SERVER

SITE_PORT, SITE_ADMIN = 1883, 8080  # on each site's own loopback
TIMEOUT = 180


def run(*words):
    done = subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=TIMEOUT, check=False)
    if done.returncode:
        raise Trouble(f'{words[0]} {words[1]}: {done.stderr.strip()[-400:]}')
    return done.stdout


class Owner:
    """Something with a folder and processes."""

    def __init__(self, folder):
        self.folder, self.processes = folder, []
        folder.mkdir(parents=True)

    def start(self, name, *command):
        self.processes.append(Process(name, command, self.folder / f'{name}.log').start())
        return self.processes[-1]

    def start_mosquitto(self, port, settings):
        conf = write_text(self.folder / 'mosquitto.conf', f'user root\n{settings}')
        process = self.start('mosquitto', find_mosquitto(), '-c', conf)
        self.wait(lambda: port_answers(port), 'Mosquitto listens')
        return process

    def wait(self, true_when, what):
        wait_until(true_when, what, TIMEOUT, self.processes)

    def stop(self):
        for process in reversed(self.processes):
            process.stop()


class MqttSite(Owner):
    """Its devices publish to a Mosquitto."""

    LISTENER = f'listener {SITE_PORT} 127.0.0.1\nallow_anonymous true\n'

    def publish(self, topic, payload):
        if not hasattr(self, 'device'):
            self.device = mqtt_wire.Client(SITE_PORT)
            self.device.socket.sendall(self.device.hello('device', 'device', keep_alive=0))
        self.device.socket.sendall(self.device.publish(mqtt_wire.Message(topic, payload, 1)))


class EdgelogServer(Owner):
    def __init__(self, folder, programs, port):
        super().__init__(folder)
        self.programs, self.brokers = programs, f'127.0.0.1:{port}'
        self.start(
            'broker',
            programs / 'edgelog-broker',
            '--data',
            folder / 'log',
            '--listen',
            self.brokers,
            '--admin',
            f'127.0.0.1:{port + 1}',
        )
        self.wait(lambda: ready(f'http://127.0.0.1:{port + 1}'), 'the broker is ready')
        self.door = EnrolledServer(programs, folder / 'server', port + 2, self.brokers)
        listen = self.door.service.command.index('--listen')
        self.door.service.command[listen + 1] = SERVER
        self.door.run('init', SERVER, *self.door.place())
        self.processes += self.door.processes
        self.door.start()

    def consume(self, topic):
        """Returns the file in which the topic's events arrive, one a line."""
        if not (self.folder / f'{topic}.log').exists():
            run(self.programs / 'edgelog', 'topic', 'create', topic, '--partitions', 1, '--brokers', self.brokers)
            self.start(topic, 'kcat', '-b', self.brokers, '-C', '-t', topic, '-o', 'beginning', '-u', '-q')
        return self.folder / f'{topic}.log'

    def create_topics(self, count):
        for number in range(count):
            run(self.programs / 'edgelog', 'topic', 'create', f'result-{number}', '--partitions', 6, '--brokers', self.brokers)


class EdgelogSite(MqttSite):
    def __init__(self, folder, server, settings=''):
        super().__init__(folder)
        self.server, self.admin = server, f'http://127.0.0.1:{SITE_ADMIN}'
        self.conf = write_text(
            folder / 'agent.toml', f'{settings}\n[[input]]\nkind = "mqtt"\nmapping = "json"\nport = {SITE_PORT}\n'
        )

    def enrol(self):
        code = self.server.door.run('invite', self.folder.name, '--code-only')
        run(self.server.programs / 'edgelog-agent', 'enrol', code, '--data', self.folder / 'data', '--proxy', 'none')

    def connect(self):
        self.start_mosquitto(SITE_PORT, self.LISTENER)
        self.keeper = self.start(
            'agent',
            self.server.programs / 'edgelog-agent',
            '--config',
            self.conf,
            '--data',
            self.folder / 'data',
            '--admin',
            self.admin[7:],
        )
        self.wait(lambda: ready(self.admin), 'the agent is ready')

    def delivered(self):
        return metrics(self.admin).get('edgelog_agent_events_acknowledged_total', 0)


class PeerServer(Owner):
    """Has a CA, and a certificate each for itself and for its sites, with keys like those of edgelog."""

    def __init__(self, folder, port):
        super().__init__(folder)
        self.port, self.local_port, self.ca = port, port + 1, folder / 'ca.pem'
        new = ['openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', 2]
        run(*new, '-subj', '/CN=ca', '-keyout', folder / 'ca.key', '-out', self.ca)
        for name in ('server', 'site'):
            run(
                *new,
                '-subj',
                f'/CN={name}',
                '-keyout',
                folder / f'{name}.key',
                '-out',
                folder / f'{name}.pem',
                '-CA',
                self.ca,
                '-CAkey',
                folder / 'ca.key',
                '-addext',
                f'subjectAltName=IP:{SERVER}',
                '-addext',
                'basicConstraints=CA:FALSE',
            )


class BridgeServer(PeerServer):
    def __init__(self, folder, port):
        super().__init__(folder, port)
        self.start_mosquitto(
            self.local_port,
            f'allow_anonymous true\nlistener {self.local_port} 127.0.0.1\nlistener {port}\n'
            f'cafile {self.ca}\ncertfile {folder}/server.pem\nkeyfile {folder}/server.key\n'
            'require_certificate true\nuse_identity_as_username true\n',
        )

    def subscribe(self, name):
        """Returns the file in which the site's events arrive, one a line."""
        return self.start(name, 'mosquitto_sub', '-p', self.local_port, '-q', 1, '-t', f'{name}/events/#').log


class BridgeSite(MqttSite):
    def __init__(self, folder, server):
        super().__init__(folder)
        self.server, self.arrivals = server, server.subscribe(folder.name)

    def connect(self):
        name, keys = self.folder.name, self.server.folder
        self.keeper = self.start_mosquitto(
            SITE_PORT,
            (
                f'{self.LISTENER}connection {name}\nremote_clientid {name}\naddress {SERVER}:{self.server.port}\n'
                f'topic events/# out 1 "" {name}/\nbridge_cafile {self.server.ca}\nbridge_certfile {keys}/site.pem\n'
                f'bridge_keyfile {keys}/site.key\n'
            ),
        )
        self.wait(lambda: f' as {name} ' in self.server.processes[0].log.read_text(), 'the bridge is connected')

    def delivered(self):
        return self.arrivals.read_text().count('\n')


class NatsClient:
    """As much of NATS's text protocol as a request needs. One thread at a time."""

    def __init__(self, port):
        self.socket = socket.create_connection(('127.0.0.1', port), TIMEOUT)
        self.lines, self.inbox = self.socket.makefile('rb'), f'reply.{os.urandom(4).hex()}'
        self.socket.sendall(f'CONNECT {{"verbose":false}}\r\nSUB {self.inbox} 1\r\n'.encode())

    def request(self, subject, payload=''):
        self.socket.sendall(f'PUB {subject} {self.inbox} {len(payload.encode())}\r\n{payload}\r\n'.encode())
        for line in self.lines:
            if line.startswith(b'PING'):
                self.socket.sendall(b'PONG\r\n')
            if line.startswith(b'MSG '):
                answer = json.loads(self.lines.read(int(line.split()[-1])))
                if 'error' in answer:
                    raise Trouble(f'NATS: {subject}: {answer["error"]}')
                return answer
        raise Trouble(f'NATS: no answer to {subject}')


class NatsServer(PeerServer):
    """Serves one site, since a leaf hears of the subscriptions of all others in its account."""

    CLIENTS = 'ping_max: 1000'  # our clients answer pings only during a request

    def __init__(self, folder, port):
        super().__init__(folder, port)
        conf = write_text(
            folder / 'nats.conf',
            (
                f'listen: 127.0.0.1:{self.local_port}\n{self.CLIENTS}\njetstream {{ store_dir: "{folder}/data", domain: hub }}\n'
                f'leafnodes {{ port: {port}, tls {{ {self.tls("server")}, verify: true }} }}\n'
            ),
        )
        self.start('nats', natscluster.CACHE / 'nats-server', '-c', conf)
        self.wait(lambda: port_answers(self.local_port), 'NATS listens')
        self.client = NatsClient(self.local_port)

    def tls(self, name):
        return f'ca_file: "{self.ca}", cert_file: "{self.folder}/{name}.pem", key_file: "{self.folder}/{name}.key"'


class NatsSite(Owner):
    """A leaf node that syncs each event to a stream of its own, which a stream at the server sources."""

    STREAMS = (('events', 'events.>'),)

    def __init__(self, folder, server):
        super().__init__(folder)
        self.server = server

    def connect(self):
        conf = write_text(
            self.folder / 'nats.conf',
            (
                f'listen: 127.0.0.1:{SITE_PORT}\nserver_name: site\n{NatsServer.CLIENTS}\n'
                f'jetstream {{ store_dir: "{self.folder}/data", domain: site, sync_interval: always }}\n'
                f'leafnodes {{ remotes: [{{ url: "tls://{SERVER}:{self.server.port}", '
                f'tls {{ {self.server.tls("site")} }} }}] }}\n'
            ),
        )
        self.keeper = self.start('nats', natscluster.CACHE / 'nats-server', '-c', conf)
        self.wait(
            lambda: port_answers(SITE_PORT) and 'JetStream using domains' in self.keeper.log.read_text(), 'the leaf is connected'
        )
        self.device = NatsClient(SITE_PORT)
        for name, subjects in self.STREAMS:
            self.device.request(f'$JS.API.STREAM.CREATE.{name}', json.dumps({'name': name, 'subjects': [subjects]}))
            source = {'name': name, 'external': {'api': '$JS.site.API'}}
            copy = f'all-{name}'
            self.server.client.request(f'$JS.API.STREAM.CREATE.{copy}', json.dumps({'name': copy, 'sources': [source]}))

    def publish(self, topic, payload):
        self.device.request(topic.replace('/', '.'), payload)

    def delivered(self, stream='events'):
        return self.server.client.request(f'$JS.API.STREAM.INFO.all-{stream}')['state']['messages']
