"""A server as the packages set it up, with enrolled sites that take orders, and the MQTT server of their devices."""

import json
import subprocess
import threading

from procs import Process, find_mosquitto, metrics, port_answers, port_is_free, ready

from tests.agent.mqtt_wire import CONNACK, PUBACK, Client, Message
from tests.e2e.logs import LOGS
from tests.enrol.enrolled_server import EnrolledServer
from tests.support import harness

TIMEOUT = 180


def mapping(pattern='events/{stream}/{device}', *, head='', event=''):
    """The text of a mapping with one rule."""
    stream = '{topic.stream}' if '{stream}' in pattern else 'doors'
    return (
        f'mapping = 1\nname = "own"\n{head}\n[[topic]]\npattern = "{pattern}"\n\n[[topic.event]]\nstream = "{stream}"\n{event}\n'
    )


class Traffic:
    """Calls `send(number)` again and again, until the block ends."""

    def __init__(self, send, pause):
        self.sent, self.failure, self.ended = 0, None, threading.Event()
        self.thread = threading.Thread(target=self._run, args=(send, pause))

    def _run(self, send, pause):
        try:
            while not self.ended.wait(pause):
                send(self.sent + 1)
                self.sent += 1
        except (OSError, AssertionError) as error:
            self.failure = error

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join()
        if self.failure:
            raise self.failure


class Site:
    def __init__(self, world, name, inputs, managed):
        self.world, self.name, self.data = world, name, world.folder / name
        self.config, self.admin = world.folder / f'{name}.toml', f'127.0.0.1:{world.next_port()}'
        self.configure(inputs)
        code = world.server.run('invite', name, '--code-only')
        done = world.call('edgelog-agent', 'enrol', code, '--config', self.config, *(['--managed'] if managed else []))
        assert done.returncode == 0, f'exit code {done.returncode}: {done.stderr}'
        self.process = Process(name, [world.bin / 'edgelog-agent', '--config', self.config], world.folder / f'{name}.log')
        world.addCleanup(self.process.stop)

    def configure(self, inputs):
        self.config.write_text(f'data = "{self.data}"\nadmin = "{self.admin}"\n{inputs}')

    def report(self):
        return self.world.reports().get(self.name, {})

    def last_order(self):
        return self.report().get('last', {})

    def start(self):
        before = self.report().get('run')
        self.process.start()
        self.await_report(before)
        return self

    def await_report(self, former_run=None):
        self.world.until(lambda: self.report().get('run') not in (None, former_run), f'{self.name} reports', [self.process])
        self.world.until(lambda: self.world.is_online(self.name), f'{self.name} is listed', [self.process])

    def ready(self):
        return ready(f'http://{self.admin}')

    def metric(self, name):
        return sum(
            value for key, value in metrics(f'http://{self.admin}').items() if key.partition('{')[0] == f'edgelog_agent_{name}'
        )

    def log(self):
        return (self.world.folder / f'{self.name}.log').read_text()


class ManagedWorld(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.folder.chmod(0o755)
        self.port = next(base for base in range(15_100, 32_000, 200) if all(port_is_free(base + n) for n in range(0, 40, 5)))
        self.log = LOGS[self.args.log](self.bin, self.folder / 'log', self.port, self.port + 4)
        self.addCleanup(self.log.stop)
        self.log.start()
        self.server = EnrolledServer(self.bin, self.folder / 'server', self.port + 10, self.log.brokers)
        self.addCleanup(self.server.stop)
        self.server.set_up('init', '127.0.0.1').start()
        self.port += 20
        self.hub_port = self.next_port()
        self.hub = self.start_hub('hub', self.hub_port)
        self.fleet = self.folder / 'fleet'

    def next_port(self):
        self.port += 1
        return self.port

    def start_hub(self, name, port):
        conf = self.folder / f'{name}.conf'
        conf.write_text(f'user root\nlistener {port} 127.0.0.1\nallow_anonymous true\nmax_queued_messages 100000\n')
        hub = self.start(name, find_mosquitto(), '-c', conf)
        self.until(lambda: port_answers(port), f'{name} listens', [hub])
        return hub

    def until(self, condition, what, processes=()):
        pause = threading.Event()  # most conditions start a process, so they are asked less often
        harness.wait_until(lambda: condition() or pause.wait(0.15), what, TIMEOUT, processes)

    def restart_gateway(self):
        self.server.gateway.kill()
        self.server.gateway.start()
        self.until(lambda: ready(self.server.gateway_admin), 'the gateway is ready')

    def subscriber(self, name='site', mapping_name='json', more='', port=None):
        return f'[[input]]\nname = "{name}"\nmapping = "{mapping_name}"\nport = {port or self.hub_port}\n{more}\n'

    def site(self, name, inputs=None, *, managed=True):
        return Site(self, name, self.subscriber() if inputs is None else inputs, managed)

    def device(self):
        client = Client(self.hub_port, 5)
        self.addCleanup(client.close)
        assert client.ask(client.hello(f'device-{self.next_port()}', 'device'))[0] == CONNACK
        return client

    @staticmethod
    def publish(device, topic, value, qos=1):
        device.send(device.publish(Message(topic, json.dumps(value), qos)))
        assert qos == 0 or device.answer()[0] == PUBACK

    def edgelog(self, *words):
        return self.call('edgelog', *words, '--brokers', self.log.brokers)

    def signing(self, *words):
        return ['--dir', self.server.home, *words]

    def ask(self, *words):
        return self.edgelog('agent', *words, *self.signing('--wait', '100s'))

    def write_fleet(self, sites, settings, **mappings):
        """All sites get the one bundle `b`."""
        (self.fleet / 'b').mkdir(parents=True, exist_ok=True)
        rows = ''.join(f'{site.name},b,{self.hub_port}\n' for site in sites)
        (self.fleet / 'sites.csv').write_text('agent,bundle,hub\n' + rows)
        (self.fleet / 'b/bundle.toml').write_text(settings)
        for name, text in mappings.items():
            (self.fleet / f'b/{name}.toml').write_text(text)

    def begin_apply(self, *flags, trial='1s'):
        process = subprocess.Popen(
            [
                self.bin / 'edgelog',
                'fleet',
                'apply',
                self.fleet,
                '--brokers',
                self.log.brokers,
                *self.signing('--trial', trial, *flags),
            ],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        self.addCleanup(process.wait)
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.kill)
        return process

    def end_apply(self, process, code):
        output = process.communicate(timeout=3 * TIMEOUT)[0]
        self.assertEqual(process.returncode, code, output)
        return output

    def apply(self, code, *flags, trial='1s'):
        return self.end_apply(self.begin_apply(*flags, trial=trial), code)

    def records(self, topic):
        """(key, value) of each record, as text; none if the topic does not exist yet."""
        done = self.edgelog('consume', topic, '--from', 'start', '--json')
        rows = [json.loads(line) for line in done.stdout.splitlines()]
        return [(row['key'], row['value']) for row in rows]

    def reports(self):
        return {
            key.removeprefix('report/'): value['report'] | {'twin': value['twin']}
            for key, value in dict(self.records('edgelog.sites')).items()
            if key.startswith('report/') and value
        }

    def is_online(self, name):
        # The last record of a forgotten agent is a tombstone, which its next report may overtake.
        return (dict(self.records('edgelog.fleet')).get(name) or {}).get('online', False)

    def await_events(self, topic, count):
        self.until(lambda: len(self.records(topic)) >= count, f'{topic} has {count} events')
        return self.records(topic)

    def assert_nothing_lost(self):
        self.assertEqual(self.records('edgelog.gaps') + self.records('edgelog.dead-letters'), [])
