"""Three brokers, each on a machine of its own (a network namespace), under librdkafka's idempotent producer, a consumer
group, and a site whose agent sends events through Mosquitto and a gateway. They are killed with -9, stopped, cut off from
each other, one way too, lose their disks, and are restarted one by one; the disk of one fills up.

Every acknowledged record and every event of the site must be read once and in order, no error may reach the producer, and
at the end all replicas hold the same bytes. `pauses_s` says how long a partition took no writes after each kind of fault: the
median and the worst. Exit code 0: all held; 1: not; 77: this Python has no librdkafka, or the faults that
need network namespaces were left out.

A stop takes longest to notice: librdkafka looks for timeouts once a second, and may try the stopped broker again.

  ./run e2e cluster
  ./run e2e cluster --seconds 600 --seed 7
  ./run e2e cluster kill stop          only these faults
"""

from __future__ import annotations

import argparse
import contextlib
import json
import math
import os
import random
import shutil
import signal
import struct
import sys
import tempfile
import threading
import time
from collections import defaultdict
from collections.abc import Iterable
from itertools import pairwise
from pathlib import Path
from statistics import median

import machines
from brokers import Brokers
from procs import Stopped, Trouble, get, has_librdkafka, metrics, programs, raise_when_stopped, say, wait_until

from tests.compat.batches import batch
from tests.compat.raw import Connection
from tests.e2e.site_events import SiteEvents
from tests.support import harness

TOPIC, PARTITIONS, GROUP = 'cluster', 3, 'readers'
VAIN = 'in-vain'  # a topic of one partition
SMALL, SMALL_MIB = 2, 512  # the broker whose disk can be filled
NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS_AFTER_APPEND = 6, 20
SITE_PORT = 1_000  # of the site's processes, above the base
SKIPPED = 77


def arguments() -> argparse.Namespace:
    parser = harness.parser(__doc__, prog='./run e2e cluster', builds=True)
    parser.add_argument('faults', nargs='*', metavar='FAULT', help=f'of {", ".join(FAULTS)}; all, unless named')
    parser.add_argument('--seconds', type=float, default=60, help='how long there are faults; each kind comes at least once')
    parser.add_argument('--rate', type=int, default=500, help='records a second')
    parser.add_argument('--seed', type=int, default=1)
    parser.add_argument('--base-port', type=int, default=21_000)
    parser.add_argument('--data', help='directory that is kept; without it, a temporary one')
    args = parser.parse_args()
    if unknown := [name for name in args.faults if name not in FAULTS]:
        parser.error(f'unknown fault: {", ".join(unknown)}')
    return args


class Writer(threading.Thread):
    """Writes the numbers 0, 1, 2... to each partition, and notes what was acknowledged and when."""

    def __init__(self, brokers: str, rate: int) -> None:
        super().__init__(daemon=True)
        from confluent_kafka import Producer

        self.producer = Producer(
            {
                'bootstrap.servers': brokers,
                'enable.idempotence': True,
                'linger.ms': 5,
                'message.timeout.ms': 120_000,
                'socket.timeout.ms': 1_000,  # notices a stopped broker
                'retry.backoff.ms': 50,
                'topic.metadata.refresh.interval.ms': 1_000,
                'reconnect.backoff.ms': 50,
                'reconnect.backoff.max.ms': 500,
            }
        )
        self.pause = 1 / rate
        self.sent = [0] * PARTITIONS
        self.acknowledged: dict[int, set[int]] = defaultdict(set)
        self.errors: list[str] = []
        self.last = [time.monotonic()] * PARTITIONS
        self.pause_of: dict[tuple[str, int], float] = defaultdict(float)  # by kind and number of the fault
        self.fault = ('none', 0)
        self.over = threading.Event()

    def record_delivery(self, error: object, message: object) -> None:
        if error is not None:
            self.errors.append(str(error))
            return
        now, partition = time.monotonic(), message.partition()  # type: ignore[attr-defined]
        self.pause_of[self.fault] = max(self.pause_of[self.fault], now - self.last[partition])
        self.last[partition] = now
        self.acknowledged[partition].add(int(message.value()))  # type: ignore[attr-defined]

    def await_writes(self) -> None:
        since = time.monotonic()
        wait_until(lambda: min(self.last) > since or bool(self.errors), 'every partition takes writes', 60)

    def run(self) -> None:
        from confluent_kafka import KafkaException

        at = time.monotonic()
        while not self.over.is_set():
            partition = random.randrange(PARTITIONS)
            try:
                self.producer.produce(TOPIC, str(self.sent[partition]), partition=partition, on_delivery=self.record_delivery)
                self.sent[partition] += 1
            except BufferError:
                pass
            except KafkaException as failed:  # the producer has given up for good
                self.errors.append(str(failed))
                return
            self.producer.poll(0)
            at += self.pause
            time.sleep(max(0.0, at - time.monotonic()))
        if left := self.producer.flush(120):
            self.errors.append(f'{left} records are not acknowledged')


