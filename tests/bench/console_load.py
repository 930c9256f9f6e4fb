"""The console and `edgelog watch` in front of a large fleet: the time of each list, the events a second that watch
follows, the time from a smoke detector to a webhook meanwhile, and the peak of their memory.

The broker and its topics are real. The fleet's records are generated, and keep arriving as one gateway writes them.
kcat writes the events of all devices in turn, and each is compared with the limits of `edgelog device set`.
The detectors send through a real agent and gateway.
`--rounds 10 --topics 100` is a short form."""

import itertools
import os
import random
import re
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from confluent_kafka.admin import AdminClient, NewTopic
from console import Watch
from procs import Stack, metrics, programs
from sites import Site

from tests.bench.rounds import Figure
from tests.support import harness
from tests.support.alerting import Webhook
from tests.support.world import BASE, now_ms, report, until, world

PATHS = [
    *(
        f'api/v1/{path}'
        for path in (
            'overview',
            'agents?sort=-urgency',
            'agents?sort=-backlog&limit=500',
            'agents?text=99&show=backlog',
            'devices?sort=-urgency',
            'devices?sort=-seen&limit=500',
            'devices?text=Sensor-7&show=battery',
            'devices?show=detectors',
            'devices?sort=-urgency&values=1',
            'devices?site=building-00007&values=1',
            'topics?sort=-bytes&limit=500',
            'groups?sort=-time_lag',
            'losses?sort=-latest',
            'alerts?values=1',
            'topics/topic-0/messages',
        )
    ),
    'metrics',
]


def reports(agents):
    for turn in itertools.count(1):
        for i in range(agents):
            yield report(
                f'building-{i:05}',
                seen=now_ms(),
                online=i % 50 > 0,
                received=100 * turn + (i if i % 9 == 0 else 0),
                sent=100 * turn,
                topics=('doors', 'climate', 'meters', 'edgelog.gaps'),
            )


