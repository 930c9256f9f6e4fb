#!/usr/bin/env python3
"""The console in front of a large fleet: the time of each list and the peak of its memory.

The broker and its topics are real. The fleet's records are generated, and keep arriving as one gateway writes them."""
import itertools
import re
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / 'support'))
import harness

# isort: split
from confluent_kafka.admin import AdminClient, NewTopic
from rounds import Figure

sys.path.append(str(Path(__file__).resolve().parents[1] / 'cli'))
from world import now_ms, report, world

PATHS = [*(f'api/v1/{path}' for path in (
    'overview', 'agents?sort=-urgency', 'agents?sort=-backlog&limit=500', 'agents?text=99&show=backlog',
    'topics?sort=-bytes&limit=500', 'groups?sort=-time_lag', 'losses?sort=-latest', 'topics/topic-0/messages')), 'metrics']


def reports(agents):
    for turn in itertools.count(1):
        for i in range(agents):
            yield report(f'building-{i:05}', seen=now_ms(), online=i % 50 > 0, received=100 * turn + (i if i % 9 == 0 else 0),
                         sent=100 * turn, topics=('doors', 'climate', 'meters', 'edgelog.gaps'))


def populate(args, fleet):
    admin = AdminClient(world.kafka)
    for created in admin.create_topics([NewTopic(f'topic-{i}', 3, 1) for i in range(args.topics)], request_timeout=300).values():
        created.result()
    for i in range(args.topics // 20):
        world.produce(f'topic-{i}', [{'key': str(k), 'value': '{"open":true}'} for k in range(300)])
        world.commit(f'group-{i}', f'topic-{i}', [1, 1, 1])
    world.topic('edgelog.gaps', [{'value': f'{{"agent":"building-{i:05}","reason":"overflow","stream":"doors","count":9}}'}
                                 for i in range(0, args.agents, 10)])
    world.topic('edgelog.fleet', itertools.islice(fleet, 3 * args.agents))


def milliseconds(path):
    began = time.monotonic()
    status, text = world.page(path)
    assert status == 200, text
    return 1000 * (time.monotonic() - began)


def main():
    from procs import programs
    parser = harness.parser(__doc__, builds=True)
    parser.add_argument('--agents', type=int, default=10_000)
    parser.add_argument('--topics', type=int, default=1000, help='of 3 partitions; every twentieth has a group')
    parser.add_argument('--rounds', type=int, default=45, help='each takes a second and asks for every list')
    args = parser.parse_args()
    with world.opened(programs(args.bin)):
        fleet, times = reports(args.agents), {path: [] for path in PATHS}
        populate(args, fleet)
        world.start_console('--refresh', '5s')
        assert (world.api('agents')['matching'], world.api('topics')['matching']) == (args.agents, args.topics)
        for _ in range(args.rounds):
            began = time.monotonic()
            world.produce('edgelog.fleet', itertools.islice(fleet, 500))
            for path in PATHS:
                times[path].append(milliseconds(path))
            time.sleep(max(0, began + 1 - time.monotonic()))
        print(f'{args.agents:,} agents, {args.topics:,} topics; ms, median and range; goal for lists: 100')
        for path in PATHS:
            print(f'  {path:<42}{Figure(times[path]):.1f}')
        peak = re.search(r'VmHWM:\s*(\d+)', Path(f'/proc/{world.console.process.pid}/status').read_text())[1]
        print(f'peak memory: {int(peak) * 1024 / 1e6:.0f} MB; goal: 100')


if __name__ == '__main__':
    main()