class Reader(threading.Thread):
    """A consumer group of one. What it reads is kept by offset, since a group may read again what it did not commit."""

    def __init__(self, brokers: str) -> None:
        super().__init__(daemon=True)
        from confluent_kafka import Consumer

        self.consumer = Consumer(
            {
                'bootstrap.servers': brokers,
                'group.id': GROUP,
                'auto.offset.reset': 'earliest',
                'auto.commit.interval.ms': 500,
                'session.timeout.ms': 10_000,
            }
        )
        self.read: dict[int, dict[int, int]] = {partition: {} for partition in range(PARTITIONS)}
        self.conflicts: list[str] = []
        self.over = threading.Event()

    def run(self) -> None:
        self.consumer.subscribe([TOPIC])
        while not self.over.is_set():
            for message in self.consumer.consume(500, 0.2):
                if message.error():
                    continue  # librdkafka goes on by itself
                known = self.read[message.partition()]
                value = int(message.value())
                if known.setdefault(message.offset(), value) != value:
                    self.conflicts.append(f'{message.partition()}@{message.offset()}: {known[message.offset()]}, {value}')
        self.consumer.close()

    def count(self) -> int:
        return sum(len(known) for known in self.read.values())


def make_topic(brokers: str) -> None:
    from confluent_kafka.admin import AdminClient, NewTopic

    client = AdminClient({'bootstrap.servers': brokers})  # its answers are lost with it
    for made in client.create_topics([NewTopic(TOPIC, PARTITIONS, 3), NewTopic(VAIN, 1, 3)]).values():
        made.result(30)


class Faults:
    """What happens to the brokers. Each method returns when all three work again."""

    def __init__(self, brokers: Brokers, network: machines.Machines | None, chance: random.Random) -> None:
        self.brokers, self.network, self.chance = brokers, network, chance

    def leader(self) -> int:
        return self.brokers.leader(TOPIC, self.chance.randrange(PARTITIONS)) - 1

    def metric(self, name: str, brokers: Iterable[int]) -> float:
        """The sum over these brokers; NaN where one does not report it."""
        return sum(metrics(self.brokers.admins()[index]).get(f'edgelog_cluster_{name}', math.nan) for index in brokers)

    def await_all(self) -> None:
        for index in range(3):
            self.brokers.await_ready(index)

    def back(self, *killed: int) -> None:
        time.sleep(self.chance.uniform(0.2, 3))
        for index in killed:
            self.brokers.processes[index].start()
        self.await_all()

    def kill(self) -> None:
        index = self.leader()
        self.brokers.processes[index].kill()
        others = [other for other in range(3) if other != index]
        wait_until(lambda: self.metric(f'peer_up{{peer="{index + 1}"}}', others) == 0, 'metrics name the dead broker', 30)
        wait_until(lambda: self.metric('under_replicated_partitions', others) > PARTITIONS, 'all is under-replicated', 30)
        self.back(index)
        wait_until(lambda: self.metric('under_replicated_partitions', range(3)) == 0, 'nothing is under-replicated', 60)

    def stop(self) -> None:
        process = self.brokers.processes[self.leader()]
        process.signal(signal.SIGSTOP)
        time.sleep(self.chance.uniform(4, 6))
        process.signal(signal.SIGCONT)
        self.await_all()

    def cut(self, one_way: bool = False) -> None:
        assert self.network
        index = self.leader()
        for other in range(3):
            if other != index:
                self.network.cut(index, other)
                if not one_way:
                    self.network.cut(other, index)
        time.sleep(self.chance.uniform(4, 6))
        self.network.heal()
        self.await_all()

    def cut_one_way(self) -> None:
        self.cut(one_way=True)

    def two_down(self) -> None:
        """A write to the leader that is left waits in vain."""
        left = self.brokers.leader(VAIN) - 1
        killed = [index for index in range(3) if index != left]
        with Connection(self.brokers.base_port + left, host=self.brokers.hosts[left]) as client:
            for index in killed:
                self.brokers.processes[index].kill()
            error = client.produce(VAIN, batch([b'in vain']), timeout_ms=1500)['error']
        # The latter where this machine was so slow that the leader had given up before.
        if error not in (NOT_ENOUGH_REPLICAS_AFTER_APPEND, NOT_LEADER_OR_FOLLOWER):
            raise Trouble(f'two of three brokers are down, and a write got error {error}')
        self.back(*killed)

    def all_down(self) -> None:
        for process in self.brokers.processes:
            process.kill()
        self.back(0, 1, 2)

    def full_disk(self) -> None:
        """Others lead what this broker led, and it catches up when there is space again."""
        disk = self.brokers.directory(SMALL)
        with open(disk / 'ballast', 'wb') as file:
            os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(disk).free - (4 << 20))
        admin = self.brokers.admins()[SMALL]
        # It first fills what it has reserved: up to a quarter of each segment, which takes some kilobytes a second.
        reserved = max(stat.st_size for stat in harness.segment_stats(disk)) / 4
        wait_until(lambda: 'disk' in get(f'{admin}/readyz')[1], '/readyz names the disk', 20 + reserved / 4000)
        time.sleep(self.chance.uniform(4, 6))
        (disk / 'ballast').unlink()
        self.await_all()

    def lost_disk(self) -> None:
        """An empty broker takes the place of one that is gone. Nothing else happens before it has copied everything."""
        index = self.leader()
        self.brokers.processes[index].kill()
        for path in self.brokers.directory(index).iterdir():  # the directory itself may be a mount
            shutil.rmtree(path) if path.is_dir() else path.unlink()
        self.back(index)

    def rolling_restart(self) -> None:
        for index, process in enumerate(self.brokers.processes):
            if code := process.stop():
                raise Trouble(f'{process.name} ended with code {code} after SIGTERM:\n{process.tail()}')
            process.start()
            self.brokers.await_ready(index)


