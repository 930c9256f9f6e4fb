"""Processor time of an idle server with many topics, in per cent of a core: median and range of three windows.

The server is that of `./run up --secure --lake`: Mosquitto, a broker with TLS and logins, gateway, watcher, console and
lake. Each topic has three partitions, as those that the gateway creates, and one event in each. Nobody has the console open.

What remains is mostly the surveys of watcher and console, for which the broker adds up the size, the overdue events and
the unerased ones of each partition. This console surveys every 2 s; that of `edgelog setup` does so every 5 s.

  ./run bench idle
  ./run bench idle --topics 250
"""

import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from procs import ROOT, Trouble, programs, say

from tests.bench import rounds
from tests.bench.idle_cluster import processor_seconds
from tests.support import harness

SETTLING_SECONDS = 10  # until the watcher has read the events, and has stored its places
TOPICS_IN_A_REQUEST = 250


def add_topics(endpoints: dict[str, str], count: int, partitions: int) -> None:
    from confluent_kafka import Producer
    from confluent_kafka.admin import AdminClient, NewTopic

    lines = Path(endpoints['kafka_properties']).read_text().splitlines()
    settings = {'bootstrap.servers': endpoints['kafka'], 'log_level': 0} | dict(
        line.split('=', 1) for line in lines if '=' in line
    )
    names, admin = [f'idle-{number}' for number in range(count)], AdminClient(settings)
    for first in range(0, count, TOPICS_IN_A_REQUEST):
        created = admin.create_topics([NewTopic(name, partitions) for name in names[first : first + TOPICS_IN_A_REQUEST]])
        for outcome in created.values():
            outcome.result(60)
    producer, errors = Producer(settings), []
    producer.list_topics(timeout=60)
    for name in names:
        for partition in range(partitions):
            producer.produce(name, b'{"level":1}', partition=partition, on_delivery=lambda error, _: errors.append(error))
    if producer.flush(120) or any(errors):
        raise Trouble(f'expected that each partition takes an event, got {next(filter(None, errors), "a timeout")}')


def services(parent: int) -> dict[str, int]:
    """The process id of each program that `parent` has started, by its name."""
    found = {}
    for pid in Path(f'/proc/{parent}/task/{parent}/children').read_text().split():
        program, first, *_ = Path(f'/proc/{pid}/cmdline').read_text().split('\0')
        name = Path(program).name
        found[first if name == 'edgelog' else name.removeprefix('edgelog-')] = int(pid)
    return found


def percentages(pids: list[int], seconds: float) -> list[float]:
    before = processor_seconds(pids)
    time.sleep(seconds)
    return [(now - then) / seconds * 100 for then, now in zip(before, processor_seconds(pids), strict=True)]


def report(pids: dict[str, int], seconds: float) -> None:
    windows = [percentages(list(pids.values()), seconds) for _ in range(3)]
    print('| | % of a core |\n| --- | --- |')
    for name, figures in zip(pids, zip(*windows, strict=True), strict=True):
        print(f'| {name} | {rounds.Figure(figures):.1f} |')
    polling = [list(pids).index(name) for name in ('broker', 'watch')]
    print(f'| broker and watch | {rounds.Figure([sum(window[at] for at in polling) for window in windows]):.1f} |')
    print(f'| all | {rounds.Figure([sum(window) for window in windows]):.1f} |', flush=True)


def main() -> int:
    parser = harness.parser(__doc__, './run bench idle', builds=True)
    parser.add_argument('--topics', type=int, default=2_500)
    parser.add_argument('--partitions', type=int, default=3, help='of a topic')
    parser.add_argument('--seconds', type=float, default=10, help='of a window')
    parser.add_argument('--base-port', type=int, default=31000)
    args = parser.parse_args()
    up = [
        sys.executable,
        ROOT / 'deploy/up.py',
        '--secure',
        '--lake',
        '--bin',
        programs(args.bin),
        '--base-port',
        str(args.base_port),
    ]
    with (
        tempfile.TemporaryDirectory(prefix='edgelog-bench-', dir=os.environ.get('TMPDIR', '/var/tmp')) as folder,
        subprocess.Popen([*up, '--data', folder], stdout=subprocess.PIPE, text=True) as server,
    ):
        try:
            if not (endpoints := server.stdout.readline()):
                raise Trouble('the server did not start; the lines above say why')
            say(f'adding {args.topics:,} topics')
            add_topics(json.loads(endpoints), args.topics, args.partitions)
            say(f'measuring for {SETTLING_SECONDS + 3 * args.seconds:.0f} s')
            time.sleep(SETTLING_SECONDS)
            report(services(server.pid), args.seconds)
        except Trouble as error:
            say(f'bench idle: {error}')
            return 1
        finally:
            say('stopping the server and removing its files, which can take minutes')
            server.terminate()
    return 0


if __name__ == '__main__':
    sys.exit(main())
