"""This build's brokers beside those of another build, such as the last release.

  ./run bench against OTHER/build/release/bin

Both run at the same time, as one broker and then as three. They take each load in turn, round by round, so that a machine
that changes its speed slows both. A ratio is this build's figure divided by the other's in the same round. The last line is JSON.
"""
import argparse
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / 'deploy'), str(ROOT / 'tests' / 'compat')]
from broker import Broker  # noqa: E402
from clusters import KafkaCluster, Load, Ours, cpu_seconds  # noqa: E402
from disk import drop_from_cache  # noqa: E402
from procs import Trouble, json_line, programs, raise_when_stopped, say  # noqa: E402
from raw import Connection  # noqa: E402
from rounds import Figure  # noqa: E402

LOADS = {'1 KiB': Load(1, 1024, 100_000), '100 B': Load(1, 100, 1_000_000)}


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


def one_round(log: KafkaCluster, load: Load, data: Path) -> tuple[float, float]:
    """MB/s, and the brokers' processor seconds."""
    drop_from_cache(data.rglob('0*.log'))
    before = sum(map(cpu_seconds, log.pids()))
    rate = log.produce('against', load)['mb_per_s']
    return rate, sum(map(cpu_seconds, log.pids())) - before


def compare(kind: type[Single] | type[Ours], args: argparse.Namespace) -> dict[str, list[float]]:
    found: dict[str, list[float]] = {}
    with ExitStack() as stack:
        data = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix='edgelog-bench-', dir=args.dir)))
        logs = [kind(bin_dir, args.base_port + 500 * i, data / str(i)) for i, bin_dir in enumerate((args.bin, args.other))]
        for log in logs:
            log.producer = args.bin / 'edgelog-load'
            stack.callback(log.stop)
            log.start()
            log.create('against', 1)
        for name, load in LOADS.items():
            rates, times = [], []
            for number in range(1 + args.rounds):
                told = {log: one_round(log, load, data) for log in (logs if number % 2 else logs[::-1])}
                rates.append(told[logs[0]][0] / told[logs[1]][0])
                times.append(told[logs[0]][1] / told[logs[1]][1])
            found[f'{name}, rate'], found[f'{name}, processor time'] = rates[1:], times[1:]  # the first round warms up
            say(f'{len(logs[0].ports())} broker(s), {name}: rate x{Figure(rates[1:]):.2f}, '
                f'processor time x{Figure(times[1:]):.2f}')
    return found


def main(words: list[str]) -> int:
    parser = argparse.ArgumentParser(prog='./run bench against', description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('other', type=Path, help='directory of the other build\'s programs')
    parser.add_argument('--bin', help='directory of the programs; without it they are built')
    parser.add_argument('--base-port', type=int, default=31092)
    parser.add_argument('--rounds', type=int, default=15)
    parser.add_argument('--dir', default='/var/tmp', help='on the disk that is measured')
    args = parser.parse_args(words)
    if not (args.other / 'edgelog-broker').is_file():
        parser.error(f'{args.other} has no edgelog-broker: name the directory build/release/bin of the other checkout')
    args.bin = programs(args.bin, 'edgelog-load')
    raise_when_stopped()
    try:
        json_line({'one broker': compare(Single, args), 'three brokers': compare(Ours, args)})
    except (Trouble, OSError) as trouble:
        say(f'bench: {trouble}')
        return 1
    return 0


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
