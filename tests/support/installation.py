"""The fixture that starts an installation: a log, whichever of our programs a test asks for, and librdkafka as the
independent client. Tests of one subject derive from it to add what only they need."""

import contextlib
import json
import os
import shutil
import socket
import subprocess
import tempfile
import urllib.parse
from pathlib import Path

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition
from console import Console
from procs import Process, Stack, Trouble, get, port_is_free, ready, say, write_text
from sites import Site

from tests.e2e.logs import LOGS
from tests.support import harness

SECONDS = 90  # for anything to happen on a busy machine
RESERVED: list[socket.socket] = []


def reserved_port():
    """Stays bound, so that the kernel gives it to nobody else. A server with SO_REUSEADDR can still listen on it."""
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(('127.0.0.1', 0))
    RESERVED.append(holder)
    return holder.getsockname()[1]


def free_base_port():
    return next(base for base in range(14_040, 32_000, 1_000) if all(port_is_free(base + n) for n in (0, 100, 200, 300)))


def as_record(given):
    """A record is either the arguments of Producer.produce, or a key and an event. An event that is no text becomes JSON."""
    if isinstance(given, dict):
        return given
    key, event = given
    is_encoded = event is None or isinstance(event, str | bytes)
    return {'key': key, 'value': event if is_encoded else json.dumps(event, ensure_ascii=False)}