def populate(args, fleet):
    admin = AdminClient(world.kafka)
    for created in admin.create_topics([NewTopic(f'topic-{i}', 3, 1) for i in range(args.topics)], request_timeout=300).values():
        created.result()
    for i in range(args.topics // 20):
        world.produce(f'topic-{i}', [{'key': str(k), 'value': '{"open":true}'} for k in range(300)])
        world.commit(f'group-{i}', f'topic-{i}', [1, 1, 1])
    world.topic(
        'edgelog.gaps',
        [
            {'value': f'{{"agent":"building-{i:05}","reason":"overflow","stream":"doors","count":9}}'}
            for i in range(0, args.agents, 10)
        ],
    )
    world.topic('edgelog.fleet', itertools.islice(fleet, 3 * args.agents))


def set_rules(args):
    """Half of them cover a site, and half one device. None raises an alarm. Call it while the list of devices is short."""

    def set_rule(i):
        site = f'building-{i % args.agents:05}'
        devices = f'{site}/*' if i % 2 else f'*{site[3:]}/sensor-{i // args.agents}'
        world.run('device', 'set', devices, '--field', 'temperature_c', '--above', '30', '--for', '10m')

    until(lambda: 'edgelog.devices' in AdminClient(world.kafka).list_topics(timeout=60).topics, 'watch has made its topics')
    print(f'Setting {args.rules:,} rules', file=sys.stderr)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        list(pool.map(set_rule, range(args.rules)))


def milliseconds(path):
    began = time.monotonic()
    status, text = world.page(path)
    assert status == 200, text
    return 1000 * (time.monotonic() - began)


def turns(args):
    """The lines for kcat, in portions of --rate events."""
    lines = (
        f'building-{i % args.agents:05}/sensor-{i // args.agents}|{{"temperature_c":{15 + i % 97 / 10:.1f},'
        f'"humidity_percent":{30 + i % 41},"battery_percent":{i % 101}}}\n'
        for i in sorted(range(args.devices), key=lambda i: i % args.agents)
    )
    return list(iter(lambda: ''.join(itertools.islice(lines, args.rate)).encode(), b''))


def peak_mb(process):
    return int(re.search(r'VmHWM:\s*(\d+)', Path(f'/proc/{process.pid}/status').read_text())[1]) * 1024 / 1e6


def cpu_seconds(process):
    return sum(map(int, Path(f'/proc/{process.pid}/stat').read_text().split()[13:15])) / os.sysconf('SC_CLK_TCK')


def arguments():
    parser = harness.parser(__doc__, builds=True)
    parser.add_argument('--agents', type=int, default=10_000)
    parser.add_argument('--devices', type=int, default=1_000_000)
    parser.add_argument('--rate', type=int, default=100_000, help='events a second')
    parser.add_argument('--topics', type=int, default=1000, help='of 3 partitions; every twentieth has a group')
    parser.add_argument('--rules', type=int, default=1000, help='limits on the temperature, each with a pattern')
    parser.add_argument('--rounds', type=int, default=45, help='each takes a second and asks for every list')
    return parser.parse_args()


def start_kcat():
    return subprocess.Popen(
        [
            'kcat',
            '-P',
            '-b',
            world.log.brokers,
            '-t',
            'climate',
            '-K',
            '|',
            '-z',
            'gzip',
            '-X',
            'compression.level=1',
            '-X',
            'batch.num.messages=100',
            '-H',
            'edgelog.origin=0',
        ],
        stdin=subprocess.PIPE,
    )


def write_events(portions, pause):
    """Returns how many there were."""
    count, began = 0, time.monotonic()
    with start_kcat() as kcat:
        for i, portion in enumerate(portions):
            time.sleep(max(0, began + i * pause - time.monotonic()))
            kcat.stdin.write(portion)
            count += portion.count(b'\n')
    assert kcat.returncode == 0
    return count


class Detectors:
    """Smoke detectors at one real site, and a webhook that takes only alarms."""

    def __init__(self):
        stack = Stack(world.bin, world.folder, BASE, ['detectors'], ['zigbee:1'], world.log.brokers)
        world.started.enter_context(stack).start()
        self.site = Site(stack, 0, 'detectors', 'zigbee2mqtt-2', 'detectors', subscribe=True, link=False)
        world.started.callback(self.site.stop)
        self.site.start(300)
        self.hook, self.sent = world.started.enter_context(Webhook()), {}
        self.config = world.folder / 'watch.toml'
        self.config.write_text(self.hook.notify_table() + 'level = "alarm"\n')

    def smoke(self, name):
        self.sent[f'detectors/{name}'] = time.time()
        subprocess.run(
            [
                'mosquitto_pub',
                '-h',
                '127.0.0.1',
                '-p',
                str(self.site.mqtt_port),
                '-q',
                '1',
                '-t',
                f'zigbee2mqtt/{name}',
                '-m',
                '{"smoke":true}',
            ],
            check=True,
        )

    def smoke_for(self, seconds):
        """About three detectors a second."""
        end = time.monotonic() + seconds
        for number in itertools.takewhile(lambda _: time.monotonic() < end, itertools.count()):
            self.smoke(f'room-{number}')
            time.sleep(random.uniform(0, 0.6))

    def delays(self):
        """In seconds, sorted, once all have arrived."""

        def arrived():
            posts = zip(self.hook.posts, self.hook.arrivals, strict=False)
            return {one['key']: at for post, at in posts for one in post['opened']}

        until(lambda: arrived().keys() >= self.sent.keys(), 'every alarm has arrived', 600)
        return sorted(arrived()[key] - at for key, at in self.sent.items())


def main():
    args = arguments()
    with world.opened(programs(args.bin)), ThreadPoolExecutor() as pool:
        fleet, times, portions = reports(args.agents), {path: [] for path in PATHS}, turns(args)
        world.topic('climate', partitions=3)
        detectors = Detectors()
        watch = Watch(world.bin, world.log.brokers, BASE + 801, world.folder, flags=['--config', detectors.config])
        world.started.callback(watch.stop)
        watch.start()
        set_rules(args)
        populate(args, fleet)
        world.start_console('--refresh', '5s')
        assert world.api('agents')['matching'] >= args.agents and world.api('topics')['matching'] > args.topics

        def beat():
            world.produce('edgelog.fleet', itertools.islice(fleet, 500))

        def followed():
            return metrics(watch.url)['edgelog_watch_events_total']

        print(f'Listing {args.devices:,} devices', file=sys.stderr)
        write_events(portions, 0)
        until(lambda: beat() or time.sleep(0.75) or world.api('devices')['matching'] == args.devices, 'all are listed', 600)
        until(lambda: not args.rules or world.api('devices', show='detectors')['matching'] >= args.rules, 'the rules apply', 600)
        detectors.smoke('first')
        detectors.delays()
        detectors.sent.clear()
        alarms = pool.submit(detectors.smoke_for, args.rounds)
        before, cpu, start = followed(), cpu_seconds(watch.process), time.monotonic()
        written = pool.submit(write_events, itertools.islice(itertools.cycle(portions), args.rounds), 1)
        for _ in range(args.rounds):
            began = time.monotonic()
            beat()
            for path in PATHS:
                times[path].append(milliseconds(path))
            time.sleep(max(0, began + 1 - time.monotonic()))
        events, offered = written.result(), time.monotonic() - start
        until(lambda: followed() >= before + events, 'watch has read all events')
        behind, cpu = time.monotonic() - start - offered, cpu_seconds(watch.process) - cpu

        print(
            f'{args.agents:,} agents, {args.devices:,} devices, {args.topics:,} topics, {args.rules:,} rules; '
            'ms, median and range; goal for lists: 100'
        )
        for path in PATHS:
            print(f'  {path:<48}{Figure(times[path]):.1f}')
        print(
            f'watch: {events:,} events in {offered:.1f} s ({events / offered:,.0f} a second), all read {behind:.1f} s later; '
            f'{events / cpu:,.0f} for each second of processor time; goal: 100,000'
        )
        alarms.result()
        delays = detectors.delays()
        print(
            f'{len(delays)} alarms from detector to webhook: median {delays[len(delays) // 2]:.2f} s, '
            f'p99 {delays[len(delays) * 99 // 100]:.2f} s; goal: 2'
        )
        print(f'peak memory: watch {peak_mb(watch.process):.0f} MB, goal: 300; console {peak_mb(world.console.process):.0f} MB')


if __name__ == '__main__':
    main()
