"""The latency from a site's agent to an application that follows that site through the console.

Each follower has a real agent and a viewer's login of its own. A Kafka consumer of all sites runs beside them."""

import json
import random
import subprocess
import threading
import time

from confluent_kafka import Consumer, TopicPartition
from procs import Process, Stack

from tests.bench.rounds import Figure
from tests.support import harness
from tests.support.estate import BASE, basic, estate, until

stopping = threading.Event()


def age_ms(value: str | bytes) -> float:
    return 1000 * (time.monotonic() - json.loads(value)['value'])


def follow(site: str, delays: list[float]) -> None:
    cursor = ''
    while not stopping.is_set():
        status, text = estate.request('/api/v1/topics/climate/messages', basic(site), wait_ms=5000, limit=200, after=cursor)
        if status != 200:
            time.sleep(1)
            continue
        answer = json.loads(text)
        delays += [age_ms(event['value']) for event in answer['messages']]
        cursor = answer['next'] or answer['end']


def consume(delays: list[float]) -> None:
    consumer = Consumer({'bootstrap.servers': estate.log.brokers, **estate.log.login('admin'), 'group.id': 'peer'})
    consumer.assign([TopicPartition('climate', 0, 0)])
    while not stopping.is_set():
        if (record := consumer.poll(0.5)) is not None and not record.error():
            delays.append(age_ms(record.value()))
    consumer.close()


def start_sites(names: list[str]) -> None:
    estate.add_user('gateway', 'gateway')
    stack = Stack(
        estate.bin,
        estate.folder,
        BASE,
        names,
        ['climate:1'],
        estate.log.brokers,
        gateway_args=['--kafka-config', estate.log.config('gateway')],
    )
    estate.started.enter_context(stack).start(120)
    estate.agents = {}
    for name in names:
        estate.add_user(name, 'viewer', '--sites', name, '--topics', 'climate')
        command = [
            estate.bin / 'edgelog-agent',
            '--id',
            name,
            '--site',
            name,
            '--data',
            estate.folder / name,
            '--stdin',
            'json',
            '--admin',
            '127.0.0.1:0',
            '--uplink-port',
            stack.ports.mqtt,
            '--uplink-password-file',
            stack.passwords[name],
        ]
        estate.agents[name] = Process(name, command, estate.folder / f'{name}.log', stdin=subprocess.PIPE).start()
        estate.started.callback(estate.agents[name].stop)


def p99_of_round(names: list[str], seconds: int, readers: list[list[float]]) -> list[float]:
    """Each site sends one event a second."""
    for delays in readers:
        delays.clear()
    began = time.monotonic()
    for at, name in sorted((second + random.random(), name) for second in range(seconds) for name in names):
        time.sleep(max(0, began + at - time.monotonic()))
        estate.send(name, {'stream': 'climate', 'device': 'hall', 'value': time.monotonic()})
    until(lambda: all(len(delays) == seconds * len(names) for delays in readers), 'each event has arrived once')
    return [sorted(delays)[len(delays) * 99 // 100] for delays in readers]


def main() -> None:
    parser = harness.parser(__doc__)
    parser.add_argument('--followers', type=int, default=100)
    parser.add_argument('--seconds', type=int, default=25, help='of each round')
    args = parser.parse_args()
    names, ours, peer = [f'site-{number}' for number in range(args.followers)], [], []
    with estate.opened(args.bin):
        print(f'starting {len(names)} sites; a warm-up and three rounds of {args.seconds} s follow', flush=True)
        start_sites(names)
        threads = [threading.Thread(target=follow, args=(name, ours), daemon=True) for name in names]
        threads.append(threading.Thread(target=consume, args=(peer,), daemon=True))
        for thread in threads:
            thread.start()
        rounds = [p99_of_round(names, args.seconds, [ours, peer]) for _ in range(4)][1:]
        stopping.set()
        for thread in threads:
            thread.join()
    followers, consumer = map(Figure, zip(*rounds, strict=True))
    print(
        f'p99 in ms: {len(names)} followers {followers:.0f}, a Kafka consumer {consumer:.0f}; '
        f'ratio {followers.median / consumer.median:.1f}; goal: at most 3'
    )


if __name__ == '__main__':
    main()
