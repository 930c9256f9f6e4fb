"""Three brokers of ours beside three of other logs: throughput, latency and memory, with a client in C or Go.

  ./run bench cluster                    every part and log, in turn, three rounds: an hour
  ./run bench cluster --quick            loads only: one round, shorter runs
  ./run bench cluster --part loads --only ours --only kafka-synced --rounds 5
  ./run bench cluster --part stalls

The parts are `loads`, described below; `transactions` and `stalls`, which also run alone with more options (./run bench
stalls --help); `idle`, the processor time of idle brokers with 9,000 partitions; and `groups`, in which one of 100 consumers
joins or leaves (tests/bench/groups.py).

ours          edgelog-broker, which syncs on a majority before it answers
kafka         Apache Kafka 4.3.0, three replicas, acks=all, min.insync.replicas=2; it does not sync
kafka-synced  the same with flush.messages=1: each broker syncs every batch
nats          NATS JetStream, streams of three replicas in files; it syncs every two minutes
nats-synced   the same with sync_interval: always

Each log runs alone, with its three brokers and the client on this machine, once the disk has digested what was written and
deleted before. The client writes records of 1 KiB and of 100 bytes into 1 and into 100 partitions, then 5,000 records a
second, whose age counts from when they were due to their acknowledgement. Memory is that of the largest broker, once idle
and at most. Each load is repeated on the running brokers until it stops improving; the figures are the median and range
of the rounds after that. "x1.50" behind a peer's figure is ours divided by theirs. Apache Kafka needs a
JRE, and mvn once; NATS needs Go once.

All three replicas share one disk. After each of our loads, three writers append the same amount to plain files and sync every
4 MiB. That is a baseline for the state of the disk, not its limit. The disk takes each record three times, so it bounds
our rate and sets our p99. On two cores the processor bounds Apache Kafka, whose three JVMs share them.

Nothing here asserts: it prints figures, and one line of JSON for each part.
"""

from __future__ import annotations

import argparse
import os
import shutil
import subprocess
import tempfile
import time
from collections import defaultdict
from dataclasses import replace
from pathlib import Path
from statistics import median

from procs import Stopped, Trouble, json_line, programs, raise_when_stopped, say

from tests.bench import groups, idle_cluster, stalls, transactions
from tests.bench.clusters import NODES, Apache, ApacheSynced, Load, Ours, cpu_seconds, idle_seconds, memory_mb
from tests.bench.disk import Activity, activity, await_quiet, bare_mb_per_s
from tests.bench.natscluster import Nats, NatsSynced
from tests.bench.rounds import Figure, warm_up
from tests.compat import kafka
from tests.support import harness

LOGS = {'ours': Ours, 'kafka': Apache, 'kafka-synced': ApacheSynced, 'nats': Nats, 'nats-synced': NatsSynced}
PARTS = ('loads', 'transactions', 'stalls', 'idle', 'groups')
LOADS = {
    '1 KiB, 1 partition': Load(1, 1024, 150_000),
    '1 KiB, 100 partitions': Load(100, 1024, 150_000),
    '100 B, 1 partition': Load(1, 100, 1_000_000),
    '100 B, 100 partitions': Load(100, 100, 1_000_000),
}
STEADY = Load(1, 1024, 20_000, rate=5_000)


