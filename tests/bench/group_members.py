"""group_members.py BROKERS TOPIC MEMBERS PARTITIONS ROUNDS: the clients of groups.py. Prints a line of JSON for each round."""
import json
import random
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable

from confluent_kafka import Consumer, Producer, TopicPartition

WRITE_INTERVAL = 0.25
BACKLOG_MAX = 8  # unacknowledged records for each partition
PATIENCE = 120


class Group:
    def __init__(self, brokers: str, topic: str, partitions: int) -> None:
        self.brokers, self.topic, self.partitions = brokers, topic, partitions
        self.producer = Producer({'bootstrap.servers': brokers, 'linger.ms': 20})
        self.members: list[Consumer] = []
        self.write_at = 0.0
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
        # Brokers that are still cold fall behind, and would fill the producer's queue.
        if time.monotonic() >= self.write_at and len(self.producer) < BACKLOG_MAX * self.partitions:
            self.write_at = time.monotonic() + WRITE_INTERVAL
            for partition in range(self.partitions):
                self.producer.produce(self.topic, b'x', partition=partition)
        self.producer.poll(0.02)
        for member in self.members:
            for partition in {record.partition() for record in member.consume(1000, 0) if not record.error()}:
                now = time.monotonic()
                self.unread[partition] = max(self.unread[partition], round(1000 * (now - self.read_at.get(partition, now))))
                self.readers[partition], self.read_at[partition] = member, now

    def run_until(self, done: Callable[[], bool]) -> None:
        give_up = time.monotonic() + PATIENCE
        while not done():
            if time.monotonic() > give_up:
                sys.exit(f'no balance after {PATIENCE} s: {len(self.readers)} partitions were read')
            self.turn()

    def run_for(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        self.run_until(lambda: time.monotonic() >= end)

    def balanced(self) -> bool:
        shares = Counter(self.readers.values())
        counts = [shares[member] for member in self.members]
        return sum(counts) == self.partitions and max(counts) - min(counts) <= 1

    def measure(self, name: str, change: Callable[[], object]) -> dict[str, float]:
        self.run_for(random.uniform(0.5, 2.5))
        before, began = dict(self.readers), time.monotonic()
        self.unread.clear()
        self.revoked.clear()
        change()
        self.run_until(self.balanced)
        took = time.monotonic() - began
        moved = {partition for partition, reader in self.readers.items() if reader is not before[partition]}
        self.run_until(lambda: min(self.read_at.values()) > began + took)  # ends the others' pauses, if there are any
        return {f'{name}: s until all moved partitions are read again': took,
                f'{name}: s that a moved partition is unread, at most': max(self.unread[each] for each in moved) / 1000,
                f'{name}: s that another partition is unread, at most':
                    max(ms for partition, ms in self.unread.items() if partition not in moved) / 1000,
                f'{name}: partitions moved': len(moved),
                f'{name}: other partitions revoked': len(self.revoked - moved)}

    def round(self) -> dict[str, float]:
        self.unread.clear()
        self.run_for(2)
        quiet = {'no change: s that a partition is unread, at most': max(self.unread.values()) / 1000}
        joined = self.measure('join', self.join)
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
    group.producer.flush(PATIENCE)
    closing = [threading.Thread(target=member.close) for member in group.members]
    for thread in closing:
        thread.start()
    for thread in closing:
        thread.join()


if __name__ == '__main__':
    main(sys.argv[1], sys.argv[2], *map(int, sys.argv[3:6]))