class Installation:
    """A with block starts the log. Its end stops all that was started, and removes the folder unless the test has failed.

    Ports derive from `base` as in procs.py. Without one, only the log can run, on ports that the kernel chooses."""

    def __init__(self, bin_dir, log='cloud-broker', base=None, parent_folder=None):
        self.bin, self.base, self.failed = Path(bin_dir).absolute(), base, False
        self.folder = Path(tempfile.mkdtemp(prefix='edgelog-test.', dir=parent_folder))
        self.started = contextlib.ExitStack()
        self.port = base or reserved_port()
        self.log = LOGS[log](self.bin, self.folder / 'log', self.port, base + 200 if base else reserved_port())
        self.brokers = self.log.brokers
        self.kafka = {'bootstrap.servers': self.brokers, 'log_level': 0}
        self.environment = {**os.environ, 'EDGELOG_BROKERS': self.brokers, 'TZ': 'CET-1'}
        self.reader = None

    def __enter__(self):
        try:
            self.started.callback(self.log.stop)
            self.log.start()
            self.set_up()
        except BaseException:
            self.__exit__(Trouble)
            raise
        return self

    def __exit__(self, kind, *_):
        self.started.close()
        if kind is None and not self.failed:
            shutil.rmtree(self.folder, ignore_errors=True)
        else:
            say(f'what is left is in {self.folder}')

    def set_up(self):
        """Starts what a derived fixture needs beside the log."""

    # Our programs

    def start(self, name, *command):
        process = Process(name, command, self.folder / f'{name}.log', self.environment).start()
        self.started.callback(process.stop)
        return process

    def add_gateways(self, agents, topics=(), **more):
        """Returns Mosquitto and the gateways for these agents, not yet started."""
        self.stack = self.started.enter_context(Stack(self.bin, self.folder, self.base, agents, topics, self.brokers, **more))
        return self.stack

    def start_site(self, number, agent, mapping, site, **more):
        """An agent with a Mosquitto of its own, behind a link that can be cut. Its gateways must run."""
        made = Site(self.stack, number, agent, mapping, site, **more)
        self.started.callback(made.stop)
        return made.start(SECONDS)

    def start_sites(self, *names):
        """A gateway, and sites with simulated devices."""
        self.add_gateways(names, ['doors:3', 'climate:3']).start()
        sites = [self.start_site(number, name, 'edgelog-devices', name) for number, name in enumerate(names)]
        for site in sites:
            site.play('office', '--seed', str(site.k + 1), '--duration', '1h', '--model-real-clock')
        return sites

    def start_console(self, *flags):
        self.console = Console(self.bin, self.brokers, self.base + 800, self.folder)
        self.console.process.command += flags
        self.started.callback(self.console.stop)
        self.console.start(SECONDS)

    def start_connect(self, topic):
        """A sink of the topic. Returns the worker's address."""
        admin = f'127.0.0.1:{self.base + 810}'
        config = write_text(
            self.folder / 'connect.toml',
            f'brokers = ["{self.brokers}"]\nadmin = "{admin}"\n'
            f'[sink.archive]\ntopics = ["{topic}"]\ndatabase = "sqlite:{self.folder}/archive.db"\n',
        )
        self.start('connect', self.bin / 'edgelog-connect', '--config', config)
        harness.until(lambda: ready(f'http://{admin}'), 'edgelog-connect is ready', SECONDS)
        return admin

    def start_streams(self):
        """A query over the topic climate. Returns the worker's address."""
        admin = f'127.0.0.1:{self.base + 811}'
        query = write_text(
            self.folder / 'warm.toml',
            'sql = "SELECT key, temperature_c FROM climate WHERE temperature_c > 20"\n'
            'to = "warm"\nfrom.climate = { temperature_c = "number" }\n',
        )
        streams = self.start(
            'streams',
            self.bin / 'edgelog-streams',
            '--brokers',
            self.brokers,
            '--queries',
            query,
            '--data',
            self.folder / 'streams',
            '--admin',
            admin,
        )
        harness.until(lambda: streams.must_run() or ready(f'http://{admin}'), 'edgelog-streams is ready', SECONDS)
        return admin

    # The command and the console

    def run(self, *words, code=0, stdin=''):
        done = subprocess.run(
            [self.bin / 'edgelog', *map(str, words), '--timeout', '60s'],
            input=stdin,
            text=True,
            capture_output=True,
            env=self.environment,
            timeout=2 * SECONDS,
        )
        assert done.returncode == code, f'edgelog {words}: exit code {done.returncode}\n{done.stdout}{done.stderr}'
        return done

    def rows(self, *words, **more):
        return [json.loads(line) for line in self.run(*words, '--json', **more).stdout.splitlines()]

    def topic(self, name, records=(), partitions=1):
        self.run('topic', 'create', name, '--partitions', partitions, '--retention', 'unlimited', '--if-absent')
        self.produce(name, records)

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
            harness.until(lambda before=before: self.api('overview')['updated_ms'] != before, 'a new snapshot', SECONDS)
        return self.api(path, **query)

    # librdkafka

    def producer(self):
        return Producer({**self.kafka, 'compression.type': 'zstd', 'queue.buffering.max.messages': 2_000_000})

    def produce(self, topic, records, partition=-1, headers=None):
        """Returns the number of records, once all are durable."""
        producer, count, failed = self.producer(), 0, []
        common = {
            'partition': partition,
            'headers': headers or {},
            'on_delivery': lambda error, _: error and failed.append(error),
        }
        for record in records:
            while True:
                try:
                    producer.produce(topic, **{**common, **as_record(record)})
                    break
                except BufferError:
                    producer.poll(0.1)
            producer.poll(0)
            count += 1
        if producer.flush(120) or failed:
            raise Trouble(f'not produced: {failed[:3]}')
        return count

    def read(self, topic):
        """Returns the key, value and headers of every record, partition by partition."""
        if self.reader is None:
            self.reader = Consumer(
                {
                    **self.kafka,
                    'group.id': 'test-reader',
                    'auto.offset.reset': 'earliest',  # librdkafka remembers a start that retention may have moved.
                    'enable.auto.commit': False,
                    'enable.partition.eof': True,
                    'fetch.wait.max.ms': 10,
                }
            )
            self.started.callback(self.reader.close)
        records = []
        for partition in self.reader.list_topics(topic, 30).topics[topic].partitions:
            self.reader.assign([TopicPartition(topic, partition, OFFSET_BEGINNING)])
            while (message := self.reader.poll(30)) is not None and not message.error():
                key = message.key()
                records.append(
                    (
                        None if key is None else key.decode(errors='replace'),
                        message.value(),
                        {name: (value or b'').decode(errors='replace') for name, value in message.headers() or []},
                    )
                )
            self.reader.unassign()
            if message is None or message.error().code() != KafkaError._PARTITION_EOF:
                raise Trouble(f'{topic}-{partition} cannot be read to its end')
        return records

    def consumer(self, group):
        return contextlib.closing(Consumer({**self.kafka, 'group.id': group, 'enable.auto.commit': False}))

    def commit(self, group, topic, offsets):
        with self.consumer(group) as consumer:
            places = [TopicPartition(topic, *place) for place in enumerate(offsets)]
            consumer.committed(places, SECONDS)  # waits for the coordinator
            consumer.commit(offsets=places, asynchronous=False)
