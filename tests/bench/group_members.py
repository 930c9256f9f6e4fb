"""group_members.py BROKERS TOPIC MEMBERS PARTITIONS ROUNDS: the clients of groups.py. Prints a line of JSON for each round."""

import json
import os
import random
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable

from confluent_kafka import Consumer, TopicPartition

from tests.compat.batches import batch
from tests.compat.raw import Connection

WRITE_INTERVAL, POLL_INTERVAL = 0.25, 0.02
TIMEOUT = 90


class Writers:
    """Writes one record to every partition in each interval, with one request for each broker, as Java's producer would.

    librdkafka sends a request for each partition. Apache Kafka takes a connection's next request only when it has
    replicated the last, so it would fall behind, and partitions would be unread for lack of records."""

    def __init__(self, brokers: str, topic: str) -> None:
        self.topic = topic
        self.ports: dict[int, int] = {}  # of each partition's leader
        self.written = 0
        for address in brokers.split(','):
            threading.Thread(target=self.write, args=[int(address.rpartition(':')[2])], daemon=True).start()

    def find_leaders(self, client: Connection) -> None:
        told = client.call('Metadata', 5, topics=[{'name': self.topic}])
        ports = {each['id']: each['port'] for each in told['brokers']}
        self.ports = {each['index']: ports.get(each['leader'], 0) for each in told['topics'][0]['partitions']}

    def write(self, port: int) -> None:
        record = batch([b'x'], timestamps=[round(time.time() * 1000)])
        with Connection(port) as client:
            while True:
                next_at = time.monotonic() + WRITE_INTERVAL
                led = [{'index': index, 'records': record} for index, leader in self.ports.items() if leader == port]
                errors = []
                if led:
                    answer = client.call('Produce', 7, timeout_ms=30_000, topics=[{'name': self.topic, 'partitions': led}])
                    errors = [each['error'] for each in answer['topics'][0]['partitions']]
                self.written += errors.count(0)
                if not led or any(errors) or 0 in self.ports.values():
                    self.find_leaders(client)
                time.sleep(max(0, next_at - time.monotonic()))


class Group:
    def __init__(self, brokers: str, topic: str, partitions: int) -> None:
        self.brokers, self.topic, self.partitions = brokers, topic, partitions
        self.writers = Writers(brokers, topic)
        self.members: list[Consumer] = []
        self.readers: dict[int, Consumer] = {}  # who last read each partition
        self.read_at: dict[int, float] = {}
        self.unread: Counter[int] = Counter()  # the longest time of each partition in this round, in ms
        self.revoked: set[int] = set()

    def join(self) -> Consumer:
        def revoked(_: Consumer, partitions: list[TopicPartition]) -> None:
            self.revoked.update(each.partition for each in partitions)

        member = Consumer({'bootstrap.servers': self.brokers, 'group.id': self.topic, 'group.protocol': 'consumer'})
        member.subscribe([self.topic], on_revoke=revoked, on_lost=revoked)
        self.members.append(member)
        return member

    def turn(self) -> None:
        time.sleep(POLL_INTERVAL)
        for member in self.members:
            for partition in {record.partition() for record in member.consume(1000, 0) if not record.error()}:
                now = time.monotonic()
                self.unread[partition] = max(self.unread[partition], round(1000 * (now - self.read_at.get(partition, now))))
                self.readers[partition], self.read_at[partition] = member, now

    def run_until(self, done: Callable[[], bool]) -> None:
        give_up = time.monotonic() + TIMEOUT
        while not done():
            if time.monotonic() > give_up:
                sys.exit(
                    f'no balance after {TIMEOUT} s: {self.writers.written} records were written, and '
                    f'{len(self.readers)} partitions were read by {len(set(self.readers.values()))} members'
                )
            self.turn()

    def run_for(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        self.run_until(lambda: time.monotonic() >= end)

    def balanced(self) -> bool:
        shares = Counter(self.readers.values())
        counts = [shares[member] for member in self.members]
        return sum(counts) == self.partitions and max(counts) - min(counts) <= 1

    def measure(self, name: str, change: Callable[[], object]) -> dict[str, float]:
        before, began = dict(self.readers), time.monotonic()
        self.unread.clear()
        self.revoked.clear()
        change()
        self.run_until(self.balanced)
        took = time.monotonic() - began
        moved = {partition for partition, reader in self.readers.items() if reader is not before[partition]}
        self.run_until(lambda: min(self.read_at.values()) > began + took)  # ends the others' pauses, if there are any
        return {
            f'{name}: s until all moved partitions are read again': took,
            f'{name}: s that a moved partition is unread, at most': max(self.unread[each] for each in moved) / 1000,
            f'{name}: s that another partition is unread, at most': max(
                ms for partition, ms in self.unread.items() if partition not in moved
            )
            / 1000,
            f'{name}: partitions moved': len(moved),
            f'{name}: other partitions revoked': len(self.revoked - moved),
        }

    def round(self) -> dict[str, float]:
        self.unread.clear()
        self.run_for(random.uniform(1, 3))
        quiet = {'no change: s that a partition is unread, at most': max(self.unread.values()) / 1000}
        joined = self.measure('join', self.join)
        self.run_for(random.uniform(0, 2))
        closing = threading.Thread(target=self.members[-1].close)
        left = self.measure('leave', lambda: (self.members.pop(), closing.start()))
        closing.join()
        return quiet | joined | left


def main(brokers: str, topic: str, members: int, partitions: int, rounds: int) -> None:
    group = Group(brokers, topic, partitions)
    for _ in range(members - 1):
        group.join()
    group.run_until(group.balanced)
    group.round()
    for _ in range(rounds):
        print(json.dumps(group.round()), flush=True)
    os._exit(0)  # the brokers end next, and a hundred members would take long to close


if __name__ == '__main__':
    main(sys.argv[1], sys.argv[2], *map(int, sys.argv[3:6]))
