"""Partitions move between the brokers of a cluster under librdkafka's idempotent producer and a consumer group: to another
order, to fewer replicas and back, to a broker that is down and, cancelled, back from it, to a fourth broker that is added
meanwhile, and away from it. Every acknowledged record must be
read once and in order, and in the end all replicas hold the same bytes. Exit code 0: all held; 1: not; 77: this Python has no
librdkafka, or there is no Java for --java.

  ./run test tests/broker/moving.py
  ./run test tests/broker/moving.py --java       asks with Kafka's own kafka-reassign-partitions
"""

from __future__ import annotations

import json
import shutil
import sys
import tempfile
import time
from pathlib import Path

from brokers import Brokers
from procs import Stopped, Trouble, has_librdkafka, programs, raise_when_stopped, say, wait_until

from tests.broker.cluster import (
    TOPIC,
    Reader,
    Writer,
    await_replicas,
    count_faults,
    different_replicas,
    make_topic,
)
from tests.broker.growing import await_copies
from tests.broker.reassigning import ByHand, Mover, Plan, Tool, move
from tests.compat import kafka
from tests.support import harness

SKIPPED, RATE = 77, 500
INVALID_REPLICA_ASSIGNMENT, NO_REASSIGNMENT_IN_PROGRESS = 39, 85
OFFSETS, OFFSETS_PARTITIONS = '__consumer_offsets', 8
ALL = [[1, 2, 3], [2, 3, 1], [3, 1, 2]]


def offsets_on(brokers: list[int]) -> Plan:
    return {OFFSETS: [brokers] * OFFSETS_PARTITIONS}


def step(writer: Writer, name: str) -> None:
    say(name)
    writer.fault = (name, 0)


def move_around(writer: Writer, mover: Mover) -> None:
    step(writer, 'another order')
    move(mover, {TOPIC: [[2, 1, 3], [3, 2, 1], [1, 3, 2]]})
    step(writer, 'fewer replicas')
    move(mover, {TOPIC: [[3], [2, 1], [1]], **offsets_on([2])})
    step(writer, 'three again')
    move(mover, {TOPIC: ALL, **offsets_on([3, 1, 2])})


def move_in_vain(brokers: Brokers, writer: Writer, mover: Mover, by_hand: ByHand) -> None:
    """To a broker that is down, which Kafka's tool refuses, and back."""
    step(writer, 'to a broker that is down')
    without = {TOPIC: [[1, 2], [2, 1], [1, 2]]}
    move(mover, without)
    brokers.processes[2].kill()
    by_hand.execute({TOPIC: ALL})
    time.sleep(1)
    if mover.moving() != len(ALL):
        raise Trouble(f'{mover.moving()} partitions move to a broker that is down, expected {len(ALL)}')
    mover.cancel({TOPIC: ALL})
    wait_until(lambda: mover.done(without), 'the partitions are back', 30)
    brokers.processes[2].start()
    brokers.await_ready(2)
    move(mover, {TOPIC: ALL})


class FourBrokers(Brokers):
    """The fourth one comes later."""

    def __init__(self, bin_dir: Path, data: Path, logs: Path, base_port: int) -> None:
        super().__init__(bin_dir, data, logs, base_port, nodes=4)
        at = self.processes[0].command.index('--cluster') + 1
        self.members = self.processes[0].command[at]
        for process in self.processes[:3]:
            process.command[at] = ','.join(self.members.split(',')[:3])

    def start(self, seconds: float = 60) -> FourBrokers:
        for process in self.processes[:3]:
            process.start()
        for index in range(3):
            self.await_ready(index, seconds)
        return self

    def add_fourth(self) -> None:
        for index, process in enumerate(self.processes[:3]):
            if code := process.stop():
                raise Trouble(f'{process.name} ended with code {code} after SIGTERM:\n{process.tail()}')
            process.command[process.command.index('--cluster') + 1] = self.members
            process.start()
            self.await_ready(index)
        self.processes[3].start()
        self.await_ready(3)


