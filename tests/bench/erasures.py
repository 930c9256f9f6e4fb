"""What one erasure costs in processor time: with one request on record and with many, and among ten times the events.
A lake, a sink to SQLite and `edgelog watch` obey it; what they use while idle is subtracted.
The aims are ratios of at most 2 and 10."""

import json
import resource
import secrets
import statistics
import time

from procs import say

from tests.bench.clusters import cpu_seconds
from tests.connect.world import Connectors, free_port
from tests.support import harness

REQUESTS, CARDS, ROUNDS = 'edgelog.connect.erasures', 1_000, 3


def command_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


class Doors:
    """Imported events of 1,000 cards, with the workers that keep them."""

    def __init__(self, world: Connectors, events: int) -> None:
        self.world, self.events, self.erased = world, events, 0
        world.create('doors', **{'retention.ms': '-1'})
        file = world.folder / 'doors.csv'
        rows = (f'{1_600_000_000 + 60 * n},door-{n % 20},c{n * 7 % CARDS:07},{n % 3}\n' for n in range(events))
        file.write_text('time,device,card,floor\n' + ''.join(rows))
        # Workers fetch the batches of a request's first and last record once. A live site's have one event.
        world.produce('doors', [('ams/door-0', {'card': 'first'})])
        world.run('import', file, '--site', 'ams', '--topic', 'doors', '--yes')
        world.produce('doors', [('ams/door-0', {'card': 'last'})])
        stores = f'[sink.doors]\ntopics = ["doors"]\ndatabase = "sqlite:{world.folder}/doors.db"\n[kafka]\n'
        stores += f'[lake.years]\ntopics = ["doors"]\nurl = "{world.folder}/lake"\n'
        self.workers = {
            'sink and lake': world.worker(stores).start().process,
            'watcher': world.start('watch', world.bin / 'edgelog', 'watch', '--admin', f'127.0.0.1:{free_port()}'),
        }
        self.settle()
        self.erase()

    def seconds(self) -> dict[str, float]:
        return {name: cpu_seconds(process.pid) for name, process in self.workers.items()}

    def settle(self) -> dict[str, float]:
        """The watcher works on after the command has ended. Returns the share of a core that each worker then uses."""
        while True:
            before, began = self.seconds(), time.monotonic()
            time.sleep(5)
            idle = {name: (now - before[name]) / (time.monotonic() - began) for name, now in self.seconds().items()}
            if sum(idle.values()) < 0.08:
                return idle

    def erase(self) -> dict[str, float]:
        self.erased += 1
        before, command, began = self.seconds(), command_seconds(), time.monotonic()
        (outcome,) = self.world.rows('erase', 'doors', '--where', f'card=c{self.erased:07}', '--yes')
        assert outcome['rows'] == 2 * self.events // CARDS > 0, outcome
        costs = {'command': command_seconds() - command, 'elapsed': time.monotonic() - began}
        idle, elapsed = self.settle(), time.monotonic() - began
        costs['idle workers in each second'] = sum(idle.values())
        return {name: now - before[name] - idle[name] * elapsed for name, now in self.seconds().items()} | costs

    def measure(self, title: str) -> dict[str, float]:
        rounds = [self.erase() for _ in range(ROUNDS)]
        costs = {name: statistics.median(one[name] for one in rounds) for name in rounds[0]}
        say(f'{title}: ' + ', '.join(f'{name} {seconds:.2f} s' for name, seconds in costs.items()))
        return costs | {'workers': sum(costs[name] for name in self.workers)}

    def record(self, count: int) -> None:
        """Copies of a real request, each for another card, with the lake's replies."""
        request = next(json.loads(value) for key, value, _ in self.world.read(REQUESTS) if key and '/' not in key)
        records = []
        for _ in range(count):
            for digest in request['conditions'][0]['digests']:
                digest['hash'] = secrets.token_hex(32)
            name = secrets.token_hex(8)
            records += [(f'{name}/years', {'rows': 0, 'elsewhere': {}}), (name, json.loads(json.dumps(request)))]
        self.world.produce(REQUESTS, records)
        self.settle()
        self.erase()


def main() -> None:
    parser = harness.parser(__doc__, './run bench erase')
    parser.add_argument('--events', type=int, default=50_000)
    parser.add_argument('--requests', type=int, default=10_000)
    parser.add_argument('--only', choices=('requests', 'events'))
    args = parser.parse_args()
    with Connectors(args.bin) as world:
        doors = Doors(world, args.events)
        usual = doors.measure(f'{args.events:,} events')
        if args.only != 'events':
            doors.record(args.requests)
            many = doors.measure(f'with {args.requests:,} requests')
            say(f'The workers need {many["workers"] / usual["workers"]:.1f} times as much.')
    if args.only == 'requests':
        return
    with Connectors(args.bin) as world:
        large = Doors(world, 10 * args.events).measure(f'{10 * args.events:,} events')
    say(', '.join(f'{name} {large[name] / usual[name]:.1f}' for name in ('workers', 'command', 'elapsed')) + ' times as much.')


if __name__ == '__main__':
    main()
