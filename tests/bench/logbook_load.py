"""How long a caretaker waits for a week's logbook of a busy building, until the last step has answered."""

import hashlib
import itertools
import json
import statistics
import time
from collections.abc import Iterator

from tests.compat.batches import batch
from tests.console import school
from tests.support import harness
from tests.support.estate import estate, until
from tests.support.world import now_ms

WEEK_MS, DOORS, PEOPLE = 7 * 86_400_000, 20, 800
EXTRA = {
    'ipAddress': '192.0.2.4',
    'macAddress': '02:00:00:00:00:01',
    'channelID': 1,
    'activePostCount': 1,
    'eventType': 'AccessControllerEvent',
    'eventState': 'active',
    'AccessControllerEvent': {'deviceName': 'Access Controller', 'majorEventType': 5, 'doorNo': 1},
}


def week(site: str, events: int, from_ms: int) -> Iterator[bytes]:
    """A card, an opening and a closing in turn, as Hikvision's mapping writes them. Each is a batch of its own."""
    producer = 1 << 62 | int.from_bytes(hashlib.sha256(site.encode()).digest()[:4], 'big') >> 2 << 32 | 1
    for n in range(events):
        person, time_ms = n // 3 * 7 % PEOPLE, from_ms + n * WEEK_MS // events
        badge = {
            'event': 'badge',
            'result': 'granted',
            'person': str(person),
            'person_name': f'Staff {person}',
            'card': f'{person:07}',
            'reader': '1',
            'reason': '1',
            'method': 'card',
        }
        fields = (badge, {'open': True, 'event': 'opened'}, {'open': False, 'event': 'closed'})[n % 3]
        key = f'{site}/gate-{n // 3 % DOORS}/1{"" if n % 3 else "/access"}'
        yield batch(
            [json.dumps({**fields, 'extra': EXTRA}).encode()],
            producer,
            0,
            n,
            [time_ms],
            [key.encode()],
            headers=[(b'edgelog.time', str(time_ms).encode()), (b'edgelog.clock', b'ok')],
        )


def load(batches: Iterator[bytes]) -> None:
    """Many requests are in flight, so that they share the broker's flushes."""
    began = time.monotonic()
    with estate.log.connect('admin') as client:
        while some := list(itertools.islice(batches, 500)):
            topics = ({'name': 'doors', 'partitions': [{'index': 0, 'records': one}]} for one in some)
            for sent in [client.send('Produce', 7, acks=-1, topics=[topic]) for topic in topics]:
                assert client.receive('Produce', 7, sent)['topics'][0]['partitions'][0]['error'] == 0
    print(f'Writing the events took {time.monotonic() - began:.0f} s.', flush=True)


def measure(title: str, rounds: int, **query: object) -> None:
    times = []
    for _ in range(rounds):
        began = time.monotonic()
        lines = school.logbook(**query)['matching']
        times.append(1000 * (time.monotonic() - began))
    print(
        f'{title:10} {lines:7,} lines, median {statistics.median(times):5.0f} ms, slowest {max(times):5.0f} ms; goal: 1000',
        flush=True,
    )


if __name__ == '__main__':
    parser = harness.parser(__doc__)
    parser.add_argument('--events', type=int, default=50_000, help='of each building')
    parser.add_argument('--neighbours', type=int, default=0, help='further buildings in the same partition')
    parser.add_argument('--rounds', type=int, default=5)
    args = parser.parse_args()
    with school.opened(args.bin):
        since = now_ms() - WEEK_MS
        sites = ['school', *(f'neighbour-{n}' for n in range(args.neighbours))]
        load(itertools.chain.from_iterable(zip(*(week(site, args.events, since) for site in sites), strict=True)))
        until(lambda: estate.api('devices', 'office', text='gate-')['matching'] == DOORS, 'the doors are listed')
        assert school.logbook(text='gate-', from_ms=since)['matching'] == args.events
        for show in ('all', 'entries', 'open', 'forced', 'night'):
            measure(show, args.rounds, show=show, from_ms=since)
        measure('one door', args.rounds, key='school/gate-0/1', from_ms=since)
        measure('CSV', args.rounds, route='logbook-csv', from_ms=since)