def use_fourth(brokers: FourBrokers, writer: Writer, mover: Mover) -> None:
    step(writer, 'a fourth broker')
    brokers.add_fourth()
    await_copies(brokers)
    kept = brokers.directory(3) / 'partitions'
    before = len(list(kept.iterdir()))
    step(writer, 'to the fourth broker')
    move(mover, {TOPIC: [[4, 1, 2], [2, 4, 3], [3, 1, 4]], **offsets_on([4, 2, 3])})
    if len(list(kept.iterdir())) < before + len(ALL):  # partitions without records have no directory
        raise Trouble(f'the fourth broker keeps {sorted(kept.iterdir())}')
    step(writer, 'away from the fourth broker')
    move(mover, {TOPIC: ALL, **offsets_on([3, 1, 2])})
    wait_until(lambda: len(list(kept.iterdir())) == before, 'the fourth broker has deleted its copies')


def check_refusals(by_hand: ByHand) -> None:
    for plan, cancel, expected in (
        ({TOPIC: [[1, 2, 9]]}, False, INVALID_REPLICA_ASSIGNMENT),
        ({TOPIC: [[1, 1]]}, False, INVALID_REPLICA_ASSIGNMENT),
        ({TOPIC: [[1]]}, True, NO_REASSIGNMENT_IN_PROGRESS),
    ):
        if (errors := by_hand.alter(plan, cancel=cancel)) != {expected}:
            raise Trouble(f'{plan}, cancel {cancel}: errors {errors}, expected {expected}')


def finish(writer: Writer, reader: Reader) -> dict[str, object]:
    writer.over.set()
    writer.join(150)
    until = time.monotonic() + 60
    while reader.count() < sum(map(len, writer.acknowledged.values())) and time.monotonic() < until:
        time.sleep(0.1)
    reader.over.set()
    reader.join(30)
    return count_faults(writer, reader)


def run(bin_dir: Path, data: Path, base_port: int, java: bool) -> dict[str, object]:
    brokers = FourBrokers(bin_dir, data, data / 'logs', base_port)
    by_hand = ByHand([base_port + index for index in range(3)])
    mover = Tool(brokers.bootstrap) if java else by_hand
    try:
        brokers.start()
        make_topic(brokers.bootstrap)
        writer, reader = Writer(brokers.bootstrap, RATE), Reader(brokers.bootstrap)
        writer.start()
        reader.start()
        wait_until(lambda: reader.count() > 0, 'the group reads', 30)
        check_refusals(by_hand)
        if isinstance(mover, Tool):
            move(mover, mover.generate(TOPIC, [1, 2, 3]))
        move_around(writer, mover)
        move_in_vain(brokers, writer, mover, by_hand)
        use_fourth(brokers, writer, mover)
        result = finish(writer, reader)
        await_copies(brokers)
        await_replicas(brokers)
    finally:
        brokers.stop()
    result['different_replicas'] = different_replicas(brokers)
    wrong = ('lost', 'duplicated', 'disordered', 'conflicts', 'errors', 'different_replicas')
    result['good'] = not any(result[name] for name in wrong) and bool(result['acknowledged'])
    return result


def main() -> int:
    parser = harness.parser(__doc__, builds=True)
    parser.add_argument('--base-port', type=int, default=21_600)
    parser.add_argument('--data', help='directory that is kept; without it, a temporary one')
    parser.add_argument('--java', action='store_true', help="use Kafka's own tool")
    args = parser.parse_args()
    raise_when_stopped()
    if not has_librdkafka():
        say('skipped: this Python has no confluent_kafka (Debian: python3-confluent-kafka)')
        return SKIPPED
    if args.java:
        try:
            kafka.jars()
        except kafka.Unavailable as why:
            say(f'skipped: {why}')
            return SKIPPED
    data = Path(args.data or tempfile.mkdtemp(prefix='edgelog-moving-')).absolute()
    good = False
    try:
        result = run(programs(args.bin), data, args.base_port, args.java)
        good = bool(result['good'])
        print(json.dumps(result), flush=True)
    except (Stopped, Trouble) as error:
        say(f'moving: {error}')
    finally:
        if good and not args.data:
            shutil.rmtree(data, ignore_errors=True)
        elif not good:
            say(f'data and logs are kept in {data}')
    return 0 if good else 1


if __name__ == '__main__':
    sys.exit(main())
