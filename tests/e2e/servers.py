"""Three whole servers, each with Mosquitto, broker and gateway in a network namespace, and ten sites with TLS and default
settings. Each server in turn is killed, frozen and cut off, and stays so until all sites deliver again. Then only a
gateway is killed, only a broker frozen, and two brokers are killed, which gateways and agents must report.

Every event must arrive once and in order. `pauses_s` has, for each fault, the longest time that an event of any site took
until it could be read; `after_return_s` the same while the server came back. The goals are 5 s after a kill and 15 s
after a freeze. Exit code 0: all held; 1: not; 77: no librdkafka here.
Without network namespaces the servers use loopback addresses: none is cut off, and no site uses a name.

  ./run e2e servers
  ./run e2e servers --once kill freeze     each of these faults on one server
  ./run e2e servers --ipv6
"""

from __future__ import annotations

import argparse
import json
import os
import signal
import sys
import threading
import time
from collections import defaultdict
from itertools import pairwise
from pathlib import Path

import foreground
import machines
from procs import has_librdkafka, json_line, metrics, programs, ready, say, wait_until

from tests.e2e.whole_servers import BOOTSTRAP, PARTITIONS, TOPIC, Server, Site, reasons, set_up
from tests.support import harness

EVENTS_A_SECOND = 4  # of each site
TIMEOUT = 120
FAULTS = {
    'kill': lambda server: server.signal(signal.SIGKILL),
    'freeze': lambda server: server.signal(signal.SIGSTOP),
    'cut': lambda server: machines.run('ip', 'link', 'set', server.link, 'nomaster'),
    'kill-gateway': lambda server: server.gateway.kill(),
    'freeze-broker': lambda server: server.broker.signal(signal.SIGSTOP),
}
OF_EACH_SERVER = ('kill', 'freeze', 'cut')
NO_MAJORITY = 'no-majority'


class Traffic(threading.Thread):
    """Sends the numbers 0, 1, 2... from every site, and reads the log with short timeouts."""

    def __init__(self, sites: list[Site]) -> None:
        super().__init__(daemon=True)
        self.sites, self.over = sites, False
        self.sent_at: list[float] = []
        self.newest = {site.name: -1 for site in sites}
        self.longest = 0.0

    def run(self) -> None:
        reader = consumer()
        while not self.over:
            if not self.sent_at or time.monotonic() >= self.sent_at[-1] + 1 / EVENTS_A_SECOND:
                for site in self.sites:
                    site.send(len(self.sent_at))
                self.sent_at.append(time.monotonic())
            for message in reader.consume(500, 0.05):
                if not message.error() and message.value():
                    event = json.loads(message.value())
                    if event['number'] > self.newest[event['from']]:
                        self.longest = max(self.longest, time.monotonic() - self.sent_at[event['number']])
                        self.newest[event['from']] = event['number']
        reader.close()

    def await_flow(self, seconds: int = 1) -> float:
        """Waits for the events of the next seconds. Returns the longest delay since the last call."""
        wanted = len(self.sent_at) + seconds * EVENTS_A_SECOND
        wait_until(lambda: min(self.newest.values()) >= wanted, 'all sites deliver', TIMEOUT, [s.agent for s in self.sites])
        longest, self.longest = self.longest, 0.0
        return round(longest, 1)


def consumer():
    from confluent_kafka import Consumer, TopicPartition

    reader = Consumer(
        {
            'bootstrap.servers': ','.join(BOOTSTRAP),
            'group.id': 'check',
            'enable.auto.commit': False,
            'socket.timeout.ms': 1200,
            'fetch.wait.max.ms': 100,
            'topic.metadata.refresh.interval.ms': 500,
            'metadata.max.age.ms': 600_000,
            'fetch.error.backoff.ms': 100,
            'reconnect.backoff.max.ms': 500,
            'socket.connection.setup.timeout.ms': 1000,
            'enable.sparse.connections': False,
            'enable.partition.eof': True,
            'auto.offset.reset': 'earliest',
            'log_level': 0,
        }
    )
    reader.assign([TopicPartition(TOPIC, each, 0) for each in range(PARTITIONS)])
    return reader


def count_events(sites: list[Site], made: int) -> dict[str, int]:
    """Reads the whole topic again."""
    from confluent_kafka import KafkaError

    reader, ended, numbers = consumer(), set(), {site.name: [] for site in sites}

    def read_some() -> bool:
        for message in reader.consume(5000, 0.1):
            if message.error() and message.error().code() == KafkaError._PARTITION_EOF:
                ended.add(message.partition())
            elif not message.error() and message.value():
                event = json.loads(message.value())
                numbers[event['from']].append(event['number'])
        return len(ended) == PARTITIONS

    wait_until(read_some, 'the end of the topic', TIMEOUT)
    reader.close()
    return {
        'lost': sum(len(set(range(made)) - set(each)) for each in numbers.values()),
        'duplicated': sum(len(each) - len(set(each)) for each in numbers.values()),
        'disordered': sum(later < earlier for each in numbers.values() for earlier, later in pairwise(each)),
    }