FAULTS = ('kill', 'stop', 'cut', 'cut_one_way', 'two_down', 'all_down', 'full_disk', 'lost_disk', 'rolling_restart')
NEED_MACHINES = ('cut', 'cut_one_way', 'full_disk')


def disturb(faults: Faults, names: list[str], seconds: float, writer: Writer) -> dict[str, int]:
    counts = dict.fromkeys(names, 0)
    until = time.monotonic() + seconds
    while names and (time.monotonic() < until or not all(counts.values())):
        name = min(names, key=lambda each: (counts[each], faults.chance.random()))
        say(f'{name.replace("_", " ")}')
        writer.fault = (name, counts[name])
        getattr(faults, name)()
        counts[name] += 1
        writer.await_writes()  # or this pause would count for the next fault
        time.sleep(faults.chance.uniform(0.5, 1.5))
    return counts


def pauses(writer: Writer) -> dict[str, list[float]]:
    by_kind = defaultdict(list)
    for (kind, _), pause in writer.pause_of.items():
        by_kind[kind].append(pause)
    return {kind: [round(median(found), 2), round(max(found), 2)] for kind, found in by_kind.items()}


def count_faults(writer: Writer, reader: Reader) -> dict[str, object]:
    lost = duplicated = disordered = 0
    for partition in range(PARTITIONS):
        values = [value for _, value in sorted(reader.read[partition].items())]
        lost += len(writer.acknowledged[partition] - set(values))
        duplicated += len(values) - len(set(values))
        disordered += sum(1 for one, other in pairwise(values) if other < one)
    return {
        'acknowledged': sum(map(len, writer.acknowledged.values())),
        'read': reader.count(),
        'lost': lost,
        'duplicated': duplicated,
        'disordered': disordered,
        'conflicts': reader.conflicts[:3],
        'errors': writer.errors[:3],
        'pauses_s': pauses(writer),
    }


def log_bytes(directory: Path) -> dict[str, bytes]:
    """What each partition's segments hold together. Where they end may differ: replicas roll by themselves."""
    logs = {}
    for partition in sorted((directory / 'partitions').iterdir()):
        segments = sorted((int(path.name.split('.')[0]), path) for path in partition.glob('*.log'))
        ends = [base for base, _ in segments[1:]] + [2**63]
        logs[partition.name] = b''.join(batches(path.read_bytes(), end) for (_, path), end in zip(segments, ends, strict=True))
    return logs


