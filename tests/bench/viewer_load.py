"""The time of a viewer's lists in front of a large fleet, also of the first request after each refresh."""

import json
import statistics
import time

from tests.support import harness
from tests.support.estate import estate, until
from tests.support.world import now_ms, report


def produce(topic: str, records: list[tuple[str, str]]) -> None:
    estate.edgelog('topic', 'create', topic, '--compact')
    estate.edgelog('produce', topic, '--key-separator', ' ', lines=''.join(f'{key} {value}\n' for key, value in records))


def measure(user: str, path: str, seconds: float) -> None:
    times, end = [], time.monotonic() + seconds
    while (began := time.monotonic()) < end:
        estate.api(path, user)
        times.append(1000 * (time.monotonic() - began))
        time.sleep(0.1)
    print(f'{user:10} {path:10} median {statistics.median(times):5.1f} ms, slowest {max(times):5.1f} ms; goal: 100')


if __name__ == '__main__':
    parser = harness.parser(__doc__)
    parser.add_argument('--agents', type=int, default=10_000)
    parser.add_argument('--seconds', type=float, default=8, help='for each list')
    args = parser.parse_args()
    with estate.opened(args.bin):
        names = [f'site-{number:05}' for number in range(args.agents)]
        produce('edgelog.fleet', [(name, report(name, seen=now_ms())['value']) for name in names])
        produce(
            'edgelog.sites',
            [
                (f'labels/{name}', json.dumps({'v': 1, 'labels': {'region': ('north', 'south')[i % 2]}}))
                for i, name in enumerate(names)
            ],
        )
        estate.add_user('everywhere', 'viewer', '--sites', '*', '--topics', '*')
        for viewer, sites in (('caretaker', (args.agents + 1) // 2), ('everywhere', args.agents)):
            until(lambda: estate.api('agents', viewer)['matching'] == sites, f'{viewer} sees {sites} sites')  # noqa: B023
            for page in ('agents', 'overview', 'devices'):
                measure(viewer, page, args.seconds)
