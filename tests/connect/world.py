"""A broker, databases and workers for one test, on free ports of loopback, all gone at the end."""
import json
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable
from pathlib import Path

from procs import Process, Trouble, get, metrics, ready, wait_until

RESERVED: list[socket.socket] = []


def free_port() -> int:
    """Stays bound, so that the kernel gives it to nobody else. A server with SO_REUSEADDR can still listen on it."""
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(('127.0.0.1', 0))
    RESERVED.append(holder)
    return int(holder.getsockname()[1])


class Worker:
    """One edgelog-connect with a file of its own."""

    def __init__(self, world: 'World', name: str, config: str) -> None:
        self.admin = f'http://127.0.0.1:{(port := free_port())}'
        self.file = world.data / f'{name}.toml'
        if '[kafka]' not in config:  # a killed worker's partitions are free sooner
            config += '[kafka]\n"session.timeout.ms" = 3000\n"heartbeat.interval.ms" = 500\n'
        self.file.write_text(f'brokers = ["{world.brokers}"]\nadmin = "127.0.0.1:{port}"\n{config}')
        self.process = Process(name, [world.bin / 'edgelog-connect', '--config', self.file], world.data / f'{name}.log')

    def start(self) -> 'Worker':
        self.process.start()
        return self

    def connectors(self) -> dict[str, dict[str, object]]:
        status, text = get(self.admin + '/status')
        return {one['name']: one for one in json.loads(text)['connectors']} if status == 200 else {}

    def state(self, name: str) -> str:
        return str(self.connectors().get(name, {}).get('state', ''))

    def reason(self, name: str) -> str:
        return str(self.connectors().get(name, {}).get('reason', ''))

    def metric(self, what: str, name: str) -> float:
        return metrics(self.admin).get(f'edgelog_connect_{what}{{connector="{name}"}}', 0)

    def check(self, flag: str = '--check-config') -> tuple[int, str]:
        """Runs a command: exit code and what it says."""
        done = subprocess.run([*self.process.command, flag], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=120, check=False)
        return done.returncode, done.stdout


class World:
    def __init__(self, bin_dir: str) -> None:
        self.bin = Path(bin_dir).absolute()
        self.data = Path(tempfile.mkdtemp(prefix='edgelog-connect-'))
        self.port, self.admin = free_port(), free_port()
        self.brokers = f'127.0.0.1:{self.port}'
        self.broker = Process('broker', [self.bin / 'edgelog-broker', '--data', self.data / 'broker', '--listen',
                                         self.brokers, '--admin', f'127.0.0.1:{self.admin}',
                                         '--group-session-timeout-min', '1s'], self.data / 'broker.log')
        self.workers: list[Worker] = []
        self._producer = self._consumer = None

    def start_broker(self) -> None:
        self.broker.start()
        wait_until(lambda: ready(f'http://127.0.0.1:{self.admin}'), 'the broker is ready', 60, [self.broker])

    def worker(self, config: str) -> Worker:
        worker = Worker(self, f'worker{len(self.workers)}', config)
        self.workers.append(worker)
        return worker

    def create(self, topic: str, partitions: int = 1, **config: str) -> None:
        from confluent_kafka.admin import AdminClient, NewTopic
        admin = AdminClient({'bootstrap.servers': self.brokers})
        admin.create_topics([NewTopic(topic, partitions, 1, config=config)])[topic].result(30)

    def produce(self, topic: str, records: Iterable[tuple[str | bytes | None, object]], partition: int = -1,
                headers: dict[str, str] | None = None) -> int:
        """Keys and values; what is neither text nor bytes becomes JSON. Returns when all are durable."""
        from confluent_kafka import Producer
        if self._producer is None:
            self._producer = Producer({'bootstrap.servers': self.brokers, 'enable.idempotence': True, 'linger.ms': 20,
                                       'queue.buffering.max.messages': 1_000_000, 'message.timeout.ms': 120_000,
                                       'message.max.bytes': 10_000_000, 'log_level': 2})
        count, failed = 0, []

        def delivered(error: object, _: object) -> None:
            if error:
                failed.append(error)
        for key, event in records:
            value = event if event is None or isinstance(event, str | bytes) else json.dumps(event, ensure_ascii=False)
            while True:
                try:
                    self._producer.produce(topic, value, key, partition, on_delivery=delivered, headers=headers or {})
                    break
                except BufferError:
                    self._producer.poll(0.1)
            self._producer.poll(0)
            count += 1
        if self._producer.flush(120) or failed:
            raise Trouble(f'not produced: {failed[:3]}')
        return count

    def forget_producer(self) -> None:
        self._producer = None

    def read(self, topic: str) -> list[tuple[str | None, bytes | None, dict[str, str]]]:
        """Every record of a topic: key, value, headers. Partition by partition."""
        from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition
        if self._consumer is None:
            self._consumer = Consumer({'bootstrap.servers': self.brokers, 'group.id': 'test-reader', 'enable.auto.commit': False,
                                       'enable.partition.eof': True, 'fetch.wait.max.ms': 10, 'log_level': 2})
        records = []
        for partition in self._consumer.list_topics(topic, 30).topics[topic].partitions:
            self._consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING)])
            while (message := self._consumer.poll(30)) is not None and not message.error():
                key = message.key()
                records.append((None if key is None else key.decode(errors='replace'), message.value(),
                                {name: (value or b'').decode(errors='replace') for name, value in message.headers() or []}))
            self._consumer.unassign()
            if message is None or message.error().code() != KafkaError._PARTITION_EOF:
                raise Trouble(f'{topic}-{partition} cannot be read to its end')
        return records

    def dead_letters(self, connector: str) -> list[tuple[str | None, str]]:
        """Keys and reasons."""
        return [(key, headers['__connect.errors.exception.message'])
                for key, _, headers in self.read('edgelog.connect.dead-letters')
                if headers['__connect.errors.connector.name'] == connector]

    def wait(self, true_when: Callable[[], bool], what: str, seconds: float = 60) -> None:
        # Most conditions start a program or read a topic, so they are asked only five times a second.
        wait_until(lambda: true_when() or time.sleep(0.2), what, seconds,
                   [worker.process for worker in self.workers if worker.process.running()])

    def expect(self, read: Callable[[], object], wanted: object) -> None:
        try:
            self.wait(lambda: read() == wanted, f'expected {wanted!r:.1500}')
        except Trouble as why:
            raise Trouble(f'got {read()!r:.1500}; {why}') from None

    def __enter__(self) -> 'World':
        self.start_broker()
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        for worker in self.workers:
            worker.process.stop()
        if self._consumer is not None:
            self._consumer.close()
        self.forget_producer()
        self.broker.stop()
        if kind is None:
            shutil.rmtree(self.data, ignore_errors=True)
        else:
            print(f'what is left is in {self.data}', file=sys.stderr)


def until(true_when: Callable[[], bool], seconds: float) -> bool:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        if true_when():
            return True
        time.sleep(0.05)
    return False