def batches(segment: bytes, end: int) -> bytes:
    """Those before the next segment's first offset. A truncation that a kill interrupted leaves others behind them."""
    at = 0
    while at + 12 <= len(segment):
        offset, length = struct.unpack_from('>qi', segment, at)
        if offset >= end:
            break
        at += 12 + length
    return segment[:at]


def data_partitions(names: Iterable[str]) -> list[str]:
    """Those of the topic that was written to. The others are compacted, by each replica in its own time."""
    topics = defaultdict(set)
    for name in names:
        topic, _, index = name.rpartition('-')
        topics[topic].add(int(index))
    return [name for name in names if topics[name.rpartition('-')[0]] == set(range(PARTITIONS))]


def different_replicas(brokers: Brokers) -> list[str]:
    logs = [log_bytes(brokers.directory(index)) for index in range(3)]
    return [name for name in data_partitions(logs[0]) if any(other.get(name) != logs[0][name] for other in logs)]


def await_replicas(brokers: Brokers) -> None:
    """Until the slower follower has the last records too, or for a minute. The verdict follows when all have stopped."""
    until = time.monotonic() + 60
    while time.monotonic() < until:
        with contextlib.suppress(OSError, ValueError):  # files come and go
            if not different_replicas(brokers):
                return
        time.sleep(0.2)


def run(args: argparse.Namespace, data: Path) -> dict[str, object]:
    network = machines.Machines(3, data / 'logs') if machines.entered() else None
    names = [name for name in args.faults or FAULTS if network or name not in NEED_MACHINES]
    bin_dir = programs(args.bin)
    brokers = Brokers(bin_dir, data, data / 'logs', args.base_port, machines=network)
    site = SiteEvents(bin_dir, data, brokers.bootstrap, args.base_port + SITE_PORT, rate=args.rate / 10)
    if network:
        machines.small_disk(brokers.directory(SMALL), SMALL_MIB)
    try:
        brokers.start()
        make_topic(brokers.bootstrap)
        writer, reader = Writer(brokers.bootstrap, args.rate), Reader(brokers.bootstrap)
        writer.start()
        reader.start()
        site.begin()
        counts = disturb(Faults(brokers, network, random.Random(args.seed)), names, args.seconds, writer)
        writer.over.set()
        writer.join(150)
        until = time.monotonic() + 60
        while reader.count() < sum(map(len, writer.acknowledged.values())) and time.monotonic() < until:
            time.sleep(0.1)
        reader.over.set()
        reader.join(30)
        result = {'faults': counts, **count_faults(writer, reader)}
        result['site'] = of_site = site.finish()
        await_replicas(brokers)
    finally:
        site.stop()
        brokers.stop()
        if network:
            network.stop()
    result['different_replicas'] = different_replicas(brokers)
    wrong = ('lost', 'duplicated', 'disordered', 'conflicts', 'errors', 'different_replicas')
    wrong_at_site = any(of_site[name] for name in ('lost', 'duplicated', 'disordered'))
    result['good'] = (
        not any(result[name] for name in wrong) and not wrong_at_site and all((result['acknowledged'], of_site['made']))
    )
    return result


def main() -> int:
    args = arguments()
    raise_when_stopped()
    args.bin = args.bin or programs(None)  # while there is a network for what a build may need
    if not has_librdkafka():
        say('skipped: this Python has no confluent_kafka (Debian: python3-confluent-kafka)')
        return SKIPPED
    if machines.possible():
        machines.enter()
    else:
        say('no network namespaces here (they need root or user namespaces): nobody is cut off, and no disk is small')
    data = Path(args.data or tempfile.mkdtemp(prefix='edgelog-cluster-')).absolute()
    good = False
    try:
        result = run(args, data)
        good = bool(result['good'])
        print(json.dumps(result), flush=True)
    except Stopped as stopped:
        say(f'{stopped}: stopped')
    except Trouble as error:
        say(f'cluster: {error}')
    finally:
        if good and not args.data:
            shutil.rmtree(data, ignore_errors=True)
        elif not good:
            say(f'data and logs are kept in {data}')
    left_out = [name for name in args.faults or FAULTS if name in NEED_MACHINES and not machines.entered()]
    if good and left_out:
        say(f'skipped: {", ".join(left_out)}, for lack of network namespaces; the other faults held')
        return SKIPPED
    return 0 if good else 1


if __name__ == '__main__':
    sys.exit(main())
