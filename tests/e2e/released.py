"""Data directories that released versions left open whole with these programs, and end with every event once.

  ./run test tests/e2e/released.py [FILE...]     the archives FILE, or all of tests/released
  ./run test tests/e2e/released.py --make FILE   makes an archive with these programs, for later versions to open

An archive NAME.tar.zst has `broker*` (a broker's data directory) and `agent-*` (agents' data directories with a
backlog for it), as processes left them, some killed with -9. The agents run against that broker until nothing waits;
then each event that an agent ever took stands in the log once, and no gap names any.

Exit code 0: all held; 1: not; 77: nothing could be run here.
"""

import argparse
import collections
import shutil
import sqlite3
import struct
import subprocess
import sys
import tempfile
from pathlib import Path

from procs import (
    Process,
    Stack,
    Trouble,
    has_librdkafka,
    metrics,
    port_is_free,
    raise_when_stopped,
    ready,
    wait_until,
    write_text,
)
from sites import agent_config

from tests.support import harness

DIRECTORY = Path(__file__).resolve().parent
ROOT = DIRECTORY.parents[1]

SKIPPED = 77
STREAM_ROW = 2  # docs/internals/formats.md, "The agent's log", table `state`
GAPS = 'edgelog.gaps'


class Left:
    """An agent's directory: whose it is, and how many events of each topic it ever took."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.taken: dict[str, int] = {}
        with tempfile.TemporaryDirectory() as aside:  # SQLite would recover, and so change, what it opens
            for file in directory.glob('agent.db*'):
                if not file.name.endswith('.reserve'):
                    shutil.copy(file, aside)
            log = sqlite3.connect(Path(aside) / 'agent.db')
            self.id: str = log.execute("SELECT value FROM about WHERE name = 'agent'").fetchone()[0]
            for (row,) in log.execute('SELECT row FROM state WHERE kind = ?', (STREAM_ROW,)):
                length = struct.unpack_from('>h', row, 1)[0]
                self.taken[row[3 : 3 + length].decode()] = struct.unpack_from('>q', row, 3 + length)[0]
            log.close()


def unpack(archive: Path, to: Path) -> tuple[Path, list[Left]]:
    subprocess.run(['tar', '--zstd', '-xf', str(archive), '-C', str(to)], check=True)
    brokers = sorted(to.glob('broker*'))
    if len(brokers) != 1:
        raise Trouble(f'{archive}: expected one directory broker*, found {len(brokers)}')
    return brokers[0], [Left(path) for path in sorted(to.glob('agent-*'))]


def count_events(kafka: str, topics: list[str]) -> 'collections.Counter[tuple[str, int, int]]':
    """How often each event stands in the log: by topic, the agent's bits of its id, and index."""
    from tests.e2e.verify import Indices, read_topic

    counts: collections.Counter[tuple[str, int, int]] = collections.Counter()
    for topic in topics:
        indices = Indices()
        for partition, _, key, _, headers in read_topic(kafka, topic):
            if key and 'edgelog.fence' not in headers:  # records without a key are other clients'
                indices.take(topic, partition, headers)
        counts.update((topic, agent, index) for (_, agent), seen in indices.seen.items() for index in seen)
    return counts


def describe_faults(kafka: str, left: list[Left]) -> str:
    """What is wrong; empty: nothing."""
    topics = sorted({topic for agent in left for topic in agent.taken if topic != GAPS})
    counts = count_events(kafka, topics)
    if twice := [event for event, count in counts.items() if count > 1]:
        return f'{len(twice)} events stand there twice, such as {twice[0]}'
    by_agent = collections.defaultdict(set)
    for topic, agent, index in counts:
        by_agent[topic, agent].add(index)
    whole = collections.Counter((topic, len(seen)) for (topic, _), seen in by_agent.items() if seen == set(range(len(seen))))
    for agent in left:
        for topic, taken in agent.taken.items():
            if topic != GAPS and taken and not whole[topic, taken]:
                return f'{agent.id} took {taken} events of {topic}; the log has {[len(s) for s in by_agent.values()]}'
    gaps = sum(agent.taken.get(GAPS, 0) for agent in left)
    if len(count_events(kafka, [GAPS])) > gaps:
        return 'gaps name events that were there'
    return ''