class Bench:
    def __init__(self, args: argparse.Namespace, directory: Path) -> None:
        self.args, self.directory = args, directory
        self.found: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))

    def note(self, log: str, what: str, value: float) -> None:
        self.found[log][what].append(value)

    def shorter(self, load: Load) -> Load:
        return replace(load, count=load.count // 5) if self.args.quick else load

    def run_part(self, part: str) -> int:
        """Returns an exit code."""
        logs, flags = self.args.only, ['--bin', str(self.args.bin), '--base-port', str(self.args.base_port)]
        if part == 'loads':
            for name in logs:
                LOGS[name].fetch()
            for name in logs:
                self.measure(name)
            self.table()
        elif part == 'transactions' and (only := [f'--only={name}' for name in logs if name in transactions.LOGS]):
            return int(transactions.main([*flags, '--dir', str(self.directory), *only]))
        elif part == 'stalls' and 'ours' in logs:
            return stalls.main([*flags, '--dir', str(self.directory), '--rounds', str(self.args.rounds)])
        elif part == 'groups' and (only := {name: LOGS[name] for name in logs if name in groups.LOGS}):
            return groups.compare(only, self.args, self.directory)
        elif part == 'idle' and 'ours' in logs:
            json_line(idle_cluster.measure(self.args.bin))
        else:
            say(f'{part}: skipped, since it measures none of the logs that --only names')
        return 0

    def measure(self, name: str) -> None:
        data = self.directory / name
        data.mkdir()
        log = LOGS[name](self.args.bin, self.args.base_port, data)
        try:
            log.start()
            self.idle(name, log)
            self.throughput(name, log)
            self.latency(name, log)
            self.note(name, 'memory at most, MB', max(memory_mb(pid, 'VmHWM') for pid in log.pids()))
        finally:
            log.stop()
            shutil.rmtree(data, ignore_errors=True)

    def idle(self, name, log) -> None:
        await_quiet(self.directory)
        self.note(name, 'memory idle, MB', max(memory_mb(pid, 'VmRSS') for pid in log.pids()))

    def throughput(self, name, log) -> None:
        for number, (what, whole) in enumerate(LOADS.items()):
            if self.args.load and not any(part in what for part in self.args.load):
                continue
            load = self.shorter(whole)
            log.create(f'load{number}', load.partitions)
            warm = warm_up(lambda topic=f'load{number}', load=load: log.produce(topic, load)['mb_per_s'])
            say(f'  {name}: {what}: warmed up with {warm} MB/s')
            for _ in range(self.args.rounds):
                self.one_round(name, log, what, f'load{number}')

    def one_round(self, name, log, what: str, topic: str) -> None:
        load = self.shorter(LOADS[what])
        before, disk_before = sum(map(cpu_seconds, log.pids())), activity(self.directory)
        began, idle_before = time.monotonic(), idle_seconds()
        rate = log.produce(topic, load)['mb_per_s']
        idle = (idle_seconds() - idle_before) / (time.monotonic() - began)
        used = sum(map(cpu_seconds, log.pids())) - before
        self.note(name, f'MB/s, {what}', rate)
        self.note(name, f'us of the brokers for a record, {what}', used * 1e6 / load.count)
        self.note(name, f'% of the time cores busy, {what}', 100 * (1 - idle))
        say(f'  {name}: {what}: {rate} MB/s, {used * 1e6 / load.count:.2f} us of the brokers for a record')
        if name == 'ours':
            self.disk_baseline(what, load, rate, disk_before)

    def disk_baseline(self, what: str, load: Load, rate: float, before: Activity | None) -> None:
        """Right after the load, since a virtual disk changes its speed from minute to minute."""
        after, payload = activity(self.directory), load.count * load.bytes
        bare = bare_mb_per_s(self.directory / 'ours' / f'plain-{time.monotonic_ns()}', NODES, payload)
        self.note('ours', f'MB/s of plain files, {what}', bare)
        if before is None or after is None:
            return
        seconds, written = payload / 1e6 / rate, after.written_bytes - before.written_bytes
        self.note('ours', f'% of that written, {what}', 100 * written / 1e6 / seconds / bare)
        self.note('ours', f'% of the time disk busy, {what}', 100 * (after.busy_seconds - before.busy_seconds) / seconds)
        self.note('ours', f'disk bytes per record byte, {what}', written / payload)

    def latency(self, name, log) -> None:
        load = self.shorter(STEADY)
        log.create('steady', load.partitions)
        warm_up(lambda: 1 / log.produce('steady', load)['p99_ms'])
        await_quiet(self.directory)
        for _ in range(self.args.rounds):
            told = log.produce('steady', load)
            self.note(name, 'p50, ms', told['p50_ms'])
            self.note(name, 'p99, ms', told['p99_ms'])
            say(f'  {name}: {load.rate} records/s: p50 {told["p50_ms"]} ms, p99 {told["p99_ms"]} ms')

    def table(self) -> None:
        figures = {log: {what: median(values) for what, values in whats.items()} for log, whats in self.found.items()}
        say(f'{"":56}' + ''.join(f'{log:>32}' for log in figures))
        for what in max(figures.values(), key=len):
            row = f'{what:56}'
            for log, values in figures.items():
                if what not in values:
                    row += ' ' * 32
                    continue
                mine = figures.get('ours', {}).get(what)
                ratio = f' x{mine / values[what]:.2f}' if mine and log != 'ours' and values[what] else ''
                row += f'{Figure(self.found[log][what]):.4g}{ratio}'.rjust(32)
            say(row.rstrip())
        json_line({'medians': figures, 'all': self.found})


def main(words: list[str]) -> int:
    parser = harness.parser(__doc__, './run bench cluster', builds=True)
    parser.add_argument('--base-port', type=int, default=31092)
    parser.add_argument('--quick', action='store_true', help='one round, shorter runs')
    parser.add_argument('--part', choices=PARTS, action='append', help='may be repeated (default: all)')
    parser.add_argument('--only', choices=LOGS, action='append', help='this log; may be repeated')
    parser.add_argument('--load', action='append', metavar='TEXT', help='only loads whose name has it, as "1 KiB"')
    parser.add_argument('--rounds', type=int, help='of loads, stalls and groups (default: 3, with --quick 1)')
    parser.add_argument('--dir', help='where to work (default: a temporary directory; the disk under it is what is measured)')
    args = parser.parse_args(words)
    args.rounds = args.rounds or (1 if args.quick else 3)
    args.part = args.part or (['loads'] if args.quick or args.load else PARTS)
    args.only = args.only or list(LOGS)
    args.bin = programs(args.bin, 'edgelog-load')
    directory = Path(args.dir or tempfile.mkdtemp(prefix='edgelog-bench-', dir=os.environ.get('TMPDIR', '/var/tmp')))
    bench = Bench(args, directory)
    raise_when_stopped()
    try:
        return max(bench.run_part(part) for part in args.part)
    except (Trouble, kafka.Unavailable, subprocess.SubprocessError, RuntimeError, OSError) as error:
        say(f'bench: {error}')
        return 1
    except Stopped as stopped:
        say(f'bench: stopped by {stopped}')
        return 1
    finally:
        if not args.dir:
            shutil.rmtree(directory, ignore_errors=True)
