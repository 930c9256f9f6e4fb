"""What the tests of the command and the console share: a log, the programs, and librdkafka as the independent client."""
import contextlib
import json
import os
import subprocess
import tempfile
import time
import urllib.parse
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from console import Console
from procs import Process, Stack, get, ready, write_text
from sites import Site

from tests.e2e.logs import LOGS
from tests.support import harness

ROOT = harness.ROOT

BASE = 23_100
SECONDS = 90  # for anything to happen on a busy machine


def now_ms():
    return int(time.time() * 1000)


def until(probe, what, seconds=SECONDS):
    return harness.until(probe, what, seconds)


def report(agent, *, seen, online=True, received=0, sent=0, state='flowing', topics=('doors',), **more):
    """A record of edgelog.fleet whose backlog, if it has one, is an hour old. `more` are further fields."""
    streams = [{'topic': topic, 'oldest': sent, 'newest': received, 'acknowledged': sent, 'backlog': received - sent,
                'bytes': 40 * (received - sent), 'oldest_ms': seen - 3_600_000 if received > sent else -1, 'state': state}
               for topic in topics]
    return {'key': agent, 'value': json.dumps({
        'v': 1, 'agent': agent, 'online': online, 'since_ms': seen - 60_000, 'seen_ms': seen, 'gateway': 'edgelog-gateway-1',
        'software': '0.1.0', 'agent_time_ms': seen, 'clock_trusted': True, 'disk_free_bytes': 1 << 33, 'streams': streams,
        **more})}


class World:
    @contextlib.contextmanager
    def opened(self, bin_dir, log='cloud-broker'):
        with tempfile.TemporaryDirectory(prefix='edgelog-cli.') as folder, contextlib.ExitStack() as self.started:
            self.bin, self.folder = Path(bin_dir).absolute(), Path(folder)
            self.log = LOGS[log](self.bin, self.folder / 'log', BASE, BASE + 200)
            self.kafka = {'bootstrap.servers': self.log.brokers, 'log_level': 0}
            self.environment = {**os.environ, 'EDGELOG_BROKERS': self.log.brokers, 'TZ': 'CET-1'}
            self.started.callback(self.log.stop)
            self.log.start()
            yield self

    def start(self, name, *command):
        process = Process(name, command, self.folder / f'{name}.log', self.environment).start()
        self.started.callback(process.stop)
        return process

    def start_console(self, *flags):
        self.console = Console(self.bin, self.log.brokers, BASE + 800, self.folder)
        self.console.process.command += flags
        self.started.callback(self.console.stop)
        self.console.start(SECONDS)

    def start_sites(self, *names):
        """A gateway, and agents with devices behind links that can be cut."""
        stack = Stack(self.bin, self.folder, BASE, names, ['doors:3', 'climate:3'], self.log.brokers)
        self.started.enter_context(stack).start()
        sites = [Site(stack, k, name, 'edgelog-devices', name) for k, name in enumerate(names)]
        for site in sites:
            self.started.callback(site.stop)
            site.start(SECONDS).play('office', '--seed', str(site.k + 1), '--duration', '1h')
        return sites

    def start_connect(self, topic):
        """A sink of the topic. Returns the worker's address."""
        admin = f'127.0.0.1:{BASE + 810}'
        config = write_text(self.folder / 'connect.toml', f'brokers = ["{self.log.brokers}"]\nadmin = "{admin}"\n'
                            f'[sink.archive]\ntopics = ["{topic}"]\ndatabase = "sqlite:{self.folder}/archive.db"\n')
        self.start('connect', self.bin / 'edgelog-connect', '--config', config)
        until(lambda: ready(f'http://{admin}'), 'edgelog-connect is ready')
        return admin

    def start_streams(self):
        """A query over the topic climate. Returns the worker's address."""
        admin = f'127.0.0.1:{BASE + 811}'
        query = write_text(self.folder / 'warm.toml', 'sql = "SELECT key, temperature_c FROM climate WHERE temperature_c > 20"\n'
                           'to = "warm"\nfrom.climate = { temperature_c = "number" }\n')
        streams = self.start('streams', self.bin / 'edgelog-streams', '--brokers', self.log.brokers, '--queries', query,
                             '--data', self.folder / 'streams', '--admin', admin)
        until(lambda: streams.must_run() or ready(f'http://{admin}'), 'edgelog-streams is ready')
        return admin

    def run(self, *words, code=0, stdin=''):
        done = subprocess.run([self.bin / 'edgelog', *map(str, words), '--timeout', '60s'], input=stdin, text=True,
                              capture_output=True, env=self.environment, timeout=2 * SECONDS)
        assert done.returncode == code, f'edgelog {words}: exit code {done.returncode}\n{done.stdout}{done.stderr}'
        return done

    def rows(self, *words, **more):
        return [json.loads(line) for line in self.run(*words, '--json', **more).stdout.splitlines()]

    def topic(self, name, records=(), partitions=1):
        self.run('topic', 'create', name, '--partitions', partitions, '--retention', 'unlimited', '--if-absent')
        self.produce(name, records)

    def produce(self, topic, records):
        failed = []
        producer = Producer({**self.kafka, 'compression.type': 'zstd', 'queue.buffering.max.messages': 2_000_000,
                             'delivery.report.only.error': True, 'on_delivery': lambda error, _: failed.append(error)})
        for record in records:
            producer.produce(topic, **record)
        assert producer.flush(SECONDS) == 0 and not failed, failed[:1]

    def consumer(self, group):
        return contextlib.closing(Consumer({**self.kafka, 'group.id': group, 'enable.auto.commit': False}))

    def commit(self, group, topic, offsets):
        with self.consumer(group) as consumer:
            places = [TopicPartition(topic, *place) for place in enumerate(offsets)]
            consumer.committed(places, SECONDS)  # waits for the coordinator
            consumer.commit(offsets=places, asynchronous=False)

    def page(self, path):
        return get(f'{self.console.url}/{path}', SECONDS)

    def api(self, path, status=200, **query):
        got, text = self.page(f'api/v1/{path}?{urllib.parse.urlencode(query)}')
        assert got == status, f'{path}: {got} {text}'
        return json.loads(text)

    def fresh(self, path, **query):
        """From a snapshot that was begun after this call."""
        for _ in range(2):
            before = self.api('overview')['updated_ms']
            until(lambda before=before: self.api('overview')['updated_ms'] != before, 'a new snapshot')
        return self.api(path, **query)


world = World()