def open_all(bin_dir: Path, archive: Path, base_port: int, work: Path) -> str:
    broker, left = unpack(archive, work)
    data = work / 'stack'
    data.mkdir()
    broker.rename(data / 'broker')
    topics = sorted({topic for agent in left for topic in agent.taken if topic != GAPS})
    stack = Stack(bin_dir, data, base_port, [agent.id for agent in left], topics)
    agents = []
    for k, agent in enumerate(left):
        config = agent_config(data / f'{agent.id}.toml', stack, agent.id, k, agent.directory, stack.ports.mqtt)
        agents.append(Process(agent.id, [bin_dir / 'edgelog-agent', '--config', config], stack.logs / f'{agent.id}.log'))
    with stack:
        stack.start()
        try:
            for k, agent in enumerate(agents):
                agent.start()
                admin = f'http://127.0.0.1:{stack.ports.agent_admin(k)}'
                wait_until(
                    lambda at=admin: metrics(at).get('edgelog_agent_backlog_events') == 0 and ready(at),
                    f'{agent.name} has nothing left',
                    60,
                    [agent],
                )
            return describe_faults(stack.brokers, left)
        finally:
            for agent in agents:
                agent.stop()


def take(stack: Stack, k: int, data: Path, lines: str, port: int) -> None:
    """Agent number k takes lines from its stdin, and ends once they are durable."""
    config = agent_config(stack.data / f'site-{k + 1}.toml', stack, f'site-{k + 1}', k, data, port)
    subprocess.run(
        [str(stack.bin / 'edgelog-agent'), '--config', str(config), '--stdin', 'plain-json'],
        input=lines,
        text=True,
        check=True,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        timeout=60,
    )


def lines_of(stream: str, first: int, last: int) -> str:
    return ''.join(
        f'{{"stream":"{stream}","device":"d{i % 7}","boot":1,"n":{i // 7 + 1},"value":{i}}}\n' for i in range(first, last)
    )


def make(bin_dir: Path, archive: Path, base_port: int, work: Path) -> None:
    """Agent 1 sent a part and took more without a way up; agent 2 never had one. The broker is killed with -9."""
    stack = Stack(bin_dir, work / 'stack', base_port, ['site-1', 'site-2'], ['climate:3', 'doors:3'])
    with stack:
        stack.start()
        config = agent_config(
            stack.data / 'first.toml',
            stack,
            'site-1',
            0,
            work / 'agent-1',
            stack.ports.mqtt,
            f'kind = "socket"\nmapping = "plain-json"\npath = "{work}/s"',
        )
        agent = Process('site-1', [bin_dir / 'edgelog-agent', '--config', config], stack.logs / 'site-1.log')
        take(stack, 0, work / 'agent-1', lines_of('climate', 0, 700), 1)
        agent.start()
        admin = f'http://127.0.0.1:{stack.ports.agent_admin(0)}'
        wait_until(lambda: metrics(admin).get('edgelog_agent_events_acknowledged_total', 0) > 0, 'some are sent', 60, [agent])
        stack.broker.kill()
        agent.kill()
    take(stack, 0, work / 'agent-1', lines_of('climate', 700, 1400), 1)
    take(stack, 1, work / 'agent-2', lines_of('doors', 0, 500), 1)
    (work / 'stack' / 'broker').rename(work / 'broker')
    for reserve in work.glob('agent-*/*.reserve'):
        write_text(reserve, '')  # 8 MiB of nothing: an empty one is what a full disk leaves
    archive.parent.mkdir(parents=True, exist_ok=True)
    subprocess.run(
        [
            'tar',
            '--zstd',
            '--sort=name',
            '--owner=0',
            '--group=0',
            '-cf',
            str(archive.absolute()),
            '-C',
            str(work),
            'broker',
            'agent-1',
            'agent-2',
        ],
        check=True,
    )


def arguments() -> argparse.Namespace:
    parser = harness.parser(__doc__)
    parser.add_argument('--make', type=Path, metavar='FILE')
    parser.add_argument(
        'archives', type=Path, nargs='*', metavar='FILE', default=sorted((ROOT / 'tests' / 'released').glob('*.tar.zst'))
    )
    parser.add_argument('--base-port', type=int, default=0, help='default: free ones')
    args = parser.parse_args()
    if not args.base_port:
        args.base_port = next(
            base for base in range(20_000, 30_000, 700) if all(port_is_free(base + more) for more in (0, 100, 200, 300, 500, 501))
        )
    return args


def main() -> int:
    args = arguments()
    raise_when_stopped()
    if not has_librdkafka():
        print(f'skipped: {sys.executable} has no confluent_kafka (Debian: python3-confluent-kafka)')
        return SKIPPED
    bad = 0
    for archive in [args.make] if args.make else args.archives:
        work = Path(tempfile.mkdtemp(prefix='edgelog-released-', dir='/var/tmp'))
        try:
            if args.make:
                make(args.bin.absolute(), archive, args.base_port, work)
                continue
            wrong = open_all(args.bin.absolute(), archive, args.base_port, work)
        except (Trouble, subprocess.SubprocessError, OSError, sqlite3.Error) as error:
            wrong = repr(error)
        finally:
            shutil.rmtree(work, ignore_errors=True)
        bad += wrong != ''
        print(f'{archive.name}: {wrong or "whole"}', flush=True)
    return 1 if bad else 0


if __name__ == '__main__':
    sys.exit(main())
