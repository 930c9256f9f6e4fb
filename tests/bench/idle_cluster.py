"""Processor time of each of three idle brokers with many partitions, in per cent of a core: median and range of 3 rounds.

tests/bench/idle_cluster.py --bin build/release/bin
"""

from __future__ import annotations

import json
import os
import tempfile
import time
from pathlib import Path
from statistics import median

from brokers import Brokers
from procs import metrics, programs, wait_until

from tests.support import harness

SETTLING_SECONDS = 20  # until the preferred replicas lead


def processor_seconds(pids: list[int]) -> list[float]:
    stats = [Path(f'/proc/{pid}/stat').read_text().rpartition(')')[2].split() for pid in pids]
    return [(int(fields[11]) + int(fields[12])) / os.sysconf('SC_CLK_TCK') for fields in stats]


def busiest(brokers: Brokers, seconds: float) -> float:
    pids = [process.pid for process in brokers.processes]
    before = processor_seconds(pids)
    time.sleep(seconds)
    return round(max(now - then for then, now in zip(before, processor_seconds(pids), strict=True)) / seconds * 100, 2)


def measure(bin_dir: Path, partitions: int = 9_000, seconds: float = 30) -> dict[str, object]:
    from confluent_kafka.admin import AdminClient, NewTopic

    with tempfile.TemporaryDirectory() as data, Brokers(bin_dir, Path(data), Path(data) / 'logs', 23_200) as brokers:
        client = AdminClient({'bootstrap.servers': brokers.bootstrap, 'log_level': 0})
        for first in range(0, partitions, 250):
            topic = NewTopic(f'idle{first}', min(250, partitions - first), 3)
            client.create_topics([topic])[topic.topic].result(60)
        wait_until(
            lambda: sum(metrics(url).get('edgelog_cluster_led_partitions', 0) for url in brokers.admins()) > partitions,
            'all partitions have leaders',
            120,
            brokers.processes,
        )
        time.sleep(SETTLING_SECONDS)
        rounds = [busiest(brokers, seconds) for _ in range(3)]
    return {'partitions': partitions, 'idle_percent_of_a_core': median(rounds), 'range': [min(rounds), max(rounds)]}


if __name__ == '__main__':
    parser = harness.parser(__doc__, builds=True)
    parser.add_argument('--partitions', type=int, default=9_000)
    parser.add_argument('--seconds', type=float, default=30, help='of a round')
    args = parser.parse_args()
    print(json.dumps(measure(programs(args.bin), args.partitions, args.seconds)))
