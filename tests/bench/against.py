"""This build's brokers and agent beside those of another build, such as the last release.

  ./run bench against OTHER/build/release/bin
  ./run bench against OTHER/build/release/bin --rounds 120 --megabytes 25     to about 4 %; writes 50 GB, 6 at a time
  ./run bench against OTHER/build/release/bin --only agent

The brokers of both run at the same time, as one and then as three; the agents start again for each round.
The builds take each load in turn, round by round, so that a machine that changes its speed slows both.
A ratio is this build's figure divided by the other's in the same round; the median is printed with its 95 % confidence
interval. Processor time is that of all rounds together. The last line is JSON.
"""

import argparse
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

from procs import Stopped, Trouble, json_line, programs, raise_when_stopped, say

from tests.bench.against_agent import agent_round
from tests.bench.broker import Broker
from tests.bench.clusters import KafkaCluster, Load, Ours, cpu_seconds
from tests.bench.disk import drop_from_cache
from tests.bench.rounds import Figure
from tests.compat.raw import Connection
from tests.support import harness

ROOT = harness.ROOT

RECORD_BYTES = {'1 KiB': 1024, '100 B': 100}
MEGABYTES_OF_A_LIFE = 1000  # then both start again, empty, since a process may be lucky in where its memory lies


class Single(KafkaCluster):
    def __init__(self, bin_dir: Path, port: int, data: Path) -> None:
        super().__init__(bin_dir, port)
        self.broker = Broker(argparse.Namespace(bin=bin_dir, base_port=port, dir=data), 'broker')

    def start(self) -> None:
        self.broker.__enter__()

    def stop(self) -> None:
        self.broker.__exit__()

    def ports(self) -> list[int]:
        return [self.port]

    def pids(self) -> list[int]:
        return [self.broker.process.pid]

    def create(self, topic: str, partitions: int) -> None:
        with Connection(self.port) as client:
            client.call('CreateTopics', 4, topics=[{'name': topic, 'partitions': partitions, 'replication': 1}])


class Round(NamedTuple):
    rate: float  # MB/s
    seconds: float  # of the brokers' processor time


def one_round(log: KafkaCluster, load: Load, data: Path) -> Round:
    drop_from_cache(data.rglob('0*.log'))
    before = sum(map(cpu_seconds, log.pids()))
    rate = log.produce('against', load)['mb_per_s']
    return Round(rate, sum(map(cpu_seconds, log.pids())) - before)


def one_life(kind: type[Single] | type[Ours], load: Load, rounds: int, args: argparse.Namespace) -> list[list[Round]]:
    """Starts both builds and warms them up. Returns the rounds, each with this build first."""
    with ExitStack() as stack:
        data = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix='edgelog-bench-', dir=args.dir)))
        logs = [kind(bin_dir, args.base_port + 500 * i, data / str(i)) for i, bin_dir in enumerate((args.bin, args.other))]
        for log in logs:
            log.producer = args.bin / 'edgelog-load'
            stack.callback(log.stop)
            log.start()
            log.create('against', 1)
        found = []
        for number in range(1 + rounds):
            told = {log: one_round(log, load, data) for log in (logs if number % 2 else logs[::-1])}
            found.append([told[log] for log in logs])
        return found[1:]


def compare(kind: type[Single] | type[Ours], args: argparse.Namespace) -> dict[str, float | list[float]]:
    found: dict[str, float | list[float]] = {}
    for name, size in RECORD_BYTES.items():
        load = Load(1, size, args.megabytes * 1_000_000 // size)
        rounds: list[list[Round]] = []
        while left := args.rounds - len(rounds):
            rounds += one_life(kind, load, min(left, max(1, MEGABYTES_OF_A_LIFE // args.megabytes)), args)
        rate = Figure([ours.rate / other.rate for ours, other in rounds])
        processor = sum(ours.seconds for ours, _ in rounds) / sum(other.seconds for _, other in rounds)
        found[f'{name}, rate'], found[f'{name}, processor time'] = list(rate.values), processor
        low, high = rate.likely
        say(
            f'{"one broker" if kind is Single else "three brokers"}, {name}: rate x{rate.median:.3f} '
            f'({low:.3f} to {high:.3f}), processor time x{processor:.3f}'
        )
    return found


def compare_agents(args: argparse.Namespace) -> dict[str, float | list[float]]:
    rounds = []
    for number in range(1 + args.rounds):
        order = (0, 1) if number % 2 else (1, 0)
        told = {build: agent_round((args.bin, args.other)[build], args) for build in order}
        rounds.append({name: rate / told[1][name] for name, rate in told[0].items()})
    found: dict[str, float | list[float]] = {}
    for name in rounds[0]:
        rate = Figure([ratios[name] for ratios in rounds[1:]])
        found[f'{name}, rate'] = list(rate.values)
        low, high = rate.likely
        say(f'agent, {name}: rate x{rate.median:.3f} ({low:.3f} to {high:.3f})')
    return found


def main(words: list[str]) -> int:
    parser = harness.parser(__doc__, prog='./run bench against', builds=True)
    parser.add_argument('other', type=Path, help="directory of the other build's programs")
    parser.add_argument('--base-port', type=int, default=31092)
    parser.add_argument('--only', choices=('brokers', 'agent'))
    parser.add_argument('--rounds', type=int, default=15)
    parser.add_argument('--megabytes', type=int, default=100, help='of one round of the brokers')
    parser.add_argument('--dir', default='/var/tmp', help='on the disk that is measured')
    args = parser.parse_args(words)
    for program in ('edgelog-broker', 'edgelog-agent'):
        if not (args.other / program).is_file():
            parser.error(f'{args.other} has no {program}: name the directory build/release/bin of the other checkout')
    if args.rounds < 6 or args.megabytes < 10:
        parser.error('a confidence interval needs --rounds 6 or more, and a rate --megabytes 10 or more')
    args.bin = programs(args.bin, 'edgelog-load')
    raise_when_stopped()
    try:
        found = {}
        if args.only != 'agent':
            found |= {'one broker': compare(Single, args), 'three brokers': compare(Ours, args)}
        if args.only != 'brokers':
            found['agent'] = compare_agents(args)
        json_line(found)
    except (Trouble, subprocess.CalledProcessError, OSError, ValueError) as error:
        say(f'bench: {error}')
        return 1
    except Stopped:
        return 130
    return 0


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