def restore(servers: list[Server], sites: list[Site]) -> None:
    for server in servers:
        server.restore()
    for server in servers:
        server.await_ready()
        wait_until(
            lambda server=server: metrics(server.gateway_admin).get('edgelog_gateway_shards') == 64,
            f'the only gateway of {server.name} serves all 64 shards',
            TIMEOUT,
            [server.gateway],
        )
    for site in sites:
        wait_until(lambda site=site: ready(site.admin), f'{site.name} is ready', TIMEOUT, [site.agent])


def busiest(servers: list[Server], sites: list[Site]) -> Server:
    return max(servers, key=lambda server: sum(site.uses(server) for site in sites))


def lose_majority(servers: list[Server], sites: list[Site]) -> None:
    used = busiest(servers, sites)
    for server in servers[:2]:
        server.broker.kill()
    for admin, subject in [(used.gateway_admin, 'delivery'), *((site.admin, 'uplink') for site in sites)]:
        wait_until(lambda admin=admin, subject=subject: subject in reasons(admin), f'{admin} reports {subject}', TIMEOUT)
    say(f'{NO_MAJORITY}: gateway {reasons(used.gateway_admin)}; agent {reasons(sites[0].admin)}')
    restore(servers, sites)


def disturb(args: argparse.Namespace, servers: list[Server], sites: list[Site], traffic: Traffic) -> dict[str, object]:
    pauses, returns = defaultdict(list), defaultdict(list)
    for fault in args.faults:
        traffic.await_flow()
        if fault == NO_MAJORITY:
            lose_majority(servers, sites)
            continue
        for server in servers if fault in OF_EACH_SERVER and not args.once else [busiest(servers, sites)]:
            users = sum(site.uses(server) for site in sites)
            FAULTS[fault](server)
            pauses[fault].append(traffic.await_flow())
            restore(servers, sites)
            returns[fault].append(traffic.await_flow(1 if args.once else 12))  # a broker leads again after 10 s
            say(f'{fault} {server.name} with {users} sites: pause {pauses[fault][-1]} s, on its return {returns[fault][-1]} s')
    return {'pauses_s': pauses, 'after_return_s': returns}


def arguments() -> argparse.Namespace:
    parser = harness.parser(__doc__, prog='./run e2e servers', builds=True)
    parser.add_argument('faults', nargs='*', metavar='FAULT', help=f'of {", ".join([*FAULTS, NO_MAJORITY])}; all, unless named')
    parser.add_argument('--once', action='store_true', help='each fault only on the server with the most sites')
    parser.add_argument('--ipv6', action='store_true', help='the names of the servers have only IPv6 addresses')
    parser.add_argument('--sites', type=int, default=10)
    parser.add_argument('--data', help='an empty directory that is kept; without it, a temporary one')
    args = parser.parse_args()
    if unknown := set(args.faults) - {*FAULTS, NO_MAJORITY}:
        parser.error(f'unknown fault: {", ".join(unknown)}')
    return args


def main() -> int:
    args = arguments()
    if not has_librdkafka():
        say('skipped: it needs python3-confluent-kafka')
        return 77
    bin_dir = programs(args.bin)
    sys.orig_argv += ['--bin', str(bin_dir)]
    args.faults = args.faults or [*FAULTS, NO_MAJORITY]
    if machines.possible():
        machines.enter()
    elif 'cut' in args.faults or args.ipv6:
        say('skipped: cuts and IPv6, for lack of network namespaces')
        args.faults = [fault for fault in args.faults if fault != 'cut']
    os.environ.update(no_proxy='*', RESOLV_MULTI='on')  # all addresses that /etc/hosts has for a name

    def work(folder: Path, started) -> int:
        servers, sites = set_up(bin_dir, folder.absolute(), args.sites, args.ipv6)
        for process in [*(each for server in servers for each in server.processes), *(site.agent for site in sites)]:
            started.callback(process.kill)
        restore(servers, [])
        for site in sites:
            site.agent.start()
        traffic = Traffic(sites)
        traffic.start()
        pauses = disturb(args, servers, sites, traffic)
        traffic.over = True
        traffic.join()
        for site in sites:
            site.agent.child.stdin.close()
        for site in sites:
            if site.agent.child.wait():
                site.agent.must_run()
        wrong = count_events(sites, len(traffic.sent_at))
        json_line({'events': len(sites) * len(traffic.sent_at), **wrong, **pauses})
        return int(any(wrong.values()))

    return foreground.run('servers', work, args.data)


if __name__ == '__main__':
    sys.exit(main())
