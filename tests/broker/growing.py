"""One broker with data becomes a cluster of three: `cluster` and `cluster_secret` are set on it, and two empty brokers are
started. Then the first one dies, and everything that it had acknowledged must be read from the others. Exit code 0: it
was; 1: not; 77: this Python has no librdkafka.

  ./run test tests/broker/growing.py
"""

from __future__ import annotations

import json
import sys
import tempfile
from pathlib import Path

from brokers import Brokers
from procs import Process, Stopped, Trouble, get, has_librdkafka, programs, raise_when_stopped, ready, say, wait_until

from tests.support import harness

TOPIC, PARTITIONS, SKIPPED = 'growing', 3, 77


def write(brokers: str, first: int, count: int) -> None:
    from confluent_kafka import Producer

    errors: list[str] = []
    producer = Producer({'bootstrap.servers': brokers, 'enable.idempotence': True, 'message.timeout.ms': 60_000})
    for number in range(first, first + count):
        producer.produce(
            TOPIC,
            str(number),
            partition=number % PARTITIONS,
            on_delivery=lambda error, _: errors.append(str(error)) if error else None,
        )
    if producer.flush(60) or errors:
        raise Trouble(f'not all was acknowledged: {errors[:3]}')


def read(brokers: str, count: int) -> list[int]:
    from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition

    consumer = Consumer({'bootstrap.servers': brokers, 'group.id': 'growing', 'enable.auto.commit': False})
    consumer.assign([TopicPartition(TOPIC, partition, OFFSET_BEGINNING) for partition in range(PARTITIONS)])
    numbers: list[int] = []
    while len(numbers) < count:
        messages = consumer.consume(1000, 30)
        if not messages:
            break
        numbers += [int(message.value()) for message in messages if not message.error()]
    consumer.close()
    return sorted(numbers)


def await_copies(cluster: Brokers) -> None:
    """Until no leader has anything left to copy to the others."""

    def has_copied(admin: str) -> bool:
        status, text = get(f'{admin}/readyz')
        return status == 200 and 'Copying' not in text

    wait_until(lambda: all(map(has_copied, cluster.admins())), 'all data is copied', 60)


def run(bin_dir: Path, data: Path, base_port: int) -> dict[str, object]:
    from confluent_kafka.admin import AdminClient, NewTopic

    cluster = Brokers(bin_dir, data, data / 'logs', base_port)
    command = cluster.processes[0].command
    alone = Process('broker-alone', command[: command.index('--cluster')], data / 'logs' / 'alone.log')
    try:
        alone.start()
        wait_until(lambda: ready(cluster.admins()[0]), 'the first broker is ready', 30, [alone])
        first = cluster.bootstrap.split(',')[0]
        client = AdminClient({'bootstrap.servers': first})
        client.create_topics([NewTopic(TOPIC, PARTITIONS, 1)])[TOPIC].result(30)
        write(first, 0, 3_000)
        if code := alone.stop():
            raise Trouble(f'the first broker ended with code {code}')
        cluster.processes[0].start()
        cluster.await_ready(0)
        write(first, 3_000, 3_000)  # it goes on alone
        for process in cluster.processes[1:]:
            process.start()
        for index in range(3):
            cluster.await_ready(index)
        await_copies(cluster)
        cluster.processes[0].kill()
        write(cluster.bootstrap, 6_000, 3_000)
        numbers = read(cluster.bootstrap, 9_000)
        return {'acknowledged': 9_000, 'read': len(numbers), 'good': numbers == list(range(9_000))}
    finally:
        alone.kill()
        cluster.stop()


def main() -> int:
    parser = harness.parser(__doc__, builds=True)
    parser.add_argument('--base-port', type=int, default=21_300)
    args = parser.parse_args()
    raise_when_stopped()
    if not has_librdkafka():
        say('skipped: this Python has no confluent_kafka (Debian: python3-confluent-kafka)')
        return SKIPPED
    with tempfile.TemporaryDirectory(prefix='edgelog-growing-') as data:
        try:
            result = run(programs(args.bin), Path(data), args.base_port)
            print(json.dumps(result), flush=True)
            return 0 if result['good'] else 1
        except (Stopped, Trouble) as error:
            say(f'growing: {error}')
            for log in sorted((Path(data) / 'logs').glob('*.log')):
                say(f'{log.name}: {log.read_text()[-1500:]}')
            return 1


if __name__ == '__main__':
    sys.exit(main())
